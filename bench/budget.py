#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Processor time and memory of work that could cost more than its size, and its effect on another volume. Needs root.

Each workload runs at each size on a fresh cell of three nodes (four with bft), with one client for the volume and one for a `strong`
volume on the same nodes. That client calls fsync ten times a second. Nodes, mounts and commands have 512 MB of data (RLIMIT_DATA).
A step ends when the nodes and the mount are idle again. Processor time is that of all nodes, of the volume's mounts, and of the programs
that use them, whose time includes the kernel's. Memory is the peak resident size during the step.

Exit code 1: a step has failed, a view has changed, an fsync has taken a second, or a process has had over 512 MB.
"""
import argparse
import contextlib
import fcntl
import json
import os
import re
import resource
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / 'tests'))
from harness import machines as mm  # noqa: E402
from harness import until  # noqa: E402

PRESETS = ('local', 'strong', 'large', 'mirror', 'fast-read', 'config', 'offline', 'edge', 'calendar', 'vm', 'bft')
LIMIT_BYTES = 512_000_000
STEP_S = 900
IDLE_S, IDLE_SHARE = 0.3, 0.08  # the other volume's work and the heartbeats take less of a processor
BLOCK_BYTES = 128 << 10
MOVES = 8


def processor_seconds(pids: list[int]) -> float:
    try:
        return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)  # as clock_getcpuclockid(3)
    except OSError as error:
        raise RuntimeError('a node or a mount has died') from error


def scheduling(pids: list[int]) -> list[tuple[int, ...]]:
    """For how many nanoseconds each process's main thread, which has its loop, has run, and has waited for a processor."""
    return [tuple(map(int, Path(f'/proc/{pid}/schedstat').read_text().split()[:2])) for pid in pids]


def own_seconds() -> float:
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    return time.thread_time() + children.ru_utime + children.ru_stime


def peak_bytes(pids: list[int]) -> int:
    return max(int(re.findall(r'VmHWM:\s*(\d+)', Path(f'/proc/{pid}/status').read_text())[0]) for pid in pids) * 1024


def sync(path: Path) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    os.fsync(descriptor)
    os.close(descriptor)


@contextlib.contextmanager
def repeated(action: Callable[[], object]) -> Iterator[None]:
    """Ten times a second, in the background."""
    ended = threading.Event()
    errors: list[OSError] = []

    def repeat() -> None:
        try:
            action()
            while not ended.wait(0.1):
                action()
        except OSError as error:
            errors.append(error)
    thread = threading.Thread(target=repeat, daemon=True)
    thread.start()
    try:
        yield
    finally:
        ended.set()
    thread.join(STEP_S)  # not after a failure: it may hang in a mount
    if errors:
        raise errors[0]


