#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""mount --cache, access = whole-file, and hoards: what crosses a client's link, and what its disk cache survives.

A cell of one node, and a client. With PACTFS_SOAK=1 there are three nodes, the link has 100 Mbit/s, and the primary is killed.
"""
import errno
import glob
import json
import os
import re
import shutil
import subprocess
import sys
import unittest

from harness import machines as mm

SOAK = bool(os.environ.get('PACTFS_SOAK'))
MIB = 1 << 20
DATA = os.urandom(24 * MIB)
LARGE = DATA[:12 * MIB + 1234]


def write(path, data):
    with open(path, 'wb') as file:
        file.write(data)


def read(path):
    with open(path, 'rb') as file:
        return file.read()


class WholeFile(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.machines = mm.Machines()
        cls.addClassCleanup(cls.machines.close)
        cls.machines.__enter__()
        cls.nodes, (cls.client,) = cls.machines.cell(3 if SOAK else 1, clients=1)
        cls.node, cls.volumes = cls.nodes[0], 0
        cls.cache_dir = f'{cls.client.home}/cache'
        for space, device in ((cls.client.space, 'eth0'), (cls.machines.switch, cls.client.port)) if SOAK else ():
            mm.run('tc', '-n', space, 'qdisc', 'replace', 'dev', device, 'root', 'tbf', 'rate', '100mbit', 'burst', '128kb', 'latency', '10ms')

    def create(self, *contract):
        """A new volume. Returns its mount on the node."""
        WholeFile.volumes += 1
        self.volume = f'v{self.volumes}'
        self.node.run('volume', 'create', self.volume, f'replicas={3 if SOAK else 2}', 'grace=1s', *contract, '--home', self.node.home)
        self.addCleanup(shutil.rmtree, self.cache_dir, ignore_errors=True)
        there = self.node.mount(self.volume, f'{self.volume}-there')
        self.addCleanup(self.node.umount, there)
        return there

    def pactfs(self, *words, code=0):
        """On the client; all that it printed."""
        done = subprocess.run([*self.client.inside(), mm.BINARY, *words, '--home', self.client.home], stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=mm.TIMEOUT, check=False)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def mount(self, *options, name='here'):
        where = f'{self.machines.top}/{self.volume}-{name}'
        self.said = self.pactfs('mount', self.volume, where, *options)
        self.addCleanup(lambda: self.client.agents(where) and self.pactfs('umount', '--force', where))
        return where

    def remount(self, where, *options):
        self.client.umount(where)
        self.mount(*options)

    def kill(self, where):
        pid, = self.client.agents(where)
        mm.kill_all([pid])
        self.assertTrue(mm.wait_gone(pid))

    def traffic(self):
        link, = json.loads(mm.run('ip', '-n', self.client.space, '-s', '-j', 'link', 'show', 'eth0'))
        return link['stats64']['rx']['bytes'] + link['stats64']['tx']['bytes']

    def moved(self, path, data):
        """Reads the file. Returns the bytes on the client's link, as a share of its size."""
        before = self.traffic()
        self.assertTrue(read(path) == data, f'{path} differs')
        return (self.traffic() - before) / len(data)

    def cache(self):
        return self.client.json('cache', 'list', self.volume)['caches'][0]

    def counters(self, where):
        return next(mount['cache'] for mount in self.client.json('status')['mounts'] if mount['dir'] == where)

    def disk_usage(self):
        """du complains of blocks that are evicted while it runs."""
        return int(subprocess.run(['du', '-sB1', self.cache_dir], capture_output=True, text=True, check=False).stdout.split()[0])

    def test_second_read_stays_local(self):
        there = self.create('access=whole-file')
        write(f'{there}/model', LARGE)
        here = self.mount('--cache', '64M')
        self.assertTrue(1 < self.moved(f'{here}/model', LARGE) < 1.15)
        self.assertLess(self.moved(f'{here}/model', LARGE), 0.01)
        self.remount(here)
        self.assertLess(self.moved(f'{here}/model', LARGE), 0.01)
        self.assertEqual(self.cache()['limit_bytes'], 64 * MIB)
        self.assertIn(f'cache     {self.volume}: 12', self.pactfs('status'))
        with open(f'{os.path.dirname(os.path.abspath(__file__))}/../../docs/reference/metrics.md', encoding='utf-8') as file:
            self.assertEqual(*(set(re.findall(r'pactfs_cache_\w+', text)) for text in (file.read(), self.pactfs('metrics'))))
        self.assertIn('local disk', ' '.join(self.pactfs('explain', self.volume).split()))
        for path in glob.glob(f'{self.cache_dir}/**', recursive=True):
            self.assertEqual(os.stat(path).st_mode & 0o077, 0, path)

        # Another machine renames it, and changes a byte behind the same size and time.
        self.node.run('snapshot', 'create', self.volume, 'before', '--home', self.node.home)
        os.rename(f'{there}/model', f'{there}/new')
        old, changed = os.stat(f'{there}/new'), bytes([LARGE[0] ^ 1]) + LARGE[1:]
        with open(f'{there}/new', 'r+b') as file:
            file.write(changed[:1])
        os.utime(f'{there}/new', ns=(old.st_atime_ns, old.st_mtime_ns))
        self.assertLess(self.moved(f'{here}/new', changed), 0.1)

        # Other mounts of the home share the cache, also those of snapshots.
        self.assertLess(self.moved(self.mount(name='second') + '/new', changed), 0.01)
        self.assertLess(self.moved(self.mount('--at', 'before', name='then') + '/model', LARGE), 0.01)
        self.assertGreater(self.moved(self.mount('--cache', '0', name='uncached') + '/new', changed), 1)

    def check_cache_for_reads(self, *contract):
        there = self.create(*contract)
        write(f'{there}/model', LARGE)
        here = self.mount()
        self.assertFalse(os.path.exists(self.cache_dir))
        self.remount(here, '--cache', '64M')
        self.assertTrue(1 < self.moved(f'{here}/model', LARGE) < 1.15)
        self.remount(here)
        self.assertLess(self.moved(f'{here}/model', LARGE), 0.01)
        with open(f'{here}/model', 'rb', buffering=0) as reader, open(f'{there}/model', 'r+b', buffering=0) as writer:
            old = os.fstat(writer.fileno())
            os.pwrite(writer.fileno(), b'new', 5 * MIB)
            os.utime(writer.fileno(), ns=(old.st_atime_ns, old.st_mtime_ns))
            self.assertEqual(os.pread(reader.fileno(), 3, 5 * MIB), b'new')
        self.assertLess(self.moved(f'{here}/model', LARGE[:5 * MIB] + b'new' + LARGE[5 * MIB + 3:]), 0.1)

        # A file that keeps changing does not cost a megabyte for each read.
        before = self.traffic()
        with open(f'{here}/model', 'r+b', buffering=0) as file:
            for number in range(100):
                os.pwrite(file.fileno(), b'%8d' % number, 2 * MIB)
                self.assertEqual(os.pread(file.fileno(), 8, 2 * MIB), b'%8d' % number)
        self.assertLess(self.traffic() - before, 16 * MIB)

    def test_cache_on_strong(self):
        self.check_cache_for_reads()

    def test_cache_on_large(self):
        self.check_cache_for_reads('data=chunks')

    def test_cache_leaves_sessions_alone(self):
        there = self.create('share=session')
        write(f'{there}/model', LARGE)
        here = self.mount('--cache', '64M')
        self.assertGreater(self.moved(f'{here}/model', LARGE), 1)
        self.assertLess(self.moved(f'{here}/model', LARGE), 0.01)
        with open(f'{here}/model', 'r+b', buffering=0) as file:
            for text in (b'one', b'two'):
                os.pwrite(file.fileno(), text, MIB)
                self.assertEqual(os.pread(file.fileno(), 3, MIB), text)
            self.assertTrue(read(f'{there}/model') == LARGE)
        self.assertEqual(read(f'{there}/model')[MIB:MIB + 3], b'two')

    def test_damaged_blocks_are_fetched_again(self):
        write(self.create('access=whole-file') + '/model', LARGE)
        here = self.mount()
        self.moved(f'{here}/model', LARGE)
        self.remount(here)
        flipped, cut, removed, *_ = [path for path in glob.glob(f'{self.cache_dir}/*/blocks/*') if os.path.getsize(path) > MIB]
        contents = bytearray(read(flipped))
        contents[MIB // 2] ^= 1
        write(flipped, contents)
        os.truncate(cut, 1000)
        os.unlink(removed)
        write(glob.glob(f'{self.cache_dir}/*/state')[0], b'nonsense')
        self.assertTrue(0.2 < self.moved(f'{here}/model', LARGE) < 0.35)
        self.assertGreaterEqual(self.counters(here)['damaged_blocks'], 2)
        self.assertLess(self.moved(f'{here}/model', LARGE), 0.01)
        shutil.rmtree(self.cache_dir, ignore_errors=True)
        self.assertGreater(self.moved(f'{here}/model', LARGE), 0.5)
        mm.until('the deleted cache is filled again', lambda: self.moved(f'{here}/model', LARGE) < 0.01)

    def test_open_downloads_and_a_glance_does_not(self):
        there = self.create('access=whole-file', 'share=immutable')
        write(f'{there}/model', LARGE)
        here = self.mount()
        mm.until('the file is immutable, and so cached', lambda: self.glance(f'{here}/model') and self.counters(here)['fetched_bytes'])
        self.assertLess(self.counters(here)['fetched_bytes'], len(LARGE))
        with open(f'{here}/model', 'rb'):
            mm.until('the file is downloaded', lambda: self.cache()['used_bytes'] > len(LARGE))
        self.node.run('snapshot', 'create', self.volume, 'one', '--home', self.node.home)
        self.remount(here)
        self.assertLess(self.moved(f'{here}/model', LARGE), 0.01)
        self.assertLess(self.moved(f'{here}/.snapshots/one/model', LARGE), 0.01)

    @staticmethod
    def glance(path):
        with open(path, 'rb', buffering=0) as file:
            return file.read(100)

    def test_close_uploads_what_changed(self):
        there, here = self.create('access=whole-file'), self.mount()
        before = self.traffic()
        with open(f'{here}/model', 'w+b', buffering=0) as file:
            file.write(LARGE)
            self.assertEqual(os.pread(file.fileno(), 100, MIB - 50), LARGE[MIB - 50:MIB + 50])
            self.assertLess(self.traffic() - before, len(LARGE) / 100)
            self.assertEqual(read(f'{there}/model'), b'')
        self.assertTrue(read(f'{there}/model') == LARGE)
        self.assertLess(self.moved(f'{here}/model', LARGE), 0.01)
        before = self.traffic()
        with open(f'{here}/model', 'ab') as file:
            file.write(b'more')
        self.assertLess(self.traffic() - before, len(LARGE) / 100)
        self.assertTrue(read(f'{there}/model') == LARGE + b'more')
        self.assertEqual(os.stat(f'{here}/model').st_mtime_ns, os.stat(f'{there}/model').st_mtime_ns)
        self.assertEqual(self.cache()['unpublished'], [])

    def test_client_bound_to_a_user(self):
        """The primary does not believe its clock."""
        there, bound = self.create('access=whole-file'), self.machines.add('u')
        os.chmod(there, 0o777)
        bound.join(self.node, '--client', '--uid', '1234')
        here = bound.mount(self.volume, 'bound')
        self.addCleanup(bound.umount, here)
        os.chmod(self.machines.top, 0o755)
        script = f'(echo one; dd if=/dev/null conv=fsync status=none; echo two) >{here}/file; cat {here}/file'
        done = subprocess.run(['sh', '-ec', script], user=1234, group=1234, extra_groups=[], capture_output=True, timeout=mm.TIMEOUT, check=False)
        self.assertEqual((done.stdout, done.stderr, read(f'{there}/file')), (b'one\ntwo\n', b'', b'one\ntwo\n'))

    def test_conflicts_are_decided_by_the_contract(self):
        there, here = self.create('access=whole-file', 'conflict=keep-both', 'versions=close'), self.mount()
        write(f'{there}/scene', DATA[:3 * MIB])
        with open(f'{here}/scene', 'r+b', buffering=0) as file:
            file.write(b'mine')
            write(f'{there}/scene', b'theirs')
            self.assertTrue(file.read() == DATA[4:3 * MIB])
        copy, = glob.glob(f'{there}/scene.*')
        self.assertTrue(read(copy) == b'mine' + DATA[4:3 * MIB])
        self.assertEqual(read(f'{here}/scene'), b'theirs')

    def test_unpublished_changes_survive_kill(self):
        there = self.create('access=whole-file')
        write(f'{there}/old', DATA[:2 * MIB])
        here = self.mount()
        new, old = os.open(f'{here}/new', os.O_WRONLY | os.O_CREAT), os.open(f'{here}/old', os.O_WRONLY)
        os.write(new, DATA[:3 * MIB])
        os.pwrite(old, b'changed', MIB)
        self.assertEqual(self.cache()['unpublished'], [], 'they are in use')
        self.kill(here)
        for fd in (new, old):
            self.assertRaises(OSError, os.close, fd)
        self.pactfs('umount', here)
        self.mount('--cache', '8M')
        self.assertIn('unpublished changes to 2 files', self.said)
        self.assertIn('UNPUBLISHED', self.pactfs('status'))
        write(f'{here}/other', DATA[:7 * MIB])
        self.pactfs('cache', 'clear')
        self.assertEqual((read(f'{there}/new'), read(f'{there}/old') == DATA[:2 * MIB]), (b'', True))

        saved = {draft['name']: draft for draft in self.cache()['unpublished']}
        self.assertEqual({name: draft['saved'] for name, draft in saved.items()}, {'new': 'file', 'old': 'changes'})
        self.assertIn(saved['old']['id'], self.pactfs('cache', 'list'))
        self.assertIn('must exist', self.pactfs('cache', 'recover', saved['old']['id'], f'{here}/missing', code=1))
        self.assertIn('--overwrite', self.pactfs('cache', 'recover', saved['new']['id'], f'{here}/other', code=1))
        self.assertIn('no unpublished changes', self.pactfs('cache', 'delete', '../state', code=1))
        for name, draft in saved.items():
            self.assertIn('would discard', self.pactfs('cache', 'delete', draft['id'], '--dry-run'))
            self.assertIn('add --yes', self.pactfs('cache', 'delete', draft['id'], code=1))
            self.assertIn('would', self.pactfs('cache', 'recover', draft['id'], f'{here}/{name}', '--dry-run'))
            self.pactfs('cache', 'recover', draft['id'], f'{here}/{name}')
        self.assertTrue(read(f'{there}/new') == DATA[:3 * MIB])
        self.assertTrue(read(f'{there}/old') == DATA[:MIB] + b'changed' + DATA[MIB + 7:2 * MIB])
        self.assertEqual(self.cache()['unpublished'], [])

    @unittest.skipUnless(SOAK, 'writes 500 MiB')
    def test_a_file_beyond_the_limit_is_refused_and_saved(self):
        there = self.create('access=whole-file')
        fd, written = os.open(f'{there}/huge', os.O_WRONLY | os.O_CREAT), 0
        with self.assertRaises(OSError) as caught:
            while written < 600 * MIB:
                written += os.write(fd, DATA[:MIB])
        self.assertEqual(caught.exception.errno, errno.ENOBUFS)
        self.assertRaises(OSError, os.close, fd)
        self.assertEqual(os.path.getsize(f'{there}/huge'), 0)
        mm.until('the changes are listed', lambda: self.node.json('cache', 'list', self.volume)['caches'][0]['unpublished'])
        draft, = self.node.json('cache', 'list', self.volume)['caches'][0]['unpublished']
        self.assertEqual((draft['size'], draft['cut_short'], draft['error']), (written, True, 'too large for one close'))
        self.node.run('cache', 'recover', draft['id'], f'{self.machines.top}/huge', '--home', self.node.home)
        with open(f'{self.machines.top}/huge', 'rb') as file:
            self.assertTrue(all(file.read(MIB) == DATA[:MIB] for _ in range(written // MIB)))

    def test_cache_keeps_its_size(self):
        there = self.create('access=whole-file')
        files = {f'{i}': DATA[i * MIB:(i + 5) * MIB] for i in range(5)}
        for name, data in {**files, 'huge': DATA}.items():
            write(f'{there}/{name}', data)
        mounts = [self.mount('--cache', '16M'), self.mount(name='second')]
        for i, (name, data) in enumerate(files.items()):
            self.moved(f'{mounts[i % 2]}/{name}', data)
            mm.until('the cache is within its size', lambda: self.disk_usage() <= 16 * MIB, 10)
        self.assertTrue(1 < self.moved(f'{mounts[0]}/huge', DATA) < 1.15)
        self.assertLess(self.moved(f'{mounts[1]}/4', files['4']), 0.01, 'a file that does not fit evicts nothing')
        self.remount(mounts[0], '--cache', '8M')
        mm.until('the cache has shrunk', lambda: self.cache()['used_bytes'] <= 8 * MIB)

    def test_full_disk_costs_only_traffic(self):
        there = self.create('access=whole-file')
        write(f'{there}/model', LARGE)
        os.mkdir(self.cache_dir)
        mm.run('mount', '-t', 'tmpfs', '-o', 'size=16m', 'tmpfs', self.cache_dir)
        self.addCleanup(mm.run, 'umount', '-l', self.cache_dir)
        with self.assertRaises(OSError) as caught:
            write(f'{self.cache_dir}/filler', DATA)
        self.assertEqual(caught.exception.errno, errno.ENOSPC)
        here = self.mount('--cache', '1G')
        self.assertLess(self.moved(f'{here}/model', LARGE), 1.15)
        write(f'{here}/new', DATA[:2 * MIB])
        self.assertTrue(read(f'{there}/new') == DATA[:2 * MIB])
        self.assertIn('nearly full', self.pactfs('status'))
        os.unlink(f'{self.cache_dir}/filler')
        mm.until('the cache works again', lambda: self.moved(f'{here}/model', LARGE) < 0.01)

    def test_refusals(self):
        self.create('access=remote')
        where = f'{self.machines.top}/refused'
        self.assertIn('access = remote', self.pactfs('mount', self.volume, where, '--cache', '1.5G', code=1))
        for size in ('50', '1.5.2G', '1M', '-1G', 'much'):
            self.assertIn('such as 500M', self.pactfs('mount', self.volume, where, f'--cache={size}', code=2))
        self.create('share=session')
        self.node.run('volume', 'set', self.volume, 'access=whole-file', '--home', self.node.home)
        here = self.mount('--cache', '1G')
        self.client.umount(here)
        os.chown(self.cache()['path'], 12345, 12345)
        self.assertIn('Permission denied', self.pactfs('mount', self.volume, where, '--cache', '1G', code=1))
        self.mount()
        write(f'{here}/file', b'text')
        self.assertEqual(read(f'{here}/file'), b'text')
        mm.until('status says why', lambda: 'read remotely' in self.pactfs('status'))

    def test_size_from_fstab(self):
        self.create('access=whole-file')
        helper, where = f'{self.machines.top}/mount.pactfs', f'{self.machines.top}/fstab'
        os.symlink(mm.BINARY, helper)
        os.mkdir(where)
        mm.run(*self.client.inside(), helper, self.volume, where, '-o', f'_netdev,home={self.client.home},cache=2G')
        self.addCleanup(self.client.umount, where)
        self.assertEqual(self.cache()['limit_bytes'], 2 << 30)

    def test_recorded_sessions_are_linearisable(self):
        there, here = self.create('access=whole-file', 'conflict=ignore'), self.mount()
        history = f'{self.machines.top}/history'
        mm.run(mm.BINARY, 'record', '--workload', 'register', '--sessions', '--keys', '2', '--operations', '4000' if SOAK else '300',
               '--output', history, here, there)
        mm.run(mm.BINARY, 'check', '--promise', 'linearisable', history)
        self.assertGreater(self.counters(here)['hit_bytes'], 0)
        self.assertEqual(self.cache()['unpublished'], [])

    def test_hoard_answers_reads(self):
        there, here = self.create('--contract', 'offline'), self.mount()
        write(f'{there}/model', LARGE)
        self.pactfs('hoard', 'create', self.volume)
        self.assertLess(self.moved(f'{here}/model', LARGE), 0.01)
        data = bytearray(LARGE)
        with open(f'{here}/model', 'r+b', buffering=0) as mine, open(f'{there}/model', 'r+b', buffering=0) as theirs:
            for i in range(40):
                writer, at = theirs if i % 4 else mine, i * 300000
                data[at:at + 8] = b'%8d' % i
                os.pwrite(writer.fileno(), data[at:at + 8], at)
                self.assertEqual(os.pread(mine.fileno(), 8, at), data[at:at + 8])
        self.remount(here)
        mm.until('the hoard is current', lambda: self.client.json('hoard', 'list')['taken'][0]['safe'])
        self.assertLess(self.moved(f'{here}/model', data), 0.01)

    @unittest.skipUnless(SOAK, 'needs three nodes')
    def test_written_file_survives_the_primary(self):
        self.create('access=whole-file', '--on', 'a,b,c')
        self.node.run('volume', 'move', self.volume, 'b', '--home', self.node.home)
        here = self.mount()
        with open(f'{here}/model', 'wb', buffering=0) as file:
            file.write(LARGE)
            self.nodes[1].kill()
        self.assertTrue(read(f'{self.machines.top}/{self.volume}-there/model') == LARGE)
        self.assertEqual(self.cache()['unpublished'], [])


if __name__ == '__main__':
    missing = mm.why_not()
    if missing:
        print(missing)
        sys.exit(77)
    if tuple(int(part) for part in os.uname().release.split('-')[0].split('.')[:2]) < (6, 6):
        print('session semantics need Linux 6.6')
        sys.exit(77)
    mm.main(verbosity=2)
