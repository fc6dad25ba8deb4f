#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What doctor makes of facts that are written by hand: diagnosis_test.py DOCTOR_TOOL."""
import itertools
import json
import subprocess
import sys
import unittest

TOOL = subprocess.Popen([sys.argv.pop(1)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
NOW, DAY = 1_800_000_000, 86400


class Cell:
    """Sound at first, with the volume v and the registry on n1, n2 and n3."""

    def __init__(self, count=3):
        self.nodes, self.homes, self.status, self.disks = {}, {}, {}, []
        self.scope = None
        for n in range(1, count + 1):
            self.status[n] = {'home': f'/{n}', 'up_seconds': 99, 'registry': {'kind': 'etcd'}, 'wire': {'version': 4},
                              'saved_registry': {'revision': n}}
            self.nodes[n] = {'number': n, 'name': f'n{n}', 'address': f'host{n}:1', 'registry': n <= 3, 'current': True, 'status': self.status[n]}
            self.homes[n] = {'path': f'/{n}', 'role': 'node', 'node': n, 'name': f'n{n}', 'running': True, 'member': n <= 3, 'revision': n,
                             'status': self.status[n], 'replicas': [replica(100)]}
        self.volume = {'name': 'v', 'uuid': 'V', 'contract': 'preset = strong', 'health': 'healthy', 'replicas': [1, 2, 3], 'serves': True}

    def stop(self, number, **home):
        self.nodes[number].pop('status', None)
        self.nodes[number]['current'] = False
        self.homes[number].pop('status', None)
        self.homes[number].update(running=False, **home)

    def lose(self, *numbers):
        for number in numbers:
            self.stop(number, lost=True)

    def lose_registry(self):
        for node in self.nodes.values():
            node['current'] = False

    def strand(self):
        self.volume.update(health='unavailable', serves=False, cause='No replica',
                           rescue={'ok': True, 'node': 3, 'replicas': [{'node': 3, 'last': {'us': NOW * 10**6}}]})

    def copy_home(self, number, us, **more):
        self.homes['copy'] = {'path': '/copy', 'role': 'node', 'node': number, 'name': f'n{number}', 'replicas': [replica(us)], **more}

    def diagnose(self):
        facts = {'now_s': NOW, 'nodes': list(self.nodes.values()), 'homes': [home for home in self.homes.values() if 'lost' not in home],
                 'scope': self.scope, 'disks': self.disks, 'volumes': [self.volume]}
        print(json.dumps(facts), file=TOOL.stdin, flush=True)
        return json.loads(TOOL.stdout.readline())

    def causes(self):
        return [(one['code'], one['subject'], [cause['subject'] for cause in one['causes']]) for one in self.diagnose()['findings']]

    def steps(self):
        """The next step and its alternatives."""
        steps = [self.diagnose()['next']]
        while steps[-1]:
            steps.append(steps[-1].get('otherwise'))
        return steps[:-1]


def replica(us, **more):
    return {'uuid': 'V', 'name': 'v', 'state': 'complete', 'last_us': us, 'contents_us': us, **more}


def wait(**more):
    return {'subject': 'v', 'node': 3, 'text': 'n3 lacks space', 'age_s': 30, **more}


def advice(step):
    return '; '.join(' '.join(command['argv'][1:]) for command in step['commands']) or step['code']


def damage(cell, **more):
    cell.volume.update(health='degraded', evidence=[{'node': 2, 'name': 'n2', 'unrepaired': 1, **more}])


# Each fault, and the advice for it alone.
JOIN = 'invite --home /1; join CODE HOME --listen ADDRESS'
FILES = 'scrub v --home /1; scrub v --files --snapshots --home /1'
QUORUM = {'wanted': 3, 'members': [{'node': n, 'name': f'n{n}', 'state': 'out' if n == 3 else 'works'} for n in (1, 2, 3)]}
FAULTS = [
    (lambda c: c.stop(3), ['up /3']),
    (lambda c: c.stop(3, foreign_address=True), ['up /3 --listen ADDRESS']),
    (lambda c: c.stop(3, busy_port=4701), ['free-port', JOIN]),
    (lambda c: c.stop(3, total=100, available=0), ['free-space', JOIN]),
    (lambda c: c.status[3].update(read_only=True), ['repair-disk', JOIN]),
    (lambda c: c.lose(2), ['start-machine', JOIN]),
    (lambda c: (c.lose(2), c.nodes[2].update(alive=True)), ['wait']),
    (lambda c: (c.lose(1, 2), c.lose_registry()), ['start-machine', 'down /3 --force; up /3 --rescue-registry --yes']),
    (Cell.lose_registry, ['wait', 'down /1 --force; down /2 --force; down /3 --force; up /3 --rescue-registry --yes']),
    (Cell.strand, ['volume rescue v --node n3 --yes --home /1']),
    (lambda c: c.status[2]['registry'].update(space_alarm=True), ['wait']),
    (lambda c: [status['registry'].update(quorum=QUORUM) for status in c.status.values()], ['repair-member']),
    (lambda c: c.status[1].update(unreachable=[2]), ['repair-link']),
    (lambda c: c.volume.update(health='degraded', evidence=[{'stalls': {'count': n, 'ms': 600 * n}} for n in (0, 20, 0)]), ['inspect-disk']),
    (lambda c: c.copy_home(2, 200), ['down /2 --force']),
    (lambda c: c.nodes[2].update(clock_ms=-60_000), ['set-clock']),
    (lambda c: c.status[2].update(clock={'state': 'outvoted', 'skew_ms': 900_000}), ['set-clock']),
    (lambda c: c.status[2].update(waits=[wait(remedy='Make room.', command=['clean', 'v'])]), ['clean v --home /1']),
    (lambda c: c.status[2].update(wire={'version': 3}), ['upgrade']),
    (lambda c: c.status[2].update(certificate={'not_after': NOW + DAY}), ['down /2 --force; up /2']),
    (lambda c: c.status[2].update(disks=[{'path': '/d', 'state': 'ok', 'total': 100, 'available': 1}]), ['free-space']),
    (lambda c: c.status[2].update(disks=[{'path': '/d', 'state': 'ok', 'total': 100, 'available': 90, 'lacks_inodes': True}]), ['free-inodes']),
    (lambda c: c.status[2].update(disks=[{'path': '/d', 'state': 'unavailable'}]), ['repair-disk', 'disk delete /d --home /2']),
    (lambda c: c.disks.append({'path': '/d', 'number': 7, 'node': 9}), ['disk add /d --home /1']),
    (lambda c: damage(c, unrepaired=0, trouble='It cannot start.'), ['repair-replica']),
    (damage, ['scrub v --home /1']),
    (lambda c: damage(c, scrub_failed=True), [FILES]),
    (lambda c: (damage(c, scrub_failed=True), c.volume.update(writes=False)), ['wait']),
    (lambda c: c.volume.update(health='unavailable', chunks={'unreadable': 1}, chunks_held=True), [FILES]),
    (lambda c: c.volume.update(health='unavailable', chunks={'unreadable': 1, 'lost_objects': 1, 's3_failure': 'denied'}), ['repair-store', FILES]),
    (lambda c: c.volume.update(health='degraded', chunks={}, chunks_held=True), ['volume rescue v --release --yes --home /1']),
    (lambda c: c.homes[1].update(quarantine=[{'kind': 'replica', 'id': 'q'}]),
     ['quarantine mount q DIR --home /1', 'quarantine delete q --yes --home /1']),
    (lambda c: c.homes[1].update(quarantine=[{'kind': 'witness', 'id': 'q'}]), ['quarantine acknowledge q --home /1']),
    (lambda c: c.homes.update(client={'path': '/c', 'role': 'client', 'nodes': [{'number': 8}]}), ['node list host3:1 --home /c']),
    (lambda c: c.homes.update(client={'path': '/c', 'role': 'client', 'not_after': NOW - DAY}), ['join-again']),
]


class Diagnosis(unittest.TestCase):
    @classmethod
    def tearDownClass(cls):
        TOOL.communicate()
        assert TOOL.returncode == 0

    def check(self, cell, *expected):
        self.assertEqual(list(map(advice, cell.steps())), list(expected))

    def test_each_fault(self):
        self.assertEqual(Cell().diagnose()['state'], 'healthy')
        for fault, expected in FAULTS:
            with self.subTest(expected):
                fault(cell := Cell())
                self.check(cell, *expected)

    def test_files_are_copied_back_before_the_release(self):
        cell, release = Cell(), 'volume rescue v --release --yes --home /1'
        cell.volume.update(health='degraded', chunks={}, chunks_held=True)
        cell.homes[2].update(quarantine=[{'kind': 'replica', 'id': 'q', 'uuid': 'OTHER'}])
        self.check(cell, release)
        cell.homes[2]['quarantine'][0]['uuid'] = 'V'
        self.check(cell, 'quarantine mount q DIR --home /2', 'quarantine delete q --yes --home /2')
        cell.volume.update(writes=False)
        self.check(cell, release)

    def test_a_node_of_0_6_does_not_say_which_volume_fills_its_disk(self):
        cell = Cell()
        volumes = [{'name': 'v', 'contract': 'preset = strong\nversions = write(7d)', 'live_bytes': 9}, {'name': 'w', 'contract': 'preset = strong', 'live_bytes': 90}]
        cell.status[2].update(disks=[{'path': '/2', 'home': True, 'state': 'ok', 'total': 100, 'available': 1}], disk_use={'versions': 9}, volumes=volumes)
        self.check(cell, 'volume set v versions=none --yes --home /1; clean v --home /1')
        volumes[1].update(contract=volumes[0]['contract'])
        self.check(cell, 'free-space')
        volumes[1].update(contract='preset = strong', snapshot_count=1)
        cell.status[2].update(disk_use={'snapshots': 90})
        self.check(cell, 'snapshot list w --home /1; snapshot delete w NAME --home /1; clean w --home /1')

    def test_a_quarantine_that_fills_a_disk(self):
        cell = Cell()
        cell.status[2].update(disks=[{'path': '/2', 'home': True, 'state': 'ok', 'total': 100, 'available': 1}], disk_use={'quarantine': 90})
        cell.homes[2].update(quarantine=[{'kind': 'chunks', 'id': 'c'}])
        self.check(cell, 'quarantine delete c --yes --home /2')
        cell.homes[1].update(quarantine=[{'kind': 'replica', 'id': 'held'}])
        self.check(cell, 'quarantine mount held DIR --home /1', 'quarantine delete held --yes --home /1')

    def test_a_wait_s_loss_is_confirmed(self):
        (cell := Cell()).status[2].update(waits=[wait(remedy='Purge it.', command=['volume', 'purge', 'v'], loses='v')])
        self.check(cell, 'volume purge v --home /1 --yes')

    def test_each_fragment_needs_a_node(self):
        cell = Cell()
        cell.volume.update(contract='preset = large\ncold = rs(4+2)', health='degraded', chunks={'unplaceable': 1})
        self.check(cell, JOIN)

    def test_pairs_lose_nothing_early_or_silently(self):
        for pair in itertools.combinations(FAULTS, 2):
            cell = Cell(4)
            for fault, _ in pair:
                fault(cell)
            steps = cell.steps()
            if not all('status' in node for node in cell.nodes.values()):
                self.assertIsNone(steps[0]['loses'], steps)
            for step in steps:
                self.assertEqual(bool(step['loses']), any(word in advice(step) for word in ('rescue', 'leave', 'quarantine delete', '--files')), step)

    def test_causes_come_first(self):
        (cell := Cell(4)).lose(2, 3)
        cell.lose_registry()
        cell.nodes[3]['alive'] = True
        cell.status[1].update(unreachable=[3], waits=[wait(remedy='Wait.')])
        cell.status[4].update(certificate={'not_after': NOW + DAY})
        cell.volume.update(health='unavailable')
        self.assertEqual(cell.causes(),
                         [('node-silent', 'n2', []), ('node-silent', 'n3', []), ('registry-down', 'cell', ['n2', 'n3']),
                          ('volume-unavailable', 'v', ['cell', 'n2', 'n3']), ('certificate-ends', 'n4', []), ('waiting', 'v', ['cell', 'n3'])])

    def test_a_wait_is_a_warning_only_if_it_lasts_and_needs_help(self):
        for one, severities in (wait(age_s=9, remedy='Act.'), []), (wait(), ['notice']), (wait(remedy='Act.'), ['warning']):
            cell = Cell()
            for status in cell.status.values():
                status['waits'] = [one]
            self.assertEqual([finding['severity'] for finding in cell.diagnose()['findings']], severities)

    def test_two_nodes_are_told_about_the_registry(self):
        cell = Cell(2)
        cell.status[1]['registry']['quorum'] = {'wanted': 1, 'members': [{'node': 1, 'name': 'n1', 'state': 'works'}]}
        found = cell.diagnose()
        self.assertEqual((found['state'], [one['code'] for one in found['findings']]), ('healthy', ['registry-single']))
        cell.status[1]['registry']['quorum']['members'].append({'node': 2, 'name': 'n2', 'state': 'works'})
        self.assertIn('needs both n1 and n2', cell.diagnose()['findings'][0]['text'])

    def test_a_node_that_answers_is_not_down(self):
        cell = Cell()
        cell.nodes[2].update(current=False, alive=False)
        cell.status[1]['waits'] = [wait(subject='cell', node=2, cause='node-down', text='node n2 is down', remedy='Start n2.')]
        self.assertEqual(cell.causes(), [('registry-unreachable', 'n2', []), ('waiting', 'cell', ['n2'])])
        self.assertNotIn('is down', json.dumps(cell.diagnose()))
        self.check(cell, 'open-registry')

    def test_one_node_blames_the_registry_only_without_most_members(self):
        members = [{'node': n, 'name': f'n{n}', 'state': 'works'} for n in (1, 2, 3)]
        for unreachable, state in ([], 'warning'), ([2], 'critical'):
            cell = Cell(1)
            cell.lose_registry()
            cell.scope = 'one-node'
            cell.status[1].update(running=True, node={'number': 1}, unreachable=unreachable)
            cell.status[1]['registry']['quorum'] = {'wanted': 3, 'members': members}
            self.assertEqual(cell.diagnose()['state'], state)

    def test_a_node_s_work_comes_after_its_cause(self):
        cell = Cell()
        cell.status[2].update(saved_registry={'trouble': 'No space'}, disks=[{'path': '/2', 'state': 'ok', 'total': 100, 'available': 0}])
        self.assertEqual(cell.causes(), [('space-low', 'n2', []), ('registry-unsaved', 'n2', ['n2'])])
        (cell := Cell()).lose(3)
        cell.nodes[2]['leaving'] = True
        cell.status[1]['waits'] = [wait(subject='n2', controller='departure', remedy='Start n3.')]
        self.assertEqual(cell.causes(), [('node-silent', 'n3', []), ('node-leaving', 'n2', ['n3']), ('waiting', 'n2', ['n3'])])

    def test_a_removed_node_is_told_so(self):
        (cell := Cell()).lose(1, 2)
        cell.stop(3, removed=True)
        for number in 1, 2:
            cell.nodes[number]['certificate_refused'] = True
        self.assertEqual(cell.causes(), [('home-removed', '/3', [])])
        self.check(cell, 'salvage /3 DIR --volume V', 'join-again')

    def test_giving_up_a_multi_site_replica_is_confirmed(self):
        (cell := Cell(4)).lose(3)
        cell.volume.update(contract='preset = edge')
        self.check(cell, 'start-machine', 'volume set v --on n1,n2,n4 --yes --home /1')
        self.assertIn('had not sent', cell.steps()[1]['loses'])

    def test_unknown_is_no_fault(self):
        """Each member of a sound cell's status is missing in turn, or has a type of a later release."""
        sound = {'certificate': {'not_after': NOW + 300 * DAY, 'authority_key': True}, 'up_seconds': 99, 'wire': {'version': 4},
                 'disks': [{'path': '/d', 'home': True, 'state': 'ok', 'total': 100, 'available': 90}]}
        for part, value in itertools.product((sound, sound['certificate'], sound['disks'][0]), (None, 'later', -1, [[]])):
            for member in set(part) - {'home'}:
                kept, part[member] = part[member], value
                (cell := Cell()).status[1].update(sound)
                self.assertEqual(cell.diagnose()['findings'], [], (member, value))
                part[member] = kept

    def test_dead_cell(self):
        cell = Cell()
        for number, us in (1, 5), (2, 9), (3, 7):
            cell.stop(number, replicas=[replica(us)])
        self.assertEqual([place['path'] for place in cell.diagnose()['volumes'][0]['newest']], ['/2'])
        self.check(cell, 'up /3; up /1; up /2')
        cell.lose(1, 3)
        cell.homes[2]['read_only'] = True
        self.check(cell, 'repair-disk', 'salvage /2 DIR --volume V')

    def test_registry_of_one_node(self):
        (cell := Cell(1)).lose_registry()
        cell.status[1]['unregistered'] = True
        self.check(cell, 'down /1 --force; up /1 --rescue-registry --yes')
        cell.stop(1, sole_member=True, embedded=True)
        self.check(cell, 'up /1', 'up /1 --rescue-registry --yes')

    def test_member_that_has_not_heard_of_the_others(self):
        cell = Cell()
        for number in cell.nodes:
            cell.stop(number, sole_member=number == 3)
        self.check(cell, 'up /3; up /1; up /2')

    def test_key_holders_are_lost(self):
        install = '-m 600 KEY /4/tls/ca.key'
        for count, without_key, with_key in (5, 'new-cell', JOIN.replace('/1', '/4')), (6, 'leave n1 --yes --home /4', 'leave n1 --yes --home /4'):
            (cell := Cell(count)).lose(1, 2, 3)
            for status in cell.status.values():
                status['certificate'] = {'authority_key': False}
            self.check(cell, 'start-machine', install, without_key)
            cell.copy_home(1, 100, removed=True, authority_key=True)
            self.assertIn('KEY is /copy/tls/ca.key', cell.steps()[1]['text'])
            cell.status[4]['certificate']['authority_key'] = True
            self.check(cell, 'start-machine', with_key)

    def test_moved_rescuer_needs_the_key_first(self):
        (cell := Cell(5)).lose(1, 2, 3)
        cell.lose_registry()
        cell.status[5]['certificate'] = {'authority_key': False, 'former_address': True}
        self.check(cell, 'start-machine', '-m 600 KEY /5/tls/ca.key', 'new-cell')

    def test_rescue_names_its_loss(self):
        (cell := Cell()).strand()
        self.assertIn('after 2027-01-15T08:00:00Z', cell.steps()[0]['loses'])

    def test_copies_of_a_home(self):
        cell = Cell()
        for us, more in (50, {'revision': 99}), (100, {}), (200, {'clone': True}), (200, {'removed': True}):
            cell.copy_home(2, us, **more)
            self.check(cell)
        cell.copy_home(2, 50)
        cell.homes[2]['replicas'] = [replica(100, gaps=[{'after_us': 40, 'before_us': 60}])]
        self.check(cell, 'salvage /copy DIR --volume V')

    def test_replacing_a_node(self):
        (cell := Cell(4)).lose(3)
        self.check(cell, 'start-machine', 'leave n3 --yes --home /1')
        cell.volume.update(on=[{'node': number} for number in (1, 2, 3)], contract='preset = mirror\nwitness = n3')
        self.check(cell, 'start-machine', 'volume set v witness=n4 --on n1,n2,n4 --home /1')
        cell.nodes[4]['joining'] = True
        self.check(cell, 'start-machine', 'wait')

    def test_the_new_witness_is_among_the_pins(self):
        (cell := Cell(5)).lose(3)
        cell.volume.update(on=[{'node': number} for number in (1, 2, 3, 5)], contract='preset = mirror\nwitness = n3')
        self.check(cell, 'start-machine', 'volume set v witness=n4 --on n1,n2,n4,n5 --home /1')

    def test_a_successor_cannot_leave(self):
        (cell := Cell(5)).lose(4)
        cell.volume.update(on=[{'node': number} for number in (1, 2, 3, 4)], on_labels='fast')
        self.check(cell, 'start-machine', 'leave n4 --yes --home /1')
        cell.nodes[3]['leaving'] = True
        self.check(cell, 'start-machine', 'move-replica')


if __name__ == '__main__':
    unittest.main()
