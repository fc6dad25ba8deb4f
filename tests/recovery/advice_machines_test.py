#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Doctor's advice about machines, homes, disks and local volumes ends its findings."""
import glob
import os
import shutil
import socket

import harness
from harness import advice, site, until
from harness.processes import run, text_of
from health_test import spoil


def put(node, name, data=b'synced'):
    where = node.mount('v')
    site.write(f'{where}/{name}', data)
    node.umount(where)


def restart(node, offset=None):
    node.down()
    node.env = site.shifted_clock(offset) if offset else {}
    node.up()


class Nodes(advice.Case):
    def test_a_node_that_does_not_run(self):
        node, = self.cell(1, disk='1g')
        node.create('v', 'replicas=1')
        node.down()
        with advice.ends(node, 'node-stopped', 'cell-down') as doctor:
            doctor.follow('start-node')

        node.pause()
        self.assertIn('did not answer in time', node.run('status', code=1).stderr)  # 3 would say that nothing runs
        with advice.ends(node, 'node-hangs') as doctor:
            doctor.advises('wait', 'restart its process')
            node.kill()
            doctor.follow('start-node')

        node.down()
        with socket.create_server(('127.0.0.1', int(node.address.split(':')[1]))) as other, advice.ends(node, 'port-taken') as doctor:
            doctor.advises('free-port', f'port {other.getsockname()[1]}')
            other.close()

        run('mount', '-o', 'remount,ro', node.home)
        with advice.ends(node, 'disk-read-only') as doctor:
            doctor.advises('repair-disk', 'writable')
            run('mount', '-o', 'remount,rw', node.home)

        store, = glob.glob(f'{glob.escape(node.home)}/volumes/*/store')
        run('mount', '--bind', '-o', 'ro', store, store)
        node.up()
        with advice.ends(node, 'replica-failed') as doctor:
            doctor.advises('repair-replica', 'cannot be written')
            run('umount', store)
        node.wait_healthy('v')

    def test_a_new_address(self):
        run('ip', 'address', 'add', '192.0.2.1/32', 'dev', 'lo')
        node = self.machine('n1', host='192.0.2.1').init()
        desk = self.machine('desk').join(node, role='administrator')
        node.down()
        run('ip', 'address', 'del', '192.0.2.1/32', 'dev', 'lo')
        with advice.ends(node, 'address-changed') as doctor:
            doctor.follow('new-address', ADDRESS=node.address.replace('192.0.2.1', '127.0.0.1'))
        with advice.ends(desk, 'address-unknown', paths=(desk.home, node.home)) as doctor:
            doctor.follow('tell-address')

    def test_a_partitioned_demo(self):
        console, demo = self.machine('console'), self.path('demo')
        console.run('demo', '--dir', demo, '--mount', self.path('mount'))
        console.run('demo', 'cut', '1', '--dir', demo)
        with advice.ends(console, 'partitioned', paths=[f'{demo}/alpha']) as doctor:
            doctor.follow('reconnect')

    def test_clocks(self):
        node, = self.cell(1)
        restart(node, '+30h')
        console = self.machine('console')
        with advice.ends(console, 'clock', 'time-jumped', paths=[node.home]) as doctor:
            doctor.advises('set-clock', 'n1')
            doctor.notes('Check the clock')
            restart(node)

    def test_certificates(self):
        node, = self.cell(1)
        desk = self.machine('desk').join(node, role='administrator')
        restart(node, '+300d')
        desk.env = node.env
        with advice.ends(desk, 'certificate-ends') as doctor:
            doctor.follow('renew-certificate')

        site.write(f'{desk.home}/tls/admin.crt', b'garbage')
        with advice.ends(desk, 'certificate-unreadable', paths=(desk.home, node.home)) as doctor:
            doctor.advises('join-again')
            shutil.rmtree(desk.home)
            desk.join(node, role='administrator')

        node.down()
        backup = site.read(f'{node.home}/tls/node.crt')
        site.write(f'{node.home}/tls/node.crt', b'garbage')
        with advice.ends(node, 'certificate-unreadable', 'node-stopped') as doctor:
            doctor.advises('restore-certificate', 'tls/node.crt')
            site.write(f'{node.home}/tls/node.crt', backup)
            doctor.follow('start-node')


