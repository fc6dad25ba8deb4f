# SPDX-License-Identifier: MIT
"""Follows the advice of `pactfs doctor`. tests/lint/findings.py checks that each finding is named in a call of ends().

    node.down()
    with advice.ends(node, 'node-stopped') as doctor:    # waits for the finding
        doctor.follow('start-node')                      # runs the printed commands
                                                         # waits for the finding's end
"""
import contextlib
import json
import os
import re
import shlex

from . import site
from .processes import until

STEP = re.compile(r'^(?:next|otherwise) +(.*)\n((?: +\S.*\n)*)(?:loses|LOSES) ', re.M)
DAMAGE_FOUND = 4  # an exit code of scrub and salvage


class Case(site.Case):
    """Every path needs quotes in a shell."""

    def setUp(self):
        super().setUp()
        os.mkdir(self.path())

    def path(self, *names):
        return os.path.join(self.top, "it's here", *names)


class Doctor:
    """Neither doctor nor an advised command has a default home, so one that lacks --home fails."""

    def __init__(self, machine, paths=()):
        self.machine, self.paths = machine, paths or (machine.home,)
        self.was_heard = False

    def output(self, *words):
        if not isinstance(self.machine, site.Machine):
            return self.machine.run('doctor', *self.paths, *words, code=None)
        return self.machine.run('doctor', *self.paths, *words, code=None, env={'PACTFS_HOME': self.machine.site.path('no home')}).stdout

    def diagnosis(self):
        return json.loads(self.output('--json'))

    def codes(self):
        return {finding['code'] for finding in self.diagnosis()['findings']}

    def wait(self, what, true):
        try:
            return until(what, true)
        except TimeoutError as error:
            raise TimeoutError(f'{error}; doctor says:\n{self.output()}') from None

    def paste(self, line, **values):
        """Runs a printed line as it is, without a terminal, and returns its output. `values` replace the words that a user fills in."""
        for word, value in values.items():
            line = re.sub(rf'(?<= ){word}(?= |$)', lambda _: shlex.quote(value), line)
        done = self.machine.shell(f'export PACTFS_HOME={shlex.quote(self.machine.site.path("no home"))}\n{line}', code=None)
        assert done.returncode in (0, DAMAGE_FOUND), f'{line}: exit code {done.returncode}\n{done.stdout}{done.stderr}'
        return done.stdout

    def advises(self, code, says='', otherwise=False):
        """Waits until the next step, or with `otherwise` one of its alternatives, has this code and matches. Returns its lines."""
        def printed():
            steps = [self.diagnosis()['next']]
            while steps[-1]:
                steps.append(steps[-1].get('otherwise'))
            texts = [step['text'] for step in steps[1:-1] if otherwise and step['code'] == code]
            texts += [step['text'] for step in steps[:-1][:1] if not otherwise and step['code'] == code]
            return texts and [lines for text, lines in STEP.findall(self.output()) if text in texts and re.search(says, text)]
        self.was_heard = True
        return [line.strip() for line in self.wait(f'the step {code} that says {says!r}', printed)[0].splitlines()]

    def follow(self, code, says='', otherwise=False, **values):
        """Runs the commands of that step, and returns their output."""
        lines, output = self.advises(code, says, otherwise), ''
        assert lines, f'the step {code} has no command'
        for line in lines:
            output += self.paste(line, **values)
            if invitation := re.search(r'PF[0-9A-Z]{20,}', output):
                values['CODE'] = invitation[0]
        return output

    def notes(self, says):
        """A notice has no step. Returns the match in its printed sentence."""
        self.was_heard = True
        return self.wait(f'a notice that says {says!r}', lambda: re.search(rf'^notice .*?(?:\n +.*?)*?{says}', self.output(), re.M))


@contextlib.contextmanager
def ends(machine, *codes, paths=()):
    """Doctor, run on that machine for these paths or for its home, has all these findings before the block, and none after it."""
    doctor = Doctor(machine, paths)
    doctor.wait(f'the findings {codes}', lambda: doctor.codes().issuperset(codes))
    yield doctor
    assert doctor.was_heard, 'the test has not looked at the advice'
    doctor.wait(f'the end of {codes}', lambda: doctor.codes().isdisjoint(codes))
