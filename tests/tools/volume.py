#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A PactFS volume for the length of a test.

  volume.py PACTFS COMMAND ARG...      makes a volume in a temporary directory, mounts it, runs COMMAND with every
                                       "{}" in an argument replaced by the mount point, takes the volume down, removes it,
                                       and exits as COMMAND did
  volume.py --plain DIR COMMAND ARG... the same in a new folder under DIR, on whatever file system that is
"""
import os
import shutil
import signal
import subprocess
import sys

from harness import setting_up, supervise
from harness.volume import Volume, make_folder


def on_volume(pactfs, command):
    volume = Volume(pactfs, make_folder(os.environ.get('PACTFS_TEST_DIR')))
    try:
        with setting_up():
            volume.start()
        code = subprocess.run([a.replace('{}', volume.mnt) for a in command]).returncode
        volume.stop()
        return code
    except RuntimeError as problem:
        print(problem)
        return 1
    finally:
        volume.remove()


def on_plain_folder(under, command):
    where = make_folder(under)
    try:
        return subprocess.run([a.replace('{}', where) for a in command]).returncode
    finally:
        shutil.rmtree(where)


def leave(number, frame):
    raise SystemExit(128 + number)


def main():
    supervise()
    signal.signal(signal.SIGTERM, leave)
    if len(sys.argv) >= 4 and sys.argv[1] == '--plain':
        return on_plain_folder(sys.argv[2], sys.argv[3:])
    if len(sys.argv) < 3 or sys.argv[1].startswith('-'):
        print(__doc__, file=sys.stderr)
        return 2
    if not os.path.exists('/dev/fuse'):
        print('skipped: this machine has no /dev/fuse')
        return 77
    return on_volume(sys.argv[1], sys.argv[2:])


if __name__ == '__main__':
    sys.exit(main())
