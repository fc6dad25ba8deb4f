#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Ordinary work of two clients that are 1 and 10 ms away from three replicas. Prints one "name milliseconds ms" per line. Needs root.

A step that takes longer than 20 s is stopped, and printed as inf.
"""
import collections
import fcntl
import os
import random
import select
import struct
import subprocess
import threading
import time
from pathlib import Path

import systems
from systems import run

NEAR_MS, FAR_MS = 1, 10
LIMIT_S, TIMED_OUT = 20, 124
REST_S = 2.2  # some caches take only files that have stopped changing
CLIENTS = '10.99.0.2'
AT_CLIENTS = ['nsenter', '--net=/run/netns/clients']
TUNSETIFF, TUN_WITHOUT_HEADER = 0x400454ca, 0x1001
MTU = 65000


class Link:
    """Delays the packets between this network namespace and the clients'. Many kernels lack netem."""

    def __init__(self) -> None:
        self.round_trip_ms = FAR_MS
        near, far = self.device('near'), self.device('far')
        self.other = {near: far, far: near}
        run('ip', 'netns', 'add', 'clients')
        run('ip', 'link', 'set', 'far', 'netns', 'clients')
        run(*AT_CLIENTS, 'ip', 'link', 'set', 'lo', 'up')
        run(*AT_CLIENTS, 'ip', 'address', 'add', CLIENTS, 'peer', systems.ADDRESS, 'dev', 'far')
        run(*AT_CLIENTS, 'ip', 'link', 'set', 'far', 'up', 'mtu', MTU, 'txqueuelen', 5000)
        run('ip', 'link', 'set', 'near', 'up', 'mtu', MTU, 'txqueuelen', 5000)
        run('ip', 'route', 'add', CLIENTS, 'dev', 'near')
        threading.Thread(target=self.relay, daemon=True).start()

    @staticmethod
    def device(name: str) -> int:
        fd = os.open('/dev/net/tun', os.O_RDWR)
        fcntl.ioctl(fd, TUNSETIFF, struct.pack('16sH22x', name.encode(), TUN_WITHOUT_HEADER))
        return fd

    def relay(self) -> None:
        os.nice(-15)  # of this thread only
        queue: collections.deque[tuple[float, int, bytes]] = collections.deque()
        while True:
            for fd in select.select(list(self.other), [], [], max(0, queue[0][0] - time.monotonic()) if queue else None)[0]:
                queue.append((time.monotonic() + self.round_trip_ms / 2000, self.other[fd], os.read(fd, MTU)))
            while queue and queue[0][0] <= time.monotonic():
                os.write(*queue.popleft()[1:])

    def timed(self, step: str, script: str, *arguments: object) -> None:
        began = time.monotonic()
        code = subprocess.call(['timeout', str(LIMIT_S), 'sh', '-ec', script, step, *map(str, arguments)], stdout=subprocess.DEVNULL)
        if code not in (0, TIMED_OUT):
            raise OSError(f'{step} ended with {code}')
        print(f'{step}_{self.round_trip_ms}_ms', 'inf' if code else f'{(time.monotonic() - began) * 1000:.1f}', 'ms', flush=True)


def labels(files: int, large: int) -> dict[str, str]:
    folders = -(-files // 10) - (-files // 60)
    return {'write': f'write {large} MiB', 'read': f'read {large} MiB', 'walk': f'walk {folders} directories',
            'chmod': f'`chmod -R` {files + folders} entries', 'remove': 'remove that tree', 'shared': f'create {files // 3 * 2} files together',
            'sqlite': f'{files // 12} SQLite commits'}


def plant(tree: Path, files: int) -> None:
    chance = random.Random(11)
    for number in range(files):
        folder = tree / str(number // 60) / str(number // 10)
        if number % 10 == 0:
            folder.mkdir(parents=True)
        (folder / f'file{number}').write_bytes(chance.randbytes(min(200_000, int(chance.lognormvariate(8, 1.3)))))


def small_files(link: Link, first: Path, second: Path, files: int) -> None:
    link.timed('walk', 'find "$1" -ls', second / 'tree')
    link.timed('chmod', 'chmod -R g+w "$1"; sync "$1"', second / 'tree')
    link.timed('remove', 'rm -r "$1/tree"; sync "$1"', first)
    link.timed('shared', 'fill() { for i in $(seq "$2"); do echo "$i" >"$1$i"; done; }; fill "$1" "$3" & fill "$2" "$3"; wait $!',
               first / 'shared/a', second / 'shared/b', files // 3)
    link.timed('sqlite', 'sqlite3 "$1" "$2"', first / 'own/database', 'CREATE TABLE t (a);' + 'INSERT INTO t VALUES (1);' * (files // 12))


def main() -> None:
    parser = systems.arguments(__doc__)
    parser.add_argument('--files', type=int, default=600)
    parser.add_argument('--large', type=int, default=128, metavar='MIB')
    options = parser.parse_args()
    systems.isolate(options.top)
    link, large = Link(), Path('/run/large')
    large.write_bytes(os.urandom(options.large << 20))
    first, second = systems.clients(options, 2, AT_CLIENTS)
    places = {trip: (first / str(trip), second / str(trip)) for trip in (NEAR_MS, FAR_MS)}
    for link.round_trip_ms in (FAR_MS, NEAR_MS):  # TCP would take a delay that grows for congestion
        name = f'large{link.round_trip_ms}'
        link.timed('write', 'dd if="$1" of="$2" bs=1M conv=fsync status=none', large, first / name)
        time.sleep(REST_S)
        link.timed('read', 'cmp "$1" "$2"', large, second / name)
    link.round_trip_ms = 0
    plant(Path('/run/tree'), options.files)
    for place, _ in places.values():
        run('mkdir', '-p', place / 'shared', place / 'own')
        run('cp', '-r', '/run/tree', place)
    run('sync', first)
    time.sleep(REST_S)
    for link.round_trip_ms, both in places.items():
        small_files(link, *both, options.files)


if __name__ == '__main__':
    main()
