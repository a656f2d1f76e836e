//! Leases of etcd: `etcdctl lease timetolive -w json`, one document for each, and answers of `/v3/lease/timetolive`.

use patrolint_model::syntax::tree::Node;

use crate::dump::integer;
use crate::forms::content::{Content, Lease};
use crate::forms::problem::Problem;
use crate::forms::{Form, Shape, Text};

pub(super) const FORM: Form = Form {
    name: "leases of etcd",
    shape: Shape::Json,
    example: ("leases.jsonl", "{\"id\":1,\"ttl\":2,\"granted-ttl\":3}\n{\"id\":2,\"ttl\":2,\"granted-ttl\":3}\n"),
    read,
};

fn read(text: &mut Text<'_>) -> Option<Result<Content, Problem>> {
    read_leases(&text.documents).map(|leases| Ok(Content::Leases(leases)))
}

/// Reads `etcdctl lease timetolive … -w json`, one document for each lease, or answers of `/v3/lease/timetolive`.
///
/// `None` if the documents are something else.
fn read_leases(documents: &[Node]) -> Option<Vec<Lease>> {
    let lease = |document: &Node| {
        document.get("granted-ttl").or_else(|| document.get("grantedTTL"))?;
        let id = integer(document.get("id").or_else(|| document.get("ID"))?)?.to_string();
        let ttl = document.get("ttl").or_else(|| document.get("TTL"));
        Some(Lease { id, ttl_seconds: ttl.and_then(integer).map_or(Ok(0), i64::try_from).ok()? })
    };
    if documents.is_empty() { None } else { documents.iter().map(lease).collect() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::forms::testing::tree;

    #[test]
    fn leases() {
        let lease = |id: &str, ttl_seconds| Lease { id: id.to_owned(), ttl_seconds };
        let line = tree(r#"{"cluster_id":1,"revision":40,"id":843,"ttl":17,"granted-ttl":20,"keys":["L3M="]}"#);
        let gateway = tree(r#"{"header":{"cluster_id":"1"},"ID":"844","TTL":"-1","grantedTTL":"0"}"#);
        assert_eq!(read_leases(&[line, gateway]), Some(vec![lease("843", 17), lease("844", -1)]));
        assert_eq!(read_leases(&[tree("{}")]), None);
    }
}
