#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A cell name without a dot is looked up in each search domain of /etc/resolv.conf, whichever version of c-ares is installed."""
import json
import os
import select
import socket
import subprocess
import tempfile
import unittest

from harness import PACTFS, case, supervisor


def pactfs(*words):
    return subprocess.run([PACTFS, *words], check=True, stdout=subprocess.PIPE, text=True).stdout


def questions(server):
    """The names that the name server has been asked for."""
    while select.select([server], [], [], 0)[0]:
        rest, labels = server.recv(512)[12:], []
        while rest[0]:
            labels.append(rest[1:1 + rest[0]].decode().lower())
            rest = rest[1 + rest[0]:]
        yield '.'.join(labels)


class SearchDomain(unittest.TestCase):
    def test_short_name(self):
        top = self.enterContext(tempfile.TemporaryDirectory())
        os.environ.update(PACTFS_CELLS=f'{top}/cells', PACTFS_WAYS='kept,dns')
        with open(f'{top}/resolv.conf', 'w', encoding='ascii') as file:
            file.write('nameserver 127.0.0.1\nsearch one.test two.test\n')
        subprocess.run(['mount', '--bind', file.name, '/etc/resolv.conf'], check=True)
        server = self.enterContext(socket.socket(type=socket.SOCK_DGRAM))
        server.bind(('127.0.0.1', 53))
        pactfs('init', f'{top}/node', '--listen', '127.0.0.1:4700', '--cell', 'lab')
        try:
            pactfs('join', json.loads(pactfs('invite', '--client', '--json', '--home', f'{top}/node'))['code'], '--home', f'{top}/client')
        finally:
            pactfs('down', f'{top}/node')
        subprocess.run([PACTFS, 'where', 'lab/work', '--trace', '--home', f'{top}/client'])
        self.assertEqual(set(questions(server)), {'_pactfs._tcp.lab.one.test', '_pactfs._tcp.lab.two.test'})


if __name__ == '__main__':
    supervisor.supervise()
    if not os.path.exists('/etc/resolv.conf') or not supervisor.isolated:
        case.skip_all('needs /etc/resolv.conf, and namespaces of its own')
    case.main(verbosity=2)
