#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The latency of a trivial job, and a search behind a slow link with and without --near: bench/jobs.py [--mb N] [--mbit N].

Three nodes with a worker each, and a client, in network namespaces; `tc tbf` limits the client's link in both directions. The client
runs `grep -c` on a file that it has not read before, and submits the same command. The workers' mounts have not read it either.
Needs root and bubblewrap. PACTFS names the program.
"""
import argparse
import os
import statistics
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / 'tests'))
from harness import machines as mm  # noqa: E402

MEGABYTE = (b'x' * 99 + b'\n') * 9999 + b'needle'.ljust(99) + b'\n'
TRIVIAL_JOBS = 50


def timed(*command: str, prints: str) -> float:
    began = time.monotonic()
    output = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout
    assert output == prints, output
    return time.monotonic() - began


def fill(node: mm.Machine, megabytes: int) -> None:
    where = node.mount('work', 'filling')
    with open(f'{where}/log', 'wb') as file:
        for _ in range(megabytes):
            file.write(MEGABYTE)
        file.flush()
        os.fsync(file.fileno())
    node.umount(where)


def measure(here: str, megabytes: int) -> None:
    run, search = (mm.BINARY, 'run', f'{here}/queue'), ('grep', '-c', 'needle', f'{here}/log')
    trivial = [timed(*run, '--', 'echo', prints='\n') for _ in range(TRIVIAL_JOBS)]
    print(f'trivial job: median {statistics.median(trivial):.3f} s, longest {max(trivial):.3f} s', flush=True)
    near = timed(*run, '--near', here, '--', *search, prints=f'{megabytes}\n')
    print(f'search with --near: {near:.2f} s', flush=True)
    far = timed(*search, prints=f'{megabytes}\n')
    print(f'search on the client: {far:.2f} s, {far / near:.0f} times as long')


def bench(machines: mm.Machines, megabytes: int, mbit: int) -> None:
    nodes, (client,) = machines.cell(3, clients=1)
    nodes[0].run('volume', 'create', 'work', '--home', nodes[0].home)
    fill(nodes[0], megabytes)
    for space, device in ((client.space, 'eth0'), (machines.switch, client.port)):
        mm.run('tc', '-n', space, 'qdisc', 'replace', 'dev', device, 'root', 'tbf', 'rate', f'{mbit}mbit', 'burst', '128kb', 'latency', '10ms')
    here = client.mount('work', 'client-work')
    workers = [node.popen(mm.BINARY, 'job', 'serve', node.mount('work', f'{node.name}-work') + '/queue', stderr=subprocess.DEVNULL)
               for node in nodes]
    try:
        mm.until('the workers serve', lambda: client.run('job', 'list', f'{here}/queue', code=None).count('ready') == len(nodes))
        measure(here, megabytes)
    finally:
        for worker in workers:
            worker.terminate()
            worker.wait()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--mb', type=int, default=1000)
    parser.add_argument('--mbit', type=int, default=100)
    options = parser.parse_args()
    if missing := mm.why_not():
        parser.error(missing)
    with mm.Machines() as machines:
        bench(machines, options.mb, options.mbit)


if __name__ == '__main__':
    main()
