#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The keys that a release added to a `bft` volume work, those that it revoked do not, and the rotated key owns the volume."""
import unittest

import trees
from client_keys import public_key
from harness import machines as mm
from harness.site import together
from stored_test import Fixture, main, renew, wait_healthy


class Release05(Fixture, unittest.TestCase):
    release = '0.5'

    def test_keys(self):
        owner, added, revoked, copier = nodes = [self.machines.add(name) for name in 'abcd']
        self.unpack('client-keys')
        renew(self.top)
        together(mm.Machine.up, nodes)
        wait_healthy(owner, 'safe')
        listed = owner.json('key', 'list', 'safe')['keys']
        self.assertEqual([(one['name'], one['key']) for one in listed if one['role'] == 'client'], [('b', public_key(added))])
        for node in (revoked, copier):
            self.assertRaisesRegex(RuntimeError, 'pactfs key create', node.mount, 'safe', 'refused')
        self.assertRaisesRegex(RuntimeError, 'has been revoked', copier.run, 'key', 'rotate', 'safe', '--home', copier.home)
        mount = added.mount('safe', 'added')
        self.holds(mount, 'filled')
        trees.change(mount)
        added.umount(mount)
        owner.run('key', 'create', 'safe', 'again', public_key(revoked), '--home', owner.home)
        self.holds(mount := revoked.mount('safe', 'again'), 'changed')
        revoked.umount(mount)
        wait_healthy(owner, 'unrotated')
        self.holds(mount := owner.mount('unrotated', 'unrotated'), 'filled')
        owner.umount(mount)


class Release06(Release05):
    release = '0.6'


if __name__ == '__main__':
    main()
