#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""linters.py: each linter finds a fault in a new file, and leaves the same file alone when it is exempt."""
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

HERE = pathlib.Path(__file__).resolve().parent


class Linters(unittest.TestCase):
    def setUp(self):
        self.top = pathlib.Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.top)

    def lint(self, tool, path, text, exempt='', flags=('',)):
        top = self.top
        database = json.dumps([{'directory': str(top), 'file': path, 'command': f'cc {more} -c {path}'} for more in flags])
        for name, contents in ((path, text), ('tests/lint/exempt.txt', exempt), ('build/compile_commands.json', database)):
            os.makedirs((top / name).parent, exist_ok=True)
            (top / name).write_text(contents)
        shutil.copy(HERE.parents[1] / '.clang-tidy', top)
        done = subprocess.run([sys.executable, HERE / 'linters.py', tool, top, top / 'build'], stdout=subprocess.PIPE, text=True,
                              env={**os.environ, 'PACTFS_TIDY_PASSED': '', 'PACTFS_CHANGED': ''})
        (top / path).unlink()
        if done.returncode == 77:
            self.skipTest(done.stdout.strip())
        return done.returncode, done.stdout

    def finds(self, tool, path, text, finding):
        code, said = self.lint(tool, path, text)
        self.assertEqual(code, 1)
        self.assertIn(finding, said)
        self.assertEqual(self.lint(tool, path, text, exempt=path + '\n'), (0, ''))

    def test_c(self):
        self.finds('clang-tidy', 'tests/a.c', 'int f(int a)\n{\n    return a == a;\n}\n', 'misc-redundant-expression')

    def test_a_clean_file_is_checked_again_when_it_or_a_header_changes(self):
        text = '#include "a.h"\nint f(int a)\n{\n    return a == g(a);\n}\n'
        (self.top / 'a.h').write_text('int g(int a);\n')
        self.assertEqual(self.lint('clang-tidy', 'a.c', text), (0, ''))
        self.assertEqual(len(os.listdir(self.top / 'build/tidy-passed')), 1)
        self.assertEqual(self.lint('clang-tidy', 'a.c', text.replace('g(a)', 'a'))[0], 1)
        (self.top / 'a.h').write_text('int g(void);\n')
        self.assertEqual(self.lint('clang-tidy', 'a.c', text)[0], 1)

    def test_each_variant_of_a_file_is_checked_once(self):
        text = 'int f(int a)\n{\n#ifdef PACTFS_INSTRUMENTED\n    a = a == a;\n#endif\n    return a;\n}\n'
        flags = ('-O1', '-O2', '-DPACTFS_INSTRUMENTED')
        self.assertIn('misc-redundant-expression', self.lint('clang-tidy', 'a.c', text, flags=flags)[1])
        self.assertEqual(self.lint('clang-tidy', 'a.c', 'int a;\n', flags=flags), (0, ''))
        self.assertEqual(len(json.loads((self.top / 'build/tidy/compile_commands.json').read_text())), 1)

    def test_shell(self):
        self.finds('shellcheck', 'scripts/a', '#!/bin/sh\nrm $1\n', 'SC2086')

    def test_python(self):
        self.finds('pyflakes', 'tests/a.py', 'print(nowhere)\n', 'undefined name')

    def test_types(self):
        untyped = '#!/usr/bin/env python3\ndef f(a):\n    return a\n'
        self.finds('mypy', 'scripts/a', untyped, 'missing a type annotation')
        self.assertEqual(self.lint('mypy', 'tests/a.py', untyped), (0, ''))

    def test_the_list_names_only_files_that_exist(self):
        code, said = self.lint('pyflakes', 'a.py', '', exempt='b.py\n')
        self.assertEqual(code, 1)
        self.assertIn('b.py is gone', said)


