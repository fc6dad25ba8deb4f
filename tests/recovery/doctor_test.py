#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""pactfs doctor on a running and on a dead cell. tests/cli/diagnosis_test.py has its rules, and tests/chaos/accidents.py obeys it."""
import os
import pathlib
import re
import shlex
import shutil
import socket

import harness
from harness import advice, site, until


def files_in(homes):
    return {path: (path.stat().st_mtime_ns, path.stat().st_size) for home in homes for path in pathlib.Path(home).rglob('*')}


class Doctor(site.Case):
    def test_running_and_dead_cell(self):
        n1, n2, n3 = nodes = self.cell(3, disk='2g')
        homes = [node.home for node in nodes]
        n1.create('v')
        client = self.machine('client').join(n1, role='client')
        until('a client finds nothing wrong', lambda: client.succeeds('doctor'))
        n3.down()
        where = n1.mount('v')
        site.write(f'{where}/file', b'newer')
        n1.umount(where)
        until('the node is missed', lambda: (n1.json('doctor', code=None)['next'] or {}).get('code') == 'start-machine')
        self.kill(n1, n2)

        before = files_in(homes)
        found = client.json('doctor', *homes, code=5)
        self.assertIn({place['node'] for place in found['volumes'][0]['newest']}, ({'n1'}, {'n2'}, {'n1', 'n2'}))
        with socket.create_server(('127.0.0.1', int(n3.address.split(':')[1]))):
            self.assertEqual(n3.json('doctor', code=5)['next']['code'], 'free-port')
        said = client.run('doctor', *homes, code=5).stdout
        self.assertEqual(files_in(homes), before)
        self.assertRegex(said, r'loses +nothing')
        client.shell('\n'.join(re.findall(r'^ +(pactfs .*)', said.partition('\notherwise')[0], re.M)))
        until('the cell is healthy', lambda: client.succeeds('doctor', *homes))

    def test_a_former_replica_is_read_before_the_volume_is_deleted(self):
        n1, n2, n3 = self.cell(3)
        n1.create('v', 'replicas=2', '--on', 'n1,n2')
        where = n1.mount('v')
        site.write(f'{where}/file', b'kept')
        n1.umount(where)
        n1.run('volume', 'set', 'v', '--on', 'n1,n3')
        until('the replica has moved', lambda: {row['name'] for row in n1.json('volume', 'show', 'v')['replicas']} == {'n1', 'n3'})
        n1.wait_healthy('v')
        uuid = n1.json('volume', 'show', 'v')['uuid']
        self.kill(n1, n3)
        for node in n1, n3:
            shutil.rmtree(f'{node.home}/volumes/{uuid}')
            node.up()

        def advised():
            step = n2.json('doctor', code=None)['next']
            return step and step['code'] in ('salvage-former', 'restore-backup') and step
        step = until('the loss is known', advised)
        self.assertEqual((step['code'], step['otherwise']['code']), ('salvage-former', 'restore-backup'))
        for command in step['commands']:
            self.assertEqual(command['machine'], 'n2')
            n2.shell(shlex.join(where if word == 'DIR' else word for word in command['argv']))
        self.assertEqual(site.read(f'{where}/file'), b'kept')
        n2.umount(where)

    def lose_a_chunk(self, *keys):
        """Returns a node, and the path of the file whose chunk is lost."""
        nodes = self.cell(2)
        node, homes = nodes[0], [one.home for one in nodes]
        node.create('v', 'replicas=2', 'data=chunks', *keys)
        path = pathlib.Path(node.mount('v'), 'file')

        def has_chunks():
            site.write(path, b'x' * (4 << 20))
            return site.chunk_files(*homes)
        for copy in until('the file has chunks', has_chunks):
            pathlib.Path(copy).unlink()
        return node, path

    def advice_after_scrub(self, node):
        def advised():
            step = node.json('doctor', code=None)['next']
            return step and step['code'] == 'restore-files' and step
        node.run('scrub', 'v', code=4)
        return until('the loss is known', advised)['text']

    def test_a_lost_chunk_that_only_old_versions_need(self):
        node, path = self.lose_a_chunk('versions=write(7d)')
        path.unlink()
        self.advice_after_scrub(node)
        advice.Doctor(node).follow('drop-versions', otherwise=True)
        node.wait_healthy('v')

    def test_a_lost_chunk_while_a_client_is_dead(self):
        """Its session keeps all deleted files for an hour."""
        node, path = self.lose_a_chunk()
        client = self.machine('client').join(node, role='client')
        client.kill_mount(client.mount('v'))
        self.assertIn('truncate -s 0', self.advice_after_scrub(node))
        os.truncate(path, 0)
        path.unlink()
        node.wait_healthy('v')

    def test_other_paths(self):
        local = self.machine('local', disk='2g')
        self.assertIn('no home', local.run('doctor', code=1).stderr)
        self.assertIn('no home', local.run('doctor', self.path('missing'), code=1).stderr)
        local.up()
        until('it is healthy', lambda: local.succeeds('doctor'))
        local.down()
        self.assertEqual(local.json('doctor', code=5)['next']['commands'][0]['argv'], ['pactfs', 'up', local.home, '--mount', self.path('mnt')])
        cells = [self.machine(name).init().home for name in 'ab']
        self.assertIn('another cell', local.run('doctor', *cells, code=1).stderr)


if __name__ == '__main__':
    harness.main()
