#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Restores PactFS backups without PactFS: unpack.py FOLDER|FILE NEW-FOLDER [KEY-FILE]

Needs the program zstd. Encrypted backups also need the Python module cryptography, and the key file or a file that
holds the passphrase and nothing else. FOLDER is that of one volume, and its newest backup is restored; to restore an
earlier one, name its file. Existing files are left alone. Exit code 0 means that the whole backup was restored.
The file of a backup that holds a snapshot restores that snapshot. To finish an interrupted restore into a new
folder, repeat the command. The manual of PactFS describes the format.
Copy backups in S3 to a local folder first, for example with rclone copy.
"""
import bisect
import contextlib
import ctypes
import errno
import functools
import hashlib
import itertools
import os
import re
import shutil
import stat
import struct
import subprocess
import sys
import time
from typing import Dict, Iterator, List, NamedTuple, Optional, Set, Tuple, Union

Fields = Dict[int, List[Union[int, bytes]]]
Span = Tuple[int, int]

SEALED, SEALED_HEAD, ZSTD, TRAILER = b'pactfs sealed backup 1\n\n', 64, b'\x28\xb5\x2f\xfd', b'\x5e\x2a\x4d\x18\x10\0\0\0'
FORMAT, UNIT, ROOT, FRAME_MAX, RESUMED_MAX = 2, 4096, 1, 17 << 20, 128
BEGIN, ITEM, NAMES, MAP, DATA, AGAIN, FRAMES, END = range(1, 9)  # the fields of a Record
ACLS = ('system.posix_acl_access', 'system.posix_acl_default')
PARTED = re.compile(r'([0-9]+)-[0-9]+-[0-9a-f]{8}-[0-9a-f]{8}\.pactfs')
OBJECT = re.compile(r'(index-)?([0-9]{15})-([0-9]+)(?:\.([0-9]+))?')  # offset, length, attempt
DIRECTORY = os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW


class Unreadable(Exception):
    """A backup, or a part of it, cannot be used."""


class NotEncrypted(Unreadable):
    """With a key, only encrypted backups count."""


def shown(path: Union[str, bytes]) -> str:
    """The name without characters that a terminal obeys."""
    return ''.join(c if c.isprintable() else ascii(c)[1:-1] for c in os.fsdecode(path))


def warn(text: str) -> None:
    print(f'unpack.py: {shown(text)}', file=sys.stderr)


# --- protobuf ---

def varint(data: bytes, at: int) -> Tuple[int, int]:
    """The number at `at`, and where it ends."""
    value = 0
    for i, byte in enumerate(data[at:at + 10]):
        value |= (byte & 127) << 7 * i
        if byte < 128:
            return value, at + i + 1
    raise Unreadable('it is damaged')


def delimited(data: bytes, at: int) -> Tuple[bytes, int]:
    length, at = varint(data, at)
    if at + length > len(data):
        raise Unreadable('it is damaged')
    return data[at:at + length], at + length


def fields(data: bytes) -> Fields:
    """A message: the numbers of its fields, each with its values."""
    out: Fields = {}
    at = 0
    while at < len(data):
        value: Union[int, bytes]
        key, at = varint(data, at)
        if key & 7 == 0:
            value, at = varint(data, at)
        elif key & 7 == 2:
            value, at = delimited(data, at)
        else:
            size = 8 if key & 7 == 1 else 4
            value, at = int.from_bytes(data[at:at + size], 'little', signed=True), at + size
        out.setdefault(key >> 3, []).append(value)
    return out


def integer(message: Fields, field: int) -> int:
    value = message.get(field, [0])[-1]
    return value if isinstance(value, int) else 0


def raw(message: Fields, field: int) -> bytes:
    value = message.get(field, [b''])[-1]
    return value if isinstance(value, bytes) else b''


def integers(message: Fields, field: int) -> Iterator[int]:
    for part in message.get(field, []):
        at = 0
        while isinstance(part, bytes) and at < len(part):
            value, at = varint(part, at)
            yield value


def messages(message: Fields, field: int) -> Iterator[Fields]:
    return (fields(part) for part in message.get(field, []) if isinstance(part, bytes))


# --- one backup ---

@functools.lru_cache(maxsize=None)
def master_key(secret: bytes, salt: bytes) -> bytes:
    return hashlib.scrypt(secret, salt=salt, n=1 << 17, r=8, p=1, maxmem=160 << 20, dklen=32)


@functools.lru_cache(maxsize=None)
def spellings(secret: bytes) -> List[bytes]:
    """A text may have had other line ends when the backup was made."""
    if re.search(rb'[\0-\x08\x0e-\x1f]', secret):
        return [secret]
    lines = re.sub(rb'\A\xef\xbb\xbf|\r', b'', secret).rstrip().split(b'\n')
    return list(dict.fromkeys([secret] + [end.join(lines) + last for end in (b'\n', b'\r\n') for last in (end, b'')]))


def decrypt(secret: bytes, head: bytes, number: int, box: bytes) -> bytes:
    """AES-256-GCM, with a key made by scrypt and HKDF."""
    try:
        from cryptography.exceptions import InvalidTag
        from cryptography.hazmat.primitives.ciphers.aead import AESGCM
        from cryptography.hazmat.primitives.hashes import SHA256
        from cryptography.hazmat.primitives.kdf.hkdf import HKDF
    except ImportError:
        sys.exit('unpack.py: encrypted backups need the Python module cryptography (Debian: python3-cryptography)')
    for spelling in spellings(secret):
        key = HKDF(SHA256(), 32, head[40:56], b'boxes').derive(master_key(spelling, head[24:40]))
        with contextlib.suppress(InvalidTag):
            return AESGCM(key).decrypt(bytes(4) + number.to_bytes(8, 'little'), box, None)
    raise Unreadable('it is damaged, or encrypted with another key')


def objects_in(path: str, prefix: Optional[str]) -> Dict[int, str]:
    """The parts, or the checkpoints, of a backup from S3 by their offsets. Of several attempts the last one counts."""
    found = (OBJECT.fullmatch(name) for name in os.listdir(path))
    ranked = sorted((int(one[2]), int(one[4] or 0), one[0]) for one in found if one and one[1] == prefix)
    return {offset: os.path.join(path, name) for offset, _, name in ranked}


@functools.lru_cache(maxsize=None)
def parts_in(path: str) -> List[Tuple[int, str]]:
    """With their offsets. Those of release 0.5 are numbered, and begin at 0, 1, 2, 4, ... 64 MiB, and then every 64 MiB."""
    numbers = sorted(int(name) for name in os.listdir(path) if re.fullmatch(r'[0-9]{8}', name))
    old = [(((part - 6) * 64 if part > 6 else 1 << part >> 1) << 20, os.path.join(path, f'{part:08}')) for part in numbers]
    return list(objects_in(path, None).items()) or old


def complete_size(path: str) -> int:
    """The size of an upload that lacks only its entry size-BYTES, or 0."""
    parts = parts_in(path)
    if not parts or not any(name.startswith('claim') for name in os.listdir(path)):
        return 0
    size = parts[-1][0] + os.path.getsize(parts[-1][1])
    return size if read_parts(path, max(size - 24, 0), size).startswith(TRAILER) else 0


def committed_size(path: str) -> int:
    """A backup from S3 is a folder of parts, and its entry size-BYTES says that all were uploaded. 0: it is unfinished."""
    commits = (re.fullmatch(r'(?:size|snapshot)-([0-9]+)(?:\.[0-9]+)?', name) for name in os.listdir(path))
    sizes = sorted(int(commit[1]) for commit in commits if commit)
    ends = {offset + os.path.getsize(part) for offset, part in parts_in(path)} if len(sizes) > 1 else set()
    return max(ends.intersection(sizes) or sizes, default=0) or complete_size(path)


def is_parted(path: str) -> bool:
    return bool(PARTED.fullmatch(os.path.basename(path))) and os.path.isdir(path)


def read_file(path: str, offset: int, length: int) -> bytes:
    with open(path, 'rb') as file:
        file.seek(offset)
        return file.read(length)


def read_parts(path: str, offset: int, stop: int) -> bytes:
    data, parts = b'', parts_in(path)
    while offset < stop and parts and parts[0][0] <= offset:
        start, part = parts[bisect.bisect_left(parts, (offset + 1, '')) - 1]
        piece = read_file(part, offset - start, stop - offset)
        if not piece:
            break
        data, offset = data + piece, offset + len(piece)
    return data


class Backup:
    """One file. Its constructor reads the record Begin, and `read_index` the records from Again on."""

    def __init__(self, path: str, secret: Optional[bytes], size: int = 0) -> None:
        """`size` is given for an interrupted upload."""
        self.path, self.secret, self.parted = path, secret, is_parted(path)
        if not self.parted and not os.path.isfile(path):
            raise Unreadable('it is no file')
        self.size = (size or committed_size(path)) if self.parted else os.path.getsize(path)
        self.head = self.read(0, SEALED_HEAD, exactly=False)
        self.sealed = self.head.startswith(SEALED)
        if not self.sealed and not self.head.startswith(ZSTD):
            raise Unreadable('it is no backup, or damaged')
        if self.sealed and secret is None:
            raise Unreadable('it is encrypted; name the key file')
        if not self.sealed and secret is not None:
            raise NotEncrypted('it is not encrypted, so anybody may have written it; to use it, name no key file')
        self.offsets = [SEALED_HEAD if self.sealed else 0]  # of the frames
        self.last_inos: List[int] = []  # of the last data in each frame; 0: it has none
        self.again: Set[int] = set()
        self.uploads: List[Backup] = []  # that it resumes, the newest first
        self.cached: Tuple[int, Optional[Dict[int, List[Fields]]]] = (-1, None)
        nothing: Tuple[int, Fields] = (0, {})
        kind, begin = next(self.records(self.offsets[0], 0), nothing)
        if kind != BEGIN or not 1 <= integer(begin, 1) <= FORMAT:
            raise Unreadable('it is no backup of a format that this script knows')
        self.id, self.after, self.volume = raw(begin, 2), raw(begin, 3), raw(begin, 4)
        self.made, self.number = integer(begin, 6), integer(begin, 8)
        self.resumes, self.of_snapshot = fields(raw(begin, 12)), bool(integer(begin, 14))

    def read(self, offset: int, length: int, exactly: bool = True) -> bytes:
        try:
            most = min(length, FRAME_MAX)
            data = read_parts(self.path, offset, min(offset + most, self.size)) if self.parted else read_file(self.path, offset, most)
        except (OSError, ValueError, OverflowError) as error:
            raise Unreadable(f'it cannot be read: {shown(str(error))}') from None
        if exactly and len(data) != length:
            raise Unreadable('it is damaged, or truncated')
        return data

    def frame_end(self, offset: int) -> int:
        """Follows the block headers of a zstd frame (RFC 8878)."""
        if self.sealed:
            return offset + 4 + int.from_bytes(self.read(offset, 4), 'little')
        flags = self.read(offset + 4, 1)[0]
        single = flags >> 5 & 1
        at = offset + 5 + (1 - single) + (0, 1, 2, 4)[flags & 3] + (single, 2, 4, 8)[flags >> 6]
        while at - offset < FRAME_MAX:
            block = int.from_bytes(self.read(at, 3), 'little')
            at += 3 + (1 if block >> 1 & 3 == 1 else block >> 3)
            if block & 1 or not block:
                break
        return at + (flags & 4)

    def records(self, offset: int, number: int) -> Iterator[Tuple[int, Fields]]:
        """The records of one frame, after its checksum was verified."""
        frame = self.read(offset, self.frame_end(offset) - offset)
        if self.secret is not None:
            frame = decrypt(self.secret, self.head, number, frame[4:])
        zstd = subprocess.run(['zstd', '-dcq'], input=frame, capture_output=True, check=False)
        if zstd.returncode != 0 or not frame.startswith(ZSTD):
            raise Unreadable('it is damaged')
        at = 0
        while at < len(zstd.stdout):
            data, at = delimited(zstd.stdout, at)
            record = fields(data)
            yield from ((kind, fields(raw(record, kind))) for kind in record if kind <= END)

    def read_index(self) -> None:
        trailer = self.read(max(self.size - 24, 0), 24)
        if not trailer.startswith(TRAILER):
            raise Unreadable('it is truncated, or its end is damaged')
        offset, number = struct.unpack('<QQ', trailer[8:])
        lengths: List[int] = []
        steps: List[int] = []
        kind = AGAIN
        while kind != END:
            for kind, message in self.records(offset, number):
                if kind < AGAIN:
                    raise Unreadable('its end is damaged')
                if kind == AGAIN:
                    self.again.update(integers(message, 1))
                elif kind == FRAMES:
                    lengths.extend(integers(message, 1))
                    steps.extend(integers(message, 2))
            offset, number = self.frame_end(offset), number + 1
        self.offsets = list(itertools.accumulate(self.offsets[:1] + lengths))
        self.last_inos = list(itertools.accumulate(steps))

    def resumed(self) -> Optional['Backup']:
        """The interrupted upload that has some of its data. A checkpoint has that upload's index."""
        wanted, size, folder = raw(self.resumes, 1), integer(self.resumes, 2), os.path.dirname(self.path) or '.'
        if not size:
            return None
        tag = f'-{int.from_bytes(wanted[:4], "little") | 1:08x}-'
        for path in (os.path.join(folder, name) for name in os.listdir(folder) if tag in name):
            if is_parted(path) and size in objects_in(path, 'index-'):
                upload, checkpoint = Backup(path, self.secret, size), Backup(objects_in(path, 'index-')[size], self.secret)
                checkpoint.read_index()
                upload.offsets, upload.last_inos = checkpoint.offsets, checkpoint.last_inos
                if upload.id == checkpoint.id == wanted and upload.offsets[-1] == size:
                    return upload
        raise Unreadable('it resumes an interrupted upload, which is missing or damaged')

    def read_resumed(self) -> None:
        self.uploads = []
        upload = self.resumed()
        while upload:
            if len(self.uploads) == RESUMED_MAX:
                raise Unreadable('it is damaged')
            self.uploads.append(upload)
            upload = upload.resumed()

    def metadata(self) -> Iterator[Tuple[int, Fields]]:
        for number in range(bisect.bisect_left(self.last_inos, 1)):
            yield from self.records(self.offsets[number], number)

    def data_frame(self, number: int) -> Optional[Dict[int, List[Fields]]]:
        """Its Data records by inode; None: it is damaged."""
        if self.cached[0] != number:
            found: Dict[int, List[Fields]] = {}
            self.cached = (number, found)
            try:
                for kind, message in self.records(self.offsets[number], number):
                    if kind == DATA:
                        found.setdefault(integer(message, 1), []).append(message)
            except Unreadable:
                self.cached = (number, None)
        return self.cached[1]

    def data(self, ino: int) -> Iterator[Optional[Fields]]:
        """The file's Data records, and None for each damaged frame that may have held some."""
        for number in range(bisect.bisect_left(self.last_inos, ino), len(self.last_inos)):
            frame = self.data_frame(number)
            if frame is None:
                yield None
            else:
                yield from frame.get(ino, [])
            if self.last_inos[number] > ino:
                break


