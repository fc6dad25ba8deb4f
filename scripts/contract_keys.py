#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Writes the parser's table of presets and contract keys into the manual: contract_keys.py PROGRAM [--check].

Each page has marker lines, "begin generated NAME" and "end generated NAME"; the lines between them are replaced. With --check nothing is
written, and the exit code is 1 if a page is out of date or pactfs(5) does not describe a key.
"""
import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any, Callable

TOP = Path(__file__).resolve().parent.parent
MAN_PAGE, REFERENCE = 'man/pactfs.5.scd', 'docs/reference/contract-keys.md'
# For keys without a section in the reference.
GUIDES = {'replicate': 'schemes.md', 'share': '../advanced/sharing.md', 'conflict': '../advanced/sharing.md#session-semantics',
          'replace': '../operate/nodes.md#replica-placement', 'repair-rate': '../operate/nodes.md#limit-the-bandwidth-of-repair',
          'snapshots': '../operate/snapshots.md#snapshots', 'data': '../operate/capacity.md', 'domain': '../operate/capacity.md#racks',
          'cold': '../advanced/cold.md', 'cold-after': '../advanced/cold.md', 'mount': '../advanced/naming.md#the-global-name-space',
          'isolate': '../advanced/transactions.md#choose-the-concurrency-control', 'commit': '../advanced/transactions.md#choose-the-commit-protocol',
          'guests': '../operate/access.md#publish-a-volume-to-guests', 'offline': '../advanced/offline.md',
          'order': '../internals/schemes.md#weaker-orders', 'sync': '../internals/schemes.md#weaker-orders'}
Table = dict[str, list[dict[str, Any]]]


def defaults(preset: dict[str, Any]) -> dict[str, str]:
    return dict(line.split(' = ') for line in preset['contract'].splitlines())


def markdown(heads: list[str], rows: list[list[str]]) -> list[str]:
    return ['', *(f"| {' | '.join(row)} |" for row in [heads, ['---'] * len(heads), *rows]), '']


def markdown_list(rows: list[list[str]]) -> list[str]:
    return ['', *(f'- {term}: {text}' for term, text in rows), '']


def markdown_keys(table: Table) -> list[str]:
    targets = GUIDES | {name: f'#{name}' for name in re.findall(r'^### (.*)', (TOP / REFERENCE).read_text(encoding='utf-8'), re.M)}

    def linked(name: str) -> str:
        return f'[`{name}`]({targets[name]})' if name in targets else f'`{name}`'

    return markdown(['key', 'meaning', 'values', '`volume set`'],
                    [[linked(k['name']), k['meaning'], k['values'].replace('*', '\\*'), k['effect'] if k['changes'] else 'fixed'] for k in table['keys']])


def scdoc(text: str) -> str:
    return re.sub(r'([*_])', r'\\\1', text)


def scdoc_presets(table: Table) -> list[str]:
    lines = ['']
    for p in table['presets']:
        values = ', '.join(f'{key}={value}' for key, value in defaults(p).items() if key != 'preset')
        lines += [f"*{p['name']}*", f"\t{scdoc(p['meaning'])}. Its values: {scdoc(values)}", '']
    return lines


def scdoc_keys(table: Table) -> list[str]:
    lines = ['']
    for k in table['keys']:
        fixed = '' if k['changes'] else ' It is fixed when the volume is created.'
        lines += [f"*{k['name']}* = {scdoc(k['values'])}", f"\t{scdoc(k['meaning'][0].upper() + k['meaning'][1:])}.{fixed}", '']
    return lines


PAGES: dict[str, dict[str, Callable[[Table], list[str]]]] = {
    REFERENCE: {'keys': markdown_keys},
    MAN_PAGE: {'presets': scdoc_presets, 'keys': scdoc_keys},
}


def with_part(text: str, name: str, lines: list[str]) -> str:
    found = re.search(rf'begin generated {name}\b.*\n((?:.*\n)*?).*end generated {name}\b', text)
    if not found:
        sys.exit(f'the marker lines for "{name}" are missing')
    return text[:found.start(1)] + ''.join(line + '\n' for line in lines) + text[found.end(1):]


def main(program: str, check: bool) -> int:
    table = json.loads(subprocess.run([program, 'complete', 'contract-table'], stdout=subprocess.PIPE, check=True).stdout)
    described = (TOP / MAN_PAGE).read_text(encoding='utf-8').splitlines()
    problems = [f"{MAN_PAGE} has no section '## {k['name']}'" for k in table['keys'] if f"## {k['name']}" not in described]
    for page, parts in PAGES.items():
        old = new = (TOP / page).read_text(encoding='utf-8')
        for name, make in parts.items():
            new = with_part(new, name, make(table))
        if new != old and check:
            problems.append(f'{page} is out of date; run: scripts/contract_keys.py {program}')
        elif new != old:
            (TOP / page).write_text(new, encoding='utf-8')
    print(*problems, sep='\n', end='\n' if problems else '')
    return 1 if problems else 0


if __name__ == '__main__':
    if len(sys.argv) < 2 or sys.argv[2:] not in ([], ['--check']):
        sys.exit(__doc__)
    sys.exit(main(sys.argv[1], len(sys.argv) == 3))
