# SPDX-License-Identifier: MIT
"""A local volume: as a test case that runs single commands, and as a child process."""
import json
import os
import signal
import subprocess
import tempfile

from . import case, supervisor
from .processes import PACTFS, is_mounted, libc, mounts_below, text_of, until

__all__ = ['BINARY', 'Case', 'TIMEOUT', 'Volume', 'die_with_parent', 'listing', 'main', 'make_folder', 'mounts_below']
BINARY = PACTFS
TIMEOUT = 120
PR_SET_PDEATHSIG = 1


def listing(folder):
    """Everything below a folder with sizes and contents' hashes, to see that nothing changed."""
    found = []
    for where, folders, files in os.walk(folder):
        for name in folders:
            found.append((os.path.join(where, name), 'dir'))
        for name in files:
            if name == 'lock.mdb':
                continue  # LMDB's table of readers: says nothing that lasts
            path = os.path.join(where, name)
            try:
                with open(path, 'rb') as file:
                    found.append((path, hash(file.read())))
            except OSError:
                found.append((path, 'special'))
    return sorted(found)


class Case(case.Case):
    def setUp(self):
        super().setUp()
        self.home = os.path.join(self.top, 'home')
        self.mount = os.path.join(self.top, 'mnt')
        self.children = []
        self.addCleanup(self.end_children)

    def end_children(self):
        for child in self.children:
            with child:
                child.kill()

    def pid(self, home=None):
        try:
            with open(os.path.join(home or self.home, 'state.json'), encoding='utf-8') as file:
                return json.load(file)['pid']
        except (OSError, ValueError):
            return 0

    def run_pactfs(self, *words, **options):
        return subprocess.run([BINARY, *words], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, errors='surrogateescape',
                              timeout=TIMEOUT, stdin=subprocess.DEVNULL, **options)

    def good(self, *words, code=0, **options):
        done = self.run_pactfs(*words, **options)
        self.assertEqual(done.returncode, code, f'{words}: {done.stdout}{done.stderr}')
        return done.stdout

    def bad(self, *words, code=1, says=(), **options):
        """Refused with one sentence on stderr that says all of `says`."""
        done = self.run_pactfs(*words, **options)
        self.assertEqual(done.returncode, code, f'{words}: {done.stdout}{done.stderr}')
        self.assertTrue(done.stderr.startswith('pactfs: '), done.stderr)
        self.assertEqual(done.stderr.count('\n'), 1, done.stderr)
        for word in says:
            self.assertIn(word, done.stderr)
        return done.stderr

    def up(self, home=None, mount=None):
        return self.good('up', home or self.home, '--mount', mount or self.mount)

    def down(self, home=None):
        return self.good('down', home or self.home)

    def status(self, home=None, code=0):
        return json.loads(self.good('status', '--json', home or self.home, code=code))

    def segments(self):
        folder = os.path.join(self.home, 'volume', 'seg')
        return [os.path.join(folder, n) for n in sorted(os.listdir(folder)) if n.endswith('.seg')]


def die_with_parent():
    libc.prctl(PR_SET_PDEATHSIG, signal.SIGKILL)


def is_alive(path):
    try:
        return os.statvfs(path) and is_mounted(os.path.realpath(path))  # statvfs always asks the server, and stat does not
    except OSError:
        return False  # a killed server has left it


class Volume:
    """One volume under `where`: HOME in where/home, mounted at where/mnt, the daemon's output in where/log."""

    def __init__(self, pactfs, where):
        self.pactfs, self.where = os.path.abspath(pactfs), where
        self.home, self.mnt, self.log = (os.path.join(where, n) for n in ('home', 'mnt', 'log'))
        self.process = None
        os.makedirs(self.mnt, exist_ok=True)

    def start(self):
        with open(self.log, 'ab') as log:
            self.process = supervisor.Child('the daemon', [self.pactfs, 'serve', self.home, '--mount', self.mnt], stdout=log, stderr=log,
                                            preexec_fn=die_with_parent)
        until('the volume is mounted', lambda: self.process.poll() is not None or is_alive(self.mnt))
        if self.process.poll() is not None:
            raise RuntimeError(f'the daemon ended with {self.process.returncode} before it had mounted:\n{self.output()}')

    def output(self):
        return text_of(self.log)[-4000:]

    def end(self, number):
        code = self.process and self.process.end(number)
        self.process = None
        return code

    def kill(self):
        """As a crash would: no warning. The dead mount stays, as it does in life."""
        self.end(signal.SIGKILL)

    def stop(self):
        """As `pactfs down` does; an unclean end is an error."""
        if code := self.end(signal.SIGTERM):
            raise RuntimeError(f'the daemon ended with {code}; its output:\n{self.output()}')

    def resident(self):
        """The daemon's resident memory in bytes."""
        with open(f'/proc/{self.process.pid}/status', encoding='ascii') as status:
            return next(int(line.split()[1]) * 1024 for line in status if line.startswith('VmRSS:'))

    def remove(self):
        self.kill()
        case.remove_folder(os.path.realpath(self.where))


def make_folder(under=None):
    where = tempfile.mkdtemp(prefix='pactfs-test-', dir=under)
    os.chmod(where, 0o755)  # other users take part in some tests
    return where


def main(**options):
    if not os.path.exists('/dev/fuse'):
        case.skip_all('there is no /dev/fuse')
    case.main(**options)
