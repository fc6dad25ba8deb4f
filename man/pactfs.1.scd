pactfs(1)

# NAME

pactfs - distributed file system with a consistency contract for each volume

# SYNOPSIS

*pactfs* *up* [_HOME_] [*--mount* _DIR_] [*--cache* _SIZE_] [*--allow-other*] [*--rebuild-index*] [*--json*] [*--rescue-registry* [*--dry-run*]] [*--listen* _ADDR_[:_PORT_]] [*--log* _LEVEL_] [*--slow* _TIME_]++
*pactfs* *down* [_HOME_] [*--force*]++
*pactfs* *status* [_HOME_] [*--json*]++
*pactfs* *explain* _VOLUME_|[_HOME_] [*--home* _HOME_] [*--json*]++
*pactfs* *doctor* [_HOME_|_DISK_]... [*--home* _HOME_] [*--json*]++
*pactfs* *scrub* _VOLUME_|[_HOME_] [*--files* [*--snapshots*]] [*--home* _HOME_] [*--json*]++
*pactfs* *mount* [_CELL_/]_VOLUME_ _DIR_ [*--at* _TIME_|_SNAPSHOT_ | *--committed*] [*--cache* _SIZE_] [*--home* _HOME_] [*--allow-other*]++
*pactfs* *mount* _DIR_ [_HOME_] [*--allow-other*]++
*pactfs* *mount* *--all* [_DIR_] [*--home* _HOME_]... [*--allow-other*]++
*pactfs* *umount* _DIR_|[_HOME_] [*--force*] [*--home* _HOME_]++
*pactfs* *handover* _DIR_|*--all* [*--force*] [*--home* _HOME_]++
*pactfs* *clean* _VOLUME_|[_HOME_] [*--home* _HOME_] [*--json*]++
*pactfs* *sync*|*checkpoint* [_HOME_]++
*pactfs* *serve* [_HOME_] [*--mount* _DIR_|*--last-mount*] [*--cache* _SIZE_] [*--allow-other*] [*--rebuild-index*] [*--log* _LEVEL_] [*--slow* _TIME_]++
*pactfs* *top* [_VOLUME_|_DIR_|_HOME_] [*--sort* _ORDER_] [*--home* _HOME_] [*--json*]++
*pactfs* *metrics* [_VOLUME_|_DIR_|_HOME_] [*--home* _HOME_]++
*pactfs* *log* [_VOLUME_|_DIR_|_HOME_] [*--log* _LEVEL_] [*--slow* _TIME_|*off*] [*--home* _HOME_]++
*pactfs* *init* [_HOME_] *--listen* _ADDR_[:_PORT_] [*--name* _NODE_] [*--cell* _NAME_] [*--rack* _NAME_] [*--etcd* _URL_[,_URL_]... [*--etcd-tls* _DIR_]] [*--no-start*] [*--json*]++
*pactfs* *invite* [*--client*|*--administrator*] [*--minutes* _N_|*--days* _N_] [*--uid* _N_] [*--home* _HOME_] [*--json*]++
*pactfs* *invite* *--guest* [*--days* _N_] [*--name* _NAME_] [*--home* _HOME_] [*--json*]++
*pactfs* *invite* *--volume* [*--minutes* _N_|*--days* _N_] [*--home* _HOME_] [*--json*]++
*pactfs* *join* _CODE_|*-* [_HOME_] [*--listen* _ADDR_[:_PORT_]] [*--name* _NAME_] [*--rack* _NAME_] [*--no-start*] [*--json*]++
*pactfs* *nodes* [_HOST_[:_PORT_]] [*--where* _SELECTOR_] [*--zone*] [*--home* _HOME_] [*--json*]++
*pactfs* *nodes* *label* _NODE_ [_KEY=VALUE_|_KEY-_]...++
*pactfs* *disk* [*list*|*add* _DIR_|*remove* _DIR_ [*--dry-run*]] [*--home* _HOME_] [*--json*]++
*pactfs* *ring* *invite*|*join* _CODE_|*show*|*leave* [*--home* _HOME_] [*--json*]++
*pactfs* *s3* *add*|*set* _NAME_ *--endpoint* _URL_ *--bucket* _BUCKET_ *--keys* _FILE_|*-* [*--prefix* _FOLDER_] [*--region* _REGION_] [*--encryption-key* _FILE_|*-* | *--no-encryption*] [*--home* _HOME_] [*--json*]++
*pactfs* *s3* *list*|*key* _NAME_|*remove* _NAME_ [*--force*] [*--dry-run*]++
*pactfs* *where* [_CELL_/]_VOLUME_|_UUID_ [*--trace*] [*--home* _HOME_] [*--json*]++
*pactfs* *leave* [_NODE_] [*--dry-run*] [*--home* _HOME_] [*--json*]++
*pactfs* *quarantine* [*list*]|*mount* _ID_ _DIR_|*purge* _ID_... [*--yes*] [*--dry-run*] [*--home* _HOME_] [*--json*]++
*pactfs* *volume* *create* _NAME_ [*--contract* _PRESET_|_FILE_] [*--on* _NODE_[,_NODE_]...|_SELECTOR_] [_KEY=VALUE_]...++
*pactfs* *volume* *list* [*--where* _SELECTOR_] [*--ldif* [*--map* _DN_]]++
*pactfs* *volume* *label* _NAME_ [_KEY=VALUE_|_KEY-_]...++
*pactfs* *volume* *show* _NAME_ [*--watch*]|*set* _NAME_ [*--on* _NODE_[,_NODE_]...|_SELECTOR_|*any*] [_KEY=VALUE_]...|*restore* _NAME_++
*pactfs* *volume* *delete* _NAME_ [*--force*]|*purge* _NAME_ [*--yes*] [*--dry-run*]++
*pactfs* *volume* *move* _NAME_ _NODE_ [*--from* _NODE_] [*--yes*]|_NAME_ *--to* _CODE_|*-* [*--force*] [*--yes*]|_NAME_ *--cancel*++
*pactfs* *volume* *rescue* _NAME_ [*--node* _NODE_|*--release*] [*--yes*] [*--force*] [*--dry-run*]++
*pactfs* *quota* [*set*|*remove*] _DIR_|_VOLUME_ [_SIZE_] [*--files* _N_] [*--user* _NAME_|*--group* _NAME_]++
*pactfs* *snapshot* _VOLUME_ _NAME_|*list* _VOLUME_|*delete* _VOLUME_ _NAME_ [*--home* _HOME_] [*--json*]++
*pactfs* *snapshot* _VOLUME_ *--mkdir* *root*|*anywhere*++
*pactfs* *restore* _PATH_ *--at* _TIME_|_SNAPSHOT_ [*--over*] [*--dry-run*] [*--home* _HOME_]++
*pactfs* *trash* _VOLUME_ [*--home* _HOME_] [*--json*]++
*pactfs* *salvage* _DIR_... _MOUNT_ [*--volume* _NAME_] [*--rebuild-index*] [*--json*]++
*pactfs* *versions* _FILE_ [*--all*|*--show* _VERSION_|*--restore* _VERSION_] [*--home* _HOME_] [*--json*]++
*pactfs* *unsent* [*--recover* _ID_ _DIR_|*--discard* _ID_] [*--dry-run*] [*--home* _HOME_] [*--json*]++
*pactfs* *cache* [_VOLUME_] [*--clear*] [*--home* _HOME_] [*--json*]++
*pactfs* *cache* *--recover* _ID_ _FILE_ [*--force*]|*--discard* _ID_ [*--home* _HOME_] [*--json*]++
*pactfs* *take* _VOLUME_|_DIR_ [_PATH_...] [*--home* _HOME_] [*--json*]++
*pactfs* *take* *--off* _VOLUME_|_DIR_ [_PATH_...] [*--force*|*--dry-run*]|*--list* [*--home* _HOME_] [*--json*]++
*pactfs* *take* *--machines*|*--gone* _MACHINE_ _VOLUME_ [*--home* _HOME_] [*--json*]++
*pactfs* *conflicts* [*--forget*|*--keep* _WHO_|*--merge* *text*|*union*|_COMMAND_] _VOLUME_ [_PATTERN_]... [*--dry-run*] [*--home* _HOME_] [*--json*]++
*pactfs* *agree* _VOLUME_ [*--home* _HOME_] [*--json*]++
*pactfs* *certificates* [*--revoke* _SERIAL_|*--guests*] [*--home* _HOME_] [*--json*]++
*pactfs* *web* [*--listen* _ADDR_:_PORT_] [*--certificate* _FILE_] [*--token* _FILE_] [*--revoke*] [*--foreground*] [*--home* _HOME_] [*--json*]++
*pactfs* *demo* [*--contract* _PRESET_|_KEY=VALUE_|_FILE_]... [*--nodes* _N_] [*--mounts* _N_] [*--dir* _DIR_] [*--mount* _DIR_] [*--keep*]++
*pactfs* *demo* *kill* _N_|*stop* _N_|*cont* _N_|*cut* _N_ [*--deaf*|*--mute*]|*slow* _N_ _MS_|*corrupt* _N_|*heal*|*status*|*down* [*--dir* _DIR_] [*--keep*] [*--json*]++
*pactfs* *check* _HISTORY_|*-* [*--promise* _WORD_[,_WORD_]] [*--all*] [*--svg* _FILE_] [*--steps* _N_] [*--json*]++
*pactfs* *record* *--workload* _KIND_ _DIR_... [*--clients* _N_] [*--keys* _N_] [*--operations* _N_] [*--seconds* _S_] [*--seed* _N_] [*--fsync*] [*--sessions*] [*--transactions*] [*--keep*] [*--output* _FILE_]++
*pactfs* *sim* [_SCENARIO_|_FILE_]... [*--contract* _PRESET_|_KEY=VALUE_|_FILE_]... [*--seeds* _A-B_|*--seed* _N_] [*--minutes* _M_|*--hours* _H_] [*--jobs* _N_] [*--set* _KEY=VALUE_]... [*--transcript*] [*--history* _FILE_] [*--svg* _FILE_] [*--keep-going*] [*--no-shrink*] [*--patience* _SECONDS_] [*--trace*] [*--list*] [*--json*]++
*pactfs* *backup* _VOLUME_ _TARGET_|*-* [*--keep* _N_] [*--full*] [*--at* _NAME_|_TIME_] [*--key* _FILE_|*--encrypt*] [*--state* _FILE_] [*--dry-run*] [*--home* _HOME_] [*--json*]++
*pactfs* *backup* *--restore* _TARGET_|*-* _DIR_ [*--at* _TIME_] [*--only* _PATH_] [*--replace*] [*--volume* _NAME_] [*--create* _NAME_|*--files-only*] [*--dry-run*] [*--key* _FILE_|*--encrypt*] [*--json*]++
*pactfs* *backup* *--list*|*--check* _TARGET_ [*--key* _FILE_|*--encrypt*] [*--json*]++
*pactfs* *txn* [*--retry* _N_] [*--timeout* _S_] [*--home* _HOME_] _MOUNT_... *--* _COMMAND_...++
*pactfs* *records* *put*|*get*|*delete* _FILE_ _KEY_ [_VALUE_|*--stdin*|*--raw*] [*--timeout* _S_] [*--json*]++
*pactfs* *records* *scan* _FILE_ [*--from* _KEY_] [*--to* _KEY_] [*--prefix* _TEXT_] [*--limit* _N_]++
*pactfs* *records* *load* _FILE_ [_TABLE_] [*--header*|*--no-header*] [*--key* _COLUMN_] [*--separator* _C_] [*--no-quotes*] [*--skip* _N_]++
*pactfs* *apply* _RULE_ _DIR_ [_WORD_]... [*--home* _HOME_] [*--json*]++
*pactfs* *run* _QUEUE_ [*--on* _NODE_] [*--near* _PATH_] [*--needs* _LABELS_] [*--with* _FILE_] [*--env* _NAME_[=_VALUE_]] [*--checkpoint* _SIGNAL_|*criu*] [*--detach*] [*--json*] *--* _COMMAND_...++
*pactfs* *run* *--serve* _QUEUE_ [*--allow* _USERS_] [*--slots* _N_] [*--idle*] [*--idle-after* _TIME_] [*--busy-if* _COMMAND_] [*--bind* _PATH_] [*--checkpoint* *criu*] [*--home* _HOME_]++
*pactfs* *jobs* _QUEUE_ [*--why*|*--log*|*--wait*|*--cancel*|*--move* [*--on* _NODE_]|*--remove*] [_JOB_] [*--json*]++
*pactfs* *group* _NAME_ [*--order* _ORDER_] [*--members* _N_] [*--follow*] [*--no-history*] [*--keep* _SIZE_] [*--buffer* _SIZE_] [*--force*] [*--home* _HOME_] [*--json*|*--* _COMMAND_...]++
*pactfs* *token* _PATH_ [*--wait* _TOKEN_ [*--timeout* _S_]] [*--json*]++
*pactfs* *help* [_COMMAND_]++
*pactfs* *--version*

