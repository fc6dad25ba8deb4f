#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""pactfs txn on a volume of three nodes: commands that change many files at once, among others and while the primary dies."""
import os
import shlex
import signal
import subprocess
import threading
import time

from harness import cell
from harness.cell import Mounting

PACTFS = os.environ['PACTFS']
ACCOUNTS, BALANCE, WORKERS = 6, 100, 3
SECONDS = 60 if os.environ.get('PACTFS_SOAK') else 6
MOVE = 'read a < "$1"; read b < "$2"; echo $((a - 1)) > "$1"; echo $((b + 1)) > "$2"'


def outside(script):
    """Part of a transaction's script, which runs in this test's mount namespace. There $0 is a live mount."""
    return f'nsenter --mount --target {os.getpid()} sh -c {shlex.quote(script)} "$0"'


class Transactions(Mounting):
    CONTRACT, RETRY = '', 0

    def setUp(self):
        super().setUp()
        self.cell_of(3)
        self.volume('v', self.CONTRACT)
        self.at = [self.mount(node).where for node in self.nodes[:2]]

    def txn(self, where, *command, retry=0, code=0, **more):
        done = subprocess.run([PACTFS, 'txn', '--retry', str(retry), where, '--', *command], cwd=where, text=True, timeout=60,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, check=False, **more)
        if code is not None:
            self.assertEqual(done.returncode, code, done.stderr)
        return done

    def read(self, name, at=0):
        with open(os.path.join(self.at[at], name), encoding='utf-8') as file:
            return file.read()

    def write(self, name, text, at=0):
        with open(os.path.join(self.at[at], name), 'w', encoding='utf-8') as file:
            file.write(text)

    def test_all_or_nothing(self):
        a, b = self.at
        self.write('file', 'old')
        self.txn(a, 'sh', '-c', 'mkdir d && echo text > d/x && printf new > file && test "$(cat file)" = new && ' + outside('test ! -e "$0/d"'), b)
        self.assertEqual((self.read('file', 1), self.read('d/x', 1)), ('new', 'text\n'))
        self.txn(a, 'sh', '-c', 'rm -r d; printf other > file; exit 3', code=3)
        self.assertEqual((self.read('file', 1), self.read('d/x', 1)), ('new', 'text\n'))
        # Another client is faster: on the second mount.
        done = self.txn(a, 'sh', '-c', 'cat file; ' + outside('printf faster > "$0/file"') + '; printf slower > file', b, code=75)
        self.assertIn('transaction rolled back', done.stderr)
        self.assertEqual(self.read('file'), 'faster')
        # Only reading, it does not matter.
        self.assertEqual(self.txn(a, 'sh', '-c', 'cat file; ' + outside('printf later > "$0/file"') + '; cat file', b).stdout, 'fasterfaster')
        self.txn(a, PACTFS, 'txn', a, '--', 'true', code=1)
        self.txn(a, 'no-such-program', code=127)
        done = subprocess.run([PACTFS, 'txn', '--timeout', '1', a, '--', 'sh', '-c', 'printf late > file; exec sleep 30'], cwd=a, timeout=30, check=False)
        self.assertEqual((done.returncode, self.read('file')), (124, 'later'))
        for limit, code in (('300ms', 124), ('0s', 2), ('8d', 2), ('soon', 2)):
            self.assertEqual(subprocess.run([PACTFS, 'txn', '--timeout', limit, a, '--', 'sleep', '20'], timeout=30, check=False).returncode, code)
        self.assertEqual(subprocess.run([PACTFS, 'txn', self.top, '--', 'true'], timeout=30, check=False).returncode, 3)
        # More than one record can hold, and more than memory is given.
        self.txn(a, 'sh', '-c', 'rm d/x; head -c 9000000 /dev/zero > large')
        self.assertEqual((os.path.getsize(b + '/large'), os.listdir(b + '/d')), (9000000, []))

    def worker(self, number, ended, problems):
        """Moves money between two accounts, on one mount or the other."""
        count = 0
        while not ended.is_set():
            names = [f'a{(number + count) % ACCOUNTS}', f'a{(number * 2 + count + 1) % ACCOUNTS}']
            count += 1
            if names[0] == names[1]:
                continue
            done = self.txn(self.at[number % 2], 'sh', '-c', MOVE, 'sh', *names, retry=1000, code=None)
            if done.returncode:
                problems.append(f'{done.returncode}: {done.stderr}')
        self.moved[number] = count

    def look(self):
        text = self.txn(self.at[1], 'sh', '-c', 'cat a*', retry=1000).stdout
        balances = [int(word) for word in text.split()]
        self.assertEqual((len(balances), sum(balances)), (ACCOUNTS, ACCOUNTS * BALANCE), text)

    def test_money(self):
        """The sum is the same at every look, also while the primary is killed."""
        self.move('v', 3)
        self.wait_for('a registry of three', lambda: len(self.good(self.nodes[0], 'status')['registry']['members']) == 3)
        for i in range(ACCOUNTS):
            self.write(f'a{i}', f'{BALANCE}\n')
        ended, problems, self.moved, looks = threading.Event(), [], {}, 0
        workers = [threading.Thread(target=self.worker, args=(i, ended, problems)) for i in range(WORKERS)]
        for worker in workers:
            worker.start()
        try:
            begin, killed = time.monotonic(), False
            while time.monotonic() - begin < SECONDS or not killed:
                self.look()
                looks += 1
                if not killed and looks >= 5:
                    self.nodes[2].end(signal.SIGKILL)
                    killed = True
        finally:
            ended.set()
            for worker in workers:
                worker.join(60)
        self.look()
        self.assertEqual(problems, [])
        print(f'{looks} looks, {sum(self.moved.values())} transfers', end=' ')

    def test_tree(self):
        """A tree is replaced by another: whoever looks sees one of them, whole."""
        trees = os.path.join(self.top, 'trees')
        for version in 'ab':
            for i in range(20):
                os.makedirs(os.path.join(trees, version, 'tree', f'd{i % 4}'), exist_ok=True)
                with open(os.path.join(trees, version, 'tree', f'd{i % 4}', f'{version}{i}'), 'w', encoding='utf-8') as file:
                    file.write(version * 1000)
            subprocess.run(['tar', '-C', os.path.join(trees, version), '-cf', os.path.join(trees, version + '.tar'), 'tree'], check=True)
        replace = 'rm -rf tree && tar -xf "$0"'
        self.txn(self.at[0], 'sh', '-c', replace, os.path.join(trees, 'a.tar'))
        for version in 'baba':
            replaced = []
            other = threading.Thread(target=lambda v=version, r=replaced: r.append(
                self.txn(self.at[0], 'sh', '-c', replace, os.path.join(trees, v + '.tar'), retry=self.RETRY)))
            other.start()
            while other.is_alive():
                self.assertIn(self.tree_seen(), ('a', 'b'))
            self.assertTrue(replaced, 'the tree was not replaced')
            self.assertEqual(self.tree_seen(), version)

    def tree_seen(self):
        done = self.txn(self.at[1], 'sh', '-c', 'find tree -type f | wc -l; cat tree/*/* | tr -s ab', retry=self.RETRY)
        count, seen = done.stdout.split()[-2:]
        self.assertEqual(int(count), 20)
        return seen