class Homes(advice.Case):
    def copy_of(self, node):
        copy = self.machine('copy')
        node.down()
        run('cp', '-a', '--sparse=always', node.home, copy.home)
        node.up()
        return copy

    def salvage(self, doctor, says, **options):
        """Returns the names of the files."""
        where = self.path('salvaged')
        doctor.follow('salvage', says, DIR=where, **options)
        names = sorted(os.listdir(where))
        doctor.machine.run('umount', where)
        return names

    def wipe(self, home):
        shutil.rmtree(home)
        os.mkdir(home)

    def test_copies(self):
        node, = self.cell(1)
        node.create('v', 'replicas=1')
        copy = self.copy_of(node)
        homes = node.home, copy.home
        put(node, 'first')
        node.down()
        copy.up()
        with advice.ends(node, 'old-home', paths=homes) as doctor:
            doctor.follow('stop-old-home')
            doctor.follow('start-node')
        self.assertEqual((node.is_running(), copy.is_running()), (True, False))

        node.down()
        copy.up()
        put(copy, 'second')
        with advice.ends(copy, 'home-diverged', 'home-copy', paths=homes) as doctor:
            doctor.notes('do not start it')
            self.assertEqual(self.salvage(doctor, 'delete that home'), ['first'])
            self.wipe(node.home)

    def test_remains(self):
        node, = self.cell(1)
        node.create('v', 'replicas=1')
        put(node, 'file')
        node.down()
        site.write(f'{node.home}/cell.json', b'garbage')
        with advice.ends(node, 'home-damaged', 'cell-down') as doctor:
            self.assertEqual(self.salvage(doctor, 'copy its files out'), ['file'])
            self.wipe(node.home)
            node.init()

    def test_a_removed_node(self):
        n1, n2 = self.cell(2)
        n2.expect_exit()
        n1.run('leave', 'n2', '--yes')
        until('it has stopped', lambda: not n2.is_running())
        with advice.ends(n2, 'home-removed') as doctor:
            doctor.advises('join-again')
            self.wipe(n2.home)
            n2.join(n1)

    def test_data_disks(self):
        node, = self.cell(1, disk='1g')
        first, second = self.disk('first'), self.path('second')
        os.mkdir(second)
        node.run('disk', 'add', first)
        run('mount', '-t', 'tmpfs', 'cover', first)
        with advice.ends(node, 'disk') as doctor:
            doctor.advises('repair-disk', 'Mount or repair')
            run('umount', first)

        run('mount', '--bind', first, second)
        run('umount', '-l', first)
        with advice.ends(node, 'disk-orphaned', 'disk', paths=(node.home, second)) as doctor:
            doctor.follow('adopt-disk')

        copy = self.copy_of(node)
        node.create('v', 'replicas=1', 'data=chunks')
        put(node, 'file', bytes(range(256)) * 100000)
        node.down()
        copy.up()
        with advice.ends(copy, 'disk-ahead') as doctor:
            doctor.follow('adopt-disk', otherwise=True)

        run('umount', '-l', second)
        with advice.ends(copy, 'disk') as doctor:
            doctor.follow('remove-disk', otherwise=True)


class LocalVolumes(advice.Case):
    def test_stopped_and_damaged(self):
        local, where = self.machine('local', disk='1g'), self.path('mount')
        local.up('--mount', where, '--nosuid', '--noexec')
        site.write(f'{where}/bad', os.urandom(5000) + b'MARKER' + os.urandom(5000))
        local.down()
        with advice.ends(local, 'volume-stopped') as doctor:
            doctor.follow('start-node')
        self.assertRegex(text_of('/proc/self/mounts'), r'here/mount fuse\S* \S*nosuid\S*noexec')

        self.assertTrue(spoil(local.home, b'MARKER'))
        local.run('scrub', local.home, code=4)
        with advice.ends(local, 'volume-damaged') as doctor:
            lines = doctor.advises('restore-files')
            self.assertIn('/bad', doctor.paste(lines[0]))
            site.write(f'{where}/bad', b'from the backup')
            for line in lines[1:]:
                doctor.paste(line)


class Volumes(advice.Case):
    def test_notices(self):
        node, = self.cell(1)
        node.create('v', 'replicas=1')
        node.run('volume', 'delete', 'v', '--yes')
        with advice.ends(node, 'volume-deleted') as doctor:
            doctor.paste(doctor.notes('undo that with (pactfs .*)')[1])

        where = node.mount('v')
        node.run('quota', 'set', 'v', '--user', 4711, '10M', '--soft', '1M')
        site.write(f'{where}/file', bytes(2 << 20))
        os.chown(f'{where}/file', 4711, 4711)
        with advice.ends(node, 'quota-reached') as doctor:
            self.assertIn('user 4711', doctor.paste(doctor.notes('to see whose: (.*)')[1]))
            os.unlink(f'{where}/file')


if __name__ == '__main__':
    harness.main()
