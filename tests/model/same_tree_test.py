#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The histories of `make reconcile` give one tree on an offline client and on gossip replicas, in memory.

    same_tree_test.py OFFLINE GOSSIP [FIRST_SEED COUNT]

OFFLINE and GOSSIP are the programs merged_offline and merged_gossip. Files are small here, and none stays open. The exit code is 1
if any history gives two trees.
"""
import os
import re
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, '..', 'chaos'))
import histories  # noqa: E402

COUNT = 2000 if os.environ.get('PACTFS_SOAK') else 500
HELD_AS = {'>': 'write', '<>': 'patch', '>>': 'append'}


def script(command, tree):
    """In the words of ../unit/reconcile/script.c. A patch is shorter than a whole version, so that it leaves a rest."""
    path, target, text = command.path, command.target, f'<{command.tag.rpartition(".")[2]}>'
    verb = HELD_AS[target] if command.verb == 'hold' else command.verb
    mode = tree.file(path).mode if verb in ('save', 'vim') else histories.FILE_MODE
    if mode != histories.FILE_MODE:
        return {'save': f'w {path}.n {text}__;chmod {mode:o} {path}.n;mv {path}.n {path}',
                'vim': f'mv {path} {path}~;w {path} {text}__;chmod {mode:o} {path};rm {path}~'}[verb]
    return {'mkdir': f'mk {path}', 'write': f'w {path} {text}__', 'append': f'a {path} {text}', 'patch': f'p {path} {text}',
            'save': f's {path} {text}__', 'vim': f'e {path} {text}__', 'mv': f'mv {path} {target}', 'ln': f'ln {path} {target}',
            'rm': f'rm {path}', 'rmtree': f'rmr {path}', 'chmod': f'chmod {command.number:o} {path}'}[verb]


def line_of(history):
    def play(command, tree):
        words = script(command, tree)
        tree.apply(command)
        return words

    base = histories.Tree()
    before = ';'.join(play(command, base) for command in history.before)
    sides = {side: base.fork() for side in histories.SIDES}
    return '|'.join([before, *(f'{command.side}:{play(command, sides[command.side])}' for command in history.during)])


def merged_trees(program, lines):
    """Without the machine and the time in the names of conflict copies."""
    trees = subprocess.run([program], input=''.join(line + '\n' for line in lines), stdout=subprocess.PIPE, text=True, check=True).stdout
    return [sorted(re.sub(r'(~[A-Z]|\.others-[-0-9T.]+Z)(-\d+)?', '*', tree).split()) for tree in trees.splitlines()]


def main(offline, gossip, first=1, count=COUNT):
    with open(os.path.join(HERE, 'same_tree.txt'), encoding='utf-8') as file:
        rows = [line.strip().partition(' => ') for line in file if not line.startswith('#')]
    lines, wanted = [line for line, _, _ in rows], {line: tree.split() for line, _, tree in rows if tree}
    lines += [line_of(histories.generate(seed)) for seed in range(int(first), int(first) + int(count))]
    differing = [(line, one, other) for line, one, other in zip(lines, merged_trees(offline, lines), merged_trees(gossip, lines), strict=True)
                 if one != other or one != wanted.get(line, one)]
    for line, one, other in sorted(differing, key=lambda found: len(found[0])):
        print(f'{line}\n    offline: {" ".join(one)}\n    gossip:  {" ".join(other)}')
    print(f'{len(differing)} of {len(lines)} histories gave different trees, or not the stated one')
    return 1 if differing else 0


if __name__ == '__main__':
    sys.exit(main(*sys.argv[1:]))
