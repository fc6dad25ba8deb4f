pactfs(5)

# NAME

contract - the guarantees of a PactFS volume

# DESCRIPTION

A contract declares the guarantees of a volume: who sees a write and when, when it is durable, and which faults the volume
survives. It is a list of *key = value* lines. A preset gives every key a value, and single keys override it.
*pactfs explain VOLUME* describes the result.

```
pactfs volume create work                          # the preset strong
pactfs volume create scratch replicas=2 failover=1s
pactfs volume create diary --contract mirror       # another preset
pactfs volume create archive --contract ./archive.contract
pactfs volume set work replicas=5
```

A *view* is the set of replicas that take part at one time; one of them is the primary. A *client* is the PactFS process
behind a mount.

*preset* must be the first key. Without it, the contract of a cell's volume is *strong*. Each key occurs once. Blank lines
and everything after *#* are ignored, but a file without any key is refused. Case and quotes do not matter. A file may be
UTF-8 or UTF-16 with a byte-order mark, with any line endings. Durations are whole numbers with a unit: *500ms*, *2s*, *10m*, *1h*, *7d*.
A size may have two decimals, and is rounded down to whole MiB.

The contract of a local volume is the file *HOME/contract*, which is read at the start. Without that file it is *local*,
where only *size* can be chosen.

PactFS refuses a contract that it could not keep, and names the line, the reason and the nearest legal line. It knows the
keys *guarantee* and *locate* only to refuse them with the reason.

# PRESETS

; begin generated presets (scripts/contract_keys.py)

*local*
	one replica on one machine, without a cell (pactfs up). Its values: replicate=primary, replicas=1, read=primary, write=primary, share=unix, access=cache, cache=write-back, versions=none, server=stateful, mount=explicit

*strong*
	primary-backup; linearisable, with client caches. Its values: replicate=primary, replicas=3, min-replicas=2, read=primary, write=primary, share=unix, access=cache, cache=write-back, failover=2s, replace=10m, versions=none, server=stateful, mount=explicit, isolate=optimistic, commit=2pc, durable=on-ack

*mirror*
	quorum consensus of two replicas and a witness. Its values: replicate=quorum, replicas=3, witness=1, min-replicas=1, read=quorum(2), write=quorum(2), share=unix, access=cache, cache=write-through+invalidate, failover=500ms, replace=10m, versions=none, server=stateful, mount=explicit, isolate=optimistic, commit=2pc, durable=on-ack

*fast-read*
	read-one/write-all: every replica answers reads. Its values: replicate=write-all, replicas=3, min-replicas=3, read=one, write=all, share=unix, access=cache, cache=write-through+invalidate, failover=2s, replace=10m, versions=none, server=stateful, mount=explicit, isolate=optimistic, commit=2pc, durable=on-ack

*config*
	active replication: local reads, even in a network partition. Its values: replicate=active, replicas=3, min-replicas=2, read=one, write=all-available, share=unix, access=remote, failover=2s, replace=10m, versions=none, server=stateless, mount=explicit, durable=on-ack, order=total

*offline*
	strong, with disconnected operation for clients. Its values: replicate=primary, replicas=3, min-replicas=2, read=primary, write=primary, share=unix, access=cache, cache=write-back, failover=2s, replace=10m, versions=none, server=stateful, mount=explicit, isolate=optimistic, commit=2pc, durable=on-ack, offline=yes

*edge*
	lazy replication by gossip: every replica accepts writes. Its values: replicate=gossip, replicas=3, read=one, write=gossip, share=unix, access=remote, failover=2s, versions=none, server=stateless, mount=explicit, durable=on-ack, propagate=push-pull

*bft*
	Byzantine fault tolerance (PBFT): one of four replicas may be faulty. Its values: replicate=byzantine, replicas=4, read=latest, share=unix, access=remote, failover=2s, versions=none, server=stateless, mount=explicit, durable=on-ack, order=total

*calendar*
	edge, with one commit order (Bayou). Its values: replicate=bayou, replicas=3, read=one, write=gossip, share=unix, access=remote, failover=2s, versions=none, server=stateless, mount=explicit, durable=on-ack, propagate=push-pull

