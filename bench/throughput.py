# SPDX-License-Identifier: MIT
"""The sections of the benchmark page that compare PactFS's presets and its peers. bench/report.py runs them."""
import argparse
import collections
import math
import os
import statistics
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import NamedTuple

import distance

Results = dict[tuple[str, str], list[float]]  # (system, workload) -> one value for each round


class Sizes(NamedTuple):
    files: int
    large_mib: int
    seconds: float


TOP = Path(__file__).resolve().parents[1]
FULL, TINY = Sizes(600, 128, 1), Sizes(12, 16, 0.1)
STUCK_S = 180  # without a result
RELEASE = 'release'
RIVALS = ('strong', 'cephfs', 'glusterfs', 'moosefs')
COMPARED = (*RIVALS, RELEASE)
LABELS = {'strong': 'PactFS strong', RELEASE: 'last release', 'cephfs': 'CephFS', 'glusterfs': 'GlusterFS', 'moosefs': 'MooseFS',
          'passthrough': 'FUSE passthrough', 'glusterfs-arbiter': 'GlusterFS, arbiter', 'strong,data=chunks': 'strong, chunks',
          'mirror,cache=write-back': 'mirror, write-back', 'edge,cache=write-back': 'edge, write-back'}
WORKLOADS = {'untar': 'unpack, files/s', 'walk_cold': 'stat, entries/s', 'read_small_cold': 'read small files, files/s',
             'read_small_warm': 'read them again, files/s', 'delete': 'remove, files/s', 'durable_replace': 'write, fsync, rename, files/s',
             'write_stream': 'write a large file, MB/s', 'read_stream_cold': 'read it, MB/s', 'read_random_cold': 'random 4 KiB reads/s',
             'write_random_fsync': 'random 4 KiB writes/s, with fsync', 'write_random': 'random 4 KiB writes/s, without'}
REPEATED = {'reread_stream': 'reread a large file, MB/s', 'reread_random': 'at random, reads/s', 'reread_mapped': 'mapped, MB/s',
            'reread_small': 'reread small files, files/s', 'git_status': '`git status`, runs/s', 'imports': 'Python imports, runs/s',
            'sqlite_commits': 'SQLite commits/s'}
COSTS = {'write_stream_cpu': 'processor seconds/GB written', 'read_stream_cold_cpu': 'processor seconds/GB read'}
PARALLEL = {'create': 'create and sync, files/s', 'write': 'write, MB/s', 'read': "read another client's files, MB/s"}
LARGE_FILES = {'write_1m': '`dd bs=1M`', 'write_64k': '`dd bs=64k`', 'write_8k': '`dd bs=8k`', 'cp': '`cp`', 'tar': '`tar -c`', 'writers': '16 writers',
               'read_cold': 'cold read', 'photos': 'cold `cat` of photos', 'readers': '16 readers'}
AGED = {'read_fresh': 'ageing: read a fresh file, MB/s', 'read_aged': 'ageing: read it after random writes, MB/s'}
NEIGHBOUR = {'alone_ms': 'alone, median ms', 'beside_ms': 'beside the stream, median ms', 'beside_p95_ms': 'beside the stream, 95th percentile ms',
             'stream': 'the stream meanwhile, MB/s'}
GROWN = {'create': 'create and write, files/s', 'save': 'write, fsync, rename, files/s', 'write': 'write a large file, MB/s', 'read': 'read it, MB/s',
         'remove': 'remove, files/s'}


def output_of(options: argparse.Namespace, name: str, system: str, command: list[str], data: Path) -> list[str]:
    """One benchmark on a fresh set-up of one system. Its output is stored when it has succeeded, for --resume."""
    stored: Path = options.work / f'{name}.{system}.txt'
    if options.resume and stored.exists():
        return stored.read_text().splitlines()
    stored.unlink(missing_ok=True)
    contract, program = ('strong', options.release) if system == RELEASE else (system, options.pactfs)
    lines = []
    with (tempfile.TemporaryDirectory(dir=data, ignore_cleanup_errors=True) as folder,
          subprocess.Popen([sys.executable, command[0], contract, folder, program, *command[1:]],
                           cwd=TOP, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True) as process):
        while line := next_line(process):
            print(f'{stored.stem}: {line}', file=sys.stderr)
            lines.append(line)
    if process.returncode:
        options.failures.append(f'{stored.stem} ended with {process.returncode}')
    else:
        stored.write_text('\n'.join(lines) + '\n')
    return lines


