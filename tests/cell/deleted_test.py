#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Deleting cures a full volume, whatever other machines' kernels remember; a file that is really open stays."""
import errno
import os
import unittest

from harness import cell
from harness.cell import Mounting

MIB = 1 << 20


def fill(path, most):
    """Returns the bytes that found space."""
    fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
    try:
        for done in range(0, most, MIB):
            os.write(fd, b'x' * MIB)
        return most
    except OSError as error:
        if error.errno != errno.ENOSPC:
            raise
        return done
    finally:
        os.close(fd)


class Deleted(Mounting):
    def has_space(self, path, size):
        try:
            return fill(path, size) == size
        except OSError as error:
            self.assertEqual(error.errno, errno.ENOSPC)
            return False

    def delete_what_others_know(self, contract):
        self.cell_of(2)
        self.good(self.nodes[0], 'volume-create', name='v', contract=f'{contract}\nreplicas = 2\nsize = 64M\n')
        writer, looker, lister, renamer = (self.mount(self.nodes[0], flags=flags).where for flags in (None, None, 'ro,nolock', None))
        os.mkdir(f'{writer}/d')
        fill(f'{writer}/open', MIB)
        os.mknod(f'{writer}/d/made')
        os.rename(f'{renamer}/d/made', f'{renamer}/d/large')
        os.link(f'{writer}/d/large', f'{writer}/link')
        size = fill(f'{writer}/d/large', 128 * MIB)
        self.assertTrue(8 * MIB < size < 128 * MIB, size)
        for name in ('d/large', 'link'):
            with open(f'{looker}/{name}', 'rb') as file:
                self.assertEqual(file.read(1), b'x')
        self.assertEqual(os.listdir(f'{lister}/d'), ['large'])
        with open(f'{looker}/open', 'rb', buffering=0) as kept:
            for name in ('d/large', 'link', 'open'):
                os.unlink(f'{writer}/{name}')
            self.wait_for('the space returns', lambda: self.has_space(f'{writer}/again', size * 3 // 4))
            self.assertEqual(kept.read(), b'x' * MIB)

    def test_strong(self):
        self.delete_what_others_know('preset = strong\nfailover = 1s\npage-cache = on')

    @unittest.skipUnless(os.environ.get('PACTFS_SOAK'), 'PACTFS_SOAK=1')
    def test_without_the_page_cache(self):
        self.delete_what_others_know('preset = strong\npage-cache = off')

    @unittest.skipUnless(os.environ.get('PACTFS_SOAK'), 'PACTFS_SOAK=1')
    def test_edge(self):
        self.delete_what_others_know('preset = edge')


if __name__ == '__main__':
    cell.main()
