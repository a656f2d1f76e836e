//! The tables of `kubectl get pods`, `endpoints` and `configmaps`. They have no annotations, and so no key of Patroni.

use crate::forms::content::Content;
use crate::forms::kubernetes_output::is_message;
use crate::forms::kubernetes_text::with_failing_pod;
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text};

pub(super) const FORM: Form = Form {
    name: "a table of kubectl, which does not show the state of Patroni; use kubectl get endpoints,configmaps,pods -o json",
    shape: Shape::Text,
    example: ("pods.txt", "NAME   READY   STATUS    RESTARTS   AGE\npg1    1/1     Running   0          33s\n"),
    read,
};

/// How the headers begin, after the column `NAMESPACE` of `--all-namespaces`.
const PODS: [&str; 3] = ["NAME", "READY", "STATUS"];
const HEADERS: [[&str; 3]; 3] = [PODS, ["NAME", "ENDPOINTS", "AGE"], ["NAME", "DATA", "AGE"]];

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    let (mut table, mut has_failing_pod) = (None, false);
    let is_output = |line: &&str| !line.trim().is_empty() && !is_message(line) && !line.contains("kubectl get ");
    for line in text.text.lines().filter(is_output) {
        let cells = |skipped| line.split_whitespace().skip(skipped).take(3).collect::<Vec<_>>();
        let skipped = usize::from(line.starts_with("NAMESPACE "));
        if let Some(header) = HEADERS.iter().find(|header| cells(skipped) == header[..]) {
            table = Some((header, skipped));
            continue;
        }
        let (header, skipped) = table?;
        // Anything else in the text, such as a log, belongs to another form. Columns are at least three blanks apart.
        let [_, ready, status] = cells(skipped)[..] else { return None };
        line.contains("   ").then_some(())?;
        if *header == PODS {
            let (ready, containers) = ready.split_once('/')?;
            has_failing_pod |= status != "Completed" && (status != "Running" || ready != containers);
        }
    }
    let unused = Content::Unused(FORM.name);
    table.map(|_| Ok(if has_failing_pod { with_failing_pod(unused) } else { unused }))
}
