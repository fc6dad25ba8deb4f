#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Labels of volumes and nodes, placement by them, and the automount map that a cell keeps in a real slapd on loopback."""
import base64
import json
import os
import shutil
import signal
import socket
import subprocess
import unittest

from harness import cell

SLAPD = shutil.which('slapd', path=os.environ['PATH'] + ':/usr/sbin')
BASE, ADMIN, PASSWORD = 'dc=example,dc=org', 'cn=admin,dc=example,dc=org', 'Se#cr et'
TEXT = ': <größe>, *)(cn=* \\ dn: x'  # what LDIF, filters and selectors give a meaning to
# The attributes and classes of RFC 2307bis that autofs reads; slapd ships only those of NIS.
AUTOMOUNT = '''
attributetype (1.3.6.1.1.1.1.31 NAME 'automountMapName' EQUALITY caseExactIA5Match SYNTAX 1.3.6.1.4.1.1466.115.121.1.26 SINGLE-VALUE)
attributetype (1.3.6.1.1.1.1.32 NAME 'automountKey' EQUALITY caseExactIA5Match SYNTAX 1.3.6.1.4.1.1466.115.121.1.26 SINGLE-VALUE)
attributetype (1.3.6.1.1.1.1.33 NAME 'automountInformation' EQUALITY caseExactIA5Match SYNTAX 1.3.6.1.4.1.1466.115.121.1.26 SINGLE-VALUE)
objectclass (1.3.6.1.1.1.2.16 NAME 'automountMap' SUP top STRUCTURAL MUST automountMapName MAY description)
objectclass (1.3.6.1.1.1.2.17 NAME 'automount' SUP top STRUCTURAL MUST (automountKey $ automountInformation) MAY description)
'''


class Directory:
    """A slapd of the test's own."""

    def __init__(self, top):
        self.port, self.config, self.process = cell.free_port(1), f'{top}/slapd.conf', None
        self.uri = f'ldap://127.0.0.1:{self.port}'
        os.mkdir(f'{top}/slapd')
        with open(self.config, 'w', encoding='utf-8') as file:
            file.writelines(f'include /etc/ldap/schema/{name}.schema\n' for name in ('core', 'cosine', 'nis'))
            file.write(f'{AUTOMOUNT}modulepath /usr/lib/ldap\nmoduleload back_mdb\ndatabase mdb\ndbnosync\nsuffix {BASE}\n'
                       f'directory {top}/slapd\nrootdn {ADMIN}\nrootpw "{PASSWORD}"\n')

    def start(self):
        self.process = subprocess.Popen([SLAPD, '-d', '0', '-f', self.config, '-h', self.uri])

    def listens(self):
        assert self.process.poll() is None, 'slapd has ended'
        with socket.socket() as probe:
            return probe.connect_ex(('127.0.0.1', self.port)) == 0

    def stop(self):
        self.process.kill()
        self.process.wait()

    def run(self, program, *words, ldif=None, check=True):
        return subprocess.run([program, '-x', '-H', self.uri, '-D', ADMIN, '-w', PASSWORD, *words], input=ldif, stdout=subprocess.PIPE,
                              stderr=None if check else subprocess.DEVNULL, text=True, timeout=cell.PATIENCE_S, check=check).stdout

    def entries(self, base, where='(objectClass=*)'):
        """The descriptions of each entry below `base`, by its name."""
        found = {}
        for line in self.run('ldapsearch', '-LLL', '-s', 'one', '-b', base, where, 'description', check=False).replace('\n ', '').splitlines():
            name, _, value = line.partition(': ')
            if name == 'dn':
                descriptions = found[value.split(',')[0].split('=')[1]] = set()
            elif name:
                descriptions.add(base64.b64decode(value).decode() if name.endswith(':') else value)
        return found


class Case(cell.Case):
    def pactfs(self, *words, code=0, home=None):
        done = subprocess.run([cell.PACTFS, *words, '--home', home or self.nodes[0].home], stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=cell.PATIENCE_S, check=False)
        self.assertEqual(done.returncode, code, f'{words}: {done.stdout}')
        return done.stdout

    def listed(self, *words, home=None):
        answer = json.loads(self.pactfs(*words, '--json', home=home))
        return [row['name'] for row in answer.get('volumes', answer.get('nodes'))]


