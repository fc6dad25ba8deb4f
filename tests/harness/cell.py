# SPDX-License-Identifier: MIT
"""A cell on loopback whose nodes and mounts are children of the test, and are asked through their control sockets."""
import json
import os
import signal
import socket
import subprocess
import threading
import time
import unittest

from . import case, supervisor
from .processes import PACTFS, PATIENCE_S, detach, free_port, is_mounted, run, text_of

TOOL = os.environ.get('CELL_TOOL')  # tests/cell/tool.c: peers that do what the program never does
main = case.main


def ask(folder, name, request, timeout=PATIENCE_S, progress=None, /, **words):
    """One question on a control socket, whose path may be too long for one; the last line of the answer."""
    with socket.socket(socket.AF_UNIX) as peer:
        peer.settimeout(timeout)
        where = os.open(folder, os.O_PATH)
        try:
            peer.connect(f'/proc/self/fd/{where}/{name}')
        finally:
            os.close(where)
        peer.sendall(json.dumps({'request': request, **words}).encode() + b'\n')
        for line in peer.makefile():
            answer = json.loads(line)
            if 'ok' in answer:
                return answer
            if progress is not None:
                progress.append(answer)
    raise AssertionError(f'{folder} did not answer {request}')


def start(what, program, command, *words, **options):
    """Starts a process as `pactfs up` and `pactfs mount` do. Returns it, and the answer that says whether it is ready."""
    ours, theirs = os.pipe()
    child = supervisor.Child(what, [program, command, '--ready-fd', str(theirs), *words], pass_fds=[theirs], stdout=subprocess.DEVNULL,
                             stderr=subprocess.DEVNULL, **options)
    os.close(theirs)
    with os.fdopen(ours, encoding='utf-8') as pipe:
        ready = json.loads(pipe.readline() or '{"ok": false, "error": "it ended"}')
    if not ready.get('ok'):
        supervisor.expect_exit(child.pid)  # the caller judges the refusal
    return child, ready


class Node:
    def __init__(self, top, name):
        self.name = name
        self.naming = [] if name == '-' else ['--name', name]  # '-': the machine's own name
        self.home = os.path.join(top, name)
        self.address = f'127.0.0.1:{free_port()}'
        self.process = None
        self.number = 0

    def init(self):
        run(PACTFS, 'init', self.home, '--listen', self.address, *self.naming, '--no-start')
        self.start()

    def join(self, code):
        run(PACTFS, 'join', code, self.home, '--listen', self.address, *self.naming, '--no-start')
        self.start()

    def start(self, program=None):
        """With `program`, another build of pactfs than the one that is tested."""
        self.process, ready = start(f'node {self.name}', program or PACTFS, 'serve', '--', self.home, start_new_session=True)
        assert ready.get('ok'), f'{self.name}: {ready}\n{self.log()}'
        self.number = ready['node']

    def refused_start(self):
        """Why the node does not start."""
        child, ready = start(f'node {self.name}', PACTFS, 'serve', '--', self.home)
        assert not ready['ok'] and child.wait() == 1, ready
        return ready['error']

    def log(self):
        return text_of(f'{self.home}/log.1') + text_of(f'{self.home}/log')

    def expect_exit(self):
        """The node will end by itself, as one does that leaves the cell."""
        supervisor.expect_exit(self.process.pid)

    def end(self, number):
        """Sends the signal, if any, and returns the exit code."""
        if not self.process:
            return None
        code = self.process.end(number) if number else self.process.wait()
        self.process = None
        return code

    def ask(self, request, timeout=PATIENCE_S, progress=None, **words):
        return ask(self.home, 'control', request, timeout, progress, **words)


