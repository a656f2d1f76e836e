"""PostgreSQL runs, but would not start again."""
import pathlib

from harness.stage import MIDDLE, Stage
from suites.hazard_lab.hazard import Planted, hazards_of

hazard = hazards_of('startup')


def stays_down(member, reason):
    def condition():
        """a failed start"""
        return member.count(reason) and not member.sql('SELECT 1')
    return condition


def altered(stage, name, value, reason):
    member = stage.primary
    stage.alter_system(member, name, value)
    return Planted(stays_down(member, reason), lambda: stage.alter_system(member, name, None))


def appended(stage, file, line, reason):
    member, path = stage.primary, stage.primary.data / file
    before = path.read_text()
    path.write_text(f'{before}{line}\n')
    return Planted(stays_down(member, reason), lambda: path.write_text(before))


def changed_mode(stage, path, mode, reason):
    before = path.stat().st_mode
    path.chmod(mode)
    return Planted(stays_down(stage.primary, reason), lambda: path.chmod(before))


def moved_away(stage, path, reason):
    moved = path.rename(path.with_suffix('.old'))
    return Planted(stays_down(stage.primary, reason), lambda: moved.rename(path))


@hazard('PTL639')
def missing_preload_library(stage):
    """shared_preload_libraries names a library that is not installed."""
    return altered(stage, 'shared_preload_libraries', 'pg_cron', 'FATAL: +could not access file "pg_cron"')


@hazard('PTL639', setup=MIDDLE, maintenance='restart', by_hand='install auto_explain',
        prepare=lambda stage: stage.start_with(shared_preload_libraries='auto_explain'))
def uninstalled_preload_library(stage):
    """A library that the server has loaded was removed from the leader's host."""
    install = stage.uninstall(stage.primary, '--pkglibdir', 'auto_explain.so')
    return Planted(stays_down(stage.primary, 'FATAL: +could not access file "auto_explain"'), install)


@hazard('PTL638', by_hand='remove that line')
def invalid_setting(stage):
    """A file of settings has a value that PostgreSQL rejects."""
    return appended(stage, 'postgresql.auto.conf', "work_mem = '64 megabytes'", 'FATAL: +configuration file .* contains errors')


@hazard('PTL638', maintenance='restart', by_hand='remove that line')
def syntax_error_in_settings(stage):
    """postgresql.base.conf has a line that is no setting."""
    return appended(stage, 'postgresql.base.conf', "log_line_prefix = '%m [%p] ", 'FATAL: +configuration file .* contains errors')


@hazard('PTL642', prepare=Stage.start_with_own_hba, by_hand='correct the file')
def invalid_hba_line(stage):
    """pg_hba.conf has a line with an unknown method."""
    return appended(stage, 'pg_hba.conf', 'host all all 192.0.2.0/24 scram', 'FATAL: +could not load .*pg_hba.conf')


@hazard('PTL640', prepare=Stage.start_with_tls, by_hand=r'restore \S+server.key')
def missing_tls_key(stage):
    """The server's private key was moved away."""
    return moved_away(stage, stage.primary.etc / 'server.key', 'FATAL: +could not access private key file')


@hazard('PTL686', prepare=Stage.start_with_tls, maintenance='restart')
def readable_tls_key(stage):
    """Everybody can read the server's private key."""
    return changed_mode(stage, stage.primary.etc / 'server.key', 0o644, 'FATAL: +private key file .* has group or world access')


@hazard('PTL675')
def open_data_directory(stage):
    """Everybody can read the data directory."""
    return changed_mode(stage, stage.primary.data, 0o755, 'FATAL: +data directory .* has invalid permissions')


@hazard('PTL644')
def no_huge_pages(stage):
    """huge_pages is on, and the host has reserved none."""
    return altered(stage, 'huge_pages', 'on', 'FATAL: +could not map anonymous shared memory')


@hazard('PTL644', maintenance='restart')
def shared_buffers_beyond_memory(stage):
    """shared_buffers is larger than the host's memory."""
    if pathlib.Path('/proc/sys/vm/overcommit_memory').read_text().strip() == '1':
        raise RuntimeError('with vm.overcommit_memory = 1, PostgreSQL would get this memory and exhaust the machine')
    return altered(stage, 'shared_buffers', '4TB', 'FATAL: +could not map anonymous shared memory')


@hazard('PTL670', on='replica', by_hand='enlarge the volume')
def full_disk_on_candidate(stage):
    """The candidate has no room for the first WAL segment of its new timeline."""
    stage.wait_for_replay()
    stage.replica.leave_free(4)
    return Planted(stage.replica.says('(FATAL|PANIC): .*No space left on device'), stage.replica.enlarge)
