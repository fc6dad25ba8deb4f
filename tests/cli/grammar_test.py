#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The command line as words: help, completion, and what each spelling means. Nothing here needs a cell."""
import functools
import itertools
import json
import os
import re
import shlex
import shutil
import subprocess
from pathlib import Path

from harness import volume

HERE = Path(__file__).resolve().parent
COMPLETION = HERE.parent.parent / 'completion'

# Spellings that the manual gives as the same.
SPELLINGS = """
cell create --listen a = init --listen a; cell join C = join C; cell status = status; cells invite --client = invite --client
node ls = node list; cell leave = leave; nodes label n a=b = node set n a=b; node stop --force = down --force
volume rm v --yes = volume delete v --yes; volume scrub v = scrub v; quota remove d = quota delete d; s3 add a = s3 create a
snapshots create v s = snapshot create v s; backup check t = backup verify t; mount create v d = mount v d; mount delete d = umount d
job create q --on n -- a --json = run q --on n -- a --json; record put f k -5 = records put f k -- -5; record get f -5 = records get f -- -5
--home h --json volume list = volume list --home h --json; node --home h set n = node set n --home h; snapshot ls -- -v = snapshot list -- -v
"""
# Lines without a verb, with an option in its place, or with an option's former name.
UNKNOWN = """
backup v t; backup --restore t d; backup --list t; backup --check t; cache; cache v; cache --clear; cache --recover 5f f; cache --discard 5f
certificates; certificates --revoke 1f; conflicts v; conflicts --keep named v a; disk; jobs q; jobs q --cancel 1; nodes; nodes host; quarantine
quota d; ring; run --serve q; s3; snapshot v s; snapshot v --mkdir root; take v; take --list; trash v; unsent; unsent --discard 5f; versions f
versions f --show 3; backup restore t d --replace; backup create v t --seal; restore p --at s --over; cache recover 5f f --force
"""


def lines_of(text):
    return re.split('; |\n', text.strip())


@functools.cache
def help_of(spelling):
    return subprocess.run([volume.BINARY, *spelling.split(), '--help'], check=True, stdout=subprocess.PIPE, text=True).stdout


