#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Throughput of PactFS's presets and of its peers, in one run; prints the first sections of the benchmark page. Needs root and an idle machine."""
import argparse
import collections
import os
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

Results = dict[tuple[str, str], list[float]]  # (system, workload) -> one value for each round

TOP = Path(__file__).resolve().parents[1]
FILES, LARGE_MIB = 1000, 128
FIGURES = f'bench/figures.py --files {FILES} --large {LARGE_MIB} --seconds 2'
EVERYDAY = f'bench/everyday.py --large {LARGE_MIB // 2} --seconds 1.5'
RELEASE, CHUNKS = 'release', 'strong,data=chunks'


class System(NamedTuple):
    label: str
    commands: tuple[str, ...]


SYSTEMS = {'strong': System('PactFS strong', (FIGURES, EVERYDAY)), RELEASE: System('strong, last release', (FIGURES,)),
           'local': System('PactFS local', (FIGURES, EVERYDAY)), 'passthrough': System('FUSE passthrough', (FIGURES,)),
           'glusterfs': System('GlusterFS', (FIGURES, f'{EVERYDAY} --only large')), 'moosefs': System('MooseFS', (FIGURES,)),
           'mirror': System('mirror', (FIGURES,)), 'mirror,cache=write-back': System('mirror, write-back', (FIGURES,)),
           'glusterfs-arbiter': System('GlusterFS, arbiter', (f'{FIGURES} --large 0',)),
           'edge,cache=write-back': System('edge, write-back', (FIGURES,)),
           CHUNKS: System('strong, chunks', (FIGURES,)),
           'fast-read': System('fast-read', (f'{EVERYDAY} --only tree',)), 'config': System('config', (f'{EVERYDAY} --only tree',))}
PLOTTED = ('strong', 'glusterfs', 'moosefs')
WORKLOADS = {'untar': 'unpack, files/s', 'walk_cold': 'stat, entries/s', 'read_small_cold': 'read small files, files/s',
             'read_small_warm': 'read them again, files/s', 'delete': 'remove, files/s', 'durable_replace': 'write, fsync, rename, files/s',
             'write_stream': 'write a large file, MB/s', 'read_stream_cold': 'read it, MB/s', 'read_random_cold': 'random 4 KiB reads/s',
             'write_random_fsync': 'random 4 KiB writes/s, with fsync', 'write_random': 'random 4 KiB writes/s, without'}
REPEATED = {'reread_stream': 'reread a large file, MB/s', 'reread_random': 'at random, reads/s', 'reread_mapped': 'mapped, MB/s',
            'reread_small': 'reread small files, files/s', 'git_status': '`git status`, runs/s', 'imports': 'Python imports, runs/s',
            'sqlite_commits': 'SQLite commits/s'}


def run_system(system: str, program: Path) -> list[str]:
    script = ' && '.join(f'{command} "$0"' for command in SYSTEMS[system].commands)
    with tempfile.TemporaryDirectory(prefix='bench-', dir=TOP / 'build') as folder:
        words = ['bench/systems.py', 'strong' if system == RELEASE else system, folder, str(program), 'sh', '-c', script]
        return subprocess.run(words, cwd=TOP, check=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True).stdout.splitlines()


def measure(options: argparse.Namespace, systems: list[str]) -> Results:
    results: Results = collections.defaultdict(list)
    for number in range(options.rounds):
        for system in systems[::-1 if number % 2 else 1]:
            for line in run_system(system, options.release if system == RELEASE else options.pactfs):
                print(f'round {number + 1} of {options.rounds}: {system} {line}', file=sys.stderr)
                results[system, line.split()[0]].append(float(line.split()[1]))
            os.sync()
    return results


def plot(results: Results, path: Path) -> None:
    """Bars relative to the fastest system of each workload: the units differ."""
    rows = []
    for workload, label in WORKLOADS.items():
        medians = [statistics.median(results[system, workload]) for system in PLOTTED]
        rows.append(f'"{label}" ' + ' '.join(f'{100 * median / max(medians):.0f}' for median in medians))
    curves = ', '.join(f'$rates using {column}:xtic(1) title "{SYSTEMS[system].label}"' for column, system in enumerate(PLOTTED, 2))
    script = [f'set terminal svg size 900,460 background "white" font "sans,13"; set output "{path}"', '$rates << END', *rows, 'END',
              'set style data histogram; set style fill solid; set key above; set grid ytics; set border 3; set tics nomirror',
              'set xtics rotate by 35 right; set yrange [0:100]; set ylabel "% of the fastest of the three"', f'plot {curves}']
    subprocess.run(['gnuplot'], input='\n'.join(script) + '\n', text=True, check=True)


def table(results: Results, workloads: dict[str, str], *systems: str) -> str:
    def median(values: list[float] | None) -> str:
        return f'{statistics.median(values):,.{0 if max(values) >= 100 else 1}f}' if values else ''
    shown = [system for system in systems if any(name == system for name, _ in results)]
    lines = ['| Workload | ' + ' | '.join(SYSTEMS[system].label for system in shown) + ' |', '|---|' + '--:|' * len(shown)]
    lines += [f'| {label} | ' + ' | '.join(median(results.get((system, workload))) for system in shown) + ' |' for workload, label in workloads.items()]
    return '\n'.join(lines)


def sections(results: Results, rounds: int) -> list[str]:
    return ['## Throughput beside GlusterFS and MooseFS',
            f'`bench/figures.py` on each system; medians of {rounds} rounds in alternating order, each on a fresh set-up. More is better.\n'
            '`strong`, GlusterFS and MooseFS keep three replicas, and MooseFS syncs at close. `local` keeps one. Passthrough is libfuse\'s example over\n'
            f'a local directory: the cost of FUSE alone. The small files are {FILES:,} files with a median of 3 KiB, and the large one has {LARGE_MIB} MiB.\n'
            'Caches are dropped before each first read.',
            '![Throughput of PactFS, GlusterFS and MooseFS](../pictures/throughput.svg)',
            table(results, WORKLOADS, 'strong', RELEASE, 'glusterfs', 'moosefs', 'local', 'passthrough'),
            '## Throughput of other presets', 'In the same rounds. `mirror` and GlusterFS with an arbiter keep two replicas of the data.',
            table(results, WORKLOADS, 'mirror', 'mirror,cache=write-back', 'glusterfs-arbiter', 'edge,cache=write-back'),
            '## Repeated work', f'`{EVERYDAY}` in the same rounds: files that were read before, and SQLite with a rollback journal.',
            table(results, REPEATED, 'local', 'strong', 'fast-read', 'config', 'glusterfs')]


def parse(description: str | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument('--rounds', type=int, default=3)
    parser.add_argument('--pactfs', type=lambda text: Path(text).absolute(), default=TOP / 'build/pactfs', metavar='PROGRAM')
    parser.add_argument('--release', type=lambda text: Path(text).absolute(), metavar='PROGRAM', help='also measure `strong` with this program of the last release')
    options = parser.parse_args()
    if options.rounds < 1:
        parser.error('--rounds is at least 1')
    if os.geteuid() != 0:
        parser.error('the benchmarks drop caches and make namespaces, so they need root')
    return options


def report(options: argparse.Namespace) -> list[str]:
    """Measures, draws the plot, and returns the paragraphs."""
    results = measure(options, [system for system in SYSTEMS if system != CHUNKS and (system != RELEASE or options.release)])
    plot(results, TOP / 'docs/pictures/throughput.svg')
    return sections(results, options.rounds)


if __name__ == '__main__':
    print('\n\n'.join(report(parse(__doc__))))
