#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Three machines with a copy each, which take changes alone: one is cut off, all go on working, and meet again.

What people do on both sides: git, an editor that saves by renaming, SQLite, cp -a. Everything is there afterwards, and on the list is
only what a person would call a conflict.
"""
import concurrent.futures
import os
import sys
import unittest

from harness import machines as mm
from take_test import commit, git, insert, read, save, tree, write

FILES = 100
BOOK = 'local hour = 9 while read(hour) do hour = hour + 1 end write(hour, ...) return hour'


class Gossip(unittest.TestCase):
    def setUp(self):
        self.machines = mm.Machines()
        self.addCleanup(self.machines.close)
        self.machines.__enter__()
        self.nodes, _ = self.machines.cell(3)
        self.nodes[0].run('volume', 'create', 'work', '--contract', 'edge', 'failover=500ms', '--home', self.nodes[0].home)
        self.assertEqual([self.shown(node)['writes'] for node in self.nodes], [True] * 3, 'volume create waits for every replica')
        self.dirs = [node.mount('work', node.name + '-work') for node in self.nodes]

    def shown(self, node):
        return node.json('volume', 'show', 'work')

    def until_alike(self):
        def alike():
            first, *others = [tree(where) for where in self.dirs]
            return all(other == first for other in others) and first
        return mm.until('all have the same tree', alike)

    def test_apart_and_together(self):
        one, two, away = self.dirs
        write(f'{one}/both', 'as it was\n')
        write(f'{one}/removed', 'as it was\n')
        write(f'{one}/log', 'begun\n')
        for where in (two, away):
            os.mkdir(f'{where}/{os.path.basename(where)}')
        os.mkdir(f'{one}/project')
        git(f'{one}/project', 'init', '-q')
        commit(f'{one}/project', 'first')
        self.until_alike()

        self.nodes[2].cut()
        many = os.path.join(self.machines.top, 'many')
        os.mkdir(many)
        for number in range(FILES):
            write(f'{many}/{number}', f'{number}\n' * number)
        commit(f'{away}/project', 'on the way')
        self.assertEqual(insert(f'{away}/base', 'first', 'second'), 2)
        mm.run('cp', '-a', many, f'{away}/copied')
        save(f'{away}/saved', 'saved on the way\n')
        write(f'{away}/removed', 'still needed\n')
        for where, text in ((one, 'at home\n'), (away, 'on the way\n')):
            save(f'{where}/both', text)
            with open(f'{where}/log', 'a', encoding='utf-8') as file:
                file.write(text)
        os.unlink(f'{two}/removed')
        mm.run('cp', '-a', many, f'{two}/copied too')
        mm.until('the others have it', lambda: os.path.isdir(f'{one}/copied too') and len(os.listdir(f'{one}/copied too')) == FILES)
        self.assertGreater(self.shown(self.nodes[2])['unsent'], FILES)

        self.nodes[2].heal_network()
        found = self.until_alike()
        mm.until('all know that', lambda: self.shown(self.nodes[2])['unsent'] == 0)
        self.assertEqual(read(f'{one}/removed'), 'still needed\n')
        self.assertEqual(read(f'{one}/saved'), 'saved on the way\n')
        self.assertEqual(sorted(read(f'{one}/log').splitlines()), ['at home', 'begun', 'on the way'])
        self.assertEqual(read(f'{one}/both'), 'on the way\n')
        beside = [name for name in found if name.startswith('both.')]
        self.assertEqual([read(f'{one}/{name}') for name in beside], ['at home\n'])
        self.assertEqual(len(os.listdir(f'{one}/copied')), FILES)
        self.assertEqual(git(f'{one}/project', 'log', '--format=%s').split('\n')[:2], ['on the way', 'first'])
        git(f'{one}/project', 'fsck', '--strict')
        self.assertEqual(insert(f'{two}/base', 'third'), 3)
        for node in self.nodes:
            self.assertEqual(sorted(one['path'] for one in node.json('conflict', 'list', 'work')['conflicts']), ['/' + beside[0], '/removed'])
        for node, goes in ((self.nodes[0], 'both'), (self.nodes[2], beside[0])):
            self.assertEqual(self.nodes[1].json('conflict', 'keep', 'work', node.name, 'both', '--dry-run')['lost'], ['/' + goes])
        self.nodes[1].run('conflict', 'merge', 'work', 'union', '--home', self.nodes[1].home)
        self.until_alike()
        self.assertEqual(read(f'{away}/both'), 'at home\non the way\n')
        self.assertEqual([one['path'] for one in self.nodes[2].json('conflict', 'list', 'work')['conflicts']], ['/removed'])
        self.assertIn(os.getxattr(f'{away}/both', 'system.pactfs.state'), (b'tentative', b'stable'))

    def test_another_replica(self):
        """A program whose machine loses its replica goes on at another one, and finds what it had done."""
        where = self.dirs[2]
        for number in range(20):
            write(f'{where}/{number}', 'x' * number)
        self.nodes[2].kill()
        self.assertEqual(sorted(os.listdir(where), key=int), [str(number) for number in range(20)])
        write(f'{where}/20', 'after\n')
        self.assertEqual(read(f'{where}/20'), 'after\n')
        self.nodes[2].up()
        self.until_alike()
        self.one_order()

    def test_long_absence(self):
        """Both sides of a partition write more than the volume holds."""
        first, _, third = self.nodes
        first.run('volume', 'set', 'work', 'size=64M', '--home', first.home)
        one, _, away = self.dirs
        for name in ('both', 'removed', 'unwanted', 'log'):
            write(f'{one}/{name}', 'as it was\n')
        self.until_alike()
        third.cut()
        os.unlink(f'{one}/removed')
        os.unlink(f'{away}/unwanted')
        write(f'{away}/removed', 'still needed\n')
        for where, text in ((one, 'at home\n'), (away, 'on the way\n')):
            for _ in range(20):
                write(f'{where}/both', 'x' * (2 << 20))
            write(f'{where}/both', text)
            with open(f'{where}/log', 'a', encoding='utf-8') as file:
                file.write(text)
        self.assertRaises(OSError, os.mkdir, f'{away}/.snapshots/trip')
        third.run('snapshot', 'create', 'work', 'trip', '--skip-unreachable', '--home', third.home)
        self.assertEqual([row['name'] for row in self.shown(first)['replicas'] if row.get('needs_transfer')], [third.name])
        self.assertIn('STATE TRANSFER', self.shown(first)['health_text'])

        third.heal_network()
        write(f'{away}/after', 'back\n')
        mm.until('it is rebuilt', lambda: not any(row.get('needs_transfer') or row['part'] != 'replica' for row in self.shown(first)['replicas']))
        found = self.until_alike()
        copy, = (name for name in found if name.startswith('both.'))
        self.assertEqual({name: read(f'{away}/{name}') for name in os.listdir(away)},
                         {'both': 'at home\n', copy: 'on the way\n', 'removed': 'still needed\n', 'after': 'back\n',
                          'log': 'as it was\nat home\non the way\n'})
        self.assertEqual(sorted(one['path'] for one in first.json('conflict', 'list', 'work')['conflicts']), ['/.snapshots/trip', '/' + copy, '/removed'])
        kept, = third.json('quarantine', 'list', '--home', third.home)['entries']
        where = os.path.dirname(third.home) + '/kept'
        third.run('quarantine', 'mount', kept['id'], where, '--home', third.home)
        self.addCleanup(third.run, 'umount', where)
        self.assertEqual(read(f'{where}/.snapshots/trip/both'), 'on the way\n')

    def state(self, path):
        return os.getxattr(path, 'system.pactfs.state').decode()

    def one_order(self):
        """In a calendar a room is booked once, and what is committed stays, also without the node that made the volume."""
        first, second, third = self.nodes
        first.run('volume', 'create', 'rooms', '--contract', 'calendar', 'failover=500ms', '--home', first.home)
        dirs = [node.mount('rooms', node.name + '-rooms') for node in self.nodes]
        os.mkdir(f'{dirs[0]}/monday')
        os.setxattr(f'{dirs[0]}/monday', 'user.pactfs.update', b'forced')
        for where in dirs:
            mm.until('the day is known', lambda where=where: os.path.exists(f'{where}/monday'))
            mm.until('the day is committed', lambda where=where: self.state(f'{where}/monday') == 'committed')
        for hour in range(9, 13):
            with concurrent.futures.ThreadPoolExecutor(3) as pool:
                booked = list(pool.map(lambda where, hour=hour: book(f'{where}/monday/{hour}'), dirs))
            self.assertEqual(sorted(booked), [False, False, True])

        first.kill()
        self.assertTrue(book(f'{dirs[1]}/monday/14'))
        self.assertFalse(book(f'{dirs[2]}/monday/14'))
        third.cut()
        write(f'{dirs[2]}/note', 'alone\n')
        self.assertEqual(self.state(f'{dirs[2]}/note'), 'tentative')
        final = os.path.join(self.machines.top, 'final')
        third.run('mount', '--committed', 'rooms', final, '--home', third.home)
        self.assertEqual(os.listdir(final), ['monday'])
        self.assertEqual(len(os.listdir(f'{final}/monday')), 5)
        with self.assertRaises(OSError):
            os.mkdir(f'{final}/tuesday')
        rule = os.path.join(self.machines.top, 'book.lua')
        write(rule, BOOK)
        for node, where, who in ((third, dirs[2], 'Ben'), (second, dirs[1], 'Anna')):
            self.assertEqual(node.run('apply', rule, where, who, '--home', node.home), '9\n')
        third.heal_network()
        mm.until('it is committed', lambda: self.state(f'{dirs[2]}/note') == 'committed')
        self.assertEqual(read(f'{final}/note'), 'alone\n')
        for where in dirs[1:]:
            mm.until('each has an hour', lambda where=where: os.path.exists(f'{where}/10') and self.state(f'{where}/10') == 'committed')
        self.assertEqual(sorted(read(f'{final}/{hour}') for hour in (9, 10)), ['Anna', 'Ben'])
        self.assertEqual(read(f'{dirs[1]}/9'), read(f'{dirs[2]}/9'))
        first.up()
        mm.until('the first knows it', lambda: os.path.exists(f'{dirs[0]}/note') and self.state(f'{dirs[0]}/note') == 'committed')


def book(path):
    try:
        os.mkdir(path)
        return True
    except FileExistsError:
        return False


if __name__ == '__main__':
    missing = mm.why_not()
    if missing:
        print(missing)
        sys.exit(77)
    mm.main(verbosity=2)
