# SPDX-License-Identifier: MIT
"""The smallest cell in which both sides of a partition can change one volume, for each scheme that permits it.

users[0] stays with the cell, and users[1] is partitioned from it: a laptop, or one of three nodes. Each replica has a user.
"""
import contextlib
import os
import shutil
import struct
import time

import shell
from deployment import Deployment, User, mm

SCHEMES = {'offline': ('--contract', 'offline', 'replicas=2'), 'edge': ('--contract', 'edge'), 'calendar': ('--contract', 'calendar'),
           'available-optimistic': ('replicate=available-optimistic',)}
VOLUME = 'v'
MARKS = 'marks'
RECOVERY_S = 400 if os.environ.get('PACTFS_SOAK') else 120
# The longest timeout is that of a session, 1800 times `failover`. The reclaiming of its inodes and the trimming of what it had not
# seen follow within two minutes. Time passes in steps, so that a connected client can renew its session in between.
FAILOVER_S = 1
STEP_S, STEPS, STEP_REAL_S = 300, 18, 0.25


def why_not(*tools):
    return mm.why_not() or next((f'not installed: {tool}' for tool in ('getfattr', *tools) if not shutil.which(tool)), None)


class TwoSides(Deployment):
    def __init__(self, machines, scheme):
        super().__init__(machines, RECOVERY_S)
        self.scheme, self.laptop, self.ahead_s = scheme, None, 0
        self.clock = os.path.join(self.scratch, 'clock')

    def steerable_clock(self):
        """The environment of a machine whose clock let_hours_pass() advances."""
        library = self.clock + '.so'
        mm.run('cc', '-O1', '-shared', '-fPIC', '-o', library, os.path.join(os.path.dirname(os.path.abspath(__file__)), 'clock_step.c'))
        with open(self.clock, 'wb') as file:
            file.write(struct.pack('q', 0))
        return [f'LD_PRELOAD={library}', f'CLOCK_STEP_FILE={self.clock}']

    def start(self, keys, steer_clock):
        offline = self.scheme == 'offline'
        machines = [self.machines.add(name) for name in ('ax' if offline else 'abc')]
        variables = ['PACTFS_WAYS=kept', *(self.steerable_clock() if steer_clock else ())]
        for machine in machines:
            machine.variables += variables
        first, *others = machines
        self.nodes, self.laptop = ([first], others[0]) if offline else (machines, None)
        first.init()
        for machine in others:
            machine.join(first, *(['--client'] if offline else []))
        if not offline:
            self.expect('the registry has three members', lambda: len(self.ask(first, 'status')['registry']['members']) == 3)
        self.command(first, 'volume', 'create', VOLUME, *SCHEMES[self.scheme], f'failover={FAILOVER_S}s', *keys)
        self.users = [User(machine.name, machine, machine.mount(VOLUME, f'mount-{machine.name}')) for machine in (first, *others[::-1])]
        shell.sh(self.users[0].mount, f'mkdir {MARKS}')
        if offline:
            self.command(self.laptop, 'hoard', 'create', VOLUME)
        self.expect('all replicas have the volume', lambda: all(shell.sh(user.mount, f'test -d {MARKS}') == b'' for user in self.users))
        self.barrier()

    def mark(self, user):
        """Makes a new file, and returns its path."""
        path = f'{MARKS}/{next(self.numbers)}'
        shell.sh(user.mount, f'echo > {path}; sync {path}', self.recovery_s)
        return path

    def nobody_lags(self):
        """A mount cannot tell: while its own replica lags, it asks another."""
        if self.laptop:
            taken = self.ask(self.laptop, 'hoard', 'list')['taken'][0]
            return taken['state'] == 'together' and taken['safe']
        return not any(row.get('lacks') for node in self.nodes for row in self.ask(node, 'volume', 'show', VOLUME)['replicas'])

    def barrier(self):
        """Returns when each replica has all changes in their final order: every scheme shows one writer's changes in order."""
        if self.laptop:
            self.expect('the laptop has sent its changes', self.nobody_lags)
        marks = ' '.join(self.mark(user) for user in self.users[:2])
        script = f'cat {marks}' if self.laptop else f'getfattr -n system.pactfs.state --only-values {marks}'
        for user in self.users:
            self.expect(f'{user.name} has all changes', lambda user=user: b'tentative' not in shell.sh(user.mount, script, self.recovery_s))
        self.expect('no replica lags', self.nobody_lags)

    @contextlib.contextmanager
    def partition(self, complete=False):
        """Both sides work on their own within the block. complete: each replica does."""
        away = [user.machine for user in self.users[1:None if complete else 2]]
        for machine in away:
            machine.cut()
        try:
            for user in self.users[:len(away) + 1]:
                # A mount that was using a remote replica loses what it wrote there last, until the partition ends.
                self.expect(f'{user.name} works alone', lambda user=user: self.mark(user))
            yield
        finally:
            for machine in away:
                machine.heal_network()

    def let_partition_be_noticed(self):
        """A replica knows that it is in the minority after twice `failover`."""
        time.sleep(3 * FAILOVER_S)  # lint: sleep-ok the absence is the fault

    def let_hours_pass(self):
        """On all machines alike; it takes a few seconds."""
        for _ in range(STEPS):
            self.ahead_s += STEP_S
            with open(self.clock, 'r+b', buffering=0) as file:
                file.write(struct.pack('q', self.ahead_s))
            time.sleep(STEP_REAL_S)  # lint: sleep-ok the absence is the fault
        for user in self.users[:2]:
            changed = int(shell.sh(user.mount, f'stat -c %Y {self.mark(user)}'))
            if changed < time.time() + self.ahead_s - STEP_S:
                raise RuntimeError(f'the clock of {user.name} does not follow {self.clock}')

    def conflicts(self):
        return self.ask(self.nodes[0], 'conflict', 'list', VOLUME)['conflicts']


@contextlib.contextmanager
def running(scheme, keys=(), steer_clock=False, logs=None):
    """keys: more of the contract. logs: a folder for the logs of nodes and mounts."""
    with mm.Machines() as machines:
        cell = TwoSides(machines, scheme)
        try:
            cell.start(keys, steer_clock)
            yield cell
        finally:
            if logs:
                cell.save_logs(logs)
