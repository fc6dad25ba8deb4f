# SPDX-License-Identifier: MIT
"""The faults. Each strikes a target: `primary`, `backup`, `client` (the first user's machine) or `all` nodes.

Where each replica takes changes alone the users work on nodes: `primary` is then the first user's machine, and `backup` has no user.
"""
import contextlib
import glob
import os
import shutil
import signal
import threading

import presets
import shell
from deployment import mm
from harness.processes import signal_all

NODE_PORT = '4700'
SLOW_RATE = '20mbit'


class Fault:
    """no fault"""
    targets = ('all',)
    local = True  # it applies to a volume without a cell
    harmless = True  # nothing fails, so every command has to succeed
    keeps_view = False  # no replica may be expelled
    isolates = False  # the victim exchanges nothing with anybody
    halts = False  # no program runs on the victim
    at_rest = False  # it strikes before the programs start
    forgets = False  # the victim loses what it had stored
    signals = False  # appenders handle a signal ten times a second
    total = False  # no node runs meanwhile; only `vm` is tested with that
    large_files = 0  # so many are written before it ends

    def __init__(self, deployment, name, target, options):
        self.deployment, self.name, self.target, self.options = deployment, name, target, options
        self.hold_s = options.hold
        replicas = deployment.replicas()
        self.victims = {'primary': replicas[:1], 'backup': replicas[-1:], 'client': [deployment.users[0].machine], 'all': deployment.nodes}[target]
        self.victim = self.victims[0]

    def prepare(self):
        """Before the last writes that precede the fault."""

    def strike(self):
        pass

    def heal(self):
        pass


class Kill(Fault):
    """SIGKILL for a node and its etcd"""
    targets, harmless, halts = ('primary', 'backup'), False, True

    def strike(self):
        self.victim.kill()

    def heal(self):
        self.deployment.restart(self.victim)


class Blackout(Fault):
    """SIGKILL for all nodes and their etcd at once"""
    local, harmless, total = False, False, True

    def strike(self):
        signal_all([node.pid for node in self.victims], signal.SIGSTOP)
        for node in self.victims:
            node.kill()

    def heal(self):
        for node in self.victims:
            self.deployment.restart(node)


class Shutdown(Blackout):
    """all nodes stop in order, one after another"""

    def strike(self):
        for node in self.victims:
            node.down()


class Stop(Fault):
    """SIGSTOP for a node and its etcd"""
    targets, harmless, halts = ('primary', 'backup'), False, True

    def strike(self):
        self.victim.stop()

    def heal(self):
        self.victim.go_on()


class MountFault(Fault):
    targets, local = ('client',), False

    def processes(self):
        return self.victim.agents(self.deployment.users[0].mount)


class KillMount(MountFault):
    """SIGKILL for a mount's process, each second"""
    large_files = 1

    def strike(self):
        self.over = threading.Event()
        self.thread = threading.Thread(target=self.repeat, daemon=True)
        self.thread.start()

    def repeat(self):
        while not self.over.wait(1):
            killed = self.processes()
            signal_all(killed, signal.SIGKILL)
            shell.within(self.options.recovery, lambda: self.processes() not in ([], killed))

    def heal(self):
        self.over.set()
        self.thread.join()


class StopMount(MountFault):
    """SIGSTOP for a mount's process, for 10 s or more"""
    harmless = False  # the other user wants its locks and files

    def strike(self):
        self.hold_s = max(self.hold_s, 10)
        signal_all(self.processes(), signal.SIGSTOP)

    def heal(self):
        signal_all(self.processes(), signal.SIGCONT)


class NetworkFault(Fault):
    local, harmless = False, False

    def directions(self, machine):
        """The `tc` commands and devices of what the machine sends, and of what it receives."""
        return (('tc', '-n', machine.space), 'eth0'), (('tc', '-n', self.deployment.machines.switch), machine.port)

    def heal(self):
        for victim in self.victims:
            victim.heal_network()


class Partition(NetworkFault):
    """all packets from and to a machine vanish"""
    targets, isolates = ('primary', 'backup', 'client'), True

    def strike(self):
        self.victim.cut()


class Absence(Partition):
    """a partition for --absence seconds: longer than failover, leases and `replace`, which is lowered for it"""
    targets = ('backup', 'client')

    def set_replace(self, time):
        if self.deployment.promise.replaces and self.target == 'backup':
            self.deployment.command(self.bystander, 'volume', 'set', self.deployment.volume, f'replace={time}')

    def prepare(self):
        self.hold_s = self.options.absence
        self.bystander = self.deployment.replicas()[0]
        self.set_replace('10s')

    def heal(self):
        super().heal()
        self.set_replace('10m')


class Signals(Partition):
    """a partition, while handled signals interrupt the appenders' calls"""
    targets, signals = ('client',), True


class Deaf(NetworkFault):
    """one-way partition: a node and its etcd receive nothing"""
    targets = ('primary', 'backup')

    def strike(self):
        self.victim.cut(sent=False)


class Mute(Deaf):
    """one-way partition: nothing arrives that a node or its etcd sends"""

    def strike(self):
        self.victim.cut(received=False)


