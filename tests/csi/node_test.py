#!/usr/bin/python3
# SPDX-License-Identifier: MIT
"""The node plugin and the mount service: the CSI specification's error codes, and mounts that outlive both."""
import contextlib
import errno
import glob
import os
import shutil
import signal
import socket
import unittest

import client
import driver
import harness
from client import GIB, capability
from harness import cell, processes, site, supervisor, until
from harness.processes import mounts_below, signal_all, text_of


def own_cgroup():
    """This process's directory in the hierarchy of version 2, if it may create groups there."""
    roots = [line.split()[1] for line in text_of('/proc/self/mounts').splitlines() if line.split()[2] == 'cgroup2']
    paths = [line[3:] for line in text_of('/proc/self/cgroup').splitlines() if line.startswith('0::')]
    return roots[0] + paths[0] if roots and paths and os.access(roots[0] + paths[0], os.W_OK) else None


def remove_cgroup(path):
    def removed():
        with contextlib.suppress(OSError):
            os.rmdir(path)
        return not os.path.exists(path)
    until(f'{path} is empty', removed)


class Node(driver.Case):
    node_count = 3

    def fails(self, numbers, action, *arguments):
        with self.assertRaises(OSError) as caught:
            action(*arguments)
        self.assertIn(caught.exception.errno, numbers)

    def test_registration(self):
        kubelet = client.Client(self.site.path('registry/socket'))
        info = kubelet.raw('/pluginregistration.Registration/GetInfo', b'')
        self.assertEqual([info.text(field) for field in (1, 2, 3, 4)], ['CSIPlugin', 'csi.pactfs.org', self.node.path, '1.0.0'])
        kubelet.raw('/pluginregistration.Registration/NotifyRegistrationStatus', client.encode({1: True}))
        self.assertEqual(self.node.call('NodeGetInfo').text(1), 'worker-1')
        self.assertEqual({row[1].number(1) for row in self.node.call('NodeGetCapabilities').all(1)}, {1, 2, 4})

    def test_bad_requests_mount_nothing(self):
        here, there, how = self.path('staging'), self.path('target'), capability()
        for code, method, request in [
                ('INVALID_ARGUMENT', 'NodeStageVolume', {3: here, 4: how}),
                ('INVALID_ARGUMENT', 'NodeStageVolume', {1: 'v', 4: how}),
                ('INVALID_ARGUMENT', 'NodeStageVolume', {1: 'v', 3: here}),
                ('INVALID_ARGUMENT', 'NodeStageVolume', {1: 'v', 3: 'relative', 4: how}),
                ('INVALID_ARGUMENT', 'NodeStageVolume', {1: 'v', 3: here, 4: capability('allow_root')}),
                ('NOT_FOUND', 'NodeStageVolume', {1: 'none', 3: here, 4: how}),
                ('INVALID_ARGUMENT', 'NodeUnstageVolume', {2: here}),
                ('INVALID_ARGUMENT', 'NodeUnstageVolume', {1: 'v'}),
                ('INVALID_ARGUMENT', 'NodePublishVolume', {3: here, 4: there, 5: how}),
                ('INVALID_ARGUMENT', 'NodePublishVolume', {1: 'v', 5: how}),
                ('INVALID_ARGUMENT', 'NodePublishVolume', {1: 'v', 4: there}),
                ('FAILED_PRECONDITION', 'NodePublishVolume', {1: 'v', 4: there, 5: how}),
                ('NOT_FOUND', 'NodePublishVolume', {1: 'none', 3: here, 4: there, 5: how}),
                ('INVALID_ARGUMENT', 'NodeUnpublishVolume', {2: there}),
                ('INVALID_ARGUMENT', 'NodeUnpublishVolume', {1: 'v'}),
                ('INVALID_ARGUMENT', 'NodeGetVolumeStats', {2: there}),
                ('INVALID_ARGUMENT', 'NodeGetVolumeStats', {1: 'v'}),
                ('NOT_FOUND', 'NodeGetVolumeStats', {1: 'v', 2: 'some/path'}),
                ('NOT_FOUND', 'NodeGetVolumeStats', {1: 'v', 2: self.kubelet}),
                ('FAILED_PRECONDITION', 'NodeUnpublishVolume', {1: 'v', 2: self.kubelet})]:
            with self.subTest(method=method, request=request), self.refused(code):
                self.node.call(method, request)
        self.node.unpublish('v', self.path('never/there'))
        self.node.unstage('v', self.path('never/there'))
        self.assertEqual(os.listdir(self.path('')), [])

    def test_no_pod_gets_other_options_than_it_asked_for(self):
        volume = self.controller.create('options')
        staging, target = self.node.stage(volume, self.path('staging'), 'ro', 'noexec', 'sync'), self.path('pod')
        for says, *flags in (('with ro', 'noexec'), ('with noexec', 'ro'), ('without dirsync', 'ro', 'noexec', 'dirsync')):
            with self.refused('FAILED_PRECONDITION', says):
                self.node.publish(volume, staging, target, *flags)
        self.node.publish(volume, staging, target, 'noexec', 'sync', read_only=True)
        self.node.unpublish(volume, target)
        self.node.unstage(volume, staging)
        with self.refused('FAILED_PRECONDITION', 'without sync'):
            self.node.publish(volume, self.node.stage(volume, staging), target, 'sync')
        self.node.unstage(volume, staging)

    def test_life_of_a_mount(self):
        volume, other = self.controller.create('life'), self.controller.create('other')
        staging = self.path('staging')
        for _ in range(2):
            self.node.stage(volume, staging)
            writer = self.node.publish(volume, staging, self.path('a writer'))
            readers = [self.node.publish(volume, staging, self.path('asked'), read_only=True),
                       self.node.publish(volume, staging, self.path('flag'), 'ro', 'noexec'),
                       self.node.publish(volume, staging, self.path('mode'), mode=client.MANY_READERS)]
        self.assertEqual(mounts_below(os.path.dirname(staging)), [staging, writer, *readers])
        site.write(f'{writer}/file', b'shared')
        for reader in readers:
            self.assertEqual(site.read(f'{reader}/file'), b'shared')
            self.fails([errno.EROFS], os.mkdir, f'{reader}/dir')
        flags = os.ST_NOSUID | os.ST_NODEV | os.ST_NOEXEC
        self.assertEqual([os.statvfs(path).f_flag & flags for path in (writer, readers[1])], [flags & ~os.ST_NOEXEC, flags])
        with self.refused('ALREADY_EXISTS', 'other options'):
            self.node.publish(volume, staging, writer, read_only=True)
        with self.refused('ALREADY_EXISTS'):
            self.node.stage(other, staging)
        with self.refused('FAILED_PRECONDITION'):
            self.node.unpublish(other, writer)
        with self.refused('FAILED_PRECONDITION', 'still published'):
            self.node.unstage(volume, staging)
        self.host.run('umount', staging, code=1)
        total, available, trouble = self.node.statistics(volume, writer)
        self.assertEqual((total, trouble), (GIB, None))
        self.assertTrue(0 < available < total)
        pids = self.host.mount_pids(staging)
        for _ in range(2):
            for target in (writer, *readers):
                self.node.unpublish(volume, target)
            self.node.unstage(volume, staging)
        self.assertEqual((mounts_below(staging), os.listdir(self.path(''))), ([], ['staging']))
        self.assertTrue(pids and all(map(processes.wait_gone, pids)))

    def test_static_volume_and_directory(self):
        self.admin.run('volume', 'create', 'static')
        whole = self.mount('static')
        os.makedirs(f'{whole}/a/b c')
        site.write(self.mount('static/a/b c', 'part') + '/file', b'inside')
        self.assertEqual(site.read(f'{whole}/a/b c/file'), b'inside')
        self.assertIsNone(self.node.statistics('static/a/b c', self.path('part'))[2])
        with self.refused('FAILED_PRECONDITION', 'does not exist'):
            self.mount('static/missing', 'missing')
        self.node.unpublish('static/a/b c', self.path('part'))
        self.node.unstage('static/a/b c', self.path('part-staging'))
        self.assertEqual(mounts_below(os.path.dirname(whole)), [self.path('pod-staging'), whole])

    def test_a_restricted_host_stages_only_what_it_is_granted(self):
        for name in ('granted', 'secret'):
            self.admin.run('volume', 'create', name)
        os.mkdir(self.mount('granted') + '/web')
        host = self.site.machine('restricted')
        host.run('join', self.admin.invite('--client', '--restricted'), host.home, '--name', 'restricted')
        self.admin.run('grant', 'create', 'granted/web', '--machine', 'restricted')
        node = client.Client(self.site.path('run/restricted'))
        self.addCleanup(client.launch(host, node.path, 'node').end, signal.SIGTERM)
        site.write(node.publish('granted/web', node.stage('granted/web', self.path('staging')), self.path('web')) + '/file', b'granted')
        self.assertEqual(site.read(self.path('pod/web/file')), b'granted')
        with self.refused('NOT_FOUND'):
            node.stage('secret', self.path('secret'))

    def test_a_dead_mount_gives_errors_until_publishing_repairs_it(self):
        volume = self.controller.create('dead')
        pod, staging = self.mount(volume), self.path('pod-staging')
        site.write(f'{pod}/file', b'kept')
        for end in (processes.kill_all, lambda pids: signal_all(pids, signal.SIGTERM)):
            pids = self.host.mount_pids(staging)
            end(pids)
            self.assertTrue(pids and all(map(processes.wait_gone, pids)))
            self.fails([errno.ENOTCONN, errno.ECONNABORTED], os.listdir, pod)
            self.assertIn('has ended', self.node.statistics(volume, pod)[2])
            self.running['mounter'].end(signal.SIGKILL)
            if end is processes.kill_all:
                with self.refused('UNAVAILABLE', 'mount service'):
                    self.node.publish(volume, staging, self.path('new'))
                self.assertFalse(os.path.exists(self.path('new')))
            self.start('mounter')
            self.assertEqual(site.read(self.node.publish(volume, staging, pod) + '/file'), b'kept')
            self.assertEqual(sorted(mounts_below(os.path.dirname(pod))), [pod, staging])

    def test_a_hung_mount_delays_no_other(self):
        hung, other = self.controller.create('hung'), self.controller.create('not hung')
        pod = self.mount(hung)
        pid, = self.host.mount_pids(self.path('pod-staging'))
        signal_all([pid], signal.SIGSTOP)
        self.addCleanup(signal_all, [pid], signal.SIGCONT)
        self.assertIn('does not answer', self.node.statistics(hung, pod)[2])
        folder = os.open(f'{self.host.home}/mounts', os.O_PATH)
        self.addCleanup(os.close, folder)
        control, = glob.glob(f'/proc/self/fd/{folder}/*-{pid}.control')
        while True:  # as after many such calls: its socket takes no more connections
            with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM | socket.SOCK_NONBLOCK) as peer:
                if peer.connect_ex(control):
                    break
        self.assertIn('does not answer', self.node.statistics(hung, pod)[2])
        self.assertIsNone(self.node.statistics(other, self.mount(other, 'other'))[2])
        self.node.unpublish(hung, pod)

    def test_unstaging_sends_what_a_dead_mount_has_left(self):
        volume = self.controller.create('unsent', parameters={'cache': 'write-back'})
        pod, staging = self.mount(volume), self.path('pod-staging')
        file = os.open(f'{pod}/file', os.O_CREAT | os.O_WRONLY)
        os.write(file, b'first ')
        for node in self.nodes:
            node.pause()
        try:
            os.write(file, b'and unsent')
            processes.kill_all(self.host.mount_pids(staging))
        finally:
            for node in self.nodes:
                node.resume()
        with contextlib.suppress(OSError):
            os.close(file)
        self.node.unpublish(volume, pod)
        self.node.unstage(volume, staging)
        self.assertEqual(mounts_below(staging), [])
        self.assertEqual(site.read(self.admin.mount(volume.partition(':')[0]) + '/file'), b'first and unsent')

    def test_a_driver_without_the_hosts_processes_mounts_nothing(self):
        volume = self.controller.create('no hostPID')
        alone = client.Client(self.site.path('run/alone'))
        process = client.launch(self.host, alone.path, 'node', wrapper=['unshare', '--pid', '--kill-child'])
        self.addCleanup(process.end, signal.SIGKILL)
        with self.refused('FAILED_PRECONDITION', 'hostPID'):
            alone.stage(volume, self.path('staging'))


