#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A node's home is cloned: only one of the two goes on, and the writes that the clone acknowledged stay."""
import glob
import os
import re
import signal

import harness
from harness import site, until
from harness.processes import run, signal_all, text_of


class Clones(site.Case):
    def copy_of(self, node):
        """Leaves the node paused."""
        clone = self.machine('clone', host='127.0.0.2')
        node.pause()
        run('cp', '-a', node.home, clone.home)
        return clone

    def wait_named(self, node, name, address):
        until(f'{node} names the clone', lambda: f"clone of node '{name}' at {address}" in node.run('status', code=None).stdout)

    def wait_listed(self, node, address):
        until(f'{node} lists {address}', lambda: any(row['address'] == address and row['alive'] for row in node.json('node', 'list')['nodes']))

    def test_refused_at_start(self):
        n1, n2 = self.cell(2)
        until('n1 has stored its peer', lambda: n2.address in text_of(f'{n1.home}/cell.json'))
        clone = self.copy_of(n1)
        n1.resume()
        for words, address in ((), n1.address), (('--listen', clone.address), clone.address):
            self.assertIn(f"node 'n1' is running already, at {n1.address}", clone.up(*words, code=1).stderr)
            self.wait_named(n2, 'n1', address)

        # Without the original, a service manager still cannot start it, but a person can.
        # The registry then goes back by some changes, which the other node has to notice.
        for _ in range(5):
            until('the registry takes a change', lambda: n1.succeeds('invite'))
        n1.down()
        self.assertIn('is a clone', clone.run('serve', clone.home, code=1).stderr)
        n2.pause()
        clone.up()
        self.wait_listed(clone, clone.address)
        for _ in range(8):
            until('the registry takes a change', lambda: clone.succeeds('invite'))
        n2.resume()
        self.wait_listed(n2, clone.address)
        until('n2 has the restored registry', lambda: clone.address in text_of(f'{n2.home}/registry.saved'))

    def test_stopped_when_the_original_returns(self):
        n1, n2, n3 = self.cell(3)
        n1.create('v')
        where = n1.mount('v')
        clone = self.copy_of(n3)
        clone.up('--listen', clone.address)
        clone.expect_exit()
        self.wait_listed(n1, clone.address)
        site.write(f'{where}/file', b'synced')
        n3.resume()
        until('the clone stops', lambda: not clone.is_running())
        self.assertIn('is a clone', clone.log())
        self.wait_named(n2, 'n3', clone.address)
        self.wait_listed(n1, n3.address)
        n1.wait_healthy('v')
        self.assertEqual(site.read(n3.mount('v') + '/file'), b'synced')

    def whole_registry(self):
        """Three nodes, of which one may be paused."""
        nodes = self.cell(3)
        until('etcd has three members', lambda: all(row['registry'] for row in nodes[0].json('node', 'list')['nodes']))
        return nodes

    def test_the_original_member_works_again_after_its_clone(self):
        n1, n2, n3 = self.whole_registry()
        clone = self.copy_of(n3)
        clone.up('--listen', clone.address)

        def lists(host):
            urls = re.findall(r'https://([\d.]+):', text_of(f'{n1.home}/cell.json'))
            return sorted(urls) == ['127.0.0.1', '127.0.0.1', host]
        until("etcd lists the clone's address", lambda: lists('127.0.0.2'))
        self.kill(clone, n1, n2)  # the old leader expects the clone's log, and would make the original's etcd exit
        self.up(n1, n2)
        until('the registry takes a change', lambda: n1.succeeds('invite'))
        n3.resume()
        until("etcd lists the original's address", lambda: lists('127.0.0.1'))
        n1.create('v')

    def let_clone_write(self, node, other):
        """A clone of the node acknowledges a file of volume v. Leaves the node paused."""
        clone = self.copy_of(node)
        clone.up('--listen', clone.address)
        self.wait_listed(other, clone.address)
        in_view = rf'volume v: view \d+ {{.*{node.name[1:]}.*}}'
        until('the clone is a member', lambda: re.search(in_view, clone.log().rpartition(f'listens at {clone.address}')[2]))
        where = other.mount('v')
        site.write(f'{where}/file', b'synced')
        other.umount(where)
        return clone

    def resume_alone(self, node):
        self.expect_waiting(node, node.resume)

    def expect_waiting(self, node, begin):
        """Returns when the node has decided not to form a view of its own."""
        before = len(node.log())
        begin()
        decision = until('the original decides', lambda: re.search('primary in view.*|waiting for another member', node.log()[before:]))
        self.assertEqual(decision[0], 'waiting for another member')

    def advice(self, node, name):
        """The doctor's step for a volume that waits for the clone of node `name`."""
        until('the cause is named', lambda: f'{name} may lack changes that its clone' in node.run('volume', 'show', 'v', code=None).stdout)

        def use_clone():
            step = node.json('doctor', code=None)['next']
            while step and step['code'] != 'use-clone':  # it first advises to bring back the nodes that are away
                step = step.get('otherwise')
            return step
        return until('the doctor has stopped waiting for nodes', use_clone)

    def original_cannot_reach_the_members(self, is_primary, *contract):
        nodes = self.whole_registry()
        nodes[0].create('v', *contract)
        primary = nodes[nodes[0].json('volume', 'show', 'v')['view']['primary'] - 1]
        original = next(node for node in reversed(nodes) if (node is primary) == is_primary)
        others = [node for node in nodes if node is not original]
        clone = self.let_clone_write(original, others[0])
        signal_all([node.pid for node in others], signal.SIGSTOP)  # their etcd members go on
        clone.kill()
        self.resume_alone(original)
        for node in others:
            node.resume()
        original.wait_healthy('v')
        self.assertEqual(site.read(original.mount('v') + '/file'), b'synced')

        until('the original has caught up', lambda: 'no longer waits for its clone' in original.log())
        before = len(original.log())
        signal_all([node.pid for node in others], signal.SIGSTOP)
        until('the original is alone', lambda: re.search(r'view \d+ \{\*\d\}', original.log()[before:]))

    def test_cloned_backup_does_not_take_over(self):
        self.original_cannot_reach_the_members(False)

    def test_cloned_primary_does_not_take_over(self):
        self.original_cannot_reach_the_members(True, 'durable=on-fsync')

    def test_original_does_not_serve_in_the_view_of_its_clone(self):
        n1, n2, _ = self.whole_registry()
        n1.create('v', '--on', 'n1,n2,n3')
        clone = self.let_clone_write(n1, n2)
        n2.run('volume', 'move', 'v', 'n1', '--yes')
        clone.kill()
        n1.resume()
        self.wait_listed(n2, n1.address)
        n1.wait_healthy('v')
        self.assertEqual(site.read(n2.mount('v') + '/file'), b'synced')

    def strand_voter(self):
        """Only the clone of n1 has `file`, and only the witness n3 knows of it."""
        n1, n2, n3 = self.whole_registry()
        n1.create('v', '--contract', 'mirror', 'witness=n3')
        where = n3.mount('v')
        clone = self.copy_of(n1)
        clone.up('--listen', clone.address)
        self.wait_listed(n3, clone.address)
        n3.wait_healthy('v')
        n2.down()
        site.write(f'{where}/file', b'synced')
        n3.umount(where)
        clone.kill()
        n2.up()
        self.resume_alone(n1)
        n1.down()
        self.expect_waiting(n1, n1.up)
        self.advice(n3, 'n1')
        return n1, n3, clone

    def test_rescue_lets_the_original_vote(self):
        n1, n3, _ = self.strand_voter()
        n3.run('volume', 'rescue', 'v', '--node', 'n1', '--yes')
        n3.wait_healthy('v')
        self.assertEqual(os.listdir(n3.mount('v')), [])

    def test_original_does_not_vote(self):
        n1, _, clone = self.strand_voter()
        n1.down()
        clone.up()
        self.assertEqual(site.read(clone.mount('v') + '/file'), b'synced')

    def test_original_votes_when_it_has_caught_up(self):
        n1, n2, n3 = self.whole_registry()
        n1.create('v', '--contract', 'mirror', 'witness=n3')
        clone = self.let_clone_write(n1, n3)
        clone.kill()
        n1.resume()
        until('the original has caught up', lambda: 'no longer waits for its clone' in n1.log())
        n1.wait_healthy('v')
        where = n3.mount('v')
        n2.down()
        self.assertEqual(site.read(f'{where}/file'), b'synced')

    def test_rescue_keeps_what_another_replica_has(self):
        n1, n2, n3 = self.whole_registry()
        n1.create('v', 'replicas=2', '--on', 'n2,n3')
        clone = self.let_clone_write(n3, n1)
        signal_all([n2.pid], signal.SIGSTOP)  # if its etcd member lagged, the original's could take the registry back
        until('the clone is alone', lambda: n1.json('volume', 'show', 'v', code=None)['view']['members'] == [3])
        clone.kill()
        n2.resume()
        self.resume_alone(n3)
        self.assertEqual(self.advice(n1, 'n3')['otherwise']['code'], 'rescue-volume')
        n1.run('volume', 'rescue', 'v', '--yes')
        n3.wait_healthy('v')
        self.assertEqual(site.read(n3.mount('v') + '/file'), b'synced')

    def strand_only_member(self):
        """Only n3 has the file `before`, and only its clone has `file`. Leaves n2 paused, and n3 waiting after a restart."""
        n1, n2, n3 = self.whole_registry()
        n1.create('v', 'replicas=2', '--on', 'n2,n3')
        signal_all([n2.pid], signal.SIGSTOP)
        until('n3 is alone', lambda: n1.json('volume', 'show', 'v', code=None)['view']['members'] == [3])
        site.write(f'{(where := n1.mount("v"))}/before', b'synced')
        n1.umount(where)
        clone = self.let_clone_write(n3, n1)
        clone.kill()
        self.resume_alone(n3)
        n3.kill()
        self.expect_waiting(n3, n3.up)
        return n1, n2, n3, clone

    def test_rescue_gives_up_only_the_writes_of_the_clone(self):
        n1, n2, n3, _ = self.strand_only_member()
        n2.resume()
        until('n2 answers', lambda: 'whole' in n1.run('volume', 'rescue', 'v', '--dry-run', code=None).stdout)
        self.assertEqual(self.advice(n1, 'n3')['otherwise']['code'], 'rescue-volume')
        self.assertNotIn('command volume-rescue', n1.log())
        self.assertIn("only on n3's clone", n1.run('volume', 'rescue', 'v', '--yes').stdout)
        n1.wait_healthy('v')
        self.assertEqual(os.listdir(n1.mount('v')), ['before'])
        self.assertEqual(glob.glob(f'{n3.home}/volumes/*/fenced'), [])

    def test_only_member_waits_for_a_person(self):
        n1, n2, n3, clone = self.strand_only_member()
        self.assertEqual(self.advice(n1, 'n3')['otherwise']['code'], 'rescue-volume')
        n3.down()
        clone.up()
        n2.resume()
        clone.wait_healthy('v')
        self.assertEqual(site.read(clone.mount('v') + '/file'), b'synced')


if __name__ == '__main__':
    harness.main()
