/* SPDX-License-Identifier: MIT
 *
 * catalog.c: the catalog's watch and its listeners; see catalog.h.
 */
#include <stdarg.h>
#include <stdio.h>

#include "core/cell/catalog_private.h"

void catalog_complain(const struct catalog *catalog, const char *format, ...)
{
    char line[640];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    if (catalog->events.complain)
        catalog->events.complain(catalog->events.ctx, line);
}

void catalog_reject(const struct catalog *catalog, const struct registry_item *item)
{
    INVARIANT(item->value.data != NULL);
    catalog_complain(catalog, "the registry's record %.60s is not understood", item->key);
}

const struct key_entry *catalog_key(const struct catalog *catalog, const char *key)
{
    return keys_get(&catalog->keys, key);
}

struct key_range catalog_keys(const struct catalog *catalog, const char *prefix)
{
    return keys_with_prefix(&catalog->keys, prefix);
}

bool catalog_covers(const struct catalog *catalog, const char *prefix)
{
    return catalog->filled || catalog_keys(catalog, prefix).count > 0;
}

static bool has_self(const struct catalog *catalog)
{
    char key[REGISTRY_KEY_MAX + 1];
    return catalog_key(catalog, record_key_number(key, "node", catalog->self))->revision != 0;
}

bool catalog_is_own(const struct catalog *catalog)
{
    return catalog->known && has_self(catalog);
}

bool catalog_lags(const struct catalog *catalog)
{
    return catalog->known && catalog->revision < catalog->expected;
}

/* --- one revision --- */

static catalog_reader *reader_of(const char *key)
{
    return key_begins(key, "view/")         ? catalog_read_view
           : key_begins(key, "volume/")     ? catalog_read_volume
           : key_begins(key, "alive/")      ? catalog_read_alive
           : key_begins(key, "node/")       ? catalog_read_node
           : key_begins(key, "on/")         ? catalog_read_on
           : key_begins(key, "label/node/") ? catalog_read_rack
                                            : NULL;
}

static void changed(struct registry_watch *watch, const struct registry_item *item)
{
    struct catalog *catalog = watch->ctx;
    keys_apply(&catalog->keys, item);
    if (item->revision > catalog->revision)
        catalog->revision = item->revision;
    if (!catalog->known)
        return; /* CT1 */
    catalog_reader *read = reader_of(item->key);
    if (read)
        read(catalog, item);
    for (uint32_t i = 0; i < catalog->listener_count; i++)
        if (catalog->listeners[i].changed && key_begins(item->key, catalog->listeners[i].prefix))
            catalog->listeners[i].changed(&catalog->listeners[i], item);
}

/* --- a new listing --- */

static void lost(struct registry_watch *watch)
{
    struct catalog *catalog = watch->ctx;
    catalog->known = false;
    catalog->revision = 0;
    keys_unlist(&catalog->keys);
    for (uint32_t i = 0; i < catalog->node_count; i++)
        catalog->nodes[i].alive_revision = 0;
}

static void read_all(struct catalog *catalog, const char *prefix)
{
    struct key_range range = catalog_keys(catalog, prefix);
    catalog_reader *read = reader_of(prefix);
    INVARIANT(read && !catalog->known); /* CT1 */
    for (uint32_t i = 0; i < range.count; i++) {
        const struct registry_item item = key_item(&range.entries[i]);
        read(catalog, &item);
    }
}

static void tell_listing(struct catalog *catalog, struct registry_watch *listener)
{
    struct key_range range = catalog_keys(catalog, listener->prefix);
    for (uint32_t i = 0; listener->changed && i < range.count; i++) {
        const struct registry_item item = key_item(&range.entries[i]);
        INVARIANT(item.revision != 0); /* CT4: the sweep has removed restored keys */
        listener->changed(listener, &item);
    }
    if (listener->caught_up)
        listener->caught_up(listener);
}

/* Views come after the sweep: a volume that has moved to another cell leaves only its view. */
static void caught_up(struct registry_watch *watch)
{
    struct catalog *catalog = watch->ctx;
    keys_sweep(&catalog->keys);
    catalog->expected = 0; /* a restored registry may have gone back */
    read_all(catalog, "node/");
    read_all(catalog, "on/");
    read_all(catalog, "volume/");
    if (has_self(catalog)) { /* CT3 */
        catalog_sweep_nodes(catalog);
        catalog_sweep_volumes(catalog);
    } else {
        catalog_complain(catalog, "the registry does not know this node: is it another cell's, or "
                                  "was it emptied?");
    }
    read_all(catalog, "alive/");
    read_all(catalog, "view/");
    catalog->filled = catalog->known = true;
    for (uint32_t i = 0; i < catalog->listener_count; i++)
        tell_listing(catalog, &catalog->listeners[i]);
}

/* --- start and stop --- */

void catalog_restore(struct catalog *catalog, const struct registry_item *item)
{
    INVARIANT(!catalog->watch.ctx && item->value.data);
    keys_apply(&catalog->keys, &(struct registry_item){item->key, item->value, 0}); /* CT4 */
    if (key_begins(item->key, "volume/"))
        catalog_restore_volume(catalog, item);
    else if (key_begins(item->key, "label/node/"))
        catalog_read_rack(catalog, item);
}

void catalog_listen(struct catalog *catalog, struct registry_watch listener)
{
    INVARIANT(!catalog->filled && catalog->listener_count < CATALOG_LISTENERS);
    INVARIANT(listener.prefix && (listener.changed || listener.caught_up) && !listener.lost);
    catalog->listeners[catalog->listener_count++] = listener;
}

void catalog_begin(struct catalog *catalog, struct registry *registry)
{
    struct key_range pins = catalog_keys(catalog, "on/");
    uint8_t uuid[16];
    INVARIANT(catalog->self != 0 && !catalog->watch.ctx);
    for (uint32_t i = 0; i < pins.count; i++) {
        const struct registry_item item = key_item(&pins.entries[i]);
        if (record_uuid(item.key + strlen("on/"), uuid) && catalog_volume(catalog, uuid))
            catalog_read_on(catalog, &item);
    }
    keys_unlist(&catalog->keys);
    catalog->watch = (struct registry_watch){
        .prefix = "", .changed = changed, .lost = lost, .caught_up = caught_up, .ctx = catalog};
    registry->ops->watch(registry, &catalog->watch);
}

void catalog_end(struct catalog *catalog, struct registry *registry)
{
    INVARIANT(catalog->watch.ctx == catalog);
    registry->ops->unwatch(registry, &catalog->watch);
    catalog->known = false;
}

void catalog_free(struct catalog *catalog)
{
    while (catalog->volumes)
        catalog_volume_drop(catalog, catalog->volumes);
    INVARIANT(catalog->volume_count == 0 && catalog->loads.count == 0); /* CT5 */
    hash_free(&catalog->by_uuid);
    hash_free(&catalog->loads);
    keys_free(&catalog->keys);
}
