#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""cp and pactfs restore share chunks, on a real cell."""
import errno
import glob
import os
import signal
import subprocess

from harness import cell
from chunk_repair_test import Repairing
from chunks_test import MIB, piece, write

SIZE = 24  # MiB
FORMAT_SHARED_CHUNKS = 7


def cp(source, target):
    subprocess.run(['cp', source, target], check=True)


def store_format(node):
    with open(glob.glob(f'{glob.escape(node.home)}/volumes/*/store/format')[0], 'rb') as file:
        return file.read(2)[1]


class Sharing(Repairing):
    def filled(self):
        """A file in chunks, on three nodes."""
        self.cell_on_disks(3, 700)
        path = self.create()
        mount = self.mounts[0]
        self.wait_for('a direct write', lambda: write(path, 1, 1) or mount.status()['direct_bytes_written'])
        write(path, 0, SIZE)
        return path

    def traffic(self):
        status = self.mounts[0].status()
        return status['direct_bytes_written'], sum(map(os.path.getsize, self.copies()))

    def assert_no_data_since(self, before):
        """Only the beginning of a file, which was in the log, may have migrated."""
        written, stored = self.traffic()
        self.assertEqual(written, before[0])
        self.assertLess(stored, before[1] + SIZE * MIB)

    def test_copies_and_restores(self):
        path = self.filled()
        node, top = self.nodes[0], os.path.dirname(path)
        other = self.mount(self.nodes[1]).where
        before = self.traffic()
        self.assertEqual(os.listdir(other), ['file'])
        with open(path, 'rb') as source, open(f'{top}/copy', 'wb') as target:
            self.assertEqual(os.copy_file_range(source.fileno(), target.fileno(), 1 << 30), SIZE * MIB)
        self.assert_holds(f'{other}/copy', SIZE)
        self.pactfs(node, 'snapshot', 'create', 'v', 'then')
        os.unlink(path)
        os.truncate(f'{top}/copy', MIB)
        self.pactfs(node, 'restore', path, '--at', 'then', says=['restored /'])
        self.pactfs(node, 'restore', f'{top}/copy', '--at', 'then', '--overwrite', says=['restored /'])
        cp(f'{top}/.snapshots/then/file', f'{top}/third')
        self.pactfs(node, 'snapshot', 'delete', 'v', 'then')
        self.assert_no_data_since(before)
        self.wait_for('0.3 is locked out', lambda: {store_format(one) for one in self.nodes} == {FORMAT_SHARED_CHUNKS})

        self.unsent_changes_of_another_mount(top, other)
        self.quotas_count_a_copy_in_full(path)
        self.primary(node).end(signal.SIGKILL)
        cp(path, f'{top}/fourth')
        for name in 'file', 'third', 'fourth':
            self.assert_holds(f'{other}/{name}', SIZE)

    def unsent_changes_of_another_mount(self, top, other):
        with open(f'{other}/copy', 'r+b', buffering=0) as file, open(f'{top}/copy', 'rb') as source, open(f'{top}/mixed', 'wb') as target:
            for word in b'first', b'later':  # the second is answered under an exclusive lease
                os.pwrite(file.fileno(), word, 0)
            self.assertEqual(os.copy_file_range(source.fileno(), target.fileno(), 1 << 30), SIZE * MIB)
        with open(f'{other}/mixed', 'rb') as file:
            self.assertTrue(file.read(2 * MIB) == b'later' + piece(0)[5:] + piece(1))

    def quotas_count_a_copy_in_full(self, path):
        small = os.path.join(os.path.dirname(path), 'small')
        os.mkdir(small)
        self.pactfs(self.nodes[0], 'quota', 'set', small, f'{SIZE // 2}M')
        with open(path, 'rb') as source, open(f'{small}/copy', 'wb') as target, self.assertRaises(OSError) as raised:
            os.copy_file_range(source.fileno(), target.fileno(), 1 << 30)
        self.assertEqual(raised.exception.errno, errno.EDQUOT)


if __name__ == '__main__':
    cell.main()
