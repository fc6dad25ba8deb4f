#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A program that uses libpactfs, on volumes with each kind of isolation, three nodes each."""
import os
import signal
import subprocess

from harness import cell
import optimist_test

PROGRAM = os.environ['LIBRARY_TOOL']


class Library(cell.Case):
    def setUp(self):
        super().setUp()
        self.cell_of(3)

    def run_on(self, name, contract='', *words):
        self.volume(name, contract + 'versions = write(1h)\n')
        done = subprocess.run([PROGRAM, self.nodes[1].home, name, *words], text=True, timeout=120, stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE, check=False)
        self.assertEqual((done.returncode, done.stdout), (0, 'all as promised\n'), done.stderr)

    def test_program(self):
        self.run_on('optimistic')
        self.run_on('locks', 'isolate = 2pl\n')
        self.run_on('stamps', 'isolate = timestamp\ncache = write-through+invalidate\n')

        self.run_on('dies', '', 'dies')

    def test_beside(self):
        """Transactions over two volumes, which isolate them differently."""
        self.volume('second', 'isolate = 2pl\n')
        self.run_on('first', '', 'beside', 'second')

    def test_immutable(self):
        self.run_on('immutable', 'share = immutable\n', 'immutable')

    def test_decided(self):
        """A change of a name that is to be decided waits for more than half of the replicas; others do not."""
        self.volume('sides', 'replicate = available-optimistic\n')
        done = subprocess.run([PROGRAM, self.nodes[0].home, 'sides', 'undecided'], text=True, timeout=60, capture_output=True, check=False)
        self.assertEqual(done.stdout, 'all as promised\n', done.stderr)
        self.good(self.nodes[0], 'volume-create', name='names', contract='preset = edge\nfailover = 500ms\n')
        with subprocess.Popen([PROGRAM, self.nodes[0].home, 'names', 'decided'], text=True, stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE) as program:
            self.assertEqual(program.stdout.readline(), 'this replica alone, please\n')
            for node in self.nodes[1:]:
                node.end(signal.SIGKILL)
            print('done', file=program.stdin, flush=True)
            self.assertEqual(program.stdout.readline(), 'all of them, please\n')
            for node in self.nodes[1:]:
                node.start()
            self.assertEqual(program.communicate('done\n', timeout=120)[0], 'all as promised\n')

    def test_parted(self):
        """Where both sides of a cut go on, a program can ask whether its transaction may yet be undone."""
        self.volume('parted', 'replicate = available-optimistic\nfailover = 500ms\n')
        with subprocess.Popen([PROGRAM, self.nodes[1].home, 'parted', 'parted'], text=True, stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE) as program:
            self.assertEqual(program.stdout.readline(), 'nobody else, please\n')
            optimist_test.cut(self, True)
            print('done', file=program.stdin, flush=True)
            self.assertEqual(program.stdout.readline(), 'all of them, please\n')
            optimist_test.cut(self, False)
            self.assertEqual(program.communicate('done\n', timeout=120)[0], 'all as promised\n')


if __name__ == '__main__':
    cell.main(verbosity=2)
