# SPDX-License-Identifier: MIT
"""The fixture rules.tar.xz: a cell that was shut down in a partition, in which both sides have booked the same hour with a rule.
Release 0.2 stored its rules in a form of their own, for a subset of Lua."""
import trees
from harness import machines as mm

VOLUMES = ('calendar', 'edge')
BOOK = b'''local hour, who = ...
for h = tonumber(hour), 17 do
    if not read(h) then
        write(h, who .. "\\n")
        return who .. " has the room at " .. h
    end
end
error("the room is taken until the evening")
'''
BOOKED = {'8': b'everybody\n', '9': b'Anna\n', '10': b'Ben\n'}


def make(machines):
    """Returns the paths to pack."""
    nodes, _ = machines.cell(3)
    first, last, rule = nodes[0], nodes[-1], f'{machines.top}/book.lua'
    trees.write(rule, BOOK)
    for name in VOLUMES:
        first.run('volume', 'create', name, '--contract', name, '--home', first.home)
        first.run('volume', 'show', name, '--watch', '--home', first.home)
    mounts = {(node, name): node.mount(name, f'{name}-{node.name}') for node in (first, last) for name in VOLUMES}
    for name in VOLUMES:
        first.run('apply', rule, mounts[first, name], '8', 'everybody', '--home', first.home)
        mm.until('both sides have the booking', lambda name=name: trees.describe(mounts[last, name]))
    last.cut()
    for (node, _), mount in mounts.items():
        assert 'at 9' in node.run('apply', rule, mount, '9', 'Anna' if node is first else 'Ben', '--home', node.home)
        node.umount(mount)
    for node in nodes:
        node.down()
    return [f'{node.name}/home' for node in nodes]
