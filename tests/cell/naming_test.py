#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Every command with every way to name a volume; mounts whose volume's name has passed to another; volume rename; explain FILE."""
import concurrent.futures
import json
import os
import pathlib
import signal
import subprocess
import uuid as uuids

from harness import cell, supervisor
from harness.cell import PACTFS
from harness.processes import detach, keepers_of
from migration_test import Cells

VOLUME = object()  # its place in a command line


class Naming(Cells):
    def run_as(self, home, *words, cwd=None):
        return subprocess.run([PACTFS, *words], env=dict(self.env, PACTFS_HOME=home), cwd=cwd or self.top, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=cell.PATIENCE_S, check=False)

    def do(self, *words, code=0, says='', cwd=None):
        done = self.run_as(self.admin, *words, cwd=cwd)
        self.assertEqual(done.returncode, code, f'{words}: {done.stdout}{done.stderr}')
        self.assertIn(says, done.stdout + done.stderr, words)
        return done

    def answer(self, *words):
        return json.loads(self.do(*words, '--json').stdout)

    def administrator(self, nodes, name):
        home = os.path.join(self.top, name)
        self.pactfs(home, 'join', self.good(nodes[0], 'invite', role='administrator')['code'], home, '--name', name)
        return home

    def path(self, *names):
        return pathlib.Path(self.top, *names)

    def write(self, name, text):
        self.path(name).parent.mkdir(exist_ok=True)
        with open(self.path(name), 'w', encoding='utf-8') as file:
            file.write(text)
            file.flush()
            os.fsync(file.fileno())

    def read(self, name):
        return self.path(name).read_text(encoding='utf-8')

    def bind(self, source, name):
        self.path(name).mkdir()
        subprocess.run(['mount', '--bind', self.path(source), self.path(name)], check=True)
        self.addCleanup(detach, str(self.path(name)))

    def create(self, name, *words):
        return self.answer('volume', 'create', name, 'replicas=2', 'versions=write(1h)', *words)['uuid']

    def mount_at(self, volume, name):
        self.do('mount', volume, str(self.path(name)))

    def restart(self, name):
        """Kills the mount's process, and waits until its keeper serves."""
        def pid():
            entries = [json.loads(path.read_text(encoding='utf-8')) for path in pathlib.Path(self.admin, 'mounts').iterdir() if '.' not in path.name]
            return next(entry['pid'] for entry in entries if entry['dir'] == str(self.path(name)) and entry.get('device'))
        first = pid()
        self.wait_for('a keeper runs', lambda: keepers_of(first))
        supervisor.expect_exit(first)
        os.kill(first, signal.SIGKILL)
        self.write(f'{name}/restarted', name)
        self.assertNotEqual(pid(), first)


