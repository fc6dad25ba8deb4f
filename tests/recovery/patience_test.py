#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Commands outlast the time in which a volume has no primary."""
import subprocess

import harness
from harness import site, until
from harness.processes import text_of


class Patience(site.Case):
    def test_backup_waits_for_a_primary(self):
        nodes = self.cell(3)
        nodes[0].create('v')
        where = nodes[0].mount('v')
        site.write(f'{where}/file', b'synced')
        nodes[0].umount(where)
        primary = nodes[nodes[0].json('volume', 'show', 'v')['view']['primary'] - 1]
        survivor, other = (node for node in nodes if node is not primary)
        survivor.wait_healthy('v')
        self.kill(primary, other)
        with open(self.path('said'), 'wb') as said:
            backup = subprocess.Popen([self.program, 'backup', 'create', 'v', self.path('backups'), '--home', survivor.home], stdout=said, stderr=said)
        self.addCleanup(backup.kill)
        until('the first attempt has failed', lambda: 'no replica' in text_of(self.path('said')))
        self.up(primary, other)
        self.assertEqual(backup.wait(site.COMMAND_S), 0, text_of(self.path('said')))
        survivor.run('backup', 'restore', self.path('backups'), self.path('restored'))
        self.assertEqual(site.read(self.path('restored', 'file')), b'synced')


if __name__ == '__main__':
    harness.main()
