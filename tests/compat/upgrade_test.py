#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A cell of a release is upgraded node by node, and then its mounts, under the work and the verdicts of tests/chaos.

PACTFS_RELEASED names the release's program; with_release.py builds one from git. Arguments: presets, or `chunks`
for a `strong` volume that is switched to data = chunks while the release's mounts still use it (default: all).
"""
import argparse
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '..', 'chaos'))
import deployment as deployments  # noqa: E402
import faults  # noqa: E402
import features  # noqa: E402
import presets  # noqa: E402
from deployment import mm  # noqa: E402
from rounds import Round  # noqa: E402

NEW = mm.BINARY
OPTIONS = argparse.Namespace(hold=2, patience=60)
RECOVERY_S = 120
CHUNKS = 'chunks'


class Upgrade(faults.Fault):
    """As the manual says: restart one node, wait until the volume is healthy, go to the next."""
    harmless = False  # an administrator's command may meet a node that is down

    def strike(self):
        mm.BINARY = NEW
        for node in self.deployment.nodes:
            code = node.down()
            if code:
                raise RuntimeError(f'node {node.name} ended with {code}')
            node.up()
            self.deployment.wait_healthy()
            self.deployment.barrier()


class Switch(faults.Fault):
    """The volume gets data = chunks while programs write."""
    harmless = False  # so it strikes after they have begun; their calls must still succeed
    large_files = 5  # enough to start the migration at once

    def strike(self):
        self.deployment.command(self.victim, 'volume', 'set', self.deployment.volume, 'data=chunks')
        self.deployment.read_promise()

    def heal(self):
        self.deployment.expect('data has migrated into chunks', self.deployment.chunk_copies)


def upgrade(old, case):
    """Yields (kind, sentence)."""
    mm.BINARY, preset = old, 'strong' if case == CHUNKS else case
    with deployments.running(preset, RECOVERY_S) as deployment:
        chores, known = features.usable(deployment), {'barriers'}
        during = Round(deployment, Upgrade(deployment, 'upgrade', 'all', OPTIONS), preset)
        during.run([name for name in chores if name != 'move'], known)
        yield from during.findings
        if during.findings:
            if logs := os.environ.get('PACTFS_TEST_LOGS'):
                deployment.save_logs(os.path.join(logs, f'upgrade-{case}'))
            return
        if case == CHUNKS:
            switch = Round(deployment, Switch(deployment, 'switch', 'all', OPTIONS), preset)
            switch.run(chores, known)
            yield from switch.findings
        for user in deployment.users:
            user.machine.umount(user.mount)
            user.machine.mount(deployment.volume, os.path.basename(user.mount))
        after = Round(deployment, faults.Fault(deployment, 'none', 'all', OPTIONS), preset)
        after.run(chores, known)
        yield from after.findings
        yield from during.recheck()
        deployment.command(deployment.nodes[0], 'scrub', deployment.volume)


def main():
    given = os.environ.get('PACTFS_RELEASED')
    obstacle = mm.why_not() or (None if given else 'set PACTFS_RELEASED, or run: make upgrade')
    if obstacle:
        print(f'skipped: {obstacle}')
        return 77
    os.environ['PACTFS_WAYS'] = 'kept'
    failed, old = False, os.path.abspath(given)
    for preset in sys.argv[1:] or [*(name for name in presets.names(old) if name != presets.LOCAL), CHUNKS]:
        findings = list(upgrade(old, preset))
        print(f'{preset}: {"FAILED" if findings else "upgraded"}', *(f'    {kind}: {sentence}' for kind, sentence in findings),
              sep='\n', flush=True)
        failed |= bool(findings)
    return int(failed)


if __name__ == '__main__':
    mm.supervise()
    sys.exit(main())
