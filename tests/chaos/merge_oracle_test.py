#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The oracle for merged trees reports each kind of fault and accepts what is legal; the trees of histories are those of a local disk."""
import os
import tempfile
import unittest

import histories
import merge_oracle
import performer
from content import Version
from histories import Command, History
from merge_oracle import Entry, Listed


def writes(side, verb, path, tag, target=''):
    return Command(side, verb, path, target, tag, 20)


BASE = (Command('A', 'mkdir', 'd', tag='d'), writes('A', 'write', 'd/a', 'old'))
OLD, ONE, TWO = (writes('A', 'write', '', tag).data() for tag in ('old', 'one', 'two'))


def kinds(during, files, listed=('d/a.copy',), mode=0o644):
    merged = {path: Entry(Version(data), mode, path) for path, data in files.items()}
    return sorted({kind for kind, _ in merge_oracle.judge(History(0, BASE, during), merged, [Listed(path, 0) for path in listed])})


class Oracle(unittest.TestCase):
    def test_both_sides_write(self):
        both = writes('A', 'write', 'd/a', 'one'), writes('B', 'save', 'd/a', 'two')
        self.assertEqual(kinds(both, {'d/a': ONE, 'd/a.copy': TWO}), [])
        self.assertEqual(kinds(both, {'d/a': ONE, 'd/a.copy': TWO}, listed=['d/a']), ['unlisted (a new name)'])
        self.assertEqual(kinds(both, {'d/a': TWO}), ['lost (written)'])
        self.assertEqual(kinds(both, {'d/a': ONE, 'd/a.copy': TWO, 'c': b''}), ['empty'])
        self.assertEqual(kinds(both, {'d/a': ONE, 'd/a.copy': ONE[:10] + TWO[10:]}), ['lost (written)', 'mixed or partial'])

    def test_appends_mix_only_with_appends(self):
        append = writes('A', 'append', 'd/a', 'one')
        both = append, writes('B', 'append', 'd/a', 'two')
        self.assertEqual(kinds(both, {'d/a': OLD + TWO + ONE}, listed=()), [])
        self.assertEqual(kinds(both, {'d/a': OLD + TWO}), ['lost (appended to)'])
        self.assertEqual(kinds((append, writes('B', 'write', 'd/a', 'two')), {'d/a': TWO + ONE}),
                         ['lost (appended to)', 'lost (written)', 'mixed or partial'])

    def test_an_open_file_counts_with_its_last_write(self):
        held = (writes('A', 'hold', 'd/a', 'one', '>'),)
        self.assertEqual(kinds(held, {'d/a': ONE}), [])
        self.assertEqual(kinds(held, {'d/a': ONE[:10]}), ['lost (written)'])

    def test_a_removal_takes_what_its_author_saw(self):
        lost = ['lost (moved, and removed at its old place)']
        move_file, move_folder = Command('A', 'mv', 'd/a', 'c'), Command('A', 'mv', 'd', 'e')
        remove_file, remove_folder = Command('B', 'rm', 'd/a'), Command('B', 'rmtree', 'd')
        for during, expected in (((), ['lost (kept by both sides)']), ((remove_file,), []), ((move_file, remove_file), lost),
                                 ((move_folder, remove_folder), lost), ((move_folder, remove_file), [])):
            self.assertEqual(kinds(during, {}), expected, during)
        self.assertEqual(kinds((move_file, writes('B', 'save', 'd/a', 'two')), {'c': TWO}, listed=()), [])

    def test_what_is_overridden_is_listed(self):
        move = Command('A', 'mv', 'd/a', 'c')
        for other, what in ((Command('B', 'rm', 'd/a'), 'removal'), (Command('B', 'mv', 'd/a', 'a'), 'rename'),
                            (Command('B', 'chmod', 'd/a', number=0o600), 'mode')):
            self.assertEqual(kinds((move, other), {'c': OLD}, listed=()), [f'unlisted (overridden {what})'])
            self.assertEqual(kinds((move, other), {'c': OLD}, listed=['c']), [])
        self.assertEqual(kinds((Command('A', 'ln', 'd/a', 'c'), Command('B', 'rm', 'd/a')), {'c': OLD}, listed=()), [])
        self.assertEqual(kinds((move,), {'c': OLD}, listed=(), mode=0o600), ['unlisted (a mode that nobody set)'])


class Histories(unittest.TestCase):
    def test_a_side_has_what_a_local_disk_has(self):
        os.umask(0o022)
        self.addCleanup(os.chdir, os.getcwd())
        for history in map(histories.generate, range(100)):
            with self.subTest(seed=history.seed), tempfile.TemporaryDirectory() as top:
                mount, own = performer.Mount(top), [command for command in history.during if command.side == 'A']
                held = [command for command in own if command.verb == 'hold']
                for step, commands in ((mount.run, history.before), (mount.open, [one for one in held if one.number]), (mount.run, own),
                                       (mount.finish, held)):
                    self.assertEqual(step([('.', history, commands)]), {})
                expected = {performer.spelled(history, path): (None if inode.data is None else Version(inode.data), inode.mode)
                            for path, inode in history.trees()[1].paths.items() if path}
                self.assertEqual({path: entry[:2] for path, entry in performer.read_tree(top).items()}, expected)


if __name__ == '__main__':
    unittest.main()
