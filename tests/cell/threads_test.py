#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The threads of a node: busy volumes get their own, and chunk data has its own connections.

PACTFS_SOAK=1 adds each thread's share of the processor time, and a cell that does a little of everything while every volume has its
thread. tests/tools/thread_sanitizer.py runs that one under ThreadSanitizer.
"""
import collections
import glob
import os
import signal
import subprocess
import sys
import unittest.mock

from harness import cell
from chunk_repair_test import SOAK, Repairing
from chunks_test import write
from harness.cell import PACTFS, Writer
from queues_test import queue_bytes

VARIABLE = 'PACTFS_VOLUME_LOOPS'
LOAD = '''
import itertools, os, sys
where, size = sys.argv[1], int(sys.argv[2])
data = os.urandom(size)
for number in itertools.count():
    with open(f'{where}/{number % 16}', 'wb') as file:
        file.write(data)
        os.fsync(file.fileno())
'''
STREAM = '''
import os, sys
file = os.open(f'{sys.argv[1]}/stream{os.getpid()}', os.O_CREAT | os.O_RDWR)
while True:
    data = os.urandom(8 << 20)
    os.pwrite(file, data, 0)
    os.fsync(file)
    os.posix_fadvise(file, 0, 0, os.POSIX_FADV_DONTNEED)
    assert os.pread(file, len(data), 0) == data
'''


def processor_ns(node):
    """By the name and ID of each thread."""
    found = collections.Counter()
    for task in glob.glob(f'/proc/{node.process.pid}/task/*'):
        try:
            with open(f'{task}/comm', encoding='ascii') as name, open(f'{task}/schedstat', encoding='ascii') as times:
                found[name.read().strip(), os.path.basename(task)] = int(times.read().split()[0])
        except (FileNotFoundError, ProcessLookupError):
            pass  # an idle worker has ended
    return found


def threads(node, name):
    return sum(one == name for one, _ in processor_ns(node))


class Threads(Repairing):
    def policy(self, value):
        """For the nodes that start from now on."""
        self.enterContext(unittest.mock.patch.dict(os.environ, {VARIABLE: value}))

    def mounted(self, name, *keys):
        self.pactfs(self.nodes[0], 'volume', 'create', name, *keys, f'replicas={len(self.nodes)}')
        self.wait_for('all members', lambda: len(self.members(name)) == len(self.nodes))
        return self.mount(self.nodes[0], name).where

    def writer(self, where):
        writer = Writer(where)
        writer.start()
        self.addCleanup(writer.ended.set)
        return writer

    def go_on(self, writers):
        goals = [len(writer.acknowledged) + 20 for writer in writers]
        self.wait_for('more files', lambda: all(len(writer.acknowledged) >= goal for writer, goal in zip(writers, goals)))

    def finish(self, writers):
        for writer in writers:
            writer.ended.set()
        for writer in writers:
            writer.join(cell.PATIENCE_S)
            self.assertFalse(writer.is_alive(), 'a write does not end')
            self.assertEqual(writer.errors, [])

    def assert_has_files(self, node, volume, writer):
        where = self.mount(node, volume).where
        for name in writer.acknowledged[-50:]:
            with open(os.path.join(where, name), 'rb') as file:
                self.assertEqual(file.read(), name.encode())


class Busy(Threads):
    def test_busy_volumes_get_threads(self):
        self.policy('auto')
        self.cell_on_disks(2, 400)
        places = [self.mounted('v', 'data=chunks'), self.mounted('w')]
        write(f'{places[0]}/file', 0, 28)
        self.wait_for('a chunk on each node', lambda: all(self.copies(node) for node in self.nodes))
        for node in self.nodes:
            self.assertTrue(self.good(node, 'status')['traffic']['data_connections'])

        writers = [self.writer(where) for where in places]
        self.wait_for('two volume loops', lambda: any(threads(node, 'volume-loop') == 2 for node in self.nodes))
        self.go_on(writers)
        self.move('w', 3 - self.good(self.nodes[0], 'volume-show', volume='w')['view']['primary'])
        self.go_on(writers)
        self.finish(writers)
        self.assert_reads(28)
        self.assert_has_files(self.nodes[1], 'w', writers[1])

    def test_a_wrong_policy_is_refused(self):
        self.policy('sometimes')
        node = cell.Node(self.top, 'a')
        self.tool('init', node.home, node.address, 'a')
        done = subprocess.run([PACTFS, 'serve', node.home], capture_output=True, text=True, timeout=cell.PATIENCE_S, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn('auto, always or never', done.stderr)


@SOAK
class Shares(Threads):
    def largest_share(self, size, *keys):
        """Of any thread of any node, in percent, while two volumes with the same primary get synced files of that size."""
        self.cell_on_disks(3, 3000)
        for name in 'vw':
            where = self.mounted(name, *keys)
            self.move(name, 1)
            load = subprocess.Popen([sys.executable, '-c', LOAD, where, str(size)])
            self.addCleanup(load.wait)
            self.addCleanup(load.kill)

        def spend(seconds):
            before = [processor_ns(node) for node in self.nodes]
            self.wait_for('the load', lambda: (processor_ns(self.nodes[0]) - before[0]).total() > seconds * 1e9)
            return [processor_ns(node) - was for node, was in zip(self.nodes, before)]
        spend(1)
        shares = [[(name, round(100 * ns / spent.total())) for (name, _), ns in spent.most_common(5)] for spent in spend(2)]
        print(f'files of {size} bytes', *keys, *shares, sep='\n  ')
        return max(node[0][1] for node in shares)

    def test_small_files(self):
        self.assertLessEqual(self.largest_share(4096), 60)

    def test_large_files(self):
        self.assertLessEqual(self.largest_share(8 << 20), 60)

    def test_large_files_in_chunks(self):
        self.assertLessEqual(self.largest_share(32 << 20, 'data=chunks'), 60)


@SOAK
class Everything(Threads):
    def stream(self, where):
        process = subprocess.Popen([sys.executable, '-c', STREAM, where])
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def test_under_load(self):
        self.policy('always')
        self.cell_on_disks(3, 600)
        first = self.nodes[0]
        volumes = {'v': ['data=chunks', 'failover=5s'], 'w': ['replicate=quorum', 'failover=5s'], 'x': ['preset=edge']}
        places = [self.mounted(name, *keys) for name, keys in volumes.items()]
        writers = [self.writer(where) for where in places]
        write(f'{places[0]}/file', 0, 44)
        self.wait_for('chunks', lambda: all(self.copies(node) for node in self.nodes))
        write(f'{places[1]}/large', 0, 24)
        streams = [self.stream(where) for where in 2 * places[:2]]
        self.wait_for('a second FUSE queue', lambda: queue_bytes(self.mounts[1].process.pid))
        for node in self.nodes:
            self.wait_for('an I/O thread', lambda node=node: threads(node, 'tls-io'))
        self.pactfs(first, 'disk', 'add', self.disk('second', 4000))
        for node in self.nodes:
            self.assertEqual(threads(node, 'volume-loop'), 3)
            self.good(node, 'log', slow='1ms')
            for request in ('top', 'metrics', 'status'):
                self.good(node, request)
        self.go_on(writers)
        for node in self.nodes:
            self.good(node, 'log', slow='off')
        self.move('v', 2)
        for stream in streams:
            self.assertIsNone(stream.poll(), 'a large file was not read as it was written')
            stream.kill()
            stream.wait()
        self.pactfs(first, 'snapshot', 'create', 'v', 's')
        self.pactfs(first, 'scrub', 'v')
        self.pactfs(first, 'clean', 'w')
        self.pactfs(first, 'volume', 'set', 'v', 'least=1')  # restarts its replica managers
        self.go_on(writers)
        self.nodes[1].end(signal.SIGKILL)
        self.go_on(writers)
        self.nodes[1].start()
        self.wait_for('all members', lambda: len(self.members('v')) == 3)
        self.finish(writers)
        self.assert_reads(44)
        self.assert_has_files(self.nodes[2], 'w', writers[1])
        for mount in self.mounts:
            self.assertEqual(mount.end(), 0)
        for node in self.nodes:
            self.assertEqual(node.end(signal.SIGTERM), 0)


if __name__ == '__main__':
    cell.main()
