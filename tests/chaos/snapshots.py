# SPDX-License-Identifier: MIT
"""Snapshots that last through all rounds of a cell, each with another version of one file. Every round ends with reading them all."""
import os
import pathlib

import content
import shell
from deployment import TROUBLE, Local

FILE, SIZE = 'rewritten', 128 << 10
AT_FIRST = 26  # versions of one block: more than one message of a state transfer takes
MOST = 100


class Snapshots:
    def __init__(self, deployment, chores):
        self.deployment, self.moves = deployment, 'move' in chores
        self.versions = {}  # by the snapshot's name
        for _ in range(AT_FIRST if 'snapshot' in chores else 0):
            self.take()

    def take(self):
        name, source = f'kept-{len(self.versions)}', pathlib.Path(self.deployment.scratch, FILE)
        source.write_bytes(content.make(name, SIZE))
        mount = self.deployment.users[-1].mount
        shell.sh(mount, f'dd if={source} of={FILE} bs=1M conv=fsync,notrunc status=none')
        self.deployment.expect('a snapshot is taken', lambda: shell.sh(mount, f'mkdir -p .snapshots/{name}') == b'')
        self.versions[name] = content.read(source)

    def compare(self, round_, mount, where):
        for name, version in self.versions.items():
            try:
                if (found := content.Version(shell.sh(mount, f'cat .snapshots/{name}/{FILE}'))) != version:
                    round_.report('wrong snapshot', f'{name} holds {found} instead of {version} {where}')
            except shell.Failed as failure:
                round_.report('lost snapshot', f'{name} {where}: {failure}')

    def compare_on(self, round_, node):
        """Through a new mount, which has nothing in its cache. Only a multi-site volume needs that to be on the node."""
        deployment = self.deployment
        machine = node if deployment.promise.multi_writer else deployment.users[-1].machine
        mount = machine.mount(deployment.volume, os.path.basename(deployment.new_path('snapshots')))
        self.compare(round_, mount, f'on {node.name}')
        machine.umount(mount)

    def compare_replicas(self, round_):
        """After a round that makes new replicas, by a move or a lost disk, each serves in turn. The primary comes last."""
        deployment = self.deployment
        primary, *others = deployment.replicas()
        rotates = self.moves and not deployment.promise.multi_writer and (round_.calm or round_.fault.forgets)
        for node in [*others, primary] if rotates or deployment.promise.multi_writer else [primary]:
            if rotates:
                deployment.expect(f'{node.name} is the primary', lambda node=node: deployment.command(
                    deployment.nodes[0], 'volume', 'move', deployment.volume, node.name))
                deployment.wait_healthy()
            self.compare_on(round_, node)

    def judge(self, round_):
        """Adds to the round's findings."""
        if not self.versions:
            return
        try:
            if isinstance(self.deployment, Local):
                self.compare(round_, self.deployment.users[0].mount, 'on the mount')
            else:
                self.compare_replicas(round_)
            if len(self.versions) < MOST:
                self.take()
        except TROUBLE as error:
            round_.report('error', f'while snapshots were compared: {error}')
