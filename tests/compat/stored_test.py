#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What each release stored opens, whole: local volumes, a cell with a volume of each scheme, a laptop with unsent changes, and backups.

make_fixtures.py wrote fixtures/RELEASE with that release's program. The machines get the addresses that they had, in namespaces of their own.
"""
import glob
import json
import os
import pathlib
import re
import ssl
import subprocess
import sys
import time
import unittest

import lost_snapshots
import releases
import safeguards
import storage
import trees
from harness import machines as mm

HERE = os.path.dirname(os.path.abspath(__file__))
AWAY_MAX_S = 364 * 86400
VALIDITY = re.compile(rb'(\x17\x0d\d{12}Z\x17\x0d)\d{12}')  # notBefore, and notAfter


def renew(top):
    """A machine's certificates last a year. Each gets a new end, and the authority's signature again; no other byte changes."""
    end = time.strftime('%y%m%d%H%M%S', time.gmtime(time.time() + 360 * 86400)).encode()
    authorities = {key.with_suffix('.crt').read_text(): key for key in pathlib.Path(top).glob('*/home/tls/ca.key')}
    for path in map(pathlib.Path, glob.glob(f'{top}/*/home/tls/*.crt')):
        if path.name == 'ca.crt':
            continue
        # DER: 4 bytes of header, the signed part with a header of 4 bytes, the algorithm, 64 bytes of Ed25519 signature.
        der, count = VALIDITY.subn(lambda found: found[1] + end, ssl.PEM_cert_to_DER_cert(path.read_text()))
        assert count == 1 and der[4:6] == b'\x30\x82', path
        path.write_bytes(der[4:8 + int.from_bytes(der[6:8], 'big')])
        key = authorities[path.with_name('ca.crt').read_text()]
        signature = subprocess.run(['openssl', 'pkeyutl', '-sign', '-rawin', '-inkey', key, '-in', path], stdout=subprocess.PIPE, check=True).stdout
        path.write_text(ssl.DER_cert_to_PEM_cert(der[:-64] + signature))


def unpack(release, name, top):
    archives = list(pathlib.Path(HERE, 'fixtures', release).glob(f'{name}*.tar.xz'))
    assert archives, f'release {release} has no fixture {name}'
    for archive in archives:
        mm.run('tar', '-x', '--xattrs', '-f', str(archive), '-C', top)


def wait_healthy(node, name):
    mm.until(f'{name} is healthy', lambda: 'healthy' in node.run('volume', 'show', name, '--watch', '--home', node.home, code=None))


class Fixture:
    """The base of a test case that names a `release`."""
    maxDiff = None

    def setUp(self):
        self.machines = mm.Machines()
        self.addCleanup(self.machines.close)
        self.machines.__enter__()
        self.top = self.machines.top
        with open(f'{HERE}/fixtures/{self.release}/expected.json', encoding='utf-8') as file:
            self.expected = json.load(file)

    def unpack(self, name):
        unpack(self.release, name, self.top)

    def formats(self):
        """The format versions of all stores that were unpacked: the first field of the file `format`."""
        found = set()
        for path in glob.glob(f'{self.top}/**/format', recursive=True):
            with open(path, 'rb') as file:
                found.add(file.read(2)[1])
        return found

    def holds(self, folder, tree):
        self.assertEqual(trees.describe(folder), self.expected['trees'][tree], folder)


class Stored(Fixture):
    def works(self, name, mount, tree):
        self.holds(mount, tree)
        if name in self.expected['snapshots']:
            self.holds(f'{mount}/.snapshots/before', 'filled')
        trees.write(f'{mount}/one more', b'it can be changed')
        with open(f'{mount}/one more', 'rb') as file:
            self.assertEqual(file.read(), b'it can be changed')
        os.unlink(f'{mount}/one more')

    def test_local_volumes(self):
        machine = self.machines.add('a')
        self.unpack('local')
        self.assertEqual(self.formats(), self.local_formats)
        for name, tree in self.expected['local'].items():
            for more in ((), ('--rebuild-index', '--yes')):  # by the stored index, and from the log alone
                with self.subTest(name=name, more=more):
                    machine.home = f'{self.top}/{name}'
                    machine.run('up', machine.home, '--mount', f'{self.top}/mount', *more)
                    machine.adopt()
                    self.works(name, f'{self.top}/mount', tree)
                    machine.run('down', machine.home)
                    machine.pid = 0
                    machine.run('scrub', machine.home)

    def test_cell(self):
        nodes = [self.machines.add(name) for name in self.expected['nodes']]
        laptop = self.machines.add('x')
        self.unpack('cell')
        self.assertEqual(self.formats(), self.cell_formats)
        renew(self.top)
        self.laptop_alone(laptop)
        for node in nodes:
            node.up()
        laptop.heal_network()
        for name, tree in self.expected['volumes'].items():
            with self.subTest(volume=name):
                self.volume(nodes, name, 'changed' if name in self.expected['laptop'] else tree)

    def laptop_alone(self, laptop):
        """Without the cell it mounts its replicas, with its changes."""
        laptop.cut()
        for name in self.expected['laptop']:
            mount = laptop.mount(name, f'laptop-{name}')
            if name == 'taken':
                self.holds(mount, 'changed')
            with open(f'{mount}/later/new', 'rb') as file:
                self.assertEqual(file.read(), trees.pages('later', 3))

    def volume(self, nodes, name, tree):
        # Node a has the owner's key, and was the only one with the unsent changes.
        node = nodes[1] if name in self.expected['unsent'] else nodes[0]
        wait_healthy(node, name)
        mount = node.mount(name, name)
        if name in self.expected['laptop'] and time.time() - self.expected['made'] > AWAY_MAX_S:
            self.written_files_arrive(mount)
        else:
            if name in self.expected['unsent'] + self.expected['laptop']:
                mm.until(f'the last unsent change of {name} arrives', lambda: os.stat(f'{mount}/folder/file 6').st_mode & 0o777 == 0o600)
                self.assertEqual(node.json('conflict', 'list', name)['conflicts'], [])
            self.works(name, mount, tree)
        node.run('scrub', name, '--home', node.home)
        node.umount(mount)

    def written_files_arrive(self, mount):
        """Once the fixture is older than any contract lets a laptop stay away, its files may arrive in a directory found.*."""
        def arrived(path, data):
            return any(pathlib.Path(found).read_bytes() == data for found in glob.glob(f'{mount}/{path}') + glob.glob(f'{mount}/found.*/{path}'))

        mm.until("the laptop's files arrive", lambda: arrived('later/new', trees.pages('later', 3)) and
                 arrived('changed', trees.pages('changed again', 35)))


class Release01(Stored, unittest.TestCase):
    release, local_formats, cell_formats = '0.1', {1}, {2}


class Release02(Stored, unittest.TestCase):
    release, local_formats, cell_formats = '0.2', {1, 3}, {2, 3, 4}

    def test_backups(self):
        machine = self.machines.add('a')
        self.unpack('backups')
        for name, key in (('backup', ()), ('encrypted', ('--key', f'{self.top}/key'))):
            with self.subTest(name):
                machine.run('backup', 'verify', f'{self.top}/{name}', *key)
                machine.run('backup', 'restore', f'{self.top}/{name}', f'{self.top}/restored-{name}', *key)
                self.holds(f'{self.top}/restored-{name}', 'changed')


class Release03(Release02):
    release = '0.3'

    def test_storage(self):
        nodes = [self.machines.add(name) for name in 'abc']
        for node in nodes:
            storage.attach_disk(node)
        self.unpack('storage')
        self.assertLessEqual({5, 6}, self.formats())
        self.assertTrue(glob.glob(f'{self.top}/*/disk/chunks/*/*'))
        renew(self.top)
        with storage.object_store(self.machines) as server:
            storage.settle(self.top, server)
            self.assertTrue(server.objects)
            for node in nodes:
                node.up()
            checks = {**dict.fromkeys(storage.CHUNKED, self.chunks), 'versions': self.versions, 'jobs': self.queue, 'cached': self.cache}
            for name, check in checks.items():
                with self.subTest(volume=name):
                    wait_healthy(nodes[0], name)
                    mount = nodes[0].mount(name, name)
                    check(nodes[0], pathlib.Path(mount))
                    nodes[0].run('scrub', name, '--home', nodes[0].home)
                    nodes[0].umount(mount)

    def chunks(self, _, mount):
        self.assertTrue((mount / 'image').read_bytes() == storage.PATCHED)
        self.assertTrue((mount / '.snapshots/before/image').read_bytes() == storage.IMAGE)

    def versions(self, _, mount):
        self.assertTrue(sorted(path.read_bytes() for path in mount.glob('image*')) == storage.VERSIONS)

    def queue(self, node, mount):
        (waiting,) = os.listdir(mount / 'queue/waiting')
        with storage.worker(node, f'{mount}/queue'):
            node.run('job', 'wait', f'{mount}/queue', waiting)
        self.assertEqual(sorted(path.read_text() for path in mount.glob('queue/*/*/result/out/word')), ['earlier\n', 'later\n'])

    def cache(self, node, mount):
        (cache,) = node.json('cache', 'list')['caches']
        self.assertGreaterEqual(cache['used_bytes'], len(storage.IMAGE))
        self.assertTrue((mount / 'image').read_bytes() == storage.IMAGE)
        (draft,) = cache['unpublished']
        node.run('cache', 'recover', draft['id'], f'{self.top}/recovered', '--home', node.home)
        self.assertEqual(pathlib.Path(self.top, 'recovered').read_bytes(), storage.DRAFT)


class Release04(Release03):
    release = '0.4'

    def test_safeguards(self):
        *self.nodes, self.client, self.restricted = (self.machines.add(name) for name in 'abxy')
        self.unpack('safeguards')
        self.assertIn(safeguards.FORMAT_SHARED_CHUNKS, self.formats())
        renew(self.top)
        with storage.object_store(self.machines) as self.server:
            storage.settle(self.top, self.server)
            for node in self.nodes:
                node.up()
            node = self.nodes[0]
            checks = {'resumed': self.journal, 'rebooted': self.untrusted_journal, 'overtaken': self.kept_changes, 'forked': self.quarantine,
                      'shared': self.shared_chunks, 'encrypted': self.encrypted_objects, 'granted': self.grants}
            for name, check in checks.items():
                with self.subTest(volume=name):
                    wait_healthy(node, name)
                    mount = node.mount(name, name)
                    check(pathlib.Path(mount))
                    node.run('scrub', name, '--home', node.home)
                    node.umount(mount)

    def unsent(self, volume):
        listed = json.loads(self.client.run('unsent', 'list', '--json', '--home', self.client.home, code=None))['unsent']
        return [one['id'] for one in listed if one['volume'] == volume]

    def recovers(self, volume, present):
        """The volume keeps its `present` contents, and the unsent ones can be extracted."""
        mount = self.client.mount(volume, f'client-{volume}')
        self.assertTrue(pathlib.Path(mount, 'file').read_bytes() == present)
        mm.until('the changes are kept', lambda: glob.glob(f'{self.client.home}/unsent/{volume}.*.kept'))
        (kept,) = self.unsent(volume)
        self.client.run('unsent', 'recover', kept, f'{self.top}/{kept}', '--home', self.client.home)
        self.assertTrue(pathlib.Path(self.top, kept, 'files/file').read_bytes() == safeguards.UNSENT)
        self.client.run('umount', mount, '--home', self.client.home, code=None)

    def journal(self, mount):
        safeguards.undo_reboot(*glob.glob(f'{self.client.home}/unsent/resumed.*.journal'))
        self.assertEqual(len(self.unsent('resumed')), 1)
        resumed = self.client.mount('resumed', 'client-resumed')
        self.assertTrue(pathlib.Path(resumed, 'file').read_bytes() == safeguards.UNSENT)
        self.client.umount(resumed)
        self.assertTrue((mount / 'file').read_bytes() == safeguards.UNSENT)
        self.assertEqual(self.unsent('resumed'), [])

    def untrusted_journal(self, _):
        self.recovers('rebooted', safeguards.SYNCED)

    def kept_changes(self, _):
        self.recovers('overtaken', safeguards.THEIRS)

    def quarantine(self, mount):
        node, kept = self.nodes[1], f'{self.top}/quarantined'
        self.assertEqual(os.listdir(mount), ['alone'])
        (entry,) = (one for one in node.json('quarantine', 'list')['entries'] if one['volume'] == 'forked')
        node.run('quarantine', 'mount', entry['id'], kept, '--home', node.home)
        try:
            self.holds(kept, 'filled')
        finally:
            node.run('umount', kept, '--home', node.home)

    def shared_chunks(self, mount):
        self.assertTrue((mount / 'image').read_bytes() == storage.IMAGE)
        (mount / 'image').unlink()
        self.assertTrue((mount / 'copy').read_bytes() == storage.IMAGE)

    def encrypted_objects(self, mount):
        node, stored = self.nodes[0], b''.join(self.server.objects.values())
        self.assertTrue(len(stored) > len(safeguards.CONFIDENTIAL) and b'confidential' not in stored)
        self.assertEqual(node.json('volume', 'show', 'encrypted')['chunks']['s3_bytes'], len(safeguards.CONFIDENTIAL))
        self.assertTrue((mount / 'file').read_bytes() == safeguards.CONFIDENTIAL)
        self.assertEqual(node.run('s3', 'key', 'archive', '--home', node.home), pathlib.Path(self.top, 'archive.key').read_text())

    def grants(self, mount):
        granted = self.restricted.mount('granted', 'restricted')
        self.holds(f'{granted}/readable', 'filled')
        self.assertRaisesRegex(OSError, 'Read-only', os.mkdir, f'{granted}/readable/new')
        self.assertRaises((PermissionError, FileNotFoundError), os.listdir, f'{granted}/secret')
        os.mkdir(f'{granted}/squashed/new')
        self.assertEqual((mount / 'squashed/new').stat().st_uid, 65534)
        self.restricted.umount(granted)


class Release05(Release04):
    release = '0.5'


class Release06(Release04):
    release, cell_formats = '0.6', {2, 3, 4, 8}


class LostSnapshots(unittest.TestCase):
    def run_on_a(self, *words, code=0):
        return self.node.run(*words, '--home', self.node.home, code=code)

    def unreadable(self, volume):
        return [one['name'] for one in self.node.json('snapshot', 'list', volume)['snapshots'] if one.get('unreadable')]

    def await_advice(self, code):
        """Returns the first words of its command."""
        def advised():
            step = json.loads(self.node.run('doctor', '--json', self.node.home, code=None))['next']
            return step and step['code'] == code and step['commands'][0]['argv'][1:5]
        return mm.until(f'doctor advises {code}', advised)

    def test_they_are_reported_and_repaired_where_a_replica_has_them(self):
        machines = self.enterContext(mm.Machines())
        self.node, _ = nodes = [machines.add(name) for name in 'ab']
        mm.run('tar', '-x', '-f', f'{HERE}/fixtures/0.4/lost-snapshots.tar.xz', '-C', machines.top)
        renew(machines.top)
        for node in nodes:
            node.up()
        for volume in ('lost', 'repairable'):
            mm.until('the loss is shown', lambda: '3 snapshots are UNREADABLE' in self.run_on_a('volume', 'show', volume, code=None))
        self.give_up()
        self.repair()

    def give_up(self):
        self.assertEqual(self.unreadable('lost'), lost_snapshots.LOST)
        self.assertEqual(self.run_on_a('snapshot', 'list', 'lost').count('UNREADABLE'), 3)
        self.assertEqual(self.run_on_a('scrub', 'lost', code=4).count('snapshots are unreadable, 3 in all'), 2)
        self.await_advice('delete-snapshots')
        for name in lost_snapshots.LOST:
            self.run_on_a('snapshot', 'delete', 'lost', name)
        wait_healthy(self.node, 'lost')

    def repair(self):
        self.run_on_a('volume', 'move', 'repairable', 'b')
        self.assertEqual(self.unreadable('repairable'), lost_snapshots.LOST)
        advice = self.await_advice('move-primary')
        self.assertRaisesRegex(RuntimeError, 'lacks snapshots that a has', self.run_on_a, 'volume', 'move', 'repairable', 'b', '--from', 'a')
        self.run_on_a(*advice)
        self.run_on_a(*self.await_advice('scrub')[:2], code=4)
        wait_healthy(self.node, 'repairable')
        self.run_on_a('volume', 'move', 'repairable', 'b')
        mount = self.node.mount('repairable', 'mount')
        self.assertTrue({path.name: (path / 'file').read_bytes() for path in pathlib.Path(mount, '.snapshots').iterdir()} == lost_snapshots.SNAPSHOTS)
        self.node.umount(mount)


class Complete(unittest.TestCase):
    def test_each_release_is_tested(self):
        self.assertEqual({case.release for case in (Release01, Release02, Release03, Release04, Release05, Release06)}, set(releases.COMMITS))

    def test_meson_runs_each_class(self):
        classes = {name for name, one in globals().items() if isinstance(one, type) and issubclass(one, unittest.TestCase)}
        self.assertLessEqual(classes, set(re.findall(r"'(\w+)'", pathlib.Path(HERE, 'meson.build').read_text())))


def main():
    if mm.why_not():
        print(f'skipped: {mm.why_not()}')
        sys.exit(77)
    os.environ['PACTFS_WAYS'] = 'kept'
    os.umask(0o022)  # as when the fixtures were made
    mm.main(warnings='ignore')


if __name__ == '__main__':
    main()
