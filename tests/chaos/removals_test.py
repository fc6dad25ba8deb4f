#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""One side of a partition removes files and trees while its programs have files open. Arguments: Offline, Edge (default: both)."""
import sys
import unittest

import shell
import two_sides
from holder import Holder


class Removals:
    def test_a_removed_directory_that_stays_is_usable(self):
        """Linux marks a removed directory as dead, and an open file below it keeps that mark in memory."""
        with two_sides.running(self.scheme) as cell:
            other, remover = (user.mount for user in cell.users[:2])
            shell.sh(other, 'mkdir -p removed/sub replaced; echo > removed/sub/old; echo > replaced/old')
            cell.barrier()
            held = [Holder(self, f'{remover}/{folder}/old') for folder in ('removed/sub', 'replaced')]
            for holder in held:
                holder('fd')  # it has opened the file
            with cell.partition():
                shell.sh(remover, 'rm -r removed replaced/old; mkdir empty; mv -T empty replaced')
                shell.sh(other, 'echo one > removed/sub/new; mv replaced moved; echo two > moved/new; sync .')
            cell.barrier()
            self.assertEqual(shell.sh(remover, 'cat removed/sub/new moved/new; touch removed/sub/more moved/more; ls removed/sub'),
                             b'one\ntwo\nmore\nnew\n')
            for holder in held:
                holder.close()


class Edge(Removals, unittest.TestCase):
    scheme = 'edge'


class Offline(Removals, unittest.TestCase):
    scheme = 'offline'

    def test_removing_a_tree_ends_only_its_own_open_files(self):
        with two_sides.running(self.scheme) as cell:
            office, laptop = (user.mount for user in cell.users[:2])
            shell.sh(office, 'mkdir tree; echo > tree/inside; echo > outside')
            cell.barrier()
            with cell.partition():
                held = {path: Holder(self, f'{laptop}/{path}') for path in ('tree/inside', 'outside')}
                for holder in held.values():
                    holder('os.write(fd, b"first ")')
                shell.sh(laptop, 'rm -r tree')
                shell.sh(office, 'mv outside tree/passing; mv tree/passing moved; mv tree/inside rescued; sync .')
            cell.barrier()
            self.assertEqual({path: holder('os.write(fd, b"second"), os.fsync(fd)') for path, holder in held.items()},
                             {'tree/inside': 'ESTALE', 'outside': (6, None)})
            for holder in held.values():
                holder.close()
            self.assertEqual(shell.sh(office, 'cat moved rescued'), b'first second\n')
            self.assertEqual([line['path'] for line in cell.conflicts()], ['/rescued'])

    def test_a_replaced_file_never_reaches_its_replacement(self):
        """The programs use their descriptors for the first time after the merge, and the mount's process has changed by then."""
        saves = {'old': 'echo replacement > new; mv new old', 'young': 'echo replacement > new; mv new young',
                 'vim': 'python3 -c "import os; os.rename(\'vim\', \'vim~\')"; echo replacement > vim; rm vim~'}
        with two_sides.running(self.scheme) as cell:
            office, laptop = (user.mount for user in cell.users[:2])
            shell.sh(office, 'echo first > old; echo first > vim')
            cell.barrier()
            with cell.partition():
                shell.sh(laptop, 'echo first > young')
                held = {path: Holder(self, f'{laptop}/{path}') for path in saves}
                for holder in held.values():
                    holder('fd')
                shell.sh(laptop, '; '.join(saves.values()))
                saved = {path: Holder(self, f'{laptop}/{path}') for path in saves}
                for holder in saved.values():
                    holder('os.pread(fd, 1, 0)')
                cell.command(cell.laptop, 'handover', laptop)
            cell.barrier()
            for path in saves:
                with self.subTest(path):
                    self.assertEqual((held[path]('os.pread(fd, 99, 0)'), held[path]('os.write(fd, b"###")')), ('ESTALE', 'ESTALE'))
                    self.assertEqual(saved[path]('os.pwrite(fd, b"R", 0), os.fsync(fd)'), (1, None))
                    self.assertEqual(shell.sh(office, f'cat {path}'), b'Replacement\n')
                    self.assertEqual(shell.sh(laptop, f'echo more >> {path}; cat {path}'), b'Replacement\nmore\n')
            for holder in (*held.values(), *saved.values()):
                holder.close()

    def test_a_temporary_file_stays_open(self):
        sizes = {'small': 5, 'scratch/large': 3_000_000, 'saved': 7}
        with two_sides.running(self.scheme) as cell:
            office, laptop = (user.mount for user in cell.users[:2])
            shell.sh(laptop, 'echo > anchor')
            early = Holder(self, f'{laptop}/anchor')
            self.assertEqual(early('os.write(nameless := os.open(os.path.dirname(path), os.O_TMPFILE | os.O_RDWR), b"made")'), 4)
            cell.barrier()
            with cell.partition():
                shell.sh(laptop, 'mkdir scratch; touch small scratch/large saved new; mv new saved')
                held = {path: Holder(self, f'{laptop}/{path}') for path in sizes}
                for path, holder in held.items():
                    holder(f'fcntl.fcntl(fd, fcntl.F_SETFL, os.O_APPEND), os.write(fd, b"a" * {sizes[path]})')
                self.assertEqual(early('os.link(f"/proc/self/fd/{nameless}", path + ".link", src_dir_fd=fd), os.write(nameless, b" early")'),
                                 (None, 6))
                shell.sh(laptop, 'rm -r small scratch saved anchor.link')
                for holder in held.values():
                    holder('os.write(fd, b"b")')
            cell.barrier()
            for path, holder in held.items():
                with self.subTest(path):
                    self.assertEqual(holder(f'os.write(fd, b"c"), os.pread(fd, 9_000_000, 0) == b"a" * {sizes[path]} + b"bc"'), (1, True))
                holder.close()
            self.assertEqual(early('os.pread(nameless, 99, 0)'), b'made early')
            early.close()
            self.assertEqual(shell.sh(office, 'ls'), b'anchor\nmarks\n')
            self.assertEqual(cell.conflicts(), [])


if __name__ == '__main__':
    if two_sides.why_not():
        print(f'skipped: {two_sides.why_not()}')
        sys.exit(77)
    two_sides.mm.main(warnings='ignore')
