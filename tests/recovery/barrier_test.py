#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What a program has finished is in the volume before a snapshot, a backup, an unlock or the removal of a replica.

A slow link keeps the changes on their machine for a few seconds."""
import contextlib
import fcntl
import os
import signal
import unittest
import uuid

import harness
from harness import machines, site, supervisor, until
from harness.processes import PATIENCE_S, detach, kill_all, run, signal_all

SLOW = '1mbit'
FILES = {f'file{number}': bytes([number]) * 8192 for number in range(50)}


def fill(folder):
    for name, data in FILES.items():
        with open(f'{folder}/{name}', 'wb') as file:
            file.write(data)


def intact(folder):
    return sum(os.path.exists(f'{folder}/{name}') and site.read(f'{folder}/{name}') == data for name, data in FILES.items())


def in_namespace(pid, space):
    try:
        return os.path.samestat(os.stat(f'/proc/{pid}/ns/net'), space)
    except OSError:
        return False


def sync(path):
    run('sync', path)


class Barrier(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        if why := machines.why_not():
            raise unittest.SkipTest(why)
        cls.machines = machines.Machines().__enter__()
        cls.addClassCleanup(cls.machines.close)
        (cls.a, cls.b, cls.c), (cls.x,) = cls.machines.cell(3, 1)

    def pactfs(self, machine, *words, code=0):
        """Returns the standard error."""
        done = site.finish([*machine.inside(), 'env', f'PACTFS_HOME={machine.home}', machines.BINARY, *words], '', 2 * PATIENCE_S, text=True)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stderr

    def begin(self, writer, *contract):
        """Returns a directory on the writer's mount that its last change has made."""
        self.volume = f'v{uuid.uuid4().hex[:8]}'
        self.pactfs(self.a, 'volume', 'create', self.volume, *contract)
        until('the volume is healthy', lambda: 'healthy' in self.a.run('volume', 'show', self.volume, '--home', self.a.home, code=None))
        self.where = writer.mount(self.volume, self.volume)
        self.addCleanup(writer.heal_network)
        os.mkdir(f'{self.where}/docs')
        sync(f'{self.where}/docs')
        return f'{self.where}/docs'

    def path(self, name):
        return os.path.join(self.machines.top, f'{self.volume}-{name}')

    def mount(self, machine, *words):
        return machine.mount(self.volume, f'{self.volume}-{uuid.uuid4().hex[:4]}', *words)

    def cut_power(self, machine):
        """Of a client."""
        space = os.stat(f'/run/netns/{machine.space}')
        pids = [pid for pid in supervisor.all_processes() if in_namespace(pid, space)]
        machine.cut()
        signal_all(pids, signal.SIGSTOP)
        for pid in pids:
            supervisor.release(pid)
        kill_all(pids)
        run('ip', 'netns', 'exec', machine.space, 'ss', '-K', '-t')
        detach(self.where)

    def check_snapshot(self, writer, *contract):
        docs = self.begin(writer, *contract)
        writer.limit(SLOW)
        fill(docs)
        self.pactfs(self.a, 'snapshot', 'create', self.volume, 'tonight')
        writer.heal_network()
        self.assertEqual(intact(f'{self.mount(self.a, "--at", "tonight")}/docs'), len(FILES))

    def check_backup(self, writer, *contract):
        docs = self.begin(writer, *contract)
        writer.limit(SLOW)
        fill(docs)
        self.pactfs(self.a, 'backup', 'create', self.volume, self.path('target'))
        self.pactfs(self.a, 'backup', 'restore', self.path('target'), self.path('restored'))
        self.assertEqual(intact(self.path('restored/docs')), len(FILES))

    def test_a_snapshot_has_the_files_of_a_client(self):
        self.check_snapshot(self.x)

    def test_a_snapshot_has_the_files_of_another_site(self):
        self.check_snapshot(self.c, '--contract', 'edge')

    def test_a_snapshot_has_the_files_of_a_client_of_another_site(self):
        self.check_snapshot(self.c, '--contract', 'calendar', 'cache=write-back')

    def test_a_backup_has_the_files_of_a_client(self):
        self.check_backup(self.x)

    def test_a_backup_has_the_files_of_another_site(self):
        self.check_backup(self.c, '--contract', 'edge')

    def test_a_plain_umount_waits(self):
        docs = self.begin(self.x, 'grace=1s')
        self.x.limit(SLOW)
        fill(docs)
        for pid in self.x.agents(self.where):
            supervisor.release(pid)
        run('umount', '--internal-only', self.where)
        self.cut_power(self.x)
        self.assertEqual(intact(f'{self.mount(self.a)}/docs'), len(FILES))

    def test_lmdb_is_kept_to_one_machine(self):
        docs = self.begin(self.x)
        with open(f'{docs}/lock.mdb', 'w+b') as here, open(os.path.join(self.mount(self.a), 'docs', 'lock.mdb'), 'r+b') as there:
            fcntl.lockf(here, fcntl.LOCK_SH, 1)
            self.assertRaises(BlockingIOError, fcntl.lockf, there, fcntl.LOCK_SH | fcntl.LOCK_NB, 1)

    def test_lmdb_never_joins_the_lock_table_of_another_machine(self):
        """The requests are those of mdb_env_open, which initializes the table only if it gets the exclusive lock."""
        docs = self.begin(self.x)
        with open(f'{docs}/lock.mdb', 'w+b') as here, open(os.path.join(self.mount(self.a), 'docs', 'lock.mdb'), 'r+b') as there:
            for leaves in True, False:
                fcntl.lockf(here, fcntl.LOCK_EX, 1)
                self.assertRaises(BlockingIOError, fcntl.lockf, there, fcntl.LOCK_EX | fcntl.LOCK_NB, 1)
                if leaves:
                    fcntl.lockf(here, fcntl.LOCK_UN)
                self.assertRaises(BlockingIOError, fcntl.lockf, there, fcntl.LOCK_SH, 1)
            self.assertRaises(BlockingIOError, fcntl.lockf, there, fcntl.LOCK_SH, 1)
            fcntl.lockf(here, fcntl.LOCK_UN)
            fcntl.lockf(there, fcntl.LOCK_EX | fcntl.LOCK_NB, 1)
            fcntl.lockf(there, fcntl.LOCK_SH, 1)

    def test_a_silent_client_is_named(self):
        docs = self.begin(self.x, 'failover=1s')
        self.x.limit(SLOW)
        fill(docs)
        self.x.cut()
        self.assertIn('the client x', self.pactfs(self.a, 'snapshot', 'create', self.volume, 'tonight', code=1))
        self.assertIn('the client x', self.pactfs(self.a, 'backup', 'create', self.volume, self.path('target'), code=1))
        self.pactfs(self.a, 'volume', 'evict', self.volume, 'x')
        self.pactfs(self.a, 'snapshot', 'create', self.volume, 'tonight')

    def test_a_site_sends_its_changes_before_it_is_removed(self):
        docs = self.begin(self.c, '--contract', 'edge')
        self.c.limit('4mbit')
        photo = os.urandom(3 << 20)
        site.write(f'{docs}/photo', photo)
        self.pactfs(self.a, 'volume', 'set', self.volume, 'replicas=2', '--on', 'a,b', '--yes')
        until('the replica is removed', lambda: len(self.a.json('volume', 'show', self.volume)['replicas']) == 2)
        self.c.cut()
        other = self.mount(self.a)
        until('the other sites have the file', lambda: site.read(f'{other}/docs/photo') == photo)

    def test_an_unlock_sends_the_writes(self):
        docs = self.begin(self.x, 'grace=1s')
        lock = os.open(f'{docs}/lock', os.O_RDWR | os.O_CREAT)
        for _ in range(6):  # so that the mount grants the lock by itself
            fcntl.flock(lock, fcntl.LOCK_EX)
            fcntl.flock(lock, fcntl.LOCK_UN)
        fcntl.flock(lock, fcntl.LOCK_EX)
        self.x.limit(SLOW)
        fill(docs)
        fcntl.flock(lock, fcntl.LOCK_UN)
        self.cut_power(self.x)
        with contextlib.suppress(OSError):
            os.close(lock)
        self.assertEqual(intact(f'{self.mount(self.a)}/docs'), len(FILES))

    def reboot(self, machine):
        machine.see('/proc/sys/kernel/random/boot_id', str(uuid.uuid4()))
        self.addCleanup(machine.files.clear)
        machine.heal_network()
        machine.run('mount', self.volume, self.path('again'), '--home', machine.home)

    def test_the_journal_is_sent_after_a_reboot(self):
        docs = self.begin(self.x, 'failover=1s')
        self.x.limit(SLOW)
        fill(docs)
        self.cut_power(self.x)
        self.reboot(self.x)
        self.assertEqual(intact(f'{self.mount(self.a)}/docs'), len(FILES))


if __name__ == '__main__':
    harness.main()
