"""Programs that the system may not have. They are installed below Cargo's target folder, and kept there."""

import fcntl
import functools
import pathlib
import shutil
import subprocess

from servers import TARGET


@functools.cache
def folder():
    """Where programs are installed. The user postgres has to get there."""
    is_open = all(parent.stat().st_mode & 0o001 for parent in (TARGET, *TARGET.parents) if parent.exists())
    path = TARGET / "live" if is_open else pathlib.Path("/var/tmp/patrolint-live")
    path.mkdir(parents=True, exist_ok=True)
    return path


def from_conda_forge(name, program, *packages):
    """The folder that has `program`, after `packages` have been installed under this name."""
    prefix = folder() / name
    with open(folder() / f"{name}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (prefix / "bin" / program).exists():
            if not shutil.which("micromamba"):
                raise SystemExit(f"Install micromamba, or install {' and '.join(packages)} so that {prefix}/bin/{program} exists.")
            subprocess.run(["micromamba", "create", "-qy", "-p", prefix, "-c", "conda-forge", *packages], check=True)
    return prefix / "bin"


def postgresql(major):
    """The folder with the programs of this PostgreSQL: the system's, or else those of conda-forge."""
    system = pathlib.Path(f"/usr/lib/postgresql/{major}/bin")
    if (system / "postgres").exists():
        return system
    return from_conda_forge(f"postgresql-{major}", "postgres", f"postgresql={major}", "tzdata")
