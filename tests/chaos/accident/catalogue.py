# SPDX-License-Identifier: MIT
"""The accidents. None of them repairs its damage: that is left to `pactfs doctor`."""
import contextlib
import json
import os
import pathlib
import shutil
import signal
import ssl
import subprocess
import time
import urllib.request

from harness import site, until
from harness.processes import run, signal_all

from .oracle import BLOCK, Finding
from .world import CHUNKED, KINDS, say

ACCIDENTS = {}
# In a pair, the lower stage comes first. An accident before ANY_TIME needs a cell that works.
FIRST, LEAVES_IT_WORKING, BREAKS_IT, ANY_TIME, LAST = range(5)


def let_run(seconds):
    time.sleep(seconds)  # lint: sleep-ok the duration is part of the accident


class Accident:
    stage, kinds, nodes, keys = ANY_TIME, tuple(KINDS), 3, ()

    def __init_subclass__(cls, name):
        ACCIDENTS[name], cls.name = cls, name

    def begin(self, world):
        """Before the cell exists."""

    def strike(self, world):
        raise NotImplementedError

    def check(self, world):
        """After the recovery."""


# --- lost machines ---

class TwoDead(Accident, name='two-dead'):
    """two replicas' nodes lose power, and the others must say so"""

    def strike(self, world):
        holders = world.holders()
        world.power_off(*world.rng.sample(holders, min(2, len(holders))))
        world.wait_until_noticed()


class MajorityLost(Accident, name='majority-lost'):
    """two members of the registry are lost"""

    def strike(self, world):
        world.lose(world.rng.sample(world.members, 2))


class RegistryLost(Accident, name='registry-lost'):
    """all members of the registry are lost, and replicas survive"""
    nodes = 5

    def strike(self, world):
        world.lose(world.members)


class StaleRegistry(Accident, name='stale-registry'):
    """the only surviving member of the registry was off during the last writes"""
    stage, nodes = BREAKS_IT, 5

    def strike(self, world):
        stale = max(world.members, key=world.holders().__contains__)
        stale.run('volume', 'move', world.volume, stale.name, code=None)
        world.power_off(stale)
        world.write_files()
        world.power_off()
        world.lose([node for node in world.members if node is not stale])


class ReplicasLost(Accident, name='replicas-lost'):
    """only a replica that missed the last writes is left"""
    stage = BREAKS_IT

    def meanwhile(self, world):
        world.write_files()

    def strike(self, world):
        outdated = world.rng.choice(world.replicas())
        current = [node for node in world.holders() if node is not outdated]
        outdated.down()
        self.meanwhile(world)
        world.power_off(*current)
        with world.oracle.destroying():
            for node in current:
                shutil.rmtree(pathlib.Path(world.store(node)).parent)


class ColdRescue(ReplicasLost, name='cold-rescue'):
    """only a replica that missed the chunks' move to S3 is left"""
    kinds = CHUNKED

    def meanwhile(self, world):
        world.make_cold()


class DisksOrphaned(Accident, name='disks-orphaned'):
    """the nodes of all data disks are lost, and the disks are intact"""
    kinds, nodes = CHUNKED, 5

    def strike(self, world):
        world.lose(list(world.disks.values()))


class AllReplaced(Accident, name='all-replaced'):
    """all nodes are replaced in quick succession, under a running mount"""
    stage = LEAVES_IT_WORKING

    def strike(self, world):
        client = world.machine('client').join(world.any_node(), role='client')
        with world.mounted(client) as where:
            for old in list(world.nodes):
                new = world.new_node().join(world.nodes[-2])
                old.expect_exit()
                until(f'{old.name} leaves', lambda: new.succeeds('leave', old.name, '--yes'))
                old.kill()
                world.discard(old)
                world.disks = {disk: node for disk, node in world.disks.items() if node is not old}
            world.write_files(where=where)
            world.read_files(where)
        world.find_members()


# --- copies of machines ---

class OldHomes(Accident, name='old-homes'):
    """yesterday's homes are started for a drill, with today's data disks"""
    stage = BREAKS_IT

    def strike(self, world):
        world.down(*world.nodes)
        images = [world.image_of(node) for node in world.nodes]
        world.up(*world.nodes)
        world.wait_healthy()
        world.write_files()
        world.down(*world.nodes)
        site.together(lambda image: image.up(code=None), images)
        let_run(8)
        world.kill(*images)


class OldImage(Accident, name='old-image'):
    """after a power failure, one node is restored from an earlier image"""
    stage = BREAKS_IT

    def strike(self, world):
        node = world.rng.choice(world.holders())
        image = world.image_of(node)
        world.write_files()
        world.power_off()
        with world.oracle.destroying():
            run('find', node.home, '-mindepth', '1', '-delete')
            run('cp', '-aT', image.home, node.home)


