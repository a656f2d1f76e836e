"""Compares the verdicts with the observed harm."""

import dataclasses

VERDICTS = {0: "GO", 1: "NO-GO", 3: "UNDETERMINED"}


@dataclasses.dataclass
class Result:
    """`before` is what had already failed between the change and the switchover. It does not affect the score."""

    number: int
    change: str
    verdict: str
    blockers: list
    before: list
    harm: list

    def is_miss(self):
        return self.verdict != ("NO-GO" if self.harm else "GO")

    def __str__(self):
        verdict, harm = " ".join([self.verdict, *self.blockers]), ", ".join(self.harm) or "harmless"
        before = f" (before the switchover: {', '.join(self.before)})" if self.before else ""
        return f"{self.number:3} {'MISS' if self.is_miss() else 'ok':4} {self.change} | {verdict} | {harm}{before}"


def report(results):
    """Prints the totals, and returns whether they meet the goal."""
    harmless = sum(not result.harm for result in results)
    print(f"\n{len(results)} changes: {len(results) - harmless} harmful, {harmless} harmless")
    titles = {"GO": "GOs that hurt", "NO-GO": "NO-GOs that were harmless", "UNDETERMINED": "UNDETERMINED", "ERROR": "Without a plan"}
    misses = {verdict: [result.number for result in results if result.is_miss() and result.verdict == verdict] for verdict in titles}
    for verdict, numbers in misses.items():
        print(f"{titles[verdict]}: {len(numbers)}" + (f" (trials {', '.join(map(str, numbers))})" if numbers else ""))
    return not misses["GO"] and not misses["ERROR"] and len(misses["NO-GO"]) * 10 <= harmless
