#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""pactfs group on three real nodes, of which one is killed. The simulator's checker judges the outputs."""
import json
import os
import signal
import subprocess
import sys
import threading

from harness import cell

PACTFS, JUDGE, LIBRARY = (os.environ[name] for name in ('PACTFS', 'GROUP_JUDGE', 'GROUP_LIBRARY'))
ORDERS = ('fifo', 'causal', 'sequencer', 'agreed')
ROUNDS, WINDOW = 200, 20
# A deterministic program whose state depends on the order of its inputs.
MACHINE = '''import sys, zlib
state = 0
for line in sys.stdin.buffer:
    state = zlib.crc32(line, state)
    print(state, line.decode().strip(), flush=True)
'''


def command(node, *words):
    return [PACTFS, 'group', '--home', node.home, *words]


class Member:
    """A running `pactfs group`, and the lines of its output."""

    def __init__(self, case, node, *words):
        self.process = subprocess.Popen(command(node, *words), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0)
        case.addCleanup(self.process.wait)
        case.addCleanup(self.process.kill)
        self.name, self.lines, self.own, self.changed = node.name, [], 0, threading.Condition()
        self.seen = []  # for each message that it has sent: how many lines it had read
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self):
        with open(self.process.stdout.fileno(), encoding='utf-8', closefd=False) as lines:
            for line in lines:
                with self.changed:
                    self.lines.append(line)
                    self.own += f'from {self.name} ' in line
                    self.changed.notify_all()

    def wait_for(self, true):
        with self.changed:
            assert self.changed.wait_for(true, cell.PATIENCE_S), (self.process.args, self.process.poll(), self.lines[-3:])

    def send(self):
        self.wait_for(lambda: len(self.seen) - self.own < WINDOW)
        self.seen.append(len(self.lines))
        self.process.stdin.write(f'from {self.name} {len(self.seen)}\n'.encode())

    def end(self):
        """Its exit code and its errors."""
        self.process.stdin.close()
        code = self.process.wait(cell.PATIENCE_S)
        self.reader.join()
        with self.process.stdout, self.process.stderr:
            return code, self.process.stderr.read().decode()


def interleave(members, outputs):
    """The lines for the checker: each message is sent after what its sender had read, and before anybody delivers it."""
    number = {events[0]['self']: index + 1 for index, events in enumerate(outputs)}
    sent, done, lines = [0] * len(members), [0] * len(members), []
    while True:
        before = len(lines)
        for index, (member, events) in enumerate(zip(members, outputs)):
            while sent[index] < len(member.seen) and member.seen[sent[index]] <= done[index]:
                sent[index] += 1
                lines.append(f's {index + 1}')
            event = events[done[index]] if done[index] < len(events) else {}
            if event.get('event') == 'view':
                lines.append(f'v {index + 1} {event["view"]} ' + ' '.join(str(number[one['id']]) for one in event['members']))
            elif event and event['number'] <= sent[number[event['id']] - 1]:
                lines.append(f'd {index + 1} {number[event["id"]]} {event["number"]}')
            else:
                continue
            done[index] += 1
        if len(lines) == before:
            assert done == [len(events) for events in outputs], 'a message was delivered before it was sent'
            return '\n'.join(lines) + '\n'


def judge(order, members, outputs):
    done = subprocess.run([JUDGE, order], input=interleave(members, outputs), text=True, stdout=subprocess.PIPE, check=False)
    assert done.returncode == bool(done.stdout), done
    return done.stdout


