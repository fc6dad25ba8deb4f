#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Runs random commands on both sides of a partition, on real mounts, and judges the merged trees (merge_oracle.py). Needs root.

Each history has a seed and a directory of its own; a batch of them shares one partition. The replicas must end equal, and all schemes
must give the same tree. Exit code 0: nothing was found; 1: failures; 2: bad arguments; 77: it cannot run here.
"""
import argparse
import collections
import contextlib
import dataclasses
import itertools
import os
import random
import re
import sys
import time

import histories
import merge_oracle
import shell
import two_sides
from deployment import TROUBLE, mm
from histories import NAMES, PAD, SIDES
from performer import Performer, together

SKIPPED = 77
SHRINK_ROUNDS = 12


def parse():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add('--pactfs', default=mm.BINARY, help='the program to test (default: $PACTFS, or build/pactfs)')
    add('--schemes', type=lambda text: text.split(','), default=list(two_sides.SCHEMES), help=f'with commas (default: {",".join(two_sides.SCHEMES)})')
    add('--seed', type=int, default=random.randrange(1 << 20), help='of the first history; the others count on (default: a random one)')
    add('--count', type=int, default=2000, help='histories for each scheme (default: 2000)')
    add('--batch', type=int, default=500, help='histories in one partition (default: 500)')
    add('--absence', choices=('short', 'long', 'both'), default='both',
        help='long: the clocks advance by 90 minutes, beyond every timeout (default: both, for every second batch)')
    add('--wait', type=float, default=0, metavar='S', help='a long absence also lasts so many real seconds (sessions end after 1800)')
    add('--sudden', action='store_true',
        help='begin before the partition is noticed, so that the changes of both sides interleave; trees are not compared then')
    add('--key', action='append', default=[], metavar='KEY=VALUE', help='a further key of the contract')
    add('--show', type=int, default=3, metavar='N', help='print so many of the smallest failures of each kind (default: 3)')
    add('--shrink', action='store_true', help='first leave out commands for as long as these still fail')
    add('--logs', metavar='DIR', help='keep the logs of nodes and mounts there')
    options = parser.parse_args()
    if not os.access(options.pactfs, os.X_OK):
        parser.error(f'{options.pactfs} is no program; run make, or give --pactfs')
    for scheme in set(options.schemes) - set(two_sides.SCHEMES):
        parser.error(f'there is no scheme {scheme}; there are: {", ".join(two_sides.SCHEMES)}')
    if options.count < 1 or options.batch < 1:
        parser.error('--count and --batch must be at least 1')
    mm.BINARY = os.path.abspath(options.pactfs)
    return options


@dataclasses.dataclass
class Outcome:
    history: histories.History
    absence: str
    faults: dict = dataclasses.field(default_factory=dict)  # kind -> sentence
    merged: dict = dataclasses.field(default_factory=dict)
    listed: list = dataclasses.field(default_factory=list)

    def verbs(self):
        return {(command.side, command.verb) for command in self.history.during}

    def plain(self, path):
        """The path as the history has it, without the padding of long names."""
        short = {self.history.spell(name): name for name in NAMES}
        return '/'.join(short.get(name, name) for name in path.split('/'))


def abridge(text, history):
    return re.sub(f'_?{PAD}+', '...', text).replace(f'{history.seed}.', 'v').encode(errors='backslashreplace').decode()


def describe(tree):
    """A file's contents are named by the tags in it, and its size."""
    links = collections.Counter(entry.inode for entry in tree.values())
    return '; '.join(f'{path} {entry.mode:o}{" linked" * (links[entry.inode] > 1)} {entry.version}' if entry.version else f'{path}/ {entry.mode:o}'
                     for path, entry in sorted(tree.items())) or 'nothing'


