#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Measures the search for faults: the number of runs in which it finds each planted fault of planted.txt (make planted).

Each fault is a mutant of the instrumented program, and gets a search of its own, from a new seed. A failure counts only if the same
run passes without the mutant. The exit code is 1 if more than one fault in thirty is missed. The budget counts runs,
because a busy machine does only a third as many in a processor second.
"""
import argparse
import concurrent.futures
import json
import os
import pathlib
import random
import shlex
import statistics
import subprocess
import sys

TABLE = pathlib.Path(__file__).with_name('planted.txt')
EXIT_BROKEN = 5
RUNS = 25_000  # five minutes of one processor, at 12 ms a run


def planted():
    return [line.split()[0] for line in TABLE.read_text().splitlines() if line and not line.startswith('#')]


def simulate(command, runs):
    """The report of so many runs on new seeds, or of those up to the first failure."""
    first = random.SystemRandom().randrange(10**9, 10**14)
    done = subprocess.run([*command, '--seeds', f'{first}-{first + runs - 1}', '--jobs', '1', '--no-shrink', '--json'], capture_output=True)
    return json.loads(done.stdout)


def is_caused_by(mutant, failure):
    words = shlex.split(failure['replay'])
    del words[words.index('--mutant'):words.index(mutant) + 1]
    return subprocess.run(words, capture_output=True).returncode != EXIT_BROKEN


def measure(mutant, options):
    """Prints a row, and returns the number of runs, or None."""
    report = simulate([options.program, 'sim', *(options.scenarios or ['--search']), '--mutant', mutant], options.runs)
    failure = report['failure']
    found = failure and is_caused_by(mutant, failure)
    text = f'{failure["promise"]}: {failure["text"].splitlines()[0][:80]}' if failure else ''
    if failure and not found:
        text = f'fails without the mutant too: {failure["replay"]}'
    print(f'{mutant:34} {report["seeds"] if found else "missed":>7} {report["cpu_ns"] / 1e9:6.1f} s  {text}', flush=True)
    return report['seeds'] if found else None


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('program')
    parser.add_argument('mutants', nargs='*', default=planted())
    parser.add_argument('--runs', type=int, default=RUNS, help='for each fault, and with --scenarios for each scenario')
    parser.add_argument('--scenarios', nargs='+', help='run these with new seeds, in place of the search')
    options = parser.parse_args()
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        counts = list(pool.map(lambda mutant: measure(mutant, options), options.mutants))
    median = statistics.median(float('inf') if runs is None else runs for runs in counts)
    print(f'{len(counts) - counts.count(None)} of {len(counts)} found; the median is {median:,.0f} runs')
    return 1 if counts.count(None) > len(counts) // 30 else 0


if __name__ == '__main__':
    sys.exit(main())
