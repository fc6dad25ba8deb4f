#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A real kernel is suspended to RAM, paused and reset, in one guest of QEMU. The other nodes and clients run on this machine.

This checks what tests/cluster and the simulator only emulate. The kernel is Linux 5.10, the oldest that PactFS supports.
"""
import json
import re
import subprocess
import unittest

import small_guest
from guest import NoGuest
from harness import case, site
from harness import machines as mm

CLOCKS = 'cut -d " " -f 1 /proc/uptime; date +%s; cat /sys/class/rtc/rtc0/since_epoch'
RTC_AHEAD = 'expr $(cat /sys/class/rtc/rtc0/since_epoch) - $(date +%s)'  # QEMU's RTC follows the host's clock, also in a pause
base = None


class RealMachine(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        machines = mm.Machines(parent='/dev/shm')  # only the guest's page cache matters, and a busy disk stalls the registry
        cls.addClassCleanup(machines.close)
        machines.__enter__()
        cls.nodes, (cls.desk, cls.laptop) = machines.cell(3, 2)
        cls.guest = small_guest.SmallGuest(machines.add('guest'), base)
        cls.addClassCleanup(cls.guest.kill)
        print('Linux', cls.guest.good('uname -r'), end='', flush=True)
        cls.guest.set_clock()
        code = cls.nodes[0].run('invite', '--home', cls.nodes[0].home).split()[0]
        cls.guest.pactfs('join', code, cls.guest.home, '--listen', cls.guest.machine.address, '--name', 'guest', '--no-start')

    def start_node(self):
        """Only for one test, because an emulated processor has little time."""
        self.guest.pactfs('up', self.guest.home)
        self.addCleanup(self.guest.run, f'pactfs down --force {self.guest.home}')
        node = self.nodes[0]
        mm.until('the guest has reached the cell', lambda: all(row['alive'] for row in node.json('node', 'list')['nodes']), 3 * mm.TIMEOUT)

    def create(self, volume, *words):
        self.nodes[0].run('volume', 'create', volume, *words, '--home', self.nodes[0].home)

    def mount_in_guest(self, volume):
        """As at boot."""
        self.guest.good(f'mkdir /mnt/{volume}; mount.pactfs {volume} /mnt/{volume} -o home={self.guest.home},timeout=240')
        self.addCleanup(self.guest.run, f'umount /mnt/{volume}')
        return f'/mnt/{volume}'

    def start(self, name, script):
        """In the guest. Returns a function that gives the script's output once it has ended, and None before."""
        self.guest.good(f'({{ {script}; }} >/run/{name}.new 2>&1; mv /run/{name}.new /run/{name}) </dev/null >/dev/null 2>&1 &')

        def output():
            done = self.guest.run(f'cat /run/{name}')
            return None if done.returncode else [done.stdout]
        return output

    def show_clocks(self, what, before):
        boot, wall, rtc = (float(now) - float(then) for now, then in zip(self.guest.good(CLOCKS).split(), before.split()))
        print(f'across the {what}: boot clock +{boot:.0f} s, wall clock +{wall:.0f} s, RTC +{rtc:.0f} s', flush=True)

    def test_one_save_is_one_version(self):
        """Each child closes its copy of the descriptor when it ends."""
        self.create('saves', 'versions=close', '--on', 'a,b,c')
        where, desk = self.mount_in_guest('saves'), self.desk.mount('saves', 'saves')
        self.guest.good(f'for save in 1 2 3; do for line in 1 2 3 4 5; do /bin/echo $save $line; done >{where}/report; done; sync {where}/report')
        listed = self.desk.run('version', 'list', f'{desk}/report', '--home', self.desk.home)
        self.assertEqual(re.findall(r'^\d+', listed, re.M), ['3', '2', '1'], listed)
        for save in '123':
            self.assertEqual(self.desk.run('version', 'show', f'{desk}/report', save, '--home', self.desk.home),
                             ''.join(f'{save} {line}\n' for line in range(1, 6)))

    def test_a_woken_client_reads_nothing_old(self):
        """The kernel's caches are valid for most of the lease when it wakes, and its network returns only later."""
        self.create('sleep', 'lease=20s', 'page-cache=on', '--on', 'a,b,c')
        where, desk = self.mount_in_guest('sleep'), self.desk.mount('sleep', 'sleep')
        site.write(f'{desk}/file', b'old')
        before, read = self.guest.good(CLOCKS), f'cat {where}/file'
        first = self.start('first', f'for twice in 1 2; do {read} >/dev/null; done; echo deep >/sys/power/mem_sleep; echo mem >/sys/power/state; {read}')
        mm.until('the guest is suspended', lambda: self.guest.state() == 'suspended')
        self.guest.machine.cut()
        self.addCleanup(self.guest.machine.heal_network)
        site.write(f'{desk}/file', b'newer')
        self.guest.monitor('system_wakeup')
        self.show_clocks('suspend', before)
        second = self.start('second', f'{read} & echo $! >/run/reader; wait')
        mm.until('the read ends, or waits for the mount',
                 lambda: second() or 'request_wait' in self.guest.run('cat /proc/$(cat /run/reader)/stack').stdout)
        self.guest.machine.heal_network()
        self.assertEqual(mm.until('the read ends', second), ['newer'])
        print('a program that raced with the mount read:', *mm.until('the first read ends', first), flush=True)

    def serves_in_guest(self, volume):
        status = json.loads(self.guest.run(f'pactfs status --json --home {self.guest.home}').stdout)
        return any(one['name'] == volume and one.get('serves') for one in status['volumes'])

    def test_a_paused_primary_serves_no_other_machine_stale_data(self):
        """When it resumes, neither it nor the laptop can hear of the new view. It commits nothing, and then follows its successor."""
        guest, node = self.guest, self.nodes[0]
        self.start_node()
        self.create('pause', 'failover=20s', '--on', 'guest,a,b')
        node.run('volume', 'move', 'pause', 'guest', '--home', node.home)
        where, desk, laptop = self.mount_in_guest('pause'), self.desk.mount('pause', 'desk-pause'), self.laptop.mount('pause', 'laptop-pause')
        for name in 'cached', 'unread':
            site.write(f'{desk}/{name}', b'old')
        self.assertEqual(site.read(f'{laptop}/cached'), b'old')
        resumed = f'was=$({RTC_AHEAD}); until [ $({RTC_AHEAD}) -gt $((was + 5)) ]; do sleep 0.5; done'
        local = self.start('local', f'{resumed}; cat {where}/unread')
        before = guest.good(CLOCKS)
        guest.monitor('stop')
        isolated = [(other, machine) for other in self.nodes for machine in (guest.machine, self.laptop)]
        for other, machine in isolated:
            other.cut_from(machine)
        try:
            for name in 'cached', 'unread':
                site.write(f'{desk}/{name}', b'new')
            readers = [subprocess.Popen(['cat', f'{laptop}/{name}'], stdout=subprocess.PIPE) for name in ('cached', 'unread')]
            guest.monitor('cont')
            written = self.start('written', f'echo late >{where}/late && sync {where}/late && echo synced')
            self.show_clocks('pause', before)
            mm.until('its lease has run out', lambda: not self.serves_in_guest('pause'))
            self.assertIsNone(written())
        finally:
            guest.monitor('cont')
            for other, machine in isolated:
                other.rejoin(machine)
        print('a program in the paused guest read:', *mm.until('the local read ends', local), flush=True)
        self.assertEqual([reader.communicate(timeout=mm.TIMEOUT)[0] for reader in readers], [b'new', b'new'])
        self.assertEqual(mm.until('the write ends', written), ['synced\n'])
        self.assertEqual(site.read(f'{desk}/late'), b'late\n')
        self.assertEqual(guest.good(f'cat {where}/cached {where}/unread'), 'newnew')

    def test_reset(self):
        """The grace period outlasts the test's patience, so a read fails if it waits for the session from before the reset."""
        guest = self.guest
        self.start_node()
        self.create('shared', 'grace=5m', '--on', 'a,b,c')
        self.create('own', 'replicas=1', '--on', 'guest')
        desk, ledger = self.desk.mount('shared', 'shared'), {}
        for volume in 'own', 'shared':
            ledger[volume] = guest.good(f'cd {self.mount_in_guest(volume)}; mkdir d; for size in 10 5000 300000; do '
                                        'head -c $size /dev/urandom >d/$size && sync d/$size || exit; done; md5sum d/*')
        guest.good('echo unsynced >/mnt/shared/d/more')
        guest.power()
        guest.pactfs('up', guest.home)
        for volume, sums in ledger.items():
            self.assertEqual(guest.good(f'cd {self.mount_in_guest(volume)}; md5sum d/[0-9]*'), sums)
        self.assertEqual(mm.run('sh', '-c', f'cd {desk}; touch d/other; md5sum d/[0-9]*'), ledger['shared'])


if __name__ == '__main__':
    if missing := small_guest.why_not():
        case.skip_all(missing)
    try:
        base = small_guest.prepared()
    except NoGuest as why:
        case.skip_all(why)
    mm.main()
