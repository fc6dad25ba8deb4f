#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Slow is not dead: behind links of limited bandwidth no call fails and no view changes, and a real failure is still noticed.

PACTFS_SOAK=1 writes more, and tries more presets. PACTFS_PRESETS=a,b names the presets.
"""
import glob
import os
import shutil
import subprocess
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from harness import machines as mm

SOAK = bool(os.environ.get('PACTFS_SOAK'))
PRESETS = os.environ.get('PACTFS_PRESETS', 'strong,mirror,fast-read,config,edge,bft' if SOAK else 'strong,mirror').split(',')
MIB = 1 << 20
BLOCK = os.urandom(MIB)


def sent_bytes(machine):
    words = mm.run('tc', '-s', '-n', machine.space, 'qdisc', 'show', 'dev', 'eth0').split()
    return int(words[words.index('Sent') + 1])


def block(path, number):
    label = f'{os.path.basename(path)} {number}'.encode()
    return label + BLOCK[len(label):]


def write(path, blocks):
    with open(path, 'wb') as file:
        for number in range(blocks):
            file.write(block(path, number))
        file.flush()
        os.fsync(file.fileno())


def read(path):
    with open(path, 'rb') as file:
        return file.read()


class SlowLinks(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.machines = mm.Machines()
        cls.addClassCleanup(cls.machines.close)
        cls.machines.__enter__()
        cls.nodes, cls.clients = cls.machines.cell(4 if 'bft' in PRESETS else 3, clients=4)
        cls.volumes = 0

    def show(self):
        return self.nodes[0].json('volume', 'show', self.volume)

    def begin(self, preset, mounts, *contract):
        """A new volume on fast links; returns its mounts."""
        for machine in self.nodes + self.clients:
            machine.heal_network()
        SlowLinks.volumes += 1
        self.volume = f'v{self.volumes}'
        # The 100 ms after which `mirror` suspects a node are too few for a test machine that has other work.
        extra = ['failover=1s'] if preset == 'mirror' and not SOAK else []
        first = self.nodes[0]
        first.run('volume', 'create', self.volume, '--contract', preset, *extra, *contract, '--home', first.home)
        first.run('volume', 'show', self.volume, '--watch', '--home', first.home)
        for key in glob.glob(f'{first.home}/tls/owner*'):  # of a `bft` volume
            for client in self.clients:
                shutil.copy(key, f'{client.home}/tls')
        self.dirs = [client.mount(self.volume, f'{self.volume}-{client.name}') for client in self.clients[:mounts]]
        self.view = self.show().get('view')
        return self.dirs

    def end(self):
        """The view is as it was."""
        said = sorted(f'{line} ({node.name})' for node in self.nodes for line in node.log().splitlines() if f'volume {self.volume}:' in line)
        self.assertEqual(self.show().get('view'), self.view, '\n'.join(['', *said[-12:]]))
        for client, where in zip(self.clients, self.dirs):
            client.umount(where)

    def check(self, where, name, blocks):
        """The file is whole, as soon as this mount has all of it."""
        path = f'{where}/{name}'
        mm.until(f'{path} has its size', lambda: os.path.exists(path) and os.stat(path).st_size == blocks * MIB)
        self.assertTrue(read(path) == b''.join(block(name, number) for number in range(blocks)), f'{path} differs')

    def test_sixteen_streams_to_slow_nodes(self):
        blocks = 8 if SOAK else 2
        for preset in PRESETS:
            with self.subTest(preset):
                dirs = self.begin(preset, 4)
                for machine in self.nodes + self.clients:
                    machine.limit('100mbit')
                began = time.monotonic()
                with ThreadPoolExecutor(16) as pool:
                    for writer in [pool.submit(write, f'{dirs[i % 4]}/{i}', blocks) for i in range(16)]:
                        writer.result()
                took, size = time.monotonic() - began, 16 * blocks * MIB
                print(f'\n{preset}: 16 streams of {blocks} MiB at 100 Mbit/s: {took:.1f} s, {size / took / 1e6:.1f} MB/s; sent for each byte: '
                      f'clients {sum(map(sent_bytes, self.clients)) / size:.2f}, nodes {sum(map(sent_bytes, self.nodes)) / size:.2f}')
                for i in range(4):
                    self.check(dirs[(i + 1) % 4], str(i), blocks)
                self.end()

    def write_while_read(self, preset, slow, blocks):
        """One machine writes a file, and another reads it again and again."""
        here, there = self.begin(preset, 2)
        for machine in slow:
            machine.limit('5mbit')
        began, reads = time.monotonic(), 0
        with ThreadPoolExecutor(1) as pool:
            writer = pool.submit(write, f'{here}/file', blocks)
            mm.until('the writer sends data', lambda: writer.done() or max(map(sent_bytes, slow)) > MIB // 4)
            asked = time.monotonic()
            mm.until('the file is there', lambda: writer.done() or os.path.exists(f'{there}/file'))
            longest = time.monotonic() - asked

            def look():
                nonlocal reads, longest
                asked = time.monotonic()
                with open(f'{there}/file', 'rb', buffering=0) as file:
                    head = file.read(4096)
                self.assertTrue(block('file', 0).startswith(head))
                reads, longest = reads + 1, max(longest, time.monotonic() - asked)
                return writer.done()
            mm.until('the file is written', look, 240)
            writer.result()
        took = time.monotonic() - began
        print(f'\n{preset}: {blocks} MiB, {" ".join(machine.name for machine in slow)} at 5 Mbit/s: {took:.1f} s; {reads} reads meanwhile, the '
              f'longest {longest:.1f} s; sent for each byte: {sum(map(sent_bytes, slow)) / blocks / MIB:.2f}')
        for machine in slow:
            machine.heal_network()
        self.check(there, 'file', blocks)

    def test_slow_writer_is_read(self):
        for preset in PRESETS:
            with self.subTest(preset):
                self.write_while_read(preset, self.clients[:1], 12 if SOAK else 4 if preset == 'strong' else 2)
                self.end()

    def test_slow_reader_keeps_its_session(self):
        """A recall reaches a machine whose link is full of what it reads."""
        here, there = self.begin('strong', 2)
        blocks, slow = 8 if SOAK else 3, self.clients[0]
        write(f'{there}/file', blocks)
        os.mkdir(f'{here}/own')
        with open(f'{here}/own/note', 'wb', buffering=0) as note, ThreadPoolExecutor(1) as pool:
            slow.limit('5mbit')
            began = time.monotonic()
            reader = pool.submit(self.check, here, 'file', blocks)

            def exchange():
                note.write(b'.')
                self.assertEqual(os.stat(f'{there}/own/note').st_size, note.tell())
                return reader.done()
            mm.until('the file is read', exchange)
            reader.result()
            os.fsync(note.fileno())
            print(f'\nread {blocks} MiB at 5 Mbit/s: {time.monotonic() - began:.1f} s; {note.tell()} writes meanwhile')
        self.end()

    def test_one_stream_to_very_slow_nodes(self):
        for preset in PRESETS if SOAK else PRESETS[:1]:
            with self.subTest(preset):
                self.write_while_read(preset, self.nodes, 4 if SOAK else 2)
                self.end()

    def test_large_group_messages_exclude_nobody(self):
        """Each takes over three seconds to leave its sender, and silence excludes a member after two."""
        lines = [os.urandom(499000).hex().encode() + b'\n' for _ in range(2 if SOAK else 1)]
        for order in ('fifo', 'causal', 'sequencer', 'agreed') if SOAK else ('agreed',):
            for machine in self.nodes:
                machine.limit('5mbit')
            words = [mm.BINARY, 'group', order, '--order', order, '--members', '3', '--home']
            pipes = {'stdin': subprocess.PIPE, 'stdout': subprocess.PIPE, 'stderr': subprocess.STDOUT}
            *readers, sender = members = [node.popen(*words, node.home, **pipes) for node in self.nodes[:3]]
            for member in members:
                self.addCleanup(member.kill)
            began = time.monotonic()
            with ThreadPoolExecutor(2) as pool:
                outputs = [pool.submit(reader.stdout.read) for reader in readers]
                try:
                    said, _ = sender.communicate(b''.join(lines), mm.TIMEOUT)
                finally:
                    for reader in readers:
                        reader.stdin.close()
            print(f'\n{order}: {len(lines)} MB to two members at 5 Mbit/s: {time.monotonic() - began:.1f} s')
            self.assertEqual([member.wait(mm.TIMEOUT) for member in members], [0] * 3, said[-200:])
            for reader, output in zip(readers, outputs):
                reader.stdout.close()
                self.assertTrue(all(line in output.result() for line in lines))

    def test_new_replica_copies_a_snapshot(self):
        """Nothing is sent twice, and the view changes once."""
        where, = self.begin('strong', 1, 'replicas=2')
        blocks = 8 if SOAK else 2
        write(f'{where}/file', blocks)
        for machine in self.nodes:
            machine.limit('5mbit')
        first, began = self.nodes[0], time.monotonic()
        first.run('volume', 'set', self.volume, 'replicas=3', '--home', first.home)
        mm.until('the third replica has joined', lambda: len(self.show()['view']['members']) == 3)
        sent = sum(map(sent_bytes, self.nodes)) / blocks / MIB
        print(f'\na snapshot of {blocks} MiB at 5 Mbit/s: {time.monotonic() - began:.1f} s; sent for each byte: {sent:.2f}')
        self.assertLess(sent, 1.8)
        self.view = dict(self.view, number=self.view['number'] + 1, members=self.show()['view']['members'])
        self.end()

    def test_progress_is_what_has_arrived(self):
        """On so slow a link, the new replica repeats its questions before their answers arrive."""
        where, = self.begin('strong', 1, 'replicas=2')
        write(f'{where}/file', 4)
        first = self.nodes[0]
        for machine in self.nodes:
            machine.limit('700kbit')
        before = sum(map(sent_bytes, self.nodes))
        first.run('volume', 'set', self.volume, 'replicas=3', '--home', first.home)
        copied = mm.until('a part is copied', lambda: max(row.get('repair', {}).get('bytes', 0) for row in self.show()['replicas']) // MIB)
        self.assertLess(copied * MIB, sum(map(sent_bytes, self.nodes)) - before)
        for machine in self.nodes:
            machine.heal_network()
        mm.until('the third replica has joined', lambda: len(self.show()['view']['members']) == 3)
        self.clients[0].umount(where)

    def test_failure_and_catch_up(self):
        """A backup that stops under load is expelled. It catches up over the slow link, and that changes the view once."""
        where, = self.begin('strong', 1)
        blocks = 48 if SOAK else 6
        backup = next(node for node in self.nodes[1:] if node.number in set(self.view['members']) - {self.view['primary']})
        for machine in self.nodes:
            machine.limit('100mbit' if SOAK else '20mbit')
        with ThreadPoolExecutor(1) as pool:
            writer = pool.submit(write, f'{where}/file', blocks)
            mm.until('records are sent', lambda: max(map(sent_bytes, self.nodes)) > 2 * MIB)
            backup.stop([backup.pid])
            self.addCleanup(backup.go_on)
            began = time.monotonic()
            mm.until('the backup is expelled', lambda: any(f'removing node {backup.number} from the view: it does not answer' in node.log()
                                                           for node in self.nodes))
            print(f'\na stopped backup was suspected after {time.monotonic() - began:.2f} s')
            writer.result()
        backup.go_on()
        mm.until('the backup is back', lambda: self.show()['view']['number'] >= self.view['number'] + 2)
        self.view = dict(self.view, number=self.view['number'] + 2)
        self.end()


if __name__ == '__main__':
    missing = mm.why_not()
    if missing:
        print(missing)
        sys.exit(77)
    mm.main(verbosity=2)
