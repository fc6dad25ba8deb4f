#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Measures work that is repeated on the file system of DIR. Prints one "name value unit" per line; more is better.

  large   a file is read again: in order, at random, and through a mapping
  tree    a git repository of this checkout's src/ is read again, and `git status` runs in it; Python imports 120 modules
  sqlite  transactions of one row, with a rollback journal

The files rest for three seconds after they were written. Each workload then runs once unmeasured, and is repeated for --seconds.
"""
import argparse
import mmap
import os
import random
import shutil
import sqlite3
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

Workload = tuple[str, float, str, Callable[[], object]]  # name, amount of one pass, unit, one pass

TOP = Path(__file__).resolve().parents[1]
MIB, PAGE = 1 << 20, 4096
REST_S = 3
RANDOM_READS = 10_000
COMMITS = 50
IMPORTS = 'import asyncio, json, email.mime.text, http.server, argparse, unittest'


def run(*words: object) -> str:
    return subprocess.run([str(word) for word in words], check=True, stdout=subprocess.PIPE, text=True).stdout


def read_whole(path: Path) -> None:
    with open(path, 'rb', buffering=0) as file:
        while file.read(128 << 10):
            pass


def large(folder: Path, mebibytes: int) -> list[Workload]:
    path, size = folder / 'large', mebibytes * MIB
    chance = random.Random(11)
    offsets = [chance.randrange(size // PAGE) * PAGE for _ in range(RANDOM_READS)]
    with open(path, 'wb', buffering=0) as file:
        for _ in range(mebibytes):
            file.write(chance.randbytes(MIB))
        os.fsync(file.fileno())

    def at_random() -> None:
        with open(path, 'rb', buffering=0) as file:
            for offset in offsets:
                os.pread(file.fileno(), PAGE, offset)

    def mapped() -> None:
        with open(path, 'rb') as file, mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as pages:
            sum(pages[::PAGE])
    return [('reread_stream', size / 1e6, 'MB/s', lambda: read_whole(path)), ('reread_random', RANDOM_READS, 'IOPS', at_random),
            ('reread_mapped', size / 1e6, 'MB/s', mapped)]


def copy_modules(library: Path) -> None:
    """Only those that IMPORTS needs, with their compiled forms."""
    standard = Path(os.__file__).parent
    listing = f'{IMPORTS}, sys; print(*(getattr(m, a, "") for m in list(sys.modules.values()) for a in ("__file__", "__cached__")), sep="\\n")'
    for path in map(Path, run(sys.executable, '-S', '-c', listing).splitlines()):
        if path.is_relative_to(standard) and path.suffix in ('.py', '.pyc') and path.exists():
            copy = library / path.relative_to(standard)
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(path, copy)


def tree(folder: Path) -> list[Workload]:
    clone, library = folder / 'clone', folder / 'library'
    with tempfile.TemporaryDirectory() as origin:
        shutil.copytree(TOP / 'src', origin, dirs_exist_ok=True)
        for words in (['init', '-q'], ['add', '.'], ['-c', 'user.name=bench', '-c', 'user.email=bench@localhost', 'commit', '-qm', 'src']):
            run('git', '-C', origin, *words)
        run('git', 'clone', '-q', f'file://{origin}', clone)
    copy_modules(library)
    files = [clone / name for name in run('git', '-C', clone, 'ls-files').splitlines()]

    def read_all() -> None:
        for path in files:
            read_whole(path)
    return [('reread_small', len(files), 'files/s', read_all), ('git_status', 1, 'runs/s', lambda: run('git', '-C', clone, 'status')),
            ('imports', 1, 'runs/s', lambda: run('env', f'PYTHONPATH={library}', sys.executable, '-S', '-c', IMPORTS))]


def sqlite(folder: Path) -> list[Workload]:
    def commit() -> None:
        database = sqlite3.connect(folder / 'database', isolation_level=None)
        database.executescript('CREATE TABLE IF NOT EXISTS t (a);' + 'INSERT INTO t VALUES (randomblob(200));' * COMMITS)
        database.close()
    return [('sqlite_commits', COMMITS, 'commits/s', commit)]


def rate(work: Callable[[], object], seconds: float) -> float:
    """Passes a second."""
    work()
    passes, began = 0, time.monotonic()
    while not passes or time.monotonic() - began < seconds:
        work()
        passes += 1
    return passes / (time.monotonic() - began)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--only', action='append', choices=('large', 'tree', 'sqlite'), help='can be repeated')
    parser.add_argument('--large', type=int, default=200, metavar='MIB')
    parser.add_argument('--seconds', type=float, default=3)
    parser.add_argument('dir', type=Path, metavar='DIR')
    options = parser.parse_args()
    if options.large < 1:
        parser.error('--large is at least 1')
    groups: dict[str, Callable[[Path], list[Workload]]] = {'large': lambda folder: large(folder, options.large), 'tree': tree, 'sqlite': sqlite}
    with tempfile.TemporaryDirectory(prefix='bench-', dir=options.dir) as folder:
        workloads = [workload for group in options.only or groups for workload in groups[group](Path(folder))]
        time.sleep(REST_S)
        for name, amount, unit, work in workloads:
            print(f'{name:24} {amount * rate(work, options.seconds):14.2f} {unit}', flush=True)


if __name__ == '__main__':
    main()
