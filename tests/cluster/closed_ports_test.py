#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A firewall closes the ports of a registry member: `join` and the other nodes name that node, and its ports."""
import re
import socket
import subprocess
import unittest

import harness
from harness import machines as mm
from harness.processes import run, until


def firewall(machine, verb, *match):
    """Loopback is routed before any such rule, so the node still reaches its own member."""
    run('ip', '-n', machine.space, 'rule', verb, 'ipproto', str(socket.IPPROTO_TCP), *match, 'blackhole')


@unittest.skipIf(mm.why_not(), mm.why_not())
class ClosedPorts(unittest.TestCase):
    def test_join_and_status(self):
        machines = self.enterContext(mm.Machines())
        (first, _), _ = machines.cell(2)
        third = machines.add('c')
        rules = ('sport', '4701-4702'), ('dport', '4702')
        for rule in rules:
            firewall(third, 'add', *rule)
        code = first.run('invite', '--home', first.home).split()[0]
        join = self.enterContext(third.popen(mm.BINARY, 'join', code, third.home, '--listen', third.address, '--name', 'c',
                                             stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True))
        self.addCleanup(join.kill)
        # Whether its etcd still tries, or has exited too often, depends on how quickly its connections fail.
        self.assertTrue(any(re.search('node c (has yet to become a|has no registry) member.*firewall closes .* of c', line) for line in join.stderr))
        third.adopt()
        for rule in rules:
            firewall(third, 'del', *rule)
        self.assertEqual(join.wait(120), 0)

        firewall(third, 'add', *rules[0])
        until('a wait', lambda: [row for row in first.json('status')['waits'] if row['cause'] == 'ports'])
        wait, = first.json('status')['waits']
        self.assertEqual(wait['node'], 3)
        self.assertIn('node c runs, but its registry member does not answer at TCP ports 4701 and 4702', wait['text'])


if __name__ == '__main__':
    harness.main()
