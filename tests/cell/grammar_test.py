#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Nouns and verbs on running cells, and released lines whose arguments look like verbs. tests/cli/grammar_test.py has the rest."""
import os
import shlex
import subprocess
from pathlib import Path

import harness
from harness import site

MANUAL = (Path(__file__).resolve().parent.parent / 'cli/released/lines.txt').read_text().splitlines()
# Those of its lines that two nodes can run, in an order in which they work.
STORY = """volume create scratch replicas=2 failover=1s; volume list; volume label work project=apollo tier=hot
volume list --where 'project=apollo,tier!=cold'
volume set work versions=close; volume set work 'snapshots=hourly*24 daily*7'; volume set work mount=auto; volume show work --watch
nodes; nodes --zone; where work --trace; explain work; status --json; certificates; disk list; s3 list; invite --client; invite --guest
quota set work/films 100G; quota work; snapshot work monday; snapshot work before-upgrade; snapshot list work; top work --sort time
restore '~/work/thesis.txt' --at monday; restore '~/work/thesis' --at before-upgrade --over; versions work/thesis/a.txt
backup work /mnt/backups; backup --list /mnt/backups; backup --check /mnt/backups; backup --restore /mnt/backups restored --only thesis
take --list; cache; metrics; ring invite; ring show; ring leave; check --promises; sim --list"""


class Grammar(site.Case):
    def setUp(self):
        super().setUp()
        # `nodes list` asks whether a host has that name.
        for name, text in (('hosts', b'127.0.0.1 localhost\n'), ('nsswitch.conf', b'passwd: files\ngroup: files\nhosts: files\n')):
            site.write(self.path(name), text)
            subprocess.run(['mount', '--bind', self.path(name), f'/etc/{name}'], check=True)
            self.addCleanup(subprocess.run, ['umount', f'/etc/{name}'], check=True)

    def names(self, node, volume):
        return [row['name'] for row in node.json('snapshots', 'list', volume)['snapshots']]

    def test_manual_of_the_release(self):
        node, _ = self.cell(2)
        node.create('work', 'replicas=2')
        where = node.mount('work', where=self.path('work'))
        for folder in ('films', 'thesis'):
            os.mkdir(f'{where}/{folder}')
        for file in ('thesis.txt', 'thesis/a.txt'):
            site.write(f'{where}/{file}', b'text')
        for line in STORY.replace('\n', '; ').split('; '):
            self.assertIn(f'pactfs {line}', MANUAL)
            done = node.run(*(word.replace('~', self.top).replace('/mnt', self.top) for word in shlex.split(line)))
            self.assertNotIn('is taken as', done.stderr)
        self.assertEqual(site.read(self.path('restored/thesis/a.txt')), b'text')

    def test_volume_with_the_name_of_a_verb(self):
        node, peer = self.cell(2)
        node.create('work', 'replicas=2')
        where = node.mount('work')
        site.write(f'{where}/file', b'first')
        target = self.path('backups')
        node.run('backup', 'create', 'work', target)
        listed = node.run('backup', 'list', target)
        self.assertEqual((listed.stdout, listed.stderr), (node.run('backup', '--list', target).stdout, ''))

        self.assertIn('pactfs snapshot list VOLUME', node.run('snapshot', 'work', 'list').stderr)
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

        for name in ('list', 'ls'):
            node.create(name, 'replicas=2')
        other = self.path('other')
        self.assertIn('pactfs backups list TARGET', node.run('backup', 'list', other).stderr)
        self.assertIn('list', node.run('backups', 'list', other).stdout)
        node.run('snapshot', 'ls', 'work')
        self.assertEqual((self.names(node, 'ls'), self.names(node, 'work')), (['work'], ['list']))
        second = node.mount('list', '--json')
        self.assertEqual({row['dir']: row['volume'] for row in node.json('mounts', '--home', node.home)['mounts']}, {where: 'work', second: 'list'})

        self.assertIn(node.address, node.run('nodes', 'list').stdout)
        with open(self.path('hosts'), 'a', encoding='ascii') as hosts:
            hosts.write('127.0.0.1 list\n')
        meant = node.run('complete', 'meaning', '--', 'nodes', 'list')
        self.assertIn('"list"', meant.stdout)
        self.assertIn('pactfs node list', meant.stderr)

        for one in (where, second):
            node.umount(one, '--json')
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
        self.assertIn('is taken as a name', machine.run('mount', 'list').stderr)
        self.assertTrue(os.path.ismount(self.path('list')))
        machine.expect_exit()
        self.assertTrue(other.json('down', '--home', machine.home)['ok'])
        self.assertFalse(os.path.ismount(self.path('list')))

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
            self.assertIn('pactfs hoard delete --force trip', laptop.run('hoard', 'delete', 'trip', code=1).stderr)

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
        first.run('node', 'replace', 'n3', 'n4')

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
        self.assertTrue(first.json('node', 'replace', 'n2', 'n4')['ok'])
        self.assertEqual([row['name'] for row in first.json('node', 'list')['nodes']], ['n1', 'n3', 'n4'])
        first.wait_healthy('work')
        self.assertEqual(replicas(new), [('both', True), ('work', True)])
        self.assertIn('replica   both (pinned)', third.run('node', 'show').stdout)
        self.assertEqual(site.read(f"{new.mount('work')}/file"), b'kept')


if __name__ == '__main__':
    harness.main()
