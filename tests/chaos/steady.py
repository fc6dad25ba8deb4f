# SPDX-License-Identifier: MIT
"""Programs that work steadily in one directory of a mount, mostly without fsync, and forgive no failed call.

Each runs in a process of its own, and counts its acknowledged steps in shared memory. That count alone says what the files must hold.
"""
import contextlib
import errno
import fcntl
import mmap
import multiprocessing
import os
import pathlib
import random
import signal
import sqlite3
import subprocess
import time

from programs import GIT
from shell import ENVIRONMENT

FORK = multiprocessing.get_context('fork')
LOCKS = {'flock': fcntl.flock, 'posix': fcntl.lockf}


def sh(script, folder='.'):
    done = subprocess.run(['sh', '-ec', script], cwd=folder, env=ENVIRONMENT, capture_output=True, text=True, check=False)
    assert done.returncode == 0 and not done.stderr, f'{script}: exit code {done.returncode}: {done.stderr}{done.stdout[-500:]}'
    return done.stdout


def line(number):
    return b'%09d\n' % number


def check_lines(data, count):
    found = data.splitlines(keepends=True)
    wrong = next((number for number, one in enumerate(found) if one != line(number)), None)
    assert wrong is None, f'line {wrong} is {found[wrong][:40]}'
    assert len(found) == count, f'{len(found)} lines instead of {count}'


def make_sources(folder):
    rng = random.Random(1)
    for number in range(12):
        path = pathlib.Path(folder, 'tree', f'd{number % 3}', f'f{number}')
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(rng.randbytes(rng.randrange(30000)))
    pathlib.Path(folder, 'large').write_bytes(rng.randbytes(2500000))
    sh('ln -s d0/f0 tree/symbolic; ln tree/d1/f1 tree/hard; tar cf tree.tar -C tree .', folder)


class Worker(FORK.Process):
    pause_s = 0.5  # on average, between steps

    def __init__(self, folder, sources, pace):
        super().__init__(name=f'{type(self).__name__} in {folder}', daemon=True)
        self.folder, self.sources, self.pace = folder, sources, pace
        self.steps, self.longest_s, self.over = FORK.RawValue('q'), FORK.RawValue('d'), FORK.Event()

    def run(self):
        os.chdir(self.folder)
        self.prepare()
        while True:
            began = time.monotonic()
            self.step(self.steps.value)
            self.longest_s.value = max(self.longest_s.value, time.monotonic() - began)
            self.steps.value += 1
            if self.over.wait(random.uniform(0, 2 * self.pause_s * self.pace)):
                return self.finish()

    def prepare(self):
        pass

    def finish(self):
        pass

    def verify(self, folder, steps):
        """`folder` is the same directory on another machine."""


class Tar(Worker):
    def step(self, number):
        sh(f'mkdir {number}; tar xf {self.sources}/tree.tar -C {number}')

    def verify(self, folder, steps):
        sh(f'for n in $(seq 0 {steps - 1}); do tar df {self.sources}/tree.tar -C $n; done', folder)


class Copy(Worker):
    pause_s = 1

    def step(self, number):
        sh(f'cp {self.sources}/large {number}')

    def verify(self, folder, steps):
        sh(f'for n in $(seq 0 {steps - 1}); do cmp {self.sources}/large $n; done', folder)


class Git(Worker):
    def prepare(self):
        sh(f'{GIT} init -q --template= .')

    def step(self, number):
        git = f'{GIT} -c core.fsync=none'
        sh(f'echo {number} >>{number % 5}; {git} add .; {git} commit -q -m {number:09}')

    def verify(self, folder, steps):
        check_lines(sh(f'{GIT} fsck --strict --no-dangling; {GIT} diff --exit-code HEAD; {GIT} log --reverse --format=%s', folder).encode(), steps)


