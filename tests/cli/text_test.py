#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Names reach the terminal as printable UTF-8, hints leave names alone, and --json prints one JSON document on every path."""
import json
import os
import re
import subprocess
import unicodedata

from harness import volume

NAMES = ['red\x1b[31m\nline', 'csi\x9b2J\x7f', os.fsdecode(b'caf\xe9\x9b')]
# Commands that fail, each with a name in the place of {}. No home exists.
FAILING = ['status {}', 'explain {}', 'scrub {}', 'top {}', 'clean {}', 'check {}', 'sim {}', 'sim --set {}', 'where {}', 'join {}',
           'node list --home {}', 'volume {}', 'volume create x --contract {}', 'quota show {}', 'snapshot create {} {}', 'trash list {}', 'version list {}',
           'hoard create {}', 'conflict list {}', 'agree {}', 'apply {} {}', 'backup list {}', 'backup restore {} out', 'demo {}',
           'up {}/below/home', 'restore {} --at {}', 'mount {} {}', 'umount {}', 'serve {}/below/home', 'help {}', '{}']


class Text(volume.Case):
    def setUp(self):
        super().setUp()
        self.options = {'cwd': self.top, 'env': {'HOME': self.top, 'PACTFS_CELLS': self.top + '/cells', 'PATH': os.environ['PATH']}}

    def printable(self, *words):
        done = subprocess.run([os.path.abspath(volume.BINARY), *words], capture_output=True, stdin=subprocess.DEVNULL,
                              timeout=volume.TIMEOUT, **self.options)
        out, err = done.stdout.decode(), done.stderr.decode()
        self.assertEqual([c for c in out + err if unicodedata.category(c) == 'Cc' and c != '\n'], [], (words, out, err))
        self.assertNotIn('\nline', out + err, words)
        return done.returncode, out, err

    def test_errors(self):
        for command in FAILING:
            for name in NAMES:
                with self.subTest(command=command, name=name):
                    words = [word.format(name) for word in command.split()]
                    self.assertNotEqual(self.printable(*words)[0], 0)
                    code, out, err = self.printable(*words, '--json')
                    document = json.loads(out)
                    if err:
                        self.assertEqual((document['ok'], document['exit_code']), (False, code))
                        self.assertEqual('pactfs: ' + document['error'] + '\n', err)

    def test_usage_errors_and_help_are_json(self):
        commands = re.findall(r'^  pactfs ([a-z]+) ', self.good('--help'), re.M)
        self.assertGreater(len(commands), 30)
        for command in commands:
            code, out, _ = self.printable(command, '--no-such-option', '--json')
            self.assertEqual(code, 2)
            self.assertIn('--no-such-option', json.loads(out)['error'])
        self.assertIn('pactfs status', json.loads(self.good('status', '--help', '--json'))['output'])

    def test_output_to_a_full_disk_is_an_error(self):
        for more in ([], ['--json']):
            with open('/dev/full', 'w', encoding='utf-8') as full:
                done = subprocess.run([volume.BINARY, 'status', '--help', *more], stdout=full, stderr=subprocess.PIPE, text=True, timeout=60)
            self.assertEqual((done.returncode, done.stderr), (1, 'pactfs: standard output cannot be written\n'))

    def test_volume_with_such_names(self):
        for name in NAMES:
            with self.subTest(name=name):
                home, mount = self.top + '/home ' + name, self.top + '/mnt ' + name.encode(errors='replace').decode()
                self.assertTrue(json.loads(self.printable('up', home, '--mount', mount, '--json')[1])['ok'])
                with open(f'{mount}/{name}', 'w', encoding='utf-8') as file:
                    file.write('text')
                os.mkdir(mount + '/.snapshots/before')
                for words in (['status', home], ['explain', home], ['scrub', home], ['quota', 'show', mount]):
                    self.assertEqual(self.printable(*words)[0], 0, words)
                    self.assertTrue(json.loads(self.printable(*words, '--json')[1])['ok'], words)
                self.assertEqual(self.printable('restore', f'{mount}/{name}', '--at', 'before')[0], 0)
                self.assertEqual(self.printable('down', home)[0], 0)
                self.assertFalse(json.loads(self.printable('status', home, '--json')[1])['running'])
                with open(home + '/log', encoding='utf-8') as log:
                    self.assertNotRegex(log.read(), '[\x1b\x7f\x9b]')

    def test_hint_leaves_names_alone(self):
        name = self.top + '/see: pactfs demo heal'
        err = self.printable('demo', 'status', '--dir', name)[2]
        self.assertEqual(err, f"pactfs: there is no demo in {name}; start one with: pactfs demo --dir '{name}'\n")


if __name__ == '__main__':
    volume.main()
