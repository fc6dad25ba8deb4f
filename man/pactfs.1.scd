pactfs(1)

# NAME

pactfs - a file system whose volumes say what they promise

# SYNOPSIS

*pactfs* *up* [_HOME_] [*--mount* _DIR_] [*--cache* _SIZE_] [*--allow-other*] [*--rebuild-index*] [*--json*] [*--rescue-registry*] [*--listen* _ADDR_[:_PORT_]] [*--log* _LEVEL_] [*--slow* _TIME_]++
*pactfs* *down* [_HOME_] [*--force*]++
*pactfs* *status* [_HOME_] [*--json*]++
*pactfs* *explain* _VOLUME_|[_HOME_] [*--home* _HOME_] [*--json*]++
*pactfs* *scrub* _VOLUME_|[_HOME_] [*--home* _HOME_] [*--json*]++
*pactfs* *mount* [_CELL_/]_VOLUME_ _DIR_ [*--at* _TIME_|_SNAPSHOT_ | *--committed*] [*--home* _HOME_] [*--allow-other*]++
*pactfs* *mount* _DIR_ [_HOME_] [*--allow-other*]++
*pactfs* *mount* *--all* [_DIR_] [*--home* _HOME_]... [*--allow-other*]++
*pactfs* *umount* _DIR_|[_HOME_] [*--force*] [*--home* _HOME_]++
*pactfs* *clean* _VOLUME_|[_HOME_] [*--home* _HOME_] [*--json*]++
*pactfs* *sync*|*checkpoint* [_HOME_]++
*pactfs* *serve* [_HOME_] [*--mount* _DIR_|*--last-mount*] [*--cache* _SIZE_] [*--allow-other*] [*--rebuild-index*] [*--log* _LEVEL_] [*--slow* _TIME_]++
*pactfs* *top* [_VOLUME_|_DIR_|_HOME_] [*--sort* _ORDER_] [*--home* _HOME_] [*--json*]++
*pactfs* *metrics* [_VOLUME_|_DIR_|_HOME_] [*--home* _HOME_]++
*pactfs* *log* [_VOLUME_|_DIR_|_HOME_] [*--log* _LEVEL_] [*--slow* _TIME_|*off*] [*--home* _HOME_]++
*pactfs* *init* [_HOME_] *--listen* _ADDR_[:_PORT_] [*--name* _NODE_] [*--cell* _NAME_] [*--etcd* _URL_[,_URL_]... [*--etcd-tls* _DIR_]] [*--no-start*] [*--json*]++
*pactfs* *invite* [*--client*|*--administrator*] [*--minutes* _N_|*--days* _N_] [*--uid* _N_] [*--home* _HOME_] [*--json*]++
*pactfs* *invite* *--guest* [*--days* _N_] [*--name* _NAME_] [*--home* _HOME_] [*--json*]++
*pactfs* *join* _CODE_|*-* [_HOME_] [*--listen* _ADDR_[:_PORT_]] [*--name* _NAME_] [*--no-start*] [*--json*]++
*pactfs* *nodes* [_HOST_[:_PORT_]] [*--zone*] [*--home* _HOME_] [*--json*]++
*pactfs* *where* [_CELL_/]_VOLUME_|_UUID_ [*--trace*] [*--home* _HOME_] [*--json*]++
*pactfs* *leave* [_NODE_] [*--home* _HOME_] [*--json*]++
*pactfs* *volume* *create* _NAME_ [*--contract* _PRESET_|_FILE_] [*--on* _NODE_[,_NODE_]...] [_KEY=VALUE_]...++
*pactfs* *volume* *list*|*show* _NAME_ [*--watch*]|*set* _NAME_ [*--on* _NODE_[,_NODE_]...|*any*] [_KEY=VALUE_]...|*delete* _NAME_ [*--yes*]|*restore* _NAME_|*move* _NAME_ _NODE_++
*pactfs* *volume* *rescue* _NAME_ [*--node* _NODE_] [*--yes*]++
*pactfs* *quota* [*set*|*remove*] _DIR_|_VOLUME_ [_SIZE_] [*--files* _N_] [*--user* _NAME_|*--group* _NAME_]++
*pactfs* *snapshot* _VOLUME_ _NAME_|*list* _VOLUME_|*delete* _VOLUME_ _NAME_ [*--home* _HOME_] [*--json*]++
*pactfs* *restore* _PATH_ *--at* _TIME_|_SNAPSHOT_ [*--over*] [*--home* _HOME_]++
*pactfs* *trash* _VOLUME_ [*--home* _HOME_] [*--json*]++
*pactfs* *versions* _FILE_ [*--all*|*--show* _VERSION_|*--restore* _VERSION_] [*--home* _HOME_] [*--json*]++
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
*pactfs* *sim* [_SCENARIO_|_FILE_]... [*--seeds* _A-B_|*--seed* _N_] [*--minutes* _M_|*--hours* _H_] [*--jobs* _N_] [*--set* _KEY=VALUE_]... [*--transcript*] [*--history* _FILE_] [*--svg* _FILE_] [*--keep-going*] [*--no-shrink*] [*--patience* _SECONDS_] [*--trace*] [*--list*] [*--json*]++
*pactfs* *backup* _VOLUME_ _TARGET_|*-* [*--keep* _N_] [*--full*] [*--at* _NAME_|_TIME_] [*--key* _FILE_|*--seal*] [*--state* _FILE_] [*--home* _HOME_] [*--json*]++
*pactfs* *backup* *--restore* _TARGET_|*-* _DIR_ [*--at* _TIME_] [*--only* _PATH_] [*--replace*] [*--volume* _NAME_] [*--key* _FILE_|*--seal*] [*--json*]++
*pactfs* *backup* *--list*|*--check* _TARGET_ [*--key* _FILE_|*--seal*] [*--json*]++
*pactfs* *txn* [*--retry* _N_] [*--timeout* _S_] [*--home* _HOME_] _MOUNT_... *--* _COMMAND_...++
*pactfs* *apply* _RULE_ _DIR_ [_WORD_]... [*--home* _HOME_] [*--json*]++
*pactfs* *help* [_COMMAND_]++
*pactfs* *--version*

