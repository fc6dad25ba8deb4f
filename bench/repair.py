#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""How fast a replica comes back, and what the others' users feel of it: three node processes on this machine, a volume, a mount.

  bench/repair.py [--build DIR] [--files N] [--large-mib N] [--only NAME...] [--json FILE] [--dir DIR] [--keep]

  small   a replica whose disk was emptied; the volume has N files of 4 KiB
  log     a replica that was away during 1,000 changes, and during 5,000: from the log
  differ  a replica that was away for so long that the log is gone: only what differs is copied
  large   an emptied disk again; the volume has large files besides

While each repair runs, two programs use the mount: one makes durable files of 4 KiB, one reads files that no cache has. Their 99th
percentiles are compared with those of two times without a repair: with all three copies (whole), and with the node away. Needs root
and /dev/fuse.
"""
import argparse
import json
import multiprocessing
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time

TOP = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
KIB4 = os.urandom(4096)
PASSING_MIB = 1024


def percentile(values, share):
    """The least value that so large a share does not exceed."""
    ordered = sorted(values)
    return ordered[max(0, -(-len(ordered) * share // 100) - 1)] if ordered else 0.0


# --- programs on the mount ---

def write_file(path, data, sync=False):
    file = os.open(path, os.O_CREAT | os.O_WRONLY | os.O_TRUNC, 0o644)
    try:
        os.write(file, data)
        if sync:
            os.fsync(file)
    finally:
        os.close(file)


def fill_one(where, worker, count):
    os.makedirs(f'{where}/{worker}', exist_ok=True)
    for number in range(count):
        write_file(f'{where}/{worker}/{number}', KIB4[number % 97:] + KIB4[:number % 97])


def fill(where, files, workers=24):
    os.makedirs(where, exist_ok=True)
    processes = [multiprocessing.Process(target=fill_one, args=(where, worker, files // workers)) for worker in range(workers)]
    began = time.monotonic()
    for process in processes:
        process.start()
    for process in processes:
        process.join()
        assert process.exitcode == 0, 'the volume could not be filled'
    return time.monotonic() - began


def fill_large(where, mib, each=64):
    os.makedirs(where, exist_ok=True)
    for number in range(0, mib, each):
        with open(f'{where}/{number}', 'wb') as file:
            for _ in range(min(each, mib - number)):
                file.write(os.urandom(1 << 20))


def foreground(kind, where, paths, ended, out):
    """One operation after another until it is ended: when each began, and how long it took."""
    done = []
    os.nice(-5)
    number = 0
    while not ended.is_set():
        began = time.monotonic()
        if kind == 'write':
            write_file(f'{where}/{os.getpid()}-{number}', KIB4, True)
        else:
            with open(paths[number % len(paths)], 'rb') as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
                assert len(file.read()) == 4096
        done.append((began, time.monotonic() - began))
        number += 1
        ended.wait(0.003)
    out.put((kind, done))


class Foreground:
    def __init__(self, where, paths):
        self.ended, self.out = multiprocessing.Event(), multiprocessing.Queue()
        os.makedirs(where, exist_ok=True)
        self.processes = [multiprocessing.Process(target=foreground, args=(kind, where, paths, self.ended, self.out))
                          for kind in ('write', 'read')]
        for process in self.processes:
            process.start()

    def end(self):
        self.ended.set()
        done = dict(self.out.get() for _ in self.processes)
        for process in self.processes:
            process.join()
        return done


# --- the cell ---

class Cell:
    def __init__(self, build, where):
        os.environ['PACTFS'] = f'{build}/pactfs'
        sys.path.insert(0, os.path.join(TOP, 'tests'))
        from harness import cell  # noqa: E402  pylint: disable=import-outside-toplevel
        self.mount_of, self.top = cell.Mount, tempfile.mkdtemp(prefix='pactfs-repair-', dir=where)
        self.nodes, self.mounts = [cell.Node(self.top, name) for name in 'abc'], []

    def begin(self):
        first = self.nodes[0]
        first.init()
        for node in self.nodes[1:]:
            node.join(self.good('invite', role='node')['code'])
        self.wait(lambda: sum(row['alive'] for row in self.good('nodes')['nodes']) == 3)
        self.uuid = self.good('volume-create', name='v', contract='preset = strong\nreplicas = 3\n')['uuid']
        self.wait(lambda: self.members() == {1, 2, 3} and self.show().get('serves'))
        mount = self.mount_of(first.home, 'v', os.path.join(self.top, 'm'))
        self.mounts.append(mount)
        assert mount.ready.get('ok'), mount.ready
        self.where = mount.where

    def good(self, request, **words):
        answer = self.nodes[0].ask(request, **words)
        assert answer['ok'], answer
        return answer

    def show(self):
        return self.good('volume-show', volume='v')

    def members(self):
        return set((self.show()['view'] or {}).get('members', ()))

    def wait(self, true, seconds=600):
        end = time.monotonic() + seconds
        while not true():
            assert time.monotonic() < end, 'it takes too long'
            time.sleep(0.02)  # lint: sleep-ok other processes are looked at until they are ready

    def peak(self, node):
        """The most memory that a node's process ever had, in MiB."""
        with open(f'/proc/{node.process.pid}/status', encoding='utf-8') as file:
            return next(int(line.split()[1]) for line in file if line.startswith('VmHWM')) / 1024

    def snapshots(self):
        """How often a node was given a snapshot, because the log did not reach back."""
        return sum(node.log().count('sending a snapshot to') for node in self.nodes)

    def sent(self, node):
        """What a node was sent before it joined, as its primary says."""
        lines = [line for one in self.nodes for line in one.log().splitlines() if f'node {node.number} has caught up' in line]
        words = max(lines).split(': ')[-1].split()  # the latest: each begins with its time
        return {'objects': int(words[0]), 'bytes': int(words[-2])}

    def away(self, node):
        node.end(signal.SIGTERM)
        self.wait(lambda: node.number not in self.members())

    def end(self, keep):
        for mount in self.mounts:
            mount.end()
        for node in self.nodes:
            node.end(signal.SIGKILL)
        if not keep:
            shutil.rmtree(self.top, ignore_errors=True)


