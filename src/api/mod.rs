//! The Rust API. It copies answers into plain data, so that the other crates can change without breaking a program.

pub mod answers;
pub mod report;

use std::fmt::Display;
use std::str::FromStr;

use patrolint_answer::overview;
use patrolint_decision::prediction::Question;
use patrolint_evidence::assumed::Assumed;
use patrolint_incidents::loading;
use patrolint_lint::analysis;
use patrolint_lint::analysis::{AnalysisError, File, Options};
use patrolint_logs::message::masking::Redaction;
use patrolint_logs::options;
use patrolint_output::catalogue::CatalogueEntry;
use patrolint_output::frame::CoveredReport;
use patrolint_output::prediction;
use patrolint_output::prediction::releases::predict_for_releases;
use patrolint_output::report::Report as Content;
use patrolint_output::selection::covered;
use patrolint_plans::diff::comparison::diff_of;
use patrolint_plans::plan;
use patrolint_plans::plan::condition::Condition;
use patrolint_plans::plan::goal::Goal;
use patrolint_plans::planner::{check_plan, plan_maintenance, unmet};

use crate::api::answers::{
    Change, Check, Configuration, FaultTolerance, Incidents, Maintenance, Overview, Prediction, Releases, Unmet,
};
use crate::api::report::{Coverage, Report};

/// What a set of files states about clusters and their nodes.
///
/// ```
/// use patrolint::{Analysis, File, Options};
///
/// let patroni_yml = "\
/// scope: demo
/// name: pg1
/// etcd3: {host: 192.0.2.11}
/// bootstrap: {dcs: {ttl: 20, loop_wait: 10, retry_timeout: 10}}
/// ";
/// let analysis = Analysis::of([File::new("patroni.yml", patroni_yml)], Options::default())?;
/// let findings = analysis.check().findings;
/// assert!(findings.iter().any(|finding| finding.slug == "timing-rule-violated"));
/// # Ok::<(), patrolint::AnalysisError>(())
/// ```
#[derive(Debug)]
pub struct Analysis(analysis::Analysis);

/// Which part of the logs [`Analysis::diagnose_logs`] reports, and how it masks them.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct LogOptions {
    /// Leaves out what was over before this time, which is written as for `--since`.
    pub since: Option<String>,
    /// Leaves out what happened after this time.
    pub until: Option<String>,
    /// Shows only known words, names, numbers and paths of a line that matches no known message.
    pub masks_strictly: bool,
}

impl Analysis {
    /// Puts files together by cluster and node. A broken file does not hide the others, and is a gap in the coverage.
    ///
    /// # Errors
    ///
    /// Nothing in the files is of Patroni, or they do not have the cluster that the options select.
    pub fn of(files: impl IntoIterator<Item = File>, options: Options) -> Result<Self, AnalysisError> {
        loading::load(files, options).map(Self)
    }

    /// Lets facts hold that the files leave open, or show otherwise. Every prediction names them among its assumptions.
    ///
    /// # Errors
    ///
    /// The files do not hold exactly one cluster, it has no such member, or the value of a setting is not YAML.
    pub fn assuming(self, facts: &[Assumed]) -> Result<Self, AnalysisError> {
        self.0.assuming(facts).map(Self)
    }

