#!/usr/bin/python3
# SPDX-License-Identifier: MIT
"""The controller's calls and the gRPC server, against the error codes of the CSI specification."""
import os
import signal
import socket
import stat
import struct
from concurrent.futures import ThreadPoolExecutor

import client
import driver
import harness
from client import GIB, MIB, capability, pairs
from harness import processes, site, until

UNKNOWN = 'none:' + '0' * 32
ACL = struct.pack('<I' + 'HHi' * 5, 2, 1, 7, -1, 2, 5, 1234, 4, 5, -1, 16, 5, -1, 32, 0, -1)


def name_of(volume):
    return volume.partition(':')[0]


def fill(top):
    """One of each thing that a copy can get wrong."""
    os.makedirs(f'{top}/a/b')
    site.write(f'{top}/a/large', os.urandom(3 * MIB + 17))
    with open(f'{top}/sparse', 'wb') as file:
        file.seek(300 * MIB)
        file.write(b'island')
        file.truncate(900 * MIB)
    for number in range(300):
        os.mknod(f'{top}/a/b/{number}')
    os.mknod(os.fsencode(top) + b'/\xff name')
    os.link(f'{top}/a/large', f'{top}/link')
    os.symlink('a/large', f'{top}/symlink')
    os.mkfifo(f'{top}/fifo')
    os.mknod(f'{top}/device', stat.S_IFCHR | 0o600, os.makedev(1, 3))
    os.chown(f'{top}/symlink', 5, 6, follow_symlinks=False)
    for path, mode in ((f'{top}/a/large', 0o6751), (f'{top}/a', 0o2770), (top, 0o1775)):
        os.chown(path, 1000, 2000)
        os.chmod(path, mode)
        os.setxattr(path, 'user.note', b'\0' + os.fsencode(os.path.basename(path)))
    os.setxattr(f'{top}/a', 'system.posix_acl_default', ACL)
    os.utime(f'{top}/a/b', ns=(1, 2))


def describe(path):
    st = os.lstat(path)
    facts = [st.st_mode, st.st_uid, st.st_gid, st.st_nlink, st.st_mtime_ns, st.st_rdev,
             {name: os.getxattr(path, name, follow_symlinks=False) for name in os.listxattr(path, follow_symlinks=False)}]
    if stat.S_ISDIR(st.st_mode):
        return facts, {name: describe(f'{path}/{name}') for name in os.listdir(path)}
    if stat.S_ISREG(st.st_mode):
        with open(path, 'rb') as file:
            data = os.lseek(file.fileno(), 0, os.SEEK_DATA) if st.st_size else 0
            return facts, st.st_size, data, hash(os.pread(file.fileno(), 4 * MIB, data))
    return facts, os.readlink(path) if stat.S_ISLNK(st.st_mode) else None


