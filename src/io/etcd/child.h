/* SPDX-License-Identifier: MIT
 *
 * child.h: a member of etcd as a child of this process: started, started again when it dies, and
 * ended with the process whatever becomes of it.
 *
 * Adding a member to a running cluster: (1) ETCD_MEMBERS_ADD with its peer URL, at one that runs;
 * (2) etcd_child_start on the new machine with `cluster` from etcd_cluster and join set; (3)
 * ETCD_MEMBERS_PROMOTE, again every second while AGAIN. Until (3) it counts for no majority, so a
 * machine that never starts it does no harm; but only one at a time can be on its way.
 */
#ifndef PACTFS_IO_ETCD_CHILD_H
#define PACTFS_IO_ETCD_CHILD_H

#include <uv.h>

#include "io/etcd/etcd.h"

struct etcd_child;

struct etcd_child_options {
    uv_loop_t *loop;
    const char *dir;  /* HOME/registry: gets etcd/ (the data), etcd.log, etcd.log.old */
    const char *tls;  /* has ca.crt, node.crt, node.key; NULL: without TLS, for tests */
    const char *name; /* of the member, unique in the cluster: "node-3" */
    const char *host; /* that others reach it by: an IP address (v6 in brackets) or a name */
    uint16_t client_port, peer_port;
    const char *cluster; /* "node-1=https://10.0.0.1:4702,..." with itself; NULL: it founds
                            a cluster that no other takes for its own. Ignored if there is data */
    bool join;           /* the cluster runs already */
    bool alone;          /* it has data, and forgets all other members: they are lost for good */
    const char *program; /* NULL: "etcd", as program.h chooses it */
    uint32_t cluster_version; /* for that choice, until there is data; 0: not known */
    /* For a member that has moved; each may be NULL. */
    const char *proxy;            /* the URL of a proxy to its peers */
    const char *peer_certificate; /* a file in `tls` that peers see instead of node.crt */
    const char *more_peer_urls;   /* where it listens too, each after a comma */
    /* It was started, or has died and will be started again (`why` a sentence); may be NULL. Never
     * called from inside a call. */
    void (*changed)(void *ctx, bool up, const char *why);
    void *ctx;
};

/* UNREACHABLE: the program is not installed; IO and others; with a sentence. That it was started
 * does not say that it is ready: ask through a registry. Everything is copied. */
enum err etcd_child_start(const struct etcd_child_options *options, struct etcd_child **out,
                          struct store_error *error);
/* SIGTERM, after `grace_ms` SIGKILL; waits for its end. done(ctx) runs once, on the loop; freed. */
void etcd_child_stop(struct etcd_child *child, uint64_t grace_ms, void (*done)(void *ctx),
                     void *ctx);
/* "https://10.0.0.1:4701" */
const char *etcd_child_client_url(const struct etcd_child *child);
const char *etcd_child_peer_url(const struct etcd_child *child);
/* Whether it runs, as far as is known; its process, 0 when not. */
int etcd_child_process(const struct etcd_child *child);

/* Ends the connections that others have to it, so that it looks at their certificates again, by the
 * list as it is now (io/tls/revocations.h). False: the system does not let this process do so. */
bool etcd_child_cut(const struct etcd_child *child);
/* Ends it at once, without a word; it is started again as when it dies. */
void etcd_child_kill(struct etcd_child *child);

/* Zero it at first. */
struct etcd_installed {
    uint32_t cluster; /* in: the version that it should fit; 0: any */
    uint32_t version; /* as etcd_version_read gives it; 0: there is no etcd that runs */
    uint64_t checked;
};
/* Blocks. It runs the programs only if they or `cluster` have changed since the last call. */
void etcd_installed_check(struct etcd_installed *installed);

/* Has a member left its data in `dir` (options->dir)? Where there is none, etcd would begin a new
 * life, whatever it is told. */
bool etcd_data_there(const char *dir);

/* `cluster` for a new member: those of `members` and the new one, whose entry has no name yet.
 * malloc'd. */
char *etcd_cluster(const struct etcd_member *members, size_t count, const char *new_name);

#endif
