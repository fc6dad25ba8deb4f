#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Many volumes: all are healthy and usable, each takes little of the disk and of the address space, and Prometheus gets
the metrics of all of them, and of the mounts, from a service that keeps its port.

PACTFS_SOAK=1: 256 volumes on three nodes.
"""
import contextlib
import http.client
import json
import os
import re
import resource
import signal
import socket
import subprocess
import time

from harness import cell

SOAK = bool(os.environ.get('PACTFS_SOAK'))
VOLUMES, NODES = (256, 3) if SOAK else (30, 2)
TOKEN = 'a token that is long enough'


def disk_bytes(folder):
    return int(subprocess.run(['du', '-sB1', folder], stdout=subprocess.PIPE, check=False).stdout.split()[0])


def memory_bytes(node, kind):
    with open(f'/proc/{node.process.pid}/status', encoding='utf-8') as status:
        return int(re.search(kind + r':\s*(\d+)', status.read()).group(1)) << 10


class Many(cell.Mounting):
    def setUp(self):
        super().setUp()
        limits = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (min(1024 if SOAK else 128, limits[1]), limits[1]))  # fewer than a node needs
        self.addCleanup(resource.setrlimit, resource.RLIMIT_NOFILE, limits)
        self.token = os.path.join(self.top, 'token')
        with open(self.token, 'w', encoding='utf-8') as file:
            file.write(TOKEN)
        self.began = time.monotonic()

    def note(self, words):
        print(f'{time.monotonic() - self.began:6.1f} s  {words}', flush=True)
        self.began = time.monotonic()

    def web(self, *words):
        return subprocess.run([cell.PACTFS, 'web', '--home', self.nodes[0].home, *words], stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                              text=True, timeout=cell.PATIENCE_S, check=False)

    def healthy(self, names):
        for name in names:
            self.wait_for(f'{name} is healthy', lambda name=name: (shown := self.nodes[0].ask('volume-show', volume=name)).get('writes') and
                          len(shown['view']['members']) == NODES)

    def metrics(self, node):
        self.addCleanup(self.web, '--revoke')
        address = json.loads(self.web('--listen', '127.0.0.1:0', '--token', self.token, '--json').stdout)['address']

        def scrape():
            with contextlib.closing(http.client.HTTPConnection(address, timeout=cell.PATIENCE_S)) as peer:
                peer.request('GET', '/metrics/' + node.name, headers={'Authorization': 'Bearer ' + TOKEN})
                answer = peer.getresponse()
                return answer.status == 200 and answer.read().decode()
        return self.wait_for('the metrics come', scrape)

    def test_volumes(self):
        self.cell_of(NODES)
        last = self.nodes[-1]
        empty = memory_bytes(last, 'VmSize')
        names = [f'v{number:062}' for number in range(VOLUMES)]
        self.note('the cell runs')
        for name in names:
            self.volume(name, replicas=NODES)
        self.healthy(names)
        each = max(disk_bytes(os.path.join(node.home, 'volumes')) for node in self.nodes) // VOLUMES
        mapped = memory_bytes(last, 'VmSize') - empty
        self.note(f'{VOLUMES} volumes are healthy: {each / 1e6:.1f} MB of disk each; a node has {mapped >> 20} MiB more address space, '
                  f'and {max(memory_bytes(node, "VmRSS") for node in self.nodes) >> 20} MiB resident')
        self.assertLess(each, 11e6)
        self.assertLess(mapped, (256 << 20) * VOLUMES + (16 << 30))

        used = names if SOAK else names[::10]
        for name in used:
            mount = self.mount(self.nodes[0], name)
            with open(os.path.join(mount.where, 'file'), 'w', encoding='utf-8') as file:
                file.write(name)
            self.assertEqual(mount.end(), 0)
        self.note(f'{len(used)} were mounted and written')
        last.end(signal.SIGKILL)
        last.start()
        self.wait_for('its replicas run', lambda: all(row.get('whole') for row in self.good(last, 'status')['volumes']))
        self.healthy(names)
        self.note('a node was killed, and all are healthy again')
        for name in used:
            mount = self.mount(last, name)
            with open(os.path.join(mount.where, 'file'), encoding='utf-8') as file:
                self.assertEqual(file.read(), name)
            if name != used[-1]:
                self.assertEqual(mount.end(), 0)
        self.note(f'{len(used)} were mounted and read; {max(memory_bytes(node, "VmRSS") for node in self.nodes) >> 20} MiB resident')

        text = self.metrics(last)
        self.note(f'the metrics of a node have {len(text)} bytes')
        self.assertEqual(sorted(re.findall(r'^pactfs_replica_running{volume="(\w+)"} 1$', text, re.M)), names)
        self.assertRegex(text, f'pactfs_mount_reachable{{volume="{used[-1]}"')
        families = re.findall(r'^# TYPE (\w+)', text, re.M)
        self.assertEqual(len(families), len(set(families)))

    def test_port(self):
        self.first()
        self.addCleanup(self.web, '--revoke')
        with socket.socket() as other:
            with contextlib.suppress(OSError):  # then it is taken as well
                other.bind(('127.0.0.1', 4780))
                other.listen()
            for words in (['--token', self.token], ['--foreground']):
                done = self.web(*words)
                self.assertEqual(done.returncode, 1, done.stdout)
                self.assertIn('127.0.0.1:4780', done.stderr)
            self.assertEqual(self.web().returncode, 0)  # a person gets a link with the port in it


if __name__ == '__main__':
    cell.main(verbosity=2)
