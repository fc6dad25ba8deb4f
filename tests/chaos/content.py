# SPDX-License-Identifier: MIT
"""File contents that identify themselves: each version has a tag of its own, repeated on every page, between bytes that follow from the tag."""
import hashlib
import os
import random
import re
import stat

PAGE = 4096
TAG = re.compile(rb'<<([a-z0-9.-]{1,40})>>')


def make(tag, size):
    """At least the tag, however small `size` is."""
    mark = f'<<{tag}>>'.encode()
    data = bytearray(random.Random(tag).randbytes(max(size, len(mark))))
    for at in range(0, len(data) - len(mark) + 1, PAGE):
        data[at:at + len(mark)] = mark
    return bytes(data)


def draw_size(rng):
    """From bytes to megabytes; most files are small."""
    return rng.randrange(rng.choices((100, 10_000, 300_000, 3_000_000), (4, 4, 2, 1))[0])


class Version:
    """What a file holds. Two versions are equal if all their bytes are."""

    def __init__(self, data):
        self.digest = hashlib.sha256(data).digest()
        self.size = len(data)
        self.tags = [tag.decode() for tag in dict.fromkeys(TAG.findall(data))]

    def __eq__(self, other):
        return isinstance(other, Version) and self.digest == other.digest

    def __hash__(self):
        return hash(self.digest)

    def __repr__(self):
        return f'{"+".join(self.tags[:4]) or "no tag"} ({self.size} bytes)'


def read(path):
    with open(path, 'rb') as file:
        return Version(file.read())


def tree(top, skip=()):
    """The version of each regular file below `top`, by relative path. `skip`: relative paths that are left out."""
    found, folders = {}, ['']
    for folder in folders:
        for name in os.listdir(os.path.join(top, folder)):
            path = os.path.join(folder, name)
            if path in skip:
                continue
            mode = os.lstat(os.path.join(top, path)).st_mode
            if stat.S_ISDIR(mode):
                folders.append(path)
            elif stat.S_ISREG(mode):
                found[path] = read(os.path.join(top, path))
    return found