# DESCRIPTION

PactFS stores volumes and mounts them through FUSE. A local volume lives on one machine. The machines of a _cell_ replicate their
volumes, and each machine can mount any of them. *pactfs*(7) defines the terms, and *pactfs*(5) describes contracts.

_HOME_ is the directory with a local volume, or with a machine's certificates and replicas. It defaults to _$PACTFS_HOME_,
_$XDG_DATA_HOME/pactfs_ or _~/.local/share/pactfs_.

_TIME_ is '2026-12-21 09:30' or 2026-12-21 (local time), 2026-12-21T09:30:00Z, '10m ago' (ms, s, m, h, d), or @ and a Unix time.

# COMMON OPTIONS

*--home* _HOME_
	The home, for commands whose arguments are names.

*--json*
	Print exactly one JSON document, also after an error. *backup* to *-* and *versions --show* ignore it.
	*group* prints one object for each event.

*--dry-run*
	Of a command that deletes, overwrites, revokes or unmounts: say what it would do, and change nothing.

*--allow-other*
	Open a mount to other users. Root's mounts always are; other users need _user_allow_other_ in _/etc/fuse.conf_.

*--nosuid*, *--nodev*, *--noexec*
	Options of *up*, *serve* and *mount*, as in *mount*(8). A guest's mounts are always nosuid and nodev.

