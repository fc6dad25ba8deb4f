#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Runs the benchmarks, and writes docs/reference/benchmarks.md with its plots (make bench). Needs root and an idle machine."""
import argparse
import os
import platform
import re
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path

Results = dict[str, dict[str, list[float]]]  # system -> workload -> one value for each round

TOP = Path(__file__).resolve().parents[1]
SYSTEMS = {'strong': 'PactFS strong', 'mirror': 'PactFS mirror', 'glusterfs': 'GlusterFS', 'moosefs': 'MooseFS',
           'local': 'PactFS local', 'passthrough': 'FUSE passthrough'}
PLOTTED = ('strong', 'glusterfs', 'moosefs')
WORKLOADS = {'untar': 'unpack, files/s', 'walk_cold': 'stat, entries/s', 'read_small_cold': 'read small files, files/s',
             'read_small_warm': 'read them again, files/s', 'delete': 'remove, files/s', 'durable_replace': 'write, fsync, rename, files/s',
             'write_stream': 'write 512 MiB, MB/s', 'read_stream_cold': 'read 512 MiB, MB/s', 'read_random_cold': 'random 4 KiB reads/s',
             'write_random_fsync': 'random 4 KiB writes/s, with fsync', 'write_random': 'random 4 KiB writes/s, without'}
# Heading, method, and the command whose output follows.
SECTIONS = (
    ('Failover latency', 'Seconds from a fault to the first acknowledged write that began after it, on `strong` with two writing mounts.',
     ['bench/failover.py', '--trials', '6', '--fault', 'kill primary', '--fault', 'cut primary']),
    ('Transactions', 'Transactions a second of sixteen clients, each of which reads and rewrites ten small files, by the share of files that '
     'all use.\n\n![Transactions a second against contention](../pictures/contention.svg)',
     ['bench/contention.py', '--seconds', '1', '--rounds', '1', '--svg', 'docs/pictures/contention.svg']),
    ('Blocking in 2PC and 3PC', 'Simulated seconds until the reachable volumes have resolved a transaction whose coordinator died, as median '
     '(maximum). In the last two columns the first volume is unreachable for 10 s.', ['bench/doubt.py', '--runs', '5']),
    ('Moving a volume', "The longest call of eight writers and of a program that asks for a held lock, while the primary's replica moves; the fifth move is cancelled.\n"
     'On `mirror` a new primary grants no lock for 6.5 s.',
     'env PACTFS_SOAK=1 PACTFS_MOVES=5 PACTFS_PRESETS=strong,vm,mirror PACTFS=build/pactfs '
     'CELL_TOOL=build/tests/cell/cell_tool tests/cell/move_test.py -k pauses'.split()),
    ('Live migration', 'An emulated guest of 8 MiB writes, flushes and verifies its disk in rounds, while it migrates between two mounts of a `vm` volume or on a local\n'
     'image. A killed primary dies within 150 ms of the start of the migration.',
     'tests/guest/migration_test.py -k raw -k qcow2 -k local -k dead'.split()),
    ('Backups beside restic', 'A full backup of a local volume, then incremental ones after 4 KiB have changed.',
     ['bench/backup.py', 'build/pactfs', '--files', '3000', '--large', '256', '--rounds', '3']))
