/* SPDX-License-Identifier: MIT
 *
 * places.c: see places.h.
 */
#include "cli/txn/places.h"

#include <stdio.h>
#include <string.h>
#include <sys/xattr.h>

#include "admin/mounts.h"
#include "io/fuse/volume_attribute.h"

/* --- the named mounts --- */

static bool lies_in(const char *inner, const char *outer)
{
    size_t len = strlen(outer);
    return strncmp(inner, outer, len) == 0 && inner[len] == '/';
}

/* OK: they may be in one transaction, or are one and the same. */
static enum err compare(const struct mounting_place *a, const struct mounting_place *b,
                        struct store_error *error)
{
    if (strcmp(a->dir, b->dir) != 0 && strcmp(volume_key(&a->volume), volume_key(&b->volume)) == 0)
        return err_say(error, ERR_INVAL,
                       "%s and %s are mounts of the same volume; name one of them", a->dir, b->dir);
    if (lies_in(a->dir, b->dir) || lies_in(b->dir, a->dir))
        return err_say(error, ERR_INVAL, "%s and %s are nested; mount one of them elsewhere",
                       a->dir, b->dir);
    return OK;
}

static enum err refuse_homes(const char *first, const char *other, struct store_error *error)
{
    return err_say(error, ERR_XDEV,
                   "%s and %s belong to different cells, or to two homes of one cell; mount all "
                   "volumes of a transaction from one home",
                   first, other);
}

enum err txn_places_add(struct txn_places *places, const struct mounting_place *place,
                        const char *home, struct store_error *error)
{
    if (places->count == 0)
        (void)snprintf(places->home, sizeof places->home, "%s", home);
    else if (strcmp(home, places->home) != 0)
        return refuse_homes(places->items[0].dir, place->dir, error);
    for (uint32_t i = 0; i < places->count; i++) {
        const enum err err = compare(&places->items[i], place, error);
        if (err != OK || strcmp(places->items[i].dir, place->dir) == 0)
            return err;
    }
    if (places->count > MOUNTING_OTHERS)
        return err_say(error, ERR_LIMIT, "a transaction can span at most %u volumes",
                       MOUNTING_OTHERS + 1);
    places->items[places->count++] = *place;
    return OK;
}

struct search {
    uint64_t device;
    bool found;
    struct mount_entry entry;
};

static void match_device(void *ctx, const struct mount_entry *entry)
{
    struct search *search = ctx;
    if (entry->device != search->device || !entry->runs || !entry->uuid[0])
        return;
    search->entry = *entry;
    search->found = true;
}

enum err txn_places_add_mount(struct txn_places *places, const struct path_mount *mount,
                              const char *home, struct store_error *error)
{
    struct search search = {.device = mount->device};
    const struct mount_entry *entry = &search.entry;
    struct mounting_place place = {0};
    mounts_each(home, match_device, &search);
    if (!search.found && places->count)
        return refuse_homes(places->items[0].dir, mount->point, error);
    if (!search.found || entry->at[0] || entry->committed)
        return err_say(error, ERR_INVAL, "%s is no current mount of a volume; name one that is",
                       mount->point);
    (void)snprintf(place.dir, sizeof place.dir, "%s", mount->point);
    (void)snprintf(place.volume.name, sizeof place.volume.name, "%s", entry->volume);
    memcpy(place.volume.uuid, entry->uuid, sizeof place.volume.uuid);
    return txn_places_add(places, &place, entry->cell_home[0] ? entry->cell_home : home, error);
}

void txn_places_volumes(const struct txn_places *places, struct text *out)
{
    for (uint32_t i = 0; i < places->count; i++)
        text_add(out, "%s%s", i ? "," : "", volume_key(&places->items[i].volume));
}

/* --- other mounts of the volumes --- */

struct known_mount {
    uint64_t device;
    const char *view; /* NULL: it shows another volume, or an earlier state */
};

#define KNOWN_MOUNTS ((struct hash_shape){sizeof(uint64_t), sizeof(struct known_mount)})

static void note_mount(void *ctx, const struct mount_entry *entry)
{
    struct txn_places *places = ctx;
    struct path_mount mount = {.device = entry->device};
    if (!entry->device) /* of release 0.3 or older */
        (void)path_mount_find(entry->dir, &mount);
    struct known_mount *known = hash_add(&places->mounts, KNOWN_MOUNTS, &mount.device, NULL);
    for (uint32_t i = 0; i < places->count && !entry->at[0] && !entry->committed; i++)
        if (mounts_shows(entry, &places->items[i].volume))
            known->view = places->items[i].dir;
}

static void note_mount_of_any_home(void *ctx, const char *home, const struct mount_entry *entry)
{
    (void)home;
    note_mount(ctx, entry);
}

/* The device number that a dead mount's entry names may be another's by now. */
static void note_running_mount(void *ctx, const struct mount_entry *entry)
{
    if (entry->runs)
        note_mount(ctx, entry);
}

void txn_places_find_mounts(struct txn_places *places, const char *home)
{
    if (home)
        mounts_each(home, note_running_mount, places);
    else
        mounts_everywhere(note_mount_of_any_home, places);
}

bool txn_places_knows(const struct txn_places *places, const struct path_mount *mount)
{
    return hash_find(&places->mounts, KNOWN_MOUNTS, &mount->device) != NULL;
}

/* A mount may hang. So it is asked only if its process is unknown, as another user's is. */
const char *txn_places_view_of(void *ctx, const struct path_mount *mount)
{
    const struct txn_places *places = ctx;
    const struct known_mount *known = hash_find(&places->mounts, KNOWN_MOUNTS, &mount->device);
    char uuid[VOLUME_UUID_TEXT] = "";
    if (!known)
        (void)getxattr(mount->point, VOLUME_ATTRIBUTE, uuid, sizeof uuid - 1);
    for (const struct mounting_place *p = places->items; p < places->items + places->count; p++)
        if (strcmp(mount->point, p->dir) == 0 || strcmp(uuid, volume_key(&p->volume)) == 0)
            return p->dir;
    return known ? known->view : NULL;
}
