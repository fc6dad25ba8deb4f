#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A registry or a disk that went back in time costs no synced file."""
import glob
import json
import os
import shutil
import signal
import subprocess
import unittest

import harness
from harness import advice, site, until
from harness.processes import signal_all

soak = unittest.skipUnless(os.environ.get('PACTFS_SOAK'), 'in the soak tier')


def contents(name):
    return f'the contents of {name}'.encode()


def put(node, volume, name):
    where = node.mount(volume)
    site.write(f'{where}/{name}', contents(name))
    node.umount(where)


def files_in(where):
    """The names of the files that are intact."""
    return {name for name in os.listdir(where) if site.read(f'{where}/{name}') == contents(name)}


def files(node, volume):
    node.wait_healthy(volume)
    where = node.mount(volume)
    names = files_in(where)
    node.umount(where)
    return names


def members(node, volume):
    return (node.json('volume', 'show', volume, code=None).get('view') or {}).get('members')


def parts(nodes, volume):
    """Of a mirror in which all take part: its primary, backup and witness."""
    def look():
        rows = {row['part']: nodes[row['node'] - 1] for row in nodes[0].json('volume', 'show', volume)['replicas']}
        return set(rows) == {'primary', 'backup', 'witness'} and (rows['primary'], rows['backup'], rows['witness'])
    return until('all take part', look)


def quarantined(node, volume):
    return [row['id'] for row in node.json('quarantine', 'list')['entries'] if row['volume'] == volume]


def take_image(node):
    """Of its replicas, as a power cut would leave them."""
    node.pause()
    subprocess.run(['cp', '-a', '--sparse=always', f'{node.home}/volumes', f'{node.home}.image'], check=True)
    node.resume()


def restore_image(node):
    shutil.rmtree(f'{node.home}/progress', ignore_errors=True)  # which would give the restore away
    shutil.rmtree(f'{node.home}/volumes')
    os.rename(f'{node.home}.image', f'{node.home}/volumes')


class Case(site.Case):
    def kept_files(self, node, volume):
        entry = until(f'{node.name} has {volume} in quarantine', lambda: quarantined(node, volume))[0]
        node.run('quarantine', 'mount', entry, self.path('kept'))
        self.assertIn('is mounted', node.run('quarantine', 'delete', entry, '--yes', code=1).stderr)
        names = files_in(self.path('kept'))
        node.run('umount', self.path('kept'))
        return names


class Listing(Case):
    def add_entry(self, node, entry, kind, uuid):
        os.makedirs(f'{node.home}/quarantine/{entry}/data')
        description = {'kind': kind, 'uuid': uuid, 'volume': 'v', 'reason': 'a test', 'since': 1, 'left_s': 7200}
        site.write(f'{node.home}/quarantine/{entry}/entry.json', json.dumps(description).encode())

    def test_chunks_are_held_with_a_replica_on_another_node(self):
        first, second = self.cell(2)
        self.add_entry(second, '0000000c', 'chunks', 'a' * 32)
        self.add_entry(second, '0000000d', 'chunks', 'b' * 32)
        self.add_entry(first, '0000000e', 'replica', 'a' * 32)
        listed = until('they are held', lambda: ' held ' in (text := second.run('quarantine', 'list').stdout) and text)
        self.assertRegex(listed, '0000000c .* held ')
        self.assertRegex(listed, '0000000d .* 2 h ')

    def test_doctor_names_a_replica_before_a_backup(self):
        """The first node only knows of lost changes. The second may have them."""
        first, second = self.cell(2)
        self.add_entry(first, '0000000c', 'witness', 'a' * 32)
        self.add_entry(second, '0000000d', 'replica', 'a' * 32)
        doctor = advice.Doctor(first, ())
        doctor.wait('both findings', lambda: doctor.codes() >= {'changes-lost', 'replica-in-quarantine'})
        self.assertIn('0000000d', doctor.advises('read-quarantine')[0])


