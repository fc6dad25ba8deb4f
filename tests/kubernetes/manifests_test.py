#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What can be checked without a cluster: the manifests fit this program, and pactfs kubernetes refuses bad command lines."""
import os
import pathlib
import re
import subprocess

import harness
from harness import PACTFS, PATIENCE_S

MANIFESTS = pathlib.Path(__file__).resolve().parents[2] / 'packaging/kubernetes'
TEXT = ''.join(path.read_text() for path in sorted(MANIFESTS.glob('*/*.yaml')))
LIST = r'(\[.*\]|(?:\n +- .*)+)'  # in either of YAML's styles


def pactfs(*words):
    outside_pods = {name: value for name, value in os.environ.items() if not name.startswith('KUBERNETES_')}
    return subprocess.run([PACTFS, *words], env=outside_pods, capture_output=True, text=True, timeout=PATIENCE_S, check=False)


def words_of(listed):
    return [word.strip(' "') for word in (listed[1:-1].split(',') if listed[0] == '[' else re.split(r'\n +- ', listed)[1:])]


class Manifests(harness.Case):
    def test_the_program_knows_every_command_and_option(self):
        lines = [words_of(found) for found in re.findall(r'image: localhost/pactfs:.*\n +args: ?' + LIST, TEXT)]
        self.assertEqual(len(lines), TEXT.count('image: localhost/pactfs'), 'args must follow the image')
        probes = [words_of(found)[1:] for found in re.findall('command: ?' + LIST, TEXT)]
        self.assertTrue(lines and probes)
        for words in lines + probes:
            done = pactfs(*words, '--help')
            self.assertEqual((done.returncode, done.stderr), (0, ''), words)
            self.assertEqual(pactfs(*words, '--no-such-option', '--help').returncode, 2, words)

    def test_the_image_has_this_version(self):
        self.assertEqual(set(re.findall(r'image: localhost/pactfs:(.*)', TEXT)), {pactfs('--version').stdout.split()[1]})

    def test_bad_command_lines_make_no_home(self):
        node = 'join --secret s --name a --listen a.example'
        for line, code, sentence in (
                ('join', 2, '--secret NAME'),
                ('join --secret s --listen a.example', 2, '--name NAME'),
                ('join --secret s --cell lab', 2, 'only a node creates a cell'),
                ('join --secret s --replace', 2, '--name NAME'),
                ('join --secret s --name a/b', 2, 'cannot be a name'),
                ('join --secret s --name a --listen 0.0.0.0', 2, '0.0.0.0:4700'),
                (f'{node} --expect 3', 2, '--cell NAME'),
                (f'{node} --cell lab --expect 0', 2, '--expect'),
                (f'{node} --cell lab', 1, 'runs in a pod'),
                ('join --secret ../pods', 1, 'cannot be the name of a Secret'),
                ('invite', 2, 'name a Secret'),
                ('invite --nodes s --clients s', 2, 'a Secret each'),
                ('invite --clients s', 1, 'runs in a pod'),
                ('ready', 1, self.top)):
            done = pactfs('kubernetes', *line.split(), '--home', f'{self.top}/home')
            self.assertEqual(done.returncode, code, line)
            self.assertIn(sentence, done.stderr, line)
            self.assertEqual(os.listdir(self.top), [], line)


if __name__ == '__main__':
    harness.main()
