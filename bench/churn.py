#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The memory of three nodes, each minute, while files are created, renamed and removed at a steady rate. Needs root."""
import argparse
import collections
import os
import pathlib
import random
import re
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '..', 'tests'))
import harness  # noqa: E402
from harness import site  # noqa: E402

DIRECTORIES, ALIVE, LARGEST = 20, 2000, 64 << 10


def memory(pid: int) -> str:
    kib = dict(re.findall(r'^Rss(\w+):\s+(\d+)', pathlib.Path(f'/proc/{pid}/status').read_text(), re.M))
    return f'{int(kib["Anon"]) >> 10:5} + {int(kib["File"]) >> 10:3}'


def churn(top: pathlib.Path, pids: list[int], rate: int, minutes: int) -> None:
    prng, data, began = random.Random(1), os.urandom(LARGEST), time.monotonic()
    files: collections.deque[pathlib.Path] = collections.deque()
    for number in range(DIRECTORIES):
        (top / str(number)).mkdir()
    print('minute    files  MiB of each node: anonymous + mapped')
    for second in range(1, minutes * 60 + 1):
        for number in range(rate):
            new = top / str(prng.randrange(DIRECTORIES)) / f'{second}-{number}.new'
            new.write_bytes(data[:prng.randrange(LARGEST)])
            files.append(new.rename(new.with_suffix('')))
            if len(files) > ALIVE:
                files.popleft().unlink()
            time.sleep(max(0, began + second - 1 + (number + 1) / rate - time.monotonic()))
        if second % 60 == 0:
            print(f'{(time.monotonic() - began) / 60:6.0f} {second * rate:8}', *map(memory, pids), flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--rate', type=int, default=60, help='files each second')
    parser.add_argument('--minutes', type=int, default=60)
    options = parser.parse_args()
    harness.supervise()
    with tempfile.TemporaryDirectory(dir='/var/tmp') as top:
        machines = site.Site()
        machines.open(top)
        nodes = machines.cell(3)
        nodes[0].create('v')
        where = nodes[0].mount('v')
        try:
            churn(pathlib.Path(where), [node.pid for node in nodes], options.rate, options.minutes)
        finally:
            nodes[0].kill_mount(where)
            machines.kill(*nodes)


if __name__ == '__main__':
    main()
