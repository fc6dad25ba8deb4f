#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A large file behind a slow link, with and without a copy on the client's disk: bench/whole_file.py [--mib N] [--mbit N].

Three nodes and a client in network namespaces; `tc tbf` limits the client's link in both directions. Each row is one `cat` or `cp`.
"Of the link" is the file's bytes a second over the link's rate, and "moved" the bytes on the link over the file's size.
Needs root. PACTFS names the program.
"""
import argparse
import json
import os
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / 'tests'))
from harness import machines as mm  # noqa: E402


class Bench:
    def __init__(self, machines: mm.Machines, mib: int, mbit: int) -> None:
        (self.node, *_), (self.client,) = machines.cell(3, clients=1)
        self.size, self.mbit, self.source = mib << 20, mbit, f'{machines.top}/source'
        Path(self.source).write_bytes(os.urandom(self.size))
        for space, device in ((self.client.space, 'eth0'), (machines.switch, self.client.port)):
            mm.run('tc', '-n', space, 'qdisc', 'replace', 'dev', device, 'root', 'tbf', 'rate', f'{mbit}mbit', 'burst', '128kb', 'latency', '10ms')

    def traffic(self) -> int:
        link, = json.loads(mm.run('ip', '-n', self.client.space, '-s', '-j', 'link', 'show', 'eth0'))
        return int(link['stats64']['rx']['bytes'] + link['stats64']['tx']['bytes'])

    def measure(self, label: str, *command: str) -> None:
        before, began = self.traffic(), time.monotonic()
        subprocess.run(command, stdout=subprocess.DEVNULL, check=True)
        rate = self.size / (time.monotonic() - began)
        print(f'{label:42}{rate / 1e6:8.1f} MB/s{rate * 8 / self.mbit / 1e4:8.0f} % of the link'
              f'{(self.traffic() - before) * 100 / self.size:9.2f} % moved', flush=True)

    def volume(self, name: str, *contract: str) -> str:
        """Returns the client's mount of a new volume that holds the file."""
        self.node.run('volume', 'create', name, *contract, '--home', self.node.home)
        there = self.node.mount(name, f'{name}-there')
        mm.run('cp', self.source, f'{there}/file')
        self.node.umount(there)
        return str(self.client.mount(name, name))

    def run(self) -> None:
        here = self.volume('whole', 'access=whole-file')
        self.measure('whole-file: first read', 'cat', f'{here}/file')
        self.measure('whole-file: second read', 'cat', f'{here}/file')
        self.client.umount(here)
        self.client.mount('whole', 'whole')
        self.measure('whole-file: read after a remount', 'cat', f'{here}/file')
        self.measure('whole-file: write and close', 'cp', self.source, f'{here}/copy')
        self.measure('whole-file: read of the written file', 'cat', f'{here}/copy')
        here = self.volume('hoard', '--contract', 'offline')
        self.measure('offline: read without a hoard', 'cat', f'{here}/file')
        self.client.run('hoard', 'create', 'hoard', '--home', self.client.home)
        self.measure('offline: read after pactfs hoard create', 'cat', f'{here}/file')


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--mib', type=int, default=128)
    parser.add_argument('--mbit', type=int, default=100)
    options = parser.parse_args()
    if missing := mm.why_not():
        parser.error(missing)
    with mm.Machines() as machines:
        Bench(machines, options.mib, options.mbit).run()


if __name__ == '__main__':
    main()
