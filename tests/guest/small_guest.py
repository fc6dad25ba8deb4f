# SPDX-License-Identifier: MIT
"""A machine of harness.machines that is a guest of QEMU, with Debian's packaged kernel.

Its root is an initramfs with BusyBox, this machine's programs and their libraries, so it boots in seconds. Its home is on a disk.
The packages are fetched once, into /var/tmp/pactfs-small-guest. DEBIAN=12 or 13 selects another kernel than that of Debian 11.
"""
import fcntl
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import tempfile
import time

import guest
from harness import machines as mm

CACHE = pathlib.Path('/var/tmp/pactfs-small-guest')
SUITE = {'11': 'bullseye', '12': 'bookworm', '13': 'trixie'}[os.environ.get('DEBIAN', '11')]
MODULES = 'virtio_pci virtio_blk virtio_net virtio_console virtio-rng crc32c_generic ext4 fuse'.split()
INIT = '''#!/bin/busybox sh
/bin/busybox --install -s /bin
mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t devtmpfs dev /dev; mount -t tmpfs -o mode=755 run /run
for module in /modules/*; do insmod $module; done
hostname guest; ip link set lo up; ip address add {address}/24 dev eth0; ip link set eth0 up
mount -t ext4 /dev/vda /srv
while :; do qemu-ga -p /dev/vport?p1 -t /run; done
'''


def why_not():
    if not shutil.which('qemu-system-x86_64'):
        return 'qemu-system-x86 is not installed (scripts/deps emulator)'
    return mm.why_not() or (None if os.path.exists('/dev/net/tun') else 'there is no /dev/net/tun')


def unpack(folder, suite, package):
    """Returns the package's record."""
    if subprocess.run([f'{guest.TOP}/scripts/unpack', folder, suite, package], check=False).returncode:
        raise guest.NoGuest(f'{package} of {suite} cannot be fetched')
    return pathlib.Path(folder, 'control').read_text(encoding='utf-8')


def add_module(name, available, loaded):
    """After the modules that it needs. One that is built into the kernel has no file."""
    if name in available and name not in loaded:
        code = subprocess.run(['xzcat', '--force', available[name]], stdout=subprocess.PIPE, check=True).stdout
        for needed in re.search(rb'\0depends=([^\0]*)', code)[1].decode().split(','):
            add_module(needed, available, loaded)
        loaded[name] = code


def fetch(base):
    """The kernel, its modules in the order in which they load, BusyBox and QEMU's guest agent."""
    own = re.search(r'^VERSION_CODENAME=(.*)', mm.text_of('/etc/os-release'), re.M)[1]
    with tempfile.TemporaryDirectory(dir=CACHE) as work:
        packages, made, loaded = pathlib.Path(work, 'packages'), pathlib.Path(work, 'made'), {}
        unpack(packages, SUITE, re.search(r'^Depends: (linux-image-\S+)', unpack(packages, SUITE, 'linux-image-amd64'), re.M)[1])
        for package in 'busybox-static', 'qemu-guest-agent':
            unpack(packages, own, package)
        (made / 'modules').mkdir(parents=True)
        available = {path.name.split('.')[0]: path for path in packages.rglob('*.ko*')}
        for name in MODULES:
            add_module(name, available, loaded)
        for number, (name, code) in enumerate(loaded.items()):
            (made / f'modules/{number:02}-{name}.ko').write_bytes(code)
        for pattern, name in ('boot/vmlinuz-*', 'vmlinuz'), ('bin/busybox', 'busybox'), ('sbin/qemu-ga', 'qemu-ga'):
            shutil.copy(next(packages.rglob(pattern)), made / name)
        made.rename(base)


def prepared():
    """Call it before the test has a network of its own."""
    base = CACHE / SUITE
    CACHE.mkdir(exist_ok=True)
    with open(CACHE / 'lock', 'w', encoding='utf-8') as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not base.exists():
            fetch(base)
    return base


def make_initramfs(base, address, image):
    with tempfile.TemporaryDirectory() as top:
        root = pathlib.Path(top)
        root.chmod(0o755)
        for folder in 'bin dev etc mnt proc root run srv sys tmp'.split():
            (root / folder).mkdir()
        shutil.copytree(base / 'modules', root / 'modules')
        shutil.copy(base / 'busybox', root / 'bin')
        for name, program in ('pactfs', mm.BINARY), ('bash', shutil.which('bash')), ('qemu-ga', str(base / 'qemu-ga')):
            mm.run('strip', '-o', f'{root}/bin/{name}', program)
            for library in re.findall(r'(/\S+) \(0x', mm.run('ldd', program)):
                (root / library[1:]).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(library, root / library[1:])
        (root / 'bin/mount.pactfs').symlink_to('pactfs')
        (root / 'etc/passwd').write_text('root:x:0:0::/root:/bin/bash\n')
        (root / 'init').write_text(INIT.format(address=address))
        (root / 'init').chmod(0o755)
        subprocess.run(f'find . | bin/busybox cpio -o -H newc >{shlex.quote(image)}', shell=True, cwd=root, stderr=subprocess.DEVNULL, check=True)


class SmallGuest(guest.Guest):
    """It takes the place and the address of `machine`, whose methods cut its network. It has no etcd."""
    home = '/srv/home'

    def __init__(self, machine, base):
        super().__init__(machine.folder)
        self.machine = machine
        for words in (f'address del {machine.address}/24 dev eth0', 'link add name lan up type bridge', 'tuntap add tap0 mode tap',
                      'link set tap0 master lan up', 'link set eth0 master lan'):
            mm.run('ip', '-n', machine.space, *words.split())
        make_initramfs(base, machine.address, self.path('initrd'))
        mm.run('mkfs.ext4', '-q', self.path('disk'), '2G')
        mm.run(*machine.inside(), *guest.bare_emulator(self.folder), '-cpu', 'Nehalem,+rdrand', '-global', 'ICH9-LPC.disable_s3=0',
               '-kernel', str(base / 'vmlinuz'), '-initrd', self.path('initrd'),
               '-append', 'console=ttyS0 quiet mitigations=off no_timer_check cryptomgr.notests',
               '-drive', f'file={self.path("disk")},if=virtio,format=raw,cache=unsafe',
               '-netdev', 'tap,id=lan,ifname=tap0,script=no,downscript=no', '-device', 'virtio-net-pci,netdev=lan,romfile=')

    def pactfs(self, *words):
        return self.good(shlex.join(['pactfs', *words]))

    def set_clock(self):
        self.good(f'date -s @{time.time():.0f}')

    def state(self):
        return self.monitor('query-status')['status']
