#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""After a merge a mount serves the right version, whole: to SQLite connections that go on writing, beside a version that is still open,
from its caches, and of large files. Arguments: Offline, Edge, Calendar, Optimistic (default: three cases; all with PACTFS_SOAK=1).
"""
import contextlib
import itertools
import os
import pathlib
import random
import shutil
import signal
import sqlite3
import sys
import tempfile
import unittest

import shell
import two_sides
from holder import Holder

# What sides 0 and 1 do in the partition. `write` and `read` leave their transaction open.
PLANS = [('delete', 'commit', 'commit'), ('delete', 'write', 'write'), ('delete', 'read', 'commit'), ('delete', 'commit', 'read'),
         ('truncate', 'commit', 'commit'), ('wal', 'commit', 'commit'), ('wal', 'commit', 'write')]
# What the minority does to a file before it removes it. The majority renames it.
VOID_WRITES = {'shredded': 'shred -n 1 -x', 'emptied': 'echo >', 'grown': 'head -c 300000 /dev/urandom >>'}


class Connection:
    def __init__(self, test, path, mode):
        self.holder, self.pending, self.committed = Holder(test, path), [], set()
        self.holder('bool(db := sqlite3.connect(path, isolation_level=None, timeout=0))')
        self.run('pragma synchronous = off')  # so a journal is valid from its first page on
        self.run(f'pragma journal_mode = {mode}')

    def run(self, statement):
        """Whether it worked."""
        return isinstance(self.holder(f'db.execute({statement!r}).fetchall()'), list)

    def read(self):
        return (self.holder('db.in_transaction') or self.run('begin')) and self.run('select * from t')

    def write(self):
        key = os.urandom(8).hex()
        self.pending.append(key)
        return (self.read() and self.run(f"insert into t values ('{key}', zeroblob(3000))")) or self.give_up()

    def commit(self):
        if not (self.write() and self.run('commit')):
            return self.give_up()
        self.committed.update(self.pending)
        return True

    def give_up(self):
        self.run('rollback')
        self.pending.clear()
        return False


class AfterMerge:
    @classmethod
    def setUpClass(cls):
        cls.cell = cls.enterClassContext(two_sides.running(cls.scheme))
        cls.mounts = [user.mount for user in cls.cell.users[:2]]

    def setUp(self):
        self.top = pathlib.Path(tempfile.mkdtemp(prefix='pactfs-after-merge-'))
        self.addCleanup(shutil.rmtree, self.top)

    def rows(self, path):
        with contextlib.closing(sqlite3.connect(path)) as db:
            self.assertEqual(db.execute('pragma integrity_check').fetchall(), [('ok',)], path)
            return {key for key, in db.execute('select k from t')}

    def restart_mounts(self):
        for user in self.cell.users[:2]:
            pid, = user.machine.agents(user.mount)
            two_sides.mm.supervisor.release(pid)
            os.kill(pid, signal.SIGKILL)
            self.assertTrue(two_sides.mm.wait_gone(pid))
            os.statvfs(user.mount)

    def test_no_commit_is_lost(self):
        self.commit_across_a_merge(lambda: None)

    def test_restarted_mounts_lose_no_commit(self):
        self.commit_across_a_merge(self.restart_mounts)

    def commit_across_a_merge(self, after_partition):
        for plan in PLANS:
            folder = self.top / 'databases' / '-'.join(plan)
            folder.mkdir(parents=True)
            with contextlib.closing(sqlite3.connect(folder / 'data.db')) as db:
                db.executescript(f'create table t (k primary key, v); pragma journal_mode = {plan[0]}')
        shell.sh(str(self.top), f'rm -rf {self.mounts[0]}/databases; mv databases {self.mounts[0]}')
        self.cell.barrier()
        connections = {}
        with self.cell.partition():
            for plan, side in itertools.product(PLANS, (0, 1)):
                connections[plan, side] = Connection(self, f'{self.mounts[side]}/databases/{"-".join(plan)}/data.db', plan[0])
                self.cell.expect(f'side {side} of {plan} works', getattr(connections[plan, side], plan[1 + side]))
        after_partition()
        # Each side commits while the other has a journal.
        for side, steps in (0, [Connection.write]), (1, [Connection.commit, Connection.write]), (0, [Connection.commit]), (1, [Connection.commit]):
            self.cell.barrier()
            for plan, step in itertools.product(PLANS, steps):
                step(connections[plan, side])
        with self.subTest('the connection whose version has the name goes on'):
            self.cell.expect('a commit', lambda: any(connections[PLANS[0], side].commit() for side in (0, 1)))
        for connection in connections.values():
            connection.holder.close()
        self.cell.barrier()
        shell.sh(str(self.top), f'cp -r {self.mounts[0]}/databases .')
        for plan in PLANS:
            with self.subTest(plan):
                versions = [self.rows(path) for path in list((self.top / 'databases' / '-'.join(plan)).rglob('*.db')) if path.is_file()]
                for side in 0, 1:
                    self.assertLessEqual(connections[plan, side].committed, set().union(*versions))

    def test_files_are_whole(self):
        large = random.Random(1).randbytes(1_200_001)
        (self.top / 'large').write_bytes(large)
        shell.sh(self.mounts[0], f'echo > open; echo > cached; for name in {" ".join(VOID_WRITES)}; do cp {self.top}/large $name; done')
        self.cell.barrier()
        with self.cell.partition():
            self.cell.let_partition_be_noticed()
            holder = Holder(self, f'{self.mounts[1]}/open')
            holder('os.write(fd, b"short")')
            shell.sh(self.mounts[1], 'echo one > cached')
            shell.sh(self.mounts[0], f'for name in {" ".join(VOID_WRITES)}; do mv $name $name.kept; done; echo two > cached; cp {self.top}/large open')
            shell.sh(self.mounts[1], 'chmod 600 cached; sync cached; cat cached cached')
            for name, command in VOID_WRITES.items():
                shell.sh(self.mounts[1], f'{command} {name}; rm {name}')
        self.cell.barrier()
        with self.subTest('the first read'):
            self.assertEqual(shell.sh(self.mounts[1], 'cat cached'), b'two\n')
        with self.subTest('beside an open version'):
            reader = Holder(self, f'{self.mounts[1]}/open')
            self.assertEqual(reader('mmap.mmap(fd, 0)[:5]'), large[:5])
            self.assertEqual(holder('mmap.mmap(fd, 0)[:]'), b'short')
            self.assertEqual(reader('os.copy_file_range(fd, os.open(path + "-copy", os.O_WRONLY | os.O_CREAT), 99)'), 99)
            reader.close()
        holder.close()
        for name, mount in itertools.product(VOID_WRITES, self.mounts):
            with self.subTest(name):
                shell.sh(mount, f'cmp {name}.kept {self.top}/large')


class Offline(AfterMerge, unittest.TestCase):
    scheme = 'offline'


class Edge(AfterMerge, unittest.TestCase):
    scheme = 'edge'


class Calendar(AfterMerge, unittest.TestCase):
    scheme = 'calendar'


class Optimistic(AfterMerge, unittest.TestCase):
    scheme = 'available-optimistic'


if __name__ == '__main__':
    if two_sides.why_not():
        print(f'skipped: {two_sides.why_not()}')
        sys.exit(77)
    QUICK = ['Offline.test_no_commit_is_lost', 'Optimistic.test_no_commit_is_lost', 'Edge.test_files_are_whole']
    two_sides.mm.main(defaultTest=None if os.environ.get('PACTFS_SOAK') else QUICK, warnings='ignore')
