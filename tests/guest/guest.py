#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A machine of its own for what this one's kernel or service manager cannot show: autofs, systemd, a reboot, an NFS server and its client.

It is Debian 12 with its own kernel, emulated by QEMU, with PactFS as `make install` leaves it. The first start makes the machine's disk and
boots it, in some minutes; later ones take both from /var/tmp/pactfs-guest, the machine as it was when it had booted. What a guest changes is
gone with it. Its network reaches nobody.

  tests/guest/guest.py run COMMAND            in a shell, as root; prints what it says and ends with its exit code
  tests/guest/guest.py run --keep COMMAND     the guest stays, and its folder is printed; further commands:
  tests/guest/guest.py run --in FOLDER COMMAND
  tests/guest/guest.py end FOLDER

Exit code 77: no guest can run here.
"""
from __future__ import annotations

import argparse
import base64
import contextlib
import fcntl
import hashlib
import json
import os
import random
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from typing import Any, Iterator

HERE = os.path.dirname(os.path.abspath(__file__))
TOP = os.path.dirname(os.path.dirname(HERE))
CACHE = '/var/tmp/pactfs-guest'
START_S = 600  # without the processor's help, on a machine that does other things
PRODUCT_SIZE = 256 << 20
SKIPPED = 77


class NoGuest(Exception):
    """None can run here; says why."""


def made_from(*names: str) -> str:
    """The folder of the disk that these files make."""
    whole = hashlib.sha256()
    for name in names:
        with open(os.path.join(TOP, name), 'rb') as file:
            whole.update(file.read())
    return os.path.join(CACHE, whole.hexdigest()[:16])


def make_disk(folder: str) -> None:
    """Old ones go; guests that run have them open."""
    for old in os.listdir(CACHE):
        if old != 'lock':
            shutil.rmtree(os.path.join(CACHE, old))
    print('making the disk of the guest, once; this takes some minutes', file=sys.stderr, flush=True)
    making = folder + '.new'
    os.makedirs(making)
    if subprocess.run([os.path.join(HERE, 'make'), making], stdin=subprocess.DEVNULL, check=False).returncode:
        shutil.rmtree(making)
        raise NoGuest('its disk cannot be made')
    os.rename(making, folder)


def prepared() -> tuple[str, str]:
    """The folder with vmlinuz, initrd and root.img; and the beginning of the names of two files, disk and memory of such a machine that has
    booted. Who comes first makes them, the others wait."""
    folder = made_from('tests/guest/make', 'scripts/debian')
    booted = f'{folder}/booted-{hashlib.sha256(" ".join(emulator("FOLDER", folder)).encode()).hexdigest()[:16]}'
    os.makedirs(CACHE, exist_ok=True)
    with open(os.path.join(CACHE, 'lock'), 'w', encoding='utf-8') as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(folder):
            make_disk(folder)
        if not os.path.exists(booted + '.memory'):
            boot_once(folder, booted)
    return folder, booted


def product(build: str, folder: str) -> str:
    """A disk with what `make install` installs, from a build folder."""
    tree, image = os.path.join(folder, 'product'), os.path.join(folder, 'product.img')
    subprocess.run(['meson', 'install', '-C', build, '--no-rebuild', '--quiet', '--destdir', tree], check=True, stdout=subprocess.DEVNULL)
    subprocess.run(['strip', os.path.join(tree, 'usr/local/bin/pactfs')], check=True)
    linked = subprocess.run(['ldd', os.path.join(build, 'pactfs')], check=True, capture_output=True, text=True).stdout
    for library in linked.split():
        if library.startswith('/') and os.path.basename(library).startswith(('libisal.', 'libexpat.')):  # not in the image
            shutil.copy(library, os.path.join(tree, 'usr/local/lib'))
    subprocess.run(['mke2fs', '-q', '-t', 'ext4', '-E', 'root_owner=0:0', '-d', tree, image, str(PRODUCT_SIZE // 1024)], check=True,
                   stdout=subprocess.DEVNULL)
    shutil.rmtree(tree)
    return image


class Agent:
    """The guest's qemu-guest-agent: one question at a time, in lines of JSON."""

    def __init__(self, path: str) -> None:
        self.peer = socket.socket(socket.AF_UNIX)
        self.peer.connect(path)
        self.lines = self.peer.makefile('rb')

    def close(self) -> None:
        self.lines.close()
        self.peer.close()

    def ask(self, question: str, timeout: float = 60, **arguments: Any) -> Any:
        self.peer.settimeout(timeout)
        self.peer.sendall(json.dumps({'execute': question, 'arguments': arguments}).encode() + b'\n')
        answer = json.loads(self.lines.readline().lstrip(b'\xff'))
        if 'error' in answer:
            raise AssertionError(f'{question}: {answer["error"]["desc"]}')
        return answer['return']

    def greet(self, timeout: float) -> bool:
        """Also passes over answers to those who asked before."""
        number = random.getrandbits(31)
        self.peer.settimeout(timeout)
        try:
            self.peer.sendall(json.dumps({'execute': 'guest-sync', 'arguments': {'id': number}}).encode() + b'\n')
            while json.loads(self.lines.readline().lstrip(b'\xff') or '{"return": 0}').get('return') != number:
                pass
            return True
        except (TimeoutError, ValueError, OSError):
            return False