def next_line(process: subprocess.Popen[str]) -> str:
    """Empty at the end. A process that is stuck is killed."""
    assert process.stdout
    watchdog = threading.Timer(STUCK_S, process.kill)
    watchdog.daemon = True
    watchdog.start()
    line: str = process.stdout.readline()
    watchdog.cancel()
    return line.strip()


def available(options: argparse.Namespace, systems: Iterable[str]) -> list[str]:
    return [system for system in systems if (system != RELEASE or options.release) and system not in options.without]


def measure(options: argparse.Namespace, name: str, commands: dict[str, list[str]], once: bool = False, data: Path | None = None) -> Results:
    """`data`: where the systems keep theirs, if not in the working folder."""
    results: Results = collections.defaultdict(list)
    for number in range(1 if once else options.rounds):
        for system in available(options, commands)[::-1 if number % 2 else 1]:
            os.sync()
            for line in output_of(options, f'{name}.{number + 1}', system, commands[system], data or options.work):
                results[system, line.split()[0]].append(float(line.split()[1]))
    return results


def plot(results: Results, path: Path) -> None:
    """Bars relative to the fastest system of each workload: the units differ."""
    rows = []
    for workload, label in WORKLOADS.items():
        medians = [statistics.median(results.get((system, workload), [0])) for system in RIVALS]
        rows.append(f'"{label}" ' + ' '.join(f'{100 * median / (max(medians) or 1):.0f}' for median in medians))
    curves = ', '.join(f'$rates using {column}:xtic(1) title "{LABELS[system]}"' for column, system in enumerate(RIVALS, 2))
    script = [f'set terminal svg size 900,460 background "white" font "sans,13"; set output "{path}"', '$rates << END', *rows, 'END',
              'set style data histogram; set style fill solid; set key above; set grid ytics; set border 3; set tics nomirror',
              'set xtics rotate by 35 right; set yrange [0:100]; set ylabel "% of the fastest"', f'plot {curves}']
    subprocess.run(['gnuplot'], input='\n'.join(script) + '\n', text=True, check=True)


def cells(results: Results, workload: str, systems: list[str]) -> Iterator[str]:
    medians = {system: statistics.median(results[system, workload]) for system in systems if (system, workload) in results}
    rivals = sorted(medians[system] for system in RIVALS if system in medians)
    best = rivals[0 if workload.endswith(('_cpu', '_ms')) else -1] if rivals and set(RIVALS) <= set(systems) else None
    for system in systems:
        value = medians.get(system)
        text = '' if value is None else f'>{distance.LIMIT_S * 1000:,}' if math.isinf(value) else f'{value:,.{0 if value >= 100 else 1}f}'
        yield f'**{text}**' if text and value == best and system in RIVALS else text


def table(results: Results, workloads: dict[str, str], systems: Iterable[str]) -> str:
    if not results:
        raise OSError('nothing was measured')
    shown = [system for system in systems if system in RIVALS or any(name == system for name, _ in results)]
    if RELEASE in shown:  # a developer's comparison: the manual describes only this release
        print(markdown(results, workloads, shown), file=sys.stderr)
        shown.remove(RELEASE)
    return markdown(results, workloads, shown)


def markdown(results: Results, workloads: dict[str, str], shown: list[str]) -> str:
    lines = ['| Workload | ' + ' | '.join(LABELS.get(system, system) for system in shown) + ' |', '|---|' + '--:|' * len(shown)]
    return '\n'.join(lines + [f'| {label} | ' + ' | '.join(cells(results, workload, shown)) + ' |' for workload, label in workloads.items()])


def rounds(options: argparse.Namespace) -> str:
    return f'medians of {options.rounds} alternating rounds, each on a fresh set-up' if options.rounds > 1 else 'one round'


def figures(options: argparse.Namespace) -> list[str]:
    files, large, seconds = options.sizes
    return ['bench/systems.py', sys.executable, 'bench/figures.py', f'--files={files}', f'--large={large}', f'--seconds={seconds}']