class Grammar(volume.Case):
    def setUp(self):
        super().setUp()
        self.env = dict(os.environ, HOME=self.top, PACTFS_HOME=self.home, PACTFS_CELLS=f'{self.top}/cells')
        self.table = json.loads(self.output('complete', 'command-table'))
        self.verbs = {verb['names'][0]: verb for verb in self.table['commands'] if verb['summary']}
        self.verbs |= {f"{noun['names'][0]} {verb['names'][0]}": verb for noun in self.table['nouns'] for verb in noun['verbs']}

    def output(self, *words):
        return self.good(*words, env=self.env, cwd=self.top)

    def parse(self, *words):
        return self.run_pactfs('complete', 'meaning', '--', *words, env=self.env, cwd=self.top)

    def meaning(self, *words):
        done = self.parse(*words)
        self.assertIn(done.returncode, (0, 2), words)
        return json.loads(done.stdout) if done.returncode == 0 else None

    def refused(self, *words, says):
        self.bad(*words, code=2, says=[says], env=self.env, cwd=self.top)

    def examples(self, spelling):
        """The words of each example in the help that runs this command."""
        found = re.findall(rf'^  pactfs ({spelling}\b.*)', help_of(spelling), re.M)
        self.assertTrue(found, spelling)
        return [list(itertools.takewhile(lambda word: word not in ('|', '>', '>>', '&&'), shlex.split(line, comments=True))) for line in found]

    # --- nouns and verbs ---

    def test_manual_of_the_last_release(self):
        rows = [line.split('\t') for line in (HERE / 'released_lines.tsv').read_text().splitlines() if not line.startswith('#')]
        self.assertGreater(len(rows), 400)
        for command, line in rows:
            self.assertEqual((self.meaning(*shlex.split(line)) or {}).get('command'), command, line)

    def test_spellings_of_one_command(self):
        for pair in lines_of(SPELLINGS):
            one, other = (self.meaning(*line.split()) for line in pair.split(' = '))
            self.assertIsNotNone(one, pair)
            self.assertEqual(one, other, pair)

    def test_only_the_table_has_commands(self):
        for line in lines_of(UNKNOWN):
            self.assertIsNone(self.meaning(*line.split()), line)

    def test_a_verb_is_always_a_verb(self):
        for noun in self.table['nouns']:
            for verb in noun['verbs']:
                spelling = f"{noun['names'][0]} {verb['names'][0]}"
                words = self.examples(spelling)[0][2:]
                os.makedirs(f"{self.top}/{verb['names'][0]}", exist_ok=True)
                for name in noun['names']:
                    self.assertEqual(self.meaning(name, verb['names'][0], *words)['command'], verb['same'] or spelling, name)
        self.assertEqual(self.meaning('mount', 'create', 'list', 'd')['words'], ['list', 'd'])
        self.assertEqual(self.meaning('backup', '--key', 'list', 'create', 'v', 't')['command'], 'backup create')
        self.assertEqual(self.meaning('record', '--workload', 'list', 'd')['command'], 'record')

    def test_a_second_value_is_collected_or_refused(self):
        for spelling, verb in self.verbs.items():
            at = len(spelling.split())
            words = self.examples(spelling)[0]
            for flag in (flag for flag in verb['flags'] if flag['value']):
                done = self.parse(*words[:at], flag['name'], 'one', flag['name'], 'two', *words[at:])
                if flag['repeats']:
                    self.assertEqual(json.loads(done.stdout)['options'][:2], [[flag['name'], 'one'], [flag['name'], 'two']], spelling)
                else:
                    self.assertEqual(done.returncode, 2, spelling)
                    self.assertIn(f"{flag['name']} is given twice", done.stderr)
        self.assertIsNotNone(self.meaning('volume', 'list', '--home', 'h', '--json', '--home', 'h', '--json'))
        for words in (['volume', 'list'], ['mount', 'v', 'd']):
            self.refused(*words, '--home', 'g', '--home', 'h', says='--home is given twice')

    def test_examples_take_home_and_json(self):
        for spelling in self.verbs:
            at = len(spelling.split())
            for words in self.examples(spelling):
                home = words[at] if (self.verbs[spelling]['words'] or '').startswith('[HOME]') and words[at:] else 'h'
                options = (self.meaning(*words[:at], '--home', home, '--json', *words[at:]) or {}).get('options', [])
                self.assertTrue(['--dir' if words[0] == 'demo' else '--home', home] in options and ['--json', None] in options, words)

    def test_home_reaches_commands_that_take_it_as_an_argument(self):
        for command in ('up', 'down', 'serve', 'sync', 'checkpoint'):
            self.assertEqual(self.meaning(command, '--home', 'h')['words'], ['h'])
            self.assertEqual(self.meaning(command, './h', '--home', 'h')['words'], ['./h'])
            self.refused(command, 'g', '--home', 'h', says='two homes')
        self.assertIn(['--dir', 'h'], self.meaning('demo', 'status', '--home', 'h')['options'])

    def test_option_of_another_verb(self):
        for noun in self.table['nouns']:
            options = {flag['name']: flag['value'] for verb in noun['verbs'] for flag in verb['flags']}
            for verb in noun['verbs']:
                spelling = f"{noun['names'][0]} {verb['names'][0]}"
                own = {flag['name'] for flag in verb['flags']} | {'--home'}
                words = self.examples(spelling)[0]
                for option in sorted(options.keys() - own)[:2]:
                    done = self.parse(*words[:2], option + ('=x' if options[option] else ''), *words[2:])
                    self.assertEqual(done.returncode, 2, (words, option))
                    self.assertIn(f'no option {option} for', done.stderr)

    def test_wrong_guesses(self):
        self.refused('create', 'volume', 'v', says='pactfs NOUN create')
        self.refused('node', 'delte', 'n', says="did you mean 'pactfs node delete'")
        self.refused('cell', 'destroy', says='the verbs are create, ')
        self.refused('snapshots', 'create', 'v', says='pactfs snapshot create VOLUME NAME')
        self.refused('backup', 'create', 'v', says='pactfs backup create v TARGET')
        self.refused('backup', 'delete', 't', says='the verbs are list, ')
        self.refused('node', 'delete', says='pactfs node delete NODE')
        self.assertEqual(self.output('version'), self.output('--version'))
        self.assertEqual(os.listdir(self.top), [])

    def test_no_misleading_advice(self):
        self.refused('take', 'work', says="no command 'take'; see: pactfs --help")
        for line in 'cache --clear', 'unsent --discard 5f', 'backup --restore bk x', 'backup --home h --list bk':
            self.refused(*line.split(), says=f'pactfs {line.split()[0]} VERB; the verbs are ')
        self.refused('--home', 'h', 'node', '--json', 'delte', says="did you mean 'pactfs node delete'")

    # --- help ---

    def test_help_fits_a_screen(self):
        for spelling in [*self.verbs, *(noun['names'][0] for noun in self.table['nouns'])]:
            text = help_of(spelling)
            self.assertEqual(text, self.output('help', *spelling.split()))
            self.assertTrue(text.startswith(f'Usage: pactfs {spelling}'), text)
            self.assertLessEqual(text.count('\n'), 24, text)
            self.assertLessEqual(max(len(line) for line in text.splitlines() if not line.startswith('Guide: ')), 100, text)
            for flag in self.verbs.get(spelling, {}).get('flags', []):
                self.assertTrue(flag['name'] in text or not flag['help'], text)

    def test_overview_lists_each_command_once(self):
        daily, rest = self.output('--help').split('\nTo begin:')
        nouns = {noun['names'][0] for noun in self.table['nouns']}
        commands = {verb['names'][0] for verb in self.table['commands'] if verb['summary']}
        wanted = nouns | (commands - set(re.findall(r'^  pactfs (\w+)  ', daily, re.M)))
        self.assertEqual(sorted(re.findall(r'^  pactfs (\w+)', rest, re.M)), sorted(wanted))
        parts = re.findall(r'^## (.*)', (HERE.parent.parent / 'docs/README.md').read_text(), re.M)
        self.assertEqual(re.findall(r'^(\w+):$', rest, re.M), [part for part in parts if part != 'Reference'])

    def test_help_of_a_noun_lists_its_verbs(self):
        overview = self.output('--help')
        for noun in self.table['nouns']:
            self.assertIn(f"  pactfs {noun['names'][0]} ", overview)
            self.assertTrue((HERE.parent.parent / 'docs' / noun['guide']).exists())
            for name in set(noun['names']) - {'record'}:
                text = help_of(name)
                self.assertEqual([verb for verb in noun['verbs'] if not re.search(rf"\b{verb['names'][0]}\b", text)], [], name)
        self.assertEqual(overview.split('\n\n')[1].count('\n  pactfs '), 12)

    # --- completion ---

    def candidates(self, *words):
        return {line.split('\t')[0] for line in self.output('complete', 'line', '--', *words).splitlines()}

    def test_completion_follows_the_table(self):
        first = self.candidates('')
        for spelling, verb in self.verbs.items():
            words = spelling.split()
            self.assertIn(words[0], first)
            self.assertTrue(len(words) == 1 or words[1] in self.candidates(words[0], ''), spelling)
            wanted = {flag['name'] for flag in verb['flags'] if flag['help']} | {'--home', '--json', '--help'}
            self.assertLessEqual(wanted, self.candidates(*words, '--'), spelling)
        self.assertNotIn('agent', first)

    def check_shell(self, complete):
        os.mkdir(f'{self.top}/folder')
        os.mkdir(f'{self.top}/bin')
        os.symlink(volume.BINARY, f'{self.top}/bin/pactfs')
        self.env['PATH'] = f"{self.top}/bin:{self.env['PATH']}"
        for line, wanted in (('snapsho', 'snapshot'), ('backup ver', 'verify'), ('backup restore --overw', '--overwrite'),
                             ('volume create v --contract mirr', 'mirror'), ('volume set v failov', 'failover='),
                             ('top --sort lon', 'longest'), ('backup create v fol', 'folder'), ('help node del', 'delete')):
            done = subprocess.run(complete('pactfs ' + line), env=self.env, cwd=self.top, capture_output=True, text=True, timeout=volume.TIMEOUT)
            self.assertEqual(({one.split('\t')[0].rstrip('/ ') for one in done.stdout.splitlines()}, done.stderr), ({wanted}, ''), line)

    def test_bash(self):
        self.check_shell(lambda line: ['bash', '-c', f'. {COMPLETION}/pactfs.bash; COMP_WORDS=({line}); COMP_CWORD={line.count(" ")}; '
                                                     '_pactfs; printf "%s\\n" "${COMPREPLY[@]}"'])

    def test_fish(self):
        if not shutil.which('fish'):
            self.skipTest('needs fish')
        self.check_shell(lambda line: ['fish', '--no-config', '-c', f'source {COMPLETION}/pactfs.fish; complete -C "{line}"'])

    def test_zsh(self):
        if not shutil.which('zsh'):
            self.skipTest('needs zsh')
        # A shell on a terminal completes the line; Ctrl-T then prints the last word.
        script = f'''zmodload zsh/zpty; zpty z zsh -f -i
            zpty -w z 'fpath=({COMPLETION} $fpath); autoload compinit; compinit -u -D; show() {{ print -r "<""<${{${{=BUFFER}}[-1]}}>"">" }}'
            zpty -w z 'zle -N show; bindkey "^T" show; print RE""ADY'; zpty -r z out '*READY*'
            zpty -w -n z "$1"$'\\t\\C-t'; zpty -r z out '*>>*'; zpty -d z; out=${{out##*<<}}; print -r -- ${{out%%>>*}}'''
        self.check_shell(lambda line: ['zsh', '-f', '-c', script, 'zsh', line])


if __name__ == '__main__':
    volume.main()
