#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""After a long absence, an `edge` replica merges its files into one of another release, in either direction.

PACTFS_RELEASED names the release's program; with_release.py builds one from git.
"""
import os
import unittest

import harness
from harness import site, until

RELEASED = os.environ.get('PACTFS_RELEASED')
FILLER = 1 << 20


@unittest.skipUnless(RELEASED, 'needs PACTFS_RELEASED')
class Absence(site.Case):
    def work_alone(self, node):
        """Until the node no longer keeps its updates for the other. Then it stops."""
        where = node.mount('v')
        site.write(f'{where}/by-{node.name}', node.name.encode())

        def overflows():
            site.write(f'{where}/filler-{node.name}', os.urandom(FILLER))
            return 'are no longer kept' in node.log()
        until('the updates take too much space', overflows)
        node.umount(where)
        node.down()

    def merge(self, released):
        n1, n2, _ = nodes = self.cell(3)
        until('the registry survives a node', lambda: len(n1.json('status')['registry'].get('members', ())) == 3)
        nodes[released].down()
        nodes[released].program = RELEASED
        nodes[released].up()
        n1.create('v', '--contract', 'edge', 'replicas=2', 'size=64M', '--on', 'n1,n2')
        n2.down()
        self.work_alone(n1)
        n2.up()
        self.work_alone(n2)
        self.up(n1, n2)
        until('one replica has yielded', lambda: 'the rebuild begins' in n1.log() + n2.log())
        n1.wait_healthy('v')
        for node in n1, n2:
            where = node.mount('v')
            self.assertEqual(sorted(os.listdir(where)), ['by-n1', 'by-n2', 'filler-n1', 'filler-n2'])
            self.assertEqual([site.read(f'{where}/by-{name}') for name in ('n1', 'n2')], [b'n1', b'n2'])
        return n1 if 'the rebuild begins' in n1.log() else n2

    def test_the_release_receives(self):
        self.assertNotEqual(self.merge(released=0).program, RELEASED)

    def test_the_release_yields(self):
        self.assertEqual(self.merge(released=1).program, RELEASED)


if __name__ == '__main__':
    harness.main()
