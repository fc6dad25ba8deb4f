#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The delay of an event, and a writer's speed with and without watchers: bench/watch.py [--watchers N] [--runs N].

Three nodes and two clients in network namespaces, with the default contract. The delay runs from the writer's `mkdir` until the other client
has printed the event. The writer creates 5,000 files of 4 KiB, or one of 256 MiB, and syncs. Runs with and without `pactfs watch` alternate, each
on a new volume. The watchers share the processors with the cell. Needs root and inotifywait. PACTFS names the program.
"""
import argparse
import os
import random
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / 'tests'))
from harness import machines as mm  # noqa: E402

EVENTS, FILES, MEBIBYTES = 100, 5000, 256


def await_line(watcher: Any, word: str) -> None:
    assert any(word in line for line in watcher.stdout), f'{watcher.args} has ended'


def end(watcher: Any) -> None:
    watcher.terminate()
    watcher.wait()


def print_delays(name: str, here: str, watcher: Any, ready: str) -> None:
    await_line(watcher, ready)
    delays = []
    for number in range(EVENTS):
        time.sleep(random.uniform(0.05, 0.15))  # lint: sleep-ok the pace of the changes
        began = time.monotonic()
        os.mkdir(f'{here}/{name}-{number}')
        await_line(watcher, f'{name}-{number}')
        delays.append(1000 * (time.monotonic() - began))
    end(watcher)
    print(f'{name}: median {statistics.median(delays):.0f} ms, longest {max(delays):.0f} ms', flush=True)


def small_files(here: str) -> None:
    for number in range(FILES):
        Path(here, str(number)).write_bytes(b'x' * 4096)


def large_file(here: str) -> None:
    piece = os.urandom(1 << 20)
    with open(f'{here}/large', 'wb') as file:
        for _ in range(MEBIBYTES):
            file.write(piece)
        os.fsync(file.fileno())


def timed(work: Callable[[str], None], here: str) -> float:
    began = time.monotonic()
    work(here)
    mm.run('sync', here)
    return time.monotonic() - began


def write_beside(count: int, volume: str, node: mm.Machine, writer: mm.Machine, reader: mm.Machine) -> list[float]:
    node.run('volume', 'create', volume, '--home', node.home)
    here = writer.mount(volume, volume)
    logs = [Path(f'{reader.home}-{volume}-{number}') for number in range(count)]
    watchers = []
    for log in logs:
        with log.open('w') as output:
            watchers.append(reader.popen(mm.BINARY, 'watch', volume, '--home', reader.home, stdout=output))
    mm.until('all watch', lambda: all(log.stat().st_size for log in logs))
    seconds = [timed(work, here) for work in (small_files, large_file)]
    mm.until('all have the last event', lambda: all(log.read_text().endswith('close    large\n') for log in logs))
    for watcher, log in zip(watchers, logs):
        end(watcher)
        assert log.read_text().count('create') == FILES + 1, 'a watcher has missed events'
    writer.umount(here)
    node.run('volume', 'delete', volume, '--yes', '--home', node.home)
    return seconds


def bench(machines: mm.Machines, watchers: int, runs: int) -> None:
    nodes, (writer, reader) = machines.cell(3, clients=2)
    if watchers:
        nodes[0].run('volume', 'create', 'work', '--home', nodes[0].home)
        here, there = writer.mount('work', 'here'), reader.mount('work', 'there', '--notify')
        piped = {'stdout': subprocess.PIPE, 'stderr': subprocess.STDOUT, 'text': True}
        print_delays('watch', here, reader.popen(mm.BINARY, 'watch', 'work', '--home', reader.home, **piped), 'rescan')
        print_delays('inotify', here, reader.popen('inotifywait', '-m', '-e', 'create', there, **piped), 'established')
    seconds: dict[int, list[list[float]]] = {0: [], watchers: []}
    for run in range(runs):
        for count in seconds:
            seconds[count].append(write_beside(count, f'run{run}-{count}', nodes[0], writer, reader))
    for count, rows in seconds.items():
        small, large = (statistics.median(row[column] for row in rows) for column in (0, 1))
        print(f'{count} watchers: {FILES / small:.0f} files/s, {MEBIBYTES / large:.0f} MiB/s')


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--watchers', type=int, default=50, help='0 also works with versions that cannot watch')
    parser.add_argument('--runs', type=int, default=5)
    options = parser.parse_args()
    if missing := mm.why_not():
        parser.error(missing)
    with mm.Machines() as machines:
        bench(machines, options.watchers, options.runs)


if __name__ == '__main__':
    main()
