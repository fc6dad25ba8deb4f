/* SPDX-License-Identifier: MIT */
#include "core/replica/gossip/spread.h"

#define MISSED_AFTER 8u /* rounds: then one asks for what rumours have missed */

bool spread_tells(const struct spread *s, bool interested)
{
    return s->how != PROPAGATE_PULL && (s->how != PROPAGATE_RUMOUR || interested);
}

bool spread_asks(const struct spread *s, uint64_t round)
{
    return s->how == PROPAGATE_BOTH || s->how == PROPAGATE_PULL ||
           (s->how == PROPAGATE_RUMOUR && round % MISSED_AFTER == 0);
}

bool spread_tires(const struct spread *s, uint64_t chance)
{
    return s->how == PROPAGATE_RUMOUR && chance % (s->k ? s->k : 1) == 0;
}
