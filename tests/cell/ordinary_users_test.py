#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Ordinary users: the volumes that they create, and their trash, versions and snapshots on root's mount."""
import json
import os
import re
import struct
import subprocess
import time

from harness import case, cell, site, supervisor, users
from harness.processes import PACTFS, PATIENCE_S, free_port, run

ANN, BOB, TEAM = 1001, 1002, 2000
DENIES_BOB = struct.pack('<I' + 'HHi' * 5, 2, 1, 6, -1, 2, 0, BOB, 4, 0, -1, 0x10, 6, -1, 0x20, 4, -1)


def read(path):
    with open(path, 'rb') as file:
        return file.read()


class Users(cell.Mounting):
    def setUp(self):
        super().setUp()
        if not supervisor.isolated:
            self.skipTest('needs namespaces')
        self.programs = users.prepare(self.top)

    def sh(self, uid, script, code=0, groups=()):
        """Returns all that the script prints."""
        home = users.home_of(uid, f'{self.top}/home{uid}')
        with open(f'{self.top}/output', 'w+', encoding='utf-8', errors='replace') as output:
            done = subprocess.run([*users.become(uid, groups), 'sh', '-ec', script], cwd=self.top, env=users.environment(self.programs, home),
                                  stdin=subprocess.DEVNULL, stdout=output, stderr=output, timeout=PATIENCE_S, check=False)
            output.seek(0)
            text = output.read()
        self.assertEqual(done.returncode, code, f'{script}\n{text}')
        return text

    def pactfs(self, *words, code=0):
        done = subprocess.run([PACTFS, *words, '--home', self.nodes[0].home], capture_output=True, text=True, timeout=PATIENCE_S, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def owner(self, path):
        return os.stat(path).st_uid, os.stat(path).st_gid


class RootDirectory(Users):
    def test_each_engine_gives_it_to_the_owner(self):
        self.cell_of(4)
        for preset in 'strong', 'mirror', 'offline', 'edge', 'calendar', 'bft':
            self.pactfs('volume', 'create', preset, '--contract', preset, '--owner', f'{ANN}:{TEAM}')
            self.assertEqual(self.owner(self.mount(self.nodes[0], preset, preset).where), (ANN, TEAM), preset)
            self.sh(ANN, f'echo x > {preset}/file')
            code = 1 if preset == 'bft' else 0  # which can have none
            self.assertIn('has no snapshots', self.pactfs('snapshot', 'list', preset, code=code))
            self.assertIn('has no snapshots', self.sh(ANN, f'pactfs snapshot list {preset}', code=code))

        self.pactfs('volume', 'create', 'grown', '--on', 'a,b', '--owner', 'nobody')
        self.pactfs('volume', 'set', 'grown', '--on', 'a,b,d', 'replicas=3')
        self.move('grown', self.nodes[3].number)
        self.assertEqual(self.owner(self.mount(self.nodes[3], 'grown').where), (65534, 65534))

        self.pactfs('mount', '--create', '--owner', str(BOB), 'made', f'{self.top}/made')
        self.assertEqual(self.owner(f'{self.top}/made')[0], BOB)
        self.volume('plain')  # as the CSI driver and released programs ask
        self.assertEqual(self.owner(self.mount(self.nodes[0], 'plain').where), (0, 0))

        for owner in 'no-such-user', f'{ANN}:no-such-group', '4294967295', ':7':
            self.assertIn('--owner', self.pactfs('volume', 'create', 'bad', '--owner', owner, code=1))
        self.bad(self.nodes[0], 'volume-create', ['out of range'], name='bad', contract='preset = strong', root_uid=-1)
        self.assertNotIn('bad', self.pactfs('volume', 'list'))

    def test_a_node_that_has_not_registered_is_no_old_one(self):
        self.cell_of(1)
        run(PACTFS, 'join', self.invite(), f'{self.top}/late', '--listen', f'127.0.0.1:{free_port()}', '--name', 'late', '--no-start')
        self.wait_for('the node is listed', lambda: 'late' in self.pactfs('node', 'list'))
        self.pactfs('volume', 'create', 'v', 'replicas=1', '--on', 'a', '--owner', f'{ANN}:{TEAM}')
        self.assertEqual(self.owner(self.mount(self.nodes[0]).where), (ANN, TEAM))


class OwnMount(Users):
    def test_overwriting_uses_a_transaction_if_it_can_keep_the_groups(self):
        nobody = 65534  # fusermount3 needs a user with a name
        said = self.sh(nobody, f"""cd; trap 'pactfs down --force --yes' EXIT
            pactfs init --listen 127.0.0.1:{free_port()}; pactfs volume create v replicas=1; pactfs mount v m
            mkdir m/own m/team; echo old | tee m/own/file > m/team/file; chgrp {TEAM} m/team/file; pactfs snapshot create v then
            for dir in own team; do
                echo new > m/$dir/file; pactfs restore m/$dir --at then --overwrite; grep -qx old m/$dir/file
            done
            test $(stat -c %g m/team/file) = {TEAM}""", groups=[TEAM])
        self.assertEqual(re.findall(r'not atomic: (.*?), .* m/(\w+) --overwrite --at', said), [('on your own mount', 'team')], said)
        self.assertEqual(said.count('not atomic'), 1, said)

    def test_root_does_not_mount_from_the_home_of_a_user(self):
        self.cell_of(1)
        self.pactfs('volume', 'create', 'v', 'replicas=1')
        os.chown(self.nodes[0].home, ANN, ANN)
        self.assertIn(f'belongs to user {ANN}', self.sh(0, f'pactfs mount v m --home {self.nodes[0].home}', code=1))
        self.sh(0, f'pactfs volume list --home {self.nodes[0].home}; SUDO_UID={ANN} pactfs mount v m --home {self.nodes[0].home}; pactfs umount m')

    def test_a_copy_that_loses_its_group_does_not_commit(self):
        daemon = 1  # it has a name, and its group is not the one that stands for all unmapped ones
        said = self.sh(daemon, f"""cd; trap 'pactfs down --force --yes' EXIT
            pactfs init --listen 127.0.0.1:{free_port()}; pactfs volume create v replicas=1; pactfs mount v m
            mkdir -m 750 dir; echo x | tee team own > open; chmod 640 team own; chmod 644 open; chgrp {TEAM} dir team open
            for command in 'cp -p team m' 'cp -a dir m' 'mv team m' 'sed -i s/x/y/ team'; do
                pactfs txn m -- sh -c "$command; true" || echo "code $?"
            done
            test -z "$(ls m)"; test $(stat -c %g team) = {TEAM} -o $(stat -c %a team) = 600
            pactfs txn m -- cp -p open own m; test $(stat -c %a m/own) = 640""", groups=[TEAM])
        self.assertEqual(len(re.findall(r'rolled back: \S+ cannot get its group.*\ncode 1\n', said)), 4, said)


class RootsMount(Users):
    def homes(self, contract):
        self.pactfs('volume', 'create', 'homes', 'replicas=2', *contract)
        mount = self.mount(self.nodes[0], 'homes', 'm')
        for uid, name in (ANN, 'ann'), (BOB, 'bob'):
            users.home_of(uid, f'{mount.where}/{name}')
        return mount

    def trash(self, uid, place='m'):
        return {row['path']: row['at'] for row in json.loads(self.sh(uid, f'pactfs trash list {place} --json'))['removed']}

    def test_users_get_their_own_past(self):
        self.cell_of(2)
        self.homes(['versions=close'])
        self.sh(ANN, 'cd m/ann; echo one > report; echo two > new; mv new report; head -c 3000000 /dev/urandom > big; cp big ~/big;'
                     'mkdir -p tree/sub; echo deep > tree/sub/f; ln -s tree link; echo 1 > gone; sync big gone .')
        self.pactfs('snapshot', 'create', 'homes', 'monday')
        self.sh(ANN, 'cd m/ann; echo small > big; rm -r gone tree link; sync big .')
        self.sh(BOB, 'cd m/bob; echo secret > his; sync his; rm his; sync .')

        trash = self.trash(ANN)
        self.assertEqual(sorted(trash), ['/ann/gone', '/ann/link', '/ann/tree', '/ann/tree/sub', '/ann/tree/sub/f'])
        self.assertEqual(list(self.trash(BOB, 'homes')), ['/bob/his'])
        self.assertIn('monday', self.sh(ANN, 'pactfs snapshot list m/ann'))
        self.assertIn('only root and the owner', self.sh(ANN, 'pactfs snapshot delete m monday', code=1))

        self.assertEqual(self.sh(ANN, 'pactfs version show m/ann/report 1'), 'one\n')
        self.sh(ANN, 'pactfs version restore m/ann/big 1; cmp m/ann/big ~/big')
        for name in 'tree', 'link':
            self.sh(ANN, f'pactfs restore m/ann/{name} --at {trash["/ann/" + name]}')
        self.assertEqual(self.sh(ANN, 'cat m/ann/link/sub/f'), 'deep\n')
        self.sh(ANN, f'pactfs restore m/ann/gone --at {trash["/ann/gone"]}; test -O m/ann/gone; rm m/ann/gone; sync m/ann')
        self.sh(ANN, 'pactfs version restore m/ann/gone 1; test -O m/ann/gone; rm m/ann/gone; pactfs restore m/ann/gone --at monday')
        then = self.now(ANN)
        self.sh(ANN, f'cd m/ann; mv tree moved; rm moved/sub/f; pactfs restore moved/sub/f --at @{then}; grep -q deep moved/sub/f')
        self.assertIn('neither a snapshot', self.sh(ANN, 'pactfs restore m/ann/gone --at soon', code=2))
        self.assertEqual(len(json.loads(self.pactfs('mount', 'list', '--json'))['mounts']), 1, 'an earlier state is still mounted')

    def test_one_file_of_a_removed_tree(self):
        """For its owner and for root, also after the directory above the tree was renamed."""
        self.cell_of(2)
        self.homes(['versions=write(1d)'])
        self.sh(ANN, 'cd m/ann; mkdir -p old/tree/sub; chmod 710 old/tree; echo deep | tee old/tree/other > old/tree/sub/f; sync old/tree/sub/f .;'
                     'rm -r old/tree; sync .; mv old new; sync .')
        at = self.trash(ANN)['/ann/new/tree/sub/f']
        self.assertIn('pactfs trash list', self.sh(ANN, 'pactfs version list m/ann/new/tree/sub/f', code=1))
        self.sh(BOB, f'pactfs restore m/ann/new/tree/sub/f --at {at}', code=1)
        for restore in (lambda path: self.sh(ANN, f'pactfs trash restore {path} --at {at}'), lambda path: self.pactfs('restore', path, '--at', at)):
            restore(f'{self.top}/m/ann/new/tree/sub/f')
            self.assertEqual(self.sh(ANN, 'cd m/ann/new; stat -c "%a %u" tree; find . -type f; cat tree/sub/f; rm -r tree'),
                             f'710 {ANN}\n./tree/sub/f\ndeep\n')

    def test_a_version_comes_back_with_its_acl(self):
        self.cell_of(2)
        where = self.homes(['versions=close']).where + '/ann'
        acl = struct.pack('<I' + 'HHi' * 5, 2, 1, 6, -1, 2, 6, BOB, 4, 0, -1, 0x10, 6, -1, 0x20, 0, -1)
        self.sh(ANN, 'cd m/ann; touch shared; chmod 640 shared')
        os.setxattr(f'{where}/shared', 'system.posix_acl_access', acl)
        self.sh(ANN, 'cd m/ann; echo 1 | tee shared locked > plain; chmod 400 locked; sync shared plain .; rm shared plain; sync .')
        os.setxattr(where, 'system.posix_acl_default', acl)
        self.pactfs('version', 'restore', f'{where}/plain', '1', '--dry-run')
        self.assertEqual(os.listdir(where), ['locked'])
        for restore in (lambda words: self.sh(ANN, f'pactfs {words}'), lambda words: self.pactfs(*words.split())):
            for name in 'shared', 'plain':
                last = json.loads(self.pactfs('version', 'list', f'{where}/{name}', '--json'))['versions'][0]['version']
                restore(f'version restore {where}/{name} {last}')
            self.assertEqual((os.getxattr(f'{where}/shared', 'system.posix_acl_access'), os.listxattr(f'{where}/plain')), (acl, []))
            self.sh(ANN, 'cd m/ann; rm shared plain; sync .')
        for words in '--dry-run', '':
            self.assertIn('was not restored', self.sh(ANN, f'pactfs version restore m/ann/locked 1 {words}', code=1))

    def now(self, uid):
        self.sh(uid, 'sync m/ann m/bob')
        return time.time()

    def test_users_get_nothing_of_others(self):
        self.cell_of(2)
        where = self.homes(['versions=close']).where
        os.mkdir(f'{where}/open')
        os.chmod(f'{where}/open', 0o777)
        os.chown(f'{where}/bob', BOB, TEAM)
        self.sh(BOB, f'for f in bob/closed-later bob/team open/removed; do echo secret > m/$f; sync m/$f; done; chgrp {TEAM} m/bob/team;'
                     'chmod 640 m/bob/team; echo newer > m/bob/team; mkdir m/bob/dir; echo secret > m/bob/dir/f; sync m/bob/dir/f', groups=[TEAM])
        then = self.now(BOB)
        self.sh(BOB, 'chmod 600 m/bob/closed-later; chmod 700 m/bob/dir; rm m/open/removed; sync m/open m/bob/closed-later')

        self.assertEqual(self.trash(ANN), {})
        for path in 'bob/closed-later', 'bob/team', 'bob/dir/f', 'open/removed':
            for command in f'version list m/{path}', f'version show m/{path} 1', f'version show m/{path} @{then}', f'restore m/{path} --at @{then}':
                self.assertNotIn('secret', self.sh(ANN, f'pactfs {command}', code=1))
        self.assertEqual(os.listdir(f'{where}/open'), [])

        self.sh(BOB, 'cd m/bob; mkdir -m 700 private; echo secret > private/f; sync private/f; echo clean > private/f; mv private/f ../open/f; sync ../open')
        self.assertNotIn('secret', self.sh(ANN, 'pactfs version show m/open/f 1', code=1))
        self.sh(ANN, 'echo mine > m/open/new; mv -f m/open/new m/open/f; sync m/open')
        self.assertNotIn('secret', self.sh(ANN, 'pactfs version show m/open/f 1', code=1))
        self.sh(ANN, 'pactfs version restore m/bob/team 1', code=1, groups=[TEAM])

        os.mkdir(f'{self.top}/frozen')
        run('mount', '--bind', '-o', 'ro', where, f'{self.top}/frozen')
        self.assertIn('not restored', self.sh(BOB, 'pactfs version restore frozen/bob/team 1', code=1))
        run('umount', f'{self.top}/frozen')
        self.assertEqual(self.sh(BOB, 'cat m/bob/team'), 'newer\n')

    def close_after_a_snapshot(self, volume, views):
        """`views` gives a command's prefix and a directory for each way into the snapshot."""
        self.sh(BOB, 'cd m/bob; chmod 755 .; umask 022; mkdir dir; for f in open gone closed saved dir/f; do echo secret > $f; done; sync .')
        run(PACTFS, 'snapshot', 'create', *volume, 'monday')
        views = views()
        for prefix, top in views:
            self.sh(ANN, f'{prefix} sh -ec "cd {top}; cat open gone closed saved dir/f"')
        self.sh(BOB, 'cd m/bob; rm gone; chmod 0 closed; chmod 700 dir; umask 077; echo new > new; mv new saved')
        for prefix, top in views:
            with self.subTest(prefix=prefix, top=top):
                self.assertEqual(self.sh(BOB, f'{prefix} cat {top}/closed {top}/saved {top}/dir/f'), 3 * 'secret\n')
                self.assertEqual(self.sh(ANN, f'{prefix} cat {top}/open {top}/gone'), 2 * 'secret\n')
                for command in f'cat {top}/closed', f'cat {top}/saved', f'cat {top}/dir/f', f'ls {top}/dir':
                    self.assertIn('Permission denied', self.sh(ANN, f'! {prefix} {command}'))
                self.assertEqual(os.stat(f'{self.top}/{top}/closed').st_mode & 0o777, 0o644)

    def test_snapshots_follow_a_later_chmod(self):
        def views():
            self.pactfs('mount', '--at', 'monday', 'homes', f'{self.top}/then')
            self.mount(self.nodes[0], 'homes', 'ro', flags='ro,nolock')
            return (('', 'm/.snapshots/monday/bob'), ('', 'm/bob/.snapshots/monday'), ('', 'then/bob'), ('', 'ro/.snapshots/monday/bob'),
                    ('pactfs txn m --', 'm/.snapshots/monday/bob'))
        self.cell_of(2)
        self.homes([])
        self.close_after_a_snapshot(('homes', '--home', self.nodes[0].home), views)

    def test_local_snapshots_follow_a_later_chmod(self):
        run(PACTFS, 'up', f'{self.top}/local', '--mount', f'{self.top}/m')
        users.home_of(BOB, f'{self.top}/m/bob')
        self.close_after_a_snapshot((f'{self.top}/m',), lambda: [('', 'm/.snapshots/monday/bob')])

    def test_a_rollback_puts_back_a_file_of_the_user(self):
        self.cell_of(2)
        self.homes([])
        self.sh(ANN, 'echo only > ~/file; pactfs txn m -- sh -c "mv ~/file m/ann; exit 9"', code=9)
        self.assertEqual(self.sh(ANN, 'test -O ~/file; ls m/ann; cat ~/file'), 'only\n')
        listing = 'find ~/tree -printf "%P %M %U %l\\n" | sort'
        before = self.sh(ANN, f'mkdir -p ~/tree/empty; chmod 751 ~/tree; ln -s far ~/tree/link; mkfifo ~/tree/fifo; {listing}')
        self.sh(ANN, 'pactfs txn m -- sh -c "mv ~/tree m/ann && exit 9"', code=9)
        self.assertEqual(self.sh(ANN, listing), before)

    def test_moved_files_keep_their_groups_and_acls(self):
        self.cell_of(2)
        self.homes([])
        home = f'{self.top}/home{ANN}'
        move = "sh -c 'for f; do cat < $f > m/ann/${f##*/}; rm $f; done; chmod 500 ~/t; exit $CODE' - ~/t/team ~/t/denied"

        def ann(script, code=0):
            return self.sh(ANN, script, code, groups=[TEAM])

        def state():
            return {path: (os.stat(path).st_mode, self.owner(path), {name: os.getxattr(path, name) for name in os.listxattr(path)})
                    for path in (f'{home}/t/{name}' for name in os.listdir(f'{home}/t'))}

        ann(f'mkdir ~/t; cd ~/t; mkdir dir; echo x | tee team open > denied; chgrp {TEAM} team open dir; chmod 660 team; chmod 644 open; chmod 755 dir')
        os.setxattr(f'{home}/t/denied', 'system.posix_acl_access', DENIES_BOB)
        os.setxattr(f'{home}/t', 'system.posix_acl_default', DENIES_BOB)  # which no file may inherit on its return
        before = state()
        self.assertIn('put back: 2', ann("pactfs txn m -- sh -c 'mv ~/t/open ~/t/dir m/ann && exit 9'", 9))
        self.assertEqual(state(), before)
        self.assertIn('put back: 2', ann(f'CODE=9 pactfs txn m -- {move}', 9))
        self.assertEqual(state(), before)
        self.assertEqual(ann('stat -c %a ~/t; chmod 700 ~/t'), '500\n')

        for name in 't', 't/denied':
            self.assertRegex(ann(f'pactfs txn m -- mv ~/{name} m/ann', 1), r'rolled back: \S+/m/ann/\S+ cannot get its ACL')
        self.assertEqual((state(), ann('ls m/ann')), (before, ''))

        ann('umask 027; echo x > ~/foreign')
        os.chown(f'{home}/foreign', ANN, BOB)
        self.assertNotIn('private now', ann("pactfs txn m -- sh -c 'mv ~/foreign m/ann && exit 9'", 9))
        self.assertEqual((self.owner(f'{home}/foreign'), ann('stat -c %a ~/foreign')), ((ANN, BOB), '640\n'))
        self.assertIn('private now', ann("pactfs txn m -- sh -c 'cp ~/foreign m/ann && rm ~/foreign && exit 9'", 9))
        self.assertEqual(ann('stat -c %a ~/foreign'), '600\n')

        inbox = users.home_of(ANN, f'{self.top}/inbox')
        run('mount', '-t', 'tmpfs', '-o', f'mode=700,uid={ANN}', 'none', inbox)
        self.addCleanup(run, 'umount', '-l', inbox)
        site.write(f'{inbox}/roots', b'only\n')  # which Linux may not let her link
        os.chmod(f'{inbox}/roots', 0o644)
        self.assertEqual(ann("pactfs txn m -- sh -c 'mv inbox/roots m/ann; cat inbox/.pactfs-txn-*/roots'; ls -A inbox"), 'only\n')

    def test_copies_keep_their_groups_or_do_not_commit(self):
        self.cell_of(2)
        self.homes([])
        self.pactfs('volume', 'create', 'other', 'replicas=2')
        users.home_of(ANN, self.mount(self.nodes[0], 'other', 'o').where + '/ann')
        self.sh(ANN, f'cd m/ann; mkdir -m 750 dir; echo x | tee team > denied; chmod 640 team; chgrp {TEAM} dir team', groups=[TEAM])
        os.setxattr(f'{self.top}/m/ann/denied', 'system.posix_acl_access', DENIES_BOB)
        script = 'cp -p m/ann/team o/ann/copy; sed -i s/x/y/ m/ann/team; mv m/ann/team m/ann/dir o/ann'
        self.sh(ANN, f'pactfs txn m o -- sh -ec "{script}"', groups=[TEAM])
        self.assertEqual({self.owner(f'{self.top}/o/ann/{name}') for name in ('copy', 'team', 'dir')}, {(ANN, TEAM)})
        for command in 'mv m/ann/denied o/ann', 'cp -p m/ann/denied o/ann', 'cp -p m/ann/denied ~':
            self.assertIn('/denied cannot get its ACL', self.sh(ANN, f'pactfs txn m o -- sh -c "{command}; true"', code=1))
        self.assertEqual(self.sh(ANN, 'ls m/ann o/ann | grep -c denied; stat -c %a ~/denied'), '1\n600\n')

    def test_overwriting_is_atomic(self):
        """The files keep a group and an ACL, which a transaction's own namespace cannot name."""
        self.cell_of(2)
        top = self.homes(['versions=write(1h)']).where + '/ann/d'
        names = [f'{top}/{number:02}' for number in range(40)]
        self.sh(ANN, f'mkdir m/ann/d; cd m/ann/d; for n in $(seq -w 0 39); do echo old > $n; done; chgrp {TEAM} . *; sync .', groups=[TEAM])
        acl = struct.pack('<I' + 'HHi' * 5, 2, 1, 6, -1, 2, 4, BOB, 4, 4, -1, 0x10, 4, -1, 0x20, 4, -1)
        os.setxattr(names[-1], 'system.posix_acl_access', acl)
        self.pactfs('snapshot', 'create', 'homes', 'monday')
        for at in 'monday', f'@{self.now(ANN)}':
            self.sh(ANN, 'cd m/ann/d; for n in *; do echo new > $n; done; rm 39; echo new > 39; sync .')
            command = [*users.become(ANN, [TEAM]), 'pactfs', 'restore', top, '--at', at, '--overwrite']
            with subprocess.Popen(command, env=users.environment(self.programs, f'{self.top}/home{ANN}'), cwd=self.top) as restore:
                self.wait_for('a file is restored', lambda: any(read(name) == b'old\n' for name in names[:-1]))
                restore.kill()
            self.assertEqual({(read(name), self.owner(name)) for name in names}, {(b'old\n', (ANN, TEAM))})
            self.assertEqual(os.getxattr(names[-1], 'system.posix_acl_access'), acl)

    def test_a_restore_without_a_transaction_says_how_to_finish_it(self):
        run(PACTFS, 'up', f'{self.top}/local', '--mount', f'{self.top}/m')
        users.home_of(ANN, f'{self.top}/m/ann')
        self.sh(ANN, 'mkdir -p m/ann/d/sub; echo old | tee m/ann/d/file > m/ann/d/sub/file')
        run(PACTFS, 'snapshot', 'create', f'{self.top}/m', 'monday')
        self.sh(ANN, 'echo new > m/ann/d/file')
        os.chown(f'{self.top}/m/ann/d/sub', 0, 0)
        os.mkdir(f'{self.top}/m/ann/d/sub/roots')
        said = self.sh(ANN, 'pactfs restore m/ann/d --at monday --overwrite', code=1)
        self.assertRegex(said, '(?s)not atomic.*partly restored')
        os.chown(f'{self.top}/m/ann/d/sub', ANN, ANN)
        self.sh(ANN, said.split('to finish it: ')[1])
        self.assertEqual(self.sh(ANN, 'cat m/ann/d/file; ls m/ann/d/sub'), 'old\nfile\n')

    def test_a_mount_of_one_directory_shows_no_more(self):
        self.cell_of(2)
        self.homes(['versions=close']).end()
        self.pactfs('mount', 'homes/ann', f'{self.top}/part')
        self.assertIn('whole volume', self.sh(ANN, 'pactfs trash list part', code=1))

    def test_a_local_volume_lists_its_snapshots(self):
        run(PACTFS, 'up', f'{self.top}/local', '--mount', f'{self.top}/m')
        run(PACTFS, 'snapshot', 'create', f'{self.top}/m', 'monday')
        self.assertEqual(self.sh(ANN, 'pactfs snapshot list m'), 'monday\n')
        self.assertIn('no trash', self.sh(ANN, 'pactfs trash list m', code=1))


if __name__ == '__main__':
    case.main()
