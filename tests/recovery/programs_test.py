#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A program that one mount executes cannot be overwritten from another."""
import contextlib
import errno
import os
import shutil
import signal
import subprocess

import harness
from harness import site
from harness.processes import signal_all

CAT = shutil.which('cat')


def install(path):
    shutil.copy(CAT, path)
    return path


def open_for_writing(path):
    os.close(os.open(path, os.O_WRONLY))


class Programs(site.Case):
    def begin(self, *contract, nodes=1):
        self.nodes = self.cell(nodes)
        self.node = self.nodes[0]
        self.laptop = self.machine('laptop').join(self.node, role='client')
        self.mount('v', *contract)

    def mount(self, volume, *contract):
        self.node.create(volume, f'replicas={len(self.nodes)}', *contract)
        self.here, self.there = self.node.mount(volume), self.laptop.mount(volume)
        self.program = install(f'{self.here}/cat')

    @contextlib.contextmanager
    def running(self):
        with subprocess.Popen([f'{self.there}/cat'], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as cat:
            yield
            self.assertEqual((cat.communicate(b'alive')[0], cat.returncode), (b'alive', 0))

    def assert_busy(self, action, *arguments):
        with self.assertRaises(OSError) as caught:
            action(*arguments)
        self.assertEqual(caught.exception.errno, errno.ETXTBSY)

    def check_protection(self):
        with self.running():
            self.assert_busy(open_for_writing, self.program)
            self.assert_busy(open, self.program, 'wb')
            self.assert_busy(os.truncate, self.program, 0)
            for mode in 0o775, 0o755:  # after which this mount has the exclusive lease
                os.chmod(self.program, mode)
            self.assert_busy(open_for_writing, self.program)
            self.assert_busy(os.truncate, self.program, 1)
            self.assertEqual(site.read(self.program), site.read(CAT))
            open_for_writing(install(f'{self.here}/other'))
        install(self.program)

    def test_a_running_program_is_busy(self):
        self.begin()
        self.check_protection()
        for number, contract in enumerate(['cache=write-through+invalidate', 'access=remote', 'page-cache=on', 'offline=yes']):
            with self.subTest(contract):
                self.mount(f'v{number}', contract)
                self.check_protection()

    def test_with_replicas_that_vote_or_answer_reads(self):
        self.begin('--contract', 'mirror', nodes=3)
        self.check_protection()
        self.mount('w', '--contract', 'fast-read')
        self.check_protection()

    def test_it_can_be_replaced_by_name(self):
        self.begin()
        with self.running():
            os.rename(install(f'{self.here}/new'), self.program)
            open_for_writing(self.program)

    def test_a_transaction_cannot_overwrite_it(self):
        self.begin()
        with self.running():
            done = self.node.run('txn', self.here, '--', 'sh', '-c', f': > {self.program}', code=None)
            self.assertIn('Text file busy', done.stderr)

    def test_it_stays_busy_through_restarts(self):
        self.begin()
        with self.running():
            self.laptop.crash_mount(self.there)
            self.assert_busy(open_for_writing, self.program)
            self.node.down('--force')
            self.node.up()
            self.assert_busy(open_for_writing, f'{self.node.mount("v")}/cat')

    def test_a_silent_client_loses_the_protection(self):
        self.begin('failover=500ms')
        mount = self.laptop.mount_pids(self.there)
        with self.running():
            self.assert_busy(open_for_writing, self.program)
            signal_all(mount, signal.SIGSTOP)
            try:
                self.node.execute(['sh', '-c', f': >> {self.program}'])
            finally:
                signal_all(mount, signal.SIGCONT)

    def test_the_usual_cases_cost_no_request(self):
        def requests(action):
            before = self.node.mount_status(self.here)['requests']
            for _ in range(50):
                action()
            return self.node.mount_status(self.here)['requests'] - before

        self.begin('failover=20s')
        site.write(f'{self.here}/text', b'plain')
        for name in 'text', 'cat':
            self.assertLess(requests(lambda: open_for_writing(f'{self.here}/{name}')), 25, name)


if __name__ == '__main__':
    harness.main()
