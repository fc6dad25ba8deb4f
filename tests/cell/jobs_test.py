#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""pactfs run and pactfs job, with real workers in bubblewrap: the guide, the sandbox, moves, and workers and primaries that are killed."""
import concurrent.futures
import contextlib
import json
import os
import random
import re
import shutil
import signal
import subprocess
import unittest

from harness import cell
from harness.cell import PACTFS, Mounting
from harness.manual import steps

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
SOAK = int(os.environ.get('PACTFS_SOAK') or 0)
ANNA, BEN = 54301, 54302  # users that no machine is likely to have
JOB_ID = re.compile(r'\b[0-9a-f]{16}\b')
# A chain of hashes, of which it prints each link. It pauses at link $1 until it is moved, or until the file $2 exists.
CHAIN = r'''
trap 'stop=1' USR1
n=0 link=seed
[ -e $PACTFS_OUT/state ] && read n link <$PACTFS_OUT/state && rm $PACTFS_OUT/state && set -- -1
while [ $n -lt 12 ]; do
    while [ $n = $1 ] && [ -z "$stop" ] && [ ! -e "$2" ]; do sleep 0.02; done
    [ "$stop" ] && echo $n $link >$PACTFS_OUT/state && exit 85
    link=$(echo $link | cksum | cut -d' ' -f1) n=$((n + 1))
    echo $n $link; echo $link >&2; echo $link >>$PACTFS_OUT/links
done
exit 7
'''


def read(path):
    with open(path, encoding='utf-8') as file:
        return file.read()


def write(path, text, owner=0, mode=0o644):
    with open(path, 'w', encoding='utf-8') as file:
        file.write(text)
    os.chown(path, owner, owner)
    os.chmod(path, mode)


def as_user(user):
    return {'user': user, 'group': user, 'extra_groups': []} if user else {}


@unittest.skipUnless(shutil.which('bwrap'), 'needs bubblewrap')
class Case(Mounting):
    """Two machines with a mount each; more nodes if the test says so."""
    node_count, names = 2, ('alpha', 'beta', 'gamma')

    def setUp(self):
        super().setUp()
        os.chmod(self.top, 0o755)
        self.program = shutil.copy(PACTFS, self.top)  # where other users can run it
        self.workers = []
        self.addCleanup(self.end_workers)
        self.first(self.names[0])
        for name in self.names[1:self.node_count]:
            self.join(name)
        self.wait_for('all nodes run', lambda: all(self.alive(node) == self.node_count for node in self.nodes))
        self.volume('v', 'grace = 1s\n' + ('failover = 500ms\n' if self.node_count == 3 else 'least = 1\n'), replicas=self.node_count)
        self.sides = [self.mount(node, name=f'home-{node.name}/work') for node in self.nodes[:2]]
        self.work = self.sides[0].where
        self.queue = f'{self.work}/queue'

    def end_workers(self):
        for worker in self.workers:
            worker.kill()
            worker.wait()
        result = self._outcome.result
        if any(getattr(case, 'test_case', case) is self for case, _ in result.failures + result.errors):
            for worker in self.workers:
                print(read(worker.log)[-2000:])

    def start(self, words, **options):
        log = f'{self.top}/worker{len(self.workers)}.log'
        with open(log, 'w', encoding='utf-8') as file:
            worker = subprocess.Popen(words, stdin=subprocess.DEVNULL, stderr=file, **options)
        worker.log = log
        self.workers.append(worker)
        self.wait_for('the worker serves', lambda: ' serves ' in read(log) or worker.poll() is not None)
        self.assertIsNone(worker.poll(), read(log))
        worker.name = re.search(r'worker (\S+) serves', read(log))[1]
        return worker

    def worker(self, side, *words, user=0, env=None):
        return self.start([self.program, 'job', 'serve', f'{self.sides[side].where}/queue', *words],
                          env={**os.environ, 'TMPDIR': self.top, **(env or {})}, **as_user(user))

    def pactfs(self, *words, code=0, user=0, cwd='/'):
        done = subprocess.run([self.program, *words], capture_output=True, text=True, timeout=cell.PATIENCE_S, check=False, cwd=cwd,
                              **as_user(user))
        if code is not None:
            self.assertEqual(done.returncode, code, done)
        return done

    def shell(self, script, *words, **options):
        return self.pactfs('run', self.queue, *words, '--', 'sh', '-c', script, **options)

    def submit(self, script, *words, **options):
        return self.shell(script, '--detach', *words, **options).stdout.strip()

    def jobs(self, verb, *words, **options):
        return self.pactfs('job', verb, self.queue, *words, **options)

    def listed(self, verb='list', *words, **options):
        return json.loads(self.jobs(verb, '--json', *words, **options).stdout)

    def job(self, job):
        return self.listed('show', job)['jobs'][0]

    def printed(self, job, text):
        self.wait_for(f'{job} prints {text}', lambda: text in self.jobs('log', job, code=None).stdout)


