#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Restricted clients reach what they are granted and nothing else, by any way in. Requests that name inodes by number are in
tests/unit/clients/confinement_test.c."""
import errno
import fcntl
import json
import mmap
import os
import pathlib
import shutil
import signal
import sys
from concurrent.futures import ThreadPoolExecutor

import harness
from harness import site
from harness.cell import TOOL

NOBODY, USER, GROUP = 65534, 4321, 4400
CONTRACTS = {name: [f'preset={name}'] for name in ('mirror', 'fast-read', 'config', 'offline', 'edge', 'calendar', 'vm', 'large')}
CONTRACTS |= {'session': ['share=session'], 'optimistic': ['replicate=available-optimistic'],
              'whole-file': ['access=whole-file'], 'stateless': ['server=stateless', 'access=remote']}
DROPS_PRIVILEGES = f'''
import fcntl, os, sys
os.chdir(sys.argv[1])
os.mkdir('spool', 0o700)
os.mknod('spool/job')
log, copy = (os.open(name, os.O_RDWR | os.O_CREAT, 0o600) for name in ('log', 'copy'))
spool = os.open('spool', os.O_RDONLY)
os.setgid({USER})
os.setuid({USER})
fcntl.lockf(log, fcntl.LOCK_EX)
os.posix_fallocate(log, 0, 9)
os.write(log, b'two more')
os.ftruncate(log, 3)
assert (os.pread(log, 9, 0), os.copy_file_range(log, copy, 3, 0), os.listdir(spool)) == (b'two', 3, ['job'])
os.fsync(copy)
'''


def error_of(action, *words):
    try:
        action(*words)
    except OSError as error:
        return errno.errorcode[error.errno]
    return None


def save(path, text):
    with open(path, 'w', encoding='utf-8') as file:
        file.write(text)
        file.flush()
        os.fsync(file.fileno())


class Case(site.Case):
    def restricted(self, name, *words, inviter=None):
        machine = self.machine(name)
        machine.run('join', (inviter or self.admin).invite('--client', '--restricted', *words), machine.home, '--name', name)
        return machine

    def projects(self, volume, *contract):
        """A volume with projects/a/file and projects/b/file, and the administrator's mount of it."""
        self.admin.run('volume', 'create', volume, *contract)
        top = pathlib.Path(self.admin.mount(volume))
        for name in 'ab':
            (top / 'projects' / name).mkdir(parents=True)
            save(top / 'projects' / name / 'file', f'of {name}')
        return top

    def refused(self, machine, *words):
        done = machine.run(*words, code=None)
        self.assertNotEqual(done.returncode, 0, f'{words}: {done.stdout}')
        self.assertNotEqual(done.returncode, 2, f'{words}: {done.stderr}')
        return done.stdout + done.stderr

    def as_user(self, machine, script, code=0):
        return machine.execute(['setpriv', f'--reuid={USER}', f'--regid={USER}', f'--groups={GROUP}', 'sh', '-ec', script], code=code).stdout

    def send(self, machine, node, volume, what='checked'):
        """What comes of a raw message; by default a mkdir in the volume's root, as root."""
        uuid = self.admin.json('volume', 'show', volume)['uuid']
        return machine.execute([TOOL, 'send', machine.home, 'client', f'{node.name[1:]}@{node.address}', uuid, what]).stdout.strip()


