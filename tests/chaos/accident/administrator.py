# SPDX-License-Identifier: MIT
"""An administrator who knows nothing but `pactfs doctor`: runs the commands that it prints, and does the manual work that it names."""
import json
import re
import shlex
import subprocess
import time

from .oracle import Finding
from .world import say

RECOVERY_S = 150
VERDICTS = (0, 4, 5, 6)  # exit codes of doctor


class Administrator:
    def __init__(self, world, doctor):
        self.world, self.doctor = world, doctor
        self.console = world.machine('console')  # has no home
        self.invitation = self.last_said = None
        self.steps = []

    def consult(self):
        asked = time.monotonic()
        done = self.console.execute([self.doctor, 'doctor', '--json', *self.world.survivors()], code=None)
        if done.returncode not in VERDICTS:
            raise Finding(f'no advice: doctor exits with {done.returncode}: {done.stdout}{done.stderr}')
        report = json.loads(done.stdout)
        if done.stdout != self.last_said:
            say(f'doctor: {done.stdout.strip()}')
        self.last_said = done.stdout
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
        return words

    def run(self, words):
        line = shlex.join(self.fill_in(words))
        done = self.console.shell(line, code=None)
        say(f'$ {line}\n{done.stdout}{done.stderr}[exit code {done.returncode}]')
        if 'invite' in words and not done.returncode:
            self.invitation = re.search(r'PF[0-9A-Z]{20,}', done.stdout)[0]
        return done.returncode == 0

    def repair_disk(self):
        subprocess.run(['chattr', '-R', '-i', *self.world.survivors()], stderr=subprocess.DEVNULL, check=False)

    def restore_files(self):
        """There is no backup, so the files that an accident destroyed are given up. The oracle objects to any other."""
        world = self.world
        with world.mounted() as where:
            world.read_files(where)
            for name in world.unreadable:
                self.run(['rm', f'{where}/{name}'])
        world.unreadable.clear()

    def follow(self, step):
        step = step.get('otherwise') or step  # doctor has seen all machines that are left
        if step['code'] not in self.steps[-1:] + ['wait']:
            self.steps.append(step['code'])
        manual = {'repair-disk': self.repair_disk, 'restore-files': self.restore_files}.get(step['code'])
        if manual:
            manual()
        if not (step['commands'] and all(self.run(command['argv']) for command in step['commands'])):
            time.sleep(1)  # lint: sleep-ok doctor is asked again

    def recover(self):
        """Until doctor has nothing more to advise, and all files were read."""
        world, deadline = self.world, time.monotonic() + RECOVERY_S
        while time.monotonic() < deadline:
            report = self.consult()
            if not report['next'] and report['state'] in ('healthy', 'warning'):
                world.read_files()
                if world.is_called_healthy() and not world.oracle.defects:
                    return
            self.follow(report['next'] or {'code': 'wait', 'commands': []})
        findings = '; '.join(finding['text'] for finding in report['findings'])
        raise Finding(f'no recovery in {RECOVERY_S} s, after {" ".join(self.steps[:12])}: {findings}')
