#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A volume is called healthy only on evidence from all its replicas, and unreadable files can be listed."""
import glob
import os
import re
import subprocess

import harness
from harness import site, until


def verdicts(node, volume='v'):
    """Of the commands and the metrics."""
    rows = [node.json('volume', 'show', volume), *node.json('volume', 'list')['volumes'], *node.json('status')['volumes']]
    metrics = re.findall(rf'^pactfs_volume_health{{volume="{volume}"}} (\d)', node.run('metrics', node.home).stdout, re.M)
    return {row['health'] for row in rows if row['name'] == volume} | {
        ('healthy', 'degraded', 'unavailable', 'unknown')[int(value)] for value in metrics}


def spoil(home, marker):
    """False: the marker is not on the disk yet."""
    found = False
    for path in glob.glob(f'{home}/volume*/**/*.seg', recursive=True):
        with open(path, 'r+b') as file:
            for match in re.finditer(marker, file.read()):
                found = os.pwrite(file.fileno(), b'?', match.start())
    return found


def unreadable(machine, volume, *words):
    found = machine.json('scrub', volume, '--files', *words, code=4)
    assert found['complete'], found
    return sorted(row['path'] for row in found['unreadable'])


class Health(site.Case):
    def test_dead_members_do_not_count_without_the_registry(self):
        nodes = self.cell(3)
        nodes[0].create('v')
        primary = nodes.pop(nodes[0].json('volume', 'show', 'v')['view']['primary'] - 1)
        for node in nodes:
            node.pause()  # their connections stay, as after a loss of power
        until('the cause is named', lambda: primary.state('v').startswith('CALLS WAIT: 1 of 3 replicas are reachable'))
        self.assertEqual(sorted(row['part'] for row in primary.json('volume', 'show', 'v')['replicas']), ['away', 'away', 'primary'])
        self.assertRegex(primary.run('status').stdout, r'\nv +1 of 3')
        self.kill(*nodes)

    def test_damage_and_dead_nodes(self):
        nodes = self.cell(3, disk='2g')
        nodes[0].create('v')
        where = nodes[0].mount('v')
        site.write(f'{where}/file', os.urandom(5000) + b'MARKER' + os.urandom(5000))
        nodes[0].umount(where)
        until('all agree', lambda: verdicts(nodes[2]) == {'healthy'})

        backup = nodes[nodes[0].json('volume', 'show', 'v')['view']['primary'] % 3]
        until('the data is on the disk', lambda: spoil(backup.home, b'MARKER'))
        backup.run('scrub', 'v', code=4)
        until('repaired damage does not count', lambda: verdicts(backup) == {'healthy'})

        for node in nodes:
            until('the data is on the disk', lambda: spoil(node.home, b'MARKER'))
        self.assertEqual(unreadable(backup, 'v'), ['/file'])
        until('the damage is shown', lambda: 'DAMAGED' in backup.run('volume', 'list').stdout)

        self.assertIn('--files', backup.run('scrub', 'v', code=4).stdout)
        self.down(*nodes)
        self.up(*nodes)
        until('a restart does not hide it', lambda: 'DAMAGED' in backup.state('v'))

        backup.create('w')
        self.kill(*(node for node in nodes if node is not backup))
        self.assertNotIn('healthy', verdicts(backup, 'w'))

    def test_an_idle_replica_restarts_after_a_disk_error(self):
        *_, node = self.cell(4, disk='2g')
        for preset in ('strong', 'edge', 'bft'):
            with self.subTest(preset):
                before = set(glob.glob(f'{node.home}/volumes/*/store/seg'))
                node.create(preset, '--contract', preset, 'replicas=4')
                folder, = set(glob.glob(f'{node.home}/volumes/*/store/seg')) - before
                where = node.mount(preset)
                site.write(f'{where}/file', os.urandom(20 << 20))
                segment = min(glob.glob(f'{folder}/*.seg'))
                subprocess.run(['mount', '--bind', segment, segment], check=True)  # now it cannot be removed
                os.truncate(f'{where}/file', 0)
                node.umount(where)
                until('cleaning fails', lambda: not node.succeeds('clean', preset, '--json'))
                subprocess.run(['umount', '-l', segment], check=True)
                until('the replica has restarted', lambda: not os.path.exists(segment))
                node.wait_healthy(preset)

    def test_read_only_home_and_lost_chunks(self):
        *sound, bad = self.cell(3, disk='2g')
        subprocess.run(['mount', '-o', 'bind,ro', f'{bad.home}/volumes', f'{bad.home}/volumes'], check=True)
        until('it is shown', lambda: 'REFUSES WRITES' in sound[0].run('node', 'list').stdout)
        self.assertIn('REFUSES WRITES', bad.run('status').stdout)
        for name in 'vw':  # the second would go to the node without replicas
            sound[0].create(name, 'replicas=2', 'data=chunks')
        subprocess.run(['umount', '-l', f'{bad.home}/volumes'], check=True)
        until('it is over', lambda: 'REFUSES WRITES' not in sound[0].run('node', 'list').stdout)

        where = sound[0].mount('v')
        os.mkdir(f'{where}/dir')
        site.write(f'{where}/sparse', b'small')
        os.truncate(f'{where}/sparse', 1 << 40)
        site.write(f'{where}/dir/large', os.urandom(3 << 20))
        os.link(f'{where}/dir/large', f'{where}/link')
        sound[0].umount(where)
        self.assertEqual(bad.json('scrub', 'v', '--files')['files'], 3)
        until('the data is in chunks', lambda: bad.json('volume', 'show', 'v').get('chunks', {}).get('bytes', 0) >= 3 << 20)
        bad.run('snapshot', 'create', 'v', 'one')

        def lose_chunks():
            for path in site.chunk_files(*(node.home for node in self.machines)):
                subprocess.run(['rm', '-f', path], check=True)
            return not bad.succeeds('scrub', 'v', '--files')
        until('the chunks are lost', lose_chunks)
        self.assertEqual(unreadable(bad, 'v'), ['/dir/large', '/link'])
        self.assertEqual(unreadable(bad, 'v', '--snapshots'), ['/.snapshots/one/dir/large', '/.snapshots/one/link', '/dir/large', '/link'])

    def test_tolerance_and_what_holds_space(self):
        first, second, third = nodes = self.cell(3, disk='2g')
        first.create('v', 'replicate=available', 'size=64M')
        until('all know the registry', lambda: all(node.succeeds('down', node.home, '--if-safe', '--dry-run') for node in nodes))
        self.assertIn('crashes of 1 of 3 replicas, because the registry has 3 members', first.run('explain', 'v').stdout)
        self.assertIn('pactfs_volume_failures_tolerated{volume="v"} 1', first.run('metrics', first.home).stdout)

        where = first.mount('v')
        site.write(f'{where}/old', os.urandom(40 << 20))
        first.run('snapshot', 'create', 'v', 'one')
        os.unlink(f'{where}/old')
        site.write(f'{where}/open', os.urandom(21 << 20))
        with open(f'{where}/open', 'rb'):
            os.unlink(f'{where}/open')
            until('the holders are named', lambda: re.search(r'FULL.*held by snapshots \(40.*still open \(21', second.state('v')))
        first.umount(where)

        third.down('--if-safe')
        self.assertEqual(second.json('volume', 'show', 'v')['tolerance']['failures'], 0)
        self.assertRegex(second.run('down', second.home, '--if-safe', code=1).stderr, 'would stop the volume v .*the registry')
        self.assertRegex(second.run('down', second.home, code=1).stderr, 'would stop the volume v .*the registry.*add --yes')
        self.assertTrue(second.is_running())
        self.assertIn('warning: this can stop the volume v', second.run('down', second.home, '--dry-run').stderr)

    def test_only_one_of_simultaneous_safe_stops_passes(self):
        nodes = self.cell(3)
        nodes[0].create('v')
        until('each may stop', lambda: all(node.succeeds('down', node.home, '--if-safe', '--dry-run') for node in nodes))
        for node in nodes:
            node.release()
        passed = site.together(lambda node: node.succeeds('down', node.home, '--if-safe'), nodes)
        self.assertEqual(sorted(passed), [False, False, True])
        nodes[passed.index(True)].up()
        other = nodes[passed.index(False)]
        until('the lock is free', lambda: other.succeeds('down', other.home, '--if-safe'))

    def test_what_fills_a_disk(self):
        disk, node, local = self.disk('disk'), self.machine('node'), self.machine('local')
        node.home, local.home = f'{disk}/node', f'{disk}/local'
        node.init()
        node.run('volume', 'create', 'gone', 'replicas=2')
        where = node.mount('gone')
        site.write(f'{where}/file', os.urandom(40 << 20))
        node.umount(where)
        node.run('volume', 'delete', 'gone', '--yes')
        local.up('--mount', self.path('mount'))
        space = os.statvfs(disk)
        subprocess.run(['fallocate', '-l', str(space.f_bavail * space.f_frsize - (20 << 20)), f'{disk}/other'], check=True)
        until('doctor names the holders', lambda: re.search('held by other data.*deleted volumes.*reserve', node.run('doctor', code=None).stdout))
        self.assertIn('held by other data', local.run('status').stdout)

    def test_local_volume(self):
        machine, where = self.machine('local'), self.path('mount')
        machine.up('--mount', where)
        site.write(f'{where}/bad', os.urandom(5000) + b'MARKER' + os.urandom(5000))
        site.write(f'{where}/good', b'good')
        self.assertTrue(spoil(machine.home, b'MARKER'))
        self.assertIn('--files', machine.run('scrub', machine.home, code=4).stdout)
        self.assertEqual(unreadable(machine, machine.home), ['/bad'])
        self.assertNotIn('healthy', machine.run('status').stdout)


if __name__ == '__main__':
    harness.main()
