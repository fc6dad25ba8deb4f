#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Causality tokens between the mounts of two sites, by attribute, command and library."""
import errno
import json
import os
import pathlib
import subprocess

from harness import cell
from harness.cell import PACTFS, Mounting

LIBRARY = os.environ['TOKEN_LIBRARY']
ATTRIBUTE = 'system.pactfs.token'


class Tokens(Mounting):
    def token(self, *words, code=0):
        done = subprocess.run([PACTFS, 'token', *words], text=True, capture_output=True, timeout=cell.PATIENCE_S, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr if code else done.stdout

    def library(self, node, *words):
        return subprocess.run([LIBRARY, node.home, *words], text=True, stdout=subprocess.PIPE, timeout=cell.PATIENCE_S, check=True).stdout

    def refuses(self, path, token, number):
        with self.assertRaises(OSError) as raised:
            os.setxattr(path, ATTRIBUTE, token.encode())
        self.assertEqual(raised.exception.errno, number)

    def partition(self, on, mounts=True):
        """The replicas do not hear each other; with `mounts`, nor the mounts of the other site."""
        a, b = self.nodes
        self.good(a, 'isolate', on=on, nodes=True, without=['b'] if on and mounts else [])
        self.good(b, 'isolate', on=False, without=['a'] if on and mounts else [])

    def sites(self, preset):
        self.good(self.nodes[0], 'volume-create', name=preset, contract=f'preset = {preset}\nreplicas = 2\nfailover = 1s\n')
        self.wait_for('two replicas', lambda: [row['part'] for row in self.good(self.nodes[0], 'volume-show', volume=preset)['replicas']] ==
                      ['replica'] * 2)
        return [pathlib.Path(self.mount(node, preset).where) for node in self.nodes]

    def check_wait(self, preset, here, there):
        a, b = self.nodes
        self.partition(True)
        (here / 'order').write_text('42')
        token, from_library = self.token(here), self.library(a, preset, 'note')
        self.refuses(there, token, errno.ETIMEDOUT)
        self.assertIn('--timeout', self.token(there, '--wait', token, '--timeout', '0', code=75))
        self.assertEqual(self.library(b, preset, 'note', from_library, '0'), str(errno.ETIMEDOUT))
        with subprocess.Popen([PACTFS, 'token', there, '--wait', token, '--timeout', '90']) as waiting:
            for number in range(20):
                (there / f'local{number}').write_text('x')
            self.assertNotIn('order', os.listdir(there))
            self.assertIsNone(waiting.poll())
            self.partition(False)
            self.assertEqual(waiting.wait(cell.PATIENCE_S), 0)
        self.assertEqual((there / 'order').read_text(), '42')
        self.assertEqual(self.library(b, preset, 'note', from_library, '90000'), 'written')
        os.setxattr(there / 'order', ATTRIBUTE, token.encode())
        self.token(here, '--wait', json.loads(self.token(there, '--json'))['token'], '--timeout', '90')
        self.assertEqual((here / 'local19').read_text(), 'x')

    def check_other_replica(self, here, there):
        """A mount changes to a replica that has the token's changes, unless that lacks the mount's own."""
        self.partition(True, mounts=False)
        (there / 'own').write_text('x')
        (here / 'order').write_text('0')
        self.refuses(there, self.token(here), errno.ETIMEDOUT)
        self.assertEqual((there / 'own').read_text(), 'x')
        self.partition(False)
        self.wait_for('the sites have met', lambda: (here / 'own').exists() and (there / 'order').read_text() == '0')
        self.token(here, '--wait', self.token(there), '--timeout', '90')
        self.partition(True, mounts=False)
        (here / 'order').write_text('43')
        (here / 'invoice').touch()
        with open(there / 'order', 'rb', buffering=0) as held:  # nothing that the kernel has cached may hide the changes
            self.assertEqual((held.read(), (there / 'invoice').exists()), (b'0', False))
            self.token(there, '--wait', os.getxattr(here, ATTRIBUTE), '--timeout', '90')
            self.assertEqual((os.pread(held.fileno(), 9, 0), (there / 'invoice').exists()), (b'43', True))

    def check_lost_replica(self, there):
        """The mount loses the only replica with the token's changes, for longer than it keeps its session guarantees."""
        self.partition(True)
        with subprocess.Popen(['cat', there / 'order'], stdout=subprocess.PIPE) as reader:
            try:
                with self.assertRaises(subprocess.TimeoutExpired):
                    reader.wait(8)
            finally:
                self.partition(False)
            self.assertEqual(reader.communicate(timeout=cell.PATIENCE_S)[0], b'43')

    def check_refusals(self, edge, calendar):
        token = self.token(edge).strip()
        for damaged in ('', 'token', token[:-2], token[:30] + '01'[token[30] == '0'] + token[31:]):
            self.refuses(edge, damaged, errno.EINVAL)
        self.assertIn('damaged', self.token(edge, '--wait', token[:-1], code=1))
        self.refuses(calendar, token, errno.EXDEV)
        self.assertIn('another volume', self.token(calendar, '--wait', token, code=1))
        self.assertEqual(self.library(self.nodes[0], 'calendar', 'note', token, '0'), str(errno.EXDEV))
        self.volume('strong', replicas=2)
        strong = self.mount(self.nodes[0], 'strong').where
        self.refuses(strong, token, errno.EOPNOTSUPP)
        for path in (strong, self.top):
            self.assertIn('no causality tokens', self.token(path, code=1))
        self.assertEqual(os.listxattr(edge), [])

    def test_tokens(self):
        self.cell_of(2)
        mounts = {preset: self.sites(preset) for preset in ('edge', 'calendar')}
        for preset, (here, there) in mounts.items():
            self.check_wait(preset, here, there)
        self.check_other_replica(*mounts['edge'])
        self.check_lost_replica(mounts['edge'][1])
        self.check_refusals(mounts['edge'][0], mounts['calendar'][0])


if __name__ == '__main__':
    cell.main(verbosity=2)
