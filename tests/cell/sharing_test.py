#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Who sees what of a file, and when: `share` and `conflict` of contracts, on two mounts of a volume of three nodes."""
import errno
import os
import re
import signal
import subprocess
import threading
import time

from harness import cell
from harness.cell import PACTFS, Mounting

SOAK = bool(os.environ.get('PACTFS_SOAK'))


class Sharing(Mounting):
    def setUp(self):
        super().setUp()
        self.cell_of(3)

    def twins(self, name, text):
        """A volume on two machines: where it is mounted."""
        self.volume(name, text)
        return [self.mount(node, name).where for node in (self.nodes[0], self.nodes[2])]

    def fails(self, number, act, *words):
        with self.assertRaises(OSError) as caught:
            act(*words)
        self.assertEqual(caught.exception.errno, number, caught.exception)

    def read(self, *path):
        with open(os.path.join(*path), 'rb') as file:
            return file.read()

    def write(self, text, *path):
        with open(os.path.join(*path), 'wb', buffering=0) as file:
            file.write(text)

    def txn(self, where, script, code=0):
        done = subprocess.run([PACTFS, 'txn', where, '--', 'bash', '-ec', script], cwd=where, text=True, timeout=60, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, check=False)
        self.assertEqual(done.returncode, code, done.stdout)

    def test_immutable(self):
        a, b = self.twins('v', 'share = immutable\n')
        here, there = os.path.join(a, 'file'), os.path.join(b, 'file')
        fd = os.open(here, os.O_RDWR | os.O_CREAT, 0o644)
        os.write(fd, b'first')
        self.fails(errno.EPERM, os.open, there, os.O_WRONLY)
        self.fails(errno.EPERM, os.truncate, there, 0)
        self.fails(errno.EPERM, os.truncate, here, 0)  # it is written by whoever made it alone
        os.ftruncate(fd, 3)
        os.pwrite(fd, b'rst', 3)
        os.close(fd)
        for path in (here, there):
            self.assertEqual(self.read(path), b'firrst')
            for flags in (os.O_WRONLY, os.O_RDWR, os.O_WRONLY | os.O_APPEND, os.O_WRONLY | os.O_TRUNC, os.O_RDONLY | os.O_TRUNC):
                self.fails(errno.EPERM, os.open, path, flags)
            self.fails(errno.EPERM, os.truncate, path, 0)
        os.chmod(there, 0o600)
        os.utime(there, (1, 2))
        os.setxattr(there, 'user.a', b'b')
        self.assertEqual((os.stat(here).st_mode & 0o777, os.stat(here).st_mtime), (0o600, 2))
        # A kernel that was never told of it unfinished reads it once.
        self.write(b'whole', a, 'whole')
        self.assertEqual(self.read(b, 'whole'), b'whole')
        before = self.mounts[-1].status()['bytes_read']
        self.assertEqual(self.read(b, 'whole'), b'whole')
        self.assertEqual(self.mounts[-1].status()['bytes_read'], before)
        # Nor does it change in a transaction, and what one has made not after it.
        self.txn(b, 'echo text > file', code=1)
        self.txn(b, 'echo text > made; echo more >> made; mkdir d; ln made d/link; echo gone > gone; rm gone')
        self.txn(a, 'echo text >> d/link', code=1)
        self.assertEqual((self.read(here), self.read(a, 'made')), (b'firrst', b'text\nmore\n'))
        # Another takes its place.
        self.write(b'second', a, 'new')
        os.rename(os.path.join(a, 'new'), here)
        self.assertEqual(self.read(there), b'second')
        self.fails(errno.EPERM, os.open, there, os.O_WRONLY)
        os.unlink(there)
        self.write(b'third', there)
        self.assertEqual(self.read(here), b'third')

    def open(self, flags, *path):
        fd = os.open(os.path.join(*path), flags, 0o644)
        self.addCleanup(self.forget, fd)
        return fd

    def forget(self, fd):
        try:
            os.close(fd)
        except OSError:
            pass

    def sees_sessions(self, a, b):
        """What is the same whatever happens in a conflict."""
        self.write(b'one', a, 'file')
        self.assertEqual(self.read(b, 'file'), b'one')
        time.sleep(0.5)  # lint: sleep-ok what was fought over gets no lease for a moment; this is to be about one that has
        reader = self.open(os.O_RDONLY, b, 'file')
        writer = self.open(os.O_RDWR, a, 'file')
        os.pwrite(writer, b'two, longer', 0)
        self.assertEqual(self.read(a, 'file'), b'two, longer')  # on its machine it is seen at once
        self.assertEqual(os.stat(os.path.join(a, 'file')).st_size, 11)
        self.assertEqual(self.read(b, 'file'), b'one')
        self.assertEqual(os.stat(os.path.join(b, 'file')).st_size, 3)
        os.close(writer)
        self.assertEqual(self.read(b, 'file'), b'two, longer')
        self.assertEqual(os.pread(reader, 100, 0), b'one')  # it was opened before
        self.write(b'three', a, 'file')
        self.assertEqual((self.read(b, 'file'), os.pread(reader, 100, 0)), (b'three', b'one'))
        os.close(reader)
        self.assertEqual(self.read(b, 'file'), b'three')
        # A shell closes the first descriptor before anything is written.
        seen = []
        for command in ('echo text > file', '{ echo a; ls > /dev/null; echo b; } > file', ': > file', 'exec 3>> file; echo x >&3; ls / > /dev/null; exec 3>&-'):
            subprocess.run(['bash', '-c', command], cwd=a, check=True)
            seen.append(self.read(b, 'file'))
        self.assertEqual(seen, [b'text\n', b'a\nb\n', b'', b'x\n'])
        subprocess.run(['bash', '-c', '{ echo a; ls > /dev/null; cat "$0"/file > "$1"; echo b; } > file', b, os.path.join(self.top, 'seen')], cwd=a, check=True)
        self.assertEqual((self.read(self.top, 'seen'), self.read(b, 'file')), (b'x\n', b'a\nb\n'))
        # Names are seen at once.
        self.write(b'x', a, 'new')
        os.rename(os.path.join(a, 'new'), os.path.join(a, 'file'))
        self.assertEqual(os.listdir(b), ['file'])
        os.unlink(os.path.join(b, 'file'))
        self.assertEqual(os.listdir(a), [])

    def test_abort(self):
        a, b = self.twins('v', 'share = session\n')
        self.sees_sessions(a, b)
        self.write(b'start', a, 'file')
        first, second = self.open(os.O_RDWR, a, 'file'), self.open(os.O_RDWR, b, 'file')
        os.pwrite(first, b'A', 0)
        os.pwrite(second, b'B', 4)
        os.close(first)
        self.fails(errno.ESTALE, os.close, second)
        self.assertEqual((self.read(a, 'file'), self.read(b, 'file')), (b'Atart', b'Atart'))

    def collide(self, a, b):
        """Both machines change different parts of a file that both have open; b closes it later, and its descriptor is returned."""
        self.write(b'0123456789' * 1000, a, 'file')
        first, second = self.open(os.O_RDWR, a, 'file'), self.open(os.O_RDWR, b, 'file')
        os.pwrite(first, b'AAAA', 0)
        os.ftruncate(second, 0)
        os.pwrite(second, b'BBBB', 9000)
        os.ftruncate(second, 9500)
        os.close(first)
        mine = b'AAAA' + (b'0123456789' * 1000)[4:]
        self.assertEqual(self.read(a, 'file'), mine)
        return second, mine, bytes(9000) + b'BBBB' + bytes(496)

    def test_removed(self):
        """Who writes a file that another machine removes is told; who removes it itself goes on with it."""
        a, b = self.twins('v', 'share = session\n')
        for remover, number in ((a, 0), (b, errno.ESTALE)):
            self.write(b'start', a, 'file')
            fd = self.open(os.O_RDWR, a, 'file')
            os.pwrite(fd, b'more', 5)
            os.unlink(os.path.join(remover, 'file'))
            self.assertEqual(os.pread(fd, 20, 0), b'startmore')
            if number:
                self.fails(number, os.close, fd)
            else:
                os.close(fd)

    def test_ignore(self):
        a, b = self.twins('v', 'share = session\nconflict = ignore\n')
        second, _, theirs = self.collide(a, b)
        os.close(second)
        for path in (a, b):
            self.assertEqual(self.read(path, 'file'), theirs)

    def test_keep_both(self):
        a, b = self.twins('v', 'share = session\nconflict = keep-both\n')
        second, mine, theirs = self.collide(a, b)
        os.fsync(second)
        os.pwrite(second, b'CCCC', 0)
        os.close(second)
        self.assertEqual((self.read(a, 'file'), self.read(b, 'file')), (mine, mine))
        names = sorted(os.listdir(a))
        self.assertEqual(names[0], 'file')
        self.assertRegex(names[1], r'^file\.' + re.escape(os.uname().nodename) + r'-20\d\d-\d\d-\d\dT\d\d\.\d\d\.\d\dZ$')
        self.assertEqual([self.read(path, names[1]) for path in (a, b)], [b'CCCC' + theirs[4:]] * 2)
        self.assertEqual(len(names), 2)
        # An editor on the other machine puts a new file in its place.
        fd = self.open(os.O_RDWR, a, 'file')
        os.pwrite(fd, b'mine', 0)
        self.write(b'theirs', b, 'new')
        os.rename(os.path.join(b, 'new'), os.path.join(b, 'file'))
        os.close(fd)
        kept = [name for name in os.listdir(b) if name not in names]
        self.assertEqual((self.read(a, 'file'), len(kept)), (b'theirs', 1))
        self.assertEqual(self.read(b, kept[0])[:5], b'mine4')

    def test_others(self):
        """What is no conflict: others change the mode, the links, or remove the file."""
        a, b = self.twins('v', 'share = session\n')
        self.write(b'start', a, 'file')
        fd = self.open(os.O_RDWR, a, 'file')
        os.pwrite(fd, b'ST', 0)
        os.chmod(os.path.join(b, 'file'), 0o600)
        os.link(os.path.join(b, 'file'), os.path.join(b, 'link'))
        os.rename(os.path.join(b, 'file'), os.path.join(b, 'moved'))
        os.close(fd)
        self.assertEqual((self.read(b, 'link'), self.read(a, 'moved')), (b'STart', b'STart'))
        self.assertEqual(os.stat(os.path.join(a, 'link')).st_mode & 0o777, 0o600)
        fd = self.open(os.O_RDWR, a, 'link')
        os.pwrite(fd, b'xx', 0)
        os.unlink(os.path.join(b, 'link'))
        os.unlink(os.path.join(a, 'moved'))
        os.fsync(fd)
        os.pwrite(fd, b'yy', 2)
        self.assertEqual(os.pread(fd, 10, 0), b'xxyyt')
        os.close(fd)
        self.assertEqual(os.listdir(b), [])

    def test_transaction(self):
        a, b = self.twins('v', 'share = transaction\n')
        self.sees_sessions(a, b)
        self.write(b'start', a, 'file')
        fd = self.open(os.O_RDWR, a, 'file')
        os.pwrite(fd, b'A', 0)
        os.fsync(fd)
        self.assertEqual(self.read(b, 'file'), b'start')
        os.close(fd)
        second, mine, _ = self.collide(a, b)
        self.fails(errno.ESTALE, os.close, second)
        self.assertEqual((self.read(a, 'file'), self.read(b, 'file')), (mine, mine))

    def recorded(self, *dirs, broken=False, meanwhile=None, operations=800):
        """Sessions of one client on each mount: read at opening, published at closing, nothing mixed, nothing old."""
        history = os.path.join(self.top, 'history')
        recording = subprocess.Popen([PACTFS, 'record', '--workload', 'register', '--sessions', '--keys', '2', '--operations', str(operations * 5 if SOAK else operations),
                                      '--output', history, *dirs], stderr=subprocess.PIPE, text=True)
        try:
            if meanwhile:
                meanwhile(recording)
        finally:
            said = recording.communicate(timeout=600)[1]
        self.assertEqual(recording.returncode, 0, said)
        print(said.strip().splitlines()[-1], end=' ')
        done = subprocess.run([PACTFS, 'check', '--promise', 'linearisable', history], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=600, check=False)
        self.assertEqual(done.returncode, 5 if broken else 0, done.stdout)

    def test_recorded(self):
        self.recorded(*self.twins('v', 'share = session\nconflict = ignore\n'))

    def test_recorded_abort(self):
        self.recorded(*self.twins('v', 'share = session\n'))

    def count(self, path, times, problems):
        """Adds one so often, each time in a session of its own, again when another machine was faster."""
        try:
            while times:
                fd = os.open(path, os.O_RDWR)
                try:
                    number = int(os.read(fd, 20))
                    os.pwrite(fd, b'%d' % (number + 1), 0)
                finally:
                    try:
                        os.close(fd)
                        times -= 1
                    except OSError as error:
                        self.assertEqual(error.errno, errno.ESTALE)
                        self.lost += 1
        except Exception as error:
            problems.append(error)

    def test_counting(self):
        """No update is lost that close has answered."""
        dirs, problems, self.lost = self.twins('v', 'share = transaction\n'), [], 0
        self.write(b'1000000', dirs[0], 'number')
        clients = [threading.Thread(target=self.count, args=(os.path.join(where, 'number'), 200, problems)) for where in dirs]
        for client in clients:
            client.start()
        for client in clients:
            client.join(120)
        print(f'{self.lost} were too late', end=' ')
        self.assertEqual((problems, self.read(dirs[1], 'number')), ([], b'1000400'))
        self.assertGreater(self.lost, 0)

    def test_recorded_unix(self):
        """The same is not so where others see each write at once."""
        self.recorded(*self.twins('v', ''), broken=True)

    def test_programs(self):
        """One machine alone sees what any file system shows: the conformance suite, but for what is larger than a transaction, and random operations."""
        where = self.twins('v', 'share = session\n')[0]
        topics = ('open', 'dirs', 'links', 'perms', 'xattr', 'rename', 'locks', 'mmap/mapping', 'mmap/truncated', 'io/O_APPEND')
        for topic in topics:
            done = subprocess.run([os.environ['POSIX'], where, topic if '/' in topic else topic + '/'], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                  text=True, timeout=60, check=False)
            self.assertEqual(done.returncode, 0, done.stdout)
        done = subprocess.run([os.environ['FSX'], '--ops', '20000' if SOAK else '3000', '--files', '3', '--size', '300000', os.path.join(where, 'f')],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=600, check=False)
        self.assertEqual(done.returncode, 0, done.stdout[-2000:])

    def test_killed(self):
        """The primary dies among sessions, and while files are open: nobody notices, but who reads what has been replaced."""
        a, b = self.twins('v', 'share = session\n')
        self.move('v', 2)
        for name in ('file', 'replaced'):
            self.write(b'old', a, name)
        writer, reader = self.open(os.O_RDWR, a, 'file'), self.open(os.O_RDONLY, b, 'file')
        late = self.open(os.O_RDONLY, b, 'replaced')
        os.pwrite(writer, b'new text', 0)
        os.ftruncate(writer, 6)
        self.write(b'new', a, 'replaced')
        self.assertEqual((os.pread(reader, 9, 0), os.pread(late, 9, 0)), (b'old', b'old'))

        def kill(recording):
            time.sleep(1)  # lint: sleep-ok sessions are to be under way
            self.assertIsNone(recording.poll(), 'it was over before the primary died')
            self.nodes[1].end(signal.SIGKILL)
        self.recorded(a, b, meanwhile=kill, operations=2500)
        self.assertEqual((os.pread(writer, 9, 0), os.pread(reader, 9, 0)), (b'new te', b'old'))
        self.fails(errno.ESTALE, os.pread, late, 9, 0)  # that version went with the primary
        os.pwrite(writer, b'T', 4)
        os.close(writer)
        self.assertEqual((self.read(b, 'file'), os.pread(reader, 9, 0)), (b'new Te', b'old'))


if __name__ == '__main__':
    cell.main(verbosity=2)
