#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""pactfs records in a plain directory: the verbs, what other programs read, and errors that change nothing."""
import contextlib
import json
import os
import sqlite3
import subprocess

from harness import volume


class Records(volume.Case):
    def records(self, *words, feed=b'', code=0):
        """The output, or after a failure the message."""
        done = subprocess.run([os.path.abspath(volume.BINARY), 'records', *words], input=feed, capture_output=True, cwd=self.top,
                              timeout=volume.TIMEOUT, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr.decode() if code else done.stdout

    def database(self, name='db'):
        return contextlib.closing(sqlite3.connect(os.path.join(self.top, name), isolation_level=None))

    def keys(self, *words):
        return [record['key'] for record in json.loads(self.records('scan', 'db', '--json', *words))['records']]

    def test_verbs(self):
        for key, value in (('nut', '1'), ('bolt', '007'), ('böse', 'a\tb'), ('Z', ' '), ('bolt-m4', '1e3'), ('nut', '2')):
            self.assertEqual(self.records('put', 'db', key, value), b'')
        self.assertEqual(self.records('get', 'db', 'bolt'), b'007\n')
        listed = self.records('scan', 'db')
        self.assertEqual(listed.decode(), 'Z\t" "\nbolt\t007\nbolt-m4\t1e3\nböse\t"a\tb"\nnut\t2\n')
        self.assertEqual(self.records('load', 'copy', feed=listed), b'Loaded 5 records into copy\n')
        self.assertEqual(self.records('scan', 'copy'), listed)
        self.assertEqual(self.keys('--from', 'bolt-m4', '--to', 'nut'), ['bolt-m4', 'böse', 'nut'])
        self.assertEqual(self.keys('--prefix', 'b', '--from', 'bolt-', '--to', 'z'), ['bolt-m4', 'böse'])
        self.assertEqual(self.keys('--prefix', 'b', '--limit', '1'), ['bolt'])
        self.assertEqual(json.loads(self.records('delete', 'db', 'nut', '--json')), {'ok': True})
        for verb in ('get', 'delete'):
            self.assertIn("has no record 'nut'", self.records(verb, 'db', 'nut', code=1))

    def test_any_bytes_are_a_value(self):
        for value in (b'', b'line\n', b'\0\xff'):
            self.records('put', 'db', 'k', '--stdin', feed=value)
            self.assertEqual(self.records('get', 'db', 'k', '--raw'), value)
        self.assertEqual(json.loads(self.records('get', 'db', 'k', '--json')), {'ok': True, 'key': 'k', 'value_hex': '00ff'})

    def test_a_value_may_be_negative_or_empty(self):
        for value in ('-5', '-.5', ''):
            self.records('put', 'db', 'k', value)
            self.assertEqual(self.records('get', 'db', 'k', '--raw').decode(), value)

    def test_scan_then_load_changes_no_value(self):
        values = {'cr': b'a\r\nb\rc\r', 'empty': b'', 'bytes': b'\0\xff', 'quotes': b'a,"b"', 'long': b'x\r' * (1 << 20)}
        for key, value in values.items():
            self.records('put', 'db', key, '--stdin', feed=value)
        self.records('load', 'copy', '--no-header', feed=self.records('scan', 'db'))
        self.assertEqual({key: self.records('get', 'copy', key, '--raw') for key in values}, values)

    def test_a_key_column_that_is_not_the_first_is_named(self):
        for options, noted in ((['--header'], True), (['--key', 'key'], False)):
            done = subprocess.run([os.path.abspath(volume.BINARY), 'records', 'load', 'db', *options], input=b'song,key\nhelp,A\n',
                                  capture_output=True, cwd=self.top, timeout=volume.TIMEOUT, check=True)
            self.assertEqual(b"from column 2, which is named 'key'" in done.stderr, noted)
        self.assertEqual(json.loads(self.records('load', 'db', '--header', '--json', feed=b'song,key\nhelp,A\n'))['key_column'], 2)

    def test_scan_json_does_not_grow_with_the_records(self):
        self.records('load', 'db', '--no-header', feed=b''.join(b'k%d\t%d\n' % (i, i) for i in range(200000)))
        peaks = []
        for limit in ('50000', '200000'):
            with subprocess.Popen(
                    [os.path.abspath(volume.BINARY), 'records', 'scan', 'db', '--json', '--limit', limit], cwd=self.top, stdout=subprocess.PIPE,
                    env={**os.environ, 'ASAN_OPTIONS': 'quarantine_size_mb=0'}) as scan:
                first = scan.stdout.read(1)  # it has read all records, and now waits for the pipe
                with open(f'/proc/{scan.pid}/status', encoding='ascii') as status:
                    peaks.append(next(int(line.split()[1]) for line in status if line.startswith('VmHWM')))
                self.assertEqual(len(json.loads(first + scan.stdout.read())['records']), int(limit))
        self.assertLess(peaks[1] - peaks[0], 16 << 10, 'KiB')
        self.assertEqual(self.keys('--prefix', 'none'), [])

    def test_a_doubtful_first_row_is_named(self):
        for table, options, noted in ((b'name,line1\na,b\n', [], True), (b'name,line1\na,b\n', ['--no-header'], False), (b'a,1\nb,c\n', [], False)):
            done = subprocess.run([os.path.abspath(volume.BINARY), 'records', 'load', 'db', *options], input=table, capture_output=True,
                                  cwd=self.top, timeout=volume.TIMEOUT, check=True)
            self.assertEqual(b'line 1 was loaded as a record' in done.stderr, noted)
        self.assertIn(b'"possible_header_line": 1', self.records('load', 'db', '--json', feed=b'name,line1\na,b\n'))

    def test_other_programs(self):
        self.records('load', 'db', '--key', 'part', feed=b'count;part;bin\n250;bolt;A\n')
        with self.database() as db:
            self.assertEqual(db.execute("SELECT json_extract(value, '$.count') FROM records WHERE key = 'bolt'").fetchall(), [('250',)])
            db.execute('INSERT INTO records VALUES (7, 8)')
            self.assertEqual(self.records('get', 'db', '7'), b'8\n')
            db.execute('BEGIN IMMEDIATE')
            self.assertIn('is locked', self.records('put', 'db', 'a', 'b', '--timeout', '0', code=75))

    def test_errors_change_nothing(self):
        self.records('put', 'db', 'a', '0')
        with self.database('other') as db:
            db.execute('CREATE TABLE t (k)')
        with open(os.path.join(self.top, 'text'), 'w', encoding='utf-8') as file:
            file.write('a,1\nb,2\na,1\n')
        before = volume.listing(self.top)
        for words, feed, code, says in (
                ('load db', b'a,1\nb,2\na,3\n', 1, "line 3: the key 'a' has another value in line 1"),
                ('load new', b'a,1\nb\n', 1, 'line 2: the row has no separator'),
                ('load db', b'name,city\nanna,Oslo\n', 1, 'line 1: this row looks like a header'),
                ('load new missing', b'', 1, 'missing cannot be read'),
                ('load new .', b'', 1, 'Is a directory'),
                ('load text db', b'', 1, 'there is a zero byte; save the file as UTF-8'),
                ('put text a 1', b'', 1, 'not an SQLite database'),
                ('put other a 1', b'', 1, "no table 'records'"),
                ('put . a 1', b'', 1, 'not a regular file'),
                ('get new a', b'', 1, 'No such file'),
                ('delete new a', b'', 1, 'No such file'),
                ('put db a', b'', 2, 'either a value or --stdin'),
                ('get db', b'', 2, 'something is missing'),
                ('delete db a b', b'', 2, 'one argument too many'),
                ('delete db a --prefix a', b'', 2, 'no option --prefix'),
                ('load db --separator ab', b'', 2, 'one ASCII character'),
                ('scna db', b'', 2, 'records scan')):
            with self.subTest(words):
                self.assertIn(says, self.records(*words.split(), feed=feed, code=code))
                self.assertEqual(volume.listing(self.top), before)
        self.assertEqual(json.loads(self.records('load', 'db', 'text', '--json')), {'ok': True, 'loaded': 2})
        self.assertEqual(self.records('scan', 'db'), b'a\t1\nb\t2\n')


if __name__ == '__main__':
    volume.main(verbosity=2)
