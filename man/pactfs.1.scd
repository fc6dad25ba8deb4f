pactfs(1)

# NAME

pactfs - distributed file system with a consistency contract for each volume

# SYNOPSIS

*pactfs* _NOUN_ _VERB_ [_ARGUMENT_]... [_OPTION_]...++
*pactfs* _COMMAND_ [_ARGUMENT_]... [_OPTION_]...++
*pactfs* *help* [_NOUN_ [_VERB_] | _COMMAND_]++
*pactfs* *--version*

# DESCRIPTION

PactFS stores volumes and mounts them through FUSE. A local volume lives on one machine. The machines of a _cell_ replicate their
volumes, and each machine can mount any of them. *pactfs*(7) defines the terms, and *pactfs*(5) describes contracts.

_HOME_ is the directory with a local volume, or with a machine's certificates and replicas. It defaults to _$PACTFS_HOME_,
_$XDG_DATA_HOME/pactfs_ or _~/.local/share/pactfs_; if that does not exist, to the home of the only cell that the user has joined.
*cell:*_NAME_ stands for this machine's home in that cell.

_TIME_ is '2026-12-21 09:30' or 2026-12-21 (local time), 2026-12-21T09:30:00Z, 2026-12-21T10:30:00+01:00, '10m ago' (ms, s, m, h, d), or @ and a Unix time.

A _SELECTOR_ matches labels: the conditions _KEY=VALUE_, _KEY!=VALUE_, _KEY_ and _!KEY_, separated by commas, must all hold.

A noun can be singular or plural. *ls* means *list*, *add* means *create*, *info* and *describe* mean *show*, and *remove* and *rm*
mean *delete*. A word in the place of the verb is always the verb, even if a volume or a directory has that name.

# COMMON OPTIONS

Options can stand anywhere, and *--* ends them. An option that is given twice with different values is refused, unless its
description says that it can be repeated. Every command takes the first three.

*--home* _HOME_
	The home. It has no effect on *job* (except *job serve*), *records*, *salvage*, *sim*, *record* and *check*, which work on
	paths. For *demo* it is the same as *--dir*.

*--json*
	Print exactly one JSON document, also after an error. Where standard output carries data or a program's output, it stays as it
	is: *backup create* to *-*, *version show*, *txn*, and *record* without *--output*. *group* prints one object for each event.

*--help*
	Show the arguments, options and examples.

*--dry-run*
	Of a command that deletes, overwrites, revokes or unmounts: say what it would do, and change nothing.

*--overwrite*
	Of a command that restores files: replace existing ones.

*--allow-other*
	Open a mount to other users. Root's mounts always are; other users need _user_allow_other_ in _/etc/fuse.conf_.

# NOUNS AND VERBS

; begin generated nouns
## cell

Create or join a cluster of machines. A cell is a group of machines that share volumes. Its nodes store the replicas.
See _docs/operate/nodes.md_.

*pactfs cell create* [_HOME_] *--listen* _ADDR_[:_PORT_]
	Create a cell, with this machine as its first node. The same as pactfs init; see below.

	Also spelled: cell init.

*pactfs cell invite*
	Print a code with which another machine joins the cell. The same as pactfs invite; see below.

*pactfs cell join* _CODE_|- [_HOME_]
	Add this machine to a cell. The same as pactfs join; see below.

*pactfs cell show* [_VOLUME_|_HOME_]
	Show what runs on this machine, and its health. The same as pactfs status; see below.

	Also spelled: cell status.

*pactfs cell doctor* [_HOME_|_DISK_]...
	Find out what is wrong, and what to do next. The same as pactfs doctor; see below.

*pactfs cell leave* [_NODE_]
	Remove this machine's node from the cell. The same as pactfs leave; see below.

## node

List, add, replace and remove the machines that store replicas.
See _docs/operate/nodes.md_.

*pactfs node list* [_HOST_[:_PORT_]]
	List the nodes, with their state and free space. With HOST, it asks the node there and stores its list of addresses. Use that on a machine that was away while all nodes that it knew were replaced. A SELECTOR matches labels, as in rack=b,tier!=cold,gpu,!spare.

	*--where* _SELECTOR_
		only the nodes whose labels match (can be repeated)
	*--zone*
		print DNS records for the nodes

*pactfs node show* [_NODE_]
	Show a node's state, free space, labels and replicas. NODE is a name or a number, and defaults to this machine.

	Also spelled: node status.

*pactfs node create*
	Print a code with which another machine joins the cell. The same as pactfs invite; see below.

	Also spelled: node invite.

*pactfs node join* _CODE_|- [_HOME_]
	Add this machine to a cell. The same as pactfs join; see below.

*pactfs node set* _NODE_ [_LABEL_=_VALUE_|_LABEL_-]...
	Set, remove and print a node's labels. LABEL- removes a label. Selectors choose nodes by their labels.

	See docs/advanced/naming.md.

	Also spelled: node label.

*pactfs node replace* _NODE_ _NEW_
	Replace a dead or retiring node by another one. The new machine must join the cell first; see the example. Volumes that are pinned to NODE are then pinned to NEW instead, and NEW becomes the witness where a contract names NODE as that. NODE is removed as by pactfs node delete, and the cell places its other replicas. A bft volume must first be changed with pactfs volume set.

	It asks before it gives up the data of a node that is not running. Without a terminal it then needs *--yes*.

	*--yes*
		do not ask for confirmation
	*--dry-run*
		show what would happen, and change nothing

*pactfs node delete* _NODE_
	Remove a node from the cell. The cell moves its replicas and chunks to other nodes, and then revokes its certificates. A dead node is removed even if no other can take its place yet. To put another machine in its place, see pactfs node replace.

	It asks before it gives up the data of a node that is not running. Without a terminal it then needs *--yes*.

	*--cancel*
		keep a node whose removal has begun
	*--yes*
		do not ask for confirmation
	*--dry-run*
		show what would happen, and change nothing

*pactfs node start* [_HOME_]
	Start this machine's node, or create and mount a local volume. The same as pactfs up; see below.

*pactfs node stop* [_HOME_]
	Stop this machine's node, or unmount and stop a local volume. The same as pactfs down; see below.

## invitation

Admit nodes, clients and guests to the cell.
See _docs/operate/nodes.md_.

*pactfs invitation create*
	Print a code with which another machine joins the cell. The same as pactfs invite; see below.

*pactfs invitation list*
	List the invitations that are still valid.

*pactfs invitation show* _ID_|_NAME_
	Show an invitation; its code is not stored.

*pactfs invitation delete* _ID_|_NAME_
	Revoke an invitation. Machines that have joined with it keep their access, except guests. pactfs certificate revoke ends that.

	Also spelled: invitation revoke.

	*--dry-run*
		show what would happen, and change nothing

## certificate

List and revoke the certificates of machines.
See _docs/reference/security.md_.

*pactfs certificate list*
	List the cell's certificates and guest codes.

	*--guests*
		instead, list the guests that are connected now

*pactfs certificate revoke* _MACHINE_|_SERIAL_
	Make all nodes refuse a certificate from now on. This cannot be undone. A name revokes all certificates of the clients and administrators that have it. The serial of a guest code revokes all guests that joined with it.

	Also spelled: certificate delete.

	*--force*
		also a serial that is not listed, such as an absent guest's
	*--dry-run*
		show what would happen, and change nothing

## machine

List and label restricted clients.
See _docs/operate/access.md_.

*pactfs machine list*
	List the restricted clients.

	*--where* _SELECTOR_
		only those with these labels (can be repeated)

*pactfs machine show* _NAME_
	Show a restricted client's labels.

*pactfs machine set* _NAME_ _LABEL_=_VALUE_|_LABEL_-...
	Set and remove a restricted client's labels. Grants with *--where* follow the labels at once.

	Also spelled: machine label.

*pactfs machine delete* _NAME_
	Take all rights from a restricted client, and free its name. A machine that joins under that name later inherits nothing.

	*--dry-run*
		show what would happen, and change nothing

## grant

Give restricted clients volumes or directories. A client that joined with a code of pactfs invite *--client* *--restricted* reaches only what it is granted. Other clients reach every volume.
See _docs/operate/access.md_.

*pactfs grant list* [_VOLUME_]
	List grants; on a restricted client, its own.

	*--machine* _NAME_
		only those that apply to this machine

*pactfs grant show* _ID_|_VOLUME_
	Show a grant, and the machines that it applies to.

	*--machine* _NAME_
		the grant for this machine
	*--where* _SELECTOR_
		the grant for this selector (can be repeated)

*pactfs grant create* _VOLUME_
	Let restricted clients use a volume, or a directory of it. VOLUME may be followed by a directory, as in work/projects/a. Give either *--machine* or *--where*. A SELECTOR matches labels, as in rack=b,tier!=cold,gpu,!spare.

	*--machine* _NAME_
		for this restricted client
	*--where* _SELECTOR_
		for all restricted clients with these labels (can be repeated)
	*--read-only*
		refuse all changes
	*--root-squash*
		treat the machine's root as nobody (65534)

*pactfs grant set* _ID_|_VOLUME_
	Change a grant, also while it is in use.

	*--machine* _NAME_
		the grant for this machine
	*--where* _SELECTOR_
		the grant for this selector (can be repeated)
	*--read-only*
		refuse all changes
	*--writable*
		permit changes
	*--root-squash*
		treat the machine's root as nobody (65534)
	*--no-root-squash*
		give root its privileges

