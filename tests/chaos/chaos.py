#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Runs ordinary programs on real mounts of each preset while faults strike, and judges what they see and what is left. Needs root.

Exit code 0: nothing was found; 1: findings; 2: bad arguments; 77: it cannot run here.
The seed decides commands and contents, not timing: a finding may take several tries to come again.
"""
import argparse
import collections
import itertools
import os
import random
import shlex
import shutil
import sys
import time

import deployment as deployments
import faults
import features
import presets
from chores import ALL_CHORES, CHORES
from deployment import TROUBLE, mm
from rounds import Round
from shell import Failed
from snapshots import FILE, Snapshots

SKIPPED = 77
SHOWN = 3  # findings of one kind in one round


def parse():
    listed = '\n'.join(f'  {name:10} {fault.__doc__} ({", ".join(fault.targets)})' for name, fault in faults.FAULTS.items())
    parser = argparse.ArgumentParser(description=__doc__, epilog=f'faults, and their targets:\n{listed}',
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add('--pactfs', default=mm.BINARY, help='the program to test (default: $PACTFS, or build/pactfs)')
    add('--seed', type=int, default=random.randrange(1 << 30), help='default: a random one')
    add('--presets', type=lambda text: text.split(','), help='with commas (default: all that the program has, and `coded`, which is `large` with rs(4+2))')
    add('--contract', action='append', default=[], metavar='KEY=VALUE', help='a key on top of each preset, as data=chunks (then the default preset is strong)')
    add('--faults', type=lambda text: text.split(','), default=list(faults.FAULTS), help='FAULT or FAULT:TARGET, with commas (default: all)')
    add('--duration', type=float, metavar='S', help='share so many seconds among the presets, with faults in random order (default: each fault once)')
    add('--hold', type=float, default=4, metavar='S', help='a fault lasts at least so long (default: 4)')
    add('--absence', type=float, default=30, metavar='S', help='how long an absence lasts (default: 30; sessions end after 3600)')
    add('--patience', type=int, default=15, metavar='S', help='writes that were promised to go on may wait so long (default: 15)')
    add('--recovery', type=int, default=60, metavar='S', help='the volume may take so long to recover (default: 60)')
    add('--without', type=lambda text: text.split(','), default=[], metavar='CHORES', help=f'leave out some of: {",".join(ALL_CHORES)}')
    add('--logs', metavar='DIR', help='keep the logs of rounds with findings there')
    add('--table', action='store_true', help='only print the table of preset by feature, as Markdown')
    add('--no-table', action='store_true', help='only run the rounds')
    options = parser.parse_args()
    if not os.access(options.pactfs, os.X_OK):
        parser.error(f'{options.pactfs} is no program; run make, or give --pactfs')
    mm.BINARY = os.path.abspath(options.pactfs)
    known = presets.names(mm.BINARY) + list(presets.VARIANTS)
    options.presets = options.presets or (['strong'] if options.contract else known)
    if options.contract and presets.LOCAL in options.presets:
        parser.error(f'the preset {presets.LOCAL} takes no --contract')
    for key in options.contract:
        if '=' not in key:
            parser.error(f'--contract takes KEY=VALUE; for a preset use --presets {key}')
    for preset in set(options.presets) - set(known):
        parser.error(f'there is no preset {preset}; there are: {", ".join(known)}')
    for chore in set(options.without) - set(ALL_CHORES):
        parser.error(f'there is no chore {chore}; there are: {", ".join(ALL_CHORES)}')
    try:
        options.plan = list(faults.plan(options.faults))
    except ValueError as error:
        parser.error(str(error))
    return options


class Campaign:
    def __init__(self, options):
        self.options, self.rounds, self.chores = options, 0, {}
        self.tally = collections.defaultdict(collections.Counter)  # (preset, kind) -> fault -> findings

    def report(self, preset, fault, findings):
        shown = collections.Counter()
        for kind, sentence in findings:
            self.tally[preset, kind][fault] += 1
            shown[kind] += 1
            if shown[kind] <= SHOWN:
                print(f'    {kind}: {sentence}', flush=True)

    def schedule(self, preset):
        """Yields (fault, target, seed)."""
        options = self.options
        plan = [(name, target) for name, target in options.plan if faults.applies(name, target, preset)]
        if options.duration is None:
            yield from ((name, target, options.seed) for name, target in plan)
            return
        end, seed = time.monotonic() + options.duration / len(options.presets), options.seed
        while plan:
            for name, target in random.Random(f'{seed} {preset}').sample(plan, len(plan)):
                yield name, target, seed
                if time.monotonic() > end:
                    return
            seed += 1

    def play(self, deployment, preset, turn, known, snapshots):
        name, target, seed = turn
        began, label = time.monotonic(), f'{name}:{target}'
        round_ = Round(deployment, faults.FAULTS[name](deployment, name, target, self.options), f'{seed} {preset} {label}')
        round_.run(self.chores[preset], known)
        if not round_.findings:
            snapshots.judge(round_)
        self.rounds += 1
        print(f'{preset:10} {label:18} {time.monotonic() - began:4.0f} s {sum(one.steps for one in round_.activities):5} steps  '
              f'{f"{len(round_.findings)} FINDINGS" if round_.findings else "clean"}{round_.remark}', flush=True)
        self.report(preset, label, round_.findings)
        if round_.findings:
            keys = ''.join(f' --contract {shlex.quote(key)}' for key in self.options.contract)
            print(f'    again: {sys.argv[0]} --pactfs {self.options.pactfs} --no-table --seed {seed} --presets {preset}{keys} --faults {label}', flush=True)
            if self.options.logs:
                deployment.save_logs(os.path.join(self.options.logs, f'{preset}-{name}-{target}-{seed}'))
        return round_

    def run(self, preset):
        turns = self.schedule(preset)
        for first in turns:
            try:
                self.run_cell(preset, itertools.chain([first], turns))
            except TROUBLE as error:
                print(f'{preset:10} between rounds', flush=True)
                self.report(preset, 'no fault', [('error', str(error))])

    def run_cell(self, preset, turns):
        """Rounds share a cell until one has findings, so that damage is blamed on the fault that did it."""
        disks = any(name == 'full-disk' for name, _ in self.options.plan)
        with deployments.running(preset, self.options.recovery, disks, self.options.contract) as deployment:
            if preset not in self.chores:
                self.chores[preset] = [name for name in features.usable(deployment) if name not in self.options.without]
            known, clean, snapshots = {'barriers', FILE}, [], Snapshots(deployment, self.chores[preset])
            for turn in turns:
                round_ = self.play(deployment, preset, turn, known, snapshots)
                if round_.findings:
                    return
                clean.append(round_)
            self.recheck(preset, clean[:-1])

    def recheck(self, preset, rounds):
        for round_ in rounds:
            try:
                findings = [(f'{kind} in a later round', sentence) for kind, sentence in round_.recheck()]
            except Failed as failure:
                findings = [('error in a later round', str(failure))]
            self.report(preset, f'{round_.fault.name}:{round_.fault.target}', findings)

    def table(self):
        rows = {}
        for preset in (name for name in self.options.presets if name not in presets.VARIANTS):
            with deployments.running(preset, self.options.recovery, keys=self.options.contract) as deployment:
                rows[preset] = features.row(deployment)
            for name in CHORES:
                if rows[preset][name][0] in features.BAD:
                    self.tally[preset, f'feature table: {rows[preset][name][0]}'][name] += 1
        print(features.markdown(rows), flush=True)

    def summarise(self):
        print(f'\n{self.rounds} round{"" if self.rounds == 1 else "s"}, {sum(sum(counts.values()) for counts in self.tally.values())} findings')
        for (preset, kind), counts in self.tally.items():
            print(f'  {preset:10} {kind}: {", ".join(f"{fault} ({count})" for fault, count in counts.items())}')


def main():
    options = parse()
    obstacle = mm.why_not() or next((f'not installed: {tool}' for tool in ('git', 'sqlite3') if not shutil.which(tool)), None)
    if obstacle:
        print(f'skipped: {obstacle}')
        return SKIPPED
    os.environ['PACTFS_WAYS'] = 'kept'
    campaign = Campaign(options)
    if not options.table:
        print(f'seed {options.seed}', flush=True)
        for preset in options.presets:
            campaign.run(preset)
    if not options.no_table:
        campaign.table()
    if not options.table:
        campaign.summarise()
    return 1 if campaign.tally else 0


if __name__ == '__main__':
    mm.supervise()
    sys.exit(main())
