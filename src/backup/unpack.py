#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Files out of PactFS backups without PactFS: unpack.py FOLDER-OF-A-VOLUME|FILE NEW-FOLDER [KEY-FILE]

Needs the program zstd; for sealed backups also the Python module cryptography, and the key file, or a file that
holds the passphrase and nothing else. The newest backup counts: to get an earlier one, name its file. What the bytes
mean is in docs/backup.md of PactFS.
"""
import hashlib
import io
import os
import stat
import subprocess
import sys
import tempfile
from typing import IO, Dict, Iterator, List, Tuple, Union

Fields = Dict[int, List[Union[int, bytes]]]
SEALED, UNIT, ROOT = b'pactfs sealed backup 1\n\n', 4096, 1


def number(file: IO[bytes]) -> int:
    """A varint; -1 at the end."""
    value = shift = 0
    while True:
        byte = file.read(1)
        if not byte:
            return -1
        value |= (byte[0] & 127) << shift
        shift += 7
        if byte[0] < 128:
            return value


def fields(data: bytes) -> Fields:
    """A protobuf message: numbers of fields, each with its values."""
    out: Fields = {}
    at = 0

    def varint() -> int:
        nonlocal at
        value = shift = 0
        while True:
            byte = data[at]
            at += 1
            value |= (byte & 127) << shift
            shift += 7
            if byte < 128:
                return value
    while at < len(data):
        key = varint()
        if key & 7 == 0:
            value: Union[int, bytes] = varint()
        elif key & 7 == 1:
            value = int.from_bytes(data[at:at + 8], 'little', signed=True)
            at += 8
        else:
            length = varint()
            value = data[at:at + length]
            at += length
        out.setdefault(key >> 3, []).append(value)
    return out


def numbers(packed: List[Union[int, bytes]]) -> List[int]:
    out = []
    for part in packed:
        file = io.BytesIO(part if isinstance(part, bytes) else b'')
        while (one := number(file)) >= 0:
            out.append(one)
    return out


def whole(message: Fields, field: int) -> int:
    value = message.get(field, [0])[-1]
    return value if isinstance(value, int) else 0


def raw(message: Fields, field: int) -> bytes:
    value = message.get(field, [b''])[-1]
    return value if isinstance(value, bytes) else b''


def unseal(path: str, key_file: str, out: IO[bytes]) -> None:
    """Boxes of AES-256-GCM, each behind its length; the key by scrypt and HKDF."""
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM
    from cryptography.hazmat.primitives.hashes import SHA256
    from cryptography.hazmat.primitives.kdf.hkdf import HKDF
    with open(key_file, 'rb') as file:
        secret = file.read()
    with open(path, 'rb') as file:
        head = file.read(64)
        master = hashlib.scrypt(secret, salt=head[24:40], n=1 << 17, r=8, p=1, maxmem=160 << 20, dklen=32)
        box = AESGCM(HKDF(SHA256(), 32, head[40:56], b'boxes').derive(master))
        count = 0
        while (length := int.from_bytes(file.read(4), 'little')) < 0x184d2a5e:
            out.write(box.decrypt(bytes(4) + count.to_bytes(8, 'little'), file.read(length), None))
            count += 1


def records(path: str, key_file: str) -> Iterator[Tuple[int, Fields]]:
    """(which field of Record, its message)"""
    with open(path, 'rb') as file, tempfile.TemporaryFile() as plain:
        source: IO[bytes] = file
        if file.read(len(SEALED)) == SEALED:
            unseal(path, key_file, plain)
            plain.flush()
            source = plain
        elif key_file:
            sys.exit(f'{path} is not sealed, so anybody may have written it; to use it all the same, name no key file')
        os.lseek(source.fileno(), 0, os.SEEK_SET)  # zstd reads on from there
        with subprocess.Popen(['zstd', '-dcq'], stdin=source, stdout=subprocess.PIPE) as zstd:
            assert zstd.stdout
            while (length := number(zstd.stdout)) >= 0:
                for kind, values in fields(zstd.stdout.read(length)).items():
                    yield kind, fields(values[0] if isinstance(values[0], bytes) else b'')
            if zstd.wait() != 0:
                sys.exit(f'{path} is damaged')


def begin(path: str, key_file: str) -> Fields:
    for _, message in records(path, key_file):
        return message
    sys.exit(f'{path} is no backup')


def chain(path: str, key_file: str) -> List[str]:
    """The backup and those that it goes on from, the newest first."""
    folder = path if os.path.isdir(path) else os.path.dirname(path) or '.'
    files = [os.path.join(folder, name) for name in os.listdir(folder) if name.endswith('.pactfs')]
    known = {raw(message, 2): (file, message) for file in files for message in [begin(file, key_file)]}
    if not known:
        sys.exit(f'there is no backup in {folder}')
    newest = raw(begin(path, key_file), 2) if os.path.isfile(path) else max(known, key=lambda k: (whole(known[k][1], 8), whole(known[k][1], 6)))
    out = []
    while newest:
        if newest not in known:
            sys.exit(f'{out[-1]} goes on from a backup that is not there')
        out.append(known[newest][0])
        newest = raw(known[newest][1], 3)
    return out


class Tree:
    def __init__(self) -> None:
        self.items: Dict[int, Fields] = {}
        self.ages: Dict[int, int] = {}
        self.names: Dict[int, List[Tuple[bytes, int]]] = {}
        self.runs: Dict[int, List[int]] = {}
        self.paths: Dict[int, bytes] = {}

    def read(self, path: str, key_file: str, age: int) -> None:
        for kind, message in records(path, key_file):
            ino = whole(message, 1)
            if kind == 2 and ino not in self.items:
                self.items[ino], self.ages[ino] = message, age
            elif kind == 3 and self.ages[ino] == age:
                names = [fields(name) for name in message.get(2, []) if isinstance(name, bytes)]
                self.names.setdefault(ino, []).extend((raw(name, 1), whole(name, 2)) for name in names)
            elif kind == 4 and self.ages[ino] == age:
                self.runs.setdefault(ino, []).extend(numbers(message.get(2, [])))
            elif kind >= 5:
                return

    def make(self, ino: int, path: bytes) -> None:
        """The inode, and all below it, without data."""
        item = self.items[ino]
        mode = whole(item, 2)
        if ino in self.paths:
            os.link(self.paths[ino], path, follow_symlinks=False)
            return
        self.paths[ino] = path
        if stat.S_ISDIR(mode):
            os.makedirs(path, 0o700, exist_ok=ino == ROOT)
            for name, inner in self.names.get(ino, []):
                if name in (b'', b'.', b'..') or b'/' in name:
                    sys.exit('the backup is damaged: it has names that no file can have')
                self.make(inner, path + b'/' + name)
        elif stat.S_ISLNK(mode):
            os.symlink(raw(item, 13), path)
        elif stat.S_ISREG(mode):
            with open(path, 'xb') as file:
                file.truncate(whole(item, 6))
        else:
            os.mknod(path, stat.S_IFMT(mode) | 0o600, whole(item, 7))

    def spans(self, ino: int) -> Iterator[Tuple[int, int]]:
        """Where the file holds data."""
        size, at = whole(self.items[ino], 6), 0
        if not whole(self.items[ino], 15):
            yield 0, size
            return
        for i, run in enumerate(self.runs.get(ino, [])):
            if i % 2:
                yield at, min(at + run * UNIT, size)
            at += run * UNIT

    def fill(self, path: str, key_file: str, age: int) -> None:
        """Data of one backup; those of later ones are written over it."""
        for kind, message in records(path, key_file):
            ino = whole(message, 1)
            if kind != 5 or ino not in self.paths or self.ages[ino] > age:
                continue
            offset, data = whole(message, 2), raw(message, 3)
            data += bytes(-(offset + len(data)) % UNIT)  # behind the end that the file had then
            with open(self.paths[ino], 'r+b') as file:
                for start, stop in self.spans(ino):
                    start, stop = max(start, offset), min(stop, offset + len(data))
                    if start < stop:
                        file.seek(start)
                        file.write(data[start - offset:stop - offset])

    def finish(self) -> None:
        """Owners, modes, attributes, times; of directories after what is in them."""
        for ino, path in reversed(list(self.paths.items())):
            item, follow = self.items[ino], not stat.S_ISLNK(whole(self.items[ino], 2))
            mode = whole(item, 2) & 0o7777
            try:
                os.chown(path, whole(item, 3), whole(item, 4), follow_symlinks=False)
            except PermissionError:
                mode &= 0o1777  # only root gives files away; others would become who unpacks it
            if follow:
                os.chmod(path, mode)
            for attribute in (fields(one) for one in item.get(14, []) if isinstance(one, bytes)):
                try:
                    os.setxattr(path, raw(attribute, 1), raw(attribute, 2), follow_symlinks=False)
                except OSError as error:
                    print(f'{os.fsdecode(path)}: {os.fsdecode(raw(attribute, 1))}: {error.strerror}', file=sys.stderr)
            os.utime(path, ns=(whole(item, 8), whole(item, 9)), follow_symlinks=False)


def main(words: List[str]) -> None:
    if len(words) not in (2, 3):
        sys.exit(__doc__)
    key_file = words[2] if len(words) == 3 else ''
    files = chain(words[0], key_file)
    tree = Tree()
    sys.setrecursionlimit(100000)
    for age, path in enumerate(files):
        tree.read(path, key_file, age)
    tree.make(ROOT, os.fsencode(words[1]))
    for age, path in reversed(list(enumerate(files))):
        tree.fill(path, key_file, age)
    tree.finish()


if __name__ == '__main__':
    main(sys.argv[1:])