class Trial:
    """The volumes `v` and `other`, each mounted. With `local` they are two processes, which count as nodes."""

    def __init__(self, machines: mm.Machines, preset: str, label: str) -> None:
        self.machines, self.preset, self.label = machines, preset, label
        self.faults: list[str] = []
        self.mount_pids: list[int] = []
        self.top, self.other = Path(machines.top, 'v'), Path(machines.top, 'other')
        if preset == 'local':
            self.nodes = [self.start_local('x', self.top), self.start_local('y', self.other)]
            self.client = self.nodes[0]
        else:
            self.nodes, (self.client, self.neighbour) = machines.cell(4 if preset == 'bft' else 3, 2)
            self.create('v', '--contract', preset)
            self.create('other')
            for user in (self.client, self.neighbour) if preset == 'bft' else ():
                self.pactfs('key', 'create', 'v', user.name, re.findall(r'[0-9a-f]{64}', self.pactfs('key', 'show', at=user))[0],
                            at=self.nodes[0])
            self.mount(self.client, 'v')
            self.neighbour.mount('other', 'other')
        self.node_pids = [node.pid for node in self.nodes]
        for pid in self.node_pids:
            resource.prlimit(pid, resource.RLIMIT_DATA, (LIMIT_BYTES, LIMIT_BYTES))

    def start_local(self, name: str, where: Path) -> mm.Machine:
        machine = self.machines.add(name)
        machine.run('up', machine.home, '--mount', str(where))
        machine.adopt()
        return machine

    def create(self, volume: str, *words: str) -> None:
        at = self.nodes[0]
        at.run('volume', 'create', volume, *words, '--home', at.home)
        until(f'{volume} is healthy', lambda: re.search(r'^state +healthy', at.run('volume', 'show', volume, '--home', at.home), re.M))

    def mount(self, machine: mm.Machine, name: str) -> Path:
        where = machine.mount('v', name)
        for pid in machine.agents(where):
            resource.prlimit(pid, resource.RLIMIT_DATA, (LIMIT_BYTES, LIMIT_BYTES))
            self.mount_pids.append(pid)
        return Path(where)

    def pactfs(self, *words: object, at: mm.Machine | None = None) -> str:
        at = at or self.client
        return command(*at.inside(), 'env', f'PACTFS_HOME={at.home}', mm.BINARY, *words)

    def views(self) -> int:
        """The sum of the numbers of the current views."""
        shown = [self.pactfs('volume', 'show', name, at=self.nodes[0]) for name in ('v', 'other') if self.preset != 'local']
        return sum(int(number) for text in shown for number in re.findall(r'^view +(\d+)', text, re.M))

    def live_bytes(self) -> int:
        return int(json.loads(self.pactfs('volume', 'show', 'v', '--json', at=self.nodes[0]))['live_bytes'])

    def rest(self) -> None:
        def is_idle() -> bool:
            began = processor_seconds(self.node_pids + self.mount_pids)
            time.sleep(IDLE_S)
            return processor_seconds(self.node_pids + self.mount_pids) - began < IDLE_S * IDLE_SHARE
        until('the nodes are idle', is_idle, STEP_S)

    @contextlib.contextmanager
    def step(self, name: str) -> Iterator[None]:
        waits: list[tuple[float, ...]] = []  # of each fsync; and meanwhile the most that a node has run, and waited to run

        def probe() -> None:
            loops, began = scheduling(self.node_pids), time.monotonic()
            with open(self.other / 'probe', 'ab', buffering=0) as file:
                file.write(b'x')
                os.fsync(file.fileno())
            wait, pairs = time.monotonic() - began, list(zip(loops, scheduling(self.node_pids)))
            waits.append((wait, *(max(late[field] - early[field] for early, late in pairs) / 1e9 for field in (0, 1))))

        def spent() -> tuple[float, ...]:
            return time.monotonic(), processor_seconds(self.node_pids), processor_seconds(self.mount_pids), own_seconds()
        view = self.views()
        for pid in self.node_pids + self.mount_pids:
            Path(f'/proc/{pid}/clear_refs').write_text('5')  # resets the peak
        before = spent()
        with repeated(probe):
            yield
            sync(self.top)
            self.rest()
        seconds = ' | '.join(f'{late - early:.2f}' for early, late in zip(before, spent()))
        peaks = peak_bytes(self.node_pids), peak_bytes(self.mount_pids or self.node_pids)
        changes = self.views() - view
        wait, busy, starved = max(waits)
        print(f'| {self.label} | {name} | {seconds} | {peaks[0] / 1e6:.0f} | {peaks[1] / 1e6:.0f} | {wait * 1e3:.0f} | {changes} |',
              flush=True)
        broken = {'a view has changed': changes, 'over 512 MB': max(peaks) > LIMIT_BYTES,
                  f"an fsync took {wait:.1f} s, while a node ran for {busy:.2f} s and waited to run for {starved:.2f} s": wait >= 1}
        self.faults += [f'{name}: {what}' for what, happened in broken.items() if happened]