*pactfs grant delete* _ID_|_VOLUME_
	Withdraw a grant; open files then give errors.

	Also spelled: grant revoke.

	*--machine* _NAME_
		the grant for this machine
	*--where* _SELECTOR_
		the grant for this selector (can be repeated)
	*--dry-run*
		show what would happen, and change nothing

## user

Show and change the groups of bound clients. A client that joined with a code of pactfs invite *--client* *--uid* USER acts as that user, with the groups that the cell has recorded. Users and groups are names or numbers.
See _docs/operate/access.md_.

*pactfs user list*
	List the users and their groups.

*pactfs user show* _USER_
	Show a user's groups.

*pactfs user set* _USER_
	Set a user's groups. The command returns when every running node enforces the change.

	*--group* _GROUP_
		the primary group
	*--groups* _GROUP_,...
		all supplementary groups
	*--no-groups*
		no supplementary group

*pactfs user refresh* [_USER_]
	Take a user's groups from a node's name service. It replaces what pactfs user set has set. If the node cannot look up the user, or a group that the user would lose, the present groups stay and the command fails.

	*--all*
		all users that the cell knows

*pactfs user delete* _USER_
	Delete a user's groups; the user's clients keep their certificates.

	*--dry-run*
		show what would happen, and change nothing

## key

Add and revoke the keys that may use a bft volume.
See _docs/advanced/byzantine.md_.

*pactfs key list* _VOLUME_
	List the public keys that may use a bft volume.

*pactfs key show*
	Show this machine's public key, for pactfs key create.

*pactfs key create* _VOLUME_ _NAME_ _PUBLIC_-_KEY_
	Let a machine's key use a bft volume. Run it on the owner's machine. PUBLIC-KEY is what pactfs key show prints on the other machine. That machine can use all files, but cannot add or revoke keys.

*pactfs key revoke* _VOLUME_ _NAME_
	Revoke a machine's key, also for its running mounts. Run it on the owner's machine.

	Also spelled: key delete.

	*--dry-run*
		show what would happen, and change nothing

*pactfs key rotate* _VOLUME_
	Replace the owner's key, and revoke all copies of the old one. Run it on the owner's machine. Machines with keys of their own go on; those with a copy of tls/owner.key lose access until you add their keys.

	*--dry-run*
		show what would happen, and change nothing

## volume

Create, change, move and delete a cell's file systems.
See _docs/operate/contracts.md_.

*pactfs volume list*
	List the cell's volumes and their health. A SELECTOR matches labels, as in rack=b,tier!=cold,gpu,!spare.

	*--where* _SELECTOR_
		only the volumes whose labels match (can be repeated)
	*--ldif*
		print an automount map for LDAP
	*--map* _DN_
		with *--ldif*: the name of that map

*pactfs volume show* _VOLUME_
	Show a volume's contract, and the state of its replicas.

	Also spelled: volume status.

	*--watch*
		continue until all replicas are current

*pactfs volume create* _NAME_ [_KEY_=_VALUE_]...
	Create a volume in the cell. Its contract declares replication and consistency. Each KEY=VALUE overrides one key of it; pactfs contract list shows the presets and keys. It succeeds if the same volume exists already. Next: pactfs mount NAME DIR

	Pinned replicas stay on their nodes even after one is lost. A selector after *--on* needs = or !.

	It asks before it encloses other volumes with its path. Without a terminal it then needs *--yes*.

	*--contract* _PRESET_|_FILE_
		a preset (default: strong), or a file of KEY = VALUE lines
	*--on* _NODES_|_SELECTOR_
		pin the replicas to these nodes, as in alpha,beta or rack=b
	*--owner* _USER_[:_GROUP_]
		the owner of its root directory (default: you)
	*--path* _PATH_
		its place in the tree of mount *--all*, as in home/ann
	*--yes*
		do not ask for confirmation

*pactfs volume import* _HOME_ [_NAME_] [_KEY_=_VALUE_]...
	Copy a local volume into the cell, with its snapshots. HOME is the local volume's home, which is only read. Stop it first with pactfs down, or mount it read-only. The new volume has the home's name unless you give one, and a contract as with pactfs volume create. It gets that name only when everything has arrived; after an interruption, repeat the command.

	See docs/uses/import.md.

	*--contract* _PRESET_|_FILE_
		a preset (default: strong), or a file of KEY = VALUE lines
	*--on* _NODES_|_SELECTOR_
		pin the replicas to these nodes

*pactfs volume set* _VOLUME_ [_KEY_=_VALUE_]...
	Change a volume's contract, its path, or the nodes of its replicas. pactfs contract list shows the presets and keys. With the preset bft, *--on* replaces one replica at a time, and needs the owner's key.

	It asks before it deletes versions, snapshots or replicas, or encloses other volumes with its path. Without a terminal it then needs *--yes*.

	*--on* _NODES_|_SELECTOR_|*any*
		move the replicas to these nodes; any lets the cell place them
	*--path* _PATH_
		its place in the tree of mount *--all*, as in home/ann
	*--yes*
		do not ask for confirmation
	*--dry-run*
		show what would happen, and change nothing

*pactfs volume label* _VOLUME_ [_LABEL_=_VALUE_|_LABEL_-]...
	Set, remove and print a volume's labels. LABEL- removes a label. A SELECTOR matches labels, as in rack=b,tier!=cold,gpu,!spare.

	See docs/advanced/naming.md.

*pactfs volume rename* _VOLUME_ _NEW_-_NAME_
	Give a volume another name. Running mounts continue. Labels, snapshots and incremental backups stay with the volume. The old name is free at once, so change it in /etc/fstab and in scripts. A volume cannot be renamed while it moves.

	*--dry-run*
		show what would happen, and change nothing

*pactfs volume move* _VOLUME_ [_NODE_]
	Move a volume to another node or cell while it is in use. NODE becomes the primary. If it has no replica, the primary's replica moves there. The move continues if the command ends.

	To move to another cell, run pactfs invite *--volume* there, and pass its code to *--to*. Mounts follow if their machines have joined that cell too.

	See docs/operate/nodes.md and docs/advanced/moving-cells.md.

	It asks before it may leave old versions of files behind. Without a terminal it then needs *--yes*.

	*--from* _NODE_
		move this node's replica instead of the primary's
	*--to* _CODE_|-
		move to the cell that printed CODE; - reads it from standard input
	*--force*
		with *--to*: move although some mounts cannot follow
	*--cancel*
		stop a move
	*--yes*
		do not ask for confirmation
	*--dry-run*
		show what would happen, and change nothing

*pactfs volume delete* _VOLUME_
	Delete a volume; it can be restored within a day. It asks first. pactfs volume restore undoes it.

	It asks before it deletes the volume. Without a terminal it then needs *--yes*.

	*--yes*
		do not ask for confirmation
	*--force*
		while it imports chunks: declare its old cell permanently lost
	*--dry-run*
		show what would happen, and change nothing

*pactfs volume restore* _VOLUME_
	Bring back a deleted volume. If its name has been taken, it becomes NAME-restored. For files, see pactfs restore and pactfs backup restore.

*pactfs volume purge* _VOLUME_
	Erase a deleted volume now. This cannot be undone.

	It asks before it erases the volume. Without a terminal it then needs *--yes*.

	*--yes*
		do not ask for confirmation
	*--dry-run*
		show what would happen, and change nothing

*pactfs volume clients* _VOLUME_
	List the clients that use a volume. Each has its machine, version, mount point and idle time.

	See docs/operate/monitoring.md.

*pactfs volume locks* _VOLUME_
	List a volume's file locks, with their holders and waiters. These are the locks of flock(2) and fcntl(2) on all machines.

	See docs/operate/monitoring.md.

*pactfs volume evict* _VOLUME_ _CLIENT_
	Stop waiting for a silent client. This ends its grace period, so that others can use its files and locks. If it returns, its changes that conflict are not applied, but kept on that machine. pactfs volume show lists the silent clients.

	See docs/operate/mounts.md.

	*--dry-run*
		show what would happen, and change nothing

*pactfs volume rescue* _VOLUME_
	Promote a stale replica after all current ones are lost. It chooses the newest replica, shows what will be lost, and asks first. With data = chunks, the volume then deletes no chunk until *--release*.

	See docs/operate/recovery.md.

	It asks before it gives up the changes that only lost replicas had, or releases their chunks. Without a terminal it then needs *--yes*.

	*--node* _NODE_
		promote this node's replica
	*--release*
		let the rescued volume delete unused chunks again
	*--force*
		while another cell imports its chunks: declare that this cell is lost, or has deleted the volume
	*--yes*
		do not ask for confirmation
	*--dry-run*
		show what would happen, and change nothing

*pactfs volume scrub* [_VOLUME_|_HOME_]
	Verify every checksum, and repair damage from other replicas. The same as pactfs scrub; see below.

	Also spelled: volume verify.

*pactfs volume clean* [_VOLUME_|_HOME_]
	Reclaim the space of deleted data now. The same as pactfs clean; see below.

*pactfs volume explain* [_VOLUME_|_HOME_|_FILE_]
	Describe a volume's guarantees in plain sentences. The same as pactfs explain; see below.

