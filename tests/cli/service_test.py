#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""systemd understands the unit, and what it starts is a command that exists and ends as the unit expects."""
import contextlib
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import unittest

import harness

PACTFS = os.environ['PACTFS']
UNIT = sys.argv.pop()


class Service(unittest.TestCase):
    def setUp(self):
        self.top = tempfile.mkdtemp(prefix='pactfs-service-')
        self.addCleanup(shutil.rmtree, self.top, True)
        with open(UNIT, encoding='utf-8') as file:
            self.text = file.read()
        self.command = re.search(r'^ExecStart=(\S+) (.*)$', self.text, re.M)

    @unittest.skipUnless(shutil.which('systemd-analyze'), 'needs systemd-analyze')
    def test_understood(self):
        unit = os.path.join(self.top, 'pactfs@srv-cell.service')
        with open(unit, 'w', encoding='utf-8') as file:  # where the program and its manual page are not installed
            file.write(re.sub('^Documentation=.*\n', '', self.text.replace(self.command[1], PACTFS), flags=re.M))
        done = subprocess.run(['systemd-analyze', 'verify', unit], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60,
                              check=False)
        self.assertEqual((done.returncode, [line for line in done.stdout.splitlines() if 'pactfs' in line]), (0, []))

    def test_goes_on(self):
        """It waits for the home's disk, and never stops trying."""
        for line in ('RequiresMountsFor=%f', 'StartLimitIntervalSec=0', 'Restart=on-failure'):
            self.assertIn(f'\n{line}\n', self.text)

    @contextlib.contextmanager
    def service(self, home):
        """As systemd runs it: what it says before it is ready."""
        words = self.command[2].replace('%f', home).split()
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            manager.bind(os.path.join(self.top, 'notify'))
            manager.settimeout(60)
            process = subprocess.Popen([PACTFS, *words], stderr=subprocess.PIPE, text=True, env={**os.environ, 'NOTIFY_SOCKET': manager.getsockname()})
            try:
                self.assertEqual(manager.recv(100), b'READY=1')
                yield process
                process.send_signal(signal.SIGTERM)  # KillMode=mixed
                self.assertEqual(process.wait(30), 0)
            finally:
                process.kill()
                process.wait()
                process.stderr.close()
                os.unlink(manager.getsockname())

    def test_node(self):
        home = os.path.join(self.top, 'cell')
        subprocess.run([PACTFS, 'init', home, '--listen', f'127.0.0.1:{20000 + os.getpid() % 9000}', '--no-start'], check=True,
                       stdout=subprocess.DEVNULL, timeout=60)
        with self.service(home) as process:
            self.assertIn('listens at', process.stderr.readline())

    @unittest.skipUnless(os.path.exists('/dev/fuse') and os.geteuid() == 0, 'needs /dev/fuse and root')
    def test_volume(self):
        """Mounted where it was mounted last, as soon as there is such a place."""
        home, where = os.path.join(self.top, 'volume'), os.path.join(self.top, 'mnt')
        with self.service(home) as process:
            self.assertIn('pactfs mount DIR', process.stderr.readline())
            subprocess.run([PACTFS, 'mount', where, home], check=True, stdout=subprocess.DEVNULL, timeout=60)
            with open(os.path.join(where, 'file'), 'w', encoding='utf-8') as file:
                file.write('text')
        self.assertEqual(os.listdir(where), [])
        with self.service(home):
            with open(os.path.join(where, 'file'), encoding='utf-8') as file:
                self.assertEqual(file.read(), 'text')


if __name__ == '__main__':
    harness.main(verbosity=2)
