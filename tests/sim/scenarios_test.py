#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Every scenario with distinct seeds, each computed once, and what must be true of the whole: no promise is broken, every canary
is caught, each kind of fault that a scenario names has happened, every mark of a replicated volume is reached (marks.py), and
the plain program computes the same run as the instrumented one.

  scenarios_test.py PACTFS                  the first seed of each scenario
  scenarios_test.py PACTFS INSTRUMENTED     the seeds behind it; PACTFS_SOAK=n: 30 n of them
"""
import json
import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import marks
from catcher import in_parts

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
FOLDER = os.path.join(TOP, 'scenarios')
SOAK = int(os.environ.get('PACTFS_SOAK') or 0)
SEEDS = 30 * SOAK or 5
RARE_SEEDS = 2000 if SOAK else 100  # more, at most, for what has not happened by then
CANARY_SEEDS = 100  # a canary ends with the first one that catches it
MINUTES = 35 * (SEEDS - 1)  # of virtual time, at least
UNDECIDED = 0.03  # of the seeds: judging disk errors leaves doubt, and takes a search
SUMMED = ('seeds', 'simulated_ns', 'cpu_ns', 'transactions', 'unknown', 'undecided')


def lines_of(scenario, key):
    """The first word of each line with this key."""
    with open(os.path.join(FOLDER, scenario + '.scn'), encoding='utf-8') as file:
        return set(re.findall(rf'^{key}\s*=\s*([a-z-]+)', file.read(), re.M))


class Tally:
    """What all runs so far have come to."""

    def __init__(self):
        self.rows, self.problems = {}, []
        self.marks = {}  # the scenarios that have reached each

    def run(self, program, scenarios, first, last, *options):
        """Each scenario in a process of its own, so that its marks are known. Returns the trace of each."""
        def one(name):
            return self.simulate(program, [name], '--seeds', f'{first}-{last}', '--jobs', '1', *options)

        traces = {}
        with ThreadPoolExecutor(os.cpu_count()) as pool:
            for name, report in zip(scenarios, pool.map(one, scenarios)):
                row = report['scenarios'][0]
                traces[name] = row['trace']
                total = self.rows.setdefault(name, {'faults': set(), **dict.fromkeys(SUMMED, 0)})
                total['faults'].update(row['faults'])
                for key in SUMMED:
                    total[key] += row[key]
                for mark, count in report['marks'].items():
                    if count:
                        self.marks.setdefault(mark, set()).add(name)
        return traces

    def simulate(self, program, scenarios, *options):
        done = subprocess.run([program, 'sim', *scenarios, *options, '--json', '--no-shrink', '--keep-going'], cwd=TOP,
                              stdout=subprocess.PIPE)
        if done.returncode not in (0, 5):
            raise SystemExit(f'{program} ended with {done.returncode}')
        report = json.loads(done.stdout)
        self.problems += [f'{row["scenario"]} is not as it must be: {row}' for row in report['scenarios'] if not row['good']]
        if report['failure']:
            failure = report['failure']
            self.problems.append(f'{failure["scenario"]}, seed {failure["seed"]}: {failure["promise"]}: {failure["text"]}\n'
                                 f'to see it: {failure.get("replay", "")}')
        if len(report['scenarios']) != len(scenarios):
            self.problems.append('there is a scenario that was not run')
        return report

    def missing_faults(self, scenario):
        return lines_of(scenario, 'fault') - self.rows[scenario]['faults']

    def show(self):
        for name, row in self.rows.items():
            print(f'{name:24} {row["seeds"]:6} seeds {row["cpu_ns"] / 1e9:6.1f} s {row["transactions"]:9} transactions '
                  f'{row["unknown"]:6} unknown {row["undecided"]:3} undecided')
        print(f'{self.total("simulated_ns") / 60e9:.0f} minutes simulated in {self.total("cpu_ns") / 1e9:.0f} s of a processor')

    def total(self, key):
        return sum(row[key] for row in self.rows.values())


def check_determinism(tally, plain, instrumented, scenarios):
    """The one seed that is computed twice: by another program, in other processes."""
    one = tally.run(instrumented, scenarios, 2, 2, '--marks', '--trace')
    for some in in_parts(scenarios):
        other = tally.simulate(plain, some, '--seed', '2', '--trace', '--jobs', '3')['scenarios']
        tally.problems += [f'{row["scenario"]}: seed 2 is not the same run twice' for row in other
                           if row['trace'] != one[row['scenario']]]


def look_for_rare_things(tally, instrumented, scenarios):
    """Swarm leaves out half of the faults: more seeds, of those scenarios alone that lack one, or that lead to a missing mark."""
    for seed in range(SEEDS + 1, SEEDS + RARE_SEEDS):
        wanted = {name for name in scenarios if tally.missing_faults(name)}
        for mark in marks.missing_of_volumes(tally.marks, SOAK):
            wanted.update(marks.LIKELY.get(mark, scenarios if seed <= 2 * SEEDS else ()))
        if not wanted:
            return
        tally.run(instrumented, sorted(wanted), seed, seed, '--marks')


def judge(tally, scenarios):
    """What is wrong with the whole, as sentences."""
    for name in scenarios:
        row = tally.rows[name]
        if tally.missing_faults(name):
            yield f'{name} never had {", ".join(sorted(tally.missing_faults(name)))}'
        if row['undecided'] > max(2, row['seeds'] * UNDECIDED):
            yield f'{name}: {row["undecided"]} of {row["seeds"]} checks took too long'
        if row['transactions'] < 20 * row['seeds']:
            yield f'{name} does next to nothing: {row["transactions"]} transactions'
    for name in marks.missing_of_volumes(tally.marks, SOAK):
        yield f'the mark {name} was never reached'
    if tally.total('simulated_ns') / 60e9 < MINUTES:
        yield f'less than {MINUTES} minutes were simulated'


def main(plain, instrumented=None):
    names = sorted(name[:-4] for name in os.listdir(FOLDER) if name.endswith('.scn'))
    canaries = [name for name in names if lines_of(name, 'expect') == {'broken'}]
    scenarios = [name for name in names if name not in canaries]
    tally = Tally()
    if not instrumented:
        tally.run(plain, scenarios, 1, 1)
        tally.run(plain, canaries, 1, CANARY_SEEDS)
    else:
        check_determinism(tally, plain, instrumented, scenarios)
        tally.run(instrumented, scenarios, 3, SEEDS, '--marks')
        look_for_rare_things(tally, instrumented, scenarios)
        if SOAK and subprocess.run([os.path.join(TOP, 'tests', 'sim', 'determinism.py'), plain, TOP, '--seeds', '3']).returncode:
            tally.problems.append('the other compiler gives other runs')
        tally.problems += judge(tally, scenarios)
        for name in marks.PRIMARY:
            reached = sorted(tally.marks.get(name, ()))
            print(f'mark {name:28} {len(reached):3} scenarios: {" ".join(reached[:4])}')
    tally.show()
    for problem in tally.problems:
        print(problem)
    return 1 if tally.problems else 0


if __name__ == '__main__':
    sys.exit(main(*(os.path.abspath(path) for path in sys.argv[1:3])))