# --- choosing backups ---

def backups_in(folder: str) -> List[str]:
    paths = (os.path.join(folder, name) for name in os.listdir(folder) if name.endswith('.pactfs'))
    return sorted(path for path in paths if not is_parted(path) or committed_size(path))


def volume_folder(path: str) -> str:
    """A target with a single volume stands for that volume's folder."""
    if backups_in(path):
        return path
    inner = [one.path for one in os.scandir(path) if one.is_dir() and os.access(one, os.R_OK) and backups_in(one.path)]
    if len(inner) > 1:
        sys.exit(f'unpack.py: {shown(path)} has backups of several volumes; name the folder of one')
    return inner[0] if inner else path


def may_be_newer(path: str, backup: Backup) -> bool:
    """Judges an unreadable file by its name, NUMBER-TIME.pactfs, or else by the time of its last change."""
    parted = PARTED.fullmatch(os.path.basename(path))
    if parted:
        return int(parted[1]) >= backup.number
    named = re.fullmatch(r'(\d+)-(\d{4}-\d\d-\d\dT\d{6}Z)\.pactfs', os.path.basename(path))
    if not named:
        return os.lstat(path).st_mtime_ns >= backup.made
    return (int(named[1]), named[2]) >= (backup.number, time.strftime('%Y-%m-%dT%H%M%SZ', time.gmtime(backup.made // 10**9)))


def chain_of(backup: Backup, known: Dict[bytes, Backup]) -> List[Backup]:
    """The backup and those that it is based on, the newest first."""
    chain, others = [backup], dict(known)
    while chain[-1].after:
        if chain[-1].after not in others:
            raise Unreadable(f'{shown(chain[-1].path)} needs an earlier backup, which is missing or damaged')
        chain.append(others.pop(chain[-1].after))
    return chain


def choose(path: str, secret: Optional[bytes]) -> Tuple[List[Backup], Dict[bytes, Backup], List[str]]:
    """The backups to try, the newest first; all readable ones by their IDs; and the unreadable files that may be newer."""
    path = path.rstrip('/') or path
    named = None if os.path.isdir(path) and not is_parted(path) else Backup(path, secret)
    if named and not named.after:
        return [named], {}, []
    folder = os.path.dirname(path) or '.' if named else volume_folder(path)
    known: Dict[bytes, Backup] = {}
    unreadable = []
    for file in backups_in(folder):
        try:
            backup = Backup(file, secret)
            known[backup.id] = backup
        except Unreadable as error:
            warn(f'{shown(file)}: {error}')
            if not isinstance(error, NotEncrypted):
                unreadable.append(file)
    if not named and len({backup.volume for backup in known.values()}) != 1:
        raise Unreadable('it has backups of several volumes; name one file' if known else 'it has no backup that can be read')
    if named:
        return [named], known, []
    candidates = sorted((one for one in known.values() if not one.of_snapshot), key=lambda one: (one.number, one.made), reverse=True)
    if not candidates:
        raise Unreadable('its first backup was interrupted, and has saved only snapshots; name the file of one')
    return candidates, known, [file for file in unreadable if may_be_newer(file, candidates[0])]


# --- the tree ---

class Inode:
    """What the newest backup that has the inode says of it."""

    def __init__(self, item: Fields, age: int, torn: bool) -> None:
        self.item, self.age = item, age
        self.torn = torn  # the backup could not read all of it
        self.ino, self.mode, self.size = integer(item, 1), integer(item, 2), integer(item, 6)
        self.names: List[Tuple[bytes, int]] = []
        self.runs: List[int] = []

    def spans(self) -> List[Span]:
        """Where the file holds data."""
        ends = [min(end * UNIT, self.size) for end in itertools.accumulate(self.runs)]
        spans = zip(ends[0::2], ends[1::2]) if integer(self.item, 15) else [(0, self.size)]
        return [(start, stop) for start, stop in spans if start < stop]


def read_inodes(chain: List[Backup]) -> Dict[int, Inode]:
    inodes: Dict[int, Inode] = {}
    for age, backup in enumerate(chain):
        try:
            backup.read_index()
            backup.read_resumed()
            latest = None
            for kind, message in backup.metadata():
                ino = integer(message, 1)
                if kind == ITEM:
                    latest = None if ino in inodes else inodes.setdefault(ino, Inode(message, age, ino in backup.again))
                elif kind == NAMES and latest:
                    latest.names.extend((raw(name, 1), integer(name, 2)) for name in messages(message, 2))
                elif kind == MAP and latest:
                    latest.runs.extend(integers(message, 2))
        except Unreadable as error:
            raise Unreadable(f'{shown(backup.path)}: {error}') from None
    if ROOT not in inodes:
        raise Unreadable('the backup has no root directory')
    return inodes


def read_newest(candidates: List[Backup], known: Dict[bytes, Backup]) -> Tuple[List[Backup], Dict[int, Inode]]:
    """The chain and the inodes of the first backup whose metadata can be read."""
    for backup in candidates[:-1]:
        try:
            chain = chain_of(backup, known)
            return chain, read_inodes(chain)
        except Unreadable as error:
            warn(str(error))
    chain = chain_of(candidates[-1], known)
    return chain, read_inodes(chain)


def take_spans(missing: List[Span], start: int, stop: int) -> List[Span]:
    """Removes the range from the sorted spans, and returns the parts of it that were among them."""
    first = bisect.bisect_left(missing, (start, start))
    if first and missing[first - 1][1] > start:
        first -= 1
    last = bisect.bisect_left(missing, (stop, stop))
    touched = missing[first:last]
    if touched:
        missing[first:last] = [(a, b) for a, b in ((touched[0][0], start), (stop, touched[-1][1])) if a < b]
    return [(max(a, start), min(b, stop)) for a, b in touched]


class Place(NamedTuple):
    """A name in the new tree."""
    above: Optional['Place']  # None: the root
    name: bytes
    inode: Inode

    def components(self) -> List[bytes]:
        names, place = [], self
        while place.above:
            names.append(place.name)
            place = place.above
        return names[::-1]

    def salvage_name(self) -> bytes:
        """For what is left of a damaged file: a name that no other file of the backup needs."""
        taken = {name for name, _ in self.above.inode.names} if self.above else set()
        name, number = self.name[:247] + b'.damaged', 2
        while name in taken:
            name, number = self.name[:236] + b'.damaged.%d' % number, number + 1
        return name


def has_exited(pid: int) -> bool:
    """A zombie has too."""
    try:
        with open(f'/proc/{pid}/stat', 'rb') as file:
            return file.read().rpartition(b') ')[2].startswith(b'Z')
    except OSError:
        return not os.path.exists(f'/proc/{pid}')


class Unpacker:
    """Works relative to open directories, so that it follows no symbolic link and paths can have any length."""

    def __init__(self, chain: List[Backup], inodes: Dict[int, Inode], folder: str) -> None:
        self.chain, self.inodes = chain, inodes
        os.makedirs(folder, 0o700, exist_ok=True)
        self.top = os.open(folder, DIRECTORY & ~os.O_NOFOLLOW)
        self.opened: Tuple[Optional[Place], int] = (None, os.dup(self.top))
        self.draft = b'.pactfs-restore-%d' % os.getpid()
        self.troubles = self.not_chowned = self.attributes_lost = 0
        # A restore into an empty folder leaves a marker there until its end, so that the next run may complete it.
        self.marker = f'.pactfs-restore-unfinished-{chain[0].id.hex()[:16]}'
        self.resumes = self.marker in os.listdir(self.top)
        self.marked = self.resumes or set(os.listdir(self.top)) <= {'lost+found'}
        if self.marked and not self.resumes:
            os.close(os.open(self.marker, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600, dir_fd=self.top))

    def trouble(self, place: Place, what: Optional[str]) -> None:
        self.troubles += 1
        warn(f'{shown(b"/".join(place.components()) or b".")}: {what}')

    def directory(self, place: Optional[Place]) -> int:
        """Its descriptor, valid until the next call."""
        if place is not self.opened[0]:
            fd = os.dup(self.top)
            for name in place.components() if place else []:
                try:
                    inner = os.open(name, DIRECTORY, dir_fd=fd)
                finally:
                    os.close(fd)
                fd = inner
            os.close(self.opened[1])
            self.opened = (place, fd)
        return self.opened[1]

    def set_attributes(self, inode: Inode, path: str, of_users: bool) -> None:
        for attribute in messages(inode.item, 14):
            try:
                if raw(attribute, 1).startswith(b'user.') == of_users:
                    os.setxattr(path, raw(attribute, 1), raw(attribute, 2))
            except OSError as error:
                if error.errno not in (errno.EPERM, errno.EACCES, errno.ENOTSUP):
                    raise
                self.attributes_lost += 1

    def set_metadata(self, inode: Inode, fd: int) -> None:
        """User attributes need the permission to write, and a change of owner clears set-ID bits and capabilities."""
        path, mode = f'/proc/self/fd/{fd}', inode.mode & 0o7777
        self.set_attributes(inode, path, True)
        try:
            os.chown(path, integer(inode.item, 3), integer(inode.item, 4))
        except OSError as error:
            if error.errno in (errno.ENOSPC, errno.EDQUOT, errno.EIO):
                raise
            self.not_chowned += 1
            mode &= 0o7777 if stat.S_ISDIR(inode.mode) else 0o1777  # or others could run programs as this user
        if not stat.S_ISLNK(inode.mode):
            for inherited in ACLS:
                with contextlib.suppress(OSError):
                    os.removexattr(path, inherited)
            os.chmod(path, mode)
        self.set_attributes(inode, path, False)
        os.utime(path, ns=(integer(inode.item, 8), integer(inode.item, 9)))

    def write_data(self, inode: Inode, fd: int) -> bool:
        """Of each byte the newest backup counts. False: some of the data is missing or damaged."""
        missing, sound = inode.spans(), not inode.torn
        os.ftruncate(fd, inode.size)
        for backup in (one for link in self.chain[inode.age:] for one in (link, *link.uploads)):
            damaged = False
            for record in backup.data(inode.ino) if missing else []:
                damaged |= record is None
                offset, data = (integer(record, 2), raw(record, 3)) if record else (0, b'')
                for start, stop in take_spans(missing, offset, -(-(offset + len(data)) // UNIT) * UNIT):
                    part = data[start - offset:stop - offset]
                    while part:
                        written = os.pwrite(fd, part, start)
                        start, part = start + written, part[written:]
            sound = sound and not (damaged and missing)  # what older backups have of it may be outdated
        return sound and not missing

    def remove_earlier(self, place: Place) -> None:
        """A file of the earlier run is written anew, because a crash may have lost its data."""
        inode, parent = place.inode, self.directory(place.above)
        with contextlib.suppress(FileNotFoundError):
            found, mtime = os.lstat(place.name, dir_fd=parent), integer(inode.item, 9)
            if (stat.S_IFMT(found.st_mode) == stat.S_IFMT(inode.mode) and found.st_mtime_ns in (mtime, mtime - mtime % 10**9)
                    and (found.st_size == inode.size or not stat.S_ISREG(inode.mode))):
                os.unlink(place.name, dir_fd=parent)

    def remove_drafts(self, place: Place) -> None:
        """Of a process that was killed."""
        for name in os.listdir(self.directory(place)):
            draft = re.fullmatch(r'\.pactfs-restore-([0-9]+)', name)
            if draft and (int(draft[1]) == os.getpid() or has_exited(int(draft[1]))):
                os.unlink(name, dir_fd=self.directory(place))

    def make_file(self, place: Place) -> bool:
        """A file gets its name when it is complete; a damaged one is called NAME.damaged."""
        inode, parent, name = place.inode, self.directory(place.above), place.name
        if os.access(name, os.F_OK, dir_fd=parent, follow_symlinks=False):
            raise FileExistsError(errno.EEXIST, 'it is there already, and was left alone')
        if stat.S_ISREG(inode.mode):
            fd = os.open(self.draft, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600, dir_fd=parent)
        else:
            if stat.S_ISLNK(inode.mode):
                os.symlink(raw(inode.item, 13), self.draft, dir_fd=parent)
            else:
                os.mknod(self.draft, stat.S_IFMT(inode.mode) | 0o600, integer(inode.item, 7), dir_fd=parent)
            fd = os.open(self.draft, os.O_PATH | os.O_NOFOLLOW, dir_fd=parent)
        try:
            complete = self.write_data(inode, fd) if stat.S_ISREG(inode.mode) else not inode.torn
            if complete:
                self.set_metadata(inode, fd)
            else:
                self.trouble(place, 'the backup does not have all of its data, or it is damaged there')
                name = place.salvage_name()
            if complete or (os.fstat(fd).st_blocks and not os.access(name, os.F_OK, dir_fd=parent, follow_symlinks=False)):
                os.rename(self.draft, name, src_dir_fd=parent, dst_dir_fd=parent)
        finally:
            with contextlib.suppress(FileNotFoundError):
                os.unlink(self.draft, dir_fd=parent)
            os.close(fd)
        return complete

    def make_link(self, first: Place, place: Place) -> None:
        source = os.dup(self.directory(first.above))
        try:
            os.link(first.name, place.name, src_dir_fd=source, dst_dir_fd=self.directory(place.above), follow_symlinks=False)
        finally:
            os.close(source)

    @contextlib.contextmanager
    def reporting(self, place: Place) -> Iterator[None]:
        """An error concerns one name, unless the disk is full."""
        try:
            yield
        except OSError as error:
            self.trouble(place, error.strerror)
            if error.errno in (errno.ENOSPC, errno.EDQUOT):
                raise

    def make_directories(self) -> Tuple[List[Place], List[Place]]:
        """Returns the directories that were new or empty, each after its parent, and the names of all other inodes."""
        queue, seen = [Place(None, b'', self.inodes[ROOT])], {ROOT}
        fresh, files = [], []
        for place in queue:
            with self.reporting(place):
                if place.above:
                    with contextlib.suppress(FileExistsError):
                        os.mkdir(place.name, 0o700, dir_fd=self.directory(place.above))
                if self.resumes:
                    self.remove_drafts(place)
                if self.marked or set(os.listdir(self.directory(place))) <= {'lost+found'}:
                    fresh.append(place)
                if place.inode.torn:
                    self.trouble(place, 'the backup does not have all that was in it')
                for name, ino in place.inode.names:
                    if ino not in self.inodes or ino in seen or name in (b'', b'.', b'..') or b'/' in name or 0 in name:
                        self.trouble(place, f'the backup is damaged: it lacks {shown(name)}')
                    elif stat.S_ISDIR(self.inodes[ino].mode):
                        seen.add(ino)
                        queue.append(Place(place, name, self.inodes[ino]))
                    else:
                        files.append(Place(place, name, self.inodes[ino]))
        return fresh, files

    def sync(self) -> None:
        """Reports what could not be written back."""
        if ctypes.CDLL(None, use_errno=True).syncfs(self.top) != 0:
            raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))

    def run(self) -> None:
        fresh, files = self.make_directories()
        first: Dict[int, Place] = {}
        for place in sorted(files, key=lambda place: place.inode.ino):  # the order of the data
            with self.reporting(place):
                if self.resumes:
                    self.remove_earlier(place)
                if place.inode.ino in first:
                    self.make_link(first[place.inode.ino], place)
                elif self.make_file(place):
                    first[place.inode.ino] = place
        if self.marked:
            self.sync()
            os.unlink(self.marker, dir_fd=self.top)
        for place in reversed(fresh):
            with self.reporting(place):
                self.set_metadata(place.inode, self.directory(place))
        self.sync()


def unpack(source: str, folder: str, key_file: Optional[str] = None) -> int:
    secret = None
    if key_file:
        with open(key_file, 'rb') as file:
            secret = file.read()
    candidates, known, newer = choose(source, secret)
    chain, inodes = read_newest(candidates, known)
    if chain[0] is not candidates[0]:
        newer.append(candidates[0].path)
    unpacker = Unpacker(chain, inodes, folder)
    unpacker.run()
    if unpacker.not_chowned:
        warn(f'{unpacker.not_chowned} files and directories belonged to others and are yours now; root can restore owners')
    if unpacker.attributes_lost:
        warn(f'{unpacker.attributes_lost} extended attributes could not be set: the file system has none, or only root may')
    if unpacker.troubles:
        warn(f'{unpacker.troubles} files or directories were not restored, or not completely')
    if newer:
        warn(f'{shown(chain[0].path)} was restored, but {shown(newer[-1])} cannot be read and may be newer')
    return 4 if newer else 1 if unpacker.troubles or unpacker.not_chowned or unpacker.attributes_lost else 0


def main(words: List[str]) -> int:
    if len(words) not in (2, 3):
        sys.exit(__doc__)
    if not shutil.which('zstd'):
        sys.exit('unpack.py: the program zstd is missing; install it')
    try:
        return unpack(*words)
    except Unreadable as error:
        warn(f'{shown(words[0])} cannot be restored: {error}')
    except OSError as error:
        warn(f'the restore is incomplete: {shown(str(error))}')
    return 1


if __name__ == '__main__':
    sys.exit(main(sys.argv[1:]))