class Use(Case):
    def test_guide(self):
        """Each command succeeds, and prints what the page shows, but for IDs, times and homes."""
        ids = {}

        def plain(lines):
            return [re.sub(r'(alpha|beta)\.[0-9a-f]{5}|/\S*/work/', '', JOB_ID.sub('ID', line)) for line in lines]
        for machine, command, expected in steps(read(f'{TOP}/docs/advanced/jobs.md')):
            home = f'{self.top}/home-{machine}'
            options = {'cwd': home, 'env': {**os.environ, 'HOME': home, 'PACTFS_HOME': f'{self.top}/{machine}', 'TMPDIR': self.top,
                                            'PATH': f'{self.top}:{os.environ["PATH"]}'}}
            command = JOB_ID.sub(lambda shown: ids[shown[0]], command)
            if command.endswith(' &'):
                self.start(['bash', '-c', 'exec ' + command[:-2]], **options)
                continue
            if command == 'cat starts.sh':
                write(f'{home}/starts.sh', '\n'.join(expected) + '\n')
            if 'job move' in command:
                self.printed(JOB_ID.search(command)[0], 'start 1')
            done = subprocess.run(['bash', '-c', command], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False,
                                  timeout=cell.PATIENCE_S, **options)
            self.assertEqual((done.returncode, plain(done.stdout.splitlines())), (0, plain(expected)), command)
            ids.update(zip(JOB_ID.findall('\n'.join(expected)), JOB_ID.findall(done.stdout)))
        self.assertEqual(len(ids), 5)

    def test_commands(self):
        self.assertIn('no queue', self.shell('true', code=1).stderr)
        self.assertIn('not in a mounted volume', self.pactfs('job', 'serve', self.top, code=1).stderr)
        self.assertIn('bubblewrap', subprocess.run([self.program, 'job', 'serve', self.queue], env={'PATH': '/nowhere', 'TMPDIR': self.top},
                                                   capture_output=True, text=True, check=False, timeout=cell.PATIENCE_S).stderr)
        workers = [self.worker(0), self.worker(1)]
        for check in self.check_bindings, self.check_places, self.check_refusals, self.check_cancel, self.check_damage, self.check_volumes:
            with self.subTest(check.__name__):
                check()
        status = json.loads(self.pactfs('status', '--json', self.nodes[0].home).stdout)
        self.assertEqual([(one['worker'], one['queue']) for one in status['workers']], [(workers[0].name, self.queue)])
        self.wait_for('the dashboard is told', lambda: [[one['worker'] for one in node.get('workers', [])] for node in self.good(
            self.nodes[0], 'overview')['nodes']] == [[worker.name] for worker in workers])
        for worker in workers:
            worker.terminate()
            self.assertEqual(worker.wait(cell.PATIENCE_S), 0)
        self.assertEqual(self.listed()['workers'], [])
        self.assertNotIn('worker ', self.pactfs('status', self.nodes[0].home).stdout)
        self.assertEqual(os.listdir(f'{self.top}/pactfs-jobs-0'), [])

    def check_bindings(self):
        odd = 'a b\n\\n"ü'
        os.makedirs(f'{self.top}/tree/deep')
        write(f'{self.top}/tree/deep/run', '#!/bin/sh\nprintf %s "$A$1"; echo wrong >/dev/stderr; exit 9', mode=0o755)
        done = self.pactfs('run', self.queue, '--on', 'BETA', '--with', f'{self.top}/tree/', '--env', f'A={odd}', '--', 'tree/deep/run', odd, code=9)
        self.assertEqual((done.stdout, done.stderr), (odd * 2, 'wrong\n'))
        self.assertEqual(self.shell('pwd; echo made >made', '--on', 'beta', cwd=self.work).stdout, self.work + '\n')
        self.assertEqual(read(f'{self.work}/made'), 'made\n')
        self.assertEqual(self.shell('seq 300000').stdout, ''.join(f'{n + 1}\n' for n in range(300000)))
        self.shell('kill -9 $$', code=137)
        self.shell('exit 85', code=85)
        self.assertIn('no-such-program', self.pactfs('run', self.queue, '--', 'no-such-program', code=127).stderr)

    def check_places(self):
        for node in self.nodes:
            self.move('v', node.number)
            self.wait_for('the workers know', lambda node=node: self.near() == [node.name])
            self.assertEqual(json.loads(self.shell('true', '--near', self.work, '--json').stdout)['node'], node.name)

    def near(self):
        job = self.submit('true', '--near', self.work, '--needs', 'never')
        why = self.job(job)['why']
        self.jobs('cancel', job)
        return [one['worker'].split('.')[0] for one in why if '--near' not in one['reason']]

    def check_refusals(self):
        before = len(self.listed()['jobs'])
        for words, code, says in ((['--with', '/no/such'], 1, '/no/such'), (['--with', self.work], 1, 'into itself'),
                                  (['--near', '/usr'], 1, 'in none'), (['--needs', '=='], 2, 'refused'), (['--checkpoint', 'KILL'], 2, 'USR1'),
                                  (['--env', 'NOT_SET_HERE'], 1, 'not set'), (['--slots', '2'], 2, '--slots')):
            self.assertIn(says, self.shell('true', *words, code=code).stderr)
        self.assertIn('two dashes', self.pactfs('run', self.queue, 'echo', code=2).stderr)
        self.assertIn('no job', self.jobs('log', '../workers', code=1).stderr)
        self.assertIn('QUEUE JOB', self.jobs('cancel', code=2).stderr)
        self.assertEqual((len(self.listed()['jobs']), os.listdir(f'{self.queue}/new')), (before, []))

    def check_cancel(self):
        job = self.submit(f'exec 9>{self.work}/held; flock 9; echo runs; sleep 1000')
        self.printed(job, 'runs')
        self.assertIn('without --checkpoint', self.jobs('move', job, code=1).stderr)
        self.assertIn('has not ended', self.jobs('delete', job, code=1).stderr)
        self.assertIn('would cancel', self.jobs('cancel', job, '--dry-run').stdout)
        self.jobs('cancel', job)
        self.assertIn('cancelled', self.jobs('wait', job, code=125).stderr)
        subprocess.run(['flock', f'{self.work}/held', 'true'], timeout=cell.PATIENCE_S, check=True)  # its processes are gone
        self.assertIn('would remove 1 job', self.jobs('delete', job, '--dry-run').stdout)
        self.assertRegex(self.jobs('delete', code=1).stderr, r'deletes \d+ ended job.*add --yes')
        self.assertIn('has ended', self.jobs('cancel', job, code=1).stderr)
        with subprocess.Popen([self.program, 'run', self.queue, '--on', 'nowhere', '--', 'true'], stderr=subprocess.PIPE, text=True) as run:
            job = JOB_ID.search(run.stderr.readline())[0]  # it says why it waits
            run.terminate()
            self.assertIn("is not on the machine 'nowhere'", run.stderr.read())
        self.assertEqual((run.returncode, self.job(job)['state']), (143, 'cancelled'))

    def check_damage(self):
        for change, says in ((lambda text: 'nonsense', 'damaged'), (lambda text: text.replace(self.work, '/etc/x'), 'overlaps')):
            job = self.submit('true', '--on', 'nowhere')
            path = f'{self.queue}/waiting/{job}/job'
            write(path + '.new', change(read(path)), mode=0o600)
            os.rename(path + '.new', path)
            self.assertIn(says, self.jobs('wait', job, code=125).stderr)

    def check_volumes(self):
        self.volume('data', 'least = 1\n', replicas=2)
        data = self.mount(self.nodes[0], 'data', 'data').where
        write(f'{data}/file', 'found')
        self.assertEqual(self.shell(f'cat {data}/file').stdout, 'found')
        self.assertEqual(self.shell(f'ls {self.top}').stdout, 'home-alpha\n')

    def test_sandbox(self):
        shown, home = f'{self.top}/shown', f'{self.top}/shown/home'
        os.makedirs(home)
        write(f'{shown}/public', 'public')
        write(f'{home}/secret', 'secret')
        write(f'{self.work}/annas', 'annas', ANNA, 0o600)
        write(f'{self.work}/bens', 'bens', BEN, 0o600)
        root_worker = self.worker(0, '--allow', f'{ANNA},root', '--bind', shown, '--bind', self.nodes[0].home, env={'HOME': home, 'SECRET': 'x'})
        self.assertTrue(os.listdir(f'{self.nodes[0].home}/tls'))
        bens_job = self.submit('echo private', user=BEN)
        for user in ANNA, 0:
            self.check_confined(user, [f'{home}/secret', f'{self.nodes[0].home}/cell.json', f'{self.work}/bens', f'{self.queue}/waiting/{bens_job}/job'])
            self.assertEqual(self.shell(f'cat {shown}/public; echo x >{shown}/new || ls {self.nodes[0].home}', user=user).stdout, 'public')
        self.assertEqual(self.shell(f'cat {self.work}/annas', user=ANNA).stdout, 'annas')
        self.assertEqual(self.shell('ls /etc/shadow', code=2).stdout, '')
        self.assertIn('--allow', self.jobs('show', bens_job, '--why').stdout)
        self.assertEqual([(job['state'], job['command']) for job in self.listed(user=ANNA)['jobs'] if job['uid'] == BEN], [('private', [])])
        self.assertIn('another user', self.jobs('cancel', bens_job, user=ANNA, code=1).stderr)
        self.assertIn('needs root', self.pactfs('job', 'serve', self.queue, '--allow', str(ANNA), user=BEN, code=2).stderr)
        root_worker.terminate()
        if subprocess.run(['unshare', '--user', 'true'], check=False, **as_user(BEN)).returncode:
            return  # only root can make a sandbox here
        bens_home = f'{self.top}/ben'
        os.mkdir(bens_home)
        os.chown(bens_home, BEN, BEN)
        write(f'{bens_home}/secret', 'secret', BEN)
        self.worker(1, user=BEN, env={'HOME': bens_home, 'TMPDIR': bens_home, 'SECRET': 'x'})
        self.assertEqual(self.jobs('wait', bens_job, user=BEN).stdout, 'private\n')
        self.check_confined(BEN, [f'{bens_home}/secret', f'{self.work}/annas'])

    def check_confined(self, user, paths):
        self.assertTrue(all(map(read, paths)))
        done = self.shell(f'cat {" ".join(paths)}; id -u; echo "$SECRET"; grep -c : /proc/net/dev; ls /proc/self/fd | wc -l; ls /proc/1/fd/3/; '
                          'grep "^Cap[PE]" /proc/self/status | cut -f2', user=user)
        self.assertEqual(done.stdout.split('\n'), [str(user), '', '1', '4', '0' * 16, '0' * 16, ''])
        self.assertEqual(done.stderr.count('cat: '), len(paths))

    def chain(self, pause, release='/nowhere'):
        return self.pactfs('run', self.queue, '--checkpoint', 'sigusr1', '--detach', '--', 'sh', '-c', CHAIN, 'chain', str(pause), release).stdout.strip()

    def outcome(self, job):
        done = self.jobs('wait', job, code=7)
        result = self.job(job)['result']
        return done.stdout, read(f'{result}/stderr'), os.listdir(f'{result}/out'), read(f'{result}/out/links')

    def test_moves(self):
        busy = f'{self.top}/busy'
        desktop = self.worker(0, '--busy-if', f'test -e {busy}')
        unmoved = self.outcome(self.chain(-1))
        self.assertEqual(len(unmoved[0].splitlines()), 12)
        job = self.chain(3, f'{self.work}/release')
        self.printed(job, '\n3 ')
        self.assertIn('no other worker', self.jobs('move', job, code=1).stderr)
        write(f'{self.work}/release', '')
        self.assertEqual(self.outcome(job), unmoved)

        # The machine's user is back.
        job = self.chain(5)
        self.printed(job, '\n5 ')
        other = self.worker(1)
        write(busy, '')
        self.assertEqual(self.outcome(job), unmoved)
        self.assertEqual((self.job(job)['worker'], self.job(job)['moves']), (other.name, 1))
        os.unlink(busy)
        self.wait_for('it is idle again', lambda: not any(worker['paused'] for worker in self.listed()['workers']))

        for number in range(20 if SOAK else 3):
            job = self.chain(2 + number % 10)
            self.printed(job, f'\n{2 + number % 10} ')
            before = self.job(job)['node']
            self.jobs('move', job)
            self.assertEqual(self.outcome(job), unmoved)
            self.assertEqual((self.job(job)['moves'], self.job(job)['node'] == before), (1, False))

        # A worker that is asked to end saves its job.
        job = self.chain(4)
        self.printed(job, '\n4 ')
        (desktop if self.job(job)['node'] == 'alpha' else other).terminate()
        self.assertEqual(self.outcome(job), unmoved)
        self.assertEqual(self.job(job)['lost_attempts'], 0)


