#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""backup.py PACTFS [--files N] [--large MIB] [--change KIB] [--rounds N] [--dir DIR]: backups beside restic's, of the same data in one run.

Fills a local volume with N files of lognormal sizes (mean about 6 KiB) and a large one. Both programs then make a first backup into folders on
the same disk. After that one small file changes, and as many KiB as --change says in the large one, up to 1 MiB in a place; and both make another
backup; several times, in turns.
"""
import argparse
import os
import random
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from typing import Dict, List

PER_FOLDER = 1000


def fill(top: str, files: int, large: int) -> None:
    chance = random.Random(1)
    noise = chance.randbytes(1 << 20)
    for i in range(files):
        folder = f'{top}/{i // PER_FOLDER}'
        if i % PER_FOLDER == 0:
            os.mkdir(folder)
        size = min(int(chance.lognormvariate(7.7, 1.5)), 1 << 19)
        at = chance.randrange(len(noise) - size)
        with open(f'{folder}/{i}', 'wb') as file:
            file.write(noise[at:at + size // 2] + b'text ' * (size // 10))
    with open(f'{top}/large', 'wb') as file:
        for _ in range(large):
            file.write(os.urandom(1 << 20))


def timed(words: List[str], env: Dict[str, str]) -> float:
    start = time.monotonic()
    subprocess.run(words, check=True, stdout=subprocess.DEVNULL, env=env)
    return time.monotonic() - start


def size(path: str) -> int:
    return int(subprocess.run(['du', '-sm', path], check=True, stdout=subprocess.PIPE, text=True).stdout.split()[0])


def change(path: str, kib: int) -> None:
    """In places that are spread over the file, others each time."""
    places = max(1, kib // 1024)
    step = os.path.getsize(path) // places
    with open(path, 'r+b') as file:
        for i in range(places):
            file.seek(i * step + random.randrange(step - (1 << 20)))
            file.write(os.urandom(min(kib << 10, 1 << 20)))


def measure(pactfs: str, top: str, words: argparse.Namespace) -> None:
    home, mount, target, repository = (f'{top}/{name}' for name in ('home', 'mnt', 'pactfs', 'restic'))
    env = {**os.environ, 'RESTIC_PASSWORD': 'x', 'RESTIC_REPOSITORY': repository, 'RESTIC_CACHE_DIR': f'{top}/cache'}
    subprocess.run([pactfs, 'up', home, '--mount', mount], check=True, stdout=subprocess.DEVNULL)
    fill(mount, words.files, words.large)
    subprocess.run(['sync', '-f', mount], check=True)
    subprocess.run(['restic', 'init'], check=True, stdout=subprocess.DEVNULL, env=env)
    ways = {'pactfs': [pactfs, 'backup', 'create', home, target], 'restic': ['restic', 'backup', mount]}
    for name, command in ways.items():
        print(f'{name}: first backup {timed(command, env):.1f} s, {size(f"{top}/{name}")} MB')
    times: Dict[str, List[float]] = {name: [] for name in ways}
    for i in range(words.rounds):
        with open(f'{mount}/0/{i}', 'ab') as file:
            file.write(b'changed')
        change(f'{mount}/large', words.change)
        for name, command in ways.items():
            times[name].append(timed(command, env))
    for name, taken in times.items():
        print(f'{name}: after a change {statistics.median(taken):.2f} s ({min(taken):.2f} to {max(taken):.2f}), {size(f"{top}/{name}")} MB in all')


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('pactfs')
    parser.add_argument('--files', type=int, default=100_000)
    parser.add_argument('--large', type=int, default=256, help='MiB')
    parser.add_argument('--change', type=int, default=4, help='KiB')
    parser.add_argument('--rounds', type=int, default=5)
    parser.add_argument('--dir')
    words = parser.parse_args()
    if not shutil.which('restic'):
        sys.exit('restic is missing: apt-get install restic')
    top = tempfile.mkdtemp(prefix='pactfs-backup-', dir=words.dir)
    try:
        measure(words.pactfs, top, words)
    finally:
        subprocess.run([words.pactfs, 'down', '--force', f'{top}/home'], check=False, stdout=subprocess.DEVNULL)
        shutil.rmtree(top, ignore_errors=True)


if __name__ == '__main__':
    main()
