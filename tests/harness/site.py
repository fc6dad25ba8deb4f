# SPDX-License-Identifier: MIT
"""A cell on loopback that is operated by commands alone, as an administrator does. Nodes and mounts run in the background.

    class Restart(site.Case):
        def test_power_cut(self):
            nodes = self.cell(3)
            nodes[0].create('v')
            site.write(nodes[0].mount('v') + '/file', b'synced')
            self.kill(*nodes)
            self.up(*nodes)
            self.assertEqual(site.read(nodes[1].mount('v') + '/file'), b'synced')
"""
import contextlib
import glob
import itertools
import json
import os
import re
import signal
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor

from . import case, s3_server, supervisor
from .processes import PACTFS, PATIENCE_S, detach, family_of, free_port, kill_all, mount_pids, node_pid, run, signal_all, text_of, until, wait_gone

COMMAND_S = 2 * PATIENCE_S


def finish(words, data, timeout, **options):
    """As subprocess.run, which would wait for ever for a killed process that hangs in a mount."""
    child = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, **options)
    try:
        output = child.communicate(data, timeout)
    except subprocess.TimeoutExpired:
        child.kill()
        raise
    return subprocess.CompletedProcess(words, child.returncode, *output)


def file_command(words, data, timeout):
    done = finish(words, data, timeout)
    if done.returncode:
        raise OSError(done.stderr.decode(errors='replace').strip())
    return done.stdout


def write(path, data, timeout=PATIENCE_S):
    """Writes and syncs a file. Raises OSError, or subprocess.TimeoutExpired if the mount hangs."""
    file_command(['dd', f'of={path}', 'bs=1M', 'iflag=fullblock', 'conv=fsync', 'status=none'], data, timeout)


def read(path, timeout=PATIENCE_S):
    """Raises as write() does."""
    return file_command(['cat', path], b'', timeout)


def chunk_files(*folders):
    """The copies of chunks below these homes or disks."""
    return [os.path.join(where, name) for folder in folders for where, _, names in os.walk(folder) for name in names
            if re.fullmatch(r'[0-9a-f]{16}-[0-9a-f]{16}', name)]


def shifted_clock(offset):
    """The environment for a wall clock that is wrong by `offset`, such as '+400d' or '-2h'."""
    libraries = glob.glob('/usr/lib/*/faketime/libfaketimeMT.so.1')
    assert libraries, 'libfaketime is missing: scripts/deps all'
    return {'LD_PRELOAD': libraries[0], 'FAKETIME': offset, 'FAKETIME_DONT_FAKE_MONOTONIC': '1', 'NO_FAKE_STAT': '1'}


def together(action, items):
    with ThreadPoolExecutor(len(items) or 1) as pool:
        return list(pool.map(action, items))


