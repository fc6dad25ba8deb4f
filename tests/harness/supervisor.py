# SPDX-License-Identifier: MIT
"""Notices every crash among a test's processes.

A test of failover takes a crash for a fault to survive, and nobody reads a daemon's stderr. So each of these leaves a report in one
folder, and a test with a report fails:

  1. pactfs itself, on a fatal signal or a broken invariant (src/io/os/crash_note.h).
  2. A sanitizer.
  3. The supervisor, which is the test's parent and inherits its daemons: when one of them ends with an error.
  4. The test: when a process that it watches has ended, in any way, without being asked to.
"""
import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import traceback

from .processes import PACTFS, PATIENCE_S, detach, family_of, kill_all, kill_keeper, libc, mounts_below, run, signal_all, text_of, wait_gone

SETUP_TIMED_OUT = os.EX_TEMPFAIL  # the only exit code after which scripts/test runs a test again
SKIPPED = 77
ENDINGS = (signal.SIGKILL, signal.SIGTERM, signal.SIGINT, signal.SIGHUP, signal.SIGPIPE)  # these come from outside
PR_SET_CHILD_SUBREAPER = 36
CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000

folder = None  # of the reports; None in a program without a supervisor, such as a benchmark
isolated = False
ancestor = os.getpid()  # of all the test's processes
watched = {}   # pid -> description


class Late(AssertionError):
    """A test case has waited in vain."""


class SetupTimeout(TimeoutError):
    """The machine was too slow to prepare the test, which has not begun."""


@contextlib.contextmanager
def setting_up():
    try:
        yield
    except (Late, TimeoutError, subprocess.TimeoutExpired) as error:
        raise SetupTimeout(str(error)) from error


def report(kind, pid, text):
    if not folder:
        raise RuntimeError(text)
    (folder / f'{kind}.{pid}').write_text(text + '\n', errors='replace')


def watch(pid, what):
    """The process has to run until release() or expect_exit()."""
    watched[pid] = what


def release(pid):
    """The test is about to end the process. It must still run now."""
    what = watched.pop(pid, None)
    if what and wait_gone(pid, 0):
        report('unrequested', pid, f'{what} (process {pid}) has ended, and nobody asked it to')


def expect_exit(pid):
    """The process may end, or have ended, by itself and with any exit code. A crash still counts."""
    watched.pop(pid, None)
    if folder:
        (folder / f'expected.{pid}').touch()


@contextlib.contextmanager
def orphans_may_fail():
    """For a test that kills a command while it starts daemons. These may then fail to start. A crash still counts."""
    earlier = reports()
    yield
    for pid in all_processes() + [int(name.split('.')[1]) for name in reports() if name.startswith('exit.') and name not in earlier]:
        (folder / f'expected.{pid}').touch()


def release_all():
    for pid in list(watched):
        release(pid)


class Child(subprocess.Popen):
    """A node or a mount that has to run until the test signals its end, or waits for its exit code."""

    def __init__(self, what, words, **options):
        super().__init__(words, stdin=subprocess.DEVNULL, **options)
        self.what = what
        watch(self.pid, what)

    def send_signal(self, sig):
        if sig in ENDINGS:
            release(self.pid)
        if sig == signal.SIGKILL and self.poll() is None:
            kill_keeper(self.pid)
        super().send_signal(sig)

    def wait(self, timeout=PATIENCE_S):
        code = super().wait(timeout)
        watched.pop(self.pid, None)
        if code < 0 and -code not in ENDINGS:
            report('signal', self.pid, f'{self.what} died of signal {-code}')
        return code

    def end(self, number):
        """Returns the exit code, which must not be that of a failure."""
        self.send_signal(number)
        code = self.wait()
        if code > 0:
            report('exit', self.pid, f'{self.what} ended with exit code {code}')
        return code


def reports():
    """The text of each report so far, by its name."""
    names = sorted(os.listdir(folder)) if folder else []
    excused = {name.replace('expected.', kind) for name in names if name.startswith('expected.') for kind in ('expected.', 'exit.')}
    return {name: text_of(folder / name) for name in names if name not in excused}