# DESCRIPTION

PactFS keeps volumes, which are trees of files, and mounts them through FUSE. One machine can keep a volume for itself. Or several
machines form a _cell_ and keep copies of its volumes, and each of them can mount any volume.

_HOME_ is a directory. It holds the volume of this machine, or what the machine knows of its cell and the copies that it has. Without
_HOME_, *pactfs* takes _$PACTFS_HOME_, _$XDG_DATA_HOME/pactfs_ or _~/.local/share/pactfs_.

# COMMANDS

*up*
	Starts a background process for _HOME_, and returns when the volume is usable. When there is no volume, *up* makes
	one. It also makes _DIR_, by default _./mnt_, when the directory above it exists. When PactFS runs there already, *up*
	says so and succeeds. When the start fails, *up* says why, and removes what it made.

	In the home of a cell, *up* starts this machine's node.

*down*
	Unmounts, writes a checkpoint and ends the process, within a minute in any case. When nothing runs, *down* succeeds.

	While programs use the mount, *down* names them and what they use, and changes nothing. With *--force* it ends all the
	same: PactFS first writes back what the programs have written, then they get errors. A signal to *serve* does the same as
	*--force*.

*status*
	Says what runs, where it is mounted, how much is in use, and whether it is healthy. A directory in a mounted volume will do
	for _HOME_, here and for *explain*.

*top*
	Shows who uses a volume, which files are busiest, and how long operations take. For a mount these are programs on this
	machine; for a volume of a cell, machines, as the node of its primary sees them. On a terminal *top* renews the picture
	every two seconds until you press q; elsewhere it prints it once. _ORDER_ is *operations*, *time*, *read*, *written* or
	*longest*.

