#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A standby behind a link of 50 ms and 10 Mbit/s. Needs root, PostgreSQL and PACTFS.

Losses kills the source under pgbench and git, ROUNDS times (default 20), in every third round during a state transfer. The cells then swap
their roles. Costs prints the lag, the source's speed and the bytes of a failback, and checks that the source's disk does not fill
and that a planned promotion outlasts a backlog.
"""
import glob
import os
import pathlib
import random
import statistics
import subprocess
import sys
import time

TOP = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(TOP / 'tests'), str(TOP / 'tests/cell'), str(TOP / 'bench')]

import distance  # noqa: E402
import harness  # noqa: E402
from harness import site  # noqa: E402
from harness.processes import family_of, kill_all, run, text_of, until  # noqa: E402
from standby_test import Sites  # noqa: E402

MIB = 1 << 20
COMMITS = '''while :; do head -c 3000 /dev/urandom >file$((RANDOM % 20)); git add .; git -c user.name=a -c user.email=a@localhost commit -qm more
sync .; echo "$(git rev-parse HEAD) $(date +%s.%N)" >>"$0"; sleep 0.1; done'''


class Distant(Sites):
    def setUp(self):
        super().setUp()
        run('mount', '-t', 'tmpfs', 'run', '/run')
        run('ip', 'address', 'replace', distance.systems.ADDRESS, 'dev', 'lo')
        self.link = distance.Link()
        self.link.round_trip_ms = 0
        far = pathlib.Path(self.path('far'))
        far.write_text(f'#!/bin/sh\nexec {" ".join(distance.AT_CLIENTS)} {self.program} "$@"\n')
        far.chmod(0o755)
        self.source = self.new_site('lab', distance.systems.ADDRESS, disk='1g')
        self.standby = self.new_site('cloud', distance.CLIENTS, str(far), disk='1g')
        self.source[0].create('work', 'replicas=2')
        self.where = self.source[0].mount('work')

    def slow_link(self, slow):
        self.link.round_trip_ms = 50 if slow else 0
        for inside, device in ([], 'near'), (distance.AT_CLIENTS, 'far'):
            run(*inside, 'tc', 'qdisc', 'replace', 'dev', device, 'root', 'tbf', 'rate', '10mbit' if slow else '5gbit', 'burst', '70k', 'limit', '400k')

    def create(self):
        self.source[0].run('standby', 'create', 'work', '--to', self.code(self.standby))

    def churn(self, mebibytes):
        for _ in range(mebibytes // 4):
            site.write(f'{self.where}/churn', os.urandom(4 * MIB))

    def promote(self):
        self.source, self.standby = self.standby, self.source
        self.source[0].run('standby', 'promote', 'work', '--force', '--yes')
        self.where = self.source[0].mount('work')

    def postgres(self, program, *words):
        return ['setpriv', '--reuid=nobody', '--regid=nogroup', '--clear-groups', 'env', '-C', '/', f'PGHOST={self.path("socket")}',
                'PGDATABASE=postgres', 'LC_ALL=C', max(glob.glob(f'/usr/lib/postgresql/*/bin/{program}')), *words]

    def pg(self, *words):
        return run(*self.postgres(*words), timeout=600)

    def start_database(self):
        for stale in f'{self.where}/db/postmaster.pid', self.path('socket', '.s.PGSQL.5432.lock'):
            pathlib.Path(stale).unlink(missing_ok=True)
        self.pg('pg_ctl', 'start', '-t', '600', '-D', f'{self.where}/db', '-l', self.path('socket', 'log'), '-o',
                f'-k {self.path("socket")} -c listen_addresses= -c max_wal_size=8MB -c min_wal_size=2MB -c recovery_init_sync_method=syncfs')
        self.database = int(text_of(f'{self.where}/db/postmaster.pid').split()[0])

    def make_database(self):
        os.chmod(self.top, 0o755)
        run('install', '-d', '-o', 'nobody', '-m', '700', f'{self.where}/db', self.path('socket'))
        self.pg('initdb', '--data-checksums', '--no-sync', '--wal-segsize=1', f'{self.where}/db')
        self.start_database()
        self.addCleanup(lambda: kill_all(family_of(self.database)))
        self.pg('pgbench', '--initialize', '--quiet')


class Losses(Distant):
    def fall_behind(self):
        """Returns when a replica of the standby has begun a state transfer."""
        def transfers():
            return sum(node.log().count('state transfer: comparing') for node in self.standby)
        self.kill(*self.standby)
        before = transfers()
        self.churn(160)
        self.up(*self.standby)
        until('a state transfer', lambda: transfers() > before)

    def lose_source(self, number, chance):
        """Returns the time that the standby has shown, and the file with the commits of git."""
        log, quiet = self.path(f'commits-{number}'), {'stdout': subprocess.DEVNULL, 'stderr': subprocess.DEVNULL}
        self.slow_link(True)
        loads = [subprocess.Popen(self.postgres('pgbench', '-n', '-c2', f'--rate={chance.choice([10, 20, 200])}', '-T9999'), **quiet),
                 subprocess.Popen(['bash', '-ec', COMMITS, log], cwd=f'{self.where}/git', **quiet)]
        until('a commit', lambda: text_of(log))
        self.await_current(self.standby)
        earlier = self.state(self.standby)
        if number % 3 == 0:
            self.fall_behind()
        time.sleep(chance.uniform(0, 3))  # lint: sleep-ok: the random moment
        states = [self.state([node]) for node in self.standby + self.source]
        self.assertEqual([load.poll() for load in loads], [None, None])
        self.kill(*self.source)
        self.source[0].kill_mount(self.where)
        kill_all([pid for parent in (self.database, *(load.pid for load in loads)) for pid in family_of(parent)])
        for load in loads:
            load.wait()
        print(f'{number}: {states[0]["text"]} | {states[1]["text"]}', flush=True)
        return max(state.get('as_of', 0) for state in [earlier, *states]), log

    def check(self, shown, log):
        git = ['git', '-C', f'{self.where}/git']
        promised = {line.split()[0] for line in text_of(log).splitlines() if float(line.split()[-1]) < shown}
        self.assertTrue(promised)
        self.assertLessEqual(promised, set(run(*git, 'rev-list', 'HEAD').split()))
        run(*git, 'fsck', '--full')
        run('find', f'{self.where}/git', '-name', '*.lock', '-delete')
        self.start_database()
        self.pg('pg_amcheck', '--install-missing', '--heapallindexed')
        self.assertEqual(self.pg('psql', '-Atc', 'select sum(abalance) - (select coalesce(sum(delta), 0) from pgbench_history) from pgbench_accounts'), '0\n')

    def test_losses(self):
        self.make_database()
        run('git', 'init', '-q', f'{self.where}/git')
        run('git', '-C', f'{self.where}/git', 'config', 'core.fsync', 'all')
        self.create()
        for number in range(1, int(os.environ.get('ROUNDS', 20)) + 1):
            shown, log = self.lose_source(number, random.Random(number))
            self.promote()
            self.check(shown, log)
            self.slow_link(False)
            self.up(*self.standby)
            self.source[0].run('standby', 'rejoin', 'work')
            for node in self.machines:
                for entry in glob.glob(f'{node.home}/quarantine/*'):
                    node.run('quarantine', 'delete', os.path.basename(entry), '--yes')


class Costs(Distant):
    def speed(self):
        return statistics.median(float(self.pg('pgbench', '-n', '-c4', '-T3').split('tps = ')[1].split()[0]) for _ in range(3))

    def lag(self):
        with subprocess.Popen(self.postgres('pgbench', '-n', '--rate=10', '-T6'), stdout=subprocess.DEVNULL) as load:
            ages = []
            while load.poll() is None:
                ages.append(self.state(self.standby)['age_s'])
                time.sleep(0.1)  # lint: sleep-ok: between two samples
        return f'median {statistics.median(ages):.2f} s, at most {max(ages):.2f} s'

    def link_bytes(self):
        counts = text_of('/proc/self/net/dev').split('near:')[1].split()
        return int(counts[0]) + int(counts[8])

    def failback(self, size):
        """The share of the volume that crosses the link, after 1 % was overwritten at random; a twentieth of that in the old cell."""
        def overwrite(share):
            with open(f'{self.where}/bulk', 'r+b', buffering=0) as file:
                for _ in range(int(size * share) // 8192):
                    os.pwrite(file.fileno(), os.urandom(8192), random.randrange(size // 8192) * 8192)
                os.fsync(file.fileno())
        run('rm', '-r', f'{self.where}/db', f'{self.where}/churn')
        site.write(f'{self.where}/bulk', os.urandom(size))
        for node in self.source:
            self.assertNotRegex(node.log(), 'removing node|disk is full')
        self.await_current(self.standby)
        self.kill(*self.standby)
        overwrite(0.0005)
        self.source[0].umount(self.where)
        self.kill(*self.source)
        self.up(*self.standby)
        self.promote()
        overwrite(0.0095)
        before = self.link_bytes()
        self.up(*self.standby)
        self.source[0].run('standby', 'rejoin', 'work')
        return (self.link_bytes() - before) / size

    def test_costs(self):
        self.make_database()
        alone = self.speed()
        self.create()
        self.slow_link(True)
        print('lag at 10 transactions a second:', self.lag())
        print(f'pgbench: {alone:.0f} transactions a second alone, {self.speed():.0f} with a standby', flush=True)
        self.pg('pg_ctl', 'stop', '-D', f'{self.where}/db')
        self.churn(1500)  # more than its disks hold
        self.slow_link(False)
        print(f'failback of two replicas: {self.failback(100 * MIB):.1%} of the volume', flush=True)
        self.slow_link(True)
        site.write(f'{self.where}/backlog', os.urandom(10 * MIB))
        self.standby[0].run('standby', 'promote', 'work')


if __name__ == '__main__':
    harness.main()
