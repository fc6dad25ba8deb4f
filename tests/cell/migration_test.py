#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""pactfs volume move --to, between real cells: the guide's commands, refusals, failures, and moves under eight writers.

PACTFS_SOAK=1 also moves volumes of the other presets between cells of three nodes, kills nodes meanwhile, and prints the longest pauses.
"""
import json
import os
import pathlib
import random
import re
import signal
import statistics
import subprocess
import unittest
import unittest.mock

from harness import cell
from harness.cell import PACTFS, Mount, Mounting
from writers import Writers
from harness.manual import steps

HERE = os.path.dirname(os.path.abspath(__file__))
SOAK = bool(os.environ.get('PACTFS_SOAK'))


class Cells(Mounting):
    """The homes of clients share one list of cells, as those of one machine do."""

    def setUp(self):
        super().setUp()
        os.environ['PACTFS_WAYS'] = 'kept,ring'
        self.env = dict(os.environ, HOME=self.top, PATH=os.path.dirname(PACTFS) + os.pathsep + os.environ['PATH'])

    def start(self, home, *words, **env):
        child = subprocess.Popen([PACTFS, *words], env=dict(self.env, PACTFS_HOME=home, **env), stdin=subprocess.DEVNULL,
                                 stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.enterContext(child)
        self.addCleanup(child.kill)
        return child

    def finish(self, child, code=0, says=''):
        said = child.communicate(timeout=cell.PATIENCE_S)[0]
        self.assertEqual(child.returncode, code, said)
        self.assertIn(says, said)
        return said

    def pactfs(self, home, *words, code=0, says='', **env):
        return self.finish(self.start(home, *words, **env), code, says)

    def start_node(self, node):
        with unittest.mock.patch.dict(os.environ, PACTFS_CELLS=os.path.join(self.top, 'nodes')):
            node.start()

    def new_cell(self, name, count):
        """Its nodes. The test's machine has joined none of them, as far as mounts know."""
        nodes = [cell.Node(self.top, f'{name}{i + 1}') for i in range(count)]
        self.nodes += nodes
        for node in nodes:
            words = ['init'] if node is nodes[0] else ['join', self.good(nodes[0], 'invite')['code']]
            self.pactfs(node.home, *words, node.home, '--listen', node.address, '--name', node.name, '--no-start',
                        *(['--cell', name] if node is nodes[0] else []), PACTFS_CELLS=os.path.join(self.top, 'nodes'))
            self.start_node(node)
        for node in nodes:
            self.wait_for('all nodes run this version', lambda node=node: count == sum(
                row['alive'] and row['wire_version'] >= 3 for row in self.good(node, 'nodes')['nodes']))
        if count >= 3:
            self.wait_for('three members', lambda: len(self.good(nodes[0], 'status')['registry']['members']) == 3)
        return nodes

    def client(self, nodes, name):
        home = os.path.join(self.top, name)
        self.pactfs(home, 'join', self.good(nodes[0], 'invite', role='client')['code'], home, '--name', name)
        return home

    def mounted(self, home, where, volume='work'):
        mount = Mount(home, volume, os.path.join(self.top, where))
        self.mounts.append(mount)
        self.assertTrue(mount.ready['ok'], mount.ready)
        return mount

    def code(self, nodes):
        return self.pactfs(nodes[0].home, 'invite', '--volume').strip()

    def begin(self, source, target, *words, volume='work'):
        return self.start(source[0].home, 'volume', 'move', volume, '--to', self.code(target), *words)

    def migrate(self, source, target, *words, volume='work'):
        self.finish(self.begin(source, target, *words, volume=volume), says='has moved')

    def state(self, node, volume='work'):
        return node.ask('migration-state', volume=volume).get('migration', {})

    def stall(self, source, target, *words):
        """Starts a move that cannot end, because the target's last node hears nothing; returns the command."""
        self.good(target[-1], 'isolate', on=True)
        child = self.begin(source, target, *words)
        self.wait_for('the others copy', lambda: self.state(source[0]).get('heard') == len(target) - 1)
        return child

    def has_no(self, node, volume='work'):
        return not any(row['name'] == volume and not row['deleted'] for row in self.good(node, 'volume-list')['volumes'])


