#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The reports still have each member that the releases had, with its type. fixtures/RELEASE/reports.txt lists them.

With RECORD=FILE the test writes that list for the program in PACTFS. If the file exists, only its lines that occur again stay,
so that a second run removes the members that depend on timing.
"""
import os
import pathlib

import harness
from harness import site, until

FIXTURES = pathlib.Path(__file__).resolve().parent / 'fixtures'
VOLUMES = {'plain': ['--contract', 'strong', '--on', 'n1,n2,n3'], 'big': ['--contract', 'large'], 'pair': ['--contract', 'mirror', 'witness=n1'],
           'sites': ['--contract', 'edge']}
QUESTIONS = [['status'], ['node', 'list'], ['doctor'], ['volume', 'list'], *(['volume', 'show', name] for name in VOLUMES)]


def members_of(value, path):
    if isinstance(value, dict):
        return {line for key, inner in value.items() for line in members_of(inner, f'{path}.{key}')} | {f'{path} object'}
    if isinstance(value, list):
        return {line for inner in value for line in members_of(inner, f'{path}[]')} | {f'{path} array'}
    return {f'{path} {type(value).__name__}'}


class Reports(site.Case):
    def look(self, nodes, state):
        return {line for node in nodes for words in QUESTIONS
                for line in members_of(node.json(*words, code=None), f'{state} {"-".join(words[:2])} ')}

    def check(self, nodes, state):
        if 'RECORD' in os.environ:
            self.seen |= self.look(nodes, state)
            return
        lacking = {line for file in FIXTURES.glob('*/reports.txt') for line in file.read_text().splitlines() if line.startswith(state)}
        self.assertGreater(len(lacking), 300)

        def all_occur():
            lacking.difference_update(self.look(nodes, state))
            return not lacking
        try:
            until('every member has occurred', all_occur)
        finally:
            self.assertEqual(sorted(lacking), [])

    def test_members(self):
        self.seen = set()
        nodes = self.cell(3)
        for name, words in VOLUMES.items():
            nodes[0].create(name, *words)
        until('the cell is healthy', lambda: nodes[0].succeeds('doctor'))
        self.check(nodes, 'healthy')
        nodes[2].kill()
        until('the node is missed', lambda: not nodes[0].json('node', 'list')['nodes'][2]['alive'])
        until('the volumes go on', lambda: all(row['health'] == 'degraded' for row in nodes[0].json('volume', 'list')['volumes']))
        site.write(f"{nodes[0].mount('pair')}/file", b'so that the dead replica lags')
        self.check(nodes[:2], 'degraded')
        if 'RECORD' in os.environ:
            file = pathlib.Path(os.environ['RECORD'])
            lines = self.seen & set(file.read_text().splitlines()) if file.exists() else self.seen
            file.write_text(''.join(f'{line}\n' for line in sorted(lines)))


if __name__ == '__main__':
    harness.main()
