#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Mounts beside their replicas: how many requests they send, and that their caches stay coherent."""
import errno
import os
import pathlib
import signal
import time
import unittest

from harness import cell
from harness.cell import Mounting
from page_cache_test import OLD_KERNEL, walk

FILES = 60
LEASE_S = 0.8
TOKEN = 'system.pactfs.token'


def fill(folder):
    folder.mkdir()
    for number in range(FILES):
        (folder / f'f{number}').write_text(f'file {number}')


def read_all(folder):
    return {path.name: (path.stat().st_mode, path.stat().st_mtime_ns, path.read_text()) for path in folder.iterdir()}


def sync(folder):
    fd = os.open(folder, os.O_RDONLY)
    try:
        os.fsync(fd)
    finally:
        os.close(fd)


class Near(Mounting):
    def sites(self, name, contract):
        """A mount at each node."""
        self.good(self.nodes[0], 'volume-create', name=name, contract=f'{contract}\nreplicas = 2\n')
        self.wait_for('two replicas', lambda: all(row['part'] != 'joining' for row in self.good(self.nodes[0], 'volume-show', volume=name)['replicas']))
        return [self.mount(node, name) for node in self.nodes]

    def count(self, mount, work, key='requests'):
        before = mount.status()[key]
        work()
        return mount.status()[key] - before

    def catch_up(self, reader, writer):
        token = os.getxattr(writer, TOKEN)

        def has_it():
            try:
                os.setxattr(reader, TOKEN, token)
            except OSError as error:
                self.assertEqual(error.errno, errno.ETIMEDOUT)
                return False
            return True
        self.wait_for('the token', has_it)

    def check_rereading(self, mount, folder, most):
        """A lease that expires while this process waits for a processor costs requests; so the best pass counts."""
        self.assertEqual(len(read_all(folder)), FILES)
        self.wait_for(f'a pass with {most} requests at most', lambda: self.count(mount, lambda: read_all(folder)) <= most)

    def check_gossip(self, name, contract):
        writer, reader = self.sites(name, contract)
        here, there = (pathlib.Path(mount.where) for mount in (writer, reader))
        fill(here / 'd')
        written = read_all(here / 'd')
        self.catch_up(there, here)
        self.assertEqual(read_all(there / 'd'), written)
        self.check_rereading(reader, there / 'd', 0)

        neighbour = pathlib.Path(self.mount(self.nodes[0], name).where)
        for number in range(5):
            (here / 'd' / 'f0').write_text('changed' * number)
            (here / 'd' / f'f{number + 1}').rename(here / 'd' / f'g{number}')
            self.assertEqual(read_all(neighbour / 'd'), read_all(here / 'd'))  # at once: it has the same replica
            self.catch_up(there, here)
            self.assertEqual(read_all(there / 'd'), read_all(here / 'd'))
        return writer, here, there

    def test_gossip(self):
        self.cell_of(2)
        self.check_gossip('edge', 'preset = edge')
        writer, here, there = self.check_gossip('calendar', 'preset = calendar\ncache = write-back\nfailover = 1s')

        def fills_without_waiting():
            """Each file is looked up, made and written; of these only the changes are sent."""
            folder = here / f'new{len(os.listdir(here))}'
            return self.count(writer, lambda: fill(folder)) <= 2 * FILES + 10
        self.wait_for('two requests for each file', fills_without_waiting)

        # Changes that a stopped replica has not taken are made at the other, after five times `failover`.
        with open(here / 'log', 'wb', buffering=0) as log:
            log.write(b'a')
            sync(here)
            self.catch_up(there, here)
            self.nodes[0].process.send_signal(signal.SIGSTOP)
            log.write(b'b')
            (here / 'log').rename(here / 'moved')
            os.fsync(log.fileno())
        self.assertEqual((there / 'moved').read_text(), 'ab')
        self.nodes[0].process.send_signal(signal.SIGCONT)

    @unittest.skipIf(OLD_KERNEL, 'needs Linux 6.6')
    def test_kernel(self):
        """page-cache = on: names and listings stay in the kernel until the replica recalls them, and file contents never do."""
        self.cell_of(2)
        writer, reader = self.sites('edge', 'preset = edge\npage-cache = on\nfailover = 10s')  # leases outlast the steps
        here, there = (pathlib.Path(mount.where) for mount in (writer, reader))
        changes = {'create': lambda folder: (folder / '.gitignore').touch(), 'rename': lambda folder: (folder / 'f0').rename(folder / 'moved'),
                   'write': lambda folder: (folder / 'f0').write_text('changed')}
        for name in changes:
            fill(here / name)
        self.catch_up(there, here)

        def requests(folder):
            return self.count(reader, lambda: walk(folder), 'kernel_requests')
        for name, change in changes.items():
            folder = there / name
            self.wait_for('a walk with OPENDIR and RELEASEDIR alone', lambda folder=folder: requests(folder) <= 3)
            self.assertEqual(self.count(reader, (folder / 'f1').read_text, 'bytes_read'), len('file 1'))
            self.assertEqual(self.count(reader, (folder / 'f1').read_text, 'bytes_read'), len('file 1'))
            change(here / name)
            self.catch_up(there, here)
            # DE9 of dentries.c, for `write`: the recall of one file has expired the other names, too.
            self.assertGreater(self.count(reader, (folder / 'f2').stat, 'kernel_requests'), 0)
            self.assertEqual([(folder / entry).exists() for entry in ('.gitignore', 'f0')], [name == 'create', name != 'rename'])
            self.assertEqual(read_all(folder), read_all(here / name))

    def test_ordered(self):
        self.cell_of(2)
        # config asks its replica for its position every 20 ms.
        for preset, most in (('fast-read', 0), ('config', FILES // 2)):
            writer, reader = self.sites(preset, f'preset = {preset}')
            fill(pathlib.Path(writer.where) / 'd')
            folder = pathlib.Path(reader.where) / 'd'
            self.wait_for('all files', lambda folder=folder: folder.exists() and [len(row[2]) > 0 for row in read_all(folder).values()] == [True] * FILES)
            self.check_rereading(reader, folder, most)

    @unittest.skipIf(OLD_KERNEL, 'needs Linux 6.6')
    def test_missing_names_on_config(self):
        self.cell_of(2)
        writer, reader = self.sites('config', 'preset = config\npage-cache = on')
        here, there = (pathlib.Path(mount.where) for mount in (writer, reader))
        for name, creator in (('far', here), ('near', there)):
            self.wait_for('the kernel caches the missing name', lambda name=name: self.count(reader, lambda: [(there / name).exists() for _ in range(20)],
                                                                                             'kernel_requests') < 10)
            (creator / name).touch()
            (there / f'after-{name}').touch()  # all changes have one order
            self.assertTrue((there / name).exists())

    def test_a_listing_revalidates_kept_files(self):
        self.cell_of(2)
        writer, reader = self.sites('v', 'preset = strong\npage-cache = off')
        here, there = (pathlib.Path(mount.where) / 'd' for mount in (writer, reader))
        fill(here)
        files = [os.open(path, os.O_RDONLY) for path in there.iterdir()]
        for fd in files:
            self.addCleanup(os.close, fd)

        def list_and_read():
            os.listdir(there)
            return {os.pread(fd, 100, 0) for fd in files}

        def requests_after_a_lease():
            ended = time.monotonic() + LEASE_S
            self.wait_for('the lease has run out', lambda: time.monotonic() > ended)
            return self.count(reader, list_and_read)
        list_and_read()
        self.wait_for('few requests', lambda: requests_after_a_lease() < FILES // 2)
        (here / 'f0').write_text('FILE 0')
        self.assertIn(b'FILE 0', list_and_read())


if __name__ == '__main__':
    cell.main()
