/* SPDX-License-Identifier: MIT
 *
 * subject.c: which processes a command is about. A word is the home of a volume or of a cell, where
 * something is mounted, or the name of a volume.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admin/hint.h"
#include "admin/mounts.h"
#include "cli/top/top.h"
#include "io/fuse/mount.h"

static bool is_at_mount(const char *word, struct subject *out)
{
    struct store_error error;
    if (resolve_path(word, out->dir, &error) != OK || !mount_is_point(out->dir)) {
        out->dir[0] = 0;
        return false;
    }
    if (mounts_home_of(out->dir, out->home)) {
        out->cell = cell_home_at(out->home);
        return out->cell != NULL;
    }
    return mounts_volume_at(out->dir, out->home);
}

/* The home that is meant, whatever it is of. */
static int find_home(const char *word, struct subject *out)
{
    struct store_error error = {""};
    enum home_kind kind;
    if (resolve_home(word, out->home, &error) != OK || home_inspect(out->home, &kind, &error) != OK)
        return complain("%s", error.text);
    if (kind == HOME_CELL)
        out->cell = cell_home_at(out->home);
    if (kind == HOME_CELL ? out->cell != NULL : kind == HOME_VOLUME)
        return EXIT_DONE;
    return complain("there is no PactFS home at %s. Start one with: pactfs up %s", out->home,
                    shell_word(out->home));
}

int subject_find(const struct arguments *arguments, struct subject *out)
{
    const char *word = arguments->words[0], *home = option_value(arguments, "--home");
    *out = (struct subject){.cell = NULL};
    if (word && is_at_mount(word, out))
        return EXIT_DONE;
    out->dir[0] = 0; /* a home may be the mount point of its disk */
    if (!word || is_volume_home(word) || strchr(word, '/') || !record_name_sound(word))
        return find_home(word ? word : home, out);
    out->cell = home ? cell_home_find(arguments, NULL) : cell_home_look(arguments);
    if (!out->cell && !home)
        return find_home(word, out);
    if (!out->cell)
        return EXIT_FAILED;
    snprintf(out->home, sizeof out->home, "%s", out->cell->path);
    snprintf(out->volume, sizeof out->volume, "%s", word);
    return EXIT_DONE;
}

void subject_free(struct subject *subject)
{
    free(subject->cell);
    subject->cell = NULL;
}

struct each {
    const struct subject *subject;
    void (*each)(void *ctx, struct client *client);
    void *ctx;
    unsigned count;
};

static void each_mount(void *ctx, const struct mount_entry *entry)
{
    struct each *each = ctx;
    const struct subject *subject = each->subject;
    struct client client;
    if (!entry->runs || (subject->dir[0] && strcmp(entry->dir, subject->dir) != 0) ||
        (subject->volume[0] && strcmp(entry->volume, subject->volume) != 0) ||
        !mounts_open(subject->home, entry, &client))
        return;
    each->each(each->ctx, &client);
    each->count++;
    client_close(&client);
}

unsigned subject_each(const struct subject *subject, void (*each)(void *ctx, struct client *client),
                      void *ctx)
{
    struct each mounts = {subject, each, ctx, 0};
    struct client client;
    bool whole = !subject->cell || (!subject->dir[0] && !subject->volume[0]);
    if (whole && client_open(&client, subject->home)) {
        each(ctx, &client);
        mounts.count++;
        client_close(&client);
    }
    if (subject->cell)
        mounts_each(subject->home, each_mount, &mounts);
    return mounts.count;
}
