#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A mount survives its process: what programs hold goes on, and what cannot go on gives an error."""
import contextlib
import errno
import fcntl
import json
import mmap
import os
import pathlib
import shutil
import signal
import sqlite3
import subprocess
import sys

import harness
from harness import site, supervisor
from harness.processes import PATIENCE_S, detach, is_mounted, keepers_of, kill_all, libc, run, signal_all, text_of, until, wait_gone

SOAK = bool(os.environ.get('PACTFS_SOAK'))
PRESETS = os.environ.get('PACTFS_PRESETS', 'edge offline mirror config calendar vm' if SOAK else 'edge').split()
LOCK = 'import fcntl, sys; fcntl.lockf(open(sys.argv[1], "r+"), fcntl.LOCK_EX | fcntl.LOCK_NB)'
INSERT = 'import sqlite3, sys; sqlite3.connect(sys.argv[1], 0, isolation_level=None).execute("insert into t values (0)")'


def succeeds(*words):
    return site.finish(words, b'', PATIENCE_S).returncode == 0


class Restart(site.Case):
    def begin(self, nodes=2):
        self.nodes = self.cell(nodes)
        self.node = self.nodes[0]

    def volume(self, name, *contract):
        self.node.create(name, *contract)
        self.here, self.there = self.node.mount(name), self.node.mount(name)

    def waiting(self, *words):
        child = subprocess.Popen(words)
        self.addCleanup(child.kill)
        return child

    def hold_everything(self, restart, name):
        here, there = f'{self.here}/{name}', f'{self.there}/{name}'
        os.makedirs(f'{here}/many')
        names = sorted(f'{number:0200}' for number in range(200))
        for one in names:
            os.mknod(f'{here}/many/{one}')
        with contextlib.ExitStack() as stack:
            log, gone, mapped, locked, whole = (stack.enter_context(open(f'{here}/{one}', 'a+b', buffering=0))
                                                for one in ('log', 'gone', 'mapped', 'locked', 'whole'))
            gone.write(b'nameless')
            os.unlink(gone.name)
            mapped.truncate(4096)
            memory = stack.enter_context(mmap.mmap(mapped.fileno(), 4096))
            fcntl.lockf(locked, fcntl.LOCK_EX)
            fcntl.flock(whole, fcntl.LOCK_EX)
            waiter, impatient = (self.waiting('flock', whole.name, 'true') for _ in range(2))
            until('both wait', lambda: all('request_wait' in text_of(f'/proc/{one.pid}/wchan') for one in (waiter, impatient)))
            listing = stack.enter_context(os.scandir(f'{here}/many'))
            listed = [next(listing).name]
            os.mkdir(bound := self.path(name))
            run('mount', '--bind', here, bound)
            stack.callback(detach, bound)
            memory[:3] = b'one'
            log.write(b'one')
            with contextlib.chdir(here):
                restart(self.here)
                self.assertEqual((os.getcwd(), site.read('log')), (here, b'one'))
            log.write(b'two')
            os.fsync(log.fileno())
            memory[3:6] = b'two'
            memory.flush()
            self.assertEqual(site.read(f'{bound}/log'), b'onetwo')
            for one in ('log', 'mapped'):
                until(f'{one} is seen', lambda one=one: site.read(f'{there}/{one}').rstrip(b'\0') == b'onetwo')
            self.assertEqual(os.pread(gone.fileno(), 99, 0), b'nameless')
            self.assertEqual(sorted(listed + [one.name for one in listing]), names)
            self.assertFalse(succeeds(sys.executable, '-c', LOCK, f'{there}/locked'))
            self.assertFalse(succeeds('flock', '-n', f'{there}/whole', 'true'))
            locked.write(b'still mine')
            impatient.terminate()
            self.assertEqual((impatient.wait(PATIENCE_S), waiter.poll()), (-signal.SIGTERM, None))
        self.assertEqual(waiter.wait(PATIENCE_S), 0)
        until('closing has unlocked', lambda: succeeds(sys.executable, '-c', LOCK, f'{there}/locked'))
        shutil.rmtree(here)
        until('the kernel has forgotten all', lambda: self.node.mount_status(self.here)['inodes'] == 0)

    def hold_database(self):
        with contextlib.closing(sqlite3.connect(f'{self.here}/db', isolation_level=None)) as database:
            database.executescript('pragma journal_mode = wal; create table t (n); begin; insert into t values (1)')
            self.node.crash_mount(self.here)
            database.execute('commit')
            self.assertFalse(succeeds(sys.executable, '-c', INSERT, f'{self.there}/db'))
        until('the other mount may write', lambda: succeeds(sys.executable, '-c', INSERT, f'{self.there}/db'))

    def test_programs_go_on(self):
        self.begin()
        self.volume('v', 'replicas=2')
        self.hold_everything(self.node.crash_mount, 'killed')
        self.node.program = shutil.copy(self.node.program, self.path('pactfs-new'))
        self.assertIn('would replace', self.node.run('handover', self.here, '--dry-run').stdout)
        self.hold_everything(self.node.hand_over, 'replaced')
        self.hold_database()
        pid, = self.node.mount_pids(self.here)
        self.assertEqual(os.readlink(f'/proc/{pid}/exe'), self.node.program)
        self.assertIn('restarts of its process: 3, of which 2 after a crash', self.node.run('status', code=None).stdout)
        keeper, = keepers_of(pid)
        self.node.umount(self.here)
        self.assertTrue(wait_gone(keeper, 0))

    def test_other_presets(self):
        self.begin(3)
        for preset in PRESETS:
            with self.subTest(preset):
                self.volume(preset, '--contract', preset)
                self.hold_everything(self.node.crash_mount, preset)

    def keep_writing(self, restart, name):
        here, there = f'{self.here}/{name}', f'{self.there}/{name}'
        site.write(here, b'old contents')
        with open(here, 'r+b', buffering=0) as file, open(f'{here}.log', 'ab', buffering=0) as log, open(f'{here}.gone', 'w+b', buffering=0) as gone:
            file.write(b'new')
            file.truncate(7)
            os.posix_fallocate(file.fileno(), 0, 9)
            os.fchmod(file.fileno(), 0o600)
            os.setxattr(file.fileno(), 'user.note', b'kept', os.XATTR_CREATE)
            gone.write(b'nameless')
            os.unlink(gone.name)
            log.write(b'one')
            os.fsync(log.fileno())
            synced = site.read(f'{there}.log')  # with share = transaction, nothing
            for word in (b'two', b'three'):
                log.write(word)
                restart(self.here)
            self.assertEqual([os.pread(one.fileno(), 99, 0) for one in (file, gone)], [b'new con\0\0', b'nameless'])
            self.assertEqual([site.read(there), site.read(f'{there}.log')], [b'old contents', synced])
            file.write(b'!')
        self.assertEqual([site.read(there), site.read(f'{there}.log')], [b'new!con\0\0', b'onetwothree'])
        self.assertEqual((os.stat(there).st_mode & 0o777, os.getxattr(there, 'user.note')), (0o600, b'kept'))

    def test_unpublished_changes_go_on(self):
        self.begin()
        for name, key in (('s', 'share=session'), ('t', 'share=transaction'), ('w', 'access=whole-file')):
            with self.subTest(key):
                self.volume(name, 'replicas=2', key)
                self.keep_writing(self.node.crash_mount, 'killed')
                self.keep_writing(self.node.hand_over, 'replaced')
                for where in (self.here, self.there):
                    self.node.umount(where)
        self.assertEqual(os.listdir(f'{self.node.home}/unsent'), [])
        self.assertEqual(list(pathlib.Path(self.node.home).glob('cache/*/unpublished/*')), [])

    def test_a_half_deleted_draft_leaves_no_trace(self):
        self.begin()
        self.volume('v', 'replicas=2', 'access=whole-file')
        caches = pathlib.Path(self.node.home, 'cache')
        with open(f'{self.here}/file', 'wb', buffering=0) as file:
            file.write(b'one')
            log, = caches.glob('*/unpublished/*.log')
            os.truncate(log, 0)  # the first step by which a restarted mount replaces its predecessor's draft
            for word in (b'two', b'three'):
                self.node.crash_mount(self.here)
                file.write(word)
        self.assertEqual(site.read(f'{self.there}/file'), b'onetwothree')
        self.node.umount(self.here)
        self.assertEqual(list(caches.glob('*/unpublished/*')), [], self.node.run('cache', 'list').stdout)

    def recover(self, name):
        self.assertIn(name, self.node.run('status', code=None).stdout)
        kept, = json.loads(self.node.run('unsent', 'list', '--json').stdout)['unsent']
        self.node.run('unsent', 'recover', kept['id'], self.path(kept['id']))
        return site.read(self.path(kept['id'], 'files', name))

    def test_unpublished_changes_that_cannot_go_on_are_kept(self):
        self.begin()
        self.volume('v', 'replicas=2', 'share=session')
        overtaken, orphaned = (os.open(f'{self.here}/{name}', os.O_WRONLY | os.O_CREAT) for name in ('overtaken', 'orphaned'))
        for fd in (overtaken, orphaned):
            os.write(fd, b'mine')
        site.write(f'{self.there}/overtaken', b'your version')
        self.node.crash_mount(self.here)
        self.assertRaises(OSError, os.close, overtaken)
        self.assertEqual((self.recover('overtaken'), site.read(f'{self.there}/overtaken')), (b'mine', b'your version'))
        self.node.kill_mount(self.here)
        self.assertRaises(OSError, os.close, orphaned)
        self.node.mount('v')
        self.assertEqual((self.recover('orphaned'), site.read(f'{self.there}/orphaned')), (b'mine', b''))

    def test_unpublished_changes_beyond_the_disk_cache_are_kept(self):
        self.begin()
        self.node.create('v', 'replicas=2', 'access=whole-file')
        self.node.run('mount', 'v', where := self.path('small'), '--cache', '8M')
        large = os.open(f'{where}/large', os.O_WRONLY | os.O_CREAT)
        os.write(large, data := os.urandom(9 << 20))
        self.node.kill_mount(where)
        self.assertRaises(OSError, os.close, large)
        self.assertIn('pactfs unsent list', self.node.run('mount', 'v', where).stderr)
        cache, = json.loads(self.node.run('cache', 'list', '--json').stdout)['caches']
        refusal = self.node.run('cache', 'recover', cache['unpublished'][0]['id'], self.path('copy'), code=1)
        self.assertIn('pactfs unsent list', refusal.stderr)
        self.assertTrue(self.recover('large') == data)

    def test_a_forced_umount_keeps_and_reports_unpublished_changes(self):
        self.begin()
        for name, key, *options in (('session', 'share=session'), ('overflow', 'access=whole-file', '--cache', '8M')):
            with self.subTest(name):
                self.node.create(name, 'replicas=2', key)
                self.node.run('mount', name, where := self.path(name), *options)
                file = os.open(f'{where}/file', os.O_WRONLY | os.O_CREAT)
                os.write(file, data := os.urandom(9 << 20))
                self.node.release_mount(where)
                done = self.node.run('umount', '--force', where, code=None)
                self.assertRaises(OSError, os.close, file)
                self.assertEqual(site.read(f'{self.node.mount(name)}/file'), b'')
                listed = self.node.run('unsent', 'list').stdout
                self.assertTrue(self.recover('file') == data)
                self.assertIn('open when its mount', listed)
                self.assertEqual((done.returncode, 'not published' in done.stderr), (1, True), done.stderr)

    def test_small_unpublished_changes_are_kept_in_a_nearly_full_home(self):
        self.begin()
        self.disk(f'{self.node.home}/unsent', '32m')
        self.volume('v', 'replicas=2', 'share=session')
        files = [os.open(f'{self.here}/{name}', os.O_WRONLY | os.O_CREAT) for name in ('small', 'large')]
        os.write(files[0], data := os.urandom(3 << 20))
        os.write(files[1], bytes(5 << 20))
        self.node.release_mount(self.here)
        done = self.node.run('umount', '--force', self.here, code=1)
        for file in files:
            self.assertRaises(OSError, os.close, file)
        self.assertTrue(self.recover('small') == data)
        self.assertIn('are lost', done.stderr)

    def test_a_refused_close_keeps_changes_although_the_home_has_filled_up(self):
        self.begin()
        disk = self.disk(f'{self.node.home}/unsent', '32m')
        self.volume('v', 'replicas=2', 'share=session')
        for size in range(1000, 5000, 1000):  # one of the logs ends near the end of a page
            draft = os.open(f'{self.here}/draft', os.O_WRONLY | os.O_CREAT)
            os.write(draft, data := os.urandom(size))
            self.assertRaises(OSError, pathlib.Path(f'{disk}/ballast').write_bytes, bytes(32 << 20))
            site.write(f'{self.there}/draft', b'%d' % size)
            self.assertRaises(OSError, os.close, draft)
            os.unlink(f'{disk}/ballast')
            self.assertEqual(self.recover('draft'), data)

    def test_a_mount_that_began_in_a_full_home_keeps_unpublished_changes_once_there_is_room(self):
        self.begin()
        disk = self.disk(f'{self.node.home}/unsent', '32m')
        self.assertRaises(OSError, pathlib.Path(f'{disk}/ballast').write_bytes, bytes(33 << 20))
        self.volume('v', 'replicas=2', 'share=session', 'grace=1s')
        os.unlink(f'{disk}/ballast')
        refused, resumed = (os.open(f'{self.here}/{name}', os.O_WRONLY | os.O_CREAT) for name in ('refused', 'resumed'))
        site.write(f'{self.there}/refused', b'your version')
        orphaned = os.open(f'{self.there}/orphaned', os.O_WRONLY | os.O_CREAT)
        for fd in (refused, resumed, orphaned):
            os.write(fd, b'mine')
        self.assertRaises(OSError, os.close, refused)
        self.assertEqual(self.recover('refused'), b'mine')
        self.node.crash_mount(self.here)
        os.close(resumed)
        self.assertEqual(site.read(f'{self.there}/resumed'), b'mine')
        self.node.kill_mount(self.there)
        self.assertRaises(OSError, os.close, orphaned)
        self.node.mount('v')
        self.assertEqual(self.recover('orphaned'), b'mine')

    def test_a_forced_umount_promises_no_recovery_without_a_log(self):
        self.begin()
        pathlib.Path(f'{self.node.home}/unsent').touch()
        self.volume('v', 'replicas=2', 'share=session')
        site.write(f'{self.here}/draft', b'old')
        draft = os.open(f'{self.here}/draft', os.O_WRONLY)
        os.write(draft, b'new')
        self.node.release_mount(self.here)
        done = self.node.run('umount', '--force', self.here, code=1)
        self.assertRaises(OSError, os.close, draft)
        self.assertIn('are lost', done.stderr)
        self.assertEqual(site.read(f'{self.there}/draft'), b'old')

    def test_unpublished_changes_without_a_journal_give_errors(self):
        self.begin()
        pathlib.Path(f'{self.node.home}/unsent').touch()
        self.volume('v', 'replicas=2', 'share=session', 'grace=1s')
        for name in ('read', 'draft'):
            site.write(f'{self.here}/{name}', b'old')
        with open(f'{self.here}/read', 'r+b', buffering=0) as unchanged:
            draft = os.open(f'{self.here}/draft', os.O_WRONLY)
            os.write(draft, b'new')
            self.assertIn('unpublished', self.node.run('handover', self.here, code=1).stderr)
            self.node.crash_mount(self.here)
            self.assertRaises(OSError, os.write, draft, b'more')
            self.assertRaises(OSError, os.close, draft)
            self.assertEqual(unchanged.read(), b'old')
            unchanged.write(b'er')
        self.assertEqual([site.read(f'{self.there}/{name}') for name in ('read', 'draft')], [b'older', b'old'])

    def lose_lock(self, prepare):
        with open(f'{self.here}/locked', 'wb', buffering=0) as locked, open(f'{self.here}/plain', 'wb', buffering=0) as plain:
            fcntl.lockf(locked, fcntl.LOCK_EX)
            prepare()
            self.node.crash_mount(self.here)
            self.assertRaises(OSError, locked.write, b'unprotected')
            self.assertRaises(OSError, plain.write, b'unprotected')
            self.assertRaises(OSError, fcntl.lockf, locked, fcntl.LOCK_UN)  # it reports the loss, and ends the fence
            plain.write(b'goes on')
        self.assertEqual([site.read(f'{self.there}/{name}') for name in ('locked', 'plain')], [b'', b'goes on'])

    def test_a_lock_that_cannot_be_kept_gives_errors(self):
        self.begin()
        pathlib.Path(f'{self.node.home}/unsent').touch()  # so that there is no journal
        self.volume('v', 'replicas=2', 'grace=1s')
        self.lose_lock(lambda: self.assertIn('hold locks', self.node.run('handover', self.here, code=1).stderr))

    def test_bft(self):
        self.begin(4)
        self.volume('v', '--contract', 'bft')
        self.hold_everything(self.node.crash_mount, 'killed')
        self.hold_everything(self.node.hand_over, 'replaced')
        unsent = pathlib.Path(f'{self.node.home}/unsent')
        self.lose_lock(lambda: [key.unlink() for key in unsent.glob('*.key')])
        for where in (self.here, self.there):
            self.node.umount(where)
        self.assertEqual(list(unsent.iterdir()), [])

    def test_syncfs_waits_for_the_replicas(self):
        self.begin()
        self.volume('v', 'replicas=2', 'grace=1s')
        where = self.path('synced')
        done = self.node.run('mount', 'v', where, '--syncfs', code=None)
        if 'the option syncfs needs' in done.stderr:
            self.skipTest(done.stderr)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.node.crash_mount(where)
        with open(f'{where}/file', 'wb', buffering=0) as file:
            file.write(bytes(8 << 20))
            before = self.node.mount_status(where)['kernel_requests']
            self.assertEqual(libc.syncfs(file.fileno()), 0)
            self.assertGreater(self.node.mount_status(where)['kernel_requests'], before)
        self.node.kill_mount(where)
        self.assertEqual(os.path.getsize(f'{self.there}/file'), 8 << 20)

    def lose_keeper(self):
        first = self.node.mount_status(self.here)['keeper']
        kill_all([first])
        until('another keeper', lambda: self.node.mount_status(self.here)['keeper'] not in (0, first))
        self.node.crash_mount(self.here)

    def fail_upgrade(self):
        self.node.release_mount(self.here)
        self.assertFalse(self.node.ask_mount(self.here, request='handover', program='/bin/true', layout=0)['ok'])
        self.assertIsNone(self.node.ask_mount(self.here, request='handover', program='/bin/true', layout=2))

    def kill_in_outage(self):
        self.kill(*self.nodes)
        signal_all(self.node.release_mount(self.here), signal.SIGKILL)
        until('the next process waits', lambda: self.node.mount_status(self.here).get('state') == 'starting')

    def restart_in_outage(self):
        self.kill_in_outage()
        maker = self.waiting('mkdir', f'{self.here}/later')
        self.up(*self.nodes)
        self.assertEqual(maker.wait(PATIENCE_S), 0)

    def paused(self, before, after):
        """It has run `before`, and runs `after` when it is told to go on."""
        child = subprocess.Popen([sys.executable, '-c', f'import fcntl, os\n{before}\nprint(flush=True)\ninput()\n{after}'],
                                 stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        self.enterContext(child.stdin)
        self.enterContext(child.stdout)
        self.addCleanup(child.kill)
        self.assertEqual(child.stdout.readline(), b'\n')
        return child

    def go_on(self, *children):
        for child in children:
            child.stdin.write(b'\n')
        until('they wait', lambda: all('request_wait' in text_of(f'/proc/{one.pid}/wchan') for one in children))

    def test_programs_can_be_killed_after_a_restart_in_an_outage(self):
        self.begin()
        self.volume('v', 'replicas=2')
        for name in ('locked', 'wanted', 'read', 'log'):
            site.write(f'{self.there}/{name}', b'old')

        def opens(name, mode='r+b'):
            return f'file = open("{self.here}/{name}", "{mode}", buffering=0)'
        with open(f'{self.there}/wanted', 'rb') as wanted:
            fcntl.flock(wanted, fcntl.LOCK_EX)
            holder = self.paused(opens('locked') + '; fcntl.lockf(file, fcntl.LOCK_EX)', '')
            waiter = self.paused(opens('wanted'), 'fcntl.flock(file, fcntl.LOCK_EX)')
            closer = self.paused(opens('read'), '')
            reader, late_reader = (self.paused(opens('read'), 'file.read(3)') for _ in range(2))
            appender, late_appender = (self.paused(opens('log', 'ab'), 'file.write(b"new")') for _ in range(2))
            self.go_on(waiter)
            self.kill(*self.nodes)
            self.go_on(reader, appender)
            signal_all(self.node.release_mount(self.here), signal.SIGKILL)
            until('the next process waits', lambda: self.node.mount_status(self.here).get('state') == 'starting')
            self.go_on(late_reader)
            late_appender.stdin.write(b'\n')
            victims = (holder, waiter, closer, reader, late_reader)
            for victim in victims:
                victim.kill()
            try:
                self.assertEqual([victim.wait(PATIENCE_S) for victim in victims], [-signal.SIGKILL] * len(victims))
            finally:
                self.up(*self.nodes)
            self.assertEqual((appender.wait(PATIENCE_S), late_appender.wait(PATIENCE_S)), (0, 0))
        self.assertEqual(site.read(f'{self.there}/log'), b'oldnewnew')
        until('the holder has no lock', lambda: succeeds(sys.executable, '-c', LOCK, f'{self.there}/locked'))
        until('the waiter has no lock', lambda: succeeds('flock', '-n', f'{self.there}/wanted', 'true'))

    def unmount_after(self, accident, contract=('replicas=2',), nodes=2):
        self.begin(nodes)
        self.volume('v', *contract)
        os.chmod(self.here, 0o751)
        self.assertEqual(os.stat(self.here).st_mode & 0o777, 0o751)
        blocks = os.statvfs(self.here).f_blocks
        accident()
        self.assertEqual(site.finish(['stat', '-c', '%a', self.here], b'', PATIENCE_S).stdout, b'751\n')
        self.assertEqual(int(site.finish(['stat', '-f', '-c', '%b', self.here], b'', PATIENCE_S).stdout), blocks)
        pids = self.node.release_mount(self.here)
        self.assertTrue(succeeds('umount', self.here))
        self.assertTrue(all(map(wait_gone, pids)))
        self.up(*self.nodes)

    def test_umount_works_after_a_restart_in_an_outage(self):
        self.unmount_after(self.kill_in_outage)

    def test_umount_works_in_an_outage_after_a_restart(self):
        def accident():
            self.node.crash_mount(self.here)
            self.kill(*self.nodes)
        self.unmount_after(accident)

    def leave_unsent_changes(self):
        self.begin()
        self.node.create('v', 'replicas=2', 'failover=10s')
        self.here = self.node.mount('v')
        with open(f'{self.here}/file', 'wb', buffering=0) as file:
            os.fsync(file.fileno())
            self.kill(*self.nodes)
            file.write(b'unsent')
        signal_all(self.node.release_mount(self.here), signal.SIGKILL)
        until('the next process waits', lambda: self.node.mount_status(self.here).get('state') == 'starting')
        self.node.release_mount(self.here)
        self.assertIn('the next mount sends them', self.node.run('umount', '--force', self.here, code=1).stderr)
        self.up(*self.nodes)

    def test_a_forced_umount_reports_unsent_changes(self):
        self.leave_unsent_changes()
        self.assertEqual(site.read(f'{self.node.mount("v")}/file'), b'unsent')

    def test_unsent_changes_follow_a_renamed_volume(self):
        self.leave_unsent_changes()
        until('the node knows the cell again', lambda: self.node.run('volume', 'rename', 'v', 'renamed', '--dry-run', code=None).returncode == 0)
        self.node.run('volume', 'rename', 'v', 'renamed')
        self.node.create('v', 'replicas=2')
        self.assertEqual(os.listdir(self.node.mount('v')), [])
        self.assertEqual(site.read(f'{self.node.mount("renamed")}/file'), b'unsent')

    def test_umount_works_while_a_restart_asks_for_its_session(self):
        """A mount of `edge` starts with the registry alone, so its calls wait in the client."""
        def accident():
            self.kill(*self.nodes[2:])
            self.node.crash_mount(self.here)
        self.unmount_after(accident, ('preset=edge', '--on', 'n3,n4'), nodes=4)

    def test_trouble(self):
        self.begin()
        self.volume('v', 'replicas=2')
        self.node.umount(self.there)
        for trouble in (self.lose_keeper, self.fail_upgrade, self.restart_in_outage):
            trouble()
            site.write(f'{self.here}/file', b'it works')
        pid, = self.node.release_mount(self.here)
        os.rename(f'{self.node.home}/mounts', f'{self.node.home}/aside')
        pathlib.Path(f'{self.node.home}/mounts').touch()  # so that no process can start
        with supervisor.orphans_may_fail(), self.assertRaises(OSError) as raised:
            signal_all([pid], signal.SIGKILL)
            wait_gone(pid)
            os.mkdir(f'{self.here}/never')
        self.assertIn(raised.exception.errno, (errno.ENOTCONN, errno.ECONNABORTED))
        os.unlink(f'{self.node.home}/mounts')
        os.rename(f'{self.node.home}/aside', f'{self.node.home}/mounts')
        until('status says so', lambda: 'DIED' in self.node.run('status', code=None).stdout)
        self.node.umount(self.here)
        self.assertFalse(is_mounted(self.here))


if __name__ == '__main__':
    harness.main()
