#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Sixteen programs on two machines write against one limit, and the primary is killed in the middle: none gets beyond it, and what is used
is exact afterwards."""
import errno
import json
import os
import signal
import subprocess
import threading

from harness import cell
from harness.cell import PACTFS, Mounting

MIB = 1 << 20
LIMIT = (256 if os.environ.get('PACTFS_SOAK') else 48) * MIB
PIECE = 64 << 10
PROGRAMS = 16


class Program(threading.Thread):
    """Writes files until there is no room, syncs each, and removes some of its own now and then."""

    def __init__(self, where, number):
        super().__init__(daemon=True)
        self.where, self.number, self.error, self.written = where, number, None, 0

    def write(self, path):
        fd = os.open(path, os.O_WRONLY | os.O_CREAT, 0o644)
        try:
            for _ in range(1 + self.number % 8):
                os.write(fd, bytes([self.number]) * PIECE)
                self.written += PIECE
            os.fsync(fd)
        finally:
            os.close(fd)

    def run(self):
        try:
            for i in range(100000):
                self.write(os.path.join(self.where, f'{self.number}-{i}'))
                if i % 5 == 4:
                    os.unlink(os.path.join(self.where, f'{self.number}-{i - 2}'))
        except OSError as error:
            self.error = error


class Limits(Mounting):
    def usage(self, where):
        done = subprocess.run([PACTFS, 'quota', 'show', where, '--json'], stdout=subprocess.PIPE, check=True, timeout=cell.PATIENCE_S)
        return next(row for row in json.loads(done.stdout)['accounts'] if row['type'] == 'directory')

    def du(self, where):
        """As programs see it, and with it the directory itself."""
        names = os.listdir(where)
        return sum(os.stat(os.path.join(where, name)).st_blocks * 512 for name in names), len(names) + 1

    def quota(self, *words, code=0):
        done = subprocess.run([PACTFS, 'quota', '--home', self.nodes[0].home, *words], stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                              text=True, check=False, timeout=cell.PATIENCE_S)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def test_of_a_volume_that_is_not_mounted(self):
        self.cell_of(2)
        self.volume('v', replicas=2)
        self.assertIn('no quotas', self.quota('show', 'v'))
        self.quota('set', 'v', '1G', '--user', '4242')
        self.assertIn('4242', self.quota('show', 'v'))
        self.quota('delete', 'v', '--user', '4242')
        self.assertIn('no such quota', self.quota('delete', 'v', '--user', '4242', code=1))
        self.assertIn("no volume 'w'", self.quota('show', 'w', code=1))

    def test_against_one_limit(self):
        self.cell_of(3)
        self.volume('v', 'failover = 1s\n')
        self.move('v', 2)
        a, b = (self.mount(node, 'v').where for node in (self.nodes[0], self.nodes[2]))
        os.mkdir(os.path.join(a, 'd'))
        subprocess.run([PACTFS, 'quota', 'set', os.path.join(b, 'd'), f'{LIMIT // MIB}M'], check=True, timeout=cell.PATIENCE_S)
        programs = [Program(os.path.join((a, b)[i % 2], 'd'), i) for i in range(PROGRAMS)]
        for program in programs:
            program.start()
        self.wait_for('a third is used', lambda: sum(program.written for program in programs) > LIMIT / 3)
        self.nodes[1].end(signal.SIGKILL)
        for program in programs:
            program.join(cell.PATIENCE_S)
            self.assertIsNotNone(program.error, 'a program still writes')
            self.assertEqual(program.error.errno, errno.EDQUOT, program.error)
        used = self.usage(os.path.join(a, 'd'))
        self.assertEqual((used['used_bytes'], used['used_files']), self.du(os.path.join(b, 'd')))
        self.assertLessEqual(used['used_bytes'], LIMIT * 1.01)
        self.assertGreater(used['used_bytes'], LIMIT * 0.9)
        for name in os.listdir(os.path.join(a, 'd')):
            os.unlink(os.path.join(a, 'd', name))
        self.wait_for('room again', lambda: self.usage(os.path.join(b, 'd'))['used_bytes'] == 0)


if __name__ == '__main__':
    cell.main(verbosity=1)
