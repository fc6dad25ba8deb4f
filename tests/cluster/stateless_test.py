#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A machine that does not reach the primary, but another replica of a volume with `server = stateless`, goes on."""
import os
import sys
import time
import unittest

from harness import machines as mm


class Roundabout(unittest.TestCase):
    def setUp(self):
        self.machines = mm.Machines()
        self.addCleanup(self.machines.close)
        self.machines.__enter__()

    def change(self, number):
        """Seconds that it took."""
        began = time.monotonic()
        with open(f'{self.where}/{number}', 'xb', buffering=0) as file:
            file.write(b'%d' % number)
        return time.monotonic() - began

    def test_cut_from_the_primary(self):
        nodes, (client,) = self.machines.cell(3, clients=1)
        nodes[0].run('volume', 'create', 'work', 'server=stateless', '--home', nodes[0].home)
        self.where = client.mount('work', 'mount')
        view = nodes[0].json('volume', 'show', 'work')['view']
        primary = nodes[view['primary'] - 1]
        self.change(0)
        client.cut_from(primary)
        first = self.change(1)
        slowest = max(self.change(number) for number in range(2, 50))
        print(f'cut off from the primary: the first change took {first:.1f} s, the slowest of 48 behind it {slowest * 1000:.0f} ms')
        self.assertLess(first, 20)
        self.assertEqual(nodes[0].json('volume', 'show', 'work')['view'], view)
        client.rejoin(primary)
        self.assertEqual(sorted(map(int, os.listdir(self.where))), list(range(50)))
        client.umount(self.where)


if __name__ == '__main__':
    missing = mm.why_not()
    if missing:
        print(missing)
        sys.exit(77)
    mm.main(verbosity=2)
