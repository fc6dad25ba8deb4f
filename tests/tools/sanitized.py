#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""sanitized.py TEST.py [ARGUMENT...]: runs a test, and fails if a sanitizer reported anything in any of its processes.

Nodes and mounts run in the background, where nobody reads their stderr; and a test of failover takes a crash for a fault to survive.
"""
import os
import pathlib
import subprocess
import sys
import tempfile


def main(test):
    with tempfile.TemporaryDirectory(prefix='pactfs-reports-') as reports:
        options = {name: f'{os.environ.get(name, "")}:log_path={reports}/report' for name in ('ASAN_OPTIONS', 'UBSAN_OPTIONS', 'TSAN_OPTIONS')}
        code = subprocess.run([sys.executable, *test], env={**os.environ, **options}).returncode
        found = [report.read_text(errors='replace') for report in pathlib.Path(reports).iterdir()]
    print(*found, sep='\n', file=sys.stderr)
    return 1 if found else code


if __name__ == '__main__':
    sys.exit(main(sys.argv[1:]))
