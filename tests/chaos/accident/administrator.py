# SPDX-License-Identifier: MIT
"""An administrator who knows nothing but `pactfs doctor`: runs the commands that it prints, and does the manual work that it names."""
import json
import os
import re
import shlex
import subprocess
import time

from harness import site

from .oracle import Finding
from .world import say

WAIT_S = 60  # before the alternative to waiting is taken
DAMAGE_FOUND = 4
VERDICTS = (0, 4, 5, 6)  # exit codes of doctor


class Administrator:
    def __init__(self, world, doctor, recovery_s):
        self.world, self.doctor, self.recovery_s = world, doctor, recovery_s
        self.console = world.machine('console')  # has no home
        self.invitation = self.last_said = None
        self.steps, self.acted = [], 0.0

    def consult(self):
        asked = time.monotonic()
        done = self.console.execute([self.doctor, 'doctor', '--json', *self.world.survivors()], code=None)
        if done.returncode not in VERDICTS:
            raise Finding(f'no advice: doctor exits with {done.returncode}: {done.stdout}{done.stderr}')
        report = json.loads(done.stdout)
        said = '\n    '.join([report['state'], *(finding['text'] for finding in report['findings']), json.dumps(report['next'])])
        if said != self.last_said:
            say(f'doctor: {said}')
        self.last_said = said
        self.world.is_called_healthy()
        if report['state'] == 'healthy':
            self.world.oracle.judge_healthy('doctor', asked)
        return report

    def fill_in(self, words):
        """Replaces the placeholders."""
        if 'HOME' in words:
            node = self.world.new_node()
            values = {'CODE': self.invitation, 'HOME': node.home, 'ADDRESS': node.address}
            return [values.get(word, word) for word in words] + ['--name', node.name]
        if 'ADDRESS' in words:
            node = next(node for node in self.world.machines if node.home in words)
            node.address = self.world.new_address()
            return [node.address if word == 'ADDRESS' else word for word in words]
        values = {'DIR': self.world.path('set-aside'), 'KEY': self.world.key_backup}
        return [values.get(word, word) for word in words]

    def run(self, words):
        for node in self.world.running():
            if words[1:3] == ['leave', node.name]:
                node.expect_exit()
        line = shlex.join(self.fill_in(words))
        done = self.console.shell(line, code=None, timeout=self.recovery_s)
        say(f'$ {line}\n{done.stdout}{done.stderr}[exit code {done.returncode}]')
        self.world.promote_strays()
        if 'invite' in words and not done.returncode:
            self.invitation = re.search(r'PF[0-9A-Z]{20,}', done.stdout)[0]
        return done.returncode in (0, DAMAGE_FOUND)

    def repair_disk(self, _):
        subprocess.run(['chattr', '-R', '-i', *self.world.survivors()], stderr=subprocess.DEVNULL, check=False)

    def restore_files(self, step):
        """There is no backup, so the files that an accident destroyed are given up, with their old versions. The oracle objects to any other."""
        world = self.world
        with world.mounted() as where:
            world.read_files(where)
            for name in world.unreadable:
                if 'truncate -s 0' in step['text']:
                    self.run(['truncate', '-s', '0', f'{where}/{name}'])
                self.run(['rm', f'{where}/{name}'])
        world.unreadable.clear()
        self.delete_snapshots(step)
        for command in step.get('otherwise', {}).get('commands', ()):  # drops the old versions
            self.run(command['argv'])

    def delete_snapshots(self, _):
        for name in self.world.read_snapshots():
            self.world.any_node().run('snapshot', 'delete', self.world.volume, name, code=None)

    def copy_back(self):
        """The files that only the quarantine has."""
        source = self.world.path('set-aside')
        with self.world.mounted() as where:
            for name in sorted(set(os.listdir(source)) - set(os.listdir(where))):
                self.steps.append('(copied)')
                site.write(f'{where}/{name}', site.read(f'{source}/{name}'))
        self.run(['pactfs', 'umount', source])

    def follow(self, step):
        code = step['code']
        # doctor has seen all machines that are left.
        if step.get('otherwise') and (code == 'start-machine' or code == 'wait' and time.monotonic() - self.acted > WAIT_S):
            self.follow(step['otherwise'])
            return
        if code not in self.steps[-1:] + ['wait']:
            self.steps.append(code)
        if manual := {'repair-disk': self.repair_disk, 'restore-files': self.restore_files, 'delete-snapshots': self.delete_snapshots}.get(code):
            manual(step)
        if all(self.run(command['argv']) for command in step['commands']) and code == 'read-quarantine':
            self.copy_back()
            self.follow(step['otherwise'])
        if code != 'wait':
            self.acted = time.monotonic()

    def recover(self):
        """Until doctor has nothing more to advise, and all files and snapshots were read."""
        world, deadline = self.world, time.monotonic() + self.recovery_s
        self.acted = time.monotonic()
        while time.monotonic() < deadline:
            report = self.consult()
            if report['next'] and report['next']['code'] != 'upgrade':
                self.follow(report['next'])
            else:
                world.read_files()
                if world.is_called_healthy() and not world.oracle.defects:
                    world.read_snapshots()
                    return
            time.sleep(min(time.monotonic() - self.acted + 1, 3))  # lint: sleep-ok doctor is asked again
        findings = '; '.join(finding['text'] for finding in report['findings'])
        raise Finding(f'no recovery in {self.recovery_s} s, after {" ".join(self.steps[:12])}: {findings}')
