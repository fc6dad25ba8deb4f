#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Two of three nodes die one after the other. A real browser shows the root cause first, and its commands bring the cell back."""
import pathlib
import re
import sys

import harness
from harness import site, supervisor, until

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / 'tools'))
import browser  # pylint: disable=wrong-import-position

TITLES = '[...document.querySelectorAll(".matter h3")].map(title => title.textContent)'
STEPS = '[...document.querySelectorAll(".steps li")].map(step => [step.firstElementChild.textContent, step.querySelector("code").textContent])'


class Dashboard(site.Case):
    def cell_of_machines(self):
        """Each knows only its own home of the cell, as on a real machine."""
        nodes = [self.machine(f'n{number}') for number in (1, 2, 3)]
        with supervisor.setting_up():
            for node in nodes:
                node.env['PACTFS_CELLS'] = self.path(f'cells-{node.name}')
            nodes[0].init()
            for node in nodes[1:]:
                node.join(nodes[0])
            nodes[0].create('v')
            until('the cell is healthy', lambda: nodes[0].succeeds('doctor'))
        return nodes

    def test_two_of_three_nodes_are_dead(self):
        n1, n2, n3 = nodes = self.cell_of_machines()
        opened = n1.json('web', '--listen', '127.0.0.1:0')
        self.addCleanup(n1.run, 'web', '--revoke')
        page = browser.Browser()
        self.addCleanup(page.close)
        page.go(opened['url'])
        page.wait('document.getElementById("survives")?.textContent.includes("1 more node failure")')
        n2.kill()
        page.wait('document.getElementById("survives").textContent.includes("no further failure")')
        until('the registry misses n2', lambda: not n1.json('node', 'list')['nodes'][1]['alive'])
        n3.kill()
        until('n1 has given up on n3', lambda: 3 in n1.json('status').get('unreachable', []))
        page.wait(f'{TITLES}.includes("The registry is unreachable") && {TITLES}.some(title => title.includes("volume v"))')

        self.assertEqual(page.run(TITLES)[:2], ['n2, n3 do not answer', 'The registry is unreachable'])
        self.assertEqual(page.run('document.querySelectorAll(".matter:not(.consequence)").length'), 1)
        for text in page.run('document.body.innerText'), n1.run('doctor', code=5).stdout, n1.run('status').stdout:
            self.assertNotRegex(text, '(?i)cannot reach n|is running')
        findings = n1.json('doctor', code=5)['findings']
        self.assertEqual([one['subject'] for one in findings], ['n2', 'n3', 'cell', 'v'], findings)

        steps = [(re.match(r'On (\w+)', text)[1], command) for text, command in page.run(STEPS)]
        self.assertEqual([where for where, _ in steps], ['n2', 'n3', 'this'])
        self.assertIn('--rescue-registry', n1.shell(steps[2][1], code=5).stdout)
        for node, (_, command) in zip(nodes[1:], steps):
            node.shell(command)
        page.wait('document.getElementById("headline").textContent === "Healthy"')
        self.assertEqual(page.complaints, [])

    def test_two_nodes_on_one_machine(self):
        """The dashboard's command finds only the newer home, so it must not report success for the other node."""
        n1, n2 = self.cell(2)
        command = f'pactfs up cell:{n2.json("status")["cell"]["name"]}'
        self.assertIn('already running', n1.shell(command).stdout)
        n1.kill()
        self.assertIn('n2 is already running, but n1 on the same machine is not', n1.shell(command, code=1).stderr)


if __name__ == '__main__':
    harness.main()
