#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The oracle of accidents excuses only what an accident destroyed."""
import pathlib
import random
import tempfile
import unittest

import stored
from accident.oracle import BLOCK, GRACE_S, Finding, Oracle, raw_bytes


class Verdicts(unittest.TestCase):
    def setUp(self):
        top = self.enterContext(tempfile.TemporaryDirectory())
        self.oracle = Oracle(random.Random(1), lambda: raw_bytes(top))
        self.name, self.data = self.oracle.new_file(3)
        self.first, self.second, self.index, log = (pathlib.Path(top, name) for name in ('first', 'second', 'index', 'log'))
        for path in self.first, self.second:
            with open(path, 'wb') as file:
                file.seek(1 << 20)
                file.write(self.data)
        for path in self.index, log:
            path.write_text(self.name)

    def damage(self, path, block):
        with self.oracle.destroying(), open(path, 'r+b') as file:
            file.seek((1 << 20) + block * BLOCK + 512)
            file.write(bytes(512))

    def assert_owed(self):
        self.oracle.judge_read(self.name, self.data)
        self.assertRaisesRegex(Finding, 'lost', self.oracle.judge_read, self.name, OSError())

    def test_one_copy_is_enough(self):
        with self.oracle.destroying():
            self.first.unlink()
        self.assert_owed()

    def test_a_snapshot_is_owed_until_an_accident_destroys_it(self):
        self.name, self.data = self.oracle.new_snapshot(2)
        self.first.write_bytes(self.data)
        self.assert_owed()
        self.assertRaisesRegex(Finding, 'wrong contents', self.oracle.judge_read, self.name, self.data[:BLOCK])
        with self.oracle.destroying():
            self.first.unlink()
        self.oracle.judge_read(self.name, OSError())

    def test_different_bad_sectors_lose_nothing(self):
        self.damage(self.first, 0)
        self.damage(self.second, 2)
        self.assert_owed()

    def test_a_destroyed_block_excuses_an_error_but_no_wrong_contents(self):
        self.damage(self.first, 1)
        self.damage(self.second, 1)
        self.oracle.judge_read(self.name, OSError())
        self.assertRaisesRegex(Finding, 'wrong contents', self.oracle.judge_read, self.name, self.data[:BLOCK])

    def test_a_destroyed_name_excuses(self):
        with self.oracle.destroying():
            self.index.unlink()
        self.oracle.judge_read(self.name, OSError())

    def test_erasure_by_the_product_is_no_excuse(self):
        self.first.unlink()
        self.second.unlink()
        with self.oracle.destroying():
            pass
        self.assert_owed()

    def test_any_four_fragments_stand_for_all_six(self):
        fragments = [stored.HEADER.pack(b'PFSCHUNK', 7, number, 4, 3) + bytes(stored.FRAME) for number in range(6)]
        decoder = stored.Decoder()
        for files in fragments, fragments[2:]:
            self.assertCountEqual(decoder.complete(files), fragments)
        too_few = [fragments[2][:-1], fragments[3], *fragments[3:]]
        self.assertCountEqual(decoder.complete(too_few), too_few)

    def test_healthy_is_false_after_the_grace(self):
        for now in 0, GRACE_S:
            self.oracle.note_defects(['a replica is missing'], now)
            self.oracle.judge_healthy('n1', now)
        self.assertRaisesRegex(Finding, 'falsely healthy', self.oracle.judge_healthy, 'n1', GRACE_S + 1)
        self.oracle.note_defects([], GRACE_S + 1)
        self.oracle.judge_healthy('n1', GRACE_S + 2)


if __name__ == '__main__':
    unittest.main()
