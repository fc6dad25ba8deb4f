#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Nouns and verbs on running cells, and names that look like verbs. tests/cli/grammar_test.py has the rest."""
import os

import harness
from harness import site


class Grammar(site.Case):
    def names(self, node, volume):
        return [row['name'] for row in node.json('snapshots', 'list', volume)['snapshots']]

    def test_volume_with_the_name_of_a_verb(self):
        node, peer = self.cell(2)
        node.create('work', 'replicas=2')
        where = node.mount('work')
        site.write(f'{where}/file', b'first')
        target = self.path('backups')
        node.run('backup', 'create', 'work', target)
        self.assertIn('something is missing', node.run('volume', 'set', 'work', code=2).stderr)

        node.run('snapshot', 'create', 'work', 'list')
        self.assertEqual(self.names(node, 'work'), ['list'])
        site.write(f'{where}/file', b'second')
        self.assertTrue(node.json('snapshot', 'restore', f'{where}/file', '--at', 'list', '--overwrite')['ok'])
        self.assertEqual(site.read(f'{where}/file'), b'first')
        os.mkdir(f'{where}/many')
        node.run('snapshot', 'create', 'work', 'empty')
        for number in range(300):  # their list is longer than 64 KiB
            site.write(f'{where}/many/{number:0250}', b'')
        words = ('restore', f'{where}/many', '--at', 'empty', '--overwrite', '--dry-run')
        said = node.run(*words).stdout
        self.assertGreater(len(said), 65536)
        self.assertEqual(sorted(node.json(*words)['output'].split()), sorted(said.split()))
        node.run('snapshot', 'delete', 'work', 'empty')
        self.assertEqual([(row['dir'], row['volume']) for row in node.json('mount', 'list', '--home', node.home)['mounts']], [(where, 'work')])

        listed = node.run('backup', 'list', target).stdout
        self.assertIn('pactfs mount create list DIR', node.run('volume', 'create', 'list', 'replicas=2').stdout)
        node.create('verify', 'replicas=2')
        self.assertIn('sound', node.run('backup', 'verify', target).stdout)
        self.assertEqual(node.run('backup', 'list', target).stdout, listed)
        node.run('snapshot', 'list', 'work')
        self.assertEqual((self.names(node, 'list'), self.names(node, 'work')), ([], ['list']))
        second = self.path('second')
        node.run('mount', 'create', 'list', second, '--json')
        self.assertEqual({row['dir']: row['volume'] for row in node.json('mounts', 'list', '--home', node.home)['mounts']}, {where: 'work', second: 'list'})
        node.run('umount', second)

        node.umount(where, '--json')
        self.down(node, peer)
        self.assertIn('work', node.run('backup', 'list', target).stdout)

    def test_local_volume(self):
        machine = self.machine('local')
        other = self.machine('other')  # so that only --home names the first
        where = self.path('files')
        other.run('up', '--home', machine.home, '--mount', where)
        machine.adopt()
        for command in ('sync', 'checkpoint', 'log', 'metrics'):
            self.assertTrue(other.json(command, '--home', machine.home)['ok'], command)
        self.assertIn(where, machine.run('mount', 'list').stdout)
        machine.run('mount', 'delete', where)
        self.assertNotIn(self.top, machine.run('mount', 'list').stdout)
        self.assertFalse(os.path.exists(self.path('list')))
        machine.run('mount', where)
        machine.expect_exit()
        self.assertTrue(other.json('down', '--home', machine.home, '--yes')['ok'])
        self.assertFalse(os.path.ismount(where))

    def test_what_a_new_user_is_told(self):
        first, second, third = self.cell(3)
        first.create('work', 'replicas=2', 'versions=close')
        where = first.mount('work', where=self.path('w'))
        os.mkdir(f'{where}/dir')
        site.write(f'{where}/dir/file', b'of arch')
        for part in (self.other_mounts, self.hints, self.renamed_backups):
            with self.subTest(part.__name__):
                part(first, where)
        with self.subTest('the size on a witness'):
            first.create('mirrored', '--contract', 'mirror', 'witness=n3')
            site.write(f"{first.mount('mirrored')}/file", os.urandom(2 << 20))
            for node in (first, second, third):
                row, = (line for line in node.run('status').stdout.splitlines() if line.startswith('mirrored'))
                self.assertNotIn(' bytes', row, node)
        with self.subTest('an offline hoard'):
            first.create('trip', 'replicas=2', 'offline=yes', '--on', 'n1,n2')
            laptop = self.machine('laptop').join(first, role='client')
            trip = laptop.mount('trip')
            laptop.run('hoard', 'create', 'trip')
            for node in (first, second):
                node.pause()
            site.write(f'{trip}/note', b'offline')
            laptop.release_mount(trip)
            said = laptop.run('umount', trip).stdout
            for node in (first, second):
                node.resume()
            self.assertIn('They stay on this machine', said)
            self.assertIn('pactfs hoard delete trip --force', laptop.run('hoard', 'delete', 'trip', code=1).stderr)

    def other_mounts(self, node, where):
        node.mount('work/dir', where=self.path('part'))
        self.assertEqual(node.run('txn', where, '--', 'true').stderr, '')
        self.assertIn('2 mounted here', node.run('volume', 'delete', 'work', '--dry-run').stderr)

    def hints(self, node, where):
        self.assertIn(f'pactfs trash list {where}', node.run('restore', f'{where}/dir/gone', code=2).stderr)
        self.assertIn(f'pactfs version restore {where}/dir/file 1', node.run('version', 'list', f'{where}/dir/file').stdout)

    def renamed_backups(self, node, where):
        target = self.path('backups')
        node.run('backup', 'create', 'work', target)
        folder, = (name for name in os.listdir(target) if name.startswith('work-'))
        node.run('volume', 'rename', 'work', 'arch')
        node.create('work', 'replicas=2')
        site.write(f"{node.mount('work', where=self.path('new'))}/file", b'of work')
        node.run('backup', 'create', 'work', target)
        self.assertIn(f'--volume {folder[5:]}', node.run('backup', 'restore', target, self.path('none'), '--volume', 'work', code=1).stderr)
        self.assertIn(f'work ({folder[5:]})', node.run('backup', 'list', target).stdout)
        node.run('backup', 'create', 'arch', target)
        for word, name in (('work', 'file'), ('arch', 'dir'), (folder, 'dir'), (folder[:-1], 'dir'), (folder[5:-1].upper(), 'dir')):
            node.run('backup', 'restore', target, self.path(f'out-{word}'), '--volume', word)
            self.assertEqual(os.listdir(self.path(f'out-{word}')), [name], word)
        self.assertIn('not empty', node.run('backup', 'restore', target, self.path('out-work'), '--volume', 'arch', '--create', 'v', code=1).stderr)
        self.assertNotIn('v', [row['name'] for row in node.json('volume', 'list')['volumes']])

    def test_replace_by_a_node_that_has_just_joined(self):
        first, _, old = self.cell(3)
        self.machine('n4').join(first)
        self.assertNotRegex(first.run('node', 'list').stdout, r' 0\.1\s|Versions differ')
        old.expect_exit()
        first.run('node', 'replace', 'n3', 'n4', '--yes')

    def test_replace_a_node(self):
        first, old, third, new = self.cell(4)
        first.create('both', 'replicas=2', '--on', 'n2,n4')
        first.create('work', 'replicas=2', '--on', 'n1,n2')
        site.write(f"{first.mount('work')}/file", b'kept')

        def replicas(node):
            return [(row['name'], row['pinned']) for row in first.json('node', 'show', node.name)['volumes']]

        self.assertEqual(replicas(old), [('both', True), ('work', True)])
        self.assertIn('must join first', first.run('node', 'replace', 'n2', 'delta', code=1).stderr)
        self.assertIn("'both' is pinned to both", first.run('node', 'replace', 'n2', 'n4', code=1).stderr)
        first.run('volume', 'set', 'both', '--on', 'n3,n4')
        self.assertIn("would pin 'work' to n1,n4", first.run('node', 'replace', 'n2', 'n4', '--dry-run').stdout)
        self.assertEqual([row['name'] for row in first.json('volume', 'show', 'work')['on']], ['n1', 'n2'])
        old.expect_exit()
        self.assertTrue(first.json('node', 'replace', 'n2', 'n4', '--yes')['ok'])
        self.assertEqual([row['name'] for row in first.json('node', 'list')['nodes']], ['n1', 'n3', 'n4'])
        first.wait_healthy('work')
        self.assertEqual(replicas(new), [('both', True), ('work', True)])
        self.assertIn('replica   both (pinned)', third.run('node', 'show').stdout)
        self.assertEqual(site.read(f"{new.mount('work')}/file"), b'kept')


if __name__ == '__main__':
    harness.main()
