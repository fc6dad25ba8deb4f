#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A backup of a volume that has lost a chunk saves all the rest, names the file, and completes it when the chunk is back."""
import os
import random

import harness
from harness import site

MIB = 1 << 20


class LostChunk(site.Case):
    def test_the_rest_is_saved(self):
        nodes = self.cell(2)
        node, target = nodes[0], self.path('backups')
        homes = [one.home for one in nodes]
        node.create('v', 'replicas=2', 'data=chunks')
        where = node.mount('v')
        os.makedirs(f'{where}/deep/er')
        files = {name: random.Random(name).randbytes(size) for name, size in (('deep/er/a b', 4 * MIB + 100), ('whole', 4 * MIB), ('small', 100))}

        def has_chunks():
            site.write(f'{where}/deep/er/a b', files['deep/er/a b'])
            return site.chunk_files(*homes)
        lost = {path: site.read(path) for path in self.wait_for('the first file has chunks', has_chunks)}
        for name in ('whole', 'small'):
            site.write(f'{where}/{name}', files[name])
        for path in lost:
            os.unlink(path)

        said = node.run('backup', 'create', 'v', target, code=1).stderr
        self.assertIn("'deep/er/a b' cannot be read: a chunk has no readable copy", said)
        self.assertEqual(said.count('cannot be read'), 1)
        self.assertIn('deep/er/a b', node.run('backup', 'restore', target, self.path('first'), code=1).stderr)
        self.assertEqual(os.listdir(self.path('first/deep/er')), ['a b.damaged'])
        for name in ('whole', 'small'):
            self.assertEqual(site.read(self.path(f'first/{name}')), files[name])

        for path, contents in lost.items():
            site.write(path, contents)
        node.run('backup', 'create', 'v', target)
        node.run('backup', 'restore', target, self.path('second'))
        for name, contents in files.items():
            self.assertEqual(site.read(self.path(f'second/{name}')), contents)


if __name__ == '__main__':
    harness.main()
