# SPDX-License-Identifier: MIT
"""One round: programs work in a new directory, one fault strikes and ends, the volume has to recover, and the files are judged."""
import os
import shutil
import threading
import time

import content
import oracle
import presets
import shell
from activity import Wrong
from chores import Chores, Refused
from commands import Commands, Divergence
from deployment import TROUBLE, Unsettled
from guests import Guest
from programs import Git, SQLite
from streams import Appender, Browser, CodedFile, LargeFiles

DIVERGENCES = 40
LEAD_S = 0.5  # programs work for so long before the fault, and after it
LARGE = 'large'


class Round:
    """findings: (kind, sentence) for each broken promise."""

    def __init__(self, deployment, fault, seed):
        self.deployment, self.fault, self.seed = deployment, fault, seed
        self.scratch = deployment.new_path('round')
        self.folder = os.path.basename(self.scratch)
        os.mkdir(self.scratch)
        promise = deployment.promise
        self.calm = fault.name == 'none'
        self.struck = [user for user in deployment.users if user.machine in fault.victims and not fault.harmless]
        self.autonomous = promise.multi_writer or promise.offline
        self.diverges = bool(self.struck) and fault.isolates and self.autonomous
        self.findings, self.activities, self.threads, self.appenders = [], [], [], {}
        self.over = threading.Event()
        self.files, self.remark = {}, ''

    # --- work ---

    def add(self, kind, name, users):
        activity = kind(self, name, users)
        shell.sh(activity.user.mount, f'mkdir -p {self.folder}/{name}')
        activity.prepare()
        self.activities.append(activity)
        return activity

    def cast(self, chores):
        """Decides who does what."""
        promise, fault, users = self.deployment.promise, self.fault, self.deployment.users
        if promise.multi_writer and fault.halts:
            users = [user for user in users if user not in self.struck]
        if self.deployment.preset == presets.VM:  # a host without a guest may lose unsynced changes when all nodes fail
            for user in users if fault.total else users[:1]:
                self.add(Guest, f'guest-{user.name}', [user])
        for user in users:
            self.appenders[user] = self.add(Appender, f'append-{user.name}', [user])
            self.deployment.barrier()
        if promise.multi_writer and fault.forgets and set(users) & set(self.struck):
            return  # the user is taken back in time, where other programs would fail rightly
        # A laptop goes on alone whenever the cell is slow to answer, and reads its own replica then.
        shared = promise.linearisable and (self.calm or not promise.offline)
        first, last = (users, users[::-1]) if shared else (users[:1], users[-1:])
        self.add(Commands, 'commands-1', first)
        self.add(Commands, 'commands-2', last)
        self.add(Git, 'git', first)
        self.add(SQLite, 'sqlite', first)
        self.add(LargeFiles, LARGE, users[:1])
        if self.deployment.fragments:
            self.add(CodedFile, 'coded', users[-1:])
        self.add(Browser, 'browser', users[-1:])
        names = [name for name in chores if self.suits(name)]
        if 'emigrate' in names:  # beside the other chores, so that the fault strikes this one each time
            names.remove('emigrate')
            self.deployment.other_cell()
            self.add(Chores, 'emigration', users[-1:]).names = ['emigrate']
        if names:
            self.add(Chores, 'chores', users[-1:]).names = names
        for number in range(DIVERGENCES if self.diverges else 0):
            self.add(Divergence, f'both-{number}', users[:1])

    def suits(self, chore):
        """A move must not take the primary out of the fault, or hide an expulsion."""
        if chore == 'move':
            return self.fault.target != 'primary' and not self.fault.keeps_view
        if chore == 'emigrate':  # the other volume has the same preset
            return self.deployment.preset in ('strong', 'large') and self.fault.target in ('primary', 'backup') and not (
                self.fault.harmless or self.fault.forgets or self.fault.at_rest)
        if chore == 'migrate':  # it takes seconds, so the fault strikes before the primary changes
            fault = self.fault
            node_fails = fault.target in ('primary', 'backup') and not (fault.harmless or fault.forgets or fault.at_rest)
            return self.calm or (node_fails and self.deployment.promise.tolerates_disk_loss)
        # --on also confines the chunks, so it is refused with fewer nodes than fragments.
        return chore != 'relocate' or (self.calm and not self.deployment.promise.multi_writer and not self.deployment.fragments)

    def may_fail(self, user):
        if self.fault.harmless or self.diverges:
            return False
        return user in self.struck or (self.fault.name == 'full-disk' and not self.deployment.promise.tolerates_failure)

    def attempt(self, activity, action):
        """Whether the action succeeded."""
        try:
            action()
            return True
        except Wrong as wrong:
            self.report(wrong.kind, f'{activity.name}: {wrong}')
        except (shell.Failed, Refused, Unsettled) as failure:
            # An administrator's command may say that it could not be done, as long as something has really failed.
            excused = not self.fault.harmless if isinstance(activity, Chores) else self.may_fail(activity.user)
            if not excused:
                self.report('error', f'{activity.name} on {activity.user.name}: {failure}')
        activity.failed = True
        return False

    def work(self, activity):
        while not self.over.is_set() and not self.done(activity):
            activity.user = activity.rng.choice(activity.users)
            activity.steps += self.attempt(activity, activity.step)
            self.over.wait(activity.pause_s)

    @staticmethod
    def done(activity):
        return activity.steps == activity.steps_max or (activity.failed and not activity.survives_errors)

    def start_work(self):
        self.threads = [threading.Thread(target=self.guarded, args=(activity,), name=activity.name, daemon=True)
                        for activity in self.activities]
        for thread in self.threads:
            thread.start()

    def await_work(self):
        try:
            self.deployment.expect('all commands have ended', lambda: not any(thread.is_alive() for thread in self.threads))
        except Unsettled as error:
            raise Unsettled(f'{error}; still running: {", ".join(one.name for one in self.threads if one.is_alive())}') from None

    def guarded(self, activity):
        try:
            self.work(activity)
        except Exception as error:  # a thread that died in silence would pass for one that found nothing
            self.report('harness', f'{activity.name}: {error!r}')
            activity.failed = True

    def report(self, kind, sentence):
        self.findings.append((kind, sentence.replace(self.scratch + '/', '').replace(self.deployment.machines.top + '/', '')))

    # --- the fault ---

    def may_wait(self, appender):
        """The appenders share a file, of which a silent client may have unsent changes."""
        return self.fault.target == 'client' and appender.user not in self.struck and self.deployment.awaits(self.fault.victim)

    def judge_outage(self, stuck, began):
        """The programs move the primary, so the backup that was chosen may have become the primary before the fault struck."""
        fault = self.fault
        cause, leads = self.deployment.outage(fault.victim)
        if self.deployment.failovers.may_wait('primary' if leads else fault.target, cause):
            self.remark = f', but waited for the primary. {cause}'
        else:
            self.report('unavailable', f'{" and ".join(stuck)} could not write for {fault.options.patience} s, until the fault was ended after '
                                       f'{time.monotonic() - began:.0f} s, although only {fault.victim.name} was struck. {cause}')

    def hold(self):
        """The fault lasts until those who were promised progress have made some."""
        fault, promise, began = self.fault, self.deployment.promise, time.monotonic()
        promised = [] if fault.harmless or fault.total or not (promise.tolerates_failure or fault.target == 'client') else [
            appender for user, appender in self.appenders.items() if user not in self.struck or self.diverges]
        large = [activity for activity in self.activities if activity.name == LARGE and fault.large_files]
        finite = [activity for activity in self.activities if activity.steps_max == 1 and self.diverges]
        self.over.wait(fault.hold_s)
        if fault.harmless or promised:
            shell.within(shell.DEADLINE_S / 2, lambda: all(self.done(one) or one.steps >= fault.large_files for one in large))
        # Two more steps: the first may have been under way.
        wanted = {appender: appender.steps + 2 for appender in promised}
        if shell.within(fault.options.patience, lambda: all(one.steps >= steps or self.may_wait(one) for one, steps in wanted.items())):
            if wanted:
                self.deployment.failovers.succeeded(fault.target)
        else:
            self.judge_outage([one.user.name for one, steps in wanted.items() if one.steps < steps], began)
        if not shell.within(shell.DEADLINE_S, lambda: all(map(self.done, finite))):
            raise Unsettled('commands did not end during the partition')

    def suffer(self):
        fault, deployment = self.fault, self.deployment
        deployment.barrier()
        fault.prepare()
        for appender in self.appenders.values():
            appender.step()
        deployment.barrier()
        view = fault.keeps_view and deployment.view()
        if fault.at_rest or fault.harmless or self.diverges:
            fault.strike()
            self.start_work()
        else:
            self.start_work()
            self.over.wait(LEAD_S)
            fault.strike()
        try:
            self.hold()
        finally:
            fault.heal()
        self.over.wait(LEAD_S)
        self.over.set()
        self.await_work()
        deployment.wait_healthy()
        if view and deployment.view() != view:
            self.report('expelled', f'the view went from {view} to {deployment.view()} although nothing failed')
        deployment.barrier()
        for activity in self.activities:
            self.attempt(activity, activity.finish)
        deployment.barrier()
        deployment.wait_chunks_whole()

    # --- verdicts ---

    def fetch(self, user, names):
        """A local copy of these entries of the volume's root, as the user sees them."""
        copy = os.path.join(self.scratch, f'copy-{user.name}')
        os.mkdir(copy)
        shell.finish(shell.start(['cp', '-r', *(os.path.join(user.mount, name) for name in names), copy]), f'cp -r on {user.name}')
        return copy

    def judge(self, known):
        one, other = self.deployment.users
        names = set(os.fsdecode(shell.sh(one.mount, 'ls -A')).splitlines()) - known
        copy, second = self.fetch(one, names), self.fetch(other, names)
        tree = content.tree(copy)
        for _, sentence in list(oracle.differences(tree, content.tree(second)))[:1]:
            self.report('diverged', f'{other.name} sees another tree than {one.name}: {sentence}')
        strays = {path: version for path, version in tree.items() if not path.startswith(self.folder + '/')}
        for activity in self.activities:
            folder = os.path.join(copy, self.folder, activity.name)
            os.makedirs(folder, exist_ok=True)
            for kind, sentence in activity.verify(folder, strays):
                self.report(kind, f'{activity.name}: {sentence}')
        bulky = tuple(f'{self.folder}/{name}/' for name in (LARGE, 'chores'))
        shell.sh(other.mount, f'rm -rf {" ".join(bulky)}; sync .')
        self.files = {path: version for path, version in tree.items() if not path.startswith(bulky)}
        known |= names

    def run(self, chores, known):
        """chores: those that the preset has. known: the names in the volume's root that earlier rounds left; this round adds its own."""
        try:
            self.cast(chores)
            self.suffer()
            self.judge(known)
        except Unsettled as error:
            self.report('no recovery', str(error))
        except TROUBLE as error:
            self.report('error', f'outside the fault: {error}')
        finally:
            self.over.set()
        for node in self.deployment.crashed():
            self.report('crash', f'node {node.name} ended with {node.child.returncode}: {" ".join(node.log().splitlines()[-2:])}')
        shutil.rmtree(self.scratch, ignore_errors=True)

    def recheck(self):
        """Whether the files that this round left are still the same; yields (kind, sentence)."""
        os.makedirs(self.scratch)
        copy = self.fetch(self.deployment.users[-1], {path.split('/')[0] for path in self.files})
        yield from oracle.differences(self.files, content.tree(copy))
        shutil.rmtree(self.scratch)
