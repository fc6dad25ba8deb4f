#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Writes the program's table of commands into the manual: commands.py PROGRAM [--check].

It replaces the lines between the markers, as contract_keys.py does. With --check nothing is written, and the exit code is 1 if a page is
out of date.
"""
import json
import re
import subprocess
import sys
from typing import Any, Callable

from contract_keys import TOP, markdown_list, with_part

Row = dict[str, Any]
Table = dict[str, list[Row]]


def prose(text: str) -> str:
    """As scdoc, with options in bold."""
    escaped = re.sub(r'([*_\\])', r'\\\1', text)
    return re.sub(r'^(?=[-.#|\[;:])', r'\\', re.sub(r'(?<![\w-])(--[a-z][a-z-]*)', r'*\1*', escaped))


def synopsis(words: str) -> str:
    """As scdoc, with placeholders underlined."""
    return re.sub(r'(--[a-z-]*|\b[a-z]+\b)|([A-Z]+)', lambda found: f'*{found[1]}*' if found[1] else f'_{found[2]}_', words)


def describe(spelling: str, verb: Row, others: list[str]) -> list[str]:
    lines = [f"*pactfs {spelling}* {synopsis(verb['words'] or '')}".rstrip()]
    summary = verb['summary'][0].upper() + verb['summary'][1:] + '.'
    paragraphs = f"{summary} {verb['text'] or ''}".strip().split('\n') + ([verb['details']] if verb['details'] else [])
    if verb['asks']:
        paragraphs.append(f"It asks before it {verb['asks']}. Without a terminal it then needs --yes.")
    if others:
        paragraphs.append('Also spelled: ' + ', '.join(others) + '.')
    for paragraph in paragraphs:
        lines += ['\t' + prose(paragraph), '']
    for flag in verb['flags']:
        if flag['help']:
            again = ' (can be repeated)' if flag['repeats'] and 'repeated' not in flag['help'] else ''
            lines += [f"\t*{flag['name']}* {synopsis(flag['value'] or '')}".rstrip(), '\t\t' + prose(flag['help']) + again]
    return lines + ([''] if lines[-1] else [])


def scdoc_nouns(table: Table) -> list[str]:
    lines = []
    for noun in table['nouns']:
        name = noun['names'][0]
        about = f"{noun['summary'][0].upper()}{noun['summary'][1:]}. {noun['text'] or ''}".strip()
        lines += [f'## {name}', '', prose(about), f"See _docs/{noun['guide']}_.", '']
        for verb in noun['verbs']:
            others = [f'{name} {other}' for other in verb['names'][1:]]
            if verb['same']:
                verb = verb | {'text': f"The same as pactfs {verb['same']}; see below.", 'details': None, 'asks': None, 'flags': []}
            lines += describe(f"{name} {verb['names'][0]}", verb, others)
    return lines


def scdoc_commands(table: Table) -> list[str]:
    return [line for verb in table['commands'] if verb['summary'] for line in describe(verb['names'][0], verb, verb['names'][1:])]


def markdown_topics(table: Table) -> list[str]:
    """Without the one-word commands that a noun shows already."""
    shown = {verb['same'] for noun in table['nouns'] for verb in noun['verbs']} | {'help'}
    rows = {verb['names'][0]: [f"`{verb['names'][0]}`", verb['summary']] for verb in table['commands'] if verb['names'][0] not in shown}
    rows |= {noun['names'][0]: [f"[`{noun['names'][0]}`](../{noun['guide']})", ', '.join(verb['names'][0] for verb in noun['verbs'])]
             for noun in table['nouns']}
    return [line for topic in table['topics']
            for line in ['', f"## {topic['title']}", *markdown_list([rows[name] for name in topic['names'] if name in rows])[:-1]]] + ['']


def markdown_short(table: Table) -> list[str]:
    shown = {verb['same'] for noun in table['nouns'] for verb in noun['verbs']}
    return [', '.join(f"`{verb['names'][0]}`" for verb in table['commands'] if verb['names'][0] in shown) + '.']


PAGES: dict[str, dict[str, Callable[[Table], list[str]]]] = {
    'man/pactfs.1.scd': {'nouns': scdoc_nouns, 'commands': scdoc_commands},
    'docs/reference/commands.md': {'short': markdown_short, 'topics': markdown_topics},
}


def main(program: str, check: bool) -> int:
    table = json.loads(subprocess.run([program, 'complete', 'command-table'], stdout=subprocess.PIPE, check=True).stdout)
    stale = False
    for page, parts in PAGES.items():
        old = new = (TOP / page).read_text(encoding='utf-8')
        for name, make in parts.items():
            new = with_part(new, name, make(table))
        if new != old and check:
            stale = True
            print(f'{page} is out of date; run: scripts/commands.py {program}')
        elif new != old:
            (TOP / page).write_text(new, encoding='utf-8')
    return int(stale)


if __name__ == '__main__':
    if len(sys.argv) < 2 or sys.argv[2:] not in ([], ['--check']):
        sys.exit(__doc__)
    sys.exit(main(sys.argv[1], len(sys.argv) == 3))
