#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Three machines: init, invite, two joins, volume create, mount; as a person would type it, with everything in the background."""
import os
import shutil
import stat
import subprocess
import sys
import time
import unittest

from harness import machines as mm


class ThreeMachines(unittest.TestCase):
    def setUp(self):
        self.machines = mm.Machines()
        self.addCleanup(self.machines.close)
        self.machines.__enter__()
        self.a, self.b, self.c = (self.machines.add(name) for name in 'abc')
        for machine in (self.a, self.b, self.c):
            machine.speak_from(f'10.47.1.{machine.number}')

    def everywhere(self, there):
        """The two mounts see the same, at once."""
        self.assertEqual([there(where) for where in self.mounts], [True, True])

    def make(self):
        self.a.run('init', self.a.home, '--listen', self.a.address, '--name', 'a')
        self.a.adopt()
        for machine in (self.b, self.c):
            code = self.a.run('invite', '--home', self.a.home).split()[0]
            machine.run('join', code, machine.home, '--listen', machine.address, '--name', machine.name)
            machine.adopt()
        self.a.run('volume', 'create', 'work', '--home', self.a.home)
        self.mounts = [self.a.mount('work', 'mount-a'), self.c.mount('work', 'mount-c')]

    def test_from_nothing(self):
        began = time.monotonic()
        self.make()
        one, two = self.mounts
        took = time.monotonic() - began
        self.assertLess(took, 60)
        print(f'from nothing to two mounts: {took:.1f} s')
        self.use(one, two)
        self.use(two, one)
        self.tree(one, two)
        mm.until('three members of the registry', lambda: sum(node['registry'] for node in self.b.json('node', 'list')['nodes']) == 3, 40)
        shown = self.b.json('volume', 'show', 'work')
        self.assertEqual(shown['view']['members'], [1, 2, 3])
        for machine, where in zip((self.a, self.c), self.mounts):
            self.assertLess(machine.umount(where), 20)
            self.assertFalse(os.path.ismount(where))
        for machine in (self.a, self.b, self.c):
            machine.run('down', machine.home, '--yes')
            self.assertTrue(mm.wait_gone(machine.pid), 'the node did not end')
            machine.pid = 0

    def use(self, one, two):
        with open(f'{one}/file', 'wb', buffering=0) as file:
            for number in range(50):
                file.write(b'%03d\n' % number)
                with open(f'{two}/file', 'rb') as other:
                    self.assertEqual(other.read(), b''.join(b'%03d\n' % n for n in range(number + 1)))
                self.assertEqual(os.stat(f'{two}/file').st_size, 4 * (number + 1))
        os.mkdir(f'{one}/dir')
        os.rename(f'{two}/file', f'{two}/dir/other')
        self.everywhere(lambda where: os.listdir(where) == ['dir'] and os.listdir(f'{where}/dir') == ['other'])
        os.chmod(f'{one}/dir/other', 0o640)
        self.assertEqual(stat.S_IMODE(os.stat(f'{two}/dir/other').st_mode), 0o640)
        os.link(f'{one}/dir/other', f'{one}/again')
        self.everywhere(lambda where: os.stat(f'{where}/again').st_nlink == 2)
        os.symlink('dir/other', f'{two}/link')
        self.everywhere(lambda where: os.stat(f'{where}/link').st_size == 200)
        os.truncate(f'{two}/again', 10)
        self.everywhere(lambda where: os.stat(f'{where}/dir/other').st_size == 10)
        for name in ('link', 'again', 'dir/other'):
            os.unlink(f'{one}/{name}')
            self.assertFalse(os.path.lexists(f'{two}/{name}'))
        os.rmdir(f'{two}/dir')
        self.everywhere(lambda where: os.listdir(where) == [])

    def tree(self, one, two):
        """A tree of this project's own sources: unpacked on one machine, compared on the other."""
        here = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
        source = os.path.join(here, 'src', 'core', 'base')
        shutil.copytree(source, f'{one}/tree')
        done = subprocess.run(['diff', '-r', source, f'{two}/tree'], stdout=subprocess.PIPE, text=True, check=False)
        self.assertEqual(done.stdout, '')
        shutil.rmtree(f'{two}/tree')
        self.everywhere(lambda where: os.listdir(where) == [])


