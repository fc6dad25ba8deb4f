#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""systems.py SYSTEM FOLDER PACTFS COMMAND...: sets up one file system in the empty FOLDER, and runs COMMAND with its mount point.

SYSTEM is cephfs, glusterfs, glusterfs-arbiter, moosefs, passthrough, or a preset of the program PACTFS, to which contract keys can be added:
mirror,cache=write-back. Replicated systems get three replicas; one of them has no data in glusterfs-arbiter and mirror. Everything runs
in process, mount and network namespaces of its own, which end with the command. Needs root.
"""
import argparse
import os
import subprocess
import sys
import tempfile
import time
import uuid
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

Mounter = Callable[[Path, list[str]], object]  # mounts a new client at the path; the words go before its commands

ADDRESS = '10.99.0.1'  # GlusterFS and MooseFS refuse loopback; this one exists only in the namespace
EXAMPLES = Path('/usr/share/doc/libfuse3-dev/examples')
READY_S = 60
INSIDE = 'PACTFS_BENCH_ISOLATED'


def run(*words: object) -> str:
    with tempfile.TemporaryFile('w+') as output:  # a daemon would keep a pipe open
        code = subprocess.call([str(word) for word in words], stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        output.seek(0)
        if code:
            raise OSError(f'{words[0]}: {output.read().strip()}')
        return output.read()


def retry(step: Callable[[], object]) -> None:
    """The peers' daemons detach before they serve."""
    deadline = time.monotonic() + READY_S
    while True:
        try:
            step()
            return
        except OSError:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.3)


def folder(path: Path) -> Path:
    path.mkdir(parents=True)
    return path


def glusterfs(top: Path, *layout: object) -> Mounter:
    for place in ('/var/lib/glusterd', '/var/log/glusterfs'):
        run('mount', '--bind', folder(top / Path(place).name), place)
    run('glusterd')
    bricks = [f'{ADDRESS}:{folder(top / f"brick{number}")}' for number in range(3)]
    retry(lambda: run('gluster', '--mode=script', 'volume', 'create', 'bench', 'replica', 3, *layout, *bricks, 'force'))
    run('gluster', '--mode=script', 'volume', 'start', 'bench')
    return lambda mount, prefix: retry(lambda: run(*prefix, 'mount', '-t', 'glusterfs', f'{ADDRESS}:/bench', mount))


def cephfs(top: Path) -> Mounter:
    """BlueStore on files, without authentication or encryption."""
    settings = {'fsid': uuid.uuid4(), 'mon_host': f'v2:{ADDRESS}:3300', 'run_dir': top, 'log_file': top / '$name.log', 'crash_dir': top,
                'mon_cluster_log_file': top / 'cluster.log', 'mon_data_avail_crit': 1, 'paxos_propose_interval': 0.05,
                'osd_crush_chooseleaf_type': 0, 'osd_pool_default_size': 3, 'osd_pool_default_pg_autoscale_mode': 'off',
                'bluestore_block_size': 8 << 30, 'bluestore_debug_enforce_settings': 'ssd',
                'client_oc_size': 32 << 20,  # dropping the kernel's caches leaves this one
                **{f'auth_{part}_required': 'none' for part in ('cluster', 'service', 'client')},
                **{f'{daemon}_data': top / '$name' for daemon in ('mon', 'osd', 'mds')}}
    (top / 'ceph.conf').write_text('[global]\n' + ''.join(f'{key} = {value}\n' for key, value in settings.items()))
    os.environ['CEPH_CONF'] = str(top / 'ceph.conf')
    for name in ('mon.a', 'mds.a', 'osd.0', 'osd.1', 'osd.2'):
        folder(top / name)
    run('ceph-mon', '-i', 'a', '--mkfs')
    run('ceph-mon', '-i', 'a')

    def start_osd(number: int) -> None:
        name = uuid.uuid4()
        run('ceph', 'osd', 'new', name, number)
        run('ceph-osd', '-i', number, '--mkfs', '--osd-uuid', name)
        run('ceph-osd', '-i', number, '--public-addr', ADDRESS)
    with ThreadPoolExecutor() as pool:
        list(pool.map(start_osd, range(3)))
    for name, groups in (('metadata', 8), ('data', 16)):
        run('ceph', 'osd', 'pool', 'create', name, groups)
    run('ceph', 'fs', 'new', 'bench', 'metadata', 'data')
    run('ceph-mds', '-i', 'a', '--public-addr', ADDRESS)

    def serves() -> None:
        if 'up:active' not in run('ceph', 'mds', 'stat') or ' 3 up' not in run('ceph', 'osd', 'stat'):
            raise OSError('CephFS lacks its metadata server or an OSD')
    retry(serves)
    return lambda mount, prefix: run(*prefix, 'ceph-fuse', mount)


def moosefs_daemon(program: str, home: Path, **settings: object) -> None:
    settings.update(WORKING_USER='root', WORKING_GROUP='root', DATA_PATH=home)
    (home / 'settings').write_text(''.join(f'{key} = {value}\n' for key, value in settings.items()))
    run(program, '-c', home / 'settings', 'start')


