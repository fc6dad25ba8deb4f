/* SPDX-License-Identifier: MIT
 *
 * setup.h: making a cell, and joining one: what is done once, before the process of the node runs.
 * Both block, both make a home (node/home.h, cell_file.h) and leave the start to the caller.
 *
 * Law
 *   S1  A home has cell.json, and is whole, or it has `making` and is not: then the same call may
 *       be made again, and goes on (join) or begins anew (init).
 *   S2  A home that is whole, or is something else, is not changed, except by setup_rejoin.
 *   S3  An invitation is used up by the certificate that was given for it. The same home may ask
 *       for that again with the same code until the invitation expires; nobody else can.
 */
#ifndef PACTFS_NODE_CELL_SETUP_H
#define PACTFS_NODE_CELL_SETUP_H

#include "core/registry/records.h"

struct setup_init {
    const char *home;     /* absolute; made when it is missing (its parent must exist) */
    const char *listen;   /* "host:port" by which the others will reach this node; the port may be
                           left out (SETUP_PORT), the host not: an IPv6 address in brackets */
    const char *name;     /* of the node; NULL: the machine's */
    const char *cell;     /* of the cell; NULL: "cell" */
    const char *etcd;     /* urls of an etcd that is there already, commas between; NULL: none */
    const char *etcd_tls; /* the directory of the certificate for it (external.h); NULL: none */
};

struct setup_join {
    const char *home;
    const char *code;    /* of the invitation */
    const char *listen;  /* as above; NULL for one that is not to be a node */
    const char *name;    /* NULL: the machine's */
    uint32_t timeout_ms; /* 0: 10 s */
    /* So long it asks again while the cell is reached, but too slow to answer; 0: it asks once. */
    uint32_t patience_ms;
    void (*waits)(const char *why); /* called before the first retry; may be NULL */
};

/* What came of it, for people. */
struct setup_made {
    enum node_role role;
    bool existed;  /* for the caller to set: the home was whole before */
    uint32_t node; /* its number; 0: not a node */
    char cell[RECORD_NAME_MAX], name[RECORD_NAME_MAX], listen[RECORD_ADDR_MAX];
    uint8_t fingerprint[32]; /* of the cell's authority */
    char warning[256];       /* a sentence: why the new node cannot run a registry member; or "" */
};

#define SETUP_PORT 4700u

/* Errors, each with a sentence: USAGE (an address or name that cannot be), EXIST (the home is a
 * home already), NOT_A_STORE (the directory is something else), NOENT (its parent), LOCKED, IO,
 * NOSPC, ACCES; join also: DECODE (the code), UNREACHABLE, TIMEOUT, CERTIFICATE (the node is not of
 * the cell of the code), PERM (the invitation is used up, has expired or is for another role). */
enum err setup_init(const struct setup_init *options, struct setup_made *made,
                    struct store_error *error);
enum err setup_join(const struct setup_join *options, struct setup_made *made,
                    struct store_error *error);
/* For a home that is whole: OK if that call would have made this home, which *made then describes.
 * EXIST says what differs. Nothing is changed, and the cell is not asked. */
enum err setup_init_matches(const struct setup_init *options, struct setup_made *made,
                            struct store_error *error);
enum err setup_join_matches(const struct setup_join *options, struct setup_made *made,
                            struct store_error *error);
/* Gives a client's home another key, certificate and name; all else stays. No mount of it may run.
 * Fails as setup_join does for a whole home, unless the code is for a client of the same cell. */
enum err setup_rejoin(const struct setup_join *options, struct setup_made *made,
                      struct store_error *error);

/* Of a guest, whose certificates last for days: when that in `home` has expired, the machine asks
 * for another, with the code that it keeps there. OK also when there is nothing to do. Errors as of
 * join; waits for the cell, 5 s at most. */
enum err setup_refresh(const char *home, struct store_error *error);

/* The machine of a node has another address: its home is changed while the node is off. NOENT,
 * LOCKED (it runs), USAGE and others as above. */
enum err setup_readdress(const char *home, const char *listen, struct store_error *error);

/* Reads "host[:port]" as --listen takes it and writes "host:port" to `out`. USAGE with a sentence:
 * nothing that another machine could connect to. */
enum err setup_address(const char *text, char out[RECORD_ADDR_MAX], struct store_error *error);

#endif
