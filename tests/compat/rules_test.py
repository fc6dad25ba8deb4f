#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The uncommitted rules that a release has stored run again when the partition ends, with the same result on every replica."""
import pathlib
import unittest

import rules
from stored_test import Fixture, main, mm, renew, wait_healthy


class Release02(Fixture, unittest.TestCase):
    release = '0.2'

    def test_the_later_booking_gets_the_next_hour(self):
        nodes = [self.machines.add(name) for name in 'abc']
        self.unpack('rules')
        renew(self.top)
        for node in nodes:
            node.up()
        for name in rules.VOLUMES:
            with self.subTest(volume=name):
                wait_healthy(nodes[0], name)
                for node in (nodes[0], nodes[-1]):
                    mount = pathlib.Path(node.mount(name, f'{name}-{node.name}'))
                    mm.until('the rule has run again', (mount / '10').exists)
                    mm.until('it has the bookings', lambda: {path.name: path.read_bytes() for path in mount.iterdir()} == rules.BOOKED)
                nodes[0].run('scrub', name, '--home', nodes[0].home)


class Release06(Release02):
    release = '0.6'


if __name__ == '__main__':
    main()