FURTHER = {'changes.py': 'changes a second of any contract, `bft` by default', 'orders.py': 'each `order` and `sync` of active replication',
           'whole_file.py': 'a large file behind a slow link, from the disk cache and from a hoard',
           'reads.py': 'rereading small files', 'repair.py': 'state transfer, and client latency meanwhile',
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


def measure(rounds: int) -> Results:
    results: Results = {system: {workload: [] for workload in WORKLOADS} for system in SYSTEMS}
    for number in range(rounds):
        for system in list(SYSTEMS)[::-1 if number % 2 else 1]:
            print(f'round {number + 1} of {rounds}: {system}', file=sys.stderr)
            with tempfile.TemporaryDirectory(prefix='bench-', dir=TOP / 'build') as folder:
                for line in output('bench/systems.py', system, folder, TOP / 'build/pactfs', 'bench/figures.py').splitlines():
                    results[system][line.split()[0]].append(float(line.split()[1]))
    return results


def plot(results: Results, path: Path) -> None:
    """Bars relative to the fastest system of each workload: the units differ."""
    rows = []
    for workload, label in WORKLOADS.items():
        medians = [statistics.median(results[system][workload]) for system in PLOTTED]
        rows.append(f'"{label}" ' + ' '.join(f'{100 * median / max(medians):.0f}' for median in medians))
    curves = ', '.join(f'$rates using {column}:xtic(1) title "{SYSTEMS[system]}"' for column, system in enumerate(PLOTTED, 2))
    script = [f'set terminal svg size 900,460 background "white" font "sans,13"; set output "{path}"', '$rates << END', *rows, 'END',
              'set style data histogram; set style fill solid; set key above; set grid ytics; set border 3; set tics nomirror',
              'set xtics rotate by 35 right; set yrange [0:100]; set ylabel "% of the fastest of the three"', f'plot {curves}']
    subprocess.run(['gnuplot'], input='\n'.join(script) + '\n', text=True, check=True)


def table(results: Results) -> str:
    lines = ['| Workload | ' + ' | '.join(SYSTEMS.values()) + ' |', '|---|' + '--:|' * len(SYSTEMS)]
    lines += [f'| {label} | ' + ' | '.join(f'{statistics.median(results[system][workload]):,.0f}' for system in SYSTEMS) + ' |'
              for workload, label in WORKLOADS.items()]
    return '\n'.join(lines)


def setting() -> str:
    processor = re.findall(r'model name\s*: (.*)', Path('/proc/cpuinfo').read_text()) or [platform.machine()]
    memory = os.sysconf('SC_PAGE_SIZE') * os.sysconf('SC_PHYS_PAGES') / 2**30
    gluster, moose, restic = (output('dpkg-query', '-W', '-f', '${Version}', package).split('-')[0]
                              for package in ('glusterfs-server', 'moosefs-master', 'restic'))
    return (f'`make bench` wrote this page in one run, on one machine: {os.cpu_count()} cores ({processor[0]}), {memory:.0f} GiB of memory, '
            f'Linux {platform.release().split("-")[0]}.\nAll nodes, clients and peers shared these cores and one disk; there was no real network. '
            f'The peers were GlusterFS {gluster}, MooseFS {moose} and restic {restic}.')


def page(results: Results, rounds: int) -> str:
    parts = ['# Benchmarks', setting(), '## Throughput beside GlusterFS and MooseFS',
             f'`bench/figures.py` on each system; medians of {rounds} rounds in alternating order, each on a fresh set-up. More is better.\n'
             '`strong`, GlusterFS and MooseFS keep three replicas, and MooseFS syncs at close. `mirror` keeps two and a witness, and writes through.\n'
             "`local` keeps one. Passthrough is libfuse's example over a local directory: the cost of FUSE alone. The small files are 3,000 files\n"
             'with a median of 3 KiB. Caches are dropped before each first read.',
             '![Throughput of PactFS, GlusterFS and MooseFS](../pictures/throughput.svg)', table(results)]
    for heading, method, command in SECTIONS:
        print(heading, file=sys.stderr)
        typed = ' '.join(f"'{word}'" if ' ' in word else word for word in command)
        parts += [f'## {heading}', method, f'```console\n$ {typed}\n{output(*command).strip()}\n```']
    parts += ['## Further benchmarks', 'These take longer, and are not part of this run. The first lines of each give its method and options.',
              '\n'.join(['| Program | Measures |', '|---|---|', *(f'| `bench/{name}` | {what} |' for name, what in FURTHER.items())])]
    return '\n\n'.join(parts) + '\n'


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--rounds', type=int, default=3)
    rounds = parser.parse_args().rounds
    if os.geteuid() != 0:
        parser.error('the benchmarks drop caches and make namespaces, so they need root')
    results = measure(rounds)
    print(table(results), file=sys.stderr)
    plot(results, TOP / 'docs/pictures/throughput.svg')
    (TOP / 'docs/reference/benchmarks.md').write_text(page(results, rounds))


if __name__ == '__main__':
    main()
