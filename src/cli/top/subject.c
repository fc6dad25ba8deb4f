/* SPDX-License-Identifier: MIT
 *
 * subject.c: which processes a command is about.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admin/mounts.h"
#include "admin/resolve.h"
#include "cli/top/top.h"

int subject_find(const struct arguments *arguments, struct subject *out)
{
    const unsigned flags =
        RESOLVE_POINT_FIRST | RESOLVE_LOCAL | RESOLVE_CELL_HOME | RESOLVE_OFFLINE;
    struct volume_ref ref;
    struct mount_entry entry;
    int code = volume_resolve(arguments, arguments->words[0], flags, &ref);
    if (code != EXIT_DONE)
        return code;
    *out = (struct subject){.cell = ref.cell};
    memcpy(out->home, ref.home, sizeof out->home);
    if (ref.by_path) {
        memcpy(out->dir, ref.origin.point, sizeof out->dir);
    } else if (ref.kind == REF_CELL_VOLUME) {
        out->volume = ref.id;
        volume_ref_mount(&ref, true, out->home, &entry); /* it may have come from another cell */
    }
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
        (subject->volume.name[0] && !mounts_shows(entry, &subject->volume)) ||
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
    bool whole = !subject->cell || (!subject->dir[0] && !subject->volume.name[0]);
    if (whole && client_open(&client, subject->home)) {
        each(ctx, &client);
        mounts.count++;
        client_close(&client);
    }
    if (subject->cell)
        mounts_each(subject->home, each_mount, &mounts);
    return mounts.count;
}