class Labels(Case):
    def test_select(self):
        node = self.first()
        self.volume('work', replicas=2)
        self.volume('open', 'guests = read\n', replicas=2)
        self.assertEqual(self.pactfs('volume', 'label', 'work', 'Project=apollo', 'tier=hot', 'note=' + TEXT),
                         f'note={TEXT}\nproject=apollo\ntier=hot\n')
        self.pactfs('volume', 'label', 'open', 'project=apollo', 'tier=cold')
        self.pactfs('node', 'set', 'a', 'rack=b')
        for selectors, names in ((['project=apollo'], ['open', 'work']), (['project=apollo,tier!=cold'], ['work']), (['project=*'], []),
                                 (['!note', 'tier'], ['open']), (['note=' + TEXT.replace(',', '\\,')], ['work'])):
            self.assertEqual(self.listed('volume', 'list', *[f'--where={one}' for one in selectors]), names)
        self.assertRegex(self.pactfs('volume', 'list'), r'LABELS\nopen .* project=apollo,tier=cold\n')
        self.assertIn('labels    project=apollo,tier=cold\n', self.pactfs('volume', 'show', 'open'))
        self.assertRegex(self.pactfs('node', 'list', '--where', 'rack'), r'VERSION +LABELS\n1 .* 0\.\d+(\.\d+)? +rack=b\n')
        for words, code, says in ((('volume', 'label', 'work', 'a=1', 'tier='), 2, 'tier-'), (('volume', 'label', 'wrok', 'a=1'), 1, "'work'"),
                                  (('volume', 'list', '--where', 'a b'), 2, "'a b'"), (('node', 'set'), 2, 'NODE'),
                                  (('volume', 'label', 'work', *[f'k{i}=v' for i in range(30)]), 1, 'at most 32'),
                                  (('volume', 'list', '--ldif', '--map', 'cn=x,o=y'), 1, 'ou=')):
            self.assertIn(says, self.pactfs(*words, code=code))
        self.assertEqual(self.pactfs('volume', 'label', 'work', 'note-'), 'project=apollo\ntier=hot\n')

        guest = os.path.join(self.top, 'guest')
        self.tool('join', guest, self.invite('guest'), '-', 'guest')
        self.assertEqual(self.listed('volume', 'list', '--where', 'project', home=guest), ['open'])
        self.assertEqual(self.listed('node', 'list', '--where', 'rack', home=guest), [])
        self.assertIn('no volume', self.pactfs('volume', 'label', 'work', home=guest, code=1))
        self.assertIn('role', self.pactfs('volume', 'label', 'open', 'a=b', home=guest, code=1))
        self.assertNotIn('rack', self.pactfs('node', 'set', 'a', home=guest, code=1))

        node.end(signal.SIGKILL)
        node.start()
        self.assertEqual(self.listed('volume', 'list', '--where', 'tier=hot'), ['work'])

    def test_placement(self):
        self.first()
        self.pactfs('node', 'set', 'a', 'rack=x')  # it moves into etcd with the registry
        self.join('b')
        self.join('c')
        self.wait_for('three members', lambda: len(self.good(self.nodes[0], 'status')['registry']['members']) == 3)
        self.pactfs('node', 'set', 'c', 'rack=x')
        self.assertIn('0 of the nodes', self.pactfs('volume', 'create', 'v', '--on', 'rack=y', 'replicas=2', code=1))
        self.pactfs('volume', 'create', 'v', '--on', 'rack=x', 'replicas=2')
        self.assertEqual(self.members('v'), {1, 3})
        self.assertEqual(self.pactfs('node', 'set', 'c', 'gpu=yes'), 'gpu=yes\nrack=x\n')
        self.assertRegex(self.pactfs('node', 'set', 'c', 'rack-'), "warning: the volume 'v' is placed on rack=x, which c no .* stays")
        self.assertIn('rack=x; 1 of its replicas still on others', self.pactfs('volume', 'show', 'v'))
        self.pactfs('node', 'set', 'b', 'rack=x')
        self.wait_for('the replica follows the label', lambda: self.members('v') == {1, 2})
        self.pactfs('volume', 'set', 'v', '--on', 'a,b')
        self.wait_for('names replace the selector', lambda: 'a, b and nowhere else' in self.pactfs('volume', 'show', 'v'))
        self.pactfs('volume', 'set', 'v', '--on', 'rack!=y')
        self.wait_for('the selector is back', lambda: 'labels rack!=y\n' in self.pactfs('volume', 'show', 'v'))
        self.assertEqual(json.loads(self.pactfs('node', 'set', 'b', 'rack=y', '--json'))['displaced'],
                         [{'volume': 'v', 'on_labels': 'rack!=y', 'moves': True}])


