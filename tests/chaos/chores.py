# SPDX-License-Identifier: MIT
"""An administrator's commands. Each is tried for its effect: exit code 0 has to mean that it did what it says."""
import json
import os
import re
import shutil

import content
import oracle
import shell
from activity import Activity, Wrong
from deployment import Local

DAMAGE_FOUND = 4
REPLACED_CHUNKS = r'(all replicas are the same|the replicas were not compared) chunks: [^;]*; \d+ were missing or damaged, and are replaced'


class Refused(Exception):
    """The command that a chore is about said no, or failed."""

    def __init__(self, failure):
        super().__init__(str(failure))
        self.failure = failure


class Chores(Activity):
    """Takes the chores in `self.names` in turn."""
    survives_errors = True
    names = ()

    def step(self):
        self.run(self.names[next(self.turns) % len(self.names)])

    def prepare(self):
        self.turns = iter(range(self.rng.randrange(100), 1 << 30))
        self.afterwards = []  # what is checked when the fault has ended

    def finish(self):
        for check in self.afterwards:
            check()

    def run(self, name):
        self.own = f'{name}-{next(self.deployment.numbers)}'
        self.sh(f'mkdir {self.own}')
        ALL_CHORES[name](self, os.path.join(self.path(), self.own))

    def pactfs(self, *words, admin=False):
        """On the user's machine; admin: on a node."""
        try:
            return self.deployment.command(self.deployment.nodes[0] if admin else self.user.machine, *words)
        except shell.Failed as failure:
            raise Refused(failure) from None

    def put(self, folder, size=100_000):
        source, version = self.new_version(size)
        shell.sh(folder, f'dd if={source} of=file bs=1M conv=fsync status=none; sync .')
        self.await_spread(f'the file in {self.own}', lambda: os.getxattr(f'{folder}/file', 'system.pactfs.state') != b'tentative')
        return version

    def await_spread(self, what, has_arrived):
        """On a multi-site volume, a command and a mount each change to another replica when theirs is slow."""
        if self.deployment.promise.multi_writer and self.round.fault.harmless:
            self.deployment.expect(f'{what} has spread', has_arrived)


def expect(what, path, version):
    found = content.Version(shell.sh('/', f'cat {path}'))
    if found != version:
        raise Wrong(f'wrong {what}', f'{path} holds {found} instead of {version}')


def snapshot(chores, folder):
    old = chores.put(folder)
    local, volume = isinstance(chores.deployment, Local), chores.deployment.volume
    if local:
        shell.sh(chores.user.mount, f'mkdir .snapshots/{chores.own}')
    else:
        chores.pactfs('snapshot', 'create', volume, chores.own)
        chores.await_spread(chores.own, lambda: os.path.isdir(f'{folder}/.snapshots/{chores.own}'))
    chores.put(folder)
    expect('snapshot', f'{folder}/.snapshots/{chores.own}/file', old)
    chores.pactfs('restore', f'{folder}/file', '--at', chores.own, '--overwrite')
    expect('restore', f'{folder}/file', old)
    if local:
        shell.sh(chores.user.mount, f'rmdir .snapshots/{chores.own}')
    else:
        chores.pactfs('snapshot', 'delete', volume, chores.own)


def backup(chores, folder):
    """All backups of a volume go to one target, so all but the first are incremental."""
    version = chores.put(folder)
    target, restored = os.path.join(chores.deployment.scratch, 'backups'), chores.deployment.new_path('restored')
    chores.pactfs('backup', 'create', chores.deployment.volume, target)
    inner = os.path.relpath(folder, chores.user.mount)
    try:
        chores.pactfs('backup', 'restore', target, restored)
    except Refused as refusal:
        raise Wrong('wrong backup', f'the backup exited with 0, but {refusal}') from None
    found = content.tree(os.path.join(restored, inner)) if os.path.isdir(os.path.join(restored, inner)) else {}
    shutil.rmtree(restored)
    for _, sentence in oracle.differences({'file': version}, found):
        raise Wrong('wrong backup', f'in the restored {inner}, {sentence}')


def quota(chores, folder):
    chores.pactfs('quota', 'set', folder, '1M')
    chores.put(folder)
    try:
        chores.put(folder, 3 << 20)
    except shell.Failed as failure:
        # On a local volume the kernel writes back later, and reports that with ENOSPC.
        if 'quota exceeded' not in failure.said and not (isinstance(chores.deployment, Local) and 'No space left' in failure.said):
            raise
    else:
        raise Wrong('wrong quota', f'{folder} took 3 MiB with a quota of 1 MiB')
    chores.pactfs('quota', 'delete', folder)
    expect('quota', f'{folder}/file', chores.put(folder, 3 << 20))


def found_only_wiped_chunks(chores, said):
    """A scrub that comes before the node's own inventory has to report the chunks that the fault has deleted."""
    return bool(chores.round.fault.forgets and re.search(REPLACED_CHUNKS, said))


