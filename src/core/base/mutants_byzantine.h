/* SPDX-License-Identifier: MIT
 *
 * mutants_byzantine.h: deliberate bugs of replicas that may lie. Their numbers go on behind those
 * of mutants.h; only who includes this has them, so that a new one does not build everything anew.
 */
#ifndef PACTFS_BASE_MUTANTS_BYZANTINE_H
#define PACTFS_BASE_MUTANTS_BYZANTINE_H

#include "core/base/mark.h"

#define MUTANT_TABLE_BYZANTINE(X)                                                            \
    X(believes_too_few, "a client believes what f replicas have answered alike")             \
    X(signatures_counted, "of votes the signatures count, not who has signed")               \
    X(decides_with_fewer, "a vote too few decides")                                          \
    X(prepared_ignored, "a new leader proposes what it likes")                               \
    X(proposal_unjustified, "a leader need not show why it is its turn")                     \
    X(vote_not_kept, "a vote is sent before it is on the disk")                              \
    X(restart_votes_again, "who starts anew votes again in the round that it knew")          \
    X(votes_in_left_round, "a replica votes in a round that it has left")                    \
    X(letter_unchecked, "what a leader says that a client wants is carried out")             \
    X(own_time_taken, "each replica carries a change out at its own time")                   \
    X(failure_unkept, "a change that failed may succeed when it comes again")                \
    X(own_full_disk_answered, "a replica answers that its own disk is full")                 \
    X(copy_unchecked, "what a replica copies is taken as it comes")                          \
    X(liar_untold, "a proof of a lie is thrown away")                                        \
    X(answer_of_another, "a client believes the answer to another question")                 \
    X(any_mac_holds, "a client takes any MAC for that of a replica")                         \
    X(request_held_back, "a leader never hears of what only others were asked")              \
    X(letter_for_ever, "a change is carried out however old it is")                          \
    X(locks_for_ever, "a client that is gone keeps its locks")                               \
    X(answers_for_ever, "answers to clients that are gone stay in the volume")               \
    X(scrub_unmended, "a replica keeps bytes that the others do not have")                   \
    X(votes_unrelayed, "a replica hears votes from nobody but who has given them")           \
    X(former_owner_amends, "a revoked owner's key signs the next amendment")                 \
    X(pin_ignored, "a backup reads the newest state, not the pinned one")                    \
    X(revocation_forgotten, "a replica starts with the keys that the registry names")        \
    X(revocation_untold, "a replica hears of revoked keys only from the registry")           \
    X(revoked_pass_cached, "a pass that was verified outlives the key that signed it")       \
    X(prepared_judged_again, "a prepared batch is refused for a key revoked since")          \
    X(any_authenticator_holds, "a replica takes any MAC for that of a client")               \
    X(leader_trusts_mac, "a request that came with a MAC never has its signature checked")   \
    X(read_leases_ignored, "a PBFT replica changes what it has leased")                      \
    X(read_leases_forgotten, "a PBFT replica executes changes right after a restart")        \
    X(transfer_passes_leases, "a PBFT replica answers right after a state transfer")         \
    X(old_change_passes_lease, "a change that its client has given up passes its lease")     \
    X(cache_beside_change, "a PBFT client uses its cache while its change is under way")     \
    X(own_change_cached, "a PBFT client keeps what its own change has outdated")             \
    X(lease_of_too_few, "a client trusts a lease that fewer than 2f + 1 have granted")       \
    X(write_lease_read, "a PBFT replica answers a read of what another client has leased")   \
    X(write_lease_written, "a PBFT replica changes what another client has leased")          \
    X(bundle_repeats, "a written-back change is executed again when it is resent")           \
    X(bundle_overtaken, "a PBFT client asks before its written-back changes are made")       \
    X(write_lease_returned_early, "a write lease is returned while its cache is still used") \
    X(begins_alone, "a new volume does not wait until all replicas are there")

enum mutant_byzantine {
    MUTANT_BYZANTINE = MUTANT_COUNT - 1,
#define X(name, text) MUTANT_##name,
    MUTANT_TABLE_BYZANTINE(X)
#undef X
        MUTANT_BYZANTINE_END
};

#ifdef PACTFS_INSTRUMENTED
#undef MUTANT
#define MUTANT(name) ((unsigned)mutant_on == (unsigned)MUTANT_##name)
#endif

#endif
