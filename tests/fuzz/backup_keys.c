/* SPDX-License-Identifier: MIT
 *
 * backup_keys.c: the listing of a bucket with backups, a key on each line.
 */
#include <string.h>

#include "core/backup/stored.h"
#include "core/base/assert.h"
#include "core/base/text.h"
#include "fuzz.h"

/* A backup that stays is as restorable as before. */
static void expire(struct stored_list *list)
{
    const struct stored *newest = &list->items[list->count - 1];
    const uint32_t length = stored_chain_length(list, newest);
    (void)stored_checkpoint(list, newest);
    (void)stored_abandon(list, NULL, UINT32_MAX);
    INVARIANT(!length || !newest->expired);
    INVARIANT(stored_expire(list, &(struct retention){*newest, UINT32_MAX, 1}) == 0 || length);
    for (uint32_t i = 0; i < list->count; i++) {
        INVARIANT(i == 0 || stored_compare(&list->items[i - 1], &list->items[i]) < 0);
        if (list->items[i].expired)
            list->items[i].size = 0;
    }
    INVARIANT(stored_chain_length(list, newest) == length);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct stored_list list = {0};
    struct text text = {0};
    if (size)
        text_add_bytes(&text, data, size);
    for (char *rest = text.data; rest;)
        stored_list_add(&list, strsep(&rest, "\n"));
    if (list.count)
        expire(&list);
    stored_list_free(&list);
    text_free(&text);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    char key[STORED_KEY_MAX];
    struct text text = {0};
    if (number > 0)
        return 0;
    for (uint32_t i = 1; i <= 4; i++) {
        const struct stored one = {.number = i, .tag = i, .base = i > 2 ? i - 1 : 0, .size = 9};
        for (unsigned kind = 0; kind < STORED_SNAPSHOT; kind++)
            if (kind != STORED_RESUMES || i == 1)
                text_add(&text, "%s\n",
                         stored_key(&one,
                                    &(struct stored_object){kind, i % 2,
                                                            kind < STORED_CHECKPOINT ? 0 : 9, 9, i},
                                    key));
    }
    const size_t len = text.len;
    memcpy(out, text_string(&text), len);
    text_free(&text);
    return len;
}
