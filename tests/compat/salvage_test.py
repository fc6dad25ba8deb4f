#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""pactfs salvage reads what each release stored, of every scheme, by the stored index and from the log alone."""
import contextlib
import json
import os
import pathlib

import harness
import releases
import storage
import trees
from harness import site

FIXTURES = pathlib.Path(__file__).resolve().parent / 'fixtures'


class Salvage(site.Case):
    maxDiff = None

    def setUp(self):
        super().setUp()
        self.rescuer, self.out = self.machine('rescuer'), self.path('out')

    def unpack(self, release, name):
        folder = self.path(f'{release}-{name}')
        os.mkdir(folder)
        for archive in (FIXTURES / release).glob(f'{name}*.tar.xz'):
            self.rescuer.execute(['tar', '-x', '-f', str(archive), '-C', folder])
        return folder

    @contextlib.contextmanager
    def salvaged(self, *words, code=0):
        try:
            yield self.rescuer.run('salvage', *words, self.out, code=code)
        finally:
            self.rescuer.run('umount', self.out, code=None)

    def holds(self, expected, name, tree, *words):
        rebuilds = tree == 'changed' or os.environ.get('PACTFS_SOAK')
        for more in ((), ('--rebuild-index',)) if rebuilds else ((),):
            with self.subTest(words=words + more), self.salvaged(*words, *more):
                self.assertEqual(trees.describe(self.out), expected['trees'][tree])
                if name in expected['snapshots']:
                    self.assertEqual(trees.describe(f'{self.out}/.snapshots/before'), expected['trees']['filled'])

    def test_every_scheme(self):
        for release in releases.COMMITS:
            expected = json.loads((FIXTURES / release / 'expected.json').read_text())
            local, cell = self.unpack(release, 'local'), self.unpack(release, 'cell')
            homes = [f'{cell}/{node}/home' for node in reversed(expected['nodes'])]  # only the first has unsent changes
            for name, tree in expected['local'].items():
                self.holds(expected, name, tree, f'{local}/{name}')
            for name, tree in expected['volumes'].items():
                self.holds(expected, name, tree, *homes, '--volume', name)
            if 'taken' in expected['laptop']:
                self.holds(expected, 'taken', 'changed', f'{cell}/x/home', '--volume', 'taken')

    def test_chunks(self):
        for path in sorted(FIXTURES.glob('*/storage.tar.xz')):
            with self.subTest(release=path.parent.name):
                self.chunks(path.parent.name)

    def chunks(self, release):
        top = self.unpack(release, 'storage')

        def disks(nodes):
            return [f'{top}/{node}/{part}' for node in nodes for part in ('home', 'disk')]

        for name, nodes in (('chunks', 'ab'), ('coded', 'ab'), ('coded', 'bc'), ('coded', 'ac')):
            with self.subTest(name=name, nodes=nodes), self.salvaged(*disks(nodes), '--volume', name):
                self.assertTrue(site.read(f'{self.out}/image') == storage.PATCHED)
                self.assertTrue(site.read(f'{self.out}/.snapshots/before/image') == storage.IMAGE)
        missing = {'coded': 'chunks are not on these disks'}
        if release == '0.3':  # later homes have a copy of the registry
            missing['in-s3'] = 'definition of the S3 store'
        for name, says in missing.items():
            with self.subTest(name=name), self.salvaged(*disks('a'), '--volume', name, code=4) as done:
                self.assertIn(says, done.stderr)
                self.assertRaisesRegex(OSError, 'Input/output', site.read, f'{self.out}/image')


if __name__ == '__main__':
    harness.main()
