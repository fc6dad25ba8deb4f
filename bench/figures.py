#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""figures.py [OPTION...] DIR: measures the file system that DIR is on. Prints one "name value unit" per line.

What a user would notice: unpacking a tree, walking it, reading it, removing it, saving files safely, streaming, random I/O.
"""
import argparse
import mmap
import os
import random
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time
import io

FOLDERS = 50
MIB, PAGE = 1 << 20, 4096


def make_archive(path, files):
    chance = random.Random(11)
    with tarfile.open(path, 'w') as archive:
        for n in range(files):
            info = tarfile.TarInfo(f'tree/d{n % FOLDERS:02}/s{n % 4}/f{n:04}')
            info.size = min(200_000, int(chance.lognormvariate(8, 1.3)))
            archive.addfile(info, io.BytesIO(chance.randbytes(info.size)))


def forget():
    """Everything is on the disk, nothing in memory."""
    os.sync()
    with open('/proc/sys/vm/drop_caches', 'w', encoding='ascii') as file:
        file.write('3')


def back_free_memory(size):
    """A virtual machine gives free pages back to its host within seconds, and their next use then costs four times as much. Used and freed
    just before a workload, `size` bytes are still backed, as all memory of a real machine is."""
    with mmap.mmap(-1, size, flags=mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS | mmap.MAP_POPULATE):
        pass


def show(name, value, unit):
    print(f'{name:24} {value:14.1f} {unit}', flush=True)


def timed(name, count, unit, work):
    began = time.monotonic()
    work()
    show(name, count / (time.monotonic() - began), unit)


def walk(top):
    for folder, folders, files in os.walk(top):
        for name in folders + files:
            os.lstat(os.path.join(folder, name))


def read_all(top):
    for folder, _, files in os.walk(top):
        for name in files:
            with open(os.path.join(folder, name), 'rb', buffering=0) as file:
                while file.read(1 << 20):
                    pass


def save_all(folder, saves):
    data = b's' * 4096
    for n in range(saves):
        path = os.path.join(folder, f'save{n}')
        fd = os.open(path + '.new', os.O_CREAT | os.O_WRONLY | os.O_TRUNC, 0o644)
        os.write(fd, data)
        os.fsync(fd)
        os.close(fd)
        os.rename(path + '.new', path)


def processor_seconds():
    """Of the whole machine: servers, clients and the kernel's threads."""
    with open('/proc/stat', encoding='ascii') as file:
        user, nice, system, _, _, interrupts, soft = map(int, file.readline().split()[1:8])
    return (user + nice + system + interrupts + soft) / os.sysconf('SC_CLK_TCK')


def stream(name, path, mode, mebibytes):
    data = bytearray(os.urandom(MIB))

    def work():
        with open(path, mode, buffering=0) as file:
            for number in range(mebibytes):
                data[::PAGE] = bytes([number % 256]) * (MIB // PAGE)  # nothing to deduplicate
                data[1::PAGE] = bytes([number // 256 % 256]) * (MIB // PAGE)
                if (file.write(data) if file.writable() else file.readinto(data)) != MIB:
                    raise OSError(f'{path}: a short transfer')
            if file.writable():
                os.fsync(file.fileno())
    before = processor_seconds()
    timed(name, mebibytes * MIB / 1e6, 'MB/s', work)
    show(f'{name}_cpu', (processor_seconds() - before) / (mebibytes * MIB / 1e9), 's/GB')


def at_random(name, path, mode, seconds, step):
    pages = os.path.getsize(path) // PAGE
    chosen = random.Random(name).sample(range(pages), pages // 8)
    with open(path, mode, buffering=0) as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_RANDOM)
        count, began = 0, time.monotonic()
        while count < len(chosen) and time.monotonic() - began < seconds:
            step(file.fileno(), chosen[count] * PAGE)
            count += 1
        if file.writable():
            os.fsync(file.fileno())
        show(name, count / (time.monotonic() - began), 'IOPS')


def small_files(folder, archive, files):
    saves = files * 2 // 15
    tree = os.path.join(folder, 'tree')
    entries = files + FOLDERS * 3
    timed('untar', files, 'files/s', lambda: subprocess.run(['tar', '-C', folder, '-xf', archive], check=True))
    forget()
    timed('walk_cold', entries, 'entries/s', lambda: walk(tree))
    forget()
    timed('read_small_cold', files, 'files/s', lambda: read_all(tree))
    timed('read_small_warm', files, 'files/s', lambda: read_all(tree))
    timed('delete', files, 'files/s', lambda: shutil.rmtree(tree))
    timed('durable_replace', saves, 'files/s', lambda: save_all(folder, saves))


def big_file(folder, mebibytes, seconds):
    path, page = os.path.join(folder, 'big'), os.urandom(PAGE)
    stream('write_stream', path, 'wb', mebibytes)
    forget()
    stream('read_stream_cold', path, 'rb', mebibytes)
    forget()
    at_random('read_random_cold', path, 'rb', seconds, lambda fd, offset: os.pread(fd, PAGE, offset))
    at_random('write_random_fsync', path, 'r+b', seconds, lambda fd, offset: (os.pwrite(fd, page, offset), os.fsync(fd)))
    at_random('write_random', path, 'r+b', seconds, lambda fd, offset: os.pwrite(fd, page, offset))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--files', type=int, default=3000, help='small files; 0: none')
    parser.add_argument('--large', type=int, default=512, metavar='MIB', help='the large file, of which an eighth is used at random; 0: none')
    parser.add_argument('--seconds', type=float, default=10, help='the longest time of each random workload')
    parser.add_argument('dir', metavar='DIR')
    options = parser.parse_args()
    if os.geteuid() != 0:
        parser.error('caches are dropped, which needs root')
    with tempfile.TemporaryDirectory(prefix='pactfs-bench-') as outside:
        archive = os.path.join(outside, 'tree.tar')
        make_archive(archive, options.files)
        folder = tempfile.mkdtemp(prefix='bench-', dir=options.dir)
        try:
            if options.files:
                small_files(folder, archive, options.files)
            if options.large:
                big_file(folder, options.large, options.seconds)
        finally:
            shutil.rmtree(folder)
    return 0


if __name__ == '__main__':
    sys.exit(main())
