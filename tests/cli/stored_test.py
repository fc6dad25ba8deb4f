#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What was stored opens, whole: volumes that version 0.1.0 (commit bb7a7ef) wrote, in both formats of the store.

stored/format-1.tar.xz is the home of a local volume, format-2.tar.xz the store of one of three replicas as a home. fill() is what was run on
their mounts; each archive was made with `tar --sparse` from what `pactfs down` left, without lock, log and state.json.
"""
import hashlib
import os
import stat
import tarfile

from harness import volume

HERE = os.path.dirname(os.path.abspath(__file__))
BLOCK = b''.join(hashlib.sha256(str(i).encode()).digest() for i in range(256))
LARGE = BLOCK * 160 + b'the end'


def fill(top):
    """One of each kind of thing."""
    os.makedirs(f'{top}/many/deep/er')
    for i in range(300):
        with open(f'{top}/many/file {i:03}', 'w', encoding='ascii') as file:
            file.write(f'{i}\n' * (i % 40))
    with open(f'{top}/large', 'wb') as file:
        file.write(LARGE)
    with open(f'{top}/holes', 'wb') as file:
        file.write(b'first')
        file.seek(5_000_000)
        file.write(b'last')
    os.link(f'{top}/large', f'{top}/many/the same')
    os.symlink('../large', f'{top}/many/link')
    os.mkfifo(f'{top}/fifo', 0o640)
    os.chmod(f'{top}/holes', 0o4711)
    os.chown(f'{top}/holes', 1001, 1002)  # takes the set-id bit away
    os.setxattr(f'{top}/large', 'user.note', 'Grüße'.encode())
    os.setxattr(f'{top}/many', 'user.long', b'v' * 3000)
    os.makedirs(f'{top}/Ärger')
    with open(f'{top}/Ärger/日本', 'w', encoding='ascii') as file:
        file.write('names are bytes')
    with open(f'{top}/changed', 'w', encoding='ascii') as file:
        for i in range(200):
            file.seek(0)
            file.write(f'{i:06} ' * 100)
            file.flush()
            os.fsync(file.fileno())
    with open(f'{top}/gone', 'w', encoding='ascii') as file:
        file.write('x' * 100000)
    os.unlink(f'{top}/gone')
    os.rename(f'{top}/many/file 007', f'{top}/moved')


def read(path):
    with open(path, 'rb') as file:
        return file.read()


class Stored(volume.Case):
    def look(self):
        top = self.mount
        self.assertEqual(sorted(os.listdir(top)), sorted(['many', 'large', 'holes', 'fifo', 'Ärger', 'changed', 'moved']))
        names = {f'file {i:03}' for i in range(300) if i != 7} | {'deep', 'the same', 'link'}
        self.assertEqual(set(os.listdir(f'{top}/many')), names)
        for i in range(300):
            path = f'{top}/moved' if i == 7 else f'{top}/many/file {i:03}'
            self.assertEqual(read(path), f'{i}\n'.encode() * (i % 40), path)
        self.assertTrue(read(f'{top}/large') == LARGE)
        self.assertTrue(read(f'{top}/holes') == b'first' + bytes(5_000_000 - 5) + b'last')
        self.assertEqual(read(f'{top}/changed'), b'000199 ' * 100)
        self.assertEqual(read(f'{top}/Ärger/日本'), b'names are bytes')
        large, holes = os.stat(f'{top}/large'), os.stat(f'{top}/holes')
        self.assertEqual((large.st_nlink, large.st_ino), (2, os.stat(f'{top}/many/the same').st_ino))
        self.assertEqual((stat.S_IMODE(holes.st_mode), holes.st_uid, holes.st_gid), (0o711, 1001, 1002))
        self.assertLess(holes.st_blocks * 512, 1_000_000)
        self.assertEqual(os.readlink(f'{top}/many/link'), '../large')
        self.assertTrue(stat.S_ISFIFO(os.stat(f'{top}/fifo').st_mode))
        self.assertEqual(os.getxattr(f'{top}/large', 'user.note'), 'Grüße'.encode())
        self.assertEqual(os.getxattr(f'{top}/many', 'user.long'), b'v' * 3000)

    def opens(self, number):
        with tarfile.open(f'{HERE}/stored/format-{number}.tar.xz') as archive:
            archive.extractall(self.top)
        home = f'{self.top}/h{number}'
        self.assertEqual(read(f'{home}/volume/format')[:2], bytes([8, number]))  # its first field
        for more in ((), ('--rebuild-index', '--yes')):  # by the index as it was stored, and from the log alone
            self.good('up', home, '--mount', self.mount, *more)
            self.look()
            self.assertEqual(os.getxattr(self.mount, 'system.pactfs.snapshots.mkdir'), b'anywhere')  # as they were made
            with open(f'{self.mount}/new', 'w', encoding='ascii') as file:
                file.write('and it can be changed')
            self.assertEqual(read(f'{self.mount}/new'), b'and it can be changed')
            os.unlink(f'{self.mount}/new')
            self.good('down', home)
        self.assertIn('clean', self.good('scrub', home))

    def test_format_1(self):
        self.opens(1)

    def test_format_2(self):
        self.opens(2)


if __name__ == '__main__':
    volume.main()
