#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A real API server has the manifests of release 0.5. The chart, with or without Helm, takes them over and changes no object."""
import json
import os
import shutil
import subprocess
import sys

import chart
import harness
from harness import case
from harness.processes import run, until

RELEASE = '0c4d0d6e'
KINDS = ('secrets,serviceaccounts,roles,rolebindings,services,poddisruptionbudgets,statefulsets,deployments,daemonsets,cronjobs,'
         'csidrivers,storageclasses,clusterroles,clusterrolebindings')
SAME_IMAGE = ('--set', 'image.tag=0.5.0')


class Adoption(harness.Case):
    def start(self, *words):
        with open(f'{self.top}/{words[0]}.log', 'wb') as log:
            process = subprocess.Popen(words, cwd=self.top, stdout=log, stderr=log)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)

    def setUp(self):
        super().setUp()
        run('openssl', 'genrsa', '-out', f'{self.top}/key')
        with open(f'{self.top}/tokens', 'w', encoding='ascii') as file:
            file.write('test,test,test,system:masters\n')
        self.start('etcd')
        self.start('kube-apiserver', '--etcd-servers=http://127.0.0.1:2379', '--cert-dir=.', '--token-auth-file=tokens', '--allow-privileged',
                   '--bind-address=127.0.0.1', '--advertise-address=127.0.0.1', '--endpoint-reconciler-type=none', '--service-account-issuer=test',
                   '--service-account-key-file=key', '--service-account-signing-key-file=key')
        os.environ['KUBECONFIG'] = f'{self.top}/config'
        for line in (f'set-cluster test --server=https://127.0.0.1:6443 --certificate-authority={self.top}/apiserver.crt',
                     'set-credentials test --token=test', 'set-context test --cluster=test --user=test', 'use-context test'):
            run('kubectl', 'config', *line.split())
        until('the API server is ready', lambda: subprocess.run(['kubectl', 'get', '--raw=/readyz'], capture_output=True, check=False).returncode == 0)

    def objects(self):
        items = json.loads(run('kubectl', '-n', 'pactfs', 'get', KINDS, '-o', 'json'))['items']
        return {(item['kind'], item['metadata']['name']): {**item, 'metadata': item['metadata']['uid']}
                for item in items if item['metadata']['name'].startswith(('pactfs', 'csi.', 'team'))}

    def test_released_objects_stay(self):
        subprocess.run(['tar', '-x', '-C', self.top], check=True,
                       input=subprocess.check_output(['git', '-C', chart.TOP, 'archive', RELEASE, 'packaging/kubernetes']))
        for part in ('cell', 'backup'):
            run('kubectl', 'apply', '-k', f'{self.top}/packaging/kubernetes/{part}')
        run('kubectl', '-n', 'pactfs', 'patch', 'secret', 'pactfs-node', '-p', '{"stringData": {"code": "kept"}}')
        released, self.maxDiff = self.objects(), None
        self.assertGreater(len(released), 20)
        files = chart.render(f'{self.top}/rendered', *SAME_IMAGE)
        run('kubectl', 'apply', '-f', str(files['namespace']), '-f', str(files['cell']), '-f', str(files['backup']))
        self.assertEqual(self.objects(), released)
        words = ('pactfs', str(chart.CHART), '-n', 'pactfs', '--set', 'backup.enabled=true', *SAME_IMAGE)
        run('helm', 'install', *words, '--take-ownership', '--server-side=false')
        self.assertEqual(self.objects(), released)
        run('helm', 'upgrade', *words, '--set', 'cell.nodes=5,image.tag=next,image.pullSecrets={pull},storageClasses.team.parameters.uid=1000000')
        upgraded = self.objects()
        self.assertEqual(upgraded['StatefulSet', 'pactfs']['spec']['replicas'], 5)
        self.assertEqual(upgraded['StorageClass', 'team']['parameters'], {'uid': '1000000'})
        self.assertEqual(upgraded['Secret', 'pactfs-node'], released['Secret', 'pactfs-node'])


if __name__ == '__main__':
    if not all(map(shutil.which, ('kube-apiserver', 'kubectl', 'helm', 'etcd'))) or os.geteuid():
        case.skip_all('needs root, kube-apiserver, kubectl, helm and etcd')
    sys.exit(harness.main())
