#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""One user's work on a trusted client and on a bound one, both a round trip of 10 ms away from three replicas. Needs root.

The user clones a repository of this checkout's src/, unpacks the same files, and compiles those of src/core/base. Each step ends with a sync.
Prints the medians of alternating rounds. SYSTEM is a preset:

    bench/bound.py strong EMPTY-FOLDER build/pactfs
"""
import os
import shutil
import statistics
import time
from pathlib import Path

import distance
import systems
from systems import run

TOP = Path(__file__).resolve().parents[1]
USER = 4321
SOURCES = Path('/run/sources')
AS_USER = ['setpriv', f'--reuid={USER}', f'--regid={USER}', '--clear-groups', 'env', '-i', 'PATH=/usr/bin:/bin']
MAKEFILE = 'all: $(patsubst %.c,%.o,$(wildcard core/base/*.c))\n%.o: %.c\n\tcc -w -c -I. -o $@ $<\n'
STEPS = {'git clone': f'git clone -q file://{SOURCES}/origin clone', 'make': 'make -s -C clone', 'tar': f'mkdir tar; tar -xf {SOURCES}/tar -C tar'}


def plant_sources() -> None:
    origin = SOURCES / 'origin'
    shutil.copytree(TOP / 'src', origin)
    (origin / 'Makefile').write_text(MAKEFILE)
    run('tar', '-cf', SOURCES / 'tar', '-C', origin, '.')
    for words in (['init', '-q'], ['add', '.'], ['-c', 'user.name=bench', '-c', 'user.email=bench@localhost', 'commit', '-qm', 'src']):
        run('git', '-C', origin, *words)
    run('chown', '-R', USER, SOURCES)


def timed(folder: Path, script: str) -> float:
    began = time.monotonic()
    run(*AS_USER, 'sh', '-ec', f'mkdir -p "$1"; cd "$1"; {script}; sync .', 'sh', folder)
    return time.monotonic() - began


def main() -> None:
    parser = systems.arguments(__doc__)
    parser.add_argument('--rounds', type=int, default=3)
    options = parser.parse_args()
    systems.isolate(options.top)
    link = distance.Link()
    plant_sources()
    mounts = {name: systems.folder(Path('/run', name)) for name in ('trusted', 'bound')}  # the user may be unable to reach FOLDER
    mounter = systems.cell(os.path.abspath(options.program), options.system, options.top, {'bound': ['--uid', str(USER)]})
    for mount in mounts.values():
        mounter(mount, distance.AT_CLIENTS)
    for name in mounts:
        os.chown(systems.folder(mounts['trusted'] / name), USER, USER)
    seconds: dict[tuple[str, str], list[float]] = {(step, name): [] for step in STEPS for name in mounts}
    for number in range(options.rounds):
        for name in sorted(mounts, reverse=number % 2 == 0):
            for step, script in STEPS.items():
                seconds[step, name].append(timed(mounts[name] / name / str(number), script))
    print(f'| At {link.round_trip_ms} ms | Trusted, s | Bound, s | Ratio |\n|---|--:|--:|--:|')
    for step in STEPS:
        trusted, bound = (statistics.median(seconds[step, name]) for name in mounts)
        print(f'| `{step}` | {trusted:.2f} | {bound:.2f} | {bound / trusted:.2f} |')


if __name__ == '__main__':
    main()
