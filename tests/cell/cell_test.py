#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Real cells on loopback: made, joined, grown, with volumes that keep their replicas."""
import itertools
import json
import os
import shutil
import signal
import socket
import ssl
import subprocess
import urllib.request

from harness import cell


class Alone(cell.Case):
    """One node, with an embedded registry."""

    def test_volumes(self):
        a = self.first()
        self.volume('v', replicas=2, text='least = 1\n')
        self.bad(a, 'volume-create', name='v', contract='preset = strong\nreplicas = 2\nleast = 1', says=['already'], code='EXIST')
        self.bad(a, 'volume-create', name='-v', contract='preset = strong', says=['not a valid volume name'])
        self.bad(a, 'volume-create', name='w', contract='preset = strong\nreplicas = 99', code='CONTRACT')
        self.bad(a, 'volume-create', name='w', contract='preset = local', code='CONTRACT')
        self.bad(a, 'volume-create', name='w', contract='preset = strong', says=['1 node runs', 'invite'], code='NO_VIEW')
        self.bad(a, 'volume-show', volume='vv', says=["did you mean 'v'"], code='NO_VOLUME')
        until = self.good(a, 'volume-delete', volume='v')['until']
        self.assertGreater(until, 0)
        self.bad(a, 'resolve', volume='v', says=['restore'], code='NO_VOLUME')
        self.volume('v', replicas=2, text='least = 1\n')
        uuids = {row['uuid'] for row in self.good(a, 'volume-list')['volumes']}
        self.assertEqual(len(uuids), 2)
        self.good(a, 'volume-delete', volume='v')
        one = min(uuids)
        self.good(a, 'volume-restore', volume=one)
        self.bad(a, 'volume-restore', volume=max(uuids), name='v', says=['another volume'], code='EXIST')
        self.good(a, 'volume-restore', volume=max(uuids), name='w')
        self.wait_for('both serve', lambda: all(a.ask('volume-show', volume=name).get('serves') for name in 'vw'))

    def test_again(self):
        """The node comes back with what it had, after a stop and after a kill."""
        a = self.first()
        uuid = self.volume('v', replicas=2, text='least = 1\n')['uuid']
        self.assertEqual(self.good(a, 'stop')['stopped'], True)
        self.assertEqual(a.end(0), 0)
        a.start()
        self.wait_for('v serves', lambda: a.ask('volume-show', volume='v').get('serves'))
        a.end(signal.SIGKILL)
        a.start()
        self.wait_for('v serves', lambda: a.ask('volume-show', volume=uuid).get('serves'))
        self.assertEqual(a.end(signal.SIGTERM), 0)

    def test_emptied_registry(self):
        """A registry that has forgotten everything takes nothing away."""
        a = self.first()
        uuid = self.volume('v', replicas=2, text='least = 1\n')['uuid']
        self.assertEqual(a.end(signal.SIGTERM), 0)
        shutil.rmtree(os.path.join(a.home, 'registry'))
        a.start()
        self.wait_for('the node notices', lambda: 'does not know this node' in a.log())
        self.assertEqual([row['uuid'] for row in self.good(a, 'status')['volumes']], [uuid])
        self.assertTrue(os.path.exists(os.path.join(a.home, 'volumes', uuid, 'store')))
        self.assertEqual(a.end(signal.SIGTERM), 0)

    def test_refused_address(self):
        """An address that cannot be had: nothing is registered, and the invitation is good for another."""
        a = self.first()
        home, code = os.path.join(self.top, 'b'), self.invite()
        with socket.socket() as taken:
            port = cell.free_port()
            taken.bind(('127.0.0.1', port))
            taken.listen()
            self.assertIn(f'Cannot listen at 127.0.0.1:{port}', self.tool('join', home, code, f'127.0.0.1:{port}', 'b', code=1))
            self.assertIn('Cannot listen', self.tool('join', home, code, '192.0.2.1:4700', 'b', code=1))
            self.assertIn('Cannot listen', self.tool('init', home, f'127.0.0.1:{port}', 'b', code=1))
        self.assertEqual(len(a.ask('nodes')['nodes']), 1)
        self.tool('join', home, code, f'127.0.0.1:{port}', 'b')
        self.assertEqual(len(a.ask('nodes')['nodes']), 2)

    def test_names(self):
        """Machines that are called alike, and were given no names, get numbers."""
        a = self.first('-')
        name = self.good(a, 'nodes')['nodes'][0]['name']
        for number in (2, 3):
            home = os.path.join(self.top, str(number))
            self.tool('join', home, self.invite(), f'127.0.0.1:{cell.free_port()}', '-')
            with open(os.path.join(home, 'cell.json'), encoding='utf-8') as file:
                self.assertEqual(json.load(file)['self'], f'{name}-{number}')
        self.assertIn('already', self.tool('join', os.path.join(self.top, '4'), self.invite(), f'127.0.0.1:{cell.free_port()}', name, code=1))
        self.assertEqual([row['name'] for row in self.good(a, 'nodes')['nodes']], [name, f'{name}-2', f'{name}-3'])

    def test_making(self):
        a = self.first()
        self.assertIn('LOCKED', self.tool('init', a.home, a.address, 'a', code=1))
        a.end(signal.SIGTERM)
        self.assertIn('EXIST', self.tool('init', a.home, a.address, 'a', code=1))
        a.start()
        other = os.path.join(self.top, 'other')
        os.mkdir(other)
        with open(os.path.join(other, 'thesis'), 'w', encoding='utf-8'):
            pass
        self.assertIn('NOT_A_STORE', self.tool('init', other, a.address, 'a', code=1))
        for listen in ('0.0.0.0:4700', '::1', 'a:b:c', '127.0.0.1:0', ''):
            self.assertIn('USAGE', self.tool('init', os.path.join(self.top, 'x'), listen, 'a', code=1))
        self.assertFalse(os.path.exists(os.path.join(self.top, 'x')))

    def test_making_cut_off(self):
        """What an init that was killed leaves is begun anew."""
        a = cell.Node(self.top, 'a')
        self.nodes.append(a)
        self.tool('init', a.home, a.address, 'a')
        os.rename(os.path.join(a.home, 'cell.json'), os.path.join(a.home, 'making'))
        a.refused_start()
        self.tool('init', a.home, a.address, 'a')
        a.start()
        self.volume('v', replicas=2, text='least = 1\n')

    def test_joining(self):
        """Clients and administrators; invitations that are used, expired, for another role, of another cell."""
        a = self.first()
        code = self.invite('client')
        home = os.path.join(self.top, 'client')
        self.tool('join', home, code, '-', 'laptop')
        self.assertIn('EXIST', self.tool('join', home, code, '-', 'laptop', code=1))
        again = os.path.join(self.top, 'again')
        self.assertIn('used already', self.tool('join', again, code, '-', 'laptop', code=1))
        self.assertFalse(os.path.exists(again))
        self.assertIn('DECODE', self.tool('join', again, code[:-6], '-', 'laptop', code=1))
        self.assertIn('USAGE', self.tool('join', again, self.invite('node'), '-', 'laptop', code=1))
        self.assertIn('EXIST', self.tool('join', again, self.invite('node'), '127.0.0.1:9', 'a', code=1))
        answer = json.loads(self.tool('call', home, 'client', a.address, '{"request": "status"}'))
        self.assertEqual(answer['node']['name'], 'a')
        for request in ('volume-create', 'invite', 'leave', 'revoke', 'certificates', 'scrub', 'hand-over', 'stop', 'isolate'):
            answer = json.loads(self.tool('call', home, 'client', a.address, json.dumps({'request': request})))
            self.assertEqual(answer['code'], 'PERM', answer)
        admin = os.path.join(self.top, 'admin')
        self.tool('join', admin, self.invite('administrator'), '-', 'desk')
        answer = json.loads(self.tool('call', admin, 'admin', a.address, '{"request": "certificates"}'))
        serial = [row['serial'] for row in answer['certificates'] if row['name'] == 'laptop'][0]
        self.assertEqual(json.loads(self.tool('call', admin, 'admin', a.address, '{"request": "stop"}'))['code'], 'PERM')
        self.assertTrue(json.loads(self.tool('call', admin, 'admin', a.address, json.dumps({'request': 'revoke', 'serial': serial})))['ok'])
        self.wait_for('the revoked certificate is refused',
                      lambda: 'ok' not in self.call_any(home, a.address))

    def call_any(self, home, address):
        done = subprocess.run([cell.TOOL, 'call', home, 'client', address, '{"request": "status"}'], capture_output=True,
                                   text=True, timeout=cell.PATIENCE_S, check=False)
        return done.stdout if done.returncode == 0 else ''

    def test_joining_cut_off(self):
        """The answer got lost: the same machine asks again and is given the same."""
        a = self.first()
        code, home = self.invite('client'), os.path.join(self.top, 'client')
        obstacle = os.path.join(home, 'tls', 'client.csr')  # the keys cannot be kept: nothing was asked yet
        os.makedirs(home)
        with open(os.path.join(home, 'making'), 'w', encoding='utf-8') as file:
            file.write(f'{code}  laptop')
        os.makedirs(obstacle)
        self.tool('join', home, code, '-', 'laptop', code=1)
        os.rmdir(obstacle)
        obstacle = os.path.join(home, 'cell.json.new')  # the answer cannot be kept
        os.mkdir(obstacle)
        self.tool('join', home, code, '-', 'laptop', code=1)
        self.assertEqual(len(self.issued(a, 'laptop')), 1)
        self.assertIn('used already', self.tool('join', os.path.join(self.top, 'other'), code, '-', 'laptop', code=1))
        os.rmdir(obstacle)
        self.tool('join', home, code, '-', 'laptop')
        self.assertEqual(len(self.issued(a, 'laptop')), 1)
        self.assertIn('"ok":true', self.tool('call', home, 'client', a.address, '{"request": "nodes"}'))

    def issued(self, node, name):
        return [row for row in self.good(node, 'certificates')['certificates'] if row['name'] == name]


    def test_renewal(self):
        """Who has the key of a certificate gets another like it; nobody else does, and not for a revoked one."""
        a = self.first()
        home = os.path.join(self.top, 'client')
        self.tool('join', home, self.invite('client', uid=1234), '-', 'laptop')
        tls = os.path.join(home, 'tls')
        with open(os.path.join(tls, 'client.crt'), encoding='utf-8') as file:
            certificate = file.read()
        renewed = self.renew(a, home, os.path.join(tls, 'client.key'), certificate)
        self.assertTrue(renewed['ok'], renewed)
        text = self.openssl('x509', '-noout', '-text', given=renewed['certificate'])
        self.assertIn('pactfs:uid=1234', text)
        self.assertNotEqual(renewed['certificate'], certificate)
        self.assertEqual(len(self.issued(a, 'laptop')), 2)
        other = os.path.join(self.top, 'other.key')
        self.openssl('genpkey', '-algorithm', 'ED25519', '-out', other)
        self.assertEqual(self.renew(a, home, other, certificate)['code'], 'CERTIFICATE')
        with open(os.path.join(a.home, 'tls', 'admin.crt'), encoding='utf-8') as file:
            admin = file.read()
        self.assertEqual(self.renew(a, home, os.path.join(tls, 'client.key'), admin)['code'], 'CERTIFICATE')
        old = [row for row in self.issued(a, 'laptop')]
        for row in old:
            self.good(a, 'revoke', serial=row['serial'])
        with open(os.path.join(tls, 'client.crt'), 'w', encoding='utf-8') as file:
            file.write(renewed['certificate'])
        self.wait_for('both are refused', lambda: not self.call_any(home, a.address))

    def openssl(self, *words, given=''):
        return subprocess.run(['openssl', *words], input=given, capture_output=True, text=True, timeout=cell.PATIENCE_S,
                                   check=True).stdout

    def renew(self, node, home, key, certificate):
        request = self.openssl('req', '-new', '-key', key, '-subj', '/CN=me')
        words = json.dumps({'request': 'renew', 'pem': request, 'certificate': certificate})
        return json.loads(self.tool('call', home, 'client', node.address, words))


