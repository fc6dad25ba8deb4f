#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""page-cache = on, with two machines: second reads and lookups stay in the kernel, and no answer is stale."""
import concurrent.futures
import errno
import fcntl
import mmap
import os
import signal
import subprocess
import sys
import tempfile
import time
import unittest

from harness import cell
from harness.cell import Mounting

SIZE = 4 << 20
SOAK = bool(os.environ.get('PACTFS_SOAK'))
CHANGES, ANSWERS, DIRECTORIES = (1000, 170000, 400) if SOAK else (50, 0, 20)  # of each race; an answer of rename is never cached
KINDS = ('append', 'overwrite', 'truncate', 'rename')
FILES = 200
REST_S, LEASE_S = 2.1, 1.6
# A node that starves must not look dead: a failover can end a session with write-back.
CONTRACT = 'preset = strong\nreplicas = 2\nfailover = 4s\ngrace = 1s\npage-cache = {}\n'
OLD_KERNEL = tuple(map(int, os.uname().release.split('.')[:2])) < (6, 6)


def write(path, data, mode='r+b'):
    with open(path, mode, buffering=0) as file:
        file.write(data)


def ps(column, pid):
    return subprocess.run(['ps', '-L', '-o', column, str(pid)], stdout=subprocess.PIPE, check=True).stdout


def notifiers(mount):
    found = subprocess.run(['pgrep', '-f', f'^pactfs-notifier {mount.process.pid} *$'], stdout=subprocess.PIPE, check=False).stdout
    return list(map(int, found.split()))


def has_ended(race):
    """The readers too, which are in its session."""
    return race.poll() is not None and subprocess.run(['pgrep', '-s', str(race.pid), '-r', 'RSD'], stdout=subprocess.DEVNULL, check=False).returncode == 1


def read(path):
    fd = os.open(path, os.O_RDONLY)
    try:
        os.fstat(fd)
        return os.read(fd, SIZE)
    finally:
        os.close(fd)


def walk(top):
    """What git status does: it lists, looks at each file, and misses a .gitignore in each directory."""
    os.path.exists(f'{top}/.gitignore')
    with os.scandir(top) as entries:
        return sum(walk(entry.path) if entry.is_dir(follow_symlinks=False) else os.lstat(entry.path).st_nlink for entry in entries)


def with_long_leases(test):
    """Names time out with the lease under which they were cached. With the usual one, a count would depend on the machine's speed."""
    test.contract_keys = 'lease = 1m\n'
    return test


