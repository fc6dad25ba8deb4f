#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Bad sectors in the logs and indexes of nodes cost only what no replica has any more."""
import glob
import os

import harness
import sectors
from harness import site, until
from harness.processes import run

NAMES = [f'file-{number}' for number in range(10)]


class BadSectors(site.Case):
    def fill(self, node, *contract):
        node.create('v', *contract)
        where = node.mount('v')
        sectors.write_files(where, NAMES)
        node.umount(where)

    def test_the_only_replica_keeps_its_snapshots_with_a_new_index(self):
        node, = self.cell(1)
        node.run('volume', 'create', 'v', 'replicas=2', 'least=1')
        where = node.mount('v')
        site.write(f'{where}/file', b'old')
        os.mkdir(f'{where}/.snapshots/before')
        site.write(f'{where}/file', b'new')
        node.umount(where)
        node.down()
        indexes = glob.glob(f'{node.home}/volumes/*/store/index*')
        self.assertTrue(indexes)
        run('rm', '-r', *indexes)
        node.up()
        until('it serves', lambda: node.json('volume', 'show', 'v', code=None).get('serves'))
        self.assertEqual(site.read(f'{node.mount("v")}/.snapshots/before/file'), b'old')

    def test_two_replicas_repair_each_other(self):
        n1, n2 = nodes = self.cell(2)
        self.fill(n1, 'replicas=2', 'least=2')
        self.kill(*nodes)
        for number, node in enumerate(nodes):
            sectors.spoil_record(node, NAMES[2 + 2 * number])
            sectors.spoil_page(node, NAMES[0], number)
        self.up(*nodes)
        until('a record is fetched', lambda: 'records came from another replica' in n1.log() + n2.log())
        where = n1.mount('v')
        site.write(f'{where}/needs-both', b'data')
        until('scrubs have repaired everything', lambda: n1.succeeds('scrub', 'v'))
        n1.wait_healthy('v')
        self.assertEqual(sectors.differing(where, NAMES), [])
        self.assertTrue(all(sectors.places(node, NAMES[0], number) for number, node in enumerate(nodes)))

    def test_a_record_that_both_have_lost_is_skipped_only_on_request(self):
        n1, _ = nodes = self.cell(2)
        self.fill(n1, 'replicas=2', 'least=2')
        self.kill(*nodes)
        for node in nodes:
            sectors.spoil_record(node, NAMES[0])
        self.up(*nodes)
        until('both refuse', lambda: all('pactfs up --rebuild-index' in node.log() for node in nodes))
        self.assertIn('stop it first', n1.up('--rebuild-index', code=1).stderr)
        self.down(*nodes)
        site.together(lambda node: node.up('--rebuild-index', '--yes'), nodes)
        until('one says what it skipped', lambda: any('damaged records were skipped' in node.log() for node in nodes))
        where = n1.mount('v')
        site.write(f'{where}/needs-both', b'data')
        self.assertEqual(sectors.differing(where, NAMES[1:]), [])

    def test_the_last_replica_is_copied_around_a_bad_sector(self):
        n1, n2 = self.cell(2)
        self.fill(n1, 'replicas=2', 'least=2')
        n2.down()
        os.rename(f'{n2.home}/volumes', self.path('lost'))
        sectors.spoil_page(n1, NAMES[0], 1)
        n2.up()
        until('the copy has ended', lambda: 'without them' in n1.log() and sectors.places(n2, NAMES[0], 2))
        where = n2.mount('v')
        site.write(f'{where}/needs-both', b'data')
        self.assertRaisesRegex(OSError, 'Input/output', site.read, f'{where}/{NAMES[0]}')
        self.assertEqual(sectors.differing(where, NAMES[1:]), [])
        self.assertTrue(all(sectors.places(n2, name, 1) for name in NAMES[1:]))
        self.assertIn('already unreadable', n1.run('scrub', 'v', code=4).stdout)

    def test_indexes_are_rebuilt_while_the_nodes_run(self):
        n1, _ = nodes = self.cell(2)
        self.fill(n1, 'replicas=2', 'least=2')
        self.down(*nodes)
        site.together(lambda node: node.up('--rebuild-index', '--yes'), nodes)
        until('both have rebuilt', lambda: all('is rebuilt from the log' in node.log() for node in nodes))
        n1.wait_healthy('v')
        where = n1.mount('v')
        for node in nodes:  # whichever of them answers
            (index,) = glob.glob(f'{node.home}/volumes/*/store/index/data.mdb')
            sectors.overwrite(index, 2 * sectors.PAGE, sectors.page('noise') * 100)
        self.assertEqual(sectors.differing(where, NAMES), [])
        sectors.write_files(where, ['later'])
        self.assertTrue(any('the index is damaged' in node.log() for node in nodes))
        until('a scrub finds nothing', lambda: n1.succeeds('scrub', 'v'))


if __name__ == '__main__':
    harness.main()
