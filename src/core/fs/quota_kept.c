/* SPDX-License-Identifier: MIT
 *
 * quota_kept.c: see quota_kept.h.
 */
#include "core/fs/quota_kept.h"

#define VERSION 1u

uint64_t quota_kept_inode(const struct object_key *key)
{
    enum quota_annex part;
    if (!quota_is_annex(key))
        return 0;
    const struct quota_account account = quota_annex_of(key, &part);
    return account.type == QUOTA_MARK && part == QUOTA_TERMS ? account.id : 0;
}

struct bytes quota_kept_encode(const struct kept_versions *kept, uint8_t *out)
{
    struct cursor c = cursor_over(out, QUOTA_KEPT_BYTES);
    if (!kept->count)
        return (struct bytes){out, 0};
    put_u8(&c, VERSION);
    put_u64(&c, kept->left);
    for (uint32_t i = 0; i < kept->count; i++) {
        put_u64(&c, kept->all[i].number);
        put_u64(&c, kept->all[i].pages);
    }
    INVARIANT(!c.bad);
    return (struct bytes){out, QUOTA_KEPT_BYTES - cursor_left(&c)};
}

bool quota_kept_decode(struct bytes value, struct kept_versions *out)
{
    struct cursor c = cursor_over(value.data, value.len);
    bool sound = get_u8(&c) == VERSION;
    out->left = get_u64(&c);
    for (out->count = 0; !c.bad && cursor_left(&c) && out->count < NUMBERED_MOST; out->count++) {
        struct kept_version *version = &out->all[out->count];
        version->number = get_u64(&c);
        version->pages = get_u64(&c);
        sound &= !out->count || version[-1].number < version->number;
    }
    return sound && !c.bad && out->count && cursor_left(&c) == 0;
}

uint64_t quota_kept_pages(const struct kept_versions *kept)
{
    uint64_t pages = 0;
    for (uint32_t i = 0; i < kept->count; i++)
        pages += kept->all[i].pages;
    return pages;
}

static void drop_oldest(struct kept_versions *kept, uint32_t count)
{
    kept->count -= count;
    memmove(kept->all, kept->all + count, kept->count * sizeof *kept->all);
}

/* The list has room for more versions than any volume keeps, so the oldest can go. */
static void add(struct kept_versions *kept, struct kept_version version)
{
    uint32_t at = 0;
    if (kept->count == NUMBERED_MOST)
        drop_oldest(kept, 1);
    while (at < kept->count && kept->all[at].number < version.number)
        at++;
    if (at < kept->count && kept->all[at].number == version.number) {
        kept->all[at].pages += version.pages;
        return;
    }
    memmove(kept->all + at + 1, kept->all + at, (kept->count++ - at) * sizeof version);
    kept->all[at] = version;
}

void quota_kept_charge(struct kept_versions *kept, const struct inode *file, uint64_t pages)
{
    const uint64_t number = file->closed.number;
    if (!number || !pages)
        return;
    if (!kept->count || kept->all[kept->count - 1].number != number)
        kept->left = file->pages;
    pages = pages < kept->left ? pages : kept->left; /* QK1 */
    kept->left -= pages;
    if (pages)
        add(kept, (struct kept_version){number, pages});
}

void quota_kept_inherit(struct kept_versions *heir, const struct kept_versions *from)
{
    for (uint32_t i = 0; i < from->count; i++)
        add(heir, from->all[i]);
}

void quota_kept_trim(struct kept_versions *kept, uint64_t latest, uint32_t last)
{
    uint32_t old = 0;
    while (old < kept->count && (!last || kept->all[old].number + last <= latest))
        old++;
    drop_oldest(kept, old);
}
