#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Doctor's advice about the registry, the network and the cell's size ends its findings."""
import contextlib
import glob
import json
import os
import signal
import socket
import ssl
import subprocess
import urllib.request

import harness
from harness import advice, site, until
from harness.processes import free_port, run, signal_all
from restored_homes_test import restore_image, take_image, wait_for_members


def port_of(node):
    return int(node.address.split(':')[1])


def close_ports(*ports, match=''):
    """In the test's own network namespace."""
    numbers = ', '.join(map(str, ports))
    run('nft', f'add table ip test; add chain ip test in {{ type filter hook input priority 0; }}; '
        f'add rule ip test in tcp dport {{ {numbers} }} {match} reject with tcp reset')


def open_ports():
    run('nft', 'add table ip test; delete table ip test')


def isolate(node, **how):
    """As the faults of the demo do."""
    with socket.socket(socket.AF_UNIX) as control:
        control.connect(f'{node.home}/control')
        control.sendall(json.dumps({'request': 'isolate', **how}).encode() + b'\n')
        assert json.loads(control.makefile().readline())['ok']


def volume_code(node):
    return node.run('invite', '--volume').stdout.strip()


def raise_space_alarm(node):
    context = ssl.create_default_context(cafile=f'{node.home}/tls/ca.crt')
    context.load_cert_chain(f'{node.home}/tls/node.crt', f'{node.home}/tls/node.key')
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))

    def ask(what, **words):
        with opener.open(f'https://127.0.0.1:{port_of(node) + 1}/v3/maintenance/{what}', json.dumps(words).encode(), 30) as answer:
            return json.load(answer)
    ask('alarm', action='ACTIVATE', alarm='NOSPACE', memberID=ask('status')['header']['member_id'])


class Cell(advice.Case):
    def setUp(self):
        super().setUp()
        self.addCleanup(open_ports)

    def healthy_cell(self, *keys):
        nodes = self.cell(3, disk='1g')
        nodes[0].create('v', 'failover=1s', *keys)
        until('the cell is healthy', lambda: nodes[0].succeeds('doctor'))
        return nodes

    def test_growth(self):
        n1, n2 = self.cell(2, disk='1g')
        n1.create('v', 'replicas=1')
        n2.down()
        close_ports(port_of(n1) + 1, match='tcp flags syn')  # n1 keeps its connections
        n2.up()
        with advice.ends(n1, 'registry-unreachable', paths=(n1.home, n2.home)) as doctor:
            doctor.advises('open-registry', 'Let n2 reach')
            open_ports()

        run('mount', '--bind', '/dev/null', '/usr/bin/etcd')
        with advice.ends(n1, 'volume-unreplicated', 'registry-single') as doctor:
            doctor.notes('add a third node')
            self.machine('n3', disk='1g').join(n1, code=1)
            with advice.ends(n1, 'registry-member-fault', 'registry-incomplete') as inner:
                inner.advises('install-etcd')
                run('umount', '/usr/bin/etcd')
            n1.run('volume', 'set', 'v', doctor.notes(r'set (replicas=\d)')[1])

    def test_faults_that_pass(self):
        n1, n2, n3 = nodes = self.healthy_cell()
        homes = [node.home for node in nodes]
        n3.down()
        with advice.ends(n1, 'node-silent', 'volume-degraded') as doctor:
            doctor.advises('start-machine', 'Switch on n3')
            advice.Doctor(n3).follow('start-node')

        etcd = n3.processes()[1:]
        signal_all(etcd, signal.SIGSTOP)
        with advice.ends(n1, 'registry-member-out') as doctor:
            doctor.advises('end-wait', 'firewall of n3')
            signal_all(etcd, signal.SIGCONT)

        close_ports(*map(port_of, nodes))
        with advice.ends(n1, 'link-cut', 'volume-unavailable', paths=homes) as doctor:
            doctor.advises('rescue-volume', otherwise=True)
            doctor.advises('repair-link')
            open_ports()

    def test_space_alarm(self):
        """The nodes clear it at once, unless their members cannot defragment."""
        n1, *_ = nodes = self.healthy_cell()
        folders = [folder for node in nodes for folder in glob.glob(f'{glob.escape(node.home)}/registry/**/snap', recursive=True)]
        run('chattr', '+i', *folders)
        raise_space_alarm(n1)
        with advice.ends(n1, 'registry-alarm') as doctor:
            doctor.advises('wait', 'check their disks')
            run('chattr', '-i', *folders)
        until('the registry takes changes', lambda: n1.succeeds('invite'))

    def test_a_slow_link(self):
        n1, n2 = self.cell(2)
        n1.create('v', 'replicas=2', 'failover=10s')
        until('n1 is the primary', lambda: n1.succeeds('volume', 'move', 'v', 'n1'))
        where = n1.mount('v')
        isolate(n2, on=False, late_ms=600)
        with subprocess.Popen(['sh', '-c', 'while echo | dd of="$0" conv=fsync,notrunc status=none; do :; done', f'{where}/file']) as writer:
            try:
                with advice.ends(n1, 'node-slow') as doctor:
                    doctor.paste(doctor.notes('to see the busiest clients and files: (.*)')[1])
                    isolate(n2, on=False)
            finally:
                writer.kill()

    def test_a_departure_that_waits(self):
        n1, n2 = self.cell(2, disk='1g')
        n1.create('v', 'replicas=2')
        site.write(f'{n1.mount("v")}/larger than tiny', os.urandom(101 << 20))
        self.machine('tiny', disk='100m').join(n1).wait_for_nodes(3)
        with contextlib.suppress(subprocess.TimeoutExpired):
            n1.run('leave', 'n2', '--yes', timeout=5)
        with advice.ends(n1, 'node-leaving', 'waiting') as doctor:
            doctor.follow('end-wait', 'keep n2 in the cell')

    def test_two_of_three_are_lost(self):
        n1, n2, n3 = self.healthy_cell()
        self.kill(n2, n3)
        with advice.ends(n1, 'node-silent', 'volume-unavailable') as doctor:
            with advice.ends(n1, 'registry-down') as inner:
                inner.follow('rescue-registry', otherwise=True)
            for new in self.machine('n4', disk='1g'), self.machine('n5', disk='1g'):
                doctor.follow('add-node', otherwise=True, HOME=new.home, ADDRESS=new.address)
            for name in 'n2', 'n3':
                doctor.follow('remove-node', name, otherwise=True)
        n1.wait_healthy('v')

    def test_a_node_without_the_registry(self):
        n1, n2 = self.cell(2)
        n1.create('v', 'replicas=2')
        self.down(n2, n1)
        os.unlink(f'{n2.home}/registry.saved')
        n2.up()
        with advice.ends(n2, 'volume-unknown', paths=(n1.home, n2.home)) as doctor:
            doctor.follow('start-node')

    def test_a_restored_node_waits_for_the_newer_registry(self):
        n1, = self.cell(1)
        take_image(n1)
        n2, n3 = (self.machine(name).join(n1) for name in ('n2', 'n3'))
        wait_for_members(n1, n2, n3)
        self.kill(n1, n2, n3)
        restore_image(n1)
        self.up(n1, n2)
        with advice.ends(n2, 'registry-refused', paths=(n1.home, n2.home, n3.home)) as doctor:
            doctor.follow('start-node')

    def test_an_older_release(self):
        n1, n2 = self.cell(2)
        n1.down()
        n1.program = os.environ['PACTFS_NEXT']
        n1.up()
        with advice.ends(n1, 'old-version') as doctor:
            doctor.advises('upgrade', 'on n2')
            n2.down()
            n2.program = n1.program
            n2.up()


