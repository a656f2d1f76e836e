#!/usr/bin/env python3
"""Records the messages of PostgreSQL and its tools, and their translations.

    python tests/oracle/python/record_postgresql_messages.py SOURCE_TREE... [--installed PREFIX...]

The script writes `postgresql.tsv` and `translations/*.tsv` in crates/logs/src/message/events. The translations refer to line numbers of
`postgresql.tsv`, so commit these files together.

A SOURCE_TREE is an unpacked release of PostgreSQL. A PREFIX is an installation of a major version whose source is not at hand, such as
conda-forge's packages `postgresql` and `libpq`. The strings in its programs show which messages that version has. A message that no source
tree has is taken from the trees' .po files, and it gets the level of the most similar message.

The committed files come from the sources of 13.16, 15.18, 17.12 and 18.6, and from installations of 9.6.3, 10.6, 11.5, 12.3, 14.23 and
16.14. The texts of errno values need glibc. Their translations are under the LGPL, so they are not recorded.

A line of `postgresql.tsv` has the wording, the level, the source file and the major versions. It records the files that FILES selects,
and any other message that `postgres.txt` names. A line of a translation has a line number and the translated wording, where {2} stands
for the second blank of the English wording.
"""
import argparse
import collections
import difflib
import errno
import os
import pathlib
import re
import sys
from collections.abc import Iterator
from typing import NamedTuple

EVENTS = pathlib.Path(__file__).resolve().parents[3] / 'crates/logs/src/message/events'
MAJORS = ['9.6', *map(str, range(10, 30))]
LANGUAGES = ['de', 'es', 'fr', 'it', 'ja', 'ko', 'pt_BR', 'ru', 'sv', 'uk', 'zh_CN']

TOOLS = ['initdb', 'pg_basebackup', 'pg_rewind', 'pg_ctl', 'pg_controldata']
DIRECTORIES = ['backend', 'common', 'fe_utils', 'interfaces/libpq', *(f'bin/{tool}' for tool in TOOLS)]
PROGRAMS = ['bin/postgres', 'lib/libpq.so', 'lib/**/libpqwalreceiver.so', *(f'bin/{tool}' for tool in TOOLS)]
FILES = re.compile(r'''(
    backend/access/transam/(xlog\w*|timeline|varsup|multixact|slru|twophase|commit_ts|rmgr)
  | backend/(main|postmaster|backup|archive|port)/(?!win32)\w+
  | backend/libpq/(?!be-fsstubs)[\w-]+
  | backend/replication/(\w+|libpqwalreceiver/\w+|logical/(slotsync|launcher|worker|logical|origin))
  | backend/storage/(file/(fd|copydir|reinit|buffile)|smgr/md|sync/sync|buffer/bufmgr|page/bufpage|lmgr/proc)
  | backend/storage/ipc/(dsm|dsm_impl|ipc|ipci|latch|waiteventset|procarray|shmem|sinvaladt|standby)
  | backend/tcop/(postgres|backend_startup)
  | backend/utils/(init/\w+|fmgr/dfmgr|mmgr/(mcxt|aset|dsa)|adt/pg_locale\w*|misc/(guc|guc_funcs|guc-file|conffiles|stack_depth))
  | backend/commands/variable
  | common/(?!jsonapi|saslprep|unicode|parse_manifest)\w+
  | fe_utils/(recovery_gen|archive|astreamer_\w+)
  | interfaces/libpq/fe-(connect|auth|auth-scram|auth-oauth|secure[\w-]*|misc|protocol3)
  | bin/(initdb|pg_rewind|pg_ctl|pg_controldata)/\w+
  | bin/pg_basebackup/(?!pg_receive|pg_recvlogical|pg_createsubscriber)\w+
)\.[cl]''', re.VERBOSE)

