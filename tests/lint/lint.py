#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The house style, checked: lint.py FOLDER [FILE...]. Prints file:line: what is wrong; exit code 1 when something is.

A function above 70 lines, a .c file above 800 and a .h file above 250 get advice, which fails nothing.
Functions have at most 5 parameters, lines 100 columns, an SPDX line on top, no
banned calls, no tabs or trailing blanks, no sleeping in tests, nothing left to do, each law of src/core/replica with a label of its own,
no file above 256 KiB (a dump of memory, say, which every clone would then carry for ever), clang-format clean where that is installed.
Outside src/core/contract, code asks for a trait of a replication scheme (traits.h), and names no scheme.
A line of a test that must sleep says why: `lint: sleep-ok REASON`. A function whose parameters another library
dictates says so in the last line of its head: `lint: parameters-ok REASON`.
"""
import os
import re
import shutil
import subprocess
import sys

FUNCTION_MAX, SOURCE_MAX, HEADER_MAX, COLUMNS, PARAMETERS = 70, 800, 250, 100, 5
ADVICE = 'advice: '
BYTES = 256 << 10
# What was there before its rule, and how far it goes: these may shrink, not grow.
RATCHET = {'src/core/store/lookup.c': {'parameters': 8}}
BANNED = re.compile(r'(?<![\w.>])(strcpy|strcat|sprintf|vsprintf|gets|rand|srand|random|alloca|strtok|atoi|atol|tmpnam|'
                    r'mktemp|scanf|sscanf|system)\s*\(')
SLEEP = {'.c': re.compile(r'(?<!\w)(sleep|usleep|nanosleep|clock_nanosleep)\s*\('),
         '.py': re.compile(r'\btime\.sleep\s*\('), '.sh': re.compile(r'^\s*sleep\s')}
LAW = re.compile(r' \*   ([A-Z]+[0-9]+)  ')
SCHEME = re.compile(r'\bREPLICATE_[A-Z_]+\b')
# Where the schemes are defined; the dispatch to their engines; and what makes a contract of a scenario's options.
NAME_SCHEMES = ('src/core/contract/', 'src/core/replica/manager.c', 'src/sim/cluster/cluster_contract.c')
LEFT = re.compile(r'\b(TODO|FIXME|XXX)\b')
CODE = ('.c', '.h', '.py', '.sh', '.build', '.proto')
SKIPPED = {'tests/lint/lint.py', 'tests/lint/lint_test.py'}  # they name what they look for


def strip_strings(line):
    return re.sub(r'"(\\.|[^"\\])*"', '""', line)


def without_comments(lines):
    """The lines with comments and strings blanked out, so that prose is not taken for code."""
    out, inside = [], False
    for line in lines:
        text = ''
        rest = strip_strings(line) if not inside else line
        while rest:
            if inside:
                end = rest.find('*/')
                if end < 0:
                    break
                inside, rest = False, rest[end + 2:]
            else:
                start = re.search(r'/\*|//', rest)
                if not start:
                    text += rest
                    break
                text += rest[:start.start()]
                if start.group() == '//':
                    break
                inside, rest = True, rest[start.end():]
        out.append(text)
    return out


def check_functions(code, lines, parameters):
    """Functions begin with { and end with } in column 0 (Linux braces)."""
    start = None
    for number, line in enumerate(code, 1):
        if line.startswith('{'):
            start = number
            if 'lint: parameters-ok' not in lines[number - 2]:
                yield from check_parameters(code, number, parameters)
        elif line.startswith('}') and start:
            if number - start - 1 > FUNCTION_MAX:
                yield start, f'{ADVICE}the function is {number - start - 1} lines long; split it if it has two jobs'
            start = None


def check_parameters(code, brace, most):
    signature, at = '', brace - 2
    while at >= 0 and code[at].strip() and not code[at].rstrip().endswith((';', '}', ':')):
        signature = code[at] + ' ' + signature
        at -= 1
    inner = re.search(r'\((.*)\)\s*$', signature)
    if inner:
        depth, count = 0, 1
        for letter in inner.group(1):
            depth += (letter == '(') - (letter == ')')
            count += letter == ',' and depth == 0
        if count > most:
            yield brace, f'the function has {count} parameters; at most {most}, else a struct'


def check_lines(path, lines, code):
    extension = os.path.splitext(path)[1]
    for number, (line, bare) in enumerate(zip(lines, code), 1):
        if extension in ('.c', '.h') and len(line) > COLUMNS:
            yield number, f'{len(line)} columns; at most {COLUMNS}'
        if extension in ('.c', '.h', '.py') and '\t' in line:
            yield number, 'a tab'
        if line != line.rstrip():
            yield number, 'blanks at the end of the line'
        found = BANNED.search(bare) if extension in ('.c', '.h') else None
        if found:
            yield number, f'{found.group(1)} is banned'
        found = SCHEME.search(bare) if extension in ('.c', '.h') and path.startswith('src/') else None
        if found and not path.startswith(NAME_SCHEMES):
            yield number, f'{found.group()} names a scheme; ask contract_traits or contract_offers (core/contract/traits.h)'
        sleep = SLEEP.get(extension)
        if sleep and sleep.search(bare) and path.startswith('tests/') and 'lint: sleep-ok' not in line:
            yield number, 'a test sleeps; wait for what it waits for'
        if LEFT.search(line):
            yield number, 'something is left to do'


def check_file(path, text):
    lines = text.split('\n')
    if lines and lines[-1] == '':
        lines.pop()
    is_c = path.endswith(('.c', '.h'))
    code = without_comments(lines) if is_c else lines
    if path.endswith(CODE) and not any('SPDX-License-Identifier: MIT' in line for line in lines[:3]) and lines:
        if not path.endswith('meson.build'):
            yield 1, 'no SPDX line'
    limit = {'.c': SOURCE_MAX, '.h': HEADER_MAX}.get(os.path.splitext(path)[1])
    if limit and len(lines) > limit:
        yield 1, f'{ADVICE}{len(lines)} lines; split the file if it has two jobs'
    if path.endswith('.c'):
        yield from check_functions(code, lines, RATCHET.get(path, {}).get('parameters', PARAMETERS))
    yield from check_lines(path, lines, code)


def check_format(top, files):
    """Debian 12's clang-format decides; other versions break lines elsewhere, so they are not asked."""
    tool = shutil.which('clang-format-14') or shutil.which('clang-format')
    if not tool:
        return
    version = subprocess.run([tool, '--version'], stdout=subprocess.PIPE, text=True).stdout
    if ' 14.' not in version:
        return
    if not files:
        return
    done = subprocess.run([tool, '--dry-run', '-Werror', *files], cwd=top, stderr=subprocess.PIPE, text=True)
    found = {}
    for path, number in re.findall(r'^([^:\n]+):(\d+):\d+: error', done.stderr, re.M):
        found.setdefault(path, int(number))
    if done.returncode and not found:
        found[files[0]] = 1  # it says something else
    for path, number in found.items():
        yield path, number, 'not as clang-format writes it (make format)'


