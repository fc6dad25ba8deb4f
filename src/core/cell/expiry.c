/* SPDX-License-Identifier: MIT
 *
 * expiry.c: see expiry.h.
 */
#include "core/cell/expiry.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/cell/edit.h"

struct publication {
    struct edit edit; /* first */
    struct expiry_summary *summary;
};

void expiry_summarise(struct expiry_summary *summary, const char *uuid, bool held)
{
    if (!summary->text.len)
        text_add(&summary->text, "1");
    if (held && !strstr(text_string(&summary->text), uuid))
        text_add(&summary->text, " %.32s", uuid);
}

const struct key_entry *expiry_key(const struct catalog *catalog, uint32_t node)
{
    char key[REGISTRY_KEY_MAX + 1];
    return catalog_key(catalog, record_key_number(key, "quarantine", node));
}

static enum err publish(struct edit *edit)
{
    const struct text *text = &((struct publication *)edit)->summary->text;
    char key[REGISTRY_KEY_MAX + 1];
    record_key_number(key, "quarantine", edit->plane->catalog.self);
    if (text->len)
        edit_put_text(edit, key, text_string(text));
    else
        edit_delete(edit, key);
    return OK;
}

static void published(struct edit *edit, enum err err)
{
    struct expiry_summary *summary = ((struct publication *)edit)->summary;
    (void)err; /* the next tick looks again */
    INVARIANT(summary->publishing);
    summary->publishing = false;
    free(edit);
}

void expiry_publish(struct expiry_summary *summary, struct plane *plane)
{
    const char *value = (const char *)expiry_key(&plane->catalog, plane->catalog.self)->value.data;
    if (summary->publishing || !plane->catalog.known ||
        strcmp(value, text_string(&summary->text)) == 0)
        return;
    struct publication *publication = edit_new(sizeof *publication, plane, publish, published);
    publication->summary = summary;
    summary->publishing = true;
    edit_begin(&publication->edit);
}

const char *expiry_holds(const struct expiry_summary *own, const struct catalog *catalog,
                         struct text *out)
{
    INVARIANT(out->len == 0);
    text_add(out, "%s", text_string(&own->text));
    for (uint32_t i = 0; i < catalog->node_count && !MUTANT(held_chunks_expire); i++)
        text_add(out, " %s",
                 (const char *)expiry_key(catalog, catalog->nodes[i].record.number)->value.data);
    return catalog->filled ? text_string(out) : NULL;
}

uint64_t expiry_after(struct expiry entry, uint64_t ran_s, const char *holds)
{
    INVARIANT(entry.uuid != NULL);
    bool volume_held = !holds || (holds[0] && strstr(holds, entry.uuid));
    if (entry.held || (entry.has_chunks && volume_held)) /* EX1, EX2 */
        return entry.left_s ? entry.left_s : 1;
    return entry.left_s > ran_s ? entry.left_s - ran_s : 0;
}
