#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Two machines write one record file, inside and outside of transactions, while the primary and the mounts are killed."""
import contextlib
import itertools
import os
import signal
import sqlite3
import subprocess
import threading

from harness import cell
from harness.cell import PACTFS, Mounting

ROUNDS = 12 if os.environ.get('PACTFS_SOAK') else 1


def pactfs(*words, feed=''):
    return subprocess.run([PACTFS, *words], input=feed, capture_output=True, text=True, timeout=cell.PATIENCE_S, check=False)


class Writer(threading.Thread):
    """Loads two records at a time, and notes which loads have succeeded."""

    def __init__(self, name, path):
        super().__init__(name=name, daemon=True)
        self.path, self.committed, self.ended = path, [], threading.Event()
        self.start()

    def run(self):
        for number in itertools.count():
            if self.ended.is_set():
                return
            key = f'{self.name}-{number}'
            if pactfs('records', 'load', self.path, feed=f'a{key},{"x" * 3000}\nz{key},y\n').returncode == 0:
                self.committed.append(key)


class TwoMachines(Mounting):
    def setUp(self):
        super().setUp()
        self.cell_of(3)
        self.volume('v', 'failover = 500ms\n')
        self.sides = [self.mount(node) for node in self.nodes[:2]]
        for side in self.sides:  # a directory that a dead mount does not leave behind, so that writers fail then
            os.makedirs(f'{side.where}/d', exist_ok=True)
        self.paths = [f'{side.where}/d/db' for side in self.sides]

    def progress(self, writers):
        before = [len(writer.committed) for writer in writers]
        self.wait_for('all commit', lambda: all(len(writer.committed) > count + 1 for writer, count in zip(writers, before)))

    def check_kills(self):
        writers = [Writer(f'w{i}', path) for i, path in enumerate(self.paths)]
        try:
            for _ in range(ROUNDS):
                self.progress(writers)
                number = self.good(self.nodes[0], 'volume-show', volume='v')['view']['primary']
                primary = next(node for node in self.nodes if node.number == number)
                primary.end(signal.SIGKILL)
                self.progress(writers)
                primary.start()
                for i, side in enumerate(self.sides):
                    self.wait_for('a commit is under way', lambda: os.path.exists(self.paths[0] + '-journal'))
                    side.end(signal.SIGKILL)
                    self.progress([writers[1 - i]])
                    self.sides[i] = self.mount(self.nodes[i], name=os.path.basename(side.where))
                    self.progress(writers)
                self.wait_for('all replicas are back', lambda: len(self.members('v')) == 3)
        finally:
            for writer in writers:
                writer.ended.set()
            for writer in writers:
                writer.join()
        listed = [pactfs('records', 'scan', path).stdout for path in self.paths]
        self.assertEqual(listed[0], listed[1])
        keys = [line.split('\t')[0] for line in listed[0].splitlines()]
        first, second = ({key[1:] for key in keys if key[0] == letter} for letter in 'az')
        self.assertEqual(first, second)
        self.assertEqual({key for writer in writers for key in writer.committed} - first, set())

    def check_transactions(self):
        where, path = self.sides[0].where, self.paths[0]

        def transaction(script, *options):
            return pactfs('txn', *options, where, '--', 'sh', '-ec', script, PACTFS, path, where)

        both = '"$0" records put "$1" order 1; "$0" records get "$1" order > "$2/invoice"'
        self.assertEqual(transaction(both + '; exit 9').returncode, 9)
        self.assertEqual((os.listdir(where), os.listdir(f'{where}/d')), (['d'], []))
        self.assertEqual(transaction(both).returncode, 0)
        self.assertEqual(pactfs('records', 'get', self.paths[1], 'order').stdout, '1\n')
        self.assertTrue(os.path.exists(f'{self.sides[1].where}/invoice'))

        # A writer elsewhere has read the file and will write it: a transaction must not commit in between.
        with contextlib.closing(sqlite3.connect(self.paths[1], isolation_level=None, timeout=cell.PATIENCE_S)) as db:
            db.execute('BEGIN IMMEDIATE')
            db.execute('SELECT * FROM records').fetchall()
            done = transaction('"$0" records put "$1" order 2')
            self.assertEqual(done.returncode, 75, done.stderr)
            db.execute('DELETE FROM records')
            db.execute('COMMIT')

        # The lock outlasts the command that took it.
        with subprocess.Popen([PACTFS, 'txn', '--retry', '20', where, '--', 'sh', '-ec', '"$0" records load "$1" <<E\nat,1\nzt,1\nE\nread x',
                               PACTFS, path], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as held:
            self.assertIn(b'Loaded', held.stdout.readline())
            self.assertEqual(pactfs('records', 'put', self.paths[1], 'a', 'b', '--timeout', '0').returncode, 75)
            held.communicate(b'\n')
        self.assertEqual(held.returncode, 0)
        self.assertEqual(pactfs('records', 'get', self.paths[1], 'zt').stdout, '1\n')

    def check_refusal(self):
        self.good(self.nodes[0], 'volume-create', name='e', contract='preset = edge\n')
        where = self.mount(self.nodes[0], 'e').where
        done = pactfs('records', 'put', f'{where}/db', 'a', 'b')
        self.assertEqual((done.returncode, os.listdir(where)), (1, []))
        self.assertIn('cannot be changed safely', done.stderr)
        subprocess.run(['cp', self.paths[0], where], check=True)
        self.assertEqual(pactfs('records', 'get', f'{where}/db', 'at').stdout, '1\n')

    def test_one_file(self):
        self.check_transactions()
        self.check_refusal()
        self.check_kills()
        with contextlib.closing(sqlite3.connect(self.paths[0])) as db:
            self.assertEqual(db.execute('PRAGMA integrity_check').fetchall(), [('ok',)])


if __name__ == '__main__':
    cell.main(verbosity=2)
