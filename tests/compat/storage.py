# SPDX-License-Identifier: MIT
"""The fixture storage.tar.xz: a cell with chunks on labelled disks, fragments, S3 objects, deduplicated pages, a job queue and a
whole-file cache. Releases have these since 0.3."""
import contextlib
import ctypes
import glob
import json
import os
import pathlib
import subprocess
from concurrent.futures import ThreadPoolExecutor

import releases
import trees
from harness import machines as mm
from harness import s3_server

CLONE_NEWNET = 0x40000000
S3_ADDRESS = ('10.47.0.254', 9000)
# name -> (contract, the counter of `volume show` that has its bytes)
CHUNKED = {'chunks': ((), 'bytes'), 'coded': (('cold=rs(2+1)', 'cold-after=1s'), 'coded_bytes'),
           'in-s3': (('cold=s3(archive)', 'cold-after=1s'), 's3_bytes')}
IMAGE = trees.pages('image', 520)
PATCHED = IMAGE[:5000] + b'patch' + IMAGE[5005:]
VERSIONS = [side.encode() + IMAGE[1:] for side in 'ac']
DRAFT = trees.pages('never closed', 3)


@contextlib.contextmanager
def object_store(machines):
    """An S3 server on the machines' bridge."""
    def start():  # in a thread of its own, which stays in that namespace
        with open(f'/run/netns/{machines.switch}', 'rb') as space:
            assert ctypes.CDLL(None).setns(space.fileno(), CLONE_NEWNET) == 0
        return s3_server.Server(S3_ADDRESS)

    mm.run('ip', '-n', machines.switch, 'address', 'add', S3_ADDRESS[0] + '/24', 'dev', 'bridge')
    with ThreadPoolExecutor(1) as thread:
        server = thread.submit(start).result()
    try:
        yield server
    finally:
        server.end()


def attach_disk(node):
    """It claims more space than the home has, so that it gets chunks."""
    os.mkdir(f'{node.folder}/disk')
    mm.run('mount', '-t', 'tmpfs', '-o', 'size=8t,mode=700', 'none', f'{node.folder}/disk')


@contextlib.contextmanager
def worker(node, queue):
    node.variables.append(f'PACTFS_HOME={node.home}')
    process = node.popen(mm.BINARY, 'job', 'serve', queue, stdin=subprocess.DEVNULL)
    try:
        yield
    finally:
        process.terminate()
        process.wait(mm.TIMEOUT)


def create(node, name, *contract):
    node.run('volume', 'create', name, *contract, '--home', node.home)
    node.run('volume', 'show', name, '--watch', '--home', node.home)
    return node.mount(name, name)


def shown(node, name):
    """The volume's report, or the refusal."""
    return json.loads(node.run('volume', 'show', name, '--json', '--home', node.home, code=None))


def mount_when_writable(node, name):
    mm.until(f'{name} takes writes', lambda: shown(node, name).get('writes'))
    return node.mount(name, name)


def create_alone(node, name, holder, *contract):
    """Its second replica is missing, so it serves but is never healthy."""
    node.run('volume', 'create', name, 'replicas=2', 'least=1', '--on', holder.name, *contract, '--home', node.home)
    return mount_when_writable(node, name)


def define_store(node, server, *flags):
    keys = f'{node.folder}/keys'
    trees.write(keys, s3_server.KEYS.encode())
    node.run('s3', 'create', 'archive', '--endpoint', server.endpoint, '--bucket', s3_server.BUCKET, '--region', s3_server.REGION,
             '--keys', keys, *flags, '--home', node.home)


def make_chunks(nodes, server, release):
    node = nodes[0]
    for one in nodes:
        attach_disk(one)
        one.run('disk', 'add', f'{one.folder}/disk', '--home', one.home)
    # Ciphertext does not compress, so safeguards.py has a small encrypted object instead.
    define_store(node, server, *([] if release == '0.3' else ['--no-encryption']))
    for name, (contract, _) in CHUNKED.items():
        mount = create(node, name, 'data=chunks', *contract)
        trees.write(f'{mount}/image', IMAGE)
        node.run('snapshot', 'create', name, 'before', '--home', node.home)
        node.umount(mount)


