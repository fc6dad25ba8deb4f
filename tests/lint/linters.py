#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Runs one of the usual linters on every file that exempt.txt does not list: linters.py TOOL TOP BUILD [FILE...].

TOOL is clang-tidy (C, tests too), shellcheck, pyflakes (Python) or mypy (Python outside tests/, which must be annotated).
clang-tidy takes minutes, so $PACTFS_TIDY_PASSED, or else BUILD/tidy-passed, remembers the inputs on which it found nothing.
If $PACTFS_CHANGED names a list of files, only those are checked. clang-tidy checks a header through one source file that includes it.
Exit code 77: the tool is not installed, or not in the version whose findings count.
"""
import functools
import hashlib
import itertools
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

from lint import tracked

EXEMPT = 'tests/lint/exempt.txt'
INSTRUMENTED = '-DPACTFS_INSTRUMENTED'
# Each release of clang-tidy adds checks to the groups of .clang-tidy. So one release decides, as for clang-format.
PROGRAMS = {'clang-tidy': ['clang-tidy-22'], 'shellcheck': ['shellcheck'], 'pyflakes': ['pyflakes3', 'pyflakes'], 'mypy': ['mypy']}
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

    if tool == 'mypy':  # a folder's modules together; scripts without an ending would all be the same module
        groups = {}
        for path in of('python'):
            if not path.startswith('tests/'):
                groups.setdefault(os.path.dirname(path) if path.endswith('.py') else path, []).append(path)
        return [[program, '--disallow-untyped-defs', '--disallow-incomplete-defs', '--follow-imports=silent', '--ignore-missing-imports',
                 '--no-error-summary', f'--cache-dir={build}/mypy-cache', *paths] for paths in groups.values()]
    chosen = of('shell' if tool == 'shellcheck' else 'python')
    options = ['--external-sources'] if tool == 'shellcheck' else []  # a script may read one that has not changed
    return [[program, *options, *chosen]] if chosen else []


@functools.cache
def digest(path):
    return hashlib.sha256(pathlib.Path(path).read_bytes()).hexdigest()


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


def files_read_by(entry):
    """The source file and all its headers, according to the compiler. Empty if it cannot be preprocessed."""
    words = shlex.split(re.sub(r'^\S*ccache | -MD\b| -(MQ|MF|o) \S+', '', entry['command']))
    done = subprocess.run([*words, '-M', '-w'], cwd=entry['directory'], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
    names = [] if done.returncode else shlex.split(done.stdout.replace('\\\n', ' '))[1:]
    return {real_path(entry['directory'], name) for name in names}


@functools.cache
def real_path(folder, name):
    return os.path.realpath(os.path.join(folder, name))


def findings_of(line, top):
    """What the command says if it fails, or None."""
    done = subprocess.run(line, cwd=top, env=ENVIRONMENT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    return done.stdout if done.returncode else None


class Tidy:
    """clang-tidy for the files `linted`. Paths are relative to `top`."""

    def __init__(self, program, top, build, linted):
        self.program, self.top, self.build = program, top, build
        self.sources = [path for path in linted if path.endswith('.c')]
        self.headers = {real_path(top, path): path for path in linted if path.endswith('.h')}
        self.settings = [digest(program), *(digest(os.path.join(top, path)) for path in tracked(top) if path.endswith('.clang-tidy'))]
        self.passed = pathlib.Path(os.environ.get('PACTFS_TIDY_PASSED') or f'{build}/tidy-passed')
        self.passed.mkdir(parents=True, exist_ok=True)
        self.compilations, self.known_inputs, entries = {}, {}, distinct_compilations(build)
        os.makedirs(f'{build}/tidy', exist_ok=True)
        pathlib.Path(build, 'tidy', 'compile_commands.json').write_text(json.dumps(entries))
        for entry in entries:
            self.compilations.setdefault(real_path(entry['directory'], entry['file']), []).append(entry)

    def inputs(self, source):
        """The files that any compilation of `source` reads. Empty if they are unknown."""
        if source not in self.known_inputs:
            each = [files_read_by(entry) for entry in self.compilations.get(real_path(self.top, source), [])]
            self.known_inputs[source] = set().union(*each) if all(each) else set()
        return self.known_inputs[source]

    def sources_for(self, paths):
        """The sources among `paths`, and an includer for each header that none of them includes. The nearest name is tried first."""
        chosen = [path for path in paths if path.endswith('.c')]
        for header in (path for path in paths if path.endswith('.h')):
            real = real_path(self.top, header)
            if not any(real in self.inputs(source) for source in chosen):
                nearest = sorted(self.sources, key=lambda source: -len(os.path.commonprefix([source, header])))
                chosen += itertools.islice((source for source in nearest if real in self.inputs(source)), 1)
        return chosen

    def findings(self, source):
        """As findings_of. A stamp records a pass; its name covers the program, the checks, the flags and each input."""
        inputs = sorted(self.inputs(source))
        headers = [self.headers[path] for path in inputs if path in self.headers] if inputs else self.headers.values()
        line = [self.program, '--quiet', '-p', f'{self.build}/tidy', f'--header-filter=({"|".join(map(re.escape, headers)) or "^"})$',
                *TIDY_ARGUMENTS, source]
        facts = (self.settings, line, self.compilations.get(real_path(self.top, source)), [(path, digest(path)) for path in inputs])
        stamp = self.passed / hashlib.sha256(repr(facts).encode()).hexdigest()
        if stamp.exists():
            return None
        said = findings_of(line, self.top)
        if inputs and said is None:
            stamp.touch()
        return said


def changed_among(files):
    """All of them if no list of changes is given, or if the checks have changed."""
    if not os.environ.get('PACTFS_CHANGED'):
        return files
    changed = set(pathlib.Path(os.environ['PACTFS_CHANGED']).read_text().splitlines())
    return files if any(path.endswith('.clang-tidy') for path in changed) else [path for path in files if path in changed]


def main(tool, top, build, *named):
    program = next(filter(None, map(shutil.which, PROGRAMS[tool])), None)
    if not program:
        print(f'{PROGRAMS[tool][0]} is not installed')
        return 77
    old, there = exempt(top), tracked(top)
    gone = sorted(old - set(there))
    for path in gone:
        print(f'{EXEMPT}: {path} is gone; remove the line, or change it if the file has moved')
    linted = [path for path in there if path not in old]
    files = named or changed_among(linted)
    if tool == 'clang-tidy':
        tidy = Tidy(program, top, os.path.abspath(build), sorted({*linted, *named}))
        check, jobs = tidy.findings, tidy.sources_for(files)
    else:
        check, jobs = functools.partial(findings_of, top=top), commands(tool, program, top, os.path.abspath(build), files)
    with ThreadPoolExecutor(1 if tool == 'mypy' else os.cpu_count()) as pool:  # mypy's runs share what it knows of the standard library
        findings = [said for said in pool.map(check, jobs) if said is not None]
    for said in findings:  # without clang-tidy's pages of notes
        print(''.join(re.findall(r'^.*\berror: .*\n', said, re.M)) or said, end='')
    return 1 if findings or gone else 0


if __name__ == '__main__':
    sys.exit(main(*sys.argv[1:]))
