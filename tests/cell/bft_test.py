#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A volume of preset bft keeps its size, and its owner can replace a replica that is lost for good."""
import errno
import os
import shutil
import signal
import subprocess

from harness import cell

MIB = 1 << 20


class Bft(cell.Mounting):
    def pactfs(self, *words, at=0, code=0, says=()):
        done = subprocess.run([cell.PACTFS, *words, '--home', self.nodes[at].home], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=cell.PATIENCE_S, check=False)
        self.assertEqual(done.returncode, code, done.stdout)
        for word in says:
            self.assertIn(word, done.stdout)

    def whole(self, *nodes):
        self.wait_for('whole replicas', lambda: all(node.ask('volume-state', volume='v').get('whole') for node in nodes))

    def fill(self, path):
        """How many bytes the file takes."""
        with open(path, 'ab', buffering=0) as file, self.assertRaises(OSError) as caught:
            for _ in range(100):
                file.write(bytes(MIB))
        self.assertEqual(caught.exception.errno, errno.ENOSPC)
        return os.path.getsize(path)

    def test_size(self):
        self.cell_of(4)
        self.pactfs('volume', 'create', 'v', '--contract', 'bft', 'size=64M')
        where = self.mount(self.nodes[0]).where
        path = os.path.join(where, 'file')
        self.assertTrue(56 * MIB < self.fill(path) <= 64 * MIB)
        self.wait_for('df shows it', lambda: (space := os.statvfs(where)).f_blocks * space.f_frsize == 64 * MIB and
                      space.f_bavail * space.f_frsize < 4 * MIB)
        self.pactfs('volume', 'set', 'v', 'size=72M')
        self.wait_for('the new size holds', lambda: 64 * MIB < self.fill(path) <= 72 * MIB)
        bound = f'{self.top}/bound'
        self.tool('join', bound, self.invite('client', uid=4321), '-', 'bound')
        shutil.copy(f'{self.nodes[0].home}/tls/owner.key', f'{bound}/tls')
        done = subprocess.run([cell.PACTFS, 'backup', 'v', '-', '--home', bound], capture_output=True, timeout=cell.PATIENCE_S, check=False)
        self.assertEqual((done.returncode, done.stdout), (1, b''))
        done = subprocess.run([cell.PACTFS, 'mount', 'v', f'{self.top}/theirs', '--home', bound], capture_output=True, text=True,
                              timeout=cell.PATIENCE_S, check=False)
        self.assertIn('bound to one user', done.stderr)
        os.truncate(path, 0)
        with open(path, 'wb') as file:
            file.write(bytes(MIB))

    def test_replace(self):
        a, b, c, d, e = self.cell_of(5)
        self.pactfs('volume', 'create', 'v', '--contract', 'bft', '--on', 'a,b,c,d')
        before = self.mount(a)
        with open(os.path.join(before.where, 'file'), 'w', encoding='utf-8') as file:
            file.write('before')
        self.whole(a, b, c, d)
        d.end(signal.SIGKILL)
        first = self.good(a, 'volume-show', volume='v')['uuid']
        self.pactfs('leave', 'd', code=1, says=['--on'])
        self.pactfs('volume', 'set', 'v', '--on', 'a,b,c,e', at=1, code=1, says=['key of its owner'])
        self.pactfs('volume', 'set', 'v', '--on', 'a,b,d,e', code=1, says=['d is unreachable'])
        self.pactfs('volume', 'set', 'v', '--on', 'a,b,c,e', says=['e replaces d'])
        self.whole(a, b, c, e)
        shown = self.good(e, 'volume-show', volume='v')
        forged = shown['amendment'].replace('01', '02', 1)  # the next epoch
        self.bad(a, 'volume-replace', volume='v', charter=shown['charter'], amendment=forged, code='PERM')
        self.bad(a, 'volume-replace', volume='v', charter=shown['charter'])  # back to the first replicas
        self.assertEqual(os.listdir(before.where), ['file'])
        self.pactfs('leave', 'd')

        c.end(signal.SIGKILL)  # now the successor is needed
        with open(os.path.join(before.where, 'file'), 'a', encoding='utf-8') as file:
            file.write(' and after')
        with open(os.path.join(self.mount(a).where, 'file'), encoding='utf-8') as file:
            self.assertEqual(file.read(), 'before and after')
        with open(f'{a.home}/charters/{first}', 'rb') as file:
            self.assertEqual(file.read().hex(), shown['charter'] + shown['amendment'])


if __name__ == '__main__':
    cell.main(verbosity=2)
