#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""inotifywait, Node's fs.watch and chokidar on a mount with --notify, while another machine makes random changes. Needs root.

Each round has a burst of changes and a fault. Then every watcher must arrive at the true tree from its events alone. The watching
mount must commit nothing, keep its submounts, and unmount. A file must be whole at its CLOSE_WRITE.
Exit code 0: nothing was found; 1: a finding. The seed decides all but timing.
"""
import argparse
import collections
import contextlib
import itertools
import os
import random
import shutil
import signal
import stat
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import harness  # noqa: E402
from harness import PATIENCE_S, site, watching  # noqa: E402
from harness.processes import is_mounted, run, until  # noqa: E402

CHANGES = {'create': 6, 'append': 4, 'replace': 2, 'chmod': 1, 'unlink': 3, 'rename': 3, 'mkdir': 3, 'move_directory': 1,
           'remove_directory': 1, 'deliver': 3}
PIECE = b'0123456789abcde\n' * 4096
DIRECTORY = 'directory'


def tree(top, below='.'):
    """Each path, with its size or DIRECTORY. What disappears meanwhile is left out."""
    path = os.path.normpath(below)
    try:
        found = os.lstat(f'{top}/{path}')
        if not stat.S_ISDIR(found.st_mode):
            return {path: found.st_size}
        names = os.listdir(f'{top}/{path}')
    except (FileNotFoundError, NotADirectoryError):
        return {}
    return {path: DIRECTORY} | {key: value for name in names for key, value in tree(top, f'{path}/{name}').items()}


class Writer:
    """Makes each change in the volume and on the local disk. Directories with subdirectories move only below `trees`."""

    def __init__(self, chance, *tops):
        self.chance, self.tops, self.numbers = chance, tops, itertools.count()
        for name in 'work', 'trees', 'inbox', 'mounts':
            self.do(os.makedirs, name)

    def do(self, action, *paths):
        for top in self.tops:
            action(*(f'{top}/{path}' for path in paths))

    def write(self, path, *pieces):
        def action(full):
            with open(full, 'ab', buffering=0) as file:
                for piece in pieces:
                    file.write(piece)
        self.do(action, path)

    def change(self):
        area = self.chance.choice(['work', 'trees'])
        known = sorted(tree(self.tops[-1], area).items())
        directories = [path for path, kind in known if kind == DIRECTORY]
        file = self.chance.choice([path for path, kind in known if kind != DIRECTORY] or [None])
        directory = self.chance.choice(directories[1:] or [None])
        parent, number = self.chance.choice(directories), next(self.numbers)
        name, text = f'{parent}/f{self.chance.randrange(8)}', b'x' * self.chance.randint(1, 5000)
        movable = directory and (area == 'trees' or not any(path.startswith(f'{directory}/') for path in directories))
        kind, = self.chance.choices(list(CHANGES), list(CHANGES.values()))
        if kind == 'create':
            self.write(name, text)
        elif kind == 'mkdir' and len(directories) < 12:
            self.do(os.mkdir, f'{parent}/d{number}')
        elif kind == 'deliver':
            self.write(f'inbox/{number}', *[PIECE] * (1 + number % 5))
        elif kind == 'move_directory' and movable and not f'{parent}/'.startswith(f'{directory}/'):
            self.do(os.rename, directory, f'{parent}/d{number}')
        elif kind == 'remove_directory' and directory:
            self.do(shutil.rmtree, directory)
        elif file:
            self.change_file(kind, file, name, text)

    def change_file(self, kind, file, other, text):
        if kind == 'append':
            self.write(file, text)
        elif kind == 'replace':
            self.write(f'{file}.new', text)
            self.do(os.rename, f'{file}.new', file)
        elif kind == 'chmod':
            self.do(lambda path: os.chmod(path, 0o600 | len(text) % 2 * 0o40), file)
        elif kind == 'unlink':
            self.do(os.unlink, file)
        elif kind == 'rename':
            self.do(os.rename, file, other)


class Picture:
    """The tree as one watcher's events describe it."""

    def __init__(self, top, ignored=()):
        self.top, self.ignored, self.paths, self.lock = top, ignored, {}, threading.Lock()
        self.closes, self.torn = 0, []

    def replace(self, path, found):
        with self.lock:
            self.paths = {key: value for key, value in self.paths.items() if key != path and not key.startswith(f'{path}/')} | found

    def take_inotifywait(self, line):
        """Like any user of inotify, it lists a new directory, whose first entries come before its watch."""
        events, _, path = line.partition(' ./')
        if not path or 'DELETE_SELF' in events or events == 'ATTRIB,ISDIR':
            return
        path = os.path.normpath(path)
        self.replace(path, tree(self.top, path))
        if 'CLOSE_WRITE' in events and path.startswith('inbox/'):
            with contextlib.suppress(FileNotFoundError), open(f'{self.top}/{path}', 'rb') as file:
                self.closes += 1
                if file.read() != PIECE * (1 + int(path[len('inbox/'):]) % 5):
                    self.torn.append(path)

    def take_node(self, line):
        event, _, path = line.partition(' ')
        path = path or '.'
        if event in ('unlink', 'unlinkDir', 'empty'):
            self.replace(path, {path: DIRECTORY} if event == 'empty' else {})
        elif event in ('add', 'change', 'addDir'):
            with self.lock:
                self.paths[path] = DIRECTORY if event == 'addDir' else None

    def errors(self, truth):
        """Sizes are compared where it has them."""
        with self.lock:
            pairs = {path: (self.paths.get(path, 'missing'), truth.get(path, 'missing'))
                     for path in {*truth, *self.paths} - {'.'} if not path.startswith(self.ignored)}
        return {path: (ours, true) for path, (ours, true) in pairs.items() if ours != true and (ours is not None or true == 'missing')}


