# SPDX-License-Identifier: MIT
"""Steady work: large files, lines appended to a shared log, and a user who looks at everything."""
import os
import sys

import content
import oracle
import shell
from activity import Activity, Wrong

# Python repeats a call after EINTR, as most runtimes do.
SIGNALLED_APPEND = """import os, signal
signal.signal(signal.SIGALRM, lambda *_: None)
signal.setitimer(signal.ITIMER_REAL, 0.1, 0.1)
log = os.open("../log", os.O_WRONLY | os.O_APPEND | os.O_SYNC)
for line in open(0, "rb"):
    os.write(log, line)
signal.setitimer(signal.ITIMER_REAL, 0)"""


class LargeFiles(Activity):
    def prepare(self):
        self.steps_max = self.round.fault.large_files + (3 if self.deployment.promise.chunk_copies else 1)  # so that a chunk is being written
        self.expected, self.in_doubt = {}, set()

    def step(self):
        source, version = self.new_version(self.rng.randrange(20 << 20, 28 << 20))
        name = f'large-{self.steps}'
        self.in_doubt = {name}
        self.sh(f'dd if={source} of={name} bs=1M conv=fsync status=none')
        self.expected[name], self.in_doubt = version, set()
        os.unlink(source)

    def finish(self):
        if self.round.calm and self.steps and self.deployment.promise.chunk_copies and not self.deployment.chunk_copies():
            raise Wrong('no chunks', 'the large files are in no chunk')

    def verify(self, copy, strays):
        found = content.tree(copy)
        yield from oracle.differences(self.expected, found, self.in_doubt)
        for name in self.in_doubt if self.round.fault.harmless else ():
            yield 'lost (nothing had failed)', f'{name} holds {found.get(name, "nothing")} of at least {20 << 20} bytes'


class CodedFile(Activity):
    """A file is erasure coded before the fault, and is read during it."""
    pause_s = 0.5

    def prepare(self):
        before = set(self.deployment.chunk_copies())
        source, self.version = self.new_version(3 << 20)
        self.sh(f'dd if={source} of=file bs=1M conv=fsync status=none; sync .')
        self.deployment.expect('a new chunk is erasure coded', lambda: self.deployment.coded_chunks() - before)

    def step(self):
        found = content.Version(self.sh('dd if=file bs=1M iflag=direct status=none'))
        if found != self.version:
            raise Wrong('wrong read', f'the file holds {found} instead of {self.version}')

    def verify(self, copy, strays):
        yield from oracle.differences({'file': self.version}, content.tree(copy))


class Appender(Activity):
    """Its steps also show whether the volume takes changes."""
    survives_errors = True

    def prepare(self):
        self.attempted, self.acknowledged = [], []
        self.sh(': >> ../log; sync ../log')

    def step(self):
        line = f'{self.name}-{len(self.attempted)}'
        self.attempted.append(line)
        if self.round.fault.signals:  # the fault mostly finds the file open, so that the write waits
            self.sh(f"(sleep 1; echo {line}) | {sys.executable} -ISc '{SIGNALLED_APPEND}'")
        else:
            self.sh(f'echo {line} | dd of=../log oflag=append conv=notrunc,fsync status=none')
        self.acknowledged.append(line)

    def verify(self, copy, strays):
        lines = shell.sh(copy, 'cat ../log || :').decode(errors='replace').splitlines()
        return oracle.appended(self.acknowledged, self.attempted, lines)


class Browser(Activity):
    """Takes the leases of other users away, as a file manager does."""
    pause_s = 1
    survives_errors = True

    def step(self):
        try:
            self.sh('ls -l ../*/ > /dev/null')
        except shell.Failed as failure:
            removed = failure.said.count('No such file or directory') + failure.said.count('Stale file handle')
            if not failure.code or not removed or failure.said.count('ls: ') != removed:
                raise
