# SPDX-License-Identifier: MIT
"""The fixture s3-backups.tar.xz: a bucket with full and incremental backups, and the cell of one node that made them. Releases have
these since 0.5."""
import random

import storage
import trees
from harness import s3_server

TARGETS = ('plain', 'encrypted')  # of the volume `work`
LABEL = 'tier=gold'
# Each frame of a backup holds the random block once. So the backup takes several objects, while the fixture holds the block once.
LONG = random.Random(5).randbytes(64 << 10) * 16 * 34


def target(name, node, server):
    """The words of a command that name it. The encrypted one is in a store of the cell."""
    if name == 'encrypted':
        return 's3:archive', '--key', f'{node.machines.top}/key'
    return address(name, node, server)


def address(name, machine, server):
    """Likewise, for a machine without the cell."""
    top = machine.machines.top
    prefix, key = ('cell/backups', ('--key', f'{top}/key')) if name == 'encrypted' else (name, ())
    return f's3://{s3_server.BUCKET}/{prefix}', '--endpoint', server.endpoint, '--region', s3_server.REGION, '--keys', f'{top}/keys', *key


def back_up(node, volume, name, server):
    return node.json('backup', 'create', volume, *target(name, node, server), *(() if name == 'encrypted' else ['--no-encryption']))


def patch(top):
    """Changes one page of a block, so that an increment has only that page."""
    with open(f'{top}/large', 'r+b') as file:
        file.seek(5 * 4096 + 100)
        file.write(b'patch')


def make(machines):
    """Returns the paths to pack."""
    (node,), _ = machines.cell(1)
    trees.write(f'{machines.top}/key', b'the key of a fixture, known to all\n')
    trees.write(f'{machines.top}/keys', s3_server.KEYS.encode())
    with storage.object_store(machines) as server:
        storage.define_store(node, server, '--prefix', 'cell')
        mount = storage.create_alone(node, 'work', node, 'size=3G')
        node.run('volume', 'label', 'work', LABEL, '--home', node.home)
        for action in (trees.fill, trees.change, patch):
            action(mount)
            for name in TARGETS:
                assert back_up(node, 'work', name, server)['whole'] == (action is trees.fill)
        node.umount(mount)
        local, mount = f'{machines.top}/local', f'{machines.top}/mount'
        node.run('up', local, '--mount', mount)
        trees.write(f'{mount}/long', LONG)
        node.run('backup', 'create', local, *address('long', node, server), '--no-encryption')
        node.run('down', local)
        assert sum(key.startswith('long/') and len(data) > 1 << 19 for key, data in server.objects.items()) > 1
        node.down()
    return [*storage.save_bucket(machines.top, server), 'key', 'keys', 'a/home']
