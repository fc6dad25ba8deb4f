#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""pactfs volume import: the local volumes of every release enter a cell; and what it refuses, or survives. tests/docs/growing_test.py has the recipe."""
import json
import os
import pathlib
import random
import shutil
import signal
import subprocess
import unittest

import releases
import trees
from harness import machines as mm
from stored_test import HERE, main, unpack


def times_and_holes(top):
    return {str(path.relative_to(top)): (path.lstat().st_mtime_ns, path.is_file() and path.lstat().st_blocks)
            for path in (pathlib.Path(top), *pathlib.Path(top).rglob('*'))}


def states(mount):
    """Of the volume and of each snapshot."""
    folders = {'': mount}
    if os.path.isdir(f'{mount}/.snapshots'):
        folders.update({name: f'{mount}/.snapshots/{name}' for name in os.listdir(f'{mount}/.snapshots')})
    return {name: (trees.describe(folder), times_and_holes(folder)) for name, folder in folders.items()}


def change_randomly(top, rng):
    files = sorted(path for path in top.rglob('*') if path.is_file())
    folders = [top, *sorted(path for path in top.rglob('*') if path.is_dir())]
    new, act = rng.choice(folders) / f'n{rng.getrandbits(32)}', rng.randrange(8)
    if act == 0:
        new.mkdir()
    elif act == 1 or not files:
        new.write_bytes(rng.randbytes(rng.choice((0, 100, 5000, 300_000))))
    elif act == 2:
        os.link(rng.choice(files), new)
    elif act == 3:
        rng.choice(files).unlink()
    elif act == 4:
        os.truncate(rng.choice(files), rng.randrange(400_000))
    elif act == 5:
        moved = rng.choice(files + folders[1:])
        if moved not in new.parents:
            moved.rename(new)
    else:
        with open(rng.choice(files), 'r+b') as file:
            file.seek(rng.randrange(400_000))
            file.write(rng.randbytes(rng.randrange(1, 20_000)))


