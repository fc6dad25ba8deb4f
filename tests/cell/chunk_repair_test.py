#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Repair, draining, several disks and rescue of a volume with data = chunks, on a real cell.

By default one small cell is tried. PACTFS_SOAK=1 adds a node that leaves, a rescue, the loss of a node under 1 GiB, a node that joins a
filled cell, and a disk that other data fills. PACTFS_SHOW=1 prints the output of each command.
"""
import collections
import errno
import glob
import json
import os
import shutil
import signal
import subprocess
import time
import unittest

from harness import cell
from chunks_test import MIB, OnDisks, write
from harness.cell import PACTFS

SOAK = unittest.skipUnless(os.environ.get('PACTFS_SOAK'), 'PACTFS_SOAK=1')


class Repairing(OnDisks):
    def pactfs(self, node, *words, code=0, says=()):
        done = subprocess.run([PACTFS, *words, '--home', node.home], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=2 * cell.PATIENCE_S, check=False)
        self.assertEqual(done.returncode, code, done.stdout)
        for word in says:
            self.assertIn(word, done.stdout)
        if os.environ.get('PACTFS_SHOW'):
            print(f'$ pactfs {" ".join(words)}\n{done.stdout}')
        return done.stdout

    def create(self, *keys, replicas=3):
        """The path of a file on it; its mount is of the first node."""
        self.pactfs(self.nodes[0], 'volume', 'create', 'v', 'data=chunks', f'replicas={replicas}', *keys)
        self.wait_for('all members', lambda: len(self.members('v')) == replicas)
        return os.path.join(self.mount(self.nodes[0]).where, 'file')

    def chunks(self):
        """As the primary has counted them; empty until it has."""
        found = self.good(self.nodes[0], 'volume-show', volume='v').get('chunks', {})
        return collections.Counter(found if found.get('current') else {})

    def wait_until_whole(self, nodes, replicas=3, more=()):
        """Each chunk has its copies on these nodes and in these directories, and there are no others."""
        seen = []

        def whole():
            chunks = self.chunks()
            paths = self.copies(*nodes) + [path for disk in more for path in glob.glob(f'{glob.escape(disk)}/chunks/*/*/*')]
            counts = collections.Counter(os.path.basename(path)[:16] for path in paths)
            seen[:] = dict(chunks), dict(counts)
            return (chunks['count'] and not chunks['missing'] + chunks['misplaced'] + chunks['copying'] + chunks['damaged'] and
                    len(counts) == chunks['count'] and set(counts.values()) == {replicas})
        try:
            self.wait_for('every chunk has its copies', whole)
        except AssertionError as late:
            self.fail(f'{late}; the primary and the disks have: {seen}')

    def assert_reads(self, count):
        self.assert_holds(os.path.join(self.mount(self.nodes[0]).where, 'file'), count)


class Small(Repairing):
    def test_scrub_replaces_a_damaged_copy(self):
        self.cell_on_disks(2, 400)  # with more, rebalancing may move the copy, or read it and find the damage first
        first = self.nodes[0]
        write(self.create(replicas=2), 0, 34)
        self.wait_until_whole(self.nodes, 2)
        with open(max(self.copies(first), key=os.path.getsize), 'r+b') as copy:
            copy.seek(MIB)
            copy.write(b'damage')
        self.pactfs(first, 'scrub', 'v', code=4, says=['1 were missing or damaged, and are replaced'])
        self.pactfs(first, 'scrub', 'v', says=['clean', 'replicas were verified'])
        self.assert_reads(34)

    def test_disks_and_a_lost_node(self):
        self.cell_on_disks(4, 400)
        first, disk = self.nodes[0], self.disk('second', 4000)
        write(self.create('replace=5s', replicas=2), 0, 34)
        self.wait_until_whole(self.nodes, 2)

        self.pactfs(first, 'disk', 'add', f'{first.home}/tls', code=1, says=['same file system'])
        self.pactfs(first, 'disk', 'add', f'{self.top}/none', code=1, says=['No such file'])
        self.pactfs(first, 'disk', 'delete', disk, code=1, says=['not a disk of this node'])
        self.pactfs(first, 'disk', 'add', disk)
        self.pactfs(self.nodes[1], 'disk', 'add', disk, code=1, says=["not this node's"])
        self.pactfs(self.nodes[1], 'disk', 'list', says=[disk, '(home)'])
        self.wait_for('rebalancing uses the empty disk', lambda: glob.glob(f'{glob.escape(disk)}/chunks/*/*/*'))
        self.wait_until_whole(self.nodes, 2, [disk])
        self.pactfs(first, 'disk', 'delete', disk, says=['can be unmounted'])
        self.assertEqual(os.listdir(disk), [])
        self.wait_until_whole(self.nodes, 2)

        lost = max(self.nodes[1:], key=lambda node: len(self.copies(node)))
        lost.end(signal.SIGKILL)
        self.wait_for('copies are missed', lambda: self.chunks()['missing'])
        self.pactfs(first, 'volume', 'show', 'v', says=[f'no answer from a disk of {lost.name}'])
        self.wait_until_whole([node for node in self.nodes if node is not lost], 2)
        self.assertRegex(self.good(self.primary(first), 'metrics')['text'], r'pactfs_volume_chunk_copies_repaired_total{volume="v"} [1-9]')
        self.assert_reads(34)
        self.pactfs(first, 'leave', lost.name, '--yes', says=['has left the cell'])

    def test_writers_go_on_while_a_node_is_down(self):
        self.cell_on_disks(3, 400)
        first = self.nodes[0]
        path = self.create()
        down = next(node for node in self.nodes[1:] if node is not self.primary(first))
        down.end(signal.SIGKILL)
        self.wait_for('its disk is missed', lambda: self.chunks()['disks'] == 2)
        write(path, 0, 34)
        self.wait_for('chunks lack a copy', lambda: self.chunks()['missing'] >= 2)
        self.pactfs(first, 'volume', 'show', 'v', says=[f'no answer from a disk of {down.name}; repair begins in'])
        down.start()
        self.wait_until_whole(self.nodes)
        self.assert_reads(34)

    def test_copies_spread_over_racks_and_survive_one(self):
        self.cell_on_disks(3, 400)
        first, second, third = self.nodes
        self.pactfs(first, 'volume', 'create', 'v', 'domain=rack', 'replicas=2', code=1, says=['as many racks', 'are in 1'])
        for node, rack in (first, 'x'), (second, 'x'), (third, 'y'):
            self.pactfs(first, 'node', 'set', node.name, f'rack={rack}')
        fourth = cell.Node(self.top, 'd')
        self.pactfs(fourth, 'join', self.invite(), '--listen', fourth.address, '--rack', 'y', '--no-start', code=2, says=['running node'])
        self.disk('d', 400)
        self.addCleanup(subprocess.run, [PACTFS, 'down', fourth.home, '--yes'], capture_output=True, check=False)
        self.pactfs(fourth, 'join', self.invite(), '--listen', fourth.address, '--name', 'd', '--rack', 'z')
        self.assertRegex(self.pactfs(first, 'node', 'list', '--where', 'rack=z'), r' d .* rack=z\n')
        self.pactfs(first, 'volume', 'create', 'v', 'data=chunks', 'replicas=2', 'least=1', '--on', 'rack=x')
        self.wait_for('two members', lambda: len(self.members('v')) == 2)
        write(os.path.join(self.mount(first).where, 'file'), 0, 34)
        self.wait_until_whole([first, second], 2)

        self.pactfs(first, 'volume', 'set', 'v', 'domain=rack', code=1, says=['as many racks'])
        self.pactfs(first, 'volume', 'set', 'v', 'domain=rack', '--on', 'any')

        def spread():
            in_x = [os.path.basename(path)[:16] for path in self.copies(first, second)]
            return len(in_x) == len(set(in_x)) and not {first.number, second.number} <= self.members('v')
        self.wait_for('no rack has two copies or replicas', spread)
        self.wait_until_whole([*self.nodes, fourth], 2)
        for copy in self.copies(first, second):
            os.unlink(copy)
        self.assert_reads(34)

    @SOAK
    def test_leaving_more_copies_and_size(self):
        self.cell_on_disks(4, 400)
        first = self.nodes[0]
        path = self.create('size=64M', replicas=2)
        write(path, 0, 34)
        self.wait_until_whole(self.nodes, 2)
        goes = max(self.nodes[1:], key=lambda node: len(self.copies(node)))
        stay = [node for node in self.nodes if node is not goes]
        goes.expect_exit()
        self.pactfs(first, 'leave', goes.name, says=['has left the cell'])
        self.wait_until_whole(stay, 2)
        self.pactfs(first, 'volume', 'set', 'v', 'replicas=3')
        self.wait_until_whole(stay)
        self.pactfs(first, 'leave', stay[1].name, code=1, says=['too few nodes'])
        self.assert_reads(34)
        with self.assertRaises(OSError) as raised:
            write(path, 34, 34)
        self.assertEqual(raised.exception.errno, errno.ENOSPC)

    @SOAK
    def test_a_rescued_volume_deletes_nothing(self):
        self.cell_on_disks(5, 400)
        first, (stale, last) = self.nodes[0], self.nodes[3:]
        self.pactfs(first, 'volume', 'create', 'v', 'replicas=2', 'least=1', 'replace=never', '--on', f'{stale.name},{last.name}')
        self.wait_for('two members', lambda: len(self.members('v')) == 2)
        self.pactfs(first, 'volume', 'set', 'v', 'data=chunks', '--on', 'any')
        path = os.path.join(self.mount(first).where, 'file')
        write(path, 0, 2, 32768)  # into the log, so that all chunks are newer than the stale replica
        stale.end(signal.SIGTERM)
        self.wait_for('one member', lambda: self.members('v') == {last.number})
        write(path, 2, 32)
        # Not wait_until_whole: a chunk that was lent on the stale node's disk stays, unused, for as long as that is away.
        self.wait_for('there are chunks', lambda: self.chunks()['count'])
        last.end(signal.SIGKILL)
        self.unmount()
        stale.start()
        newer = set(self.copies(*self.nodes[:3]))
        self.wait_for('the replica is open', lambda: first.ask('volume-rescue', volume='v')['ok'])
        self.pactfs(first, 'volume', 'rescue', 'v', '--release', '--yes', code=1, says=['has no chunks to release'])
        self.pactfs(first, 'volume', 'rescue', 'v', '--yes', says=['--release'])
        self.assert_reads(2)
        write(os.path.join(self.mounts[-1].where, 'other'), 0, 32)
        self.wait_for('new chunks', lambda: self.chunks()['count'])
        self.pactfs(first, 'scrub', 'v', code=1)  # the lost replica's node does not answer; meanwhile the inventory runs
        self.pactfs(first, 'volume', 'show', 'v', says=['no chunk is deleted'])
        self.assertTrue(newer and newer <= set(self.copies()))
        self.pactfs(first, 'volume', 'rescue', 'v', '--release', '--yes')
        self.wait_for('the newer chunks go', lambda: not newer & set(self.copies()))


@SOAK
class Large(Repairing):
    def fullness(self):
        return [100 - 100 * row['available'] / row['total'] for row in json.loads(self.pactfs(self.nodes[0], 'disk', 'list', '--json'))['disks']]

    def test_a_node_is_lost_and_another_joins(self):
        self.cell_on_disks(6, 1800)
        path = self.create('replace=5s')
        write(path, 0, 1024)
        self.wait_until_whole(self.nodes)
        lost = max((node for node in self.nodes if node.number not in self.members('v') and node is not self.nodes[0]),
                   key=lambda node: len(self.copies(node)))
        megabytes = sum(map(os.path.getsize, self.copies(lost))) // MIB
        lost.end(signal.SIGKILL)
        self.wait_for('it counts as lost', lambda: (chunks := self.chunks())['missing'] and not chunks['wait_ms'])
        began = time.monotonic()
        self.pactfs(self.nodes[0], 'volume', 'show', 'v')
        self.nodes.remove(lost)
        self.wait_until_whole(self.nodes)
        print(f'{megabytes} MiB of copies were back {time.monotonic() - began:.1f} s after their node counted as lost')
        self.pactfs(self.nodes[0], 'leave', lost.name, '--yes')
        shutil.rmtree(f'{lost.home}/chunks')

        self.disk('g', 1800)
        self.join('g')
        rounds = 0

        def balanced():
            nonlocal rounds
            write(f'{path}.small', rounds % 8, 1)
            rounds += 1
            chunks = self.chunks()
            return chunks['disks'] == 6 and chunks['emptiest_percent'] and not chunks['rebalancing']
        self.wait_for('rebalancing ends', balanced)
        print(f'{rounds} synced writes meanwhile; fullness in percent:', [round(one) for one in self.fullness()])
        self.assertLessEqual(max(self.fullness()) - min(self.fullness()), 10)
        self.nodes[1].expect_exit()
        self.pactfs(self.nodes[0], 'leave', self.nodes[1].name, says=['chunks are moved elsewhere'])
        self.assert_reads(1024)

    def test_a_full_disk_causes_no_enospc(self):
        self.cell_on_disks(5, 700)
        path = self.create()
        primary = self.primary(self.nodes[0])
        kinds = {'a data node': [node for node in self.nodes if node.number not in self.members('v')][0],
                 'a backup': [node for node in self.nodes if node.number in self.members('v') and node is not primary][0],
                 'the primary': primary}
        done = 0
        for kind, node in kinds.items():
            filler = f'{node.home}/filler'
            subprocess.run(['dd', 'if=/dev/zero', f'of={filler}', 'bs=1M'], stderr=subprocess.DEVNULL, check=False)
            for _ in range(25):
                room = os.statvfs(os.path.dirname(path)).f_bavail * 4096
                if room < 32 * MIB:
                    break
                write(path, done, 4)
                done += 4
            print(f'the disk of {kind} is full: {done} MiB are written, and df shows {room // MIB} MiB')
            os.unlink(filler)
            self.wait_for('three members', lambda: len(self.members('v')) == 3)
        self.assert_reads(done)


if __name__ == '__main__':
    cell.main()
