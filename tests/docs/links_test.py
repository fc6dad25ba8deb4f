#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""links_test.py FOLDER: the links and anchors of the manual, and the paths that the manual and the sources name, exist."""
import glob
import os
import re
import sys
import tempfile
import unittest

TOP = os.path.abspath(sys.argv.pop(1) if len(sys.argv) > 1 else os.path.join(os.path.dirname(__file__), '../..'))
FOLDERS = ('src', 'tests', 'bench', 'proto', 'include', 'scenarios', 'scripts', 'docs', 'man', 'completion', 'packaging', 'debian', '.ci')
FENCED = re.compile(r'^```.*?^```$', re.M | re.S)
LINK = re.compile(r'\]\(([^)\s]+)\)')
# A path from the top of the tree. One that follows a slash lies elsewhere, such as build/tests/... or /usr/include.
ROOTED = re.compile(r'(?<![\w/.$}-])(?:%s)/[\w./*@-]*' % '|'.join(map(re.escape, FOLDERS)))
PAGE = re.compile(r'(?<![A-Za-z0-9])(?<!\w/)docs/[\w/-]+\.(?:md|svg|webp)(?:#[\w-]+)?')
SOURCE = re.compile(r'(?<![\w/.$}-])src/[\w/-]+\.(?:c|h|py)\b')
# Comments name sources from src/ or src/core/ on, and pages by their last parts.
SHORT = re.compile(r'(?<![\w/.<$}-])(?:core|io|node|cli|check|sim|replica|client)/[\w/-]+\.[ch]\b')
BARE = re.compile(r'`([\w/]+\.[ch])`')


def read(top, path):
    with open(os.path.join(top, path), encoding='utf-8', errors='replace') as file:
        return file.read()


def files_of(top):
    found = [name for name in os.listdir(top) if os.path.isfile(os.path.join(top, name))]
    for folder in FOLDERS:
        for where, _, names in os.walk(os.path.join(top, folder)):
            if '__pycache__' not in where:
                found += [os.path.relpath(os.path.join(where, name), top) for name in names]
    return sorted(found)


def is_page(path):
    return path.endswith('.md') and (path.startswith('docs/') or '/' not in path)


def anchors(text):
    """As GitHub derives them from the headings."""
    headings = re.findall(r'^#+ (.*)$', FENCED.sub('', text), re.M)
    return {re.sub(r'[^\w\- ]', '', heading.lower()).replace(' ', '-') for heading in headings}


def exists(top, target):
    path, _, anchor = target.partition('#')
    if not glob.glob(os.path.join(glob.escape(top), path)):
        return False
    return not anchor or anchor in anchors(read(top, path))


def links(top, page):
    """The targets of a page's links, as paths from the top."""
    for link in LINK.findall(FENCED.sub('', read(top, page))):
        if link.startswith('#'):
            yield page + link
        elif not re.match(r'[a-z]+:', link):
            yield os.path.normpath(os.path.join(os.path.dirname(page), link))


def broken(top):
    """'FILE: TARGET' for each reference that leads nowhere."""
    files = files_of(top)
    tails = {path.split('/', depth)[-1] for path in files for depth in range(path.count('/') + 1)}
    wrong = []
    for path in files:
        if path == 'tests/docs/links_test.py':
            continue
        text = read(top, path)
        full, partial = PAGE.findall(text), []
        if is_page(path):
            full += list(links(top, path))
            # Meson's targets have the names of paths.
            full += [name.rstrip('.') for name in ROOTED.findall(re.sub(r'ninja -C .*', '', text))]
            partial = BARE.findall(text)
        elif not path.startswith('tests/lint/'):  # those tests make trees of their own
            full += SOURCE.findall(text)
            partial = SHORT.findall(text) if path.startswith(('src/', 'include/', 'proto/')) else []
        wrong += [f'{path}: {target}' for target in full if not exists(top, target)]
        wrong += [f'{path}: {target}' for target in partial if target not in tails]
    return sorted(set(wrong))


class Manual(unittest.TestCase):
    maxDiff = None

    def test_references(self):
        self.assertEqual(broken(TOP), [])

    def test_index_lists_every_page(self):
        pages = {path for path in files_of(TOP) if path.startswith('docs/') and is_page(path)}
        self.assertGreater(len(pages), 30)
        listed = {target.partition('#')[0] for target in links(TOP, 'docs/README.md')}
        self.assertEqual(pages - listed, {'docs/README.md'})

    def test_readme_output_is_no_command(self):
        """CI runs every line of the first section that begins with four blanks, also inside a fence."""
        first = read(TOP, 'README.md').split('\n## ')[0]
        self.assertEqual(re.findall(r'^    .*', '\n'.join(FENCED.findall(first)), re.M), [])

    def test_check_can_fail(self):
        tree = {
            'README.md': '[a](docs/a.md#two-words) [b](docs/a.md#gone) [c](docs/b.md) `src/core/a.c` `src/old` `a.c` `b.c`\n',
            'docs/a.md': '# Two words\n[up](../README.md) [here](#nowhere)\n```\n# gone\n```\n',
            'man/a.1.scd': 'See _docs/a.md_ and _docs/c.md_.\n',
            'src/core/a.c': '/* docs/a.md, docs/d.md; core/a.c, core/b.h, src/core/c.c */\n',
        }
        with tempfile.TemporaryDirectory() as top:
            for path, text in tree.items():
                os.makedirs(os.path.dirname(os.path.join(top, path)), exist_ok=True)
                with open(os.path.join(top, path), 'w', encoding='utf-8') as file:
                    file.write(text)
            self.assertEqual(broken(top), [
                'README.md: b.c', 'README.md: docs/a.md#gone', 'README.md: docs/b.md', 'README.md: src/old',
                'docs/a.md: docs/a.md#nowhere', 'man/a.1.scd: docs/c.md',
                'src/core/a.c: core/b.h', 'src/core/a.c: docs/d.md', 'src/core/a.c: src/core/c.c'])


if __name__ == '__main__':
    unittest.main()
