#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The space of deleted files returns while a client is absent, or after its restart. The files that it has open stay readable."""
import os
import pathlib
import signal

import harness
from harness import site
from harness.processes import signal_all

SIZE = 8 << 20


class DeletedSpace(site.Case):
    def setUp(self):
        super().setUp()
        self.node, = self.cell(1)
        self.node.run('volume', 'create', 'v', 'replicas=2', 'least=1', 'size=400M', 'failover=1s')
        self.here, self.there = self.node.mount('v'), self.node.mount('v')

    def used(self):
        space = os.statvfs(self.here)
        return (space.f_blocks - space.f_bfree) * space.f_frsize

    def write(self, *names):
        for name in names:
            site.write(f'{self.here}/{name}', os.urandom(SIZE))

    def delete_all(self, *names):
        """And the small file `open`. It starts no process, which would wait when it closes that file."""
        self.wait_for('the files take space', lambda: self.used() >= len(names) * SIZE)
        for name in ('open', *names):
            os.unlink(f'{self.here}/{name}')
        self.wait_for('their space returns', lambda: self.used() < SIZE)

    def test_absent_client(self):
        site.write(f'{self.here}/open', b'still here')
        pids = self.node.mount_pids(self.there)
        with open(f'{self.there}/open', 'rb') as held:
            self.write('old')
            signal_all(pids, signal.SIGSTOP)
            try:
                pathlib.Path(self.here, 'new').write_bytes(os.urandom(SIZE))
                self.delete_all('old', 'new')
            finally:
                signal_all(pids, signal.SIGCONT)
            self.assertEqual(held.read(), b'still here')

    def test_restarted_mount(self):
        long_name = 'n' * 255
        site.write(f'{self.here}/open', b'still here')
        self.write(long_name, 'draft')
        with open(f'{self.there}/open', 'rb') as held:
            os.stat(f'{self.there}/{long_name}')
            self.node.hand_over(self.there)
            os.rename(f'{self.there}/draft', f'{self.there}/renamed')
            self.node.mount_status(self.there)  # it has finished the rename
            self.node.crash_mount(self.there)
            self.delete_all(long_name, 'renamed')
            self.assertEqual(held.read(), b'still here')


if __name__ == '__main__':
    harness.main()
