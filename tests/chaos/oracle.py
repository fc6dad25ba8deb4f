# SPDX-License-Identifier: MIT
"""The verdicts on files. They know nothing of PactFS: the reference is a directory on a local disk in which the same commands ran.

A tree maps paths to content.Version. Each function yields (kind, sentence) for each fault that it finds.
"""
import collections
import dataclasses


@dataclasses.dataclass
class Side:
    """What one side of a partition did to a tree that both sides had."""
    tree: dict  # at the end of the partition
    moved: set  # versions that it renamed or linked
    replaced: set  # versions that it overwrote, in place or by a rename


def differences(expected, found, in_doubt=()):
    """The trees are equal, except at the paths of a command that failed."""
    for path in sorted((expected.keys() | found.keys()) - set(in_doubt)):
        if path not in found:
            yield 'lost', f'{path} is missing; it held {expected[path]}'
        elif path not in expected:
            yield 'stray', f'{path} should not exist; it holds {found[path]}'
        elif expected[path] != found[path]:
            kind = 'mixed' if len(found[path].tags) > 1 else 'partial' if set(found[path].tags) <= set(expected[path].tags) else 'stale'
            yield kind, f'{path} holds {found[path]} instead of {expected[path]}'


def survivors(base, one, other):
    """The versions of side `one` that reintegration must keep, each with the reason."""
    old, theirs = set(base.values()), set(other.tree.values())
    for path, version in one.tree.items():
        if version not in old:
            yield version, 'written'
        elif version in theirs:
            yield version, 'kept by both sides'
        elif version in one.moved and base.get(path) != version and version not in other.replaced:
            yield version, 'renamed by one side, its old name removed by the other'


def losses(required, found):
    """Each required version exists whole, under any name. `required` maps versions to the reason."""
    present = set(found.values())
    for version, reason in required.items():
        if version not in present:
            pieces = sum(1 for other in found.values() if set(version.tags) & set(other.tags))
            yield f'lost ({reason}{"; pieces remain" if pieces else ""})', f'{version} is whole nowhere'


def damage(written, found):
    """Each file holds a version that some program wrote."""
    for path, version in sorted(found.items()):
        if version not in written:
            yield 'mixed' if len(version.tags) > 1 else 'partial', f'{path} holds {version}, which nobody wrote'


def appended(acknowledged, attempted, lines):
    """Each acknowledged line of one writer is in the log once and in order; a line whose call failed may be there once."""
    own = set(attempted)
    mine = [line for line in lines if line in own]
    counts = collections.Counter(mine)
    missing = [line for line in acknowledged if not counts[line]]
    if missing:
        yield 'lost (appended)', f'{len(missing)} of {len(acknowledged)} lines are missing, first {missing[0]}'
    twice = [line for line in counts if counts[line] > 1]
    if twice:
        yield 'repeated', f'{len(twice)} lines are there twice, first {twice[0]}'
    elif not missing and [line for line in mine if line in set(acknowledged)] != list(acknowledged):
        yield 'reordered', 'the lines of one writer are not in the order in which it wrote them'
