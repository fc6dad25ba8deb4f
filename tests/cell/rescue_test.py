#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The only replica that served is lost: another goes on when a person says so, and only then."""
import os
import shutil
import signal
import subprocess

from harness import cell, site


class Rescue(cell.Mounting):
    def setUp(self):
        super().setUp()
        self.cell_of(3)
        self.uuid = self.volume('v', 'least = 1\nfailover = 1s\n')['uuid']

    def write(self, mount, name):
        with open(os.path.join(mount.where, name), 'w', encoding='utf-8') as file:
            file.write(name)
            file.flush()
            os.fsync(file.fileno())

    def rescue(self, node, *words, code=0, says=()):
        done = subprocess.run([cell.PACTFS, 'volume', 'rescue', 'v', '--home', node.home, *words], stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=cell.PATIENCE_S, check=False)
        self.assertEqual(done.returncode, code, done.stdout)
        for word in says:
            self.assertIn(word, done.stdout)
        return done.stdout

    def state(self, node):
        return node.ask('volume-state', volume='v')

    def all_serve(self, node):
        self.wait_for('three members', lambda: len(self.members('v', node)) == 3)
        self.assertTrue(self.good(node, 'volume-show', volume='v')['serves'])

    def left_alone(self):
        """The primary goes on without the others, makes a file, and is gone; then the others are back, and wait for it."""
        self.all_serve(self.nodes[0])
        primary = self.good(self.nodes[0], 'volume-show', volume='v')['view']['primary']
        alone = self.nodes[primary - 1]
        frozen, killed = (node for node in self.nodes if node is not alone)
        mount = self.mount(alone)
        self.write(mount, 'first')
        self.assertEqual(mount.end(), 0)
        frozen.process.send_signal(signal.SIGSTOP)  # its member of the registry goes on
        killed.end(signal.SIGKILL)
        self.wait_for('one member', lambda: self.members('v', alone) == {primary})
        mount = self.mount(alone)
        self.write(mount, 'second')
        self.file = os.open(os.path.join(mount.where, 'second'), os.O_RDWR)
        self.addCleanup(self.close)
        alone.end(signal.SIGKILL)
        frozen.process.send_signal(signal.SIGCONT)
        killed.start()
        for node in (frozen, killed):
            self.wait_for('it has no part', lambda at=node: self.state(at).get('here') == 'joining')
        return alone, frozen, killed

    def close(self):
        try:
            os.close(self.file)
        except OSError:
            pass  # it is lost

    def serves(self, node):
        return self.good(node, 'volume-show', volume='v').get('serves')

    def test_disk_lost(self):
        alone, frozen, killed = self.left_alone()
        shutil.rmtree(os.path.join(alone.home, 'volumes', self.uuid.replace('-', '')))
        self.rescue(frozen, code=1, says=['will be lost', 'needs confirmation'])
        self.rescue(frozen, '--node', alone.name, '--yes', code=1, says=['is unreachable'])
        self.assertEqual({self.state(node)['here'] for node in (frozen, killed)}, {'joining'})
        alone.start()  # with an empty disk
        self.wait_for('it has no part', lambda: self.state(alone).get('here') == 'joining')
        self.assertFalse(self.serves(frozen))
        self.rescue(frozen, '--node', alone.name, '--yes', code=1, says=['no complete replica'])
        self.rescue(killed, '--yes', says=['continues from'])
        self.wait_for('it serves', lambda: self.serves(frozen))
        self.assertEqual(os.listdir(self.mount(frozen).where), ['first'])
        self.all_serve(frozen)
        self.rescue(frozen, '--yes', code=1, says=['needs no rescue'])

    def test_cut_off(self):
        """Whoever served alone comes back with its disk: it is repaired. A lost file that is still open is no other file."""
        alone, frozen, killed = self.left_alone()
        old = self.mounts[-1]
        old.process.send_signal(signal.SIGSTOP)  # so that others come first
        self.rescue(killed, '--node', str(frozen.number), '--yes')
        self.wait_for('it serves', lambda: self.serves(frozen))
        self.assertEqual(self.good(frozen, 'volume-show', volume='v')['view']['primary'], frozen.number)
        self.write(self.mount(killed), 'third')
        old.process.send_signal(signal.SIGCONT)
        for _ in range(3):  # once the mount says that something was lost
            with self.assertRaises(OSError):
                os.pwrite(self.file, b'second', 0)
                os.fsync(self.file)
        alone.start()
        self.all_serve(frozen)
        self.move('v', alone.number, frozen)
        for mount in (old, self.mount(alone)):
            self.assertEqual(sorted(os.listdir(mount.where)), ['first', 'third'])
            with open(os.path.join(mount.where, 'third'), encoding='utf-8') as file:
                self.assertEqual(file.read(), 'third')


class Lapse(Rescue):
    """With `durable = synced` all replicas start anew at once: who has lost unsynced changes is told, and calls go on."""
    test_disk_lost = test_cut_off = None

    def setUp(self):
        super().setUp()
        self.volume('w', 'durable = synced\nfailover = 1s\n')

    def test_all_start_anew(self):
        self.wait_for('three members', lambda: len(self.members('w', self.nodes[0])) == 3)
        mount = self.mount(self.nodes[0], 'w')
        self.write(mount, 'synced')
        with open(os.path.join(mount.where, 'changed'), 'wb', buffering=0) as file:
            for node in self.nodes:  # what a power failure would leave
                node.process.send_signal(signal.SIGSTOP)
                subprocess.run(['cp', '-a', '--sparse=always', f'{node.home}/volumes', f'{node.home}.image'], check=True)
                node.process.send_signal(signal.SIGCONT)
            for _ in range(4):  # more than there were before the last sync: no mount foresees the next
                file.write(b'x')
            for node in self.nodes:
                node.end(signal.SIGKILL)
            for node in self.nodes:
                shutil.rmtree(f'{node.home}/progress', ignore_errors=True)  # which would give the restore away
                shutil.rmtree(f'{node.home}/volumes')
                os.rename(f'{node.home}.image', f'{node.home}/volumes')
                node.start()
            with self.assertRaises(OSError):
                os.fsync(file.fileno())
        site.write(f'{mount.where}/after', b'after')  # by a new process, as the images may also lack a synced change
        with open(os.path.join(mount.where, 'synced'), encoding='utf-8') as file:
            self.assertEqual(file.read(), 'synced')


if __name__ == '__main__':
    cell.main(verbosity=2)