class TwoNodes(Case):
    def setUp(self):
        super().setUp()
        os.chmod(self.top, 0o755)
        self.nodes = self.cell(2)
        self.admin = self.nodes[0]
        self.work = self.projects('work', 'replicas=2', 'versions=close(1h)')
        self.web = self.restricted('web', '--label', 'team=web')

    def test_a_grant_confers_no_privilege(self):
        self.admin.run('grant', 'create', 'work/projects/a', '--machine', 'web')
        mine, theirs = pathlib.Path(self.web.mount('work/projects/a')), self.work / 'projects/a'
        capability = bytes.fromhex('01000002' '80000000') + bytes(12)
        for action, *words in ((os.chmod, mine / 'file', 0o4755), (os.chmod, mine / 'file', 0o2755),
                               (os.open, mine / 'new', os.O_CREAT, 0o4755), (os.open, mine, os.O_TMPFILE | os.O_WRONLY, 0o4755),
                               (os.mknod, mine / 'null', 0o20666, os.makedev(1, 3)),
                               (os.setxattr, mine / 'file', 'security.capability', capability)):
            self.assertEqual(error_of(action, *words), 'EPERM', words)
        os.mkdir(mine / 'shared')
        os.chmod(mine / 'shared', 0o2775)
        os.chmod(theirs / 'file', 0o6755)
        save(mine / 'file', 'changed')
        self.assertEqual(os.stat(theirs / 'file').st_mode & 0o7777, 0o755)
        os.chmod(theirs / 'file', 0o6755)  # a transaction writes through the kernel's cache
        self.web.run('txn', mine, '--', 'dd', 'if=/dev/zero', f'of={mine}/file', 'bs=1', 'count=1', 'conv=notrunc')
        self.assertEqual(os.stat(theirs / 'file').st_mode & 0o7777, 0o755)

    def test_ways_in(self):
        admin, web, work = self.admin, self.web, self.work
        self.projects('other', 'replicas=2')
        primary = self.nodes[admin.json('volume', 'show', 'work')['view']['primary'] - 1]
        uuid = admin.json('volume', 'show', 'other')['uuid']
        self.assertEqual(web.json('volume', 'list')['volumes'], [])
        self.assertIn('no grant', self.refused(web, 'mount', 'work', self.path('none')))
        admin.run('grant', 'create', 'work/projects/a', '--machine', 'web')
        for name in 'ab':
            save(work / f'projects/{name}/gone-{name}', name)
            os.unlink(work / f'projects/{name}/gone-{name}')
        admin.run('snapshot', 'create', 'work', 'then')
        top = pathlib.Path(web.mount('work'))
        a, b = top / 'projects/a', top / 'projects/b'

        with self.subTest('another volume'):
            for name in ('other', uuid):
                for words in (('mount', name, self.path('none')), ('volume', 'show', name), ('explain', name), ('snapshot', 'list', name),
                              ('backup', 'create', name, self.path('backups')), ('trash', 'list', name), ('hoard', 'create', name),
                              ('quota', 'show', name), ('where', name)):
                    self.assertNotIn('replica', self.refused(web, *words))
            self.assertEqual([volume['name'] for volume in web.json('volume', 'list')['volumes']], ['work'])
            for words in (('status',), ('node', 'list'), ('metrics',), ('top',), ('grant', 'list')):
                self.assertNotRegex(web.run(*words, '--json', code=None).stdout, f'"other"|{uuid}', words)
            for command in ('doctor', 'web'):
                self.refused(web, command)
            for request in ('overview', 'history', 'figures', 'top', 'certificates', 'machine-list', 'grant-create', 'machine-label', 'user-list',
                            'user-lookup', 'user-set', 'group'):
                answer = web.execute([TOOL, 'call', web.home, 'client', admin.address, json.dumps({'request': request})], code=None).stdout
                self.assertIn('PERM', answer, request)

        with self.subTest('a sibling directory'):
            save(a / 'new', 'new')
            self.assertEqual((work / 'projects/a/new').read_text(), 'new')
            for action, *words in ((os.listdir, top), (os.listdir, top / 'projects'), (os.stat, b), (save, top / 'x', ''),
                                   (os.rename, a / 'new', top / 'projects/new'), (os.link, a / 'new', top / 'new'), (os.rmdir, a),
                                   (os.chmod, top, 0o777), (os.stat, top / '.snapshots/then/projects/b/file'),
                                   (os.setxattr, a, 'system.pactfs.limit', b'bytes=0 files=0')):
                self.assertEqual(error_of(action, *words), 'EACCES', words)
            self.assertEqual((a / '.snapshots/then/file').read_text(), 'of a')
            self.assertEqual(sorted(os.listdir(web.mount('work/projects/a'))), ['file', 'new'])
            self.refused(web, 'mount', 'work/projects/b', self.path('none'))
            self.refused(web, 'snapshot', 'delete', 'work', 'then')
            self.refused(web, 'snapshot', 'create', 'work', 'mine')
            trash = web.run('trash', 'list', 'work').stdout
            self.assertIn('gone-a', trash)
            self.assertNotIn('gone-b', trash)
            web.run('version', 'list', a / 'file')
            self.refused(web, 'version', 'list', b / 'file')
            web.run('txn', a, '--', 'sh', '-ec', f'cd {a}; mkdir d; echo one > d/f; mv d/f g; cat file')
            self.assertEqual((work / 'projects/a/g').read_text(), 'one\n')
            self.assertIn('denied', self.refused(web, 'txn', top, '--', 'cat', b / 'file'))
            self.assertEqual(self.send(web, primary, 'work'), 'reply ACCES')

        with self.subTest('read-only'):
            save(a / 'file', 'changed')
            admin.run('grant', 'delete', 'work/projects/a')
            admin.run('grant', 'create', 'work', '--where', 'team=web', '--read-only')
            self.wait_for('the other directory is open', lambda: error_of(os.stat, b) is None)
            for action, *words in ((save, b / 'file', ''), (os.mkdir, b / 'd'), (os.unlink, b / 'file'), (os.utime, b / 'file'),
                                   (os.rename, b / 'file', b / 'x'), (os.setxattr, b, 'user.x', b''), (os.mkdir, top / '.snapshots/mine')):
                self.assertEqual(error_of(action, *words), 'EROFS', words)
            self.assertIn('Read-only', self.refused(web, 'txn', top, '--', 'touch', b / 'new'))
            self.refused(web, 'restore', a / 'file', '--at', 'then', '--overwrite')
            web.run('backup', 'create', 'work', self.path('whole'))
            web.run('backup', 'restore', self.path('whole'), self.path('all'))
            self.assertEqual(site.read(self.path('all', 'projects/b/file')), b'of b')
            self.assertEqual(self.send(web, primary, 'work'), 'reply READ_ONLY')

        with self.subTest('messages that know no grants'):
            admin.run('grant', 'set', 'work', '--writable')
            self.assertEqual(self.send(web, primary, 'work'), 'reply OK')
            before = primary.json('status')['refused']
            sent = [('work', 'fetch'), ('work', 'join'), ('work', 'chunk'), ('work', 'loan'), ('other', 'checked')]
            self.assertEqual(site.together(lambda one: self.send(web, primary, *one), sent), ['nothing'] * len(sent))
            after = primary.json('status')['refused']
            self.assertEqual([after[kind] - before[kind] for kind in ('message', 'rights')], [4, 1])

    def test_change_and_withdrawal_while_mounted(self):
        admin, web, work = self.admin, self.web, self.work
        admin.run('grant', 'create', 'work', '--machine', 'web')
        where = web.mount('work')
        a, b = pathlib.Path(where, 'projects/a'), pathlib.Path(where, 'projects/b')
        of_a, of_b = (self.enterContext(open(folder / 'file', 'r+b', buffering=0)).fileno() for folder in (a, b))
        fcntl.lockf(of_a, fcntl.LOCK_EX)
        self.assertEqual((os.pread(of_b, 9, 0), sorted(os.listdir(b.parent))), (b'of b', ['a', 'b']))
        save(a / 'cached', 'under a lease')
        os.fsync(of_a)  # also sends the version that the close has made

        admin.run('grant', 'set', 'work', '--read-only')
        # These reads await the end of the leases. Until then a write is buffered, and its refusal gives the holder of a lock EIO.
        self.assertEqual([(work / 'projects/a' / name).read_text() for name in ('cached', 'file')], ['under a lease', 'of a'])
        self.assertEqual([error_of(save, a / 'cached', ''), error_of(os.pwrite, of_a, b'o', 0)], ['EROFS'] * 2)
        self.assertEqual((work / 'projects/a/cached').read_text(), 'under a lease')

        admin.run('grant', 'create', 'work/projects/a', '--machine', 'web')
        admin.run('grant', 'delete', 'work')
        self.wait_for('the sibling is closed', lambda: error_of(os.pread, of_b, 9, 0) == 'EACCES' == error_of(os.listdir, b.parent))
        os.pwrite(of_a, b'OF', 0)
        self.assertEqual((work / 'projects/a/file').read_text(), 'OF a')

        admin.run('grant', 'delete', 'work/projects/a', '--machine', 'web')
        self.assertEqual([error_of(os.pread, of_a, 9, 0), error_of(os.pwrite, of_a, b'x', 0), error_of(os.stat, a / 'file')], ['EACCES'] * 3)
        with open(work / 'projects/a/file', 'r+b') as file:
            self.wait_for('its lock is free', lambda: error_of(fcntl.lockf, file, fcntl.LOCK_EX | fcntl.LOCK_NB) is None)

        admin.run('grant', 'create', 'work', '--machine', 'web')
        self.wait_for('it is fenced by its lost lock', lambda: error_of(save, b / 'again', 'again') == 'EIO')
        self.assertEqual(error_of(fcntl.lockf, of_a, fcntl.LOCK_UN), 'EIO')
        self.wait_for('the mount works again', lambda: error_of(save, b / 'again', 'again') is None)
        self.assertEqual((work / 'projects/b/again').read_text(), 'again')

    def test_commands_under_a_directory_grant(self):
        admin, web, work = self.admin, self.web, self.work
        with self.subTest('no grant'):
            self.assertIn('no grant', web.run('volume', 'list').stdout)
        for directory in ('projects/a', 'e'):
            admin.run('grant', 'create', f'work/{directory}', '--machine', 'web')
        for file in (work / 'hr/pay', work / 'projects/a/sub/gone'):
            file.parent.mkdir()
            save(file, 'text')
            file.unlink()
        os.rename(work / 'hr', work / 'e')
        admin.run('snapshot', 'create', 'work', 'then')
        trash = web.json('trash', 'list', 'work')['removed']
        with self.subTest('the trash has no name that was never granted'):
            self.assertEqual([os.path.basename(one['path']) for one in trash], ['gone'])
        with self.subTest('paths in the trash'):
            self.assertEqual(trash[0]['path'], '/projects/a/sub/gone')
        a = pathlib.Path(web.mount('work/projects/a'))
        with self.subTest('restore a snapshot'):
            save(a / 'file', 'changed')
            web.run('restore', a / 'file', '--at', 'then', '--overwrite')
            self.assertEqual((a / 'file').read_text(), 'of a')
        with self.subTest('restore a time'):
            web.run('restore', a / 'sub/gone', '--at', trash[0]['at'])
            self.assertEqual((a / 'sub/gone').read_text(), 'text')
        with self.subTest('the snapshots of the root'):
            then = pathlib.Path(web.mount('work'), '.snapshots/then')
            self.assertEqual((then / 'projects/a/file').read_text(), 'of a')
            self.assertEqual([error_of(os.listdir, then), error_of(os.stat, then / 'projects/b'), error_of(os.rmdir, then)], ['EACCES'] * 3)
        admin.run('volume', 'create', 'notes', 'preset=offline', 'replicas=2')
        admin.run('grant', 'create', 'notes/a', '--machine', 'web')
        for words in (('backup', 'create', 'work', self.path('partial')), ('snapshot', 'create', 'work', 'mine'), ('conflict', 'list', 'notes'),
                      ('quota', 'show', 'work'), ('quota', 'set', a, '1G')):
            with self.subTest(words[:2]):
                self.assertIn('grant on the whole volume', self.refused(web, *words))
        with self.subTest('no backup is left'):
            self.assertFalse(os.path.exists(self.path('partial')))
        with self.subTest('read-only'):
            admin.run('grant', 'delete', 'work/e')
            admin.run('grant', 'set', 'work/projects/a', '--read-only')
            admin.run('grant', 'create', 'work', '--machine', 'web', '--read-only')
            self.assertIn('writable grant', self.refused(web, 'snapshot', 'delete', 'work', 'then'))

    def test_status_names_a_lost_grant(self):
        admin, web, a = self.admin, self.web, self.work / 'projects/a'
        admin.run('grant', 'create', 'work/projects/a', '--machine', 'web')
        mounts = [web.mount('work'), web.mount('work/projects/a')]

        def expect(*causes):
            status = web.json('status', code=1 if any(causes) else 0)
            troubles = {one['dir']: one.get('trouble', '') for one in status['mounts']}
            for where, cause in zip(mounts, causes):
                self.assertRegex(troubles[where], cause or '^$')
        expect(None, None)
        admin.run('volume', 'delete', 'work', '--yes', '--force')
        expect('volume restore', 'volume restore')
        admin.run('volume', 'restore', 'work')
        self.wait_for('the mounts work again', lambda: not any(error_of(os.stat, path) for path in (a, mounts[1], f'{mounts[0]}/projects/a/file')))
        os.rename(a, a.parent / 'old')
        expect('renamed', 'renamed')
        a.mkdir()
        expect(None, 'mount it again')
        admin.run('grant', 'create', 'work/projects/b', '--machine', 'web')
        admin.run('grant', 'delete', 'work/projects/a')
        expect(None, 'is gone')
        admin.run('grant', 'delete', 'work/projects/b')
        expect('grant create', 'grant create')
        admin.run('machine', 'delete', 'web')
        expect('join again', 'join again')

    def test_a_mount_outlasts_its_process_without_a_grant(self):
        admin, web = self.admin, self.web
        admin.run('grant', 'create', 'work', '--machine', 'web')
        where = web.mount('work')
        file = self.enterContext(open(f'{where}/projects/a/file', 'rb', buffering=0))
        admin.run('grant', 'delete', 'work')
        self.assertIn('keeps its process', self.refused(web, 'handover', where))
        old = web.release_mount(where)
        os.kill(*old, signal.SIGKILL)
        self.wait_for('the new process waits', lambda: 'no grant' in web.mount_status(where).get('trouble', ''))
        admin.run('grant', 'create', 'work', '--machine', 'web')
        web.await_successor(where, old)
        self.assertEqual(file.read(), b'of a')

    def test_unsent_changes_stay_until_their_file_can_be_read(self):
        admin, web = self.admin, self.web
        here = self.projects('drafts', 'replicas=2', 'share=session')
        admin.run('grant', 'create', 'drafts', '--machine', 'web')
        where = web.mount('drafts')
        file = os.open(f'{where}/projects/a/file', os.O_WRONLY)
        os.write(file, b'OF')
        save(here / 'projects/a/file', 'of another')
        web.crash_mount(where)
        self.assertRaises(OSError, os.close, file)
        kept, = self.wait_for('the changes are kept', lambda: web.json('unsent', 'list', code=None)['unsent'])
        admin.run('grant', 'delete', 'drafts')
        self.wait_for('its leases have ended', lambda: error_of(os.listdir, where))
        self.assertIn('stay in the home', self.refused(web, 'unsent', 'recover', kept['id'], self.path('early')))
        admin.run('grant', 'create', 'drafts', '--machine', 'web')
        self.wait_for('the mount works again', lambda: not error_of(os.listdir, where))
        web.run('unsent', 'recover', kept['id'], self.path('late'))
        self.assertEqual(site.read(self.path('late/files/projects/a/file')), b'OF a')

    def revoke(self, name):
        for row in self.admin.json('certificate', 'list')['certificates']:
            if row['name'] == name:
                self.admin.run('certificate', 'revoke', row['serial'])

    def test_unmounting_after_a_revocation(self):
        plain = self.machine('plain').join(self.admin, role='client')
        clean, dirty = plain.mount('work'), plain.mount('work')
        self.assertEqual(site.read(f'{clean}/projects/a/file'), b'of a')
        save(f'{clean}/synced', 'synced')
        with open(f'{dirty}/projects/b/file', 'r+b') as file:
            memory = mmap.mmap(file.fileno(), 0)
        self.assertEqual(memory[:], b'of b')
        memory[:2] = b'OF'
        self.revoke('plain')
        for where in (clean, dirty):
            self.wait_for('the refusal', lambda where=where: error_of(os.mkdir, f'{where}/d') and 'refuses' in plain.mount_status(where)['trouble'])
        memory.close()
        plain.release_mount(dirty)
        said = plain.run('umount', dirty, code=None).stderr
        if (self.work / 'projects/b/file').read_text() != 'OF b':  # the kernel may write a page at any time
            self.assertIn('may be lost', said)
        plain.umount(clean)

    def test_a_revoked_machine_learns_that_its_name_is_taken(self):
        self.admin.run('grant', 'create', 'work', '--machine', 'web')
        where = self.web.mount('work')
        self.revoke('web')
        self.wait_for('the refusal', lambda: error_of(os.mkdir, f'{where}/d') and 'refuses' in self.web.mount_status(where)['trouble'])
        logs = ''.join(log.read_text() for log in pathlib.Path(self.web.home, 'mounts').glob('*.log'))
        for said in (self.web.mount_status(where)['trouble'], logs):
            self.assertIn('under a new name or after pactfs machine delete', said)

    def test_joining_again(self):
        admin = self.admin
        plain = self.machine('plain').join(admin, role='client')
        key = pathlib.Path(plain.home, 'tls/client.key')
        old_key, code = key.read_text(), admin.invite('--client', '--restricted')
        with self.subTest('a client in good standing stays as it is'):
            self.assertIn('another home', self.refused(plain, 'join', code, plain.home))
        where = plain.mount('work')
        self.revoke('plain')
        self.wait_for('the refusal', lambda: not plain.succeeds('volume', 'list'))
        self.wait_for('both nodes refuse it', lambda: error_of(os.mkdir, f'{where}/d') and 'refuses' in plain.mount_status(where)['trouble'])
        self.assertIn('pactfs umount', self.refused(plain, 'join', code, plain.home))
        plain.release_mount(where)
        plain.run('umount', where, code=None)
        plain.run('join', code, plain.home, '--name', 'plain')
        self.assertNotEqual(key.read_text(), old_key)
        admin.run('grant', 'create', 'work/projects/a', '--machine', 'plain')
        where = plain.mount('work')
        self.assertEqual((site.read(f'{where}/projects/a/file'), error_of(os.listdir, where)), (b'of a', 'EACCES'))

        admin.run('machine', 'delete', 'web')
        self.web.run('join', admin.invite('--client', '--restricted'), self.web.home)
        admin.run('grant', 'create', 'work', '--machine', 'web')
        self.assertEqual(site.read(f'{self.web.mount("work")}/projects/b/file'), b'of b')

    def test_a_hoard_outlasts_joining_again(self):
        admin = self.admin
        here = self.projects('notes', 'preset=offline', 'replicas=2')
        laptop = self.machine('laptop').join(admin, role='client')
        where = laptop.mount('notes')
        laptop.run('hoard', 'create', where)
        admin.umount(str(here))
        admin.umount(str(self.work))
        self.down(*self.nodes)
        save(f'{where}/unsent', 'kept')
        laptop.release_mount(where)
        laptop.run('umount', where, code=None)
        self.up(*self.nodes)
        admin.wait_healthy('notes')
        self.revoke('laptop')
        self.wait_for('the refusal', lambda: not laptop.succeeds('volume', 'list'))
        here = pathlib.Path(admin.mount('notes'))
        self.assertFalse((here / 'unsent').exists())
        laptop.run('join', admin.invite('--client', '--restricted'), laptop.home, '--name', 'laptop')
        self.assertIn("cannot send the hoard's changes", laptop.run('status').stdout)
        self.assertIn("cannot send the hoard's changes", self.refused(laptop, 'hoard', 'delete', 'notes'))
        self.revoke('laptop')
        self.wait_for('the refusal', lambda: not laptop.succeeds('volume', 'list'))
        laptop.run('join', admin.invite('--client'), laptop.home)
        laptop.mount('notes')
        self.wait_for('the reintegration', lambda: (here / 'unsent').exists() and (here / 'unsent').read_text() == 'kept')

    def test_a_reader_caches(self):
        self.admin.run('grant', 'create', 'work', '--machine', 'web', '--read-only')
        where = self.web.mount('work')
        file = pathlib.Path(where, 'projects/b/file')
        self.wait_for('it answers from its leases', lambda: file.read_text() and self.web.mount_status(where)['answered_here'])
        self.assertEqual((error_of(os.open, file, os.O_WRONLY), os.access(file, os.W_OK)), ('EROFS', False))
        self.admin.run('grant', 'create', 'work/projects/a', '--machine', 'web')
        self.wait_for('a part is writable', lambda: error_of(save, file.parent.parent / 'a/new', '') is None)
        self.assertFalse(os.access(self.web.mount('work/projects/b'), os.W_OK))
        self.admin.run('grant', 'delete', 'work/projects/a')
        self.wait_for('it is read-only again', lambda: not os.access(file, os.W_OK))
        save(self.work / 'projects/b/file', 'newer')
        self.assertEqual(file.read_text(), 'newer')
        self.admin.run('grant', 'delete', 'work')
        self.wait_for('its leases have ended', lambda: error_of(file.read_text) == 'EACCES')

    def check_descriptors(self, here, a):
        """They keep the rights of their opening, and root gains none by them. `here` is `a` without root squash."""
        self.web.execute([sys.executable, '-c', DROPS_PRIVILEGES, str(a)])
        self.assertNotIn('denied', ''.join(log.read_text() for log in pathlib.Path(self.web.home, 'mounts').glob('*.log')))
        self.assertEqual([(here / name).read_text() for name in ('log', 'copy')], ['two', 'two'])
        self.as_user(self.web, f'cd {a}; echo kept > public; chmod 644 public; truncate -s 1M sparse; chmod 444 sparse; cp sparse again')
        self.assertEqual([error_of(os.truncate, a / 'public', 0), error_of(os.open, a / 'public', os.O_RDONLY | os.O_TRUNC)], ['EACCES'] * 2)
        self.assertEqual((here / 'public').read_text(), 'kept\n')

    def test_root_squash(self):
        web, here = self.web, self.work / 'projects/a'
        self.admin.run('grant', 'create', 'work/projects/a', '--machine', 'web', '--root-squash')
        here.chmod(0o777)
        (here / 'file').chmod(0o600)
        (here / 'team').mkdir()
        os.chown(here / 'team', 0, GROUP)
        (here / 'team').chmod(0o770)
        a = pathlib.Path(web.mount('work'), 'projects/a')
        save(a / 'by-root', '')
        self.assertEqual((here / 'by-root').stat()[4:6], (NOBODY, NOBODY))
        mapped = "import mmap; f = open('team/own', 'r+b'); m = mmap.mmap(f.fileno(), 0); m[:2] = b'ok'; m.flush()"
        self.as_user(web, f'cd {a}; umask 077; head -c 9000000 /dev/urandom > team/own; python3 -c "{mapped}"')
        self.assertEqual(self.as_user(web, f'cat {a}/team/own | wc -c; head -c 2 {a}/team/own'), '9000000\nok')
        self.as_user(web, f'umask 077; echo mine > {a}/private')
        self.assertEqual([error_of(open, a / 'file'), error_of(open, a / 'private'), error_of(os.listdir, a / 'team'),
                          error_of(os.chown, a / 'by-root', 0, 0)], ['EACCES', 'EACCES', 'EACCES', 'EPERM'])
        for name, mode in ('program', 0o711), ('roots', 0o700):
            shutil.copy('/bin/true', here / name)
            (here / name).chmod(mode)
        self.as_user(web, f'cd {a}; ./program; if cat program || ./roots; then false; fi')
        self.check_descriptors(here, a)
        self.admin.run('grant', 'set', 'work/projects/a', '--no-root-squash')
        self.wait_for('root is root', lambda: error_of((a / 'private').read_text) is None)

    def test_bound_and_restricted(self):
        bound = self.restricted('bound', '--uid', str(USER))
        self.admin.run('grant', 'create', 'work/projects/a', '--machine', 'bound')
        (self.work / 'projects/a').chmod(0o777)
        a = pathlib.Path(bound.mount('work'), 'projects/a')
        save(a / 'new', '')
        self.assertEqual((self.work / 'projects/a/new').stat().st_uid, USER)
        self.assertEqual([error_of(save, a / 'file', ''), error_of(os.stat, a.parent / 'b')], ['EACCES'] * 2)

    def test_the_restriction_stays(self):
        admin, web = self.admin, self.web

        def volumes(machine):
            return [volume['name'] for volume in machine.json('volume', 'list')['volumes']]
        admin.run('volume', 'create', 'other', 'replicas=2')
        admin.run('grant', 'create', 'other', '--machine', 'web')
        renewed = json.loads(web.execute([TOOL, 'renew', web.home, 'client', admin.address]).stdout)
        pathlib.Path(web.home, 'tls/client.crt').write_text(renewed['certificate'])
        self.down(*self.nodes)
        self.up(*self.nodes)
        self.wait_for('its grant is known', lambda: volumes(web) == ['other'])

        admin.run('volume', 'rename', 'other', 'renamed')
        admin.run('volume', 'create', 'other', 'replicas=2')
        self.wait_for('the grant follows the volume', lambda: volumes(web) == ['renamed'])
        admin.run('volume', 'delete', 'renamed', '--yes')
        admin.run('volume', 'create', 'renamed', 'replicas=2')
        self.wait_for('the namesake is not granted', lambda: volumes(web) == [])

        admin.run('grant', 'create', 'work', '--machine', 'web')
        namesake, code = self.machine('namesake'), admin.invite('--client', '--restricted')
        self.assertIn("'web' already", self.refused(namesake, 'join', code, namesake.home, '--name', 'web'))
        admin.run('machine', 'delete', 'web')
        namesake.run('join', code, namesake.home, '--name', 'web')
        self.assertEqual(admin.json('grant', 'list')['grants'], [])
        admin.run('grant', 'create', 'work', '--where', 'team=ml')
        self.assertEqual(volumes(namesake), [])
        self.refused(namesake, 'machine', 'set', 'web', 'team=ml')
        admin.run('machine', 'set', 'web', 'team=ml')
        self.assertEqual([volumes(namesake), volumes(web)], [['work'], []])

    def test_a_reusable_invitation(self):
        code = self.admin.invite('--client', '--restricted', '--reusable', '--label', 'pool=a')
        self.admin.run('grant', 'create', 'work/projects/a', '--where', 'pool=a')
        for name in ('one', 'two'):  # both ask for the host's name
            machine = self.machine(name)
            machine.run('join', code, machine.home)
            self.wait_for('it has the grant', lambda: [grant['where'] for grant in machine.json('grant', 'list')['grants']] == ['pool=a'])
        self.assertEqual(len(self.admin.json('machine', 'list', '--where', 'pool=a')['machines']), 2)

    def test_commands(self):
        admin = self.admin
        plain = self.machine('plain').join(admin, role='client')
        self.assertIn('invite --client --restricted', self.refused(admin, 'grant', 'create', 'work', '--machine', 'plain'))
        self.assertEqual([volume['name'] for volume in plain.json('volume', 'list')['volumes']], ['work'])
        for words in (('--machine', 'nobody'), ('--machine', 'web', '--home', plain.home), ('--machine', 'web', '--home', self.web.home)):
            self.refused(admin, 'grant', 'create', 'work', *words)
        self.refused(admin, 'grant', 'create', 'work/projects/../x', '--machine', 'web')
        for words in (('grant', 'create', 'work'), ('grant', 'set', 'work'), ('invite', '--restricted'), ('invite', '--client', '--label', 'a=b')):
            admin.run(*words, code=2)
        self.assertIn('has no directory', admin.run('grant', 'create', 'work/typo', '--machine', 'web').stderr)
        self.assertIn('no restricted client matches', admin.run('grant', 'create', 'work/projects/a', '--where', 'gpu').stderr)
        grant = admin.json('grant', 'create', 'work/projects//a/', '--where', 'team=web', '--read-only')['grant']
        self.assertEqual((grant['directory'], grant['machines'], grant['read_only']), ('projects/a', ['web'], True))
        self.assertEqual(admin.json('grant', 'create', self.work / 'projects/a', '--where', 'team=web', '--read-only')['grant'], grant)
        self.assertIn(grant['id'], self.refused(admin, 'grant', 'create', 'work/projects/a', '--where', 'team=web'))
        self.assertIn('2 grants', self.refused(admin, 'grant', 'delete', 'work/projects/a'))
        admin.run('grant', 'delete', grant['id'], '--dry-run')
        self.assertEqual(admin.json('grant', 'show', grant['id'])['grant'], grant)
        for listed in (admin.json('grant', 'list', 'work', '--machine', 'web'), self.web.json('grant', 'list')):
            self.assertEqual([one['directory'] for one in listed['grants']], ['projects/a', 'typo'])


