#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A volume over NFS (nfs-ganesha) and over Samba, while others work on it.

The servers run in namespaces of their own: they reach nobody, nobody reaches them, and they end with the test. Where they are not installed,
PACTFS_SOAK=1 fetches them, and unpacks them for these namespaces alone.
"""
import fcntl
import filecmp
import os
import shutil
import subprocess
import sys
import threading

from harness import cell
import nfs
import recipes

TESTS = os.path.join(os.path.dirname(os.path.abspath(__file__)), '..')
INSIDE = 'PACTFS_TEST_INSIDE'
PROGRAMS = ('ganesha.nfsd', 'smbd', 'smbclient')
PACKAGES = ('nfs-ganesha', 'nfs-ganesha-vfs', 'libnfs-utils', 'samba', 'smbclient')
UNPACKED = os.path.join(os.path.dirname(os.path.abspath(cell.PACTFS)), 'gateway-packages')
ENTRIES = 1000

GANESHA = '''
NFS_CORE_PARAM {{ Protocols = 4; Enable_NLM = false; Enable_RQUOTA = false; Enable_UDP = false; }}
NFSv4 {{ RecoveryRoot = "{top}/recovery"; Graceless = true; }}
EXPORT_DEFAULTS {{ Squash = None; }}
{ganesha}
'''
SAMBA = '''
[global]
    server role = standalone server
    disable netbios = yes
    smb ports = 445
    disable spoolss = yes
    load printers = no
    map to guest = Bad User
    guest account = root
    private dir = {top}/samba
    lock directory = {top}/samba
    state directory = {top}/samba
    cache directory = {top}/samba
    pid directory = {top}/samba
    ncalrpc dir = {top}/samba/ncalrpc
    log file = {top}/samba.log
{samba}
    guest only = yes
'''


def make_tree(where):
    """Files of many sizes, some deep down."""
    for folder in ('one', 'one/two', 'one/two/three', 'empty', 'with space'):
        os.makedirs(f'{where}/{folder}')
    for i, size in enumerate((0, 1, 4096, 5000, 100000)):
        for folder in ('one', 'one/two/three', 'with space'):
            with open(f'{where}/{folder}/{i}', 'wb') as file:
                file.write(os.urandom(size))


def differences(a, b):
    """Names that are in one of the two trees only, or not the same in both."""
    found = filecmp.dircmp(a, b, ignore=[], hide=[])
    _, other, strange = filecmp.cmpfiles(a, b, found.common_files, shallow=False)
    names = [*found.left_only, *found.right_only, *other, *strange]
    return names + [name for folder in found.common_dirs for name in differences(f'{a}/{folder}', f'{b}/{folder}')]


class Others(threading.Thread):
    """Make, rename and remove files in a directory, on another mount, until they are told to stop."""

    def __init__(self, where):
        super().__init__(daemon=True)
        self.where, self.ended, self.rounds, self.error = where, threading.Event(), 0, None

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        self.join(cell.PATIENCE_S)

    def run(self):
        try:
            while not self.ended.is_set():
                name = f'{self.where}/other{self.rounds % 7}'
                with open(name, 'w', encoding='ascii') as file:
                    file.write(name)
                os.rename(name, name + '.new')
                os.unlink(name + '.new')
                self.rounds += 1
        except OSError as error:
            self.error = error


class Served(cell.Mounting):
    def setUp(self):
        super().setUp()
        node = self.first()
        self.volume('v', 'least = 1\n', replicas=2)
        self.here, self.other = self.mount(node).where, self.mount(node).where
        self.tree = os.path.join(self.top, 'tree')
        make_tree(self.tree)

    def serve(self, name, text, *words):
        """Starts a server of the mount, which ends with the test."""
        config, log = os.path.join(self.top, name + '.conf'), os.path.join(self.top, name + '.out')
        with open(config, 'w', encoding='utf-8') as file:
            file.write(text.format(top=self.top, ganesha=recipes.recipe('nfs-ganesha', self.here), samba=recipes.recipe('Samba', self.here)))
        with open(log, 'w', encoding='utf-8') as out:
            server = subprocess.Popen([*words, config], stdout=out, stderr=out, cwd=self.top)
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)
        return server

    def worked(self, others):
        self.assertIsNone(others.error)
        self.assertGreater(others.rounds, 0)


class Nfs(Served):
    def setUp(self):
        super().setUp()
        os.mkdir(os.path.join(self.top, 'recovery'))
        log = os.path.join(self.top, 'ganesha.log')
        server = self.serve('ganesha', GANESHA, 'ganesha.nfsd', '-F', '-L', log, '-p', log + '.pid', '-f')
        self.client = self.wait_for('the server', lambda: self.connect(server, log))
        self.addCleanup(self.client.close)

    def connect(self, server, log):
        if server.poll() is not None:
            with open(log, encoding='utf-8') as file:
                self.fail(f'the server has ended:\n{file.read()}')
        try:
            return nfs.Client('127.0.0.1', '/work')
        except OSError:
            return None

    def list(self, path):
        """On every file system a listing of this server fails when one name goes before it has looked at it."""
        while True:
            try:
                return self.client.list(path)
            except FileNotFoundError:
                pass

    def copy(self, path=''):
        for name in os.listdir(self.tree + path):
            if os.path.isdir(f'{self.tree}{path}/{name}'):
                self.client.mkdir(f'{path}/{name}')
                self.copy(f'{path}/{name}')
            else:
                with open(f'{self.tree}{path}/{name}', 'rb') as file:
                    self.client.write(f'{path}/{name}', file.read())

    def compare(self, path=''):
        names = [name for name in self.list(path or '/') if not name.startswith('other')]
        self.assertEqual(sorted(names), sorted(os.listdir(self.tree + path)))
        for name in names:
            if os.path.isdir(f'{self.tree}{path}/{name}'):
                self.compare(f'{path}/{name}')
            else:
                with open(f'{self.tree}{path}/{name}', 'rb') as file:
                    self.assertEqual(self.client.read(f'{path}/{name}'), file.read(), name)

    def remove(self, path=''):
        for name in os.listdir(self.tree + path):
            if os.path.isdir(f'{self.tree}{path}/{name}'):
                self.remove(f'{path}/{name}')
                self.client.rmdir(f'{path}/{name}')
            else:
                self.client.unlink(f'{path}/{name}')

    def test_tree(self):
        """Copied, compared and deleted."""
        with Others(self.other) as others:
            self.copy()
            self.compare()
        self.worked(others)
        self.assertEqual(differences(self.tree, self.other), [])
        with Others(self.other) as others:
            self.remove()
        self.worked(others)
        self.assertEqual(os.listdir(self.other), [])

    def test_listing(self):
        """A large directory is asked for in parts: each name that stays is in one of them, whatever comes and goes."""
        names = {str(i) for i in range(ENTRIES)}
        for name in names:
            os.mknod(f'{self.other}/{name}')
        with Others(self.other) as others:
            listed = self.list('/')
        self.worked(others)
        self.assertEqual(sorted(name for name in listed if not name.startswith('other')), sorted(names))

    def test_changes_of_another_machine(self):
        """Also if they leave the directory's time as it was, as rsync or a clock that lags do."""
        self.client.mkdir('/d')
        for name in ('file', 'replaced'):
            self.client.write(f'/d/{name}', b'old')
            self.assertEqual(self.client.read(f'/d/{name}'), b'old')
        self.assertEqual(sorted(self.list('/d')), ['file', 'replaced'])
        before = os.stat(f'{self.other}/d')
        os.rename(f'{self.other}/d/replaced', f'{self.other}/d/aside')
        for name in ('file', 'replaced'):
            with open(f'{self.other}/d/{name}', 'wb') as file:
                file.write(b'newer and longer')
        os.utime(f'{self.other}/d', ns=(before.st_atime_ns, before.st_mtime_ns))
        self.assertEqual([self.client.read(f'/d/{name}') for name in ('file', 'replaced')], [b'newer and longer'] * 2)
        self.assertEqual(sorted(self.list('/d')), ['aside', 'file', 'replaced'])

    def test_locks(self):
        """Those of NFS are the cell's."""
        self.client.write('/file', b'text')
        theirs = self.client.open('/file', os.O_RDWR)
        with open(f'{self.other}/file', 'r+b') as ours:
            self.client.lock(theirs, nfs.LOCK)
            with self.assertRaises(BlockingIOError):
                fcntl.lockf(ours, fcntl.LOCK_EX | fcntl.LOCK_NB)
            self.client.lock(theirs, nfs.UNLOCK)
            fcntl.lockf(ours, fcntl.LOCK_EX | fcntl.LOCK_NB)
            with self.assertRaises(OSError):
                self.client.lock(theirs, nfs.TRY_LOCK)


