#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The two cells of a standby after new addresses, a deletion, or a restore from images."""
import glob
import os
import shutil

import harness
from harness import advice, site
from harness.processes import free_port, run, until
from standby_test import Sites


class Contact(Sites):
    def setUp(self):
        super().setUp()
        self.lab, self.cloud = site.together(self.new_site, ['lab', 'cloud'])
        self.lab[0].create('work', 'replicas=2', 'failover=1s')
        self.lab[0].run('standby', 'create', 'work', '--to', self.code(self.cloud))

    def up_elsewhere(self, nodes):
        for node in nodes:
            node.address = f'127.0.0.1:{free_port()}'
        site.together(lambda node: node.up('--listen', node.address), nodes)
        nodes[1].run('node', 'list', nodes[0].address, code=None)
        nodes[0].wait_for_nodes(2)

    def put(self, nodes, name):
        until('the volume takes writes', lambda: nodes[0].json('volume', 'show', 'work', code=None).get('writes'))
        mount = nodes[0].mount('work')
        site.write(f'{mount}/{name}', name.encode())
        nodes[0].umount(mount)

    def findings(self, nodes):
        return [one['code'] for one in nodes[0].json('doctor', code=None)['findings']]

    def quarantined(self, nodes):
        return glob.glob(f'{nodes[0].home}/quarantine/*/data/store')

    def take_images(self, nodes):
        self.down(*reversed(nodes))
        for node in nodes:
            run('cp', '-a', node.home, f'{node.home}.image')
        self.up(*nodes)
        for node in nodes:
            node.wait_for_nodes(2)

    def restore_images(self, nodes):
        self.kill(*nodes)
        for node in nodes:
            shutil.rmtree(node.home)
            os.rename(f'{node.home}.image', node.home)

    def test_both_cells_get_other_addresses(self):
        """One after the other. The old cell can stop only by calling an address that it has learned since the standby began."""
        lab, cloud = self.lab, self.cloud
        self.kill(*cloud)
        self.up_elsewhere(cloud)
        until('the source has the new addresses', lambda: any(f"the cell 'cloud' is now at {cloud[0].address}" in node.log() for node in lab))
        self.kill(*lab)
        cloud[0].run('standby', 'promote', 'work', '--force', '--yes')
        self.put(cloud, 'new')
        self.up_elsewhere(lab)
        until('the old cell has stopped', lambda: self.state(lab).get('role') == 'former')
        until('the promoted cell knows that', lambda: 'has stopped' in self.state(cloud)['text'])
        until('the old cell has rejoined', lambda: cloud[0].succeeds('standby', 'rejoin', 'work'))
        lab[0].run('standby', 'promote', 'work')
        self.assertEqual(os.listdir(lab[0].mount('work')), ['new'])

    def test_deleted_standby_was_promoted(self):
        lab, cloud = self.lab, self.cloud
        self.assertEqual(lab[0].run('standby', 'delete', 'work', '--dry-run').stderr, '')
        self.kill(*lab)
        cloud[0].run('standby', 'promote', 'work', '--force', '--yes')
        self.kill(*cloud)
        self.up_elsewhere(lab)
        lab[0].wait_healthy('work')
        self.assertRegex(lab[0].run('standby', 'delete', 'work', '--yes', code=1).stderr, '(?s)may have been promoted.*--force')
        self.assertIn('both cells will serve', lab[0].run('standby', 'delete', 'work', '--yes', '--force').stderr)
        self.up(*cloud)
        for nodes, other in (lab, 'cloud'), (cloud, 'lab'):
            until('the cell reports the split', lambda: self.state(nodes).get('split') == other)
            self.assertIn('standby-split', self.findings(nodes))
            until('doctor advises to end it', lambda: nodes[0].json('doctor', code=None)['next']['code'] == 'end-split')
        self.assertIn('serves', cloud[0].run('standby', 'rejoin', 'work', code=1).stderr)
        self.assertIn('add --force', lab[0].run('standby', 'delete', 'work', '--yes', code=1).stderr)
        lab[0].run('standby', 'delete', 'work', '--yes', '--force', '--dry-run')
        with advice.ends(lab[0], 'standby-split') as doctor:
            doctor.advises('end-split', 'delete the first')
            cloud[0].run('volume', 'delete', 'work', '--yes')
        until('the split is over', lambda: lab[0].json('standby', 'list')['standbys'] == [])
        self.put(lab, 'still here')

    def test_source_is_restored_from_images(self):
        """Its view numbers and its lapse repeat, so only timelines show that the standby has the last copy of a file."""
        lab, cloud = self.lab, self.cloud
        self.put(lab, 'old')
        self.take_images(lab)
        self.put(lab, 'lost')
        self.await_current(lab)
        self.assertEqual(self.quarantined(cloud), [])
        self.restore_images(lab)
        self.up(*lab)
        self.put(lab, 'new')
        self.await_current(lab)
        cloud[0].run('standby', 'promote', 'work')
        self.assertEqual(sorted(os.listdir(cloud[0].mount('work'))), ['new', 'old'])
        kept, = self.quarantined(cloud)
        cloud[0].run('quarantine', 'mount', kept.split('/')[-3], self.path('kept'))
        self.assertEqual(site.read(self.path('kept', 'lost')), b'lost')
        cloud[0].run('umount', self.path('kept'))

    def assert_stops(self, nodes, keeps):
        until('the restored cell has stopped', lambda: self.state(nodes).get('role') == 'former')
        until('doctor shows the quarantine', lambda: 'replica-in-quarantine' in self.findings(nodes) and self.quarantined(nodes))
        self.assertIn('this cell has gone back to an earlier state', nodes[0].log())
        kept, = self.quarantined(nodes)
        nodes[0].run('quarantine', 'mount', kept.split('/')[-3], self.path('kept'))
        self.assertEqual(os.listdir(self.path('kept')), keeps)
        nodes[0].run('umount', self.path('kept'))

    def assert_fails_back(self, serving, restored, names):
        self.assertNotIn('unchanged', serving[0].json('standby', 'rejoin', 'work'))
        for nodes in serving, restored:
            self.assertIn('nothing was changed', nodes[0].run('standby', 'rejoin', 'work').stdout)
        restored[0].run('standby', 'promote', 'work')
        self.assertEqual(sorted(os.listdir(restored[0].mount('work'))), names)

    def check_old_cell_is_restored(self, *promoted):
        """The promoted cell has other addresses by then, so only its calls can stop the old one."""
        lab, cloud = self.lab, self.cloud
        self.take_images(lab)
        self.await_current(lab)
        for nodes in promoted:
            nodes[0].run('standby', 'promote', 'work')
        self.put(cloud, 'new')
        self.kill(*cloud)
        self.restore_images(lab)
        self.up(*lab)
        self.put(lab, 'forked')
        self.up_elsewhere(cloud)
        self.assert_stops(lab, keeps=['forked'])
        self.assert_fails_back(cloud, lab, ['new'])

    def test_old_cell_is_restored_to_before_a_promotion(self):
        self.check_old_cell_is_restored(self.cloud)

    def test_old_cell_is_restored_to_before_three_promotions(self):
        self.check_old_cell_is_restored(self.cloud, self.lab, self.cloud)

    def test_promoted_cell_is_restored_to_before_its_promotion(self):
        """Its image has the very state that was handed over, and the old cell has the only copy of a later file."""
        lab, cloud = self.lab, self.cloud
        self.put(lab, 'old')
        self.await_current(lab)
        self.take_images(cloud)
        cloud[0].run('standby', 'promote', 'work')
        self.put(cloud, 'new')
        self.await_current(cloud)
        self.restore_images(cloud)
        self.up(*cloud)
        until('the restored cell knows it', lambda: self.state(cloud).get('outdated'))
        self.assertEqual(self.state(cloud)['role'], 'standby')
        self.down(cloud[1])  # a lesser obstacle, which must not hide the cause
        cloud[0].wait_for_nodes(1)
        for command in 'rejoin', 'promote':
            self.assertIn('`standby promote work --force` there', cloud[0].run('standby', command, 'work', code=1).stderr)
        self.up(cloud[1])
        cloud[0].wait_for_nodes(2)
        lab[0].run('standby', 'promote', 'work', '--force', '--yes')
        self.assert_stops(cloud, keeps=['old'])
        self.assert_fails_back(lab, cloud, ['new', 'old'])


if __name__ == '__main__':
    harness.main()