class OldRegistry(Case):
    def rescue_on_a_stale_member(self, others_run):
        nodes = self.cell(5)
        numbers = until('three members', lambda: len(found := nodes[0].json('status')['registry']['members']) == 3 and found)
        *lost, stale = (nodes[number - 1] for number in numbers)
        a, b = (node for node in nodes if node is not stale and node not in lost)
        volumes = {'strong': [], 'alone': ['least=1'], 'mirror': ['--contract', 'mirror', f'witness={b.name}']}
        for volume, words in volumes.items():
            a.create(volume, '--on', f'{stale.name},{a.name},{b.name}', *words)
            stale.wait_healthy(volume)
        for node in (a, b):
            until('it knows all members', lambda: len(node.json('node', 'list')['registry']['urls']) == 3)
        stale.kill()
        for volume in volumes:
            put(a, volume, 'new')
        a.create('late', '--on', f'{a.name},{b.name}', 'replicas=2')
        a.run('volume', 'label', 'late', 'project=apollo')
        put(a, 'late', 'new')
        until('the label is saved', lambda: b'apollo' in site.read(f'{a.home}/registry.saved'))
        self.kill(*lost, *([] if others_run else [a, b]))
        stale.up('--rescue-registry', '--yes')
        if not others_run:
            until('the stale replica leads', lambda: members(stale, 'strong') == members(stale, 'alone') == numbers[-1:])
            self.up(a, b)
        for volume in (*volumes, 'late'):
            self.assertEqual(files(stale, volume), {'new'}, volume)
        self.assertIn('project=apollo', stale.run('volume', 'label', 'late').stdout)

    def test_stopped_replicas_correct_it(self):
        self.rescue_on_a_stale_member(others_run=False)

    @soak
    def test_running_replicas_correct_it(self):
        self.rescue_on_a_stale_member(others_run=True)

    @soak
    def test_lost_majority_returns(self):
        *lost, last = nodes = self.cell(3)
        last.create('v')
        until('three members', lambda: len(last.json('status')['registry']['members']) == 3)
        put(last, 'v', 'file')
        self.kill(*nodes)
        last.up('--rescue-registry', '--yes')
        last.run('volume', 'label', 'v', 'after=rescue')
        self.up(*lost)
        until('three members again', lambda: len(last.json('status')['registry']['members']) == 3)
        for node in nodes:
            until('one registry', lambda: 'after=rescue' in node.run('volume', 'label', 'v', code=None).stdout)
        self.assertEqual(files(lost[0], 'v'), {'file'})

    def test_rescue_after_an_election_that_the_registry_has_missed(self):
        nodes = self.cell(3)
        until('three members', lambda: len(nodes[0].json('status')['registry']['members']) == 3)
        nodes[0].create('v', '--contract', 'mirror')
        primary, backup, witness = parts(nodes, 'v')
        where = backup.mount('v')
        site.write(f'{where}/old', contents('old'))
        for node in nodes:
            signal_all(set(node.processes()) - {node.pid}, signal.SIGSTOP)  # its etcd member
        primary.kill()
        site.write(f'{where}/new', contents('new'))
        backup.umount(where)
        self.kill(backup, witness)
        for node in (primary, witness):
            shutil.rmtree(f'{node.home}/volumes')
        self.up(*nodes)
        until('it is rescued', lambda: backup.succeeds('volume', 'rescue', 'v', '--yes'))
        self.assertEqual(files(backup, 'v'), {'old', 'new'})

    def test_only_node_loses_registry_and_its_copy(self):
        node, = self.cell(1)
        node.run('volume', 'create', 'v', 'replicas=2', 'least=1')
        put(node, 'v', 'file')
        node.down()
        self.assertIn('nothing to rescue', node.up('--rescue-registry', '--yes', code=1).stderr)
        shutil.rmtree(f'{node.home}/registry')
        os.remove(f'{node.home}/registry.saved')
        node.up('--rescue-registry', '--dry-run')
        self.assertIn('add --yes', node.up('--rescue-registry', code=1).stderr)
        self.assertFalse(node.is_running() or os.path.exists(f'{node.home}/registry'))
        node.up('--rescue-registry', '--yes')
        until('it serves', lambda: node.json('volume', 'show', 'v', code=None).get('serves'))
        self.assertEqual(files_in(node.mount('v')), {'file'})


