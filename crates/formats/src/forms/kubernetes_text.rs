//! Kubernetes objects as people print them: `kubectl get … -o yaml`, one or several documents, `-o json` with kubectl's warnings, and
//! `kubectl describe`.

use patrolint_model::bounds::MAX_OBJECTS;

use crate::forms::content::{Content, Passage};
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text, deployment, keys, kubernetes_output};

pub(super) const FORM: Form = Form {
    name: "Kubernetes objects as kubectl prints them",
    shape: Shape::Text,
    example: (
        "objects.yaml",
        "apiVersion: v1\nkind: Endpoints\nmetadata:\n  name: demo\n  labels: {cluster-name: demo}\n  annotations: {leader: demo-0}\n",
    ),
    read,
};

/// What a description is in which no key is printed whole.
const WITHOUT_KEYS: &str = "the output of kubectl describe, which cuts Patroni's status short; use kubectl get \
                            endpoints,configmaps,pods -o json";

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let (dump, count) = kubernetes_output::state(text.text)?;
    if let Ok(dump) = &dump
        && dump.keys.is_empty()
    {
        let unused = Content::Unused(WITHOUT_KEYS);
        return Some(Ok(if dump.doubts.is_empty() { unused } else { with_failing_pod(unused) }));
    }
    let dump = dump.map(|mut dump| {
        if MAX_OBJECTS < count {
            dump.incomplete.get_or_insert_with(|| "it has too many objects".to_owned());
        }
        dump
    });
    let state = keys(FORM.name, text.text, dump).map(|content| content.within(MAX_OBJECTS, count, "objects"));
    // A pod also shows how Patroni is started in it.
    let Some(Ok(manifest)) = deployment::content(text) else { return Some(state) };
    let whole = |form, content| Passage { first_line: 1, form, content };
    Some(state.map(|state| Content::Passages(vec![whole(FORM.name, state), whole(deployment::FORM.name, manifest)])))
}

/// Keeps a text that shows no key, but a pod that does not run, from being ignored.
pub(super) fn with_failing_pod(content: Content) -> Content {
    const REASON: &str = "it shows a pod that is not ready, but not the state of Patroni; replace it with the output of \
                          kubectl get endpoints,configmaps,pods -o json, or run patrolint diagnose";
    Content::CutShort(Box::new(content), REASON)
}
