#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""pactfs umount on a machine where the search for the mount's users is slow."""
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor, wait

import harness
from harness import site
from harness.processes import is_mounted, run

SILENT_MOST_S = 10  # as in src/io/fuse/ending.c


class Unmount(site.Case):
    def slow_process(self):
        """Reading its memory map takes until the returned FIFO has been opened and closed."""
        process = subprocess.Popen(['cat'], stdin=subprocess.PIPE, cwd='/')
        self.addCleanup(process.communicate)
        os.mkfifo(self.path('maps'))
        run('mount', '--bind', self.path('maps'), f'/proc/{process.pid}/maps')
        self.addCleanup(run, 'umount', '-l', f'/proc/{process.pid}/maps')
        return self.path('maps')

    def test_a_slow_search_does_not_force_it(self):
        node = self.machine('n1').init()
        node.run('volume', 'create', 'work', 'replicas=2')
        where, fifo = node.mount('work'), self.slow_process()
        with open(f'{where}/file', 'wb', buffering=0) as file, ThreadPoolExecutor(1) as pool:
            command = pool.submit(node.run, 'umount', where, code=1)
            with open(fifo, 'wb'):
                self.assertFalse(wait([command], SILENT_MOST_S + 2).done)
            self.assertIn('is in use', command.result().stderr)
            self.assertTrue(is_mounted(where))
            file.write(b'later')
            os.fsync(file.fileno())


if __name__ == '__main__':
    harness.main()
