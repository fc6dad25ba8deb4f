#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Every scenario with distinct seeds, each computed once, and what must be true of the whole: no promise is broken, every canary
is caught, each kind of fault that a scenario names has happened, every mark of a replicated volume is reached (marks.py), and
the plain program computes the same run as the instrumented one.

  scenarios_test.py PACTFS                  the first seed of each scenario
  scenarios_test.py PACTFS INSTRUMENTED     the seeds behind it; PACTFS_SOAK=1: a hundred times as many
"""
import json
import os
import re
import subprocess
import sys

import marks

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
FOLDER = os.path.join(TOP, 'scenarios')
SOAK = bool(os.environ.get('PACTFS_SOAK'))
SEEDS = 1400 if SOAK else 14
CANARY_SEEDS = 100  # a canary ends with the first one that catches it
MINUTES = 20 * SEEDS  # of virtual time, at least
UNDECIDED = 0.03  # of the seeds: judging disk errors leaves doubt, and takes a search
SUMMED = ('seeds', 'simulated_ns', 'cpu_ns', 'transactions', 'unknown', 'undecided')


def lines_of(scenario, key):
    """The first word of each line with this key."""
    with open(os.path.join(FOLDER, scenario + '.scn'), encoding='utf-8') as file:
        return set(re.findall(rf'^{key}\s*=\s*([a-z-]+)', file.read(), re.M))


class Tally:
    """What all runs so far have come to."""

    def __init__(self):
        self.rows, self.marks, self.problems = {}, {}, []

    def run(self, program, scenarios, first, last, *options):
        """Returns the trace of each scenario."""
        if self.problems or not scenarios:
            return {}
        report = self.simulate(program, scenarios, '--seeds', f'{first}-{last}', *options)
        for row in report['scenarios']:
            total = self.rows.setdefault(row['scenario'], {'faults': set(), **dict.fromkeys(SUMMED, 0)})
            total['faults'].update(row['faults'])
            for key in SUMMED:
                total[key] += row[key]
        for name, count in (report['marks'] or {}).items():
            self.marks[name] = self.marks.get(name, 0) + count
        return {row['scenario']: row['trace'] for row in report['scenarios']}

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
    if one:
        other = tally.simulate(plain, scenarios, '--seed', '2', '--trace', '--jobs', '3')['scenarios']
        tally.problems += [f'{row["scenario"]}: seed 2 is not the same run twice' for row in other
                           if row['trace'] != one[row['scenario']]]


def look_for_rare_things(tally, instrumented, scenarios):
    """Swarm leaves out half of the faults: more seeds, of those scenarios alone that lack one, or that lead to a missing mark."""
    for seed in range(SEEDS + 1, 5 * SEEDS, SEEDS // 2):
        wanted = {name for name in scenarios if name in tally.rows and tally.missing_faults(name)}
        wanted.update(name for mark in marks.missing_of_volumes(tally.marks, SOAK) for name in marks.LIKELY.get(mark, ()))
        tally.run(instrumented, sorted(wanted), seed, seed + SEEDS // 2 - 1, '--marks')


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
        tally.problems = tally.problems or list(judge(tally, scenarios))
        print('marks: ' + ', '.join(f'{name} {tally.marks.get(name, 0)}' for name in marks.PRIMARY))
    tally.show()
    for problem in tally.problems:
        print(problem)
    return 1 if tally.problems else 0


if __name__ == '__main__':
    sys.exit(main(*(os.path.abspath(path) for path in sys.argv[1:3])))
