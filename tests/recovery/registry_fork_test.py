#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A restored home lets two majorities of the registry commit different changes. The cell ends with one registry, and keeps the files
and the revocations."""
import shutil

import harness
from harness import site, until
from harness.processes import run


def volumes(node):
    return {row['name'] for row in node.json('volume', 'list', code=None).get('volumes', [])}


def invitations(node):
    return {row['name'] for row in node.json('invitation', 'list')['invitations']}


class RegistryFork(site.Case):
    def wait_for_members(self, node):
        until('etcd has three members', lambda: sum(row['registry'] for row in node.json('node', 'list', code=None).get('nodes', [])) == 3)

    def change_registry(self, node, times):
        for _ in range(times):
            until('the registry takes a change', lambda: node.succeeds('invite'))

    def test_the_minority_is_replaced(self):
        self.fork(elections=1)

    def test_the_majority_has_a_later_term(self):
        self.fork(elections=3)

    def fork(self, elections):
        n1, n2, n3 = self.cell(3)
        self.wait_for_members(n1)
        n1.invite('--client', '--reusable', '--name', 'leaked')
        self.kill(n1, n2, n3)
        run('cp', '-a', n2.home, self.path('image'))

        self.up(n1, n2)
        self.change_registry(n1, 1)
        n1.run('volume', 'create', 'first', 'replicas=2', '--on', 'n1,n2')
        where = n1.mount('first')
        site.write(f'{where}/file', b'synced')
        n1.umount(where)
        n1.run('invitation', 'delete', 'leaked')
        self.kill(n1, n2)

        shutil.rmtree(n2.home)
        run('cp', '-a', self.path('image'), n2.home)
        self.up(n2, n3)
        for _ in range(elections - 1):
            self.change_registry(n3, 1)
            self.kill(n2, n3)
            self.up(n2, n3)
        self.change_registry(n3, 60)  # etcd notices a log that is shorter than n1's
        n3.run('volume', 'create', 'second', 'replicas=2', '--on', 'n2,n3')

        self.assertIn('leaked', invitations(n3))

        n1.up()
        until('n1 has a new member', lambda: 'this node is a member of the registry' in n1.log())
        self.wait_for_members(n1)
        until('all list the same volumes', lambda: volumes(n1) == volumes(n2) == volumes(n3) == {'first', 'second'})
        self.assertEqual(site.read(n3.mount('first') + '/file'), b'synced')
        until('the revocation of the minority holds', lambda: not any('leaked' in invitations(node) for node in (n1, n2, n3)))


if __name__ == '__main__':
    harness.main()
