pactfs(7)

# NAME

pactfs - concepts, durability and locks

# CONCEPTS

*volume*
	A tree of files with a UUID and a contract.

*contract*
	A volume's replication, consistency and durability settings; see *pactfs*(5).

*cell*
	A cluster under one administration.

*node*
	The server process of one machine, *pactfs serve*.

*replica*
	One node's copy of a volume. The primary orders the changes, and the backups follow it. A witness votes but stores no data.

*view*
	The numbered list of a volume's current replicas and their primary.

*registry*
	The cell's configuration service, with its nodes, volumes, contracts and views. Reads and writes of files do not use it.

*client*
	The process behind a mount, or *libpactfs*(3) in a program.

# DURABILITY

On a *local* volume, data is on disk when *fsync*(2), *fdatasync*(2), *msync*(2) with MS_SYNC, or an O_SYNC or O_DSYNC write returns.
Changes of names are on disk within a second, or after any fsync in the volume. Unsynced data can stay in the kernel's page cache for
_/proc/sys/vm/dirty_expire_centisecs_, and is on disk a second after PactFS receives it. Linux does not pass *sync*(2) and *syncfs*(2) to
FUSE before protocol 7.47, except with the mount option *syncfs*. A crash leaves a prefix of the operations that reached PactFS.

On a *strong* volume, *fsync*(2) returns when all earlier changes of that mount are on the disks of all members of the view. With
_cache = write-through+invalidate_ every change waits for those disks.

On a *mirror* volume, every change returns when both servers have it on disk, or one if the other does not answer. With _cache = write-back_ that holds for *fsync*.

*pactfs explain* prints the guarantees of any volume.

# LOCKS

*flock*(2), *fcntl*(2) and open file description locks hold across all mounts of a volume, and survive a failover. They do not hold
across a partition in volumes that accept writes on both sides. A deadlock across machines fails with EDEADLK.

A silent machine loses the locks that others want. By default that takes 62.5 seconds, because a client with write-back has a grace
period of a minute; with write-through it takes 2.5 seconds. The holders then get EIO for every change on that mount until they unlock or close
the file.

# SEE ALSO

*pactfs*(1), *pactfs*(5), _docs/start/concepts.md_, _docs/reference/limits.md_, _docs/internals/formats.md_
