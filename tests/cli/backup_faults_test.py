#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Backups in damaged, full and shared targets: exit code 0 means complete, for pactfs and for unpack.py."""
import glob
import importlib.util
import json
import os
import random
import subprocess
import sys

from harness import volume
from backup_test import read, tree, write

MIB = 1 << 20


def flip(path, offset):
    data = bytearray(read(path))
    data[offset] ^= 1
    write(path, data)


class Faults(volume.Case):
    def setUp(self):
        super().setUp()
        self.up()
        self.target = f'{self.top}/backups'
        self.noise = random.Random(1).randbytes
        self.count = 0

    def backup(self, *words):
        return json.loads(self.good('backup', 'create', self.home, self.target, '--json', *words))

    def files(self):
        return sorted(glob.glob(f'{self.target}/*/*.pactfs'))

    def state(self):
        subprocess.run(['sync', '-f', self.mount], check=True)
        return tree(self.mount)

    def tmpfs(self, where, size):
        options = ['-o', f'remount,size={size}'] if os.path.ismount(where) else ['-t', 'tmpfs', '-o', f'size={size}', 'tmpfs']
        os.makedirs(where, exist_ok=True)
        subprocess.run(['mount', *options, where], check=True)

    def restored(self, source=None, key=None, complete=True, code=None):
        """Restores with both programs, and yields the directories."""
        commands = [[volume.BINARY, 'backup', 'restore', *(['--key', key] if key else [])]]
        if not key or importlib.util.find_spec('cryptography'):
            commands.append([sys.executable, f'{self.target}/unpack.py'])
        for command in commands:
            self.count += 1
            where = f'{self.top}/restored{self.count}'
            words = [source or os.path.dirname(self.files()[0]), where, *([key] if key and '--key' not in command else [])]
            done = subprocess.run(command + words, capture_output=True, text=True, timeout=volume.TIMEOUT, check=False)
            self.assertEqual(done.returncode == 0, complete, f'{command}: {done.stderr}')
            self.assertIn(code, (None, done.returncode), f'{command}: {done.stderr}')
            self.assertNotIn('Traceback', done.stderr)
            yield where

    def assert_restores(self, expected, **options):
        for where in self.restored(**options):
            self.assertEqual(tree(where), expected)

    def test_damaged_base(self):
        write(f'{self.mount}/large', self.noise(3 * MIB))
        self.backup()
        for step, damage in enumerate((lambda path: os.truncate(path, MIB), lambda path: flip(path, MIB), lambda path: flip(path, 12), os.unlink)):
            base = self.files()[-1]
            write(f'{self.mount}/small', b'%d' % step)
            self.assertFalse(self.backup('--keep', '3')['whole'])
            damage(base)
            self.assertTrue(self.backup('--keep', '3')['whole'])  # although nothing has changed
            self.assert_restores(self.state())

    def test_damaged_increment_brings_back_no_old_data(self):
        write(f'{self.mount}/large', self.noise(3 * MIB))
        write(f'{self.mount}/other', b'intact')
        self.backup()
        with open(f'{self.mount}/large', 'r+b') as file:
            file.write(self.noise(3 * MIB))
        self.backup()
        flip(self.files()[1], 3 * MIB // 2)
        for where in self.restored(complete=False):
            self.assertEqual(sorted(os.listdir(where)), ['large.damaged', 'other'])

    def test_damaged_newest(self):
        for day in (b'monday', b'tuesday', b'wednesday'):
            tuesday = self.state()
            write(f'{self.mount}/file', day)
            self.backup()
        flip(self.files()[2], 20)
        for where in self.restored(complete=False):
            self.assertEqual(tree(where), tuesday)
        self.assertFalse(json.loads(self.good('backup', 'restore', self.target, f'{self.top}/json', '--json', code=4))['ok'])
        self.good('backup', 'restore', self.target, self.mount, '--overwrite', code=1)
        self.assertEqual(read(f'{self.mount}/file'), b'wednesday')
        self.assert_restores(tuesday, source=self.files()[1])
        self.assertEqual(self.backup()['number'], 4)
        self.assert_restores(self.state())

    def test_truncated_newest(self):
        """Its first frame is intact, so it is listed; and the next backup is based on it."""
        states = []
        for day in (b'monday', b'tuesday', b'wednesday'):
            write(f'{self.mount}/file', day)
            states.append(self.state())
            self.backup()
        whole = read(self.files()[2])
        for cut in (2, 1):
            write(self.files()[2], whole)
            os.truncate(self.files()[cut], os.path.getsize(self.files()[cut]) - 10)
            self.assert_restores(states[cut - 1], complete=False, code=4)
            self.assertFalse(any(os.path.exists(where) for where in self.restored(self.files()[2], complete=False, code=1)))
            refused = self.run_pactfs('backup', 'restore', self.target, self.mount, '--overwrite')
            self.assertEqual((refused.returncode, read(f'{self.mount}/file')), (1, b'wednesday'))
            self.assertIn(f'name its file: {self.files()[cut - 1]}', refused.stderr)

    def test_list_finds_a_truncated_backup(self):
        for step in range(3):
            write(f'{self.mount}/file{step}', self.noise(MIB))
            self.backup()
        self.good('backup', 'list', self.target)
        os.truncate(self.files()[1], MIB // 2)
        done = subprocess.run([volume.BINARY, 'backup', 'list', self.target, '--json'], capture_output=True, text=True, check=False)
        self.assertEqual((done.returncode, [one['unusable'] for one in json.loads(done.stdout)['backups']]), (4, [False, True, True]))
        self.assertIn('is truncated', done.stderr)

    def test_owners_and_attributes_belong_to_a_restore(self):
        write(f'{self.mount}/file', b'text')
        os.chown(f'{self.mount}/file', 1234, 1234)
        os.setxattr(f'{self.mount}/file', 'trusted.note', b'1')
        self.backup()
        for lacking in 'chown', 'sys_admin':
            for number, command in enumerate(([volume.BINARY, 'backup', 'restore'], [sys.executable, f'{self.target}/unpack.py'])):
                where = f'{self.top}/{lacking}{number}'
                done = subprocess.run(['setpriv', f'--bounding-set=-{lacking}', *command, self.target, where], capture_output=True, check=False)
                self.assertEqual((done.returncode, read(f'{where}/file')), (1, b'text'), done.stderr)

    def test_unpack_prints_names_as_text(self):
        write(f'{self.mount}/a\x1b[2J', b'text')
        self.backup()
        command = [sys.executable, f'{self.target}/unpack.py', self.target, f'{self.top}/twice']
        subprocess.run(command, check=True)
        self.assertIn(b'a\\x1b[2J', subprocess.run(command, capture_output=True, check=False).stderr)

    def test_salvage_takes_no_name_of_the_backup(self):
        write(f'{self.mount}/large', self.noise(3 * MIB))
        write(f'{self.mount}/large.damaged', b'a file')
        os.link(f'{self.mount}/large.damaged', f'{self.mount}/large.damaged.2')
        self.backup()
        flip(self.files()[0], 3 * MIB // 2)
        for where in self.restored(complete=False):
            self.assertEqual({name: os.path.getsize(f'{where}/{name}') for name in os.listdir(where)},
                             {'large.damaged': 6, 'large.damaged.2': 6, 'large.damaged.3': 3 * MIB})

    def test_first_backup_does_not_fit(self):
        self.tmpfs(self.target, '1m')
        write(f'{self.mount}/large', self.noise(2 * MIB))
        self.assertNotIn('earlier', self.bad('backup', 'create', self.home, self.target, says=['full', 'larger target']))

    def test_restore_into_a_quota(self):
        write(f'{self.mount}/large', self.noise(3 * MIB))
        self.backup()
        os.mkdir(f'{self.mount}/limited')
        self.good('quota', 'set', f'{self.mount}/limited', '1M')
        done = self.run_pactfs('backup', 'restore', self.target, f'{self.mount}/limited')
        self.assertEqual(done.returncode, 1)
        self.assertIn('a quota is used up', done.stderr)

    def test_unpack_resumes(self):
        os.mkdir(f'{self.mount}/d')
        for name in 'abc':
            write(f'{self.mount}/d/{name}', self.noise(MIB))
        os.link(f'{self.mount}/d/a', f'{self.mount}/link')
        expected, disk = self.state(), f'{self.top}/disk'
        self.backup()

        def unpack(name):
            return subprocess.run([sys.executable, f'{self.target}/unpack.py', self.target, f'{disk}/{name}'], capture_output=True, check=False).returncode
        for name, size in (('untouched', '2500k'), ('edited', '4500k')):
            self.tmpfs(disk, size)
            self.assertEqual(unpack(name), 1)
        write(f'{disk}/untouched/d/.pactfs-restore-99999999', b'of a killed run')
        write(f'{disk}/edited/d/b', b'mine')
        self.tmpfs(disk, '8m')
        self.assertEqual((unpack('untouched'), tree(f'{disk}/untouched')), (0, expected))
        self.assertEqual((unpack('edited'), read(f'{disk}/edited/d/b')), (1, b'mine'))
        self.assertEqual(unpack('untouched'), 1)  # it is finished, so its files are left alone

    def test_draft_of_a_killed_restore_that_is_not_reaped_yet(self):
        for name in 'abc':
            write(f'{self.mount}/{name}', self.noise(MIB))
        expected, disk = self.state(), f'{self.top}/disk'
        self.backup()
        with subprocess.Popen(['true']) as zombie:
            os.waitid(os.P_PID, zombie.pid, os.WEXITED | os.WNOWAIT)
            for name, words in ('a', [volume.BINARY, 'backup', 'restore']), ('b', [sys.executable, f'{self.target}/unpack.py']):
                words += [self.target, f'{disk}/{name}']
                self.tmpfs(disk, {'a': '2500k', 'b': '5500k'}[name])
                self.assertEqual(subprocess.run(words, capture_output=True, check=False).returncode, 1)
                write(f'{disk}/{name}/.pactfs-restore-{zombie.pid}', b'half')
                self.tmpfs(disk, '8m')
                subprocess.run(words, capture_output=True, check=True)
                self.assertEqual(tree(f'{disk}/{name}'), expected)

    def test_cut_between_frames(self):
        write(f'{self.mount}/file', self.noise(2 * MIB))
        self.backup()
        whole = read(self.files()[0])
        cut = whole[:int.from_bytes(whole[-16:-8], 'little')]
        for number, data in enumerate((cut, whole + whole)):
            done = subprocess.run([volume.BINARY, 'backup', 'restore', '-', f'{self.top}/pipe{number}'], input=data, capture_output=True, check=False)
            self.assertEqual(done.returncode, 1)
        write(self.files()[0], cut)
        for where in self.restored(complete=False):
            self.assertFalse(os.path.exists(where + '/file'))

    def test_file_that_does_not_open_with_the_key(self):
        key, other = f'{self.top}/key', f'{self.top}/other'
        write(key, self.noise(32))
        write(other, self.noise(32))
        for offset in (45, 22):
            self.backup('--key', key)
            flip(self.files()[-1], offset)
        self.good('backup', 'verify', self.target, '--key', key, code=4)
        self.bad('backup', 'create', self.home, self.target, '--key', other, says=['another key'])
        write(f'{self.mount}/file', b'x')
        self.backup('--key', key)
        self.assert_restores(self.state(), key=key)
        self.bad('backup', 'create', self.home, self.target, '--encrypt', says=['passphrase'], start_new_session=True)

    def test_restore_onto_a_full_disk(self):
        os.mkdir(f'{self.mount}/d')
        for name in 'abc':
            write(f'{self.mount}/d/{name}', self.noise(MIB))
        os.link(f'{self.mount}/d/a', f'{self.mount}/link')
        expected, disk = self.state(), f'{self.top}/disk'
        self.backup()
        self.tmpfs(disk, '2500k')
        self.assertNotEqual(subprocess.run([sys.executable, f'{self.target}/unpack.py', self.target, f'{disk}/u'], capture_output=True).returncode, 0)
        self.assertEqual(len(glob.glob(f'{disk}/u/**/?', recursive=True)), 3)  # d, and two of its files
        subprocess.run(['rm', '-r', f'{disk}/u'], check=True)
        self.good('backup', 'restore', self.target, f'{disk}/r', code=1)
        self.assertFalse(os.path.exists(f'{disk}/r/d/c'))
        self.tmpfs(disk, '8m')
        self.good('backup', 'restore', self.target, f'{disk}/r')
        self.assertEqual(tree(f'{disk}/r'), expected)

    def test_no_space_for_a_second_full_backup(self):
        self.tmpfs(self.target, '7m')
        write(f'{self.mount}/large', self.noise(4 * MIB))
        states = []
        for night in range(9):
            with open(f'{self.mount}/large', 'r+b') as file:
                file.write(self.noise(MIB // 2))
            write(f'{self.mount}/{night}', self.noise(5000))
            os.truncate(f'{self.mount}/0', 5000 - night)
            states.append(self.state())
            self.backup('--keep', '2')
        self.assert_restores(states[-1])
        self.assert_restores(states[-2], source=self.files()[-2])
        write(f'{self.mount}/more', self.noise(4 * MIB))
        self.assertNotIn('--keep', self.bad('backup', 'create', self.home, self.target, '--keep', '1', says=['full']))
        self.assert_restores(states[-1])

    def test_paths_of_any_length(self):
        fd = os.open(self.mount, os.O_RDONLY)
        for _ in range(20):
            os.mkdir('d' * 250, dir_fd=fd)
            fd, above = os.open('d' * 250, os.O_RDONLY, dir_fd=fd), fd
            os.close(above)
        os.symlink('bottom', 'link', dir_fd=fd)
        os.close(fd)
        self.backup()
        for where in self.restored():
            self.assertEqual(subprocess.check_output(['find', where, '-type', 'l', '-printf', '%d %l']), b'21 bottom')

    def test_no_link_is_followed(self):
        outside, state = f'{self.top}/outside', f'{self.top}/state'
        os.mkdir(outside)
        write(f'{outside}/file', b'precious')
        before = tree(outside)
        self.backup()
        folder = os.path.dirname(self.files()[0])
        for path in (f'{self.target}/unpack.py', f'{folder}/verified', f'{folder}/verified.part', f'{state}.new'):
            if os.path.exists(path):
                os.unlink(path)
            os.symlink(f'{outside}/file', path)
        self.backup('--full')
        subprocess.run([volume.BINARY, 'backup', 'create', self.home, '-', '--state', state], capture_output=True, check=True)
        self.assert_restores(self.state())
        os.unlink(f'{folder}/lock')
        os.symlink(f'{outside}/made', f'{folder}/lock')
        self.bad('backup', 'create', self.home, self.target, says=['symbolic link'])
        os.rename(folder, f'{self.top}/moved')
        os.symlink(outside, folder)
        self.bad('backup', 'create', self.home, self.target, says=['symbolic link'])
        os.symlink(outside, f'{self.top}/planted')
        os.lchown(f'{self.top}/planted', 4321, 4321)
        self.bad('backup', 'create', self.home, f'{self.top}/planted/backups', says=['symbolic link'])
        self.bad('backup', 'restore', f'{self.top}/moved', f'{self.top}/planted', says=['symbolic link'])
        self.assertEqual(tree(outside), before)
        os.lchown(f'{self.top}/planted', 0, 0)
        self.good('backup', 'create', self.home, f'{self.top}/planted/backups')


if __name__ == '__main__':
    if os.geteuid() != 0:
        print('owners and mounts need root')
        sys.exit(77)
    volume.main()