class Guest:
    """A guest that runs. Its folder is all that it has on this machine."""

    def __init__(self, folder: str) -> None:
        self.folder = folder

    def path(self, name: str) -> str:
        return os.path.join(self.folder, name)

    @contextlib.contextmanager
    def agent(self, patience: float = START_S) -> Iterator[Agent]:
        end = time.monotonic() + patience
        while True:
            agent = Agent(self.path('agent'))
            try:
                if agent.greet(2):
                    yield agent
                    return
            finally:
                agent.close()
            if time.monotonic() > end or not self.runs():
                raise AssertionError(f'the guest does not answer; what it said last:\n{self.console()[-3000:]}')

    def console(self) -> str:
        with open(self.path('console'), encoding='utf-8', errors='replace') as file:
            return file.read()

    def pid(self) -> int:
        with open(self.path('pid'), encoding='utf-8') as file:
            return int(file.read())

    def runs(self) -> bool:
        """Is the process with this number (still) the emulator of this folder?"""
        try:
            with open(f'/proc/{self.pid()}/cmdline', 'rb') as file:
                return self.folder.encode() in file.read()
        except (OSError, ValueError):
            return False

    def go_on(self) -> None:
        """From where it was saved, once its memory is there."""
        while self.monitor('query-status')['status'] == 'inmigrate':
            time.sleep(0.05)  # lint: sleep-ok the emulator has no way to tell
        self.monitor('cont')

    def run(self, command: str, timeout: float = 300) -> subprocess.CompletedProcess[str]:
        """In a shell, as root."""
        end = time.monotonic() + timeout
        with self.agent() as agent:
            pid = agent.ask('guest-exec', path='/bin/bash', arg=['-c', command], env=['HOME=/root', 'LANG=C.UTF-8', 'PATH=' + os.environ['PATH']],
                            **{'capture-output': True})['pid']
            while not (done := agent.ask('guest-exec-status', pid=pid))['exited']:
                if time.monotonic() > end:
                    raise AssertionError(f'the guest still works after {timeout:.0f} s: {command}')
                waited = time.monotonic() + timeout - end  # the guest logs each question, which takes much of an emulated processor
                time.sleep(min(0.05 + waited / 5, 3))  # lint: sleep-ok the agent has no way to tell
        out, error = (base64.b64decode(done.get(name, '')).decode(errors='replace') for name in ('out-data', 'err-data'))
        return subprocess.CompletedProcess(command, done.get('exitcode', 128 + done.get('signal', 0)), out, error)

    def put(self, name: str, to: str) -> None:
        """A file of this machine."""
        with self.agent() as agent, open(name, 'rb') as file:
            handle = agent.ask('guest-file-open', path=to, mode='wb')
            while piece := file.read(1 << 20):
                agent.ask('guest-file-write', handle=handle, **{'buf-b64': base64.b64encode(piece).decode()})
            agent.ask('guest-file-close', handle=handle)

    def good(self, command: str, timeout: float = 300) -> str:
        """What it said; it must succeed."""
        done = self.run(command, timeout)
        assert done.returncode == 0, f'{command}: exit code {done.returncode}\n{done.stdout}{done.stderr}'
        return done.stdout

    def reboot(self) -> None:
        """In good order, as an administrator does; returns when it is up again."""
        before = self.good('cat /proc/sys/kernel/random/boot_id; systemctl reboot --no-block')
        self.wait_for_other(before)

    def power(self) -> None:
        """As if its cable was pulled, and put in again."""
        before = self.good('cat /proc/sys/kernel/random/boot_id')
        self.monitor('system_reset')
        self.wait_for_other(before)

    def wait_for_other(self, before: str) -> None:
        end = time.monotonic() + START_S
        while time.monotonic() < end:
            with contextlib.suppress(AssertionError, TimeoutError, ValueError, OSError):
                if self.good('cat /proc/sys/kernel/random/boot_id') != before:
                    return
        raise AssertionError(f'the guest does not come back; what it said last:\n{self.console()[-3000:]}')

    def monitor(self, command: str, **arguments: Any) -> Any:
        """What the emulator answers."""
        answer: dict[str, Any] = {}
        with socket.socket(socket.AF_UNIX) as peer:
            peer.settimeout(60)
            peer.connect(self.path('monitor'))
            lines = peer.makefile('rb')
            lines.readline()
            for question in ({'execute': 'qmp_capabilities'}, {'execute': command, 'arguments': arguments}):
                peer.sendall(json.dumps(question).encode() + b'\n')
                while 'return' not in (answer := json.loads(lines.readline())):
                    assert 'error' not in answer, answer
        return answer['return']

    def save(self, path: str) -> None:
        """Its memory; it stands still from then on."""
        self.monitor('stop')
        self.monitor('migrate', uri=f'exec:cat >{path}')
        while (state := self.monitor('query-migrate')['status']) != 'completed':
            assert state != 'failed', self.monitor('query-migrate')
            time.sleep(0.1)  # lint: sleep-ok the emulator has no way to tell

    def kill(self) -> None:
        if self.runs():
            os.kill(self.pid(), signal.SIGKILL)
        while self.runs():
            time.sleep(0.02)  # lint: sleep-ok it is not our child when another process started it

    def end(self) -> None:
        self.kill()
        shutil.rmtree(self.folder, ignore_errors=True)


