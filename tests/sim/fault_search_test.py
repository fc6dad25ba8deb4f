#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The search for faults, as a developer uses it: fault_search_test.py PACTFS INSTRUMENTED."""
import json
import random
import runpy
import shlex
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import planted

SEARCH = Path(__file__).resolve().parents[2] / 'scripts' / 'search'
INSTRUMENTED, PROGRAM = (str(Path(sys.argv.pop()).resolve()) for _ in range(2))
EXIT_USAGE, EXIT_BROKEN = 2, 5


def sim(*words, program=PROGRAM):
    return subprocess.run([program, 'sim', *words], capture_output=True, text=True)


def search(*words, program=PROGRAM):
    return json.loads(sim('--search', '--jobs', '1', '--json', *words, program=program).stdout)


class Search(unittest.TestCase):
    def test_a_seed_gives_the_same_search(self):
        def traces(seeds):
            report = search('--seeds', seeds)
            self.assertEqual(report['seeds'], 60)
            self.assertGreater(report['situations']['reign-in-lease'], 0)
            return [subject['trace'] for subject in report['scenarios']]
        self.assertEqual(traces('1-60'), traces('1-60'))
        self.assertNotEqual(traces('1-60'), traces('2-61'))

    def test_a_failure_is_shrunk_and_replayed_without_the_search(self):
        failure = search('--seeds', '1-2000', '--mutant', 'reign_owes_nothing', program=INSTRUMENTED)['failure']
        self.assertRegex(failure['text'], r'^(OV6: |stale read: |agent \d+ would use an old )')  # whichever check meets the stale cache first
        self.assertLessEqual(failure['set']['strikes'].count(';'), 2)
        words = shlex.split(failure['replay'])
        self.assertNotIn('--search', words)
        self.assertEqual(subprocess.run(words, capture_output=True).returncode, EXIT_BROKEN)
        self.assertTrue(planted.is_caused_by('reign_owes_nothing', failure))

    def test_a_search_that_goes_on_prints_each_kind_once(self):
        done = sim('--search', '--seeds', '1-60', '--keep-going', '--no-shrink', '--mutant', 'commit_without_all', program=INSTRUMENTED)
        self.assertEqual(done.returncode, EXIT_BROKEN)
        self.assertEqual(done.stdout.count('BROKEN: invariants: OV1: '), 1)
        self.assertIn('\n60 runs in ', done.stdout)

    def test_every_planted_fault_is_a_mutant(self):
        mutants = {mutant['name'] for mutant in json.loads(sim('--list-mutants', program=INSTRUMENTED).stdout)}
        self.assertGreaterEqual(len(set(planted.planted())), 30)
        self.assertLessEqual(set(planted.planted()), mutants)


class Strikes(unittest.TestCase):
    def strike(self, strikes, system='primary\ncontract = strong', check='invariants'):
        with tempfile.NamedTemporaryFile('w', suffix='.scn') as file:
            print(f'system = {system}\nworkload = list\nlength = 4s\ncheck = {check}\nstrikes = {strikes}', file=file, flush=True)
            return sim(file.name, '--seed', '1', '--transcript')

    def test_a_strike_waits_for_its_event(self):
        lines = self.strike('kill primary after 1s for 9s; pause subject after candidacy+7ms for 1s').stdout.splitlines()
        candidacy, pause = (next(line for line in lines if text in line).split() for text in ('failover:', 'pause of'))
        self.assertAlmostEqual(float(pause[0]) - float(candidacy[0]), 0.007, delta=0.0015)
        self.assertEqual(pause[5], candidacy[2])

    def test_mistakes_are_explained(self):
        for done, cause in ((self.strike('kill primary after 1s'), 'needs a duration'),
                            (self.strike('kill primry after 1s for 1s'), "did you mean 'primary'"),
                            (self.strike('kill any after veiw+1s for 1s'), "did you mean 'view'"),
                            (self.strike('; '.join(['hand-over any after 1s'] * 33)), 'more than 32'),
                            (self.strike('hand-over any after 1s', 'volume', 'structure'), 'takes no fault hand-over'),
                            (self.strike('kill any after 1s for 1s', 'primary\ncontract = edge'), 'needs a volume with a primary'),
                            (sim('--search', '--seed', '1', '--transcript'), 'makes many runs')):
            self.assertEqual(done.returncode, EXIT_USAGE)
            self.assertIn(cause, done.stderr)


class Contracts(unittest.TestCase):
    script = runpy.run_path(str(SEARCH))
    table = json.loads(subprocess.run([PROGRAM, 'complete', 'contract-table'], stdout=subprocess.PIPE, check=True).stdout)

    def test_every_key_and_replicated_preset_is_considered(self):
        self.assertCountEqual([*self.script['VALUES'], *self.script['NOT_DRAWN']], [key['name'] for key in self.table['keys']])
        self.assertCountEqual([*self.script['PRESETS'], 'local'], [preset['name'] for preset in self.table['presets']])

    def test_every_preset_is_searched(self):
        for preset in [*self.script['PRESETS'], 'local']:
            report = search('--contract', preset, '--seeds', '1-10')
            self.assertIsNone(report['failure'], preset)
            self.assertGreater(sum(sum(subject['faults'].values()) for subject in report['scenarios']), 10, preset)

    def test_a_random_contract_is_searched(self):
        self.assertEqual(search(*self.script['draw_contract'](Path(PROGRAM), random.Random(1)), '--seeds', '1-5')['seeds'], 5)


if __name__ == '__main__':
    unittest.main()
