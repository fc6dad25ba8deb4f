#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Calls for which Linux uses an owner, a size or pages without revalidating them, after a change on another machine."""
import concurrent.futures
import mmap
import os
import struct
import time
import unittest

from harness import cell
from harness.cell import Mounting

FORMER, NEW = 1001, 1002
REST_S = 2.1
ACL = struct.pack('<I' + 'HHi' * 3, 2, 1, 6, -1, 4, 6, -1, 32, 6, -1)  # rw- for owner, group and others
OWNER_ONLY = {
    'chmod': lambda file: os.chmod(file, 0o666),
    'chgrp': lambda file: os.chown(file, -1, os.getegid()),
    'utimes': lambda file: os.utime(file, (1, 1)),
    'touch': os.utime,
    'acl': lambda file: os.setxattr(file, 'system.posix_acl_access', ACL),
    'xattr': lambda file: os.setxattr(file, 'user.note', b'x'),
}
BY_PATH = {**OWNER_ONLY, 'unlink': os.unlink, 'rename': lambda path: os.rename(path, path + '2')}


def write(path, data, mode='wb'):
    with open(path, mode, buffering=0) as file:
        file.write(data)


def is_allowed(user, call, file):
    os.seteuid(user)
    try:
        call(file)
        return True
    except PermissionError:
        return False
    finally:
        os.seteuid(0)


class Revalidation(Mounting):
    def begin(self, pages):
        self.cell_of(2)
        self.good(self.nodes[0], 'volume-create', name='v', contract=f'preset = strong\nreplicas = 2\nfailover = 4s\npage-cache = {pages}\n')
        self.here, self.there = (self.mount(self.nodes[0]).where for _ in range(2))

    def open(self, name, flags):
        fd = os.open(f'{self.here}/{name}', flags)
        self.addCleanup(os.close, fd)
        return fd

    def rest(self):
        rested = time.time() + REST_S
        self.wait_for('all have rested', lambda: time.time() > rested)

    @unittest.skipUnless(os.geteuid() == 0, 'needs root')
    def test_owners(self):
        self.begin('on')
        folders = [f'{name}-{how}' for name in BY_PATH for how in (FORMER, NEW, 'open')] + ['directory', 'new']
        for folder in folders:
            os.mkdir(f'{self.there}/{folder}')
            os.chmod(f'{self.there}/{folder}', 0o1777)
            write(f'{self.there}/{folder}/f', b'text')
            os.chown(f'{self.there}/{folder}/f', FORMER, FORMER)
        os.chown(f'{self.there}/directory', FORMER, FORMER)
        os.chmod(self.there, 0o755)
        self.rest()
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(self.here)

        def give(path):
            os.stat(path)
            os.chown(f'{self.there}/{path}', NEW, NEW)
            return path

        for name, call in BY_PATH.items():
            self.assertFalse(is_allowed(FORMER, call, give(f'{name}-{FORMER}/f')), name)
            self.assertTrue(is_allowed(NEW, call, give(f'{name}-{NEW}/f')), name)
        self.assertTrue(is_allowed(NEW, OWNER_ONLY['chmod'], give('directory')))
        for name, call in OWNER_ONLY.items():
            fd = self.open(f'{name}-open/f', os.O_RDWR)
            give(f'{name}-open/f')
            self.assertFalse(is_allowed(FORMER, call, fd), name)
        fd = self.open('new/f', os.O_WRONLY)
        give('new/f')
        self.wait_for('the new owner may use the descriptor', lambda: is_allowed(NEW, OWNER_ONLY['chmod'], fd))

    def test_mappings_and_sizes(self):
        self.begin('off')
        for flags in (os.O_RDONLY, os.O_RDWR):
            write(f'{self.there}/{flags}', b'old')
            os.utime(f'{self.there}/{flags}', (1, 1))
            with mmap.mmap(self.open(flags, flags), 0, prot=mmap.PROT_READ) as mapping:
                self.assertEqual(mapping[:], b'old')
                write(f'{self.there}/{flags}', b'new', 'r+b')
                os.utime(f'{self.there}/{flags}', (1, 1))
                self.wait_for('the mapping follows', lambda: mapping[:] == b'new')

        write(f'{self.there}/source', b'12345')
        source, copy = self.open('source', os.O_RDWR), self.open('copy', os.O_WRONLY | os.O_CREAT)
        write(f'{self.there}/source', b'67890', 'ab')
        self.wait_for('all is copied', lambda: os.copy_file_range(source, copy, 99, 0, 0) == 10)
        write(f'{self.there}/source', b'12345', 'ab')
        self.wait_for('all is sent', lambda: os.sendfile(copy, source, 0, 99) == 15)

        sparse = self.open('sparse', os.O_RDWR | os.O_CREAT)
        os.ftruncate(sparse, 1 << 20)
        with mmap.mmap(sparse, 0) as mapping:
            for at in (900000, 500000):
                mapping[at] = 1
                self.assertLessEqual(os.lseek(sparse, 0, os.SEEK_DATA), at)
                self.assertGreater(os.lseek(sparse, at, os.SEEK_HOLE), at)

    def test_a_lock_file_is_always_opened(self):
        self.begin('on')

        def use(folder):
            for _ in range(200):
                os.close(os.open(f'{folder}/lock', os.O_RDWR | os.O_CREAT))
                try:
                    os.unlink(f'{folder}/lock')
                except FileNotFoundError:
                    pass

        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            list(pool.map(use, (self.here, self.there, self.mount(self.nodes[0]).where)))


if __name__ == '__main__':
    cell.main()
