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
                              env={**os.environ, 'PACTFS_TIDY_PASSED': ''})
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


if __name__ == '__main__':
    unittest.main(verbosity=2)
