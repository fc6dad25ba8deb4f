#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Each thread's share of a node's processor time, while two volumes with the same primary get synced files: bench/threads.py.

The busiest thread limits how many processors a node can use. The shares depend on the speed of the processor's cipher.
Needs root. PACTFS and CELL_TOOL name the programs.
"""
import subprocess
import sys
from collections import Counter
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / 'tests' / 'cell'))
from harness import cell  # noqa: E402
from threads_test import Threads, processor_ns  # noqa: E402

LOAD = '''
import itertools, os, sys
where, size = sys.argv[1], int(sys.argv[2])
data = os.urandom(size)
for number in itertools.count():
    with open(f'{where}/{number % 16}', 'wb') as file:
        file.write(data)
        os.fsync(file.fileno())
'''


class Shares(Threads):
    def spend(self, seconds: float) -> list[Counter[tuple[str, str]]]:
        """Each node's nanoseconds by thread, while the primary works for so long."""
        before = [processor_ns(node) for node in self.nodes]
        self.wait_for('the load', lambda: (processor_ns(self.nodes[0]) - before[0]).total() > seconds * 1e9)
        return [processor_ns(node) - was for node, was in zip(self.nodes, before)]

    def measure(self, size: int, *keys: str) -> None:
        self.cell_on_disks(3, 3000)
        for name in 'vw':
            where = self.mounted(name, *keys)
            self.move(name, 1)
            load = subprocess.Popen([sys.executable, '-c', LOAD, where, str(size)])
            self.addCleanup(load.wait)
            self.addCleanup(load.kill)
        self.spend(1)
        print(f'files of {size >> 10} KiB', *keys)
        for node, spent in zip(self.nodes, self.spend(2)):
            print(f'  node {node.number}:', ', '.join(f'{name} {ns / spent.total():.0%}' for (name, _), ns in spent.most_common(5)), flush=True)

    def test_small_files(self) -> None:
        self.measure(4096)

    def test_large_files(self) -> None:
        self.measure(8 << 20)

    def test_large_files_in_chunks(self) -> None:
        self.measure(32 << 20, 'data=chunks')


if __name__ == '__main__':
    cell.main(defaultTest='Shares')
