#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Whole homes are restored from images, and start before the intact ones. The cell serves what is left, and reports what is lost."""
import os
import shutil
import time

import harness
from harness import advice, site, until
from harness.processes import run


def take_image(node):
    """Of the running machine."""
    node.pause()
    run('cp', '-a', '--sparse=always', node.home, f'{node.home}.image')
    node.resume()


def restore_image(node):
    shutil.rmtree(node.home)
    os.rename(f'{node.home}.image', node.home)


def put(node, name):
    where = node.mount('v')
    site.write(f'{where}/{name}', b'synced')
    node.umount(where)


def doctor(node):
    return node.json('doctor', node.home, code=None)


def findings(node):
    return {finding['code']: finding['text'] for finding in doctor(node)['findings']}


def wait_for_members(*nodes):
    for node in nodes:
        until(f'{node} knows three members', lambda: sum(row['registry'] for row in node.json('node', 'list', code=None).get('nodes', [])) == 3)


class RestoredHomes(site.Case):
    def test_witness_reports_the_loss_of_both_replicas(self):
        n1, n2, witness = nodes = self.cell(3)
        wait_for_members(*nodes)
        n1.create('v', '--contract', 'mirror', 'witness=n3')
        put(n1, 'old')
        site.together(take_image, [n1, n2])
        put(n1, 'lost')
        self.down(*nodes)
        site.together(restore_image, [n1, n2])
        self.up(n1, n2)
        until('they serve', lambda: n1.json('volume', 'show', 'v', code=None).get('writes'))
        witness.up()
        n1.wait_healthy('v')
        self.assertEqual(os.listdir(n1.mount('v')), ['old'])
        until('the witness logs the loss', lambda: 'has lost committed changes' in witness.log())
        for node in nodes:
            until(f'doctor on {node} reports the loss', lambda: 'changes-lost' in findings(node))
        self.assertIn('v has lost committed changes', witness.run('status', code=None).stdout)
        with advice.ends(n1, 'changes-lost') as adviser:
            adviser.follow('acknowledge-loss')
        until('the warning ends', lambda: doctor(n1)['state'] == 'healthy')

    def restore_from_before_the_volume(self):
        """The others doubt the registry when they meet this home, which has no replica to wait for. They are paused then."""
        n1, = self.cell(1)
        take_image(n1)
        n2, n3 = (self.machine(name).join(n1) for name in ('n2', 'n3'))
        wait_for_members(n1, n2, n3)
        n1.create('v')
        put(n1, 'file')
        taken = site.read(f'{n1.home}.image/incarnation')
        for node in (n2, n3):
            until(f'{node} has saved a later incarnation',
                  lambda: (now := site.read(f'{n1.home}/incarnation')) != taken and now[16:32] in site.read(f'{node.home}/registry.saved'))
        self.kill(n1, n2, n3)
        restore_image(n1)
        n1.up()
        for node in (n2, n3):
            node.up()
            until(f'{node} doubts the registry', lambda: any(row.get('doubts_view') for row in node.json('status', code=None)['volumes']))
            node.pause()
        return n1, n2, n3

    def assert_recovers(self, n1, n2, n3):
        for node in (n2, n3):
            node.resume()
        n2.wait_healthy('v')
        self.assertEqual(site.read(n1.mount('v') + '/file'), b'synced')

    def test_image_from_before_the_volume(self):
        self.assert_recovers(*self.restore_from_before_the_volume())

    def test_restored_node_asks_again_when_the_others_hang(self):
        """It knows of them only by their connections, and returns to its own registry when their reports have expired."""
        n1, n2, n3 = self.restore_from_before_the_volume()
        until('n1 has heard of their registry', lambda: 'It waits for theirs' in n1.log())
        until('n1 uses its own again', lambda: 'registry_refused' not in n1.json('status', code=None))
        time.sleep(4)  # lint: sleep-ok: the length of the fault, which outlasts the timeout of n1's last hello
        self.assert_recovers(n1, n2, n3)

    def test_image_with_the_volume_from_the_time_alone(self):
        """Its own registry lets the restored node form a view. The second node meets it, and so waits for it when it is gone."""
        n1, = self.cell(1)
        n1.run('volume', 'create', 'v', 'replicas=2')
        put(n1, 'old')
        take_image(n1)
        n2, n3 = (self.machine(name).join(n1) for name in ('n2', 'n3'))
        wait_for_members(n1, n2, n3)
        n1.run('volume', 'set', 'v', 'replicas=3')
        until('v has three replicas', lambda: all('{1 2 3}' in node.log().replace('*', '') for node in (n2, n3)))
        put(n1, 'new')
        self.kill(n1, n2, n3)
        restore_image(n1)
        n1.up()
        until('the restored node serves', lambda: n1.json('volume', 'show', 'v', code=None).get('writes'))
        n2.up()
        until('it stops', lambda: any(row.get('fenced') for row in n1.json('status', code=None)['volumes']))
        step = until('doctor has a verdict', lambda: (step := doctor(n1)['next'])['code'] != 'wait' and step)
        self.assertNotIn('--rescue-registry', str(step))
        until('n2 doubts the registry', lambda: any(row.get('doubts_view') for row in n2.json('status', code=None)['volumes']))
        self.kill(n1)
        n3.up()

        def serves():
            return n2.json('volume', 'show', 'v', code=None).get('writes')
        until('n2 waits for n1, unless n3 takes over', lambda: 'may have gone back in time' in n2.log() or serves())
        until('v serves or is rescued', lambda: serves() or n2.run('volume', 'rescue', 'v', '--yes', code=None).returncode == 0)
        self.assertEqual(sorted(os.listdir(n2.mount('v'))), ['new', 'old'])

    def test_registry_is_rebuilt_from_the_newest_copy(self):
        """The restored node has made more revisions since the fork than the lost majority."""
        n1, = self.cell(1)
        take_image(n1)
        n2, n3 = (self.machine(name).join(n1) for name in ('n2', 'n3'))
        wait_for_members(n1, n2, n3)
        self.kill(n1, n2, n3)
        restore_image(n1)
        n1.up()
        for number in range(60):
            n1.run('node', 'set', 'n1', f'count={number}')
        n2.up()

        def rescue():
            step = n2.json('doctor', n1.home, n2.home, code=None)['next']
            if step['code'] == 'tell-address':
                n1.run(*step['commands'][0]['argv'][1:])
            while step and step['code'] != 'rescue-registry':
                step = step.get('otherwise')
            return step
        step = until('doctor advises a rescue', rescue)
        self.assertGreater(*(node.json('status', code=None)['saved_registry']['revision'] for node in (n1, n2)))
        self.assertEqual(step['commands'][-1]['argv'], ['pactfs', 'up', n2.home, '--rescue-registry', '--yes'])


if __name__ == '__main__':
    harness.main()
