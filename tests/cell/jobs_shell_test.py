#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A job behaves as its command would in a shell, or its user is told. All checks share one cell; each has its own queue and workers.

$CHECK chooses some by a regular expression.
"""
import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess

import jobs_test
from harness import cell
from harness.processes import family_of, signal_all
from jobs_test import ANNA, BEN, read, write


def shares_pid_namespace(pid):
    try:
        return os.path.samefile(f'/proc/{pid}/ns/pid', '/proc/self/ns/pid')
    except OSError:  # it has ended
        return False


class Shell(jobs_test.Case):
    def test_all(self):
        self.data = self.other_volume('data')
        checks = [name for name in vars(Shell) if name.startswith('check_') and re.search(os.environ.get('CHECK', ''), name)]
        for name in checks:
            self.queue = f'{self.work}/{name}'
            with self.subTest(name), contextlib.ExitStack() as self.ending:
                getattr(self, name)()
            for worker in self.workers:
                worker.kill()
                worker.wait()

    def other_volume(self, name, contract='least = 1\n'):
        self.volume(name, contract, replicas=2)
        return self.mount(self.nodes[0], name, name).where

    def serve(self, *words, scratch=None, user=0, wrapper=()):
        return self.start([*wrapper, self.program, 'job', 'serve', self.queue, *words], env={**os.environ, 'TMPDIR': scratch or self.top},
                          **jobs_test.as_user(user))

    def without(self, *mounts):
        """The words before a command that is to run on a machine that lacks these mounts."""
        return ['unshare', '--mount', 'sh', '-c', f'umount -l {" ".join(mounts)} && exec "$@"', 'sh']

    def directory(self, path, mode=0o755):
        os.makedirs(path)
        os.chmod(path, mode)
        return path

    def tmpfs(self, path, size):
        subprocess.run(['mount', '-t', 'tmpfs', '-o', f'size={size},mode=755', 'none', path], check=True)
        self.ending.callback(subprocess.run, ['umount', '-l', path], check=True)
        return path

    def result(self, script, *words, **options):
        job = json.loads(self.shell(script, '--json', *words, **options).stdout)
        return pathlib.Path(job['result']), '\n'.join(job.get('warnings', []))

    def why(self, job, says):
        self.wait_for(f'--why says {says}', lambda: says in self.jobs('show', job, '--why').stdout)

    def until(self, name):
        return f'until [ -e {self.queue}.{name} ]; do sleep 0.02; done'

    def release(self, name):
        write(f'{self.queue}.{name}', '')

    def attached(self, *words):
        """A command whose output the check reads while it runs."""
        process = self.ending.enter_context(subprocess.Popen([self.program, *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                                             stderr=subprocess.PIPE, text=True, cwd='/'))
        self.ending.callback(process.kill)
        return process

    def with_variables(self, variables, *words, code=0):
        done = subprocess.run([self.program, 'run', self.queue, *words], env={'PATH': '/usr/bin', **variables}, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=cell.PATIENCE_S, check=False, cwd='/')
        self.assertEqual(done.returncode, code, done)
        return done

    def found(self, said, name):
        """The contents of the files of this name in the places that a message names."""
        return [path.read_text() for place in re.findall(r' are (?:on alpha )?in ([^\s,]+)', said) for path in pathlib.Path(place).rglob(name)]

    # --- programs and variables ---

    def check_search_path(self):
        self.serve()
        for folder in f'{self.data}/bin', f'{self.top}/bin':
            write(f'{self.directory(folder)}/uname', '#!/bin/sh\necho mine\n', mode=0o755)
        for command in ['uname'], ['sh', '-c', 'uname']:
            self.assertEqual(self.with_variables({'PATH': f'{self.data}/bin:/usr/bin'}, '--', *command).stdout, 'mine\n')
        for words, code in (['--', 'uname'], 2), (['--', 'sh', '-c', 'uname'], 127), (['--env', 'PATH', '--', 'uname'], 127):
            done = self.with_variables({'PATH': f'{self.top}/bin:/usr/bin'}, *words, code=code)
            self.assertEqual((done.stdout, f'cannot see {self.top}/bin/uname' in done.stderr), ('', True))
        os.symlink(f'{self.top}/bin/uname', f'{self.data}/bin/arch')
        for command, code in (['arch'], 2), (['sh', '-c', 'arch'], 127):
            self.assertIn('cannot see', self.with_variables({'PATH': f'{self.data}/bin:/usr/bin'}, '--', *command, code=code).stderr)
        self.assertEqual(self.with_variables({'PATH': f'{self.top}/bin:/usr/bin'}, '--env', 'PATH=/usr/bin', '--', 'uname').stdout, 'Linux\n')
        done = subprocess.run(['unshare', '--mount', 'sh', '-c', f'mount --bind {self.top}/bin/uname /usr/bin/uname && exec "$@"', 'sh', self.program, 'run',
                               self.queue, '--', 'uname'], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=cell.PATIENCE_S, check=True)
        self.assertIn('another version of /usr/bin/uname', done.stderr)

    def check_variables(self):
        self.serve()
        write(f'{self.directory(f"{self.data}/lib")}/module', 'found')
        variables = {'MINE': 'a b', 'TZ': 'XYZ-3', 'PYTHONPATH': f'{self.data}/lib', 'TMPDIR': '/nowhere', 'API_TOKEN': 'hush', 'DB': 'pg://u:hush@h',
                     'HOOK': 'https://chat.example/hush', 'MIN': 'hush', 'OMP_NUM_THREADS': '3'}
        done = self.with_variables(variables, '--', 'sh', '-c', 'echo $MINE $(date +%Z) $(cat $PYTHONPATH/module) $TMPDIR $API_TOKEN')
        self.assertEqual(done.stdout, 'a b XYZ found\n')
        self.assertIn('--env API_TOKEN', done.stderr)
        self.assertIn('OMP_NUM_THREADS=3', self.with_variables(variables, '--', 'env').stdout)
        self.assertNotIn('hush', ''.join(path.read_text() for path in pathlib.Path(self.queue).glob('done/*/job')))
        self.assertEqual(self.with_variables(variables, '--clean-env', '--env', 'API_TOKEN', '--', 'sh', '-c', 'echo $MINE $API_TOKEN').stdout, 'hush\n')
        self.assertIn(f'cannot see {self.top}, which is in PYTHONPATH', self.with_variables({'PYTHONPATH': self.top}, '--', 'true').stderr)

    # --- output ---

    def check_output_as_it_is_written(self):
        self.serve()
        job = self.submit(f'echo early; echo note >&2; {self.until("go")}; seq 100000; printf end; exit 3')
        readers = [self.attached('job', 'wait', self.queue, job), self.attached('job', 'log', self.queue, job, '--follow')]
        for reader in readers:
            self.assertEqual((reader.stdout.readline(), reader.stderr.readline()), ('early\n', 'note\n'))
        self.release('go')
        for reader, code in zip(readers, (3, 0)):
            self.assertEqual((reader.stdout.read(), reader.stderr.read(), reader.wait()), (''.join(f'{n + 1}\n' for n in range(100000)) + 'end', '', code))
        run = self.attached('run', self.queue, '--', 'sh', '-c', 'while echo $PACTFS_JOB; do sleep 0.05; done')
        job = run.stdout.readline().strip()
        run.stdout.close()
        self.assertEqual((run.wait(cell.PATIENCE_S), self.job(job)['state']), (141, 'cancelled'))

    def check_output_of_lost_attempts(self):
        worker = self.serve('--slots', '2')
        same, other = (self.attached('run', self.queue, '--', 'sh', '-c', f'{first}; {self.until("go")}; echo last')
                       for first in ('echo first', f'[ -e {self.queue}.go ] && echo again || echo first'))
        self.assertEqual((same.stdout.readline(), other.stdout.readline()), ('first\n', 'first\n'))
        worker.kill()
        self.wait_for('both are lost', lambda: read(worker.log).count(': lost: ') == 2)
        self.release('go')
        self.serve()
        for run, rest, code in (same, 'last\n', 0), (other, 'again\nlast\n', 125):
            output, said = run.stdout.read(), run.stderr.read()
            self.assertEqual((output, run.wait(), 'was lost on' in said, 'starts again from the beginning' in said), (rest, code, True, run is other), said)
        self.assertEqual(self.attached(*said.split('result: pactfs ')[1].splitlines()[0].split()[:4]).stdout.read(), 'again\nlast\n')

    # --- cancellation and limits ---

    def check_grace_period(self):
        self.serve()
        run = self.attached('run', self.queue, '--', 'sh', '-c',
                            '(trap "sleep 0.3; echo child | tee $PACTFS_OUT/last; exit" TERM; echo runs; sleep 1000 & wait) & wait')
        self.assertEqual(run.stdout.readline(), 'runs\n')
        run.send_signal(signal.SIGINT)
        self.assertEqual((run.stdout.read(), self.found(run.stderr.read(), 'last'), run.wait()), ('child\n', ['child\n'], 130))
        job = self.submit('trap "" TERM; echo runs; sleep 1000', '--grace', '1h')
        self.printed(job, 'runs')
        self.assertIn('had not ended within the grace period', self.jobs('cancel', job, '--grace', '100ms').stderr)

    def check_limits(self):
        self.serve('--allow', f'root,{ANNA}')
        done = self.shell('trap "echo term; exit 0" TERM; echo kept >/tmp/f; sleep 1000 & wait', '--timeout', '500ms', code=124)
        self.assertEqual((done.stdout, self.found(done.stderr, 'f'), 'time limit of 500ms' in done.stderr), ('term\n', ['kept\n'], True))
        self.shell('trap "" TERM; setsid sleep 1000 & wait', '--timeout', '300ms', '--grace', '0', code=124)
        hog = 'dd if=/dev/zero bs=20M count=1 status=none | sleep 1000'
        done = self.shell(f'for n in 1 2 3; do setsid sh -c "{hog}" & done; wait', '--memory', '50M', code=137, user=ANNA)
        self.assertIn('more memory than 50M', done.stderr)
        shared = 'x=$(head -c 8M /dev/zero | tr "\\0" x); for n in $(seq 12); do (sleep 0.5; :) & done; wait'
        self.shell(shared, '--memory', '60M', user=ANNA)
        for words in ['--memory', '100'], ['--memory', '0M'], ['--timeout', '0'], ['--timeout', 'soon'], ['--grace', '-1']:
            self.assertIn(f'{words[0]} takes', self.shell('true', *words, code=2).stderr)

    def check_silent_worker(self):
        self.volume('through', 'least = 1\ncache = write-through+invalidate\n', replicas=2)
        mounts = [self.mount(node, 'through', f'through-{node.name}') for node in self.nodes]
        self.queue = f'{mounts[1].where}/queue'
        first = self.serve()
        self.queue = f'{mounts[0].where}/queue'
        job = self.submit(f'echo runs; {self.until("go")}')
        self.printed(job, 'runs')
        other = self.serve()
        mounts[1].process.send_signal(signal.SIGSTOP)
        try:
            self.wait_for('it has lost its lock', lambda: 'is silent' in read(other.log))
        finally:
            mounts[1].process.send_signal(signal.SIGCONT)
        self.wait_for('it has its lock again', lambda: self.job(job)['state'] == 'running')
        self.release('go')
        self.assertEqual((self.jobs('wait', job).stdout, self.job(job)['lost_attempts'], self.job(job)['worker']), ('runs\n', 0, first.name))
        other.kill()
        other.wait()
        job = self.submit('echo again')  # the lost locks fence the worker no more than its job
        self.assertEqual((self.jobs('wait', job).stdout, self.job(job)['worker']), ('again\n', first.name))

    def check_stopped_worker(self):
        """Its mount lives, and keeps its locks."""
        stopped = self.serve('--lost-after', '3s')
        self.queue = self.queue.replace(self.work, self.sides[1].where)
        job = self.submit(f'[ -e {self.queue}.again ] && exec echo second; echo kept >/tmp/f; echo first; sleep 1000')
        self.printed(job, 'first')
        other = self.serve('--lost-after', '3s')
        family = family_of(stopped.pid)
        signal_all(family, signal.SIGSTOP)
        try:
            self.release('again')
            self.wait_for('the other has run it', lambda: self.job(job)['state'] == 'done')
            self.assertRegex(self.jobs('list').stdout, f'{stopped.name} .* silent\n')
        finally:
            signal_all(family, signal.SIGCONT)
        self.wait_for('it has ended its attempt', lambda: f'{job}: ended' in read(stopped.log))
        self.wait_for('both are ready', lambda: self.jobs('list').stdout.count(' ready\n') == 2)
        done = self.jobs('wait', job)
        self.assertEqual((done.stdout, self.found(done.stderr, 'f')), ('second\n', ['kept\n']))
        self.assertEqual((self.job(job)['lost_attempts'], self.job(job)['worker']), (1, other.name))

    def check_lost_attempt_is_fenced(self):
        """Only its worker is stopped, so the job runs on beside its successor."""
        stopped = self.serve('--lost-after', '3s')
        report = f'{self.queue}.report'
        job = self.submit(f'[ -e {self.queue}.again ] && exec echo second >{report}; echo runs; '
                          f'until [ -e {self.queue}.late ]; do sleep 0.05; done; : >/tmp/overwrites; echo first >{report}; sleep 1000')
        self.printed(job, 'runs')
        self.serve('--lost-after', '3s')
        outside = [pid for pid in family_of(stopped.pid) if shares_pid_namespace(pid)]
        signal_all(outside, signal.SIGSTOP)
        try:
            self.release('again')
            self.wait_for('the other has run it', lambda: self.job(job)['state'] == 'done')
            self.release('late')
            self.wait_for('the lost attempt writes', lambda: any(os.path.exists(f'/proc/{pid}/root/tmp/overwrites') for pid in family_of(stopped.pid)))
        finally:
            signal_all(outside, signal.SIGCONT)
        self.wait_for('it has ended its attempt', lambda: f'{job}: ended' in read(stopped.log))
        self.assertEqual(read(report), 'second\n')

    def check_mounts_that_cannot_fence(self):
        own_shm = ['unshare', '--mount', 'sh', '-c', 'mount -t tmpfs none /dev/shm && exec "$@"', 'sh']
        worker = subprocess.Popen([*own_shm, self.program, 'job', 'serve', self.queue], env={**os.environ, 'TMPDIR': self.top},
                                  stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
        self.ending.enter_context(worker)
        self.ending.callback(worker.kill)
        said = next(line for line in worker.stderr if ' serves ' in line or 'cannot run jobs' in line)
        self.assertIn(f'the mount {self.work} could not stop a lost attempt', said)
        self.assertEqual(worker.wait(cell.PATIENCE_S), 1)

        self.volume('blind', 'least = 1\n', replicas=2)
        blind = self.directory(f'{self.top}/blind')
        mount = self.ending.enter_context(subprocess.Popen(['unshare', '--pid', '--fork', self.program, 'agent', 'blind', blind, '--home', self.nodes[0].home]))
        self.ending.callback(subprocess.run, ['umount', blind], check=True)
        self.wait_for('it is mounted', lambda: os.path.ismount(blind) or mount.poll() is not None)
        self.assertIn(f'the mount {blind} could not stop a lost attempt', read(self.serve().log))
        self.why(self.submit(f'echo x >{blind}/f'), f'has no mount of the volume at {blind}')
        self.shell('true')

    def check_lost_attempt_with_session_semantics(self):
        """Its open file is not published when it is killed, and its writes are kept."""
        where = self.other_volume('fenced', 'least = 1\nshare = session\n')
        os.chmod(where, 0o777)
        stopped = self.serve('--lost-after', '3s', '--allow', f'root,{ANNA}')
        job = self.submit(f'[ -e {self.queue}.again ] && exit; exec >{where}/report; echo first; : >{where}/wrote; exec sleep 1000', user=ANNA)
        self.wait_for('it has written', lambda: os.path.exists(f'{where}/wrote'))
        self.serve('--lost-after', '3s', '--allow', f'root,{ANNA}')
        outside = [pid for pid in family_of(stopped.pid) if shares_pid_namespace(pid)]
        signal_all(outside, signal.SIGSTOP)
        try:
            self.release('again')
            self.wait_for('the other has run it', lambda: self.job(job)['state'] == 'done')
        finally:
            signal_all(outside, signal.SIGCONT)
        self.wait_for('it has ended its attempt', lambda: f'{job}: ended' in read(stopped.log))
        node, out = self.nodes[0], pathlib.Path(f'{self.top}/recovered')
        self.wait_for('its writes are kept', lambda: list(pathlib.Path(node.home).glob('unsent/*.kept')))
        kept, = pathlib.Path(node.home).glob('unsent/*.kept')
        self.assertEqual(read(f'{where}/report'), '')
        self.pactfs('unsent', 'recover', kept.name.split('.')[1], str(out), '--home', node.home)
        self.assertEqual([path.read_text() for path in (out / 'files').iterdir()], ['first\n'])

    # --- durability ---

    def check_writes_to_a_mount_that_dies(self):
        self.volume('brittle', 'least = 1\n', replicas=2)
        mount = self.mount(self.nodes[0], 'brittle', 'brittle')
        self.serve()
        job = self.submit(f'echo whole >{mount.where}/file; echo wrote; {self.until("go")}')
        self.printed(job, 'wrote')
        mount.end(signal.SIGKILL)
        self.release('go')
        self.why(job, 'could not be made durable')
        self.mount(self.nodes[0], 'brittle', 'brittle-again')
        self.assertEqual((self.jobs('wait', job).stdout, self.job(job)['lost_attempts']), ('wrote\n', 0))
        self.assertEqual(read(f'{self.top}/brittle-again/file'), 'whole\n')

    def check_conflict_at_the_last_close(self):
        """The shell exits with the file open, so no program hears of the conflict."""
        where = self.other_volume('session', 'least = 1\nshare = session\n')
        other = self.mount(self.nodes[1], 'session', 'session-too').where
        write(f'{where}/file', 'before')
        self.serve()
        job = self.submit(f'exec 3>>{where}/file; echo job >&3; echo wrote; {self.until("go")}')
        self.printed(job, 'wrote')
        write(f'{other}/file', 'other')
        self.release('go')
        self.jobs('wait', job)
        self.assertIn('discarded at the last close', self.jobs('log', job).stderr)
        self.assertEqual(read(f'{other}/file'), 'otherjob\n')

    # --- results ---

    def check_working_directory(self):
        self.serve()
        inputs = self.directory(f'{self.top}/inputs')
        for name in 'same', 'changed':
            write(f'{inputs}/{name}', 'old')
        self.assertEqual(self.shell('cat inputs/same', '--with', inputs).stderr, '')
        result, _ = self.result('echo 42 >answer; printf new >inputs/changed; ln -s inputs/same link', '--with', inputs)
        self.assertEqual({str(path.relative_to(result / 'workdir')): path.read_text() for path in (result / 'workdir').rglob('*') if path.is_file()},
                         {'answer': '42\n', 'inputs/changed': 'new', 'link': 'old'})
        self.assertRegex(self.shell('echo 1 >file').stderr, 'working directory are in .*/result/workdir')
        self.assertEqual(self.shell('[ -e n ] && exec cat n; echo kept >n; exit 85', '--checkpoint', 'USR1').stdout, 'kept\n')

    def check_links_and_special_files(self):
        self.serve()
        write(f'{self.data}/target', 'volume')
        result, warnings = self.result(
            'cd $PACTFS_OUT; mkdir d /tmp/d; printf tmp >/tmp/d/f; printf own >own; printf closed >closed; chmod 0 closed; mkfifo pipe; '
            f'ln -s /tmp/d/f file; ln -s ../../tmp/d dir; ln -s $PACTFS_OUT/own d/absolute; ln -s own relative; ln -s {self.data}/target volume; '
            'ln -s /nowhere dangling; ln -s loop loop; ln -s /tmp /tmp/d/cycle')
        self.assertEqual([(result / 'out' / name).read_text() for name in ('file', 'dir/f', 'd/absolute', 'relative', 'volume', 'closed')],
                         ['tmp', 'tmp', 'own', 'own', 'volume', 'closed'])
        self.assertEqual(os.readlink(result / 'out/relative'), 'own')
        for says in 'out/pipe is a named pipe', 'out/dangling is a link to /nowhere', 'out/loop is a link', 'only in its result: /tmp/d':
            self.assertIn(says, warnings)

    def check_directories_above_a_mount(self):
        self.serve('--allow', f'root,{ANNA}')
        for user in 0, ANNA:
            source = f'{self.directory(f"{self.work}/moves{user}", 0o777)}/precious'
            write(source, 'precious', user)
            for place in self.top, os.path.dirname(self.work), '/dev', '/run', '/job':
                self.assertRegex(self.shell(f'mv {source} {place}/moved', user=user, code=1).stderr, 'Read-only|Permission denied')
                self.assertEqual(read(source), 'precious')

    def check_temporary_files_are_kept(self):
        self.serve('--allow', f'root,{ANNA}')
        for user, place, kept in (0, '/tmp/f', 'tmp/f'), (0, '/var/tmp/f', 'vartmp/f'), (ANNA, '/dev/shm/f', 'shm/f'), (ANNA, '~/.f', 'tmp/.f'):
            source = f'{self.directory(f"{self.work}/from/{kept}", 0o777)}/precious'
            write(source, 'precious', user)
            where = re.search(r'left in \S+ are in (.*)', self.shell(f'mv {source} {place}', user=user).stderr)
            self.assertTrue(where, place)
            self.assertTrue(where[1].endswith(f'/result/{os.path.dirname(kept)}'), where)
            self.assertEqual(read(f'{where[1]}/{os.path.basename(kept)}'), 'precious')
        self.assertEqual(self.shell('cd; mkdir -p empty/d .cache hsperfdata_root; mkfifo pipe; mktemp >.cache/f; echo 1 >hsperfdata_root/1').stderr, '')
        self.assertEqual(self.shell('[ -e /dev/shm/n ] && exec cat /dev/shm/n; echo kept >/dev/shm/n; exit 85', '--checkpoint', 'USR1').stdout, 'kept\n')

    def check_moved_files_that_look_unimportant(self):
        self.serve()
        source = f'{self.queue}.precious'
        for text, place, words in ('', '/tmp', []), ('text', '~/.cache', []), ('text', '$PACTFS_IN', ['--with', source]):
            write(source, text)
            self.assertEqual(self.found(self.shell(f'mkdir -p {place}; mv {source} {place}', *words).stderr, '*.precious'), [text], place)
        result, _ = self.result('mkdir ~/.cache; echo copied >~/.cache/f')
        self.assertEqual(read(result / 'caches/tmp/.cache/f'), 'copied\n')

    def check_moved_files_of_a_crashed_worker(self):
        worker = self.serve(scratch=self.directory(f'{self.top}/crashes'))
        write(f'{self.queue}.precious', 'precious')
        job = self.submit(f'mv {self.queue}.precious /dev/shm/f || exit 0; echo moved; sleep 1000')
        self.printed(job, 'moved')
        family = family_of(worker.pid)
        signal_all(family, signal.SIGSTOP)
        signal_all(family, signal.SIGKILL)
        self.serve('--lost-after', '100ms')
        place = re.search(r'are still on alpha in (\S+)\.', self.jobs('wait', job, '--buffer').stderr)[1]
        self.assertEqual(read(f'{place}/shm/f'), 'precious')
        self.serve(scratch=f'{self.top}/crashes')
        self.assertEqual((self.found(self.jobs('log', job).stderr, 'f'), os.path.exists(place)), (['precious'], False))

    def check_temporary_files_beyond_the_bound(self):
        self.serve('--allow', str(ANNA))
        job = json.loads(self.shell('cd /tmp; truncate -s 257M big; mkdir many; seq 1000 | split -l1 -a3 - many/; echo small >small', '--json',
                                    user=ANNA).stdout)
        self.assertIn('stay on the worker: /tmp/big, /tmp/many.', '\n'.join(job['warnings']))
        self.assertEqual(os.listdir(f'{job["result"]}/tmp'), ['small'])
        self.assertIn(job['kept'], self.jobs('log', job['job']).stderr)
        self.assertEqual(subprocess.check_output(['cat', f'{job["kept"]}/tmp/many/aab'], **jobs_test.as_user(ANNA)), b'2\n')
        self.serve()  # it sweeps when it starts
        self.assertEqual(os.path.getsize(f'{job["kept"]}/tmp/big'), 257 << 20)
        self.jobs('delete', job['job'])
        self.serve()
        self.assertFalse(os.path.exists(job['kept']))

    def check_log_right_after_cancel(self):
        self.serve()
        job = self.submit(f'cd $PACTFS_OUT; touch $(seq 30); echo part >p; touch {self.queue}.runs; sleep 1000')
        self.wait_for('it runs', lambda: os.path.exists(f'{self.queue}.runs'))
        self.jobs('cancel', job)
        said = self.jobs('log', job).stderr
        self.assertIn('files are in ', said)
        self.assertEqual(read(said.split('files are in ')[1].strip() + '/p'), 'part\n')

    def check_background_processes(self):
        self.serve()
        done = self.shell('(while kill -0 $$ 2>/dev/null; do sleep 0.01; done; echo late) &')
        self.assertEqual((done.stdout, done.stderr), ('late\n', ''))
        self.assertIn('were killed: sleep', self.shell('sleep 1000 &').stderr)

    def check_logs(self):
        worker = self.serve()
        job = self.submit(f'[ -e {self.queue}.again ] && echo second || echo first; echo part >$PACTFS_OUT/part; echo runs; sleep 1000')
        self.printed(job, 'runs')
        worker.terminate()
        worker.wait(cell.PATIENCE_S)
        self.release('again')
        worker = self.serve()
        self.printed(job, 'second\nruns')
        self.jobs('cancel', job)
        self.wait_for('the worker has ended it', lambda: f'{job}: ended' in read(worker.log))
        log = self.jobs('log', job)
        self.assertEqual(log.stdout, 'first\nruns\nsecond\nruns\n')
        self.assertEqual(self.found(log.stderr, 'part'), ['part\n'] * 2)
        log = self.listed('log', job)
        self.assertEqual((log['stdout'], [one['stdout'] for one in log['earlier_attempts']]), ('second\nruns\n', ['first\nruns\n']))
        self.assertIn('pactfs job log', self.jobs('wait', job, code=125).stderr)

    def check_standard_input(self):
        self.serve()
        with open(__file__, encoding='utf-8') as file:
            done = subprocess.run([self.program, 'run', self.queue, '--', 'cat'], stdin=file, capture_output=True, text=True, check=True)
        self.assertIn('does not get standard input', done.stderr)

    # --- one result ---

    def check_queues_that_could_give_two_results(self):
        self.good(self.nodes[0], 'volume-create', name='weak', contract='preset = config\nreplicas = 2\nsync = weak\n')
        weak = self.mount(self.nodes[0], 'weak', 'weak').where
        self.assertIn('two results', self.pactfs('job', 'serve', f'{weak}/queue', code=1).stderr)
        self.good(self.nodes[0], 'volume-create', name='offline', contract='preset = offline\nreplicas = 2\n')
        office, laptop = (self.mount(node, 'offline', f'offline-{node.name}').where for node in self.nodes)
        self.queue = f'{laptop}/queue'
        self.serve()
        self.pactfs('hoard', 'create', 'offline', '--home', self.nodes[1].home)
        self.assertIn('offline copy', self.pactfs('job', 'serve', self.queue, code=1).stderr)
        job = self.submit('true', '--on', 'nowhere')
        self.why(self.submit('true'), 'takes no jobs: this machine has an offline copy')
        self.assertTrue(self.listed('cancel', job)['pending'])
        self.assertEqual(self.job(job)['state'], 'waiting')
        self.queue = f'{office}/queue'
        self.serve()
        self.assertIn('was cancelled', self.jobs('wait', job, code=125).stderr)

    # --- the sandbox ---

    def check_homes_are_hidden(self):
        shown = self.directory(f'{self.top}/shown')
        self.tmpfs('/opt', '64m')
        self.serve('--bind', shown)
        self.shell('true')
        local, stopped = '/opt/deep/er/local', f'{shown}/copy'
        self.directory('/opt/deep/er')
        self.pactfs('up', local, '--mount', f'{self.top}/local')
        self.pactfs('down', local)
        shutil.copytree(f'{self.nodes[0].home}/tls', f'{stopped}/tls')
        shutil.copy(f'{self.nodes[0].home}/cell.json', stopped)
        write('/opt/deep/public', '')
        self.assertEqual(sorted(self.shell(f'find /opt {shown} -type f').stdout.split()), ['/opt/deep/public'])

    def check_ordinary_programs(self):
        self.serve('--allow', f'root,{ANNA}')
        public = subprocess.run('find /etc -readable | sort', shell=True, capture_output=True, text=True, check=False, **jobs_test.as_user(BEN))
        for user in 0, ANNA:
            done = self.shell('uname -n; getent -s files hosts $(uname -n) >/dev/null && cat /sys/devices/system/cpu/online; umask; mktemp -p /var/tmp',
                              user=user)
            self.assertEqual(done.stdout.split()[:2], [socket.gethostname(), read('/sys/devices/system/cpu/online').strip()])
        seen = self.shell('find /etc -type f').stdout.split('\n')
        self.assertEqual({path for path in public.stdout.split('\n') if os.path.isfile(path) and not os.path.islink(path)}, set(filter(None, seen)))
        mask = os.umask(0o027)
        self.ending.callback(os.umask, mask)
        self.assertEqual(self.shell('umask').stdout, '0027\n')

    def check_ways_to_a_volume(self):
        self.serve()
        write(f'{self.data}/found', 'found')
        os.symlink(self.data, f'{self.work}/link')
        os.symlink('data', f'{self.top}/alias')
        for path in 'link/found', '../../data/found', f'{self.top}/alias/found', '../../$(echo da)ta/found':
            self.assertEqual(self.shell(f'cat {path}', cwd=self.work).stdout, 'found')
        self.workers[-1].terminate()
        self.workers[-1].wait(cell.PATIENCE_S)
        self.serve(wrapper=self.without(self.data))
        self.why(self.submit('cat link/found', cwd=self.work), f'has no mount of the volume at {self.data}')
        self.assertIn(f'no working mount of the volume at {self.data}', self.shell('cat ../../$(echo da)ta/found', cwd=self.work, code=1).stderr)

    def check_writable_mount(self):
        self.volume('both', 'least = 1\n', replicas=2)
        readable = self.mount(self.nodes[0], 'both', 'readable', flags='ro').where
        writable = self.mount(self.nodes[0], 'both', 'writable').where
        self.serve(wrapper=self.without(writable))
        self.assertIn('only a read-only mount', self.shell(f'touch {writable}/file', code=1).stderr)
        self.serve()
        for number in range(3):
            self.shell(f'touch {writable}/{number}')
        self.assertIn('Read-only', self.shell(f'touch {readable}/file', code=1).stderr)

    def check_subdirectory_mount(self):
        self.directory(f'{self.data}/projects/a')
        write(f'{self.data}/projects/a/file', 'inside')
        part = f'{self.top}/part'
        self.pactfs('mount', 'data/projects/a', part, '--home', self.nodes[0].home)
        self.ending.callback(self.pactfs, 'umount', part)
        for lacks in part, self.data:
            worker = self.serve(wrapper=self.without(lacks))
            self.assertEqual(self.shell(f'ls {part}; cat {part}/file').stdout, 'file\ninside')
            if lacks == self.data:
                self.why(self.submit(f'ls {self.data}'), 'has no mount')
            worker.terminate()
            worker.wait(cell.PATIENCE_S)

    # --- faults of a machine, and of a user ---

    def check_small_disk(self):
        healthy = self.serve()
        self.printed(self.submit(f'echo runs; {self.until("go")}'), 'runs')
        self.serve(scratch=self.tmpfs(self.directory(f'{self.top}/small'), '1m'))
        write(f'{self.top}/input', 'x' * (2 << 20))
        copies = self.submit('wc -c <input', '--with', f'{self.top}/input')
        self.why(copies, 'No space left')
        fills = self.submit('head -c 2M /dev/zero >/tmp/.big && echo 2097152')
        self.why(fills, 'disk is full')
        self.assertEqual(self.shell('echo small').stdout, 'small\n')
        self.release('go')
        for job in copies, fills:
            self.assertEqual((self.jobs('wait', job).stdout, self.job(job)['worker'], self.job(job)['lost_attempts']), ('2097152\n', healthy.name, 0))

    def check_worker_pauses_and_recovers(self):
        scratch = self.tmpfs(self.directory(f'{self.top}/scratch'), '1m')
        self.serve(scratch=scratch)
        write(f'{scratch}/filler', 'x' * (1 << 20))
        job = self.submit('true')
        self.why(job, "takes no jobs: the worker's disk is full")
        shutil.rmtree(f'{scratch}/pactfs-jobs-0')
        os.unlink(f'{scratch}/filler')
        self.jobs('wait', job)
        self.assertEqual(self.job(job)['lost_attempts'], 0)

    def check_broken_sandbox(self):
        shown = self.directory(f'{self.top}/vanishes')
        self.serve('--bind', shown)
        os.rmdir(shown)
        job = self.submit('true')
        self.why(job, 'takes no jobs: the sandbox cannot be created')
        self.serve()
        self.jobs('wait', job)
        self.assertEqual(self.job(job)['lost_attempts'], 0)

    def check_quota(self):
        self.directory(self.queue)
        self.submit('true')
        jobs = [self.submit('true', user=BEN) for _ in range(3)]
        self.pactfs('quota', 'set', 'v', '--user', str(BEN), '--files', '9', '--home', self.nodes[0].home)
        self.wait_for('the quota counts', lambda: b'counted=100' in os.getxattr(self.work, f'system.pactfs.limit.user.{BEN}'))
        self.serve('--allow', f'root,{BEN}')
        self.shell('true')
        self.assertIn(f'the quota of user {BEN} is used up', self.jobs('show', jobs[-1], '--why').stdout)
        self.pactfs('quota', 'set', 'v', '--user', str(BEN), '--files', '1000', '--home', self.nodes[0].home)
        for job in jobs:
            self.jobs('wait', job)
            self.assertEqual(self.job(job)['lost_attempts'], 0)

    # --- users and machines ---

    def check_worker_of_a_user(self):
        if subprocess.run(['unshare', '--user', 'true'], check=False, **jobs_test.as_user(ANNA)).returncode:
            self.skipTest('only root can make a sandbox here')
        self.good(self.nodes[0], 'label', node='alpha', changes=['gpu=yes'])
        self.move('v', self.nodes[0].number)
        self.directory(self.queue, 0o1777)
        self.assertRegex(self.serve(user=ANNA, scratch=self.directory(f'{self.top}/annas', 0o1777)).name, r'^alpha\.')
        self.shell('true', '--on', 'alpha', '--needs', 'gpu=yes', '--near', self.work, user=ANNA)
        result, _ = self.result(f'echo kept >/dev/shm/f; ! touch {self.top}/f && ! touch /dev/f', user=ANNA)
        self.assertEqual(read(result / 'shm/f'), 'kept\n')

    def check_listing_on_a_bound_client(self):
        home = f'{self.top}/bound'
        self.pactfs('join', self.pactfs('invite', '--client', '--uid', str(ANNA), '--home', self.nodes[0].home).stdout.split()[0], home, '--name', 'bound')
        self.serve()
        self.shell('true')
        self.submit('true', '--on', 'nowhere')
        self.mounts.append(cell.Mount(home, 'v', f'{self.top}/bound-work'))
        self.queue = self.queue.replace(self.work, self.mounts[-1].where)
        self.assertEqual([(job['state'], job['command']) for job in self.listed()['jobs']], [('private', [])] * 2)


if __name__ == '__main__':
    cell.main()
