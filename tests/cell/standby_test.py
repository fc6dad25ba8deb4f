#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""pactfs standby, between real cells: the guide's drill, a diverged source, and refusals. tests/chaos/standby.py adds a slow link."""
import glob
import os
import pathlib
import re
import subprocess
import time
import unittest

import harness
from harness import advice, site
from harness.manual import steps
from harness.processes import family_of, kill_all, text_of, until

GUIDE = pathlib.Path(__file__).parents[2] / 'docs/operate/standby.md'
SOAK = unittest.skipUnless(os.environ.get('PACTFS_SOAK'), 'PACTFS_SOAK=1')


class Sites(site.Case):
    def new_site(self, name, host='127.0.0.1', program=None, disk=None):
        """The two nodes of a new cell."""
        nodes = [self.machine(f'{name}{number}', host, disk) for number in (1, 2)]
        os.mkdir(self.path(name))
        for node in nodes:
            node.program = program or node.program
            node.env = {'HOME': self.path(name), 'PACTFS_CELLS': self.path(name, 'cells'), 'TZ': 'UTC'}
        nodes[1].join(nodes[0].init('--cell', name))
        nodes[0].wait_for_nodes(2)
        return nodes

    def code(self, nodes):
        return nodes[0].run('invite', '--volume').stdout.strip()

    def state(self, nodes):
        return nodes[0].json('standby', 'show', 'work', code=None)

    def await_current(self, nodes):
        now = time.time()
        until('the standby is current', lambda: self.state(nodes).get('as_of', 0) > now)


class Degraded(Sites):
    def findings(self, node):
        return [finding['code'] for finding in node.json('doctor', code=None)['findings']]

    def test_full_disks_and_a_lost_replica(self):
        lab, cloud = self.new_site('lab'), self.new_site('cloud', disk='330m')
        lab[0].create('work', 'replicas=2', 'failover=1s')
        mount = lab[0].mount('work')
        lab[0].run('standby', 'create', 'work', '--to', self.code(cloud))
        self.await_current(lab)
        lab[0].shell(f'head -c 200M /dev/urandom >{mount}/big; sync {mount}/big')
        until('the standby is full', lambda: self.state(lab).get('held_up'))
        lab[0].shell(f'rm {mount}/big; echo small >{mount}/file; sync {mount}/file')
        self.await_current(lab)
        until('both replicas have caught up', lambda: not self.state(lab)['stalled'] and self.state(lab)['whole_replicas'] == 2)
        for node in lab:
            self.assertNotIn('standby-degraded', self.findings(node))
        cloud[1].kill()
        until('doctor reports it on the primary and on the backup', lambda: all('standby-degraded' in self.findings(node) for node in lab))
        with advice.ends(lab[0], 'standby-degraded') as doctor:
            doctor.advises('restore-standby', "Check the nodes and disks of the cell 'cloud'")
            cloud[1].up()

    def test_lost_source_is_reported_by_a_node_without_a_replica(self):
        lab, cloud = site.together(self.new_site, ['lab', 'cloud'])
        lab[0].create('work', 'replicas=2', 'failover=1s')
        lab[0].create('other', 'replicas=2', 'failover=1s')  # the nodes abridge a list of reports
        for name in 'work', 'other':
            lab[0].run('standby', 'create', name, '--to', self.code(cloud))
        third = self.machine('cloud3')
        third.env = {'HOME': self.path('cloud3-user'), 'PACTFS_CELLS': self.path('cloud3-cells')}
        third.join(cloud[0]).wait_for_nodes(3)
        self.assertNotIn('standby-stalled', self.findings(third))
        self.kill(*lab)
        until('doctor reports it', lambda: 'standby-stalled' in self.findings(third))


