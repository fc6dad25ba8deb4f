#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""tutorial_test.py FOLDER [-v]: runs the README's first example, and the commands in the `console` blocks of docs/start and of the guide to one server, as an ordinary user.

Each command must exit with 0. The output of any program but pactfs must be what the page shows; that of pactfs has addresses and times.
A prompt `NAME$` is a machine with a home directory of its own. All machines share one private network namespace, whose loopback
interface has their addresses. `make` only prints its plan, because the
build is under test already; tests/cli/install_test.py installs it. -v prints the transcript.
"""
import glob
import os
import re
import shutil
import subprocess
import sys
import tempfile

from harness import case, supervisor, users
from harness.manual import steps

PAGES = ('choose.md', 'install.md', 'tutorial.md', 'concepts.md')
ONE_SERVER = '../operate/one-server.md'
USER = 65534


def run(top, work, machine, command, user=0):
    """Any user but root needs users.prepare(work)."""
    home = users.home_of(user, os.path.join(work, machine or 'user'))
    env = users.environment(os.path.join(work, 'bin') if user else os.path.dirname(os.path.abspath(os.environ['PACTFS'])), home)
    making = re.match(r'(?:sudo )?make\b(.*)', command)
    # A file, not a pipe: the processes that a command starts outlive it.
    with tempfile.TemporaryFile('w+') as output:
        words = ['bash', '-e', '-c', f'make --dry-run {making[1]}'] if making else [*users.become(user), 'bash', '-e', '-c', command]
        done = subprocess.run(words, cwd=top if making else home, env=env, stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.STDOUT, timeout=120, check=False)
        output.seek(0)
        return done.returncode, output.read()


def follow_readme(top, work):
    """.ci/readme runs these commands as root, who can install the packages. Here `make demo` is its recipe, in a checkout that is built."""
    with open(os.path.join(top, 'README.md'), encoding='utf-8') as file:
        commands = re.findall(r'^    (\S.*?)(?: +#.*)?$', file.read().split('\n## ')[0], re.M)
    assert (commands[0], commands[-1]) == ('make demo', 'make test'), commands
    transcript = ''
    for command in ['ln -s ../bin build', 'build/pactfs demo', *commands[1:-1]]:
        status, output = run(top, work, 'checkout', command, USER)
        transcript += f'$ {command}\n{output}'
        assert status == 0, f'README.md: exit code {status} at the end of\n{transcript}'
    assert '\nstill here\n' in transcript, transcript


def follow(top, work):
    folder = os.path.join(top, 'docs/start')
    assert sorted(PAGES) == sorted(map(os.path.basename, glob.glob(os.path.join(glob.escape(folder), '*.md')))), 'a page is not run'
    for number in range(1, 5):
        subprocess.run(['ip', 'address', 'add', f'10.0.0.{number}/32', 'dev', 'lo'], check=True)
    code, count = '', 0
    for page in *PAGES, ONE_SERVER:
        with open(os.path.join(folder, page), encoding='utf-8') as file:
            text = file.read()
        assert page == ONE_SERVER or not re.search(r'^    +(pactfs|make) ', text, re.M), f'{page} has a command outside a console block'
        for machine, command, expected in steps(text):
            status, output = run(top, work, f'{machine}-2' if page == ONE_SERVER else machine, command.replace('CODE', code), USER)
            report = f'{machine}$ {command}\n{output}'
            if '-v' in sys.argv:
                print(report, end='', flush=True)
            assert status == 0, f'{page}: exit code {status} of\n{report}'
            if not re.match(r'(sudo )?(pactfs|make)\b', command):
                assert output.splitlines() == expected, f'{page} shows {expected}, not\n{report}'
            if command.startswith('pactfs invite'):
                code = re.search(r'PF[0-9A-Z]{20,}', output)[0]
            count += 1
    assert count > 30, f'only {count} commands were found'
    print(f'{count} commands work')


def main():
    supervisor.supervise()
    if not supervisor.isolated or not os.access('/dev/fuse', os.R_OK | os.W_OK) or not shutil.which('etcd'):
        case.skip_all('needs root, /dev/fuse, namespaces and etcd')
    work = tempfile.mkdtemp(prefix='pactfs-tutorial-')
    try:
        users.prepare(work)
        follow_readme(os.path.abspath(sys.argv[1]), work)
        follow(os.path.abspath(sys.argv[1]), work)
    finally:
        case.end_processes()
        case.remove_folder(work)


if __name__ == '__main__':
    sys.exit(main())
