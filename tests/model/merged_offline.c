/* SPDX-License-Identifier: MIT
 *
 * merged_offline.c: side A works on the volume, and side B is an offline client.
 */
#include "../unit/reconcile/machines.h"
#include "merged_tree.h"

#include <string.h>

void merge_history(const char *before, char *turns, char *tree, size_t size)
{
    static struct world w;
    world_begin(&w, 1);
    play(&w, 0, before);
    machine_take(&w, 1);
    for (const char *turn; (turn = strsep(&turns, "|"));)
        play(&w, turn[0] == 'A' ? 0 : 1, turn + 2);
    machine_return_folded(&w, 1);
    print_tree(&w.volume, tree, size);
    world_end(&w);
}
