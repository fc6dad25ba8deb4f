#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Every machine its own copy (preset config): whoever is left alone goes on reading, also after a new start; its changes fail soon."""
import fcntl
import os
import re
import signal
import subprocess
import time

from harness import cell
import locks_test
import txn_test

RESTS_S = 1.5  # so long after the last change a copy has noted what it may show alone: replica/primary_backup/reader.c
GIVES_UP_S = 2.5  # CONNECTION_ALONE times `failover`


class Files(cell.Mounting):
    @staticmethod
    def write(where, name, text):
        with open(os.path.join(where, name), 'w', encoding='utf-8') as file:
            file.write(text)

    @staticmethod
    def read(where, name):
        try:
            with open(os.path.join(where, name), encoding='utf-8') as file:
                return file.read()
        except FileNotFoundError:
            return None


class Active(Files):
    def setUp(self):
        super().setUp()
        self.cell_of(3)
        self.good(self.nodes[0], 'volume-create', name='v', contract='preset = config\nfailover = 500ms\n')
        self.wait_for('all have a copy', lambda: len(self.members('v')) == 3)
        self.where = [self.mount(node).where for node in self.nodes]

    def test_alone(self):
        for turn, where in enumerate(self.where):
            self.write(where, f'from{turn}', f'{turn}' * 100)
            self.assertEqual(self.read(where, f'from{turn}'), f'{turn}' * 100, 'its own change is seen at once')
        for where in self.where:
            self.wait_for('all see it', lambda where=where: len(os.listdir(where)) == 3)
        here, first = self.where[0], self.nodes[0]
        rested = time.monotonic() + RESTS_S
        self.wait_for('nothing has changed for a while', lambda: time.monotonic() > rested)
        for other in self.nodes[1:]:
            other.end(signal.SIGKILL)
        self.look(here)
        # A change that it takes before it misses the others would be in the way of reading after the new start.
        self.wait_for('it misses the others', lambda: not first.ask('volume-show', volume='v').get('serves'))
        self.refused(here, 'alone')
        self.look(here)
        first.end(signal.SIGKILL)
        first.start()
        self.look(here)
        again = self.mount(first, name='again').where
        self.look(again)
        for other in self.nodes[1:]:
            other.start()
        self.wait_for('a change is taken again', lambda: self.writes(again, 'together'))
        for where in self.where:
            self.wait_for('all see it', lambda where=where: self.read(where, 'together') == 'together')

    def test_left_out(self):
        """A partitioned node that learns from the registry of a view without it still serves reads."""
        self.leave_out(mount_learns=False)

    def test_left_out_before_its_mount_is_partitioned(self):
        self.leave_out(mount_learns=True)

    def leave_out(self, mount_learns):
        here, first = self.where[0], self.nodes[0]
        self.write(self.where[1], 'unread', 'text')
        rested = time.monotonic() + RESTS_S
        self.wait_for('nothing has changed for a while', lambda: time.monotonic() > rested)
        self.good(first, 'isolate', on=True, nodes=True)
        if mount_learns:
            self.wait_for('it knows the new view', lambda: str(first.number) not in self.last_view(first))
            self.wait_for('its mount knows it', lambda: self.mounts[0].status()['view']['number'] == self.nodes[1].ask('volume-show', volume='v')['view']['number'])
        for other in self.nodes[1:]:  # its mount is on its side
            self.good(other, 'isolate', on=False, without=[first.name])
        self.wait_for('it knows the new view', lambda: str(first.number) not in self.last_view(first))
        self.write(self.where[1], 'later', 'text')
        self.assertEqual((self.read(here, 'unread'), self.read(here, 'later')), ('text', None))
        for node in self.nodes:
            self.good(node, 'isolate', on=False)
        self.wait_for('it catches up', lambda: self.read(here, 'later') == 'text')

    @staticmethod
    def last_view(node):
        return re.findall(r'volume v: view \d+ {(.*)}', node.log())[-1].replace('*', '').split()

    def sees_in_order(self, here, there):
        """What a kernel has kept is gone before a program sees anything newer: an attribute that another machine changes, before it makes a name."""
        mount = self.mounts[self.where.index(there)]
        self.write(here, 'first', '')
        self.wait_for('the other one sees it', lambda: os.path.exists(os.path.join(there, 'first')))
        file = os.open(os.path.join(there, 'first'), os.O_RDONLY)
        self.addCleanup(os.close, file)

        def asked():
            status = mount.status()
            return status['answered_here'] + status['requests']

        def is_kept():
            before = asked()
            seen = [os.fstat(file).st_size for _ in range(3)]
            return asked() == before and seen[0] == turn
        for turn in range(5):
            self.wait_for('the kernel keeps what it was told', is_kept)
            os.truncate(os.path.join(here, 'first'), turn + 1)
            os.mkdir(os.path.join(here, f'last{turn}'))
            while not os.path.exists(os.path.join(there, f'last{turn}')):
                pass
            self.assertEqual(os.fstat(file).st_size, turn + 1)

    def test_programs(self):
        """One machine sees what any file system shows: the quick parts of the conformance suite, and random operations.
        What others do it sees in its order."""
        self.sees_in_order(self.where[0], self.where[2])
        for topic in ('open/', 'special/', 'perms/', 'xattr/', 'acl/', 'mmap/', 'locks/', 'times/'):
            self.good_program(os.environ['POSIX'], '--may-skip', 'times/birth time', self.where[0], topic)
        self.good_program(os.environ['FSX'], '--ops', '800', '--files', '2', '--size', '200000', os.path.join(self.where[0], 'f'))

    def good_program(self, *words):
        done = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120, check=False)
        self.assertEqual(done.returncode, 0, done.stdout[-2000:])

    def refused(self, where, name):
        """A change by one copy of three ends with an error, and soon: Linux lists no directory in which a name is being made."""
        began = time.monotonic()
        self.assertFalse(self.writes(where, name), 'a change was answered by one copy of three')
        self.assertLess(time.monotonic() - began, 2 * GIVES_UP_S)

    def writes(self, where, name):
        try:
            self.write(where, name, name)
        except OSError:
            return False
        return True

    def look(self, where):
        """Names, attributes and contents, by the copy of this machine."""
        for turn in range(3):
            self.assertEqual(os.stat(os.path.join(where, f'from{turn}')).st_size, 100)
            self.assertEqual(self.read(where, f'from{turn}'), f'{turn}' * 100)
        self.assertLessEqual({'from0', 'from1', 'from2'}, set(os.listdir(where)))


