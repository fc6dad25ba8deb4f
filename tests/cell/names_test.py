#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""One name space, DIR/CELL/VOLUME: thousands of volumes are listed without a mount; a program that goes into one has it mounted."""
import ctypes
import json
import os
import signal
import subprocess
import sys
import threading
import unittest

from harness import cell

PACTFS = os.environ['PACTFS']
RECORDS = 1024
WRITER = """import os, sys
for path in sys.argv[1:]:
    os.write(os.open(path, os.O_WRONLY | os.O_CREAT), b'half')
print('written', flush=True)
sys.stdin.read()
"""
AUTO = 'mount = auto\nleast = 1\n'
LONG = 900 * '-'  # so the list of all volumes is longer than one answer can be


def mounts_below(folder):
    with open('/proc/self/mounts', encoding='utf-8') as lines:
        return [line.split()[1] for line in lines if line.split()[1].startswith(folder)]


def processes(word):
    """Whose command line has this word."""
    found = []
    for pid in filter(str.isdigit, os.listdir('/proc')):
        try:
            with open(f'/proc/{pid}/cmdline', encoding='utf-8', errors='replace') as line:
                if word in line.read().split('\0') and int(pid) != os.getpid():
                    found.append(int(pid))
        except OSError:
            pass  # it has gone
    return found


