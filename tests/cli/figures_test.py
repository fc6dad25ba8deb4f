#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Figures: what metrics prints is what Prometheus reads and the documents list; who top sees; what the log says."""
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import time

from harness import volume

DOCUMENT = os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../docs/reference/metrics.md')
SAMPLE = re.compile(r'([a-z_]+)(?:\{((?:[a-z]+="(?:[^"\\\n]|\\[\\"n])*",?)*)\})? (\S+)\Z')
TIME = r'\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z pactfs: '

# Makes files, reads and syncs them, until its standard input ends.
WORK = '''
import os, select, sys
os.chdir(sys.argv[1])
os.makedirs('deep/er', exist_ok=True)
while True:
    fd = os.open('deep/er/file', os.O_RDWR | os.O_CREAT)
    os.write(fd, b'x' * 5000)
    os.fsync(fd)
    os.close(fd)
    os.rename('deep/er/file', 'deep/er/other')
    if select.select([sys.stdin], [], [], 0)[0]:
        break
'''


class Figures(volume.Case):
    def samples(self, text):
        """{(name, labels): value}, after looking at the text as Prometheus would."""
        found, kinds, family = {}, {}, None
        for line in text.splitlines():
            if line.startswith('# HELP '):
                family = line.split(' ')[2]
                self.assertNotIn(family, kinds, 'its samples are not together')
            elif line.startswith('# TYPE '):
                name, kinds[family] = line.split(' ')[2:]
                self.assertEqual(name, family)
            else:
                match = SAMPLE.match(line)
                self.assertTrue(match, line)
                name, labels, value = match.groups()
                own = re.sub('_(bucket|sum|count)$', '', name) if kinds[family] == 'histogram' else name
                self.assertEqual(own, family)
                self.assertEqual(family.endswith('_total'), kinds[family] == 'counter', family)
                self.assertNotIn((name, labels), found)
                found[name, labels] = float(value)
        if shutil.which('promtool'):
            done = subprocess.run(['promtool', 'check', 'metrics'], input=text, capture_output=True, text=True, check=False)
            self.assertEqual((done.returncode, done.stdout + done.stderr), (0, ''))
        self.documented(kinds)
        return found

    def documented(self, names):
        with open(DOCUMENT, encoding='utf-8') as file:
            listed = set(re.findall(r'^\| (.*?) \|', file.read(), re.M))
        listed = set(re.findall(r'`(pactfs_\w+)`', ' '.join(listed)))
        self.assertEqual(set(names) - listed, set())
        self.seen = getattr(self, 'seen', set()) | set(names)
        self.listed = listed

    def work(self):
        child = subprocess.Popen(['python3', '-c', WORK, self.mount], stdin=subprocess.PIPE)
        self.children.append(child)
        return child

    def end(self, child):
        child.stdin.close()
        self.assertEqual(child.wait(volume.TIMEOUT), 0)

    # --- one volume ---

    def test_volume(self):
        odd = os.path.join(self.top, 'a "home"\\\n\x1b[2J')
        self.up(odd)
        self.end(self.work())
        found = self.samples(self.good('metrics', odd))
        labels = next(labels for name, labels in found if name == 'pactfs_store_live_bytes')
        self.assertTrue(labels.endswith(r'/a \"home\"\\\\x0a\\x1b[2J"'), labels)
        count = 'pactfs_mount_operation_duration_seconds_count'
        for op in ('create', 'write', 'sync', 'rename'):
            self.assertGreaterEqual(found[count, f'{labels},op="{op}"'], 1, op)
        self.assertGreaterEqual(found['pactfs_mount_written_bytes_total', labels], 5000)
        self.assertGreater(found['pactfs_mount_wait_seconds_total', labels + ',for="disk_sync"'], 0)
        self.assertGreaterEqual(found['pactfs_store_sync_duration_seconds_count', labels], 1)
        self.assertEqual(self.samples(self.good('metrics', self.mount)).keys(), found.keys())
        with open('/dev/full', 'w', encoding='utf-8') as full:
            done = subprocess.run([volume.BINARY, 'metrics', odd], stdout=full, stderr=subprocess.PIPE, text=True, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn('could not be written', done.stderr)
        self.down(odd)
        self.good('metrics', odd, code=3)

    def test_top(self):
        self.up()
        self.good('top', '--json', self.home)  # names are noted from the first look on, and Linux asks for none twice
        child = self.work()
        deadline = time.monotonic() + volume.TIMEOUT
        answer = {'volumes': [{'operations': 0}]}
        while answer['volumes'][0]['operations'] <= 10 and time.monotonic() < deadline:  # it shows whole windows of time
            answer = json.loads(self.good('top', '--json', self.home))
        text = self.good('top', '--sort', 'time', self.mount)
        self.end(child)
        one, = answer['volumes']
        self.assertEqual(one['at'], self.mount)
        self.assertGreater(one['operations'], 10)
        self.assertGreaterEqual(one['longest_us'], one['median_us'] * 0.7)
        users = {user['who']: user for user in one['users']}
        self.assertEqual(users['python3']['uid'], os.geteuid())
        self.assertIn('/deep/er', [file.get('path') for file in one['files']])
        for words in ('python3', '/deep/er', 'operations/s', 'OPS/S'):
            self.assertIn(words, text)

    def test_words(self):
        self.bad('top', '--sort', 'tim', code=2, says=["did you mean 'time'"])
        for command in ('top', 'metrics', 'log'):
            self.bad(command, self.home, says=['no PactFS home'])
        self.bad('log', self.home, '--log', 'loud', code=2, says=['error, info or debug', "'loud'"])
        for slow in ('0ms', '5', '-1s', 'soon'):
            self.bad('log', self.home, f'--slow={slow}', code=2, says=['500ms', slow])
        self.bad('up', self.home, '--slow', 'x', code=2, says=['500ms'])
        self.assertFalse(os.path.exists(self.home))

    # --- the log ---

    def log(self):
        with open(os.path.join(self.home, 'log'), encoding='utf-8') as file:
            return file.read().splitlines()

    def test_log(self):
        self.good('up', self.home, '--mount', self.mount, '--slow', '1ms')
        with open(os.path.join(self.mount, "it's\nlong"), 'wb') as file:
            file.write(bytes(30 << 20))
            file.flush()
            os.fsync(file.fileno())
        slow = [line for line in self.log() if 'slow: ' in line]
        self.assertTrue(slow, self.log())
        for line in self.log():
            self.assertRegex(line, '^' + TIME)
        self.assertRegex('\n'.join(slow), rf'slow: sync of python3 \({os.getpid()}\) took \d+ ms, of which it waited \d+ ms for a disk sync')
        self.assertIn('slow operations: off', self.good('log', self.home, '--slow', 'off', '--log', 'error'))
        self.assertIn('level error', self.good('log', self.home))
        before = len(self.log())
        self.good('umount', self.home)
        self.good('mount', self.mount, self.home)
        self.assertEqual(len(self.log()), before)

    def test_systemd_hears_the_level(self):
        path = os.path.join(self.top, 'journal')
        with open(path, 'wb') as file:
            about = os.fstat(file.fileno())
            child = subprocess.Popen([volume.BINARY, 'serve', self.home], stderr=file, stdout=subprocess.DEVNULL,
                                     env={**os.environ, 'JOURNAL_STREAM': f'{about.st_dev}:{about.st_ino}'})
        child.terminate()
        child.wait(volume.TIMEOUT)
        with open(path, encoding='utf-8') as file:
            for line in file:
                self.assertRegex(line, '^<6>[a-z]')

    # --- a cell ---

    def hang(self, env):
        """A program waits for a node that stands still: who looks at the mount sees for how long, and for what."""
        node = self.pid()
        os.kill(node, signal.SIGSTOP)
        try:
            child = subprocess.Popen(['mkdir', os.path.join(self.mount, 'late')])
            self.children.append(child)
            waits = re.compile(r'^pactfs_mount_operations_waiting\{.*for="answer"\} 1$', re.M)
            while not waits.search(self.good('metrics', self.mount, env=env)):
                self.assertIsNone(child.poll())
            one, = json.loads(self.good('top', '--json', self.mount, env=env))['volumes']
            self.assertEqual((one['running'], one['awaits']), (1, "a replica's answer"))
            self.assertGreater(one['oldest_us'], 0)
        finally:
            os.kill(node, signal.SIGCONT)
        self.assertEqual(child.wait(volume.TIMEOUT), 0)

    def test_cell(self):
        """A node and a mount are told about in one text, and in one picture."""
        env = dict(os.environ, HOME=self.top, PACTFS_CELLS=os.path.join(self.top, 'cells'))
        with socket.create_server(('127.0.0.1', 0)) as probe:
            port = probe.getsockname()[1]
        self.addCleanup(self.run_pactfs, 'down', '--force', self.home, env=env)
        self.good('init', self.home, '--listen', f'127.0.0.1:{port}', '--name', 'alpha', env=env)
        self.good('volume', 'create', 'work', 'replicas=2', 'least=1', 'apart=yes', '--home', self.home, env=env)
        self.addCleanup(self.run_pactfs, 'umount', '--force', self.mount, '--home', self.home, env=env)
        self.good('mount', 'work', self.mount, '--home', self.home, env=env)
        child = self.work()
        answer = json.loads(self.good('top', 'work', '--json', '--home', self.home, env=env))
        self.end(child)
        by_mounted = {one['mounted']: one for one in answer['volumes']}
        self.assertEqual((by_mounted[True]['at'], by_mounted[False]['at']), (self.mount, 'alpha'))
        self.assertEqual([user['who'] for user in by_mounted[False]['users']], ['alpha'])
        self.assertIn('/deep/er', [file.get('path') for file in by_mounted[True]['files']])
        self.good('hoard', 'create', 'work', '--home', self.home, env=env)
        found = self.samples(self.good('metrics', self.home, env=env))
        self.good('hoard', 'delete', 'work', '--home', self.home, env=env)
        self.assertEqual(found['pactfs_taken_whole', f'volume="work",mount="{self.mount}"'], 1)
        self.assertEqual(found['pactfs_volume_serves', 'volume="work"'], 1)
        self.assertEqual(found['pactfs_mount_reachable', f'volume="work",mount="{self.mount}"'], 1)
        self.assertGreater(found['pactfs_replica_request_duration_seconds_count', 'volume="work",request="change"'], 0)
        self.assertGreater(found['pactfs_registry_request_duration_seconds_count', 'request="change"'], 0)
        gone = {name for name in self.listed - self.seen if not name.startswith(('pactfs_volume_replica_', 'pactfs_volume_chunk', 'pactfs_cache_',
                                                                                   'pactfs_volume_standby_', 'pactfs_volume_quotas', 'pactfs_quota_'))}
        self.assertEqual(gone, set(), 'the document lists what there is not')
        self.hang(env)
        self.assertIn('2 processes', self.good('log', self.home, '--slow', '1s', env=env))


if __name__ == '__main__':
    volume.main()
