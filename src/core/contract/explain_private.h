/* SPDX-License-Identifier: MIT
 *
 * explain_private.h: what the sentences of the schemes share.
 */
#ifndef PACTFS_CONTRACT_EXPLAIN_PRIVATE_H
#define PACTFS_CONTRACT_EXPLAIN_PRIVATE_H

#include "core/contract/duration.h"
#include "core/contract/explain.h"

#define SENTENCE_MAX 512u

/* Of every scheme whose primary reads under a lease. */
#define EXPLAIN_STOPPED_CLOCKS                                                                     \
    "A paused virtual machine's clocks can stand still. When it resumes, programs in it can read " \
    "stale data until the lease has run out by that clock. A primary in it notices the pause "     \
    "from the clocks of clients on other machines. Stop the node and unmount before a pause."

struct speaker {
    void (*say)(void *ctx, enum explain_topic topic, const char *sentence);
    void *ctx;
    enum explain_topic topic;
};

__attribute__((format(printf, 2, 3))) void say(const struct speaker *s, const char *format, ...);

/* What struct scheme has: rules.h. */
void explain_one(struct speaker *s, const struct contract *contract,
                 const struct explain_state *state);
void explain_one_brief(struct speaker *s, const struct contract *contract,
                       const struct explain_state *state);
void explain_primary(struct speaker *s, const struct contract *contract,
                     const struct explain_state *state);
void explain_primary_brief(struct speaker *s, const struct contract *contract,
                           const struct explain_state *state);

/* What clients get from a primary, however it was chosen: reads, caches, locks and transactions;
 * the same in one sentence; what write-back risks. */
void explain_clients(struct speaker *s, const struct contract *c);
void explain_clients_brief(struct speaker *s, const struct contract *contract);
void explain_write_back_loss(struct speaker *s, const struct contract *c);
/* Primary-backup with one replica: from EXPLAIN_DURABLE to EXPLAIN_PARTITION. */
void explain_single(struct speaker *s, const struct contract *c, const struct explain_state *state);
void explain_single_brief(struct speaker *s, const struct contract *c);
void explain_quorum_reads(struct speaker *s, const struct contract *c);

void explain_quorum(struct speaker *s, const struct contract *contract,
                    const struct explain_state *state);
void explain_quorum_brief(struct speaker *s, const struct contract *contract,
                          const struct explain_state *state);

void explain_byzantine(struct speaker *s, const struct contract *contract,
                       const struct explain_state *state);
void explain_byzantine_brief(struct speaker *s, const struct contract *contract,
                             const struct explain_state *state);

void explain_lazy(struct speaker *s, const struct contract *contract,
                  const struct explain_state *state);
void explain_lazy_brief(struct speaker *s, const struct contract *contract,
                        const struct explain_state *state);

void explain_optimist(struct speaker *s, const struct contract *contract,
                      const struct explain_state *state);
void explain_optimist_brief(struct speaker *s, const struct contract *contract,
                            const struct explain_state *state);

/* What votes come to, counted in replicas. */
struct quorum_counts {
    uint32_t votes;  /* all */
    uint32_t copies; /* with data */
    uint32_t need;   /* votes with which everything goes on */
    uint32_t spared; /* so many replicas may be away, whichever they are */
    uint32_t disks;  /* that have the data of a change when it is answered, at least */
    bool fills_all;  /* all copies have it while they answer, because no witness votes then */
};
struct quorum_counts quorum_counts_of(const struct contract *contract);

const char *plural(uint64_t n, const char *one, const char *many);
/* A time in whole milliseconds, rounded up: a bound that is said must hold. Returns buf. */
const char *rounded(uint64_t ns, char buf[DURATION_TEXT_MAX]);
/* That many failures, but no more than the contract's erasure code survives. */
uint32_t explain_within_code(const struct contract *contract, uint32_t failures);
/* Of several copies: operations as they come, and mappings; what the replicas would have to
 * remember (server = stateless); what a crash leaves; replicas that are lost for good, and damage;
 * for how long calls wait; what is kept of the past; how each replica is doing. */
void explain_operations(struct speaker *s, const struct contract *contract);
void explain_stateless(struct speaker *s, const struct contract *contract);
/* Belongs to what is on the disks. */
void explain_size(struct speaker *s, const struct contract *contract);
void explain_crash(struct speaker *s, const struct contract *contract);
void explain_care(struct speaker *s, const struct contract *contract);
void explain_patience(struct speaker *s, const struct explain_state *state);
void explain_versions(struct speaker *s, const struct contract *contract);
void explain_replicas(struct speaker *s, const struct explain_state *state);
uint32_t explain_members(const struct explain_state *state); /* of the view */
/* How many replicas are there right now, where all are alike; and what each does. */
void explain_there(struct speaker *s, const struct contract *c, const struct explain_state *state);

/* Where machines answer their changes by themselves: who sees what, and when. */
void explain_tokens(struct speaker *s, const struct contract *contract);
void explain_tokens_brief(struct speaker *s, const struct contract *contract);

/* Machines that are cut off, and have taken the volume along. */
void explain_apart(struct speaker *s, const struct contract *contract);

/* Who sees a write, and when, unless share = unix. */
void explain_share(struct speaker *s, const struct contract *contract);
/* What is on the disks, and when, where files are seen as they were closed. */
void explain_whole_file(struct speaker *s, const struct contract *c);
void explain_closed(struct speaker *s, const struct contract *contract);

#endif
