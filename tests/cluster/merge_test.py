#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Files that a laptop and others changed without knowing of each other are merged: by lines, and by commands."""
import json
import os
import subprocess
import sys
import unittest

from harness import machines as mm
from take_test import read, save, write

BEFORE = 'one\ntwo\nthree\nfour\nfive\n'
BOTH = BEFORE.replace('one', 'ONE').replace('five', 'laptop')
LARGE = (999 * '-' + '\n') * 1100  # more than an ancestor may have


class Merge(unittest.TestCase):
    def setUp(self):
        self.machines = mm.Machines()
        self.addCleanup(self.machines.close)
        self.machines.__enter__()
        (self.node,), (self.laptop,) = self.machines.cell(1, clients=1)

    def taken(self):
        return next(iter(self.laptop.json('hoard', 'list')['taken']), {})

    def both_change(self, *contract, padding=None):
        """Each file is made, then changed by both: the laptop has the last line, or all of it. `padding`: further files, with more lines."""
        self.node.run('volume', 'create', 'work', '--contract', 'offline', 'replicas=2', 'failover=500ms', *contract, '--home', self.node.home)
        self.here, self.there = self.laptop.mount('work', 'here'), self.node.mount('work', 'there')
        files = dict.fromkeys(('in place.md', 'saved.md', 'same.md', 'log'), '') | (padding or {})
        for name, more in files.items():
            write(f'{self.there}/{name}', BEFORE + more)
        self.laptop.json('hoard', 'create', 'work')
        mm.until('all is on both sides', lambda: self.taken().get('safe'))
        self.laptop.cut()
        mm.until('the laptop works alone', lambda: os.listdir(self.here) and self.taken()['state'] == 'alone')
        for name, more in files.items():
            change = save if name == 'saved.md' else write
            change(f'{self.there}/{name}', BEFORE.replace('one', 'ONE') + more)
            change(f'{self.here}/{name}', BEFORE.replace('one' if name == 'same.md' else 'five', 'laptop') + more)
        self.laptop.heal_network()
        mm.until('it is back', lambda: self.taken().get('safe') and self.taken()['state'] == 'together')
        self.assertEqual(len(os.listdir(self.there)), 2 * len(files))

    def merge(self, *words, code=0):
        """What it printed."""
        done = subprocess.run([*self.node.inside(), mm.BINARY, 'conflict', 'merge', 'work', *words, '--home', self.node.home], check=False, text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=mm.TIMEOUT)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def left(self):
        return sorted(one['path'].partition('.')[0] if one['path'].endswith('Z.md') else '' for one in self.node.json('conflict', 'list', 'work')['conflicts'])

    def test_merge(self):
        self.both_change()
        self.assertIn('2 files would be merged', self.merge('text', '*.md', '--dry-run', code=1))
        self.assertEqual(len(os.listdir(self.there)), 8)
        self.assertIn('same lines', self.merge('text', '*.md', code=1))
        for name in ('in place.md', 'saved.md'):
            self.assertEqual(read(f'{self.there}/{name}'), BOTH)
            self.assertEqual(read(f'{self.here}/{name}'), BOTH)
        self.assertEqual(self.left(), ['', '/same'])

        self.assertIn('exit code 3', self.merge('echo wrong; exit 3;', 'log', code=1))
        self.merge('git merge-file -p', 'log')
        self.assertEqual(read(f'{self.there}/log'), BOTH)
        self.merge('union')
        self.assertEqual(read(f'{self.there}/same.md'), BEFORE.replace('one', 'ONE\nlaptop'))
        self.assertEqual((self.left(), len(os.listdir(self.there))), ([], 4))
        self.assertIn('0 files', self.merge('text'))

    def keep(self, *words):
        return self.node.json('conflict', 'keep', 'work', *words)

    def test_keep(self):
        """By the name of a machine, wherever its version lies. The laptop is x, and has written each file last."""
        self.both_change()
        names = sorted(os.listdir(self.there))
        self.assertEqual(self.keep('others', 'log', '--dry-run')['lost'], ['/log'])
        self.assertEqual(self.keep('x', 'log', '--dry-run')['lost'], ['/' + name for name in names if name.startswith('log.')])
        self.assertEqual(self.node.json('conflict', 'forget', '--dry-run', 'work')['forgotten'], 4)
        self.node.run('conflict', 'keep', 'work', 'nobody', '*', '--home', self.node.home, code=2)
        self.assertEqual((sorted(os.listdir(self.there)), len(self.left())), (names, 4))

        self.keep('others', 'log')
        self.keep('x', 'saved.md')
        self.assertEqual((read(f'{self.there}/log'), read(f'{self.there}/saved.md')), (BEFORE.replace('one', 'ONE'), BEFORE.replace('five', 'laptop')))
        os.unlink(f'{self.there}/same.md')  # what lies beside is all that is left of it
        skipped = json.loads(self.node.run('conflict', 'keep', 'work', 'named', 'same.md', '--json', '--home', self.node.home, code=1))
        self.assertEqual([one['why'] for one in skipped['left']], ['it is the only version that is left'])
        self.assertEqual((self.left(), len(os.listdir(self.there))), (['/in place', '/same'], 5))

    def test_old_versions_have_a_large_ancestor(self):
        self.both_change('versions=write(1d)', padding={'large': LARGE})
        self.merge('text', 'large')
        self.assertEqual(read(f'{self.there}/large'), BOTH + LARGE)

    def test_before(self):
        """The laptop sends the version from which both began, if need be in parts, unless that is too large."""
        self.both_change(padding={'parts': LARGE[:700_000], 'large': LARGE})
        self.laptop.json('hoard', 'delete', 'work')
        self.merge('text', 'parts')
        self.assertEqual(read(f'{self.there}/parts'), BOTH + LARGE[:700_000])
        for method in 'text', 'union', 'cat':
            self.assertIn('no common ancestor', self.merge(method, 'large', code=1))
        self.merge('union', 'large', '--from-empty')
        # What somebody changes while a command works on it stays.
        self.assertIn('meanwhile', self.merge(f'echo new > {self.there}/log; cat', 'log', code=1))
        self.assertEqual(read(f'{self.there}/log'), 'new\n')
        self.merge('union')
        self.assertEqual(read(f'{self.there}/saved.md'), BOTH)
        self.assertEqual((self.left(), len(os.listdir(self.there))), ([], 6))


if __name__ == '__main__':
    missing = mm.why_not()
    if missing:
        print(missing)
        sys.exit(77)
    mm.main(verbosity=2)
