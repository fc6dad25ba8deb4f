#!/bin/bash
# SPDX-License-Identifier: MIT
# overlay.sh DIR: an overlay, as containers have them, whose upper layer is DIR, on any file system. Needs root.
set -eu
if [ "$(id -u)" != 0 ]; then
    echo "skipped: only root mounts an overlay"
    exit 77
fi
if [ -z "${OVERLAY_ALONE:-}" ]; then # mounts of its own: none is left, however this ends
    OVERLAY_ALONE=1 exec unshare --mount "$0" "$@"
fi
modprobe -q overlay 2>/dev/null || true
if ! grep -qw overlay /proc/filesystems; then
    echo "skipped: this kernel has no overlayfs"
    exit 77
fi

where=$(mktemp -d)
trap 'cd /; umount "$where/all" 2>/dev/null || true; rm -rf "$where"' EXIT
mkdir -p "$where"/{all,lower/dir/sub} "$1"/{upper,work}
for name in changed removed sub/kept; do echo lower >"$where/lower/dir/$name"; done

cover() {
    mount -t overlay overlay -o "lowerdir=$where/lower,upperdir=$1/upper,workdir=$1/work" "$where/all"
    cd "$where/all"
}
uncover() {
    cd /
    umount "$where/all"
}
fail() {
    echo "$1"
    exit 1
}

cover "$1"
echo upper >>dir/changed
rm dir/removed
mv dir/changed dir/moved
[ "$(cat dir/moved)" = $'lower\nupper' ] || fail "a file of the lower layer was changed and moved, and holds: $(cat dir/moved)"
[ "$(ls dir | tr '\n' ' ')" = "moved sub " ] || fail "left of dir is: $(ls dir)"
rm -r dir/sub
mkdir dir/sub
[ -z "$(ls -A dir/sub)" ] || fail "a directory that was made anew holds: $(ls -A dir/sub)"
echo new >dir/sub/new
mv dir/sub/new dir/
ln dir/new linked
chmod 750 dir

# A link outlives the name that the file had first, as dpkg and git need it.
if grep -qs proc_pid_stack /proc/self/stack; then
    echo old | tee replaced >removed
    exec 3<replaced 4<removed
    ln replaced backup
    ln removed object
    echo new >next
    mv next replaced
    rm removed
    for _ in 1 2 3; do
        [ "$(cat backup replaced object | xargs)" = "old new old" ] || fail "a link is lost with the first name"
        [ "$(cat "$1/upper/replaced")" = new ] || fail "the upper layer shows the replaced file"
        if [ -e removed ] || [ -e "$1/upper/removed" ]; then fail "a removed name is back"; fi
    done
    mv backup replaced
    [ "$(cat replaced)" = old ] || fail "the backup is not restored"
    rm replaced object
    exec 3<&- 4<&-
else
    echo "links are not tried: the stacks of threads cannot be read"
fi

uncover
cover "$1"
[ "$(find . | sort | tr '\n' ' ')" = ". ./dir ./dir/moved ./dir/new ./dir/sub ./linked " ] || fail "mounted again: $(find .)"
[ "$(stat -c '%a' dir) $(stat -c '%h' linked)" = "750 2" ] || fail "mode and links: $(stat -c '%a %h' dir linked)"
[ "$(cat "$where/lower/dir/changed")" = lower ] || fail "the lower layer has changed"
uncover
