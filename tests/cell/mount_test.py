#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A volume of three nodes, mounted: what was acknowledged outlives the primary, and no write fails."""
import os
import signal
import subprocess
import threading

from harness import cell
from harness.cell import PACTFS, Mount, Mounting, Writer


class Change(threading.Thread):
    """One change through an open file."""

    def __init__(self, where, file, change, made):
        super().__init__(daemon=True)
        self.where, self.file, self.change, self.made, self.error = where, file, change, made, None

    def run(self):
        try:
            self.change(self.file)
        except OSError as error:
            self.error = error
        os.close(self.file)


def copy_two(file):
    """From the beginning of a file to its end."""
    os.copy_file_range(file, file, 2, 0, 4096)


BEFORE = b'1234' * 1024
CHANGES = (('sync', os.O_SYNC, lambda file: os.write(file, b'ab'), b'ab' + BEFORE[2:]),
           ('dsync', os.O_DSYNC | os.O_APPEND, lambda file: os.write(file, b'ab'), BEFORE + b'ab'),
           ('once', 0, lambda file: os.pwritev(file, [b'ab'], 4096, os.RWF_DSYNC), BEFORE + b'ab'),
           ('cut', os.O_SYNC, lambda file: os.ftruncate(file, 2), b'12'),
           ('longer', os.O_SYNC, lambda file: os.ftruncate(file, 4098), BEFORE + bytes(2)),
           ('copied', os.O_SYNC, copy_two, BEFORE + b'12'))


