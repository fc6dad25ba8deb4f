#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A token or a watcher whose position the volume has lost."""
import contextlib
import itertools
import os
import shutil
import signal
import time
import unittest

import harness
from backup_history_test import restore_image, take_image
from harness import site, supervisor, until, watching
from harness.processes import run, signal_all

SKEW_S = 10  # a rescan also reports the files that changed so long before its gap


class LostPositions(site.Case):
    def test_token(self):
        n1, n2, _ = self.cell(3)
        n1.create('v', '--contract', 'edge', 'replicas=2', 'failover=1s', '--on', 'n1,n2')
        far = n2.mount('v')
        n1.down()
        take_image(n1)
        n1.up()
        near = n1.mount('v')
        site.write(f'{near}/kept', b'kept')
        kept = n1.run('token', near).stdout.strip()
        n2.run('token', far, '--wait', kept)
        n2.down('--force')
        site.write(f'{near}/lost', b'lost')
        lost = n1.run('token', near).stdout.strip()
        n1.umount(near)
        n1.kill()
        n2.up()
        far = n2.mount('v')
        n2.run('token', far, '--wait', lost, '--timeout', 1, code=75)  # n1 may still return with it
        restore_image(n1)
        n1.up()
        self.assertIn('has lost changes', n2.run('token', far, '--wait', lost, '--timeout', 30, code=1).stderr)
        n2.run('token', far, '--wait', kept)


@unittest.skipUnless(shutil.which('inotifywait'), 'needs inotifywait')
class Watching(site.Case):
    """The volume loses the removal of an old file."""

    def begin(self, *keys):
        self.nodes = self.cell(2)
        self.client = self.machine('client').join(self.nodes[0], role='client')
        self.nodes[0].create('v', 'replicas=2', *keys)
        writer = self.client.mount('v')
        site.write(f'{writer}/file', b'old')
        self.written = os.stat(f'{writer}/file').st_ctime
        self.client.umount(writer)

    def watch(self, *wrapper):
        self.writer, self.reader = self.client.mount('v'), self.path('reader')
        self.client.execute([*wrapper, self.client.program, 'mount', 'v', self.reader, '--notify'])
        for pid in self.client.mount_pids(self.reader):
            supervisor.watch(pid, 'the mount with --notify')
        until('the old version is not recent', lambda: time.time() > self.written + SKEW_S + 2)
        self.lines, self.events = watching.feed(self.client, 'v'), watching.inotifywait(self.reader)
        for reporter in self.lines, self.events:
            self.addCleanup(reporter.end)

    def remove_file(self):
        run('rm', f'{self.writer}/file')
        run('mkfifo', f'{self.writer}/mark')
        for reporter in self.lines, self.events:
            reporter.through('mark')
        self.assertEqual(run('ls', self.reader).split(), ['mark'])

    def expect_the_file(self):
        self.up(*self.nodes)
        self.lines.through('rescan')
        self.events.through('./file')
        self.events.through('DELETE ./mark')
        self.assertEqual(site.read(f'{self.reader}/file'), b'old')

    def freeze(self, pids):
        signal_all(pids, signal.SIGSTOP)
        self.addCleanup(signal_all, pids, signal.SIGCONT)
        return pids


class Restore(Watching):
    def take_images_when_stopped(self):
        site.together(lambda node: node.down('--force'), self.nodes)
        site.together(take_image, self.nodes)
        self.up(*self.nodes)
        self.nodes[0].wait_healthy('v')

    def restore_images(self):
        self.kill(*self.nodes)
        site.together(restore_image, self.nodes)

    def test_restored_nodes(self):
        self.begin('failover=1s')
        self.take_images_when_stopped()
        self.watch()
        self.remove_file()
        self.client.umount(self.writer)
        self.restore_images()
        self.expect_the_file()

    def change(self, line):
        """In a session of its own."""
        where = self.client.mount('v')
        run('env', '-C', where, 'sh', '-ec', line)
        self.client.umount(where)

    def test_undone_moves_of_directories(self):
        self.begin('failover=1s')
        self.change('mkdir -p one/dir two/old/dir')
        self.take_images_when_stopped()
        self.change('mkdir lost1 lost2 lost3 one/new; mv one/dir one/new; mv two/old/dir two; rmdir two/old')
        self.watch('setpriv', '--bounding-set', '-dac_read_search')  # like an ordinary user's mount, it finds directories only by path
        self.client.umount(self.writer)
        reader = self.freeze(self.client.mount_pids(self.reader))
        self.restore_images()
        self.up(*self.nodes)
        self.change('mkfifo a')
        self.change('mkfifo b')  # one of these gets the inode number of a lost directory
        signal_all(reader, signal.SIGCONT)
        gone = {f'DELETE,ISDIR ./{name}' for name in ('one/new', 'two/dir', 'lost1', 'lost2', 'lost3')}
        until('the rescan has its events', lambda: {'CREATE ./a', 'CREATE ./b', *gone} <= set(self.events.lines))
        writer, names = self.client.mount('v'), itertools.count()
        for folder in 'one/dir', 'two/old/dir':  # inotifywait may not have added its watch yet

            def is_watched(folder=folder):
                os.mkfifo(f'{writer}/{folder}/later{next(names)}')
                return any(line.startswith(f'CREATE ./{folder}/later') for line in self.events.lines)
            until(f'{folder} raises events under that path', is_watched)

    def test_loss_during_a_rescan(self):
        self.begin('failover=2s')
        self.take_images_when_stopped()
        self.watch()
        self.remove_file()
        replayer = self.freeze([watching.replayer(self.client, self.reader)])  # the mount begins its rescan after the next event
        os.mkfifo(f'{self.writer}/next')
        self.lines.through('next')
        self.kill(*self.nodes)
        self.up(*self.nodes)
        self.lines.through('rescan')
        os.mkfifo(f'{self.writer}/leased')
        self.lines.through('leased')
        self.freeze(self.client.mount_pids(self.writer))  # the rescan's listing waits for this lease
        signal_all(replayer, signal.SIGCONT)
        self.events.through('next')
        self.restore_images()
        self.expect_the_file()


@unittest.skipUnless(shutil.which('mkfs.ext4') and os.path.exists('/dev/loop-control'), 'needs mkfs.ext4 and loop devices')
class PowerFailure(Watching):
    def machine(self, name, **options):
        """The nodes share a disk that can stall."""
        machine = super().machine(name, **options)
        if name != 'client':
            machine.home = self.path('disk', name)
        return machine

    @contextlib.contextmanager
    def stalled_disk(self):
        run('fsfreeze', '-f', self.path('disk'))
        try:
            yield
        finally:
            run('fsfreeze', '-u', self.path('disk'))

    def test_unsynced_removal(self):
        run('mkfs.ext4', '-q', self.path('disk.ext4'), '2g')
        os.mkdir(self.path('disk'))
        run('mount', '-o', 'loop', self.path('disk.ext4'), self.path('disk'))
        self.begin('failover=2s', 'cache=write-through+invalidate', 'durable=on-fsync')
        self.watch()
        with self.stalled_disk():
            self.remove_file()
            self.freeze([pid for node in self.nodes for pid in node.processes()])
            for node in self.nodes:
                run('cp', '-a', '--sparse=always', node.home, self.path(node.name))
        self.kill(*self.nodes)  # their last writes have reached the disk, but not the copies
        for node in self.nodes:
            shutil.rmtree(node.home)
            run('mv', self.path(node.name), node.home)
        self.expect_the_file()
        os.remove(f'{self.reader}/file')  # after a fork, this old process could change nothing


if __name__ == '__main__':
    harness.main()