# STARTING AND MOUNTING

*up*
	Start the process of _HOME_ in the background, and return when it is usable. In the home of a cell this is the node.
	Otherwise *up* creates a local volume if there is none, and mounts it at the directory of *--mount*, by default _./mnt_. It
	succeeds if the process already runs. A failed start removes what it created.

	*--cache* limits the mapped index: at least 8M, by default 64M. *--rebuild-index* rebuilds the index from the whole log, and
	skips damaged records. *--listen* gives a node a new address. *--rescue-registry* rebuilds a lost registry
	from this node; see _docs/guides/disaster-recovery.md_.

*serve*
	Run the same process in the foreground, until SIGTERM, SIGINT or *pactfs down*. *--last-mount* mounts a local volume where
	it was last mounted.

*down*
	Unmount, write a checkpoint and stop the process, within a minute. It succeeds if nothing runs. If programs use the mount,
	*down* lists them and refuses. With *--force*, as after a signal, it writes back their changes and stops; they then get errors.

*mount*
	Mount a volume of the cell at _DIR_. After _CELL_/_VOLUME_, _DIR_ defaults to _./VOLUME_. With _DIR_ and _HOME_, mount a
	running local volume.

	*--at* mounts a snapshot or an earlier time, read-only. *--committed* mounts only the committed changes of a volume with
	_replicate = bayou_, read-only. *--all* shows every volume with _mount = auto_ or _boot_ at _DIR_/CELL/VOLUME, by default
	below _/pactfs_; see _docs/guides/discovery.md_.

	*--cache* sets the size of the disk cache of a volume with _access = whole-file_, such as 50G. The size is remembered, and is
	10G at first; 0 mounts without the cache. For *--syncfs*, see *mount.pactfs*(8).

