#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""twins.py A B [ROUNDS [SEED]]: two mounts of one volume; in each round one changes something, and the other looks at once.

Whatever the other's kernel has kept must be gone by then: contents (read(2) through pages, past them, and mapped), sizes,
times, modes, links, extended attributes, names, and names that were missing. Meanwhile other processes look at the same
things without end, so that there is always something kept, and always an answer on its way. The time of a file is often
set back, so that contents differ under the same size and time. Prints the number of mismatches; exits 1 when there was one.
ROUNDS is 1,000, or 20,000 n with PACTFS_SOAK=n.
"""
import contextlib
import mmap
import os
import random
import shutil
import signal
import sys
import threading

FILES = 4
LOOKERS = 2


def read(path):
    with open(path, 'rb', buffering=0) as file:
        return file.read()


class Twins:
    """What is in the volume, and how each side is asked about it."""

    def __init__(self, sides, seed):
        self.sides, self.chance = sides, random.Random(seed)
        self.files = {}  # name: contents
        self.open = {}  # (side, name): a descriptor that is only read
        self.wrong, self.made = [], 0
        self.changes = [self.write, self.write, self.write, self.append, self.truncate, self.replace, self.remove, self.chmod,
                        self.link, self.xattr, self.rename, self.folder, self.paths, self.listed, self.told]
        for name in range(FILES):
            self.make(sides[0], f'f{name}')

    def expect(self, what, got, wanted):
        if got != wanted:
            self.wrong.append(f'{what}: {got!r:.60}, not {wanted!r:.60}')

    def make(self, side, name):
        size = 2500000 if self.chance.random() < 0.1 else self.chance.choice((1, 100, 4096, 5000, 70000))
        data = self.chance.randbytes(size)
        with open(f'{side}/{name}', 'wb', buffering=0) as file:
            file.write(data)
        self.files[name] = data

    def folder_of(self, side, kind):
        """The name of a directory that nobody has seen yet."""
        self.made += 1
        os.mkdir(f'{side}/{kind}{self.made}')
        return f'{kind}{self.made}'

    def forget(self, name):
        for side in self.sides:
            if (side, name) in self.open:
                os.close(self.open.pop((side, name)))

    def look(self, side, name):
        """Through a new descriptor or an old one, and mapped after asking for the attributes."""
        data = self.files[name]
        if self.chance.random() < 0.5:
            self.expect(f'size of {name}', os.stat(f'{side}/{name}').st_size, len(data))
        fd = self.open.get((side, name))
        if fd is None:
            fd = self.open[side, name] = os.open(f'{side}/{name}', os.O_RDONLY)
        how = self.chance.randrange(4)
        if how == 0:
            self.expect(f'{name}, opened anew', read(f'{side}/{name}'), data)
        elif how == 1:
            self.expect(f'size of {name}, open', os.fstat(fd).st_size, len(data))
            if data:
                try:
                    with mmap.mmap(fd, len(data), prot=mmap.PROT_READ) as view:
                        self.expect(f'{name}, mapped', view[:], data)
                except ValueError as error:  # it is shorter, says the kernel
                    self.wrong.append(f'{name}, mapped: {error}')
        elif how == 2:
            other = os.open(f'{side}/{name}', os.O_RDWR)
            self.expect(f'{name}, past the pages', os.pread(other, len(data) + 1, 0), data)
            os.close(other)
        else:
            self.expect(f'{name}, open', os.pread(fd, len(data) + 1, 0), data)

    # Each changes by `here` and looks by `there`.

    def write(self, here, there, name):
        data = bytearray(self.files[name])
        before = os.stat(f'{here}/{name}')
        at = self.chance.randrange(len(data) + 1)
        part = self.chance.randbytes(self.chance.choice((1, 10, 4096)))
        if self.chance.random() < 0.7:
            part = part[:len(data) - at]
        data[at:at + len(part)] = part
        with open(f'{here}/{name}', 'r+b', buffering=0) as file:
            os.pwrite(file.fileno(), part, at)
            if self.chance.random() < 0.5:
                os.utime(file.fileno(), ns=(before.st_atime_ns, before.st_mtime_ns))
        self.files[name] = bytes(data)
        self.look(there, name)

    def append(self, here, there, name):
        part = self.chance.randbytes(100)
        with open(f'{here}/{name}', 'ab', buffering=0) as file:
            file.write(part)
        self.files[name] += part
        self.look(there, name)

    def truncate(self, here, there, name):
        size = self.chance.choice((0, 10, len(self.files[name]) // 2, 9000))
        os.truncate(f'{here}/{name}', size)
        self.files[name] = self.files[name][:size].ljust(size, b'\0')
        self.look(there, name)

    def replace(self, here, there, name):
        self.make(here, 'new')
        os.rename(f'{here}/new', f'{here}/{name}')
        self.files[name] = self.files.pop('new')
        self.forget(name)
        self.look(there, name)

    def remove(self, here, there, name):
        os.unlink(f'{here}/{name}')
        self.expect(f'{name}, removed', os.path.exists(f'{there}/{name}'), False)
        self.expect('names', name in os.listdir(there), False)
        self.forget(name)
        self.make(here, name)
        self.look(there, name)

    def chmod(self, here, there, name):
        mode = self.chance.choice((0o600, 0o644, 0o640, 0o755))
        os.chmod(f'{here}/{name}', mode)
        self.expect(f'mode of {name}', os.stat(f'{there}/{name}').st_mode & 0o777, mode)

    def link(self, here, there, name):
        os.stat(f'{there}/{name}')
        os.link(f'{here}/{name}', f'{here}/second')
        self.expect(f'links of {name}', os.stat(f'{there}/{name}').st_nlink, 2)
        os.unlink(f'{there}/second')
        self.expect(f'links of {name}', os.stat(f'{here}/{name}').st_nlink, 1)

    def xattr(self, here, there, name):
        value = self.chance.randbytes(8).hex().encode()
        os.setxattr(f'{here}/{name}', 'user.twin', value)
        self.expect(f'attribute of {name}', os.getxattr(f'{there}/{name}', 'user.twin'), value)

    def rename(self, here, there, name):
        os.rename(f'{here}/{name}', f'{here}/moved')
        self.expect(f'{name}, renamed', os.path.exists(f'{there}/{name}'), False)
        os.rename(f'{there}/moved', f'{there}/{name}')
        self.expect('moved, renamed', os.path.exists(f'{here}/moved'), False)
        self.look(here, name)

    def folder(self, here, there, _name):
        self.expect('a folder to be', os.path.exists(f'{there}/folder'), False)
        os.mkdir(f'{here}/folder')
        with open(f'{there}/folder/in', 'wb'):
            pass
        self.expect('names in it', os.listdir(f'{here}/folder'), ['in'])
        os.unlink(f'{here}/folder/in')
        os.rmdir(f'{there}/folder')
        self.expect('a folder that was', os.path.exists(f'{here}/folder'), False)

    def paths(self, here, there, _name):
        """Directories that one machine alone has used until now, whose kernel may go by their names."""
        top = self.folder_of(here, 'top')
        os.makedirs(f'{here}/{top}/a/b')
        with open(f'{here}/{top}/a/b/file', 'wb') as file:
            file.write(b'x')
        for _ in range(self.chance.randrange(1, 30)):
            os.stat(f'{here}/{top}/a/b/file')
        act = self.chance.randrange(3)
        if act == 0:  # moved within its directory
            os.rename(f'{there}/{top}/a', f'{there}/{top}/c')
            self.expect('a path that was', os.path.exists(f'{here}/{top}/a/b/file'), False)
            self.expect('a path that is', os.path.exists(f'{here}/{top}/c/b/file'), True)
        elif act == 1:  # to another, by the machine that uses it
            os.mkdir(f'{there}/{top}/other')
            os.stat(f'{here}/{top}/a/b/file')
            os.rename(f'{here}/{top}/a/b', f'{here}/{top}/other/b')
            self.expect('a path that was', os.path.exists(f'{there}/{top}/a/b/file'), False)
            self.expect('a path that is', os.path.exists(f'{here}/{top}/other/b/file'), True)
        else:  # another one in its place
            os.unlink(f'{there}/{top}/a/b/file')
            os.rmdir(f'{there}/{top}/a/b')
            os.mkdir(f'{there}/{top}/a/b')
            self.expect('what a path leads to', os.listdir(f'{here}/{top}/a/b'), [])
            self.expect('which one it is', os.stat(f'{here}/{top}/a/b').st_ino, os.stat(f'{there}/{top}/a/b').st_ino)
        shutil.rmtree(f'{self.chance.choice((here, there))}/{top}')
        self.expect('a path that was', os.path.exists(f'{here}/{top}/a'), False)

    def listed(self, here, there, _name):
        """Files in a directory that one machine alone has listed, whose kernel may go by that."""
        top = self.folder_of(here, 'list')
        for name in 'abc':
            with open(f'{here}/{top}/{name}', 'wb') as file:
                file.write(name.encode())
        os.link(f'{here}/{top}/a', f'{here}/{top}-link')
        for _ in range(self.chance.randrange(1, 4)):
            self.expect('a listing', sorted((e.name, e.stat().st_size) for e in os.scandir(f'{here}/{top}')), [('a', 1), ('b', 1), ('c', 1)])
        act = self.chance.randrange(5)
        if act == 0:
            os.unlink(f'{there}/{top}/a')
            self.expect('a file that was listed', os.path.exists(f'{here}/{top}/a'), False)
            self.expect('links of it', os.stat(f'{here}/{top}-link').st_nlink, 1)
        elif act == 1:
            os.rename(f'{there}/{top}/a', f'{there}/{top}/b')
            self.expect('a file that took a listed name', read(f'{here}/{top}/b'), b'a')
            self.expect('a file that was listed', os.path.exists(f'{here}/{top}/a'), False)
        elif act == 2:
            os.truncate(f'{there}/{top}/c', 7)
            self.expect('size of a listed file', os.stat(f'{here}/{top}/c').st_size, 7)
        elif act == 3:  # by the machine that has listed it
            os.unlink(f'{here}/{top}/a')
            self.expect('links of it', os.stat(f'{self.chance.choice((here, there))}/{top}-link').st_nlink, 1)
        else:
            os.mkdir(f'{there}/{top}-other')
            os.rename(f'{here}/{top}/a', f'{here}/{top}-other/a')
            self.expect('a file that was moved', os.path.exists(f'{there}/{top}-other/a'), True)
            self.expect('a file that was listed', os.path.exists(f'{here}/{top}/a'), False)
            shutil.rmtree(f'{here}/{top}-other')
        os.unlink(f'{there}/{top}-link')
        shutil.rmtree(f'{self.chance.choice((here, there))}/{top}')
        self.expect('a directory that was listed', os.path.exists(f'{here}/{top}'), False)

    def told(self, here, there, _name):
        """Files that both machines have listed. One takes a name away, and who hears of it from the other looks at it there."""
        top = self.folder_of(here, 'told')
        with open(f'{here}/{top}/a', 'wb'):
            pass
        for side in (here, there, here):
            self.expect('a listing', [(e.name, e.stat().st_size) for e in os.scandir(f'{side}/{top}')], [('a', 0)])
        act = self.chance.choice((lambda: os.unlink(f'{here}/{top}/a'), lambda: os.rename(f'{here}/{top}/a', f'{here}/{top}/b'),
                                  lambda: os.rename(f'{here}/{top}/a', f'{here}/{top}-a')))
        changer = threading.Thread(target=act)
        changer.start()
        while os.path.exists(f'{there}/{top}/a'):
            pass
        self.expect('a file that is gone on the other machine', os.path.exists(f'{here}/{top}/a'), False)
        changer.join()
        with contextlib.suppress(FileNotFoundError):
            os.unlink(f'{here}/{top}-a')
        shutil.rmtree(f'{here}/{top}')

    def round(self):
        here, there = self.chance.sample(self.sides, 2)
        self.chance.choice(self.changes)(here, there, f'f{self.chance.randrange(FILES)}')


def look_without_end(sides, seed):
    """A process that keeps both kernels busy with the same files."""
    chance = random.Random(seed)
    parent = os.getppid()
    while os.getppid() == parent:
        path = f'{chance.choice(sides)}/f{chance.randrange(FILES)}'
        with contextlib.suppress(OSError):
            if chance.random() < 0.5:
                os.stat(path)
            else:
                read(path)


def main():
    sides = sys.argv[1:3]
    rounds = int(sys.argv[3]) if len(sys.argv) > 3 else 20000 * int(os.environ.get('PACTFS_SOAK') or 0) or 1000
    seed = int(sys.argv[4]) if len(sys.argv) > 4 else random.SystemRandom().randrange(1 << 32)
    twins, lookers = Twins(sides, seed), []
    for i in range(LOOKERS):
        child = os.fork()
        if child == 0:
            try:
                look_without_end(sides, seed + i)
            finally:
                os._exit(0)
        lookers.append(child)
    try:
        done = 0
        while done < rounds and len(twins.wrong) < 10:
            twins.round()
            done += 1
    finally:
        for child in lookers:
            os.kill(child, signal.SIGKILL)
            os.waitpid(child, 0)
    for name in list(twins.files):
        twins.forget(name)
        os.unlink(f'{sides[0]}/{name}')
    for line in twins.wrong:
        print(line)
    print(f'{done} rounds, {len(twins.wrong)} mismatches (seed {seed})', flush=True)
    sys.exit(1 if twins.wrong else 0)


if __name__ == '__main__':
    main()