class Watchers(site.Case):
    def setUp(self):
        if not (shutil.which('inotifywait') and shutil.which('node') and os.path.isdir('/usr/share/nodejs/chokidar')):
            self.skipTest('needs inotify-tools, nodejs and node-chokidar')
        super().setUp()
        self.nodes = self.cell(3)
        self.writing, self.watching = (self.machine(name).join(self.nodes[0], role='administrator') for name in ('writer', 'watcher'))
        self.writing.create('work', 'failover=2s', *OPTIONS.contract)
        self.chance, self.counts = random.Random(OPTIONS.seed), collections.Counter()
        self.here = self.writing.mount('work')
        self.writer = Writer(self.chance, self.here, self.path('local'))
        self.submounts, self.reporters = [], []
        self.addCleanup(self.stop_watching)

    def start_watching(self):
        self.there = self.watching.mount('work', '--notify')
        top = self.path('local') if OPTIONS.control else self.there
        # On any file system, inotifywait 3.22 keeps old paths for some subdirectories of a renamed directory.
        self.pictures = {'inotifywait': Picture(top, ignored=('trees/',)), 'fs.watch': Picture(top), 'chokidar': Picture(top)}
        self.pictures['inotifywait'].paths = tree(top)
        self.reporters = [watching.inotifywait(top, self.pictures['inotifywait'].take_inotifywait),
                          watching.node(watching.FS_WATCH, top, self.pictures['fs.watch'].take_node),
                          watching.node(watching.CHOKIDAR, top, self.pictures['chokidar'].take_node)]

    def stop_watching(self):
        while self.reporters:
            self.reporters.pop().end()
        while self.submounts:
            run('umount', '-l', self.submounts.pop())

    def burst(self):
        for _ in range(self.chance.randint(10, 40)):
            self.writer.change()
            self.counts['changes'] += 1

    def during_burst(self, action, delay):
        timer = threading.Timer(delay, action)
        timer.start()
        self.burst()
        timer.join()

    def add_submount(self):
        """It races with the replay of its mount point's creation."""
        name = f'mounts/{next(self.writer.numbers)}'
        self.writer.do(os.mkdir, name)
        run('mount', '-t', 'tmpfs', 'below', f'{self.there}/{name}')
        self.submounts.append(f'{self.there}/{name}')

    def change_times(self):
        """Any commit to the tree advances one of them."""
        run('sync', self.here)
        return {path: os.lstat(f'{self.here}/{path}').st_ctime_ns for path in tree(self.here)}

    def crash(self, delay):
        old = self.watching.release_mount(self.there)
        self.during_burst(lambda: os.kill(old[0], signal.SIGKILL), delay)
        self.watching.await_successor(self.there, old)

    def failover(self, delay):
        primary = self.nodes[self.writing.json('volume', 'show', 'work')['view']['primary'] - 1]
        self.during_burst(primary.kill, delay)
        primary.up()
        self.writing.wait_healthy('work')

    def late(self, delay):
        """The whole replay, and a kill in it, come after the writer's last commit. Returns the change times of that moment."""
        replayer = watching.replayer(self.watching, self.there)
        os.kill(replayer, signal.SIGSTOP)
        self.burst()
        self.add_submount()
        tree(self.there)
        before = self.change_times()
        os.kill(replayer, signal.SIGCONT)
        time.sleep(delay / 4)  # lint: sleep-ok the moment of the kill
        self.watching.crash_mount(self.there)
        return before

    def converge(self, label):
        truth, deadline = tree(self.path('local')), time.monotonic() + OPTIONS.patience
        until('the watchers agree, or their time is over',
              lambda: not any(picture.errors(truth) for picture in self.pictures.values()) or time.monotonic() > deadline,
              OPTIONS.patience + PATIENCE_S)
        for reporter, (name, picture) in zip(self.reporters, self.pictures.items()):
            self.assertEqual(picture.errors(truth), {}, f'{label}: {name}, after\n' + '\n'.join(reporter.lines[-400:]))
            self.assertEqual(picture.torn, [], f'{label}: not whole at CLOSE_WRITE')
        self.assertEqual(tree(self.here), truth, f'{label}: the volume has changed')
        self.assertEqual([path for path in self.submounts if not is_mounted(path)], [], f'{label}: submounts are lost')

    def unmount_during_changes(self):
        self.counts['files read at CLOSE_WRITE'] += self.pictures['inotifywait'].closes
        self.counts['submounts'] += len(self.submounts)
        self.stop_watching()
        pids = self.watching.release_mount(self.there)
        with subprocess.Popen(['sh', '-c', 'while mkdir busy; do rmdir busy; done'], cwd=self.here, start_new_session=True) as busy:
            try:
                self.burst()
                run('umount', self.there)
            finally:
                os.killpg(busy.pid, signal.SIGKILL)
        until('the mount has ended', lambda: not set(pids) & set(self.watching.mount_pids()))
        shutil.rmtree(f'{self.here}/busy', ignore_errors=True)
        for name in 'inbox', 'mounts':
            self.writer.do(shutil.rmtree, name)
            self.writer.do(os.mkdir, name)
        self.counts['unmounts'] += 1

    def test_watchers_converge(self):
        faults = [self.crash, self.crash, self.late, self.crash, self.failover, self.crash, self.late, self.crash, self.crash, self.crash, self.crash]
        while self.counts['kills'] < OPTIONS.kills:
            self.start_watching()
            for fault in faults:
                self.add_submount()
                before = fault(self.chance.uniform(0, 0.1))
                self.counts['failovers' if fault == self.failover else 'kills'] += 1
                self.converge(f'{fault.__name__}, {dict(self.counts)}')
                if before:
                    self.assertEqual(self.change_times(), before, 'the watching mount has committed')
            self.unmount_during_changes()
        self.assertTrue(self.counts['files read at CLOSE_WRITE'])
        print(', '.join(f'{name}: {count}' for name, count in self.counts.items()))


if __name__ == '__main__':
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--seed', type=int, default=1)
    parser.add_argument('--kills', type=int, default=200, help='of the watching mount (default: 200)')
    parser.add_argument('--patience', type=float, default=PATIENCE_S, help='seconds in which the watchers must converge')
    parser.add_argument('--contract', action='append', default=[], metavar='KEY=VALUE')
    parser.add_argument('--control', action='store_true', help="watch the local disk's copy, to tell a watcher's own faults from ours")
    OPTIONS = parser.parse_args()
    harness.main(argv=sys.argv[:1])
