#!/usr/bin/env python3
"""Judge `patrolint diagnose` and `patrolint report` against recorded drills."""

import argparse
import os
import shutil
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from judging.answers import Answer, ask
from judging.cuts import Cut, cuts, filtered, random_parts, staggered
from judging.score import Score
from judging.truth import Recording


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("patrolint")
    parser.add_argument("recordings", type=Path, nargs="+", metavar="recording")
    parser.add_argument("--seed", type=int, default=1, help="chooses the instants and the subsets")
    parser.add_argument("--parts", type=int, default=0, metavar="N", help="ask on N random parts of each recording instead")
    parser.add_argument("--staggered", action="store_true", help="ask on logs of which one member's end early instead")
    parser.add_argument("--filtered", action="store_true", help="ask on logs without Patroni's healthy loops instead")
    parser.add_argument("--verbose", action="store_true", help="print each false statement and each missed fact")
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="keep the inputs, named as --verbose names them")
    args = parser.parse_args()
    program = shutil.which(args.patrolint)
    if program is None:
        parser.error(f"{args.patrolint} is not a program")
    args.patrolint = Path(program).resolve()
    for folder in args.recordings:
        if not (folder / "truth.json").is_file():
            parser.error(f"{folder} has no truth.json")
    return args


def examine(program: Path, cut: Cut) -> list[Answer]:
    with tempfile.TemporaryDirectory() as folder:  # Its name gives nothing away.
        cut.write(Path(folder))
        one_member = cut.subset.removeprefix("change-") in cut.now.members
        return [ask(program, command, Path(folder), one_member) for command in ("diagnose", "report")]


def main() -> int:
    args = arguments()
    parts = partial(random_parts, count=args.parts)
    choose = parts if args.parts else staggered if args.staggered else filtered if args.filtered else cuts
    questions = [cut for folder in args.recordings for cut in choose(Recording(folder), args.seed)]
    score = Score(args.verbose)
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        for cut, answers in zip(questions, pool.map(partial(examine, args.patrolint), questions), strict=True):
            for answer in answers:
                score.add(cut, answer)
            if args.keep:
                cut.write(args.keep / cut.name)
    score.show()
    return 0 if (score.passed if choose is cuts else score.false_answers == 0 < score.answers) else 1


if __name__ == "__main__":
    sys.exit(main())
