#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What a mount does without its primary, counted in requests: delegated locks, SQLite's commits, and reads at its own backup."""
import fcntl
import os
import signal
import sqlite3

from harness import cell
from locks_test import Program
from harness.cell import Mounting

COMMITS = 50
PAGE = 4096


class WithoutThePrimary(Mounting):
    """Node 3 is the primary, and the mounts are beside the two backups. One cell serves all steps, because its start costs most."""

    def setUp(self):
        self.programs = []
        super().setUp()
        self.cell_of(3)
        self.volume('v', 'grace = 1s\n')
        self.move('v', 3)
        self.wait_for('three members', lambda: self.members('v') == {1, 2, 3})
        self.here, self.there = (self.mount(node) for node in self.nodes[:2])

    def unmount(self):
        for program in self.programs:
            program.end()
        super().unmount()

    def program(self, mount, name):
        self.programs.append(Program(os.path.join(mount.where, name)))
        return self.programs[-1]

    def requests_for(self, work):
        before = self.here.status()['requests']
        work()
        return self.here.status()['requests'] - before

    def lock_here(self, program, **what):
        """Takes a lock of which the primary knows nothing."""
        def delegated():
            self.assertEqual(program.lock(fcntl.F_UNLCK), 'OK')
            return self.requests_for(lambda: self.assertEqual(program.lock(**what), 'OK')) == 0
        self.wait_for('a lock is granted without a request', delegated)

    def test_all(self):
        for step in (self.commits, self.conflicts, self.deadlock, self.reads, self.failover):
            with self.subTest(step.__name__):
                step()

    def commits(self):
        """With a request for each lock they take 23 and 8; what is left are the changes, 12 and 2."""
        for mode, most in (('DELETE', 13), ('WAL', 3)):
            database = sqlite3.connect(os.path.join(self.here.where, mode), isolation_level=None)
            self.addCleanup(database.close)
            database.executescript(f'PRAGMA journal_mode = {mode}; CREATE TABLE t (a)')
            rounds = []

            def cheap(database=database, rounds=rounds, most=most):
                rounds.append(self.requests_for(lambda: database.executescript('INSERT INTO t VALUES (1);' * COMMITS)))
                return rounds[-1] < most * COMMITS
            self.wait_for(f'a commit with {mode} takes fewer than {most} requests', cheap)
            database.close()
            other = sqlite3.connect(os.path.join(self.there.where, mode))
            self.addCleanup(other.close)
            self.assertEqual(other.execute('SELECT count(*) FROM t').fetchall(), [(len(rounds) * COMMITS,)])
            other.close()

    def conflicts(self):
        holder, neighbour, stranger = (self.program(mount, 'file') for mount in (self.here, self.here, self.there))
        self.lock_here(holder, start=10, length=5)
        self.assertEqual(neighbour.lock(), 'EAGAIN')
        self.assertEqual(neighbour.ask('fcntl', neighbour.fd, fcntl.F_GETLK, fcntl.F_WRLCK, 0, 0),
                         [fcntl.F_WRLCK, os.SEEK_SET, 10, 5, holder.process.pid])
        self.assertEqual(stranger.ask('fcntl', stranger.fd, fcntl.F_GETLK, fcntl.F_WRLCK, 0, 0), [fcntl.F_WRLCK, os.SEEK_SET, 10, 5, 0])
        for waiter in (neighbour, stranger):
            self.lock_here(holder)
            self.assertEqual(waiter.lock(), 'EAGAIN')
            waiter.begin('fcntl', waiter.fd, fcntl.F_SETLKW, fcntl.F_WRLCK, 0, 0)
            self.assertFalse(waiter.has_answer(0.1))
            self.assertEqual(holder.lock(fcntl.F_UNLCK), 'OK')
            self.assertIsInstance(waiter.answer(), list)
            self.assertEqual(holder.lock(), 'EAGAIN')
            self.assertEqual(waiter.lock(fcntl.F_UNLCK), 'OK')

    def deadlock(self):
        """The cycle goes through a delegated file."""
        ours, theirs = self.program(self.here, 'first'), self.program(self.there, 'second')
        self.assertEqual(theirs.lock(), 'OK')
        wanted = {ours: ours.ask('open', os.path.join(self.here.where, 'second')),
                  theirs: theirs.ask('open', os.path.join(self.there.where, 'first'))}
        self.lock_here(ours)
        for program, fd in wanted.items():
            program.begin('fcntl', fd, fcntl.F_SETLKW, fcntl.F_WRLCK, 0, 0)
        loser = self.wait_for('the cycle is seen', lambda: next((one for one in wanted if one.has_answer()), None))
        self.assertEqual(loser.answer(), 'EDEADLK')
        self.assertEqual(loser.lock(fcntl.F_UNLCK), 'OK')
        self.assertIsInstance((theirs if loser is ours else ours).answer(), list)

    def reads(self):
        """The descriptors are writable, which keeps the page cache out of it."""
        writer, reader = (os.open(os.path.join(mount.where, 'data'), os.O_RDWR | os.O_CREAT) for mount in (self.there, self.here))
        for fd in (writer, reader):
            self.addCleanup(os.close, fd)
        os.write(writer, bytes(100 * PAGE))

        def served():
            return [self.good(node, 'volume-state', volume='v')['requests'] for node in self.nodes]

        def read_at_the_backup():
            before = served()
            for page in range(99, 0, -1):
                self.assertEqual(os.pread(reader, PAGE, page * PAGE), bytes(PAGE))
            backup, other, primary = (now - then for now, then in zip(served(), before))
            return backup > 90 and other == 0 and primary < 10
        self.wait_for('the backup answers the reads', read_at_the_backup)
        for version in range(50):
            for fd in (writer, reader):
                data = b'%8d%8d' % (version, fd)
                os.pwrite(fd, data, PAGE)
                self.assertEqual([os.pread(reader, len(data), PAGE) for _ in range(3)], [data] * 3)

    def failover(self):
        holder, stranger = self.program(self.here, 'kept'), self.program(self.there, 'kept')
        self.lock_here(holder)
        self.nodes[2].end(signal.SIGKILL)
        self.assertEqual(stranger.lock(), 'EAGAIN')

        self.lock_here(holder)
        self.here.process.send_signal(signal.SIGSTOP)  # as if partitioned
        try:
            self.assertNotIsInstance(stranger.ask('fcntl', stranger.fd, fcntl.F_SETLKW, fcntl.F_WRLCK, 0, 0), str)
        finally:
            self.here.process.send_signal(signal.SIGCONT)
        self.assertEqual(holder.lock(fcntl.F_RDLCK), 'EIO')
        self.assertEqual(holder.ask('write', holder.fd, 'late'), 'EIO')


if __name__ == '__main__':
    cell.main(verbosity=2)