*vm*
	strong for disk images: write-through, and on disk at each flush. Its values: replicate=primary, replicas=3, min-replicas=2, read=primary, write=primary, share=unix, access=cache, cache=write-through+invalidate, failover=2s, replace=10m, versions=none, server=stateful, mount=explicit, isolate=optimistic, commit=2pc, durable=on-fsync

*large*
	strong with data = chunks: large files are spread over all nodes. Its values: replicate=primary, replicas=3, min-replicas=2, read=primary, write=primary, share=unix, access=cache, cache=write-back, failover=2s, replace=10m, versions=none, data=chunks, server=stateful, mount=explicit, isolate=optimistic, commit=2pc, durable=on-ack

; end generated presets
# KEYS
; begin generated keys (scripts/contract_keys.py)

*replicate* = primary, quorum, write-all, available, virtual-partition, active, gossip, bayou, available-optimistic, byzantine
	The replication scheme. It is fixed when the volume is created.

*replicas* = a number, as 3
	The number of replicas, witnesses included.

*witness* = a number, as 1
	How many replicas, or which node, vote without storing data. It is fixed when the volume is created.

*votes* = nodes and their votes, as alpha:2 beta:1
	The votes of single nodes; the others have one each. It is fixed when the volume is created.

*min-replicas* = a number, as 2
	The fewest replicas that must have a write.

*read* = primary, one, quorum(2), latest
	Which replicas answer a read.

*write* = primary, quorum(3), all, all-available, gossip
	Which replicas must acknowledge a write. It is fixed when the volume is created.

*share* = unix, session, transaction, immutable
	The sharing semantics: when other machines see a write. It is fixed when the volume is created.

*access* = cache, remote, whole-file
	Whether clients cache, and whether on their disks.

*cache* = write-through+invalidate, write-back, write-through+update, expire(5s)
	The write policy and coherence of the clients' caches.

*page-cache* = off, on
	Whether the kernel caches files and directories that are not changing.

*failover* = a time, as 2s
	The longest pause until another replica takes over. It is fixed when the volume is created.

*lease* = a time, as 30s, auto
	How long clients keep their caches without hearing from the primary. It is fixed when the volume is created.

*grace* = a time, as 1m
	How long others wait for a silent client that may have unsent changes.

*replace* = a time, as 10m, never
	How long a replica may be down before a spare node replaces it.

*repair-rate* = an amount, as 50M, unlimited
	The most data that repair and rebalancing send in a second.

*versions* = none, write(7d), close(30d)
	Whether, and how long, overwritten and deleted data is kept.

*snapshots* = none, hourly\*24 daily\*7
	How many scheduled snapshots are kept.

*size* = an amount, as 100G, unlimited
	The maximum space that the volume takes on each disk.

*data* = log, chunks
	Whether large files stay in the replicas' logs, or go to chunks on all nodes.

*cold* = none, rs(4+2), s3(archive)
	Whether old chunks are erasure coded, or move to an S3 store.

*cold-after* = a time, as 1h
	The age at which a chunk is cold.

*domain* = node, rack
	The failure domain: what two replicas do not share.

*server* = stateful, stateless
	Whether replicas keep state about their clients. It is fixed when the volume is created.

*mount* = explicit, auto, boot
	Whether clients mount the volume automatically.

*isolate* = optimistic, 2pl, timestamp
	The concurrency control of transactions.

*commit* = 2pc, 3pc
	The commit protocol of transactions over several volumes.

*durable* = on-ack, on-fsync
	Whether a write is on the disks when it is acknowledged, or after fsync. It is fixed when the volume is created.

*conflict* = abort, ignore, keep-both, serial
	What close does after a concurrent change, with share = session.

*guests* = none, read
	Whether guests may read the volume.

*offline* = no, yes, yes(90d)
	Whether clients may work offline, and for how long.

*order* = total, causal, fifo
	The order in which machines see writes, with replicate = active. It is fixed when the volume is created.

*sync* = always, weak, release, entry
	Whether writes become visible only at locks, with replicate = active. It is fixed when the volume is created.

*propagate* = push-pull, push, pull, rumour(3)
	The gossip style, with replicate = gossip or bayou.

