/* SPDX-License-Identifier: MIT
 *
 * lost_rights.h: notices when a program cannot give its copy the original's group or ACL, because
 * the user namespace has no name for an ID (namespaces.h). Linux fails that call before any file
 * system sees it, and cp, mv, sed and others go on to set the mode. So the calls are intercepted
 * with seccomp. This protects users from accidents; it confines no program.
 *
 * Invariants
 *   TR1  Setting an ACL with such an ID is a leak.
 *   TR2  So is a file that could not get a group which may be one of the user's, as soon as its
 *        group matters for access. A copy loses any other group outside a transaction too.
 *   TR3  From the first leak on, all these calls fail, so a copy outside the volumes stays private.
 */
#ifndef PACTFS_CLI_TXN_LOST_RIGHTS_H
#define PACTFS_CLI_TXN_LOST_RIGHTS_H

#include <sys/types.h>

#include "core/base/err.h"
#include "core/base/hash_table.h"

struct txn_lost_rights {
    int listener;                /* readable when a call waits; -1: none is intercepted */
    gid_t overflow;              /* how a group without a name appears */
    struct hash_table ungrouped; /* the files of TR2 */
    bool has_leak;
};

/* For this process and its future descendants. It must make no such call itself from now on. */
enum err txn_lost_rights_watch(struct txn_lost_rights *rights, struct store_error *error);
/* Answers one call. False: it is the first leak, and `error` has a sentence. */
bool txn_lost_rights_answer(struct txn_lost_rights *rights, struct store_error *error);

#endif
