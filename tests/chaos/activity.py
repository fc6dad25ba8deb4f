# SPDX-License-Identifier: MIT
"""What every kind of work has in common."""
import itertools
import os
import random

import content
import shell


class Wrong(Exception):
    """A command exited with 0, and its result is not what it has to be."""

    def __init__(self, kind, sentence):
        super().__init__(sentence)
        self.kind = kind


class Activity:
    """Work in a directory of its own. A round calls prepare(), then step() again and again from a thread, then finish() and verify().

    users: who may take the next step; two only where each sees the other's changes at once.
    """
    pause_s = 0.2
    survives_errors = False  # otherwise it ends at its first failed command, whose outcome is in doubt
    steps_max = None

    def __init__(self, round_, name, users):
        self.round, self.deployment, self.name, self.users = round_, round_.deployment, name, users
        self.rng = random.Random(f'{round_.seed} {name}')
        self.user = users[0]  # of the current step
        self.steps = 0  # that succeeded
        self.failed = False
        self.tags = itertools.count(1)
        self.written = set()

    def path(self, user=None):
        return os.path.join((user or self.user).mount, self.round.folder, self.name)

    def sh(self, script, user=None):
        return shell.sh(self.path(user), script)

    def new_version(self, size):
        """A local file with contents that no other has, and its version."""
        tag = f'{self.name}.{next(self.tags)}'
        data = content.make(f'{self.round.folder}.{tag}', size)
        source = os.path.join(self.round.scratch, tag)
        with open(source, 'wb') as file:
            file.write(data)
        version = content.Version(data)
        self.written.add(version)
        return source, version

    def prepare(self):
        """Before the fault; the directory exists."""

    def step(self):
        raise NotImplementedError

    def finish(self):
        """After the volume has recovered."""

    def verify(self, copy, strays):
        """Yields (kind, sentence). copy: a local copy of the directory. strays: the tree of files that appeared outside every directory."""
        return ()
