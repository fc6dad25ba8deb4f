# SPDX-License-Identifier: MIT
"""The search for a seed that catches a mutant, and the file that remembers it.

The noted seed is only a shortcut. Without it several leads are followed in turn, each with a share of the runs:

  1. the scenario or program that caught the mutant last;
  2. the scenarios that catch other mutants of the same source file;
  3. the scenarios that are named after the mutant, or after its source file or folder;
  4. everything else.

The limits count seeds and not time, so a busy machine finds the same seed.
"""
import fcntl
import functools
import os
import pathlib
import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from catcher import Catcher, Failure, Sim, in_parts, scenario_name

TOP = pathlib.Path(__file__).resolve().parents[2]
FIRST_RUNS = 8  # of a lead; each next batch is twice as long
NOTED_SEEDS = 2000  # at least; more for a mutant that needed many before
RELATED_SEEDS = 200
HEADING = '# Written by make mutants: mutant, who catches it, in which scenario or program, with which seed.\n'


class Note(NamedTuple):
    catcher: str
    where: str  # a scenario or program; '' if the catcher has only one
    seed: int


def parse_notes(lines: Iterable[str]) -> dict[str, Note]:
    rows = [line.split() for line in lines if line.strip() and not line.startswith('#')]
    return {name: Note(catcher, '' if where == '-' else where, int(seed)) for name, catcher, where, seed in rows}


def read_notes(path: str | None) -> dict[str, Note]:
    if not path or not os.path.exists(path):
        return {}
    with open(path, encoding='ascii') as file:
        fcntl.flock(file, fcntl.LOCK_SH)
        return parse_notes(file)


def write_notes(path: str, found: dict[str, Note], mutants: Collection[str]) -> None:
    """Drops the rows of mutants that no longer exist. Several searches may share the file."""
    with open(path, 'a+', encoding='ascii') as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        file.seek(0)
        notes = parse_notes(file) | found
        file.truncate(0)
        file.write(HEADING + ''.join(f'{name} {note.catcher} {note.where or "-"} {note.seed}\n'
                                     for name, note in sorted(notes.items()) if name in mutants))


@functools.cache
def mutants_by_source() -> dict[pathlib.Path, set[str]]:
    found = {path: set(re.findall(r'\bMUTANT\((\w+)\)', path.read_text(encoding='utf-8'))) for path in TOP.glob('src/**/*.[ch]')}
    return {path: names for path, names in found.items() if names}


@functools.cache
def all_scenarios() -> list[str]:
    """A canary fails without a mutant."""
    return [str(path) for path in sorted(TOP.glob('scenarios/*.scn'))
            if not re.search(r'^expect\s*=\s*broken', path.read_text(encoding='utf-8'), re.M)]


@dataclass
class Lead:
    catcher: Catcher
    limit: int
    share: float
    tried: int = 0  # seeds

    def width(self) -> int:
        """The runs that one seed costs."""
        return max(1, len(self.catcher.scenarios)) if isinstance(self.catcher, Sim) else 1

    def batch_end(self) -> int:
        return min(self.limit, 2 * self.tried + max(1, FIRST_RUNS // self.width()))

    def cost(self) -> float:
        """After its next batch."""
        return self.batch_end() * self.width() / self.share


def leads_among(sim: Sim, scenarios: list[str], limit: int, share: float) -> list[Lead]:
    parts = in_parts(scenarios)
    return [Lead(sim.of(part), limit, share / len(parts)) for part in parts]


def related_leads(sim: Sim, scenarios: Sequence[str], mutant: str, notes: dict[str, Note]) -> list[Lead]:
    sources = {path: names for path, names in mutants_by_source().items() if mutant in names}
    neighbours = {notes[name].where for names in sources.values() for name in names - {mutant} if name in notes}
    names = [mutant, *(f'{path.parent.name}_{path.stem}' for path in sources)]
    words = {word.removesuffix('s') for name in names for word in name.split('_')}
    namesakes = [path for path in scenarios if scenario_name(path).split('-')[0].removesuffix('s') in words]
    return (leads_among(sim, [path for path in scenarios if scenario_name(path) in neighbours], RELATED_SEEDS, 2) +
            leads_among(sim, namesakes, RELATED_SEEDS, 2))


class Search:
    """For one mutant. With `anywhere` it also tries the scenarios that the catchers were not given."""

    def __init__(self, mutant: str, catchers: Sequence[Catcher], notes: dict[str, Note], anywhere: bool) -> None:
        self.mutant, self.catchers, self.notes = mutant, catchers, notes
        self.sims = [catcher for catcher in catchers if isinstance(catcher, Sim)]
        self.given = [path for sim in self.sims for path in sim.scenarios]
        names = set(map(scenario_name, self.given))
        self.others = [path for path in all_scenarios() if scenario_name(path) not in names] if anywhere and self.given else []
        self.faults: list[Failure] = []  # that need no mutant

    def noted_catcher(self, note: Note) -> Catcher | None:
        catchers = [*self.catchers, *(sim.of(self.others) for sim in self.sims[:1] if self.others)]
        return next(filter(None, (catcher.at(note.where) for catcher in catchers if catcher.name == note.catcher)), None)

    def leads(self) -> Iterator[Lead]:
        if self.sims:
            yield from related_leads(self.sims[0], self.given + self.others, self.mutant, self.notes)
        yield from (Lead(catcher, catcher.limit, 1) for catcher in self.catchers)
        if self.others:
            yield from leads_among(self.sims[0], self.others, self.sims[0].limit, 1)

    def is_proof(self, catcher: Catcher, failure: Failure) -> bool:
        """A run that only took too long proves nothing, nor does one that also fails without the mutant."""
        if failure.promise == 'hang':
            return False
        fault = None if catcher.seedless else (catcher.at(failure.where) or catcher).run(failure.seed, failure.seed)
        self.faults += [fault] if fault else []
        return not fault

    def follow(self, leads: list[Lead]) -> tuple[Catcher, Failure] | None:
        while leads := [lead for lead in leads if lead.tried < lead.limit]:
            lead = min(leads, key=Lead.cost)
            failure = lead.catcher.run(lead.tried + 1, lead.batch_end(), self.mutant)
            if failure and self.is_proof(lead.catcher, failure):
                return lead.catcher, failure
            lead.tried = max(failure.seed, lead.tried + 1) if failure else lead.batch_end()
        return None

    def run(self) -> tuple[Catcher, Failure] | None:
        note = self.notes.get(self.mutant)
        noted = self.noted_catcher(note) if note else None
        if not note or not noted:
            return self.follow(list(self.leads()))
        failure = noted.run(note.seed, note.seed, self.mutant)
        if failure and failure.promise != 'hang':
            return noted, failure
        again = [] if noted.seedless else [Lead(noted, max(NOTED_SEEDS, 8 * note.seed), 8)]
        return self.follow([*again, *self.leads()])
