#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A cell and its standby are upgraded node by node, while a mount of the release writes and backups are made. A planned promotion, a
forced one, and a restore after each are then right.

PACTFS_RELEASED names the release's program; with_release.py builds one from git.
"""
import itertools
import os
import threading
import time
import unittest

import harness
from harness import site
from harness.processes import PACTFS, until

RELEASED = os.environ.get('PACTFS_RELEASED')
FILES = 20
PAUSE_S = 0.05  # between two changes


def contents(folder):
    return {name: site.read(f'{folder}/{name}') for name in os.listdir(folder)}


class Writer(threading.Thread):
    """Replaces the files in turn. Each version is synced, and begins with its number."""

    def __init__(self, mount):
        super().__init__(daemon=True)
        self.mount, self.synced, self.count, self.error, self.ends = mount, {}, 0, None, threading.Event()

    def run(self):
        try:
            for number in itertools.count():
                name, data = f'file{number % FILES}', f'{number} '.encode() + os.urandom(number * 997 % 50000)
                site.write(f'{self.mount}/{name}.new', data)
                site.file_command(['sh', '-c', 'mv "$0.new" "$0" && sync "$0"', f'{self.mount}/{name}'], b'', site.PATIENCE_S)
                self.synced[name], self.count = data, number + 1
                if self.ends.wait(PAUSE_S):
                    return
        except Exception as error:  # the test's thread reports it
            self.error = error

    def await_progress(self, changes):
        goal = self.count + changes
        until('the writer goes on', lambda: self.error or self.count >= goal)
        assert not self.error, self.error


@unittest.skipUnless(RELEASED, 'set PACTFS_RELEASED, or run: make upgrade')
class Upgrade(site.Case):
    def new_cell(self, name):
        nodes = [self.machine(f'{name}{number}') for number in (1, 2, 3)]
        for node in nodes:
            node.env = {'PACTFS_CELLS': self.path(f'cells-{name}')}
        nodes[0].init('--cell', name)
        for node in nodes[1:]:
            node.join(nodes[0])
        until('the registry has three members', lambda: len(nodes[0].json('status')['registry']['members']) == 3)
        nodes[0].wait_for_nodes(3)
        return nodes

    def setUp(self):
        super().setUp()
        self.program = os.path.abspath(RELEASED)
        self.lab, self.cloud = site.together(self.new_cell, ['lab', 'cloud'])
        self.lab[0].create('work', 'replicas=3', 'failover=1s')
        self.lab[0].run('standby', 'create', 'work', '--to', self.cloud[0].run('invite', '--volume').stdout.strip())
        self.client = self.machine('client')
        self.client.env = self.lab[0].env
        self.client.join(self.lab[0], role='client')

    def await_standby(self, source):
        now = time.time()
        until('all replicas of the standby follow', lambda: (state := source.json('standby', 'show', 'work', code=None)).get('as_of', 0) > now
              and state['whole_replicas'] == 3)

    def back_up(self, node):
        """Returns whether the backup is a full one."""
        return node.json('backup', 'create', 'work', self.path('backups'))['whole']

    def restored(self, node):
        folder = self.path(f'restored-{next(self.numbers)}')
        node.run('backup', 'verify', self.path('backups'))
        node.run('backup', 'restore', self.path('backups'), folder)
        return contents(folder)

    def check_backup(self, writer):
        """It has each file as it was synced before, or newer."""
        earlier = dict(writer.synced)
        is_full = self.back_up(self.lab[0])
        found = self.restored(self.lab[0])
        for name, data in earlier.items():
            self.assertTrue(found[name] == data or int(found[name].split()[0]) > int(data.split()[0]), name)
        return is_full

    def upgrade(self, nodes):
        lab, cloud = self.lab, self.cloud
        mount = self.client.mount('work')
        writer = Writer(mount)
        writer.start()
        self.addCleanup(writer.ends.set)
        writer.await_progress(FILES)
        full = [self.check_backup(writer)]
        for node in nodes:
            node.down()
            node.program = PACTFS
            node.up()
            lab[0].wait_healthy('work')
            writer.await_progress(FILES // 4)
            self.await_standby(lab[0])
            full.append(self.check_backup(writer))
        full.append(self.check_backup(writer))
        print(f'full backups: {full}')
        self.assertFalse(full[-1], 'the backups are incremental again')
        writer.ends.set()
        writer.join()
        self.assertIsNone(writer.error)
        self.client.umount(mount)

        cloud[0].run('standby', 'promote', 'work')
        there = cloud[0].mount('work')
        self.assertEqual(contents(there), writer.synced)
        self.assertEqual([entry for node in lab + cloud for entry in node.json('quarantine', 'list')['entries']], [])
        site.write(f'{there}/kept', b'in both cells')
        expected = contents(there)
        self.await_standby(cloud[0])
        self.kill(*lab)
        site.write(f'{there}/lost', b'only in cloud')
        cloud[0].umount(there)
        self.back_up(cloud[0])
        self.assertEqual(self.restored(cloud[0]), expected | {'lost': b'only in cloud'})

        self.kill(*cloud)
        self.up(*lab)
        until('the standby is promoted', lambda: lab[0].succeeds('standby', 'promote', 'work', '--force', '--yes'))
        self.assertEqual(contents(lab[0].mount('work')), expected)
        self.back_up(lab[0])
        self.assertEqual(self.restored(lab[0]), expected)
        self.up(*cloud)
        until('the old cell has stopped', lambda: cloud[0].json('standby', 'show', 'work', code=None).get('role') == 'former')

    def test_source_first(self):
        self.upgrade(self.lab + self.cloud)

    def test_standby_first(self):
        self.upgrade(self.cloud + self.lab)


if __name__ == '__main__':
    harness.main()
