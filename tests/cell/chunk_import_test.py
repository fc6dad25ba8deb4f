#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A volume with data = chunks moves to another cell. With PACTFS_SOAK=1 it is larger than a node's home, and moves back."""
import contextlib
import os
import random
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

import harness
from harness import advice, site, until
from harness.processes import run

MIB = 1 << 20
SOAK = bool(os.environ.get('PACTFS_SOAK'))


def data_of(name, size=3 * MIB):
    return random.Random(name).randbytes(size)


def chunks(node):
    return node.json('volume', 'show', 'v', code=None).get('chunks', {})


class Cells(site.Case):
    NODES = 3

    def setUp(self):
        super().setUp()
        self.old, self.new = ([self.machine(f'{name}{number}', disk='600m') for number in range(self.NODES)] for name in ('old', 'new'))
        site.together(self.found, (self.old, self.new))
        self.files = {}
        self.pool = ThreadPoolExecutor()
        self.addCleanup(self.pool.shutdown, wait=False)

    @staticmethod
    def found(nodes):
        nodes[0].init('--cell', nodes[0].name[:-1])
        for node in nodes[1:]:
            node.join(nodes[0])
        for node in nodes:
            node.wait_for_nodes(len(nodes))

    def create(self, *keys):
        self.old[0].create('v', '--contract', 'large', *keys)
        until('the primary knows its disks', lambda: chunks(self.old[0]).get('disks', 0) >= self.NODES)
        self.where = self.old[0].mount('v')

    def write(self, name, size=3 * MIB):
        self.files[name] = data_of(name, size)
        site.write(f'{self.where}/{name}', self.files[name])

    def overwrite(self, name):
        """Changes the record of a chunk, and reads none of it."""
        with open(f'{self.where}/{name}', 'r+b', buffering=0) as file:
            os.pwrite(file.fileno(), bytes(4096), 2 * MIB)
            os.fsync(file.fileno())
        self.files[name] = self.files[name][:2 * MIB] + bytes(4096) + self.files[name][2 * MIB + 4096:]

    def wait_cold(self, kind, least):
        """A write that has fallen back to the log rests there for a minute."""
        until('all chunks are cold', lambda: (now := chunks(self.old[0])).get('bytes') == now.get(kind, 0) >= least, 3 * harness.PATIENCE_S)

    def move(self, source, target, **options):
        return source[0].run('volume', 'move', 'v', '--to', target[0].run('invite', '--volume').stdout.strip(), **options)

    def assert_has(self, node, names=None):
        where = node.mount('v')
        for name in names or self.files:
            self.assertTrue(site.read(f'{where}/{name}') == self.files[name], name)
        node.umount(where)


class Import(Cells):
    def assert_independent(self, source, target):
        self.old[0].umount(self.where)
        self.kill(*source)
        self.assert_has(target[0])
        target[0].wait_healthy('v')
        target[0].run('scrub', 'v')

    @contextlib.contextmanager
    def in_use(self):
        def work():
            while not over.wait(0.2):
                self.write('busy')
                run('dd', f'if={self.where}/clone', f'of={self.path("read")}', 'bs=1M', 'iflag=direct', 'status=none')
                self.assertTrue(site.read(self.path('read')) == self.files['clone'])
        over = threading.Event()
        worker = self.pool.submit(work)
        try:
            yield
        finally:
            over.set()
        worker.result()

    def add_disks(self, nodes):
        for node in nodes:
            node.run('disk', 'add', self.disk(f'disk-{node.name}', '20g'))

    def outgrow_homes(self):
        for number in range(14):
            self.write(f'large-{number}', 50 * MIB)
        until('all is counted', lambda: chunks(self.old[0])['bytes'] > 680 * MIB)
        self.assertIn('pactfs disk add', self.move(self.old, self.new, code=1).stderr)
        self.add_disks(self.new)

    def test_snapshots_clones_and_fragments_move_under_load(self):
        self.add_disks(self.old)
        self.create('cold=rs(2+1)', 'cold-after=0s')
        for name in 'kept', 'removed':
            self.write(name)
        self.wait_cold('coded_bytes', 4 * MIB)
        self.old[0].run('volume', 'set', 'v', 'cold-after=1h')
        self.old[0].run('snapshot', 'create', 'v', 'before')
        os.unlink(f'{self.where}/removed')
        run('cp', f'{self.where}/kept', f'{self.where}/clone')
        self.files |= {'.snapshots/before/removed': self.files.pop('removed'), 'clone': self.files['kept']}
        self.overwrite('clone')
        self.write('replicated')
        if SOAK:
            self.outgrow_homes()
        with self.in_use():
            self.move(self.old, self.new, timeout=300)
        self.assert_independent(self.old, self.new)
        if SOAK:
            self.up(*self.old)
            self.old[0].wait_for_nodes(3)
            self.move(self.new, self.old, timeout=300)
            self.where = self.old[0].mount('v')
            self.assert_independent(self.new, self.old)

    def assert_old_cell_keeps_the_chunks(self):
        for words in (('volume', 'delete', 'v', '--yes'), ('volume', 'purge', 'v', '--yes'), ('volume', 'rescue', 'v', '--yes')):
            self.assertIn('still needs', self.old[0].run(*words, code=1).stderr)
        self.assertIn('too late', self.old[0].run('volume', 'move', 'v', '--cancel', code=1).stderr)
        self.assertIn('moving between cells', self.old[0].run('leave', 'old2', code=1).stderr)
        self.old[0].run('s3', 'delete', 'far', code=1)

    def test_the_import_of_objects_outlasts_crashes_in_both_cells(self):
        old_store, new_store = self.s3(), self.s3()
        self.old[0].add_store('far', old_store)
        self.create('cold=s3(far)', 'cold-after=0s')
        self.write('cold')
        self.wait_cold('s3_bytes', 2 * MIB)
        self.assertIn("In the cell 'new': There is no S3 store 'far'", self.move(self.old, self.new, code=1).stderr)
        self.new[0].add_store('far', new_store)
        new_store.fault = lambda verb, _: (403, 'AccessDenied') if verb == 'PUT' else None  # holds the import up
        moving = self.pool.submit(self.move, self.old, self.new, timeout=300)
        until('the new cell imports', lambda: 'MiB of chunks' in self.old[0].run('volume', 'show', 'v', code=None).stderr)
        self.assert_old_cell_keeps_the_chunks()
        self.overwrite('cold')
        self.kill(*self.old, *self.new)
        self.up(*self.old, *self.new)
        until('the new cell imports again', lambda: 'MiB of chunks' in self.new[0].state('v'))
        self.assert_has(self.new[0])
        self.assertIn('cannot move now', self.move(self.new, self.old, code=1).stderr)
        self.assertFalse(moving.done())
        del new_store.fault
        moving.result()
        old_store.objects.clear()
        self.assert_independent(self.old, self.new)


