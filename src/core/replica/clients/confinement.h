/* SPDX-License-Identifier: MIT
 *
 * confinement.h: the limits of a restricted client, whose calls have scopes (core/wire/scopes.h).
 * The invariants are in confinement.c; paths.c finds the directories in which an inode lies.
 */
#ifndef PACTFS_REPLICA_CLIENTS_CONFINEMENT_H
#define PACTFS_REPLICA_CLIENTS_CONFINEMENT_H

#include "core/replica/clients/serve.h"

struct inode;

/* What a call needs of one inode, and on which terms it gets that. */
struct scope_use {
    bool writes;   /* in */
    bool squashed; /* out */
};

static inline bool call_is_confined(const struct call *call)
{
    return call->scopes.len > 0;
}

/* On arrival. OK, or the answer to a request that would commit without a writable scope. */
enum err confinement_admits(const struct message *request);
/* Before execution: OK, or the answer to an operation that no scope permits on any inode. It
 * removes the requests for privileges from the operation. */
enum err confinement_screen(struct call *call);
/* Does the operation change op.ino? The second inode of any operation is always changed. */
bool confinement_writes(const struct fs_op *op);

/* Is it the name of an attribute that PactFS computes, such as a quota? */
bool confinement_is_own_attribute(struct bytes name);

/* Is the operation a step on the way from the root to a scope, in the state `at`? */
bool confinement_traverses(struct call *call, struct stamp at);
/* Does a scope give the directory itself, or its contents? ACCES, READ_ONLY: no; STALE: it is
 * gone. */
enum err confinement_covers_dir(struct call *call, struct stamp at, uint64_t dir,
                                struct scope_use *use);
enum err confinement_covers_contents(struct call *call, struct stamp at, uint64_t dir,
                                     struct scope_use *use);
/* CF9: a directory is about to change, or to be created if `was` is NULL. */
void confinement_note_directory(struct clients *c, const struct inode *was, const struct inode *is);
/* Does a scope give every inode, on these terms at least? */
bool confinement_covers_volume(const struct call *call, struct scope_use *use);
/* The terms for an inode that the call's transaction has created. */
void confinement_covers_new(const struct call *call, struct scope_use *use);
/* Takes root's privileges from the operation, whose permissions the replica then checks. */
void confinement_squash(struct call *call, struct stamp at);

/* After the locks of a claim were taken: ends the session if one is outside its scopes. */
void confinement_check_claim(struct clients *c, const struct message *claim);
void confinement_tick(struct clients *c);

#endif
