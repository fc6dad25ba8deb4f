# SPDX-License-Identifier: MIT
"""Random ordinary commands. Each runs on a mount, and in a reference directory on the local disk."""
import os
import subprocess

import content
import oracle
import shell
from activity import Activity, Wrong

FOLDERS = ('', 'd/', 'e/')
NAMES = ('a', 'b.txt', 'c')


class Reference:
    """A local directory, and the commands that are possible in it."""

    def __init__(self, activity, path):
        self.activity, self.rng, self.path = activity, activity.rng, path
        self.history, self.moved, self.replaced = [], set(), set()
        self.tree = content.tree(path)
        self.first_entries = self.entries()

    def entries(self):
        """(directory's inode, name, version) of each file. Moving a directory changes none of them."""
        return {(os.stat(os.path.join(self.path, os.path.dirname(path))).st_ino, os.path.basename(path), version)
                for path, version in self.tree.items()}

    def still_moved(self):
        """The versions that were renamed or linked, unless the new name was removed again."""
        return self.moved & {version for _, _, version in self.entries() - self.first_entries}

    def write(self, path):
        source, _ = self.activity.new_version(content.draw_size(self.rng))
        return f'dd if={source} of={path} bs={self.rng.choice(("64k", "1M"))} conv=fsync status=none'

    def draw(self):
        """A command that will succeed, the path whose version it replaces, and the one that it renames or links."""
        folders = [''] + sorted(os.path.relpath(top, self.path) + '/' for top, _, _ in os.walk(self.path) if top != self.path)
        files = sorted(self.tree)
        new = self.rng.choice(folders) + self.rng.choice(NAMES)
        if not files:
            return self.write(new), None, None
        old, folder, other = self.rng.choice(files), self.rng.choice(folders), self.rng.choice(folders)
        kind = self.rng.choice(('write', 'write', 'create', 'save', 'mv', 'mv', 'mv', 'ln', 'rm', 'rm', 'chmod', 'mkdir', 'rm -r', 'mv folder'))
        if kind == 'write':
            return self.write(old), old, None
        if kind == 'create':
            return self.write(new), new, None
        if kind == 'save':
            return f'{self.write(old + ".tmp")}; mv {old}.tmp {old}', old, None
        if kind == 'mv' and self.tree.get(new) != self.tree[old]:
            return f'mv {old} {new}', new, old
        if kind == 'ln' and new not in self.tree:
            return f'ln {old} {new}', None, old
        if kind == 'rm':
            return f'rm {old}', None, None
        if kind == 'chmod':
            return f'chmod {self.rng.choice((600, 640, 755))} {old}', None, None
        if kind == 'mkdir' and len(folders) < 5:
            return f'mkdir -p {folder}{self.rng.choice("def")}', None, None
        if kind == 'rm -r' and folder:
            return f'rm -r {folder}', None, None
        if kind == 'mv folder' and folder and not other.startswith(folder) and other + 'g/' not in folders:
            return f'mv {folder} {other}g', None, None
        return self.draw()

    def apply(self, script, replaced=None, moved=None):
        self.replaced.update([self.tree[replaced]] if replaced in self.tree else [])
        self.moved.update([self.tree[moved]] if moved else [])
        self.history.append(script.replace(self.activity.round.scratch + '/', '').replace(' conv=fsync status=none', ''))
        shell.sh(self.path, script.replace(' conv=fsync', ''))
        self.tree = content.tree(self.path)

    def fork(self, path):
        shell.sh(self.path, f'cp -a . {path}')
        return Reference(self.activity, path)


def populate(activity, name):
    """The same few files in the activity's directory, and in a new reference."""
    path = os.path.join(activity.round.scratch, name)
    os.mkdir(path)
    reference = Reference(activity, path)
    files = activity.rng.sample([folder + name for folder in FOLDERS for name in NAMES], 3)
    script = '; '.join(['mkdir d e', *map(reference.write, files)])
    reference.apply(script)
    activity.sh(f'{script}; sync .')
    return reference


class Commands(Activity):
    """One command at a time, so the volume has to hold exactly what the reference holds."""
    pause_s = 0.05

    def prepare(self):
        self.reference = populate(self, self.name)
        self.in_doubt = set()

    def step(self):
        before = self.reference.tree
        script, _, _ = self.reference.draw()
        self.reference.apply(script)
        after = self.reference.tree
        changed = {path for path in before.keys() | after.keys() if before.get(path) != after.get(path)}
        self.in_doubt = changed | {path + '.tmp' for path in changed}
        self.sh(f'{script}; sync .')
        self.in_doubt = set()
        self.user = self.rng.choice(self.users)
        for path in sorted(changed & after.keys())[:1]:
            for kind, sentence in oracle.differences({path: after[path]}, {path: content.Version(self.sh(f'cat {path}'))}):
                raise Wrong(f'{kind} read', f'for {self.user.name}, {sentence}')

    def verify(self, copy, strays):
        for kind, sentence in oracle.differences(self.reference.tree, content.tree(copy), self.in_doubt):
            yield kind, f'{sentence}; last commands: {"; ".join(self.reference.history[-4:])}'


class Divergence(Activity):
    """Both sides of a partition run a few commands on the same few files. A program may keep a file open until the sides have met again."""
    steps_max = 1

    def prepare(self):
        self.base = populate(self, self.name)
        self.sides = {user: self.base.fork(f'{self.base.path}-{user.name}') for user in self.deployment.users}
        self.open_files = []

    def step(self):
        for self.user, side in self.rng.sample(list(self.sides.items()), 2):
            for _ in range(self.rng.randint(1, 3)):
                script, replaced, moved = side.draw()
                side.apply(script, replaced, moved)
                self.sh(f'{script}; sync .')
            if side.tree and not self.open_files and self.rng.random() < 0.15:
                self.write_slowly(side, self.rng.choice(sorted(side.tree)))

    def write_slowly(self, side, path):
        source, _ = self.new_version(4 * content.PAGE)
        side.apply(f'cat {source} > {path}', path)
        side.history[-1] += ' (its second half after the partition)'
        half = 2 * content.PAGE
        script = f'exec 3> {path}; head -c {half} {source} >&3; echo; read -r _ || :; tail -c {half} {source} >&3; sync .'
        child = shell.start(shell.script_words(self.path(), script), stdin=subprocess.PIPE)
        self.open_files.append((child, script))
        child.stdout.readline()

    def finish(self):
        for child, script in self.open_files:
            shell.finish(child, script)

    def verify(self, copy, strays):
        if self.failed or not self.steps:
            return
        one, other = (oracle.Side(side.tree, side.still_moved(), side.replaced) for side in self.sides.values())
        required = dict([*oracle.survivors(self.base.tree, one, other), *oracle.survivors(self.base.tree, other, one)])
        found = content.tree(copy)
        story = ' | '.join(f'{name}: {"; ".join(side.history)}'
                           for name, side in (('before', self.base), *((user.name, side) for user, side in self.sides.items())))
        verdicts = dict([*oracle.losses(required, {**strays, **found}), *oracle.damage(self.written, found)])
        for kind, sentence in verdicts.items():
            yield kind, f'{sentence} | {story}'
