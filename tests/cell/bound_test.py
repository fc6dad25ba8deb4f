#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A client that is bound to a user: it behaves as ext4 does for that user, waits no more often than a trusted one, and holds nobody up.

SEED and STEPS vary the comparison with ext4.
"""
import contextlib
import errno
import os
import random
import re
import signal
import stat
import struct

import harness
from harness import site, users
from harness.processes import run, signal_all

USER, OTHER, PROJECT, FOREIGN = 4321, 4322, 4400, 4401
SEED, STEPS = int(os.environ.get('SEED', 1)), int(os.environ.get('STEPS', 2500))
SOURCES = 60
MAKEFILE = 'all: $(patsubst %.c,%.o,$(wildcard */*.c))\n%.o: %.c\n\t@cat $< >$@.tmp && mv $@.tmp $@\n'
WORKLOADS = {'tar': 'mkdir unpacked; tar -xf "$1/sources.tar" -C unpacked',
             'git clone': 'git clone -q "file://$1/origin" clone',
             'make': 'make -s -C clone',
             'make again': 'make -s -C clone',
             'ls': 'ls -lR . >/dev/null',
             'rm': 'rm -r unpacked'}


@contextlib.contextmanager
def as_user():
    before = os.getgroups()
    os.setgroups([USER, PROJECT])
    os.setegid(USER)
    os.seteuid(USER)
    try:
        yield
    finally:
        os.seteuid(0)
        os.setegid(0)
        os.setgroups(before)


def outcome(action, *arguments):
    try:
        return action(*arguments)
    except OSError as error:
        return errno.errorcode[error.errno]


def attributes(path):
    found = os.lstat(path)
    size = None if stat.S_ISDIR(found.st_mode) else found.st_size
    return oct(found.st_mode), found.st_uid, found.st_gid, found.st_nlink, size


def through(path, flags, mode, action):
    fd = os.open(path, flags | os.O_NOFOLLOW, mode)
    try:
        return action(fd)
    finally:
        os.close(fd)


def acl(chance):
    """One named user and one named group, as Linux stores that."""
    entries = ((1, 0), (2, chance.choice((USER, OTHER))), (4, 0), (8, chance.choice((PROJECT, FOREIGN))), (16, 0), (32, 0))
    return struct.pack('<I', 2) + b''.join(struct.pack('<HHI', tag, chance.choice((0, 4, 5, 7, 7)), who) for tag, who in entries)


def contents(top):
    """All that root sees."""
    found = {}
    for folder, folders, files in os.walk(top):
        for path in (os.path.join(folder, name) for name in folders + files):
            names = sorted(os.listxattr(path, follow_symlinks=False))
            found[os.path.relpath(path, top)] = (attributes(path), outcome(os.readlink, path),
                                                 outcome(through, path, os.O_RDONLY, 0, lambda fd: os.read(fd, 1 << 20)),
                                                 [(name, os.getxattr(path, name)) for name in names])
    return found


class RandomSteps:
    """Each step is a description, and a function of the file system's top."""

    TOPS = {'home': (USER, USER, 0o700), 'project': (OTHER, PROJECT, 0o2770), 'tmp': (0, 0, 0o1777), 'other': (OTHER, FOREIGN, 0o755)}
    MODES = (0o777, 0o777, 0o755, 0o755, 0o770, 0o700, 0o711, 0o744, 0o666, 0o644, 0o444, 0o400, 0, 0o2775, 0o1777, 0o6755)

    def __init__(self, seed):
        self.chance = random.Random(seed)

    def path(self):
        chance = self.chance
        return '/'.join([chance.choice(['home', *self.TOPS]), *chance.choices('abc', k=chance.choice((1, 1, 1, 2, 2, 3)))])

    def choose(self, table):
        name, first, second = self.chance.choice(sorted(table)), self.path(), self.path()
        return f'{name} {first} {second}', lambda top: table[name](f'{top}/{first}', f'{top}/{second}')

    def of_user(self):
        chance = self.chance
        mode, data, offset = chance.choice(self.MODES), chance.randbytes(chance.randrange(1, 9000)), chance.randrange(9000)
        group, rights, mask = chance.choice((USER, PROJECT, FOREIGN)), acl(chance), chance.randrange(1, 8)
        creates = os.O_WRONLY | os.O_CREAT
        return self.choose({
            'write': lambda a, _: through(a, creates, mode, lambda fd: os.pwrite(fd, data, offset)),
            'append': lambda a, _: through(a, creates | os.O_APPEND, mode, lambda fd: os.write(fd, data)),
            'replace': lambda a, _: through(a, creates | os.O_TRUNC, mode, lambda fd: os.ftruncate(fd, offset)),
            'read': lambda a, _: through(a, os.O_RDONLY, 0, lambda fd: os.read(fd, 1 << 20)),
            'truncate': lambda a, _: os.truncate(a, offset),
            'mkdir': lambda a, _: os.mkdir(a, mode | 0o100),
            'rmdir': lambda a, _: os.rmdir(a),
            'unlink': lambda a, _: os.unlink(a),
            'rename': os.rename,
            'link': lambda a, b: os.link(a, b, follow_symlinks=False),
            'symlink': lambda a, _: os.symlink('nowhere', a),
            'chmod': lambda a, _: os.chmod(a, mode),
            'chgrp': lambda a, _: os.chown(a, -1, group),
            'chown': lambda a, _: os.chown(a, OTHER, -1),
            'utime': lambda a, _: os.utime(a, (offset, offset)) or os.stat(a).st_mtime,
            'touch': lambda a, _: os.utime(a),
            'stat': lambda a, _: attributes(a),
            'access': lambda a, _: os.access(a, mask, effective_ids=True),
            'list': lambda a, _: sorted(os.listdir(os.path.dirname(a))),
            'setxattr': lambda a, _: os.setxattr(a, 'user.a', data[:20]),
            'getxattr': lambda a, _: (sorted(os.listxattr(a)), outcome(os.getxattr, a, 'user.a')),
            'setfacl': lambda a, _: os.setxattr(a, 'system.posix_acl_access', rights)})

    def of_root(self):
        chance = self.chance
        mode, rights, owner = chance.choice(self.MODES), acl(chance), (chance.choice((USER, OTHER)), chance.choice((PROJECT, FOREIGN)))
        return self.choose({
            'root: mkdir': lambda a, _: os.mkdir(a, mode),
            'root: write': lambda a, _: through(a, os.O_WRONLY | os.O_CREAT, mode, lambda fd: os.write(fd, b'root')),
            'root: chown': lambda a, _: os.chown(a, *owner),
            'root: chmod': lambda a, _: os.chmod(a, mode),
            'root: setfacl': lambda a, _: os.setxattr(a, 'system.posix_acl_access', rights),
            'root: unlink': lambda a, _: os.unlink(a),
            'root: rename': os.rename})


