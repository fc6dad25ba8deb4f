#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Mounts that are taken away, and mounts whose volume is: programs lose nothing that they have written, and never wait in vain."""
import errno
import mmap
import os
import signal
import subprocess
import unittest

from harness import cell

PACTFS = cell.PACTFS


class Leaving(cell.Mounting):
    def setUp(self):
        super().setUp()
        self.node = self.first()
        self.volume('v', replicas=2, text='least = 1\n')

    def pactfs(self, *words, code=0, node=None):
        done = subprocess.run([PACTFS, *words, '--home', (node or self.node).home], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=cell.PATIENCE_S, check=False)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def test_in_use(self):
        """Not unmounted while a program has a file in its memory; when the process is told to end, what was changed there is kept."""
        mount = self.mount(self.node, 'v', 'm')
        path = os.path.join(mount.where, 'file')
        pages = range(0, 32 << 20, 32768)
        with open(path, 'w+b') as file:
            file.truncate(32 << 20)
            memory = mmap.mmap(file.fileno(), 0)
        for at in pages:
            memory[at:at + 8] = b'%08d' % at
        self.assertIn(f'(process {os.getpid()}) has open {path}', self.pactfs('umount', mount.where, code=1))
        self.assertEqual(mount.end(), 0)
        with open(os.path.join(self.mount(self.node, 'v', 'm2').where, 'file'), 'rb') as file:
            self.assertEqual([at for at in pages if os.pread(file.fileno(), 8, at) != b'%08d' % at], [])
        self.addCleanup(memory.close)

    @unittest.skipIf(os.geteuid() != 0, 'needs root')
    def test_covered(self):
        """Not unmounted while something is mounted in it, at a name that is no UTF-8."""
        mount = self.mount(self.node, 'v', 'm')
        inside = os.fsencode(mount.where) + b'/caf\xe9'
        os.mkdir(inside)
        subprocess.run(['mount', '-t', 'tmpfs', 'none', inside], check=True)
        try:
            self.assertIn(f'something is mounted at {mount.where}/caf?', self.pactfs('umount', mount.where, code=1))
        finally:
            subprocess.run(['umount', inside], check=True)

    def test_not_taken(self):
        """Taken away while no replica takes what was written: that may be lost, and the command says so."""
        mount = self.mount(self.node, 'v', 'm')
        with open(os.path.join(mount.where, 'file'), 'w+b') as file:
            file.truncate(4096)
            memory = mmap.mmap(file.fileno(), 0)
        self.addCleanup(memory.close)
        memory[0:4] = b'text'
        self.node.process.send_signal(signal.SIGSTOP)
        with subprocess.Popen([PACTFS, 'umount', '--force', mount.where, '--home', self.node.home], stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True) as command:
            self.wait_for('the end of the mount', lambda: not cell.is_mounted(mount.where))
            self.node.process.send_signal(signal.SIGCONT)
            said = command.communicate(timeout=cell.PATIENCE_S)[0]
        self.assertEqual((command.returncode, 'may be lost' in said), (1, True), said)

    def refused(self, path):
        """The error that a program gets, which must not wait for long."""
        done = subprocess.run(['cat', path], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, timeout=60, check=False,
                              env={**os.environ, 'LC_ALL': 'C'})
        return done.stderr.strip().rpartition(': ')[2]

    def test_deleted(self):
        """Programs get an error instead of waiting, status says why; and all goes on when the volume is restored."""
        mount = self.mount(self.node, 'v', 'm')
        path = os.path.join(mount.where, 'file')
        with open(path, 'w', encoding='utf-8') as file:
            file.write('text')
        self.pactfs('volume', 'delete', 'v', '--yes')
        self.wait_for('an error', lambda: self.refused(path) == os.strerror(errno.ESTALE))
        self.assertIn('pactfs volume restore v', mount.status()['trouble'])
        self.assertIn('was deleted: programs get errors', self.pactfs('status'))
        self.pactfs('volume', 'restore', 'v')
        self.wait_for('the volume', lambda: not self.refused(path))
        with open(path, encoding='utf-8') as file:
            self.assertEqual(file.read(), 'text')
        self.assertEqual(mount.status()['trouble'], '')

    def test_left(self):
        """Nobody in the cell speaks to a machine that has left it: what is mounted there gives errors, and says why."""
        other = self.join('b')
        self.join('c')
        self.wait_for('all run', lambda: self.alive(self.node) == 3)
        mount = self.mount(other, 'v', 'm')
        path = os.path.join(mount.where, 'file')
        with open(path, 'w', encoding='utf-8') as file:
            file.write('text')
        other.expect_exit()
        said = self.pactfs('leave', node=other)
        self.assertIn(f"'v' is mounted at {mount.where}: once this node has left", said)
        self.wait_for('an error', lambda: self.refused(path) == os.strerror(errno.EACCES))
        self.assertIn('pactfs invite --client', mount.status()['trouble'])


if __name__ == '__main__':
    cell.main(verbosity=2)
