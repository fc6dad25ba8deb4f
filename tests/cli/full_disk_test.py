#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Other data fills the disk of one node of three: writes go on, every node's status says so, and the replica catches up later."""
import os
import subprocess
import time

import join_test
from harness import until, volume

MIB = 1 << 20


class FullDisk(join_test.TwoNodes):
    def setUp(self):
        if os.geteuid() != 0:
            self.skipTest('needs root, to mount a small disk')
        super().setUp()
        self.good(*self.join_words('c'))
        self.disk = os.path.join(self.top, 'c', 'volumes')
        os.makedirs(self.disk, exist_ok=True)
        subprocess.run(['mount', '-t', 'tmpfs', '-o', 'size=256m,mode=700', 'none', self.disk], check=True)
        self.good('volume', 'create', 'work', '--home', self.first)
        os.mkdir(self.mount)
        self.good('mount', 'work', self.mount, '--home', self.first)
        self.addCleanup(self.run_pactfs, 'umount', self.mount, '--home', self.first)

    def wait_for_status(self, words):
        end = time.monotonic() + volume.TIMEOUT
        for name in 'abc':
            while words not in (said := self.good('status', '--home', os.path.join(self.top, name))):
                self.assertLess(time.monotonic(), end, said)
                time.sleep(0.1)  # lint: sleep-ok other processes are looked at until they are ready

    def test_writes_go_on(self):
        ballast = os.path.join(self.disk, 'ballast')
        with open(ballast, 'wb') as file:
            space = os.statvfs(self.disk)
            os.posix_fallocate(file.fileno(), 0, space.f_bavail * space.f_frsize - MIB)
        with open(os.path.join(self.mount, 'data'), 'wb', buffering=0) as file:
            for _ in range(40):
                file.write(os.urandom(MIB))
                os.fsync(file.fileno())
        self.wait_for_status('DISK FULL on c')
        until("doctor's advice", lambda: 'applies deletions only when' in self.run_pactfs('doctor', self.first, '--json').stdout)
        os.unlink(ballast)
        self.wait_for_status('healthy')


if __name__ == '__main__':
    volume.main()