class ThreeNodes(Case):
    def setUp(self):
        super().setUp()
        os.chmod(self.top, 0o755)
        self.nodes = self.cell(3)
        self.admin = self.nodes[0]
        self.web = self.restricted('web', inviter=self.nodes[1])

    def check_contract(self, name):
        here = self.projects(name, *CONTRACTS[name])
        self.admin.run('grant', 'create', f'{name}/projects/a', '--machine', 'web')
        a = pathlib.Path(self.web.mount(name), 'projects/a')
        self.wait_for(f'{name} has the file', lambda: error_of(os.stat, a / 'file') is None and (a / 'file').read_text() == 'of a')
        save(a / 'large', 'x' * (5 << 20))
        os.rename(a / 'large', a / 'renamed')
        self.assertEqual((a / 'renamed').read_text(), 'x' * (5 << 20), name)
        self.wait_for(f'{name} has the change', (here / 'projects/a/renamed').exists)
        self.assertEqual([error_of(os.stat, a.parent / 'b'), error_of(os.listdir, a.parent)], ['EACCES'] * 2, name)
        self.admin.run('grant', 'set', f'{name}/projects/a', '--read-only')
        self.assertEqual([error_of(save, a / 'file', ''), error_of(os.mkdir, a / 'd')], ['EROFS'] * 2, name)
        self.admin.run('grant', 'set', f'{name}/projects/a', '--writable')
        self.wait_for(f'the mount of {name} is writable', lambda: error_of(a.chmod, 0o777) is None)
        self.admin.run('grant', 'set', f'{name}/projects/a', '--root-squash')
        self.assertEqual(error_of(save, a / 'file', ''), 'EACCES', name)
        self.wait_for(f'the mount of {name} knows of root squash', lambda: self.web.mount_status(str(a.parent.parent)).get('root_squash'))
        self.as_user(self.web, f'cd {a}; umask 077; echo one > own; echo two >> own; sync own')
        self.assertEqual((self.as_user(self.web, f'cat {a}/own'), error_of((a / 'own').read_text)), ('one\ntwo\n', 'EACCES'), name)
        self.web.execute([sys.executable, '-c', DROPS_PRIVILEGES, str(a)])

        b = a.parent / 'b'
        self.admin.run('grant', 'create', name, '--machine', 'web')
        save(b / 'cached', 'cached')
        with open(b / 'cached', 'rb', buffering=0) as file:
            self.assertEqual((file.read(), sorted(os.listdir(b))), (b'cached', ['cached', 'file']), name)
            self.admin.run('grant', 'delete', name)
            self.wait_for(f'the cache of {name} has ended', lambda: error_of(os.listdir, b) == 'EACCES' == error_of(os.open, b / 'cached', os.O_RDONLY))
        self.assertEqual((a / 'file').read_text(), 'of a', name)
        return a

    def test_contracts(self):
        with ThreadPoolExecutor(len(CONTRACTS)) as pool:
            checks = {name: pool.submit(self.check_contract, name) for name in CONTRACTS}
        for name, check in checks.items():
            with self.subTest(name):
                check.result()
        self.assertIn('restricted', self.refused(self.web, 'hoard', 'create', 'offline'))
        save(self.path('rule.lua'), 'return "done"\n')
        self.assertIn('denied', self.refused(self.web, 'apply', self.path('rule.lua'), checks['calendar'].result()))
        relayed = [self.send(self.web, node, 'mirror') for node in self.nodes]
        self.assertEqual(set(relayed) - {'moved'}, {'reply ACCES'})
        self.assertGreater(relayed.count('reply ACCES'), 1)

    def test_failover_and_a_start_without_the_registry(self):
        first, second, third = self.nodes
        self.projects('work')
        first.wait_healthy('work')
        second.run('grant', 'create', 'work/projects/a', '--machine', 'web')
        a = pathlib.Path(self.web.mount('work'), 'projects/a')
        file = self.enterContext(open(a / 'file', 'r+b', buffering=0)).fileno()
        fcntl.lockf(file, fcntl.LOCK_EX)
        for volume in ('kept', 'withdrawn'):
            third.create(volume)
            first.run('grant', 'create', volume, '--machine', 'web')
        first.run('grant', 'delete', 'withdrawn')
        primary = self.nodes[first.json('volume', 'show', 'work')['view']['primary'] - 1]
        primary.kill()
        self.assertEqual((os.pwrite(file, b'OF', 0), os.pread(file, 9, 0)), (2, b'OF a'))
        self.assertEqual(error_of(os.stat, a.parent / 'b'), 'EACCES')
        fcntl.lockf(file, fcntl.LOCK_UN)
        self.kill(*(node for node in self.nodes if node.pid))
        self.web.kill_mount(str(a.parent.parent))
        third.up()
        self.assertEqual(sorted(grant['volume'] for grant in self.web.json('grant', 'list')['grants']), ['kept', 'work'])
        for volume, known in (('kept', True), ('withdrawn', False)):
            request = json.dumps({'request': 'resolve', 'volume': volume})
            answer = self.web.execute([TOOL, 'call', self.web.home, 'client', third.address, request], code=None).stdout
            self.assertEqual(json.loads(answer)['ok'], known, answer)


if __name__ == '__main__':
    harness.main()
