#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""pactfs txn around scripts: their processes, signals, input, mounts and locks."""
import contextlib
import fcntl
import os
import shutil
import signal
import socket
import sqlite3
import subprocess

import harness
from harness import PACTFS, PATIENCE_S, site
from harness.processes import family_of, signal_all

# In a script: tells the test, and waits until it answers.
PAUSE = 'echo paused; read word < "$GATE"'


def parent_of(pid):
    with open(f'/proc/{pid}/stat', encoding='utf-8') as file:
        return int(file.read().rpartition(')')[2].split()[1])


def has_ended(pid):
    try:
        return not os.listdir(f'/proc/{pid}/fd') and len(os.listdir(f'/proc/{pid}/task')) == 1
    except OSError:
        return True


class Scripts(site.Case):
    def setUp(self):
        super().setUp()
        self.node = self.machine('n1').init()
        self.node.run('volume', 'create', 'work', 'replicas=2')
        self.a, self.b = self.node.mount('work'), self.node.mount('work')
        os.mkdir(f'{self.a}/dir')
        site.write(f'{self.a}/file', b'old\n')
        os.mkfifo(self.path('gate'))

    def begin(self, script, *options, stdin=subprocess.DEVNULL, caller=()):
        env = dict(os.environ, PACTFS_HOME=self.node.home, A=self.a, B=self.b, T=self.top, GATE=self.path('gate'), PACTFS=PACTFS)
        txn = subprocess.Popen(['env', '--default-signal', *(caller or [PACTFS]), 'txn', *options, self.a, '--', 'bash', '-ec', script], cwd=self.a, env=env,
                               text=True, stdin=stdin, stdout=subprocess.PIPE, stderr=subprocess.PIPE, start_new_session=True)
        self.addCleanup(txn.kill)
        return txn

    def end(self, txn, code=0):
        out, err = txn.communicate(timeout=PATIENCE_S)
        self.assertEqual(txn.returncode, code, err)
        return out + err

    def txn(self, script, *options, code=0, caller=()):
        return self.end(self.begin(script, *options, caller=caller), code)

    @contextlib.contextmanager
    def paused(self, txn):
        self.assertEqual(txn.stdout.readline(), 'paused\n')
        yield
        self.open_gate()

    def open_gate(self):
        with open(self.path('gate'), 'w', encoding='ascii') as gate:
            gate.write('\n')

    def assert_unchanged(self):
        self.assertEqual((sorted(os.listdir(self.b)), os.listdir(f'{self.b}/dir'), site.read(f'{self.b}/file')), (['dir', 'file'], [], b'old\n'))

    def bind(self, source, target, *options):
        os.makedirs(target, exist_ok=True)
        subprocess.run(['mount', '--bind', *options, source, target], check=True)
        self.addCleanup(subprocess.run, ['umount', target], check=True)

    def test_a_rollback_puts_back_what_was_moved_in(self):
        os.makedirs(self.path('tree/deep'))
        for name in 'one', 'log', 'copied', 'tree/deep/two':
            site.write(self.path(name), name.encode())
        os.chmod(self.path('one'), 0o640)
        before = os.stat(self.path('one'))
        said = self.txn('mv $T/one $T/log $T/tree $A; cp $T/copied $A; echo next > $T/log; echo made > $T/new; mv $T/new $A;'
                        'echo 1 > $T/scratch; cp $T/scratch $A; rm $T/scratch; exit 9', code=9)
        self.assertIn('put back: 6', said)
        self.assertEqual([site.read(self.path(name)) for name in ('one', 'log', 'log.~1~', 'tree/deep/two', 'new')],
                         [b'one', b'next\n', b'log', b'tree/deep/two', b'made\n'])
        after = os.stat(self.path('one'))
        self.assertEqual((after.st_mode, after.st_mtime_ns), (before.st_mode, before.st_mtime_ns))
        self.assertEqual(sorted(os.listdir(self.a)), ['dir', 'file'])

    def test_moved_files_outlast_a_crash(self):
        disk = self.disk('disk')
        os.makedirs(f'{disk}/in/tree')
        for name in 'in/one', 'in/tree/two':
            site.write(f'{disk}/{name}', name.encode())
        move = 'mv $T/disk/in/* $A/dir; rmdir $T/disk/in'
        self.txn('mv $T/disk/in $A/dir; exit 9', code=9)
        self.assertEqual(os.listdir(disk), ['in'])
        site.write(f'{disk}/committed', b'')
        self.txn('mv $T/disk/committed $A')
        self.assertEqual(os.listdir(disk), ['in'])

        txn = self.begin(f'{move}; {PAUSE}')
        self.assertEqual(txn.stdout.readline(), 'paused\n')
        family = family_of(txn.pid)
        signal_all(family, signal.SIGSTOP)
        signal_all(family, signal.SIGKILL)
        self.end(txn, -signal.SIGKILL)
        spares, = os.listdir(disk)
        self.assertEqual([site.read(f'{disk}/{spares}/{name}') for name in ('in/one', 'in/tree/two')], [b'in/one', b'in/tree/two'])
        self.assertEqual(os.listdir(f'{self.b}/dir'), [])

    def make_tree(self):
        """Of every kind of file that an ordinary user can make."""
        subprocess.run(['sh', '-ec', 'mkdir -p out/tree/empty out/tree/deep out/lone; cd out; echo data > tree/deep/file; ln tree/deep/file tree/twin;'
                        'ln -s deep/file tree/link; mkfifo -m 620 tree/fifo pipe; ln -s nowhere dangling; ln -s out ../alias;'
                        'chmod 2750 tree; chmod 1777 tree/empty; chmod 705 lone; chown -h 7:8 tree/deep tree/link;'
                        'find . -mindepth 1 -exec touch -h -d @1000000 {} +'], cwd=self.path(''), check=True)
        return self.listing(self.path('out'))

    def listing(self, top):
        return sorted(subprocess.check_output(['find', top, '-mindepth', '1', '-printf', '%P %M %U:%G %T@ %l ', '!', '-type', 'd', '-printf', '%n %s',
                                               ',', '-printf', '\n'], text=True).splitlines())

    def test_a_rollback_puts_back_every_kind_of_file(self):
        before, out = self.make_tree(), self.path('out')
        relative = os.path.relpath(out, f'{self.a}/dir')
        for script in ('mv $T/out/* $A', f'cd $A/dir; mv -t . -- {relative}/*', 'mv $T/alias/tree/deep $T/alias/pipe $A; cd $T/out; touch -r lone tree; mv tree/ lone $A',
                       'for name in $T/out/*; do mv $name $A; done'):
            with self.subTest(script):
                self.assertIn('put back', self.txn(f'{script} || exit 8; exit 9', code=9))
                self.assertEqual(self.listing(out), before)
        self.assertEqual(sorted(os.listdir(self.a)), ['dir', 'file'])

        self.assertIn('names were taken', self.txn('mv $T/out $A; mkdir $T/out; exit 9', code=9))
        self.assertEqual((self.listing(out + '.~1~'), os.listdir(out)), (before, []))

    def test_a_retry_moves_the_tree_again(self):
        before = self.make_tree()
        txn = self.begin(f'cat $A/file > $A/seen; mv $T/out $A; test -e $T/again || {{ touch $T/again; {PAUSE}; }}', '--retry', '1')
        with self.paused(txn):
            site.write(f'{self.a}/file', b'new\n')
        self.end(txn)
        self.assertEqual((self.listing(f'{self.a}/out'), os.path.exists(self.path('out'))), (before, False))

    def test_a_retry_moves_the_file_again(self):
        site.write(self.path('one'), b'one')
        txn = self.begin(f'cat $A/file > $A/seen; mv $T/one $A; test -e $T/again || {{ touch $T/again; {PAUSE}; }}', '--retry', '1')
        with self.paused(txn):
            site.write(f'{self.a}/file', b'new\n')
        self.end(txn)
        self.assertEqual((site.read(f'{self.a}/seen'), site.read(f'{self.a}/one'), os.path.exists(self.path('one'))), (b'new\n', b'one', False))

    def test_processes(self):
        daemon = 'setsid bash -c \'trap "" TERM; echo $$; while :; do rm -f "$A/file"; sleep 0.05; done\' &'
        with self.subTest('a rollback ends a daemon that ignores SIGTERM'):
            txn = self.begin(f'{daemon} read word < "$GATE"; exit 3')
            pid = int(txn.stdout.readline())
            self.open_gate()
            self.assertEqual(txn.wait(PATIENCE_S), 3)
            self.assertTrue(has_ended(pid))
            self.end(txn, 3)
            self.assert_unchanged()
        for victim, code in enumerate((1, 74, -signal.SIGKILL)):
            with self.subTest('one of its own processes is killed', victim=victim):
                txn = self.begin('(while :; do rm -f "$A/file" || :; sleep 0.05; done) & echo $PPID; wait')
                supervisor = int(txn.stdout.readline())
                os.kill((supervisor, parent_of(supervisor), txn.pid)[victim], signal.SIGKILL)
                self.end(txn, code)  # no process has the pipes any more
                self.assert_unchanged()
        for number, send in ((signal.SIGTERM, os.kill), (signal.SIGHUP, os.kill), (signal.SIGINT, os.killpg)):
            with self.subTest('the command catches a signal, and exits with 0', number=number):
                txn = self.begin('trap "exit 0" TERM HUP INT; rm file; echo ready; while :; do sleep 0.05 || :; done', '--retry', '3')
                txn.stdout.readline()
                send(txn.pid, number)
                self.assertIn(f'rolled back: it got the signal {number.name}', self.end(txn, 128 + number))
                self.assert_unchanged()
        with self.subTest('the commit waits for the background'):
            txn = self.begin(f'(echo half > file; {PAUSE}; echo whole > file) &')
            with self.paused(txn):
                self.assertIn('background processes have ended: bash (process', txn.stderr.readline())
                self.assert_unchanged()
            self.end(txn)
            self.assertEqual(site.read(f'{self.b}/file'), b'whole\n')

    def test_a_killed_mount_process_ends_during_an_outage(self):
        txn = self.begin(f'echo new > new; echo $PPID; {PAUSE}')
        supervisor = int(txn.stdout.readline())
        server = parent_of(supervisor)
        with self.paused(txn):
            self.node.pause()
            self.addCleanup(self.node.resume)
        self.wait_for('the command has ended', lambda: not os.path.exists(f'/proc/{supervisor}'))
        os.kill(server, signal.SIGKILL)
        self.end(txn, 74)

    def test_rollback_while_a_call_waits_in_another_volume(self):
        others = []
        for name in 'second', 'third':
            self.node.run('volume', 'create', name, 'replicas=2', 'isolate=2pl')
            others.append(self.node.mount(name))
            site.write(f'{others[-1]}/held', b'old\n')
        holder = self.begin(f'for top in {" ".join(others)}; do echo new > $top/held; sync $top/held; done; {PAUSE}', *others)
        with self.paused(holder):
            self.txn(f'rm file; cat {others[-1]}/held', '--timeout', '1', *others, code=124, caller=['MALLOC_PERTURB_=222', PACTFS])
        self.end(holder)
        self.assert_unchanged()
        self.assertEqual([site.read(f'{top}/held') for top in others], [b'new\n'] * 2)

    def test_unmount_while_programs_wait_for_local_locks(self):
        self.node.run('snapshot', 'create', 'work', 'early')
        script = '''touch own; exec 8<own 9<.snapshots/early/file; flock 8; flock 9
                    for name in own own .snapshots/early/file; do
                        { flock 7 & } 7<$name
                        until read -r _ fd kind _ </proc/$!/syscall && [ "$fd $kind" = "0x7 0x2" ]; do :; done
                    done
                    touch later; umount -f "$A" || :; read word < "$GATE"'''
        self.assertIn('rolled back: it was stopped or unmounted', self.txn(script, code=1))
        self.assert_unchanged()

    def test_every_attempt_gets_the_same_input(self):
        lines = b''.join(b'%05d\n' % number for number in range(5000))
        site.write(self.path('input'), lines)
        pipe, sockets = os.pipe(), [end.detach() for end in socket.socketpair()]
        for ends in pipe, sockets:
            os.write(ends[1], lines)
            os.close(ends[1])
        for fd in os.open(self.path('input'), os.O_RDONLY), pipe[0], sockets[0]:
            with self.subTest(os.readlink(f'/proc/self/fd/{fd}')), open(fd, 'rb', buffering=0) as stdin:
                stdin.read(6)
                site.write(f'{self.b}/file', b'5000')
                txn = self.begin(f'count=$(< file); dd bs=$count count=1 iflag=fullblock of=file; {PAUSE}', '--retry', '1', stdin=stdin)
                with self.paused(txn):
                    site.write(f'{self.b}/file', b'20000')
                with self.paused(txn):
                    pass
                self.end(txn)
                self.assertEqual((site.read(f'{self.b}/file'), stdin.read()), (lines[6:20006], lines[20006:]))

    def test_mounts(self):
        part = self.node.mount('work/dir')
        self.bind(self.a, self.path('bound'))
        self.bind(self.b, self.path('fixed'), '-o', 'ro,noexec')
        self.txn(f'echo new > "$B/file"; touch {part}/x; grep new file "$T/bound/file" "$T/fixed/file" | wc -l | grep 3; ls dir/x; exit 9', code=9)
        self.assertIn('Read-only', self.txn('rm "$T/fixed/file"', code=1))
        self.txn('cp /bin/true .; ./true; "$T/fixed/true"', code=126)
        self.txn('cd /; umount "$A" "$B"; rm -f "$A/file" "$B/file"; exit 9', code=9)
        self.assertIn('would bypass the transaction', self.txn('"$PACTFS" mount work "$T/fresh"', code=1))
        self.assert_unchanged()

        self.node.run('snapshot', 'create', 'work', 'before')
        self.assertEqual(self.txn('echo new > file; ls .snapshots; cat .snapshots/before/file'), 'before\nold\n')
        self.txn('rmdir .snapshots/before', code=1)
        self.bind(self.disk('disk'), f'{self.a}/inner')
        site.write(self.path('disk', 'other'), b'of the disk')
        self.txn('cp inner/other dir')
        self.assertEqual(site.read(f'{part}/other'), b'of the disk')

    def test_locks(self):
        with open(f'{self.b}/file', 'rb') as outside:
            fcntl.flock(outside, fcntl.LOCK_EX)
            self.txn('flock -n -E 9 file true', code=9)
            self.txn('flock file true', '--timeout', '1', code=124)
            fcntl.flock(outside, fcntl.LOCK_UN)
            txn = self.begin(f'exec 5< file; flock 5; touch new; {PAUSE}; flock -u 5; {PAUSE}')
            with self.paused(txn):
                self.assertRaises(BlockingIOError, fcntl.flock, outside, fcntl.LOCK_EX | fcntl.LOCK_NB)
            with self.paused(txn):
                fcntl.flock(outside, fcntl.LOCK_EX)
            self.end(txn, 75)  # the commit would fall into this critical section
        self.assert_unchanged()
        for lock in 'file', 'made':
            self.txn(f"echo 0 > n; seq 20 | xargs -P 5 -n 1 flock {lock} sh -c 'read n < n; echo $((n + 1)) > n'")
            self.assertEqual(site.read(f'{self.b}/n'), b'20\n')
        for mode in 'delete', 'wal':
            insert = f'sqlite3 {mode}.db "insert into t values (2)"'
            with self.subTest(mode), contextlib.closing(sqlite3.connect(f'{self.b}/{mode}.db', isolation_level=None)) as db:
                db.executescript(f'pragma journal_mode = {mode}; create table t (x); begin immediate; insert into t values (1)')
                self.assertRegex(self.txn(insert + ' || exit 9', code=9), 'locked|locking')
                db.execute('commit')
            self.txn(insert)
            self.assertEqual(self.txn(f'sqlite3 {mode}.db "select * from t"'), '1\n2\n')

    def test_inherited_descriptors(self):
        def shell(script):
            """The caller. There "$@" is pactfs txn."""
            return ['bash', '-c', script, 'bash', PACTFS]

        site.write(f'{self.a}/in', b'1\n2\n3\n')
        caller = shell('{ read a; echo before; "$@"; code=$?; read c; echo "after $c"; } < in > out 2>&1 3>> "$B/file" 4< dir; exit $code')
        script = 'read b; echo "out $b"; echo error >&2; echo more >&3; touch /proc/self/fd/4/new'
        with self.subTest('a rollback'):
            self.txn(f'{script}; exit 3', code=3, caller=caller)
            self.assertRegex(site.read(f'{self.b}/out'), b'^before\npactfs: transaction rolled back.* 3.?\nafter 3\n$')
            self.assertEqual((site.read(f'{self.b}/file'), os.listdir(f'{self.b}/dir')), (b'old\n', []))
        with self.subTest('a commit at the second attempt'):
            txn = self.begin(f'{script}; mkdir "$T/tried" 2> /dev/null || exit 0; echo > "$GATE"; read word < "$GATE"', '--retry', '1', caller=caller)
            site.read(self.path('gate'))
            self.assertEqual(site.read(f'{self.b}/out'), b'before\n')
            site.write(f'{self.b}/file', b'other\n')
            self.open_gate()
            self.end(txn)
            self.assertEqual([site.read(f'{self.b}/out'), site.read(f'{self.b}/file'), os.listdir(f'{self.b}/dir')],
                             [b'before\nout 2\nerror\nafter 3\n', b'other\nmore\n', ['new']])
        with self.subTest('another volume stays outside'):
            self.node.run('volume', 'create', 'closed', 'replicas=2', 'share=session')
            other = self.node.mount('closed')
            self.txn('echo stays; exit 3', code=3, caller=shell(f'"$@" > {other}/out'))
            self.assertEqual(site.read(f'{other}/out'), b'stays\n')
        for why, before in (('session semantics', f'exec 3> {other}/out; set -- "$1" txn {other} -- false'),
                            ('No such file', 'exec 3>> file; ln file link; rm file'),
                            ('detached', 'mkdir "$T/bound"; mount --bind dir "$T/bound"; exec 3>> "$T/bound/new"; '
                                         'umount -l "$T/bound"')):
            with self.subTest(why):
                self.assertRegex(self.txn('echo lost >&3', code=1, caller=shell(f'{before}; "$@"')), 'descriptor 3, .* cannot be opened in the transaction')

    def test_another_user_on_roots_mount(self):
        os.chmod(self.top, 0o755)
        os.chmod(self.path('gate'), 0o666)
        program = shutil.copy(PACTFS, self.top)
        user = ['setpriv', '--reuid=1234', '--regid=1234', '--groups=77', 'env', '-u', 'PACTFS_HOME', 'HOME=/nonexistent', program]
        subprocess.run(['sh', '-ec', 'chmod 755 .; mkdir -m 770 team; chgrp 77 team; chown 1234:1234 dir; echo secret > secret; chmod 600 secret'],
                       cwd=self.a, check=True)
        self.bind(f'{self.a}/dir', self.path('readonly'), '-o', 'ro')
        with self.subTest('a commit'):
            txn = self.begin(f'echo 1 > dir/own; echo 2 > "$B/team/shared"; {PAUSE}', caller=user)
            with self.paused(txn):
                self.assertEqual(os.listdir(f'{self.b}/dir') + os.listdir(f'{self.b}/team'), [])
            self.end(txn)
            self.assertEqual([os.stat(f'{self.b}/{name}')[4:7] for name in ('dir/own', 'team/shared')], [(1234, 1234, 2)] * 2)
        with self.subTest('no more rights than outside'):
            for command in 'cat secret', 'tee file', 'rm -f file', 'chmod 666 file', 'chown 0 dir/own', 'touch "$T/readonly/new"':
                self.assertRegex(self.txn(command, code=1, caller=user), 'denied|not permitted|Read-only|Invalid argument')
        with self.subTest('rollbacks'):
            self.txn('rm dir/own; exit 3', code=3, caller=user)
            self.txn('rm dir/own; sleep 60', '--timeout', '1', code=124, caller=user)
            for number, code in (signal.SIGTERM, 143), (signal.SIGKILL, -9):
                txn = self.begin('trap "exit 0" TERM; rm dir/own; echo ready; while :; do sleep 0.05 || :; done', caller=user)
                txn.stdout.readline()
                txn.send_signal(number)
                self.end(txn, code)
            txn = self.begin(f'echo 3 >> dir/own; {PAUSE}', caller=user)
            with self.paused(txn):
                site.write(f'{self.b}/dir/own', b'other\n')
            self.end(txn, 75)
            self.assertEqual(site.read(f'{self.b}/dir/own'), b'other\n')
        with self.subTest('refusals'):
            self.assertIn('sandbox', self.txn('true', code=1, caller=['unshare', '--mount', *user]))
            os.mkdir(self.path('theirs'))
            os.chown(self.path('theirs'), 1234, 1234)
            self.bind(self.a, self.path('theirs', 'work'))
            self.assertIn('other users can change', self.txn('true', code=1, caller=user))

    def test_only_related_names_conflict(self):
        for inside, outside, code in (('touch dir/a', 'touch above', 0), ('mkdir dir/b; rm dir/a', 'mkdir dir/c dir/d', 0),
                                      ('touch dir/same', 'touch dir/same', 75), ('ls dir > list', 'rm dir/same', 75),
                                      ('touch dir/e', 'chmod 700 dir', 75), ('rmdir dir/b', 'touch dir/b/x', 75),
                                      ('touch dir/c/x', 'rmdir dir/c', 75), ('rmdir dir/b || touch full', 'rm dir/b/x', 75)):
            with self.subTest(inside=inside, outside=outside):
                txn = self.begin(f'{inside}; {PAUSE}')
                with self.paused(txn):
                    subprocess.run(['sh', '-ec', outside], cwd=self.b, check=True)
                self.end(txn, code)
        self.assertEqual((sorted(os.listdir(f'{self.b}/dir')), os.stat(f'{self.b}/dir').st_nlink), (['b', 'd'], 4))
        subprocess.run(['rmdir', 'dir/b', 'dir/d', 'dir'], cwd=self.b, check=True)

    def test_prepared_transactions_merge_names_too(self):
        self.node.run('volume', 'create', 'other', 'replicas=2')
        other = self.node.mount('other')
        for index, (inside, volumes) in enumerate(((f'touch {other}/f', [other]), ('head -c 8M /dev/urandom 1<>file', []))):
            txn = self.begin(f'{inside}; mkdir dir/in{index}; {PAUSE}', *volumes)
            with self.paused(txn):
                os.mkdir(f'{self.b}/dir/out{index}')
            self.end(txn)
        self.assertEqual(os.stat(f'{self.b}/dir').st_nlink, 6)
        subprocess.run(['rmdir', 'dir/in0', 'dir/in1', 'dir/out0', 'dir/out1', 'dir'], cwd=self.b, check=True)


if __name__ == '__main__':
    harness.main()
