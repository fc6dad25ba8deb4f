/* SPDX-License-Identifier: MIT
 *
 * merged_gossip.c: each side is a gossip replica.
 */
#include "../unit/gossip/scripted.h"
#include "merged_tree.h"

#include <string.h>

#define CALLS_MOST 6u /* of a turn, but for an `rm -r` of many names */

void merge_history(const char *before, char *turns, char *tree, size_t size)
{
    static struct world w;
    scripted_begin(&w, 0, 2);
    play(&w, 1, before);
    scripted_meet(&w);
    for (const char *at = turns; (at = strstr(at, "A:")); at++)
        scripted_idle(&w, 2, CALLS_MOST); /* as the clock of a minority runs ahead */
    for (const char *turn; (turn = strsep(&turns, "|"));)
        play(&w, turn[0] == 'A' ? 1 : 2, turn + 2);
    scripted_meet(&w);
    print_tree(fixture_of(&w, 1), tree, size);
    world_end(&w);
}
