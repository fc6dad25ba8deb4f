#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A release's resumed backups and those with snapshots can be restored, and the cell continues its interrupted ones and its timelines."""
import json
import os
import pathlib
import unittest

import long_backups
import s3_backups
import storage
from stored_test import Fixture, main, renew


class Release06(Fixture, unittest.TestCase):
    release = '0.6'

    def setUp(self):
        super().setUp()
        self.node = self.machines.add('a')
        self.unpack('long-backups')
        self.server = self.enterContext(storage.object_store(self.machines))
        storage.settle(self.top, self.server)

    def in_s3(self, name):
        return s3_backups.address(name, self.node, self.server)

    def restore(self, target, name, *words):
        folder = pathlib.Path(self.top, name)
        self.node.run('backup', 'verify', *target)
        self.node.run('backup', 'restore', target[0], str(folder), *target[1:], *words)
        return folder

    def start(self, volume):
        renew(self.top)
        self.node.up()
        self.node.umount(storage.mount_when_writable(self.node, volume))

    def test_a_resumed_backup_is_restored(self):
        self.assertTrue((self.restore(self.in_s3('resumed'), 'restored') / 'long').read_bytes() == long_backups.LONG)

    def test_an_interrupted_backup_is_resumed(self):
        self.start('long')
        made = self.node.json(*long_backups.creating(self.node, 'long', 'interrupted', self.server))
        self.assertGreater(made['resumed_bytes'], 0)
        self.assertTrue((self.restore(self.in_s3('interrupted'), 'restored') / 'long').read_bytes() == long_backups.LONG)

    def test_snapshots_are_restored(self):
        for place, target in (('s3', self.in_s3('snapshots')), ('directory', [f'{self.top}/snapshots'])):
            with self.subTest(place):
                self.holds(self.restore(target, f'{place}-newest'), 'changed')
                self.holds(self.restore(target, f'{place}-before', '--snapshot', 'before'), 'filled')

    def test_the_timelines_tell_the_histories_apart(self):
        target = [f'{self.top}/histories']
        self.start('work')
        added = long_backups.add_file_and_back_up(self.node, 'added', '--no-snapshots')  # an older snapshot would begin a new chain
        self.assertEqual((added['number'], added['whole']), (3, False))
        self.assertEqual({'lost', 'kept', 'added'} & set(os.listdir(self.restore(target, 'newest'))), {'kept', 'added'})
        long_backups.add_file_and_back_up(self.node, 'last', '--no-snapshots', '--keep', '1')
        first = json.loads(self.node.run('backup', 'list', *target, '--json'))['backups'][0]
        self.assertEqual(first['number'], 1)
        self.assertEqual((self.restore(target, 'other', '--at', f'@{first["made"] + 0.001:.3f}') / 'lost').read_bytes(), b'lost')


if __name__ == '__main__':
    main()
