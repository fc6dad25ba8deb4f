#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The successor of a witness is a witness. Advice on fewer replicas works, and each change says what it costs."""
import re

import harness
from harness import site, until


def witnesses(node, volume):
    """None unless the volume is healthy, with just its three replicas."""
    shown = node.json('volume', 'show', volume, code=None)
    if shown.get('health') != 'healthy' or len(shown['replicas']) != 3 or len(shown['view']['members']) != 3:
        return None
    return [row['name'] for row in shown['replicas'] if row['witness']]


class Replacement(site.Case):
    def assert_witness(self, node, volume, name):
        until(f'{name} is the witness of {volume}', lambda: witnesses(node, volume) == [name], 2 * harness.PATIENCE_S)

    def add_node(self, name, count, disk=None):
        node = self.machine(name, disk=disk).join(self.machines[0])
        self.machines[0].wait_for_nodes(count)
        return node

    def test_node_replace(self):
        n1, _, n3 = self.cell(3)
        n1.create('named', '--contract', 'mirror', 'witness=n3')
        n1.create('pinned', '--contract', 'mirror', 'witness=n3', '--on', 'n1,n2,n3')
        where = n1.mount('named')
        site.write(f'{where}/large', bytes(range(256)) * (1 << 20))
        n1.umount(where)
        n4 = self.add_node('n4', 4, disk='400m')  # too small for that file beside its registry member
        self.assertIn('cannot take that role', n1.run('node', 'replace', 'n3', 'n2', '--dry-run', code=1).stderr)
        self.assertIn("would make n4 the witness of 'named'", n1.run('node', 'replace', 'n3', 'n4', '--dry-run').stdout)
        for old, new in (('n3', 'n4'), ('n4', 'n5')):
            if old == 'n3':  # it retires, and the next one dies
                n3.expect_exit()
            else:
                self.add_node(new, 4)
                n4.kill()
            n1.run('node', 'replace', old, new, '--yes')
            for volume in ('named', 'pinned'):
                self.assert_witness(n1, volume, new)
                self.assertIn(f'witness = {new}', n1.json('volume', 'show', volume)['contract'])

    def test_leave_pins_and_automatic_replacement(self):
        n1, *_ = nodes = self.cell(4)
        n1.create('any', '--contract', 'mirror', 'replace=5s', '--on', 'n1,n2,n3')
        old, = until('there is a witness', lambda: witnesses(n1, 'any'))
        copies = [name for name in ('n1', 'n2', 'n3') if name != old]
        n1.run('volume', 'set', 'any', '--on', ','.join([*copies, 'n4']))
        self.assert_witness(n1, 'any', 'n4')

        n1.run('volume', 'set', 'any', '--on', 'any')
        n1.create('named', '--contract', 'mirror', 'witness=n4', '--on', 'n1,n2,n4')
        n1.run('volume', 'set', 'named', '--on', 'any')
        nodes[3].kill()
        self.assert_witness(n1, 'any', old)
        n1.run('leave', 'n4', '--yes')
        self.assert_witness(n1, 'named', 'n3')
        primary = nodes[n1.json('volume', 'show', 'named')['view']['primary'] - 1]
        primary.run('volume', 'set', 'named', 'witness=n3')
        self.assert_witness(n1, 'named', 'n3')

    def test_advice_of_a_refused_leave(self):
        n1, *_ = self.cell(4)
        cases = ((['replicas=4'], 'replicas=3', 'only 1 of 2 failures'),
                 (['replicas=5'], 'replicas=3 min-replicas=2', 'only 1 of 2 failures'),
                 (['replicas=4', 'min-replicas=3'], 'replicas=3', 'no failure'),
                 (['replicas=4', 'min-replicas=4'], 'replicas=3 min-replicas=3', 'delete 1 of its replicas'),
                 (['replicas=4', 'replicate=write-all'], 'replicas=3 min-replicas=3', 'delete 1 of its replicas'),
                 (['--on', 'n2,n3,n4'], '--on any', 'unpin'),
                 (['--contract', 'edge', '--on', 'n2,n3,n4'], '--on any', 'unpin'),
                 (['replicas=4', '--on', 'n3,n4'], 'replicas=3 --on any', 'only 1 of 2 failures'),
                 (['--contract', 'mirror', 'replicas=4'], None, 'Add a node first.'),
                 (['--contract', 'bft'], None, 'Add a node first.'))
        for number, (words, advice, cost) in enumerate(cases):
            with self.subTest(words):
                volume = f'v{number}'
                n1.run('volume', 'create', volume, *words)
                refusal = n1.json('leave', 'n4', '--dry-run', code=1)['error']
                self.assertIn(cost, refusal)
                self.assertEqual(re.findall(rf'pactfs volume set {volume} (.*)', refusal), [advice] if advice else [])
                if advice:
                    n1.run('volume', 'set', volume, *advice.split(), '--yes')
                    n1.run('leave', 'n4', '--dry-run')
            n1.run('volume', 'delete', volume, '--yes')

    def test_unsent_changes_are_not_given_up_silently(self):
        n1, n2, n3, n4 = self.cell(4)
        n1.create('v', '--contract', 'edge', 'failover=1s', '--on', 'n1,n2,n4')
        self.assertNotIn('loses', n1.json('volume', 'set', 'v', '--on', 'n1,n2,n3', '--dry-run'))
        where = n4.mount('v')
        n1.pause()
        n2.pause()
        until('n4 is alone', lambda: n4.state('v').startswith('works with 1 of 3'))
        site.write(f'{where}/only', b'precious')
        n4.umount(where)
        self.kill(n1, n2, n4)
        self.up(n1, n2)
        until('n4 is missed', lambda: (nodes := n1.json('node', 'list'))['current'] and not nodes['nodes'][3]['alive'])

        def refused(*words):
            self.assertIn('n4 has not sent', n1.run(*words, '--dry-run').stderr)
            said = n1.run(*words, code=1).stderr
            self.assertIn('add --yes', said)
            return said
        refused('node', 'replace', 'n4', 'n3')
        refused('volume', 'set', 'v', '--on', 'n1,n2,n3')
        refused('volume', 'set', 'v', 'replicas=2')
        n1.run('volume', 'set', 'v', '--on', 'any')
        said = refused('leave', 'n4')
        self.assertEqual([row['name'] for row in n1.json('volume', 'show', 'v')['replicas']].count('n4'), 1)
        self.assertIn('n4 has not sent', n1.run('node', 'replace', 'n4', 'n3', '--yes').stderr)
        self.assertEqual(n3.json('volume', 'show', 'v')['uuid'], re.search(r'salvage HOME DIR --volume (\w+)', said)[1])

    def test_labels_give_up_no_unreachable_multi_site_replica(self):
        n1, _, _, n4 = self.cell(4)
        for name in 'n1', 'n4':
            n1.run('node', 'set', name, 'site=yes')
        n1.create('v', '--contract', 'edge', 'replicas=2', 'failover=1s', '--on', 'site=yes')
        n1.create('follows', 'replicas=2', '--on', 'site=yes')
        n4.kill()
        until('n4 is missed', lambda: not n1.json('node', 'list')['nodes'][3]['alive'])
        n1.run('node', 'set', 'n2', 'site=yes')
        n1.run('node', 'set', 'n4', 'site-')

        def pins(volume):
            return {row['name'] for row in n1.json('volume', 'show', volume)['on']}
        until('the other volume follows the labels', lambda: pins('follows') == {'n1', 'n2'})
        self.assertIn('n4', pins('v'))
        n4.up()
        until('n4 is given up once it answers', lambda: pins('v') == {'n1', 'n2'})

    def test_a_dead_witness_leaves(self):
        n1, _, n3 = self.cell(3)
        n1.create('v', '--contract', 'mirror', 'witness=n3')
        self.assertIn('is a witness', n1.run('volume', 'move', 'v', 'n3', '--dry-run', code=1).stderr)
        n1.run('volume', 'move', 'v', 'n2', '--dry-run')
        n3.kill()
        until('n3 is missed', lambda: not n1.json('node', 'list')['nodes'][2]['alive'])
        self.assertRegex(n1.run('leave', 'n3', code=1).stderr, 'n3 is not running, so any data that only it has is lost.*add --yes')
        for flags in ['--dry-run'], ['--yes']:
            self.assertIn('the registry survives no failure', n1.run('leave', 'n3', *flags).stderr)
        until('n3 keeps its name', lambda: 'the replica on n3 was removed' in n1.run('volume', 'show', 'v').stdout)

    def test_a_dry_run_sees_that_chunks_have_no_place(self):
        n1, n2, _, n4 = self.cell(4)
        n1.create('v', '--contract', 'large', '--on', 'n1,n3,n4')
        where = n1.mount('v')
        site.write(f'{where}/file', bytes(range(256)) * (1 << 14))
        n1.umount(where)
        n1.run('volume', 'set', 'v', '--on', 'any')

        def causes():
            return [row['cause'] for row in n1.json('leave', n4.name, '--dry-run')['waits']]
        until('n2 could take the chunks', lambda: not causes())
        n2.kill()
        until('no disk is left', lambda: 'chunk-disk' in causes())

    def test_changes_say_what_they_cost(self):
        n1, _ = self.cell(2)
        self.assertIn('n1 is a single point of failure', n1.run('volume', 'create', 'early', 'replicas=2').stdout)
        self.add_node('n3', 3)
        self.assertNotIn('single point', n1.run('volume', 'create', 'v').stdout)
        for change, undo in (('replicas=2', 'replicas=3'), ('min-replicas=3', 'min-replicas=2'), ('--on n1,n2', '--on any')):
            for flags in (['--dry-run'], []):
                self.assertIn('survives no failure', n1.run('volume', 'set', 'v', *change.split(), *flags, '--yes').stdout)
            self.assertNotIn('warning', n1.run('volume', 'set', 'v', *undo.split()).stdout)
        said = n1.run('volume', 'set', 'v', 'replicas=2', 'min-replicas=1', '--yes').stdout
        self.assertIn('remove replicas', said)
        self.assertNotIn('tolerance', said)


if __name__ == '__main__':
    harness.main()
