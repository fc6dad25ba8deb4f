/* SPDX-License-Identifier: MIT
 *
 * joined.c: see joined.h.
 */
#include "mount_helper/joined.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/discovery/homes.h"

static bool has_node(const struct cell_file *file, const char *word)
{
    char host[RECORD_ADDR_MAX];
    for (uint32_t i = 0; i < file->node_count; i++) {
        cell_address_host(file->nodes[i].address, host);
        if (strcmp(host, word) == 0 || strcmp(file->nodes[i].address, word) == 0 ||
            strcmp(file->nodes[i].name, word) == 0)
            return true;
    }
    return false;
}

/* The one cell of `cells` that has such a node; without a host, the only cell. NULL with how many
 * there are. */
static struct cell_home *only_one(const struct joined_cell *cells, uint32_t *count,
                                  const char *host)
{
    struct cell_home *found = NULL;
    uint32_t all = *count;
    *count = 0;
    for (uint32_t i = 0; i < all; i++) {
        struct cell_home *home = cell_home_at(cells[i].home);
        bool fits = home && (!host || has_node(&home->file, host));
        *count += fits;
        if (fits && !found)
            found = home;
        else
            free(home);
    }
    if (*count == 1)
        return found;
    free(found);
    return NULL;
}

static void say(const struct joined_word *word, uint32_t fitting, const struct joined_cell *cells,
                uint32_t count, struct store_error *error)
{
    char names[200] = "";
    for (uint32_t i = 0; i < count; i++) {
        size_t used = strlen(names);
        snprintf(names + used, sizeof names - used, "%s%s", used ? ", " : "", cells[i].name);
    }
    if (count == 0)
        snprintf(error->text, sizeof error->text,
                 "%s. Join one with: pactfs join CODE; or name the cell's home: home=DIR",
                 geteuid() == 0 ? "this machine has joined no cell"
                                : "this user has joined no cell; only root can mount the cells "
                                  "that root has joined");
    else if (fitting > 1)
        snprintf(error->text, sizeof error->text,
                 "several cells may be meant; write CELL/VOLUME with one of these: %s", names);
    else if (word->host)
        snprintf(error->text, sizeof error->text,
                 "no cell that this machine has joined has a node '%.100s'. Write CELL/VOLUME with "
                 "one of these cells: %s",
                 word->host, names);
    else
        snprintf(error->text, sizeof error->text,
                 "this machine has joined no cell '%.100s', only these: %s. Write one of them, or "
                 "name the cell's home: home=DIR",
                 word->cell ? word->cell : "@", names);
}

/* By its own name. */
static struct cell_home *named(const char *cell, const char *usual, struct store_error *error)
{
    char path[HOME_PATH_MAX];
    return homes_find(cell, usual, path, error) == OK ? cell_home_at(path) : NULL;
}

struct cell_home *joined_find(const struct joined_word *word, struct store_error *error)
{
    char place[HOME_PATH_MAX];
    struct joined_cell *cells = NULL;
    struct cell_home *home = NULL;
    const char *usual = resolve_home(NULL, place, error) == OK ? place : NULL;
    bool is_named = word->cell && strcmp(word->cell, "@") != 0;
    if (is_named)
        home = named(word->cell, usual, error);
    else if (!word->host && usual)
        home = cell_home_at(usual);
    if (home)
        return home;
    uint32_t count = homes_list(usual, &cells), fitting = is_named ? 0 : count;
    home = only_one(cells, &fitting, word->host);
    if (!home)
        say(word, fitting, cells, count, error);
    free(cells);
    return home;
}
