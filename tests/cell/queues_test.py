#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A mount's FUSE queues: concurrent large appends and reads use several threads, and survive crashes of the mount's process."""
import collections
import glob
import os
import random
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from harness import case, site
from harness.processes import text_of, until

RECORD = 700 << 10  # so some reads span two pieces of the read-ahead
RECORDS = 12


def queue_bytes(pid):
    """What the threads of the queues have read (rchar) and written (wchar)."""
    total = collections.Counter()
    for task in glob.glob(f'/proc/{pid}/task/*'):
        if text_of(f'{task}/comm').strip() == 'pactfs-queue':
            total.update({name: int(count) for name, count in (line.split(': ') for line in text_of(f'{task}/io').splitlines())})
    return +total


def append_and_read(path, enough):
    records = [random.Random(f'{os.path.basename(path)}{number}').randbytes(RECORD) for number in range(RECORDS)]
    while True:
        with open(path, 'ab+', buffering=0) as file:
            file.truncate(0)
            for record in records:
                assert file.write(record) == RECORD
            os.fsync(file.fileno())
            file.seek(0)
            for number, record in enumerate([*records, b'']):
                assert file.read(RECORD) == record, f'record {number} of {path}'
        if enough.is_set():
            return


@unittest.skipIf(len(os.sched_getaffinity(0)) < 2 or not os.path.exists('/proc/self/io'), 'needs two processors and I/O accounting')
class Queues(site.Case):
    def test_concurrent_streams(self):
        node = self.machine('n1').init()
        node.run('volume', 'create', 'v', 'replicas=2')
        where, enough = node.mount('v'), threading.Event()

        def both_directions():
            copied = queue_bytes(*node.mount_pids(where))
            return min(copied['rchar'], copied['wchar']) > 2 * RECORD or any(stream.done() for stream in streams)
        with ThreadPoolExecutor(6) as pool:
            streams = [pool.submit(append_and_read, f'{where}/{number}', enough) for number in range(6)]
            try:
                for _ in range(50 if os.environ.get('PACTFS_SOAK') else 2):
                    until('a queue has copied requests and replies', both_directions)
                    node.crash_mount(where)
            finally:
                enough.set()
            for stream in streams:
                stream.result()


if __name__ == '__main__':
    case.main()
