#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A cell of several node processes on this machine, each with a home of its own; what the tests of cells share.

The test is the parent of every node, and waits for it; a node's etcd ends with it. Everything is gone after a test, also after one that failed.
"""
import json
import os
import random
import shutil
import signal
import socket
import subprocess
import tempfile
import time
import unittest

TOOL = os.environ['CELL_TOOL']
PATIENCE_S = 90  # for what must happen soon, on a machine that may be doing other things


def free_port(count=3):
    """The first of some ports in a row that nobody uses, of those that the kernel gives to no connection."""
    while True:
        first = random.randrange(20000, 32000)
        try:
            for port in range(first, first + count):
                with socket.socket() as probe:
                    probe.bind(('127.0.0.1', port))
            return first
        except OSError:
            pass  # another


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


class Node:
    def __init__(self, top, name):
        self.name = name
        self.home = os.path.join(top, name)
        self.address = f'127.0.0.1:{free_port()}'
        self.process = None
        self.number = 0

    def start(self, program=None):
        """With `program`, another build of pactfs than the one that is tested; PACTFS_NODE names one for all nodes."""
        program = program or os.environ.get('PACTFS_NODE')
        ours, theirs = os.pipe()
        words = [program, 'serve', '--ready-fd', str(theirs), '--', self.home] if program else [TOOL, 'serve', self.home, str(theirs)]
        with open(self.home + '.log', 'a', encoding='utf-8') as log:
            self.process = subprocess.Popen(words, pass_fds=[theirs], stdout=log, stderr=log, preexec_fn=os.setsid)
        os.close(theirs)
        with os.fdopen(ours, encoding='utf-8') as pipe:
            ready = json.loads(pipe.readline() or '{"error": "it ended"}')
        assert ready.get('ok'), f'{self.name}: {ready}\n{self.log()}'
        self.number = ready['node']

    def log(self):
        with open(self.home + '.log', encoding='utf-8') as log:
            return log.read()

    def end(self, number):
        """Ends the process and waits for it; returns its exit code."""
        if not self.process:
            return None
        if number:
            self.process.send_signal(number)
        code = self.process.wait(PATIENCE_S)
        self.process = None
        return code

    def ask(self, request, timeout=PATIENCE_S, progress=None, **words):
        return ask(self.home, 'control', request, timeout, progress, **words)


class Case(unittest.TestCase):
    def setUp(self):
        self.top = tempfile.mkdtemp(prefix='pactfs-cell-')
        os.environ['PACTFS_CELLS'] = os.path.join(self.top, 'cells')  # homes of tests are in no list of the machine's
        self.nodes = []
        self.addCleanup(self.clean)  # also when the rest of a setUp fails

    def clean(self):
        result = self._outcome.result
        failed = any(case is self for case, _ in result.failures + result.errors)
        for node in self.nodes:
            if node.process:
                node.process.send_signal(signal.SIGCONT)
            node.end(signal.SIGKILL)
        if failed:
            for node in self.nodes:
                print(f'--- {node.name}\n{node.log() if os.path.exists(node.home + ".log") else ""}')
        shutil.rmtree(self.top, ignore_errors=True)

    def tool(self, *words, code=0):
        done = subprocess.run([TOOL, *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=PATIENCE_S,
                              check=False)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout.strip()

    def good(self, at, request, **words):
        answer = at.ask(request, **words)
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

    def wait_for(self, what, true):
        """Until true() is."""
        end = time.monotonic() + PATIENCE_S
        while time.monotonic() < end:
            found = true()
            if found:
                return found
            time.sleep(0.03)  # lint: sleep-ok other processes are looked at until they are ready
        self.fail(f'waited {PATIENCE_S} s for: {what}')

    def first(self, name='a'):
        node = Node(self.top, name)
        self.nodes.append(node)
        self.tool('init', node.home, node.address, name)
        node.start()
        return node

    def invite(self, role='node', **words):
        return self.good(self.nodes[0], 'invite', role=role, **words)['code']

    def join(self, name):
        node = Node(self.top, name)
        self.nodes.append(node)
        self.tool('join', node.home, self.invite(), node.address, name)
        node.start()
        return node

    def cell_of(self, count):
        self.first()
        for name in 'bcdefgh'[:count - 1]:
            self.join(name)
        self.wait_for('all nodes run', lambda: all(self.alive(node) == count for node in self.nodes))
        if count >= 3:  # of a registry with two members none can be spared
            self.wait_for('three members', lambda: len(self.good(self.nodes[0], 'status')['registry']['members']) == 3)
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
