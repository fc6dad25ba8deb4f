#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What the commands say to do next is pasted into a shell, as it stands, and does it. The homes have blanks and quotes in their names,
and are not where a home usually is."""
import json
import os
import random
import re
import shutil
import signal
import socket
import subprocess
import time

from harness import volume

PLACES = {'NAME': 'work', 'VOLUME': 'work', 'DIR': "$MOUNT"}


def free_ports():
    """Four in a row, of those that the kernel gives to no connection."""
    while True:
        first = random.randrange(20000, 32000)
        try:
            for port in range(first, first + 4):
                with socket.socket() as probe:
                    probe.bind(('127.0.0.1', port))
            return first
        except OSError:
            pass


def hints(text):
    """The commands at the end of a line, behind ': '; those behind a '#' are for another machine."""
    found = []
    for line in text.split('\n'):
        at = line.split(' #')[0].find(': ')
        start = re.search(r': +(pactfs .*)$', line.split(' #')[0])
        if at >= 0 and start:
            found += ['pactfs ' + one.strip().rstrip('.') for one in re.split(r'(?:^|, )pactfs ', start[1]) if one]
    return found


class Hints(volume.Case):
    def setUp(self):
        super().setUp()
        self.home = os.path.join(self.top, "it's my home")
        self.mount = os.path.join(self.top, "it's mounted")
        bin_folder = os.path.join(self.top, 'bin')
        os.mkdir(bin_folder)
        os.symlink(os.path.abspath(volume.BINARY), os.path.join(bin_folder, 'pactfs'))
        self.env = dict(os.environ, HOME=self.top, PATH=bin_folder + ':' + os.environ['PATH'], MOUNT=self.mount)
        for name in ('PACTFS_HOME', 'XDG_DATA_HOME'):
            self.env.pop(name, None)

    def paste(self, command):
        for place, word in PLACES.items():
            command = re.sub(rf'\b{place}\b', f'"{word}"', command)
        done = subprocess.run(['sh', '-c', command], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=self.env,
                              timeout=volume.TIMEOUT, stdin=subprocess.DEVNULL, cwd=self.top)
        self.assertEqual(done.returncode, 0, f'{command}\n{done.stdout}')
        return done.stdout

    def follow(self, text, *expected):
        """Pastes all hints, of which there are as many as expected, each with one of these words; gives what they say."""
        found = hints(text)
        self.assertEqual(len(found), len(expected), f'{found}\n{text}')
        said = ''
        for hint, word in zip(found, expected):
            self.assertIn(word, hint)
            said += self.paste(hint)
        return said

    def completed(self, *words):
        """What bash offers behind these words."""
        script = os.path.join(os.path.dirname(os.path.abspath(__file__)), '..', '..', 'completion', 'pactfs.bash')
        ask = 'source "$0"; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _pactfs; printf "%s\\n" "${COMPREPLY[@]}"'
        return subprocess.run(['bash', '-c', ask, script, 'pactfs', *words], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                              text=True, env=dict(self.env, PACTFS_HOME=self.home), timeout=volume.TIMEOUT).stdout.split()

    def said(self, *words, code=0):
        done = self.run_pactfs(*words, env=self.env)
        self.assertEqual(done.returncode, code, f'{words}: {done.stdout}{done.stderr}')
        return done.stdout + done.stderr

    def test_volume_of_a_home(self):
        self.assertNotIn('pactfs up', self.said('status', self.home, code=3))  # it may be mistyped
        made = self.follow(self.run_pactfs('status', env=dict(self.env, PACTFS_HOME=self.home)).stdout, 'up')
        for line in made[made.index('  try: '):].splitlines():
            self.paste(re.sub(r'^ *(try:|stop:)? *', '', line).replace('SOMETHING', __file__))
        self.follow(self.said('status', self.home, code=3), 'up')
        mounted = os.path.join(self.top, 'mnt')
        self.assertTrue(os.path.ismount(mounted))
        self.follow(self.said('umount', self.home), 'mount')
        self.assertTrue(os.path.ismount(mounted))
        self.said('umount', self.home)
        self.follow(self.said('status', self.home), 'mount')
        self.assertTrue(os.path.ismount(self.mount))
        self.said('down', self.home)
        self.follow(self.said('sync', self.home, code=3), 'up')
        self.said('down', self.home)

    def test_doctor_mounts_where_it_was(self):
        self.said('up', self.home, '--mount', self.mount)
        self.said('down', self.home)
        self.paste(re.search('pactfs up .*', self.run_pactfs('doctor', self.home, env=self.env).stdout)[0])
        self.assertTrue(os.path.ismount(self.mount))
        self.said('down', self.home)

    def test_home_of_a_cell(self):
        """cell:NAME, and no word at all, lead to the joined cell's home; neither creates a volume."""
        default = os.path.join(self.top, '.local/share/pactfs')
        self.env['PACTFS_CELLS'] = os.path.join(self.top, 'own cells')
        made = self.said('init', self.home, '--cell', 'lab', '--listen', f'127.0.0.1:{free_ports()}', '--invite', '2')
        self.assertEqual(len(set(re.findall(r'pactfs join (\w+) --listen', made))), 2)
        for words in ('cell:lab', ''):
            self.assertIn(f'stopped: {self.home}', self.paste(f'pactfs down {words}'))
            self.assertIn('The node is running', self.paste(f'pactfs up {words}'))
        self.paste('pactfs disk list --home cell:lab && pactfs invite && pactfs down')
        self.assertIn('has not joined', self.said('up', 'cell:other', code=1))
        self.assertFalse(os.path.exists(default))
        self.said('init', '--cell', 'lab', '--listen', f'127.0.0.1:{free_ports()}', '--no-start')
        self.assertTrue(os.path.exists(default + '/cell.json'))
        self.assertIn('several cells', self.said('up', 'cell:lab', code=1))

    def test_up_among_several_cells(self):
        self.env['PACTFS_CELLS'] = os.path.join(self.top, 'own cells')
        for cell, home in (('lab', self.home), ('other', self.home + '2')):
            self.said('init', home, '--cell', cell, '--listen', f'127.0.0.1:{free_ports()}', '--no-start')
        self.assertIn('The node is running', self.follow(self.paste('! pactfs up'), 'up'))
        self.said('down', self.home)
        self.assertFalse(os.path.exists(os.path.join(self.top, '.local/share/pactfs')))
        self.assertIn('with a new volume', self.paste('pactfs up --mount DIR && pactfs down'))

    def kill_mount(self):
        mount, = json.loads(self.said('status', self.home, '--json'))['mounts']
        os.killpg(mount['pid'], signal.SIGKILL)  # with its keeper
        until = time.monotonic() + volume.TIMEOUT
        while 'DIED' not in (status := self.said('status', self.home)):
            self.assertLess(time.monotonic(), until)
        return status

    def dead(self):
        """What a mount leaves whose process was killed is cleared away, by a new mount or as the hint says."""
        self.kill_mount()
        self.said('mount', 'work', self.mount, '--home', self.home)
        self.assertNotIn('DIED', self.said('status', self.home))
        self.kill_mount()
        self.assertIn('had died', self.paste('PACTFS_HOME=elsewhere pactfs umount DIR'))  # without its home
        self.assertEqual(volume.mounts_below(self.top), [])
        self.said('mount', 'work', self.mount, '--home', self.home)
        status = self.kill_mount()
        self.follow('\n'.join(line for line in status.splitlines() if 'DIED' in line), 'umount')
        self.assertEqual(volume.mounts_below(self.top), [])

    def as_it_was(self):
        """What to mount again is the same moment."""
        self.said('volume', 'create', 'past', 'replicas=2', 'versions=write(1h)', '--home', self.home)
        until = time.monotonic() + volume.TIMEOUT
        while self.run_pactfs('mount', '--at', '1s ago', 'past', self.mount, '--home', self.home, env=self.env).returncode:
            self.assertLess(time.monotonic(), until)  # a second ago there was no volume yet
        unmounted = self.said('umount', self.mount, '--home', self.home)
        self.assertIn('--at', unmounted)
        self.follow(unmounted, 'mount')
        self.assertTrue(os.statvfs(self.mount).f_flag & os.ST_RDONLY)
        self.said('umount', self.mount, '--home', self.home)

    def test_cell(self):
        if not shutil.which('etcd'):
            self.skipTest('etcd is not installed')
        self.addCleanup(self.run_pactfs, 'down', '--force', self.home)
        made = self.said('init', self.home, '--listen', f'127.0.0.1:{free_ports()}')
        self.assertIn('then, there: pactfs join CODE', made)  # not with a home of this machine
        created = self.follow(made, 'invite', 'volume', 'status', 'node')
        self.follow(created, 'mount', 'explain')
        self.assertTrue(os.path.ismount(self.mount))
        self.follow(self.said('umount', self.mount, '--home', self.home), 'mount')
        self.assertTrue(os.path.ismount(self.mount))
        self.dead()
        self.as_it_was()
        contract = os.path.join(self.top, 'two.txt')
        with open(contract, 'w', encoding='utf-16') as file:
            file.write('Replicas = "2"\r\n')
        self.assertIn('1 of 2 replicas', self.said('volume', 'create', 'two', '--contract', contract, '--home', self.home))
        self.assertEqual(self.completed('volume', 'show', 't'), ['two'])
        self.assertEqual(self.completed('volume', '--home', self.home, 'set', 'two', 'repl'), ['replicate=', 'replicas=', 'replace='])
        self.assertIn("'replicate' can only be set at creation", self.said('volume', 'set', 'two', 'replicate=quorum', '--home', self.home,
                                                                 code=1))
        self.assertIn('work', self.completed('mount', 'w'))
        self.follow(self.said('volume', 'delete', 'work', '--yes', '--home', self.home), 'restore')
        self.follow(self.said('volume', 'show', 'elephant', '--home', self.home, code=1), 'list')
        self.said('down', self.home)
        self.follow(self.said('node', 'list', '--home', self.home, code=1), 'up')


if __name__ == '__main__':
    volume.main()
