#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""With session semantics, what a shell has written is kept, although shells ignore the result of close."""
import errno
import os
import resource
import subprocess

import harness
from harness import PATIENCE_S, site


class Losses(site.Case):
    def setUp(self):
        super().setUp()
        self.node = self.machine('n1').init()

    def twins(self, conflict):
        self.node.run('volume', 'create', conflict, 'replicas=2', 'share=session', f'conflict={conflict}')
        return self.node.mount(conflict), self.node.mount(conflict)

    def shell(self, script, a, b):
        subprocess.run(['bash', '-ec', script], env=dict(os.environ, A=a, B=b), timeout=2 * PATIENCE_S, check=True)

    def test_refused_changes_are_kept(self):
        for conflict, other in ('abort', 'echo theirs >> "$B/log"'), ('ignore', 'rm "$B/log"'):
            with self.subTest(conflict):
                self.shell(f': > "$A/log"; {{ echo mine; {other}; }} >> "$A/log"', *self.twins(conflict))
                kept, = (name.split('.')[1] for name in os.listdir(f'{self.node.home}/unsent') if name.endswith('.kept'))
                self.assertRegex(self.node.run('unsent', 'list').stdout, f'(?s)changed by another machine.*{kept}')
                self.node.run('unsent', 'recover', kept, self.path(conflict + '.out'))
                self.assertEqual([site.read(one.path) for one in os.scandir(self.path(conflict + '.out', 'files'))], [b'mine\n'])

    def test_many_conflict_copies_are_kept_and_listed(self):
        a, b = self.twins('keep-both')
        self.shell('mkdir "$A/d"; : > "$A/d/log"; for i in {1..40}; do { echo a$i; echo b$i >> "$B/d/log"; } >> "$A/d/log"; done', a, b)
        names = os.listdir(f'{b}/d')
        self.assertEqual(len({line for name in names for line in site.read(f'{b}/d/{name}').split()}), 80)
        self.assertEqual({one['path'] for one in self.node.json('conflict', 'list', a)['conflicts']}, {f'/d/{name}' for name in names if name != 'log'})
        self.assertIn('remove or rename the copy', self.node.run('conflict', 'forget', a, code=1).stderr)

    def test_one_client_does_not_take_all_transactions(self):
        a, b = self.twins('abort')
        resource.setrlimit(resource.RLIMIT_NOFILE, (2048, 4096))
        with self.assertRaises(OSError) as refusal:
            for count in range(1100):
                fd = os.open(f'{a}/{count}', os.O_WRONLY | os.O_CREAT)
                self.addCleanup(os.close, fd)
                os.write(fd, b'x')
        self.assertEqual((count, refusal.exception.errno), (1024, errno.ENOBUFS))
        with open(f'{b}/other', 'wb') as other:
            other.write(b'written')
        self.assertEqual(os.path.getsize(f'{a}/other'), 7)


if __name__ == '__main__':
    harness.main()
