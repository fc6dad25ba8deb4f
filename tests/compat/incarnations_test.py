#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The incarnations that a release stored still tell a current home from an old image, and a fenced replica stays fenced."""
import unittest

import incarnations
import storage
from stored_test import Fixture, main, renew


class Release05(Fixture, unittest.TestCase):
    release = '0.5'

    def setUp(self):
        super().setUp()
        self.registrar, self.node = map(self.machines.add, 'ab')
        self.unpack('incarnations')

    def start(self):
        renew(self.top)
        self.registrar.up()
        self.node.up()

    def serves(self, name, tree):
        mount = storage.mount_when_writable(self.registrar, name)
        self.holds(mount, tree)
        self.registrar.umount(mount)

    def waits_for_a_rescue(self, name):
        registrar = self.registrar
        incarnations.await_fence(registrar, name)
        self.assertFalse(storage.shown(registrar, name).get('writes'))
        registrar.run('volume', 'rescue', name, '--yes', '--home', registrar.home)
        self.serves(name, 'filled')

    def test_the_current_home_is_recognised(self):
        self.start()
        self.serves('work', 'changed')
        self.assertNotIn('has since run from a newer one', self.node.log())
        self.waits_for_a_rescue('fenced')

    def test_the_old_image_is_detected(self):
        incarnations.restore_image(self.node)
        self.start()
        self.waits_for_a_rescue('work')


class Release06(Release05):
    release = '0.6'


if __name__ == '__main__':
    main()
