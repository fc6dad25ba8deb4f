#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""tests/chaos/survival_test.py on Debian's own kernel, which cannot resend FUSE requests, and writes through its page cache."""
import os
import subprocess
import tempfile
import unittest

import guest

BUILD = os.environ.get('PACTFS_BUILD', os.path.join(guest.TOP, 'build'))
# An emulated machine takes seconds to start a process.
OPTIONS = '--kills 10 --pauses 1 --pause 30 --replacements 3 --pace 10 --contract failover=10s'


class Survival(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        try:
            cls.guest = cls.enterClassContext(guest.running(BUILD))
        except guest.NoGuest as why:
            raise unittest.SkipTest(str(why)) from why
        with tempfile.NamedTemporaryFile() as archive:
            subprocess.run(['tar', 'czf', archive.name, '-C', guest.TOP, 'tests/chaos', 'tests/harness'], check=True)
            cls.guest.put(archive.name, '/opt/tests.tgz')
        print(cls.guest.good('cd /opt && tar xf tests.tgz && modprobe fuse && uname -r'), end='')

    def run_case(self):
        print(self.guest.good(f'PACTFS=/usr/local/bin/pactfs /opt/tests/chaos/survival_test.py {OPTIONS} Survival.{self._testMethodName} 2>&1', 1800),
              flush=True)

    test_kills = test_pauses = test_replacements_under_postgresql = run_case


if __name__ == '__main__':
    unittest.main()
