# SPDX-License-Identifier: MIT
"""The table of preset by feature: each feature is tried on a healthy volume of each preset."""
import argparse
import re

import shell
from activity import Wrong
from chores import CHORES, Chores, Refused
from deployment import Local, Unsettled
from faults import Fault
from rounds import Round

WORKS, REFUSED, NO_CELL, FAILS, MISLEADS = 'works', 'refused', 'needs a cell', 'FAILS', 'FALSE CAUSE'
BAD = (FAILS, MISLEADS)
COMMANDS = {'snapshot': '`pactfs snapshot create` and `pactfs restore`; with `local`, `mkdir .snapshots/NAME`', 'backup': '`pactfs backup create` and `restore`',
            'quota': '`pactfs quota set`', 'scrub': '`pactfs scrub`', 'move': '`pactfs volume move`: another replica becomes the primary',
            'relocate': '`pactfs volume set --on`: a replica moves to another node', 'txn': '`pactfs txn`',
            'take': '`pactfs hoard create`: disconnected operation'}
CELL_ONLY = ('move', 'relocate', 'txn', 'take')
# All processes run the same program, so a version cannot be the cause.
FALSE_CAUSE = re.compile(r'(earlier|older) version of PactFS|version from before|upgrade', re.IGNORECASE)


def outcome(chores, name):
    if name in CELL_ONLY and isinstance(chores.deployment, Local):
        return NO_CELL, ''
    try:
        chores.run(name)
        return WORKS, ''
    except Refused as refusal:
        said = refusal.failure.said.removeprefix('pactfs: ').replace(chores.user.mount, 'MOUNT')
        said = re.sub(r' --home \S+', '', said).replace(f'/{chores.round.folder}/{chores.name}/{chores.own}', '/DIR')
        if refusal.failure.code not in (1, 2):
            return FAILS, str(refusal)
        return MISLEADS if FALSE_CAUSE.search(said) else REFUSED, said
    except (Wrong, shell.Failed, Unsettled) as failure:
        return FAILS, str(failure)


def row(deployment, names=CHORES):
    """feature -> (outcome, what the program said)"""
    round_ = Round(deployment, Fault(deployment, 'none', 'all', argparse.Namespace(hold=0)), 0)
    chores = round_.add(Chores, 'features', deployment.users[:1])
    found = {name: outcome(chores, name) for name in names}
    shell.sh(chores.user.mount, f'rm -r {round_.folder}; sync .')
    return found


def usable(deployment):
    """The chores for the rounds: those that the preset does not refuse. The two slow ones are not tried first."""
    found = row(deployment, ('snapshot', 'backup', 'quota', 'move', 'txn'))
    names = [name for name, (result, _) in found.items() if result in (WORKS, FAILS)] + ['scrub']
    return names + ['relocate', 'migrate', 'emigrate'] * ('move' in names)


def markdown(rows):
    """rows: preset -> row()"""
    lines = ['| preset | ' + ' | '.join(CHORES) + ' |', '|---' * (len(CHORES) + 1) + '|']
    lines += [f'| `{preset}` | ' + ' | '.join(found[name][0] for name in CHORES) + ' |' for preset, found in rows.items()]
    lines += ['', '| feature | command |', '|---|---|'] + [f'| {name} | {COMMANDS[name]} |' for name in CHORES]
    causes = {}
    for name in CHORES:
        for preset, found in rows.items():
            if found[name][1]:
                causes.setdefault((name, found[name][1]), []).append(f'`{preset}`')
    lines += ['', '## Refusals', '', '| feature | presets | message |', '|---|---|---|']
    return '\n'.join(lines + [f'| {name} | {", ".join(names)} | {said.replace("|", "/")} |' for (name, said), names in causes.items()])


def outcomes(text):
    """preset -> feature -> outcome, from the first table that markdown() wrote into the text."""
    table = re.search(r'^\| preset \|.*(\n\|.*)*', text, re.MULTILINE).group().splitlines()
    head, _, *rows = ([cell.strip(' `') for cell in line.strip('|').split('|')] for line in table)
    return {cells[0]: dict(zip(head[1:], cells[1:])) for cells in rows}
