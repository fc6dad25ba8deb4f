#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""After a power failure of the whole cell, starting the nodes is enough."""
import os

import harness
from harness import site


class PowerCut(site.Case):
    def test_synced_chunks_survive(self):
        nodes = self.cell(3, disk='2g')
        nodes[0].create('v', 'data=chunks', 'grace=1s')
        client = self.machine('client').join(nodes[0], role='client')
        where, data = client.mount('v'), os.urandom(3 << 20)
        site.write(f'{where}/file', data)
        self.kill(*nodes)
        client.kill_mount(where)
        self.up(*nodes)
        nodes[1].wait_healthy('v')
        self.assertEqual(site.read(nodes[1].mount('v') + '/file'), data)


if __name__ == '__main__':
    harness.main()
