#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
""".ci/run: what it runs, counts and leaves behind, with stand-ins for scripts/bare and make."""
import os
import pathlib
import shutil
import subprocess
import tempfile
import time
import unittest

TOP = pathlib.Path(__file__).resolve().parents[2]
# Each stage notes its name and whether its system exists. The environment gives its exit code and last line. `forever` never ends.
STAND_IN = '''#!/bin/bash
case ${DEBIAN-host}$1 in 12*) stage=old ;; 13bash) stage=early ;; 13*) stage=new ;; *) stage=host ;; esac
[ $stage != old ] || { echo "${*:2}"; cat "${PACTFS_CHANGED:-/dev/null}"; } >.git/asked
echo "$stage:${CI-}:$([ -d "${BARE-}" ] && echo kept)" >>.git/stages
[ $stage != early ] || { mkdir "$BARE"; echo "$BARE" >.git/root; }
read -r code line <<<"${!stage}"
[ "$code" != forever ] || exec tail -f /dev/null
echo -e "$line"
exit "$code"
'''


class Checkout(unittest.TestCase):
    """A repository with .ci/run. Its .ci/slice names slice 3, and its first commit is the base."""

    def setUp(self) -> None:
        self.top = top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ('.ci/run', 'scripts/idle'):
            (top / name).parent.mkdir()
            shutil.copy(TOP / name, top / name)
        for name in ('bare', 'make'):
            (top / 'scripts' / name).write_text(STAND_IN)
            (top / 'scripts' / name).chmod(0o755)
        (top / '.ci/slice').write_text('2 0 2020-01-01T00:00:00Z\n')
        self.git('init', '-q')
        self.base = self.commit()
        self.run_ci('--next', self.base)
        self.commit()

    def git(self, *words: str, **environment: str) -> str:
        return subprocess.run(['git', '-c', 'user.name=a', '-c', 'user.email=a@example.org', *words], cwd=self.top, check=True, text=True,
                              env={'PATH': os.environ['PATH'], **environment}, stdout=subprocess.PIPE).stdout.strip()

    def commit(self, hours_later: int = 0) -> str:
        self.git('add', '--all')
        self.git('commit', '-q', '--allow-empty', '-m', 'a', GIT_COMMITTER_DATE=f'{int(time.time()) + 3600 * hours_later} +0000')
        return self.git('rev-parse', 'HEAD')

    def run_ci(self, *words: str, **outcomes: str) -> tuple[int, str, list[str]]:
        """The exit code, the last line, and the stages that count."""
        notes = self.top / '.git'
        (notes / 'stages').write_text('')
        environment = {'PATH': f'{self.top}/scripts:{os.environ["PATH"]}', 'CI': 'true', 'old': '0 5 passed, 0 failed', 'early': '0 built',
                       'new': '0 2 passed, 0 failed', 'host': '0 3 passed, 0 failed', **outcomes}
        done = subprocess.run(['bash', '.ci/run', *words], cwd=self.top, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, check=False)
        if (notes / 'root').exists():
            self.assertFalse(pathlib.Path((notes / 'root').read_text().strip()).parent.exists())
        self.lines = done.stdout.splitlines()
        return done.returncode, self.lines[-1], [stage for stage in (notes / 'stages').read_text().split() if stage != 'early::']

    def asked(self) -> list[str]:
        """The command that followed the README's on Debian 12, and the changed files that it got."""
        return (self.top / '.git/asked').read_text().splitlines()


