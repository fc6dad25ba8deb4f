#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Runs the benchmarks, and rewrites docs/reference/benchmarks.md, its plots and the README's table (make bench). Needs root and an idle machine.

Each section is stored when it is finished. A section that fails or is not chosen keeps its text. The page gets the sections in
PUBLISHED; results.md in the working folder gets all.
"""
import argparse
import functools
import os
import platform
import re
import shlex
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import throughput

TOP = Path(__file__).resolve().parents[1]
PAGE = 'docs/reference/benchmarks.md'
THROUGHPUT, DISTANCE, AGED = 'Throughput beside the peers', 'Distant clients', 'An aged file'
HEADLINES = {THROUGHPUT: ('unpack', 'write a large', 'read it'), DISTANCE: ('10 ms: `chmod',)}


class Measurement(NamedTuple):
    """A section that one command measures."""
    heading: str
    method: str
    command: str
    # For each table, its column heads and a pattern. Each line of the output that matches gives a row, with a group for each column.
    # Without any, the command prints a table itself.
    tables: tuple[tuple[str, str], ...] = ()


MOVE_TEST = 'env PACTFS_SOAK=1 PACTFS=build/pactfs CELL_TOOL=build/tests/cell/cell_tool'
MEASUREMENTS = (
    Measurement('Failover latency', 'Seconds from a fault to the first acknowledged write that began after it, on `strong` with two writing mounts.',
                "bench/failover.py --trials 6 --fault 'kill primary' --fault 'cut primary'",
                (('Fault | trials | median | worst', r'^(\w+ primary) +(\d+) +(\S+) +\S+ +(\S+)'),)),
    Measurement('Pause of a move between cells', 'The longest call during each of ten moves of a small `strong` volume between two cells of three nodes, '
                'under eight writers and a\nprogram that asks for a held lock.', f'{MOVE_TEST} tests/cell/migration_test.py Soak.test_pauses',
                (('Pause | median | worst', r'(longest call) of each move: median (\S+ s), most (\S+ s)'),)),
    Measurement('Transactions', 'Transactions a second of sixteen clients, each of which reads and rewrites ten small files, by the share of files that '
                'all use.',
                'bench/contention.py --seconds 1 --rounds 1',
                (('Shared | `optimistic` | `2pl` | `timestamp`', r'^(\d+ %) +(\d+) +(\d+) +(\d+)'),)),
    Measurement('Blocking in 2PC and 3PC', 'Simulated seconds until the reachable volumes have resolved a transaction whose coordinator died, as median '
                '(maximum).', 'bench/doubt.py --runs 5'),
    Measurement('Moving a volume', "The longest call of eight writers and of a program that asks for a held lock, while the primary's replica moves; "
                'the fifth move is cancelled.', f'{MOVE_TEST} PACTFS_MOVES=5 PACTFS_PRESETS=strong,vm,mirror tests/cell/move_test.py -k pauses',
                (('Preset | median | worst', r'^(\w+): \d+ moves.* median (\S+ s), worst (\S+ s)'),)),
    Measurement('Live migration', 'An emulated guest of 8 MiB writes, flushes and verifies its disk in rounds, while it migrates between two mounts of a '
                '`vm` volume or on a local\nimage. A killed primary dies within 150 ms of the start of the migration.',
                'tests/guest/migration_test.py -k raw -k qcow2 -k local -k dead',
                (('Time | median | worst', r'^(.*): median (\d+ ms), worst (\d+ ms)'),)),
    Measurement('Chunks behind limited links', 'Each node has 100 Mbit/s in both directions, so three replicas allow 11.9 MB/s of writes on three nodes '
                'and 23.9 on six,\nand 35.8 and 71.7 of reads. Four clients run 16 streams of 32 MiB. The data lies on tmpfs.',
                'env TMPDIR=/dev/shm bench/bandwidth.py', (('System | nodes | write, MB/s | read, MB/s', r'^(\w+), (\d+) nodes: write (\S+) MB/s, read (\S+)'),)),
    Measurement('Chunks beside the log', 'The workloads of the first section with `data = chunks`, relative to `strong` in the same rounds.', 'bench/chunks.py'),
    Measurement('Backups beside restic', 'A full backup of a local volume, then incremental ones after 4 KiB have changed.',
                'bench/backup.py build/pactfs --files 3000 --large 256 --rounds 3',
                (('Program | backup | time | size of all backups', r'^(\w+): (first backup|after a change) (\S+ s).*, (\d+ MB)'),)),
    Measurement('Watching for changes', 'The time from a `mkdir` until another client has printed its event; then a writer beside 50 processes of '
                '`pactfs watch`, each of which\nprints every event. They share the two cores with the cell.', 'bench/watch.py',
                (('Interface | median | longest', r'^(\w+): median (\d+ ms), longest (\d+ ms)'),
                 ('Watchers | files/s | MiB/s', r'^(\d+) watchers: (\d+) files/s, (\d+) MiB/s'))))
CLAIMS = Measurement('Kubernetes', 'Three nodes get 100 `strong` claims, one after another, through gRPC without kubelet. The proportional set size (PSS) '
                     'divides\nshared libraries among the processes; the resident size (RSS) counts them in each.', 'bench/claims.py',
                     (('Idle claims | a mount and its keeper | a node | all mounts, of a core | all nodes, of a core',
                       r'^(\d+) idle: a mount and its keeper (.*), a node (.*); all mounts (\S+) of a core, all nodes (\S+)'),
                      ('Time | median | longest', r'^(from CreateVolume.*): median (\S+ s), longest (\S+ s)')))


def output(*command: object) -> str:
    return subprocess.run([str(word) for word in command], cwd=TOP, check=True, stdout=subprocess.PIPE, text=True).stdout


def setting() -> str:
    processor = re.findall(r'model name\s*: (.*)', Path('/proc/cpuinfo').read_text()) or [platform.machine()]
    memory = os.sysconf('SC_PAGE_SIZE') * os.sysconf('SC_PHYS_PAGES') / 2**30
    ceph, gluster, moose, restic = (re.split('[-+]', output('dpkg-query', '-W', '-f', '${Version}', package))[0]
                                    for package in ('ceph-osd', 'glusterfs-server', 'moosefs-master', 'restic'))
    return (f'Each section is from one run of its part of `make bench`, on one machine: {os.cpu_count()} cores ({processor[0]}), {memory:.0f} GiB of memory, '
            f'Linux {platform.release().split("-")[0]}.\nAll nodes, clients and peers shared these cores and one disk; there was no real network. '
            f'The peers were CephFS {ceph} (`ceph-fuse`), GlusterFS {gluster}, MooseFS {moose} and restic {restic}. Only PactFS encrypted its traffic.\n'
            '`make bench` saves further results, such as those of other presets, transactions, repair and the comparison on tmpfs, in `build/bench/results.md`.\n'
            'The other scripts in `bench/` measure more workloads; the first lines of each give its method.')


def section_of(measurement: Measurement, printed: str) -> list[str]:
    tables = []
    for heads, pattern in measurement.tables:
        rows = re.findall(pattern, printed, re.MULTILINE)
        if not rows:
            raise OSError(f'the output has no line for the table "{heads}":\n{printed}')
        tables.append('\n'.join([f'| {heads} |', '|---|' + '--:|' * heads.count('|'), *(f'| {" | ".join(row)} |' for row in rows)]))
    return [measurement.method, f'    {measurement.command}', *(tables or [printed.strip()])]


def measured(measurement: Measurement, _: argparse.Namespace) -> list[str]:
    return section_of(measurement, output(*shlex.split(measurement.command)))


def kubernetes(options: argparse.Namespace) -> list[str]:
    size = output('make', '-s', 'image').strip().split(', ', 1)[1]
    return [f'The files of `make image` have {size}.', *measured(CLAIMS, options)]


SECTIONS: dict[str, Callable[[argparse.Namespace], list[str]]] = {
    THROUGHPUT: throughput.beside_peers, DISTANCE: throughput.distant, 'Parallel clients': throughput.parallel,
    'Large files with ordinary tools': throughput.large_files, 'Large files on tmpfs': throughput.large_files_on_tmpfs,
    AGED: throughput.aged, 'A noisy neighbour': throughput.neighbour, 'A large volume and its repair': throughput.large_volume,
    'Throughput of other presets': throughput.presets, 'Repeated work': throughput.repeated,
    **{one.heading: functools.partial(measured, one) for one in MEASUREMENTS}, CLAIMS.heading: kubernetes}
PUBLISHED = (THROUGHPUT, DISTANCE, 'Parallel clients', 'Large files with ordinary tools', AGED, 'A noisy neighbour', 'Failover latency',
             'Chunks behind limited links', 'Backups beside restic')


def sections_of(page: Path) -> dict[str, str]:
    parts = re.split(r'^## (.*)\n', page.read_text(), flags=re.MULTILINE)
    return dict(zip(parts[1::2], map(str.strip, parts[2::2])))


def store(page: Path, heading: str, paragraphs: list[str]) -> None:
    sections = sections_of(page) if page.exists() else {}
    order, known = list(sections), list(SECTIONS)
    if heading not in order:
        order.insert(min((order.index(later) for later in known[known.index(heading):] if later in order), default=len(order)), heading)
    sections[heading] = '\n\n'.join(paragraphs)
    page.write_text('\n\n'.join(['# Benchmarks', setting(), *(f'## {name}\n\n{sections[name]}' for name in order)]) + '\n')


def rewrite_readme(top: Path) -> None:
    sections, columns = sections_of(top / PAGE), 1 + len(throughput.RIVALS)
    lines: list[list[str]] = []
    for heading, headlines in HEADLINES.items():
        rows = [line.split('|')[1:1 + columns] for line in sections.get(heading, '').splitlines() if line.startswith('|')]
        lines = (lines or rows[:2]) + [row for row in rows[2:] if row[0].strip().startswith(headlines)]
    table = ''.join(f'|{"|".join(row)}|\n' for row in lines)
    readme = top / 'README.md'
    readme.write_text(re.sub(r'(## Performance\n[^|]*)(\|.*\n)+', lambda found: found[1] + table, readme.read_text()))


def main() -> int:
    parser = throughput.arguments(__doc__)
    parser.add_argument('--only', nargs='+', default=[''], metavar='WORD', help='the sections with one of these in their heading: ' + '; '.join(SECTIONS))
    options = throughput.parse(parser)
    chosen = [[heading for heading in SECTIONS if word.lower() in heading.lower()] for word in options.only]
    if not all(chosen):
        parser.error('--only takes parts of these headings: ' + '; '.join(SECTIONS))
    for heading in dict.fromkeys(heading for some in chosen for heading in some):
        began = time.monotonic()
        try:
            paragraphs = SECTIONS[heading](options)
            store(options.work / 'results.md', heading, paragraphs)
            if heading in PUBLISHED:
                store(options.into / PAGE, heading, paragraphs)
            if heading in HEADLINES:
                rewrite_readme(options.into)
        except (OSError, subprocess.SubprocessError) as error:
            options.failures.append(f'{heading}: {error}')
        print(f'{heading}: {time.monotonic() - began:.0f} s', file=sys.stderr)
    return throughput.conclude(options)


if __name__ == '__main__':
    sys.exit(main())
