#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Unchanged programs move between workers by CRIU. Debian 12's CRIU does not start on recent kernels, so this runs on Debian's own."""
import json
import os
import shlex
import unittest

import guest

BUILD = os.environ.get('PACTFS_BUILD', os.path.join(guest.TOP, 'build'))
# Two mounts with a worker each. An emulated machine may take longer to answer than a mount waits.
START = r'''
export PACTFS_HOME=/srv/cell
mounted() { until mountpoint -q $1; do pactfs mount work $1 >&2 || sleep 1; done; }
useradd anna && mkdir -p /srv/work /srv/work2 && pactfs init /srv/cell --cell lab --listen 10.0.2.15 &&
pactfs volume create work replicas=2 least=1 failover=30s && mounted /srv/work && mounted /srv/work2 &&
install -d -o anna /srv/work/anna && seq 1000 >/srv/work/input || exit
for side in work work2; do
    setsid pactfs job serve /srv/$side/queue --allow anna --checkpoint criu >/root/$side.log 2>&1 &
    until grep -q ' serves ' /root/$side.log; do kill -0 $! || { cat /root/$side.log; exit 1; }; sleep 0.5; done
done
'''
# It keeps its state in memory, and has files open in the volume, in /tmp and in $PACTFS_OUT. At line $1 it waits for the file $2.
CHAIN = r'''
exec 3</srv/work/input 4>$PACTFS_OUT/links 5>/tmp/scratch
link=1
while read -r -u 3 line && [ $line -le 20 ]; do
    link=$(((link * 48271 + line) % 2147483647))
    echo $line $link; echo $link >&2; echo $link >&4; echo $line >&5
    [ $line = $1 ] && until [ -e $2 ]; do sleep 2; done
done | cat
cksum </tmp/scratch; id -u; grep -c : /proc/net/dev; grep ^Cap /proc/self/status
exit 7
'''


class Criu(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        try:
            cls.guest = cls.enterClassContext(guest.running(BUILD))
        except guest.NoGuest as why:
            raise unittest.SkipTest(str(why)) from why
        cls.guest.good(START)

    def anna(self, *words, code=0):
        done = self.guest.run(shlex.join(['setpriv', '--reuid', 'anna', '--regid', 'anna', '--init-groups', *words]))
        if done.returncode != code:
            self.fail(f'{done}\n{self.guest.good("cat /root/work*.log")}')
        return done

    def jobs(self, verb, *words, code=0):
        return self.anna('/usr/local/bin/pactfs', 'job', verb, '/srv/work/queue', *words, code=code)

    def submit(self, script, *words, prints=''):
        job = self.anna('/usr/local/bin/pactfs', 'run', '/srv/work/queue', '--checkpoint', 'criu', '--detach', '--',
                        'bash', '-c', script, 'job', *words).stdout.strip()
        self.guest.good(f'until grep -qs {shlex.quote(prints)} /srv/work/queue/*/{job}/*/stdout; do sleep 1; done', 60)
        return job

    def job(self, job):
        return json.loads(self.jobs('show', job, '--json').stdout)['jobs'][0]

    def outcome(self, job):
        done = self.jobs('wait', job, code=7)
        return done.stdout, self.guest.good(f'cd /srv/work/queue/done/{job}/result && cat stderr out/links')

    def test_moves(self):
        unmoved = self.outcome(self.submit(CHAIN, '0'))
        self.assertEqual(len(unmoved[0].splitlines()), 28)
        for number in range(5):
            gate, line = f'/srv/work/gate{number}', 2 + 4 * number
            job = self.submit(CHAIN, str(line), gate, prints=f'^{line} ')
            workers = [self.guest.good(f'sed -n "s/^worker //p" /srv/work/queue/waiting/{job}/attempt.1/status').strip()]
            for _ in range(2 if number == 4 else 1):  # a restored process can be saved again
                moved = json.loads(self.jobs('move', job, '--json').stdout)
                self.assertEqual((moved['state'], moved['moves'], moved['lost_attempts']), ('running', len(workers), 0))
                self.assertNotEqual(moved['worker'], workers[-1])
                workers.append(moved['worker'])
            self.guest.good(f'touch {gate}')
            self.assertEqual(self.outcome(job), unmoved)
            self.guest.good(f'cd /srv/work/queue/done/{job} && grep -x "moves {len(workers) - 1}" result/status && ! ls -d lost.*')
        self.guest.good('while ls /srv/work/queue/checkpoints | grep -q .; do sleep 0.5; done', 90)

    def test_failed_dump_leaves_it_running(self):
        for number, (setup, says) in enumerate((('exec 9>/srv/work/anna/lock; flock 9', 'drop the lock'),
                                                ('(sleep 1000 &)', 'background process'),
                                                ('cd /tmp; echo >a; ln a b; exec 9<a; rm a', 'CRIU has failed'))):
            with self.subTest(says):
                gate = f'/srv/work/open{number}'
                job = self.submit(f'{setup}; echo runs; until [ -e {gate} ]; do sleep 1; done; echo ends', prints='runs')
                try:
                    self.assertIn(says, self.jobs('move', job, code=1).stderr)
                finally:
                    self.guest.good(f'touch {gate}')
                self.assertEqual(self.jobs('wait', job).stdout, 'runs\nends\n')
                self.assertEqual(self.job(job)['lost_attempts'], 0)

    def test_replaced_file_is_not_restored(self):
        """J7. The other worker is busy while the file is replaced by one of the same size and mode. The third attempt starts anew."""
        self.anna('sh', '-c', 'echo old >/srv/work/anna/file')
        job = self.submit('exec 3</srv/work/anna/file; echo runs; until [ -e /srv/work/go ]; do sleep 1; done; cat <&3', prints='runs')
        other = self.submit('echo runs; sleep 1000', prints='runs')
        self.assertIn('waits for a free worker', self.jobs('move', job).stdout)
        self.anna('sh', '-c', 'cd /srv/work/anna && echo new >new && mv new file')
        self.guest.good('touch /srv/work/go')
        self.jobs('cancel', other)
        self.assertEqual(self.jobs('wait', job).stdout, 'runs\nnew\n')
        self.assertEqual(self.job(job)['lost_attempts'], 2)
        self.assertIn('/srv/work/anna/file is not the file that it had open', self.guest.good('cat /root/work*.log'))


if __name__ == '__main__':
    unittest.main()