class Stalled(Cells):
    NODES = 3 if SOAK else 2

    @staticmethod
    def shown(node):
        done = node.run('volume', 'show', 'v', code=None)
        return done.stdout + done.stderr

    def stall_on_damaged_objects(self):
        """Returns the running command, and a function that repairs the objects."""
        store = self.s3()
        self.old[0].add_store('far', store)
        self.new[0].add_store('far', self.s3())
        self.create('cold=s3(far)', 'cold-after=0s', f'replicas={self.NODES}')
        self.write('cold')
        self.old[0].umount(self.where)
        self.wait_cold('s3_bytes', 2 * MIB)
        sound = {key: data for key, data in dict(store.objects).items() if len(data) > 4096}
        store.objects.update({key: bytes(len(data)) for key, data in sound.items()})
        moving = self.pool.submit(self.move, self.old, self.new, code=None, timeout=300)
        until('the new cell imports', lambda: all('MiB of chunks' in self.shown(node) for node in (self.old[0], *self.new)))
        return moving, lambda: store.objects.update(sound)

    def assert_loss_is_reported(self, old, new):
        self.assertIn('old cell were not verified', new.run('scrub', 'v', code=1).stderr)
        for node in old, new:
            until('the obstacle is shown', lambda node=node: 'cannot be read in the old cell' in self.shown(node))
            until('doctor has the remedy', lambda node=node: 'scrub v --files' in str(node.json('doctor', code=None)['next']))
        self.assertIn('too late', new.run('volume', 'move', 'v', '--cancel', '--force', code=1).stderr)
        self.assertIn('cold', new.run('scrub', 'v', '--files', '--snapshots', code=None).stdout)

    def assert_new_cell_keeps_the_volume(self):
        for node in self.new:
            for words in ('delete', 'v', '--yes'), ('delete', 'v', '--yes', '--force'), ('set', 'v', 'data=log', 'cold=none'):
                self.assertIn('still imports', node.run('volume', *words, code=1).stderr)

    @unittest.skipUnless(SOAK, 'PACTFS_SOAK=1')
    def test_deleting_the_lost_files_ends_the_move(self):
        old, new = self.old[0], self.new[0]
        moving, _ = self.stall_on_damaged_objects()
        os.unlink(f'{new.mount("v")}/cold')
        self.assertEqual(moving.result().returncode, 0)
        until('the volume is retired', lambda: 'volume purge' in old.run('s3', 'delete', 'far', code=1).stderr)
        old.run('volume', 'purge', 'v', '--yes')
        until('the store is unused', lambda: old.succeeds('s3', 'delete', 'far'))
        self.assertIn("moved to the cell 'new'", self.shown(old))

    def test_a_stall_is_explained_and_a_rescue_needs_force(self):
        old, new = self.old[0], self.new[0]
        moving, repair = self.stall_on_damaged_objects()
        self.assert_loss_is_reported(old, new)
        self.assert_new_cell_keeps_the_volume()
        new.run('volume', 'set', 'v', 'cold-after=1h')
        self.assertIn('still needs', old.run('volume', 'rescue', 'v', '--yes', '--force', code=1).stderr)
        self.kill(*self.new)
        repair()
        until('the new cell is silent', lambda: 'which does not answer, and still needs' in self.shown(old))
        self.assertIn('--force', old.run('volume', 'rescue', 'v', '--yes', code=1).stderr)
        with advice.ends(old, 'import-unfinished') as doctor:
            self.assertIn("has left for the cell 'new'", doctor.follow('resume-import', 'Only if it is permanently lost', otherwise=True))
        self.assertEqual(moving.result().returncode, 1)
        self.assert_has(old)
        self.up(*self.new)
        until('the new cell knows', lambda: "the cell 'old' took the volume back" in self.shown(new))


if __name__ == '__main__':
    harness.main()
