#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A laptop takes a volume along, is cut off, works on, and comes back; killed in each state; and gives the copy up.

A cell of one node; the laptop; and whoever works on the volume meanwhile, on the node's machine. With PACTFS_SOAK=n each side copies 2,000 n files.
"""
import errno
import os
import shutil
import sqlite3
import stat
import subprocess
import sys
import unittest

from harness import machines as mm

FILES = 2000 * int(os.environ.get('PACTFS_SOAK') or 0) or 100


def write(path, text):
    with open(path, 'w', encoding='utf-8') as file:
        file.write(text)


def read(path):
    with open(path, encoding='utf-8') as file:
        return file.read()


def durable(path, text):
    with open(path, 'wb', buffering=0) as file:
        file.write(text.encode())
        os.fsync(file.fileno())


def save(path, text):
    """As editors do: the new text comes in the old one's place."""
    write(path + '.new', text)
    os.rename(path + '.new', path)


def tree(top):
    """All below it: what kind, rights, and contents."""
    found = {}
    for folder, folders, files in os.walk(top):
        for name in folders + files:
            path = os.path.join(folder, name)
            state = os.lstat(path)
            held = os.readlink(path) if stat.S_ISLNK(state.st_mode) else None
            if stat.S_ISREG(state.st_mode):
                with open(path, 'rb') as file:
                    held = file.read()
            found[os.path.relpath(path, top)] = (oct(state.st_mode), state.st_uid, held)
    return found


def git(folder, *words):
    done = subprocess.run(['git', '-c', 'user.name=a', '-c', 'user.email=a@b', '-c', 'safe.directory=*', '-C', folder, *words], check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=mm.TIMEOUT)
    if done.returncode:
        raise RuntimeError(f'git {" ".join(words)}: {done.stdout}')
    return done.stdout


def commit(folder, name):
    write(f'{folder}/{name}', name * 100)
    git(folder, 'add', name)
    git(folder, 'commit', '-qm', name)


def insert(path, *rows):
    """Returns how many there are then."""
    base = sqlite3.connect(path)
    try:
        with base:
            base.execute('create table if not exists t (n integer primary key, x text)')
            base.executemany('insert into t (x) values (?)', [(row,) for row in rows])
        assert base.execute('pragma integrity_check').fetchone() == ('ok',)
        return base.execute('select count(*) from t').fetchone()[0]
    finally:
        base.close()


