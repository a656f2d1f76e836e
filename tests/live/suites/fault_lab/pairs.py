"""Two unrelated faults at once."""
from suites.fault_lab import joining, resources, settings
from suites.fault_lab.fault import FAULTS, MIDDLE, NEW, OLD, Fault


def pair(first, second, setup):
    def steps(cluster):
        repairs = [first.inject(cluster), second.inject(cluster)]
        yield None
        for repair in reversed(repairs):
            repair()
    name = f'{first.name}-and-{second.name}'
    what = f'{first.what.removesuffix(".")}; independently, {second.what[0].lower()}{second.what[1:]}'
    fix = '|'.join(fault.fix for fault in (first, second) if fault.fix)
    FAULTS[name] = Fault(name, 'pair', what, steps, first.roots + second.roots, fix, setup, fresh=False, members=2)


pair(settings.parameter_misspelled, joining.postgresql_port_in_use, NEW)
pair(resources.backend_killed, joining.replication_password_wrong, MIDDLE)
pair(joining.hba_without_replication, joining.server_certificate_missing, OLD)
pair(settings.parameter_with_a_wrong_unit, resources.file_system_read_only, MIDDLE)
pair(joining.replication_role_cannot_log_in, joining.replica_library_missing, NEW)
