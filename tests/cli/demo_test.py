#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""pactfs demo from nothing to a mounted volume, hurt in each way it offers, and taken down: the volume answers throughout.
Every contract can be shown so; nothing is left, however it ends."""
import glob
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import time
import unittest.mock

from harness import dashboard, supervisor, volume

ADVICE = {'strong': 'the primary loses', 'config': 'the sequencer loses',
          'bft': 'a Byzantine fault; reads stay correct'}
WRITE_S = 60  # far beyond what failover promises: here it is about whether, not how soon


class Shown(volume.Case):
    def setUp(self):
        super().setUp()
        if not shutil.which('etcd'):
            self.skipTest('etcd is not installed')
        self.dir = os.path.join(self.top, "it's a demo")
        self.cells = os.path.join(self.top, 'cells')
        self.enterContext(unittest.mock.patch.dict(os.environ, PACTFS_CELLS=self.cells))
        self.addCleanup(self.end)

    def end(self):
        """Runs before the folder is removed, also after a failure in the middle."""
        self.run_pactfs('demo', 'down', '--dir', self.dir)

    def demo(self, *words, code=0):
        return self.good('demo', *words, '--dir', self.dir, code=code)

    def status(self, home=None, code=0):
        return json.loads(self.demo('status', '--json'))

    def states(self):
        return [node['state'] for node in self.status()['nodes']]

    def write(self, name, text):
        """By a process that can be given up when the volume does not answer."""
        path = os.path.join(self.mount, name)
        done = subprocess.run(['sh', '-c', 'printf %s "$1" > "$2" && cat "$2"', 'sh', text, path], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=WRITE_S)
        self.assertEqual((done.returncode, done.stdout), (0, text), done.stderr)

    def left(self):
        """Processes that have the demo's place on their command line."""
        found = []
        for pid in filter(str.isdigit, os.listdir('/proc')):
            try:
                with open(f'/proc/{pid}/cmdline', encoding='utf-8', errors='replace') as file:
                    words = file.read().replace('\0', ' ')
            except OSError:
                continue
            if self.dir in words:
                found.append(words)
        return found

    def gone(self):
        self.assertEqual(self.left(), [])
        self.assertEqual(volume.mounts_below(self.top), [])
        self.assertIn(os.listdir(self.top), ([], ['cells']))  # the list of this machine's cells


