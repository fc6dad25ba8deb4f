#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Two copies and a witness, mounted: any one of the three is lost, in any sequence, and nobody notices.

What was answered while {1,2} were there, then {1,W}, then {2,W}, is there in the end; no call gets an error, and nothing needs a person.
"""
import fcntl
import glob
import json
import os
import pathlib
import shutil
import signal
import subprocess
import threading

from harness import cell

PACTFS = os.environ['PACTFS']
CONTRACT = 'preset = mirror\nwitness = c\nfailover = 500ms\n'
MOVE = 'a=$(cat "$1") && b=$(cat "$2") && echo $((a - 1)) > "$1" && echo $((b + 1)) > "$2"'


class Quorum(cell.Mounting):
    def setUp(self):
        super().setUp()
        self.cell_of(4)  # the mount is on the fourth, which has no replica
        self.good(self.nodes[0], 'volume-create', name='v', contract=CONTRACT, replicas=[node.number for node in self.nodes[:3]])
        self.where = self.mount(self.nodes[3]).where
        self.written = []

    def shown(self, at=None):
        return self.good(at or self.nodes[3], 'volume-show', volume='v')

    def parts(self):
        return {row['name']: row['part'] for row in self.shown()['replicas']}

    def whole(self):
        """All three are there, and have caught up."""
        shown = self.shown()
        rows = {row['name']: row for row in shown['replicas']}
        return shown.get('writes') and not shown['votes']['away'] and rows['c']['part'] == 'witness' and \
            {rows['a']['part'], rows['b']['part']} == {'primary', 'backup'} and \
            all(row.get('last') == shown.get('last') for row in rows.values() if row['part'] != 'primary')

    def write(self, count=5):
        """Files that are durable when this returns."""
        for _ in range(count):
            name = f'file{len(self.written)}'
            with open(os.path.join(self.where, name), 'w', encoding='utf-8') as file:
                file.write(name * 100)
                file.flush()
                os.fsync(file.fileno())
            self.written.append(name)

    def read(self):
        """Everything that was written, and nothing else."""
        self.assertEqual(sorted(os.listdir(self.where)), sorted(self.written))
        for name in self.written:
            with open(os.path.join(self.where, name), encoding='utf-8') as file:
                self.assertEqual(file.read(), name * 100)

    def test_turns(self):
        """Each two of them write alone, each after each; who comes back lacks what the others wrote."""
        self.wait_for('all are there', self.whole)
        for turn in (0, 1, 2, 0, 2, 1, 0):
            node = self.nodes[turn]
            node.end(signal.SIGKILL)
            self.write()
            self.read()
            node.start()
            self.write()
            self.wait_for(f'{node.name} is back', self.whole)
        self.read()

    def test_behind(self):
        """A copy that lacks something is not believed, though it and the witness have enough votes: calls wait for the other."""
        self.wait_for('all are there', self.whole)
        first, second = self.nodes[:2]
        first.end(signal.SIGKILL)
        self.write(20)
        second.end(signal.SIGKILL)
        first.start()
        reader = threading.Thread(target=self.read, daemon=True)
        reader.start()
        self.wait_for('it stands for primary', lambda: first.ask('volume-state', volume='v').get('here') in ('candidate', 'primary'))
        reader.join(2)
        self.assertTrue(reader.is_alive(), 'a call was answered by who does not know')
        second.start()
        reader.join(cell.PATIENCE_S)
        self.assertFalse(reader.is_alive(), 'calls still wait')
        self.read()
        self.write()

    def test_stands_still(self):
        """Slow is not lost: the others outvote it, and it follows when it goes on."""
        self.wait_for('all are there', self.whole)
        for node in self.nodes[:3]:
            node.process.send_signal(signal.SIGSTOP)
            self.write(20)
            self.read()
            self.wait_for(f'{node.name} is away', lambda name=node.name: self.parts()[name] == 'away')
            node.process.send_signal(signal.SIGCONT)
            self.wait_for(f'{node.name} is back', self.whole)

    def test_damaged(self):
        """A store that cannot be opened any more is copied anew, though its node never left the view."""
        self.wait_for('all are there', self.whole)
        node = self.nodes[1]
        node.end(signal.SIGKILL)
        self.write()
        for found in glob.glob(os.path.join(node.home, 'volumes', '*', 'store', 'format')):
            with open(found, 'w', encoding='utf-8') as file:
                file.write('nothing that anybody knows')
        node.start()
        self.write()
        self.wait_for('it is put aside', lambda: glob.glob(os.path.join(node.home, 'quarantine', '*', 'data', 'store')))
        self.wait_for('it is copied anew', self.whole)
        self.read()

    def test_not_healthy_during_a_repair(self):
        """A replica that has lost its disk stays in the view. Whoever restarts the next node too early stops the volume."""
        self.wait_for('all are there', self.whole)
        with open(os.path.join(self.where, 'large'), 'wb') as file:
            file.write(os.urandom(40 << 20))
            os.fsync(file.fileno())
        node = next(node for node in self.nodes if self.parts().get(node.name) == 'backup')
        node.end(signal.SIGKILL)
        for replica in glob.glob(os.path.join(node.home, 'volumes', '*')):
            shutil.rmtree(replica)
        self.wait_for('it is missed', lambda: self.parts()[node.name] == 'away')
        node.start()
        self.wait_for('it is back', lambda: self.parts()[node.name] != 'away')
        said = subprocess.check_output([PACTFS, 'volume', 'show', 'v', '--watch', '--json', '--home', self.nodes[3].home], timeout=cell.PATIENCE_S)
        self.assertEqual(sorted(row['part'] for row in json.loads(said)['replicas']), ['backup', 'primary', 'witness'])

    def test_witness(self):
        """It is called what it is, keeps next to nothing, and is never the primary."""
        self.write(200)
        self.wait_for('all are there', self.whole)
        home = os.path.join(self.nodes[2].home, 'volumes')
        used = int(subprocess.run(['du', '-sk', home], stdout=subprocess.PIPE, text=True, check=True).stdout.split()[0])
        self.assertLess(used, 20000)
        self.assertEqual(subprocess.run(['grep', '-rqa', self.written[150], home], check=False).returncode, 1)
        self.bad(self.nodes[0], 'volume-move', ['witness'], volume='v', to=self.nodes[2].number)
        self.assertEqual(self.good(self.nodes[0], 'scrub', volume='v')['witnesses'], [self.nodes[2].number])


class Sessions(cell.Mounting):
    """Caches, locks, transactions and write-back on two mounts. With PACTFS_RELEASED, the second runs that program."""

    def setUp(self):
        super().setUp()
        self.cell_of(4)  # the mounts are on the fourth, which has no replica

    def create(self, name, keys=''):
        """Returns the volume's two mounts."""
        self.good(self.nodes[0], 'volume-create', name=name, contract=f'preset = mirror\nwitness = c\nfailover = 1s\n{keys}',
                  replicas=[node.number for node in self.nodes[:3]])
        self.wait_whole(name)
        return self.mount(self.nodes[3], name), self.mount(self.nodes[3], name, program=os.environ.get('PACTFS_RELEASED', PACTFS))

    def wait_whole(self, name):
        """Returns the node of each part."""
        def whole():
            shown = self.good(self.nodes[3], 'volume-show', volume=name)
            parts = {row['part']: row['name'] for row in shown['replicas']}
            level = all(row.get('last') == shown.get('last') for row in shown['replicas'] if row['part'] != 'primary')
            return shown.get('writes') and level and set(parts) == {'primary', 'backup', 'witness'} and parts
        found = []
        self.wait_for(f'all replicas of {name} are there', lambda: found.append(whole()) or found[-1])
        return {part: next(node for node in self.nodes if node.name == holder) for part, holder in found[-1].items()}

    def test_caches_and_locks_outlive_each_replica(self):
        first, second = self.create('v')
        ours, theirs = pathlib.Path(first.where, 'file'), pathlib.Path(second.where, 'file')
        ours.write_text('')
        holder = self.enterContext(open(ours, 'rb'))
        fcntl.flock(holder, fcntl.LOCK_EX)
        for size, part in enumerate(('primary', 'witness', 'backup', 'primary'), 1):
            victim = self.wait_whole('v')[part]
            before = second.status()['requests']
            for _ in range(200):
                self.assertEqual(theirs.stat().st_size, size - 1)
            self.assertLess(second.status()['requests'] - before, 100, 'the mount does not cache')
            victim.end(signal.SIGKILL)
            ours.write_text('x' * size)
            self.assertEqual(theirs.stat().st_size, size)
            with open(theirs, 'rb') as rival, self.assertRaises(BlockingIOError):
                fcntl.flock(rival, fcntl.LOCK_EX | fcntl.LOCK_NB)
            victim.start()
        fcntl.flock(holder, fcntl.LOCK_UN)
        with open(theirs, 'rb') as rival:
            fcntl.flock(rival, fcntl.LOCK_EX | fcntl.LOCK_NB)

    def test_transactions_and_write_back(self):
        through, back = self.create('through'), self.create('back', 'cache = write-back\n')
        places = [through[0].where, back[0].where]
        accounts = [os.path.join(place, 'account') for place in places]

        def transfer(script):
            done = subprocess.run([PACTFS, 'txn', '--retry', '20', *places, '--', 'sh', '-c', script, 'sh', *accounts], cwd='/',
                                  timeout=cell.PATIENCE_S, capture_output=True, text=True, check=False)
            return done.returncode, [int(pathlib.Path(mounts[1].where, 'account').read_text()) for mounts in (through, back)]

        for account in accounts:
            pathlib.Path(account).write_text('100')
        self.assertEqual(transfer(MOVE), (0, [99, 101]))
        self.assertEqual(transfer(MOVE + '; exit 3'), (3, [99, 101]))
        # The primary dies with changes that the mount has answered, and that nobody has synced.
        primary = self.wait_whole('back')['primary']
        for number in range(200):
            pathlib.Path(back[0].where, str(number)).write_text(str(number))
            if number == 100:
                primary.end(signal.SIGKILL)
        for number in range(200):
            self.assertEqual(pathlib.Path(back[1].where, str(number)).read_text(), str(number))
        self.assertEqual(transfer(MOVE), (0, [98, 102]))


if __name__ == '__main__':
    cell.main(verbosity=2)
