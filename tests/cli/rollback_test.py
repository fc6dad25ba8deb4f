#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""pactfs restore --overwrite: the tree is as it was, keeps its inodes, and nothing outside it changes."""
import os
import random
import shutil
import subprocess
import sys

import stored_test
from harness import volume
from backup_test import ACL, read, tree, write


class Rollback(volume.Case):
    def setUp(self):
        super().setUp()
        self.up()
        self.dir = f'{self.mount}/d'
        os.mkdir(self.dir)

    def snapshot(self, name='then'):
        subprocess.run(['sync', '-f', self.mount], check=True)
        os.mkdir(f'{self.mount}/.snapshots/{name}')
        return tree(self.dir)

    def over(self, path=None, name='then', **options):
        return self.good('restore', path or self.dir, '--at', name, '--overwrite', **options)

    def bind(self, source, where):
        subprocess.run(['mount', '--bind', source, where], check=True)
        self.addCleanup(subprocess.run, ['umount', where], check=True)

    def test_every_kind_of_inode(self):
        stored_test.fill(self.dir)
        expected = self.snapshot()
        self.assertIn(f'restored as {self.dir}.then', self.good('restore', self.dir, '--at', 'then'))
        self.assertEqual(tree(f'{self.dir}.then'), expected)
        shutil.rmtree(f'{self.dir}/many')
        write(f'{self.dir}/holes', os.urandom(2 << 20))
        write(f'{self.dir}/large', b'short')
        os.setxattr(self.dir, 'system.posix_acl_default', ACL)
        os.chown(f'{self.dir}/changed', 7, 7)
        self.over()
        self.assertEqual(tree(self.dir), expected)

    def change_randomly(self, choice):
        paths = sorted(os.path.join(where, name) for where, dirs, files in os.walk(self.dir) for name in dirs + files)
        dirs = [self.dir] + [path for path in paths if os.path.isdir(path) and not os.path.islink(path)]
        old, new = choice.choice(paths or [f'{self.dir}/a']), f'{choice.choice(dirs)}/{choice.choice("abcd")}'
        data, offset = choice.randbytes(choice.choice((1, 5000, 200_000))), choice.choice((0, 0, 400_000))

        def overwrite():
            with open(os.open(new, os.O_WRONLY | os.O_CREAT | os.O_NOFOLLOW), 'wb') as file:
                file.seek(offset)
                file.write(data)
        try:
            choice.choice((overwrite, overwrite, lambda: os.mkdir(new), lambda: os.rename(old, new), lambda: os.rename(old, new),
                           lambda: os.link(old, new, follow_symlinks=False), lambda: os.symlink('nowhere', new), lambda: os.unlink(old),
                           lambda: os.chmod(old, 0o750), lambda: os.truncate(old, 3), lambda: os.setxattr(old, 'user.a', data[:9])))()
        except OSError:
            pass  # the drawn operation does not fit the drawn names

    def test_random_changes(self):
        choice = random.Random(1)
        for step in range(12):
            for _ in range(25):
                self.change_randomly(choice)
            expected = self.snapshot(str(step))
            for _ in range(40):
                self.change_randomly(choice)
            self.over(name=str(step))
            self.assertEqual(tree(self.dir), expected, step)

    def test_inodes_stay(self):
        """With them stay hard links from outside, the quotas of inner directories, and `.snapshots`."""
        os.mkdir(f'{self.dir}/inner')
        for name in ('linked', 'linked later', 'renamed'):
            write(f'{self.dir}/{name}', b'old')
        os.link(f'{self.dir}/linked', f'{self.mount}/outside')
        self.good('quota', 'set', f'{self.dir}/inner', '7M')
        self.snapshot()
        inodes = {name: os.stat(f'{self.dir}/{name}').st_ino for name in ('.', 'inner', 'linked', 'renamed')}
        os.rename(f'{self.dir}/inner', f'{self.dir}/moved')
        os.mkdir(f'{self.dir}/inner')
        os.rename(f'{self.dir}/renamed', f'{self.dir}/inner/renamed')
        for name in ('linked', 'linked later'):
            write(f'{self.dir}/{name}', b'newer')
        os.link(f'{self.dir}/linked later', f'{self.mount}/saved')
        self.over()
        self.assertEqual({name: os.stat(f'{self.dir}/{name}').st_ino for name in inodes}, inodes)
        self.assertEqual([read(f'{self.mount}/{name}') for name in ('outside', 'saved', 'd/linked later')], [b'old', b'newer', b'old'])
        self.assertIn('7.0 MiB', self.good('quota', 'show', f'{self.dir}/inner'))
        self.assertEqual(os.listdir(f'{self.dir}/.snapshots'), ['then'])

    def test_lost_quota_is_reported(self):
        inner = f'{self.dir}/inner'
        os.mkdir(inner)
        self.good('quota', 'set', inner, '5M')
        self.snapshot()
        self.assertNotIn('pactfs quota set', self.over())
        for path in (self.dir, inner):
            os.rmdir(inner)
            self.assertIn('pactfs quota set', self.over(path))

    def test_mount_point_by_its_name(self):
        """Without a cell, a word cannot be the name of a cell's volume."""
        here = {'cwd': self.top, 'env': {**os.environ, 'PACTFS_HOME': f'{self.top}/none'}}
        self.snapshot('listed')
        self.assertEqual(self.good('snapshot', 'list', os.path.basename(self.mount), **here), 'listed\n')
        self.bad('trash', 'list', os.path.basename(self.mount), says=['.snapshots'], **here)

    def test_quota_for_one_tree(self):
        self.good('quota', 'set', self.dir, '4M')
        write(f'{self.dir}/z', os.urandom(3 << 20))
        expected = self.snapshot()
        os.unlink(f'{self.dir}/z')
        os.mkdir(f'{self.dir}/new')
        write(f'{self.dir}/new/a', os.urandom(3 << 20))
        self.over()
        self.assertEqual(tree(self.dir), expected)
        write(f'{self.dir}/z', b'small')
        self.good('quota', 'set', self.dir, '1M')
        self.bad('restore', self.dir, '--at', 'then', '--overwrite', says=['quota', 'Nothing was changed'])
        self.assertEqual(read(f'{self.dir}/z'), b'small')

    def test_listed_snapshot_has_its_own_attributes(self):
        os.chmod(self.dir, 0o750)
        then = os.stat(self.dir)
        self.snapshot()
        os.chown(self.dir, 7, 7)
        os.chmod(self.dir, 0o777)
        self.assertEqual(os.listdir(f'{self.dir}/.snapshots'), ['then'])
        shown = os.stat(f'{self.dir}/.snapshots/then')
        self.assertEqual((shown.st_mode, shown.st_uid, shown.st_ctime_ns), (then.st_mode, then.st_uid, then.st_ctime_ns))

    def test_mounts_below(self):
        """Of another file system, and of another part of the same volume."""
        for source in (f'{self.top}/other', f'{self.mount}/other'):
            name = str(len(source))
            where = f'{self.dir}/{name}/mounted'
            os.makedirs(where)
            write(f'{where}/file', b'hidden')
            self.snapshot(name)
            os.mkdir(source)
            write(f'{source}/file', b'the only copy')
            self.bind(source, where)
            for path in (f'{self.dir}/{name}', where, f'{where}/file'):
                self.bad('restore', path, '--at', name, '--overwrite', says=['mounted'])
            self.assertEqual(read(f'{source}/file'), b'the only copy')

    def test_links_lead_nowhere(self):
        outside = f'{self.top}/outside'
        os.mkdir(outside)
        write(f'{outside}/file', b'precious')
        os.mkdir(f'{self.dir}/inner')
        for name in ('file', 'inner/file'):
            write(f'{self.dir}/{name}', b'old')
        os.symlink(outside, f'{self.dir}/was a link')
        expected, before = self.snapshot(), tree(outside)
        shutil.rmtree(self.dir)
        os.makedirs(f'{self.dir}/was a link')
        os.symlink(outside, f'{self.dir}/inner')
        os.symlink(f'{outside}/file', f'{self.dir}/file')
        self.bad('restore', f'{self.dir}/was a link/file', '--at', 'then', says=['did not exist then'])
        self.over()
        self.assertEqual((tree(self.dir), tree(outside)), (expected, before))

    def test_as_a_user(self):
        """Read-only files and directories are no obstacle to their owner."""
        program = shutil.copy(volume.BINARY, self.top)
        os.chmod(self.top, 0o755)

        def as_user(script):
            subprocess.run(['sh', '-ec', script, program, self.dir], user=1234, group=1234, extra_groups=[], cwd=self.dir, check=True,
                           stdout=subprocess.DEVNULL, timeout=volume.TIMEOUT)
        os.chown(self.dir, 1234, 1234)
        as_user('mkdir a; echo old > a/file; chmod -R a-w a')
        expected = self.snapshot()
        as_user('chmod -R u+w a; echo newer > a/file; mkdir a/b; touch a/b/c; chmod -R a-w a; "$0" restore "$1" --at then --overwrite')
        self.assertEqual(tree(self.dir), expected)

    def as_user(self, *words):
        program = shutil.copy(volume.BINARY, self.top)
        os.chmod(self.top, 0o755)
        return subprocess.run([program, 'restore', *words, '--at', 'then'], user=1234, group=1234, extra_groups=[],
                              capture_output=True, text=True, timeout=volume.TIMEOUT, check=False)

    def test_parents_come_back_with_their_rights(self):
        """They inherit nothing from the directory that has stayed, and get none of their other files."""
        os.makedirs(f'{self.dir}/a/b/c')
        for name in 'a/other', 'a/b/file', 'a/b/c/inner':
            write(f'{self.dir}/{name}', b'then')
        os.setxattr(f'{self.dir}/a', 'system.posix_acl_access', ACL)
        for name, mode in ('a', 0o2750), ('a/b', 0o500):
            os.chown(f'{self.dir}/{name}', 7, 8)
            os.chmod(f'{self.dir}/{name}', mode)
        os.setxattr(self.dir, 'system.posix_acl_default', ACL)
        then = self.snapshot()
        for path, names in ('a/b/file', ['a/b/file']), ('a/b/c', ['a/b/c', 'a/b/c/inner']):
            shutil.rmtree(f'{self.dir}/a')
            self.bad('restore', f'{self.dir}/a/b/never', '--at', 'then', says=['a/b/never did not exist then'])
            self.assertIn(f'create {self.dir}/{path}', self.good('restore', f'{self.dir}/{path}', '--at', 'then', '--dry-run'))
            self.assertEqual(os.listdir(self.dir), [])
            self.good('restore', f'{self.dir}/{path}', '--at', 'then')
            self.assertEqual({**tree(self.dir), '.': None}, {'.': None, **{name: then[name] for name in ['a', 'a/b', *names]}})

    def test_a_user_does_not_become_the_owner_of_a_parent(self):
        os.chmod(self.dir, 0o777)
        for name, owner in ('theirs', (7, 1234)), ('team', (1234, 8)), ('own', (1234, 1234)):
            os.mkdir(f'{self.dir}/{name}', 0o750)
            write(f'{self.dir}/{name}/file', b'then')
            os.chown(f'{self.dir}/{name}', *owner)
            os.chown(f'{self.dir}/{name}/file', 1234, 1234)
        self.snapshot()
        for name in os.listdir(self.dir):
            shutil.rmtree(f'{self.dir}/{name}')
        for words in ['--dry-run'], []:
            for name in 'theirs', 'team':
                done = self.as_user(f'{self.dir}/{name}/file', *words)
                self.assertEqual((done.returncode, os.listdir(self.dir)), (1, []))
                self.assertIn('former owner and group', done.stderr)
        self.assertEqual((self.as_user(f'{self.dir}/own/file').returncode, read(f'{self.dir}/own/file')), (0, b'then'))

    def test_dry_run_names_all_that_is_lost(self):
        os.mkdir(f'{self.dir}/real')
        for name in 'same', 'edited', 'given', 'real/file':
            write(f'{self.dir}/{name}', b'old')
        os.symlink('real', f'{self.dir}/link')
        then = self.snapshot()
        write(f'{self.dir}/edited', b'new')
        os.utime(f'{self.dir}/edited', ns=(0, then['edited'][3]))
        os.chown(f'{self.dir}/given', 7, 7)
        os.unlink(f'{self.dir}/link')
        shutil.copytree(f'{self.dir}/real', f'{self.dir}/link')
        said = self.good('restore', self.dir, '--at', 'then', '--overwrite', '--dry-run').replace(f'{self.dir}/', '')
        self.assertEqual(sorted(said.splitlines()[:-1]), ['overwrite: edited', 'overwrite: given', 'overwrite: link', 'remove: link/file'])

    def test_dry_run_is_denied_like_the_restore(self):
        write(f'{self.dir}/file', b'then')
        self.snapshot()
        write(f'{self.dir}/file', b'now')
        for words in [f'{self.dir}/file'], [f'{self.dir}/file', '--overwrite'], [self.dir, '--overwrite']:
            self.assertEqual([self.as_user(*words, *dry).returncode for dry in (['--dry-run'], [])], [1, 1], words)

    def test_denied_copy_leaves_no_draft(self):
        program = shutil.copy(volume.BINARY, self.top)
        os.chmod(self.top, 0o755)
        write(f'{self.dir}/file', b'then')
        self.snapshot()
        os.rename(self.dir, f'{self.dir}.old')
        os.mkdir(self.dir)
        for mode in 0o755, 0o700:
            os.chmod(self.dir, mode)
            done = subprocess.run([program, 'restore', f'{self.dir}/file', '--at', 'then'], user=1234, group=1234, extra_groups=[],
                                  capture_output=True, text=True, timeout=volume.TIMEOUT, check=False)
            self.assertEqual((done.returncode, os.listdir(self.dir)), (1, []), done.stderr)
            self.assertNotIn('unfinished', done.stderr)

    def test_owner_that_cannot_be_restored(self):
        os.mknod(f'{self.dir}/theirs')
        os.chown(f'{self.dir}/theirs', 1234, 1234)
        self.snapshot()
        os.unlink(f'{self.dir}/theirs')
        done = subprocess.run(['setpriv', '--bounding-set=-chown', volume.BINARY, 'restore', f'{self.dir}/theirs', '--at', 'then'],
                              capture_output=True, text=True, timeout=volume.TIMEOUT, check=False)
        self.assertEqual((done.returncode, os.stat(f'{self.dir}/theirs').st_uid), (1, 0), done.stderr)
        self.assertIn('former owner', done.stderr)


if __name__ == '__main__':
    if os.geteuid() != 0:
        print('owners and mounts need root')
        sys.exit(77)
    volume.main()
