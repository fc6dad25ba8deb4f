#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A silent client is named and waited for, also by a new primary, until an administrator evicts it."""
import fcntl
import os
import re
import signal
import subprocess

import harness
from harness import advice, site, supervisor
from harness.processes import PATIENCE_S, node_pid, signal_all, until, wait_gone


class Eviction(site.Case):
    def begin(self, nodes, *contract):
        self.nodes = self.cell(nodes)
        self.laptop = self.machine('laptop')
        self.laptop.join(self.nodes[0], role='client')
        self.nodes[0].create('v', 'grace=5m', *contract)
        self.far = self.laptop.mount('v')

    def signal_laptop(self, number):
        signal_all(self.laptop.mount_pids(self.far), number)

    def failing_umount(self):
        pids = self.laptop.mount_pids(self.far)
        for pid in pids:
            supervisor.expect_exit(pid)
        message = self.laptop.run('umount', self.far, code=1).stderr
        self.assertTrue(all(map(wait_gone, pids)))
        return message

    def await_silence(self, node):
        until('status names the client', lambda: 'client laptop is SILENT' in node.run('status', code=None).stdout)

    def test_a_mount_that_ends_during_a_failover_is_not_waited_for(self):
        self.begin(3)
        number = self.nodes[0].json('volume', 'show', 'v')['view']['primary']
        primary, node = self.nodes[number - 1], self.nodes[number % 3]
        until('the registry survives a node', lambda: len(node.json('status')['registry'].get('members', ())) == 3)
        site.write(f'{self.far}/file', b'data')
        primary.kill()
        self.laptop.umount(self.far)
        self.assertEqual(site.read(f'{node.mount("v")}/file', PATIENCE_S), b'data')

    def test_locks_outlast_a_failover_until_the_eviction(self):
        self.begin(3)
        number = self.nodes[0].json('volume', 'show', 'v')['view']['primary']
        primary, node = self.nodes[number - 1], self.nodes[number % 3]
        until('the registry survives a node', lambda: len(node.json('status')['registry'].get('members', ())) == 3)
        near = node.mount('v')
        for name in ('wanted', 'other', 'free'):
            site.write(f'{near}/{name}', b'')
        self.assertIn('nothing was evicted', node.run('volume', 'evict', 'v', 'laptop', code=1).stderr)
        # Only a child may have the files open: each later child would close them, and wait for the stopped mount.
        script = f'exec 3>>{self.far}/wanted 4>>{self.far}/other; flock 3; flock 4; echo; read; ! echo a >&3 && ! echo b >&4'
        with subprocess.Popen(['bash', '-c', script], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
            holder.stdout.readline()
            self.signal_laptop(signal.SIGSTOP)
            try:
                primary.kill()
                waiter = subprocess.Popen(['flock', f'{near}/wanted', 'true'])
                self.await_silence(node)
                node.execute(['flock', f'{near}/free', 'true'])
                node.run('volume', 'evict', 'v', 'desktop', code=1)
                node.run('volume', 'evict', 'v', 'laptop', '--dry-run')
                self.assertIn('volume evict v laptop', node.run('volume', 'show', 'v', code=None).stdout)
                self.assertIsNone(waiter.poll())
                node.run('volume', 'evict', 'v', 'LAPTOP')
                self.assertEqual(waiter.wait(PATIENCE_S), 0)
            finally:
                self.signal_laptop(signal.SIGCONT)
            site.read(f'{self.far}/free')
            with open(f'{near}/other', 'rb') as other:
                self.assertRaises(BlockingIOError, fcntl.flock, other, fcntl.LOCK_EX | fcntl.LOCK_NB)
        self.assertEqual((holder.returncode, site.read(f'{near}/wanted'), site.read(f'{near}/other')), (0, b'', b''))

    def save(self, version):
        with open(f'{self.far}/draft', 'wb') as draft:
            draft.write(version)
        os.rename(f'{self.far}/draft', f'{self.far}/letter')

    def lose_changes(self):
        node = self.nodes[0]
        node.run('snapshot', 'create', 'v', 'before')
        for _ in range(3):  # so that the mount has the leases to save by itself
            self.save(b'old')
        with open(f'{self.far}/file', 'wb', buffering=0) as file:
            os.fsync(file.fileno())
            self.kill(*self.nodes)
            file.write(b'mine')
        for version in (b'first', b'second', b'last'):
            self.save(version)
        self.signal_laptop(signal.SIGSTOP)
        try:
            self.up(*self.nodes)
            self.await_silence(node)
            self.assertIn('before', node.run('snapshot', 'list', 'v').stdout)
            node.run('volume', 'evict', 'v', 'laptop')
            site.write(f'{node.mount("v")}/file', b'yours')
        finally:
            self.signal_laptop(signal.SIGCONT)
        self.assertRaises(OSError, os.mkdir, f'{self.far}/result')

    def test_a_lock_directory_that_another_machine_has_held_meanwhile_is_refused(self):
        self.begin(2, 'replicas=2', 'failover=6s')
        node, lock = self.nodes[0], f'{self.far}/lock'
        for _ in range(3):  # so that the mount has the leases to lock by itself
            os.mkdir(lock)
            os.rmdir(lock)
        with open(f'{self.far}/letter', 'wb') as letter:
            os.fsync(letter.fileno())
        self.kill(*self.nodes)
        os.mkdir(lock)
        self.signal_laptop(signal.SIGSTOP)
        try:
            self.up(*self.nodes)
            self.await_silence(node)
            node.run('volume', 'evict', 'v', 'laptop')
            near = node.mount('v')
            os.mkdir(f'{near}/lock')
            site.write(f'{near}/letter', b'newer')
            os.rmdir(f'{near}/lock')
        finally:
            self.signal_laptop(signal.SIGCONT)
        self.assertRaises(OSError, self.save, b'stale')
        self.assertEqual((os.listdir(near), site.read(f'{near}/letter')), (['letter'], b'newer'))

    def test_a_full_home_still_lists_the_refused_changes(self):
        self.begin(2, 'replicas=2', 'failover=6s')
        self.laptop.umount(self.far)
        folder = f'{self.laptop.home}/unsent'
        subprocess.run(['mount', '-t', 'tmpfs', '-o', 'size=12m,mode=700', 'small', folder], check=True)
        self.addCleanup(subprocess.run, ['umount', '-l', folder], check=False)
        self.far = self.laptop.mount('v')
        site.write(f'{folder}/filler', bytes(10 << 20))
        self.lose_changes()
        held, = self.laptop.json('unsent', 'list')['unsent']
        self.assertEqual(held['state'], 'held')
        self.failing_umount()
        self.assertNotRegex(self.laptop.run('unsent', 'list').stdout, f'To send|{held["id"]}')
        with advice.ends(self.laptop, 'unsent-changes') as doctor:
            doctor.advises('recover-unsent')
            os.unlink(f'{folder}/filler')
            self.laptop.mount('v')
            recover = re.search(r'(pactfs unsent .*recover \w+) (\S+)', doctor.follow('recover-unsent'))
            doctor.paste(recover[0])
        self.assertEqual(site.read(self.path(recover[2], 'files', 'letter')), b'last')

    def test_a_program_that_lost_a_change_is_fenced_until_the_recovery(self):
        self.begin(2, 'replicas=2', 'failover=6s')
        self.lose_changes()
        self.laptop.execute(['setsid', '-w', 'dd', 'if=/dev/null', f'of={self.far}/unrelated', 'conv=fsync'])
        kept, = self.laptop.json('unsent', 'list')['unsent']
        self.laptop.run('unsent', 'recover', kept['id'], self.path('saved'))
        self.assertEqual(site.read(self.path('saved', 'files', 'file')), b'mine')
        self.assertEqual(site.read(self.path('saved', 'files', 'letter')), b'last')
        os.mkdir(f'{self.far}/result')
        self.laptop.umount(self.far)

    def test_umount_at_the_start_of_an_outage_says_where_the_changes_are(self):
        self.begin(2, 'replicas=2', 'failover=6s')
        nodes = [node_pid(node.home) for node in self.nodes]
        try:
            with open(f'{self.far}/file', 'wb', buffering=0) as file:
                os.fsync(file.fileno())
                signal_all(nodes, signal.SIGSTOP)
                file.write(b'mine')
            self.assertIn('the next mount sends them', self.failing_umount())
        finally:
            signal_all(nodes, signal.SIGCONT)
        self.assertEqual(site.read(f'{self.laptop.mount("v")}/file'), b'mine')


if __name__ == '__main__':
    harness.main()