class Clone(Accident, name='clone'):
    """a running node is cloned, and the clone is started at another address"""
    stage = LEAVES_IT_WORKING

    def strike(self, world):
        clone = world.image_of(world.any_node())
        clone.address = world.new_address()
        clone.up('--listen', clone.address, code=None)
        clone.expect_exit()
        until('the clone is refused, or stops', lambda: not clone.is_running(), 45)
        world.strays.append(clone)
        world.write_files()


# --- disks and buckets ---

class BadSectors(Accident, name='bad-sectors'):
    """after a power failure, each replica has a bad sector in another file"""

    def strike(self, world):
        world.power_off()
        small = [data for data in world.oracle.files.values() if len(data) <= 8 * BLOCK]
        with world.oracle.destroying():
            for node, data in zip(world.holders(), world.rng.sample(small, len(small))):
                for path in filter(lambda path: os.access(path, os.W_OK), world.segments(node)):  # not on a read-only disk
                    with open(path, 'r+b') as file:
                        if (at := file.read().find(data[:BLOCK])) >= 0:
                            file.seek(at + world.rng.randrange(BLOCK - 512))
                            file.write(bytes(512))


class BadIndex(Accident, name='bad-index'):
    """sectors of the primary's index go bad while programs read"""
    stage = LEAVES_IT_WORKING

    def strike(self, world):
        node = world.rng.choice(world.holders())
        world.restart(node)  # writes the index
        world.wait_healthy()
        until('it is the primary', lambda: node.succeeds('volume', 'move', world.volume, node.name))
        with open(f'{world.store(node)}/index/data.mdb', 'r+b') as file:
            index = file.read()
            pages = [at for at in range(2 * BLOCK, len(index), BLOCK) if any(index[at:at + 16])]
            for at in world.rng.sample(pages, min(4, len(pages))):
                file.seek(at)
                file.write(world.rng.randbytes(512))
        world.read_files()
        node.run('scrub', world.volume, code=None)


class ReadOnlyDisk(Accident, name='read-only-disk'):
    """a running node's disk refuses writes, and a new volume must avoid it"""
    stage, nodes = BREAKS_IT, 4

    def strike(self, world):
        node, other = world.rng.sample(world.nodes, 2)
        say(f'read-only: {node}')
        subprocess.run(['chattr', '-R', '+i', node.home], stderr=subprocess.DEVNULL, check=False)  # it fails on sockets
        let_run(5)
        other.create('beside')
        other.run('volume', 'delete', 'beside', '--yes')
        with world.mounted(other) as where:
            world.write_files(where=where)


class DiskRemoved(Accident, name='disk-removed'):
    """the data disks are removed while the volume is deleted, and then it is restored"""
    stage, kinds = LEAVES_IT_WORKING, CHUNKED

    def strike(self, world):
        def remove(disk):
            with contextlib.suppress(subprocess.TimeoutExpired):
                if world.disks[disk].succeeds('disk', 'delete', disk, timeout=10):
                    del world.disks[disk]

        node = world.any_node()
        node.run('volume', 'delete', world.volume, '--yes')
        let_run(1)
        site.together(remove, list(world.disks))
        node.run('volume', 'restore', world.volume)


class NameTaken(Accident, name='name-taken'):
    """the volume is deleted, a new one takes its name, and the old one is restored"""
    stage = LEAVES_IT_WORKING

    def strike(self, world):
        node, name = world.any_node(), world.volume
        node.run('volume', 'delete', name, '--yes')
        node.create(name)
        node.run('volume', 'restore', name)
        world.volume = until('it has a new name', lambda: {row['name'] for row in node.json('volume', 'list')['volumes']} - {name}).pop()
        node.run('volume', 'delete', name, '--yes')


class LostObject(Accident, name='lost-object'):
    """S3 loses an object, and the cell must say so"""
    stage, kinds = BREAKS_IT, CHUNKED

    def strike(self, world):
        world.make_cold()
        key = world.rng.choice(sorted(key for key, data in world.objects(world.buckets[0]).items() if b'synced-block' in data))
        with world.oracle.destroying():
            for bucket in world.buckets:
                bucket.objects.pop(key, None)
        world.read_files()
        world.wait_until_noticed()


class IncompleteBucket(Accident, name='incomplete-bucket'):
    """the store is pointed at a copy of its bucket that lacks the newest objects"""
    stage, kinds = LEAVES_IT_WORKING, CHUNKED

    def strike(self, world):
        world.make_cold()
        copy = world.new_bucket()
        copy.objects.update(world.buckets[0].objects)
        world.write_files()
        world.make_cold()
        world.any_node().run('s3', 'set', 'far', '--endpoint', copy.endpoint, code=None)


