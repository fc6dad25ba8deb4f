/* SPDX-License-Identifier: MIT
 *
 * agreement.h: the replicas of a volume agree on what each of them holds (core/agreement/oral.h),
 * when somebody asks for it: `pactfs agree`.
 *
 * The node that was asked (agree.c) leads all others through these steps, and each one begins when
 * no node is at an earlier one any more. What the replicas say of what they hold, they say to one
 * another.
 *
 *     HOLD    keep the volume as it will be at a moment that is about to come
 *     PASS    has that moment passed by your clock? How far does your log go?
 *     COUNT   make the digest of that state, once you have all that the others had then
 *     SPEAK   the rounds of the agreement
 *     REPORT  what were you told?
 *
 * Replicas that all take changes have no common moment. In COUNT, the `first` of them asks the
 * others for digests of the updates that it has (core/replica/gossip/comparison.h).
 */
#ifndef PACTFS_NODE_CELL_AGREEMENT_H
#define PACTFS_NODE_CELL_AGREEMENT_H

struct ask;
struct host;

enum agree_step { AGREE_HOLD, AGREE_PASS, AGREE_COUNT, AGREE_SPEAK, AGREE_REPORT, AGREE_STEPS };
extern const char *const agree_steps[AGREE_STEPS]; /* as the requests name them */

/* True: the store reads for an agreement, and must not close yet. `then` runs soon, to retry. */
bool host_agreement_reads(struct host *host, void (*then)(struct host *host));
/* The replica is about to close, and reads no more: an agreement under way goes on without it. */
void host_agreement_end(struct host *host);

#define AGREE_ROUND_MS 1000u /* who has not spoken by then has said nothing */

#endif
