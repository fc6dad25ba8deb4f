#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The programs that compete on several machines in outages.py, and the verdict on what they were told.

    contenders.py KIND MACHINE FOLDER SCRATCH

runs one: it prints an empty line when it is ready, starts at the first byte of its input, and stops at the input's end or its first error.
For each success it prints a prize, which only one machine may win, and the name that it has changed for it.
"""
import collections
import contextlib
import itertools
import os
import pathlib
import select
import subprocess
import sys

JOBS = 300
PAUSE_S = 0.02

Win = collections.namedtuple('Win', 'machine prize name')


def git(folder, *words, check=True):
    done = subprocess.run(['git', '-C', folder, '-c', 'user.name=a', '-c', 'user.email=a@example.org', *words], capture_output=True, text=True,
                          check=False)
    if check and done.returncode:
        raise OSError(f'git {words[0]}: {done.stderr}{done.stdout}')
    return done


class Contender:
    setup = ':'  # a script for the new folder

    def __init__(self, machine, folder, scratch):
        self.machine, self.folder, self.scratch = machine, folder, scratch

    @staticmethod
    def damage(_copy):
        """What is wrong with a copy of the folder, whoever has won."""
        return ''

    @staticmethod
    def is_applied(copy, win):
        return (copy / win.name).exists()

    @staticmethod
    def is_recovered(_files, _win):
        """Asked only if the recovered list of changes has the name."""
        return True


class Jobs(Contender):
    """Takes jobs from one directory by rename."""
    setup = f'seq -f job-%g 0 {JOBS} | xargs touch'

    def step(self, number):
        job = f'job-{number}'
        with contextlib.suppress(FileNotFoundError):
            os.rename(self.folder / job, self.folder / f'{job}.{self.machine}')
            yield job, f'{job}.{self.machine}'


class Claims(Contender):
    """Claims names by mkdir and O_EXCL in turn."""

    def step(self, number):
        path = self.folder / f'claim-{number}'
        with contextlib.suppress(FileExistsError):
            (path.mkdir if number % 2 else path.touch)(exist_ok=False)
            yield path.name, path.name


class Lock(Contender):
    """Increments a counter under a lock that is a directory."""
    setup = 'echo 0 >counter'

    def step(self, _number):
        try:
            (self.folder / 'lock').mkdir()
        except FileExistsError:
            return
        value = int((self.folder / 'counter').read_text()) + 1
        draft = self.folder / f'counter-{value}.{self.machine}'
        draft.write_text(str(value))
        draft.rename(self.folder / 'counter')
        yield value, draft.name
        (self.folder / 'lock').rmdir()

    @staticmethod
    def is_applied(copy, win):
        return int((copy / 'counter').read_text() or 0) >= int(win.prize)


class Notes(Contender):
    """Writes small files into one directory, and never syncs."""

    def step(self, number):
        name = f'note-{number}.{self.machine}'
        (self.folder / name).write_text(name)
        yield name, name

    @staticmethod
    def is_applied(copy, win):
        return (copy / win.name).exists() and (copy / win.name).read_text() == win.name

    @staticmethod
    def is_recovered(files, win):
        return win.name.encode() in files


class Git(Contender):
    """Pushes new branches to one repository."""
    setup = 'git init -q --bare --template= .; git config receive.autogc false'

    def __init__(self, *words):
        super().__init__(*words)
        git(self.scratch, 'init', '-q')

    def step(self, number):
        branch = f'branch-{number}.{self.machine}'
        for index in range(12):
            (self.scratch / str(index)).write_text(f'{branch} {index}')
        git(self.scratch, 'add', '.')
        git(self.scratch, 'commit', '-qm', branch)
        git(self.scratch, 'push', '-q', self.folder, f'HEAD:refs/heads/{branch}')
        yield git(self.scratch, 'rev-parse', 'HEAD').stdout.strip(), branch

    @staticmethod
    def damage(copy):
        done = git(copy, 'fsck', '--full', '--no-dangling', check=False)
        return f'git fsck: {" ".join((done.stdout + done.stderr).split())[:300]}' if done.returncode else ''

    @staticmethod
    def is_applied(copy, win):
        return git(copy, 'rev-parse', win.name, check=False).stdout.strip() == win.prize


KINDS = {kind.__name__.lower(): kind for kind in (Jobs, Claims, Lock, Notes, Git)}


def verdicts(kind, copy, wins, kept_names, kept_files):
    """Yields (kind of finding, sentence). kept_names has (machine, name) for each recovered change, and kept_files the recovered contents."""
    winners = collections.defaultdict(list)
    for win in wins:
        if (win.machine, win.name) in kept_names and kind.is_recovered(kept_files, win):
            continue
        winners[win.prize].append(win.machine)
        if not kind.is_applied(copy, win):
            yield 'lost', f'{win.machine} was told that it had made {win.name}'
    for prize, machines in winners.items():
        if len(machines) > 1:
            yield 'two winners', f'{prize} went to {" and ".join(machines)}'
    if damage := kind.damage(copy):
        yield 'damaged', damage


def main(kind, machine, folder, scratch):
    contender = KINDS[kind](machine, pathlib.Path(folder), pathlib.Path(scratch))
    print(flush=True)
    os.read(0, 1)
    try:
        for number in itertools.count():
            for win in contender.step(number):
                print(*win, flush=True)
            if select.select([0], [], [], PAUSE_S)[0]:
                return
    except (OSError, ValueError) as error:
        sys.exit(str(error))


if __name__ == '__main__':
    main(*sys.argv[1:])
