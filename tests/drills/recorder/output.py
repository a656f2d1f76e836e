"""Writes a recording: gzipped logs with the usual paths in place of the lab's, and truth.json."""

import gzip
import json
from pathlib import Path
from typing import Any

from harness.cluster import Cluster
from harness.ticket import published

from .observer import Observer


def save(out: Path, facts: dict[str, Any], cluster: Cluster, observer: Observer) -> None:
    samples, commits = list(observer.samples), sorted(observer.commits)
    logs = {name: path.read_bytes() for name, path in observer.logs.items()}
    for name, text in logs.items():
        (out / name).parent.mkdir(parents=True, exist_ok=True)
        (out / f"{name}.gz").write_bytes(gzip.compress(published(cluster, text.decode(errors="replace")).encode(), mtime=0))
    # Sizes become counts of lines, which the replacement of paths does not change.
    samples = [
        {**sample, "ends": [text.count(b"\n", 0, size) for text, size in zip(logs.values(), sample["ends"], strict=True)]}
        for sample in samples
    ]
    truth = {**facts, "logs": list(logs), "commits": commits, "samples": samples}
    (out / "truth.json").write_text(json.dumps(truth, separators=(",", ":")) + "\n")
