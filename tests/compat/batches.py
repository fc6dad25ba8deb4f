# SPDX-License-Identifier: MIT
"""The fixture batches.tar.xz: the journal of a mount that was killed while it sent small changes in batches. Releases have these since 0.6.

The node has made the first batches, but its replies were lost. It has never seen the later ones.
"""
import os

import storage
import trees
from harness import machines as mm

FILES = 24  # in each half
HALVES = ('unanswered', 'unsent')


def contents():
    """path -> what it must have in the end"""
    lines = {f'{half}-{number}': f'{half} {number}\n'.encode() for half in HALVES for number in range(FILES)}
    return {**lines, 'log': b''.join(lines.values()), 'synced': b''}


def change(folder, half):
    """A change that is made twice shows in `log`."""
    for number in range(FILES):
        line = f'{half} {number}\n'.encode()
        for name, mode in ((f'{half}-{number}', 'xb'), ('log', 'ab')):
            with open(f'{folder}/{name}', mode) as file:
                file.write(line)


def make(machines):
    """Returns the paths to pack."""
    (node,), (client,) = machines.cell(1, 1)
    node.umount(storage.create(node, 'work', 'replicas=1', 'failover=10s'))
    folder = client.mount('work', 'work') + '/folder'
    os.mkdir(folder)
    for name in ('log', 'synced'):  # so that it has the leases
        trees.write(f'{folder}/{name}', b'')
    last = storage.shown(node, 'work')['last']
    client.cut(sent=False)
    change(folder, HALVES[0])
    mm.until('the node has made a batch', lambda: storage.shown(node, 'work')['last'] != last)
    client.cut()
    change(folder, HALVES[1])
    mm.kill_all(client.agents())
    node.down()
    return ['a/home', 'x/home']
