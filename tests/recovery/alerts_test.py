#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Each alert of the monitoring guide is silent in a healthy cell, and fires in a real Prometheus when its fault strikes."""
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import textwrap
import urllib.parse
import urllib.request

import harness
from harness import manual, site, supervisor, until
from harness.processes import free_port, run
from health_test import spoil

GUIDE = manual.section((pathlib.Path(__file__).parents[2] / 'docs/operate/monitoring.md').read_text(encoding='utf-8'), 'Prometheus')
CONDITIONS = re.findall(r'^\| `(.+?)` \|', GUIDE, re.M)
TOKEN = '0123456789abcdef0123456789abcdef01234567'


def fetch(url):
    request = urllib.request.Request(url, headers={'Authorization': f'Bearer {TOKEN}'})
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=harness.PATIENCE_S) as answer:
        return answer.read().decode()


def series(metrics):
    """Without their values, and without the buckets of histograms."""
    return {line.rpartition(' ')[0] for line in metrics.splitlines() if line.startswith('pactfs_') and '_bucket{' not in line}


class Alerts(site.Case):
    def start_monitoring(self, client):
        """As the guide says. Only the intervals, and the one range that has to pass, are shorter."""
        token, rules, config = map(self.path, ('token', 'rules.json', 'prometheus.yml'))
        site.write(token, TOKEN.encode())
        os.chmod(token, 0o400)
        client.run('web', '--token', token)
        alerts = [{'alert': f'alert{i}', 'expr': condition.replace('[15m]', '[8s]')} for i, condition in enumerate(CONDITIONS)]
        site.write(rules, json.dumps({'groups': [{'name': 'pactfs', 'rules': alerts}]}).encode())
        scraping = textwrap.dedent(re.search(r'^    scrape_configs:\n(?:    .*\n)+', GUIDE, re.M)[0]).replace('/etc/pactfs-token', token)
        site.write(config, f'global: {{scrape_interval: 4s, evaluation_interval: 1s}}\nrule_files: [{rules}]\n{scraping}'.encode())
        self.address, self.fired = f'127.0.0.1:{free_port()}', set()
        with open(self.path('log'), 'wb') as log:
            prometheus = supervisor.Child('Prometheus', ['prometheus', f'--config.file={config}', f'--web.listen-address={self.address}',
                                                         f'--storage.tsdb.path={self.path("tsdb")}'], stdout=log, stderr=log)
        self.addCleanup(prometheus.end, signal.SIGKILL)

    def query(self, expression):
        try:
            return json.loads(fetch(f'http://{self.address}/api/v1/query?query={urllib.parse.quote(expression)}'))['data']['result']
        except OSError:  # it is starting
            return []

    def firing(self):
        return {CONDITIONS[int(row['metric']['alertname'][5:])] for row in self.query('ALERTS{alertstate="firing"}')}

    def expect(self, *parts):
        """Each part names the one condition that contains it."""
        for part in parts:
            condition, = (one for one in CONDITIONS if part in one)
            until(f'this fires: {condition}', lambda wanted=condition: wanted in self.firing())
            self.fired.add(condition)

    def write_chunk(self, node, volume):
        def has_chunks():
            where = node.mount(volume)
            site.write(f'{where}/file-{next(self.numbers)}', os.urandom(2 << 20))
            node.umount(where)
            return node.json('volume', 'show', volume).get('chunks', {}).get('bytes')
        until(f'{volume} has a chunk', has_chunks)

    def test_every_alert_fires(self):
        if not shutil.which('prometheus'):
            self.skipTest('needs prometheus: scripts/deps all')
        n1, n2, n3 = nodes = self.cell(3, disk='2g')
        self.start_monitoring(self.machine('monitor').join(n1, role='client'))
        server, disk = self.s3(), self.disk('disk')
        n1.add_store('far', server)
        n2.run('disk', 'add', disk)
        for volume, *words in (('v',), ('chunks', 'data=chunks'), ('cold', 'data=chunks', 'cold=s3(far)', 'cold-after=0s')):
            n1.create(volume, *words)
        where = n1.mount('v')
        site.write(f'{where}/file', os.urandom(5000) + b'MARKER' + os.urandom(5000))
        self.write_chunk(n1, 'chunks')

        self.expect('last_backup')
        for volume in ('v', 'chunks', 'cold'):
            n1.run('backup', 'create', volume, self.path(f'backup-{volume}'))
        until('no alert fires', lambda: len(self.query('up == 1')) == 3 and not self.firing())
        until('pactfs web has the series of pactfs metrics',
              lambda: series(fetch('http://127.0.0.1:4780/metrics/n1')) == series(n1.run('metrics', n1.home).stdout))

        self.break_storage(nodes, server, disk)
        self.lose_nodes(nodes, where)
        self.assertEqual(self.fired, set(CONDITIONS))

    def break_storage(self, nodes, server, disk):
        n1, n2, n3 = nodes
        server.fault = lambda *_: (403, 'AccessDenied')
        self.write_chunk(n1, 'cold')
        n1.run('scrub', 'cold', code=None)  # it lists the store
        until('the data is on the disk', lambda: spoil(n2.home, b'MARKER'))
        n2.run('scrub', 'v', code=4)
        for path in site.chunk_files(disk, *(node.home for node in nodes)):
            if n1.json('volume', 'show', 'chunks')['uuid'] in path:
                os.unlink(path)
        n1.run('scrub', 'chunks', code=4)
        run('umount', '-l', disk)
        self.expect('damaged_places', 'chunks_unreadable', 'copies_missing', 'disk_usable', 's3_failing', 'cooling_blocked')

        space = os.statvfs(n3.home)
        run('mount', '-o', f'remount,size={(space.f_blocks - space.f_bfree) * space.f_frsize + (16 << 20)}', n3.home)
        where = n3.mount('v')
        site.write(f'{where}/large', os.urandom(80 << 20))
        self.expect('disk_available', 'store_full')

    def lose_nodes(self, nodes, where):
        n1, n2, n3 = nodes
        n3.kill()
        self.expect('up{', 'volume_health', 'volume_failures_tolerated', 'registry_failures_tolerated', 'replicas_wanted')
        n1.run('volume', 'move', 'v', 'n1')
        n2.kill()
        program = subprocess.Popen(['dd', 'if=/dev/zero', f'of={where}/hangs', 'count=1', 'conv=fsync'], stderr=subprocess.DEVNULL)
        self.addCleanup(program.wait)
        self.addCleanup(n1.kill_mount, where)
        self.expect('volume_serves', 'registry_reachable')

        n1.kill()
        tls = f'{n1.home}/tls'  # without the authority's key and the registry, the node cannot renew this certificate
        request = self.path('request')
        run('openssl', 'x509', '-in', f'{tls}/node.crt', '-x509toreq', '-key', f'{tls}/node.key', '-copy_extensions', 'copy', '-out', request)
        run('openssl', 'x509', '-in', request, '-req', '-copy_extensions', 'copy', '-CA', f'{tls}/ca.crt', '-CAkey', f'{tls}/ca.key',
            '-set_serial', '4711', '-days', '3', '-out', f'{tls}/node.crt')
        os.unlink(f'{tls}/ca.key')
        n1.up()
        self.expect('certificate_expiration', 'replica_primary', 'oldest_operation')


if __name__ == '__main__':
    harness.main()
