#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""page-cache = on with Debian's own kernel, which has neither direct I/O beside shared mappings nor expiry of names
(src/core/client/kernel/pages.c, PG6; dentries.c, DE8): no read, lookup or listing is stale. PACTFS_SOAK=1: more than a million answers."""
import os
import subprocess
import unittest

import guest

BUILD = os.environ.get('PACTFS_BUILD', os.path.join(guest.TOP, 'build'))
CHANGES, ANSWERS, DIRECTORIES, KILLS = (40, 170000, 30, 3) if os.environ.get('PACTFS_SOAK') else (8, 4000, 5, 1)  # of each race
KINDS = ('append', 'overwrite', 'truncate', 'rename')
TOOLS = ('race', 'race_names')
# rest PATH: until it has not changed for 2 s. await COMMAND: until it succeeds.
FUNCTIONS = '''set -e
rest() { until [ $(($(date +%s) - $(stat -c %Z "$1"))) -gt 3 ]; do sleep 0.2; done; }
await() { until "$@"; do sleep 0.2; done; }
'''


class PageCache(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        subprocess.run(['ninja', '--quiet', '-C', BUILD, *(f'tests/posix/{tool}' for tool in TOOLS)], check=True)
        try:
            cls.guest = cls.enterClassContext(guest.running(BUILD))
        except guest.NoGuest as why:
            raise unittest.SkipTest(str(why)) from why
        for tool in TOOLS:
            cls.guest.put(os.path.join(BUILD, 'tests/posix', tool), f'/usr/local/bin/{tool}')
        cls.guest.good('chmod +x /usr/local/bin/race* && pactfs init --listen 10.0.2.15 --cell lab && '
                       'pactfs volume create v replicas=2 failover=4s page-cache=on')
        print(cls.guest.good('uname -r; for side in a b; do mkdir /srv/$side && pactfs mount v /srv/$side >/dev/null || exit; done'), end='')

    def run_script(self, script, timeout=300):
        print(self.guest.good(FUNCTIONS + script, timeout), end='', flush=True)

    def test_names(self):
        for writer in 'ab':
            self.run_script(f'mkdir /srv/a/{writer}; race_names {DIRECTORIES} /srv/{writer}/{writer} /srv/b/{writer} /srv/a/{writer}',
                            120 + 10 * DIRECTORIES)

    def test_contents(self):
        for writer in 'ab':
            self.run_script(f'mkdir /srv/a/data-{writer}')
            for kind in KINDS:
                answers = ANSWERS * (kind != 'rename')  # those are never cached
                with self.subTest(kind, writer=writer):
                    self.run_script(f'race {kind} {CHANGES} /srv/{writer}/data-{writer} /srv/b/data-{writer} {answers}', 900)

    def test_a_mount_on_a_name_survives_a_recall(self):
        self.run_script('''mkdir -p /srv/b/top/point; mount -t tmpfs none /srv/b/top/point
            touch /srv/b/top/empty; mount --bind /etc/passwd /srv/b/top/empty; rest /srv/b/top
            test -s /srv/b/top/empty; test ! -e /srv/b/top/new; touch /srv/a/top/new; test -e /srv/b/top/new
            umount /srv/b/top/point /srv/b/top/empty''')

    def test_an_open_file_keeps_its_name(self):
        self.run_script('''mkdir /srv/a/opened; echo x >/srv/a/opened/file; rest /srv/b/opened
            test -e /srv/b/opened/file; exec 3</srv/b/opened/file; : >/srv/a/opened/new; test -e /srv/b/opened/new
            test "$(readlink /proc/$$/fd/3)" = /srv/b/opened/file''')

    def test_a_killed_mount_leaves_no_process(self):
        for turn in range(KILLS):
            self.run_script(f'''mkdir /srv/k{turn} /srv/a/k{turn}; pactfs mount v /srv/k{turn} >/dev/null
                mount=$(pgrep -f "^[^ ]* agent .* /srv/k{turn}$"); pgrep -f "^pactfs-notifier $mount *$" >/dev/null
                for kind in {' '.join(KINDS)}; do race $kind 1000000 /srv/a/k{turn} /srv/k{turn}/k{turn} >/dev/null 2>&1 & done
                under_way() {{ [ "$(stat -c %s /srv/a/k{turn}/append 2>/dev/null || echo 0)" -gt 80 ]; }}
                ended() {{ ! pgrep -r RSD -f "^race |^pactfs-notifier $mount *$|^[^ ]* agent .* /srv/k{turn}$" >/dev/null; }}
                await under_way; kill -9 -$mount; await ended; umount /srv/k{turn}''', 120)


if __name__ == '__main__':
    unittest.main()