; end generated keys
The older names *least* (*min-replicas*), *apart* (*offline*), *answered* (*on-ack*) and *synced* (*on-fsync*) still work. Stored
contracts and *--json* output use them.

# THE KEYS IN DETAIL

## replicate

The preset chooses the scheme; the section on schemes says which keys each one has.

- *primary*: primary-backup. The primary orders all writes, and every member of the view must acknowledge them.
- *quorum*: quorum consensus with weighted votes.
- *write-all*, *available*, *virtual-partition*: read-one/write-all, available copies and virtual partitions. Every replica
  answers reads.
- *active*: active replication. Every replica applies all writes and answers reads, even in a network partition.
- *gossip*, *bayou*: lazy replication. Every replica accepts writes on its own.
- *available-optimistic*: optimistic replication. Both sides of a network partition continue.
- *byzantine*: Byzantine agreement (PBFT).

## replicas

1 to 16, and 3 by default. *byzantine* takes 3f + 1 replicas to tolerate f faulty ones: 4, 7, 10, 13 or 16. One replica needs
*replicate = primary*; the loss of its disk loses all data.

## witness

For *quorum* only: a number, or the name of a node. The default is 0, and 1 in *mirror*. A witness votes and records which
version is the latest, but stores no data, so it needs a few MiB and cannot restore data. At least two replicas must have the
data.

## votes

For *quorum* only: 0 to 15 votes for each named node, separated by blanks or commas. A node that *votes* or *witness* names
always has a replica, and *replace* is then *never*.

## min-replicas

1 to *replicas*; by default half of them, rounded up. With fewer members in the view, writes wait and reads continue. A
durable write is on all disks while no replica is away, and never on fewer than *min-replicas*.

So *replicas* minus *min-replicas* replicas can fail while writes continue, and *min-replicas* minus 1 disks can be destroyed at any time
without losing a durable write. With 3 replicas and *min-replicas = 2*, writes continue on two disks after one failure. After a
second failure they wait until a replica is back or replaced. A new view also needs a majority of the registry.

With *quorum*, *min-replicas* counts the replicas with data, and defaults to half of those. In *mirror* a write can therefore be on
one disk only, and is lost if that disk fails before the other replica has caught up. With *min-replicas = 2* it is on both disks,
and writes wait while one is away.

## read

- *primary*: the primary answers. Operations are linearisable.
- *one*: any replica answers. With *primary* and *active* replication, operations are then sequentially consistent: a read
  can miss another machine's latest write. With *write-all*, *available* and *virtual-partition* they stay linearisable.
- *quorum(N)*: for *quorum*. N votes confirm each read. The votes of *read* and *write* together must exceed all votes; the
  default is the smallest such number.
- *latest*: for *active* and *byzantine*. A read returns the latest write, and a partitioned machine stops reading.

With *replicate = primary*, *read = one* implies *access = remote*.

## write

It follows from *replicate*, except with *quorum*. There *quorum(N)* is the number of votes that a write needs: more than
half of all votes, by default the smallest such number. With 3 votes, writes and reads need 2; with 5 votes, 3; with votes of
2, 1 and 1, writes need 3 and reads 2.

## share

- *unix*: other machines see a write at once.
- *session*: they see it when the writer has closed or synced the file, and they open it afterwards. A program that has the
  file open keeps the version that it opened.
- *transaction*: they see it when the writer has closed the file. If another machine has changed the file since it was
  opened, *close* fails with ESTALE and nothing is written.
- *immutable*: as *unix*, but a file cannot be changed after it was closed (EPERM).

*session* and *transaction* imply *cache = write-through+invalidate*, and need *read = primary*, *access = cache*,
*server = stateful* and *isolate = optimistic*.

## access

- *cache*: a client answers from its cache of names, attributes and small files, under leases, until another machine changes
  them.
- *remote*: a client asks a replica each time. *cache* cannot be chosen then. The exceptions are *edge*, *calendar* and
  *bft*, whose clients still cache some answers.
- *whole-file*: as *cache*, and a mount keeps file contents on its disk; see *pactfs mount --cache*. It implies
  *share = session*, unless you choose *transaction* or *immutable*.

