#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""One server is a healthy cell, and its volumes grow and shrink while they are used."""
import os

import harness
from harness import site
from harness.cell import Writer
from harness.processes import until


class Growth(site.Case):
    def contract(self, machine):
        return dict(line.split(' = ') for line in machine.json('volume', 'show', 'v')['contract'].splitlines() if ' = ' in line)

    def members(self, machine):
        return len(machine.json('volume', 'show', 'v', code=None).get('view', {}).get('members', ()))

    def start_writer(self, where):
        os.mkdir(where)
        writer = Writer(where)
        writer.start()
        self.addCleanup(writer.ended.set)
        return writer

    def await_writes(self, writers):
        counts = [len(writer.acknowledged) for writer in writers]
        until('all writers go on', lambda: all(len(w.acknowledged) > count + 2 or w.errors for w, count in zip(writers, counts)))

    def check_writers(self, writers, mount):
        self.await_writes(writers)
        for writer in writers:
            writer.ended.set()
            writer.join()
            self.assertEqual(writer.errors, [])
            folder = f'{mount}/{os.path.basename(writer.where)}'
            self.assertEqual(sorted(os.listdir(folder)), sorted(writer.acknowledged))
            self.assertEqual(site.read(f'{folder}/{writer.acknowledged[-1]}'), writer.acknowledged[-1].encode())

    def test_one_replica_is_healthy_and_its_risk_is_stated(self):
        nas, = self.cell(1)
        self.assertIn('add replicas=1 to the command', nas.run('volume', 'create', 'v', code=1).stderr)
        self.assertIn('replicas=1', nas.run('volume', 'create', 'v', '--on', 'n1', code=1).stderr)
        self.assertIn('strong, large, vm or offline', nas.run('volume', 'create', 'v', '--contract', 'edge', 'replicas=1', code=1).stderr)
        self.assertIn('ALL DATA IS LOST', ' '.join(nas.run('volume', 'create', 'v', 'replicas=1').stdout.split()))
        nas.wait_healthy('v')
        self.assertRegex(nas.run('explain', 'v').stdout, r'Faults +calls wait while its node is down; the loss of its disk loses all data')
        self.assertIn('one replica', nas.run('doctor').stdout)
        mount = nas.mount('v')
        site.write(f'{mount}/file', b'synced')
        nas.kill()
        nas.up()
        self.assertEqual(site.read(nas.mount('v') + '/file'), b'synced')

    def test_growth_under_load_and_loss_of_the_first_server(self):
        nas, = self.cell(1)
        nas.create('v', 'replicas=1')
        mounts = [self.machine(name).join(nas, role='client').mount('v') for name in ('desk', 'laptop')]
        writers = [self.start_writer(f'{mount}/{number}') for number, mount in enumerate(mounts)]
        self.assertIn('min-replicas becomes 2', nas.run('volume', 'set', 'v', 'replicas=3').stdout)
        nas.run('volume', 'set', 'v', 'size=1G')  # another change keeps what is due
        self.assertEqual((self.contract(nas)['least'], nas.json('volume', 'show', 'v')['min_replicas_due']), ('1', 2))
        self.await_writes(writers)
        second, _third = (self.machine(name).join(nas) for name in ('n2', 'n3'))
        until('min-replicas has followed', lambda: self.contract(second)['least'] == '2')
        until('it survives a failure', lambda: second.json('volume', 'show', 'v').get('tolerance', {}).get('failures') == 1)
        self.await_writes(writers)
        nas.kill()
        self.check_writers(writers, second.mount('v'))

    def test_shrinking_to_one_replica_and_leaving(self):
        first, second, third = self.cell(3)
        first.create('v')
        writers = [self.start_writer(first.mount('v') + '/w')]
        self.assertIn('remove replicas', first.run('volume', 'set', 'v', 'replicas=1', '--on', 'n1', '--yes').stdout)
        until('one replica is left', lambda: self.members(first) == 1)
        first.wait_healthy('v')
        for node in third, second:
            node.expect_exit()
            first.run('leave', node.name)
        self.check_writers(writers, first.mount('v'))


if __name__ == '__main__':
    harness.main()