def command(*words: object) -> str:
    done = subprocess.run(['prlimit', f'--data={LIMIT_BYTES}', *map(str, words)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=STEP_S, check=False)
    if done.returncode:
        raise RuntimeError(f'{" ".join(map(str, words))}: {done.stdout[-500:]}')
    return done.stdout


def expect(found: object, wanted: object) -> None:
    if found != wanted:
        raise RuntimeError(f'found {found!r} instead of {wanted!r}')


@contextlib.contextmanager
def bottom_of(top: Path, depth: int, makes: bool = False) -> Iterator[int]:
    """A descriptor of top/d/d/..., whose path may be too long for one call."""
    at = os.open(top, os.O_RDONLY)
    try:
        for _ in range(depth):
            if makes:
                os.mkdir('d', dir_fd=at)
            above, at = at, os.open('d', os.O_RDONLY, dir_fd=at)
            os.close(above)
        yield at
    finally:
        os.close(at)


def move_to(bottom: int, top: Path) -> list[str]:
    names = [f'moved{number}' for number in range(MOVES)]
    for name in names:
        os.mkdir(top / name)
        os.rename(top / name, name, dst_dir_fd=bottom)
    return names


def deep(trial: Trial, depth: int) -> None:
    """A tree of so many levels grows at its bottom. Eight directories move there, and it moves itself."""
    top, backups = trial.top, Path(trial.machines.top, 'backups')
    with contextlib.ExitStack() as stack:
        with trial.step('make'):
            bottom = stack.enter_context(bottom_of(top, depth, makes=True))
        with trial.step('move'):
            names = move_to(bottom, top)
            (top / 'tree').mkdir()
            os.rename(top / 'd', top / 'tree/d')
    with trial.step('back up'):
        trial.pactfs('backup', 'create', trial.client.home if trial.preset == 'local' else 'v', backups, at=trial.nodes[0])
    with trial.step('remove'):
        command('rm', '-r', top / 'tree')
    expect(os.listdir(top), [])
    with trial.step('restore'):
        trial.pactfs('backup', 'restore', backups, top, '--files-only')
    with bottom_of(top / 'tree', depth) as bottom:
        expect(sorted(os.listdir(bottom)), names)


def fill(path: Path, blocks: int) -> None:
    """One byte in each block takes as many objects as a full file, and little space."""
    with open(path, 'wb', buffering=0) as file:
        for block in range(blocks):
            os.pwrite(file.fileno(), b'x', block * BLOCK_BYTES)
        os.fsync(file.fileno())


def huge(trial: Trial, blocks: int) -> None:
    """A file of so many blocks of 128 KiB is truncated, and another is removed."""
    fill(trial.top / 'truncated', blocks)
    fill(trial.top / 'removed', blocks)
    trial.rest()
    with trial.step('truncate'):
        os.truncate(trial.top / 'truncated', 1)
    expect((trial.top / 'truncated').read_bytes(), b'x')
    stored = trial.live_bytes()
    with trial.step('remove'):
        (trial.top / 'removed').unlink()
        until('the file is reclaimed', lambda: trial.live_bytes() < stored - blocks, STEP_S)


@contextlib.contextmanager
def offline(trial: Trial, step: str) -> Iterator[None]:
    """The body runs on a disconnected hoard. That is one step, and its reintegration another."""
    until('the hoard is current', lambda: 'safe to unplug' in trial.pactfs('status'), STEP_S)
    trial.client.cut()
    (trial.top / 'first').write_text('waits until the mount has noticed')
    sync(trial.top / 'first')
    with trial.step(f'{step} offline'):
        yield
    (trial.top / 'last').write_text('follows the other changes')
    sync(trial.top / 'last')
    expect(os.getxattr(trial.top / 'last', 'system.pactfs.state'), b'tentative')
    with trial.step('reintegrate that'):
        trial.client.heal_network()
        until('the changes are committed', lambda: os.getxattr(trial.top / 'last', 'system.pactfs.state') == b'committed', STEP_S)


def hoard(trial: Trial, size: int) -> None:
    """An offline client makes a tree of so many levels, moves to its bottom, removes it, and truncates a file of so many blocks."""
    fill(trial.top / 'truncated', size)
    trial.pactfs('hoard', 'create', 'v')
    observed = trial.mount(trial.neighbour, 'observed')
    with offline(trial, 'make'), bottom_of(trial.top, size, makes=True):
        pass
    with offline(trial, 'move'), bottom_of(trial.top, size) as bottom:
        names = move_to(bottom, trial.top)
    with bottom_of(observed, size) as bottom:
        expect(sorted(os.listdir(bottom)), names)
    with offline(trial, 'remove'):
        command('rm', '-r', trial.top / 'd')
    with offline(trial, 'truncate'):
        os.truncate(trial.top / 'truncated', 1)
    expect((sorted(os.listdir(observed)), (observed / 'truncated').read_bytes()), (['first', 'last', 'truncated'], b'x'))


def spool(trial: Trial, files: int) -> None:
    """After so many files have passed through a directory, one client delivers 200, and another lists and takes each."""
    taker = trial.mount(trial.neighbour, 'taker')
    for first in range(0, files, 1000):
        batch = [trial.top / str(number) for number in range(first, min(first + 1000, files))]
        for path in batch:
            os.mknod(path)
        sync(trial.top)
        for path in batch:
            path.unlink()
        sync(trial.top)
    trial.rest()
    with trial.step('list'):
        for _ in range(200):
            os.mknod(trial.top / 'new')
            expect(os.listdir(taker), ['new'])
            os.unlink(taker / 'new')


def locks(trial: Trial, count: int) -> None:
    """One process takes so many range locks on one file, and closes it."""
    with trial.step('lock'), open(trial.top / 'locked', 'wb') as file:
        for number in range(count):
            fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, 2 * number)


