# SPDX-License-Identifier: MIT
"""The fixture long-backups.tar.xz: backups in format 2 and of two histories, and the cell of one node that made them. Releases have these
since 0.6.

  resumed      in S3, of the volume `long`: it was killed, and a second process has completed it
  interrupted  likewise, but nobody has completed it
  snapshots    in S3 and in a directory, of `work`, with its snapshot `before`
  histories    in a directory, of `work`: backup 1 has a file that the volume has lost in a restore, and backup 2 is of the new history
"""
import os
import random
import re
import shutil
import signal
import subprocess

import s3_backups
import storage
import trees
from harness import machines as mm
from harness import s3_server

# Each frame of a backup holds the random block once. So the backup takes 4 MiB, while the fixture holds the block once.
LONG = random.Random(6).randbytes(128 << 10) * 8 * 32
PARTS_BEFORE_KILL = 2
PART = re.compile(r'/\d{15}-')


def creating(node, volume, name, server):
    """The words of a backup to S3."""
    return 'backup', 'create', volume, *s3_backups.address(name, node, server), '--no-encryption'


def interrupt(node, name, server):
    def fault(verb, _query):
        if verb == 'PUT' and sum(how == 'PUT' and bool(PART.search(key)) for how, key in server.requests) > PARTS_BEFORE_KILL:
            mm.until('it runs', lambda: children)[0].kill()
            return 'hang up'
        return None

    children, server.requests, server.fault = [], [], fault
    children.append(node.popen(mm.BINARY, *creating(node, 'long', name, server), '--home', node.home, stdout=subprocess.DEVNULL))
    assert children[0].wait(mm.TIMEOUT) == -signal.SIGKILL
    del server.fault


def make_resumed(node, server):
    mount = storage.create(node, 'long', 'replicas=1')
    trees.write(f'{mount}/long', LONG)
    node.umount(mount)
    for name in ('resumed', 'interrupted'):
        interrupt(node, name, server)
    assert node.json(*creating(node, 'long', 'resumed', server))['resumed_bytes']


def make_snapshots(node, server):
    mount = storage.create(node, 'work', 'replicas=1')
    trees.fill(mount)
    os.mkdir(f'{mount}/.snapshots/before')
    trees.change(mount)
    node.umount(mount)
    node.json(*creating(node, 'work', 'snapshots', server), '--snapshots')
    node.json('backup', 'create', 'work', f'{node.machines.top}/snapshots', '--snapshots')


def add_file_and_back_up(node, name, *flags):
    mount = storage.mount_when_writable(node, 'work')
    trees.write(f'{mount}/{name}', name.encode())
    node.umount(mount)
    return node.json('backup', 'create', 'work', f'{node.machines.top}/histories', *flags)


def make_histories(node):
    node.down()
    mm.run('cp', '-a', '--sparse=always', node.home, f'{node.folder}/image')
    node.up()
    add_file_and_back_up(node, 'lost')
    node.down()
    shutil.rmtree(node.home)
    os.rename(f'{node.folder}/image', node.home)
    node.up()
    assert add_file_and_back_up(node, 'kept')['whole']


def make(machines):
    """Returns the paths to pack."""
    (node,), _ = machines.cell(1)
    trees.write(f'{machines.top}/keys', s3_server.KEYS.encode())
    with storage.object_store(machines) as server:
        make_resumed(node, server)
        make_snapshots(node, server)
    make_histories(node)
    node.down()
    return [*storage.save_bucket(machines.top, server), 'keys', 'snapshots', 'histories', 'a/home']
