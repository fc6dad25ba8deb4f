#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The commands of docs/uses/containers.md under Podman, in the sandbox: podman_test.py IMAGE LOGS"""
import contextlib
import os
import pathlib
import re
import shlex
import shutil
import sys
import unittest

import sandbox
from cluster import SHELL_IMAGE, build_shell_image
from harness.processes import PACTFS, run, text_of, until

GUIDE = pathlib.Path(__file__).resolve().parents[2] / 'docs/uses/containers.md'
SETTINGS = '''[containers]
default_sysctls = []
default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
netns = "host"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
'''


def install():
    """Installs the program as the package does, in folders that only the sandbox sees. They may hide the checkout."""
    shutil.copytree('/usr/sbin', '/var/lib/own/sbin', symlinks=True)
    for name in ('pactfs', 'mount.pactfs', 'umount.fuse.pactfs'):
        pathlib.Path('/var/lib/own/sbin', name).unlink(missing_ok=True)
        shutil.copy(PACTFS, f'/var/lib/own/sbin/{name}')
    shutil.copy(IMAGE, '/var/lib/own/image.tar')
    for path in ('/usr/sbin', '/srv', '/var/tmp'):
        os.makedirs(own := f'/var/lib/own/{os.path.basename(path)}', exist_ok=True)
        sandbox.mount('--bind', own, path)
    os.chdir('/')
    pathlib.Path('/var/lib/containers.conf').write_text(SETTINGS)
    os.environ.update(CONTAINERS_CONF='/var/lib/containers.conf', PATH='/usr/sbin:' + os.environ['PATH'])
    run('ip', 'address', 'add', '10.0.0.1/32', 'dev', 'lo')


def node_runs():
    with contextlib.suppress(RuntimeError):
        return run('podman', 'exec', 'node', 'pactfs', 'kubernetes', 'ready')


class Guide(unittest.TestCase):
    def test_the_commands_print_what_the_guide_shows(self):
        shown = ''.join(re.findall(r'```console\n(.*?)```', text_of(GUIDE), re.S))
        steps = re.findall(r'^# (.*)\n((?:[^#].*\n)*)', shown, re.M)
        install()
        run('podman', 'load', '-i', '/var/lib/own/image.tar')
        run('podman', 'load', '-i', build_shell_image())
        self.assertGreater(len(steps), 5)
        for command, shown in steps:
            if command.startswith(('make ', 'podman load ')):
                continue
            printed = run('sh', '-ec', command.replace(' busybox ', f' --entrypoint= {SHELL_IMAGE} '))
            self.assertRegex(printed, '(?s)^' + re.escape(shown).replace(re.escape('...\n'), '.*') + '$', command)
            if shlex.split(command)[-1] == 'serve':
                until('the node', node_runs)
        self.assertEqual(sandbox.own_mounts(), set())


if __name__ == '__main__':
    IMAGE, LOGS = map(os.path.realpath, sys.argv[1:3])
    sys.exit(sandbox.run_tests(LOGS, sys.argv[3:]))
