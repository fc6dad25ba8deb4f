#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Three clients compete for names and push to one git repository on the default contract, while one of them loses its network. Needs root.

Within the grace period no program may get an error, and each name has one winner. After a longer outage that client's programs may fail,
but each acknowledged change must be in the volume, or in what `pactfs unsent recover` extracts.

A round is the outage in seconds, and any of:
  +kill     the primary is killed during the outage
  +clock    the clients' wall clocks step back and forth
  +busy     the others compete before the outage too; otherwise the client is alone until then, and so has exclusive leases
  +grace=S  the volume has this grace period

Exit code 0: nothing was found; 1: findings; 2: bad arguments; 77: it cannot run here.
"""
import argparse
import collections
import json
import os
import pathlib
import random
import re
import shutil
import struct
import subprocess
import sys
import time

import contenders
import shell
from deployment import TROUBLE, Deployment, mm

HERE = pathlib.Path(__file__).resolve().parent
ROUNDS = ('1 2+busy 3+clock 5 5+kill 10+busy+clock 20+kill+busy+clock 35+clock 50 50+kill '
          '12+grace=5 12+busy+grace=5 12+clock+grace=5 20+kill+grace=5 75').split()
GRACE_S = 60
RECOVERY_S = 120
CLOCK_OFFSETS_S = (-30, -2, 0, 2, 30)
SHOWN = 3  # findings of one kind in one round


class Plan:
    def __init__(self, text):
        found = re.fullmatch(r'(\d+)(?:\+(?:kill|clock|busy|grace=(\d+)))*', text)
        if not found:
            raise argparse.ArgumentTypeError(f'{text} is no round; one is 5+kill+clock')
        self.text, self.outage_s = text, int(found[1])
        self.keys = [f'grace={found[2]}s'] if found[2] else []
        self.outlasts_grace = self.outage_s >= int(found[2] or GRACE_S)
        self.kill, self.clock, self.busy = (word in text for word in ('kill', 'clock', 'busy'))


class Cell(Deployment):
    def start(self):
        self.nodes, self.clients = self.machines.cell(3, 3)
        library = self.new_path('clock')
        mm.run('cc', '-O1', '-shared', '-fPIC', '-DWALL_ONLY', '-o', library, str(HERE / 'clock_step.c'))
        for client in self.clients:
            pathlib.Path(client.folder, 'clock').write_bytes(bytes(8))
            client.variables += [f'LD_PRELOAD={library}', f'CLOCK_STEP_FILE={client.folder}/clock']

    def set_clocks(self, offsets):
        for client, offset in zip(self.clients, offsets):
            with open(f'{client.folder}/clock', 'r+b') as file:
                file.write(struct.pack('q', offset))

    def wait_healthy(self, volume):
        self.expect('the volume is healthy', lambda: self.command(self.nodes[0], 'volume', 'show', volume, '--watch', seconds=RECOVERY_S))

    def primary(self, volume):
        shown = self.ask(self.nodes[0], 'volume', 'show', volume)
        name = next(row['name'] for row in shown['replicas'] if row['node'] == shown['view']['primary'])
        return next(node for node in self.nodes if node.name == name)


class Program:
    """A contender's process."""

    def __init__(self, cell, kind, client, mount):
        self.kind, self.client = kind, client
        self.output, scratch = pathlib.Path(cell.new_path('wins')), cell.new_path(kind)
        os.mkdir(scratch)
        with open(self.output, 'wb') as out:
            self.child = subprocess.Popen([sys.executable, HERE / 'contenders.py', kind, client.name, f'{mount}/{kind}', scratch],
                                          stdin=subprocess.PIPE, stdout=out, stderr=subprocess.PIPE, env=shell.ENVIRONMENT, bufsize=0,
                                          start_new_session=True)  # a fence covers a process group

    def start(self):
        self.child.stdin.write(b'.')

    def wins(self):
        return [contenders.Win(self.client.name, *line.split()) for line in self.output.read_text().split('\n')[1:-1]]


