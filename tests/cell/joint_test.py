#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""pactfs txn over several volumes: all of it happens, or nothing, whoever is killed in the middle."""
import contextlib
import os
import random
import re
import signal
import subprocess
import threading
import time

from harness import cell
from harness.cell import Mounting

PACTFS = os.environ['PACTFS']
VOLUMES, BALANCE = ['one', 'two', 'three'], 1000
# Accounts of each volume, clients at once, for how long.
ACCOUNTS, WORKERS, SECONDS = (34, 16, 120) if os.environ.get('PACTFS_SOAK') else (1, 3, 8)
RECORDED = 300 * int(os.environ.get('PACTFS_SOAK') or 0) or 30  # transactions
MOVE = 'a=$(cat "$1") && b=$(cat "$2") && echo $((a - 1)) > "$1" && echo $((b + 1)) > "$2"'


class Joint(Mounting):
    CONTRACT = ''

    def setUp(self):
        super().setUp()
        self.cell_of(3)
        for name in VOLUMES:
            self.volume(name, self.CONTRACT)
        self.at = [[self.mount(node, name).where for name in VOLUMES] for node in self.nodes[:2]]
        for where in self.at[0]:
            for i in range(ACCOUNTS):
                self.write(os.path.join(where, f'account{i}'), f'{BALANCE}\n')

    def write(self, path, text):
        with open(path, 'w', encoding='utf-8') as file:
            file.write(text)

    def txn(self, places, *command, retry=0, code=0):
        done = subprocess.run([PACTFS, 'txn', '--retry', str(retry), *places, '--', *command], cwd='/', text=True, timeout=90,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done

    def balances(self, at=1):
        files = [f'{where}/account{i}' for where in self.at[at] for i in range(ACCOUNTS)]
        text = self.txn(self.at[at], 'cat', *files, retry=1000).stdout
        return [int(word) for word in text.split()][-len(files):]  # before may be what an attempt saw that was overtaken

    def look(self):
        found = self.balances()
        self.assertEqual(sum(found), len(found) * BALANCE, found)

    def test_all_or_nothing(self):
        one, two, three = self.at[0]
        self.txn([one, two], 'sh', '-c', MOVE, 'sh', one + '/account0', two + '/account0')
        self.assertEqual(self.balances()[::ACCOUNTS], [BALANCE - 1, BALANCE + 1, BALANCE])
        self.txn([one, two], 'sh', '-c', MOVE + '; exit 3', 'sh', one + '/account0', two + '/account0', code=3)
        self.assertEqual(self.balances()[::ACCOUNTS], [BALANCE - 1, BALANCE + 1, BALANCE])
        # A tree moves from one volume to another, and is more than one record can hold.
        os.mkdir(one + '/tree')
        for i in range(30):
            self.write(f'{one}/tree/{i}', str(i) * 100000)
        self.txn([one, three], 'mv', one + '/tree', three)
        self.assertFalse(os.path.exists(self.at[1][0] + '/tree'))
        self.assertEqual(len(os.listdir(self.at[1][2] + '/tree')), 30)
        # What cannot be together.
        self.assertIn('same volume', self.txn([one, self.mount(self.nodes[0], 'one').where], 'true', code=1).stderr)
        self.txn([one, self.top], 'true', code=3)

    def worker(self, number, ended, problems):
        """Moves money between two volumes; each third of its clients is killed, at any moment."""
        chance = random.Random(number)
        while not ended.is_set():
            places = chance.sample(self.at[number % 2], 2)
            accounts = [f'{place}/account{chance.randrange(ACCOUNTS)}' for place in places]
            command = [PACTFS, 'txn', '--retry', '1000', *places, '--', 'sh', '-c', MOVE, 'sh', *accounts]
            with subprocess.Popen(command, cwd='/', stderr=subprocess.PIPE, text=True, start_new_session=True) as client:
                try:
                    client.wait(chance.uniform(0.05, 0.5) if chance.random() < 0.3 else 90)
                except subprocess.TimeoutExpired:
                    os.killpg(client.pid, signal.SIGKILL)
                    self.killed += 1
                    client.wait()
                    continue
                if client.returncode:
                    problems.append(f'{client.returncode}: {client.stderr.read()}')
            self.moved += 1

    def test_money(self):
        """The sum is the same at every look, also while clients die in their commits, and a node that has a primary."""
        self.move('two', 3)
        self.wait_for('a registry of three', lambda: len(self.good(self.nodes[0], 'status')['registry']['members']) == 3)
        ended, problems, looks = threading.Event(), [], 0
        self.moved = self.killed = 0
        workers = [threading.Thread(target=self.worker, args=(i, ended, problems)) for i in range(WORKERS)]
        for worker in workers:
            worker.start()
        try:
            begin, down = time.monotonic(), False
            while time.monotonic() - begin < SECONDS or not down:
                self.look()
                looks += 1
                if not down and looks >= 5:
                    self.nodes[2].end(signal.SIGKILL)
                    down = True
        finally:
            ended.set()
            for worker in workers:
                worker.join(300)
        self.look()
        self.assertEqual(problems, [])
        print(f'{looks} looks, {self.moved} transfers, {self.killed} clients killed', end=' ')


    def kill_one(self, recording, chance):
        """A process of some transaction under way: of pactfs txn, or of the mount that it has started."""
        parents, found = {recording.pid}, []
        for pid in sorted(int(name) for name in os.listdir('/proc') if name.isdigit()):
            try:
                with open(f'/proc/{pid}/stat', encoding='utf-8') as stat, open(f'/proc/{pid}/cmdline', 'rb') as line:
                    if int(stat.read().rsplit(')', 1)[1].split()[1]) in parents:
                        parents.add(pid)
                        if line.read().startswith(b'pactfs\0txn\0'):
                            found.append(pid)
            except (FileNotFoundError, ProcessLookupError):
                continue
        if found:
            with contextlib.suppress(ProcessLookupError):  # it has just ended
                os.kill(chance.choice(found), signal.SIGKILL)
                self.killed += 1

    def recorded(self, kind, meanwhile):
        history = os.path.join(self.top, kind)
        command = [PACTFS, 'record', '--workload', kind, '--transactions', '--clients', str(max(WORKERS, 6)), '--operations', str(RECORDED),
                   '--output', history, *self.at[0]]
        with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as recording:
            meanwhile(recording)
            said = recording.communicate(timeout=1200)[1]
        self.assertEqual(recording.returncode, 0, said)
        print(said.strip().splitlines()[-1], end=' ')
        self.assertGreater(int(re.search(r'(\d+) done', said)[1]), RECORDED // 4, said)
        done = subprocess.run([PACTFS, 'check', '--promise', 'strict-serialisable', history], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, timeout=600, check=False)
        self.assertEqual(done.returncode, 0, done.stdout)

    def test_recorded(self):
        """What transactions over all volumes were answered is strictly serialisable, also while clients are killed, and a node that has a primary."""
        self.move('two', 3)
        self.wait_for('a registry of three', lambda: len(self.good(self.nodes[0], 'status')['registry']['members']) == 3)
        chance = random.Random(1)
        self.killed = 0

        def trouble(recording):
            begin = time.monotonic()
            while recording.poll() is None:
                try:
                    recording.wait(chance.uniform(0.2, 1.5))
                    break
                except subprocess.TimeoutExpired:
                    pass
                self.kill_one(recording, chance)
                if self.nodes[2].process and time.monotonic() - begin > 3:
                    self.nodes[2].end(signal.SIGKILL)

        self.recorded('bank', trouble)
        self.recorded('list', lambda recording: None)
        print(f'{self.killed} processes killed', end=' ')


class Phases(Joint):
    """The same with three-phase commit, when transactions lock what they read."""
    CONTRACT = 'commit = 3pc\nisolate = 2pl\n'
    test_all_or_nothing = None


if __name__ == '__main__':
    cell.main(verbosity=2)
