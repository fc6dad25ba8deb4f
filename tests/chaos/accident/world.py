# SPDX-License-Identifier: MIT
"""A cell with one volume of synced files, and what can be done to its machines."""
import collections
import contextlib
import glob
import os
import pathlib
import re
import subprocess
import time

import stored
from harness import s3_server, site, until
from harness.processes import detach, free_port, run

from .oracle import BLOCK, Oracle, raw_bytes

KINDS = {'strong': [], 'mirror': ['--contract', 'mirror', 'failover=2s'], 'chunks': ['data=chunks'], 'coded': ['data=chunks']}
CHUNKED = ('chunks', 'coded')
CODE, FRAGMENTS = ('cold=rs(4+2)', 'cold-after=1s'), 6
REPLICAS = 3  # with a witness
LARGE = 400   # blocks of a file that gets a chunk
READ_S = 60
SNAPSHOTS, REWRITTEN = 26, 32  # and the blocks that each has alone: more than one message of a state transfer takes


def say(text):
    print(time.strftime('%T', time.gmtime()), text, flush=True)


class World(site.Site):
    def __init__(self, top, program, kind, rng):
        self.open(top, program)
        self.kind, self.rng, self.volume, self.network = kind, rng, 'v', '192.0.2'
        self.nodes, self.strays = [], []  # the surviving machines; copies of their homes
        self.disks, self.buckets = {}, []  # each surviving data disk, with its first node; S3 servers
        self.unreadable = set()           # files that exist, and whose last read failed
        self.key_backup = self.path('ca.key')  # the manual asks for this backup,
        self.store_key = self.path('far.key')  # and for this one
        self.decoder = stored.Decoder()
        self.oracle = Oracle(rng, self.read_disks)

    # --- building ---

    def new_address(self):
        host = f'{self.network}.{next(self.numbers)}'
        run('ip', 'address', 'add', f'{host}/32', 'dev', 'lo')
        return f'{host}:{free_port()}'

    def new_node(self):
        node = self.machine(f'n{len(self.machines) + 1}', disk='1g')
        node.address = self.new_address()
        self.nodes.append(node)
        return node

    def grow(self, count):
        if not self.nodes:
            self.new_node().init()
        if not os.path.exists(self.key_backup):
            run('cp', f'{self.nodes[0].home}/tls/ca.key', self.key_backup)
        while len(self.nodes) < max(count, FRAGMENTS if self.kind == 'coded' else 0):
            self.new_node().join(self.nodes[0])
        self.find_members()

    def find_members(self):
        """Of the registry."""
        def find():
            names = [row['name'] for row in self.nodes[-1].json('node', 'list')['nodes'] if row['registry']]
            members = [node for node in self.nodes if node.name in names]
            return len(members) == 3 and members
        self.members = until('the registry has three members', find)

    def create_volume(self, keys):
        """On the last nodes, so that a large cell has replicas and registry apart. Chunks prefer the data disks, which are larger."""
        first = self.nodes[0]
        first.wait_for_nodes(len(self.nodes))
        for node in [first, *self.nodes[-2:]] if self.kind in CHUNKED else ():
            disk = self.disk(f'disk-{node.name}', '50g')
            self.disks[disk] = node
            node.run('disk', 'add', disk)
        first.create(self.volume, *KINDS[self.kind], *keys, '--on', ','.join(node.name for node in self.nodes[-REPLICAS:]))
        first.run('volume', 'set', self.volume, '--on', 'any', *CODE if self.kind == 'coded' else ())
        self.uuid = first.json('volume', 'show', self.volume)['uuid']
        self.take_snapshots()
        self.write_files(6)
        self.wait_coded()
        assert self.oracle.on_disks() == set(self.oracle.pieces), 'the oracle does not find the files on the disks'

    def wait_coded(self):
        """Each chunk that can be read has all its fragments, unless S3 has taken their place."""
        def numbers():
            found = collections.defaultdict(set)
            for path in site.chunk_files(*(f'{folder}/chunks' for folder in [node.home for node in self.nodes] + list(self.disks))):
                if fragment := stored.fragment_at(path):
                    found[fragment.chunk].add(fragment.number)
            return found.values()
        if self.kind == 'coded' and not self.buckets:
            large = [name for name, data in self.oracle.files.items() if len(data) == LARGE * BLOCK and name not in self.oracle.destroyed]
            until('all large files have all their fragments', lambda: sum(len(some) == FRAGMENTS for some in numbers()) >= len(large), 150)

    def new_bucket(self):
        self.buckets.append(s3_server.Server())
        return self.buckets[-1]

    def make_cold(self):
        """Returns when the running nodes have moved their chunks to S3."""
        if not self.buckets:
            self.any_node().add_store('far', self.new_bucket())
            until('the key is known', lambda: pathlib.Path(self.store_key).write_text(self.any_node().run('s3', 'key', 'far', code=None).stdout))
            until('the volume takes the store', lambda: self.any_node().succeeds('volume', 'set', self.volume, 'cold=s3(far)', 'cold-after=1s'))
        folders = [node.home for node in self.running()] + [disk for disk, node in self.disks.items() if node.pid]
        until('all chunks are cold', lambda: not site.chunk_files(*(f'{folder}/chunks' for folder in folders)))
        assert any(b'synced-block' in data for data in self.objects(self.buckets[0]).values()), 'the oracle cannot read the objects'

    # --- looking ---

    def running(self):
        return [node for node in self.nodes if node.pid]

    def any_node(self):
        return self.rng.choice(self.running())

    def store(self, node):
        return f'{node.home}/volumes/{self.uuid}/store'

    def holders(self):
        """The nodes with a store that has files, unlike a witness. A former replica's store stays for some minutes."""
        return [node for node in self.nodes if any(b'synced-file' in raw for raw in raw_bytes(self.store(node)))]

    def replicas(self):
        """The holders that the running cell counts on."""
        named = {row['name'] for row in self.any_node().json('volume', 'show', self.volume)['replicas']}
        return [node for node in self.holders() if node.name in named]

    def survivors(self):
        """The directories that an administrator would show to `doctor`."""
        return [machine.home for machine in self.nodes + self.strays] + list(self.disks)

    def objects(self, bucket):
        """Decrypted."""
        key = bytes.fromhex(pathlib.Path(self.store_key).read_text())
        return {path: stored.decrypt(key, path, data) for path, data in list(bucket.objects.items())}

    def read_disks(self):
        yield from self.decoder.complete(raw for folder in self.survivors() for raw in raw_bytes(folder))
        for bucket in self.buckets:
            yield from self.objects(bucket).values()

    def note_defects(self):
        serving = sum(os.path.isdir(self.store(node)) for node in self.running())
        defects = [f'{name} is unreadable' for name in self.unreadable] + ['a replica is missing'] * (serving < REPLICAS)
        self.oracle.note_defects(defects, time.monotonic())

    def is_called_healthy(self):
        """Asks each running node, and has the answers judged."""
        self.note_defects()
        asked, nodes = time.monotonic(), self.running()
        lists = site.together(lambda node: node.run('volume', 'list', code=None).stdout, nodes)
        believers = [node.name for node, text in zip(nodes, lists) if re.search(rf'^{re.escape(self.volume)} .* healthy', text, re.M)]
        if believers:
            self.note_defects()
            self.oracle.judge_healthy(' and '.join(believers), asked)
        return bool(believers)

    def wait_until_noticed(self):
        until('no node hides a defect', lambda: not self.is_called_healthy() or not self.oracle.defects)

    def wait_healthy(self):
        for node in self.running():
            node.wait_healthy(self.volume)

    # --- files ---

    @contextlib.contextmanager
    def mounted(self, machine=None):
        """A new mount, which has nothing in its cache."""
        machine = machine or self.any_node()
        where = machine.mount(self.volume)
        yield where
        machine.umount(where)

    def write_files(self, count=2, where=None):
        with contextlib.nullcontext(where) if where else self.mounted() as folder:
            for number in range(count):
                name, data = self.oracle.new_file(LARGE if self.kind in CHUNKED and number % 3 == 0 else self.rng.randint(2, 8))
                site.write(f'{folder}/{name}', data)

    def take_snapshots(self):
        """Before there are other files, so that no snapshot holds on to a destroyed one."""
        with self.mounted() as folder:
            for _ in range(SNAPSHOTS):
                name, data = self.oracle.new_snapshot(REWRITTEN)
                site.write(f'{folder}/rewritten', data)
                os.mkdir(f'{folder}/.snapshots/{name}')
            os.unlink(f'{folder}/rewritten')

    def read_snapshots(self):
        """Returns those that an accident destroyed."""
        destroyed = []
        with self.mounted() as folder:
            for name in self.oracle.snapshots:
                try:
                    self.oracle.judge_read(name, site.read(f'{folder}/.snapshots/{name}/rewritten', READ_S))
                except (OSError, subprocess.TimeoutExpired) as error:
                    self.oracle.judge_read(name, error)
                    destroyed.append(name)
        return destroyed

    def read_files(self, where=None):
        self.unreadable.clear()
        with contextlib.nullcontext(where) if where else self.mounted() as folder:
            for name in self.oracle.files:
                try:
                    self.oracle.judge_read(name, site.read(f'{folder}/{name}', READ_S))
                except (OSError, subprocess.TimeoutExpired) as error:
                    self.oracle.judge_read(name, error)
                    if name in os.listdir(folder):
                        self.unreadable.add(name)

    # --- harming ---

    def power_off(self, *nodes):
        say(f'power off: {nodes or "all"}')
        self.kill(*nodes or self.nodes)
        self.note_defects()

    def restart(self, node, clock=None, **options):
        if node.pid:
            node.down()
        node.env = site.shifted_clock(clock) if clock else {}
        node.up(**options)

    def expendable(self, nodes):
        """Without the last replica: the loss of all is a matter for backups."""
        holders = self.holders()
        spared = self.rng.choice(holders) if set(holders) <= set(nodes) else None
        return [node for node in nodes if node is not spared and node in self.nodes]

    def lose(self, nodes):
        """The system disks of these machines are gone for good. Their data disks survive."""
        nodes = self.expendable(nodes)
        say(f'lost: {nodes}')
        self.kill(*nodes)
        with self.oracle.destroying():
            for node in nodes:
                self.discard(node)

    def promote_strays(self):
        """A copy of a lost node's home that was started is that node from now on."""
        for stray in [stray for stray in self.strays if stray.is_running()]:
            name = stray.name.partition('-')[0]
            if name not in [node.name for node in self.nodes]:
                stray.name = name
                self.strays.remove(stray)
                self.nodes.append(stray)

    def discard(self, machine):
        (self.nodes if machine in self.nodes else self.strays).remove(machine)
        run('cp', f'{machine.home}/log', f'{machine.home}.log')
        detach(machine.home)

    def image_of(self, node):
        """A copy of the home at one moment, on another machine with the same address."""
        image = self.machine(f'{node.name}-image-{next(self.numbers)}', disk='1g')
        image.address = node.address
        node.pause()
        until('the home is at rest', lambda: subprocess.run(['cp', '-aT', node.home, image.home], check=False).returncode == 0)
        node.resume()
        return image

    def segments(self, node):
        return sorted(glob.glob(f'{self.store(node)}/seg/*.seg'))
