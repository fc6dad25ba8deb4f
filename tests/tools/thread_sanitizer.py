#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""thread_sanitizer.py BUILD [TEST.py [ARGUMENT...]]: runs a test of tests/cell with nodes and mounts that are built with
ThreadSanitizer, and fails on any report. It runs only with PACTFS_SOAK=1.

It builds that program in BUILD/tsan, or takes PACTFS_TSAN=PROGRAM. The default test is the cell of tests/cell/threads_test.py.
"""
import os
import subprocess
import sys

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
SKIPPED = 77


def built(folder):
    # The instrumentation gives gcc warnings of its own.
    subprocess.run(['scripts/build', folder, '-Dwerror=false', '-Db_sanitize=thread', '-Db_lundef=false', '-Doptimization=0',
                    '-Ddebug=false', '-Dc_args=-g1', 'pactfs'], cwd=TOP, check=True)
    return os.path.join(folder, 'pactfs')


def main(build, *test):
    if not os.environ.get('PACTFS_SOAK'):
        print('skipped: PACTFS_SOAK=1')
        return SKIPPED
    program = os.environ.get('PACTFS_TSAN') or built(os.path.join(os.path.abspath(build), 'tsan'))
    os.environ.update(PACTFS=program, TSAN_OPTIONS=f'{os.environ.get("TSAN_OPTIONS", "")}:suppressions={TOP}/tests/tools/thread_sanitizer.txt')
    return subprocess.call([sys.executable, *(test or [os.path.join(TOP, 'tests', 'cell', 'threads_test.py'), 'Everything'])])


if __name__ == '__main__':
    sys.exit(main(*sys.argv[1:]))
