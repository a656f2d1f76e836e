"""Compares the root causes in an answer of `diagnose` with those that a fault injects."""

import re
from dataclasses import dataclass
from typing import Any

Incident = dict[str, Any]
# The name of the member that had each role when the fault began.
Roles = dict[str, str]

PRIMARY, REPLICA, CLUSTER = "primary", "replica", None
NO_CODE = "a cause without a code"


@dataclass(frozen=True)
class ReportedRoot:
    code: str
    member: str | None
    message: str

    def __str__(self) -> str:
        return f"{self.code} on {self.member or 'no member'} ({self.message})"


class Root:
    """A root cause that `diagnose` has to report.

    `code` is that of a cause page, or a `kind` in `reasons`. `role` is the affected member, or `CLUSTER` if the cause belongs to
    no single member. `terms` are names and values that the message has to contain. They tell apart the faults that share a page.
    """

    def __init__(self, code: str, role: str | None, *terms: str) -> None:
        self.code, self.role, self.terms = code, role, terms

    def member(self, roles: Roles) -> str | None:
        # If the cluster has nobody in this role, the word for the role matches no member.
        return roles.get(self.role, self.role) if self.role else None

    def accepts(self, reported: ReportedRoot, roles: Roles) -> bool:
        has_terms = all(re.search(rf"(?<!\w){re.escape(term)}(?!\w)", reported.message) for term in self.terms)
        return reported.code == self.code and reported.member == self.member(roles) and has_terms

    def describe(self, roles: Roles) -> str:
        terms = f" with {' and '.join(self.terms)}" if self.terms else ""
        return f"{self.code} on {self.member(roles) or 'no member'}{terms}"


def differences(expected: list[Root], roles: Roles, incidents: list[Incident]) -> list[str]:
    """The missing and the unexpected roots of all incidents, including those that are over."""
    reported = dict.fromkeys(root for incident in incidents for root in roots_of(incident))
    missing = [root for root in expected if not any(root.accepts(each, roles) for each in reported)]
    unexpected = [each for each in reported if not any(root.accepts(each, roles) for root in expected)]
    return [*(f"missing {root.describe(roles)}" for root in missing), *(f"unexpected {root}" for root in unexpected)]


def roots_of(incident: Incident) -> list[ReportedRoot]:
    """The roots of the chain, and the reasons why Patroni refused a request or promoted nobody."""
    chain, cause = incident["chain"], incident["cause"] or ""
    roots = [ReportedRoot(link["code"], link["member"], link["message"]) for link in chain if link["link"] == "root"]
    before_chain = (cause.partition(chain[0]["message"])[0] if chain else cause).strip()
    if refusal := incident["refusal"]:
        # That the former leader is down is what the chain of a failover explains, so it is not another root.
        explained = ("not-running", incident["leader"]) if roots and incident["action"] == "failover" else None
        blockers = [(blocker["kind"], blocker["member"]) for blocker in refusal["causes"]]
        roots += [ReportedRoot(*blocker, before_chain) for blocker in blockers if blocker != explained]
        roots += [ReportedRoot(f"possibly {guess['kind']}", guess["member"], before_chain) for guess in refusal["candidates"]]
    elif before_chain:
        stated = [ReportedRoot(reason["kind"], reason["member"], before_chain) for reason in incident["reasons"]]
        roots += stated or [ReportedRoot(NO_CODE, None, before_chain)]
    if not roots and (incident["ongoing"] or incident["outcome"] != "accepted"):
        roots.append(ReportedRoot(NO_CODE, None, f"{incident['action']} {incident['outcome']}"))
    return roots
