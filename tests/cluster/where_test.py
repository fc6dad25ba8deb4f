#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Machines find a cell whose nodes all have other addresses than when they were off, whatever name servers and neighbours say.

Two cells, lab.example.org and other.example.org, each of one node; a client that has joined both; a machine with the name server.
"""
import json
import os
import shutil
import sys
import time
import unittest

from harness import machines as mm
import names

FOUND_S = 3
SOAK = unittest.skipUnless(os.environ.get('PACTFS_SOAK'), 'only with PACTFS_SOAK=1')
SERVICE = '_pactfs._tcp'
SLOW = '''
import socket, sys, threading
server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
server.bind((sys.argv[1], 53))

def answer(question, whom):
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:
        client.sendto(question, (sys.argv[2], 53))
        server.sendto(client.recv(65535), whom)

while True:
    threading.Timer(0.5, answer, server.recvfrom(4096)).start()
'''


def record(cell, host, address, priority=0):
    return f'srv-host={SERVICE}.{cell},{host},4700,{priority},10', f'host-record={host},{address}'


class Where(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.machines = mm.Machines()
        cls.addClassCleanup(cls.machines.close)
        cls.machines.__enter__()
        cls.services = names.Services()
        cls.addClassCleanup(cls.services.close)
        cls.lab, cls.other, cls.client, cls.server = (cls.machines.add(name) for name in 'abxn')
        for machine in cls.machines.machines:
            machine.variables.append('PACTFS_WAYS=dns,lan,cell')
        for machine in (cls.lab, cls.client):
            cls.services.multicast(machine)
        for machine, cell in ((cls.lab, 'lab.example.org'), (cls.other, 'other.example.org')):
            machine.run('init', machine.home, '--listen', machine.address, '--name', machine.name, '--cell', cell, '--no-start')
            machine.up()
            machine.run('volume', 'create', 'work', 'replicas=2', '--home', machine.home)
        cls.client.join(cls.lab, '--client')
        cls.second = os.path.join(cls.client.folder, 'second')
        cls.client.run('join', cls.other.run('invite', '--client', '--home', cls.other.home).split()[0], cls.second)
        cls.lab.move('10.47.0.101')  # and nobody has told the client

    def setUp(self):
        self.client.see('/etc/resolv.conf', f'nameserver {self.server.address}')
        self.started = []

    def tearDown(self):
        for child in self.started[::-1]:
            self.services.end(child)

    def dns(self, *records):
        self.started.append(self.services.dns(self.server, *records))

    def homes(self):
        """What the client's homes know, to be written back."""
        kept = {}
        for home in (self.client.home, self.second):
            with open(f'{home}/cell.json', encoding='utf-8') as file:
                kept[f'{home}/cell.json'] = file.read()
        return kept

    def forget(self, kept):
        for path, text in kept.items():
            with open(path, 'w', encoding='utf-8') as file:
                file.write(text)

    def find(self, what='lab.example.org/work', ways='dns'):
        """What pactfs where says, and which addresses were tried in vain. The client's home is as it was afterwards."""
        kept = self.homes()
        self.client.variables.append(f'PACTFS_WAYS={ways}')
        began = time.monotonic()
        try:
            said = json.loads(self.client.run('where', what, '--trace', '--json'))
        finally:
            took = time.monotonic() - began
            self.client.variables.pop()
            self.forget(kept)
        self.assertLess(took, FOUND_S, said)
        self.assertEqual([node['part'] for node in said['nodes']], ['primary'])
        by = [step['way'] for step in said['trace'] if step['belief'].startswith('yes') and step['way'] != 'registry']
        vain = [step['asked'] for step in said['trace'] if step['belief'] == 'no']
        return said, by, vain

    def test_dns(self):
        self.dns(*record('lab.example.org', 'alpha.example.org', self.lab.address))
        for name in ('lab.example.org/work', 'LAB.Example.Org./work'):
            said, by, _ = self.find(name)
            self.assertEqual((said['nodes'][0]['address'], by), (f'{self.lab.address}:4700', ['dns']))

    def test_mount(self):
        """A mount begins while its machine knows only the old address; the next one need not search."""
        self.dns(*record('lab.example.org', 'alpha.example.org', self.lab.address))
        kept = self.homes()
        for _ in range(2):
            began = time.monotonic()
            where = self.client.mount('work', 'm')
            self.assertLess(time.monotonic() - began, FOUND_S)
            self.client.umount(where)
        self.addCleanup(self.forget, kept)
        with open(f'{self.client.home}/cell.json', encoding='utf-8') as file:
            self.assertIn(f'{self.lab.address}:4700', file.read())

    def test_forged(self):
        """Another cell's node, a port where nobody listens, and silence: a wrong one costs time, and nothing else."""
        lies = [*record('lab.example.org', 'liar.example.org', self.other.address), *record('lab.example.org', 'gone.example.org', '10.47.0.250'),
                *record('lab.example.org', 'closed.example.org', self.server.address)]
        self.dns(*lies, *record('lab.example.org', 'alpha.example.org', self.lab.address, priority=9))
        said, by, vain = self.find()
        self.assertEqual((said['cell']['name'], by), ('lab.example.org', ['dns']))
        self.assertIn(f'{self.other.address}:4700', vain)

    @SOAK
    def test_slow(self):
        self.dns(*record('lab.example.org', 'alpha.example.org', self.lab.address))
        mm.run('ip', '-n', self.server.space, 'address', 'replace', '10.47.0.60/24', 'dev', 'eth0')
        slow = self.services.start(self.server, sys.executable, '-c', SLOW, '10.47.0.60', self.server.address)
        self.started.append(self.services.answering(self.server, slow, '10.47.0.60'))
        self.client.see('/etc/resolv.conf', 'nameserver 10.47.0.60')
        self.assertEqual(self.find()[1], ['dns'])

    def test_no_way_out(self):
        """The client has no name server; a node of the other cell has, and asks once for all."""
        self.dns(*record('lab.example.org', 'alpha.example.org', self.lab.address))
        self.client.see('/etc/resolv.conf', 'nameserver 10.47.0.251')
        self.other.see('/etc/resolv.conf', f'nameserver {self.server.address}')
        self.other.down()
        self.other.up()
        self.assertEqual(self.find(ways='dns,cell')[1], ['cell'])
        self.services.end(self.started.pop())
        said, by, _ = self.find(ways='dns,cell')
        self.assertEqual(by, ['cell'])
        self.assertIn('the cache of a node of other.example.org', [step['asked'] for step in said['trace']])

    @SOAK
    @unittest.skipIf(names.missing('named', 'nsupdate'), 'bind9 is not installed')
    def test_zone(self):
        """The zone has what pactfs prints for it; with a key, the node itself changes it when it has moved."""
        self.started.append(self.services.zone(self.server, 'lab.example.org', self.lab.run('node', 'list', '--zone', '--home', self.lab.home)))
        said, by, _ = self.find()
        self.assertEqual((said['nodes'][0]['address'], by), (f'{self.lab.address}:4700', ['dns']))
        shutil.copy(os.path.join(self.server.folder, 'named', 'dns.key'), self.lab.home)
        self.lab.see('/etc/resolv.conf', f'nameserver {self.server.address}')
        self.lab.move('10.47.0.102')
        ask = [*self.server.inside(), 'dig', '+short', f'@{self.server.address}', 'pactfs-1.lab.example.org']
        mm.until('the zone has the new address', lambda: mm.run(*ask).strip() == self.lab.address)
        said, by, _ = self.find()
        self.assertEqual((said['nodes'][0]['address'], by), (f'{self.lab.address}:4700', ['dns']))

    def test_neighbours(self):
        """No name server answers; one of the neighbours lies."""
        with open(f'{self.client.home}/cell.json', encoding='utf-8') as file:
            uuid = json.load(file)['cell']
        words = [f'cell={uuid}', 'name=lab.example.org', f'at={self.other.address}:4700']
        self.started.append(self.services.start(self.client, 'avahi-publish-service', 'liar', SERVICE, '4700', *words))
        names.wait_for_neighbours(self.client, self.lab.address, self.other.address)
        self.client.see('/etc/resolv.conf', 'nameserver 10.47.0.251')
        said, by, _ = self.find(ways='dns,lan')
        self.assertEqual((said['nodes'][0]['address'], by), (f'{self.lab.address}:4700', ['lan']))

    def test_flood(self):
        """DNS has 500 dead addresses, and the neighbours know better."""
        self.dns(*(line for i in range(500) for line in record('lab.example.org', f'h{i}.example.org', f'10.47.{1 + i // 250}.{i % 250}')))
        names.wait_for_neighbours(self.client, self.lab.address)
        self.assertEqual(self.find(ways='dns,lan')[1], ['lan'])


class Node(unittest.TestCase):
    @SOAK
    def test_comes_back(self):
        """A node was off while the others moved: neighbours say where, and it takes part again."""
        with mm.Machines() as machines:
            services = names.Services()
            self.addCleanup(services.close)
            first, away = machines.add('a'), machines.add('b')
            for machine in (first, away):
                machine.variables.append('PACTFS_WAYS=lan')
                services.multicast(machine)
            first.init()
            away.join(first)
            names.wait_for_neighbours(away, first.address)  # avahi never ends its start if the address changes meanwhile
            away.down()
            first.move('10.47.0.101')
            names.wait_for_neighbours(away, first.address)
            began = time.monotonic()
            away.up()
            mm.until('it takes part', lambda: sum(node['alive'] for node in first.json('node', 'list')['nodes']) == 2)
            self.assertLess(time.monotonic() - began, FOUND_S)


if __name__ == '__main__':
    reason = mm.why_not() or names.missing('dnsmasq', 'dig', 'avahi-daemon', 'avahi-browse', 'dbus-daemon')
    if reason:
        print(reason)
        sys.exit(77)
    mm.main(verbosity=2)
