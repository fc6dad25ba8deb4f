#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Guests, whom nobody knows: they read what is open to them while others write, get nothing else, and are shut out again."""
import fcntl
import json
import os
import shutil
import signal
import subprocess
import time

from harness import cell

OPEN = 'least = 1\nguests = read\n'


class Guests(cell.Mounting):
    def guest(self, name='guest', code=None):
        """A machine that has joined with a code for guests."""
        home = os.path.join(self.top, name)
        self.tool('join', home, code or self.code, '-', name)
        return home

    def invite_guests(self, **words):
        answer = self.good(self.nodes[0], 'invite', role='guest', **words)
        self.code, self.serial = answer['code'], answer['serial']

    def visit(self, home, volume='open', **options):
        mount = cell.Mount(home, volume, os.path.join(self.top, f'm{len(self.mounts)}'), **options)
        self.mounts.append(mount)
        return mount

    def call(self, home, request, **words):
        """As the guest, whatever the command would think of it."""
        said = self.tool('call', home, 'client', self.nodes[0].address, json.dumps({'request': request, **words}))
        return json.loads(said.splitlines()[0])

    def refused(self, where, change, *words):
        with self.assertRaises(OSError, msg=change.__name__) as raised:
            change(*words)
        self.assertEqual(raised.exception.errno, 30, f'{change.__name__} at {where}: {raised.exception}')  # EROFS

    def rows(self):
        return self.good(self.nodes[0], 'certificates')['certificates']


class Reading(Guests):
    def setUp(self):
        super().setUp()
        self.first()
        self.join('b')
        self.volume('open', OPEN, replicas=2)
        self.volume('secret', 'least = 1\n', replicas=2)
        self.invite_guests(name='course')

    def fill(self):
        member = self.mount(self.nodes[0], 'open')
        for name, mode, text in (('public', 0o644, 'for all'), ('private', 0o600, 'for me')):
            with open(os.path.join(member.where, name), 'w', encoding='utf-8') as file:
                os.fchmod(file.fileno(), mode)
                file.write(text)
        names = os.path.join(member.where, 'names')
        os.mkdir(names)
        shutil.copy(os.path.join(member.where, 'public'), names)
        os.chmod(names, 0o744)
        return member

    def test_reads_while_others_write(self):
        member, known = self.fill(), len(self.rows())
        writer = cell.Writer(member.where)
        writer.start()
        try:
            guests = [self.visit(self.guest(name)) for name in ('one', 'two')]
            self.assertEqual([one.ready.get('ok') for one in guests], [True, True], guests[0].ready)
            for one in guests:
                self.look(one.where)
            self.wait_for('the newest file', lambda: writer.acknowledged[-1] in os.listdir(guests[0].where))
            name = writer.acknowledged[-1]
            with open(os.path.join(guests[1].where, name), encoding='utf-8') as file:
                self.assertEqual(file.read(), name)
        finally:
            writer.ended.set()
            writer.join(cell.PATIENCE_S)
        self.assertEqual(writer.errors, [])
        self.assertEqual(len(self.rows()), known)  # nothing was noted of them
        there = self.good(self.nodes[0], 'guests')
        self.assertEqual((sorted(one['name'] for one in there['guests']), there['silent']), (['one', 'two'], []))
        self.assertEqual([one.end() for one in guests], [0, 0])

    def look(self, where):
        path = os.path.join(where, 'public')
        with open(path, encoding='utf-8') as file:
            self.assertEqual(file.read(), 'for all')
            fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)  # among the programs here
        with self.assertRaises(PermissionError):  # though this is root
            open(os.path.join(where, 'private'), encoding='utf-8').close()
        names = os.path.join(where, 'names')  # which all may read, and not search
        self.assertEqual(os.listdir(names), ['public'])
        with self.assertRaises(PermissionError):
            os.stat(os.path.join(names, 'public'))
        new = os.path.join(where, 'new')
        for change, *words in ((open, path, 'a'), (open, new, 'w'), (os.mkdir, new), (os.unlink, path), (os.rename, path, new), (os.link, path, new),
                               (os.symlink, 'x', new), (os.chmod, path, 0o777), (os.chown, path, 1, 1), (os.truncate, path, 0), (os.utime, path),
                               (os.setxattr, path, 'user.a', b'b')):
            self.refused(where, change, *words)

    def test_gets_nothing_else(self):
        """Whatever a changed program asks for."""
        home = self.guest()
        self.assertIn("There is no volume 'secret'. ", self.visit(home, 'secret').ready['error'])
        self.assertNotIn('secret', self.visit(home, 'secrat').ready['error'])
        self.assertEqual([one['name'] for one in self.call(home, 'volume-list')['volumes']], ['open'])
        self.assertEqual(self.call(home, 'names')['volumes'], {})
        self.assertEqual(self.call(home, 'volume-show', volume='secret')['code'], 'NO_VOLUME')
        self.assertEqual(self.call(home, 'nodes')['registry']['urls'], [])
        self.assertNotIn('home', self.call(home, 'status'))
        self.assertFalse(self.call(home, 'locate', cell='other')['ok'])
        for request in ('invite', 'certificates', 'guests', 'revoke', 'leave', 'volume-create', 'volume-set', 'volume-delete', 'volume-restore',
                        'volume-move', 'volume-relocate', 'volume-rescue', 'scrub', 'clean', 'volume-state', 'hand-over', 'find', 'found', 'isolate', 'stop',
                        'overview', 'history', 'figures'):
            self.assertEqual(self.call(home, request, volume='open', name='x', cell='x', node=2).get('code'), 'PERM', request)
        uuids = {one['name']: one['uuid'] for one in self.good(self.nodes[0], 'volume-list')['volumes']}
        primary = self.good(self.nodes[0], 'volume-show', volume='open')['view']['primary']
        address = self.nodes[primary - 1].address
        if primary == 1:  # the tool speaks to node 1
            self.assertEqual(self.tool('send', home, 'client', address, uuids['open'], 'checked'), 'reply PERM')
        for what in ('heartbeat', 'record', 'join', 'take_over', 'resign'):
            self.assertEqual(self.tool('send', home, 'client', self.nodes[0].address, uuids['open'], what), 'nothing')
        for what in ('where', 'checked'):
            self.assertEqual(self.tool('send', home, 'client', self.nodes[0].address, uuids['secret'], what), 'nothing')
        self.assertIn('guest of the cell', self.visit(home, at='@1700000000').ready['error'])
        self.good(self.nodes[0], 'volume-set', volume='open', contract=f'preset = strong\nreplicas = 2\n{OPEN}'.replace('read', 'none'))
        self.wait_for('it is closed', lambda: self.call(home, 'volume-list')['volumes'] == [])


