#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Random transactions around real tools, with timeouts, signals and failovers. Needs root.

After exit code 0 the volume must equal the local disk, where the same script has run. After a rollback it must be unchanged, also
ten seconds later. Exit code 0: nothing was found; 1: a finding. The seed decides all but timing.
"""
import argparse
import collections
import contextlib
import os
import random
import select
import shutil
import signal
import stat
import subprocess
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import harness  # noqa: E402
from harness import PACTFS, PATIENCE_S, site  # noqa: E402

LATER_S = 10
STEPS = {
    'make': 'printf "all: a.o b.o c.o d.o\\n%%.o:\\n\\tsleep 0.05; seq $N > \\$@\\n" > Makefile; make -srB -j4',
    'xargs': 'mkdir -p many; seq 12 | xargs -P 4 -I % sh -c "rm -f many/%.*; echo $N > many/%.$N"',
    'git': 'git init -q repo; (cd repo; echo $N >> notes; git add .; git commit -qm $N; git repack -qd; git -c gc.autoPackLimit=1 gc -q --auto)',
    'rsync': 'mkdir -p many; rsync -ac --delete many/ mirror/',
    'sqlite': 'seq 3 | xargs -P 3 -I % sqlite3 -cmd ".timeout 60000" db "create table if not exists t (x); insert into t values ($N + %)"',
    'background': '(for i in 1 2 3 4 5; do sleep 0.05; echo $N $i >> slow; done) &',
    'daemon': 'setsid -f sh -c "sleep 0.2; ln -sf $N link"',
    'large': 'yes $N | head -c 4000000 > large.new; mv large.new large',
}
# Their bytes depend on timing, so their tools describe them.
DUMPS = {'.git': 'git --git-dir "$0" fsck --no-dangling && git --git-dir "$0" log --format="%T %s"',
         'db': 'sqlite3 "$0" "pragma integrity_check; select x from t order by x"'}
FAULTS = {'none': 10, 'exit': 2, 'timeout': 2, 'SIGTERM': 2, 'SIGINT': 1, 'SIGKILL': 2, 'failover': 1}
GIT = {f'GIT_{who}_{what}': 'test' for who in ('AUTHOR', 'COMMITTER') for what in ('NAME', 'EMAIL')}


def describe(path):
    mode, name = os.lstat(path).st_mode, os.path.basename(path)
    if name in DUMPS:
        return subprocess.run(['sh', '-c', DUMPS[name], path], stdout=subprocess.PIPE, timeout=PATIENCE_S, check=True).stdout
    if stat.S_ISDIR(mode):
        return mode, {one: describe(f'{path}/{one}') for one in os.listdir(path)}
    if stat.S_ISLNK(mode):
        return os.readlink(path)
    with open(path, 'rb') as file:
        return mode, hash(file.read())


@contextlib.contextmanager
def lifeline():
    """Yields descriptors for a child to inherit, and then waits until its last descendant has ended."""
    ours, theirs = os.pipe()
    yield [theirs]
    os.close(theirs)
    assert select.select([ours], [], [], PATIENCE_S)[0], 'a process is left'
    os.close(ours)


class RandomTransactions(site.Case):
    maxDiff = None

    def setUp(self):
        if missing := [tool for tool in ('make', 'git', 'rsync', 'sqlite3') if not shutil.which(tool)]:
            self.skipTest(f'not installed: {missing}')
        super().setUp()
        self.nodes = self.cell(3)
        self.client = self.machine('client').join(self.nodes[0], role='administrator')
        self.client.create('work')
        self.here, self.there = self.client.mount('work'), self.client.mount('work')

    def strike(self, txn, fault, delay):
        with contextlib.suppress(subprocess.TimeoutExpired):
            txn.wait(delay)
        if fault == 'failover':
            primary = self.nodes[self.client.json('volume', 'show', 'work')['view']['primary'] - 1]
            primary.kill()
            self.wait_for('the transaction has ended', lambda: txn.poll() is not None)
            primary.up()
            self.client.wait_healthy('work')
        elif fault.startswith('SIG') and txn.returncode is None:
            (os.killpg if fault == 'SIGINT' else os.kill)(txn.pid, signal.Signals[fault])

    def transact(self, folder, script, fault, delay):
        """Returns the exit code. The process that commits outlives a killed `pactfs txn`, so only then is it awaited too."""
        options, ending = {'exit': ([], 'exit 3'), 'timeout': (['--timeout', '1'], 'sh -c "while :; do rm -rf $PWD/*; sleep 0.1; done"; :'),
                           'failover': (['--retry', '3'], '')}.get(fault, ([], ''))
        with (lifeline() if fault == 'SIGKILL' else contextlib.nullcontext(())) as inherited, subprocess.Popen(
                ['env', '--default-signal', PACTFS, 'txn', *options, self.here, '--', 'sh', '-ec', f'{script}\n{ending}'],
                cwd=f'{self.here}/{folder}', env={**os.environ, **GIT, 'PACTFS_HOME': self.client.home}, text=True,
                stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, start_new_session=True, pass_fds=inherited) as txn:
            self.strike(txn, fault, delay)
            said = txn.communicate(timeout=PATIENCE_S)[1]
        number = getattr(signal, fault, 0)
        self.assertIn(txn.returncode, {'exit': [3], 'timeout': [124]}.get(fault, [0, -number, 128 + number]), f'{fault}: {script}\n{said}')
        return txn.returncode

    def run_locally(self, folder, script):
        with lifeline() as inherited:
            subprocess.run(['sh', '-ec', script], cwd=self.path('local', folder), env={**os.environ, **GIT}, pass_fds=inherited, check=True)

    def trees(self, folder):
        return describe(f'{self.there}/{folder}'), describe(self.path('local', folder))

    def test_each_is_atomic(self):
        chance, outcomes = random.Random(OPTIONS.seed), collections.Counter()
        resting, folder = collections.deque(), None  # a folder rests after a rollback
        for number in range(OPTIONS.count):
            if not folder and resting and resting[0][0] < time.monotonic():
                folder = resting.popleft()[1]
                self.assertEqual(*self.trees(folder), 'it has changed after a rollback')
            elif not folder:
                folder = f'folder{number}'
                os.mkdir(f'{self.here}/{folder}')
                os.makedirs(self.path('local', folder))
            script = '\n'.join([f'N={10 * number}', *chance.sample(list(STEPS.values()), chance.randint(1, 3))])
            fault, = chance.choices(list(FAULTS), list(FAULTS.values()))
            code = self.transact(folder, script, fault, chance.uniform(0.02, 0.5))
            found, expected = self.trees(folder)
            if code == 0 or (code == -signal.SIGKILL and found != expected):  # it may be killed during its commit
                self.run_locally(folder, script)
                expected = describe(self.path('local', folder))
            self.assertEqual(found, expected, f'transaction {number}, {fault}, exit code {code}: {script}')
            outcomes[f'{fault} {code}'] += 1
            if code:
                resting.append((time.monotonic() + LATER_S, folder))
                folder = None
        for until, folder in resting:
            time.sleep(max(0, until - time.monotonic()))  # lint: sleep-ok nothing may happen for so long
            self.assertEqual(*self.trees(folder), 'it has changed after a rollback')
        print('faults and exit codes:', ', '.join(f'{outcome}: {count}' for outcome, count in sorted(outcomes.items())))


if __name__ == '__main__':
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--seed', type=int, default=1)
    parser.add_argument('--count', type=int, default=500, help='of transactions (default: 500)')
    OPTIONS = parser.parse_args()
    harness.main(argv=sys.argv[:1])