@unittest.skipIf(OLD_KERNEL, 'needs Linux 6.6')
class PageCache(Mounting):
    def setUp(self):
        super().setUp()
        self.cell_of(2)
        keys = getattr(getattr(self, self._testMethodName), 'contract_keys', '')
        self.good(self.nodes[0], 'volume-create', name='v', contract=CONTRACT.format('on') + keys)
        self.writer, self.reader = (self.mount(node) for node in self.nodes)
        self.written, self.read = (os.path.join(mount.where, 'file') for mount in self.mounts)
        write(self.written, b'a' * SIZE, 'wb')

    def is_cached(self, fd):
        os.pread(fd, SIZE, 0)
        before = self.reader.status()['bytes_read']
        self.assertEqual(len(os.pread(fd, SIZE, 0)), SIZE)
        return self.reader.status()['bytes_read'] == before

    def try_open(self, cached):
        fd = os.open(self.read, os.O_RDONLY)
        if self.is_cached(fd) == cached:
            return os.fdopen(fd, 'rb', buffering=0)
        return os.close(fd)

    def open(self, cached=True):
        file = self.wait_for(f'a descriptor with cached = {cached}', lambda: self.try_open(cached))
        self.addCleanup(file.close)
        return file.fileno()

    def rest(self, *paths):
        rested = max(os.stat(path).st_ctime for path in paths) + REST_S
        self.wait_for('all have rested', lambda: time.time() > rested)

    def requests(self, work):
        """How many the kernel sends to the reader's mount for it."""
        before = self.reader.status()['kernel_requests']
        work()
        return self.reader.status()['kernel_requests'] - before

    def assert_requests(self, what, work, most):
        """Of a pass that follows another; one in which the lease was renewed, or the machine slow, is repeated."""
        counts = []
        try:
            self.wait_for(f'{what} in {most} requests', lambda: counts.append(self.requests(work)) or counts[-1] <= most)
        finally:
            print(f'{what}: {counts[:1]} requests at first, {counts[-3:]} at last', flush=True)

    def plant(self):
        """A tree that has rested: its top, its folders and its files."""
        top = os.path.join(self.reader.where, 'tree')
        folders = [f'{top}/{number}' for number in range(4)]
        files = [f'{folders[number % 4]}/m{number}.py' for number in range(FILES)]
        for folder in folders:
            os.makedirs(folder)
        os.symlink('0', f'{top}/link')
        for path in files:
            write(path, b'x = 1\n', 'wb')
        self.rest(self.reader.where, top, *folders, *files)
        return top, folders, files

    def read_all(self, files):
        self.assertEqual({read(path) for path in files}, {b'x = 1\n'})

    @with_long_leases
    def test_requests(self):
        def unpack():
            """The calls of tar."""
            folder = os.open(tempfile.mkdtemp(dir=self.reader.where), os.O_PATH)
            self.addCleanup(os.close, folder)
            for number in range(FILES):
                fd = os.open(str(number), os.O_WRONLY | os.O_CREAT | os.O_EXCL, dir_fd=folder)
                os.fstat(fd)
                os.write(fd, b'x = 1\n')
                os.utime(fd, (1, 1))
                os.fchown(fd, 0, 0)
                os.fchmod(fd, 0o644)
                os.close(fd)

        def imports():
            for path in files:
                for folder in folders:
                    os.path.exists(f'{folder}/{os.path.basename(path)}c')
                read(path)

        self.assert_requests('unpacking', unpack, 9 * FILES + 20)
        top, folders, files = self.plant()
        self.assert_requests('a tree', lambda: self.assertEqual(walk(top), FILES + 1), 2 * 5 + 2)
        self.assert_requests('a symbolic link', lambda: os.stat(f'{top}/link/m0.py'), 0)
        fd = self.open()
        with mmap.mmap(fd, SIZE, prot=mmap.PROT_READ) as mapping:
            self.assert_requests('a large file', lambda: (os.pread(fd, SIZE, 0), [os.pread(fd, 9, at * 40009) for at in range(99)], mapping[:]), 0)
        self.assert_requests('small files', lambda: self.read_all(files), 2 * FILES + 2)
        self.assert_requests('imports', imports, 2 * FILES + 2)

    def test_requests_after_a_pause(self):
        def read_after_a_pause():
            ended = time.monotonic() + LEASE_S
            self.wait_for('the lease has run out', lambda: time.monotonic() > ended)
            self.read_all(files)

        _, _, files = self.plant()
        self.read_all(files)
        self.assert_requests('small files after a pause', read_after_a_pause, 3 * FILES + 20)

    def test_reads_across_the_pieces_that_were_read_ahead(self):
        data = bytearray(os.urandom(3 * SIZE + 5))
        write(self.written, data)
        for mode, step, start in (('r+b', 700_001, 0), ('r+b', 99_999, 12_345), ('rb', 300_000, 4096)):
            if mode == 'rb':
                self.rest(self.written)
            with open(self.read, mode, buffering=0) as file, open(self.written, 'r+b', buffering=0) as other:
                for offset in range(start, len(data), step):
                    if offset <= 2 * SIZE < offset + step:
                        data[2 * SIZE] ^= 1
                        os.pwrite(other.fileno(), data[2 * SIZE:2 * SIZE + 1], 2 * SIZE)
                    self.assertTrue(os.pread(file.fileno(), step, offset) == data[offset:offset + step], f'{mode}: {step} bytes at {offset}')

    def test_requests_in_a_snapshot(self):
        os.mkdir(f'{self.writer.where}/d')
        for number in range(20):
            write(f'{self.writer.where}/d/{number}', b'old', 'wb')
        os.mkdir(f'{self.writer.where}/.snapshots/s')
        write(self.written, b'new')
        write(f'{self.writer.where}/d/0', b'new')
        top = f'{self.reader.where}/.snapshots/s'
        self.read = f'{top}/file'
        fd = self.open()
        self.assert_requests('a large file', lambda: self.assertEqual({os.pread(fd, 4096, at) for at in range(0, SIZE, 4096)}, {b'a' * 4096}), 0)
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(f'{top}/d')
        self.assert_requests('small files', lambda: self.assertEqual({read(str(number)) for number in range(20)}, {b'old'}), 2 * 20)
        os.rmdir(f'{self.writer.where}/.snapshots/s')
        self.assertFalse(os.path.exists(f'{top}/d/0'))

    def test_flush_ends_after_the_last_lock(self):
        with open(self.read, 'rb') as locked:
            fcntl.flock(locked, fcntl.LOCK_SH)
            self.assertGreaterEqual(self.requests(lambda: [os.close(os.open(self.read, os.O_RDONLY)) for _ in range(10)]), 29)
        self.assert_requests('opening', lambda: [os.close(os.open(self.read, os.O_RDONLY)) for _ in range(10)], 21)

    def test_races(self):
        races = []
        for writer in self.mounts:
            name = f'names-{writer.process.pid}'
            folders = [os.path.join(mount.where, name) for mount in (writer, self.reader, self.writer)]
            os.mkdir(folders[0])
            races.append(subprocess.Popen([os.environ['RACE_NAMES'], str(DIRECTORIES), *folders]))
            self.addCleanup(races[-1].kill)
        for change in KINDS:
            for writer in self.mounts:
                folders = [os.path.join(mount.where, f'{change}-{writer.process.pid}') for mount in (writer, self.reader)]
                os.mkdir(folders[0])
                races.append(subprocess.Popen([os.environ['RACE'], change, str(CHANGES), *folders, str(ANSWERS * (change != 'rename'))]))
                self.addCleanup(races[-1].kill)
        self.assertEqual([race.args for race in races if race.wait() != 0], [])

    def test_a_read_beside_a_rewrite_has_no_zeros(self):
        rewrite = ('import os, random, sys\n'
                   'for _ in range(150):\n'
                   '    with open(sys.argv[1], "wb", 0) as file:\n'
                   '        file.write(b"a" * random.randrange(1000, 300000))')
        fd = self.open()
        for path in self.read, self.written:
            with self.subTest(path), subprocess.Popen([sys.executable, '-c', rewrite, path]) as writer:
                zeros = 0
                while writer.poll() is None:
                    zeros += os.pread(fd, 1 << 20, 0).count(0)
                self.assertEqual((writer.returncode, zeros), (0, 0))

    def test_read_only_without_locks(self):
        self.reader = self.mount(self.nodes[0], flags='ro,nolock')
        os.mkdir(f'{self.writer.where}/rests')
        for name in range(20):
            write(f'{self.writer.where}/rests/{name}', b'x', 'wb')
        races = [subprocess.Popen([os.environ['RACE'], change, str(CHANGES), self.writer.where, self.reader.where])
                 for change in KINDS]
        for race in races:
            self.addCleanup(race.kill)
        self.assertEqual([race.args for race in races if race.wait() != 0], [])
        self.assert_requests('a read-only mount', lambda: self.assertEqual({read(f'{self.reader.where}/rests/{name}') for name in range(20)}, {b'x'}), 0)

    def test_life_of_a_descriptor(self):
        fd = self.open()
        with mmap.mmap(fd, SIZE, prot=mmap.PROT_READ) as mapping:
            self.assertEqual(mapping[:1], b'a')
            write(self.written, b'b')
            self.wait_for('the mapping follows by itself', lambda: mapping[:1] == b'b')

        for pid in notifiers(self.reader):
            os.kill(pid, signal.SIGKILL)
        write(self.written, b'c', 'ab')
        self.assertEqual(os.pread(fd, 2, SIZE), b'c')
        self.assertEqual(os.listdir(self.reader.where), ['file'])

        # A new mount, because running ones ask for the contract only once a minute. Cached descriptors stay coherent.
        self.good(self.nodes[0], 'volume-set', volume='v', contract=CONTRACT.format('off'))
        self.reader = self.mount(self.nodes[0])
        self.read = os.path.join(self.reader.where, 'file')
        self.rest(self.read)
        self.open(cached=False)
        os.unlink(self.written)
        self.assertEqual(os.pread(fd, 2, 0), b'ba')

    def test_names_behind_the_gate(self):
        """A cached name moves to another directory; a listing changes, but not its time; the notifier is stopped."""
        here, there = self.reader.where, self.writer.where
        os.mkdir(f'{here}/empty')
        os.utime(f'{here}/empty', (1, 1))
        for folder in ('from', 'to', 'stuck'):
            os.mkdir(f'{here}/{folder}')
            write(f'{here}/{folder}/{folder}', b'', 'wb')
        self.rest(f'{here}/stuck')
        self.assert_requests('names', lambda: [os.stat(f'{here}/{name}/{name}') for name in ('from', 'stuck')], 0)
        os.rename(f'{here}/from/from', f'{here}/to/moved')
        os.unlink(f'{there}/to/moved')
        self.assertFalse(os.path.exists(f'{here}/to/moved'))

        empty = os.open(f'{here}/empty', os.O_RDONLY)
        self.addCleanup(os.close, empty)
        self.assert_requests('a listing', lambda: os.listdir(empty), 0)
        os.mkdir(f'{there}/empty/new')
        os.utime(f'{there}/empty', (1, 1))
        self.assertEqual((os.listdir(empty), os.listdir(f'{here}/empty')), (['new'], ['new']))

        self.reader = self.mount(self.nodes[1])  # the primary would end a session with write-back, and so its stuck recall
        here = self.reader.where
        self.assert_requests('a name', lambda: os.stat(f'{here}/stuck/stuck'), 0)
        (notifier,) = notifiers(self.reader)
        os.kill(notifier, signal.SIGSTOP)
        self.addCleanup(os.kill, notifier, signal.SIGCONT)
        os.rename(f'{there}/stuck/stuck', f'{there}/stuck/other')
        self.assertEqual(subprocess.run(['test', '-e', f'{here}/stuck/stuck'], timeout=cell.PATIENCE_S, check=False).returncode, 1)
        self.assert_requests('a lease after the stuck recall', lambda: os.stat(here), 0)

    def test_a_name_times_out_while_its_removal_waits(self):
        """The kernel takes the directory that it had found for dead, although another machine has moved that away."""
        here, there = self.reader.where, self.writer.where
        os.mkdir(f'{there}/folder')
        self.rest(there)
        self.addCleanup(os.close, os.open(f'{here}/folder', os.O_PATH))  # so that the kernel does not forget it
        self.assert_requests('a name', lambda: os.stat(f'{here}/folder'), 0)
        self.reader.process.send_signal(signal.SIGSTOP)
        self.addCleanup(self.reader.process.send_signal, signal.SIGCONT)
        removal = subprocess.Popen(['rmdir', f'{here}/folder'])
        self.wait_for('the removal waits', lambda: b'request_wait_answer' in ps('wchan:40=', removal.pid))
        os.rename(f'{there}/folder', f'{there}/moved')
        os.mkdir(f'{there}/folder')
        self.reader.process.send_signal(signal.SIGCONT)
        self.assertEqual(removal.wait(cell.PATIENCE_S), 0)
        os.mkdir(f'{here}/moved/new')
        self.assertEqual(os.listdir(f'{there}/moved'), ['new'])

    def test_a_change_overtakes_a_round(self):
        """The stopped notifier gives the kernel the first change's size when the second change is over."""
        fd = self.open()
        (notifier,) = notifiers(self.reader)
        os.kill(notifier, signal.SIGSTOP)
        self.addCleanup(os.kill, notifier, signal.SIGCONT)
        write(self.written, b'b', 'ab')
        held = subprocess.Popen(['head', '-c1'], stdin=fd, stdout=subprocess.DEVNULL)
        self.wait_for('a read is held', lambda: b'request_wait_answer' in ps('wchan:40=', held.pid))
        self.reader.status()  # the mount has had a turn since
        write(self.written, b'c', 'ab')
        os.kill(notifier, signal.SIGCONT)
        self.assertEqual(held.wait(cell.PATIENCE_S), 0)
        self.assertEqual(os.pread(fd, 3, SIZE), b'bc', 'a read after both changes')

    def test_a_detached_mount_is_not_stale(self):
        fd = self.open()
        subprocess.run(['umount', '-l', self.reader.where], check=True)
        write(self.written, b'c', 'ab')
        with self.assertRaises(OSError) as raised:
            os.pread(fd, 2, SIZE)
        self.assertEqual(raised.exception.errno, errno.ESTALE)

    def test_a_killed_mount_leaves_no_process(self):
        """The notifier waits for a page whose READ the stopped mount has not taken."""
        fd = self.open()
        (notifier,) = notifiers(self.reader)
        os.kill(notifier, signal.SIGSTOP)
        write(self.written, b'b')
        held = subprocess.Popen(['head', '-c1'], stdin=fd, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.wait_for('a read is held', lambda: b'request_wait_answer' in ps('wchan:40=', held.pid))
        self.reader.status()  # the mount has had a turn since
        self.reader.process.send_signal(signal.SIGSTOP)
        os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED)
        os.posix_fadvise(fd, 0, SIZE, os.POSIX_FADV_WILLNEED)
        os.kill(notifier, signal.SIGCONT)
        self.wait_for('the notifier waits for a page', lambda: b'D' in ps('state=', notifier))
        self.reader.process.kill()
        self.wait_for('all have ended', lambda: self.reader.process.poll() is not None and held.poll() is not None and not notifiers(self.reader))

    def test_a_mount_is_killed_among_races(self):
        for turn in range(5 if SOAK else 1):
            reader = self.mount(self.nodes[1])
            folders = [os.path.join(mount.where, str(turn)) for mount in (self.writer, reader)]
            os.mkdir(folders[0])
            races = [subprocess.Popen([os.environ['RACE'], change, '1000000', *folders], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                                      start_new_session=True) for change in KINDS]
            for race in races:
                self.addCleanup(race.kill)
            self.wait_for('the races are under way', lambda: os.path.exists(f'{folders[0]}/append') and os.path.getsize(f'{folders[0]}/append') > 80)
            reader.process.kill()
            self.wait_for('all have ended', lambda: all(has_ended(race) for race in races) and reader.process.poll() is not None and not notifiers(reader))


def run_alone(name):
    return subprocess.run([sys.executable, __file__, f'PageCache.{name}'], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)


if __name__ == '__main__':
    if sys.argv[1:] or OLD_KERNEL:
        cell.main()
    # The tests mostly wait for files to rest, so they run side by side.
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        results = list(pool.map(run_alone, unittest.TestLoader().getTestCaseNames(PageCache)))
    print(*(result.stdout for result in results))
    sys.exit(any(result.returncode for result in results))
