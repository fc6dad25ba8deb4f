#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Measures the search for faults: the processor seconds in which it finds each planted fault of planted.txt (make planted).

Each fault is a mutant of the instrumented program, and gets a search of its own, from a new seed. A failure counts only if the same
run passes without the mutant. The exit code is 1 if more than one fault in thirty is missed.
"""
import argparse
import json
import os
import pathlib
import random
import resource
import shlex
import signal
import statistics
import subprocess
import sys

TABLE = pathlib.Path(__file__).with_name('planted.txt')
EXIT_BROKEN = 5


def planted():
    return [line.split()[0] for line in TABLE.read_text().splitlines() if line and not line.startswith('#')]


def children_seconds():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def running_seconds(pid):
    """Of a process and its workers."""
    try:
        family = [pid, *pathlib.Path(f'/proc/{pid}/task/{pid}/children').read_text().split()]
        stats = [pathlib.Path(f'/proc/{one}/stat').read_text().rpartition(')')[2].split() for one in family]
    except OSError:  # one has just ended
        return 0
    return sum(int(ticks) for stat in stats for ticks in stat[11:15]) / os.sysconf('SC_CLK_TCK')


def simulate(command, limit):
    """The first failure, or None if there was none within `limit` processor seconds."""
    first = random.SystemRandom().randrange(10**9, 10**14)
    with subprocess.Popen([*command, '--seeds', f'{first}-{first + 10**9}', '--hours', '100', '--jobs', '1', '--no-shrink', '--json'],
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
        while True:
            try:
                return json.loads(process.communicate(timeout=0.25)[0])['failure']
            except subprocess.TimeoutExpired:
                if running_seconds(process.pid) > limit:
                    process.send_signal(signal.SIGINT)


def is_caused_by(mutant, failure):
    words = shlex.split(failure['replay'])
    del words[words.index('--mutant'):words.index(mutant) + 1]
    return subprocess.run(words, capture_output=True).returncode != EXIT_BROKEN


def measure(program, mutant, options):
    """Prints a row, and returns the seconds, or None."""
    began = children_seconds()
    failure = simulate([program, 'sim', *(options.scenarios or ['--search']), '--mutant', mutant], options.seconds)
    seconds = children_seconds() - began
    found = failure and is_caused_by(mutant, failure)
    text = f'{failure["promise"]}: {failure["text"].splitlines()[0][:80]}' if failure else ''
    if failure and not found:
        text = f'fails without the mutant too: {failure["replay"]}'
    print(f'{mutant:34} {f"{seconds:.1f}" if found else "missed":>7}  {text}', flush=True)
    return seconds if found else None


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('program')
    parser.add_argument('mutants', nargs='*', default=planted())
    parser.add_argument('--seconds', type=float, default=300, help='of a processor, for each fault')
    parser.add_argument('--scenarios', nargs='+', help='run these with new seeds, in place of the search')
    options = parser.parse_args()
    times = [measure(options.program, mutant, options) for mutant in options.mutants]
    median = statistics.median(float('inf') if seconds is None else seconds for seconds in times)
    print(f'{len(times) - times.count(None)} of {len(times)} found; the median is {median:.1f} s')
    return 1 if times.count(None) > len(times) // 30 else 0


if __name__ == '__main__':
    sys.exit(main())