class Machine:
    """A home: of a node, a client or an administrator. `program` and `env` apply to all that is started from now on."""

    def __init__(self, site, name, host):
        self.site, self.name = site, name
        self.home = site.path(name)
        self.address = f'{host}:{free_port()}'
        self.program, self.env = site.program, {}
        self.pid = 0  # of its node, while that has to run

    def __repr__(self):
        return self.name

    def execute(self, words, code=0, input='', env=(), timeout=COMMAND_S):
        variables = {**os.environ, 'PACTFS_HOME': self.home, 'PACTFS_CELLS': self.site.path('cells'), 'PACTFS_WAYS': 'kept',
                     **self.env, **dict(env)}
        done = finish(words, input, timeout, env=variables, cwd=self.site.top, text=True, errors='replace')
        said = f'{self.name}: {" ".join(words)}: exit code {done.returncode}\n{done.stdout}{done.stderr}'
        assert done.returncode >= 0 and code in (None, done.returncode), said
        return done

    def run(self, *words, **options):
        """pactfs with this home; a CompletedProcess. The exit code must be `code`; None accepts any. See execute() for options."""
        return self.execute([self.program, *map(str, words)], **options)

    def succeeds(self, *words, **options):
        return self.run(*words, code=None, **options).returncode == 0

    def json(self, *words, **options):
        return json.loads(self.run(*words, '--json', **options).stdout)

    def shell(self, line, **options):
        """A command line from the manual or from a message. It may start nodes, and stop nodes and mounts in order."""
        tools = self.site.path(f'bin-{next(self.site.numbers)}')
        os.mkdir(tools)
        os.symlink(self.program, f'{tools}/pactfs')
        supervisor.release_all()
        try:
            return self.execute(['bash', '-e', '-c', line], env={'PATH': f'{tools}:{os.environ["PATH"]}'}, **options)
        finally:
            for machine in self.site.machines:
                machine.adopt()

    def adopt(self):
        """The node that runs in this home now, if any, has to keep running."""
        self.pid = node_pid(self.home)
        if self.pid:
            supervisor.watch(self.pid, f'node {self.name}')

    def start(self, *words, **options):
        done = self.run(*words, **options)
        self.adopt()
        return done

    def init(self, *words, **options):
        self.start('init', self.home, '--listen', self.address, '--name', self.name, *words, **options)
        return self

    def invite(self, *words):
        return re.search(r'PF[0-9A-Z]{20,}', self.run('invite', *words).stdout)[0]

    def join(self, inviter, *words, role=None, **options):
        """As a node, or with the role 'client' or 'administrator'."""
        how = [inviter.invite(f'--{role}'), self.home] if role else [inviter.invite(), self.home, '--listen', self.address]
        self.start('join', *how, '--name', self.name, *words, **options)
        return self

    def up(self, *words, **options):
        return self.start('up', self.home, *words, **options)

    def down(self, *words):
        """A node stops even if the cell needs it, unless `words` say otherwise. Release 0.6 has no --yes for that."""
        family = self.release()
        self.run('down', self.home, *(words or ['--force'] * os.path.exists(f'{self.home}/cell.json')))
        assert all(map(wait_gone, family)), f'node {self.name} still runs'

    def kill(self):
        self.site.kill(self)

    def processes(self):
        """The node and its etcd."""
        return family_of(self.pid) if self.pid else []

    def release(self):
        family = self.processes()
        supervisor.release(self.pid)
        self.pid = 0
        return family

    def expect_exit(self):
        """The node may end by itself, as one does that leaves the cell or is refused."""
        supervisor.expect_exit(self.pid)

    def is_running(self):
        return bool(node_pid(self.home))

    def pause(self):
        signal_all(self.processes(), signal.SIGSTOP)

    def resume(self):
        signal_all(self.processes(), signal.SIGCONT)

    def log(self):
        return text_of(f'{self.home}/log')

    def wait_for_nodes(self, count):
        """Until this node knows that so many run, and that all have its version."""
        def knows():
            alive = [row for row in self.json('node', 'list', code=None).get('nodes', ()) if row['alive']]
            wire = self.json('status', code=None).get('wire')
            return wire and [wire['common'], *(row['wire_version'] for row in alive)] == [wire['version']] * (count + 1)
        until(f'{self.name} knows {count} nodes', knows)

    def state(self, volume):
        """The state that `volume show` prints; empty if it prints none."""
        found = re.search(r'^state +(.*)', self.run('volume', 'show', volume, code=None).stdout, re.M)
        return found[1] if found else ''

    def wait_healthy(self, volume):
        until(f'{self.name} shows {volume} as healthy', lambda: self.state(volume).startswith('healthy'))

    def create(self, volume, *words):
        self.run('volume', 'create', volume, *words)
        self.wait_healthy(volume)

    def mount(self, volume, *words, where=None, **options):
        """Returns the mount point, by default a new one."""
        where = where or self.site.path(f'mount-{next(self.site.numbers)}')
        self.run('mount', volume, where, *words, **options)
        for pid in self.mount_pids(where):
            supervisor.watch(pid, f'the mount {where}')
        return where

    def mount_pids(self, where=None):
        return mount_pids(self.home, where)

    def release_mount(self, where):
        pids = self.mount_pids(where)
        for pid in pids:
            supervisor.release(pid)
        return pids

    def umount(self, where, *words):
        pids = self.release_mount(where)
        self.run('umount', where, *words)
        assert all(map(wait_gone, pids)), f'the process of {where} still runs'

    def kill_mount(self, where):
        kill_all(self.release_mount(where))
        detach(where)

    def ask_mount(self, where, **request):
        """The answer of the mount's process; None: it ended instead."""
        folder = os.open(f'{self.home}/mounts', os.O_PATH)
        try:
            for name in os.listdir(f'{self.home}/mounts'):
                with contextlib.suppress(OSError, ValueError), socket.socket(socket.AF_UNIX) as peer:
                    if '.' not in name and json.loads(text_of(f'{self.home}/mounts/{name}'))['dir'] == where:
                        peer.settimeout(PATIENCE_S)
                        peer.connect(f'/proc/self/fd/{folder}/{name}.control')
                        peer.sendall(json.dumps(request).encode() + b'\n')
                        return json.loads(peer.makefile().readline())
            return None
        finally:
            os.close(folder)

    def mount_status(self, where):
        return self.ask_mount(where, request='status') or {}

    def await_successor(self, where, old):
        pid, = until(f'{where} has another process', lambda: set(self.mount_pids(where)) - set(old))
        supervisor.watch(pid, f'the mount {where}')
        until(f'{where} is served again', lambda: self.mount_status(where).get('state') == 'mounted')

    def crash_mount(self, where):
        """Kills the mount's process alone, and waits until its keeper serves the mount."""
        old = self.release_mount(where)
        signal_all(old, signal.SIGKILL)
        self.await_successor(where, old)

    def hand_over(self, where, *words):
        """`program` takes the mount over."""
        old = self.release_mount(where)
        self.run('handover', where, *words)
        self.await_successor(where, old)

    def add_store(self, name, server, *words, **options):
        return self.run('s3', 'create', name, '--endpoint', server.endpoint, '--bucket', s3_server.BUCKET, '--region', s3_server.REGION,
                        '--keys', '-', *words, input=s3_server.KEYS, **options)


