# SPDX-License-Identifier: MIT
"""Machines made of network namespaces, for tests of real cells.

Each machine has a network namespace, joined by a veth pair to a bridge that is in a namespace of its own, and on request a disk of its
own (ext4 in a file, on a loop device). Mounts of the file system are the host's, so that one process can look at all of them.

A machine's network is cut with the queueing discipline `blackhole`, which drops what it is given: at the machine's end of the pair for
what it sends, at the bridge's end for what it would receive. Machines are cut off together by a bridge of their own. A disk is frozen with
fsfreeze: whoever writes or syncs there waits.

Nothing outside the namespaces and the folder is touched; all of it goes at close(), also after a failure or a SIGTERM.
"""
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time

from . import case, supervisor
from .processes import PACTFS, PATIENCE_S, family_of, kill_all, mount_pids, mounts_below, run, signal_all, text_of, until, wait_gone

main, supervise = case.main, supervisor.supervise
BINARY = PACTFS  # a test may name another program
TIMEOUT = PATIENCE_S
TOOLS = ('ip', 'tc', 'nsenter', 'mount', 'umount', 'fsfreeze', 'mkfs.ext4')
DISK_BYTES = 4 << 30


def why_not():
    """Why these tests cannot run here, or None."""
    if os.geteuid() != 0:
        return 'needs root, for network namespaces and mounts'
    if not os.path.exists('/dev/fuse'):
        return 'there is no /dev/fuse'
    missing = [tool for tool in TOOLS if not shutil.which(tool)]
    if missing:
        return 'not installed: ' + ' '.join(missing)
    probe = f'pf{os.getpid()}t'
    done = subprocess.run(['ip', 'netns', 'add', probe], capture_output=True, text=True, check=False)
    if done.returncode:
        return 'no network namespaces here: ' + done.stderr.strip()
    try:
        done = subprocess.run(['tc', '-n', probe, 'qdisc', 'add', 'dev', 'lo', 'root', 'blackhole'], capture_output=True, text=True,
                              check=False)
        return 'no traffic control here: ' + done.stderr.strip() if done.returncode else None
    finally:
        subprocess.run(['ip', 'netns', 'del', probe], check=False)


