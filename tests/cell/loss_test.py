#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Changes that a mount has answered are made later, or else kept and reported."""
import errno
import json
import os
import signal
import subprocess
import sys
from pathlib import Path

from harness import cell
from harness.cell import Mounting
from harness.processes import PACTFS, PATIENCE_S


def fsync_error(fd):
    try:
        os.fsync(fd)
    except OSError as error:
        return error.errno
    return 0


class Loss(Mounting):
    def command(self, *words):
        return subprocess.run([PACTFS, *words, '--home', self.nodes[0].home], stdout=subprocess.PIPE, text=True, timeout=PATIENCE_S,
                              check=True).stdout

    def kept(self):
        return {file['path']: one['id'] for one in json.loads(self.command('unsent', 'list', '--json'))['unsent'] for file in one['files']}

    def open(self, mount, name):
        file = self.enterContext(open(os.open(f'{mount.where}/{name}', os.O_WRONLY | os.O_CREAT), 'wb', buffering=0))
        return file.fileno()

    def test_a_paused_mount_applies_or_keeps_its_changes(self):
        node = self.first()
        self.volume('v', 'failover = 8s\ngrace = 0s\n', replicas=2)
        writer, other = self.mount(node), self.mount(node)
        files = {name: self.open(writer, name) for name in ('untouched', 'read', 'changed', 'truncated')}
        files['changed again'] = self.open(writer, 'changed')
        for fd in [*files.values()] * 2:  # the second time under an exclusive lease
            os.pwrite(fd, b'old text', 0)
            os.fsync(fd)

        node.process.send_signal(signal.SIGSTOP)
        late = 'import os; os.pwrite({read}, b"new", 0); os.pwrite({changed}, b"new", 0); os.ftruncate({truncated}, 0)'.format(**files)
        # In this process group, every later fsync would fail.
        subprocess.run([sys.executable, '-Sc', late], pass_fds=files.values(), start_new_session=True, timeout=PATIENCE_S, check=True)
        writer.process.send_signal(signal.SIGSTOP)
        node.end(signal.SIGKILL)  # with the changes in its socket
        node.start()
        self.assertEqual(Path(other.where, 'read').read_bytes(), b'old text')
        for name in ('changed', 'truncated'):
            fd = self.open(other, name)
            os.pwrite(fd, b'our', 0)
            os.fsync(fd)
        writer.process.send_signal(signal.SIGCONT)

        self.assertEqual(list(map(fsync_error, files.values())), [0, 0, errno.EIO, errno.EIO, errno.EIO])
        self.assertEqual(list(map(fsync_error, files.values())), [0] * 5)
        for mount in (writer, other):
            self.assertEqual([Path(mount.where, name).read_bytes() for name in ('read', 'changed', 'truncated')],
                             [b'new text', b'our text', b'our text'])
        self.wait_for('the files are named', lambda: set(self.kept()) == {'changed', 'truncated'})
        number, = set(self.kept().values())
        self.assertIn(f' recover {number}', self.command('status'))
        self.command('unsent', 'delete', number, '--dry-run')
        unasked = subprocess.run([PACTFS, 'unsent', 'delete', number, '--home', self.nodes[0].home], stdin=subprocess.DEVNULL, capture_output=True,
                                 text=True, timeout=PATIENCE_S, check=False)
        self.assertRegex(unasked.stderr, 'only copy.*add --yes')
        self.command('unsent', 'recover', number, f'{self.top}/out')
        self.assertEqual(Path(self.top, 'out/files/changed').read_bytes(), b'new text')
        self.assertEqual([json.loads(line)['change'] for line in Path(self.top, 'out/changes').read_bytes().splitlines()], ['write', 'setattr'])
        self.assertEqual(self.kept(), {})

    def test_the_journal_outlives_its_mount_and_the_mount_its_journal(self):
        node = self.first()
        self.volume('v', 'grace = 1s\n', replicas=2)
        data = os.urandom(8 << 20)
        first = self.mount(node)
        Path(first.where, 'file').write_bytes(data)
        first.end(signal.SIGKILL)
        second = self.mount(node)
        self.assertTrue(Path(second.where, 'file').read_bytes() == data)

        for journal in Path(node.home, 'unsent').glob('*.journal'):
            os.truncate(journal, 0)  # the next access raises SIGBUS
        Path(second.where, 'next').write_bytes(data)
        second.end(signal.SIGKILL)
        third = self.mount(node)
        self.assertTrue(Path(third.where, 'next').read_bytes() == data)
        self.assertEqual(self.kept(), {})

    def test_a_disconnected_mount_loses_nothing_with_its_process(self):
        node = self.first()
        self.volume('v', 'apart = yes\n', replicas=2)
        first = self.mount(node)
        self.command('hoard', 'create', 'v')
        node.end(signal.SIGKILL)
        Path(first.where, 'file').write_bytes(b'not synced')
        first.end(signal.SIGKILL)
        self.assertEqual(Path(self.mount(node).where, 'file').read_bytes(), b'not synced')

    def test_a_redirected_program_hears_of_the_quota_with_whole_file_access(self):
        node = self.first()
        self.volume('v', 'access = whole-file\n', replicas=2)
        folder = Path(self.mount(node).where, 'limited')
        folder.mkdir()
        self.command('quota', 'set', str(folder), '1M')
        done = subprocess.run(['bash', '-ec', '{ head -c 30M /dev/urandom; } > copy'], cwd=folder, stderr=subprocess.PIPE, text=True,
                              timeout=PATIENCE_S, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn('quota', done.stderr)


if __name__ == '__main__':
    cell.main()