def has_kvm() -> bool:
    """In a virtual machine /dev/kvm may open although the processor cannot run a guest."""
    with open('/proc/cpuinfo', encoding='utf-8') as file:
        return os.access('/dev/kvm', os.R_OK | os.W_OK) and bool({'vmx', 'svm'} & set(file.read().split()))


def bare_emulator(folder: str) -> list[str]:
    """The beginning of the command for a Guest in this folder. Its kernel, disks and network follow."""
    accelerator = 'kvm' if has_kvm() else 'tcg,thread=multi'
    return ['qemu-system-x86_64', '-machine', 'q35,sata=off', '-accel', accelerator, '-cpu', 'max', '-smp', '1', '-m', '1024',
            '-nodefaults', '-no-user-config', '-display', 'none', '-daemonize', '-pidfile', f'{folder}/pid',
            '-serial', f'file:{folder}/console', '-qmp', f'unix:{folder}/monitor,server=on,wait=off',
            '-device', 'virtio-rng-pci', '-device', 'virtio-serial-pci',
            '-chardev', f'socket,path={folder}/agent,server=on,wait=off,id=agent', '-device', 'virtserialport,chardev=agent,name=org.qemu.guest_agent.0']


def emulator(folder: str, base: str) -> list[str]:
    """The command."""
    return [*bare_emulator(folder), '-kernel', f'{base}/vmlinuz', '-initrd', f'{base}/initrd',
            '-append', 'root=/dev/vda rw console=ttyS0 net.ifnames=0 quiet systemd.show_status=0 fsck.mode=skip mitigations=off',
            '-drive', f'file={folder}/root.qcow2,if=virtio,cache=unsafe', '-drive', f'file={folder}/product.img,if=virtio,format=raw,read-only=on',
            '-netdev', 'user,id=lan,restrict=on', '-device', 'virtio-net-pci,netdev=lan', '-device', 'vmgenid,guid=auto']


