/* SPDX-License-Identifier: MIT
 *
 * restore_plan.h: decides what a restore does with each name of a backup. The restore carries the
 * plan out, and a dry run prints it. Making it changes nothing.
 *
 * Invariants
 *   PL1  Without `overwrite`, only a file that an interrupted run has written is replaced, and only
 *        if nobody has changed it since.
 *   PL2  With it, a name of the backup replaces whatever has that name, except a directory that is
 *        not empty. Names that the backup lacks are never removed.
 */
#ifndef PACTFS_BACKUP_RESTORE_PLAN_H
#define PACTFS_BACKUP_RESTORE_PLAN_H

#include "backup/restore_journal.h"
#include "core/base/text.h"

enum fate {
    FATE_ADD,     /* the name is free */
    FATE_MERGE,   /* a directory is there, and is used */
    FATE_ARRIVED, /* an interrupted run has restored it */
    FATE_REWRITE, /* that run's file is outdated, or cannot be verified */
    FATE_REPLACE, /* PL2 */
    FATE_KEEP,    /* PL1: the name is taken */
    FATE_BLOCKED, /* it cannot be restored, with or without `overwrite` */
    FATE_BELOW,   /* it lies below a directory that is KEEP or BLOCKED */
};

struct plan_step {
    struct tree_node *node;
    const struct tree_node *dir; /* NULL: the destination */
    const char *name;            /* "": the volume's root, which is the destination */
    uint64_t key;                /* in the journal */
    /* Why it is KEEP or BLOCKED. With another fate: what will be wrong with it. Or NULL. */
    const char *obstacle;
    enum fate fate;
    /* directories */
    bool gets_metadata; /* otherwise it keeps its own */
    bool needs_unlock;  /* it is read-only, and the caller's */
};

struct restore_plan {
    struct plan_step *dirs;  /* as tree->dirs */
    struct plan_step *files; /* all other names, by inode */
    uint32_t dir_count, file_count;
    uint32_t strays; /* names that an interrupted run has written, and that this backup lacks */
    struct restore_journal journal;
};

struct plan_request {
    struct chain *chain;      /* after bt_reach */
    const struct chain *goal; /* names the journal */
    int top;                  /* the destination; -1: it does not exist yet */
    bool overwrite;
    bool writes; /* the plan is to be carried out */
};

/* False: another process runs this restore. plan_free follows in any case. */
bool plan_make(const struct plan_request *request, struct restore_plan *out);
void plan_free(struct restore_plan *plan);

static inline bool plan_writes(const struct plan_step *step)
{
    return step->fate == FATE_ADD || step->fate == FATE_REWRITE || step->fate == FATE_REPLACE;
}

/* Adds the path of `name` in `dir`, from the top of a reached tree; that of the root is ".". */
void plan_add_path(struct text *text, const struct tree_node *dir, const char *name);
/* Has the open directory no entry, or only "lost+found"? */
bool plan_is_empty(int dir);
/* The times of a node as for utimensat(2). */
void plan_times(const struct tree_node *node, struct timespec out[2]);

#endif