class Batch:
    """Histories that go through one partition and one reintegration."""

    def __init__(self, cell, performers, drawn, absence):
        self.cell, self.performers, self.absence = cell, performers, absence
        self.top = f'batch-{next(cell.numbers)}'
        self.outcomes = {f'{self.top}/{number}': Outcome(history, absence) for number, history in enumerate(drawn)}
        self.seconds = {}

    @contextlib.contextmanager
    def timed(self, name):
        began = time.monotonic()
        yield
        self.seconds[name] = time.monotonic() - began

    def perform(self, method, choose, sides=SIDES):
        """choose(history) gives commands; each side carries out its own. A history ends with its first error."""
        jobs = {performer: [(folder, outcome.history, commands) for folder, outcome in self.outcomes.items() if not outcome.faults
                            if (commands := [command for command in choose(outcome.history) if command.side == side])]
                for side, performer in zip(SIDES, self.performers) if side in sides}
        for errors in together(method, jobs):
            for folder, (kind, sentence) in errors.items():
                self.outcomes[folder].faults[kind] = sentence

    def diverge(self):
        """The sides take turns, so that the same change is the later one on every scheme."""
        def turns(history):
            return [list(commands) for _, commands in itertools.groupby(history.during, lambda command: command.side)]

        for turn in range(max(len(turns(outcome.history)) for outcome in self.outcomes.values())):
            self.perform('run', lambda history, turn=turn: sum(turns(history)[turn:turn + 1], []))

    def play(self, options):
        def held(history):
            return [command for command in history.during if command.verb == 'hold']

        cell = self.cell
        with self.timed('base'):
            shell.sh(cell.users[0].mount, f'mkdir {self.top}')
            cell.barrier()
            self.perform('create', lambda history: history.before)
            cell.barrier()
            self.perform('open', lambda history: [command for command in held(history) if command.number])
        with self.timed('partition'), cell.partition():
            if not options.sudden:
                cell.let_partition_be_noticed()
            self.diverge()
            if self.absence == 'long':
                cell.let_hours_pass()
                time.sleep(options.wait)  # lint: sleep-ok the absence is the fault
        with self.timed('merge'):
            cell.barrier()
        with self.timed('open files'):
            for side in SIDES:
                self.perform('finish', held, side)
                cell.barrier()
        conflicts = cell.conflicts()
        with self.timed('reading'), cell.partition(complete=True):  # or one replica would answer for all
            replicas = together('read', dict.fromkeys(self.performers, list(self.outcomes)))
        for folder, outcome in self.outcomes.items():
            if not outcome.faults:
                self.judge(outcome, folder, [trees[folder] for trees in replicas], conflicts)
        return list(self.outcomes.values())

    def judge(self, outcome, folder, trees, conflicts):
        for user, tree in zip(self.cell.users, trees):
            if isinstance(tree, OSError):
                outcome.faults['unreadable'] = f'on {user.name}: {tree}'
                return
            if merge_oracle.shape(tree) != merge_oracle.shape(trees[0]) or describe(tree) != describe(trees[0]):
                outcome.faults['replicas differ'] = f'{user.name} has {describe(tree)}'
        outcome.merged = {outcome.plain(path): entry for path, entry in trees[0].items()}
        inodes, prefix, listed = {entry.inode for entry in trees[0].values()}, f'/{folder}/', []
        for line in conflicts:
            inside = (line['path'] or '').startswith(prefix)
            if inside or line['inode'] in inodes:
                listed.append(merge_oracle.Listed(outcome.plain(line['path'][len(prefix):]) if inside else None, line['inode']))
                outcome.listed.append(f'{listed[-1].path} ({line["machine"]}: {line["became"]})')
        for kind, sentence in merge_oracle.judge(outcome.history, outcome.merged, listed):
            outcome.faults.setdefault(kind, sentence)


def smallest(outcomes, count):
    """Without those that have all the commands of a smaller one, and probably its cause."""
    chosen = []
    for outcome in sorted(outcomes, key=lambda one: one.history.weight()):
        if len(chosen) < count and not any(one.verbs() <= outcome.verbs() for one in chosen):
            chosen.append(outcome)
    return chosen


