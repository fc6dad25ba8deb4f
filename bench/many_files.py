#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The time for a file, the memory and the time to start of one volume with many files. Needs root.

DIR gets a cell of two nodes, whose volume has data = chunks and two replicas. It is filled through a mount with files of 100 bytes,
a thousand in each folder. DIR stays, so a later run fills it further, or only measures again. The program is $PACTFS, or build/pactfs.
"""
import argparse
import json
import os
import random
import shutil
import socket
import statistics
import sys
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from figures import forget
from systems import retry, run

PACTFS = os.path.abspath(os.environ.get('PACTFS', 'build/pactfs'))
PER_FOLDER, ROUNDS = 1000, 5
CONTENTS = b'x' * 100


def free_address() -> str:
    with socket.create_server(('127.0.0.1', 0)) as probe:
        return f'127.0.0.1:{probe.getsockname()[1]}'


class Cell:
    def __init__(self, top: Path) -> None:
        self.home, self.other, self.mount, self.count = top / 'first', top / 'second', top / 'mnt', top / 'folders'
        os.environ['PACTFS_CELLS'] = str(top / 'cells')
        self.mount.mkdir(parents=True, exist_ok=True)

    def create(self) -> None:
        run(PACTFS, 'init', '--home', self.home, '--listen', free_address(), '--name', 'first')
        code = json.loads(run(PACTFS, 'invite', '--json', '--home', self.home))['code']
        run(PACTFS, 'join', code, '--home', self.other, '--listen', free_address(), '--name', 'second')
        run(PACTFS, 'volume', 'create', 'many', 'data=chunks', 'replicas=2', '--home', self.home)
        run(PACTFS, 'volume', 'show', 'many', '--watch', '--home', self.home)
        self.count.write_text('0')
        self.stop()

    def start(self) -> None:
        """Until the volume has answered a program."""
        with ThreadPoolExecutor() as pool:
            list(pool.map(partial(run, PACTFS, 'up'), (self.home, self.other)))
        retry(lambda: run(PACTFS, 'mount', 'many', self.mount, '--home', self.home))
        os.statvfs(self.mount)

    def stop(self) -> None:
        if os.path.ismount(self.mount):
            run(PACTFS, 'umount', self.mount)
        for home in self.other, self.home:
            run(PACTFS, 'down', home)

    def memory(self) -> str:
        """Of the first node. The index is mapped, and the kernel takes those pages back when it needs them."""
        pid = json.loads(run(PACTFS, 'status', '--json', self.home))['pid']
        fields = dict(line.split(':') for line in Path(f'/proc/{pid}/status').read_text().splitlines())
        return ', '.join(f'{int(fields[key].split()[0]) // 1024} MiB {name}' for key, name in (('RssAnon', 'anonymous'), ('RssFile', 'mapped')))


def write_folder(folder: Path) -> None:
    folder.mkdir(exist_ok=True)
    where = os.open(folder, os.O_DIRECTORY)
    for number in range(PER_FOLDER):
        file = os.open(f'file{number}', os.O_CREAT | os.O_WRONLY, 0o644, dir_fd=where)
        os.write(file, CONTENTS)
        os.close(file)
    os.fsync(where)
    os.close(where)


def fill(cell: Cell, folders: int) -> None:
    for number in range(int(cell.count.read_text()), folders):
        write_folder(cell.mount / str(number))
        cell.count.write_text(str(number + 1))
        print(f'\r{(number + 1) * PER_FOLDER:,} files ', end='', file=sys.stderr)


def read_at_random(cell: Cell, folders: int) -> None:
    for _ in range(PER_FOLDER):
        path = cell.mount / str(random.randrange(folders)) / f'file{random.randrange(PER_FOLDER)}'
        if path.read_bytes() != CONTENTS:
            raise OSError(f'{path} has other bytes than were written')


def remove_folder(folder: Path) -> None:
    shutil.rmtree(folder)


def seconds(work: Callable[[], object]) -> float:
    began = time.monotonic()
    work()
    return time.monotonic() - began


def microseconds_each(works: Iterable[Callable[[], object]]) -> str:
    return f'{statistics.median(map(seconds, works)) / PER_FOLDER * 1e6:.0f} us'


def measure(cell: Cell) -> None:
    folders = int(cell.count.read_text())
    print(f'{folders * PER_FOLDER:,} files, {run("du", "-sm", cell.home).split()[0]} MiB on the disk of a node')
    cell.stop()
    forget()
    print(f'start from the disk: {seconds(cell.start):.1f} s')
    cell.stop()
    print(f'start from the page cache: {seconds(cell.start):.1f} s; {cell.memory()}')
    probes = [cell.mount / f'probe{number}' for number in range(ROUNDS)]
    print('create and write a file:', microseconds_each(partial(write_folder, probe) for probe in probes))
    print('read a random file:', microseconds_each([partial(read_at_random, cell, folders)] * ROUNDS))
    print('remove a file:', microseconds_each(partial(remove_folder, probe) for probe in probes))
    print('memory then:', cell.memory())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('dir', metavar='DIR', type=lambda text: Path(text).absolute())
    parser.add_argument('--files', type=int, default=1_000_000)
    options = parser.parse_args()
    if options.files < PER_FOLDER:
        parser.error(f'--files is at least {PER_FOLDER}')
    cell = Cell(options.dir)
    if not cell.count.exists():
        cell.create()
    cell.start()
    try:
        fill(cell, options.files // PER_FOLDER)
        print('memory after filling:', cell.memory())
        measure(cell)
    finally:
        cell.stop()


if __name__ == '__main__':
    main()
