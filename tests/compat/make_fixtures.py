#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""make_fixtures.py RELEASE [PROGRAM]: lets a release write volumes, and packs what it left into fixtures/RELEASE. Needs root.

Without PROGRAM the release is built from git. Run it once for each new release (releases.py); fixtures that exist are never made again.
expected.json describes the same commands' result on a local disk, so it does not depend on PactFS.
The keys in the fixtures belong to cells that never existed outside a network namespace.
"""
import glob
import json
import os
import subprocess
import sys
import tempfile
import time

import diverged
import lost_snapshots
import releases
import safeguards
import storage
import trees
from harness import machines as mm

HERE = os.path.dirname(os.path.abspath(__file__))
SCHEMES = ('primary', 'quorum', 'write-all', 'available', 'virtual-partition', 'active', 'gossip', 'bayou', 'available-optimistic', 'byzantine')
LEFT_OUT = ('mounts', 'log', 'registry/*.log', '*.log.old', 'lock', 'control', 'state.json')


def pack(archive, top, paths):
    with tempfile.TemporaryDirectory() as copy:  # with holes for the gigabytes of zeros that logs have reserved
        subprocess.run(['cp', '-a', '--sparse=always', '--parents', *paths, copy], cwd=top, check=True)
        subprocess.run(['tar', '-c', '--sparse', '--xattrs', '--sort=name', '-I', 'xz -9', '-f', archive,
                        *(f'--exclude={pattern}' for pattern in LEFT_OUT), '-C', copy, *paths], check=True)


def make_diverged(archive, machines):
    """A cell that was shut down in a partition, with conflicting changes on both sides."""
    nodes, (laptop,) = machines.cell(3, 1)
    first, last = nodes[0], nodes[-1]
    mm.until('three members of etcd', lambda: len(first.json('status')['registry']['members']) == 3)
    mounts = []
    for name, contract in diverged.VOLUMES.items():
        first.run('volume', 'create', name, *contract, '--home', first.home)
        first.run('volume', 'show', name, '--watch', '--home', first.home)
        pair = [(machine, machine.mount(name, f'{name}-{machine.name}')) for machine in (first, laptop if name == 'offline' else last)]
        diverged.fill(pair[0][1])
        mm.until('both sides have the files', lambda pair=pair: trees.describe(pair[0][1]) == trees.describe(pair[1][1]))
        mounts.append(pair)
    laptop.run('take', 'offline', '--home', laptop.home)
    mm.until('the laptop has all', lambda: laptop.json('take', '--list')['taken'][0]['safe'])
    laptop.cut()
    last.cut()
    for pair in mounts:
        for side, (machine, mount) in zip(diverged.SIDES, pair):
            diverged.change(mount, side)
            machine.umount(mount)
    for node in nodes:
        node.down()
    pack(archive, machines.top, [f'{machine.name}/home' for machine in (*nodes, laptop)])


class Maker:
    def __init__(self, release, machines):
        self.first_release, self.machines = release == '0.1', machines
        self.folder = os.path.join(HERE, 'fixtures', release)
        # name -> which tree it holds; a laptop's changes are in `laptop`, those of a partitioned replica in `unsent`
        self.expected = {'local': {}, 'volumes': {}, 'snapshots': [], 'laptop': [], 'unsent': [], 'backups': [], 'trees': {},
                         'made': int(time.time())}
        reference = os.path.join(machines.top, 'reference')
        for name, action in (('filled', trees.fill), ('changed', trees.change)):
            action(reference)
            self.expected['trees'][name] = trees.describe(reference)

    def pack(self, name, *paths):
        pack(f'{self.folder}/{name}.tar.xz', self.machines.top, paths)

    def local(self, machine):
        for name in ('plain',) if self.first_release else ('plain', 'with-snapshot'):
            home, mount = f'{self.machines.top}/{name}', f'{self.machines.top}/mount'
            machine.run('up', home, '--mount', mount)
            trees.fill(mount)
            self.expected['local'][name] = 'filled'
            if name == 'with-snapshot':
                os.mkdir(f'{mount}/.snapshots/before')
                trees.change(mount)
                self.expected['local'][name] = 'changed'
                self.expected['snapshots'].append(name)
            machine.run('down', home)
        self.pack('local', *self.expected['local'])

    def volume(self, node, name, *contract):
        node.run('volume', 'create', name, '--on', 'a,b,c,d' if name == 'byzantine' else 'a,b,c', *contract, '--home', node.home)
        node.run('volume', 'show', name, '--watch', '--home', node.home)
        mount = node.mount(name, name)
        trees.fill(mount)
        self.expected['volumes'][name] = 'filled'
        return mount

    def backups(self, node, mount):
        """A full and an incremental backup of `primary`, plain and encrypted; a snapshot lies between them."""
        top = self.machines.top
        trees.write(f'{top}/key', b'the key of a fixture, known to all\n')
        self.expected['backups'] = ['backup', 'encrypted']
        for first in (True, False):
            node.run('backup', 'primary', f'{top}/backup', '--home', node.home)
            node.run('backup', 'primary', f'{top}/encrypted', '--key', f'{top}/key', '--home', node.home)
            if first:
                node.run('snapshot', 'primary', 'before', '--home', node.home)
                trees.change(mount)
        self.expected['volumes']['primary'] = 'changed'
        self.expected['snapshots'].append('primary')
        self.pack('backups', 'backup', 'encrypted', 'key')

    def laptop(self, node, laptop):
        """It takes one volume whole and a part of another, and changes both in a partition."""
        mounts = []
        for name, paths in (('taken', ()), ('partly-taken', ('changed', 'folder/file 3'))):
            node.umount(self.volume(node, name, '--contract', 'offline', 'apart=yes(365d)'))
            mounts.append(laptop.mount(name, name))
            laptop.run('take', name, *paths, '--home', laptop.home)
            self.expected['laptop'].append(name)
        mm.until('the laptop has all', lambda: all(taken['safe'] for taken in laptop.json('take', '--list')['taken']))
        laptop.cut()
        for mount in mounts:
            trees.change(mount)
            laptop.umount(mount)

    def cell(self, nodes, laptop):
        node = nodes[0]
        mm.until('three members of etcd', lambda: len(node.json('status')['registry']['members']) == 3)
        mounts = {scheme: self.volume(node, scheme, f'replicate={scheme}') for scheme in SCHEMES[:1 if self.first_release else None]}
        if not self.first_release:
            self.backups(node, mounts['primary'])
            self.laptop(node, laptop)
            self.expected['unsent'] = ['gossip', 'bayou']
        for name, mount in mounts.items():
            if name not in self.expected['unsent']:
                node.umount(mount)
        if self.expected['unsent']:
            node.cut()
        for name in self.expected['unsent']:
            trees.change(mounts[name])
            node.umount(mounts[name])
            self.expected['volumes'][name] = 'changed'
        for machine in nodes:
            machine.down()
        self.expected['nodes'] = [machine.name for machine in nodes]
        homes = [f'{machine.name}/home' for machine in (*nodes, laptop)]
        self.pack('cell', *homes[:2])  # a file of the repository has 256 KiB at most
        self.pack('cell-rest', *homes[2:])

    def run(self):
        nodes, (laptop,) = self.machines.cell(3 if self.first_release else 4, 1)
        self.local(laptop)
        self.cell(nodes, laptop)
        with open(f'{self.folder}/expected.json', 'w', encoding='utf-8') as file:
            json.dump(self.expected, file, indent=1, sort_keys=True, ensure_ascii=False)
            file.write('\n')
        for path in sorted(glob.glob(f'{self.folder}/*')):
            print(f'{os.path.getsize(path):8} {path}')


def main():
    if len(sys.argv) not in (2, 3) or sys.argv[1] not in releases.COMMITS:
        sys.exit(__doc__)
    release = sys.argv[1]
    fixtures = os.path.join(HERE, 'fixtures', release)
    steps = [] if os.path.exists(f'{fixtures}/expected.json') else [lambda machines: Maker(release, machines).run()]
    if release != '0.1' and not os.path.exists(f'{fixtures}/diverged.tar.xz'):
        steps.append(lambda machines: make_diverged(f'{fixtures}/diverged.tar.xz', machines))
    if release not in ('0.1', '0.2') and not os.path.exists(f'{fixtures}/storage.tar.xz'):
        steps.append(lambda machines: pack(f'{fixtures}/storage.tar.xz', machines.top, storage.make(machines, release)))
    if release not in ('0.1', '0.2', '0.3') and not os.path.exists(f'{fixtures}/safeguards.tar.xz'):
        steps.append(lambda machines: pack(f'{fixtures}/safeguards.tar.xz', machines.top, safeguards.make(machines)))
    if release == '0.4' and not os.path.exists(f'{fixtures}/lost-snapshots.tar.xz'):
        steps.append(lambda machines: pack(f'{fixtures}/lost-snapshots.tar.xz', machines.top, lost_snapshots.make(machines)))
    if not steps:
        sys.exit(f'fixtures/{release} exists; remove it first if it really has to be made again')
    os.umask(0o022)
    os.makedirs(fixtures, exist_ok=True)
    os.environ['PACTFS_WAYS'] = 'kept'
    with tempfile.TemporaryDirectory() as folder:
        mm.BINARY = os.path.abspath(sys.argv[2]) if sys.argv[2:] else releases.build(release, folder)
        if not mm.run(mm.BINARY, '--version').startswith(f'pactfs {releases.PRINTED.get(release, release)}.'):
            sys.exit(f'{mm.BINARY} is not release {release}')
        for step in steps:
            with mm.Machines() as machines:
                step(machines)


if __name__ == '__main__':
    main()
