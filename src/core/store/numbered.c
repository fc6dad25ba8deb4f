/* SPDX-License-Identifier: MIT
 *
 * numbered.c: versions of a file that stay however old they are: the last ones with numbers, of
 * which old versions of its inode tell (version_policy).
 *
 * Law
 *   NV1  A file's moments are those at which its last numbers were given. What its inode and its
 *        blocks were then stays.
 *   NV2  A file that was saved by putting another one in its place goes on counting there.
 *   NV3  One that was removed has none: its versions go with their time.
 */
#include "core/store/cleaner.h"
#include "core/store/versions.h"

#define HOPS_MOST 1000u /* files, each in the place of the one before */
#define SAME_MOST 16u   /* versions with one number that are looked at one by one */

static const struct object_key inode_key = {.kind = OBJECT_INODE};

static bool read_number(const struct store *store, const struct version *inode,
                        struct store_number *out)
{
    return inode->present && store->policy.number(inode->value, out);
}

/* NV2, NV3. 0: there is none. */
static uint64_t latest_number(struct store *store, uint64_t ino)
{
    struct object_key key = inode_key;
    struct store_number number;
    struct version version;
    key.ino = ino;
    for (uint32_t hops = 0; hops < HOPS_MOST; hops++) {
        enum err err = lookup(store, &key, STAMP_MAX, &version);
        bool there = err == OK && version.present;
        if (err == OK && !there)
            err = lookup_older(store, &key, version.stamp, &version);
        if (err != OK || !read_number(store, &version, &number))
            return 0;
        if (!number.next)
            return there && !number.removed ? number.number : 0;
        key.ino = number.next;
    }
    return 0;
}

/* From a version with the number to the first one that has it. Numbers only grow. */
static void find_first(struct store *store, const struct object_key *key, uint64_t number,
                       struct version *inode)
{
    uint64_t low = 0;
    while (low < inode->stamp.time) {
        uint64_t middle = low + (inode->stamp.time - low) / 2;
        struct store_number found;
        struct version other;
        enum err err = lookup(store, key, (struct stamp){middle, UINT32_MAX}, &other);
        if (err == OK && read_number(store, &other, &found) && found.number >= number)
            *inode = other;
        else
            low = middle + 1;
    }
}

uint32_t store_numbered(struct store *store, uint64_t ino, struct stamp out[NUMBERED_MOST])
{
    struct object_key key = inode_key;
    struct store_number number;
    struct version version;
    uint64_t last = store->policy.last, latest = last ? latest_number(store, ino) : 0, now = 0;
    uint32_t count = 0, same = 0;
    key.ino = ino;
    enum err err = latest ? lookup(store, &key, STAMP_MAX, &version) : ERR_NOENT;
    bool gone = !err && !version.present;
    for (; !err && count < NUMBERED_MOST;
         err = lookup_older(store, &key, version.stamp, &version)) {
        if (!read_number(store, &version, &number))
            continue;
        if (!number.number || number.number + last <= latest)
            break;
        if (gone) /* this one says where it goes on */
            out[count++] = version.stamp;
        same = number.number == now ? same + 1 : 0;
        count += number.number != now;
        now = number.number;
        gone = false;
        if (same == SAME_MOST)
            find_first(store, &key, now, &version);
        out[count - 1] = version.stamp; /* the first with the number */
    }
    return count;
}

uint32_t store_numbered_last(const struct store *store)
{
    return store->policy.last;
}

bool store_may_number(const struct store *store, uint8_t kind)
{
    return store->policy.last && (kind == OBJECT_INODE || kind == OBJECT_BLOCK);
}

bool numbered_needs(struct store *store, const struct object_key *key, struct stamp stamp,
                    struct stamp next)
{
    struct numbered *known = &store->cleaner->numbered;
    if (!store_may_number(store, key->kind))
        return false;
    if (known->ino != key->ino)
        known->count = store_numbered(store, key->ino, known->at);
    known->ino = key->ino;
    for (uint32_t i = 0; i < known->count; i++)
        if (stamp_compare(stamp, known->at[i]) <= 0 && stamp_compare(known->at[i], next) < 0)
            return true;
    return false;
}
