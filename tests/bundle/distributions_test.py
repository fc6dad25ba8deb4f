#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""One bundle on bare Debian 11, 12 and 13, which form one cell, and never see the checkout."""
import json
import os
import re
import shlex

import machines
from harness.manual import steps
from machines import await_health, bundle, debian, shell

RELEASES = (11, 12, 13)


def guide():
    """The lines of the manual that lead from the file to a mounted cell."""
    with open(os.path.join(machines.TOP, 'docs/operate/deploy.md'), encoding='utf-8') as file:
        return [step for step in steps(file.read()) if step[0]]


class Distributions(machines.Case):
    def setUp(self):
        self.all = self.machines(*map(debian, RELEASES))

    def follow_guide(self, install):
        """`install` gives the command that stands for the guide's."""
        codes = []
        for machine in self.all:
            self.assertEqual(sum(name == machine.name for name, _, _ in guide()), 3, 'three commands on each machine')
        for name, command, _ in guide():
            machine = next(one for one in self.all if one.name == name)
            if command.startswith('apt '):
                machine.good(install(machine, command))
                self.assertNotRegex(machine.good('cat /proc/[0-9]*/comm || true'), 'etcd|pactfs', 'installing starts nothing')
                continue
            said = machine.good(command.replace('CODE', codes.pop()) if 'CODE' in command else command)
            print(f'{name}$ {command}\n{said}', end='', flush=True)
            codes += re.findall(r'PF[0-9A-Z]{20,}', said)

    def primary(self):
        number = json.loads(self.all[0].good('pactfs volume show work --json'))['view']['primary']
        return self.all[number - 1]

    def fail_over(self, lost):
        """It crashes as the primary, and comes back by itself."""
        other = next(one for one in self.all if one is not lost)
        other.good('pactfs volume set work grace=5s')  # the others wait so long for the crashed machine's files
        await_health(other)
        if self.primary() is not lost:
            other.good(f'pactfs volume move work {lost.name}')
        self.assertIs(self.primary(), lost)
        lost.good(f'seq 50000 >/srv/work/{lost.name}; sync /srv/work/{lost.name} /srv/work')
        lost.crash()
        other.good(f'seq 50000 | cmp - /srv/work/{lost.name}; echo after >>/srv/work/{lost.name}; sync /srv/work/{lost.name}', 200)
        lost.boot()
        lost.until(f'tail -n 1 /srv/work/{lost.name} | grep -x after')

    def check_libraries(self):
        """A node maps nothing of the machine but its glibc, and that only where it is new enough."""
        for machine, release in zip(self.all, RELEASES):
            built = re.search(r'OpenSSL (\d+)\.(\d+)\.\d+ \d', machine.good('grep -aom1 "OpenSSL [0-9.]* [0-9]" /opt/pactfs/lib/libcrypto.so.3'))
            self.assertGreaterEqual((int(built[1]), int(built[2])), (3, 5))
            for program in ('pactfs', 'etcd'):
                mapped = set(machine.good(f'''for process in /proc/[0-9]*; do
                    [ "$(readlink $process/exe)" != /opt/pactfs/bin/{program} ] || grep -o '/.*\\.so.*' $process/maps; done''').split())
                [libc] = [file for file in mapped if '/libc.so' in file]
                self.assertEqual(libc.startswith('/opt/pactfs/'), release < 13, libc)
                for file in mapped:
                    self.assertRegex(file, r'^/opt/pactfs/|/(libc|libm|libdl|libpthread|librt|libresolv|libnss_\w+|libcap|ld-linux[-\w]*)\.so')

    def check_users(self):
        """The machine's own modules of NSS are loaded: hesiod is none that glibc has built in, or that the bundle has."""
        for machine in self.all:
            machine.good('cp /etc/nsswitch.conf /root; sed -i "s/^passwd:.*/passwd: hesiod files/" /etc/nsswitch.conf\n'
                         'LD_DEBUG=files pactfs quota set /srv/work 1G --user nobody 2>/root/loaded; cp /root/nsswitch.conf /etc\n'
                         'grep -E "calling init: /(usr/)?lib/.*/libnss_hesiod" /root/loaded')

    def test_deb(self):
        self.assertNotIn('etcd', shell(f'dpkg-deb --field {shlex.quote(bundle(".deb"))} Depends Recommends'))
        for machine in self.all:
            machine.put(bundle('.deb'))
            machine.boot()
        self.follow_guide(lambda _, command: f'cd; {command} -y')
        self.check_libraries()
        self.check_users()
        for machine in self.all:
            self.fail_over(machine)
        for machine in self.all:
            self.assertIn('The volumes are where they were', machine.good('umount /srv/work; apt-get purge -y pactfs'))
            machine.good('test ! -e /opt/pactfs; test -e ~/.local/share/pactfs/cell.json; ! grep -x etcd /proc/[0-9]*/comm')

    def test_tar_and_rpm(self):
        """This machine's rpm installs into Debian 12, which has no database of its own that could satisfy the package."""
        alpha, beta, gamma = self.all
        rpm = f'rpm --root {beta.root} --dbpath /var/lib/rpm --nodeps'
        shell(f'{rpm} --install {shlex.quote(bundle(".rpm"))}')
        for machine in self.all:
            machine.boot()
        unpack = {one: f'tar -C /opt -xf {one.put(bundle(".tar.gz"))}; /opt/pactfs/setup' for one in (alpha, gamma)}
        self.follow_guide(lambda machine, _: unpack.get(machine, 'pactfs --version'))
        self.check_libraries()
        self.assertIn('/srv/work is served by', alpha.good(f'exec 3>/srv/work/open; {unpack[alpha]}; echo kept >&3; sync /srv/work/open'))
        self.fail_over(alpha)
        gamma.good('grep kept /srv/work/open; umount /srv/work; /opt/pactfs/setup remove; ! grep -x etcd /proc/[0-9]*/comm')
        self.assertEqual(gamma.good('find /usr /etc -lname "/opt/pactfs/*"'), '')
        beta.shut_down()
        shell(f'{rpm} --verify pactfs; {rpm} --erase pactfs; test ! -e {beta.root}/opt/pactfs')


if __name__ == '__main__':
    machines.main(lambda: [debian(release) for release in RELEASES])
