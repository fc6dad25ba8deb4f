#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A command that waits says for what, as do its dry run and the nodes' status. The simulator judges the causes themselves."""
import json
import os
import signal
import subprocess
import unittest

import harness
from harness import cell
from planned_move_test import Moves


class Waits(Moves):
    def wait_of(self, node, controller):
        def find():
            return next((row for row in self.good(node, 'status')['waits'] if row['controller'] == controller), None)
        self.wait_for(f'a wait of the controller {controller}', find)
        return find()

    def small_node(self, lab):
        small = os.path.join(self.top, 'small')
        os.mkdir(small)
        subprocess.run(['mount', '-t', 'tmpfs', '-o', 'size=48m', 'none', small], check=True)
        node = cell.Node(small, 'tiny')
        self.nodes.append(node)
        self.tool('join', node.home, self.good(lab[0], 'invite')['code'], node.address, node.name)
        node.start()
        self.wait_for('the small node', lambda: any(row['name'] == 'tiny' and row['alive'] and not row.get('joining')
                                                    for row in self.good(lab[0], 'nodes')['nodes']))

    @unittest.skipIf(os.geteuid() != 0, 'needs root')
    def test_a_departure_lacks_space(self):
        lab = self.new_cell('lab', 3)
        home = lab[0].home
        self.pactfs(home, 'volume', 'create', 'work', '--on', 'lab1,lab2,lab3')
        self.small_node(lab)
        lacks = r"node lab2 cannot leave yet: for 'work', node tiny has \d+ MiB of free space, and a replica needs 64 MiB"
        self.assertRegex(self.pactfs(home, 'node', 'replace', 'lab2', 'tiny', '--dry-run'), 'would wait: ' + lacks)
        self.pactfs(home, 'volume', 'set', 'work', '--on', 'any')
        foreseen, = json.loads(self.pactfs(home, 'leave', 'lab2', '--dry-run', '--json'))['waits']
        self.assertEqual((foreseen['cause'], foreseen['subject'], foreseen['node']), ('space', 'lab2', 4))
        leave = self.start(home, 'leave', 'lab2')
        self.says(leave, 'MiB of free space')
        wait = self.wait_of(lab[self.good(lab[0], 'volume-show', volume='work')['view']['primary'] - 1], 'departure')
        self.assertRegex(wait['text'], lacks)
        self.pactfs(home, *wait['command'], says='stays in the cell')
        self.finish(leave, 1, 'was cancelled')
        self.wait_for('the end of the wait', lambda: not self.good(lab[0], 'waits')['waits'])

    def test_a_departure_needs_the_other_members(self):
        lab = self.new_cell('lab', 3)
        lab[1].end(signal.SIGTERM)
        self.wait_for('lab2 is missed', lambda: not self.good(lab[0], 'nodes')['nodes'][1]['alive'])
        self.pactfs(lab[0].home, 'leave', 'lab3', '--dry-run', says='would wait: node lab3 cannot leave yet: node lab2 is down')
        self.says(self.start(lab[0].home, 'leave', 'lab3'), 'waiting: node lab3 cannot leave yet: node lab2 is down')

    def test_the_last_member_leaves(self):
        lab = self.new_cell('lab', 2)
        self.pactfs(lab[1].home, 'leave', 'lab1', '--yes', says='has left the cell')
        lab[0].expect_exit()
        self.pactfs(lab[1].home, 'node', 'set', 'lab2', 'rack=r1')  # the registry takes changes

    def test_a_move_names_its_silent_target(self):
        lab = self.new_cell('lab', 3)
        self.pactfs(lab[0].home, 'volume', 'create', 'work', 'replicas=2', '--on', 'lab1,lab2')
        self.pactfs(lab[0].home, 'volume', 'set', 'work', '--on', 'any')
        self.move('work', 1, lab[0])
        self.good(lab[2], 'isolate', on=True)
        move = self.start(lab[0].home, 'volume', 'move', 'work', 'lab3')
        self.says(move, f'the replica on node lab3 does not answer at {lab[2].address}')
        self.pactfs(lab[0].home, *self.wait_of(lab[0], 'move')['command'], says='the move is cancelled')
        self.finish(move, 1, 'was cancelled')

    def test_a_move_is_stranded_between_cells(self):
        source, target = self.new_cell('lab', 2), self.new_cell('cloud', 2)
        self.pactfs(source[0].home, 'volume', 'create', 'work', 'replicas=2')
        self.stall(source, target)
        self.assertEqual(self.wait_of(source[self.good(source[0], 'volume-show', volume='work')['view']['primary'] - 1], 'transfer')['cause'],
                         'target-cell')
        for node in source:
            node.end(signal.SIGKILL)
        self.good(target[-1], 'isolate', on=False)
        self.wait_for('the old cell is missed', lambda: self.good(target[0], 'waits')['waits'])
        wait, = self.good(target[0], 'waits')['waits']
        self.assertEqual((wait['subject'], wait['cause']), ('work', 'source-cell'))
        self.assertIn('`volume move work --cancel --force`', wait['remedy'])
        self.wait_for('a finding', lambda: wait['text'] in self.start(target[0].home, 'doctor', '--json').stdout.read())
        self.pactfs(target[0].home, 'volume', 'move', 'work', '--cancel', '--force')
        self.wait_for('the end of the wait', lambda: not self.good(target[0], 'waits')['waits'])

    def test_a_promotion_names_the_client_in_the_other_cell(self):
        source, target = self.new_cell('lab', 2), self.new_cell('cloud', 2)
        self.pactfs(source[0].home, 'volume', 'create', 'work', 'replicas=2', 'share=session')
        self.pactfs(source[0].home, 'standby', 'create', 'work', '--to', self.code(target))
        self.hold_up(*(self.mounted(self.join(source, name), f'{name}.mnt') for name in ('writer', 'reader')))
        self.says(self.start(target[0].home, 'standby', 'promote', 'work'), 'reader: an open file has been overwritten')


if __name__ == '__main__':
    harness.main()
