#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The dashboard of a demo: its faults, and many locks and volumes."""
import contextlib
import fcntl
import os
import signal
import subprocess

import harness
from dashboard_faults import DEMO, VOLUME, Faults
from harness import site, supervisor
from harness.processes import free_port

NAME = 'n' * 200


class Demo(Faults):
    def setUp(self):
        if not supervisor.isolated or not os.path.exists('/dev/fuse'):
            self.skipTest('needs root, namespaces and /dev/fuse')
        super().setUp()
        self.mount, self.listen = f'{self.top}/mount', f'127.0.0.1:{free_port()}'
        self.addCleanup(self.demo, 'down')
        self.demo(f'--mount {self.mount}')
        self.open_page()

    def demo(self, words):
        return self.shell('alpha', f'pactfs demo {words} --dir {self.top}/demo')

    def home(self, node):
        return f'{self.top}/demo/{node}'

    def inside(self, node):
        return []

    def kill(self, node):
        self.demo(f'kill {("alpha", "beta", "gamma").index(node) + 1}')

    def test_page(self):
        """One demo for all, because it takes the most time."""
        self.partition()
        self.many_locks()
        self.lose_nodes_and_dashboard()
        self.dashboard_hangs()
        self.unknown_mounts()
        self.filter_ends()
        self.namesake()

    def partition(self):
        self.demo('cut 3')
        self.check_partition_is_first('^gamma is partitioned')
        self.await_text('headline', '^Available')
        self.await_text('document.getElementById("rows")', r'demo\s+–\s+degraded')
        self.assertRegex(self.text('seen'), 'as (alpha|beta) saw it')
        self.shell(*self.offered('matters', 'heal'))
        self.check_events_of_partition('gamma was partitioned')
        self.assertEqual(self.text('events').count('gamma reaches most nodes again'), 1)
        self.demo('cut 2')
        self.await_text('document.querySelector(".matter h3")', '^beta is partitioned')
        self.shell(*self.offered('matters', 'heal'))
        self.await_health()

    def many_locks(self):
        """More than one answer holds. The contended one is the last by its range."""
        usage, rows = f'{DEMO}.querySelector(".locks")', f'[...{DEMO}.querySelectorAll(".locks tbody tr")].map(row => row.innerText)'
        self.pactfs('beta', f'mount demo {self.top}/other')
        with contextlib.ExitStack() as stack:
            stack.callback(self.pactfs, 'beta', f'umount {self.top}/other')
            site.write(f'{self.mount}/{NAME}', b'')
            site.finish(['python3', '-c', 'import fcntl, sys; fcntl.lockf(open(sys.argv[1], "a"), fcntl.LOCK_EX)', f'{self.top}/other/{NAME}'],
                        b'', harness.PATIENCE_S)
            with open(f'{self.mount}/{NAME}', 'ab') as file:
                for i in range(2100):
                    fcntl.lockf(file, fcntl.LOCK_EX, 1, 2 * i)
                waiter = stack.enter_context(subprocess.Popen(['python3', '-c', 'import fcntl, sys; fcntl.lockf(open(sys.argv[1], "a"), fcntl.LOCK_EX, 1, 4198)',
                                                               f'{self.top}/other/{NAME}']))
                self.wait_for('the waiter is first', lambda: 'waiting' in self.pactfs('alpha', 'volume locks demo').splitlines()[1])
                self.open_details()
                self.await_text(usage, 'waiting')
                first, second, *rest = self.page.run(rows)
                self.assertRegex(first, rf'{NAME}\s+waiting for alpha, process {os.getpid()}\s+beta\s+{waiter.pid}\b')
                self.assertRegex(second, rf'held\s+alpha\s+{os.getpid()}\s.*4198–4198')
                self.assertEqual(len(rest), 23)
                for width in 360, 900, 1200:
                    self.page.shape(width, 600)
                    self.assertLessEqual(self.page.run(f'{usage}.querySelector("table").getBoundingClientRect().right'), width)
                self.page.run(f'{{const field = {usage}.querySelector("input"); field.value = "held 400–400"; field.dispatchEvent(new Event("input"));}}')
                self.assertEqual(len(self.page.run(rows)), 1)
                self.page.run(f'{usage}.querySelector("input").value = ""; {DEMO}.querySelector("details").open = false')

    def dashboard_hangs(self):
        pid = self.web_pid()
        os.kill(pid, signal.SIGSTOP)
        try:
            self.check_nothing_is_claimed('unreachable')
        finally:
            os.kill(pid, signal.SIGCONT)
        self.await_health()

    def unknown_mounts(self):
        self.pactfs('alpha', 'volume create field --contract edge')
        self.pactfs('alpha', f'mount field {self.top}/field')
        self.addCleanup(self.pactfs, 'alpha', f'umount {self.top}/field')
        self.open_details(VOLUME % 'field')
        self.await_text(VOLUME % 'field', 'of files')
        self.assertIn('mounts: –', self.text(VOLUME % 'field'))
        self.open_details()
        self.await_text(DEMO, '· 1 mount ·')

    def filter_ends(self):
        names = '[...document.querySelectorAll(".volume .name")].map(name => name.textContent)'
        for number in range(11):
            self.pactfs('alpha', f'volume create small{number} replicas=1')
        self.page.wait('!search.hidden')
        self.page.run('wanted.value = "small7"; wanted.dispatchEvent(new Event("input"))')
        self.assertEqual(self.page.run(names), ['small7'])
        self.pactfs('alpha', 'volume delete small7 --yes')
        self.page.wait('search.hidden')
        self.assertEqual(len(self.page.run(names)), 12)

    def namesake(self):
        """With a second cell of its name on this machine, cell:demo is ambiguous."""
        self.shell('alpha', f'pactfs init {self.top}/namesake --cell demo --listen 127.0.0.1:{free_port()} --no-start')
        self.kill('beta')
        self.assertIn('node 2 runs again', self.shell(*self.offered('matters', 'pactfs up')))


if __name__ == '__main__':
    harness.main()
