#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A volume of three nodes as it was: read through mounts, while it goes on changing, and while its primary dies."""
import errno
import glob
import json
import os
import shutil
import signal
import stat
import subprocess
import time

from harness import cell
from harness.cell import Mount, Mounting

PACTFS = os.environ['PACTFS']


def content(path, status):
    if stat.S_ISLNK(status.st_mode):
        return os.readlink(path)
    if stat.S_ISDIR(status.st_mode):
        return sorted(os.listdir(path))
    with open(path, 'rb') as file:
        return file.read()


def tree(top):
    """All that can be seen of it: {path: (mode, links, time of the last change, what is in it)}."""
    seen = {}
    for where, dirs, files in os.walk(top):
        for name in ['.'] + dirs + files:
            path = os.path.join(where, name)
            status = os.lstat(path)
            seen[os.path.relpath(path, top)] = (status.st_mode, status.st_nlink, status.st_mtime_ns, content(path, status))
    return seen


class Versions(Mounting):
    def setUp(self):
        super().setUp()
        self.cell_of(3)

    def try_earlier(self, volume, name, at):
        mount = Mount(self.nodes[0].home, volume, os.path.join(self.top, name), at=at)
        self.mounts.append(mount)
        return mount

    def earlier(self, volume, name, at):
        mount = self.try_earlier(volume, name, at)
        self.assertTrue(mount.ready['ok'], mount.ready)
        return mount.where

    def now(self, where):
        """All that was done there has been made; what follows is later."""
        folder = os.open(where, os.O_RDONLY)
        os.fsync(folder)
        os.close(folder)
        return f'@{time.time_ns() // 1000 / 1e6:.6f}'

    def refused(self, volume, at, *says, code=1):
        where = os.path.join(self.top, 'refused')
        done = subprocess.run([PACTFS, 'mount', '--at', at, '--home', self.nodes[0].home, volume, where], text=True, timeout=60,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        for word in says:
            self.assertIn(word, done.stderr)
        self.assertFalse(os.path.exists(where))

    def changes(self, top):
        """One state after another."""
        def put(name, data, mode='wb'):
            with open(os.path.join(top, name), mode) as file:
                file.write(data)
        os.makedirs(os.path.join(top, 'd/e'))
        put('a', b'first')
        put('d/large', os.urandom(3 << 20))
        os.symlink('d/large', os.path.join(top, 'link'))
        for i in range(60):
            put(f'd/e/{i}', str(i).encode())
        yield
        put('a', b'second, and longer')
        put('d/large', b'in the middle', 'r+b')
        os.rename(os.path.join(top, 'd/e'), os.path.join(top, 'e'))
        os.unlink(os.path.join(top, 'link'))
        yield
        os.truncate(os.path.join(top, 'd/large'), 5000)
        shutil.rmtree(os.path.join(top, 'e'))
        os.chmod(os.path.join(top, 'a'), 0o600)
        yield
        shutil.rmtree(os.path.join(top, 'd'))
        os.unlink(os.path.join(top, 'a'))
        yield

    def test_every_state(self):
        before = f'@{time.time():.6f}'
        self.volume('v', 'versions = write(1h)')
        now = self.mount(self.nodes[0]).where
        self.move('v', self.nodes[2].number)
        states = []
        for _ in self.changes(now):
            states.append((tree(now), self.now(now)))
        self.assertEqual(len(set(map(str, (state for state, _ in states)))), 4)
        mounts = [self.earlier('v', f'at{i}', at) for i, (_, at) in enumerate(states)]
        for where, (state, _) in list(zip(mounts, states))[:2]:
            self.assertEqual(tree(where), state)
        for change in (lambda at: os.mkdir(at + '/new'), lambda at: os.unlink(at + '/a'), lambda at: os.truncate(at + '/a', 0)):
            with self.assertRaises(OSError) as refused:
                change(mounts[0])
            self.assertEqual(refused.exception.errno, errno.EROFS)
        done = subprocess.run([PACTFS, 'txn', '--home', self.nodes[0].home, mounts[0], '--', 'true'], text=True, timeout=60,
                              stderr=subprocess.PIPE, check=False)
        self.assertEqual((done.returncode, 'of an earlier state' in done.stderr), (1, True), done.stderr)
        status = subprocess.run([PACTFS, 'status', self.nodes[0].home], text=True, timeout=60, stdout=subprocess.PIPE, check=False)
        self.assertEqual(status.stdout.count(', as of 20'), len(mounts), status.stdout)
        # What has not been read yet comes from another primary.
        self.nodes[2].end(signal.SIGKILL)
        again = self.earlier('v', 'again', states[0][1])
        for where, (state, _) in [*zip(mounts, states), (again, states[0])]:
            self.assertEqual(tree(where), state)
        self.refused('v', before, 'has no versions from', 'the earliest are from')
        self.refused('v', '2999-01-01 00:00', 'future')
        self.refused('v', 'soon', 'nor a time', code=2)
        for mount in self.mounts:
            self.assertEqual(mount.end(), 0)

    def pactfs(self, *words, code=0):
        done = subprocess.run([PACTFS, *words, '--home', self.nodes[0].home], timeout=2 * cell.PATIENCE_S, stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE, stdin=subprocess.DEVNULL, check=False)
        self.assertEqual(done.returncode, code, done.stderr.decode())
        return done.stdout

    def history(self, now):
        """States and their times. One block has more versions than a message takes, and than a hash covers."""
        states = [(tree(now), self.now(now)) for _ in self.changes(now)]
        for text in b'a first text', b'the last text':
            with open(os.path.join(now, 'calm'), 'wb') as file:
                file.write(text)
            states.append((tree(now), self.now(now)))
        for i in range(300):
            with open(os.path.join(now, 'busy'), 'r+b' if i else 'wb') as file:
                file.write(b'%16d' % i * 1024)
                file.flush()
                os.fsync(file.fileno())
            if i % 120 == 50:
                states.append((tree(now), self.now(now)))
        return states

    def assert_states(self, states, name):
        for i, (state, at) in enumerate(states):
            self.assertEqual(tree(self.earlier('v', f'{name}{i}', at)), state)
            self.assertEqual(self.mounts.pop().end(), 0)

    def test_history_outlives_every_replica(self):
        last = self.join('d')
        self.wait_for('its version is known', lambda: len({row['wire_version'] for row in self.good(self.nodes[0], 'nodes')['nodes']}) == 1)
        self.pactfs('volume', 'create', 'v', 'versions=close(1h)', 'replicas=2', '--on', 'a,b')
        self.pactfs('volume', 'set', 'v', '--on', 'any')
        self.wait_for('two members', lambda: len(self.members('v')) == 2)
        self.move('v', self.nodes[0].number)
        now = self.mount(self.nodes[0]).where
        states = self.history(now)
        questions = (('version', 'list', now + '/busy', '--json'), ('version', 'show', now + '/busy', '7'), ('trash', 'list', 'v', '--json'))
        answers = [self.pactfs(*words) for words in questions]
        for old, new in ('a', 'c'), ('b', 'd'):
            self.pactfs('volume', 'move', 'v', new, '--from', old, '--yes')
        self.move('v', last.number)  # a copy of a copy
        self.assert_states(states, 'moved')
        self.assertEqual([self.pactfs(*words) for words in questions], answers)
        self.pactfs('restore', now + '/d', '--at', states[0][1])
        self.assertEqual(tree(now)['d/large'], states[0][0]['d/large'])

    def test_history_outlives_a_scrub(self):
        self.volume('v', 'versions = write(1h)')
        self.wait_for('three members', lambda: len(self.members('v')) == 3)
        states = self.history(self.mount(self.nodes[0]).where)
        damaged, texts = self.nodes[1], {b'the last text', b'in the middle', b'%16d' % 50 * 8}
        for path in glob.glob(damaged.home + '/volumes/*/store/seg/*.seg'):
            with open(path, 'r+b') as file:
                data = file.read()
                for text in [text for text in texts if text in data]:
                    os.pwrite(file.fileno(), b'?', data.index(text))
                    texts.remove(text)
        self.assertFalse(texts)
        found = json.loads(self.pactfs('scrub', 'v', '--json', code=4))
        self.assertEqual((found['mended'], found['left']), (3, 0), found)
        self.move('v', damaged.number)
        self.assert_states(states, 'scrubbed')

    def test_from_when_it_is_chosen(self):
        self.volume('v')
        now = self.mount(self.nodes[0]).where

        def overwritten():
            with open(os.path.join(now, 'file'), 'w', encoding='utf-8') as file:
                file.write('old')
            then = self.now(now)
            with open(os.path.join(now, 'file'), 'w', encoding='utf-8') as file:
                file.write('new')
            self.now(now)
            return then
        self.refused('v', overwritten(), 'versions = none', "'versions=write(7d)'")
        self.good(self.nodes[0], 'volume-set', volume='v', contract='preset = strong\nversions = write(1h)\n')
        count = [0]

        def kept():
            count[0] += 1
            mount = self.try_earlier('v', f'then{count[0]}', overwritten())
            return mount.ready['ok'] and mount.where
        then = self.wait_for('all replicas know', kept)
        with open(os.path.join(then, 'file'), encoding='utf-8') as file:
            self.assertEqual(file.read(), 'old')


class Closes(Mounting):
    """`versions = close`: each close makes one."""

    def pactfs(self, verb, path, *options, code=0):
        done = subprocess.run([PACTFS, 'version', verb, '--home', self.nodes[0].home, path, *options], timeout=60, stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE, check=False)
        self.assertEqual(done.returncode, code, done.stderr.decode())
        return done.stdout if code == 0 else done.stderr.decode()

    def versions(self, path):
        """Number, from which it began, and contents of each; the latest first."""
        said = json.loads(self.pactfs('list', path, '--json'))
        self.assertFalse(said['more'])
        for one in said['versions']:
            self.assertEqual(one['machine'], os.uname().nodename)
        return [(one['number'], one['began'], self.pactfs('show', path, one['version'])) for one in said['versions']]

    def put(self, path, data):
        with open(path, 'wb', buffering=0) as file:
            file.write(data[:1])
            file.write(data[1:])

    def twins(self, name, contract):
        self.volume(name, contract + '\nversions = close\n')
        return [self.mount(node, name).where for node in (self.nodes[0], self.nodes[2])]

    def meet(self, a, b):
        """Both have the file open, and b closes it later."""
        with open(os.path.join(a, 'file'), 'r+b', buffering=0) as first, open(os.path.join(b, 'file'), 'r+b', buffering=0) as second:
            first.write(b'a')
            second.truncate(0)
            second.write(b'bb')
            first.close()

    def sessions(self):
        a, b = self.twins('s', 'share = session\nconflict = ignore')
        path = os.path.join(a, 'file')
        self.put(path, b'one')
        self.put(os.path.join(b, 'file'), b'two')
        self.meet(a, b)
        self.assertEqual(self.versions(path), [(4, 2, b'bb'), (3, 2, b'awo'), (2, 1, b'two'), (1, 0, b'one')])
        self.pactfs('restore', path, '3')
        os.rename(path, path + '.odt')
        self.put(path + '.new', b'saved')
        os.rename(path + '.new', path + '.odt')
        self.assertEqual(self.versions(os.path.join(b, 'file.odt'))[:3], [(6, 5, b'saved'), (5, 3, b'awo'), (4, 2, b'bb')])
        # What was removed is found by its name, and goes on where it was.
        os.unlink(path + '.odt')
        self.assertIn('no version 9', self.pactfs('show', path + '.odt', '9', code=1))
        self.pactfs('restore', path + '.odt', '4')
        self.assertEqual(self.versions(path + '.odt')[:2], [(7, 4, b'bb'), (6, 5, b'saved')])
        self.assertEqual(content(os.path.join(b, 'file.odt'), os.stat(path + '.odt')), b'bb')

    def serial(self):
        a, b = self.twins('c', 'share = session\nconflict = serial')
        self.put(os.path.join(a, 'file'), b'start')
        self.meet(a, b)
        self.assertEqual([number for number, _, _ in self.versions(os.path.join(a, 'file'))], [3, 2, 1])
        fd = os.open(os.path.join(b, 'file'), os.O_RDWR)
        self.assertEqual(os.pread(fd, 9, 0), b'bb')
        os.ftruncate(fd, 0)
        os.pwrite(fd, b'rests on it', 0)
        self.put(os.path.join(a, 'file'), b'newer')
        with self.assertRaises(OSError) as refused:
            os.close(fd)
        self.assertEqual(refused.exception.errno, errno.ESTALE)
        self.assertEqual(self.versions(os.path.join(b, 'file'))[0], (4, 3, b'newer'))
        # A new file in its place did not know of what is written here.
        fd = os.open(os.path.join(b, 'file'), os.O_WRONLY | os.O_TRUNC)
        os.write(fd, b'without looking')
        self.put(os.path.join(a, 'new'), b'saved')
        os.rename(os.path.join(a, 'new'), os.path.join(a, 'file'))
        with self.assertRaises(OSError) as refused:
            os.close(fd)
        self.assertEqual(refused.exception.errno, errno.ESTALE)

    def at_once(self):
        """Others see each write: a version is what is there when somebody closes."""
        a, b = self.twins('u', 'share = unix')
        path = os.path.join(a, 'file')
        subprocess.run(['bash', '-c', 'echo one > file; { echo two; ls > /dev/null; echo 2; } > file; cat file > /dev/null; : > file'], cwd=a, check=True)
        with open(os.path.join(b, 'file'), 'ab', buffering=0) as file:
            file.write(b'open')
            self.assertNotIn('number', json.loads(self.pactfs('list', path, '--json'))['versions'][0])
        self.assertEqual(self.versions(path), [(4, 3, b'open'), (3, 2, b''), (2, 1, b'two\n2\n'), (1, 0, b'one\n')])

    def test_quick_saves(self):
        """Each overwrites the last in place, and several are on their way to the primary at once."""
        self.cell_of(3)
        path = os.path.join(self.twins('q', 'share = unix')[0], 'file')
        saves = [b'save %02d' % number for number in range(30)]
        for text in saves:
            fd = os.open(path, os.O_WRONLY | os.O_CREAT)
            os.write(fd, text)
            os.close(fd)
        self.assertEqual([text for _, _, text in self.versions(path)], saves[::-1])

    def sparse(self):
        """A restored version has the holes that it had, and terabytes of them are not read."""
        path, places = os.path.join(self.twins('h', 'share = unix')[0], 'file'), (1 << 20, (1 << 20) + 65536, 1 << 44)
        with open(path, 'wb', buffering=0) as file:
            for place in places:
                os.pwrite(file.fileno(), b'%d' % place, place)
            file.truncate(1 << 45)
        before = os.stat(path)
        self.put(path, b'small')
        self.pactfs('restore', path, '1')
        self.assertEqual((os.stat(path).st_size, os.stat(path).st_blocks), (1 << 45, before.st_blocks))
        with open(path, 'rb') as file:
            self.assertEqual([int(os.pread(file.fileno(), 99, place).rstrip(b'\0')) for place in places], list(places))

    def test_all(self):
        self.cell_of(3)
        self.sessions()
        self.serial()
        self.at_once()
        self.sparse()


if __name__ == '__main__':
    cell.main()
