# SPDX-License-Identifier: MIT
"""The fixture safeguards.tar.xz: a cell with shared chunks, encrypted S3 objects, a replica in quarantine, a client with journals and kept
changes, and a restricted client with grants. Releases have these since 0.4."""
import contextlib
import ctypes
import glob
import os
import pathlib
import shutil
import sys

import storage
import trees
from harness import machines as mm

FORMAT_SHARED_CHUNKS = 7
JOURNALLED = ('resumed', 'rebooted')  # volumes with the same unsent changes
SYNCED, UNSENT, THEIRS = trees.pages('synced', 2), trees.pages('unsent', 3), b'written by another machine'
CONFIDENTIAL = trees.pages('confidential', 40)


def create(node, name, *contract):
    return storage.create(node, name, 'replicas=2', *contract)


def make_quarantine(old, new):
    """One replica goes back in time, and continues alone. The other one, which has the tree `filled`, goes into quarantine."""
    old.umount(create(old, 'forked', 'least=1'))
    old.stop()
    mm.run('cp', '-a', '--sparse=always', f'{old.home}/volumes', f'{old.folder}/image')
    old.go_on()
    old.run('volume', 'show', 'forked', '--watch', '--home', old.home)
    trees.fill(mount := old.mount('forked', 'forked'))
    old.umount(mount)
    old.kill()
    new.kill()
    shutil.rmtree(f'{old.home}/volumes')
    os.rename(f'{old.folder}/image', f'{old.home}/volumes')
    old.up()
    trees.write(f'{old.mount("forked", "forked")}/alone', THEIRS)
    old.umount(mount)
    new.up()
    mm.until('the replica is in quarantine', lambda: new.json('quarantine', 'list')['entries'])
    old.run('volume', 'show', 'forked', '--watch', '--home', old.home)


def make_chunks(nodes, server):
    node = nodes[0]
    storage.define_store(node, server)
    trees.write(f'{node.machines.top}/archive.key', node.run('s3', 'key', 'archive', '--home', node.home).encode())
    cold, mount = create(node, 'encrypted', 'data=chunks', 'cold=s3(archive)', 'cold-after=1s'), create(node, 'shared', 'data=chunks')
    trees.write(f'{cold}/file', CONFIDENTIAL)
    trees.write(f'{mount}/image', storage.IMAGE)
    for name, counter, size in (('encrypted', 's3_bytes', len(CONFIDENTIAL)), ('shared', 'bytes', 2 << 20)):
        mm.until(f'{name} has its chunks', lambda: node.json('volume', 'show', name).get('chunks', {}).get(counter, 0) >= size, 150)
    node.umount(cold)
    mm.run('cp', f'{mount}/image', f'{mount}/copy')
    for one in nodes:
        mm.until('format 7', lambda one=one: any(path.read_bytes()[1] == FORMAT_SHARED_CHUNKS
                                                 for path in pathlib.Path(one.home).glob('volumes/*/store/format')))
    node.umount(mount)


def make_grants(node, restricted):
    mount = create(node, 'granted')
    trees.fill(f'{mount}/readable')
    for name in ('squashed', 'secret'):
        os.mkdir(f'{mount}/{name}')
        os.chmod(f'{mount}/{name}', 0o777)
    node.umount(mount)
    restricted.join(node, '--client', '--restricted', '--label', 'team=web')
    node.run('grant', 'create', 'granted/readable', '--where', 'team=web', '--read-only', '--home', node.home)
    node.run('grant', 'create', 'granted/squashed', '--machine', restricted.name, '--root-squash', '--home', node.home)


@contextlib.contextmanager
def synced_file(mount):
    with contextlib.suppress(OSError), open(f'{mount}/file', 'wb', buffering=0) as file:
        file.write(SYNCED)
        os.fsync(file.fileno())
        yield file


def make_kept(node, client):
    """Another machine rewrites a file for which the partitioned client has unsent changes."""
    there, here = create(node, 'overtaken', 'failover=4s'), client.mount('overtaken', 'overtaken-here')
    with synced_file(here) as file:
        client.cut()
        os.pwrite(file.fileno(), UNSENT, 0)
        trees.write(f'{there}/file', THEIRS)
        client.heal_network()
        os.fsync(file.fileno())
    mm.until('the changes are kept', lambda: glob.glob(f'{client.home}/unsent/overtaken.*.kept'))
    client.run('umount', here, '--home', client.home, code=None)
    node.umount(there)


def make_journals(node, client):
    """The mounts are killed in a partition, which lasts until the cell is down."""
    for name in JOURNALLED:
        node.umount(create(node, name, 'failover=4s'))
    mounts = [client.mount(name, name) for name in JOURNALLED]
    with contextlib.ExitStack() as stack:
        files = [stack.enter_context(synced_file(mount)) for mount in mounts]
        client.cut()
        for file in files:
            os.pwrite(file.fileno(), UNSENT, 0)
        mm.kill_all(client.agents())


def make(machines):
    """Returns the paths to pack."""
    nodes, (client,) = machines.cell(2, 1)
    restricted = machines.add('y')
    make_quarantine(*nodes)
    make_grants(nodes[0], restricted)
    make_kept(nodes[0], client)
    with storage.object_store(machines) as server:
        make_chunks(nodes, server)
        make_journals(nodes[0], client)
        for node in reversed(nodes):
            node.down()
    return [*storage.save_bucket(machines.top, server), 'archive.key', *(f'{machine.name}/home' for machine in machines.machines)]


def undo_reboot(journal):
    """A journal is trusted only in the boot and the inode in which it was written. Its second word, which says so, gets today's value."""
    xxh3 = ctypes.CDLL('libxxhash.so.0').XXH3_64bits_withSeed
    xxh3.argtypes, xxh3.restype = (ctypes.c_char_p, ctypes.c_size_t, ctypes.c_uint64), ctypes.c_uint64
    boot = pathlib.Path('/proc/sys/kernel/random/boot_id').read_bytes()
    with open(journal, 'r+b') as file:
        file.seek(8)
        file.write(xxh3(boot, len(boot), os.stat(journal).st_ino).to_bytes(8, sys.byteorder))
