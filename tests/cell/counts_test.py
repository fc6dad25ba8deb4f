#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Counts what everyday workloads cost on each preset, and fails if a count exceeds that in counts.tsv by a tenth.

  counts_test.py [Counts.test_PRESET]     compare
  RECORD=1 counts_test.py [...]           write the counts into counts.tsv
  RECORD=higher counts_test.py [...]      only raise them; on a busy machine, this finds those that depend on a timeout

Heartbeats, renewals and short-lived names depend on the clock, and so does what a preset sends or commits together. So a count may also
grow with the time that passed, at the highest rate that the timers allow. A slow machine is judged more mildly, and never fails for its speed.
"""
import contextlib
import math
import os
import random
import re
import time

import harness
from harness import site

PINS = os.path.join(os.path.dirname(os.path.abspath(__file__)), 'counts.tsv')
PRESETS = ('local', 'strong', 'large', 'mirror', 'fast-read', 'config', 'offline', 'edge', 'calendar', 'vm', 'bft')
FILES, PAGE, MIB = 100, 4096, 1 << 20
PHOTOS, PHOTO = 40, 400_000
OLD_S = 2.2  # the kernel caches a file only when it has not changed for two seconds
# For each count, what may be added: always, for each second of the measurement, and for each second of the workload itself.
SLACK = {'fuse': (6, 0, 100), 'waits': (4, 0, 10), 'messages': (60, 300, 0), 'link_bytes': (32768, 200000, 0), 'records': (12, 12, 0),
         'disk_bytes': (8192, 8192, 0)}
# The other presets gather changes, and may begin a batch every 2 ms. That has a record and an acknowledgement at each replica.
UNBATCHED = ('local', 'fast-read', 'config', 'vm')
BATCHES_PER_SECOND = 500
AGREEMENT = 4  # on bft, a batch takes about 55 signed messages
# Replicas that gossip may pass an update on only in a later round, so their logs must stand still for several.
STILL_S = {'edge': 0.8, 'calendar': 0.8}
PER_BATCH = {'messages': 14, 'link_bytes': 4000, 'records': 3, 'disk_bytes': 3 * (PAGE + 500)}


@contextlib.contextmanager
def opened(name, flags, directory):
    """Relative to a descriptor, a call looks up one name only."""
    fd = os.open(name, flags, 0o644, dir_fd=directory)
    try:
        yield fd
    finally:
        os.close(fd)


def put(directory, name, size):
    with opened(name, os.O_WRONLY | os.O_CREAT | os.O_EXCL, directory) as fd:
        for at in range(0, size, MIB):
            os.write(fd, random.Random(at).randbytes(min(MIB, size - at)))
        os.utime(fd, (1, 1))


def read(directory, name):
    with opened(name, os.O_RDONLY, directory) as fd:
        while os.read(fd, MIB):
            pass


def write_pages(directory, name, pages):
    with opened(name, os.O_WRONLY, directory) as fd:
        for page in pages:
            os.pwrite(fd, b'x' * PAGE, page * PAGE)
        os.fsync(fd)


# --- what another mount has left in each workload's directory ---

def small_files(directory):
    for number in range(FILES):
        put(directory, f'f{number}', 3000)


def large_file(directory):
    put(directory, 'file', 4 * MIB)


def sparse_file(directory):
    large_file(directory)
    with opened('file', os.O_WRONLY, directory) as fd:
        os.ftruncate(fd, 1024 * MIB)


def aged_file(directory):
    large_file(directory)
    write_pages(directory, 'file', range(0, 1024, 4))


def photos(directory):
    for number in range(PHOTOS):
        put(directory, f'{number:03}.jpg', PHOTO)


def nothing(_):
    pass


# --- the workloads ---

def unpack(directory):
    small_files(directory)
    os.fsync(directory)


def list_long(directory):
    for entry in os.scandir(directory):
        entry.stat()


def read_small(directory):
    for number in range(FILES):
        read(directory, f'f{number}')


def remove(directory):
    for name in os.listdir(directory):
        os.unlink(name, dir_fd=directory)
    os.fsync(directory)


def save(directory):
    for _ in range(FILES // 2):
        with opened('new', os.O_WRONLY | os.O_CREAT | os.O_EXCL, directory) as fd:
            os.write(fd, b'x' * 3000)
            os.fsync(fd)
        os.rename('new', 'file', src_dir_fd=directory, dst_dir_fd=directory)
    os.fsync(directory)


def append(directory):
    with opened('log', os.O_WRONLY | os.O_CREAT | os.O_APPEND, directory) as fd:
        for _ in range(3 * FILES):
            os.write(fd, b'line')
        os.fsync(fd)


def write_large(directory):
    large_file(directory)
    write_pages(directory, 'file', [])


def dd(block):
    def work(directory):
        data = random.Random(block).randbytes(block)
        with opened('file', os.O_WRONLY | os.O_CREAT | os.O_EXCL, directory) as fd:
            for _ in range(4 * MIB // block):
                os.write(fd, data)
            os.fsync(fd)
    return work


def cat(directory, names, most=math.inf):
    """In the blocks of cat(1). Unless a file was read ahead, each block or two is a round trip."""
    for name in names:
        with opened(name, os.O_RDONLY, directory) as fd:
            while os.read(fd, min(most, 128 << 10)) and most == math.inf:
                pass


def cat_all(directory):
    cat(directory, sorted(os.listdir(directory)))


def cat_some(directory):
    cat(directory, random.Random(1).sample(sorted(os.listdir(directory)), PHOTOS // 4))


def read_headers(directory):
    cat(directory, sorted(os.listdir(directory)), PAGE)


def read_large(directory):
    read(directory, 'file')


def overwrite(directory):
    write_pages(directory, 'file', random.Random(1).sample(range(1024), FILES))


def fill_holes(directory):
    write_pages(directory, 'file', random.Random(1).sample(range(256 * 1024), FILES))


def fill_preallocated(directory):
    with opened('file', os.O_WRONLY, directory) as fd:
        os.ftruncate(fd, 8 * MIB)
    write_pages(directory, 'file', range(1024, 1024 + 2 * FILES, 2))


# Name, what is there, what the mount does before it is counted, and the workload.
WORKLOADS = (('unpack', nothing, nothing, unpack),
             ('list', small_files, nothing, list_long),
             ('read-small', small_files, nothing, read_small),
             ('reread-small', small_files, read_small, read_small),
             ('append', nothing, nothing, append),
             ('write-large', nothing, nothing, write_large),
             ('read-large', large_file, nothing, read_large),
             ('read-aged', aged_file, nothing, read_large),
             ('overwrite-old', large_file, nothing, overwrite),
             ('fill-holes', sparse_file, nothing, fill_holes),
             ('fill-preallocated', large_file, nothing, fill_preallocated),
             ('save', nothing, nothing, save),
             ('remove', small_files, nothing, remove))
# Only where writes are joined and data is stored once. Elsewhere so much data starts the cleaner, whose writes would count for any workload.
STREAMING = ('strong', 'large', 'offline')
STREAMS = (('dd-8k', nothing, nothing, dd(8 << 10)),
           ('dd-64k', nothing, nothing, dd(64 << 10)),
           ('cat-medium', photos, nothing, cat_all),
           ('cat-at-random', photos, nothing, cat_some),
           ('read-headers', photos, nothing, read_headers))
# From this workload on, files are removed. A primary reclaims each with a record, after two seconds at the earliest.
REMOVING, REMOVED, RECLAIMED_AFTER_S = 'save', FILES + FILES // 2, 2


def read_pins():
    with open(PINS, encoding='ascii') as file:
        rows = [line.split() for line in file if not line.startswith('#')]
    return {(preset, workload): dict(zip(SLACK, map(int, counts))) for preset, workload, *counts in rows}


def write_pins(pins):
    with open(PINS, 'w', encoding='ascii') as file:
        print('# preset', 'workload', *SLACK, sep='\t', file=file)
        for key in sorted(pins):
            print(*key, *pins[key].values(), sep='\t', file=file)


def series(metrics, name):
    return [float(value) for value in re.findall(rf'^pactfs_{name}\S* (\S+)$', metrics, re.M)]


def allowed(preset, count, pinned, measured_s, worked_s, reclaimed):
    always, measuring, working = SLACK[count]
    if preset not in UNBATCHED:
        working += BATCHES_PER_SECOND * PER_BATCH.get(count, 0) * (AGREEMENT if preset == 'bft' else 1)
    return 1.1 * pinned + always + measured_s * measuring + worked_s * working + reclaimed * PER_BATCH.get(count, 0)


class Counts(site.Case):
    def begin(self, preset):
        if preset == 'local':
            self.nodes = [self.machine('alone')]
        else:
            self.nodes = self.cell(4 if preset == 'bft' else 3)
            self.nodes[0].create('v', '--contract', preset)
        self.client, self.is_local, self.still_s = self.nodes[0], preset == 'local', STILL_S.get(preset, 0)
        self.workloads = (*WORKLOADS[:-2], *(STREAMS if preset in STREAMING else ()), *WORKLOADS[-2:])  # the last two remove files

    @contextlib.contextmanager
    def new_mount(self):
        where = self.path('mount')
        if self.is_local:
            self.client.up('--mount', where)
            yield where
            self.client.down()
        else:
            yield self.client.mount('v', where=where)
            self.client.umount(where)

    def counts(self):
        metrics = ''.join(node.run('metrics').stdout for node in self.nodes)
        total = lambda name: int(sum(series(metrics, name)))
        return {'fuse': total('mount_kernel_requests_total'),
                'waits': total('mount_remote_operations_total'),
                'messages': total('node_messages_total'),
                'link_bytes': total('node_network_bytes_total'),
                'records': total('store_commits_total'),
                'disk_bytes': total('store_appended_bytes_total') + sum(map(os.path.getsize, site.chunk_files(*(n.home for n in self.nodes))))}

    def settled_counts(self):
        """Replicas that gossip, and the reclamation of removed files, go on after the workload."""
        last, changed = self.counts(), time.monotonic()

        def stands():
            nonlocal last, changed
            before, last = last, self.counts()
            if last['records'] != before['records']:
                changed = time.monotonic()
                return False
            return time.monotonic() - changed >= self.still_s
        self.wait_for('the replicas to stand still', stands)
        return last

    def measure(self, work, directory):
        """The counts, the seconds that they cover, and those of the workload alone."""
        began = time.monotonic()
        before = self.counts()
        working = time.monotonic()
        work(directory)
        worked = time.monotonic() - working
        after = self.settled_counts()
        return {count: after[count] - before[count] for count in SLACK}, time.monotonic() - began, worked

    def run_workloads(self):
        """For each: what measure() returns, and how many files the primary may have reclaimed meanwhile."""
        found, removing = {}, math.inf
        with self.new_mount() as where:
            for name, prepare, _, _ in self.workloads:
                os.makedirs(f'{where}/{name}')
                with opened(f'{where}/{name}', os.O_RDONLY, None) as directory:
                    prepare(directory)
            prepared = time.monotonic()
        self.wait_for('the files to be old', lambda: time.monotonic() - prepared > OLD_S)
        with self.new_mount() as where:
            self.settled_counts()
            for name, _, warm_up, work in self.workloads:
                with opened(f'{where}/{name}', os.O_RDONLY, None) as directory:
                    warm_up(directory)
                    if name == REMOVING:
                        removing = time.monotonic()
                    counted = self.measure(work, directory)
                    found[name] = *counted, REMOVED if time.monotonic() - removing > RECLAIMED_AFTER_S else 0
        return found

    def check(self, preset):
        self.begin(preset)
        found, pins = self.run_workloads(), read_pins()
        if os.environ.get('RECORD'):
            for name, (counts, *_) in found.items():
                least = pins[preset, name] if os.environ['RECORD'] == 'higher' else counts
                pins[preset, name] = {count: max(value, least[count]) for count, value in counts.items()}
            write_pins(pins)
        risen = []
        for name, (counts, seconds, worked, reclaimed) in found.items():
            print(preset, name, *counts.values(), f'{seconds:.2f} {worked:.3f}')
            for count, value in counts.items():
                if value > allowed(preset, count, pins[preset, name][count], seconds, worked, reclaimed):
                    risen.append(f'{name}: {count} rose from {pins[preset, name][count]} to {value}, in {worked:.3f} of {seconds:.2f} s')
        self.assertFalse(risen, '\n' + '\n'.join(risen))


for _preset in PRESETS:
    setattr(Counts, 'test_' + _preset.replace('-', '_'), lambda self, preset=_preset: self.check(preset))

if __name__ == '__main__':
    harness.main()
