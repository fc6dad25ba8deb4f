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

import absences
import batches
import client_keys
import diverged
import incarnations
import long_backups
import lost_snapshots
import releases
import rules
import s3_backups
import safeguards
import standbys
import storage
import trees
from harness import machines as mm

HERE = os.path.dirname(os.path.abspath(__file__))
SCHEMES = ('primary', 'quorum', 'write-all', 'available', 'virtual-partition', 'active', 'gossip', 'bayou', 'available-optimistic', 'byzantine')
LEFT_OUT = ('mounts', 'log', 'registry/*.log', '*.log.old', 'lock', 'control', 'state.json')
ARCHIVE_BYTES_MAX = 256 << 10  # of a file in the repository


def pack(stem, top, paths):
    """Into STEM.tar.xz. If that gets too large for the repository, the first half of the paths goes into STEM-N.tar.xz."""
    archive = f'{stem}.tar.xz'
    with tempfile.TemporaryDirectory() as copy:  # with holes for the gigabytes of zeros that logs have reserved
        subprocess.run(['cp', '-a', '--sparse=always', '--parents', *paths, copy], cwd=top, check=True)
        subprocess.run(['tar', '-c', '--sparse', '--xattrs', '--sort=name', '-I', 'xz -9', '-f', archive,
                        *(f'--exclude={pattern}' for pattern in LEFT_OUT), '-C', copy, *paths], check=True)
    if os.path.getsize(archive) > ARCHIVE_BYTES_MAX:
        os.unlink(archive)
        half = len(paths) // 2
        assert half, f'{paths[0]} is too large'
        pack(f'{stem}-{half}', top, paths[:half])
        pack(stem, top, paths[half:])


def make_diverged(machines):
    """A cell that was shut down in a partition, with conflicting changes on both sides. Returns the paths to pack."""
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
    laptop.run('hoard', 'create', 'offline', '--home', laptop.home)
    mm.until('the laptop has all', lambda: laptop.json('hoard', 'list')['taken'][0]['safe'])
    laptop.cut()
    last.cut()
    for pair in mounts:
        for side, (machine, mount) in zip(diverged.SIDES, pair):
            diverged.change(mount, side)
            machine.umount(mount)
    for node in nodes:
        node.down()
    return [f'{machine.name}/home' for machine in (*nodes, laptop)]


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
        pack(f'{self.folder}/{name}', self.machines.top, paths)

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
            node.run('backup', 'create', 'primary', f'{top}/backup', '--home', node.home)
            node.run('backup', 'create', 'primary', f'{top}/encrypted', '--key', f'{top}/key', '--home', node.home)
            if first:
                node.run('snapshot', 'create', 'primary', 'before', '--home', node.home)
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
            laptop.run('hoard', 'create', name, *paths, '--home', laptop.home)
            self.expected['laptop'].append(name)
        mm.until('the laptop has all', lambda: all(taken['safe'] for taken in laptop.json('hoard', 'list')['taken']))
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
        self.pack('cell', *(f'{machine.name}/home' for machine in (*nodes, laptop)))

    def run(self):
        nodes, (laptop,) = self.machines.cell(3 if self.first_release else 4, 1)
        self.local(laptop)
        self.cell(nodes, laptop)
        with open(f'{self.folder}/expected.json', 'w', encoding='utf-8') as file:
            json.dump(self.expected, file, indent=1, sort_keys=True, ensure_ascii=False)
            file.write('\n')
        for path in sorted(glob.glob(f'{self.folder}/*')):
            print(f'{os.path.getsize(path):8} {path}')


def further_fixtures(release):
    """name -> the function that makes it, and returns the paths to pack"""
    rows = (('diverged', releases.since('0.2'), make_diverged),
            ('storage', releases.since('0.3'), lambda machines: storage.make(machines, release)),
            ('safeguards', releases.since('0.4'), safeguards.make),
            ('lost-snapshots', ['0.4'], lost_snapshots.make),
            ('s3-backups', releases.since('0.5'), s3_backups.make),
            ('incarnations', releases.since('0.5'), incarnations.make),
            ('client-keys', releases.since('0.5'), client_keys.make),
            ('absences', releases.since('0.5'), absences.make),
            ('standbys', releases.since('0.5'), standbys.make),
            ('rules', ['0.2', *releases.since('0.6')], rules.make),
            ('batches', releases.since('0.6'), batches.make),
            ('long-backups', releases.since('0.6'), long_backups.make))
    return {name: make for name, having, make in rows if release in having}


def main():
    if len(sys.argv) not in (2, 3) or sys.argv[1] not in releases.COMMITS:
        sys.exit(__doc__)
    release = sys.argv[1]
    fixtures = os.path.join(HERE, 'fixtures', release)
    steps = [] if os.path.exists(f'{fixtures}/expected.json') else [lambda machines: Maker(release, machines).run()]
    steps += [lambda machines, name=name, make=make: pack(f'{fixtures}/{name}', machines.top, make(machines))
              for name, make in further_fixtures(release).items() if not os.path.exists(f'{fixtures}/{name}.tar.xz')]
    if not steps:
        sys.exit(f'fixtures/{release} exists; remove it first if it really has to be made again')
    os.umask(0o022)
    os.makedirs(fixtures, exist_ok=True)
    with tempfile.TemporaryDirectory() as folder:
        mm.BINARY = os.path.abspath(sys.argv[2]) if sys.argv[2:] else releases.build(release, folder)
        if not mm.run(mm.BINARY, '--version').startswith(f'pactfs {releases.PRINTED.get(release, release)}.'):
            sys.exit(f'{mm.BINARY} is not release {release}')
        # A job stores the variables and the directory of its submitter.
        os.environ.clear()
        os.environ.update(PATH='/usr/sbin:/usr/bin:/sbin:/bin', PACTFS_WAYS='kept')
        os.chdir('/')
        for step in steps:
            with mm.Machines() as machines:
                step(machines)


if __name__ == '__main__':
    main()