def beside_peers(options: argparse.Namespace) -> list[str]:
    results = measure(options, 'peers', dict.fromkeys((RELEASE, *RIVALS), figures(options)))
    rows = table(results, WORKLOADS | COSTS, COMPARED)
    plot(results, options.into / 'docs/pictures/throughput.svg')
    return [f'`bench/figures.py`; {rounds(options)}. The best result is bold. All keep three replicas, and MooseFS syncs at close.\n'
            f'The {options.sizes.files:,} small files have a median of 3 KiB, and the large one has {options.sizes.large_mib} MiB. '
            "The kernel's caches are dropped before each first read.\n"
            "CephFS's client caches 32 MiB, like PactFS's. Processor seconds are those of the whole machine.",
            '![Throughput of PactFS and its peers](../pictures/throughput.svg)', rows]


def distant(options: argparse.Namespace) -> list[str]:
    files, large, _ = options.sizes
    results = measure(options, 'distance', dict.fromkeys(COMPARED, ['bench/distance.py', f'--files={files}', f'--large={large}']), once=True)
    rows = {f'{step}_{distance.FAR_MS}_ms': f'{distance.FAR_MS} ms: {label}, ms' for step, label in distance.labels(files, large).items()}
    return ['`bench/distance.py`; one round. Two clients are a round trip of 10 ms away from the replicas. One writes; the other reads, walks and\n'
            'changes; the first removes. Both create files in one directory. The script also prints results for 1 ms.',
            table(results, rows, COMPARED)]


def parallel(options: argparse.Namespace) -> list[str]:
    command = ['bench/parallel.py', f'--large={2 * options.sizes.large_mib}', f'--seconds={2 * options.sizes.seconds}']
    return [f'`bench/parallel.py`: the sum of 16 processes on four mounts, each in its own directory; {rounds(options)}.',
            table(measure(options, 'parallel', dict.fromkeys(COMPARED, command)), PARALLEL, COMPARED)]


def large_files_table(options: argparse.Namespace, name: str, data: Path | None = None) -> str:
    commands = dict.fromkeys(COMPARED, ['bench/large_files.py', f'--large={2 * options.sizes.large_mib}'])
    rows = {workload: f'{label}, MB/s' for workload, label in LARGE_FILES.items()}
    rows |= {f'{workload}_cpu': f'{label}, processor seconds/GB' for workload, label in LARGE_FILES.items()}
    return table(measure(options, name, commands, data=data), rows, COMPARED)


def large_files(options: argparse.Namespace) -> list[str]:
    return [f'`bench/large_files.py`; {rounds(options)}. Each workload moves {2 * options.sizes.large_mib} MiB, and writes include their `fsync`.\n'
            'The photos have 0.3 to 3 MB. The 16 streams use four mounts. This virtual machine returns free memory to its host, and a page\n'
            'then costs four times as much at its next use. So the memory for each workload is used once just before it.',
            large_files_table(options, 'large')]


def large_files_on_tmpfs(options: argparse.Namespace) -> list[str]:
    return [f'`bench/large_files.py` on tmpfs, where only the software counts; {rounds(options)}.',
            large_files_table(options, 'large-tmpfs', Path('/dev/shm'))]


def aged(options: argparse.Namespace) -> list[str]:
    large = 2 * options.sizes.large_mib
    return [f'`bench/ageing.py`; {rounds(options)}. Random writes of 4 KiB replace an eighth of a file of {large} MiB.\n'
            "The kernel's caches are dropped before each read. The second read follows at once, so PactFS has not defragmented the file yet.",
            table(measure(options, 'ageing', dict.fromkeys(COMPARED, ['bench/ageing.py', f'--large={large}'])), AGED, COMPARED)]


def neighbour(options: argparse.Namespace) -> list[str]:
    command = ['bench/neighbour.py', f'--seconds={3 * options.sizes.seconds}']
    return [f'`bench/neighbour.py`; {rounds(options)}. One client appends 4 KiB and calls `fsync`, with pauses of 10 ms.\n'
            'Another client writes a large file to the same volume as fast as it can.',
            table(measure(options, 'neighbour', dict.fromkeys(COMPARED, command)), NEIGHBOUR, COMPARED)]


