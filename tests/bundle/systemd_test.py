#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Three machines under systemd: an upgrade from the latest release's package under load, and shutdowns and boots in every order."""
import glob
import itertools
import os
import re
import shlex
import sys
import tempfile
import time

import machines
from machines import await_health, bundle, debian, shell, until

sys.path.insert(0, os.path.join(machines.TOP, 'tests/compat'))
import releases  # noqa: E402

RELEASE = list(releases.COMMITS)[-1]
HOME = '/srv/my-cell'  # its unit's name needs an escape
UNIT = shlex.quote(r'pactfs@srv-my\x2dcell.service')
STOP_S = 120
# A name is noted once its file is on the replicas' disks. Any error ends the writer.
WRITER = '''[Unit]
RequiresMountsFor=/srv/work
DefaultDependencies=no
Conflicts=shutdown.target
Before=shutdown.target
[Service]
ExecStart=/bin/bash -ec 'd=/srv/work/%H; mkdir -p $$d; while :; do n=$$(date +%%s%%N); echo $$n >$$d/$$n; sync $$d/$$n $$d; \\
    echo $$n >>/root/synced; sleep 0.1; done'
'''


def released_package():
    """By the release's own scripts/deb; without optimisation, to save time."""
    folder = os.path.join(machines.TOP, 'build-releases', releases.COMMITS[RELEASE], 'deb')
    if not glob.glob(glob.escape(folder) + '/pactfs_*.deb'):
        with tempfile.TemporaryDirectory() as sources:
            shell(f'git -C {shlex.quote(machines.TOP)} archive {releases.COMMITS[RELEASE]} | tar -x -C {sources}\n'
                  f'DEB_BUILD_OPTIONS="noopt noautodbgsym parallel=$(nproc)" DEB_CFLAGS_APPEND=-g0 {sources}/scripts/deb {shlex.quote(folder)}')
    return glob.glob(glob.escape(folder) + '/pactfs_*.deb')[0]


def with_release():
    return machines.debian_with(f'debian-12-{releases.COMMITS[RELEASE]}', 12, 'apt-get install -y -q --no-install-recommends etcd-server '
                                '/root/pactfs_*.deb; rm /root/pactfs_*.deb; systemctl disable etcd', [released_package()])


def synced(machine):
    with open(machine.path('/root/synced'), 'a+', encoding='ascii') as file:
        file.seek(0)
        return file.read().split()