## cache

- *write-back*: a write returns when the client has journaled it. The client sends it at once and holds at most 16 MiB.
  *fsync* returns when all members of the view have it. Other machines never read stale data, because the primary recalls the
  lease first. Writes without *fsync* can be lost if the machine crashes. After a partition they are applied, or kept
  for *pactfs unsent recover*.
- *write-through+invalidate*: a write returns when all members of the view have it, after the leases of other clients were
  recalled. This is several times slower for many small files.
- *write-through+update*: the same, and other clients fetch the new state at once.
- *expire(5s)*: write-through, and a client keeps what it has read for that time, 100ms to 1h. Reads can be that stale; a
  machine sees its own writes at once, and no writer waits for other clients.

## page-cache

With *on*, the kernel caches what has not changed for 2s: the contents of files that are opened read-only, and the names, missing
names and listings of directories. No call that begins after a change sees an older state than it would with *off*; a read that
overlaps one can mix both versions, and before Linux 6.6 contain zeros. The key needs leases, *share = unix* and
*offline = no*; before Linux 6.6 fewer names are cached. On *edge* and *calendar* it caches only names and listings.
New volumes have it on where it is legal; volumes of releases 0.1 and 0.2 have it off.

## failover

500ms to 5m. The default is 2s, and 500ms in *mirror*. Leases and failure detection derive from it: a primary serves for two
fifths of this time after it last heard from the others, and a replica that is silent for half of it counts as failed. Below
500ms, an election in the registry would make healthy replicas look dead.

## lease

*auto*, or a duration longer than two fifths of *failover* and at most 1m: how long clients keep their caches through a pause. Set
it, to 30s for example, on a volume that is mostly read. Changes then wait up to 1.25 times as long after the primary is lost, and
for a client that has failed, as do its locks. A planned handover takes that long, too. The key is legal in *strong*, *large*,
*vm*, *mirror* and *fast-read*, with leases and *offline = no*.

## grace

A duration from 0s to 5m. The default is 1m. A silent client with *cache = write-back* keeps its locks, and the files that it has
just changed, for this time. Other clients' calls that need them wait, so an outage of that length loses nothing.
*pactfs volume evict* ends the wait.

## replace

A duration of at least *failover*, or *never*. The default is 10m.

## repair-rate

*unlimited*, the default, or an amount of at least 1M. Repair and rebalancing of the volume send at most so many bytes in a second.

## versions

- *none*: only the newest version of a file is kept.
- *write(7d)*: overwritten and deleted data is kept for that time, 1s to 366d, and takes its disk space. *pactfs mount --at*
  shows past states. They reach back as far as the answering replica has kept versions: not before this was chosen, and not
  before a repair that copied files.
- *close(30d)*: the same, and each close after a write makes a numbered version for *pactfs version list*. *close* alone means 30
  days. Not with *offline = yes* or *replicate = active*.
- *close\*20*, *close(1d)\*20*: the last 20 numbered versions (1 to 100) of each existing file stay, however old they are.

## snapshots

*none*, or any of *hourly\*N*, *daily\*N*, *weekly\*N* and *monthly\*N*, in UTC, with at most 200 in all. The volume deletes
the oldest scheduled snapshots, and never one that a user took.

## size

*unlimited*, or 64M to 1048576T, old versions included. *df* shows this size. In a full volume, calls that need space fail
with ENOSPC; files can still be overwritten in place, truncated and deleted.
With *byzantine* they cannot be overwritten, and a change of the size restarts the replicas.

## data

- *log*: every replica holds all data.
- *chunks*: the data of files above 128 KiB migrates to chunks with *replicas* copies on any nodes.
  It needs *replicate = primary*.

## cold

What old chunks become. It needs *data = chunks*, and a change converts the existing chunks. See _docs/advanced/cold.md_.

- *none*: they keep their *replicas* copies.
- *rs(K+M)*: they are erasure coded as K data and M parity fragments, in K+M failure domains. K is 2 or more, M is 1 to 4,
  and K+M at most 16.
- *s3(NAME)*: they move to the S3 store that *pactfs s3 create* has defined.