class Case(case.Case):
    def setUp(self):
        super().setUp()
        self.nodes = []
        self.addCleanup(self.kill_nodes)

    def kill_nodes(self):
        for node in self.nodes:
            node.end(signal.SIGKILL)

    def tool(self, *words, code=0):
        done = subprocess.run([TOOL, *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=PATIENCE_S,
                              check=False)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout.strip()

    def good(self, at, request, **words):
        answer = at.ask(request, **words)
        if not answer['ok'] and answer.get('code') in ('REGISTRY', 'TIMEOUT'):  # a deadline of the node has passed
            raise supervisor.Late(answer)
        self.assertTrue(answer['ok'], answer)
        return answer

    def bad(self, at, request, says=(), code=None, **words):
        answer = at.ask(request, **words)
        self.assertFalse(answer['ok'], answer)
        for word in says:
            self.assertIn(word, answer['error'])
        if code:
            self.assertEqual(answer['code'], code)
        return answer

    def first(self, name='a'):
        node = Node(self.top, name)
        self.nodes.append(node)
        node.init()
        return node

    def invite(self, role='node', **words):
        return self.good(self.nodes[0], 'invite', role=role, **words)['code']

    def join(self, name):
        node = Node(self.top, name)
        self.nodes.append(node)
        node.join(self.invite())
        return node

    @supervisor.setting_up()
    def cell_of(self, count):
        self.first()
        for name in 'bcdefgh'[:count - 1]:
            self.join(name)
        self.wait_for('all nodes run', lambda: all(self.alive(node) == count for node in self.nodes))
        self.wait_for('all versions are known', lambda: len({row['wire_version'] for node in self.nodes for row in node.ask('nodes')['nodes']}) == 1)
        if count >= 3:  # of a registry with two members none can be spared
            self.wait_for('three members', lambda: all(len(self.good(node, 'status')['registry']['members']) == 3 for node in self.nodes))
        return self.nodes

    def alive(self, node):
        return sum(row['alive'] for row in node.ask('nodes')['nodes'])

    def volume(self, name, text='', replicas=3, node=None):
        contract = f'preset = strong\nreplicas = {replicas}\n{text}'
        return self.good(node or self.nodes[0], 'volume-create', name=name, contract=contract)

    def move(self, volume, to, node=None):
        """Until node `to` is the primary; it may have to catch up first."""
        at = node or self.nodes[0]

        def moved():
            view = self.good(at, 'volume-show', volume=volume)['view']
            if view and view['primary'] == to:
                return True
            at.ask('volume-move', volume=volume, to=to)
            return False
        self.wait_for(f'the primary of {volume} is node {to}', moved)

    def members(self, volume, node=None):
        view = self.good(node or self.nodes[0], 'volume-show', volume=volume)['view']
        return set(view['members']) if view else set()


class Mount:
    """The process behind a mount; the test is its parent."""

    def __init__(self, home, volume, where, program=PACTFS, at=None, flags=None):
        os.makedirs(where, exist_ok=True)
        self.where, self.home = where, home
        self.process, self.ready = start(f'the mount {where}', program, 'agent', '--home', home, *(['--at', at] if at else []),
                                         *(['--flags', flags] if flags else []), volume, where)

    def status(self):
        folder = os.path.join(self.home, 'mounts')
        name = next(name for name in os.listdir(folder) if name.endswith(f'-{self.process.pid}.control'))
        return ask(folder, name, 'status')

    def end(self, number=signal.SIGTERM):
        if self.process.poll() == 0 or not is_mounted(self.where):  # an umount has asked for its end, which must be a good one
            supervisor.watched.pop(self.process.pid, None)
        try:
            return self.process.end(number)
        finally:
            detach(self.where)


class Writer(threading.Thread):
    """Makes files one after another, each durable; notes what was acknowledged, how long it took, and errors."""

    def __init__(self, where):
        super().__init__(daemon=True)
        self.where, self.ended = where, threading.Event()
        self.acknowledged, self.errors, self.longest, self.last = [], [], 0.0, 0.0

    def run(self):
        count = 0
        while not self.ended.is_set():
            name, began = f'file{count}', time.monotonic()
            try:
                with open(os.path.join(self.where, name), 'wb') as file:
                    file.write(name.encode())
                    file.flush()
                    os.fsync(file.fileno())
                self.acknowledged.append(name)
            except OSError as error:
                self.errors.append(f'{name}: {error}')
            self.last = time.monotonic()
            self.longest = max(self.longest, self.last - began)
            count += 1


@unittest.skipUnless(os.path.exists('/dev/fuse') and os.geteuid() == 0, 'needs /dev/fuse and root')
class Mounting(Case):
    """Mounts end with the test, however it ends."""

    def setUp(self):
        super().setUp()
        self.mounts = []
        self.addCleanup(self.unmount)

    def unmount(self):
        for mount in self.mounts:
            mount.end(signal.SIGKILL)

    def mount(self, node, volume='v', name=None, **options):
        mount = Mount(node.home, volume, os.path.join(self.top, name or f'm{len(self.mounts)}'), **options)
        self.mounts.append(mount)
        self.assertTrue(mount.ready.get('ok'), mount.ready)
        return mount
