#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The dashboard of a demo: its faults, and many locks and volumes."""
import contextlib
import fcntl
import os
import pathlib
import signal
import subprocess

import harness
from dashboard_faults import DEMO, VOLUME, Faults
from harness import site, supervisor, until
from harness.processes import free_port

NAME = 'n' * 200


def etcd_of(home):
    for process in pathlib.Path('/proc').glob('[0-9]*'):
        with contextlib.suppress(OSError):
            if (process / 'comm').read_text() == 'etcd\n' and f'{home}/'.encode() in (process / 'cmdline').read_bytes():
                return int(process.name)
    raise AssertionError(f'{home} runs no etcd')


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
        self.two_partitions()
        self.registry_freezes()
        self.many_locks()
        self.lose_nodes_and_dashboard()
        self.dashboard_hangs()
        self.unknown_mounts()
        self.filter_ends()
        self.namesake()
        self.all_nodes_die()
        self.empty_cell_of_one_node()

    def partition(self):
        self.demo('cut 3')
        self.check_partition_is_first('^gamma is partitioned')
        self.await_text('headline', '^Available')
        self.await_text('document.getElementById("rows")', r'demo\s+–\s+degraded')
        self.assertRegex(self.text('seen'), 'as (alpha|beta) saw it')
        self.await_text('document.getElementById("inventory-seen")', '^State and tolerated failures as (alpha|beta) saw it at .*; the rest as (alpha|beta) ')
        self.open_details()
        self.await_text(DEMO, 'Clients and locks as (alpha|beta) saw it')
        self.assertNotRegex(self.text(DEMO), '(alpha|beta) does not answer')
        self.shell(*self.offered('matters', 'heal'))
        self.check_events_of_partition('gamma was partitioned')
        self.assertEqual(self.text('events').count('gamma reaches most nodes again'), 1)
        self.demo('cut 2')
        self.await_text('document.querySelector(".matter h3")', '^beta is partitioned')
        self.shell(*self.offered('matters', 'heal'))
        self.await_health()

    def two_partitions(self):
        """The questions for the open details now wait for their timeouts, and must not delay the banner."""
        self.make_alpha_primary()
        self.open_details()
        self.await_text(DEMO, '3 of 3')
        self.demo('cut 2')
        self.demo('cut 1')
        self.page.run(f'[...{DEMO}.querySelectorAll("button")].find(button => button.textContent === "Refresh").click()')
        self.page.wait('/^Unavailable/.test(headline.textContent)', seconds=9)
        for node in 'alpha', 'beta':
            self.await_text(f'{DEMO}.querySelector(".copies")', f'{node} (away|.*partitioned)')
        self.page.run(f'{DEMO}.querySelector("details").open = false')
        self.demo('heal')
        self.await_health()

    def registry_freezes(self):
        with contextlib.ExitStack() as stack:
            for node in 'alpha', 'beta':
                pid = etcd_of(self.home(node))
                os.kill(pid, signal.SIGSTOP)
                stack.callback(os.kill, pid, signal.SIGCONT)
            self.await_text('matters', 'The registry is unreachable')
            self.assertNotRegex(self.text('document.body'), 'survives 1 more|repairing itself')
            status = until('status misses the registry', lambda: 'UNREACHABLE' in (text := self.pactfs('gamma', 'status', None)) and text)
            self.assertNotIn('1 more node failure', status)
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

    def all_nodes_die(self):
        self.await_health()
        self.make_alpha_primary()
        self.kill('alpha')
        self.kill('beta')
        self.await_text('headline', '^Unavailable')
        self.open_details()
        self.await_text(f'{DEMO}.querySelector(".promise")', 'Calls wait: |Unknown: |changes wait, because')
        self.assertNotRegex(self.text(DEMO), 'no primary answers|(alpha|beta) is (the primary|a backup)')
        self.kill('gamma')
        self.await_text('verdict', 'gamma, the node on this machine, is not running')
        self.shell(*self.offered('verdict', 'pactfs up'))
        self.await_text('matters', 'alpha, beta do not answer')

    def empty_cell_of_one_node(self):
        home = f'{self.top}/namesake'
        self.shell('alpha', f'pactfs up {home}')
        self.addCleanup(self.shell, 'alpha', f'pactfs web --revoke --home {home}; pactfs down {home} --force')
        self.enter(self.shell('alpha', f'pactfs web --home {home} --listen 127.0.0.1:0'))
        self.shell('alpha', self.text('more').partition('To create one: ')[2].replace('NAME', 'first'))
        self.await_text(VOLUME % 'first', 'Healthy')


if __name__ == '__main__':
    harness.main()
