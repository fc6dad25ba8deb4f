#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What it costs a laptop to take many files along: a cell of one node and the laptop, in network namespaces, with real mounts.

  bench/taken.py [--files N] [--bytes N] [--changes N] [--dir DIR] [--json FILE] [--keep]

Fills a volume with N files in directories of 1,000, takes it along, cuts the laptop off, walks all files there, reads and changes some while
others do so, too, and brings it back; then once more after so long that the node's log is gone; and mounts it again. After each step: how
long it took, and the memory of the mount's process on the laptop and of the node: the most since the step before, and at rest. A cell with
1,000 files goes through the same first; what N files take beyond that, divided by their number, is the cost of one. Needs root.
"""
import argparse
import json
import os
import random
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), 'tests'))
from harness import machines  # noqa: E402

FEW = 1000
PER_FOLDER = 1000
WORKERS = 16
KIB, MIB = 1 << 10, 1 << 20
LOG_MIB = 600  # more than a node keeps for a machine that is away
LONGEST_S = 7200
FIELDS = ('VmHWM', 'VmRSS', 'RssAnon', 'RssFile')


def memory(pid):
    """In bytes; from now on VmHWM, the most there was, begins anew."""
    found = {}
    with open(f'/proc/{pid}/status', encoding='ascii') as status:
        for line in status:
            name, _, value = line.partition(':')
            if name in FIELDS:
                found[name] = int(value.split()[0]) * KIB
    with open(f'/proc/{pid}/clear_refs', 'w', encoding='ascii') as clear:
        clear.write('5')
    return found


def on_disk(folder):
    done = subprocess.run(['du', '-s', '--block-size=1', folder], check=False, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
    return int(done.stdout.split()[0])


def contents(number, size):
    return (b'%d ' % number * (size // 2 + 1))[:size]


def write(path, data):
    with open(path, 'wb', buffering=0) as file:
        file.write(data)


def together(work):
    """By several processes at once, each of which is told its number."""
    children = []
    for number in range(WORKERS):
        child = os.fork()
        if child == 0:
            code = 1
            try:
                work(number)
                code = 0
            finally:
                os._exit(code)
        children.append(child)
    if any([os.waitpid(child, 0)[1] for child in children]):
        sys.exit(f'{work.__name__}: it failed')


class Journey:
    """One volume, and what becomes of it."""

    def __init__(self, cell, name, files, options):
        self.node, self.laptop = cell
        self.name, self.files, self.options = name, files, options
        self.random = random.Random(1)
        self.steps = {}
        self.node.run('volume', 'create', name, '--contract', 'offline', 'replicas=2', '--home', self.node.home)
        self.there = self.node.mount(name, f'{name}-there')
        memory(self.node.pid)

    def step(self, name, work):
        began = time.monotonic()
        work()
        took = time.monotonic() - began
        one = {'seconds': took, 'node': memory(self.node.pid)}
        if hasattr(self, 'agent'):
            one['laptop'] = memory(self.agent)
        self.steps[name] = one
        print(f'{self.name:5} {name:8} {took:8.1f} s', *(f'   {who}: most {one[who]["VmHWM"] / 1e6:.1f}, at rest {one[who]["VmRSS"] / 1e6:.1f}, '
              f'of it anonymous {one[who]["RssAnon"] / 1e6:.1f} MB' for who in ('laptop', 'node') if who in one), flush=True)

    def path(self, top, number):
        return f'{top}/{number // PER_FOLDER}/{number}'

    def folders(self, first):
        return range(first, -(-self.files // PER_FOLDER), WORKERS)

    def fill(self):
        def write_some(first):
            for folder in self.folders(first):
                os.mkdir(f'{self.there}/{folder}')
                for number in range(folder * PER_FOLDER, min(self.files, (folder + 1) * PER_FOLDER)):
                    write(self.path(self.there, number), contents(number, self.options.bytes))

        together(write_some)
        subprocess.run(['sync', '-f', self.there], check=True)

    def taken(self):
        return next(one for one in self.laptop.json('hoard', 'list')['taken'] if one['volume'] == self.name)

    def until_safe(self):
        machines.until('the copy has everything', lambda: self.taken().get('safe'), LONGEST_S)

    def take(self):
        self.laptop.run('hoard', 'create', self.name, '--home', self.laptop.home, timeout=LONGEST_S)
        self.until_safe()

    def cut(self):
        self.laptop.cut()
        machines.until('the laptop works alone', lambda: os.listdir(self.here) is not None and self.taken()['state'] == 'alone')

    def walk(self):
        def look_at_some(first):
            for folder in self.folders(first):
                done = subprocess.run(['find', f'{self.here}/{folder}', '-type', 'f', '-size', '-1000k'], check=True, stdout=subprocess.PIPE)
                assert done.stdout.count(b'\n') == min(PER_FOLDER, self.files - folder * PER_FOLDER)

        together(look_at_some)

    def some(self):
        return self.random.sample(range(self.files), min(self.options.changes, self.files) // 2)

    def read(self):
        for number in self.some():
            with open(self.path(self.here, number), 'rb') as file:
                if file.read() != contents(number, self.options.bytes):
                    sys.exit(f'{file.name} has other contents')

    def change(self):
        """One half are files that there were, the other half ones that there were not."""
        self.changed = self.some()
        for number in self.changed:
            write(self.path(self.here, number), b'changed')
            write(self.path(self.here, number) + '.more', b'made')

        for number in self.some():
            write(self.path(self.there, number) + '.others', b'made')

    def come_back(self):
        self.laptop.heal_network()
        self.until_safe()

    def come_back_late(self):
        """The node's log does not reach back so far: its replica and the copy are compared."""
        self.cut()
        with open(f'{self.there}/large', 'wb') as file:
            for _ in range(LOG_MIB):
                file.write(os.urandom(MIB))
            os.fsync(file.fileno())
        os.unlink(f'{self.there}/large')
        self.change()
        self.come_back()

    def start(self):
        """As after a boot."""
        self.laptop.umount(self.here, LONGEST_S)
        self.mount()
        os.stat(self.path(self.here, 0))

    def mount(self):
        self.here = self.laptop.mount(self.name, f'{self.name}-here')
        self.agent = self.laptop.agents(self.here)[0]

    def check(self):
        for number in self.changed:
            for path, wanted in ((self.path(self.there, number), b'changed'), (self.path(self.there, number) + '.more', b'made')):
                with open(path, 'rb') as file:
                    if file.read() != wanted:
                        sys.exit(f'{path} is not as the laptop left it')

    def run(self):
        self.step('fill', self.fill)
        self.step('mount', self.mount)
        before = on_disk(self.laptop.home)
        self.step('take', self.take)
        self.disk = on_disk(self.laptop.home) - before
        for name, work in (('cut', self.cut), ('walk', self.walk), ('read', self.read), ('change', self.change), ('return', self.come_back),
                           ('late', self.come_back_late), ('start', self.start)):
            self.step(name, work)
        self.check()
        self.laptop.umount(self.here, LONGEST_S)
        self.node.umount(self.there, LONGEST_S)
        return self


