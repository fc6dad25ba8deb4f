#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""How long others wait for the files of a transaction whose client dies in its commit: two-phase and three-phase commit, in the
simulated world (transactions over three volumes of three replicas each, failover = 2s, a client that dies once in each run).

  doubt.py [PACTFS] [--runs N]

Prints a table for bench/report.py: until the volumes in reach have settled it, the median and the longest.
"""
import argparse
import os
import re
import statistics
import subprocess
import sys
import tempfile

SCENARIO = """system   = volumes
nodes    = 9
workload = list
clients  = 4
keys     = 6
acts     = 6
reads    = 0%
durable  = 100%
think    = 20ms
length   = 18s
heal     = 30s
option   = volumes 3
option   = failover-ms 2000
check    = strict-serialisable
"""
# What the client has asked for when it dies: of the participants' states the one that follows. Phases: core/client/transaction/joint.h.
MOMENTS = [('prepare', 3, 3), ('decide: the first to commit, or all to precommit', 5, 4), ('tell: all to commit', 6, 6)]
SETTLED = re.compile(r'what client 0 left behind in 3 volumes is settled after ([\d.]+) s')


def measure(program, scenario, three_phase, phase, away_ms, runs):
    found = []
    for seed in range(1, runs + 1):
        done = subprocess.run([program, 'sim', scenario, '--seed', str(seed), '--transcript', '--no-shrink', '--set', f'option.die-in={phase}',
                               '--set', f'option.three-phase={three_phase}', '--set', f'option.first-away-ms={away_ms}'],
                              stdout=subprocess.PIPE, text=True, check=True)
        found += [float(seconds) for seconds in SETTLED.findall(done.stdout)]
    return f'{statistics.median(found):.1f} s ({max(found):.1f})' if found else '-'


def main(arguments):
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('program', nargs='?', default='build/pactfs')
    parser.add_argument('--runs', type=int, default=20)
    options = parser.parse_args(arguments)
    with tempfile.TemporaryDirectory() as top:
        scenario = os.path.join(top, 'doubt.scn')
        with open(scenario, 'w', encoding='ascii') as file:
            file.write(SCENARIO)
        print('| the client dies when it has asked for | 2pc | 3pc | 2pc, the first volume away for 10 s | 3pc, likewise |\n|---|---|---|---|---|')
        for name, two, three in MOMENTS:
            row = [measure(options.program, scenario, three_phase, phase, away, options.runs)
                   for away in (0, 10000) for three_phase, phase in ((0, two), (1, three))]
            print(f'| {name} | ' + ' | '.join(row) + ' |', flush=True)
    return 0


if __name__ == '__main__':
    sys.exit(main(sys.argv[1:]))
