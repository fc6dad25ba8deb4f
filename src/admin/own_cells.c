/* SPDX-License-Identifier: MIT
 *
 * own_cells.c: see own_cells.h.
 */
#include "admin/own_cells.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin/hint.h"

bool demo_of_home(const char *home, char dir[HOME_PATH_MAX])
{
    char state[HOME_PATH_MAX + 16];
    const char *slash = strrchr(home, '/');
    snprintf(dir, HOME_PATH_MAX, "%.*s", slash ? (int)(slash - home) : 0, home);
    snprintf(state, sizeof state, "%s/demo.json", dir);
    return access(state, F_OK) == 0;
}

bool demo_default_dir(char dir[HOME_PATH_MAX])
{
    const char *data = getenv("XDG_DATA_HOME"), *home = getenv("HOME");
    if (data && data[0] == '/')
        snprintf(dir, HOME_PATH_MAX, "%s/pactfs-demo", data);
    else if (home && home[0] == '/')
        snprintf(dir, HOME_PATH_MAX, "%s/.local/share/pactfs-demo", home);
    else
        return false;
    return true;
}

bool demo_mention(void)
{
    char dir[HOME_PATH_MAX], first[HOME_PATH_MAX + 8];
    if (!demo_default_dir(dir))
        return false;
    snprintf(first, sizeof first, "%s/alpha", dir);
    if (!demo_of_home(first, dir))
        return false;
    printf("This machine has a demo. To look at it: pactfs demo status, or pactfs doctor %s/*/\n",
           shell_word(dir));
    return true;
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