class Demo(Shown):
    def heal(self):
        """When it returns, each node has heard from the registry: what is asked next is answered."""
        self.demo('heal')
        for name in ('alpha', 'beta', 'gamma'):
            home = os.path.join(self.dir, name)
            if not json.loads(self.good('node', 'list', '--json', '--home', home))['current']:
                self.fail(f'{name} is not current: {self.good("status", "--json", home)}')
        self.good('volume', 'show', 'demo', '--watch', '--home', os.path.join(self.dir, 'beta'))
        self.assertEqual(self.states(), ['running'] * 3)

    def test_advice_names_the_demo(self):
        """Without --dir, the commands of doctor and of the dashboard would heal the demo in the default place."""
        self.demo('--mount', self.mount)
        self.demo('cut', '1')
        home = os.path.join(self.dir, 'alpha')
        advice = re.search('pactfs demo .*', self.run_pactfs('doctor', home).stdout)[0]
        self.assertEqual(shlex.split(advice, comments=True), ['pactfs', 'demo', 'heal', '--dir', self.dir])
        link = json.loads(self.good('web', '--home', home, '--listen', '127.0.0.1:0', '--json'))['url']
        fetch = dashboard.enter(link)

        def steps():
            return [matter['steps'][0] for matter in fetch('/state').get('matters', []) if 'as requested' in matter['title']]
        self.good(*shlex.split(self.wait_for('the dashboard shows the partition', steps)[0]['command'])[1:])
        self.assertEqual(self.states(), ['running'] * 3)

    def test_status_and_doctor_mention_the_demo(self):
        self.dir = os.path.join(self.top, 'pactfs-demo')
        self.enterContext(unittest.mock.patch.dict(os.environ, XDG_DATA_HOME=self.top))
        os.environ.pop('PACTFS_HOME', None)
        self.assertNotIn('demo', self.run_pactfs('status').stdout.replace(self.top, ''))
        self.demo('--mount', self.mount)
        for command in 'status', 'doctor':
            said = self.run_pactfs(command).stdout
            self.assertIn('pactfs demo status', said)
            self.assertNotIn('Create one', said)
        advice = re.search('pactfs doctor (.*)', said)[1]
        self.assertIn('volume    demo:', self.run_pactfs('doctor', *glob.glob(advice)).stdout)

    def test_demo(self):
        began = time.monotonic()
        text = self.demo('--mount', self.mount)
        took = time.monotonic() - began
        for word in ('node 3', 'mounted at', ' down'):
            self.assertIn(word, text)
        self.assertLess(took, 60)
        self.assertEqual(volume.mounts_below(self.top), [self.mount])
        self.write('first', 'from the beginning')
        self.paste(text)
        self.kill_primary()
        self.heal()
        self.demo('kill', '2')
        self.demo('kill', '3')  # and with them most of the registry
        self.heal()
        self.cut_and_stop()
        self.bad_cables()
        self.liar()
        self.explained()
        self.as_client()
        self.again()
        self.down()

    def paste(self, text):
        """What it proposes to try, line by line, does what it says; the end comes later."""
        lines = text[text.index('  try: '):text.index('  end: ')].replace('  try: ', '').splitlines()
        primary = self.status()['volume']['view']['primary']
        for line in lines:
            command = line.replace('SOMETHING', __file__)
            done = subprocess.run(['sh', '-ec', command], text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                  timeout=volume.TIMEOUT)
            self.assertEqual(done.returncode, 0, f'{command}\n{done.stdout}')
            if ' kill ' in command:
                self.assertEqual(self.states()[primary - 1], 'killed')
        self.heal()

    def kill_primary(self):
        primary = self.status()['volume']['view']['primary']
        self.demo('kill', str(primary))
        self.assertEqual(self.states()[primary - 1], 'killed')
        self.write('second', 'after the death of the primary')
        self.write('first', 'changed')
        view = self.status()['volume']['view']
        self.assertNotEqual(view['primary'], primary)
        self.assertNotIn(primary, view['members'])
        self.bad('demo', 'kill', str(primary), '--dir', self.dir, says=['does not run'])

    def cut_and_stop(self):
        self.demo('cut', '2')
        self.assertEqual(self.states()[1], 'cut off')
        self.write('third', 'with node 2 cut off')
        self.heal()
        self.demo('stop', '3')
        self.assertEqual(self.states()[2], 'stopped')
        self.write('fourth', 'with node 3 frozen')
        self.demo('cont', '3')
        self.heal()
        self.demo('kill', '2')
        self.good('up', os.path.join(self.dir, 'beta'))  # by its own command: it belongs to the demo all the same
        self.assertEqual(self.states(), ['running'] * 3)
        self.heal()
        for name, text in (('first', 'changed'), ('second', 'after the death of the primary'),
                           ('third', 'with node 2 cut off'), ('fourth', 'with node 3 frozen')):
            with open(os.path.join(self.mount, name), encoding='utf-8') as file:
                self.assertEqual(file.read(), text)

    def bad_cables(self):
        """Of a backup: the volume goes on, or waits for so long as it was told."""
        node = next(str(n['number']) for n in self.status()['nodes'] if n['part'] == 'backup')
        for way in ('deaf', 'mute'):
            self.demo('cut', node, '--' + way)
            self.assertEqual(self.states()[int(node) - 1], way)
            self.write('sixth', way)
            subprocess.run(['sync', os.path.join(self.mount, 'sixth')], check=True, timeout=WRITE_S)
            self.assertIn(self.status()['nodes'][int(node) - 1]['part'], ('away', 'joining'))  # the others go on without it
            self.heal()
        self.demo('slow', node, '700')
        self.assertEqual(self.states()[int(node) - 1], 'slow')
        began = time.monotonic()
        self.write('sixth', 'late')
        subprocess.run(['sync', os.path.join(self.mount, 'sixth')], check=True, timeout=WRITE_S)
        self.assertGreater(time.monotonic() - began, 0.6)
        self.heal()
        for words, says in ((['slow', node], 'N MS'), (['slow', node, '0'], 'milliseconds'), (['kill', node, '3'], 'too many')):
            self.bad('demo', *words, '--dir', self.dir, code=2, says=[says])

    def liar(self):
        home = os.path.join(self.dir, 'alpha')
        self.assertIn('3 replicas hold the same', self.good('agree', 'demo', '--home', home))
        self.bad('demo', 'corrupt', '2', '--dir', self.dir, says=['kill and heal'])  # which was started by `up`
        self.assertIn('is Byzantine from now on', self.demo('corrupt', '3'))
        self.assertEqual(self.states()[2], 'lies')
        found = json.loads(self.good('agree', 'demo', '--home', home, '--json', code=4))
        self.assertEqual((found['lied'], found['suspects'], found['silent'], found['differ']), ([3], [], [], []))
        self.assertIn('gamma equivocated', self.good('agree', 'demo', '--home', home, code=4))
        self.write('sixth', 'true')
        self.heal()
        self.demo('stop', '2')
        self.assertIn('beta takes no part: it does not answer', self.good('agree', 'demo', '--home', home))
        self.heal()
        self.bad('agree', 'dmo', '--home', home, says=['no volume'])

    def explained(self):
        home = os.path.join(self.dir, 'gamma')
        topics = json.loads(self.good('explain', 'demo', '--home', home, '--json'))['topics']
        self.assertEqual([t['topic'] for t in topics],
                         ['see', 'durable', 'crash', 'loss', 'partition', 'versions', 'proof', 'now'])
        self.assertIn('3 of 3', ' '.join(topics[-1]['sentences']))
        self.assertEqual(json.loads(self.good('explain', self.mount, '--json'))['topics'][0], topics[0])
        self.assertEqual(json.loads(self.good('status', self.mount, '--json'))['cell']['name'], 'demo')
        self.assertIn('demo  3 of 3', self.good('volume', 'list', '--home', home))
        self.bad('explain', 'dmo', '--home', home, says=['no volume'])
        self.bad('volume', 'move', 'demo', 'gama', '--home', home, says=["did you mean 'gamma'"])
        self.good('volume', 'move', 'demo', 'gamma', '--home', home)
        self.assertEqual(self.status()['volume']['view']['primary'], 3)
        self.write('fifth', 'after a move')
        self.assertIn('all replicas are the same', self.good('scrub', 'demo', '--home', home))
        self.bad('volume', 'delete', 'demo', '--home', home, says=['--yes'])

    def as_client(self):
        """A machine without a node: it asks by TLS, mounts, and may change nothing of the cell."""
        home, mount = os.path.join(self.top, 'client'), os.path.join(self.top, 'far')
        code = self.good('invite', '--client', '--home', os.path.join(self.dir, 'alpha')).strip()
        self.bad('join', code, home, '--listen', '127.0.0.1:4700', code=2, says=['leave --listen out'])
        self.good('join', code, home)
        self.bad('join', code, home + '2', says=['used already', ': pactfs invite --client\n'])  # on another machine, from its home
        code = self.good('invite', '--home', os.path.join(self.dir, 'alpha')).strip()
        self.bad('join', code, home + '2', code=2, says=['--listen'])
        self.assertIn('gamma', self.good('node', 'list', '--home', home))
        self.bad('volume', 'create', 'mine', '--home', home, says=['Permission denied', 'administrator role', 'node of the cell', 'invite --administrator'])
        self.bad('mount', 'dem', mount, '--home', home, says=["did you mean 'demo'"])
        self.assertFalse(os.path.exists(mount))
        self.good('mount', 'demo', mount, '--home', home)
        self.write('sixth', 'seen elsewhere at once')
        with open(os.path.join(mount, 'sixth'), encoding='utf-8') as file:
            self.assertEqual(file.read(), 'seen elsewhere at once')
        state = json.loads(self.good('status', home, '--json'))
        self.assertEqual([(m['dir'], m['running']) for m in state['mounts']], [(mount, True)])
        self.assertNotIn('pid', state)  # it would be another machine's
        self.assertNotIn('running   process', self.good('status', home))
        self.bad('mount', 'demo', mount, '--noexec', '--home', home, says=['already', '--noexec'])
        self.good('umount', mount, '--home', home)
        self.bad('umount', mount, '--home', home, code=3)

    def again(self):
        """Stopped and kept, then up again with its data."""
        self.demo('down', '--keep')
        self.assertEqual(volume.mounts_below(self.top), [])
        self.assertIn('there is a demo', self.demo())
        with open(os.path.join(self.mount, 'fifth'), encoding='utf-8') as file:
            self.assertEqual(file.read(), 'after a move')

    def down(self):
        self.good('mount', 'demo', os.path.join(self.top, 'another'), '--home', os.path.join(self.dir, 'beta'))
        self.demo('down')
        self.assertEqual(self.left(), [])
        self.assertEqual([name for name in os.listdir(self.cells) if not os.path.exists(os.path.join(self.cells, name))], [])
        self.assertFalse(os.path.exists(self.dir))
        self.assertFalse(os.path.exists(self.mount))
        self.assertEqual(volume.mounts_below(self.top), [])
        self.demo('down', code=3)


