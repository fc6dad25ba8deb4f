#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""systems.py SYSTEM FOLDER PACTFS COMMAND...: sets up one file system in the empty FOLDER, and runs COMMAND with its mount point.

SYSTEM is glusterfs, glusterfs-arbiter, moosefs, passthrough, or a preset of the program PACTFS, to which contract keys can be added:
mirror,cache=write-back. Replicated systems get three replicas; one of them has no data in glusterfs-arbiter and mirror. Everything runs
in process, mount and network namespaces of its own, which end with the command. Needs root.
"""
import os
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

ADDRESS = '10.99.0.1'  # GlusterFS and MooseFS refuse loopback; this one exists only in the namespace
EXAMPLES = Path('/usr/share/doc/libfuse3-dev/examples')
READY_S = 60


def run(*words: object) -> str:
    done = subprocess.run([str(word) for word in words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if done.returncode:
        raise OSError(f'{words[0]}: {done.stdout.strip()}')
    return done.stdout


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


def glusterfs(top: Path, mount: Path, *layout: object) -> None:
    for place in ('/var/lib/glusterd', '/var/log/glusterfs', '/run'):
        run('mount', '--bind', folder(top / Path(place).name), place)
    run('glusterd')
    bricks = [f'{ADDRESS}:{folder(top / f"brick{number}")}' for number in range(3)]
    retry(lambda: run('gluster', '--mode=script', 'volume', 'create', 'bench', 'replica', 3, *layout, *bricks, 'force'))
    run('gluster', '--mode=script', 'volume', 'start', 'bench')
    retry(lambda: run('mount', '-t', 'glusterfs', f'{ADDRESS}:/bench', mount))


def glusterfs_arbiter(top: Path, mount: Path) -> None:
    glusterfs(top, mount, 'arbiter', 1)


def moosefs_daemon(program: str, home: Path, **settings: object) -> None:
    settings.update(WORKING_USER='root', WORKING_GROUP='root', DATA_PATH=home)
    (home / 'settings').write_text(''.join(f'{key} = {value}\n' for key, value in settings.items()))
    run(program, '-c', home / 'settings', 'start')


def moosefs(top: Path, mount: Path) -> None:
    master = folder(top / 'master')
    (master / 'metadata.mfs').write_text('MFSM NEW')
    (master / 'exports').write_text(f'{ADDRESS} / rw,alldirs,admin,maproot=0:0\n')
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


def passthrough(top: Path, mount: Path) -> None:
    flags = run('pkg-config', '--cflags', '--libs', 'fuse3').split()
    run('gcc', '-O2', '-w', '-o', top / 'passthrough', EXAMPLES / 'passthrough_ll.c', *flags)
    run(top / 'passthrough', '-o', f'source={folder(top / "source")},cache=always,writeback', mount)


def pactfs(program: str, contract: str, top: Path, mount: Path) -> None:
    os.environ['PACTFS_CELLS'] = str(top / 'cells')
    if contract == 'local':
        run(program, 'up', top / 'home', '--mount', mount)
    else:
        run(program, 'demo', '--dir', top / 'demo', '--mount', mount, *(word for part in contract.split(',') for word in ('--contract', part)))


def inside(system: str, top: Path, program: str, command: list[str]) -> int:
    run('ip', 'link', 'set', 'lo', 'up')
    run('ip', 'address', 'add', f'{ADDRESS}/32', 'dev', 'lo')
    mount = folder(top / 'mnt')
    peers: dict[str, Callable[[Path, Path], None]] = {
        'glusterfs': glusterfs, 'glusterfs-arbiter': glusterfs_arbiter, 'moosefs': moosefs, 'passthrough': passthrough}
    if system in peers:
        peers[system](top, mount)
    else:
        pactfs(program, system, top, mount)
    return subprocess.run([*command, mount]).returncode


if __name__ == '__main__':
    if len(sys.argv) < 5:
        sys.exit(__doc__)
    if sys.argv[1] == '--inside':
        sys.exit(inside(sys.argv[2], Path(sys.argv[3]).resolve(), sys.argv[4], sys.argv[5:]))
    # The shell is the namespace's first process: it reaps the daemons' children.
    os.execvp('unshare', ['unshare', '--net', '--mount', '--pid', '--fork', '--mount-proc', '--kill-child',
                          'sh', '-c', '"$@"; exit $?', 'sh', sys.executable, __file__, '--inside', *sys.argv[1:]])
