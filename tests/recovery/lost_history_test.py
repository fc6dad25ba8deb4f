#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A program that has seen a lost history gets errors on its open files and for all changes, and what it wrote is kept."""
import contextlib
import os
import re
import select
import shutil
import signal
import subprocess
import sys
import unittest

import harness
from harness import site, until
from harness.processes import PATIENCE_S, signal_all

soak = unittest.skipUnless(os.environ.get('PACTFS_SOAK'), 'in the soak tier')
EARLY, NEWER = b'early ', b'early and newer than all'
ERRORS = ('EIO', 'ESTALE')
INTERPRETER = '''
import concurrent.futures, errno, fcntl, mmap, os, subprocess, sys
os.chdir(sys.argv[1])
for line in sys.stdin:
    try:
        exec(line)
        print('ok', flush=True)
    except OSError as error:
        print(errno.errorcode[error.errno], flush=True)
'''


class Program:
    """Only a child may have the files open: each later child of the test would close them, and wait for a stopped mount."""

    def __init__(self, case, *words):
        self.child = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        case.addCleanup(self.end)

    def end(self):
        with self.child:
            self.child.kill()

    def tries(self, line):
        self.child.stdin.write(f'{line}\n'.encode())
        assert select.select([self.child.stdout], [], [], PATIENCE_S)[0], f'this hangs: {line}'
        return self.child.stdout.readline().decode().strip()

    def does(self, *lines):
        for line in lines:
            assert (answer := self.tries(line)) == 'ok', f'{line}: {answer}'

    def fails(self, *lines):
        for line in lines:
            assert (answer := self.tries(line)) in ERRORS, f'{line}: {answer}'


class Case(site.Case):
    def begin(self, **volumes):
        self.nodes = self.cell(2)
        self.node = self.nodes[0]
        self.laptop = self.machine('laptop').join(self.node, role='client')
        site.together(lambda name: self.create(name, *volumes[name]), list(volumes))

    def create(self, volume, *keys):
        self.node.create(volume, 'replicas=2', *keys)
        with self.mounted(self.node, volume) as where:
            site.write(f'{where}/file', EARLY)

    @contextlib.contextmanager
    def mounted(self, machine, volume):
        where = machine.mount(volume)
        yield where
        machine.umount(where)

    def program_in(self, where):
        return Program(self, sys.executable, '-c', INTERPRETER, where)

    def writer(self, where):
        """It has extended the file, and has that open as `file`."""
        program = self.program_in(where)
        program.does('file = os.open("file", os.O_RDWR); os.pwrite(file, b"later ", 6); os.fsync(file); os.close(file)',
                     'file = os.open("file", os.O_RDWR); os.pread(file, 99, 0)')
        return program

    def take_images(self):
        self.down(*self.nodes)
        for node in self.nodes:
            subprocess.run(['cp', '-a', '--sparse=always', node.home, f'{node.home}.image'], check=True)
        self.up(*self.nodes)

    def restore_images(self):
        for node in self.nodes:
            shutil.rmtree(node.home)
            os.rename(f'{node.home}.image', node.home)
        self.up(*self.nodes)

    @contextlib.contextmanager
    def stopped(self, pids):
        signal_all(pids, signal.SIGSTOP)
        try:
            yield
        finally:
            signal_all(pids, signal.SIGCONT)

    def go_on(self, volume, node=None):
        """The other branch."""
        with self.mounted(node or self.node, volume) as where:
            site.write(f'{where}/file', NEWER)
            site.write(f'{where}/other', NEWER)

    def assert_intact(self, where):
        self.assertEqual({name: site.read(f'{where}/{name}') for name in os.listdir(where)}, {'file': NEWER, 'other': NEWER})

    def recovered(self, machine):
        """The contents of all recovered files."""
        contents = []
        for row in machine.json('unsent', 'list', code=None)['unsent']:
            machine.run('unsent', 'recover', row['id'], folder := self.path(row['id']))
            contents += [site.read(f'{top}/{name}') for top, _, names in os.walk(f'{folder}/files') for name in names]
        return b'\n'.join(contents)

    def await_notice(self, machine, where):
        until('the mount has noticed', lambda: machine.mount_status(where).get('lost_histories'))


