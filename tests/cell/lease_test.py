#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The key `lease`: the kernel keeps names through a pause, and a new primary waits for them."""
import os
import signal
import subprocess
import time
import unittest

from harness import cell
from harness.cell import Mounting
from page_cache_test import ps, write

PAUSE_S = 1  # more than two fifths of failover


class Lease(Mounting):
    def begin(self, preset, **options):
        self.cell_of(3)
        self.good(self.nodes[0], 'volume-create', name='v', contract=f'preset = {preset}\nfailover = 1s\nlease = 6s\npage-cache = on\n')
        witnesses = [one['node'] for one in self.good(self.nodes[0], 'volume-show', volume='v')['replicas'] if one.get('witness')]
        self.primary = next(node for node in self.nodes[1:] if node.number not in witnesses)
        self.move('v', self.primary.number)
        self.writer, self.reader = self.mount(self.nodes[0]), self.mount(self.nodes[0], **options)
        self.file = os.open(f'{self.writer.where}/file', os.O_WRONLY | os.O_CREAT | os.O_APPEND)
        self.addCleanup(os.close, self.file)
        write(f'{self.writer.where}/file', b'1')
        self.seen = os.open(f'{self.reader.where}/file', os.O_PATH)
        self.addCleanup(os.close, self.seen)

    def is_kept_through_a_pause(self):
        os.stat(f'{self.reader.where}/file')
        before, ended = self.reader.status()['kernel_requests'], time.monotonic() + PAUSE_S
        self.wait_for('the pause is over', lambda: time.monotonic() > ended)
        os.stat(f'{self.reader.where}/file')
        return self.reader.status()['kernel_requests'] == before

    def fail_over(self):
        """The stopped mount answers no recall, and its kernel goes on answering by itself."""
        self.assertEqual(os.fstat(self.seen).st_size, 1)
        self.reader.process.send_signal(signal.SIGSTOP)
        self.primary.end(signal.SIGKILL)
        os.write(self.file, b'2')
        os.fsync(self.file)
        with subprocess.Popen(['stat', '--format=%s', '-'], stdin=self.seen, stdout=subprocess.PIPE) as look:
            try:
                self.wait_for('stat has asked', lambda: look.poll() is not None or b'request_wait_answer' in ps('wchan:40=', look.pid))
            finally:
                self.reader.process.send_signal(signal.SIGCONT)
            self.assertEqual(look.stdout.read(), b'2\n')

    def test_strong(self):
        self.begin('strong')
        self.wait_for('a name outlasts a pause', self.is_kept_through_a_pause)
        self.bad(self.nodes[0], 'volume-set', volume='v', contract='preset = strong\nfailover = 1s\n', says=["'lease' can only be set at creation"])
        self.fail_over()

    @unittest.skipUnless(os.environ.get('PACTFS_SOAK'), 'PACTFS_SOAK=1')
    def test_mirror(self):
        self.begin('mirror')
        self.wait_for('a name outlasts a pause', self.is_kept_through_a_pause)
        self.fail_over()


if __name__ == '__main__':
    cell.main()
