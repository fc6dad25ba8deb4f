#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Strikes real cells with accidents, alone and in pairs, and recovers only by what `pactfs doctor` prints. Needs root.

Every synced file that is still on some disk must be readable afterwards, and "healthy" must never be false.
Exit code 0: nothing was found; 1: findings; 2: bad arguments; 77: it cannot run here. The seed decides all but timing.
"""
import argparse
import itertools
import os
import pathlib
import random
import subprocess
import sys
import tempfile
import time
import traceback
from concurrent.futures import ThreadPoolExecutor

from accident.administrator import Administrator
from accident.catalogue import ACCIDENTS, ANY_TIME
from accident.world import CHUNKED, KINDS, World, say
from harness import PACTFS, case, machines, supervisor


def parse_round(text):
    kind, names, seed = text.split(':')
    if not all(name in ACCIDENTS and kind in ACCIDENTS[name].kinds for name in names.split('+')):
        raise ValueError(text)
    return kind, [ACCIDENTS[name]() for name in names.split('+')], int(seed)


def parse():
    listed = '\n'.join(f'  {name:18} {accident.__doc__}{" (chunks)" * (accident.kinds == CHUNKED)}' for name, accident in ACCIDENTS.items())
    parser = argparse.ArgumentParser(description=__doc__, epilog=f'kinds: {", ".join(KINDS)}\n\naccidents:\n{listed}',
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add('--pactfs', type=os.path.abspath, default=PACTFS, help='the program to test (default: $PACTFS, or build/pactfs)')
    add('--doctor', type=os.path.abspath, metavar='PROGRAM', help='takes the advice from another program, for a release without doctor')
    add('--seed', type=int, default=random.randrange(1 << 20), help='default: a random one')
    add('--rounds', type=int, default=100, help='each accident alone, then pairs (default: 100)')
    add('--kinds', type=lambda text: text.split(','), default=list(KINDS), help='with commas (default: all); `coded` has rs(4+2)')
    add('--cells', type=int, default=2, help='rounds at a time (default: 2)')
    add('--recovery', type=int, default=180, metavar='S', help='a recovery may take so long (default: 180)')
    add('--logs', metavar='DIR', help='keep the transcripts and logs of rounds with findings there')
    add('named', nargs='*', metavar='KIND:A+B:SEED', help='only these rounds; a single one prints its transcript')
    options = parser.parse_args()
    options.doctor = options.doctor or options.pactfs
    if not os.access(options.pactfs, os.X_OK):
        parser.error(f'{options.pactfs} is no program; run make, or give --pactfs')
    if options.rounds < 1 or options.cells < 1:
        parser.error('--rounds and --cells must be at least 1')
    for kind in set(options.kinds) - set(KINDS):
        parser.error(f'there is no kind {kind}; there are: {", ".join(KINDS)}')
    for text in options.named:
        try:
            parse_round(text)
        except ValueError:
            parser.error(f'{text} is no round; write it as strong:clone+two-dead:1, with the kinds and accidents of --help')
    return options


def schedule(seed, kinds):
    """Endless. Each pass has every accident in random order: alone in the first, and with a random partner in the others."""
    rng, seeds = random.Random(seed), itertools.count(seed)
    for turn in itertools.count():
        for name in rng.sample(list(ACCIDENTS), len(ACCIDENTS)):
            possible = [kind for kind in ACCIDENTS[name].kinds if kind in kinds]
            if not possible:
                continue
            kind = rng.choice(possible)
            partners = [other for other, accident in ACCIDENTS.items() if other != name and kind in accident.kinds]
            yield f'{kind}:{name}{"+" + rng.choice(partners) if turn else ""}:{next(seeds)}'


def play(world, accidents, options):
    """Returns the steps of the recovery."""
    for accident in accidents:
        accident.begin(world)
    world.grow(max(accident.nodes for accident in accidents))
    world.create_volume([key for accident in accidents for key in accident.keys])
    administrator = Administrator(world, options.doctor, options.recovery)
    for number, accident in enumerate(sorted(accidents, key=lambda one: one.stage)):
        if number and accident.stage < ANY_TIME:
            administrator.recover()
            world.grow(accident.nodes)
        say(f'accident: {accident.name}')
        accident.strike(world)
    administrator.recover()
    for accident in accidents:
        accident.check(world)
    world.write_files()
    world.read_files()
    world.wait_coded()
    world.find_members()
    return administrator.steps


def run_round(options, text):
    """In this process. Its last line of output is the outcome."""
    supervisor.supervise()
    if not supervisor.isolated:
        case.skip_all('needs namespaces of its own')
    kind, accidents, seed = parse_round(text)
    top, findings = os.path.realpath(tempfile.mkdtemp(prefix='pactfs-accident-')), []
    try:
        steps = play(World(top, options.pactfs, kind, random.Random(seed)), accidents, options)
    except Exception as error:
        traceback.print_exc(file=sys.stdout)
        findings.append(str(error) or repr(error))
    finally:
        case.end_processes()
        findings[:0] = supervisor.reports().values()
        if findings and options.logs:
            case.save_logs(top, os.path.join(options.logs, text))
        case.remove_folder(top)
    print('FINDING ' + ' '.join(findings[0].split()) if findings else ' '.join(['clean', *steps]))
    return int(bool(findings))


def spawn_round(options, text):
    """True: it is clean."""
    began, logs = time.monotonic(), ['--logs', options.logs] if options.logs else []
    done = subprocess.run([sys.executable, __file__, '--pactfs', options.pactfs, '--doctor', options.doctor, '--recovery', str(options.recovery),
                           *logs, text], capture_output=True, text=True, errors='replace', check=False)
    print(f'{text:48} {time.monotonic() - began:4.0f} s  {"".join((done.stdout or done.stderr).splitlines()[-1:])[:600]}', flush=True)
    if done.returncode and options.logs:
        os.makedirs(os.path.join(options.logs, text), exist_ok=True)
        pathlib.Path(options.logs, text, 'transcript').write_text(done.stdout + done.stderr)
    return done.returncode == 0


def main():
    options = parse()
    if len(options.named) == 1:
        return run_round(options, options.named[0])
    if obstacle := machines.why_not():
        case.skip_all(obstacle)
    rounds = options.named or list(itertools.islice(schedule(options.seed, options.kinds), options.rounds))
    with ThreadPoolExecutor(options.cells) as pool:
        failed = [text for text, clean in zip(rounds, pool.map(lambda text: spawn_round(options, text), rounds)) if not clean]
    if failed:
        print(f'again: {sys.argv[0]} --pactfs {options.pactfs}', *failed)
    print(f'{len(rounds)} rounds of accidents, {len(failed)} with findings')
    return int(bool(failed))


if __name__ == '__main__':
    sys.exit(main())
