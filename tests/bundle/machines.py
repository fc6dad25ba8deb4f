# SPDX-License-Identifier: MIT
"""Machines for the bundle's tests: the smallest Debian with systemd and fuse3, booted by systemd-nspawn.

The systems are made once, in /var/tmp/pactfs-bundle; remove that folder to make them anew. A machine's changes are an overlay, which is
gone with the test. The machines' network, mounts and processes are in namespaces of the test's own.
"""
import fcntl
import glob
import os
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest

TOP = os.path.abspath(os.path.join(os.path.dirname(__file__), '..', '..'))
BUILD = os.environ.get('PACTFS_BUILD', os.path.join(TOP, 'build'))
CACHE = '/var/tmp/pactfs-bundle'
BASE = 'systemd-sysv,dbus,fuse3,iproute2'
PATIENCE_S = 120
INSIDE = 'PACTFS_BUNDLE_TEST'  # names the test's folder, in its namespaces
CGROUPS = '/sys/fs/cgroup'
# At shutdown the address is gone, so whatever needs the network has to end before.
LAN = '''[Unit]
DefaultDependencies=no
After=sysinit.target
Before=network.target network-online.target shutdown.target
Wants=network.target
Conflicts=shutdown.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/ip address replace {address}/24 dev eth0
ExecStart=/bin/ip link set eth0 up
ExecStop=/bin/ip address flush dev eth0
'''


def shell(command):
    done = subprocess.run(['bash', '-ec', command], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          check=False)
    assert done.returncode == 0, f'{command}\n{done.stdout}'
    return done.stdout


def until(what, condition, timeout=PATIENCE_S):
    end = time.monotonic() + timeout
    while not (result := condition()):
        assert time.monotonic() < end, f'waited {timeout} s in vain: {what}'
        time.sleep(0.3)  # lint: sleep-ok between two looks
    return result


def bundle(suffix):
    [path] = glob.glob(f'{glob.escape(BUILD)}/bundle/pactfs*{suffix}')
    return path


# --- systems ---

def cached(name, make):
    """The folder that make(folder) has filled, now or earlier."""
    folder = os.path.join(CACHE, name)
    os.makedirs(CACHE, exist_ok=True)
    with open(folder + '.lock', 'w', encoding='ascii') as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(folder):
            print(f'making {folder}, once; this takes some minutes', flush=True)
            shutil.rmtree(folder + '.new', ignore_errors=True)
            os.mkdir(folder + '.new', 0o755)
            make(folder + '.new')
            os.rename(folder + '.new', folder)
    return folder


def debian(release):
    return cached(f'debian-{release}', lambda folder: shell(f'DEBIAN={release} {shlex.quote(TOP)}/scripts/debian {folder} {BASE}'))


def in_root(root, command):
    """Without booting it."""
    inner = f'mount -t proc proc /proc; export DEBIAN_FRONTEND=noninteractive; {command}'
    return shell(f'unshare --mount --pid --fork --kill-child chroot {root} /bin/sh -ec {shlex.quote(inner)}')


def debian_with(name, release, command, files=()):
    """A copy in which the command has run, with these files in /root and with the network of this machine."""
    def make(folder):
        shell(f'cp -a {debian(release)}/. {folder}')
        for file in files:
            shutil.copy(file, folder + '/root')
        in_root(folder, f'apt-get update -q; {command}; apt-get clean')
    return cached(name, make)


# --- namespaces ---

def enter_namespaces():
    """Runs this test again in them, and exits as it does."""
    folder = tempfile.mkdtemp(prefix='pactfs-machines-', dir='/var/tmp')
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    try:
        sys.exit(subprocess.run(['unshare', '--mount', '--net', '--cgroup', '--pid', '--fork', '--kill-child', '--mount-proc', sys.executable,
                                 *sys.argv], env={**os.environ, INSIDE: folder}, check=False).returncode)
    finally:
        until('its control groups are gone', lambda: subprocess.run(
            ['unshare', '--mount', '--cgroup', 'sh', '-c', f'mount -t cgroup2 cgroup2 {CGROUPS} && cd {CGROUPS} && '
             '{ [ ! -e "$0" ] || find "$0" -depth -type d -delete; }', os.path.basename(folder)], stderr=subprocess.DEVNULL, check=False).returncode == 0)
        subprocess.run(['rm', '-rf', '--one-file-system', folder], check=False)


def main(prepare):
    """`prepare` makes the systems, while the network is still this machine's."""
    if os.geteuid() != 0 or not shutil.which('systemd-nspawn') or not os.path.exists('/dev/fuse'):
        print('skipped: needs root, /dev/fuse and systemd-nspawn (scripts/deps machines)')
        sys.exit(77)
    if INSIDE not in os.environ:
        prepare()
        enter_namespaces()
    shell(f'mount -t tmpfs tmpfs /run; mount -t sysfs sysfs /sys; mount -t cgroup2 cgroup2 {CGROUPS}; ip link set lo up; '
          'ip link add lan type bridge; ip link set lan up')
    unittest.main(verbosity=2, failfast=True)


