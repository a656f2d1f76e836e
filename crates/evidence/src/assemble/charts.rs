//! Adds what Helm charts and Kustomize overlays deploy.

use patrolint_formats::forms::Vocabulary;
use patrolint_formats::forms::problem::{DocumentError, Problem};
use patrolint_formats::input::RawFile;
use patrolint_repositories::charts;
use patrolint_repositories::render::Renderer;

use crate::assemble::Assembly;

impl Assembly {
    /// Returns the files that are still to be read by themselves.
    pub(super) fn add_charts(
        &mut self,
        mut files: Vec<RawFile>,
        vocabulary: Vocabulary<'_>,
        renderer: Option<Renderer<'_>>,
    ) -> Vec<RawFile> {
        let (evaluation, failures) = charts::evaluate(&files, vocabulary, renderer);
        self.add_evaluation(evaluation, &mut files, vocabulary);
        let problem =
            |(name, reason)| DocumentError { name, problem: Problem::NotRendered(reason), is_known_form: true };
        self.snapshot.problems.extend(failures.into_iter().map(problem));
        files
    }
}