class Case(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.machines = cls.enterClassContext(mm.Machines())
        (cls.node, _), _ = cls.machines.cell(2)
        cls.local = cls.machines.add('l')

    def setUp(self):
        self.mount = f'{self.machines.top}/local-mount'

    def up(self, name):
        self.local.home = f'{self.machines.top}/{name}'
        self.local.run('up', self.local.home, '--mount', self.mount)
        self.local.adopt()
        return self.local.home

    def down(self):
        self.local.run('down', self.local.home)
        self.local.pid = 0

    def start(self, *words, before=()):
        return self.node.popen(*before, mm.BINARY, 'volume', 'import', *words, '--home', self.node.home,
                               stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def fails(self, process, cause):
        said = process.communicate(timeout=mm.TIMEOUT)[0]
        self.assertEqual(process.returncode, 1, said)
        self.assertIn(cause, said)

    def volumes(self):
        return {volume['name'] for volume in self.node.json('volume', 'list')['volumes']}

    def imported(self, name):
        mount = self.node.mount(name, 'imported')
        try:
            return states(mount)
        finally:
            self.node.umount(mount)

    def stopped_import(self, *words):
        """Returns the process, and the number of the import's, which has stopped after its first state."""
        if not shutil.which('strace'):
            self.skipTest('needs strace')
        log = pathlib.Path(self.machines.top, f'{self.id()}.strace')
        process = self.start(*words, before=('strace', '-o', log, '-P', '.snapshots/first', '-e', 'inject=mkdirat:signal=STOP'))
        mm.until('the import stops', lambda: log.exists() and 'stopped by SIGSTOP' in log.read_text())
        return process, int(pathlib.Path(f'/proc/{process.pid}/task/{process.pid}/children').read_text())

    def fill(self):
        trees.fill(self.mount)
        os.mkdir(f'{self.mount}/.snapshots/first')
        trees.change(self.mount)


class Releases(Case):
    def test_each_release(self):
        for release in releases.COMMITS:
            expected = json.loads(pathlib.Path(HERE, 'fixtures', release, 'expected.json').read_text(encoding='utf-8'))
            os.mkdir(f'{self.machines.top}/{release}')
            unpack(release, 'local', f'{self.machines.top}/{release}')
            for name, tree in expected['local'].items():
                with self.subTest(release=release, name=name):
                    self.node.json('volume', 'import', f'{self.machines.top}/{release}/{name}', f'{name}-{release}', 'replicas=2')
                    arrived = self.imported(f'{name}-{release}')
                    stored = {'': tree, 'before': 'filled'} if name in expected['snapshots'] else {'': tree}
                    self.assertEqual({key: state[0] for key, state in arrived.items()},
                                     {key: expected['trees'][state] for key, state in stored.items()})
                    self.up(f'{release}/{name}')
                    former = states(self.mount)
                    self.down()
                    self.assertEqual(arrived, former)


class Import(Case):
    def test_random_history_and_contract(self):
        os.mkdir(f'{self.machines.top}/random')
        home, rng = self.up('random/history'), random.Random(1)
        self.down()
        pathlib.Path(home, 'contract').write_text('size = 3G\n', encoding='utf-8')
        self.up('random/history')
        with open(os.open(self.mount, os.O_TMPFILE | os.O_WRONLY), 'wb', buffering=0) as nameless:
            nameless.write(b'older than its name')
            os.fsync(nameless.fileno())
            for number in range(8):
                for _ in range(40 if number % 4 else 0):
                    change_randomly(pathlib.Path(self.mount), rng)
                mm.run('sync', '-f', self.mount)
                os.mkdir(f'{self.mount}/.snapshots/s{number}')
            os.link(f'/proc/self/fd/{nameless.fileno()}', f'{self.mount}/named', src_dir_fd=nameless.fileno())
        self.down()
        answer = self.node.json('volume', 'import', home, 'replicas=2', 'versions=write(1d)', 'snapshots=monthly*1')
        self.assertEqual((answer['name'], answer['snapshots']), ('history', 8))
        self.up('random/history')
        former = states(self.mount)
        self.down()
        arrived = self.imported('history')
        self.assertEqual({name: arrived[name] for name in former}, former)
        self.assertTrue(all(state == former[''] for name, state in arrived.items() if name not in former))
        self.assertRegex(self.node.json('volume', 'show', 'history')['contract'], r'(?s)(?=.*size = 3G)(?=.*write\(1d\))(?=.*monthly\*1)')

    def test_interrupted(self):
        home, others = self.up('interrupted'), self.volumes()
        self.fill()
        former = states(self.mount)
        self.local.run('umount', home)
        process, pid = self.stopped_import(home, 'replicas=2')
        self.fails(self.start(home, 'replicas=2'), 'another import')
        os.kill(pid, signal.SIGKILL)
        process.communicate()
        (unfinished,) = self.volumes() - others
        self.assertRegex(unfinished, '^unfinished-import-')
        mm.until('its mount ends', lambda: not self.node.agents())
        self.node.json('volume', 'import', home, 'replicas=2')
        self.down()
        self.assertEqual(self.volumes() - others, {'interrupted'})
        self.assertEqual(self.imported('interrupted'), former)
        self.fails(self.start(home), "a volume 'interrupted' already")

    def test_writers_and_refusals(self):
        home, others = self.up('written'), self.volumes()
        self.fill()
        self.fails(self.start(home, 'replicas=2'), 'programs can still write')
        mm.run('mount', '-i', '-o', 'remount,ro', self.mount)
        self.fails(self.start(home, 'replicas=5'), 'ask for fewer replicas')
        self.fails(self.start(home, 'replicas=2', 'share=session'), 'share = unix')
        self.fails(self.start(self.node.home), 'not the home of a local volume')
        self.fails(self.start(home, 'a/b'), 'not a valid name')
        self.fails(self.start(home, 'replica=2'), 'replicas')
        process, pid = self.stopped_import(home, 'replicas=2')
        mm.run('mount', '-i', '-o', 'remount,rw', self.mount)
        os.mkdir(f'{self.mount}/.snapshots/late')
        os.kill(pid, signal.SIGCONT)
        self.fails(process, 'was changed during the import')
        self.down()
        self.assertEqual(self.volumes(), others)

    def test_damaged_source(self):
        home, others = self.up('damaged'), self.volumes()
        data = random.Random(2).randbytes(200_000)
        os.mkdir(f'{self.mount}/.snapshots/empty')
        trees.write(f'{self.mount}/file', data)
        self.down()
        for path in pathlib.Path(home, 'volume').rglob('*'):
            if path.is_file() and (at := path.read_bytes().find(data[100_000:100_032])) >= 0:
                with open(path, 'r+b') as file:
                    file.seek(at)
                    file.write(b'rot')
        self.fails(self.start(home, 'replicas=2'), 'are damaged')
        self.assertEqual(self.volumes(), others)


if __name__ == '__main__':
    main()
