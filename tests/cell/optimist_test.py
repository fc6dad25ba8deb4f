#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""replicate = available-optimistic: both sides of a cut go on, and what does not fit together is undone whole, kept and told."""
import json
import os
import signal
import subprocess

from harness import cell
import txn_test
from harness.cell import PACTFS, Mounting

MOVE = 'a=$(cat a); b=$(cat b); echo $((a - $0)) > a; echo $((b + $0)) > b; mkdir -p by; echo $0 > by/$0'


def cut(case, on):
    """Node b with the programs of its machine from the others with theirs."""
    a, b, c = case.nodes
    case.good(b, 'isolate', on=on, nodes=True, without=['a', 'c'] if on else [])
    for node in (a, c):
        case.good(node, 'isolate', on=False, without=['b'] if on else [])


class Optimist(Mounting):
    def setUp(self):
        super().setUp()
        self.cell_of(3)
        self.volume('v', 'replicate = available-optimistic\nfailover = 500ms\n')
        self.wait_for('all have a copy', lambda: all(row['part'] == 'replica' for row in self.show(0)['replicas']))
        self.at = [self.mount(node).where for node in self.nodes[:2]]

    def show(self, node):
        return self.good(self.nodes[node], 'volume-show', volume='v')

    def move(self, side, amount):
        return txn_test.Transactions.txn(self, self.at[side], 'sh', '-c', MOVE, str(amount), retry=9).stderr

    def read(self, side, *names):
        texts = []
        for name in names:
            with open(os.path.join(self.at[side], name), encoding='utf-8') as file:
                texts.append(file.read().strip())
        return texts

    def write(self, side, name, text):
        with open(os.path.join(self.at[side], name), 'w', encoding='utf-8') as file:
            file.write(text)

    def undone(self):
        done = subprocess.run([PACTFS, 'conflict', 'list', 'v', '--json', '--home', self.nodes[0].home], stdout=subprocess.PIPE, timeout=60, check=True)
        return sorted(one['path'] for one in json.loads(done.stdout)['conflicts'] if 'is undone' in one['became'])

    def meet(self, undone):
        """All have the same, and know of so many transactions that are undone."""
        cut(self, False)
        self.wait_for('all know it', lambda: [node.ask('volume-show', volume='v').get('undone') for node in self.nodes[:3]] == [undone] * 3)
        self.wait_for('nothing can come before it', lambda: os.getxattr(self.at[0] + '/a', 'system.pactfs.state') == b'stable')
        self.assertEqual(self.read(0, 'a', 'b'), self.read(1, 'a', 'b'))
        self.assertEqual(os.listdir(self.at[0]), os.listdir(self.at[1]))

    def keeps_its_scheme(self):
        """Whoever wants another one, or a primary, hears what is in the way."""
        for words, why in ((('set', 'v', 'replicate=primary'), "'replicate' can only be set at creation"),
                           (('move', 'v', 'b'), 'choose one that orders the changes')):
            done = subprocess.run([PACTFS, 'volume', *words, '--home', self.nodes[0].home], stderr=subprocess.PIPE, text=True, timeout=60, check=False)
            self.assertEqual((done.returncode, why in done.stderr), (1, True), done.stderr)

    def test_both_sides(self):
        self.keeps_its_scheme()
        self.write(0, 'a', '100')
        self.write(0, 'b', '100')
        self.move(1, 10)
        self.assertEqual(self.read(0, 'a', 'b'), ['90', '110'])
        self.wait_for('all have all', lambda: self.move(1, 0) == '')
        cut(self, True)
        for amount in (1, 2, 3):
            self.move(1, amount)
        self.assertIn('may undo the transaction', self.move(0, 5))
        self.write(1, 'there', 'text')
        self.assertEqual([self.read(side, 'a', 'b') for side in (0, 1)], [['85', '115'], ['84', '116']])
        self.meet(3)
        self.assertEqual(self.read(0, 'a', 'b', 'there'), ['85', '115', 'text'])
        rooms = self.undone()
        self.assertEqual([self.read(0, room[1:] + '/a')[0] for room in rooms], ['89', '87', '84'])
        self.assertEqual([os.listdir(f'{self.at[1]}{room}/by') for room in rooms], [['1'], ['2'], ['3']])
        self.fails_over()

    def fails_over(self):
        """Two of three lose power; the last one goes on with everything, and the others have it when they are back."""
        for node in (self.nodes[0], self.nodes[2]):
            node.end(signal.SIGKILL)
            self.move(1, 20)
        self.assertEqual(self.read(1, 'a', 'b'), ['45', '155'])
        for node in (self.nodes[0], self.nodes[2]):
            node.start()
        self.meet(3)
        self.assertEqual(self.read(0, 'a', 'b'), ['45', '155'])


if __name__ == '__main__':
    cell.main(verbosity=2)