*umount*
	Unmount, and leave the volume running. *--force* works as for *down*.

*handover*
	Restart the process of a cell's mount, or of *--all*, with this program. Open files and locks stay. *--force* proceeds even if
	the volume is unreachable, or programs would get errors.

# CELLS

*init*
	Create a cell and its certificate authority, and start the first node. Other machines reach it at _ADDR_, by default on port
	4700. The nodes run their own *etcd*(1) on the next two ports. *--etcd* uses an existing etcd instead, and *--etcd-tls* names
	a directory with its _ca.crt_, _client.crt_ and _client.key_. See _docs/guides/nodes.md_.

*invite*
	Print a code that admits one machine as a node, within 30 minutes unless *--minutes* or *--days* is given. With *--client*
	the machine may only mount volumes, and with *--administrator* also manage them. *--uid* binds a client to one user.

	A *--guest* code admits any number of read-only guests, for a year unless *--days* is given. *--name* labels it. See
	_docs/guides/guests.md_.

	A *--volume* code admits no machine, but one volume of another cell; see *volume move*.

*join*
	Join the cell that printed _CODE_; *-* reads the code from standard input. The code locates and authenticates the cell. After
	a failure, repeat the command with the same home. *--rack*, also of *init*, sets the node's label _rack_, for *domain = rack*.

