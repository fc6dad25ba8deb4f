#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A mount goes on with its hoard when its machine is partitioned together with the volume's primary, which answers but cannot serve."""
import sys
import unittest

import shell
import two_sides
from deployment import Deployment, mm

RECOVERY_S = 60


class IsolatedPrimary(unittest.TestCase):
    def test_mount_goes_on(self):
        with mm.Machines() as machines:
            cell = Deployment(machines, RECOVERY_S)
            first, *others = cell.nodes = [machines.add(name) for name in 'abc']
            first.init()
            for machine in others:
                machine.join(first)
            cell.expect('the registry has three members', lambda: len(cell.ask(first, 'status')['registry']['members']) == 3)
            cell.command(first, 'volume', 'create', 'v', '--contract', 'offline', 'failover=1s')
            near, far = first.mount('v', 'near'), others[0].mount('v', 'far')
            cell.command(first, 'hoard', 'create', 'v')
            cell.expect('the view is complete', lambda: len(cell.ask(first, 'volume', 'show', 'v')['view']['members']) == 3)
            cell.expect('the first node becomes the primary', lambda: cell.command(first, 'volume', 'move', 'v', 'a'))
            cell.expect('the first node is the primary', lambda: cell.ask(first, 'volume', 'show', 'v')['view']['primary'] == 1)
            cell.expect('it is safe to unplug', lambda: cell.ask(first, 'hoard', 'list')['taken'][0]['safe'])
            first.cut()
            try:
                shell.sh(near, 'echo alone > file; sync file', RECOVERY_S)
            finally:
                first.heal_network()
            cell.expect('the change has arrived', lambda: shell.sh(far, 'cat file') == b'alone\n')


if __name__ == '__main__':
    if two_sides.why_not():
        print(f'skipped: {two_sides.why_not()}')
        sys.exit(77)
    mm.main(warnings='ignore')