class Hostile(cell.Case):
    """What a valid client, and whoever has no certificate, must not be able to do."""

    def setUp(self):
        super().setUp()
        self.a = self.first()
        self.uuid = self.volume('v', replicas=2, text='least = 1\n')['uuid']
        self.wait_for('v serves', lambda: self.a.ask('volume-show', volume='v').get('serves'))
        self.home = os.path.join(self.top, 'laptop')

    def client(self, **words):
        self.tool('join', self.home, self.invite('client', **words), '-', 'laptop')

    def send(self, what, uid=0):
        return self.tool('send', self.home, 'client', self.a.address, self.uuid, what, str(uid))

    def refused(self, kind):
        return self.good(self.a, 'status')['refused'][kind]

    def test_not_a_node(self):
        self.client()
        view = self.good(self.a, 'volume-show', volume='v')['view']
        for count, what in enumerate(('heartbeat', 'record', 'flush', 'take_over', 'resign', 'answer'), 1):
            self.assertEqual(self.send(what), 'nothing')
            self.assertEqual(self.refused('message'), count)
        for what in ('join', 'ack', 'fetch'):  # as a machine that takes the volume along; this contract lets none
            self.assertEqual(self.send(what), 'nothing')
        self.assertEqual(self.good(self.a, 'volume-show', volume='v')['view'], view)
        self.assertEqual(self.send('where'), 'moved')

    def test_not_beyond_its_user(self):
        """Whatever it says of itself, it is that user: others may not write in the root directory."""
        self.client(uid=os.geteuid() + 1234)
        for what, uid in (('mkdir', 0), ('checked', 0), ('mkdir', os.geteuid()), ('checked', os.geteuid() + 1234)):
            self.assertEqual(self.send(what, uid), 'reply ACCES')

    def test_an_old_release_is_refused_with_the_way_out(self):
        self.client()
        self.assertRegex(self.send('old'), 'This machine runs PactFS 0.5, .* Install 0.6 or later there')
        self.assertGreaterEqual(self.refused('message'), 1)
        self.wait_for('the log names it', lambda: 'runs PactFS 0.5' in self.nodes[0].log())

    def test_rubbish(self):
        self.client()
        self.assertEqual(self.send('rubbish'), 'lost')
        self.assertGreaterEqual(self.refused('message'), 1)
        self.assertEqual(self.send('where'), 'moved')

    def test_replayed(self):
        """The same request once more has no second effect, and the same answer."""
        self.client()
        self.assertEqual(self.send('replay'), 'the same')

    def test_odd_questions(self):
        """Every question, with every word of it something else than it should be: a sentence, and the node lives."""
        words = ('volume', 'node', 'to', 'from', 'name', 'address', 'contract', 'was', 'role', 'minutes', 'uid', 'secret', 'requests', 'pem', 'certificate',
                 'serial', 'on', 'begin', 'replicas', 'view', 'disk', 'id', 'path', 'uuid', 'target', 'leaving', 'successor')
        requests = ('enrol', 'status', 'nodes', 'resolve', 'volume-list', 'volume-show', 'explain', 'renew', 'invite', 'certificates', 'revoke',
                    'leave', 'volume-create', 'volume-set', 'volume-delete', 'volume-restore', 'volume-move', 'volume-relocate', 'volume-rescue', 'scrub', 'clean', 'volume-state',
                    'volume-admit', 'migration-state', 'migration-follows', 'migration-offer', 'migration-poll', 'migration-begin', 'migration-cancel',
                    'migration-poll-here', 'migration-access', 'move-blockers', 'waits',
                    'hello', 'node-starts', 'clone-found', 'chunks-on', 'chunks-scrub', 'volume-release', 'disk-add', 'disk-remove',
                    'hand-over', 'scrub-here', 'scrub-state', 'clean-here', 'isolate', 'nonsense', '')
        odd = (None, True, -1, 2 ** 62, 0.5, '', 'x' * 300, '\u0001\x7f/../%s%n', [], ['v'], {}, {'node': {'client': 7}})
        for request in requests:
            declared = [word for word in words if 'unknown' not in self.a.ask(request, **{word: 0.5})]
            for value in odd:
                for plain, chosen in itertools.product(({}, {'volume': 'nothing'}), [declared] + [[word] for word in declared]):
                    answer = self.a.ask(request, **plain | {word: value for word in chosen if (request, word, value) != ('isolate', 'on', True)})
                    self.assertTrue(answer['ok'] or (answer['error'] and answer['code']), (request, value, answer))
        self.assertIsNone(self.a.process.poll())
        self.assertTrue(self.good(self.a, 'volume-show', volume='v')['serves'])

    def test_stranger(self):
        """Without a certificate: only enrol, and that only with an invitation."""
        os.makedirs(os.path.join(self.home, 'tls'))
        for request in ('status', 'resolve', 'volume-list', 'renew'):
            self.assertNotIn('"ok":true', self.stranger(json.dumps({'request': request, 'volume': 'v'})))
        for words in ({}, {'secret': 'x'}, {'secret': '0' * 32}, {'secret': '0' * 32, 'role': 'node', 'name': 'b'}):
            self.assertIn('"ok":false', self.stranger(json.dumps({'request': 'enrol', **words})))
        self.assertEqual(self.good(self.a, 'status')['registry']['kind'], 'embedded')

    def stranger(self, text):
        return self.tool('strange', os.path.join(self.nodes[0].home, 'tls', 'ca.crt'), self.a.address, text)