*nodes*
	List the nodes. With _HOST_, ask that node and store its list of addresses. *--zone* prints DNS records.

*where*
	Print a volume's UUID, cell and replicas. *--trace* shows how the nodes were found.

*s3*
	Define S3 stores, to which volumes with *cold = s3(*_NAME_*)* move their old chunks. *add* tries the store first. _FILE_ has the lines
	*aws\_access\_key\_id* and *aws\_secret\_access\_key*; only nodes get the keys. With an *aws\_session\_token*, every node reads _FILE_
	for each request. Objects are encrypted, with a new key or that of *--encryption-key*; *key* prints it. *set* changes the parts that are given; without
	*--force* it refuses a bucket that lacks objects. *remove*
	refuses a store that has chunks, except with *--force*. See _docs/guides/cold.md_.

*ring*
	Store the cell's signed addresses in a Chord ring of cells, so that machines find it without DNS. *invite* prints a code, with
	which other cells *join*. *show* prints the cell's neighbours. See _docs/guides/ring.md_.

*leave*
	Remove a node, by default this machine's. The cell moves its replicas and chunks, and then revokes its certificates.

*quarantine*
	List the superseded or unknown data that this node keeps for a week, mount such a replica read-only, or delete entries.

*disk*
	List the disks of all nodes, or change this node's. *add* stores chunks in _DIR_, too, which needs a file system of its own.
	It adopts the disk of a lost node, and accepts one that is ahead of a restored home.
	*remove* first moves them elsewhere. See _docs/guides/chunks.md_.

*certificates*
	List certificates and guest codes. *--guests* lists connected guests. *--revoke* revokes a certificate, or a code with all of
	its guests.

# VOLUMES

*volume create*
	Create a volume. The contract is a preset, by default *strong*, or a file, followed by single keys. *--on* pins the replicas
	to these nodes, even after one is lost.

*volume list*, *volume show*
	Print the state of volumes. *--watch* continues until all replicas are current.

*volume set*
	Change contract keys. *--on* moves the replicas, and *--on any* lets the cell place them.

*volume label*, *nodes label*
	Set labels, remove them with _KEY-_, and print them. A _SELECTOR_ matches labels: the conditions _KEY=VALUE_, _KEY!=VALUE_,
	_KEY_ and _!KEY_, separated by commas, must all hold. *--where* selects what is listed, and *--on* the nodes for replicas.
	*volume list --ldif* prints an automount map for LDAP, with the _DN_ of *--map*. See _docs/guides/labels.md_.

*volume delete*, *volume restore*, *volume purge*
	Delete a volume after a confirmation, restore it within a day, or erase a deleted one at once.
	While it imports chunks, *delete* needs *--force*, which states that the old cell is lost for good.

*volume move*
	Make _NODE_ the primary. If _NODE_ has no replica, move the primary's replica there, or that of *--from*. Programs get no error.
	The move continues if the command ends; *--cancel* stops it. See _docs/guides/moving.md_.

	With *--to*, move the volume to the cell in which *invite --volume* printed _CODE_. Mounts follow if their machines have joined
	that cell too; *--force* moves it although some have not. See _docs/guides/moving-cells.md_.

*volume rescue*
	Promote a stale replica after all current ones are lost: the newest, or that of _NODE_. It shows what will be lost, and asks.
	With *data = chunks* the volume then deletes no chunk until *--release*. See _docs/guides/disaster-recovery.md_.
	While another cell imports its chunks, it needs *--force*, which states that this other cell is lost or has deleted the volume.

