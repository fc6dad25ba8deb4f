#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A suggested command differs from the given one only as the message says, and following it gives nobody more rights."""
import os
import re
import shlex
import subprocess

import harness
from harness import site

# What was typed, and what the message must suggest. HOME and DIR stand for paths with a quote and a blank, and DIRECTORY for the word DIR.
REFUSALS = (
    ('quota set v --user 2001 --grace 2d', 'quota set v 10G --user 2001 --grace 2d'),
    ('quota set v 0 --group 7 --home HOME', 'quota set v 10G --group 7 --home HOME'),
    ('quota show v --group 7', 'quota set v 10G --group 7'),
    ('quota delete v --user 2001', 'quota show v --user 2001'),
    ('mount v --read-only --nosuid', 'mount v DIRECTORY --read-only --nosuid'),
    ('mount create list --noexec', 'mount create list DIRECTORY --noexec'),
    ('mount --read-only -- -v', 'mount --read-only -- -v DIRECTORY'),
    ('mount --read-only', 'mount VOLUME DIRECTORY --read-only'),
    ('mount --all v DIR --read-only', 'mount DIR --all --read-only'),
    ('init DIR --cell other --no-start', 'init DIR --cell other --no-start --listen 10.0.0.1:4700'),
    ('volume move v --from n1 --dry-run', 'volume move v NODE --from n1 --dry-run'),
    ('volume move v n1 --cancel --dry-run', 'volume move v --cancel --dry-run'),
    ('volume move v n1 --to X --dry-run', 'volume move v --dry-run --to CODE'),
    ('volume set v --dry-run', 'volume set v KEY=VALUE --dry-run'),
    ('volume show HOME', 'volume show VOLUME --home HOME'),
    ('certificate revoke n1 --dry-run', 'leave n1 --dry-run'),
    ('hoard delete v path --dry-run', 'hoard delete v --dry-run'),
    ('snapshot set v --mkdir nobody', 'snapshot set v --mkdir root'),
    ('txn DIR --retry 3', 'txn DIR --retry 3 -- COMMAND'),
    ('run DIR --on n1', 'run DIR --on n1 -- COMMAND'),
    ('records put DIR key', 'records put DIR key VALUE'),
    ('record DIR --clients 2', 'record DIR --clients 2 --workload list'),
    ('check --steps 9', 'check HISTORY --steps 9'),
)


def suggestion(done):
    """The last command of a message."""
    commands = re.findall(r': (pactfs (?:(?!: pactfs ).)*)$', done.stdout + done.stderr, re.M)
    assert commands, f'no command is suggested: {done.stdout}{done.stderr}'
    return commands[-1]