@unittest.skipUnless(shutil.which('clang-tidy-22'), 'clang-tidy-22 is not installed')
class TidySelection(unittest.TestCase):
    """Which files clang-tidy analyses. a.c includes a.h, which includes deep.h; b.c includes b.h."""
    FAULT = 'static inline int same(int a)\n{\n    return a == a;\n}\n'

    def setUp(self):
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        database = [{'directory': f'{self.top}/build', 'file': f'../{name}.c',
                     'command': f'cc -MD -MQ {name}.o -MF {name}.o.d -o {name}.o -c ../{name}.c'} for name in 'ab']
        files = {'a.c': '#include "a.h"\n', 'a.h': '#include "deep.h"\n', 'deep.h': 'int deep;\n', 'b.c': '#include "b.h"\n', 'b.h': 'int b;\n',
                 'tests/lint/exempt.txt': '', 'build/compile_commands.json': json.dumps(database),
                 '.clang-tidy': (HERE.parents[1] / '.clang-tidy').read_text(),
                 'build/clang-tidy-22': f'#!/bin/bash\necho "${{@: -1}}" >>build/analysed\nexec {shutil.which("clang-tidy-22")} "$@"\n'}
        for name, text in files.items():
            self.write(name, text)
        (self.top / 'build/clang-tidy-22').chmod(0o755)

    def write(self, name, text):
        (self.top / name).parent.mkdir(parents=True, exist_ok=True)
        (self.top / name).write_text(text)

    def lint(self, changed=None):
        """The exit code and the analysed files."""
        self.write('build/analysed', '')
        self.write('build/changed', '\n'.join(changed or []))
        environment = {**os.environ, 'PATH': f'{self.top}/build:{os.environ["PATH"]}', 'PACTFS_TIDY_PASSED': '',
                       'PACTFS_CHANGED': '' if changed is None else f'{self.top}/build/changed'}
        done = subprocess.run([sys.executable, HERE / 'linters.py', 'clang-tidy', self.top, self.top / 'build'], env=environment,
                              stdout=subprocess.DEVNULL)
        return done.returncode, sorted((self.top / 'build/analysed').read_text().split())

    def test_a_header_repeats_only_the_files_that_include_it(self):
        self.assertEqual(self.lint(), (0, ['a.c', 'b.c']))
        self.write('new.h', 'int unused;\n')
        self.assertEqual(self.lint(), (0, []))
        self.write('deep.h', 'int deeper;\n')
        self.assertEqual(self.lint(), (0, ['a.c']))
        self.assertEqual(list(self.top.glob('build/*.o*')), [])

    def test_a_finding_is_not_cached(self):
        self.write('deep.h', self.FAULT)
        self.assertEqual(self.lint(), (1, ['a.c', 'b.c']))
        self.assertEqual(self.lint(), (1, ['a.c']))

    def test_a_header_that_loses_its_exemption_is_checked(self):
        self.write('deep.h', self.FAULT)
        self.write('tests/lint/exempt.txt', 'deep.h\n')
        self.assertEqual(self.lint()[0], 0)
        self.write('tests/lint/exempt.txt', '')
        self.assertEqual(self.lint(), (1, ['a.c']))

    def test_a_file_without_a_compile_command_is_not_cached(self):
        self.write('c.c', 'int c;\n')
        self.lint()
        self.assertEqual(self.lint(), (0, ['c.c']))

    def test_changed_files(self):
        self.write('deep.h', self.FAULT)
        self.assertEqual(self.lint(changed=[]), (0, []))
        self.assertEqual(self.lint(changed=['b.c', 'b.h', 'gone.c', 'README.md']), (0, ['b.c']))
        self.assertEqual(self.lint(changed=['deep.h']), (1, ['a.c']))

    def test_changed_checks_repeat_all_files(self):
        self.lint()
        self.write('.clang-tidy', 'Checks: -*,misc-redundant-expression\n')
        self.assertEqual(self.lint(changed=['.clang-tidy']), (0, ['a.c', 'b.c']))


if __name__ == '__main__':
    unittest.main(verbosity=2)
