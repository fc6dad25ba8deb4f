#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""One client writes 4 KiB and calls fsync, first alone and then while another client writes a large file to the same volume.

Prints one "name value unit" per line. Needs root.
"""
import os
import statistics
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import systems

MIB, PAGE = 1 << 20, 4096
PAUSE_S = 0.01  # without it, most calls would fall into the stream's gaps
HEAD_START_MIB = 32


def show_syncs(name: str, path: Path, seconds: float) -> None:
    took: list[float] = []
    until = time.monotonic() + seconds
    with open(path, 'wb', buffering=0) as file:
        while (began := time.monotonic()) < until or len(took) < 2:
            file.write(os.urandom(PAGE))
            os.fsync(file.fileno())
            took.append((time.monotonic() - began) * 1000)
            time.sleep(PAUSE_S)
    print(f'{name}_ms {statistics.median(took):.2f} ms')
    print(f'{name}_p95_ms {statistics.quantiles(took, n=20, method="inclusive")[-1]:.2f} ms', flush=True)


def stream(path: Path, running: threading.Event, ended: threading.Event) -> float:
    """Returns MB/s."""
    noise, count, began = memoryview(os.urandom(2 * MIB)), 0, time.monotonic()
    with open(path, 'wb', buffering=0) as file:
        while not ended.is_set():
            file.write(noise[count % MIB:][:MIB])
            count += 1
            if count == HEAD_START_MIB:
                running.set()
        os.fsync(file.fileno())
        return file.tell() / 1e6 / (time.monotonic() - began)


def main() -> None:
    parser = systems.arguments(__doc__)
    parser.add_argument('--seconds', type=float, default=3, help='beside the stream')
    options = parser.parse_args()
    systems.isolate(options.top)
    quiet, noisy = (systems.folder(mount / mount.name) for mount in systems.clients(options, 2, []))
    show_syncs('alone', quiet / 'alone', options.seconds / 3)
    running, ended = threading.Event(), threading.Event()
    with ThreadPoolExecutor() as pool:
        rate = pool.submit(stream, noisy / 'large', running, ended)
        rate.add_done_callback(lambda _: running.set())
        try:
            running.wait()
            show_syncs('beside', quiet / 'beside', options.seconds)
        finally:
            ended.set()
    print(f'stream {rate.result():.1f} MB/s')


if __name__ == '__main__':
    main()
