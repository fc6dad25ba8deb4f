#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Root writes through no symbolic link that another user has placed."""
import os
import sys
from unittest import mock

from harness import volume
from backup_test import read, write

USER = 4321


class Links(volume.Case):
    def setUp(self):
        super().setUp()
        self.outside = f'{self.top}/outside'
        write(self.outside, b'precious')

    def plant(self, path, owner=USER):
        if os.path.lexists(path):
            os.unlink(path)
        os.symlink(self.outside, path)
        os.lchown(path, owner, owner)

    def test_home_of_another_user(self):
        """A backup starts a volume that does not run."""
        self.up()
        self.down()
        backup = ('backup', 'create', self.home, f'{self.top}/backups')
        for path in self.home, f'{self.home}/volume', self.top:
            os.chown(path, USER, USER)
            self.bad(*backup, says=[f'{path} belongs to user {USER}', 'sudo -u'])
            with mock.patch.dict(os.environ, SUDO_UID=str(USER)):
                self.good(*backup)
            os.chown(path, 0, 0)
        os.chmod(self.top, 0o777)
        self.bad(*backup, says=[f'other users can write to {self.top},'])
        os.chmod(self.top, 0o1777)
        os.chmod(self.home, 0o1777)
        self.plant(f'{self.home}/log')
        self.bad(*backup, says=[f'log belongs to user {USER}'])
        self.assertEqual(read(self.outside), b'precious')
        os.unlink(f'{self.home}/log')
        self.good(*backup)
        self.assertEqual(os.stat(self.home).st_mode & 0o022, 0)

    def test_link_to_a_new_home(self):
        self.outside = f'{self.top}/empty'
        os.mkdir(self.outside)
        self.plant(f'{self.top}/link')
        for words in ('up', '--mount', f'{self.top}/mount'), ('init', '--no-start', '--listen', '127.0.0.1:4700'):
            self.bad(*words, f'{self.top}/link', says=['a symbolic link is in the way'])
        self.assertEqual(os.listdir(self.outside), [])

    def test_a_refused_default_home_leaves_nothing(self):
        login = f'{self.top}/ann'
        os.mkdir(login)
        os.chown(login, USER, USER)
        with mock.patch.dict(os.environ, HOME=login, XDG_DATA_HOME='', PACTFS_HOME=''):
            for words in ('up', '--mount', f'{self.top}/mount'), ('init', '--no-start', '--listen', '127.0.0.1:4700'), ('demo', '--mount', f'{self.top}/mount'):
                self.bad(*words, says=[f'{login} belongs to user {USER}'])
                self.assertEqual(os.listdir(login), [])

    def test_output_file(self):
        record = ['record', self.top, '--workload', 'register', '--operations', '5', '--output']
        self.plant(f'{self.top}/history')
        self.assertIn('symbolic link', self.run_pactfs(*record, f'{self.top}/history').stderr)
        self.assertEqual(read(self.outside), b'precious')
        self.assertIn('{', self.good(*record, '/dev/stdout'))
        self.plant(f'{self.top}/history', owner=0)
        self.good(*record, f'{self.top}/history')
        self.assertIn(b'{', read(self.outside))


if __name__ == '__main__':
    if os.geteuid() != 0:
        print('links of other users need root')
        sys.exit(77)
    volume.main()
