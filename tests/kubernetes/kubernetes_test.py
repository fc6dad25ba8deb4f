#!/usr/bin/python3
# SPDX-License-Identifier: MIT
"""The shipped manifests and image on a real Kubernetes. `make kubernetes` runs it; the cases are steps of one story, in order.

    kubernetes_test.py IMAGE LOGS [unittest's arguments]

The provisioner, resizer and snapshotter are replaced by containers that only wait. The test makes their calls to the controller,
and their changes of the API with their service account.
"""
import base64
import contextlib
import glob
import json
import os
import pathlib
import re
import shutil
import signal
import sys
import time
import unittest
import urllib.error

import chart
import sandbox
from client import MIB, Client, listens
from cluster import HOST, HOST_ADDRESS, SHELL_IMAGE, Cluster
from harness.processes import PACTFS, run, text_of

HERE = pathlib.Path(__file__).resolve().parent
OURS = '/api/v1/namespaces/pactfs'
DISKS = '/var/lib/disks'
OUTSIDE = '/var/lib/outside'  # the home of a cell that is not in the cluster
NODES = ('pactfs-0', 'pactfs-1', 'pactfs-2')
WRITERS = ('writer-a', 'writer-b', 'writer-c')

# Ends at the first failed call. Each round is printed once it is durable. Descriptors 3 and 4 stay open throughout.
WRITER = '''set -e
cd /data
exec 3>>$0.log 4>>shared.log
round=0
while [ ! -e stop ]; do
    round=$((round + 1))
    echo $round >&3
    echo $0 $round >&4
    echo $0 $round >$0.new
    sync $0.new
    mv $0.new $0.$round
    sync $0.log shared.log .
    [ "$(cat $0.$round)" = "$0 $round" ]
    tail -qn 1 writer-*.log >/dev/null
    echo $round
    usleep 50000
done
'''
cluster = Cluster()


def pods(component):
    return cluster.get(f'{OURS}/pods?labelSelector=app.kubernetes.io/component={component}')['items']


def is_ready(pod):
    return not pod['metadata'].get('deletionTimestamp') and any(
        condition['type'] == 'Ready' and condition['status'] == 'True' for condition in pod['status'].get('conditions', ()))


def wait_ready(component, count=1):
    def all_ready():
        found = pods(component)
        return len(found) == count and all(map(is_ready, found)) and found
    return cluster.wait(f'{count} ready pods of the {component}', all_ready)


def restart(component, count=1):
    cluster.kubectl('-n', 'pactfs', 'delete', 'pods', '-l', f'app.kubernetes.io/component={component}')
    return wait_ready(component, count)


def log_of(pod, container):
    """What the container has printed. The logs of an earlier pod of this name stay for a while."""
    uid, = (one['metadata']['uid'] for one in cluster.get(f'/api/v1/pods?fieldSelector=metadata.name={pod}')['items'])
    return ''.join(line.split(' ', 3)[3] for path in sorted(glob.glob(f'/var/log/pods/*_{uid}/{container}/*.log'))
                   for line in text_of(path).splitlines(keepends=True) if line.endswith('\n'))


def pactfs(*words, pod='pactfs-1'):
    return json.loads(cluster.kubectl('-n', 'pactfs', 'exec', pod, '-c', 'node', '--', 'pactfs', *words, '--json'))


def cell_of(disk):
    return json.loads(text_of(f'{DISKS}/{disk}/home/cell.json'))['cell']


def secret(name, user=None):
    return {key: base64.b64decode(value).decode() for key, value in cluster.get(f'{OURS}/secrets/{name}', user).get('data', {}).items()}


def set_secret(name, **values):
    cluster.kubectl('-n', 'pactfs', 'patch', 'secret', name, '-p', json.dumps({'stringData': values}))


def disk_for(node):
    os.makedirs(f'{DISKS}/{node}')
    here = {'nodeSelectorTerms': [{'matchExpressions': [{'key': 'kubernetes.io/hostname', 'operator': 'In', 'values': [HOST]}]}]}
    return {'apiVersion': 'v1', 'kind': 'PersistentVolume', 'metadata': {'name': node}, 'spec': {
        'capacity': {'storage': '20Gi'}, 'accessModes': ['ReadWriteOnce'], 'local': {'path': f'{DISKS}/{node}'},
        'nodeAffinity': {'required': here}, 'claimRef': {'namespace': 'pactfs', 'name': f'home-{node}'}}}


