#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Divides the tests that `make test` leaves out into the four slices of .ci/run, by the measurements in .ci/times.tsv.

  scripts/slices.py show [SLICE]    the predicted time of each slice, or the tests of one
  scripts/slices.py record LOG...   take the tests' times from the saved output of .ci/run or scripts/test; no test changes its slice
  scripts/slices.py balance         even out the slices, after `.ci/run --next`; no test moves to a later turn
  scripts/slices.py balance --all   the same after `.ci/run --all` has passed; any test may move to any slice

Invariants:
  1. A test's slice depends only on its name, its suites and its own row, so adding a test moves no other.
  2. Tests that need the same costly build share a slice.
"""
import argparse
import functools
import heapq
import itertools
import json
import os
import pathlib
import re
import subprocess
import zlib
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass

TOP = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
TIMES = pathlib.Path(TOP, '.ci', 'times.tsv')
SLICES = (1, 2, 3, 4)
EVERY = 0  # in place of a slice: the test runs in all of them
# The job that each slice has besides its share of the tests. .ci/run gives slice 3 Debian 13.
SIMULATOR_SLICE, SANITIZER_SLICE, LINTER_SLICE = 1, 2, 4
SIMULATOR = 'sim'  # the suite that needs the instrumented build
ALWAYS = {'linters', 'compat', 'search'}
QUICK = {'lint', 'unit', 'corpus', 'quick'}
SANITIZED = {'unit', 'fuzz', 'sanitized'}
MACHINES = 'machines'  # a guest of QEMU, and the long version of the power cuts
RELEASES = 'releases'  # these tests build the released programs, which takes too long outside a soak
# These read no clock, so their outcome is the same however long they wait for a processor.
COMPUTING = {'lint', 'linters', 'fuzz', 'check', 'model', 'computing'}
# Each of these needs a processor for itself, and two in a soak, or its nodes take each other for dead.
HEAVY = 'heavy'
GATE_PROCESSORS = 2
BALANCING_ROUNDS = 3
CHANGED_SECONDS = 240  # the summed durations of the changed tests that may join a slice
RESULT = re.compile(r'^ok +\w+/(.+?) +([\d.]+) s, +([\d.]+) s of a processor', re.M)
HEADING = '''# What the gate's tests cost on two processors; scripts/slices.py maintains this file. Columns: slice (0: every slice), seconds,
# processor seconds, name. Rows in brackets are builds and other steps, entered by hand from the lines of .ci/run that begin with ==.
# Their seconds pass with nothing else running, and their processor seconds are spent beside the tests. A ~ marks a row as an estimate.
'''


@dataclass(frozen=True)
class Test:
    name: str
    suites: frozenset[str]
    needs: tuple[str, ...] = ()    # Meson's identifiers of targets
    scripts: tuple[str, ...] = ()  # relative to TOP
    alone: bool = False


@dataclass
class Row:
    slice: int
    seconds: float
    processor_seconds: float
    estimated: bool = False


Table = dict[str, Row]


def tests_in(build: str) -> list[Test]:
    """In the order in which Meson starts them."""
    text = subprocess.run(['meson', 'introspect', '--tests', build], cwd=TOP, check=True, stdout=subprocess.PIPE).stdout
    return [Test(test['name'], frozenset(suite.split(':')[-1] for suite in test['suite']), tuple(test['depends']),
                 tuple(os.path.relpath(os.path.realpath(word), os.path.realpath(TOP)) for word in test['cmd'] if word.endswith(('.py', '.sh'))),
                 not test['is_parallel']) for test in json.loads(text)]


def is_sliced(suites: Collection[str]) -> bool:
    """Whether a test runs in the plain build of `make test-rest`."""
    return not {*QUICK, *SANITIZED, RELEASES, MACHINES}.intersection(suites)


def read_table() -> Table:
    rows = (line.split('\t') for line in TIMES.read_text().splitlines() if not line.startswith('#'))
    return {name: Row(int(number), float(seconds.lstrip('~')), float(worked), seconds.startswith('~')) for number, seconds, worked, name in rows}


def write_table(table: Table) -> None:
    TIMES.write_text(HEADING + ''.join(f'{row.slice}\t{"~" * row.estimated}{row.seconds:.0f}\t{row.processor_seconds:.0f}\t{name}\n'
                                       for name, row in sorted(table.items())))


def fixed_slice(test: Test) -> int | None:
    """None for a test that may be in any slice."""
    if test.suites & ALWAYS:
        return EVERY
    return SIMULATOR_SLICE if SIMULATOR in test.suites else None


def slice_of(test: Test, table: Table) -> int:
    if (fixed := fixed_slice(test)) is not None:
        return fixed
    if test.name in table and table[test.name].slice in (EVERY, *SLICES):
        return table[test.name].slice
    return SLICES[zlib.crc32(test.name.encode()) % len(SLICES)]


def members(number: int, tests: Iterable[Test], table: Table) -> list[Test]:
    return [test for test in tests if slice_of(test, table) in (EVERY, number)]


def changed_tests(number: int, tests: Iterable[Test], table: Table, changed: Collection[str]) -> tuple[list[Test], list[Test]]:
    """The tests of other slices whose scripts have changed: those that join this slice, and those for which it has no time.
    Unmeasured tests are probably new, so they all join. The shortest of the others follow."""
    def seconds(test: Test) -> float:
        return table[test.name].seconds if test.name in table else 0

    found = sorted((test for test in tests if fixed_slice(test) is None and slice_of(test, table) not in (EVERY, number)
                    and any(script in changed for script in test.scripts)), key=seconds)
    count = sum(total <= CHANGED_SECONDS for total in itertools.accumulate(map(seconds, found)))
    return found[:count], found[count:]


def lanes_for(processors: int) -> int:
    """One more than there are processors: many tests wait for nodes, and take little of a processor."""
    return processors + 1


def span(durations: Iterable[float], lanes: int) -> float:
    """The time that jobs take if each starts, in order, on the first free lane."""
    ends = [0.0] * lanes
    for seconds in durations:
        heapq.heapreplace(ends, ends[0] + seconds)
    return max(ends)


def bounds(number: int, tests: Sequence[Test], table: Table) -> tuple[float, float]:
    """Two lower bounds of a slice's seconds: by the tests that run in real time, and by the processors' work."""
    steps = [row for name, row in table.items() if name.startswith('[') and row.slice in (EVERY, number)]
    rows = [(test, table[test.name]) for test in members(number, tests, table) if test.name in table]
    timed = [(test, row.seconds) for test, row in rows if not test.suites & COMPUTING]
    alone = sum(row.seconds for row in steps) + sum(seconds for test, seconds in timed if test.alone)
    ordinary = span((seconds for test, seconds in timed if not test.alone and HEAVY not in test.suites), lanes_for(GATE_PROCESSORS))
    heavy = span((seconds for test, seconds in timed if not test.alone and HEAVY in test.suites), GATE_PROCESSORS)
    work = sum(row.processor_seconds for row in steps) + sum(row.processor_seconds for _, row in rows)
    return alone + ordinary + heavy, sum(row.seconds for row in steps) + work / GATE_PROCESSORS


def turns() -> tuple[int, ...]:
    """The slices in the order in which they will run."""
    first = int(re.findall(r'^\d', pathlib.Path(TOP, '.ci', 'slice').read_text(), re.M)[0])
    return SLICES[first - 1:] + SLICES[:first - 1]


def balance(tests: Sequence[Test], table: Table, order: Sequence[int] | None) -> None:
    """Places the longest test first, each where it adds least to the longest bounds. Later rounds place each again among all others.
    With the `order` of the slices' turns, no test moves to a later one."""
    def cost_in(number: int, row: Row) -> float:
        row.slice = number
        return sum(bound ** 8 for each in SLICES for bound in bounds(each, tests, table))

    movable = [test.name for test in tests if test.name in table and fixed_slice(test) is None and table[test.name].slice != EVERY]
    rows = {name: table.pop(name) for name in sorted(movable, key=lambda name: -table[name].seconds)}
    allowed = {name: order[:order.index(row.slice) + 1] if order else SLICES for name, row in rows.items()}
    for _ in range(BALANCING_ROUNDS):
        for name, row in rows.items():
            table[name] = row
            row.slice = min(allowed[name], key=functools.partial(cost_in, row=row))