class Suggestions(site.Case):
    def setUp(self):
        super().setUp()
        self.node = self.machine('n1')
        self.node.home = self.path("n1's home")
        self.node.init().create('v', 'replicas=1')
        self.dir = self.path("it's here")

    def words(self, line):
        places = {'HOME': self.node.home, 'DIR': self.dir, 'DIRECTORY': 'DIR'}
        return [places.get(word, word) for word in line.split()]

    def client(self, name, *rights):
        machine = self.machine(name)
        self.code = self.node.invite('--client', *rights)
        machine.run('join', self.code, machine.home, '--name', name)
        return machine

    def options_of(self, mount):
        return subprocess.run(['findmnt', '-no', 'VFS-OPTIONS', mount], capture_output=True, text=True, check=True).stdout

    def test_only_the_stated_change(self):
        for typed, expected in REFUSALS:
            with self.subTest(typed):
                suggested = shlex.split(suggestion(self.node.run(*self.words(typed), code=None)))[1:]
                self.assertEqual(suggested, self.words(expected))
                self.node.run('complete', 'meaning', '--', *suggested)

    def test_quota_stays_with_its_user(self):
        top = self.node.mount('v')
        os.mkdir(f'{top}/inner')
        for user, words in ((2001, ('set', 'v')), (2002, ('show', 'v')), (2003, ('show', f'{top}/inner'))):
            self.node.shell(suggestion(self.node.run('quota', *words, '--user', user, code=None)))
            self.assertRegex(self.node.run('quota', 'show', 'v', '--user', user).stdout, rf'user {user} .* 10.0 GiB')
            self.node.run('quota', 'delete', 'v', '--user', user)
            self.assertNotIn('GiB', self.node.run('quota', 'show', 'v').stdout)

    def test_dry_run_stays_one(self):
        mounts = [self.node.mount('v') for _ in range(2)]
        self.node.shell(suggestion(self.node.run('umount', 'v', '--dry-run', code=1)))
        self.assertTrue(all(map(os.path.ismount, mounts)))

    def test_mounts_again_as_it_was(self):
        local = self.machine('local')
        local.up('--mount', self.path('first'))
        local.run('umount', local.home)
        for machine, words in ((self.node, ('v', self.dir)), (local, (self.dir, local.home))):
            machine.run('mount', *words, '--read-only', '--nosuid', '--noexec')
            before = self.options_of(self.dir)
            self.assertIn('nosuid', before)
            machine.shell(suggestion(machine.run('umount', self.dir)))
            self.assertEqual(self.options_of(self.dir), before)
            machine.run('umount', self.dir)

    def test_local_volume_starts_as_it_was(self):
        local, second = self.machine('local'), self.path('second')
        local.up('--mount', self.dir, '--nosuid', '--noexec')
        before = self.options_of(self.dir)
        for words in ('status',), ('sync',), ('top',):
            local.down()
            local.shell(suggestion(local.run(*words, code=3)))
            self.assertEqual(self.options_of(self.dir), before)
        os.mkdir(second)
        local.shell(local.run('up', '--mount', second, '--nodev', code=1).stderr.split('too: ')[1])
        self.addCleanup(subprocess.run, ['umount', second], check=True)
        self.assertIn('nodev', self.options_of(second))

    def test_advice_stays_in_its_cell(self):
        other = self.machine('other').init('--cell', 'other')
        other.create('v', 'replicas=1')
        warning = self.node.run('invite', '--client', '--uid', 2005, '--home', other.home).stderr
        self.node.shell(re.search('pactfs user .*', warning)[0].replace('GROUPS', '27'))
        self.assertEqual(['2005' in machine.run('user', 'list').stdout for machine in (self.node, other)], [False, True])
        self.node.mount('v', where=self.path('v'))
        self.assertIn('./v for the second', self.node.run('quota', 'set', 'v', '5M', '--home', other.home, code=None).stderr)
        self.assertNotIn('MiB', self.node.run('quota', 'show', './v').stdout)

    def test_a_node_is_not_taken_for_a_client(self):
        self.assertNotIn('pactfs ', self.node.run('grant', 'create', 'v', '--machine', 'n1', code=1).stderr.removeprefix('pactfs: '))

    def test_restricted_client_stays_bound(self):
        top = self.node.mount('v')
        os.mkdir(f'{top}/private', 0o700)
        site.write(f'{top}/private/file', b'secret')
        os.chown(f'{top}/private', 2002, 2002)
        client = self.client('desk', '--uid', '2001')
        refusal = self.node.run('grant', 'create', 'v', '--machine', 'desk', code=1)
        self.node.shell(re.search(r'\((pactfs .*?)\)', refusal.stderr)[1])
        code = self.node.shell(suggestion(refusal)).stdout.split()[0]
        self.wait_for('the client has joined again', lambda: client.succeeds('join', code, client.home, '--name', 'desk'))
        self.node.run('grant', 'create', 'v', '--machine', 'desk')
        read = ['setpriv', '--reuid', '2002', '--regid', '2002', '--clear-groups', 'cat', 'private/file']
        self.assertEqual(subprocess.run(read, cwd=top, capture_output=True).stdout, b'secret')
        self.assertIn(b'Permission denied', subprocess.run(read, cwd=client.mount('v'), capture_output=True).stderr)

    def test_another_invitation_has_the_same_rights(self):
        client = self.client('desk', '--restricted', '--uid', '2001')
        late = self.machine('late')
        self.assertRegex(late.run('join', self.code, late.home, code=1).stderr, 'pactfs invite --client --restricted --uid 2001$')
        self.node.run('grant', 'create', 'v', '--machine', 'desk')
        mount = client.mount('v')
        self.node.run('certificate', 'revoke', 'desk')

        def advice():
            subprocess.run(['ls', mount], capture_output=True)
            return re.search('pactfs invite.*', client.mount_status(mount).get('trouble') or '')
        self.assertEqual(self.wait_for('the mount is refused', advice)[0], 'pactfs invite --client --restricted --uid 2001')


if __name__ == '__main__':
    harness.main()