class Faults(Case):
    node_count = 3

    def test_lost_attempts(self):
        """J3: a worker whose mount was silent cannot publish. J5: the third loss is the last."""
        silent = self.worker(1)
        job = self.submit(f'echo runs; until [ -e {self.work}/go ]; do sleep 0.02; done; cat /proc/sys/kernel/random/uuid')
        self.printed(job, 'runs')
        worker = self.worker(0, '--lost-after', '1s')
        self.sides[1].process.send_signal(signal.SIGSTOP)
        try:
            self.mount(self.nodes[2], name='another')  # the worker looks at the machine's mounts again, and not at the silent one
            self.wait_for('the other takes it', lambda: self.job(job).get('worker') == worker.name)
            write(f'{self.work}/go', '')
            output = self.jobs('wait', job).stdout
        finally:
            self.sides[1].process.send_signal(signal.SIGCONT)
        self.wait_for('the first gives up', lambda: re.search(f'{job}: (ended|lost|exit)', read(silent.log)))
        self.assertNotIn('exit code', read(silent.log))
        self.assertEqual((self.jobs('wait', job).stdout, self.job(job)['lost_attempts']), (output, 1))
        silent.kill()

        job = self.submit('echo runs; sleep 1000')
        for _ in range(3):
            self.wait_for('it runs', lambda: self.job(job).get('worker') == worker.name)
            worker.kill()
            worker = self.worker(0)
        self.assertIn('3 attempts were lost', self.jobs('wait', job, code=125).stderr)

    def test_a_lost_attempt_cannot_store_to_a_mapping(self):
        silent = self.worker(1)
        write(f'{self.work}/file', 'one')
        write(f'{self.work}/job.py', f'''if True:
            import mmap, os, signal
            os.chdir('{self.work}')
            again = os.path.exists('again')
            with open('file', 'r+b') as file, mmap.mmap(file.fileno(), 3) as memory:
                memory[:] = b'new' if again else b'old'
                print('stored', flush=True)
                memory.flush() if again else signal.pause()''')
        job = self.submit(f'exec /usr/bin/python3 {self.work}/job.py')
        self.printed(job, 'stored')
        write(f'{self.work}/again', '')
        self.worker(0, '--lost-after', '1s')
        self.sides[1].process.send_signal(signal.SIGSTOP)
        try:
            self.jobs('wait', job)
        finally:
            self.sides[1].process.send_signal(signal.SIGCONT)
        self.wait_for('the first gives up', lambda: re.search(f'{job}: (ended|lost|exit)', read(silent.log)))
        self.assertEqual([read(f'{side.where}/file') for side in reversed(self.sides)], ['new', 'new'])

    def test_output_that_does_not_fit(self):
        self.good(self.nodes[0], 'volume-create', name='small', contract='preset = strong\nsize = 64M\n')
        small = self.mount(self.nodes[0], volume='small', name='small').where
        self.queue = f'{small}/queue'
        self.start([self.program, 'job', 'serve', self.queue], env={**os.environ, 'TMPDIR': self.top})
        self.assertIn('its output cannot be stored: No space left', self.shell('head -c 70M /dev/zero', code=125).stderr)
        self.assertEqual(len(self.shell('head -c 1M /dev/zero').stdout), 1 << 20)

    def kill_primary(self):
        self.wait_for('all replicas and the registry are there', lambda: len(self.members('v')) == 3 and
                      len(self.good(self.nodes[0], 'status')['registry']['members']) == 3)
        number = self.good(self.nodes[0], 'volume-show', volume='v')['view']['primary']
        primary = next(node for node in self.nodes if node.number == number)
        primary.end(signal.SIGKILL)
        write(f'{self.work}/failover', str(number))
        subprocess.run(['sync', f'{self.work}/failover'], check=True)
        primary.start()

    def test_kills(self):
        """Each attempt prints a token of its own. A submitter gets one, and it is that of the job's only result."""
        count, chance = 200 * SOAK or 60, random.Random()
        workers = [self.worker(side, '--slots', '2') for side in (0, 1, 0)]
        kills = {'worker': 0, 'primary': 0}

        def run(number):
            return self.shell(f'sleep 0.{number % 3}; echo {number} $PACTFS_JOB $(cat /proc/sys/kernel/random/uuid)', '--buffer', code=None)
        with concurrent.futures.ThreadPoolExecutor(12) as pool, contextlib.ExitStack() as ending:
            ending.callback(pool.shutdown, wait=False, cancel_futures=True)
            runs = [pool.submit(run, number) for number in range(count)]
            for place in sorted(chance.sample(range(count - 12), count // 12)):
                runs[place].result()
                victim = chance.randrange(len(workers))
                workers[victim].kill()
                workers[victim] = self.worker(victim % 2, '--slots', '2')
                if kills['worker'] % 8 == 0:
                    self.kill_primary()
                    kills['primary'] += 1
                kills['worker'] += 1
            done = [one.result() for one in runs]
        jobs = {job['job']: job for job in self.listed()['jobs']}
        self.assertEqual(len(jobs), count)
        published = JOB_ID.findall(''.join(line for worker in self.workers for line in read(worker.log).splitlines() if 'exit code' in line))
        self.assertEqual(len(published), len(set(published)))
        for number, one in enumerate(done):
            if one.returncode == 125:
                self.assertEqual(jobs.pop(JOB_ID.search(one.stderr)[0])['lost_attempts'], 3, one)
                continue
            self.assertEqual((one.returncode, len(one.stdout.split()), one.stdout.split()[:1]), (0, 3, [str(number)]), one)
            job = jobs[one.stdout.split()[1]]
            self.assertEqual(read(f'{job["result"].replace(self.work, self.sides[1].where)}/stdout'), one.stdout)
        print(f'{count} jobs, {count - len(jobs)} failed, {sum(job["lost_attempts"] for job in jobs.values())} lost attempts; killed: {kills}')
        self.assertGreater(len(jobs), count * 0.9)


if __name__ == '__main__':
    cell.main()