class Site:
    """The machines in one folder."""

    def open(self, top, program=PACTFS):
        self.top, self.program = top, program
        self.machines, self.numbers = [], itertools.count(1)

    def path(self, *names):
        return os.path.join(self.top, *names)

    def disk(self, name, size='1g'):
        """Mounts a file system in memory, and returns its path. With a machine's name it holds that home."""
        os.makedirs(self.path(name), exist_ok=True)
        run('mount', '-t', 'tmpfs', '-o', f'size={size},mode=700', 'disk', self.path(name))
        return self.path(name)

    def machine(self, name, host='127.0.0.1', disk=None):
        """Starts nothing. `disk` is the size of a file system for the home."""
        if disk:
            self.disk(name, disk)
        self.machines.append(Machine(self, name, host))
        return self.machines[-1]

    def cell(self, count, disk=None):
        """The running nodes n1, n2, ... of a new cell, which all know each other and each other's version."""
        nodes = [self.machine(f'n{number + 1}', disk=disk) for number in range(count)]
        with supervisor.setting_up():
            nodes[0].init()
            for node in nodes[1:]:
                node.join(nodes[0])
            for node in nodes:
                node.wait_for_nodes(count)
        return nodes

    def up(self, *nodes):
        together(Machine.up, nodes)

    def down(self, *nodes):
        together(Machine.down, nodes)

    def kill(self, *nodes):
        """At the same moment. Their mounts keep running."""
        kill_all([pid for node in nodes for pid in node.release()])


class Case(case.Case, Site):
    def setUp(self):
        if not supervisor.isolated or not os.path.exists('/dev/fuse'):
            self.skipTest('needs root, namespaces and /dev/fuse')
        super().setUp()
        self.open(self.top)

    def add_accounts(self, **files):
        """Adds lines to /etc/passwd and /etc/group, in the test's own mount namespace. They replace those with the same names."""
        for name, lines in files.items():
            with open(f'/etc/{name}') as old, open(f'{self.top}/{name}', 'w') as new:
                names = re.findall(r'^[^:]+:', lines, re.M)
                new.writelines([lines, *(line for line in old if not line.startswith(tuple(names)))])
            subprocess.run(['mount', '--bind', new.name, f'/etc/{name}'], check=True)
            self.addCleanup(subprocess.run, ['umount', f'/etc/{name}'], check=True)

    def s3(self):
        server = s3_server.Server()
        self.addCleanup(server.end)
        return server
