#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The oracle reports each kind of fault, and accepts what is legal."""
import pathlib
import tempfile
import types
import unittest

import commands
import content
import oracle
import presets

A, B, C = (content.make(tag, 3 * content.PAGE) for tag in 'abc')
a, b, c = (content.Version(data) for data in (A, B, C))
MIXED = content.Version(A[:content.PAGE] + B[content.PAGE:])
HOLED = content.Version(A[:-1] + bytes([A[-1] ^ 1]))


def kinds(findings):
    return [kind for kind, _ in findings]


def required(base, one, other):
    return {version for pair in ((one, other), (other, one)) for version, _ in oracle.survivors(base, *pair)}


def side(tree, moved=(), replaced=()):
    return oracle.Side(tree, set(moved), set(replaced))


class Failover(unittest.TestCase):
    LAGS = 'The replica on a lacks the latest changes, as the witness on b knows: c is unreachable.'
    MIRROR = 'replicate = quorum\nreplicas = 3\nwitness = 1\nleast = 1'

    def failovers(self, contract):
        return presets.Failovers(presets.promise({'topics': [{'topic': 'see', 'sentences': []}]}, contract))

    def test_lag_excuses_a_wait_but_not_two_in_a_row(self):
        failovers = self.failovers(self.MIRROR)
        self.assertTrue(failovers.may_wait('primary', self.LAGS))
        failovers.succeeded('backup')
        self.assertFalse(failovers.may_wait('primary', self.LAGS))
        failovers.succeeded('primary')
        self.assertTrue(failovers.may_wait('primary', self.LAGS))

    def test_nothing_else_does(self):
        for contract, target, cause in ((self.MIRROR, 'backup', self.LAGS), (self.MIRROR, 'primary', 'The volume names no cause.'),
                                        (self.MIRROR.replace('least = 1', 'least = 2'), 'primary', self.LAGS),
                                        (self.MIRROR.replace('witness = 1', 'witness = 0'), 'primary', self.LAGS)):
            self.assertFalse(self.failovers(contract).may_wait(target, cause), (contract, target, cause))


class Oracle(unittest.TestCase):
    def test_differences(self):
        for found, expected in (({'f': a}, []), ({}, ['lost']), ({'f': b}, ['stale']), ({'f': MIXED}, ['mixed']), ({'f': HOLED}, ['partial']),
                                ({'f': content.Version(b'')}, ['partial']), ({'f': a, 'g': a}, ['stray'])):
            self.assertEqual(kinds(oracle.differences({'f': a}, found)), expected)

    def test_a_failed_command_excuses_only_its_paths(self):
        self.assertEqual(kinds(oracle.differences({'f': a, 'g': b}, {'f': HOLED}, in_doubt={'f'})), ['lost'])

    def test_both_written_versions_survive(self):
        self.assertEqual(required({'f': a}, side({'f': b}, replaced=[a]), side({'f': c}, replaced=[a])), {b, c})

    def test_a_removed_version_need_not_survive(self):
        self.assertEqual(required({'f': a, 'g': b}, side({'g': b}), side({'f': a, 'g': b})), {b})

    def test_a_renamed_version_survives_removal_but_not_overwriting(self):
        self.assertEqual(required({'f': a}, side({'g': a}, moved=[a]), side({})), {a})
        self.assertEqual(required({'f': a}, side({'g': a}, moved=[a]), side({'f': b}, replaced=[a])), {b})

    def test_a_link_that_was_removed_again_is_no_move(self):
        with tempfile.TemporaryDirectory() as top:
            pathlib.Path(top, 'd').mkdir()
            pathlib.Path(top, 'd/f').write_bytes(A)
            reference = commands.Reference(types.SimpleNamespace(rng=None, round=types.SimpleNamespace(scratch=top)), top)
            reference.apply('ln d/f link', moved='d/f')
            reference.apply('mv d g')
            self.assertEqual(reference.still_moved(), {a})
            reference.apply('rm link')
            self.assertEqual(reference.still_moved(), set())
            reference.apply('mkdir d; mv g/f d/f', moved='g/f')
            self.assertEqual(reference.still_moved(), {a})

    def test_losses_and_damage(self):
        self.assertEqual(kinds(oracle.losses({a: 'written'}, {'elsewhere': a})), [])
        self.assertEqual(kinds(oracle.losses({a: 'written'}, {'f': b})), ['lost (written)'])
        self.assertEqual(kinds(oracle.losses({a: 'written'}, {'f': HOLED})), ['lost (written; pieces remain)'])
        self.assertEqual(kinds(oracle.damage({a, b}, {'f': a, 'g': MIXED, 'h': HOLED})), ['mixed', 'partial'])

    def test_appended(self):
        for lines, expected in (('1x3', []), ('123', []), ('1', ['lost (appended)']), ('1223', ['repeated']), ('31', ['reordered'])):
            self.assertEqual(kinds(oracle.appended('13', '123', lines)), expected)


if __name__ == '__main__':
    unittest.main()
