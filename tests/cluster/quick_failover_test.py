#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The failover of `make test`: one trial of failover_test.py, in which the primary of three real nodes is killed."""
import sys
import unittest

import failover_test
from harness import machines
import trial


class Quick(unittest.TestCase):
    strike = failover_test.Failover.strike
    logs = staticmethod(failover_test.Failover.logs)

    def test_primary_is_killed(self):
        self.strike(trial.faults_under(())[:1])


if __name__ == '__main__':
    reason = machines.why_not()
    if reason:
        print(reason)
        sys.exit(77)
    machines.main(verbosity=2)
