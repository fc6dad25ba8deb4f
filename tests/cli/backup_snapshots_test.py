#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Backups with snapshots, and the guide's recipes. SEED repeats the random changes."""
import glob
import os
import pathlib
import random
import re
import shutil
import subprocess
import sys
import time
import unittest

import harness
from harness import s3_server, site, until

DOCS = pathlib.Path(__file__).resolve().parents[2] / 'docs'


def change(top, chance):
    """One random change. Those that the tree does not allow are skipped."""
    paths = sorted(top.rglob('*'))
    dirs, files = [top] + [path for path in paths if path.is_dir()], [path for path in paths if path.is_file()]
    new, old, file = chance.choice(dirs) / chance.choice('abcde'), chance.choice(paths or [top / 'a']), chance.choice(files or [top / 'a'])

    def write():
        with open(file, 'r+b') as opened:
            opened.seek(chance.randrange(300_000))
            opened.write(chance.randbytes(chance.randrange(20_000)))

    def swap():
        other = chance.choice(paths or [old])
        if old != other and old not in other.parents and other not in old.parents:
            for source, destination in (old, top / 'swap'), (other, old), (top / 'swap', other):
                source.rename(destination)
    try:
        chance.choice([
            new.mkdir, new.mkdir, write, write, swap, file.unlink, lambda: old.rename(new), lambda: os.link(file, new),
            lambda: new.exists() or new.write_bytes(chance.randbytes(chance.randrange(200_000))), lambda: new.exists() or new.touch(),
            lambda: os.truncate(file, chance.randrange(200_000)), lambda: new.symlink_to('/no/where'), lambda: old.chmod(chance.randrange(0o1000)),
            lambda: os.setxattr(old, f'user.{chance.choice("xy")}', chance.randbytes(4)), lambda: os.removexattr(old, 'user.x'),
            lambda: os.lchown(old, chance.randrange(9), 7), lambda: chance.random() < 0.3 and shutil.rmtree(old),
            lambda: subprocess.run(['fallocate', '-p', '-o', str(chance.randrange(99_999)), '-l', '30000', file], capture_output=True, check=False),
            lambda: subprocess.run(['setfacl', *chance.choice([['-dm', 'u:9:r'], ['-m', 'u:8:r'], ['-b']]), old], capture_output=True, check=False),
        ])()
    except OSError:
        pass


class Backups(site.Case):
    def assert_same(self, one, other):
        self.assertEqual(subprocess.check_output(['rsync', '-aHAXnci', '--delete', f'{one}/', f'{other}/'], text=True), '', one)

    def assert_restored(self, mount, again):
        names = sorted(os.listdir(f'{mount}/.snapshots'))
        self.assertEqual(sorted(os.listdir(f'{again}/.snapshots')), names)
        for below in ('.', *(f'.snapshots/{name}' for name in names)):
            self.assert_same(f'{mount}/{below}', f'{again}/{below}')


