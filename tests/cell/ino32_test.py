#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A mount with --ino32. glibc gives a 32-bit program EOVERFLOW for an inode number from 2^32, and for an offset from 2^31."""
import ctypes
import os
import platform
import struct

import harness
from harness import site
from harness.processes import libc, run

GETDENTS64 = {'x86_64': 217, 'aarch64': 61}[platform.machine()]


def entries(folder, size=32768):
    """(name, inode number, offset) of each, as the kernel returns them for a buffer of this size."""
    found, buffer = [], ctypes.create_string_buffer(size)
    directory = os.open(folder, os.O_RDONLY | os.O_DIRECTORY)
    while (length := libc.syscall(GETDENTS64, directory, buffer, size)) > 0:
        at = 0
        while at < length:
            ino, offset, taken = struct.unpack_from('QQH', buffer, at)
            found.append((buffer.raw[at + 19:at + taken].split(b'\0')[0].decode(), ino, offset))
            at += taken
    os.close(directory)
    assert length == 0, os.strerror(ctypes.get_errno())
    return found


def numbers(top):
    return {os.path.relpath(f'{folder}/{name}', top): os.lstat(f'{folder}/{name}').st_ino
            for folder, folders, files in os.walk(top) for name in folders + files}


class Narrow(site.Case):
    def setUp(self):
        """Each mount takes its inode numbers from another range of 2^32, so their lower halves are alike."""
        super().setUp()
        self.node, = self.cell(1)
        self.node.create('v', 'replicas=1', 'versions=close')
        for folder in 'a', 'b', 'c':
            self.wide = self.node.mount('v')
            os.mkdir(f'{self.wide}/{folder}')
            for number in range(40):
                with open(f'{self.wide}/{folder}/{number}', 'w', encoding='ascii') as file:
                    file.write(f'{folder} {number}')
        os.link(f'{self.wide}/c/0', f'{self.wide}/c/link')
        self.assertGreaterEqual(os.stat(f'{self.wide}/c/0').st_ino, 1 << 32)
        self.where = self.node.mount('v', '--ino32')

    def test_numbers_fit_and_differ(self):
        self.node.run('snapshot', 'create', 'v', 'one')
        seen = []
        for top in self.where, f'{self.where}/.snapshots/one':
            shown = numbers(top)
            self.assertEqual(shown.pop('c/link'), shown['c/0'])
            seen += shown.values()
            for size in 40, 32768:
                listed = entries(f'{top}/b', size)
                self.assertEqual([name for name, _, _ in listed], [name for name, _, _ in entries(f'{self.wide}/b')])
                self.assertTrue(all(ino < 1 << 32 and offset < 1 << 31 for _, ino, offset in listed), listed)
                self.assertTrue(all(ino == shown[f'b/{name}'] for name, ino, _ in listed[2:]))
        self.assertEqual(len(set(seen)), 2 * 123)
        self.assertLess(max(seen), 1 << 32)
        run('cp', '-a', self.where, self.path('copy'))
        run('diff', '-r', self.wide, self.path('copy'))
        self.assertEqual(os.stat(self.path('copy/c/link')).st_nlink, 2)

    def test_numbers_stay(self):
        before = numbers(self.where), entries(f'{self.where}/b')
        for replace in self.node.hand_over, self.node.crash_mount:
            replace(self.where)
            self.assertEqual((numbers(self.where), entries(f'{self.where}/b')), before)

    def test_the_option_of_mount_8(self):
        helper, where = self.path('mount.pactfs'), self.path('by-helper')
        os.symlink(self.program, helper)
        os.mkdir(where)
        for options in 'ino32', 'remount,noexec,ino32', 'remount,exec':
            self.node.execute([helper, 'v', where, '-o', f'home={self.node.home},{options}'])
            self.assertLess(max(numbers(where).values()), 1 << 32)
        self.assertIn('cannot add ino32', self.node.execute([helper, 'v', self.wide, '-o', 'remount,ino32'], code=None).stderr)

    def test_a_local_volume(self):
        local, where = self.machine('local'), self.path('local-mount')
        local.up('--mount', where)
        run('cp', '-r', f'{self.wide}/b', where)
        self.assertIn('without these flags', local.up('--mount', where, '--ino32', code=1).stderr)
        local.down()
        for _ in range(2):
            local.up('--mount', where, '--ino32')
        self.assertEqual([offset < 1 << 31 for _, _, offset in entries(f'{where}/b')], [True] * 42)

    def test_commands_name_the_right_files(self):
        file = f'{self.where}/c/1'
        self.node.run('snapshot', 'create', 'v', 'one')
        run('sh', '-c', f'for line in 1 2 3; do env echo $line; done >{file}; sync {file}')
        self.assertEqual(self.node.run('version', 'show', file, 1).stdout, 'c 1')
        self.assertEqual(self.node.run('version', 'show', file, 2).stdout, '1\n2\n3\n')
        part = self.node.mount('v', '--ino32', '--subdir', 'c')
        self.assertLess(os.stat(part).st_ino, 1 << 32)
        self.node.shell(f'cd {part}; pactfs txn . -- sh -c "echo changed >2" <3')
        self.assertEqual(site.read(f'{self.wide}/c/2'), b'changed\n')
        ino = os.stat(file).st_ino
        self.node.run('restore', f'{self.where}/c', '--at', 'one', '--overwrite')
        self.assertEqual(os.stat(file).st_ino, ino)
        self.assertEqual(site.read(file), b'c 1')


if __name__ == '__main__':
    harness.main()
