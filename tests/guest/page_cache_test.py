#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""page-cache = on with Debian's own kernel, which caches less (src/io/fuse/dentries.c, DE8): no lookup or listing is stale."""
import os
import subprocess
import unittest

import guest

BUILD = os.environ.get('PACTFS_BUILD', os.path.join(guest.TOP, 'build'))
DIRECTORIES = 2000 if os.environ.get('PACTFS_SOAK') else 30
TOOL = 'tests/posix/race_names'


class PageCache(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        subprocess.run(['ninja', '--quiet', '-C', BUILD, TOOL], check=True)
        try:
            cls.guest = cls.enterClassContext(guest.running(BUILD))
        except guest.NoGuest as why:
            raise unittest.SkipTest(str(why)) from why
        cls.guest.put(os.path.join(BUILD, TOOL), '/usr/local/bin/race_names')
        cls.guest.good('chmod +x /usr/local/bin/race_names && pactfs init --listen 10.0.2.15 --cell lab && '
                       'pactfs volume create v replicas=2 failover=10s page-cache=on')
        for side in 'ab':
            print(cls.guest.good(f'mkdir /srv/{side} && pactfs mount v /srv/{side} && grep " /srv/{side} " /proc/self/mounts'), end='')

    def test_1_races(self):
        for writer in 'ab':
            print(self.guest.good(f'mkdir /srv/a/{writer} && race_names {DIRECTORIES} /srv/{writer}/{writer} /srv/b/{writer} /srv/a/{writer}',
                                  timeout=120 + 2 * DIRECTORIES), end='')

    def test_2_a_mount_on_a_name_survives_a_recall(self):
        self.guest.good('mkdir -p /srv/b/top/point && mount -t tmpfs none /srv/b/top/point && '
                        'until [ $(($(date +%s) - $(stat -c %Z /srv/b/top))) -gt 3 ]; do sleep 0.2; done && '
                        'test ! -e /srv/b/top/new && touch /srv/a/top/new && test -e /srv/b/top/new && umount /srv/b/top/point')


if __name__ == '__main__':
    unittest.main()
