#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""An S3 store that lacks objects, or has more than the volume knows."""
import glob
import os

import harness
from harness import site, until
from harness.processes import run, text_of

DATA = os.urandom(2 << 20)


def entry_of(key, nodes):
    """The node and the ID of the quarantine entry that names this object."""
    for node in nodes:
        for path in glob.glob(f'{node.home}/quarantine/*/data/objects.json'):
            if os.path.basename(key) in text_of(path):
                return node, path.split('/')[-3]
    return None


class Buckets(site.Case):
    def setUp(self):
        super().setUp()
        self.server = self.s3()
        self.nodes = self.cell(2)
        self.node = self.nodes[0]
        self.node.add_store('far', self.server)
        self.node.create('v', 'replicas=2', 'data=chunks', 'cold=s3(far)', 'cold-after=0s')

    def objects(self):
        return {key for key in list(self.server.objects) if not key.endswith('/marker')}

    def chunks(self):
        return self.node.json('volume', 'show', 'v', code=None).get('chunks', {})

    def all_are_cold(self):
        chunks = self.chunks()
        return chunks.get('bytes') and chunks['s3_bytes'] == chunks['bytes']

    def write_hot(self, name):
        until('the primary knows its disks', lambda: self.chunks().get('disks') == 2)
        where = self.node.mount('v')
        site.write(f'{where}/{name}', DATA)
        self.node.umount(where)

    def write(self, name):
        """Returns the key of an object of that file."""
        before = self.objects()
        self.write_hot(name)
        until('the chunk is cold', lambda: self.objects() - before and not site.chunk_files(self.node.home), 3 * harness.PATIENCE_S)
        return min(self.objects() - before)

    def assert_reads(self, node, name):
        where = node.mount('v')
        self.assertTrue(site.read(f'{where}/{name}') == DATA)
        node.umount(where)

    def test_a_lost_object_and_an_incomplete_bucket(self):
        node, key, other = self.node, self.write('file'), self.s3()
        lost = self.server.objects.pop(key)
        other.objects.update(self.server.objects)
        node.run('scrub', 'v', code=4)
        until('the loss is shown', lambda: 'NO READABLE REPLICA' in node.state('v'))
        self.server.objects[key] = lost
        node.run('scrub', 'v')
        node.wait_healthy('v')

        switch = 's3', 'set', 'far', '--endpoint', other.endpoint
        self.assertIn('lacks', node.run(*switch, code=1).stderr)
        node.run('volume', 'delete', 'v', '--yes')
        self.assertIn('lacks', node.run(*switch, '--dry-run', code=1).stderr)
        node.run('volume', 'restore', 'v')
        node.wait_healthy('v')
        other.objects = self.server.objects
        other.requests.clear()
        node.run(*switch, '--dry-run')
        self.assertEqual({verb for verb, _ in other.requests}, {'GET', 'LIST'})
        self.assertEqual(node.json('s3', 'list')['stores'][0]['endpoint'], self.server.endpoint)
        self.server.fault = lambda *_: (403, 'AccessDenied')
        node.run(*switch)
        self.assert_reads(node, 'file')

    def test_a_rescued_replica_finds_chunks_that_became_cold(self):
        node, stale = self.nodes
        node.run('volume', 'set', 'v', 'cold=none', 'least=1')
        self.write_hot('file')
        until('a chunk', lambda: self.chunks().get('count'), 3 * harness.PATIENCE_S)
        stale.down()
        node.run('volume', 'set', 'v', 'cold=s3(far)', 'cold-after=0s')
        until('all chunks are cold', self.all_are_cold)
        node.down()
        run('rm', '-rf', *glob.glob(f'{node.home}/volumes/*'), f'{node.home}/chunks', f'{stale.home}/chunks')
        self.up(node, stale)
        until('the replica is open', lambda: node.succeeds('volume', 'rescue', 'v', '--yes'))
        until('the object is found', self.all_are_cold)
        node.run('volume', 'rescue', 'v', '--release', '--yes')
        node.run('volume', 'delete', 'v', '--yes')
        node.run('volume', 'restore', 'v')
        node.wait_healthy('v')
        self.write('later')
        self.assert_reads(node, 'file')

    def test_old_homes_keep_newer_objects_until_they_are_purged(self):
        olds = [self.machine('old1'), self.machine('old2')]
        node, old = self.node, olds[0]
        self.write('first')
        self.kill(*self.nodes)
        for one, copy in zip(self.nodes, olds):
            run('cp', '-a', one.home, copy.home)
        self.up(*self.nodes)
        node.wait_healthy('v')
        newer = self.write('second')
        self.kill(*self.nodes)

        self.up(*olds)
        old.wait_healthy('v')
        where = old.mount('v')
        os.unlink(f'{where}/first')
        old.umount(where)
        owner, entry = until('the object is in quarantine', lambda: entry_of(newer, olds), 3 * harness.PATIENCE_S)
        self.kill(*olds)
        self.up(*self.nodes)
        node.wait_healthy('v')
        self.assert_reads(node, 'first')
        self.assert_reads(node, 'second')
        self.kill(*self.nodes)

        self.up(*olds)
        owner.run('quarantine', 'delete', entry, '--yes')
        until('the object is deleted', lambda: newer not in self.server.objects)


if __name__ == '__main__':
    harness.main()
