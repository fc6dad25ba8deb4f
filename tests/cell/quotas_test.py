#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Defaults, soft limits and history in a cell, as users, doctor and the metrics show them. The rules are in
tests/unit/replica/quota_test.c."""
import json
import os

import harness
from harness import site
from harness.cell import TOOL

ANN, BOB = 4321, 4322
MIB = 1 << 20


class Quotas(site.Case):
    def begin(self, nodes, *contract):
        os.chmod(self.top, 0o755)
        self.nodes = self.cell(nodes)
        self.node = self.nodes[0]
        self.node.run('volume', 'create', 'v', f'replicas={nodes}', *contract)
        self.where = self.node.mount('v')
        os.chmod(self.where, 0o777)

    def shell(self, user, script):
        return self.node.execute(['setpriv', f'--reuid={user}', f'--regid={user}', '--clear-groups', 'sh', '-ec', f'cd {self.where}; {script}'],
                                 code=None, env={'LC_ALL': 'C'}).stderr

    def write(self, user, name, mib):
        return self.shell(user, f'dd if=/dev/urandom of={name} bs=1M count={mib} iflag=fullblock conv=fsync,notrunc status=none')

    def account(self, user):
        row, = self.node.json('quota', 'show', 'v', '--user', user)['accounts']
        return row

    def set_quota(self, *words):
        self.node.run('quota', 'set', 'v', '--user', *words)
        self.wait_for('it is counted', lambda: self.account(ANN)['counted_percent'] == 100)

    def test_history_has_a_ceiling_on_every_primary(self):
        self.begin(2, 'versions=write(7d)')
        self.set_quota('default', '4M', '--history', '6M')
        self.assertEqual([self.write(ANN, 'file', 3) for _ in range(3)], [''] * 3)
        for node in self.nodes:
            self.node.run('volume', 'move', 'v', node.name)
            self.assertIn('quota exceeded', self.write(ANN, 'file', 3))
        self.assertEqual(self.write(BOB, 'thesis', 3), '')
        self.assertIn('1 nearly used up by old versions', self.node.run('doctor', code=None).stdout)
        self.assertRegex(self.node.run('quota', 'show', 'v').stdout, rf'HISTORY +CEILING\n(.*\n)*user {ANN} .* 10.* MiB\n')
        series = f'pactfs_quota_bytes{{volume="v",type="user",id="{ANN}",kind="ceiling"}} {10 * MIB}\n'
        self.assertIn(series, self.nodes[1].run('metrics').stdout)

        desk = self.machine('desk')
        desk.run('join', self.node.invite('--client', '--uid', BOB), desk.home)
        for node in self.nodes:
            request = json.dumps({'request': 'figures', 'node': 'n2'})
            answer = desk.execute([TOOL, 'call', desk.home, 'client', node.address, request]).stdout
            self.assertIn('pactfs_volume_quotas{', answer)
            self.assertNotIn('pactfs_quota_bytes{', answer)

        self.assertEqual(self.shell(ANN, 'chmod 600 file; mv file old; truncate -s 5000 old; rm old'), '')
        self.assertGreater(self.account(ANN)['used_history_bytes'], 9 * MIB)
        self.node.run('volume', 'set', 'v', 'versions=write(1s)', '--yes')
        self.wait_for('the history has expired', lambda: self.account(ANN)['used_history_bytes'] == 0)
        self.assertEqual(self.write(ANN, 'file', 2), '')

    def test_unlinked_files_count_only_while_they_are_open(self):
        self.begin(1, 'size=64M')
        self.set_quota(ANN, '4M')
        fill = 'dd if=/dev/urandom of=file bs=1M count=3 iflag=fullblock conv=fsync status=none'
        self.assertIn('quota exceeded', self.shell(ANN, ''.join(f'{fill}; exec {fd}<file; rm file; ' for fd in (3, 4, 5)) + 'true'))
        self.assertEqual(self.shell(ANN, f'rm -f file; for round in 1 2 3 4 5; do {fill}; rm file; done'), '')

    def test_last_versions_count_beyond_the_retention(self):
        self.begin(1, 'versions=close(1s)*3')
        self.set_quota(ANN, '100M')

        def history_is(mib):
            self.wait_for(f'{mib} MiB are history', lambda: self.account(ANN)['used_history_bytes'] == mib * MIB)
        self.assertEqual([self.write(ANN, 'file', 1) for _ in range(5)], [''] * 5)
        history_is(2)
        self.assertEqual(self.write(ANN, 'new', 2) + self.shell(ANN, 'mv new file') + self.write(ANN, 'file', 2), '')
        history_is(3)
        self.node.run('volume', 'set', 'v', 'versions=close(1s)*2', '--yes')
        history_is(2)
        self.assertEqual(self.shell(ANN, 'rm file'), '')
        history_is(0)

    def test_history_of_chunks(self):
        self.begin(1, 'versions=write(7d)', 'data=chunks')
        self.set_quota(ANN, '1G')
        self.assertEqual(self.write(ANN, 'file', 8), '')
        self.wait_for('it is in chunks', lambda: self.node.json('volume', 'show', 'v')['chunks']['bytes'] >= 7 * MIB)
        self.assertEqual(self.write(ANN, 'file', 3) + self.shell(ANN, 'truncate -s 6M file; sync file'), '')
        self.assertEqual(self.account(ANN)['used_history_bytes'] // MIB, 5)

    def test_soft_limit_and_the_root_in_df(self):
        self.begin(1)
        self.set_quota(ANN, '9M', '--soft', '1M', '--grace', '1d')
        self.assertEqual(self.write(ANN, 'file', 2), '')
        self.assertIn('23h left', self.node.run('quota', 'show', 'v').stdout)
        self.assertIn('1 over the soft limit', self.node.run('doctor').stdout)
        self.assertIn('pactfs_quota_grace_left_seconds{', self.node.run('metrics').stdout)
        self.set_quota(ANN, '9M', '--soft', '1M', '--grace', '1ms')
        self.assertIn('quota exceeded', self.write(ANN, 'more', 1))
        self.assertIn('state="grace-expired"} 1\n', self.node.run('metrics').stdout)
        self.assertEqual(self.shell(ANN, 'rm file') + self.write(ANN, 'more', 1), '')

        self.node.run('quota', 'set', self.where, '10M')
        other = self.node.mount('v')
        space = os.statvfs(other)
        self.assertEqual(space.f_blocks * space.f_frsize, 10 * MIB)
        self.node.kill()
        self.node.execute(['df', other])


if __name__ == '__main__':
    harness.main()