class Campaign:
    def __init__(self, options):
        self.options = options
        self.outcomes = {scheme: [] for scheme in options.schemes}
        self.troubles = 0

    def batches(self):
        options = self.options
        size = min(options.batch, (options.count + 1) // 2 if options.absence == 'both' else options.count)
        seeds = range(options.seed, options.seed + options.count)
        absences = itertools.cycle(('short', 'long') if options.absence == 'both' else [options.absence])
        return [(seeds[at:at + size], next(absences)) for at in range(0, options.count, size)]

    def show(self, heading, outcome, schemes, lines):
        history = outcome.history
        print(f'\n{heading}')
        for line in (*history.shell(), *(f'# {line}' for line in lines)):
            print('    ' + abridge(line, history))
        print(f'    # again: {sys.argv[0]} --schemes {schemes} --absence {outcome.absence} --count 1 --seed {history.seed}'
              + ' --sudden' * self.options.sudden, flush=True)

    def shrink(self, play, failures):
        """failures: (kind, outcome). Each is replaced by a simpler one that fails alike, for as long as there is one."""
        for _ in range(SHRINK_ROUNDS):
            before = list(failures)
            for absence in {outcome.absence for _, outcome in failures}:
                tries = [(at, simpler) for at, (_, outcome) in enumerate(failures) if outcome.absence == absence
                         for simpler in outcome.history.simpler() if simpler.before and simpler.during]
                for (at, _), outcome in zip(tries, play([history for _, history in tries], absence) if tries else ()):
                    kind, known = failures[at]
                    if kind in outcome.faults and outcome.history.weight() < known.history.weight():
                        failures[at] = kind, outcome
            if failures == before:
                return

    def run(self, scheme):
        options, outcomes, failures = self.options, self.outcomes[scheme], []
        logs = options.logs and os.path.join(options.logs, scheme)
        with two_sides.running(scheme, options.key, options.absence != 'short', logs) as cell, contextlib.ExitStack() as stack:
            performers = [Performer(user.mount) for user in cell.users]
            for performer in performers:
                stack.callback(performer.end)
            try:
                for seeds, absence in self.batches():
                    batch = Batch(cell, performers, map(histories.generate, seeds), absence)
                    outcomes += batch.play(options)
                    print(f'{scheme}: seeds {seeds[0]} to {seeds[-1]}, {absence} absence: {sum(bool(one.faults) for one in batch.outcomes.values())} '
                          f'failed ({", ".join(f"{name} {seconds:.1f} s" for name, seconds in batch.seconds.items())})', flush=True)
                    self.check_root(cell)
            except TROUBLE as error:
                self.trouble(scheme, f'seeds {seeds[0]} to {seeds[-1]}: {error}')
            for node in cell.crashed():
                self.trouble(scheme, f'node {node.name} ended with {node.child.returncode}: {" ".join(node.log().splitlines()[-2:])}')
            for kind in sorted({kind for outcome in outcomes for kind in outcome.faults}):
                failures += [(kind, one) for one in smallest([one for one in outcomes if kind in one.faults], options.show)]
            try:
                if options.shrink and len(outcomes) == options.count:
                    self.shrink(lambda drawn, absence: Batch(cell, performers, drawn, absence).play(options), failures)
            finally:
                for kind, outcome in failures:
                    self.show(f'{scheme}: {kind}', outcome, scheme, [outcome.faults[kind], f'merged: {describe(outcome.merged)}',
                                                                    f'listed: {"; ".join(outcome.listed) or "nothing"}'])

    def check_root(self, cell):
        """No history removes its own directory, so nothing belongs outside them."""
        names = os.fsdecode(shell.sh(cell.users[0].mount, 'ls -A')).splitlines()
        strays = [name for name in names if name != two_sides.MARKS and not name.startswith('batch-')]
        if strays:
            self.trouble(cell.scheme, f"in the volume's root: {' '.join(strays[:5])}")

    def trouble(self, scheme, sentence):
        self.troubles += 1
        print(f'{scheme}: FAILED: {sentence}', flush=True)

    def compare(self):
        """Returns the histories that passed on several schemes with different trees, by the groups of schemes that agree."""
        passed, differing = collections.defaultdict(dict), collections.defaultdict(list)
        for scheme, outcomes in self.outcomes.items():
            for outcome in outcomes:
                if not outcome.faults:
                    passed[outcome.history.seed][scheme] = outcome
        for by_scheme in passed.values():
            groups = collections.defaultdict(list)
            for scheme, outcome in by_scheme.items():
                groups[tuple(merge_oracle.shape(outcome.merged))].append(scheme)
            if len(groups) > 1:
                differing[tuple(map(tuple, groups.values()))].append(next(iter(by_scheme.values())))
        for groups, outcomes in differing.items():
            for outcome in smallest(outcomes, self.options.show):
                self.show('the schemes differ', outcome, ','.join(sum(groups, ())),
                          [f'{", ".join(group)}: {describe(passed[outcome.history.seed][group[0]].merged)}' for group in groups])
        return differing

    def summarise(self):
        """Returns whether all is well."""
        differing = {} if self.options.sudden else self.compare()
        print()
        for scheme, outcomes in self.outcomes.items():
            print(f'{scheme}: {len(outcomes)} histories, {sum(bool(outcome.listed) for outcome in outcomes)} with conflicts, '
                  f'{sum(bool(outcome.faults) for outcome in outcomes)} failed')
            for kind, count in collections.Counter(kind for outcome in outcomes for kind in outcome.faults).most_common():
                print(f'  {count:5} {kind}')
        if len(self.outcomes) > 1 and not self.options.sudden:
            print(f'{sum(map(len, differing.values()))} histories gave different trees')
        for groups, outcomes in differing.items():
            print(f'  {len(outcomes):5} {" against ".join(map(", ".join, groups))}')
        if self.troubles:
            print(f'{self.troubles} failures of a whole batch: see FAILED above')
        return not (differing or self.troubles or any(outcome.faults for outcomes in self.outcomes.values() for outcome in outcomes))


def main():
    options = parse()
    obstacle = two_sides.why_not('cc')
    if obstacle:
        print(f'skipped: {obstacle}')
        return SKIPPED
    campaign = Campaign(options)
    for scheme in options.schemes:
        try:
            campaign.run(scheme)
        except TROUBLE as error:
            campaign.trouble(scheme, str(error))
    return 0 if campaign.summarise() else 1


if __name__ == '__main__':
    mm.supervise()
    sys.exit(main())
