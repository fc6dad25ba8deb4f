#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Doctor finds what fills a volume or a disk, and its commands free that space and nothing else."""
import contextlib
import glob
import itertools
import os
import re

import harness
from harness import advice, site, until
from harness.processes import run

MIB = 1 << 20
DATA = os.urandom(4 * MIB)
VERSIONS = 'versions=write(7d)'


def fill(path_of, after=lambda path, number: None):
    """Writes until a write fails for lack of space."""
    for number in range(400):
        try:
            site.write(path_of(number), DATA)
        except OSError as error:
            assert 'No space' in str(error), error
            return
        with contextlib.suppress(AssertionError):  # a full volume takes no snapshot
            after(path_of(number), number)
    raise AssertionError('it does not fill')


def await_space(where, files=3):
    def writes():
        with contextlib.suppress(OSError):
            site.write(f'{where}/new', DATA * files)
            return True
    until('a write succeeds', writes)


def leave_free(disk, free):
    """Returns the file that takes the rest."""
    space = os.statvfs(disk)
    run('fallocate', '-l', str(space.f_bavail * space.f_frsize - free), f'{disk}/other')
    return f'{disk}/other'


def delete(pattern):
    for path in glob.glob(pattern):
        os.unlink(path)


class Volumes(advice.Case):
    """The volume v reaches its size."""

    def begin(self, *keys):
        self.node, = self.cell(1)
        self.node.create('v', 'replicas=1', 'size=64M', *keys)
        self.where = self.node.mount('v')
        site.write(f'{self.where}/kept', b'kept')

    @contextlib.contextmanager
    def freed(self):
        with advice.ends(self.node, 'volume-degraded') as doctor:
            yield doctor
        await_space(self.where)
        self.assertEqual(site.read(f'{self.where}/kept'), b'kept')

    def snapshot(self, name):
        self.node.run('snapshot', 'create', 'v', '--', name)

    def snapshots(self):
        return [one['name'] for one in self.node.json('snapshot', 'list', 'v')['snapshots']]

    def test_files_keep_their_snapshots(self):
        self.begin()
        self.snapshot('early')
        fill(lambda number: f'{self.where}/file{number}')
        with self.freed() as doctor:
            delete_files = doctor.advises('free-space', 'Files of v fill')
            delete(f'{self.where}/file*')
            for line in delete_files:
                doctor.paste(line)
        self.assertEqual(self.snapshots(), ['early'])

    def test_files_that_would_go_to_the_trash(self):
        self.begin('versions=close(30d)*5')
        fill(lambda number: f'{self.where}/file{number}')
        with self.freed() as doctor:
            delete_files = doctor.advises('free-space', 'Files of v fill')
            delete(f'{self.where}/file*')
            for line in delete_files:
                doctor.paste(line)

    def test_the_trash_after_a_restart(self):
        self.begin(VERSIONS)
        fill(lambda number: f'{self.where}/file{number}', lambda path, _: os.unlink(path))
        self.node.down()
        self.node.up()
        with self.freed() as doctor:
            doctor.follow('free-space', 'Old versions and the trash of v fill.*' + re.escape(VERSIONS))

    def test_old_versions_among_very_many_files(self):
        self.begin(VERSIONS)
        for number in range(4100):
            open(f'{self.where}/{number}', 'x').close()
        fill(lambda _: f'{self.where}/file')
        with self.freed() as doctor:
            doctor.follow('free-space', 'Old versions|earlier states')

    def test_snapshots(self):
        self.begin()
        names = itertools.chain(['-x', "it's $HOME; exit 1"], map(str, itertools.count()))
        fill(lambda _: f'{self.where}/file', lambda *_: self.snapshot(next(names)))
        with self.freed() as doctor:
            doctor.follow('free-space', 'Snapshots of v fill')

    def test_snapshots_and_old_versions(self):
        self.begin(VERSIONS)
        fill(lambda _: f'{self.where}/file', lambda _, number: self.snapshot(str(number)))
        with self.freed() as doctor:
            doctor.follow('free-space', 'Old versions, the trash or snapshots of v fill')

    def test_old_chunks(self):
        self.begin(VERSIONS, 'data=chunks')
        fill(lambda _: f'{self.where}/file')
        with self.freed() as doctor:
            doctor.follow('free-space', 'Old versions and the trash of v fill')

    def test_deleted_files_that_are_open(self):
        self.begin()
        with contextlib.ExitStack() as files:
            fill(lambda number: f'{self.where}/file{number}', lambda path, _: (files.enter_context(open(path, 'rb')), os.unlink(path)))
            with self.freed() as doctor:
                doctor.advises('free-space', 'still open fill the volume. End the programs')
                files.close()

    def test_a_larger_size_loses_nothing(self):
        self.begin(VERSIONS)
        os.unlink(f'{self.where}/kept')
        fill(lambda _: f'{self.where}/file')
        with advice.ends(self.node, 'volume-degraded') as doctor:
            doctor.follow('raise-size', otherwise=True)
        await_space(self.where)
        self.assertIn('kept', self.node.run('trash', 'list', 'v').stdout)