class Bound(site.Case):
    def begin(self, *contract, nodes=1):
        """self.trusted and self.bound are mounts of one volume."""
        os.chmod(self.top, 0o755)
        self.addCleanup(os.umask, os.umask(0))
        self.nodes = self.cell(nodes)
        self.admin = self.nodes[0]
        self.admin.create('v', f'replicas={nodes}', *contract)
        self.admin.run('user', 'set', USER, '--group', USER, '--groups', PROJECT)
        self.trusted = self.admin.mount('v')
        self.plant(self.trusted)
        self.desk = self.machine('desk')
        self.desk.run('join', self.admin.invite('--client', '--uid', USER), self.desk.home, '--name', 'desk')
        self.bound = self.desk.mount('v')

    @staticmethod
    def plant(top):
        for name, (uid, gid, mode) in RandomSteps.TOPS.items():
            os.mkdir(f'{top}/{name}')
            os.chown(f'{top}/{name}', uid, gid)
            os.chmod(f'{top}/{name}', mode)

    def ext4(self):
        image, where = self.path('ext4.img'), self.path('ext4')
        os.mkdir(where)
        run('mkfs.ext4', '-q', image, '64M')
        run('mount', '-o', 'loop', image, where)
        self.addCleanup(run, 'umount', where)
        os.rmdir(f'{where}/lost+found')
        return where

    def test_random_steps_have_the_results_of_ext4(self):
        self.begin()
        ext4, steps, successes = self.ext4(), RandomSteps(SEED), 0
        self.plant(ext4)
        for number in range(STEPS):
            by_root = steps.chance.random() < 0.08
            what, step = steps.of_root() if by_root else steps.of_user()
            with contextlib.nullcontext() if by_root else as_user():
                wanted, got = outcome(step, ext4), outcome(step, self.trusted if by_root else self.bound)
            self.assertEqual(got, wanted, f'step {number} of seed {SEED}: {what}')
            successes += not isinstance(wanted, str)
        run('sync', self.bound)
        self.assertEqual(contents(self.trusted), contents(ext4))
        self.assertGreater(successes, STEPS // 5)

    # --- round trips ---

    def plant_sources(self):
        sources = self.path('sources')
        for number in range(SOURCES):
            os.makedirs(f'{sources}/origin/d{number % 6}', exist_ok=True)
            with open(f'{sources}/origin/d{number % 6}/f{number}.c', 'wb') as file:
                file.write(random.Random(number).randbytes(3000))
        with open(f'{sources}/origin/Makefile', 'w', encoding='ascii') as file:
            file.write(MAKEFILE)
        run('sh', '-ec', 'cd "$1/origin"; tar -cf ../sources.tar *; git init -q; git add .;'
            f'git -c user.name=test -c user.email=test@localhost commit -qm all; chown -R {USER} ..', 'sh', sources)
        return sources

    def count_waits(self, machine, where, sources):
        """For each workload: the operations that have waited for the replica."""
        def waits():
            return sum(map(int, re.findall(r'^pactfs_mount_remote_operations_total\S* (\d+)$', machine.run('metrics').stdout, re.M)))
        counts = {}
        for name, script in WORKLOADS.items():
            before = waits()
            run(*users.become(USER, [PROJECT]), 'env', '-i', 'PATH=/usr/bin:/bin', 'sh', '-ec', f'mkdir -p "$2"; cd "$2"; {script}', 'sh', sources, where)
            counts[name] = waits() - before
        return counts

    def test_it_waits_as_seldom_as_a_trusted_client(self):
        """A long `failover` keeps a busy machine from losing a lease."""
        self.begin('failover=20s')
        sources = self.plant_sources()
        trusted = self.count_waits(self.admin, f'{self.trusted}/home/trusted', sources)
        bound = self.count_waits(self.desk, f'{self.bound}/home/bound', sources)
        print('trusted', trusted, '\nbound  ', bound)
        for name in WORKLOADS:
            self.assertLessEqual(bound[name], 1.2 * trusted[name] + 10, name)

    # --- rights and faults ---

    def test_a_withdrawn_right_ends_in_the_cache_too(self):
        self.begin()
        site.write(f'{self.trusted}/project/data', b'result')
        os.mkdir(f'{self.trusted}/other/inner', 0o755)
        site.write(f'{self.trusted}/other/inner/data', b'result')
        inside = [os.open(f'{self.bound}/{name}', os.O_RDONLY) for name in ('project', 'other/inner')]
        for fd in inside:
            self.addCleanup(os.close, fd)

        def reads():
            with as_user():
                return [outcome(through, f'/proc/self/fd/{fd}/data', os.O_RDONLY, 0, lambda file: os.read(file, 9)) for fd in inside]
        for _ in range(3):
            self.assertEqual([reads(), reads()], [[b'result'] * 2] * 2)
            self.admin.run('user', 'set', USER, '--no-groups')
            self.assertEqual(reads(), ['EACCES', b'result'])
            os.chmod(f'{self.trusted}/other', 0o700)
            run('sync', f'{self.trusted}/other')
            self.assertEqual(reads(), ['EACCES'] * 2)
            os.chmod(f'{self.trusted}/other', 0o755)
            self.admin.run('user', 'set', USER, '--groups', PROJECT)

    def test_a_frozen_workstation_holds_nobody_up(self):
        """A trusted client would be awaited for the whole grace period, which is longer than the harness waits."""
        self.begin('failover=600ms', 'grace=5m')
        with as_user():
            for name in 'ab':
                through(f'{self.bound}/project/{name}', os.O_WRONLY | os.O_CREAT, 0o644, lambda fd: os.write(fd, b'made') and os.fsync(fd))
            draft = os.open(f'{self.bound}/project/b', os.O_WRONLY)
        self.addCleanup(os.close, draft)
        os.write(draft, b'kept')
        signal_all(self.desk.mount_pids(), signal.SIGSTOP)
        try:
            self.admin.run('user', 'set', USER, '--no-groups')
            self.assertEqual(site.read(f'{self.trusted}/project/a'), b'made')
        finally:
            signal_all(self.desk.mount_pids(), signal.SIGCONT)
        self.assertEqual(outcome(os.listdir, f'{self.bound}/project'), 'EACCES')

    def test_a_snapshot_names_the_client_whose_changes_it_lacks(self):
        self.begin('failover=600ms')
        pids, names = self.desk.mount_pids(), {f'd{number}' for number in range(200)}
        with as_user():
            for name in names:
                os.mkdir(f'{self.bound}/home/{name}')
        signal_all(pids, signal.SIGSTOP)
        try:
            said = self.admin.run('snapshot', 'create', 'v', 'now').stderr
            if names - set(os.listdir(f'{self.trusted}/.snapshots/now/home')):  # unless the client was quick enough to send all
                self.assertIn('may lack the last changes of the client desk', said)
        finally:
            signal_all(pids, signal.SIGCONT)

    def test_unsent_changes_survive_a_crash_and_a_failover(self):
        self.begin(nodes=3)
        names = [f'home/f{number}' for number in range(90)]
        for number, name in enumerate(names):
            with as_user():
                through(f'{self.bound}/{name}', os.O_WRONLY | os.O_CREAT, 0o400, lambda fd, name=name: os.write(fd, name.encode()))
            if number == 30:
                self.desk.crash_mount(self.bound)
            if number == 60:
                primary = self.admin.json('volume', 'show', 'v')['view']['primary']
                self.kill(self.nodes[primary - 1])
        run('sync', f'{self.bound}/home')
        for name in names:
            self.assertEqual((site.read(f'{self.trusted}/{name}'), attributes(f'{self.trusted}/{name}')),
                             (name.encode(), attributes(f'{self.bound}/{name}')))


if __name__ == '__main__':
    harness.main()
