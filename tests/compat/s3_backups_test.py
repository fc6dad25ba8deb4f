#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The backups that a release put into S3 can be verified and restored without the cell, and the cell continues them."""
import json
import pathlib
import time
import unittest

import s3_backups
import storage
import trees
from stored_test import Fixture, main, renew


class Release05(Fixture, unittest.TestCase):
    release, names_history = '0.5', False

    def setUp(self):
        super().setUp()
        self.node, self.stranger = map(self.machines.add, 'ax')
        self.unpack('s3-backups')
        self.server = self.enterContext(storage.object_store(self.machines))
        storage.settle(self.top, self.server)
        self.reference = f'{self.top}/reference'

    def ask(self, verb, name, *words):
        bucket, *flags = s3_backups.address(name, self.stranger, self.server)
        return json.loads(self.stranger.run('backup', verb, bucket, *words, *flags, '--json'))

    def restores(self, name, number, *words):
        folder = f'{self.top}/restored-{name}-{number}'
        self.ask('restore', name, folder, *words)
        self.assertEqual(trees.describe(folder), trees.describe(self.reference))

    def test_each_backup_is_restored_without_the_cell(self):
        listed = {name: self.ask('list', name)['backups'] for name in s3_backups.TARGETS}
        for name, backups in listed.items():
            self.assertEqual([(one['number'], one['whole'], one['sealed']) for one in backups],
                             [(number, number == 1, name == 'encrypted') for number in (1, 2, 3)])
            self.assertEqual(self.ask('verify', name)['backups'], 3)
        for index, action in enumerate((trees.fill, trees.change, s3_backups.patch)):
            action(self.reference)
            for name, backups in listed.items():
                with self.subTest(name, backup=index + 1):
                    self.restores(name, index, '--at', f'@{backups[index]["made"] + 0.001:.3f}')

    def test_a_backup_of_several_objects(self):
        self.ask('verify', 'long')
        self.ask('restore', 'long', f'{self.top}/restored')
        self.assertTrue(pathlib.Path(self.top, 'restored/long').read_bytes() == s3_backups.LONG)

    def test_the_cell_adds_an_increment(self):
        node, made = self.node, self.ask('list', 'encrypted')['backups'][-1]['made']
        renew(self.top)
        node.up()
        mount = storage.mount_when_writable(node, 'work')
        began, age = time.time(), node.json('volume', 'show', 'work')['last_backup_age_s']
        self.assertTrue(began - made - 60 < age < time.time() - made + 2, age)
        for action in (trees.fill, trees.change, s3_backups.patch):
            action(self.reference)
        for top in (self.reference, mount):
            trees.write(f'{top}/one more', b'a page')
        for name in s3_backups.TARGETS:
            with self.subTest(name):
                added = s3_backups.back_up(node, 'work', name, self.server)
                self.assertEqual((added['number'], added['whole']), (4, not self.names_history))
                self.restores(name, 4)
        for top in (self.reference, mount):
            trees.write(f'{top}/one more', b'another page')
        for name in s3_backups.TARGETS:
            with self.subTest(name):
                added = s3_backups.back_up(node, 'work', name, self.server)
                self.assertEqual((added['number'], added['whole']), (5, False))
                self.assertLessEqual(added['bytes'], 4096)
                self.restores(name, 5)
        node.umount(mount)
        self.new_volume()

    def new_volume(self):
        """It gets the contract and the labels that the release saved."""
        node, mount = self.node, f'{self.top}/again'
        self.server.objects = {key: data for key, data in self.server.objects.items() if pathlib.Path(self.top, 'bucket', key).exists()}
        bucket, *flags = s3_backups.target('plain', node, self.server)
        node.run('backup', 'restore', bucket, mount, *flags, '--create', 'again', '--home', node.home)
        self.assertEqual(*({key: node.json('volume', 'show', name)[key] for key in ('contract', 'labels')} for name in ('again', 'work')))
        self.assertIn(s3_backups.LABEL, node.run('volume', 'label', 'again', '--home', node.home))
        node.umount(mount)


class Release06(Release05):
    release, names_history = '0.6', True


if __name__ == '__main__':
    main()
