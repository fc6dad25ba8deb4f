#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Time and memory that it takes to merge random commands of both sides of a partition. Needs root.

The commands are those of tests/chaos/histories.py, half of them on each side, with files below 10 kB: spread over trees of ten commands each,
and all in one small tree. The time runs from the end of the partition until every replica has the result, and includes reconnecting.
Processor time is that of all nodes together in that time.
Memory is the greatest resident size of any node of a new cell, before and at its peak. Faults are the verdicts of the oracle.
"""
import argparse
import contextlib
import os
import re
import sys
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / 'tests/chaos'))
import histories  # noqa: E402
import two_sides  # noqa: E402
from deployment import mm  # noqa: E402
from performer import Performer  # noqa: E402
from reconcile import Batch  # noqa: E402


def megabytes(pids: list[int], field: str) -> float:
    return max(int(re.findall(rf'{field}:\s*(\d+)', Path(f'/proc/{pid}/status').read_text())[0]) for pid in pids) * 1024 / 1e6


def processor_seconds(pids: list[int]) -> float:
    fields = [Path(f'/proc/{pid}/stat').read_text().rsplit(')', 1)[1].split() for pid in pids]
    return sum(int(one[11]) + int(one[12]) for one in fields) / os.sysconf('SC_CLK_TCK')


class MeteredBatch(Batch):
    """Also notes the processor time of the nodes in each phase."""

    @contextlib.contextmanager
    def timed(self, name: str) -> Iterator[None]:
        pids = [node.pid for node in self.cell.nodes]
        began = processor_seconds(pids)
        with super().timed(name):
            yield
        self.seconds[f'{name}, processor'] = processor_seconds(pids) - began


def measure(scheme: str, trees: int, length: int, seed: int) -> None:
    with two_sides.running(scheme) as cell, contextlib.ExitStack() as stack:
        performers = [Performer(user.mount) for user in cell.users]
        for performer in performers:
            stack.callback(performer.end)
        pids = [node.pid for node in cell.nodes]
        before = megabytes(pids, 'VmRSS')
        batch = MeteredBatch(cell, performers, [histories.generate(seed + number, length) for number in range(trees)], 'short')
        faults = sorted({kind for outcome in batch.play(argparse.Namespace(sudden=False, wait=0)) for kind in outcome.faults})
        print(f'| {scheme} | {2 * trees * length} | {trees} | {batch.seconds["merge"]:.1f} | {batch.seconds["merge, processor"]:.1f} | '
              f'{before:.0f} | {megabytes(pids, "VmHWM"):.0f} | {", ".join(faults) or "none"} |', flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--pactfs', default=mm.BINARY)
    parser.add_argument('--scheme', action='append', choices=two_sides.SCHEMES, help='default: all')
    parser.add_argument('--commands', type=int, default=1000)
    parser.add_argument('--seed', type=int, default=1)
    options = parser.parse_args()
    if options.commands < 10:
        parser.error('--commands must be at least 10')
    if two_sides.why_not():
        parser.error(two_sides.why_not())
    mm.BINARY = os.path.abspath(options.pactfs)
    print('| scheme | commands | trees | merge, s | processor, s | before, MB | peak, MB | faults |\n|---|--:|--:|--:|--:|--:|--:|---|')
    for scheme in options.scheme or two_sides.SCHEMES:
        measure(scheme, options.commands // 10, 5, options.seed)
        measure(scheme, 1, options.commands // 2, options.seed)


if __name__ == '__main__':
    main()
