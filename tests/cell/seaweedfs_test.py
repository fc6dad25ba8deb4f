#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Cold chunks in a real S3 server: SeaweedFS, if its program `weed` is on the PATH. All runs in a network namespace of its own."""
import glob
import json
import os
import shutil
import subprocess

from harness import case, cell, supervisor
from chunks_test import write
from cold_test import KEYS, Cold, s3_server


class SeaweedFS(Cold):
    def setUp(self):
        super().setUp()
        self.weed, self.port = None, cell.free_port(8)
        self.folder = os.path.join(self.top, 'weed')
        os.mkdir(self.folder)
        with open(os.path.join(self.folder, 's3.json'), 'w', encoding='utf-8') as file:
            json.dump({'identities': [{'name': 'test', 'actions': ['Admin', 'Read', 'Write', 'List'],
                                       'credentials': [{'accessKey': s3_server.KEY_ID, 'secretKey': s3_server.SECRET}]}]}, file)
        self.addCleanup(self.stop_server)

    def start_server(self):
        ports = [f'-{name}={self.port + i}' for i, name in enumerate(
            f'{part}.port{kind}' for part in ('s3', 'master', 'volume', 'filer') for kind in ('', '.grpc'))]
        with open(os.path.join(self.folder, 'log'), 'a', encoding='utf-8') as log:
            self.weed = subprocess.Popen(['weed', 'server', '-ip=127.0.0.1', f'-dir={self.folder}', '-s3', '-s3.config=s3.json', *ports,
                                          '-s3.port.iceberg=0', '-master.telemetry=false', '-master.volumeSizeLimitMB=256', '-volume.max=32',
                                          '-volume.preStopSeconds=0', '-master.electionTimeout=2s'], cwd=self.folder, stdout=log, stderr=log)

    def stop_server(self):
        if self.weed:
            self.weed.terminate()
            try:
                self.weed.wait(cell.PATIENCE_S)
            finally:
                self.weed.kill()
        self.weed = None
        for port in range(self.port, self.port + 8):
            for path in glob.glob(f'/tmp/seaweedfs-*-{port}.sock'):
                os.unlink(path)

    def make_bucket(self):
        master = f'127.0.0.1:{self.port + 2}.{self.port + 3}'
        done = subprocess.run(['weed', 'shell', f'-master={master}'], input=f's3.bucket.create -name {s3_server.BUCKET}\n', cwd=self.folder,
                              env={**os.environ, 'HOME': self.folder}, capture_output=True, text=True, timeout=cell.PATIENCE_S, check=False)
        return 'created bucket' in done.stdout

    def is_listening(self):
        return bool(subprocess.run(['ss', '-Hltn', f'sport = {self.port}'], capture_output=True, check=True).stdout)

    def test_stopped_and_started_in_the_middle(self):
        self.start_server()
        self.cell_on_disks(3, 800)
        self.wait_for('the server listens', self.is_listening)
        self.wait_for('the bucket', self.make_bucket)
        url = f'http://127.0.0.1:{self.port}'
        self.define(url, keys=KEYS.replace('secret+', 'secret-'), code=1, says='secret key is wrong')
        self.define(url)
        self.create('cold = s3(archive)\ncold-after = 3s\n')
        path = self.uncached()
        write(path, 0, 60)
        self.wait_for('a chunk', self.copies)
        self.wait_for('it has moved', lambda: not self.copies())

        self.stop_server()
        write(path, 60, 60)
        self.assert_fails(self.uncached())
        self.assertTrue(self.copies())
        self.start_server()
        self.wait_for('the rest has moved', lambda: not self.copies())
        self.assert_holds(self.uncached(), 120)

        self.pactfs('volume', 'set', 'v', 'cold=none')
        self.pactfs('s3', 'delete', 'archive', code=1, says='still has chunks')
        self.wait_for('the store is empty', lambda: self.copies() and self.nodes[0].ask('s3-remove', name='archive')['ok'])
        self.stop_server()
        self.assert_holds(self.uncached(), 120)


if __name__ == '__main__':
    supervisor.supervise()
    if not shutil.which('weed') or not supervisor.isolated:
        case.skip_all('needs weed, the program of SeaweedFS, on the PATH, and a network namespace')
    cell.main(defaultTest='SeaweedFS')