class Three(cell.Case):
    """Three nodes: the registry grows, volumes have three replicas."""

    def registry_nodes(self, node):
        return sorted(self.good(node, 'status')['registry']['members'])

    def test_volume_that_a_node_has_not_heard_of(self):
        """The node's own etcd is stopped while another node creates the volume."""
        a, _, c = self.cell_of(3)
        self.wait_for('three members of the registry', lambda: self.registry_nodes(a) == [1, 2, 3])
        self.bad(c, 'resolve', volume='v', code='NO_VOLUME')
        etcd = int(subprocess.check_output(['pgrep', '-P', str(c.process.pid), 'etcd']))
        os.kill(etcd, signal.SIGSTOP)
        with socket.socket(socket.AF_UNIX) as peer:
            try:
                self.good(a, 'volume-create', name='v', contract='preset = strong\nreplicas = 2\n', replicas=[1, 2])
                peer.connect(os.path.join(c.home, 'control'))
                peer.sendall(b'{"request": "resolve", "volume": "v"}\n')
                self.good(c, 'status')  # so the node has read the other question
            finally:
                os.kill(etcd, signal.SIGCONT)
            answer = json.loads(peer.makefile().readline())
        self.assertTrue(answer['ok'], answer)

    def test_life(self):
        a, b, c = self.cell_of(3)
        created = self.volume('v')
        self.assertEqual(set(created['view']['members']), {1, 2, 3})
        self.wait_for('three members of the registry', lambda: self.registry_nodes(a) == [1, 2, 3])
        self.assertEqual(self.good(c, 'status')['registry']['kind'], 'etcd')
        # The primary is moved, and comes back.
        to = [n for n in (1, 2, 3) if n != created['view']['primary']][0]
        self.move('v', to, b)
        self.bad(b, 'leave', node='c', says=["'v'", 'too few'], code='NO_VIEW')
        problems = []
        self.assertEqual(self.good(a, 'scrub', volume='v', progress=problems)['problems'], 0)
        self.assertEqual(sorted((row['node'], row['trouble']) for row in self.good(b, 'clean', volume='v')['nodes']), [(1, ''), (2, ''), (3, '')])
        # The primary dies: the others go on, and it joins again.
        primary = self.nodes[to - 1]
        primary.end(signal.SIGKILL)
        others = [node for node in self.nodes if node.process]
        self.wait_for('the others serve', lambda: self.serves(others[0], 'v', {1, 2, 3} - {to}))
        primary.start()
        self.wait_for('all three are back', lambda: self.serves(others[0], 'v', {1, 2, 3}))
        # The registry's leader, whoever it is, may die as well.
        self.volume('w', node=others[1])
        self.assertEqual(a.end(signal.SIGTERM), 0, a.log())
        self.assertRegex(self.rescue(a, 1), "node '.' is running and is a member of the registry")
        for node in (b, c):
            self.assertEqual(node.end(signal.SIGTERM), 0, node.log())
        self.last_member(a, b)

    def rescue(self, node, code):
        done = subprocess.run([os.environ['PACTFS'], 'up', node.home, '--rescue-registry', '--yes'], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, timeout=cell.PATIENCE_S, check=False)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def last_member(self, a, b):
        """Most of the registry's members are lost for good: the last one goes on, and who comes back after all joins it."""
        self.rescue(a, 0)
        try:
            self.wait_for('the registry answers', lambda: a.ask('invite', role='node')['ok'])
            b.start()
            self.wait_for('b has given up its member', lambda: 'its data goes into quarantine' in b.log() and self.registry_nodes(b) == [1])
            self.wait_for('both run', lambda: self.alive(a) == 2)
        finally:
            self.good(a, 'stop')

    def serves(self, node, volume, members):
        shown = node.ask('volume-show', volume=volume)
        return shown.get('serves') and set(shown['view']['members']) == members

    def test_cut_off(self):
        """A node that is isolated is taken out; it comes back when it is not any more."""
        a, b, _ = self.cell_of(3)
        self.volume('v')
        primary = self.good(a, 'volume-show', volume='v')['view']['primary']
        self.good(self.nodes[primary - 1], 'isolate', on=True)
        other = b if primary == 1 else a
        self.wait_for('the others serve', lambda: self.serves(other, 'v', {1, 2, 3} - {primary}))
        self.good(self.nodes[primary - 1], 'isolate', on=False)
        self.wait_for('it is back', lambda: self.serves(other, 'v', {1, 2, 3}))


    def test_contract(self):
        """Another number of replicas, all of them and the least, on a volume that lives."""
        a = self.cell_of(3)[0]
        self.volume('v')
        text = 'preset = strong\nreplicas = 2\n'
        self.bad(a, 'volume-set', volume='v', contract=text, was='something else', code='CONFLICT')
        self.bad(a, 'volume-set', volume='v', contract='preset = local', code='CONTRACT')
        self.good(a, 'volume-set', volume='v', contract=text)
        self.wait_for('two replicas', lambda: len(self.members('v')) == 2)
        text = 'preset = strong\nreplicas = 3\nleast = 1\n'
        self.good(a, 'volume-set', volume='v', contract=text)
        self.wait_for('three replicas', lambda: self.serves(a, 'v', {1, 2, 3}))
        self.good(a, 'volume-delete', volume='v')
        self.good(a, 'volume-restore', volume='v')
        self.wait_for('it serves again', lambda: self.serves(a, 'v', {1, 2, 3}))