*pactfs volume top* [_VOLUME_|_HOME_]
	Find out why a volume is slow: latency, busiest users and files. The same as pactfs top; see below.

## contract

Look up the guarantees that a volume can declare. pactfs volume create and pactfs volume set give a volume its contract.
See _docs/reference/contract-keys.md_.

*pactfs contract list*
	List the presets and keys that a contract can have. pactfs(5) describes them in full.

*pactfs contract show* [_VOLUME_|_HOME_|_FILE_]
	Describe a volume's guarantees in plain sentences. The same as pactfs explain; see below.

	Also spelled: contract explain.

## mount

List, create and remove this machine's mounts.
See _docs/operate/mounts.md_.

*pactfs mount list*
	List the volumes that are mounted on this machine. With *--home*, it lists only the mounts that were made from that home. pactfs status shows their health.

*pactfs mount create* [_VOLUME_] [_DIR_]
	Mount a volume at a directory. The same as pactfs mount; see below.

*pactfs mount delete* [_MOUNT_|_HOME_]
	Unmount a volume; its data stays. The same as pactfs umount; see below.

*pactfs mount handover* [_MOUNT_]
	Upgrade a mount to this version of pactfs, without unmounting. The same as pactfs handover; see below.

## quota

Limit the space of directories, users and groups.
See _docs/operate/quotas.md_.

*pactfs quota show* _DIR_|_VOLUME_
	Show usage and quotas. For a directory, it shows the quota that applies to it, and your own. A VOLUME need not be mounted.

	Also spelled: quota list.

	*--user* _USER_
		all files of this user, or the default for users
	*--group* _GROUP_
		all files of this group, or the default for groups

*pactfs quota set* _DIR_|_VOLUME_ [_SIZE_]
	Set the quota of a directory tree, a user or a group. SIZE is the hard limit, like 500M, 10G or 2T. A call that would exceed a quota fails with EDQUOT. The USER or GROUP default means all without a quota of their own. The command replaces the whole quota.

	Existing files are counted while the volume stays in use. Root and the owner of the volume's root directory may set quotas.

	Also spelled: quota create.

	*--files* _N_
		the most files
	*--user* _USER_
		all files of this user, or the default for users
	*--group* _GROUP_
		all files of this group, or the default for groups
	*--soft* _SIZE_
		a limit that may be exceeded for the grace period
	*--soft-files* _N_
		the same for files
	*--grace* _DURATION_
		the grace period (default: 7d)
	*--history* _SIZE_
		extra space for old versions (default: SIZE)

*pactfs quota delete* _DIR_|_VOLUME_
	Remove a quota.

	*--user* _USER_
		all files of this user, or the default for users
	*--group* _GROUP_
		all files of this group, or the default for groups

## snapshot

Keep named, read-only states of a volume.
See _docs/operate/snapshots.md_.

*pactfs snapshot list* _VOLUME_
	List a volume's snapshots.

	Also spelled: snapshot show.

*pactfs snapshot create* _VOLUME_ _NAME_
	Take a snapshot of a volume. It is instant, whatever the size of the volume. Data that is overwritten or deleted afterwards takes space until you delete the snapshot. Every directory shows it in the hidden .snapshots/NAME.

	*--skip-unreachable*
		on a multi-site volume, leave out sites that do not answer

*pactfs snapshot restore* _PATH_ *--at* _SNAPSHOT_|_TIME_
	Restore a file or directory from a snapshot or an earlier time. The same as pactfs restore; see below.

*pactfs snapshot set* _VOLUME_ *--mkdir* *root*|*anywhere*
	Choose where mkdir and rmdir take and delete snapshots. The default is root.

	*--mkdir* *root*|*anywhere*
		in the .snapshots of the volume's root only, or of any directory

*pactfs snapshot delete* _VOLUME_ _NAME_
	Delete a snapshot.

	*--dry-run*
		show what would happen, and change nothing

## version

List, read and restore earlier versions of a file. For the version of the program: pactfs *--version*
See _docs/operate/snapshots.md_.

*pactfs version list* _FILE_
	List the earlier versions of a file. FILE is, or was, in a mounted volume. With versions = close in the contract, each close after a write makes a version, with a number, time, size, machine and parent. With versions = write, a version is a state that lasted at least a second, and has a time instead of a number.

	*--all*
		list all versions, not only the latest 50

*pactfs version show* _FILE_ _VERSION_
	Write one version of a file to standard output. *--json* does not change that output.

*pactfs version restore* _FILE_ _VERSION_
	Make an earlier version of a file the current one. The other versions are kept.

	*--dry-run*
		show what would happen, and change nothing

## trash

Find and restore deleted files.
See _docs/operate/snapshots.md_.

*pactfs trash list* _VOLUME_
	List deleted files that can be restored. It lists files and directories, latest first, as far back as the contract keeps versions: path, size, time, and the *--at* that restores them. You see your own; root sees all.

	Also spelled: trash show.

*pactfs trash restore* _PATH_ *--at* _SNAPSHOT_|_TIME_
	Restore a file or directory from a snapshot or an earlier time. The same as pactfs restore; see below.

## backup

Create, verify and restore backups.
See _docs/operate/backup.md_.

*pactfs backup list* _TARGET_
	List the backups in a directory or in S3, or their files. The options choose a backup as for restore. *--at*, *--snapshot* and *--only* imply *--files*.

	Also spelled: backup show.

	*--files*
		list the files of the newest backup
	*--at* _TIME_
		the last backup made by then, instead of the newest
	*--snapshot* _NAME_
		the files of this snapshot in the backup
	*--only* _PATH_
		only this file or directory, without its parents
	*--volume* _NAME_
		which volume, by name, folder or start of its UUID
	*--key* _FILE_
		the file with the encryption key
	*--encrypt*
		ask for a passphrase instead
	*--endpoint* _URL_
		for s3://: the S3 service
	*--region* _REGION_
		for s3://: the region (default: us-east-1)
	*--keys* _FILE_|-
		for s3://: the access keys, as in pactfs s3 create

*pactfs backup create* [_VOLUME_] _TARGET_|-
	Back up a volume, in full or incrementally. TARGET is DIR, s3:NAME or s3://BUCKET/PREFIX.

	s3:NAME is a store of the cell. A directory is for backups only: on another disk, or in a mount of another cell's volume. Several volumes can share a target. With -, a full backup goes to standard output, whatever *--json* says. VOLUME can also be the home of a local volume.

	*--where* _SELECTOR_
		instead of VOLUME: all volumes whose labels match (can be repeated)
	*--keep* _N_
		keep the N newest backups, and let older ones go
	*--full*
		make a full backup instead of an increment
	*--snapshots*
		fail if the volume's snapshots cannot be included
	*--no-snapshots*
		leave out the volume's snapshots
	*--limit-upload* _KIB_
		write at most so many KiB per second
	*--at* _SNAPSHOT_|_TIME_
		back up an earlier state
	*--state* _FILE_
		with -: record what was sent, for later increments
	*--key* _FILE_
		the file with the encryption key
	*--encrypt*
		ask for a passphrase instead
	*--no-encryption*
		upload to S3 without a key
	*--endpoint* _URL_
		for s3://: the S3 service
	*--region* _REGION_
		for s3://: the region (default: us-east-1)
	*--keys* _FILE_|-
		for s3://: the access keys, as in pactfs s3 create
	*--dry-run*
		list the backups that *--keep* would let go

*pactfs backup restore* _TARGET_|- _DIR_
	Restore files from a backup into a directory. TARGET is as for create, or one backup's file. If DIR is an empty volume, it also gets the saved contract, quotas, labels and snapshots.

	Exit code 4: an older backup was restored, because a newer one cannot be read.

	It asks before it encloses other volumes with the saved path. Without a terminal it then needs *--yes*.

	*--at* _TIME_
		the last backup made by then, instead of the newest
	*--snapshot* _NAME_
		the files of this snapshot in the backup
	*--only* _PATH_
		only this file or directory, without its parents
	*--volume* _NAME_
		which volume, by name, folder or start of its UUID
	*--overwrite*
		overwrite existing files; otherwise they stay
	*--create* _NAME_
		first create this volume, and mount it at DIR
	*--files-only*
		restore no contract, quotas, labels or snapshots
	*--key* _FILE_
		the file with the encryption key
	*--encrypt*
		ask for a passphrase instead
	*--endpoint* _URL_
		for s3://: the S3 service
	*--region* _REGION_
		for s3://: the region (default: us-east-1)
	*--keys* _FILE_|-
		for s3://: the access keys, as in pactfs s3 create
	*--yes*
		do not ask for confirmation
	*--dry-run*
		list the files that exist in DIR, or cannot be restored

*pactfs backup verify* _TARGET_
	Read and verify all backups in a directory or in S3. Exit code 4: damage was found.

	Also spelled: backup check.

	*--key* _FILE_
		the file with the encryption key
	*--encrypt*
		ask for a passphrase instead
	*--endpoint* _URL_
		for s3://: the S3 service
	*--region* _REGION_
		for s3://: the region (default: us-east-1)
	*--keys* _FILE_|-
		for s3://: the access keys, as in pactfs s3 create

## standby

Replicate a volume to another site, and fail over. A standby is an asynchronous replica in another cell. It always holds one complete state of the volume, and writers never wait for it.
See _docs/operate/standby.md_.

