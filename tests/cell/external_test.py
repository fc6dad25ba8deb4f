#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A cell whose registry is an etcd that was there before: three members, certificates of another authority, members lost."""
import os
import signal
import subprocess
import time

from harness import cell

PACTFS = os.environ['PACTFS']


class Etcd:
    """Three members with TLS, as somebody else would have them; children of the test."""

    def __init__(self, top):
        self.top = top
        os.mkdir(top)
        self.ports = [cell.free_port(2) for _ in range(3)]
        self.urls = ','.join(f'https://127.0.0.1:{port}' for port in self.ports)
        self.client = self.authority('client')
        self.members = []
        for i in range(3):
            self.members.append(self.start(i))

    def openssl(self, *words):
        subprocess.run(['openssl', *words], cwd=self.top, check=True, capture_output=True, timeout=cell.PATIENCE_S)

    def authority(self, name):
        """A directory with the authority's certificate, and one for a user of etcd."""
        where = os.path.join(self.top, name)
        os.mkdir(where)
        key = ('-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes')
        self.openssl('req', '-x509', *key, '-subj', f'/CN={name} authority', '-keyout', f'{name}/ca.key', '-out', f'{name}/ca.crt')
        for who in ('server', 'client'):
            self.openssl('req', '-x509', *key, '-subj', f'/CN={who}', '-addext', 'subjectAltName=IP:127.0.0.1', '-addext',
                         'basicConstraints=CA:FALSE', '-CA', f'{name}/ca.crt', '-CAkey', f'{name}/ca.key', '-keyout', f'{name}/{who}.key',
                         '-out', f'{name}/{who}.crt')
        return where

    def start(self, i):
        port, tls = self.ports[i], self.client
        cluster = ','.join(f'm{k}=http://127.0.0.1:{one + 1}' for k, one in enumerate(self.ports))
        with open(os.path.join(self.top, f'{i}.log'), 'a', encoding='utf-8') as log:
            return subprocess.Popen(
                ['etcd', '--name', f'm{i}', '--data-dir', os.path.join(self.top, str(i)), '--initial-cluster', cluster,
                 '--listen-client-urls', f'https://127.0.0.1:{port}', '--advertise-client-urls', f'https://127.0.0.1:{port}',
                 '--listen-peer-urls', f'http://127.0.0.1:{port + 1}', '--initial-advertise-peer-urls', f'http://127.0.0.1:{port + 1}',
                 '--client-cert-auth', '--trusted-ca-file', f'{tls}/ca.crt', '--cert-file', f'{tls}/server.crt', '--key-file', f'{tls}/server.key'],
                stdout=log, stderr=log)

    def kill(self, i):
        self.members[i].kill()
        self.members[i].wait(cell.PATIENCE_S)

    def close(self):
        for i in range(3):
            self.kill(i)


class External(cell.Case):
    def setUp(self):
        super().setUp()
        self.etcd = Etcd(os.path.join(self.top, 'etcd'))
        self.addCleanup(self.etcd.close)

    def init(self, home, *words):
        """pactfs init; its exit code, what it said, and how long it took."""
        began = time.monotonic()
        done = subprocess.run([PACTFS, 'init', home, '--no-start', '--listen', f'127.0.0.1:{cell.free_port()}', '--name', 'a', *words],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=cell.PATIENCE_S, check=False)
        return done.returncode, done.stdout, time.monotonic() - began

    def refused(self, says, *words):
        home = os.path.join(self.top, 'refused')
        for _ in range(20):
            code, said, took = self.init(home, *words)
            self.assertNotEqual(code, 0)
            if 'timed out' not in said and 'timeout' not in said:
                break  # else the machine is too busy for a handshake within what the command waits
        self.assertIn(says, said)
        print(f'{took:.1f} s', end=' ')
        self.assertFalse(os.path.exists(home))

    def begin(self):
        """The first node; etcd may still be electing."""
        a = cell.Node(self.top, 'a')
        self.nodes.append(a)
        self.wait_for('the cell is made', lambda: self.init(a.home, '--etcd', self.etcd.urls, '--etcd-tls', self.etcd.client)[0] == 0)
        with open(os.path.join(a.home, 'cell.json'), encoding='utf-8') as file:
            a.address = cell.json.load(file)['listen']
        a.start()
        return a

    def made(self, node, name):
        """A change on its way to a leader that dies is answered TIMEOUT, and may have been made."""
        answer = node.ask('volume-create', name=name, contract='preset = strong')
        return answer['ok'] or answer['code'] == 'EXIST'

    def test_external(self):
        a = self.begin()
        stranger = self.etcd.authority('stranger')
        os.rename(os.path.join(stranger, 'ca.crt'), os.path.join(stranger, 'own.crt'))
        with open(os.path.join(self.etcd.client, 'ca.crt'), 'rb') as good, open(os.path.join(stranger, 'ca.crt'), 'wb') as copy:
            copy.write(good.read())
        for _ in range(4):  # etcd may hang up at any moment: while the request is written, or behind it
            self.refused('does not accept', '--etcd', self.etcd.urls, '--etcd-tls', stranger)
        os.rename(os.path.join(stranger, 'own.crt'), os.path.join(stranger, 'ca.crt'))
        self.refused('authority', '--etcd', self.etcd.urls, '--etcd-tls', stranger)
        self.refused('--etcd-tls', '--etcd', self.etcd.urls)
        self.refused('client.crt', '--etcd', self.etcd.urls, '--etcd-tls', self.top)
        self.refused('connect', '--etcd', f'https://127.0.0.1:{cell.free_port()}', '--etcd-tls', self.etcd.client)
        for name in 'bc':
            self.join(name)
        self.wait_for('all nodes run', lambda: all(self.alive(node) == 3 for node in self.nodes))
        self.volume('v')
        self.assertEqual(self.good(a, 'status')['registry']['kind'], 'external')
        self.etcd.kill(0)
        self.wait_for('a volume with two members of etcd', lambda: self.made(self.nodes[1], 'w'))
        self.etcd.kill(1)
        self.wait_for('the registry is missed', lambda: not self.good(a, 'status')['registry']['reachable'])
        self.assertTrue(self.good(a, 'volume-show', volume='v')['serves'])
        self.bad(a, 'volume-create', name='x', contract='preset = strong', says=['registry'])
        self.etcd.members[1] = self.etcd.start(1)
        self.wait_for('the registry is back', lambda: self.made(a, 'x'))
        for node in self.nodes:
            self.assertEqual(node.end(signal.SIGTERM), 0, node.log())


if __name__ == '__main__':
    cell.main(verbosity=2)