*explain*
	Print a volume's guarantees.

*quota*
	Show usage and quotas. *quota set* limits a directory tree, a *--user* or a *--group* to _SIZE_ (500M, 10G, 2T) and *--files*.
	*quota remove* removes a quota. Root and the owner of the volume's root directory may set them. See _docs/guides/quotas.md_.

*doctor*
	Examine a running or dead cell without changing it. Print what is wrong, where the newest data is, the next command, and what
	that would lose. The exit code is 0 (healthy), 4 (warning), 5 (critical) or 6 (unknown).

*scrub*
	Verify every checksum while programs run, and list the damage by file and offset. A replicated volume also compares its
	replicas and repairs them. A stopped local volume also gets a structural check. The exit code is 1 if a replica could not be checked.
	With *--files*, read every file instead, and list the paths that cannot be read; *--snapshots* includes each snapshot.

*agree*
	Compare the replicas' digests by Byzantine agreement, and identify a faulty replica. See _docs/guides/byzantine.md_.

*sync*, *clean*, *checkpoint*
	Sync all data that PactFS has received, which excludes the kernel's page cache; reclaim the space of deleted data; write the
	index, to shorten the next start. PactFS does all three by itself.

# MONITORING

*status*
	Print what runs, where it is mounted, its usage and its health. _HOME_ may be a directory in a mounted volume.

*web*
	Print a link to the dashboard on 127.0.0.1, by default on port 4780. The link works once within 10 minutes, and its session
	lasts 12 hours. *--revoke* ends all links and sessions. *--listen* serves other machines over HTTPS, and *--certificate* names
	a PEM file with the chain and the key. *--token* names a file with a bearer token for programs. *--foreground* is for service
	managers. See _docs/guides/monitoring.md_.

*metrics*
	Print this machine's metrics in Prometheus' text format. See _docs/reference/metrics.md_.

*top*
	Show the busiest users and files, and their latency. On a terminal it refreshes every two seconds until you press q. _ORDER_
	is *operations*, *time*, *read*, *written* or *longest*.

*log*
	Show or set the log level of running processes: *error*, *info* or *debug*. *--slow* logs every operation that takes at least
	that long, such as 500ms. *up* and *serve* take the same options.

# SNAPSHOTS AND BACKUPS

*snapshot*
	Take, list or delete a snapshot. Every directory shows it in the hidden _.snapshots/NAME_. *--mkdir* selects the
	directories in whose _.snapshots_ *mkdir*(1) and *rmdir*(1) take and delete snapshots. See _docs/guides/snapshots.md_.

*restore*
	Restore _PATH_ in a mounted volume from a snapshot or a time. If _PATH_ exists, the old state is restored as _PATH.SNAPSHOT_
	or _PATH.TIME_; *--over* rolls it back in place instead.

*trash*
	List removed files with the *--at* that restores them. The contract must keep versions.

*versions*
	List the latest 50 versions of _FILE_, or *--all*. *--show* writes one to standard output, and *--restore* makes it current.

*salvage*
	Mount the newest stopped replica in the homes, data disks or quarantine entries _DIR_ read-only, without changing them.
	*--volume* chooses among volumes; *--rebuild-index* ignores the stored index. Exit code 4: it is mounted, but incomplete.

*backup*
	Write a full or incremental backup to the directory _TARGET_. With *-* it writes a full backup to standard output, or an
	incremental one with *--state*. *--keep* retains the _N_ newest backups, *--full* forces a full one, and *--at* backs up a
	snapshot or a time. *--key* encrypts with a key file, and *--encrypt* (or *--seal*) with a passphrase.

	*--restore* restores the newest backup into _DIR_, or with *--at* the last one before _TIME_. *--only* selects a path, and
	*--volume* one of several volumes. Existing files stay unless *--replace* is given. An empty volume also gets the saved
	contract, quotas and labels, except with *--files-only*; *--create* first creates and mounts it. *--dry-run* lists the existing
	files, or the backups that *--keep* lets go. *--list* lists the backups, and *--check*
	verifies them. See _docs/guides/backup.md_.

# TRANSACTIONS AND OFFLINE WORK

