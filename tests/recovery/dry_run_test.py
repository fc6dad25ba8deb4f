#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Every destructive command has --dry-run, which changes nothing."""
import json
import os

import harness
from harness import site, until

# A new command either takes --dry-run, or is listed here because it destroys nothing by itself.
HARMLESS = """status top metrics log explain scrub mount sync clean checkpoint serve init invite join where agree txn apply
run group token watch check sim record help doctor salvage demo""".split() + [
    'volume restore', 'node set', 'quota set', 'quota delete', 'snapshot set', 'records put', 'job move', 'demo kill', 'demo stop', 'demo cont',
    'demo cut', 'demo slow', 'demo corrupt', 'demo heal', 'csi', 'machine set', 'grant set', 'user set', 'user refresh', 'kubernetes ready',
    'kubernetes alive', 'standby rejoin', 'volume import', 'volume clients', 'volume locks']
HARMLESS_VERBS = 'list show status get scan log wait key verify create add invite join label mount serve'.split()


class DryRun(site.Case):
    def test_every_command_is_classified(self):
        machine = self.machine('any')
        table = json.loads(machine.run('complete', 'command-table').stdout)
        verbs = {verb['names'][0]: verb for verb in table['commands'] if verb['summary']}
        verbs |= {f"{noun['names'][0]} {verb['names'][0]}": verb for noun in table['nouns'] for verb in noun['verbs'] if not verb['same']}
        self.assertIn('snapshot delete', verbs)
        self.assertEqual([name for name, verb in verbs.items() if name not in HARMLESS and name.split()[-1] not in HARMLESS_VERBS and
                          not any(flag['name'] == '--dry-run' for flag in verb['flags'])], [])

    def test_cell(self):
        node, = self.cell(1)
        node.run('volume', 'create', 'v', 'replicas=2', 'least=1', 'versions=close')
        laptop = self.machine('laptop').join(node, role='client')
        serial, = (row['serial'] for row in node.json('certificate', 'list')['certificates'] if row['name'] == 'laptop')
        where = node.mount('v')
        file, records = f'{where}/file', f'{where}/records'
        site.write(file, b'first')
        until('the first version', lambda: node.succeeds('version', 'show', file, '1'))
        site.write(file, b'second')
        node.run('snapshot', 'create', 'v', 'kept')
        node.run('records', 'put', records, 'key', 'value')
        node.run('ring', 'invite')

        def state():
            return (site.read(file), site.read(records), laptop.json('volume', 'show', 'v')['contract'],
                    node.json('snapshot', 'list', 'v')['snapshots'])

        before = state()
        for says, *words in (("'kept'", 'snapshot', 'delete', 'v', 'kept'), ('overwrite', 'version', 'restore', file, '1'),
                             ("'laptop'", 'certificate', 'revoke', serial), ('leave the ring', 'ring', 'leave'),
                             ('5 bytes', 'records', 'delete', records, 'key'), ('1 records', 'records', 'load', records, '--no-header'),
                             ('delete all versions', 'volume', 'set', 'v', 'versions=none'), ('primary', 'volume', 'move', 'v', 'n1'),
                             ('cached', 'cache', 'clear')):
            self.assertIn(says, node.run(*words, '--dry-run', input='key,other\n').stdout)
            self.assertIn(says, node.json(*words, '--dry-run', input='key,other\n')['would'])
        for words in (('umount', where, '--force'), ('down', '--force')):
            self.assertIn('would', node.run(*words, '--dry-run').stdout)
        for words in (('snapshot', 'create', 'v', 'new'), ('ring', 'invite'), ('records', 'put', records, 'key', 'other'), ('web',), ('demo',),
                      ('job', 'move', where, 'job'), ('volume', 'create', 'new')):
            node.run(*words, '--dry-run', code=2)
        self.assertEqual(node.json('snapshot', 'delete', 'v', 'other', '--dry-run', code=1)['code'], 'NOENT')
        self.assertEqual(node.json('volume', 'set', 'other', 'least=1', '--dry-run', code=1)['code'], 'NO_VOLUME')
        self.assertEqual(state(), before)

    def test_a_hoard_is_not_deleted_unasked_while_its_volume_is_silent(self):
        node, = self.cell(1)
        node.create('v', 'replicas=1', 'offline=yes')
        laptop = self.machine('laptop').join(node, role='client')
        site.write(f"{(where := laptop.mount('v'))}/file", b'last copy')
        laptop.run('hoard', 'create', 'v')
        until('the hoard is current', lambda: 'safe to unplug' in laptop.run('status', code=None).stdout)
        node.down('--force')
        laptop.run('hoard', 'delete', 'v', code=1)
        node.up()
        until('the hoard is current again', lambda: 'safe to unplug' in laptop.run('status', code=None).stdout)
        laptop.umount(where)
        node.run('volume', 'delete', 'v', '--yes')
        self.assertRegex(laptop.run('hoard', 'delete', 'v', code=1).stderr, 'last copy.*add --yes')
        laptop.run('hoard', 'delete', 'v', '--yes')
        self.assertEqual(laptop.json('hoard', 'list')['taken'], [])

    def test_local_volume_in_use(self):
        local, where = self.machine('local'), self.path('mount')
        local.up('--mount', where)
        with open(f'{where}/file', 'wb'):
            for command in ('umount', 'down'):
                self.assertIn('--force', local.run(command, local.home, '--dry-run', code=1).stderr)
                self.assertIn(f'process {os.getpid()}', local.run(command, local.home, '--force', '--dry-run').stdout)
        self.assertEqual(os.listdir(where), ['file'])
        local.down()
        for command in ('up', 'serve'):
            self.assertIn('add --yes', local.run(command, local.home, '--mount', where, '--rebuild-index', code=1).stderr)


if __name__ == '__main__':
    harness.main()
