#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Mounts that exchange data with chunk servers, and record append, on a real cell.

PACTFS_SOAK=1 appends more, with write-back too, and kills every node several times.
"""
import mmap
import os
import random
import signal
import struct
import subprocess
import threading
import types
from concurrent.futures import ThreadPoolExecutor

from harness import cell
from chunk_repair_test import SOAK, Repairing
from chunks_test import MIB, NOISE, piece, write

APPENDERS = 16
HEAD = struct.Struct('<III')  # appender, number, length


def record(appender, number, length):
    return HEAD.pack(appender, number, length) + NOISE[(appender * 251 + number) % 4096:][:length - HEAD.size]


class Appenders:
    """Programs that append to one file. Each record takes a ticket, which bounds the file."""

    def __init__(self, paths, largest):
        self.tickets, self.appended = threading.Semaphore(0), threading.Semaphore(0)
        self.ends, self.largest = False, largest
        self.pool = ThreadPoolExecutor(APPENDERS)
        self.runs = [self.pool.submit(self.run, number, paths[number % len(paths)]) for number in range(APPENDERS)]

    def run(self, appender, path):
        """The lengths of its records, each of which was acknowledged."""
        chance, lengths = random.Random(appender), []
        with open(path, 'ab', buffering=0) as file, mmap.mmap(-1, MIB) as aligned:  # some kernels split 1 MiB that is not aligned
            while self.tickets.acquire() and not self.ends:
                length = chance.choice([chance.randint(HEAD.size, 9000), chance.randint(65536, self.largest), self.largest])
                aligned[:length] = record(appender, len(lengths), length)
                with memoryview(aligned) as view:
                    assert file.write(view[:length]) == length
                lengths.append(length)
                self.appended.release()
            os.fsync(file.fileno())
        return lengths

    def append(self, count, meanwhile=lambda: None):
        """`meanwhile` runs when a quarter of the records are there."""
        self.tickets.release(count)
        for done in range(count):
            if done == count // 4:
                meanwhile()
            if not self.appended.acquire(timeout=cell.PATIENCE_S):
                raise TimeoutError([run.exception() for run in self.runs if run.done()])

    def end(self):
        self.ends = True
        self.tickets.release(APPENDERS)
        self.pool.shutdown(wait=False)


class Direct(Repairing):
    def client(self, name, role='client', **words):
        """A mount on a machine that is no node."""
        home = os.path.join(self.top, name)
        self.tool('join', home, self.invite(role, **words), '-', name)
        return self.mount(types.SimpleNamespace(home=home))

    def offered(self, mount):
        """Until the primary has told the mount that it may write directly."""
        probe = os.path.join(mount.where, 'probe')
        self.wait_for('a direct write', lambda: write(probe, 0, 1) or mount.status()['direct_bytes_written'])
        os.unlink(probe)
        return mount

    def assert_records(self, path, lengths):
        """The file is exactly the acknowledged records, whole, and those of each appender in order."""
        found = [0] * APPENDERS
        with open(path, 'rb', buffering=MIB) as file:
            while head := file.read(HEAD.size):
                appender, number, length = HEAD.unpack(head)
                self.assertEqual((number, length), (found[appender], lengths[appender][number]))
                self.assertTrue(head + file.read(length - HEAD.size) == record(appender, number, length))
                found[appender] += 1
        self.assertEqual(found, list(map(len, lengths)))

    def append_under_kills(self, mounts, victims, count, largest):
        appenders = Appenders([os.path.join(mount.where, 'records') for mount in mounts], largest)
        self.addCleanup(appenders.end)
        for victim in victims:
            appenders.append(count, lambda node=victim: node.end(signal.SIGKILL))
            if len(victims) > 1:
                victim.start()
                self.wait_for('it has heard from the registry', lambda node=victim: node.ask('volume-show', volume='v')['ok'])
                self.wait_for('three members', lambda: len(self.members('v')) == 3)
        appenders.end()
        lengths = [run.result(cell.PATIENCE_S) for run in appenders.runs]
        self.assert_records(os.path.join(mounts[0].where, 'records'), lengths)
        sums = {key: sum(mount.status()[key] for mount in mounts) for key in ('direct_bytes_written', 'direct_fallbacks', 'sessions_begun')}
        print(f'{sum(map(len, lengths))} records, {sum(map(sum, lengths))} bytes, {len(victims)} kills; {sums}')
        self.assertEqual(sums['sessions_begun'], len(mounts))
        return sums

    def test_who_goes_direct_and_records_under_a_kill(self):
        self.cell_on_disks(4, 512)
        first = self.nodes[0]
        path = self.create('guests=read')
        writer = self.offered(self.mounts[0])
        before = writer.status()
        write(path, 0, 4)
        self.assertEqual(writer.status()['direct_bytes_written'] - before['direct_bytes_written'], 4 * MIB)
        with open(path, 'r+b', buffering=0) as file:
            os.pwrite(file.fileno(), piece(1)[777:] + piece(2)[:555], MIB + 777)
        os.chmod(path, 0o644)
        reader = self.client('reader')
        self.assert_holds(os.path.join(reader.where, 'file'), 4)
        self.assertGreaterEqual(reader.status()['direct_bytes_read'], 4 * MIB - 8192)
        self.assertEqual(reader.status()['direct_fallbacks'] + writer.status()['direct_fallbacks'], before['direct_fallbacks'])

        os.chmod(writer.where, 0o755)
        for untrusted in self.client('bound', uid=0), self.client('guest', 'guest'):
            subprocess.run(['cmp', path, os.path.join(untrusted.where, 'file')], check=True)
            self.assertEqual(untrusted.status()['direct_bytes_read'], 0)

        mounts = [writer, reader, self.client('third'), self.client('fourth')]
        victim = self.primary(first) if self.primary(first) is not first else self.nodes[1]
        sums = self.append_under_kills(mounts, [victim], 96, 150000)
        self.assertGreater(sums['direct_bytes_written'], 5 * MIB + 65536)

    @SOAK
    def test_a_mount_reports_a_bad_copy(self):
        self.cell_on_disks(3, 512)
        path = self.create()
        self.offered(self.mounts[0])
        write(path, 0, 16)
        self.wait_until_whole(self.nodes)
        with open(self.copies(self.nodes[0])[0], 'r+b') as copy:  # the mount prefers its own machine's
            copy.seek(MIB)
            copy.write(b'damage')
        self.assert_reads(16)
        self.assertEqual(self.mounts[-1].status()['direct_fallbacks'], 0)
        self.wait_for('the copy is replaced', lambda: 'copies_repaired_total{volume="v"} 1' in self.good(self.primary(self.nodes[0]), 'metrics')['text'])

    def appenders_under_kills(self, *keys):
        self.cell_on_disks(5, 1500)
        self.create(*keys)
        mounts = [self.offered(self.client(name)) for name in 'wxyz']
        sums = self.append_under_kills(mounts, self.nodes * 2, 160, MIB)
        self.assertGreater(sums['direct_bytes_written'], 100 * MIB)

    @SOAK
    def test_appenders_while_every_node_is_killed(self):
        self.appenders_under_kills('cache=write-through+invalidate')

    @SOAK
    def test_appenders_with_write_back(self):
        self.appenders_under_kills('cache=write-back')


if __name__ == '__main__':
    cell.main()
