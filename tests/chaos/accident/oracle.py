# SPDX-License-Identifier: MIT
"""Judges a round of accidents. It knows no format of PactFS: it searches the raw bytes of the disks.

  1. A synced file stays readable, unless an accident destroyed the last copy of its name or of one of its blocks. What PactFS erased
     is no excuse. The same holds for each snapshot.
  2. No read returns other bytes than were written.
  3. A volume is not called healthy when it has lacked a replica, or had an unreadable file, for longer than GRACE_S.
"""
import contextlib
import os
import re

BLOCK = 4096
GRACE_S = 30  # for evidence to become stale, on a loaded machine
TAG = re.compile(rb'synced-(?:file|block)-\d{6}')


class Finding(Exception):
    """A promise is broken."""


def extents(path):
    """The allocated parts of a file, which may vanish meanwhile."""
    with contextlib.suppress(OSError), open(path, 'rb', buffering=0) as file:
        end = 0
        while True:  # until ENXIO
            start = file.seek(end, os.SEEK_DATA)
            end = file.seek(start, os.SEEK_HOLE)
            yield os.pread(file.fileno(), end - start, start)


def raw_bytes(folder):
    """Of all files that could hold a volume's data."""
    for where, folders, names in os.walk(folder):
        folders[:] = [name for name in folders if name not in ('registry', 'mounts')]
        for name in names:
            if name not in ('log', 'log.1'):
                yield from extents(os.path.join(where, name))


class Oracle:
    def __init__(self, rng, read_disks):
        """read_disks() yields the bytes of all surviving disks and objects."""
        self.rng, self.read_disks = rng, read_disks
        self.pieces = {}  # tag -> a file's name, or the block that begins with the tag
        self.files = {}   # name -> contents
        self.snapshots = {}  # name -> the contents of its one file
        self.destroyed = set()
        self.defects = {}  # description -> since when

    def new_piece(self, kind, size):
        tag = b'synced-%s-%06d' % (kind, len(self.pieces))
        self.pieces[tag] = tag + self.rng.randbytes(max(size - len(tag), 0))
        return self.pieces[tag]

    def new_file(self, blocks):
        """Returns the name and the contents, which the caller writes and syncs."""
        name = self.new_piece(b'file', 0).decode()
        self.files[name] = b''.join(self.new_piece(b'block', BLOCK) for _ in range(blocks))
        return name, self.files[name]

    def new_snapshot(self, blocks):
        """Returns its name, and the contents that no other state of the volume has."""
        name, data = self.new_file(blocks)
        self.snapshots[name] = self.files.pop(name)
        return name, data

    def on_disks(self):
        return {tag[0] for raw in self.read_disks() for tag in TAG.finditer(raw) if raw.startswith(self.pieces.get(tag[0], b'?'), tag.start())}

    @contextlib.contextmanager
    def destroying(self):
        """The block is the accident's own destruction."""
        before = self.on_disks()
        yield
        gone = before - self.on_disks()
        self.destroyed |= {name for name, data in (self.files | self.snapshots).items()
                           if gone.intersection([name.encode(), *TAG.findall(data)])}

    def judge_read(self, name, outcome):
        """`outcome` is the contents, or an exception."""
        if isinstance(outcome, bytes):
            if outcome != (data := (self.files | self.snapshots)[name]):
                raise Finding(f'wrong contents: {name} has {len(outcome)} other bytes than its {len(data)}')
        elif name not in self.destroyed:
            raise Finding(f'lost: no accident destroyed {"the snapshot " * (name in self.snapshots)}{name}: {outcome}')

    def note_defects(self, defects, now):
        """These are all that the volume has now."""
        self.defects = {defect: self.defects.get(defect, now) for defect in defects}

    def judge_healthy(self, who, asked):
        """A question at the time `asked` was answered with "healthy"."""
        for defect, since in self.defects.items():
            if asked - since > GRACE_S:
                raise Finding(f'falsely healthy: says {who}, although for {asked - since:.0f} s {defect}')
