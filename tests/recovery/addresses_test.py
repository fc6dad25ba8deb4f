#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""All nodes get new addresses, or are replaced; a node's home is cloned, or moved."""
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
        listed = nodes[0].json('nodes')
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
            node.run('nodes', n1.address)
            until(f'{node} is recorded', lambda: self.is_recorded([n1, node]))
            until(f'{node} can change the registry', lambda: node.succeeds('invite'))
        n3.wait_healthy('v')
        client.run('nodes', n1.address)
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
            until(f'{node} has left', lambda: new[0].succeeds('leave', node.name) or not node.is_running())
            until(f'{node} has stopped', lambda: not node.is_running())
        site.write(f'{where}/later', b'synced')
        self.assertEqual(site.read(f'{where}/file'), b'synced')


class Clones(site.Case):
    def copy_of(self, node):
        """Leaves the node paused."""
        clone = self.machine('clone', host='127.0.0.2')
        node.pause()
        run('cp', '-a', node.home, clone.home)
        return clone

    def wait_named(self, node, name, address):
        until(f'{node} names the clone', lambda: f"clone of node '{name}' at {address}" in node.run('status', code=None).stdout)

    def wait_listed(self, node, address):
        until(f'{node} lists {address}', lambda: any(row['address'] == address and row['alive'] for row in node.json('nodes')['nodes']))

    def test_refused_at_start(self):
        n1, n2 = self.cell(2)
        until('n1 has stored its peer', lambda: n2.address in text_of(f'{n1.home}/cell.json'))
        clone = self.copy_of(n1)
        n1.resume()
        for words, address in ((), n1.address), (('--listen', clone.address), clone.address):
            self.assertIn(f"node 'n1' is running already, at {n1.address}", clone.up(*words, code=1).stderr)
            self.wait_named(n2, 'n1', address)

        # Without the original, a service manager still cannot start it, but a person can.
        # The registry then goes back by some changes, which the other node has to notice.
        for _ in range(5):
            until('the registry takes a change', lambda: n1.succeeds('invite'))
        n1.down()
        self.assertIn('is a clone', clone.run('serve', clone.home, code=1).stderr)
        n2.pause()
        clone.up()
        self.wait_listed(clone, clone.address)
        for _ in range(8):
            until('the registry takes a change', lambda: clone.succeeds('invite'))
        n2.resume()
        self.wait_listed(n2, clone.address)
        until('n2 has the restored registry', lambda: clone.address in text_of(f'{n2.home}/registry.saved'))

    def test_stopped_when_the_original_returns(self):
        n1, n2, n3 = self.cell(3)
        n1.create('v')
        where = n1.mount('v')
        clone = self.copy_of(n3)
        clone.up('--listen', clone.address)
        clone.expect_exit()
        self.wait_listed(n1, clone.address)
        site.write(f'{where}/file', b'synced')
        n3.resume()
        until('the clone stops', lambda: not clone.is_running())
        self.assertIn('is a clone', clone.log())
        self.wait_named(n2, 'n3', clone.address)
        self.wait_listed(n1, n3.address)
        n1.wait_healthy('v')
        self.assertEqual(site.read(n3.mount('v') + '/file'), b'synced')


if __name__ == '__main__':
    harness.main()
