#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Sixteen processes on four mounts, each in its own directory. Prints their sum as one "name value unit" per line. Needs root."""
import multiprocessing
import os
import time
from collections.abc import Callable
from pathlib import Path

import systems

PROCESSES, MOUNTS = 16, 4
MIB = 1 << 20
NOISE = os.urandom(2 * MIB)


def create(folder: Path, seconds: float) -> float:
    count, until = 0, time.monotonic() + seconds
    while time.monotonic() < until:
        with open(folder / str(count), 'wb', buffering=0) as file:
            file.write(NOISE[count:count + 4096])
            os.fsync(file.fileno())
        count += 1
    return count


def write(folder: Path, mebibytes: float) -> float:
    starts = range(int(folder.name), int(mebibytes), PROCESSES)
    with open(folder / 'large', 'wb', buffering=0) as file:
        written = sum(file.write(memoryview(NOISE)[start:start + MIB]) for start in starts)
        os.fsync(file.fileno())
    return written / 1e6


def read(folder: Path, _: float) -> float:
    buffer = bytearray(MIB)
    with open(folder / 'large', 'rb', buffering=0) as file:
        while file.readinto(buffer):
            pass
        return file.tell() / 1e6


def main() -> None:
    parser = systems.arguments(__doc__)
    parser.add_argument('--large', type=int, default=256, metavar='MIB', help='of all processes together')
    parser.add_argument('--seconds', type=float, default=2)
    options = parser.parse_args()
    systems.isolate(options.top)
    mounts = systems.clients(options, MOUNTS, [])
    own = [systems.folder(mounts[number % MOUNTS] / str(number)) for number in range(PROCESSES)]
    others = [mounts[(number + 1) % MOUNTS] / str(number) for number in range(PROCESSES)]
    steps: list[tuple[Callable[[Path, float], float], list[Path], float, str]] = [
        (write, own, options.large, 'MB/s'), (create, own, options.seconds, 'files/s'), (read, others, 0, 'MB/s')]
    with multiprocessing.Pool(PROCESSES) as pool:
        for work, folders, amount, unit in steps:
            began = time.monotonic()
            total = sum(pool.starmap(work, [(folder, amount) for folder in folders], chunksize=1))
            print(work.__name__, f'{total / (time.monotonic() - began):.1f}', unit, flush=True)


if __name__ == '__main__':
    main()
