#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A Chord ring of real cells on loopback: a cell that has moved is found, and forged messages change nothing."""
import json
import os
import pathlib
import signal
import struct
import subprocess
import time
import unittest

from harness import cell

PACTFS = cell.PACTFS
PING, PUT, FIND, GET = 3, 4, 5, 6


def message(kind, record=b''):
    return (struct.pack('<BQH', kind, 0, len(record)) + record + b'\0\0').hex()


class Ring(cell.Case):
    def setUp(self):
        super().setUp()
        os.environ['PACTFS_WAYS'] = 'kept,ring'

    def pactfs(self, home, *words, code=0, given=''):
        done = subprocess.run([PACTFS, *words, *(['--home', home] if home else [])], input=given, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=cell.PATIENCE_S, check=False)
        self.assertEqual(done.returncode, code, f'{words}: {done.stdout}')
        return done.stdout

    def new_cell(self, name):
        node = cell.Node(self.top, name)
        self.nodes.append(node)
        self.pactfs(None, 'init', node.home, '--listen', node.address, '--cell', name, '--no-start')
        node.start()
        return node

    def machine(self, name, node, role):
        home = os.path.join(self.top, name)
        self.pactfs(None, 'join', self.good(node, 'invite', role=role)['code'], home)
        return home

    def is_one_ring(self, nodes):
        states = [self.good(node, 'ring-show') for node in nodes]
        if not all(state['joined'] for state in states):
            return False
        order = sorted((state['self'] for state in states), key=lambda member: member['position'])
        return all(state['successors'] == (order + order)[order.index(state['self']) + 1:][:len(order) - 1] for state in states)

    def stranger(self, node, **request):
        return json.loads(self.tool('strange', f'{node.home}/tls/ca.crt', node.address, json.dumps(request)))

    def test_five_cells(self):
        cells = [self.new_cell(name) for name in ('lab', 'oslo', 'lima', 'pune', 'kiel')]
        lab, oslo = cells[:2]
        self.volume('work', replicas=2)
        early = self.machine('early', lab, 'client')
        self.assertIn('in no ring', self.pactfs(early, 'ring', 'show'))
        self.assertIn('role', self.pactfs(early, 'ring', 'invite', code=1))
        for inviter, node in zip(cells, cells[1:]):
            self.assertIn('successor', self.pactfs(node.home, 'ring', 'join', '-', given=self.pactfs(inviter.home, 'ring', 'invite')))
        self.wait_for('one ring', lambda: self.is_one_ring(cells))
        self.wait_for('lab has all contacts', lambda: pathlib.Path(lab.home, 'ring').read_bytes()[32] == 4)
        self.assertIn('predecessor', self.pactfs(early, 'ring', 'show'))  # any answer brings a client up to date
        late, guest = self.machine('late', lab, 'client'), self.machine('guest', lab, 'guest')
        self.pactfs(guest, 'volume', 'list')
        self.assertFalse(os.path.exists(f'{guest}/ring'))
        self.refusals(lab, oslo, pathlib.Path(late, 'ring').read_bytes())

        lab.end(signal.SIGKILL)
        cells.pop().end(signal.SIGKILL)  # one that stays away
        lab.address = f'127.0.0.2:{cell.free_port()}'
        self.addCleanup(self.pactfs, None, 'down', lab.home, '--yes')
        began = time.monotonic()
        self.pactfs(None, 'up', lab.home, '--listen', lab.address)
        self.wait_for('the new address', lambda: self.good(lab, 'ring-show').get('replicas'))
        found = json.loads(self.pactfs(early, 'where', 'work', '--trace', '--json'))
        print(f'found {time.monotonic() - began:.1f} s after the start at the new address')
        self.assertEqual([(step['way'], step['asked']) for step in found['trace'] if 'certificate is' in step['belief']], [('ring', lab.address)])

        path = pathlib.Path(late, 'ring')
        whole = path.read_bytes()
        path.write_bytes(whole[:-1] + bytes([whole[-1] ^ 1]))
        self.assertIn('knows no other member', self.pactfs(late, 'where', 'work', '--trace', code=1))
        path.write_bytes(whole)
        self.assertIn('a hint, to be tried', self.pactfs(late, 'where', 'work', '--trace'))
        self.assertIn(lab.address, pathlib.Path(late, 'cell.json').read_text(encoding='utf-8'))

        self.pactfs(cells.pop().home, 'ring', 'leave')
        self.wait_for('a ring of the rest', lambda: self.is_one_ring(cells))

    def refusals(self, lab, oslo, file):
        token, record = file[:32].hex(), file[35:35 + struct.unpack('<H', file[33:35])[0]]
        self.assertTrue(self.stranger(oslo, request='ring-call', token=token, body=message(FIND))['ok'])
        for words, code in (({'token': '00' * 32, 'body': message(FIND)}, 'PERM'), ({'body': message(GET)}, 'PERM'),
                            ({'token': token, 'body': message(PUT, record)}, 'PERM'), ({'token': token, 'body': message(PING, record)}, 'PERM'),
                            ({'token': token, 'body': message(PUT, record.replace(b'127.0.0.1', b'127.0.0.9'))}, 'DECODE'),
                            ({'token': token, 'body': 'xyz'}, 'DECODE')):
            self.assertEqual(self.stranger(oslo, request='ring-call', **words)['code'], code, words)
        self.assertEqual(self.stranger(oslo, request='ring-admit', ticket='ff' * 16)['code'], 'PERM')
        self.assertEqual(self.stranger(oslo, request='ring-show')['code'], 'PERM')
        code, other = self.pactfs(lab.home, 'ring', 'invite').strip(), self.new_cell('other')
        for home, word, says in ((lab.home, code, 'another cell'), (oslo.home, code[:-3], 'copy it again'), (oslo.home, code[5:], 'begins with RING-'),
                                 (oslo.home, self.pactfs(other.home, 'ring', 'invite').strip(), 'another ring')):
            self.assertIn(says, self.pactfs(home, 'ring', 'join', word, code=1))

    @unittest.skipUnless(os.environ.get('PACTFS_SOAK'), 'a long test: PACTFS_SOAK=1')
    def test_another_node_leads(self):
        """Requests reach the leader through any node, and the next leader takes the cell's place in the ring."""
        a, b, _ = self.cell_of(3)
        oslo = self.new_cell('oslo')
        self.pactfs(b.home, 'ring', 'join', self.pactfs(oslo.home, 'ring', 'invite').strip())
        self.assertEqual(len(self.good(oslo, 'ring-show')['successors'][0]['addresses']), 3)
        a.end(signal.SIGTERM)
        self.wait_for('b is the member', lambda: (state := b.ask('ring-show')).get('reached') and state['replicas'] == 2)
        self.wait_for('one ring', lambda: self.is_one_ring([b, oslo]))

    @unittest.skipUnless(os.environ.get('PACTFS_SOAK') and os.access('/dev/fuse', os.W_OK), 'a long test: PACTFS_SOAK=1, and /dev/fuse')
    def test_a_mount_follows(self):
        """It learns of the ring by itself, and goes on at the cell's new address."""
        lab, oslo = self.new_cell('lab'), self.new_cell('oslo')
        self.volume('work', replicas=2)
        home = self.machine('client', lab, 'client')
        mount = cell.Mount(home, 'work', os.path.join(self.top, 'mnt'))
        self.addCleanup(mount.end, signal.SIGKILL)
        os.mkdir(f'{mount.where}/before')
        self.pactfs(lab.home, 'ring', 'join', self.pactfs(oslo.home, 'ring', 'invite').strip())
        self.wait_for('the mount knows the ring', lambda: os.path.exists(f'{home}/ring'))
        lab.end(signal.SIGKILL)
        self.addCleanup(self.pactfs, None, 'down', lab.home, '--yes')
        self.pactfs(None, 'up', lab.home, '--listen', f'127.0.0.2:{cell.free_port()}')
        subprocess.run(['mkdir', f'{mount.where}/after'], check=True, timeout=cell.PATIENCE_S)
        self.assertEqual(sorted(os.listdir(mount.where)), ['after', 'before'])


if __name__ == '__main__':
    cell.main(verbosity=2)
