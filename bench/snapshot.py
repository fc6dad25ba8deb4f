#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""snapshot.py PACTFS [--files N] [--dir DIR]: what a snapshot of many files costs those who work meanwhile, and whether its space comes back.

Makes a cell of three nodes on this machine with `pactfs demo`, and N small files in its volume. While a program makes and removes files,
five snapshots are taken; the longest that it waited is compared with five spells of the same length without one. Then a tenth of the files goes,
and after that the snapshots: how long is it until the nodes have less on their disks?
"""
import argparse
import os
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from typing import List

ROUNDS = 5
WRITERS = 4
PER_FOLDER = 1000
PATIENCE_S = 300


class Program(threading.Thread):
    """Makes and removes a file, again and again, and remembers the longest wait."""

    def __init__(self, folder: str) -> None:
        super().__init__(daemon=True)
        self.path, self.longest, self.ended = f'{folder}/probe', 0.0, False

    def run(self) -> None:
        while not self.ended:
            start = time.monotonic()
            os.close(os.open(self.path, os.O_CREAT | os.O_WRONLY))
            os.unlink(self.path)
            self.longest = max(self.longest, time.monotonic() - start)

    def take(self) -> float:
        longest, self.longest = self.longest, 0.0
        return longest


def fill(top: str, files: int) -> None:
    def write(first: int) -> None:
        for folder in range(first, files // PER_FOLDER, WRITERS):
            os.mkdir(f'{top}/{folder}')
            for i in range(PER_FOLDER):
                with open(f'{top}/{folder}/{i}', 'wb', buffering=0) as file:
                    file.write(b'%d' % i)

    children = []
    for first in range(WRITERS):
        child = os.fork()
        if child == 0:
            write(first)
            os._exit(0)
        children.append(child)
    if any(os.waitpid(child, 0)[1] for child in children):
        sys.exit('the volume could not be filled')


def on_disk(folder: str) -> int:
    """MB."""
    text = subprocess.run(['du', '-sm', folder], check=False, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True).stdout
    return int(text.split()[0])


def measure(pactfs: str, top: str, files: int) -> None:
    mount, homes = f'{top}/mnt', f'{top}/demo'

    def run(*words: str) -> float:
        start = time.monotonic()
        subprocess.run([pactfs, *words, '--home', f'{homes}/alpha'], check=True, stdout=subprocess.DEVNULL)
        return time.monotonic() - start

    start = time.monotonic()
    fill(mount, files)
    subprocess.run(['sync', '-f', mount], check=True)
    print(f'{files} files in {time.monotonic() - start:.0f} s; {on_disk(homes)} MB on the disks', flush=True)
    program = Program(mount)
    program.start()
    took: List[float] = []
    waited: List[float] = []
    idle: List[float] = []
    for i in range(ROUNDS):
        program.take()
        took.append(run('snapshot', 'create', 'demo', f's{i}'))
        waited.append(program.take())
        time.sleep(took[-1])
        idle.append(program.take())
    program.ended = True
    program.join()
    print('a snapshot took', ' '.join(f'{t:.2f}' for t in took), 's')
    print('longest wait meanwhile', ' '.join(f'{1000 * t:.0f}' for t in waited), 'ms; without one', ' '.join(f'{1000 * t:.0f}' for t in idle), 'ms')
    for folder in range(0, files // PER_FOLDER, 10):
        shutil.rmtree(f'{mount}/{folder}')
    subprocess.run(['sync', '-f', mount], check=True)
    for i in range(ROUNDS):
        run('snapshot', 'delete', 'demo', f's{i}')
    start, before = time.monotonic(), on_disk(homes)
    print(f'a tenth of the files and all snapshots are removed: {before} MB', flush=True)
    while time.monotonic() - start < PATIENCE_S and on_disk(homes) > before * 0.97:
        time.sleep(1)
    print(f'after {time.monotonic() - start:.0f} s: {on_disk(homes)} MB')


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('pactfs')
    parser.add_argument('--files', type=int, default=1_000_000)
    parser.add_argument('--dir')
    words = parser.parse_args()
    pactfs = os.path.realpath(words.pactfs)
    top = tempfile.mkdtemp(prefix='pactfs-snapshot-', dir=words.dir)
    try:
        subprocess.run([pactfs, 'demo', '--dir', f'{top}/demo', '--mount', f'{top}/mnt'], check=True, stdout=subprocess.DEVNULL)
        measure(pactfs, top, words.files)
    finally:
        subprocess.run([pactfs, 'demo', 'down', '--dir', f'{top}/demo'], check=False, stdout=subprocess.DEVNULL)
        shutil.rmtree(top, ignore_errors=True)


if __name__ == '__main__':
    main()
