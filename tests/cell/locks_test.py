#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Locks hold among the programs of several mounts, and outlive the primary; appends, SQLite and git rely on that.

PACTFS_SOAK=n: 10,000 n lines, 100 n rounds.
"""
import fcntl
import json
import os
import select
import signal
import sqlite3
import subprocess
import sys
import time

from harness import cell
from harness.cell import Mounting

SOAK = int(os.environ.get('PACTFS_SOAK') or 0)
OFD_GET, OFD_SET, OFD_WAIT = 36, 37, 38  # F_OFD_*: the module has no names for them
HERE = os.path.dirname(os.path.abspath(__file__))
APPEND = '''
import os, sys
fd = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o644)
for i in range(int(sys.argv[3])):
    os.write(fd, f"{sys.argv[2]} {i}\\n".encode())
'''
COUNT = '''
import sqlite3, sys
db = sqlite3.connect(sys.argv[1], timeout=60, isolation_level=None)
for i in range(int(sys.argv[3])):
    db.execute('BEGIN IMMEDIATE')
    n = db.execute('SELECT n FROM counter').fetchone()[0]
    db.execute('UPDATE counter SET n = ?', (n + 1,))
    db.execute('INSERT INTO rows VALUES (?, ?)', (sys.argv[2], i))
    db.execute('COMMIT')
'''


class Program:
    """A locker.py. ask() waits for the outcome, begin() does not."""

    def __init__(self, path):
        self.process = subprocess.Popen([sys.executable, os.path.join(HERE, 'locker.py')], stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, text=True)
        self.fd = self.ask('open', path)

    def begin(self, *words):
        self.process.stdin.write(json.dumps(words) + '\n')
        self.process.stdin.flush()

    def has_answer(self, seconds=0):
        return bool(select.select([self.process.stdout], [], [], seconds)[0])

    def answer(self, seconds=30):
        assert self.has_answer(seconds), 'no outcome'
        return json.loads(self.process.stdout.readline())

    def ask(self, *words):
        self.begin(*words)
        return self.answer()

    def lock(self, kind=fcntl.F_WRLCK, start=0, length=0, command=fcntl.F_SETLK):
        outcome = self.ask('fcntl', self.fd, command, kind, start, length)
        return outcome if isinstance(outcome, str) else 'OK'

    def end(self):
        self.process.kill()
        self.process.wait(30)
        self.process.stdin.close()
        self.process.stdout.close()


class Locks(Mounting):
    contract = 'grace = 1s'

    def setUp(self):
        self.programs = []
        super().setUp()
        self.cell_of(3)
        self.volume('v', self.contract)
        for node in self.nodes[:2]:
            self.mount(node)

    def unmount(self):
        for program in self.programs:
            program.end()
        super().unmount()

    def program(self, number, name='file'):
        program = Program(os.path.join(self.mounts[number].where, name))
        self.programs.append(program)
        return program

    def test_all_kinds(self):
        """Everything that fcntl(2) and flock(2) promise, with one program on each mount."""
        a, b = self.program(0), self.program(1)
        # ranges
        self.assertEqual(a.lock(start=10, length=10), 'OK')
        self.assertEqual(b.lock(start=19, length=1), 'EAGAIN')
        self.assertEqual(b.lock(start=20), 'OK')
        self.assertEqual(b.lock(fcntl.F_RDLCK, start=0, length=10), 'OK')
        found = b.ask('fcntl', b.fd, fcntl.F_GETLK, fcntl.F_WRLCK, 0, 0)
        self.assertEqual(found[:4], [fcntl.F_WRLCK, os.SEEK_SET, 10, 10])
        self.assertEqual(b.lock(fcntl.F_UNLCK), 'OK')
        # a wait
        b.begin('fcntl', b.fd, fcntl.F_SETLKW, fcntl.F_WRLCK, 0, 0)
        self.assertFalse(b.has_answer(0.2))
        self.assertEqual(a.lock(fcntl.F_UNLCK), 'OK')
        self.assertIsInstance(b.answer(), list)
        # interrupted
        a.ask('alarm', 0.2)
        self.assertEqual(a.lock(command=fcntl.F_SETLKW), 'EINTR')
        self.assertEqual(b.lock(fcntl.F_UNLCK), 'OK')
        self.assertEqual(b.lock(), 'OK')  # a has not got it after all
        self.assertEqual(b.lock(fcntl.F_UNLCK), 'OK')
        # a circle
        self.assertEqual(a.lock(length=1), 'OK')
        self.assertEqual(b.lock(start=1, length=1), 'OK')
        a.begin('fcntl', a.fd, fcntl.F_SETLKW, fcntl.F_WRLCK, 1, 1)
        b.begin('fcntl', b.fd, fcntl.F_SETLKW, fcntl.F_WRLCK, 0, 1)
        self.wait_for('the circle is seen', lambda: a.has_answer() or b.has_answer())
        loser, winner = (a, b) if a.has_answer() else (b, a)  # whoever came second
        self.assertEqual(loser.answer(), 'EDEADLK')
        self.assertFalse(winner.has_answer(0.1))
        self.assertEqual(loser.lock(fcntl.F_UNLCK), 'OK')
        self.assertIsInstance(winner.answer(), list)
        self.assertEqual(winner.lock(fcntl.F_UNLCK), 'OK')
        self.assertEqual(a.lock(), 'OK')
        self.closing(a, b)
        self.whole_files(a, b)

    def closing(self, a, b):
        """Closing one descriptor of a file gives back all that a process has on it; but not what the open file has."""
        # close
        second = a.ask('open', os.path.join(self.mounts[0].where, 'file'))
        self.assertEqual(b.lock(), 'EAGAIN')
        a.ask('close', second)
        self.assertEqual(b.lock(), 'OK')
        self.assertEqual(b.lock(fcntl.F_UNLCK), 'OK')
        # locks of an open file
        self.assertEqual(a.lock(command=OFD_SET), 'OK')
        second = a.ask('open', os.path.join(self.mounts[0].where, 'file'))
        third = a.ask('dup', a.fd)
        a.ask('close', second)
        a.ask('close', a.fd)
        self.assertEqual(b.lock(command=OFD_SET), 'EAGAIN')
        self.assertEqual(b.ask('fcntl', b.fd, OFD_GET, fcntl.F_RDLCK, 0, 0)[0], fcntl.F_WRLCK)
        a.ask('close', third)
        self.wait_for('the open file is gone', lambda: b.lock(command=OFD_SET) == 'OK')
        self.assertEqual(b.lock(fcntl.F_UNLCK, command=OFD_SET), 'OK')
        a.fd = a.ask('open', os.path.join(self.mounts[0].where, 'file'))

    def whole_files(self, a, b):
        # flock
        self.assertIsNone(a.ask('flock', a.fd, fcntl.LOCK_SH))
        self.assertIsNone(b.ask('flock', b.fd, fcntl.LOCK_SH))
        self.assertEqual(b.ask('flock', b.fd, fcntl.LOCK_EX | fcntl.LOCK_NB), 'EAGAIN')
        self.assertEqual(b.lock(), 'OK')  # the two kinds know nothing of each other
        b.begin('flock', b.fd, fcntl.LOCK_EX)
        self.assertFalse(b.has_answer(0.2))
        a.end()  # killed: what it had goes
        self.assertIsNone(b.answer())

    def test_primary_killed(self):
        """Locks outlive the primary; so does who waits. A machine that is gone gives its own to others."""
        primary = self.good(self.nodes[2], 'volume-show', volume='v')['view']['primary']
        if primary != 3:
            self.move('v', 3)
            self.wait_for('the primary is node 3', lambda: self.good(self.nodes[0], 'volume-show', volume='v')['view']['primary'] == 3)
        a, b, c = self.program(0), self.program(1), self.program(1)
        self.assertEqual(a.lock(), 'OK')
        b.begin('fcntl', b.fd, fcntl.F_SETLKW, fcntl.F_WRLCK, 0, 0)
        self.assertFalse(b.has_answer(0.2))
        self.nodes[2].end(signal.SIGKILL)
        self.assertEqual(c.lock(fcntl.F_RDLCK), 'EAGAIN')
        self.assertFalse(b.has_answer(0))
        self.assertEqual(a.lock(fcntl.F_UNLCK), 'OK')
        self.assertIsInstance(b.answer(), list)
        self.assertEqual(a.lock(), 'EAGAIN')
        a.begin('fcntl', a.fd, fcntl.F_SETLKW, fcntl.F_WRLCK, 0, 0)
        self.assertFalse(a.has_answer(0.2))
        self.mounts[1].process.send_signal(signal.SIGSTOP)  # as if cut off
        began = time.monotonic()
        self.assertIsInstance(a.answer(), list)
        print(f'the lock of a machine that is silent was given to another after {time.monotonic() - began:.1f} s', end=' ')
        self.mounts[1].process.send_signal(signal.SIGCONT)
        self.assertEqual(b.ask('write', b.fd, 'late'), 'EIO')
        self.assertEqual(a.ask('write', a.fd, 'mine'), 4)
        self.assertEqual(os.stat(os.path.join(self.mounts[1].where, 'file')).st_size, 4)  # else its kernel has nothing to copy
        for change in (('posix_fallocate', b.fd, 0, 100), ('ftruncate', b.fd, 1), ('copy_file_range', b.fd, b.fd, 2, 0, 2)):
            self.assertEqual(b.ask(*change), 'EIO', change)
        self.assertEqual(b.lock(fcntl.F_RDLCK), 'EIO')
        self.assertEqual(b.lock(fcntl.F_UNLCK), 'EIO')
        self.assertEqual(b.lock(), 'EAGAIN')

    def run_all(self, script, arguments):
        """One python for each list of arguments, all at once."""
        running = [subprocess.Popen([sys.executable, '-c', script, *map(str, words)]) for words in arguments]
        try:
            for process in running:
                self.assertEqual(process.wait(3600 if SOAK else 100), 0)
        finally:
            for process in running:
                process.kill()
                process.wait(30)

    def test_appends(self):
        """Eight programs on four mounts: every line is there once, and whole."""
        for node in self.nodes[:2]:
            self.mount(node)
        lines = 1250 * SOAK or 250
        self.run_all(APPEND, [(os.path.join(self.mounts[i % 4].where, 'lines'), i, lines) for i in range(8)])
        with open(os.path.join(self.mounts[0].where, 'lines'), encoding='utf-8') as file:
            found = sorted(file.read().splitlines())
        self.assertEqual(found, sorted(f'{i} {k}' for i in range(8) for k in range(lines)))

    def test_sqlite(self):
        """Two programs on two mounts count in one database (with a rollback journal)."""
        rounds = 50 * SOAK or 15
        where = [os.path.join(mount.where, 'db') for mount in self.mounts]
        database = sqlite3.connect(where[0])
        database.executescript('CREATE TABLE counter (n); INSERT INTO counter VALUES (0); CREATE TABLE rows (who, n);')
        database.close()
        self.run_all(COUNT, [(where[i], i, rounds) for i in range(2)])
        database = sqlite3.connect(where[1])
        self.assertEqual(database.execute('PRAGMA integrity_check').fetchall(), [('ok',)])
        self.assertEqual(database.execute('SELECT n FROM counter').fetchone()[0], 2 * rounds)
        self.assertEqual(database.execute('SELECT count(DISTINCT who || " " || n) FROM rows').fetchone()[0], 2 * rounds)
        database.close()

    def git(self, number, *words, good=True):
        environment = dict(os.environ, HOME=self.top, GIT_AUTHOR_NAME='a', GIT_AUTHOR_EMAIL='a@b', GIT_COMMITTER_NAME='a',
                           GIT_COMMITTER_EMAIL='a@b', GIT_CONFIG_COUNT='1', GIT_CONFIG_KEY_0='safe.directory', GIT_CONFIG_VALUE_0='*')
        done = subprocess.run(['git', '-C', os.path.join(self.mounts[number].where, 'work'), *words], env=environment,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60, check=False)
        if good:
            self.assertEqual(done.returncode, 0, done.stdout)
        return done

    def test_git(self):
        """Commits from two mounts in turn, and at once: git keeps itself apart by lock files, which O_EXCL has to make once."""
        rounds = 50 * SOAK or 4
        os.mkdir(os.path.join(self.mounts[0].where, 'work'))
        self.git(0, 'init', '-q')
        for i in range(2 * rounds):
            with open(os.path.join(self.mounts[i % 2].where, 'work', f'f{i}'), 'w', encoding='utf-8') as file:
                file.write(str(i))
            self.git(i % 2, 'add', f'f{i}')
            self.git(i % 2, 'commit', '-q', '-m', str(i))
        self.assertEqual(len(self.git(0, 'log', '--oneline').stdout.splitlines()), 2 * rounds)
        self.git(1, 'fsck', '--strict')
        self.assertEqual(self.git(0, 'status', '--porcelain').stdout, '')


class Leases(Locks):
    """The same where the replicas remember nothing of those who have locks."""
    contract = 'server = stateless'
    if not SOAK:
        test_appends = test_sqlite = test_git = None


if __name__ == '__main__':
    cell.main(verbosity=2)
