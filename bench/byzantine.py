#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The processor time of everyday programs on `bft`, beside `strong`.

  bench/byzantine.py [--rounds N] [PROGRAM...]

Each pactfs PROGRAM (default: build/pactfs) runs one demo cell with `bft`, and the first also one with `strong`. The cells take turns.
tar unpacks 600 source files, `cmp` compares each with its original, and git commits them. The time is that of the workload, the mount
and the nodes together; etcd is left out, because it idles. Medians of the rounds.
"""
import argparse
import contextlib
import glob
import os
import resource
import statistics
import subprocess
import tempfile
from collections.abc import Iterator

TOP = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
FILES = 600
WORKLOADS = {
    'tar': 'tar -xf "$SOURCE.tar" && sync .',
    'cmp': 'xargs -I F cmp F "$SOURCE/F" <"$SOURCE.list"',
    'git': 'git init -q && git add . && git -c user.name=bench -c user.email=bench@localhost commit -qm all && sync .',
}


def make_source(source: str) -> None:
    """A tree, its tar file and the list of its files."""
    names = sorted(glob.glob('src/core/**/*.[ch]', root_dir=TOP, recursive=True))[:FILES]
    with open(f'{source}.list', 'w', encoding='utf-8') as listing:
        listing.write('\n'.join(names) + '\n')
    os.mkdir(source)
    subprocess.run(['tar', '-cf', f'{source}.tar', '-C', TOP, '-T', f'{source}.list'], check=True)
    subprocess.run(['tar', '-xf', f'{source}.tar', '-C', source], check=True)


@contextlib.contextmanager
def cell(pactfs: str, preset: str, folder: str) -> Iterator[str]:
    """Yields `folder`, which has the mount point `mnt`."""
    demo = [pactfs, 'demo', '--dir', f'{folder}/demo']
    os.mkdir(folder)
    try:
        subprocess.run([*demo, '--mount', f'{folder}/mnt', '--contract', preset], check=True, stdout=subprocess.DEVNULL)
        yield folder
    finally:
        subprocess.run([*demo, 'down'], check=False, stdout=subprocess.DEVNULL)


def seconds_used(folder: str) -> float:
    """By this program's children that have ended, and by the threads of the processes whose command line names the folder, but for etcd."""
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    seconds = children.ru_utime + children.ru_stime
    for process in glob.glob('/proc/[0-9]*'):
        with contextlib.suppress(OSError), open(f'{process}/cmdline', 'rb') as line:
            words = line.read()
            counts = f'{folder}/'.encode() in words and not words.split(b'\0')[0].endswith(b'etcd')
            for thread in glob.glob(f'{process}/task/*') if counts else []:
                with open(f'{thread}/schedstat', encoding='ascii') as figures:
                    seconds += int(figures.read().split()[0]) / 1e9
    return seconds


def one_round(folder: str, source: str) -> Iterator[tuple[str, float]]:
    where = tempfile.mkdtemp(dir=f'{folder}/mnt')
    for name, script in WORKLOADS.items():
        before = seconds_used(folder)
        subprocess.run(['sh', '-c', script], cwd=where, env={**os.environ, 'SOURCE': source}, check=True)
        yield name, seconds_used(folder) - before


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--rounds', type=int, default=3)
    parser.add_argument('programs', nargs='*', default=['build/pactfs'])
    options = parser.parse_args()
    setups = [(options.programs[0], 'strong')] + [(program, 'bft') for program in options.programs]
    times: dict[tuple[str, int], list[float]] = {}
    with tempfile.TemporaryDirectory(prefix='pactfs-byzantine-') as top, contextlib.ExitStack() as cells:
        make_source(f'{top}/source')
        folders = [cells.enter_context(cell(*setup, f'{top}/{number}')) for number, setup in enumerate(setups)]
        for _ in range(options.rounds):
            for number, folder in enumerate(folders):
                for name, seconds in one_round(folder, f'{top}/source'):
                    times.setdefault((name, number), []).append(seconds)
    print('| Processor seconds | ' + ' | '.join(f'{preset}, {program}' for program, preset in setups) + ' |\n|---|' + '--:|' * len(setups))
    for name in WORKLOADS:
        strong, *others = (statistics.median(times[name, number]) for number in range(len(setups)))
        print(f'| {name} | {strong:.2f} | ' + ' | '.join(f'{seconds:.2f} ({seconds / strong:.1f} times)' for seconds in others) + ' |')


if __name__ == '__main__':
    main()
