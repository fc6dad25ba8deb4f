# SPDX-License-Identifier: MIT
"""One volume of one preset on real nodes, with two users who have mounted it."""
import collections
import contextlib
import dataclasses
import glob
import itertools
import json
import os
import shutil
import subprocess

import presets
import shell
import stored

from harness import machines as mm

NODES = 4  # what bft needs; for the other presets, one is a spare


class Unsettled(Exception):
    """The volume did not get back to normal by itself."""


TROUBLE = (Unsettled, shell.Failed, RuntimeError, TimeoutError, subprocess.TimeoutExpired)  # the last three come from machines.py


@dataclasses.dataclass(eq=False)
class User:
    name: str
    machine: mm.Machine
    mount: str


class Deployment:
    """What a cell and a local volume have in common."""

    def __init__(self, machines, recovery_s):
        self.machines, self.recovery_s = machines, recovery_s
        self.scratch = os.path.join(machines.top, 'scratch')
        os.mkdir(self.scratch)
        self.numbers = itertools.count(1)
        self.fragments = 0  # of each chunk, once it is erasure coded
        self.uuid = ''  # of a cell's volume; one that has emigrated leaves chunks that nobody repairs
        self.nodes, self.users, self.abroad = [], [], []  # abroad: the nodes of another cell

    def command(self, machine, *words, seconds=shell.DEADLINE_S):
        """What pactfs prints on that machine; shell.Failed unless it exits with 0."""
        child = shell.start([*machine.inside(), 'env', f'PACTFS_HOME={machine.home}', mm.BINARY, *words])
        return shell.finish(child, 'pactfs ' + ' '.join(words), seconds).decode(errors='replace')

    def ask(self, machine, *words):
        return json.loads(self.command(machine, *words, '--json'))

    def outage(self, victim):
        """Why the volume does not serve, according to a node that was not struck, and whether the victim is its last primary."""
        for node in self.nodes:
            if node is not victim:
                with contextlib.suppress(shell.Failed):
                    shown = self.ask(node, 'volume', 'show', self.volume)
                    primary = shown.get('view', {}).get('primary')
                    leads = any(row['node'] == primary and row['name'] == victim.name for row in shown.get('replicas', []))
                    return shown.get('cause') or 'The volume names no cause.', leads
        return 'No other node answers.', False

    def new_path(self, stem):
        return os.path.join(self.scratch, f'{stem}-{next(self.numbers)}')

    def expect(self, what, condition):
        if not shell.within(self.recovery_s, condition):
            raise Unsettled(f'not within {self.recovery_s} s: {what}')

    def chunk_copies(self):
        """For each chunk, the nodes that have a file of it on their disks."""
        found = collections.defaultdict(set)
        for node in self.nodes:
            for path in glob.glob(f'{node.home}/chunks/{self.uuid}/*/*'):
                found[os.path.basename(path).split('-')[0]].add(node.name)
        return found

    def chunk_fragments(self):
        """For each chunk, its files as (node, number of the fragment). A replica or an incomplete fragment has the number None."""
        found = collections.defaultdict(list)
        for node in self.nodes:
            for path in glob.glob(f'{node.home}/chunks/{self.uuid}/*/*'):
                fragment = stored.fragment_at(path)
                found[os.path.basename(path).split('-')[0]].append((node.name, fragment and fragment.number))
        return found

    def coded_chunks(self):
        """Those that have each fragment once, each on another node, and no other file."""
        return {chunk for chunk, files in self.chunk_fragments().items()
                if len(files) == len(dict(files)) == self.fragments and set(dict(files).values()) == set(range(self.fragments))}

    def wait_chunks_coded(self):
        def lacking():
            coded = self.coded_chunks()
            return {chunk: files for chunk, files in self.chunk_fragments().items() if chunk not in coded}
        if not shell.within(self.recovery_s, lambda: not lacking()):
            raise Unsettled(f'not within {self.recovery_s} s: every chunk has its {self.fragments} fragments; these have not: {lacking()}')

    def wait_chunks_whole(self):
        """Lost copies and fragments are back, and the remains of failed writes are gone."""
        if self.fragments:
            self.wait_chunks_coded()

        def lacking():
            return {chunk: nodes for chunk, nodes in self.chunk_copies().items() if len(nodes) < self.promise.chunk_copies}
        if not shell.within(self.recovery_s, lambda: not lacking()):
            raise Unsettled(f'not within {self.recovery_s} s: every chunk is on {self.promise.chunk_copies} nodes; these are not: {lacking()}')

    def crashed(self):
        """The nodes that have ended although nobody ended them."""
        return [node for node in (*self.nodes, *self.abroad) if node.pid and node.child and node.child.poll() is not None]

    def save_logs(self, folder):
        os.makedirs(folder, exist_ok=True)
        for path in glob.glob(f'{self.machines.top}/*.log') + glob.glob(f'{self.machines.top}/*/home/mounts/*log'):
            shutil.copy(path, os.path.join(folder, os.path.relpath(path, self.machines.top).replace('/', '-')))


