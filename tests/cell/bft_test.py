#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A volume of preset bft keeps its size, and can be backed up. Its owner can replace a lost replica, and revoke a lost key."""
import errno
import os
import re
import shutil
import signal
import subprocess
import tempfile

from harness import cell

MIB = 1 << 20


class Bft(cell.Mounting):
    def pactfs(self, *words, at=0, code=0, says=()):
        done = subprocess.run([cell.PACTFS, *words, '--home', self.nodes[at].home], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=cell.PATIENCE_S, check=False)
        self.assertEqual(done.returncode, code, done.stdout)
        for word in says:
            self.assertIn(word, done.stdout)
        return done.stdout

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
        done = subprocess.run([cell.PACTFS, 'backup', 'create', 'v', '-', '--home', bound], capture_output=True, timeout=cell.PATIENCE_S, check=False)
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
        self.pactfs('leave', 'd', '--yes', code=1, says=['--on'])
        self.pactfs('volume', 'set', 'v', '--on', 'a,b,c,e', at=1, code=1, says=['key of its owner'])
        self.pactfs('volume', 'set', 'v', '--on', 'a,b,d,e', code=1, says=['d is unreachable'])
        self.pactfs('volume', 'set', 'v', '--on', 'a,b,c,e', says=['e replaces d'])
        self.pactfs('volume', 'set', 'v', '--on', 'e,a,b,c', says=['already have the replicas'])
        self.whole(a, b, c, e)
        shown = self.good(e, 'volume-show', volume='v')
        forged = shown['amendment'].replace('01', '02', 1)  # the next epoch
        self.bad(a, 'volume-replace', volume='v', charter=shown['charter'], amendment=forged, code='PERM')
        self.bad(a, 'volume-replace', volume='v', charter=shown['charter'])  # back to the first replicas
        self.assertEqual(os.listdir(before.where), ['file'])
        self.pactfs('leave', 'd', '--yes')

        c.end(signal.SIGKILL)  # now the successor is needed
        with open(os.path.join(before.where, 'file'), 'a', encoding='utf-8') as file:
            file.write(' and after')
        with open(os.path.join(self.mount(a).where, 'file'), encoding='utf-8') as file:
            self.assertEqual(file.read(), 'before and after')
        with open(f'{a.home}/charters/{first}', 'rb') as file:
            self.assertEqual(file.read().hex(), shown['charter'] + shown['amendment'])

    def test_keys_and_backups(self):
        self.cell_of(4)
        self.pactfs('volume', 'create', 'v', '--contract', 'bft')
        own = self.mount(self.nodes[0]).where
        self.back_up_while_written(own)
        self.revoke(own)

    def back_up_while_written(self, where):
        """The writer creates file0, file1 and so on, so a consistent state has no gap."""
        writer, target, key = cell.Writer(where), f'{self.top}/backups', f'{self.top}/backup.key'
        with open(key, 'wb') as file:
            file.write(os.urandom(32))
        with open(f'{where}/large', 'wb') as file:
            file.write(large := os.urandom(2 * MIB))
        writer.start()
        self.addCleanup(writer.ended.set)
        for says in ('everything', 'what has changed'):
            count = len(writer.acknowledged) + 3
            self.wait_for('the writer goes on', lambda least=count: len(writer.acknowledged) >= least)
            self.pactfs('backup', 'create', 'v', target, '--key', key, says=[says])
        writer.ended.set()
        writer.join()
        self.assertEqual(writer.errors, [])
        self.pactfs('backup', 'verify', target, '--key', key, says=['2 backups'])
        restored = f'{self.top}/restored'
        self.addCleanup(cell.detach, restored)
        self.pactfs('backup', 'restore', target, restored, '--key', key, '--create', 'w')
        self.assertIn('charter', self.good(self.nodes[0], 'volume-show', volume='w'))
        names = set(os.listdir(restored)) - {'large'}
        self.assertGreaterEqual(len(names), count)
        self.assertEqual(names, {f'file{i}' for i in range(len(names))})
        with open(f'{restored}/large', 'rb') as file:
            self.assertEqual(file.read(), large)
        self.pactfs('umount', restored)

    def usable(self, where):
        try:
            os.rmdir(tempfile.mkdtemp(dir=where))
        except OSError as error:
            self.assertIn(error.errno, (errno.EACCES, errno.EIO))
            return False
        return True

    def revoke(self, own):
        """b has a key of its own, and c a copy of the owner's."""
        a, b, c, d = self.nodes
        keys = [self.pactfs('key', 'show', at=at).strip() for at in range(3)]
        self.pactfs('mount', 'v', f'{self.top}/refused', at=1, code=1, says=[f'pactfs key create v NAME {keys[1]}'])
        self.pactfs('key', 'create', 'v', 'b', keys[1][1:], code=1, says=['64 hexadecimal'])
        self.pactfs('key', 'create', 'v', 'b', keys[1])
        self.pactfs('key', 'create', 'v', 'other', keys[0], at=1, code=1, says=['key of its owner'])
        shutil.copy(f'{a.home}/tls/owner.key', f'{c.home}/tls')
        added, copied = self.mount(b).where, self.mount(c).where
        self.assertTrue(self.usable(added) and self.usable(copied))

        d.end(signal.SIGKILL)
        self.pactfs('key', 'rotate', 'v', says=['replica on d has not confirmed', "still owns the volume 'w'", keys[1]])
        self.wait_for('the copy is refused', lambda: not self.usable(copied))
        self.assertTrue(self.usable(own) and self.usable(added))
        self.pactfs('key', 'rotate', 'v', at=2, code=1, says=['has been revoked'])
        self.assertTrue(self.usable(self.mount(a, 'w').where))

        self.pactfs('key', 'create', 'v', 'c', keys[2])
        self.pactfs('key', 'revoke', 'v', 'b')
        self.wait_for('the mounts follow', lambda: self.usable(copied) and not self.usable(added))
        self.assertRaises(PermissionError, os.listdir, added)
        self.assertNotIn(keys[1], self.pactfs('key', 'list', 'v', at=1, says=[keys[2]]))

        d.start()
        create = 'volume', 'create', '--contract', 'bft'
        said = self.pactfs(*create, 'x', at=2, code=1, says=['has been revoked'])
        os.rename(f'{c.home}/tls/owner.key', f'{c.home}/tls/' + re.search(r'owner-\w+\.key', said)[0])
        self.wait_for('d is back', lambda: all(self.alive(node) == 4 for node in self.nodes))
        self.pactfs(*create, 'x', at=2)
        self.pactfs(*create, 'y')


if __name__ == '__main__':
    cell.main(verbosity=2)
