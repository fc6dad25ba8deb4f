#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The commands for cells, as far as no cell is needed: words, codes, contracts, homes, and what they say when refused."""
import json
import os
import shutil
import socket
import subprocess

from harness import volume

CODE = ('PF04041R9J3B9J67FQB1C8GEBHR0Q2H64TM5V3RDNQ2ZXJ4B6F8Z8QA2')  # made up: its check digits cannot fit


class Cell(volume.Case):
    def setUp(self):
        super().setUp()
        self.env = dict(os.environ, HOME=self.top, XDG_DATA_HOME=os.path.join(self.top, 'data'))
        self.env.pop('PACTFS_HOME', None)

    def refused(self, *words, code=1, says=(), **options):
        return self.bad(*words, code=code, says=says, env=options.pop('env', self.env), **options)

    def cell_home(self, name='cell', role='administrator', node=0):
        """A home as joining makes it, but for keys and certificates."""
        home = os.path.join(self.top, name)
        os.mkdir(home)
        about = {'cell': '00112233445566778899aabbccddeeff', 'name': 'lab', 'self': 'me', 'role': role,
                 'node': node,
                 'listen': '127.0.0.1:2' if node else '',
                 'registry': {'kind': 'embedded', 'urls': [], 'client_port': 0, 'peer_port': 0},
                 'nodes': [{'number': 1, 'name': 'alpha', 'address': '127.0.0.1:1'}]}
        with open(os.path.join(home, 'cell.json'), 'w', encoding='utf-8') as file:
            json.dump(about, file)
        return home

    # --- the words ---

    def test_help_names_every_command(self):
        text = self.good('--help')
        for name in ('init', 'invite', 'join', 'node', 'leave', 'volume', 'certificate', 'demo', 'mount'):
            self.assertIn(f'pactfs {name} ', text)
            self.assertIn(f'pactfs {name}', self.good('help', name))
        self.assertNotIn('pactfs agent', text)
        keys = self.good('contract', 'list').split('KEY=VALUE (')[1]
        for key in ('replicas', 'access', 'cache', 'versions', 'isolate', 'commit', 'conflict'):
            self.assertRegex(keys, rf'\n \* {key} ')
        self.assertRegex(keys, '\n   failover ')
        self.assertIn('--json', self.good('volume', '--help'))

    def test_near_words(self):
        self.refused('invte', code=2, says=["did you mean 'invite'"])
        self.refused('volume', 'creat', 'x', code=2, says=["did you mean 'pactfs volume create'"])
        self.refused('volume', 'elephant', code=2, says=['pactfs volume --help'])
        self.refused('demo', 'kil', '2', code=2, says=["did you mean 'pactfs demo kill'"])
        self.refused('invite', '--clint', code=2, says=['did you mean --client'])

    def test_words_missing_or_too_many(self):
        self.refused('volume', code=2, says=['something is missing'])
        self.refused('volume', 'show', code=2, says=['something is missing', 'volume show VOLUME'])
        self.refused('volume', 'list', 'x', code=2, says=["'x' is one argument too many"])
        self.refused('volume', 'move', 'x', 'a', 'b', code=2, says=["'b' is one argument too many"])
        self.refused('volume', 'rescue', code=2, says=['something is missing', 'volume rescue VOLUME'])
        self.refused('volume', 'move', 'x', 'a', '--node', 'b', code=2, says=['no option --node'])
        self.refused('volume', 'list', '--yes', code=2, says=['no option --yes'])
        self.refused('join', code=2, says=['something is missing'])
        self.refused('init', self.home, code=2, says=['--listen'])
        self.refused('invite', '--client', '--administrator', code=2, says=['leave one'])
        self.refused('invite', '--uid', '7', code=2, says=['add --client'])
        self.refused('invite', '--minutes', '0', code=2, says=['1 to 10080'])
        self.refused('demo', 'kill', code=2, says=['demo kill N'])
        self.refused('demo', 'kill', '4', code=3, says=['no demo'])

    # --- the code of an invitation ---

    def test_bad_codes(self):
        for code, says in (('hello', 'begins with PF'), ('PF', 'truncated'), (CODE, 'code'), (CODE[:20] + '$', "'$'")):
            self.refused('join', code, self.home, '--listen', '127.0.0.1:4700', says=[says])
        self.assertFalse(os.path.exists(self.home))

    # --- homes ---

    def test_completion_is_silent(self):
        """Where nobody answers, there are no names and no complaints."""
        with socket.create_server(('127.0.0.1', 0)) as mute:
            home = self.cell_home()
            path = os.path.join(home, 'cell.json')
            with open(path, encoding='utf-8') as file:
                about = json.load(file)
            about['nodes'][0]['address'] = f'127.0.0.1:{mute.getsockname()[1]}'
            with open(path, 'w', encoding='utf-8') as file:
                json.dump(about, file)
            for home_word in (home, self.home, '/dev/null'):
                for kind, names in (('volumes', ''), ('mounts', ''), ('nodes', 'alpha\n' if home_word == home else '')):
                    done = self.run_pactfs('complete', kind, '--home', home_word, env=self.env)
                    self.assertEqual((done.returncode, done.stdout, done.stderr), (0, names, ''))
        self.assertIn('replicas=\n', self.good('complete', 'keys'))
        self.assertIn('power-cuts\n', self.good('complete', 'scenarios'))

    def test_home_of_another_user(self):
        if os.geteuid() != 0:
            self.skipTest('only root can be somebody else')
        os.chmod(self.top, 0o755)
        os.mkdir(self.home, 0o700)
        program = shutil.copy(volume.BINARY, self.top)
        done = subprocess.run([program, 'status', self.home], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, user=65534,
                              group=65534, extra_groups=[], env=self.env, timeout=volume.TIMEOUT)
        self.assertEqual(done.returncode, 1)
        self.assertIn('belongs to another user', done.stdout)

    def test_no_home_of_a_cell(self):
        for words in (['node', 'list'], ['invite'], ['leave'], ['certificate', 'list'], ['volume', 'list'],
                      ['mount', 'work', self.mount, '--home', self.home]):
            home = [] if '--home' in words else ['--home', self.home]
            self.refused(*words, *home, says=['no home of a cell', 'pactfs init'])
        self.assertFalse(os.path.exists(self.home))
        self.assertFalse(os.path.exists(self.mount))

    def test_home_of_one_volume(self):
        self.up()
        self.refused('volume', 'rescue', 'home', '--yes', '--home', self.home, says=['one volume on this machine'])

    def test_default_homes(self):
        home = self.cell_home()
        self.refused('node', 'list', says=[os.path.join(self.top, 'data', 'pactfs')])
        self.refused('node', 'list', env=dict(self.env, PACTFS_HOME=home), says=['no certificate'])
        self.refused('node', 'list', '--home', home, says=['no certificate'])
        text = self.good('status', home, code=3)
        self.assertIn('lab', text)
        state = json.loads(self.good('status', home, '--json', code=3))
        self.assertEqual((state['running'], state['cell'], state['mounts']), (False, 'lab', []))

    def test_a_node_that_does_not_run(self):
        home = self.cell_home(role='node', node=1)
        self.refused('volume', 'list', '--home', home, says=['not running', 'pactfs up'])
        self.assertEqual(self.run_pactfs('status', home).returncode, 3)
        self.refused('up', home, '--mount', self.mount, says=['without --mount'])

    def test_damaged_cell_file(self):
        home = self.cell_home()
        with open(os.path.join(home, 'cell.json'), 'w', encoding='utf-8') as file:
            file.write('{"cell": 7')
        self.refused('node', 'list', '--home', home, says=['cell.json'])

    # --- contracts ---

    def test_contracts(self):
        home = self.cell_home()

        def create(*words, says):
            self.refused('volume', 'create', *words, '--home', home, says=says)
        create('work', 'replicas=0', says=['nearest legal line', 'replicas = 1'])
        create('work', 'replicas=2', 'least=3', says=["'min-replicas = 2'"])
        create('work', '--on', 'alpha', says=["--on names one node, 'alpha'", '--on alpha,NODE'])
        create('work', 'replica=2', says=["did you mean 'replicas'"])
        create('work', 'replicas', says=['KEY=VALUE'])
        create('work', '--contract', 'strng', says=["did you mean 'strong'"])
        create('work', '--contract', 'local', says=['pactfs up'])
        create('work', '--contract', '/nowhere/at/all', says=['neither a preset'])
        create('wo/rk', says=['not a valid volume name'])
        create('work', 'failover=100ms', says=['failover = 500ms', 'registry'])
        path = os.path.join(self.top, 'mine')
        with open(path, 'w', encoding='utf-8') as file:
            file.write('preset = strong\n\nread = quorum\n')
        create('work', '--contract', path, says=['line 3', 'choose primary or one'])
        create('work', 'replicate=quorum', 'write=quorum(1)', says=["'write = quorum(2)'"])
        create('work', '--contract', 'mirror', 'server=stateless', 'access=cache', says=["'access = remote'"])
        create('work', '--contract', 'miror', says=["did you mean 'mirror'"])
        with open(path, 'w', encoding='utf-8') as file:
            file.write('preset = strong\nreplicas = 5\n')
        create('work', '--contract', path, 'replicas=2', says=['no certificate'])  # legal, and nobody to ask

    # --- mounts ---

    def test_mounts(self):
        home = self.cell_home()
        self.refused('mount', 'no/name', self.mount, '--home', home, says=["in the cell 'lab', not in 'no'"])
        self.refused('mount', 'lab/no name', self.mount, '--home', home, says=['not a valid volume name'])
        self.refused('mount', 'work', '--home', home, says=['pactfs mount work DIR --home'])
        self.refused('mount', 'work', self.top, '--home', home, says=['hidden'])
        self.refused('umount', self.mount, '--home', home, code=3, says=['nothing is mounted'])
        self.refused('explain', '--home', home, says=['name a volume'])
        self.assertFalse(os.path.exists(self.mount))

    def test_what_a_dead_mount_left(self):
        home = self.cell_home()
        mounts = os.path.join(home, 'mounts')
        os.makedirs(mounts)
        with open(os.path.join(mounts, '1'), 'w', encoding='utf-8') as file:
            json.dump({'volume': 'work', 'dir': self.mount, 'pid': 999999999}, file)
        with open(os.path.join(mounts, '2'), 'w', encoding='utf-8') as file:
            file.write('{"volume": 3')
        state = json.loads(self.good('status', home, '--json', code=3))
        self.assertEqual([m['running'] for m in state['mounts']], [False])
        self.good('umount', self.mount, '--home', home)
        self.assertEqual(os.listdir(mounts), ['2'])

    # --- the demo ---

    def test_demo_refuses(self):
        there = os.path.join(self.top, 'there')
        self.refused('demo', 'status', '--dir', there, code=3, says=['no demo'])
        self.refused('demo', 'down', '--dir', there, code=3, says=['no demo'])
        os.mkdir(there)
        with open(os.path.join(there, 'mine'), 'w', encoding='utf-8') as file:
            file.write('mine')
        before = volume.listing(there)
        self.refused('demo', '--dir', there, '--mount', self.mount, says=['not a demo'])
        self.refused('demo', 'down', '--dir', there, code=3)
        self.assertEqual(volume.listing(there), before)

    def test_demo_signals_only_its_own(self):
        """A number that belongs to somebody else by now is left alone."""
        there = os.path.join(self.top, 'there')
        os.mkdir(there)
        process = {'pid': os.getpid(), 'began': 1}
        with open(os.path.join(there, 'demo.json'), 'w', encoding='utf-8') as file:
            json.dump({'mount': self.mount, 'made_mount': False, 'agent': process,
                       'nodes': [{'process': process, 'cut': False, 'address': 'x:1'}] * 3}, file)
        self.refused('demo', 'kill', '2', '--dir', there, says=['does not run'])
        state = json.loads(self.good('demo', 'status', '--json', '--dir', there))
        self.assertEqual([n['state'] for n in state['nodes']], ['killed'] * 3)
        self.good('demo', 'down', '--dir', there)
        self.assertFalse(os.path.exists(there))


if __name__ == '__main__':
    volume.main()
