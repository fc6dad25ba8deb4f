#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A backup with snapshots crosses a slow link that fails at random, and its process is killed twice.

The server has a network namespace of its own. It is `rclone serve s3` where rclone has that, and else the harness's.
PACTFS_SOAK sends 200 MB at 5 Mbit/s, with outages of up to ten minutes, and takes 25 minutes. SEED repeats a run.
"""
import json
import os
import random
import subprocess
import sys
import time
import unittest

import harness
from backup_test import RCLONE, SOAK, listens
from harness import site, until
from harness.s3_server import BUCKET, KEY_ID, KEYS, REGION, SECRET

SIZE, MBIT, OUTAGES_S = (200_000_000, 5, (600, 90, 45, 20)) if SOAK else (30_000_000, 50, (3, 1))
SERVER = '10.91.0.2', 9000
OWN_SERVER = f'import signal; from harness import s3_server; s3_server.Server({SERVER}); signal.pause()'
STATES = 'monday', 'tuesday', None


def sh(line):
    return subprocess.check_output(['sh', '-ec', line], text=True)


def sent():
    """With all headers and retransmissions."""
    return json.loads(sh('ip -j -s link show near'))[0]['stats64']['tx']['bytes']


@unittest.skipUnless(os.geteuid() == 0, 'network namespaces need root')
class Uplink(site.Case):
    def start(self, *words):
        child = subprocess.Popen(words, cwd=os.path.dirname(os.path.abspath(__file__)), stderr=subprocess.DEVNULL)
        self.addCleanup(child.wait)
        self.addCleanup(child.kill)
        return child

    def serve(self):
        holder = self.start('unshare', '--net', 'sleep', 'infinity').pid
        until('it has a namespace', lambda: os.readlink(f'/proc/{holder}/ns/net') != os.readlink('/proc/self/ns/net'))
        self.there = f'nsenter --target {holder} --net'
        sh(f'''ip link add near up type veth peer name far netns {holder}; ip addr add 10.91.0.1/24 dev near
               {self.there} ip addr add {SERVER[0]}/24 dev far; {self.there} ip link set far up
               tc qdisc add dev near root tbf rate {MBIT}mbit burst 64k latency 200ms''')
        os.makedirs(self.path('served', BUCKET))
        rclone = ['rclone', 'serve', 's3', self.path('served'), '--addr', '%s:%d' % SERVER, '--config', '', '--auth-key', f'{KEY_ID},{SECRET}']
        self.start(*self.there.split(), *(rclone if RCLONE else [sys.executable, '-c', OWN_SERVER]))
        until('the server listens', lambda: listens(SERVER[1], SERVER[0]))

    def fill(self, node, mount):
        """Each state adds a third: one large file and many small ones."""
        for number, snapshot in enumerate(STATES):
            node.shell(f'''cd {mount}; mkdir {number}; head -c {SIZE // 4} /dev/urandom >{number}/large
                           head -c {SIZE // 12} /dev/urandom | split -b 100000 - {number}/; echo {number} | dd of=0/large conv=notrunc
                           rm 0/a{"abc"[number]}; sync .''')
            if snapshot:
                node.run('snapshot', 'create', 'work', snapshot)

    def test_outages_and_kills(self):
        seed = int(os.environ.get('SEED', random.randrange(1 << 30)))
        chance, node = random.Random(seed), self.cell(2)[0]
        node.create('work', 'replicas=2')
        mount = node.mount('work')
        self.fill(node, mount)
        self.serve()
        site.write(self.path('keys'), KEYS.encode())
        site.write(self.path('key'), os.urandom(32))
        target = (f's3://{BUCKET}/backups', '--endpoint', 'http://%s:%d' % SERVER, '--region', REGION, '--keys', self.path('keys'),
                  '--key', self.path('key'))
        words = [self.program, 'backup', 'create', 'work', *target, '--snapshots', '--home', node.home]
        faults = sorted((int(chance.uniform(0.05, 0.9) * SIZE), outage_s) for outage_s in (*OUTAGES_S, 0, 0))
        print(f'SEED={seed}, {"rclone" if RCLONE else "own server"}; after so many bytes, an outage of so many seconds or a kill: {faults}', flush=True)
        began, child = time.monotonic(), subprocess.Popen(words)
        self.addCleanup(lambda: child.kill())
        for after, outage_s in faults:
            until('it has come so far', lambda after=after: child.poll() is not None or sent() >= after, 900)
            self.assertIsNone(child.poll())
            if outage_s:
                sh(f'{self.there} ip link set far down; sleep {outage_s}; {self.there} ip link set far up')
                continue
            child.kill()
            child.wait()
            node.shell(f'echo {after} | dd of={mount}/2/large bs=1 seek=5000 conv=notrunc,fsync')
            child = subprocess.Popen(words)
        self.assertEqual(child.wait(900), 0)
        print(f'{SIZE} bytes took {time.monotonic() - began:.0f} s, and {sent()} bytes on the link: {sent() / SIZE:.2f} times as many', flush=True)
        self.assertLess(sent(), 1.5 * SIZE)

        node.run('backup', 'verify', *target)
        node.run('backup', 'restore', *target, 'again', '--create', 'again')
        self.assertEqual(sorted(os.listdir(self.path('again/.snapshots'))), sorted(STATES[:-1]))
        for below in (f'.snapshots/{snapshot}/' if snapshot else '' for snapshot in STATES):
            self.assertEqual(sh(f'rsync -aHAXnci --delete {mount}/{below} {self.path("again")}/{below}'), '', below)


if __name__ == '__main__':
    harness.main()
