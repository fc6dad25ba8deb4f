#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Handles of files are good for as long as the file is there, whatever the kernel has forgotten.

  handles_test.py PACTFS        of a local volume: 10,000 after a remount; and what is lost in a crash is not found in what comes
                                after it
  handles_test.py --sides A B   of two mounts of one volume: each uses those of the other
"""
import errno
import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '..', 'tools'))
import handles  # noqa: E402
from harness import supervise, volume  # noqa: E402

FOLDERS, FILES = 100, 100


def write(path, text):
    with open(path, 'w', encoding='ascii') as file:
        file.write(text)


def fails(number, call, *arguments):
    """Does it fail with this errno?"""
    try:
        result = call(*arguments)
    except OSError as error:
        assert error.errno == number, error
        return
    raise AssertionError(f'{result} where {errno.errorcode[number]} was expected')


class Mount:
    def __init__(self, path):
        self.path = os.path.realpath(path)

    def __enter__(self):
        self.root = os.open(self.path, os.O_RDONLY)
        return self

    def __exit__(self, *_):
        os.close(self.root)

    def read(self, handle):
        return handles.read(self.root, handle).decode()

    def where(self, handle):
        return os.path.relpath(handles.path(self.root, handle), self.path)


# --- a local volume ---

def many(one):
    """Taken, and used after a remount; some of the files have moved or gone meanwhile."""
    taken = {}
    for folder in range(FOLDERS):
        os.makedirs(f'{one.mnt}/{folder}/in')
        for name in range(FILES):
            write(f'{one.mnt}/{folder}/in/{name}', f'{folder}/{name}')
            taken[f'{folder}/{name}'] = handles.take(f'{one.mnt}/{folder}/in/{name}')
    folder, removed = handles.take(f'{one.mnt}/7/in'), handles.take(f'{one.mnt}/8/in')
    os.rename(f'{one.mnt}/7', f'{one.mnt}/moved')
    one.stop()
    one.start()
    with Mount(one.mnt) as mount:
        shutil.rmtree(f'{one.mnt}/8')
        for text, handle in taken.items():
            if text.startswith('8/'):
                fails(errno.ESTALE, mount.read, handle)
            else:
                assert mount.read(handle) == text, text
        assert mount.where(folder) == 'moved/in', mount.where(folder)
        assert taken['7/3'] == handles.take(f'{one.mnt}/moved/in/3')
        fails(errno.ESTALE, mount.where, removed)
    print(f'ok  {len(taken)} handles after a remount')


def lost(one):
    """The disk is as it was before a file was made; the next one gets its inode number, and is another file all the same."""
    one.stop()
    shutil.copytree(one.home, one.home + '.before', symlinks=True)
    one.start()
    write(f'{one.mnt}/lost', 'lost')
    handle, number = handles.take(f'{one.mnt}/lost'), os.stat(f'{one.mnt}/lost').st_ino
    one.kill()
    shutil.rmtree(one.home)
    os.rename(one.home + '.before', one.home)
    one.start()
    write(f'{one.mnt}/next', 'next')
    assert os.stat(f'{one.mnt}/next').st_ino == number, 'the test needs another way to a number that is given again'
    with Mount(one.mnt) as mount:
        fails(errno.ESTALE, mount.read, handle)
        assert mount.read(handles.take(f'{one.mnt}/next')) == 'next'
    print('ok  lost in a crash')


def local(pactfs):
    one = volume.Volume(pactfs, volume.make_folder())
    try:
        one.start()
        many(one)
        lost(one)
        one.stop()
    finally:
        one.remove()


# --- two mounts ---

def same(a, b):
    """Both have the same handles, of whatever it is, and find what only the other has looked up."""
    os.makedirs(f'{a.path}/one/two')
    write(f'{a.path}/one/two/file', 'text')
    os.symlink('file', f'{a.path}/one/two/link')
    os.link(f'{a.path}/one/two/file', f'{a.path}/other')
    taken = {name: handles.take(f'{a.path}/{name}') for name in ('one', 'one/two', 'one/two/file', 'one/two/link', 'other')}
    assert taken['other'] == taken['one/two/file']
    assert b.read(taken['other']) == 'text'
    assert b.where(taken['one/two']) == 'one/two'
    for name, handle in taken.items():
        assert handle == handles.take(f'{b.path}/{name}'), name
    write(f'{b.path}/other', 'new')
    assert a.read(taken['other']) == 'new'
    print('ok  the same')


def removed(a, b):
    """Also what one side has open still, or only forgot."""
    write(f'{a.path}/gone', 'text')
    handle = handles.take(f'{a.path}/gone')
    with open(f'{a.path}/gone', encoding='ascii') as file:
        os.unlink(f'{a.path}/gone')
        fails(errno.ESTALE, b.read, handle)
        assert file.read() == 'text'
    os.mkdir(f'{a.path}/folder')
    handle = handles.take(f'{a.path}/folder')
    os.rmdir(f'{b.path}/folder')
    fails(errno.ESTALE, b.where, handle)
    for forged in (bytes(8), b'\x00\x00\x00\x05', b'\xff' * 8):  # numbers that no inode has
        fails(errno.ESTALE, b.read, handle[:8] + forged.rjust(8, b'\x01') + handle[16:])
    print('ok  removed')


def moved(a, b):
    """A directory that the other side moves has several numbers in the kernel here. All its handles lead to it on both sides, and
    where it is found by them for the first time, the kernel finds its place."""
    os.makedirs(f'{a.path}/here/dir/in')
    os.mkdir(f'{a.path}/there')
    write(f'{a.path}/here/dir/file', 'text')
    taken = [handles.take(f'{a.path}/here/dir')]
    places = ['here', 'there']
    for _ in range(4):
        os.listdir(f'{a.path}/{places[0]}/dir/in')  # known at the place that it leaves
        os.rename(f'{b.path}/{places[0]}/dir', f'{b.path}/{places[1]}/dir')
        places.reverse()
        assert os.listdir(f'{a.path}/{places[0]}') == ['dir']
        os.stat(f'{a.path}/{places[0]}/dir/file')
        taken.append(handles.take(f'{a.path}/{places[0]}/dir'))
    last = taken.pop()
    for side in (b, a, b):
        for handle in taken:
            assert side is a or side.where(handle) == f'{places[0]}/dir', side.where(handle)
            inside = handles.use(side.root, handle)
            assert sorted(os.listdir(inside)) == ['file', 'in']
            os.mkdir('made', dir_fd=inside)
            assert os.path.isdir(f'{a.path}/{places[0]}/dir/made') and os.path.isdir(f'{b.path}/{places[0]}/dir/made')
            os.rmdir('made', dir_fd=inside)
            os.close(inside)
    os.rename(f'{a.path}/{places[0]}/dir', f'{a.path}/{places[1]}/dir')
    assert b.where(last) == f'{places[1]}/dir', b.where(last)  # known there by another number, and at another place
    assert len({last, *taken}) > 2, 'the test needs another way to more numbers'
    print('ok  moved')


def sides(a, b):
    with Mount(a) as one, Mount(b) as two:
        for test in (same, removed, moved):
            test(one, two)


if __name__ == '__main__':
    if os.geteuid() != 0 or not os.path.exists('/dev/fuse'):
        print('skipped: needs root and /dev/fuse')
        sys.exit(77)
    if sys.argv[1] == '--sides':
        sides(*sys.argv[2:4])
    else:
        supervise()
        local(sys.argv[1])
