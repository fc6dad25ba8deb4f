#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Placement: the nodes that a contract names get its replicas, votes and witness; primaries are spread; nodes leave only if enough stay."""
import signal
from concurrent.futures import ThreadPoolExecutor

from harness import cell


class Placement(cell.Case):
    def setUp(self):
        super().setUp()
        self.first('Alpha')
        for name in ('beta', 'gamma', 'delta'):
            self.join(name)
        self.wait_for('all nodes run', lambda: self.alive(self.nodes[0]) == 4)

    def make(self, name, contract, at=None, **words):
        return (at or self.nodes[0]).ask('volume-create', name=name, contract=f'preset = mirror\n{contract}', **words)

    def replicas(self, name, at=None):
        """By the names of the nodes: (part, votes)."""
        shown = self.good(at or self.nodes[0], 'volume-show', volume=name)
        return {row['name']: (row['part'], row['votes']) for row in shown['replicas']}

    def test_named(self):
        for name, witness, copies in (('one', 'delta', ('alpha', 'beta')), ('two', 'alpha', ('gamma', 'delta'))):
            answer = self.make(name, f'votes = {copies[0]}:2 {copies[1]}:1\nwitness = {witness}')
            self.assertTrue(answer['ok'], answer)
            self.wait_for('its votes', lambda name=name: self.good(self.nodes[0], 'volume-show', volume=name)['votes']['all'] == 4)
            found = {node.lower(): what for node, what in self.replicas(name).items()}
            self.assertEqual(found, {copies[0]: ('primary', 2), copies[1]: ('backup', 1), witness: ('witness', 1)})

    def test_any(self):
        """The engine chooses the witness."""
        self.assertTrue(self.make('v', '')['ok'])
        self.assertEqual(sorted(part for part, _ in self.replicas('v').values()), ['backup', 'primary', 'witness'])

    def test_witness_leaves(self):
        """Another node becomes the witness, and gets no data."""
        self.assertTrue(self.make('v', '')['ok'])
        self.wait_for('a witness', lambda: 'witness' in [part for part, _ in self.replicas('v').values()])
        witness = next(name for name, (part, _) in self.replicas('v').items() if part == 'witness')
        spare = next(node.name for node in self.nodes if node.name not in self.replicas('v'))
        stays = next(node for node in self.nodes if node.name not in (witness, spare))
        next(node for node in self.nodes if node.name == witness).expect_exit()
        self.good(stays, 'leave', node=witness)
        self.wait_for('another witness', lambda: self.replicas('v', stays).get(spare) == ('witness', 1))
        self.assertEqual(len(self.replicas('v', stays)), 3)

    def test_spread_and_departure(self):
        alpha, beta, gamma, delta = self.nodes
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda i: self.volume(f'v{i}', node=self.nodes[i]), range(4)))
        volumes = self.good(alpha, 'volume-list')['volumes']
        self.assertEqual([row['replicas'] for row in self.good(alpha, 'nodes')['nodes']], [3] * 4)
        self.assertGreaterEqual(len({volume['view']['primary'] for volume in volumes}), 3)
        self.assertRegex(gamma.log(), r'command volume-create name=v2 .*, by user \d+ on gamma: done')

        delta.end(signal.SIGTERM)  # the successor is away, so a departure cannot finish
        with ThreadPoolExecutor(2) as pool:
            asked = {node.name: pool.submit(at.ask, 'leave', node=node.name) for at, node in ((alpha, beta), (beta, gamma))}
            self.wait_for('a refusal', lambda: any(answer.done() for answer in asked.values()))
            refused, waiting = sorted(asked, key=lambda name: not asked[name].done())
            self.assertIn('too few nodes', asked[refused].result()['error'])
            self.bad(alpha, 'leave-cancel', node=refused, says=['is not leaving'])
            self.good(gamma, 'leave-cancel', node=waiting)
            self.assertIn('was cancelled', asked[waiting].result()['error'])
        self.assertEqual([row['name'] for row in self.good(gamma, 'nodes')['nodes'] if row['leaving']], [])

    def test_refused(self):
        for contract, words, says in (('witness = omega', {}, ('omega', 'Alpha', 'delta')), ('votes = omega:2', {}, ('votes', 'omega')),
                                      ('witness = gamma', {'replicas': [1, 2, 4]}, ('gamma', '--on'))):
            answer = self.make('v', contract, **words)
            self.assertFalse(answer['ok'], answer)
            for word in says:
                self.assertIn(word, answer['error'])


if __name__ == '__main__':
    cell.main(verbosity=2)