*txn*
	Run _COMMAND_ as a transaction over the volumes at the _MOUNTs_. Its changes take effect atomically if it exits with 0.
	*--retry* repeats it up to _N_ times after a conflict, and *--timeout* ends it after _S_ seconds. The exit code is that of
	_COMMAND_, or one of those below. See _docs/guides/transactions.md_.

*unsent*
	List the changes that a mount has answered and the volume did not take. *--recover* moves them into the new directory _DIR_;
	*--discard* deletes them. See _docs/guides/mounts.md_.

*cache*
	List the disk caches of volumes with _access = whole-file_, and the changes that a killed mount or a failed *close*(2) has left
	unpublished. *--clear* deletes the cached files. *--recover* writes unpublished changes into _FILE_; with *--force*, also if
	that is not the version that was changed. *--discard* deletes them. See _docs/guides/whole-file.md_.

*take*
	Hoard a mounted volume with _apart = yes_ for disconnected operation, or only the contents of the _PATHs_. *--off* removes the
	hoard or a _PATH_. It refuses while there are unsent changes, unless *--force* is given; *--dry-run* lists them. *--list*
	lists this machine's hoards, *--machines* lists the machines that hoard the volume, and *--gone* declares one lost. See
	_docs/guides/offline.md_.

*conflicts*
	List the conflicts between concurrent changes, or act on those that match a _PATTERN_. *--keep* keeps one version: _WHO_ is a
	machine, *others*, *beside* (the conflict copy) or *named*. *--merge* merges both versions as *text*, as a *union* of lines, or
	by a _COMMAND_ that gets the named version, the ancestor and the conflict copy. *--forget* clears the list. *--dry-run* only
	reports, but still runs a _COMMAND_. See _docs/guides/conflicts.md_.

*records*
	Store and read records by key in _FILE_, an SQLite database that several machines can use at once, also inside *txn*. Each command is
	one transaction, and waits *--timeout* seconds for a lock. *scan* prints TSV in key order. *load* reads CSV or TSV from _TABLE_ or
	standard input, and changes nothing after an error. See _docs/guides/records.md_.

*apply*
	Submit the Lua program _RULE_, with the _WORDs_ as arguments, as an update of _DIR_ in a volume with _replicate = bayou_ or
	_gossip_. A failing rule has no effect. See _docs/guides/rules.md_.

# COORDINATING PROGRAMS

*run*
	Put a job into _QUEUE_, a directory in a volume, and pass on its output and exit code when it has ended. *--detach* prints its ID
	instead. A worker runs it as its owner, in a sandbox without network. *--on* names the machine, *--near* a path whose reads the
	machine must answer, and *--needs* labels of the node. *--with* copies a file for the job, and *--env* a variable. With
	*--checkpoint* the job can move: at _SIGNAL_ it saves into *$PACTFS_OUT* and exits with 85, or *criu* saves its processes.

	*--serve* makes the queue, and runs up to *--slots* jobs at a time, of the caller or, for root, of the users of *--allow*. With
	*--idle* it runs jobs only while no terminal had input for *--idle-after* (5m), and with *--busy-if* only while that command
	fails. *--bind* shows jobs a further directory or device. See _docs/guides/jobs.md_.

*jobs*
	List the jobs and workers of _QUEUE_. *--why* says what each worker lacks for a waiting job. *--log* prints a job's output so far,
	and *--wait* waits for its result. *--cancel* ends it, and *--move* moves it to another worker, on the machine of *--on*.
	*--remove* deletes a job that has ended, or all of the caller's.

*group*
	Join the process group _NAME_ on this node, multicast each line of standard input, and print the messages and views. _ORDER_ is
	*fifo*, *causal*, *sequencer* or *agreed*. The member leaves at the end of its input, unless *--follow* is given. *--members*
	holds the input back until there are _N_ members. With a _COMMAND_, the messages are its input (active replication). A late
	member first gets the history, of which each member keeps *--keep* bytes; *--no-history* skips it. A member that falls
	*--buffer* bytes behind is disconnected. *--force* starts the group anew if no member answers. See _docs/guides/groups.md_.