@unittest.skipUnless(os.path.exists('/dev/fuse') and os.geteuid() == 0, 'needs /dev/fuse and root')
class Names(cell.Case):
    def setUp(self):
        super().setUp()
        self.dir = os.path.join(self.top, 'names')
        self.addCleanup(self.end)

    def end(self):
        """Also after a failure: nothing is left."""
        if mounts_below(self.dir):
            self.pactfs('umount', '--force', self.dir, code=None)
        for where in reversed(mounts_below(self.dir)):
            subprocess.run(['umount', '-l', where], check=False)

    def pactfs(self, *words, code=0):
        done = subprocess.run([PACTFS, *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=cell.PATIENCE_S,
                              env=dict(os.environ, HOME=self.top), check=False)
        if code is not None:
            self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def cell_called(self, name):
        node = cell.Node(self.top, name)
        self.nodes.append(node)
        self.pactfs('init', node.home, '--listen', node.address, '--cell', name, '--no-start')
        return node

    def mount(self, *homes):
        self.pactfs('mount', '--all', self.dir, *(word for home in homes for word in ('--home', home)))

    def volumes_mounted(self):
        return sorted(os.path.basename(where) for where in mounts_below(self.dir)[1:])

    def test_many_volumes(self):
        """All are listed and looked at, and none is mounted but those that a program goes into."""
        node = self.cell_called('lab')
        self.tool('records', node.home, str(RECORDS), f'preset = strong\nreplicas = 2\n{AUTO}#{LONG}')
        node.start()
        for name in ('work', 'notes'):
            self.volume(name, AUTO, replicas=2)
        self.volume('mine', 'least = 1\n', replicas=2)
        client = os.path.join(self.top, 'client')
        self.tool('join', client, self.invite('client'), '-', 'client')
        for home in node.home, client:
            lines = self.pactfs('volume', 'list', '--home', home).splitlines()[1:]
            self.assertEqual(len(lines), RECORDS + 3)
            self.assertEqual(lines, sorted(set(lines)))
        self.mount(node.home)
        top = os.path.join(self.dir, '@')
        self.assertEqual(os.readlink(top), 'lab')
        self.assertEqual(sorted(os.listdir(self.dir)), ['@', 'lab'])
        self.assertEqual(len(os.listdir(top)), RECORDS + 2)
        self.assertNotIn('mine', os.listdir(top))
        for name in os.listdir(top):
            self.assertTrue(os.path.isdir(os.path.join(top, name)))
        self.assertEqual(self.volumes_mounted(), [])
        os.mkdir(f'{top}/work/folder')  # the first that this process does there, after it has looked
        self.assertEqual(self.volumes_mounted(), ['work'])
        with open(f'{self.dir}/lab/notes/text', 'w', encoding='utf-8') as file:
            file.write('from volume to volume')
        os.symlink(f'{self.dir}/lab/notes/text', f'{top}/work/link')
        with open(f'{top}/work/link', encoding='utf-8') as file:
            self.assertEqual(file.read(), 'from volume to volume')
        self.assertEqual(self.volumes_mounted(), ['notes', 'work'])

    def test_forced_umount_reports_each_volume(self):
        node = self.cell_called('lab')
        node.start()
        for name in ('one', 'two'):
            self.volume(name, AUTO + 'share = session\n', replicas=2)
        self.mount(node.home)
        self.wait_for('the list', lambda: len(os.listdir(f'{self.dir}/lab')) == 2)
        with subprocess.Popen([sys.executable, '-c', WRITER, f'{self.dir}/lab/one/file', f'{self.dir}/lab/two/file'],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as writer:
            self.assertEqual(writer.stdout.readline(), b'written\n')
            said = self.pactfs('umount', '--force', self.dir, code=1)
        for name in ('one', 'two'):
            self.assertIn(f"not published in '{name}'", said)
        self.assertIn('pactfs status --home', said)
        self.assertEqual(mounts_below(self.dir), [])

    def test_changes(self):
        """New volumes are there by name at once; one that is not to be listed any more goes. Mounts in use stay."""
        node = self.cell_called('lab')
        node.start()
        self.volume('old', AUTO, replicas=2)
        self.volume('booted', 'mount = boot\nleast = 1\n', replicas=2)
        self.mount(node.home)
        top = os.path.join(self.dir, 'lab')
        self.wait_for('what is mounted without being asked for', lambda: self.volumes_mounted() == ['booted'])
        self.volume('new', AUTO, replicas=2)
        self.wait_for('the new one, by its name', lambda: os.path.isdir(f'{top}/new'))
        self.assertEqual(os.listdir(f'{top}/new'), [])
        self.pactfs('volume', 'set', 'old', 'mount=explicit', '--home', node.home)
        self.wait_for('the old one is not listed', lambda: 'old' not in os.listdir(top))
        with self.assertRaises(FileNotFoundError):
            os.stat(f'{top}/old')
        with open(f'{top}/new/file', 'w', encoding='utf-8') as file:
            self.assertIn('in use', self.pactfs('umount', self.dir, code=1))
            file.write('text')
        with open(f'{top}/new/file', encoding='utf-8') as file:
            self.assertEqual(file.read(), 'text')
        self.assertIn('unmounted', self.pactfs('umount', self.dir))
        self.assertEqual(mounts_below(self.dir), [])
        self.assertEqual(processes(self.dir) + processes(f'{self.dir}/lab/new'), [])

    def test_dead_cell(self):
        """Whoever uses it waits and gets an error; the users of another do not wait for them."""
        living, dead = self.cell_called('living'), self.cell_called('dead')
        for node in living, dead:
            node.start()
            self.volume('v', AUTO, replicas=2, node=node)
        self.mount(living.home, dead.home)
        for name in 'living', 'dead':
            self.wait_for('both are listed', lambda: os.listdir(os.path.join(self.dir, name)) == ['v'])  # pylint: disable=cell-var-from-loop
        dead.process.send_signal(signal.SIGSTOP)
        errors = []

        def use():
            done = subprocess.run(['ls', f'{self.dir}/dead/v'], stderr=subprocess.PIPE, text=True, timeout=cell.PATIENCE_S, check=False)
            errors.append(done.stderr)
        user = threading.Thread(target=use, daemon=True)
        user.start()
        self.assertEqual(subprocess.run(['ls', f'{self.dir}/living/v'], timeout=cell.PATIENCE_S, check=False).returncode, 0)
        self.assertEqual(os.listdir(os.path.join(self.dir, 'dead')), ['v'])
        self.assertEqual(errors, [], 'the users of the dead cell did not wait')
        user.join(cell.PATIENCE_S)
        self.assertIn('Host is down', errors[0])
        dead.process.send_signal(signal.SIGCONT)
        self.wait_for('it is back', lambda: subprocess.run(['ls', f'{self.dir}/dead/v'], stderr=subprocess.DEVNULL, check=False).returncode == 0)

    def group(self):
        """A group of processes; None: there can be none here."""
        with open('/proc/self/mounts', encoding='utf-8') as mounts:
            groups = next((line.split()[1] for line in mounts if line.split()[2] == 'cgroup2'), '/nowhere')
        group = os.path.join(groups, os.path.basename(self.top))
        try:
            os.mkdir(group)
        except OSError as error:
            print(f'no group of processes can be made here: {error}')
            return None
        self.addCleanup(os.rmdir, group)
        self.addCleanup(self.end)  # before that
        return os.path.join(group, 'cgroup.procs')

    def test_umount(self):
        """umount(8) takes the names away when no volume is mounted, and their process ends. It is in nobody's group."""
        node = self.cell_called('lab')
        node.start()
        self.volume('v', AUTO, replicas=2)
        group = self.group()
        subprocess.run(['sh', '-c', 'test "$0" = None || echo $$ >"$0"; exec "$@"', str(group), PACTFS, 'mount', '--all', self.dir, '--home', node.home],
                       stdout=subprocess.DEVNULL, env=dict(os.environ, HOME=self.top), check=True)
        if group:
            with open(group, encoding='utf-8') as members:
                self.assertEqual(members.read(), '')
        self.wait_for('the list', lambda: os.listdir(f'{self.dir}/lab') == ['v'])
        self.assertEqual(os.listdir(f'{self.dir}/lab/v'), [])
        self.assertNotEqual(subprocess.run(['umount', self.dir], stderr=subprocess.DEVNULL, check=False).returncode, 0)
        self.pactfs('umount', f'{self.dir}/lab/v')
        subprocess.run(['umount', self.dir], check=True)
        self.wait_for('its process ends', lambda: not processes(self.dir))
        self.assertEqual(mounts_below(self.dir), [])

    def test_other_process(self):
        """A mount may name any process as its own: umount ends none but ours."""
        os.mkdir(self.dir)
        with subprocess.Popen(['sleep', '1000']) as other:
            self.addCleanup(other.kill)
            device = os.open('/dev/fuse', os.O_RDWR)
            done = ctypes.CDLL(None, use_errno=True).mount(f'pactfs@{other.pid}'.encode(), self.dir.encode(), b'fuse.pactfs-names', 0,
                                                           f'fd={device},rootmode=40000,user_id=0,group_id=0'.encode())
            os.close(device)
            self.assertEqual(done, 0, os.strerror(ctypes.get_errno()))
            self.assertIn('unmounted', self.pactfs('umount', self.dir))
            self.assertEqual(mounts_below(self.dir), [])
            self.assertIsNone(other.poll())
            other.kill()

    def test_one_name_one_cell(self):
        """Two cells of one name cannot be told apart by it."""
        first, second = self.cell_called('lab'), os.path.join(self.top, 'second')
        self.pactfs('init', second, '--listen', f'127.0.0.1:{cell.free_port()}', '--cell', 'lab', '--no-start')
        told = self.pactfs('mount', '--all', self.dir, '--home', first.home, '--home', second, code=1)
        self.assertIn("both called 'lab'", told)
        self.assertFalse(os.path.exists(self.dir))
        with open(os.path.join(second, 'cell.json'), encoding='utf-8') as file:
            self.assertEqual(json.load(file)['name'], 'lab')


if __name__ == '__main__':
    cell.main(verbosity=2)
