#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""pactfs volume clients and pactfs volume locks."""
import contextlib
import fcntl
import json
import os
import signal
import subprocess

from harness import case, cell, dashboard
from harness.processes import PACTFS, PATIENCE_S, run

HOLDER = '''
import fcntl, os, sys
whole, ranges = open('a/b/whole', 'wb+'), open('ranges', 'wb+')
os.fsync(whole.fileno())
fcntl.flock(whole, fcntl.LOCK_EX)
fcntl.lockf(ranges, fcntl.LOCK_SH, 10, 5)
fcntl.lockf(ranges, fcntl.LOCK_EX, 0, 100)
sys.stdin.read()
'''


class Usage(cell.Mounting):
    def pactfs(self, *words, home=None, code=0):
        done = subprocess.run([PACTFS, *words, '--home', home or self.nodes[0].home], capture_output=True, text=True, timeout=PATIENCE_S, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def listed(self, what, volume='v'):
        return json.loads(self.pactfs('volume', what, volume, '--json'))[what]

    def locks(self, volume='v'):
        return [(row.get('path'), row['kind'], row.get('exclusive'), row.get('start'), row.get('end'), row.get('waiting'), row.get('machine'))
                for row in self.listed('locks', volume)]

    def client(self, name, *options):
        machine = cell.Node(self.top, name)
        code = next(word for word in self.pactfs('invite', '--client', *options).split() if word.startswith('PF0'))
        run(PACTFS, 'join', code, machine.home, '--name', name)
        return machine

    def test_each_engine_lists_clients_and_locks(self):
        self.cell_of(4)
        for preset in 'strong', 'mirror', 'edge', 'bft':
            with self.subTest(preset), contextlib.ExitStack() as stack:
                self.pactfs('volume', 'create', preset, '--contract', preset)
                where = self.mount(self.nodes[0], preset, preset).where
                os.makedirs(f'{where}/a/b')
                stack.enter_context(subprocess.Popen(['python3', '-c', HOLDER], cwd=where, stdin=subprocess.PIPE))
                expected = [('/a/b/whole', 'flock', True, 0, None, False, 'a'), ('/ranges', 'fcntl', False, 5, 14, False, 'a'),
                            ('/ranges', 'fcntl', True, 100, None, False, 'a')]
                self.wait_for(f'the locks on {preset} are listed', lambda: self.locks(preset) == expected)
                self.assertEqual([(row['machine'], row['mount_point'], row['state']) for row in self.listed('clients', preset)], [('a', where, 'active')])
                self.wait_for('a holder of locks is idle', lambda: self.listed('clients', preset)[0]['idle_ms'] >= 1200)
                self.assertEqual('stateless' in self.pactfs('volume', 'clients', preset), preset in ('edge', 'bft'))

    def test_waiters_delegations_and_absent_holders(self):
        self.cell_of(3)
        self.volume('v', 'grace = 5m\n')
        laptop = self.mount(self.client('laptop'), name='m\x1b[31m')
        here = self.mount(self.nodes[1], name='here')
        self.assertIn("no file of 'v' is locked", self.pactfs('volume', 'locks', 'v'))

        holder = subprocess.Popen(['python3', '-c', """if True:
            import fcntl, os, select, sys
            busy, odd, gone = (open(name, 'w') for name in ('busy', b'odd\\n\\xff', 'gone'))
            os.fsync(busy.fileno())
            fcntl.lockf(busy, fcntl.LOCK_EX, 1, 7)
            fcntl.flock(odd, fcntl.LOCK_SH)
            fcntl.flock(gone, fcntl.LOCK_EX)
            os.unlink('gone')
            os.fsync(os.open('.', os.O_RDONLY))
            print(flush=True)
            while not select.select([sys.stdin], [], [], 0.01)[0]:  # so the file is delegated
                fcntl.lockf(busy, fcntl.LOCK_EX, 1, 7)"""], cwd=laptop.where, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                  stderr=subprocess.DEVNULL)
        self.addCleanup(holder.stdout.close)
        self.addCleanup(holder.stdin.close)
        holder.stdout.readline()
        self.assertEqual(self.locks(), [(None, 'flock', True, 0, None, False, 'laptop'), ('/busy', 'fcntl', True, 7, 7, False, 'laptop'),
                                        ('/odd\\x0a\\xff', 'flock', False, 0, None, False, 'laptop')])
        self.assertEqual({row['pid'] for row in self.listed('locks')}, {holder.pid})
        printed = self.pactfs('volume', 'locks', 'v') + self.pactfs('volume', 'clients', 'v')
        self.assertIn('(removed, inode', printed)
        self.assertNotIn('\x1b', printed)
        self.assertRegex(self.pactfs('volume', 'show', 'v'), 'to list them: pactfs volume .*locks v')

        waiter = subprocess.Popen([b'flock', os.fsencode(here.where) + b'/odd\n\xff', b'true'])
        self.wait_for('the waiter is listed', lambda: self.locks()[0][1:] == ('flock', True, 0, None, True, 'b'))
        self.assertEqual(self.locks()[1], ('/odd\\x0a\\xff', 'flock', False, 0, None, False, 'laptop'))
        waiter.kill()
        waiter.wait()

        def row():
            return next(row for row in self.listed('clients') if row['machine'] == 'laptop')
        self.wait_for('the waiter has gone', lambda: self.locks()[1] == ('/busy', 'fcntl', True, 7, 7, False, 'laptop'))
        self.wait_for('the other mount is idle', lambda: self.listed('clients')[0]['idle_ms'] >= 1000)
        self.assertLess(row()['idle_ms'], self.listed('clients')[0]['idle_ms'])
        laptop.process.send_signal(signal.SIGSTOP)
        self.assertIn(row()['state'], ('silent', 'disconnected'))
        laptop.end(signal.SIGKILL)
        self.wait_for('the connection has ended', lambda: row()['state'] == 'disconnected')
        self.assertEqual((row()['mount_point'], row().get('idle_ms')), (laptop.where, None))
        self.assertEqual([(lock[1], lock[-1]) for lock in self.locks()], [('flock', 'laptop'), ('delegation', 'laptop'), ('flock', 'laptop')])

    def test_only_administrators_see_them_and_the_answer_is_bounded(self):
        self.cell_of(2)
        self.volume('v', replicas=2)
        where = self.mount(self.nodes[0]).where
        web = self.client('web', '--restricted')
        self.pactfs('grant', 'create', 'v', '--machine', 'web')
        for machine in web, self.client('laptop'):
            for what in 'clients', 'locks':
                self.assertNotIn(where, self.pactfs('volume', what, 'v', home=machine.home, code=1))

        deep = '/'.join(['d' * 250] * 8)
        os.makedirs(f'{where}/{deep}')
        with open(f'{where}/{deep}/many', 'wb') as file:
            for i in range(600):
                fcntl.lockf(file, fcntl.LOCK_EX, 1, 2 * i)
            run('flock', f'{self.mount(web).where}/{deep}/many', 'true')  # ends a delegation
            answer = json.loads(self.pactfs('volume', 'locks', 'v', '--json'))
            self.assertGreater(answer['omitted_locks'], 0)
            self.assertEqual(len(answer['locks']) + answer['omitted_locks'], 600)

            fetch = dashboard.enter(self.pactfs('web').split()[0])
            shown = fetch(f'/usage/{self.good(self.nodes[0], "volume-show", volume="v")["uuid"]}')
            self.assertEqual(([row['machine'] for row in shown['clients']], shown['locks'][0]['path']), (['a', 'web'], f'/{deep}/many'))

        self.nodes[1].end(signal.SIGKILL)
        self.assertIn('clients may be missing: b does not answer', self.pactfs('volume', 'clients', 'v'))


if __name__ == '__main__':
    case.main()