class Machine:
    def __init__(self, name, number, system):
        self.name, self.address, self.process, self.leader = name, f'10.0.0.{number}', None, None
        self.folder = tempfile.mkdtemp(prefix=name, dir=os.environ[INSIDE])
        self.root = self.folder + '/root'
        self.cgroup = f'{CGROUPS}/{os.path.basename(os.environ[INSIDE])}/{name}'
        shell(f'''cd {self.folder}; mkdir root upper work
            mount -t overlay overlay -o lowerdir={system},upperdir=$PWD/upper,workdir=$PWD/work root
            ip netns add {name}; ip link add {name} type veth peer name eth0 netns {name}; ip link set {name} master lan up
            ip -n {name} link set lo up
            echo {name} >root/etc/hostname; echo '127.0.0.1 localhost {name}' >root/etc/hosts; : >root/etc/resolv.conf
            echo 'APT::Install-Recommends false;' >root/etc/apt/apt.conf.d/02offline
            tr -d - </proc/sys/kernel/random/uuid >root/etc/machine-id; mkdir -p root/var/log/journal''')
        self.add_unit('lan.service', LAN.format(address=self.address))

    def path(self, path):
        return self.root + path

    def add_unit(self, name, text):
        """It starts at the next boot."""
        with open(self.path(f'/etc/systemd/system/{name}'), 'w', encoding='utf-8') as file:
            file.write(text)
        os.makedirs(self.path('/etc/systemd/system/multi-user.target.wants'), exist_ok=True)
        os.symlink(f'../{name}', self.path(f'/etc/systemd/system/multi-user.target.wants/{name}'))

    def put(self, file):
        """Its path on the machine."""
        shutil.copy(file, self.path('/root'))
        return '/root/' + os.path.basename(file)

    def find_leader(self):
        assert self.process.poll() is None, f'{self.name} does not boot:\n{shell(f"cat {self.folder}/console")}'
        with open(f'/proc/{self.process.pid}/task/{self.process.pid}/children', encoding='ascii') as file:
            return next((int(pid) for pid in file.read().split() if os.path.exists(f'/proc/{pid}/root/run/systemd/private')), None)

    def boot(self):
        """Returns when the boot is complete."""
        os.makedirs(self.cgroup)
        with open(self.folder + '/console', 'ab') as console:
            self.process = subprocess.Popen(
                ['sh', '-c', f'echo $$ >{self.cgroup}/cgroup.procs && exec "$@"', 'sh', 'systemd-nspawn', '--quiet', '--boot', '--keep-unit',
                 '--register=no', '--link-journal=no', '--resolv-conf=off', '--timezone=off', '--bind=/dev/fuse', f'--machine={self.name}',
                 f'--network-namespace-path=/run/netns/{self.name}', '--capability=CAP_NET_ADMIN', f'--directory={self.root}'],
                stdin=subprocess.DEVNULL, stdout=console, stderr=console)
        self.leader = until(f'systemd starts on {self.name}', self.find_leader)
        until(f'{self.name} has booted', lambda: self.run('systemctl is-active multi-user.target').returncode == 0)

    def run(self, command, timeout=PATIENCE_S):
        """In a root shell of a service of its own, whose processes end with it."""
        with tempfile.NamedTemporaryFile('w', dir=self.path('/root')) as script:
            script.write(command)
            script.flush()
            return subprocess.run(['nsenter', '--all', f'--target={self.leader}', 'systemd-run', '--quiet', '--pipe', '--wait', '--collect',
                                   '--setenv=HOME=/root', '/bin/bash', '-e', '/root/' + os.path.basename(script.name)], input='',
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=timeout, check=False)

    def good(self, command, timeout=PATIENCE_S):
        """What it said; it must succeed."""
        done = self.run(command, timeout)
        assert done.returncode == 0, f'{self.name}$ {command}\nexit code {done.returncode}\n{done.stdout}'
        return done.stdout

    def until(self, command, timeout=PATIENCE_S):
        until(f'{self.name}$ {command}', lambda: self.run(command).returncode == 0, timeout)

    def end(self, number, timeout):
        os.kill(self.leader, number)
        self.process.wait(timeout)
        self.process = None
        until('its control groups are empty', lambda: subprocess.run(
            ['find', self.cgroup, '-depth', '-type', 'd', '-delete'], stderr=subprocess.DEVNULL, check=False).returncode == 0)

    def shut_down(self, timeout=PATIENCE_S):
        """In good order. Returns the seconds that it took."""
        began = time.monotonic()
        self.end(signal.SIGRTMIN + 4, timeout)
        return time.monotonic() - began

    def crash(self):
        self.end(signal.SIGKILL, PATIENCE_S)

    def journal(self):
        return shell(f'journalctl --directory {self.root}/var/log/journal --no-pager --output short-precise')

    def remove(self, test):
        if self.process and self.leader:
            self.crash()
        with open(f'{BUILD}/bundle-{test}-{self.name}.log', 'w', encoding='utf-8') as file:
            file.write(self.journal())
        shell(f'ip link delete {self.name}; ip netns delete {self.name}; umount {self.root}')


class Case(unittest.TestCase):
    def machines(self, *systems):
        """alpha, beta and gamma, switched off. Their journals end up in BUILD/bundle-TEST-NAME.log."""
        made = [Machine(name, number, system) for number, (name, system) in enumerate(zip(('alpha', 'beta', 'gamma'), systems), 1)]
        for machine in made:
            self.addCleanup(machine.remove, self.id().split('.')[-1])
        return made


def await_health(machine):
    machine.until('pactfs volume show work --json | grep -q \'"health": *"healthy"\'')