class Disks(advice.Case):
    def test_old_versions_of_one_volume_on_a_backup(self):
        n1, n2 = self.machine('n1', disk='2g').init(), self.machine('n2', disk='600m')
        n2.join(n1).wait_for_nodes(2)
        for name in 'other', 'v':
            n1.create(name, 'replicas=2', VERSIONS, 'failover=1s')
            until('n1 is the primary', lambda: n1.succeeds('volume', 'move', name, 'n1'))
        other, where = n1.mount('other'), n1.mount('v')
        site.write(f'{other}/deleted', b'in the trash')
        os.unlink(f'{other}/deleted')
        for _ in range(75):  # half of the disk, so that the file which takes the rest is smaller
            site.write(f'{where}/file', DATA)
        leave_free(n2.home, 20 * MIB)
        with advice.ends(n1, 'space-low') as doctor:
            doctor.follow('free-space', 'Old versions and the trash of v fill the disk of n2')
        self.assertIn('deleted', n1.run('trash', 'list', 'other').stdout)

    def test_the_registry_is_no_other_data(self):
        nodes = [self.machine('n1', disk='400m').init()]
        nodes += [self.machine(name, disk='400m').join(nodes[0]) for name in ('n2', 'n3')]
        until('n3 has a member of the registry', lambda: glob.glob(f'{glob.escape(nodes[2].home)}/registry/etcd/member/wal/*.wal'))
        other = leave_free(nodes[2].home, 20 * MIB)
        with advice.ends(nodes[0], 'space-low') as doctor:
            doctor.wait('it names the registry', lambda: 'the registry (' in doctor.output())
            doctor.advises('free-space', 'Other data fills the disk of n3')
            os.unlink(other)

    def test_a_disk_that_refuses_writes(self):
        node = self.machine('n1', disk='300m').init()
        node.create('v', 'replicas=1', VERSIONS)
        where = node.mount('v')
        fill(lambda _: f'{where}/file')
        with advice.ends(node, 'volume-unavailable') as doctor:
            doctor.follow('free-space', 'Old versions and the trash of v fill the disk of n1')
        await_space(where)

    def test_deleted_volumes_and_other_data(self):
        node = self.machine('n1', disk='300m').init()
        node.create('v', 'replicas=1')
        where = node.mount('v')
        site.write(f'{where}/file', DATA * 40)
        node.umount(where)
        node.run('volume', 'delete', 'v', '--yes')
        node.create('v', 'replicas=1')
        leave_free(node.home, 10 * MIB)
        with advice.ends(node, 'space-low', 'volume-deleted') as doctor:
            doctor.follow('free-space', 'Deleted volumes fill the disk of n1')
        node.wait_healthy('v')
        until('the purged replica is removed', lambda: len(os.listdir(f'{node.home}/volumes')) == 1)
        os.unlink(f'{node.home}/other')
        other = leave_free(node.home, 10 * MIB)
        with advice.ends(node, 'space-low') as doctor:
            doctor.advises('free-space', 'Other data fills the disk of n1')
            os.unlink(other)
        node.down()
        other = leave_free(node.home, 0)
        with advice.ends(node, 'disk-full') as doctor:
            doctor.advises('free-space', 'delete files outside')
            os.unlink(other)
            doctor.follow('start-node')

    def test_chunks_on_a_data_disk(self):
        node, disk = self.machine('n1', disk='300m').init(), self.disk('data', '2g')
        node.run('disk', 'add', disk)
        node.create('v', 'replicas=1', 'data=chunks')
        where = node.mount('v')
        site.write(f'{where}/file', DATA * 40)
        node.run('snapshot', 'create', 'v', 'old')
        os.unlink(f'{where}/file')
        until('rebalancing has moved all chunks to the emptier disk', lambda: not site.chunk_files(node.home))
        leave_free(node.home, 32 * MIB)  # or they would move back
        run('mount', '-o', f'remount,size={(os.statvfs(disk).f_blocks - os.statvfs(disk).f_bavail) * 4096 + MIB}', disk)
        with advice.ends(node, 'space-low') as doctor:
            doctor.wait('it names the snapshot', lambda: 'snapshot delete v old' in doctor.output())
            doctor.follow('free-space', f'their earlier states, fill the disk {re.escape(disk)} of n1')
        until('the chunks are gone', lambda: not site.chunk_files(disk))

    def test_snapshots_of_a_local_volume(self):
        local, where = self.machine('local', disk='200m'), self.path('mount')
        local.up('--mount', where)
        fill(lambda _: f'{where}/file', lambda _, number: number % 4 or local.run('snapshot', 'create', local.home, number))
        with advice.ends(local, 'disk-full') as doctor:
            doctor.follow('free-space', 'Snapshots of .* fill the disk')
        await_space(where)

    def test_inodes(self):
        node = self.machine('n1', disk='1g,nr_inodes=300').init()
        with contextlib.suppress(OSError):
            for number in itertools.count():
                open(f'{node.home}/other-{number}', 'x').close()
        until('the registry changes', lambda: node.succeeds('node', 'set', 'n1', 'rack=a'))
        with advice.ends(node, 'inodes-low', 'registry-unsaved') as doctor:
            doctor.advises('free-inodes')
            delete(f'{glob.escape(node.home)}/other-*')


if __name__ == '__main__':
    harness.main()
