#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Nodes keep what they need without the registry, and look after its members and their space."""
import base64
import http.client
import json
import os
import pathlib
import shutil
import ssl
import unittest

import harness
from harness import site, until
from harness.processes import run


def etcd(node, path, **request):
    """The answer of the node's own member; empty if it gives none."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(f'{node.home}/tls/ca.crt')
    context.load_cert_chain(f'{node.home}/tls/node.crt', f'{node.home}/tls/node.key')
    port = json.loads(pathlib.Path(node.home, 'cell.json').read_bytes())['registry']['client_port']
    connection = http.client.HTTPSConnection('127.0.0.1', port, context=context, timeout=harness.PATIENCE_S)
    try:
        connection.request('POST', f'/v3/{path}', json.dumps(request))
        return json.load(connection.getresponse())
    except (OSError, http.client.HTTPException):
        return {}
    finally:
        connection.close()


def encoded(data):
    return base64.b64encode(data).decode()


def wait_saved(node, text):
    saved = pathlib.Path(node.home, 'registry.saved')
    until(f'{node} has saved {text}', lambda: saved.exists() and text in saved.read_bytes())


class WithoutRegistry(site.Case):
    def assert_refused(self, client, node):
        self.assertIn('revoked', client.run('node', 'list', node.address, code=1).stderr)

    def test_revocation_is_never_forgotten(self):
        member, other = self.cell(2)
        laptop = self.machine('laptop').join(member, role='client')
        serial, = (row['serial'] for row in member.json('certificate', 'list')['certificates'] if row['name'] == 'laptop')
        key = b'revoked/%d' % int(serial, 16)
        other.down()
        member.run('certificate', 'revoke', serial)
        member.kill()

        # One node knows it from its disk, and the one that was off learns it from that node.
        os.rename(f'{member.home}/registry/etcd', self.path('etcd'))
        os.remove(f'{member.home}/tls/revoked.crl')
        self.up(member, other)
        self.assert_refused(laptop, member)
        wait_saved(other, key)
        self.kill(member, other)
        other.up()
        self.assert_refused(laptop, other)

        # A damaged copy is replaced, and a registry that lacks the revocation gets it back.
        os.rename(self.path('etcd'), f'{member.home}/registry/etcd')
        pathlib.Path(member.home, 'registry.saved').write_bytes(b'damaged')
        member.up()
        wait_saved(member, b'node/2')
        until('the key is deleted', lambda: etcd(member, 'kv/deleterange', key=encoded(key)).get('deleted'))
        until('the key is back', lambda: etcd(member, 'kv/range', key=encoded(key)).get('kvs'))

    def test_serving_volume_is_mounted(self):
        n1, n2, n3, n4 = self.cell(4)
        n1.create('v', '--contract', 'mirror', 'failover=2s', 'witness=n2', '--on', 'n2,n3,n4')
        client = self.machine('client').join(n1, role='client')
        where = client.mount('v')
        site.write(f'{where}/file', b'before')
        client.umount(where)
        wait_saved(n1, b'name/v')
        self.kill(n1, n2, n3, n4)
        n1.up()
        self.assertEqual([row['name'] for row in n1.json('volume', 'list', code=None)['volumes']], ['v'])
        n1.kill()
        elections = (n3.log() + n4.log()).count('primary in view')
        self.up(n3, n4)
        until('the replicas elect a primary', lambda: (n3.log() + n4.log()).count('primary in view') > elections)
        where = client.mount('v')
        self.assertEqual(site.read(f'{where}/file'), b'before')
        site.write(f'{where}/file', b'after')
        self.assertEqual(site.read(n3.mount('v') + '/file'), b'after')


class SpaceAlarm(site.Case):
    def test_alarm_is_cleared(self):
        node, _ = self.cell(2)
        member = etcd(node, 'maintenance/status')['header']['member_id']
        self.assertIn('alarms', etcd(node, 'maintenance/alarm', action='ACTIVATE', memberID=member, alarm='NOSPACE'))
        until('the registry takes changes', lambda: node.succeeds('invite'))
        until('the log says why', lambda: 'alarm is cleared' in node.log())

    @unittest.skipUnless(os.environ.get('PACTFS_SOAK'), 'writes 256 MiB to etcd')
    def test_history_is_compacted(self):
        node, _ = self.cell(2)
        while 'space exceeded' not in str(etcd(node, 'kv/put', key=encoded(b' filler'), value=encoded(bytes(1 << 20)))):
            self.assertTrue(node.is_running())
        until('the alarm is cleared', lambda: 'alarm is cleared' in node.log())
        until('the registry takes changes', lambda: node.succeeds('invite'))
        self.assertLess(int(etcd(node, 'maintenance/status')['dbSize']), 32 << 20)


def members(node):
    return {row['name'] for row in node.json('node', 'list', code=None).get('nodes', ()) if row['registry']}


class Members(site.Case):
    def test_an_older_etcd_is_named_until_it_is_upgraded(self):
        first, _ = self.cell(2)
        program, older = shutil.which('etcd'), pathlib.Path(self.path('older'))
        older.write_text('#!/bin/sh\necho etcd Version: 3.1.0\n', encoding='utf-8')
        older.chmod(0o755)
        third = self.machine('third')
        words = [third.program, 'join', first.invite(), third.home, '--listen', third.address, '--name', third.name]
        script = 'mount --bind "$0" "$1" && shift && exec "$@"'
        said = third.execute(['unshare', '--mount', 'sh', '-c', script, str(older), program, *words], code=1).stderr
        third.adopt()
        self.assertIn('etcd version 3.1 is older', said)
        self.assertIn('cannot grow', said)
        for command in 'status', 'doctor':
            until(f'{command} names the cause', lambda command=command: 'upgrade etcd' in first.run(command, code=None).stdout)
        run('nsenter', f'--mount=/proc/{third.pid}/ns/mnt', 'umount', program)
        until('the registry has grown', lambda: len(members(first)) == 3)

    def test_a_full_volume_leaves_room_for_a_member(self):
        node, _ = self.cell(2, disk='400m')
        node.create('v', 'replicas=2')
        where = node.mount('v')
        self.assertIn('No space', node.execute(['dd', 'if=/dev/zero', f'of={where}/all', 'bs=1M', 'oflag=sync'], code=1).stderr)
        self.assertGreater(shutil.disk_usage(node.home).free, 64_000_000)  # one of etcd's logs
        os.remove(f'{where}/all')
        until('the space is free again', lambda: node.execute(
            ['dd', 'if=/dev/zero', f'of={where}/new', 'bs=1M', 'count=20', 'conv=fsync'], code=None).returncode == 0)

    @unittest.skipUnless(os.environ.get('PACTFS_SOAK'), 'takes a minute: PACTFS_SOAK=1')
    def test_a_spare_replaces_a_dead_member(self):
        dead, second, _, spare = self.cell(4)
        dead.kill()
        until('the spare has a member', lambda: members(spare) == {'n2', 'n3', 'n4'})
        dead.up()
        until('the old data is erased', lambda: not os.path.exists(f'{dead.home}/registry/etcd/member'))
        self.assertEqual(dead.json('quarantine', 'list')['entries'], [])
        second.kill()
        until('the registry takes changes', lambda: spare.succeeds('invite'))


if __name__ == '__main__':
    harness.main()
