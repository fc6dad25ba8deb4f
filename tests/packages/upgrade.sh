#!/bin/bash
# SPDX-License-Identifier: MIT
# upgrade.sh PACKAGES OLD: a cell of three nodes of the previous release, whose files lie in the folder OLD as `make install DESTDIR=OLD`
# puts them there, is upgraded to the packages in PACKAGES node by node, while programs write on two mounts.
# For a Debian that may be thrown away:
#   make deb && cp -r deb packages && scripts/bare tests/packages/upgrade.sh packages old
set -eu -o pipefail
export DEBIAN_FRONTEND=noninteractive

fail() {
    echo "FAIL: $*" >&2
    tail -n 5 /srv/*/log /tmp/writer.* 2>/dev/null >&2 || true
    exit 1
}

apt_get() {
    apt-get -y -q "$@" >/tmp/apt.log 2>&1 || { tail -n 20 /tmp/apt.log; fail "apt-get $*"; }
}

packages=("$(realpath "$1")"/{pactfs,libpactfs0}_*.deb)
old=$(realpath "$2")
apt_get update
# What the old version needs, too, from Debian.
apt_get install etcd-server fuse3
apt_get satisfy "$(dpkg-deb -f "${packages[0]}" Depends | sed 's/libpactfs0[^,]*, *//')"
cp -a "$old/." /
ldconfig
cd /
first=$(type -p pactfs)
echo "== a cell of three, of $("$first" --version | head -n 1)"
"$first" init --home /srv/alpha --name alpha --listen 127.0.0.1:47101
for node in beta:47111 gamma:47121; do
    code=$("$first" invite --home /srv/alpha --json | sed -n 's/.*"code": *"\([^"]*\)".*/\1/p')
    "$first" join "$code" --home "/srv/${node%:*}" --name "${node%:*}" --listen "127.0.0.1:${node#*:}"
done
"$first" volume create work --home /srv/alpha
mkdir /mnt/one /mnt/two /tmp/acknowledged
"$first" mount work /mnt/one --home /srv/alpha
"$first" mount work /mnt/two --home /srv/beta
cp -a /etc /tmp/tree # apt changes the other one
cp -a /tmp/tree /mnt/one/

# Each file is on the disks of all copies before its name is noted.
write_on() { # MOUNT
    local i=0
    mkdir "/mnt/$1/by-$1"
    while [ ! -e /tmp/enough ]; do
        i=$((i + 1))
        echo "$1 $i" >"/mnt/$1/by-$1/$i" && sync "/mnt/$1/by-$1/$i" || exit 1
        echo $i >>"/tmp/acknowledged/$1"
    done
}
write_on one 2>/tmp/writer.one &
writers=($!)
write_on two 2>/tmp/writer.two &
writers+=($!)

wait_for_copies() {
    local tries=600
    until pactfs volume list --home /srv/alpha | grep -q '3 of 3'; do
        tries=$((tries - 1))
        [ $tries -gt 0 ] || { pactfs volume list --home /srv/alpha; fail "the volume does not get its three copies back"; }
        sleep 0.1 # lint: sleep-ok between two looks
    done
}

written() {
    cat /tmp/acknowledged/* | wc -l
}

restart() { # PROGRAM NODE
    local before
    before=$(written)
    "$1" down "/srv/$2" || fail "$2 does not end"
    "$1" up "/srv/$2" || fail "$2 does not start"
    wait_for_copies
    until [ "$(written)" -gt $((before + 20)) ]; do
        kill -0 "${writers[@]}" 2>/dev/null || fail "a writer has ended"
        sleep 0.1 # lint: sleep-ok between two looks
    done
    echo "$2 runs $("$1" --version | head -n 1); $(written) files are written"
}

echo "== the packages, while programs write"
apt_get install "${packages[@]}"
hash -r
new=/usr/bin/pactfs
[ "$("$new" --version)" != "$("$first" --version)" ] || fail "both are the same version"
for node in alpha beta gamma; do restart $new $node; done

touch /tmp/enough
for writer in "${writers[@]}"; do wait "$writer" || fail "a write failed"; done

echo "== what the old mounts and a new one see"
mkdir /mnt/new
$new mount work /mnt/new --home /srv/gamma
for mount in one two new; do
    diff -r --no-dereference /tmp/tree "/mnt/$mount/tree" >/tmp/diff || { head /tmp/diff; fail "the copy of a tree differs on $mount"; }
    for by in one two; do
        while read -r i; do
            [ "$(cat "/mnt/$mount/by-$by/$i")" = "$by $i" ] || fail "by-$by/$i was acknowledged, and is not there on $mount"
        done <"/tmp/acknowledged/$by"
    done
done
for mount in one two new; do umount "/mnt/$mount"; done

echo "== purge"
apt_get purge pactfs libpactfs0
[ -e /srv/alpha/cell.json ] || fail "purge has touched a home"
echo "$(written) files were acknowledged, and are there"
echo "1 passed, 0 failed"