ERRNO_NAMES = '''EPERM ENOENT ESRCH EINTR EIO ENXIO E2BIG ENOEXEC EBADF ECHILD EAGAIN ENOMEM EACCES EFAULT EBUSY EEXIST EXDEV ENODEV ENOTDIR
    EISDIR EINVAL ENFILE EMFILE ETXTBSY EFBIG ENOSPC EROFS EMLINK EPIPE ENAMETOOLONG ENOSYS ENOTEMPTY ELOOP EIDRM ENODATA EBADMSG EOVERFLOW
    ENOTSOCK EOPNOTSUPP EAFNOSUPPORT EADDRINUSE EADDRNOTAVAIL ENETDOWN ENETUNREACH ECONNABORTED ECONNRESET ENOBUFS ENOTCONN ETIMEDOUT
    ECONNREFUSED EHOSTDOWN EHOSTUNREACH ESTALE EUCLEAN EDQUOT'''
RESOLVER_ERRORS = [
    'Name or service not known',
    'Temporary failure in name resolution',
    'No address associated with hostname',
    'Non-recoverable failure in name resolution',
    'Address family for hostname not supported',
    'Servname not supported for ai_socktype',
]

# From a format string to a wording

CONVERSION = re.compile(r'%(?:(\d+)\$)?([-+ #0\']*[\d*]*(?:\.[\d*]+)?)(?:(?:hh?|ll?|z|j|t)?([diuoxXfegGcspm%])|<PRI(\w)\w+>)')
NAMED = (
    'user|user name|role|database|slot|slot name|parameter|relation|table|index|locale|extension|tablespace|subscription|publication|schema'
    '|standby|worker|encoding|origin|usermap|function|plugin|authentication method|service|collation|resource manager|access method'
)
# The first pattern that matches the text before a %s decides its type.
TYPES = [
    (r'(password|passphrase|statement|query|^parameters|running|token|secret list|matched .* line \0)[: ="]+$', 'secret'),
    (r'(connection (string|string syntax|option)|"=" after|URI|URL|query parameter|encoded value|parser routine)[: "]+$', 'secret'),
    (r'\bparameter "\0"(:| changed to| to) "?$', 'value'),
    (r'\b(WAL|log|from) segment "?$', 'lsn'),
    (r'\b(file|directory|subdirectory|library|link|socket|path|segment) "$|\b(file|directory|of relation) $', 'path'),
    (r'\b(file|directory|link) "\0" to "$', 'path'),
    (r'\b(host|host name|address|server at) "$|\bhost=$', 'host'),
    (r'(\b(execute|from|to|shell|restore) |^)command "$|archive command was: $', 'command'),
    (r'\bparameter "$', 'parameter:name'),
    (rf'\b({NAMED}) "$|\b(user|database)=$', 'name'),
]


class Blank(NamedTuple):
    kind: str
    # The printf arguments that fill the blank. They tell which blank of a translation is the same.
    arguments: tuple[str, ...]


Parts = list[str | Blank]


def split(form: str) -> Parts:
    """Literal texts at the even positions, and the blanks between them."""
    parts: Parts = ['']
    argument = end = 0
    for match in CONVERSION.finditer(form):
        parts[-1] = f'{parts[-1]}{form[end:match.start()]}'
        end = match.end()
        letter = match[3] or match[4]
        if letter == '%':
            parts[-1] = f'{parts[-1]}%'
            continue
        if letter != 'm':
            argument += 1 + match[2].count('*')
        kind = {'s': 'string', 'x': 'lsn', 'X': 'lsn'}.get(letter, 'text' if letter in 'mcp' else 'number')
        blank = Blank(kind, ('m' if letter == 'm' else match[1] or str(argument),))
        former = parts[-2] if len(parts) > 1 else None
        if isinstance(former, Blank) and (parts[-1] == '' or (parts[-1] == '/' and former.kind == kind == 'lsn')):
            parts[-2:] = [Blank('lsn' if parts[-1] else 'text', former.arguments + blank.arguments), '']
        else:
            parts += [blank, '']
    parts[-1] = f'{parts[-1]}{form[end:]}'
    return parts


def without_program(parts: Parts) -> Parts:
    """Removes a leading `%s: `."""
    if len(parts) > 2 and not str(parts[0]).strip() and (colon := re.match(r'\s*[:：]', str(parts[2]))):
        return [str(parts[2])[colon.end():], *parts[3:]]
    return parts


