# SPDX-License-Identifier: MIT
"""Eight writers and a lock holder on two mounts of a volume, for tests of what must not disturb programs.

    with Writers(case, first_mount, second_mount) as writers:
        disturb()
        writers.go_on()
    print(writers.longest)

Leaving the block requires that no call failed, that the locks were never available to the second mount and are still held, and that
the recorded history is linearisable.
"""
import fcntl
import glob
import json
import os
import signal
import subprocess
import tempfile
import threading
import time

from harness import cell

PACTFS = os.environ['PACTFS']
CLIENTS = 8
LOCKS = (fcntl.lockf, fcntl.flock)


def longest_call(history):
    """In seconds."""
    began, longest = {}, 0
    with open(history, encoding='utf-8') as lines:
        for event in map(json.loads, lines):
            if event.get('event') == 'begin':
                began[event['process']] = event['time']
            elif event.get('event') == 'done':
                longest = max(longest, event['time'] - began[event['process']])
    return longest / 1e9


class Writers:
    """`case` is a cell.Case; `first` and `second` are directories. Afterwards: `longest` call in seconds, and the number of `calls`."""

    def __init__(self, case, first, second, workload='list'):
        self.case, self.first, self.second, self.workload = case, first, second, workload
        self.name = os.path.basename(tempfile.mkdtemp(prefix='writers-', dir=first))
        self.history = os.path.join(case.top, self.name + '.history')
        self.ended, self.wrong = threading.Event(), []
        self.rival = threading.Thread(target=self.try_locks, daemon=True)
        self.recorder, self.held, self.longest, self.calls = None, None, 0.0, 0

    def path(self, mount, *names):
        return os.path.join(mount, self.name, *names)

    def __enter__(self):
        self.held = os.open(self.path(self.first, 'locked'), os.O_RDWR | os.O_CREAT)
        for lock in LOCKS:
            lock(self.held, fcntl.LOCK_EX | fcntl.LOCK_NB)
        self.rival.start()
        self.recorder = subprocess.Popen([PACTFS, 'record', '--workload', self.workload, '--fsync', '--clients', str(CLIENTS), '--seconds', '900',
                                          '--operations', '100000000', '--output', self.history, self.path(self.first), self.path(self.second)],
                                         stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.case.addCleanup(self.recorder.kill)
        self.go_on()
        return self

    def try_locks(self):
        with open(self.path(self.second, 'locked'), 'r+b') as file:
            while not self.ended.wait(0.05):
                for lock in LOCKS:
                    began = time.monotonic()
                    try:
                        lock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
                        self.wrong.append(f'{lock.__name__} gave the lock to a second holder')
                    except BlockingIOError:
                        self.longest = max(self.longest, time.monotonic() - began)
                    except OSError as error:
                        self.wrong.append(f'{lock.__name__}: {error}')

    def last_change(self):
        files = glob.glob(self.path(glob.escape(self.second), '*', '*')) + glob.glob(self.path(glob.escape(self.second), '.*', '*'))
        return max((os.stat(file).st_mtime_ns for file in files), default=0)

    def go_on(self):
        """Returns when the writers have written again."""
        before = self.last_change()
        self.case.wait_for('the writers write', lambda: self.last_change() > before)

    def __exit__(self, failure, *_):
        self.ended.set()
        self.recorder.send_signal(signal.SIGKILL if failure else signal.SIGINT)
        try:
            if not failure:
                self.judge()
        finally:
            os.close(self.held)

    def judge(self):
        said = self.recorder.communicate(timeout=cell.PATIENCE_S)[0]
        self.rival.join(cell.PATIENCE_S)
        self.case.assertFalse(self.rival.is_alive(), 'a lock request does not end')
        self.case.assertEqual(self.wrong, [])
        os.write(self.held, b'still ours')  # EIO if the locks were lost
        os.fsync(self.held)
        self.case.assertEqual(self.recorder.returncode, 0, said)
        self.case.assertIn(' 0 failed, 0 of unknown', said)
        done = subprocess.run([PACTFS, 'check', self.history, '--promise', 'linearisable', '--json'], stdout=subprocess.PIPE, text=True,
                              timeout=cell.PATIENCE_S, check=False)
        self.case.assertEqual(done.returncode, 0, done.stdout)
        self.calls = int(json.loads(done.stdout)['transactions'])
        self.longest = max(self.longest, longest_call(self.history))
