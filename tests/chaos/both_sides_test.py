#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Both sides of a partition change git repositories and SQLite databases. Afterwards each side's version opens, passes the program's own
check, and is exactly what that side had. With PACTFS_SOAK=1 each has 50 MB. A file that stays open meanwhile stays with its side's
version in every system call. Arguments: Offline, Edge, EdgeWriteBack, Calendar, Optimistic (default: Offline, and one case of Edge).
"""
import contextlib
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
from holder import Holder
from programs import GIT

SIZE = 50_000_000 if os.environ.get('PACTFS_SOAK') else 300_000
FILES, ROW_BYTES = 50 if os.environ.get('PACTFS_SOAK') else 4, 1000
REPOSITORIES = ('commit', 'repack')
BARE = 'bare'  # each side pushes to it, and one collects garbage
# Each connection of a database begins with these lines. `wal` leaves its changes in the write-ahead log; `open` stays open during the merge.
DATABASES = {'journal': '', 'open': '', 'wal': '.dbconfig no_ckpt_on_close on\npragma locking_mode = exclusive;\npragma journal_mode = wal;\n'}
# In WAL mode, and open during the merge. A connection that closes removes the log by its name. The number is the side that closes first.
OPEN_LOGS = {'log-0': 0, 'log-1': 1}
DIGEST = '.sha3sum\n'
# What a program sees of its open file. Each is the first use of a descriptor after the merge.
VIEWS = {'fstat': 'b"%d" % os.fstat(fd).st_size', 'end': 'b"%d" % os.lseek(fd, 0, os.SEEK_END)', 'hole': 'b"%d" % os.lseek(fd, 0, os.SEEK_HOLE)',
         'number': 'b"%d" % os.fstat(fd).st_ino', 'read': 'os.pread(fd, 99, 0)', 'mmap': 'mmap.mmap(fd, 0)[:]',
         'copy': '[(os.copy_file_range(fd, to, 5, 0, 0), os.pread(to, 99, 0), os.close(to))[1] for to in [os.open(f"{path}.{os.getpid()}", os.O_RDWR | os.O_CREAT)]][0]',
         'lock': 'fcntl.lockf(fd, fcntl.LOCK_EX)'}
CONTENTS = (b'short', b'the longer version')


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
    shell.sh(top, f'{GIT} clone -q --bare --no-hardlinks --template= commit {BARE}/r')
    for name in (*DATABASES, *OPEN_LOGS):
        os.mkdir(f'{top}/{name}')
        sqlite(f'{top}/{name}', f'create table t (body blob);\nwith recursive n(i) as (select 1 union all select i + 1 from n where i < {SIZE // ROW_BYTES})'
                                f' insert into t select randomblob({ROW_BYTES}) from n;\n'
                                f'pragma journal_mode = {"wal" if name in OPEN_LOGS else "delete"};\n')


class BothSides:
    keys = ()

    def setUp(self):
        self.top = tempfile.mkdtemp(prefix='pactfs-both-sides-')
        self.addCleanup(shutil.rmtree, self.top)
        self.states = {name: [] for name in (*REPOSITORIES, BARE, *DATABASES, *OPEN_LOGS)}  # of each side: its last commit, or the digest of its rows

    def work(self, side, mount):
        """Returns the SQLite processes that are still connected, by their database."""
        for name in REPOSITORIES:
            repack = f'{GIT} repack -adq --window=0;' if name == 'repack' and side else ''
            script = f'echo {side} > 0; echo {side} > new-{side}; {GIT} add 0 new-{side}; {GIT} commit -qm {side}; {repack} {GIT} rev-parse HEAD'
            self.states[name].append(shell.sh(f'{mount}/work/{name}', script).decode().strip())
        collect = f'{GIT} -C ../{BARE}/r -c pack.window=0 gc -q;' * side
        self.states[BARE].append(shell.sh(f'{mount}/work/commit', f'{GIT} push -q ../{BARE}/r HEAD; {collect} {GIT} rev-parse HEAD').decode().strip())
        for name in DATABASES.keys() - {'open'}:
            self.states[name].append(sqlite(f'{mount}/work/{name}', DATABASES[name] + change_rows(side) + DIGEST))
        return {name: self.connect(side, mount, name) for name in ('open', *OPEN_LOGS)}

    def connect_to(self, folder, script):
        """The SQLite process, and its first line."""
        child = shell.start(shell.script_words(folder, 'exec sqlite3 -bail data.db'), stdin=subprocess.PIPE)
        self.addCleanup(child.kill)
        child.stdin.write(script.encode())
        child.stdin.flush()
        return child, child.stdout.readline().decode().strip()

    def connect(self, side, mount, name):
        child, digest = self.connect_to(f'{mount}/work/{name}', change_rows(side) + DIGEST)
        self.states[name].append(digest)
        return child

    def commit_after_merge(self, side, child):
        """Whether it could. SQLite refuses to write to a database that was renamed, as the conflict copy is; that version stays as it was."""
        child.stdin.write((change_rows(side) + DIGEST).encode())
        try:
            self.states['open'][side] = shell.finish(child, 'sqlite3').decode().strip()
            return True
        except shell.Failed as failure:
            with self.subTest('the open connection', side=side):
                self.assertIn('readonly database', failure.said)
            return False

    def hold_files(self, cell):
        """{(view, last, side): (program, what it sees)}. The side `last` writes last, and so keeps the name."""
        held = {}
        for view, expression in VIEWS.items():
            for last in 0, 1:
                for side in 1 - last, last:
                    holder = Holder(self, f'{cell.users[side].mount}/held/{view}/{last}')
                    holder(f'os.pwrite(fd, {CONTENTS[side]}, 0)')
                    held[view, last, side] = holder, None if view in ('copy', 'lock') else holder(expression)
        return held

    def check_held_files(self, cell, held):
        for (view, last, side), (holder, before) in held.items():
            with self.subTest(view, last=last, side=side):
                folder = f'{cell.users[side].mount}/held/{view}'
                self.assertEqual(shell.sh(folder, f'cat {last}; stat -c %s {last}'), CONTENTS[last] + b'%d\n' % len(CONTENTS[last]))
                self.assertEqual(holder(VIEWS[view]), CONTENTS[side][:5] if view == 'copy' else before)
                if view == 'lock':
                    rival = Holder(self, f'{folder}/{last}')
                    self.assertEqual(rival('fcntl.lockf(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)'), 'EAGAIN' if side == last else None)
                    rival.close()
                holder('os.pread(fd, 1, 0)')
                self.assertEqual(holder('os.stat(path).st_size, os.path.samestat(os.stat(path), os.fstat(fd))'), (len(CONTENTS[last]), side == last))
            holder.close()

    def test_both_versions_are_intact(self):
        os.mkdir(f'{self.top}/work')
        make_templates(f'{self.top}/work')
        with two_sides.running(self.scheme, self.keys) as cell:
            shell.sh(self.top, f'cp -a work {cell.users[0].mount}; rm -r work')
            shell.sh(cell.users[0].mount, f'for view in {" ".join(VIEWS)}; do mkdir -p held/$view; echo > held/$view/0; echo > held/$view/1; done')
            cell.barrier()
            with cell.partition():
                held = self.hold_files(cell)
                connections = [self.work(side, user.mount) for side, user in enumerate(cell.users[:2])]
            cell.barrier()
            self.check_held_files(cell, held)
            committed = []
            for turn in 0, 1:
                committed.append(self.commit_after_merge(turn, connections[turn]['open']))
                for name, first in OPEN_LOGS.items():
                    shell.finish(connections[first ^ turn][name], 'sqlite3')
                cell.barrier()
            with self.subTest('the connection whose version keeps the name goes on'):
                self.assertCountEqual(committed, [False, True])
            listed = [line['path'] or '' for line in cell.conflicts()]
            with cell.partition():
                for side, user in enumerate(cell.users[:2]):
                    shell.sh(self.top, f'cp -r {user.mount}/work {side}')
        shell.sh(self.top, 'diff -rq 0 1')
        for name, states in self.states.items():
            with self.subTest(name):
                folder = pathlib.Path(f'{self.top}/0/{name}')
                versions = self.repositories if name in REPOSITORIES else self.bare_repositories if name == BARE else self.databases
                self.assertCountEqual(versions(folder), states, os.listdir(folder))
                self.assertTrue(any(path.startswith(f'/work/{name}/') for path in listed), listed)

    def test_an_idle_connection_overwrites_no_commit(self):
        with two_sides.running(self.scheme, self.keys) as cell:
            mounts = [user.mount for user in cell.users[:2]]
            for side in 0, 1:
                shell.sh(mounts[0], f'mkdir -p idle/{side}')
                sqlite(f'{mounts[0]}/idle/{side}', 'create table t (body);\npragma journal_mode = wal;\n')
            cell.barrier()
            idle = [self.connect_to(f'{mounts[side]}/idle/{side}', 'select count(*) from t;\n')[0] for side in (0, 1)]
            cell.barrier()
            with cell.partition():
                for side in 0, 1:
                    cell.expect('the other side commits', lambda side=side: self.commits(f'{mounts[1 - side]}/idle/{side}'))
            cell.barrier()
            for child in idle:
                child.stdin.write(b"insert into t values ('idle');\n")
                child.stdin.flush()
            for child in idle:
                with contextlib.suppress(shell.Failed):  # it may have lost its locks
                    shell.finish(child, 'sqlite3')
            cell.barrier()
            shell.sh(self.top, f'cp -r {mounts[0]}/idle .')
        for side in 0, 1:
            with self.subTest(idle=side):
                self.assertIn(b'other', shell.sh(f'{self.top}/idle/{side}', "find -name '*.db' -type f -exec sqlite3 {} 'select * from t' ';'"))

    def commits(self, folder):
        with contextlib.suppress(shell.Failed):  # until the lock of a machine that is cut off has ended
            return sqlite(folder, "insert into t values ('other');\nselect 1;\n")

    def repositories(self, folder):
        self.assertEqual(sorted(path.read_text() for path in folder.glob('0*')), ['0\n', '1\n'])
        self.assertEqual(sorted(path.name for path in folder.glob('new-*')), ['new-0', 'new-1'])
        for path in folder.glob('.git*'):
            git = f"{GIT} --git-dir '{path}'"
            yield shell.sh(folder, f'{git} fsck --strict --no-dangling >&2; {git} diff-index --cached --exit-code HEAD; '
                                   f'{git} rev-parse HEAD').decode().strip()

    def bare_repositories(self, folder):
        for path in folder.iterdir():
            yield shell.sh(path, f'{GIT} fsck --strict --no-dangling >&2; {GIT} rev-parse HEAD').decode().strip()

    def databases(self, folder):
        for path in [path for path in folder.rglob('*') if path.is_file() and not path.name.endswith(('-wal', '-shm', '-journal'))]:
            verdict, digest = shell.sh(folder, f"sqlite3 '{path}' 'pragma integrity_check(1)' .sha3sum").decode().rsplit(maxsplit=1)
            self.assertEqual(verdict, 'ok', path)
            yield digest


class Offline(BothSides, unittest.TestCase):
    scheme = 'offline'


class Edge(BothSides, unittest.TestCase):
    scheme = 'edge'


class EdgeWriteBack(Edge):
    keys = ('cache=write-back',)


class Calendar(BothSides, unittest.TestCase):
    scheme = 'calendar'


class Optimistic(BothSides, unittest.TestCase):
    scheme = 'available-optimistic'


if __name__ == '__main__':
    if two_sides.why_not('git', 'sqlite3'):
        print(f'skipped: {two_sides.why_not("git", "sqlite3")}')
        sys.exit(77)
    two_sides.mm.main(defaultTest=['Offline', 'Edge.test_an_idle_connection_overwrites_no_commit'], warnings='ignore')