def patch_chunks(node):
    for name, (_, counter) in CHUNKED.items():
        mm.until(f'{name} has its chunks', lambda: node.json('volume', 'show', name).get('chunks', {}).get(counter, 0) >= 2 << 20, 150)
        mount = node.mount(name, name)
        with open(f'{mount}/image', 'r+b') as file:
            file.seek(5000)
            file.write(b'patch')
        node.umount(mount)


def make_deduplicated(first, last):
    mounts = [create(first, 'versions', '--contract', 'edge'), last.mount('versions', 'versions-away')]
    trees.write(f'{mounts[0]}/image', IMAGE)
    mm.until('both sides have the file', lambda: trees.describe(mounts[0]) == trees.describe(mounts[1]))
    last.cut()
    for mount, version in zip(mounts, VERSIONS):
        trees.write(f'{mount}/image', version[:1], 'r+b')
    last.heal_network()
    for node, mount in zip((first, last), mounts):
        mm.until('format 6', lambda: any(pathlib.Path(path).read_bytes()[1] == 6 for path in glob.glob(f'{node.home}/volumes/*/store/format')))
        node.umount(mount)


def make_queue(node, release):
    """One job is done, and one waits. Since 0.5 that one has a variable and a time limit."""
    mount = create(node, 'jobs')
    with worker(node, f'{mount}/queue'):
        mm.until('the worker is there', lambda: glob.glob(f'{mount}/queue/workers/*'))
        node.run('run', f'{mount}/queue', '--', 'sh', '-c', 'echo earlier >$PACTFS_OUT/word')
    word, flags = ('$WORD', ('--env', 'WORD=later', '--timeout', '1h')) if release in releases.since('0.5') else ('later', ())
    node.run('run', f'{mount}/queue', '--detach', *flags, '--', 'sh', '-c', f'echo {word} >$PACTFS_OUT/word')
    node.umount(mount)


def make_cache(node):
    """It has a file's blocks, and the unpublished changes of a killed mount."""
    mount = create(node, 'cached', 'access=whole-file')
    trees.write(f'{mount}/image', IMAGE)
    with contextlib.suppress(OSError), open(f'{mount}/draft', 'wb', buffering=0) as file:
        file.write(DRAFT)
        mm.kill_all(node.agents(mount))


def save_bucket(top, server):
    """Returns the paths that `settle` needs."""
    for key, data in server.objects.items():
        os.makedirs(os.path.dirname(f'{top}/bucket/{key}'), exist_ok=True)
        trees.write(f'{top}/bucket/{key}', data)
    trees.write(f'{top}/made.json', json.dumps({'top': top}).encode())
    return ['bucket', 'made.json']


def make(machines, release):
    """Returns the paths to pack."""
    nodes, _ = machines.cell(3)
    mm.until('three members of etcd', lambda: len(nodes[0].json('status')['registry']['members']) == 3)
    with object_store(machines) as server:
        make_chunks(nodes, server, release)
        make_queue(nodes[0], release)
        make_cache(nodes[0])
        make_deduplicated(nodes[0], nodes[-1])
        patch_chunks(nodes[0])
        for node in nodes:
            node.down()
    return [*save_bucket(machines.top, server), *(f'{node.name}/{part}' for node in nodes for part in ('home', 'disk'))]


def settle(top, server):
    """After unpacking: fills the bucket, and tells the homes where their disks now are."""
    bucket = pathlib.Path(top, 'bucket')
    server.objects.update({str(path.relative_to(bucket)): path.read_bytes() for path in bucket.rglob('*') if path.is_file()})
    former = json.loads(pathlib.Path(top, 'made.json').read_text())['top']
    for disks in pathlib.Path(top).glob('*/home/disks'):
        disks.write_text(disks.read_text().replace(former, top))