class Restored(Case):
    def check_only_new_programs_write(self, old):
        old.does(f'assert open("file", "rb").read() == {NEWER}')
        old.fails('os.open("file", os.O_RDWR)', 'os.open("file", os.O_RDONLY | os.O_TRUNC)', 'open("new", "w")', 'os.unlink("other")',
                  'concurrent.futures.ThreadPoolExecutor().submit(os.mkdir, "by a new thread").result()')
        old.does('subprocess.run("printf e 1<>file && sync file && mkdir new && rmdir new", shell=True, check=True)')

    def check_kinds(self, **volumes):
        self.begin(**volumes)
        self.take_images()
        mounts = site.together(self.laptop.mount, list(volumes))
        programs = site.together(self.writer, mounts)
        for program in programs:
            program.does('open("lost", "w").close(); lost = os.open("lost", os.O_RDWR); os.fsync(lost)')
        with self.stopped(self.laptop.mount_pids()):
            self.kill(*self.nodes)
            self.restore_images()
            site.together(self.go_on, list(volumes))
        for volume, where, program in zip(volumes, mounts, programs):
            with self.subTest(volume):
                program.fails('os.pwrite(file, b"stale", 0); os.fsync(file)')
                self.await_notice(self.laptop, where)
                program.fails('os.pread(file, 9, 0)', 'os.fchmod(file, 0)', 'os.pwrite(lost, b"stale", 0)')
                self.assert_intact(where)
                program.fails('os.pread(file, 9, 0)', 'os.ftruncate(file, 0)', 'os.pwrite(lost, b"stale", 0)')
                self.check_only_new_programs_write(program)
                program.end()
                with self.mounted(self.node, volume) as there:
                    self.assert_intact(there)

    def test_caches(self):
        self.check_kinds(through=['cache=write-through+invalidate'], whole=['access=whole-file'], vm=['--contract', 'vm'])

    @soak
    def test_other_caches(self):
        self.check_kinds(update=['cache=write-through+update'], expire=['cache=expire(1h)'], remote=['access=remote'],
                         pages=['page-cache=on'], session=['share=session'], one=['--contract', 'fast-read'])

    def test_writer_reader_and_library(self):
        self.begin(v=['failover=4s'])
        desk = self.machine('desk').join(self.node, role='client')
        reader = self.program_in(reading := desk.mount('v'))
        reader.does('file = os.open("file", os.O_RDONLY); os.pread(file, 99, 0)')
        signal_all(desk.mount_pids(), signal.SIGSTOP)
        self.addCleanup(signal_all, desk.mount_pids(), signal.SIGCONT)
        self.take_images()
        library = Program(self, os.environ['HOLD_OPEN'], self.laptop.home, 'v', 'file')
        library.does('open', 'write')
        writer = self.writer(where := self.laptop.mount('v'))
        site.write(f'{where}/lost', bytes(9))
        writer.does('lost = os.open("lost", os.O_RDWR); memory = mmap.mmap(lost, 9); memory[0]',
                    'fcntl.lockf(file, fcntl.LOCK_EX)', 'os.pwrite(file, b"l", 6); os.fsync(file)')
        self.kill(*self.nodes)
        writer.does('os.pwrite(file, b"unsent", 99)', 'memory[:6] = b"mapped"')
        with self.stopped([*self.laptop.mount_pids(), *desk.mount_pids(), library.child.pid]):
            self.restore_images()
            self.go_on('v')
        self.await_notice(self.laptop, where)
        writer.fails('os.fsync(file)', 'memory.flush()', 'fcntl.lockf(file, fcntl.LOCK_EX)')
        library.fails('write', 'write')
        library.does('open', 'read')
        library.fails('write')  # it may remember what the volume has lost
        reader.does(f'assert os.pread(file, 99, 0) == {NEWER}')
        self.assertNotIn('lost_histories', desk.mount_status(reading))
        self.assert_intact(where)
        self.program_in(where).does('fcntl.lockf(open("file", "r+"), fcntl.LOCK_EX | fcntl.LOCK_NB)')
        self.assertRegex(self.recovered(self.laptop), b'(?s)mapped.*unsent|unsent.*mapped')
        self.assert_intact(reading)

    def test_saved_files_and_a_full_home(self):
        self.begin(v=['failover=4s'])
        self.take_images()
        desk = self.machine('desk').join(self.node, role='client')
        filler = self.disk('desk/unsent', '32m') + '/filler'
        program = self.writer(where := self.laptop.mount('v'))
        program.does('os.makedirs("new/dir"); lost = os.open("new/dir/lost", os.O_RDWR | os.O_CREAT)',
                     'os.pwrite(lost, b"s", 0); os.fsync(lost)')
        mappers = [self.program_in(desk.mount('v', where=self.path(name))) for name in ('patient', 'forced')]
        for mapper, name in zip(mappers, ('new/patient', 'new/100% förced')):
            mapper.does(f'file = os.open("{name}", os.O_RDWR | os.O_CREAT); os.ftruncate(file, 2 << 20); os.fsync(file)',
                        'memory = mmap.mmap(file, 0); memory[:]')
        program.does('os.pwrite(file, b"l", 6); os.fsync(file)')
        self.kill(*self.nodes)
        program.does('os.pwrite(lost, b"unsent", 0)', 'os.pwrite(file, b"E", 0)', 'os.pwrite(file, b"end", 30)')
        for mapper in mappers:
            mapper.does('memory[:] = b"N" * len(memory)')
        with contextlib.suppress(OSError):
            site.write(filler, bytes(32 << 20))
        with self.stopped([*self.laptop.mount_pids(), *desk.mount_pids()]):
            self.restore_images()
            self.go_on('v')
        self.await_notice(self.laptop, where)
        (row,) = self.laptop.json('unsent', 'list', code=None)['unsent']
        self.assertEqual(sorted(file['path'] for file in row['files']), ['file', 'new/dir/lost'])
        said = self.laptop.run('unsent', 'recover', row['id'], folder := self.path('saved')).stderr
        self.assertEqual(re.findall(r'(\S+) has gaps: (\d+) bytes, the first at offset (\d+)', said), [('file', '6', '24')])
        self.assertEqual(site.read(f'{folder}/files/new/dir/lost'), b'unsent')
        self.assertTrue(site.read(f'{folder}/files/file').startswith(b'Early '))
        for mapper in mappers:
            mapper.fails('memory.flush()')
            mapper.end()
        self.check_full_home(desk, filler)

    def check_full_home(self, desk, filler):
        def listed():
            return {row['state']: row for row in desk.json('unsent', 'list')['unsent']}
        self.assertRegex(desk.run('status', code=None).stdout, 'new/patient .* memory')
        self.assertIn('unsent-changes', [finding['code'] for finding in desk.json('doctor', code=4)['findings']])
        self.assertIn('memory', desk.run('umount', self.path('patient'), code=1).stderr)
        self.assertIn('memory', desk.run('handover', self.path('patient'), code=1).stderr)
        desk.release_mount(self.path('forced'))
        self.assertRegex(desk.run('umount', self.path('forced'), '--force', code=1).stderr, 'new/100% förced .* lost')
        self.assertRegex(desk.run('status', code=None).stdout, 'new/100% förced .* LOST')
        os.unlink(filler)
        until('the pages are saved', lambda: set(listed()) == {'kept', 'lost'})
        desk.run('unsent', 'recover', listed()['kept']['id'], folder := self.path('pages'))
        self.assertTrue(site.read(f'{folder}/files/new/patient') == b'N' * (2 << 20))
        desk.run('unsent', 'delete', listed()['lost']['id'])
        self.assertEqual(listed(), {})

    def test_processes_of_a_mount(self):
        self.begin(crashed=['failover=4s'], killed=['failover=4s'])
        self.take_images()
        crashed, killed = mounts = site.together(self.laptop.mount, ['crashed', 'killed'])
        programs = site.together(self.writer, mounts)
        for program in programs:
            program.does('os.pwrite(file, b"l", 6); os.fsync(file)')
        self.kill(*self.nodes)
        for program in programs:
            program.does('os.pwrite(file, b"unsent", 99)')
        self.laptop.kill_mount(killed)
        signal_all(old := self.laptop.release_mount(crashed), signal.SIGSTOP)
        try:
            self.restore_images()
            site.together(self.go_on, ['crashed', 'killed'])
        finally:
            signal_all(old, signal.SIGKILL)
        self.laptop.await_successor(crashed, old)
        programs[0].fails('os.pwrite(file, b"stale", 0)')
        self.laptop.hand_over(crashed)
        programs[0].fails('os.pwrite(file, b"stale", 0)', 'os.fchmod(file, 0)')
        self.check_only_new_programs_write(programs[0])
        for where in crashed, self.laptop.mount('killed'):
            self.assert_intact(where)
        self.assertEqual(self.recovered(self.laptop).count(b'unsent'), 2)

    def test_hoard(self):
        self.begin(v=['offline=yes'])
        self.take_images()
        where = self.laptop.mount('v')
        self.laptop.run('hoard', 'create', 'v')
        site.write(f'{where}/lost', b'only in the hoard')
        until('the hoard is current', lambda: 'safe to unplug' in self.laptop.run('status', code=None).stdout)
        self.kill(*self.nodes)
        site.write(f'{where}/file', b'offline')
        self.laptop.umount(where)
        self.restore_images()
        self.go_on('v')
        where = self.laptop.mount('v')
        until('status explains', lambda: 'has lost changes' in self.laptop.run('status', code=None).stdout)
        self.assertEqual((site.read(f'{where}/lost'), site.read(f'{where}/file')), (b'only in the hoard', b'offline'))
        self.assertRegex(self.refuses_deletion('v'), '(?s)written +/file.*out of the mount')
        self.laptop.run('hoard', 'delete', 'v', '--force')
        self.assert_intact(where)

    def refuses_deletion(self, volume):
        """Returns the text of the dry run."""
        report = self.laptop.json('hoard', 'delete', volume, '--dry-run')
        self.assertEqual((report.get('lost_history'), report['more']), (True, True))
        self.assertIn('has lost changes', self.laptop.run('hoard', 'delete', volume, code=1).stderr)
        return self.laptop.run('hoard', 'delete', volume, '--dry-run').stdout

    def test_hoards_without_own_changes(self):
        volumes = ['connected', 'unmounted']
        self.begin(connected=['offline=yes'], unmounted=['offline=yes'])
        self.take_images()
        connected, unmounted = site.together(self.laptop.mount, volumes)
        for volume in volumes:
            self.laptop.run('hoard', 'create', volume)
        for where in connected, unmounted:
            site.write(f'{where}/lost', b'only in the hoard')
        until('the hoards are current', lambda: self.laptop.run('status', code=None).stdout.count('safe to unplug') == 2)
        self.laptop.umount(unmounted)
        self.assertIs(self.laptop.json('hoard', 'delete', 'unmounted', '--dry-run').get('lost_history', False), False)
        self.kill(*self.nodes)
        self.restore_images()
        site.together(self.go_on, volumes)
        until('the mount has left its hoard', lambda: self.laptop.mount_status(connected)['copy']['state'] == 'none')
        for volume in volumes:
            with self.subTest(volume):
                hoard = re.search(r'pactfs salvage (\S+) DIR', self.refuses_deletion(volume))[1]
                self.laptop.run('salvage', hoard, old := self.path(f'old-{volume}'))
                self.assertEqual(site.read(f'{old}/lost'), b'only in the hoard')
                self.laptop.run('umount', old)
                self.laptop.run('hoard', 'delete', volume, '--force')
        self.assertNotIn('hoard', self.laptop.run('status', code=None).stdout)


