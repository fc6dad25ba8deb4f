#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Backups and restores in a cell: they have the state that was asked for, and show nobody more than a mount would."""
import contextlib
import glob
import json
import os
import signal
import stat
import subprocess

from harness import cell
from harness.cell import Mount, Mounting
from snapshots_test import read, write

PACTFS = os.environ['PACTFS']


class Access(Mounting):
    def setUp(self):
        super().setUp()
        self.cell_of(3)
        self.home, self.target = self.nodes[0].home, f'{self.top}/backups'

    def pactfs(self, *words, code=0):
        done = subprocess.run([PACTFS, *words], capture_output=True, text=True, timeout=cell.PATIENCE_S, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def test_bound_user(self):
        bound = f'{self.top}/bound'
        self.tool('join', bound, self.invite('client', uid=4321), '-', 'bound')
        self.volume('v', 'failover = 1s\n')
        self.move('v', self.nodes[1].number)
        here = self.mount(self.nodes[0]).where
        for folder, mode in (('closed', 0o700), ('listable', 0o744), ('open', 0o755)):
            os.makedirs(f'{here}/{folder}/inner')
            write(f'{here}/{folder}/inner/file', f'contents of {folder}'.encode())
            os.chmod(f'{here}/{folder}', mode)
        os.link(f'{here}/open/inner/file', f'{here}/link')
        write(f'{here}/open/large', b'x' * (8 << 20))
        os.sync()
        self.assertIn('2 files or directories', self.pactfs('backup', 'create', 'v', self.target, '--home', bound, code=1))
        self.pactfs('backup', 'restore', self.target, f'{self.top}/restored', code=1)
        found = [os.path.relpath(f'{where}/{name}', f'{self.top}/restored') for where, _, names in os.walk(f'{self.top}/restored') for name in names]
        self.assertEqual(sorted(found), ['link', 'open/inner/file', 'open/large'])

        mount = Mount(bound, 'v', f'{self.top}/theirs')
        self.mounts.append(mount)
        fd = os.open(f'{mount.where}/open/large', os.O_RDONLY)
        self.addCleanup(os.close, fd)
        self.nodes[1].end(signal.SIGKILL)  # the next primary has not seen the file looked up
        self.assertEqual(os.pread(fd, 1, 0), b'x')
        os.chmod(f'{here}/open', 0o700)
        os.sync()
        self.assertRaises(PermissionError, os.pread, fd, 1, 7 << 20)

        for folder in ('closed', 'listable', 'open'):
            os.chmod(f'{here}/{folder}', 0o755)
        os.sync()
        self.pactfs('backup', 'create', 'v', self.target, '--home', bound)
        self.pactfs('backup', 'restore', self.target, f'{self.top}/all')
        self.assertEqual(read(f'{self.top}/all/closed/inner/file'), b'contents of closed')

    def test_bound_user_has_transactions_and_sees_all_volumes(self):
        bound = f'{self.top}/bound'
        self.tool('join', bound, self.invite('client', uid=4321), '-', 'bound')
        self.volume('v')
        for node in self.nodes:
            others = [other.number for other in self.nodes if other is not node]
            self.good(node, 'volume-create', name=f'not-{node.name}', contract='preset = strong\nreplicas = 2\n', replicas=others)
        listed = json.loads(self.pactfs('status', '--json', '--home', bound))['volumes']
        self.assertEqual(sorted(volume['name'] for volume in listed), ['not-a', 'not-b', 'not-c', 'v'])

        here = self.mount(self.nodes[0]).where
        os.chmod(here, 0o777)
        os.mkdir(f'{here}/closed', 0o700)
        write(f'{here}/closed/file', b'secret')
        os.sync()
        mount = Mount(bound, 'v', f'{self.top}/theirs')
        self.mounts.append(mount)
        script = 'cd "$0"; echo long line > a; echo one > a; echo two >> a; touch a; mkdir d; mv a d/b; ln d/b c; chmod 600 c; rm c; cat d/b'
        self.assertEqual(self.pactfs('txn', mount.where, '--home', bound, '--', 'sh', '-ec', script, mount.where), 'one\ntwo\n')
        self.assertEqual((read(f'{here}/d/b'), os.stat(f'{here}/d/b').st_uid), (b'one\ntwo\n', 4321))
        self.assertIn('denied', self.pactfs('txn', mount.where, '--home', bound, '--', 'cat', f'{mount.where}/closed/file', code=1))

    def mount_of_restore(self, *words):
        """Repeats a restore until its mount was seen, and returns the status of the directory above that mount."""
        status = None
        while not status:
            with subprocess.Popen([PACTFS, 'restore', *words], stdout=subprocess.DEVNULL) as child:
                while not status and child.poll() is None:
                    with contextlib.suppress(OSError, ValueError):  # the records of mounts come and go
                        dirs = [json.loads(read(path))['dir'] for path in glob.glob(f'{self.home}/mounts/*[0-9]')]
                        status = next((os.stat(os.path.dirname(one)) for one in dirs if 'pactfs-restore-' in one), None)
            self.assertEqual(child.returncode, 0)
        return status

    def test_earlier_states(self):
        self.volume('v')
        here = self.mount(self.nodes[0]).where
        os.mkdir(f'{here}/d')
        write(f'{here}/d/file', b'then')
        os.sync()
        self.pactfs('snapshot', 'create', 'v', 'then', '--home', self.home)
        write(f'{here}/d/file', b'now')
        self.pactfs('mount', '--at', 'then', 'v', f'{self.top}/then', '--home', self.home)
        try:
            self.assertIn('--at then', self.pactfs('backup', 'create', f'{self.top}/then', self.target, code=1))
        finally:
            self.pactfs('umount', f'{self.top}/then', '--home', self.home)
        self.assertEqual(stat.S_IMODE(self.mount_of_restore(f'{here}/d', '--at', 'then', '--overwrite').st_mode), 0o700)
        self.assertEqual(read(f'{here}/d/file'), b'then')
        self.assertRaises(PermissionError, os.rmdir, f'{here}/d/.snapshots/then')
        self.pactfs('snapshot', 'set', 'v', '--mkdir', 'anywhere', '--home', self.home)
        os.rmdir(f'{here}/d/.snapshots/then')

    def test_omitted_snapshots_are_reported(self):
        self.good(self.nodes[0], 'volume-create', name='v', contract='preset = edge\n')
        write(f'{self.mount(self.nodes[0]).where}/file', b'then')
        backup = ('backup', 'create', 'v', self.target, '--home', self.home)
        self.assertNotIn('snapshots', self.pactfs(*backup))
        self.pactfs('snapshot', 'create', 'v', 'then', '--home', self.home)
        self.assertIn("omits the volume's snapshots", self.pactfs(*backup))
        self.assertNotIn('snapshots', self.pactfs(*backup, '--no-snapshots'))

    def test_replicas_that_answer_alone(self):
        """Their timestamps cannot be compared, so a backup relies only on those of the same replica."""
        self.good(self.nodes[0], 'volume-create', name='v', contract='preset = edge\n')
        here = self.mount(self.nodes[0]).where
        for contents, kind in ((b'first', 'everything'), (b'second', 'what has changed')):
            write(f'{here}/file', contents)
            self.assertIn(kind, self.pactfs('backup', 'create', 'v', self.target, '--home', self.home))
        # While the first replica runs, it answers for one that is still opening.
        self.wait_for('the others have the file', lambda: 'safe to unplug: ' in self.pactfs('volume', 'show', 'v', '--home', self.home))
        self.nodes[0].end(signal.SIGKILL)
        there = self.mount(self.nodes[1]).where  # perhaps only the third node had the change
        self.wait_for('the second node has it', lambda: os.path.exists(f'{there}/file') and read(f'{there}/file') == b'second')
        self.assertIn('everything', self.pactfs('backup', 'create', 'v', self.target, '--home', self.nodes[1].home))
        self.pactfs('backup', 'restore', self.target, f'{self.top}/restored')
        self.assertEqual(read(f'{self.top}/restored/file'), b'second')


if __name__ == '__main__':
    cell.main()
