# SPDX-License-Identifier: MIT
"""The stored forms of cold chunks, for oracles that read disks and buckets: fragments, and encrypted objects."""
import collections
import contextlib
import ctypes
import ctypes.util
import struct

HEADER = struct.Struct('<8s20xQ16xBBH8x')  # src/core/chunk/copy_file.h
FRAME = 4100
LABEL, NONCE, TAG = 12, 24, 16  # src/io/s3/cipher.h
CIPHER_SUBKEY = 2

Fragment = collections.namedtuple('Fragment', 'chunk number needed')


def fragment(head, size):
    """Of a file with these first bytes and this size. None: it is no complete fragment."""
    if len(head) < HEADER.size:
        return None
    magic, chunk, number, needed, pages = HEADER.unpack_from(head)
    whole = magic == b'PFSCHUNK' and needed and size == HEADER.size + -(-pages // needed) * FRAME
    return Fragment(chunk, number, needed) if whole else None


def fragment_at(path):
    with contextlib.suppress(OSError), open(path, 'rb') as file:
        return fragment(file.read(HEADER.size), file.seek(0, 2))
    return None


class Decoder:
    """Any K fragments determine the others. So it need not compute a lost fragment, only remember it."""

    def __init__(self):
        self.seen = {}

    def complete(self, files):
        """Yields the contents of these files, and of the lost fragments that they determine."""
        present = set()
        for raw in files:
            if found := fragment(raw, len(raw)):
                present.add(found)
                self.seen[found] = raw
            yield raw
        counts = collections.Counter(one.chunk for one in present)
        yield from (raw for one, raw in self.seen.items() if one not in present and counts[one.chunk] >= one.needed)


def decrypt(key, path, data):
    """The authentic segments of the object with this path in its bucket."""
    sodium, wide = ctypes.CDLL(ctypes.util.find_library('sodium')), ctypes.c_uint64
    subkey, out, plain = ctypes.create_string_buffer(32), ctypes.create_string_buffer(FRAME), []
    sodium.crypto_kdf_derive_from_key(subkey, ctypes.c_size_t(32), wide(CIPHER_SUBKEY), b'PactFSS3', key)
    name, size = path.partition('.encrypted/')[2].encode(), LABEL + NONCE + FRAME + TAG
    for number, at in enumerate(range(0, len(data), size)):
        nonce, text = data[at + LABEL:at + LABEL + NONCE], data[at + LABEL + NONCE:at + size]
        place = struct.pack('<I', number) + name
        if not sodium.crypto_aead_xchacha20poly1305_ietf_decrypt(out, None, None, text, wide(len(text)), place, wide(len(place)), nonce, subkey):
            plain.append(out.raw[:len(text) - TAG])
    return b''.join(plain)
