#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Runs one of the usual linters on every file that exempt.txt does not list: linters.py TOOL TOP BUILD [FILE...].

TOOL is clang-tidy (C, tests too), shellcheck, pyflakes (Python) or mypy (Python outside tests/, which must be annotated).
Exit code 77: the tool is not installed, or not in the version whose findings count.
"""
import os
import re
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

from lint import tracked

EXEMPT = 'tests/lint/exempt.txt'
# Each release of clang-tidy adds checks to the groups of .clang-tidy. Debian 12's decides, as for clang-format.
PROGRAMS = {'clang-tidy': ['clang-tidy-14'], 'shellcheck': ['shellcheck'], 'pyflakes': ['pyflakes3', 'pyflakes'], 'mypy': ['mypy']}
# With its default budget for each function, the path-sensitive analysis takes minutes.
TIDY_ARGUMENTS = [f'--extra-arg={word}' for word in '-Wno-unknown-warning-option -Xclang -analyzer-config -Xclang max-nodes=15000'.split()]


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
        return [[program, '--quiet', '-p', build, f'--header-filter=({headers or "^"})$', *TIDY_ARGUMENTS, path]
                for path in of('c') if path.endswith('.c')]
    if tool == 'mypy':  # one at a time: scripts without an ending would all be the same module
        return [[program, '--disallow-untyped-defs', '--disallow-incomplete-defs', '--follow-imports=silent', '--ignore-missing-imports',
                 '--no-error-summary', f'--cache-dir={build}/mypy-cache/{path}', path] for path in of('python') if not path.startswith('tests/')]
    chosen = of('shell' if tool == 'shellcheck' else 'python')
    return [[program, *chosen]] if chosen else []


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
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        ran = pool.map(lambda line: subprocess.run(line, cwd=top, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True), lines)
        findings = [done.stdout for done in ran if done.returncode]
    for said in findings:  # without clang-tidy's pages of notes
        print(''.join(re.findall(r'^.*\berror: .*\n', said, re.M)) or said, end='')
    return 1 if findings or gone else 0


if __name__ == '__main__':
    sys.exit(main(*sys.argv[1:]))