*pactfs standby create* _VOLUME_ *--to* _CODE_
	Keep a replica of a volume in another cell. Run it in the cell that serves the volume. The copy continues if the command is interrupted.

	*--to* _CODE_
		from pactfs invite *--volume* in the other cell
	*--no-wait*
		do not wait until the standby is complete

*pactfs standby list*
	List the volumes that have a standby, or are one.

*pactfs standby show* _VOLUME_
	Show how old a standby is. It works in both cells.

*pactfs standby promote* _VOLUME_
	Let the standby's cell serve the volume. Run it in the standby's cell. Without *--force* nothing is lost, and the source becomes the standby.

	With *--force* the volume may lack the source's last changes. The source stops when the cells meet, and keeps those changes in quarantine.

	It asks before it gives up the source's last changes, with *--force*. Without a terminal it then needs *--yes*.

	*--force*
		also if the source is lost
	*--yes*
		do not ask for confirmation
	*--dry-run*
		show what would happen, and change nothing

*pactfs standby rejoin* _VOLUME_
	After a promotion, make the old cell the standby. Run it in the promoted cell. Only the differences are sent.

	*--no-wait*
		do not wait until the standby is complete

*pactfs standby delete* _VOLUME_
	Delete a volume's standby. Run it in the cell that serves the volume, which keeps it.

	It asks before it deletes the standby. Without a terminal it then needs *--yes*.

	*--force*
		the other cell is lost: end only this cell's part
	*--yes*
		do not ask for confirmation
	*--dry-run*
		show what would happen, and change nothing

## disk

List, add and remove the disks that hold chunks. Volumes with data = chunks store file contents on them.
See _docs/operate/capacity.md_.

*pactfs disk list*
	List the disks of all nodes.

*pactfs disk add* _DIR_
	Make this node store chunks on another disk too. DIR is a directory on a file system of its own. The command also replaces a failed disk at that path, adopts the disk of a lost node with its chunks, and accepts a disk that is ahead of a restored home.

	Also spelled: disk create.

*pactfs disk delete* _DIR_
	Move a disk's chunks elsewhere, and stop using it. This also works for a disk that has failed. It continues if the command is interrupted.

	*--cancel*
		stop the removal, and keep the disk
	*--dry-run*
		show what would happen, and change nothing

## s3

Define S3 stores for cold chunks. A volume with data = chunks and cold = s3(NAME) moves its old chunks to the store NAME.
See _docs/advanced/cold.md_.

*pactfs s3 list*
	List the cell's S3 stores.

*pactfs s3 create* _NAME_ *--endpoint* _URL_ *--bucket* _BUCKET_ *--keys* _FILE_|-
	Test an S3 store, and define it for all nodes. Only nodes get the access keys, and no command shows them. If FILE has an aws\_session\_token, every node reads FILE for each request instead. - is standard input.

	*--endpoint* _URL_
		the S3 service
	*--bucket* _BUCKET_
		an existing bucket
	*--keys* _FILE_|-
		lines aws\_access\_key\_id = ... and aws\_secret\_access\_key = ...
	*--prefix* _FOLDER_
		where the objects go in the bucket
	*--region* _REGION_
		the region (default: us-east-1)
	*--encryption-key* _FILE_|-
		encrypt with this key instead of a new one
	*--no-encryption*
		do not encrypt the objects

*pactfs s3 set* _NAME_
	Change parts of a store's definition, such as its keys. It first checks that all objects can be found with the new definition.

	*--endpoint* _URL_
		the S3 service
	*--bucket* _BUCKET_
		an existing bucket
	*--keys* _FILE_|-
		lines aws\_access\_key\_id = ... and aws\_secret\_access\_key = ...
	*--prefix* _FOLDER_
		where the objects go in the bucket
	*--region* _REGION_
		the region (default: us-east-1)
	*--encryption-key* _FILE_|-
		encrypt with this key instead of a new one
	*--no-encryption*
		do not encrypt the objects
	*--force*
		skip that check
	*--dry-run*
		show what would happen, and change nothing

*pactfs s3 key* _NAME_
	Print the key with which a store's objects are encrypted.

*pactfs s3 delete* _NAME_
	Remove a store that holds no chunks.

	*--force*
		remove it without checking for chunks
	*--dry-run*
		show what would happen, and change nothing

## quarantine

Read or delete data that a node has set aside. A node keeps superseded or unknown data until it has run for another week. A replica that may have the only copy of acknowledged changes is held until you acknowledge or delete it.
See _docs/operate/recovery.md_.

*pactfs quarantine list*
	List this node's quarantined data. The node need not run.

*pactfs quarantine mount* _ID_ _DIR_
	Mount a quarantined replica read-only. It works like pactfs salvage.

*pactfs quarantine acknowledge* _ID_...
	Let a held replica expire. pactfs doctor stops warning, and the node deletes the replica when it has run for another week.

	*--dry-run*
		show what would happen, and change nothing

*pactfs quarantine delete* _ID_...
	Delete quarantined data permanently.

	It asks before it deletes the data. Without a terminal it then needs *--yes*.

	Also spelled: quarantine purge.

	*--yes*
		do not ask for confirmation
	*--dry-run*
		show what would happen, and change nothing

## hoard

Keep a volume on this machine, for offline work. While the cell is unreachable, programs work on the hoard. Their changes are reintegrated afterwards.
See _docs/advanced/offline.md_.

*pactfs hoard list*
	List the volumes that this machine hoards.

*pactfs hoard show* _VOLUME_
	List the machines that hoard a volume.

*pactfs hoard create* _VOLUME_ [_PATH_]...
	Make a mounted volume available offline. The contract needs offline = yes (preset offline). The command waits until the hoard is complete; if you interrupt it, copying continues. pactfs status says when it is safe to disconnect.

	With PATHs, relative to the volume's root or in the mount, the hoard has all names, but only the contents below these paths and of recently used files. Other files cannot be read offline. Later PATHs are added.

*pactfs hoard delete* _VOLUME_ [_PATH_]...
	Remove this machine's hoard, or the contents of some paths. It refuses while the hoard has changes that are not reintegrated, or that the volume has lost.

	It asks before it deletes a hoard whose volume does not answer. Without a terminal it then needs *--yes*.

	*--force*
		discard those changes
	*--yes*
		do not ask for confirmation
	*--dry-run*
		list those changes

*pactfs hoard forget* _VOLUME_ _MACHINE_
	Declare another machine's hoard permanently lost. The volume then stops tracking the changes that this machine has not seen.

	*--dry-run*
		show what would happen, and change nothing

## conflict

Resolve conflicting changes made offline or in a partition. Of two versions of a file, the later one keeps the name, and the other becomes a conflict copy.
See _docs/advanced/offline.md_.

*pactfs conflict list* _VOLUME_
	List conflicts, with time, machine, outcome and path.

	Also spelled: conflict show.

*pactfs conflict keep* _VOLUME_ _MACHINE_|*others*|*beside*|*named* _PATTERN_...
	Keep one version of a file, and delete the other. It keeps the version of MACHINE, of the machines that stayed connected (others), the conflict copy (beside), or the one that has the file's name (named). A PATTERN matches file names, or paths from the volume's root.

	*--dry-run*
		show what would happen, and change nothing

*pactfs conflict merge* _VOLUME_ *text*|*union*|_COMMAND_ [_PATTERN_]...
	Merge the two versions of files. A PATTERN matches file names, or paths from the volume's root.

	text: a three-way merge by lines, if no line was changed on both sides.

	union: the same, but it keeps both sides' lines there.

	A COMMAND gets three files as its last arguments: the named version, the common ancestor and the conflict copy. It writes the result to standard output.

	*--dry-run*
		change no file; a COMMAND still runs
	*--from-empty*
		if there is no common ancestor, take an empty one

*pactfs conflict forget* _VOLUME_ [_PATTERN_]...
	Remove conflicts from the list; the files stay. A PATTERN matches file names, or paths from the volume's root.

	Also spelled: conflict delete.

	*--dry-run*
		show what would happen, and change nothing

## cache

Manage the disk caches of mounts.
See _docs/advanced/sharing.md_.

*pactfs cache list* [_VOLUME_]
	List the disk caches, and unpublished changes in them. A killed mount or a failed close can leave changes unpublished. The command needs neither a mount nor the cell.

	Also spelled: cache show.

*pactfs cache clear* [_VOLUME_]
	Delete the cached files, but no unpublished changes.

	*--dry-run*
		show what would happen, and change nothing

*pactfs cache recover* _ID_ _FILE_
	Write unpublished changes into a file. They are then removed from the cache. FILE is the original in the mount, or a copy made with cp -p. If the whole file was saved, it can be a new file.

	*--overwrite*
		even if FILE is not the version that was changed
	*--dry-run*
		show what would happen, and change nothing

*pactfs cache delete* _ID_
	Delete unpublished changes.

	It asks before it deletes the changes. Without a terminal it then needs *--yes*.

	Also spelled: cache discard.

	*--yes*
		do not ask for confirmation
	*--dry-run*
		show what would happen, and change nothing

## unsent

Recover changes that a mount could not write back. A mount keeps acknowledged changes that the volume did not accept: another machine changed the file, a lock was lost, space ran out, or this machine restarted.
See _docs/operate/troubleshooting.md_.

