# SPDX-License-Identifier: MIT
"""What the fixtures hold, and how a tree is described so that it can be compared with what was written."""
import hashlib
import os
import stat

MOMENT_NS = 1_000_000_000_123_456_789


def write(path, data, mode='wb'):
    with open(path, mode) as file:
        file.write(data)
        file.flush()
        os.fsync(file.fileno())


def pages(word, count):
    """Compresses well, and no two pages are equal."""
    return b''.join(f'{word} {number} '.encode().ljust(4096, b'.') for number in range(count))


def fill(top):
    """One of each kind of thing, and some history."""
    os.makedirs(f'{top}/folder/Ärger')
    for number in range(12):
        write(f'{top}/folder/file {number}', f'{number}\n'.encode() * number ** 3)
    write(f'{top}/folder/Ärger/日本', b'names are bytes')
    write(f'{top}/large', pages('large', 300) + b'the end')
    with open(f'{top}/holes', 'wb') as file:
        file.write(b'first')
        file.seek(3_000_000)
        file.write(b'last')
    for version in ('old', 'new'):
        write(f'{top}/changed', pages(version, 40))
    write(f'{top}/gone', pages('gone', 40))
    os.unlink(f'{top}/gone')
    os.rename(f'{top}/folder/file 7', f'{top}/moved')
    os.link(f'{top}/large', f'{top}/folder/the same')
    os.symlink('../large', f'{top}/folder/link')
    os.mkfifo(f'{top}/fifo', 0o640)
    os.chown(f'{top}/holes', 1001, 1002)
    os.chmod(f'{top}/holes', 0o711)
    os.setxattr(f'{top}/large', 'user.note', 'Grüße'.encode())
    os.setxattr(f'{top}/folder', 'user.note', b'v' * 2000)
    os.utime(f'{top}/moved', ns=(MOMENT_NS, MOMENT_NS))


def change(top):
    """After a snapshot or a backup, or on a machine that is partitioned."""
    write(f'{top}/changed', pages('changed again', 35))
    write(f'{top}/folder/file 3', b'appended\n', 'ab')
    os.mkdir(f'{top}/later')
    write(f'{top}/later/new', pages('later', 3))
    os.rename(f'{top}/folder/file 4', f'{top}/later/renamed')
    os.unlink(f'{top}/folder/file 5')
    os.chmod(f'{top}/folder/file 6', 0o600)


def describe(top):
    """path -> one line with all that has to be kept."""
    def fail(error):
        raise error

    found = {}
    for folder, folders, files in os.walk(top, onerror=fail):
        for name in folders + files:
            path = os.path.join(folder, name)
            state = os.lstat(path)
            words = [stat.filemode(state.st_mode), f'{state.st_uid}:{state.st_gid}']
            if stat.S_ISREG(state.st_mode):
                with open(path, 'rb') as file:
                    words += [f'links={state.st_nlink}', f'size={state.st_size}', hashlib.sha256(file.read()).hexdigest()[:16]]
            if stat.S_ISLNK(state.st_mode):
                words.append(os.readlink(path))
            elif 'user.note' in os.listxattr(path):
                words.append('note=' + hashlib.sha256(os.getxattr(path, 'user.note')).hexdigest()[:16])
            if state.st_mtime_ns == MOMENT_NS:
                words.append('dated')
            found[os.path.relpath(path, top)] = ' '.join(words)
    return found
