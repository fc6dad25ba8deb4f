#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The bundle on Debian 11 with its own Linux 5.10, in QEMU: the conformance suite and the random tester on a local volume and on a cell's,
and the commands of the manual for LUKS. The guest has no network. Its output is kept in BUILD/bundle-kernel.log."""
import os
import re
import shlex
import subprocess
import sys
import tempfile

import machines
from machines import BUILD, bundle, shell

sys.path.insert(0, os.path.join(machines.TOP, 'tests/guest'))
import guest  # noqa: E402

TOPICS = 'open/ dirs/ links/ special/ perms/ times/ xattr/ acl/ sparse/ io/ rename/ locks/ mmap/ limits/'
SKIPS = "--may-skip 'times/birth time' --may-skip 'open/O_TMPFILE and linkat' --may-skip 'open/O_TMPFILE with O_EXCL'"  # as in tests/posix
KERNEL = '''apt-get install -y -q --no-install-recommends initramfs-tools
    printf 'MODULES=list\\nCOMPRESS=gzip\\nRESUME=none\\n' >/etc/initramfs-tools/conf.d/guest
    printf 'virtio_pci\\nvirtio_blk\\next4\\n' >>/etc/initramfs-tools/modules
    apt-get install -y -q --no-install-recommends linux-image-amd64 cryptsetup-bin'''
# Under emulation, systemd takes longer to boot than the tests take. The other tests cover it.
INIT = '''#!/bin/bash
exec </dev/null >/dev/ttyS1 2>&1
export HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin DM_DISABLE_UDEV=1
modprobe -a fuse dm-crypt virtio-rng; chmod 666 /dev/fuse; hostname guest; ip link set lo up
'''
# The guest's clock counts its instructions, so a slow or busy host causes no timeouts in it.
EMULATED = ['-accel', 'tcg', '-icount', 'shift=0,sleep=off']
PARTS = {
    'kernel': r'uname -r | grep "^5\.10\."',
    'local': f'''pactfs up /srv/vol --mount /srv/files; posix {SKIPS} /srv/files {TOPICS}
        fsx --ops 2000 /srv/files/f; pactfs down /srv/vol''',
    'cell': f'''pactfs init /srv/one --cell lab --name one --listen 127.0.0.1:4700
        pactfs join $(pactfs invite --home /srv/one) /srv/two --name two --listen 127.0.0.1:4710
        pactfs volume create work replicas=2 --home /srv/one; mkdir /srv/work; mount -t pactfs lab/work /srv/work
        posix {SKIPS} /srv/work {TOPICS}; fsx --ops 2000 /srv/work/f
        exec 3>/srv/work/open; pactfs handover --all; echo kept >&3; exec 3>&-; umount /srv/work
        mount -t pactfs lab/work /srv/work; grep kept /srv/work/open; umount /srv/work; pactfs down /srv/two --yes; pactfs down /srv/one --yes''',
}


def luks():
    """The guide's commands; then the disk does not show what the volume holds."""
    with open(os.path.join(machines.TOP, 'docs/operate/deploy.md'), encoding='utf-8') as file:
        section = file.read().split('## Encrypt')[1].split('\n## ')[0]
    commands = '\n'.join(line for line in re.findall(r'^    (.*)', section, re.M) if not line.startswith('pactfs'))
    return commands.replace('/dev/sdb', '/dev/vdb').replace('luksFormat', 'luksFormat --pbkdf pbkdf2 --iter-time 10') + '''
        pactfs up /srv/pactfs/home --mount /srv/secret; yes confidential | head -n 9999 >/srv/secret/file; pactfs down /srv/pactfs/home
        grep -rq confidential /srv/pactfs; umount /srv/pactfs; cryptsetup close pactfs; test "$(grep -ca confidential /dev/vdb)" = 0'''


def fill(root, parts):
    """The bundle, the test programs on its glibc, and an init that runs the parts."""
    shell(f'tar -C {root}/opt -xf {shlex.quote(bundle(".tar.gz"))}')
    machines.in_root(root, '/opt/pactfs/setup')
    for program in ('posix', 'fsx'):
        shell(f'patchelf --set-interpreter /opt/pactfs/glibc/ld-linux-x86-64.so.2 --force-rpath --set-rpath /opt/pactfs/glibc '
              f'--output {root}/usr/local/bin/{program} {shlex.quote(BUILD)}/tests/posix/{program}; chmod +x {root}/usr/local/bin/{program}')
    with open(f'{root}/root/test', 'w', encoding='utf-8') as file:
        file.write(INIT)
        for name, script in parts.items():
            script = f'trap failed=1 ERR; {script}; exit ${{failed-0}}'  # a run is slow, so it shows all failures
            file.write(f'bash -xc {shlex.quote(script)}; echo "RESULT {name} $? after $SECONDS s"\n')
        file.write('exec >/dev/null 2>&1; echo b >/proc/sysrq-trigger\n')  # closing the port drains it
    os.chmod(f'{root}/root/test', 0o755)


def main():
    if os.geteuid() != 0:
        print('skipped: needs root')
        return 77
    system = machines.debian_with('debian-11-kernel', 11, KERNEL)
    parts = {name: script for name, script in {**PARTS, 'luks': luks()}.items() if name in sys.argv[1:] or len(sys.argv) == 1}
    log = os.path.join(BUILD, 'bundle-kernel.log')
    with tempfile.TemporaryDirectory(prefix='pactfs-kernel-', dir='/var/tmp') as top:
        shell(f'cp -a {system} {top}/root')
        fill(f'{top}/root', parts)
        shell(f'cd {top}; truncate -s 8G root.img; truncate -s 300M spare.img; mke2fs -q -t ext4 -d root root.img')
        subprocess.run(['qemu-system-x86_64', '-machine', 'q35,sata=off', *(['-accel', 'kvm'] if guest.has_kvm() else EMULATED), '-cpu', 'Nehalem,+rdrand',
                        '-m', '2048', '-nodefaults', '-display', 'none', '-no-reboot', '-device', 'virtio-rng-pci',
                        '-kernel', f'{top}/root/vmlinuz', '-initrd', f'{top}/root/initrd.img',
                        '-append', 'root=/dev/vda rw rootflags=noinit_itable '
                        'console=ttyS0 quiet panic=-1 fsck.mode=skip mitigations=off no_timer_check cryptomgr.notests init=/root/test',
                        '-serial', 'stdio', '-serial', f'file:{log}', '-drive', f'file={top}/root.img,if=virtio,format=raw,cache=unsafe',
                        '-drive', f'file={top}/spare.img,if=virtio,format=raw,cache=unsafe'], stdin=subprocess.DEVNULL, timeout=3600, check=True)
    with open(log, encoding='utf-8', errors='replace') as file:
        said = file.read()
    print(said)
    passed = re.findall(r'^RESULT (\w+) 0 ', said, re.M)
    print(f'{len(passed)} passed, {len(parts) - len(passed)} failed')
    return int(passed != list(parts))


if __name__ == '__main__':
    sys.exit(main())