*pactfs unsent list*
	List the unsent changes that this machine has kept.

*pactfs unsent recover* _ID_ _DIR_
	Move unsent changes into a new directory. DIR/files gets each written file as the mounted volume has it, with the writes applied. DIR/changes lists all changes.

	*--dry-run*
		show what would happen, and change nothing

*pactfs unsent delete* _ID_
	Delete unsent changes.

	It asks before it deletes the changes. Without a terminal it then needs *--yes*.

	Also spelled: unsent discard.

	*--yes*
		do not ask for confirmation
	*--dry-run*
		show what would happen, and change nothing

## job

Run commands on other machines; list, move and cancel them.
See _docs/advanced/jobs.md_.

*pactfs job list* _QUEUE_
	List the jobs and workers of a queue.

	*--why*
		say what each worker lacks for the jobs that wait

*pactfs job show* _QUEUE_ _JOB_
	Show the state of a job.

	*--why*
		say why it waits, or why it has failed

*pactfs job create* _QUEUE_ *--* _COMMAND_...
	Run a command near its data, or on an idle machine. The same as pactfs run; see below.

	Also spelled: job run, job submit.

*pactfs job log* _QUEUE_ _JOB_
	Print a job's output so far.

	Also spelled: job logs.

	*--follow*
		keep printing until the job has ended

*pactfs job wait* _QUEUE_ _JOB_
	Wait for a job, and pass on its output and exit code.

	*--buffer*
		print the output at the end, from the result only

*pactfs job move* _QUEUE_ _JOB_
	Checkpoint a job, and continue it on another worker.

	*--on* _NODE_
		the machine of that worker

