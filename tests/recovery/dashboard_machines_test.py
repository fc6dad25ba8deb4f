#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The dashboard of a cell on separate machines: its faults, and HTTPS for a browser on another machine."""
import base64
import hashlib
import json

import harness
from dashboard_faults import DEMO, Faults, browser
from harness import machines, until


class Machines(Faults):
    listen = '127.0.0.1:4780'

    def setUp(self):
        if why := machines.why_not():
            self.skipTest(why)
        super().setUp()
        network = self.enterContext(machines.Machines(parent=self.top))
        self.nodes = {name: network.add(name) for name in ('alpha', 'beta', 'gamma')}
        alpha, *others = self.nodes.values()
        alpha.init('demo')
        for node in others:
            node.join(alpha)
        until('the registry has three members', lambda: len(alpha.json('status')['registry']['members']) == 3)
        self.pactfs('alpha', 'volume create demo')
        self.mount = alpha.mount('demo', 'mount')
        self.open_page()

    def home(self, node):
        return self.nodes[node].home

    def inside(self, node):
        return self.nodes[node].inside()

    def kill(self, node):
        self.nodes[node].kill()

    def has_started(self, node):
        self.nodes[node].adopt()

    def test_page(self):
        """One cell for all, because it takes the most time."""
        self.partition()
        self.broken_link()
        self.lose_nodes_and_dashboard()
        self.https()

    def partition(self):
        """Nothing on gamma's machine can tell how the others are doing."""
        self.nodes['gamma'].cut()
        self.check_partition_is_first('^gamma seems to be partitioned')
        self.assertRegex(self.text('headline'), '^Unknown')
        self.open_details()
        self.await_text(DEMO, 'gamma, which was asked, may be partitioned')
        self.assertNotRegex(self.text(DEMO), 'missing: (alpha|beta)')
        self.page.run(f'{DEMO}.querySelector("details").open = false')
        node, command = self.offered('matters', 'pactfs web')
        other_side = browser.Browser(self.inside(node))
        self.addCleanup(other_side.close)
        other_side.go(self.shell(node, command).split()[0])
        other_side.wait('/^Available.*gamma does not answer/s.test(document.getElementById("verdict")?.innerText)')
        other_side.go('about:blank')
        self.assertIn('next ', self.shell(*self.offered('matters', 'pactfs doctor'), code=5))
        self.nodes['gamma'].heal_network()
        self.check_events_of_partition('gamma lost contact with most nodes: alpha, beta')

    def broken_link(self):
        """Gamma misses the primary, but beta reaches both."""
        self.make_alpha_primary()
        self.nodes['gamma'].cut_from(self.nodes['alpha'])
        self.await_text('matters', 'cannot reach (a running node|running nodes)')  # one of the two may notice first
        self.await_text('seen', 'as beta saw it')
        self.assertNotRegex(self.text('document.body'), 'Unavailable:|alpha does not answer\n')
        self.nodes['gamma'].rejoin(self.nodes['alpha'])
        self.await_health()

    def https(self):
        """The browser warns, and the certificate that it then accepts is the one that the command has printed."""
        opened = json.loads(self.pactfs('beta', f'web --listen {self.nodes["beta"].address}:4780 --json'))
        origin = f'https://{self.nodes["beta"].address}:4780'
        self.assertTrue(opened['url'].startswith(origin), opened)
        self.assertIn('ERR_CERT_AUTHORITY_INVALID', self.page.ask('Page.navigate', url=opened['url'])['errorText'])
        self.page.ask('Network.enable')
        self.page.ask('Security.setIgnoreCertificateErrors', ignore=True)
        self.enter(opened['url'])
        self.assertEqual(self.page.run('[location.origin, isSecureContext]'), [origin, True])
        certificate, = self.page.ask('Network.getCertificate', origin=origin)['tableNames']
        self.assertEqual(hashlib.sha256(base64.b64decode(certificate)).hexdigest(), opened['fingerprint'].replace(':', '').replace(' ', '').lower())


if __name__ == '__main__':
    harness.main()