class Mounted(Mounting):
    contract = ''

    def disturb(self, disturbance):
        """Three nodes, a volume, a writer on node 1's machine; `disturbance` of the primary while it writes."""
        self.cell_of(3)
        self.volume('v', self.contract)
        self.move('v', 2)
        mount = self.mount(self.nodes[0], 'v', 'm')
        writer = Writer(mount.where)
        writer.start()
        try:
            self.wait_for('the first files', lambda: len(writer.acknowledged) > 20)
            disturbance(self.nodes[1])
            before = len(writer.acknowledged)
            self.wait_for('files behind the disturbance', lambda: len(writer.acknowledged) > before + 20)
        finally:
            writer.ended.set()
            writer.join(cell.PATIENCE_S)
        self.assertFalse(writer.is_alive(), 'a write does not end')
        self.assertEqual(writer.errors, [])
        second = self.mount(self.nodes[2], 'v', 'm2')
        for name in writer.acknowledged:
            with open(os.path.join(second.where, name), 'rb') as file:
                self.assertEqual(file.read(), name.encode())
        for one in (mount, second):
            self.assertEqual(one.end(), 0)
        return writer.longest

    def test_killed(self):
        print(f'longest write {self.disturb(lambda node: node.end(signal.SIGKILL)):.2f} s', end=' ')

    def test_stopped(self):
        print(f'longest write {self.disturb(lambda node: node.process.send_signal(signal.SIGSTOP)):.2f} s', end=' ')

    def test_moved(self):
        print(f'longest write {self.disturb(lambda node: self.move("v", 3)):.2f} s', end=' ')

    def test_registry_stopped(self):
        """All members of the registry stand still: the volume goes on."""
        def stand_still(_):
            children = self.children()
            self.assertEqual(len(children), 3)
            for child in children:
                os.kill(child, signal.SIGSTOP)
            self.addCleanup(lambda: [os.kill(child, signal.SIGCONT) for child in children if os.path.exists(f'/proc/{child}')])
            self.wait_for('the registry is missed', lambda: not self.nodes[0].ask('status')['registry']['reachable'])
        print(f'longest write {self.disturb(stand_still):.2f} s', end=' ')

    def children(self):
        """The etcd processes of the nodes."""
        found = []
        for node in self.nodes:
            with open(f'/proc/{node.process.pid}/task/{node.process.pid}/children', encoding='utf-8') as file:
                found += [int(word) for word in file.read().split()]
        return found

    def test_umount(self):
        """By the directory alone, whatever home the mount was made from; with umount(8), too. Nothing is left behind."""
        a = self.first()
        self.volume('v', replicas=2, text='least = 1\n')
        environment = {'PATH': os.environ['PATH'], 'HOME': self.top}
        for words, says in (([PACTFS, 'umount', 'm'], 'unmounted'), (['umount', 'm'], '')):
            mount = self.mount(a, 'v', 'm')
            with open(os.path.join(mount.where, 'file'), 'w', encoding='utf-8') as file:
                file.write('text')
            done = subprocess.run(words, cwd=self.top, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                                  timeout=cell.PATIENCE_S, check=False)
            self.assertEqual(done.returncode, 0, done.stdout)
            self.assertIn(says, done.stdout)
            self.assertEqual(mount.process.wait(cell.PATIENCE_S), 0)
            self.assertFalse(os.path.ismount(mount.where))
            self.assertEqual(os.listdir(os.path.join(a.home, 'mounts')), [])
        done = subprocess.run([PACTFS, 'umount', 'm'], cwd=self.top, env=environment, stderr=subprocess.PIPE, text=True,
                              timeout=cell.PATIENCE_S, check=False)
        self.assertNotEqual(done.returncode, 0)

    def test_expiring(self):
        """cache = expire(t): what was looked at is kept for so long, whatever others change; and not for longer."""
        self.cell_of(3)
        for name, keeps in (('long', '1h'), ('short', '100ms')):
            self.volume(name, f'cache = expire({keeps})\n')
            a, b = (self.mount(node, name, f'{name}{i}').where for i, node in enumerate(self.nodes[:2]))
            with open(os.path.join(a, 'file'), 'w', encoding='utf-8') as file:
                file.write('old')
            self.assertEqual(os.stat(os.path.join(b, 'file')).st_size, 3)
            with open(os.path.join(a, 'file'), 'w', encoding='utf-8') as file:
                file.write('newer')
            self.assertEqual(os.stat(os.path.join(a, 'file')).st_size, 5)
            if name == 'long':
                self.assertEqual(os.stat(os.path.join(b, 'file')).st_size, 3)
            else:
                self.wait_for('the change of another machine', lambda at=b: os.stat(os.path.join(at, 'file')).st_size == 5)
            os.rename(os.path.join(b, 'file'), os.path.join(b, 'other'))
            self.assertEqual(os.listdir(b), ['other'])
            self.assertFalse(os.path.exists(os.path.join(b, 'file')))

    def test_synchronous(self):
        """What is changed with O_SYNC, O_DSYNC or RWF_DSYNC has reached the volume when the call returns: not while no replica answers."""
        a = self.first()
        mounts, waiting = [], []
        for name, text in (('unix', ''), ('session', 'share = session\n'), ('synced', 'durable = synced\ncache = write-through+update\n')):
            self.volume(name, f'least = 1\n{text}', replicas=2)
            mounts.append(self.mount(a, name))
        for mount in mounts:
            for name, flags, change, made in CHANGES:
                where = os.path.join(mount.where, name)
                with open(where, 'wb') as file:
                    file.write(BEFORE)
                    os.fsync(file.fileno())
                waiting.append(Change(where, os.open(where, os.O_RDWR | flags), change, made))
        for one in waiting:  # the last word of the primary on each file is fresh
            os.stat(one.where)
        a.process.send_signal(signal.SIGSTOP)
        for one in waiting:
            one.start()
        self.wait_for('all changes are asked for', lambda: all(mount.status()['silent_ms'] > 200 for mount in mounts))
        self.assertEqual([one.where for one in waiting if not one.is_alive()], [], 'acknowledged, and no replica has it')
        a.process.send_signal(signal.SIGCONT)
        for one in waiting:
            one.join(cell.PATIENCE_S)
            self.assertIsNone(one.error, one.where)
        for mount in mounts:
            mount.end(signal.SIGKILL)
        again = {mount.where: self.mount(a, os.path.basename(name)) for name, mount in zip(('unix', 'session', 'synced'), mounts)}
        for one in waiting:
            with open(os.path.join(again[os.path.dirname(one.where)].where, os.path.basename(one.where)), 'rb') as file:
                self.assertEqual(file.read(), one.made, one.where)

    def test_wrong_name(self):
        a = self.first()
        self.volume('things', replicas=2, text='least = 1\n')
        mount = Mount(a.home, 'thing', os.path.join(self.top, 'm'))
        self.mounts.append(mount)
        self.assertIn("did you mean 'things'", mount.ready['error'])
        mount = Mount(a.home, 'things', os.path.join(self.top, os.fsdecode(b'caf\xe9')))
        self.mounts.append(mount)
        self.assertIn('not UTF-8', mount.ready['error'])


if __name__ == '__main__':
    cell.main(verbosity=2)
