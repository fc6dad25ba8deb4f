#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A witness that the contract names is replaced when its node is lost, and the new one votes."""
import signal
import subprocess

from harness import cell
from snapshots_test import read, write


class Witness(cell.Mounting):
    def set_witness(self, name):
        done = subprocess.run([cell.PACTFS, 'volume', 'set', 'v', f'witness={name}', '--home', self.nodes[0].home],
                              capture_output=True, text=True, timeout=cell.PATIENCE_S, check=False)
        return done.stderr if done.returncode else None

    def roles(self):
        """For each voter, whether it is a witness; false while there are no writes, or a former voter still counts."""
        shown = self.good(self.nodes[0], 'volume-show', volume='v')
        return shown.get('writes') and len(shown['view']['members']) == 3 and {row['name']: row['witness'] for row in shown['replicas'] if row['node'] in shown['view']['members']}

    def test_replace(self):
        a, b, c = self.cell_of(3)
        self.join('d')
        self.wait_for('d runs', lambda: self.alive(a) == 4)
        self.good(a, 'volume-create', name='v', contract='preset = mirror\nfailover = 1s\nwitness = d\n', replicas=[a.number, b.number, 4])
        self.wait_for('all vote', lambda: self.roles() == {'a': False, 'b': False, 'd': True})
        where = self.mount(a).where
        write(f'{where}/file', b'before')
        self.nodes[3].end(signal.SIGKILL)
        self.wait_for('d is lost', lambda: self.alive(a) == 3)
        self.assertIn('has a replica', self.set_witness('b'))
        self.assertIn('--on', self.set_witness('c'))
        self.good(a, 'volume-set', volume='v', contract=self.good(a, 'volume-show', volume='v')['contract'], on=[])
        self.assertIsNone(self.set_witness('c'))
        self.wait_for('c is the witness', lambda: self.roles() == {'a': False, 'b': False, c.name: True})
        b.end(signal.SIGKILL)
        write(f'{where}/other', b'after')
        subprocess.run(['sync', f'{where}/other'], timeout=cell.PATIENCE_S, check=True)
        self.assertEqual(read(f'{where}/file'), b'before')


if __name__ == '__main__':
    cell.main()
