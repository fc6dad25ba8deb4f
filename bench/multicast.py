#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""How fast three machines order messages: `pactfs group` and its protocol alone, beside corosync's closed process groups (CPG).

  bench/multicast.py [--build DIR] [--rounds N] [--count N] [--orders LIST] [--no-cast] [--json FILE]

One of three members says messages of 64 bytes and of 4 KiB, one and 64 at a time, and counts each when all three have it. With
`pactfs group` and with corosync, all three programs answer each message through the group. The machines are network namespaces
(tests/harness/machines.py), everything between them is encrypted, and the systems take turns. Prints the medians of all rounds. Needs root,
corosync, libcpg-dev, and the programs: ninja -C DIR pactfs tests/unit/tls/cast_bench
"""
import argparse
import json
import os
import signal
import statistics
import subprocess
import sys

TOP = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(TOP, 'tests'))
from harness import machines  # noqa: E402

SHAPES = ((64, 1), (64, 64), (4096, 1), (4096, 64))
CONFIG = '''totem {{
  version: 2
  cluster_name: bench
  transport: knet
  crypto_cipher: aes128
  crypto_hash: sha256
  keyfile: {top}/authkey
}}
nodelist {{
{nodes}}}
system {{
  sched_rr: no
  move_to_root_cgroup: no
  state_dir: /run/state
}}
logging {{
  to_stderr: yes
  to_syslog: no
}}
'''
NODE = '  node {{\n    ring0_addr: {0.address}\n    name: {0.name}\n    nodeid: {0.number}\n  }}\n'


class Cpg:
    """A daemon on each machine, with files below /run that only it and its clients see."""
    name = 'corosync CPG'

    def __init__(self, made, top, _):
        self.made, self.daemons, self.program = made, [], os.path.join(top, 'cpg_bench')
        subprocess.run(['cc', '-O2', '-o', self.program, os.path.join(TOP, 'bench', 'cpg.c'), '-lcpg'], check=True)
        with open(os.path.join(top, 'authkey'), 'wb') as file:
            file.write(os.urandom(256))
        config = os.path.join(top, 'corosync.conf')
        with open(config, 'w', encoding='utf-8') as file:
            file.write(CONFIG.format(top=top, nodes=''.join(NODE.format(machine) for machine in made)))
        own = f'mount -t tmpfs none /run && mkdir /run/state && exec corosync -f -c {config}'
        with open(os.path.join(top, 'corosync.log'), 'wb') as log:
            for machine in made:
                self.daemons.append(machine.popen('unshare', '--mount', 'sh', '-c', own, stdout=log, stderr=log))

    def start(self, machine, words, **options):
        daemon = self.daemons[machine.number - 1]
        return subprocess.Popen(['nsenter', '-t', str(daemon.pid), '-n', '-m', self.program, str(machine.number), *words], **options)

    def close(self):
        for daemon in self.daemons:
            daemon.kill()
            daemon.wait()


class Cast:
    """The members themselves talk to each other."""
    name = 'PactFS cast'

    def __init__(self, made, top, build):
        self.program, self.keys = os.path.join(build, 'tests/unit/tls/cast_bench'), os.path.join(top, 'keys')
        self.addresses = [f'{machine.address}:4800' for machine in made]
        subprocess.run([self.program, self.keys, 'keys'], check=True)

    def start(self, machine, words, **options):
        return machine.popen(self.program, self.keys, str(machine.number), *words, *self.addresses, **options)

    def close(self):
        pass


class Group:
    """A node on each machine, and a program at the other end of the pipes of `pactfs group`."""

    def __init__(self, made, top, order):
        self.name, self.order = f'pactfs group, {order}', order
        self.program, self.started, self.size = os.path.join(top, 'group_lines'), 0, len(made)

    @staticmethod
    def prepare(made, top, build):
        subprocess.run(['cc', '-O2', '-D_GNU_SOURCE', '-o', os.path.join(top, 'group_lines'), os.path.join(TOP, 'bench', 'group_lines.c')],
                       check=True)
        machines.BINARY = os.path.join(build, 'pactfs')
        made[0].init()
        for machine in made[1:]:
            machine.join(made[0])
        machines.until('the registry has three members', lambda: len(made[0].json('status')['registry']['members']) == len(made))

    def start(self, machine, words, **options):
        group = f'{self.order}{self.started // self.size}'  # a new one for each measurement
        self.started += 1
        return machine.popen(self.program, str(machine.number), *words, machines.BINARY, 'group', group, '--order', self.order,
                             '--home', machine.home, **options)

    def close(self):
        pass


def measure(system, made, shape, count):
    words = [str(shape[0]), str(shape[1]), str(count if shape[1] > 1 else count // 4)]
    others = [system.start(machine, words) for machine in made if machine.number != 2]
    try:
        said = system.start(made[1], words, stdout=subprocess.PIPE, text=True)
        out, _ = said.communicate(timeout=120)
        return json.loads(out)
    finally:
        for other in others:
            other.send_signal(signal.SIGKILL)
            other.wait()


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--build', default=os.path.join(TOP, 'build'))
    parser.add_argument('--rounds', type=int, default=5)
    parser.add_argument('--count', type=int, default=40000)
    parser.add_argument('--orders', default='sequencer', help='of pactfs group, separated by commas')
    parser.add_argument('--no-cast', action='store_true', help='leave out the protocol alone, which needs cast_bench')
    parser.add_argument('--json')
    options = parser.parse_args()
    found = {}
    with machines.Machines() as all_machines:
        made = [all_machines.add(name) for name in 'abc']
        systems = []
        try:
            Group.prepare(made, all_machines.top, os.path.abspath(options.build))
            systems += [Group(made, all_machines.top, order) for order in options.orders.split(',')]
            for system in (Cpg,) if options.no_cast else (Cast, Cpg):
                systems.append(system(made, all_machines.top, os.path.abspath(options.build)))
            for _ in range(options.rounds):
                for shape in SHAPES:
                    for system in systems:
                        found.setdefault((shape, system.name), []).append(measure(system, made, shape, options.count))
        finally:
            for system in systems:
                system.close()
    rows = []
    for (shape, name), some in sorted(found.items()):
        rows.append({'bytes': shape[0], 'outstanding': shape[1], 'system': name,
                     **{what: statistics.median(one[what] for one in some) for what in ('median_us', 'per_second')}})
        print('{bytes:5} bytes, {outstanding:2} at a time  {system:24} {median_us:9.1f} us  {per_second:9.0f} a second'.format(**rows[-1]))
    if options.json:
        with open(options.json, 'w', encoding='utf-8') as file:
            json.dump(rows, file, indent=1)


if __name__ == '__main__':
    main()
