#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""init, join, volume create and mount succeed if what they ask for is already so, and fail if it differs."""
import json
import os
from pathlib import Path

import harness
from harness import site


class Repeated(site.Case):
    def differs(self, machine, *words, says):
        self.assertIn(says, machine.run(*words, code=1).stderr)

    def test_init_and_join(self):
        first, second, client = (self.machine(name) for name in ('first', 'second', 'client'))
        init = ['init', first.home, '--listen', first.address, '--name', 'first']
        first.start(*init, '--cell', 'lab', '--rack', 'a')
        pid = first.pid
        self.assertTrue(first.json(*init, '--cell', 'lab', '--rack', 'a')['existed'])
        self.assertEqual(site.node_pid(first.home), pid)
        self.differs(first, *init, '--cell', 'other', says="called 'lab'")
        self.differs(first, *init, '--cell', 'lab', '--rack', 'b', says="rack 'a'")
        self.differs(first, *init, '--cell', 'lab', '--etcd', f'http://{second.address}', says='another registry')
        self.differs(first, *init[:3], second.address, '--name', 'first', '--cell', 'lab', says=first.address)
        first.down()
        first.start(*init, '--cell', 'lab')
        self.assertTrue(first.is_running())

        join = ['join', first.invite(), second.home, '--listen', second.address]
        second.start(*join, '--name', 'second')
        self.assertTrue(second.json(*join, '--name', 'second')['existed'])
        second.run('join', first.invite(), *join[2:])
        self.differs(second, *join, '--name', 'third', says="name 'second'")
        self.differs(second, 'join', first.invite('--client'), second.home, says='role')
        self.differs(second, 'init', *join[2:], '--name', 'second', '--cell', 'lab', says='joined, not created')
        self.assertEqual(len(first.json('node', 'list')['nodes']), 2)

        code = first.invite('--client')
        self.assertEqual([client.json('join', code, client.home)['existed'] for _ in range(2)], [False, True])
        self.differs(client, 'join', first.invite('--client', '--restricted'), client.home, says='another code')
        stranger = self.machine('stranger').init()
        self.differs(client, 'join', stranger.invite('--client'), client.home, says='not that of the code')

    def test_volume_create_and_mount(self):
        node, = self.cell(1)
        create = ['volume', 'create', 'v', 'replicas=1', 'versions=write(1d)']
        uuid = node.json(*create)['uuid']
        again = node.json(*create, '--owner', '0:0')
        self.assertEqual((again['existed'], again['uuid']), (True, uuid))
        self.differs(node, *create[:4], says='versions = write(1d)')
        self.differs(node, *create, '--on', 'n1', says='placement')
        self.differs(node, *create, '--owner', '1234', says='owner 0:0')
        self.assertEqual(node.json('volume', 'create', 'v', '--contract', 'edge', code=1)['code'], 'EXIST')
        for _ in range(2):
            node.run('volume', 'create', 'w', 'replicas=1', '--on', 'n1')

        where, other, tree = self.path('here'), self.path('there'), self.path('tree')
        node.run('snapshot', 'create', 'v', 'one')
        node.run('snapshot', 'create', 'v', 'two')
        for words in ('v', where, '--noexec'), ('v', other, '--at', 'one'), ('--all', tree):
            node.run('mount', *words)
            node.run('mount', *words)
        self.differs(node, 'mount', 'v', where, says='--noexec')
        self.differs(node, 'mount', 'v', where, '--noexec', '--cache', '64M', says='--cache')
        self.differs(node, 'mount', 'v', where, '--noexec', '--read-only', says='writable')
        self.differs(node, 'mount', 'w', where, '--noexec', says="'v' is mounted")
        self.differs(node, 'mount', 'v', other, '--at', 'two', says='--at')
        self.differs(node, 'mount', '--all', tree, '--noexec', says='already')

        node.run('backup', 'create', 'v', self.path('backups'))
        self.differs(node, 'backup', 'restore', self.path('backups'), self.path('restored'), '--create', 'v', says="'v' already")
        node.run('volume', 'delete', 'v', '--yes')
        node.run(*create)
        self.differs(node, 'mount', 'v', where, '--noexec', says='earlier volume')
        for point in where, other, tree:
            node.run('umount', point, '--force', code=None)
            self.assertFalse(os.path.ismount(point))

    def test_rack_is_only_compared(self):
        node = self.machine('first')
        init = ['init', node.home, '--listen', node.address, '--name', 'first', '--cell', 'lab']
        node.start(*init)
        self.differs(node, *init, '--rack', 'a', says='without a rack')
        node.run('node', 'set', 'first', 'rack=a')
        node.down()
        self.differs(node, *init, '--rack', 'b', says='node set first rack=b')
        node.run(*init, '--rack', 'a')

    def test_names_mean_what_they_mean_now(self):
        node, = self.cell(1)
        live, past, stale = self.path('live'), self.path('past'), self.path('stale')
        for name, where in ('work', live), ('gone', stale):
            node.run('volume', 'create', name, 'replicas=1')
            node.run('mount', name, where)
        node.run('volume', 'delete', 'gone', '--yes')
        self.differs(node, 'mount', 'gone', stale, says='which is gone')
        node.run('volume', 'purge', 'gone', '--yes')
        self.differs(node, 'mount', 'gone', stale, says='which is gone')
        node.run('volume', 'create', 'gone', 'replicas=1')
        self.differs(node, 'mount', 'gone', stale, says='which is gone')
        self.assertIn("'gone' is gone", node.run('umount', stale).stdout)

        node.run('snapshot', 'create', 'work', 's1')
        for _ in range(2):
            node.run('mount', 'work', past, '--at', 's1')
        node.run('snapshot', 'delete', 'work', 's1')
        node.run('snapshot', 'create', 'work', 's1')
        self.differs(node, 'mount', 'work', past, '--at', 's1', says="earlier snapshot 's1'")
        self.differs(node, 'mount', 'work', past, says='--at')
        node.run('umount', past)

        node.run('volume', 'rename', 'work', 'work2')
        node.run('mount', 'work2', live)
        self.differs(node, 'mount', 'work', live, says="'work2' is mounted")
        self.assertIn("'work2' stays", node.run('umount', live).stdout)

    def test_handover_of_one_home(self):
        node, = self.cell(1)
        client, mine, other = self.machine('client'), self.path('mine'), self.path('other')
        client.run('join', node.invite('--client'), client.home)
        node.run('volume', 'create', 'v', 'replicas=1')
        node.run('mount', 'v', mine)
        client.run('mount', 'v', other)
        entry, = (path for path in Path(node.home, 'mounts').iterdir() if not path.suffix)
        entry.write_text(json.dumps({key: value for key, value in json.loads(entry.read_text()).items() if key != 'flags'}))  # as 0.6 writes it
        self.differs(node, 'mount', 'v', mine, says='pactfs handover')
        said = node.run('handover', '--all', '--home', node.home).stdout
        self.assertEqual([line.split()[0] for line in said.splitlines()], [mine])
        node.run('mount', 'v', mine)

    def test_local_mount(self):
        local, where = self.machine('local'), self.path('mount')
        local.up('--mount', where)
        self.assertIn('already', local.run('mount', where, local.home).stdout)
        for words in (where, local.home, '--read-only'), (where, local.home, '--noexec'), (self.path('other'), local.home):
            local.run('mount', *words, code=1)


if __name__ == '__main__':
    harness.main()
