/* SPDX-License-Identifier: MIT
 *
 * away.h: the view of a volume that is not in this cell: it has left, or has yet to arrive. Its
 * only member is a number that no node has, so every replica is outside it and nobody serves.
 */
#ifndef PACTFS_MEMBERSHIP_AWAY_H
#define PACTFS_MEMBERSHIP_AWAY_H

#include "core/membership/view.h"

#define VIEW_AWAY 65535u

static inline struct view view_away(uint64_t number, uint64_t lapse)
{
    return (struct view){
        .number = number, .primary = VIEW_AWAY, .count = 1, .members = {VIEW_AWAY}, .lapse = lapse};
}

static inline bool view_is_away(const struct view *view)
{
    return view->primary == VIEW_AWAY;
}

#endif
