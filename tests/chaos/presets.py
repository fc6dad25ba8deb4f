# SPDX-License-Identifier: MIT
"""The presets and their promises, from the program's own output."""
import dataclasses
import os
import re
import subprocess
import tempfile

LOCAL, VM = 'local', 'vm'
VARIANTS = {'coded': ('large', 'cold=rs(4+2)', 'cold-after=1s')}  # tested like presets


def names(program):
    """The program lists all its presets when it refuses an unknown one."""
    with tempfile.TemporaryDirectory() as folder:
        said = subprocess.run([program, 'demo', '--dir', os.path.join(folder, 'demo'), '--contract', 'preset=?'], cwd=folder, text=True,
                              capture_output=True, check=False, timeout=60).stderr
    lists = [re.split(r', | and | or ', found) for found in re.findall(r'[\w-]+(?:, [\w-]+)+(?: (?:and|or) [\w-]+)?', said)]
    found = max(lists, key=len, default=[])
    if 'strong' not in found:
        raise RuntimeError(f'{program} does not list its presets in: {said}')
    return found


@dataclasses.dataclass
class Promise:
    linearisable: bool  # a read returns the latest write of any machine
    multi_writer: bool  # each replica takes changes alone
    offline: bool  # a client may work on its own replica
    tolerates_failure: bool  # changes go on while one replica is away
    tolerates_disk_loss: bool  # at any moment, an acknowledged change is on two disks
    awaits_lagging: bool  # a replica that lags behind a witness cannot succeed the primary
    replaces: bool  # a replica that stays away is replaced
    chunk_copies: int  # of each chunk; 0: the volume keeps its data in the log


@dataclasses.dataclass
class Failovers:
    """Of one volume. Its contract may let it wait for a failed primary that alone has a change.

    That needs a lag at the very moment of the fault. Two such waits in a row show a witness that overtakes a healthy replica.
    """
    promise: Promise
    last_waited: bool = False

    def succeeded(self, target):
        if target == 'primary':
            self.last_waited = False

    def may_wait(self, target, cause):
        if not (self.promise.awaits_lagging and target == 'primary' and 'lacks the latest changes, as the witness' in cause):
            return False
        repeated, self.last_waited = self.last_waited, True
        return not repeated


def fragments(keys):
    """Of each chunk, with these KEY=VALUE words; 0: chunks are not erasure coded."""
    code = re.search(r'rs\((\d+)\+(\d+)\)', ' '.join(keys))
    return int(code[1]) + int(code[2]) if code else 0


def promise(explanation, contract):
    """From `explain --json`, and the lines of the contract."""
    keys = dict(line.split(' = ', 1) for line in contract.splitlines())
    visibility = ' '.join(next(topic for topic in explanation['topics'] if topic['topic'] == 'see')['sentences'][:2])
    replicas = int(keys.get('replicas', 1))
    multi_writer = keys.get('replicate') in ('gossip', 'bayou', 'available-optimistic')
    least = int(keys.get('least', 1 if multi_writer or replicas == 1 else replicas - 1))
    return Promise(linearisable=replicas == 1 or (not multi_writer and bool(re.search('lineari[sz]ab', visibility))), multi_writer=multi_writer,
                   offline=keys.get('apart', 'no') != 'no', tolerates_failure=least < replicas, tolerates_disk_loss=least > 1,
                   awaits_lagging=keys.get('witness', '0') != '0' and least == 1,
                   replaces=keys.get('replace', 'never') != 'never', chunk_copies=replicas if keys.get('data') == 'chunks' else 0)