def scrub(chores, _folder):
    try:
        chores.pactfs('scrub', chores.deployment.volume, admin=True)
    except Refused as refusal:
        if refusal.failure.code != DAMAGE_FOUND:
            raise
        if not found_only_wiped_chunks(chores, refusal.failure.said):
            raise Wrong('scrub reports damage', str(refusal)) from None


def move(chores, folder):
    """The primary goes to another replica."""
    version, deployment = chores.put(folder), chores.deployment
    target = deployment.replicas()[-1]
    chores.pactfs('volume', 'move', deployment.volume, target.name, admin=True)
    if chores.round.calm and deployment.replicas()[0] is not target:
        raise Wrong('wrong move', f'the primary is not on {target.name}')
    expect('move', f'{folder}/file', version)


def relocate(chores, folder):
    """A replica goes to the spare node."""
    version, deployment = chores.put(folder), chores.deployment

    def holders():
        return sorted(row['name'] for row in deployment.show()['replicas'])

    leaving, now = deployment.replicas()[-1].name, holders()
    spare = [node.name for node in deployment.nodes if node.name not in now] or [deployment.add_node().name]
    wanted = sorted({*now, spare[0]} - {leaving})
    chores.pactfs('volume', 'set', deployment.volume, '--on', ','.join(wanted), admin=True)
    if not shell.within(deployment.recovery_s, lambda: holders() == wanted):
        raise Wrong('wrong move', f'the replicas are on {holders()} instead of {wanted}')
    chores.pactfs('volume', 'set', deployment.volume, '--on', 'any', admin=True)
    deployment.wait_healthy()
    expect('move', f'{folder}/file', version)


def migrate(chores, folder):
    """The primary's replica moves to the spare node."""
    version, deployment = chores.put(folder), chores.deployment
    before = [row['name'] for row in deployment.show()['replicas']]
    target = next((node for node in deployment.nodes if node.name not in before), None)
    if not target:
        return  # an earlier move is still under way
    moved = json.loads(chores.pactfs('volume', 'move', deployment.volume, target.name, '--json', admin=True))
    if target.name not in moved['replicas'] or moved['from'] in moved['replicas']:
        raise Wrong('wrong move', f'the command exited with 0, and said {moved}')
    if chores.round.calm and (deployment.replicas()[0] is not target or len(deployment.show()['replicas']) != len(before)):
        raise Wrong('wrong move', f'the primary is not on {target.name}, or the source has stayed')
    expect('move', f'{folder}/file', version)


def emigrate(chores, _folder):
    """A second volume moves to another cell. However the command ends, one of the cells has the volume in the end, and whole."""
    deployment, name = chores.deployment, chores.own
    here, there = chores.user.machine, deployment.other_cell()
    chores.pactfs('volume', 'create', name, '--contract', deployment.preset, admin=True)
    mount = deployment.new_path('emigrant')
    chores.pactfs('mount', name, mount)
    try:
        version = chores.put(mount, 3 << 20)
    finally:
        chores.pactfs('umount', mount, '--force')
    said = []

    def holders():
        rows = [(machine, row) for machine in (deployment.nodes[0], there) for row in deployment.ask(machine, 'volume', 'list')['volumes']]
        return [machine for machine, row in rows if row['name'] == name and not row['deleted']]

    def check():
        deployment.expect(f'one cell has {name}', lambda: len(holders()) == 1)
        arrived = holders() == [there]
        if said and not arrived:
            raise Wrong('wrong move', f'the command exited with 0, and {name} has stayed')
        deployment.command(there if arrived else here, 'mount', name, mount)
        try:
            expect('move', f'{mount}/file', version)
        finally:
            deployment.command(there if arrived else here, 'umount', mount)

    chores.afterwards.append(check)
    said.append(chores.pactfs('volume', 'move', name, '--to', deployment.command(there, 'invite', '--volume').strip(), admin=True))


def transaction(chores, folder):
    chores.put(folder)
    source, new = chores.new_version(1000)
    chores.pactfs('txn', '--retry', '20', chores.user.mount, '--', 'cp', source, f'{folder}/file')
    expect('transaction', f'{folder}/file', new)
    source, _ = chores.new_version(1000)
    try:
        chores.pactfs('txn', chores.user.mount, '--', 'sh', '-c', f'cp {source} {folder}/file; exit 9')
    except Refused as refusal:
        if refusal.failure.code != 9:
            raise
    expect('transaction', f'{folder}/file', new)


def take(chores, _folder):
    """What the replica is worth is for the rounds with `partition:client` to show."""
    chores.pactfs('hoard', 'create', chores.deployment.volume)
    if not any(taken['whole'] for taken in chores.deployment.ask(chores.user.machine, 'hoard', 'list')['taken']):
        raise Wrong('wrong take', 'the machine has no whole replica')


CHORES = {'snapshot': snapshot, 'backup': backup, 'quota': quota, 'scrub': scrub, 'move': move, 'relocate': relocate, 'txn': transaction,
          'take': take}
# Not in the table of features: they work wherever `move` does.
ALL_CHORES = {**CHORES, 'migrate': migrate, 'emigrate': emigrate}
