#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""local_test.py PACTFS: what a kernel and the daemon of a local volume agree on.

  lookups  in one directory do not wait for one another's answers. The daemon is stopped, so nothing is answered, and several
           programs look for names: the kernel then has a request of each, or of the first alone. How many, its control file
           system says.
  noatime  as an option of the mount, given at any time: reading moves no time of access.
"""
import ctypes
import itertools
import os
import signal
import subprocess
import sys
import time

from harness import processes, supervise, volume

LOOKERS = 4
SECONDS = 30


def count(path):
    with open(path, encoding='ascii') as waiting:
        return int(waiting.read())


def look(mnt, control):
    """How many requests wait, at most, while LOOKERS programs look for names that the kernel does not know."""
    waiting = f'{control}/{os.minor(os.stat(mnt).st_dev)}/waiting'
    lookers = [subprocess.Popen(['stat', f'{mnt}/none{i}'], stderr=subprocess.DEVNULL) for i in range(LOOKERS)]
    end = time.monotonic() + SECONDS
    most = 0
    while most < LOOKERS and time.monotonic() < end:
        most = max(most, count(waiting))
    return most, lookers


def moves(path, round_):
    """Does the time of access when the directory is listed? The kernel has kept a listing unless it was changed."""
    os.utime(path, (100, 200 + round_))
    os.listdir(path)
    return os.stat(path).st_atime != 100


def heeds_noatime(mnt):
    """The daemon looks at the options now and then."""
    path = os.path.join(mnt, 'dir')
    rounds = itertools.count()
    os.mkdir(path)
    for option, wanted in (('noatime', False), ('strictatime', True), ('nodiratime', False)):
        subprocess.run(['mount', '-o', f'remount,bind,{option}', mnt], check=True)
        end = time.monotonic() + SECONDS
        while moves(path, next(rounds)) != wanted:
            if time.monotonic() > end:
                print(f'with {option} the time of access {"stays" if wanted else "moves"}')
                return False
    return True


def main():
    if os.geteuid() != 0 or not os.path.exists('/dev/fuse'):
        print('skipped: needs root and /dev/fuse')
        return 77
    one = volume.Volume(sys.argv[1], volume.make_folder())
    control = os.path.join(one.where, 'control')
    os.mkdir(control)
    if processes.libc.mount(b'fusectl', os.fsencode(control), b'fusectl', 0, None) != 0:
        print(f'skipped: the control file system of FUSE cannot be mounted: {os.strerror(ctypes.get_errno())}')
        one.remove()
        return 77
    try:
        one.start()
        one.process.send_signal(signal.SIGSTOP)
        try:
            most, lookers = look(one.mnt, control)
        finally:
            one.process.send_signal(signal.SIGCONT)
        for looker in lookers:
            looker.wait(SECONDS)
        print(f'{most} of {LOOKERS} lookups were under way at once')
        good = heeds_noatime(one.mnt) and most == LOOKERS
        one.stop()
        return not good
    finally:
        processes.detach(control)
        one.remove()


if __name__ == '__main__':
    supervise()
    sys.exit(main())