class Four(cell.Case):
    def test_spare_and_leave(self):
        """A spare takes the place of a node that leaves, and of one that is lost."""
        a = self.cell_of(4)[0]
        text = 'replace = 4s\n'
        first = set(self.volume('v', text=text)['view']['members'])
        spare = ({1, 2, 3, 4} - first).pop()
        lost = max(first & {2, 3})  # has a member of the registry; which nodes have copies is a matter of their disks
        self.nodes[lost - 1].end(signal.SIGKILL)
        expected = first - {lost} | {spare}
        self.wait_for('the spare has joined', lambda: self.members('v') == expected)
        self.lose_member(self.nodes[lost - 1])
        leaving = max(expected - {1})
        self.etcd('add', peerURLs=[self.peer_url(self.nodes[leaving - 1])], isLearner=True)  # begun, and cut off
        self.assertIn('"ok":true', self.tool('renew', self.nodes[leaving - 1].home, 'client', a.address))
        self.nodes[leaving - 1].expect_exit()
        self.assertTrue(self.good(a, 'leave', node=leaving)['left'])
        issued = [row for row in self.good(a, 'certificates')['certificates'] if row['name'] == self.nodes[leaving - 1].name]
        self.assertEqual([row['revoked'] for row in issued], [True] * 3)
        self.assertEqual([row['name'] for row in self.etcd_members() if not row.get('name')], [])
        self.wait_for('the others are the members', lambda: self.members('v') == {1, 2, 3, 4} - {leaving})
        self.assertNotIn(leaving, [row['number'] for row in self.good(a, 'nodes')['nodes']])
        self.wait_for('it has ended', lambda: self.nodes[leaving - 1].process.poll() is not None)
        self.switch_on_again(self.nodes[leaving - 1])
        self.inherit()

    def etcd(self, what, **words):
        """One question about etcd's members, to that of the first node."""
        home = self.nodes[0].home
        context = ssl.create_default_context(cafile=os.path.join(home, 'tls', 'ca.crt'))
        context.load_cert_chain(os.path.join(home, 'tls', 'node.crt'), os.path.join(home, 'tls', 'node.key'))
        with open(os.path.join(home, 'cell.json'), encoding='utf-8') as file:
            port = json.load(file)['registry']['client_port']
        with urllib.request.urlopen(f'https://127.0.0.1:{port}/v3/cluster/member/{what}', json.dumps(words).encode(), 10, context=context) as answer:
            return json.load(answer)

    def etcd_members(self):
        """After a revocation the node closes all connections to its etcd, also one that carries this question."""
        def ask():
            try:
                return self.etcd('list')['members']
            except OSError:
                return None
        return self.wait_for('etcd lists its members', ask)

    @staticmethod
    def peer_url(node):
        host, port = node.address.split(':')
        return f'https://{host}:{int(port) + 2}'

    def lose_member(self, node):
        """What etcd had on this node's disk is gone: its member is taken out, and a new one added."""
        def ids():
            return {row['ID'] for row in self.etcd_members() if row.get('name') == f'node-{node.number}' and not row.get('isLearner')}
        before = ids()
        self.assertEqual(len(before), 1)
        shutil.rmtree(os.path.join(node.home, 'registry', 'etcd', 'member'))
        node.start()
        self.wait_for('it has another member', lambda: ids() - before)
        self.wait_for('all know', lambda: len(self.good(node, 'status')['registry']['members']) == 3)
        self.assertEqual(len(self.etcd_members()), 3)
        self.assertNotIn('etcd exited', node.log())

    def inherit(self):
        """The next node takes over the registry and the authority's key of one that leaves."""
        new = self.join('e')
        key = os.path.join(new.home, 'tls', 'ca.key')
        self.assertFalse(os.path.exists(key))
        self.good(self.nodes[0], 'volume-delete', volume='v')
        self.nodes[2].expect_exit()
        self.assertTrue(self.good(self.nodes[0], 'leave', node=3)['left'])
        self.wait_for('three members', lambda: self.good(new, 'status')['registry']['members'] == [1, 2, new.number])
        self.wait_for('the key', lambda: os.path.exists(key))
        self.assertEqual(os.stat(key).st_mode & 0o777, 0o600)
        for node in self.nodes[:2]:
            self.assertIn('first three', node.ask('certificates', authority=True)['error'])

    def switch_on_again(self, node):
        """A node that has left says so, and ends."""
        node.start()
        self.assertEqual(node.end(0), 1)
        self.assertRegex(node.log(), 'no longer in the cell.*join with a new home')
        self.assertRegex(node.refused_start(), 'no longer in the cell.*join with a new home')  # at once
        self.assertEqual(len(self.etcd_members()), 3)


if __name__ == '__main__':
    cell.main(verbosity=2)
