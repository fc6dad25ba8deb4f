#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Runs a test with a released program, which it names in PACTFS_RELEASED. The program is built from git once, in build-releases.

  with_release.py RELEASE TEST.py [ARGUMENT...]
  with_release.py --build       only builds the releases that tests need

Exit code 77: this checkout lacks the history.
"""
import fcntl
import os
import pathlib
import shutil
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
    if words == ['--build']:
        for release in filter(releases.in_git, releases.UPGRADED):
            program_of(release)
        return 0
    if len(words) < 2 or words[0] not in releases.COMMITS:
        return f'{__doc__}\nThe releases are: {" ".join(releases.COMMITS)}'
    if not releases.in_git(words[0]):
        print(f'skipped: this checkout lacks the commit of release {words[0]}; run: git fetch --unshallow')
        return SKIPPED
    os.environ['PACTFS_RELEASED'] = str(program_of(words[0]))
    os.execv(sys.executable, [sys.executable, *words[1:]])


if __name__ == '__main__':
    sys.exit(main(sys.argv[1:]))
