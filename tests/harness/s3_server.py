# SPDX-License-Identifier: MIT
"""A small S3 server on loopback that makes faults on request. It verifies Signature Version 4 by itself."""
import base64
import hashlib
import hmac
import http.server
import itertools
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

    def refuse(self, status, code, headers=(), message=f'Not for {KEY_ID}'):
        """As Amazon's, the document quotes the access key."""
        region = f'<Region>{REGION}</Region>' if code == 'AuthorizationHeaderMalformed' else ''
        self.send(status, f'<?xml version="1.0"?><Error><Code>{code}</Code><Message>{message}</Message>{region}</Error>'.encode(), headers)

    def signature_fault(self, path, query, body):
        found = re.fullmatch(r'AWS4-HMAC-SHA256 Credential=([^/]+)/([^,]+), ?SignedHeaders=([^,]+), ?Signature=(\w+)',
                             self.headers.get('Authorization', ''))
        if not found or found[1] != KEY_ID:
            return 403, 'InvalidAccessKeyId'
        if found[2].split('/')[1] != REGION:
            return 400, 'AuthorizationHeaderMalformed'
        if (token := self.headers['x-amz-security-token']) != self.server.token:
            return 400, 'ExpiredToken', (), f'The token {token} has expired.'
        names, digest = found[3].split(';'), hashlib.sha256(body).hexdigest()
        must = {'host', 'x-amz-date', *(name.lower() for name in self.headers if name.lower().startswith('x-amz-'))}
        if self.headers['x-amz-content-sha256'] != digest or not must <= set(names):
            return 403, 'XAmzContentSHA256Mismatch'
        scope = [self.headers['x-amz-date'][:8], REGION, 's3', 'aws4_request']
        request = [self.command, path, '&'.join(f'{quote(name)}={quote(value)}' for name, value in sorted(query.items())),
                   *(f'{name}:{self.headers[name]}' for name in names), '', found[3], digest]
        signed = ['AWS4-HMAC-SHA256', self.headers['x-amz-date'], '/'.join(scope), hashlib.sha256('\n'.join(request).encode()).hexdigest()]
        key = f'AWS4{self.server.secret}'.encode()
        for part in (*scope, '\n'.join(signed)):
            key = hmac.digest(key, part.encode(), 'sha256')
        return None if key.hex() == found[4] else (403, 'SignatureDoesNotMatch')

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
        headers = self.server.version_headers(key)
        if data is None:
            self.refuse(404, 'NoSuchKey', headers)
        elif fault == 'no ranges':
            self.send(200, data)
        elif fault == 'range with 200':
            self.send(200, data[first:last + 1], [('Content-Range', f'bytes {first}-{last}/{len(data)}')])
        elif first >= len(data):
            self.refuse(416, 'InvalidRange')
        else:
            self.server.bytes_sent += len(data[first:last + 1])
            self.send(206, data[first:last + 1], headers, cut=fault == 'cut')

    def put(self, key, body):
        checksum = self.headers['Content-MD5']
        if checksum is None and self.server.locked:
            self.refuse(400, 'InvalidRequest', (), 'Content-MD5 is required with Object Lock')
        elif checksum not in (None, base64.b64encode(hashlib.md5(body).digest()).decode()):
            self.refuse(400, 'BadDigest')
        else:
            self.server.store(key, body)
            self.send(200, b'', self.server.version_headers(key))

    def delete(self, key, version):
        server = self.server
        if version is None:
            server.store(key, None)
            self.send(204, b'', server.version_headers(key))
        elif server.locked and server.history(key).get(version) is not None:
            self.refuse(403, 'AccessDenied', (), 'Access Denied because object protected by object lock.')
        else:
            server.history(key).pop(version, None)
            server.show_newest(key)
            self.send(204)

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
            self.refuse(*refusal or (404, 'NoSuchBucket'))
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
            self.put(key, body)
        else:
            self.delete(key, query.get('versionId'))

    do_GET = do_PUT = do_DELETE = serve


class Server(http.server.ThreadingHTTPServer):
    """`faults` are for the next requests, one each; or replace `fault`. A tuple is a status and an error code.

    `objects` has what a read sees. With `versioned`, `versions` has for each key its versions by ID, oldest first; None is a delete marker.
    """
    request_queue_size = 64

    def __init__(self, address=('127.0.0.1', 0)):
        super().__init__(address, Handler)
        self.endpoint = f'http://{address[0]}:{self.server_port}'
        self.objects, self.requests, self.faults, self.page_keys, self.secret = {}, [], [], 1000, SECRET
        self.versioned, self.locked, self.versions, self.numbers = False, False, {}, itertools.count()
        self.token, self.bytes_sent = None, 0
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def fault(self, _verb, _query):
        return self.faults.pop(0) if self.faults else None

    def history(self, key):
        return self.versions.setdefault(key, {'null': self.objects[key]} if key in self.objects else {})

    def show_newest(self, key):
        self.show(key, next(reversed(self.versions[key].values()), None))
        if not self.versions[key]:
            del self.versions[key]

    def show(self, key, data):
        if data is None:
            self.objects.pop(key, None)
        else:
            self.objects[key] = data

    def store(self, key, data):
        if self.versioned:
            self.history(key)[f'v+/{next(self.numbers)}='] = data
        self.show(key, data)

    def version_headers(self, key):
        """As some servers do, it does not name the version "null"."""
        version, data = next(reversed(self.versions.get(key, {}).items()), ('null', b''))
        return [('x-amz-version-id', version)] * (version != 'null') + [('x-amz-delete-marker', 'true')] * (data is None)

    def handle_error(self, *_):
        pass  # a client has cancelled

    def end(self):
        self.shutdown()
        self.server_close()
