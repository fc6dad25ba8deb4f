#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Does a large group hold together under load? Every machine has a copy, all changes have one order, and nothing fails.

  bench/group.py [--replicas N] [--minutes N] [--mounts N] [--json FILE] [--keep] [KEY=VALUE...]

Each replica is a node in a network namespace of its own (tests/harness/machines.py); three of them keep the registry. Programs append,
replace files and make directories on some of the mounts all the time (tests/cluster/load.py). Any change of the view is a false suspicion:
somebody was taken for dead. At the end everything that was acknowledged has to be there, on each mount. Ends with 1 when anything was wrong.
Needs root, /dev/fuse and etcd.
"""
import argparse
import json
import os
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), 'tests', 'cluster'))
sys.dont_write_bytecode = True
import load  # noqa: E402  (found through the path above)
from harness import machines as mm  # noqa: E402

VOLUME = 'shared'
LOOK_S = 1.0
END_S = 120


def resident(pids):
    """Memory of all these processes, in MiB."""
    total = 0
    for pid in pids:
        try:
            with open(f'/proc/{pid}/status', encoding='ascii') as status:
                total += next((int(line.split()[1]) for line in status if line.startswith('RssAnon:')), 0)
        except OSError:
            pass
    return total / 1024


class Group:
    def __init__(self, machines, options):
        self.options, self.loads, self.mounts = options, [], []
        self.nodes = [machines.add(f'n{number}') for number in range(1, options.replicas + 1)]
        self.nodes[0].init()
        for node in self.nodes[1:]:
            node.join(self.nodes[0])
        first = self.nodes[0]
        first.run('volume', 'create', VOLUME, '--contract', 'config', f'replicas={options.replicas}', *options.contract, '--home', first.home)
        mm.until('all have a copy', lambda: len(self.view()['members']) == options.replicas, 300)

    def view(self):
        try:
            return self.nodes[0].json('volume', 'show', VOLUME).get('view') or {'members': [], 'number': 0}
        except (RuntimeError, ValueError):  # it is busy
            return {'members': [], 'number': 0}

    def begin(self):
        """On the last machines: the first ones have the registry."""
        users = self.nodes[-self.options.mounts:]
        self.mounts = [(node, node.mount(VOLUME, f'mount-{node.name}')) for node in users]
        names = [node.name for node in users]
        for (_, where), name, other in zip(self.mounts, names, names[1:] + names[:1]):
            self.loads.append(subprocess.Popen([sys.executable, load.__file__, where, name, other], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                               text=True))

    def watch(self):
        """Views that came, as (seconds since the beginning, view), and the most memory that all had together."""
        began, seen, most = time.monotonic(), [self.view()], 0.0
        changes = []
        while time.monotonic() - began < 60 * self.options.minutes:
            time.sleep(LOOK_S)
            view = self.view()
            most = max(most, resident([pid for node in self.nodes for pid in mm.family_of(node.pid)]))
            if view['number'] and view['number'] != seen[-1]['number']:
                seen.append(view)
                changes.append((time.monotonic() - began, view))
                print(f'{changes[-1][0]:7.1f} s  view {view["number"]}: {len(view["members"])} members', flush=True)
        return changes, most

    def end(self):
        """What the programs say, and what is wrong with what is there."""
        wrong, told = [], []
        for one in self.loads:
            told.append(json.loads(one.communicate(timeout=END_S)[0]))
        for one in told:
            wrong += [f'{one["name"]}: {error}' for error in one['errors']]
            for _, where in self.mounts:
                wrong += [f'{os.path.basename(where)}: {sentence}' for sentence in load.verify(where, one)]
        for node, where in self.mounts:
            node.umount(where, END_S)
        return told, wrong


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--replicas', type=int, default=16)
    parser.add_argument('--minutes', type=float, default=10)
    parser.add_argument('--mounts', type=int, default=3)
    parser.add_argument('--json')
    parser.add_argument('--keep', action='store_true', help='when anything was wrong, the folder with the logs')
    parser.add_argument('contract', nargs='*', metavar='KEY=VALUE')
    options = parser.parse_args()
    reason = mm.why_not()
    if reason:
        sys.exit(reason)
    with mm.Machines() as machines:
        began = time.monotonic()
        group = Group(machines, options)
        print(f'{options.replicas} replicas after {time.monotonic() - began:.0f} s', flush=True)
        group.begin()
        changes, most = group.watch()
        told, wrong = group.end()
        machines.keep = options.keep and bool(changes or wrong)
        if machines.keep:
            print(f'what the nodes said is in {machines.top}/*.log')
    calls = sum(3 * one['count'] for one in told)
    report = {'replicas': options.replicas, 'minutes': options.minutes, 'views': [view for _, view in changes], 'changes': calls,
              'longest': max(one['longest'] for one in told), 'memory_mib': most, 'wrong': wrong}
    if options.json:
        with open(options.json, 'w', encoding='utf-8') as file:
            json.dump(report, file, indent=1)
    print(f'{calls} changes on {len(told)} mounts, the longest took {report["longest"]:.1f} s; all nodes together had {most:.0f} MiB; '
          f'{len(changes)} false suspicions', *wrong, sep='\n')
    return bool(wrong or changes)


if __name__ == '__main__':
    sys.exit(main())
