# SPDX-License-Identifier: MIT
"""The base of all test cases with real processes, and their main program."""
import glob
import os
import shutil
import sys
import tempfile
import unittest

from . import supervisor
from .processes import PATIENCE_S, detach, kill_all, mounts_below, text_of, until

LOG_LINES = 40


def logs_below(top):
    """The logs of nodes and mounts. A mount may hang, so the search enters none."""
    volumes = {line.split(' ')[1] for line in text_of('/proc/self/mounts').split('\n') if ' fuse' in line}
    found, folders = [], [top]
    for folder in folders:
        for path in sorted(glob.glob(glob.escape(folder) + '/*')):
            if path.endswith(('/log', '.log')):
                found.append(path)
            elif path not in volumes and path.count('/') - top.count('/') < 4 and not os.path.islink(path):
                folders.append(path)
    return found


def save_logs(top, folder):
    os.makedirs(folder, exist_ok=True)
    for path in filter(os.path.isfile, logs_below(top)):
        shutil.copy(path, os.path.join(folder, os.path.relpath(path, top).replace('/', '-')))


def end_processes(spared=()):
    """The end of a test. One process may fail because another is killed first."""
    supervisor.release_all()
    doomed = [pid for pid in supervisor.all_processes() if pid not in spared]
    for pid in doomed:
        supervisor.expect_exit(pid)
    kill_all(doomed)


def remove_folder(top):
    detach(top)
    if not mounts_below(top):
        shutil.rmtree(top, ignore_errors=True)


class Case(unittest.TestCase):
    """Has a folder, `top`. Its processes, mounts and files are gone afterwards. If it fails it prints the end of each log, and with
    PACTFS_TEST_LOGS=FOLDER it keeps them there."""
    patience_s = PATIENCE_S

    def setUp(self):
        self.top = os.path.realpath(tempfile.mkdtemp(prefix='pactfs-case-'))
        os.environ['PACTFS_CELLS'] = os.path.join(self.top, 'cells')  # homes of tests are in no list of the machine's
        self.addCleanup(self.__finish, supervisor.all_processes(), supervisor.reports())  # also when the rest of a setUp fails

    def run(self, result=None):
        assert supervisor.folder, 'a test program begins with harness.main()'
        self.setUp = supervisor.setting_up()(self.setUp)
        return super().run(result)

    def __finish(self, earlier_processes, earlier_reports):
        end_processes(spared=earlier_processes)
        reports = [text for name, text in supervisor.reports().items() if name not in earlier_reports]
        if reports or self.__has_failed():
            self.__show_logs()
        remove_folder(self.top)
        if reports:
            self.fail('\n'.join(reports))

    def __has_failed(self):
        result = self._outcome and self._outcome.result
        return result and any(getattr(case, 'test_case', case) is self for case, _ in result.failures + result.errors)

    def __show_logs(self):
        for path in logs_below(self.top):
            if not path.endswith('etcd.log'):
                print(f'--- {self.id()}: {os.path.relpath(path, self.top)}', *text_of(path).splitlines()[-LOG_LINES:], sep='\n', flush=True)
        if kept := os.environ.get('PACTFS_TEST_LOGS'):
            save_logs(self.top, os.path.join(kept, f'{type(self).__name__}.{self._testMethodName}.{os.getpid()}'))

    def wait_for(self, what, true, seconds=None):
        try:
            return until(what, true, seconds or self.patience_s)
        except TimeoutError as error:
            raise supervisor.Late(str(error)) from error


class Result(unittest.TextTestResult):
    setup_timeouts = 0

    def addError(self, test, err):
        self.setup_timeouts += isinstance(err[1], supervisor.SetupTimeout)
        super().addError(test, err)


class Runner(unittest.TextTestRunner):
    resultclass = Result


def skip_all(reason):
    print(f'skipped: {reason}')
    sys.exit(supervisor.SKIPPED)


def main(namespaces=True, **options):
    """unittest.main() under a supervisor."""
    supervisor.supervise(namespaces)
    result = unittest.main(testRunner=Runner, exit=False, **options).result
    faults = len(result.failures) + len(result.errors) + len(result.unexpectedSuccesses)
    sys.exit(0 if not faults else supervisor.SETUP_TIMED_OUT if faults == result.setup_timeouts else 1)
