#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Random calls change the same times on a volume as on ext4, seen through the caller's mount and through another one."""
import os
import random
import subprocess
import time

import harness
from harness import site
from harness.processes import run, until

CALLS = 150
TICK_NS = 12_000_000  # above the kernel's tick, within which a file system need not change a time
FILES = ('a/x', 'a/y', 'b/x', 'b/z')
CACHES = ('write-back', 'write-through+invalidate', 'write-through+update')


def opened(flags, action=lambda fd: None):
    def call(path, _):
        fd = os.open(path, flags)
        try:
            action(fd)
        finally:
            os.close(fd)
    return call


ACTIONS = {
    'create': opened(os.O_WRONLY | os.O_CREAT),
    'empty': opened(os.O_WRONLY | os.O_CREAT | os.O_TRUNC),
    'append': opened(os.O_WRONLY | os.O_APPEND, lambda fd: os.write(fd, b'more')),
    'overwrite': opened(os.O_WRONLY, lambda fd: os.write(fd, b'x')),
    'write nothing': opened(os.O_WRONLY, lambda fd: os.write(fd, b'')),
    'ftruncate to its size': opened(os.O_WRONLY, lambda fd: os.ftruncate(fd, os.fstat(fd).st_size)),
    'ftruncate': opened(os.O_WRONLY, lambda fd: os.ftruncate(fd, 5000)),
    'fallocate': opened(os.O_WRONLY, lambda fd: os.posix_fallocate(fd, os.fstat(fd).st_size, 10)),
    'read': opened(os.O_RDONLY, lambda fd: os.read(fd, 10)),
    'fsync': opened(os.O_RDWR, os.fsync),
    'truncate': lambda path, _: os.truncate(path, 0),
    'chmod': lambda path, _: os.chmod(path, 0o644),
    'chown': lambda path, _: os.chown(path, -1, os.getegid()),
    'touch': lambda path, _: os.utime(path),
    'setxattr': lambda path, _: os.setxattr(path, 'user.x', str(time.time_ns()).encode()),
    'removexattr': lambda path, _: os.removexattr(path, 'user.x'),
    'link': os.link,
    'rename': os.rename,
    'unlink': lambda path, _: os.unlink(path),
}


def times_in(top):
    found = {name: os.stat(f'{top}/{name}') for name in ('.', 'a', 'b', *FILES) if os.path.exists(f'{top}/{name}')}
    return {name: (one.st_ino, one.st_mtime_ns, one.st_ctime_ns) for name, one in found.items()}


def changed(before, after):
    """For each name whose inode existed before: have its modification time and its change time moved?"""
    old = {ino: times for ino, *times in before.values()}
    return {name: (old[ino][0] != mtime, old[ino][1] != ctime) for name, (ino, mtime, ctime) in after.items() if ino in old}


def error_of(action, top, names):
    try:
        ACTIONS[action](*(f'{top}/{name}' for name in names))
    except OSError as error:
        return error.errno
    return 0


class Times(site.Case):
    def setUp(self):
        super().setUp()
        self.ext4 = self.path('ext4')
        os.mkdir(self.ext4)
        if subprocess.run(['findmnt', '-no', 'FSTYPE', '-T', self.ext4], capture_output=True, text=True, check=False).stdout.strip() != 'ext4':
            self.skipTest('needs a temporary directory on ext4')
        self.nodes = self.cell(2)

    def compare(self, reference, mounts, draw):
        for top in reference, mounts[0]:
            run('mkdir', '-p', f'{top}/a', f'{top}/b')
        for step in range(CALLS):
            action, names, caller = draw.choice(sorted(ACTIONS)), draw.sample(FILES, 2), draw.choice(mounts)
            before = {top: times_in(top) for top in (reference, *mounts)}
            next_tick = time.time_ns() + TICK_NS
            until('the clock has ticked', lambda: time.time_ns() > next_tick)
            what = f'call {step}: {action} {names}'
            self.assertEqual(error_of(action, caller, names), error_of(action, reference, names), what)
            for top in mounts:
                self.assertEqual(changed(before[top], times_in(top)), changed(before[reference], times_in(reference)), what)

    def test_as_ext4(self):
        for number, cache in enumerate(CACHES):
            self.nodes[0].create(f'v{number}', 'replicas=2', f'cache={cache}')
            mounts = []
            for node in self.nodes:
                mounts.append(node.mount(f'v{number}'))
                with self.subTest(cache=cache, mounts=len(mounts)):
                    folder = f'{number}-{len(mounts)}'
                    self.compare(f'{self.ext4}/{folder}', [f'{top}/{folder}' for top in mounts], random.Random(folder))

    def test_multi_site(self):
        """Replicas replay a description of each change, the author's too."""
        self.nodes[0].create('sites', 'preset=edge', 'replicas=2')
        self.compare(f'{self.ext4}/sites', [f'{self.nodes[0].mount("sites")}/sites'], random.Random('sites'))


if __name__ == '__main__':
    harness.main()
