#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Machines that were away while others were replaced find the cell again; copies stay where they shall be."""
import json
import os
import signal
import subprocess

from harness import cell

PACTFS = os.environ['PACTFS']


class Away(cell.Case):
    def run_pactfs(self, *words):
        done = subprocess.run([PACTFS, *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=cell.PATIENCE_S, check=False)
        return done.returncode, done.stdout

    def numbers(self, home):
        """The nodes that a home knows."""
        with open(os.path.join(home, 'cell.json'), encoding='utf-8') as file:
            return [node['number'] for node in json.load(file)['nodes']]

    def client(self, name):
        home = os.path.join(self.top, name)
        self.tool('join', home, self.invite('client'), '-', name)
        return home

    def voters(self, node):
        return self.good(node, 'status')['registry']['members']

    def test_all_others_are_new(self):
        """Two nodes and two clients; one node is off while the other is replaced by two new ones."""
        old = self.first()
        away = self.join('away')
        told, finds = self.client('told'), self.client('finds')
        self.assertEqual(away.end(signal.SIGTERM), 0)
        new = self.join('new')
        self.join('newer')
        self.wait_for('the new node has the registry, too', lambda: new.number in self.voters(new))
        old.expect_exit()
        self.assertTrue(self.good(new, 'leave', node='a')['left'])
        self.wait_for('it has ended', lambda: old.process.poll() is not None)

        # Nobody is where the client looks: it says so, and what to do; who is told once, knows from then on.
        code, said = self.run_pactfs('node', 'list', '--home', told)
        self.assertEqual(code, 1)
        self.assertRegex(said, 'pactfs node --home .* list HOST:PORT')
        code, said = self.run_pactfs('node', 'list', new.address, '--home', told)
        self.assertEqual((code, self.numbers(told)), (0, [2, 3, 4]), said)
        self.assertEqual(self.run_pactfs('node', 'list', '--home', told)[0], 0)

        # The node that was away is called by the cell, and takes part again.
        away.start()
        self.wait_for('it is back', lambda: self.alive(new) == 3)
        self.good(away, 'volume-create', name='v', contract='preset = strong\nreplicas = 2\n')

        # Another machine has the address of the old one: a client finds it there.
        heir = cell.Node(self.top, 'heir')
        heir.address = old.address
        self.nodes.append(heir)
        code = self.good(new, 'invite', role='node')['code']
        self.tool('join', heir.home, code, heir.address, 'heir')
        heir.start()
        self.assertEqual(self.run_pactfs('volume', 'list', '--home', finds)[0], 0)
        mounted = os.path.join(self.top, 'm')
        os.mkdir(mounted)
        if os.geteuid() == 0 and os.path.exists('/dev/fuse'):
            code, said = self.run_pactfs('mount', 'v', mounted, '--home', finds)
            self.assertEqual(code, 0, said)
            self.assertEqual(self.run_pactfs('umount', mounted, '--home', finds)[0], 0)
            self.assertEqual(self.numbers(finds), [2, 3, 4, 5])


class Places(cell.Case):
    def test_on(self):
        """Copies are on the nodes that were named, whatever else there is; and it is said how many are missing."""
        a = self.cell_of(3)[0]
        contract = 'preset = strong\nreplicas = {}\nreplace = 2s\n'
        self.assertEqual(self.good(a, 'volume-create', name='five', contract=contract.format(5))['missing'], 2)
        self.assertEqual(self.good(a, 'volume-set', volume='five', contract=contract.format(4))['missing'], 1)
        self.wait_for('the node has seen the change', lambda: self.good(a, 'volume-show', volume='five')['missing'] == 1)
        self.good(a, 'volume-delete', volume='five')
        self.assertEqual(self.good(a, 'volume-create', name='kept', contract=contract.format(3), replicas=[1, 3])['missing'], 1)
        self.assertEqual(self.good(a, 'volume-set', volume='kept', contract=contract.format(2))['missing'], 0)
        self.good(a, 'volume-create', name='free', contract=contract.format(2), replicas=[1, 3])
        self.good(a, 'volume-set', volume='free', contract=contract.format(2), on=[])
        self.bad(a, 'leave', node='c', says=["'kept'", '--on'], code='NO_VIEW')  # a dead node may leave without a successor
        self.nodes[2].end(signal.SIGKILL)
        self.wait_for('another node takes its place', lambda: self.members('free') == {1, 2})
        shown = self.good(a, 'volume-show', volume='kept')
        self.assertEqual([row['node'] for row in shown['replicas']], [1, 3])
        self.assertEqual([place['node'] for place in shown['on']], [1, 3])
        self.good(a, 'volume-set', volume='kept', contract=contract.format(2), on=[1, 2])
        self.wait_for('the copies are elsewhere', lambda: self.members('kept') == {1, 2})


if __name__ == '__main__':
    cell.main(verbosity=2)
