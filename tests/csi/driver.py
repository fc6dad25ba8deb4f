# SPDX-License-Identifier: MIT
"""The base of the driver's tests. The cases of a class share one cell and one driver."""
import contextlib
import os
import signal
import tempfile
import unittest

import client
from harness import case, processes, setting_up, site, supervisor


class Case(unittest.TestCase):
    """`admin` and `host` are the homes of the controller and of the node plugin; `controller` and `node` are clients of these."""
    node_count, disk_size = 2, None

    @classmethod
    def setUpClass(cls):
        if not supervisor.isolated or not os.path.exists('/dev/fuse'):
            raise unittest.SkipTest('needs root, namespaces and /dev/fuse')
        cls.site = site.Site()
        cls.site.open(os.path.realpath(tempfile.mkdtemp(prefix='pactfs-case-')))
        cls.addClassCleanup(case.remove_folder, cls.site.top)
        cls.addClassCleanup(case.end_processes)
        if kept := os.environ.get('PACTFS_TEST_LOGS'):
            cls.addClassCleanup(case.save_logs, cls.site.top, os.path.join(kept, cls.__name__))
        with setting_up():
            cls.nodes = cls.site.cell(cls.node_count, cls.disk_size)
            cls.admin = cls.site.machine('admin').join(cls.nodes[0], role='administrator')
            cls.host = cls.site.machine('host').join(cls.nodes[0], role='client')
            cls.kubelet = cls.site.disk('kubelet')
            processes.run('mount', '--make-shared', cls.kubelet)
            cls.controller, cls.node = client.Client(cls.site.path('run/controller')), client.Client(cls.site.path('run/node'))
            cls.running = {}
            for service in ('controller', 'mounter', 'node'):
                cls.start(service)

    @classmethod
    def start(cls, service, *words, **options):
        if service == 'node':
            words += ('--node-id', 'worker-1', '--mounter', cls.site.path('run/mounter'), '--registration', cls.site.path('registry/socket'))
        cls.running[service] = client.launch(cls.admin if service == 'controller' else cls.host, cls.site.path('run', service), service,
                                             *words, **options)

    def restart(self, service):
        self.running[service].end(signal.SIGKILL)
        self.start(service)

    @contextlib.contextmanager
    def refused(self, code, says=''):
        with self.assertRaises(client.Refused) as caught:
            yield
        self.assertEqual(caught.exception.code, code, caught.exception.text)
        self.assertIn(says, caught.exception.text)

    def path(self, name):
        """In kubelet's directory, for this case alone."""
        os.makedirs(f'{self.kubelet}/{self._testMethodName}', exist_ok=True)
        return f'{self.kubelet}/{self._testMethodName}/{name}'

    def mount(self, volume, name='pod'):
        """Returns the published directory."""
        return self.node.publish(volume, self.node.stage(volume, self.path(f'{name}-staging')), self.path(name))

    def volumes(self):
        """The cell's volumes by name, deleted ones included."""
        return {row['name']: row for row in self.admin.json('volume', 'list')['volumes']}

    def workers(self, service):
        return processes.children_of(self.running[service].pid)
