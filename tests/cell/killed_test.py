#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A restore or a transaction that is killed with its process group, as by timeout(1), leaves no process and no mount."""
import glob
import os
import pathlib
import signal
import subprocess
import sys

from harness import cell, supervisor
from harness.processes import PACTFS, family_of, run, text_of

# Each lseek makes the kernel write the dirty pages back.
SEEKS = """
import os, sys
fd = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT)
print(os.getpid(), os.fstat(fd).st_dev, flush=True)
while True:
    os.pwrite(fd, b'x' * (8 << 20), 0)
    os.lseek(fd, 0, os.SEEK_HOLE)
"""


def threads():
    """The directories in /proc of the test's threads that have not ended."""
    found = [task for pid in supervisor.all_processes() for task in glob.glob(f'/proc/{pid}/task/*')]
    return [task for task in found if text_of(f'{task}/stat').rpartition(') ')[2][:1] not in ('', 'Z', 'X')]


def notifiers():
    """Their threads, which the harness does not count as the test's."""
    return [task for pid in family_of(supervisor.ancestor) if text_of(f'/proc/{pid}/comm') == 'pactfs-notifier\n'
            for task in glob.glob(f'/proc/{pid}/task/*')]


def processes():
    return {int(task.split('/')[2]) for task in threads()}


class Killed(cell.Mounting):
    def setUp(self):
        super().setUp()
        self.node = self.first()
        self.volume('v', replicas=1)
        self.here = self.mount(self.node).where

    def start(self, *words):
        child = subprocess.Popen([PACTFS, *words], stdout=subprocess.PIPE, text=True, start_new_session=True)
        self.addCleanup(child.stdout.close)
        return child

    def kill(self, child):
        for pid in supervisor.all_processes():
            if text_of(f'/proc/{pid}/stat').rpartition(') ')[2].split()[2:3] == [str(child.pid)]:
                supervisor.expect_exit(pid)
        os.killpg(child.pid, signal.SIGKILL)
        child.wait()

    def test_restore(self):
        pathlib.Path(self.here, 'file').write_text('then')
        run(PACTFS, 'snapshot', 'create', 'v', 'then', '--home', self.node.home)
        before = processes()
        child = None
        points = []
        while not points:  # until one is stopped while it has its mount
            if child:
                child.send_signal(signal.SIGCONT)
                self.assertEqual(child.wait(), 0)
            child = self.start('restore', f'{self.here}/file', '--at', 'then', '--overwrite')
            while child.poll() is None and not self.earlier_mounts():
                pass
            child.send_signal(signal.SIGSTOP)
            if child.returncode is None:
                os.waitid(os.P_PID, child.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
            points = self.earlier_mounts()
        self.kill(child)
        self.wait_for('its processes end', lambda: processes() <= before)
        self.assertEqual(self.earlier_mounts(), [])
        self.assertFalse(os.path.exists(os.path.dirname(points[0])))

    def test_restore_of_a_removed_tree(self):
        os.mkdir(f'{self.here}/tree')
        for number in range(2000):
            pathlib.Path(self.here, f'tree/{number}').write_text('then')
        run(PACTFS, 'snapshot', 'create', 'v', 'then', '--home', self.node.home)
        os.rename(f'{self.here}/tree', f'{self.here}/moved')
        before = processes()
        child = self.start('restore', f'{self.here}/tree', '--at', 'then')
        while child.poll() is None and not glob.glob(f'{self.here}/tree.restoring-*'):
            pass
        self.kill(child)
        self.wait_for('its processes end', lambda: processes() <= before)
        self.assertEqual(os.listdir(self.here), ['moved'])

    def earlier_mounts(self):
        records = ''.join(text_of(path) for path in glob.glob(f'{self.node.home}/mounts/*[0-9]'))
        points = [line.split(' ')[1] for line in text_of('/proc/self/mounts').splitlines()]
        return [point for point in points if '/pactfs-restore-' in point and point in records]

    def abort(self, device):
        """Frees the processes of a failed test."""
        control = f'{self.top}/fusectl'
        os.mkdir(control)
        run('mount', '-t', 'fusectl', 'none', control)
        pathlib.Path(control, str(os.minor(device)), 'abort').write_text('1')
        run('umount', control)

    def test_transaction_that_writes_back(self):
        before = processes()
        child = self.start('txn', self.here, '--', sys.executable, '-c', SEEKS, f'{self.here}/file')
        command, device = map(int, child.stdout.readline().split())
        self.wait_for('the kernel writes back', lambda: any(
            text_of(f'{task}/wchan').startswith(('folio_wait', 'wait_on_page', 'fuse_wait_on')) for task in notifiers() + threads()
            if task.split('/')[2] != str(command)))
        self.kill(child)
        try:
            self.wait_for('its processes end', lambda: processes() <= before)
        except supervisor.Late:
            self.abort(device)
            raise
        self.assertEqual(os.listdir(self.here), [])


if __name__ == '__main__':
    cell.main()
