# SPDX-License-Identifier: MIT
"""Files that can be found in a replica's log, and damage to them."""
import glob
import hashlib
import pathlib

from harness import site

PAGE = 4096
FRAME = b'PFR1'


def page(name, number=0):
    return hashlib.shake_128(f'{name} {number}'.encode()).digest(PAGE)


def contents(name):
    return b''.join(page(name, number) for number in range(3))


def write_files(folder, names):
    for name in names:
        site.write(f'{folder}/{name}', contents(name))


def differing(folder, names):
    return [name for name in names if site.read(f'{folder}/{name}') != contents(name)]


def overwrite(path, offset, data):
    with open(path, 'r+b') as file:
        file.seek(offset)
        file.write(data)


def places(node, name, number):
    """[(segment file, its bytes, offset)] of a page."""
    segments = [(path, pathlib.Path(path).read_bytes()) for path in glob.glob(f'{node.home}/volumes/*/store/seg/*.seg')]
    return [(path, data, at) for path, data in segments if (at := data.find(page(name, number))) >= 0]


def spoil_page(node, name, number=0):
    ((path, _, at),) = places(node, name, number)
    overwrite(path, at + 512, bytes(512))


def spoil_record(node, name):
    """From the frame of the record that wrote the file into its data."""
    ((path, data, at),) = places(node, name, 0)
    start = data.rindex(FRAME, 0, at)
    overwrite(path, start, bytes(at + 512 - start))