# --- the registry and the network ---

class NewAddresses(Accident, name='new-addresses'):
    """all machines are switched off, and get other addresses"""
    stage = LAST

    def strike(self, world):
        world.power_off()
        run('ip', 'address', 'flush', 'dev', 'lo', 'to', f'{world.network}.0/24')
        world.network = '198.51.100'


class SpaceAlarm(Accident, name='space-alarm'):
    """etcd raises its space alarm"""
    stage = BREAKS_IT

    def strike(self, world):
        node = world.rng.choice(world.members)
        context = ssl.create_default_context(cafile=f'{node.home}/tls/ca.crt')
        context.load_cert_chain(f'{node.home}/tls/node.crt', f'{node.home}/tls/node.key')
        port = json.loads(pathlib.Path(node.home, 'cell.json').read_text())['registry']['client_port']
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))

        def ask(what, **words):
            with opener.open(f'https://{node.address.split(":")[0]}:{port}/v3/maintenance/{what}', json.dumps(words).encode(), 30) as answer:
                return json.load(answer)
        ask('alarm', action='ACTIVATE', alarm='NOSPACE', memberID=ask('status')['header']['member_id'])

    def check(self, world):
        until('the registry takes changes', lambda: world.any_node().succeeds('invite'), 30)


class Revoked(Accident, name='revoked'):
    """a revoked laptop wakes up when nodes have restarted without the registry's majority"""
    stage, nodes = BREAKS_IT, 4

    def strike(self, world):
        node = world.any_node()
        laptop = world.machine('laptop').join(node, role='client')
        where = laptop.mount(world.volume)
        pids = laptop.mount_pids()
        signal_all(pids, signal.SIGSTOP)
        serial = next(line.split()[0] for line in node.run('certificate', 'list').stdout.splitlines() if line.split()[1:2] == ['laptop'])
        node.run('certificate', 'revoke', serial)
        let_run(3)
        world.write_files()
        world.power_off()
        world.up(*(one for one in world.nodes if one not in world.members[:2]))
        signal_all(pids, signal.SIGCONT)
        with contextlib.suppress(OSError, subprocess.TimeoutExpired):
            site.read(f'{where}/{max(world.oracle.files)}', 10)
            raise Finding('the revoked laptop reads a file that was written after its revocation')
        laptop.kill_mount(where)


# --- clocks ---

class WrongClock(Accident, name='wrong-clock'):
    """a node starts once with a clock that is wrong by months or years"""

    def strike(self, world):
        node, offset = world.rng.choice(world.nodes), world.rng.choice(['+400d', '+300d', '+3000d', '-400d'])
        say(f'the clock of {node} is at {offset}')
        node.kill()
        world.restart(node, offset, code=None)
        node.expect_exit()
        let_run(2)
        world.power_off(node)
        node.env = {}


class ClockAhead(Accident, name='clock-ahead'):
    """the primary's clock is hours ahead for one write, and then a file is restored by its time"""
    stage, keys = LEAVES_IT_WORKING, ('versions=write(7d)',)

    def strike(self, world):
        node, other = world.rng.sample(world.holders(), 2)
        with world.mounted(other) as where:
            path = f'{where}/versioned'
            site.write(path, b'first')
            world.restart(node, f'+{world.rng.randint(2, 30)}h')
            with contextlib.suppress(TimeoutError):  # the cell may refuse such a primary
                until('it is the primary', lambda: other.succeeds('volume', 'move', world.volume, node.name), 10)
            world.write_files(where=where)
            world.restart(node)
            site.write(path, b'second')
            let_run(2)
            moment = int(time.time())
            let_run(1)
            site.write(path, b'mistake')
            if other.succeeds('restore', path, '--at', f'@{moment}', '--overwrite') and site.read(path) != b'second':
                raise Finding(f'wrong contents: restore --at gave {site.read(path)} with exit code 0')


class SecondYear(Accident, name='second-year'):
    """the cell is over a year old, and an administrator's machine has never mounted anything"""
    stage = FIRST

    def begin(self, world):
        """libfaketime does not reach etcd, so the year passes while the cell has one node."""
        first, self.desk = world.new_node(), world.machine('desk')
        first.env = self.desk.env = site.shifted_clock('-370d')
        self.desk.join(first.init(), role='administrator')
        for offset in '-120d', '-10d', None:
            world.restart(first, offset)
            self.desk.env = first.env
            self.strike(world)

    def strike(self, world):
        until("the administrator's machine is let in", lambda: self.desk.succeeds('volume', 'list'), 20)