def check_laws(texts):
    """A law is named by its label alone, so one label stands for one law in all of src/core/replica."""
    known = {}
    for path, text in texts:
        for number, line in enumerate(text.split('\n'), 1):
            law = path.startswith('src/core/replica/') and LAW.match(line)
            if law and law.group(1) in known:
                yield path, number, f'the law {law.group(1)} is in {known[law.group(1)]} already; take another letter, or two'
            elif law:
                known[law.group(1)] = path


def check_size(top, path):
    size = os.path.getsize(os.path.join(top, path))
    if size > BYTES:
        yield 1, f'{size >> 10} KiB; at most {BYTES >> 10}'


def tracked(top):
    try:
        text = subprocess.run(['git', '-c', 'safe.directory=*', 'ls-files', '-z'], cwd=top, check=True,
                              stdout=subprocess.PIPE, stderr=subprocess.DEVNULL).stdout
        return [p for p in os.fsdecode(text).split('\0') if p and os.path.isfile(os.path.join(top, p))]
    except (OSError, subprocess.CalledProcessError):
        found = []
        for folder, folders, files in os.walk(top):
            folders[:] = [f for f in folders if not f.startswith(('.', 'build', 'mnt'))]
            found += [os.path.relpath(os.path.join(folder, f), top) for f in files]
        return found


def main(arguments):
    top = arguments[0] if arguments else '.'
    files = arguments[1:] or tracked(top)
    problems, texts = [(path, n, what) for path in files for n, what in check_size(top, path)], []
    files = [f for f in files if f.endswith(CODE) and f not in SKIPPED]
    for path in files:
        with open(os.path.join(top, path), encoding='utf-8') as file:
            texts.append((path, file.read()))
        problems += [(path, n, what) for n, what in check_file(*texts[-1])]
    problems += check_laws(texts)
    problems += check_format(top, [f for f in files if f.endswith(('.c', '.h'))])
    for path, number, what in sorted(problems):
        print(f'{path}:{number}: {what}')
    return int(any(not what.startswith(ADVICE) for _, _, what in problems))


if __name__ == '__main__':
    sys.exit(main(sys.argv[1:]))