class OldImage(Case):
    def test_old_replica_starts_first(self):
        """The newer one takes over. If both have changes, it is kept in quarantine."""
        old, new = self.cell(2)
        old.create('idle', 'replicas=2', 'least=2')
        old.create('forked', 'replicas=2', 'least=1')
        take_image(old)
        for volume in ('idle', 'forked'):
            old.wait_healthy(volume)
            put(old, volume, 'new')
            old.wait_healthy(volume)
        self.kill(old, new)
        restore_image(old)
        old.up()
        until('it goes on alone', lambda: members(old, 'idle') == members(old, 'forked') == [1])
        put(old, 'forked', 'newest')
        new.up()
        self.assertEqual(files(old, 'idle'), {'new'})
        self.assertEqual(files(old, 'forked'), {'newest'})
        self.assertEqual(self.kept_files(new, 'forked'), {'new'})
        until('status shows it', lambda: 'n2 has data in quarantine' in old.run('status', code=None).stdout)
        with advice.ends(old, 'replica-in-quarantine', 'quarantine') as doctor:
            doctor.follow('read-quarantine', DIR=self.path('read'))
            self.assertEqual(os.listdir(self.path('read')), ['new'])
            new.run('umount', self.path('read'))
            doctor.follow('purge-quarantine', otherwise=True)

    def test_mount_knows_a_later_view_than_the_restored_cell(self):
        node, = self.cell(1)
        node.run('volume', 'create', 'v', 'replicas=2', 'least=1')
        client = self.machine('client')
        client.join(node, role='client')
        where = client.mount('v')
        site.write(f'{where}/old', contents('old'))
        node.down()
        subprocess.run(['cp', '-a', '--sparse=always', node.home, f'{node.home}.image'], check=True)
        for name in ('lost', 'lost too'):  # each start begins a view
            node.up()
            site.write(f'{where}/{name}', contents(name))
            node.down()
        shutil.rmtree(node.home)
        os.rename(f'{node.home}.image', node.home)
        node.up()
        until('the primary outbids the mount', lambda: site.read(f'{where}/old') and 'of a history that was lost' in node.log())
        until('the mount has noticed', lambda: client.mount_status(where).get('lost_histories'))
        site.write(f'{where}/new', contents('new'))
        self.assertEqual(files_in(node.mount('v')), {'old', 'new'})

    def test_restored_home_does_not_serve_alone(self):
        """The image is of a running node, and the only member of its view."""
        n1, n2, n3 = self.cell(3)
        until('three members', lambda: len(n1.json('status')['registry']['members']) == 3)
        n1.create('v', 'replicas=2', '--on', 'n2,n3')
        os.kill(n2.pid, signal.SIGSTOP)  # its etcd member goes on
        until('n3 is alone', lambda: members(n1, 'v') == [3])
        put(n1, 'v', 'old')
        n3.pause()
        subprocess.run(['cp', '-a', '--sparse=always', n3.home, f'{n3.home}.image'], check=True)
        n3.resume()
        put(n1, 'v', 'new')
        taken = site.read(f'{n3.home}.image/incarnation')
        until('the registry has a later incarnation',
              lambda: (now := site.read(f'{n3.home}/incarnation')) != taken and now[16:32] in site.read(f'{n1.home}/registry.saved'))
        n3.kill()
        shutil.rmtree(n3.home)
        os.rename(f'{n3.home}.image', n3.home)
        n3.up()
        until('the cause is named', lambda: 'n3 runs from an old copy of its home' in n1.run('volume', 'show', 'v', code=None).stdout)
        self.assertIn("n3's newer home", n1.run('volume', 'rescue', 'v', '--yes').stdout)
        n2.resume()
        self.assertEqual(files(n1, 'v'), {'old'})

    def test_restored_member_makes_an_old_registry_current(self):
        """Its vote revives a view that still has n3, which lacks a synced file. n3 meets it before the registry answers."""
        n1, n2, n3 = self.cell(3)
        until('three members', lambda: len(n1.json('status')['registry']['members']) == 3)
        n1.create('v', 'replicas=3', 'least=2')
        put(n1, 'v', 'old')
        n1.down()
        subprocess.run(['cp', '-a', '--sparse=always', n1.home, f'{n1.home}.image'], check=True)
        n1.up()
        n1.wait_healthy('v')
        n1.run('volume', 'move', 'v', 'n3')  # so n3 stands first, and logs what it decides
        taken = site.read(f'{n1.home}.image/incarnation')
        until('n3 has saved a later incarnation',
              lambda: (now := site.read(f'{n1.home}/incarnation')) != taken and now[16:32] in site.read(f'{n3.home}/registry.saved'))
        n3.kill()
        until('n3 is out', lambda: members(n1, 'v') == [1, 2])
        put(n1, 'v', 'synced')
        self.kill(n1, n2)
        shutil.rmtree(n1.home)
        os.rename(f'{n1.home}.image', n1.home)
        self.up(n1, n3)
        until('n3 has decided', lambda: 'registry may have gone back' in n3.log() or n3.json('volume', 'show', 'v', code=None).get('serves'))
        self.assertFalse(n3.json('volume', 'show', 'v', code=None).get('serves'))
        n2.up()
        self.assertEqual(files(n2, 'v'), {'old', 'synced'})

    def roll_back_all_but_one(self, count, *contract):
        *old, new = nodes = self.cell(count)
        old[0].create('v', '--contract', *contract)
        put(old[0], 'v', 'old')
        site.together(take_image, old)
        put(old[0], 'v', 'synced-later')
        put(old[0], 'v', 'last')
        search = ['grep', '-rqa', contents('last'), f'{new.home}/volumes']
        until('it has the files', lambda: subprocess.run(search, check=False).returncode == 0)
        self.kill(*nodes)
        site.together(restore_image, old)
        self.up(*old)
        until('they serve', lambda: old[0].json('volume', 'show', 'v', code=None).get('writes'))
        for number in range(4):
            put(old[0], 'v', f'fork-{number}')
        new.up()
        self.assertIn('synced-later', self.kept_files(new, 'v'))
        self.assertIn('fork-3', files(old[0], 'v'))

    def test_old_majority_of_votes(self):
        self.roll_back_all_but_one(3, 'mirror', 'witness=n2')

    @soak
    def test_old_byzantine_majority(self):
        self.roll_back_all_but_one(4, 'bft')

    def test_wiped_byzantine_majority_refuses(self):
        *wiped, last = nodes = self.cell(4)
        last.create('v', '--contract', 'bft')
        put(last, 'v', 'file')
        until('all have executed a batch', lambda: all(glob.glob(f'{node.home}/used-*') for node in nodes))
        self.down(*nodes)
        for node in wiped:
            os.rename(f'{node.home}/volumes', f'{node.home}.image')
        self.up(*nodes)
        until('they refuse', lambda: all('was wiped' in node.log() for node in wiped))
        until('the way out is shown', lambda: 'pactfs salvage' in last.run('doctor', code=None).stdout)
        self.assertNotEqual(last.state('v'), 'healthy')
        self.down(*wiped)
        site.together(restore_image, wiped)
        self.up(*wiped)
        self.assertEqual(files(last, 'v'), {'file'})


