#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Snapshots of a volume of three nodes: taken, found below every directory, mounted, brought back; while its primary dies."""
import contextlib
import errno
import fcntl
import json
import os
import shutil
import signal
import subprocess

from harness import cell
from harness.cell import Mounting
from versions_test import tree

PACTFS = os.environ['PACTFS']
LARGE = 240 << 20  # bytes: more than an empty volume takes, and less than what is kept of the log for a replica that is away


def write(path, data):
    with open(path, 'wb') as file:
        file.write(data)


def read(path):
    with open(path, 'rb') as file:
        return file.read()


def taken(top):
    """Bytes on the disk. Files come and go."""
    total = 0
    for folder, _, names in os.walk(top):
        for name in names:
            with contextlib.suppress(OSError):
                total += os.lstat(os.path.join(folder, name)).st_blocks * 512
    return total


class Snapshots(Mounting):
    def setUp(self):
        super().setUp()
        self.cell_of(3)

    def pactfs(self, *words, code=0, says=()):
        done = subprocess.run([PACTFS, words[0], '--home', self.nodes[0].home, *words[1:]], text=True, timeout=60, stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        for word in says:
            self.assertIn(word, done.stdout + done.stderr)
        return done.stdout

    def fill(self, top):
        os.makedirs(os.path.join(top, 'd/e'))
        write(os.path.join(top, 'd/a'), b'first')
        write(os.path.join(top, 'd/large'), os.urandom(1 << 20))
        os.link(os.path.join(top, 'd/a'), os.path.join(top, 'd/e/link'))
        os.symlink('a', os.path.join(top, 'd/to-a'))
        os.setxattr(os.path.join(top, 'd/a'), 'user.note', b'kept')
        os.chmod(os.path.join(top, 'd/e'), 0o750)
        os.utime(os.path.join(top, 'd/a'), ns=(1, 1234567890123456789))

    def test_a_snapshot(self):
        self.volume('v')
        now = self.mount(self.nodes[0]).where
        self.move('v', self.nodes[2].number)
        self.fill(now)
        os.sync()
        state = tree(os.path.join(now, 'd'))
        self.pactfs('snapshot', 'create', 'v', 'vor dem Umbau', says=['is taken'])
        self.pactfs('snapshot', 'create', 'v', 'vor dem Umbau', code=1, says=['already'])
        self.pactfs('snapshot', 'create', 'v', 'a\nb', code=1, says=['cannot be the name'])
        with open(os.path.join(now, 'd/large'), 'r+b') as file:
            file.write(b'in the middle')
        os.unlink(os.path.join(now, 'd/a'))
        shutil.rmtree(os.path.join(now, 'd/e'))
        self.assertNotIn('.snapshots', os.listdir(now))
        then = os.path.join(now, 'd/.snapshots/vor dem Umbau')
        self.assertEqual(tree(then), state)
        with self.assertRaises(OSError) as refused:
            write(os.path.join(then, 'new'), b'')
        self.assertEqual(refused.exception.errno, errno.EROFS)
        # Another primary has it, too; so has a mount of its own.
        self.nodes[2].end(signal.SIGKILL)
        self.assertEqual(tree(then), state)
        at = os.path.join(self.top, 'at')
        self.pactfs('mount', '--at', 'vor dem Umbau', 'v', at)
        self.assertEqual(tree(os.path.join(at, 'd')), state)
        self.pactfs('umount', at, says=[f" v {at} --at 'vor dem Umbau'"])
        self.bring_back(now, state)
        listed = json.loads(self.pactfs('snapshot', 'list', 'v', '--json'))['snapshots']
        self.assertEqual([(one['name'], one['scheduled']) for one in listed], [('vor dem Umbau', False)])
        self.pactfs('snapshot', 'delete', 'v', 'vor dem Umbau')
        self.pactfs('snapshot', 'delete', 'v', 'vor dem Umbau', code=1, says=['has no snapshot'])
        self.assertFalse(os.path.exists(then))

    def test_the_space_of_a_deleted_one_comes_back(self):
        """By itself: what replicas that were away may ask of the log is not kept while all are there."""
        self.volume('v', replicas=2)
        large = os.path.join(self.mount(self.nodes[0]).where, 'large')
        with open(large, 'wb') as file:
            for _ in range(LARGE >> 20):
                file.write(os.urandom(1 << 20))
            os.fsync(file.fileno())
        self.pactfs('snapshot', 'create', 'v', 'a')
        os.unlink(large)
        self.pactfs('snapshot', 'delete', 'v', 'a')

        self.wait_for('the space', lambda: all(taken(os.path.join(node.home, 'volumes')) < LARGE * 3 / 4 for node in self.nodes))

    def test_locked_files_are_not_overwritten(self):
        self.volume('v')
        here, there = (self.mount(node).where for node in self.nodes[:2])
        os.mkdir(f'{here}/d')
        write(f'{here}/d/image', b'old')
        self.pactfs('snapshot', 'create', 'v', 'then')
        with open(f'{there}/d/image', 'r+b', buffering=0) as image:
            image.write(b'newer')
            for lock in (lambda how: fcntl.lockf(image, how, 1, 100), lambda how: fcntl.flock(image, how)):  # the first as QEMU
                lock(fcntl.LOCK_SH)
                for path in (f'{here}/d/image', f'{here}/d'):
                    self.pactfs('restore', path, '--at', 'then', '--overwrite', code=1, says=['d/image is locked', 'Nothing was changed'])
                self.assertEqual(os.pread(image.fileno(), 9, 0), b'newer')
                lock(fcntl.LOCK_UN)
            self.pactfs('restore', f'{here}/d', '--at', 'then', '--overwrite')
            fcntl.flock(image, fcntl.LOCK_EX | fcntl.LOCK_NB)
            self.assertEqual(os.pread(image.fileno(), 9, 0), b'old')

    def test_overwriting_is_atomic(self):
        self.volume('v')
        here, there = (self.mount(node).where for node in self.nodes[:2])
        os.mkdir(f'{here}/d')
        names = [f'd/{number:02}' for number in range(40)]
        for name in names:
            write(f'{here}/{name}', b'old')
        self.pactfs('snapshot', 'create', 'v', 'then')
        for name in names:
            write(f'{here}/{name}', b'new')
        with subprocess.Popen([PACTFS, 'restore', f'{here}/d', '--at', 'then', '--overwrite', '--home', self.nodes[0].home]) as restore:
            self.wait_for('a file is restored', lambda: any(read(f'{there}/{name}') == b'old' for name in names))
            restore.terminate()
        self.assertEqual({read(f'{there}/{name}') for name in names}, {b'old'})

    def bring_back(self, now, state):
        top, other = os.path.join(now, 'd'), os.path.join(now, 'd.vor_dem_Umbau')
        words = ['restore', '--at', 'vor dem Umbau', top]
        changed = tree(top)
        self.pactfs(*words, says=['restored as', '--overwrite'])
        self.assertEqual((tree(other), tree(top)), (state, changed))
        self.assertEqual(os.getxattr(os.path.join(other, 'a'), 'user.note'), b'kept')
        self.pactfs(*words, code=1, says=['--overwrite'])
        shutil.rmtree(other)
        self.pactfs(*words, '--overwrite', says=['restored /'])
        self.assertEqual(tree(top), state)
        shutil.rmtree(top)
        self.pactfs(*words, says=['restored /'])
        self.assertEqual(tree(top), state)
        self.pactfs('restore', '--at', 'vor dem Umbau', os.path.join(now, 'never'), code=1, says=['did not exist then'])
        self.assertEqual(os.listdir(now), ['d'])

    def test_what_is_removed(self):
        self.volume('v', 'versions = write(1h)\nsnapshots = hourly*2')
        now = self.mount(self.nodes[0]).where
        self.pactfs('trash', 'list', 'v', says=["the trash of 'v' is empty"])
        self.fill(now)
        os.rename(os.path.join(now, 'd/large'), os.path.join(now, 'd/moved'))
        os.mkdir(os.path.join(os.fsencode(now), b'd/caf\xe9'))
        os.sync()
        names = set(os.listdir(os.path.join(now, 'd')))
        shutil.rmtree(os.path.join(now, 'd'))
        os.sync()
        removed = json.loads(self.pactfs('trash', 'list', 'v', '--json'))['removed']
        self.assertEqual({one['path'] for one in removed}, {'/d', '/d/e', '/d/a', '/d/e/link', '/d/to-a', '/d/moved', '/d/caf\\xe9'})
        one = next(one for one in removed if one['path'] == '/d')
        self.pactfs('restore', '--at', one['at'], os.path.join(now, 'd'), says=['restored /'])
        self.assertEqual(set(os.listdir(os.path.join(now, 'd'))), names)
        self.bring_back_to_another_place(now)
        if os.geteuid() == 0:
            self.bring_back_as_another_user(now)

        def taken():
            listed = json.loads(self.pactfs('snapshot', 'list', 'v', '--json'))['snapshots']
            return [one['name'] for one in listed if one['scheduled']]
        self.assertTrue(self.wait_for('a snapshot by itself', taken)[0].startswith('hourly-2'))

    def bring_back_as_another_user(self, now):
        """Who may not look into root's home sees the snapshots that the mount shows."""
        program, theirs = shutil.copy(PACTFS, self.top), os.path.join(now, 'd/theirs')
        for path in (self.top, now, os.path.join(now, 'd')):
            os.chmod(path, 0o777)
        write(theirs, b'theirs')
        os.chown(theirs, 1234, 1234)
        os.sync()
        self.pactfs('snapshot', 'create', 'v', 'theirs')
        os.unlink(theirs)
        subprocess.run([program, 'restore', theirs, '--at', 'theirs'], user=1234, group=1234, extra_groups=[], timeout=60, check=True,
                       stdout=subprocess.DEVNULL)
        self.assertEqual((read(theirs), os.stat(theirs).st_uid), (b'theirs', 1234))

    def bring_back_to_another_place(self, now):
        """A file with the longest name that there is, of a directory that is called otherwise by now, and has a limit."""
        long, was, is_now = 'x' * 255, os.path.join(now, 'was'), os.path.join(now, 'd', 'is')
        os.mkdir(was)
        write(os.path.join(was, long), b'long')
        os.sync()
        self.pactfs('snapshot', 'create', 'v', 'long')
        os.unlink(os.path.join(was, long))
        os.rename(was, is_now)
        os.sync()
        removed = json.loads(self.pactfs('trash', 'list', 'v', '--json'))['removed'][0]
        self.assertEqual(removed['path'], f'/d/is/{long}')
        self.pactfs('restore', '--at', removed['at'], os.path.join(is_now, long), says=['restored /'])
        self.pactfs('restore', '--at', 'long', os.path.join(is_now, long), says=['restored as', '--overwrite'])
        self.assertEqual([read(os.path.join(is_now, name)) for name in os.listdir(is_now)], [b'long'] * 2)
        self.pactfs('quota', 'set', is_now, '1G')
        self.pactfs('restore', '--at', removed['at'], is_now, '--overwrite', says=['restored /'])
        self.assertIn('1.0 GiB', self.pactfs('quota', 'show', is_now))


if __name__ == '__main__':
    cell.main()
