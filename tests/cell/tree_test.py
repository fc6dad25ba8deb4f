#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Volumes at paths in one tree, also inside one another: pactfs volume set --path, and mount --all."""
import errno
import os
import pathlib
import shutil
import subprocess

import harness
from harness import site, supervisor, until, users
from harness.processes import PACTFS, kill_all, mounts_below, run, text_of

ANN = 4321


class Tree(site.Case):
    def setUp(self):
        super().setUp()
        os.chmod(self.top, 0o755)
        run('mount', '--bind', '--make-shared', self.top, self.top)  # as under systemd
        self.node = self.machine('n1').init('--cell', 'lab')
        self.lab = pathlib.Path(self.path('lab'))

    def create(self, name, path, *words):
        return self.node.run('volume', 'create', name, 'replicas=1', '--path', path, *words)

    def refused(self, *words, code=1):
        return self.node.run('volume', *words, code=code).stderr

    def paths(self):
        return {row['name']: row.get('path') for row in self.node.json('volume', 'list')['volumes'] if not row.get('deleted')}

    def mount_tree(self, *words, on=None):
        (on or self.node).run('mount', '--all', self.lab, '--cell', 'lab', *words)

    def mounted(self):
        """The volumes by their directories in the tree."""
        rows = (line.split() for line in text_of('/proc/self/mounts').splitlines())
        return {os.path.relpath(where, self.lab): name for name, where, kind, *_ in rows
                if kind == 'fuse.pactfs' and where.startswith(f'{self.lab}/') and '/.inner/' not in where}

    def learn(self, what, true):
        """A lookup of an unknown name asks the cell."""
        until(what, lambda: not (self.lab / 'unknown').exists() and true())

    def names_in(self, volume, below=''):
        where = self.node.mount(volume)
        names = sorted(os.listdir(os.path.join(where, below)))
        self.node.umount(where)
        return names

    def test_a_path_has_one_volume(self):
        self.create('ann', 'home/ann')
        self.create('ann', 'home/ann')
        self.create('other', 'data')
        self.assertIn('the path home/ann', self.refused('create', 'ann', 'replicas=1', '--path', 'home/bob'))
        self.assertIn("'ann' has the path home/ann", self.refused('create', 'bob', 'replicas=1', '--path', 'home/ann'))
        self.assertIn("'other' has the path data", self.refused('create', 'data', 'replicas=1', 'mount=auto'))
        self.node.run('volume', 'create', 'data', 'replicas=1')
        self.assertIn("'other' has the path data", self.refused('set', 'data', 'mount=boot'))
        self.assertIn('explicit', self.refused('set', 'data', 'mount=explicit', '--path', 'x'))
        for path in '/home', 'home/', 'a//b', '.', 'a/../b', '.inner/a', 'a b', 'a+b', 'a/-b', '@', 'ä', 128 * 'x':
            self.assertIn('not a valid path', self.refused('set', 'data', f'--path={path}', code=2))
        self.assertIn('would give', self.node.run('volume', 'set', 'data', '--path', 'x', '--dry-run').stdout)
        self.node.run('volume', 'rename', 'data', 'plain')
        self.node.run('volume', 'set', 'plain', 'mount=auto')
        self.assertIn("'other' has the path data", self.refused('rename', 'plain', 'data'))
        self.node.run('volume', 'rename', 'ann', 'anne')
        self.assertEqual(self.paths(), {'anne': 'home/ann', 'other': 'data', 'plain': 'plain'})
        self.assertRegex(self.node.run('volume', 'list').stdout, r'(?m)^anne .* home/ann$')

        self.node.run('volume', 'delete', 'anne', '--yes')
        self.create('ann', 'home/ann')
        self.assertIn('home/ann-restored', self.node.run('volume', 'restore', 'anne').stdout)
        longest = 'home/ann@example.org/' + 106 * 'x'
        self.node.run('volume', 'set', 'plain', '--path', longest)
        self.mount_tree()
        until('the list', lambda: sorted(os.listdir(self.lab)) == ['data', 'home'])
        self.assertEqual(len(run('ls', '-l', self.lab / 'home').splitlines()), 4)
        self.assertEqual(self.mounted(), {})
        self.assertEqual(os.listdir(self.lab / longest), [])
        self.assertEqual(self.mounted(), {longest: 'plain'})
        with self.assertRaises(OSError) as raised:
            (self.lab / 'home/bob').mkdir()
        self.assertEqual(raised.exception.errno, errno.EROFS)

    def test_a_path_follows_its_volume(self):
        self.create('old', 'proj/x')
        self.mount_tree()
        self.create('first', 'first', '--owner', ANN)
        run('mkdir', f'{self.lab}/first/at-once')
        self.create('second', 'second', '--owner', ANN)
        self.assertEqual(run('stat', '-c', '%u', self.lab / 'second').strip(), str(ANN))

        with open(self.lab / 'proj/x/open', 'wb', buffering=0) as file:
            old = self.node.mount_pids(str(self.lab / 'proj/x'))
            self.node.run('volume', 'set', 'old', '--path', 'attic/x')
            self.create('new', 'proj/x')
            self.learn('the old mount is detached', lambda: 'proj/x' not in self.mounted())
            site.write(self.lab / 'proj/x/later', b'new')
            file.write(b'still')
        until('the old mount ends with its last file', lambda: not set(old) & set(self.node.mount_pids()))
        self.assertEqual(site.read(self.lab / 'attic/x/open'), b'still')
        self.assertEqual((self.names_in('old'), self.names_in('new')), (['open'], ['later']))

        self.node.run('volume', 'delete', 'old', '--yes')
        self.learn('its directories go', lambda: 'attic' not in os.listdir(self.lab) and 'attic/x' not in self.mounted())
        self.node.run('volume', 'restore', 'old')
        self.learn('it is back', (self.lab / 'attic/x/open').exists)

    def test_volumes_inside_one_another(self):
        self.create('deep', 'top/a/mid/deep')
        self.assertIn('would enclose other volumes', self.refused('create', 'top', 'replicas=1', '--path', 'top'))
        self.create('top', 'top', '--owner', ANN, '--yes')
        self.create('top', 'top', '--owner', ANN)
        self.create('mid', 'top/a/mid', '--yes')
        self.create('side', 'top/side', '--owner', ANN)
        self.mount_tree()
        top = self.lab / 'top'
        site.write(self.path('file'), b'deep')
        run('cp', self.path('file'), f'{top}/a/mid/deep/')
        self.assertEqual(run('ls', top).split(), ['a', 'side'])
        self.assertEqual(((top / 'a').stat().st_uid, (top / 'side').stat().st_uid), (ANN, ANN))
        (top / 'a/mid/made').mkdir()
        self.assertEqual(self.mounted(), {'top': 'top', 'top/a/mid': 'mid', 'top/a/mid/deep': 'deep', 'top/side': 'side'})
        self.assertEqual((self.names_in('mid'), self.names_in('mid', 'deep'), self.names_in('deep')), (['deep', 'made'], [], ['file']))

        alone = pathlib.Path(self.node.mount('top'))
        for change in (alone / 'side/file').touch, (alone / 'side').rmdir, lambda: (alone / 'side').rename(alone / 'other'):
            self.assertRaises(PermissionError, change)
        self.assertRaises(PermissionError, (alone / 'a').rename, alone / 'b')
        (alone / 'full').mkdir()
        site.write(alone / 'full/file', b'')
        (alone / 'link').symlink_to(self.top)
        for path in 'top/full', 'top/full/file', 'top/link/x':
            self.assertIn('cannot be a mount point', self.refused('set', 'side', '--path', path))
        self.node.run('volume', 'set', 'side', '--path', 'top/full/side')
        self.assertEqual(sorted(os.listdir(alone)), ['a', 'full', 'link'])
        self.learn('it has moved', lambda: (top / 'full/side').stat().st_uid == ANN)
        self.assertRaises(PermissionError, (alone / 'full').rename, alone / 'b')

        supervisor.release_all()
        victims = self.node.mount_pids(str(self.lab / '.inner/top+a+mid+deep'))
        for pid in victims:
            supervisor.expect_exit(pid)
        kill_all(victims)
        until('it is mounted again', lambda: subprocess.run(['cat', top / 'a/mid/deep/file'], capture_output=True, check=False).stdout == b'deep')

        self.assertIn('something is mounted', self.node.run('umount', top, code=1).stderr)
        self.node.run('volume', 'delete', 'mid', '--yes')
        self.learn('the inner one stays', lambda: not os.path.exists(top / 'a/mid/made') and os.path.exists(top / 'a/mid/deep/file'))
        self.node.run('umount', self.lab)
        self.assertEqual(mounts_below(str(self.lab)), [])

    def test_a_new_tree_can_be_copied_at_once(self):
        """rsync lists a directory, and opens each volume in it with O_PATH before it reads that."""
        for name, path in ('outer', 'proj/apollo'), ('inner', 'proj/apollo/raw'), ('other', 'other'):
            self.create(name, path)
            where = self.node.mount(name)
            site.write(f'{where}/file', name.encode())
            self.node.umount(where)
        copy = pathlib.Path(self.path('copy'))
        self.node.shell(f'pactfs mount --all {self.lab} --cell lab && rsync -a {self.lab}/ {copy}')
        self.assertEqual({str(file.relative_to(copy).parent): file.read_text() for file in copy.rglob('file')},
                         {'proj/apollo': 'outer', 'proj/apollo/raw': 'inner', 'other': 'other'})

    def test_a_silent_cell_does_not_look_empty(self):
        self.create('v', 'v')
        self.node.down()
        self.mount_tree()
        self.assertRaises(TimeoutError, os.listdir, self.lab)
        self.node.up()
        self.assertEqual(until('it is listed', lambda: subprocess.run(['ls', self.lab], capture_output=True, check=False).stdout), b'v\n')

    def test_a_directory_stays_while_a_mount_point_lies_below(self):
        self.create('top', 'top')
        for name in 'x', 'y':
            self.create(name, f'top/a/b/{name}')
        alone = pathlib.Path(self.node.mount('top'))
        for name in 'x', 'y':
            self.node.run('volume', 'set', name, '--path', f'top/a/b/{name}')  # counts no mark twice
            for above in 'a', 'a/b':
                self.assertRaises(PermissionError, (alone / above).rename, alone / 'other')
            self.node.run('volume', 'set', name, '--path', name)
        (alone / 'a').rename(alone / 'other')

    def test_no_volume_lies_in_one_that_cannot_protect_it(self):
        edge, cause = ('--contract', 'edge', 'replicas=2'), 'cannot keep files out of a mount point'
        self.create('inner', 'top/inner')
        self.assertIn(cause, self.refused('create', 'top', *edge, '--path', 'top', '--yes'))
        self.node.run('volume', 'create', 'top', *edge)
        self.assertIn(cause, self.refused('set', 'top', 'mount=auto'))
        self.node.run('volume', 'delete', 'inner', '--yes')
        self.node.run('volume', 'set', 'top', 'mount=auto')
        self.assertIn(cause, self.refused('create', 'other', 'replicas=1', '--path', 'top/a/other'))
        self.node.run('volume', 'restore', 'inner')
        self.assertEqual(self.paths(), {'inner': 'inner-restored', 'top': 'top'})

    def test_many_inner_volumes(self):
        """cp opens its target with O_PATH, which a tree does not notice."""
        self.create('home', 'home')
        site.together(lambda number: self.create(f'u{number}', f'home/u{number}', '--owner', ANN), range(20))
        self.create('deep', 'home/u0/a/deep')
        self.mount_tree()
        home = self.lab / 'home'
        site.write(self.path('file'), b'first')
        for target in 'u0/a/deep', *(f'u{number}' for number in range(20)):
            run('cp', self.path('file'), f'{home}/{target}')
        self.assertEqual(len(self.mounted()), 22)
        for name in 'u2', 'u3':  # their triggers remain
            self.node.run('umount', self.lab / f'.inner/home+{name}')
        self.assertEqual(len(run('ls', '-l', home).splitlines()), 21)
        self.assertEqual(len(self.mounted()), 20)
        (home / 'u2/u2').mkdir()
        self.assertEqual((home / 'u3').stat().st_uid, ANN)
        self.node.run('umount', self.lab)
        self.mount_tree()
        (home / 'u19/made').mkdir()
        self.assertEqual((self.names_in('u2'), self.names_in('u19'), self.names_in('deep')), (['file', 'u2'], ['file', 'made'], ['file']))

    def test_options_and_a_bound_client(self):
        self.create('ann', 'home/ann', '--owner', ANN)
        self.create('big', 'home/ann/big', '--owner', ANN)
        self.create('bob', 'home/bob', '--owner', ANN + 1)
        desk = self.machine('desk')
        desk.run('join', self.node.invite('--client', '--uid', ANN), desk.home)
        for words in ['--committed'], ['--subdir', 'a'], ['--at', 'then']:
            self.assertIn('one volume', desk.run('mount', '--all', self.lab, *words, code=2).stderr)
        self.assertIn('not in', desk.run('mount', '--all', self.lab, '--cell', 'other', '--home', desk.home, code=1).stderr)
        self.mount_tree(on=desk)
        run(*users.become(ANN), 'touch', f'{self.lab}/home/ann/big/file', f'{self.lab}/home/ann/file')
        self.assertRaises(PermissionError, (self.lab / 'home/bob/file').touch)
        desk.run('umount', self.lab)

        self.mount_tree('--read-only', '--noexec')
        self.assertIn('already', self.node.run('mount', '--all', self.lab, '--cell', 'lab', code=1).stderr)
        for path in 'home/ann', 'home/ann/big':
            self.assertEqual((self.lab / path / 'file').stat().st_uid, ANN)
            self.assertEqual(os.statvfs(self.lab / path).f_flag & (os.ST_RDONLY | os.ST_NOEXEC), os.ST_RDONLY | os.ST_NOEXEC)

    def test_without_root(self):
        programs = users.prepare(self.top)
        self.addCleanup(run, 'umount', '--lazy', '/dev/fuse')
        self.add_accounts(passwd=f'ann:x:{ANN}:{ANN}::/:/bin/sh\n')  # fusermount3 wants a name
        for name, path in ('ann', 'home/ann'), ('big', 'home/ann/big'), ('late', 'late'):
            self.create(name, path, '--owner', ANN)
        home = users.home_of(ANN, self.path('ann'))
        self.lab = pathlib.Path(home, 'lab')

        def ann(line, code=0):
            done = site.finish([*users.become(ANN), 'bash', '-e', '-c', line], '', site.COMMAND_S, env=users.environment(programs, home), cwd=home, text=True)
            self.assertEqual(done.returncode, code, f'{line}: {done.stdout}{done.stderr}')
            return done.stdout + done.stderr

        def allow(setting):
            pathlib.Path(self.path('fuse.conf')).write_text(setting)

        allow('')
        run('mount', '--bind', self.path('fuse.conf'), '/etc/fuse.conf')
        self.addCleanup(run, 'umount', '/etc/fuse.conf')
        ann(f'pactfs join {self.node.invite("--client", "--uid", ANN)} --name desk')
        mount = 'pactfs mount --all lab --cell lab --allow-other'
        self.assertIn('--allow-other', ann('pactfs mount --all lab --cell lab', code=1))
        self.assertIn('user_allow_other', ann(mount, code=1))
        allow('user_allow_other\n')
        ann(f'{mount}; {mount}')
        self.assertEqual(len(ann('ls -l lab/home').splitlines()), 2)
        self.assertEqual(self.mounted(), {})
        ann('echo first > file; cp file lab/home/ann')
        self.assertIn('Permission denied', ann('cp file lab/home/ann/big', code=1))  # only root can show an inner volume
        ann('pactfs handover --all; mkdir lab/late/made')
        self.assertEqual(self.mounted(), {'home/ann': 'ann', 'late': 'late'})
        self.node.run('volume', 'set', 'late', '--path', 'attic/late')
        until('the tree follows', lambda: ann('ls lab/unknown lab/attic/late || true') and self.mounted() == {'home/ann': 'ann', 'attic/late': 'late'})
        ann('pactfs umount lab')
        self.assertEqual(mounts_below(str(self.lab)), [])
        ann(f'{mount}; test -d lab/attic/late/made; pactfs umount lab')
        self.assertEqual(self.names_in('ann'), ['big', 'file'])

    def test_handover(self):
        for name, path in ('early', 'a/early'), ('inner', 'a/early/inner'), ('late', 'a/late'):
            self.create(name, path)
        os.mkdir(self.path('bin'))
        self.node.program = shutil.copy(PACTFS, self.path('bin/pactfs'))
        self.mount_tree()
        with open(self.lab / 'a/early/file', 'wb', buffering=0) as file:
            os.rename(shutil.copy(PACTFS, self.path('bin/new')), self.node.program)
            self.assertIn('would', self.node.run('handover', self.lab, '--dry-run').stdout)
            self.assertIn(f'the tree {self.lab} is served', self.node.run('handover', '--all', '--home', self.node.home).stdout)
            file.write(b'open')
            site.write(self.lab / 'a/late/file', b'')
            site.write(self.lab / 'a/early/inner/file', b'')
            self.assertEqual(os.fstat(file.fileno()).st_dev, (self.lab / 'a/early').stat().st_dev)
        serving = [pid for pid in supervisor.all_processes() if f'\0{self.lab}' in text_of(f'/proc/{pid}/cmdline')]
        self.assertGreaterEqual(len(serving), 4)
        until('all run the new program', lambda: all(os.path.samefile(f'/proc/{pid}/exe', self.node.program) for pid in serving
                                                     if os.path.exists(f'/proc/{pid}/exe')))
        self.node.run('volume', 'set', 'early', 'mount=explicit')
        self.learn('it still follows its earlier mounts', lambda: 'a/early' not in self.mounted())
        self.node.run('umount', self.lab)
        self.assertEqual(mounts_below(str(self.lab)), [])
        self.assertEqual(self.names_in('inner'), ['file'])


if __name__ == '__main__':
    harness.main()
