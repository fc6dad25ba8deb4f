#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A volume whose replicas may lie (--contract bft), on four real nodes: one lies, another one is killed and comes back, and what programs read
is right all the time. The liar is named, nobody mounts the volume without its owner's key, locks hold among mounts, and damaged bytes are mended.

PACTFS_SOAK=1: the whole conformance suite (an hour), but for times of access, which reading does not change here."""
import fcntl
import glob
import json
import os
import shutil
import subprocess

import demo_test
from harness import volume


SOAK = bool(os.environ.get('PACTFS_SOAK'))
TOPICS = ('open', 'special', 'locks') + SOAK * ('dirs', 'links', 'perms', 'xattr', 'acl', 'sparse', 'io', 'rename', 'mmap', 'limits', 'stale', 'bigdir')


class Liars(demo_test.Shown):
    def see(self, home):
        return json.loads(self.good('volume', 'show', 'demo', '--json', '--home', os.path.join(self.dir, home)))

    def read(self, name, text):
        done = subprocess.run(['cat', os.path.join(self.mount, name)], text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                              timeout=demo_test.WRITE_S)
        self.assertEqual((done.returncode, done.stdout), (0, text), done.stderr)

    def test_liars(self):
        text = self.demo('--contract', 'bft', '--mount', self.mount)
        self.assertIn('4 of 4 replicas', text)
        self.write('before', 'by all of them')
        self.programs()
        self.one_lies()
        self.one_is_killed()
        self.one_loses_its_disk()
        self.owner()
        self.mended()
        self.refused()
        self.demo('down')
        self.assertEqual(self.left(), [])

    def programs(self):
        """One machine sees what any file system shows. Each change is an agreement, so there are fewer of them."""
        where = os.path.join(self.mount, 'programs')
        os.mkdir(where)
        fewer = dict(os.environ, PACTFS_STALE_ROUNDS='100', PACTFS_BIGDIR_ENTRIES='1000')
        for words in (*([os.environ['POSIX'], where, f'{topic}/'] for topic in TOPICS),
                      [os.environ['FSX'], '--ops', '20000' if SOAK else '200', '--files', '2', '--size', '200000', os.path.join(where, 'f')]):
            done = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=fewer, timeout=1800 if SOAK else 120)
            self.assertEqual(done.returncode, 0, done.stdout[-2000:])

    def one_lies(self):
        """Whichever replica it is, also the one that leads."""
        for node in range(1, 5):
            self.demo('corrupt', str(node))
            for i in range(4):
                self.write(f'file{i}', f'written while {node} lies')
            self.read('before', 'by all of them')
            self.back_up(node)
            self.demo('heal')
        liars = {one['node'] for one in self.see('alpha').get('liars', [])}
        self.assertTrue(liars)  # of those that led while they lied there are proofs
        self.assertIn('FAULTY', self.good('volume', 'show', 'demo', '--home', os.path.join(self.dir, 'alpha')))

    def back_up(self, liar):
        home, target, restored = ('--home', os.path.join(self.dir, 'alpha')), f'{self.top}/backups', f'{self.top}/restored{liar}'
        self.good('backup', 'create', 'demo', target, *home)
        self.good('backup', 'restore', target, restored, '--only', 'file3', *home)
        with open(os.path.join(restored, 'file3'), encoding='utf-8') as file:
            self.assertEqual(file.read().strip(), f'written while {liar} lies')

    def one_is_killed(self):
        self.demo('kill', '2')
        self.write('after', 'without node 2')
        self.demo('heal')
        self.demo('kill', '3')  # now node 2 is needed
        self.write('after', 'with node 2')
        self.demo('heal')

    def one_loses_its_disk(self):
        """It is rebuilt, and then both comparisons find it equal to the others."""
        home = os.path.join(self.dir, 'alpha')
        self.demo('kill', '4')
        shutil.rmtree(glob.glob(os.path.join(self.dir, 'delta', 'volumes', '*'))[0])
        self.demo('heal')
        self.assertIn('all replicas are the same', self.good('scrub', 'demo', '--home', home))
        self.write('rebuilt', 'by four again')
        self.assertIn('4 replicas hold the same', self.good('agree', 'demo', '--home', home))

    def owner(self):
        """Another home of the cell gets in with the owner's key only."""
        home, mount = os.path.join(self.dir, 'beta'), os.path.join(self.top, 'other')
        self.bad('mount', 'demo', mount, '--home', home, says=['key of its owner', 'tls/owner.key'])
        shutil.copy(os.path.join(self.dir, 'alpha', 'tls', 'owner.key'), os.path.join(home, 'tls'))
        self.good('mount', 'demo', mount, '--home', home)
        with open(os.path.join(mount, 'after'), encoding='utf-8') as file:
            self.assertEqual(file.read(), 'with node 2')
        self.locks(os.path.join(self.mount, 'after'), os.path.join(mount, 'after'))
        self.good('umount', mount, '--home', home)
        with open(os.path.join(home, 'trusted.json'), 'w', encoding='utf-8') as file:
            json.dump({'demo': '0' * 32}, file)
        self.bad('mount', 'demo', mount, '--home', home, says=['trusted.json', 'registry is faulty'])
        with open(os.path.join(home, 'trusted.json'), 'w', encoding='utf-8') as file:
            file.write('{"demo": "0000')
        self.bad('mount', 'demo', mount, '--home', home, says=['trusted.json, the list of volumes that this machine trusts, cannot be read'])

    def locks(self, here, there):
        """Of two machines one at a time has it; the other one gets it as soon as it is given back."""
        with open(here, 'r+b') as first, open(there, 'r+b') as second:
            fcntl.flock(first, fcntl.LOCK_EX)
            with self.assertRaises(BlockingIOError):
                fcntl.flock(second, fcntl.LOCK_EX | fcntl.LOCK_NB)
            waits = subprocess.Popen(['flock', there, 'echo', 'has it'], stdout=subprocess.PIPE, text=True)
            self.children.append(waits)
            fcntl.flock(second, fcntl.LOCK_UN)
            fcntl.flock(first, fcntl.LOCK_UN)
            self.assertEqual(waits.communicate(timeout=demo_test.WRITE_S)[0], 'has it\n')

    def damage(self, home):
        """Other bytes where a file's contents are, on the disk of one replica."""
        text = b'bytes that are on every disk ' * 400
        with open(os.path.join(self.mount, 'damaged'), 'wb') as file:
            file.write(text)
        changed = 0
        for path in glob.glob(os.path.join(home, 'volumes', '*', 'store', 'seg', '*.seg')):
            with open(path, 'r+b') as file:
                at = file.read().find(text[:4096])
                if at >= 0:
                    file.seek(at + 1000)
                    file.write(b'other bytes')
                    changed += 1
        self.assertGreater(changed, 0)

    def mended(self):
        home = os.path.join(self.dir, 'alpha')
        self.damage(os.path.join(self.dir, 'gamma'))
        found = json.loads(self.good('scrub', 'demo', '--home', home, '--json', code=4))
        self.assertEqual([row['node'] for row in found['repairs']], [3], found)
        self.assertEqual((found['mended'], found['left'], found['compared']), (found['objects'], 0, True), found)
        self.assertIn('all replicas are the same', self.good('scrub', 'demo', '--home', home))

    def refused(self):
        home = os.path.join(self.dir, 'alpha')
        self.bad('volume', 'set', 'demo', 'replicas=7', '--home', home, says=["'replicas' can only be set at creation"])
        self.bad('volume', 'set', 'demo', '--on', 'alpha,beta', '--home', home, says=['always has 4 replicas'])
        self.bad('volume', 'create', 'five', '--contract', 'bft', 'replicas=5', '--home', home, says=["'replicas = 4'"])


if __name__ == '__main__':
    volume.main()
