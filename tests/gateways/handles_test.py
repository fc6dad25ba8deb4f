#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Handles of a cell's volume: good after a remount, on every machine; and nobody's way past a closed directory."""
import errno
import json
import os
import subprocess
import sys
import time

TESTS = os.path.join(os.path.dirname(os.path.abspath(__file__)), '..')
sys.path[:0] = [os.path.join(TESTS, 'tools')]
from harness import cell  # noqa: E402
import handles  # noqa: E402

FOLDERS, FILES = 10, 1000 if os.environ.get('PACTFS_SOAK') else 100


class Handles(cell.Mounting):
    def setUp(self):
        super().setUp()
        self.cell_of(2)
        self.volume('v', 'least = 1\n', replicas=2)

    def root(self, where):
        root = os.open(where, os.O_RDONLY)
        self.addCleanup(os.close, root)
        return root

    def test_all_mounts(self):
        """After a remount and on another node."""
        first, taken = self.mount(self.nodes[0], name='first'), {}
        for folder in range(FOLDERS):
            os.mkdir(f'{first.where}/{folder}')
            for name in range(FILES):
                path = f'{folder}/{name}'
                with open(f'{first.where}/{path}', 'w', encoding='ascii') as file:
                    file.write(path)
                taken[path] = handles.take(f'{first.where}/{path}')
        self.assertEqual(first.end(), 0)
        for where in (self.mount(self.nodes[0], name='again').where, self.mount(self.nodes[1], name='other').where):
            root = self.root(where)
            for path, handle in taken.items():
                self.assertEqual(handles.read(root, handle).decode(), path)
            self.assertEqual(handles.take(f'{where}/7/7'), taken['7/7'])

    def test_closed_directory(self):
        """Who is bound to a user gets nowhere by number where no path leads."""
        here = self.mount(self.nodes[0]).where
        home = os.path.join(self.top, 'guest')
        self.tool('join', home, self.invite('client', uid=1234), '-', 'guest')
        guest = cell.Mount(home, 'v', os.path.join(self.top, 'guest-mount'))
        self.mounts.append(guest)
        self.assertTrue(guest.ready.get('ok'), guest.ready)
        os.mkdir(f'{here}/closed', 0o700)
        with open(f'{here}/closed/file', 'w', encoding='ascii') as file:
            os.fchmod(file.fileno(), 0o644)
        with self.assertRaises(PermissionError):
            os.stat(f'{guest.where}/closed/file')
        with self.assertRaises(OSError) as refused:
            handles.read(self.root(guest.where), handles.take(f'{here}/closed/file'))
        self.assertEqual(refused.exception.errno, errno.ESTALE)

    def test_kept_names(self):
        """A directory that has another number on another machine is found though the kernel has just kept its name."""
        here, other = (self.mount(node).where for node in self.nodes)
        taken = {}
        for i in range(3):
            os.makedirs(f'{here}/{i}/one/dir/in')
            os.mkdir(f'{here}/{i}/two')
            os.listdir(f'{here}/{i}/one/dir/in')
            os.rename(f'{other}/{i}/one/dir', f'{other}/{i}/two/dir')
            taken[f'{other}/{i}/two/dir'] = handles.take(f'{here}/{i}/two/dir')
            self.assertNotEqual(taken[f'{other}/{i}/two/dir'], handles.take(f'{other}/{i}/two/dir'))
        time.sleep(2.5)  # lint: sleep-ok names that others have changed rest for so long
        root = self.root(other)
        for path, handle in taken.items():
            for _ in range(3):
                os.listdir(os.path.dirname(path))
                os.stat(path)
            self.assertEqual(handles.path(root, handle), path)

    def test_exports(self):
        """The line for /etc/exports names the place where the volume is mounted, as exports(5) writes it."""
        def shown():
            text = self.run_pactfs('volume', 'show', 'v', '--json', '--home', self.nodes[0].home)
            answer = json.loads(text)
            return answer['exports'], f"CLIENTS(rw,no_subtree_check,fsid={answer['uuid']})"
        line, how = shown()
        self.assertEqual(line, f'DIR {how}')
        mount = self.mount(self.nodes[0], name='with space')
        self.addCleanup(mount.end)  # in good order: nobody unmounts a path with a blank otherwise
        line, how = shown()
        self.assertEqual(line, f'{self.top}/with\\040space {how}')
        self.assertIn(line, self.run_pactfs('volume', 'show', 'v', '--home', self.nodes[0].home))

    def run_pactfs(self, *words):
        done = subprocess.run([cell.PACTFS, *words], stdout=subprocess.PIPE, text=True, timeout=cell.PATIENCE_S, check=True)
        return done.stdout


if __name__ == '__main__':
    cell.main(verbosity=2)
