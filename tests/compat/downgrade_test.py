#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A cell that this program has made returns to the last release, as the changelog's "Before you return" says, and is upgraded again.

PACTFS_RELEASED names the release's program; with_release.py builds one from git.
"""
import os
import pathlib
import unittest

import harness
from harness import site, until

RELEASED = os.environ.get('PACTFS_RELEASED')
PRESETS = ('strong', 'large', 'mirror', 'fast-read', 'config', 'offline', 'edge', 'calendar', 'vm')


def files_named(prefix):
    """Small files, whose changes travel in batches, and one that needs several chunks."""
    return {**{f'{prefix}-{number}': os.urandom(100 * number) for number in range(20)}, f'{prefix}-large': os.urandom(9 << 20)}


@unittest.skipUnless(RELEASED, 'needs PACTFS_RELEASED')
class Downgrade(site.Case):
    def setUp(self):
        super().setUp()
        self.nodes, self.files = self.cell(3), {}
        self.first = self.nodes[0]
        until('the registry survives a node', lambda: len(self.first.json('status')['registry'].get('members', ())) == 3)

    def make(self, volume, *contract):
        self.first.create(volume, '--contract', *contract)
        self.files[volume] = {}
        self.check_and_add(volume, 'first')

    def check_and_add(self, volume, prefix):
        self.first.wait_healthy(volume)
        where, added = self.first.mount(volume), files_named(prefix)
        self.assertEqual(sorted(os.listdir(where)), sorted(self.files[volume]), volume)
        for name, data in self.files[volume].items():
            self.assertTrue(site.read(f'{where}/{name}') == data, f'{volume}/{name} differs')
        for name, data in added.items():
            pathlib.Path(where, name).write_bytes(data)
        self.first.umount(where)
        self.files[volume] |= added

    def install(self, program, serving):
        """Node by node, while the volumes in `serving` recover after each."""
        for node in self.nodes:
            node.down()
            node.program = program
            node.up()
            for volume in serving:
                node.wait_healthy(volume)

    def there_and_back(self, refused=()):
        serving = [volume for volume in self.files if volume not in refused]
        self.install(RELEASED, serving)
        for volume in serving:
            self.check_and_add(volume, 'released')
            self.first.run('scrub', volume)
        for volume in refused:
            self.assertFalse(self.first.state(volume).startswith('healthy'), volume)
        self.install(self.program, serving)
        for volume in self.files:
            self.check_and_add(volume, 'last')
            self.first.run('scrub', volume)

    def test_each_preset_works_in_the_release(self):
        for preset in PRESETS:
            self.make(preset, preset)
        self.there_and_back()

    def test_new_contracts_work_after_the_steps(self):
        self.make('single', 'strong', 'replicas=1')
        self.make('limited', 'strong', 'repair-rate=10M')
        self.first.run('volume', 'set', 'single', 'replicas=2')
        self.first.run('volume', 'set', 'limited', 'repair-rate=unlimited')
        until('the volume has two replicas', lambda: ' 2 of 2 ' in self.first.run('volume', 'list').stdout)
        self.there_and_back()

    def test_volumes_that_the_release_refuses_stay_whole(self):
        self.make('single', 'strong', 'replicas=1')
        self.make('limited', 'strong', 'repair-rate=10M')
        self.make('plain', 'strong')
        self.there_and_back(refused=('single', 'limited'))


if __name__ == '__main__':
    harness.main()
