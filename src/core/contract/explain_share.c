/* SPDX-License-Identifier: MIT
 *
 * explain_share.c: who sees a write, and when, where that is not at once. It rests on the laws of
 * client/transaction/editions.c (session, transaction), and of io/fuse/making.c and fs/setattr.c
 * (immutable).
 */
#include "core/contract/explain_private.h"

static void say_immutable(struct speaker *s)
{
    say(s, "Only the program that creates a file can write it, until it closes it; from then on "
           "its contents never change (share = immutable): opening it for writing and truncating "
           "it fail (EPERM), even for root.");
    say(s, "Its names, owner, mode, times and extended attributes may change. It may be removed, "
           "and another file may be renamed to its name.");
    say(s, "A file that was not closed, because its machine failed, keeps the data written so far, "
           "and cannot be continued.");
}

static void say_conflict(struct speaker *s, const struct contract *c)
{
    if (c->conflict == CONFLICT_IGNORE)
        say(s,
            "When several machines have changed a file at once, the last close wins, with its "
            "whole file: there is never a mixture of two (conflict = ignore). What the others "
            "wrote %s.",
            c->versions == VERSIONS_CLOSE ? "stays as a version: pactfs version list FILE"
                                          : "is lost, without an error");
    else if (c->conflict == CONFLICT_KEEP_BOTH)
        say(s, "When another machine has changed a file since it was opened here, close keeps the "
               "local version as a conflict copy, named after the machine and the time (conflict = "
               "keep-both).");
    else
        say(s,
            "When another machine has changed a file since it was opened here, close and fsync "
            "fail (ESTALE), and the local writes are discarded%s.",
            c->conflict == CONFLICT_ABORT
                ? " (conflict = abort)"
                : ", unless the program had emptied the file without reading it: then its whole "
                  "file wins (conflict = serial)");
}

static void say_session(struct speaker *s, const struct contract *c)
{
    bool session = c->share == SHARE_SESSION;
    say(s,
        "A program that opens a file sees what was last closed, on whichever machine, and keeps "
        "that version until it closes the file (share = %s). Its writes become visible together "
        "when the file has been closed%s, to programs on other machines that open it afterwards.",
        session ? "session" : "transaction", session ? " or synced" : "");
    say(s, "Programs on one machine see each other's writes at once. Creating, renaming and "
           "removing are seen everywhere at once.");
    if (session)
        say_conflict(s, c);
    else
        say(s, "From open to close, a file is a transaction: when another machine has changed it "
               "meanwhile, close fails (ESTALE), and the writes are rolled back. fsync does not "
               "publish.");
    say(s, "A program must check the result of close. If its machine fails first, its writes are "
           "rolled back. Open files survive a failover; only a version that others had replaced is "
           "lost then, and reading it fails (ESTALE).");
    say(s, "The writes between open and close are one transaction, and have its size limit; more "
           "is refused (ENOBUFS). Clients need Linux 6.6 or newer.");
}

void explain_whole_file(struct speaker *s, const struct contract *c)
{
    say(s, "An open file is downloaded into a cache on the local disk, which outlives the mount "
           "(pactfs mount --cache SIZE). Cached blocks are used only while the volume has the same "
           "ones, and only if their checksums match. A file that does not fit is read remotely.");
    if (c->share != SHARE_IMMUTABLE)
        say(s, "Writes go to that cache, and the changed parts are uploaded when the file is "
               "published. A full volume or an exceeded quota is therefore reported then, and not "
               "by write.");
}

void explain_closed(struct speaker *s, const struct contract *c)
{
    say(s,
        "When close%s returns, the file's data is on the disk of every member of the view: of all "
        "%u replicas while none is down, and never of fewer than %u (min-replicas = %u). Before "
        "that, it is in %s.",
        c->share == SHARE_SESSION ? ", or fsync," : "", c->replicas, c->least, c->least,
        c->access == ACCESS_WHOLE_FILE
            ? "this machine's cache; if the mount is killed, pactfs cache recover saves it"
            : "the memory of this machine and of the primary");
    if (c->durable == DURABLE_SYNCED)
        say(s, "Changes of names and attributes are in the memory of all members when the call "
               "returns (durable = on-fsync), and on their disks after fsync, or within a second.");
    else
        say(s, "Changes of names and attributes are on those disks when the call returns.");
}

void explain_share(struct speaker *s, const struct contract *contract)
{
    if (contract->share == SHARE_IMMUTABLE)
        say_immutable(s);
    else
        say_session(s, contract);
}
