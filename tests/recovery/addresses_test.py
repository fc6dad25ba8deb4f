#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""All nodes get new addresses, or are replaced; a node's home is moved."""
import json
import os
import unittest

import harness
from harness import site, until
from harness.processes import run, text_of

soak = unittest.skipUnless(os.environ.get('PACTFS_SOAK'), 'a variant for the soak tier')
OLD = ['192.0.2.1', '192.0.2.2', '192.0.2.3']
NEW = ['198.51.100.1', '198.51.100.2', '198.51.100.3']


def addresses(verb, hosts):
    for host in hosts:
        if not host.startswith('127.'):
            run('ip', 'address', verb, f'{host}/32', 'dev', 'lo')


def own_place(node):
    """Where a mount of the node's home looks for it."""
    return next(place['address'] for place in json.loads(text_of(f'{node.home}/cell.json'))['nodes'] if place['name'] == node.name)


class NewAddresses(site.Case):
    def is_recorded(self, nodes):
        """Does the registry have their new addresses? Until then it tells them their old ones."""
        self.assertEqual([own_place(node) for node in nodes], [node.address for node in nodes])
        listed = nodes[0].json('node', 'list')
        return listed['current'] and all(node.address in {row['address'] for row in listed['nodes']} for node in nodes)

    def renumber(self, old, new):
        addresses('replace', old)
        nodes = n1, n2, n3 = [self.machine(f'n{number}') for number in (1, 2, 3)]
        for node, host in zip(nodes, old):
            node.address = f'{host}:4700'
        with harness.setting_up():
            n1.init()
            n2.join(n1)
            n3.join(n1)
            until('etcd has three members', lambda: len(n1.json('status', code=None)['registry']['members']) == 3)
        n1.create('v')
        client = self.machine('client').join(n1, role='client')
        where = client.mount('v')
        site.write(f'{where}/file', b'synced')
        client.umount(where)
        self.down(*nodes)
        addresses('del', old)
        addresses('replace', new)
        for node, host in zip(nodes, new):
            node.address = f'{host}:4700'

        # A majority is enough, and the last member follows later.
        n1.up('--listen', n1.address)
        for node in n2, n3:
            node.up('--listen', node.address)
            node.run('node', 'list', n1.address)
            until(f'{node} is recorded', lambda: self.is_recorded([n1, node]))
            until(f'{node} can change the registry', lambda: node.succeeds('invite'))
        n3.wait_healthy('v')
        client.run('node', 'list', n1.address)
        self.assertEqual(site.read(client.mount('v') + '/file'), b'synced')
        return nodes

    def test_other_network(self):
        self.renumber(OLD, NEW)

    @soak
    def test_loopback(self):
        self.renumber(['127.0.1.1', '127.0.1.2', '127.0.1.3'], ['127.0.2.1', '127.0.2.2', '127.0.2.3'])

    @soak
    def test_exchanged(self):
        self.renumber(OLD, OLD[1:] + OLD[:1])

    @soak
    def test_old_addresses_are_forgotten(self):
        nodes = self.renumber(OLD, NEW)
        until('all have recorded the move', lambda: not any(os.path.exists(f'{node.home}/former-addresses') for node in nodes))
        self.kill(*nodes)
        self.up(*nodes[1:])
        until('the registry takes changes', lambda: nodes[2].succeeds('invite'))

    def test_idle_mount_follows_replaced_nodes(self):
        old = self.cell(2)
        old[0].create('v', 'replicas=2')
        where = self.machine('client').join(old[0], role='client').mount('v')
        site.write(f'{where}/file', b'synced')
        new = [self.machine(name).join(old[0]) for name in ('n3', 'n4')]
        for node in old:
            until('etcd has three members', lambda: len(new[0].json('status', code=None)['registry']['members']) == 3)
            node.expect_exit()
            # A change of etcd's members can time out the next request, which then says to ask again.
            until(f'{node} has left', lambda: new[0].succeeds('leave', node.name, '--yes') or not node.is_running())
            until(f'{node} has stopped', lambda: not node.is_running())
        site.write(f'{where}/later', b'synced')
        self.assertEqual(site.read(f'{where}/file'), b'synced')


if __name__ == '__main__':
    harness.main()
