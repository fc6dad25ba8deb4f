#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A node that ignores a part of a request is called old only if its version says so. A mock plays the node."""
import json
import socketserver
import threading

import harness
from harness import site


class Ignorant(socketserver.StreamRequestHandler):
    def handle(self):
        nodes = [{'name': 'new', 'wire_version': 4}, {'name': 'other', 'wire_version': self.server.version}]
        for _ in self.rfile:
            self.wfile.write(json.dumps({'ok': True, 'nodes': nodes, 'volumes': [], 'code': 'for-a-node'}).encode() + b'\n')


class OldNode(site.Case):
    def test_the_version_decides(self):
        node, = self.cell(1)
        node.down()
        server = self.enterContext(socketserver.UnixStreamServer(f'{node.home}/control', Ignorant))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        for words in (('node', 'list', '--where', 'a=b'), ('volume', 'list', '--where', 'a=b'), ('invite', '--volume')):
            for server.version, said in ((2, 'Node other runs an older version .* 0.3 or later'), (3, 'has ignored a part')):
                with self.subTest(words=words, version=server.version):
                    self.assertRegex(node.run(*words, code=1).stderr, said)


if __name__ == '__main__':
    harness.main()
