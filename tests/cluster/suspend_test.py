#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A client sleeps through its lease. As in a real suspend, CLOCK_BOOTTIME advances, and neither CLOCK_MONOTONIC nor the kernel's timeouts do."""
import os
import struct
import subprocess
import sys
import unittest

from harness import machines as mm
from harness import site

LEASE_S = 60


class Suspend(unittest.TestCase):
    def setUp(self):
        self.machines = mm.Machines()
        self.addCleanup(self.machines.close)
        self.machines.__enter__()
        library, self.clock = f'{self.machines.top}/clock.so', f'{self.machines.top}/clock'
        mm.run('cc', '-shared', '-fPIC', '-o', library, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../chaos/clock_step.c'))
        site.write(self.clock, bytes(8))
        self.node, self.laptop = self.machines.add('node'), self.machines.add('laptop')
        for machine in self.node, self.laptop:
            machine.variables += [f'LD_PRELOAD={library}', f'CLOCK_STEP_FILE={self.clock}']
        self.node.init()
        self.laptop.join(self.node, '--client')
        self.node.run('volume', 'create', 'v', 'replicas=1', f'lease={LEASE_S}s', '--home', self.node.home)

    def size_of(self, file):
        """A stat that has ended, or that waits for the mount."""
        probe = subprocess.Popen(['stat', '-c', '%s', '-'], stdin=file, stdout=subprocess.PIPE)
        self.addCleanup(probe.stdout.close)
        mm.until('stat ends or waits', lambda: probe.poll() is not None or 'request_wait' in mm.text_of(f'/proc/{probe.pid}/wchan'))
        return probe

    def falls_asleep(self, file):
        """True if the kernel answers without the mount's process, which then stays stopped."""
        os.fstat(file)
        self.laptop.stop(self.laptop.agents())
        probe = self.size_of(file)
        if probe.poll() is not None:
            return True
        self.laptop.go_on()
        probe.wait(mm.TIMEOUT)
        return False

    def test_a_woken_client_serves_nothing_old(self):
        desk, laptop = self.node.mount('v', 'desk'), self.laptop.mount('v', 'here')
        site.write(f'{desk}/file', b'old')
        file = os.open(f'{laptop}/file', os.O_RDONLY)
        self.addCleanup(os.close, file)
        mm.until('the kernel keeps the attributes', lambda: self.falls_asleep(file))
        self.laptop.cut()
        with open(self.clock, 'r+b', 0) as clock:
            clock.write(struct.pack('q', 3 * LEASE_S))
        site.write(f'{desk}/file', b'newer')
        self.laptop.go_on()

        def waiting():
            probe = self.size_of(file)
            return probe if probe.poll() is None else None
        probe = mm.until('the kernel asks again', waiting, LEASE_S / 2)
        self.laptop.heal_network()
        self.assertEqual(probe.communicate(timeout=mm.TIMEOUT)[0], b'5\n')


if __name__ == '__main__':
    if mm.why_not():
        print(mm.why_not())
        sys.exit(77)
    mm.main()