def moosefs(top: Path) -> Mounter:
    master, mount = folder(top / 'master'), folder(top / 'admin')
    (master / 'metadata.mfs').write_text('MFSM NEW')
    (master / 'exports').write_text(f'{ADDRESS}/24 / rw,alldirs,admin,maproot=0:0\n')
    moosefs_daemon('mfsmaster', master, EXPORTS_FILENAME=master / 'exports')
    for number in range(3):
        home = folder(top / f'chunkserver{number}')
        (home / 'disks').write_text(f'{folder(home / "chunks")}\n')
        moosefs_daemon('mfschunkserver', home, HDD_CONF_FILENAME=home / 'disks', HDD_FSYNC_BEFORE_CLOSE=1, MASTER_HOST=ADDRESS,
                       CSSERV_LISTEN_PORT=9430 + number)
    retry(lambda: run('mfsmount', mount, '-H', ADDRESS))
    run('mfssetgoal', '-r', 3, mount)

    def three_replicas() -> None:
        (mount / 'probe').unlink(missing_ok=True)
        (mount / 'probe').write_text('probe')
        if 'copy 3' not in run('mfsfileinfo', mount / 'probe'):
            raise OSError('MooseFS keeps fewer than three replicas')
    retry(three_replicas)
    run('umount', mount)
    return lambda path, prefix: run(*prefix, 'mfsmount', path, '-H', ADDRESS)


def passthrough(top: Path) -> Mounter:
    flags = run('pkg-config', '--cflags', '--libs', 'fuse3').split()
    run('gcc', '-O2', '-w', '-o', top / 'passthrough', EXAMPLES / 'passthrough_ll.c', *flags)
    source = folder(top / 'source')
    return lambda mount, prefix: run(*prefix, top / 'passthrough', '-o', f'source={source},cache=always,writeback', mount)


PEERS: dict[str, Callable[[Path], Mounter]] = {'cephfs': cephfs, 'glusterfs': glusterfs, 'moosefs': moosefs, 'passthrough': passthrough,
                                               'glusterfs-arbiter': lambda top: glusterfs(top, 'arbiter', 1)}


def cell(program: str, contract: str, top: Path, invited: dict[str, list[str]] | None = None) -> Mounter:
    """`invited`: more words for the invitations of some clients, by the names of their mount points."""
    def invitation(*role: str) -> str:
        return next(word for word in run(program, 'invite', '--home', top / 'n1', *role).split() if word.startswith('PF'))

    def mount_client(mount: Path, prefix: list[str]) -> None:
        home = top / f'{mount.name}.home'
        run(*prefix, program, 'join', invitation('--client', *(invited or {}).get(mount.name, ())), home, '--name', mount.name)
        run(*prefix, program, 'mount', 'bench', mount, '--home', home)
    for number in (1, 2, 3):
        verb = ['init'] if number == 1 else ['join', invitation()]
        run(program, *verb, top / f'n{number}', '--name', f'n{number}', '--listen', f'{ADDRESS}:47{number}0')
    run(program, 'volume', 'create', 'bench', '--contract', *contract.split(','), '--home', top / 'n1')
    return mount_client


def isolate(top: Path) -> None:
    """Starts this program again in new namespaces, and returns there."""
    if not os.environ.pop(INSIDE, None):
        os.environ[INSIDE] = '1'
        # The shell is the namespace's first process: it reaps the daemons' children.
        os.execvp('unshare', ['unshare', '--net', '--mount', '--pid', '--fork', '--mount-proc', '--kill-child',
                              'sh', '-c', '"$@"; exit $?', 'sh', sys.executable, *sys.argv])
    os.environ['PACTFS_CELLS'] = str(top / 'cells')
    run('mount', '-t', 'tmpfs', 'none', '/run')
    run('ip', 'link', 'set', 'lo', 'up')
    run('ip', 'address', 'add', f'{ADDRESS}/32', 'dev', 'lo')


def arguments(description: str | None) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('system', metavar='SYSTEM', help='as for bench/systems.py')
    parser.add_argument('top', type=lambda text: Path(text).resolve(), metavar='FOLDER', help='an empty one')
    parser.add_argument('program', metavar='PACTFS')
    return parser


def clients(options: argparse.Namespace, count: int, prefix: list[str]) -> list[Path]:
    """Starts the system, and returns the mount points of so many clients."""
    mounter = PEERS[options.system](options.top) if options.system in PEERS else cell(options.program, options.system, options.top)
    mounts = [folder(options.top / f'client{number}') for number in range(count)]
    for mount in mounts:
        mounter(mount, prefix)
        run('mountpoint', mount)
    return mounts


def main() -> int:
    parser = arguments(__doc__)
    parser.add_argument('command', nargs=argparse.PARSER, metavar='COMMAND')
    options = parser.parse_args()
    isolate(options.top)
    mount = clients(options, 1, [])[0] if options.system in PEERS else folder(options.top / 'mnt')
    if options.system == 'local':
        run(options.program, 'up', options.top / 'home', '--mount', mount)
    elif options.system not in PEERS:
        contract = [word for part in options.system.split(',') for word in ('--contract', part)]
        run(options.program, 'demo', '--dir', options.top / 'demo', '--mount', mount, *contract)
    return subprocess.call([*options.command, mount])


if __name__ == '__main__':
    sys.exit(main())
