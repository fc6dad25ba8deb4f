#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Large files with ordinary tools: dd, cp, cat and tar, and sixteen streams on four mounts. Needs root.

Each workload prints its rate, and the whole machine's processor seconds for each GB, as "name value unit". A write includes its fsync. Reads
use another mount than the writer's, after the kernel's caches were dropped. The sources of copies lie in memory.
"""
import os
import random
import shutil
import subprocess
import time
from collections.abc import Sequence
from pathlib import Path

import figures
import systems

MIB, STREAMS, MOUNTS = 1 << 20, 16, 4
MEMORY_PER_BYTE = 4  # three replicas and a client's cache
PHOTO_BYTES = (300_000, 3_000_000)
Command = Sequence[object]


def measure(name: str, size: int, *commands: Command) -> None:
    """The commands run at once, and move `size` bytes together."""
    figures.forget()
    for tool in ('sh', 'dd', 'cp', 'cat', 'tar', 'sync'):  # so that they are not read from the disk meanwhile
        subprocess.run([tool, '--version'], stdin=subprocess.DEVNULL, capture_output=True, check=False)
    figures.back_free_memory(MEMORY_PER_BYTE * size)
    worked, began = figures.processor_seconds(), time.monotonic()
    running = [subprocess.Popen([str(word) for word in command], stdout=subprocess.DEVNULL) for command in commands]
    if any([process.wait() for process in running]):
        raise OSError(f'{name}: a command failed')
    figures.show(name, size / 1e6 / (time.monotonic() - began), 'MB/s')
    print(f'{name}_cpu {(figures.processor_seconds() - worked) / (size / 1e9):.2f} s/GB', flush=True)


def dd(source: Path, target: Path, block: int, size: int) -> Command:
    return ['dd', f'if={source}', f'of={target}', f'bs={block}', f'count={size // block}', 'conv=fsync', 'status=none']


def shell(script: str, *words: object) -> Command:
    return ['sh', '-ec', script, 'sh', *words]


def make_photos(folder: Path, size: int) -> int:
    """Returns their bytes, which are at least `size`."""
    draw, made = random.Random(5), 0
    while made < size:
        made += (folder / f'IMG_{made // PHOTO_BYTES[0]:05}.jpg').write_bytes(os.urandom(draw.randint(*PHOTO_BYTES)))
    return made


def single_streams(source: Path, writer: Path, reader: Path, size: int) -> None:
    measure('write_1m', size, dd(source, writer / '1m', MIB, size))
    measure('read_cold', size, ['dd', f'if={reader}/1m', f'bs={MIB}', 'status=none'])
    measure('write_8k', size, dd(source, writer / '8k', 8 << 10, size))
    measure('write_64k', size, dd(source, writer / '64k', 64 << 10, size))
    measure('cp', size, shell('cp "$1" "$2"; sync "$2"', source, writer / 'copy'))
    measure('tar', size, shell('tar -C "$1" -cf "$2" large; sync "$2"', source.parent, writer / 'archive'))
    size = make_photos(systems.folder(source.with_name('photos')), size)
    shutil.copytree(source.with_name('photos'), writer / 'photos')
    systems.run('sync', *(writer / 'photos').iterdir())
    measure('photos', size, shell('cat "$1"/*', reader / 'photos'))


def many_streams(source: Path, mounts: list[Path], size: int) -> None:
    for number in range(STREAMS):
        systems.folder(mounts[number % MOUNTS] / str(number))
    measure('writers', size, *(dd(source, mounts[number % MOUNTS] / f'{number}/file', MIB, size // STREAMS) for number in range(STREAMS)))
    measure('readers', size, *(['dd', f'if={mounts[(number + 1) % MOUNTS]}/{number}/file', f'bs={MIB}', 'status=none'] for number in range(STREAMS)))


def main() -> None:
    parser = systems.arguments(__doc__)
    parser.add_argument('--large', type=int, default=256, metavar='MIB', help=f'of each workload; a multiple of {STREAMS}')
    options = parser.parse_args()
    if options.large < 1 or options.large % STREAMS:
        parser.error(f'--large takes a multiple of {STREAMS}')
    systems.isolate(options.top)
    mounts, size = systems.clients(options, MOUNTS, []), options.large * MIB
    source = systems.folder(Path('/run/sources')) / 'large'  # isolate() has mounted a tmpfs there
    source.write_bytes(os.urandom(size))
    single_streams(source, mounts[0], mounts[1], size)
    many_streams(source, mounts, size)


if __name__ == '__main__':
    main()
