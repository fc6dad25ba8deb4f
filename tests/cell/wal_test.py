#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""SQLite's WAL mode works on one machine at a time, and the locks of a dead machine are gone for F_GETLK too."""
import fcntl
import mmap
import os
import signal
import sqlite3
import subprocess
import sys

from harness import cell
from locks_test import OFD_GET, OFD_SET, Program
from harness.cell import Mounting

INSERT = """
import sqlite3, sys
db = sqlite3.connect(sys.argv[1], isolation_level=None)
db.executescript('PRAGMA journal_mode=wal; CREATE TABLE IF NOT EXISTS t (k)')
for key in range(20):
    db.execute('INSERT INTO t VALUES (?)', (key,))
print('committed', flush=True)
sys.stdin.read()
"""


class TwoMachines(Mounting):
    def setUp(self):
        super().setUp()
        self.cell_of(2)
        self.volume('v', 'grace = 1s\n', replicas=2)
        for node in self.nodes:
            self.mount(node)

    def path(self, machine, name):
        return os.path.join(self.mounts[machine].where, name)

    def program(self, machine, name):
        program = Program(self.path(machine, name))
        self.addCleanup(program.end)
        return program

    @staticmethod
    def in_the_way(program, command=fcntl.F_GETLK):
        return program.ask('fcntl', program.fd, command, fcntl.F_WRLCK, 0, 0)[0]

    def test_one_machine_at_a_time(self):
        first, neighbour, other = self.program(0, 'db-shm'), self.program(0, 'db-shm'), self.program(1, 'db-shm')
        self.assertEqual(first.lock(fcntl.F_RDLCK, 128, 1), 'OK')
        self.assertEqual(other.lock(fcntl.F_RDLCK, 128, 1), 'EAGAIN')
        self.assertEqual(other.lock(start=5, length=1, command=OFD_SET), 'EAGAIN')
        self.assertEqual(other.ask('flock', other.fd, fcntl.LOCK_SH | fcntl.LOCK_NB), 'EAGAIN')
        self.assertEqual(self.in_the_way(other), fcntl.F_WRLCK)
        self.assertEqual(self.in_the_way(neighbour), fcntl.F_RDLCK)
        self.assertEqual(neighbour.lock(start=129), 'OK')  # to the end of the file
        self.assertEqual(first.lock(fcntl.F_UNLCK), 'OK')
        other.ask('alarm', 0.2)
        self.assertEqual(other.lock(length=1, command=fcntl.F_SETLKW), 'EINTR')
        other.begin('fcntl', other.fd, fcntl.F_SETLKW, fcntl.F_WRLCK, 0, 1)
        neighbour.end()
        self.assertIsInstance(other.answer(), list)
        self.assertEqual(first.lock(start=7, length=1), 'EAGAIN')
        self.assertEqual(other.lock(fcntl.F_UNLCK), 'OK')
        self.assertEqual(first.lock(start=7, length=1), 'OK')

        # The mapping is current after the first lock.
        files = [os.open(self.path(machine, 'map-shm'), os.O_RDWR | os.O_CREAT) for machine in (0, 1)]
        os.ftruncate(files[0], 4096)
        os.fsync(files[0])
        with mmap.mmap(files[0], 4096) as here, mmap.mmap(files[1], 4096) as there:
            for turn in range(6):
                file, mapping = ((files[0], here), (files[1], there))[turn % 2]
                fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
                self.assertEqual(mapping[0], turn)
                mapping[0] = turn + 1
                fcntl.lockf(file, fcntl.LOCK_UN)
        for file in files:
            os.close(file)

    def test_holder_falls_silent(self):
        holder, log, asker = self.program(0, 'db-shm'), self.program(0, 'db-wal'), self.program(1, 'db-shm')
        image, looker = self.program(0, 'image'), self.program(1, 'image')
        self.assertEqual(holder.lock(fcntl.F_RDLCK, 128, 1), 'OK')
        self.assertEqual(image.lock(fcntl.F_RDLCK, command=OFD_SET), 'OK')
        self.assertEqual(self.in_the_way(looker, OFD_GET), fcntl.F_RDLCK)
        self.mounts[0].process.send_signal(signal.SIGSTOP)
        try:
            self.wait_for('F_OFD_GETLK finds no lock', lambda: self.in_the_way(looker, OFD_GET) == fcntl.F_UNLCK)
            self.assertEqual(self.in_the_way(asker), fcntl.F_UNLCK)
            self.assertEqual(asker.lock(), 'OK')
        finally:
            self.mounts[0].process.send_signal(signal.SIGCONT)
        self.assertEqual(holder.lock(start=120, length=1), 'EIO')
        self.assertEqual(log.ask('write', log.fd, 'late'), 'EIO')
        asker.end()
        holder.ask('close', holder.fd)
        again = self.program(0, 'db-shm')
        self.wait_for('the machine can lock again', lambda: again.lock() == 'OK')

    def test_database_outlives_its_machine(self):
        with subprocess.Popen([sys.executable, '-c', INSERT, self.path(0, 'db')], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as writer:
            self.assertEqual(writer.stdout.readline(), b'committed\n')
            self.mounts[0].end(signal.SIGKILL)
            writer.kill()
        database = sqlite3.connect(self.path(1, 'db'), timeout=cell.PATIENCE_S)
        self.addCleanup(database.close)
        self.assertEqual(database.execute('SELECT count(*) FROM t').fetchone(), (20,))
        self.assertEqual(database.execute('PRAGMA integrity_check').fetchone(), ('ok',))


if __name__ == '__main__':
    cell.main(verbosity=2)
