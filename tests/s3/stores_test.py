#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Stores in a real cell: the life of an encryption key, session tokens, versioned buckets, and the metrics of the alerts."""
import os
import pathlib
import re
import shutil

import harness
from harness import s3_server, site, until

DATA = b'a secret'.ljust(64, b'.') * (1 << 15)
GUIDE = pathlib.Path(__file__).resolve().parents[2] / 'docs/operate/monitoring.md'


class Stores(site.Case):
    def setUp(self):
        super().setUp()
        self.server = self.s3()

    def chunks(self):
        return {key: data for key, data in list(self.server.objects.items()) if not key.endswith('/marker')}

    def file(self, name, text):
        pathlib.Path(self.path('new')).write_text(text, encoding='utf-8')
        os.rename(self.path('new'), self.path(name))
        return self.path(name)

    def write(self, node):
        node.run('volume', 'create', 'v', 'replicas=2', 'least=1', 'data=chunks', 'cold=s3(far)', 'cold-after=0s')
        until('the primary knows its disks', lambda: node.json('volume', 'show', 'v', code=None).get('chunks', {}).get('disks') == 2)
        where = node.mount('v')
        site.write(f'{where}/file', DATA)
        node.umount(where)

    def wait_cold(self, node):
        until('the chunk is cold', lambda: self.chunks() and not site.chunk_files(node.home), 3 * harness.PATIENCE_S)

    def assert_reads(self, node):
        where = node.mount('v')
        self.assertTrue(site.read(f'{where}/file') == DATA)
        node.umount(where)

    def test_the_key_outlives_the_store_and_the_registry(self):
        node, other = self.cell(2)
        self.assertIn('pactfs s3 key', node.add_store('far', self.server).stdout.replace(f'--home {node.home} ', ''))
        key, wrong = self.file('key', node.run('s3', 'key', 'far').stdout), self.file('wrong', '7' * 64)
        self.write(node)
        self.wait_cold(node)
        self.assertFalse([name for name, data in self.chunks().items() if b'a secret' in data])
        self.assertIn('--force', node.run('s3', 'set', 'far', '--encryption-key', wrong, code=1).stderr)
        self.assertIn('another key', node.run('s3', 'set', 'far', '--encryption-key', wrong, '--force', code=1).stderr)
        self.assertIn('marker is not there', node.run('s3', 'set', 'far', '--no-encryption', '--force', code=1).stderr)

        self.down(node, other)
        shutil.rmtree(f'{node.home}/registry')
        for one in node, other:
            pathlib.Path(one.home, 'registry.saved').unlink(missing_ok=True)
        node.up('--rescue-registry', '--yes')
        other.up()
        until('the registry has no store', lambda: node.json('s3', 'list', code=None).get('stores') == [])
        before = self.chunks()
        self.assertIn('--encryption-key', node.add_store('far', self.server, code=1).stderr)
        self.assertIn('another key', node.add_store('far', self.server, '--encryption-key', wrong, code=1).stderr)
        self.assertIn('has encrypted objects', node.add_store('far', self.server, '--no-encryption', code=1).stderr)
        node.add_store('far', self.server, '--encryption-key', key)
        until('the volume serves', lambda: node.json('volume', 'show', 'v', code=None).get('serves'))
        self.assert_reads(node)
        self.assertEqual(self.chunks(), before)
        self.assertNotIn(pathlib.Path(key).read_text(encoding='utf-8').strip(), node.log() + node.run('s3', 'list', '--json').stdout)

    def test_a_removed_store_is_added_as_it_was(self):
        node, = self.cell(1)
        name = f'{1:032x}/{1:016x}-{1:016x}'
        folder = node.json('s3', 'create', 'old', '--endpoint', self.server.endpoint, '--bucket', s3_server.BUCKET, '--keys',
                           self.file('keys', s3_server.KEYS), '--no-encryption')['folder']
        self.server.objects[folder + name] = DATA
        node.run('s3', 'key', 'old', code=1)
        node.run('s3', 'delete', 'old', '--force')
        self.assertIn('with --no-encryption', node.add_store('old', self.server, code=1).stderr)
        node.add_store('old', self.server, '--no-encryption')

        self.server.fault = lambda verb, _: (403, 'AccessDenied') if verb == 'DELETE' else None
        node.add_store('far', self.server, code=1)
        del self.server.fault
        node.add_store('far', self.server)
        first = node.json('s3', 'key', 'far')
        folder = node.json('s3', 'list')['stores'][0]['folder']
        node.run('s3', 'delete', 'far')
        node.add_store('far', self.server, '--encryption-key', self.file('second', '7' * 64))
        node.run('s3', 'delete', 'far')
        self.assertEqual(node.run('s3', 'key', 'far').stdout, '7' * 64 + '\n')
        self.server.objects[folder + name] = b'damaged' * 9
        self.server.objects[folder + name[:-1] + '2'] = b'PFE1' + bytes.fromhex(first['fingerprint'])
        node.add_store('far', self.server)
        self.assertEqual(node.json('s3', 'key', 'far'), first)

    def test_session_tokens_in_a_versioned_bucket(self):
        node, _ = self.cell(2)
        server = self.server
        server.versioned = server.locked = True

        def renew(token):
            server.token = token
            return self.file('keys', f'{s3_server.KEYS}aws_session_token = {token}\n')

        def metrics():
            return ''.join(one.run('metrics', one.home).stdout for one in self.machines if one.pid)
        add = 's3', 'create', 'far', '--endpoint', server.endpoint, '--bucket', s3_server.BUCKET, '--keys'
        keys = renew('first-token')
        self.assertIn('regular file', node.run(*add, '-', input=pathlib.Path(keys).read_text(encoding='utf-8'), code=1).stderr)
        self.assertIn('on a node', self.machine('admin').join(node, role='administrator').run(*add, keys, code=1).stderr)
        self.assertIn('hidden versions', node.run(*add, 'keys').stdout)
        server.locked = False
        self.assertNotIn('hidden versions', node.run('s3', 'set', 'far', '--keys', keys).stdout)

        renew('second-token')
        server.fault = lambda verb, _: (403, 'QuotaExceeded', (), 'The bucket is full') if verb == 'PUT' else None
        self.write(node)
        until('the alert', lambda: re.search(r'^pactfs_volume_chunk_cooling_blocked.* 1$', metrics(), re.M), 3 * harness.PATIENCE_S)
        self.assertIn('The bucket is full', node.log() + self.machines[1].log())
        alerts = set(re.findall(r'pactfs_(?:node_disk|volume_chunk)\w+', GUIDE.read_text(encoding='utf-8')))
        self.assertEqual(alerts - set(re.findall(r'^\w+', metrics(), re.M)), set())
        del server.fault
        self.wait_cold(node)
        self.assert_reads(node)
        os.unlink(node.mount('v') + '/file')
        until('every version is deleted', lambda: all(key.endswith('/marker') for key in list(server.versions)))
        self.assertNotIn('-token', node.log())


if __name__ == '__main__':
    harness.main()
