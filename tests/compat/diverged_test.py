#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A cell that a release left in a partition starts with this version, and merges the conflicting changes that were never sent."""
import errno
import os
import pathlib
import re
import sys
import time
import unittest

import diverged
from stored_test import AWAY_MAX_S, mm, renew, unpack


def files(top):
    """path -> contents"""
    return {str(path.relative_to(top)): path.read_bytes() for path in pathlib.Path(top).rglob('*') if path.is_file()}


def summary(pairs):
    return sorted((re.sub(r'/f\..*', '/f*', path), len(data), data[:16], hash(data)) for path, data in pairs)


class Release02(unittest.TestCase):
    release, maxDiff = '0.2', None

    def test_unsent_conflicts_merge(self):
        with mm.Machines() as machines:
            *nodes, laptop = (machines.add(name) for name in 'abcx')
            unpack(self.release, 'diverged', machines.top)
            late = time.time() - os.stat(f'{laptop.home}/taken').st_mtime > AWAY_MAX_S
            renew(machines.top)
            for node in nodes:
                node.up()
            for name in diverged.VOLUMES:
                with self.subTest(volume=name):
                    self.volume(name, nodes[0], laptop if name == 'offline' else nodes[-1], late and name == 'offline')

    def volume(self, name, node, away, late):
        """late: the fixture is older than any contract lets a laptop stay away, so its files arrive in a directory found.*."""
        mm.until(f'{name} is healthy', lambda: 'healthy' in node.run('volume', 'show', name, '--watch', '--home', node.home, code=None))
        mounts = [machine.mount(name, f'{name}-{machine.name}') for machine in (node, away)]

        def converged():
            try:
                one, other = map(files, mounts)
            except OSError as error:
                if error.errno in (errno.ENOENT, errno.ESTALE):  # the merge has replaced a name, or a directory that was being listed
                    return None
                raise
            return one == other and {'last-of-cell', 'last-of-away'} <= set(map(os.path.basename, one)) and one

        found = mm.until('both sides have the same files', converged)
        if late:
            self.assertIn(diverged.merged()['large/in/f'], found.values())
            return
        expected = diverged.merged()
        if self.release == '0.2' and found['appended/in/f'] == b'old\naway\n':  # the traces of 0.2 do not tell an append from a write
            expected.update({'appended/in/f': b'old\naway\n', 'appended/in/f*': b'old\ncell\n'})
        if self.release == '0.2' and name != 'offline':  # gossip updates of 0.2 merge write by write, as they do on a replica of 0.2: one version is whole
            self.assertIn(found['large/in/f'], (expected['large/in/f'], expected['large/in/f*']))
            found, expected = ({path: data for path, data in tree.items() if not path.startswith('large/')} for tree in (found, expected))
        self.assertEqual(summary(found.items()), summary(expected.items()))
        listed = {line['path'] for line in node.json('conflict', 'list', name)['conflicts']}
        self.assertLessEqual({'/' + path for path in found.keys() - expected.keys()}, listed)


class Release03(Release02):
    release = '0.3'


class Release04(Release02):
    release = '0.4'


class Release05(Release02):
    release = '0.5'


class Release06(Release02):
    release = '0.6'


if __name__ == '__main__':
    if mm.why_not():
        print(f'skipped: {mm.why_not()}')
        sys.exit(77)
    os.environ['PACTFS_WAYS'] = 'kept'
    mm.main(warnings='ignore')