def large_volume(options: argparse.Namespace) -> list[str]:
    files, gigabytes = (2000, 0.1) if options.sizes == TINY else (1_000_000, 20)
    results = measure(options, 'volume', {'strong': ['bench/large_volume.py', f'--files={files}', f'--gigabytes={gigabytes}']}, once=True)
    value = {name: values[0] for (_, name), values in results.items()}
    if 'live' not in value:
        raise OSError('the repair was not measured')
    rows = [f'| {label} | {value["empty_" + name]:,.0f} | {value["full_" + name]:,.0f} |' for name, label in GROWN.items()]
    return [f'`bench/large_volume.py`; one round on `strong` with three replicas. A mount fills the volume with {files:,} files of 100 bytes\n'
            f'and {gigabytes} GB of large files. The same workloads run before and directly after that.',
            '\n'.join(['| Workload | empty volume | full volume |', '|---|--:|--:|', *rows]),
            f'A backup then lost its store. Its repair took {value["repair"]:,.0f} s for {value["live"]:.1f} GB, '
            f'or {1000 * value["live"] / value["repair"]:,.0f} MB/s, while the client was idle.']


def presets(options: argparse.Namespace) -> list[str]:
    commands = dict.fromkeys(('local', 'passthrough', 'edge,cache=write-back', 'mirror', 'mirror,cache=write-back'), figures(options))
    commands['glusterfs-arbiter'] = [*figures(options), '--large=0']
    return [f"The first section's workloads; {rounds(options)}. `mirror` and GlusterFS with an arbiter keep two replicas of the data, and `local` one.\n"
            "Passthrough is libfuse's example over a local directory: the cost of FUSE alone. "
            "`edge` reads the large file while it still sends it to the other replicas.",
            table(measure(options, 'presets', commands), WORKLOADS, commands)]


def repeated(options: argparse.Namespace) -> list[str]:
    everyday = ['bench/systems.py', sys.executable, 'bench/everyday.py', f'--large={options.sizes.large_mib // 2}', f'--seconds={options.sizes.seconds}']
    commands = {'local': everyday, 'strong': everyday, 'fast-read': [*everyday, '--only=tree'], 'config': [*everyday, '--only=tree'],
                'glusterfs': [*everyday, '--only=large']}
    return [f'`bench/everyday.py`: files that were read before, and SQLite with a rollback journal; {rounds(options)}.',
            table(measure(options, 'repeated', commands), REPEATED, commands)]


def arguments(description: str | None) -> argparse.ArgumentParser:
    def path(text: str) -> Path:
        return Path(text).absolute()
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument('--rounds', type=int, default=3)
    parser.add_argument('--pactfs', type=path, default=TOP / 'build/pactfs', metavar='PROGRAM')
    parser.add_argument('--release', type=path, metavar='PROGRAM', help='also measure `strong` with this program, for standard error only')
    parser.add_argument('--without', nargs='+', default=[], metavar='SYSTEM', help='leave these out')
    parser.add_argument('--resume', action='store_true', help='use the stored results of earlier runs, and measure only the missing ones')
    parser.add_argument('--work', type=path, default=TOP / 'build/bench', metavar='DIR', help="for the systems' data and the stored results")
    parser.add_argument('--into', type=path, default=TOP, metavar='DIR', help='rewrite the README.md and docs/ there')
    parser.add_argument('--tiny', dest='sizes', action='store_const', const=TINY, default=FULL, help='only try the set-up, with tiny workloads')
    return parser


def parse(parser: argparse.ArgumentParser) -> argparse.Namespace:
    options = parser.parse_args(namespace=argparse.Namespace(failures=[]))
    if options.rounds < 1:
        parser.error('--rounds is at least 1')
    if os.geteuid() != 0:
        parser.error('the benchmarks drop caches and make namespaces, so they need root')
    for program in (options.pactfs, options.release):
        if program and not os.access(program, os.X_OK):
            parser.error(f'{program} is no program')
    if options.sizes == TINY:
        options.work /= 'tiny'
    options.work.mkdir(parents=True, exist_ok=True)
    return options


def conclude(options: argparse.Namespace) -> int:
    for failure in options.failures:
        print(f'failed: {failure}; --resume measures only what is missing', file=sys.stderr)
    return 1 if options.failures else 0