class Contracts(Shown):
    def presets(self):
        """All that there are, as the refusal of one that does not exist names them."""
        text = self.bad('demo', '--contract', 'preset=elephant', '--dir', self.dir, says=['is not legal'])
        names = re.findall(r'[\w-]+', re.search('legal: the presets are (.*)', text)[1].replace(' and ', ' '))
        self.assertIn('strong', names)
        return names

    def test_presets(self):
        """Each comes up, answers after one kill, and goes down without leftovers."""
        for preset in self.presets():
            with self.subTest(preset):
                text = self.demo('--contract', preset, '--mount', self.mount)
                self.assertRegex(text, ' (kill|cut) ')
                self.assertIn(ADVICE.get(preset, 'try:'), text)
                self.write('before', preset)
                subprocess.run(['sync', os.path.join(self.mount, 'before')], check=True, timeout=WRITE_S)
                states = self.states()
                said = self.demo('kill', str(len(states)))
                self.assertEqual(self.states()[-1], 'killed')
                if len(states) == 1:
                    self.assertIn('no other replica', said)
                    self.demo('heal')
                with open(os.path.join(self.mount, 'before'), encoding='utf-8') as file:
                    self.assertEqual(file.read(), preset)
                if preset == 'fast-read':  # all copies take each change
                    self.assertIn('changes need 3', said)
                    self.demo('heal')
                elif len(states) > 1:
                    self.assertNotIn('more than', said)
                self.write('after', preset)
                self.demo('down')
                self.gone()

    def test_words_nodes_and_mounts(self):
        text = self.demo('--contract', 'replicas=5', '--contract', 'strong', '--contract', 'durable=synced', '--mounts', '2',
                         '--mount', self.mount)
        self.assertIn('5 of 5 replicas', text)
        self.write('file', 'by one machine')
        with open(os.path.join(self.mount + '2', 'file'), encoding='utf-8') as file:
            self.assertEqual(file.read(), 'by one machine')
        state = self.status()
        self.assertIn('durable = synced', state['volume']['contract'])
        self.assertEqual(sorted(node['part'] for node in state['nodes']), ['backup'] * 4 + ['primary'])
        self.assertEqual(sum(node['registry'] for node in state['nodes']), 3)
        self.bad('demo', '--contract', 'strong', '--dir', self.dir, says=['is for a new one', ' down'])
        self.bad('demo', 'kill', '6', '--dir', self.dir, code=2, says=['1 to 5'])
        self.assertNotIn('more than', self.demo('kill', '5'))
        self.assertNotIn('more than', self.demo('kill', '4'))
        self.write('file', 'with three copies')
        self.assertIn('2 of 5 replicas are left, and changes need 3', self.demo('kill', '3'))
        self.demo('heal')
        self.write('file', 'with all of them')
        self.demo('down')
        self.gone()

    def test_refused(self):
        path = os.path.join(self.top, 'contract')
        with open(path, 'w', encoding='utf-8') as file:
            file.write('preset = strong\nreplicas = many\n')
        for words, says in (
                (['--contract', 'stong'], "did you mean 'strong'"),
                (['--contract', 'replicas=0'], "'replicas = "),
                (['--contract', 'replics=3'], "did you mean 'replicas'"),
                (['--contract', 'replicas=3', '--contract', 'replicas=5'], 'given twice'),
                (['--contract', 'strong', '--contract', 'local'], 'leave one of them out'),
                (['--contract', path], 'line 2'),
                (['--contract', path + '2'], 'neither a preset'),
                (['--contract', 'local', '--nodes', '3'], 'leave --nodes'),
                (['--nodes', '1'], 'min-replicas = 2')):
            self.bad('demo', *words, '--dir', self.dir, '--mount', self.mount, says=[says])
        for words in (['--nodes', '8'], ['--nodes', 'x'], ['--mounts', '0']):
            self.bad('demo', *words, '--dir', self.dir, '--mount', self.mount, code=2, says=['whole number from 1'])
        self.assertEqual(os.listdir(self.top), ['contract'])


