/* SPDX-License-Identifier: MIT
 *
 * mutants.h: deliberate bugs in the protocol with the kernel (see core/base/mark.h). They exist in
 * two programs: tests/unit/client/kernel_test.c with a model, and tests/cell/kernel_mutants.c.
 */
#ifndef PACTFS_CLIENT_KERNEL_MUTANTS_H
#define PACTFS_CLIENT_KERNEL_MUTANTS_H

#include <stdbool.h>

#define KERNEL_MUTANT_TABLE(X)                                                            \
    X(round_without_size)     /* rounds.c: there is no step 3 */                          \
    X(size_with_timeout)      /* the kernel may keep the attributes of step 3 */          \
    X(expiry_without_receipt) /* dentries.c, DE3: names are expired at once */            \
    X(recall_without_bound)   /* DE4, DE5: a recall waits for the notifier for ever */    \
    X(recall_without_receipt) /* recalls.c, RE1 */                                        \
    X(recall_skips_unknown)   /* RE2: the kernel is asked only once */                    \
    X(recall_keeps_name)      /* RE3: the inode's own names stay */                       \
    X(recall_keeps_inherited) /* RE5 */                                                   \
    X(open_file_keeps_name)   /* dentries.c, DE8: without the gate */                     \
    X(rename_passes_gate)     /* DE11 */                                                  \
    X(expiry_opens_gate)      /* DE6: before the receipt */                               \
    X(late_lookup_recorded)   /* events.c, EV3 */                                         \
    X(change_trusts_recall)   /* attributes.c, K3: a recall under way has dropped them */ \
    X(owner_unverified)       /* owners.c, OW1 */                                         \
    X(direct_unwatched)       /* watches.c: there is no refresh */

enum kernel_mutant {
    KERNEL_MUTANT_NONE,
#define X(name) KERNEL_MUTANT_##name,
    KERNEL_MUTANT_TABLE(X)
#undef X
};

#ifdef PACTFS_KERNEL_MUTANTS
extern enum kernel_mutant kernel_mutant_on;
#define KERNEL_MUTANT(name) (kernel_mutant_on == KERNEL_MUTANT_##name)
#else
#define KERNEL_MUTANT(name) ((void)KERNEL_MUTANT_##name, false)
#endif

#endif
