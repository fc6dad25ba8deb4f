/* SPDX-License-Identifier: MIT
 *
 * local_copy.c: see local_copy.h.
 */
#include "node/cell/registry/local_copy.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "io/json.h"
#include "io/json_name.h"
#include "io/registry/copy.h"
#include "io/whole_file.h"
#include "node/cell/cell_private.h"
#include "node/cell/machines/revoked.h"
#include "node/saved_registry.h"

#define PAUSE_NS (250 * CELL_MS) /* between two writes */
#define RETRY_NS (5000 * CELL_MS)

/* The contents of one file. */
struct image {
    struct env_job job;
    struct local_copy *copy;
    struct arena arena;
    uint64_t number, revision; /* number: copy->changes when it was made */
    struct bytes file, superseded;
    struct store_error error;
};

struct local_copy {
    struct cell *cell;
    struct arena arena;         /* of `last` */
    struct saved_registry last; /* as loaded, or of the newest image */
    struct arena superseded_arena;
    struct bytes superseded; /* LC3: until it is on the disk */
    uint64_t changes;
    struct env_timer timer;
    enum { COPY_IDLE, COPY_WAITING, COPY_WRITING, COPY_ENDED } state;
    bool urgent;                           /* the next write does not wait */
    uint64_t saved_number, saved_revision; /* of the last image that was reported written */
    struct store_error trouble;
    pthread_mutex_t lock; /* of the files and `on_disk`: a flush may overtake a worker */
    uint64_t on_disk;     /* an image's number */
};

/* --- making an image --- */

static bool is_leased(const char *key)
{
    return registry_key_begins(key, "alive/");
}

static void add_item(struct saved_registry *saved, struct registry_item item)
{
    if (!is_leased(item.key) && !registry_key_begins(item.key, REVOKED_KEYS))
        saved->items[saved->count++] = item;
}

/* LC2. A node also hears of them from its peers, so the registry may lack them. */
static void add_revocations(struct saved_registry *saved, const struct cell *cell,
                            struct arena *arena)
{
    char key[REGISTRY_KEY_MAX + 1];
    for (uint32_t i = 0; i < cell->machines.revoked.count; i++) {
        record_key_number(key, "revoked", cell->machines.revoked.serials[i]);
        saved->items[saved->count++] = (struct registry_item){
            arena_copy(arena, key, strlen(key)), bytes_from(REVOKED_VALUE), SAVED_REVISION_UNKNOWN};
    }
}

static int by_key(const void *a, const void *b)
{
    return strcmp(((const struct registry_item *)a)->key, ((const struct registry_item *)b)->key);
}

/* LC1: without `keys`, the saved ones stay. */
static struct bytes encode(const struct local_copy *copy, const struct keys *keys,
                           uint64_t revision, struct arena *arena)
{
    const struct cell *cell = copy->cell;
    size_t count = keys ? keys->count : copy->last.count;
    struct saved_registry saved = {.revision = keys ? revision : copy->last.revision,
                                   .saved_ns = cell_wall(cell),
                                   .items = ARENA_ARRAY(arena, struct registry_item,
                                                        count + cell->machines.revoked.count + 1)};
    memcpy(saved.cell, cell->file.uuid, sizeof saved.cell);
    for (size_t i = 0; i < count && keys; i++) {
        const struct key_entry *entry = &keys->entries[i];
        add_item(&saved, (struct registry_item){entry->key, entry->value, entry->revision});
    }
    for (size_t i = 0; i < count && !keys; i++)
        add_item(&saved, copy->last.items[i]);
    add_revocations(&saved, cell, arena);
    qsort(saved.items, saved.count, sizeof *saved.items, by_key);
    return saved_registry_encode(&saved, arena);
}

static struct image *image_new(struct local_copy *copy)
{
    const struct catalog *catalog = copy->cell->catalog;
    struct image *image = zalloc(sizeof *image);
    image->copy = copy;
    image->number = copy->changes;
    arena_init(&image->arena);
    uint8_t *space = arena_alloc(&image->arena, copy->superseded.len + 1);
    image->superseded = bytes_copy(&space, copy->superseded);
    image->file = encode(copy, catalog_is_own(catalog) ? &catalog->keys : NULL, catalog->revision,
                         &image->arena);
    arena_reset(&copy->arena);
    INVARIANT(saved_registry_decode(image->file, &copy->arena, &copy->last) == OK);
    image->revision = copy->last.revision;
    return image;
}

/* --- writing it --- */

static bool write_file(struct image *image, const char *name, struct bytes data)
{
    char path[HOME_PATH_MAX + 32];
    snprintf(path, sizeof path, "%s/%s", image->copy->cell->home.path, name);
    return whole_file_write(path, data, 0600, &image->error) == OK;
}

static void write_image(struct env_job *job)
{
    struct image *image = OWNER(job, struct image, job);
    struct local_copy *copy = image->copy;
    pthread_mutex_lock(&copy->lock);
    if (image->number > copy->on_disk &&
        (!image->superseded.len ||
         write_file(image, SAVED_REGISTRY_SUPERSEDED, image->superseded)) &&
        write_file(image, SAVED_REGISTRY, image->file))
        copy->on_disk = image->number;
    pthread_mutex_unlock(&copy->lock);
}