@unittest.skipUnless(os.geteuid() == 0, 'changing owners needs root')
class Local(Backups):
    def setUp(self):
        super().setUp()
        self.local, self.mount = self.machine('v'), pathlib.Path(self.path('mount'))
        self.local.up('--mount', self.mount)
        seed = int(os.environ.get('SEED', random.randrange(1 << 30)))
        print(f'SEED={seed}')
        self.chance = random.Random(seed)

    def work(self, snapshot=None, changes=40):
        for _ in range(changes):
            change(self.mount, self.chance)
        site.write(self.mount / f'new{next(self.numbers)}', self.chance.randbytes(9))
        if snapshot:
            (self.mount / '.snapshots' / snapshot).mkdir()

    def create(self, *words):
        return self.local.run('backup', 'create', self.mount, 'target', *words).stdout

    def new_volume(self):
        number = next(self.numbers)
        self.machine(f'new{number}').up('--mount', self.path(f'again{number}'))
        return self.path(f'again{number}')

    def check(self):
        again = self.new_volume()
        self.local.run('backup', 'restore', 'target', again)
        self.assert_restored(self.mount, again)
        self.local.run('backup', 'verify', 'target')

    def test_nights(self):
        self.work('before', 80)
        self.work()
        self.create('--no-snapshots')
        self.assertIn("snapshot 'before' in backup 2, everything", self.create())
        self.assertIn('nothing has changed', self.create())
        for night in range(6):
            for hour in range(night % 3):
                self.work(f'{night}-{hour}')
            self.work()
            if night == 3:
                (self.mount / '.snapshots/before').rmdir()
            self.assertNotIn('everything', self.create('--keep', '2'))
            if night in (2, 5):
                self.check()
        listed = self.local.json('backup', 'list', 'target')['backups']
        self.assertEqual((listed[0]['snapshot'], listed[0]['whole']), ('1-0', True))  # merging has ended there
        self.assertIn("snapshot '1-0' in backup", self.create('--full', '--keep', '1'))
        self.check()

    def test_list_and_verify_agree(self):
        for number in range(4):
            if number == 3:
                os.remove(min(glob.glob(self.path('target/*/*.pactfs'))))
            self.work(changes=0)
            self.create()
        self.assertEqual(self.local.run('backup', 'list', 'target', code=4).stdout.count('UNUSABLE'), 2)
        self.assertEqual(self.local.run('backup', 'verify', 'target', code=4).stdout.count('needs an earlier backup'), 2)

    def test_other_destinations(self):
        self.work('old')
        self.work()
        self.create()
        self.assertIn('also has 1 snapshots', self.local.run('backup', 'restore', 'target', 'plain').stderr)
        self.assert_same(self.mount, self.path('plain'))
        self.local.run('backup', 'restore', 'target', 'then', '--snapshot', 'old')
        self.assert_same(self.mount / '.snapshots/old', self.path('then'))
        self.assertIn('no snapshot', self.local.run('backup', 'restore', 'target', 'never', '--snapshot', 'new', code=1).stderr)
        self.local.execute([sys.executable, 'target/unpack.py', 'target', 'unpacked'])
        self.assert_same(self.mount, self.path('unpacked'))
        again = self.new_volume()
        os.mkdir(f'{again}/.snapshots/old')
        self.local.run('backup', 'restore', 'target', again)
        self.assert_same(self.mount / '.snapshots/old', f'{again}/.snapshots/old.restored')
        os.remove(max(glob.glob(self.path('target/*/*.pactfs'))))
        self.assertIn('only snapshots', self.local.run('backup', 'restore', 'target', 'never', code=1).stderr)
        self.local.run('backup', 'restore', 'target', 'saved', '--snapshot', 'old')
        self.assert_same(self.mount / '.snapshots/old', self.path('saved'))
        self.assertIn('backup 2, what has changed', self.create('--full'))

    def test_damage_to_the_first_data_spares_other_files(self):
        data = {name: self.chance.randbytes(3 << 20) for name in ('first', 'second')}
        for name, content in data.items():
            site.write(self.mount / name, content)
        self.create()
        with open(*glob.glob(self.path('target/*/*.pactfs')), 'r+b') as file:
            file.seek(500000)
            file.write(bytes(16))
        self.local.run('backup', 'restore', 'target', 'rest', code=1)
        self.assertEqual(sorted(os.listdir(self.path('rest'))), ['first.damaged', 'second'])
        self.assertTrue(pathlib.Path(self.path('rest/second')).read_bytes() == data['second'])


class Cell(Backups):
    def test_each_recipe_runs_on_two_nights(self):
        node, server = self.cell(2)[0], self.s3()
        node.create('work', 'replicas=2')
        mount = node.mount('work')
        node.add_store('archive', server)
        node.env['HOME'] = self.top
        site.write(self.path('credentials'), s3_server.KEYS.encode())
        pages = ''.join((DOCS / page).read_text() for page in ('operate/backup.md', 'reference/backups.md'))
        recipes = [block for block in re.findall(r'(?:^    .*\n)+', pages, re.M) if 'pactfs backup create' in block]
        self.assertGreaterEqual(len(recipes), 5)
        os.mkdir(self.path('backups'))
        for number, recipe in enumerate(recipes):
            recipe = re.sub(r'/mnt/\w+', f'target{number}', recipe).replace('ssh other', 'sh -c')
            for night in 1, 2:
                site.write(f'{mount}/file', f'{number} {night}'.encode())
                node.shell('set -o pipefail\n' + recipe)
            target = re.search(r'create work (\S+)', recipe[recipe.index('backup create'):])[1].replace('-', 'backups')
            node.shell(f'pactfs backup restore {target} out{number} ' + ''.join(re.findall(r'--key \S+', recipe)[:1]))
            self.assertEqual(site.read(self.path(f'out{number}/file')), f'{number} 2'.encode(), recipe)

    def test_the_age_is_that_of_the_state(self):
        node = self.cell(2)[0]
        node.create('work', 'replicas=2')
        node.run('snapshot', 'create', 'work', 'old')
        taken = time.time()
        until('the snapshot is older', lambda: time.time() > taken + 2)
        node.run('backup', 'create', 'work', 'one', '--at', 'old')
        self.assertLessEqual(until('it is recorded', lambda: node.json('volume', 'show', 'work')['last_backup']), taken)
        node.run('backup', 'create', 'work', 'other')
        until('it is newer', lambda: node.json('volume', 'show', 'work')['last_backup'] > taken)

    def test_a_cell_without_the_named_nodes(self):
        nodes = self.cell(3)
        for name, *words in ('work', 'preset=mirror', 'witness=n3'), ('heavy', 'replicate=quorum', 'replicas=3', 'votes=n1:2'):
            nodes[0].create(name, *words)
            site.write(nodes[0].mount(name) + '/file', b'data')
            nodes[0].run('backup', 'create', name, 'target')
        new = self.machine('m1').init('--cell', 'new')
        for name in 'm2', 'm3':
            self.machine(name).join(new)
        for name in 'work', 'heavy':
            self.assertIn('names nodes that this cell lacks', new.run('backup', 'restore', 'target', f'{name}2', '--volume', name, '--create', name).stderr)
            self.assertEqual(site.read(self.path(f'{name}2/file')), b'data')


if __name__ == '__main__':
    harness.main()
