#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The conformance suite, the random tester, git and SQLite on a volume with data = chunks. Runs with PACTFS_SOAK=1 only."""
import contextlib
import os
import random
import sqlite3
import subprocess

from harness import cell
from chunk_repair_test import SOAK, Repairing
from chunks_test import MIB, piece, write

PROGRAMS = os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), 'programs')
MAY_SKIP = ('times/birth time', 'open/O_TMPFILE and linkat', 'open/O_TMPFILE with O_EXCL')
RACES = 'stale/'  # this topic takes as long as all others
GIT = ('git', '-c', 'user.name=test', '-c', 'user.email=test@example.org', '-c', 'core.fsync=all', '-c', 'core.compression=0')
ROWS = 4000


@SOAK
class Programs(Repairing):
    def begin(self, *keys):
        """The folder of a mount that writes directly."""
        self.cell_on_disks(4, 800)
        probe = self.create(*keys)
        self.wait_for('a direct write', lambda: write(probe, 0, 1) or self.mounts[0].status()['direct_bytes_written'])
        os.unlink(probe)
        return self.mounts[0].where

    def succeeds(self, *words):
        """The programs of other suites run their short versions."""
        environment = {**os.environ, 'HOME': self.top, 'PACTFS_BIGDIR_ENTRIES': '1000'}
        del environment['PACTFS_SOAK']
        done = subprocess.run(words, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors='replace', check=False)
        self.assertEqual(done.returncode, 0, done.stdout[-4000:])
        return done.stdout

    def assert_direct(self, mount, direction, least):
        self.assertGreater(mount.status()[f'direct_bytes_{direction}'], least)

    def test_posix(self):
        skips = [word for case in MAY_SKIP for word in ('--may-skip', case)]
        topics = {case.split('/')[0] + '/' for case in self.succeeds(os.environ['POSIX'], '--list').splitlines()} - {RACES}
        print(self.succeeds(os.environ['POSIX'], *skips, self.begin(), *topics).splitlines()[-1])
        self.assert_direct(self.mounts[0], 'written', 2 * MIB)

    def test_posix_races(self):
        print(self.succeeds(os.environ['POSIX'], self.begin(), RACES).splitlines()[-1])

    def fsx(self, *keys):
        """Its files are so large that most of them lie in chunks, and their small writes so many that they migrate meanwhile."""
        where, seed = self.begin(*keys), os.environ.get('PACTFS_SEED', str(random.randrange(1 << 32)))
        print(self.succeeds(os.environ['FSX'], '--large', '--ops', '4000', '--seed', seed, '--files', '3', '--size', str(12 * MIB), f'{where}/f'))
        for direction in 'read', 'written':
            self.assert_direct(self.mounts[0], direction, 20 * MIB)
        self.pactfs(self.nodes[0], 'scrub', 'v', says=['clean'])

    def test_fsx_with_write_back(self):
        self.fsx()

    def test_fsx_without_caches(self):
        self.fsx('access=remote')

    def test_git(self):
        self.succeeds(f'{PROGRAMS}/git.sh', self.begin())

    def test_git_with_large_files(self):
        where = self.begin()
        self.succeeds(*GIT, 'init', '-q', f'{where}/large')
        for number in range(4):
            write(f'{where}/large/file{number % 2}', 3 * number, 6)
            self.succeeds(*GIT, '-C', f'{where}/large', 'add', '.')
            self.succeeds(*GIT, '-C', f'{where}/large', 'commit', '-q', '-m', str(number))
        self.succeeds(*GIT, 'clone', '-q', '--no-local', f'{where}/large', f'{where}/large-clone')
        other = self.mount(self.nodes[1])
        for name in 'large', 'large-clone':
            self.succeeds(*GIT, '-C', f'{other.where}/{name}', 'fsck', '--full', '--strict')
            self.assertEqual(self.succeeds(*GIT, '-C', f'{other.where}/{name}', 'status', '--porcelain'), '')
        self.assert_direct(other, 'read', 10 * MIB)

    def test_sqlite(self):
        self.succeeds(f'{PROGRAMS}/sqlite.py', self.begin())

    def test_sqlite_with_a_large_database(self):
        """A database of 32 MB arrives in chunks; two machines then change its pages in turn."""
        where, chance = self.begin(), random.Random(1)
        rows = {number: piece(number)[:8000] for number in range(ROWS)}
        with contextlib.closing(sqlite3.connect(f'{self.top}/large.db')) as db, db:
            db.execute('create table t (id integer primary key, body blob)')
            db.executemany('insert into t values (?, ?)', rows.items())
        self.succeeds('dd', f'if={self.top}/large.db', f'of={where}/large.db', 'bs=1M', 'conv=fsync')
        self.assert_direct(self.mounts[0], 'written', 30 * MIB)
        places = [where, self.mount(self.nodes[1]).where]
        for turn in range(60):
            changed = {chance.randrange(ROWS): chance.randbytes(chance.randrange(20000)) for _ in range(5)}
            with contextlib.closing(sqlite3.connect(f'{places[turn % 2]}/large.db')) as db, db:
                db.executemany('replace into t values (?, ?)', changed.items())
            rows.update(changed)
        with contextlib.closing(sqlite3.connect(f'{self.mount(self.nodes[2]).where}/large.db')) as db:
            self.assertEqual(db.execute('pragma integrity_check').fetchall(), [('ok',)])
            self.assertTrue(dict(db.execute('select * from t')) == rows)


if __name__ == '__main__':
    cell.main()
