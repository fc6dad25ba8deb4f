#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Getting files out of a backup: listing them, resuming a restore, and a dry run that agrees with the restore."""
import fcntl
import glob
import json
import os
import random
import shutil
import subprocess
import sys

from harness import users, volume
from backup_faults_test import MIB, flip
from backup_test import read, tree, write

USER = 1234


class Saved(volume.Case):
    def setUp(self):
        super().setUp()
        self.up()
        self.target, self.out = f'{self.top}/backups', f'{self.top}/out'
        self.noise = random.Random(1).randbytes
        self.program = [volume.BINARY]

    def backup(self, *words):
        """Returns the state that it has. Reading that changes access times, so it comes first."""
        state = tree(self.mount)
        self.good('backup', 'create', self.home, self.target, *words)
        return state

    def restore(self, *words, code=0, piped=None):
        done = subprocess.run([*self.program, 'backup', 'restore', '-' if piped else self.target, self.out, '--json', *words],
                              input=piped, capture_output=True, timeout=volume.TIMEOUT, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return {**json.loads(done.stdout), 'said': done.stderr.decode()}

    def become_user(self):
        subprocess.run(['chown', '-R', f'{USER}:{USER}', self.target, self.out], check=True)
        self.program = [*users.become(USER), f'{users.prepare(self.top)}/pactfs']


class Listing(Saved):
    def files(self, *words, target=None):
        return {one['path']: one for one in json.loads(self.good('backup', 'list', target or self.target, '--json', *words))['files']}

    def test_each_backup_of_a_chain(self):
        key = '--key', f'{self.top}/key'
        write(key[1], self.noise(32))
        os.makedirs(f'{self.mount}/a/b')
        for name in 'a/b/old', 'a.txt':
            write(f'{self.mount}/{name}', b'12345')
        os.mkdir(f'{self.mount}/.snapshots/monday')
        os.link(f'{self.mount}/a.txt', f'{self.mount}/a/hard')
        self.backup(*key)
        os.rename(f'{self.mount}/a/b/old', f'{self.mount}/a/b/new')
        os.symlink('b/new', f'{self.mount}/a/soft')
        os.chown(f'{self.mount}/a.txt', 7, 8)
        os.chmod(f'{self.mount}/a.txt', 0o4640)
        state = self.backup(*key)
        files = self.files('--files', *key)
        self.assertEqual(list(files), ['a', 'a/b', 'a/b/new', 'a/hard', 'a/soft', 'a.txt'])
        self.assertEqual(files['a/hard'], {'path': 'a/hard', 'type': 'file', 'size': 5, 'mode': 0o4640, 'uid': 7, 'gid': 8,
                                           'mtime_ns': state['a.txt'][3], 'incomplete': False})
        self.assertEqual(files['a/soft']['target'], 'b/new')
        self.assertEqual(list(self.files('--only', '/a/./b/', *key)), ['a/b', 'a/b/new'])
        self.assertEqual(list(self.files('--snapshot', 'monday', *key)), ['a', 'a/b', 'a/b/old', 'a.txt'])
        first = json.loads(self.good('backup', 'list', self.target, '--json', *key))['backups'][-2]
        for listed in self.files('--at', f'@{first["made"] + 0.001:.6f}', *key), self.files('--files', *key, target=first['file']):
            self.assertEqual(list(listed), ['a', 'a/b', 'a/b/old', 'a/hard', 'a.txt'])
        self.assertRegex(self.good('backup', 'list', self.target, '--only', 'a.txt', *key), r'\n-rwSr----- +7:8 +5 bytes +20\S+ \S+ +a.txt\n$')
        self.bad('backup', 'list', self.target, '--only', 'a/b/old', *key, says=['a/b/old', '--files'])
        self.bad('backup', 'list', self.target, '--volume', 'other', *key, says=['other'])
        self.bad('backup', 'list', self.target, '--files', says=['--key'])

    def test_names_stay_text(self):
        """A shell reads each path as --only needs it."""
        names = [b'caf\xe9', b'two\nlines', b'\x1b[31mred', b"it's $x", b'-rf']
        for name in names:
            write(os.path.join(os.fsencode(self.mount), name), name)
        self.backup()
        self.assertEqual(sorted(self.files('--files')), ['\x1b[31mred', '-rf', 'caf\\xe9', "it's $x", 'two\nlines'])
        head, *rows = self.good('backup', 'list', self.target, '--files').splitlines()
        for row in rows:
            self.assertTrue(row.isprintable(), row)
            subprocess.run(['bash', '-c', f'"$0" backup restore "$1" "$2" --only={row[head.index("PATH"):]}', volume.BINARY, self.target, self.out],
                           stdout=subprocess.DEVNULL, check=True)
        self.assertEqual(sorted(os.listdir(os.fsencode(self.out))), sorted(names))

    def test_an_older_backup_is_not_passed_off_as_the_newest(self):
        for name in 'ab':
            write(f'{self.mount}/{name}', b'')
            self.backup()
        os.truncate(max(glob.glob(f'{self.target}/*/*.pactfs')), 100)
        listed = json.loads(self.good('backup', 'list', self.target, '--files', '--json', code=4))
        self.assertEqual((listed['ok'], listed['number']), (False, 1))
        self.restore('--dry-run', code=4)


class Resuming(Saved):
    def setUp(self):
        super().setUp()
        os.mkdir(f'{self.top}/disk')
        subprocess.run(['mount', '-t', 'tmpfs', 'none', f'{self.top}/disk'], check=True)
        self.out = f'{self.top}/disk/out'
        os.mkdir(f'{self.mount}/d', 0o750)
        for name in 'abcd':
            write(f'{self.mount}/d/{name}', self.noise(100_000))
        os.link(f'{self.mount}/d/a', f'{self.mount}/link')
        os.symlink('d/a', f'{self.mount}/soft')
        with open(f'{self.mount}/large', 'wb') as file:
            for hole in 0, 0, 40 * MIB, 5000, 0, 0, 0, 0:
                file.seek(hole, os.SEEK_CUR)
                file.write(self.noise(MIB))
        self.expected = self.backup()

    def interrupt(self, *words):
        """The disk is full within the large file."""
        subprocess.run(['mount', '-o', 'remount,size=7m', f'{self.top}/disk'], check=True)
        self.assertIn('run the command again.', self.restore(*words, code=1)['said'])
        subprocess.run(['mount', '-o', 'remount,size=40m', f'{self.top}/disk'], check=True)
        self.assertFalse(os.path.exists(f'{self.out}/large'))

    def assert_resumes(self, *words, files=5, **options):
        done = self.restore(*words, **options)
        found = tree(self.out)
        self.assertEqual((done['resumed_files'], [path for path in {*found, *self.expected} if found.get(path) != self.expected.get(path)]), (files, []))
        return done['resumed_bytes']

    def test_what_has_arrived_is_kept(self):
        self.interrupt()
        inode, preview = os.stat(f'{self.out}/d/b').st_ino, self.restore('--dry-run')
        self.assertEqual((preview['arrived'], preview['added'], preview['existing']), (6, 1, []))
        self.assertGreater(self.assert_resumes(), 6 * MIB)
        self.assertEqual(os.stat(f'{self.out}/d/b').st_ino, inode)

    def test_beside_other_files(self):
        for words in [], ['--overwrite']:
            os.mkdir(self.out)
            write(f'{self.out}/mine', b'stays')
            self.interrupt(*words)
            self.assertEqual(self.restore(*words)['resumed_files'], 5)
            found = tree(self.out)
            self.assertEqual((found.pop('mine')[-2], {**found, '.': None}), ({0: b'stays'}, {**self.expected, '.': None}))
            shutil.rmtree(self.out)

    def test_changed_files_are_not_taken_for_finished(self):
        self.interrupt()
        flip(f'{self.out}/d/b', 50_000)
        os.utime(f'{self.out}/d/b', ns=(0, self.expected['d/b'][3]))
        os.chmod(f'{self.out}/d/c', 0o600)
        os.setxattr(f'{self.out}/d/d', 'trusted.note', b'mine')
        os.unlink(f'{self.out}/d/a')
        changed = tree(f'{self.out}/d')
        self.assertEqual(self.restore('--dry-run')['existing'], ['d/b', 'd/c', 'd/d'])
        self.assertEqual(self.restore(code=1)['said'].count('it was changed'), 3)
        found = tree(f'{self.out}/d')
        self.assertEqual([found[name] for name in 'bcd'], [changed[name] for name in 'bcd'])
        self.assertTrue(os.path.samefile(f'{self.out}/d/a', f'{self.out}/link'))

    def test_overwriting_replaces_only_the_changed_ones(self):
        self.interrupt()
        os.truncate(f'{self.out}/d/b', 5)
        self.assert_resumes('--overwrite', files=4)

    def test_after_a_crash(self):
        """It has lost data of the partial file; or the journal, and data of a named file."""
        self.interrupt()
        part, = glob.glob(f'{self.out}/.pactfs-restore-part-*')
        with open(part, 'r+b') as file:
            file.seek(44 * MIB)
            file.write(bytes(4096))
        self.assertIn(self.assert_resumes() // MIB, range(2, 5))
        shutil.rmtree(self.out)
        self.interrupt()
        os.truncate(*glob.glob(f'{self.out}/.pactfs-restore-unfinished-*'), 10)
        write(f'{self.out}/d/b', bytes(100_000))
        os.utime(f'{self.out}/d/b', ns=(0, self.expected['d/b'][3]))
        self.assertEqual(self.assert_resumes(files=0), 0)

    def test_a_newer_backup_was_made_meanwhile(self):
        self.interrupt()
        write(f'{self.mount}/d/b', self.noise(100_000))
        os.utime(f'{self.mount}/d/b', ns=(0, self.expected['d/b'][3]))
        with open(f'{self.mount}/large', 'r+b') as file:
            file.write(b'newer')
        self.expected = self.backup()
        self.assertLess(self.assert_resumes(files=4), MIB)
        shutil.rmtree(self.out)
        self.interrupt()
        for name in 'd/c', 'large':
            os.unlink(f'{self.mount}/{name}')
        self.backup()
        for words in ['--dry-run'], []:
            self.assertIn('this backup does not have', str(self.restore(*words, code=1)))
        self.assertEqual(sorted(os.listdir(self.out)), ['d', 'link', 'soft'])

    def test_damage_before_the_interruption_is_not_forgotten(self):
        """The older backup has outdated data for the damaged place."""
        with open(f'{self.mount}/large', 'r+b') as file:
            file.seek(42 * MIB + 8192)
            file.write(self.noise(12 * MIB))
        self.backup()
        flip(max(glob.glob(f'{self.target}/*/*.pactfs')), 3 * MIB // 2)
        self.interrupt()
        self.restore(code=1)
        self.assertEqual([name for name in os.listdir(self.out) if 'large' in name], ['large.damaged'])

    def test_a_pipe_that_ends_early(self):
        whole = read(*glob.glob(f'{self.target}/*/*.pactfs'))
        self.assertIn('truncated', self.restore(piped=whole[:6 * MIB], code=1)['said'])
        self.assertGreater(self.assert_resumes(piped=whole), 4 * MIB)

    def test_lost_owners_are_reported_by_the_last_run(self):
        os.mkdir(self.out)
        self.become_user()
        self.interrupt()
        done = self.restore(code=1)
        self.assertEqual((done['resumed_files'], done['other_owners'], done['troubles']), (5, 8, 0))

    def test_root_believes_no_journal_of_a_user(self):
        self.interrupt()
        journal, = glob.glob(f'{self.out}/.pactfs-restore-unfinished-*')
        with open(journal, 'rb') as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            self.assertIn('another process', self.restore(code=1)['said'])
        os.chown(journal, USER, USER)
        self.assertEqual(self.assert_resumes(files=0), 0)


class DryRun(Saved):
    KINDS = 'missing', 'file', 'link', 'fifo', 'empty', 'full'

    def make(self, path, kind, data):
        if kind == 'file':
            write(path, data)
        elif kind == 'link':
            os.symlink(f'{self.top}/outside', path)
        elif kind == 'fifo':
            os.mkfifo(path)
        elif kind in ('empty', 'full'):
            os.mkdir(path)
        if kind == 'full':
            write(f'{path}/{data.decode()}', data)

    def test_each_type_over_each_type(self):
        pairs = {f'{saved}-over-{there}': (saved, there) for saved in self.KINDS for there in self.KINDS}
        os.mkdir(f'{self.top}/outside')
        for name, (saved, _) in pairs.items():
            self.make(f'{self.mount}/{name}', saved, b'saved')
        expected = self.backup()
        taken = {name for name, kinds in pairs.items() if 'missing' not in kinds and not set(kinds) <= {'empty', 'full'}}
        blocked = {name for name in taken if name.endswith('-full')}
        for words, kept in ([], taken), (['--overwrite'], blocked):
            os.mkdir(self.out)
            for name, (_, there) in pairs.items():
                self.make(f'{self.out}/{name}', there, b'mine')
            before = tree(self.out)
            preview = self.restore(*words, '--dry-run', code=1 if words else 0)
            self.assertEqual(tree(self.out), before)
            self.assertEqual((set(preview['existing']), {one['path'] for one in preview['obstacles']}),
                             (taken - blocked, blocked) if words else (taken, set()))
            self.assertEqual(self.restore(*words, code=1)['troubles'], len(kept))
            found = tree(self.out)
            for path in {*before, *expected} - {'.'}:
                if path.split('/')[0] in kept or path not in expected:
                    self.assertEqual(found.get(path), before.get(path), path)
                elif words or path not in before:
                    self.assertEqual(found[path], expected[path], path)
            self.assertEqual((set(found) - {*before, *expected}, os.listdir(f'{self.top}/outside')), (set(), []))
            shutil.rmtree(self.out)

    def test_hard_links(self):
        """Each name is restored by itself, and no file is written through one."""
        write(f'{self.mount}/a', b'saved')
        for name in 'bc':
            os.link(f'{self.mount}/a', f'{self.mount}/{name}')
        expected = self.backup()
        write(f'{self.top}/outside', b'mine')
        for taken in 'abc':
            os.mkdir(self.out)
            os.link(f'{self.top}/outside', f'{self.out}/{taken}')
            self.assertEqual(self.restore('--dry-run')['added'], 2)
            self.assertEqual(self.restore(code=1)['troubles'], 1)
            self.assertEqual([read(f'{self.out}/{name}') for name in 'abc'], [b'mine' if name == taken else b'saved' for name in 'abc'])
            self.restore('--overwrite')
            self.assertEqual((tree(self.out), read(f'{self.top}/outside')), (expected, b'mine'))
            shutil.rmtree(self.out)

    def test_read_only_directories_of_a_user(self):
        os.mkdir(f'{self.mount}/d')
        for name in 'ab':
            write(f'{self.mount}/d/{name}', b'saved')
        subprocess.run(['chown', '-R', f'{USER}:{USER}', self.mount], check=True)
        subprocess.run(['chmod', '-R', 'a-w', self.mount], check=True)
        expected = self.backup()
        self.restore()
        self.become_user()
        os.unlink(f'{self.out}/d/a')
        self.assertEqual(self.restore('--dry-run', code=1)['obstacles'], [{'path': 'd/a', 'reason': 'Permission denied'}])
        self.assertIn('d/a: Permission denied', self.restore(code=1)['said'])
        self.assertNotIn('owner', self.restore('--overwrite', '--dry-run')['would'])
        self.restore('--overwrite')
        self.assertEqual(tree(self.out), expected)
        os.chown(f'{self.out}/d', 0, 0)
        self.assertEqual([one['path'] for one in self.restore('--overwrite', '--dry-run', code=1)['obstacles']], ['d', 'd/a', 'd/b'])
        self.restore('--overwrite', code=1)

    def test_destinations_that_cannot_be_used(self):
        write(f'{self.mount}/file', b'saved')
        self.backup()
        os.mkdir(self.out)
        for path in f'{self.top}/plain', f'{self.out}/file':
            write(path, b'mine')
        subprocess.run(['mount', '--bind', f'{self.top}/plain', f'{self.out}/file'], check=True)
        for self.out, cause in (self.out, 'mounted'), (f'{self.top}/plain', 'Not a directory'), (f'{self.top}/no/parent', 'cannot be made'):
            for words in ['--dry-run'], []:
                self.assertIn(cause, str(self.restore('--overwrite', *words, code=1)))


if __name__ == '__main__':
    if os.geteuid() != 0:
        print('owners and mounts need root')
        sys.exit(77)
    volume.main()
