#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Mounts of one directory of a volume."""
import os
import subprocess

import harness
from harness import PACTFS, PATIENCE_S, site
from harness.processes import is_mounted, text_of


class Subdirectory(site.Case):
    def setUp(self):
        super().setUp()
        self.node = self.machine('n1').init('--cell', 'lab')
        self.node.run('volume', 'create', 'work', 'replicas=2')
        self.whole = self.node.mount('work')
        os.makedirs(f'{self.whole}/projects/a')
        site.write(f'{self.whole}/projects/a/file', b'inside')
        site.write(f'{self.whole}/file', b'outside')

    def assert_nothing_staged(self):
        self.assertNotIn('.staging', text_of('/proc/self/mounts'))
        self.assertEqual([name for name in os.listdir(f'{self.node.home}/mounts') if 'staging' in name], [])

    def test_every_spelling_shows_the_directory(self):
        for source, *words in (['work/projects/a'], ['lab/work/projects/a/'], ['@/work/./projects//a'], ['work', '--subdir', '/projects/a']):
            with self.subTest(source):
                where = self.node.mount(source, *words)
                self.assertEqual(os.listdir(where), ['file'])
                self.assertEqual(site.read(f'{where}/file'), b'inside')
                self.assert_nothing_staged()
                self.node.umount(where)
                self.assertFalse(is_mounted(where))
        os.symlink(PACTFS, self.path('mount.pactfs'))
        for number, (source, more) in enumerate((('lab/work/projects/a', ''), ('work', ',subdir=projects/a'))):
            os.mkdir(where := self.path(f'fstab{number}'))
            self.node.execute([self.path('mount.pactfs'), source, where, '-o', f'ro,home={self.node.home}{more}'])
            self.assertEqual(site.read(f'{where}/file'), b'inside')
            self.assertRaises(OSError, site.write, f'{where}/new', b'')

    def test_a_wrong_path_leaves_no_mount(self):
        os.symlink('projects', f'{self.whole}/link')
        os.utime(self.whole)
        for path, code, says in (('missing', 1, 'does not exist'), ('file', 1, 'a file or a symbolic link'), ('link', 1, 'symbolic link'),
                                 ('link/a', 1, 'symbolic link'), ('projects/../..', 2, "'..'")):
            with self.subTest(path):
                self.assertIn(says, self.node.run('mount', f'work/{path}', self.path('m'), code=code).stderr)
                self.assertFalse(os.path.exists(self.path('m')))
                self.assert_nothing_staged()

    def test_it_follows_a_rename_and_survives_its_process(self):
        where = self.node.mount('work/projects/a')
        os.rename(f'{self.whole}/projects/a', f'{self.whole}/moved')
        os.mkdir(f'{self.whole}/projects/a')
        self.node.crash_mount(where)
        site.write(f'{where}/new', b'after')
        self.assertEqual(site.read(f'{self.whole}/moved/new'), b'after')
        site.write(f'{self.whole}/moved/file', b'changed')
        self.assertEqual(site.read(f'{where}/file'), b'changed')
        self.node.run('txn', where, '--', 'touch', f'{where}/order', code=None)
        self.assertEqual(os.listdir(f'{self.whole}/projects/a'), [])

    def test_a_transaction_fails_unless_its_command_has_ended(self):
        where = self.node.mount('work/projects/a')
        os.rename(f'{self.whole}/projects/a', f'{self.whole}/moved')
        self.assertIn('Mount it again', self.node.run('txn', where, '--', 'touch', f'{where}/order', code=1).stderr)
        self.assertIn(f'{where} is empty in the transaction', self.node.run('txn', self.whole, '--', 'touch', f'{where}/order', code=1).stderr)
        self.node.umount(where)
        script = f'touch {self.whole}/order; umount --force {self.whole}; exec sleep {PATIENCE_S}'
        self.assertIn('rolled back', self.node.run('txn', self.whole, '--', 'sh', '-ec', script, code=1).stderr)
        self.assertEqual(sorted(os.listdir(self.whole)), ['file', 'moved', 'projects'])

    def test_df_shows_the_quota_and_waits_for_no_cell(self):
        self.node.run('quota', 'set', f'{self.whole}/projects/a', '8M')
        where = self.node.mount('work/projects/a')
        space = os.statvfs(where)
        self.assertEqual(space.f_blocks * space.f_frsize, 8 << 20)
        self.node.kill()
        subprocess.run(['df', where], stdout=subprocess.DEVNULL, timeout=PATIENCE_S, check=True)

    def test_commands_mean_the_file_in_the_directory(self):
        where = self.node.mount('work/projects/a')
        self.node.run('snapshot', 'create', 'work', 'before')
        self.node.run('txn', where, '--', 'sh', '-c', f'echo changed > {where}/file')
        self.assertEqual([site.read(f'{self.whole}/{name}') for name in ('file', 'projects/a/file')], [b'outside', b'changed\n'])
        self.node.run('restore', f'{where}/file', '--at', 'before', '--overwrite')
        self.assertEqual(site.read(f'{where}/file'), b'inside')
        self.assertEqual(site.read(self.node.mount('work/projects/a', '--at', 'before') + '/file'), b'inside')


if __name__ == '__main__':
    harness.main()