class Late(Files):
    """Machines that answer their changes by themselves: what others see of them, and when."""
    ROUNDS = 30

    def setUp(self):
        super().setUp()
        self.cell_of(3)

    def two(self, contract):
        """A new volume, on two machines."""
        name = contract.split()[2]
        self.good(self.nodes[0], 'volume-create', name=name, contract=f'preset = config\n{contract}\n')
        self.wait_for('all have a copy', lambda: len(self.members(name)) == 3)
        return [self.mount(node, volume=name, name=f'{name}{i}').where for i, node in enumerate(self.nodes[:2])]

    def causes(self, here, there):
        """Whoever sees the later of two changes sees the earlier."""
        self.write(here, 'cause', '0')
        self.write(here, 'effect', '0')
        for turn in range(1, self.ROUNDS):
            self.write(here, 'cause', str(turn))
            self.write(here, 'effect', str(turn))
            self.assertEqual(self.read(here, 'effect'), str(turn), 'its own change is seen at once')
            self.wait_for('the effect is seen', lambda turn=turn: self.read(there, 'effect') == str(turn))
            self.assertGreaterEqual(int(self.read(there, 'cause')), turn, 'an effect is seen without its cause')

    def locked(self, here, there):
        """Two machines count in turn, in a file that each has read before it locks it."""
        self.write(here, 'count', '0' * 8)
        self.wait_for('the file is seen', lambda: self.read(there, 'count') == '0' * 8)
        files = [os.open(os.path.join(where, 'count'), os.O_RDWR) for where in (here, there)]
        for turn in range(self.ROUNDS):
            file, number = files[turn % 2], f'{turn * 10001 + 10001:08}'.encode()
            os.pread(file, 8, 0)
            fcntl.lockf(file, fcntl.LOCK_EX)
            self.assertEqual(int(os.pread(file, 8, 0)), turn * 10001, 'what was written under the lock is not seen')
            for at in range(0, 8, 2):
                os.pwrite(file, number[at:at + 2], at)
            self.assertEqual(os.pread(file, 8, 0), number, 'its own change is seen at once')
            fcntl.lockf(file, fcntl.LOCK_UN)
        for file in files:
            os.close(file)

    def test_cut_off(self):
        """A change is answered at once, and then too few machines are there: fsync says so, and when they are back it succeeds."""
        for contract in ('order = causal', 'cache = write-back'):
            self.cut_off(self.two(f'{contract}\nfailover = 500ms')[0])

    def cut_off(self, here):
        with open(os.path.join(here, 'file'), 'w', encoding='utf-8') as file:
            os.fsync(file.fileno())
            for node in self.nodes[1:]:
                node.end(signal.SIGKILL)
            file.write('x')
            file.flush()
            began = time.monotonic()
            self.assertRaises(OSError, os.fsync, file.fileno())
            self.assertLess(time.monotonic() - began, 2 * GIVES_UP_S)
            for node in self.nodes[1:]:
                node.start()
            self.wait_for('it is on the disks', lambda: self.syncs(file))
        self.assertEqual(self.read(here, 'file'), 'x')

    @staticmethod
    def syncs(file):
        try:
            os.fsync(file.fileno())
        except OSError:
            return False
        return True

    def test_orders(self):
        for contract in ('order = causal', 'order = fifo', 'cache = write-back'):
            here, there = self.two(contract)
            self.causes(here, there)
            self.causes(there, here)
            self.locked(here, there)

    def test_locks(self):
        for sync in ('weak', 'release', 'entry'):
            self.locked(*self.two(f'sync = {sync}'))


class Shared(locks_test.Locks):
    """SQLite and git on two machines, each with a copy."""
    contract = 'replicate = active'


for name in dir(Shared):
    if name.startswith('test_') and name not in ('test_sqlite', 'test_git'):
        setattr(Shared, name, None)


class Certified(txn_test.Transactions):
    """pactfs txn where each machine has the transaction at its own copy, and all changes have one order."""
    CONTRACT, RETRY = 'replicate = active\nread = latest\n', 1000
    test_tree = None


if __name__ == '__main__':
    cell.main(verbosity=2)
