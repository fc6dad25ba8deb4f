#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""growing_test.py FOLDER [-v]: follows docs/uses/import.md, and compares the volumes without trusting the tools that it uses."""
import json
import os
import re
import shutil
import stat
import subprocess
import sys
import tempfile

from harness import case, supervisor, users
from harness.manual import steps
from tutorial_test import USER, run

SNAPSHOTS = ['z first', 'a second', '.third']
BELOW = [''] + [f'/.snapshots/{name}' for name in SNAPSHOTS]
LOCAL = '''pactfs up vol --mount files; cd files; chown 7:8 .; setfattr -n user.root -v yes .
mkdir -p gone limited/deep; echo old >gone/file; echo same >one; ln one two; echo aaaa >quiet; touch -d @1000000000.5 quiet
ln -s one link; mkfifo fifo; mknod null c 1 3; truncate -s 64M sparse; echo end >>sparse; echo x >$'odd\\n\\xff'
echo acl >acl; chown 1000:1001 acl; chmod 4750 acl; setfacl -m u:1002:r acl; setfacl -d -m g:9:rx limited; setfattr -n user.a -v 1 acl
sync .; mkdir '.snapshots/z first'
rm -r gone; cp -p two copy; mv copy two; echo bbbb >quiet; touch -d @1000000000.5 quiet; setfattr -x user.a acl; ln acl limited/acl
sync . quiet two; mkdir '.snapshots/a second'
touch -d @1000000000.7 quiet; rm limited/acl; ln -sfn two link; sync .; mkdir .snapshots/.third
chmod 751 .; echo new >new; ln new newer; setfattr -n trusted.b -v 2 new; pactfs quota set limited 1G; pactfs quota set . 2G --user 1000
cd; cp -a files old
pactfs init cell --listen 10.0.0.1
pactfs join $(pactfs invite --home cell) second --listen 10.0.0.1:4710
pactfs join $(pactfs invite --home cell) third --listen 10.0.0.1:4720'''
OF_A_USER = '''pactfs up vol --mount files; mkdir files/d; echo one >files/d/f; chmod 400 files/d/f; chmod 500 files/d; sync -f files
mkdir files/.snapshots/s; echo two >files/g; pactfs down vol
pactfs init cell --listen 10.0.0.1:4730; pactfs join $(pactfs invite --home cell) second --listen 10.0.0.1:4740
pactfs volume import vol replicas=2; pactfs mount vol files; test "$(cat files/.snapshots/s/d/f files/g | xargs)" = "one two"'''
S3 = '''mkdir work/bucket; {serve} & trap "kill $!" EXIT
export RCLONE_S3_PROVIDER=Other RCLONE_S3_ENDPOINT=http://127.0.0.1:8333 RCLONE_S3_ACCESS_KEY_ID=ACCESS RCLONE_S3_SECRET_ACCESS_KEY=SECRET
rclone copyto old/one :s3:bucket/dir/up; cmp old/one work/bucket/dir/up
rclone ls :s3:bucket; echo down >work/bucket/down; test "$(rclone cat :s3:bucket/down)" = down'''


def describe(top):
    """All that must survive, by path."""
    found, first_names = {}, {}
    for path in sorted([top] + [os.path.join(folder, name) for folder, dirs, files in os.walk(top) for name in dirs + files]):
        st, name = os.lstat(path), os.path.relpath(path, top)
        contents = os.readlink(path) if stat.S_ISLNK(st.st_mode) else None
        if stat.S_ISREG(st.st_mode):
            with open(path, 'rb') as file:
                contents = hash(file.read()), st.st_blocks < 4096
        attributes = {key: os.getxattr(path, key, follow_symlinks=False) for key in os.listxattr(path, follow_symlinks=False)}
        found[name] = (st.st_mode, st.st_uid, st.st_gid, st.st_mtime_ns, st.st_rdev, contents, attributes, first_names.setdefault(st.st_ino, name))
    return found


def compare(before, other):
    after = describe(other)
    different = {name: (before.get(name), after.get(name)) for name in {*before, *after} if before.get(name) != after.get(name)}
    assert len(before) > 10 and not different, f'{other} differs: {different}'


def follow(top, work):
    def good(command):
        status, output = run(top, work, '', command)
        if '-v' in sys.argv:
            print(f'$ {command}\n{output}', end='', flush=True)
        assert status == 0, f'exit code {status} of\n{command}\n{output}'
        return output

    with open(os.path.join(top, 'docs/uses/import.md'), encoding='utf-8') as file:
        text = file.read()
    good('ip address add 10.0.0.1/32 dev lo; ' + LOCAL)
    home = os.path.join(work, 'user')
    before = {below: describe(f'{home}/files{below}') for below in BELOW}
    for _, command, expected in steps(text):
        output = good(command)
        assert command.startswith('pactfs') or output.splitlines() == expected, f'{command}\n{output}'
        if command.startswith('pactfs mount'):
            assert [one['name'] for one in json.loads(good('pactfs snapshot list work --json'))['snapshots']] == SNAPSHOTS
            for below in BELOW:
                compare(before[below], f'{home}/files{below}')
            quotas = good('pactfs quota show work --json')
            assert str(1 << 30) in quotas and str(2 << 30) in quotas, quotas
            good('pactfs umount files; pactfs mount work work')
    compare(describe(f'{home}/old'), f'{home}/work/imported')
    users.prepare(work)
    status, output = run(top, work, 'ordinary', OF_A_USER, USER)
    assert status == 0, output
    if shutil.which('rclone') and ' s3 ' in subprocess.run(['rclone', 'serve', '--help'], capture_output=True, text=True, check=False).stdout:
        with open(os.path.join(top, 'docs/uses/nfs-samba.md'), encoding='utf-8') as file:
            good(S3.format(serve=re.search(r'rclone serve s3 .*', file.read())[0]))
    else:
        print('S3 is not tried: it needs rclone 1.65')


def main():
    supervisor.supervise()
    if not supervisor.isolated or not os.access('/dev/fuse', os.R_OK | os.W_OK) or not all(map(shutil.which, ('etcd', 'rsync', 'setfacl'))):
        case.skip_all('needs root, /dev/fuse, namespaces, etcd, rsync and acl')
    work = tempfile.mkdtemp(prefix='pactfs-growing-')
    try:
        follow(os.path.abspath(sys.argv[1]), work)
    finally:
        case.end_processes()
        case.remove_folder(work)


if __name__ == '__main__':
    sys.exit(main())