class Repairs:
    def __init__(self, cell, calm):
        self.cell, self.calm, self.done = cell, calm, []
        self.paths, self.live, self.whole = [], 0, {}

    def victim(self):
        primary = self.cell.show()['view']['primary']
        return next(node for node in reversed(self.cell.nodes) if node.number != primary)

    def feel_whole(self):
        """What the programs feel while all copies are there."""
        programs = Foreground(f'{self.cell.where}/foreground-whole-{len(self.done)}', self.paths)
        time.sleep(self.calm)  # lint: sleep-ok the time for which the programs are measured
        self.whole = {kind: [took * 1000 for _, took in some] for kind, some in programs.end().items()}

    def repair(self, name, node, before_start=lambda: None):
        """Starts the node, until it is a member again; what was copied, and what the programs felt."""
        programs = Foreground(f'{self.cell.where}/foreground-{name}', self.paths)
        time.sleep(self.calm)  # lint: sleep-ok the time for which the programs are measured without a repair
        before_start()
        began, last, guesses = time.monotonic(), {}, []
        node.start()
        started = time.monotonic()

        def back():
            show = self.cell.show()
            row = next(row for row in show['replicas'] if row['node'] == node.number)
            last.update(row.get('repair') or {})
            if (row.get('repair') or {}).get('left_ms', -1) >= 0:
                guesses.append((time.monotonic(), row['repair']['left_ms'] / 1000))
            return node.number in (show['view'] or {}).get('members', ())
        self.cell.wait(back)
        ended = time.monotonic()
        felt = programs.end()
        last.update(self.cell.sent(node))
        row = {'name': name, 'start': started - began, 'seconds': ended - started, 'objects': last.get('objects', 0),
               'bytes': last.get('bytes', 0), 'load': os.getloadavg()[0], 'peak_mib': [self.cell.peak(one) for one in self.cell.nodes]}
        for kind, some in felt.items():
            for when, low, high in (('whole', 0, 0), ('away', began - self.calm, began), ('during', started, ended)):
                times = [took * 1000 for at, took in some if low <= at < high] if high else self.whole.get(kind, [])
                row[f'{kind}_{when}'] = (len(times), percentile(times, 50), percentile(times, 99), max(times, default=0))
        row['slow'] = sorted(((round((at - started) * 1000), round(took * 1000), kind) for kind, some in felt.items() for at, took in some
                              if at + took >= started), key=lambda one: -one[1])[:6]
        self.done.append(row)
        self.print(row)
        print('    time left, as said / as it was:', *(f'{said:.1f}/{ended - at:.1f} s' for at, said in guesses[::len(guesses) // 6 + 1]), flush=True)
        return row

    def print(self, row):
        rate = row['bytes'] / max(row['seconds'], 1e-3) / 1e6
        print(f'{row["name"]:12} {row["seconds"]:7.2f} s (start {row["start"]:.2f})  {row["objects"]:8} objects '
              f'{row["bytes"] / 1e6:9.1f} MB  {rate:6.1f} MB/s  '
              f'peak MiB {" ".join(f"{mib:.0f}" for mib in row["peak_mib"])}  load {row["load"]:.1f}')
        for kind in ('write', 'read'):
            times = {when: row[f'{kind}_{when}'] for when in ('whole', 'away', 'during')}
            print(f'    {kind:5} p50/p99/max ms ', *(f'{when} {some[1]:.2f}/{some[2]:.2f}/{some[3]:.1f} ({some[0]}) ' for when, some in times.items()),
                  'p99 ratio', *(f'{times["during"][2] / times[when][2]:.2f} ({when})' for when in ('whole', 'away') if times[when][0]), flush=True)
        print('    slowest (ms from the start, took):', *(f'{kind} {at} {took}' for at, took, kind in row['slow']))

    def emptied(self, name, files):
        self.feel_whole()
        node = self.victim()
        self.cell.away(node)
        shutil.rmtree(f'{node.home}/volumes/{self.cell.uuid}/store')
        row = self.repair(name, node)
        row['files'] = files
        print(f'    {files / row["seconds"]:.0f} files/s', flush=True)

    def from_log(self, changes):
        node = self.victim()
        self.cell.away(node)
        fill(f'{self.cell.where}/missed-{changes}', changes // 3, 8)  # create, write, and the time of the folder: three each
        self.repair(f'log {changes}', node)

    def pass_by(self):
        """More than nodes keep of the log is written, and deleted; until that has been reclaimed."""
        for number in range(PASSING_MIB // 64):
            fill_large(f'{self.cell.where}/passing', 64)
            shutil.rmtree(f'{self.cell.where}/passing')
        self.cell.wait(lambda: self.cell.show()['live_bytes'] < self.live + (64 << 20) and self.cell.show()['log_bytes'] < PASSING_MIB << 20)

    def missed(self, share, gone):
        """While a node is away a share (in percent) of the small files is written anew; `gone`: behind more than nodes keep of the log."""
        node = self.victim()
        self.live = self.cell.show()['live_bytes']
        self.cell.away(node)
        if gone:
            self.pass_by()
        step = round(100 / share) if share else 0
        changed = self.paths[::step] if share else []
        for path in changed:
            write_file(path, os.urandom(4096))
        before = self.cell.snapshots()
        row = self.repair(f'{"tree" if gone else "log"} {share} %', node)
        row['changed'] = len(changed)
        if (self.cell.snapshots() > before) != gone:
            print(f'    (the log was {"there" if gone else "gone"})')


class Watch(threading.Thread):
    """The greatest memory of the processes of nodes while it runs, in MiB: all of it, what is their own, and mapped pages of files."""
    FIELDS = ('VmHWM', 'RssAnon', 'RssFile')

    def __init__(self, nodes):
        super().__init__(daemon=True)
        self.nodes, self.peak, self.ended = nodes, {node.name: dict.fromkeys(self.FIELDS, 0) for node in nodes}, threading.Event()
        self.start()

    def run(self):
        while not self.ended.wait(0.02):
            for node in self.nodes:
                try:
                    with open(f'/proc/{node.process.pid}/status', encoding='ascii') as status:
                        for line in status:
                            name = line.split(':')[0]
                            if name in self.FIELDS:
                                self.peak[node.name][name] = max(self.peak[node.name][name], int(line.split()[1]) // 1024)
                except (AttributeError, FileNotFoundError, ProcessLookupError):
                    pass  # it is being killed

    def end(self):
        self.ended.set()
        self.join()
        return self.peak


def many(cell, build, files):
    """A volume of so many small files, of which one replica has nothing: memory of all nodes, also when it is killed half way."""
    for mount in cell.mounts:
        mount.end()
    cell.mounts = []
    for node in cell.nodes:
        node.process.kill()
    for node in cell.nodes:
        node.end(0)
    stores = [f'{node.home}/volumes/{cell.uuid}/store' for node in cell.nodes]
    began = time.monotonic()
    subprocess.run([f'{build}/tests/cell/load', stores[0], '1', str(files)], check=True)
    print(f'{files} files made in {time.monotonic() - began:.0f} s', flush=True)
    for store in stores[1:]:
        shutil.rmtree(store)
    shutil.copytree(stores[0], stores[1])
    watch, lost = Watch(cell.nodes), cell.nodes[2]
    starts = [threading.Thread(target=node.start) for node in cell.nodes]
    began = time.monotonic()
    for start in starts:
        start.start()
    for start in starts:
        start.join()
    print(f'nodes are up after {time.monotonic() - began:.1f} s', flush=True)

    cell.wait(lambda: cell.nodes[0].ask('volume-show', volume='v')['ok'])

    def repair():
        row = next(row for row in cell.show()['replicas'] if row['node'] == lost.number)
        return row.get('repair') or {}
    cell.wait(lambda: repair().get('objects', 0) > files)
    print('half way:', repair(), 'killed', flush=True)
    lost.end(signal.SIGKILL)
    lost.start()
    cell.wait(lambda: cell.members() == {1, 2, 3} and cell.show().get('serves') and not repair())
    took = time.monotonic() - began
    print(f'{files} files: whole after {took:.0f} s, {files / took:.0f} files/s; MiB at most: {watch.end()}', flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--build', default=os.path.join(TOP, 'build'))
    parser.add_argument('--files', type=int, default=30000)
    parser.add_argument('--large-mib', type=int, default=2048)
    parser.add_argument('--only', nargs='*', default=['small', 'log', 'tree', 'large'])
    parser.add_argument('--shares', type=int, nargs='*', default=[1, 10, 100], help='of the small files, in percent, that are missed')
    parser.add_argument('--many', type=int, metavar='N', help='only this: a volume of N small files, and the memory of nodes that repair it')
    parser.add_argument('--repeats', type=int, default=1)
    parser.add_argument('--calm', type=float, default=4, help='seconds without a repair, to compare with')
    parser.add_argument('--dir', help='where the nodes keep their files (default: the folder for temporary files)')
    parser.add_argument('--json')
    parser.add_argument('--keep', action='store_true')
    options = parser.parse_args()
    if os.geteuid() != 0 or not os.path.exists('/dev/fuse'):
        sys.exit('repair.py: needs root and /dev/fuse')
    cell = Cell(os.path.abspath(options.build), options.dir)
    repairs = Repairs(cell, options.calm)
    try:
        cell.begin()
        if options.many:
            many(cell, os.path.abspath(options.build), options.many)
            return
        took = fill(f'{cell.where}/small', options.files)
        repairs.paths = [f'{cell.where}/small/{worker}/{number}' for number in range(options.files // 24) for worker in range(24)]
        print(f'{options.files} files made in {took:.1f} s; load {os.getloadavg()[0]:.1f}', flush=True)
        if 'small' in options.only:
            for _ in range(options.repeats):
                repairs.emptied('small', options.files)
        for gone in (False, True):
            for share in options.shares if ('tree' if gone else 'log') in options.only else ():
                repairs.missed(share, gone)
        if 'large' in options.only:
            fill_large(f'{cell.where}/large', options.large_mib)
            repairs.emptied('large', options.files)
    finally:
        if options.keep:
            print('kept:', cell.top)
        cell.end(options.keep)
    if options.json:
        with open(options.json, 'w', encoding='utf-8') as file:
            json.dump(repairs.done, file, indent=1)


if __name__ == '__main__':
    main()
