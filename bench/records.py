#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""records.py PACTFS [--records N] [--rounds N] [--dir DIR]: loading a table into a record file, on a volume and on the local disk.

Makes a cell of three nodes on this machine with `pactfs demo`. The table's keys are in random order. The loads alternate between the
two places; a load of a tenth of the table shows whether memory grows with it.
"""
import argparse
import os
import random
import statistics
import subprocess
import tempfile
import time


def write_table(path: str, count: int) -> None:
    numbers = random.Random(1)
    with open(path, 'w', encoding='utf-8') as file:
        for line in range(count):
            file.write(f'part-{numbers.getrandbits(64):016x}\t{line} pieces in bin {line % 97}\n')


def load(pactfs: str, folder: str, table: str) -> tuple[float, float]:
    """Seconds, and the peak of resident memory in MiB."""
    start = time.monotonic()
    peak = 0
    with subprocess.Popen([pactfs, 'records', 'load', f'{folder}/db', table], stdout=subprocess.DEVNULL) as process:
        while process.poll() is None:  # getrusage would count the memory of this process before the exec
            with open(f'/proc/{process.pid}/status', encoding='utf-8') as status:
                peak = next((int(line.split()[1]) for line in status if line.startswith('VmHWM')), peak)
            time.sleep(0.01)
    seconds = time.monotonic() - start
    if process.returncode:
        raise SystemExit('the load failed')
    os.unlink(f'{folder}/db')
    return seconds, peak / 1024


def measure(pactfs: str, top: str, count: int, rounds: int) -> None:
    write_table(f'{top}/table', count)
    write_table(f'{top}/tenth', count // 10)
    places = {'local disk': top, 'strong volume': f'{top}/mnt'}
    results: dict[str, list[tuple[float, float]]] = {name: [] for name in places}
    for _ in range(rounds):
        for name, folder in places.items():
            results[name].append(load(pactfs, folder, f'{top}/table'))
    local = statistics.median(seconds for seconds, _ in results['local disk'])
    print(f'| {count:,} records | seconds | of the local disk\'s | MiB | MiB for a tenth |\n|---|---|---|---|---|')
    for name, folder in places.items():
        median = statistics.median(seconds for seconds, _ in results[name])
        print(f'| {name} | {median:.2f} | {median / local:.2f} | {max(peak for _, peak in results[name]):.0f} '
              f'| {load(pactfs, folder, f"{top}/tenth")[1]:.0f} |')


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('pactfs')
    parser.add_argument('--records', type=int, default=1000000)
    parser.add_argument('--rounds', type=int, default=3)
    parser.add_argument('--dir', default='/var/tmp')
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix='pactfs-records-', dir=options.dir) as top:
        os.environ['PACTFS_CELLS'] = f'{top}/cells'
        demo = [options.pactfs, 'demo', '--dir', f'{top}/demo']
        try:
            subprocess.run([*demo, '--mount', f'{top}/mnt'], check=True, stdout=subprocess.DEVNULL)
            measure(options.pactfs, top, options.records, options.rounds)
        finally:
            subprocess.run([*demo, 'down'], check=False, stdout=subprocess.DEVNULL)


if __name__ == '__main__':
    main()
