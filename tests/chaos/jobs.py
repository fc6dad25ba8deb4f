#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Real jobs run on three workers while nodes, mounts and workers are killed, paused and partitioned. Needs root.

The oracle runs each job's script on the local disk. `pactfs run` must give the same output and exit code, and each job has one result.
Each job moves a file out of the volume, which must then be where `pactfs job log` says. After a short fault no job may have started twice.

Exit code 0: nothing was found; 1: findings; 2: bad arguments; 77: it cannot run here.
"""
import argparse
import dataclasses
import json
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import sys
import time

import faults
import shell
from deployment import TROUBLE, Cell, User, mm
from harness.processes import family_of, signal_all

CONTRACTS = {'write-back': (), 'write-through': ('cache=write-through+invalidate',)}
ROUNDS = 'kill:primary stop:primary partition:primary partition:client stop-mount stop-worker kill-worker kill-machine long-partition'.split()
SLOTS = 3
HELD_JOBS = 7  # they run throughout the fault; so many that each worker has one
SHORT_JOBS = 6  # they are submitted during the fault
LOST_AFTER_S = 20
RECOVERY_S = 120
PLACES = ('/tmp', '/var/tmp', '/dev/shm', '$HOME/.cache', '$PACTFS_IN', '$PACTFS_OUT')
# $1: its number; $2: the file that lets it end. It may run twice, so only its effects depend on whether it has run before.
SCRIPT = '''
if [ "$PACTFS_JOB" ]; then
    mkdir -p PLACE; [ ! -e $1/precious ] || mv $1/precious PLACE/
    mktemp $1/start.XXXXXX >$PACTFS_OUT/start
fi
seq $1 $(($1 * 3000))
until [ -e $2 ]; do echo unfinished >$1/sum || exit 9; PROGRESS; sleep 0.2; done
seq $1 | cksum | tee $1/sum
exit $(($1 % 3))
'''


class Worker:
    def __init__(self, cell: Cell, user: User) -> None:
        self.user = user
        self.log = pathlib.Path(cell.machines.top, f'worker-{user.name}.log')
        self.log.touch()
        self.start()

    def start(self) -> None:
        machine, before = self.user.machine, self.log.read_text().count(' serves ')
        with self.log.open('a') as log:
            self.process = machine.popen('env', f'TMPDIR={machine.folder}', mm.BINARY, 'job', 'serve', f'{self.user.mount}/queue', '--slots', str(SLOTS),
                                         '--lost-after', f'{LOST_AFTER_S}s', stdin=subprocess.DEVNULL, stderr=log)
        mm.until(f'the worker on {machine.name} serves', lambda: self.log.read_text().count(' serves ') > before)

    def kill(self) -> None:
        """With all its processes at once, as at a crash of its machine."""
        family = family_of(self.process.pid)
        signal_all(family, signal.SIGSTOP)
        signal_all(family, signal.SIGKILL)
        self.process.wait()


class WorkerFault(faults.Fault):
    targets = ('client',)

    @property
    def worker(self) -> Worker:
        return self.options.workers[0]


class StopWorker(WorkerFault):
    def strike(self) -> None:
        self.family = family_of(self.worker.process.pid)
        signal_all(self.family, signal.SIGSTOP)

    def heal(self) -> None:
        signal_all(self.family, signal.SIGCONT)


class KillWorker(WorkerFault):
    def strike(self) -> None:
        self.worker.process.kill()
        self.worker.process.wait()

    def heal(self) -> None:
        self.worker.start()


class KillMachine(KillWorker):
    def strike(self) -> None:
        self.worker.kill()


class LongPartition(faults.Partition):
    """It lasts until other workers have finished the jobs. So whatever a lost attempt then writes is wrong."""
    targets = ('client',)


LOSING = {'kill-worker': KillWorker, 'kill-machine': KillMachine, 'long-partition': LongPartition}
FAULTS = {**faults.FAULTS, 'stop-worker': StopWorker, **LOSING}


@dataclasses.dataclass
class Job:
    number: int
    script: str
    precious: str
    output: pathlib.Path
    run: subprocess.Popen


class Round:
    def __init__(self, cell: Cell, word: str, options: argparse.Namespace) -> None:
        self.cell, self.options = cell, options
        self.name, _, target = word.partition(':')
        self.fault = FAULTS[self.name](cell, self.name, target or FAULTS[self.name].targets[0], options)
        self.submitter = cell.users[1]
        self.queue, self.folder = f'{self.submitter.mount}/queue', f'{self.submitter.mount}/round-{next(cell.numbers)}'
        self.chance = random.Random(f'{options.seed} {word}')
        self.jobs: list[Job] = []
        self.findings: list[str] = []
        self.lost = 0

    def prepare(self) -> None:
        files = ''.join(f'mkdir {number}; echo {self.precious(number)} >{number}/precious; ' for number in range(1, HELD_JOBS + SHORT_JOBS + 1))
        shell.sh(self.submitter.mount, f'mkdir {self.folder}; cd {self.folder}; {files}sync .')
        self.fault.prepare()

    def precious(self, number: int) -> str:
        return f'only-copy-{os.path.basename(self.folder)}-{number}'

    def submit(self, gate: str) -> None:
        number, output = len(self.jobs) + 1, pathlib.Path(self.cell.new_path('output'))
        script = SCRIPT.replace('PLACE', self.chance.choice(PLACES))
        script = script.replace('PROGRESS', ':' if self.name in LOSING else 'echo >&2')  # two attempts would differ in that
        with output.open('wb') as out, output.with_suffix('.err').open('wb') as err:
            run = self.submitter.machine.popen('env', '-C', self.folder, mm.BINARY, 'run', self.queue, '--', 'sh', '-c', script, 'job', str(number), gate,
                                               stdin=subprocess.DEVNULL, stdout=out, stderr=err)
        self.jobs.append(Job(number, script, self.precious(number), output, run))

    def finish_jobs(self) -> None:
        shell.sh(self.folder, 'touch gate', RECOVERY_S)
        self.cell.expect('all jobs end', lambda: all(job.run.poll() is not None for job in self.jobs))

    def play(self) -> None:
        self.prepare()
        for _ in range(HELD_JOBS):
            self.submit('gate')
        self.cell.expect('the output of running jobs arrives', lambda: all(job.output.stat().st_size for job in self.jobs))
        self.fault.strike()
        try:
            for _ in range(SHORT_JOBS):
                self.submit('.')
                time.sleep(self.fault.hold_s / SHORT_JOBS)  # lint: sleep-ok the fault's duration
            if isinstance(self.fault, LongPartition):
                self.finish_jobs()
        finally:
            self.fault.heal()
        self.finish_jobs()
        self.cell.expect('all attempts end', lambda: all(len(family_of(worker.process.pid)) == 1 for worker in self.options.workers))
        self.cell.wait_healthy()
        listed = self.cell.ask(self.submitter.machine, 'job', 'list', self.queue)['jobs']
        for job in self.jobs:
            self.judge(job, [one for one in listed if one['command'][4] == str(job.number)])
        self.cell.command(self.submitter.machine, 'job', 'delete', self.queue, '--yes')

    def require(self, job: Job, holds: object, what: str) -> None:
        if not holds:
            self.findings.append(f'job {job.number}: {what}; run said: {job.output.with_suffix(".err").read_text()[-600:]}')

    def is_where_told(self, job: Job, name: str) -> bool:
        said = self.submitter.machine.popen(mm.BINARY, 'job', 'log', self.queue, name, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                                            text=True).communicate(timeout=RECOVERY_S)[1]
        places = ' '.join(re.findall(r' are in (\S+)', said))
        return bool(shell.sh(self.folder, f'grep -rlx {job.precious} {job.number} {places}'))

    def judge(self, job: Job, listed: list[dict]) -> None:
        local = pathlib.Path(self.cell.new_path('oracle'), str(job.number))
        local.mkdir(parents=True)
        wanted = subprocess.run(['sh', '-c', job.script, 'job', str(job.number), '.'], cwd=local.parent, capture_output=True, check=False)
        self.require(job, job.run.returncode == wanted.returncode, f'exit code {job.run.returncode}, not {wanted.returncode}')
        self.require(job, job.output.read_bytes() == wanted.stdout, f'other output: {job.output.stat().st_size} bytes, not {len(wanted.stdout)}')
        self.require(job, [one['state'] for one in listed] == ['done'], f'the queue has {json.dumps(listed)}')
        if [one['state'] for one in listed] != ['done']:
            return
        name, result = listed[0]['job'], os.path.relpath(listed[0]['result'], self.submitter.mount)
        self.lost += listed[0]['lost_attempts']
        published = sum(worker.log.read_text().count(f'{name}: exit code') for worker in self.options.workers)
        self.require(job, published <= 1, f'{published} workers have published a result')
        seen = {shell.sh(user.mount, f'cat {result}/stdout {os.path.basename(self.folder)}/{job.number}/sum') for user in self.cell.users}
        self.require(job, seen == {wanted.stdout + (local / 'sum').read_bytes()}, 'its result or its file in the volume differs')
        self.require(job, shell.within(RECOVERY_S / 4, lambda: self.is_where_told(job, name)), 'the file that it moved is not where the log says')
        starts = len(shell.sh(self.folder, f'ls {job.number}/start.*').split())
        self.require(job, self.name in LOSING or (starts, listed[0]['lost_attempts']) == (1, 0),
                     f'a short fault made it start {starts} times, and lose {listed[0]["lost_attempts"]} attempts')


def play(cell: Cell, contract: str, word: str, options: argparse.Namespace) -> bool:
    round_, began = Round(cell, word, options), time.monotonic()
    try:
        round_.play()
    except TROUBLE as trouble:
        round_.findings.append(str(trouble))
    finally:
        for job in round_.jobs:
            job.run.kill()
    if round_.name in LOSING and not round_.lost:
        round_.findings.append('the fault has cost no attempt, so it has tested nothing')
    round_.findings += [f'the worker on {worker.user.name} has ended' for worker in options.workers if worker.process.poll() is not None]
    print(f'{contract:14}{word:19}{len(round_.jobs)} jobs, {round_.lost} lost attempts, {time.monotonic() - began:3.0f} s: '
          f'{"FAILED" if round_.findings else "ok"}', *round_.findings, sep='\n    ', flush=True)
    if round_.findings:
        print(f'    again: {sys.argv[0]} --pactfs {options.pactfs} --seed {options.seed} --cache {contract} {word}', flush=True)
        if options.logs:
            cell.save_logs(os.path.join(options.logs, f'jobs-{contract}-{word}-{options.seed}'))
    return not round_.findings


def play_in_cell(contract: str, words: list[str], options: argparse.Namespace) -> bool:
    """Takes rounds from the list until one has findings."""
    with mm.Machines() as machines:
        cell = Cell(machines, RECOVERY_S)
        cell.start('strong', False, CONTRACTS[contract] or (f'grace={LOST_AFTER_S}s',))
        spare = cell.nodes[-1]
        cell.users.append(User(spare.name, spare, spare.mount(cell.volume, 'mount-spare')))
        options.workers = []
        try:
            for user in cell.users:
                options.workers.append(Worker(cell, user))
            while words:
                if not play(cell, contract, words.pop(0), options):
                    return False
        finally:
            for worker in options.workers:
                worker.kill()
    return True


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add('rounds', nargs='*', help=f'default: {" ".join(ROUNDS)}')
    add('--cache', choices=CONTRACTS, help='default: both')
    add('--hold', type=float, default=6, metavar='SECONDS', help='how long a short fault lasts (default: 6)')
    add('--pactfs', default=mm.BINARY, help='the program to test (default: $PACTFS, or build/pactfs)')
    add('--seed', type=int, default=random.randrange(1 << 30), help='default: a random one')
    add('--logs', metavar='DIR', help='keep the logs of rounds with findings there')
    options = parser.parse_args()
    if unknown := set(options.rounds) - set(ROUNDS):
        parser.error(f'there is no round {unknown.pop()}; there are: {" ".join(ROUNDS)}')
    if not os.access(options.pactfs, os.X_OK):
        parser.error(f'{options.pactfs} is no program; run make, or give --pactfs')
    if obstacle := mm.why_not() or (None if shutil.which('bwrap') else 'not installed: bubblewrap'):
        print(f'skipped: {obstacle}')
        return 77
    mm.BINARY, os.environ['PACTFS_WAYS'] = os.path.abspath(options.pactfs), 'kept'
    code = 0
    for contract in [options.cache] if options.cache else CONTRACTS:
        words = list(options.rounds or ROUNDS)
        while words:
            code |= not play_in_cell(contract, words, options)
    return code


if __name__ == '__main__':
    mm.supervise()
    sys.exit(main())