*metrics*
	Prints what the processes of _HOME_ on this machine have counted, in the text format of Prometheus. _docs/figures.md_
	lists the figures and shows how Prometheus gets them.

*log*
	Changes how much running processes write to their logs: _LEVEL_ is *error*, *info* or *debug*. With *--slow* they also
	write a line for each operation that takes _TIME_ (like 500ms) or longer, and say what it waited for. *up* and *serve*
	take the same options. Without options, *log* says what holds.

*explain*
	Says in plain sentences what the volume promises.

*scrub*
	Verifies every checksum, and names each damaged place with file and offset. When the volume runs, other work goes on
	meanwhile. When it does not run, *scrub* only reads, and also checks that names, links, counts and sizes agree.

	Of a volume with several copies it verifies all of them at the same time, and compares them. It replaces what is damaged
	in one, or differs from most, by what the others have, and reports it.

*mount*
	With _VOLUME_ _DIR_, mounts that volume of the cell on this machine. Any number of machines can do so. Each mount has a
	process of its own, which finds the volume, and follows it when another machine takes over. _CELL_ is the name of a cell that
	this machine has joined; without it, *mount* takes the cell of the home. After _CELL_/_VOLUME_, _DIR_ may be left out, and is
	_./VOLUME_ then.

	With _DIR_ and a _HOME_ that has a volume of its own, mounts that one while it runs. It has one mount.

	With *--at*, the mount is read-only and shows the volume as it was in the snapshot of that name, or at _TIME_ if its contract
	keeps versions (*pactfs*(5)). _TIME_ is like '2026-12-21 09:30' or 2026-12-21 (this machine's time), 2026-12-21T09:30:00Z,
	'10m ago' (ms, s, m, h, d), or @ and seconds since 1970. When the volume does not reach back so far, *mount* refuses and
	says from when on it does.

	With *--committed*, the mount is read-only and leaves out what is tentative yet, of a volume with _replicate = bayou_.

	With *--all*, shows all volumes with *mount* = auto or boot in their contracts, of all cells that this machine has joined
	or of those with a _HOME_ that is named, at _DIR_/CELL/VOLUME. _DIR_ is _/pactfs_ unless you name another. With auto, a
	volume is mounted when a program first goes there, and unmounted when nobody has used it for ten minutes. _DIR_/@ leads to
	the cell of the usual home. *umount* _DIR_ ends all of this.
	Users other than root need *--allow-other*. See _docs/names.md_.

*umount*
	Unmounts a volume and leaves it running. While programs use the mount, *umount* refuses; *--force* works as for *down*.

*snapshot*
	Keeps a volume as it is now, by name, until you delete that: *snapshot* _VOLUME_ _NAME_, *snapshot list* _VOLUME_, *snapshot
	delete* _VOLUME_ _NAME_. _.snapshots/NAME_ in every directory of a mount shows what was in it; listings leave _.snapshots_ out. What
	programs overwrite or delete takes its space until the last snapshot that has it is deleted. See _docs/versions.md_.

*restore*
	Brings _PATH_, in a mounted volume, back as it was in a snapshot or at a time (*--at*, as for *mount*). When something is there, that
	stays, and _PATH_ as it was comes beside it, as _PATH.SNAPSHOT_ or _PATH.TIME_. With *--over* it takes the place of what is there.

*trash*
	Lists what was removed from a volume whose contract keeps versions, and the *--at* with which *restore* brings it back.

*versions*
	Lists what _FILE_, in a mounted volume, held before: the latest 50 versions, with *--all* all that are kept. Where the contract says
	_versions = close_, each close of a file that was written made one, and the list has its number, when and on which machine it was made,
	its size, and the version from which it began. Where the contract says _versions = write_, versions have a moment in the place of a number.
	*--show* writes one to standard output, *--restore* makes it the newest version. What was removed comes back to its place.

*take*
	Takes a volume along that is mounted on this machine: the machine keeps a whole copy. Where the cell is out of reach, programs on
	the mount work on with that; back in reach, their changes go to the cell. The contract has to say _apart = yes_, as preset
	_offline_ does. *take* waits until the copy is whole; *status* says when the machine can be unplugged. *--off* removes the copy,
	but not while only the copy has some changes, unless *--force* says that they may be lost; *--dry-run* lists them, and removes
	nothing. *--list* says what this machine has
	taken along, *--machines* which machines have the volume along. *--gone* _MACHINE_ says that the copy of that machine is gone for good,
	so that the volume need not remember what it has not seen. With a _PATH_, from the volume's root or in the mount, the copy has all
	names, and only the contents of that, of what is below it, and of the files that programs have used last; other files cannot be read where the cell is out of reach. Each
	further _PATH_ is added, and *--off* with a _PATH_ gives up its contents alone. See _docs/apart.md_.

*conflicts*
	Lists changes that machines made while they were out of reach, and that met changes of others: when and where they were made, what
	became of them, and the path. *--forget* takes them from the list, or those whose name or path fits a _PATTERN_. With *--keep* one version of
	a file stays, under the file's name, and the other is lost: _WHO_ is the name of a machine, *others* for those that were in reach, *beside*
	for the version that lies beside, or *named*. *--merge* makes one file of the two: *text* takes the lines
	that either side changed, *union* also those that both did; a _COMMAND_ gets three files (the version with the name, the one from which
	both began, the one beside) and writes the result to its standard output. A file that cannot be merged stays as it is, and the exit
	code is 1. *--dry-run* says what would be lost, merged or forgotten, and changes nothing; a _COMMAND_ runs all the same.

*apply*
	Changes files in _DIR_, in a mounted volume with _replicate = bayou_ or _gossip_, by a rule: _RULE_ is a file with a short program in Lua, which
	gets the _WORDs_, reads and writes files there, and says what became of it. Every replica carries it out, and again when a change that
	was made before arrives later. When the program fails, nothing has happened, and the exit code is 1. See _docs/rules.md_.

*txn*
	Runs _COMMAND_ so that all its changes to the volume mounted at _MOUNT_ take effect at one moment, when it has ended
	with exit code 0, or not at all. _COMMAND_ sees the volume as it was at its beginning, and its own changes; nobody else
	sees these before the end. With several _MOUNTs_, of different volumes of a cell, the changes in all of them take effect
	together. Changes to other files are not covered: see _docs/transactions.md_.

	*--timeout* ends _COMMAND_ after _S_ seconds. When others have changed what _COMMAND_ had read, nothing of it happens; with
	*--retry*, *txn* runs it again, up to _N_ times. *txn* returns the exit code of _COMMAND_, or one of those below. With
	_replicate = available-optimistic_ a transaction may be undone after a cut; *txn* says when that is so, and *conflicts* lists it.

*backup*
	Writes the volume as it is now to _TARGET_, a directory for backups and nothing else, and later only what has changed
	since. _VOLUME_ is one of the cell, the home of one on this machine, or where it is mounted. *-* is standard output, which
	gets everything each time; with *--state* PactFS remembers in _FILE_ what it has sent, and later sends what has changed.

	*--keep* keeps the _N_ newest backups and removes older ones when that gives space back. *--full* writes everything once
	more. *--at* writes the volume as it was in the snapshot _NAME_, or at a _TIME_ that it still keeps. *--key* seals the backup
	with what _FILE_ holds, *--seal* with a passphrase that PactFS asks for; whatever is done with the backup needs the same again.

	*--restore* restores the newest backup into _DIR_, or with *--at* the last one made by _TIME_ (as for *mount*), or with
	*--only* one file or directory of it. What is there already stays as it is, unless *--replace* is given, which replaces files
	of the same name. *--volume* names the volume where _TARGET_ has several. *--list* says which backups there are. *--check*
	reads all of them, and looks whether the newest can be restored whole. See _docs/backup.md_.

*sync*
	Returns when everything that PactFS was given is on the disk. What the kernel's page cache still holds is not
	part of it.

*clean*
	Gives back the space of deleted files; of a cell's volume, on all copies. PactFS does so by itself when it is idle.

*checkpoint*
	Writes the index, which makes the next start shorter. PactFS does so by itself.

*serve*
	Does in the foreground what *up*, *init* and *join* start in the background, for service managers. It ends on SIGTERM,
	SIGINT or *pactfs down*. With *--last-mount* it mounts the volume of _HOME_ where *up*, *mount* or *serve* mounted it
	last. In the home of a cell this option has no effect.

*init*
	Makes a cell and its certificate authority, with this machine as the first node, and starts the node. The other machines
	reach it at _ADDR_, port 4700 unless another is given.

	The nodes agree on views and contracts in a registry. The first node keeps it while it is alone; later three of the nodes
	run an *etcd*(1), on the two ports behind the node's (4701 and 4702) when these are free. With *--etcd* the cell uses an
	etcd that exists. When that one asks for certificates, *--etcd-tls* names a directory with _ca.crt_ (whom to trust),
	_client.crt_ and _client.key_, as PEM. PactFS copies them into the home, and gives them to the nodes that join. To renew
	them, replace the files in _HOME/registry/tls_ on each node and start it anew.

*invite*
	Prints a code that lets one machine into the cell, within 30 minutes unless *--minutes* or *--days* says otherwise. The machine
	becomes a node. With *--client* it may only mount volumes, with *--administrator* mount and administer them. *--uid* binds a client
	to one user; without it, the cell trusts the kernel of that machine with who its users are.

	With *--guest*, the code is good for any number of machines, for a year unless *--days* says otherwise, and may be published. The
	machines are guests: they read the volumes with *guests* = read in their contract, and see no others. _NAME_ is what
	*certificates* calls the code. See _docs/guests.md_.

*join*
	Lets this machine into the cell that printed _CODE_; with *-*, *join* reads the code from standard input. The code says
	where the cell is, and identifies its authority, so the machine has to trust nothing else. After a failure the same code
	works again from the same home.

*nodes*
	Lists the machines of the cell. With _HOST_, asks the node there, and remembers what it says. A machine needs that when it
	was away while all nodes that it knew were replaced. With *--zone*, *nodes* prints the lines by which DNS names the nodes,
	for the file of the zone.

*where*
	Says where a volume is: its UUID, its cell, and the nodes that have copies, with their addresses. _CELL_ is the name of a cell
	that this machine has joined, in any spelling; without it, *where* takes the cell of the home. With *--trace*, *where* also
	says how PactFS found the nodes: whom it asked, what the answer was, how long it took, and what PactFS believed.

*leave*
	Takes a node, by default this machine's, out of the cell. The cell first moves its copies to other nodes, and then refuses its
	certificates.

*volume create*
	Makes a volume. Its contract is a preset, by default *strong*, or a file, and single keys after it: see *pactfs*(5).
	*--on* names the nodes that get the copies. The cell then puts copies on no other node, also when one of these is lost.

*volume list*, *volume show*
	Say how volumes are doing. *show* *--watch* goes on until all copies are there.

*volume set*
	Changes the keys that can change while a volume lives. *--on* _NODE_,... moves the copies to these nodes; *--on any* lets
	the cell choose.

*volume delete*, *volume restore*
	*delete* asks, then deletes the volume. For a day, *restore* brings it back.

*volume move*
	Makes _NODE_ the primary of the volume. Programs get no error.

*volume rescue*
	Is for a volume that stands still because all copies that were up to date are lost for good. It shows which copies are left,
	says what will be lost, and asks. Then the newest complete copy goes on, or that of _NODE_. It refuses while it reaches a copy that
	is up to date, and for volumes whose copies vote.

*quota*
	Says how much directories, users and groups use of a volume, and what their limits are. *quota set* limits a directory, with all that
	lies below it, to _SIZE_ (like 500M, 10G or 2T) and *--files* _N_; with *--user* or *--group*, all files of the volume that belong to them.
	*quota remove* takes a limit away. Whoever would exceed one gets the error EDQUOT. Root may set limits, and the owner of the volume's
	uppermost directory. _VOLUME_ is the name of one of the cell, mounted here or not. _docs/limits.md_ has more.

*agree*
	The replicas tell one another what they hold of the volume, all as of the same moment, and then what they have heard from whom. It
	shows what each has said, and who must have lied: one of four replicas, or two of seven, are found out. Programs go on meanwhile.
	_docs/agree.md_ has more.

*certificates*
	Lists who has a certificate, and until when, and the codes for guests. With *--revoke*, all nodes refuse that certificate from
	then on, or all guests that came with that code. With *--guests*, lists the guests that are connected. The processes that use
	certificates renew them when a third of their time is left.

*web*
	Prints a link to the dashboard: a page that shows how the cell is doing, what to do, and its last hour. The link works
	once, within 10 minutes; the browser that opened it may come back for 12 hours. The page is served at 127.0.0.1, port 4780
	or another that is free, by a process that asks the cell with this machine's certificate. That process ends when no link
	and no session is good any more. *--revoke* ends all of them at once.

	*--listen* lets other machines and telephones open the page, over HTTPS. Browsers warn of the certificate that PactFS makes
	for that; *web* prints its SHA-256, which the browser shows, too. *--certificate* names another one: a PEM file with the
	certificate, those above it, and the key. _docs/dashboard.md_ has more.

*demo*
	Shows a contract: starts a cell on this machine, each node a process of its own, with a volume of that contract, mounted at
	_./demo_. It says what the contract promises and what to try. Without *--contract* it is *strong*, with three copies. A
	contract with one copy (*local*) needs no cell, and has one node.

	*kill*, *stop* and *cut* do to node _N_ what a power cut, a frozen machine and a pulled cable do. When that is more than the
	volume can lose, *demo* says what will wait, and does it. After *cut --deaf* the node only hears nobody, after *cut --mute* nobody
	hears it. *slow* has all that it sends to others arrive _MS_ milliseconds late. After *corrupt* it tells
	each other node something else when replicas say what they hold, which *agree* finds out. *cont* lets a stopped node go on; *heal* repairs
	everything.
	*status* shows which part each node has. *down* ends the cell and removes it; with *--keep* it only ends it.

*check*
	Judges a history: what clients asked and were answered, in lines of JSON (_docs/histories.md_). It says of each promise whether
	it holds in that history, is broken, or could not be decided. For a broken one it names the anomaly and shows the smallest
	case. Without *--promise* it judges the promises in the history's header, or all that apply to such a
	history. *check --promises* lists promises and anomalies with what they mean and their sources. *check* judges a history that is
	cut off in the middle as far as it goes.

*record*
	Starts clients, each a process that works in one of the directories, and writes what they asked and were answered
	as a history. _KIND_ is *register*, *list*, *set*, *counter*, *bank*, *tree* or *locks*. The directories are several mounts
	of one volume, or one directory. The clients work in a folder that *record* makes there, and removes afterwards. SIGINT
	ends it early, and it writes what was done so far. When an error does not say what became of a call, the history leaves
	the outcome unknown.

*sim*
	Tries the promises in a simulated world. It runs the named scenarios, or all, with 100 seeds each. A
	scenario says what is tried, what clients do, which faults happen and what must hold; the same seed gives the same
	run. At the first broken promise *sim* stops, makes that run smaller, and prints what happened and the command that
	replays it. It looks for scenarios in the folder _scenarios_ of this directory, beside the program, and where PactFS was installed. A word with
	a '/' or ending in .scn is a file. _docs/scenarios.md_ describes them.

# OPTIONS

*--home* _HOME_
	The home of this machine in its cell, for commands whose other words are names.

*--json*
	Print JSON.

*--mount* _DIR_
	Of *up* and *serve*: where to mount. Of *demo*, too.

*--force*
	Of *down* and *umount*: take the mount from programs that use it, after writing back what they have written.
	Of *take --off*: remove the copy with changes that the cell has not.

*--allow-other*
	Of *up*, *serve* and *mount*: open the mount to other users. Root's mounts always are. For other users' mounts,
	_/etc/fuse.conf_ must have the line _user_allow_other_.

*--cache* _SIZE_
	Of *up* and *serve*: how much of the index may stay in memory, from 8M; 64M when it is not given. _SIZE_ is a number of
	MiB, or one with M or G. Besides, the process usually takes less than 128 MiB, also with a million files; *status* shows both.

*--rebuild-index*
	Of *up* and *serve*: throw the index away and make it again from the log, which takes the time to read the whole volume. Use
	it when damage to the index ends the process, or when a damaged record stops the start. PactFS keeps what it can read, and
	passes over the damaged record.

*--listen* _ADDR_[:_PORT_]
	Of *init* and *join*: where the other machines reach this node. Of *up*: the same, for a node whose machine has got another
	address. The node tells the others.

*--rescue-registry*
	Of *up*, for a node of a cell that has lost most members of its registry for good: this node's member goes on
	alone, and what only the others knew is lost. The node refuses while the registry answers, or another node that has
	a member runs.

*--token* _FILE_
	Of *web*: programs that send the word in _FILE_ (Authorization: Bearer _WORD_) get what the page gets. The process then
	stays until *--revoke*.

*--foreground*
	Of *web*: serve until told to end, for service managers. *pactfs web* then prints links to it.

*--dir* _DIR_
	Of *demo*: where the homes of its nodes are; _~/.local/share/pactfs-demo_ when it is not given.

*--contract* _WORD_
	Of *volume create*: a preset, or a file with a contract. Of *demo*: the same, or _KEY=VALUE_ as behind *volume create*; may be
	given several times.

*--nodes* _N_, *--mounts* _N_
	Of *demo*: how many nodes, from 1 to 7 (as many as the contract has copies, and at least 3), and mounts, from 1 to 4. The second
	mount is at _./demo2_ and shows the volume as another machine sees it.

*--promise* _WORD_[,_WORD_]
	Of *check*: the promises to judge, such as *linearisable*, *serialisable*, *causal* or *durability*. May be given
	several times.

*--all*
	Of *check*: all promises that say something of such a history, whatever its header names.

*--svg* _FILE_
	Of *check*: draws the case that shows the first broken promise into _FILE_; the cases of others into files with
	the promise's word before the ending.

*--steps* _N_
	Of *check*: how many steps a search may take before it says undecided; 20,000,000 by default, some seconds.

*--clients* _N_, *--keys* _N_
	Of *record*: how many clients (4) and objects (8). A tree has as many names as keys, at most 16.

*--operations* _N_, *--seconds* _S_
	Of *record*: when to end; after 10,000 operations when neither is given.

*--seed* _N_
	Of *record*: what the plans of the clients derive from.

*--fsync*
	Of *record*: each change is followed by *fsync*(2), and is recorded as durable.

*--sessions*
	Of *record* with registers: each operation opens a file, works on it for a moment, and closes it; one client for each directory,
	which are mounts of their own. For volumes with *share* = session or transaction.

*--transactions*
	Of *record* with lists or a bank: the directories are in volumes of one cell, among which the objects are divided, and each
	operation is a *pactfs txn* over all of them; 1,000 when neither *--operations* nor *--seconds* is given.

*--keep*, *--output* _FILE_
	Of *record*: leave the folder; write the history to _FILE_ instead of standard output.

*--seeds* _A-B_, *--seed* _N_
	Of *sim*: which seeds; 1-100 for each scenario by default.

*--minutes* _M_, *--hours* _H_
	Of *sim*: go on for so long, with seeds that nobody ran before; all scenarios get the same time.

*--set* _KEY=VALUE_
	Of *sim*: change a line of the scenarios, as in *--set clients=2*, *--set fault.rot=off* or
	*--set option.pad=6000*. May be given several times.

*--transcript*, *--history* _FILE_
	Of *sim*: print all that happens in the one run of *--seed*; write what its clients saw as a history, for *check*.
	*--svg* draws what breaks a promise.

*--keep-going*, *--no-shrink*
	Of *sim*: do not stop at a failure; leave it as it was found.

*--jobs* _N_, *--patience* _SECONDS_
	Of *sim*: how many processes, by default one for each processor; how many seconds of a processor one seed may take (60).

*--trace*, *--list*
	Of *sim*: print a hash of everything that happened; list scenarios and systems.

# EXIT STATUS

*0* done++
*1* it could not be done; a sentence on standard error says why and what to do++
*2* the command line is not understood++
*3* nothing is running for that home, or mounted there++
*4* *scrub* or *backup* found damage, or *agree* a replica that lies or differs++
*5* a promise is broken (*check*, *sim*)++
*6* no promise is broken, but not all could be decided (*check*)++
*74* it is not known whether a transaction has happened (*txn*)++
*75* nothing of the transaction has happened, because others were faster (*txn*)++
*124* nothing of the transaction has happened, because it took too long (*txn*)

# FILES

_HOME/volume/_ the store++
_HOME/contract_ what the volume promises, see *pactfs*(5)++
_HOME/control_ the control socket++
_HOME/log_, _HOME/log.1_ what the process had to say++
_HOME/state.json_ pid and mount++
_HOME/lock_ held by the process that uses the home

The home of a machine in a cell:

_HOME/cell.json_ the cell, its nodes, and which of them this is++
_HOME/tls/_ certificates and keys; on the first three nodes also the authority's++
_HOME/volumes/_ the copies that this node has++
_HOME/registry/_ this node's part of the registry++
_HOME/mounts/_ a file, a control socket and a log for each mount made from here++
_HOME/dns.key_ a key with which a node may change the cell's records in DNS, when an administrator puts it there++
_HOME/no-locate_ made when the cell's nodes are of a version that cannot look for other cells: nobody asks them again for a day

_/var/lib/pactfs/cells/_ links from the names of cells to the homes that root made; _~/.local/state/pactfs/cells/_ those of another user

_pactfs@.service_ is a unit of systemd that runs *pactfs serve --last-mount* for one home: *systemctl enable --now pactfs@srv-cell*
is for _/srv/cell_ (see *systemd-escape*(1) *--path*).

_pactfs-names.service_ does at each start of the machine what *pactfs mount --all* does, by autofs where that runs.

# ENVIRONMENT

*PACTFS_HOME*, *XDG_DATA_HOME*, *HOME*
	The default home.

*PACTFS_WAYS*
	How PactFS may look for nodes that are not where they were, as in _kept,dns_; by default in all ways: _kept_, _dns_, _lan_ and
	_cell_.

*PACTFS_CELLS*
	The directory of the links from cells to homes.

*NO_COLOR*
	No colour on a terminal.

# EXAMPLES

```
pactfs up ~/vol --mount ~/files
pactfs explain ~/vol
pactfs scrub ~/vol && pactfs down ~/vol
pactfs demo
pactfs record --workload tree --clients 8 ~/files > run.history
pactfs check run.history --promise linearisable --svg broken.svg
```

A cell of two machines and a volume with a copy on each:

```
alpha$ pactfs init --listen 10.0.0.1
alpha$ pactfs invite
beta$ pactfs join CODE --listen 10.0.0.2
alpha$ pactfs volume create work replicas=2
beta$ pactfs mount work ~/work
```

What was in it two hours ago:

```
alpha$ pactfs volume set work 'versions=write(7d)'
beta$ pactfs mount --at '2h ago' work ~/then
```

Before something dangerous, and back:

```
beta$ pactfs snapshot work before-upgrade
beta$ pactfs restore ~/work/thesis --at before-upgrade --over
```

# SEE ALSO

*pactfs*(5), *pactfs*(7), *libpactfs*(3)

Pages named _docs/..._ are in _share/doc/pactfs_ below the folder into which PactFS was installed, and in its sources.
