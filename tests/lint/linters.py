#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Runs one of the usual linters on every file that exempt.txt does not list: linters.py TOOL TOP BUILD [FILE...].

TOOL is clang-tidy (C, tests too), shellcheck, pyflakes (Python) or mypy (Python outside tests/, which must be annotated).
clang-tidy takes minutes, so $PACTFS_TIDY_PASSED, or else BUILD/tidy-passed, remembers the inputs on which it found nothing.
Exit code 77: the tool is not installed, or not in the version whose findings count.
"""
import hashlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

from lint import tracked

EXEMPT = 'tests/lint/exempt.txt'
INSTRUMENTED = '-DPACTFS_INSTRUMENTED'
# Each release of clang-tidy adds checks to the groups of .clang-tidy. Debian 12's decides, as for clang-format.
PROGRAMS = {'clang-tidy': ['clang-tidy-14'], 'shellcheck': ['shellcheck'], 'pyflakes': ['pyflakes3', 'pyflakes'], 'mypy': ['mypy']}
# With its default budget for each function, the path-sensitive analysis takes minutes.
TIDY_ARGUMENTS = [f'--extra-arg={word}' for word in '-Wno-unknown-warning-option -Xclang -analyzer-config -Xclang max-nodes=15000'.split()]
# The analysis fills memory quickly. Huge pages save a third of its time.
ENVIRONMENT = {'GLIBC_TUNABLES': 'glibc.malloc.hugetlb=1:glibc.malloc.top_pad=67108864', **os.environ}


def language(top, path):
    """'c', 'python', 'shell' or None, by the file's ending or its first line."""
    known = {'.c': 'c', '.h': 'c', '.py': 'python', '.sh': 'shell'}.get(os.path.splitext(path)[1])
    with open(os.path.join(top, path), 'rb') as file:
        first = re.match(rb'#!.*\b(python3|sh|bash)\b', file.readline(200))
    return known or (first and ('python' if first.group(1) == b'python3' else 'shell'))


def exempt(top):
    with open(os.path.join(top, EXEMPT), encoding='utf-8') as lines:
        return {line.strip() for line in lines if not line.startswith('#')}


def commands(tool, program, top, build, files):
    """The command lines that check `files`; they can run side by side."""
    def of(wanted):
        return [path for path in files if language(top, path) == wanted]

    if tool == 'clang-tidy':
        headers = '|'.join(re.escape(path) for path in of('c') if path.endswith('.h'))
        return [[program, '--quiet', '-p', f'{build}/tidy', f'--header-filter=({headers or "^"})$', *TIDY_ARGUMENTS, path]
                for path in of('c') if path.endswith('.c')]
    if tool == 'mypy':  # a folder's modules together; scripts without an ending would all be the same module
        groups = {}
        for path in of('python'):
            if not path.startswith('tests/'):
                groups.setdefault(os.path.dirname(path) if path.endswith('.py') else path, []).append(path)
        return [[program, '--disallow-untyped-defs', '--disallow-incomplete-defs', '--follow-imports=silent', '--ignore-missing-imports',
                 '--no-error-summary', f'--cache-dir={build}/mypy-cache', *paths] for paths in groups.values()]
    chosen = of('shell' if tool == 'shellcheck' else 'python')
    return [[program, *chosen]] if chosen else []


def digest(paths, *texts):
    state = hashlib.sha256(repr(texts).encode())
    for path in paths:
        state.update(hashlib.sha256(pathlib.Path(path).read_bytes()).digest())
    return state.hexdigest()


def distinct_compilations(build):
    """clang-tidy analyses a file once for each of its compile commands. Keeps those that define different macros."""
    distinct = {}
    for entry in json.loads(pathlib.Path(build, 'compile_commands.json').read_text()):
        path = pathlib.Path(entry['directory'], entry['file']).resolve()
        macros = {word for word in entry['command'].split() if word.startswith('-D')}
        if INSTRUMENTED in macros and path.exists() and not re.search(rb'MARK\(|MUTANT\(|INSTRUMENTED', path.read_bytes()):
            macros.remove(INSTRUMENTED)
        distinct.setdefault((path, frozenset(macros)), entry)
    return list(distinct.values())


def tidy_stamps(top, build, there):
    """A function that names a command's stamp after all that its findings depend on: any header, the checks, the flags, the file.
    Also writes the compile commands that clang-tidy reads."""
    shared = digest(os.path.join(top, path) for path in there if path.endswith(('.h', '.proto', '.clang-tidy')))
    flags, entries = {}, distinct_compilations(build)
    os.makedirs(f'{build}/tidy', exist_ok=True)
    pathlib.Path(build, 'tidy', 'compile_commands.json').write_text(json.dumps(entries))
    for entry in entries:
        flags.setdefault(os.path.realpath(os.path.join(entry['directory'], entry['file'])), []).append(entry['command'])
    passed = os.environ.get('PACTFS_TIDY_PASSED') or f'{build}/tidy-passed'
    os.makedirs(passed, exist_ok=True)

    def stamp(line):
        path = os.path.realpath(os.path.join(top, line[-1]))
        return pathlib.Path(passed, digest([path], shared, line, flags.get(path)))
    return stamp


def findings_of(line, top, stamp):
    """What the command says if it fails, or None."""
    if stamp and stamp.exists():
        return None
    done = subprocess.run(line, cwd=top, env=ENVIRONMENT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if stamp and not done.returncode:
        stamp.touch()
    return done.stdout if done.returncode else None


def main(tool, top, build, *named):
    program = next(filter(None, map(shutil.which, PROGRAMS[tool])), None)
    if not program:
        print(f'{PROGRAMS[tool][0]} is not installed')
        return 77
    old, there = exempt(top), tracked(top)
    gone = sorted(old - set(there))
    for path in gone:
        print(f'{EXEMPT}: {path} is gone; remove the line, or change it if the file has moved')
    lines = commands(tool, program, top, os.path.abspath(build), named or [path for path in there if path not in old])
    stamp = tidy_stamps(top, build, there) if tool == 'clang-tidy' else lambda line: None
    with ThreadPoolExecutor(1 if tool == 'mypy' else os.cpu_count()) as pool:  # mypy's runs share what it knows of the standard library
        findings = [said for said in pool.map(lambda line: findings_of(line, top, stamp(line)), lines) if said is not None]
    for said in findings:  # without clang-tidy's pages of notes
        print(''.join(re.findall(r'^.*\berror: .*\n', said, re.M)) or said, end='')
    return 1 if findings or gone else 0


if __name__ == '__main__':
    sys.exit(main(*sys.argv[1:]))
