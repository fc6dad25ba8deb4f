/* SPDX-License-Identifier: MIT
 *
 * handover.c: the name space's process runs another program, by execve(2). It keeps its ID, by
 * which the mount table and systemd know it, its children, and the FUSE device. Requests wait in
 * the kernel meanwhile. The state goes through a file in memory:
 *
 *     {"dir", "device": FD, "cells": [{"home", "name", "nodes": [NODE...]}]}
 *
 * Invariants
 *   HO1  Every request that was read has its answer, and no mount is starting or ending.
 *   HO2  Each node keeps its inode number, or the kernel would detach its mount (N4).
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "automount/space.h"
#include "core/base/assert.h"
#include "io/json.h"
#include "io/whole_file.h"
#include "node/journal.h"

#define STATE_VARIABLE "PACTFS_NAMES_STATE"
#define WORDS_MAX      64u

/* --- the old program --- */

/* HO1 */
static bool is_at_rest(const struct space *space)
{
    for (uint32_t i = 0; i < space->cell_count; i++)
        for (uint32_t j = 0; j < space->cells[i].count; j++) {
            const enum space_state state = space->cells[i].nodes[j]->state;
            if (state == SPACE_STARTING || state == SPACE_LEAVING)
                return false;
        }
    return !space->waiters && !space->ending;
}

static bool has_home(const struct space *space, const char *home)
{
    for (uint32_t i = 0; i < space->cell_count; i++)
        if (strcmp(space->cells[i].home, home) == 0)
            return true;
    return false;
}

int space_accept_successor(struct space *space, const char *request, size_t size)
{
    json_auto_t *json = json_loadb(request, size, 0, NULL);
    const char *program = answer_text(json, "program"), *home = answer_text(json, "home");
    if (home[0] && !has_home(space, home))
        return ENOENT;
    if (answer_number(json, "layout") != SPACE_LAYOUT)
        return EPROTO;
    if (program[0] != '/' || path_inside(program, space->dir) || access(program, X_OK) != 0)
        return EACCES;
    if (json_get_true(json, "dry_run"))
        return 0;
    if (!is_at_rest(space))
        return EBUSY;
    space->successor = allocated(strdup(program));
    return 0;
}

static json_t *save_node(const struct space_node *node)
{
    return json_pack("{s:s, s:I, s:b, s:s, s:s, s:b, s:s, s:I, s:b}", "path", node->path, "parent",
                     (json_int_t)(node->parent->ino - node->cell->ino), "retired",
                     node->standing == NODE_RETIRED, "name", node->volume.name, "uuid",
                     node->volume.uuid, "boot", node->boot, "mount",
                     node->state == SPACE_MOUNTED ? node->mount : "", "device",
                     (json_int_t)node->device, "covered", node->covered);
}

static json_t *save(const struct space *space, int device)
{
    json_t *cells = json_array();
    for (const struct space_cell *cell = space->cells; cell < space->cells + space->cell_count;
         cell++) {
        json_t *nodes = json_array();
        for (uint32_t i = 2; i < cell->count; i++) /* HO2 */
            json_array_append_new(nodes, save_node(cell->nodes[i]));
        if (json_array_append_new(cells, json_pack("{s:s, s:s, s:o}", "home", cell->home, "name",
                                                   cell->name, "nodes", nodes)) != 0) {
            json_decref(cells);
            errno = EILSEQ;
            return NULL;
        }
    }
    return json_pack("{s:s, s:i, s:o}", "dir", space->dir, "device", device, "cells", cells);
}

/* With the same command line. Returns only if that fails. */
static void run(const char *program, int state)
{
    char *words[WORDS_MAX + 1] = {}, variable[64];
    size_t length = 0, count = 0;
    char *line = whole_file_read("/proc/self/cmdline", &length);
    for (size_t at = 0, i = 0; line && at < length && i < WORDS_MAX; at += strlen(line + at) + 1)
        words[i++] = line + at;
    while (environ[count])
        count++;
    char **variables = (char **)allocated(calloc(count + 2, sizeof *variables));
    (void)snprintf(variable, sizeof variable, STATE_VARIABLE "=%d", state);
    variables[0] = variable;
    memcpy((void *)(variables + 1), (const void *)environ, count * sizeof *variables);
    if (line)
        execve(program, words, variables);
    const int error = errno;
    free((void *)variables);
    free(line);
    errno = error;
}

void space_hand_over(struct space *space, int device)
{
    pthread_mutex_lock(&space->lock);
    const int state = memfd_create("pactfs-names", 0), kept = dup(device);
    json_auto_t *saved = NULL;
    errno = EBUSY; /* a thread may have gone on since the request */
    if (is_at_rest(space) && state >= 0 && kept >= 0 && (saved = save(space, kept)) &&
        json_dumpfd(saved, state, JSON_COMPACT) == 0 && lseek(state, 0, SEEK_SET) == 0)
        run(space->successor, state);
    journal_error("cannot run %s: %s", space->successor, strerror(errno));
    if (state >= 0)
        close(state);
    if (kept >= 0)
        close(kept);
    free(space->successor);
    space->successor = NULL;
    pthread_mutex_unlock(&space->lock);
}

/* --- the new one --- */

static void load_node(struct space_cell *cell, const json_t *saved)
{
    struct tree_row row = {.boot = json_get_true(saved, "boot")};
    const uint64_t parent = answer_number(saved, "parent");
    INVARIANT(parent < cell->count);
    (void)snprintf(row.path, sizeof row.path, "%s", answer_text(saved, "path"));
    (void)snprintf(row.volume.name, sizeof row.volume.name, "%s", answer_text(saved, "name"));
    (void)snprintf(row.volume.uuid, sizeof row.volume.uuid, "%s", answer_text(saved, "uuid"));
    struct space_node *node =
        space_add_node(cell, cell->nodes[parent], &row, json_get_true(saved, "retired"));
    (void)snprintf(node->mount, sizeof node->mount, "%s", answer_text(saved, "mount"));
    node->state = node->mount[0] ? SPACE_MOUNTED : SPACE_IDLE;
    node->grafts_due = node->grafts_done = node->mount[0] != '\0';
    node->device = answer_number(saved, "device");
    node->covered = json_get_true(saved, "covered");
}

bool space_inherit(struct space *space)
{
    const char *number = getenv(STATE_VARIABLE);
    if (!number)
        return false;
    const int state = (int)strtol(number, NULL, 10);
    unsetenv(STATE_VARIABLE);
    json_auto_t *saved = json_loadfd(state, 0, NULL);
    const json_t *cells = json_object_get(saved, "cells");
    if (!json_array_size(cells))
        return false;
    close(state);
    (void)snprintf(space->dir, sizeof space->dir, "%s",
                   answer_text(saved, "dir")); /* a look would wait */
    for (size_t i = 0; i < json_array_size(cells); i++) {
        const json_t *one = json_array_get(cells, i), *nodes = json_object_get(one, "nodes");
        struct space_cell *cell = space_add_cell(space);
        (void)snprintf(cell->home, sizeof cell->home, "%s", answer_text(one, "home"));
        (void)snprintf(cell->name, sizeof cell->name, "%s", answer_text(one, "name"));
        for (size_t j = 0; j < json_array_size(nodes); j++)
            load_node(cell, json_array_get(nodes, j));
    }
    space->device = (int)answer_number(saved, "device");
    (void)fcntl(space->device, F_SETFD, FD_CLOEXEC);
    return true;
}
