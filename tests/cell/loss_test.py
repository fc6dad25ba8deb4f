#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""When write-back loses changes, the first fsync does not take the error from other programs."""
import errno
import os
import signal
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import cell
from harness.cell import Mounting


def fsync_error(fd):
    try:
        os.fsync(fd)
    except OSError as error:
        return error.errno
    return 0


class Loss(Mounting):
    def test_files_and_waiting_threads_are_told(self):
        self.cell_of(3)
        self.volume('v', 'failover = 8s\n')
        self.wait_for('three members', lambda: len(self.members('v')) == 3)
        writer = self.mount(self.nodes[0])
        files = [os.open(f'{writer.where}/{name}', os.O_WRONLY | os.O_CREAT) for name in ('first', 'second', 'untouched')]
        for fd in files:
            self.addCleanup(os.close, fd)
        other = self.mount(self.nodes[0])
        os.mkdir(f'{other.where}/elsewhere')
        for fd in files * 2:  # the second time under an exclusive lease
            os.pwrite(fd, b'old', 0)
            os.fsync(fd)
        waiter = self.enterContext(ThreadPoolExecutor(1))
        thread = waiter.submit(threading.get_native_id).result()

        for node in self.nodes:
            node.process.send_signal(signal.SIGSTOP)
        for fd in files[:2]:
            os.pwrite(fd, b'new', 0)
        waiting = waiter.submit(os.path.exists, f'{writer.where}/elsewhere/none')
        self.wait_for('the thread waits', lambda: 'request_wait_answer' in Path(f'/proc/self/task/{thread}/wchan').read_text())
        writer.process.send_signal(signal.SIGSTOP)
        for node in self.nodes:  # with the writes in their sockets
            node.end(signal.SIGKILL)
        for node in self.nodes:
            node.start()
        with open(f'{other.where}/second', 'rb') as file:
            self.assertEqual(file.read(), b'old')
        writer.process.send_signal(signal.SIGCONT)
        waiting.result(cell.PATIENCE_S)

        self.assertEqual(list(map(fsync_error, files * 2)), [errno.EIO, errno.EIO, 0, 0, 0, 0])
        self.assertEqual(list(waiter.map(fsync_error, files[2:] * 2)), [errno.EIO, 0])


if __name__ == '__main__':
    cell.main()
