#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A backup says when it cannot get changes that its own machine has made."""
import harness
from harness import site


class Outdated(site.Case):
    def test_the_only_replica_with_a_change_is_down(self):
        n1, n2, n3 = self.cell(3)
        n3.create('v', '--contract', 'edge', 'replicas=2', 'failover=1s', '--on', 'n1,n2')
        where = n3.mount('v')
        self.assertNotIn('lacks changes', n3.run('backup', 'create', 'v', self.path('whole')).stderr)
        n2.down()
        site.write(f'{where}/file', b'only on n1')
        n3.umount(where)
        n1.kill()
        n2.up()
        self.assertIn('lacks changes that this machine has seen', n3.run('backup', 'create', 'v', self.path('older')).stderr)


if __name__ == '__main__':
    harness.main()
