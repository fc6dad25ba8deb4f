# SPDX-License-Identifier: MIT
"""Namespaces and cgroups in which kubelet and containerd can change nothing of this machine.

Three processes take part: the caller, a janitor in a session of its own, and process 1 of the new PID namespace. The end of process 1
ends all that runs inside. The janitor causes that if the caller dies, and then removes the cgroups and the folder.
"""
import contextlib
import ctypes
import glob
import os
import pathlib
import select
import shutil
import signal
import stat
import sys
import tempfile
import traceback
import unittest

from harness.processes import libc, run, text_of, until

NEW_MOUNT, NEW_CGROUP, NEW_UTS, NEW_IPC, NEW_PID, NEW_NET = 0x20000, 0x2000000, 0x4000000, 0x8000000, 0x20000000, 0x40000000
PR_SET_PDEATHSIG = 1
PREFIX = 'pactfs-kubernetes-'
CGROUPS = '/sys/fs/cgroup'
DEVICES = ('null', 'zero', 'full', 'random', 'urandom', 'tty', 'fuse')
# kubelet wants these values. It is shown plain files that have them.
KUBELET_SYSCTLS = {'vm/overcommit_memory': 1, 'vm/panic_on_oom': 0, 'kernel/panic': 10, 'kernel/panic_on_oops': 1,
                   'kernel/keys/root_maxkeys': 1000000, 'kernel/keys/root_maxbytes': 25000000}
COUNTERS = ('kernel/ns_last_pid', 'vm/stat_refresh')  # writable, but no settings

inherited_mounts = set()  # the host's mounts of PactFS, when the sandbox began


def hierarchies():
    """(mount point, file system type, controllers, this process's cgroup) for each hierarchy."""
    mounts = [line.split(' ') for line in text_of('/proc/self/mounts').splitlines() if line.split(' ')[1].startswith(CGROUPS)]
    for line in text_of('/proc/self/cgroup').splitlines():
        _, controllers, path = line.split(':', 2)
        for _, point, kind, options, *_ in mounts:
            if (kind == 'cgroup' and set(controllers.split(',')) <= set(options.split(','))) if controllers else kind == 'cgroup2':
                yield point, kind, controllers, path
                break


def parents():
    """Where the sandbox's cgroups are made. Version 2 gives no controllers to the children of a cgroup that has processes."""
    return [point if point == CGROUPS else os.path.normpath(point + path) for point, _, _, path in hierarchies()]


def host_state():
    """What must be the same afterwards. Other programs make cgroups too, so only those with Kubernetes' names or ours count."""
    state = {}
    for folder, _, names in os.walk('/proc/sys'):
        for path in (f'{folder}/{name}' for name in names):
            with contextlib.suppress(FileNotFoundError):
                if os.stat(path).st_mode & stat.S_IWUSR and not path.endswith(COUNTERS):
                    state[path] = text_of(path)
    for folder, _, _ in os.walk(CGROUPS):
        if 'kube' in folder or 'k8s' in folder:
            state[folder] = 'a cgroup'
    for parent in parents():
        for name in ('cgroup.subtree_control', 'cgroup.clone_children', 'cpuset.cpus', 'cpu.shares', 'memory.limit_in_bytes', 'pids.max'):
            state[f'{parent}/{name}'] = text_of(f'{parent}/{name}')
    state['cgroup mounts'] = [line for line in text_of('/proc/self/mounts').splitlines() if CGROUPS in line]
    for path in ('/run/containerd', '/var/lib/kubelet', '/var/lib/cni', '/var/lib/pactfs-csi', '/var/log/pods', '/opt/containerd'):
        state[path] = os.path.exists(path)
    return state


def make_cgroups(groups):
    for group in groups:
        os.mkdir(group)
        for name in ('cpuset.cpus', 'cpuset.mems'):  # version 1 starts with none
            if inherited := text_of(f'{group}/../{name}').strip():
                pathlib.Path(group, name).write_text(inherited)


def remove_cgroup(group):
    def removed():
        for folder, _, _ in os.walk(group, topdown=False):
            with contextlib.suppress(OSError):  # busy until its last process has been reaped
                os.rmdir(folder)
        return not os.path.exists(group)
    until(f'the removal of {group}', removed)


def thaw(groups):
    """runc freezes a container for a moment when it updates it, and a frozen process does not die."""
    for group in groups:
        for path in glob.glob(f'{group}/**/freezer.state', recursive=True):
            with contextlib.suppress(OSError):
                pathlib.Path(path).write_text('THAWED')


def unshare(flags):
    if libc.unshare(flags) != 0:
        raise OSError(ctypes.get_errno(), 'unshare')


def mount(*words):
    run('mount', '--no-mtab', *words)


def own_mounts():
    """The mounts of PactFS that were made inside the sandbox."""
    return {line for line in text_of('/proc/self/mounts').splitlines() if ' fuse.pactfs ' in line} - inherited_mounts


def mount_devices(top):
    """A privileged container gets every device that it finds in /dev."""
    dev = f'{top}/dev'
    os.mkdir(dev)
    mount('-t', 'tmpfs', '-o', 'mode=755', 'dev', dev)
    for name in DEVICES:
        os.mknod(f'{dev}/{name}', stat.S_IFCHR, os.stat(f'/dev/{name}').st_rdev)
        os.chmod(f'{dev}/{name}', 0o666)
    for name, target in {'kmsg': 'null', 'ptmx': 'pts/ptmx', 'fd': '/proc/self/fd'}.items():
        os.symlink(target, f'{dev}/{name}')
    for name, kind in {'pts': 'devpts', 'shm': 'tmpfs'}.items():
        os.mkdir(f'{dev}/{name}')
        mount('-t', kind, name, f'{dev}/{name}')
    mount('--move', dev, '/dev')