class Cell(Deployment):
    volume = 'v'

    def start(self, preset, disks, keys):
        self.preset = preset
        contract = (*presets.VARIANTS.get(preset, [preset]), *keys)
        self.fragments = presets.fragments(contract)
        self.nodes, clients = self.machines.cell(max(NODES, self.fragments + 1), 2, disk=disks)
        first = self.nodes[0]
        self.expect('the registry has three members', self.registry_is_whole)
        self.command(first, 'volume', 'create', self.volume, '--contract', *contract)
        self.uuid = self.show()['uuid']
        self.read_promise()
        self.wait_healthy()
        for key in glob.glob(f'{first.home}/tls/owner.key'):
            for client in clients:
                shutil.copy(key, f'{client.home}/tls/')
        for machine in self.replicas()[:2] if self.promise.multi_writer else clients:
            self.users.append(User(machine.name, machine, machine.mount(self.volume, f'mount-{machine.name}')))
        if self.promise.offline:
            self.command(self.users[0].machine, 'hoard', 'create', self.volume)

    def read_promise(self):
        self.promise = presets.promise(self.ask(self.nodes[0], 'explain', self.volume), self.show()['contract'])
        self.failovers = presets.Failovers(self.promise)

    def add_node(self):
        node = self.machines.add('e')
        node.join(self.nodes[0])
        self.nodes.append(node)

        def is_known():
            wire = self.ask(self.nodes[0], 'status')['wire']
            return wire['common'] == wire['version']
        self.expect("the cell knows the new node's version", is_known)
        return node

    def other_cell(self):
        """The first of its three nodes, which no fault strikes. They are started on first use."""
        if not self.abroad:
            self.abroad = first, *others = [self.machines.add(name) for name in 'pqr']
            first.init('other')
            for node in others:
                node.join(first)

            def is_ready():
                status = self.ask(first, 'status')
                return len(status['registry']['members']) == 3 and status['wire']['common'] == status['wire']['version']
            self.expect('the other cell is ready', is_ready)
        return self.abroad[0]

    def save_logs(self, folder):
        """Also each node's view of the volume, twice: the logs do not tell a slow repair from a stalled one."""
        super().save_logs(folder)
        for node in self.nodes * 2:
            with contextlib.suppress(*TROUBLE), open(os.path.join(folder, f'{node.name}-volume.json'), 'a', encoding='utf-8') as file:
                file.write(self.command(node, 'volume', 'show', self.volume, '--json', seconds=10))

    def show(self):
        return self.ask(self.nodes[0], 'volume', 'show', self.volume)

    def replicas(self):
        """The nodes with the volume's data. The primary comes first; where there is none, the nodes of the users do."""
        shown = self.show()
        primary = None if self.promise.multi_writer else shown['view']['primary']
        rows = sorted(shown['replicas'], key=lambda row: (row['node'] != primary, row['node']))
        return [next(node for node in self.nodes if node.name == row['name']) for row in rows if not row.get('witness')]

    def awaits(self, machine):
        """Whether that machine is a silent client in its grace period. Replicas of `bft` do not know its name."""
        asked = next(node for node in self.nodes if node is not machine)
        shown = self.command(asked, 'volume', 'show', self.volume)
        return f'pactfs volume evict {self.volume} {machine.name}' in shown or 'SILENT    a client;' in shown

    def view(self):
        return self.show()['view']['number']

    def registry_is_whole(self):
        registry = self.ask(self.nodes[0], 'status')['registry']
        return len(registry['members']) == 3 and not registry['away']

    def laptop_is_in_sync(self):
        taken = self.ask(self.users[0].machine, 'hoard', 'list')['taken'][0]
        return taken['state'] == 'together' and taken['safe']

    def wait_healthy(self):
        self.expect('the registry has all its members', self.registry_is_whole)
        self.expect('the volume is healthy',
                    lambda: self.command(self.nodes[0], 'volume', 'show', self.volume, '--watch', seconds=self.recovery_s))

    def wait_replicated(self):
        """Returns when no replica lags."""
        def done():
            shown = self.show()
            return not shown.get('unsent') and not any(row.get('lag_bytes') or row.get('lacks') for row in shown['replicas'])
        self.expect('no replica lags', done)

    def barrier(self):
        """Returns when each user sees all that the other has done: every preset shows a writer's changes in order."""
        if self.promise.offline:
            self.expect('the laptop has sent its changes', self.laptop_is_in_sync)
        for writer, reader in (self.users, self.users[::-1]):
            mark = f'barriers/{next(self.numbers)}'
            self.expect(f'{writer.name} can write', lambda: shell.sh(writer.mount, f'mkdir -p {mark}; sync {mark}', self.recovery_s) == b'')
            self.expect(f'{reader.name} sees what {writer.name} wrote', lambda: shell.sh(reader.mount, f'test -d {mark}', self.recovery_s) == b'')
        if self.promise.offline:
            self.expect('the laptop has the changes of the others', self.laptop_is_in_sync)

    @contextlib.contextmanager
    def switched_off(self, node):
        """The node, and a mount on its machine, are shut down in order and started again."""
        users = [user for user in self.users if user.machine is node]
        for user in users:
            node.umount(user.mount)
        node.down()
        yield
        node.up()
        for user in users:
            node.mount(self.volume, os.path.basename(user.mount))

    def restart(self, node):
        node.up()


class Local(Deployment):
    """`pactfs up`: both users work on the one mount."""

    def start(self, preset, disks, _keys):
        self.preset = preset
        node = self.machines.add('a', disk=disks)
        self.nodes, self.volume = [node], node.home
        self.users = [User(name, node, os.path.join(self.machines.top, 'mount')) for name in 'xy']
        self.restart(node)
        self.promise = presets.promise(self.ask(node, 'explain', self.volume), '')
        self.failovers = presets.Failovers(self.promise)

    def restart(self, node):
        self.command(node, 'up', node.home, '--mount', self.users[0].mount)
        node.adopt()

    def replicas(self):
        return self.nodes

    def wait_healthy(self):
        self.expect('the volume runs', self.nodes[0].answers)

    def barrier(self):
        pass


@contextlib.contextmanager
def running(preset, recovery_s, disks=False, keys=()):
    """disks: each node has a file system of its own, which can be filled. keys: KEY=VALUE words on top of the preset."""
    with mm.Machines() as machines:
        deployment = (Local if preset == presets.LOCAL else Cell)(machines, recovery_s)
        deployment.start(preset, disks, keys)
        yield deployment
