#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The upgrade guide's steps give a tree of the previous release this program, with the options that it had.

PACTFS_RELEASED names the release's program; with_release.py builds one from git.
"""
import os
import pathlib
import shutil
import signal
import subprocess
import unittest

import harness
from harness import site, supervisor, until
from harness.processes import PACTFS, text_of

RELEASED = os.environ.get('PACTFS_RELEASED')
GUIDE = pathlib.Path(__file__).parents[2] / 'docs/operate/upgrade.md'


@unittest.skipUnless(RELEASED, 'needs PACTFS_RELEASED')
class Tree(site.Case):
    def setUp(self):
        super().setUp()
        self.tree = pathlib.Path(self.path('the tree'))
        os.mkdir(self.path('bin'))
        self.node = self.machine('n1')
        self.node.program = shutil.copy(RELEASED, self.path('bin/pactfs'))
        self.node.init('--cell', 'lab')
        for name in 'early', 'late':
            self.node.create(name, 'replicas=1', 'mount=auto')

    def upgrade(self):
        """Returns the command that handover names for the tree."""
        until('the tree shows its volumes', (self.tree / 'lab/early').exists)
        site.write(self.tree / 'lab/early/file', b'old')
        os.rename(shutil.copy(PACTFS, self.path('bin/new')), self.node.program)
        self.node.down()
        self.node.up()
        self.node.wait_healthy('early')
        self.assertEqual(site.read(self.tree / 'lab/early/file'), b'old')
        done = self.node.run('handover', '--all', '--home', self.node.home, code=1)
        self.assertIn('lab/early is served by', done.stdout)
        self.assertIn(f'the tree {self.tree} is not upgraded', done.stderr)
        site.write(self.tree / 'lab/late/file', b'it still mounts')
        return done.stderr.partition('run: ')[2].strip()

    def test_mounted_by_a_command(self):
        self.node.run('mount', '--all', self.tree, '--noexec', '--home', self.node.home)
        self.node.shell(self.upgrade())
        self.assertEqual(site.read(self.tree / 'lab/early/file'), b'old')
        self.assertTrue(os.statvfs(self.tree / 'lab/early').f_flag & os.ST_NOEXEC)
        serving = [pid for pid in supervisor.all_processes() if f'\0{self.tree}' in text_of(f'/proc/{pid}/cmdline')]
        self.assertEqual({os.readlink(f'/proc/{pid}/exe') for pid in serving}, {self.node.program})
        self.assertIn(f'the tree {self.tree} is served', self.node.run('handover', '--all', '--home', self.node.home).stdout)

    def test_mounted_by_the_service(self):
        service = supervisor.Child('the service', [self.node.program, 'names', '--home', self.node.home, '--', str(self.tree)], stderr=subprocess.DEVNULL)
        step = self.upgrade()
        self.assertEqual(step, 'systemctl restart pactfs-names')
        self.assertIn(step, GUIDE.read_text())
        self.assertEqual(service.end(signal.SIGTERM), 0)


if __name__ == '__main__':
    harness.main()
