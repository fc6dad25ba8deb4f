#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""pactfs quota on a volume of this machine: what it says agrees with du, and programs are held, also after kill -9."""
import errno
import json
import os
import signal
import subprocess
import time

from harness import volume

ANNA = 12345
MIB = 1 << 20


class Quota(volume.Case):
    def setUp(self):
        super().setUp()
        self.up()

    def path(self, *names):
        return os.path.join(self.mount, *names)

    def write(self, size, *names):
        """With its data on the disk: the kernel has taken what it may not keep."""
        fd = os.open(self.path(*names), os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o644)
        try:
            os.write(fd, b'x' * size)
            os.fsync(fd)
        finally:
            os.close(fd)

    def fails(self, number, act, *words):
        with self.assertRaises(OSError) as caught:
            act(*words)
        self.assertEqual(caught.exception.errno, number)

    def accounts(self, *words):
        answer = json.loads(self.good('quota', 'show', *words, '--json'))
        return {(row['type'], row['name']): row for row in answer['accounts']}

    def counted(self, *words):
        for _ in range(300):
            rows = self.accounts(*words)
            if all(row['counted_percent'] == 100 for row in rows.values()):
                return rows
            time.sleep(0.05)  # lint: sleep-ok another process counts
        self.fail(f'it never ends to count: {rows}')

    def du(self, *names):
        """Blocks and inodes, each once."""
        seen = {}
        for where, folders, files in os.walk(self.path(*names)):
            for path in [where, *(os.path.join(where, name) for name in folders + files)]:
                st = os.lstat(path)
                seen[st.st_ino] = st
        return sum(st.st_blocks for st in seen.values()) * 512, len(seen)

    def test_directory(self):
        os.makedirs(self.path('films', 'old'))
        for i in range(150):
            self.write(5000, 'films', 'old', str(i))
        self.assertIn('no quotas', self.good('quota', 'show', self.mount))
        self.good('quota', 'set', self.path('films'), '4M', '--files', '159')
        row = self.counted(self.path('films'))[('directory', '/films')]
        self.assertEqual((row['used_bytes'], row['used_files']), self.du('films'))
        self.assertEqual((row['limit_bytes'], row['limit_files']), (4 * MIB, 159))
        df = os.statvfs(self.path('films', 'old'))
        self.assertEqual((df.f_blocks * df.f_frsize, (df.f_blocks - df.f_bfree) * df.f_frsize), (4 * MIB, row['used_bytes']))
        self.assertGreater(os.statvfs(self.mount).f_blocks, df.f_blocks)
        self.fails(errno.ENOSPC, self.write, 3 * MIB, 'films', 'new')  # Linux had taken it already
        self.write(2 * MIB, 'films', 'new')
        for name in ('a', 'b', 'c', 'd', 'e', 'f'):
            self.write(0, 'films', name)
        self.fails(errno.EDQUOT, self.write, 0, 'films', 'g')
        self.fails(errno.EXDEV, os.rename, self.path('films', 'old'), self.path('old'))
        self.fails(errno.EXDEV, os.link, self.path('films', 'new'), self.path('new'))
        subprocess.run(['mv', self.path('films', 'old'), self.mount], check=True)  # copies
        os.rename(self.path('films', 'new'), self.path('new'))
        # After a crash it is what it was.
        self.good('sync', self.home)
        os.kill(self.pid(), signal.SIGKILL)
        self.up()
        row = self.accounts(self.mount)[('directory', '/films')]
        self.assertEqual((row['used_bytes'], row['used_files']), self.du('films'))
        self.assertEqual(row['used_files'], 7)
        self.good('quota', 'delete', self.path('films'))
        self.counted(self.mount)
        self.assertIn('no quotas', self.good('quota', 'show', self.mount))

    def test_a_quota_is_in_force_when_the_command_returns(self):
        os.mkdir(self.path('full'))
        for i in range(3000):
            os.mkdir(self.path('full', str(i)))
        for words in (self.path('full'),), (self.mount, '--group', str(os.getegid())):
            self.good('quota', 'set', *words, '--files', '3001')
            self.fails(errno.EDQUOT, os.mkdir, self.path('full', 'more'))
            self.good('quota', 'delete', *words)

    def test_df_shows_the_tightest_limit(self):
        def df(*names):
            space = os.statvfs(self.path(*names))
            return space.f_blocks * space.f_frsize, space.f_bavail * space.f_frsize, space.f_files, space.f_favail
        os.makedirs(self.path('team', 'mail'))
        self.assertEqual(df()[2:], (0, 0))
        self.good('quota', 'set', self.path('team', 'mail'), '--files', '1000')
        self.good('quota', 'set', self.path('team'), '50M', '--files', '10')
        self.good('quota', 'set', self.mount, '8M')
        self.write(MIB, 'file')
        self.counted(self.mount)
        self.assertEqual(df(), (8 * MIB, 7 * MIB, 0, 0))
        self.assertEqual(df('team', 'mail'), (8 * MIB, 7 * MIB, 10, 8))

    def test_many_directories(self):
        """Their paths are found together, and named as they are."""
        made = [f'/home/{name}/data' for name in 'abcdef'] + [f'/home/{name}' for name in 'uvwxyz'] + ['/home/two\nlines']
        for path in made:
            os.makedirs(self.path(path[1:]))
            self.good('quota', 'set', self.path(path[1:]), '1G')
        self.assertEqual(set(self.accounts(self.mount)), {('directory', path) for path in made})
        self.assertNotIn('two\nlines', self.good('quota', 'show', self.mount))
        self.assertIn('Quotas are set', self.good('explain', self.home))
        self.assertEqual(self.accounts(self.home), self.accounts(self.mount))

    def test_user(self):
        os.mkdir(self.path('d'))
        for i in range(40):
            self.write(10000, 'd', str(i))
            os.chown(self.path('d', str(i)), ANNA if i % 2 else 0, 0)
        self.good('quota', 'set', self.mount, '1M', '--user', str(ANNA))
        row = self.counted(self.mount)[('user', str(ANNA))]
        self.assertEqual((row['used_bytes'], row['used_files'], row['limit_files']), (20 * 12288, 20, None))
        self.write(MIB, 'large')
        self.fails(errno.EDQUOT, os.chown, self.path('large'), ANNA, -1)
        self.assertIn(f'user {ANNA}', self.good('quota', 'show', self.path('d'), '--user', str(ANNA)))
        self.good('quota', 'delete', self.mount, '--user', str(ANNA))
        os.chown(self.path('large'), ANNA, -1)

    def test_bad(self):
        self.bad('quota', 'set', self.mount, code=2, says=['name a limit', '10G'])
        self.bad('quota', 'set', self.mount, 'much', code=2, says=["'much' is not a size", '10G'])
        self.bad('quota', 'set', self.mount, '1G', 'x', code=2, says=['one argument too many'])
        os.mkdir(f'{self.mount}/part')
        self.bad('quota', 'set', f'{self.mount}/part', '1G', '--user', '1', says=['covers a whole volume'])
        self.bad('quota', 'set', self.mount, '1G', '--user', 'nobody-here', says=['no user'])
        self.bad('quota', 'set', self.mount, '1G', '--user', '1', '--group', '1', code=2, says=['two quotas'])
        self.bad('quota', 'set', self.top, '1G', says=['in no mounted volume'])
        self.bad('quota', 'set', self.mount, '1G', '--soft', '2G', code=2, says=['above the hard one'])
        self.bad('quota', 'set', self.mount, '1G', '--grace', '1d', code=2, says=['add --soft'])
        self.bad('quota', 'set', self.mount, '--soft', '1G', '--grace', 'long', code=2, says=['not a grace period'])
        self.bad('quota', 'set', self.mount, '--files', '9', '--history', '1G', code=2, says=['give a SIZE'])
        self.bad('quota', 'show', 'nothing', says=["no volume 'nothing'"])
        self.bad('quota', 'delete', self.mount, says=['no such quota'])
        self.bad('quota', 'sett', self.mount, '1G', code=2, says=['did you mean', 'quota set'])
        self.write(1, 'file')
        self.bad('quota', 'set', self.path('file'), '1G', says=['not a directory'])


volume.main()
