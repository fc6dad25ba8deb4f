/* SPDX-License-Identifier: MIT
 *
 * mutants_bound.h: deliberate bugs in the checks of clients that are bound to a user. Their numbers
 * follow those of mutants_strong.h.
 */
#ifndef PACTFS_BASE_MUTANTS_BOUND_H
#define PACTFS_BASE_MUTANTS_BOUND_H

#include "core/base/mutants_strong.h"

#define MUTANT_TABLE_BOUND(X)                                                                      \
    X(bound_group_believed, "a bound client's request runs with the group that it names")          \
    X(bound_check_believed, "a bound client may say that it has checked the permissions")          \
    X(bound_time_believed, "a bound client's change has a future time if it names one")            \
    X(bound_ctime_believed, "a bound client may give its files an old ctime")                      \
    X(bound_number_used_again, "a bound client may give one inode number twice")                   \
    X(bound_lists_any_directory, "a bound client is sent names that its user may not list")        \
    X(bound_gets_any_attribute, "a bound client is sent attributes that its user may not read")    \
    X(bound_excludes_any_inode, "a bound client gets exclusive leases on other users' files")      \
    X(bound_holds_for_ever, "others wait for a bound client for as long as it makes changes")      \
    X(bound_never_penalised, "a user may keep others waiting again and again")                     \
    X(penalty_ends_with_term, "a new primary does not know of a user's penalty")                   \
    X(bound_cache_unchecked, "a bound client checks no permission in its cache")                   \
    X(pass_outlives_closing, "a directory that was closed stays passable for a session")           \
    X(number_inherits_rights, "a directory with a removed one's number has its passes and grants") \
    X(covering_outlives_rename, "a grant's directory stays covered when it is renamed")            \
    X(closing_awaits_nobody, "a directory is closed while a client caches what is below it")       \
    X(groups_keep_leases, "a session keeps its leases when its user's groups change")              \
    X(former_groups_linger, "a session that gets a new exclusive lease regains its former groups") \
    X(waiting_call_keeps_groups, "a request that has waited keeps the groups that it came with")

enum mutant_bound {
    MUTANT_BOUND = MUTANT_STRONG_END - 1,
#define X(name, text) MUTANT_##name,
    MUTANT_TABLE_BOUND(X)
#undef X
        MUTANT_ALL
};

#endif
