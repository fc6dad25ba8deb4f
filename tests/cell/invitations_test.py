#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Reusable invitations, their revocation, and the revocation of a machine by its name."""
import shutil

import harness
from harness import site, until


class Invitations(site.Case):
    def setUp(self):
        super().setUp()
        self.node, = self.cell(1)

    def joined(self, name, invitation, **options):
        machine = self.machine(name)
        machine.run('join', invitation, machine.home, '--name', name, **options)
        return machine

    def listed(self):
        return sorted((row['name'], row['reusable']) for row in self.node.json('invitation', 'list')['invitations'])

    def test_a_reusable_invitation_admits_machines_until_it_is_revoked(self):
        reusable = self.node.invite('--client', '--reusable', '--name', 'fleet', '--days', '90')
        single = self.node.invite('--client')
        self.assertEqual(self.listed(), [('', False), ('fleet', True)])
        machines = site.together(lambda name: self.joined(name, reusable), ['a', 'b', 'c', 'd'])
        self.joined('e', single)
        self.joined('f', single, code=1)
        self.assertEqual(self.listed(), [('fleet', True)])
        self.assertIn('would revoke 1', self.node.run('invitation', 'delete', 'fleet', '--dry-run').stdout)
        self.assertEqual(self.node.json('invitation', 'delete', 'feet', code=1)['code'], 'NOENT')
        self.assertEqual(machines[0].json('invitation', 'list', code=1)['code'], 'PERM')
        self.node.down()
        self.node.up()
        self.joined('g', reusable)
        self.node.run('invitation', 'delete', 'fleet')
        self.joined('h', reusable, code=1)
        self.assertEqual(self.listed(), [])
        for machine in machines:
            machine.run('volume', 'list')

    def test_each_machine_of_a_restricted_invitation_is_restricted(self):
        self.node.run('volume', 'create', 'v', 'replicas=2')
        invitation = self.node.invite('--client', '--restricted', '--reusable', '--label', 'team=red')
        self.assertRegex(self.node.run('invitation', 'list').stdout, 'restricted client +reusable .* team=red')
        for name in ('a', 'b'):
            self.assertEqual(self.joined(name, invitation).json('volume', 'list')['volumes'], [])

    def test_a_name_revokes_every_certificate_of_the_machine(self):
        invitation = self.node.invite('--client', '--reusable')
        beef, other = self.joined('beef', invitation), self.joined('other', invitation)  # 'beef' could be a serial too
        earlier = self.machine('earlier')
        shutil.copytree(beef.home, earlier.home)
        beef.run('volume', 'list', env=site.shifted_clock('+300d'))  # it renews its certificate
        self.assertEqual(len(self.node.json('certificate', 'revoke', 'beef', '--dry-run')['serials']), 2)
        earlier.run('volume', 'list')
        self.assertEqual(len(self.node.json('certificate', 'revoke', 'beef')['serials']), 2)
        for machine in (beef, earlier):
            until(f'{machine} is refused', lambda machine=machine: not machine.succeeds('volume', 'list'))
        other.run('volume', 'list')
        self.assertEqual(self.node.json('certificate', 'revoke', 'beef')['serials'], [])
        self.assertIn("'other'", self.node.run('certificate', 'revoke', 'othre', code=1).stderr)
        self.assertIn('is a node', self.node.run('certificate', 'revoke', 'n1', code=1).stderr)

    def test_an_unknown_serial_is_revoked_only_by_force(self):
        laptop = self.joined('laptop', self.node.invite('--client'))
        serial, = (row['serial'] for row in self.node.json('certificate', 'list')['certificates'] if row['name'] == 'laptop')
        for words in ('certificate', 'revoke', serial[:-1]), ('certificate', 'revoke', f'{serial[1:]}0', '--dry-run'):
            self.assertIn('nothing was revoked', self.node.run(*words, code=1).stderr)
        self.node.run('certificate', 'revoke', serial[:-1], '--force')
        laptop.run('volume', 'list')
        self.node.run('certificate', 'revoke', serial.upper())
        until('the laptop is refused', lambda: not laptop.succeeds('volume', 'list'))

    def test_deletions_fail_on_unknown_names(self):
        for words in (('invitation', 'delete', 'abc123'), ('grant', 'delete', 'abc123'), ('machine', 'delete', 'none'),
                      ('s3', 'delete', 'none'), ('s3', 'delete', 'none', '--force'), ('quarantine', 'delete', 'none'),
                      ('disk', 'delete', self.top), ('disk', 'delete', '--cancel', self.top)):
            self.node.run(*words, code=1)


if __name__ == '__main__':
    harness.main()
