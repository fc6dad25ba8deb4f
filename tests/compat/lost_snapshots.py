# SPDX-License-Identifier: MIT
"""The fixture lost-snapshots.tar.xz of release 0.4, whose state transfer left out the oldest versions of a block beyond 3 MiB.

Node b lacks the oldest snapshots of the volume `repairable`, and both nodes lack those of `lost`.
"""
import os
import shutil

import storage
import trees
from harness import machines as mm

SNAPSHOTS = {f's{number:02}': trees.pages(f'version {number}', 32) for number in range(26)}
LOST = list(SNAPSHOTS)[:3]


def copy_anew(name, source, target):
    shown = source.json('volume', 'show', name)
    source.run('volume', 'move', name, source.name, '--home', source.home)
    target.down()
    shutil.rmtree(f'{target.home}/volumes/{shown["uuid"]}')
    copies = target.log().count('state transfer is complete')
    target.up()
    mm.until('the replica is copied', lambda: target.log().count('state transfer is complete') > copies)
    source.run('volume', 'show', name, '--watch', '--home', source.home)


def make(machines):
    """Returns the paths to pack."""
    (first, second), _ = machines.cell(2)
    for name in ('lost', 'repairable'):
        mount = storage.create(first, name, 'replicas=2', 'least=1')
        for snapshot, data in SNAPSHOTS.items():
            trees.write(f'{mount}/file', data)
            os.mkdir(f'{mount}/.snapshots/{snapshot}')
        first.umount(mount)
        copy_anew(name, first, second)
        if name == 'lost':
            copy_anew(name, second, first)
    second.down()
    first.down()
    return ['a/home', 'b/home']
