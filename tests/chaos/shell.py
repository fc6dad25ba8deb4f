# SPDX-License-Identifier: MIT
"""Child processes with a deadline.

All access to a mount goes through here. The harness itself opens no file on a mount: a child would inherit it, and wait in close() for a
volume that only this child, a `tc` for example, can bring back.
"""
import os
import signal
import subprocess
import time

DEADLINE_S = 240
ENVIRONMENT = {**os.environ, 'LC_ALL': 'C', 'PACTFS_WAYS': 'kept', 'GIT_CONFIG_GLOBAL': os.devnull, 'GIT_CONFIG_SYSTEM': os.devnull}


class Failed(Exception):
    """A command ended with another exit code than 0. code: None if it did not end in time."""

    def __init__(self, what, code, said):
        self.code, self.said = code, ' '.join(said.split())
        super().__init__(f'`{what}` {"did not end" if code is None else f"exited with {code}"}: {self.said[:400]}')


def start(words, stdin=subprocess.DEVNULL):
    return subprocess.Popen(words, stdin=stdin, stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=ENVIRONMENT, start_new_session=True)


def finish(child, what, seconds=DEADLINE_S):
    """The child's standard output, as bytes."""
    try:
        out, err = child.communicate(timeout=seconds)
    except subprocess.TimeoutExpired:
        os.killpg(child.pid, signal.SIGKILL)
        raise Failed(what, None, f'within {seconds} s') from None
    if child.returncode:
        raise Failed(what, child.returncode, (err + out[-400:]).decode(errors='replace'))
    return out


def script_words(folder, script):
    return ['sh', '-ec', f'cd "$0"; {script}', folder]


def sh(folder, script, seconds=DEADLINE_S):
    """Runs the script in the folder; it ends at its first command that fails."""
    return finish(start(script_words(folder, script)), script, seconds)


def within(seconds, condition):
    """Whether the condition became true in time. A command that fails in it counts as false."""
    deadline = time.monotonic() + seconds
    while True:
        try:
            if condition():
                return True
        except Failed:
            pass
        if time.monotonic() > deadline:
            return False
        time.sleep(0.1)  # lint: sleep-ok other processes are polled