## cold-after

The time from a chunk's creation until *cold* applies to it: 0s to a year, 1h by default. Reads do not make a chunk younger.

## domain

- *node*: the replicas, and the copies of a chunk, are on different nodes.
- *rack*: they are in different racks, by the nodes' label *rack*. It needs *replicate = primary* and as many racks as replicas.
  Replicas share a rack while no other has a spare node; copies of chunks never do.

## server

- *stateful*: replicas track their clients' leases, transactions and open files.
- *stateless*: they do not, so any number of clients may come and go, and any replica takes any request. It implies
  *access = remote*, and rules out *isolate*, *commit*, and *share = session* or *transaction*. Only *active* and
  *available-optimistic* have transactions then.

## mount

- *explicit*: a user mounts the volume.
- *auto*: on machines that run *pactfs mount --all*, it is below */pactfs/CELL* and is mounted on first access.
- *boot*: it is mounted there at once.

## isolate

- *optimistic*: a transaction reads one state of the volume, and commits if nothing that it read has changed since.
- *2pl* (two-phase locking) and *timestamp* (timestamp ordering): others that want to change what a transaction has read wait
  for it, at most for *failover*. When two transactions conflict, one is aborted and has to be tried again: the younger with
  *2pl*, the one that comes too late with *timestamp*.

## commit

It says who decides a transaction over several volumes when its client fails during the commit.

- *2pc* (two-phase commit): the first volume that it changed. The others wait for that one.
- *3pc* (three-phase commit): a majority of the volumes, if all of their contracts say so.

## durable

- *on-ack*: the members of the view acknowledge a write when it is on their disks.
- *on-fsync*: they acknowledge it from memory, and write it to disk on *fsync* or within a second. With many small files this
  is about twice as fast. Unsynced writes are lost only if all members fail at once. It implies
  *cache = write-through+invalidate*, and is refused with *write-back*.

## conflict

With *share = session* only. It applies when another machine has changed a file since it was opened here.

- *abort*: *close* and *fsync* fail with ESTALE, and the local writes are saved as unsent changes.
- *ignore*: the last writer wins, with its whole file.
- *keep-both*: the local version becomes a conflict copy, named after the machine and the time.
- *serial*: as *ignore* if a program here emptied the file before any program here read it; otherwise as *abort*.

## guests

With *read*, machines that joined with a code from *pactfs invite --guest* can read the volume as the user nobody. Their
mounts are always *nosuid* and *nodev*. With *none* they do not see that the volume exists.

## offline

With *yes*, a machine can hoard the volume (*pactfs hoard create*), work on its copy while the cell is unreachable, and reintegrate
its changes afterwards. It should be back within 90 days, or the time in parentheses; later, its changes go into a directory
of their own. It needs *replicate = primary*, with *read*, *share*, *access*, *server* and *durable* as in *strong*, and a
*cache* other than *expire*. It cannot be changed back to *no*, because clients may be offline.

## order

For *active* only.

- *total*: all machines see all writes in one order.
- *causal*: they see the possible causes of a write before it.
- *fifo*: they see each machine's writes in that machine's order.

With *causal* and *fifo* a write returns at once and is durable after *fsync*, and *sync* must be *always*.

## sync

For *active* with *order = total* only.

- *always*: other machines see a write without a lock.
- *weak*: each lock, unlock and *fsync* publishes this machine's writes, and shows it those that others have published.
- *release*: taking any lock shows all that others wrote before they released any lock.
- *entry*: the same, for the locked file only.

Except with *always*, a write returns at once and is durable after *fsync*.

## propagate

For *gossip* and *bayou* only. It changes the messages that replicas send, but not the state that they converge to.

- *push-pull*, *push*, *pull*: anti-entropy in both directions, by the replica that has news, or by the one that asks.
- *rumour(K)*: a replica passes news on. Each time it tells one that knew already, it stops with a probability of 1 in K,
  from 1 to 9.

# KEYS BY SCHEME

The sections above describe *primary*. The other schemes differ as follows.

- *quorum*: caches and transactions are as with *primary*, but *cache* is *write-through+invalidate* unless you choose
  another. Nobody waits for a dead or slow replica while the others have enough votes, unless it was the primary.