def all_processes():
    """All that the test has started, daemons included. A mount's notifier is left out: it has to outlive the mount, and then ends."""
    return [pid for pid in family_of(ancestor)[1:] if pid != os.getpid() and text_of(f'/proc/{pid}/comm') != 'pactfs-notifier\n']


def isolate():
    """Gives this process its own ports and mounts, if it may have them."""
    global isolated
    if libc.unshare(CLONE_NEWNS | CLONE_NEWNET) != 0:
        return
    run('mount', '--make-rprivate', '/')
    # A copy of another test's mount would keep that file system alive after its umount.
    needed = (os.getcwd(), os.path.realpath(__file__), PACTFS, tempfile.gettempdir(), os.environ.get('PACTFS_TEST_DIR', ''))
    for point in mounts_below(tempfile.gettempdir()):
        if '/pactfs-' in point and not any(path.startswith(point) for path in needed):
            detach(point)
    os.makedirs('/run/netns', exist_ok=True)
    run('mount', '-t', 'tmpfs', 'netns', '/run/netns')
    run('ip', 'link', 'set', 'lo', 'up')
    isolated = True


def reap(pid):
    """Returns the exit code of a child that has ended; negative: a signal. The report exists before the process vanishes."""
    head, _, tail = text_of(f'/proc/{pid}/stat').rpartition(')')
    name, is_daemon = head.partition('(')[2], tail.split()[3:4] == [str(pid)]
    end = os.waitid(os.P_PID, pid, os.WEXITED | os.WNOWAIT)
    code = end.si_status if end.si_code == os.CLD_EXITED else -end.si_status
    if name.startswith('pactfs') or name == 'exe':  # pactfs starts its daemons as /proc/self/exe
        if code < 0 and -code not in ENDINGS:
            report('signal', pid, f'pactfs (process {pid}) died of signal {-code}')
        elif code > 0 and is_daemon:
            report('exit', pid, f'a daemon of pactfs (process {pid}) ended with exit code {code}')
    os.waitpid(pid, 0)
    return code


def oversee(test):
    """Waits for the test, and ends what it left. Returns the verdict as an exit code."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # the terminal sends it to the test too
    signal.signal(signal.SIGTERM, lambda number, _: signal_all([test], number))
    while (ended := os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOWAIT).si_pid) != test:
        reap(ended)
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    code = reap(test)
    with contextlib.suppress(ChildProcessError):
        while left := os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOWAIT | os.WNOHANG):
            reap(left.si_pid)
    kill_all(all_processes())
    found = reports()
    for name, text in found.items():
        print(f'--- FAILED: {name}\n{text}', file=sys.stderr, flush=True)
    shutil.rmtree(folder, ignore_errors=True)
    return 1 if found else code if code >= 0 else 128 - code


def on_exception(_kind, error, _trace):
    traceback.print_exception(error)
    if isinstance(error, SetupTimeout):
        sys.exit(SETUP_TIMED_OUT)


def supervise(namespaces=True):
    """Forks, and returns in the child; the parent exits with the verdict. Call it before any thread or process is started."""
    global folder, ancestor
    if folder:
        return
    if namespaces:
        isolate()
    folder = pathlib.Path(tempfile.mkdtemp(prefix='pactfs-reports-'))
    ancestor = os.getpid()
    folder.chmod(0o1777)  # some tests run pactfs as another user
    os.environ['PACTFS_CRASH_DIR'] = str(folder)
    for name in ('ASAN_OPTIONS', 'UBSAN_OPTIONS', 'TSAN_OPTIONS'):
        os.environ[name] = f'{os.environ.get(name, "")}:log_path={folder}/sanitizer'
    os.environ['UBSAN_OPTIONS'] += ':halt_on_error=1:abort_on_error=1'  # beside ASan, gcc's UBSan ignores log_path
    libc.prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    sys.stdout.flush()
    if test := os.fork():
        os._exit(oversee(test))
    sys.excepthook = on_exception
