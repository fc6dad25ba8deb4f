#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Cold chunks on a real cell: erasure coded, and in an S3 server that makes faults.

PACTFS_SOAK=1 adds a larger file, and waits the minute after which all of it has migrated. It also adds the life of a volume in S3.
"""
import errno
import itertools
import os
import shutil
import signal
import struct
import subprocess
import time
import unittest
from unittest import mock

from harness import cell
from chunks_test import CONTRACT, MIB, OnDisks, write
from harness import s3_server
from harness.cell import PACTFS

TESTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
CHUNK = 16 * MIB
KEYS = s3_server.KEYS


class Cold(OnDisks):
    def pactfs(self, *words, code=0, says='', keys=''):
        done = subprocess.run([PACTFS, *words, '--home', self.nodes[0].home], input=keys, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, timeout=2 * cell.PATIENCE_S, check=False)
        self.assertEqual(done.returncode, code, done.stdout)
        self.assertIn(says, ' '.join(done.stdout.split()))
        self.assert_no_key(done.stdout)
        return done.stdout

    def assert_no_key(self, text):
        self.assertNotIn(s3_server.KEY_ID, text)
        self.assertNotIn(s3_server.SECRET, text)

    def define(self, endpoint, verb='create', *more, keys=KEYS, **expected):
        return self.pactfs('s3', verb, 'Archive', '--endpoint', endpoint, '--bucket', s3_server.BUCKET, '--region', s3_server.REGION,
                           '--keys', '-', *more, keys=keys, **expected)

    def create(self, lines='', **words):
        self.good(self.nodes[0], 'volume-create', name='v', contract=f'{CONTRACT}data = chunks\n{lines}', **words)
        self.wait_for('three members', lambda: len(self.members('v')) == 3)

    def uncached(self, node=None):
        """The file, through a new mount."""
        return os.path.join(self.mount(node or self.nodes[0]).where, 'file')

    def assert_fails(self, path):
        with self.assertRaises(OSError) as raised, open(path, 'rb', buffering=0) as file:
            file.read(MIB)
        self.assertEqual(raised.exception.errno, errno.EIO)

    def counted(self):
        return self.good(self.primary(self.nodes[0]), 'volume-show', volume='v').get('chunks', {})

    def on_disk(self, *nodes):
        """For each chunk, the bytes that each of its files takes."""
        sizes = {}
        for path in self.copies(*nodes):
            try:
                sizes.setdefault(os.path.basename(path)[:16], []).append(os.stat(path).st_blocks * 512)
            except FileNotFoundError:
                pass
        return sizes


class Coded(Cold):
    def test_a_living_volume(self):
        megabytes = 200 if os.environ.get('PACTFS_SOAK') else 40
        self.cell_on_disks(6, 1024 if megabytes == 200 else 600)
        self.create()
        primary, members = self.primary(self.nodes[0]), self.members('v')
        path = self.uncached()
        write(path, 0, megabytes)
        first = self.wait_for('a chunk', lambda: min((chunk for chunk, sizes in self.on_disk().items() if sum(sizes) > 3 * CHUNK), default=None))
        self.pactfs('volume', 'set', 'v', 'cold=rs(5+2)', code=1, says='needs 7 failure domains')
        self.pactfs('volume', 'set', 'v', 'cold=rs(4+2)', 'cold-after=1s')
        self.pactfs('explain', 'v', says='any 4 of them')
        self.wait_for('six fragments', lambda: len(sizes := self.on_disk()[first]) == 6 and max(sizes) < CHUNK / 3 < 1.5 * min(sizes))
        self.assertLessEqual(sum(self.on_disk()[first]), 1.55 * CHUNK)
        self.wait_for('it is counted', lambda: self.counted().get('coded_bytes'))
        self.pactfs('volume', 'show', 'v', says='MiB erasure coded')
        self.pactfs('leave', 'f', '--yes', code=1, says='6 fragments')
        if megabytes == 200:
            self.wait_for('all is coded', lambda: 1.5 <= sum(map(sum, self.on_disk().values())) / MIB / megabytes <= 1.55)
            print('chunks on disk / data:', sum(map(sum, self.on_disk().values())) / MIB / megabytes)

        # The nodes 1 to 3 run the registry, which must keep its majority, as the replicas must.
        gone = [primary, next(node for node in reversed(self.nodes) if node.number not in members and (node.number > 3 or primary.number > 3))]
        wiped = next(node for node in reversed(self.nodes) if node not in gone)
        had = self.on_disk(wiped)[first]
        wiped.end(signal.SIGTERM)
        shutil.rmtree(os.path.join(wiped.home, 'chunks'))
        wiped.start()
        self.wait_for('its fragments are rebuilt', lambda: self.on_disk(wiped).get(first) == had and self.is_healthy(primary))
        for node in gone:
            node.end(signal.SIGKILL)
        self.assert_holds(self.uncached(wiped), megabytes)

    def is_healthy(self, node):
        return len(self.members('v', node)) == 3 and self.counted().get('current') and not self.counted().get('missing', 1)


class InS3(Cold):
    def setUp(self):
        super().setUp()
        self.server = s3_server.Server()
        self.addCleanup(self.server.end)
        self.server.page_keys = 1

    def chunks(self):
        return sorted(key for key in list(self.server.objects) if not key.endswith('/marker'))

    def defining(self):
        url = self.server.endpoint
        self.pactfs('s3', 'create', 'archive', '--bucket', 'b', '--keys', '-', code=2, says='needs --endpoint')
        self.define(url, keys='', code=1, says='aws_access_key_id')
        self.define(url, keys=s3_server.SECRET.replace('=', ''), code=1, says='Line 1')
        self.define(url, keys=KEYS + KEYS, code=1, says='one profile')
        self.define(url + '/bucket', code=1, says='without a bucket')
        self.define(url, 'create', '--prefix', 'a/../b', code=1, says='The prefix')
        self.assertEqual(self.server.requests, [])
        self.define(url, keys=KEYS.replace('secret+', 'secret-'), code=1, says='secret key is wrong')
        self.bad(self.nodes[0], 'volume-create', ["no S3 store 'archive'"], name='v', contract=CONTRACT + 'data = chunks\ncold = s3(archive)')
        self.define(url, 'create', '--prefix', '/lab/cold/', says='/bucket/lab/cold/')
        self.define(url, code=1, says='exists')
        self.pactfs('s3', 'set', 'archive', '--prefix', 'elsewhere', code=1, says='marker is not there')

    def strays_go_only_after_a_whole_listing(self):
        stray = self.chunks()[0][:-33] + f'{1:016x}-{self.chunks()[0][-16:]}'  # with an ID that the volume has issued
        self.server.objects[stray] = b'stray'
        self.server.fault = lambda _, query: 'half a document' if 'continuation-token' in query else None
        self.move('v', next(node for node in self.nodes if node is not self.primary(self.nodes[0])).number)
        self.wait_for('the listing fails', lambda: any('listing is incomplete' in node.log() for node in self.nodes))
        self.assertIn(stray, self.server.objects)
        del self.server.fault
        self.wait_for('the stray goes', lambda: stray not in self.server.objects)

    def let_a_day_pass(self):
        library, clock = os.path.join(self.top, 'clock.so'), os.path.join(self.top, 'clock')
        subprocess.run(['cc', '-shared', '-fPIC', '-o', library, os.path.join(TESTS, 'chaos', 'clock_step.c')], check=True)
        with open(clock, 'wb') as file:
            file.write(struct.pack('q', 25 * 3600))
        for node in self.nodes:
            node.end(signal.SIGKILL)
        with mock.patch.dict(os.environ, LD_PRELOAD=library, CLOCK_STEP_FILE=clock):
            for node in self.nodes:
                node.start()

    def test_definitions(self):
        node = self.first()
        self.wait_for('the registry', lambda: node.ask('s3-list')['ok'])
        self.defining()
        self.pactfs('s3', 'list', says='bucket/lab/cold')
        self.pactfs('s3', 'list', '--json')
        self.pactfs('s3', 'delete', 'archive')
        self.assertEqual(self.server.objects, {})
        self.assert_no_key(node.log())

    def test_a_scrub_reads_the_objects(self):
        self.cell_on_disks(3, 600)
        self.define(self.server.endpoint)
        self.create('cold = s3(archive)\ncold-after = 0s\n')
        write(self.uncached(), 0, 2)
        self.wait_for('a chunk has moved', lambda: self.chunks() and not self.copies())
        self.pactfs('scrub', 'v', says='replicas were verified')
        self.server.secret = 'rotated'
        self.pactfs('scrub', 'v', code=1, says='stores that do not answer')
        self.server.secret = s3_server.SECRET
        key = max(self.chunks(), key=lambda key: len(self.server.objects[key]))
        whole = self.server.objects[key]
        self.server.objects[key] = whole[:-9000] + bytes([whole[-9000] ^ 1]) + whole[-8999:]
        self.pactfs('scrub', 'v', code=4, says='file')

    def test_a_scrub_does_not_conclude_while_the_store_fails(self):
        self.cell_on_disks(3, 600)
        self.define(self.server.endpoint)
        self.create('cold = s3(archive)\ncold-after = 0s\n')
        write(self.uncached(), 0, 8)
        self.wait_for('a chunk has moved', lambda: self.chunks() and not self.copies())
        hidden = {key: self.server.objects.pop(key) for key in self.chunks()}
        self.assert_fails(self.uncached())
        self.wait_for('it counts as lost', lambda: self.counted().get('unreadable'))
        self.server.secret = 'rotated'
        self.server.objects.update(hidden)
        self.pactfs('scrub', 'v', code=4, says='may be intact in S3')
        self.server.secret = s3_server.SECRET
        self.wait_for('it is found', lambda: self.counted().get('unreadable') == 0)
        self.assert_holds(self.uncached(), 8)

    @unittest.skipUnless(os.environ.get('PACTFS_SOAK'), 'PACTFS_SOAK=1')
    def test_a_read_outlasts_an_outage(self):
        self.cell_on_disks(3, 600)
        self.define(self.server.endpoint)
        self.create('cold = s3(archive)\ncold-after = 0s\n')
        write(self.uncached(), 0, 8)
        self.wait_for('a chunk has moved', lambda: self.chunks() and not self.copies())
        path, end = self.uncached(), time.monotonic() + 100
        refused = []

        def refuse(verb, _):
            if verb != 'GET' or time.monotonic() > end:
                return None
            refused.append(time.monotonic())
            return 503, 'SlowDown', [('Retry-After', '10')]
        self.server.fault = refuse
        self.assert_holds(path, 8)
        self.assertGreater(time.monotonic(), end)
        self.assertLessEqual(len(refused), 11 * sum(when < refused[0] + 9 for when in refused))  # also across calls

    @unittest.skipUnless(os.environ.get('PACTFS_SOAK'), 'PACTFS_SOAK=1')
    def test_a_store_that_makes_faults(self):
        self.cell_on_disks(3, 600)
        self.defining()
        self.create('cold = s3(archive)\ncold-after = 0s\n')
        turns = itertools.cycle([None, (503, 'SlowDown'), None, (500, 'InternalError'), None, 'cut', None, 'hang up'])
        self.server.fault = lambda *_: next(turns)
        write(self.uncached(), 0, 40)
        self.wait_for('a chunk has moved', lambda: self.chunks() and not self.copies())
        self.assert_holds(self.uncached(), 40)
        del self.server.fault

        self.server.secret = 'rotated'
        self.assert_fails(self.uncached())
        self.pactfs('volume', 'show', 'v', says='FAILING s3(archive): ')
        self.pactfs('s3', 'set', 'archive', '--keys', '-', keys=KEYS.replace(s3_server.SECRET, 'rotated'))
        self.wait_for('the store works again', lambda: 's3_failure' not in self.counted())
        self.pactfs('scrub', 'v', says='replicas were verified')
        self.strays_go_only_after_a_whole_listing()
        self.assert_holds(self.uncached(), 40)
        self.pactfs('s3', 'delete', 'archive', '--force', code=1, says="volume 'v'")
        self.pactfs('s3', 'list', says='bucket/lab/cold v')
        self.assertNotIn('rotated', self.pactfs('s3', 'list', '--json') + self.pactfs('status', '--json'))

        self.unmount()
        self.pactfs('volume', 'delete', 'v', '--yes')
        self.assertTrue(self.chunks())
        self.let_a_day_pass()
        self.wait_for("the deleted volume's objects go", lambda: not self.chunks())
        self.pactfs('s3', 'delete', 'archive')
        self.assertEqual(self.server.objects, {})
        for node in self.nodes:
            self.assert_no_key(node.log())


if __name__ == '__main__':
    cell.main()
