#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What the dashboard says of cells in every trouble: dashboard_test.py STATE_TOOL. The answers of nodes are written by hand."""
import json
import subprocess
import sys
import unittest

TOOL = sys.argv.pop(1)
NOW = 1_800_000_000_000
MINUTE = 60_000


def node(number, name, free=50 << 30, **more):
    return {'number': number, 'name': name, 'answers': True, 'leaving': False, 'registry': True, 'replicas': 1,
            'disks': [{'path': '/home', 'home': True, 'state': 'ok', 'total': 100 << 30, 'available': free}],
            'certificate': {'not_after': NOW // 1000 + 300 * 86400}, **more}


def volume(name='work', parts=('primary', 'backup', 'backup'), text='preset = strong', **more):
    replicas = [{'node': i + 1, 'name': 'abc'[i], 'part': part, 'away_ms': 2 * MINUTE if part == 'away' else 0} for i, part in enumerate(parts)]
    members = [row['node'] for row in replicas if row['part'] in ('primary', 'backup')]
    return {'name': name, 'uuid': name, 'contract': text, 'view': {'number': 5, 'primary': 1, 'members': members}, 'replicas': replicas,
            'serves': True, 'writes': True, 'registry': True, 'spares': 0, 'missing': 0, 'problems': 0, **more}


def overview(nodes=None, volumes=None, **more):
    return {'ok': True, 'at_ms': NOW, 'cell': {'name': 'home'}, 'node': 1, 'registry': {'reachable': True, 'members': [1, 2, 3]}, 'events': [],
            'nodes': nodes or [node(1, 'a'), node(2, 'b'), node(3, 'c')], 'volumes': [volume()] if volumes is None else volumes, **more}


class Dashboard(unittest.TestCase):
    def state(self, *nodes, **about):
        done = subprocess.run([TOOL], input=json.dumps(overview(list(nodes), **about)), stdout=subprocess.PIPE, text=True, check=True)
        return json.loads(done.stdout)

    def check(self, state, level, *titles):
        self.assertEqual([matter['title'] for matter in state['matters']], list(titles))
        self.assertEqual(state['level'], level)
        return json.dumps(state['matters'])

    def test_well(self):
        state = self.state()
        self.check(state, 0)
        self.assertEqual(state['headline'], 'Healthy')
        self.assertEqual(state['volumes'][0]['state'], 'Healthy')
        self.assertRegex(state['survives'], '^The cell survives 1 more node failure ')
        self.assertIn('any 2 may be lost', ' '.join(state['volumes'][0]['promise']))
        self.check(self.state(volumes=[]), 0)

    def test_lost(self):
        """The node is the cause of its volumes' alert. Who took over what counts since it was lost."""
        events = [{'what': 'primary', 'node': 'a', 'was': 'b', 'volume': name, 'at_ms': at}
                  for name, at in (('work', NOW - 2 * MINUTE), ('old', NOW - 50 * MINUTE))]
        parts = ('primary', 'away', 'backup')
        text = self.check(self.state(node(1, 'a'), node(2, 'b', answers=False, gone_ms=NOW - 2 * MINUTE), node(3, 'c'), events=events,
                                     volumes=[volume(parts=parts, spares=1), volume('mail', parts=parts)]),
                          1, 'b does not answer', 'work, mail lack replicas')
        for words in ('a took over: work."', 'catch up automatically', f'"at_ms": {NOW + 8 * MINUTE}', 'pactfs up cell:home', '"consequence": true'):
            self.assertIn(words, text)

    def test_volumes_taken_over(self):
        """Each is named once, and their order does not depend on the order of the failovers."""
        for names in ('work', 'mail', 'work'), ('mail', 'work'):
            events = [{'what': 'primary', 'node': 'a', 'was': 'b', 'volume': name, 'at_ms': NOW} for name in names]
            state = self.state(node(1, 'a'), node(2, 'b', answers=False, gone_ms=NOW), node(3, 'c'), events=events)
            self.assertIn('"a took over: mail, work."', self.check(state, 1, 'b does not answer'))

    def test_other_machines(self):
        """Each command for another machine names its home there, which need not be the default one."""
        state = self.state(node(1, 'a', disks=[{'path': '/my disk', 'state': 'unavailable'}]), node(2, 'b', answers=False),
                           registry={'reachable': False, 'members': [1, 2]}, volumes=[volume(serves=False, writes=False)])
        self.assertEqual([(step['text'].partition(',')[0], step['command']) for matter in state['matters'] for step in matter['steps']],
                         [('On b', 'pactfs up cell:home'), ('On this machine', 'pactfs doctor')])
        state = self.state(node(1, 'a'), node(2, 'b', home='/my home', certificate={'not_after': NOW // 1000}), node(3, 'c'))
        self.assertEqual(state['matters'][0]['steps'], [{'text': 'On b:', 'command': "pactfs down '/my home' --force; pactfs up '/my home'"}])

    def test_two_of_three_are_dead(self):
        """The registry still lists c as alive, because it was lost with c."""
        evidence = [{'state': 'complete', 'unreachable': [3]}, {'state': 'silent'}, {'state': 'silent'}]
        state = self.state(node(1, 'a', unreachable=[3]), node(2, 'b', answers=False), node(3, 'c', answers=False, alive=True),
                           registry={'reachable': False, 'members': [1, 2, 3]},
                           volumes=[volume(parts=('primary', 'away', 'backup'), serves=False, writes=False, registry=False, evidence=evidence)])
        text = self.check(state, 2, 'b, c do not answer', 'The registry is unreachable', 'The volume work does not answer')
        self.assertEqual([matter['consequence'] for matter in state['matters']], [False, True, True])
        self.assertNotRegex(text, '(?i)cannot reach|is running|pactfs (leave|volume|node)')
        self.assertNotIn('survives', state)

    def test_minority(self):
        """The registry's members decide, whatever the node still believes. What it knows of itself stays."""
        far = {'answers': False, 'alive': True, 'unreached': True}
        state = self.state(node(1, 'a', free=1 << 30), node(2, 'b', **far), node(3, 'c', **far), volumes=[volume(sessions=2, live_bytes=9)])
        self.assertNotIn('pactfs up', self.check(state, 3, 'a seems to be partitioned', 'A disk of a is nearly full'))
        row, = state['volumes']
        self.assertEqual(([one['level'] for one in state['nodes']], row['health'], row.keys() & {'mounts', 'used_bytes', 'tolerance'}),
                         ([1, 3, 3], 'unknown', set()))
        self.check(self.state(node(1, 'a'), node(2, 'b', **far), node(3, 'c', answers=False)), 1, 'b, c do not answer')
        self.check(self.state(node(1, 'a'), node(2, 'b', registry=False, **far), node(3, 'c', registry=False, **far)), 1, 'b, c do not answer')

    def test_numbers_come_from_a_replica_that_knows_them(self):
        for about, mounts, used in ({}, 2, 9), ({'serves': False}, None, None), ({'text': 'preset = edge'}, None, 9), ({'text': 'preset = bft'}, None, 9):
            row, = self.state(volumes=[volume(sessions=2, live_bytes=9, **about)])['volumes']
            self.assertEqual((row.get('mounts'), row.get('used_bytes')), (mounts, used), about)

    def test_background_work_waits(self):
        wait = {'controller': 'repair', 'cause': 'nodes', 'subject': 'work', 'text': 'the repair waits', 'age_s': 60, 'remedy': 'Add a node.'}
        self.check(self.state(node(1, 'a', waits=[wait]), node(2, 'b'), node(3, 'c')), 1, 'Background work is waiting (work)')

    def test_waits(self):
        state = self.state(volumes=[volume(parts=('primary', 'away', 'away'), writes=False)])
        text = self.check(state, 2, 'Writes to the volume work wait')
        self.assertIn('changes wait: 1 of 3 replicas', text)
        self.assertNotIn('rescue', text)
        self.assertEqual(state['headline'], 'Unavailable: a volume cannot serve all requests')
        one, two = volume(serves=False, writes=False), volume('mail')
        del two['serves'], two['writes']
        text = self.check(self.state(volumes=[one, two]), 2, 'The volumes work, mail do not answer')
        self.assertIn('pactfs doctor', text)

    def test_repair(self):
        rows = [volume(name, parts=('primary', 'backup', 'joining')) for name in ('work', 'mail')]
        rows[0]['replicas'][2].update(lag_bytes=5 << 20, repair={'left_ms': MINUTE})
        state = self.state(volumes=rows)
        text = self.check(state, 1, 'Replicas of work, mail are catching up')
        self.assertEqual(state['headline'], 'Available; the cell is repairing itself')
        for words in ('5.0 MiB of work are left for c', f'"at_ms": {NOW + MINUTE}'):
            self.assertIn(words, text)

    def test_a_slow_copy_is_no_firewall(self):
        rows = [volume(parts=('primary', 'backup', 'joining'))]
        silent = node(3, 'c', answers=False, alive=True)
        text = self.check(self.state(node(1, 'a'), node(2, 'b'), silent, volumes=rows), 1, 'c is slow', 'A replica of work is catching up')
        self.assertNotRegex(text, 'firewall|pactfs up')
        self.assertIn('firewall', json.dumps(self.state(node(1, 'a', unreachable=[3]), node(2, 'b'), silent, volumes=rows)['matters']))

    def test_a_full_replica_counts_for_nothing(self):
        evidence = [{'state': 'complete', 'disk_available': free} for free in (1 << 30, 0, 1 << 30)]
        row, = self.state(volumes=[volume(evidence=evidence)])['volumes']
        self.assertEqual((row['health'], row['tolerance']['failures'], sorted(row['tolerance']['needs'])), ('degraded', 0, [1, 3]))
        self.assertIn('disk of b has no free space', row['state'])
        for last, health in ('backup', 'degraded'), ('away', 'unavailable'):
            row, = self.state(volumes=[volume(parts=('primary', 'backup', last), no_space=[{'node': 2, 'name': 'b'}])])['volumes']
            self.assertEqual(row['health'], health)

    def test_move(self):
        move = {'from': 'a', 'to': 'd', 'phase': 'copying', 'bytes': 1 << 20, 'total_bytes': 4 << 20, 'left_ms': 2500}
        state = self.state(volumes=[volume(move=move)])
        text = self.check(state, 1, 'work is moving')
        self.assertEqual(state['volumes'][0]['state'], 'Moving to d')
        for words in ('from a to d', '1.0 MiB of 4.0 MiB, 3 s left', 'pactfs volume move --cancel work'):
            self.assertIn(words, text)

    def test_nodes(self):
        text = self.check(self.state(node(1, 'a', free=1 << 30), node(2, 'b', certificate={'not_after': NOW // 1000 + 86400}),
                                     node(3, 'c', leaving=True), node(4, 'd', load={'calls': 9, 'took_us': 900_000, 'waits_for': 'a disk'})), 1,
                          'A disk of a is nearly full', 'The certificate of b was not renewed', 'c is leaving the cell', 'd is slow')
        self.assertIn('latency is 900 ms, most of it waiting for a disk', text)

    def test_full_disk_names_its_volumes(self):
        state = self.state(node(1, 'a'), node(2, 'b'), node(3, 'c', free=1 << 30),
                           volumes=[volume(), volume('elsewhere', parts=('primary', 'backup'))])
        [steps] = [matter['steps'] for matter in state['matters'] if 'nearly full' in matter['title']]
        self.assertEqual([step['command'].split()[-1] for step in steps], ['work'])

    def test_volumes(self):
        """Many of the same kind are one matter; the worst comes first."""
        rows = [volume(f'v{i}', missing=1, parts=('primary', 'backup')) for i in range(6)]
        rows += [volume('hurt', problems=3), volume('odd', evidence=[{}, {'name': 'b', 'state': 'failed', 'trouble': 'Its disk is gone.'}]),
                 volume('full', full=True)]
        text = self.check(self.state(volumes=rows), 2, 'There is no space left for full', 'Too few nodes for all replicas of v0, v1, v2, v3 and 2 more',
                          'Damaged data was found in hurt', 'odd has a bad replica', 'A replica of odd is not running')
        for words in ('Its disk is gone.', 'pactfs clean full', 'pactfs scrub', '1 node is missing'):
            self.assertIn(words, text)

    def test_evidence(self):
        """The primary sees nothing wrong, and each replica's own statement decides."""
        for statement, health, words in (({}, 'healthy', 'Healthy'), ({'state': 'silent'}, 'unknown', 'c does not answer'),
                                         ({'state': 'closed'}, 'unknown', 'not open'), ({'state': 'incomplete'}, 'degraded', 'on c catches up'),
                                         ({'state': 'failed'}, 'degraded', 'on c has failed'), ({'unrepaired': 2}, 'degraded', 'scrub work'),
                                         ({'state': 'read-only'}, 'degraded', 'refuses writes')):
            evidence = [{'name': name, 'member': True, 'state': 'complete', 'unrepaired': 0} for name in 'abc']
            evidence[2].update(statement)
            state = self.state(volumes=[volume(evidence=evidence, problems=7)])
            self.assertEqual((state['volumes'][0]['health'], state['level']), (health, health != 'healthy'))
            self.assertIn(words, state['volumes'][0]['state'])
        state = self.state(volumes=[volume(text='preset = strong\ndata = chunks', chunks={'counted': False})])
        self.assertEqual(state['volumes'][0]['health'], 'unknown')

    def test_limits_of_tolerance(self):
        lagging = volume('mirror', text='preset = mirror', votes={'all': 3, 'there': 3, 'read': 2, 'write': 2, 'copies': 2})
        lagging['replicas'][1]['commit_lag_ms'] = 9000
        lagging['replicas'][2]['witness'] = True
        slow = volume(evidence=[{'state': 'complete', 'stalls': {'count': count, 'ms': 600 * count}} for count in (0, 20, 0)])
        quorum = {'wanted': 3, 'members': [{'node': i + 1, 'name': 'abc'[i], 'state': state} for i, state in enumerate(('works', 'works', 'out'))]}
        state = self.state(node(1, 'a', unreachable=[2]), node(2, 'b'), node(3, 'c'), volumes=[lagging, slow],
                           registry={'reachable': True, 'quorum': quorum})
        text = self.check(state, 1, 'a cannot reach a running node', 'A member of the registry does not take part', 'A replica lags in mirror',
                          'A slow disk holds back work')
        self.assertIn('the disk of b is slow', text)
        self.assertEqual([row['tolerance']['failures'] for row in state['volumes']], [0, 1])

    def test_size_is_reached_while_a_node_is_down(self):
        full = volume(parts=('primary', 'backup', 'away'), size_reached=True, volume_use={'files': 1 << 20, 'open_deleted_files': 9 << 20})
        state = self.state(node(1, 'a'), node(2, 'b'), node(3, 'c', answers=False), volumes=[full])
        self.assertIn('held by deleted files that are still open (9.0 MiB), files (1.0 MiB)',
                      self.check(state, 1, 'c does not answer', 'There is no space left for work'))

    def test_registry(self):
        text = self.check(self.state(registry={'reachable': False, 'members': [1, 2, 3]}), 1, 'The registry is unreachable')
        self.assertIn('most members of the registry run', text)
        self.assertNotIn('--rescue-registry', text)

    def test_no_tolerance_without_the_registry(self):
        """In the first seconds of the outage, the volume's report still counts all members."""
        quorum = {'wanted': 3, 'members': [{'node': i + 1, 'name': name, 'state': 'works'} for i, name in enumerate('abc')]}
        state = self.state(registry={'reachable': False, 'members': [1, 2, 3]}, volumes=[volume(registry_quorum=quorum)])
        self.assertEqual(state['headline'], 'Available, but the cell cannot fail over')
        self.assertIn('survives no further failure', state['survives'])
        self.assertEqual(state['volumes'][0]['tolerance']['failures'], 0)

    def test_own_node_is_stopped(self):
        for alive in True, False:
            state = self.state(node(1, 'a'), node(2, 'b', answers=False, alive=alive, stopped_home='/my home'), node(3, 'c'))
            self.assertNotRegex(self.check(state, 1, 'b does not answer'), 'Switch on|firewall')
            self.assertEqual(state['matters'][0]['steps'], [{'text': 'On this machine, to start it:', 'command': "pactfs up '/my home'"}])

    def test_full_volume_can_be_cleaned_or_enlarged(self):
        state = self.state(volumes=[volume(text='preset = strong\nsize = 64M', size_reached=True, volume_use={'files': 64 << 20})])
        self.assertEqual([step['command'] for step in state['matters'][0]['steps']], ['pactfs clean work', 'pactfs volume set work size=128M', 'pactfs doctor'])

    def test_strange(self):
        """Of a newer version, or refused."""
        state = self.state(volumes=[volume(text='preset = future')])
        self.assertEqual(state['volumes'][0]['state'], 'Its contract is not understood')
        done = subprocess.run([TOOL], input='{"ok": false, "error": "No."}', stdout=subprocess.PIPE, text=True, check=True)
        self.assertEqual(json.loads(done.stdout), {'ok': False, 'error': 'No.'})


if __name__ == '__main__':
    unittest.main(verbosity=2)
