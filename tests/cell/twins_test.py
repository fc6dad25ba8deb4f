#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A volume of three nodes on two mounts, whose kernels and agents keep what they may: what one changes the other sees at once."""
import os
import signal
import subprocess
import sys
import threading
import time

from harness import cell
from harness.cell import PACTFS, Mounting

TWINS = os.path.join(os.path.dirname(os.path.abspath(__file__)), '..', 'tools', 'twins.py')
SOAK = int(os.environ.get('PACTFS_SOAK') or 0)


class Twins(Mounting):
    def setUp(self):
        super().setUp()
        self.cell_of(3)
        self.volume('v')
        for node in (self.nodes[0], self.nodes[2]):
            self.mount(node)

    def test_twins(self):
        """The state of both is compared in every round; histories of four processes on both are linearisable."""
        dirs = [mount.where for mount in self.mounts]
        rounds = str(10000 * SOAK or 600)
        done = subprocess.run([sys.executable, TWINS, *dirs, rounds], stdout=subprocess.PIPE, text=True, timeout=14400, check=False)
        print(done.stdout.splitlines()[-1], end=' ')
        self.assertEqual(done.returncode, 0, done.stdout)
        for workload in ('register', 'list'):
            history = os.path.join(self.top, workload)
            subprocess.run([PACTFS, 'record', '--workload', workload, '--operations', '20000' if SOAK else '1500', '--output', history, *dirs],
                           check=True, timeout=1200, stderr=subprocess.DEVNULL)
            done = subprocess.run([PACTFS, 'check', history], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=600,
                                  check=False)
            self.assertEqual(done.returncode, 0, done.stdout)

    def test_stopped(self):
        """A client that stands still with all it keeps: others wait no longer than for a failover, and it shows nothing old."""
        here, there = self.mounts
        path = os.path.join(here.where, 'file')
        with open(path, 'wb') as file:
            file.write(b'old')
        fd = os.open(os.path.join(there.where, 'file'), os.O_RDONLY)
        self.addCleanup(os.close, fd)
        self.assertEqual((os.fstat(fd).st_size, os.pread(fd, 100, 0)), (3, b'old'))
        there.process.send_signal(signal.SIGSTOP)
        self.addCleanup(there.process.send_signal, signal.SIGCONT)
        began = time.monotonic()
        with open(path, 'wb') as file:
            file.write(b'newer')
        took = time.monotonic() - began
        print(f'waited {took:.2f} s', end=' ')
        self.assertLess(took, 6)
        seen = []
        looks = threading.Thread(target=lambda: seen.append((os.fstat(fd).st_size, os.pread(fd, 100, 0))))
        looks.start()
        looks.join(0.2)  # what the kernel still kept would be here by now
        there.process.send_signal(signal.SIGCONT)
        looks.join(30)
        self.assertEqual(seen, [(5, b'newer')])

    def removes_alone(self, name):
        """One machine removes what another has made. Does it need the primary for each file?"""
        here, there = (os.path.join(mount.where, name) for mount in self.mounts)
        os.mkdir(here)
        for i in range(30):
            with open(os.path.join(here, f'f{i}'), 'wb'):
                pass
        names = os.listdir(there)

        def known():
            """What was fought over gets no lease for a moment."""
            before = self.mounts[1].status()['requests']
            for name in names:
                os.stat(os.path.join(there, name))
            return self.mounts[1].status()['requests'] == before
        self.wait_for('leases on all', known)
        os.unlink(os.path.join(there, names[0]))
        removes = threading.Thread(target=lambda: [os.unlink(os.path.join(there, name)) for name in names[1:]])
        self.nodes[1].process.send_signal(signal.SIGSTOP)
        try:
            removes.start()
            removes.join(0.4)
            return not removes.is_alive()
        finally:
            self.nodes[1].process.send_signal(signal.SIGCONT)
            removes.join()
            self.assertEqual(os.listdir(here), [])

    def test_removed(self):
        """With the first file that a machine removes come leases on the next ones: while they last, no other is waited for."""
        self.move('v', 2)
        self.assertTrue(any(self.removes_alone(f'd{i}') for i in range(5)))


class Renewed(Mounting):
    """cache = write-through+update"""

    def setUp(self):
        super().setUp()
        self.cell_of(3)
        self.volume('v', 'cache = write-through+update\n')
        for node in self.nodes:
            self.mount(node)

    @staticmethod
    def look(mount):
        names = sorted(os.listdir(os.path.join(mount.where, 'd')))
        with open(os.path.join(mount.where, 'd', 'file'), 'rb') as file:
            return names, os.fstat(file.fileno()).st_size, file.read()

    def test_renewed(self):
        """What two machines have looked at, and a third one changes, is there when they look again: nobody is asked. When nobody looks, it is not
        asked for again and again."""
        here, *others = self.mounts
        os.mkdir(os.path.join(here.where, 'd'))
        with open(os.path.join(here.where, 'd', 'file'), 'wb') as file:
            file.write(b'old')
        for mount in others:
            self.assertEqual(self.look(mount), (['file'], 3, b'old'))
        with open(os.path.join(here.where, 'd', 'file'), 'r+b') as file:
            file.write(b'newer')
        with open(os.path.join(here.where, 'd', 'second'), 'wb'):
            pass
        for mount in others:
            self.wait_for('both to be asked for', lambda m=mount: m.status()['renewed'] >= 2 and m.status()['in_flight'] == 0)
            before = mount.status()['requests']
            self.assertEqual(self.look(mount), (['file', 'second'], 5, b'newer'))
            self.assertEqual(mount.status()['requests'], before)
        time_of = os.path.join(here.where, 'd', 'file')
        before = others[0].status()['requests']
        for i in range(50):
            os.utime(time_of, (i, i))
        self.assertLess(others[0].status()['requests'], before + 20)


if __name__ == '__main__':
    cell.main(verbosity=2)
