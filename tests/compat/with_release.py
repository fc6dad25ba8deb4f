#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Runs a test with the previous release's program, which it names in PACTFS_RELEASED. Unless that variable names one already, the program
is built from git once, in build-releases.

  with_release.py TEST.py [ARGUMENT...]
  with_release.py --build       only builds the release

Exit code 77: this checkout lacks the history.
"""
import fcntl
import os
import pathlib
import shutil
import subprocess
import sys

import releases

FOLDER = pathlib.Path(releases.TOP, 'build-releases')
SKIPPED = 77


def program_of(release: str) -> pathlib.Path:
    """Several tests may ask at once. An interrupted build leaves no program."""
    program = FOLDER / releases.COMMITS[release] / 'pactfs'
    sources = program.with_name('sources')
    program.parent.mkdir(parents=True, exist_ok=True)
    with open(program.with_name('lock'), 'w', encoding='ascii') as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not program.exists():
            print(f'building release {release}', flush=True)
            shutil.rmtree(sources, ignore_errors=True)
            sources.mkdir()
            os.rename(releases.build(release, sources), program)
            shutil.rmtree(sources)
    return program


def main(words: list[str]) -> int | str:
    release, given = releases.PREVIOUS, os.environ.get('PACTFS_RELEASED')
    if not words:
        return str(__doc__)
    if not given and not releases.in_git(release):
        print(f'skipped: this checkout lacks the commit of release {release}; run: git fetch --unshallow')
        return 0 if words == ['--build'] else SKIPPED
    program = os.path.abspath(given or program_of(release))
    if not subprocess.check_output([program, '--version'], text=True).startswith(f'pactfs {release}.'):
        return f'{program} is not release {release}'
    if words == ['--build']:
        return 0
    os.environ['PACTFS_RELEASED'] = program
    os.execv(sys.executable, [sys.executable, *words])


if __name__ == '__main__':
    sys.exit(main(sys.argv[1:]))
