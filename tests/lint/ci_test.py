#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
""".ci/run: what it runs, counts and leaves behind, with stand-ins for scripts/bare and make."""
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

TOP = pathlib.Path(__file__).resolve().parents[2]
# Each stage notes its name and whether its system exists. The environment gives its exit code and last line. `forever` never ends.
STAND_IN = '''#!/bin/bash
case ${DEBIAN-host}$1 in 12*) stage=old ;; 13bash) stage=early ;; 13*) stage=new ;; *) stage=host ;; esac
echo "$stage:${CI-}:$([ -d "${BARE-}" ] && echo kept)" >>stages
[ $stage != early ] || { mkdir "$BARE"; echo "$BARE" >root; }
read -r code line <<<"${!stage}"
[ "$code" != forever ] || exec tail -f /dev/null
echo -e "$line"
exit "$code"
'''


class Run(unittest.TestCase):
    def run_ci(self, **outcomes: str) -> tuple[int, str, list[str]]:
        """The exit code, the last line, and the stages that count."""
        top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ('.ci/run', 'scripts/idle'):
            (top / name).parent.mkdir()
            shutil.copy(TOP / name, top / name)
        for name in ('bare', 'make'):
            (top / 'scripts' / name).write_text(STAND_IN)
            (top / 'scripts' / name).chmod(0o755)
        environment = {'PATH': f'{top}/scripts:{os.environ["PATH"]}', 'CI': 'true', 'old': '0 5 passed, 0 failed', 'early': '0 built',
                       'new': '0 2 passed, 0 failed', 'host': '0 3 passed, 0 failed', **outcomes}
        done = subprocess.run(['bash', '.ci/run'], cwd=top, env=environment, stdout=subprocess.PIPE, text=True, check=False)
        if (top / 'root').exists():
            self.assertFalse(pathlib.Path((top / 'root').read_text().strip()).parent.exists())
        self.lines = done.stdout.splitlines()
        return done.returncode, self.lines[-1], [stage for stage in (top / 'stages').read_text().split() if stage != 'early::']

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

    def test_without_debian_13(self) -> None:
        self.assertEqual(self.run_ci(early='125 no', new='125 no')[:2], (0, '5 passed, 0 failed'))

    def test_without_a_bare_system_the_preparation_ends(self) -> None:
        self.assertEqual(self.run_ci(old='125 no', early='forever'), (0, '3 passed, 0 failed', ['old:true:', 'host:true:']))


if __name__ == '__main__':
    unittest.main()