class TwoCells(advice.Case):
    def found(self, name, count, *words):
        first, *others = nodes = [self.machine(f'{name}{number + 1}') for number in range(count)]
        until('the cell is made', lambda: first.init('--cell', name, *words, code=None).is_running())
        for node in others:
            node.join(first)
        first.wait_for_nodes(count)
        return nodes

    def test_a_standby_is_promoted_and_gets_its_own(self):
        labs, (cloud, _) = self.found('lab', 2), self.found('cloud', 2)
        lab = labs[0]
        lab.create('v', 'replicas=2', 'failover=1s')
        lab.run('standby', 'create', 'v', '--to', volume_code(cloud))
        self.kill(*labs)
        with advice.ends(cloud, 'standby-stalled') as doctor:
            self.assertEqual(doctor.advises('restore-standby', "Check the cell 'lab'"), [])
            doctor.follow('restore-standby', 'If it is lost', otherwise=True)
            self.up(*labs)
            until('the old cell has stopped', lambda: 'has stopped' in cloud.json('standby', 'show', 'v')['text'])
            doctor.follow('restore-standby', 'make it the standby')
        self.assertEqual(lab.json('standby', 'show', 'v')['role'], 'standby')

    def test_a_move_that_the_new_cell_has_not_confirmed(self):
        """Without its registry the new cell votes for the move, and cannot serve."""
        port = free_port(2)
        client, peer = f'http://127.0.0.1:{port}', f'http://127.0.0.1:{port + 1}'
        etcd = subprocess.Popen(['etcd', '--data-dir', self.path('etcd'), '--initial-cluster', f'default={peer}', '--listen-client-urls', client,
                                 '--advertise-client-urls', client, '--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
                                stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(etcd.wait)
        self.addCleanup(etcd.kill)
        (lab, _), (cloud, late) = self.found('lab', 2), self.found('cloud', 2, '--etcd', client)
        lab.create('v', 'replicas=2')
        isolate(late, on=True)
        move = subprocess.Popen([lab.program, 'volume', 'move', 'v', '--to', volume_code(cloud), '--home', lab.home],
                                stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(move.wait)
        self.addCleanup(move.kill)
        until('one replica copies', lambda: lab.json('volume', 'show', 'v').get('migration', {}).get('heard') == 1)
        etcd.send_signal(signal.SIGSTOP)
        isolate(late, on=False)
        with advice.ends(lab, 'move-unconfirmed') as doctor:
            doctor.advises('end-wait', 'Start the nodes of that cell')
            etcd.send_signal(signal.SIGCONT)
        cloud.wait_healthy('v')


if __name__ == '__main__':
    harness.main()
