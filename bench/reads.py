#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""How fast programs read small files that they have read before, on several file systems side by side.

  bench/reads.py [--rounds N] [--files N] [--json FILE] DIR...

Makes a tree in each DIR (3,000 files, 3 KiB in the median, in 50 folders of four). In each round every file of one DIR after the other is
asked for its attributes, opened, read and closed; which DIR comes first changes from round to round. Prints for each the median, and the
median of what each round says of it beside the first DIR.
"""
import argparse
import json
import os
import random
import shutil
import statistics
import tempfile
import time

FOLDERS = 50


def make(where, files):
    chance, paths = random.Random(11), []
    for number in range(files):
        folder = f'{where}/tree/d{number % FOLDERS:02}/s{number % 4}'
        os.makedirs(folder, exist_ok=True)
        paths.append(f'{folder}/f{number:04}')
        with open(paths[-1], 'wb') as file:
            file.write(chance.randbytes(min(100_000, int(chance.lognormvariate(8, 1.3)))))
    return sorted(paths)


def read_all(paths):
    """Files a second."""
    began = time.monotonic()
    for path in paths:
        size = os.stat(path).st_size
        file = os.open(path, os.O_RDONLY)
        while size > 0:
            size -= len(os.read(file, 1 << 17))
        os.close(file)
    return len(paths) / (time.monotonic() - began)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--rounds', type=int, default=11)
    parser.add_argument('--files', type=int, default=3000)
    parser.add_argument('--json')
    parser.add_argument('dirs', nargs='+', metavar='DIR')
    options = parser.parse_args()
    made = [tempfile.mkdtemp(prefix='reads-', dir=where) for where in options.dirs]
    try:
        trees = [make(where, options.files) for where in made]
        for paths in trees:
            read_all(paths)
        rounds = []
        for number in range(options.rounds):
            order = [(number + i) % len(trees) for i in range(len(trees))]
            rates = {i: read_all(trees[i]) for i in order}
            rounds.append([rates[i] for i in range(len(trees))])
    finally:
        for where in made:
            shutil.rmtree(where)
    rows = [{'dir': where, 'files_per_s': statistics.median(row[i] for row in rounds),
             'beside_first': statistics.median(row[i] / row[0] for row in rounds)} for i, where in enumerate(options.dirs)]
    for row in rows:
        print(f'{row["dir"]:40} {row["files_per_s"]:10.0f} files/s {row["beside_first"]:6.2f}')
    if options.json:
        with open(options.json, 'w', encoding='utf-8') as file:
            json.dump(rows, file, indent=1)


if __name__ == '__main__':
    main()
