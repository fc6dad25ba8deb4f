# SPDX-License-Identifier: MIT
"""What both sides of a partition did in the fixture diverged.tar.xz: one conflict of each common kind, in a directory of its own."""
import os
import shutil

from trees import pages, write

VOLUMES = {'offline': ('--contract', 'offline', 'replicas=2', 'apart=yes(365d)', '--on', 'a,b'), 'edge': ('--contract', 'edge'),
           'calendar': ('--contract', 'calendar'), 'optimistic': ('replicate=available-optimistic',)}
SIDES = ('cell', 'away')  # in the order of time
CASES = ('written', 'large', 'saved', 'appended', 'removed', 'tree', 'renamed', 'made')
LARGE_PAGES = 400  # several writes, and above 1 MiB


def fill(top):
    for case in CASES:
        os.makedirs(f'{top}/{case}/in')
        write(f'{top}/{case}/in/f', pages('old', LARGE_PAGES) if case == 'large' else b'old\n')


def change(top, side):
    line = f'{side}\n'.encode()
    write(f'{top}/written/in/f', line)
    write(f'{top}/large/in/f', pages(side, LARGE_PAGES))
    write(f'{top}/saved/in/f.new', line)
    os.rename(f'{top}/saved/in/f.new', f'{top}/saved/in/f')
    write(f'{top}/appended/in/f', line, 'ab')
    os.rename(f'{top}/renamed/in/f', f'{top}/renamed/in/{side}')
    os.mkdir(f'{top}/made/new')
    write(f'{top}/made/new/{side}', line)
    if side == 'cell':
        os.unlink(f'{top}/removed/in/f')
        shutil.rmtree(f'{top}/tree/in')
    else:
        write(f'{top}/removed/in/f', line)
        write(f'{top}/tree/in/new', line)
    write(f'{top}/last-of-{side}', line)


def merged():
    """path -> contents; `f*` stands for the conflict copy of f."""
    return {'written/in/f': b'away\n', 'written/in/f*': b'cell\n', 'saved/in/f': b'away\n', 'saved/in/f*': b'cell\n',
            'large/in/f': pages('away', LARGE_PAGES), 'large/in/f*': pages('cell', LARGE_PAGES),
            'appended/in/f': b'old\ncell\naway\n', 'removed/in/f': b'away\n', 'tree/in/new': b'away\n', 'renamed/in/away': b'old\n',
            'made/in/f': b'old\n', 'made/new/cell': b'cell\n', 'made/new/away': b'away\n', 'last-of-cell': b'cell\n', 'last-of-away': b'away\n'}
