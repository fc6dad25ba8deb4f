#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Backups of a local volume, while programs change it at random: what the last one has is what is there, to the byte."""
import os
import random
import shutil
import stat
import threading

import backup_test
from harness import volume

PROGRAMS, ROUNDS, BACKUPS = 3, 4, 3
NAMES = (b'a', b'b', b'c', b'caf\xe9', b'two\nlines', b'n' * 255)
SIZES = (0, 1, 4095, 4096, 131_072, 131_073, 300_000)


class Program(threading.Thread):
    """Does one thing after another; what cannot be done is left."""

    def __init__(self, top, seed):
        super().__init__(daemon=True)
        self.top, self.chance, self.ended = os.fsencode(top), random.Random(seed), threading.Event()

    def find(self, wanted):
        """Some path of that kind; the mount itself when there is none."""
        found = [os.path.join(where, name) for where, dirs, names in os.walk(self.top) for name in dirs + names]
        self.chance.shuffle(found)
        return next((path for path in found if wanted(os.lstat(path).st_mode)), self.top)

    def write(self, path, _):
        with open(path, 'r+b') as file:
            file.seek(self.chance.randrange(400_000))
            file.write(self.chance.randbytes(self.chance.choice(SIZES)))

    def cut(self, path, _):
        os.truncate(path, self.chance.choice((*SIZES, 1 << 40)))

    def make(self, _, new):
        with open(new, 'xb') as file:
            file.write(self.chance.randbytes(self.chance.choice(SIZES)))

    def make_dir(self, _, new):
        os.mkdir(new)

    def make_link(self, _, new):
        os.symlink(b'\xff' * 200, new)

    def link(self, path, new):
        os.link(path, new)

    def rename(self, _, new):
        os.rename(self.find(lambda mode: True), new)

    def remove(self, path, _):
        os.unlink(path)

    def remove_tree(self, _, new):
        shutil.rmtree(new)

    def attribute(self, path, _):
        os.setxattr(path, self.chance.choice(('user.a', 'user.b')), self.chance.randbytes(500))

    def mode(self, path, _):
        os.chmod(path, self.chance.choice((0, 0o4711, 0o644)))

    def times(self, path, _):
        os.utime(path, ns=(-1, 7 * 10**18))

    def run(self):
        acts = [self.write] * 4 + [self.make] * 3 + [self.make_dir] * 2 + [self.rename] * 2 + [
            self.cut, self.make_link, self.link, self.remove, self.remove_tree, self.attribute, self.mode, self.times]
        while not self.ended.is_set():
            try:
                new = os.path.join(self.find(stat.S_ISDIR), self.chance.choice(NAMES))
                self.chance.choice(acts)(self.find(stat.S_ISREG), new)
            except (OSError, shutil.Error):
                pass  # it is there already, or another program was faster


class Random(backup_test.Backup):
    def test_all(self):
        self.up()
        for seed in range(ROUNDS):
            programs = [Program(self.mount, seed * PROGRAMS + i) for i in range(PROGRAMS)]
            for program in programs:
                program.start()
            try:
                for i in range(BACKUPS):
                    self.backup('--keep', str(1 + i))
            finally:
                for program in programs:
                    program.ended.set()
                    program.join(volume.TIMEOUT)
            expected = self.state()
            self.backup()
            self.same(expected, self.restore())


for test in dir(backup_test.Backup):
    if test.startswith('test_'):
        setattr(Random, test, None)

if __name__ == '__main__':
    volume.main()