class Bounds(Mounting):
    """Transactions that read much, take long, or wait."""
    txn = Transactions.txn

    def setUp(self):
        super().setUp()
        self.volume('v', 'failover = 1s\n', replicas=1, node=self.first())
        self.at = [self.mount(self.nodes[0]).where for _ in range(2)]

    def test_validation_in_steps_sees_a_new_name(self):
        a, b = self.at
        os.mkdir(f'{a}/listed')
        script = 'i=0; while [ $((i += 1)) -le 17000 ]; do test -e absent$i; done; ls listed > names; '
        self.txn(a, 'sh', '-c', script + outside('touch "$0/listed/new"'), b, code=75)
        self.assertEqual(os.listdir(b), ['listed'])
        self.txn(a, 'sh', '-c', script + 'true')
        self.assertEqual(sorted(os.listdir(b)), ['listed', 'names'])

    def test_timeout_covers_the_wait_for_a_silent_client(self):
        a, b = self.at
        os.mkdir(f'{b}/theirs')
        os.mknod(f'{b}/theirs/draft')
        os.kill(self.mounts[1].process.pid, signal.SIGSTOP)
        try:
            done = subprocess.run([PACTFS, 'txn', '--timeout', '1', a, '--', 'touch', f'{self.top}/ran'], capture_output=True, text=True,
                                  timeout=120, check=False)
        finally:
            os.kill(self.mounts[1].process.pid, signal.SIGCONT)
        self.assertEqual(done.returncode, 124, done.stderr)
        self.assertFalse(os.path.exists(f'{self.top}/ran'))


class Locking(Transactions):
    """The same money, when transactions lock what they read."""
    CONTRACT, RETRY = 'isolate = 2pl\n', 1000  # of two that wait for each other one is ended

    def test_all_or_nothing(self):
        a, b = self.at
        self.write('file', 'old')
        # Who changes what the transaction has read waits for its end.
        gate = os.path.join(self.top, 'gate')
        os.mkfifo(gate)
        with subprocess.Popen(['timeout', '60', 'sh', '-c', 'read word < "$1"; printf later > "$0/file"', b, gate]):
            self.txn(a, 'sh', '-c', 'cat file; echo > "$0"; sleep 0.3; test "$(cat file)" = old && printf mine > other', gate)
        self.wait_for('the change of the other client', lambda: self.read('file') == 'later')
        self.assertEqual(self.read('other', 1), 'mine')
        # But not for ever: then the transaction is ended.
        done = self.txn(a, 'sh', '-c', 'cat file; ' + outside('printf now > "$0/file"') + '; printf mine > other', b, code=75)
        self.assertIn('transaction rolled back', done.stderr)
        self.assertEqual(self.read('file'), 'now')


class Ordering(Locking):
    """And when the order of timestamps decides."""
    CONTRACT = 'isolate = timestamp\n'
    test_tree = None


if __name__ == '__main__':
    cell.main(verbosity=2)