class Out(Guests):
    """One node is enough."""

    def setUp(self):
        super().setUp()
        self.first()
        self.volume('open', OPEN, replicas=2)
        self.invite_guests()

    def works(self, mount):
        try:
            os.listdir(mount.where)
            return True
        except OSError:
            return False

    def test_shut_out(self):
        """One guest, then all that came with a code that has leaked; and nobody else comes in with it."""
        homes = [self.guest(name) for name in ('bad', 'good')]
        bad, good = (self.visit(home) for home in homes)
        self.assertTrue(self.works(bad) and self.works(good), (bad.ready, good.ready))
        serial = next(one['serial'] for one in self.good(self.nodes[0], 'guests')['guests'] if one['name'] == 'bad')
        self.good(self.nodes[0], 'revoke', serial=serial)
        self.wait_for('errors for one', lambda: not self.works(bad))
        self.assertTrue(self.works(good))
        self.tool('certify', homes[0], 'client', '-10', self.nodes[0].home)
        self.assertIn("revoked this machine's access", self.visit(homes[0]).ready['error'])
        self.good(self.nodes[0], 'revoke', serial=self.serial)
        self.wait_for('errors for all', lambda: not self.works(good))
        said = self.tool('join', os.path.join(self.top, 'late'), self.code, '-', 'late', code=1)
        self.assertIn('code was revoked', said)
        self.assertEqual({row['role'] for row in self.rows() if row['revoked']}, {'guest'})
        self.invite_guests()
        self.assertTrue(self.works(self.visit(self.guest('new'))))

    def test_comes_back(self):
        """After its certificate has ended, with the code that it keeps; as long as that is good."""
        home = self.guest()
        self.tool('certify', home, 'client', '-10', self.nodes[0].home)
        mount = self.visit(home)
        self.assertTrue(mount.ready.get('ok') and self.works(mount), mount.ready)
        self.assertEqual(mount.end(), 0)
        self.tool('certify', home, 'client', '3', self.nodes[0].home)
        mount, until = self.visit(home), time.monotonic() + 5
        self.wait_for('a renewed certificate', lambda: time.monotonic() > until and self.works(mount))

    def test_sleeps(self):
        """Its certificate ends while the machine of a mount sleeps."""
        home = self.guest()
        self.tool('certify', home, 'client', '3', self.nodes[0].home)
        mount = self.visit(home)
        mount.process.send_signal(signal.SIGSTOP)
        self.wait_for('the end of its connections', lambda: self.good(self.nodes[0], 'guests')['guests'] == [])
        mount.process.send_signal(signal.SIGCONT)
        self.wait_for('another certificate', lambda: self.works(mount))

    def test_commands(self):
        """As docs/operate/access.md has them."""
        def pactfs(*words, code=0, cwd=self.top):
            done = subprocess.run([cell.PACTFS, *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=cell.PATIENCE_S,
                                  check=False, cwd=cwd)
            self.assertEqual(done.returncode, code, done.stdout)
            return done.stdout
        at, home = ('--home', self.nodes[0].home), os.path.join(self.top, 'laptop')
        code = pactfs('invite', '--guest', '--days', '3', '--name', 'talk', *at).strip()
        self.assertIn('a guest of the cell', pactfs('join', code, home))
        self.assertIn('open', pactfs('volume', 'list', '--home', home))
        self.assertIn('Guests may read', pactfs('explain', 'open', '--home', home).replace('\n', ' '))
        self.assertIn('is a guest', pactfs('status', home))
        self.assertIn('this machine is a guest', pactfs('web', '--home', home, code=1))
        self.assertIn('guests make no backups', pactfs('backup', 'create', 'open', os.path.join(self.top, 'backups'), '--home', home, code=1))
        self.addCleanup(subprocess.run, [cell.PACTFS, 'umount', os.path.join(self.top, 'open')], check=False, capture_output=True)
        pactfs('mount', 'cell/open')  # the home that joined last
        self.assertTrue(os.path.ismount(os.path.join(self.top, 'open')))
        self.assertIn(os.uname().nodename.split('.')[0], pactfs('certificate', 'list', '--guests', *at))
        pactfs('umount', os.path.join(self.top, 'open'))
        self.assertRegex(pactfs('certificate', 'list', *at), "talk +guests' code")
        self.assertIn('no cell', pactfs('mount', 'elsewhere/open', code=1))
        self.assertIn('leave one of', pactfs('invite', '--guest', '--client', *at, code=2))


if __name__ == '__main__':
    cell.main(verbosity=2)
