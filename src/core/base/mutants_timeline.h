/* SPDX-License-Identifier: MIT
 *
 * mutants_timeline.h: deliberate confusions of two histories (timeline.h). Their numbers follow
 * those of mutants_byzantine.h, and a new one rebuilds only the files that include this header.
 */
#ifndef PACTFS_BASE_MUTANTS_TIMELINE_H
#define PACTFS_BASE_MUTANTS_TIMELINE_H

#include "core/base/mutants_byzantine.h"

#define MUTANT_TABLE_TIMELINE(X)                                                                \
    X(cells_never_call, "only a promoted cell's link tells the source, at its first addresses") \
    X(deletion_forgets_standby, "a source that has deleted its standby ignores that cell")      \
    X(backup_compares_views, "a backup chooses its base by view numbers and times")             \
    X(foreign_view_stands, "a primary stays behind the view number of a lost history")          \
    X(fork_unheeded, "a client goes on as if a forked history were its own")                    \
    X(any_registry_accepted, "a node accepts whichever registry answers")                       \
    X(lone_registry_prevails, "one restored voter takes the registry from three")               \
    X(lost_changes_dropped, "a node yields to a restored registry without writing back")        \
    X(restart_keeps_timeline, "a node that starts continues the registry's timeline")           \
    X(rival_registry_ignored, "a restored node keeps its own registry beside the cell's")       \
    X(restart_continues_timeline, "a new primary continues the timeline of the one before it")

enum mutant_timeline {
    MUTANT_TIMELINE = MUTANT_BYZANTINE_END - 1,
#define X(name, text) MUTANT_##name,
    MUTANT_TABLE_TIMELINE(X)
#undef X
        MUTANT_TIMELINE_END
};

#endif