def controller():
    socket = '/run/controller.sock'  # the real path is too long for a socket's address
    uid = wait_ready('controller')[0]['metadata']['uid']
    pathlib.Path(socket).unlink(missing_ok=True)
    os.symlink(f'/var/lib/kubelet/pods/{uid}/volumes/kubernetes.io~empty-dir/socket/csi.sock', socket)
    cluster.wait("the controller's socket", lambda: listens(socket))
    return Client(socket)


def provision(claim, storage_class, size, snapshot=None):
    """Makes a claim, and does the provisioner's work for it. Returns the volume's name and handle."""
    modes, storage = ['ReadWriteMany'], {'storage': str(size)}
    cluster.create({'apiVersion': 'v1', 'kind': 'PersistentVolumeClaim', 'metadata': {'name': claim},
                    'spec': {'accessModes': modes, 'storageClassName': storage_class, 'resources': {'requests': storage}}})
    uid = cluster.get(f'/api/v1/namespaces/default/persistentvolumeclaims/{claim}', 'pactfs-controller')['metadata']['uid']
    kind = cluster.get(f'/apis/storage.k8s.io/v1/storageclasses/{storage_class}', 'pactfs-controller')
    handle = controller().create(f'pvc-{uid}', size, kind['parameters'], snapshot)
    cluster.request('POST', '/api/v1/persistentvolumes', {'metadata': {'name': claim}, 'spec': {
        'accessModes': modes, 'capacity': storage, 'storageClassName': storage_class,
        'claimRef': {'namespace': 'default', 'name': claim, 'uid': uid},
        'csi': {'driver': kind['provisioner'], 'volumeHandle': handle}}}, 'pactfs-controller')
    return handle.split(':')[0], handle


def application(name, claim, script):
    """An unprivileged pod with the claim at /data. It is not started again."""
    return {'apiVersion': 'v1', 'kind': 'Pod', 'metadata': {'name': name}, 'spec': {
        'restartPolicy': 'Never',
        'securityContext': {'runAsUser': 1000, 'runAsGroup': 1000, 'fsGroup': 2000, 'fsGroupChangePolicy': 'OnRootMismatch'},
        'containers': [{'name': 'main', 'image': SHELL_IMAGE, 'command': ['sh', '-c', script, name],
                        'volumeMounts': [{'name': 'data', 'mountPath': '/data'}]}],
        'volumes': [{'name': 'data', 'persistentVolumeClaim': {'claimName': claim}}]}}


def phase_of(name):
    phase = cluster.get(f'/api/v1/namespaces/default/pods/{name}')['status']['phase']
    assert phase != 'Failed', f'{name} has failed:\n{log_of(name, "main")[-500:]}'
    return phase


def finish(name):
    """The output of an application that ends well. Its pod is gone afterwards."""
    cluster.wait(f'the end of {name}', lambda: phase_of(name) == 'Succeeded')
    output = log_of(name, 'main')
    cluster.kubectl('delete', 'pod', name)
    return output


def wait_unmounted():
    cluster.wait('the unmount', lambda: not sandbox.own_mounts())


def wait_for_rounds():
    """Until every writer has finished twenty more rounds."""
    for name, done in [(name, log_of(name, 'main').count('\n')) for name in WRITERS]:
        cluster.wait(f'the progress of {name}', lambda: phase_of(name) and log_of(name, 'main').count('\n') >= done + 20)


def kill_container(pod, container):
    status = next(one for one in cluster.get(f'{OURS}/pods/{pod}')['status']['containerStatuses'] if one['name'] == container)
    run('ctr', '-n', 'k8s.io', 'tasks', 'kill', '--signal', str(int(signal.SIGKILL)), status['containerID'].split('//')[1])
    cluster.wait(f'a new {container} in {pod}', lambda: any(
        one['name'] == container and one['restartCount'] > status['restartCount'] and one['ready']
        for one in cluster.get(f'{OURS}/pods/{pod}')['status']['containerStatuses']))