class Ways(Naming):
    def test_each_command_with_each_way(self):
        self.admin = self.administrator(self.new_cell('lab', 2), 'admin')
        self.uuid = self.create('work', 'offline=yes')
        self.create('decoy')
        self.mount_at('work', 'mnt')
        self.write('mnt/docs/file', 'first')
        self.write('mnt/docs/removed', 'text')
        self.path('mnt/docs/removed').unlink()
        self.do('snapshot', 'create', 'work', 'marker')
        self.do('volume', 'label', 'work', 'mark=here')
        self.path('link').symlink_to('mnt/docs')
        self.bind('mnt', 'whole')
        self.bind('mnt/docs', 'part')
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            for result in [pool.submit(self.each_way, *command) for command in self.commands()]:
                result.result()
        self.files()
        self.subdirectory()
        self.rules()
        self.ambiguous()
        self.contract_files()
        self.local_volume()

    def commands(self):
        """The words, and what the output says of the right volume."""
        return [(['top', VOLUME, '--json'], '"work"'), (['status', VOLUME], str(self.path('mnt'))), (['explain', VOLUME], 'offline'),
                (['metrics', VOLUME], 'volume="work"'), (['log', VOLUME], ''), (['quota', 'show', VOLUME], ''), (['where', VOLUME], self.uuid),
                (['backup', 'create', VOLUME, str(self.path('saved'))], "volume 'work'"), (['scrub', VOLUME], ''), (['clean', VOLUME], 'node 1'),
                (['scrub', VOLUME, '--files'], 'in 1 files'), (['agree', VOLUME], ''), (['trash', 'list', VOLUME], '/docs/removed'),
                (['snapshot', 'list', VOLUME], 'marker'), (['conflict', 'list', VOLUME, '--json'], '"work"'),
                (['hoard', 'show', VOLUME, '--json'], '"work"'), (['handover', VOLUME, '--dry-run'], str(self.path('mnt'))),
                (['txn', VOLUME, '--', 'echo', 'ran'], 'ran'),
                (['volume', 'show', VOLUME, '--json'], self.uuid), (['volume', 'label', VOLUME], 'mark=here'),
                (['volume', 'set', VOLUME, 'versions=write(2h)', '--dry-run'], "'work'"), (['volume', 'delete', VOLUME, '--dry-run'], "'work'"),
                (['volume', 'rename', VOLUME, 'other', '--dry-run'], "'work' to 'other'")]

    def each_way(self, words, says):
        def run(home, word, cwd=None):
            done = self.run_as(home, *(word if one is VOLUME else one for one in words), cwd=cwd)
            return done.returncode, done.stdout + done.stderr

        nowhere = str(self.path('no-home'))  # only a bare name needs the usual home
        ways = [(self.admin, 'work', None), (nowhere, 'lab/work', None), (nowhere, self.uuid, None),
                (nowhere, f'LAB/{uuids.UUID(self.uuid)}', None), (nowhere, str(self.path('mnt')), None), (nowhere, 'mnt/docs', None),
                (nowhere, 'mnt/docs/file', None), (nowhere, '.', self.path('mnt/docs')), (nowhere, './link', None),
                (nowhere, './whole', None), (nowhere, './part', None)]
        for home, word, cwd in ways:
            code, said = run(home, word, cwd)
            self.assertEqual(code, 0, f'{words} with {word}: {said}')
            self.assertIn(says, said, f'{words} with {word}')
        for word, advice in (('wrok', "'work'"), ('lab/wrok', "'work'"), ('lub/work', 'lab'), ('f' * 32, 'volume list'),
                             (str(self.path('mnt/none')), 'pactfs status'), (self.top, 'pactfs status')):
            code, said = run(self.admin, word)
            self.assertIn(code, (1, 3), f'{words} with {word}: {said}')
            self.assertIn(advice, said, f'{words} with {word}')
            self.assertNotIn('pactfs up', said, f'{words} with {word}')

    def files(self):
        for name in ('mnt/docs/file', 'link/file', 'whole/docs/file', 'part/file'):
            self.write('mnt/docs/file', 'changed')
            self.assertEqual(self.answer('version', 'list', name)['volume'], 'work')
            self.do('restore', name, '--at', 'marker', '--overwrite')
            self.assertEqual(self.read('mnt/docs/file'), 'first', name)
        self.do('restore', 'part/file', '--at', 'markr', code=2, says="'marker'")
        self.do('snapshot', 'delete', 'work', 'markr', code=1, says="'marker'")
        self.do('volume', 'list', '--where', 'mark=here,Mrak=x', says="no volume has a label 'mrak'")
        self.do('volume', 'list', '--where', 'marc', says="did you mean 'mark'")
        self.do('txn', './whole', '--', 'sh', '-c', 'echo > whole/undone; exit 9', code=9)
        self.assertFalse(self.path('mnt/undone').exists())

    def subdirectory(self):
        """Its mount follows the directory, though another has taken its path."""
        self.mount_at('./link', 'sub')
        self.path('mnt/docs').rename(self.path('mnt/papers'))
        self.write('mnt/docs/file', 'of another directory')
        self.do('snapshot', 'create', 'sub', 'renamed')
        self.write('sub/file', 'changed')
        self.do('restore', 'sub/file', '--at', 'renamed', '--overwrite')
        self.assertEqual(self.read('sub/file'), 'first')
        self.do('umount', 'work', code=1, says='2 mounts')
        self.do('umount', 'sub')

    def rules(self):
        uuid = self.answer('volume', 'create', 'lazy', '--contract', 'edge', 'replicas=2')['uuid']
        self.mount_at(str(uuids.UUID(uuid)), 'edge')
        self.write('edge/name', 'root')
        self.write('edge/inner/name', 'inner')
        self.bind('edge/inner', 'edge-part')
        self.write('rule.lua', 'return read("name")\n')
        for word, says in (('lazy', 'root'), ('lab/lazy', 'root'), (uuid, 'root'), ('edge', 'root'), ('edge/inner', 'inner'), ('edge-part', 'inner')):
            self.assertEqual(self.answer('apply', 'rule.lua', word)['answer'], says)
        self.do('apply', 'rule.lua', 'lazi', code=1, says="'lazy'")

    def ambiguous(self):
        self.mount_at('work', 'decoy')
        self.assertIn('./decoy', self.do('volume', 'show', 'decoy', '--json', says='"decoy"').stderr)
        self.assertIn('directory', self.do('backup', 'create', 'decoy', 'saved', says="volume 'work'").stderr)
        self.assertEqual(self.answer('volume', 'show', 'mnt')['uuid'], self.uuid)
        self.do('volume', 'delete', 'docs', '--yes', code=1, says="no volume 'docs'", cwd=self.path('mnt'))

    def contract_files(self):
        self.path('planned').write_bytes('preset = strong\r\nreplicas = 5\r\n'.encode('utf-16'))
        self.assertRegex(self.do('explain', 'planned').stdout, r'\b5 replicas')
        self.assertEqual(self.answer('explain', './planned'), self.answer('explain', '--contract', 'planned'))
        self.write('broken', 'preset = strong\nreplikas = 5\n')
        self.do('explain', 'broken', code=1, says='broken, line 2')
        self.write('mnt/planned', 'replicas = 5\n')
        self.assertIn('--contract', self.do('explain', 'mnt/planned', says='offline').stderr)

    def local_volume(self):
        home = str(self.path('far', 'local'))
        self.path('far').mkdir()
        self.do('up', home, '--mount', str(self.path('here')))
        self.write('here/dir/file', 'text')
        self.bind('here/dir', 'local-part')
        for word in (home, 'far/local', 'here', 'here/dir/file', './local-part'):
            for words in (['status', word], ['where', word]):
                self.do(*words, says=home)
            for command in ('explain', 'metrics', 'quota show', 'scrub', 'clean', 'sync'):
                self.do(*command.split(), word)
            self.do('backup', 'create', word, 'saved-local', says="volume 'local'")
            self.do('agree', word, code=1, says='local volume')
        self.do('snapshot', 'create', home, 'monday')
        self.assertEqual([one['name'] for one in self.answer('snapshot', 'list', 'here/dir')['snapshots']], ['monday'])
        self.assertEqual(self.read('here/.snapshots/monday/dir/file'), 'text')
        self.do('snapshot', 'delete', './local-part', 'monday')
        self.assertEqual(os.listdir(self.path('here/.snapshots')), [])


