#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""System calls that depend on who makes them: signals in an outage, containers, ID mappings, set-ID bits, and shared mappings."""
import ctypes
import errno
import mmap
import os
import platform
import re
import signal
import struct
import subprocess
import sys
import unittest

import harness
from harness import PACTFS, PATIENCE_S, site
from harness.processes import is_mounted, libc, run, signal_all, text_of

KERNEL = tuple(map(int, re.findall(r'\d+', platform.release())[:2]))
OPEN_TREE, MOVE_MOUNT, MOUNT_SETATTR = 428, 429, 442
AT_FDCWD, AT_EMPTY_PATH, MOUNT_ATTR_IDMAP = -100, 0x1000, 0x100000
CONTAINER = ['unshare', '--pid', '--fork', '--kill-child', '--mount-proc']
# Python repeats a write after EINTR, as most runtimes do.
APPENDER = '''
import os, signal, sys
file = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND | os.O_SYNC)
signal.signal(signal.SIGALRM, lambda *_: None)
input('open\\n')
signal.setitimer(signal.ITIMER_REAL, 0.1, 0.1)
os.write(file, b'once')
signal.setitimer(signal.ITIMER_REAL, 0)
'''
# Stores into the first byte until the second is set.
STORER = '''
import mmap, os, sys, time
pages = mmap.mmap(os.open(sys.argv[1], os.O_RDWR), 0)
print(flush=True)
stores = 0
while not pages[1]:
    stores += 1
    pages[0] = (pages[0] + 1) % 256
    time.sleep(1e-5)  # lint: sleep-ok it paces the stores, and waits for nothing
sys.exit(pages[0] != stores % 256)
'''
# Python does not repeat a stat after EINTR.
HANDLER = '''
import os, resource, signal, sys
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
for number in (signal.SIGCHLD, signal.SIGALRM, signal.SIGWINCH, signal.SIGHUP, signal.SIGUSR1, signal.SIGINT, signal.SIGTERM):
    signal.signal(number, lambda *_: None)
input('open\\n')
try:
    os.stat(sys.argv[1])
except InterruptedError:
    sys.exit(4)
'''
WAITER = '''
import fcntl, os, sys
path = sys.argv[1]
file = os.open(path, os.O_RDWR)
fcntl.lockf(file, fcntl.LOCK_SH)
input('open\\n')
exec(sys.argv[2])
'''


def as_user(*words, groups='1000'):
    return subprocess.run(['setpriv', '--reuid=1000', '--regid=1000', f'--groups={groups}', *words], capture_output=True, text=True, check=False)


def mode_of(path):
    return os.stat(path).st_mode & 0o7777