class SQLite(Worker):
    pause_s, mode = 0.2, 'delete'

    def prepare(self):
        self.base = sqlite3.connect('data.db', isolation_level=None)
        self.base.executescript(f'pragma journal_mode={self.mode}; pragma synchronous=normal; create table t (body blob)')

    def step(self, number):
        self.base.execute('insert into t values (?)', [line(number) * 500])

    def finish(self):
        self.base.close()

    def verify(self, folder, steps):
        with contextlib.closing(sqlite3.connect(folder / 'data.db')) as base:
            assert base.execute('pragma integrity_check').fetchall() == [('ok',)]
            assert base.execute('select body from t order by rowid').fetchall() == [(line(number) * 500,) for number in range(steps)]


class SQLiteWal(SQLite):
    mode = 'wal'


class Appender(Worker):
    pause_s = 0.005

    def prepare(self):
        self.file = os.open('log', os.O_WRONLY | os.O_CREAT | os.O_APPEND)

    def step(self, number):
        assert os.write(self.file, line(number)) == len(line(number))

    def finish(self):
        os.fsync(self.file)

    def verify(self, folder, steps):
        check_lines((folder / 'log').read_bytes(), steps)


class SignalledAppender(Appender):
    """Its calls wait for the replicas, and are interrupted."""
    pause_s = 0.02

    def prepare(self):
        self.file = os.open('log', os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_SYNC)
        signal.signal(signal.SIGALRM, lambda *_: None)
        signal.setitimer(signal.ITIMER_REAL, 0.05, 0.05)


class Names(Worker):
    """Each call fails if it is executed twice."""
    pause_s = 0.05

    def step(self, number):
        os.mkdir('dir')
        with open('dir/new', 'xb') as file:
            file.write(line(number))
        os.link('dir/new', 'link')
        os.rename('dir/new', 'last')
        os.unlink('link')
        os.rmdir('dir')

    def verify(self, folder, steps):
        assert os.listdir(folder) == ['last'] and (folder / 'last').read_bytes() == line(steps - 1)


class Holder(Worker):
    """Keeps two locks, a removed file and a mapping, and writes through all of them."""
    pause_s = 0.2

    def prepare(self):
        self.files = {name: os.open(name, os.O_RDWR | os.O_CREAT) for name in (*LOCKS, 'removed')}
        os.unlink('removed')
        for name, lock in LOCKS.items():
            lock(self.files[name], fcntl.LOCK_EX)
        with open('mapped', 'w+b') as file:
            file.truncate(len(line(0)))
            self.mapping = mmap.mmap(file.fileno(), 0)

    def step(self, number):
        for file in self.files.values():
            os.write(file, line(number))
        check_lines(os.pread(self.files['removed'], len(line(0)) * (number + 2), 0), number + 1)
        assert number == 0 or self.mapping[:] == line(number - 1)
        self.mapping[:] = line(number)

    def finish(self):
        self.mapping.flush()

    def verify(self, folder, steps):
        assert (folder / 'mapped').read_bytes() == line(steps - 1)
        for name in LOCKS:
            check_lines((folder / name).read_bytes(), steps)


WRITERS = (Tar, Copy, Git, SQLite, SQLiteWal, Appender, SignalledAppender, Names, Holder)


class Reader(Worker):
    """On another machine, above the writers' directories: takes their leases away."""

    def step(self, number):
        log = pathlib.Path('Appender/log').read_bytes()
        check_lines(log[:len(log) - len(log) % len(line(0))], len(log) // len(line(0)))
        for kind in random.sample(WRITERS, 3):
            for name in sorted(os.listdir(kind.__name__), key=lambda name: (len(name), name))[-2:]:
                try:
                    with open(f'{kind.__name__}/{name}', 'rb') as file:
                        file.read(100000)
                except OSError as error:
                    if error.errno not in (errno.ENOENT, errno.ESTALE, errno.EISDIR):
                        raise


def free_locks(folder):
    """Those of a Holder's locks that can be taken."""
    free = []
    for name, lock in LOCKS.items():
        with open(f'{folder}/Holder/{name}', 'r+b') as file, contextlib.suppress(BlockingIOError):
            lock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            free.append(name)
    return free


class Rival(Worker):
    """Beside the Reader."""
    pause_s = 0.1

    def step(self, number):
        assert not free_locks('.'), 'another machine has got a lock that is held'