*token*
	Print the causality token of the mount that holds _PATH_. With *--wait*, return when this mount includes all that the mount of
	_TOKEN_ had seen, or fail after _S_ seconds (10). See _docs/guides/tokens.md_.

# TESTING

*demo*
	Start a cell on this machine, and mount a volume at _./demo_ or at *--mount*. *--contract* takes a preset, a key or a file, and
	may be repeated. *--nodes* is 1 to 7, and *--mounts* 1 to 4. The homes are in *--dir*, by default _~/.local/share/pactfs-demo_.

	*kill*, *stop* and *cont* kill, pause and resume node _N_. *cut* partitions it; with *--deaf* it only stops receiving, and with
	*--mute* sending. *slow* delays its messages by _MS_ milliseconds, and *corrupt* makes it Byzantine. *heal* ends all faults.
	*down* stops the cell and deletes it, unless *--keep* is given.

*record*
	Run client processes in the _DIRs_, which are mounts of one volume, and write their history to standard output or *--output*.
	_KIND_ is *register*, *list*, *set*, *counter*, *bank*, *tree* or *locks*. The defaults are 4 *--clients*, 8 *--keys* and
	10,000 *--operations*; *--seconds* or SIGINT ends the run by time. *--seed* fixes the workload, and *--keep* keeps the files.

	*--fsync* syncs each change. *--sessions* opens and closes a register in each operation, for session semantics.
	*--transactions* runs 1,000 operations as *pactfs txn* over the volumes of all _DIRs_.

*check*
	Check a history against consistency models, and print a minimal counterexample for each broken one. The default promises are
	those in its header; *--promise* names others, *--all* checks all that apply, and *--promises* lists them. *--svg* draws the
	counterexamples. *--steps* bounds the search, by default at 20,000,000. See _docs/reference/histories.md_.

*sim*
	Run the named scenarios, or all, in the deterministic simulator with seeds 1 to 100. At the first failure it shrinks the run
	and prints the command that replays it; *--keep-going* and *--no-shrink* change that. *--minutes* and *--hours* run fresh
	seeds. *--set* changes a key, as in *--set fault.rot=off*. *--transcript*, *--history* and *--svg* record one run, and *--trace*
	prints its hash. *--jobs* sets the processes, and *--patience* the processor seconds for a seed (60). *--list* lists the
	scenarios. *--contract* simulates a volume with that contract, and checks its guarantees. See _docs/internals/simulator.md_.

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
*125* the job was cancelled, or has failed (*run*, *jobs*)

# FILES

_HOME/volume/_, _HOME/contract_ a local volume's store and contract++
_HOME/cell.json_, _HOME/tls/_ the cell's nodes; certificates and keys++
_HOME/volumes/_, _HOME/registry/_ a node's replicas and registry member++
_HOME/log_, _HOME/mounts/_ the logs of the process and of its mounts++
_/var/lib/pactfs/cells/_, _~/.local/state/pactfs/cells/_ links from cell names to homes

_docs/reference/formats.md_ lists all files. The unit _pactfs@.service_ runs *pactfs serve --last-mount* for one home, as in
*systemctl enable --now pactfs@srv-cell* for _/srv/cell_. _pactfs-names.service_ provides _/pactfs_ at boot.

# ENVIRONMENT

*PACTFS_HOME*, *XDG_DATA_HOME*, *HOME*
	The default home.

*PACTFS_WAYS*
	The permitted discovery methods; by default _kept,dns,lan,cell,ring_.

*PACTFS_VOLUME_LOOPS*
	When a node gives a volume its own thread: _auto_ (while it is busy beside another), _always_ or _never_.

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
alpha$ pactfs init --listen 10.0.0.1
alpha$ pactfs invite        # once for each machine
beta$ pactfs join CODE --listen 10.0.0.2
gamma$ pactfs join CODE --listen 10.0.0.3
alpha$ pactfs volume create work
beta$ pactfs mount work ~/work
```

A snapshot, and a rollback of one directory:

```
pactfs snapshot work before-upgrade
pactfs restore ~/work/thesis --at before-upgrade --over
```

# SEE ALSO

*pactfs*(5), *pactfs*(7), *mount.pactfs*(8), *libpactfs*(3)

The pages named _docs/..._ are in _share/doc/pactfs_ below the installation prefix, and in the sources.
