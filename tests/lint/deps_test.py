#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What a user's first `make` meets: scripts/deps without apt, the packages for `make deb`, and warnings."""
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

TOP = pathlib.Path(__file__).resolve().parents[2]
PROGRAMS = ('cc', 'meson', 'ninja', 'pkg-config', 'protoc-c', 'python3')


class Deps(unittest.TestCase):
    def without_apt(self, programs, **environment):
        with tempfile.TemporaryDirectory() as folder:
            for program in programs:
                os.symlink(shutil.which(program), f'{folder}/{program}')
            return subprocess.run([TOP / 'scripts/deps', 'build'], env={**os.environ, 'PATH': folder, **environment},
                                  stderr=subprocess.PIPE, text=True)

    def test_names_each_library_that_the_build_needs(self):
        done = self.without_apt(PROGRAMS, PKG_CONFIG_LIBDIR='/nonexistent', PKG_CONFIG_PATH='')
        needed = set(re.findall(r"dependency\('([^']+)'(?!, required)", (TOP / 'meson.build').read_text()))
        self.assertEqual(done.returncode, 1)
        self.assertGreater(len(needed), 10)
        self.assertLessEqual(needed, set(done.stderr.split()))

    def test_names_only_what_is_missing(self):
        self.assertEqual(self.without_apt(PROGRAMS).returncode, 0)
        done = self.without_apt(set(PROGRAMS) - {'ninja'})
        self.assertEqual((done.returncode, done.stderr.splitlines()[0]), (1, 'PactFS needs these programs to build: ninja'))

    def test_make_deb_installs_what_dpkg_demands(self):
        control = (TOP / 'debian/control').read_text()
        demanded = set(re.findall(r'^ ([a-z0-9-]+),?$', control[:control.index('Standards-Version')], re.M)) | {'build-essential'}
        listed = subprocess.run([TOP / 'scripts/deps', '--list', 'build', 'deb'], check=True, stdout=subprocess.PIPE, text=True).stdout
        self.assertLessEqual(demanded, set(listed.split()))

    def test_warnings_stop_no_user(self):
        self.assertNotIn('werror=true', (TOP / 'meson.build').read_text())


if __name__ == '__main__':
    unittest.main(verbosity=2)