class Take(unittest.TestCase):
    def setUp(self):
        self.machines = mm.Machines()
        self.addCleanup(self.machines.close)
        self.machines.__enter__()
        (self.node,), (self.laptop,) = self.machines.cell(1, clients=1)
        self.node.run('volume', 'create', 'work', '--contract', 'offline', 'replicas=2', 'failover=500ms', '--home', self.node.home)
        self.here = self.laptop.mount('work', 'here')
        self.there = self.node.mount('work', 'there')

    def taken(self):
        """What the laptop says of its copy; {} without one."""
        return next(iter(self.laptop.json('hoard', 'list')['taken']), {})

    def until_safe(self):
        mm.until('all is on both sides', lambda: self.taken().get('safe'))
        self.assertEqual((self.taken()['state'], self.taken()['tentative']), ('together', 0))

    def compare(self):
        self.until_safe()
        self.compare_trees()

    def compare_trees(self):
        here, there = tree(self.here), tree(self.there)
        self.assertEqual(sorted(here), sorted(there))
        self.assertEqual(here, there)

    def take(self):
        answer = self.laptop.json('hoard', 'create', 'work')
        self.assertTrue(answer['ok'] and answer['whole'], answer)
        self.until_safe()

    def cut(self):
        """Until the copy answers programs; for a moment the mount may answer under leases."""
        self.laptop.cut()
        mm.until('the laptop works alone', lambda: os.listdir(self.here) is not None and self.taken()['state'] == 'alone')

    def test_both_work(self):
        for name in ('both', 'removed', 'renamed', 'marked', 'saved', 'saved too'):
            write(f'{self.there}/{name}', 'as it was\n')
        os.mkdir(f'{self.there}/project')
        git(f'{self.there}/project', 'init', '-q')
        commit(f'{self.there}/project', 'first')
        for name in ('shared', 'other project'):
            subprocess.run(['cp', '-a', f'{self.there}/project', f'{self.there}/{name}'], check=True, timeout=mm.TIMEOUT)
        for name in ('base', 'other base'):
            insert(f'{self.there}/{name}', 'first')
        many = os.path.join(self.machines.top, 'many')
        os.mkdir(many)
        for number in range(FILES):
            write(f'{many}/{number}', f'{number}\n' * (number % 1000))
        self.take()
        self.cut()

        # Each of them changes the volume; neither sees the other.
        commit(f'{self.here}/project', 'on the way')
        commit(f'{self.here}/shared', 'by the laptop')
        commit(f'{self.there}/shared', 'by the others')
        self.assertEqual(insert(f'{self.here}/base', 'second', 'third'), 3)
        save(f'{self.here}/saved', 'saved on the way\n')
        subprocess.run(['cp', '-a', many, f'{self.here}/copied'], check=True, timeout=mm.TIMEOUT)
        commit(f'{self.there}/other project', 'at home')
        self.assertEqual(insert(f'{self.there}/other base', 'second'), 2)
        save(f'{self.there}/saved too', 'saved at home\n')
        subprocess.run(['cp', '-a', many, f'{self.there}/copied too'], check=True, timeout=mm.TIMEOUT)
        write(f'{self.there}/both', 'by the others\n')
        write(f'{self.here}/both', 'by the laptop\n')
        write(f'{self.here}/removed', 'still needed\n')
        os.unlink(f'{self.there}/removed')
        write(f'{self.here}/renamed', 'written on the way\n')
        os.rename(f'{self.there}/renamed', f'{self.there}/other name')
        os.setxattr(f'{self.there}/marked', 'user.colour', b'red')
        os.setxattr(f'{self.here}/marked', 'user.colour', b'blue')
        self.assertGreater(self.taken()['tentative'], 0)
        self.assertEqual(read(f'{self.there}/saved'), 'as it was\n')
        moment, = (name for name in os.listdir(f'{self.here}/.snapshots') if 'download' not in name)
        self.assertEqual(read(f'{self.here}/.snapshots/{moment}/saved'), 'as it was\n')

        self.laptop.heal_network()
        self.compare()
        self.assertEqual(read(f'{self.there}/saved'), 'saved on the way\n')
        self.assertEqual(read(f'{self.there}/removed'), 'still needed\n')
        self.assertEqual(read(f'{self.there}/other name'), 'written on the way\n')
        self.assertEqual(read(f'{self.there}/both'), 'by the laptop\n')
        beside = [name for name in os.listdir(self.there) if name.startswith('both.')]
        self.assertEqual([read(f'{self.there}/{name}') for name in beside], ['by the others\n'])
        self.assertEqual(tree(f'{self.there}/copied'), tree(many))
        self.assertEqual(tree(f'{self.here}/copied too'), tree(many))
        self.assertEqual(read(f'{self.here}/saved too'), 'saved at home\n')
        self.assertEqual(git(f'{self.here}/other project', 'log', '--format=%s').split('\n')[:2], ['at home', 'first'])
        self.assertEqual(insert(f'{self.here}/other base', 'third'), 3)
        self.assertEqual(git(f'{self.there}/project', 'log', '--format=%s').split('\n')[:2], ['on the way', 'first'])
        git(f'{self.there}/project', 'fsck', '--strict')
        # Of the history that both have changed there are two, each whole.
        other, = [name for name in os.listdir(f'{self.there}/shared') if name.startswith('.git.x-')]
        for folder, last in (('.git', 'by the others'), (other, 'by the laptop')):
            where = f'--git-dir={self.there}/shared/{folder}'
            git(f'{self.there}/shared', where, 'fsck', '--strict')
            self.assertEqual(git(f'{self.there}/shared', where, 'log', '--format=%s').split('\n')[:2], [last, 'first'])
        self.assertEqual(insert(f'{self.there}/base', 'fourth'), 4)

        told = self.node.json('conflict', 'list', 'work')['conflicts']
        self.assertIn('/' + beside[0], [one['path'] for one in told])
        self.assertEqual({one['machine'] for one in told}, {'x'})
        self.node.run('conflict', 'keep', 'work', 'beside', 'both*', '--home', self.node.home)
        self.assertEqual(read(f'{self.there}/both'), 'by the others\n')
        self.assertNotIn(beside[0], os.listdir(self.there))
        told = self.node.json('conflict', 'list', 'work')['conflicts']
        self.assertEqual(sorted(one['path'] for one in told), ['/marked', '/removed', f'/shared/{other}'])
        self.node.run('conflict', 'forget', 'work', '--home', self.node.home)
        self.assertEqual(self.node.json('conflict', 'list', 'work')['conflicts'], [])

    def kill(self):
        """The mount's process dies, and the volume is mounted anew."""
        pid, = self.laptop.agents(self.here)
        mm.kill_all([pid])
        self.assertTrue(mm.wait_gone(pid))
        self.laptop.run('umount', self.here, '--home', self.laptop.home)
        self.laptop.mount('work', 'here')

    def test_killed(self):
        """In each state; where no node is in reach, too."""
        for number in range(FILES):
            write(f'{self.there}/{number}', 'x' * number)
        command = self.laptop.popen(mm.BINARY, 'hoard', 'create', 'work', '--home', self.laptop.home, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        mm.until('it copies', self.taken)
        self.kill()
        command.wait(mm.TIMEOUT)
        self.until_safe()
        self.kill()  # together
        self.compare()
        self.cut()
        for name in ('one', 'two'):
            durable(f'{self.here}/{name}', name)
            self.kill()  # alone, and no node answers when it is mounted
            self.assertEqual(read(f'{self.here}/{name}'), name)
        self.assertEqual(len(os.listdir(self.here)), FILES + 2)
        shutil.copytree(self.here, f'{self.here}/more')
        durable(f'{self.here}/last', 'and all before it')
        self.laptop.heal_network()
        mm.until('it returns', lambda: self.taken()['state'] != 'alone')
        self.kill()  # in the middle of it
        self.compare()
        self.assertEqual(len(os.listdir(f'{self.there}/more')), FILES + 2)
        self.assertEqual(read(f'{self.there}/two'), 'two')

    def elsewhere(self, path, mode='r'):
        """Its contents are in the cell."""
        with self.assertRaises(OSError) as caught:
            with open(path, mode, encoding='utf-8') as file:
                file.read() if mode == 'r' else file.write('x')
        self.assertEqual(caught.exception.errno, errno.ENETUNREACH)

    def test_old_version_stays(self):
        """The link needs minutes for the new version."""
        write(f'{self.there}/report', 'old\n' * 10000)
        self.take()
        self.laptop.limit('1mbit')
        write(f'{self.there}/report', 'new\n' * (4 << 20))
        mm.until('the hoard lacks the new version', lambda: os.getxattr(f'{self.here}/report', 'user.pactfs.contents') == b'elsewhere')
        self.cut()
        self.elsewhere(f'{self.here}/report')
        self.assertEqual(read(f'{self.here}/.snapshots/as it was before the last download/report'), 'old\n' * 10000)

    def test_part(self):
        """Only some paths are taken along."""
        for folder in ('thesis', 'photos', 'photos/last summer'):
            os.mkdir(f'{self.there}/{folder}')
        for name in ('note', 'old', 'gone', 'thesis/one', 'photos/large', 'photos/last summer/sea'):
            write(f'{self.there}/{name}', f'{name}\n' * 1000)
        self.assertIn("there is no nothing in 'work'", self.refused('hoard', 'create', 'work', 'thesis', 'nothing'))
        self.assertIn('another volume', self.refused('hoard', 'create', 'work', '../'))
        self.assertEqual(self.taken(), {})
        answer = self.laptop.json('hoard', 'create', 'work', 'thesis/', f'{self.here}/photos/last summer')
        self.assertEqual(([one['path'] for one in answer['paths']], answer['whole']), (['thesis', 'photos/last summer'], True))
        self.assertEqual(os.getxattr(f'{self.here}/note', 'user.pactfs.contents'), b'elsewhere')
        self.assertEqual(os.getxattr(f'{self.here}/thesis/one', 'user.pactfs.contents'), b'here')
        os.rename(f'{self.there}/thesis', f'{self.there}/book')  # by others
        write(f'{self.there}/book/two', 'made later\n')
        self.until_safe()
        self.assertEqual([one['now'] for one in self.taken()['paths']], ['book', 'photos/last summer'])
        self.assertIn('thesis (now book) and', self.laptop.run('hoard', 'list', '--home', self.laptop.home))
        self.cut()

        self.assertEqual(sorted(os.listdir(self.here)), ['book', 'gone', 'note', 'old', 'photos'])
        write(f'{self.here}/book/three', 'made alone\n')
        self.assertEqual(read(f'{self.here}/book/one'), 'thesis/one\n' * 1000)
        self.assertEqual(read(f'{self.here}/book/two'), 'made later\n')
        self.assertEqual(read(f'{self.here}/photos/last summer/sea'), 'photos/last summer/sea\n' * 1000)
        for name in ('note', 'photos/large'):
            self.elsewhere(f'{self.here}/{name}')
            self.elsewhere(f'{self.here}/{name}', 'a')
        moment, = [name for name in os.listdir(f'{self.here}/.snapshots') if 'download' not in name] or ['']
        self.elsewhere(f'{self.here}/.snapshots/{moment}/note')
        self.assertEqual(read(f'{self.here}/.snapshots/{moment}/book/two'), 'made later\n')
        os.rename(f'{self.here}/old', f'{self.here}/photos/renamed')
        os.unlink(f'{self.here}/gone')
        durable(f'{self.here}/note', 'all new\n')
        self.kill()  # and mounted where no node answers
        self.elsewhere(f'{self.here}/photos/large')
        self.assertEqual(read(f'{self.here}/note'), 'all new\n')
        self.laptop.heal_network()
        self.until_safe()
        self.assertEqual(read(f'{self.there}/note'), 'all new\n')
        self.assertEqual(read(f'{self.there}/photos/renamed'), 'old\n' * 1000)
        self.assertEqual(self.node.json('conflict', 'list', 'work')['conflicts'], [])

        self.laptop.run('hoard', 'create', 'work', 'photos', '--home', self.laptop.home)  # one more
        self.assertIn('not a hoarded path', self.refused('hoard', 'delete', 'work', 'note'))
        self.laptop.run('hoard', 'delete', 'work', 'thesis/', '--home', self.laptop.home)  # its earlier name
        self.until_safe()
        mm.until('they are let go', lambda: os.getxattr(f'{self.here}/book/one', 'user.pactfs.contents') == b'elsewhere')
        self.cut()
        self.assertEqual(read(f'{self.here}/photos/large'), 'photos/large\n' * 1000)
        self.elsewhere(f'{self.here}/book/one')
        self.laptop.heal_network()
        self.compare()
        self.laptop.run('hoard', 'create', 'work', '--home', self.laptop.home)  # all the rest
        self.until_safe()
        self.cut()
        self.compare_trees()
        self.laptop.heal_network()

    def test_used_last(self):
        """What programs have used stays on the laptop, too, unless it is too large."""
        for name in ('chosen', 'read', 'written', 'unused', 'huge'):
            write(f'{self.there}/{name}', f'{name}\n' * 1000)
        os.truncate(f'{self.there}/huge', 1 << 30)
        self.laptop.json('hoard', 'create', 'work', 'chosen')
        self.assertEqual(read(f'{self.here}/read'), 'read\n' * 1000)  # through the cell
        for name, mode in (('written', 'a'), ('huge', 'r')):
            with open(f'{self.here}/{name}', mode, encoding='utf-8') as file:
                file.read(1) if mode == 'r' else file.write('more\n')
        self.until_safe()
        self.kill()  # they stay when the mount begins anew
        write(f'{self.there}/read', 'by the others\n')
        self.until_safe()
        mm.until('the copy has heard of it', lambda: os.path.getsize(f'{self.here}/read') == 14)
        self.cut()
        self.assertEqual(read(f'{self.here}/read'), 'by the others\n')
        self.assertEqual(read(f'{self.here}/written'), 'written\n' * 1000 + 'more\n')
        for name in ('unused', 'huge'):
            self.elsewhere(f'{self.here}/{name}')
        self.laptop.heal_network()

        # What was missed comes with the cell, and what has grown too large goes.
        os.truncate(f'{self.there}/read', 1 << 30)
        mm.until('it is back', lambda: self.taken()['state'] == 'together' and os.path.getsize(f'{self.here}/read') == 1 << 30)
        self.until_safe()
        read(f'{self.here}/unused')
        for name, where in (('unused', b'here'), ('read', b'elsewhere')):
            mm.until(f'{name} is {where}', lambda: os.getxattr(f'{self.here}/{name}', 'user.pactfs.contents') == where)

    def lost(self):
        answer = self.laptop.json('hoard', 'delete', '--dry-run', 'work')
        self.assertFalse(answer['more'])
        return [(one['change'], one['path'], one.get('to')) for one in answer['lost']]

    def states(self, *names):
        return [os.getxattr(f'{self.here}/{name}', 'system.pactfs.state').decode() for name in names]

    def test_tentative(self):
        """Each file says whether only the laptop has it, and a dry run lists all of that."""
        os.makedirs(f'{self.there}/a/b/gone')
        for name in ('a/b/saved', 'a/b/gone/file', 'a/moved', 'marked', 'same'):
            write(f'{self.there}/{name}', 'as it was\n')
        self.take()
        self.assertEqual((self.lost(), self.states('same')), ([], ['committed']))
        self.cut()
        self.assertEqual((self.lost(), self.states('a/b/saved', 'marked')), ([], 2 * ['committed']))
        save(f'{self.here}/a/b/saved', 'saved on the way\n')
        shutil.rmtree(f'{self.here}/a/b/gone')
        os.rename(f'{self.here}/a/moved', f'{self.here}/elsewhere')
        os.chmod(f'{self.here}/marked', 0o600)
        durable(f'{self.here}/a/new\n\udcff', 'new\n')
        for then in (self.kill, lambda: None):
            self.assertEqual(self.lost(), [('written', '/a/b/saved', None), ('removed', '/a/b/gone', None), ('moved', '/a/moved', '/elsewhere'),
                                           ('attributes', '/marked', None), ('made', '/a/new\\x0a\\xff', None)])
            self.assertEqual(self.states('a/b/saved', 'a/b', 'elsewhere', 'marked', 'same'), 4 * ['tentative'] + ['committed'])
            then()
        self.assertIn('/a/moved to /elsewhere', self.laptop.run('hoard', 'delete', '--force', '--dry-run', 'work', '--home', self.laptop.home))
        self.laptop.heal_network()
        self.compare()
        self.assertEqual((self.lost(), self.states('a/b/saved', 'marked')), ([], 2 * ['committed']))
        self.cut()
        write(f'{self.here}/same', 'later\n')
        self.assertEqual(self.states('marked', 'same'), ['committed', 'tentative'])
        self.laptop.umount(self.here)
        self.assertIn('To see them, mount it', self.refused('hoard', 'delete', '--dry-run', 'work'))
        self.laptop.heal_network()

    def refused(self, *words):
        done = subprocess.run([*self.laptop.inside(), mm.BINARY, *words, '--home', self.laptop.home], stdin=subprocess.DEVNULL, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=mm.TIMEOUT, check=False)
        self.assertEqual(done.returncode, 1, done)
        return done.stderr

    def travellers(self):
        return [one['machine'] for one in self.node.json('hoard', 'show', 'work')['machines']]

    def test_gone(self):
        """A copy that was given up comes back all the same."""
        for name in ('note', 'removed'):
            write(f'{self.there}/{name}', 'as it was\n')
        self.take()
        self.cut()
        self.assertTrue(self.node.json('hoard', 'forget', 'work', 'x', '--dry-run')['dry_run'])
        self.node.run('hoard', 'forget', 'work', 'x', '--home', self.node.home)
        self.assertEqual(self.travellers(), [])
        write(f'{self.there}/note', 'by the others\n')
        write(f'{self.here}/note', 'by the laptop\n')
        os.unlink(f'{self.here}/removed')
        self.laptop.heal_network()
        self.compare()
        room, = [name for name in os.listdir(self.there) if name.startswith('found.x-')]
        self.assertEqual(read(f'{self.there}/note'), 'by the others\n')
        self.assertEqual(read(f'{self.there}/{room}/note'), 'by the laptop\n')
        self.assertEqual(read(f'{self.there}/removed'), 'as it was\n')
        told = self.node.json('conflict', 'list', 'work')['conflicts']
        self.assertEqual(sorted(one['path'] for one in told), ['/' + room, '/removed'])
        self.assertEqual(self.travellers(), ['x'])

    def test_off(self):
        """The copy goes, but not what only it has."""
        copies = f'{self.laptop.home}/taken'
        self.assertIn('does not hoard', self.refused('hoard', 'delete', 'work'))
        self.take()
        self.assertEqual(self.travellers(), ['x'])
        self.laptop.run('hoard', 'delete', 'work', '--home', self.laptop.home)
        self.assertEqual((os.listdir(copies), self.taken(), self.travellers()), ([], {}, []))
        write(f'{self.here}/after', 'it\n')  # the mount goes on
        self.assertEqual(read(f'{self.there}/after'), 'it\n')

        self.take()
        self.cut()
        write(f'{self.here}/only here', 'text\n')
        self.assertRegex(self.refused('hoard', 'delete', 'work'), '[12] changes that the cell lacks')
        self.laptop.umount(self.here)
        self.assertIn('To keep them, mount it', self.refused('hoard', 'delete', 'work'))
        self.laptop.run('hoard', 'delete', '--force', 'work', '--home', self.laptop.home)
        self.assertEqual(os.listdir(copies), [])
        self.laptop.heal_network()
        self.laptop.mount('work', 'here')
        self.assertEqual(sorted(os.listdir(self.here)), ['after'])

        self.node.run('volume', 'create', 'large', 'replicas=2', '--contract', 'large', '--home', self.node.home)
        large = self.laptop.mount('large', 'large')
        self.assertRegex(self.refused('hoard', 'create', 'large'), "'data = chunks'.*preset offline")  # and no command that is then refused
        self.laptop.umount(large)

        self.node.run('volume', 'create', 'plain', 'replicas=2', '--home', self.node.home)
        self.assertIn('mount it first', self.refused('hoard', 'create', 'plain'))
        plain = self.laptop.mount('plain', 'plain')
        self.assertIn('offline=yes', self.refused('hoard', 'create', 'plain'))
        write(f'{plain}/file', 'from before\n')
        self.node.run('volume', 'set', 'plain', 'apart=yes', '--home', self.node.home)
        self.laptop.umount(plain)
        self.laptop.mount('plain', 'plain')
        mm.until('its contract lets machines take it along', lambda: 'whole' in self.laptop.run('hoard', 'create', 'plain', '--json', '--home', self.laptop.home, code=None))
        self.laptop.cut()
        self.assertEqual(read(f'{plain}/file'), 'from before\n')
        write(f'{plain}/file', 'changed alone\n')
        self.assertIn('changes that the cell lacks', self.refused('hoard', 'delete', 'plain'))
        self.laptop.run('hoard', 'delete', '--force', 'plain', '--home', self.laptop.home)
        self.assertEqual(self.taken(), {})
        self.laptop.heal_network()
        self.assertEqual(read(f'{plain}/file'), 'from before\n')


if __name__ == '__main__':
    missing = mm.why_not()
    if missing:
        print(missing)
        sys.exit(77)
    mm.main(verbosity=2)