class Story(unittest.TestCase):
    cell = volume = handle = rounds = None

    @classmethod
    def setUpClass(cls):
        cls.manifests = chart.render('/var/lib/manifests')
        images = set(re.findall(r'image: (\S+)', cls.manifests['cell'].read_text()))
        cluster.start(IMAGE, [name for name in images if not name.startswith('localhost/pactfs:')])

    def setUp(self):
        self.began = time.monotonic()

    def tearDown(self):
        print(f'{time.monotonic() - self.began:.0f} s ', end='', file=sys.stderr)
        cluster.save_state()
        logs = glob.glob('/var/log/containers-kept/*') + glob.glob('/var/lib/pactfs-csi/home/mounts/*.log')
        for path in logs:
            if path.startswith('/var/lib'):
                shutil.copy(path, '/var/log/mount-' + os.path.basename(path))
        for node in NODES:
            pathlib.Path(f'/var/log/etcd-{node}.log').write_text(text_of(f'{DISKS}/{node}/home/registry/etcd.log'))
        for path in logs:
            self.assertNotRegex(text_of(path), 'invariant broken', path)

    def test_1_one_apply_forms_a_cell(self):
        cluster.create(*map(disk_for, NODES))
        cluster.kubectl('apply', '-f', str(self.manifests['namespace']), '-f', str(self.manifests['cell']))
        wait_ready('cell', 3)
        cluster.wait('three members of the registry', lambda: sum(node['registry'] for node in pactfs('node', 'list')['nodes']) == 3)
        self.assertEqual(sorted(node['name'] for node in pactfs('node', 'list')['nodes']), list(NODES))
        Story.cell, = set(map(cell_of, NODES))
        for component in ('controller', 'plugin', 'mounter'):
            wait_ready(component)
        for pod in cluster.get(f'{OURS}/pods')['items']:
            for status in pod['status']['initContainerStatuses'] + pod['status']['containerStatuses']:
                self.assertEqual(status['restartCount'], 0, log_of(pod['metadata']['name'], status['name']))
        cluster.wait("the driver's registration", lambda: cluster.get(f'/apis/storage.k8s.io/v1/csinodes/{HOST}')['spec']['drivers'])
        self.check_sysctls()

    def check_sysctls(self):
        """A mount raises a sysctl if it can. The comparison at the end misses that on a host where another mount has done so."""
        writable = {}
        for process in glob.glob('/proc/[0-9]*'):
            with contextlib.suppress(OSError):
                if (name := text_of(f'{process}/cmdline')).startswith('/usr/bin/pactfs\0csi'):
                    writable[name] = not os.statvfs(f'{process}/root/proc/sys/fs').f_flag & os.ST_RDONLY
        self.assertEqual(list(writable.values()), [False] * 3, writable)

    def test_2_each_pod_reads_only_its_own_invitation(self):
        allowed = {'default': (), 'pactfs-host': ('client',), 'pactfs-controller': ('client', 'administrator')}
        for user, roles in allowed.items():
            for role in ('client', 'administrator', 'node'):
                if role in roles:
                    cluster.wait(f'an invitation for a {role}', lambda: 'code' in secret(f'pactfs-{role}', user))
                else:
                    self.assertRaisesRegex(urllib.error.HTTPError, '403', secret, f'pactfs-{role}', user)
        self.assertEqual(json.loads(text_of('/var/lib/pactfs-csi/home/cell.json'))['role'], 'client')
        self.assertEqual(glob.glob('/var/lib/pactfs-csi/home/tls/*.key'), ['/var/lib/pactfs-csi/home/tls/client.key'])
        before = secret('pactfs-node')['authority']
        cluster.kubectl('apply', '-f', str(self.manifests['cell']))
        self.assertEqual(secret('pactfs-node')['authority'], before)

    def test_3_three_pods_share_a_volume_through_faults(self):
        Story.volume, Story.handle = provision('shared', 'pactfs', 256 * MIB)
        cluster.create(*(application(name, 'shared', WRITER) for name in WRITERS))
        wait_for_rounds()
        primary, = (one['name'] for one in pactfs('volume', 'show', self.volume)['replicas'] if one['part'] == 'primary')
        kill_container(primary, 'node')
        wait_for_rounds()
        for component in ('plugin', 'mounter', 'controller'):
            restart(component)
            wait_for_rounds()
        mounter = pods('mounter')[0]['metadata']['name']
        cluster.wait('the takeover of the mount', lambda: log_of(mounter, 'mounter').count('is taken over') == 1)
        kill_container(mounter, 'mounter')
        cluster.wait('the second takeover', lambda: log_of(mounter, 'mounter').count('is taken over') == 2)
        wait_for_rounds()
        self.assertEqual(self.size_in_pod(), 256 * MIB)
        controller().expand(self.handle, 512 * MIB)
        cluster.request('PATCH', '/api/v1/persistentvolumes/shared', {'spec': {'capacity': {'storage': '512Mi'}}}, 'pactfs-controller')
        cluster.wait('the new size', lambda: self.size_in_pod() == 512 * MIB)
        cluster.create(application('latecomer', 'shared', 'cat /data/writer-a.1'))
        self.assertEqual(finish('latecomer'), 'writer-a 1\n')
        wait_for_rounds()

    def size_in_pod(self):
        blocks, size = cluster.kubectl('exec', WRITERS[0], '--', 'stat', '-f', '-c', '%b %S', '/data').split()
        return int(blocks) * int(size)

    def test_4_the_cell_survives_new_addresses_of_all_its_pods(self):
        controller().delete(provision('deleted', 'pactfs-retain', 64 * MIB)[1])  # must keep no pod from being ready
        before = {pod['status']['podIP'] for pod in pods('cell')}
        after = {pod['status']['podIP'] for pod in restart('cell', 3)}
        self.assertEqual(before & after, set())
        self.assertEqual(set(map(cell_of, NODES)), {self.cell})
        self.assertEqual([node['alive'] for node in pactfs('node', 'list')['nodes']], [True] * 3)
        wait_for_rounds()

    def test_5_no_call_has_failed_and_no_write_is_lost(self):
        cluster.create(application('stopper', 'shared', 'touch /data/stop'))
        finish('stopper')
        Story.rounds = {}
        for name in WRITERS:
            printed = finish(name).splitlines()
            self.assertEqual(printed, [str(number + 1) for number in range(len(printed))])
            self.rounds[name] = len(printed)
        print(f'{sum(self.rounds.values())} rounds, ', end='', file=sys.stderr)
        self.check_data('shared')
        provision('copy', 'pactfs', 512 * MIB, controller().snapshot(self.handle, 'snapshot-1'))
        self.check_data('copy')

    def check_data(self, claim):
        """Through a new mount, which has nothing in its caches."""
        wait_unmounted()
        cluster.create(application('reader', claim, 'cd /data && grep "" shared.log writer-*'))
        expected = [line for name, count in self.rounds.items() for number in range(1, count + 1)
                    for line in (f'shared.log:{name} {number}', f'{name}.log:{number}', f'{name}.{number}:{name} {number}')]
        self.assertCountEqual(finish('reader').splitlines(), expected)
        wait_unmounted()

    def run_only(self, first, count):
        cluster.request('PATCH', '/apis/apps/v1/namespaces/pactfs/statefulsets/pactfs', {'spec': {'ordinals': {'start': first}, 'replicas': count}})
        cluster.wait(f'{count} pods', lambda: [pod['metadata']['name'] for pod in pods('cell')] == list(NODES[first:first + count]))

    def test_6_an_empty_disk_makes_no_second_cell_even_without_the_secret(self):
        self.run_only(1, 2)  # the node that stops last may have the only current replica
        self.run_only(0, 0)
        shutil.rmtree(f'{DISKS}/pactfs-0/home')
        cluster.request('PATCH', f'{OURS}/secrets/pactfs-node', {'data': None})
        self.run_only(0, 1)
        cluster.wait('pod 0 to wait for the others', lambda: '1 of the 3 pods' in log_of('pactfs-0', 'join'))
        self.run_only(0, 3)
        cluster.wait('the advice', lambda: 'pactfs leave pactfs-0' in log_of('pactfs-0', 'join'))
        self.assertFalse(os.path.exists(f'{DISKS}/pactfs-0/home/cell.json'))
        pactfs('leave', 'pactfs-0', '--yes')
        wait_ready('cell', 3)
        self.assertEqual(set(map(cell_of, NODES)), {self.cell})
        cluster.wait('three replicas', lambda: sorted(
            one['name'] for one in pactfs('volume', 'show', self.volume)['replicas'] if one['part'] in ('primary', 'backup')) == list(NODES))
        self.check_data('shared')

    def test_7_the_disk_of_a_node_that_has_left_is_refused_with_advice(self):
        cluster.create(disk_for('pactfs-3'))
        cluster.kubectl('-n', 'pactfs', 'scale', 'statefulset', 'pactfs', '--replicas=4')
        wait_ready('cell', 4)
        pactfs('leave', 'pactfs-3', '--yes')
        cluster.wait('the node to know it', lambda: os.path.exists(f'{DISKS}/pactfs-3/home/tls/revoked'))
        cluster.kubectl('-n', 'pactfs', 'delete', 'pod', 'pactfs-3')
        cluster.wait('the advice', lambda: cluster.get(f'{OURS}/pods/pactfs-3') and "delete this pod's claim" in log_of('pactfs-3', 'join'))

    def test_8_the_driver_alone_serves_an_existing_cell(self):
        cluster.kubectl('delete', '-f', str(self.manifests['cell']))
        self.assertTrue(cluster.get(f'{OURS}/persistentvolumeclaims')['items'], "the cell's disks")
        cluster.kubectl('delete', '-f', str(self.manifests['namespace']))
        home = OUTSIDE
        run(PACTFS, 'init', home, '--listen', HOST_ADDRESS, '--cell', 'outside')
        cluster.kubectl('apply', '-f', str(self.manifests['namespace']), '-f', str(self.manifests['driver']))
        code = run(PACTFS, 'invite', '--administrator', '--home', home)
        cluster.wait('the hosts to wait', lambda: pods('mounter') and 'no cell yet' in log_of(pods('mounter')[0]['metadata']['name'], 'join'))
        set_secret('pactfs-administrator', code=code)
        wait_ready('controller')
        cluster.wait("the next controller's invitation", lambda: secret('pactfs-administrator').get('code', code) != code)
        restart('controller')
        for component in ('plugin', 'mounter'):
            name = pods(component)[0]['metadata']['name']
            cluster.wait('the refusal of the earlier home', lambda: 'belongs to another cell' in log_of(name, 'join'))
        os.rename('/var/lib/pactfs-csi/home', '/var/lib/pactfs-csi/earlier')
        wait_ready('plugin')
        wait_ready('mounter')
        cluster.create({'apiVersion': 'storage.k8s.io/v1', 'kind': 'StorageClass', 'metadata': {'name': 'pair'},
                        'provisioner': 'csi.pactfs.org', 'parameters': {'replicas': '2'}})
        volume, handle = provision('other', 'pair', 64 * MIB)
        cluster.create(application('visitor', 'other', 'echo hello >/data/greeting && sync /data/greeting'))
        finish('visitor')
        run(PACTFS, 'mount', volume, '/var/lib/outside-mount', '--home', home)
        self.assertEqual(text_of('/var/lib/outside-mount/greeting'), 'hello\n')
        run(PACTFS, 'umount', '/var/lib/outside-mount', '--home', home)
        wait_unmounted()
        controller().delete(handle)

    def test_9_invitations_are_renewed_unless_a_person_wrote_them(self):
        def renew(name):
            old = secret(name)['code']
            set_secret(name, renew='0')
            cluster.wait(f'a new invitation in {name}', lambda: secret(name)['code'] != old)
        renew('pactfs-client')
        standing = secret('pactfs-administrator')
        renew('pactfs-client')
        self.assertEqual(secret('pactfs-administrator'), standing)
        for host in ('second', 'third'):
            run(PACTFS, 'join', secret('pactfs-client')['code'], f'/var/lib/{host}', '--name', host)
        own = run(PACTFS, 'invite', '--client', '--reusable', '--home', OUTSIDE)
        set_secret('pactfs-client', code=own, renew='0')
        for _ in range(2):  # a whole round lies between
            renew('pactfs-administrator')
        self.assertEqual(secret('pactfs-client')['code'], own)


if __name__ == '__main__':
    IMAGE, LOGS = map(os.path.realpath, sys.argv[1:3])
    sys.exit(sandbox.run_tests(LOGS, sys.argv[3:]))
