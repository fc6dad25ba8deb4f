#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The bandwidth of a cell whose nodes have slow links, beside MooseFS and GlusterFS. Needs root.

Every node is a network namespace, limited by `tc tbf` in both directions. Four clients, whose links are not limited, write four files each,
with three replicas, and sync them. Then each reads the files of the next, and compares them. The program is $PACTFS, or build/pactfs;
the data lies below $TMPDIR.
"""
import argparse
import os
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / 'tests'))
from harness import machines as mm  # noqa: E402
from systems import folder, retry, run  # noqa: E402

MIB = 1 << 20
CLIENTS, STREAMS = 4, 16
NOISE = os.urandom(2 * MIB)


class Rig:
    def __init__(self, machines: Any, nodes: int) -> None:
        self.nodes = [machines.add(f'node{number}') for number in range(nodes)]
        self.clients = [machines.add(f'client{number}') for number in range(CLIENTS)]
        self.daemons: list[subprocess.Popen[bytes]] = []

    def start(self, machine: Any, *words: object) -> int:
        """A program that stays in the foreground; its process ID."""
        self.daemons.append(machine.popen(*map(str, words), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        return self.daemons[-1].pid

    def mount(self, client: Any, *words: object) -> Path:
        """The program takes the mount point as its last argument."""
        where = folder(Path(client.folder) / 'mnt')
        self.start(client, *words, where)
        mm.until(f'{words[0]} has mounted', lambda: os.path.ismount(where))
        return where

    def end(self) -> None:
        for daemon in reversed(self.daemons):
            for pid in mm.family_of(daemon.pid):
                os.kill(pid, signal.SIGKILL)
            daemon.wait()


def pactfs(rig: Rig, keys: list[str]) -> list[Path]:
    first = rig.nodes[0]
    first.init()
    for node in rig.nodes[1:]:
        node.join(first)
    for client in rig.clients:
        client.join(first, '--client')
    first.run('volume', 'create', 'bench', 'data=chunks', *keys, '--home', first.home)
    first.run('volume', 'show', 'bench', '--watch', '--home', first.home)
    mm.until('all disks answer', lambda: first.json('volume', 'show', 'bench').get('chunks', {}).get('disks') == len(rig.nodes))
    return [Path(client.mount('bench', f'mnt-{client.name}')) for client in rig.clients]


def moosefs(rig: Rig, _keys: list[str]) -> list[Path]:
    def daemon(machine: Any, program: str, lines: str) -> None:
        home = Path(machine.folder) / program
        (home / 'settings').write_text(f'WORKING_USER = root\nWORKING_GROUP = root\nDATA_PATH = {home}\n{lines}')
        rig.start(machine, program, '-f', '-c', home / 'settings')

    first = rig.nodes[0]
    master = folder(Path(first.folder) / 'mfsmaster')
    (master / 'metadata.mfs').write_text('MFSM NEW')
    (master / 'exports').write_text('* / rw,alldirs,admin,maproot=0:0\n')
    daemon(first, 'mfsmaster', f'EXPORTS_FILENAME = {master}/exports\n')
    for node in rig.nodes:
        home = folder(Path(node.folder) / 'mfschunkserver')
        (home / 'disks').write_text(f'{folder(home / "chunks")}\n')
        daemon(node, 'mfschunkserver', f'HDD_CONF_FILENAME = {home}/disks\nHDD_FSYNC_BEFORE_CLOSE = 1\nMASTER_HOST = {first.address}\n'
                                       'MASTER_RECONNECTION_DELAY = 1\n')
    mounts = [rig.mount(client, 'mfsmount', '-f', '-o', 'mfsdelayedinit', '-H', first.address) for client in rig.clients]
    retry(lambda: run(*rig.clients[0].inside(), 'mfssetgoal', '-r', len(rig.nodes), mounts[0]))

    def all_serve() -> None:
        probe = mounts[0] / 'probe'
        probe.unlink(missing_ok=True)
        probe.write_text('probe')
        if f'copy {len(rig.nodes)}' not in run(*rig.clients[0].inside(), 'mfsfileinfo', probe):
            raise OSError('a chunk server of MooseFS is missing')
    retry(all_serve)
    run(*rig.clients[0].inside(), 'mfssetgoal', '-r', 3, mounts[0])
    return mounts


def glusterfs(rig: Rig, _keys: list[str]) -> list[Path]:
    first, pids = rig.nodes[0], []
    for node in rig.nodes:
        binds = ''.join(f'mount --bind {folder(Path(node.folder) / Path(place).name)} {place} && '
                        for place in ('/var/lib/glusterd', '/var/log/glusterfs', '/run'))
        pids.append(rig.start(node, 'unshare', '--mount', '--pid', '--kill-child', '--mount-proc', 'sh', '-c', f'{binds}exec glusterd -N'))

    def gluster(*words: object) -> None:
        retry(lambda: run('nsenter', '-t', pids[0], '--mount', '--net', f'--pid=/proc/{pids[0]}/ns/pid_for_children', 'gluster', '--mode=script', *words))

    for node in rig.nodes[1:]:
        gluster('peer', 'probe', node.address)
    gluster('volume', 'create', 'bench', 'replica', 3, *(f'{node.address}:{node.folder}/brick' for node in rig.nodes), 'force')
    gluster('volume', 'start', 'bench')
    return [rig.mount(client, 'glusterfs', '-N', '-l', f'{client.folder}/log', '-s', first.address, '--volfile-id', 'bench')
            for client in rig.clients]


SYSTEMS: dict[str, Callable[[Rig, list[str]], list[Path]]] = {'pactfs': pactfs, 'moosefs': moosefs, 'glusterfs': glusterfs}


def piece(stream: int, number: int) -> bytes:
    return NOISE[(stream * 4099 + number * 61) % MIB:][:MIB]


def write(path: Path, stream: int, megabytes: int) -> None:
    with open(path, 'wb', buffering=0) as file:
        for number in range(megabytes):
            file.write(piece(stream, number))
        os.fsync(file.fileno())


def read(path: Path, stream: int, megabytes: int) -> None:
    with open(path, 'rb') as file:
        if any(file.read(MIB) != piece(stream, number) for number in range(megabytes)):
            raise OSError(f'{path} has other bytes than were written')


def rate(step: Callable[[Path, int, int], None], mounts: list[Path], megabytes: int) -> float:
    """MB/s of all streams, until the last has ended."""
    began = time.monotonic()
    with ThreadPoolExecutor(STREAMS) as pool:
        list(pool.map(lambda stream: step(mounts[stream % CLIENTS] / f'file{stream}', stream, megabytes), range(STREAMS)))
    return STREAMS * megabytes * MIB / 1e6 / (time.monotonic() - began)


def measure(system: str, nodes: int, options: argparse.Namespace) -> None:
    with mm.Machines() as machines:
        rig = Rig(machines, nodes)
        try:
            mounts = SYSTEMS[system](rig, options.contract)
            for node in rig.nodes:
                node.limit(options.rate)
            written = rate(write, mounts, options.megabytes)
            print(f'{system}, {nodes} nodes: write {written:.1f} MB/s', end='', flush=True)
            print(f', read {rate(read, mounts[1:] + mounts[:1], options.megabytes):.1f} MB/s', flush=True)
        finally:
            rig.end()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--systems', nargs='+', choices=SYSTEMS, default=list(SYSTEMS))
    parser.add_argument('--nodes', nargs='+', type=int, choices=(3, 6, 9), default=[3, 6])
    parser.add_argument('--rate', default='100mbit', help='of each node, as tc takes it')
    parser.add_argument('--megabytes', type=int, default=32, help='MiB of each file')
    parser.add_argument('--contract', nargs='+', default=[], metavar='KEY=VALUE', help="more keys for PactFS's volume")
    options = parser.parse_args()
    programs = {'pactfs': mm.BINARY, 'moosefs': 'mfsmaster', 'glusterfs': 'glusterd'}
    missing = [programs[system] for system in options.systems if not shutil.which(programs[system])]
    if trouble := mm.why_not() or (missing and f'not installed: {" ".join(missing)}'):
        sys.exit(trouble)
    for nodes in options.nodes:
        for system in options.systems:
            measure(system, nodes, options)


if __name__ == '__main__':
    main()
