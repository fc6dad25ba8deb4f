#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Creates small files on a demo cell in which every process gets only a share of one core.

    bench/starved.py build/pactfs strong --files 100000

Needs root and the cgroup controller `cpu` (version 1 or 2). Each node, etcd and mount runs in a cgroup of its own from its start. Prints
throughput, latency and view changes. Exit code 1: a call failed, a file is wrong, or the volume still stalled after the load had ended.
"""
import argparse
import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from pathlib import Path

PERIOD_US = 100_000
PER_DIRECTORY = 500
STALL_S = 10  # a write that takes longer after the load has ended is a stall


class Limits:
    """A cgroup in which commands start; each process that appears there is moved to one of its own."""

    def __init__(self, share: float) -> None:
        self.version1 = Path('/sys/fs/cgroup/cpu/cpu.cfs_quota_us').exists()
        self.top = Path('/sys/fs/cgroup/cpu' if self.version1 else '/sys/fs/cgroup') / f'pactfs-starved-{os.urandom(4).hex()}'
        self.quota = int(share * PERIOD_US)
        self.top.mkdir()
        if not self.version1:
            (self.top / 'cgroup.subtree_control').write_text('+cpu')
        self.groups = 0
        self.ended = threading.Event()
        self.entry = self.new_group()
        self.mover = threading.Thread(target=self.spread)
        self.mover.start()

    def new_group(self) -> Path:
        group = self.top / str(self.groups)
        self.groups += 1
        group.mkdir()
        if self.version1:
            (group / 'cpu.cfs_period_us').write_text(str(PERIOD_US))
            (group / 'cpu.cfs_quota_us').write_text(str(self.quota))
        else:
            (group / 'cpu.max').write_text(f'{self.quota} {PERIOD_US}')
        return group

    def spread(self) -> None:
        while not self.ended.wait(0.1):
            for procs in list(self.top.glob('*/cgroup.procs')):
                for pid in procs.read_text().split()[1:]:
                    with contextlib.suppress(ProcessLookupError):
                        (self.new_group() / 'cgroup.procs').write_text(pid)

    def command(self, *words: str) -> list[str]:
        return ['sh', '-c', 'echo $$ >"$0" && exec "$@"', str(self.entry / 'cgroup.procs'), *words]

    def freeze_layout(self) -> None:
        self.ended.set()
        self.mover.join()

    def remove(self) -> None:
        self.freeze_layout()
        for procs in list(self.top.glob('*/cgroup.procs')):
            for pid in procs.read_text().split():
                with contextlib.suppress(ProcessLookupError):
                    (self.top.parent / 'cgroup.procs').write_text(pid)
            procs.parent.rmdir()
        self.top.rmdir()


class Load:
    def __init__(self, mounts: list[Path], files: int, threads: int) -> None:
        self.mounts, self.files, self.threads = mounts, files, threads
        self.latencies: list[float] = []
        self.errors: list[str] = []

    def paths(self, thread: int, mount: Path) -> Iterator[Path]:
        for i, number in enumerate(range(thread, self.files, self.threads)):
            yield mount / f't{thread}-{i // PER_DIRECTORY}' / f'f{number}'

    @staticmethod
    def content(path: Path) -> bytes:
        return path.name.encode().ljust(1024, b'.')

    def write(self, thread: int) -> None:
        for i, path in enumerate(self.paths(thread, self.mounts[thread % len(self.mounts)])):
            began = time.monotonic()
            try:
                if i % PER_DIRECTORY == 0:
                    path.parent.mkdir()
                with open(path, 'wb', buffering=0) as file:
                    file.write(self.content(path))
                    if i % 100 == 99:
                        os.fsync(file.fileno())
            except OSError as error:
                self.errors.append(str(error))
            self.latencies.append(time.monotonic() - began)

    def verify(self, thread: int) -> None:
        """Through another mount: every name, and the content of every 50th file."""
        paths = list(self.paths(thread, self.mounts[(thread + 1) % len(self.mounts)]))
        try:
            names = {name for folder in {path.parent for path in paths} for name in os.listdir(folder)}
            self.errors += [f'{path} is missing' for path in paths if path.name not in names]
            self.errors += [f'{path} is wrong' for path in paths[::50] if path.read_bytes() != self.content(path)]
        except OSError as error:
            self.errors.append(str(error))

    def run(self, phase: str) -> float:
        began = time.monotonic()
        workers = [threading.Thread(target=getattr(self, phase), args=(i,), daemon=True) for i in range(self.threads)]
        for worker in workers:
            worker.start()
        for worker in workers:
            while worker.is_alive():
                worker.join(30)
                if worker.is_alive():
                    print(f'{time.monotonic() - began:5.0f} s  {len(self.latencies)} files, {len(self.errors)} errors', flush=True)
        return time.monotonic() - began


def synced_write(mount: Path) -> float:
    began = time.monotonic()
    with open(mount / 'after', 'ab', buffering=0) as file:
        file.write(b'x')
        os.fsync(file.fileno())
    return time.monotonic() - began


def view_number(cell: Path) -> int:
    logs = ''.join(log.read_text(errors='replace') for log in cell.glob('*/log'))
    return max(map(int, re.findall(r'view (\d+) \{', logs)), default=0)


def measure(options: argparse.Namespace, top: Path, limits: Limits) -> bool:
    began = time.monotonic()
    start = limits.command(options.pactfs, 'demo', '--dir', str(top / 'cell'), '--contract', options.contract, '--mount', str(top / 'm'),
                           '--mounts', '2', '--keep')
    if subprocess.run(start, stdout=subprocess.DEVNULL, check=False).returncode:
        return False
    limits.freeze_layout()
    started, view = time.monotonic() - began, view_number(top / 'cell')
    load = Load([top / 'm', top / 'm2'], options.files, options.threads)
    took = load.run('write')
    after = max(synced_write(mount) for mount in load.mounts)
    load.run('verify')
    times = sorted(load.latencies)
    print(json.dumps({'contract': options.contract, 'share': options.share, 'demo_s': round(started, 1), 'files': options.files,
                      'load_s': round(took, 1), 'files_per_s': round(options.files / took), 'p99_s': round(times[len(times) * 99 // 100], 2),
                      'longest_s': round(times[-1], 2), 'write_after_load_s': round(after, 2),
                      'view_changes': view_number(top / 'cell') - view, 'errors': len(load.errors), 'first_errors': load.errors[:3]}))
    return not load.errors and after < STALL_S


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('pactfs', help='the program')
    parser.add_argument('contract', help='a preset, such as strong or mirror')
    parser.add_argument('--files', type=int, default=100_000)
    parser.add_argument('--threads', type=int, default=20)
    parser.add_argument('--share', type=float, default=0.2, help='of one core, for each process')
    parser.add_argument('--logs', type=Path, help='copy the logs of nodes and mounts to this directory')
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    limits = Limits(options.share)
    top = Path(tempfile.mkdtemp(prefix='pactfs-starved-'))
    try:
        return 0 if measure(options, top, limits) else 1
    finally:
        limits.remove()
        if options.logs:
            options.logs.mkdir(parents=True, exist_ok=True)
            for log in [*top.glob('cell/*/log'), *top.glob('cell/*/mounts/**/*log'), *top.glob('cell/*/registry/etcd.log')]:
                shutil.copy(log, options.logs / '-'.join(log.relative_to(top / 'cell').parts))
        subprocess.run([options.pactfs, 'demo', 'down', '--dir', str(top / 'cell')], stdout=subprocess.DEVNULL, check=False)
        shutil.rmtree(top, ignore_errors=True)


if __name__ == '__main__':
    sys.exit(main())