class Controller(driver.Case):
    def listed(self, method, request=None):
        """The IDs and the next token."""
        answer = self.controller.call(method, request)
        return [row[1].text(2) for row in answer.all(1)], answer.text(2)

    def test_identity(self):
        for side in (self.controller, self.node):
            self.assertEqual(side.call('GetPluginInfo').text(1), 'csi.pactfs.org')
            self.assertEqual(side.call('Probe')[1].number(1), 1)
            service, expansion = side.call('GetPluginCapabilities').all(1)
            self.assertEqual((service[1].number(1), expansion[2].number(1)), (1, 1))
        self.assertEqual({row[1].number(1) for row in self.controller.call('ControllerGetCapabilities').all(1)}, {1, 3, 5, 6, 7, 9, 11, 12})
        for method in ('GetCapacity', 'ControllerPublishVolume', 'NodeGetInfo'):
            with self.refused('UNIMPLEMENTED'):
                self.controller.call(method)

    def test_bad_requests_change_nothing(self):
        before = self.volumes().keys()
        good = {1: 'bad', 3: capability()}
        for code, says, method, request in [
                ('INVALID_ARGUMENT', 'name', 'CreateVolume', {3: capability()}),
                ('INVALID_ARGUMENT', '128', 'CreateVolume', {**good, 1: 'x' * 129}),
                ('INVALID_ARGUMENT', 'volume_capabilities', 'CreateVolume', {1: 'bad'}),
                ('INVALID_ARGUMENT', 'block', 'CreateVolume', {**good, 3: [capability(), {1: {}, 3: {1: 1}}]}),
                ('INVALID_ARGUMENT', 'access mode', 'CreateVolume', {**good, 3: capability(mode=0)}),
                ('INVALID_ARGUMENT', 'ext4', 'CreateVolume', {**good, 3: capability(fs_type='ext4')}),
                ('INVALID_ARGUMENT', "'suid'", 'CreateVolume', {**good, 3: capability('ro,suid')}),
                ('INVALID_ARGUMENT', 'replicas', 'CreateVolume', {**good, 4: pairs({'replcas': '2'})}),
                ('INVALID_ARGUMENT', 'many', 'CreateVolume', {**good, 4: pairs({'replicas': 'many'})}),
                ('INVALID_ARGUMENT', '', 'CreateVolume', {**good, 4: pairs({'replicas': '2\nguests = read'})}),
                ('INVALID_ARGUMENT', 'size', 'CreateVolume', {**good, 4: pairs({'size': '1G'})}),
                ('INVALID_ARGUMENT', 'local', 'CreateVolume', {**good, 4: pairs({'preset': 'local'})}),
                ('INVALID_ARGUMENT', 'key', 'CreateVolume', {**good, 4: pairs({'preset': 'bft'})}),
                ('INVALID_ARGUMENT', 'negative', 'CreateVolume', {**good, 2: {1: -1}}),
                ('INVALID_ARGUMENT', 'octal', 'CreateVolume', {**good, 4: pairs({'mode': '0778'})}),
                ('INVALID_ARGUMENT', 'number', 'CreateVolume', {**good, 4: pairs({'uid': '-1'})}),
                ('INVALID_ARGUMENT', 'pvc/name', 'CreateVolume', {**good, 4: pairs({'csi.storage.k8s.io/pvc/name': 'a\nb'})}),
                ('INVALID_ARGUMENT', 'directory', 'CreateVolume', {**good, 6: {2: {1: 'v/dir'}}}),
                ('NOT_FOUND', '', 'CreateVolume', {**good, 6: {2: {1: UNKNOWN}}}),
                ('OUT_OF_RANGE', '64 MiB', 'CreateVolume', {**good, 2: {2: MIB}}),
                ('OUT_OF_RANGE', '', 'CreateVolume', {**good, 2: {1: (1 << 63) - 1}}),
                ('RESOURCE_EXHAUSTED', '5 replicas', 'CreateVolume', {**good, 4: pairs({'replicas': '5'})}),
                ('NOT_FOUND', '', 'CreateVolume', {**good, 6: {1: {1: 'what'}}}),
                ('NOT_FOUND', '', 'CreateVolume', {**good, 6: {1: {1: '0' * 32 + '@gone'}}}),
                ('INVALID_ARGUMENT', 'volume_id', 'DeleteVolume', {}),
                ('INVALID_ARGUMENT', 'volume_id', 'ValidateVolumeCapabilities', {3: capability()}),
                ('INVALID_ARGUMENT', 'volume_capabilities', 'ValidateVolumeCapabilities', {1: UNKNOWN}),
                ('NOT_FOUND', '', 'ValidateVolumeCapabilities', {1: UNKNOWN, 3: capability()}),
                ('NOT_FOUND', '', 'ControllerGetVolume', {1: 'a/../b'}),
                ('INVALID_ARGUMENT', 'volume_id', 'ControllerExpandVolume', {2: {1: GIB}}),
                ('INVALID_ARGUMENT', 'capacity_range', 'ControllerExpandVolume', {1: UNKNOWN}),
                ('NOT_FOUND', '', 'ControllerExpandVolume', {1: UNKNOWN, 2: {1: GIB}}),
                ('INVALID_ARGUMENT', 'name', 'CreateSnapshot', {1: UNKNOWN}),
                ('INVALID_ARGUMENT', 'volume_id', 'CreateSnapshot', {2: 'name'}),
                ('INVALID_ARGUMENT', 'colour', 'CreateSnapshot', {1: UNKNOWN, 2: 'name', 4: pairs({'colour': 'red'})}),
                ('INVALID_ARGUMENT', 'directory', 'CreateSnapshot', {1: 'v/dir', 2: 'name'}),
                ('NOT_FOUND', '', 'CreateSnapshot', {1: UNKNOWN, 2: 'name'}),
                ('INVALID_ARGUMENT', 'snapshot_id', 'DeleteSnapshot', {}),
                ('ABORTED', 'token', 'ListVolumes', {2: 'nonsense'}),
                ('ABORTED', 'token', 'ListSnapshots', {2: '7'}),
                ('INVALID_ARGUMENT', 'negative', 'ListVolumes', {1: -1})]:
            with self.subTest(method=method, request=request), self.refused(code, says):
                self.controller.call(method, request)
        for method in ('DeleteVolume', 'DeleteSnapshot'):
            for absent in (UNKNOWN, 'none', 'ü ?', '0' * 32 + '@gone'):
                self.controller.call(method, {1: absent})
        self.assertEqual(self.volumes().keys(), before)

    def test_life_of_a_claim(self):
        parameters = {'failover': '2s', 'csi.storage.k8s.io/pvc/name': 'data', 'preset': 'strong', 'replicas': '2',
                      'csi.storage.k8s.io/pvc/namespace': 'shop'}
        volume = self.controller.create('pvc-1', 10**9, parameters)
        self.assertRegex(self.volumes()[name_of(volume)]['contract'], r'(?s)failover = 2s.*size = 954M|size = 954M.*failover = 2s')
        self.assertEqual(self.controller.create('pvc-1', 10**9, dict(reversed(parameters.items()))), volume)
        with self.refused('ALREADY_EXISTS', 'size'):
            self.controller.create('pvc-1', 2 * GIB, parameters)
        with self.refused('ALREADY_EXISTS', 'parameters'):
            self.controller.create('pvc-1', 10**9)
        for size, result in ((2 * GIB, 2 * GIB), (2 * GIB, 2 * GIB), (GIB, 2 * GIB)):
            self.assertEqual(self.controller.expand(volume, size), result)
        until('it is healthy', lambda: not self.controller.call('ControllerGetVolume', {1: volume})[2][2].number(1))
        self.assertEqual(self.controller.call('ControllerGetVolume', {1: volume})[1].number(1), 2 * GIB)

        def validate(how, given=None):
            return self.controller.call('ValidateVolumeCapabilities', {1: volume, 3: how, 4: pairs(given)})
        self.assertEqual(validate(capability(), parameters)[1][2][3].number(1), client.MANY_WRITERS)
        for answer in (validate({1: {}, 3: {1: 1}}), validate(capability(), {'replicas': '3'})):
            self.assertEqual(answer.all(1), [])
            self.assertTrue(answer.text(2))

        self.controller.delete(volume)
        labels = self.volumes()[name_of(volume)]['labels']
        self.assertEqual((labels['csi.pactfs.org/namespace'], labels['csi.pactfs.org/claim'], labels.get('pactfs.org/purge')), ('shop', 'data', None))
        self.assertNotIn(volume, self.listed('ListVolumes')[0])
        with self.refused('NOT_FOUND'):
            self.controller.call('ControllerGetVolume', {1: volume})
        namesake = self.controller.create('pvc-1')
        self.assertEqual(name_of(namesake), name_of(volume))
        self.controller.delete(volume)
        with self.refused('FAILED_PRECONDITION', 'Retain'):
            self.controller.delete(name_of(namesake))
        self.assertIn(namesake, self.listed('ListVolumes')[0])

    def test_a_missing_replica_is_abnormal(self):
        volume = self.controller.create('three', parameters={'replicas': '3'})
        condition = self.controller.call('ControllerGetVolume', {1: volume})[2][2]
        self.assertEqual(condition.number(1), 1)
        self.assertIn('2 of 3', condition.text(2))
        whole = self.controller.create('two', parameters={'replicas': '2'})

        def abnormal():
            return {row[1].text(2): row[2][2].number(1) for row in self.controller.call('ListVolumes').all(1)}
        until('the list shows the other as healthy', lambda: not abnormal()[whole])
        self.assertEqual(abnormal()[volume], 1)

    def test_names_and_pages(self):
        self.admin.run('volume', 'create', 'mine')
        names = ['mine', 'x' * 127 + 'a', 'x' * 127 + 'b', '.ü /:@\t"', '-']
        volumes = site.together(lambda name: self.controller.create(name, 1), names)
        self.assertEqual(len({name_of(volume) for volume in volumes} - {'mine'}), len(names))
        self.assertLessEqual(max(map(len, volumes)), 128)
        everything, token = self.listed('ListVolumes')
        self.assertEqual((set(volumes) - set(everything), token), (set(), ''))
        first, token = self.listed('ListVolumes', {1: 2})
        if first[0] in volumes:
            self.controller.delete(first[0])
        self.assertEqual(first + self.listed('ListVolumes', {2: token})[0], everything)

    def test_snapshots_outlive_their_claim(self):
        volume, other = self.controller.create('source'), self.controller.create('other')
        top = self.mount(volume)
        fill(top)
        expected = describe(top)
        one = self.controller.snapshot(volume, 'one')
        self.assertEqual(self.controller.snapshot(volume, 'one'), one)
        with self.refused('ALREADY_EXISTS'):
            self.controller.snapshot(other, 'one')
        site.write(f'{top}/link', b'later')
        two = self.controller.snapshot(volume, 'ü' * 64)
        self.assertLessEqual(len(two), 128)
        for change in (lambda: os.rmdir(f'{top}/.snapshots/{one.partition("@")[2]}'), lambda: os.mkdir(f'{top}/.snapshots/more')):
            self.assertRaises(PermissionError, change)
        self.node.unpublish(volume, top)
        self.node.unstage(volume, self.path('pod-staging'))
        self.controller.delete(volume)
        self.controller.delete(volume)
        self.assertNotIn(volume, self.listed('ListVolumes')[0])
        with self.refused('NOT_FOUND'):
            self.mount(volume)

        first, token = self.listed('ListSnapshots', {1: 1, 3: volume})
        self.assertEqual(sorted(first + self.listed('ListSnapshots', {2: token, 3: volume})[0]), sorted([one, two]))
        self.assertLessEqual({one, two}, set(self.listed('ListSnapshots')[0]))
        for nothing in ({3: other}, {3: UNKNOWN}, {4: 'none'}, {4: one + 'x'}, {3: other, 4: one}):
            self.assertEqual(self.listed('ListSnapshots', nothing), ([], ''))
        row, = self.controller.call('ListSnapshots', {4: one}).all(1)
        self.assertEqual((row[1].number(1), row[1].text(3), row[1].number(5)), (GIB, volume, 1))
        self.assertGreater(row[1][4].number(1), 10**9)

        for name, parameters in (('copy', {}), ('chunks', {'preset': 'large', 'replicas': '2'})):
            copy = self.controller.create(name, parameters=parameters, snapshot=one)
            self.assertEqual(describe(self.mount(copy, name)), expected)
            site.write(self.path(f'{name}/new'), b'writable')
            self.assertEqual(self.controller.create(name, parameters=parameters, snapshot=one), copy)
            self.assertEqual(site.read(self.path(f'{name}/new')), b'writable')
        with self.refused('ALREADY_EXISTS', 'source'):
            self.controller.create('copy', snapshot=two)
        for snapshot, is_gone in ((one, False), (one, False), (two, True), (two, True)):
            self.controller.call('DeleteSnapshot', {1: snapshot})
            self.assertEqual(bool(self.volumes()[name_of(volume)]['deleted']), is_gone)

    def snapshot_size(self, volume, name):
        taken = self.controller.call('CreateSnapshot', {1: volume, 2: name})[1]
        self.assertEqual(self.controller.call('ListSnapshots', {4: taken.text(2)})[1][1].number(1), taken.number(1))
        return taken.text(2), taken.number(1)

    def test_a_snapshot_is_no_larger_than_the_request(self):
        volume = self.controller.create('decimal', 10 * MIB)
        self.assertEqual(self.snapshot_size(volume, 'small')[1], 10 * MIB)
        self.controller.expand(volume, 10**9)
        self.assertEqual(self.snapshot_size(volume, 'expanded')[1], 10**9)
        self.admin.run('volume', 'label', name_of(volume), 'csi.pactfs.org/requested-')  # as release 0.4 made it
        self.assertEqual(self.snapshot_size(volume, 'old')[1], 953 * MIB + 1)

    def test_copies_of_shared_chunks_fit(self):
        large = {'preset': 'large', 'replicas': '2'}
        volume = self.controller.create('sharing', 64 * MIB, large)
        top, data = self.mount(volume), os.urandom(MIB) * 16
        site.write(f'{top}/0', data)
        until('it is in chunks', lambda: self.admin.json('volume', 'show', name_of(volume))['chunks']['bytes'] >= len(data))
        processes.run('sh', '-ec', f'cd {top}; for n in 1 2 3 4; do cp 0 $n; done; sync *')
        snapshot, size = self.snapshot_size(volume, 'sharing')
        self.assertTrue(80 * MIB < size < 88 * MIB, size)
        for name, copy in (('restored', self.controller.create('unshared', size, large, snapshot=snapshot)),
                           ('cloned', self.controller.create('unshared clone', 64 * MIB, large, source=volume))):
            self.assertEqual(site.read(self.mount(copy, name) + '/4'), data)

    def test_clones_and_the_root_directory(self):
        owned = {'uid': '1000', 'gid': '2000', 'mode': '2770'}
        volume = self.controller.create('original', parameters=owned)
        top = self.mount(volume)
        self.assertEqual(describe(top)[0][:3], [stat.S_IFDIR | 0o2770, 1000, 2000])
        with self.refused('ALREADY_EXISTS', 'parameters'):
            self.controller.create('original', parameters={**owned, 'uid': '1'})
        os.chmod(top, 0o700)
        site.write(f'{top}/file', b'before')
        processes.run('sync', f'{top}/file')
        expected = describe(top)
        clone = self.controller.create('clone', parameters=owned, source=volume)
        site.write(f'{top}/file', b'after')
        self.assertEqual(self.controller.create('clone', parameters=owned, source=volume), clone)
        self.assertEqual(describe(self.mount(clone, 'clone')), expected)
        self.assertEqual(os.listdir(f'{top}/.snapshots'), [])
        with self.refused('ALREADY_EXISTS', 'source'):
            self.controller.create('clone', parameters=owned)

    def test_a_full_claim_names_its_snapshots(self):
        volume = self.controller.create('nightly', 64 * MIB)
        top, data = self.mount(volume), os.urandom(MIB) * 36

        def overwrite():
            with open(os.open(f'{top}/db', os.O_WRONLY | os.O_CREAT), 'wb') as file:
                file.write(data)
                os.fsync(file.fileno())
        overwrite()
        self.assertIsNone(self.node.statistics(volume, top)[2])
        self.controller.snapshot(volume, 'night')
        self.assertRaisesRegex(OSError, 'No space', overwrite)
        self.assertRegex(self.node.statistics(volume, top)[2], r'held by .*snapshots \(')

    def test_the_order_of_access_modes(self):
        modes = [capability(mode=client.MANY_READERS), capability()]
        volume = self.controller.call('CreateVolume', {1: 'modes', 3: modes})[1].text(2)
        staging = self.node.stage(volume, self.path('staging'))
        for name, read_only in (('writer', False), ('reader', True)):
            target = self.node.publish(volume, staging, self.path(name), mode=client.MANY_READERS, read_only=read_only)
            self.assertEqual(os.access(target, os.W_OK), not read_only)

    def test_liveness_probes(self):
        for service in ('controller', 'node', 'mounter'):
            self.admin.run('csi', service, '--probe', '--endpoint', self.site.path('run', service))
            self.assertIn('does not answer', self.admin.run('csi', service, '--probe', '--endpoint', self.site.path('none'), code=1).stderr)
        self.nodes[0].run('kubernetes', 'alive')
        self.host.run('kubernetes', 'alive', code=1)

    def test_a_copy_is_never_handed_out_half_done(self):
        volume = self.controller.create('big')
        data = os.urandom(MIB) * 80
        site.write(self.mount(volume) + '/data', data)
        snapshot = self.controller.snapshot(volume, 'big')
        with self.refused('OUT_OF_RANGE', 'larger'):
            self.controller.create('half', 64 * MIB, snapshot=snapshot)

        def state():
            rows = [row for name, row in self.volumes().items() if name.startswith('half-') and not row['deleted']]
            return rows and rows[0]['labels'].get('csi.pactfs.org/state') and rows[0]
        self.assertFalse(state())

        def catch_copying():
            """The worker runs only in short steps, so it cannot finish unseen."""
            processes.signal_all([worker], signal.SIGCONT)
            processes.text_of(f'/proc/{worker}/smaps')
            processes.signal_all([worker], signal.SIGSTOP)
            return state()
        with ThreadPoolExecutor() as pool:
            until('no worker is left', lambda: not self.workers('controller'))
            first = pool.submit(self.controller.create, 'half', snapshot=snapshot)
            worker, = until('the worker runs', lambda: self.workers('controller'))
            half = until('it copies', catch_copying)
            self.assertEqual(half['labels']['csi.pactfs.org/state'], 'copying')
            with self.refused('ABORTED', 'under way'):
                self.controller.create('half', snapshot=snapshot)
            with self.refused('ABORTED'):
                self.controller.call('DeleteSnapshot', {1: snapshot})
            with self.refused('NOT_FOUND', 'unfinished'):
                self.mount(half['name'], 'half')
            self.controller.create('meanwhile')
            self.restart('controller')
            self.assertTrue(processes.wait_gone(worker))
            self.assertRaises(client.Refused, first.result)
        copy = self.controller.create('half', snapshot=snapshot)
        self.assertNotIn(half['uuid'], copy)
        self.assertEqual(site.read(self.mount(copy, 'copy') + '/data'), data)

    def test_limits_of_the_server(self):
        def padded(size):
            return client.encode({15: b'x' * (size - 4)})
        probe = '/csi.v1.Identity/Probe'
        self.assertEqual(len(padded(65536)), 65536)
        self.controller.raw(probe, padded(65536))
        for data in (padded(65537), padded(3 * MIB)):
            with self.refused('RESOURCE_EXHAUSTED', '64 KiB'):
                self.controller.raw(probe, data)
        with self.refused('RESOURCE_EXHAUSTED', 'headers'):
            self.controller.raw(probe, b'', metadata=[('padding', 'x' * 9000)])
        with self.refused('INTERNAL', 'decoded'):
            self.controller.raw(probe, b'\x0a\x7f')
        with self.refused('UNIMPLEMENTED', 'compressed'):
            self.controller.raw(probe, padded(9000), compression=client.grpc.Compression.Gzip)
        with self.controller.connect() as channel:
            calls = [channel.unary_unary('/csi.v1.Controller/ControllerGetVolume').future(client.encode({1: UNKNOWN})) for _ in range(150)]
            self.assertEqual({call.code().name for call in calls}, {'NOT_FOUND'})
        idle = [socket.socket(socket.AF_UNIX) for _ in range(80)]
        for peer in idle:
            self.addCleanup(peer.close)
            peer.connect(self.controller.path)
        idle[-1].sendall(b'GET / HTTP/1.1\r\nHost: localhost\r\n\r\n')
        self.controller.call('Probe')
        self.assertLess(len(os.listdir(f'/proc/{self.running["controller"].pid}/fd')), 64 + 10)

    def test_command_line(self):
        with open(self.site.path('file'), 'w', encoding='utf-8') as file:
            file.write('kept')
        for code, says, words in [(2, '--endpoint', ['controller']),
                                  (2, 'Unix socket', ['controller', '--endpoint', 'relative.sock']),
                                  (2, 'controller', ['controler', '--endpoint', self.site.path('s')]),
                                  (2, '--cgroups', ['node', '--endpoint', self.site.path('s'), '--cgroups', self.site.top]),
                                  (1, 'no cgroup', ['mounter', '--endpoint', self.site.path('s'), '--cgroups', self.site.top]),
                                  (1, 'not a socket', ['controller', '--endpoint', self.site.path('file')]),
                                  (1, 'another process', ['controller', '--endpoint', self.controller.path])]:
            self.assertIn(says, self.admin.run('csi', *words, code=code).stderr)
        self.assertEqual(site.read(self.site.path('file')), b'kept')
        self.assertEqual(self.running['controller'].end(signal.SIGTERM), 0)
        self.assertFalse(os.path.exists(self.controller.path))
        self.start('controller')


