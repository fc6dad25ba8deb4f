/* SPDX-License-Identifier: MIT
 *
 * mutants_cast.h: the part of mutants.h about a group that multicasts.
 */
#ifndef PACTFS_BASE_MUTANTS_CAST_H
#define PACTFS_BASE_MUTANTS_CAST_H

#define MUTANT_TABLE_CAST(X)                                                                 \
    X(cast_sure_early, "a message counts as sure when one member has done it")               \
    X(cast_goes_on_shut, "a member delivers on after it has said what it has")               \
    X(cast_cut_least, "what one member lacks does not count for the others")                 \
    X(cast_beyond_cut, "a member delivers what does not count any more")                     \
    X(cast_causes_ignored, "a message is delivered before what its sender had heard")        \
    X(cast_cut_open, "a message counts whose causes are lost")                               \
    X(cast_given_twice, "the sequencer says a message again that it has said")               \
    X(cast_undecided_skipped, "a message is delivered before one that may get a lower rank") \
    X(cast_life_ignored, "a process that starts anew passes for the member that it was")

#endif
