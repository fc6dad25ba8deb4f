#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""pactfs join waits for a slow registry, and the third one returns only when any node may fail."""
import json
import os
import pathlib
import shutil
import signal
import subprocess
import unittest.mock

from harness import volume
from harness.processes import free_port


def free_address():
    return f'127.0.0.1:{free_port()}'


class TwoNodes(volume.Case):
    def setUp(self):
        super().setUp()
        if not shutil.which('etcd'):
            self.skipTest('etcd is not installed')
        self.enterContext(unittest.mock.patch.dict(os.environ, PACTFS_CELLS=os.path.join(self.top, 'cells')))
        self.first = self.new_home('a')
        self.good('init', self.first, '--listen', free_address(), '--name', 'a')
        self.good(*self.join_words('b'))

    def new_home(self, name):
        return os.path.join(self.top, name)

    def join_words(self, name):
        code = self.good('invite', '--home', self.first).split()[0]
        return 'join', code, self.new_home(name), '--listen', free_address(), '--name', name


class Join(TwoNodes):
    def etcd_of(self, home):
        node = json.loads(self.good('status', '--json', '--home', home))['pid']
        children = ' '.join(path.read_text() for path in pathlib.Path(f'/proc/{node}/task').glob('*/children')).split()
        etcd, = [int(pid) for pid in children if pathlib.Path(f'/proc/{pid}/comm').read_text() == 'etcd\n']
        return etcd

    def members(self, name):
        nodes = json.loads(self.good('node', 'list', '--json', '--home', os.path.join(self.top, name)))['nodes']
        return sum(node['registry'] for node in nodes)

    def test_third_join_returns_with_three_voting_members(self):
        self.good(*self.join_words('c'))
        self.assertEqual(self.members('c'), 3)

    def test_join_waits_for_a_stalled_registry(self):
        words, etcd = self.join_words('c'), self.etcd_of(self.first)
        os.kill(etcd, signal.SIGSTOP)
        try:
            join = subprocess.Popen([volume.BINARY, *words], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
            self.children.append(join)
            said = join.stderr.readline()
        finally:
            os.kill(etcd, signal.SIGCONT)
        self.assertIn('retrying for', said)
        self.assertEqual(join.wait(volume.TIMEOUT), 0, join.stderr.read())
        self.assertEqual(self.members('c'), 3)


if __name__ == '__main__':
    volume.main()
