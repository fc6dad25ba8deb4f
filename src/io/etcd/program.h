/* SPDX-License-Identifier: MIT
 *
 * program.h: chooses among the machine's etcd programs. Everything here blocks, and is safe between
 * fork and exec.
 *
 * Invariants
 *   EP1  A program fits a cluster of its own minor version, or of the one before.
 *   EP2  From 3.6 on, it does not fit a database with two learners. etcd 3.5.1 to 3.5.19 stores no
 *        promotion, so their databases have voters as learners; later versions of 3.5 repair that.
 *   EP3  The first program that fits is chosen: the administrator's in /usr/local/bin, the bundle's
 *        beside this program, or the distribution's.
 */
#ifndef PACTFS_IO_ETCD_PROGRAM_H
#define PACTFS_IO_ETCD_PROGRAM_H

#include <stdbool.h>
#include <stddef.h>

#include "io/etcd/stored.h"

#define ETCD_PATH_MAX   4096u
#define ETCD_ADVICE_MAX 512u

struct etcd_program {
    char path[ETCD_PATH_MAX]; /* "": none is installed */
    uint32_t version;         /* as etcd_version_read gives it; 0: it does not run */
    uint32_t patch;
    bool fits; /* otherwise none does, and this is the first */
};

/* A `name` with a slash is the only candidate. */
void etcd_program_choose(const char *name, struct etcd_stored stored, struct etcd_program *out);
/* Changes when a candidate is installed, replaced or removed; 0: there is none. It runs none. */
uint64_t etcd_program_fingerprint(const char *name);
/* For one that runs and does not fit: the cause and the way out. Returns `out`. */
const char *etcd_program_advice(const struct etcd_program *program, struct etcd_stored stored,
                                char out[ETCD_ADVICE_MAX]);
/* EP2: does the database have voters as learners? One learner may be a real one. */
bool etcd_stores_false_learners(const struct etcd_program *program, struct etcd_stored stored);

#endif