class Guide(Cells):
    def test_old_versions_move_too(self):
        old, new = self.new_cell('old', 1), self.new_cell('new', 1)
        self.pactfs(old[0].home, 'volume', 'create', 'work', 'replicas=1', 'versions=close')
        path = pathlib.Path(self.mounted(old[0].home, 'before').where, 'file')
        for text in 'one', 'two':
            with path.open('w', encoding='utf-8') as file:
                print(text, file=file, flush=True)
                os.fsync(file.fileno())
        self.assertEqual(self.mounts.pop().end(), 0)
        self.migrate(old, new, '--yes')
        self.assertEqual(self.pactfs(new[0].home, 'version', 'show', self.mounted(new[0].home, 'after').where + '/file', '1'), 'one\n')

    def test_guide_and_refusals(self):
        self.lab, self.cloud = self.new_cell('lab', 2), self.new_cell('cloud', 2)
        self.pactfs(self.lab[0].home, 'volume', 'create', 'work', 'replicas=2', 'mount=auto')
        laptop = self.client(self.lab, 'laptop')
        mount = self.mounted(laptop, 'mnt')
        file = pathlib.Path(mount.where, 'file')
        file.write_text('before', encoding='utf-8')
        os.mkdir(os.path.join(mount.where, '.snapshots', 'monday'))
        file.write_text('after', encoding='utf-8')
        inode = file.stat().st_ino
        self.refusals()
        homes, code = {'lab': self.lab[0].home, 'cloud': self.cloud[0].home, 'laptop': laptop}, ''
        commands = steps(pathlib.Path(HERE, '../../docs/advanced/moving-cells.md').read_text(encoding='utf-8'))
        self.assertGreaterEqual(len(commands), 10)
        for machine, command, expected in commands:
            if 'grep ^move' in command:
                stalled = self.stall(self.lab, self.cloud)
                self.while_moving()
            done = subprocess.run(['bash', '-o', 'pipefail', '-c', command.replace('CODE', code)], capture_output=True, text=True,
                                  env=dict(self.env, PACTFS_HOME=homes[machine]), check=False, timeout=cell.PATIENCE_S)
            self.assertEqual(done.returncode, 0, done.stderr)
            if expected == ['CODE']:
                code = done.stdout.strip()
            else:
                said = done.stderr if '|| true' in command else done.stdout
                self.assertEqual(re.sub(r' +', ' ', re.sub(r' --home \S+', '', said)).splitlines(), [re.sub(r' +', ' ', line) for line in expected])
            if '|| true' in command:
                self.after_moving(laptop, code)
            self.assertEqual((file.read_text(encoding='utf-8'), file.stat().st_ino), ('after', inode))
        self.finish(stalled, 1, "stays in the cell 'lab'")
        self.wait_for('cloud has discarded it', lambda: self.has_no(self.cloud[0]))

    def refusals(self):
        lab, code = self.lab[0].home, self.code(self.cloud)

        def refused(volume, says, given=code):
            self.pactfs(lab, 'volume', 'move', volume, '--to', given, code=1, says=says)
        refused('work', 'laptop: this machine has not joined')
        refused('work', 'begins with VOLUME-', self.good(self.cloud[0], 'invite', role='client')['code'])
        refused('work', 'not known in its cell', 'VOLUME-' + self.good(self.cloud[0], 'invite', role='client')['code'])
        refused('work', 'truncated', code[:-9])
        refused('work', 'the cell that has the volume', self.code(self.lab))
        refused('nothing', 'no volume')
        self.pactfs(lab, 'join', code.removeprefix('VOLUME-'), os.path.join(self.top, 'intruder'), code=1, says='invitation is unknown')
        for name, words, says in (('big', ['replicas=3', 'least=1'], '2 running nodes'), ('twin', ['replicas=2'], "a volume 'twin' already"),
                                  ('lazy', ['--contract', 'edge', 'replicas=2'], 'copy the files'), ('taken', ['apart=yes', 'replicas=2'], 'offline = yes')):
            self.pactfs(lab, 'volume', 'create', name, *words)
            if name == 'twin':
                self.pactfs(self.cloud[0].home, 'volume', 'create', name, *words)
            refused(name, says)
        offer = self.good(self.lab[0], 'migration-offer', volume='work')
        self.bad(self.cloud[0], 'volume-admit', ['free space'], 'NOSPC', secret=secret_of(code), check=True, offer=dict(offer, bytes=1 << 60))
        self.pactfs(lab, 'volume', 'move', 'work', '--cancel', code=1)
        self.assertTrue(self.has_no(self.cloud[0]))
        self.assertEqual(self.state(self.lab[0]), {})

    def after_moving(self, laptop, code):
        again = self.mounted(laptop, 'by-old-name')
        self.assertEqual(pathlib.Path(again.where, '.snapshots/monday/file').read_text(encoding='utf-8'), 'before')
        stays = self.mounted(laptop, 'stays', 'twin')
        self.pactfs(laptop, 'txn', again.where, stays.where, '--', 'true', code=1, says='different cells')
        again.end()
        self.assertIn('work', self.good(self.lab[0], 'names')['volumes'])
        for words in (['restore', 'work'], ['rescue', 'work', '--yes'], ['move', 'work', '--cancel']):
            self.pactfs(self.lab[0].home, 'volume', *words, code=1, says="moved to the cell 'cloud'")
        self.pactfs(self.lab[0].home, 'volume', 'move', 'twin', '--to', code, code=1, says='used already')

    def while_moving(self):
        lab, cloud = self.lab[0].home, self.cloud[0].home
        self.pactfs(lab, 'status', says="moving to the cell 'cloud'")
        self.pactfs(cloud, 'volume', 'list', says="arriving from the cell 'lab'")
        self.pactfs(cloud, 'volume', 'move', 'work', '--cancel', code=1, says="Only the cell 'lab'")
        for words in (['set', 'work', 'size=1G'], ['delete', 'work', '--yes'], ['move', 'work', '--to', self.code(self.cloud)]):
            self.pactfs(lab, 'volume', *words, code=1, says='is moving to the cell')
        self.assertEqual([row['name'] for row in self.good(self.cloud[0], 'overview')['elsewhere']], ['work'])
        self.certificate_permits_nothing_else()

    def certificate_permits_nothing_else(self):
        def refused():
            return self.good(self.lab[0], 'status')['refused']['rights']
        borrowed, before = pathlib.Path(self.top, 'borrowed'), refused()
        borrowed.mkdir()
        (borrowed / 'tls').symlink_to(next(pathlib.Path(self.cloud[0].home, 'tls').glob('migration-*')))
        with subprocess.Popen([cell.TOOL, 'call', borrowed, 'client', self.lab[0].address, '{"request": "volume-list"}']) as asking:
            self.wait_for('the request is refused', lambda: refused() > before or asking.poll() is not None)
            asking.kill()
        self.assertGreater(refused(), before)


