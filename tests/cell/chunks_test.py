#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""data = chunks on a real cell whose nodes have small disks.

PACTFS_SOAK=1 adds a file that is larger than any disk.
"""
import errno
import glob
import hashlib
import os
import signal
import subprocess
import unittest

from harness import cell
from harness.cell import PACTFS, Mounting

MIB = 1 << 20
CONTRACT = 'preset = strong\nreplicas = 3\n'
NOISE = os.urandom(MIB + 4096)


def piece(number):
    return NOISE[number % 4096:][:MIB]


def write(path, first, count, step=MIB):
    """So many MiB from the first on, `step` bytes at a time."""
    fd = os.open(path, os.O_WRONLY | os.O_CREAT)
    try:
        for number in range(first, first + count):
            data = piece(number)
            for at in range(0, MIB, step):
                assert os.pwrite(fd, data[at:at + step], number * MIB + at) == step
        os.fsync(fd)
    finally:
        os.close(fd)


def digest(pieces):
    summed = hashlib.md5()
    for one in pieces:
        summed.update(one)
    return summed.hexdigest()


class OnDisks(Mounting):
    def disk(self, name, megabytes):
        path = os.path.join(self.top, name)
        os.mkdir(path)
        subprocess.run(['mount', '-t', 'tmpfs', '-o', f'size={megabytes}m,mode=700', 'none', path], check=True)
        return path

    def cell_on_disks(self, count, megabytes):
        """Each home has `megabytes` for volumes. On top comes the registry's reserve: a quarter of the disk, at most 192 MiB."""
        for name in 'abcdefgh'[:count]:
            self.disk(name, megabytes + min(192, megabytes // 3))
        self.cell_of(count)

    def copies(self, *nodes):
        return [path for node in nodes or self.nodes for path in glob.glob(f'{glob.escape(node.home)}/chunks/*/*/*')]

    def primary(self, node):
        number = self.good(node, 'volume-show', volume='v')['view']['primary']
        return next(one for one in self.nodes if one.number == number)

    def assert_holds(self, path, count):
        with open(path, 'rb', buffering=0) as file:
            self.assertEqual(digest(iter(lambda: file.read(MIB), b'')), digest(map(piece, range(count))))


class Chunks(OnDisks):
    def backup(self, *words):
        done = subprocess.run([PACTFS, 'backup', *words], capture_output=True, text=True, timeout=cell.PATIENCE_S, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)

    def refusals(self, node):
        says = ['data = chunks']
        self.bad(node, 'volume-set', says, volume='v', contract=CONTRACT + 'apart = yes\n')
        self.bad(node, 'volume-set', says, volume='v', contract=CONTRACT + 'data = chunks\n', on=[1, 2])
        self.bad(node, 'volume-set', says, volume='v', contract=CONTRACT + 'data = chunks\napart = yes\n')

    def test_a_living_volume(self):
        self.cell_on_disks(4, 512)
        self.good(self.nodes[0], 'volume-create', name='v', contract=CONTRACT)
        self.wait_for('three members', lambda: len(self.members('v')) == 3)
        primary = self.primary(self.nodes[0])
        other = next(node for node in self.nodes if node is not primary)
        path = os.path.join(self.mount(other).where, 'file')
        write(path, 0, 4)
        self.assertEqual(self.copies(), [])
        self.good(other, 'volume-set', volume='v', contract=CONTRACT + 'data = chunks\n')
        self.wait_for('df counts four disks', lambda: os.statvfs(path).f_blocks * 4096 > 560 * MIB)
        write(path, 4, 36, 32768)  # too small for direct I/O; migration begins at a sixteenth of a disk
        self.wait_for('a chunk', lambda: sum(map(os.path.getsize, self.copies())) > 3 * 16 * MIB)
        self.refusals(other)
        self.backup('create', 'v', f'{self.top}/backup', '--home', other.home)
        self.backup('restore', f'{self.top}/backup', f'{self.top}/restored')
        self.assert_holds(f'{self.top}/restored/file', 40)

        primary.end(signal.SIGKILL)
        second = os.path.join(self.mount(other).where, 'file')
        self.assert_holds(second, 40)
        primary.start()
        for copy in self.copies():
            os.truncate(copy, 100)
        uncached = os.path.join(self.mount(other).where, 'file')
        with self.assertRaises(OSError) as raised:
            self.assert_holds(uncached, 40)
        self.assertEqual(raised.exception.errno, errno.EIO)
        os.truncate(path, 0)
        self.wait_for('the space returns', lambda: not self.copies())

    def volume(self, node, *words):
        return subprocess.run([PACTFS, 'volume', *words, '--home', node.home], capture_output=True, text=True, timeout=cell.PATIENCE_S, check=False)

    def test_the_return_to_the_log(self):
        self.cell_on_disks(3, 512)
        self.good(self.nodes[0], 'volume-create', name='v', contract=CONTRACT + 'data = chunks\n')
        self.wait_for('three members', lambda: len(self.members('v')) == 3)
        other = next(node for node in self.nodes if node is not self.primary(self.nodes[0]))
        mount = self.mount(other)
        path, snapshot = os.path.join(mount.where, 'file'), os.path.join(mount.where, '.snapshots', 's')
        self.wait_for('a direct write', lambda: write(path, 0, 1) or mount.status()['direct_bytes_written'])
        write(path, 0, 24)
        os.mkdir(snapshot)

        filler, disk = os.path.join(other.home, 'filler'), os.statvfs(other.home)
        with open(filler, 'wb') as file:
            os.posix_fallocate(file.fileno(), 0, disk.f_bavail * disk.f_frsize - 70 * MIB)
        self.assertIn('MiB of free space', self.volume(other, 'set', 'v', 'data=log').stderr)
        os.unlink(filler)
        self.assertEqual(self.volume(other, 'set', 'v', 'data=log').returncode, 0)
        write(path, 20, 8)
        self.wait_for('the files return', lambda: 'chunks remain while snapshots' in self.volume(other, 'show', 'v').stdout)
        self.assertIn('while a chunk remains', self.volume(other, 'set', 'v', 'apart=yes').stderr)
        self.assertEqual(self.volume(other, 'set', 'v', 'size=1G').returncode, 0)  # does not cancel the return
        self.assert_holds(os.path.join(snapshot, 'file'), 24)

        os.rmdir(snapshot)
        self.wait_for('the return ends', lambda: 'chunks' not in self.good(other, 'volume-show', volume='v')['contract'])
        self.assertEqual(self.copies(), [])
        self.assert_holds(os.path.join(self.mount(other).where, 'file'), 28)
        self.assertEqual(self.volume(other, 'set', 'v', 'apart=yes').returncode, 0)

    @unittest.skipUnless(os.environ.get('PACTFS_SOAK'), 'PACTFS_SOAK=1')
    def test_a_file_larger_than_any_disk(self):
        self.cell_on_disks(8, 512)
        self.good(self.nodes[0], 'volume-create', name='v', contract=CONTRACT + 'data = chunks\n')
        self.wait_for('three members', lambda: len(self.members('v')) == 3)
        primary = self.primary(self.nodes[0])
        other = next(node for node in self.nodes if node is not primary)
        path = os.path.join(self.mount(other).where, 'file')
        write(path, 0, 700)
        print('MiB of chunks on each node:', [sum(map(os.path.getsize, self.copies(node))) // MIB for node in self.nodes])
        gone = max((node for node in self.nodes if node is not other), key=lambda node: len(self.copies(node)))
        gone.end(signal.SIGKILL)
        self.assert_holds(path, 700)
        gone.start()
        os.unlink(path)
        self.wait_for('the space returns', lambda: not self.copies())


if __name__ == '__main__':
    cell.main()