def lines(parts: Parts) -> list[Parts]:
    result: list[Parts] = [[]]
    for part in parts:
        if isinstance(part, Blank):
            result[-1].append(part)
        else:
            first, *others = part.split('\n')
            result[-1].append(first)
            result += [[other] for other in others]
    return [line for line in result if len(line) > 1 or str(line[0]).strip()]


def wording(parts: Parts) -> str:
    """The English wording with typed blanks. It is empty if the text has braces, which a wording cannot hold."""
    text = before = ''
    for part in parts:
        if isinstance(part, str):
            if '{' in part or '}' in part:
                return ''
            text += part
            before += part
            continue
        kind = part.kind
        if kind == 'string':
            kind = next((kind for pattern, kind in TYPES if re.search(pattern, before[-60:], re.I)), 'text')
        text += f'{{{kind}}}'
        before += '\0'
    return ' '.join(text.split())


def translated_wording(english: Parts, translation: Parts) -> str:
    """The translation with numbered blanks. It is empty if its blanks are not those of the English wording."""
    wanted = [part.arguments for part in english if isinstance(part, Blank)]
    found = [part.arguments for part in translation if isinstance(part, Blank)]
    texts = ''.join(part for part in translation if isinstance(part, str))
    if sorted(wanted) != sorted(found) or len(set(wanted)) < len(wanted) or re.search('[{}]', texts) or not re.search(r'\w', texts):
        return ''
    text = ''.join(part if isinstance(part, str) else f'{{{wanted.index(part.arguments) + 1}}}' for part in translation)
    return ' '.join(text.split())


def shape(text: str) -> str:
    return re.sub(r'\{[^}]*\}', '{}', text)


def words(text: str) -> list[str]:
    return re.findall('[A-Za-z_]{2,}', shape(text))


def readings(form: str) -> set[str]:
    """Every wording that a format string can be recorded as."""
    parts = split(form)
    return {wording(piece) for whole in (parts, without_program(parts)) for piece in (whole, *lines(whole))}


# Reading C

TOKEN = re.compile(
    r'''/\*.*?\*/|^\#\s*(?:if|el|endif|include)[^\n]*|"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)+'|\w+|[(),=?;]|^\}''', re.S | re.M
)
MACROS = {'INT64_FORMAT': '%d', 'UINT64_FORMAT': '%u', 'PRId64': 'd', 'PRIu64': 'u', 'PRIu32': 'u', 'PRIx64': 'x', 'PRIX64': 'X'}
LEVELS = {name: name.lower() for name in ('LOG', 'INFO', 'NOTICE', 'WARNING', 'ERROR', 'FATAL', 'PANIC')} | {
    'COMMERROR': 'log', 'LOG_SERVER_ONLY': 'log', 'PG_PROGRESS': 'output', 'PG_WARNING': 'warning', 'PG_FATAL': 'fatal',
    'PG_DEBUG': 'debug', **{f'DEBUG{number}': 'debug' for number in range(1, 6)},
}
# A function that reports a message: its name, the positions of its formats, and the level. None is the level of the enclosing report.
REPORTERS = [
    (r'errmsg(_internal)?', (0,), None),
    (r'errmsg_plural', (0, 1), None),
    (r'elog|pg_log', (1,), None),
    (r'errdetail(_log)?_plural', (0, 1), 'detail'),
    (r'errdetail(_log|_internal)?|\w+_check_errdetail|pg_log_\w+_detail', (0,), 'detail'),
    (r'errhint(_internal)?|GUC_check_errhint|pg_log_\w+_hint', (0,), 'hint'),
    (r'errhint_plural', (0, 1), 'hint'),
    (r'errcontext', (0,), 'context'),
    (r'report_invalid_record|GUC_check_errmsg', (0, 1), 'variable'),
    (r'pg_fatal|pg_log_fatal', (0,), 'fatal'),
    (r'pg_log_error|libpq_gettext|libpq_ngettext|libpq_append(_conn)?_error|write_stderr|log_error', (0, 1), 'error'),
    (r'pg_log_warning', (0,), 'warning'),
    (r'pqInternalNotice', (1,), 'notice'),
    (r'ereport_startup_progress', (0,), 'log'),
    (r'pg_log_info', (0,), 'info'),
    (r'pg_log_debug', (0,), 'debug'),
]
REPORTER = re.compile('|'.join(f'(?P<r{index}>{pattern})' for index, (pattern, _, _) in enumerate(REPORTERS)))
MARKERS = {'_', 'gettext_noop', 'ngettext'}
HELP = {'usage', 'help', 'do_help'}


