#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Each section of the disaster recovery guide: its accident is staged, and its commands are taken from the page."""
import glob
import os
import re
import shutil
import signal

import harness
from harness import advice, site, until
from harness.manual import steps
from harness.processes import text_of

GUIDE = text_of(os.path.join(os.path.dirname(os.path.realpath(__file__)), '../../docs/operate/recovery.md'))
SECTIONS = dict(re.findall(r'^## (.*?)\n(.*?)(?=^## |\Z)', GUIDE, re.M | re.S))
DATA = b'The only copy of this file. ' * 500


class Guide(site.Case):
    def setUp(self):
        super().setUp()
        self.hosts, self.words = {}, {}
        for folder in ('mnt', 'srv', 'media'):
            os.mkdir(self.path(folder))

    def cell_of(self, *names):
        self.hosts = {name: self.machine(name) for name in names}
        first, *others = self.hosts.values()
        first.init()
        for node in others:
            node.join(first)
        until('all run', lambda: sum(row['alive'] for row in first.json('node', 'list', code=None).get('nodes', ())) == len(names))
        return self.hosts.values()

    def follow(self, heading, codes=()):
        """Only paths, addresses and the words in capitals are replaced. `codes`: exit codes other than 0, by command."""
        for name, line, _ in steps(SECTIONS[heading]):
            host = self.hosts[name] = self.hosts.get(name) or self.machine(name)
            code = dict(codes).get(line, 0)
            line = re.sub(r'\b(CODE|ID)\b', lambda word: self.words[word[0]], line)
            line = re.sub(r' /(?=mnt|srv|media)', f' {self.top}/', re.sub(r'10\.0\.0\.\d', host.address, line))
            said = host.shell(line, code=code).stdout
            for word, pattern in (('CODE', r'(PF[0-9A-Z]{20,})'), ('ID', r'^([0-9a-f]{8}) +replica')):
                if found := re.search(pattern, said, re.M):
                    self.words[word] = found[1]

    def put(self, node, name='file'):
        where = node.mount('work')
        site.write(f'{where}/{name}', DATA)
        node.umount(where)

    def check(self, node, volume='work'):
        node.wait_healthy(volume)
        where = node.mount(volume)
        self.assertEqual(site.read(f'{where}/file'), DATA)
        node.umount(where)

    def test_no_section_is_left_out(self):
        followed = re.findall(r'self\.follow\((["\'])(.*?)\1', text_of(__file__))
        self.assertEqual({heading for _, heading in followed}, set(SECTIONS))
        self.assertTrue(all(map(steps, SECTIONS.values())))

    def test_accidents_of_a_volume(self):
        alpha, beta = self.cell_of('alpha', 'beta')
        alpha.create('work', 'replicas=2', 'least=2')
        self.put(alpha)
        beta.down()
        shutil.rmtree(f'{beta.home}/volumes')
        self.follow("A node's disk is lost")
        self.check(beta)

        for path in glob.glob(f'{beta.home}/volumes/*/store/seg/*'):
            with open(path, 'r+b') as segment:
                if (at := segment.read().find(DATA[:2000])) >= 0:
                    os.pwrite(segment.fileno(), b'rot', at)
        self.follow('Data is damaged', {'pactfs scrub work': 4})
        self.check(beta)

        alpha.create('scratch', 'replicas=2')
        for volume in ('work', 'scratch'):
            alpha.run('volume', 'delete', volume, '--yes')
        alpha.create('work', 'replicas=2')
        self.follow('A volume was deleted')
        self.check(alpha, 'work-restored')
        until('the space is free', lambda: len(os.listdir(f'{beta.home}/volumes')) == 2)

    def test_lost_replica_returns(self):
        alpha, beta = self.cell_of('alpha', 'beta')
        alpha.create('work', 'replicas=2', 'least=1')
        self.put(alpha)
        alpha.wait_healthy('work')
        os.kill(alpha.pid, signal.SIGSTOP)  # its etcd goes on
        until('beta serves alone', lambda: (beta.json('volume', 'show', 'work', code=None).get('view') or {}).get('members') == [2])
        self.put(beta, 'newer')
        beta.kill()
        alpha.resume()
        until('it stands still', lambda: alpha.json('volume', 'show', 'work', code=None).get('cause'))
        self.follow('All current replicas are lost')
        beta.up()
        self.check(alpha)
        until('status shows it', lambda: 'in quarantine' in beta.run('status', code=None).stdout)
        self.follow('Data is in quarantine')
        self.assertEqual(site.read(self.path('srv/recovered/newer')), DATA)
        self.assertEqual(os.listdir(f'{beta.home}/quarantine'), [])

    def test_registry_is_lost(self):
        """No member's data survives."""
        alpha, beta, gamma = self.cell_of('alpha', 'beta', 'gamma')
        gamma.create('work', 'least=3')
        self.put(gamma)
        gamma.create('large', 'data=chunks', 'least=3')
        where, data = gamma.mount('large'), os.urandom(2 << 20)
        site.write(f'{where}/file', data)
        gamma.umount(where)
        gamma.wait_healthy('work')
        gamma.wait_healthy('large')
        self.kill(alpha, beta, gamma)
        shutil.rmtree(f'{gamma.home}/registry', ignore_errors=True)
        gamma.up()
        self.follow('Most registry members are lost')
        self.check(self.hosts['delta'])
        gamma.wait_healthy('large')
        self.assertEqual(site.read(gamma.mount('large') + '/file'), data)

    def test_key_holders_are_lost(self):
        *holders, rescuer, other = self.cell(5)
        saved = f'{rescuer.home}/registry.saved'
        until('it has saved the registry', lambda: os.path.exists(saved) and other.address.encode() in site.read(saved))
        self.kill(*holders, rescuer, other)
        rescuer.up('--rescue-registry', '--yes')
        other.up()
        for node in holders:
            rescuer.run('leave', node.name, '--yes')
        new = self.machine('new')
        self.assertIn('tls/ca.key', new.run('join', rescuer.invite(), new.home, '--listen', new.address, code=1).stderr)
        with advice.ends(rescuer, 'authority-key-missing') as doctor:
            doctor.follow('restore-key', KEY=f'{holders[0].home}/tls/ca.key')
        until('the key is passed on', lambda: os.path.exists(f'{other.home}/tls/ca.key'))
        new.join(rescuer)

    def test_cell_is_lost(self):
        nodes = alpha, _ = self.cell_of('alpha', 'beta')
        alpha.create('work', 'replicas=2')
        self.put(alpha)
        alpha.run('backup', 'create', 'work', self.path('srv/backups'))
        self.kill(*nodes)
        for node in nodes:
            os.rename(node.home, self.path('media', node.name))
        self.follow('Only disks are left')
        self.assertEqual(site.read(self.path('srv/recovered/file')), DATA)

        self.machines.clear()
        self.cell_of('alpha', 'beta')
        self.follow('The whole cell is lost')
        self.assertEqual(site.read(self.path('mnt/work/file')), DATA)


if __name__ == '__main__':
    harness.main()