class Standby(Sites):
    def setUp(self):
        super().setUp()
        self.lab, self.cloud = site.together(self.new_site, ['lab', 'cloud'])
        self.lab[0].create('work', 'replicas=2', 'failover=1s')

    def refused(self, nodes, line, says):
        done = nodes[0].run(*line.split(), code=None)
        self.assertTrue(done.returncode and says in done.stderr, f'{line}: {done}')

    def test_drill(self):
        code = ''
        for name, line, expected in steps(GUIDE.read_text()):
            nodes = getattr(self, name)
            if 'standby show' in line:
                self.await_current(nodes)
            for node in nodes if re.match('pactfs (up|down)', line) else nodes[:1]:
                said = node.shell(line.replace('VOLUME-PF...', code)).stdout
            if 'invite' in line:
                code = said.strip()
            elif expected:
                self.assertEqual(*(re.sub(r'\d+', '0', text) for text in (said, '\n'.join(expected) + '\n')), line)
        self.assertEqual(said, 'before\nduring\n')

    def check_refusals(self):
        lab, cloud = self.lab, self.cloud
        lab[0].create('big', 'replicas=2', 'data=chunks')
        self.refused(lab, f'standby create big --to {self.code(cloud)}', 'backup create')
        self.refused(lab, 'standby show big', 'has no standby')
        for line in 'volume delete work --yes', 'volume rename work other', f'volume move work --to {self.code(cloud)}':
            self.refused(lab, line, 'has a standby')
        self.refused(lab, 'volume set work data=chunks', 'could not keep its standby')
        self.refused(lab, 'standby promote work', "in the cell 'cloud'")
        until('the standby hears its source', lambda: self.state(cloud).get('connected'))
        for flags in '--yes', '--force --yes', '--force --dry-run':
            self.refused(cloud, f'volume rescue work {flags}', 'pactfs standby promote work')
        self.refused(cloud, 'standby delete work --yes', "in the cell 'lab'")
        self.refused(cloud, 'standby promote work --force', "last changes to 'work' may be missing after the promotion. That needs confirmation")
        self.refused(cloud, 'node delete cloud2 --dry-run', 'standby delete work')
        self.refused(cloud, f'mount work {self.path("never")}', 'has its standby')
        lab[0].run('volume', 'move', 'work', '--cancel', code=None)
        lab[0].wait_healthy('work')

    def test_diverged_source(self):
        lab, cloud = self.lab, self.cloud
        here, bulk = lab[0].mount('work'), os.urandom(8 << 20)
        site.write(f'{here}/bulk', bulk)
        lab[0].run('standby', 'create', 'work', '--to', self.code(cloud))
        self.check_refusals()
        self.assertIn('pactfs_volume_standby_age_seconds{', cloud[0].run('metrics').stdout)
        self.kill(*cloud)
        site.write(f'{here}/diverged', b'only in lab')
        self.kill(*lab)
        self.up(*cloud)
        plan = until('a rescue is possible', lambda: cloud[0].run('volume', 'rescue', 'work', '--force', '--dry-run', code=None).stdout)
        self.assertIn("forced promotion. It stops the volume in the cell 'lab'", plan)
        cloud[0].run('standby', 'promote', 'work', '--force', '--yes')
        there = cloud[0].mount('work')
        site.write(f'{there}/new', b'only in cloud')
        self.assertGreater(os.stat(f'{there}/new').st_ino, 1 << 40, 'the old cell may have given this number to another file')

        self.up(*lab)
        until('the old cell has stopped', lambda: self.state(lab).get('role') == 'former')
        self.assertIn('if a replica here has later changes', self.state(lab)['text'])
        self.refused(lab, 'standby rejoin work', "in the cell 'cloud'")
        self.refused(lab, 'volume rescue work --force --yes', "The cell 'cloud' serves")
        self.refused(lab, 'standby delete work --yes', 'the last copy')
        lab[0].run('standby', 'delete', 'work', '--force', '--dry-run')
        kept, = until('its replica is in quarantine', lambda: glob.glob(f'{lab[0].home}/quarantine/*/data/store'))
        self.assertLess(cloud[0].json('standby', 'rejoin', 'work')['received_bytes'], len(bulk) // 20)
        until('the old mount has heard', lambda: 'has moved' in lab[0].mount_status(here).get('trouble', ''))
        lab[0].release_mount(here)
        self.refused(lab, f'umount {here}', 'promoted by force')
        cloud[0].run('volume', 'set', 'work', 'replace=20m')
        cloud[0].run('volume', 'label', 'work', 'tier=gold')
        lab[0].run('standby', 'promote', 'work')
        self.refused(lab, 'standby promote work', "This cell already serves 'work'")
        cloud[0].umount(there)  # it cannot follow, and has lost nothing
        self.assertRegex(lab[0].run('volume', 'show', 'work').stdout, '(?s)replace 20m.*tier=gold.*standby ')
        here = lab[0].mount('work')
        self.assertEqual((sorted(os.listdir(here)), site.read(f'{here}/bulk')), (['bulk', 'new'], bulk))
        self.assertEqual(glob.glob(f'{lab[0].home}/quarantine/*/data/store'), [kept])
        lab[0].run('quarantine', 'mount', kept.split('/')[-3], self.path('old'))
        self.assertEqual(site.read(self.path('old', 'diverged')), b'only in lab')
        lab[0].run('umount', self.path('old'))
        lab[0].run('standby', 'delete', 'work', '--yes')
        until('the standby is gone', lambda: cloud[0].json('standby', 'list', code=None).get('standbys') == [])

    @SOAK
    def test_rescue_beside_the_promoted_cell(self):
        lab, cloud = self.lab, self.cloud
        lab[0].run('standby', 'create', 'work', '--to', self.code(cloud))
        self.kill(*lab)
        cloud[0].run('standby', 'promote', 'work', '--force', '--yes')
        there = cloud[0].mount('work')
        site.write(f'{there}/new', b'only in cloud')
        cloud[0].umount(there)
        self.up(*lab)
        until('the old cell has long since stopped', lambda: (state := self.state(lab)).get('role') == 'former' and state['stalled'])
        for node in lab:
            self.refused([node], 'volume rescue work --force --yes', "The cell 'cloud' serves")

        self.kill(*cloud)
        until('the rescue is accepted', lambda: lab[0].succeeds('volume', 'rescue', 'work', '--force', '--yes'))
        here = lab[0].mount('work')
        site.write(f'{here}/diverged', b'only in lab')
        lab[0].umount(here)
        earlier = set(glob.glob(f'{lab[0].home}/quarantine/*/data/store'))
        self.up(*cloud)
        until('the old cell has stopped again', lambda: self.state(lab).get('role') == 'former')
        kept, = until('its replica is in quarantine', lambda: set(glob.glob(f'{lab[0].home}/quarantine/*/data/store')) - earlier)
        lab[0].run('quarantine', 'mount', kept.split('/')[-3], self.path('old'))
        self.assertEqual(site.read(self.path('old', 'diverged')), b'only in lab')
        lab[0].run('umount', self.path('old'))
        cloud[0].run('standby', 'rejoin', 'work')
        lab[0].run('standby', 'promote', 'work')
        self.assertEqual(os.listdir(lab[0].mount('work')), ['new'])

    @SOAK
    def test_transaction_in_doubt(self):
        """The volume that decides it has too few replicas to commit, and no standby."""
        lab, cloud = self.lab, self.cloud
        lab[0].create('other', 'replicas=2', 'least=2', '--on', 'lab1,lab2')
        lab[0].run('standby', 'create', 'work', '--to', self.code(cloud))
        other, here = lab[0].mount('other'), lab[0].mount('work')
        site.write(f'{here}/file', b'old')
        script = f'echo new >{other}/file; echo new >{here}/file; sync {other}/file {here}/file; kill -STOP {lab[1].pid}'
        with subprocess.Popen([self.program, 'txn', other, here, '--', 'sh', '-c', script], stdin=subprocess.DEVNULL) as txn:
            try:
                until('it is prepared', lambda: re.search(r'transactions_prepared\{.*"work".*\} 1', lab[0].run('metrics').stdout))
                self.await_current(cloud)
            finally:
                self.kill(*lab)
                kill_all(family_of(txn.pid))
        cloud[0].run('standby', 'promote', 'work', '--force', '--yes')
        self.assertEqual(site.read(cloud[0].mount('work') + '/file', timeout=30), b'old')

    @SOAK
    def test_certificate_is_renewed(self):
        def certificates():
            return {text_of(path) for node in self.cloud for path in glob.glob(f'{node.home}/tls/migration-*/client.crt')}
        self.lab[0].run('standby', 'create', 'work', '--to', self.code(self.cloud))
        old, nodes = certificates(), self.lab + self.cloud
        for _ in range(2):  # the second start connects with the new one
            self.kill(*nodes)
            for node in nodes:
                node.env.update(site.shifted_clock('+200d'))
            self.up(*nodes)
            until('both replicas have a new one', lambda: self.state(self.lab).get('heard_replicas') == 2 and not certificates() & old)


if __name__ == '__main__':
    harness.main()