def secret_of(code):
    """See src/core/registry/invitation.h."""
    bits = ''.join(f'{"0123456789ABCDEFGHJKMNPQRSTVWXYZ".index(letter):05b}' for letter in code.removeprefix('VOLUME-PF'))
    data = bytes(int(bits[i:i + 8], 2) for i in range(0, len(bits) - 7, 8))
    return data[-52:-36].hex()


class Circle(Cells):
    def test_three_moves_under_writers_while_a_client_is_off(self):
        cells = [self.new_cell(name, 2) for name in ('lab', 'oslo', 'lima')]
        for nodes in cells[1:]:
            self.pactfs(nodes[0].home, 'ring', 'join', self.pactfs(cells[0][0].home, 'ring', 'invite').strip())
        self.pactfs(cells[0][0].home, 'volume', 'create', 'work', 'replicas=2')
        homes = [self.client(nodes, f'client{i}') for i, nodes in enumerate(cells)]
        stranger = self.client(cells[0], 'stranger')  # never hears of a move
        first, second, sleeper, later = (self.mounted(homes[0], name) for name in ('first', 'second', 'sleeper', 'later'))
        with open(os.path.join(sleeper.where, 'open'), 'wb', buffering=0) as file:
            file.write(b'before ')
            os.fsync(file.fileno())
            # These recall the sleeper's write-back leases. If the writers did that while it is stopped, its session would be ended.
            self.assertEqual(os.listdir(first.where), ['open'])
            self.assertEqual(pathlib.Path(first.where, 'open').read_bytes(), b'before ')
            self.addCleanup(sleeper.process.send_signal, signal.SIGCONT)
            self.addCleanup(later.process.send_signal, signal.SIGCONT)
            sleeper.process.send_signal(signal.SIGSTOP)
            later.process.send_signal(signal.SIGSTOP)
            with Writers(self, first.where, second.where) as writers:
                for i in range(3):
                    if i == 2:  # two pointers behind
                        later.process.send_signal(signal.SIGCONT)
                        self.assertEqual(pathlib.Path(later.where, 'open').read_bytes(), b'before ')
                        self.pactfs(homes[0], 'where', 'lab/work', says='lab -> oslo -> lima')
                    self.migrate(cells[i], cells[(i + 1) % 3], '--force')
                    writers.go_on()
            sleeper.process.send_signal(signal.SIGCONT)
            file.write(b'and after')
            os.fsync(file.fileno())
        self.assertEqual(pathlib.Path(first.where, 'open').read_bytes(), b'before and after')
        print(f'three moves: {writers.calls} calls, the longest took {writers.longest:.2f} s')
        self.pointers_outlive_their_cell(cells, homes[0], stranger)

    def pointers_outlive_their_cell(self, cells, follower, stranger):
        self.pactfs(cells[0][0].home, 'volume', 'create', 'spare', 'replicas=2')
        file = pathlib.Path(self.mounted(follower, 'spare', 'spare').where, 'file')
        self.migrate(cells[0], cells[1], volume='spare')
        with open(file, 'wb', buffering=0) as opened:
            opened.write(b'moved')
            os.fsync(opened.fileno())
        self.wait_for('the ring has three cells, and two records of each pointer', lambda: self.good(cells[2][0], 'ring-show')['stored'] == 11)
        self.pactfs(stranger, 'ring', 'show')
        for node in cells[0]:
            node.end(signal.SIGKILL)
        for home, way in ((follower, 'kept'), (stranger, 'ring')):
            self.assertEqual(json.loads(self.pactfs(home, 'where', 'spare', '--json'))['moved'], [{'from': 'lab', 'to': 'oslo', 'by': way}])
            self.assertEqual(pathlib.Path(self.mounted(home, way, 'spare').where, 'file').read_bytes(), b'moved')


