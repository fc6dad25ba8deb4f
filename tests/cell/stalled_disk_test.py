#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A node whose second disk hangs: its volume, and the chunks on its home, go on.

The test covers the disk with a FUSE file system that never answers, so every system call on it blocks.
"""
import contextlib
import ctypes
import glob
import json
import os

from harness import cell
from chunk_repair_test import Repairing
from chunks_test import write

MNT_DETACH = 2


@contextlib.contextmanager
def hanging(path):
    """mount(8) and umount(8) would look at the file system, and hang too."""
    libc = ctypes.CDLL(None, use_errno=True)
    with open('/dev/fuse', 'r+b', buffering=0) as device:
        options = f'fd={device.fileno()},rootmode=40000,user_id=0,group_id=0'
        assert libc.mount(b'hangs', path.encode(), b'fuse', ctypes.c_ulong(0), options.encode()) == 0, os.strerror(ctypes.get_errno())
        try:
            yield
        finally:
            libc.umount2(path.encode(), MNT_DETACH)


class StalledDisk(Repairing):
    def test_other_disks_go_on(self):
        self.cell_on_disks(2, 400)
        node, disk = self.nodes[0], self.disk('second', 4000)

        def state():
            return next(row['state'] for row in json.loads(self.pactfs(node, 'disk', 'list', '--json'))['disks'] if row['path'] == disk)

        path = self.create('replace=never', replicas=2)
        self.pactfs(node, 'disk', 'add', disk)
        write(path, 0, 30)
        self.wait_for('a chunk on the second disk', lambda: glob.glob(f'{glob.escape(disk)}/chunks/*/*/*'))

        with hanging(disk):
            self.wait_for('the disk counts as stalled', lambda: state() == 'stalled')
            before = set(self.copies(node))
            write(f'{path}.new', 0, 30)
            self.wait_for('a new chunk on the home', lambda: set(self.copies(node)) - before)
            self.assert_holds(os.path.join(self.mount(node).where, 'file.new'), 30)
            self.assertEqual(state(), 'stalled')

        self.wait_for('the disk is back', lambda: state() == 'ok' and not self.chunks()['unreadable'])
        self.assert_reads(30)


if __name__ == '__main__':
    cell.main()
