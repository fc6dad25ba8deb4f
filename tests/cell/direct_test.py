#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""O_DIRECT writes to one file are in flight together, as a virtual machine's are; so are O_DSYNC writes, which then share a sync."""
import mmap
import os
import platform
import re
import signal
import unittest
from concurrent.futures import ThreadPoolExecutor

from harness import cell
from harness.cell import Mounting

WRITES, BLOCK = 8, 4096
KERNEL = tuple(map(int, re.findall(r'\d+', platform.release())[:2]))


def write_block(file, number):
    with mmap.mmap(-1, BLOCK) as aligned:
        aligned.write(bytes([number]) * BLOCK)
        return os.pwrite(file, aligned, number * BLOCK)


@unittest.skipIf(KERNEL < (6, 6), 'needs Linux 6.6')
class Direct(Mounting):
    flags = os.O_DIRECT

    def test_writes_overlap(self):
        """While the node stands still, the mount receives them all."""
        node = self.first()
        self.good(node, 'volume-create', name='v', contract='preset = vm\nreplicas = 2\nleast = 1')
        mount = self.mount(node)
        image = os.path.join(mount.where, 'image')
        with open(image, 'wb') as file:
            file.truncate(WRITES * BLOCK)
        file = os.open(image, os.O_RDWR | self.flags)
        self.addCleanup(os.close, file)
        write_block(file, 0)
        before = mount.status()['bytes_written']
        with ThreadPoolExecutor(WRITES) as pool:
            node.process.send_signal(signal.SIGSTOP)
            try:
                done = pool.map(write_block, [file] * WRITES, range(WRITES))
                self.wait_for('all writes are under way', lambda: mount.status()['bytes_written'] - before == WRITES * BLOCK)
            finally:
                node.process.send_signal(signal.SIGCONT)
            self.assertEqual(list(done), [BLOCK] * WRITES)
        with open(os.path.join(self.mount(node).where, 'image'), 'rb') as other:
            self.assertEqual(other.read(), b''.join(bytes([number]) * BLOCK for number in range(WRITES)))


class Synchronous(Direct):
    flags = os.O_DSYNC


if __name__ == '__main__':
    cell.main(verbosity=2)
