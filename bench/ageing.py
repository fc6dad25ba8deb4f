#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Reads a large file when it is fresh, and after random writes have replaced an eighth of its pages.

Prints one "name value unit" per line. Needs root.
"""
import math
import os

import figures
import systems


def main() -> None:
    parser = systems.arguments(__doc__)
    parser.add_argument('--large', type=int, default=256, metavar='MIB')
    options = parser.parse_args()
    systems.isolate(options.top)
    path, page = systems.clients(options, 1, [])[0] / 'image', os.urandom(figures.PAGE)
    figures.stream('write', path, 'wb', options.large)
    figures.forget()
    figures.stream('read_fresh', path, 'rb', options.large)
    figures.at_random('overwrite', path, 'r+b', math.inf, lambda fd, offset: os.pwrite(fd, page, offset))
    figures.forget()
    figures.stream('read_aged', path, 'rb', options.large)


if __name__ == '__main__':
    main()
