# SPDX-License-Identifier: MIT
"""A program that uses a disk image as QEMU does: under a shared lock, with O_DIRECT, and with few flushes."""
import ast
import fcntl
import mmap
import os
import struct
import subprocess
import sys

import shell
from activity import Activity, Wrong

BLOCK, BLOCKS = 4096, 64
FLOCK = 'hhqqi'


def block(number):
    return b'%07d\n' % number * (BLOCK // 8)


class Disk:
    """The program's side. Write N goes to block N modulo BLOCKS."""

    def __init__(self, path):
        self.file, self.buffer, self.writes = os.open(path, os.O_RDWR | os.O_CREAT | os.O_DIRECT), mmap.mmap(-1, BLOCK), 0

    def is_in_use(self):
        return struct.unpack(FLOCK, fcntl.fcntl(self.file, fcntl.F_OFD_GETLK, struct.pack(FLOCK, fcntl.F_WRLCK, 0, 101, 1, 0)))[0] != fcntl.F_UNLCK

    def lock(self):
        fcntl.fcntl(self.file, fcntl.F_OFD_SETLK, struct.pack(FLOCK, fcntl.F_RDLCK, 0, 101, 1, 0))
        return not self.is_in_use()

    def write(self, count):
        for _ in range(count):
            self.buffer[:] = block(self.writes)
            assert os.pwrite(self.file, self.buffer, self.writes % BLOCKS * BLOCK) == BLOCK
            self.writes += 1

    def flush(self):
        os.fdatasync(self.file)

    def missing(self, writes=None):
        """Those of the last writes that are not in the image."""
        writes = self.writes if writes is None else writes
        return [number for number in range(max(0, writes - BLOCKS), writes)
                if os.preadv(self.file, [self.buffer], number % BLOCKS * BLOCK) != BLOCK or self.buffer[:] != block(number)]


class Qemu:
    """qemu('write(3)') is the result of that method of Disk in a process of its own, or the text of its error."""

    def __init__(self, path):
        self.child = shell.start([sys.executable, __file__, path], stdin=subprocess.PIPE)

    def begin(self, call):
        self.child.stdin.write(call.encode() + b'\n')
        self.child.stdin.flush()

    def result(self):
        return ast.literal_eval(self.child.stdout.readline().decode() or repr(shell.finish(self.child, 'guests.py')))

    def __call__(self, call):
        self.begin(call)
        return self.result()

    def end(self):
        self.child.kill()
        self.child.communicate()


class Guest(Activity):
    """No fault may show: nobody else wants its image."""
    pause_s = 0.02

    def expect(self, qemu, call, wanted):
        if (result := qemu(call)) != wanted:
            raise Wrong('guest', f'{call} gives {result}')

    def prepare(self):
        self.qemu = Qemu(f'{self.path()}/image')
        self.expect(self.qemu, 'lock()', True)
        self.expect(self.qemu, 'write(1)', None)

    def step(self):
        self.expect(self.qemu, *self.rng.choices([('write(4)', None), ('missing()', []), ('flush()', None)], [30, 1, 1])[0])

    def finish(self):
        other = Qemu(f'{self.path(next(user for user in self.deployment.users if user is not self.user))}/image')
        try:
            self.expect(self.qemu, 'flush()', None)
            self.expect(other, 'is_in_use()', True)
            self.expect(other, f'missing({self.qemu("writes")})', [])
        finally:
            other.end()
            self.qemu.end()


if __name__ == '__main__':
    disk = Disk(sys.argv[1])
    for line in sys.stdin:
        try:
            print(repr(eval(f'disk.{line}')), flush=True)
        except OSError as error:
            print(repr(error.strerror), flush=True)
