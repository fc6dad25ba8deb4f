#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A backup brings back a volume's contract, quotas, labels and path. Dry runs of backup and restore change nothing."""
import glob
import os

import harness
from harness import site


class Settings(site.Case):
    def settings(self, node, name):
        shown = node.json('volume', 'show', name)
        quotas = {(row['type'], row['name'], row['limit_bytes'], row['limit_files'], row['soft_bytes'], row['grace_ms'], row['limit_history_bytes'])
                  for row in node.json('quota', 'show', name)['accounts'] if row['limit_bytes'] or row['limit_files']}
        return shown['contract'], shown['labels'], quotas

    def interrupt_and_repeat(self, node, target):
        """A quota interrupts the first run, so its volume is created beforehand."""
        node.create('resumed', 'replicas=2')
        where = node.mount('resumed')
        restore = 'backup', 'restore', target, where, '--create', 'resumed'
        node.run('quota', 'set', where, '--files', 3)
        self.assertIn('restore is incomplete', node.run(*restore[:-2], code=1).stderr)
        node.run('quota', 'delete', where)
        self.assertIn('not empty', node.run(*restore[:-1], 'another', code=1).stderr)
        node.run(*restore, '--dry-run')
        node.run(*restore)
        self.assertEqual(os.listdir(where), ['outer'])
        self.assertEqual(site.read(f'{where}/outer/inner/file'), bytes(2 << 20))
        self.assertIn('not empty', node.run(*restore, code=1).stderr)

    def test_cell(self):
        node, _ = self.cell(2)
        target = self.path('backups')
        node.create('v', 'replicas=2', 'size=5G')
        where = node.mount('v')
        os.makedirs(f'{where}/outer/inner')
        site.write(f'{where}/outer/inner/file', bytes(2 << 20))
        node.run('quota', 'set', f'{where}/outer/inner', '1M')  # less than it holds
        node.run('quota', 'set', f'{where}/outer', '--files', 50)
        node.run('quota', 'set', where, '--user', 4321, '3G')
        node.run('quota', 'set', where, '--user', 'default', '2G', '--soft', '1G', '--grace', '3d', '--history', '0')
        node.run('backup', 'create', 'v', target)
        node.run('volume', 'label', 'v', 'team=physics')
        self.wait_for('the label is known', lambda: self.settings(node, 'v')[1])
        self.assertNotIn('nothing has changed', node.run('backup', 'create', 'v', target, '--keep', 1).stdout)
        wanted = self.settings(node, 'v')
        self.assertEqual(len(wanted[2]), 4)

        node.run('backup', 'restore', target, self.path('created'), '--create', 'created')
        self.assertEqual(site.read(self.path('created/outer/inner/file')), bytes(2 << 20))
        self.interrupt_and_repeat(node, target)
        node.create('empty', 'replicas=2')
        empty = node.mount('empty')
        node.run('backup', 'restore', target, empty)
        for name in ('created', 'resumed', 'empty'):
            self.wait_for(f'{name} has the settings', lambda: self.settings(node, name) == wanted)

        node.create('other', 'replicas=2', 'failover=5s')
        other = node.mount('other')
        self.assertIn('contract was not applied', node.run('backup', 'restore', target, other, code=1).stderr)
        node.run('quota', 'delete', f'{other}/outer/inner')
        self.assertIn('it is not empty', node.run('backup', 'restore', target, other, '--overwrite').stdout)

        bound = self.machine('bound')
        bound.start('join', node.invite('--client', '--uid', 4321), bound.home)
        self.assertIn('lacks the quotas', bound.run('backup', 'create', 'v', self.path('partial')).stderr)
        restore = 'backup', 'restore', self.path('partial'), self.path('unlimited'), '--create', 'unlimited'
        self.assertIn('lacks the quotas', node.run(*restore).stderr)

    def test_path(self):
        node, = self.cell(1)
        target = self.path('backups')
        node.create('v', 'replicas=1', '--path', 'home/ann')
        node.run('backup', 'create', 'v', target)
        said = node.run('backup', 'restore', target, self.path('copy'), '--create', 'copy').stderr
        self.assertRegex(said, "(?s)'v' has the path home/ann already.*volume set copy --path home/ann")
        node.run('volume', 'delete', 'v', '--yes')
        node.create('placed', 'replicas=1', '--path', 'elsewhere')
        self.assertIn("not got the backup's path", node.run('backup', 'restore', target, node.mount('placed')).stderr)
        node.json('backup', 'restore', target, self.path('again'), '--create', 'again')
        self.assertEqual([node.json('volume', 'show', name)['path'] for name in ('copy', 'placed', 'again')], ['copy', 'elsewhere', 'home/ann'])

    def test_path_around_another_volume(self):
        node, = self.cell(1)
        target = self.path('backups')
        node.create('outer', 'replicas=1', '--path', 'proj')
        node.run('backup', 'create', 'outer', target)
        node.run('volume', 'delete', 'outer', '--yes')
        node.create('inner', 'replicas=1', '--path', 'proj/raw')
        refusal = node.run('backup', 'restore', target, self.path('first'), '--create', 'first', code=1)
        self.assertRegex(refusal.stderr, '(?s)add --yes.*the files are restored')
        node.run('backup', 'restore', target, self.path('second'), '--create', 'second', '--yes')
        self.assertEqual([node.json('volume', 'show', name)['path'] for name in ('first', 'second')], ['first', 'proj'])

    def test_local_volume_and_dry_runs(self):
        machine, where, target = self.machine('local'), self.path('mount'), self.path('backups')
        machine.up('--mount', where)
        os.mkdir(f'{where}/tree')
        site.write(f'{where}/tree/file', b'old')
        machine.run('quota', 'set', f'{where}/tree', '1G')
        os.mkdir(f'{where}/.snapshots/before')
        machine.run('backup', 'create', where, target, '--dry-run')
        self.assertFalse(os.path.exists(target))
        machine.run('backup', 'create', where, target, '--no-snapshots')
        backups = glob.glob(f'{target}/*/*.pactfs')
        site.write(f'{where}/tree/file', b'newer')
        site.write(f'{where}/tree/added', b'')

        self.assertEqual(machine.json('backup', 'create', where, target, '--full', '--keep', 1, '--dry-run')['expired'], backups)
        preview = machine.json('backup', 'restore', target, where, '--overwrite', '--dry-run')
        self.assertEqual((preview['existing'], preview['settings']['quotas'][0]['bytes']), (['tree/file'], 1 << 30))
        said = machine.run('restore', f'{where}/tree', '--at', 'before', '--overwrite', '--dry-run').stdout
        self.assertIn(f'remove: {where}/tree/added\n', said)
        self.assertIn(f'overwrite: {where}/tree/file\n', said)
        self.assertEqual(glob.glob(f'{target}/*/*.pactfs'), backups)
        self.assertEqual([site.read(f'{where}/tree/{name}') for name in ('file', 'added')], [b'newer', b''])


if __name__ == '__main__':
    harness.main()