class Call:
    """A function call whose closing parenthesis is still to come."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.position = 0
        self.first_argument: list[str] = []

    def level(self) -> str:
        levels = {LEVELS[token] for token in self.first_argument if token in LEVELS}
        return levels.pop() if len(levels) == 1 and self.first_argument[0] in LEVELS or levels == {'debug'} else 'variable'


def unquote(literal: str) -> str:
    return re.sub(r'\\(.)', lambda match: {'n': '\n', 't': '\t', 'r': '\r', '\n': ''}.get(match[1], match[1]), literal[1:-1], flags=re.S)


def level_of(calls: list[Call], form: str, path: str) -> str | None:
    """The level of a string inside these calls, or None if it is no message."""
    marked = calls[-1].name in MARKERS
    outer = calls[:-1] if marked else calls
    report = next((call.level() for call in outer if call.name in ('ereport', 'elog', 'pg_log')), 'variable')
    if report == 'debug' or calls[0].name == 'DO_DB':
        return 'debug'
    if outer and (match := REPORTER.fullmatch(outer[-1].name)):
        _, positions, level = REPORTERS[int(str(match.lastgroup)[1:])]
        if outer[-1].position in positions and (marked or outer[-1].position == 0 or outer[-1].name != 'write_stderr'):
            return level or report
    if not marked:
        return None
    if path.startswith('bin/'):
        return 'output'
    if path.startswith('backend/'):
        return 'detail' if re.fullmatch(r'[A-Z].*\.', form, re.S) else 'variable'
    return 'error'


def formats(source: str, path: str) -> Iterator[tuple[str, str]]:
    """The format strings of a file, each with its level."""
    calls: list[Call] = []
    function = previous = ''
    form = None
    for match in TOKEN.finditer(source):
        token = match[0]
        if token[0] in '/#':
            continue
        if token[0] == '"' or (token in MACROS and form is not None):
            form = (form or '') + (MACROS.get(token) or unquote(token))
            continue
        # A string that an unknown macro continues is incomplete, so it is skipped.
        if form and calls and token in ',)' and (level := level_of(calls, form, path)):
            # Help texts and the descriptions of settings never reach a log. They are left out in the same way as debug messages.
            yield form, 'debug' if function in HELP or (not function and 'guc' in path) else level
        form = None
        if token == '(':
            calls.append(Call(previous))
        elif token == ')':
            del calls[-1:]
        elif token in ';}':
            calls.clear()
            function = '' if token == '}' else function
        elif token == ',' and calls:
            calls[-1].position += 1
        elif calls and calls[-1].position == 0:
            calls[-1].first_argument.append(token)
        elif source[match.start() - 1] == '\n' and source[match.end():match.end() + 1] == '(':
            function = token
        previous = token


def pieces(form: str, level: str, path: str) -> list[str]:
    """The wordings of one message. What a program prints by itself is recorded both whole and line by line."""
    parts = split(form)
    printed = not path.startswith('backend/') or (level == 'error' and form.endswith('\n'))
    parts = without_program(parts) if printed else parts
    return [wording(piece) for piece in (parts, *(lines(parts) if printed else ()))]


# Reading translations


class Entry(NamedTuple):
    english: list[str]
    translations: list[str]
    files: list[str]


def entries(path: pathlib.Path) -> Iterator[Entry]:
    """The entries of a .po file, including obsolete ones. A fuzzy entry has no translations."""
    for block in path.read_text(errors='replace').split('\n\n'):
        fields: dict[str, str] = {}
        key = ''
        for match in re.finditer(r'^(?:#~ )?(msg\S+ )?(".*")$', block, re.M):
            key = match[1] or key
            fields[key] = fields.get(key, '') + unquote(match[2])
        english = [text for key, text in fields.items() if key.startswith('msgid')]
        fuzzy = re.search('^#,.*fuzzy', block, re.M)
        if english and english[0]:
            translations = [] if fuzzy else [text for key, text in fields.items() if key.startswith('msgstr')]
            yield Entry(english, translations, re.findall(r'(\S+\.[cly]):\d+', ' '.join(re.findall('^#:.*', block, re.M))))


def catalogues(trees: list[pathlib.Path], language: str) -> Iterator[tuple[str, Entry]]:
    for tree in trees:
        for directory in DIRECTORIES:
            for path in sorted(tree.glob(f'src/{directory}/po/{language}.po')):
                for entry in entries(path):
                    yield directory, entry


# The table


class Message(NamedTuple):
    level: str
    path: str
    majors: set[str]


def major_of(version: str) -> str:
    return '9.6' if version.startswith('9.6') else re.split(r'\D', version)[0]


def version_of(header: pathlib.Path, pattern: str) -> str:
    match = re.search(pattern, header.read_text())
    if not match:
        sys.exit(f'{header} does not name a version of PostgreSQL')
    return major_of(match[1])


def read_sources(trees: dict[str, pathlib.Path]) -> dict[str, Message]:
    """Every message of the trees, also of the files that are not recorded. The level is the most frequent one in the newest tree."""
    messages: dict[str, Message] = {}
    for major, tree in trees.items():
        uses = collections.defaultdict(list)
        for file in sorted(file for directory in DIRECTORIES for file in (tree / 'src' / directory).rglob('*.[cly]')):
            path = file.relative_to(tree / 'src').as_posix()
            generated = file.suffix == '.c' and (file.with_suffix('.l').exists() or file.with_suffix('.y').exists())
            for form, level in () if generated else formats(file.read_text(errors='replace'), path):
                for text in set(pieces(form, level, path)):
                    uses[text].append((level, path))
        for text, places in uses.items():
            shown = [place for place in places if place[0] != 'debug']
            former = messages.get(text)
            if not shown:
                messages.setdefault(text, Message('debug', places[0][1], set()))
                continue
            best = [place for place in shown if FILES.fullmatch(place[1])]
            if not best and former and former.level != 'debug' and FILES.fullmatch(former.path):
                best = [(former.level, former.path)]
            level, path = collections.Counter(best or shown).most_common(1)[0][0]
            messages[text] = Message(level, path, (former.majors if former else set()) | {major})
    return messages


def read_programs(prefix: pathlib.Path) -> set[str]:
    """The wordings of all strings in the programs of an installation."""
    data = b''.join(path.read_bytes() for pattern in PROGRAMS for path in prefix.glob(pattern))
    strings = {text.decode() for text in re.findall(rb'[\t\n -~]{8,}', data) if b' ' in text}
    return {text for form in strings for text in readings(form)}


def retired(trees: list[pathlib.Path], messages: dict[str, Message], installed: set[str]) -> dict[str, Message]:
    """The messages that only the installed versions have. An obsolete entry names no file, so it gets that of a similar message."""
    files: dict[tuple[str, str], list[str]] = collections.defaultdict(list)
    for directory, entry in catalogues(trees, '*'):
        for form in entry.english:
            files[directory, form] += [os.path.normpath(f'{directory}/{file}') for file in entry.files]
    by_word = collections.defaultdict(list)
    for text in messages:
        for word in set(words(text)):
            by_word[word].append(text)
    result = {}
    for (directory, form), paths in files.items():
        describes_setting = form[0].isupper() and any('/guc' in path for path in paths)
        if describes_setting or re.match(r'\s+-| {8}|  %s |.*(Usage|Report bugs|Options for)', form, re.S):
            continue
        for text in pieces(form, 'error', f'{directory}/'):
            if text in messages or text in result or text not in installed or not words(text):
                continue
            shared = collections.Counter(other for word in sorted(set(words(text))) for other in by_word[word])
            scores = [(difflib.SequenceMatcher(None, words(text), words(other)).ratio(), other) for other, _ in shared.most_common(60)]
            score, similar = max(scores, default=(0, ''))
            model = messages[similar] if score >= 0.6 else None
            path = next((path for path in paths if FILES.fullmatch(path)), paths[0] if paths else model.path if model else '')
            sentence = re.fullmatch(r'[A-Z].*\.', text)
            level = model.level if model else 'error' if directory != 'backend' else 'detail' if sentence else 'variable'
            result[text] = Message(level, path, set())
    return result


def ranges(majors: set[str]) -> str:
    runs: list[list[str]] = []
    for former, major in zip(['', *MAJORS], MAJORS, strict=False):
        if major in majors and former in majors:
            runs[-1][1:] = [major]
        elif major in majors:
            runs.append([major])
    return ','.join('-'.join(run) for run in runs)


def read_all(sources: dict[str, pathlib.Path], prefixes: list[pathlib.Path]) -> dict[str, Message]:
    messages = read_sources(sources)
    installed = {version_of(prefix / 'include/pg_config.h', r'#define PG_VERSION "(.*)"'): read_programs(prefix) for prefix in prefixes}
    messages |= retired(list(sources.values()), messages, set().union(*installed.values()))
    for text, message in messages.items():
        message.majors.update(major for major, texts in installed.items() if text in texts)
        # A build lacks the messages of other platforms and of disabled features.
        for former, major, later in zip(MAJORS, MAJORS[1:], MAJORS[2:], strict=False):
            if major in installed and {former, later} <= message.majors:
                message.majors.add(major)
    return messages


def translations(trees: list[pathlib.Path], language: str, table: dict[str, Message]) -> set[tuple[str, str]]:
    """Pairs of an English wording and a translation."""
    forms = {
        (english, translation)
        for _, entry in catalogues(trees, language)
        for index, translation in enumerate(entry.translations)
        # A language without a plural has one translation for both English forms.
        for english in (entry.english if len(entry.translations) == 1 else [entry.english[min(index, len(entry.english) - 1)]])
    }
    result = set()
    for form, translation in forms:
        ours, theirs = split(form), split(translation)
        pairs = [(ours, theirs), (without_program(ours), without_program(theirs))]
        for one, other in pairs[:]:
            if len(lines(one)) == len(lines(other)):
                pairs += zip(lines(one), lines(other), strict=True)
        for one, other in pairs:
            text = wording(one)
            if text in table and (table[text].level not in ('errno', 'output') or table[text].path.startswith('bin/initdb/')):
                translated = translated_wording(one, other)
                if translated and shape(translated) != shape(text):
                    result.add((text, translated))
    return result


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('trees', metavar='SOURCE_TREE', nargs='+', type=pathlib.Path)
    parser.add_argument('--installed', metavar='PREFIX', nargs='+', type=pathlib.Path, default=[])
    arguments = parser.parse_args()
    found = {version_of(tree / 'configure', r"PACKAGE_VERSION='(.*)'"): tree for tree in arguments.trees}
    sources = {major: found[major] for major in MAJORS if major in found}

    messages = read_all(sources, arguments.installed)
    named = {shape(line) for line in (EVENTS / 'postgres.txt').read_text().splitlines()}
    table = {
        text: message
        for text, message in messages.items()
        if message.level != 'debug' and len(words(text)) >= 2 and (FILES.fullmatch(message.path) or shape(text) in named)
    }
    majors = set().union(*(message.majors for message in table.values()))
    table |= {os.strerror(getattr(errno, name)): Message('errno', 'strerror', majors) for name in ERRNO_NAMES.split()}
    table |= {text: Message('errno', 'gai_strerror', majors) for text in RESOLVER_ERRORS}

    numbers = {text: number for number, text in enumerate(sorted(table), 1)}
    rows = [(text, table[text].level, os.path.basename(table[text].path) or 'unknown', ranges(table[text].majors)) for text in numbers]
    (EVENTS / 'postgresql.tsv').write_text(''.join('\t'.join(row) + '\n' for row in rows))
    (EVENTS / 'translations').mkdir(exist_ok=True)
    for language in LANGUAGES:
        pairs = sorted((numbers[text], translated) for text, translated in translations(list(sources.values()), language, table))
        (EVENTS / f'translations/{language}.tsv').write_text(''.join(f'{number}\t{text}\n' for number, text in pairs))


if __name__ == '__main__':
    main()