class FullDisk(driver.Case):
    node_count, disk_size = 1, '600m'

    def test_only_deleted_claims_give_way(self):
        one = {'replicas': '2', 'min-replicas': '1'}
        ordinary = self.controller.create('ordinary', parameters=one)
        restored, old, newer, kept = (self.controller.create(name, parameters={**one, 'purge': 'when-full'}) for name in ('restored', 'old', 'newer', 'kept'))
        site.write(self.mount(old, 'old') + '/data', os.urandom(MIB) * 260)
        self.node.unpublish(old, self.path('old'))
        self.node.unstage(old, self.path('old-staging'))
        self.controller.delete(restored)
        self.admin.run('volume', 'restore', name_of(restored))
        self.admin.run('volume', 'delete', name_of(restored), '--yes')
        for volume in (ordinary, old, newer):
            self.controller.delete(volume)
        site.write(self.mount(kept) + '/data', b'there is room')
        self.assertEqual(len(self.volumes()), 5)
        home = self.nodes[0].home
        room = os.statvfs(home)
        processes.run('fallocate', '-l', str(room.f_bavail * room.f_frsize - 40 * MIB), f'{home}/other data')
        until('the older claim is purged', lambda: name_of(old) not in self.volumes())
        until('its space is free', lambda: os.statvfs(home).f_bavail * room.f_frsize > 260 * MIB)
        self.assertEqual(self.volumes().keys(), set(map(name_of, (ordinary, restored, newer, kept))))


if __name__ == '__main__':
    harness.main()
