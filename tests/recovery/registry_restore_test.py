#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Nodes start from images of the cell's growth. The cell keeps its later nodes, volumes and revocations, and ends with one registry."""
import os
import shutil
import signal
import subprocess

import harness
from harness import advice, site, until
from harness.processes import free_port, run, signal_all


def names(node, *words):
    return {row['name'] for row in node.json(*words, code=None).get(words[0] + 's', [])}


def findings(node):
    return {finding['code']: finding['text'] for finding in node.json('doctor', node.home, code=None)['findings']}


def take_image(node):
    """Of the running machine."""
    node.pause()
    run('cp', '-a', '--sparse=always', node.home, f'{node.home}.image')
    node.resume()


def restore_image(node):
    node.kill()
    shutil.rmtree(node.home)
    os.rename(f'{node.home}.image', node.home)


def wait_saved(node, text):
    until(f'{node} has saved {text}', lambda: text in site.read(f'{node.home}/registry.saved'))


def wait_for_members(node, count):
    until(f'{node} knows {count} members', lambda: sum(row['registry'] for row in node.json('node', 'list', code=None).get('nodes', [])) == count)


class Restore(site.Case):
    def add_node(self, name, inviter):
        return self.machine(name).join(inviter)

    def add_facts(self, node, on):
        """A volume with a file, and the revocation of the invitation 'leaked'."""
        node.run('invitation', 'delete', 'leaked')
        node.create('later', f'replicas={len(on)}', '--on', ','.join(map(str, on)))
        where = node.mount('later')
        site.write(f'{where}/file', b'synced')
        node.umount(where)
        wait_saved(node, b'name/later')

    def expect_facts(self, nodes):
        for node in nodes:
            until(f'{node} knows all nodes', lambda: names(node, 'node', 'list') == set(map(str, nodes)))
            until(f'{node} knows the volume', lambda: 'later' in names(node, 'volume', 'list'))
            until(f'{node} changes the registry', lambda: node.succeeds('volume', 'label', 'later', f'{node}=yes'))
        until('all use one registry', lambda: all(f'{node}=yes' in nodes[0].run('volume', 'label', 'later').stdout for node in nodes))
        self.assertNotIn('leaked', names(nodes[0], 'invitation', 'list'))
        nodes[0].wait_healthy('later')
        self.assertEqual(site.read(nodes[0].mount('later') + '/file'), b'synced')

    def start_etcd_beside(self, restored, paused):
        """The others seem to lack a registry, so `restored` moves its own to etcd. Their members have a leader before its member runs."""
        restored.pause()
        signal_all([node.pid for node in paused], signal.SIGCONT)  # without their members
        for node in paused:
            until(f'{node} has no registry', lambda: node.json('status', code=None)['registry'].get('trouble'))
        restored.resume()
        until(f'{restored} starts etcd', lambda: len(restored.processes()) > 1)
        restored.pause()
        for node in paused:
            node.resume()
        until('the others change their registry', lambda: paused[0].succeeds('volume', 'label', 'later', 'leader=yes'))
        restored.resume()
        until(f'{restored} has moved its registry', lambda: 'has moved to etcd' in restored.log())

    def first_of_three_goes_back(self, nodes_in_image, regrows=False):
        n1, *others = self.cell(nodes_in_image)
        n1.invite('--client', '--reusable', '--name', 'leaked')
        take_image(n1)
        n2, n3 = others + [self.add_node(f'n{number}', n1) for number in range(nodes_in_image + 1, 4)]
        for node in (n2, n3):
            wait_for_members(node, 3)
        self.add_facts(n3, on=(n2, n3))
        restore_image(n1)
        for node in (n2, n3):  # its network comes up late
            node.pause()
        n1.up()
        until('n1 takes a change alone', lambda: n1.succeeds('invite', '--client', '--reusable', '--name', 'meanwhile'))
        if regrows:
            self.start_etcd_beside(n1, [n2, n3])
        for node in (n2, n3):
            node.resume()
        self.expect_facts([n1, n2, n3])
        self.assertIn('meanwhile', names(n2, 'invitation', 'list'))
        for node in (n2, n3):
            self.assertFalse(os.path.exists(f'{node.home}/registry.superseded') or node.json('quarantine', 'list')['entries'])
        if regrows:
            until('n1 has a new member', lambda: 'this node is a member of the registry' in n1.log())

    def test_one_voter_does_not_take_the_registry(self):
        self.first_of_three_goes_back(nodes_in_image=2)

    def test_embedded_registry_gives_way(self):
        self.first_of_three_goes_back(nodes_in_image=1)

    def test_regrown_registry_is_another_etcd_cluster(self):
        """Its member has the name and the address of the first member of the running cluster."""
        self.first_of_three_goes_back(nodes_in_image=1, regrows=True)

    def test_second_node_writes_back_to_an_embedded_registry(self):
        n1, = self.cell(1)
        n1.invite('--client', '--reusable', '--name', 'leaked')
        take_image(n1)
        n2 = self.add_node('n2', n1)
        self.add_facts(n2, on=(n2, n1))
        restore_image(n1)
        n1.up()
        self.expect_facts([n1, n2])

    def test_restored_majority_learns_of_a_later_node(self):
        n1, n2, n3 = self.cell(3)
        wait_for_members(n1, 3)
        n1.invite('--client', '--reusable', '--name', 'leaked')
        n1.run('node', 'set', 'n1', 'rack=old')
        site.together(take_image, [n1, n2])
        n4 = self.add_node('n4', n1)
        n1.run('node', 'set', 'n1', 'rack=lost')
        self.add_facts(n4, on=(n3, n4))
        wait_saved(n3, b'name/later')
        for node in (n3, n4):
            node.pause()
        site.together(restore_image, [n1, n2])
        self.up(n1, n2)
        until('the restored nodes take a change', lambda: n1.succeeds('node', 'set', 'n1', 'rack=new'))
        for node in (n3, n4):
            node.resume()
        self.expect_facts([n1, n2, n3, n4])
        self.assertIn('rack=new', n4.run('node', 'set', 'n1').stdout)
        self.assertIn('label/node/1', findings(n1)['registry-conflict'])
        with advice.ends(n1, 'registry-conflict') as doctor:
            doctor.advises('review-conflicts', '|'.join(f'delete {node.home}/registry.superseded on {node}' for node in (n3, n4)))
            for node in (n3, n4):
                os.remove(f'{node.home}/registry.superseded')
        self.assertEqual(self.add_node('n5', n1).json('status')['node']['number'], 5)

    def start_etcd(self, port):
        client, peer = f'http://127.0.0.1:{port}', f'http://127.0.0.1:{port + 1}'
        etcd = subprocess.Popen(['etcd', '--data-dir', self.path('etcd'), '--initial-cluster', f'default={peer}', '--listen-client-urls', client,
                                 '--advertise-client-urls', client, '--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
                                stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(etcd.wait)
        self.addCleanup(etcd.kill)
        return etcd

    def test_external_etcd_is_written_back_to(self):
        port = free_port(2)
        etcd, n1 = self.start_etcd(port), self.machine('n1')
        until('the cell is made', lambda: n1.init('--etcd', f'http://127.0.0.1:{port}', code=None).is_running())
        n1.invite('--client', '--reusable', '--name', 'leaked')
        run('cp', '-a', '--sparse=always', self.path('etcd'), self.path('image'))
        n2 = self.add_node('n2', n1)
        self.add_facts(n2, on=(n1, n2))
        etcd.kill()
        etcd.wait()
        shutil.rmtree(self.path('etcd'))
        os.rename(self.path('image'), self.path('etcd'))
        self.start_etcd(port)
        self.expect_facts([n1, n2])
        self.assertIn('registry-written-back', findings(n1))


if __name__ == '__main__':
    harness.main()