class Round:
    def __init__(self, cell, plan, seed):
        self.cell, self.plan, self.rng = cell, plan, random.Random(f'{seed} {plan.text}')
        self.volume, self.victim = f'v{next(cell.numbers)}', cell.clients[0]
        self.mounts, self.programs, self.findings = {}, [], []
        self.kept_names, self.kept_files, self.lasted_s = set(), set(), 0

    def prepare(self):
        cell = self.cell
        cell.command(cell.nodes[0], 'volume', 'create', self.volume, *self.plan.keys)
        cell.wait_healthy(self.volume)
        self.mounts = {client: client.mount(self.volume, f'{self.volume}-{client.name}') for client in cell.clients}
        self.programs = [Program(cell, kind, client, mount) for client, mount in self.mounts.items() for kind in contenders.KINDS]
        cell.expect('the programs are ready', lambda: all(program.output.stat().st_size for program in self.programs))

    def let_pass(self, seconds):
        end = time.monotonic() + seconds
        while (left := end - time.monotonic()) > 0:
            if self.plan.clock:
                self.cell.set_clocks(self.rng.choices(CLOCK_OFFSETS_S, k=len(self.cell.clients)))
            time.sleep(min(left, 0.2))  # lint: sleep-ok the length of a fault, or its random moment

    def suffer(self):
        cell, plan = self.cell, self.plan
        primary = cell.primary(self.volume)
        early = [program for program in self.programs if plan.busy or program.client is self.victim]
        shell.sh(self.mounts[self.victim], ''.join(f'mkdir {name}; (cd {name}; {kind.setup}); ' for name, kind in contenders.KINDS.items()) + 'sync .')
        for program in early:
            program.start()
        cell.expect('each kind of program has had a success', lambda: {one.kind for one in early if one.wins()} == set(contenders.KINDS))
        self.let_pass(self.rng.uniform(0.1, 0.6))
        self.victim.cut()
        end = time.monotonic() + plan.outage_s
        for program in set(self.programs) - set(early):
            program.start()
        if plan.kill:
            self.let_pass(self.rng.uniform(0, plan.outage_s / 4))
            primary.kill()
        self.let_pass(end - time.monotonic())
        if plan.outlasts_grace:  # however late a loaded primary ends the period
            self.await_progress('the others go on during the outage', [one for one in self.programs if one.client is not self.victim])
        self.lasted_s = time.monotonic() - end + plan.outage_s
        self.victim.heal_network()
        if plan.kill:
            primary.up()

    def await_progress(self, what, programs):
        """Of those that always succeed. Two more steps: the first may have been under way."""
        wanted = {program: len(program.wins()) + 2 for program in programs if program.kind in ('notes', 'git')}
        self.cell.expect(what, lambda: all(one.child.poll() or len(one.wins()) >= count for one, count in wanted.items()))

    def stop(self):
        self.await_progress('the programs go on', self.programs)
        for program in self.programs:
            program.child.stdin.close()
        for program in self.programs:
            with program.child.stderr as said:
                if program.child.wait(RECOVERY_S) and not (self.plan.outlasts_grace and program.client is self.victim):
                    self.findings.append(('error', f'{program.kind} on {program.client.name}: {" ".join(said.read().decode().split())}'))
        self.cell.set_clocks([0] * len(self.cell.clients))
        for mount in self.mounts.values():  # a sync may report the changes that are kept
            self.cell.expect(f'{mount} has sent its changes', lambda: shell.sh(mount, 'mktemp -d -p .; sync .'))

    def recover(self, client):
        for kept in self.cell.ask(client, 'unsent', 'list')['unsent']:
            folder = pathlib.Path(self.cell.new_path('recovered'))
            self.cell.command(client, 'unsent', 'recover', kept['id'], str(folder))
            changes = [json.loads(line) for line in (folder / 'changes').read_text().splitlines()]
            if not self.plan.outlasts_grace or client is not self.victim:
                self.findings.append(('refused', f'{len(changes)} changes of {client.name} were not applied; the first is {changes[0]}'))
                continue
            self.kept_names |= {(client.name, os.path.basename(change.get(key, ''))) for change in changes for key in ('path', 'name', 'new_name')}
            self.kept_files |= {path.read_bytes() for path in (folder / 'files').rglob('*') if path.is_file()}

    def judge(self):
        copy = pathlib.Path(self.cell.new_path('copy'))
        for client in self.cell.clients:
            self.recover(client)
        shell.sh(self.mounts[self.cell.clients[-1]], f'cp -r . {copy}')
        for name, kind in contenders.KINDS.items():
            wins = [win for program in self.programs if program.kind == name for win in program.wins()]
            verdicts = contenders.verdicts(kind, copy / name, wins, self.kept_names, self.kept_files)
            self.findings += [(finding, f'{name}: {sentence}') for finding, sentence in verdicts]
        shell.sh(self.mounts[self.victim], f'diff -r . {copy}')
        shutil.rmtree(copy)

    def run(self):
        try:
            self.prepare()
            self.suffer()
            self.stop()
            self.judge()
            for client, mount in self.mounts.items():
                refused = client is self.victim and self.kept_names  # umount reports that too
                client.run('umount', mount, '--home', client.home, code=None if refused else 0)
        except TROUBLE as error:
            self.findings.append(('no recovery', str(error)))
        finally:
            for program in self.programs:
                program.child.kill()
        self.findings += [('crash', f'node {node.name} has ended') for node in self.cell.crashed()]