@unittest.skipUnless(SLAPD and shutil.which('ldapmodify'), 'slapd and ldap-utils are not installed')
class Ldap(Case):
    def setUp(self):
        super().setUp()
        self.refusing = socket.socket()  # it holds a port, and never listens
        self.addCleanup(self.refusing.close)
        self.refusing.bind(('127.0.0.1', 0))

    def configure(self, directory, base, password=PASSWORD, more='starttls = no'):
        """The first server of the list is down."""
        path = os.path.join(self.nodes[0].home, 'ldap.conf')
        with open(path + '.new', 'w', encoding='utf-8') as file:
            file.write(f'uri = ldaps://127.0.0.1:{self.refusing.getsockname()[1]}, {directory.uri}\nmap = {base}\nbind = {ADMIN}\n'
                       f'password = {password}\n{more}\nwhere = !private\n')
        os.rename(path + '.new', path)

    def trouble(self, words):
        self.wait_for(words, lambda: words in self.good(self.nodes[0], 'status').get('ldap', {}).get('trouble', ''))

    def test_map(self):
        directory, base = Directory(self.top), f'nisMapName=auto.pactfs,{BASE}'
        directory.start()
        self.addCleanup(directory.stop)
        node = self.first()
        self.volume('work', replicas=2)
        self.pactfs('volume', 'label', 'work', 'project=apollo', 'note=' + TEXT)
        self.wait_for('slapd', directory.listens)
        directory.run('ldapadd', ldif=f'dn: {BASE}\nobjectClass: domain\ndc: example\n')

        other = f'automountMapName=auto.other,{BASE}'
        directory.run('ldapadd', ldif=self.pactfs('volume', 'list', '--ldif', '--map', other))
        self.assertEqual(directory.entries(other), {'work': {'project=apollo', 'note=' + TEXT}})

        self.configure(directory, base, 'Wr0ng', more='')
        self.trouble('For a server without TLS')  # and not the verdict on a password that it was sent
        self.configure(directory, base, 'Wr0ng')
        self.trouble('Invalid credentials')
        troubled = self.pactfs('status')
        self.assertNotIn('Wr0ng', node.log())
        self.configure(directory, base)
        self.wait_for('the map', lambda: directory.entries(base) == directory.entries(other))

        directory.run('ldapadd', ldif=f'dn: cn=nfs,{base}\nobjectClass: nisObject\ncn: nfs\nnisMapName: auto.pactfs\nnisMapEntry: server:/x\n')
        for name in ('new', 'New', 'nfs', 'secret'):
            self.volume(name, replicas=2)
        self.pactfs('volume', 'label', 'secret', 'private=yes')
        self.pactfs('volume', 'label', 'work', 'note-', 'project=gemini')
        self.wait_for('the changes', lambda: directory.entries(base) == {'work': {'project=gemini'}, 'new': set(), 'nfs': set()})
        self.assertEqual(list(directory.entries(base, '(description=project=gemini)')), ['work'])
        self.trouble("'nfs' has no entry")
        self.assertIn('LDAP ignores case', self.pactfs('volume', 'list', '--ldif', code=1))

        directory.process.send_signal(signal.SIGSTOP)
        for name in ('New', 'new', 'nfs'):
            self.pactfs('volume', 'delete', name, '--yes')
        if os.access('/dev/fuse', os.W_OK):
            mount = cell.Mount(node.home, 'work', os.path.join(self.top, 'mnt'))
            self.addCleanup(mount.end)
            self.assertTrue(mount.ready['ok'], mount.ready)
            os.mkdir(os.path.join(mount.where, 'without LDAP'))
        directory.stop()
        self.trouble("Can't contact")
        directory.start()
        self.wait_for('the map catches up', lambda: self.good(node, 'status')['ldap']['current'])
        self.assertEqual(directory.entries(base), {'work': {'project=gemini'}, 'nfs': set()})
        self.assertIn('is current, with 1 of', self.pactfs('status'))
        self.assertRegex(troubled, 'NOT CURRENT: .*Invalid credentials')


if __name__ == '__main__':
    cell.main(verbosity=2)
