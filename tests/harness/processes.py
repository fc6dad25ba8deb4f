# SPDX-License-Identifier: MIT
"""Processes, mounts and ports of this machine, and waiting for them."""
import contextlib
import ctypes
import glob
import json
import os
import pathlib
import random
import re
import select
import signal
import socket
import subprocess
import time

PACTFS = os.path.abspath(os.environ.get('PACTFS', 'build/pactfs'))
PATIENCE_S = 90  # for what must happen soon, on a machine that may be doing other things
MNT_DETACH = 2
libc = ctypes.CDLL(None, use_errno=True)
given_ports = set()


def until(what, true, seconds=PATIENCE_S):
    """What true() returns, as soon as it is something. The pauses grow, so that a long wait costs little processor time."""
    began = time.monotonic()
    while not (found := true()):
        waited = time.monotonic() - began
        if waited > seconds:
            raise TimeoutError(f'waited {seconds} s for: {what}')
        time.sleep(min(0.03 + waited / 50, 0.25))  # lint: sleep-ok other processes are polled
    return found


def run(*words, timeout=PATIENCE_S):
    """The output of a command that must succeed."""
    done = subprocess.run(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=timeout,
                          check=False)
    if done.returncode:
        raise RuntimeError(f'{" ".join(words)}: {done.stdout.strip()}')
    return done.stdout


def text_of(path):
    """Empty if the file cannot be read."""
    try:
        return pathlib.Path(path).read_text(encoding='utf-8', errors='replace')
    except OSError:
        return ''


def free_port(count=3):
    """The first of some unused ports in a row, below the ephemeral range. No port is given twice: a stopped node needs its own again."""
    while True:
        first = random.SystemRandom().randrange(20000, 32000)
        ports = range(first, first + count)
        if given_ports.isdisjoint(ports):
            given_ports.update(ports)
            with contextlib.suppress(OSError):
                for port in ports:
                    with socket.socket() as probe:
                        probe.bind(('127.0.0.1', port))
                return first


def process_state(pid):
    """The letter of /proc/PID/stat; None: there is no such process."""
    return text_of(f'/proc/{pid}/stat').rpartition(')')[2][1:2] or None


def has_home(pid, home):
    return not {home, os.path.realpath(home)}.isdisjoint(text_of(f'/proc/{pid}/cmdline').split('\0'))


def children_of(pid):
    return [int(word) for path in glob.glob(f'/proc/{pid}/task/*/children') for word in text_of(path).split()]


def family_of(pid):
    """The process and all below it."""
    found = [pid]
    for child in found:
        found += children_of(child)
    return found


def wait_gone(pid, seconds=PATIENCE_S):
    """Until all threads of the process have ended. False: they did not."""
    try:
        handle = os.pidfd_open(pid)
    except OSError:
        return True
    poll = select.poll()
    poll.register(handle, select.POLLIN)
    try:
        return bool(poll.poll(seconds * 1000))
    finally:
        os.close(handle)


def signal_all(pids, number):
    for pid in pids:
        assert pid > 0
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


def keepers_of(pid):
    """The standby process of a mount's process. It has no command line for a moment when it starts, but the program's name."""
    if text_of(f'/proc/{pid}/cmdline').split('\0')[1:2] != ['agent']:
        return []
    return [child for child in children_of(pid) if text_of(f'/proc/{child}/comm').startswith(('exe', 'pactfs'))]


def kill_keeper(pid):
    """A mount's process is stopped, so that it starts no other keeper, and can then be killed for good. Other processes are left alone."""
    if keepers_of(pid):
        signal_all([pid], signal.SIGSTOP)
        kill_all(keepers_of(pid))


def kill_all(pids):
    """Kills the processes at once, as a power cut does, and waits for them. A mount does not survive that."""
    for pid in pids:
        kill_keeper(pid)
    signal_all(pids, signal.SIGKILL)
    for pid in pids:
        wait_gone(pid)


def node_pid(home):
    """The process that serves this home, or 0. The state file of a crashed or copied home names none, or another."""
    with contextlib.suppress(ValueError, KeyError):
        pid = json.loads(text_of(f'{home}/state.json'))['pid']
        if has_home(pid, home):
            return pid
    return 0


def mount_pids(home, where=None):
    """The running processes behind the mounts of a cell's home, or behind the one at `where`."""
    found = []
    for path in glob.glob(f'{glob.escape(home)}/mounts/*'):
        if '.' not in os.path.basename(path):
            with contextlib.suppress(ValueError, KeyError):
                entry = json.loads(text_of(path))
                if where in (None, entry['dir']) and has_home(entry['pid'], home):
                    found.append(entry['pid'])
    return found


def mounts_below(folder):
    """The mount points at and below the folder, oldest first; also those whose process has died."""
    lines = pathlib.Path('/proc/self/mounts').read_bytes().split(b'\n')[:-1]
    points = [os.fsdecode(re.sub(rb'\\(\d{3})', lambda escape: bytes([int(escape[1], 8)]), line.split(b' ')[1])) for line in lines]
    return [point for point in points if (point + '/').startswith(folder + '/')]


def is_mounted(where):
    return where in mounts_below(where)


def detach(folder):
    """Removes the mounts at and below the folder, without waiting for their servers."""
    for point in reversed(mounts_below(folder)):
        if libc.umount2(os.fsencode(point), MNT_DETACH) != 0 and os.geteuid() != 0:
            subprocess.run(['fusermount3', '-u', '-z', point], check=False)
