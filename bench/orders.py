#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Small files a second with each order, and each kind of synchronisation, of volumes of which every machine has a copy, beside preset strong.

  bench/orders.py [--seconds N] [--rounds N] [--only CONTRACT...] [--build DIR]

A cell of three nodes on this machine (pactfs demo) with a volume for each contract, mounted by two of them. One machine writes 4 KiB into one
of 100 files, without and with fsync, and replaces files: makes one, writes it, syncs it and renames it. The other then opens and reads them. Medians of the rounds, in which the contracts take turns;
in brackets the median of what each round says beside strong.
"""
import argparse
import os
import shutil
import statistics
import subprocess
import tempfile
import time

CONTRACTS = ('preset=strong', 'order=total', 'cache=write-back', 'order=causal', 'order=fifo', 'sync=weak', 'sync=release', 'sync=entry')
FILES, BYTES = 100, 4096


def per_second(seconds, act):
    began = time.perf_counter()
    count = 0
    while time.perf_counter() - began < seconds:
        act(count % FILES)
        count += 1
    return count / (time.perf_counter() - began)


def measure(here, there, seconds):
    """Writes, synced writes, replaced files and reads a second."""
    block = os.urandom(BYTES)

    def write(i, sync=False):
        file = os.open(os.path.join(here, str(i)), os.O_WRONLY | os.O_CREAT, 0o644)
        os.pwrite(file, block, 0)
        if sync:
            os.fsync(file)
        os.close(file)

    def replace(i):
        write(f'{i}.tmp', True)
        os.rename(os.path.join(here, f'{i}.tmp'), os.path.join(here, str(i)))

    def read(i):
        with open(os.path.join(there, str(i)), 'rb', buffering=0) as file:
            assert len(file.read(BYTES)) == BYTES

    for i in range(FILES):
        write(i, i == FILES - 1)
    while len(os.listdir(there)) < FILES:
        time.sleep(0.01)
    return per_second(seconds, write), per_second(seconds, lambda i: write(i, True)), per_second(seconds, replace), per_second(seconds, read)


def cell(own: tuple[float, ...], strong: tuple[float, ...]) -> str:
    return f'{statistics.median(own):,.0f} ({statistics.median(a / b for a, b in zip(own, strong)):.2f})'


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--seconds', type=float, default=1)
    parser.add_argument('--rounds', type=int, default=5)
    parser.add_argument('--only', nargs='+', choices=CONTRACTS[1:], default=CONTRACTS[1:])
    parser.add_argument('--build', default='build')
    options = parser.parse_args()
    contracts = (CONTRACTS[0], *options.only)
    top = tempfile.mkdtemp(prefix='pactfs-orders-')
    pactfs, demo = os.path.join(options.build, 'pactfs'), os.path.join(top, 'demo')
    mounts, figures = {}, {contract: [] for contract in contracts}
    try:
        subprocess.run([pactfs, 'demo', '--dir', demo, '--mount', os.path.join(top, 'mnt')], check=True, stdout=subprocess.DEVNULL)
        homes = [os.path.join(demo, name) for name in ('alpha', 'beta')]
        for contract in contracts:
            name = contract.split('=')[1]
            words = [name] if contract.startswith('preset') else ['config', contract]
            subprocess.run([pactfs, 'volume', 'create', name, '--contract', *words, '--home', homes[0]], check=True, stdout=subprocess.DEVNULL)
            mounts[contract] = [os.path.join(top, f'{name}{i}') for i in range(2)]
            for home, where in zip(homes, mounts[contract]):
                os.mkdir(where)
                subprocess.run([pactfs, 'mount', name, where, '--home', home], check=True, stdout=subprocess.DEVNULL)
        for _ in range(options.rounds):
            for contract in contracts:
                figures[contract].append(measure(*mounts[contract], options.seconds))
    finally:
        for where in sum(mounts.values(), []):
            subprocess.run([pactfs, 'umount', where], check=False, stdout=subprocess.DEVNULL)
        subprocess.run([pactfs, 'demo', 'down', '--dir', demo], check=False, stdout=subprocess.DEVNULL)
        shutil.rmtree(top, ignore_errors=True)
    print('| contract | writes/s | with fsync | replaced/s | reads/s elsewhere |\n|---|---|---|---|---|')
    for contract, rounds in figures.items():
        cells = (cell(own, strong) for own, strong in zip(zip(*rounds), zip(*figures[CONTRACTS[0]])))
        print(f'| `{contract.replace("=", " = ")}` | ' + ' | '.join(cells) + ' |')


if __name__ == '__main__':
    main()
