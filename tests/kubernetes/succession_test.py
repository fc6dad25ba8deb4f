#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A controller's pod revokes its predecessors, in a real cell. The API server is a stand-in with one Secret; kubernetes_test.py has the
real one, and needs a cluster."""
import base64
import http.server
import json
import os
import ssl
import threading
import unittest

import harness
from harness import processes, site, supervisor

ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount'


class Api(http.server.BaseHTTPRequestHandler):
    secret: dict[str, str] = {}

    def do_GET(self):
        data = {key: base64.b64encode(value.encode()).decode() for key, value in self.secret.items()}
        body = json.dumps({'metadata': {'resourceVersion': '1'}, 'data': data}).encode()
        self.send_response(200)
        self.send_header('Content-Length', str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_PATCH(self):
        patch = json.loads(self.rfile.read(int(self.headers['Content-Length'])))
        self.secret.update(patch['stringData'])
        for key in patch['data']:
            del self.secret[key]
        self.do_GET()

    def log_message(self, *words):
        pass


class Succession(site.Case):
    def serve_api(self):
        key, certificate = self.path('key'), self.path('ca.crt')
        processes.run('openssl', 'req', '-x509', '-newkey', 'ed25519', '-nodes', '-subj', '/CN=api', '-addext', 'subjectAltName=IP:127.0.0.1',
                      '-keyout', key, '-out', certificate)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        server = http.server.HTTPServer(('127.0.0.1', 0), Api)
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server.server_port

    def start_pod(self, pod, port):
        """Its init container, with a service account in a mount namespace of its own."""
        account = f'mount -t tmpfs none /run; mkdir -p {ACCOUNT}; cp {self.path("ca.crt")} {ACCOUNT}; cd {ACCOUNT}; echo x | tee namespace > token'
        pod.execute(['unshare', '-m', 'sh', '-ec', f'{account}; exec "$@"', 'sh', pod.program, 'kubernetes', 'join', '--secret', 'admin', '--replace',
                     '--name', pod.name, '--home', pod.home], env={'KUBERNETES_SERVICE_HOST': '127.0.0.1', 'KUBERNETES_SERVICE_PORT': str(port)})

    def test_only_the_replaced_pod_is_revoked(self):
        if not supervisor.isolated:
            raise unittest.SkipTest('needs root and namespaces')
        node, = self.cell(1)
        port = self.serve_api()
        person = self.machine('person').join(node, role='administrator')
        first, second = self.machine('first'), self.machine('second')
        os.chmod(self.top, 0o777)  # as an emptyDir
        for pod in (first, second):
            Api.secret['code'] = node.invite('--administrator')
            self.start_pod(pod, port)
        self.start_pod(second, port)  # kubelet runs it again after a reboot
        self.assertEqual([machine.succeeds('certificate', 'list') for machine in (person, first, second)], [True, False, True])
        self.assertEqual([key for key in Api.secret if key.startswith('holder.')], ['holder.second'])


if __name__ == '__main__':
    harness.main()
