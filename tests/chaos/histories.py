# SPDX-License-Identifier: MIT
"""Random histories: a few files, and a few ordinary commands on each side of a partition.

Side A stays with the cell, and side B is partitioned from it. A Tree is what one side's programs see: plain POSIX, without any merging.
"""
import copy
import dataclasses
import os
import random

import content

SIDES = 'AB'
FILE_NAMES, FOLDER_NAMES = ('a', 'b.txt', 'c'), ('d', 'e', 'g')
NAMES = FILE_NAMES + FOLDER_NAMES
NAME_MAX = 255
PAD = 'ä'  # two bytes, so that a long name cannot be cut just anywhere
FILE_MODE, FOLDER_MODE = 0o644, 0o755
VERBS = {'write': 4, 'create': 2, 'patch': 2, 'append': 3, 'save': 2, 'vim': 1, 'hold': 1, 'mv': 3, 'mv over': 2, 'mv folder': 2, 'ln': 2,
         'rm': 2, 'rmtree': 2, 'chmod': 2, 'mkdir': 1}
SIZE_LIMITS = {200: 55, 10_000: 37, 300_000: 7, 5_000_000: 1}  # of a history's files, in percent of the histories


class Impossible(Exception):
    """The command would fail, or do nothing."""


@dataclasses.dataclass(frozen=True)
class Command:
    side: str
    verb: str
    path: str
    target: str = ''  # mv, ln: the new name; hold: how the shell would open the file
    tag: str = ''  # of the data
    size: int = 0
    number: int = 0  # chmod: the mode; patch: the offset; hold: 1 if the file is opened before the partition

    def data(self):
        return content.make(self.tag, self.size)

    def halves(self):
        """hold: what is written during the partition, and after it."""
        data = self.data()
        return data[:len(data) // 2], data[len(data) // 2:]

    def shell(self):
        path, target = f'{self.side}/{self.path}', f'{self.side}/{self.target}'
        data = f'yes v{self.tag.rpartition(".")[2]} | head -c {self.size}'
        return {'mkdir': f'mkdir {path}', 'write': f'{data} > {path}', 'append': f'{data} >> {path}',
                'patch': f'{data} | dd of={path} seek={self.number} oflag=seek_bytes conv=notrunc',
                'save': f'{data} > {path}.tmp; chmod --reference {path} {path}.tmp; mv {path}.tmp {path}',
                'vim': f'mv {path} {path}~; {data} > {path}; chmod --reference {path}~ {path}; rm {path}~',
                'hold': f'exec {{fd}}{self.target} {path}; {data} >&$fd  # {"opened before the partition; " if self.number else ""}'
                        'the second half is written after it',
                'mv': f'mv -T {path} {target}', 'ln': f'ln {path} {target}', 'rm': f'rm {path}', 'rmtree': f'rm -r {path}',
                'chmod': f'chmod {self.number:o} {path}'}[self.verb]


@dataclasses.dataclass
class Inode:
    number: str
    mode: int
    data: bytes = None  # None: a directory


def require(condition):
    if not condition:
        raise Impossible


class Tree:
    """paths: path -> Inode. The other members record what this side did, by inode number."""

    def __init__(self):
        self.paths = {'': Inode('top', FOLDER_MODE)}
        self.versions, self.modes = set(), {FILE_MODE}  # all that files have had
        self.forget()

    def forget(self):
        self.applied = 0
        self.appended = {}  # the pieces that were appended, until the first other write
        self.rewritten = set()  # written otherwise
        self.displaced = set()  # another file took one of its names
        self.moved = set()  # renamed or linked
        self.linked = set()
        self.swept = {}  # -> all that the same `rm -r` removed
        self.vacated = {}  # place -> the inode that was there
        self.open_files = []

    def fork(self):
        tree = copy.deepcopy(self)
        tree.forget()
        return tree

    def files(self):
        return {path: inode for path, inode in self.paths.items() if inode.data is not None}

    def inodes(self):
        return {inode.number: inode for inode in self.paths.values()}

    def place(self, path):
        folder, name = os.path.split(path)
        require(path and folder in self.paths and self.paths[folder].data is None)
        return self.paths[folder].number, name

    def places(self, number):
        return {self.place(path) for path, inode in self.paths.items() if path and inode.number == number}

    def below(self, top):
        return [path for path in self.paths if path == top or path.startswith(top + '/')]

    def file(self, path):
        require(path in self.files())
        return self.paths[path]

    def link(self, path, inode):
        place = self.place(path)
        if path in self.paths:
            self.displaced.add(self.paths[path].number)
        elif place in self.vacated and self.vacated[place] != inode.number:
            self.displaced.add(self.vacated[place])
        self.paths[path] = inode

    def unlink(self, path):
        self.vacated[self.place(path)] = self.paths[path].number
        del self.paths[path]

    def create(self, command, mode, data):
        inode = Inode(f'{command.side} {command.tag}', mode, data)
        self.link(command.path, inode)
        return inode

    def put(self, inode, offset, data):
        """offset None: at the end."""
        if offset is None:
            offset = len(inode.data)
            if inode.number not in self.rewritten:
                self.appended.setdefault(inode.number, []).append(data)
        else:
            self.rewritten.add(inode.number)
        inode.data = inode.data[:offset].ljust(offset, b'\0') + data + inode.data[offset + len(data):]
        self.versions.add(inode.data)

    def apply(self, command):
        getattr(self, command.verb)(command)
        self.applied += 1

    def close_files(self):
        for inode, offset, data in self.open_files:
            self.put(inode, offset, data)

    # --- the commands ---

    def mkdir(self, command):
        require(command.path not in self.paths)
        self.create(command, FOLDER_MODE, None)

    def write(self, command):
        inode = self.file(command.path) if command.path in self.paths else self.create(command, FILE_MODE, b'')
        inode.data = b''
        self.put(inode, 0, command.data())

    def patch(self, command):
        inode = self.file(command.path)
        require(command.number < len(inode.data))
        self.put(inode, command.number, command.data())

    def append(self, command):
        self.put(self.file(command.path), None, command.data())

    def save(self, command):
        self.put(self.create(command, self.file(command.path).mode, b''), 0, command.data())

    vim = save

    def hold(self, command):
        inode, (first, second) = self.file(command.path), command.halves()
        require(not command.number or (not self.applied and command.target != '>'))
        if command.target == '>':
            inode.data = b''
        self.put(inode, None if command.target == '>>' else 0, first)
        self.open_files.append((inode, None if command.target == '>>' else len(first), second))

    def mv(self, command):
        source, target = command.path, command.target
        require(source and source in self.paths and not f'{target}/'.startswith(source + '/'))
        self.place(target)
        require(target not in self.paths or self.file(target) is not self.file(source))
        inode = self.paths[source]
        self.moved.add(inode.number)
        self.unlink(source)
        self.link(target, inode)
        for path in self.below(source):
            self.paths[target + path[len(source):]] = self.paths.pop(path)

    def ln(self, command):
        require(command.target not in self.paths)
        self.link(command.target, self.file(command.path))
        self.moved.add(self.paths[command.path].number)
        self.linked.add(self.paths[command.path].number)

    def rm(self, command):
        self.file(command.path)
        self.unlink(command.path)

    def rmtree(self, command):
        require(command.path and command.path in self.paths and self.paths[command.path].data is None)
        paths = sorted(self.below(command.path), reverse=True)
        numbers = {self.paths[path].number for path in paths}
        self.swept.update(dict.fromkeys(numbers, numbers))
        for path in paths:
            self.unlink(path)

    def chmod(self, command):
        require(command.path and command.path in self.paths and self.paths[command.path].mode != command.number)
        self.paths[command.path].mode = command.number
        if self.paths[command.path].data is not None:
            self.modes.add(command.number)


@dataclasses.dataclass(frozen=True)
class History:
    seed: int
    before: tuple  # the commands that make the common base
    during: tuple  # those of both sides, in the order of real time
    name_bytes: int = 0  # on the mounts, all names are padded to this length

    def trees(self):
        """The base, and each side's tree after its last write; Impossible if a command cannot be done."""
        base = Tree()
        for command in self.before:
            base.apply(command)
        sides = {side: base.fork() for side in SIDES}
        for command in self.during:
            sides[command.side].apply(command)
        for tree in sides.values():
            tree.close_files()
        return base, *sides.values()

    def holds_nameless_file(self, command):
        """The side of this `hold` has itself removed or replaced the file that it holds open."""
        tree = self.trees()[1 + SIDES.index(command.side)]
        return any(data == command.halves()[1] and inode.number not in tree.inodes() for inode, _, data in tree.open_files)

    def spell(self, name):
        stem, extension = os.path.splitext(name)
        missing = max(self.name_bytes - len(name), 0)
        return stem + '_' * (missing % 2) + PAD * (missing // 2) + extension

    def weight(self):
        return len(self.during), len(self.before), bool(self.name_bytes), sum(command.size for command in self.before + self.during)

    def shell(self):
        yield '; '.join(command.shell() for command in self.before)
        yield '# partition' + (f'; all names are padded to {self.name_bytes} bytes' if self.name_bytes else '')
        yield from (command.shell() for command in self.during)

    def simpler(self):
        """The histories that lack one command, or the long names, or the large files."""
        def without(commands):
            return [commands[:at] + commands[at + 1:] for at in range(len(commands))]

        def small(commands):
            return tuple(dataclasses.replace(one, size=min(one.size, 30), number=0 if one.verb == 'patch' else one.number) for one in commands)

        changes = [{'during': during} for during in without(self.during)] + [{'before': before} for before in without(self.before)]
        for change in changes + [{'name_bytes': 0}, {'before': small(self.before), 'during': small(self.during)}]:
            history = dataclasses.replace(self, **change)
            try:
                history.trees()
            except Impossible:
                continue
            if history.weight() < self.weight():
                yield history


class Author:
    """Draws the commands of one history."""

    def __init__(self, seed):
        self.seed, self.rng, self.count = seed, random.Random(seed), 0
        self.size_limit = self.rng.choices(list(SIZE_LIMITS), SIZE_LIMITS.values())[0]

    def propose(self, tree, side, verb):
        rng = self.rng
        files = sorted(tree.files())
        folders = sorted(tree.paths.keys() - files)
        old, other, folder = rng.choice(files or ['a']), rng.choice(files or ['a']), rng.choice(folders)
        names = NAMES if rng.random() < 0.15 else FOLDER_NAMES if verb in ('mkdir', 'mv folder') else FILE_NAMES
        new = os.path.join(rng.choice(folders), rng.choice(names))
        tag = f'{self.seed}.{self.count}'
        data = {'tag': tag, 'size': max(rng.randrange(rng.choice((200, self.size_limit, self.size_limit))), len(tag) + 4)}
        if verb in ('write', 'append', 'save', 'vim'):
            return Command(side, verb, old, **data)
        if verb == 'create':
            return Command(side, 'write', new, **data)
        if verb == 'patch':
            return Command(side, verb, old, number=rng.randrange(len(tree.file(old).data)), **data)
        if verb == 'hold':
            data['size'] *= 2  # so that the first half has the whole tag
            return Command(side, verb, old, rng.choice(('>', '<>', '>>')), number=rng.randrange(2), **data)
        if verb == 'chmod':
            if rng.random() < 0.25:
                return Command(side, verb, folder, number=rng.choice((0o700, 0o750, 0o775)))
            return Command(side, verb, old, number=rng.choice((0o600, 0o640, 0o664, 0o755)))
        operands = {'mv': (old, new), 'mv over': (old, other), 'mv folder': (folder, new), 'ln': (old, new), 'rm': (old,), 'rmtree': (folder,),
                    'mkdir': (new,)}
        return Command(side, verb.split()[0], *operands[verb], tag=tag)

    def draw(self, tree, side, verbs):
        """A command that is possible; it is applied to the tree."""
        self.count += 1
        while True:
            try:
                command = self.propose(tree, side, self.rng.choices(list(verbs), verbs.values())[0])
                tree.apply(command)
                return command
            except Impossible:
                continue


def generate(seed, length=None):
    """length: so many commands on each side, with files below 10 kB; by default a few, with files of any size."""
    author, base = Author(seed), Tree()
    if length:
        author.size_limit = 10_000
    rng = author.rng
    maker = rng.choice(SIDES)
    before = [author.draw(base, maker, {verb: 1}) for verb in ['mkdir'] * rng.randint(1, 2) + ['create'] * rng.randint(2, 3)]
    if rng.random() < 0.2:
        before.append(author.draw(base, maker, {'ln': 1, 'chmod': 1}))
    turns = [side for side in SIDES for _ in range(length or rng.randint(1, 6 if rng.random() < 0.15 else 3))]
    rng.shuffle(turns)
    trees = {side: base.fork() for side in SIDES}
    during = [author.draw(trees[side], side, VERBS) for side in turns]
    name_bytes = rng.choice((NAME_MAX, rng.randrange(200, NAME_MAX))) if rng.random() < 0.1 else 0
    return History(seed, tuple(before), tuple(during), name_bytes)