    /// Runs every rule.
    pub fn check(&self) -> Check<'_> {
        let check = self.0.check();
        Check { findings: answers::findings(&check), report: self.report(Content::Findings(check)) }
    }

    /// The guarantees that the findings void, the gravest first. Predictions and plans take them into account.
    pub fn voided(&self) -> Vec<answers::Voided> {
        self.0.voided().iter().map(answers::Voided::of).collect()
    }

    /// Which of the files were not understood. An answer can add gaps of its own; see [`Report::coverage`].
    pub fn coverage(&self) -> Coverage {
        Coverage::of(&self.0.coverage())
    }

    /// Predicts what Patroni would do.
    ///
    /// ```
    /// use patrolint::prediction::{Question, Verdict};
    /// use patrolint::{Analysis, File, Options};
    ///
    /// let dump = std::fs::read("fixtures/captured/quorum-405-3n-nc1/dcs/etcdctl-get.json").expect("a recorded cluster");
    /// let analysis = Analysis::of([File::new("dump.json", dump)], Options::default())?;
    /// // Patroni 4.0.5 refuses every candidate by name with synchronous_mode: quorum; a crash is followed by a failover.
    /// let switchover = analysis.predict(&Question::switchover_to("pg2"))?;
    /// assert_eq!(switchover.verdict, Verdict::Refused);
    /// assert_eq!(analysis.predict(&Question::crash())?.verdict, Verdict::Accepted);
    /// # Ok::<(), patrolint::AnalysisError>(())
    /// ```
    ///
    /// # Errors
    ///
    /// The files have no cluster, the options select none of several, or the cluster has no such member.
    pub fn predict(&self, question: &Question) -> Result<Prediction<'_>, AnalysisError> {
        Ok(self.prediction(prediction::Report::new(self.0.predict(question)?)))
    }

    /// A prediction whose report also has one simulated course of events. The seed decides durations, and who comes first.
    ///
    /// # Errors
    ///
    /// Those of [`Analysis::quorum`], or the cluster is too large.
    pub fn trace(&self, question: &Question, seed: u64) -> Result<Prediction<'_>, AnalysisError> {
        let mut report = prediction::Report::new(self.0.predict(question)?);
        report.trace = Some(self.0.trace(question, seed)?);
        Ok(self.prediction(report))
    }

    /// Predicts what each release of Patroni would do in place of the present one.
    ///
    /// # Errors
    ///
    /// Those of [`Analysis::predict`], or the files lack a fact that decides.
    pub fn predict_for_releases(&self, question: &Question) -> Result<Releases<'_>, AnalysisError> {
        let releases = predict_for_releases(&self.0, question)?;
        Ok(Releases { verdicts: answers::verdicts(&releases), report: self.report(Content::Releases(releases)) })
    }

    /// Tells how many members the cluster can lose.
    ///
    /// # Errors
    ///
    /// Those of [`Analysis::predict`], the files have no member key, or Patroni itself fails on the keys.
    pub fn quorum(&self) -> Result<FaultTolerance<'_>, AnalysisError> {
        let quorum = self.0.quorum()?;
        let tolerance = quorum.tolerance();
        Ok(FaultTolerance {
            failover: tolerance.and_then(|it| it.failover),
            commits: tolerance.and_then(|it| it.commits),
            writes: tolerance.and_then(|it| it.writes),
            report: self.report(Content::Quorum(Box::new(quorum))),
        })
    }

    /// Plans a maintenance.
    ///
    /// ```
    /// use patrolint::plan::{Goal, Verb};
    /// use patrolint::{Analysis, File, Options};
    ///
    /// let analysis = Analysis::of(File::read(&["fixtures/captured/sync-415-3n".to_owned()])?, Options::default())?;
    /// let steps = analysis.plan(&Goal::Reboot(vec!["pg1".to_owned()]))?.plan.steps;
    /// assert!(steps.iter().map(|step| step.action.verb).eq([Verb::Switchover, Verb::Stop, Verb::Reboot]));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    ///
    /// Those of [`Analysis::trace`], or the goal names a member that the cluster does not have.
    pub fn plan(&self, goal: &Goal) -> Result<Maintenance<'_>, AnalysisError> {
        Ok(self.maintenance(plan_maintenance(&self.0, goal)?))
    }

    /// Finds how far a plan has got, and plans the rest from there. `json` is its report in JSON, and at least `done` steps are done.
    ///
    /// # Errors
    ///
    /// Those of [`Analysis::plan`], or `json` is not a plan for this cluster that was a GO.
    pub fn check_plan(&self, json: &[u8], done: usize) -> Result<Maintenance<'_>, AnalysisError> {
        let recorded = plan::json::read(json).ok_or_else(|| invalid("the plan", "it is not the JSON of a GO"))?;
        Ok(self.maintenance(check_plan(&self.0, &recorded, done)?))
    }

    /// The conditions that do not hold. They are written as for `patrolint wait`, and as in [`plan::Step::awaited`](crate::plan::Step).
    ///
    /// # Errors
    ///
    /// Those of [`Analysis::trace`], or a condition cannot be read.
    pub fn unmet(&self, conditions: &[impl AsRef<str>]) -> Result<Vec<Unmet>, AnalysisError> {
        let condition =
            |text: &str| text.parse().map_err(|_| invalid(text, "it is not a condition such as pg1.state=up"));
        let conditions: Vec<Condition> =
            conditions.iter().map(|it| condition(it.as_ref())).collect::<Result<_, _>>()?;
        let unmet = unmet(&self.0, &conditions)?;
        Ok(unmet.into_iter().map(|(condition, found)| Unmet { condition: condition.to_string(), found }).collect())
    }

    /// Tells what changes when `newer` replaces a node's file, the dynamic configuration or the whole cluster.
    ///
    /// # Errors
    ///
    /// The files do not show which cluster `newer` is about.
    pub fn diff(&self, newer: &Self) -> Result<Change<'_>, AnalysisError> {
        let change = diff_of(&self.0, &newer.0, loading::analyse)?;
        let settings = answers::changed_settings(&change);
        Ok(Change { settings, report: Report::new(CoveredReport::without_snapshot(Content::Change(Box::new(change)))) })
    }

    /// Shows the configuration that each node's Patroni uses, and where each value comes from.
    pub fn show(&self) -> Configuration<'_> {
        let shown = self.0.show();
        let nodes = shown.nodes.iter().map(|it| it.node.name.clone()).collect();
        Configuration { nodes, report: self.report(Content::Configuration(shown)) }
    }

    /// Shows each cluster at a glance.
    pub fn overview(&self) -> Overview<'_> {
        let overview = self.0.overview();
        let clusters = overview.iter().map(answers::Cluster::of).collect();
        Overview { clusters, report: self.report(Content::Overview(overview::Report(overview))) }
    }

    /// Lists the rules.
    pub fn rules(&self) -> Vec<CatalogueEntry> {
        self.0.registry().rules().iter().map(CatalogueEntry::of).collect()
    }

    /// Finds what went wrong in logs, pasted sessions and tables, and why.
    ///
    /// ```
    /// use patrolint::{Analysis, File, Options};
    ///
    /// let log = "\
    /// 2026-11-23 02:59:11,100 INFO: received switchover request with leader=pg1 candidate=pg2 scheduled_at=None
    /// 2026-11-23 02:59:11,200 INFO: Member pg2 is not reachable
    /// 2026-11-23 02:59:11,300 WARNING: switchover: no healthy members found, switchover is not possible
    /// ";
    /// let report = Analysis::diagnose([File::new("pg1.log", log)], Options::default())?;
    /// assert_eq!(report.diagnosis.incidents[0].candidate.as_deref(), Some("pg2"));
    /// # Ok::<(), patrolint::AnalysisError>(())
    /// ```
    ///
    /// # Errors
    ///
    /// Those of [`Analysis::of`].
    pub fn diagnose(files: impl IntoIterator<Item = File>, options: Options) -> Result<Incidents, AnalysisError> {
        Self::diagnose_logs(files, options, LogOptions::default())
    }

    /// Diagnoses a window of time, or with stricter masking.
    ///
    /// # Errors
    ///
    /// Those of [`Analysis::of`], or a time cannot be read.
    pub fn diagnose_logs(
        files: impl IntoIterator<Item = File>,
        options: Options,
        logs: LogOptions,
    ) -> Result<Incidents, AnalysisError> {
        let logs = options::LogOptions {
            since: logs.since.as_deref().map(parsed).transpose()?,
            until: logs.until.as_deref().map(parsed).transpose()?,
            redaction: if logs.masks_strictly { Redaction::Strict } else { Redaction::Standard },
        };
        let found = loading::diagnose(files, options, logs)?;
        let diagnosis = answers::Diagnosis::of(&found);
        let report = Report::new(CoveredReport::without_snapshot(Content::Diagnosis(Box::new(found))));
        Ok(Incidents { diagnosis, report })
    }

    fn report<'a>(&self, content: Content<'a>) -> Report<'a> {
        Report::new(covered(&self.0, content))
    }

    fn prediction(&self, predicted: prediction::Report) -> Prediction<'_> {
        Prediction {
            verdict: predicted.prediction.verdict,
            winners: predicted.prediction.evaluation.winners.clone(),
            report: self.report(Content::Prediction(Box::new(predicted))),
        }
    }

    fn maintenance(&self, planned: plan::report::Report) -> Maintenance<'_> {
        Maintenance { plan: answers::Plan::of(&planned), report: self.report(Content::Plan(Box::new(planned))) }
    }
}

fn parsed<T: FromStr<Err: Display>>(text: &str) -> Result<T, AnalysisError> {
    text.parse().map_err(|reason| invalid(text, reason))
}

fn invalid(argument: &str, reason: impl Display) -> AnalysisError {
    AnalysisError::Invalid { argument: argument.to_owned(), reason: reason.to_string() }
}
