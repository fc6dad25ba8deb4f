#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The sandbox keeps the host's settings out of reach, and leaves nothing behind when its caller is killed."""
import glob
import os
import pathlib
import signal
import tempfile
import unittest

import sandbox
from harness.processes import family_of, until, wait_gone


class Sandbox(unittest.TestCase):
    def setUp(self):
        self.top = self.enterContext(tempfile.TemporaryDirectory(dir=os.environ.get('TMPDIR', '/var/tmp')))
        self.logs = f'{self.top}/logs'
        os.mkdir(self.logs)

    def test_the_host_is_read_only(self):
        def work():
            paths = ('/', '/proc/sys/vm/swappiness', '/sys/kernel')
            return sum(not os.statvfs(path).f_flag & os.ST_RDONLY for path in paths)
        self.assertEqual(sandbox.run_inside(work, self.logs), 0)

    def test_a_killed_caller_leaves_nothing(self):
        def work():
            for point, *_ in sandbox.hierarchies():
                os.makedirs(f'{point}/kubepods/pod')
            sandbox.fork(lambda: os.setsid() or signal.pause())
            pathlib.Path('/var/log/started').touch()
            signal.pause()

        def call():
            os.environ['TMPDIR'] = self.top
            return sandbox.run_inside(work, self.logs)
        caller = sandbox.fork(call)
        self.addCleanup(os.waitpid, caller, 0)
        try:
            until('the start', lambda: os.path.exists(f'{self.logs}/started'))
            folder, = glob.glob(f'{self.top}/{sandbox.PREFIX}*')
            made = [folder, *(f'{parent}/{os.path.basename(folder)}' for parent in sandbox.parents())]
            self.assertEqual(list(filter(os.path.exists, made)), made)
            processes = family_of(caller)
            self.assertEqual(len(processes), 5)
        finally:
            os.kill(caller, signal.SIGKILL)
        self.assertTrue(all(map(wait_gone, processes)))
        self.assertEqual(list(filter(os.path.exists, made)), [])


if __name__ == '__main__':
    unittest.main(verbosity=2)