class Machine:
    def __init__(self, machines, name, number, disk):
        self.machines, self.name, self.number = machines, name, number
        self.space = f'{machines.prefix}{name}'
        self.port = f'p{number}'
        self.address = f'10.47.0.{number}'
        self.folder = os.path.join(machines.top, name)
        self.home = os.path.join(self.folder, 'home')
        self.pid = 0  # of its node
        self.stopped = []
        self.island = []
        self.files = {}  # of this machine, instead of the host's: path -> file
        self.variables = [f'PACTFS_CELLS={self.folder}/cells']  # NAME=VALUE; its homes are in no list of the host's
        self.frozen = False
        self.has_disk = False
        os.mkdir(self.folder)
        self.join_network()
        if disk:
            self.make_disk()

    # --- network ---

    def join_network(self):
        switch = self.machines.switch
        run('ip', 'netns', 'add', self.space)
        run('ip', '-n', self.space, 'link', 'add', 'eth0', 'type', 'veth', 'peer', 'name', self.port, 'netns', switch)
        run('ip', '-n', switch, 'link', 'set', self.port, 'master', 'bridge', 'up')
        run('ip', '-n', self.space, 'address', 'add', self.address + '/24', 'dev', 'eth0')
        run('ip', '-n', self.space, 'link', 'set', 'eth0', 'up')
        run('ip', '-n', self.space, 'link', 'set', 'lo', 'up')

    def speak_from(self, address):
        """Others see its connections come from this address, as from a machine with two, or behind a gateway."""
        run('ip', '-n', self.space, 'address', 'add', address + '/24', 'dev', 'eth0')
        run('ip', '-n', self.space, 'route', 'replace', '10.47.0.0/24', 'dev', 'eth0', 'src', address)

    def cut(self, sent=True, received=True):
        if sent:
            run('tc', '-n', self.space, 'qdisc', 'replace', 'dev', 'eth0', 'root', 'blackhole')
        if received:
            run('tc', '-n', self.machines.switch, 'qdisc', 'replace', 'dev', self.port, 'root', 'blackhole')

    def limit(self, rate):
        """The bandwidth of its link, in both directions."""
        for space, device in ((self.space, 'eth0'), (self.machines.switch, self.port)):
            run('tc', '-n', space, 'qdisc', 'replace', 'dev', device, 'root', 'tbf', 'rate', rate, 'burst', '128kb', 'latency', '10ms')

    def cut_from(self, other):
        """The two do not hear one another; all others hear both."""
        run('ip', '-n', self.space, 'route', 'add', 'blackhole', other.address + '/32')

    def rejoin(self, other):
        run('ip', '-n', self.space, 'route', 'del', 'blackhole', other.address + '/32')

    def cut_with(self, *others):
        """This machine and the others hear one another, and nobody else: they get a bridge of their own."""
        switch = self.machines.switch
        run('ip', '-n', switch, 'link', 'add', 'island', 'type', 'bridge')
        run('ip', '-n', switch, 'link', 'set', 'island', 'up')
        self.island = [self, *others]
        for machine in self.island:
            run('ip', '-n', switch, 'link', 'set', machine.port, 'master', 'island')

    def heal_network(self):
        for machine in self.island:
            run('ip', '-n', self.machines.switch, 'link', 'set', machine.port, 'master', 'bridge')
        if self.island:
            run('ip', '-n', self.machines.switch, 'link', 'del', 'island')
            self.island = []
        for space, device in ((self.space, 'eth0'), (self.machines.switch, self.port)):
            subprocess.run(['tc', '-n', space, 'qdisc', 'del', 'dev', device, 'root'], stderr=subprocess.DEVNULL, check=False)

    # --- disk ---

    def make_disk(self):
        image = self.folder + '.disk'
        with open(image, 'wb') as file:
            file.truncate(DISK_BYTES)
        run('mkfs.ext4', '-q', '-E', 'lazy_itable_init=1,lazy_journal_init=1', image)
        run('mount', '-o', 'loop', image, self.folder)
        self.has_disk = True

    def freeze(self):
        self.frozen = True
        run('fsfreeze', '-f', self.folder)

    def thaw(self):
        if self.frozen:
            run('fsfreeze', '-u', self.folder)
            self.frozen = False

    # --- processes ---

    def know(self, *lines):
        """This machine's /etc/hosts: what else it runs sees these lines there."""
        self.see('/etc/hosts', '127.0.0.1 localhost', *lines)

    def see(self, path, *lines):
        """What else this machine runs sees these lines in the file `path`, which the host has, too."""
        self.files[path] = os.path.join(self.folder, os.path.basename(path))
        with open(self.files[path], 'w', encoding='utf-8') as file:
            file.write('\n'.join(lines) + '\n')

    def inside(self):
        """The words before those of a command that runs on this machine."""
        words = ['nsenter', f'--net=/run/netns/{self.space}']
        if self.variables:
            words += ['env', *self.variables]
        if self.files:
            script = 'while [ "$1" != -- ]; do mount --bind "$1" "$2" || exit 1; shift 2; done; shift; exec "$@"'
            words += ['unshare', '--mount', 'sh', '-c', script, 'sh', *(word for path, file in self.files.items() for word in (file, path)), '--']
        return words

    def popen(self, *words, **options):
        return subprocess.Popen([*self.inside(), *words], **options)

    def run(self, *words, code=0, timeout=TIMEOUT):
        """pactfs on this machine; what it printed."""
        if words[0] == 'down' and self.home in words:
            supervisor.release(self.pid)
        done = subprocess.run([*self.inside(), BINARY, *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                              text=True, timeout=timeout, check=False)
        if code is not None and done.returncode != code:
            raise RuntimeError(f'{self.name}: pactfs {" ".join(words)}: {done.returncode}: {done.stdout}{done.stderr}')
        return done.stdout

    def json(self, *words):
        return json.loads(self.run(*words, '--json', '--home', self.home))

    def init(self, cell='test'):
        self.run('init', self.home, '--listen', self.address, '--name', self.name, '--cell', cell, '--no-start')
        self.up()

    def join(self, at, *roles):
        """Into the cell of machine `at`; without roles as a node."""
        code = at.run('invite', '--home', at.home, *roles).split()[0]
        listen = [] if roles else ['--listen', self.address]
        self.run('join', code, self.home, *listen, '--name', self.name, '--no-start')
        if not roles:
            self.up()

    def up(self):
        """Starts the node as a child of this process; returns when it takes messages."""
        log = os.open(os.path.join(self.machines.top, self.name + '.log'), os.O_CREAT | os.O_APPEND | os.O_WRONLY | os.O_CLOEXEC)
        child = supervisor.Child(f'node {self.name}', [*self.inside(), BINARY, 'serve', self.home], stdout=log, stderr=log)
        os.close(log)
        self.pid = child.pid
        self.child = child
        until(f'node {self.name} answers', lambda: child.poll() is not None or self.answers())
        if child.poll() is not None:
            raise RuntimeError(f'node {self.name} ended with {child.returncode}\n{self.log()}')

    def adopt(self):
        """The node that pactfs left in the background: its id, from its home."""
        self.child = None
        with open(os.path.join(self.home, 'state.json'), encoding='utf-8') as file:
            self.pid = json.load(file)['pid']
        supervisor.watch(self.pid, f'node {self.name}')

    def answers(self):
        return subprocess.run([BINARY, 'status', self.home], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, check=False,
                              timeout=TIMEOUT).returncode == 0

    def log(self):
        return text_of(os.path.join(self.machines.top, self.name + '.log'))

    def end(self, number):
        """Returns the node's exit code, unless it was adopted. Its etcd ends with it."""
        family, code = family_of(self.pid), None
        if self.child:
            code = self.child.end(number)
        else:
            supervisor.release(self.pid)
            signal_all([self.pid], number)
        self.pid = 0
        for pid in family:
            wait_gone(pid, 20)
        return code

    def kill(self):
        self.end(signal.SIGKILL)

    def down(self):
        return self.end(signal.SIGTERM)

    def move(self, address):
        """The machine is switched off, and on again with another address."""
        self.down()
        run('ip', '-n', self.space, 'address', 'del', self.address + '/24', 'dev', 'eth0')
        run('ip', '-n', self.space, 'address', 'add', address + '/24', 'dev', 'eth0')
        self.address = address
        self.run('up', self.home, '--listen', address)
        self.adopt()

    def etcd(self):
        """The processes of its registry."""
        return family_of(self.pid)[1:] if self.pid else []

    def stop(self, pids=None):
        """SIGSTOP; of the node and its registry when nothing is said."""
        self.stopped += family_of(self.pid) if pids is None else pids
        for pid in self.stopped:
            os.kill(pid, signal.SIGSTOP)

    def go_on(self):
        signal_all(self.stopped, signal.SIGCONT)
        self.stopped = []

    # --- mounts ---

    def mount(self, volume, name, *words):
        """Returns the directory."""
        where = os.path.join(self.machines.top, name)
        self.run('mount', volume, where, '--home', self.home, *words)
        return where

    def umount(self, where, timeout=20):
        """Returns how long it took."""
        began = time.monotonic()
        agents = self.agents(where)
        self.run('umount', where, '--home', self.home, timeout=timeout)
        for pid in agents:
            if not wait_gone(pid, timeout):
                raise TimeoutError(f'the process of the mount {where} did not end')
        return time.monotonic() - began

    def agents(self, where=None):
        return mount_pids(self.home, where)

    def close(self):
        self.thaw()
        self.go_on()
        self.heal_network()
        kill_all(self.agents())
        if self.pid:
            self.kill()


class Machines:
    """`with Machines() as machines: machines.add('a')`; keep: the folder stays, for whoever looks for a cause."""

    def __init__(self, keep=False, parent=None):
        self.keep = keep
        self.prefix = f'pf{os.getpid()}'
        self.switch = self.prefix + 's'
        self.top = tempfile.mkdtemp(prefix='pactfs-machines-', dir=parent)
        self.machines = []
        signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))

    def __enter__(self):
        try:
            run('ip', 'netns', 'add', self.switch)
            run('ip', '-n', self.switch, 'link', 'add', 'bridge', 'type', 'bridge')
            run('ip', '-n', self.switch, 'link', 'set', 'bridge', 'up')
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, *_):
        self.close()

    def add(self, name, disk=False):
        machine = Machine.__new__(Machine)
        machine.pid, machine.stopped, machine.island, machine.frozen, machine.has_disk = 0, [], [], False, False
        self.machines.append(machine)
        machine.__init__(self, name, len(self.machines), disk)
        return machine

    @supervisor.setting_up()
    def cell(self, nodes, clients=0, disk=False):
        """A cell of so many nodes (a, b, ...) and clients (x, y, ...); both lists."""
        made = [self.add(name, disk) for name in 'abcdefgh'[:nodes]]
        users = [self.add(name) for name in 'xyzuvw'[:clients]]
        made[0].init()
        for machine in made[1:]:
            machine.join(made[0])
        if nodes >= 3:
            until('the registry has three members', lambda: all(len(node.json('status')['registry']['members']) == 3 for node in made))
        for user in users:
            user.join(made[0], '--client')
        return made, users

    def close(self):
        for machine in self.machines:
            try:
                machine.close()
            except (OSError, RuntimeError, subprocess.SubprocessError) as error:
                print(f'closing {machine.name}: {error}', file=sys.stderr)
        for point in reversed(mounts_below(self.top)):
            if subprocess.run(['umount', point], stderr=subprocess.DEVNULL, check=False).returncode:
                subprocess.run(['umount', '-l', point], stderr=subprocess.DEVNULL, check=False)
        for space in [machine.space for machine in self.machines if hasattr(machine, 'space')] + [self.switch]:
            subprocess.run(['ip', 'netns', 'del', space], stderr=subprocess.DEVNULL, check=False)
        if not self.keep:
            shutil.rmtree(self.top, ignore_errors=True)