def compare(few, many):
    """What one more file costs, in bytes."""
    more = many.files - few.files
    print(f'\nfor each of {many.files} files, beyond what {few.files} take: {(many.disk - few.disk) / more:.0f} bytes on the disk of the laptop; of memory')
    for who in ('laptop', 'node'):
        for name, one in many.steps.items():
            if who in one:
                most, rest, own = ((one[who][field] - few.steps[name][who][field]) / more for field in ('VmHWM', 'VmRSS', 'RssAnon'))
                print(f'  {who:6} {name:8} most {most:6.0f}   at rest {rest:6.0f}   of it anonymous {own:6.0f}')


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--files', type=int, default=1_000_000)
    parser.add_argument('--bytes', type=int, default=100, help='in each file')
    parser.add_argument('--changes', type=int, default=4000, help='made while the laptop is cut off')
    parser.add_argument('--dir', help='where the machines have their disks')
    parser.add_argument('--json', help='the figures as a file')
    parser.add_argument('--keep', action='store_true', help='leave the folder there')
    options = parser.parse_args()
    why = machines.why_not()
    if why:
        sys.exit(why)
    done = []
    for name, files in (('few', FEW), ('many', options.files)):
        with machines.Machines(options.keep, options.dir) as world:
            (node,), (laptop,) = world.cell(1, clients=1)
            done.append(Journey((node, laptop), name, files, options).run())
    few, many = done
    compare(few, many)
    if options.json:
        with open(options.json, 'w', encoding='utf-8') as file:
            json.dump({one.name: {'files': one.files, 'disk': one.disk, 'steps': one.steps} for one in (few, many)}, file, indent=2)


if __name__ == '__main__':
    main()
