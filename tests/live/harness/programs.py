"""Programs that the system may not have. They are installed below Cargo's target folder, and kept there."""

import fcntl
import functools
import pathlib
import shutil
import subprocess
import tempfile

from harness.servers import TARGET

NEWEST_ON_CONDA_FORGE = 18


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
    """The folder with the programs of this PostgreSQL: the system's, or else those of conda-forge or of Debian experimental."""
    system = pathlib.Path(f"/usr/lib/postgresql/{major}/bin")
    if (system / "postgres").exists():
        return system
    if major > NEWEST_ON_CONDA_FORGE:
        return newest_postgresql(major)
    return from_conda_forge(f"postgresql-{major}", "postgres", f"postgresql={major}", "tzdata")


def from_debian(suite, program, *packages):
    """The folder that has `program`, after `packages` of this suite of Debian have been unpacked; the system stays as it is."""
    prefix = folder() / f"{program}-{suite}"
    with open(folder() / f"{prefix.name}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (prefix / "usr" / "bin" / program).exists():
            try:
                unpack(suite, packages, prefix)
            except (OSError, LookupError, subprocess.CalledProcessError) as error:
                shutil.rmtree(prefix, ignore_errors=True)
                raise SystemExit(f"Unpack {' and '.join(packages)} of Debian {suite} into {prefix} with dpkg-deb -x: {error}") from None
    return prefix / "usr" / "bin"


def unpack(suite, packages, prefix, with_dependencies=False):
    """Downloads packages from the system's mirror of Debian, with a state of apt that is thrown away."""
    with tempfile.TemporaryDirectory() as name:
        state = pathlib.Path(name)
        state.chmod(0o755)
        for part in ("lists/partial", "cache/archives/partial", "empty"):
            (state / part).mkdir(parents=True)
        (state / "status").touch()
        (state / "sources.list").write_text(f"deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] {mirror()} {suite} main\n")
        places = {"Etc::sourcelist": "sources.list", "Etc::sourceparts": "empty", "State::lists": "lists", "State::status": "status",
                  "Cache": "cache"}
        apt = ["apt-get", "-qq", "-oAcquire::Languages=none", *(f"-oDir::{option}={state / place}" for option, place in places.items())]
        subprocess.run([*apt, "update"], check=True)
        download = ["install", "-dy", "--no-install-recommends"] if with_dependencies else ["download"]
        subprocess.run([*apt, *download, *packages], check=True, cwd=state)
        for package in state.rglob("*.deb"):
            subprocess.run(["dpkg-deb", "-x", package, prefix], check=True)


def mirror():
    """The URL of Debian's main archive in the system's sources."""
    command = ["apt-get", "indextargets", "--no-release-info", "--format", "$(REPO_URI)"]
    urls = subprocess.run(command, check=True, capture_output=True, text=True).stdout.split()
    for url in urls:
        if url.rstrip("/").endswith("/debian"):
            return url
    raise LookupError("apt has no source for Debian")


def etcd(suite="trixie"):
    """The folder with etcd and etcdctl of a suite of Debian; trixie has 3.5.16."""
    return from_debian(suite, "etcd", "etcd-server", "etcd-client")


def pgbackrest():
    """The program pgbackrest of Debian sid, which knows the newest PostgreSQL. It is patched to load the libraries of sid."""
    libraries = ("libbz2-1.0 libc6 libcom-err2 libgcc-s1 libgssapi-krb5-2 libk5crypto3 libkeyutils1 libkrb5-3 libkrb5support0 libldap2 "
                 "liblz4-1 libpq5 libsasl2-2 libssh2-1t64 libssl3t64 libsystemd0 libxml2-16 libxxhash0 libzstd1 zlib1g")
    original = from_debian("sid", "pgbackrest", "pgbackrest", *libraries.split()) / "pgbackrest"
    prefix = original.parents[2]
    patched = prefix / "pgbackrest"
    if not patched.exists():
        loader = next(prefix.glob("usr/lib/*/ld-linux*"))
        # Unlike a RUNPATH, an RPATH also holds for the libraries of libraries.
        paths = ["--set-interpreter", loader, "--force-rpath", "--set-rpath", loader.parent]
        subprocess.run(["patchelf", *paths, "--output", patched, original], check=True)
        patched.chmod(0o755)
    return patched


def newest_postgresql(major):
    """The folder with the programs of a PostgreSQL from Debian experimental. They are patched to load the libraries of sid."""
    prefix = folder() / f"postgresql-{major}-debian"
    programs, done = prefix / "usr" / "lib" / "postgresql" / str(major) / "bin", prefix / "patched"
    if not done.exists():
        shutil.rmtree(prefix, ignore_errors=True)
        # The version in sid needs the same libraries.
        unpack("sid", ["postgresql"], prefix, with_dependencies=True)
        unpack("experimental", [f"postgresql-{major}", f"postgresql-client-{major}", "libpq5"], prefix)
        loader = next(prefix.glob("usr/lib/*/ld-linux*"))
        paths = "--set-interpreter", loader, "--force-rpath", "--set-rpath", loader.parent
        for program in programs.iterdir():
            if program.read_bytes().startswith(b"\x7fELF"):
                subprocess.run(["patchelf", *paths, program], check=True)
        done.touch()
    return programs
