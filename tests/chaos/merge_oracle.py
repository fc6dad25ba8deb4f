# SPDX-License-Identifier: MIT
"""The verdict on a merged tree. It does not merge, and so does not know which version keeps a name. It requires only this:

1. Every version that one side had at the end, and that the other side had not knowingly replaced or removed, exists whole.
2. No file is mixed or empty: each holds a version that some program saw. Appends of both sides to one file may be interleaved.
3. Everything unusual is listed: each name that no command gave, and each removal, rename or mode that did not take effect.

A merged tree maps paths to Entry. judge() yields (kind, sentence) for each fault.
"""
import collections
import functools
import operator
import os

from content import Version
from histories import NAMES

Entry = collections.namedtuple('Entry', 'version mode inode')  # version: None for a directory
Listed = collections.namedtuple('Listed', 'path inode')  # a line of `pactfs conflict list`; path: None if it has none


def interleavings(one, other):
    if not one or not other:
        yield b''.join(one + other)
        return
    for first, second in ((one, other), (other, one)):
        yield from (first[0] + rest for rest in interleavings(first[1:], second))


def with_appends(inode, pieces, theirs):
    """The base version with these appended pieces, and with the first of the other side's."""
    return {Version(inode.data + tail) for count in range(len(theirs) + 1) for tail in interleavings(pieces, theirs[:count])}


def moved_from_removal(base, one, other, number):
    """Side `other` removed the file, but not where side `one` has it: that one moved it, or a directory that `rm -r` took with it."""
    def moved(candidate):
        return one.places(candidate) - base.places(candidate) and candidate not in other.moved

    if moved(number):
        return True
    for path in (path for path, inode in one.files().items() if inode.number == number and number not in other.moved):
        while (path := os.path.dirname(path)) and one.paths[path].number in other.swept.get(number, ()):
            if moved(one.paths[path].number):
                return True
    return False


def required(base, one, other):
    """Yields (path, reason, versions) for each file of side `one` of which one of these versions has to exist."""
    old = base.inodes()
    for path, inode in one.files().items():
        number = inode.number
        if number not in old or number in one.rewritten:
            yield path, 'written', {Version(inode.data)}
        elif number in one.appended:
            yield path, 'appended to', with_appends(old[number], one.appended[number], other.appended.get(number, []))
        elif number in other.rewritten or number in other.appended or number in other.displaced:
            continue
        elif number in other.inodes():
            yield path, 'kept by both sides', {Version(inode.data)}
        elif moved_from_removal(base, one, other, number):
            yield path, 'moved, and removed at its old place', {Version(inode.data)}


def ever_seen(base, one, other):
    seen = {Version(data) for data in one.versions | other.versions}
    for number, pieces in one.appended.items():
        for count in range(1, len(pieces) + 1) if number in other.appended else ():
            seen |= with_appends(base.inodes()[number], pieces[:count], other.appended[number])
    return seen


def overridden(base, one, other, merged):
    """Yields (what, path in the base) for the changes of side `one` that the merged tree does not show."""
    mine, theirs = one.inodes(), other.inodes()
    for path, old in base.files().items():
        number = old.number
        if number in one.displaced | other.displaced:
            continue
        versions = {Version(inodes[number].data) for inodes in (mine, theirs) if number in inodes}
        holders = {name: entry for name, entry in merged.items() if entry.version in versions}
        if not holders:
            continue
        if number not in mine:
            if number not in other.linked:  # or the removal took its names, and left the new one
                yield 'removal', path
            continue
        if all((entry.mode ^ mine[number].mode) & (old.mode ^ mine[number].mode) for entry in holders.values()):
            yield 'mode', path
        if {name for _, name in one.places(number) - base.places(number)} - set(map(os.path.basename, holders)):
            yield 'rename', path


def unusual(base, sides, merged):
    """Yields (kind, sentence) for what needs an entry in the list, under any path of the history."""
    for name, one, other in sides:
        for what, path in overridden(base, one, other, merged):
            yield f'unlisted (overridden {what})', f'the {what} of {path} by {name} is not in effect'
    modes = set().union(*(one.modes for _, one, _ in sides))
    least, most = functools.reduce(operator.and_, modes), functools.reduce(operator.or_, modes)
    for path, entry in merged.items():
        if entry.version and (least & ~entry.mode or entry.mode & ~most):
            yield 'unlisted (a mode that nobody set)', f'{path} has mode {entry.mode:o}'


def judge(history, merged, listed):
    """listed: the entries of the list that are about this history."""
    base, a, b = history.trees()
    sides = (('A', a, b), ('B', b, a))
    present = {entry.version for entry in merged.values()}
    for name, one, other in sides:
        for path, reason, versions in required(base, one, other):
            if not versions & present:
                yield f'lost ({reason})', f'{name}/{path} held {Version(one.paths[path].data)}, which is whole nowhere'
    seen = ever_seen(base, a, b)
    for path, entry in sorted(merged.items()):
        if entry.version and entry.version not in seen:
            yield 'mixed or partial' if entry.version.size else 'empty', f'{path} holds {entry.version}, which no program saw'
        if os.path.basename(path) not in NAMES and not any(line.path == path or line.inode == entry.inode for line in listed):
            yield 'unlisted (a new name)', f'{path} is not in the list'
    if not listed:
        yield from unusual(base, sides, merged)


def shape(merged):
    """What has to be equal on all schemes: all but the machine and the time in the names of conflict copies, and inode numbers."""
    def plain(path):
        return '/'.join(name if name in NAMES else name[0] + '*' for name in path.split('/'))

    links = collections.Counter(entry.inode for entry in merged.values())
    return sorted((plain(path), entry.version.digest if entry.version else b'', entry.mode, links[entry.inode]) for path, entry in merged.items())