def record(log: str, tests: Sequence[Test], table: Table) -> None:
    """Takes the times of the tests that passed. A test that ran at idle priority has no meaningful duration."""
    by_name = {test.name: test for test in tests}
    for name, seconds, worked in RESULT.findall(log):
        if test := by_name.get(name):
            table[name] = Row(slice_of(test, table), float(worked if test.suites & COMPUTING else seconds), float(worked))


def show(number: int | None, tests: Sequence[Test], table: Table) -> None:
    if number:
        print('\n'.join(test.name for test in members(number, tests, table)))
        return
    for each in SLICES:
        waiting, working = bounds(each, tests, table)
        chosen = members(each, tests, table)
        unmeasured = sum(test.name not in table or table[test.name].estimated for test in chosen)
        print(f'slice {each}: at least {max(waiting, working) / 60:.1f} minutes ({waiting / 60:.1f} by durations, {working / 60:.1f} by processor time); '
              f'{len(chosen)} tests, {unmeasured} of them unmeasured')


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--build', default='build', help='a configured build folder, which lists the tests')
    verbs = parser.add_subparsers(dest='verb', required=True)
    verbs.add_parser('show').add_argument('slice', nargs='?', type=int, choices=SLICES)
    verbs.add_parser('record').add_argument('logs', nargs='+', type=pathlib.Path)
    verbs.add_parser('balance').add_argument('--all', action='store_true')
    options = parser.parse_args()
    subprocess.run(['scripts/build', options.build, 'build.ninja'], cwd=TOP, check=True)
    tests, table = [test for test in tests_in(options.build) if is_sliced(test.suites)], read_table()
    if options.verb == 'record':
        record('\n'.join(log.read_text(errors='replace') for log in options.logs), tests, table)
    elif options.verb == 'balance':
        balance(tests, table, None if options.all else turns())
    if options.verb != 'show':
        names = {test.name for test in tests}
        write_table({name: row for name, row in table.items() if name in names or name.startswith('[')})
    show(getattr(options, 'slice', None), tests, table)


if __name__ == '__main__':
    main()