class Forced(Case):
    def check(self, machine, where, program):
        self.await_notice(machine, where)
        program.fails('os.pwrite(file, b"stale", 0)')
        self.assert_intact(where)

    @soak
    def test_rescue(self):
        self.begin(v=['min-replicas=1'])
        first, second = self.nodes
        uuid = first.json('volume', 'show', 'v')['uuid']
        self.machine('third').join(first)
        until('the registry survives a node', lambda: len(first.json('status')['registry'].get('members', ())) == 3)
        first.down()
        program = self.writer(where := self.laptop.mount('v'))
        with self.stopped(self.laptop.mount_pids(where)):
            second.kill()
            shutil.rmtree(f'{second.home}/volumes/{uuid}')
            self.up(*self.nodes)
            until('the volume is rescued', lambda: first.succeeds('volume', 'rescue', 'v', '--node', first.name, '--yes'))
            self.go_on('v')
        self.check(self.laptop, where, program)

    def test_promotion(self):
        self.begin(v=[])
        cloud = [self.machine(f'cloud{number}') for number in (1, 2)]
        cloud[1].join(cloud[0].init('--cell', 'cloud'))
        cloud[0].wait_for_nodes(2)
        self.machine('follower').join(cloud[0], role='client')
        self.node.run('standby', 'create', 'v', '--to', cloud[0].run('invite', '--volume').stdout.strip())
        self.kill(*cloud)
        program = self.writer(where := self.node.mount('v'))
        self.kill(*self.nodes)
        self.up(*cloud)
        cloud[0].run('standby', 'promote', 'v', '--force', '--yes')
        self.go_on('v', cloud[0])
        self.up(*self.nodes)
        self.check(self.node, where, program)
        self.assertRegex(self.node.run('status', code=None).stdout, 'has LOST changes.*\n +restart them')


if __name__ == '__main__':
    harness.main()