class Interrupted(Shown):
    def begin(self, line):
        """It has printed a line that has this in it."""
        child = subprocess.Popen([volume.BINARY, 'demo', '--dir', self.dir, '--mount', self.mount], text=True,
                                 stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.children.append(child)
        for text in child.stdout:
            if line in text:
                return child
        return self.fail(child.stderr.read())

    def test_interrupted(self):
        for line in ('node 1', 'node 3', 'mounted'):
            child = self.begin(line)
            child.send_signal(signal.SIGINT)
            error = child.communicate(timeout=volume.TIMEOUT)[1]
            self.assertEqual((child.returncode, error), (1, 'pactfs: interrupted before the demo was complete\n'), line)
            self.gone()

    @supervisor.orphans_may_fail()
    def test_killed(self):
        """What was started is found again, by `down` or by the next one."""
        for line in ('node 1', 'mounted'):
            child = self.begin(line)
            child.kill()
            child.wait()
            self.assertNotEqual(self.left(), [])
            self.demo('down')
            self.gone()
        child = self.begin('node 2')
        child.kill()
        child.wait()
        self.assertIn('created the cell', self.demo('--mount', self.mount))
        self.assertEqual(self.states(), ['running'] * 3)
        self.demo('down')
        self.gone()


if __name__ == '__main__':
    volume.main()
