#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""page-cache = on, with two machines: a second read stays in the kernel, and no read is stale."""
import errno
import mmap
import os
import signal
import subprocess
import time

import cell
from mount_test import Mounting

SIZE = 4 << 20
CHANGES = 20000 if os.environ.get('PACTFS_SOAK') else 300
CONTRACT = 'preset = strong\nreplicas = 2\npage-cache = {}\n'


def write(path, data, mode='r+b'):
    with open(path, mode, buffering=0) as file:
        file.write(data)


def ps(column, pid):
    return subprocess.run(['ps', '-L', '-o', column, str(pid)], stdout=subprocess.PIPE, check=True).stdout


def notifiers(mount):
    """They are forked, so their command line is the mount's."""
    found = subprocess.run(['pgrep', '-f', f' {mount.where}$'], stdout=subprocess.PIPE, check=False).stdout
    return [pid for pid in map(int, found.split()) if pid != mount.process.pid]


@cell.unittest.skipIf(tuple(map(int, os.uname().release.split('.')[:2])) < (6, 6), 'needs Linux 6.6')
class PageCache(Mounting):
    def setUp(self):
        super().setUp()
        self.cell_of(2)
        self.good(self.nodes[0], 'volume-create', name='v', contract=CONTRACT.format('on'))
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

    def test_races(self):
        races = []
        for change in ('append', 'overwrite', 'truncate', 'rename'):
            for writer in self.mounts:
                folders = [os.path.join(mount.where, f'{change}-{writer.process.pid}') for mount in (writer, self.reader)]
                os.mkdir(folders[0])
                races.append(subprocess.Popen([os.environ['RACE'], change, str(CHANGES), *folders]))
                self.addCleanup(races[-1].kill)
        self.assertEqual([race.args for race in races if race.wait() != 0], [])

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

        # The key holds for later opens; descriptors that are cached stay coherent.
        self.good(self.nodes[0], 'volume-set', volume='v', contract=CONTRACT.format('off'))
        rested = os.stat(self.read).st_ctime + 3
        self.wait_for('the file has rested', lambda: time.time() > rested)
        self.open(cached=False)
        os.unlink(self.written)
        self.assertEqual(os.pread(fd, 2, 0), b'ba')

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


if __name__ == '__main__':
    cell.unittest.main()
