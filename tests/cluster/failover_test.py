#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Every fault of trial.py once: no error, nothing lost, no read goes back, nothing hangs, and programs go on in time.

PACTFS_SOAK=n: 4 n times. bench/failover.py measures.
"""
import os
import sys
import unittest

from harness import machines as mm
import trial as trials

FIRST_S = 20  # whether they go on by themselves; how soon is what bench/failover.py measures: 3 s in 95 of 100


class Failover(unittest.TestCase):
    def test_every_fault(self):
        self.strike(trials.faults_under(()))

    def test_written_through(self):
        """Without changes that were answered and not made, not even a client that is cut off with the primary sees an error."""
        contract = ('cache=write-through+invalidate',)
        self.strike([fault for fault in trials.faults_under(contract) if fault.company], contract)

    def strike(self, faults, contract=()):
        rounds = 4 * int(os.environ.get('PACTFS_SOAK') or 0) or 1
        with mm.Machines() as machines:
            cell = trials.Cell(machines, contract)
            cell.begin()
            for number in range(rounds * len(faults)):
                one = trials.Trial(cell, faults[number % len(faults)], number, hold=1.5).run()
                print(f'{one.fault.name}, {one.workload}: {max(one.first):.2f} s, healthy after {one.healthy:.2f} s', flush=True)
                self.assertEqual(one.wrong, [], f'{one.fault.name}\n' + self.logs(cell))
                self.assertLess(max(one.first), FIRST_S, one.fault.name)
            wrong, told = cell.end()
            self.assertEqual(wrong, [])
            self.assertGreater(min(one['count'] for one in told), 10)
            self.assertGreater(min(one['reads'] for one in told), 10)

    @staticmethod
    def logs(cell):
        return ''.join(f'--- {node.name}\n{node.log()[-4000:]}' for node in cell.nodes)


class Notices(unittest.TestCase):
    """What load.py and its verification would say of a file system that loses something."""

    def told(self, **changes):
        return dict({'name': 'x', 'acknowledged': {'append': 2, 'replace': 2, 'mkdir': 2}}, **changes)

    def good(self, top):
        with open(f'{top}/x.lines', 'w', encoding='ascii') as file:
            file.write('0\n1\n2\n')
        with open(f'{top}/x.now', 'w', encoding='ascii') as file:
            file.write('2\n')
        for name in ('x.0', 'x.0/0', 'x.0/1', 'x.0/2'):
            os.makedirs(f'{top}/{name}')

    def test_losses(self):
        import tempfile
        with tempfile.TemporaryDirectory() as top:
            self.good(top)
            self.assertEqual(trials.verify_quietly(top, self.told()), [])
            for name, lines in (('append', '0\n1\n'), ('append', '0\n2\n'), ('append', '0\n1\n1\n2\n'), ('append', '0\n1\n2\n3\n4\n')):
                with open(f'{top}/x.lines', 'w', encoding='ascii') as file:
                    file.write(lines)
                self.assertIn(name, ''.join(trials.verify_quietly(top, self.told())), lines)
            os.unlink(f'{top}/x.lines')
            self.assertIn('verify', ''.join(trials.verify_quietly(top, self.told())))

    def test_reads_of_what_was_overwritten(self):
        writes = [(1.0, 2.0), (3.0, 4.0), (3.5, 4.5), (5.0, 9.0)]
        good = [(0.5, b''), (1.5, b''), (1.5, b'1.000000'), (2.5, b'1.000000'), (3.6, b'1.000000'), (5.1, b'3.000000'), (5.1, b'3.500000'),
                (5.1, b'5.000000')]
        self.assertEqual(trials.overwritten(good, writes), [])
        for read in ((2.5, b''), (4.1, b'1.000000'), (9.1, b'3.500000'), (9.1, b'0.100000')):
            self.assertEqual([found[:2] for found in trials.overwritten(good + [read], writes)], [read])

    def test_losses_of_names(self):
        import tempfile
        with tempfile.TemporaryDirectory() as top:
            self.good(top)
            with open(f'{top}/x.now', 'w', encoding='ascii') as file:
                file.write('1\n')
            os.rmdir(f'{top}/x.0/1')
            self.assertEqual(len(trials.verify_quietly(top, self.told())), 3)


if __name__ == '__main__':
    reason = mm.why_not()
    if reason:
        print(reason)
        sys.exit(77)
    mm.main(verbosity=1)
