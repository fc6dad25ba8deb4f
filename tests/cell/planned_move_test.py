#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A planned move breaks no open file and no transaction, and a move to another cell strands no mount."""
import json
import os
import pathlib
import signal
import subprocess
import time

from harness import cell
from harness.cell import Mount
from labels_test import ADMIN, BASE, PASSWORD, SLAPD, Directory
from migration_test import Cells

OVERWRITTEN = 'overwritten since it was opened. Close the files'
BLOCK, BLOCKS = os.urandom(1 << 20), 70  # more than a client keeps for a failover


class Moves(Cells):
    def open(self, mount, name, flags=os.O_RDONLY):
        file = os.fdopen(os.open(os.path.join(mount.where, name), flags, 0o644), 'r+b' if flags & os.O_RDWR else 'rb', buffering=0)
        return self.enterContext(file)

    def write(self, mount, name, data):
        with self.open(mount, name, os.O_RDWR | os.O_CREAT | os.O_TRUNC) as file:
            file.write(data)
            os.fsync(file.fileno())

    def read(self, mount, name):
        return pathlib.Path(mount.where, name).read_bytes()

    def says(self, child, words):
        """Reads the running command's output up to these words."""
        seen = ''
        for line in child.stdout:
            seen += line
            if words in line:
                return
        self.fail(f'it has ended without saying {words!r}:\n{seen}')

    def join(self, nodes, name, home=None, **invitation):
        home = os.path.join(self.top, home or name)
        self.pactfs(home, 'join', self.good(nodes[0], 'invite', **{'role': 'client', **invitation})['code'], home, '--name', name)
        return home

    def hold_up(self, writer, reader):
        self.write(writer, 'file', b'old')
        self.open(reader, 'file')
        self.write(writer, 'file', b'newer')

    def gives_up(self, move):
        """With replace=2s. The time that an earlier move has waited does not count."""
        began = time.monotonic()
        said = self.finish(move(), 1, OVERWRITTEN)
        self.assertGreaterEqual(time.monotonic() - began, 2)
        return said

    def files_go_on(self, writer, reader, move):
        """The move waits for what cannot be repeated at the next primary, and for nothing else."""
        for name in ('replaced', 'read', 'unlinked', 'edited'):
            self.write(writer, name, b'old')
        replaced, read, unlinked = (self.open(reader, name) for name in ('replaced', 'read', 'unlinked'))
        os.unlink(os.path.join(reader.where, 'unlinked'))
        self.write(writer, 'replaced', b'newer')
        edited = self.open(reader, 'edited', os.O_RDWR)
        edited.write(b'edit')
        large = self.open(writer, 'large', os.O_RDWR | os.O_CREAT | os.O_TRUNC)
        for _ in range(BLOCKS):
            large.write(BLOCK)
        child = move()
        self.says(child, 'writer: open files have more than 64 MiB')
        os.fsync(large.fileno())
        large.close()
        self.says(child, 'reader: an open file has been overwritten')
        self.assertEqual(replaced.read(), b'old')
        replaced.close()
        self.finish(child)
        for name in ('read', 'edited'):
            self.write(writer, name, b'after the move')
        os.fsync(edited.fileno())
        self.assertEqual((read.read(), unlinked.read(), self.read(writer, 'edited')), (b'old', b'old', b'edit'))
        self.assertTrue(self.read(reader, 'large') == BLOCK * BLOCKS)
        for file in (read, unlinked, edited):
            file.close()