static void image_end(struct image *image)
{
    struct local_copy *copy = image->copy;
    bool failed = image->error.text[0], newest = image->number > copy->saved_number;
    if (failed && !copy->trouble.text[0])
        journal_error("the registry's local copy is out of date: %s", image->error.text);
    if (newest)
        copy->trouble = image->error;
    if (newest && !failed) {
        copy->saved_number = image->number;
        copy->saved_revision = image->revision;
    }
    if (!failed && image->superseded.len) {
        arena_reset(&copy->superseded_arena);
        copy->superseded.len = 0;
    }
    arena_free(&image->arena);
    free(image);
}

static void save_after(struct local_copy *copy, uint64_t ns)
{
    INVARIANT(copy->state != COPY_ENDED);
    copy->state = COPY_WAITING;
    copy->cell->env->ops->timer_start(copy->cell->env, &copy->timer, copy->urgent ? 0 : ns);
}

static void written(struct env_job *job)
{
    struct image *image = OWNER(job, struct image, job);
    struct local_copy *copy = image->copy;
    image_end(image);
    if (copy->state != COPY_ENDED)
        save_after(copy, copy->trouble.text[0] ? RETRY_NS : PAUSE_NS);
}

static void save(struct env_timer *timer)
{
    struct local_copy *copy = OWNER(timer, struct local_copy, timer);
    INVARIANT(copy->state == COPY_WAITING);
    copy->urgent = false;
    copy->state = copy->saved_number == copy->changes ? COPY_IDLE : COPY_WRITING;
    if (copy->state == COPY_IDLE)
        return;
    struct image *image = image_new(copy);
    image->job = (struct env_job){.run = write_image, .done = written};
    copy->cell->env->ops->submit(copy->cell->env, &image->job);
}

void local_copy_save_soon(struct cell *cell)
{
    struct local_copy *copy = cell->local_copy;
    copy->changes++;
    copy->urgent = true;
    if (copy->state == COPY_IDLE || copy->state == COPY_WAITING)
        save_after(copy, 0);
}

void local_copy_flush(struct cell *cell)
{
    struct local_copy *copy = cell->local_copy;
    if (copy->saved_number == copy->changes || copy->state == COPY_ENDED)
        return;
    struct image *image = image_new(copy);
    write_image(&image->job);
    image_end(image);
}

static void key_changed(struct registry_watch *watch, const struct registry_item *item)
{
    const struct cell *cell = watch->ctx;
    struct local_copy *copy = cell->local_copy;
    if (is_leased(item->key) || !catalog_is_own(cell->catalog))
        return;
    copy->changes++;
    if (copy->state == COPY_IDLE)
        save_after(copy, 0);
}

/* --- start and stop --- */

void local_copy_open(struct cell *cell)
{
    struct store_error error = {""};
    struct local_copy *copy = cell->local_copy = zalloc(sizeof *copy);
    copy->cell = cell;
    copy->timer.fire = save;
    arena_init(&copy->arena);
    arena_init(&copy->superseded_arena);
    pthread_mutex_init(&copy->lock, NULL);
    enum err err =
        saved_registry_load(cell->home.path, SAVED_REGISTRY, &copy->arena, &copy->last, &error);
    if (err == OK && memcmp(copy->last.cell, cell->file.uuid, sizeof copy->last.cell) != 0) {
        copy->last = (struct saved_registry){.count = 0};
        err = err_say(&error, ERR_DECODE, "%s belongs to another cell.", SAVED_REGISTRY);
    }
    if (err != OK && err != ERR_NOENT)
        journal_error("%s It is replaced when the registry answers.", error.text);
    copy->saved_revision = copy->last.revision;
}

void local_copy_restore(struct cell *cell, const char *prefix,
                        void (*take)(void *ctx, const struct registry_item *item), void *ctx)
{
    const struct saved_registry *saved = &cell->local_copy->last;
    for (size_t i = 0; i < saved->count; i++)
        if (registry_key_begins(saved->items[i].key, prefix)) /* LC4 */
            take(ctx, &(struct registry_item){saved->items[i].key, saved->items[i].value, 0});
}

const struct saved_registry *local_copy_last(const struct cell *cell)
{
    return &cell->local_copy->last;
}

void local_copy_supersede(struct cell *cell, const struct registry_state *state)
{
    struct local_copy *copy = cell->local_copy;
    if (copy->state == COPY_ENDED)
        return;
    journal("the registry lacked changes of this node's copy, which is kept as %s",
            SAVED_REGISTRY_SUPERSEDED);
    copy->superseded = encode(copy, &state->keys, state->revision, &copy->superseded_arena);
}

void local_copy_begin(struct cell *cell)
{
    cell_watch(cell, (struct registry_watch){.prefix = "", .changed = key_changed});
}

void local_copy_end(struct cell *cell)
{
    struct local_copy *copy = cell->local_copy;
    local_copy_flush(cell);
    copy->state = COPY_ENDED;
    cell->env->ops->timer_stop(cell->env, &copy->timer);
}

struct saved_report local_copy_report(const struct cell *cell)
{
    const struct local_copy *copy = cell->local_copy;
    return (struct saved_report){
        .known = true, .revision = count_of(copy->saved_revision), .trouble = copy->trouble.text};
}