@unittest.skipUnless(own_cgroup(), 'needs a writable cgroup hierarchy of version 2')
class Containers(driver.Case):
    """The mount service has a cgroup and a mount namespace of its own, and a program that only this namespace has."""
    node_count = 3

    @classmethod
    def setUpClass(cls):
        cls.cgroup = f'{own_cgroup()}/pactfs-test-{os.getpid()}'
        for name in ('', '/container', '/pactfs-mounts'):
            cls.addClassCleanup(remove_cgroup, cls.cgroup + name)
        os.makedirs(f'{cls.cgroup}/container')
        super().setUpClass()

    def restart_container(self):
        supervisor.release(self.running['mounter'].pid)
        signal_all([self.running['mounter'].pid, *map(int, text_of(f'{self.cgroup}/container/cgroup.procs').split())], signal.SIGKILL)
        self.running['mounter'].wait()
        image, cgroups = self.site.path(f'image-{next(self.site.numbers)}'), self.site.path('cgroups')
        os.makedirs(image)
        os.makedirs(cgroups, exist_ok=True)
        enter = ('echo $$ > "$1/container/cgroup.procs"; mount --bind "$1" "$2"; mount -t tmpfs image "$3"; cp "$4" "$3/pactfs"; shift 4; '
                 'exec "$@"')
        self.start('mounter', '--cgroups', cgroups, program=f'{image}/pactfs',
                   wrapper=['unshare', '--mount', '--propagation', 'unchanged', shutil.which('sh'), '-ec', enter, 'sh', self.cgroup, cgroups,
                            image, harness.PACTFS])
        return f'{image}/pactfs'

    def runs(self, staging):
        """The programs of the mount's process and of its keeper."""
        with contextlib.suppress(OSError):
            status = self.host.mount_status(staging)
            return {os.readlink(f'/proc/{pid}/exe') for pid in (*self.host.mount_pids(staging), status.get('keeper'))}
        return None

    def test_pods_notice_no_restart(self):
        self.restart_container()
        volume = self.controller.create('shared')
        staging = self.node.stage(volume, self.path('staging'))
        pods = [self.node.publish(volume, staging, self.path(f'pod{number}')) for number in range(3)]
        writers = [cell.Writer(f'{pod}/{number}') for number, pod in enumerate(pods)]
        for writer in writers:
            os.mkdir(writer.where)
            writer.start()
            self.addCleanup(writer.ended.set)

        def all_go_on():
            counts = [len(writer.acknowledged) for writer in writers]
            until('all write', lambda: all(len(writer.acknowledged) > count + 3 or writer.errors for writer, count in zip(writers, counts)))
        all_go_on()
        self.nodes[self.volumes()[volume.partition(':')[0]]['view']['primary'] - 1].kill()
        all_go_on()
        for _ in range(2):
            self.restart('node')
            program = self.restart_container()
            until('the new container serves the mount', lambda wanted={program}: self.runs(staging) == wanted)
            all_go_on()
        until('the volume is expanded', lambda: self.attempt(self.controller.expand, volume, 2 * GIB))
        until('pods see the new size', lambda: self.node.statistics(volume, pods[0])[0] == 2 * GIB)
        for writer in writers:
            writer.ended.set()
            writer.join()
            self.assertEqual(writer.errors, [])
        for pod in pods:
            self.node.unpublish(volume, pod)
        self.node.unstage(volume, staging)
        self.assertEqual(mounts_below(staging), [])
        again = self.mount(volume)
        for number, writer in enumerate(writers):
            for name in writer.acknowledged:
                self.assertEqual(text_of(f'{again}/{number}/{name}'), name)

    def attempt(self, action, *arguments):
        """The registry may have lost its leader with the node."""
        try:
            return action(*arguments)
        except client.Refused as error:
            self.assertEqual(error.code, 'UNAVAILABLE', error.text)
            return None


if __name__ == '__main__':
    harness.main()