- *write-all*, *available*, *virtual-partition*: *read* is *one*, and a machine with a replica reads large files from its own
  disk, or everything with *access = remote*. A write needs all replicas with *write-all*, all reachable ones and a majority
  with *virtual-partition*, and all reachable ones with *available*. *min-replicas* follows from that, and can be raised with the
  last two. *cache* is *write-through+invalidate* or *write-through+update*, *share* is *unix* or *immutable*, and *server*
  is *stateful*. With the last two, a view change aborts running transactions.
- *active*: by default a write waits for the disks of all reachable replicas, *access* is *remote*, *server* is *stateless*,
  and *share* is *unix* or *immutable*. A transaction runs on the nearest replica, in this volume only. With *read = one*, a
  partitioned machine keeps reading, even after a restart; its writes fail after five times *failover*. With
  *cache = write-back*, a write returns at once and is durable after *fsync*, still in total order. With that, or with
  another *order* or *sync*, *read* is *one*, *share* is *unix*, transactions run at the primary, and a machine cannot mount
  the volume until it reaches the others.
- *gossip*, *bayou*: only *replicas*, *cache*, *page-cache*, *propagate*, *failover*, *repair-rate*, *snapshots*, *size* and
  *mount* can be chosen. *failover* is
  how long a client waits before it asks another replica. Of two concurrent versions of a file, the later keeps the name and the other
  becomes a conflict copy. There are no transactions, versions or quotas. With *bayou*, a majority commits one
  order: the attribute *system.pactfs.state* says whether a file is committed or tentative, and *pactfs mount --committed*
  shows only committed data. In a directory with the attribute *user.pactfs.update* set to *forced*, a majority decides each
  change of a name; with *immediate*, all replicas do; *causal* is the default.
- *available-optimistic*: only *replicas*, *failover*, *repair-rate*, *size* and *mount* can be chosen. After a network partition,
  concurrent versions become conflict copies. A transaction that cannot be serialised with the other side's is undone, with
  those that read from it, and its writes are kept in a directory in the volume's root. A transaction writes at most 1 MiB.
  There are no snapshots, versions or quotas.
- *byzantine*: only *replicas*, *cache*, *failover*, *share* (*unix* or *immutable*) and *size* can be chosen. A client accepts an
  answer that more than two thirds of the replicas give. Using the volume needs the key *tls/owner.key* of the home in
  which it was created, or one that the owner has added with *pactfs key create*. There are no transactions, snapshots, versions, quotas, guests or spare replicas.

# CHANGING A VOLUME

*pactfs volume set NAME KEY=VALUE...* changes a volume that is in use.

- *replicas* changes at once; the cell then adds or removes one replica after another. *min-replicas* stays unless you change it
  too, or the volume has or gets one replica. If more replicas come with a higher *min-replicas*, that applies when so many are current.
- *min-replicas*, *replace*, *repair-rate*, *versions*, *size*, *page-cache*, *mount* and *guests* take effect at once.
- *read*, *isolate*, *snapshots*, *grace*, *propagate* and *offline* take effect as each replica reopens the volume: one at a time, the
  primary last, with a pause of *failover* and a second between two.
- *commit* applies to transactions that begin afterwards.
- For *read*, *access*, *cache* and *conflict*, each mount restarts its process; open files and locks stay. *pactfs volume set* and
  *pactfs explain* name the mounts that lag.

To change any other key, create a new volume and copy the files. *preset* and *replicate* determine how files are stored and
replicated. Two values of *failover* at once could produce two primaries. A restarting replica has to know which *durable*
the others relied on. Clients' state depends on *server*, and open files on *share*.

Keys on which all replicas must always agree are fixed too: *replicas*, *witness*, *votes*, *min-replicas*, *read* and *write* with
*quorum*; *read*, *order*, *sync* and *cache* with *active*; *replicas* with *byzantine*.

# EXAMPLE

```
# five replicas, of which three must have each write
preset = strong
replicas = 5
failover = 5s
replace = 1h
```

# SEE ALSO

*pactfs*(1), *pactfs*(7)
