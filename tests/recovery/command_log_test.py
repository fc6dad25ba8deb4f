#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The log of commands has their arguments and names, and no secret."""
import os
import re

import harness
from harness import s3_server, site


class CommandLog(site.Case):
    def logged(self):
        return [line for node in self.machines for line in re.findall(r'pactfs: command (.*)', node.log())]

    def assert_logged(self, *patterns):
        for pattern in patterns:
            self.assertTrue(any(re.fullmatch(rf'{pattern}, by user \d+ on n\d: done', line) for line in self.logged()), (pattern, self.logged()))

    def test_arguments_and_names(self):
        node, _ = self.cell(2)
        node.create('ledger', 'size=5G', '--on', 'n1,n2')
        node.run('volume', 'set', 'ledger', 'size=777G', 'versions=close', '--on', 'any')
        node.run('volume', 'set', 'ledger', 'size=1G', '--dry-run')
        node.run('node', 'set', '2', 'rack=b', 'gpu-')
        grant = node.json('grant', 'create', 'ledger', '--where', 'team=blue', '--read-only')['grant']['id']
        node.run('grant', 'delete', grant)
        node.run('disk', 'add', self.disk('disk'))
        node.run('disk', 'delete', self.path('disk'))
        self.assert_logged(r'volume-create name=ledger preset=strong replicas=2 min-replicas=1 .*size=5G on=n1,n2',
                           r"volume-set volume=ledger versions='close\(30d\)' size=777G on=any",
                           r'label node=n2 changes=rack=b,gpu-',
                           rf"grant-create volume=ledger .*where=team=blue read_only=yes.* id={grant}",
                           rf"grant-delete grant={grant} volume=ledger where=team=blue",
                           r'disk-remove path=\S+/disk.*')
        self.assertEqual([sum(word in line for line in self.logged()) for word in ('size=1G', 'disk-remove')], [0, 1])

        where = node.mount('ledger')
        os.mkdir(f'{where}/projects')
        os.mkdir(f'{where}/.snapshots/by mkdir')
        node.run('snapshot', 'create', 'ledger', 'monday')
        node.run('snapshot', 'delete', 'ledger', 'monday')
        node.run('snapshot', 'set', 'ledger', '--mkdir', 'anywhere')
        node.run('quota', 'set', 'ledger', '10G', '--user', '1234', '--files', '99')
        node.run('quota', 'delete', 'ledger', '--user', '1234')
        node.run('quota', 'set', f'{where}/projects', '3G')
        self.assert_logged("snapshot-create volume=ledger name='by mkdir'", 'snapshot-create volume=ledger name=monday',
                           'snapshot-delete volume=ledger name=monday', 'snapshot-set volume=ledger mkdir=anywhere',
                           'quota-set volume=ledger user=1234 size=10G files=99', 'quota-delete volume=ledger user=1234',
                           f'quota-set volume=ledger inode={os.stat(f"{where}/projects").st_ino} size=3G')
        node.umount(where)

        node.run('volume', 'rename', 'ledger', 'books')
        node.run('volume', 'delete', 'books', '--yes')
        self.assert_logged('volume-rename volume=ledger name=books', 'volume-delete volume=books.*')

    def test_no_secret(self):
        node, = self.cell(1)
        server = self.s3()
        node.add_store('far', server)
        key = node.run('s3', 'key', 'far').stdout.strip()
        node.run('s3', 'set', 'far', '--endpoint', server.endpoint.replace('://', '://user:hunter2@'), code=None)
        invitation, ticket = node.invite('--client'), node.json('ring', 'invite')['code']
        node.run('ring', 'join', ticket, code=1)
        self.assert_logged(rf's3-create name=far endpoint=\S+ bucket={s3_server.BUCKET} .*secret=\(hidden\).*', 's3-key name=far', 'ring-invite')
        self.assertTrue(any(line.startswith('ring-join code=(hidden)') for line in self.logged()), self.logged())
        for secret in (s3_server.SECRET, s3_server.KEY_ID, key, 'hunter2', invitation, ticket):
            self.assertNotIn(secret, node.log())


if __name__ == '__main__':
    harness.main()
