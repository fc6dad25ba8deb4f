# SPDX-License-Identifier: MIT
"""Carries out the commands of histories on a mount, with the system calls that the usual programs make.

Each mount has a process of its own: it holds files open, which the harness must not (shell.py), and a call that hangs has a deadline.
"""
import errno
import multiprocessing
import os
import shutil
import stat

import shell
from content import Version
from histories import NAME_MAX
from merge_oracle import Entry

BLOCK = 128 << 10  # as cat and cp write
OPEN_FLAGS = {'>': os.O_WRONLY | os.O_TRUNC, '<>': os.O_RDWR, '>>': os.O_WRONLY | os.O_APPEND}


def put(fd, data):
    """A file of several pages takes several writes."""
    block = BLOCK if len(data) > BLOCK else 4096
    while data:
        data = data[os.write(fd, data[:block]):]


def write(path, flags, data, offset=0, mode=None):
    fd = os.open(path, os.O_WRONLY | flags, 0o644)
    try:
        os.lseek(fd, offset, os.SEEK_SET)
        put(fd, data)
        if mode is not None:
            os.fchmod(fd, mode)
    finally:
        os.close(fd)


def save(path, data):
    temporary = path + '.tmp' if fits(path + '.tmp') else os.path.join(os.path.dirname(path), 'sedX7k2Qa')
    write(temporary, os.O_CREAT | os.O_EXCL, data, mode=stat.S_IMODE(os.stat(path).st_mode))
    os.rename(temporary, path)


def save_as_vim(path, data):
    backup, mode = path + '~' if fits(path + '~') else path[:-1] + '~', stat.S_IMODE(os.stat(path).st_mode)
    os.rename(path, backup)
    write(path, os.O_CREAT | os.O_TRUNC, data, mode=mode)
    os.unlink(backup)


def fits(path):
    return len(os.fsencode(os.path.basename(path))) <= NAME_MAX


def read_tree(top, above=None, prefix=''):
    """By descriptors: most of these volumes look up each name of a path anew."""
    tree, folder = {}, os.open(top, os.O_RDONLY, dir_fd=above)
    try:
        for entry in list(os.scandir(folder)):
            state, version = entry.stat(), None
            if stat.S_ISDIR(state.st_mode):
                tree.update(read_tree(entry.name, folder, f'{prefix}{entry.name}/'))
            else:
                fd = os.open(entry.name, os.O_RDONLY, dir_fd=folder)
                version = Version(os.read(fd, state.st_size + 1))
                os.close(fd)
            tree[prefix + entry.name] = Entry(version, stat.S_IMODE(state.st_mode), state.st_ino)
    finally:
        os.close(folder)
    return tree


def spelled(history, path):
    return '/'.join(map(history.spell, path.split('/')))


class Mount:
    """A job is (folder, history, commands). The methods that take jobs return folder -> (kind, sentence) for each job that failed."""

    def __init__(self, top):
        self.top, self.early, self.held = top, {}, {}

    def each(self, jobs, action):
        errors = {}
        for folder, history, commands in jobs:
            os.chdir(os.path.join(self.top, folder))
            for command in commands:
                try:
                    action(folder, history, command)
                except OSError as error:
                    errors[folder] = f'error ({errno.errorcode[error.errno]} in {action.__name__})', f'{command.shell()}: {error.strerror}'
                    break
        fd = os.open(self.top, os.O_RDONLY)
        os.fsync(fd)
        os.close(fd)
        return errors

    def command(self, folder, history, command):
        path, verb = spelled(history, command.path), command.verb
        if verb in ('mv', 'ln'):
            (os.rename if verb == 'mv' else os.link)(path, spelled(history, command.target))
        elif verb in ('write', 'append', 'patch'):
            write(path, {'write': os.O_CREAT | os.O_TRUNC, 'append': os.O_APPEND, 'patch': 0}[verb], command.data(), command.number)
        elif verb in ('save', 'vim'):
            (save if verb == 'save' else save_as_vim)(path, command.data())
        elif verb == 'hold':
            self.held[folder, command] = self.early.pop(folder) if command.number else os.open(path, OPEN_FLAGS[command.target])
            put(self.held[folder, command], command.halves()[0])
        elif verb == 'chmod':
            os.chmod(path, command.number)
        else:
            {'mkdir': os.mkdir, 'rm': os.unlink, 'rmtree': shutil.rmtree}[verb](path)

    def early_open(self, folder, history, command):
        self.early[folder] = os.open(spelled(history, command.path), OPEN_FLAGS[command.target])

    def late_write(self, folder, history, command):
        fd = self.held.pop((folder, command))
        try:
            put(fd, command.halves()[1])
            os.fsync(fd)
        except OSError as error:
            if error.errno != errno.ESTALE or not history.holds_nameless_file(command):  # as on NFS; no version is lost
                raise
        finally:
            os.close(fd)

    # --- what the harness asks for ---

    def create(self, jobs):
        for folder, _, _ in jobs:
            os.mkdir(os.path.join(self.top, folder))
        return self.run(jobs)

    def open(self, jobs):
        return self.each(jobs, self.early_open)

    def run(self, jobs):
        return self.each(jobs, self.command)

    def finish(self, jobs):
        return self.each(jobs, self.late_write)

    def read(self, folders):
        """folder -> its tree, or the error."""
        trees = {}
        for folder in folders:
            try:
                trees[folder] = read_tree(os.path.join(self.top, folder))
            except OSError as error:
                trees[folder] = error
        return trees


def serve(top, pipe):
    os.umask(0o022)
    mount = Mount(top)
    while True:
        method, argument = pipe.recv()
        try:
            pipe.send(getattr(mount, method)(argument))
        except OSError as error:
            pipe.send(error)


class Performer:
    """The process for one mount."""

    def __init__(self, top):
        self.pipe, far = multiprocessing.Pipe()
        self.process = multiprocessing.get_context('fork').Process(target=serve, args=(top, far), daemon=True)
        self.process.start()
        far.close()

    def result(self, what):
        if not self.pipe.poll(shell.DEADLINE_S):
            raise shell.Failed(what, None, f'within {shell.DEADLINE_S} s')
        result = self.pipe.recv()
        if isinstance(result, OSError):
            raise shell.Failed(what, 1, str(result))
        return result

    def end(self):
        self.process.kill()


def together(method, arguments):
    """Calls the method of Mount in each of these performers at once: performer -> argument. Returns the results in that order."""
    for performer, argument in arguments.items():
        performer.pipe.send((method, argument))
    return [performer.result(method) for performer in arguments]
