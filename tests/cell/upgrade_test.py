#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A cell that works is upgraded to the next version of the wire, node by node, and goes back: nobody notices, and no node hears what it does not know."""
import os
import signal

from harness import cell

NEXT = os.environ['PACTFS_NEXT']


class Upgrade(cell.Mounting):
    def wire(self, node):
        return self.good(node, 'status')['wire']

    def whole(self):
        """All three members are in the view, and of the registry: the next one may stop."""
        shown = self.nodes[0].ask('volume-show', volume='v')
        members = self.nodes[0].ask('status')['registry']['members']
        return shown.get('serves') and len(shown['view']['members']) == 3 and len(members) == 3 and self.alive(self.nodes[0]) == 3

    def change(self, node, program, writer):
        """Stops the node and starts it as `program`, while the writer goes on."""
        self.assertEqual(node.end(signal.SIGTERM), 0, node.log())
        node.start(program)
        self.wait_for(f'{node.name} is back', self.whole)
        count = len(writer.acknowledged)
        self.wait_for('more files', lambda: len(writer.acknowledged) > count + 5)

    def test_there_and_back(self):
        self.cell_of(3)
        self.volume('v')
        self.wait_for('three members', self.whole)
        present = self.wire(self.nodes[0])['version']
        mount = self.mount(self.nodes[0])
        writer = cell.Writer(mount.where)
        writer.start()
        try:
            for count, node in enumerate(self.nodes, 1):
                self.change(node, NEXT, writer)
                self.assertEqual([self.wire(one)['version'] for one in self.nodes], [present + 1] * count + [present] * (3 - count))
                if count < 3:
                    self.assertEqual([self.wire(one)['common'] for one in self.nodes], [present] * 3)
                    self.assertEqual(sum(self.wire(one)['greetings'] for one in self.nodes), 0)
            self.wait_for('all say what is new', lambda: sum(self.wire(one)['greetings'] for one in self.nodes) >= 2)
            for node in self.nodes:
                self.change(node, None, writer)
                self.assertEqual([self.wire(one)['unknown'] for one in self.nodes], [0, 0, 0])
        finally:
            writer.ended.set()
            writer.join(cell.PATIENCE_S)
        self.assertEqual(writer.errors, [])
        self.assertEqual(len(set(writer.acknowledged) - set(os.listdir(mount.where))), 0)
        for name in writer.acknowledged[::7]:
            with open(os.path.join(mount.where, name), 'rb') as file:
                self.assertEqual(file.read(), name.encode())
        newer = self.mount(self.nodes[0], program=NEXT)  # than all nodes
        with open(os.path.join(newer.where, 'newer'), 'w', encoding='utf-8') as file:
            file.write('by the next version')
        with open(os.path.join(mount.where, 'newer'), encoding='utf-8') as file:
            self.assertEqual(file.read(), 'by the next version')
        self.assertEqual([self.wire(one)['unknown'] for one in self.nodes], [0, 0, 0])
        self.assertEqual((newer.end(), mount.end()), (0, 0))
        print(f'{len(writer.acknowledged)} files, longest write {writer.longest:.2f} s', end=' ')


if __name__ == '__main__':
    cell.main(verbosity=2)
