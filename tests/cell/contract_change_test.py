#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""pactfs volume set: its advice, its questions, and how a changed contract reaches running mounts."""
import errno
import fcntl
import os
import pty
import signal
import subprocess

import harness
from harness import site
from harness.processes import PATIENCE_S, signal_all, until


class Changing(site.Case):
    def setUp(self):
        super().setUp()
        self.node, = self.cell(1)

    def refusal(self, *words):
        return self.node.run('volume', 'set', 'v', *words, code=1).stderr

    def on_terminal(self, answer, *words):
        ours, theirs = pty.openpty()
        os.write(ours, answer)
        code = subprocess.run([self.program, 'volume', 'set', 'v', *words, '--home', self.node.home], stdin=theirs, stdout=theirs,
                              stderr=theirs, timeout=PATIENCE_S, check=False).returncode
        said = os.read(ours, 1 << 16).decode()
        os.close(ours)
        os.close(theirs)
        return code, said

    def contract_line(self):
        return next(line for line in self.node.run('volume', 'show', 'v').stdout.splitlines() if line.startswith('contract'))

    def change(self, mount, *words):
        """Returns the warnings of a change for which the mount restarts."""
        old = self.node.release_mount(mount)
        said = self.node.run('volume', 'set', 'v', *words, '--yes').stderr
        self.node.await_successor(mount, old)
        return said

    def count_local_answers(self, path):
        """The calls that the mount answers by itself during 50 writes."""
        with open(path, 'ab', buffering=0) as file:
            for _ in range(3):  # the first ones get the lease
                file.write(b'.')
                os.fsync(file.fileno())
            before = self.node.mount_status(os.path.dirname(path))['answered_here']
            for _ in range(50):
                file.write(b'.')
            return self.node.mount_status(os.path.dirname(path))['answered_here'] - before

    def test_advice_keeps_the_intent(self):
        self.node.create('v', 'replicas=1', 'versions=write(30d)')
        for word, advice in (('versions=7d', "'versions = write(7d)'"), ('versions=yes', "'versions = write(7d)'"),
                             ('versions=write(2y)', "'versions = write(366d)'"), ('versions=3 weeks', "'versions = write(21d)'"),
                             ('versions=forever', 'choose none, write(7d) or close(30d)'), ('page-cache=no', "'page-cache = off'"),
                             ('page-cache=yes', "'page-cache = on'"), ('cache=write-through', "'cache = write-through+invalidate'"),
                             ('preset=large', 'Write data=chunks in its place'), ('preset=edge', 'create a volume with preset = edge')):
            self.assertIn(advice, self.refusal(word), word)

    def test_deleting_asks_on_a_terminal_and_fails_elsewhere(self):
        self.node.create('v', 'replicas=1', 'versions=write(30d)', 'snapshots=daily*7')
        code, said = self.on_terminal(b'no\n', 'versions=none')
        self.assertEqual(code, 1)
        self.assertIn('empty the trash', said)
        self.assertIn('versions write(30d)', self.contract_line())
        self.assertEqual(self.on_terminal(b'', 'size=1G')[0], 0)
        self.assertEqual(self.on_terminal(b'yes\n', 'versions=write(1d)')[0], 0)
        before = self.contract_line()
        for words in ['versions=write(1s)'], ['snapshots=daily*1', '--json']:
            self.assertRegex(self.refusal(*words), 'this will delete .* add --yes')
        self.assertEqual(self.contract_line(), before)
        self.assertIn('delete scheduled snapshots', self.node.run('volume', 'set', 'v', 'snapshots=none', '--json', '--yes').stderr)
        self.assertIn('warning: this will delete all versions', self.node.run('volume', 'set', 'v', 'versions=none', '--yes').stdout)

    def test_show_has_every_changed_key(self):
        self.node.create('v', 'replicas=1')
        self.assertEqual(self.contract_line().split(), 'contract strong: 1 replica, min-replicas 1, read primary, failover 2s, replace 10m'.split())
        words = ['size=777G', 'cache=write-through+update', 'grace=17s', 'isolate=2pl', 'commit=3pc', 'page-cache=off', 'mount=auto', 'guests=read']
        self.node.run('volume', 'set', 'v', *words, '--yes')
        for word in words:
            self.assertIn(word.replace('=', ' '), self.contract_line())

    def test_mounts_follow_with_their_files_and_locks(self):
        self.node.create('v', 'replicas=1')
        mount = self.node.mount('v')
        with open(f'{mount}/held', 'wb', buffering=0) as held:
            fcntl.flock(held, fcntl.LOCK_EX)
            held.write(b'before ')
            written_back = self.count_local_answers(f'{mount}/log')
            self.assertEqual(self.change(mount, 'cache=write-through+invalidate'), '')
            self.assertGreaterEqual(written_back - self.count_local_answers(f'{mount}/log'), 50)
            self.change(mount, 'access=remote')
            self.change(mount, 'access=cache', 'cache=write-back')
            self.assertGreaterEqual(self.count_local_answers(f'{mount}/log'), 50)
            self.assertNotIn('still goes by', self.node.run('explain', 'v').stdout)
            held.write(b'after')
            with open(self.node.mount('v') + '/held', 'rb') as other:
                self.assertRaises(BlockingIOError, fcntl.flock, other, fcntl.LOCK_EX | fcntl.LOCK_NB)
                self.assertEqual(other.read(), b'before after')

    def test_a_mount_that_stops_caching_returns_its_leases(self):
        for number, setting in enumerate(('access=remote', 'cache=expire(2s)')):
            if number:
                self.node.run('volume', 'delete', 'v', '--yes')
            self.node.create('v', 'replicas=1', 'grace=5m')
            mount = self.node.mount('v')
            with open(f'{mount}/log', 'ab', buffering=0) as log:
                self.count_local_answers(log.name)
                self.change(mount, setting)
                other = self.node.mount('v')
                self.assertEqual(site.read(f'{other}/log'), b'.' * 53)
            for where in mount, other:
                self.node.umount(where)

    def test_a_hoarding_mount_restarts_once(self):
        self.node.create('v', '--contract', 'offline', 'replicas=1')
        mount = self.node.mount('v')
        self.node.run('hoard', 'create', mount)
        self.change(mount, 'cache=write-through+invalidate')
        site.write(f'{mount}/file', b'through')
        self.assertNotIn('still goes by', self.node.run('explain', 'v').stdout)
        self.assertEqual(self.node.mount_status(mount)['restarts'], 1)

    def test_a_mount_that_lags_is_named(self):
        self.node.create('v', 'replicas=1', 'cache=write-through+invalidate')
        mount = self.node.mount('v')
        lag = f'The mount {mount} on n1 still goes by cache=write-through+invalidate. Unmount it, and mount it again.'
        self.assertIn(lag, ' '.join(self.change(mount, 'cache=write-back').split()))
        self.assertIn(lag, ' '.join(self.node.run('explain', mount).stdout.split()))
        laptop = self.machine('laptop').join(self.node, role='client')
        self.change(mount, 'cache=write-through+invalidate')
        own = laptop.mount('v')
        laptop.release_mount(own)
        self.change(mount, 'cache=write-back')
        self.assertIn(f'The mount {own} on this machine still goes by', ' '.join(laptop.run('explain', own).stdout.split()))

    def test_a_stopped_mount_is_named_until_it_follows(self):
        self.node.create('v', 'replicas=1')
        mount = self.node.mount('v')
        self.node.run('volume', 'clients', 'v')
        old = self.node.release_mount(mount)
        signal_all(old, signal.SIGSTOP)
        self.assertIn('still goes by cache=write-back', self.node.json('volume', 'set', 'v', 'cache=write-through+invalidate')['lagging'][0])
        signal_all(old, signal.SIGCONT)
        self.node.await_successor(mount, old)
        until('no mount lags', lambda: 'still goes by' not in self.node.run('explain', 'v').stdout)

    def test_read_only_mount(self):
        self.node.create('v', 'replicas=1')
        site.write(self.node.mount('v') + '/file', b'data')
        mount = self.node.mount('v', '--read-only')
        self.assertEqual(site.read(f'{mount}/file'), b'data')
        with self.assertRaises(OSError) as caught:
            os.unlink(f'{mount}/file')
        self.assertEqual(caught.exception.errno, errno.EROFS)
        self.node.release_mount(mount)
        self.assertIn(f'pactfs mount v {mount} --read-only', self.node.run('umount', mount).stdout)
        self.assertIn('is writable', self.node.run('mount', 'v', self.node.mount('v'), '--read-only', code=1).stderr)


if __name__ == '__main__':
    harness.main()
