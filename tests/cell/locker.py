#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A program that locks what it is told to. One line of JSON on stdin for each call, one on stdout for its outcome.

  ["open", PATH]  ["close", FD]  ["dup", FD]  ["fcntl", FD, CMD, TYPE, START, LENGTH]  ["flock", FD, OPERATION]  ["write", FD, TEXT]
  ["posix_fallocate" | "ftruncate" | "copy_file_range", ...]: as in the module os
  ["alarm", SECONDS]: whatever waits then is interrupted
"""
import errno
import fcntl
import json
import os
import signal
import struct
import sys

LAYOUT = '@hhqqi4x'  # struct flock


def interrupted(number, frame):
    raise InterruptedError(errno.EINTR, 'interrupted')


def call(name, *words):
    if name == 'open':
        return os.open(words[0], os.O_RDWR | os.O_CREAT, 0o644)
    if name == 'close':
        return os.close(words[0])
    if name == 'dup':
        return os.dup(words[0])
    if name == 'fcntl':
        fd, command, kind, start, length = words
        answer = fcntl.fcntl(fd, command, struct.pack(LAYOUT, kind, os.SEEK_SET, start, length, 0))
        return struct.unpack(LAYOUT, answer)
    if name == 'flock':
        return fcntl.flock(*words)
    if name == 'write':
        return os.pwrite(words[0], words[1].encode(), 0)
    if name in ('posix_fallocate', 'ftruncate', 'copy_file_range'):
        return getattr(os, name)(*words)
    return signal.setitimer(signal.ITIMER_REAL, words[0])


signal.signal(signal.SIGALRM, interrupted)
for line in sys.stdin:
    try:
        outcome = call(*json.loads(line))
    except OSError as error:
        outcome = errno.errorcode[error.errno].replace('EDEADLOCK', 'EDEADLK')  # two names
    print(json.dumps(outcome), flush=True)
