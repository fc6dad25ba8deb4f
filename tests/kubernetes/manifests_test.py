#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What can be checked without a cluster: the chart renders manifests that fit this program, and pactfs kubernetes refuses bad command lines."""
import os
import re
import shutil
import subprocess
import unittest

import chart
import harness
from harness import PACTFS, PATIENCE_S

# An installed cell has these, by kind, and Kubernetes lets no selector change.
RELEASED = {
    'Namespace': 'pactfs', 'Secret': 'pactfs-administrator pactfs-client pactfs-node', 'CSIDriver': 'csi.pactfs.org',
    'StorageClass': 'pactfs pactfs-retain', 'VolumeSnapshotClass': 'pactfs', 'ClusterRole': 'pactfs-controller',
    'ClusterRoleBinding': 'pactfs-controller', 'Service': 'pactfs', 'PodDisruptionBudget': 'pactfs', 'StatefulSet': 'pactfs',
    'Deployment': 'pactfs-controller', 'DaemonSet': 'pactfs-mounter pactfs-plugin', 'CronJob': 'pactfs-backup',
    **dict.fromkeys(('ServiceAccount', 'Role', 'RoleBinding'), 'pactfs-cell pactfs-controller pactfs-host')}
SELECTORS = {('StatefulSet', 'pactfs'): 'cell', ('Deployment', 'pactfs-controller'): 'controller', ('DaemonSet', 'pactfs-plugin'): 'plugin',
             ('DaemonSet', 'pactfs-mounter'): 'mounter'}
LIST = r'(\[.*\]|(?:\n +- .*)+)'  # in either of YAML's styles


def pactfs(*words):
    outside_pods = {name: value for name, value in os.environ.items() if not name.startswith('KUBERNETES_')}
    return subprocess.run([PACTFS, *words], env=outside_pods, capture_output=True, text=True, timeout=PATIENCE_S, check=False)


def words_of(listed):
    return [word.strip(' "') for word in (listed[1:-1].split(',') if listed[0] == '[' else re.split(r'\n +- ', listed)[1:])]


def objects_of(text):
    """The text of each, by kind and name."""
    return {re.search(r'^kind: (\w+)\nmetadata:\n  name: "?([^"\n]+)', one, re.M).groups(): one for one in text.split('---\n') if 'kind:' in one}


@unittest.skipUnless(shutil.which('helm'), 'needs helm')
class Manifests(harness.Case):
    def rendered(self, *words):
        files = chart.render(self.top, *words)
        return ''.join(files[name].read_text() for name in ('namespace', 'cell', 'snapshots', 'backup'))

    def test_lint(self):
        for values in ('cell.enabled=false', 'snapshots.enabled=true,backup.enabled=true,createNamespace=true'):
            done = subprocess.run(['helm', 'lint', '--strict', chart.CHART, '--set', values], capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_released_names_and_selectors(self):
        objects = objects_of(self.rendered())
        self.assertEqual(set(objects), {(kind, name) for kind, names in RELEASED.items() for name in names.split()})
        for key, component in SELECTORS.items():
            self.assertIn(f'\n  selector:\n    matchLabels: {{app.kubernetes.io/name: pactfs, app.kubernetes.io/component: {component}}}\n', objects[key])
        with open(f'{self.top}/pactfs-driver.yaml', encoding='utf-8') as file:
            self.assertEqual({kind for kind, _ in objects_of(file.read())} & {'StatefulSet', 'DaemonSet'}, {'DaemonSet'})

    def test_only_its_own_file_deletes_the_namespace(self):
        kinds = {name: {kind for kind, _ in objects_of(path.read_text())} for name, path in chart.render(self.top).items()}
        self.assertEqual({name: found for name, found in kinds.items() if 'Namespace' in found}, {'namespace': {'Namespace'}})

    def test_values(self):
        text = self.rendered('--set', 'image.repository=example.org/p,image.tag=next,cell.nodes=1,cell.disk.size=1Ti,cell.disk.storageClassName=fast,'
                             'driver.kubeletDir=/k,clusterDomain=lab,storageClasses.pactfs-retain=null,storageClasses.team.parameters.replicas=1')
        objects = objects_of(text)
        self.assertNotRegex(text, r'localhost/|/var/lib/kubelet|cluster\.local')
        for line in ('image: example.org/p:next', 'replicas: 1 ', '--expect=1', 'storage: "1Ti"', 'storageClassName: "fast"'):
            self.assertIn(line, objects['StatefulSet', 'pactfs'])
        self.assertEqual({name for kind, name in objects if kind == 'StorageClass'}, {'pactfs', 'team'})
        self.assertIn('replicas: "1"', objects['StorageClass', 'team'])

    def test_bad_values_are_refused(self):
        for values, cause in (('cell.nodes=0', 'nodes'), ('cell.node=5', 'node'), ('cell.disk.size=20GB', 'size'),
                              ('cell.disk.storageClassName=pactfs', 'its own disks'), ('storageClasses.pactfs.default=true', 'need another'),
                              ('storageClasses.pactfs.parameters.mode=770', 'mode')):
            with self.assertRaises(subprocess.CalledProcessError, msg=values) as refused:
                self.rendered('--set', values)
            self.assertIn(cause, refused.exception.stderr)
            self.assertEqual(os.listdir(self.top), [])

    def test_the_program_knows_every_command_and_option(self):
        text = self.rendered()
        lines = [words_of(found) for found in re.findall(r'image: localhost/pactfs:.*\n +args: ?' + LIST, text)]
        self.assertEqual(len(lines), text.count('image: localhost/pactfs'), 'args must follow the image')
        probes = [words_of(found)[1:] for found in re.findall('command: ?' + LIST, text)]
        self.assertTrue(lines and probes)
        for words in lines + probes:
            done = pactfs(*words, '--help')
            self.assertEqual((done.returncode, done.stderr), (0, ''), words)
            self.assertEqual(pactfs(*words, '--no-such-option', '--help').returncode, 2, words)

    def test_the_image_has_this_version(self):
        version = pactfs('--version').stdout.split()[1]
        self.assertEqual(set(re.findall(r'image: localhost/pactfs:(.*)', self.rendered())), {version})
        self.assertIn(f'pactfs-{version}.tgz', os.listdir(self.top))


class Commands(harness.Case):
    def test_bad_command_lines_make_no_home(self):
        node = 'join --secret s --name a --listen a.example'
        for line, code, sentence in (
                ('join', 2, '--secret NAME'),
                ('join --secret s --listen a.example', 2, '--name NAME'),
                ('join --secret s --cell lab', 2, 'only a node creates a cell'),
                ('join --secret s --replace', 2, '--name NAME'),
                ('join --secret s --name a/b', 2, 'cannot be a name'),
                ('join --secret s --name a --listen 0.0.0.0', 2, '0.0.0.0:4700'),
                (f'{node} --expect 3', 2, '--cell NAME'),
                (f'{node} --cell lab --expect 0', 2, '--expect'),
                (f'{node} --cell lab', 1, 'runs in a pod'),
                ('join --secret ../pods', 1, 'cannot be the name of a Secret'),
                ('invite', 2, 'name a Secret'),
                ('invite --nodes s --clients s', 2, 'a Secret each'),
                ('invite --clients s', 1, 'runs in a pod'),
                ('ready', 1, self.top)):
            done = pactfs('kubernetes', *line.split(), '--home', f'{self.top}/home')
            self.assertEqual(done.returncode, code, line)
            self.assertIn(sentence, done.stderr, line)
            self.assertEqual(os.listdir(self.top), [], line)


if __name__ == '__main__':
    harness.main()