class Samba(Served):
    def setUp(self):
        super().setUp()
        os.makedirs(os.path.join(self.top, 'samba/ncalrpc'))
        self.serve('samba', SAMBA, 'smbd', '--foreground', '--no-process-group', '-s')
        self.wait_for('the server', lambda: self.run_client('ls').returncode == 0)

    def run_client(self, *commands):
        config = os.path.join(self.top, 'samba.conf')
        return subprocess.run(['smbclient', '-s', config, '-N', '//127.0.0.1/work', '-c', '; '.join(commands)], stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=cell.PATIENCE_S, check=False)

    def client(self, *commands):
        done = self.run_client(*commands)
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertNotIn('NT_STATUS', done.stdout)

    def test_tree(self):
        """Copied there and back, compared and deleted."""
        back = os.path.join(self.top, 'back')
        os.mkdir(back)
        with Others(self.other) as others:
            self.client('mkdir t', 'cd t', f'lcd "{self.tree}"', 'recurse', 'prompt', 'mput *')
            self.client('cd t', f'lcd "{back}"', 'recurse', 'prompt', 'mget *')
        self.worked(others)
        self.assertEqual(differences(self.tree, f'{self.other}/t'), [])
        self.assertEqual(differences(self.tree, back), [])
        self.client('deltree t')
        self.assertEqual(os.listdir(self.other), [])


def are_installed():
    return all(shutil.which(program) for program in PROGRAMS) and nfs.library()


def enter():
    """In the new namespaces."""
    subprocess.run(['ip', 'link', 'set', 'lo', 'up'], check=True)
    subprocess.run(['mount', '-t', 'tmpfs', 'none', '/run'], check=True)  # sockets of other servers
    if not are_installed():
        subprocess.run(['mount', '-t', 'overlay', 'none', '-o', f'lowerdir={UNPACKED}/tree/usr:/usr', '/usr'], check=True)


def main():
    if os.environ.get(INSIDE):
        enter()
        cell.main(namespaces=False, verbosity=2)
    if os.geteuid() != 0 or not os.path.exists('/dev/fuse'):
        print('skipped: needs root and /dev/fuse')
        sys.exit(77)
    if not are_installed() and not os.environ.get('PACTFS_SOAK'):
        print('skipped: nfs-ganesha, libnfs or Samba is not installed; with PACTFS_SOAK=1 they are fetched')
        sys.exit(77)
    if not are_installed():
        subprocess.run([os.path.join(TESTS, 'gateways', 'unpack'), UNPACKED, *PACKAGES], check=True)
    os.environ[INSIDE] = '1'
    os.execvp('unshare', ['unshare', '--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc', sys.executable, *sys.argv])


if __name__ == '__main__':
    main()
