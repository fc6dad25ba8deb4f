#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A mirror whose only up-to-date replica is lost: the cause is named, and a rescue lets the older replica go on.
A scrub does not take a replica that is away for damage, and says when it is not complete."""
import json
import os
import shutil
import signal
import subprocess

from harness import cell, site


class Mirror(cell.Mounting):
    def setUp(self):
        super().setUp()
        self.cell_of(3)
        self.uuid = self.good(self.nodes[0], 'volume-create', name='v', contract='preset = mirror\nfailover = 1s\n')['uuid']
        parts = self.wait_for('all take part', self.all_parts)
        self.primary, self.backup, self.witness = parts['primary'], parts['backup'], parts['witness']

    def all_parts(self):
        shown = self.good(self.nodes[0], 'volume-show', volume='v')
        parts = {row['part']: self.nodes[row['node'] - 1] for row in shown['replicas']}
        return shown.get('writes') and set(parts) == {'primary', 'backup', 'witness'} and parts

    def pactfs(self, *words, code=0, says=()):
        done = subprocess.run([cell.PACTFS, *words, '--home', self.witness.home], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=2 * cell.PATIENCE_S, check=False)
        self.assertEqual(done.returncode, code, done.stdout)
        for word in says:
            self.assertIn(word, done.stdout)
        return done.stdout

    @staticmethod
    def write(mount, name):
        with open(os.path.join(mount.where, name), 'w', encoding='utf-8') as file:
            file.write(name)
            file.flush()
            os.fsync(file.fileno())

    def write_after_loss(self, mount):
        """Only a program that starts after the mount has found the loss can make changes."""
        self.wait_for('the mount shows the rescued state', lambda: os.listdir(mount.where) == ['old'])
        site.write(os.path.join(mount.where, 'later'), b'later')

    def strand(self):
        """The backup misses one file; then the primary is gone."""
        mount = self.mount(self.witness)
        self.write(mount, 'old')
        self.pactfs('scrub', 'v', says=['are the same'])
        self.pactfs('volume', 'rescue', 'v', '--yes', code=1, says=['needs no rescue'])
        parts = self.wait_for('all take part', self.all_parts)
        self.primary, self.backup = parts['primary'], parts['backup']
        self.backup.end(signal.SIGKILL)
        self.write(mount, 'new')
        self.primary.end(signal.SIGKILL)
        self.backup.start()
        return mount

    def cause(self, words):
        self.wait_for(words, lambda: words in self.witness.ask('volume-show', volume='v').get('cause', ''))

    def test_disk_lost(self):
        mount = self.strand()
        shutil.rmtree(os.path.join(self.primary.home, 'volumes', self.uuid))
        self.primary.start()
        self.cause(f'{self.primary.name} has lost its replica')
        self.pactfs('volume', 'show', 'v', says=[f'replica on {self.backup.name} lacks the latest changes', 'rescue v'])
        for words in (['status'], ['volume', 'list']):
            self.wait_for('it is not called healthy', lambda: 'CALLS WAIT' in self.pactfs(*words))
        self.pactfs('leave', self.primary.name, '--yes', code=1, says=['lacks the latest changes', 'rescue v'])
        self.pactfs('volume', 'rescue', 'v', '--node', self.witness.name, '--yes', code=1, says=['no complete replica'])
        self.pactfs('volume', 'rescue', 'v', '--yes', says=[f'only on {self.primary.name}, will be lost', 'witness on'])
        self.assertEqual(os.listdir(mount.where), ['old'])
        self.write_after_loss(mount)
        self.assertIs(self.wait_for('all take part', self.all_parts)['witness'], self.witness)
        self.pactfs('scrub', 'v', says=['are the same'])

    def test_lost_replica_returns(self):
        """It has more than the rescued one had, and is overwritten all the same."""
        mount = self.strand()
        self.cause(f'{self.primary.name} is unreachable')
        self.wait_for('the registry takes the rescue', lambda: self.witness.ask(
            'volume-rescue', volume='v', view=self.good(self.witness, 'volume-show', volume='v')['view']['number'])['ok'])
        self.write_after_loss(mount)
        self.primary.start()
        self.wait_for('all take part', self.all_parts)
        self.pactfs('scrub', 'v', says=['are the same'])
        self.backup.end(signal.SIGKILL)
        self.assertEqual(sorted(os.listdir(mount.where)), ['later', 'old'])

    def test_scrub(self):
        self.pactfs('volume', 'set', 'v', 'snapshots=daily*7')  # the replicas restart, one after another
        self.pactfs('scrub', 'v', says=['are the same'])
        self.backup.end(signal.SIGKILL)
        said = self.pactfs('scrub', 'v', '--json', code=1, says=['does not answer'])
        found = json.JSONDecoder().raw_decode(said[said.index('{'):])[0]
        self.assertEqual((found['problems'], found['complete']), (0, False))
        self.assertIn(self.backup.number, [row['node'] for row in found['undone']])


if __name__ == '__main__':
    cell.main(verbosity=2)
