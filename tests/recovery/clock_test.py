#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A wrong clock locks nobody out, expires nothing, and does not make `restore --at` return other contents."""
import errno
import os
import subprocess
import time

import harness
from harness import site, until

ONE_NODE = ('replicas=2', 'least=1')


def restart(node, offset=None):
    node.down()
    node.env = site.shifted_clock(offset) if offset else {}
    node.up()


def moment():
    """A whole second between all earlier and all later changes."""
    second = int(time.time()) + 1
    until('that second has begun', lambda: time.time() > second + 0.1)
    return f'@{second}'


def snapshots(node):
    return {row['name'] for row in node.json('snapshot', 'list', 'v')['snapshots']}


class Clock(site.Case):
    def test_one_node_of_three(self):
        nodes = first, second, _ = self.cell(3)
        first.create('v', 'versions=write(7d)')
        until('another node is the primary', lambda: second.succeeds('volume', 'move', 'v', 'n2'))
        restart(first, '+400d')
        restart(first, '+2h')
        until('the others outvote its clock', lambda: 'ahead of the cell' in first.run('status').stdout)
        until('it is the primary', lambda: second.succeeds('volume', 'move', 'v', 'n1'))
        file = second.mount('v') + '/file'
        site.write(file, b'wanted')
        moment()  # an outvoted node knows the time to within a second
        then = moment()
        moment()
        site.write(file, b'mistake')
        second.run('restore', file, '--at', then, '--overwrite')
        self.assertEqual(site.read(file), b'wanted')
        restart(first)
        for node in nodes:
            node.wait_healthy('v')

    def test_whole_cell_ahead(self):
        node, = self.cell(1)
        # The node will refuse the laptop, and the next snapshot would wait out its grace period.
        node.run('volume', 'create', 'v', *ONE_NODE, 'versions=write(7d)', 'snapshots=monthly*1', 'grace=0s')
        node.run('volume', 'create', 'deleted', *ONE_NODE)
        node.run('volume', 'delete', 'deleted', '--yes')
        laptop = self.machine('laptop').join(node, role='client')
        where = laptop.mount('v')
        file = f'{where}/file'
        site.write(file, b'before')
        before = moment()
        site.write(file, b'overwritten')
        kept = until('the first snapshot', lambda: snapshots(node))

        restart(node, '+400d')
        self.assertIn('the time has jumped', node.run('status').stdout)
        until('a snapshot of the future', lambda: snapshots(node) - kept)
        code = node.invite('--client')
        node.run('clean', 'v')
        until('the node takes the laptop for expired', lambda: 'refuses this machine' in laptop.run('status', code=None).stdout)
        restart(node)

        until('the mount recovers', lambda: 'refuses this machine' not in laptop.run('status').stdout)
        node.run('volume', 'restore', 'deleted')
        self.assertEqual(len(snapshots(node)), 2)
        self.assertIn('expired', self.machine('late').run('join', code, self.path('late'), code=1).stderr)
        site.write(file, b'undated')
        undated = moment()
        site.write(file, b'last')
        self.assertIn('a clock was wrong', laptop.run('restore', file, '--at', undated, '--overwrite', code=1).stderr)
        for at, result in ((undated, -errno.ESTALE), (before, 0)):
            self.assertEqual(int(subprocess.check_output([os.environ['BEGIN_AT'], laptop.home, 'v', at[1:]])), result)
        laptop.run('restore', file, '--at', before, '--overwrite')
        self.assertEqual(site.read(file), b'before')
        laptop.umount(where)

        restart(node, '+401d')  # the timestamps are in the past now
        self.assertIn('a clock was wrong', node.run('mount', '--at', undated, 'v', where, code=1).stderr)

    def test_whole_cell_behind(self):
        node, = self.cell(1)
        node.run('volume', 'create', 'v', *ONE_NODE)
        began = time.time()
        restart(node, '-400d')
        node.run('volume', 'delete', 'v', '--yes')
        desk = self.machine('desk').join(node, role='administrator')
        restart(node)
        self.assertGreater(desk.json('volume', 'show', 'v')['deleted'], began - 3600)
        desk.run('volume', 'restore', 'v')

    def test_commands_renew_certificates(self):
        node, = self.cell(1)
        node.run('volume', 'create', 'v', *ONE_NODE)
        uses = {self.machine('desk').join(node, role='administrator'): ('node', 'list'),
                self.machine('cron').join(node, role='client'): ('snapshot', 'list', 'v')}
        idle = self.machine('idle').join(node, role='client')
        restart(node, '+300d')
        until('status warns', lambda: "certificate of 'idle' expires" in node.run('status').stdout)
        for machine, words in uses.items():
            machine.run(*words, env=node.env)
        self.assertNotRegex(node.run('status').stdout, "'desk'|'cron'")
        restart(node, '+370d')
        for machine, words in uses.items():
            machine.run(*words, env=node.env)
        self.assertIn('expired', idle.run('node', 'list', env=node.env, code=1).stderr)


if __name__ == '__main__':
    harness.main()
