#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""In one cell: refusals name the contract as their cause, and mounts get the flags that they must or were asked to have."""
import json
import os
import shutil
import subprocess
import unittest.mock

from harness import volume

UNTRUSTED = os.ST_NOSUID | os.ST_NODEV


def flags(where):
    return os.statvfs(where).f_flag & (UNTRUSTED | os.ST_NOEXEC)


class Demo(volume.Case):
    def setUp(self):
        super().setUp()
        if not shutil.which('etcd'):
            self.skipTest('etcd is not installed')
        self.enterContext(unittest.mock.patch.dict(os.environ, PACTFS_CELLS=self.top + '/cells', PACTFS_WAYS='kept'))
        self.dir = self.top + '/demo'
        self.alpha = ('--home', self.dir + '/alpha')
        self.addCleanup(self.run_pactfs, 'demo', 'down', '--dir', self.dir)

    def start(self, nodes):
        self.good('demo', '--dir', self.dir, '--mount', self.mount, '--nodes', str(nodes))

    def mounted(self, name, home, *words):
        where = f'{self.top}/{name}{len(words)}'
        self.good('mount', name, where, *home, *words)
        self.addCleanup(self.run_pactfs, 'umount', where, '--force', *home)
        return where

    def test_refusals(self):
        self.start(4)
        for preset, scheme in (('edge', 'gossip'), ('calendar', 'bayou'), ('bft', 'byzantine')):
            self.good('volume', 'create', preset, '--contract', preset, *self.alpha)
            where = self.mounted(preset, self.alpha)
            refused = [('quota', 'set', where, '1G'), ('quota', 'set', preset, '1G', '--user', '5'),
                       ('mount', '--at', '1s ago', preset, self.top + '/then'), ('txn', where, '--', 'true'), ('hoard', 'create', preset),
                       ('volume', 'move', preset, 'beta')]
            refused += [('trash', 'list', preset), ('conflict', 'list', preset), ('snapshot', 'create', preset, 'one')] if preset == 'bft' else []
            for command, *words in refused:
                with self.subTest(preset=preset, command=command):
                    said = self.bad(command, *self.alpha, *words, says=[f"'{preset}'", f'(replicate = {scheme})'])
                    self.assertNotRegex(said, 'upgrade|version of PactFS')
        self.bad('txn', *self.alpha, self.mount, self.top + '/edge0', '--', 'true', says=["'edge'", 'several volumes'])

        presets = ['local', 'strong', 'mirror', 'fast-read', 'config', 'offline', 'edge', 'bft', 'calendar', 'vm', 'large']
        self.bad('volume', 'create', 'x', '--contract', 'elephant', *self.alpha, says=presets)
        for text in ('', '\n  # only a comment\n'):
            with open(self.top + '/empty', 'w', encoding='utf-8') as file:
                file.write(text)
            self.bad('volume', 'create', 'x', '--contract', self.top + '/empty', *self.alpha, says=['is empty'])

    def test_mount_flags(self):
        if os.geteuid() != 0:
            self.skipTest('only mounts by root can be suid')
        self.start(3)
        self.assertEqual(flags(self.mount), 0)
        self.assertEqual(flags(self.mounted('demo', self.alpha, '--nosuid', '--noexec')), os.ST_NOSUID | os.ST_NOEXEC)

        guest = ('--home', self.top + '/guest')
        self.good('volume', 'set', 'demo', 'guests=read', *self.alpha)
        self.good('join', json.loads(self.good('invite', '--guest', '--json', *self.alpha))['code'], *guest)
        self.assertEqual(flags(self.mounted('demo', guest)), UNTRUSTED)
        helper, where = self.top + '/mount.pactfs', self.top + '/fstab'
        os.symlink(os.path.abspath(volume.BINARY), helper)
        os.mkdir(where)
        self.addCleanup(self.run_pactfs, 'umount', where, '--force', *guest)
        for options in (f'_netdev,suid,dev,home={guest[1]}', 'remount,ro,suid,dev'):
            subprocess.run([helper, 'demo', where, '-o', options], check=True, timeout=volume.TIMEOUT)
            self.assertEqual(flags(where), UNTRUSTED, options)

    def test_nice_is_kept(self):
        if os.geteuid() != 0 or os.nice(0) != 0:
            self.skipTest('needs root, at the usual priority')
        self.start(3)
        where = self.top + '/nice'
        self.good('mount', 'demo', where, *self.alpha, preexec_fn=lambda: os.nice(5))
        self.addCleanup(self.run_pactfs, 'umount', where, '--force', *self.alpha)
        mounts = json.loads(self.good('status', '--json', *self.alpha))['mounts']
        self.assertEqual([os.getpriority(os.PRIO_PROCESS, one['pid']) for one in mounts if one['dir'] == where], [5])


class Local(volume.Case):
    def test_mount_flags(self):
        self.good('up', self.home, '--mount', self.mount, '--nodev', '--nosuid')
        self.assertEqual(flags(self.mount), UNTRUSTED)
        self.bad('up', self.home, '--noexec', says=['without these flags'])
        self.good('umount', self.home)
        self.good('mount', self.mount, self.home, '--noexec')
        self.assertTrue(flags(self.mount) & os.ST_NOEXEC)


if __name__ == '__main__':
    volume.main()
