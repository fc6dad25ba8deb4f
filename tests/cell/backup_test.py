#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Backups of a cell's volume, while it is written, while another copy takes over, and into another cell."""
import glob
import json
import os
import random
import signal
import subprocess

from harness import cell
import rescue_test
from harness.cell import Mounting, Writer
from versions_test import tree

PACTFS = os.environ['PACTFS']


class Backups:
    def pactfs(self, *words, code=0):
        done = subprocess.run([PACTFS, 'backup', *words], capture_output=True, text=True, timeout=cell.PATIENCE_S, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr


class Backup(Backups, Mounting):
    def test_cell(self):
        self.cell_of(3)
        self.volume('v')
        target, home = os.path.join(self.top, 'backups'), self.nodes[0].home
        self.move('v', self.nodes[1].number)
        where = self.mount(self.nodes[0]).where
        with open(f'{where}/large', 'wb') as file:
            file.write(os.urandom(3 << 20))
        os.makedirs(f'{where}/d/e')
        for i in range(300):
            with open(f'{where}/d/{i}', 'wb') as file:
                file.write(b'%d' % i)
        expected = tree(where)
        writer = Writer(where)
        writer.start()
        try:
            self.wait_for('files', lambda: len(writer.acknowledged) > 5)
            known = list(writer.acknowledged)
            self.assertIn('everything', self.pactfs('create', 'v', target, '--home', home))
        finally:
            writer.ended.set()
            writer.join(cell.PATIENCE_S)
        self.pactfs('restore', target, f'{self.top}/first')
        restored = tree(f'{self.top}/first')
        self.assertLessEqual(set(known), set(restored))
        self.assertEqual({path: restored[path] for path in expected if path != '.'}, {path: expected[path] for path in expected if path != '.'})
        with open(f'{where}/large', 'r+b') as file:
            file.seek(1 << 20)
            file.write(b'changed')
        os.rename(f'{where}/d', f'{where}/f')
        expected = tree(where)
        self.nodes[1].end(signal.SIGKILL)
        made = json.loads(self.pactfs('create', 'v', target, '--home', home, '--json'))
        self.assertEqual((made['number'], made['whole']), (2, False))
        self.assertLess(made['bytes'], 160 << 10)  # one block of the large file, and what the writer wrote last
        self.pactfs('restore', target, f'{self.top}/second')
        self.assertEqual(tree(f'{self.top}/second'), expected)
        self.assertIn('itself', self.pactfs('create', 'v', f'{where}/backups', '--home', home, code=1))
        self.assertIn("'none'", self.pactfs('create', 'none', target, '--home', home, code=1))

    def test_snapshot(self):
        """A backup of a snapshot goes on when another copy takes over, whatever programs have changed; one of the volume as it is does not."""
        self.cell_of(3)
        self.volume('v', 'failover = 1s\n')
        where = self.mount(self.nodes[0]).where
        with open(f'{where}/large', 'wb') as file:
            file.write(random.Random(5).randbytes(30 << 20))
        os.sync()
        expected = tree(where)
        subprocess.run([PACTFS, 'snapshot', 'create', 'v', 'then', '--home', self.nodes[0].home], check=True, stdout=subprocess.DEVNULL)

        def lose_primary(*words):
            """To standard output, which nobody reads until the volume is another, and served by another copy."""
            node = self.nodes[self.good(self.nodes[0], 'volume-show', volume='v')['view']['primary'] - 1]
            with subprocess.Popen([PACTFS, 'backup', 'create', 'v', '-', '--home', self.nodes[0].home, *words], stdout=subprocess.PIPE, stderr=subprocess.PIPE) as child:
                begun = os.read(child.stdout.fileno(), 1 << 20)
                with open(f'{where}/large', 'r+b') as file:
                    file.write(os.urandom(30 << 20))
                    os.fsync(file.fileno())
                node.end(signal.SIGKILL)
                out, err = child.communicate(timeout=cell.PATIENCE_S)
            node.start()
            self.wait_for('three members', lambda: len(self.members('v')) == 3)
            return child.returncode, begun + out, err
        code, _, err = lose_primary()
        self.assertEqual((code, b'--at' in err), (1, True), err)
        code, out, err = lose_primary('--at', 'then')
        self.assertEqual(code, 0, err)
        subprocess.run([PACTFS, 'backup', 'restore', '-', f'{self.top}/restored'], input=out, check=True, stdout=subprocess.DEVNULL)
        self.assertEqual(tree(f'{self.top}/restored'), expected)
        self.assertIn('neither a snapshot', self.pactfs('create', 'v', f'{self.top}/backups', '--at', 'never', '--home', self.nodes[0].home, code=2))

    def test_older_state(self):
        """It does not take the place of a newer one."""
        node = self.first('only')
        self.volume('v', 'least = 1\n', replicas=2)
        where, target, state = self.mount(node).where, f'{self.top}/backups', f'{self.top}/state'
        for name in ('old', 'new'):
            with open(f'{where}/{name}', 'wb') as file:
                os.fsync(file.fileno())
            subprocess.run([PACTFS, 'snapshot', 'create', 'v', name, '--home', node.home], check=True, stdout=subprocess.DEVNULL)
            self.pactfs('create', 'v', target, '--home', node.home, '--at', name)
        self.assertIn('nothing has changed', self.pactfs('create', 'v', target, '--home', node.home, '--at', 'new'))
        for words in (('--keep', '1'), ('--full',), ()):
            self.assertIn('another target', self.pactfs('create', 'v', target, '--home', node.home, '--at', 'old', *words, code=1))
        self.pactfs('restore', target, f'{self.top}/restored')
        self.assertEqual(sorted(os.listdir(f'{self.top}/restored')), ['new', 'old'])
        self.pactfs('create', 'v', f'{self.top}/other', '--home', node.home, '--at', 'old')
        subprocess.run([PACTFS, 'backup', 'create', 'v', '-', '--home', node.home, '--state', state], check=True, capture_output=True)
        self.assertIn('another --state file', self.pactfs('create', 'v', '-', '--home', node.home, '--state', state, '--at', 'old', code=1))

    def test_other_cell(self):
        """The target is a volume of another cell, whose only node dies and comes back meanwhile."""
        far = self.first('far')
        self.volume('kept', 'least = 1\n', replicas=2)
        near = self.first('near')
        self.volume('v', 'least = 1\n', replicas=2, node=near)
        where, target = self.mount(near).where, os.path.join(self.mount(far, 'kept').where, 'backups')
        with open(f'{where}/large', 'wb') as file:
            file.write(random.Random(3).randbytes(24 << 20))
        with subprocess.Popen([PACTFS, 'backup', 'create', 'v', target, '--home', near.home], stdout=subprocess.DEVNULL) as child:
            self.wait_for('half a backup', lambda: glob.glob(f'{target}/*/*.part') or child.poll() is not None)
            self.assertIsNone(child.poll())
            far.end(signal.SIGKILL)
            far.start()
            self.assertEqual(child.wait(cell.PATIENCE_S), 0)
        with open(f'{where}/small', 'wb') as file:
            file.write(b'small')
        self.assertIn('what has changed', self.pactfs('create', 'v', target, '--home', near.home))
        self.assertIn('sound: 2 backups', self.pactfs('verify', target))
        self.pactfs('restore', target, f'{self.top}/restored')
        self.assertEqual(tree(f'{self.top}/restored'), tree(where))


class Rescued(Backups, rescue_test.Rescue):
    """The last backup has changes that the volume has lost."""
    test_disk_lost = test_cut_off = None

    def write(self, mount, name):
        super().write(mount, name)
        if name != 'second':
            return
        with open(f'{mount.where}/first', 'w', encoding='utf-8') as file:
            file.write('to be lost')
        self.assertIn('everything', self.pactfs('create', 'v', f'{self.top}/backups', '--home', mount.home))

    def test_older_copy_goes_on(self):
        _, _, killed = self.left_alone()
        self.rescue(killed, '--yes')
        self.wait_for('it serves', lambda: self.serves(killed))
        where = self.mount(killed).where
        self.write(self.mounts[-1], 'third')
        self.assertIn('everything', self.pactfs('create', 'v', f'{self.top}/backups', '--home', killed.home))
        self.pactfs('restore', f'{self.top}/backups', f'{self.top}/restored')
        self.assertEqual(tree(f'{self.top}/restored'), tree(where))
        self.write(self.mounts[-1], 'fourth')
        self.assertIn('what has changed', self.pactfs('create', 'v', f'{self.top}/backups', '--home', killed.home))


if __name__ == '__main__':
    cell.main()
