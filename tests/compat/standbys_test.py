#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Each standby that a release left is in its state. It follows its source again, and can be promoted."""
import hashlib
import pathlib
import time
import unittest

import standbys
import trees
from harness import machines as mm
from harness import site
from standbys import on_mount, state
from stored_test import Fixture, main, renew

LINK_AGE_MAX_S = 300 * 86400


class Release05(Fixture, unittest.TestCase):
    release = '0.5'

    def setUp(self):
        super().setUp()
        self.nodes = [self.machines.add(name) for name in 'abcd']
        self.lab, self.cloud = self.nodes[0], self.nodes[2]
        self.unpack('standbys')
        self.partitioned = float(pathlib.Path(self.top, 'partitioned').read_text())
        renew(self.top)
        # The certificate of a standby's link lasts a year too. It is in the registry, so the nodes' clocks go back instead.
        if (excess := int(time.time() - self.partitioned - LINK_AGE_MAX_S)) > 0:
            for node in self.nodes:
                node.variables += [f'{name}={value}' for name, value in site.shifted_clock(f'-{excess}').items()]

    def has(self, folder, tree, *words):
        """The tree, and a file for each word."""
        signed = {word: f'-rw-r--r-- 0:0 links=1 size={len(word)} {hashlib.sha256(word.encode()).hexdigest()[:16]}' for word in words}
        self.assertEqual(trees.describe(folder), self.expected['trees'][tree] | signed, folder)

    def serves(self, node, name, tree, *words):
        on_mount(node, name, lambda mount: self.has(mount, tree, *words))

    def await_roles(self, node, column):
        for name, roles in standbys.ROLES.items():
            mm.until(f'{name} is {roles[column]}', lambda: state(node, name).get('role') == roles[column])

    def test_the_source_is_lost(self):
        cloud = self.cloud
        site.together(mm.Machine.up, self.nodes[2:])
        self.await_roles(cloud, 1)
        for name in ('current', 'behind'):  # a restart leaves the time that the anchor recorded last
            self.assertTrue(self.partitioned - 120 < state(cloud, name)['as_of'] < self.partitioned, name)
        self.assertNotIn('as_of', state(cloud, 'incomplete'))
        self.assertEqual({name: (state(cloud, name)['forced'], 'has not heard' in state(cloud, name)['text']) for name in standbys.FORCED},
                         {name: (True, name == 'unheard') for name in standbys.FORCED})
        site.together(self.without_source, ('behind', 'incomplete', 'switched', *standbys.FORCED))

    def without_source(self, name):
        if name == 'incomplete':
            self.assertRaisesRegex(RuntimeError, 'complete', standbys.force, self.cloud, name)
            self.assertEqual(state(self.cloud, name)['role'], 'standby')
            return
        if name == 'behind':
            standbys.force(self.cloud, name)
        self.serves(self.cloud, name, 'changed' if name == 'switched' else 'filled', *['cloud'] * (name in standbys.FORCED))

    def test_the_cells_meet(self):
        self.cloud.cut_with(self.nodes[3])
        site.together(mm.Machine.up, self.nodes)
        self.await_roles(self.lab, 0)
        site.together(lambda name: self.serves(self.lab, name, 'filled', 'lab'), ('unheard', 'rescued'))
        self.cloud.heal_network()
        site.together(lambda name: (self.rejoins if name in standbys.FORCED else self.follows)(name), standbys.ROLES)

    def follows(self, name):
        source, target = (self.cloud, self.lab) if name == 'switched' else (self.lab, self.cloud)
        standbys.sign(source, name, 'new')
        standbys.await_current(source, name)
        target.run('standby', 'promote', name, '--home', target.home)
        self.serves(target, name, 'changed' if name in ('behind', 'switched') else 'filled', 'new')

    def rejoins(self, name):
        """The promoted cell keeps the volume, and the other one its own changes in quarantine."""
        lab, kept = self.lab, f'{self.top}/quarantined-{name}'
        mm.until(f'lab has stopped {name}', lambda: state(lab, name).get('role') == 'former')
        entries = mm.until(f'{name} is in quarantine', lambda: [one for one in lab.json('quarantine', 'list')['entries'] if one['volume'] == name])
        lab.run('quarantine', 'mount', entries[-1]['id'], kept, '--home', lab.home)
        try:
            self.has(kept, 'filled', 'lab')
        finally:
            lab.run('umount', kept, '--home', lab.home)
        self.cloud.run('standby', 'rejoin', name, '--home', self.cloud.home)
        lab.run('standby', 'promote', name, '--home', lab.home)
        self.serves(lab, name, 'filled', 'cloud')


class Release06(Release05):
    release = '0.6'


if __name__ == '__main__':
    main()
