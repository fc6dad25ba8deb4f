#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Both sides of a partition change git repositories and SQLite databases. Afterwards each side's version opens, passes the program's own
check, and is exactly what that side had. With PACTFS_SOAK=1 each has 50 MB. Arguments: as for unittest, such as Edge.
"""
import os
import pathlib
import random
import shutil
import subprocess
import sys
import tempfile
import unittest

import shell
import two_sides
from programs import GIT

SIZE = 50_000_000 if os.environ.get('PACTFS_SOAK') else 300_000
FILES, ROW_BYTES = 50 if os.environ.get('PACTFS_SOAK') else 4, 1000
REPOSITORIES = ('commit', 'repack')
# Each connection of a database begins with these lines. `wal` leaves its changes in the write-ahead log; `open` stays open during the merge.
DATABASES = {'journal': '', 'open': '', 'wal': '.dbconfig no_ckpt_on_close on\npragma locking_mode = exclusive;\npragma journal_mode = wal;\n'}
DIGEST = '.sha3sum\n'


def sqlite(folder, script):
    """The last line that it prints."""
    return shell.sh(folder, f'sqlite3 -bail data.db <<END\n{script}END').decode().splitlines()[-1]


def change_rows(side):
    """Pages all over the file, and new ones at its end."""
    return (f'update t set body = randomblob({ROW_BYTES}) where rowid % 97 = {side + 1};\n'
            f'insert into t values (randomblob({20_000 * (side + 1)}));\n')


def make_templates(top):
    rng = random.Random(1)
    os.mkdir(f'{top}/commit')
    for number in range(FILES):
        pathlib.Path(f'{top}/commit/{number}').write_bytes(rng.randbytes(SIZE // FILES))
    shell.sh(f'{top}/commit', f'{GIT} init -q --template= .; {GIT} config core.compression 0; {GIT} add .; {GIT} commit -qm first; cp -a . ../repack')
    for name in DATABASES:
        os.mkdir(f'{top}/{name}')
        sqlite(f'{top}/{name}', f'create table t (body blob);\nwith recursive n(i) as (select 1 union all select i + 1 from n where i < {SIZE // ROW_BYTES})'
                                f' insert into t select randomblob({ROW_BYTES}) from n;\nselect 1;\n')


class BothSides:
    def setUp(self):
        self.top = tempfile.mkdtemp(prefix='pactfs-both-sides-')
        self.addCleanup(shutil.rmtree, self.top)
        self.states = {name: [] for name in (*REPOSITORIES, *DATABASES)}  # of each side: its last commit, or the digest of its rows

    def work(self, side, mount):
        """Returns the SQLite process that is still connected."""
        for name in REPOSITORIES:
            repack = f'{GIT} repack -adq --window=0;' if name == 'repack' and side else ''
            script = f'echo {side} > 0; echo {side} > new-{side}; {GIT} add 0 new-{side}; {GIT} commit -qm {side}; {repack} {GIT} rev-parse HEAD'
            self.states[name].append(shell.sh(f'{mount}/work/{name}', script).decode().strip())
        for name in DATABASES.keys() - {'open'}:
            self.states[name].append(sqlite(f'{mount}/work/{name}', DATABASES[name] + change_rows(side) + DIGEST))
        child = shell.start(shell.script_words(f'{mount}/work/open', 'exec sqlite3 -bail data.db'), stdin=subprocess.PIPE)
        self.addCleanup(child.kill)
        child.stdin.write(f'{change_rows(side)}{DIGEST}'.encode())
        child.stdin.flush()
        self.states['open'].append(child.stdout.readline().decode().strip())
        return child

    def commit_after_merge(self, side, child):
        """SQLite refuses to write to a database that was renamed, as the conflict copy is; that version stays as it was."""
        child.stdin.write((change_rows(side) + DIGEST).encode())
        try:
            self.states['open'][side] = shell.finish(child, 'sqlite3').decode().strip()
        except shell.Failed as failure:
            with self.subTest('the open connection', side=side):
                self.assertIn('readonly database', failure.said)

    def test_both_versions_are_intact(self):
        os.mkdir(f'{self.top}/work')
        make_templates(f'{self.top}/work')
        with two_sides.running(self.scheme) as cell:
            shell.sh(self.top, f'cp -a work {cell.users[0].mount}; rm -r work')
            cell.barrier()
            with cell.partition():
                connections = [self.work(side, user.mount) for side, user in enumerate(cell.users[:2])]
            cell.barrier()
            for side, child in enumerate(connections):
                self.commit_after_merge(side, child)
                cell.barrier()
            listed = [line['path'] or '' for line in cell.conflicts()]
            with cell.partition():
                for side, user in enumerate(cell.users[:2]):
                    shell.sh(self.top, f'cp -r {user.mount}/work {side}')
        shell.sh(self.top, 'diff -rq 0 1')
        for name, states in self.states.items():
            with self.subTest(name):
                folder = pathlib.Path(f'{self.top}/0/{name}')
                self.assertCountEqual((self.repositories if name in REPOSITORIES else self.databases)(folder), states, os.listdir(folder))
                self.assertTrue(any(path.startswith(f'/work/{name}/') for path in listed), listed)

    def repositories(self, folder):
        self.assertEqual(sorted(path.read_text() for path in folder.glob('0*')), ['0\n', '1\n'])
        self.assertEqual(sorted(path.name for path in folder.glob('new-*')), ['new-0', 'new-1'])
        for path in folder.glob('.git*'):
            git = f"{GIT} --git-dir '{path}'"
            yield shell.sh(folder, f'{git} fsck --strict --no-dangling >&2; {git} diff-index --cached --exit-code HEAD; '
                                   f'{git} rev-parse HEAD').decode().strip()

    def databases(self, folder):
        for path in [path for path in folder.rglob('*') if path.is_file() and not path.name.endswith(('-wal', '-shm', '-journal'))]:
            verdict, digest = shell.sh(folder, f"sqlite3 '{path}' 'pragma integrity_check(1)' .sha3sum").decode().rsplit(maxsplit=1)
            self.assertEqual(verdict, 'ok', path)
            yield digest


class Offline(BothSides, unittest.TestCase):
    scheme = 'offline'


class Edge(BothSides, unittest.TestCase):
    scheme = 'edge'


class Calendar(BothSides, unittest.TestCase):
    scheme = 'calendar'


class Optimistic(BothSides, unittest.TestCase):
    scheme = 'available-optimistic'


if __name__ == '__main__':
    if two_sides.why_not('git', 'sqlite3'):
        print(f'skipped: {two_sides.why_not("git", "sqlite3")}')
        sys.exit(77)
    unittest.main(warnings='ignore')  # machines.py ends nodes by their ids, which Popen does not notice
