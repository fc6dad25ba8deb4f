#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""labels.py BUILD [VOLUMES]: how long `pactfs volume list --where` takes among a thousand labelled volumes.

The volumes are records in the registry of one node, without replicas. Needs the targets pactfs and tests/cell/cell_tool.
"""
import json
import os
import socket
import statistics
import subprocess
import sys
import tempfile
import time

ROUNDS = 11


def label(home: str, number: int) -> None:
    request = {'request': 'label', 'volume': f'v{number:04}', 'changes': [f'project=p{number % 50}', f'tier={"cold" if number % 3 else "hot"}']}
    with socket.socket(socket.AF_UNIX) as peer:
        peer.connect(f'{home}/control')
        peer.sendall(json.dumps(request).encode() + b'\n')
        answer = json.loads(peer.makefile().readline())
    assert answer['ok'], answer


def measure(pactfs: str, home: str, words: list[str]) -> None:
    times = []
    for _ in range(ROUNDS):
        began = time.monotonic()
        said = subprocess.run([pactfs, 'volume', 'list', *words, '--home', home], check=True, stdout=subprocess.PIPE).stdout
        times.append(time.monotonic() - began)
    print(f'{" ".join(words):36} {len(said.splitlines()):5} lines  median {statistics.median(times) * 1000:6.1f} ms')


def main(build: str, volumes: int) -> None:
    pactfs = f'{build}/pactfs'
    with tempfile.TemporaryDirectory() as top, socket.socket() as probe:
        os.environ['PACTFS_CELLS'], home = f'{top}/cells', f'{top}/home'
        probe.bind(('127.0.0.1', 0))
        address = f'127.0.0.1:{probe.getsockname()[1]}'
        probe.close()
        subprocess.run([pactfs, 'init', home, '--listen', address, '--no-start'], check=True, stdout=subprocess.DEVNULL)
        subprocess.run([f'{build}/tests/cell/cell_tool', 'records', home, str(volumes), 'preset = strong\nreplicas = 2\n'], check=True)
        subprocess.run([pactfs, 'up', home], check=True, stdout=subprocess.DEVNULL)
        try:
            for number in range(volumes):
                label(home, number)
            for words in (['--where', 'project=p7,tier!=cold'], ['--where', 'tier=hot'], ['--where', 'project'], ['--ldif']):
                measure(pactfs, home, words)
        finally:
            subprocess.run([pactfs, 'down', home], check=True, stdout=subprocess.DEVNULL)


if __name__ == '__main__':
    main(sys.argv[1], int(sys.argv[2]) if len(sys.argv) > 2 else 1000)
