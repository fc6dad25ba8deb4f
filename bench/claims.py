#!/usr/bin/python3
# SPDX-License-Identifier: MIT
"""The latency and memory of Kubernetes claims: bench/claims.py [CLAIMS].

Three nodes and the CSI driver run on loopback. A gRPC client creates, stages and publishes one `strong` volume after another, as the
provisioner and kubelet would. Needs root and python3-grpcio. PACTFS names the program.
"""
import argparse
import os
import re
import statistics
import sys
import time
from collections.abc import Iterable
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / 'tests' / 'csi'))
import driver  # noqa: E402
from harness import processes, supervise  # noqa: E402

IDLE_S = 10


class Cell(driver.Case):
    node_count = 3


def mebibytes(pids: Iterable[int], field: str) -> float:
    return sum(int(re.findall(rf'^{field}: +(\d+)', processes.text_of(f'/proc/{pid}/smaps_rollup'), re.M)[0]) for pid in pids) / 1024


def processor_seconds(pids: Iterable[int]) -> float:
    ticks = (processes.text_of(f'/proc/{pid}/stat').rpartition(')')[2].split()[11:13] for pid in pids)
    return sum(int(user) + int(system) for user, system in ticks) / os.sysconf('SC_CLK_TCK')


def mount_processes() -> set[int]:
    return {member for pid in Cell.host.mount_pids() for member in (pid, *processes.keepers_of(pid))}


def claim(number: int) -> float:
    """Seconds until the volume is published."""
    began, folder = time.monotonic(), f'{Cell.kubelet}/{number}'
    volume = Cell.controller.create(f'claim-{number}', parameters={'preset': 'strong'})
    target = Cell.node.publish(volume, Cell.node.stage(volume, f'{folder}/staging'), f'{folder}/pod')
    took = time.monotonic() - began
    assert processes.is_mounted(target), target
    Path(target, 'greeting').write_text('hello')
    return took


def report_idle(claims: int) -> None:
    mounts, nodes = mount_processes(), [processes.node_pid(node.home) for node in Cell.nodes]
    before = processor_seconds(mounts), processor_seconds(nodes)
    time.sleep(IDLE_S)
    used = [100 * (processor_seconds(pids) - then) / IDLE_S for pids, then in zip((mounts, nodes), before)]
    print(f'{claims} idle: a mount and its keeper {mebibytes(mounts, "Pss") / claims:.1f} MiB PSS ({mebibytes(mounts, "Rss") / claims:.0f} RSS), '
          f'a node {mebibytes(nodes, "Rss") / len(nodes):.0f} MiB RSS; all mounts {used[0]:.0f}% of a core, all nodes {used[1]:.0f}%', flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('claims', type=int, nargs='?', default=100)
    claims = parser.parse_args().claims
    if claims < 2:
        parser.error('CLAIMS must be at least 2')
    supervise()
    try:
        Cell.setUpClass()
        times = [claim(0)]
        report_idle(1)
        times += map(claim, range(1, claims))
        report_idle(claims)
        print(f'from CreateVolume to a published mount: median {statistics.median(times):.2f} s, longest {max(times):.2f} s')
    finally:
        Cell.doClassCleanups()


if __name__ == '__main__':
    main()
