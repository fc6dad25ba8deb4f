#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Writes the files of the page as C, for page.h: embed.py FILE... OUTPUT"""
import os
import sys

TYPES = {'.html': 'text/html; charset=utf-8', '.css': 'text/css; charset=utf-8', '.js': 'text/javascript; charset=utf-8'}


def main(output: str, files: list[str]) -> None:
    lines = ['#include "dashboard/page.h"', '']
    rows = []
    for number, path in enumerate(files):
        with open(path, 'rb') as file:
            data = file.read()
        name, ending = os.path.splitext(os.path.basename(path))
        where = '/' if ending == '.html' else f'/{name}{ending}'
        lines.append(f'static const unsigned char file{number}[] = {{{",".join(map(str, data))}}};')
        rows.append(f'    {{"{where}", "{TYPES[ending]}", file{number}, sizeof file{number}}},')
    lines += ['', 'const struct page_file page_files[] = {', *rows, '    {0},', '};', '']
    with open(output, 'w', encoding='utf-8') as file:
        file.write('\n'.join(lines))


main(sys.argv[-1], sys.argv[1:-1])
