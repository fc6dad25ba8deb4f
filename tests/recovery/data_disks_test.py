#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Data disks outlive the homes and the nodes that they belong to."""
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor

import harness
from harness import site, until
from harness.processes import run

DATA = os.urandom(2 << 20)


def states(node):
    return {row.get('path'): row['state'] for row in node.json('disk', 'list', code=None).get('disks', ())}


def chunks(node):
    found = node.json('volume', 'show', 'v', code=None).get('chunks', {})
    return found if found.get('current') else {}


def stored(disk):
    return set(site.chunk_files(f'{disk}/chunks'))


def filled(disk):
    """The names of the copies that hold all of a file but its beginning."""
    found = subprocess.run(['find', f'{disk}/chunks', '-size', '+1M', '-printf', '%f '], capture_output=True, text=True, check=False)
    return set(found.stdout.split())


class DataDisks(site.Case):
    def add_disk(self, node, name, size='50g'):
        disk = self.disk(name, size)
        node.run('disk', 'add', disk)
        return disk

    def write(self, node, *targets, disks):
        """Writes files until one has a chunk on these disks: a busy mount may send its data to the log. Returns that file's name."""
        until('the primary knows all disks', lambda: chunks(node).get('disks') == disks)

        def attempt():
            name, before, where = f'file-{next(self.numbers)}', set(map(os.path.basename, site.chunk_files(*targets))), node.mount('v')
            site.write(f'{where}/{name}', DATA)
            node.umount(where)
            return set.intersection(*map(filled, targets)) - before and name
        return until('a chunk on the disk', attempt)

    def assert_reads(self, node, *names):
        where = node.mount('v')
        for name in names:
            self.assertTrue(site.read(f'{where}/{name}') == DATA, name)
        node.umount(where)

    def restart(self, nodes):
        self.up(*nodes)
        until('the volume has a primary', lambda: chunks(nodes[0]))

    def remove_files(self, node):
        where = node.mount('v')
        for name in os.listdir(where):
            os.unlink(f'{where}/{name}')
        node.umount(where)

    def test_old_homes_destroy_nothing(self):
        nodes, olds = self.cell(2, disk='500m'), [self.machine(name, disk='500m') for name in ('old1', 'old2')]
        node, old = nodes[0], olds[0]
        disk, _ = [self.add_disk(one, f'disk-{one.name}') for one in nodes]
        node.create('v', 'replicas=2', 'data=chunks')
        first = self.write(node, disk, disks=4)
        self.kill(*nodes)
        for one, copy in zip(nodes, olds):
            run('cp', '-a', f'{one.home}/.', copy.home)
        self.restart(nodes)
        before = stored(disk)
        second = self.write(node, disk, disks=4)
        until('the disks are checked', lambda: list(states(node).values()) == ['ok'] * 4)
        self.kill(*nodes)
        current = stored(disk)

        self.restart(olds)
        until('the disk is ahead', lambda: states(old).get(disk) == 'ahead')
        self.write(old, disk, disks=4)
        self.remove_files(old)
        until('the freed chunks are in quarantine', lambda: not before & stored(disk))
        self.kill(*olds)
        self.restart(olds)
        until('the unknown chunks are in quarantine', lambda: not current & stored(disk))
        self.kill(*olds)

        self.restart(nodes)
        self.assert_reads(node, first, second)
        names = set(map(os.path.basename, current & stored(disk)))
        self.remove_files(node)
        until('freed space returns', lambda: names - set(map(os.path.basename, site.chunk_files(disk))))
        self.kill(*nodes)

        self.up(*olds)
        until('the disk is ahead', lambda: states(old).get(disk) == 'ahead')
        self.assertTrue(old.json('disk', 'add', disk)['accepted'])
        until('the disk is accepted', lambda: states(old).get(disk) == 'ok')

    def test_another_node_adopts_a_disk(self):
        node, other, lost = self.cell(3, disk='500m')
        disk, second = self.add_disk(lost, 'disk'), self.add_disk(other, 'second')
        node.create('v', 'replicas=2', 'data=chunks', '--on', f'{node.name},{other.name}')
        node.run('volume', 'set', 'v', '--on', 'any')
        name = self.write(node, disk, second, disks=5)
        self.assertIn('uses it', node.run('disk', 'add', disk, code=1).stderr)
        lost.kill()
        run('umount', '--lazy', second)
        until('the chunk is missed', lambda: chunks(node).get('unreadable'))
        self.assertIn('adopted', node.run('disk', 'add', disk).stdout)
        until('the chunk is back', lambda: chunks(node).get('unreadable') == 0)
        self.assert_reads(node, name)
        lost.up()
        until('the last owner drops the disk', lambda: 'adopted by another node' in lost.log())
        self.assert_reads(node, name)

    def test_an_adopted_disk_gives_back_its_quarantine(self):
        node, other, lost = nodes = self.cell(3, disk='500m')
        olds = [self.machine(f'old-{one.name}', disk='500m') for one in nodes]
        disk, second = self.add_disk(lost, 'disk'), self.add_disk(other, 'second')
        node.create('v', 'replicas=2', 'data=chunks', '--on', f'{node.name},{other.name}')
        node.run('volume', 'set', 'v', '--on', 'any')
        self.write(node, disk, second, disks=5)
        self.kill(*nodes)
        for one, copy in zip(nodes, olds):
            run('cp', '-a', f'{one.home}/.', copy.home)
        self.restart(nodes)
        before = stored(disk)
        name = self.write(node, disk, second, disks=5)
        until('the disks are checked', lambda: list(states(node).values()) == ['ok'] * 5)
        self.kill(*nodes)
        unknown = stored(disk) - before
        self.restart(olds)
        self.write(olds[0], disk, second, disks=5)
        until('the unknown chunks are in quarantine', lambda: unknown and not unknown & stored(disk))
        self.kill(*olds)

        run('umount', '--lazy', second)
        self.up(node, other)
        until('the disk is adopted', lambda: node.succeeds('disk', 'add', disk))
        until('all chunks are back', lambda: (now := chunks(node)).get('counted') and not now['unreadable'] and unknown <= stored(disk))
        self.assert_reads(node, name)

    def test_a_failed_disk_is_replaced(self):
        node, _ = self.cell(2, disk='500m')
        disk = self.add_disk(node, 'disk')
        node.create('v', 'replicas=2', 'data=chunks')
        name = self.write(node, disk, disks=3)
        with open(f'{node.home}/ballast', 'wb') as ballast:  # the home cannot take the chunks
            space = os.statvfs(node.home)
            os.posix_fallocate(ballast.fileno(), 0, space.f_bavail * space.f_frsize - (140 << 20))
        run('umount', '--lazy', disk)
        until('the disk is missed', lambda: states(node).get(disk) == 'unavailable')
        self.assertIn('mounted', node.run('disk', 'add', disk, code=1).stderr)

        with ThreadPoolExecutor(1) as pool:
            removal = pool.submit(node.run, 'disk', 'delete', disk, code=1)
            until('the removal waits', lambda: states(node).get(disk) == 'draining')
            node.run('disk', 'delete', '--cancel', disk)
            self.assertIn('cancelled', removal.result().stderr)
            removal = pool.submit(node.run, 'disk', 'delete', disk)
            until('the removal waits', lambda: states(node).get(disk) == 'draining')
            self.disk('disk', '50g')
            self.assertTrue(node.json('disk', 'add', disk)['replaced'])
            self.assertIn('was replaced', removal.result().stdout)
        until('the new disk has the chunks', lambda: filled(disk))
        self.assert_reads(node, name)

    def test_swapped_read_only_and_removed_disks(self):
        node, _ = self.cell(2, disk='500m')
        first = self.add_disk(node, 'first')
        node.create('v', 'replicas=2', 'data=chunks')
        name = self.write(node, first, disks=3)
        second, spare = self.add_disk(node, 'second'), self.path('spare')
        node.down()
        os.mkdir(spare)
        for source, target in (first, spare), (second, first), (spare, second):
            run('mount', '--move', source, target)
        run('mount', '-o', 'remount,ro', second)
        node.up()
        until('both disks are found', lambda: [states(node).get(disk) for disk in (first, second)] == ['ok', 'read-only'])
        other = self.write(node, first, disks=4)
        self.assert_reads(node, name, other)
        run('mount', '-o', 'remount,rw', second)

        self.assertIn('would move', node.run('disk', 'delete', second, '--dry-run').stdout)
        until('the disk takes writes', lambda: states(node).get(second) == 'ok')
        node.run('volume', 'delete', 'v', '--yes')
        until('a dry run is refused', lambda: not node.succeeds('disk', 'delete', second, '--dry-run'))
        self.assertIn('volume restore v', node.run('disk', 'delete', second, code=1).stderr)
        node.run('volume', 'restore', 'v')
        node.wait_healthy('v')
        node.run('disk', 'delete', second)
        self.assertEqual(stored(second), set())
        self.assert_reads(node, name, other)


if __name__ == '__main__':
    harness.main()
