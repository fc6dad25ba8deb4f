#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Files that are made after a rescue keep their inode numbers to themselves, and are in snapshots."""
import contextlib
import os
import shutil

import harness
from harness import site, until


class AfterRescue(site.Case):
    def rescued(self, *keys):
        """The node on which the volume goes on."""
        node, *others = nodes = self.cell(3)
        node.create('v', *keys)
        node.wait_healthy('v')
        uuid = node.json('volume', 'show', 'v')['uuid']
        node.down()
        with self.mounted(others[0]) as where:
            site.write(f'{where}/lost', b'lost')
        self.kill(*others)
        for other in others:
            shutil.rmtree(f'{other.home}/volumes/{uuid}')
        self.up(*nodes)
        until('the volume is rescued', lambda: node.succeeds('volume', 'rescue', 'v', '--node', node.name, '--yes'))
        node.wait_healthy('v')
        return node

    @contextlib.contextmanager
    def mounted(self, node):
        where = node.mount('v')
        yield where
        node.umount(where)

    def check(self, *keys):
        node = self.rescued(*keys)
        node.mount('v')  # its session outlasts the restart
        files = {name: name.encode() for name in ('before', 'also before', 'after', 'also after')}
        for names in ('before', 'also before'), ('after', 'also after'):
            with self.mounted(node) as where:
                for name in names:
                    site.write(f'{where}/{name}', files[name])
            node.down()
            node.up()
        with self.mounted(node) as where:
            os.mkdir(f'{where}/.snapshots/all')
            for folder in where, f'{where}/.snapshots/all':
                self.assertEqual({name: site.read(f'{folder}/{name}') for name in files}, files)

    def test_numbered_by_the_mount(self):
        self.check()

    def test_numbered_by_the_primary(self):
        self.check('cache=write-through+invalidate')


if __name__ == '__main__':
    harness.main()
