#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""findings.py TOP: each finding of `pactfs doctor` is named in a call of advice.ends() (tests/harness/advice.py), by a test that Meson runs."""
import ast
import pathlib
import re
import sys

# Findings without such a test, and why none can be written.
EXEMPT = {
    'clone': 'a notice of a past event, which gives no advice',
    'registry-written-back': 'a notice of a past event, which gives no advice',
    'volumes-unknown': "it needs a node that fails between two of doctor's requests, and the next run no longer has it",
}
DEFINITION = re.compile(r'^(?:KIND|OF_[A-Z]+)\(\w+,\s*"([^"]+)"', re.M)
MADE = re.compile(r'\(struct finding_kind\)\{(.*?)LAYER_', re.S)


def defined_in(source):
    return {*DEFINITION.findall(source), *(code for head in MADE.findall(source) for code in re.findall(r'"([^"]+)"', head))}


def ended_in(script):
    return {word.value for call in ast.walk(ast.parse(script)) if isinstance(call, ast.Call) and ast.unparse(call.func) == 'advice.ends'
            for word in call.args if isinstance(word, ast.Constant)}


def is_registered(test):
    build = test.with_name('meson.build')
    return build.exists() and re.search(rf"'{test.name.removesuffix('_test.py')}(_test\.py)?'", build.read_text())


def problems(defined, ended):
    yield from (f'no test follows the advice for the finding {code}' for code in sorted(defined - ended - set(EXEMPT)))
    yield from (f'{code} is tested or exempt, but is no finding' for code in sorted((ended | set(EXEMPT)) - defined))
    yield from (f'{code} has a test, so it needs no exemption' for code in sorted(ended & set(EXEMPT)))


def main(top):
    defined = {code for path in top.glob('src/core/cell/diagnosis/*.c') for code in defined_in(path.read_text())}
    ended = {code for path in top.glob('tests/*/*_test.py') if is_registered(path) for code in ended_in(path.read_text())}
    assert list(problems(defined | defined_in('KIND(a,\n "new", 0);'), ended)), 'the check misses a new finding'
    found = list(problems(defined, ended))
    print(*found, f'{len(defined & ended)} of {len(defined)} findings are tested', sep='\n')
    return 1 if found else 0


if __name__ == '__main__':
    sys.exit(main(pathlib.Path(sys.argv[1])))
