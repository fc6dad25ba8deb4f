#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Cells whose etcd is replaced, node by node. scripts/etcd fetches the real programs; a script stands in for 3.6, which Debian lacks."""
import contextlib
import json
import os
import pathlib
import subprocess
import sys
import threading
import unittest

import trees
from harness import advice, machines as mm
from stored_test import wait_healthy

TOP = pathlib.Path(__file__).resolve().parents[2]
FETCHED = pathlib.Path(mm.BINARY).resolve().with_name('etcd-packages')
SUITES = {'debian-12': ['bookworm'], 'debian-13': ['trixie'], 'bundled': []}
PROGRAMS = {name: FETCHED / name / 'usr/bin/etcd' for name in SUITES}


def version_of(program):
    return subprocess.check_output([program, '--version'], text=True).split()[2]


def write_script(path, text):
    path.write_text(f'#!/bin/sh\n{text}\n', encoding='utf-8')
    path.chmod(0o755)
    return path


class Upgrade(unittest.TestCase):
    def setUp(self):
        self.machines = self.enterContext(mm.Machines())
        self.newer = write_script(pathlib.Path(self.machines.top, 'newer'), '[ "$1" = --version ] || touch "$0.ran"; echo etcd Version: 3.6.4')

    def install(self, node, distribution, own=None):
        """In /usr/bin and /usr/local/bin, for what the node starts from now on."""
        folder = pathlib.Path(node.folder, 'bin')
        folder.mkdir(exist_ok=True)
        (folder / 'etcd').unlink(missing_ok=True)
        if own:
            (folder / 'etcd').symlink_to(own)
        node.files.update({'/usr/bin/etcd': str(distribution), '/usr/local/bin': str(folder)})

    def form(self, program):
        self.nodes = [self.machines.add(name) for name in 'abc']
        for node in self.nodes:
            self.install(node, program)
        self.nodes[0].init()
        for node in self.nodes[1:]:
            node.join(self.nodes[0])
        self.await_registry()
        self.nodes[0].json('volume', 'create', 'v')

    def await_registry(self):
        for node in self.nodes:
            mm.until('the cell is healthy', lambda: len(node.json('status')['registry'].get('members', ())) == 3 and
                     self.doctor(node)['state'] == 'healthy')

    def doctor(self, node):
        return json.loads(node.run('doctor', '--json', '--home', node.home, code=None))

    def finding(self, node, code):
        return ''.join(finding['text'] for finding in self.doctor(node)['findings'] if finding['code'] == code)

    def restart(self, node, *programs):
        node.down()
        self.install(node, *programs)
        node.up()

    def roll(self, *programs, runs):
        for node in self.nodes:
            self.restart(node, *programs)
            mm.until('the new etcd runs', lambda: self.runs(node, runs))
            self.await_registry()
            wait_healthy(node, 'v')
            node.json('volume', 'label', 'v', f'{node.name}={version_of(runs)}')

    def runs(self, node, program):
        for pid in pathlib.Path(f'/proc/{node.pid}/task/{node.pid}/children').read_text(encoding='ascii').split():
            with contextlib.suppress(OSError):
                if os.path.samefile(f'/proc/{pid}/exe', program) and b'--data-dir' in pathlib.Path(f'/proc/{pid}/cmdline').read_bytes():
                    return True
        return False

    def assert_no_member_was_replaced(self):
        for node in self.nodes:
            self.assertNotIn('removing the registry member', node.log())

    def test_from_the_released_bundle(self):
        old, new = PROGRAMS['debian-12'], PROGRAMS['bundled']
        self.assertEqual(version_of(old), '3.4.23')
        self.form(old)
        client = self.machines.add('x')
        client.join(self.nodes[0], '--client')
        mount, over, written = client.mount('v', 'mount'), threading.Event(), []

        def work():
            while not over.wait(0.05):
                trees.write(f'{mount}/log', b'x', 'ab')
                written.append(1)
            written.append('no call has failed')

        self.install(self.nodes[0], self.newer)
        self.assertIn('one minor version at a time', self.finding(self.nodes[0], 'etcd-unfit'))
        self.install(self.nodes[0], old)
        writer = threading.Thread(target=work)
        writer.start()
        try:
            self.roll(new, runs=new)
        finally:
            over.set()
            writer.join()
        self.assertEqual((written[-1], os.path.getsize(f'{mount}/log')), ('no call has failed', len(written) - 1))
        client.umount(mount)
        node = self.nodes[0]
        self.install(node, old)
        mm.until('the cluster is upgraded', lambda: 'cannot go back' in self.finding(node, 'etcd-unfit'))
        self.restart(node, new, old)  # the first in the order of search does not fit
        self.await_registry()
        self.assertEqual(len(node.json('volume', 'show', 'v')['labels']), 3)
        self.assert_no_member_was_replaced()

    def test_from_debian_13(self):
        old, new = PROGRAMS['debian-13'], PROGRAMS['bundled']
        if int(version_of(old).split('.')[2]) > 19:
            self.skipTest("Debian 13's etcd no longer has the fault")
        self.form(old)
        for node in self.nodes:
            mm.until('doctor knows', lambda: '3.5.26' in self.finding(node, 'etcd-learners'))
        for node in self.nodes:
            node.down()
        for node in self.nodes:
            self.install(node, self.newer)
            node.up()
        log = pathlib.Path(node.home, 'registry/etcd.log')
        mm.until('the node refuses', lambda: 'voters stored as learners' in log.read_text(encoding='utf-8'))
        with advice.ends(node, 'etcd-unfit') as doctor:
            doctor.advises('install-etcd', r'Install the latest etcd 3\.5 as /usr/local/bin/etcd')
            self.assertFalse(self.newer.with_suffix('.ran').exists())
            self.install(node, self.newer, new)
        with advice.ends(node, 'etcd-learners') as doctor:
            doctor.notes('run each member on 3.5.26')
            for node in self.nodes:
                self.restart(node, self.newer, new)
        self.await_registry()
        for node in self.nodes:
            mm.until('the members are repaired', lambda: not self.finding(node, 'etcd-learners'))
            self.install(node, self.newer)
            self.assertEqual(self.finding(node, 'etcd-unfit'), '')
        self.assert_no_member_was_replaced()

    def test_a_bundle_refuses_to_strand_the_registry(self):
        node = self.machines.add('a')
        bundled = pathlib.Path(node.folder, 'opt/pactfs/bin/etcd')
        bundled.parent.mkdir(parents=True)
        node.files['/opt'] = f'{node.folder}/opt'
        old, new = PROGRAMS['debian-12'], PROGRAMS['bundled']
        for installed, own, version, code in ((None, None, '3.5', 0), (old, None, '3.5', 0), (new, None, '3.5', 0), (new, None, '3.4', 1),
                                              (old, None, '3.6', 1), (new, new, '3.4', 0), (new, old, '3.4', 1)):
            bundled.unlink(missing_ok=True)
            if installed:
                bundled.symlink_to(installed)
            self.install(node, '/bin/false', own)
            script = (TOP / 'packaging/bundle/check-etcd').read_text(encoding='utf-8').replace('@VERSION@', version)
            done = subprocess.run([*node.inside(), 'sh', '-c', script], capture_output=True, text=True, check=False)
            self.assertEqual((done.returncode, 'cp /opt/pactfs/bin/etcd' in done.stderr), (code, bool(code)), (installed, own, version))


def why_not():
    """Fetches the programs, while the test still has this machine's network."""
    if mm.why_not():
        return mm.why_not()
    for name, suite in SUITES.items():
        if not PROGRAMS[name].exists():
            done = subprocess.run([TOP / 'scripts/etcd', FETCHED / name, *suite], check=False)
            if done.returncode == 125:
                return f'the etcd of {name} cannot be fetched'
            done.check_returncode()
    return None


if __name__ == '__main__':
    if reason := why_not():
        print(f'skipped: {reason}')
        sys.exit(77)
    mm.main(warnings='ignore')
