# SPDX-License-Identifier: MIT
"""A small S3 server on loopback that makes faults on request. It verifies Signature Version 4 by itself."""
import base64
import hashlib
import hmac
import http.server
import re
import threading
import urllib.parse

BUCKET, REGION = 'bucket', 'eu-test-1'
KEY_ID, SECRET = 'TESTKEYID7Q', 'test/secret+of:the=store'
KEYS = f'[default]\naws_access_key_id = {KEY_ID}\naws_secret_access_key = {SECRET}\n'


def quote(text):
    return urllib.parse.quote(text, safe='')


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = 'HTTP/1.1'
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def send(self, status, body=b'', headers=(), cut=False):
        self.send_response(status)
        for name, value in (('Content-Length', len(body)), *headers):
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body[:len(body) // 2] if cut else body)
        self.close_connection = self.close_connection or cut

    def refuse(self, status, code, headers=()):
        """As Amazon's, the document quotes the access key."""
        self.send(status, f'<?xml version="1.0"?><Error><Code>{code}</Code><Message>{KEY_ID}</Message></Error>'.encode(), headers)

    def signature_fault(self, path, query, body):
        found = re.fullmatch(r'AWS4-HMAC-SHA256 Credential=([^/]+)/([^,]+), ?SignedHeaders=([^,]+), ?Signature=(\w+)',
                             self.headers.get('Authorization', ''))
        if not found or found[1] != KEY_ID:
            return 'InvalidAccessKeyId'
        names, digest = found[3].split(';'), hashlib.sha256(body).hexdigest()
        if self.headers['x-amz-content-sha256'] != digest or not {'host', 'x-amz-content-sha256', 'x-amz-date'} <= set(names):
            return 'XAmzContentSHA256Mismatch'
        scope = [self.headers['x-amz-date'][:8], REGION, 's3', 'aws4_request']
        request = [self.command, path, '&'.join(f'{quote(name)}={quote(value)}' for name, value in sorted(query.items())),
                   *(f'{name}:{self.headers[name]}' for name in names), '', found[3], digest]
        signed = ['AWS4-HMAC-SHA256', self.headers['x-amz-date'], '/'.join(scope), hashlib.sha256('\n'.join(request).encode()).hexdigest()]
        key = f'AWS4{self.server.secret}'.encode()
        for part in (*scope, '\n'.join(signed)):
            key = hmac.digest(key, part.encode(), 'sha256')
        return None if key.hex() == found[4] else 'SignatureDoesNotMatch'

    def listing(self, query, fault):
        after = base64.b64decode(query.get('continuation-token', ''))[3:].decode()
        keys = sorted(key for key in list(self.server.objects) if key.startswith(query['prefix']) and key > after)
        page = [] if fault == 'empty page' else keys[:min(int(query['max-keys']), self.server.page_keys)]
        token = base64.b64encode(b'\xfb\xff\xbf' + (page[-1] if page else after).encode()).decode()  # it begins with +/+/
        more = len(page) < len(keys)
        parts = ['' if fault == 'no verdict' else f'<IsTruncated>{str(more).lower()}</IsTruncated>',
                 f'<NextContinuationToken>{token}</NextContinuationToken>' if more and fault != 'no token' else '',
                 *(f'<Contents><Key>{key}</Key><Size>1</Size></Contents>' for key in page)]
        xml = f'<ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">{"".join(parts)}</ListBucketResult>'.encode()
        self.send(200, xml[:-19] if fault == 'half a document' else xml, cut=fault == 'cut')

    def get(self, key, fault):
        data = self.server.objects.get(key)
        first, last = map(int, self.headers['Range'][6:].split('-'))
        if data is None:
            self.refuse(404, 'NoSuchKey')
        elif fault == 'no ranges':
            self.send(200, data)
        elif first >= len(data):
            self.refuse(416, 'InvalidRange')
        else:
            self.send(206, data[first:last + 1], cut=fault == 'cut')

    def serve(self):
        server, url = self.server, urllib.parse.urlsplit(self.path)
        query = dict(urllib.parse.parse_qsl(url.query))
        body = self.rfile.read(int(self.headers.get('Content-Length', 0)))
        bucket, _, key = url.path[1:].partition('/')
        verb = self.command if key else 'LIST'
        server.requests.append((verb, key))
        fault = server.fault(verb, query)
        refusal = self.signature_fault(url.path, query, body)
        if refusal or bucket != BUCKET:
            self.refuse(403 if refusal else 404, refusal or 'NoSuchBucket')
        elif isinstance(fault, tuple):
            self.refuse(*fault)
        elif fault in ('hang up', 'silence'):
            self.close_connection = True
            if fault == 'silence':
                self.rfile.read(1)  # until the client gives up
        elif verb == 'LIST':
            self.listing(query, fault)
        elif verb == 'GET':
            self.get(key, fault)
        elif verb == 'PUT':
            server.objects[key] = body
            self.send(200)
        else:
            server.objects.pop(key, None)
            self.send(204)

    do_GET = do_PUT = do_DELETE = serve


class Server(http.server.ThreadingHTTPServer):
    """`faults` are for the next requests, one each; or replace `fault`. A tuple is a status and an error code."""
    request_queue_size = 64

    def __init__(self, address=('127.0.0.1', 0)):
        super().__init__(address, Handler)
        self.endpoint = f'http://{address[0]}:{self.server_port}'
        self.objects, self.requests, self.faults, self.page_keys, self.secret = {}, [], [], 1000, SECRET
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def fault(self, _verb, _query):
        return self.faults.pop(0) if self.faults else None

    def handle_error(self, *_):
        pass  # a client has cancelled

    def end(self):
        self.shutdown()
        self.server_close()
