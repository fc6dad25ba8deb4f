#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A client or a site that was absent when a release stopped returns to this version, and loses nothing."""
import glob
import json
import os
import pathlib
import unittest

import absences
import safeguards
import storage
import trees
from harness import machines as mm
from harness.site import together
from stored_test import Fixture, main, renew, wait_healthy


class Release05(Fixture, unittest.TestCase):
    release = '0.5'

    def test_they_return(self):
        *self.nodes, self.client = map(self.machines.add, 'abcx')
        self.node = self.nodes[0]
        self.unpack('absences')
        renew(self.top)
        for journal in glob.glob(f'{self.client.home}/unsent/*.journal'):
            safeguards.undo_reboot(journal)
        self.nodes[-1].cut()
        together(mm.Machine.up, self.nodes)
        together(lambda check: check(), (self.silent, self.suspended, self.parted))

    def busy(self, name):
        """The files of the directory that the client was changing, as the cell has them."""
        mount = self.node.mount(name, name)
        found = {path.name: path.read_bytes() for path in pathlib.Path(mount, 'busy').iterdir()}
        self.node.umount(mount)
        return found

    def silent(self):
        """By its footprint, only the directory that the client had changed waits for it."""
        mm.until('the client is awaited', lambda: storage.shown(self.node, 'silent').get('silent_clients'))
        mount = self.node.mount('silent', 'silent')
        self.holds(f'{mount}/idle', 'filled')
        self.node.umount(mount)
        self.assertEqual([(one['machine'], one['changes']) for one in storage.shown(self.node, 'silent')['silent_clients']], [('x', True)])
        self.client.umount(self.client.mount('silent', 'silent-client'))
        self.assertTrue(self.busy('silent') == {'synced': b'', 'unsent': absences.UNSENT, 'lock': absences.UNSENT})

    def suspended(self):
        """Only the filter of removed names shows that the lock file conflicts."""
        client, kept = self.client, f'{self.top}/kept'
        mm.until('it serves', lambda: storage.shown(self.node, 'suspended').get('writes'))
        mount = client.mount('suspended', 'suspended-client')
        mm.until('the lock file is refused', lambda: glob.glob(f'{client.home}/unsent/suspended.*.kept'))
        listed = json.loads(client.run('unsent', 'list', '--json', '--home', client.home, code=None))['unsent']
        client.run('unsent', 'recover', *(one['id'] for one in listed if one['volume'] == 'suspended'), kept, '--home', client.home)
        self.assertTrue(pathlib.Path(kept, 'files/busy/lock').read_bytes() == absences.UNSENT)
        client.run('umount', mount, '--home', client.home, code=None)
        self.assertTrue(self.busy('suspended') == {'synced': b'', 'unsent': absences.UNSENT})

    def parted(self):
        node, away = self.node, self.nodes[-1]
        mm.until('the site needs a state transfer', lambda: absences.parted_sites(node) == [away.name])
        away.heal_network()
        wait_healthy(node, 'parted')
        for machine in (node, away):
            mount = machine.mount('parted', f'parted-{machine.name}')
            versions = {name: pathlib.Path(mount, name).read_bytes() for name in os.listdir(mount) if name.startswith('both')}
            self.assertEqual((versions['both'], sorted(versions.values())), (b'a', [b'a', b'c']))
            self.assertEqual({path: line for path, line in trees.describe(mount).items() if path not in versions},
                             self.expected['trees']['changed'])
            machine.umount(mount)


class Release06(Release05):
    release = '0.6'


if __name__ == '__main__':
    main()
