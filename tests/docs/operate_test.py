#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The commands in docs/operate, taken from the pages and run in order on a staged cell.

Only paths, addresses, identifiers and the words in capitals are replaced. A service's command is run without systemd, which
tests/bundle has.
"""
import datetime
import glob
import os
import pathlib
import re
import subprocess
import urllib.request

import harness
from harness import s3_server, site, supervisor, until
from harness.manual import commands
from harness.processes import free_port

TOP = pathlib.Path(__file__).resolve().parents[2]
ELSEWHERE = {'deploy': 'tests/bundle/distributions_test.py', 'one-server': 'tests/docs/tutorial_test.py', 'recovery': 'tests/recovery/guide_test.py',
             'standby': 'tests/cell/standby_test.py', 'lab': 'tests/docs/lab_test.py'}
DATA = b'The only copy of this file.\n'


class Operate(site.Case):
    def setUp(self):
        super().setUp()
        self.left, self.words = [], {}
        for folder in ('mnt', 'srv', 'etc/systemd/system', 'media/usb', 'var/lib/prometheus/node-exporter'):
            os.makedirs(self.path(folder))

    def open_page(self, name, *machines):
        """Returns the running nodes of the cell lab."""
        self.left = commands((TOP / f'docs/operate/{name}.md').read_text())
        self.addCleanup(lambda: self.assertEqual(self.left[:1], [], 'the page has more commands'))
        first, *others = nodes = [self.machine(machine) for machine in machines]
        with supervisor.setting_up():
            first.init('--cell', 'lab')
            for node in others:
                node.join(first)
            for node in nodes:
                node.wait_for_nodes(len(nodes))
        return nodes

    def adapt(self, line, machine):
        line = re.sub(r'10\.0\.\d\.\d|ADDRESS', machine.address, re.sub(r'/srv/cell|\bHOME\b', machine.home, line))
        for word, value in self.words.items():
            line = line.replace(word, value)
        return re.sub(r'(?<=[ =])/(?=mnt|srv|media|etc|var)', f'{self.top}/', line).replace('~/', f'{self.top}/')

    def take(self, start):
        self.assertTrue(self.left and self.left[0].startswith(start), f'the page goes on with {self.left[:1]}, not {start}')
        return self.left.pop(0)

    def one(self, machine, start, more='', code=0):
        """Runs the next command, which must begin with `start`, and returns its output. `more` stands in for the host name."""
        said = machine.shell(self.adapt(re.sub(r' +# .*', '', self.take(start)), machine) + more, code=code).stdout
        if found := re.search(r'PF[0-9A-Z]{20,}', said):
            self.words.update({'CODE': found[0], 'PF04G...': found[0]})
        return said

    def through(self, machine, start):
        """Runs the commands up to the next that begins with `start`, and returns the output of that one."""
        while not self.left[0].startswith(start):
            self.one(machine, '')
        return self.one(machine, start)

    def joins(self, name):
        machine = self.machine(name)
        self.one(machine, 'pactfs join', '' if '--name' in self.left[0] else f' --name {name}')
        return machine

    def work(self, node, *contract):
        node.create('work', *contract)
        return node.mount('work', where=self.path('work'))

    def test_no_page_is_left_out(self):
        here = set(re.findall(r"open_page\('([a-z-]+)'", pathlib.Path(__file__).read_text()))
        self.assertEqual({page.stem for page in (TOP / 'docs/operate').glob('*.md')}, here | set(ELSEWHERE))
        for page, test in ELSEWHERE.items():
            self.assertIn(f'operate/{page}.md', (TOP / test).read_text())

    def test_access(self):
        alpha, = self.open_page('access', 'alpha')
        os.makedirs(self.work(alpha, 'replicas=1') + '/projects/a')
        site.write(self.path('work/public'), DATA)
        alpha.umount(self.path('work'))
        alpha.create('datasets', 'replicas=1')
        self.one(alpha, 'pactfs invite')
        self.joins('web1')
        self.assertRegex(self.through(alpha, 'pactfs grant list'), r'work/projects/a +web1 +writable, root squash')
        self.add_accounts(passwd='ann:x:2001:2001::/:/bin/sh\n', group='ann:x:2001:\napollo:x:3000:ann\ngemini:x:3001:ann\n')
        alpha.invite('--client', '--uid', 'ann')
        self.assertRegex(self.through(alpha, 'pactfs user set'), r'ann +2001 +ann +apollo,gemini')
        self.assertIn('changed: 0 of 1 users', self.one(alpha, 'pactfs user refresh'))
        self.through(alpha, 'pactfs invite --guest')
        guest = self.joins('guest')
        self.assertNotIn('datasets', self.one(guest, 'pactfs volume list'))
        self.one(guest, 'pactfs mount')
        self.assertEqual(site.read(self.path('work/public')), DATA)
        codes = [line for line in self.one(alpha, 'pactfs certificate list').splitlines() if 'guest' in line]
        self.words['SERIAL'] = re.search(r'\b[0-9a-f]{8,}\b', codes[0])[0]
        self.through(alpha, 'pactfs volume set work guests=none')
        until('the guest is locked out', lambda: not guest.succeeds('volume', 'list'))

    def test_backup(self):
        alpha, = self.open_page('backup', 'alpha')
        os.mkdir(self.work(alpha, 'replicas=1') + '/thesis')
        site.write(self.path('work/thesis/a.txt'), DATA)
        server = self.s3()
        pathlib.Path(self.path('credentials')).write_text(s3_server.KEYS)
        self.words.update({'https://s3.example.org': server.endpoint, '--bucket lab': f'--bucket {s3_server.BUCKET}', 's3://lab': f's3://{s3_server.BUCKET}'})
        self.through(alpha, 'pactfs backup create work s3:')
        self.one(self.machine('stranger'), 'pactfs backup restore s3://')
        self.assertEqual(site.read(self.path('restored/thesis/a.txt')), DATA)
        os.rename(self.path('restored'), self.path('from-s3'))
        self.through(alpha, 'pactfs backup create work /mnt/')
        self.through(alpha, 'pactfs backup create work /mnt/')
        self.through(alpha, 'echo')
        site.write(self.path('work/thesis/b.txt'), DATA)
        self.take('systemctl start')
        self.take('systemctl enable')
        alpha.shell('pactfs backup create ' + pathlib.Path(self.path('etc/pactfs/backup-work.conf')).read_text().removeprefix('ARGUMENTS='))
        self.assertIn('thesis/b.txt', self.one(alpha, 'pactfs backup list'))
        self.one(alpha, 'pactfs backup restore')
        self.assertEqual(sorted(os.listdir(self.path('restored/thesis'))), ['a.txt', 'b.txt'])
        self.left = ['\n'.join(self.left)]  # they share a variable
        self.assertIn('backup-', self.one(alpha, 'name='))

    def test_capacity(self):
        alpha, *_ = self.open_page('capacity', 'alpha', 'beta', 'gamma')
        alpha.create('work')
        self.assertRegex(self.through(alpha, 'pactfs volume show'), r'(?m)^chunks +\d+ with')
        self.disk('mnt/disk2')
        self.assertIn('disk2', self.through(alpha, 'pactfs disk list'))
        self.one(alpha, 'pactfs disk delete')
        self.words['PF04G...'] = alpha.invite()
        self.joins('delta')
        for name, rack in ('alpha', 'a'), ('beta', 'c'):
            alpha.run('node', 'set', name, f'rack={rack}')
        self.through(alpha, 'pactfs volume set big')
        self.assertEqual(len(site.read(self.path('big/film'))), 64 << 20)

    def test_contracts(self):
        alpha, *_ = self.open_page('contracts', 'alpha', 'beta', 'gamma')
        pathlib.Path(self.path('archive.contract')).write_text('replicas = 2\nsize = 1T\n')
        self.assertIn('linearisable', self.through(alpha, 'pactfs explain'))
        self.through(alpha, 'pactfs volume rename')
        self.assertIn('tmp', alpha.run('volume', 'list').stdout)
        for shown in 'strong', 'mirror':  # two more commands create this volume
            alpha.run('volume', 'delete', 'work', '--yes')
            self.through(alpha, 'pactfs volume create')
            self.assertIn(shown, alpha.run('volume', 'list').stdout)

    def test_monitoring(self):
        alpha, = self.open_page('monitoring', 'alpha')
        self.work(alpha, 'replicas=1')
        self.words['-o prometheus'] = '-o nobody'
        self.assertIn('work', self.one(alpha, 'pactfs status'))
        self.assertIn('/enter/', self.one(alpha, 'pactfs web', f' --listen 127.0.0.1:{free_port()}'))
        alpha.run('web', '--revoke')
        self.through(alpha, 'cat >')
        self.take('systemctl enable')
        unit = pathlib.Path(self.path('etc/systemd/system/pactfs-web.service')).read_text()
        address = f'127.0.0.1:{free_port()}'
        with subprocess.Popen([*re.search(r'ExecStart=(.*)', unit)[1].split(), '--listen', address], stdout=subprocess.DEVNULL) as service:
            try:
                self.assertIn('alpha', until('the service lists the targets', lambda: self.targets(address)))
            finally:
                service.terminate()
        self.one(alpha, 'cd /var/lib/prometheus')
        self.assertIn('pactfs_', pathlib.Path(self.path('var/lib/prometheus/node-exporter/pactfs.prom')).read_text())
        self.assertIn(self.path('work'), self.one(alpha, 'pactfs volume clients'))
        self.one(alpha, 'pactfs volume locks')
        self.through(alpha, 'pactfs top work')

    def targets(self, address):
        token = pathlib.Path(self.path('etc/pactfs-token')).read_text().strip()
        try:
            with urllib.request.urlopen(urllib.request.Request(f'http://{address}/targets', headers={'Authorization': f'Bearer {token}'})) as answer:
                return answer.read().decode()
        except OSError:
            return ''

    def test_mounts(self):
        alpha, = self.open_page('mounts', 'alpha')
        os.makedirs(self.work(alpha, 'replicas=1', 'versions=write(1d)') + '/projects/a')
        site.write(self.path('work/projects/a/file'), DATA)
        self.words["'2h ago'"] = f'@{datetime.datetime.now().timestamp()}'
        for where, file in ('work', 'projects/a/file'), ('work', 'projects/a/file'), ('a', 'file'), ('work', 'projects/a/file'), ('then', 'projects/a/file'):
            if where == 'work':
                alpha.umount(self.path('work'))
            self.one(alpha, 'pactfs mount')
            self.assertEqual(site.read(self.path(where, file)), DATA)
        self.through(alpha, 'pactfs umount')
        self.assertEqual([os.path.ismount(self.path(name)) for name in ('files', 'work')], [True, False])
        self.assertIn(self.take('pactfs mount work /srv/work --fstab').replace(' --fstab', ' --create --fstab'), (TOP / 'tests/bundle/systemd_test.py').read_text())
        self.one(alpha, 'pactfs volume show')

    def test_nodes(self):
        alpha, beta, gamma = self.open_page('nodes', 'alpha', 'beta', 'gamma')
        site.write(self.work(alpha) + '/file', DATA)
        self.one(alpha, 'pactfs invite')
        spare = self.joins('spare')
        alpha.wait_for_nodes(4)
        self.one(alpha, 'pactfs invite')
        self.joins('web1')
        self.through(alpha, 'pactfs certificate revoke')
        self.one(spare, 'until pactfs down')
        spare.up()
        spare.address = f'127.0.0.1:{free_port()}'
        self.one(spare, 'pactfs down HOME')
        spare.expect_exit()
        alpha.run('leave', 'spare', '--yes')

        gamma.kill()
        self.one(alpha, 'pactfs invite')
        self.joins('delta')
        self.words.update({'n2 n4': 'beta epsilon', ' --watch': ''})
        self.through(alpha, 'pactfs volume show')
        alpha.wait_healthy('work')
        self.assertNotIn('gamma', alpha.run('volume', 'show', 'work').stdout)
        self.machine('epsilon').join(alpha)
        self.through(alpha, 'pactfs volume set work repair-rate=unlimited')
        while not self.left[0].startswith('grep'):  # tests/cell/move_test.py compares their output with the page
            self.take('pactfs volume ')
        self.assertIn('volume-set volume=work repair-rate=', self.one(alpha, 'grep'))
        self.assertEqual(site.read(beta.mount('work') + '/file'), DATA)

    def test_quotas(self):
        alpha, = self.open_page('quotas', 'alpha')
        os.mkdir(self.work(alpha, 'replicas=1') + '/films')
        self.assertRegex(self.through(alpha, 'pactfs quota show'), r'/films +0 bytes +100 GiB')
        self.assertRegex(self.through(alpha, 'pactfs quota show'), r'user default +- +50.0 GiB .* 40.0 GiB +3d')

    def test_snapshots(self):
        alpha, = self.open_page('snapshots', 'alpha')
        os.mkdir(self.work(alpha, 'replicas=1', 'versions=close') + '/thesis')
        for name in ('report.odt', 'thesis/a.txt', 'thesis/a.txt'):
            site.write(self.path('work', name), DATA)
        alpha.run('snapshot', 'create', 'work', 'daily')
        alpha.run('backup', 'create', 'work', self.path('media/usb/backups'))
        now = f'@{datetime.datetime.now().timestamp()}'
        self.words.update({'daily-2026-12-21': 'daily', "'1d ago'": now, "'2h ago'": now})
        self.through(alpha, 'pactfs mount')
        copies = [*glob.glob(self.path('work/report.odt*')), self.path('restored/report.odt'), self.path('then/report.odt')]
        self.assertEqual(list(map(site.read, copies)), [DATA] * 5)
        self.assertRegex(self.one(alpha, 'pactfs version list'), r'(?m)^2 ')

    def test_troubleshooting(self):
        alpha, _, gamma = self.open_page('troubleshooting', 'alpha', 'beta', 'gamma')
        alpha.create('drafts', 'share=session', 'conflict=abort')
        mine, theirs = alpha.mount('drafts'), alpha.mount('drafts')
        alpha.shell(f': > {mine}/notes.txt; {{ echo mine; echo theirs >> {theirs}/notes.txt; }} >> {mine}/notes.txt')
        gamma.kill()
        until('the volume has failed over', lambda: 'Switch on gamma' in alpha.run('doctor', code=None).stdout)
        self.one(alpha, 'pactfs doctor', code=4)
        self.words['b905c5cc'] = re.search(r'unsent recover (\w+)', self.one(alpha, 'pactfs unsent list'))[1]
        self.one(alpha, 'pactfs unsent recover')
        self.assertEqual(site.read(self.path('recovered/files/notes.txt')), b'mine\n')

    def test_upgrade(self):
        """tests/compat upgrades from each release."""
        alpha, beta, _ = self.open_page('upgrade', 'alpha', 'beta', 'gamma')
        site.write(self.work(beta) + '/file', DATA)
        until('beta can be spared', lambda: beta.succeeds('down', '--if-safe', '--dry-run'))
        self.through(beta, 'pactfs up')
        alpha.wait_healthy('work')
        self.assertIn('is served by', self.through(beta, 'pactfs handover'))
        self.assertEqual(site.read(self.path('work/file')), DATA)


if __name__ == '__main__':
    harness.main()
