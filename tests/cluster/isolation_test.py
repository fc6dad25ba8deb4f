#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A client that is partitioned or watches delays no other one without need, and its write-back changes no result."""
import errno
import functools
import itertools
import os
import re
import select
import subprocess
import sys
import unittest

from harness import machines as mm
from harness import site
from harness.processes import until

# Saves atomically three times, so that the mount has its leases, and then once for each line of input.
SAVER = '''
import os, sys
def save(text):
    with open('thesis.new', 'w') as file:
        file.write(text)
    os.replace('thesis.new', 'thesis')
for _ in range(3):
    save('old\\n' * 1000)
    os.fsync(os.open('thesis', os.O_RDONLY))
print('ready', flush=True)
for _ in sys.stdin:
    try:
        save('new\\n' * 100000)
        print('saved', flush=True)
    except OSError as error:
        print(error.errno, flush=True)
'''


class Isolation(unittest.TestCase):
    numbers = itertools.count()

    @classmethod
    def setUpClass(cls):
        cls.machines = mm.Machines()
        cls.addClassCleanup(cls.machines.close)
        cls.machines.__enter__()
        (cls.node,), (cls.laptop,) = cls.machines.cell(1, clients=1)

    def begin(self, *contract, options=()):
        """Mounts a new volume on the laptop, as `far`. Its leases last in proportion to `failover`."""
        self.volume = f'v{next(self.numbers)}'
        self.node.run('volume', 'create', self.volume, 'replicas=2', *contract, '--home', self.node.home)
        self.far = self.laptop.mount(self.volume, f'{self.volume}-far', *options)
        self.addCleanup(lambda: self.laptop.agents(self.far) and self.laptop.run('umount', self.far, '--home', self.laptop.home, code=None))
        self.addCleanup(self.laptop.heal_network)

    @functools.cached_property
    def desk(self):
        """The node's mount. Nobody gets a lease on a directory that both have just used, so the laptop makes its own."""
        where = self.node.mount(self.volume, f'{self.volume}-desk')
        self.addCleanup(self.node.umount, where)
        self.addCleanup(self.laptop.heal_network)
        return where

    def fall_silent(self, folder):
        """The laptop is partitioned while it may have unsent changes in that folder."""
        site.write(f'{self.far}/{folder}/draft', b'draft')
        self.laptop.cut()
        until('the laptop is silent', lambda: 'SILENT' in self.node.run('volume', 'show', self.volume, '--home', self.node.home, code=None))

    def fill_and_heal(self):
        fill = ['dd', 'if=/dev/zero', f'of={self.desk}/films/big', 'bs=128k', 'oflag=sync']
        filled = subprocess.run(fill, capture_output=True, text=True, check=False)
        self.assertIn('No space', filled.stderr)
        self.laptop.heal_network()

    def test_a_refused_write_fences_the_library(self):
        self.begin('size=128M', 'failover=10s')
        for folder in 'docs', 'films':
            os.mkdir(f'{self.far}/{folder}')
        self.laptop.umount(self.far)
        with self.laptop.popen(os.environ['LIBRARY_TOOL'], self.laptop.home, self.volume, 'refused', stdin=subprocess.PIPE,
                               stdout=subprocess.PIPE, text=True) as program:
            try:
                self.assertEqual(program.stdout.readline(), 'a partition, please\n')
                self.laptop.cut()
                print('done', file=program.stdin, flush=True)
                self.assertTrue(select.select([program.stdout], [], [], mm.TIMEOUT)[0], 'the library has not answered the write itself')
                self.fill_and_heal()
                self.assertLess(len(site.read(f'{self.desk}/docs/thesis.new')), 400000)
                os.unlink(f'{self.desk}/films/big')
                self.assertEqual(program.communicate('done\n', mm.TIMEOUT)[0], 'a full volume, please\nall as promised\n')
            finally:
                program.kill()

    def test_a_refused_write_stops_its_rename(self):
        self.begin('size=128M', 'failover=10s')
        os.mkdir(f'{self.far}/docs')
        os.mkdir(f'{self.desk}/films')
        with subprocess.Popen([sys.executable, '-c', SAVER], cwd=f'{self.far}/docs', stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                              bufsize=1, start_new_session=True) as saver:
            def save():
                print(file=saver.stdin)
                if not select.select([saver.stdout], [], [], mm.TIMEOUT)[0]:
                    self.laptop.heal_network()
                    self.fail('the mount has not answered the save itself')
                return saver.stdout.readline().strip()
            self.assertEqual(saver.stdout.readline(), 'ready\n')
            self.laptop.cut()
            self.assertEqual(save(), 'saved')
            self.fill_and_heal()
            self.assertEqual(site.read(f'{self.desk}/docs/thesis'), b'old\n' * 1000)
            until('the changes are kept', lambda: 'thesis' in self.laptop.run('unsent', 'list', '--home', self.laptop.home, code=None))
            os.unlink(f'{self.desk}/films/big')
            self.assertEqual(save(), str(errno.ENOSPC))
        site.write(f'{self.far}/docs/other', b'another program goes on')
        self.assertEqual(site.read(f'{self.desk}/docs/thesis'), b'old\n' * 1000)

    def test_a_reader_unmounts_offline_without_a_loss(self):
        self.begin()
        site.write(f'{self.desk}/file', b'text')
        self.assertEqual(site.read(f'{self.far}/file'), b'text')
        self.laptop.cut()
        look = ['timeout', '--foreground', '-s', 'KILL', '1', 'test', '-e', f'{self.far}/file']
        until('the lease has ended', lambda: subprocess.run(look, check=False).returncode)
        self.laptop.umount(self.far, timeout=60)

    def test_a_listing_does_not_wait_for_a_child(self):
        self.begin('grace=5m', 'failover=4s')
        os.mkdir(f'{self.far}/anna')
        os.mkdir(f'{self.desk}/bob')
        self.fall_silent('anna')
        self.assertEqual(site.file_command(['ls', self.desk], b'', mm.TIMEOUT).split(), [b'anna', b'bob'])

    def test_a_lookup_does_not_lock_the_directory_for_a_child(self):
        self.begin('grace=5m', 'failover=4s')
        os.mkdir(f'{self.far}/anna')
        os.mkdir(f'{self.desk}/bob')
        self.fall_silent('anna')
        with subprocess.Popen(['stat', '-c', '%Y', f'{self.desk}/anna/draft'], stdout=subprocess.DEVNULL) as waiter:
            try:
                until('stat waits', lambda: site.read(f'/proc/{waiter.pid}/wchan') == b'request_wait_answer')
                site.file_command(['touch', f'{self.desk}/note'], b'', mm.TIMEOUT)
                self.assertIsNone(waiter.poll())
            finally:
                self.laptop.heal_network()
        self.assertEqual(waiter.returncode, 0)

    def test_a_snapshot_names_the_client_that_it_waits_for(self):
        self.begin('grace=5m', 'failover=4s')
        self.fall_silent('.')
        with self.node.popen(mm.BINARY, 'snapshot', 'create', self.volume, 'nightly', '--home', self.node.home, stdout=subprocess.DEVNULL,
                             stderr=subprocess.PIPE, text=True) as command:
            advice = re.search(r'silent client x, .*: pactfs (.*)', command.stderr.readline())
            self.node.run(*advice[1].split(), *([] if '--home' in advice[1] else ['--home', self.node.home]))
        self.assertEqual(command.returncode, 0)

    def test_a_watcher_takes_no_lease_from_the_writer(self):
        self.begin(options=['--notify'])
        os.mkdir(f'{self.desk}/box')
        with subprocess.Popen(['inotifywait', '-m', '-e', 'create', f'{self.far}/box'], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True) as watcher:
            try:
                next(line for line in watcher.stdout if 'established' in line)
                before = self.recalls()
                for number in range(30):
                    open(f'{self.desk}/box/{number}', 'wb').close()
                    watcher.stdout.readline()
            finally:
                watcher.kill()
        self.assertLess(self.recalls() - before, 5)

    def recalls(self):
        shown = self.node.run('volume', 'show', self.volume, '--json', '--home', self.node.home)
        counts = re.findall(r'"recalled": *([0-9]+)', shown)
        self.assertTrue(counts, shown)
        return sum(map(int, counts))


if __name__ == '__main__':
    if missing := mm.why_not():
        print(missing)
        sys.exit(77)
    mm.main(verbosity=2)
