#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The `bft` replicas of a release and of this version each execute every request, and agree on the results.

PACTFS_RELEASED names the release's program; with_release.py builds one from git.
"""
import fcntl
import os
import unittest

import harness
from harness import site

RELEASED = os.environ.get('PACTFS_RELEASED')
BLOCKS = 4200  # release 0.6 frees them in one step, and later ones in two


@unittest.skipUnless(RELEASED, 'needs PACTFS_RELEASED')
class MixedBft(site.Case):
    def upgrade(self, node):
        node.down()
        node.program = harness.PACTFS
        node.up()
        node.wait_healthy('v')

    def change(self, where, name):
        with open(f'{where}/{name}', 'wb', buffering=0) as file:
            fcntl.lockf(file, fcntl.LOCK_EX)
            file.write(name.encode())
            os.fsync(file.fileno())

    def test_node_by_node(self):
        self.program = RELEASED
        n1, n2, n3, n4 = self.cell(4)
        n1.create('v', '--contract', 'bft')
        where = n1.mount('v')
        with open(f'{where}/huge', 'wb', buffering=0) as file:
            for block in range(BLOCKS):
                os.pwrite(file.fileno(), b'x', block << 17)
        for node in n2, n3, n1:  # so the first primary and its successor are new
            self.upgrade(node)
            self.change(where, node.name)
        n3.down()  # each quorum now has the release's replica
        os.truncate(f'{where}/huge', 1)
        self.change(where, 'mixed')
        n3.up()
        n1.wait_healthy('v')
        self.upgrade(n4)
        n1.wait_for_nodes(4)
        self.change(where, n4.name)
        n1.umount(where)
        where = n1.mount('v')
        self.assertEqual({name: site.read(f'{where}/{name}') for name in os.listdir(where)},
                         {'huge': b'x'} | {name: name.encode() for name in ('n1', 'n2', 'n3', 'n4', 'mixed')})
        n1.run('scrub', 'v')


if __name__ == '__main__':
    harness.main()
