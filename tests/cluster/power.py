#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""All machines of a cell lose power and come back, while another one wants a volume of theirs: power.py [ROUNDS]

Machines that are off do not answer at all, so whoever asked them waits. Each round prints the seconds from the moment when the last node
runs to the usable mount, and fails beyond 10. tests/cell/boot_test.py does the same with processes alone.
"""
import os
import subprocess
import sys
import threading
import time

from harness import machines as mm

SOON_S = 10


def switch_on(node):
    node.heal_network()
    node.up()


def one_round(nodes, client, helper, where):
    for node in nodes:
        node.kill()
        node.cut()
    process = client.popen(helper, 'test/work', where, '-o', f'home={client.home}', stderr=subprocess.PIPE, text=True)
    said = process.stderr.readline()  # that it waits
    starts = [threading.Thread(target=switch_on, args=[node]) for node in nodes]
    for start in starts:
        start.start()
    for start in starts:
        start.join()
    began = time.monotonic()
    code = process.wait(mm.TIMEOUT)
    took = time.monotonic() - began
    if code or 'waiting for test/work' not in said or took > SOON_S:
        raise AssertionError(f'exit code {code} after {took:.1f} s\n{said}{process.stderr.read()}')
    with open(os.path.join(where, 'rounds'), 'a', encoding='utf-8') as file:
        file.write('one\n')
    mm.run('umount', '-i', where)
    return took


def main():
    missing = mm.why_not()
    if missing:
        print(f'this cannot run here: {missing}')
        return 77
    rounds = int(sys.argv[1]) if len(sys.argv) > 1 else 50
    with mm.Machines() as machines:
        nodes, (client,) = machines.cell(3, clients=1)
        nodes[0].run('volume', 'create', 'work', '--home', nodes[0].home)
        helper, where = os.path.join(machines.top, 'mount.pactfs'), os.path.join(machines.top, 'work')
        os.symlink(mm.BINARY, helper)
        os.mkdir(where)
        took = []
        for count in range(rounds):
            took.append(one_round(nodes, client, helper, where))
            print(f'{count + 1}: {took[-1]:.1f} s', flush=True)
        print(f'{rounds} mounts, each at most {max(took):.1f} s after the last node')
    return 0


if __name__ == '__main__':
    mm.supervise()
    sys.exit(main())