def mount_kernel(top, shown):
    mount('-t', 'proc', 'proc', '/proc')
    mount('--bind', '/proc/sys', '/proc/sys')
    mount('--bind', '/proc/sys/net', '/proc/sys/net')  # of the new network namespace, and stays writable
    mount('-o', 'remount,bind,ro', '/proc/sys')
    for name, value in KUBELET_SYSCTLS.items():
        plain = pathlib.Path(top, name.replace('/', '.'))
        plain.write_text(f'{value}\n')
        if os.path.exists(f'/proc/sys/{name}'):
            mount('--bind', str(plain), f'/proc/sys/{name}')
    run('umount', '--no-mtab', '--lazy', '/sys')
    mount('-t', 'sysfs', '-o', 'ro', 'sysfs', '/sys')
    mount('-t', 'tmpfs', '-o', 'mode=755', 'cgroups', CGROUPS)
    for point, kind, controllers, _ in shown:
        os.makedirs(point, exist_ok=True)
        mount('-t', kind, '-o', controllers or 'rw', kind, point)
    if offered := text_of(f'{CGROUPS}/cgroup.controllers').split():  # version 2 alone
        os.mkdir(f'{CGROUPS}/init')
        pathlib.Path(CGROUPS, 'init/cgroup.procs').write_text('0')
        pathlib.Path(CGROUPS, 'cgroup.subtree_control').write_text(' '.join('+' + name for name in offered))


def furnish(top, logs, groups):
    """Makes the rest of the namespaces. Only /run, /var/lib, /var/cache and /var/log are writable, and none is the host's."""
    shown = list(hierarchies())
    for group in groups:
        pathlib.Path(group, 'cgroup.procs').write_text('0')
    unshare(NEW_MOUNT | NEW_CGROUP | NEW_UTS | NEW_IPC | NEW_NET)
    mount('--make-rprivate', '/')
    inherited_mounts.update(own_mounts())
    mount_kernel(top, shown)
    mount_devices(top)
    pathlib.Path(top, 'resolv.conf').write_text('nameserver 127.0.0.1\n')
    mount('--bind', f'{top}/resolv.conf', '/etc/resolv.conf')
    mount('--bind', logs, '/var/log')
    for path in ('/var/cache', '/var/lib', '/run'):
        own = f'{top}/{os.path.basename(path)}'
        os.mkdir(own)
        mount('--bind', own, path)
    mount('-o', 'remount,bind,ro', '/')
    mount('--make-rshared', '/')
    os.mkdir('/var/lib/tmp')
    os.environ.update(TMPDIR='/var/lib/tmp', HOME='/var/lib/tmp')
    for name in [name for name in os.environ if name.lower().endswith('_proxy') or name.startswith('XDG_')]:
        del os.environ[name]
    tempfile.tempdir = None
    run('ip', 'link', 'set', 'lo', 'up')


def fork(work):
    """A child that exits with the code that work() returns."""
    sys.stdout.flush()
    if child := os.fork():
        return child
    code = 1
    try:
        code = work()
    except BaseException:
        traceback.print_exc()
    finally:
        with contextlib.suppress(OSError):
            sys.stdout.flush()
        os._exit(code)


def exit_code(status):
    return os.WEXITSTATUS(status) if os.WIFEXITED(status) else 128 + os.WTERMSIG(status)


def be_init(work, top, logs, groups):
    libc.prctl(PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0)
    furnish(top, logs, groups)
    worker = fork(work)
    while (ended := os.wait())[0] != worker:
        pass
    return exit_code(ended[1])


def be_janitor(work, logs, caller):
    os.setsid()
    stopped, stop = os.pipe()
    os.set_blocking(stop, False)
    signal.set_wakeup_fd(stop)
    signal.signal(signal.SIGTERM, lambda *_: None)
    top = tempfile.mkdtemp(prefix=PREFIX, dir=os.environ.get('TMPDIR', '/var/tmp'))
    groups = [f'{parent}/{os.path.basename(top)}' for parent in parents()]

    def start():
        signal.set_wakeup_fd(-1)
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        return be_init(work, top, logs, groups)
    try:
        make_cgroups(groups)
        unshare(NEW_PID)
        init = fork(start)
        select.select([os.pidfd_open(init), caller, stopped], [], [])
        os.kill(init, signal.SIGKILL)
        until('the end of the sandbox', lambda: thaw(groups) or os.waitid(os.P_PID, init, os.WEXITED | os.WNOHANG | os.WNOWAIT))
        return exit_code(os.waitpid(init, 0)[1])
    finally:
        for group in groups:
            remove_cgroup(group)
        shutil.rmtree(top)


def run_inside(work, logs):
    """Calls work() in the sandbox, where the folder `logs` is /var/log. Returns its result, or 1 if the host has changed."""
    before = host_state()
    caller = os.pidfd_open(os.getpid())
    code = exit_code(os.waitpid(fork(lambda: be_janitor(work, logs, caller)), 0)[1])
    after = host_state()
    changed = sorted(name for name in before.keys() | after.keys() if before.get(name) != after.get(name))
    for name in changed:
        print(f'FAILED: the host has changed: {name} was {before.get(name)!r}, and is {after.get(name)!r}')
    if not changed:
        print(f'the host is unchanged: {len(before)} sysctls, cgroups and folders compared')
    return code or int(bool(changed))


def run_tests(logs, arguments):
    """unittest.main() in the sandbox. It stops at the first failure."""
    def work():
        result = unittest.main(argv=[sys.argv[0], *arguments], exit=False, verbosity=2, failfast=True).result
        return int(not result.wasSuccessful())
    os.makedirs(logs)
    code = run_inside(work, logs)
    if code:
        print(f'the logs are in {logs}')
    return code