class Namesakes(Naming):
    def test_a_mount_is_not_its_namesake(self):
        self.lab, cloud = self.new_cell('lab', 2), self.new_cell('cloud', 2)
        self.admin = self.administrator(self.lab, 'admin')
        self.administrator(cloud, 'guest-of-cloud')
        for name, lose_name in (('renamed', lambda: self.do('volume', 'rename', 'renamed', 'new-name')),
                                ('moved', lambda: self.migrate(self.lab, cloud, '--yes', volume='moved')),
                                ('deleted', lambda: self.do('volume', 'delete', 'deleted', '--yes'))):
            with self.subTest(name):
                uuid = self.filled(name, f'{name}.old')
                self.do('backup', 'create', name, f'{name}.saved')
                lose_name()
                self.wait_for('the name is free', lambda name=name: self.has_no(self.lab[0], name))
                other = self.filled(name, f'{name}.new')
                (self.refuses if name == 'deleted' else self.means_mounted)(name, uuid)
                self.untouched(name, other)
        self.hoard_follows()
        self.refused_renames(cloud)

    def filled(self, volume, point, *words):
        uuid = self.create(volume, *words)
        self.do('volume', 'label', volume, f'of={point}')
        self.mount_at(volume, point)
        self.write(f'{point}/docs/file', point)
        self.do('snapshot', 'create', volume, 'nightly')
        return uuid

    def means_mounted(self, name, uuid):
        point = f'./{name}.old'
        self.assertEqual(self.answer('volume', 'show', point)['uuid'], uuid)
        if name == 'renamed':
            self.wait_for('the mount has the new name', lambda: 'volume="new-name"' in self.do('metrics', point).stdout)
        self.assertEqual(self.answer('where', point)['cell']['name'], 'cloud' if name == 'moved' else 'lab')
        self.write(f'{point}/docs/file', 'changed')
        self.assertFalse(self.answer('backup', 'create', point, f'{name}.saved')['whole'])
        self.do('restore', f'{point}/docs', '--at', 'nightly', '--overwrite')
        self.assertEqual(self.read(f'{point}/docs/file'), f'{name}.old')
        self.do('txn', point, '--', 'sh', '-c', f'echo order > {point}/order')
        self.assertEqual(self.read(f'{point}/order'), 'order\n')
        self.do('snapshot', 'create', point, 'later')
        self.assertTrue(self.path(point, '.snapshots/later').is_dir())
        self.do('version', 'list', f'{point}/order')
        self.do('quota', 'set', point, '1G')
        self.restart(f'{name}.old')
        self.assertEqual(self.read(f'{point}/docs/file'), f'{name}.old')
        self.do('handover', point)
        self.assertEqual(self.read(f'{point}/docs/file'), f'{name}.old')
        if name == 'renamed':
            self.do('volume', 'label', 'new-name', says='of=renamed.old')
            for called in ('renamed', 'new-name'):
                self.do('backup', 'restore', 'renamed.saved', f'back-{called}', '--volume', called)
                self.assertEqual(self.read(f'back-{called}/docs/file'), 'changed')
        self.do('volume', 'delete', point, '--yes')
        self.assertTrue(self.answer('volume', 'show', point)['deleted'])

    def refuses(self, name, uuid):
        point = f'./{name}.old'
        for words in (['backup', 'create', point, 'refused'], ['txn', point, '--', 'true'], ['snapshot', 'create', point, 'later'], ['trash', 'list', point],
                      ['restore', f'{point}/docs', '--at', 'nightly', '--overwrite'], ['volume', 'delete', point, '--yes']):
            self.do(*words, code=1, says='deleted')
        self.do('volume', 'restore', point)
        self.assertEqual(self.answer('volume', 'show', f'{name}-restored')['uuid'], uuid)

    def untouched(self, name, uuid):
        shown = self.answer('volume', 'show', name)
        self.assertEqual((shown['uuid'], bool(shown['deleted'])), (uuid, False))
        self.assertEqual(os.listdir(self.path(f'{name}.new')), ['docs'])
        self.assertEqual(self.read(f'{name}.new/docs/file'), f'{name}.new')
        self.assertEqual([one['name'] for one in self.answer('snapshot', 'list', name)['snapshots']], ['nightly'])

    def refused_renames(self, cloud):
        self.create('work')
        self.create('taken')
        for new, says in (('taken', "'taken' already"), ('work', 'already'), ('a b', 'not a valid volume name'), ('x' * 64, 'not a valid volume name')):
            self.do('volume', 'rename', 'work', new, code=1, says=says)
        self.do('volume', 'rename', 'work', 'dry', '--dry-run')
        self.good(cloud[-1], 'isolate', on=True)
        stalled = self.begin(self.lab, cloud, '--yes')
        self.wait_for('the move has begun', lambda: self.state(self.lab[0]) or stalled.poll() is not None)
        self.assertIsNone(stalled.poll(), stalled.poll() and stalled.stdout.read())
        self.do('volume', 'rename', 'work', 'free', code=1, says='is moving')
        self.do('volume', 'move', 'work', '--cancel')
        self.finish(stalled, 1)
        self.assertEqual({row['name'] for row in self.answer('volume', 'list')['volumes']} & {'work', 'dry', 'free'}, {'work'})

    def hoard_follows(self):
        uuid = self.filled('laptop', 'hoarded', 'offline=yes')
        self.do('hoard', 'create', 'laptop')
        self.do('umount', 'lab/laptop')
        self.do('volume', 'rename', 'laptop', 'archive')
        self.create('laptop')
        self.mount_at('laptop', 'empty')
        self.assertEqual(os.listdir(self.path('empty')), [])
        self.mount_at('archive', 'hoarded')
        self.assertEqual([(one['uuid'], one['dir']) for one in self.answer('hoard', 'list')['taken']], [(uuid, str(self.path('hoarded')))])


if __name__ == '__main__':
    cell.main()
