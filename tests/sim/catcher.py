# SPDX-License-Identifier: MIT
"""Programs that try seeds, in one form: `pactfs-instrumented sim` over scenarios, and `cut_instrumented`.

A catcher runs seeds FIRST to LAST, with one mutant switched on or none, and says what failed first:
a Failure, or None. It raises Trouble when the program did something else than to pass or to fail.
"""
import contextlib
import copy
import json
import os
import re
import resource
import signal
import subprocess


class Trouble(Exception):
    pass


class Failure:
    def __init__(self, seed, where, promise, text):
        self.seed, self.where, self.promise, self.text = seed, where, promise, text


class Catcher:
    """Subclasses fill in command() and judge(). The counts of marks seen so far are in self.marks."""
    name = ''
    seedless = False  # it does the same with every seed
    limit = 1  # the last seed that a search tries

    def __init__(self, program, timeout):
        self.program, self.timeout, self.marks = program, timeout, {}

    def run(self, first, last, mutant=None, marks=False):
        command = self.command(first, last) + (['--mutant', mutant] if mutant else [])
        code, out, err = execute(command + (['--marks'] if marks else []), self.timeout)
        failure = self.judge(code, out, err, first, last, mutant)
        if marks and failure is None:
            for name, count in self.counts(out).items():
                self.marks[name] = self.marks.get(name, 0) + count
        return failure

    def at(self, where):
        """The same catcher, for what one scenario or program notices; None: it has no such one."""
        return None if where else self

    def table(self, option):
        """The rows of --list-mutants or --list-marks: {name: text}."""
        code, out, err = execute([word for word in self.command(1, 1) if word != '--json'] + [option], self.timeout)
        if code != 0:
            raise Trouble(f'{self.program} {option} ended with {code}: {last_line(err)}')
        return {row['name']: row['text'] for row in json.loads(out)}

    def aborted(self, err, first, last, mutant):
        """The program ended without saying with which seed: halves the range until it is one seed."""
        while first < last:
            middle = (first + last) // 2
            code, _, more = execute(self.command(first, middle) + (['--mutant', mutant] if mutant else []),
                                    self.timeout)
            if code == 0:
                first = middle + 1
            else:
                last, err = middle, more
        return Failure(first, '', 'invariant', last_line(err))


PATIENCE = 10  # seconds of real time for one seed; a checker may search for long when a promise is broken


class Sim(Catcher):
    """exit 0: all seeds clean; 5: a promise was broken. --json: one object."""
    name = 'sim'
    patience = PATIENCE

    def __init__(self, program, scenarios, timeout=600, jobs=1):
        super().__init__(program, timeout)
        self.scenarios, self.jobs = scenarios, jobs

    def command(self, first, last):
        return [self.program, 'sim', *self.scenarios, '--seeds', f'{first}-{last}', '--jobs', str(self.jobs),
                '--json', '--no-shrink', '--patience', str(self.patience)]

    def of(self, scenarios):
        one = copy.copy(self)
        one.scenarios = scenarios
        return one

    def at(self, where):
        scenarios = [path for path in self.scenarios or [where] if scenario_name(path) == where]
        return self.of(scenarios) if scenarios else None

    def judge(self, code, out, err, first, last, mutant):
        if code in (-6, 134):
            return self.aborted(err, first, last, mutant)
        if code not in (0, 5):
            raise Trouble(f'sim ended with {code}: {last_line(err)}')
        failure = parse_object(out).get('failure')
        if (failure is not None) != (code == 5):
            raise Trouble(f'sim ended with {code}, but its report says otherwise')
        if failure is None:
            return None
        return Failure(failure['seed'], scenario_name(failure['scenario']), failure['promise'], first_line(failure['text']))

    @staticmethod
    def counts(out):
        return parse_object(out)['marks']


class Primary(Sim):
    """The same program over the scenarios of a replicated volume."""
    name = 'primary'


class Cut(Catcher):
    """exit 1: "FAILED in volume SEED...: what" on stderr."""
    name = 'cut'
    PROMISES = (  # what its sentences stand for: the laws in cut_world.h
        ('only the first', 'P2 durability'), ('no prefix', 'P1 prefix'), ('structural check', 'P4 structure'),
        ('cannot be opened', 'P5 start'), ('cannot be read', 'P5 reading'), ('made again', 'P5 rebuild'),
        ('aborted', 'invariant'), ('differs', 'P1 prefix'), ('', 'P6 use'))

    def __init__(self, program, timeout=600):
        super().__init__(program, timeout)

    def command(self, first, last):
        return [self.program, '--seed', str(first), '--volumes', str(last - first + 1), '--points', str(1 << 60)]

    def judge(self, code, out, err, first, last, mutant):
        if code == 0:
            return None
        found = re.search(r'FAILED in volume (\d+)[^:]*: (.*)', err)
        if code != 1 or not found:
            raise Trouble(f'cut ended with {code}: {last_line(err)}')
        text = found.group(2)
        promise = next(promise for part, promise in self.PROMISES if part in text)
        return Failure(int(found.group(1)), '', promise, first_line(err) if promise == 'invariant' else text)

    @staticmethod
    def counts(out):
        return json.loads(out[out.index('{'):])


