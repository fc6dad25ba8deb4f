#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Disk space that a conflict copy takes, when each side of a partition has changed 1 MB of one large file. Needs root.

Space is the log and the index, without segments that are reserved and empty: the most of any node, and the laptop's hoard. "Shared"
is the time from the end of the merge until every store is below 1.5 times the file, unasked. "After" follows `pactfs clean`, which
does not reach a hoard. Both versions are then read through every mount.
"""
import argparse
import hashlib
import os
import random
import sys
import time
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / 'tests/chaos'))
import shell  # noqa: E402
import two_sides  # noqa: E402
from deployment import mm  # noqa: E402

MB = 1_000_000


def taken(machine: Any) -> float:
    total = 0
    for segments in Path(machine.home).glob('**/store/seg'):
        for path in segments.parent.glob('*/*'):
            try:
                with path.open('rb') as file:
                    size = os.fstat(file.fileno())
                    is_log = path.parent == segments and size.st_size
                    total += os.lseek(file.fileno(), 0, os.SEEK_HOLE) if is_log else size.st_blocks * 512
            except FileNotFoundError:  # the cleaner has removed it
                pass
    return total / MB


def measure(scheme: str, megabytes: int) -> None:
    rng = random.Random(1)
    base = b''.join(rng.randbytes(MB) for _ in range(megabytes))
    with two_sides.running(scheme) as cell:
        machines = [user.machine for user in cell.users]

        def cleaned() -> list[float]:
            cell.command(cell.nodes[0], 'clean', two_sides.VOLUME)
            last = 0.0
            while cell.laptop and last != (last := taken(cell.laptop)):
                time.sleep(2)  # lint: sleep-ok a hoard does not tell when its cleaner rests
            return [max(map(taken, cell.nodes)), *([taken(cell.laptop)] if cell.laptop else [])]

        def holds_it_once() -> bool:
            return max(map(taken, machines)) < 1.5 * megabytes

        Path(cell.users[0].mount, 'image').write_bytes(base)
        cell.barrier()
        cell.expect('the updates are discarded', holds_it_once)
        before, wanted = cleaned(), []
        with cell.partition():
            for side, user in enumerate(cell.users[:2]):
                at, change = (side + 1) * len(base) // 3, rng.randbytes(MB)
                with open(f'{user.mount}/image', 'r+b') as file:
                    os.pwrite(file.fileno(), change, at)
                    os.fsync(file.fileno())
                wanted.append(hashlib.sha1(base[:at] + change + base[at + MB:]).hexdigest())
        began = time.monotonic()
        cell.barrier()
        merged = time.monotonic()
        cell.expect('the versions share their pages', holds_it_once)
        shared, after = time.monotonic() - merged, cleaned()
        for user in cell.users:
            found = shell.sh(user.mount, 'sha1sum image*').decode().split()[::2]
            if sorted(found) != sorted(wanted):
                raise RuntimeError(f'{user.name} does not have both versions')
        for where, one, other in zip(('node', 'hoard'), before, after):
            print(f'| {scheme} | {where} | {one:.1f} | {other:.1f} | {merged - began:.1f} | {shared:.1f} |', flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--pactfs', default=mm.BINARY)
    parser.add_argument('--scheme', action='append', choices=two_sides.SCHEMES, help='default: all')
    parser.add_argument('--megabytes', type=int, default=500)
    options = parser.parse_args()
    if options.megabytes < 200:
        parser.error('--megabytes must be at least 200, or the retained log hides the result')
    if two_sides.why_not():
        parser.error(two_sides.why_not())
    mm.BINARY = os.path.abspath(options.pactfs)
    print('| scheme | store | before, MB | after, MB | merge, s | shared, s |\n|---|---|--:|--:|--:|--:|')
    for scheme in options.scheme or two_sides.SCHEMES:
        measure(scheme, options.megabytes)


if __name__ == '__main__':
    main()