class Groups(cell.Case):
    def run_group(self, node, *words, data=b'', code=0):
        done = subprocess.run(command(node, *words), input=data, capture_output=True, timeout=cell.PATIENCE_S, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stdout, done.stderr.decode()

    def check_lines(self, a):
        odd = b'plain\n\n\ttab \x1b[1m caf\xe9\r\nno end'
        self.assertEqual(self.run_group(a, 'alone', data=odd)[0], b'view 1: a\n' + b''.join(b'a: %s\n' % line for line in odd.split(b'\n')))
        events = [json.loads(line) for line in self.run_group(a, 'alone', '--json', data=b'\xc3\xa9\n\xff\n')[0].splitlines()]
        self.assertEqual((events[1]['text'], events[2]['hex']), ('é', 'ff'))
        out, err = self.run_group(a, 'alone', data=b'short\n' + b'x' * 1000001 + b'\nlost\n', code=1)
        self.assertEqual(out, b'view 1: a\na: short\n')
        self.assertIn('line 2', err)
        self.assertEqual(self.run_group(a, 'alone', '--', 'sh', '-c', 'wc -l; exit 7', data=b'x\n' * 300000, code=7)[0], b'300000\n')
        self.assertIn('only the first', self.run_group(a, 'alone', '--', 'head', '-1', data=b'x\n' * 3000000, code=1)[1])
        self.assertIn('cannot be started', self.run_group(a, 'alone', '--', '/nonexistent', code=1)[1])
        for words in (['a/b'], ['g', '--order', 'total'], ['g', '--keep', '2G'], ['g', '--members', '17'], ['g', '--']):
            self.assertFalse(json.loads(self.run_group(a, '--json', *words, code=2)[0])['ok'])

    def check_slow_reader_and_lost_history(self, a, b):
        keeper = Member(self, a, 'bulk', '--keep', '1M', '--order', 'fifo')
        keeper.wait_for(lambda: keeper.lines)
        self.assertIn('fifo', self.run_group(b, 'bulk', '--order', 'agreed', code=1)[1])
        with subprocess.Popen(command(b, 'bulk', '--buffer', '1M', '--keep', '1M'), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE) as slow:
            self.addCleanup(slow.kill)
            keeper.wait_for(lambda: 'view 2: a b\n' in keeper.lines)
            self.run_group(a, 'bulk', '--no-history', data=(b'x' * 1000 + b'\n') * 4000)
            self.assertEqual(slow.wait(cell.PATIENCE_S), 1)  # though nobody reads its output
            self.assertIn(b'fell more than 1 MiB behind', slow.stderr.read())
        out, err = self.run_group(b, 'bulk', '--', 'echo', 'started', data=b'never\n', code=1)
        self.assertEqual(out, b'')
        self.assertIn('--no-history', err)
        self.assertEqual(keeper.end()[0], 0)
        self.assertEqual(sum(line.startswith(('a', 'b')) for line in keeper.lines), 4000)

    def check_order(self, order, members, late):
        outputs = [[json.loads(line) for line in member.lines] for member in (*members, late)]
        self.assertEqual(outputs[0].pop()['event'], 'error')
        self.assertEqual(judge(order, (*members, late), outputs), '')
        for events in outputs[1:]:
            messages = [event for event in events if event['event'] == 'message']
            self.assertTrue(all(event['text'] == f'from {event["from"]} {event["number"]}' for event in messages))
            self.assertEqual([sum(event['from'] == name for event in messages) for name in 'bc'], [ROUNDS, ROUNDS])
        last = max(index for index, event in enumerate(outputs[3]) if event['event'] == 'message')
        del outputs[3][last]
        self.assertIn('synchrony', judge(order, (*members, late), outputs))

    def check_crash(self, a, b):
        words = {order: [order, '--order', order, '--json'] for order in ORDERS}
        words['machine'] = ['machine', '--', sys.executable, '-c', MACHINE]
        groups = {name: [Member(self, a, '--members', '3', *rest)] for name, rest in words.items()}
        for order in ORDERS:  # so that a is the sequencer
            groups[order][0].wait_for(lambda order=order: groups[order][0].lines)
        for name, members in groups.items():
            members += [Member(self, node, '--members', '3', *words[name]) for node in self.nodes[1:]]
        for turn in range(ROUNDS):
            if turn == ROUNDS // 2:
                a.end(signal.SIGKILL)
            for members in groups.values():
                for member in members[turn >= ROUNDS // 2:]:
                    member.send()
        for name, members in groups.items():
            code, err = members[0].end()
            self.assertEqual(code, 1)
            self.assertIn('the node has stopped', err)
            for member in members[1:]:
                member.wait_for(lambda member=member: all(any(f'from {name} {ROUNDS}' in line for line in member.lines) for name in 'bc'))
            late = Member(self, b, *words[name])
            for member in (late, *members[1:]):
                self.assertEqual(member.end()[0], 0)
            if name in ORDERS:
                self.check_order(name, members, late)
        dead, *survivors = groups['machine']
        self.assertGreater(len(late.lines), 2 * ROUNDS)
        self.assertEqual([member.lines for member in survivors], [late.lines] * 2)
        self.assertEqual(dead.lines, late.lines[:len(dead.lines)])

    def test_groups(self):
        a, b, _ = self.cell_of(3)
        self.check_lines(a)
        self.check_slow_reader_and_lost_history(a, b)
        subprocess.run([LIBRARY, a.home, b.home], timeout=cell.PATIENCE_S, check=True)
        self.check_crash(a, b)
        self.assertIn('pactfs up', self.run_group(a, 'alone', code=3)[1])


if __name__ == '__main__':
    cell.main(verbosity=2)
