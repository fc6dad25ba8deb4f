#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Each of the first four bugs of src/core/client/kernel/mutants.h must make a test of real mounts fail. PACTFS is pactfs-kernel-mutants.

That takes a lost race or a long wait, so they are tried only with PACTFS_SOAK=1.
"""
import os
import re
import subprocess
import tempfile
import unittest
from unittest import mock

from harness import cell
import page_cache_test
from harness.cell import Mounting

ROUNDS, TRIES = 20, 3


@unittest.skipUnless(page_cache_test.SOAK, 'PACTFS_SOAK=1')
@unittest.skipIf(page_cache_test.OLD_KERNEL, 'needs Linux 6.6')
class KernelMutants(Mounting):
    def begin(self, mutant):
        os.environ['PACTFS_MUTANT'] = mutant
        self.addCleanup(os.environ.pop, 'PACTFS_MUTANT')
        self.cell_of(2)
        self.good(self.nodes[0], 'volume-create', name='v', contract=page_cache_test.CONTRACT.format('on'))
        self.writer, self.reader = (self.mount(node) for node in self.nodes)

    def folders(self):
        written = tempfile.mkdtemp(dir=self.writer.where)
        return written, os.path.join(self.reader.where, os.path.basename(written))

    def catch(self, commands):
        for turn in range(ROUNDS):
            races = [subprocess.Popen(command, stdout=subprocess.PIPE, text=True) for command in commands()]
            said = ''.join(race.communicate()[0] for race in races)
            if re.search(r' [1-9]\d* stale', said):
                print(f'{os.environ["PACTFS_MUTANT"]}: caught in round {turn + 1}\n{said}', flush=True)
                return
        self.fail(f'no stale answer in {ROUNDS} rounds')

    def must_fail(self, mutant, test, words):
        for _ in range(TRIES):
            result = unittest.TestResult()
            with mock.patch.dict(os.environ, PACTFS_MUTANT=mutant), mock.patch.object(cell.Case, 'patience_s', 20):
                page_cache_test.PageCache(test).run(result)
            if any(words in re.split(r'AssertionError|Late: ', said)[-1] for _, said in result.failures):
                print(f'{mutant}: caught by {test}', flush=True)
                return
        self.fail(f'{test} did not fail at "{words}": {result.failures + result.errors}')

    def race_contents(self):
        return [[os.environ['RACE'], change, '500', *self.folders(), '20000'] for change in ('append', 'truncate', 'overwrite')]

    def race_names(self):
        return [[os.environ['RACE_NAMES'], '200', written, read, written] for written, read in (self.folders() for _ in range(3))]

    def test_round_without_size(self):
        self.begin('round_without_size')
        self.catch(self.race_contents)

    def test_size_with_timeout(self):
        self.must_fail('size_with_timeout', 'test_a_change_overtakes_a_round', 'a read after both changes')

    def test_expiry_without_receipt(self):
        self.begin('expiry_without_receipt')
        self.catch(self.race_names)

    def test_recall_without_bound(self):
        """The primary stops waiting when the lease ends; the mount, whose recall is stuck, gets no other."""
        self.must_fail('recall_without_bound', 'test_names_behind_the_gate', 'a lease after the stuck recall')


if __name__ == '__main__':
    cell.main()
