#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The command when all goes well: up, status, explain, scrub, mount, down, and again."""
import contextlib
import ctypes
import json
import mmap
import os
import re
import shutil
import signal
import subprocess

from harness import volume


class Round(volume.Case):
    def write(self, name='file', data=b'hello'):
        path = os.path.join(self.mount, name)
        fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o644)
        os.write(fd, data)
        os.fsync(fd)
        os.close(fd)
        return path

    def read(self, name='file'):
        with open(os.path.join(self.mount, name), 'rb') as file:
            return file.read()

    def test_life_of_a_volume(self):
        said = self.up()
        self.assertIn(self.mount, said)
        self.assertIn('fsync', said)
        self.assertIn('pactfs down', said)
        self.write()
        status = self.status()
        self.assertTrue(status['running'])
        self.assertEqual(status['mount'], self.mount)
        self.assertEqual(status['pid'], self.pid())
        self.assertFalse(status['store']['failed'])
        self.assertIn('healthy', self.good('status', self.home))
        self.assertIn('stopped', self.down())
        self.assertEqual(volume.mounts_below(self.top), [])
        self.assertEqual(self.status(code=3)['running'], False)
        self.up()
        self.assertEqual(self.read(), b'hello')
        self.assertEqual(self.status()['uuid'], status['uuid'])

    def test_up_twice_is_no_error(self):
        self.up()
        pid = self.pid()
        self.assertIn('running already', self.up())
        self.assertEqual(self.pid(), pid)
        answer = json.loads(self.good('up', self.home, '--mount', self.mount, '--json'))
        self.assertEqual(answer['pid'], pid)
        self.assertEqual(len(answer['promise']), 3)

    def test_second_mount_is_refused(self):
        self.up()
        other = os.path.join(self.top, 'other')
        self.bad('up', self.home, '--mount', other, says=['mounted at ' + self.mount, 'mount --bind'])
        self.assertFalse(os.path.exists(other))
        self.bad('mount', other, self.home, says=['one mount'])
        self.assertFalse(os.path.exists(other))

    def test_umount_and_mount_again(self):
        self.up()
        self.write()
        self.assertIn('stays up', self.good('umount', self.home))
        self.assertEqual(volume.mounts_below(self.top), [])
        self.assertIsNone(self.status()['mount'])
        self.bad('umount', self.home, says=['not mounted'])
        other = os.path.join(self.top, 'other')
        self.good('mount', other, self.home)
        with open(os.path.join(other, 'file'), 'rb') as file:
            self.assertEqual(file.read(), b'hello')
        self.good('umount', self.home)
        self.assertIn('mounted again', self.up())
        self.assertEqual(self.read(), b'hello')

    def test_unmounted_from_outside(self):
        if os.geteuid() != 0:
            self.skipTest('needs root')
        self.up()
        self.write()
        subprocess.run(['umount', self.mount], check=True)
        self.assertIn('mounted again', self.up())
        self.assertEqual(self.read(), b'hello')

    def test_mounting_waits_for_the_end_of_the_old_mount(self):
        """An open file delays the moment at which the process learns of an unmount."""
        if os.geteuid() != 0:
            self.skipTest('needs root')
        self.up()
        path = self.write()
        for words in (('up', self.home, '--mount', self.mount), ('mount', self.mount, self.home)):
            with open(path, 'rb'):
                subprocess.run(['umount', '-l', self.mount], check=True)
                child = subprocess.Popen([volume.BINARY, *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
                self.children.append(child)
                self.assertIn('waiting', child.stdout.readline())
            said, _ = child.communicate(timeout=volume.TIMEOUT)
            self.assertEqual(child.returncode, 0, said)
            self.assertEqual(self.read(), b'hello')
        with open(path, 'rb'):
            subprocess.run(['umount', '-l', self.mount], check=True)
            done = self.run_pactfs('up', self.home, '--mount', self.mount)
        self.assertEqual(done.returncode, 1, done.stdout)
        self.assertIn('programs still use it', done.stderr)

    def test_killed_node_leaves_nothing_in_the_way(self):
        self.up()
        self.write()
        server = self.pid()
        os.kill(server, signal.SIGKILL)
        # The node is not our child: its lock tells when it is gone.
        subprocess.run(['flock', os.path.join(self.home, 'lock'), 'true'], check=True, timeout=volume.TIMEOUT)
        self.up()
        self.assertEqual(self.read(), b'hello')
        os.kill(self.pid(), signal.SIGKILL)
        subprocess.run(['flock', os.path.join(self.home, 'lock'), 'true'], check=True, timeout=volume.TIMEOUT)
        self.assertIn('nothing was running', self.down())
        self.assertEqual(volume.mounts_below(self.top), [])

    def test_serve_in_the_foreground(self):
        for number in (signal.SIGTERM, signal.SIGINT):
            child = subprocess.Popen([volume.BINARY, 'serve', self.home, '--mount', self.mount],
                                     stderr=subprocess.PIPE, text=True)
            self.children.append(child)
            for line in child.stderr:
                if 'usable' in line:
                    break
            self.write()
            self.assertEqual(self.pid(), child.pid)
            child.send_signal(number)
            rest = child.stderr.read()
            self.assertEqual(child.wait(volume.TIMEOUT), 0)
            self.assertIn('stopped', rest)
            self.assertEqual(volume.mounts_below(self.top), [])

    def test_restore(self):
        """From a snapshot; also into a directory that was made anew since."""
        self.good('up', self.home, '--mount', self.mount)
        top, file = os.path.join(self.mount, 'a'), os.path.join(self.mount, 'a/b/file')
        os.makedirs(os.path.dirname(file))
        with open(file, 'w', encoding='utf-8') as out:
            out.write('kept')
        os.mkdir(os.path.join(self.mount, '.snapshots/then'))
        shutil.rmtree(top)
        self.bad('restore', file, '--at', 'other', says=['no snapshot'])
        self.good('restore', file, '--at', 'then')
        os.unlink(file)
        self.good('restore', file, '--at', 'then')
        with open(file, encoding='utf-8') as again:
            self.assertEqual(again.read(), 'kept')

    def test_explain(self):
        self.up()
        live = self.good('explain', self.home)
        self.assertEqual([line.split()[0] for line in live.splitlines()[:5]], ['Replication', 'Consistency', 'Durability', 'Partition', 'Faults'])
        for words in ('fsync', 'syncfs', 'at most 1 s', 'one disk', self.mount):
            self.assertIn(words, ' '.join(live.split()))
        topics = json.loads(self.good('explain', '--json', self.home))['topics']
        self.assertEqual([t['topic'] for t in topics],
                         ['see', 'durable', 'crash', 'loss', 'partition', 'versions', 'proof', 'now'])
        # The log grows in the background, and other programs change the disk's free space.
        self.assertEqual(*(re.sub(r'\d+ MiB', 'N MiB', ' '.join(text.split())) for text in (self.good('explain', self.mount), live)))
        self.down()
        self.assertIn('not running', self.good('explain', self.home))
        self.bad('explain', self.mount, says=['is not a PactFS home'])

    def test_scrub(self):
        self.up()
        self.write(data=os.urandom(300000))
        self.assertIn('clean', self.good('scrub', self.home))
        online = json.loads(self.good('scrub', '--json', self.home))
        self.assertEqual(online['problems'], 0)
        self.assertGreater(online['bytes'], 300000)
        self.down()
        before = volume.listing(self.home)
        offline = json.loads(self.good('scrub', '--json', self.home))
        self.assertEqual(offline['problems'], 0)
        self.assertGreater(offline['records'], 0)
        self.assertEqual(volume.listing(self.home), before)

    def test_scrub_finds_damage(self):
        self.up()
        data = os.urandom(300000)
        self.write(data=data)
        self.down()
        where = None
        for path in self.segments():
            with open(path, 'rb') as file:
                at = file.read().find(data[1000:1100])
            if at >= 0:
                where = path, at
        self.assertIsNotNone(where)
        with open(where[0], 'r+b') as file:
            file.seek(where[1])
            byte = file.read(1)[0]
            file.seek(where[1])
            file.write(bytes([byte ^ 1]))
        said = self.good('scrub', self.home, code=4)
        self.assertIn(os.path.basename(where[0]), said)
        report = json.loads(self.good('scrub', '--json', self.home, code=4))
        self.assertGreater(report['problems'], 0)
        self.up()
        with self.assertRaises(OSError):
            self.read()
        self.assertIn(os.path.basename(where[0]), self.good('scrub', self.home, code=4))

    def test_store_requests(self):
        self.up()
        path = self.write(data=os.urandom(1 << 20))
        os.unlink(path)
        for word in ('sync', 'checkpoint', 'clean'):
            self.good(word, self.home)
        self.down()
        for word in ('sync', 'umount'):
            self.bad(word, self.home, code=3, says=['nothing is running'])

    def test_places(self):
        """Relative paths, blanks, quotes, and a home too long for a socket's address."""
        home = 'a home "with" blanks'
        mount = "mount 'here'"
        deep = os.path.join(self.top, *['d' * 60] * 5)
        os.makedirs(deep)
        for home, mount in ((home, mount), (os.path.join(deep, 'home'), os.path.join(deep, 'mnt'))):
            full = os.path.join(self.top, home)
            self.good('up', home, '--mount', mount, cwd=self.top)
            self.assertEqual(self.status(full)['mount'], os.path.join(self.top, mount))
            self.good('scrub', home, cwd=self.top)
            self.good('down', home, cwd=self.top)

    def test_defaults(self):
        env = dict(os.environ, XDG_DATA_HOME=os.path.join(self.top, 'x', 'data'))
        home = os.path.join(self.top, 'x', 'data', 'pactfs')
        said = self.good('up', cwd=self.top, env=env)
        self.assertIn(os.path.join(self.top, 'mnt'), said)
        self.assertEqual(self.status(home)['mount'], os.path.join(self.top, 'mnt'))
        self.good('down', cwd=self.top, env=env)

    def test_home_is_private(self):
        self.up()
        for name, mode in (('', 0o700), ('control', 0o600), ('log', 0o600), ('state.json', 0o600)):
            found = os.stat(os.path.join(self.home, name)).st_mode & 0o777
            self.assertEqual(found, mode, name)

    def test_help_and_version(self):
        self.assertRegex(self.good('--version'), r'^pactfs \d+\.\d+\.\d+\n$')
        overview = self.good('--help')
        commands = [line.split()[1] for line in overview.splitlines() if line.startswith('  pactfs ')]
        for command in commands:
            self.assertIn(f'  pactfs {command}', self.good(command, '--help'))
            self.assertEqual(self.good(command, '--help'), self.good('help', command))

    def test_not_root(self):
        if os.geteuid() != 0:
            self.skipTest('is not root anyway')
        fusermount = '/usr/bin/fusermount3'
        if not os.path.exists(fusermount) or not os.stat(fusermount).st_mode & 0o4000:
            self.skipTest('no fusermount3')
        if os.stat('/dev/fuse').st_mode & 0o006 != 0o006:
            self.skipTest('/dev/fuse is open to root only')
        binary = os.path.join(self.top, 'pactfs')
        subprocess.run(['install', '-m', '755', volume.BINARY, binary], check=True)
        os.chmod(self.top, 0o777)

        def as_nobody(*words):
            return subprocess.run(['setpriv', '--reuid=65534', '--regid=65534', '--clear-groups', binary, *words],
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=volume.TIMEOUT)
        done = as_nobody('up', self.home, '--mount', self.mount)
        self.assertEqual(done.returncode, 0, done.stdout)
        done = subprocess.run(['setpriv', '--reuid=65534', '--regid=65534', '--clear-groups', 'sh', '-c',
                               'echo mine > "$1"/f && cat "$1"/f', 'sh', self.mount], stdout=subprocess.PIPE, text=True)
        self.assertEqual(done.stdout, 'mine\n')
        done = as_nobody('down', self.home)
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertEqual(volume.mounts_below(self.top), [])

    def test_open_to_others(self):
        """A user who may not open a mount to others is told what it takes; also when the volume is mounted already."""
        fusermount = '/usr/bin/fusermount3'
        if os.geteuid() != 0 or not os.path.exists(fusermount) or not os.stat(fusermount).st_mode & 0o4000:
            self.skipTest('needs root and fusermount3')
        binary = os.path.join(self.top, 'pactfs')
        subprocess.run(['install', '-m', '755', volume.BINARY, binary], check=True)
        os.chmod(self.top, 0o777)
        # In a mount namespace of its own, with a device that everybody may open.
        world = """mount -t tmpfs none "$0" && mknod -m 666 "$0/fuse" c 10 229 && touch "$0/fuse.conf" &&
            mount --bind "$0/fuse" /dev/fuse && mount --bind "$0/fuse.conf" /etc/fuse.conf &&
            exec setpriv --reuid=65534 --regid=65534 --clear-groups "$@" """
        place = os.path.join(self.top, 'world')
        os.mkdir(place)

        def as_nobody(*words):
            done = subprocess.run(['unshare', '-m', 'sh', '-c', world, place, binary, *words], stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT, text=True, timeout=volume.TIMEOUT)
            return done.returncode, done.stdout
        up = ('up', self.home, '--mount', self.mount)
        code, said = as_nobody(*up, '--allow-other')
        self.assertEqual((code, 'user_allow_other in /etc/fuse.conf' in said), (1, True), said)
        self.assertEqual(as_nobody(*up)[0], 0)
        code, said = as_nobody(*up, '--allow-other')
        self.assertEqual((code, f'pactfs mount {self.mount} {self.home} --allow-other' in said), (1, True), said)
        pid = json.loads(as_nobody('status', '--json', self.home)[1])['pid']
        with open(f'/proc/{pid}/root/etc/fuse.conf', 'w', encoding='utf-8') as conf:
            conf.write('user_allow_other\n')
        for words, opened in ((['--allow-other'], True), ([], False)):  # the next mount is asked for anew
            self.assertEqual(as_nobody('umount', self.home)[0], 0)
            code, said = as_nobody('mount', *words, self.mount, self.home)
            self.assertEqual(code, 0, said)
            self.assertEqual(json.loads(as_nobody('status', '--json', self.home)[1])['allow_other'], opened)
        self.assertEqual(as_nobody('down', self.home)[0], 0)


class InUse(volume.Case):
    """A mount is not taken from programs that use it; and when it must be, all that they have written is kept."""
    BLOCKS, APART = 3000, 65536

    def setUp(self):
        super().setUp()
        self.path = os.path.join(self.mount, 'file')

    def scatter(self):
        """Pages here and there, in the kernel's memory, of a file that stays open."""
        fd = os.open(self.path, os.O_CREAT | os.O_RDWR, 0o600)
        for i in range(self.BLOCKS):
            os.pwrite(fd, b'%08d' % i * 512, i * self.APART)
        return fd

    def missing(self):
        with open(self.path, 'rb') as file:
            return sum(os.pread(file.fileno(), 4096, i * self.APART) != b'%08d' % i * 512 for i in range(self.BLOCKS))

    def refused(self, *says):
        for words in (('down', self.home), ('umount', self.home), ('umount', self.mount)):
            self.bad(*words, says=['in use', '--force', *says])
        self.assertEqual(self.status()['mount'], self.mount)

    def test_refused(self):
        """It says who, and what of it; then all is as before."""
        self.up()
        with open(self.path, 'w+b') as file:
            file.write(bytes(4096))
            file.flush()
            self.refused(f'process {os.getpid()}', f'has open {self.path}')
            libc = ctypes.CDLL(None)  # Python's own keeps the file open
            libc.mmap.restype, libc.mmap.argtypes = ctypes.c_void_p, [ctypes.c_void_p, ctypes.c_size_t] + [ctypes.c_int] * 3 + [ctypes.c_long]
            memory = libc.mmap(None, 4096, mmap.PROT_READ, mmap.MAP_SHARED, file.fileno(), 0)
        self.refused(f'process {os.getpid()}', f'has mapped {self.path}')
        libc.munmap(ctypes.c_void_p(memory), ctypes.c_size_t(4096))
        with subprocess.Popen(['cat'], stdin=subprocess.PIPE, cwd=self.mount) as child:
            self.refused(f'cat (process {child.pid}) works in {self.mount}')
            child.stdin.close()
        self.assertIn(f"pactfs mount {self.mount} {self.home}", self.good('umount', self.mount))
        self.bad('umount', self.mount, code=3, says=['neither a PactFS mount'])

    def end(self, number):
        os.kill(self.pid(), number)
        subprocess.run(['flock', os.path.join(self.home, 'lock'), 'true'], check=True, timeout=volume.TIMEOUT)

    def test_forced(self):
        ways = {'down': lambda: self.good('down', '--force', self.home),
                'umount': lambda: self.assertIn('errors', self.good('umount', '--force', self.mount)),
                'a service that is stopped': lambda: self.end(signal.SIGTERM)}
        if os.geteuid() == 0:
            ways['detached before'] = lambda: (subprocess.run(['umount', '-l', self.mount], check=True), self.end(signal.SIGINT))
        for name, way in ways.items():
            with self.subTest(name):
                self.up()
                fd = self.scatter()
                way()
                with contextlib.suppress(OSError):  # what the kernel has to say to whoever goes on
                    os.close(fd)
                self.up()
                self.assertEqual(self.missing(), 0)
                os.unlink(self.path)


if __name__ == '__main__':
    volume.main()
