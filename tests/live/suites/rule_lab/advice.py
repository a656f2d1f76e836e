"""Gets the help of a rule from patrolint, and follows it on a running scene."""
import dataclasses
import json
import re
import shlex
import shutil
import subprocess
import tempfile

from harness.runner import Miss
from harness.servers import binary, wait_for
from suites.rule_lab.page import paths
from suites.rule_lab.sandbox import ETCD_ADDRESSES

FINDING_SECONDS = 20
WORD = r"(?:'[^']*'|[^\s,;'`)…])+"
EDIT_CONFIG = rf'patronictl\s+(?:-c\s+{WORD}\s+)?(edit-config(?:\s+[^\s,;-]{WORD})?(?:\s+-[sp]\s+{WORD})+)'


def check(scene, node, *arguments):
    """Runs only the scene's rule on the host of a node, and takes it from the page instead of the copy in the program."""
    with tempfile.TemporaryDirectory() as folder:
        shutil.copy(paths()[scene.case.code], folder)
        shutil.chown(folder, 'postgres')
        way = ['--dcs', f'etcd3://{ETCD_ADDRESSES[0]}:2379/service', '--scope', 'demo'] if scene.case.keys_only else ['-c', node.directory]
        command = [*node.host.inside('postgres'), binary(), 'check', '--isolated', '--rules', folder, '--select', scene.case.code,
                   *way, *arguments]
        return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120, env=node.environment)


def printed_help(scene):
    """The help of the rule's finding on the live cluster. It has to be an error."""
    def error():
        runs.append(check(scene, scene.first, '--online', '--format', 'json', *(['--sql'] if scene.example.is_probe() else [])))
        findings = json.loads(runs[-1].stdout or '{}').get('findings', [])
        return next((found['help'] for found in findings if (found['code'], found['severity']) == (scene.case.code, 'error')), None)
    runs = []
    try:
        return wait_for(error, 'the finding', FINDING_SECONDS)
    except TimeoutError:
        raise Miss(f'the rule reports no error on the live cluster {runs[-1].stderr}') from None


def changed_files(scene):
    """For an example that has only files: the example after its diff or its fix, and which of them it was."""
    if scene.example.diffs:
        return scene.example.patched(), 'the diff'
    node = next(node for node in scene.nodes if node.text)
    check(scene, node, '--fix', '--unsafe-fixes')
    if node.file.read_text() == node.text:
        raise Miss('the example has neither a diff nor a fix')
    name = next(iter(scene.example.files()))
    return dataclasses.replace(scene.example, inputs={**scene.example.inputs, name: node.file.read_text()}), 'check --fix'


def follow_while_running(scene, help_text):
    """Returns how the help was followed."""
    if scene.case.by_hand:
        pattern, action = scene.case.by_hand
        if not re.search(pattern, help_text):
            raise Miss(f'the help does not match {pattern!r}: {help_text}')
        action(scene)
        return 'the action that the help describes'
    after, command = scene.example.patched(), re.search(EDIT_CONFIG, help_text)
    if scene.example.dcs().get('config') != after.dcs().get('config'):
        scene.configure(after)
    elif not command:
        raise Miss(f'no diff changes the configuration, and the help has no command: {help_text}')
    if command and 'Configuration changed' not in (told := scene.first.ctl(*shlex.split(command[1]), '--force')):
        raise Miss(f'patronictl {command[1]}: {told}')
    if scene.case.restarts:
        wait_for(lambda: scene.member(scene.first).get('pending_restart'), 'a pending restart')
        scene.first.ctl('restart', 'demo', '--force')
    return 'the printed command' if command else 'the diff'
