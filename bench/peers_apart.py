#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""peers_apart.py [--rounds N] [--files N] [--large MIB] [--cut] [--only NAME...]: two machines with the same files, beside Syncthing and Unison.

Each program keeps a folder of its own alike on two machines: a laptop, and one that is always there. Both are network namespaces (tests/harness/machines.py).
In turns, the laptop changes something, and the clock runs until the other machine has all of it:

  new      so many new files of 4 KiB, copied into the folder
  changed  a tenth of them are written anew
  renamed  their folder gets another name
  byte     one byte changes in the middle of a large file

Without --cut the clock starts with the change. With it the laptop is cut off while it makes the change, and the clock starts when the network is back.
Prints the median of the rounds for time and bytes on the laptop's network, and the most memory that the program's processes had there. Needs root, and
the packages syncthing and unison.
"""
import argparse
import os
import re
import shutil
import statistics
import subprocess
import sys
import time
from typing import Callable, Dict, List, Tuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), 'tests'))
from harness import machines as mm  # noqa: E402

SMALL = 4096
CASES = ('new', 'changed', 'renamed', 'byte')
PATIENCE = 900.0


def network_bytes(machine: mm.Machine) -> int:
    lines = mm.run('ip', '-n', machine.space, '-s', 'link', 'show', 'eth0').splitlines()
    return sum(int(lines[i + 1].split()[0]) for i, line in enumerate(lines) if line.strip().startswith(('RX:', 'TX:')))


def peak_mb(pids: List[int]) -> float:
    total = 0
    for pid in pids:
        try:
            with open(f'/proc/{pid}/status', encoding='utf-8') as file:
                found = re.search(r'VmHWM:\s+(\d+)', file.read())
        except OSError:
            continue
        total += int(found.group(1)) if found else 0
    return total / 1024


class Program:
    """Keeps `here`, on the laptop, and `there` alike."""
    name = ''

    def __init__(self, some: mm.Machines, number: int) -> None:
        self.some = some
        self.top = os.path.join(some.top, self.name)
        self.here, self.there = self.top + '/here', self.top + '/there'
        os.makedirs(self.here)
        os.makedirs(self.there)
        self.laptop: mm.Machine
        self.other: mm.Machine
        self.number = number

    def changed(self) -> None:
        """Called after each change, connected."""

    def pids(self) -> List[int]:
        """Of its processes on the laptop."""
        return []

    def close(self) -> None:
        pass


class Pactfs(Program):
    name = 'pactfs'
    words: Tuple[str, ...] = ()

    def __init__(self, some: mm.Machines, number: int) -> None:
        super().__init__(some, number)
        self.other = some.add(f'node{number}')
        self.other.init()
        self.laptop = some.add(f'laptop{number}')
        self.laptop.join(self.other, '--client')
        self.other.run('volume', 'create', 'work', '--contract', 'offline', 'replicas=2', *self.words, '--home', self.other.home)
        self.here, self.there = self.laptop.mount('work', f'here{number}'), self.other.mount('work', f'there{number}')
        self.laptop.run('hoard', 'create', 'work', '--home', self.laptop.home)

    def alone(self) -> None:
        mm.until('the laptop works alone', lambda: os.listdir(self.here) is not None and
                 self.laptop.json('hoard', 'list')['taken'][0]['state'] == 'alone')

    def pids(self) -> List[int]:
        return self.laptop.agents(self.here)


class WriteThrough(Pactfs):
    """The laptop answers its programs when the other machine has a change."""
    name = 'write-through'
    words = ('cache=write-through+invalidate',)


class Plain(Program):
    def __init__(self, some: mm.Machines, number: int) -> None:
        super().__init__(some, number)
        self.laptop, self.other = some.add(f'{self.name}-laptop'), some.add(f'{self.name}-other')


class Unison(Plain):
    """Started by hand after each change: it looks for changes only then."""
    name = 'unison'
    port = 5100

    def __init__(self, some: mm.Machines, number: int) -> None:
        super().__init__(some, number)
        self.peak = 0.0
        self.server = self.other.popen('env', f'UNISON={self.top}/state-there', 'unison', '-socket', str(self.port), stdin=subprocess.DEVNULL,
                                       stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def changed(self) -> None:
        root = f'socket://{self.other.address}:{self.port}/{self.there}'
        words = ['/usr/bin/time', '-f', 'peak %M', 'env', f'UNISON={self.top}/state-here', 'unison', self.here, root, '-batch', '-auto',
                 '-confirmbigdel=false', '-silent', '-times']
        done = subprocess.run([*self.laptop.inside(), *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              check=False)
        found = re.search(r'peak (\d+)', done.stdout)
        if done.returncode or not found:
            raise RuntimeError('unison: ' + done.stdout[-2000:])
        self.peak = max(self.peak, int(found.group(1)) / 1024)

    def close(self) -> None:
        self.server.kill()
        self.server.wait()


class Syncthing(Plain):
    """Told of changes by the kernel, with the shortest delay that it takes; no discovery, no relays."""
    name = 'syncthing'

    def __init__(self, some: mm.Machines, number: int) -> None:
        super().__init__(some, number)
        ids = [self.generate(name) for name in ('laptop', 'other')]
        both = list(zip(('laptop', 'other'), (self.laptop, self.other), (self.here, self.there)))
        for name, machine, folder in both:
            self.configure(name, machine, folder, ids)
        self.children = [machine.popen('syncthing', 'serve', f'--home={self.top}/{name}', '--no-browser', '--no-restart', '--no-upgrade',
                                       stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, env={**os.environ, 'STNORESTART': '1'})
                         for name, machine, _ in both]

    def generate(self, name: str) -> str:
        home = f'{self.top}/{name}'
        subprocess.run(['syncthing', 'generate', f'--home={home}', '--no-default-folder', '--skip-port-probing'], check=True,
                       stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        done = subprocess.run(['syncthing', f'--home={home}', '--device-id'], check=True, stdout=subprocess.PIPE, text=True)
        return done.stdout.strip()

    def configure(self, name: str, machine: mm.Machine, folder: str, ids: List[str]) -> None:
        devices = ''.join(f'<device id="{one}" name="{one[:7]}" compression="metadata"><address>tcp://{who.address}:22000</address></device>'
                          for one, who in zip(ids, (self.laptop, self.other)))
        members = ''.join(f'<device id="{one}"/>' for one in ids)
        text = (f'<configuration version="36"><folder id="f" label="f" path="{folder}" type="sendreceive" rescanIntervalS="3600" fsWatcherEnabled="true" '
                f'fsWatcherDelayS="1">{members}</folder>{devices}<gui enabled="false" tls="false"><address>127.0.0.1:8384</address></gui>'
                f'<options><listenAddress>tcp://{machine.address}:22000</listenAddress><globalAnnounceEnabled>false</globalAnnounceEnabled>'
                '<localAnnounceEnabled>false</localAnnounceEnabled><relaysEnabled>false</relaysEnabled><natEnabled>false</natEnabled>'
                '<reconnectionIntervalS>5</reconnectionIntervalS><urAccepted>-1</urAccepted><crashReportingEnabled>false</crashReportingEnabled>'
                '<autoUpgradeIntervalH>0</autoUpgradeIntervalH><startBrowser>false</startBrowser></options></configuration>')
        with open(f'{self.top}/{name}/config.xml', 'w', encoding='utf-8') as file:
            file.write(text)

    def pids(self) -> List[int]:
        return mm.family_of(self.children[0].pid)

    def close(self) -> None:
        for child in self.children:
            child.terminate()
            child.wait()


def is_there(folder: str, files: int, last: bytes) -> bool:
    """So many files, each whole, and each tenth with these last bytes; or there are other ones yet."""
    try:
        with os.scandir(folder) as entries:
            if sum(1 for entry in entries if not entry.name.startswith('.') and '.unison' not in entry.name) != files:
                return False
        for number in range(files):
            if number % 10 == 0:
                with open(f'{folder}/{number}', 'rb', buffering=0) as file:
                    if os.pread(file.fileno(), len(last) + 1, SMALL - len(last)) != last:
                        return False
            elif os.stat(f'{folder}/{number}').st_size != SMALL:
                return False
    except OSError:
        return False
    return True


def byte_is_there(path: str, at: int, byte: bytes) -> bool:
    try:
        with open(path, 'rb') as file:
            file.seek(at)
            return file.read(1) == byte
    except OSError:
        return False


class Round:
    def __init__(self, program: Program, options: argparse.Namespace, number: int) -> None:
        self.program, self.options, self.number = program, options, number
        self.fresh = os.path.join(program.some.top, 'fresh')

    def copy(self) -> Callable[[], bool]:
        subprocess.run(['cp', '-r', self.fresh, f'{self.program.here}/new{self.number}'], check=True)
        return lambda: is_there(f'{self.program.there}/new{self.number}', self.options.files, b'as new')

    def write(self) -> Callable[[], bool]:
        for number in range(0, self.options.files, 10):
            with open(f'{self.program.here}/new{self.number}/{number}', 'wb') as file:
                file.write(os.urandom(SMALL - 6) + b'anew!!')
        return lambda: is_there(f'{self.program.there}/new{self.number}', self.options.files, b'anew!!')

    def rename(self) -> Callable[[], bool]:
        os.rename(f'{self.program.here}/new{self.number}', f'{self.program.here}/old{self.number}')
        return lambda: (is_there(f'{self.program.there}/old{self.number}', self.options.files, b'anew!!') and
                        not os.path.exists(f'{self.program.there}/new{self.number}'))

    def change_byte(self) -> Callable[[], bool]:
        at, byte = (self.options.large << 19) + self.number, bytes([65 + self.number])
        with open(f'{self.program.here}/large', 'r+b', buffering=0) as file:
            file.seek(at)
            file.write(byte)
        return lambda: byte_is_there(f'{self.program.there}/large', at, byte)

    def run(self, case: str) -> Tuple[float, int]:
        """Seconds, and bytes."""
        program = self.program
        act = {'new': self.copy, 'changed': self.write, 'renamed': self.rename, 'byte': self.change_byte}[case]
        if self.options.cut:
            program.laptop.cut()
            if isinstance(program, Pactfs):
                program.alone()
            done = act()
            program.laptop.heal_network()
            before, start = network_bytes(program.laptop), time.monotonic()
        else:
            before, start = network_bytes(program.laptop), time.monotonic()
            done = act()
        program.changed()
        mm.until(f'{program.name}: {case}', done, PATIENCE)
        return time.monotonic() - start, network_bytes(program.laptop) - before


def begin(program: Program, large: int) -> None:
    """Both have the large file."""
    block = os.urandom(1 << 20)
    with open(f'{program.here}/large', 'wb') as file:
        for number in range(large):
            file.write(number.to_bytes(8, 'little') + block[8:])
        file.flush()
        os.fsync(file.fileno())
    program.changed()
    mm.until(f'{program.name}: the large file', lambda: os.path.exists(f'{program.there}/large') and
             os.path.getsize(f'{program.there}/large') == large << 20, PATIENCE)


def make_fresh(folder: str, files: int) -> None:
    """With other bytes in each round: Unison copies on the other machine what is there already."""
    os.makedirs(folder, exist_ok=True)
    for number in range(files):
        with open(f'{folder}/{number}', 'wb') as file:
            file.write(os.urandom(SMALL - 6) + b'as new')


def main() -> None:
    kinds = {kind.name: kind for kind in (Pactfs, WriteThrough, Syncthing, Unison)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--rounds', type=int, default=3)
    parser.add_argument('--files', type=int, default=10000)
    parser.add_argument('--large', type=int, default=1024)
    parser.add_argument('--cut', action='store_true')
    parser.add_argument('--only', nargs='+', choices=list(kinds), default=list(kinds))
    options = parser.parse_args()
    why = mm.why_not() or next((f'not installed: {name}' for name in options.only if not issubclass(kinds[name], Pactfs) and not shutil.which(name)), None)
    if why:
        sys.exit('peers_apart.py: ' + why)
    found: Dict[Tuple[str, str], List[Tuple[float, int]]] = {}
    with mm.Machines(parent='/var/tmp') as some:
        programs = [kinds[name](some, i) for i, name in enumerate(options.only)]
        try:
            for program in programs:
                begin(program, options.large)
            for number in range(options.rounds):
                make_fresh(f'{some.top}/fresh', options.files)
                for case in CASES:
                    for program in programs:
                        one = Round(program, options, number).run(case)
                        found.setdefault((case, program.name), []).append(one)
                        print(f'{number} {case:8} {program.name:10} {one[0]:8.2f} s {one[1] / 1e6:9.1f} MB', flush=True)
            memory = {program.name: getattr(program, 'peak', 0.0) or peak_mb(program.pids()) for program in programs}
        finally:
            for program in programs:
                program.close()
    print(f'\n{"median":8} {"":10} {"seconds":>10} {"MB sent":>11}')
    for (case, name), all_of in found.items():
        print(f'{case:8} {name:10} {statistics.median(s for s, _ in all_of):10.2f} {statistics.median(b for _, b in all_of) / 1e6:11.2f}')
    for name, most in memory.items():
        print(f'{name}: {most:.0f} MB of memory on the laptop')


if __name__ == '__main__':
    main()