class Systemd(machines.Case):
    def await_writes(self):
        for machine, before in [(one, len(synced(one))) for one in self.all]:
            until(f'{machine.name} writes', lambda one=machine, count=before: len(synced(one)) > count + 3, 200)

    def check_synced(self):
        """Each machine's files, as the next one sees them."""
        for writer, reader in zip(self.all, self.all[1:] + self.all):
            names = synced(writer)
            said = reader.good(f'cd /srv/work/{writer.name}; xargs cat <<END\n' + '\n'.join(names) + '\nEND', 300)
            self.assertEqual(said.split(), names)

    def start_writers(self):
        for machine in self.all:
            machine.add_unit('writer.service', WRITER)
            machine.good('systemctl daemon-reload; systemctl start writer')
        self.await_writes()

    def install(self):
        self.all = self.machines(*[debian(12)] * 3)
        for machine in self.all:
            machine.boot()
            machine.good(f'apt-get install -y {machine.put(bundle(".deb"))}')
        alpha, *others = self.all
        codes = re.findall(r'PF[0-9A-Z]{20,}', alpha.good(f'pactfs init {HOME} --cell lab --listen {alpha.address} --service --invite 2'))
        for machine, code in zip(others, codes):
            machine.good(f'pactfs join {code} {HOME} --listen {machine.address} --service')
        for machine in self.all:
            machine.good('pactfs mount work /srv/work --create --fstab')

    def test_commands(self):
        """up and down go through the unit, with all of their options."""
        self.install()
        alpha = self.all[0]
        in_unit = f'test "$(systemctl show --value -p MainPID {UNIT})" = "$(pactfs status --json | grep -o \'"pid": *[0-9]*\' | head -n 1 | tr -dc 0-9)"'
        for options in ('', 'cell:lab --rebuild-index --yes', '--listen 10.0.0.1:4800'):
            alpha.good(f'pactfs down --yes; test "$(systemctl is-active {UNIT})" = inactive')
            alpha.good(f'pactfs up {options}')
            alpha.good(in_unit)
            line = alpha.good(f'cat /proc/$(systemctl show --value -p MainPID {UNIT})/cmdline')
            self.assertEqual('--rebuild-index' in line, '--rebuild-index' in options)
        alpha.good('test ! -e ~/.local/share/pactfs')

        # A unit that cannot start: up fails, and down ends its retries.
        alpha.good('pactfs down --yes; ip address flush dev eth0')
        failed = alpha.run('pactfs up')
        self.assertEqual(failed.returncode, 1)
        self.assertIn('10.0.0.1', alpha.good(re.search('journalctl.*', failed.stdout)[0] + ' -n 8'))
        alpha.good(f'pactfs down --yes; systemctl restart lan; test "$(systemctl is-active {UNIT})" != activating; pactfs up')

        before = alpha.good('cat /etc/fstab')
        self.assertIn(f'home={HOME}', before, 'a later join must not redirect the mount')
        alpha.good('pactfs mount work /srv/work --create --fstab')
        for refused in ('work /srv/work --fstab --noexec', 'missing /srv/other --fstab'):
            self.assertEqual(alpha.run(f'pactfs mount {refused}').returncode, 1)
        self.assertEqual(alpha.good('test ! -e /srv/other; cat /etc/fstab'), before)

        # A local volume returns to its last mount point.
        alpha.good('pactfs up /srv/vol --mount "/srv/my files"; echo kept >"/srv/my files/file"; pactfs down /srv/vol\n'
                   'systemctl enable pactfs@srv-vol; pactfs up /srv/vol; systemctl is-active pactfs@srv-vol; grep kept "/srv/my files/file"\n'
                   'pactfs down /srv/vol; pactfs up /srv/vol --mount /srv/moved; systemctl is-active pactfs@srv-vol; grep kept /srv/moved/file')

    def test_every_order(self):
        """Each of the six orders of shutdown, and each of boot. A machine has finished one before the next begins."""
        self.install()
        for machine in self.all:
            machine.good('mkdir /srv/plain; echo "lab/work /srv/plain pactfs _netdev,nofail,bg,timeout=2 0 0" >>/etc/fstab\n'
                         'systemctl daemon-reload; mount /srv/plain')
        self.all[0].good('pactfs volume set work grace=3s')  # after each boot, the writers wait so long for their earlier mounts
        self.start_writers()
        orders = list(itertools.permutations(self.all))
        for down, up in zip(orders, orders[2:] + orders):
            await_health(self.all[0])
            took = {machine.name: round(machine.shut_down(STOP_S)) for machine in down}
            print(f'seconds to stop: {took}; boot: {[machine.name for machine in up]}', flush=True)
            for machine in up:
                machine.boot()
                if machine is up[0]:
                    machine.until('journalctl -b -u srv-plain.mount | grep "in the background"')
            booted = time.monotonic()
            self.await_writes()
            for machine in self.all:
                machine.until(f'test -d /srv/plain/{machine.name}')
            print(f'all mounts work {time.monotonic() - booted:.0f} s after the last boot', flush=True)
            self.check_synced()

    def test_upgrade(self):
        self.all = alpha, *others = self.machines(*[with_release()] * 3)
        for machine in self.all:
            machine.boot()
        alpha.good(f'pactfs init {HOME} --cell lab --listen {alpha.address} --no-start; systemctl enable --now {UNIT}')
        for machine in others:
            code = alpha.good(f'pactfs invite --home {HOME}').strip()
            machine.good(f'pactfs join {code} {HOME} --listen {machine.address} --no-start; systemctl enable --now {UNIT}')
        alpha.until(f'test "$(pactfs node list --home {HOME} | grep -c "running *member")" = 3')
        alpha.good(f'pactfs volume create work --home {HOME}')
        for machine in self.all:
            machine.good('mkdir /srv/work; echo "lab/work /srv/work pactfs _netdev,nofail 0 0" >>/etc/fstab; systemctl daemon-reload')
        self.start_writers()
        writers = [machine.good('systemctl show -p MainPID writer') for machine in self.all]
        for machine in self.all:
            said = machine.good(f'apt-get install -y {machine.put(bundle(".deb"))}')
            self.assertIn('/srv/work is served by', said)
            machine.good(re.search('systemctl restart .*', said)[0])
            machine.good('apt-get purge -y --autoremove etcd-server')  # and the libraries of the old package
            machine.good(f'test "$(readlink /proc/$(systemctl show --value -p MainPID {UNIT})/exe)" = /opt/pactfs/bin/pactfs')
            await_health(machine)
            self.await_writes()
        self.assertEqual([machine.good('systemctl show -p MainPID writer') for machine in self.all], writers, 'no call has failed')
        self.check_synced()
        for machine in self.all:
            machine.shut_down(STOP_S)
            machine.boot()
            self.await_writes()
            await_health(machine)
        self.check_synced()


if __name__ == '__main__':
    upgrades = len(sys.argv) == 1 or any('upgrade' in word or word == 'Systemd' for word in sys.argv[1:])
    machines.main(with_release if upgrades else lambda: debian(12))  # building the release takes minutes
