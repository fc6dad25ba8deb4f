#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Writes the parser's table of presets and contract keys into the manual: contract_keys.py PROGRAM [--check].

Each page has marker lines, "begin generated NAME" and "end generated NAME"; the lines between them are replaced. With --check nothing is
written, and the exit code is 1 if a page is out of date or does not describe a key.
"""
import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any, Callable

TOP = Path(__file__).resolve().parent.parent
BASE = 'strong'
Table = dict[str, list[dict[str, Any]]]


def defaults(preset: dict[str, Any]) -> dict[str, str]:
    return dict(line.split(' = ') for line in preset['contract'].splitlines())


def markdown(heads: list[str], rows: list[list[str]]) -> list[str]:
    return ['', *(f"| {' | '.join(row)} |" for row in [heads, ['---'] * len(heads), *rows]), '']


def markdown_list(rows: list[list[str]]) -> list[str]:
    return ['', *(f'- {term}: {text}' for term, text in rows), '']


def markdown_keys(table: Table) -> list[str]:
    return markdown(['key', 'meaning', 'values', '`volume set`'],
                    [[f"[`{k['name']}`](#{k['name']})", k['meaning'], k['values'].replace('*', '\\*'), k['effect'] if k['changes'] else 'fixed']
                     for k in table['keys']])


def markdown_defaults(table: Table) -> list[str]:
    """The values of BASE, and how each other preset differs from them."""
    keys = [k['name'] for k in table['keys']]
    values = {p['name']: defaults(p) for p in table['presets']}
    base = values.pop(BASE)

    def row(name: str, own: dict[str, str], known: dict[str, str]) -> list[str]:
        differing = ', '.join(f'`{key}={own[key]}`' for key in keys if key in own and own[key] != known.get(key))
        missing = ', '.join(f'`{key}`' for key in keys if key in known and key not in own)
        return [f'`{name}`', differing + (f'; without {missing}' if missing else '')]

    return markdown_list([row(BASE, base, {}), *(row(name, own, base) for name, own in values.items())])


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


# For each page: its generated parts, and the line that opens the description of a key.
PAGES: dict[str, tuple[dict[str, Callable[[Table], list[str]]], str]] = {
    'docs/reference/contract-keys.md': ({'keys': markdown_keys, 'defaults': markdown_defaults}, '### {}'),
    'man/pactfs.5.scd': ({'presets': scdoc_presets, 'keys': scdoc_keys}, '## {}'),
}


def with_part(text: str, name: str, lines: list[str]) -> str:
    found = re.search(rf'begin generated {name}\b.*\n((?:.*\n)*?).*end generated {name}\b', text)
    if not found:
        sys.exit(f'the marker lines for "{name}" are missing')
    return text[:found.start(1)] + ''.join(line + '\n' for line in lines) + text[found.end(1):]


def main(program: str, check: bool) -> int:
    table = json.loads(subprocess.run([program, 'complete', 'contract-table'], stdout=subprocess.PIPE, check=True).stdout)
    problems = []
    for page, (parts, heading) in PAGES.items():
        old = new = (TOP / page).read_text(encoding='utf-8')
        for name, make in parts.items():
            new = with_part(new, name, make(table))
        problems += [f"{page} has no section '{heading.format(k['name'])}'" for k in table['keys']
                     if heading.format(k['name']) not in new.splitlines()]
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
