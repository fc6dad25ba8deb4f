#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The doctor finds unsafe exports of a mounted volume, and accepts the guide's recipes. /etc and the sysctl are files in the test's namespace."""
import os
import pathlib

import harness
import recipes
from harness import advice, site
from harness.processes import run

LEASES = '/proc/sys/fs/leases-enable'
GANESHA, SAMBA = 'ganesha/ganesha.conf', 'samba/smb.conf'
DELEGATIONS, ATTRIBUTES, NAMES = 'fs.leases-enable = 0', 'Attr_Expiration_Time = 0;', 'MDCACHE { Dir_Chunk = 0; }'
LISTINGS = 'smb3 directory leases = no'

# Files in /etc, and the settings that they lack. The volume is mounted on "TOP/my work", and TOP/link leads there.
CASES = [
    ({'exports': r'TOP/my\040work *(rw)'}, [DELEGATIONS]),
    ({'exports.d/a.exports': '\ufeff "TOP//my work/sub/" \\\r\n *(rw)\r\n'}, [DELEGATIONS]),
    ({'exports': 'TOP/link *(ro)'}, [DELEGATIONS]),
    ({'exports': 'TOP *(rw,crossmnt)'}, [DELEGATIONS]),
    ({'exports': 'TOP *(rw) # crossmnt\n# TOP/link *(rw)\n"TOP/my works" *(rw)'}, []),
    ({GANESHA: recipes.recipe('nfs-ganesha', 'TOP/my work')}, []),
    ({GANESHA: 'export{PATH=TOP/link;# Attr_Expiration_Time = 0;\nFSAL{Name=VFS;}}'}, [ATTRIBUTES, NAMES]),
    ({GANESHA: 'CacheInode { dir_chunk = 0; }\n%include "more.conf"\nexport_defaults\n{ attr_expiration_time=0; }',
      'ganesha/more.conf': 'EXPORT { Path = "TOP/my work"; }\nEXPORT { Path = TOP/link/a; Attr_Expiration_Time = 60; }'}, [ATTRIBUTES]),
    ({GANESHA: '%include ganesha.conf\nEXPORT { Path = TOP/other; }'}, []),
    ({SAMBA: recipes.recipe('Samba', 'TOP/my work')}, []),
    ({SAMBA: '[a]\noplocks = no\n[b]\n Directory = TOP/my work\n; oplocks = no\nlevel2 oplocks = no'}, ['oplocks = no', LISTINGS]),
    ({SAMBA: '[Global]\nOp Locks = False\nInclude = /etc/samba/more', 'samba/more': '[a]\nPATH=TOP\nPosixLocking=0'}, ['posix locking = yes']),
    ({SAMBA: '[a]\noplocks = off\n[b]\ncopy = A\npath = TOP/link'}, [LISTINGS]),
    ({SAMBA: f'[a]\npath = TOP/link\noplocks = no\n{LISTINGS}'}, [LISTINGS]),
    ({SAMBA: '[a]\npath = TOP/link\noplocks = no\n[global]\nSMB3 Directory Leases = auto'}, [LISTINGS]),
    ({SAMBA: '[a]\npath = TOP/link\noplocks = no\n[global]\nsmb2 leases = no'}, []),
]


class Exports(site.Case):
    def cover(self, *words):
        run('mount', *words)
        self.addCleanup(run, 'umount', '-l', words[-1])

    def missing(self, files):
        for name, text in files.items():
            os.makedirs(os.path.dirname(f'/etc/{name}'), exist_ok=True)
            pathlib.Path('/etc', name).write_text(text.replace('TOP', self.top), encoding='utf-8')
        diagnosis = self.node.json('doctor', code=None)
        for name in files:
            os.unlink(f'/etc/{name}')
        found = [finding for finding in diagnosis['findings'] if finding['code'] == 'export-unsafe']
        self.assertLessEqual({finding['severity'] for finding in found}, {'warning'})
        return [finding['text'].split('`')[1] for finding in found]

    def test_configurations(self):
        self.node, = self.cell(1)
        self.node.run('volume', 'create', 'v', 'replicas=1')
        where = self.node.mount('v', where=self.path('my work'))
        self.addCleanup(self.node.umount, where)
        os.symlink('./my work', self.path('link'))
        layers = self.disk('layers')
        for name in ('upper', 'work'):
            os.mkdir(f'{layers}/{name}')
        self.cover('-t', 'overlay', '-o', f'lowerdir=/etc,upperdir={layers}/upper,workdir={layers}/work', 'etc', '/etc')
        leases = pathlib.Path(self.path('leases'))
        leases.write_text('1\n')
        self.cover('--bind', str(leases), LEASES)
        for files, expected in CASES:
            with self.subTest(files):
                self.assertEqual(self.missing(files), expected)
        samba = pathlib.Path('/etc', SAMBA)
        samba.write_text(f'[a]\npath = {where}\n')
        with advice.ends(self.node, 'export-unsafe') as doctor:
            for setting, section, file in ('oplocks = no', '', samba), (LISTINGS, '[global]\n', rf'the section \[global\] of {samba}'):
                doctor.advises('fix-export', f'Put `{setting}` into {file},')
                samba.write_text(f'{samba.read_text()}{section}{setting}\n')
        leases.write_text('0\n')
        self.assertEqual(self.missing(CASES[0][0]), [])
        self.assertIn('fs.leases-enable=0', self.node.run('volume', 'show', 'v').stdout)


if __name__ == '__main__':
    harness.main()
