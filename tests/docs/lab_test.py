#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The commands of docs/operate/lab.md, twice. A directory stands in for the NFS export, and the service's command is run without systemd."""
import os
import pathlib
import re
import shutil
import subprocess

import harness
from harness import site, supervisor, until
from harness.manual import steps
from harness.processes import PACTFS, is_mounted, run

TOP = pathlib.Path(__file__).resolve().parents[2]
ACCOUNTS = {'passwd': 'ann:x:2001:2001::/:/bin/sh\nbob:x:2002:2002::/:/bin/sh\n', 'group': 'ann:x:2001:\nbob:x:2002:\napollo:x:3000:ann\n'}
EXPORT = '''mkdir -p home/ann home/bob proj/apollo/raw; echo 42 >home/ann/results.txt; echo private >home/bob/mail; ln -s mail home/bob/link
echo plan >proj/apollo/plan.txt; head -c 3M /dev/urandom >proj/apollo/raw/run-1.dat
chown -hR ann: home/ann; chown -hR bob: home/bob; chmod 700 home/*; chgrp -R apollo proj/apollo; chmod 2770 proj/apollo proj/apollo/raw'''


class Lab(site.Case):
    def setUp(self):
        super().setUp()
        if not shutil.which('rsync'):
            self.skipTest('needs rsync')
        os.chmod(self.top, 0o755)
        self.add_accounts(**ACCOUNTS)
        os.mkdir(self.path('nfs'))
        run('bash', '-ec', f'cd {self.path("nfs")}; {EXPORT}')
        self.alpha = self.machine('alpha').init('--cell', 'lab')
        for name in 'beta', 'gamma':
            self.machine(name).join(self.alpha)
        self.alpha.wait_for_nodes(3)
        self.desk = self.machine('desk')
        self.desk.env['PACTFS_CELLS'] = self.path('cells-of-desk')
        self.code = ''

    def adapt(self, text, machine):
        text = re.sub(r"(?<=[ '])/lab\b|^/lab\b", self.path(f'lab-{machine.name}'), text, flags=re.M)
        return text.replace('/mnt/nfs', self.path('nfs')).replace('CODE', self.code)

    def start_service(self, machine, instance):
        unit = (TOP / 'packaging/names/pactfs-tree@.service.in').read_text()
        words = self.adapt(re.findall(r'ExecStart=@BINDIR@/pactfs (.*)', unit)[0].replace('%i', instance), machine).split()
        service = supervisor.Child('the tree', [PACTFS, *words], env={**os.environ, 'PACTFS_HOME': machine.home, **machine.env}, stderr=subprocess.DEVNULL)
        supervisor.expect_exit(service.pid)
        until('the service has mounted the tree', lambda: is_mounted(words[-1]))
        return words[-1]

    def follow(self, is_first):
        for name, command, lines in steps((TOP / 'docs/operate/lab.md').read_text()):
            machine = getattr(self, name)
            if command.startswith('systemctl'):
                tree = self.start_service(machine, command.split('@')[1])
                self.assertEqual(site.read(f'{tree}/proj/apollo/raw/results.txt'), b'42\n')
                continue
            expected = self.adapt('\n'.join(lines), machine)
            done = machine.shell(f'export LC_ALL=C; {self.adapt(command, machine)}', code=1 if 'denied' in expected else 0)
            said = (done.stderr if done.returncode else done.stdout).strip()
            if found := re.search(r'PF[0-9A-Z]{20,}', said):
                self.code = self.code or found[0]
            elif (is_first and lines) or 'rsync' in command:
                self.assertRegex(said, '(?s)^' + '.*'.join(re.escape(part.strip()) for part in expected.split('...')) + '$', command)

    def test_guide(self):
        self.follow(True)
        for volume, names in ('apollo', ['plan.txt', 'raw']), ('apollo.raw', ['results.txt', 'run-1.dat']):
            self.assertEqual(sorted(os.listdir(self.alpha.mount(volume))), names)
        self.follow(False)
        self.assertEqual(site.read(self.path('lab-alpha/home/bob/link')), b'private\n')


if __name__ == '__main__':
    harness.main()
