# SPDX-License-Identifier: MIT
"""Programs that report changes: pactfs watch, inotifywait, Node's fs.watch and chokidar. Each is read by a thread."""
import os
import signal
import subprocess
import threading

from .processes import PATIENCE_S, until

INOTIFY_EVENTS = 'create,modify,attrib,close_write,moved_from,moved_to,delete,delete_self'
CHOKIDAR = '''
const watcher = require('chokidar').watch('.', {cwd: process.argv[1], atomic: false});
watcher.on('all', (event, path) => console.log(event, path)).on('ready', () => console.log('ready'));
watcher.on('error', error => console.log('error', error.code));
'''
# It learns of names only from events, as a program that uses fs.watch does.
FS_WATCH = '''
const fs = require('fs'), top = process.argv[1], watched = new Map();
function look(path) {
    const found = fs.lstatSync(`${top}/${path}`, {throwIfNoEntry: false});
    console.log(!found ? 'unlink' : found.isDirectory() ? 'addDir' : 'add', path);
    if (!found || watched.get(path)?.ino !== found.ino)
        for (const [below, watch] of watched)
            if (below === path || below.startsWith(`${path}/`)) { watch.close(); watched.delete(below); }
    if (!found || !found.isDirectory() || watched.has(path)) return;
    const child = name => path === '.' ? name : `${path}/${name}`;
    console.log('empty', path);
    watched.set(path, Object.assign(fs.watch(`${top}/${path}`, (_, name) => tried(child(name))), {ino: found.ino}));
    fs.readdirSync(`${top}/${path}`).forEach(name => tried(child(name)));
}
function tried(path) {
    try { look(path); } catch (error) {
        if (error.code === 'ENOTDIR' || error.code === 'ENOENT') console.log('unlink', path); else setTimeout(tried, 50, path);
    }
}
look('.');
console.log('ready');
'''


class Reporter:
    """A running program, and the lines that it has printed. `each` sees every line as it comes."""

    def __init__(self, words, ready, each=None, env=None):
        self.lines, self.taken, self.each = [], 0, each
        self.changed = threading.Condition()
        self.process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, cwd='/',
                                        text=True, errors='replace', env=env)
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()
        self.through(ready)

    def read(self):
        for line in self.process.stdout:
            line = ' '.join(line.split())
            if self.each:
                self.each(line)
            with self.changed:
                self.lines.append(line)
                self.changed.notify_all()

    def through(self, last):
        """The lines since the previous call that come before the first one with `last`."""
        def found():
            return next((i + 1 for i in range(self.taken, len(self.lines)) if last in self.lines[i]), 0)
        with self.changed:
            end = self.changed.wait_for(found, PATIENCE_S)
            assert end, f'{self.process.args[0]} has not printed {last!r}, only {self.lines[self.taken:][-20:]}'
            lines, self.taken = self.lines[self.taken:end - 1], end
        return lines

    def end(self):
        """Returns its exit code."""
        self.process.send_signal(signal.SIGCONT)
        self.process.terminate()
        code = self.process.wait(PATIENCE_S)
        self.reader.join(PATIENCE_S)
        self.process.stdout.close()
        return code


def feed(machine, path, *words, each=None):
    env = {**os.environ, 'PACTFS_HOME': machine.home, 'PACTFS_CELLS': machine.site.path('cells')}
    return Reporter([machine.program, 'watch', path, *words], 'rescan', each, env)


def inotifywait(path, each=None):
    """Its lines are "EVENTS ./PATH"."""
    words = ['env', '-C', path if os.path.isdir(path) else os.path.dirname(path), 'inotifywait', '-mr', '-e', INOTIFY_EVENTS]
    target = '.' if os.path.isdir(path) else f'./{os.path.basename(path)}'
    return Reporter([*words, '--format', '%e %w%f', target], 'Watches established', each)


def node(script, path, each=None):
    return Reporter(['node', '-e', script, path], 'ready', each, {**os.environ, 'NODE_PATH': '/usr/share/nodejs'})


def replayer(machine, where):
    """The ID of the process that raises the events of a mount."""
    pid, = machine.mount_pids(where)
    return int(until('it has a replayer', lambda: subprocess.run(['pgrep', '-f', f'^pactfs-replayer {pid}'], capture_output=True).stdout))
