#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The process of a mount is killed, paused and replaced under working programs. No call fails, and no byte or lock is lost or doubled.

PACTFS_SOAK=1 raises the counts to 200 kills, 50 pauses and 20 replacements. Further words select cases, as with unittest.
"""
import argparse
import glob
import os
import pathlib
import random
import re
import shutil
import signal
import statistics
import subprocess
import sys
import time
import unittest

import harness
import steady
from harness import site
from harness.processes import run, signal_all

POSTGRES = max(glob.glob('/usr/lib/postgresql/*/bin/pgbench'), default='').removesuffix('/pgbench')


def parse():
    soak = bool(os.environ.get('PACTFS_SOAK'))
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add('--kills', type=int, default=200 if soak else 5)
    add('--pauses', type=int, default=50 if soak else 1)
    add('--pause', type=float, default=10, metavar='S', help='the length of each (default: 10)')
    add('--together', type=int, default=5, metavar='N', help='so many mounts are paused at a time (default: 5)')
    add('--replacements', type=int, default=20 if soak else 3)
    add('--nodes', type=int, default=3 if soak else 1)
    add('--pace', type=float, default=1, help='multiplies the pauses between the steps of the programs')
    add('--contract', action='append', default=[], metavar='KEY=VALUE')
    return parser.parse_known_args()


def let_pass(seconds):
    time.sleep(seconds)  # lint: sleep-ok the length of a fault, or its random moment


class Survival(site.Case):
    def start(self, *keys, nodes=1):
        node = self.cell(max(nodes, OPTIONS.nodes))[0]
        keys = dict(key.split('=', 1) for key in (f'replicas={min(OPTIONS.nodes + 1, 3)}', *keys, *OPTIONS.contract))
        node.run('volume', 'create', 'v', *map('='.join, sorted(keys.items(), key=lambda key: key[0] != 'preset')))
        self.client = self.machine('client').join(node, role='client')
        self.other = pathlib.Path(node.mount('v'))
        self.writers, self.observers = [], []
        steady.make_sources(self.path('sources'))
        return node

    def launch(self, kind, folder, pace):
        os.makedirs(folder, exist_ok=True)
        worker = kind(pathlib.Path(folder), self.path('sources'), pace * OPTIONS.pace)
        worker.start()
        return worker

    def busy_mount(self, observers, pace=1):
        where = self.client.mount('v')
        name = os.path.basename(where)
        writers = [self.launch(kind, f'{where}/{name}/{kind.__name__}', pace) for kind in steady.WRITERS]
        self.writers += writers
        self.wait_steps({worker: 1 for worker in writers})
        self.observers += [self.launch(kind, self.other / name, pace) for kind in observers]
        return where

    def wait_steps(self, wanted):
        def reached():
            self.assertEqual([worker.name for worker in self.writers + self.observers if not worker.is_alive()], [], 'these have failed')
            return all(worker.steps.value >= steps for worker, steps in wanted.items())
        self.wait_for('the programs go on', reached)

    def wait_progress(self, *kinds):
        """Two steps: the first may have had its reply before the fault."""
        self.wait_steps({worker: worker.steps.value + 2 for worker in self.writers if isinstance(worker, kinds)})

    def stop(self, workers):
        for worker in workers:
            worker.over.set()
        for worker in workers:
            worker.join(self.patience_s)
            self.assertEqual(worker.exitcode, 0, worker.name)

    def verify(self):
        self.wait_progress(steady.Holder)
        self.stop(self.observers)
        folders = list(self.other.iterdir())
        self.assertEqual([name for folder in folders for name in steady.free_locks(folder)], [])
        self.stop(self.writers)
        for worker in self.writers:
            with self.subTest(worker.name):
                worker.verify(self.other.joinpath(*worker.folder.parts[-2:]), worker.steps.value)
        self.wait_for('the locks are free', lambda: all(steady.free_locks(folder) == list(steady.LOCKS) for folder in folders))
        print('steps:', ', '.join(f'{kind.__name__} {sum(one.steps.value for one in self.writers if type(one) is kind)}' for kind in steady.WRITERS))

    def test_kills(self):
        # A silent client keeps its locks for a multiple of `failover`, and a machine that runs other tests may be slow to start a process.
        self.start(*([] if os.environ.get('PACTFS_SOAK') else ['failover=5s']))
        self.kill_repeatedly()

    def test_kills_on_bft(self):
        owner = self.start('preset=bft', 'replicas=4', nodes=4)
        shutil.copy(f'{owner.home}/tls/owner.key', f'{self.client.home}/tls')
        self.kill_repeatedly()

    def test_kills_with_sessions(self):
        self.start('share=session', 'failover=5s')
        self.kill_repeatedly()

    def kill_repeatedly(self):
        where, waits = self.busy_mount([steady.Reader, steady.Rival]), []
        appender = next(worker for worker in self.writers if type(worker) is steady.Appender)
        for _ in range(OPTIONS.kills):
            let_pass(random.uniform(0, 0.3))
            appender.longest_s.value = 0
            self.client.crash_mount(where)
            self.wait_progress(steady.Appender)
            waits.append(appender.longest_s.value)
        self.verify()
        print(f'{len(waits)} kills; an append waited {statistics.median(waits):.2f} s (median), {max(waits):.2f} s at most')

    def test_pauses(self):
        """Nobody asks for the locks meanwhile: a silent machine would lose them rightly."""
        self.start()
        count = min(OPTIONS.together, OPTIONS.pauses)
        mounts = [self.busy_mount([steady.Reader], pace=count ** 0.5) for _ in range(count)]
        for done in range(0, OPTIONS.pauses, count):
            let_pass(random.uniform(0, 0.5))
            pids = [pid for where in mounts[:OPTIONS.pauses - done] for pid in self.client.mount_pids(where)]
            self.assertEqual(len(pids), min(count, OPTIONS.pauses - done))
            signal_all(pids, signal.SIGSTOP)
            let_pass(OPTIONS.pause)
            signal_all(pids, signal.SIGCONT)
            self.wait_progress(steady.Appender, steady.Names)
        self.verify()
        print(f'{OPTIONS.pauses} pauses of {OPTIONS.pause:g} s')

    def postgres(self, program, *words):
        return ['setpriv', '--reuid=nobody', '--regid=nogroup', '--clear-groups', 'env', '-C', '/', f'PGHOST={self.path("socket")}',
                'PGDATABASE=postgres', 'PGCTLTIMEOUT=600', 'LC_ALL=C', f'{POSTGRES}/{program}', *words]

    def pg(self, *words):
        return run(*self.postgres(*words), timeout=900)

    def serve_database(self, mount):
        self.pg('pg_ctl', 'start', '-D', f'{mount}/data', '-l', self.path('socket', 'postgres.log'),
                '-o', f'-k {self.path("socket")} -c listen_addresses= -c shared_buffers=2MB')

    def commits(self):
        return int(self.pg('psql', '-Atc', 'select count(*) from pgbench_history'))

    def replace(self, where, number):
        os.mkdir(self.path(f'version-{number}'))
        self.client.program = shutil.copy(self.program, self.path(f'version-{number}', 'pactfs'))
        self.client.hand_over(where)
        self.assertEqual([os.readlink(f'/proc/{pid}/exe') for pid in self.client.mount_pids(where)], [self.client.program])

    @unittest.skipUnless(POSTGRES, 'PostgreSQL is not installed')
    def test_replacements_under_postgresql(self):
        self.start()
        where = self.client.mount('v')
        os.chmod(self.top, 0o755)
        run('install', '-d', '-o', 'nobody', '-m', '700', f'{where}/data', self.path('socket'))
        self.pg('initdb', '--data-checksums', '--no-sync', '--wal-segsize=1', f'{where}/data')
        self.serve_database(where)
        self.pg('pgbench', '--initialize', '--quiet')
        bench = subprocess.Popen(self.postgres('pgbench', '--client=4', f'--rate={100 / OPTIONS.pace}', '--time=86400', '--no-vacuum'),
                                 stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        for number in range(OPTIONS.replacements + 1):
            if number:
                self.replace(where, number)
            wanted = self.commits() + 20
            self.wait_for('pgbench goes on', lambda: bench.poll() is not None or self.commits() >= wanted)
        bench.send_signal(signal.SIGALRM)  # its time is up
        said = bench.communicate(timeout=self.patience_s)[0]
        self.assertEqual(bench.returncode, 0, said)
        self.pg('pg_ctl', 'stop', '-D', f'{where}/data')
        self.pg('pg_checksums', f'{self.other}/data')
        self.serve_database(self.other)
        self.assertEqual(self.commits(), int(re.search(r'actually processed: (\d+)', said)[1]))
        self.assertEqual(self.pg('psql', '-Atc', 'select sum(abalance) - (select sum(delta) from pgbench_history) from pgbench_accounts'), '0\n')
        self.assertNotRegex(site.read(self.path('socket', 'postgres.log')).decode(), r'(WARNING|ERROR|PANIC):(?!  canceling autovacuum)|could not')
        print(f'{OPTIONS.replacements} replacements, {self.commits()} transactions')
        self.pg('pg_ctl', 'stop', '-D', f'{self.other}/data')


if __name__ == '__main__':
    OPTIONS, cases = parse()
    harness.main(argv=[sys.argv[0], *cases])
