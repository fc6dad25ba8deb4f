#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""One call on a deep tree or a huge file takes little memory, in the mount and in the nodes. So does an empty replica."""
import os
import re

from harness import cell

DEPTH = 1200
BLOCKS = 30000
GROWTH_MIB = 24  # a rerun for each ancestor takes 150 MiB, and all the blocks in one step 40

os.environ.pop('MALLOC_PERTURB_', None)  # it would make all allocated memory resident


def memory_mib(pid, kind='VmHWM'):
    with open(f'/proc/{pid}/status', encoding='ascii') as status:
        return int(re.search(kind + r':\s*(\d+)', status.read())[1]) >> 10


def sync(path):
    descriptor = os.open(path, os.O_RDONLY)
    os.fsync(descriptor)
    os.close(descriptor)


class Budget(cell.Mounting):
    def mounted(self, preset, nodes=1):
        self.cell_of(nodes)
        cell.run(cell.PACTFS, 'volume', 'create', 'v', '--contract', preset, f'replicas={nodes}', '--home', self.nodes[0].home)
        return self.mount(self.nodes[0]).where

    def assert_cheap(self, call):
        processes = {node.name: node.process.pid for node in self.nodes} | {'the mount': self.mounts[0].process.pid}
        before = {name: memory_mib(pid) for name, pid in processes.items()}
        call()
        for name, pid in processes.items():
            self.assertLess(memory_mib(pid) - before[name], GROWTH_MIB, name)

    def move_to_the_bottom(self, top):
        os.mkdir(f'{top}/moved')
        os.mkdir(f'{top}/d')
        for _ in range(DEPTH - 1):  # at its top, where no call has ancestors to read
            os.mkdir(f'{top}/new')
            os.rename(f'{top}/d', f'{top}/new/d')
            os.rename(f'{top}/new', f'{top}/d')
        bottom = top + '/d' * DEPTH
        sync(bottom)
        self.assert_cheap(lambda: (os.rename(f'{top}/moved', f'{bottom}/moved'), sync(bottom)))
        self.assertEqual((os.listdir(top), os.listdir(bottom)), (['d'], ['moved']))

    def test_deep_move(self):
        self.move_to_the_bottom(self.mounted('strong'))

    def test_deep_move_with_gossip(self):
        self.move_to_the_bottom(self.mounted('edge', 2))

    def test_truncation(self):
        path = self.mounted('strong') + '/image'
        with open(path, 'wb', buffering=0) as file:
            for block in range(BLOCKS):
                os.pwrite(file.fileno(), b'x', block << 17)
        sync(path)
        self.assert_cheap(lambda: (os.truncate(path, 1), sync(path)))
        with open(path, 'rb') as file:
            self.assertEqual(file.read(), b'x')

    def test_empty_replicas(self):
        node, count = self.first(), 12
        before = memory_mib(node.process.pid, 'RssAnon')
        for number in range(count):
            self.volume(f'v{number}', replicas=1)
            self.wait_for('the replica is open', lambda name=f'v{number}': self.members(name))
        self.assertLess(memory_mib(node.process.pid, 'RssAnon') - before, count)


if __name__ == '__main__':
    cell.main()
