#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Replicas that remember nothing of their clients, and clients whose kernel they do not believe."""
import os
import signal

from harness import cell
import mount_test


class Forgotten(cell.Mounting):
    contract = 'server = stateless'
    disturb = mount_test.Mounted.disturb

    def test_killed(self):
        print(f'longest write {self.disturb(lambda node: node.end(signal.SIGKILL)):.2f} s', end=' ')
        shown = self.good(self.nodes[0], 'volume-show', volume='v')
        primary = next(node for node in self.nodes if node.number == shown['view']['primary'])
        self.assertEqual(self.good(primary, 'volume-show', volume='v')['sessions'], 0)


class Bound(cell.Mounting):
    """A machine that is bound to a user: whoever works there is that user, and the replicas say what it may do."""

    def setUp(self):
        super().setUp()
        self.cell_of(3)
        self.home = os.path.join(self.top, 'guest')
        self.tool('join', self.home, self.invite('client', uid=1234), '-', 'guest')

    def both(self, contract):
        """The volume's directory on a machine that is believed, and on the guest."""
        name = 'v' + str(len(self.mounts))
        self.volume(name, contract)
        mount = cell.Mount(self.home, name, os.path.join(self.top, name + 'guest'))
        self.mounts.append(mount)
        self.assertTrue(mount.ready.get('ok'), mount.ready)
        return self.mount(self.nodes[0], name).where, mount.where

    def refused(self, what, *arguments):
        with self.assertRaises(PermissionError):
            what(*arguments)

    def check(self, contract):
        here, guest = self.both(contract)
        self.refused(os.mkdir, os.path.join(guest, 'd'))
        os.chmod(here, 0o777)
        made = os.path.join(guest, 'made')
        with open(made, 'w', encoding='utf-8') as file:
            os.chmod(made, 0o400)  # it is open for writing
            file.write('its own')
        self.assertEqual(os.stat(os.path.join(here, 'made')).st_uid, 1234)
        with open(os.path.join(here, 'secret'), 'w', encoding='utf-8') as file:
            file.write('secret')
        os.chmod(os.path.join(here, 'secret'), 0o600)
        self.refused(os.open, os.path.join(guest, 'secret'), os.O_RDONLY)
        os.chmod(os.path.join(here, 'secret'), 0o644)
        self.refused(os.open, os.path.join(guest, 'secret'), os.O_RDWR)
        opened = os.open(os.path.join(guest, 'secret'), os.O_RDONLY)
        self.addCleanup(os.close, opened)
        os.chmod(os.path.join(here, 'secret'), 0o600)
        return opened

    def test_remembered(self):
        """Reading is judged anew: nobody knows what is open there."""
        self.refused(os.pread, self.check(''), 10, 0)

    def test_forgotten(self):
        """What is open stays so, for as long as the client shows that it was allowed."""
        self.assertEqual(os.pread(self.check('server = stateless'), 10, 0), b'secret')


if __name__ == '__main__':
    cell.main(verbosity=2)
