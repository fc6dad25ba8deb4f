#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""pactfs user: the groups that the nodes give to bound clients."""
import grp
import os
import pathlib
import pwd

import harness
from harness import site

UNKNOWN, APOLLO, GEMINI = 4321, 4400, 4401  # the name service knows none of them
KNOWN = pwd.getpwnam('daemon')
FOREIGN = grp.getgrnam('tty').gr_gid  # KNOWN is no member


class Users(site.Case):
    def groups(self, machine, user):
        record = machine.json('user', 'show', user)['user']
        return record['gid'], record['groups']

    def test_a_change_is_in_force_when_the_command_returns(self):
        os.chmod(self.top, 0o755)
        first, second = self.cell(2)
        first.run('volume', 'create', 'v', 'replicas=1', '--on', 'n2')
        project = pathlib.Path(first.mount('v'), 'project')
        project.mkdir(0o770)
        os.chown(project, 0, APOLLO)
        site.write(project / 'data', b'result')
        desk = self.machine('desk')
        desk.run('join', first.invite('--client', '--uid', UNKNOWN), desk.home)
        data = pathlib.Path(desk.mount('v'), 'project/data')

        for _ in range(3):
            self.assertRaises(PermissionError, data.read_bytes)
            first.run('user', 'set', UNKNOWN, '--groups', f'{GEMINI},{APOLLO}')
            self.assertEqual(data.read_bytes(), b'result')
            self.assertEqual(self.groups(second, UNKNOWN), (UNKNOWN, [APOLLO, GEMINI]))
            first.run('user', 'set', UNKNOWN, '--no-groups')
        first.run('user', 'set', UNKNOWN, '--group', APOLLO)
        second.invite('--client', '--uid', UNKNOWN)
        self.assertIn('does not know', second.run('user', 'refresh', UNKNOWN, code=1).stderr)
        self.assertIn('would', first.run('user', 'delete', UNKNOWN, '--dry-run').stdout)
        self.assertEqual(data.read_bytes(), b'result')
        self.assertIn('administrator', desk.run('user', 'set', UNKNOWN, '--groups', '0', code=1).stderr)
        first.run('user', 'delete', UNKNOWN)
        self.assertRaises(PermissionError, data.read_bytes)

    def test_invitations_lookups_and_bad_input(self):
        node, = self.cell(1)
        name = KNOWN.pw_name
        system = KNOWN.pw_gid, sorted(set(os.getgrouplist(name, KNOWN.pw_gid)) - {KNOWN.pw_gid})
        self.assertIn(f'user set {UNKNOWN}', node.run('invite', '--client', '--uid', UNKNOWN).stderr)
        self.assertEqual(node.json('user', 'list')['users'], [])
        self.assertEqual(node.run('invite', '--client', '--uid', name).stderr, '')
        self.assertEqual(self.groups(node, name), system)

        node.run('user', 'set', name, '--groups', APOLLO)
        node.run('user', 'set', name, '--group', GEMINI)
        self.assertIn('user refresh', node.run('invite', '--client', '--uid', name).stderr)
        for code, *words in ((2,), (1, '--groups', 'no-such-group'), (1, '--group', 2**32 - 1),
                             (1, '--groups', ','.join(map(str, range(5000, 5064))))):
            node.run('user', 'set', name, *words, code=code)
        node.run('user', 'refresh', code=2)
        node.run('user', 'show', UNKNOWN, code=1)
        self.assertEqual(self.groups(node, name), (GEMINI, [APOLLO]))

        # To the C library, a group of an unreachable source is like one that does not exist.
        node.run('user', 'set', name, '--groups', f'{FOREIGN},{APOLLO}')
        for whom in name, '--all':
            self.assertRegex(node.run('user', 'refresh', whom, code=1).stderr, rf'left the group {APOLLO} (.|\n)*user set {KNOWN.pw_uid}')
        self.assertEqual(self.groups(node, name), (GEMINI, [FOREIGN, APOLLO]))

        node.run('user', 'set', name, '--groups', FOREIGN)
        node.run('user', 'set', UNKNOWN, '--groups', APOLLO)
        self.assertIn('1 of 2 users were not', node.run('user', 'refresh', '--all', code=1).stderr)
        self.assertEqual([self.groups(node, name), self.groups(node, UNKNOWN)], [system, (UNKNOWN, [APOLLO])])
        node.run('user', 'delete', UNKNOWN)
        self.assertEqual(node.json('user', 'refresh', '--all')['changed'], [])


if __name__ == '__main__':
    harness.main()
