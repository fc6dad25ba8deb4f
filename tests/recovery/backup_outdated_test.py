#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""On a multi-site volume, no mount, snapshot or backup silently goes back behind what was seen."""
import contextlib
import errno
import os

import harness
from harness import site, until


class Outdated(site.Case):
    def write_at_one_site(self):
        self.n1, self.n2, self.n3 = n1, n2, n3 = self.cell(3)
        n3.create('v', '--contract', 'edge', 'replicas=2', 'failover=500ms', '--on', 'n1,n2')
        where = n3.mount('v')
        site.write(f'{where}/file', b'on both')
        self.assertNotIn('lack', n3.run('backup', 'create', 'v', self.path('whole')).stderr)
        n3.run('snapshot', 'create', 'v', 'whole')
        n2.down('--force')
        site.write(f'{where}/file', b'only on n1')
        return where

    def swap_sites(self):
        self.n1.kill()
        self.n2.up()

    def test_the_only_replica_with_a_change_is_down(self):
        where = self.write_at_one_site()
        n3 = self.n3
        self.assertIn('the site n2', n3.run('backup', 'create', 'v', self.path('newer')).stderr)
        n3.umount(where)
        self.swap_sites()
        self.assertIn('the site n1', n3.run('backup', 'create', 'v', self.path('older'), code=1).stderr)
        self.assertIn('the site n1', n3.run('snapshot', 'create', 'v', 'older', '--skip-unreachable', code=1).stderr)
        # This machine has seen nothing, but the target has.
        self.assertIn('that the last backup has', self.n2.run('backup', 'create', 'v', self.path('newer'), '--keep', 1, code=1).stderr)
        self.n1.up()
        until('a backup succeeds', lambda: self.n2.succeeds('backup', 'create', 'v', self.path('newer'), '--keep', 1))
        self.n2.run('backup', 'restore', self.path('newer'), self.path('restored'))
        self.assertEqual(site.read(self.path('restored/file')), b'only on n1')

    def test_a_snapshot_leaves_out_a_site_only_on_request(self):
        where = self.write_at_one_site()
        refusal = self.n3.run('snapshot', 'create', 'v', 'part', code=1).stderr
        self.assertIn('the site n2', refusal)
        self.assertIn('--skip-unreachable', refusal)
        self.assertRaises(OSError, os.mkdir, f'{where}/.snapshots/part')
        self.assertEqual(os.listdir(f'{where}/.snapshots'), ['whole'])
        self.assertIn('the site n2', self.n3.run('snapshot', 'create', 'v', 'part', '--skip-unreachable').stderr)
        self.assertEqual(site.read(f'{where}/.snapshots/part/file'), b'only on n1')

    def test_an_open_file_does_not_go_back(self):
        where = self.write_at_one_site()
        file = os.open(f'{where}/file', os.O_RDONLY)
        self.swap_sites()

        def fails():
            try:
                self.assertEqual(os.pread(file, 100, 0), b'only on n1')  # from the cache
            except OSError as error:
                return error.errno
            return 0
        self.assertIn(until('the read fails', fails), (errno.ESTALE, errno.EIO))
        with contextlib.suppress(OSError):
            os.close(file)
        self.assertEqual(site.read(f'{where}/file'), b'on both')
        os.mkdir(f'{where}/by an old process')  # the remaining sites stay writable


if __name__ == '__main__':
    harness.main()
