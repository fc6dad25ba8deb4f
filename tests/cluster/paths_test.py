#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A mount's path to its node is very slow, or drops large packets without telling."""
import fcntl
import heapq
import itertools
import os
import select
import struct
import sys
import threading
import time
import unittest

from harness import machines as mm
from harness import site

TUNSETIFF, IFF_TAP, IFF_NO_PI = 0x400454ca, 0x2, 0x1000


class Path(threading.Thread):
    """Takes the place of a machine's cable. It passes frames of up to `largest` bytes, each after `delay_s`."""

    def __init__(self, machine):
        super().__init__()
        self.delay_s, self.largest, self.dropped, self.ends = 0, 1 << 16, 0, False
        switch = machine.machines.switch
        mm.run('ip', '-n', machine.space, 'link', 'del', 'eth0')
        self.taps = [self.tap(machine.space, 'eth0'), self.tap(switch, machine.port)]
        mm.run('ip', '-n', machine.space, 'address', 'add', machine.address + '/24', 'dev', 'eth0')
        mm.run('ip', '-n', switch, 'link', 'set', machine.port, 'master', 'bridge')
        self.start()

    @staticmethod
    def tap(space, name):
        fd, draft = os.open('/dev/net/tun', os.O_RDWR), f'pf{os.getpid()}'
        fcntl.ioctl(fd, TUNSETIFF, struct.pack('16sH22x', draft.encode(), IFF_TAP | IFF_NO_PI))
        mm.run('ip', 'link', 'set', draft, 'netns', space)
        mm.run('ip', '-n', space, 'link', 'set', draft, 'name', name, 'up')
        return fd

    def run(self):
        due, order = [], itertools.count()
        while not self.ends:
            for fd in select.select(self.taps, [], [], 0.005 if due else 0.1)[0]:
                frame = os.read(fd, 1 << 16)
                if len(frame) > self.largest:
                    self.dropped += 1
                else:
                    heapq.heappush(due, (time.monotonic() + self.delay_s, next(order), self.taps[1 - self.taps.index(fd)], frame))
            while due and due[0][0] <= time.monotonic():
                os.write(*heapq.heappop(due)[2:])

    def close(self):
        self.ends = True
        self.join()
        for fd in self.taps:
            os.close(fd)


class Paths(unittest.TestCase):
    def setUp(self):
        self.machines = mm.Machines()
        self.addCleanup(self.machines.close)
        self.machines.__enter__()
        self.node, self.laptop = self.machines.add('node'), self.machines.add('laptop')
        self.path = Path(self.laptop)
        self.addCleanup(self.path.close)
        self.node.init()
        self.laptop.join(self.node, '--client')
        self.node.run('volume', 'create', 'v', 'replicas=1', '--home', self.node.home)
        self.here, self.there = self.laptop.mount('v', 'here'), self.node.mount('v', 'there')

    def test_reconnects_over_a_round_trip_of_seconds(self):
        """Longer than each of the fixed timeouts: of TCP's handshake, of that of TLS, and of an acknowledgement."""
        site.write(f'{self.here}/file', b'')
        with open(f'{self.here}/file', 'wb', 0) as file:
            self.node.kill()
            self.path.delay_s = 1.75
            self.node.up()
            with self.laptop.popen('sh', '-c', 'printf text | dd conv=fsync status=none', stdout=file) as writer:
                try:
                    self.assertEqual(writer.wait(3 * mm.TIMEOUT), 0)
                finally:
                    self.path.delay_s = 0
        self.assertEqual(site.read(f'{self.there}/file'), b'text')

    def test_writes_through_a_black_hole(self):
        data = os.urandom(1 << 20)
        self.path.largest = 1400
        site.write(f'{self.here}/file', data)
        self.assertEqual(site.read(f'{self.there}/file'), data)
        self.assertTrue(self.path.dropped)

    def test_a_black_hole_that_drops_the_handshake(self):
        """The least MTU of IPv6, as some VPNs have. The node's part of the TLS handshake is one larger packet."""
        data = os.urandom(1 << 18)
        self.path.largest = 1280 + 14
        site.write(f'{self.here}/file', data)
        self.assertEqual(site.read(f'{self.there}/file'), data)

    def test_writes_through_an_interface_that_drops(self):
        """The other end of a veth pair has the smaller MTU, as a container's often has. TCP then counts no retransmission."""
        data, box = os.urandom(1 << 20), self.machines.add('box')
        box.join(self.node, '--client')
        where = box.mount('v', 'box-v')
        mm.run('ip', '-n', box.space, 'link', 'set', 'eth0', 'gso_max_segs', '1')
        mm.run('ip', '-n', self.machines.switch, 'link', 'set', box.port, 'mtu', '1400')
        site.write(f'{where}/file', data)
        self.assertEqual(site.read(f'{self.there}/file'), data)

    def test_reads_through_a_black_hole(self):
        data = os.urandom(1 << 20)
        site.write(f'{self.there}/file', data)
        self.path.largest = 1400
        self.assertEqual(site.read(f'{self.here}/file'), data)
        self.assertTrue(self.path.dropped)


if __name__ == '__main__':
    missing = mm.why_not() or (not os.path.exists('/dev/net/tun') and 'there is no /dev/net/tun')
    if missing:
        print(missing)
        sys.exit(77)
    mm.main()
