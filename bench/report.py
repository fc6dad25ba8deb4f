#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Runs the benchmarks, and writes docs/reference/benchmarks.md with its plots (make bench). Needs root and an idle machine."""
import os
import platform
import re
import subprocess
import sys
from pathlib import Path

import throughput

TOP = Path(__file__).resolve().parents[1]
# Heading, method, and the command whose output follows.
SECTIONS = (
    ('Failover latency', 'Seconds from a fault to the first acknowledged write that began after it, on `strong` with two writing mounts.',
     ['bench/failover.py', '--trials', '6', '--fault', 'kill primary', '--fault', 'cut primary']),
    ('Transactions', 'Transactions a second of sixteen clients, each of which reads and rewrites ten small files, by the share of files that '
     'all use.\n\n![Transactions a second against contention](../pictures/contention.svg)',
     ['bench/contention.py', '--seconds', '1', '--rounds', '1', '--svg', 'docs/pictures/contention.svg']),
    ('Blocking in 2PC and 3PC', 'Simulated seconds until the reachable volumes have resolved a transaction whose coordinator died, as median '
     '(maximum). In the last two columns the first volume is unreachable for 10 s.', ['bench/doubt.py', '--runs', '5']),
    ('Moving a volume', "The longest call of eight writers and of a program that asks for a held lock, while the primary's replica moves; the fifth move is cancelled.",
     'env PACTFS_SOAK=1 PACTFS_MOVES=5 PACTFS_PRESETS=strong,vm,mirror PACTFS=build/pactfs '
     'CELL_TOOL=build/tests/cell/cell_tool tests/cell/move_test.py -k pauses'.split()),
    ('Live migration', 'An emulated guest of 8 MiB writes, flushes and verifies its disk in rounds, while it migrates between two mounts of a `vm` volume or on a local\n'
     'image. A killed primary dies within 150 ms of the start of the migration.',
     'tests/guest/migration_test.py -k raw -k qcow2 -k local -k dead'.split()),
    ('Chunks behind limited links', 'Each node has 100 Mbit/s in both directions, so three replicas allow 11.9 MB/s of writes on three nodes and 23.9 on six,\n'
     'and 35.8 and 71.7 of reads. Four clients run 16 streams of 32 MiB. The data lies on tmpfs.', 'env TMPDIR=/dev/shm bench/bandwidth.py'.split()),
    ('Chunks beside the log', 'The workloads of the first section with `data = chunks`, in three alternating rounds of their own.', ['bench/chunks.py']),
    ('Backups beside restic', 'A full backup of a local volume, then incremental ones after 4 KiB have changed.',
     ['bench/backup.py', 'build/pactfs', '--files', '3000', '--large', '256', '--rounds', '3']))
FURTHER = {'changes.py': 'changes a second of any contract, `bft` by default', 'orders.py': 'each `order` and `sync` of active replication',
           'whole_file.py': 'a large file behind a slow link, from the disk cache and from a hoard',
           'reads.py': 'rereading small files', 'repair.py': 'state transfer, and client latency meanwhile',
           'many_files.py': 'a replicated volume with [millions of files](../internals/scale.md#many-files)',
           'scale.py': 'memory, disk space and start-up with a million files', 'snapshot.py': 'a snapshot of a million files',
           'starved.py': 'small files when every process gets a fifth of a core', 'group.py': 'sixteen replicas under load',
           'peers_apart.py': 'offline clients beside Unison and Syncthing', 'taken.py': 'hoarding a million files',
           'multicast.py': '`pactfs group` beside corosync', 'labels.py': 'selecting among a thousand volumes', 'liars.py': '`bft` with a faulty replica',
           'jobs.py': 'a trivial job, and a search behind a slow link with and without `--near`',
           'records.py': 'loading a million records, beside the local disk',
           'conflict_space.py': 'disk space of a conflict copy of a large file',
           'reintegration.py': 'time and memory to merge 1,000 commands after a partition'}


def output(*command: object) -> str:
    return subprocess.run([str(word) for word in command], cwd=TOP, check=True, stdout=subprocess.PIPE, text=True).stdout


def setting() -> str:
    processor = re.findall(r'model name\s*: (.*)', Path('/proc/cpuinfo').read_text()) or [platform.machine()]
    memory = os.sysconf('SC_PAGE_SIZE') * os.sysconf('SC_PHYS_PAGES') / 2**30
    gluster, moose, restic = (output('dpkg-query', '-W', '-f', '${Version}', package).split('-')[0]
                              for package in ('glusterfs-server', 'moosefs-master', 'restic'))
    return (f'`make bench` wrote this page in one run, on one machine: {os.cpu_count()} cores ({processor[0]}), {memory:.0f} GiB of memory, '
            f'Linux {platform.release().split("-")[0]}.\nAll nodes, clients and peers shared these cores and one disk; there was no real network. '
            f'The peers were GlusterFS {gluster}, MooseFS {moose} and restic {restic}.')


def page(first: list[str]) -> str:
    parts = ['# Benchmarks', setting(), *first]
    for heading, method, command in SECTIONS:
        print(heading, file=sys.stderr)
        typed = ' '.join(f"'{word}'" if ' ' in word else word for word in command)
        parts += [f'## {heading}', method, f'```console\n$ {typed}\n{output(*command).strip()}\n```']
    parts += ['## Further benchmarks', 'These take longer, and are not part of this run. The first lines of each give its method and options.',
              '\n'.join(['| Program | Measures |', '|---|---|', *(f'| `bench/{name}` | {what} |' for name, what in FURTHER.items())])]
    return '\n\n'.join(parts) + '\n'


if __name__ == '__main__':
    (TOP / 'docs/reference/benchmarks.md').write_text(page(throughput.report(throughput.parse(__doc__))))
