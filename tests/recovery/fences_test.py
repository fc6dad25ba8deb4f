#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A program that has lost its lock stops, and a replica that has gone back in time says so."""
import os
import shutil
import signal
import subprocess

import harness
from backup_history_test import restore_image, take_image
from harness import site, until
from harness.processes import signal_all

# The daemon inherits the lock, and is neither a descendant of its taker nor in its process group.
SERVER = """
exec 3>>lock; flock 3
setsid -f sh -c 'exec 4<>table; echo started; read word
    printf old >&4 && echo written; touch new && echo created; rm table && echo removed
    flock -u 3; exec 3>&-; touch later && echo free' <&0
"""


class Fences(site.Case):
    def test_a_lost_lock_stops_its_holders(self):
        node, = self.cell(1)
        laptop = self.machine('laptop').join(node, role='client')
        node.create('v', 'replicas=1', 'failover=500ms', 'grace=1s')
        far, near = laptop.mount('v'), node.mount('v')
        with subprocess.Popen(['bash', '-c', SERVER], cwd=far, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as server:
            self.assertEqual(server.stdout.readline(), 'started\n')
            server.wait()
            node.execute(['sync', far])
            signal_all(laptop.mount_pids(far), signal.SIGSTOP)
            try:
                node.execute(['flock', f'{near}/lock', 'sh', '-c', f'printf new > {near}/table'])
            finally:
                signal_all(laptop.mount_pids(far), signal.SIGCONT)
            self.assertEqual(site.read(f'{far}/table'), b'new')
            site.write(f'{far}/unrelated', b'goes on')
            self.assertEqual(server.communicate('go\n')[0], 'free\n')
        self.assertEqual(site.read(f'{near}/table'), b'new')

    def test_a_client_reports_that_the_only_server_was_restored(self):
        node, = self.cell(1)
        client = self.machine('client').join(node, role='client')
        node.create('v', 'replicas=1', 'failover=1s')
        where = client.mount('v')
        site.write(f'{where}/monday', b'kept')
        node.down('--force')
        take_image(node)
        node.up()
        site.write(f'{where}/tuesday', b'lost')
        self.assertNotIn('changes-lost', node.run('doctor', '--json', code=None).stdout)
        node.down('--force')
        restore_image(node)
        node.up()
        self.assertEqual(site.read(f'{where}/monday'), b'kept')
        until('doctor reports the loss', lambda: 'changes-lost' in node.run('doctor', '--json', code=None).stdout)
        entry, = os.listdir(f'{node.home}/quarantine')
        node.run('quarantine', 'acknowledge', entry)
        until('that is settled', lambda: 'changes-lost' not in node.run('doctor', '--json', code=None).stdout)

    def test_replicas_that_were_restored_without_their_homes_are_fenced(self):
        n1, n2, n3 = nodes = self.cell(3)
        n1.create('v', 'failover=1s')
        site.together(lambda node: node.down('--force'), nodes)
        for node in n1, n2:
            shutil.copytree(f'{node.home}/volumes', self.path(f'image-{node}'))
        self.up(*nodes)
        n1.wait_healthy('v')
        where = n1.mount('v')
        site.write(f'{where}/file', b'newer')
        n1.umount(where)
        site.together(lambda node: node.down('--force'), nodes)
        for node in n1, n2:
            shutil.rmtree(f'{node.home}/volumes')
            os.rename(self.path(f'image-{node}'), f'{node.home}/volumes')
        self.up(n1, n2)
        for node in n1, n2:
            until(f'{node} notices', lambda node=node: 'as after a restore' in node.log())
        self.assertFalse(n1.json('volume', 'show', 'v', code=None).get('writes'))
        n3.up()
        n1.wait_healthy('v')
        self.assertEqual(site.read(f'{n1.mount("v")}/file'), b'newer')

    def test_a_witness_whose_clock_is_behind_is_not_fenced(self):
        n1, n2, witness = nodes = self.cell(3)
        witness.down()
        witness.env = site.shifted_clock('-8s')  # the cell overrules a clock only from 10 s on
        witness.up()
        n1.create('v', '--contract', 'mirror', 'failover=1s', 'witness=n3')
        n1.wait_healthy('v')
        where = n1.mount('v')
        n2.down()
        site.write(f'{where}/file', b'kept')
        n1.umount(where)
        site.together(lambda node: node.down('--force'), (n1, witness))
        self.up(*nodes)
        n1.wait_healthy('v')
        self.assertNotIn('as after a restore', witness.log())
        self.assertEqual(site.read(f'{n1.mount("v")}/file'), b'kept')


if __name__ == '__main__':
    harness.main()
