#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What a machine's own disks and limits may cost: a cache's disk that hangs or lacks inodes, a full Btrfs, few descriptors, and updatedb."""
import contextlib
import errno
import glob
import itertools
import os
import resource
import shutil
import signal
import unittest

import harness
from harness import advice, site
from harness.processes import node_pid, run


class Cell(site.Case):
    def setUp(self):
        super().setUp()
        self.node, = self.cell(1)

    def fill(self, files, *contract):
        self.node.create('v', 'replicas=1', *contract)
        where = self.node.mount('v')
        for name, data in files.items():
            with open(f'{where}/{name}', 'wb') as file:
                file.write(data)
        self.node.umount(where)

    def mount_with_cache_in(self, folder):
        os.mkdir(folder)
        os.symlink(folder, f'{self.node.home}/cache')
        return self.node.mount('v', '--cache', '64M')

    def test_reads_go_on_when_the_cache_hangs(self):
        files = {name: os.urandom(3 << 20) for name in ('cached', 'other')}
        self.fill(files)
        slow, disk = self.machine('slow'), self.path('slow-disk')
        slow.up('--mount', disk)
        where = self.mount_with_cache_in(f'{disk}/cache')
        self.wait_for('a piece is stored', lambda: site.read(f'{where}/cached') and glob.glob(f'{disk}/cache/*/blocks/*-*'))
        self.node.umount(where)  # so that the kernel has no pages
        where = self.node.mount('v')
        os.kill(node_pid(slow.home), signal.SIGSTOP)
        try:
            for name, data in files.items():
                self.assertEqual(site.read(f'{where}/{name}'), data)
            self.assertIn('does not answer', self.node.mount_status(where)['cache']['trouble'])
        finally:
            os.kill(node_pid(slow.home), signal.SIGCONT)
        self.wait_for('the cache works again', lambda: 'trouble' not in self.node.mount_status(where)['cache'])
        self.node.umount(where)

    def test_the_cache_leaves_inodes(self):
        files = {str(number): b'%d' % number for number in range(300)}
        self.fill(files)
        disk = self.disk('small', '1g,nr_inodes=200')
        where = self.mount_with_cache_in(f'{disk}/cache')

        def fills():
            for name, data in files.items():
                with open(f'{where}/{name}', 'rb') as file:
                    self.assertEqual(file.read(), data)
            return os.statvfs(disk).f_favail < 20
        self.wait_for('the cache is as large as it can be', fills)
        self.node.umount(where)
        self.assertGreaterEqual(os.statvfs(disk).f_favail, 10)

    def test_many_open_files_survive_a_crash(self):
        limits = resource.getrlimit(resource.RLIMIT_NOFILE)
        self.node.create('v', 'replicas=1', 'access=whole-file')
        resource.setrlimit(resource.RLIMIT_NOFILE, (128, limits[1]))
        try:
            where = self.node.mount('v')
        finally:
            resource.setrlimit(resource.RLIMIT_NOFILE, limits)
        with contextlib.ExitStack() as files:
            for number in range(150):
                files.enter_context(open(f'{where}/{number}', 'wb', 0)).write(b'x' * 5000)
            self.node.crash_mount(where)
        self.assertEqual([os.path.getsize(f'{where}/{number}') for number in range(150)], [5000] * 150)

    def test_doctor_names_updatedb(self):
        self.node.create('v', 'replicas=1')
        where, layers = self.node.mount('v'), self.disk('layers')
        for name in 'upper', 'work':
            os.mkdir(f'{layers}/{name}')
        run('mount', '-t', 'overlay', '-o', f'lowerdir=/etc,upperdir={layers}/upper,workdir={layers}/work', 'etc', '/etc')
        self.addCleanup(run, 'umount', '-l', '/etc')
        for text, is_named in (('PRUNEFS="nfs fuse.pact"\n# PRUNEFS="fuse.pactfs"', True), ('PRUNEPATHS=""\nPRUNEFS = "nfs FUSE.pactfs"', False),
                               (f'PRUNEPATHS="/media {self.top}"', False), (f'PRUNEPATHS="{where[:-1]}"', True)):
            site.write('/etc/updatedb.conf', text.encode())
            found = [one['subject'] for one in self.node.json('doctor', code=None)['findings'] if one['code'] == 'mount-indexed']
            self.assertEqual(where in found, is_named, text)
        with advice.ends(self.node, 'mount-indexed') as doctor:
            kind = doctor.notes(r'Add (\S+) to PRUNEFS in /etc/updatedb.conf')[1]
            site.write('/etc/updatedb.conf', f'PRUNEFS="nfs {kind}"'.encode())


class Homes(site.Case):
    def test_doctor_names_a_lack_of_inodes(self):
        node = self.machine('n1', disk='1g,nr_inodes=300').init()
        other = self.machine('other').join(node, role='administrator')
        with contextlib.suppress(OSError):
            for number in itertools.count():
                os.mkdir(f'{node.home}/other-{number}')
        for machine in node, other:
            self.assertIn('inodes-low', [one['code'] for one in machine.json('doctor', code=None)['findings']])

    def test_doctor_names_a_data_disk_without_inodes(self):
        node, disk = self.machine('n1').init(), self.disk('data', '4g,nr_inodes=1000')
        node.run('disk', 'add', disk)
        with contextlib.suppress(OSError):
            for number in itertools.count():
                os.mkdir(f'{disk}/other-{number}')
        self.wait_for('doctor names the disk', lambda: f'{disk} has almost no free inodes' in ' '.join(node.run('doctor', code=None).stdout.split()))

    @unittest.skipUnless(shutil.which('mkfs.btrfs'), 'needs mkfs.btrfs')
    def test_a_full_btrfs_with_a_snapshot(self):
        """After a snapshot Btrfs needs new space even for the blocks that the store has reserved."""
        image, disk, where, data = self.path('image'), self.path('disk'), self.path('m'), os.urandom(100000)
        with open(image, 'wb') as file:
            file.truncate(400 << 20)
        os.mkdir(disk)
        run('mkfs.btrfs', '-q', image)
        run('mount', '-o', 'loop', image, disk)
        volume = self.machine('disk/home')
        volume.up('--mount', where)
        site.write(f'{where}/old', data)
        run('btrfs', 'subvolume', 'snapshot', '-r', disk, f'{disk}/snapshot')
        for size in 1 << 20, 4096:
            with contextlib.suppress(OSError), open(f'{disk}/filler-{size}', 'wb', 0) as filler:
                while True:
                    filler.write(bytes(size))
            run('sync', '-f', disk)
        with self.assertRaisesRegex(OSError, os.strerror(errno.ENOSPC)):
            for number in range(1000):
                site.write(f'{where}/refused-{number}', data)
        self.assertEqual(site.file_command(['dd', f'if={where}/old', 'iflag=direct', 'bs=1M'], b'', harness.PATIENCE_S), data)
        for path in glob.glob(f'{disk}/filler-*'):
            os.unlink(path)

        def writes():
            run('sync', '-f', disk)
            with contextlib.suppress(OSError):
                site.write(f'{where}/new', data)
                return True
            return False
        self.wait_for('the volume takes writes again', writes)
        volume.down()
        volume.up('--mount', where)
        self.assertEqual([site.read(f'{where}/{name}') for name in ('old', 'new')], [data] * 2)


if __name__ == '__main__':
    harness.main(warnings='ignore')
