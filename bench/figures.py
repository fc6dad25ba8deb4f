#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""figures.py [OPTION...] DIR: measures the file system that DIR is on. Prints one "name value unit" per line; more is better.

What a user would notice: unpacking a tree, walking it, reading it, removing it, saving files safely, streaming, random I/O.
"""
import argparse
import json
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


def fio(folder, name, way, size, *more):
    command = ['fio', '--name=big', f'--directory={folder}', '--filename=big', f'--rw={way}', '--ioengine=psync',
               f'--bs={size}', '--output-format=json', *more]
    job = json.loads(subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout)['jobs'][0]
    side = job['read' if 'read' in way else 'write']
    if size == '1M':
        show(name, side['bw_bytes'] / 1e6, 'MB/s')
    else:
        show(name, side['iops'], 'IOPS')


def small_files(folder, archive, files):
    saves = files * 2 // 15
    tree = os.path.join(folder, 'tree')
    entries = files + FOLDERS * 5
    timed('untar', files, 'files/s', lambda: subprocess.run(['tar', '-C', folder, '-xf', archive], check=True))
    forget()
    timed('walk_cold', entries, 'entries/s', lambda: walk(tree))
    forget()
    timed('read_small_cold', files, 'files/s', lambda: read_all(tree))
    timed('read_small_warm', files, 'files/s', lambda: read_all(tree))
    timed('delete', files, 'files/s', lambda: shutil.rmtree(tree))
    timed('durable_replace', saves, 'files/s', lambda: save_all(folder, saves))


def big_file(folder, mebibytes, seconds):
    size = f'--size={mebibytes}M'
    random_size = (size, f'--io_size={mebibytes * 128}k', f'--runtime={seconds}')
    fio(folder, 'write_stream', 'write', '1M', size, '--end_fsync=1')
    forget()
    fio(folder, 'read_stream_cold', 'read', '1M', size)
    forget()
    fio(folder, 'read_random_cold', 'randread', '4k', *random_size)
    fio(folder, 'write_random_fsync', 'randwrite', '4k', '--fsync=1', *random_size)
    fio(folder, 'write_random', 'randwrite', '4k', '--end_fsync=1', *random_size)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--files', type=int, default=3000, help='small files; 0: none')
    parser.add_argument('--large', type=int, default=512, metavar='MIB', help='the large file, of which an eighth is used at random; 0: none')
    parser.add_argument('--seconds', type=int, default=10, help='the longest time of each random workload')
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
