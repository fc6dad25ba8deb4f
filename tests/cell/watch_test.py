#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""pactfs watch and mount --notify on real mounts. tests/chaos/watchers.py adds random changes, failovers and killed mounts."""
import errno
import itertools
import json
import os
import re
import shutil
import signal
import subprocess
import unittest

import harness
from harness import site, watching
from harness.processes import is_mounted, run, signal_all, until, wait_gone

# A command, its lines of pactfs watch, and its inotify events.
STEPS = [
    ('echo one >a', 'create a|modify a|close a', 'CREATE a|MODIFY a|CLOSE_WRITE,CLOSE a'),
    ('echo two >>old', 'modify old|close old', 'MODIFY old|CLOSE_WRITE,CLOSE old'),
    ('chmod 600 a', 'attrib a', 'ATTRIB a'),
    ('setfattr -n user.x -v 1 old', 'attrib old', 'ATTRIB old'),
    ('mv a b', 'rename a -> b', 'MOVED_FROM a|MOVED_TO b'),
    ('mkdir d', 'create d/', 'CREATE,ISDIR d'),
    ('mv b d/c', 'rename b -> d/c', 'MOVED_FROM b|MOVED_TO d/c'),
    ('mv d e', 'rename d/ -> e/', 'MOVED_FROM,ISDIR d|MOVED_TO,ISDIR e'),
    ('echo three >>e/c', 'modify e/c|close e/c', 'MODIFY e/c|CLOSE_WRITE,CLOSE e/c'),
    ('mv e deep/f', 'rename e/ -> deep/f/', 'MOVED_FROM,ISDIR e|MOVED_TO,ISDIR deep/f'),
    ('ln -s nowhere deep/f/link', 'create deep/f/link', 'CREATE deep/f/link'),
    ('echo four >new; mv new old', 'create new|modify new|close new|rename new -> old',
     'CREATE new|MODIFY new|CLOSE_WRITE,CLOSE new|MOVED_FROM new|MOVED_TO old'),
    ('mv ../outside/x x', 'move-in x', 'MOVED_TO x'),
    ('mv x ../outside/y', 'move-out x', 'MOVED_FROM x'),
    ('cat old; ls -R; echo five >../outside/z', '', ''),
    ('rm deep/f/c deep/f/link', 'remove deep/f/c|remove deep/f/link', 'DELETE deep/f/c|DELETE deep/f/link'),
]


def shell(where, line):
    subprocess.run(['bash', '-ec', line], cwd=where, check=True, stdout=subprocess.DEVNULL, timeout=site.COMMAND_S)


def joined(lines):
    return '|'.join(line.replace(' ./', ' ') for line, _ in itertools.groupby(lines))


