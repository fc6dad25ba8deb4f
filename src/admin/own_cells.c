/* SPDX-License-Identifier: MIT
 *
 * own_cells.c: see own_cells.h.
 */
#include "admin/own_cells.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

bool demo_of_home(const char *home, char dir[HOME_PATH_MAX])
{
    char state[HOME_PATH_MAX + 16];
    const char *slash = strrchr(home, '/');
    snprintf(dir, HOME_PATH_MAX, "%.*s", slash ? (int)(slash - home) : 0, home);
    snprintf(state, sizeof state, "%s/demo.json", dir);
    return access(state, F_OK) == 0;
}

static bool is_own(const char *home)
{
    char demo[HOME_PATH_MAX];
    struct stat st;
    return stat(home, &st) == 0 && st.st_uid == geteuid() && !demo_of_home(home, demo);
}

uint32_t own_cells_list(struct joined_cell **out)
{
    const uint32_t all = homes_list(NULL, out);
    uint32_t count = 0;
    for (uint32_t i = 0; i < all; i++)
        if (is_own((*out)[i].home))
            (*out)[count++] = (*out)[i];
    return count;
}
