#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Runs the same workloads on an empty volume and on a large one, then empties a backup's store and times its repair.

SYSTEM is a preset with a primary. Prints one "name value unit" per line. Needs root, and disk space for each replica.
"""
import argparse
import json
import os
import shutil
import time
from pathlib import Path
from typing import Any

import figures
import many_files
import systems

FILE_MIB, SAVES, PROBE_FOLDERS = 256, 300, 3
FILE_BYTES, SPARE_BYTES = 1000, 4e9  # of disk space: for a small file on one replica; beside the volume
REPAIR_S = 3600


def probe(name: str, mount: Path, mebibytes: int) -> None:
    top = systems.folder(mount / name)
    folders = [top / str(number) for number in range(PROBE_FOLDERS)]
    files = PROBE_FOLDERS * many_files.PER_FOLDER
    figures.timed(f'{name}_create', files, 'files/s', lambda: list(map(many_files.write_folder, folders)))
    figures.timed(f'{name}_save', SAVES, 'files/s', lambda: figures.save_all(top, SAVES))
    figures.stream(f'{name}_write', top / 'large', 'wb', mebibytes)
    figures.forget()
    figures.stream(f'{name}_read', top / 'large', 'rb', mebibytes)
    figures.timed(f'{name}_remove', files, 'files/s', lambda: list(map(shutil.rmtree, folders)))


def fill(mount: Path, files: int, mebibytes: int) -> None:
    for number in range(files // many_files.PER_FOLDER):
        many_files.write_folder(mount / f'small{number}')
        if number % 50 == 0:
            figures.show('filled', number * many_files.PER_FOLDER, 'files')
    for done in range(0, mebibytes, FILE_MIB):
        figures.stream('fill', mount / f'large{done}', 'wb', min(FILE_MIB, mebibytes - done))


def volume(options: argparse.Namespace) -> Any:
    return json.loads(systems.run(options.program, 'volume', 'show', 'bench', '--json', '--home', options.top / 'n1'))


def await_members(options: argparse.Namespace, count: int) -> None:
    began = told = time.monotonic()
    while len((volume(options)['view'] or {}).get('members', ())) != count:
        if time.monotonic() - began > REPAIR_S:
            raise OSError(f'the volume does not get {count} members')
        if time.monotonic() - told > 10:
            told = time.monotonic()
            figures.show('waited', told - began, 's')
        time.sleep(0.5)


def repair(options: argparse.Namespace) -> None:
    before = volume(options)
    home = options.top / ('n3' if before['view']['primary'] == 2 else 'n2')
    systems.run(options.program, 'down', '--force', home)
    await_members(options, 2)
    shutil.rmtree(home / 'volumes' / before['uuid'] / 'store')
    figures.forget()
    began = time.monotonic()
    systems.run(options.program, 'up', home)
    await_members(options, 3)
    figures.show('repair', time.monotonic() - began, 's')
    figures.show('live', before['live_bytes'] / 1e9, 'GB')


def main() -> None:
    parser = systems.arguments(__doc__)
    parser.add_argument('--files', type=int, default=1_000_000)
    parser.add_argument('--gigabytes', type=float, default=20)
    options = parser.parse_args()
    needed = 3 * (options.gigabytes * 1e9 + options.files * FILE_BYTES) + SPARE_BYTES
    if shutil.disk_usage(options.top).free < needed:
        parser.error(f'{options.top} needs {needed / 1e9:.0f} GB of free space')
    systems.isolate(options.top)
    mount, mebibytes = systems.clients(options, 1, [])[0], int(options.gigabytes * 1e9 / figures.MIB)
    probed = min(FILE_MIB, mebibytes // 4)
    await_members(options, 3)
    probe('empty', mount, probed)
    fill(mount, options.files, mebibytes - 2 * probed)
    os.sync()
    probe('full', mount, probed)
    repair(options)


if __name__ == '__main__':
    main()