class Replica(Cut):
    """The same main program over other laws: those in replica_cut.c."""
    name = 'replica'
    PROMISES = (
        ('only the first', 'Q1 durability'), ('no prefix', 'Q1 prefix'), ('a tail', 'Q2 tail'),
        ('cannot be opened', 'Q1 start'), ('cannot be read', 'Q1 reading'), ('differs from the other', 'Q4 equality'),
        ('catch up', 'Q4 equality'), ('aborted', 'invariant'), ('', 'Q1 use'))


FAILED = re.compile(r'^\[  (?:FAILED|ERROR )  \] (\w+)$', re.M)  # as cmocka says it after each test; ERROR if its teardown fails
RUN = re.compile(r'^\[ RUN      \] (\w+)$', re.M)  # and before it


class Manager(Catcher):
    """Schedules by hand, the same for every seed: exit code 0, or how many of them failed."""
    name = 'manager'
    seedless = True

    def __init__(self, program, timeout=120):
        super().__init__(program, timeout)
        self.case = []  # the only test case that is run

    def command(self, first, last):
        return [self.program]

    def at(self, where):
        program, _, case = where.partition(':')
        one = copy.copy(self)
        one.case = [case] if case else []
        return one if program in ('', os.path.basename(self.program)) else None

    def run(self, first, last, mutant=None, marks=False):
        if not mutant or marks:
            return super().run(first, last, mutant, marks)
        return self.judge(*execute_until(FAILED, self.command(first, last) + ['--mutant', mutant, *self.case], self.timeout), first, last, mutant)

    def judge(self, code, out, err, first, last, mutant):
        where = ':'.join([os.path.basename(self.program), *self.last_case(out + err)])
        if code == 0:
            return None
        if code in (-6, 134):
            return Failure(1, where, 'invariant', last_line(err))
        found = FAILED.findall(out + err)
        if not found:
            raise Trouble(f'{os.path.basename(self.program)} ended with {code}: {last_line(err)}')
        return Failure(1, where, 'law', ', '.join(sorted(set(found))))

    @staticmethod
    def last_case(output):
        return RUN.findall(output)[-1:]


class Apart(Manager):
    """The same, of machines that were cut off."""
    name = 'apart'


class Lazy(Manager):
    """The same, of replicas that all take changes."""
    name = 'lazy'


class Byzantine(Manager):
    """The same, of replicas that may lie."""
    name = 'byzantine'


class Journey(Manager):
    """The same with real replicas, agents and copies; here seeds differ."""
    name = 'journey'
    seedless = False

    def command(self, first, last):
        return [self.program, str(first), str(last - first + 1)]

    @staticmethod
    def last_case(output):
        return []  # its command line has no place for one


def in_parts(scenarios):
    """As many as one command line takes."""
    return [scenarios[first:first + 60] for first in range(0, len(scenarios), 60)]


def scenario_name(path):
    return os.path.basename(path).removesuffix('.scn')


@contextlib.contextmanager
def running(command, timeout, stderr):
    """The timeout counts processor time, because these tests run at idle priority."""
    try:
        program = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=stderr, errors='replace', text=True)
    except OSError as error:
        raise Trouble(f'{command[0]} cannot be run: {error}') from None
    with program:
        with contextlib.suppress(OSError):  # it has ended, or has a lower limit
            resource.prlimit(program.pid, resource.RLIMIT_CPU, (timeout, timeout + 1))
        yield program
    if program.returncode == -signal.SIGXCPU:
        raise Trouble(f'{os.path.basename(command[0])} did not end within {timeout} s of processor time')


def execute(command, timeout):
    with running(command, timeout, subprocess.PIPE) as program:
        out, err = program.communicate()
    return program.returncode, out, err


def execute_until(pattern, command, timeout):
    """The same, but ends the program when a line has the pattern: the rest would only take time."""
    lines = []
    with running(command, timeout, subprocess.STDOUT) as program:
        for line in program.stdout:
            lines.append(line)
            if pattern.search(line):
                program.kill()
                return 1, '', ''.join(lines)
    return program.returncode, '', ''.join(lines)


def parse_object(out):
    try:
        return json.loads(out)
    except ValueError:
        raise Trouble(f'no JSON was printed, but: {last_line(out)}') from None


def first_line(text):
    return text.strip().split('\n')[0]


def last_line(text):
    return text.strip().split('\n')[-1]


def catchers_of(options):
    """From the command line: --sim PROGRAM with --scenarios, --cut PROGRAM, --replica PROGRAM; in this order."""
    found = []
    if options.sim:
        found.append(Sim(options.sim, options.scenarios))
    if getattr(options, 'primary', None):
        found += [Primary(options.primary, some) for some in in_parts(options.scenarios) or [[]]]
    found += [Manager(program) for program in getattr(options, 'manager', None) or []]
    if getattr(options, 'apart', None):
        found.append(Apart(options.apart))
    found += [Lazy(program) for program in getattr(options, 'lazy', None) or []]
    if getattr(options, 'journey', None):
        found.append(Journey(options.journey))
    found += [Byzantine(program) for program in getattr(options, 'byzantine', None) or []]
    if options.cut:
        found.append(Cut(options.cut))
    if options.replica:
        found.append(Replica(options.replica))
    return found