class WithinCell(Moves):
    def setUp(self):
        super().setUp()
        self.lab = self.new_cell('lab', 3)
        self.home = self.lab[0].home
        self.homes = [self.join(self.lab, name) for name in ('writer', 'reader')]

    def create(self, name, *contract):
        """Its primary is on lab2, and its other replica on lab1."""
        self.pactfs(self.home, 'volume', 'create', name, 'replicas=2', *contract, '--on', 'lab2,lab1')
        self.pactfs(self.home, 'volume', 'set', name, '--on', 'any')
        self.move(name, 2)
        return [self.mounted(home, f'{name}{i}', name) for i, home in enumerate(self.homes)]

    def primary_of(self, name):
        return self.good(self.lab[0], 'volume-show', volume=name)['view']['primary']

    def test_open_files(self):
        self.files_go_on(*self.create('session', 'share=session', 'conflict=ignore'), lambda: self.start(self.home, 'volume', 'move', 'session', 'lab3'))
        self.assertEqual(self.primary_of('session'), 3)
        self.files_go_on(*self.create('whole', 'access=whole-file', 'conflict=ignore'), lambda: self.start(self.home, 'volume', 'move', 'whole', 'lab1'))
        self.assertEqual(self.primary_of('whole'), 1)

    def test_open_files_with_votes(self):
        self.pactfs(self.home, 'volume', 'create', 'voted', 'replicate=quorum', 'share=session', 'conflict=ignore')
        self.move('voted', 2)
        mounts = [self.mounted(home, f'voted{i}', 'voted') for i, home in enumerate(self.homes)]
        self.files_go_on(*mounts, lambda: self.start(self.home, 'volume', 'move', 'voted', 'lab3'))

    def test_each_leave_has_its_own_deadline(self):
        self.hold_up(*self.create('work', 'share=session', 'replace=2s'))
        for _ in range(2):
            self.gives_up(lambda: self.start(self.home, 'leave', 'lab2'))
            self.pactfs(self.home, 'leave', 'lab2', '--cancel')
            self.wait_for('lab2 knows', lambda: not any(row['leaving'] for row in self.good(self.lab[1], 'nodes')['nodes']))

    def test_a_waiting_handover_survives_a_failover(self):
        self.hold_up(*self.create('work', 'share=session'))
        child = self.start(self.home, 'volume', 'move', 'work', 'lab1')
        self.says(child, 'waiting for reader')
        self.lab[1].end(signal.SIGKILL)
        self.finish(child, says='is on lab1 now')

    def test_a_command_that_missed_the_wait_names_its_cause(self):
        self.hold_up(*self.create('work', 'share=session', 'replace=2s'))
        child = self.start(self.home, 'volume', 'move', 'work', 'lab3')
        self.says(child, 'To stop it')
        child.send_signal(signal.SIGSTOP)
        self.wait_for('the move has ended', lambda: 'the move from node 2 to node 3 ends' in self.lab[1].log())
        self.wait_for('its record is gone', lambda: 'move' not in self.good(self.lab[0], 'volume-show', volume='work'))
        self.bad(self.lab[1], 'volume-move', volume='work', to=1)  # the primary names blockers only for seconds after an attempt
        child.send_signal(signal.SIGCONT)
        self.says(child, OVERWRITTEN)

    def test_deadline_and_transactions(self):
        writer, reader = self.create('work', 'share=session', 'replace=2s')
        self.write(writer, 'file', b'old')
        with self.open(reader, 'file') as file:
            self.write(writer, 'file', b'newer')
            for target in ('lab1', 'lab3', 'lab3', 'lab1'):
                self.gives_up(lambda target=target: self.start(self.home, 'volume', 'move', 'work', target))
                self.wait_for('nothing has moved', lambda: self.members('work') == {1, 2})
            self.assertEqual((self.primary_of('work'), file.read()), (2, b'old'))

        self.pactfs(self.home, 'volume', 'set', 'work', 'replace=10m')
        script = 'echo once >> counted; echo begun; read line'
        with subprocess.Popen([cell.PACTFS, 'txn', writer.where, '--', 'sh', '-c', script], env=dict(self.env, PACTFS_HOME=writer.home),
                              cwd=writer.where, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as txn:
            self.says(txn, 'begun')
            self.lab[1].expect_exit()
            leaving = self.start(self.home, 'leave', 'lab2')
            self.says(leaving, 'because of writer: a transaction is open')
            self.pactfs(self.home, 'volume', 'show', 'work', says='waiting for writer: a transaction is open')
            self.assertEqual(txn.communicate('\n', cell.PATIENCE_S)[0], '', 'the command was run again')
            self.assertEqual(txn.returncode, 0)
        self.finish(leaving, says='has left')
        self.assertEqual(self.read(reader, 'counted'), b'once\n')


class BetweenCells(Moves):
    def setUp(self):
        super().setUp()
        self.lab, self.cloud = self.new_cell('lab', 2), self.new_cell('cloud', 2)
        self.home = self.lab[0].home

    def create(self, name, *contract):
        self.pactfs(self.home, 'volume', 'create', name, 'replicas=2', *contract)

    def refused(self, name, says, *words):
        self.finish(self.begin(self.lab, self.cloud, *words, volume=name), 1, says)
        self.assertTrue(self.has_no(self.cloud[0], name))

    def test_open_files_and_the_automount_map(self):
        self.create('work', 'access=whole-file', 'conflict=ignore')
        self.pactfs(self.home, 'volume', 'label', 'work', 'project=apollo')
        before = self.pactfs(self.home, 'volume', 'list', '--ldif', '--where', 'project')
        self.assertIn(':lab/work', before)
        self.join(self.cloud, 'laptop')
        mounts = [self.mounted(self.join(self.lab, name), name + '.mount') for name in ('writer', 'reader')]
        self.files_go_on(*mounts, lambda: self.begin(self.lab, self.cloud))
        self.wait_for('the old cell has retired it', lambda: self.has_no(self.lab[0]))
        self.assertEqual(self.pactfs(self.home, 'volume', 'list', '--ldif', '--where', 'project'), before)
        self.pactfs(self.home, 'volume', 'purge', 'work', '--yes')
        self.wait_for('its record is gone', lambda: not self.good(self.lab[0], 'volume-list')['volumes'])
        self.assertEqual(self.pactfs(self.home, 'volume', 'list', '--ldif', '--where', 'project'), before)
        if SLAPD:
            self.ldap_has({'work': {'project=apollo'}})
        self.create('work')
        self.assertEqual(self.pactfs(self.home, 'volume', 'list', '--ldif').count(':lab/work'), 1)

    def test_each_move_has_its_own_deadline(self):
        self.create('work', 'share=session', 'replace=2s')
        self.join(self.cloud, 'laptop')
        self.hold_up(*(self.mounted(self.join(self.lab, name), name + '.mount') for name in ('writer', 'reader')))
        backup = self.lab[self.good(self.lab[0], 'volume-show', volume='work')['view']['primary'] % 2]
        self.gives_up(lambda: self.start(self.home, 'volume', 'move', 'work', backup.name))
        said = self.gives_up(lambda: self.begin(self.lab, self.cloud, '--json'))
        result = json.loads(said[said.index('{'):])
        self.assertEqual([result.get(key) for key in ('ok', 'code', 'exit_code', 'moved', 'cell')], [False, 'BUSY', 1, False, 'lab'])

    def ldap_has(self, entries):
        directory, base = Directory(self.top), f'nisMapName=auto.pactfs,{BASE}'
        directory.start()
        self.addCleanup(directory.stop)
        self.wait_for('slapd', directory.listens)
        directory.run('ldapadd', ldif=f'dn: {BASE}\nobjectClass: domain\ndc: example\n')
        for node in self.lab:
            pathlib.Path(node.home, 'ldap.conf').write_text(
                f'uri = {directory.uri}\nmap = {base}\nbind = {ADMIN}\npassword = {PASSWORD}\nstarttls = no\nwhere = project\n', encoding='utf-8')
        self.wait_for('the map', lambda: directory.entries(base) == entries)

    def test_admission_and_access(self):
        for node in self.lab:
            self.pactfs(self.home, 'node', 'set', node.name, 'rack=' + node.name)
        self.create('racked', 'domain=rack')
        self.refused('racked', "In the cell 'cloud': With domain = rack")

        laptop = self.join(self.lab, 'laptop')
        self.create('open', 'guests=read')
        self.mounted(self.join(self.lab, 'visitor', role='guest'), 'open', 'open')
        self.refused('open', 'visitor: it is a guest')
        self.create('plain', 'server=stateless')
        self.mounted(laptop, 'plain', 'plain')
        self.refused('plain', 'laptop: this machine has not joined')
        self.join(self.cloud, 'laptop', 'revoked')
        for row in self.good(self.cloud[0], 'certificates')['certificates']:
            if row['name'] == 'laptop':
                self.good(self.cloud[0], 'revoke', serial=row['serial'])
        self.refused('plain', "laptop: it cannot connect to the cell 'cloud'")

        self.create('late')  # the other volumes' mounts do not count; one that is made during the copy does
        child = self.stall_volume('late')
        late = self.mounted(laptop, 'late', 'late')
        self.good(self.cloud[-1], 'isolate', on=False)
        self.says(child, 'held up: laptop: it cannot connect')
        self.join(self.cloud, 'laptop2')
        self.finish(child, says='has moved')
        self.write(late, 'file', b'follows')

    def stall_volume(self, name):
        self.good(self.cloud[-1], 'isolate', on=True)
        child = self.begin(self.lab, self.cloud, volume=name)
        self.wait_for('one replica copies', lambda: self.state(self.lab[0], name).get('heard') == 1)
        return child

    def bound_mount(self, uid):
        self.create('work')
        owner = self.mounted(self.home, 'owner')
        os.chmod(owner.where, 0o1777)
        owner.end()
        mount = Mount(self.join(self.lab, 'laptop', uid=uid), 'work', os.path.join(self.top, 'mnt'))
        self.mounts.append(mount)
        return mount

    def test_a_mount_keeps_its_user(self):
        mount = self.bound_mount(1)
        self.give_another_group(self.cloud[0], 1)
        self.join(self.cloud, 'grouped', uid=1)
        self.refused('work', 'laptop: user 1 has other groups')
        self.join(self.cloud, 'other', uid=4002)
        self.refused('work', "as user 1, and has joined the cell 'cloud' as user 4002. Run pactfs invite --client --uid 1")
        self.migrate(self.lab, self.cloud, '--force')
        with subprocess.Popen(['mkdir', os.path.join(mount.where, 'after')]) as waiting:
            self.wait_for('the mount says why it waits', lambda: 'as user 4002' in mount.status()['trouble'])
            self.join(self.cloud, 'same', uid=1)
            self.assertEqual(waiting.wait(cell.PATIENCE_S), 0)
        self.assertEqual(os.stat(os.path.join(mount.where, 'after')).st_uid, 1)

    def test_a_restricted_mount_needs_its_grants(self):
        self.create('work')
        owner = self.mounted(self.home, 'owner')
        for name in ('mine', 'theirs'):
            os.mkdir(os.path.join(owner.where, name))
        owner.end()
        web, stranger = (self.restricted(self.lab, name) for name in ('web', 'stranger'))
        self.pactfs(self.home, 'grant', 'create', 'work/mine', '--machine', 'web')
        mount = self.mounted(web, 'mnt')
        file = self.open(mount, 'mine/file', os.O_RDWR | os.O_CREAT)
        file.write(b'before ')
        self.join(self.cloud, 'trusted')
        self.refused('work', 'Run pactfs invite --client --restricted there')
        self.restricted(self.cloud, 'web2')
        child = self.begin(self.lab, self.cloud)
        self.says(child, "web: it lacks a grant in the cell 'cloud'. Run there: pactfs grant create work/mine --machine web2")
        self.pactfs(self.cloud[0].home, 'grant', 'create', 'work/mine', '--machine', 'web2')
        self.finish(child, says='has moved')
        self.wait_for('the old cell has retired it', lambda: self.has_no(self.lab[0]))
        file.write(b'and after')
        os.fsync(file.fileno())
        self.assertEqual(self.read(self.mounted(web, 'by-old-name'), 'mine/file'), b'before and after')
        self.assertRaises(OSError, self.write, mount, 'theirs/file', b'')
        self.assertNotIn('cloud', self.pactfs(stranger, 'volume', 'show', 'work', code=1, says='no grant'))

    def restricted(self, nodes, name):
        home = os.path.join(self.top, name)
        self.pactfs(home, 'join', self.good(nodes[0], 'invite-restricted', role='client')['code'], home, '--name', name)
        return home

    def give_another_group(self, node, uid):
        """Restarts the node with an /etc/group of its own."""
        groups, program = pathlib.Path(self.top, 'group'), pathlib.Path(self.top, 'grouped-pactfs')
        name = subprocess.check_output(['id', '-nu', str(uid)], text=True).strip()
        groups.write_text(f'staff:x:4711:{name}\n', encoding='utf-8')
        program.write_text(f'#!/bin/sh\nexec unshare -m sh -c \'mount --bind {groups} /etc/group && exec "$@"\' - {cell.PACTFS} "$@"\n', encoding='utf-8')
        program.chmod(0o755)
        node.end(signal.SIGTERM)
        node.start(str(program))
        self.wait_for('the cell works again', lambda: node.ask('invite', role='client')['ok'] and
                      all(row['alive'] for row in self.good(node, 'nodes')['nodes']))


if __name__ == '__main__':
    cell.main()