class Calls(site.Case):
    def setUp(self):
        super().setUp()
        os.chmod(self.top, 0o755)
        self.node, = self.cell(1)

    def volume(self, *keys, name='v'):
        self.node.run('volume', 'create', name, 'replicas=2', *keys)
        return self.node.mount(name)

    def ready(self, *words, **options):
        """A program that prints a line, and then waits for one."""
        child = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0, **options)
        self.addCleanup(child.stdin.close)
        self.addCleanup(child.stdout.close)
        self.assertTrue(child.stdout.readline(), words)
        return child

    def block(self, *programs):
        for program in programs:
            program.stdin.write(b'\n')
        for program in programs:
            self.wait_for('the program waits', lambda: text_of(f'/proc/{program.pid}/wchan').startswith(('request_wait', 'fuse_', '__fuse_')))

    def test_signals_in_an_outage(self):
        here = self.volume('cache=write-through+invalidate')
        for name in ('sent', 'queued'):
            site.write(f'{here}/{name}', b'')
        sent, queued = (self.ready(sys.executable, '-c', APPENDER, f'{here}/{name}') for name in ('sent', 'queued'))
        crowd = [self.ready('sh', '-c', f'exec 3>>{here}/{number}; echo; read go; echo once >&3') for number in range(300)]
        self.node.pause()
        sent.stdin.write(b'\n')
        self.block(*crowd)
        queued.stdin.write(b'\n')
        spared, killed = crowd[::30], [program for number, program in enumerate(crowd) if number % 30]
        for number, program in enumerate(killed):
            program.send_signal(signal.SIGKILL if number % 2 else signal.SIGTERM)
        self.wait_for('the killed programs end', lambda: all(program.poll() for program in killed))
        site.file_command(['df', here], b'', PATIENCE_S)
        self.node.resume()
        for program in (sent, queued, *spared):
            self.assertEqual(program.wait(PATIENCE_S), 0)
        self.assertEqual([site.read(f'{here}/{name}') for name in ('sent', 'queued')], [b'once'] * 2)
        for number in range(len(crowd)):
            self.assertIn(text_of(f'{here}/{number}'), ('once\n', '') if number % 30 else ('once\n',))

    def signal_waiting_programs(self, paths):
        """Returns those that got harmless signals, once the mount has ended the others, which were signalled later."""
        ends = {signal.SIGINT: 4, signal.SIGTERM: 4, signal.SIGABRT: -signal.SIGABRT, signal.SIGKILL: -signal.SIGKILL}
        numbers = [signal.SIGCHLD, signal.SIGALRM, signal.SIGWINCH, signal.SIGHUP, signal.SIGUSR1, *ends]
        programs = [self.ready(sys.executable, '-c', HANDLER, paths(number)) for number in numbers]
        self.block(*programs)
        for program, number in zip(programs, numbers):
            program.send_signal(number)
        spared, ended = programs[:-len(ends)], programs[-len(ends):]
        self.assertEqual([program.wait(PATIENCE_S) for program in ended], list(ends.values()))
        killed = spared.pop()
        self.assertIsNone(killed.poll())
        killed.kill()  # Linux sends no second interrupt
        killed.wait(PATIENCE_S)
        return spared

    def test_harmless_signals_fail_no_call(self):
        here, other = self.volume('cache=write-through+invalidate'), self.node.mount('v')
        for number in range(32):
            os.makedirs(f'{other}/{number}/there')
        folders = [os.open(f'{here}/{number}', os.O_PATH) for number in range(32)]
        for folder in folders:
            self.addCleanup(os.close, folder)
        crowd = [self.ready('sh', '-c', f'exec 3>>{here}/file{number}; echo; read go; echo once >&3') for number in range(300)]
        self.node.pause()
        spared = self.signal_waiting_programs(lambda number: f'/proc/{os.getpid()}/fd/{folders[number]}/there')
        self.block(*crowd)  # so later requests wait in the backlog
        spared += self.signal_waiting_programs(lambda number: f'{here}/{number}/there')
        self.node.resume()
        self.assertEqual({program.wait(PATIENCE_S) for program in spared + crowd}, {0})

    def test_killed_while_only_reads_are_answered(self):
        others = [self.machine(name) for name in ('second', 'third')]
        for other in others:
            other.join(self.node)
        self.node.wait_for_nodes(3)
        self.node.create('v', '--contract', 'fast-read')
        here = self.node.mount('v')
        calls = ('os.write(file, b"killed"); os.fsync(file)', 'os.rename(path, path + "2"); os.fsync(file)', 'os.ftruncate(file, 9); os.fsync(file)')
        for number in range(len(calls) + 1):
            os.mkdir(f'{here}/{number}')
            site.write(f'{here}/{number}/file', b'old')
        killed = [self.ready(sys.executable, '-c', WAITER, f'{here}/{number}/file', call) for number, call in enumerate(calls)]
        reader = self.ready('sh', '-c', f'echo; while cat {here}/{len(calls)}/file >/dev/null; do sleep 0.1; done')
        others[0].down()
        self.block(*killed)
        self.assertEqual([program.poll() for program in killed], [None] * len(killed))
        for program in killed:
            program.kill()
        self.wait_for('the killed programs end', lambda: all(program.poll() for program in killed))
        self.assertIsNone(reader.poll())
        reader.kill()
        others[0].up()
        site.write(f'{here}/0/file', b'next')
        self.assertEqual(site.read(f'{here}/0/file'), b'next')

    def test_killed_while_a_silent_client_is_waited_for(self):
        here, silent = self.volume('grace=5m'), self.node.mount('v')
        for name in ('held', 'free'):
            os.mkdir(f'{here}/{name}')
        calls = ('os.read(file, 1)', 'os.write(file, b"killed")', 'os.stat(path)', 'os.fchmod(file, 0o600)', 'os.rename(path, path + "2")',
                 'fcntl.flock(file, fcntl.LOCK_EX)')
        for number in range(len(calls)):
            site.write(f'{here}/held/{number}', b'')
        killed = [self.ready(sys.executable, '-c', WAITER, f'{here}/held/{number}', call) for number, call in enumerate(calls)]
        writer = self.ready('sh', '-c', f'cd {silent}/held; exec 3>>5; flock 3; echo; while :; do for f in *; do echo >>$f; done; done')
        self.wait_for('the other client writes', lambda: os.path.getsize(f'{silent}/held/0') > 200)
        signal_all(self.node.mount_pids(silent), signal.SIGSTOP)
        try:
            for program in killed:
                program.stdin.write(b'\n')
            self.wait_for('the client is missed', lambda: 'SILENT' in self.node.run('status', code=None).stdout)
            self.assertIsNone(killed[-1].poll())
            for program in killed:
                program.kill()

            def have_ended():
                site.file_command(['dd', f'of={here}/free/file', 'conv=fsync'], b'unrelated', PATIENCE_S)
                return all(program.poll() is not None for program in killed)
            self.wait_for('the killed programs end', have_ended)
        finally:
            writer.kill()
            signal_all(self.node.mount_pids(silent), signal.SIGCONT)
        site.file_command(['flock', f'{here}/held/5', 'true'], b'', PATIENCE_S)

    def test_write_beside_a_mapping(self):
        for name, cache in (('back', 'write-back'), ('through', 'write-through+invalidate')):
            path = self.volume(f'cache={cache}', name=name) + '/file'
            site.write(path, bytes(4096))
            storer = self.ready(sys.executable, '-c', STORER, path)
            with open(path, 'r+b', 0) as file, mmap.mmap(file.fileno(), 0) as pages:
                for count in range(3000 if name == 'back' else 300):
                    os.pwrite(file.fileno(), b'%8d' % count, 100)
                    self.assertEqual(os.pread(file.fileno(), 8, 100), b'%8d' % count)
                pages[1] = 1
            self.assertEqual(storer.wait(PATIENCE_S), 0)

    def test_set_id_bits(self):
        path = self.volume() + '/file'
        site.write(path, b'text')
        truncate, append, same_owner = 'truncate -s 1 "$0"', 'echo >>"$0"', 'chown : "$0"'
        for command, owner, groups, before, after in (
                (truncate, 0, '1000', 0o2666, 0o666), (truncate, 0, '8', 0o6666, 0o2666), (': >"$0"', 0, '1000', 0o2666, 0o666),
                (append, 0, '1000', 0o2666, 0o666), (append, 0, '8', 0o2666, 0o2666), ('touch "$0"', 1000, '1000', 0o6666, 0o6666),
                (same_owner, 1000, '8', 0o6755, 0o755), (same_owner, 1000, '8', 0o6644, 0o2644), (same_owner, 1000, '1000', 0o2644, 0o644),
                (same_owner, 0, '8', 0o6755, 0o6755), ('chgrp 1000 "$0"', 1000, '1000', 0o2644, 0o644), ('chgrp 1000 "$0"', 1000, '8', 0o2644, 0o2644)):
            with self.subTest(command=command, owner=owner, groups=groups, before=oct(before)):
                os.chown(path, owner, 8)
                os.chmod(path, before)
                as_user('sh', '-c', command, path, groups=groups)
                self.assertEqual(mode_of(path), after)

    def test_a_session_sees_a_change_of_the_same_time_and_size(self):
        def replace(text):
            site.write(f'{other}/file', text)
            os.utime(f'{other}/file', (1, 1))

        for name, keys in (('v', ()), ('whole', ('access=whole-file',))):
            here, other = self.volume('share=session', 'conflict=abort', *keys, name=name), self.node.mount(name)
            replace(b'one')
            with open(f'{here}/file', 'rb', 0) as file:
                replace(b'two')
                self.assertEqual((site.read(f'{here}/file'), file.read()), (b'two', b'one'))
            with self.assertRaisesRegex(OSError, os.strerror(errno.ESTALE)), open(f'{here}/file', 'r+b', 0) as file:
                file.write(b'T')
                replace(b'six')
            with open(f'{here}/file', 'r+b', 0) as file:
                file.write(b'S')
                os.chmod(f'{other}/file', 0o600)  # no conflict
                os.fsync(file.fileno())
                file.write(b'I')
            self.assertEqual(site.read(f'{other}/file'), b'SIx')

    def test_forced_umount_with_syncfs(self):
        other, here, helper = self.volume(), self.path('synced'), self.path('umount.fuseblk.pactfs')
        done = self.node.run('mount', 'v', here, '--syncfs', code=None)
        if 'the option syncfs needs' in done.stderr:
            self.skipTest(done.stderr)
        site.write(f'{here}/file', b'old')
        holder = self.ready(sys.executable, '-c', 'import mmap, os, sys; pages = mmap.mmap(os.open(sys.argv[1], os.O_RDWR), 0); pages[:] = b"new"; input("\\n")',
                            f'{here}/file')
        os.symlink(os.path.abspath(PACTFS), helper)
        run(helper, here, '-f')
        holder.kill()
        self.assertFalse(is_mounted(here))
        self.assertEqual(site.read(f'{other}/file'), b'new')

    def mount_in_container(self, volume):
        """This process is outside the mount's PID namespace."""
        shared = self.disk(f'shared-{volume}')
        os.chmod(shared, 0o755)
        run('mount', '--make-shared', shared)
        self.ready(*CONTAINER, '--propagation', 'unchanged', 'sh', '-c', '"$0" mount "$@" >/dev/null && echo && exec sleep infinity',
                   PACTFS, volume, f'{shared}/m', '--home', self.node.home)
        return f'{shared}/m'

    def test_callers_outside_the_container(self):
        other, here = self.volume('share=session'), self.mount_in_container('v')
        site.write(f'{here}/file', b'old')
        with open(f'{here}/file', 'wb', 0) as file:
            file.write(b'half')
            os.close(os.dup(file.fileno()))
            self.assertEqual(site.read(f'{other}/file'), b'old')
            file.write(b' and rest')
        self.wait_for('the file is published', lambda: site.read(f'{other}/file') == b'half and rest')

        os.mkdir(f'{here}/dir')
        os.chown(f'{here}/dir', 1000, 2000)
        for groups, mode in (('2000', 0o2755), ('1000', 0o755)):
            os.chmod(f'{here}/dir', 0o2755)
            as_user('setfacl', '-m', f'u:{groups}:r', f'{here}/dir', groups=groups).check_returncode()
            self.assertEqual(mode_of(f'{other}/dir'), mode)

        self.volume('share=transaction', name='t')
        with self.assertRaisesRegex(OSError, os.strerror(errno.EOPNOTSUPP)):
            os.open(self.mount_in_container('t') + '/file', os.O_WRONLY | os.O_CREAT)

    def test_a_container_starts_again(self):
        self.node.run('volume', 'create', 'v', 'replicas=2')
        for _ in range(3):
            self.node.execute([*CONTAINER, 'sh', '-c', '"$0" mount v "$1" && ls "$1"', PACTFS, self.path('m')])
        self.assertEqual(len([name for name in os.listdir(f'{self.node.home}/mounts') if '.' not in name]), 1)

    def test_a_bind_mount_outlives_the_mount_point(self):
        other, here, bind = self.volume(), self.node.mount('v'), self.path('bind')
        os.mkdir(bind)
        os.mkdir(f'{other}/dir')
        site.write(f'{other}/dir/log', b'one')
        self.wait_for('the file may be cached', lambda: int(run('date', '+%s')) - os.stat(f'{here}/dir/log').st_ctime > 2)
        box = self.ready('unshare', '--mount', 'sh', '-c', f'mount --bind {here}/dir {bind} && umount -i {here} && echo && exec sleep infinity')
        run('umount', '-i', here)
        self.assertFalse(is_mounted(here))
        with open(f'/proc/{box.pid}/root{bind}/log', 'rb', 0) as file:
            self.assertEqual(file.read(), b'one')
            run('sh', '-c', f'printf two >>{other}/dir/log')
            self.assertEqual(file.read(), b'two')

    def map_ids(self, source):
        """A bind mount that shows the files of root as those of user 1000."""
        box, target = self.ready('unshare', '--user', 'sh', '-c', 'echo; read end'), self.path('mapped')
        for kind in ('uid', 'gid'):
            run('sh', '-c', f'echo 0 1000 1 >/proc/{box.pid}/{kind}_map')
        os.mkdir(target)
        tree = libc.syscall(OPEN_TREE, AT_FDCWD, source.encode(), 1 | os.O_CLOEXEC)
        with open(f'/proc/{box.pid}/ns/user', 'rb') as space:
            attributes = struct.pack('4Q', MOUNT_ATTR_IDMAP, 0, 0, space.fileno())
            self.assertEqual(libc.syscall(MOUNT_SETATTR, tree, b'', AT_EMPTY_PATH, attributes, ctypes.c_size_t(len(attributes))), 0)
        self.assertEqual(libc.syscall(MOVE_MOUNT, tree, b'', AT_FDCWD, target.encode(), 4), 0)
        os.close(tree)
        return target

    @unittest.skipIf(KERNEL < (6, 12), 'needs Linux 6.12')
    def test_id_mapping(self):
        here = self.volume()
        mapped = self.map_ids(here)
        as_user('sh', '-ec', f'cd {mapped}; mkdir d; echo text >d/a; mv d/a d/b; chmod 600 d/b; cat d/b').check_returncode()
        self.assertEqual([os.stat(f'{top}/d/b')[4:6] for top in (here, mapped)], [(0, 0), (1000, 1000)])
        os.setxattr(f'{here}/d', 'trusted.note', b'root only')
        self.assertEqual(os.listxattr(f'{here}/d'), ['trusted.note'])
        self.assertNotIn('trusted', as_user('getfattr', '-m-', f'{mapped}/d').stdout)
        os.setxattr(f'{here}/d', 'system.pactfs.limit', b'bytes=1000000')
        self.assertIn('not permitted', as_user('setfattr', '-x', 'system.pactfs.limit', f'{mapped}/d').stderr)
        os.mkdir(f'{here}/.snapshots/s')
        self.assertIn('not permitted', as_user('rmdir', f'{mapped}/.snapshots/s').stderr)
        os.rmdir(f'{here}/.snapshots/s')

    def test_fallocate(self):
        here = self.volume()
        with open(f'{here}/group', 'wb', 0) as file:
            os.fchown(file.fileno(), 0, 8)
            for mode in (), ('--keep-size',), ('--zero-range',):
                self.assertIn('supported', subprocess.run(['fallocate', *mode, '-l', '1M', file.name], capture_output=True, text=True, check=False).stderr)
            self.assertEqual(os.fstat(file.fileno()).st_size, 0)
            os.posix_fallocate(file.fileno(), 0, 40960)  # the C library writes the blocks, so they are charged
            self.assertEqual(os.fstat(file.fileno()).st_blocks * 512, 40960)
        for before, groups, after in ((0o6666, '1000', 0o666), (0o6666, '8', 0o2666), (0o2676, '8', 0o676)):
            os.chmod(f'{here}/group', before)
            run('fallocate', '-p', '-l', '1', f'{here}/group')
            self.assertEqual(mode_of(f'{here}/group'), before)
            as_user('fallocate', '-p', '-l', '1', f'{here}/group', groups=groups).check_returncode()
            self.assertEqual(mode_of(f'{here}/group'), after)


if __name__ == '__main__':
    harness.main(warnings='ignore')
