#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The commands for volumes that are written on both sides of a partition, in a demo: snapshots, comparison, backups, a full
volume, and a hoarding mount that is cut off."""
import json
import os
import shutil
import subprocess
import time

import demo_test
from harness import volume


class MultiWriter(demo_test.Shown):
    def start(self, *contract):
        words = [word for setting in contract for word in ('--contract', setting)]
        self.other = self.mount + '2'
        return self.demo('--mount', self.mount, *words)

    def at(self, node, *words):
        return self.good(*words, '--home', os.path.join(self.dir, node))

    def until(self, condition):
        deadline = time.monotonic() + demo_test.WRITE_S
        while not condition():
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.05)  # lint: sleep-ok other processes are looked at until they are ready

    def contents(self, top):
        found = {}
        for name in os.listdir(top):
            with open(os.path.join(top, name), encoding='utf-8') as file:
                found[name] = file.read()
        return found

    def backup(self):
        return json.loads(self.at('alpha', 'backup', 'create', 'demo', f'{self.top}/backups', '--json'))

    def test_edge(self):
        self.start('edge', 'size=64M')
        self.write('file', 'first')
        self.write('revived', 'old')
        self.at('alpha', 'snapshot', 'create', 'demo', 'before')
        self.write('file', 'second')
        self.until(lambda: 'before' in self.at('beta', 'snapshot', 'list', 'demo'))
        self.assertEqual(self.contents(f'{self.other}/.snapshots/before'), {'file': 'first', 'revived': 'old'})
        self.at('alpha', 'restore', f'{self.mount}/file', '--at', 'before')
        os.rename(f'{self.mount}/file.before', f'{self.mount}/file')
        self.at('beta', 'snapshot', 'delete', 'demo', 'before')
        self.assertIn('all replicas are the same', self.at('alpha', 'scrub', 'demo'))
        digests = {replica['digest'] for replica in json.loads(self.at('beta', 'agree', 'demo', '--json'))['replicas']}
        self.assertEqual((len(digests), None in digests), (1, False))

        self.demo('cut', '2')  # a file comes back after a backup that lacks it
        os.unlink(f'{self.mount}/revived')
        os.chmod(f'{self.other}/revived', 0o600)
        with open(f'{self.other}/revived', 'r+b') as file:
            os.pwrite(file.fileno(), b'!', 1 << 20)
        self.assertTrue(self.backup()['whole'])
        self.demo('heal')
        self.until(lambda: self.contents(self.mount) == self.contents(self.other))
        self.assertFalse(self.backup()['whole'])
        self.good('backup', 'restore', f'{self.top}/backups', f'{self.top}/restored')
        self.assertEqual(self.contents(f'{self.top}/restored'), self.contents(self.mount))
        self.assertEqual(len(self.contents(self.mount)), 2)

        fill = ['dd', 'if=/dev/urandom', f'of={self.mount}/fill', 'bs=1M', 'count=80']
        self.assertIn(b'No space', subprocess.run(fill, capture_output=True, check=False).stderr)
        self.assertIn('FULL', self.at('alpha', 'volume', 'list'))
        os.unlink(f'{self.mount}/fill')
        self.until(lambda: 'healthy' in self.at('alpha', 'volume', 'list'))

    def test_backup_of_a_directory_that_comes_back(self):
        self.start('edge')
        os.mkdir(f'{self.mount}/revived')
        self.write('revived/removed', 'old')
        self.until(lambda: os.path.exists(f'{self.other}/revived/removed'))
        self.demo('cut', '2')
        shutil.rmtree(f'{self.mount}/revived')
        self.write(f'{self.other}/revived/added', 'new')
        self.assertTrue(self.backup()['whole'])
        self.demo('heal')
        self.until(lambda: os.path.isdir(f'{self.mount}/revived') and self.contents(f'{self.mount}/revived') == {'added': 'new'})
        self.assertFalse(self.backup()['whole'])
        self.good('backup', 'restore', f'{self.top}/backups', f'{self.top}/restored')
        self.assertEqual(self.contents(f'{self.top}/restored/revived'), {'added': 'new'})

    def test_offline(self):
        self.assertIn('cut 2', self.start('offline'))
        self.assertIn('which keeps working', self.demo('cut', '2'))
        self.write(f'{self.other}/file', 'there')
        self.write('file', 'here')
        self.assertEqual(self.contents(self.other), {'file': 'there'})
        self.demo('heal')
        self.until(lambda: len(os.listdir(self.mount)) == 2)
        self.assertEqual(sorted(self.contents(self.mount).values()), ['here', 'there'])


if __name__ == '__main__':
    volume.main()
