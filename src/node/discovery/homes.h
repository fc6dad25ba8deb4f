/* SPDX-License-Identifier: MIT
 *
 * homes.h: names of cells and volumes as people write them, and which home on this machine belongs
 * to a cell.
 *
 * A machine may have joined several cells, each with a home of its own. init, join and the start of
 * a node note their home in a directory of symbolic links, CELL -> HOME: /var/lib/pactfs/cells of
 * root, which all users may read; $XDG_STATE_HOME/pactfs/cells or ~/.local/state/pactfs/cells of
 * another user. $PACTFS_CELLS names another directory instead of both.
 *
 * Law
 *   H1  One name leads to one authority: a name stays with the cell that had it first, for as long
 *       as its home is there. Another cell of that name is found by its UUID.
 *   H2  Of several homes of one cell the link leads to the one that was made last: a machine that
 *       was taken out of its cell joins it again with another home, and the old one is of no use.
 *   H3  The links are a convenience: a home without one works, and is found as the usual home.
 */
#ifndef PACTFS_NODE_WHERE_HOMES_H
#define PACTFS_NODE_WHERE_HOMES_H

#include "core/registry/records.h"
#include "node/cell_file.h"
#include "node/home.h"

/* "Lab.Example.ORG." and "lab.example.org" are one cell, as are "münchen.example" and
 * "xn--mnchen-3ya.example": writes the name as DNS has it. A UUID (32 hexadecimal digits, maybe
 * with '-' between them) becomes 32 small digits. False: no cell can have this name. */
bool cell_name_plain(const char *text, char out[RECORD_NAME_MAX]);

/* What CELL/VOLUME, VOLUME, UUID, CELL/UUID and @/VOLUME name. */
struct volume_place {
    char cell[RECORD_NAME_MAX];   /* plain; "": that of the usual home */
    char volume[RECORD_NAME_MAX]; /* its name, or its UUID as 32 digits: nodes take both */
    bool by_uuid;
};
/* USAGE with a sentence. */
enum err volume_place_read(const char *text, struct volume_place *out, struct store_error *error);

/* The absolute path of the home on this machine that belongs to `cell`, a name or UUID in any
 * spelling. `usual` is looked at when the links know no other; NULL: there is none. The home's
 * cell.json has the cell's nodes and their last known addresses (cell_file_load), its tls/ the
 * certificates with which to ask them. Reads small files, asks nobody. NOENT, USAGE: with a
 * sentence. */
enum err homes_find(const char *cell, const char *usual, char home[HOME_PATH_MAX],
                    struct store_error *error);

/* Is this the cell of that plain name, or UUID? */
bool homes_is_cell(const struct cell_file *file, const char *plain);

struct joined_cell {
    char name[RECORD_NAME_MAX]; /* plain; its UUID when another cell has the name (H1) */
    uint8_t uuid[16];
    enum node_role role; /* what this machine is there */
    char home[HOME_PATH_MAX];
};
/* All cells that this machine has joined, by name, each once; with that of `usual`, which may be
 * NULL. *out is malloc'd. */
uint32_t homes_list(const char *usual, struct joined_cell **out);

/* Notes a home that is whole, unless its cell has one (H2). False: another cell has the name, and
 * this one is noted by its UUID. That the links cannot be written harms nobody. */
bool homes_note(const char *home, const struct cell_file *file);
/* The same, of a home that was just made: it replaces another of its cell. */
bool homes_joined(const char *home, const struct cell_file *file);
/* Homes were removed: the links to them go. */
void homes_removed(void);

#endif
