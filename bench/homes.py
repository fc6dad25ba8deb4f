#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Many home volumes in one tree: the time and memory of a listing, of a first access, and of idle machines. Needs root.

A cell of three nodes gets `strong` volumes at home/USER, up to each size in turn. A client in a network namespace of its own then mounts
the tree, and is measured: idle, running ls and ls -l, and reading a file in homes that it has not used. Each such access finds the
client's list of volumes too old, so it includes a question to the cell. Memory is the proportional set size (PSS).
Last, one node is killed and started again. The three nodes of 500 homes need most of a core when idle, and 15 GB of disk.
The program is $PACTFS, or build/pactfs.

Exit code 1: a listing has mounted a volume, or the median first access has taken 100 ms.
"""
import argparse
import os
import re
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / 'tests'))
from harness import machines as mm  # noqa: E402
from harness import until  # noqa: E402
from harness.processes import family_of, mounts_below, text_of  # noqa: E402

ROUNDS, ACCESSES, TARGET_MS = 5, 10, 100
AT_ONCE = 8  # creations, each of which mostly waits for its replicas to join
PAUSE_S = 1.1  # the kernel forgets the names, and the client's list is too old for a mount


def milliseconds(action: Callable[[], object]) -> float:
    time.sleep(PAUSE_S)
    began = time.perf_counter()
    action()
    return 1000 * (time.perf_counter() - began)


def mebibytes(pids: list[int]) -> float:
    return sum(int(re.findall(r'(?m)^Pss:\s*(\d+)', text_of(f'/proc/{pid}/smaps_rollup'))[0]) for pid in pids) / 1024


def percent_of_core(groups: list[list[int]], seconds: float) -> list[float]:
    def used() -> list[float]:
        return [sum(time.clock_gettime(~pid << 3 | 2) for pid in pids) for pids in groups]  # as clock_getcpuclockid(3)
    before = used()
    time.sleep(seconds)
    return [100 * (after - first) / seconds for first, after in zip(before, used())]


class Lab:
    def __init__(self, machines: mm.Machines) -> None:
        self.nodes, (self.client,) = machines.cell(3, 1)
        self.tree = Path(machines.top, 'lab')
        self.count = 0

    def rows(self) -> list[dict]:
        return self.nodes[0].json('volume', 'list')['volumes']

    def views(self) -> int:
        """It grows by one with each view change."""
        return sum(row['view']['number'] for row in self.rows())

    def await_health(self) -> None:
        def is_healthy() -> bool:
            time.sleep(1)  # the question makes all replicas report
            return all(row.get('health') == 'healthy' for row in self.rows())
        until('all volumes are healthy', is_healthy, 600)

    def create(self, number: int) -> None:
        self.nodes[0].json('volume', 'create', f'home.u{number}', '--path', f'home/u{number}', '--owner', str(2000 + number))

    def grow(self, count: int) -> float:
        """The seconds for each new home."""
        began, new = time.perf_counter(), range(self.count, count)
        with ThreadPoolExecutor(AT_ONCE) as pool:
            list(pool.map(self.create, new))
        self.count = count
        each = (time.perf_counter() - began) / len(new)
        self.await_health()
        return each

    def processes(self) -> list[int]:
        """The tree's process, its mounts, and their keepers."""
        return family_of(int(re.findall(rf'(?m)^pactfs@(\d+) {self.tree} ', text_of('/proc/self/mounts'))[0]))

    def listing(self, *options: str) -> float:
        def run() -> None:
            assert subprocess.check_output(['ls', *options, self.tree / 'home']).count(b'\n') >= self.count
        return statistics.median(milliseconds(run) for _ in range(ROUNDS))

    def restart_node(self) -> float:
        self.nodes[-1].kill()
        began = time.perf_counter()
        self.nodes[-1].up()
        self.await_health()
        return time.perf_counter() - began

    def measure(self, count: int, idle_s: float) -> dict[str, float]:
        found = {f'create a home, {AT_ONCE} at a time, s': self.grow(count)}
        views = self.views()
        homes = [self.tree / f'home/u{number}' for number in range(0, count, max(1, count // ACCESSES))]
        self.client.run('mount', '--all', str(self.tree), '--cell', 'test', '--home', self.client.home)
        for home in homes:
            (home / '.profile').write_text('umask 022\n')
        self.client.run('umount', str(self.tree))
        self.client.run('mount', '--all', str(self.tree), '--cell', 'test', '--home', self.client.home)
        until('the client has the list', (self.tree / 'home').exists)

        found['ls, ms'], found['ls -l, ms'] = self.listing(), self.listing('-l')
        found['volumes that they mount'] = len(mounts_below(str(self.tree))) - 1
        client, nodes = percent_of_core([self.processes(), [node.pid for node in self.nodes]], idle_s)
        found['idle client, MiB'], found['idle client, % of a core'] = mebibytes(self.processes()), client
        accesses = [milliseconds((home / '.profile').read_text) for home in homes]
        found['first access, median ms'], found['first access, longest ms'] = statistics.median(accesses), max(accesses)
        found['each mounted home, MiB'] = (mebibytes(self.processes()) - found['idle client, MiB']) / len(homes)
        self.client.run('umount', str(self.tree))

        pid = self.nodes[0].pid
        found['idle node, MiB'], found['idle node, % of a core'] = mebibytes([pid]), nodes / len(self.nodes)
        found['its descriptors'], found['its threads'] = len(os.listdir(f'/proc/{pid}/fd')), len(os.listdir(f'/proc/{pid}/task'))
        found['view changes meanwhile'] = self.views() - views
        found['from its crash until all are healthy, s'] = self.restart_node()
        found['view changes for that'] = self.views() - views - found['view changes meanwhile']
        return found


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--homes', type=int, nargs='+', default=[50, 500])
    parser.add_argument('--idle', type=float, default=30, help='seconds over which idle processes are measured; their rarest work has this period')
    parser.add_argument('--dir', help='for the homes of the nodes, which take 30 MB for each volume')
    options = parser.parse_args()
    mm.supervise()
    if why := mm.why_not():
        sys.exit(why)
    sizes = sorted(set(options.homes))
    with mm.Machines(parent=options.dir) as machines:
        lab = Lab(machines)
        results = []
        for count in sizes:
            results.append(lab.measure(count, options.idle))
            print(count, results[-1], file=sys.stderr, flush=True)
    print('| Homes |', ' | '.join(map(str, sizes)), '|\n|---|' + '--:|' * len(sizes))
    for name in results[0]:
        print(f'| {name} |', ' | '.join(f'{one[name]:.2g}' if one[name] < 10 else f'{one[name]:,.0f}' for one in results), '|')
    return int(any(one['volumes that they mount'] or one['first access, median ms'] >= TARGET_MS for one in results))


if __name__ == '__main__':
    sys.exit(main())
