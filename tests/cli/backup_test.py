#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Backups of a local volume: whole and what has changed, restored to the byte by PactFS and without it, sealed, damaged, cut short."""
import ctypes
import fcntl
import glob
import json
import os
import random
import resource
import shutil
import signal
import stat
import struct
import subprocess
import sys
import tarfile

import stored_test
from harness import processes, volume

HERE = os.path.dirname(os.path.abspath(__file__))
# An ACL by which user 1001 may do everything.
ACL = struct.pack('<I', 2) + b''.join(struct.pack('<HHI', tag, 7, who) for tag, who in ((1, 2**32 - 1), (2, 1001), (4, 2**32 - 1), (16, 2**32 - 1), (32, 2**32 - 1)))


def read(path):
    with open(path, 'rb') as file:
        return file.read()


def write(path, data, mode='wb'):
    with open(path, mode) as file:
        file.write(data)


def data_of(path):
    """Where the file holds data, in pages: {number: bytes}."""
    found, at = {}, 0
    with open(path, 'rb') as file:
        size = os.fstat(file.fileno()).st_size
        while at < size:
            try:
                at = os.lseek(file.fileno(), at, os.SEEK_DATA)
            except OSError:
                break
            end = os.lseek(file.fileno(), at, os.SEEK_HOLE)
            found.update({page: os.pread(file.fileno(), 4096, page * 4096) for page in range(at // 4096, (end + 4095) // 4096)})
            at = end
    return found


def tree(top):
    """All that can be seen of it, and which names are of one file."""
    seen, files = {}, {}
    for where, dirs, names in os.walk(top):
        for name in ['.'] + dirs + names:
            path = os.path.join(where, name)
            shown = os.path.relpath(path, top)
            status = os.lstat(path)
            content = None
            if stat.S_ISLNK(status.st_mode):
                content = os.readlink(path)
            elif stat.S_ISREG(status.st_mode):
                content = data_of(path)
            attributes = {a: os.getxattr(path, a, follow_symlinks=False) for a in os.listxattr(path, follow_symlinks=False)}
            size = 0 if stat.S_ISDIR(status.st_mode) else status.st_size
            files.setdefault(status.st_ino, []).append(shown)
            seen[shown] = (status.st_mode, status.st_uid, status.st_gid, status.st_mtime_ns, size, status.st_rdev, attributes, content)
    return {shown: (*about, min(names)) for names in files.values() for shown in names for about in [seen[shown]]}


class Backup(volume.Case):
    def setUp(self):
        super().setUp()
        self.target = os.path.join(self.top, 'backups')
        self.restored = 0

    def backup(self, *words, **options):
        return json.loads(self.good('backup', 'create', self.home, self.target, '--json', *words, **options))

    def restore(self, *words, source=None, **options):
        self.restored += 1
        where = os.path.join(self.top, f'restored{self.restored}')
        self.good('backup', 'restore', source or self.target, where, *words, **options)
        return where

    def same(self, expected, where):
        got = tree(where)
        self.assertEqual(sorted(expected), sorted(got))
        for path in expected:
            self.assertEqual(expected[path], got[path], path)

    def fill(self):
        """One of each kind of thing, and data that no program makes smaller."""
        stored_test.fill(self.mount)
        write(f'{self.mount}/noise', random.Random(1).randbytes(4 << 20))

    def files(self):
        return sorted(glob.glob(f'{self.target}/*/*.pactfs'))

    def state(self):
        """Of the mount, with what is still in the kernel."""
        subprocess.run(['sync', '-f', self.mount], check=True)
        return tree(self.mount)

    def change(self, step):
        """A bit of everything; each step something else."""
        chance = random.Random(step)
        with open(f'{self.mount}/large', 'r+b') as file:
            file.seek(chance.randrange(5 << 20))
            file.write(b'changed %d' % step)
        with open(f'{self.mount}/holes', 'r+b') as file:
            file.truncate(chance.randrange(3_000_000))
            file.truncate(4_000_000 + step)
            file.seek(chance.randrange(4_000_000))
            file.write(os.urandom(10_000))
        os.rename(f'{self.mount}/many/file {step + 10:03}', f'{self.mount}/many/deep/{step}')
        os.unlink(f'{self.mount}/many/file {step + 100}')
        write(f'{self.mount}/new {step}', b'n' * step * 1000)
        os.setxattr(f'{self.mount}/new {step}', 'user.step', str(step).encode())

    def test_restored_to_the_byte(self):
        """Each of several states, by PactFS and by the script that lies beside them."""
        self.up()
        self.fill()
        states = []
        for step in range(4):
            if step:
                self.change(step)
            states.append(self.state())
            made = self.backup()
            self.assertEqual((made['number'], made['whole']), (step + 1, step == 0))
            if step:
                self.assertLess(made['bytes'], 1_500_000)  # of 5 MB that are there
        self.assertIn('nothing has changed', self.good('backup', 'create', self.mount, self.target))
        self.same(states[-1], self.restore())
        listed = json.loads(self.good('backup', 'list', self.target, '--json'))['backups']
        self.assertEqual([one['whole'] for one in listed], [True, False, False, False])
        for state, one in zip(states, listed):
            self.same(state, self.restore('--at', f'@{one["made"] + 0.001:.6f}'))
        where = os.path.join(self.top, 'unpacked')
        subprocess.run([sys.executable, f'{self.target}/unpack.py', os.path.dirname(self.files()[0]), where], check=True)
        self.same(states[-1], where)
        self.assertIn('sound: 4 backups', self.good('backup', 'verify', self.target))

    def test_increments_have_only_the_changed_pages(self):
        self.up()
        chance = random.Random(1)
        write(f'{self.mount}/table', chance.randbytes(4 << 20))
        self.backup()
        for _ in range(2):
            fd = os.open(f'{self.mount}/table', os.O_WRONLY)
            for page in chance.sample(range(1024), 40):
                os.pwrite(fd, chance.randbytes(4096), page * 4096)
            os.close(fd)
            state = self.state()
            self.assertEqual(self.backup()['bytes'], 40 * 4096)
        self.same(state, self.restore())
        where = os.path.join(self.top, 'unpacked')
        subprocess.run([sys.executable, f'{self.target}/unpack.py', os.path.dirname(self.files()[0]), where], check=True)
        self.same(state, where)

    def test_compression_goes_on_after_random_data(self):
        self.up()
        chance = random.Random(1)
        write(f'{self.mount}/mixed', chance.randbytes(3 << 20) + chance.randbytes(2 << 20).hex().encode())
        self.backup()
        self.assertLess(os.path.getsize(self.files()[0]), 5.5 * (1 << 20))
        self.same(self.state(), self.restore())

    def test_part_beside_others(self):
        """One file or directory; what is there stays, unless it is to be replaced."""
        self.up()
        self.fill()
        self.backup()
        where = self.restore('--only', 'many/deep')
        self.assertEqual(os.listdir(where), ['deep'])
        where = self.restore('--only', '/Ärger/日本')
        self.assertEqual(read(f'{where}/日本'), b'names are bytes')
        write(f'{where}/日本', b'mine')
        write(f'{where}/other', b'too')
        self.assertIn('left alone', self.run_pactfs('backup', 'restore', self.target, where, '--only', 'Ärger/日本').stderr)
        self.assertEqual(read(f'{where}/日本'), b'mine')
        self.good('backup', 'restore', self.target, where, '--only', 'Ärger/日本', '--overwrite')
        self.assertEqual((read(f'{where}/日本'), read(f'{where}/other')), (b'names are bytes', b'too'))
        outside = os.path.join(self.top, 'outside')
        os.mkdir(outside)
        os.symlink(outside, f'{where}/many')
        self.run_pactfs('backup', 'restore', self.target, where, '--overwrite')
        self.assertEqual(os.listdir(outside), [])  # nobody is led elsewhere
        self.bad('backup', 'restore', self.target, where, '--only', 'nowhere', says=['nowhere'])

    def test_acl_of_the_directory(self):
        """What is restored into a directory that hands on an ACL has its own, or none."""
        self.up()
        os.makedirs(f'{self.mount}/d/e')
        write(f'{self.mount}/d/file', b'x')
        os.mkfifo(f'{self.mount}/d/fifo', 0o660)
        os.setxattr(f'{self.mount}/d/e', 'system.posix_acl_default', ACL)
        self.backup()
        where = os.path.join(self.top, 'shared')
        os.mkdir(where)
        os.setxattr(where, 'system.posix_acl_default', ACL)
        self.good('backup', 'restore', self.target, where, '--only', 'd')
        expected = self.state()
        restored = tree(where)
        for path in ('d', 'd/e', 'd/file', 'd/fifo'):
            self.assertEqual(restored[path], expected[path], path)

    def test_deep_branches(self):
        """Their paths exceed PATH_MAX. The restore does not walk down from the top for each directory."""
        depth, in_open, in_close = 4200, 0x20, 0x10
        self.up()
        for branch in 'ab':
            at = os.open(self.mount, os.O_RDONLY)
            for _ in range(depth):
                os.mkdir(branch, dir_fd=at)
                above, at = at, os.open(branch, os.O_RDONLY, dir_fd=at)
                os.close(above)
            os.symlink('end', 'link', dir_fd=at)
            os.close(at)
        self.backup()
        where = os.path.join(self.top, 'deep')
        os.mkdir(where)
        self.addCleanup(subprocess.run, ['rm', '-rf', where], check=True)
        libc = ctypes.CDLL(None)
        with os.fdopen(libc.inotify_init1(os.O_NONBLOCK), 'rb', buffering=0) as events:
            self.assertGreater(libc.inotify_add_watch(events.fileno(), os.fsencode(where), in_open | in_close), 0)
            self.good('backup', 'restore', self.target, where)
            self.assertLess(len(events.read(1 << 20)), 200 * 32)  # an event takes 16 or 32 bytes
        found = subprocess.run(['find', where, '-type', 'l', '-printf', '%d %l\n'], stdout=subprocess.PIPE, text=True, check=True)
        self.assertEqual(found.stdout, f'{depth + 1} end\n' * 2)

    def test_names_are_bytes(self):
        """Of files, and of the home. A terminal obeys none of them."""
        home, where = (os.path.join(self.top, os.fsdecode(name)) for name in (b'caf\xe9', b'restored'))
        self.up(home)
        for name in (b'caf\xe9', b'two\nlines', b'\x1b[31mred', b'n' * 255, b'-rf', 'é'.encode() * 127):
            write(os.path.join(os.fsencode(self.mount), name), name)
        made = json.loads(self.good('backup', 'create', home, self.target, '--json'))
        self.assertEqual(made['volume'], 'caf\\xe9')
        listed = json.loads(self.good('backup', 'list', self.target, '--json'))['backups']
        self.assertEqual(listed[0]['volume'], 'caf\\xe9')
        self.good('backup', 'restore', self.target, where)
        self.same(self.state(), where)
        again = subprocess.run([volume.BINARY, 'backup', 'restore', self.target, where], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, check=False)
        self.assertEqual(again.stderr.count(b'\n'), 7)  # one for each, and one for all
        self.assertNotIn(b'\x1b', again.stderr)

    def test_named_later(self):
        """A file without a name gets one between two backups: what had been written before is there."""
        self.up()
        try:
            file = os.open(self.mount, os.O_TMPFILE | os.O_RDWR, 0o600)
        except OSError:
            self.skipTest('the kernel knows no O_TMPFILE here')
        os.write(file, os.urandom(300_000))
        os.fsync(file)
        for step in range(2):
            write(f'{self.mount}/{step}', b'x')
            self.backup('--keep', '1')
        folder = os.open('/proc/self/fd', os.O_RDONLY)
        os.link(str(file), f'{self.mount}/named', src_dir_fd=folder)
        os.close(folder)
        os.close(file)
        self.backup()
        self.same(self.state(), self.restore())

    def test_old_ones_go(self):
        """--keep puts old backups together, and what stays can be restored."""
        self.up()
        self.fill()
        states = []
        for step in range(8):
            if step:
                self.change(step)
            states.append(self.state())
            self.backup('--keep', '2')
            self.assertLessEqual(len(self.files()), 4)
        listed = json.loads(self.good('backup', 'list', self.target, '--json'))['backups']
        self.assertEqual(listed[-1]['number'], 8)
        for one in listed[-2:]:
            self.same(states[one['number'] - 1], self.restore('--at', f'@{one["made"] + 0.001:.6f}'))
        self.good('backup', 'verify', self.target)

    def test_pipes(self):
        """Standard output and input; with --state only what has changed."""
        self.up()
        self.fill()
        folder, state = os.path.join(self.top, 'tape'), os.path.join(self.top, 'state')
        os.mkdir(folder)

        def send(name, remembered):
            with open(f'{folder}/{name}.pactfs', 'wb') as file:
                subprocess.run([volume.BINARY, 'backup', 'create', self.home, '-', '--state', remembered], check=True, stdout=file, stderr=subprocess.DEVNULL)
        for step in range(2):
            if step:
                self.change(step)
                shutil.copy(state, state + '-before')
                send('cut', state + '-before')  # and the connection breaks
                os.truncate(f'{folder}/cut.pactfs', os.path.getsize(f'{folder}/cut.pactfs') - 100)
            send(step, state)
        self.assertLess(os.path.getsize(f'{folder}/1.pactfs'), os.path.getsize(f'{folder}/0.pactfs') / 2)
        expected = self.state()
        self.same(expected, self.restore(source=folder))
        whole = subprocess.run([volume.BINARY, 'backup', 'create', self.home, '-'], check=True, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL).stdout
        where = os.path.join(self.top, 'from-pipe')
        subprocess.run([volume.BINARY, 'backup', 'restore', '-', where], input=whole, check=True, stdout=subprocess.DEVNULL)
        self.same(expected, where)
        cut = subprocess.run([volume.BINARY, 'backup', 'restore', '-', where + '2'], input=whole[:-2000], check=False, capture_output=True)
        self.assertEqual(cut.returncode, 1)

    def test_sealed(self):
        """Nobody reads it without the key, or changes it unnoticed."""
        self.up()
        self.fill()
        key, other = os.path.join(self.top, 'key'), os.path.join(self.top, 'other')
        write(key, os.urandom(32))
        write(other, os.urandom(32))
        self.backup('--key', key)
        self.change(1)
        self.backup('--key', key)
        self.bad('backup', 'create', self.home, self.target, says=['encrypted', '--key'])
        self.bad('backup', 'restore', self.target, self.top + '/no', '--key', other, says=['another key'])
        self.assertFalse(any(b'names are bytes' in read(file) or b'many' in read(file) for file in self.files()))
        self.same(self.state(), self.restore('--key', key))
        forged = os.path.join(os.path.dirname(self.files()[0]), '9.pactfs')
        with open(forged, 'wb') as file:
            subprocess.run([volume.BINARY, 'backup', 'create', self.home, '-'], check=True, stdout=file, stderr=subprocess.DEVNULL)
        self.bad('backup', 'restore', forged, self.top + '/no', '--key', key, says=['not encrypted'])
        listed = json.loads(self.good('backup', 'list', self.target, '--json', '--key', key))['backups']
        self.assertEqual([one['sealed'] for one in listed], [True, True])
        os.unlink(forged)
        first = self.files()[0]
        whole = read(first)
        at, boxes = 64, []
        while (length := int.from_bytes(whole[at:at + 4], 'little')) < 1 << 28:
            boxes.append(whole[at:at + 4 + length])
            at += 4 + length
        one, other = next((i, k) for k in range(len(boxes)) for i in range(k) if len(boxes[i]) == len(boxes[k]))
        boxes[one], boxes[other] = boxes[other], boxes[one]
        write(first, whole[:64] + b''.join(boxes) + whole[at:])
        self.assertIn('damaged', self.good('backup', 'verify', self.target, '--key', key, code=4))

    def test_damage(self):
        """A flipped bit is found, and takes little with it; one that was cut off is no backup."""
        self.up()
        self.fill()
        self.backup()
        file = self.files()[0]
        whole = read(file)
        broken = bytearray(whole)
        broken[len(whole) // 2] ^= 1  # within the noise
        write(file, broken)
        self.assertIn(': noise (inode', self.good('backup', 'verify', self.target, code=4))
        where = os.path.join(self.top, 'damaged')
        self.assertIn('noise', self.run_pactfs('backup', 'restore', self.target, where).stderr)
        self.assertEqual(read(f'{where}/changed'), b'000199 ' * 100)
        write(f'{where}/noise', b'better than half of it')
        write(f'{where}/changed', b'mine')
        self.assertIn('noise', self.run_pactfs('backup', 'restore', self.target, where, '--overwrite').stderr)
        self.assertEqual((read(f'{where}/noise'), read(f'{where}/changed')), (b'better than half of it', b'000199 ' * 100))
        self.assertEqual([name for name in os.listdir(where) if 'pactfs' in name], [])
        write(file, whole[:-3000])
        self.good('backup', 'verify', self.target, code=4)
        self.assertIn('full backup is made', self.run_pactfs('backup', 'create', self.home, self.target).stderr)
        write(file, whole)

    def test_interrupted(self):
        """Killed, or out of space: the last good backup is whole, and the next goes on from it."""
        self.up()
        self.fill()
        os.mkdir(self.target)
        subprocess.run(['mount', '-t', 'tmpfs', '-o', 'size=9m', 'tmpfs', self.target], check=True)
        self.backup()
        good = self.state()
        write(f'{self.mount}/big', os.urandom(8 << 20))
        self.bad('backup', 'create', self.home, self.target, says=['full'])
        self.same(good, self.restore())
        os.unlink(f'{self.mount}/big')
        write(f'{self.mount}/new', b'x')
        with subprocess.Popen([volume.BINARY, 'backup', 'create', self.home, self.target], stdout=subprocess.DEVNULL) as child:
            while child.poll() is None and not glob.glob(f'{self.target}/*/*.part'):
                pass
            child.send_signal(signal.SIGKILL)
        self.backup()
        self.assertEqual(glob.glob(f'{self.target}/*/*.part'), [])
        self.same(self.state(), self.restore())

    def test_full_of_old_ones(self):
        """With --keep, old backups make room for the new one; the newest stay whatever comes."""
        self.up()
        write(f'{self.mount}/noise', os.urandom(3 << 20))
        os.mkdir(self.target)
        subprocess.run(['mount', '-t', 'tmpfs', '-o', 'size=8m', 'tmpfs', self.target], check=True)
        self.backup()
        self.backup('--full')
        self.bad('backup', 'create', self.home, self.target, '--full', says=['full', '--keep'])
        self.backup('--full', '--keep', '1')
        self.assertEqual(len(self.files()), 1)
        expected = self.state()
        write(f'{self.mount}/noise', os.urandom(6 << 20))
        self.bad('backup', 'create', self.home, self.target, '--keep', '1', says=['full'])
        self.same(expected, self.restore())

    def test_refused(self):
        """A target with something else in it, the volume itself, and what nobody can mean."""
        self.up()
        os.mkdir(self.target)
        write(f'{self.target}/letter', b'dear')
        self.bad('backup', 'create', self.home, self.target, says=['letter', 'empty'])
        self.bad('backup', 'create', self.home, f'{self.mount}/backups', says=['itself'])
        self.bad('backup', 'create', self.home, f'{self.home}/backups', says=['itself'])
        self.bad('backup', 'create', self.home, code=2, says=['target'])
        self.bad('backup', 'create', self.home, self.target, '--at', 'now', code=2, says=['--at'])
        self.bad('backup', 'restore', self.target, code=2)
        self.bad('backup', 'list', self.target, says=['no backup'])
        self.bad('backup', 'verify', self.top + '/nothing', says=['nothing'])
        self.bad('backup', 'create', self.home, self.target, '--key', f'{self.target}/letter', says=['16 bytes'])
        self.assertEqual(os.listdir(self.target), ['letter'])
        os.rename(f'{self.target}/letter', f'{self.target}/READ-ME.txt')
        self.bad('backup', 'create', self.home, self.target, says=['READ-ME', 'empty'])
        self.good('backup', 'create', self.home, f'{self.target}/backups')  # that file is somebody else's

    def test_disk_away(self):
        """A disk that /etc/fstab has for the target is not mounted: nothing is written into the directory below."""
        if not os.path.exists('/etc/fstab'):
            self.skipTest('there is no /etc/fstab')
        self.up()
        disk, table = f'{self.top}/disk', f'{self.top}/fstab'
        os.mkdir(disk)
        write(table, f'tmpfs {disk}/ tmpfs noauto 0 0\n'.encode())

        def backup(first):
            world = f'mount --bind "$0" /etc/fstab && {first} && exec "$@"'  # in a mount namespace of its own
            return subprocess.run(['unshare', '-m', 'sh', '-c', world, table, volume.BINARY, 'backup', 'create', self.home, f'{disk}/backups'],
                                  capture_output=True, text=True, timeout=volume.TIMEOUT, check=False)
        done = backup('true')
        self.assertEqual(done.returncode, 1, done.stdout)
        self.assertIn('nothing is mounted on', done.stderr)
        self.assertEqual(os.listdir(disk), [])
        done = backup(f'mount {disk}')
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_stopped_volume(self):
        """One that does not run is backed up, too, and does not run afterwards."""
        self.up()
        write(f'{self.mount}/a', b'a')
        expected = self.state()
        self.down()
        self.backup()
        self.status(code=3)
        self.same(expected, self.restore())

    def backup_with(self, event, folder, creation=1, stderr=None):
        """Calls event(process) while a backup is stopped in the call that creates its nth entry in `folder`. Returns the exit code."""
        watched = os.open(folder, os.O_RDONLY)
        self.addCleanup(os.close, watched)
        fcntl.fcntl(watched, fcntl.F_SETSIG, signal.SIGSTOP)  # from the kernel, at each creation
        with subprocess.Popen([volume.BINARY, 'backup', 'create', self.home, self.target], stdout=subprocess.DEVNULL, stderr=stderr, pass_fds=[watched],
                              preexec_fn=lambda: fcntl.fcntl(watched, fcntl.F_NOTIFY, fcntl.DN_CREATE | fcntl.DN_MULTISHOT)) as child:
            try:
                while os.waitid(os.P_PID, child.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT).si_code == os.CLD_STOPPED:
                    creation -= 1
                    if creation == 0:
                        event(child)
                    os.kill(child.pid, signal.SIGCONT)
            finally:
                child.kill()
        self.assertLessEqual(creation, 0, 'the backup ended before the event')
        return child.returncode

    def give_up(self, folder, number, creation=1):
        """A backup gets the signal at that creation. Nothing of it may go on."""
        self.assertEqual(self.backup_with(lambda child: os.kill(child.pid, number), folder, creation), -number)
        self.wait_for('the process of the volume ends',
                      lambda: not any(processes.has_home(pid, self.home) for pid in os.listdir('/proc') if pid.isdigit()))
        self.status(code=3)

    def test_given_up(self):
        """After Ctrl-C nothing is left: neither a half-written file, nor the process of a volume that had not run."""
        self.up()
        self.backup()
        write(f'{self.mount}/noise', os.urandom(30 << 20))
        self.down()
        folder, = glob.glob(f'{self.target}/*/')
        before = set(os.listdir(folder))
        self.give_up(folder, signal.SIGINT)  # at the backup's file
        self.assertEqual(set(os.listdir(folder)), before)
        self.give_up(folder, signal.SIGINT, creation=3)  # that again, its final name, and the list of verified files
        self.assertEqual([os.path.splitext(name)[1] for name in set(os.listdir(folder)) - before], ['.pactfs'])

    def test_given_up_while_the_volume_starts(self):
        self.up()
        self.down()
        for number in signal.SIGINT, signal.SIGKILL:
            self.give_up(self.home, number)
        self.backup()

    def test_stopped_volume_serves_only_its_backup(self):
        """The volume stops with the backup, and a mount's unwritten data would be lost then."""
        self.up()
        self.backup()
        write(f'{self.mount}/a', b'a')
        expected = self.state()
        self.down()
        where = os.path.join(self.top, 'meanwhile')

        def use(child):
            self.assertIn(f'backup (process {child.pid})', self.good('status', self.home))
            for words in ('up', self.home, '--mount', where), ('mount', where, self.home), ('backup', 'create', self.home, where):
                self.bad(*words, says=('backup', f'process {child.pid}'))
                self.assertFalse(os.path.exists(where))
        self.assertEqual(self.backup_with(use, *glob.glob(f'{self.target}/*/')), 0)
        self.status(code=3)
        self.same(expected, self.restore())

    def test_volume_stops_during_its_backup(self):
        """The backup meets a closed socket or, about every other time, a refusal. That is not the refusal of an earlier release."""
        def stop(_):
            os.kill(node, signal.SIGTERM)
            self.wait_for('the volume begins to stop', lambda: self.run_pactfs('status', self.home).returncode != 0)
        for _ in range(8):
            self.up()
            self.backup()
            write(f'{self.mount}/noise', os.urandom(30 << 20))
            self.addCleanup(os.close, os.open(self.mount, os.O_RDONLY))  # a mount in use takes longer to stop
            node = self.status()['pid']
            with open(f'{self.top}/errors', 'wb') as errors:
                self.assertEqual(self.backup_with(stop, *glob.glob(f'{self.target}/*/'), stderr=errors), 1)
            self.assertIn(b'became unreachable', read(errors.name))
            processes.wait_gone(node)

    def test_two_backups_prepare_a_new_target(self):
        self.up()
        write(f'{self.mount}/a', b'a')
        for creation in 1, 3:  # the drafts of the script and of the description
            os.mkdir(self.target)
            self.assertEqual(self.backup_with(lambda _: self.backup(), self.target, creation), 0)
            self.same(self.state(), self.restore())
            shutil.rmtree(self.target)

    def test_given_up_while_a_new_target_is_prepared(self):
        self.up()
        self.down()
        os.mkdir(self.target)
        self.give_up(self.target, signal.SIGKILL)
        self.backup()
        self.assertEqual(glob.glob(f'{self.target}/.*'), [])

    def test_state_that_cannot_be_written(self):
        def forbid_writes():
            signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
            resource.setrlimit(resource.RLIMIT_FSIZE, (0, 0))
        self.up()
        state = os.path.join(self.top, 'state')
        self.bad('backup', 'create', self.home, '-', '--state', state, says=('the backup was sent',), preexec_fn=forbid_writes)
        self.assertEqual(glob.glob(f'{state}*'), [])

    def test_backups_of_then(self):
        """What format 1 has written, later ones read: two backups of what stored_test.fill and change(1) make, sealed and not."""
        with tarfile.open(os.path.join(HERE, 'stored', 'backup-1.tar.xz')) as archive:
            archive.extractall(self.top)
        for words in ((), ('--key', f'{self.top}/stored-backup/key')):
            source = f'{self.top}/stored-backup/{"sealed" if words else "open"}'
            self.good('backup', 'verify', source, *words)
            where = self.restore(*words, source=source)
            self.assertEqual(read(f'{where}/new 1'), b'n' * 1000)
            self.assertEqual(os.getxattr(f'{where}/new 1', 'user.step'), b'1')
            self.assertEqual(os.stat(f'{where}/large').st_nlink, 2)
            self.assertEqual(read(f'{where}/Ärger/日本'), b'names are bytes')
            self.assertEqual(read(f'{where}/large')[-7:], b'the end')
            self.assertFalse(os.path.exists(f'{where}/many/file 101'))
            shutil.rmtree(where)


if __name__ == '__main__':
    if os.geteuid() != 0:
        print('owners and devices need root')
        sys.exit(77)
    volume.main()
