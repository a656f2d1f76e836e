"""Carries out the commands in the help of a finding, as they are printed."""
import re
import shlex

from harness.cluster import operate
from harness.runner import expect

SQL = r'(?:ALTER|SELECT|GRANT|SET) '
PROGRAM = r'(?:patronictl|chmod|chown|pgbackrest|systemctl) '
# A statement ends with a semicolon. A command line is in backticks, or ends where the sentence goes on.
COMMAND = rf'\b({SQL}[^;`]+;)|`({PROGRAM}[^`]+)`|\b({PROGRAM}.+?)(?=[,;] | and |$)'


def commands_in(text):
    return [''.join(groups) for groups in re.findall(COMMAND, text)]


def carry_out(stage, member, command):
    if command.startswith('patronictl '):
        error = operate(stage, shlex.split(command)[1:])
    elif re.match(SQL, command):
        outcome = stage.run_on(member, *member.psql_command('-v', 'ON_ERROR_STOP=1'), stdin=command)
        error = outcome.code and outcome.text
    else:
        # The files belong to postgres, so chown and chmod need no more rights than that.
        user = 'root' if command.startswith('systemctl ') else 'postgres'
        outcome = stage.run_on(member, 'sh', '-c', command, variables=member.variables, user=user)
        error = outcome.code and outcome.text
    expect(not error, f'`{command}` failed: {error}')


def follow(stage, hazard, planted, helps):
    """Returns whether the commands were run as printed."""
    if hazard.by_hand:
        expect(any(re.search(hazard.by_hand, text, re.IGNORECASE | re.DOTALL) for text in helps), f'the help is another one: {helps}')
        planted.repair()
        return False
    commands = [command for text in dict.fromkeys(helps) for command in commands_in(text)]
    expect(commands, f'the help has no command: {helps}')
    for command in commands:
        carry_out(stage, getattr(stage, hazard.on), command)
    planted.then()
    return True
