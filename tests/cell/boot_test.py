#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""mount.pactfs and umount.fuse.pactfs, as mount(8) and umount(8) run them: a mount waits for a cell that is itself starting, and says what is
wrong with a line of fstab.

With PACTFS_SOAK=1 all machines lose power 50 times instead of twice.
"""
import glob
import json
import os
import re
import select
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time
import unittest

from harness import cell, supervisor
from harness.cell import PACTFS, is_mounted

ROUNDS = 50 if os.environ.get('PACTFS_SOAK') else 2
SOON_S = 10  # from when all nodes run


@unittest.skipUnless(os.path.exists('/dev/fuse') and os.geteuid() == 0, 'needs /dev/fuse and root')
class Boot(cell.Case):
    def setUp(self):
        super().setUp()
        self.helper, self.where = os.path.join(self.top, 'mount.pactfs'), os.path.join(self.top, 'm')
        os.symlink(PACTFS, self.helper)
        os.symlink(PACTFS, os.path.join(self.top, 'umount.fuse.pactfs'))
        os.mkdir(self.where)
        self.notes = os.path.join(self.top, 'utab')
        self.addCleanup(self.unmount)

    def unmount(self):
        while is_mounted(self.where):
            subprocess.run(['umount', '-l', self.where], check=True)

    def environment(self):
        """The machine is the first node's, though it has the homes of all; and has notes of its own on what is mounted."""
        return {**os.environ, 'PACTFS_HOME': self.nodes[0].home if self.nodes else self.top, 'PACTFS_CELLS': os.path.join(self.top, 'none'),
                'LIBMOUNT_UTAB': self.notes}

    def start(self, *words, options='', **more):
        """mount(8) hands options down like this."""
        return subprocess.Popen([self.helper, *words, '-o', 'rw' + options], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                stderr=subprocess.PIPE, text=True, env=self.environment(), **more)

    def mount(self, *words, options=''):
        """Its exit code, and what it said."""
        process = self.start(*words, options=options)
        out, said = process.communicate(timeout=cell.PATIENCE_S)
        self.assertEqual(out, '')
        return process.returncode, said

    def agents(self):
        """Processes of mounts on the directory."""
        found = subprocess.run(['pgrep', '-f', f'^pactfs (agent|serve) .* {re.escape(self.where)}( |$)'], stdout=subprocess.PIPE, text=True,
                               check=False)
        return found.stdout.split()

    def umount(self):
        """As umount(8) does; what it said."""
        done = subprocess.run([os.path.join(self.top, 'umount.fuse.pactfs'), self.where], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=cell.PATIENCE_S, check=False)
        self.assertEqual(done.returncode, 32 if done.stdout else 0, done.stdout)
        return done.stdout

    def gone(self, by_helper=False):
        """Whoever unmounts leaves no process, and nothing in the home."""
        if by_helper:
            self.assertEqual(self.umount(), '')
        else:  # where the helper is not installed
            subprocess.run(['umount', '-i', self.where], check=True)
        self.wait_for('the process has ended', lambda: not self.agents())
        self.assertFalse(is_mounted(self.where))
        if self.nodes:
            self.assertEqual(os.listdir(os.path.join(self.nodes[0].home, 'mounts')), [])

    def power(self):
        """All machines are switched on while the mount is wanted already; how long it took once all ran."""
        process = self.start('cell/v', self.where, options=',_netdev,nofail,x-systemd.automount')
        said = process.stderr.readline()
        self.assertIn('waiting for cell/v, 80 s at most', said)
        second = self.start('cell/v', self.where)  # as `mount -a` beside systemd: it waits for the outcome
        self.assertIn('another process is mounting', second.stderr.readline())
        starts = [threading.Thread(target=node.start) for node in self.nodes]
        for start in starts:
            start.start()
        for start in starts:
            start.join()
        began = time.monotonic()
        with process:
            self.assertEqual(process.wait(cell.PATIENCE_S), 0, process.stderr.read())
        took = time.monotonic() - began
        with second:
            self.assertEqual(second.wait(cell.PATIENCE_S), 0, second.stderr.read())
        self.assertEqual(len(self.agents()), 1)
        return took

    def test_fstab_protects_the_mount_point(self):
        self.cell_of(1)
        self.volume('v', replicas=1)
        script = """mount -t tmpfs none m; cd m
            for dir in etc sbin; do mkdir $dir $dir.work; mount -t overlay -o lowerdir=/$dir/,upperdir=$dir,workdir=$dir.work none /$dir/; done
            ln -sf "$0" /sbin/mount.pactfs
            "$0" mount v work --fstab; "$0" umount work
            if touch work/early; then exit 1; fi
            mount "$PWD/work"; touch work/late; "$0" umount work
            mkdir own unlisted manual; touch own/hidden
            echo "cell/missing $PWD/own pactfs _netdev 0 0" >>/etc/fstab
            echo "cell/v $PWD/manual pactfs _netdev,noauto 0 0" >>/etc/fstab
            if mount "$PWD/own" || touch own/early; then exit 1; fi
            mount "$PWD/manual"; "$0" umount manual
            mount -t pactfs cell/v unlisted; "$0" umount unlisted
            rmdir manual unlisted"""
        done = subprocess.run(['unshare', '--mount', 'sh', '-ec', script, os.path.abspath(PACTFS)], cwd=self.top, env=self.environment(),
                              capture_output=True, text=True, timeout=cell.PATIENCE_S, check=False)
        self.assertEqual((done.returncode, 'not permitted' in done.stderr), (0, True), done.stderr)
        self.assertEqual(re.findall(r'hides the files .*/(\w+), such as (\w+)', done.stderr), [('own', 'hidden')])

    def test_power(self):
        self.cell_of(3)
        self.volume('v')
        self.assertEqual(self.mount('cell/v', self.where), (0, ''))
        took = []
        for count in range(ROUNDS):
            file = os.open(os.path.join(self.where, f'file{count}'), os.O_CREAT | os.O_WRONLY)
            os.fsync(file)
            os.close(file)
            self.gone()
            for node in self.nodes:
                node.process.send_signal(signal.SIGKILL)
            for node in self.nodes:
                node.end(None)
            took.append(self.power())
            self.assertEqual(len(os.listdir(self.where)), count + 1)
        print('seconds from all nodes to the mount:', ' '.join(f'{one:.1f}' for one in sorted(took)))
        self.assertLess(max(took), SOON_S)

    def test_background(self):
        """bg: a refusal is reported, a cell that is down is awaited by one process, and pactfs umount gives up."""
        self.cell_of(1)
        self.volume('v', replicas=2)
        self.assertEqual(self.mount('cell/missing', self.where, options=',bg')[0], 32)
        self.nodes[0].end(signal.SIGTERM)
        for gives_up in (True, False):
            code, said = self.mount('cell/v', self.where, options=',bg,timeout=1')
            self.assertEqual((code, is_mounted(self.where)), (0, False), said)
            self.assertIn(f'pactfs umount {self.where}', said)
            self.wait_for('it tries again', lambda: self.agents() and glob.glob(f'{self.nodes[0].home}/mounts/*.control'))
            self.assertEqual(self.mount('cell/v', self.where, options=',bg')[0], 0)
            if gives_up:
                supervisor.expect_exit(int(subprocess.check_output(['pgrep', '-f', f'{self.where} .*timeout=forever'])))
                subprocess.run([PACTFS, 'umount', self.where], env=self.environment(), check=True, timeout=cell.PATIENCE_S)
                self.wait_for('it has given up', lambda: subprocess.run(['pgrep', '-f', self.where], stdout=subprocess.DEVNULL).returncode)
        self.nodes[0].start()
        self.wait_for('it is mounted', lambda: is_mounted(self.where))
        self.gone(by_helper=True)

    def test_options(self):
        """What fstab may have; and a sentence for what it must not."""
        self.cell_of(2)
        self.volume('v', replicas=2)
        for source, options, flags in (('cell/v', ',nosuid,nodev,noexec,comment=x,user=x,x-anything=1,defaults,noauto,users', 'rw,nosuid,nodev,noexec'),
                                       ('v', ',ro,noatime', 'ro'), ('a:/v', ',ro,rw,timeout=5', 'rw'),
                                       ('127.0.0.1/v', f',home={self.nodes[0].home}', 'rw')):
            with self.subTest(source=source, options=options):
                self.assertEqual(self.mount(source, self.where, options=options), (0, ''))
                with open('/proc/self/mounts', encoding='utf-8') as mounts:
                    line = next(line.split() for line in mounts if line.split()[1] == self.where)
                self.assertEqual(line[0], source)
                self.assertTrue(line[3].startswith(flags + ','), line)
                self.assertEqual(self.mount(source, self.where, options=options), (0, ''), 'a second time is harmless')
                self.assertEqual(self.mount(source, self.where, options=',remount,ro,user_id=0,group_id=0,max_read=1048576'), (0, ''))
                self.assertTrue(os.statvfs(self.where).f_flag & os.ST_RDONLY)
                self.gone(by_helper=True)
        for words, options, code, says in ((('cell/v', self.where), ',noautoo', 1, "did you mean 'noauto'"),
                                           (('cell/v', self.where), ',timeout=soon', 1, 'seconds'), (('cell/v', self.where), ',wait=soon', 1, 'seconds'),
                                           (('cell/v', self.where), ',at=tomorrow', 1, 'nor a time'),
                                           (('cell/v', self.where), ',home=/nowhere', 32, 'pactfs join CODE'),
                                           (('cel/v', self.where), '', 32, 'only these: '),
                                           (('a/v', self.where), '', 32, "no cell 'a'"),  # it is a node
                                           (('cell:/v', self.where), '', 32, "a node 'cell'"),
                                           (('cell/w', self.where), '', 32, "no volume 'w'"),
                                           (('cell/v/sub', self.where), '', 32, "'sub' of the volume 'v': it does not exist"),
                                           (('cell/v?', self.where), '', 32, 'CELL/VOLUME'),
                                           (('cell/v', self.where + '/none'), '', 32, 'mkdir -p'),
                                           (('cell/v', self.helper), '', 32, 'not a directory'),
                                           (('cell/v',), '', 1, 'usage:')):
            with self.subTest(words=words, options=options):
                got, said = self.mount(*words, options=options)
                self.assertEqual(got, code, said)
                self.assertIn(says, said)
                self.assertFalse(is_mounted(self.where))
        self.assertEqual(self.mount('-s', 'cell/v', self.where, options=',noautoo')[0], 0)
        with open(os.path.join(self.where, 'file'), 'w', encoding='utf-8'):
            self.assertIn('has open ' + self.where + '/file', self.umount())
            subprocess.run(['umount', '-i', '-l', self.where], check=True)
            self.assertEqual(self.mount('cell/v', self.where), (0, ''))
            self.assertTrue(is_mounted(self.where), 'what was there before ends only with the open file')
            self.assertEqual(len(self.agents()), 2)
            self.assertEqual(self.umount(), '')
            self.assertFalse(is_mounted(self.where))
        self.wait_for('both have ended', lambda: not self.agents())
        self.group()

    def group(self):
        """A mount by mount(8) outlives the group of whoever asked for it, as when a service is restarted; one by pactfs mount belongs to
        that service. Neither keeps anything of it open."""
        with open('/proc/self/mounts', encoding='utf-8') as mounts:
            groups = next((line.split()[1] for line in mounts if line.split()[2] == 'cgroup2'), '/nowhere')
        group = os.path.join(groups, os.path.basename(self.top))
        try:
            os.mkdir(group)
        except OSError as error:
            print(f'no group of processes can be made here: {error}')
            return
        self.addCleanup(lambda: self.wait_for('nobody is in the group', lambda: self.remove(group)))
        self.addCleanup(self.unmount)  # before that, also after a failure

        def enter():
            with open(os.path.join(group, 'cgroup.procs'), 'w', encoding='utf-8') as file:
                file.write(str(os.getpid()))
        for stays, words in ((False, (self.helper, 'cell/v', self.where)),
                             (True, (PACTFS, 'mount', '--home', self.nodes[0].home, 'v', self.where))):
            with self.subTest(words=words):
                ours, theirs = os.pipe()
                subprocess.run(words, stdout=subprocess.DEVNULL, preexec_fn=enter, pass_fds=[theirs], env=self.environment(),
                               timeout=cell.PATIENCE_S, check=True)
                os.close(theirs)
                with open(os.path.join(group, 'cgroup.procs'), encoding='utf-8') as file:
                    self.assertEqual(bool(file.read()), stays)
                with os.fdopen(ours, 'rb') as pipe:
                    self.assertTrue(select.select([pipe], [], [], 0)[0], 'the mount has it open')
                self.gone()

    @staticmethod
    def remove(group):
        try:
            os.rmdir(group)
            return True
        except OSError:
            return False

    def test_home(self):
        """A volume on this machine alone: its process comes and goes with the mount, unless it was there before."""
        home, other = os.path.join(self.top, 'home'), os.path.join(self.top, 'other')
        for where, says in ((other, 'no volume in'), (self.where, 'pactfs up')):
            code, said = self.mount(where, self.where)
            self.assertEqual(code, 32)
            self.assertIn(says, said)
        self.addCleanup(subprocess.run, [PACTFS, 'down', '--force', home], stdout=subprocess.DEVNULL, check=False)
        subprocess.run([PACTFS, 'up', home, '--mount', self.where], stdout=subprocess.DEVNULL, check=True)
        with open(os.path.join(self.where, 'file'), 'w', encoding='utf-8') as file:
            file.write('text')
        self.assertEqual(self.mount(home, self.where), (0, ''))
        self.assertEqual(self.umount(), '')
        self.assertTrue(self.agents(), 'who had started it keeps it')
        subprocess.run([PACTFS, 'down', home], stdout=subprocess.DEVNULL, check=True)
        for by_helper in (False, True, False):
            self.assertEqual(self.mount(home, self.where, options=',nosuid,cache=16M')[0], 0)
            self.assertEqual(os.listdir(self.where), ['file'])
            with open(self.notes, encoding='utf-8') as notes:
                self.assertRegex(notes.read(), f' TARGET={re.escape(self.where)} .*uhelper=fuse.pactfs', 'umount(8) would not run the helper')
            self.gone(by_helper)
        os.mkdir(other)
        self.assertEqual(self.mount(home, self.where)[0], 0)
        code, said = self.mount(home, other)
        self.assertEqual(code, 32)
        self.assertIn('mount --bind', said)
        self.gone()

    def test_home_whose_process_is_stopping(self):
        """umount(8) returns before the process has closed its store. A mount that follows at once waits for that."""
        home = os.path.join(self.top, 'home')
        self.addCleanup(subprocess.run, [PACTFS, 'down', '--force', home], stdout=subprocess.DEVNULL, check=False)
        subprocess.run([PACTFS, 'up', home, '--mount', self.where], stdout=subprocess.DEVNULL, check=True)
        subprocess.run([PACTFS, 'down', home], stdout=subprocess.DEVNULL, check=True)
        for turn in range(20):
            self.assertEqual(self.mount(home, self.where)[0], 0, f'turn {turn}')
            with open(os.path.join(self.where, 'file'), 'wb') as file:
                file.write(os.urandom(1 << 20))  # so that there is a checkpoint to write
            subprocess.run(['umount', '-i', self.where], check=True)

    def lookalike(self, user, program):
        """A process that looks like that of a mount, by its words; where it would be asked."""
        home = os.path.join(self.top, f'of-{user}')
        os.makedirs(os.path.join(home, 'mounts'))
        with open(os.path.join(home, 'agent'), 'w', encoding='utf-8') as file:
            file.write(f'import os, signal\nos.setresuid({user}, {user}, {user})\nprint(flush=True)\nsignal.pause()\n')
        with open(os.path.join(home, 'mounts', 'x'), 'w', encoding='utf-8') as file:
            json.dump({'volume': 'v', 'dir': self.where, 'pid': 1}, file)
        listener = socket.socket(socket.AF_UNIX)
        self.addCleanup(listener.close)
        listener.bind(os.path.join(home, 'mounts', 'x.control'))
        listener.listen()
        process = subprocess.Popen(['pactfs', 'agent', '--home', home, '--', 'v', self.where], executable=program, cwd=home,
                                   env={**os.environ, 'PYTHONHOME': sys.base_prefix}, stdout=subprocess.PIPE)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        self.assertEqual(process.stdout.readline(), b'\n')
        return listener

    def test_lookalikes(self):
        """Only a process of the user who has mounted is asked to unmount."""
        home = os.path.join(self.top, 'home')
        others = [self.lookalike(0, sys.executable), self.lookalike(65534, shutil.copy(sys.executable, os.path.join(self.top, 'pactfs')))]
        subprocess.run([PACTFS, 'up', home, '--mount', self.where], stdout=subprocess.DEVNULL, check=True)
        self.addCleanup(subprocess.run, [PACTFS, 'down', '--force', home], stdout=subprocess.DEVNULL, check=False)
        self.assertEqual(self.umount(), '')
        self.assertFalse(is_mounted(self.where))
        self.assertEqual(select.select(others, [], [], 0)[0], [])

    def test_user(self):
        """A user unmounts what is that user's: at once, and after the process has died."""
        fusermount = '/usr/bin/fusermount3'
        if not os.path.exists(fusermount) or not os.stat(fusermount).st_mode & 0o4000:
            self.skipTest('no fusermount3')
        shutil.copy(PACTFS, os.path.join(self.top, 'pactfs'))  # the build may lie where the user cannot go
        os.unlink(os.path.join(self.top, 'umount.fuse.pactfs'))
        os.symlink('pactfs', os.path.join(self.top, 'umount.fuse.pactfs'))
        os.chmod(self.top, 0o777)
        os.chmod(self.where, 0o777)
        # In a mount namespace of its own, with a device that everybody may open.
        world = """cd "$0" && mkdir dev && mount -t tmpfs none dev && mknod -m 666 dev/fuse c 10 229 && mount --bind dev/fuse /dev/fuse &&
            exec setpriv --reuid=65534 --regid=65534 --clear-groups sh -ec "$1" """
        steps = """
            away() { ! grep -q " $PWD/m " /proc/self/mounts; }
            trap './pactfs down --force home' EXIT
            ./pactfs up home --mount m
            ./umount.fuse.pactfs -l "$PWD/m"; away
            ./pactfs down home; ./pactfs up home --mount m
            kill -9 $(./pactfs status --json home | sed -n 's/.*"pid": *\\([0-9]*\\).*/\\1/p')
            ./umount.fuse.pactfs "$PWD/m"; away"""
        done = subprocess.run(['unshare', '-m', 'sh', '-c', world, self.top, steps], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=cell.PATIENCE_S, check=False)
        self.assertEqual(done.returncode, 0, done.stdout)


if __name__ == '__main__':
    cell.main(verbosity=2)