def play(cell, plan, options):
    """Whether the round was clean."""
    round_, shown = Round(cell, plan, options.seed), collections.Counter()
    round_.run()
    wins = [win for program in round_.programs for win in program.wins()]
    print(f'outage {plan.text:20} lasted {round_.lasted_s:3.0f} s, {len(wins):5} successes, '
          f'{sum((win.machine, win.name) in round_.kept_names for win in wins):3} recovered  '
          f'{f"{len(round_.findings)} FINDINGS" if round_.findings else "clean"}', flush=True)
    for kind, sentence in round_.findings:
        shown[kind] += 1
        if shown[kind] <= SHOWN:
            print(f'    {kind}: {sentence}')
    if round_.findings:
        print(f'    again: {sys.argv[0]} --pactfs {options.pactfs} --seed {options.seed} {plan.text}', flush=True)
        if options.logs:
            cell.save_logs(os.path.join(options.logs, f'outage-{plan.text}-{options.seed}'))
    return not round_.findings


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add('rounds', nargs='*', type=Plan, help=f'default: {" ".join(ROUNDS)}')
    add('--pactfs', default=mm.BINARY, help='the program to test (default: $PACTFS, or build/pactfs)')
    add('--seed', type=int, default=random.randrange(1 << 30), help='default: a random one')
    add('--logs', metavar='DIR', help='keep the logs of rounds with findings there')
    options = parser.parse_args()
    if not os.access(options.pactfs, os.X_OK):
        parser.error(f'{options.pactfs} is no program; run make, or give --pactfs')
    if obstacle := mm.why_not() or next((f'not installed: {tool}' for tool in ('git', 'cc') if not shutil.which(tool)), None):
        print(f'skipped: {obstacle}')
        return 77
    mm.BINARY, os.environ['PACTFS_WAYS'] = os.path.abspath(options.pactfs), 'kept'
    plans, code = collections.deque(options.rounds or map(Plan, ROUNDS)), 0
    while plans:  # rounds share a cell until one has findings
        with mm.Machines() as machines:
            cell = Cell(machines, RECOVERY_S)
            cell.start()
            while plans:
                if not play(cell, plans.popleft(), options):
                    code = 1
                    break
    return code


if __name__ == '__main__':
    mm.supervise()
    sys.exit(main())
