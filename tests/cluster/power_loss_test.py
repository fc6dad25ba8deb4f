#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Nodes, clients and hoards lose power: their disks lose the page cache, and they boot again. On ext4, and on XFS where that is installed.

A ledger has every write whose fsync has returned. With PACTFS_SOAK=1 each test has 15 power cuts.
"""
import fcntl
import os
import shutil
import struct
import sys
import unittest
import uuid

from harness import machines as mm
from harness import site

CUTS = 15 if os.environ.get('PACTFS_SOAK') else 3
FS_IOC_SHUTDOWN, NOLOGFLUSH = 0x8004587d, 2


class Ext4(unittest.TestCase):
    mkfs = 'mkfs.ext4'

    def setUp(self):
        if not shutil.which(self.mkfs):
            self.skipTest(f'needs {self.mkfs}')
        self.machines = mm.Machines()
        self.addCleanup(self.machines.close)
        self.machines.__enter__()
        self.node, self.desk, self.laptop = (self.add(name) for name in ('node', 'desk', 'laptop'))
        self.node.init()
        for client in self.desk, self.laptop:
            client.join(self.node, '--client')
        self.ledger = {}

    def add(self, name):
        machine = self.machines.add(name)
        with open(f'{machine.folder}.disk', 'wb') as image:
            image.truncate(1 << 30)
        mm.run(self.mkfs, '-q', image.name)
        self.power_on(machine)
        return machine

    def power_on(self, machine):
        mm.run('mount', '-o', 'loop', f'{machine.folder}.disk', machine.folder)
        boot_id = f'{machine.folder}.boot'
        site.write(boot_id, f'{uuid.uuid4()}\n'.encode())
        machine.boot_id = boot_id

    def mount(self, machine):
        """Under the machine's own boot ID. Returns the directory."""
        mm.run('mount', '--bind', machine.boot_id, '/proc/sys/kernel/random/boot_id')
        try:
            return machine.mount('v', f'{machine.name}-v')
        finally:
            mm.run('umount', '/proc/sys/kernel/random/boot_id')

    def power_off(self, machine, *mounts):
        pids = [int(pid) for pid in mm.run('ip', 'netns', 'pids', machine.space).split()]
        machine.stop(pids)
        machine.cut()
        disk = os.open(machine.folder, os.O_RDONLY)
        fcntl.ioctl(disk, FS_IOC_SHUTDOWN, struct.pack('I', NOLOGFLUSH))
        os.close(disk)
        machine.stopped = []
        if machine.pid:
            machine.kill()
        mm.kill_all(pids)
        for where in mounts:
            mm.run('umount', '-i', '-l', where)
        mm.run('umount', machine.folder)

    def await_session_on_disk(self, machine):
        """The mount syncs its journal in a thread, which ends with that."""
        def syncs():
            return any(mm.text_of(f'/proc/{pid}/task/{task}/comm').startswith('pactfs-journal') for pid in machine.agents() for task in os.listdir(f'/proc/{pid}/task'))
        mm.until('the journal is synced', lambda: not syncs())

    def save(self, where):
        """Into a new directory."""
        folder = str(len(self.ledger))
        os.mkdir(f'{where}/{folder}')
        for size in 10, 5000, 300000:
            data = os.urandom(size)
            site.write(f'{where}/{folder}/{size}', data)
            self.ledger[f'{folder}/{size}'] = data

    def check(self, where):
        for name, data in self.ledger.items():
            self.assertEqual(site.read(f'{where}/{name}'), data, name)

    def cut_node(self):
        self.power_off(self.node)
        self.power_on(self.node)
        self.node.heal_network()
        self.node.up()

    def hoard(self):
        return self.laptop.json('hoard', 'list')['taken'][0]

    def test_client(self):
        """The grace period outlasts the test's patience, so a read fails if it waits for the session from before the reboot."""
        self.node.run('volume', 'create', 'v', 'replicas=1', 'grace=5m', '--home', self.node.home)
        desk, laptop = self.mount(self.desk), self.mount(self.laptop)
        for cut in range(CUTS):
            self.save(laptop)
            if cut % 3 == 2:
                self.cut_node()
            else:
                self.await_session_on_disk(self.laptop)
                self.power_off(self.laptop, laptop)
                self.power_on(self.laptop)
                self.laptop.heal_network()
                self.mount(self.laptop)
            self.check(desk)

    def test_hoard(self):
        self.node.run('volume', 'create', 'v', '--contract', 'offline', 'replicas=1', 'failover=1s', '--home', self.node.home)
        desk, laptop = self.mount(self.desk), self.mount(self.laptop)
        self.laptop.run('hoard', 'create', 'v', '--home', self.laptop.home)
        for cut in range(CUTS):
            mm.until('the hoard is complete and connected', lambda: self.hoard()['safe'] and self.hoard()['state'] == 'together')
            self.save(laptop)
            if cut % 3 == 2:
                self.cut_node()
            else:
                self.power_off(self.laptop, laptop)
                self.power_on(self.laptop)
                self.check(self.mount(self.laptop))  # without a network
                self.laptop.heal_network()
            self.check(desk)


class Xfs(Ext4):
    mkfs = 'mkfs.xfs'


if __name__ == '__main__':
    missing = mm.why_not()
    if missing:
        print(missing)
        sys.exit(77)
    mm.main()