def overlay(back: str, form: str, path: str) -> None:
    """A disk that holds what differs from another."""
    subprocess.run(['qemu-img', 'create', '-q', '-f', 'qcow2', '-F', form, '-b', back, path], check=True)


def boot_once(base: str, booted: str) -> None:
    """Each start from what is saved here takes seconds, a boot a minute or two."""
    print('booting the guest, once; this takes a minute or two', file=sys.stderr, flush=True)
    guest = Guest(tempfile.mkdtemp(prefix='pactfs-guest-', dir='/var/tmp'))
    try:
        overlay(f'{base}/root.img', 'raw', guest.path('root.qcow2'))
        with open(guest.path('product.img'), 'wb') as file:
            file.truncate(PRODUCT_SIZE)
        subprocess.run(emulator(guest.folder, base), stdin=subprocess.DEVNULL, check=True)
        guest.run('systemctl is-system-running --wait; sync; echo 3 >/proc/sys/vm/drop_caches')
        guest.save(booted + '.new')
        guest.kill()
        shutil.move(guest.path('root.qcow2'), booted + '.qcow2')
        os.rename(booted + '.new', booted + '.memory')
    finally:
        guest.end()


def start(build: str) -> Guest:
    """A guest that answers, with the program of this build folder."""
    if os.geteuid() != 0:
        raise NoGuest('only root can make its disk')
    if not shutil.which('qemu-system-x86_64') or not shutil.which('qemu-img'):
        raise NoGuest('qemu-system-x86 and qemu-utils are not installed (scripts/deps guest)')
    base, booted = prepared()
    guest = Guest(tempfile.mkdtemp(prefix='pactfs-guest-', dir='/var/tmp'))
    try:
        product(build, guest.folder)
        overlay(booted + '.qcow2', 'qcow2', guest.path('root.qcow2'))
        subprocess.run([*emulator(guest.folder, base), '-incoming', f'exec:cat {booted}.memory'], stdin=subprocess.DEVNULL, check=True)
        guest.go_on()
        guest.good(f'date -s @{time.time():.0f} && blockdev --flushbufs /dev/vdb && mkdir -p /run/product && mount -o ro /dev/vdb /run/product && '
                   'cp -a /run/product/. / && umount /run/product && ldconfig && systemctl daemon-reload')
    except BaseException:
        guest.end()
        raise
    return guest


@contextlib.contextmanager
def running(build: str) -> Iterator[Guest]:
    """For tests: it ends with them."""
    guest = start(build)
    try:
        yield guest
    finally:
        guest.end()


def show(done: subprocess.CompletedProcess[str]) -> int:
    sys.stdout.write(done.stdout)
    sys.stderr.write(done.stderr)
    return done.returncode


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--build', default=os.path.join(TOP, 'build'), help='whose program it has')
    commands = parser.add_subparsers(dest='what', required=True)
    run = commands.add_parser('run')
    run.add_argument('--keep', action='store_true')
    run.add_argument('--in', dest='folder')
    run.add_argument('command')
    commands.add_parser('end').add_argument('folder')
    options = parser.parse_args()
    if options.what == 'end':
        Guest(options.folder).end()
        return 0
    try:
        if options.folder:
            return show(Guest(options.folder).run(options.command))
        if options.keep:
            guest = start(options.build)
            print(guest.folder, flush=True)
            return show(guest.run(options.command))
        with running(options.build) as guest:
            return show(guest.run(options.command))
    except NoGuest as why:
        print(f'no guest can run here: {why}', file=sys.stderr)
        return SKIPPED


if __name__ == '__main__':
    sys.exit(main())
