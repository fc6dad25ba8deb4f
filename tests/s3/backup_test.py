#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Backups in S3. The server is `rclone serve s3` where rclone has that, and else the harness's. A proxy in front of it makes the faults.

PACTFS_SOAK kills a backup at every request instead of every fifth, and measures the memory.
"""
import configparser
import http.client
import itertools
import os
import pathlib
import pty
import re
import shutil
import socket
import subprocess
import sys
import threading
import time
import unittest

import harness
from harness import s3_server, site, until
from harness.processes import free_port
from harness.s3_server import BUCKET, KEY_ID, KEYS, REGION, SECRET

SOAK = bool(os.environ.get('PACTFS_SOAK'))
RCLONE = shutil.which('rclone') and b' s3 ' in subprocess.run(['rclone', 'serve', '--help'], capture_output=True, check=False).stdout
PACKAGING = pathlib.Path(__file__).resolve().parents[2] / 'packaging'
DENIED = 403, 'AccessDenied'


class Relay(s3_server.Handler):
    """The proxy's `before` may return a refusal. Its `after` runs when the server has acted, and the client does not know yet;
    it may return 'hang up'."""

    def serve(self):
        body = self.rfile.read(int(self.headers.get('Content-Length', 0)))
        self.server.requests.append(f'{self.command} {self.path}')
        if refusal := self.server.before(f'{self.command} {self.path}'):
            self.refuse(*refusal)
            return
        server = http.client.HTTPConnection('127.0.0.1', self.server.behind)
        server.request(self.command, self.path, body, dict(self.headers))
        answer = server.getresponse()
        data = answer.read()
        server.close()
        if self.server.after() == 'hang up':
            self.close_connection = True
            return
        self.server.bytes_sent += len(data)
        self.send(answer.status, data, [pair for pair in answer.getheaders() if pair[0].lower().startswith(('x-amz', 'content-range'))])

    do_GET = do_PUT = do_DELETE = serve


def listens(port, host='127.0.0.1'):
    with socket.socket() as probe:
        return probe.connect_ex((host, port)) == 0


def write_tree(top, files):
    for name, data in files.items():
        pathlib.Path(top, name).parent.mkdir(parents=True, exist_ok=True)
        pathlib.Path(top, name).write_bytes(data)


class Bucket(site.Case):
    def setUp(self):
        super().setUp()
        self.proxy, self.server, self.prefix = self.s3(), None if RCLONE else self.s3(), 'first'
        self.proxy.RequestHandlerClass, self.proxy.behind = Relay, self.serve_rclone() if RCLONE else self.server.server_port
        self.heal()
        write_tree(self.top, {'keys': KEYS.replace('\n', '\r\n').encode('utf-16'), 'key': os.urandom(32), 'other-key': os.urandom(32)})
        self.key = ()

    def serve_rclone(self):
        port = free_port()
        os.makedirs(self.path('served', BUCKET))
        child = subprocess.Popen(['rclone', 'serve', 's3', self.path('served'), '--addr', f'127.0.0.1:{port}', '--config', '',
                                  '--auth-key', f'{KEY_ID},{SECRET}', '--etag-hash', ''], stderr=subprocess.DEVNULL)
        self.addCleanup(child.wait)
        self.addCleanup(child.kill)
        until('rclone listens', lambda: listens(port))
        return port

    def copy(self, source, destination):
        subprocess.run(['rclone', 'copy', source, destination, '--config', '', '--s3-provider=Other', '--quiet',
                        f'--s3-endpoint=http://127.0.0.1:{self.proxy.behind}', f'--s3-access-key-id={KEY_ID}',
                        f'--s3-secret-access-key={SECRET}'], env={'PATH': os.environ['PATH']}, check=True)

    def heal(self):
        self.proxy.before, self.proxy.after, self.proxy.requests = lambda _: None, lambda: None, []

    def objects(self):
        if self.server:
            return {key.partition('/')[2]: data for key, data in self.server.objects.items() if key.startswith(f'{self.prefix}/')}
        top = pathlib.Path(self.path('served', BUCKET, self.prefix))
        return {str(path.relative_to(top)): path.read_bytes() for path in top.rglob('*') if path.is_file()}

    def start_from(self, objects):
        """In a new prefix."""
        self.prefix = f'copy-{next(self.numbers)}'
        if self.server:
            self.server.objects.update({f'{self.prefix}/{key}': data for key, data in objects.items()})
        else:
            write_tree(self.path(self.prefix), objects)
            self.copy(self.path(self.prefix), f':s3:{BUCKET}/{self.prefix}')

    def target(self):
        return f's3://{BUCKET}/{self.prefix}', '--endpoint', self.proxy.endpoint, '--region', REGION, '--keys', self.path('keys'), *self.key

    def download(self):
        folder = self.path(f'download-{next(self.numbers)}')
        if self.server:
            write_tree(folder, self.objects())
        else:
            self.copy(f':s3:{BUCKET}/{self.prefix}', folder)
        return pathlib.Path(folder)

    def unpack(self, volume='*', code=0):
        script, = self.download().glob(f'**/{volume}/unpack.py')
        out = self.path(f'unpacked-{next(self.numbers)}')
        self.machines[0].execute([sys.executable, str(script), str(script.parent), out, *self.key[1:]], code=code)
        return out

    def assert_same(self, one, other):
        self.assertEqual(subprocess.check_output(['rsync', '-aHAXnci', '--delete', f'{one}/', f'{other}/'], text=True), '')


class Faults(Bucket):
    def setUp(self):
        super().setUp()
        self.local, self.mount = self.machine('v'), self.path('mount')
        self.local.up('--mount', self.mount)
        self.change()

    def change(self, size=1200_000):
        self.data = os.urandom(size)
        site.write(f'{self.mount}/file', self.data)

    def creating(self, *words):
        return 'backup', 'create', self.local.home, *self.target(), *(() if self.key else ['--no-encryption']), *words

    def create(self, *words, **options):
        return self.local.run(*self.creating(*words), **options)

    def spawn(self, *words):
        return subprocess.Popen([self.program, *self.creating(*words)], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)

    def backup(self, verb, *words, **options):
        return self.local.run('backup', verb, *self.target(), *words, **options)

    def listed(self):
        return [one['number'] for one in self.local.json('backup', 'list', *self.target())['backups']]

    def restored(self, *words, **options):
        out = self.path(f'out-{next(self.numbers)}')
        self.backup('restore', out, *words, **options)
        return site.read(f'{out}/file')

    def hold(self, pattern, *words):
        """Starts a backup that waits at its first such request. The result lets it finish, and returns its exit code and messages."""
        reached, released = threading.Event(), threading.Event()

        def before(request):
            if re.match(pattern, request) and not reached.is_set():
                reached.set()
                released.wait(harness.PATIENCE_S)

        def finish():
            released.set()
            said = child.communicate(timeout=harness.PATIENCE_S)[1]
            return child.returncode, said
        self.proxy.before = before
        child = self.spawn(*words)
        self.assertTrue(reached.wait(harness.PATIENCE_S))
        return finish

    def kill_at(self, number, *words):
        """False: it has fewer requests."""
        self.heal()
        self.proxy.after = lambda: len(self.proxy.requests) == number and until('it runs', lambda: children)[0].kill()
        children = []
        children.append(self.spawn(*words))
        said = children[0].communicate(timeout=harness.PATIENCE_S)[1]
        self.heal()
        self.assertIn(children[0].returncode, (0, -9), said)
        return children[0].returncode != 0

    def test_killed_at_each_request(self):
        for _ in range(3):
            self.create('--keep', '1')
            old = self.data
            self.change()
        before = self.objects()
        for words in [('--keep', '1'), ('--keep', '1', '--full')][:1 + SOAK]:
            for number in itertools.count(*(1, 1) if SOAK else (5, 5)):
                self.start_from(before)
                if not self.kill_at(number, *words):
                    break
                committed = any(re.search('/000004-.*/size-', key) for key in self.objects())
                self.assertTrue(self.restored() in ([self.data] if committed else [old, self.data]), number)
                self.backup('verify')
                self.create('--keep', '1')
                self.assertTrue(self.restored() == self.data, number)
            self.assertEqual(self.listed(), [3, 4])
            self.assertGreater(number, 15)
            print(f'{" ".join(words)}: fewer than {number} requests')

    def test_leftovers_and_keys_that_cannot_delete(self):
        self.create()
        whole = self.objects()
        self.change()
        self.proxy.before = lambda request: '/size-' in request and DENIED
        self.assertIn('AccessDenied', self.create(code=1).stderr)
        self.assertTrue(site.read(f'{self.unpack()}/file') == self.data)
        young = self.objects().keys() - whole.keys()
        stale = {re.sub(r'-\d{10}-.{8}-', '-1000000000-00000001-', key): b'part' for key in young}
        foreign = {f'{min(stale)}.bak': b'mine'}
        self.start_from({**self.objects(), **stale, **foreign})
        self.proxy.before = lambda request: request.startswith('DELETE') and DENIED
        self.assertIn('warning: parts of an interrupted backup remain', self.create().stderr)
        self.assertRegex(self.create('--keep', '1', '--full', code=1).stderr, 'backup is complete.*AccessDenied.*leave out --keep')
        self.assertTrue(self.restored() == self.data)
        self.heal()
        before = self.objects()
        self.create()
        self.assertEqual((before.keys() - self.objects().keys(), self.listed()), (set(stale), [1, 2, 2, 3]))

    def test_a_backup_outlives_its_commit_object(self):
        self.create()
        self.change()
        self.create()
        self.start_from({key: data for key, data in self.objects().items() if not re.search('/000002-.*/size-', key)})
        self.backup('verify')
        self.assertTrue(self.restored() == site.read(f'{self.unpack()}/file') == self.data)

    def test_two_at_once(self):
        self.create()
        first = self.objects()
        for pattern, others, code in ('PUT', 1, 0), ('PUT .*/size-', 2, 0), ('PUT', 2, 1):
            self.start_from(first)
            self.change(1000)
            finish = self.hold(pattern, '--keep', '1')
            for _ in range(others):
                self.change(1000)
                self.create('--keep', '1', '--full')
            ended, said = finish()
            self.assertEqual((ended, 'try again' in said), (code, code != 0), said)
            self.listed()
            self.assertTrue(self.restored() == self.data)

    def test_retention_and_requests(self):
        if self.server:
            self.server.page_keys = 7
        for number, kept in enumerate(([1], [1, 2], [1, 2, 3], [1, 2, 3, 4], [1, 2, 3, 4, 5], [4, 5, 6]), 1):
            self.change(1000)
            if number == 6:
                self.assertEqual(self.create('--keep', '2', '--dry-run').stdout.count('expires: s3://'), 3)
            self.assertEqual('everything' in self.create('--keep', '2').stdout, number in (1, 4))
            self.assertEqual(self.listed(), kept)
        self.heal()
        self.assertIn('nothing has changed', self.create('--keep', '2').stdout)  # although a full backup is due
        self.assertLessEqual(len(self.proxy.requests), 4, self.proxy.requests)

    def test_damage_is_told_from_an_outage(self):
        self.create()
        old = self.data
        self.change(2200_000)
        self.create()
        parts = sorted(key for key in self.objects() if re.search(r'/000002-.*/\d+-\d+$', key))
        self.assertEqual(len(parts), 3)
        for part in parts:
            self.proxy.before = lambda request, part=part: request.endswith(part) and DENIED
            for words in ('verify',), ('restore', self.path('out')):
                done = self.backup(*words, code=1)
                self.assertIn('AccessDenied', done.stderr)
                self.assertNotIn('damaged', done.stdout + done.stderr)
        self.heal()
        self.backup('restore', self.path('out'))
        self.assert_same(self.mount, self.path('out'))
        whole = self.objects()
        self.start_from({key: data for key, data in whole.items() if key != parts[0]})
        self.assertTrue(self.restored(code=4) == site.read(f'{self.unpack(code=4)}/file') == old)
        self.start_from({key: data for key, data in whole.items() if key != parts[1]})
        self.assertIn('UNUSABLE', self.backup('list', code=4).stdout)
        self.backup('verify', code=4)
        self.assertIn('everything', self.create().stdout)
        self.assertTrue(self.restored() == self.data)

    def test_listing_files_downloads_no_data(self):
        self.key = '--key', self.path('key')
        for name in 'first', 'second':
            site.write(f'{self.mount}/{name}', os.urandom(6 << 20))
            self.create()
        self.heal()
        self.proxy.bytes_sent = 0
        self.assertEqual([one['path'] for one in self.local.json('backup', 'list', *self.target(), '--files')['files']], ['file', 'first', 'second'])
        self.assertLess(self.proxy.bytes_sent, 200_000)

    def test_a_restore_resumes_within_a_file(self):
        """Whose data lies in two backups. It is killed twice, and refused once."""
        self.change(48 << 20)
        self.create()
        with open(f'{self.mount}/file', 'r+b') as file:
            for offset in range(5, 48, 6):
                file.seek(offset << 20)
                file.write(os.urandom(1 << 20))
        self.create()
        out, children = self.path('out'), []
        for kills in True, False, True:
            self.proxy.bytes_sent = 0
            self.proxy.before = lambda _, kills=kills: self.proxy.bytes_sent > 14 << 20 and (kills and children[-1].kill() or DENIED)
            children.append(subprocess.Popen([self.program, 'backup', 'restore', *self.target(), out], stderr=subprocess.DEVNULL))
            self.assertEqual(children[-1].wait(harness.PATIENCE_S), -9 if kills else 1)
            self.assertFalse(os.path.exists(f'{out}/file'))
        self.heal()
        self.proxy.bytes_sent = 0
        resumed = self.local.json('backup', 'restore', *self.target(), out)['resumed_bytes']
        self.assert_same(self.mount, out)
        self.assertGreater(resumed, 32 << 20)
        self.assertLess(self.proxy.bytes_sent, (48 + 10 << 20) - resumed)

    def interrupt(self, parts):
        """Kills a backup when it begins another part after so many."""
        self.heal()
        self.proxy.before = lambda _: self.parts_sent() > parts and (until('it runs', lambda: children)[0].kill() or DENIED)
        children = []
        children.append(self.spawn())
        said = children[0].communicate(timeout=harness.PATIENCE_S)[1]
        self.assertEqual(children[0].returncode, -9, said)
        self.heal()

    def parts_sent(self):
        return sum(bool(re.match(r'PUT .*/\d{15}-', request)) for request in self.proxy.requests)

    def test_resuming(self):
        self.key = '--key', self.path('key')
        edits = ('dd if=/dev/urandom of=file bs=5000 seek=3 count=1 conv=notrunc; echo more >>file; mv other moved',
                 'truncate -s 2500001 file; truncate -s 6M file; fallocate -p -o 0 -l 8192 file; echo new >other')
        for number in 1, 2:
            self.change(5 << 20)
            site.write(f'{self.mount}/other', os.urandom(6 << 20))
            for edit in edits:
                self.interrupt(3)
                self.local.shell(f'cd {self.mount}; {edit}')
                if number == 1:
                    self.assertIn('there is no backup', self.backup('restore', self.path('none'), code=1).stderr)
            made = self.local.json(*self.creating())
            self.assertEqual((made['number'], made['whole']), (number, number == 1))
            self.assertGreater(made['resumed_bytes'], 3 << 20)
            self.assertLess(made['bytes'], 6 << 20)
            self.backup('verify')
            self.backup('restore', self.path(f'resumed-{number}'))
            self.assert_same(self.mount, self.path(f'resumed-{number}'))
            self.assert_same(self.mount, self.unpack())
        whole = self.objects()
        self.start_from({key: data for key, data in whole.items() if not re.search('/000002-.*/index-', key)})
        self.assertIn('UNUSABLE', self.backup('list', code=4).stdout)
        self.backup('verify', code=4)
        self.restored(code=4)
        self.assertIn('everything', self.create().stdout)

    def test_snapshots_outlast_retention(self):
        old = self.data
        os.mkdir(f'{self.mount}/.snapshots/old')
        for kept in [1, 2], [1, 2, 3], [4, 5], [4, 5, 6]:
            self.change(1000)
            self.create('--snapshots', '--keep', '1')
            self.assertEqual(self.listed(), kept)
            self.assertTrue(self.restored('--snapshot', 'old') == old)
        self.assertTrue(site.read(f'{self.unpack()}/file') == self.data)
        self.machine('new').up('--mount', self.path('again'))
        self.change(300_000)
        self.create('--snapshots')
        self.proxy.before = lambda _: os.listdir(self.path('again/.snapshots')) and DENIED
        self.assertIn('repeat the command', self.backup('restore', self.path('again'), code=1).stderr)
        self.heal()
        self.assertIn('between two snapshots', self.backup('restore', self.path('again'), '--overwrite', code=1).stderr)

    def test_no_key_is_written_twice(self):
        def lose_answer():
            return 'hang up' if re.match(r'PUT .*pactfs/[^.]*$', self.proxy.requests[-1]) else None
        self.proxy.after = lose_answer
        for _ in range(2):
            self.change(2200_000)
            self.create('--full')
        puts = [request for request in self.proxy.requests if request.startswith('PUT')]
        self.assertEqual(sorted(puts), sorted(set(puts)))
        self.assertTrue(self.restored() == site.read(f'{self.unpack()}/file') == self.data)

    def test_an_outage_is_waited_out(self):
        refusals = [(503, 'SlowDown', [('Retry-After', '2')]), (500, 'InternalError')]
        self.proxy.before = lambda request: '/size-' in request and refusals and refusals.pop()
        self.assertRegex(self.create().stderr, 'waiting: .*SlowDown.*trying again')
        self.assertTrue(self.restored() == self.data)

    def test_leftovers_make_room(self):
        def quota(request):
            return re.match(r'PUT .*/\d{15}-', request) and sum(map(len, self.objects().values())) > 5 << 20 and (403, 'QuotaExceeded')
        self.create()
        whole = self.objects().keys()
        self.change(9 << 20)
        self.proxy.before = quota
        self.assertIn('raise its quota', self.create(code=1).stderr)
        self.assertEqual(self.objects().keys(), whole)
        self.interrupt(4)
        self.assertRegex(self.backup('list').stderr, r'/000002-\S+ \(.*\) is unfinished')
        self.change(2 << 20)
        self.proxy.before = quota
        self.create()
        self.assertTrue(self.restored() == self.data)

    def test_leftovers_make_room_after_internal_errors(self):
        self.create()
        self.change(9 << 20)
        self.interrupt(4)
        self.change(2 << 20)
        self.proxy.before = lambda request: (re.match(r'PUT .*/\d{15}-', request) and sum(map(len, self.objects().values())) > 5 << 20
                                             and (500, 'InternalError'))
        self.create()
        self.assertTrue(self.restored() == self.data)

    def test_an_abandoned_writer_reports_no_success(self):
        self.create()
        self.change(1000)
        finish, refusals = self.hold('PUT .*/size-'), [(403, 'QuotaExceeded')]
        self.proxy.before = lambda request: request.startswith('PUT') and refusals and refusals.pop()
        self.create()
        self.assertEqual((finish()[0], self.listed()), (1, [1, 2]))

    def test_archived_and_foreign_objects(self):
        def archive(number):
            self.proxy.before = lambda request: re.match(f'GET .*/00000{number}-', request) and (403, 'InvalidObjectState')
        for words in (), ('--full',), ():
            self.change(1000)
            self.create(*words)
        folder = max(key for key in self.objects() if '/size-' in key).rpartition('/')[0]
        self.start_from({**self.objects(), **{f'{folder}/{name}': b'mine' for name in ('size-1', 'size-999999', '00000007', 'a & b')}})
        archive(1)
        self.assertTrue(self.restored() == site.read(f'{self.unpack()}/file') == self.data)
        for verb in 'list', 'verify':
            self.assertIn('archive class', self.backup(verb, code=1).stderr)
        archive(2)
        self.assertIn('Nothing was restored', self.backup('restore', self.path('none'), code=1).stderr)
        self.assertIn('everything', self.create().stdout)
        self.assertTrue(self.restored() == self.data)

    def test_rate_limit_and_progress(self):
        began = time.monotonic()
        for words in self.creating('--limit-upload', '1000'), ('backup', 'restore', *self.target(), self.path('out')):
            terminal, its_end = pty.openpty()
            self.addCleanup(os.close, terminal)
            self.addCleanup(os.close, its_end)
            subprocess.run([self.program, *words], stdout=subprocess.DEVNULL, stderr=its_end, check=True)
            self.assertRegex(os.read(terminal, 4096).decode(), r' of 1\.1 MiB \(\d+%\)')
            self.assertGreater(time.monotonic() - began, 1)

    def test_a_text_key_with_another_line_end(self):
        self.key = '--key', self.path('key')
        write_tree(self.top, {'key': b'a key of one line, as text\n'})
        self.create()
        write_tree(self.top, {'key': b'a key of one line, as text\r\n'})
        self.change(1000)
        self.assertIn('what has changed', self.create().stdout)
        write_tree(self.top, {'key': b'a key of one line, as text'})
        self.assertTrue(self.restored() == site.read(f'{self.unpack()}/file') == self.data)

    def test_refusals_change_nothing(self):
        self.key = '--key', self.path('key')
        self.create()
        write_tree(self.top, {'wrong': KEYS.replace(SECRET, 'wrong').encode()})
        before, bucket = (self.objects(), os.listdir(self.top)), self.target()[:-2]
        for words, code, sentence in (
                (['s3:archive'], 1, 'only a node'), (['s3(archive)'], 1, 'only a node'), (['s3:archive/work'], 2, 's3:NAME'),
                (['S3://archive/work'], 2, '--endpoint'), (['user@nas.invalid:backups'], 2, './user@'), (['gs://b'], 2, 'remote'),
                (['folder', *bucket[1:]], 2, 'are for a target s3://'), (['s3://bucket/a b', *bucket[1:]], 2, 'The prefix'),
                (bucket, 2, '--no-encryption'), ([*bucket, '--no-encryption'], 1, 'is encrypted'),
                ([*bucket, '--key', 'other-key', '--full', '--keep', '1'], 1, 'another key'),
                ([*bucket[:-1], 'wrong', *self.key], 1, 'the secret key is wrong'),
                (['s3://absent', *bucket[1:], *self.key], 1, 'create the bucket'), (['folder', '--where', 'a'], 2, 'only a target')):
            self.assertIn(sentence, self.local.run('backup', 'create', self.mount, *words, code=code).stderr)
        self.assertIn('remote', self.backup('restore', 'nas.invalid:out', code=2).stderr)
        self.assertIn('is encrypted', self.local.run('backup', 'list', *bucket, code=1).stderr)
        self.assertTrue((self.objects(), os.listdir(self.top)) == before)
        self.local.run('backup', 'create', self.mount, './s3:archive')

    @unittest.skipUnless(SOAK, 'needs PACTFS_SOAK')
    def test_memory(self):
        peaks = []
        for mib in 640, 1280:  # both reach the largest objects
            subprocess.run(['dd', 'if=/dev/urandom', f'of={self.mount}/file', 'bs=1M', f'count={mib}', 'status=none'], check=True)
            seen = []
            self.proxy.after = lambda: seen.append(pathlib.Path(f'/proc/{child.pid}/status').read_text(encoding='ascii'))
            with self.spawn('--full') as child:
                self.assertEqual(child.wait(), 0)
            peaks.append(int(re.search(r'VmHWM:\s*(\d+)', seen[-1])[1]) >> 10)
            self.heal()
            self.create()
            print(f'{mib} MiB: {peaks[-1]} MiB of memory, {len(seen)} requests; unchanged: {len(self.proxy.requests)} requests')
            self.assertLessEqual(len(self.proxy.requests), 10)
            if mib == 640:
                self.backup('restore', self.path('out'))
                self.assert_same(self.mount, self.path('out'))
                self.assert_same(self.mount, self.unpack())
        self.assertLess(peaks[1], peaks[0] + 8)


class Cell(Bucket):
    FILL = '''cd {}; mkdir -p d/e; head -c 2500000 /dev/urandom >d/confidential; ln d/confidential hard; ln -s d/e link; mkfifo fifo
              truncate -s 9M holes; echo end >>holes; chown 7:8 holes; chmod 2750 d; setfacl -m u:9:r holes'''

    def run_unit(self, node, arguments):
        unit = configparser.ConfigParser(interpolation=None)
        unit.read(PACKAGING / 'pactfs-backup@.service.in')
        return node.shell(f'ARGUMENTS="{arguments}"; ' + unit['Service']['ExecStart'].replace('@BINDIR@/', ''))

    def check_ages(self, node):
        self.assertRegex(node.run('volume', 'show', 'work').stdout, r'\nbackup    \d+ s ago\n')
        self.assertIn('\nbackup    none recorded\n', node.run('volume', 'show', 'scratch').stdout)
        self.assertEqual(re.findall(r'^backup +(\w+): \d+ s ago', node.run('doctor', code=None).stdout, re.M), ['work'])
        times = dict(re.findall(r'last_backup_time_seconds{volume="(\w+)"} (.*)', node.run('metrics', node.home).stdout))
        self.assertEqual((float(times['work']), times['scratch']), (node.json('volume', 'show', 'work')['last_backup'], '0'))

    def check_clients(self, node):
        """As in the CronJob. The first volume fails, because its backups are encrypted."""
        client = self.machine('client').join(node, role='client')
        self.assertIn('only a node', client.run('backup', 'list', 's3:far', code=1).stderr)
        self.assertIn('no volume matches', client.run('backup', 'create', '--where', 'tier=tin', 'folder', code=1).stderr)
        client.run('backup', 'create', 'scratch', 'folder', *self.key)
        until('it is recorded', lambda: node.json('volume', 'show', 'scratch')['last_backup'])
        selector = re.search('--where=.*', (PACKAGING / 'helm/pactfs/templates/backup.yaml').read_text())[0]
        made = client.json('backup', 'create', selector, 'folder', code=1)
        self.assertEqual([(one['volume'], one['ok']) for one in made['volumes']], [('scratch', False), ('work', True)])

    def test_the_cell_is_destroyed(self):
        node = self.cell(2 + SOAK)[0]
        for name in 'work', 'scratch':
            node.create(name, f'replicas={len(self.machines)}')
        node.run('volume', 'label', 'work', 'tier=gold')
        where, uuid = node.mount('work'), node.json('volume', 'show', 'work')['uuid']
        node.shell(self.FILL.format(where))
        node.add_store('far', self.proxy, '--prefix', 'lab')
        self.prefix, self.key = 'lab/backups', ('--key', self.path('key'))
        self.assertIn("'work': backup 1, everything", self.run_unit(node, '--where tier=gold s3:far --key key --keep 30').stdout)
        os.setxattr(f'{where}/holes', 'user.colour', b'blue')
        node.shell(f'echo more >>{where}/hard; mv {where}/d/e {where}/f; rsync -aHAXS {where}/ expected/')
        self.assertLess(node.json('backup', 'create', 'work', 's3(FAR)', *self.key)['size'], 200_000)
        self.assertEqual({data[:13] for key, data in self.objects().items() if re.search('/0{15}-|/index-', key)}, {b'pactfs sealed'})
        until('all nodes have the time', lambda: all(one.json('volume', 'show', 'work')['last_backup'] for one in self.machines))
        self.check_ages(node)
        self.check_clients(node)
        node.umount(where)
        self.kill(*self.machines)
        for machine in self.machines:
            shutil.rmtree(machine.home)

        new = self.machine('new')
        new.run('backup', 'restore', *self.target(), 'restored')
        self.assert_same(self.path('expected'), self.path('restored'))
        self.assert_same(self.path('expected'), self.unpack(uuid))
        new.init()
        for number in range(1 + SOAK):
            self.machine(f'new{number}').join(new)
        self.prefix += f'/{uuid}'
        new.run('backup', 'restore', *self.target(), 'again', '--create', 'work')
        self.assert_same(self.path('expected'), self.path('again'))
        self.assertEqual(new.json('volume', 'show', 'work')['labels'], {'tier': 'gold'})


if __name__ == '__main__':
    harness.main()