*pactfs job cancel* _QUEUE_ _JOB_
	End a job that waits or runs. Its processes get SIGTERM, and SIGKILL after a grace period. The command waits for that. The job's output and files are kept.

	*--grace* _DURATION_
		that period (default: the job's own, or 10s)
	*--dry-run*
		show what would happen, and change nothing

*pactfs job delete* _QUEUE_ [_JOB_]
	Delete a job that has ended, with its result. Without JOB, it deletes all of your jobs that have ended, and asks first.

	It asks before it deletes all of your jobs that have ended. Without a terminal it then needs *--yes*.

	*--yes*
		do not ask for confirmation
	*--dry-run*
		show what would happen, and change nothing

*pactfs job serve* _QUEUE_
	Be a worker: create a queue, and run its jobs. It runs until it gets SIGINT or SIGTERM.

	*--allow* _USERS_
		whose jobs it runs (default: yours); other users' need root (can be repeated)
	*--slots* _N_
		how many at a time (default: 1)
	*--idle*
		only while no terminal has input; jobs leave when one has
	*--idle-after* _DURATION_
		how long the terminals must be idle (default: 5m)
	*--busy-if* _COMMAND_
		the machine is busy while this shell command succeeds
	*--bind* _PATH_
		show jobs another directory, read-only, or a device (can be repeated)
	*--lost-after* _DURATION_
		take over a silent worker's job after this (default: 30s)
	*--checkpoint* *criu*
		accept jobs that criu saves

## records

Store and read records by key, in an indexed file. FILE is an SQLite database with the table records(key, value). Several machines can use it at once, also inside pactfs txn. Each command is one transaction.
See _docs/uses/databases.md_.

*pactfs records scan* _FILE_
	Print records as TSV, in key order.

	Also spelled: records list.

	*--from* _KEY_
		the first key
	*--to* _KEY_
		the last key, which is included
	*--prefix* _TEXT_
		only keys that begin with TEXT
	*--limit* _N_
		at most N records
	*--timeout* _SECONDS_
		how long to wait for a lock (default: 90)

*pactfs records get* _FILE_ _KEY_
	Print the value of a key.

	Also spelled: records show.

	*--raw*
		without a line end
	*--timeout* _SECONDS_
		how long to wait for a lock (default: 90)

*pactfs records put* _FILE_ _KEY_ [_VALUE_]
	Store a value under a key. It creates FILE if necessary.

	Exit code 75: the file stayed locked. 74: it is not known whether the change has committed.

	Also spelled: records set.

	*--stdin*
		read the value from standard input
	*--timeout* _SECONDS_
		how long to wait for a lock (default: 90)

*pactfs records load* _FILE_ [_TABLE_]
	Load records from CSV or TSV. It reads TABLE or standard input, detects the separator and the encoding, and creates FILE if necessary. After an error nothing has changed.

	Exit code 75: the file stayed locked. 74: it is not known whether the change has committed.

	*--header*
		the first row names the columns
	*--no-header*
		the first row is a record
	*--key* _COLUMN_
		the key column (default: one named key, or the first)
	*--separator* _CHAR_
		the separator of columns
	*--no-quotes*
		quotes are ordinary characters
	*--skip* _N_
		skip the first N lines
	*--timeout* _SECONDS_
		how long to wait for a lock (default: 90)
	*--dry-run*
		show what would happen, and change nothing

*pactfs records delete* _FILE_ _KEY_
	Delete a record. Exit code 75: the file stayed locked. 74: it is not known whether the change has committed.

	*--timeout* _SECONDS_
		how long to wait for a lock (default: 90)
	*--dry-run*
		show what would happen, and change nothing

## ring

Find cells without DNS, through a Chord ring of cells. The cells of a ring store each other's signed addresses, so that a machine finds its cell after all its addresses have changed. They get no access to each other's volumes.
See _docs/advanced/naming.md_.

*pactfs ring show*
	Show this cell's neighbours in the ring.

	Also spelled: ring list, ring status.

*pactfs ring invite*
	Print a code with which another cell joins the ring. The code is valid for 30 minutes. The first one creates the ring.

	Also spelled: ring create.

*pactfs ring join* _CODE_|-
	Add this cell to a ring. CODE is what pactfs ring invite printed in a member; - reads it from standard input.

*pactfs ring leave*
	Remove this cell from its ring.

	*--dry-run*
		show what would happen, and change nothing

## demo

Run a cell on this machine, and inject faults.
See _docs/start/tutorial.md_.

*pactfs demo create*
	Start a cell on this machine, to try any contract. The same as pactfs demo; see below.

	Also spelled: demo up.

*pactfs demo status*
	Show each node's role and state.

	Also spelled: demo show.

	*--dir* _DIR_
		the nodes' homes (default: ~/.local/share/pactfs-demo)

*pactfs demo kill* _N_
	Kill node N, as in a power failure.

	*--dir* _DIR_
		the nodes' homes (default: ~/.local/share/pactfs-demo)

*pactfs demo stop* _N_
	Freeze node N.

	*--dir* _DIR_
		the nodes' homes (default: ~/.local/share/pactfs-demo)

*pactfs demo cont* _N_
	Let a frozen node continue.

	*--dir* _DIR_
		the nodes' homes (default: ~/.local/share/pactfs-demo)

*pactfs demo cut* _N_
	Partition node N from the network.

	*--deaf*
		it only stops receiving
	*--mute*
		it only stops sending
	*--dir* _DIR_
		the nodes' homes (default: ~/.local/share/pactfs-demo)

*pactfs demo slow* _N_ _MS_
	Delay the messages of node N by MS milliseconds.

	*--dir* _DIR_
		the nodes' homes (default: ~/.local/share/pactfs-demo)

*pactfs demo corrupt* _N_
	Give node N a Byzantine fault.

	*--dir* _DIR_
		the nodes' homes (default: ~/.local/share/pactfs-demo)

*pactfs demo heal*
	End all faults.

	*--dir* _DIR_
		the nodes' homes (default: ~/.local/share/pactfs-demo)

*pactfs demo down*
	Stop the demo cell, and delete it.

	Also spelled: demo delete.

	*--keep*
		only stop it
	*--dir* _DIR_
		the nodes' homes (default: ~/.local/share/pactfs-demo)
	*--dry-run*
		show what would happen, and change nothing

## kubernetes

Form and join a cell from the pods of a cluster.
See _docs/uses/kubernetes.md_.

*pactfs kubernetes join*
	Give a pod its home, with the invitation in a Secret. For an init container. It waits up to ten minutes for an invitation under the Secret's key 'code', and leaves a home that exists as it is.

	*--secret* _NAME_
		the Secret, in the pod's namespace
	*--name* _NAME_
		the machine's name (default: the host name)
	*--listen* _ADDR_[:_PORT_]
		for a node: its stable DNS name
	*--cell* _NAME_
		create this cell if the Secret knows of none
	*--expect* _N_
		only when N pods have an empty disk (default: 3)
	*--replace*
		revoke the administrator that joined so before

*pactfs kubernetes invite*
	Keep valid invitations in Secrets. Runs until SIGTERM, with the home of a node or an administrator.

	*--nodes* _SECRET_
		for one node, valid for an hour
	*--administrators* _SECRET_
		for one administrator, valid for a week
	*--clients* _SECRET_
		for any number of clients, valid for a week

*pactfs kubernetes ready*
	Check that this node and its replicas take part in the cell. For a readiness probe. Exits with 1 unless the node reaches the registry, and none of its replicas is away or catching up.

*pactfs kubernetes alive*
	Check that this node's process answers. For a liveness probe. It does not depend on the other nodes or on the registry.

; end generated nouns

# ONE-WORD COMMANDS

; begin generated commands
*pactfs up* [_HOME_]
	Start this machine's node, or create and mount a local volume. It runs in the background. If HOME does not belong to a cell, it holds one local volume, which is created if necessary.

	The command returns when the process is usable, and succeeds if it already runs. If the home's systemd unit is enabled, root starts it through that unit. Without HOME and *--mount*, a machine that has joined one cell starts its node. A failed start removes what it created. The mount point is created if its parent exists. With *--rebuild-index*, a node first asks the other replicas for a damaged record, and keeps a sound index that has snapshots. *--rescue-registry* is for any node of a cell whose registry has permanently lost most of its members, or its data; the other nodes add what they know. See docs/operate/recovery.md.

	It asks before it rebuilds an index or the registry, which can lose changes. Without a terminal it then needs *--yes*.

	*--mount* _DIR_
		the mount point of a local volume (default: ./mnt)
	*--allow-other*
		open the mount to other users, as root's mounts are
	*--ino32*
		for 32-bit programs without large-file support
	*--nosuid*
		as in mount(8); so are *--nodev* and *--noexec*
	*--cache* _SIZE_
		memory for the index (default: 64M; at least 8M)
	*--rebuild-index*
		rebuild a damaged index from the log; skips damaged records
	*--listen* _ADDR_[:_PORT_]
		give this node a new address
	*--rescue-registry*
		rebuild the cell's lost registry from this node
	*--dry-run*
		with *--rescue-registry*: only show what it would do
	*--yes*
		do not ask for confirmation
	*--log* *error*|*info*|*debug*
		the log level (default: info)
	*--slow* _DURATION_
		log operations that take this long, such as 500ms; or off

*pactfs down* [_HOME_]
	Stop this machine's node, or unmount and stop a local volume. If programs use a local volume, it lists them and stops nothing. It succeeds if nothing runs. It asks first if a volume or the registry needs this node, unless that is the cell's only one.

	It writes a checkpoint, and ends within a minute. A signal acts like *--force*. If the home's systemd unit is enabled, root stops that too; it starts again at the next boot.

	It asks before it stops a node that a volume or the registry may need. Without a terminal it then needs *--yes*.

	*--force*
		stop anyway; the programs' writes are kept, and later calls fail
	*--if-safe*
		do not ask, but refuse, if a volume or the registry needs this node
	*--yes*
		do not ask for confirmation
	*--dry-run*
		show what would happen, and change nothing

*pactfs serve* [_HOME_]
	Run a node or a local volume in the foreground. This is the process that pactfs up starts, for service managers. It logs to standard error, and ends on SIGTERM, SIGINT or pactfs down.

	It asks before it rebuilds an index, which can lose changes. Without a terminal it then needs *--yes*.

	*--mount* _DIR_
		the mount point of a local volume
	*--last-mount*
		mount a local volume where it was last mounted
	*--allow-other*
		open the mount to other users, as root's mounts are
	*--ino32*
		for 32-bit programs without large-file support
	*--nosuid*
		as in mount(8); so are *--nodev* and *--noexec*
	*--cache* _SIZE_
		memory for the index (default: 64M; at least 8M)
	*--rebuild-index*
		rebuild a damaged index from the log; skips damaged records
	*--yes*
		do not ask for confirmation
	*--log* *error*|*info*|*debug*
		the log level (default: info)
	*--slow* _DURATION_
		log operations that take this long, such as 500ms; or off

*pactfs sync* [_HOME_]
	Write all data that a local volume has received to its disk. This excludes data in the kernel's page cache, which fsync flushes. PactFS also does this by itself.

*pactfs checkpoint* [_HOME_]
	Write the index now, to shorten the next start. PactFS also does this as the log grows, and when it stops.

*pactfs csi* *controller*|*node*|*mounter*...
	Run a service of the CSI driver for Kubernetes. The controller creates volumes, and needs an administrator's home. The node plugin serves kubelet, and the mounter starts its mounts; both need root and the same home.

	The services run in the foreground. One process can be both controller and node.

	*--endpoint* _PATH_
		the Unix socket to listen on; unix:// may come first
	*--node-id* _NAME_
		node: its name in Kubernetes (default: host name)
	*--registration* _PATH_
		node: register with kubelet here
	*--mounter* _PATH_
		node: let this mounter start the mounts
	*--cgroups* _DIR_
		mounter: the host's /sys/fs/cgroup, for its mounts
	*--probe*
		only check that the service on *--endpoint* answers

*pactfs mount* [_VOLUME_] [_DIR_]
	Mount a volume at a directory. VOLUME is NAME, or CELL/NAME for any cell that this machine has joined. TIME is like '2026-12-21 09:30', 2026-12-21T09:30:00Z or '10m ago'.

	Any number of machines can mount a volume. A volume or directory that is named like a verb of the noun mount needs the long form, as in pactfs mount create list DIR. After CELL/NAME, DIR defaults to ./NAME. The mount survives the failure of replicas. pactfs mount DIR HOME mounts a running local volume, which has one mount; mount *--bind* shows it elsewhere. *--at* with a time needs a contract that keeps versions. The size of *--cache* is remembered; 0 mounts without the cache. For *--syncfs*, see mount.pactfs(8). With *--all*, a volume with mount = auto is mounted on first access, *--home* can be repeated, and pactfs umount DIR unmounts all; see docs/advanced/naming.md. A guest's mounts are always nosuid and nodev.

	*--at* _SNAPSHOT_|_TIME_
		mount an earlier state, read-only
	*--subdir* _PATH_
		only this directory of it, as does NAME/PATH; needs root
	*--read-only*
		refuse all changes through this mount
	*--committed*
		read-only, without tentative changes (replicate = bayou)
	*--cache* _SIZE_
		keep what is read on the local disk; the size is remembered
	*--syncfs*
		make sync(1) flush it; needs root, Linux 6.18 and a loop device
	*--notify*
		raise inotify events for other machines' changes
	*--fstab*
		also mount it at every boot, by a line in /etc/fstab
	*--create*
		first create the volume if it is missing; also takes *--owner*
	*--all*
		all with mount = auto or boot, at DIR/CELL/PATH (default: /pactfs)
	*--cell* _CELL_
		with *--all*: only this cell's volumes, at DIR/PATH
	*--allow-other*
		open the mount to other users, as root's mounts are
	*--ino32*
		for 32-bit programs without large-file support
	*--nosuid*
		as in mount(8); so are *--nodev* and *--noexec*

*pactfs umount* [_MOUNT_|_HOME_]
	Unmount a volume; its data stays. If programs use the mount, it lists them and unmounts nothing.

	Exit code 3: nothing is mounted there, or nothing is running.

	Also spelled: unmount.

	*--force*
		unmount anyway; later calls fail, and files that need a close stay unpublished
	*--dry-run*
		show what would happen, and change nothing

*pactfs handover* [_MOUNT_]
	Upgrade a mount to this version of pactfs, without unmounting. It restarts the process that serves a mount of a cell's volume, or a tree of mount *--all*. Open files and locks stay, and calls only wait. If the new process fails, the earlier program takes over again.

	Exit code 3: nothing is mounted there.

	*--all*
		all such mounts of this user, or of *--home*; as root, of this machine
	*--force*
		even if the volume is unreachable, or programs would get errors
	*--dry-run*
		show what would happen, and change nothing

*pactfs status* [_VOLUME_|_HOME_]
	Show what runs on this machine, and its health. In a cell it shows this machine's node, the volumes and the mounts. A directory in a mounted volume also works.

	Exit code 3: the node or the local volume is not running.

*pactfs doctor* [_HOME_|_DISK_]...
	Find out what is wrong, and what to do next. It examines a running or dead cell, and changes nothing. Name all homes and data disks of this machine; other nodes are asked over the network. It prints the problems, where the newest data is, the next command, and what that would lose. It also checks clocks, ports, certificates, versions and free space. For a slow volume, see pactfs top.

	Exit code 0: healthy; 4: warning; 5: critical; 6: unknown.

*pactfs top* [_VOLUME_|_HOME_]
	Find out why a volume is slow: latency, busiest users and files. At a mount it shows programs; at the node of the volume's primary, client machines. Without an argument it shows everything that runs here. A terminal is refreshed every two seconds until you press q; other output is printed once.

	To see what each slow operation waited for: pactfs log VOLUME *--slow* 500ms

	To see replicas that lag or are down: pactfs volume show VOLUME

	*--sort* *operations*|*time*|*read*|*written*|*longest*
		the order of the rows

*pactfs log* [_VOLUME_|_HOME_]
	Show or set the log level, and log slow operations. Without options it prints the settings, which last until the process ends. A slow operation is logged with what it waited for.

	The log is the file HOME/log, and HOME/mounts/ID.log for a mount of a cell's volume. pactfs serve logs to standard error or systemd's journal.

	*--log* *error*|*info*|*debug*
		the log level (default: info)
	*--slow* _DURATION_
		log operations that take this long, such as 500ms; or off

*pactfs metrics* [_VOLUME_|_HOME_]
	Print this machine's metrics for Prometheus. docs/reference/metrics.md lists them.

*pactfs web*
	Print a link to the cell's dashboard. The link works once, within 10 minutes, and its session lasts 12 hours. The page is served on 127.0.0.1, on port 4780 or another free one. With *--token* or *--foreground*, the command fails if its port is taken.

	The server asks the cell with this machine's certificate, and ends when no link or session is valid. See docs/operate/monitoring.md.

	*--listen* _ADDR_:_PORT_
		listen there; HTTPS unless it is a loopback address
	*--certificate* _FILE_
		a PEM file with the certificate chain and key for HTTPS
	*--token* _FILE_
		accept the bearer token in FILE, as from Prometheus
	*--foreground*
		run until stopped, for service managers
	*--revoke*
		end all links and sessions
	*--dry-run*
		with *--revoke*: only show what it would do

*pactfs explain* [_VOLUME_|_HOME_|_FILE_]
	Describe a volume's guarantees in plain sentences. It opens with a summary: replication, consistency model, durability, behaviour in a network partition, and faults tolerated. The details and the state of the replicas follow. FILE is a contract, as for volume create; a file in a mount means that volume.

	*--contract* _PRESET_|_FILE_
		explain this contract, not a volume

*pactfs where* _VOLUME_
	Locate a volume: its UUID, cell, nodes and addresses. VOLUME can be a UUID, a path in a mount, or CELL/NAME with any name of a cell that this machine has joined.

	*--trace*
		show each lookup, its answer and latency, and if it was accepted

*pactfs scrub* [_VOLUME_|_HOME_]
	Verify every checksum, and repair damage from other replicas. The volume stays in use. In a cell, all replicas are checked and compared. A stopped local volume is only read, and also gets a structural check.

	Exit code 4: damage was found, and is listed by file and offset. Exit code 1: a replica could not be verified or compared.

	*--files*
		instead, read every file (also from S3) and list the unreadable ones; repairs nothing
	*--snapshots*
		with *--files*: read each snapshot too

*pactfs agree* _VOLUME_
	Compare the replicas' digests by Byzantine agreement. The replicas exchange digests of the same state, and relay what they have received. This identifies a faulty replica that sends different digests to different peers (equivocation): one of four replicas, or two of seven. The volume stays in use.

	Exit code 4: a replica equivocated, or differs from the majority.

	See docs/advanced/byzantine.md.

*pactfs clean* [_VOLUME_|_HOME_]
	Reclaim the space of deleted data now. PactFS also does this when it is idle. In a cell it cleans all replicas.

*pactfs salvage* _DIR_... _MOUNT_
	Mount stopped replicas read-only, without a cell. Each DIR is a home, a data disk, a replica's directory or a quarantine entry, and is not changed. The newest replica is mounted, with its chunks and .snapshots; the others supply what it cannot read. Their nodes cannot start until pactfs umount MOUNT.

	Exit code 4: the volume is mounted, but a part of it is known to be missing.

	*--volume* _NAME_
		the volume's name or UUID, if the directories hold several
	*--rebuild-index*
		ignore the stored index; build one in $TMPDIR or /var/tmp

*pactfs init* [_HOME_] *--listen* _ADDR_[:_PORT_]
	Create a cell, with this machine as its first node. It creates the cell's certificate authority in HOME, and starts the node. Next, add nodes with pactfs cell invite and pactfs cell join; three nodes survive the loss of one. Then: pactfs volume create NAME

	The nodes keep the registry in their own etcd(1), on the two ports after the node's. See docs/operate/nodes.md.

	*--listen* _ADDR_[:_PORT_]
		where other machines reach this one (default port: 4700)
	*--name* _NAME_
		the name of this node
	*--cell* _NAME_
		the name of the cell
	*--rack* _NAME_
		the node's label rack, by which domain = rack spreads replicas
	*--etcd* _URL_[,_URL_]...
		keep the registry in this existing etcd
	*--etcd-tls* _DIR_
		a directory with ca.crt, client.crt and client.key for that etcd
	*--service*
		run the node under systemd, now and at every boot
	*--no-start*
		do not start the node
	*--invite* _N_
		also print the commands with which N more nodes join

*pactfs invite*
	Print a code with which another machine joins the cell. On that machine, run pactfs cell join CODE. It becomes a node unless you give another role. The code works once, within 30 minutes.

	A guest code may be published. It admits any number of machines, by default for a year. Guests can only read, and only volumes with guests = read; see docs/operate/access.md. Without *--uid*, the cell trusts the user IDs of a client's kernel.

	*--client*
		the machine may only mount volumes
	*--uid* _USER_
		with *--client*: it may act as this user only
	*--restricted*
		with *--client*: it reaches only what pactfs grant gives it
	*--label* _LABEL_=_VALUE_
		with *--restricted*: a label of the machine, for grants (can be repeated)
	*--administrator*
		it may mount volumes and administer the cell
	*--guest*
		a public code for any number of read-only guests, valid for a year
	*--reusable*
		for any number of machines, 30 days; see pactfs invitation
	*--name* _NAME_
		the name of a reusable or guest code in pactfs invitation list
	*--volume*
		admit one volume of another cell; see pactfs volume move
	*--minutes* _N_
		how long the code is valid
	*--days* _N_
		the same in days

*pactfs join* _CODE_|- [_HOME_]
	Add this machine to a cell. CODE is what pactfs cell invite printed on a node; - reads it from standard input. The code locates and authenticates the cell. After a failure, repeat the command with the same code and home.

	*--listen* _ADDR_[:_PORT_]
		where other machines reach this one; a node needs it
	*--name* _NAME_
		the name of this machine
	*--rack* _NAME_
		the node's label rack, by which domain = rack spreads replicas
	*--service*
		run the node under systemd, now and at every boot
	*--no-start*
		do not start the node

*pactfs leave* [_NODE_]
	Remove this machine's node from the cell. The cell moves its replicas and chunks to other nodes, and then revokes its certificates. With NODE, this is the same as pactfs node delete.

	It asks before it gives up the data of a node that is not running. Without a terminal it then needs *--yes*.

	*--cancel*
		keep a node whose removal has begun
	*--yes*
		do not ask for confirmation
	*--dry-run*
		show what would happen, and change nothing

*pactfs restore* _PATH_ *--at* _SNAPSHOT_|_TIME_
	Restore a file or directory from a snapshot or an earlier time. PATH is, or was, in a mounted volume. If it still exists, the old state is restored next to it, as PATH.SNAPSHOT or PATH.TIME. TIME is like '2026-12-21 09:30', 2026-12-21T09:30:00Z or '10m ago'. A time needs a contract that keeps versions.

	To find a value for *--at*: pactfs snapshot list VOLUME, or pactfs trash list VOLUME

	To restore from a backup: pactfs backup restore

	Owners, modes, times, attributes and links are restored too. If *--overwrite* is interrupted, run it again.

	*--at* _SNAPSHOT_|_TIME_
		the state to restore
	*--overwrite*
		roll PATH back in place, and delete what was added since
	*--dry-run*
		list what would be deleted or overwritten

*pactfs txn* _MOUNT_... *--* _COMMAND_...
	Run a command as a transaction: all of its changes, or none. MOUNT is the mount point of a cell's volume; several volumes of one cell commit together. COMMAND and its children see the files there as they are now, plus their own changes. Exit code 0 commits these atomically, once all its background processes have ended. Any other exit code aborts, and is passed on. Standard output is the command's, also with *--json*.

	Exit code 75: aborted by a conflict; it can be retried. 74: it is not known whether the transaction has committed.

	Only the files of those volumes are covered. See docs/advanced/transactions.md.

	*--retry* _N_
		run COMMAND again after a conflict, up to N times
	*--timeout* _DURATION_
		abort after this time, with exit code 124

*pactfs apply* _RULE_ _DIR_ [_WORD_]...
	Run a Lua script that resolves its own conflicts. This is for volumes that accept changes during a network partition (replicate = bayou or gossip). The script RULE reads and writes files in DIR with your permissions, and gets the WORDs as '...'. If an earlier change arrives later, each replica runs the script again, with the same result everywhere. If it fails, nothing changes, and the exit code is 1.

	See docs/advanced/multi-site.md.

*pactfs group* _NAME_ [*--* _COMMAND_...]
	Multicast lines in order, or replicate a program. It joins the process group NAME through this machine's node, sends each line of standard input to all members, and prints the messages and views (lists of members). With a COMMAND, the messages are its input, and its output and exit code are passed on.

	Members of two successive views get the same messages between them. The first member chooses the order; sequencer and agreed are total orders. A deterministic COMMAND has the same state on all members (active replication). At the end of its input a member leaves, once all have its lines. A late member first gets the group's history, or is refused. *--json* prints one object for each event, and excludes a COMMAND. See docs/advanced/groups.md.

	*--order* *fifo*|*causal*|*sequencer*|*agreed*
		the order of delivery (default: sequencer)
	*--members* _N_
		read no input until the group has N members
	*--follow*
		stay a member after the end of the input
	*--no-history*
		do not receive the messages from before joining
	*--keep* _SIZE_
		the history that this member keeps in memory (default: 64M)
	*--buffer* _SIZE_
		disconnect a member that lags by this much (default: 16M)
	*--force*
		restart the group if no member answers for ten seconds

*pactfs watch* _PATH_
	Print the changes below a directory, from all machines, as they happen. PATH is a directory in a mount, or VOLUME[/DIR]. Each line has an event and a path below it: create, modify, attrib, close, rename, remove, move-in or move-out. After rescan, read the path again, because events may be missing. The first line is always a rescan. With *--json*, each line is one object.

	It runs until it is interrupted. Exit code 1: the directory or the volume is gone.

	For programs that use inotify, see mount *--notify* and docs/advanced/watch.md.

*pactfs token* _PATH_
	Pass causality from one mount to another (presets edge, calendar). It prints the causality token of the mount that holds PATH, which stands for all that this mount has read and written. Send it to a program on another machine, which passes it to *--wait*. Other users of that mount do not wait.

	Exit code 75: the changes have not arrived in time.

	See docs/advanced/multi-site.md.

	*--wait* _TOKEN_
		return when this mount includes the changes of TOKEN
	*--timeout* _SECONDS_
		how long to wait (default: 10)

*pactfs run* _QUEUE_ *--* _COMMAND_...
	Run a command near its data, or on an idle machine. QUEUE is a directory in a volume; pactfs job serve creates it. A worker runs the job as you, in a sandbox. Its output and exit code are passed on; exit code 125 means that it was cancelled or lost.

	The job has no network or standard input. It gets the variables that its command names, except secrets. It sees the volumes that it names at the same paths. Files in $PACTFS\_OUT join its result. With *--with*, it starts in the directory of the copies. With *--checkpoint*, it saves its state into $PACTFS\_OUT at SIGNAL and exits with 85, or criu saves its processes. See docs/advanced/jobs.md.

	*--on* _NODE_
		only on this machine
	*--near* _PATH_
		only on a machine that answers the reads of PATH
	*--needs* _LABELS_
		only on a node with these labels (can be repeated)
	*--with* _FILE_
		copy a file or directory for the job; can be repeated
	*--env* _NAME_[=_VALUE_]
		set a variable, or pass a secret; can be repeated
	*--clean-env*
		pass no variables but PATH and those of *--env*
	*--memory* _SIZE_
		kill it when it uses more; exit code 137
	*--timeout* _DURATION_
		terminate it after this time; exit code 124
	*--grace* _DURATION_
		from SIGTERM to SIGKILL (default: 10s)
	*--buffer*
		print the output at the end, from the result only
	*--checkpoint* _SIGNAL_|*criu*
		how the job saves its state, so that it can move
	*--detach*
		print the job's ID, and do not wait

*pactfs demo*
	Start a cell on this machine, to try any contract. It starts one node process for each replica, three at least, and mounts a volume. The verbs below inject faults.

	*--contract* _PRESET_|_KEY_=_VALUE_|_FILE_
		the contract (default: strong); can be repeated
	*--nodes* _N_
		how many nodes, from 1 to 7
	*--mounts* _N_
		how many clients, from 1 to 4; the second mounts at ./demo2
	*--mount* _DIR_
		the mount point (default: ./demo)
	*--dir* _DIR_
		the nodes' homes (default: ~/.local/share/pactfs-demo)

*pactfs sim* [_SCENARIO_|_FILE_]...
	Test the guarantees in a deterministic simulator. It runs scenarios, by default all, in virtual time. A seed gives the same run on any machine. At the first violation it shrinks the run, prints the command that replays it, and exits with 5.

	An argument with a / or ending in .scn is a file. With *--contract* it runs scenarios that check that contract's guarantees; scenarios that you name run on that contract instead of their own, and keep their checks. See docs/internals/simulator.md.

	*--list*
		list the scenarios
	*--contract* _PRESET_|_FILE_|_KEY_=_VALUE_
		simulate a volume with this contract; can be repeated
	*--search*
		search for faults with short, dense runs (default: strong, for a minute)
	*--seeds* _A_-_B_
		the seeds (default: 1-100); *--seed* N runs one
	*--minutes* _M_
		run fresh seeds for so long; or *--hours* H
	*--set* _KEY_=_VALUE_
		change a line of the scenario, as in fault.rot=off (can be repeated)
	*--jobs* _N_
		the number of processes
	*--patience* _SECONDS_
		the processor time that a seed may take (default: 60)
	*--keep-going*
		continue after a failure
	*--no-shrink*
		do not shrink a failed run
	*--transcript*
		print the events of one run; *--trace* prints its hash
	*--history* _FILE_
		write the history of one run; *--svg* FILE draws it

*pactfs record* _DIR_... *--workload* _KIND_
	Run a workload on directories, and record its history. Client processes work in the DIRs, which are mounts of one volume. KIND is register, list, set, counter, bank, tree or locks. For keys and values, see pactfs records.

	Ctrl-C ends the run early, and writes the history so far. *--sessions* is for volumes with share = session, and needs one DIR for each client. With *--transactions*, for list and bank, the DIRs are in volumes of one cell, the keys are divided between them, and the default is 1,000 operations. A history on standard output is not changed by *--json*.

	*--workload* *register*|*list*|*set*|*counter*|*bank*|*tree*|*locks*
		the KIND
	*--clients* _N_
		how many processes (default: 4)
	*--keys* _N_
		how many keys (default: 8)
	*--operations* _N_
		how many operations (default: 10,000)
	*--seconds* _S_
		end after this time
	*--seed* _N_
		fix the workload's random choices
	*--fsync*
		call fsync after each change, which then counts as durable
	*--sessions*
		open and close a register in each operation
	*--transactions*
		run each operation as a pactfs txn over all DIRs
	*--keep*
		keep the temporary files
	*--output* _FILE_
		write the history there, instead of to standard output

*pactfs check* [_HISTORY_|-]
	Check a recorded history against consistency models. A promise is a consistency model, an isolation level or durability. For a broken one, it prints the anomaly and a minimal counterexample. It checks the promises in the history's header, or else all that apply. To check a volume's data, use pactfs scrub.

	Exit code 5: a promise is broken; 6: none is, but not all could be decided.

	See docs/internals/histories.md.

	*--promise* _NAME_[,_NAME_]
		check these promises (can be repeated)
	*--all*
		check all that apply, whatever the header says
	*--promises*
		list promises and anomalies, with their meanings and sources
	*--svg* _FILE_
		draw the counterexamples
	*--steps* _N_
		bound the search (default: 20,000,000, some seconds)

*pactfs help* [_NOUN_|_COMMAND_] [_VERB_]
	Show this list, or the help of a noun, verb or command.

; end generated commands

# EXIT STATUS

*0* success++
*1* failure; standard error gives the cause++
*2* invalid command line++
*3* nothing runs in that home, or is mounted there++
*4* *scrub* or *backup* found damage, or *agree* a faulty replica++
*5* a promise is broken (*check*, *sim*)++
*6* a promise is undecided (*check*)++
*74* the transaction's outcome is unknown (*txn*)++
*75* the transaction was aborted, and may be retried (*txn*); the token's changes have not arrived (*token*)++
*124* the transaction timed out, and had no effect (*txn*)++
*125* the job was cancelled, or has failed (*run*, *job wait*)

# FILES

_HOME/volume/_, _HOME/contract_ a local volume's store and contract++
_HOME/cell.json_, _HOME/tls/_ the cell's nodes; certificates and keys++
_HOME/volumes/_, _HOME/registry/_ a node's replicas and registry member++
_HOME/log_, _HOME/mounts/_ the logs of the process and of its mounts++
_/var/lib/pactfs/cells/_, _~/.local/state/pactfs/cells/_ links from cell names to homes

_docs/internals/formats.md_ lists all files. The unit _pactfs@.service_ runs *pactfs serve --last-mount* for one home, as in
*systemctl enable --now pactfs@srv-cell* for _/srv/cell_. _pactfs-names.service_ provides _/pactfs_ at boot, and
_pactfs-tree@lab.service_ the tree of the cell lab at _/lab_.

# ENVIRONMENT

*PACTFS_HOME*, *XDG_DATA_HOME*, *HOME*
	The default home.

*PACTFS_WAYS*
	The permitted discovery methods; by default _kept,dns,lan,cell,ring_.

*PACTFS_VOLUME_LOOPS*
	When a node gives a volume its own thread: _auto_ (while it is busy beside another), _always_ or _never_.

*PACTFS_MEMORY*
	The memory of a node for lease tables, and of a mount for cached metadata, such as _256M_. By default a 64th of the machine's, at least 32 MiB, but at most an eighth of the cgroup's limit.

*PACTFS_CRASH_DIR*
	A directory in which a process that crashes leaves its last log lines and a backtrace.

*PACTFS_CELLS*
	The directory of links from cell names to homes.

*NO_COLOR*
	Disables colour.

# EXAMPLES

A local volume:

```
pactfs up ~/vol --mount ~/files
pactfs scrub ~/vol && pactfs down ~/vol
```

A cell of three machines:

```
alpha$ pactfs cell create --listen 10.0.0.1
alpha$ pactfs cell invite        # once for each machine
beta$ pactfs cell join CODE --listen 10.0.0.2
gamma$ pactfs cell join CODE --listen 10.0.0.3
alpha$ pactfs volume create work
beta$ pactfs mount work ~/work
```

A snapshot, and a rollback of one directory:

```
pactfs snapshot create work before-upgrade
pactfs restore ~/work/thesis --at before-upgrade --overwrite
```

# SEE ALSO

*pactfs*(5), *pactfs*(7), *mount.pactfs*(8), *libpactfs*(3)

The pages named _docs/..._ are in _share/doc/pactfs_ below the installation prefix, and in the sources.
