# SPDX-License-Identifier: MIT
"""Faults as a real browser shows them, for a demo and for separate machines. Each ends by the command that the page offers."""
import json
import os
import pathlib
import re
import signal
import socket
import struct
import subprocess
import sys

import harness
from harness import site, until
from harness.processes import wait_gone

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / 'tools'))
import browser  # pylint: disable=wrong-import-position

VOLUME = '[...document.querySelectorAll(".volume")].find(one => one.querySelector(".name").textContent === "%s")'
DEMO = VOLUME % 'demo'


class Faults(harness.Case):
    """The cell has the nodes alpha, beta and gamma, and the volume demo, which alpha's machine mounts at `mount`.
    The dashboard and the browser run on gamma's machine."""
    mount: str
    listen: str

    # --- what the two kinds of cell do differently ---

    def home(self, node):
        raise NotImplementedError

    def inside(self, node):
        """The words before those of a command on that node's machine."""
        raise NotImplementedError

    def kill(self, node):
        raise NotImplementedError

    def has_started(self, node):
        """A command has started it."""

    # --- commands ---

    def shell(self, node, line, code=0):
        """What it has printed."""
        tools = os.path.join(self.top, 'bin')
        if not os.path.exists(tools):
            os.mkdir(tools)
            os.symlink(harness.PACTFS, f'{tools}/pactfs')
        done = site.finish([*self.inside(node), 'sh', '-e', '-c', line], '', site.COMMAND_S, text=True, cwd=self.top,
                           env={**os.environ, 'PATH': f'{tools}:{os.environ["PATH"]}'})
        self.assertIn(code, (None, done.returncode), f'{line}: {done.stdout}{done.stderr}')
        return done.stdout + done.stderr

    def pactfs(self, node, words, code=0):
        return self.shell(node, f'pactfs {words} --home {self.home(node)}', code)

    def make_alpha_primary(self):
        until('alpha is the primary', lambda: self.pactfs('alpha', 'volume move demo alpha', None) and
              json.loads(self.pactfs('alpha', 'volume show demo --json'))['view']['primary'] == 1)

    def web_pid(self):
        with socket.socket(socket.AF_UNIX) as peer:
            peer.connect(f'{self.home("gamma")}/web.control')
            return struct.unpack('3i', peer.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[0]

    # --- the page ---

    def open_page(self):
        self.page = browser.Browser(self.inside('gamma'))
        self.addCleanup(self.page.close)
        self.page.shape(1200, 600)
        self.enter(self.pactfs('gamma', f'web --listen {self.listen}'))

    def enter(self, printed):
        self.page.go(printed.split()[0])
        self.await_health()

    def text(self, element):
        return self.page.run(f'{element}.innerText')

    def await_text(self, element, pattern):
        self.page.wait(f'new RegExp({json.dumps(pattern)}).test({element}?.innerText)')

    def await_health(self):
        self.await_text('document.getElementById("headline")', '^Healthy$')

    def offered(self, element, words):
        """The machine and the command of the first step in the element that has these words."""
        step = f'[...{element}.querySelectorAll(".steps li")].find(step => step.querySelector("code").textContent.includes("{words}"))'
        self.page.wait(step)
        text, command = self.page.run(f'[...{step}.querySelectorAll("span, code")].map(part => part.textContent)')
        return (re.match('On (alpha|beta)', text) or [None, 'gamma'])[1], command

    def open_details(self, volume=DEMO):
        self.page.wait(volume)
        self.page.run(f'{volume}.querySelector("details").open = true')

    def await_events(self, pattern):
        self.await_text('document.getElementById("events")', pattern)
        return self.text('document.getElementById("events")')

    # --- faults ---

    def check_partition_is_first(self, title):
        """While gamma is partitioned."""
        self.await_text('document.querySelector(".matter h3")', title)
        site.write(f'{self.mount}/file', b'while gamma is partitioned')
        self.await_text(DEMO, 'Works with 2 of 3|other side')
        self.await_text('document.querySelector(".matter h3")', title)
        self.assertNotRegex(self.text('document.body'), r'(?i)unavailable:|(alpha|beta)\W+(do(es)? not answer|was lost|stopped)|healthy|stands still')

    def check_events_of_partition(self, cause):
        self.await_health()
        events = self.await_events('gamma reaches most nodes again')
        self.assertRegex(events, cause)
        self.assertNotRegex(events, '(alpha|beta) (was lost|stopped answering)')
        self.assertRegex(self.text('record'), r'(alpha|beta) has recorded these events from \d\d:\d\d:\d\d')

    def deletion_is_no_takeover(self):
        self.pactfs('alpha', 'volume create doomed')
        self.await_text(VOLUME % 'doomed', 'Healthy')
        self.pactfs('alpha', 'volume delete doomed --yes')
        self.assertNotIn('took over doomed', self.await_events('The volume doomed was deleted'))
        self.await_text('document.getElementById("rows")', r'doomed\s+–\s+deleted')

    def details_follow_a_failover(self):
        """Leaves alpha dead."""
        promise = f'{DEMO}.querySelector(".promise")'
        self.make_alpha_primary()
        self.open_details()
        self.await_text(promise, '3 of 3')
        self.await_text(promise, 'primary[^.]* alpha|alpha[^.]* primary')
        self.kill('alpha')
        self.await_text(f'{DEMO}.querySelector(".copies")', '(beta|gamma) primary')
        self.page.run(f'[...{DEMO}.querySelectorAll("button")].find(button => button.textContent === "Refresh").click()')
        self.await_text(promise, '2 of 3')
        self.assertNotIn('3 of 3', self.text(DEMO))
        self.assertRegex(self.text(promise), 'primary[^.]* (beta|gamma)|(beta|gamma)[^.]* primary')
        self.assertRegex(self.text(DEMO), r'Guarantees as (beta|gamma) saw it at \d')
        self.assertNotRegex(self.text('document.querySelector(".node")'), r'\d free|iB free')

    def offered_command_starts_alpha(self):
        node, command = self.offered('matters', 'pactfs up')
        self.assertEqual((node, command), ('alpha', 'pactfs up cell:demo'))
        self.assertNotIn('already running', self.shell(node, command))
        self.has_started(node)
        self.await_health()
        self.assertIn('already running', self.shell(node, command))

    def locks_need_the_own_node(self):
        holder = self.enterContext(subprocess.Popen(['flock', f'{self.mount}/held\n\u202e', 'cat'], stdin=subprocess.PIPE))
        self.addCleanup(holder.stdin.close)
        self.kill('gamma')
        self.await_text('matters', 'gamma does not answer')
        self.assertEqual(self.offered('matters', 'pactfs up'), ('gamma', f'pactfs up {self.home("gamma")}'))
        self.assertNotIn('Switch on', self.text('matters'))
        self.open_details()
        self.await_text(DEMO, 'gamma is not running')
        for text in self.text(DEMO), self.pactfs('gamma', 'volume locks demo', code=1):
            self.assertIn('gamma is not running', text)
            self.assertNotRegex(text, 'Permission denied|None')
        self.shell(*self.offered(DEMO, 'pactfs up'))
        self.has_started('gamma')
        self.await_health()
        self.await_text(f'{DEMO}.querySelector(".usage")', r'/held\\n\\u\{202e\}\s+held\s+alpha')

    def check_nothing_is_claimed(self, headline):
        self.await_text('headline', headline)
        self.assertNotRegex(self.page.run('document.title + document.body.innerText'), '(?i)healthy|up for|survives|backup\n')
        self.assertEqual(self.page.run('document.querySelectorAll("[data-level]:not([data-level=\'3\'])").length'), 0)
        self.assertEqual(self.page.run('''scrollTo(0, document.body.scrollHeight);
            [scrollY > 0, verdict.getBoundingClientRect().top >= 0, verdict.getBoundingClientRect().bottom <= innerHeight]'''), [True] * 3)

    def dashboard_stops(self):
        self.open_details()
        self.await_text(DEMO, '3 of 3')
        pid = self.web_pid()
        os.kill(pid, signal.SIGTERM)
        self.assertTrue(wait_gone(pid))
        self.check_nothing_is_claimed('pactfs web has stopped')
        self.shell(*self.offered('verdict', 'pactfs web'))
        self.check_nothing_is_claimed('pactfs web was stopped')
        self.assertNotIn('revoked', self.text('verdict'))
        self.enter(self.shell(*self.offered('verdict', 'pactfs web')))

    def session_is_revoked(self):
        self.pactfs('gamma', 'web --revoke')
        self.check_nothing_is_claimed('revoked')
        self.page.complaints.clear()
        self.wait_for('the page finds that the process has gone', lambda: self.page.run('1') and 'REFUSED' in ''.join(self.page.complaints))
        self.assertNotIn('stopped', self.text('verdict'))
        self.enter(self.shell(*self.offered('verdict', 'pactfs web')))

    def lose_nodes_and_dashboard(self):
        self.deletion_is_no_takeover()
        self.details_follow_a_failover()
        self.offered_command_starts_alpha()
        self.locks_need_the_own_node()
        self.assertEqual(self.page.complaints, [])
        self.dashboard_stops()
        self.assertEqual([text for text in self.page.complaints if 'Failed to load' not in text], [])
        self.session_is_revoked()
