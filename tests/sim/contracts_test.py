#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""pactfs sim --contract: every preset, and settings of every kind, keep the guarantees that are checked for them; a guarantee
that a contract does not give is seen broken; what is no contract is refused.

  contracts_test.py PACTFS      PACTFS_SOAK=n: 10 n seeds each
"""
import json
import os
import shlex
import subprocess
import sys
import tempfile
import unittest

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PACTFS = os.path.abspath(sys.argv[1])
SOAK = int(os.environ.get('PACTFS_SOAK') or 0)
PRESETS = ('local', 'strong', 'mirror', 'fast-read', 'config', 'offline', 'edge', 'bft', 'calendar', 'vm', 'large')
SETTINGS = (
    'share=session conflict=keep-both',
    'share=transaction versions=close(1d)',
    'bft share=immutable',
    'read=one',
    'cache=expire(5s) size=64M',
    'durable=synced isolate=2pl',
    'mirror witness=c votes=a:2',
    'config order=causal',
    'config sync=entry',
    'edge propagate=rumour(2)',
    'replicate=available-optimistic',
)


def sim(*words):
    return subprocess.run([PACTFS, 'sim', *words], cwd=TOP, capture_output=True, text=True, check=False)


def contract(words):
    return [part for word in words.split() for part in ('--contract', word)]


class Contracts(unittest.TestCase):
    def test_each_keeps_its_guarantees(self):
        for words in PRESETS + SETTINGS:
            with self.subTest(words):
                size = ['--seeds', f'1-{10 * SOAK}'] if SOAK else ['--seed', '1', '--set', 'length=5s']
                said = sim(*contract(words), *size, '--json', '--no-shrink')
                self.assertEqual(said.returncode, 0, said.stderr or json.loads(said.stdout)['failure'])
                for row in json.loads(said.stdout)['scenarios']:
                    self.assertGreater(row['transactions'], 10, row)

    def test_every_scheduler_with_every_scheme(self):
        """A backup fails often, so that many transactions span a view change."""
        for scheme in ('primary', 'quorum', 'write-all', 'available', 'virtual-partition'):
            for scheduler in ('optimistic', '2pl', 'timestamp'):
                with self.subTest(scheme=scheme, scheduler=scheduler):
                    said = sim(*contract(f'replicate={scheme} isolate={scheduler}'), 'contract-transactions', '--no-shrink', '--seeds',
                               f'1-{10 * SOAK or 2}', '--set=swarm=no', '--set=length=8s', '--set=fault.kill=every 1s..2s for 500ms..1500ms')
                    self.assertEqual(said.returncode, 0, said.stdout + said.stderr)

    def test_short_transactions_run_without_hoards_too(self):
        """A hoard is not serialisable. Swarm testing shortens the transactions of some seeds to one operation."""
        said = sim(*contract('offline'), 'contract-transactions', '--seed', '1', '--set', 'length=1s', '--set', 'acts=1', '--transcript')
        self.assertEqual(said.returncode, 0, said.stdout)
        self.assertNotRegex(said.stdout, r'(?m)^ *[\d.]+ +hoard ')

    def test_write_back_has_a_slot_beside_a_transaction(self):
        said = sim(*contract('strong'), 'contract-transactions', '--seeds', '1-10', '--no-shrink', *(
            f'--set={key}' for key in ('swarm=no', 'keys=2', 'acts=2', 'length=1s', 'think=20ms', 'durable=0%', 'syncs=8%',
                                       'option.agents=1', 'option.slots=1')))
        self.assertEqual(said.returncode, 0, said.stdout + said.stderr)

    def test_a_refusal_may_rest_on_a_change_that_is_lost(self):
        """With this seed a full disk refuses a mkdir, which an unlink of another program has seen."""
        said = sim(*contract('offline'), 'contract-tree', '--seed', '75', '--no-shrink')
        self.assertEqual(said.returncode, 0, said.stdout)

    def test_a_file_is_the_same_as_its_settings(self):
        def traces(words):
            said = sim(*words, 'contract-registers', '--seed', '1', '--set', 'length=1s', '--trace', '--json')
            return [row['trace'] for row in json.loads(said.stdout)['scenarios']]

        with tempfile.NamedTemporaryFile('w', prefix='pactfs-contract-') as file:
            file.write('# Five replicas that vote.\npreset = mirror\nreplicas = 5\n')
            file.flush()
            from_file = traces(['--contract', file.name])
        self.assertEqual(from_file, traces(contract('mirror replicas=5')))
        self.assertNotEqual(from_file, traces(contract('mirror')))

    def test_the_checks_fit_the_contract(self):
        for words, check, lacks in (('mirror', 'linearisable', 'causal'), ('config order=causal', 'causal', 'linearisable'),
                                    ('edge', 'convergence', 'linearisable')):
            said = sim(*contract(words), 'contract-registers', '--seed', '1', '--set', 'length=1s', '--transcript').stdout
            self.assertIn(f'{check}: holds', said)
            self.assertNotIn(f'{lacks}: ', said)

    def test_offline_clients_disconnect_and_lose_nothing(self):
        said = sim(*contract('offline'), 'contract-sets', '--seed', '1', '--transcript')
        self.assertEqual(said.returncode, 0, said.stdout[-2000:])
        for words in (': disconnected', ': reintegrating', 'complete: holds'):
            self.assertTrue(words in said.stdout, words)

    def test_an_unanswered_append_hides_no_other_from_reintegration(self):
        said = sim(*contract('offline'), 'contract-lists', '--seeds', '1-8', '--no-shrink')
        self.assertEqual(said.returncode, 0, said.stdout[:2000])

    def test_an_append_whose_session_has_ended_is_made_once(self):
        said = sim(*contract('offline'), 'contract-lists', '--seed', '76', '--no-shrink')
        self.assertEqual(said.returncode, 0, said.stdout[:2000])

    def test_a_list_that_several_offline_clients_have_extended_fits_into_one_read(self):
        said = sim(*contract('offline isolate=2pl cache=write-through+update share=unix offline=yes'), 'contract-lists',
                   '--seed', '30065652568433', '--no-shrink')
        self.assertEqual(said.returncode, 0, said.stdout[:2000])

    def test_a_record_of_the_primary_during_the_last_comparison_is_no_difference(self):
        said = sim(*contract('offline share=unix replicas=1'), 'contract-lists', '--seed', '91887370769161', '--no-shrink')
        self.assertEqual(said.returncode, 0, said.stdout[:2000])

    def test_a_create_whose_session_has_ended_succeeds(self):
        said = sim(*contract('offline'), 'contract-sets', '--seed', '179', '--no-shrink')
        self.assertEqual(said.returncode, 0, said.stdout[:2000])

    def test_the_output_names_the_checks(self):
        said = sim(*contract('edge'), 'contract-registers', '--seed', '1', '--set', 'length=1s', '--set', 'check=convergence, scrub')
        self.assertEqual(said.returncode, 0, said.stdout)
        self.assertIn('\n  checked: convergence, scrub\n', said.stdout)

    def test_a_guarantee_that_is_not_given_breaks_and_replays(self):
        """With conflict = ignore the later close replaces what others have appended."""
        words = ['share-session', '--seeds', '1-10', '--set', 'length=3s', '--json', '--no-shrink']
        self.assertEqual(sim(*words).returncode, 0)
        said = sim(*words, *contract('share=session conflict=ignore'))
        self.assertEqual(said.returncode, 5, said.stderr)
        failure = json.loads(said.stdout)['failure']
        self.assertEqual(failure['promise'], 'linearisable')
        again = subprocess.run(shlex.split(failure['replay']), cwd=TOP, capture_output=True, text=True, check=False)
        self.assertIn(f'BROKEN: share-session, seed {failure["seed"]}: linearisable', again.stdout)

    def test_what_is_no_contract_is_refused(self):
        for words, says in ((contract('mirorr'), 'mirror'), (contract('colour=red'), 'colour'),
                            (contract('strong mirror'), 'one preset or file'),
                            (['primary-calm', '--set', 'contract=nonsense'], 'nonsense')):
            said = sim(*words, '--seed', '1')
            self.assertEqual(said.returncode, 2, words)
            self.assertIn(says, said.stderr)


if __name__ == '__main__':
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]], verbosity=2)
