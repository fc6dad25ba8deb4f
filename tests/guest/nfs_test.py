#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Linux's NFS server and client: a volume by the line that `pactfs volume show` prints, while others work on it, and over a remount."""
import os
import unittest

import guest

BUILD = os.environ.get('PACTFS_BUILD', os.path.join(guest.TOP, 'build'))
# An emulated machine may take longer to answer than a mount waits.
MOUNT = '''
export PACTFS_HOME=/srv/cell
mounted() { until mountpoint -q $1; do pactfs mount work $1 >&2 || sleep 1; done; }
'''
START = MOUNT + r'''
mkdir -p /srv/work /srv/work2 /mnt /etc/nfs.conf.d && printf '[nfsd]\ngrace-time=10\nlease-time=10\n' >/etc/nfs.conf.d/test.conf &&
pactfs init /srv/cell --cell lab --listen 10.0.2.15 && pactfs volume create work replicas=2 least=1 &&
mounted /srv/work && mounted /srv/work2 &&
pactfs volume show work | sed -n 's/^  \(.*\)CLIENTS(\(.*\)/\1localhost(no_root_squash,\2/p' >/etc/exports &&
echo 0 >/proc/sys/fs/leases-enable && systemctl start nfs-server && mount -t nfs -o vers=4.2 localhost:/srv/work /mnt
'''
TREE = '''
(until [ -e /tmp/stop ]; do echo 1 >/srv/work2/one && mv /srv/work2/one /srv/work2/two && rm /srv/work2/two && echo 1 >>/tmp/rounds; done) &
cp -r /etc/systemd /mnt/tree && diff -r /etc/systemd /mnt/tree && diff -r /etc/systemd /srv/work2/tree && rm -r /mnt/tree; code=$?
touch /tmp/stop; wait
[ -s /tmp/rounds ] && [ ! -e /srv/work2/tree ] && exit $code
'''
LOCKS = '''
touch /mnt/file; python3 - <<END
from fcntl import LOCK_EX, LOCK_NB, LOCK_UN, flock, lockf
def refused(lock, file):
    try:
        lock(file, LOCK_EX | LOCK_NB)
    except BlockingIOError:
        return True
theirs, ours = open('/mnt/file', 'r+'), open('/srv/work2/file', 'r+')
for lock in lockf, flock:  # over NFS one is the other
    lock(theirs, LOCK_EX | LOCK_NB)
    assert refused(lockf, ours)
    lock(theirs, LOCK_UN)
    lockf(ours, LOCK_EX | LOCK_NB)
    assert refused(lock, theirs)
    lockf(ours, LOCK_UN)
END
'''
# What a client has open, and where it works: by handles alone.
REMOUNT = MOUNT + '''
mkdir -p /mnt/deep/er && cd /mnt/deep/er && echo open >open && echo other >other && exec 3<open && stat -c %d /srv/work &&
systemctl stop nfs-server && pactfs umount /srv/work >&2 && mount -t tmpfs none /media && mounted /srv/work &&
stat -c %d /srv/work && systemctl start nfs-server && cat other - <&3 && echo new >new && cat /srv/work2/deep/er/new
'''


class Nfs(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        try:
            cls.guest = cls.enterClassContext(guest.running(BUILD))
        except guest.NoGuest as why:
            raise unittest.SkipTest(str(why)) from why
        cls.guest.good(START)

    def test_tree(self):
        self.guest.good(TREE)

    def test_locks(self):
        """They are the cell's."""
        self.guest.good(LOCKS)

    def test_remount(self):
        """Linux gives the mount another device number, and clients do not notice."""
        before, after, *texts = self.guest.good(REMOUNT).split()
        self.assertNotEqual(before, after)
        self.assertEqual(texts, ['other', 'open', 'new'])


if __name__ == '__main__':
    unittest.main(verbosity=2)
