#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Certificates that expire, are renewed and are revoked, on nodes and below mounts that are in use."""
import os
import re
import signal
import subprocess
import time
import unittest

from harness import cell


class Certificates(cell.Case):
    def setUp(self):
        super().setUp()
        self.mounts = []
        self.addCleanup(lambda: [mount.end(signal.SIGKILL) for mount in self.mounts])

    def certify(self, home, name, seconds):
        self.tool('certify', home, name, str(seconds), self.nodes[0].home)

    def test_expired_nodes(self):
        """Who holds the authority's key signs its own; others are told what to do."""
        a, b = self.first(), self.join('b')
        self.wait_for('both run', lambda: self.alive(a) == 2)
        self.assertEqual(b.end(signal.SIGTERM), 0)
        self.certify(b.home, 'node', -10)
        key = os.path.join(b.home, 'tls', 'ca.key')
        os.rename(key, key + '.away')  # as on the fourth node and those behind it
        said = b.refused_start()
        self.assertRegex(said, r"has expired on 20\d\d-\d\d-\d\d.*pactfs leave 2'.*join again")
        self.assertEqual(a.end(signal.SIGTERM), 0)
        for name in ('node', 'client', 'admin'):
            self.certify(a.home, name, -10)
        a.start()
        self.assertEqual(a.log().count('signed another'), 3)
        self.wait_for('its registry takes it', lambda: a.ask('volume-create', name='v', contract='preset = strong\nreplicas = 2\nleast = 1')['ok'])
        os.rename(key + '.away', key)
        b.start()
        self.wait_for('both run', lambda: self.alive(a) == 2)
        self.wait_for('the new ones are on the list', lambda: len([
            row for row in self.good(a, 'certificates')['certificates'] if row['node'] == 1 and row['not_after'] > time.time()]) >= 6)

    def test_leaves_with_all(self):
        """However many certificates a machine has got, none is good when it has left."""
        a, b = self.first(), self.join('b')
        tls = os.path.join(b.home, 'tls')
        words = ('openssl', 'req', '-new', '-subj', '/CN=b', '-key', os.path.join(tls, 'node.key'))
        pem = subprocess.run(words, check=True, capture_output=True, text=True, timeout=cell.PATIENCE_S).stdout
        with open(os.path.join(tls, 'node.crt'), encoding='utf-8') as file:
            old = file.read()
        for _ in range(20):
            self.good(a, 'renew', pem=pem, certificate=old)
        b.expect_exit()
        self.assertTrue(self.good(a, 'leave', node='b')['left'])
        rows = [row for row in self.good(a, 'certificates')['certificates'] if row['node'] == 2]
        self.assertEqual([row['revoked'] for row in rows], [True] * 22)

    def client(self):
        """A machine of its own, with a mount that is written to."""
        home = os.path.join(self.top, 'laptop')
        self.tool('join', home, self.invite('client'), '-', 'laptop')
        return home

    def mount(self, home):
        mount = cell.Mount(home, 'v', os.path.join(self.top, 'm'))
        self.mounts.append(mount)
        return mount

    def mount_log(self, home):
        text = ''
        for name in os.listdir(os.path.join(home, 'mounts')):
            if name.endswith('.log'):
                with open(os.path.join(home, 'mounts', name), encoding='utf-8') as log:
                    text += log.read()
        return text

    @unittest.skipUnless(os.path.exists('/dev/fuse') and os.geteuid() == 0, 'needs /dev/fuse and root')
    def test_below_a_mount(self):
        """Renewed while it is in use; then revoked: programs get errors soon."""
        a = self.first()
        self.volume('v', replicas=2, text='least = 1\n')
        home = self.client()
        self.certify(home, 'client', -10)
        self.assertRegex(self.mount(home).ready['error'], 'has expired on 20.*invite --client')
        self.certify(home, 'client', 8)
        expires = time.monotonic() + 9
        mount = self.mount(home)
        self.assertTrue(mount.ready.get('ok'), mount.ready)
        writer = cell.Writer(mount.where)
        writer.start()
        try:
            self.wait_for('files behind the old certificate\'s end', lambda: writer.acknowledged and writer.last > expires + 1)
            self.assertEqual(writer.errors, [])
            for row in self.good(a, 'certificates')['certificates']:
                if row['name'] == 'laptop':
                    self.good(a, 'revoke', serial=row['serial'])
            self.wait_for('errors', lambda: writer.errors)
        finally:
            writer.ended.set()
            writer.join(cell.PATIENCE_S)
        self.assertTrue(re.search('revoked.*join again', self.mount_log(home)), self.mount_log(home))
        self.assertIn('refuses this machine', mount.status()['trouble'])
        with self.assertRaises(PermissionError):
            os.listdir(mount.where)
        self.assertEqual(mount.end(), 0)
        self.assertIn('revoked', self.mount(home).ready['error'])


if __name__ == '__main__':
    cell.main(verbosity=2)