def replicas(trial: Trial, count: int) -> None:
    """So many empty volumes are created."""
    with trial.step('create'):
        for number in range(count):
            trial.create(f'empty{number}', '--contract', trial.preset)


def reader(trial: Trial, files: int) -> None:
    """A transaction reads the attributes of so many files, and writes one."""
    for number in range(files):
        if number % 200 == 0:
            (folder := trial.top / f'tree/{number}').mkdir(parents=True)
        os.mknod(folder / str(number))
    sync(trial.top)
    trial.rest()
    with trial.step('commit'):
        trial.pactfs('txn', trial.top, '--', 'sh', '-c', 'du -s "$0/tree" > "$0/usage"', trial.top)
    expect((trial.top / 'usage').read_text().split()[1:], [f'{trial.top}/tree'])


def retry(trial: Trial, milliseconds: int) -> None:
    """A transaction of this length with --retry reads a file to which another client keeps appending."""
    log = trial.mount(trial.neighbour, 'writer') / 'log'

    def append() -> None:
        with open(log, 'a', encoding='ascii') as file:
            file.write('line\n')
    append()
    with repeated(append), trial.step('commit'):
        trial.pactfs('txn', '--retry', 8, trial.top, '--', 'sh', '-c', 'wc -l < "$0/log" > "$0/count"; sleep $1', trial.top,
                     milliseconds / 1000)
    expect(int((log.parent / 'count').read_text()) > 0, True)


# The default presets, each with the larger default size; the other is a tenth of it. On bft a mount has at most 1,024 locks.
WORKLOADS: dict[Callable[[Trial, int], None], dict[str, int]] = {
    deep: dict.fromkeys(PRESETS, 20000), hoard: {'offline': 20000}, huge: {'strong': 60000, 'edge': 20000, 'bft': 20000},
    spool: {'strong': 40000}, locks: {'strong': 10000, 'bft': 1000}, replicas: {'strong': 40}, reader: {'strong': 160000},
    retry: {'strong': 3000}}


def measure(workload: Callable[[Trial, int], None], preset: str, size: int) -> bool:
    label = f'{workload.__name__} | {preset} | {size}'
    with mm.Machines() as machines:
        trial = Trial(machines, preset, label)
        try:
            workload(trial, size)
        except (OSError, RuntimeError, subprocess.TimeoutExpired) as error:
            trial.faults.append(str(error))
        for fault in trial.faults:
            print(f'{label}: {fault}', file=sys.stderr, flush=True)
        return not trial.faults


def main() -> int:
    named = {workload.__name__: workload for workload in WORKLOADS}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
                                     epilog='\n'.join(f'{name:9} {workload.__doc__}' for name, workload in named.items()))
    parser.add_argument('--pactfs', default=mm.BINARY)
    parser.add_argument('--workload', action='append', choices=named, help='default: all')
    parser.add_argument('--preset', action='append', choices=PRESETS, help='default: those that the workload concerns')
    parser.add_argument('--size', action='append', type=int, help='such as the depth; default: two, one ten times the other')
    options = parser.parse_args()
    if mm.why_not():
        parser.error(mm.why_not())
    mm.BINARY = os.path.abspath(options.pactfs)
    print('| workload | preset | size | step | elapsed, s | nodes, s | mounts, s | programs, s | node, MB | mount, MB | fsync, ms | '
          'view changes |\n|---|---|--:|---|' + '--:|' * 8, flush=True)
    good = True
    for name in options.workload or named:
        sizes = WORKLOADS[named[name]]
        for preset in options.preset or sizes:
            largest = sizes.get(preset, min(sizes.values()))
            for size in options.size or (largest // 10, largest):
                good &= measure(named[name], preset, size)
    return 0 if good else 1


if __name__ == '__main__':
    sys.exit(main())
