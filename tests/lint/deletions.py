#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""deletions.py TOP: a node deletes stored data only through src/node/quarantine.h.

Every other deletion in src/core, src/io and src/node is counted here, with the reason why it cannot lose the newest or only copy.
"""
import glob
import re
import sys

DELETION = re.compile(r'(?:\b(?:unlink|unlinkat|home_remove_tree|uv_fs_unlink)|[ (]remove|->(?:file|index)_remove)\(|\bBUCKET_DELETE\b')
COMMENT = re.compile(r'/\*.*?\*/', re.S)
ALLOWED = {
    'the module itself, and the calls that it and the core are built on': {
        'io/s3/client.c': 1, 'io/uv/files.c': 1, 'node/quarantine.c': 1},
    'space that committed changes have freed; unknown chunks and objects go into quarantine': {
        'core/chunk/cold/objects.c': 2, 'core/chunk/copy_file.c': 1, 'core/store/cleaner.c': 1},
    'an index, or a segment without live records': {
        'core/store/recovery.c': 3, 'core/store/spare.c': 2, 'io/lmdb/index_lmdb.c': 2},
    'the objects of a purged volume': {
        'core/cell/s3_purge.c': 1},
    "a client's cache or hoard": {
        'io/cache/disk.c': 2, 'io/cache/draft.c': 1, 'node/mount/copy_home.c': 5},
    'a journal without changes, or one that has failed while its process still has them; its key; a torn first change': {
        'node/mount/unsent_file.c': 4},
    'the log of an open file whose changes are published, refused, or held by the process or its disk cache': {
        'node/mount/edition_files.c': 1},
    'a replayed call, which the mount answers without executing it': {
        'io/fuse/replay/process.c': 1},
    'the lease of a job that has ended': {
        'io/os/job_lease.c': 2},
    'a home or file whose creation did not finish': {
        'io/nofollow.c': 1, 'io/whole_file.c': 1, 'node/cell/machines/join.c': 2, 'node/cell/machines/setup.c': 7,
        'node/client/home_keys.c': 2, 'node/client/seen_file.c': 1, 'node/home.c': 6},
    'sockets, markers, hints and temporary certificates': {
        'node/cell/volumes/scrub.c': 1,
        'io/control/control.c': 2, 'node/cell/machines/clones.c': 1, 'node/cell/machines/former.c': 1, 'node/cell/migration/link.c': 1,
        'node/cell/migration/source.c': 1, 'node/cell/s3/define.c': 2, 'node/discovery/homes.c': 4, 'node/discovery/pointer.c': 1,
        'node/discovery/ring_file.c': 1, 'node/mount/entry.c': 4, 'node/worker_notes.c': 1,
        'node/mount/unsaved.c': 1},
}


def main(top):
    allowed = {path: count for files in ALLOWED.values() for path, count in files.items()}
    found = {}
    for folder in ('core', 'io', 'node'):
        for path in glob.glob(f'{folder}/**/*.c', root_dir=f'{top}/src', recursive=True):
            with open(f'{top}/src/{path}', encoding='utf-8') as file:
                found[path] = len(DELETION.findall(COMMENT.sub('', file.read())))
    wrong = [path for path in sorted({*found, *allowed}) if found.get(path, 0) != allowed.get(path, 0)]
    for path in wrong:
        print(f'src/{path}: {found.get(path, 0)} deletions, and tests/lint/deletions.py lists {allowed.get(path, 0)}. '
              'Use node/quarantine.h, or give the reason there.')
    return 1 if wrong else 0


if __name__ == '__main__':
    sys.exit(main(sys.argv[1]))