class DeafNode(Deaf):
    """one-way partition without etcd: a node receives no message, but is heard and reaches the registry"""
    direction = 1

    def strike(self):
        # Bare TCP acknowledgements (under 64 bytes) pass, or the other direction would stall too.
        tc, device = self.directions(self.victim)[self.direction]
        mm.run(*tc, 'qdisc', 'add', 'dev', device, 'root', 'handle', '1:', 'htb')
        mm.run(*tc, 'class', 'add', 'dev', device, 'parent', '1:', 'classid', '1:1', 'htb', 'rate', '1gbit')
        mm.run(*tc, 'qdisc', 'add', 'dev', device, 'parent', '1:1', 'blackhole')
        match = (*tc, 'filter', 'add', 'dev', device, 'parent', '1:', 'protocol', 'ip', 'prio')
        mm.run(*match, '1', 'u32', 'match', 'u16', '0', '0xffc0', 'at', '2', 'flowid', '1:0')
        for end in ('sport', 'dport'):
            mm.run(*match, '2', 'u32', 'match', 'ip', end, NODE_PORT, '0xffff', 'flowid', '1:1')


class MuteNode(DeafNode):
    """one-way partition without etcd: nobody receives a node's messages, but it hears all and reaches the registry"""
    direction = 0


class SlowLink(NetworkFault):
    """20 Mbit/s in each direction"""
    targets, harmless, keeps_view, large_files = ('client', 'all'), True, True, 1

    def strike(self):
        for victim in self.victims:
            for tc, device in self.directions(victim):
                mm.run(*tc, 'qdisc', 'add', 'dev', device, 'root', 'tbf', 'rate', SLOW_RATE, 'burst', '128kb', 'latency', '10ms')


class Starve(Fault):
    """nodes and their etcd may run for 20 ms of each 100 ms"""
    large_files = 1

    def strike(self):
        self.over = threading.Event()
        self.thread = threading.Thread(target=self.throttle, daemon=True)
        self.thread.start()

    def throttle(self):
        while not self.over.wait(0.02):
            with contextlib.suppress(ProcessLookupError):
                for victim in self.victims:
                    victim.stop()
            self.over.wait(0.08)
            for victim in self.victims:
                victim.go_on()

    def heal(self):
        self.over.set()
        self.thread.join()


class FullDisk(Fault):
    """other data fills a node's disk"""
    targets, harmless, large_files = ('primary', 'backup'), False, 5  # more than the log has reserved

    def strike(self):
        self.filler = os.path.join(self.victim.folder, 'filler')
        with open(self.filler, 'wb') as file:
            size, step = 0, 1 << 30
            while step >= 4096:
                try:
                    os.posix_fallocate(file.fileno(), size, step)
                    size += step
                except OSError:
                    step //= 2

    def heal(self):
        os.unlink(self.filler)


class Wipe(Kill):
    """a node is killed, and comes back without its replica and its chunks"""
    local, forgets = False, True

    def prepare(self):
        self.at_rest = not self.deployment.promise.tolerates_disk_loss

    def strike(self):
        if self.at_rest:  # the latest changes may be on one disk only, and no promise covers them
            self.deployment.wait_replicated()
        super().strike()
        for folder in glob.glob(f'{self.victim.home}/volumes/*') + glob.glob(f'{self.victim.home}/chunks'):
            shutil.rmtree(folder)


class Restore(NetworkFault):
    """a node's home is replaced by an older copy, and the node starts in a partition"""
    targets, at_rest, forgets = ('primary', 'backup'), True, True

    def prepare(self):
        self.copy = self.deployment.new_path('home')
        with self.deployment.switched_off(self.victim):
            shell.sh(self.victim.folder, f'cp -a --sparse=always home {self.copy}')
        self.deployment.wait_healthy()

    def strike(self):
        self.deployment.wait_replicated()
        with self.deployment.switched_off(self.victim):
            self.victim.cut()
            shell.sh(self.victim.folder, f'rm -r home; mv {self.copy} home')


FAULTS = {'none': Fault, 'kill': Kill, 'stop': Stop, 'partition': Partition, 'deaf': Deaf, 'mute': Mute, 'deaf-node': DeafNode,
          'mute-node': MuteNode, 'slow-link': SlowLink, 'starve': Starve, 'full-disk': FullDisk, 'wipe': Wipe, 'restore': Restore,
          'absence': Absence, 'kill-mount': KillMount, 'stop-mount': StopMount, 'signals': Signals, 'blackout': Blackout, 'shutdown': Shutdown}


def plan(words):
    """(fault, target) for words like `kill` (each of its targets) and `kill:primary`."""
    for word in words:
        name, _, target = word.partition(':')
        if name not in FAULTS:
            raise ValueError(f'there is no fault {name}; there are: {", ".join(FAULTS)}')
        if target and target not in FAULTS[name].targets:
            raise ValueError(f'{name} has no target {target}; it has: {", ".join(FAULTS[name].targets)}')
        yield from ((name, one) for one in ([target] if target else FAULTS[name].targets))


def applies(name, target, preset):
    if FAULTS[name].total:
        return preset == presets.VM
    return preset != presets.LOCAL or (FAULTS[name].local and target in ('primary', 'all'))