class Watch(site.Case):
    def setUp(self):
        if not shutil.which('inotifywait'):
            self.skipTest('needs inotifywait')
        super().setUp()
        self.nodes = self.cell(2)
        self.node = self.nodes[0]
        self.marks = itertools.count()

    def volume(self, name, *words):
        """Returns a writer's mount."""
        self.node.create(name, 'replicas=2', 'failover=1s', *words)
        top = self.node.mount(name)
        shell(top, 'mkdir -p box/deep outside; echo old >box/old; echo x >outside/x; sync .')
        return top

    def started(self, reporter):
        self.addCleanup(reporter.end)
        return reporter

    def after(self, where, line, *reporters):
        """What each reports of a command. A new name marks the end, and the directory's fsync orders it behind the last close."""
        mark = f'mark{next(self.marks)}'
        shell(where, f'{line}; sync .; mkfifo {mark}')
        return [joined(reporter.through(mark)) for reporter in reporters]

    def test_steps(self):
        for name, *contract in ('strong',), ('through', 'cache=write-through+invalidate', 'page-cache=off'):
            top = self.volume(name, *contract)
            there = self.nodes[1].mount(name, '--notify')
            lines, events = self.started(watching.feed(self.node, f'{top}/box')), self.started(watching.inotifywait(f'{there}/box'))
            for line, *expected in STEPS:
                self.assertEqual(self.after(f'{top}/box', line, lines, events), expected, f'{name}: {line}')
            self.assertEqual(self.after(f'{there}/box', 'mkdir own', lines, events), ['create own/', 'CREATE,ISDIR own'])
            self.assertEqual(self.after(f'{top}/box', 'true', events), [''], "the mount's own change came twice")

    def test_transactions_and_ends(self):
        top = self.volume('work')
        lines = self.started(watching.feed(self.node, 'work/box'))
        self.node.run('txn', top, '--', 'sh', '-c', f'echo lost >{top}/box/never; exit 1', code=1)
        self.node.run('txn', top, '--', 'sh', '-ec', f'cd {top}/box; mkdir t; echo 1 >t/tmp; mv t/tmp t/a; mv deep t; rm old')
        said, = self.after(f'{top}/box', 'true', lines)
        self.assertCountEqual(said.split('|')[:2], ['move-out deep/', 'remove old'])
        self.assertCountEqual(said.split('|')[2:], ['create t/', 'create t/a', 'close t/a', 'move-in t/deep/'])
        shell(top, 'ln outside/x box/second; sync .')
        self.assertEqual(self.after(f'{top}/box', 'echo more >>../outside/x', lines), ['create second|modify second|close second'])

        self.move_primary()
        lines.through('rescan .')
        objects = self.started(watching.feed(self.node, f'{top}/box/t', '--json'))
        shell(top, 'mv box renamed; mv renamed/t/a "renamed/t/line\nbreak"; rm -r renamed')
        self.assertEqual(objects.process.wait(site.COMMAND_S), 1)
        first, *_, last = map(json.loads, objects.through('has been removed'))
        self.assertEqual((first['event'], first['from'], first['path']), ('rename', 'a', 'line\nbreak'))
        self.assertEqual((last['event'], last['path'], last['directory']), ('remove', '.', True))

        said = self.node.execute([os.environ['WATCH_LIBRARY'], self.node.home, 'work']).stdout
        self.assertEqual(joined(said.splitlines()), f'watch 0|cancelled {errno.ECANCELED}|file {errno.ENOTDIR}|create >a|modify >a|close >a|'
                                                    f'rename a>b|remove >b|remove >|end {errno.ESTALE}')

    def test_a_large_transaction_has_the_events_of_one_commit(self):
        """It writes its new files ahead, and takes effect in several steps."""
        top = self.volume('large')
        old = [f'{"o" * 240}{number}' for number in range(3000)]
        shell(top, 'mkdir -p box/gone/sub; touch box/deep/first box/deep/last')
        for name in old:
            os.mknod(f'{top}/box/gone/sub/{name}')
        shell(top, 'sync .')
        lines, other = (self.started(watching.feed(self.node, f'large/{path}')) for path in ('box', 'outside'))
        unpack = 'for n in $(seq 40); do head -c 400k /dev/zero >site/d/tmp; mv site/d/tmp site/d/$n; done'
        change = f'cd {top}/box; mkdir -p site/d; {unpack}; rm site/d/1; mv deep site; rm site/deep/first; mv gone aside; rm -r aside; echo >>old'
        self.node.run('txn', top, '--', 'sh', '-ec', f'{change}; exit 1', code=1)
        self.node.run('txn', top, '--', 'sh', '-ec', change)
        said = self.after(f'{top}/box', 'true', lines)[0].split('|')
        self.assertCountEqual(said[:3000], [f'remove gone/sub/{name}' for name in old])
        self.assertCountEqual(said[3000:3002], ['remove gone/sub/', 'remove deep/first'])
        self.assertCountEqual(said[3002:3004], ['remove gone/', 'move-out deep/'])
        self.assertEqual(said[3004], 'create site/')
        self.assertCountEqual(said[3005:3007], ['create site/d/', 'move-in site/deep/'])
        self.assertCountEqual(said[3007:], [*(f'{event} site/d/{n}' for n in range(2, 41) for event in ('create', 'close')), 'modify old', 'close old'])
        self.assertEqual(self.after(f'{top}/outside', 'true', other), [''])

    def test_a_node_without_the_registry_does_not_end_it(self):
        other = self.nodes[1]
        client = self.machine('client').join(self.node, role='client')
        self.node.create('work', 'replicas=2', 'least=1')
        other.kill()
        until('it is out', lambda: self.node.json('volume', 'show', 'work', code=None)['view']['members'] == [1])
        signal_all(set(self.node.processes()) - {self.node.pid}, signal.SIGSTOP)  # its etcd
        os.remove(f'{other.home}/registry.saved')
        shutil.rmtree(f'{other.home}/volumes')
        other.up()
        lines = self.started(watching.feed(client, 'work'))
        self.node.kill()
        lines.through('still waiting')
        self.node.up()
        lines.through('rescan')

    def test_refusals(self):
        top = self.volume('work')
        self.node.create('field', 'preset=edge', 'replicas=2')
        for line, says in ((f'watch {top}/box/old', 'not a directory'), ('watch work/none', 'o such file'), ('watch field', 'no change feed'),
                           (f'mount field {self.path("a")} --notify', 'no change feed'),
                           (f'mount work {self.path("b")} --notify --at s', 'read-only')):
            self.node.run('snapshot', 'create', 'work', 's', code=None)
            self.assertIn(says, self.node.run(*line.split(), code=1).stderr)
        helper = self.path('mount.pactfs')
        os.symlink(self.node.program, helper)
        for options, says in ('notify', 'without notify'), ('remount,notify', 'cannot add notify'), ('remount,ro,notify', 'read-only'):
            self.assertIn(says, self.node.execute([helper, 'work', top, '-o', f'home={self.node.home},{options}'], code=32).stderr)
        self.assertEqual(self.node.execute([os.environ['WATCH_LIBRARY'], self.node.home, 'field']).stdout, f'watch {errno.EOPNOTSUPP}\n')

    def test_grants(self):
        top = self.volume('work')
        web = self.machine('web')
        web.run('join', self.node.invite('--client', '--restricted'), web.home, '--name', 'web')
        self.node.run('grant', 'create', 'work/box', '--machine', 'web', '--read-only', '--root-squash')
        there = web.mount('work', '--notify')
        lines, events = self.started(watching.feed(web, 'work')), self.started(watching.inotifywait(f'{there}/box'))
        script = '''echo 1 >../secret1; mkdir ../secret2; mv ../secret1 a; mv old ../secret2/secret3; ln a ../secret4; chmod 640 ../secret4
                    mkdir -m 711 closed; echo 1 >closed/secret5; mv closed/secret5 b'''
        self.assertEqual(self.after(f'{top}/box', script, lines, events),
                         ['move-in box/a|move-out box/old|attrib box/a|create box/closed/|move-in box/b',
                          'MOVED_TO a|MOVED_FROM old|ATTRIB a|CREATE,ISDIR closed|MOVED_TO b'])
        self.node.run('grant', 'delete', 'work/box', '--machine', 'web')
        self.assertEqual(lines.process.wait(site.COMMAND_S), 1)
        lines.through('grant')

    def move_primary(self):
        self.node.run('volume', 'move', 'work', f"n{3 - self.node.json('volume', 'show', 'work')['view']['primary']}")

    def test_late_replay(self):
        """Programs find the changes before they are replayed."""
        top = self.volume('work')
        os.mkdir(f'{top}/box/kept')
        there = self.nodes[1].mount('work', '--notify')
        events, one = self.started(watching.inotifywait(f'{there}/box')), self.started(watching.inotifywait(f'{there}/box/old'))
        replayer = watching.replayer(self.nodes[1], there)
        os.kill(replayer, signal.SIGSTOP)
        shell(f'{top}/box', 'mkdir new; rmdir deep; mkdir deep; echo 1 >file; echo 2 >tmp; mv tmp old; mkdir kept/lost; mv kept moved')
        for name in 'new', 'deep':
            run('mount', '-t', 'tmpfs', 'below', f'{there}/box/{name}')
            self.addCleanup(run, 'umount', '-l', f'{there}/box/{name}')
        with open(f'{there}/box/file') as file:
            os.kill(replayer, signal.SIGCONT)
            said, = self.after(f'{top}/box', 'true', events)
            self.assertEqual(os.readlink(f'/proc/self/fd/{file.fileno()}'), f'{there}/box/file')
        self.assertRegex(said, r'^CREATE,ISDIR new\|.*DELETE,ISDIR deep\|.*CREATE,ISDIR deep\|.*MODIFY file\|CLOSE_WRITE,CLOSE file\|')
        self.assertTrue(is_mounted(f'{there}/box/new') and is_mounted(f'{there}/box/deep'))
        one.through('DELETE_SELF')
        self.assertEqual(self.after(f'{top}/box', 'mkfifo moved/lost/found', events), ['CREATE moved/lost/found'])

    def test_a_renamed_file_that_was_found_early_is_closed(self):
        top = self.volume('work')
        there = self.nodes[1].mount('work', '--notify')
        events = self.started(watching.inotifywait(f'{there}/box'))
        replayer = watching.replayer(self.nodes[1], there)
        os.kill(replayer, signal.SIGSTOP)
        shell(top, 'mv outside/x box/job')
        os.stat(f'{there}/box/job')
        os.kill(replayer, signal.SIGCONT)
        self.assertRegex(self.after(f'{top}/box', 'true', events)[0], 'CLOSE_WRITE,CLOSE job$')

    def test_name_vanishes_during_a_scan(self):
        """inotifywait gives up on a new directory then, so it needs another event. This test scans as inotifywait does."""
        top = self.volume('work')
        there = self.nodes[1].mount('work', '--notify')
        events = self.started(watching.inotifywait(f'{there}/box'))
        for name, crashes in ('plain', False), ('crashed', True):
            replayer = watching.replayer(self.nodes[1], there)
            os.kill(replayer, signal.SIGSTOP)  # so that the scan begins in time, however slow this test is
            shell(top, 'mkdir -p outside/new/sub; mkfifo outside/new/sub/brief; sync .')
            shell(top, f'mv outside/new box/{name}; sync .')
            with os.scandir(f'{there}/box/{name}/sub') as entries:
                brief = next(entries).path
                os.kill(replayer, signal.SIGCONT)
                self.after(f'{top}/box', 'true', events)
                self.after(f'{top}/box', f'rm {name}/sub/brief', events)
                self.assertFalse(os.path.lexists(brief))
            if crashes:
                self.nodes[1].crash_mount(there)
            events.through(f'CREATE,ISDIR ./{name}')

    def test_working_directory_keeps_its_path(self):
        top = self.volume('work')
        there = self.nodes[1].mount('work', '--notify')
        events = self.started(watching.inotifywait(f'{there}/box'))
        replayer = watching.replayer(self.nodes[1], there)
        os.kill(replayer, signal.SIGSTOP)
        shell(f'{top}/box', 'mv deep before; mkdir deep')
        events.process.send_signal(signal.SIGSTOP)  # its lookups would restore the name
        inside = os.open(f'{there}/box/deep', os.O_RDONLY)
        self.addCleanup(os.close, inside)
        marks = self.started(watching.inotifywait(f'{there}/outside'))
        os.kill(replayer, signal.SIGCONT)
        self.after(f'{top}/outside', 'true', marks)
        self.assertEqual(os.readlink(f'/proc/self/fd/{inside}'), f'{there}/box/deep')

    def test_calls_that_outlive_the_process(self):
        """The replayer has a job when the mount's process dies, and makes the call on its successor."""
        top = self.volume('work')
        there = self.nodes[1].mount('work', '--notify')
        events = self.started(watching.inotifywait(f'{there}/box'))
        state = ['find', f'{top}/box', '-printf', '%p %i %C@ %T@\n']
        for line in 'mkfifo brief; rm brief', 'rm old; echo new >old', 'mv old moved; mv moved old', 'rmdir deep; mkdir deep', 'echo more >>old':
            replayer = watching.replayer(self.nodes[1], there)
            until('it is idle', lambda: re.match(r'S\S* +(?!request_wait)', run('ps', '-o', 'stat=,wchan:40=', '-p', str(replayer))))
            os.kill(replayer, signal.SIGSTOP)
            shell(f'{top}/box', f'{line}; sync .')
            until('a job waits for it', lambda: any(f'pid={replayer},' in row and row.split()[2] != '0' for row in run('ss', '-xp').splitlines()))
            before = run(*state)
            self.nodes[1].crash_mount(there)
            os.kill(replayer, signal.SIGCONT)
            self.assertTrue(wait_gone(replayer))
            run('sync', f'{there}/box')
            self.assertEqual(run(*state), before, line)
            self.after(f'{top}/box', 'true', events)

    def test_crash_during_a_replay(self):
        top = self.volume('work')
        there = self.nodes[1].mount('work', '--notify')
        events = self.started(watching.inotifywait(f'{there}/box'))
        names = [f'f{i}' for i in range(400)]
        os.kill(watching.replayer(self.nodes[1], there), signal.SIGSTOP)
        shell(f'{top}/box', f'for f in {" ".join(names)}; do mkfifo $f; rm $f; mkdir $f; done; sync .')
        os.kill(watching.replayer(self.nodes[1], there), signal.SIGCONT)
        for name in names[20:200:20]:
            events.through(f'CREATE,ISDIR ./{name}')
            (self.nodes[1].hand_over if name == 'f100' else self.nodes[1].crash_mount)(there)
        self.after(f'{top}/box', 'true', events)
        self.assertLessEqual({f'CREATE,ISDIR ./{name}' for name in names}, set(events.lines))
        self.assertEqual(sorted(os.listdir(f'{top}/box')), sorted([*names, 'deep', 'old', 'mark0']))
        events.end()
        with subprocess.Popen(['sh', '-c', 'while echo >busy; do rm busy; done'], cwd=f'{top}/box') as writer:
            try:
                self.nodes[1].umount(there)
            finally:
                writer.kill()

    def test_gap(self):
        top = self.volume('work')
        there = self.nodes[1].mount('work', '--notify')
        events = self.started(watching.inotifywait(f'{there}/box'))
        pid, = self.nodes[1].mount_pids(there)
        os.kill(pid, signal.SIGSTOP)
        shell(f'{top}/box', 'rm old; mv deep moved; echo 1 >moved/new; sync .')
        self.move_primary()
        self.nodes[1].crash_mount(there)
        until('the rescan has its events', lambda: {'DELETE ./old', 'MOVED_TO,ISDIR ./moved'} <= set(events.lines))
        self.assertTrue(any(line.startswith('CREATE ') and line.endswith('/new') for line in events.lines), events.lines)
        self.assertIn('CREATE moved/later', self.after(f'{top}/box', 'mkfifo moved/later', events)[0])


if __name__ == '__main__':
    unittest.TestCase.maxDiff = None
    harness.main()
