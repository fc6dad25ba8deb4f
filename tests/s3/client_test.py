#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The S3 client against a server that throttles, fails, stalls and cuts its answers."""
import email.utils
import json
import os
import socket
import ssl
import subprocess
import tempfile
import time
import unittest

from harness import s3_server

ATTEMPTS = 4
SEGMENT, STORED = 4100, 4152
DATA = os.urandom(3 << 20)
PASSING = [(503, 'SlowDown'), (500, 'InternalError'), (502, ''), (504, ''), (429, ''), (400, 'RequestTimeout'),
           (409, 'OperationAborted'), 'hang up']


class Client(unittest.TestCase):
    def setUp(self):
        self.server = self.new_server()
        self.server.objects['in/a'] = DATA
        self.store = {'endpoint': self.server.endpoint, 'bucket': s3_server.BUCKET, 'region': s3_server.REGION,
                      'key_id': s3_server.KEY_ID, 'secret': s3_server.SECRET}

    def new_server(self, host='127.0.0.1'):
        server = s3_server.Server((host, 0))
        self.addCleanup(server.end)
        return server

    def call(self, *words, faults=(), stall=60, body=b'', **env):
        self.server.faults, self.server.requests = list(faults), []
        return subprocess.run([os.environ['S3_TOOL'], json.dumps(self.store), str(stall), *map(str, words)], input=body,
                              capture_output=True, timeout=200, check=False, env={**os.environ, **env})

    def good(self, *words, **options):
        done = self.call(*words, **options)
        self.assertEqual((done.returncode, done.stderr), (0, b''))
        return done.stdout

    def bad(self, says, requests, *words, **options):
        done = self.call(*words, **options)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertRegex(done.stderr.decode(), says)
        self.assertEqual(len(self.server.requests), requests)
        for key in (s3_server.KEY_ID, s3_server.SECRET):
            self.assertNotIn(key.encode(), done.stderr)
        return done.stdout

    def test_objects(self):
        self.good('put', 'b', body=DATA)
        self.assertEqual(self.server.objects['in/b'], DATA)
        self.assertEqual(self.good('get', 'b', 4100, 1 << 20), DATA[4100:][:1 << 20])
        self.assertEqual(self.good('get', 'b', 7, 9, faults=['range with 200']), DATA[7:16])
        self.good('delete', 'b')
        self.good('delete', 'b', faults=[(404, 'NoSuchKey')])
        self.bad('^NOENT', 1, 'get', 'b', 0, 1)

    def test_what_may_pass_is_repeated(self):
        for fault in PASSING:
            with self.subTest(fault):
                self.assertEqual(self.good('get', 'a', 1, 9, faults=[fault] * (ATTEMPTS - 1)), DATA[1:10])
                self.assertEqual(self.bad('^TIMEOUT', ATTEMPTS, 'get', 'a', 1, 9, faults=[fault] * 9), b'')
        self.assertEqual(self.good('get', 'a', 1, 9000, faults=['cut']), DATA[1:9001])
        self.good('put', 'b', body=DATA, faults=[(503, 'SlowDown'), 'hang up'])
        self.assertEqual(self.server.objects['in/b'], DATA)

    def test_retry_after(self):
        for value in lambda: '1', lambda: email.utils.formatdate(time.time() + 3, usegmt=True):
            began = time.monotonic()
            self.good('get', 'a', 1, 9, faults=[(503, 'SlowDown', [('Retry-After', value())])])
            self.assertGreaterEqual(time.monotonic() - began, 1)

    def test_keys_that_xml_forbids(self):
        self.server.objects.update({f'in/v/{name}': b'' for name in ('&#x1;', '\x02 & \uffff', 'a&amp;b', 'z')})
        self.assertEqual(self.good('list', 'v/').split(b'\0')[2:], [b'v/a&b', b'v/z', b''])

    def test_a_silent_server(self):
        self.assertEqual(self.good('get', 'a', 1, 9, faults=['silence'], stall=2), DATA[1:10])

    @unittest.skipUnless(os.geteuid() == 0, 'a mount namespace needs root')
    def test_the_authorities_of_fedora(self):
        top = self.enterContext(tempfile.TemporaryDirectory())
        bundle = f'{top}/pki/ca-trust/extracted/pem/tls-ca-bundle.pem'
        os.makedirs(os.path.dirname(bundle))
        subprocess.run(['openssl', 'req', '-x509', '-newkey', 'ed25519', '-nodes', '-keyout', f'{top}/key', '-out', bundle, '-subj', '/CN=s3',
                        '-addext', 'subjectAltName=IP:127.0.0.1'], capture_output=True, check=True)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(bundle, f'{top}/key')
        plain = self.server.get_request
        self.server.get_request = lambda: (context.wrap_socket(plain()[0], server_side=True), ('127.0.0.1', 0))
        self.store['endpoint'] = self.server.endpoint.replace('http:', 'https:')
        self.bad('^TIMEOUT.*certificate', 0, 'get', 'a', 1, 9)
        words = [os.environ['S3_TOOL'], json.dumps(self.store), '60', 'get', 'a', '1', '9']
        self.assertEqual(subprocess.check_output(['unshare', '--mount', 'sh', '-c', f'mount --bind {top} /etc && exec "$@"', 'sh', *words]), DATA[1:10])

    def test_no_server(self):
        with socket.socket() as taken:
            taken.bind(('127.0.0.1', 0))
            self.store['endpoint'] = f'http://127.0.0.1:{taken.getsockname()[1]}'
            self.bad('^TIMEOUT.*connect', 0, 'get', 'a', 1, 9)

    def test_refusals_are_not_repeated_and_are_no_absence(self):
        self.bad('^ACCES.*AccessDenied', 1, 'get', 'a', 1, 9, faults=[(403, 'AccessDenied')])
        self.bad('^ACCES.*507', 1, 'put', 'b', faults=[(507, 'XMinioStorageFull')])
        self.bad('^ACCES.*404', 1, 'delete', 'a', faults=[(404, '')])
        self.bad('^ACCES.*Range', 1, 'get', 'a', 1, 9, faults=['no ranges'])
        self.bad('^CORRUPT', 1, 'get', 'a', len(DATA) - 1, 2)
        self.bad('^CORRUPT', 1, 'get', 'a', len(DATA), 2)
        self.store['bucket'] = 'other'
        self.bad('^ACCES.*NoSuchBucket', 1, 'get', 'a', 1, 9)
        self.store['secret'] = 'wrong'
        self.bad('^ACCES.*secret key is wrong', 1, 'get', 'a', 1, 9)

    def test_only_the_endpoint_is_asked(self):
        other = self.new_server()
        self.bad('^ACCES.*region', 1, 'get', 'a', 1, 9, faults=[(301, 'PermanentRedirect', [('Location', other.endpoint + '/bucket/in/a')])])
        self.good('get', 'a', 1, 9, http_proxy=other.endpoint, all_proxy=other.endpoint, no_proxy='', NO_PROXY='')
        self.assertEqual(other.requests, [])

    def test_a_temporary_redirect(self):
        near, far = self.new_server(), self.new_server('127.0.0.2')

        def redirect(url):
            return 307, 'TemporaryRedirect', [('Location', url + '/another/object')]
        self.good('put', 'b', body=DATA, faults=[redirect(near.endpoint)])
        self.assertEqual(near.objects, {'in/b': DATA})
        self.good('list', '', faults=[redirect(near.endpoint)])
        self.assertEqual(near.requests[1:], [('LIST', '')])
        self.bad(f'^TIMEOUT.*{far.endpoint} is not followed.*--endpoint', ATTEMPTS, 'put', 'b', faults=[redirect(far.endpoint)] * 9)
        self.assertEqual(far.requests, [])
        near.fault = lambda *_: redirect(self.server.endpoint)
        self.bad('^TIMEOUT.*307', 2, 'get', 'a', 1, 9, faults=[redirect(near.endpoint)] * 9)  # three hops, and no more

    def test_the_region_hint(self):
        self.store['region'] = 'us-east-1'
        self.server.objects.update({f'in/v/{i}': b'' for i in range(5)})
        self.good('list', 'v/')
        self.assertEqual(len(self.server.requests), 1 + 3)
        self.store['region'] = s3_server.REGION
        self.bad('^ACCES.*--region eu-far-2', 1, 'get', 'a', 1, 9, faults=[(301, 'PermanentRedirect', [('X-Amz-Bucket-Region', 'eu-far-2')])])

    def test_the_message_of_the_server(self):
        message = f'The quota of {s3_server.KEY_ID}\nis used up'
        self.bad(r'^ACCES: HTTP 403 QuotaExceeded "The quota of \[key\]\?is used up"', 1, 'put', 'b', faults=[(403, 'QuotaExceeded', (), message)])

    def test_a_deletion_frees_every_version(self):
        self.server.versioned = True  # a is older than that
        for key in 'b', 'b', 'c':
            self.good('put', key, body=b'data')
        self.server.store('in/c', None)
        for key in 'abcd':
            self.assertEqual(self.good('delete', key, faults=[None, (503, 'SlowDown')]), b'')
        self.assertEqual((self.server.objects, self.server.versions), ({}, {}))

    def test_object_lock(self):
        self.server.versioned = self.server.locked = True
        self.good('put', 'b', body=DATA)
        for key in 'abb':
            self.assertRegex(self.good('delete', key), b'^hidden: .*protected by object lock')
        self.assertEqual(self.server.objects, {})
        self.good('put', 'c', body=b'data')
        self.bad('^ACCES', 3, 'delete', 'c', faults=[None] + [(403, 'AccessDenied')] * 9)

    def test_keys_are_read_for_each_attempt(self):
        path = self.enterContext(tempfile.TemporaryDirectory()) + '/keys'
        self.store = {'endpoint': self.server.endpoint, 'bucket': s3_server.BUCKET, 'region': s3_server.REGION, 'keys_file': path}
        self.server.token = 'new/+=' * 500

        def renew(token):
            with open(path, 'w', encoding='utf-8') as file:
                file.write(f'{s3_server.KEYS}aws_session_token = {token}\n')
        self.bad(f'^TIMEOUT.*{path}.*No such file', 0, 'get', 'a', 1, 9)
        renew('old')
        self.bad(r'^TIMEOUT.*ExpiredToken "The token \[key\] has.*renew', ATTEMPTS, 'get', 'a', 1, 9)
        self.server.fault = lambda *_: renew(self.server.token)
        self.assertEqual(self.good('get', 'a', 1, 9), DATA[1:10])
        self.assertEqual(len(self.server.requests), 2)

    def test_encryption(self):
        self.store['encryption_key'] = '1f' * 32
        objects = self.server.objects
        self.good('put', 'b', body=DATA)
        self.assertFalse(any(DATA[at:at + 16] in objects['in/b'] for at in range(0, len(DATA), 100000)))
        self.assertEqual(self.good('get', 'b', 200 * SEGMENT, SEGMENT), DATA[200 * SEGMENT:][:SEGMENT])
        self.assertEqual(self.server.bytes_sent, STORED)
        for offset, length in (0, len(DATA)), (SEGMENT - 1, 2), (len(DATA) - 1, 1):
            self.assertEqual(self.good('get', 'b', offset, length), DATA[offset:][:length])
        objects['in/renamed'], objects['in/b'] = objects['in/b'], objects['in/b'][:2 * STORED]
        for key, offset in ('renamed', 0), ('a', 0), ('b', 2 * SEGMENT - 1), ('b', 2 * SEGMENT):
            self.assertEqual(self.bad('^CORRUPT', 1, 'get', key, offset, 2), b'')
        self.store['encryption_key'] = '2f' * 32
        self.bad('^ACCES.*another key', 1, 'get', 'b', SEGMENT, 1)

    def test_listings(self):
        self.server.objects.update({f'in/v/{i}': b'' for i in range(5)})
        first = b'v/0\0v/1\0'
        whole = first + b'v/2\0v/3\0v/4\0'
        self.assertEqual(self.good('list', 'v/'), whole)
        self.assertEqual(len(self.server.requests), 3)
        self.assertEqual(self.good('list', 'none/'), b'')
        self.assertEqual(self.good('list', 'v/', faults=['empty page']), whole)
        self.bad('does not advance', 2, 'list', 'v/', faults=[None, 'empty page'])
        for fault in ('cut', 'half a document', 'no token', 'no verdict', (503, 'SlowDown'), (200, 'InternalError')):
            with self.subTest(fault):
                self.assertEqual(self.good('list', 'v/', faults=[None, fault, fault]), whole)
                self.server.fault = lambda _, query, fault=fault: fault if 'continuation-token' in query else None
                done = self.call('list', 'v/')
                del self.server.fault
                self.assertEqual((done.returncode, done.stdout, done.stderr[:7]), (1, first, b'TIMEOUT'))


if __name__ == '__main__':
    unittest.main()
