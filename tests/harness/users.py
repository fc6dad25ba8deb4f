# SPDX-License-Identifier: MIT
"""Runs commands as ordinary users, in a test that root has started."""
import os
import shutil

from . import supervisor
from .processes import PACTFS, run


def prepare(top):
    """Opens `top` and /dev/fuse to all users, as on a desktop; the latter only in the test's own mount namespace. Returns a folder with a
    copy of pactfs, because the build may lie in root's home."""
    assert supervisor.isolated, "the machine's own /dev/fuse must not change"
    os.chmod(top, 0o755)
    folder = os.path.join(top, 'bin')
    os.mkdir(folder)
    run('mount', '-t', 'tmpfs', '-o', 'mode=755', 'none', folder)
    shutil.copy(PACTFS, f'{folder}/pactfs')
    os.chmod(f'{folder}/pactfs', 0o755)
    run('mknod', '-m', '666', f'{folder}/fuse', 'c', '10', '229')
    run('mount', '--bind', f'{folder}/fuse', '/dev/fuse')
    return folder


def home_of(uid, path):
    os.makedirs(path, exist_ok=True)
    os.chown(path, uid, uid)
    return path


def become(uid, groups=()):
    """The beginning of a command line."""
    return ['setpriv', f'--reuid={uid}', f'--regid={uid}', '--groups=' + ','.join(map(str, groups)) if groups else '--clear-groups']


def environment(programs, home):
    """That of a new login, with the variables by which the supervisor hears of crashes."""
    kept = {key: value for key, value in os.environ.items() if key == 'PACTFS_CRASH_DIR' or not key.startswith(('PACTFS_', 'XDG_', 'MAKE'))}
    return {**kept, 'HOME': home, 'PACTFS_CELLS': os.path.join(home, 'cells'), 'PACTFS_WAYS': 'kept', 'PATH': programs + os.pathsep + os.environ['PATH']}
