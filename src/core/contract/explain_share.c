/* SPDX-License-Identifier: MIT
 *
 * explain_share.c: who sees a write, and when, where that is not at once. It rests on the laws of
 * client/transaction/editions.c (session, transaction), and of io/fuse/making.c and fs/setattr.c
 * (immutable).
 */
#include "core/contract/explain_private.h"

static void say_immutable(struct speaker *s)
{
    say(s, "A file is written by the program that makes it, until it has closed it; from then on "
           "its contents never change (share = immutable): to open it for writing and to truncate "
           "it fail (EPERM), for root, too.");
    say(s, "Its names, owner, mode, times and extended attributes may change. It may be removed, "
           "and another file may be renamed to its name.");
    say(s, "A file that was not closed, because its machine failed, stays as far as it was "
           "written. Nobody can go on with it.");
}

static void say_conflict(struct speaker *s, const struct contract *c)
{
    if (c->conflict == CONFLICT_IGNORE)
        say(s,
            "When several machines have changed a file at once, the one that closes it last wins, "
            "with all of its file: there is never a mixture of two (conflict = ignore). What the "
            "others wrote %s.",
            c->versions == VERSIONS_CLOSE ? "stays as a version: pactfs versions FILE"
                                          : "is lost, and nobody is told");
    else if (c->conflict == CONFLICT_KEEP_BOTH)
        say(s, "When another machine has changed a file since it was opened here, close keeps the "
               "local version as a conflict copy, named after the machine and the time (conflict = "
               "keep-both).");
    else
        say(s,
            "When another machine has changed a file since it was opened here, close and fsync "
            "fail (ESTALE), and what was written here is dropped%s.",
            c->conflict == CONFLICT_ABORT
                ? " (conflict = abort)"
                : ", unless it does not rest on what that machine has replaced: whoever emptied "
                  "the file first, without reading it, wins with all of its file (conflict = "
                  "serial)");
}

static void say_session(struct speaker *s, const struct contract *c)
{
    bool session = c->share == SHARE_SESSION;
    say(s,
        "A program that opens a file sees what was last closed, on whichever machine, and goes on "
        "seeing that until it closes the file (share = %s). What is written is seen on other "
        "machines when it has been closed%s, all of it at once, by those who open the file "
        "afterwards.",
        session ? "session" : "transaction", session ? " or synced" : "");
    say(s, "The programs of one machine share what they have open: they see at once what another "
           "of them writes. Names, and files that are made, renamed or removed, are seen "
           "everywhere at once.");
    if (session)
        say_conflict(s, c);
    else
        say(s, "From opening to closing, a file is a transaction: when another machine has changed "
               "it meanwhile, close fails (ESTALE), and nothing that was written has happened. "
               "fsync does not publish.");
    say(s, "A program has to look at what close returns. What it has not closed when its machine "
           "fails has not happened. When the primary fails, files that are open go on; only a "
           "version that others had replaced is gone with it, and reading it fails (ESTALE).");
    say(s, "What is written into a file between opening and closing it is one transaction, and may "
           "be as large as one; more is refused (ENOBUFS). Machines that mount the volume need "
           "Linux 6.6 or newer.");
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
        "When close%s returns, what was written into a file is on the disk of every member of the "
        "view: of all %u replicas while none is away, and never of fewer than %u (min-replicas = "
        "%u). "
        "Before, it is in %s.",
        c->share == SHARE_SESSION ? ", or fsync," : "", c->replicas, c->least, c->least,
        c->access == ACCESS_WHOLE_FILE
            ? "this machine's cache; if the mount is killed, pactfs cache recovers it"
            : "the memories of this machine and of the primary");
    if (c->durable == DURABLE_SYNCED)
        say(s, "Names and attributes are in the memories of all members when the call returns that "
               "changes them (durable = on-fsync), and on their disks with fsync, or within a "
               "second.");
    else
        say(s, "Names and attributes are there when the call returns that changes them.");
}

void explain_share(struct speaker *s, const struct contract *contract)
{
    if (contract->share == SHARE_IMMUTABLE)
        say_immutable(s);
    else
        say_session(s, contract);
}
