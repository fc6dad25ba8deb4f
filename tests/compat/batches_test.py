#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The batches in the journal of a release's mount are made exactly once, whether the node has seen them or not."""
import glob
import pathlib
import unittest

import batches
import safeguards
import storage
from stored_test import Fixture, main, renew


class Release06(Fixture, unittest.TestCase):
    release = '0.6'

    def test_each_change_is_made_once(self):
        node, client = map(self.machines.add, 'ax')
        self.unpack('batches')
        renew(self.top)
        safeguards.undo_reboot(*glob.glob(f'{client.home}/unsent/work.*.journal'))
        node.up()
        client.umount(client.mount('work', 'resumed'))
        self.assertEqual(client.json('unsent', 'list')['unsent'], [])
        folder = pathlib.Path(storage.mount_when_writable(node, 'work'), 'folder')
        self.assertEqual({path.name: path.read_bytes() for path in folder.iterdir()}, batches.contents())


if __name__ == '__main__':
    main()