class Rotation(Checkout):
    def test_four_submissions_run_each_slice_and_debian_13(self) -> None:
        runs = []
        for _ in range(4):
            self.run_ci('--next', self.git('rev-parse', 'HEAD'))
            self.commit()
            stages = self.run_ci()[2]
            runs.append((self.asked()[0], len(stages)))
        self.assertEqual(runs, [(f'make test-slice SLICE={number}', 1 + (number == 3)) for number in (4, 1, 2, 3)])

    def test_a_repeated_submission_keeps_its_slice(self) -> None:
        self.run_ci('--next', self.base[:8])
        self.commit(hours_later=3)
        self.assertEqual(self.run_ci('--plan'), (0, f'slice 3 of 4; since {self.base[:8]}: 2 commits, 1 changed files', []))
        self.assertEqual(len(self.lines), 1)

    def test_without_advancing_each_slice_still_runs_and_the_end_warns(self) -> None:
        seen = set()
        while len(seen) < 4 and int(self.git('rev-list', '--count', 'HEAD')) < 100:
            self.commit(hours_later=5)
            self.assertEqual(self.run_ci()[0], 0)
            self.assertRegex(self.lines[-2], '^warning: .*--next')
            seen.add(self.asked()[0])
        self.assertEqual(len(seen), 4)

    def test_changed_files(self) -> None:
        (self.top / 'committed.c').touch()
        self.commit()
        (self.top / 'new é.c').touch()
        self.run_ci('--slice', '1')
        self.assertEqual(self.asked(), ['make test-slice SLICE=1', '.ci/slice', 'committed.c', 'new é.c'])

    def test_a_damaged_file_or_unknown_base_stops_no_run(self) -> None:
        for text in ('<<<<<<< ours\n', '1 abcdef12 9999-01-01T00:00:00Z\n'):
            (self.top / '.ci/slice').write_text(text)
            self.assertEqual(self.run_ci()[0], 0)
            self.assertEqual(len(self.asked()), 1)
            self.assertIn('the linters check every file', '\n'.join(self.lines))

    def test_all(self) -> None:
        self.assertEqual(self.run_ci('--all'), (0, '7 passed, 0 failed', ['old:true:', 'new::kept']))
        self.assertEqual(self.asked(), ['make test-rest make test-machines'])

    def test_bad_arguments_run_nothing(self) -> None:
        for words in (['--slice'], ['--slice', '5'], ['--slice', '12'], ['--next'], ['--next', 'nothing'], ['--all', '1'], ['1']):
            self.assertEqual(self.run_ci(*words)[::2], (2, []), words)
        self.assertEqual(self.git('status', '--short'), '')


class Run(Checkout):
    def test_debian_13_uses_the_prepared_system(self) -> None:
        self.assertEqual(self.run_ci(), (0, '7 passed, 0 failed', ['old:true:', 'new::kept']))

    def test_a_failed_preparation_is_repeated(self) -> None:
        for code in (2, 125):
            self.assertEqual(self.run_ci(early=f'{code} no'), (0, '7 passed, 0 failed', ['old:true:', 'new::']))

    def test_failures_of_both_systems_count(self) -> None:
        self.assertEqual(self.run_ci(old='1 4 passed, 1 failed')[:2], (1, '6 passed, 1 failed'))
        self.assertEqual(self.run_ci(new='1 no count')[:2], (1, '5 passed, 1 failed'))

    def test_the_end_names_each_failure(self) -> None:
        self.run_ci(old=r'1 FAIL cell/one 1 s\nFAIL build of x\nFAIL cell/one 1 s (as above)\n4 passed, 2 failed', new='1 FAIL: exit code 2 of: make')
        self.assertRegex(self.lines[-5], '^== Debian 13')
        self.assertEqual(self.lines[-4:], ['FAIL build of x', 'FAIL cell/one 1 s', 'FAIL: exit code 2 of: make', '4 passed, 3 failed'])

    def test_the_end_repeats_the_phases(self) -> None:
        self.run_ci('--slice', '1', old=r'0 == build: 7 s\nok a\n1 passed, 0 failed')
        self.assertRegex('\n'.join(self.lines[-3:]), r'^   build: 7 s\n== Debian 12: \d+ s')

    def test_without_debian_13(self) -> None:
        self.assertEqual(self.run_ci(early='125 no', new='125 no')[:2], (0, '5 passed, 0 failed'))

    def test_without_a_bare_system_the_preparation_ends(self) -> None:
        self.assertEqual(self.run_ci(old='125 no', early='forever'), (0, '6 passed, 0 failed', ['old:true:', 'host:true:', 'host:true:']))


if __name__ == '__main__':
    unittest.main()
