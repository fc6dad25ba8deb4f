mount.pactfs(8)

# NAME

mount.pactfs - mount a PactFS volume for mount(8), fstab(5), systemd and autofs

# SYNOPSIS

*mount* *-t* *pactfs* [*-o* _OPTION_[,_OPTION_]...] _SOURCE_ _DIR_

_SOURCE_ _DIR_ *pactfs* _OPTION_[,_OPTION_]... *0 0*	(a line of _/etc/fstab_)

# DESCRIPTION

*mount*(8) runs *mount.pactfs* for the type _pactfs_. It returns when the volume is usable. _SOURCE_ is one of:

_CELL_/_VOLUME_
	A volume of a cell that this machine has joined, by the cell's name or UUID.

_HOST_:/_VOLUME_
	A volume of the cell with that node, as in _alpha:/work_.

_VOLUME_
	A volume of the default home's cell, or of the only joined cell.

_/HOME_
	A local volume. If no process serves it, *mount.pactfs* starts one, which ends with the mount.

The mount waits for a cell that is still starting, and for a concurrent mount or unmount. Repeating a mount succeeds. The mount's process
leaves the control group of its caller. If _/etc/fstab_ makes the mount at boot, the directory below it becomes immutable.

*umount*(8) runs *umount.fuse.pactfs*, which returns after the write-back. If programs use the mount, it lists them and refuses;
*umount -f* overrides that.

# OPTIONS

*timeout=*_SECONDS_, *wait=*_SECONDS_
	The longest wait for the volume; 80 by default, 0 tries once, and *forever* sets no limit. systemd allows 90 seconds (*x-systemd.mount-timeout=*). Use
	*wait=* in autofs maps, because autofs consumes *timeout=*.

*bg*, *fg*
	With *bg*, a mount whose cell has not answered within the timeout keeps trying in the background, and *mount* exits with 0.
	The timeout is then 10 by default. A refusal, such as an unknown volume, still fails. *pactfs umount* _DIR_ ends the
	attempts. With *x-systemd.mount-timeout=infinity*, systemd's mount unit itself waits, so the units that require it start
	when it is mounted. *bg* has no effect on automounts and local volumes. *fg* is the default.

*home=*_DIR_
	This machine's home in the cell. By default the links in _/var/lib/pactfs/cells_ and the default home are searched.

*subdir=*_PATH_
	Mount only this directory of a cell's volume. The source _CELL_/_VOLUME_/_PATH_ means the same. No symbolic link is followed.

*at=*_TIME_|_SNAPSHOT_
	Mount an earlier state read-only, as *pactfs mount --at* does. Write a space as _\\040_ in fstab.

*cache=*_SIZE_
	For a cell's volume, the size of its cache on the local disk, as for *pactfs mount --cache*. For a
	local volume, the memory for its index, as for *pactfs up --cache*.

*allow_other*
	Open the mount to all users. Root's mounts always are.

*ro*, *rw*, *nosuid*, *nodev*, *noexec*, *noatime*, *sync*, *dirsync*
	As for other file systems. *mount -o remount* changes only these. A guest's mounts are always nosuid and nodev.

*syncfs*
	*sync*(2) and *syncfs*(2) wait for the volume, also while it is unreachable. Needs root and Linux 6.18. The mount's type is then
	fuseblk.pactfs, and its source an empty loop device.

*notify*
	Raise inotify events for other machines' changes, as *pactfs mount --notify* does. It is refused with *ro* and *at=*, and for
	volumes without a change feed.

*ino32*
	Show inode numbers and directory offsets that fit 32-bit programs without large-file support. A remount neither adds nor removes it.

*nolock*
	With *ro*: locks hold on this machine only. With _page-cache = on_, the kernel then opens, reads and closes cached
	files without a request to the mount; before Linux 6.6 it still looks up their names.
	All files are read through the page cache, also those that are changing, and a mapping
	sees a change only after the next *read*, *stat* or *open*. A remount changes none of this.

Options for other programs are ignored, such as *\_netdev*, *nofail*, *noauto*, *user*, *comment=* and *x-systemd.automount*. Unknown
options are refused unless *mount* has *-s*.

# EXIT STATUS

0: the volume is usable. 1: invalid arguments. 32: the mount failed.

# EXAMPLES

```
lab/work   /srv/work  pactfs  _netdev,nofail,x-systemd.automount  0 0
```

# SEE ALSO

*pactfs*(1), *mount*(8), *fstab*(5), *systemd.mount*(5), *autofs*(5), _docs/operate/mounts.md_
