#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""pactfs salvage reads what the disks of a dead cell hold, and changes nothing on them."""
import contextlib
import glob
import os
import pathlib
import shutil

import harness
import sectors
from harness import site, until

NAMES = [f'file-{number}' for number in range(8)]


def fingerprint(*folders):
    return {path: (path.lstat().st_size, path.lstat().st_ctime_ns) for folder in folders for path in pathlib.Path(folder).rglob('*')}


class Salvage(site.Case):
    def setUp(self):
        super().setUp()
        self.rescuer, self.out = self.machine('rescuer'), self.path('out')

    @contextlib.contextmanager
    def salvaged(self, *folders, volume='v', code=0):
        before = fingerprint(*folders)
        yield self.rescuer.json('salvage', *folders, self.out, '--volume', volume, code=code)
        self.rescuer.run('umount', self.out)
        self.assertEqual(fingerprint(*folders), before)

    def refused(self, *words, says):
        self.assertIn(says, self.rescuer.run('salvage', *words, self.out, code=1).stderr)

    def test_damaged_replicas_after_a_crash(self):
        n1, n2 = self.cell(2, disk='1g')
        n1.create('v', 'replicas=2', 'least=2')
        where = n1.mount('v')
        site.write(f'{where}/changed', b'old')
        n1.run('snapshot', 'create', 'v', 'before')
        n2.pause()
        stale = shutil.copytree(glob.glob(f'{n2.home}/volumes/*')[0], self.path('stale'))
        n2.resume()
        site.write(f'{where}/changed', b'new')
        sectors.write_files(where, NAMES)
        self.refused(n1.home, says='running process')
        n1.umount(where)
        self.kill(n1, n2)
        self.refused(n1.home, self.path('absent'), says='cannot be read')
        self.refused(n1.home, '--volume', 'other', says='v (')

        with self.salvaged(stale, n2.home) as report:
            self.assertEqual([row['chosen'] for row in report['replicas']], [False, True])
            self.assertRaisesRegex(OSError, 'Read-only', site.write, f'{self.out}/changed', b'')
            self.holds_everything()

        for number, node in enumerate((n1, n2)):
            sectors.spoil_page(node, NAMES[0], number)
            sectors.spoil_record(node, NAMES[2 + 2 * number])
        with self.salvaged(n1.home, code=4) as report:
            self.assertIn('Unreadable places in the log: 1', report['problems'][0])
            self.assertRaisesRegex(OSError, 'Input/output', site.read, f'{self.out}/{NAMES[0]}')
            self.assertEqual(sectors.differing(self.out, NAMES[3:]), [])
        with self.salvaged(n1.home, n2.home):
            self.holds_everything()

        (first,), (second,) = (glob.glob(f'{node.home}/volumes/*/store') for node in (n1, n2))
        shutil.rmtree(f'{first}/index')
        os.unlink(f'{first}/format')
        sectors.overwrite(f'{second}/index/data.mdb', 0, bytes(512))
        for node in (n1, n2):
            self.rescuer.execute(['mount', '-o', 'remount,ro', node.home])
        with self.salvaged(n1.home, n2.home):
            self.holds_everything()

    def holds_everything(self):
        self.assertEqual(sectors.differing(self.out, NAMES), [])
        self.assertEqual(site.read(f'{self.out}/changed'), b'new')
        self.assertEqual(site.read(f'{self.out}/.snapshots/before/changed'), b'old')

    def test_s3_and_gossip(self):
        n1, n2 = self.cell(2, disk='2g')
        server, data = self.s3(), os.urandom(3 << 20)
        n1.add_store('far', server)
        n1.create('v', 'replicas=2', 'data=chunks', 'cold=s3(far)', 'cold-after=1s')
        n1.create('sites', 'replicate=gossip', 'replicas=2')
        cold, site1 = n1.mount('v'), n1.mount('sites')
        site.write(f'{cold}/file', data)
        site.write(f'{site1}/common', b'common')
        n1.run('snapshot', 'create', 'sites', 'before')
        until('the file is only in S3', lambda: server.objects and not site.chunk_files(f'{n1.home}/chunks', f'{n2.home}/chunks'))
        saved = pathlib.Path(n1.home, 'registry.saved')
        until('the store is defined on disk', lambda: saved.exists() and b's3/store/far' in saved.read_bytes())
        n1.umount(cold)
        n1.umount(site1)
        n1.run('scrub', 'sites')
        uuid = n1.json('volume', 'show', 'sites')['uuid']
        self.kill(n2)
        site1 = n1.mount('sites')
        site.write(f'{site1}/later', b'later')
        until('n1 has the snapshot', lambda: os.path.exists(f'{site1}/.snapshots/before'))
        n1.umount(site1)
        n1.down()

        self.refused(n1.home, says='several volumes')
        with self.salvaged(n1.home):
            self.assertTrue(site.read(f'{self.out}/file') == data)
        with self.salvaged(n2.home, n1.home, volume='sites'):
            self.assertEqual(sorted(os.listdir(self.out)), ['common', 'later'])
            self.assertEqual(os.listdir(f'{self.out}/.snapshots'), ['before'])
            self.assertNotIn('later', os.listdir(f'{self.out}/.snapshots/before'))
        entry = f'{n2.home}/quarantine/0123abcd/data'  # as a damaged replica is kept: only the store
        os.renames(f'{n2.home}/volumes/{uuid}/store', f'{entry}/store')
        with self.salvaged(entry, volume=uuid):
            self.assertEqual(site.read(f'{self.out}/common'), b'common')


if __name__ == '__main__':
    harness.main()
