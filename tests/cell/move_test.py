#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""pactfs volume move to a node without a replica: the guide's commands, refusals, and moves under eight writers.

PACTFS_SOAK=1 also moves volumes of the other presets, and prints the longest pause of ten moves each.
"""
import json
import os
import pty
import re
import signal
import statistics
import subprocess
import unittest

from harness import cell
from harness.cell import PACTFS, Mounting
from writers import Writers
from harness.manual import section, steps

HERE = os.path.dirname(os.path.abspath(__file__))
SOAK = bool(os.environ.get('PACTFS_SOAK'))


class Moves(Mounting):
    def setUp(self):
        super().setUp()
        self.alpha = self.first('alpha')
        self.beta, self.gamma, self.delta = (self.join(name) for name in ('beta', 'gamma', 'delta'))
        self.wait_for('four nodes with their versions', lambda: self.ready() == 4)
        self.wait_for('three members', lambda: len(self.good(self.alpha, 'status')['registry']['members']) == 3)
        self.env = dict(os.environ, PACTFS_HOME=self.gamma.home, PATH=os.path.dirname(PACTFS) + os.pathsep + os.environ['PATH'])

    def ready(self):
        rows = self.good(self.gamma, 'nodes')['nodes']
        return sum(row['alive'] and row['wire_version'] == rows[0]['wire_version'] for row in rows)

    def start(self, *words, **options):
        child = subprocess.Popen([PACTFS, *words], env=self.env, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True,
                                 **{'stderr': subprocess.STDOUT, **options})
        self.enterContext(child)
        self.addCleanup(child.kill)
        return child

    def finish(self, child, code=0, says=''):
        said = child.communicate(timeout=cell.PATIENCE_S)[0]
        self.assertEqual(child.returncode, code, said)
        self.assertIn(says, said)
        return said

    def pactfs(self, *words, code=0, says=''):
        return self.finish(self.start(*words), code, says)

    def create(self, name, *words, pinned=False):
        """On alpha, beta and gamma; alpha is the primary."""
        self.pactfs('volume', 'create', name, '--on', 'alpha,beta,gamma', *words)
        if not pinned:
            self.pactfs('volume', 'set', name, '--on', 'any')

    def show(self, name='work'):
        return self.good(self.gamma, 'volume-show', volume=name)

    def holders(self, name='work'):
        return {row['name']: row['part'] for row in self.show(name)['replicas']}

    def stall(self, target, name='work', **options):
        """Starts a move that cannot end, because its target hears nothing; returns the command."""
        # The source of the last move leaves the view after the record. As a member it would need no copy.
        self.wait_for('the target is no member', lambda: target.number not in self.members(name, self.gamma))
        self.good(target, 'isolate', on=True)
        child = self.start('volume', 'move', name, target.name, **options)
        self.wait_for('the copy begins', lambda: child.poll() is not None or self.show(name).get('move', {}).get('phase') == 'copying')
        if child.poll() is not None:
            self.fail(child.stdout.read())
        return child

    def test_guide_and_refusals(self):
        self.create('work')
        with open(os.path.join(HERE, '../../docs/operate/nodes.md'), encoding='utf-8') as page:
            commands = steps(section(page.read(), 'Move a replica'))
        self.assertGreaterEqual(len(commands), 4)
        for _, command, expected in commands:
            if 'volume show' in command:
                stalled = self.stall(self.beta)
                self.while_moving()
            done = subprocess.run(['bash', '-o', 'pipefail', '-c', command], env=self.env, capture_output=True, text=True, check=False,
                                  timeout=cell.PATIENCE_S)
            self.assertEqual(done.returncode, 0, done.stderr)
            if '--json' in command:
                self.assertEqual(json.loads(done.stdout), json.loads('\n'.join(expected)))
            else:
                self.assertEqual(re.sub(r' --home \S+', '', done.stdout).splitlines(), expected)
        self.finish(stalled, 1, "The replicas of 'work' are on gamma, delta (primary), alpha")
        self.good(self.beta, 'isolate', on=False)
        self.assertNotIn('on', self.show())
        self.refusals()

    def while_moving(self):
        self.wait_for('status shows it', lambda: 'moving to beta' in self.pactfs('status'))
        self.assertEqual(json.loads(self.pactfs('volume', 'list', '--json'))['volumes'][0]['move']['to'], 'beta')
        self.assertEqual(self.good(self.gamma, 'overview')['volumes'][0]['move']['from'], 'delta')
        self.pactfs('volume', 'move', 'work', 'beta', '--from', 'alpha', code=1, says='is moving from delta to beta')
        ours, theirs = pty.openpty()
        watcher = self.start('volume', 'move', 'work', 'beta', stderr=theirs)
        os.close(theirs)
        self.assertRegex(os.read(ours, 4096).decode(), r'\[ {20}\] (starting|copying)')
        watcher.send_signal(signal.SIGINT)
        watcher.communicate()
        os.close(ours)

    def refusals(self):
        small = os.path.join(self.top, 'small')
        os.mkdir(small)
        subprocess.run(['mount', '-t', 'tmpfs', '-o', 'size=32m', 'none', small], check=True)
        epsilon = cell.Node(small, 'epsilon')
        self.nodes.append(epsilon)
        self.tool('join', epsilon.home, self.invite(), epsilon.address, 'epsilon')
        epsilon.start()
        self.create('pinned', 'versions=write(1d)', pinned=True)
        self.create('voted', '--contract', 'mirror', 'witness=gamma', 'votes=alpha:2')
        self.wait_for('five nodes', lambda: self.ready() == 5)
        for words, code, says in (('work', 2, 'missing'), ('work beta --cancel', 2, 'takes no node'), ('work --cancel', 1, 'is not moving'),
                                  ('work omega', 1, 'omega'), ('work beta --from omega', 1, 'omega'), ('nothing beta', 1, 'nothing'),
                                  ('work beta --from epsilon', 1, 'epsilon has no replica'), ('work alpha --from gamma', 1, 'already'),
                                  ('work epsilon', 1, 'MiB free'), ('pinned delta', 1, 'pinned to'),
                                  ('voted delta --from gamma', 1, 'witness'), ('voted delta --from alpha', 1, 'by name')):
            with self.subTest(words):
                self.pactfs('volume', 'move', *words.split(), code=code, says=says)
        epsilon.end(signal.SIGTERM)
        self.nodes.pop()
        self.wait_for('epsilon is missed', lambda: self.alive(self.gamma) == 4)
        self.pactfs('volume', 'move', 'work', 'epsilon', code=1, says='is not running')
        self.assertFalse([row for row in self.good(self.gamma, 'volume-list')['volumes'] if 'move' in row])

    def loaded(self, name):
        """Two mounts of a volume that holds some data."""
        first, second = (self.mount(node, name).where for node in (self.beta, self.gamma))
        self.data = os.urandom(8 << 20)
        with open(os.path.join(first, 'data'), 'wb') as file:
            file.write(self.data)
            os.fsync(file.fileno())
        return first, second

    def move_to_new_node(self, name):
        self.join('epsilon')
        self.wait_for('five nodes', lambda: self.ready() == 5)
        return self.start('volume', 'move', name, 'epsilon')

    def test_node_that_has_just_joined(self):
        """Its version is not known until it has started, and it is no old node for that."""
        self.create('work', 'versions=write(7d)')
        late = cell.Node(self.top, 'late')
        self.nodes.append(late)
        self.pactfs('join', self.invite(), late.home, '--listen', late.address, *late.naming, '--no-start')
        self.wait_for('gamma knows of it', lambda: len(self.good(self.gamma, 'nodes')['nodes']) == 5)
        move = self.start('volume', 'move', 'work', 'delta')
        self.assertIn('report its version', move.stdout.readline())
        late.start()
        self.assertNotIn('upgraded', self.finish(move))

    def test_stopped_node_cannot_leave(self):
        self.delta.end(signal.SIGTERM)
        self.assertIn('pactfs up', self.pactfs('leave', '--yes', '--home', self.delta.home, code=1, says='is not running'))

    @unittest.skipUnless(SOAK, 'needs PACTFS_SOAK=1')
    def test_new_node(self):
        self.create('work')
        with Writers(self, *self.loaded('work')) as writers:
            self.finish(self.move_to_new_node('work'), says='announcing')
            writers.go_on()
        print(f'longest pause {writers.longest:.2f} s', end=' ')

    def test_under_load(self):
        self.create('work')
        mounts = self.loaded('work')
        with Writers(self, *mounts) as writers:
            self.pactfs('volume', 'move', 'work', 'delta')
            self.assertEqual(self.holders(), {'beta': 'backup', 'gamma': 'backup', 'delta': 'primary'})
            writers.go_on()

            # The mounts do not know a node that joins now, so its complete replica does not become the primary yet.
            move = self.move_to_new_node('work')
            self.wait_for('the move waits for the mounts', lambda: self.show().get('move', {}).get('phase') == 'announcing')
            self.pactfs('volume', 'move', 'work', '--cancel', says='are on beta, gamma, delta (primary)')
            self.finish(move, 1)

            # The next move loses its command, and then its source, which is the primary.
            self.stall(self.alpha).kill()
            self.delta.end(signal.SIGKILL)
            self.good(self.alpha, 'isolate', on=False)
            self.wait_for('the move ends', lambda: self.holders() == {'alpha': 'primary', 'beta': 'backup', 'gamma': 'backup'})
            self.assertNotIn('move', self.show())
            writers.go_on()
        with open(os.path.join(self.mount(self.alpha, 'work').where, 'data'), 'rb') as file:
            self.assertTrue(file.read() == self.data)

    @unittest.skipUnless(SOAK, 'needs PACTFS_SOAK=1')
    def test_pauses(self):
        for preset in os.environ.get('PACTFS_PRESETS', 'strong,vm,mirror,fast-read').split(','):
            self.create(preset, '--contract', preset)
            mounts, pauses, calls = self.loaded(preset), [], 0
            for turn in range(int(os.environ.get('PACTFS_MOVES', 10))):
                spare = next(node for node in self.nodes if node.name not in self.holders(preset))
                with Writers(self, *mounts) as writers:
                    move = self.start('volume', 'move', preset, spare.name)
                    cancels = turn % 5 == 4
                    if cancels:  # as late as it can be done for certain
                        self.wait_for('a complete target', lambda: self.holders(preset).get(spare.name) in ('backup', 'primary'))
                        self.pactfs('volume', 'move', preset, '--cancel')
                    self.finish(move, int(cancels))
                    writers.go_on()
                pauses.append(writers.longest)
                calls += writers.calls
            print(f'\n{preset}: {len(pauses)} moves, {calls} calls; longest pause: median {statistics.median(pauses):.2f} s, worst {max(pauses):.2f} s',
                  flush=True)


if __name__ == '__main__':
    cell.main(verbosity=2)