@unittest.skipUnless(SOAK, 'takes minutes; set PACTFS_SOAK=1')
class Soak(Cells):
    def prepare(self, *contract):
        self.cells = [self.new_cell(name, 3) for name in ('lab', 'cloud')]
        self.homes = [self.client(nodes, f'client{i}') for i, nodes in enumerate(self.cells)]
        return self.volume_with(*contract)

    def volume_with(self, *contract, name='work'):
        self.pactfs(self.cells[0][0].home, 'volume', 'create', name, *contract)
        return [self.mounted(self.homes[0], f'{name}{i}', name).where for i in range(2)]

    def test_pauses(self):
        places, pauses = self.prepare(), []
        for i in range(10):
            with Writers(self, *places) as writers:
                self.migrate(self.cells[i % 2], self.cells[1 - i % 2])
                writers.go_on()
            pauses.append(writers.longest)
        print(f'longest call of each move: median {statistics.median(pauses):.2f} s, most {max(pauses):.2f} s')

    def test_contracts(self):
        self.prepare()
        for i, contract in enumerate((['--contract', 'vm'], ['replicate=write-all'], ['replicate=available'],
                                      ['replicate=virtual-partition'], ['replicate=active', 'read=latest'], ['server=stateless', 'access=remote'])):
            with self.subTest(contract), Writers(self, *self.volume_with(*contract, name=f'v{i}')) as writers:
                self.migrate(*self.cells, volume=f'v{i}')
                writers.go_on()
            print(f'{contract}: {writers.longest:.2f} s')

    def test_rescue_when_the_old_cell_is_lost(self):
        file = pathlib.Path(self.prepare()[0], 'file')
        source, target = self.cells
        with open(file, 'wb', buffering=0) as opened:
            opened.write(b'arrived')
            os.fsync(opened.fileno())
        self.stall(source, target)
        self.wait_for('a whole replica', lambda: self.good(target[0], 'volume-state', volume='work').get('whole'))
        self.pactfs(target[0].home, 'volume', 'rescue', 'work', '--yes', code=1, says='not here yet')
        for node in source:
            node.end(signal.SIGKILL)
        self.good(target[-1], 'isolate', on=False)
        self.wait_for('the old cell is missed', lambda: self.state(target[0])['stalled'])
        self.pactfs(target[0].home, 'volume', 'rescue', 'work', '--yes', says='continues from')
        self.assertEqual(pathlib.Path(self.mounted(self.homes[1], 'rescued').where, 'file').read_bytes(), b'arrived')

    def test_rescue_when_the_new_cell_is_lost(self):
        file = pathlib.Path(self.prepare()[0], 'file')
        source, target = self.cells
        with open(file, 'wb', buffering=0) as opened:
            opened.write(b'stayed')
            os.fsync(opened.fileno())
        self.stall(source, target)
        for node in target:  # without a registry the new cell votes, and cannot serve
            for child in pathlib.Path(f'/proc/{node.process.pid}/task/{node.process.pid}/children').read_text(encoding='ascii').split():
                os.kill(int(child), signal.SIGSTOP)
        self.good(target[-1], 'isolate', on=False)
        self.wait_for('the decision', lambda: self.state(source[0])['phase'] == 'decided')
        self.pactfs(source[0].home, 'volume', 'rescue', 'work', '--yes', code=1, says='has not confirmed')
        for node in target:
            node.end(signal.SIGKILL)
        self.wait_for('the new cell is missed', lambda: self.state(source[0])['stalled'])
        self.pactfs(source[0].home, 'volume', 'rescue', 'work', '--yes', says='continues from')
        self.assertEqual(pathlib.Path(self.mounted(self.homes[0], 'rescued').where, 'file').read_bytes(), b'stayed')

    def test_a_machine_joins_after_a_forced_move(self):
        self.cells = [self.new_cell(name, 2) for name in ('lab', 'cloud')]
        self.pactfs(self.cells[0][0].home, 'volume', 'create', 'work', 'replicas=2')
        mount = self.mounted(self.client(self.cells[0], 'laptop'), 'mnt')
        self.migrate(*self.cells, '--force')
        with subprocess.Popen(['mkdir', os.path.join(mount.where, 'late')]) as waiting:
            self.wait_for('the mount says why it waits', lambda: 'has not joined' in mount.status()['trouble'])
            self.client(self.cells[1], 'laptop2')
            self.assertEqual(waiting.wait(cell.PATIENCE_S), 0)

    def test_a_former_primary_does_not_mislead_the_new_cell(self):
        source, target = self.new_cell('lab', 3), self.new_cell('cloud', 2)
        self.pactfs(source[0].home, 'volume', 'create', 'work', 'replicas=2', '--on', 'lab1,lab2')
        self.pactfs(source[0].home, 'volume', 'set', 'work', '--on', 'any')
        self.move('work', 1, source[0])
        first = self.stall(source, target)
        self.pactfs(source[0].home, 'volume', 'move', 'work', '--cancel')
        self.finish(first, 1)
        self.good(target[-1], 'isolate', on=False)
        self.wait_for('the new cell has discarded it', lambda: self.has_no(target[0]))
        self.pactfs(source[0].home, 'volume', 'move', 'work', 'lab3')
        second = self.stall(source, target)
        source[2].end(signal.SIGKILL)
        self.good(target[-1], 'isolate', on=False)
        self.start_node(source[2])
        self.finish(second, says='has moved')

    def test_nodes_are_killed(self):
        places, chance = self.prepare(), random.Random(1)
        for i in range(6):
            source, target = self.cells[i % 2], self.cells[1 - i % 2]
            with Writers(self, *places) as writers:
                child = self.begin(source, target, '--json')
                self.wait_for('the move has begun', lambda target=target: not self.has_no(target[0]))
                primary = source[0].ask('volume-show', volume='work').get('view', {}).get('primary', 1)
                victim = source[primary - 1] if i % 3 != 2 else chance.choice(target)
                victim.end(signal.SIGKILL)
                writers.go_on()
                self.start_node(victim)
                self.finish(child, says='"moved": true')
                writers.go_on()


if __name__ == '__main__':
    cell.main()