class Addresses(unittest.TestCase):
    """What others cannot reach is refused, with the way out, where somebody reads it."""

    def setUp(self):
        self.machines = mm.Machines()
        self.addCleanup(self.machines.close)
        self.machines.__enter__()
        self.a, self.b = (self.machines.add(name) for name in 'ab')

    def refused(self, says, machine, *words):
        with self.assertRaises(RuntimeError) as caught:
            machine.run(*words)
        for text in says:
            self.assertIn(text, str(caught.exception))

    def test_names_and_firewalls(self):
        a, b = self.a, self.b
        for machine in (a, b):
            mm.run('ip', '-n', machine.space, 'address', 'add', f'10.47.2.{machine.number}/24', 'dev', 'eth0')
        # As Debian's installer writes it.
        a.know('127.0.1.1 debian', f'{a.address} alpha', '10.47.2.1 alpha')
        b.know('10.47.2.3 alpha', '10.47.2.1 alpha')
        self.refused(["'debian' resolves to 127.0.1.1", f'--listen {a.address}:4700'], a, 'init', a.home, '--listen', 'debian')
        self.refused(['not an address of this machine', a.address], a, 'init', a.home, '--listen', '10.47.0.99')
        # A name with two addresses. The other machine knows the second, and one where nobody is.
        a.run('init', a.home, '--listen', 'alpha', '--name', 'a', '--no-start')
        a.up()
        code = a.run('invite', '--home', a.home).split()[0]
        self.refused(['alpha:4700', 'cannot reach this one'], b, 'join', code, b.home, '--listen', '127.0.0.1')
        # Nothing comes in: the machine is not let in either, and the code stays good.
        mm.run('ip', '-n', a.space, 'route', 'add', 'blackhole', b.address + '/32')
        self.refused(['cannot reach the new one', b.address, 'firewall'], b, 'join', code, b.home, '--listen', b.address)
        self.assertFalse(os.path.exists(b.home))
        mm.run('ip', '-n', a.space, 'route', 'del', 'blackhole', b.address + '/32')
        b.run('join', code, b.home, '--listen', b.address, '--name', 'b', '--no-start')
        b.up()
        mm.until('both run', lambda: sum(node['alive'] for node in b.json('node', 'list')['nodes']) == 2)
        a.run('volume', 'create', 'there', '--on', 'a,b', '--home', a.home)
        a.run('volume', 'move', 'there', 'a', '--home', a.home)
        where = b.mount('there', 'mount-b')
        with open(f'{where}/file', 'w', encoding='utf-8') as file:
            file.write('by another way')
        b.umount(where)
        b.know('10.47.2.1 alpha')
        self.other_addresses()

    def listen(self, machine, address):
        machine.run('up', machine.home, '--listen', address)
        machine.adopt()

    def other_addresses(self):
        """A machine gets another address, a node another name; then a third one joins that knows the new ones only."""
        a, b, c = self.a, self.b, self.machines.add('c')
        b.down()
        mm.run('ip', '-n', b.space, 'address', 'del', b.address + '/24', 'dev', 'eth0')
        mm.run('ip', '-n', b.space, 'address', 'add', '10.47.0.52/24', 'dev', 'eth0')
        self.refused(['does not have that address', '--listen'], b, 'up', b.home)
        self.listen(b, '10.47.0.52')
        known = lambda: [node['address'] for node in a.json('node', 'list')['nodes'] if node['alive']]  # noqa: E731
        mm.until('the address is known', lambda: known() == ['alpha:4700', '10.47.0.52:4700'])
        a.down()
        self.listen(a, a.address)
        mm.until('both run again', lambda: known() == [f'{a.address}:4700', '10.47.0.52:4700'])
        c.join(a)
        mm.until('three members of the registry', lambda: sum(node['registry'] for node in c.json('node', 'list')['nodes']) == 3, 40)
        self.assertEqual([node['address'] for node in c.json('node', 'list')['nodes']],
                         [f'{address}:4700' for address in (a.address, '10.47.0.52', c.address)])


if __name__ == '__main__':
    reason = mm.why_not()
    if reason:
        print(reason)
        sys.exit(77)
    mm.main(verbosity=1)
