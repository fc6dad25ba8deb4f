#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Checks the commands that messages in the source suggest against the table of commands."""
import collections
import json
import re
import subprocess
import unittest
from pathlib import Path

from harness.processes import PACTFS

SOURCE = Path(__file__).resolve().parents[2] / 'src'
STRINGS = re.compile(r'(?:"(?:[^"\\\n]|\\.)*"\s*)+')
FUNCTION = re.compile(r'^\w[^\n;(=]*?(\w+)\([^;{]*\)\n\{\n(.*?)^\}', re.M | re.S)
# The command ends at punctuation, or at the first word of prose after it.
SUGGESTION = re.compile(r'(?<![\w./-])pactfs ([a-z][a-z0-9-]*)(?: ([a-z][a-z-]*))?((?: +(?:--[a-z0-9-]+|[^a-z\s\\;,)(][^\s\\;,)]*)(?<![.:]))*)')
NO_ADVICE = ('pactfs record --workload %s',)  # the header of a history
EVERYWHERE = {'--home', '--json', '--help'}


def code_of(path):
    return re.sub(r'/\*.*?\*/', '', path.read_text(), flags=re.S)


def suggestions(code):
    for literal in STRINGS.finditer(code):
        yield from SUGGESTION.finditer(''.join(re.findall(r'"((?:[^"\\\n]|\\.)*)"', literal[0])))


def entry_points():
    """The functions that serve one command each: {'command_quota_set': 'quota set'}."""
    found = collections.defaultdict(list)
    for path in (SOURCE / 'cli/commands').glob('*.c'):
        code = code_of(path)
        for table, rows in re.findall(r'const struct verb (\w+)\[\] = \{(.*?)^\};', code, re.M | re.S):
            noun = re.search(rf'\.name = "(\w+)[^}}]*?\.verbs = {table},', code[code.index('const struct noun'):]) if '.verbs' in code else None
            for row in rows.split('{.name = "')[1:]:
                function = re.search(r'\.(?:run|in_cell|on_volume) = (\w+)', row)
                if function:
                    found[function[1]].append((noun[1] + ' ' if noun else '') + re.match(r'[\w-]+', row)[0])
    return {function: commands[0] for function, commands in found.items() if len(commands) == 1}


def called_from(name, bodies):
    """It, and the functions of its file that it reaches."""
    reached = [name]
    for caller in reached:
        reached += [callee for callee in bodies if callee not in reached and re.search(rf'\b{callee}\(', STRINGS.sub('', bodies[caller]))]
    return reached


def is_repetition(found):
    """Neither the bare name, nor with an option that makes it another operation."""
    words = set(found[3].split())
    return words and not words & {'--help', '--cancel', '--release', '--revoke', '--promises'} and not found[0].startswith(NO_ADVICE)


class Suggestions(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        table = json.loads(subprocess.run([PACTFS, 'complete', 'command-table'], capture_output=True, check=True).stdout)
        rows = {name: row for row in table['commands'] for name in row['names']}
        rows |= {f'{first} {second}': row for noun in table['nouns'] for first in noun['names'] for row in noun['verbs'] for second in row['names']}
        cls.options = {name: {flag['name'] for flag in row['flags']} | EVERYWHERE for name, row in rows.items()}
        cls.nouns = {name for noun in table['nouns'] for name in noun['names']}

    def command_of(self, found):
        return next((name for name in (f'{found[1]} {found[2]}', found[1]) if name in self.options), None)

    def test_commands_and_options_exist(self):
        checked, wrong = 0, []
        for path in SOURCE.rglob('*.c'):
            for found in suggestions(code_of(path)):
                command, options = self.command_of(found), set(re.findall(r'--[a-z][a-z0-9-]*', found[3].split(' -- ')[0]))
                checked += bool(command)
                if not options <= self.options.get(command, EVERYWHERE if found[1] in self.nouns else options):
                    wrong.append(f'{path.relative_to(SOURCE)}: {found[0]}')
        self.assertGreater(checked, 500)
        self.assertEqual(wrong, [])

    def test_no_command_formats_itself(self):
        """A format string would lose the options that the user gave; admin/next_command.h keeps them."""
        commands, seen, wrong = entry_points(), 0, []
        for path in (SOURCE / 'cli').rglob('*.c'):
            bodies = dict(FUNCTION.findall(code_of(path)))
            reached = {name: called_from(name, bodies) for name in commands.keys() & bodies.keys()}
            users = collections.Counter(function for functions in reached.values() for function in functions)
            seen += len(reached)
            for name, functions in reached.items():
                wrong += [f'{path.relative_to(SOURCE)}, {function}: {found[0]}' for function in functions if users[function] == 1
                          for found in suggestions(bodies[function]) if self.command_of(found) == commands[name] and is_repetition(found)]
        self.assertGreater(seen, 100)
        self.assertEqual(wrong, [])


if __name__ == '__main__':
    unittest.main()
