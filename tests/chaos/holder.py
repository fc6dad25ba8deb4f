#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A program that keeps a file open on a mount, for tests that must open none themselves (shell.py). Argument: the file."""
import ast
import errno
import fcntl
import mmap
import os
import sqlite3
import subprocess
import sys

import shell


class Holder:
    """holder('os.fstat(fd).st_size') is the value of the expression in that program, or the name of its errno, or SQLite's message."""

    def __init__(self, test, path):
        self.child = shell.start([sys.executable, __file__, path], stdin=subprocess.PIPE)
        test.addCleanup(self.child.kill)

    def __call__(self, expression):
        self.child.stdin.write(expression.encode() + b'\n')
        self.child.stdin.flush()
        line = self.child.stdout.readline()
        if not line:
            shell.finish(self.child, expression)
        return ast.literal_eval(line.decode())

    def close(self):
        shell.finish(self.child, 'holder.py')


def serve(path):
    names = {'os': os, 'fcntl': fcntl, 'mmap': mmap, 'sqlite3': sqlite3, 'path': path, 'fd': os.open(path, os.O_RDWR)}
    for line in sys.stdin:
        try:
            print(repr(eval(line, names)), flush=True)
        except OSError as error:
            print(repr(errno.errorcode[error.errno]), flush=True)
        except sqlite3.Error as error:
            print(repr(str(error)), flush=True)


if __name__ == '__main__':
    serve(sys.argv[1])
