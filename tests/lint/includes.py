#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""includes.py TOP: no file includes another folder's private header, and includes between modules point one way.

A header with `private` in its name belongs to its folder and the folders below it. A module is a folder of src, of src/core, src/io,
src/node or src/core/replica, with the folders below it.

The files of the primary-backup engine include its private.h, with which the compiler refuses a comparison of timestamps.
"""
import graphlib
import os
import re
import sys

from lint import tracked

DIVIDED = ('core', 'io', 'node', 'core/replica')
DISPATCH = 'core/replica/manager.c'  # chooses the engine
ENGINE = 'core/replica/primary_backup'
MAY_COMPARE = ('oplog.c', 'window.c', 'quorum/votes.c', 'active/')  # the log, the order of elections, and versions of objects


def module_of(path):
    parts, depth = os.path.dirname(path).split('/'), 1
    while '/'.join(parts[:depth]) in DIVIDED and depth < len(parts):
        depth += 1
    return '/'.join(parts[:depth])


def problems(includes):
    """`includes` are pairs of paths below src: a file, and a header that it includes."""
    needs, example = {}, {}
    for path, header in includes:
        if 'private' in os.path.basename(header) and not (os.path.dirname(path) + '/').startswith(os.path.dirname(header) + '/'):
            yield f'src/{path}: {header} is private to its folder'
        if module_of(path) != module_of(header) and path != DISPATCH:
            needs.setdefault(module_of(path), set()).add(module_of(header))
            example[module_of(path), module_of(header)] = f'{path} includes {header}'
    try:
        graphlib.TopologicalSorter(needs).prepare()
    except graphlib.CycleError as error:
        cycle = error.args[1]
        yield 'a cycle of modules: ' + '; '.join(example[pair] for pair in zip(cycle[1:], cycle))


def unguarded(includes):
    sources = {path for path, _ in includes if path.startswith(f'{ENGINE}/') and path.endswith('.c')}
    for path in sorted(sources - {path for path, header in includes if header == f'{ENGINE}/private.h'}):
        if not path.removeprefix(f'{ENGINE}/').startswith(MAY_COMPARE):
            yield f'src/{path}: it must include {ENGINE}/private.h'


def includes_in(top):
    for path in tracked(top):
        if path.startswith('src/') and path.endswith(('.c', '.h')):
            with open(os.path.join(top, path), encoding='utf-8') as file:
                yield from ((path.removeprefix('src/'), header) for header in re.findall(r'^#include "(.*/.*)"', file.read(), re.M))


def main(top):
    for wrong in ([('cli/a.c', 'core/fs/private.h')], [('core/fs/a.c', 'core/txn/b.h'), ('core/txn/b.c', 'core/fs/a.h')]):
        assert list(problems(wrong)), f'the check misses {wrong}'
    assert list(unguarded([(f'{ENGINE}/a.c', f'{ENGINE}/state.h')])), 'the check misses a file without private.h'
    includes = list(includes_in(top))
    found = [*problems(includes), *unguarded(includes)]
    print(*found, sep='\n')
    return 1 if found else 0


if __name__ == '__main__':
    sys.exit(main(sys.argv[1]))
