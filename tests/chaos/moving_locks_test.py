#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""On a multi-site volume a mount takes its locks along to another replica when its node stops, unless they are taken there."""
import sys
import unittest

import shell
import two_sides
from holder import Holder

LOCK, UNLOCK = 'fcntl.lockf(fd, fcntl.LOCK_EX)', 'fcntl.lockf(fd, fcntl.LOCK_UN)'
TRY = 'fcntl.lockf(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)'
WRITE = 'os.write(fd, b"x")'


class MovingLocks(unittest.TestCase):
    def test_node_restarts(self):
        with two_sides.running('edge') as cell:
            user, *others = cell.users
            shell.sh(user.mount, 'touch free taken')
            cell.barrier()
            holder, rival = (Holder(self, f'{user.mount}/free') for _ in range(2))
            loser, *winners = (Holder(self, f'{one.mount}/taken') for one in cell.users)
            self.assertEqual([holder(LOCK), holder(WRITE), rival(TRY)], [None, 1, 'EAGAIN'])

            self.assertEqual(user.machine.down(), 0)
            self.assertEqual([holder(WRITE), rival(TRY)], [1, 'EAGAIN'])
            user.machine.up()
            self.assertEqual([holder(WRITE), holder(UNLOCK), rival(LOCK), rival(UNLOCK)], [1, None, None, None])

            # A lock that is granted beside those of all other replicas is at the restarted one.
            self.assertEqual([winner(LOCK) for winner in winners], [None] * len(others))
            cell.expect('the mount uses its own node again', lambda: loser(TRY) is None)
            self.assertEqual(user.machine.down(), 0)
            self.assertEqual([loser(WRITE), *(winner(WRITE) for winner in winners)], ['EIO', 1, 1])
            for program in holder, rival, loser, *winners:
                program.close()


if __name__ == '__main__':
    if two_sides.why_not():
        print(f'skipped: {two_sides.why_not()}')
        sys.exit(77)
    two_sides.mm.main(warnings='ignore')