class Routine(Case):
    def test_last_node_to_stop_may_stay_off(self):
        n1, n2, n3 = self.cell(3)
        until('three members', lambda: len(n1.json('status')['registry']['members']) == 3)
        n1.create('v', 'replicas=2', '--on', 'n2,n3')
        put(n1, 'v', 'file')
        n2.down()
        until('n3 is alone', lambda: members(n1, 'v') == [3])
        n3.down()
        n2.up()
        until('n2 serves', lambda: n1.json('volume', 'show', 'v', code=None).get('writes'))
        self.assertEqual(files_in(n1.mount('v')), {'file'})

    @soak
    def test_failovers_leave_no_quarantine(self):
        nodes = self.cell(3)
        client = self.machine('client').join(nodes[0], role='client')
        for volume in ('strong', 'mirror'):
            nodes[0].create(volume, '--contract', volume)
            loop = 'while [ ! -e "$1" ]; do dd if=/dev/zero of="$0/f" bs=64k count=32 conv=fsync,notrunc status=none; done'
            writer = subprocess.Popen(['sh', '-c', loop, client.mount(volume), self.path(f'stop-{volume}')])
            self.addCleanup(writer.kill)
            for _ in range(4):
                primary = nodes[nodes[0].json('volume', 'show', volume)['view']['primary'] - 1]
                primary.kill()
                put(client, volume, 'after')
                primary.up()
                primary.wait_healthy(volume)
                put(client, volume, 'after')
            site.write(self.path(f'stop-{volume}'), b'')
            writer.wait(site.PATIENCE_S)
        self.assertEqual([node.json('quarantine', 'list')['entries'] for node in nodes], [[]] * 3)

    def test_purged_and_unknown_volumes(self):
        first, away = self.cell(2)
        first.create('v', 'replicas=2')
        other = self.machine('other').init()
        uuid = other.json('volume', 'create', 'foreign', 'replicas=2', 'least=1')['uuid']
        put(other, 'foreign', 'file')
        self.down(other, away)
        os.rename(f'{other.home}/volumes/{uuid}', f'{away.home}/volumes/{uuid}')
        first.run('volume', 'delete', 'v', '--dry-run')
        self.assertIn('not deleted', first.run('volume', 'purge', 'v', '--yes', code=1).stderr)
        first.run('volume', 'delete', 'v', '--yes')
        until('it could be purged', lambda: first.succeeds('volume', 'purge', 'v', '--dry-run'))
        first.run('volume', 'purge', 'v', '--yes')
        away.up()
        until('no replica is left', lambda: not os.listdir(f'{first.home}/volumes') + os.listdir(f'{away.home}/volumes'))
        self.assertEqual(quarantined(away, 'v'), [])
        away.run('quarantine', 'delete', *quarantined(away, 'foreign'), '--dry-run')
        self.assertEqual(self.kept_files(away, 'foreign'), {'file'})


if __name__ == '__main__':
    harness.main()
