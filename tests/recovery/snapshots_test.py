#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Snapshots survive moves and repairs, however many versions of a block they hold; and their files take locks."""
import contextlib
import fcntl
import os
import signal
import sqlite3
import struct
import subprocess

import harness
import sectors
from harness import site, until
from harness.processes import PATIENCE_S, signal_all, text_of, wait_gone

FLOCK = struct.Struct('hhqqi4x')
VERSIONS = {f's{number}': b''.join(sectors.page(f's{number}', page) for page in range(32)) for number in range(50)}  # three messages


class LongHistory(site.Case):
    def assert_served_by(self, node):
        node.wait_healthy('v')
        node.run('volume', 'move', 'v', node.name)
        where = node.mount('v')
        self.assertEqual([name for name, data in VERSIONS.items() if site.read(f'{where}/.snapshots/{name}/file') != data], [])
        self.assertEqual(os.listdir(where), [])
        node.umount(where)

    def fill(self, first):
        first.create('v', 'replicas=2', 'least=1', '--on', 'n1,n2')
        where = first.mount('v')
        for name, data in VERSIONS.items():
            site.write(f'{where}/file', data)
            os.mkdir(f'{where}/.snapshots/{name}')
        os.unlink(f'{where}/file')
        first.umount(where)

    def test_a_moved_and_then_damaged_replica_has_all(self):
        first, second, third = self.cell(3)
        self.fill(first)
        first.run('volume', 'set', 'v', '--on', 'any')
        first.run('volume', 'move', 'v', third.name, '--from', second.name, '--yes')
        self.assertIn('state transfer is complete', third.log())
        self.assert_served_by(third)
        for name in ('s0', 's30', 's49'):
            for path, _, at in sectors.places(third, name, 5):
                sectors.overwrite(path, at + 512, bytes(512))
        first.run('scrub', 'v', code=4)
        until('the damage is repaired', lambda: first.succeeds('scrub', 'v'))
        self.assert_served_by(third)


class Locks(site.Case):
    def obstacle(self, file, command):
        """(type, start, length) of the lock that is in the way of a write lock."""
        kind, _, start, length, _ = FLOCK.unpack(fcntl.fcntl(file, command, FLOCK.pack(fcntl.F_WRLCK, 0, 0, 0, 0)))
        return kind, start, length

    def blocked_flock(self, path):
        child = subprocess.Popen(['flock', '--exclusive', path, 'true'], stderr=subprocess.DEVNULL)
        self.addCleanup(child.kill)
        until('it waits', lambda: text_of(f'/proc/{child.pid}/syscall').split()[1:3] == ['0x3', hex(fcntl.LOCK_EX)])
        return child

    def take_locks(self, path):
        with contextlib.closing(sqlite3.connect(f'file:{path}?mode=ro', uri=True)) as database:
            self.assertEqual(database.execute('select * from t').fetchall(), [(7,)])
        with open(path, 'rb') as one, open(path, 'rb') as other:
            fcntl.lockf(one, fcntl.LOCK_SH, 5, 10)
            self.assertEqual(self.obstacle(other, fcntl.F_OFD_GETLK), (fcntl.F_RDLCK, 10, 5))
            self.assertEqual(self.obstacle(other, fcntl.F_GETLK)[0], fcntl.F_UNLCK)
            fcntl.fcntl(one, fcntl.F_OFD_SETLKW, FLOCK.pack(fcntl.F_RDLCK, 0, 12, 8, 0))
            self.assertEqual(self.obstacle(other, fcntl.F_GETLK), (fcntl.F_RDLCK, 12, 8))
            self.assertRaisesRegex(OSError, 'Bad file', fcntl.lockf, one, fcntl.LOCK_EX)
            for file in one, other:
                fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
            self.assertRaises(BlockingIOError, fcntl.flock, other, fcntl.LOCK_EX | fcntl.LOCK_NB)
            impatient, waiter = self.blocked_flock(path), self.blocked_flock(path)
            impatient.terminate()
            self.assertEqual((impatient.wait(PATIENCE_S), waiter.poll()), (-signal.SIGTERM, None))
        self.assertEqual(waiter.wait(PATIENCE_S), 0)
        with open(path, 'rb') as file:
            until('closing has unlocked', lambda: self.obstacle(file, fcntl.F_OFD_GETLK)[0] == fcntl.F_UNLCK)

    def stop_during_a_wait(self, node, where, path):
        with contextlib.suppress(OSError), open(path, 'rb') as file:
            fcntl.flock(file, fcntl.LOCK_SH)
            waiter = self.blocked_flock(path)
            signal_all(pids := node.release_mount(where), signal.SIGTERM)
            self.assertTrue(all(map(wait_gone, pids)))
        self.assertNotEqual(waiter.wait(PATIENCE_S), 0)

    def test_as_on_a_read_only_file_system(self):
        node, _ = self.cell(2)
        for preset in ('edge', 'strong'):
            node.create(preset, '--contract', preset, 'replicas=2')
            where = node.mount(preset)
            with contextlib.closing(sqlite3.connect(f'{where}/db', isolation_level=None)) as database:
                database.executescript('create table t (n); insert into t values (7)')
                node.run('snapshot', 'create', preset, 's')
                database.execute('begin exclusive')
                for folder in (f'{where}/.snapshots/s', node.mount(preset, '--at', 's')):
                    with self.subTest(preset=preset, folder=folder):
                        self.take_locks(f'{folder}/db')
        self.stop_during_a_wait(node, where, f'{where}/.snapshots/s/db')


if __name__ == '__main__':
    harness.main()
