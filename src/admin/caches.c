/* SPDX-License-Identifier: MIT
 *
 * caches.c: see caches.h.
 */
#include "admin/caches.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "admin/hint.h"
#include "core/contract/size.h"
#include "core/registry/records.h"
#include "io/cache/draft.h"
#include "io/json.h"
#include "io/json_name.h"
#include "io/nofollow.h"

#define OPTION "cache="

struct listing {
    const char *home;
    json_t *caches;
};

/* Keeps the array sorted by a member. Consumes `item`. */
static void insert(json_t *array, json_t *item, bool (*before)(const json_t *a, const json_t *b))
{
    size_t at = 0;
    while (at < json_array_size(array) && before(json_array_get(array, at), item))
        at++;
    json_array_insert_new(array, at, item);
}

static bool by_time(const json_t *a, const json_t *b)
{
    return json_get_integer(a, "time") < json_get_integer(b, "time");
}

static bool by_volume(const json_t *a, const json_t *b)
{
    return strcmp(answer_text(a, "volume"), answer_text(b, "volume")) < 0;
}

static void add_draft(void *ctx, const struct draft *draft)
{
    const struct draft_contents *contents = &draft->contents;
    const char *saved = contents->overflowed          ? "nothing"
                        : draft_is_complete(contents) ? "file"
                                                      : "changes";
    const char *error = contents->failure == ENOBUFS ? "too large for one close"
                        : contents->failure          ? strerror(contents->failure)
                                                     : NULL;
    insert(ctx,
           json_pack("{s:s, s:o, s:o, s:o, s:o, s:o, s:s, s:s?, s:b}", "id", draft->id, "name",
                     json_name(contents->base.name), "inode", json_number(contents->base.ino),
                     "time", json_number(draft_time(draft) / 1000000000), "size",
                     json_number(contents->size), "changed_bytes",
                     json_number(contents->written.bytes), "saved", saved, "error", error,
                     "cut_short", contents->cut_short),
           by_time);
}

static void add_cache(void *ctx, const char *uuid)
{
    const struct listing *listing = ctx;
    uint8_t bytes[16];
    if (!record_uuid(uuid, bytes))
        return;
    struct disk *disk = disk_new(&(struct disk_place){.home = listing->home, .uuid = uuid});
    json_t *cache = json_pack("{s:s, s:o}", "uuid", uuid, "path", json_name(disk_path(disk)));
    enum err err = disk_open(disk);
    if (err == OK || disk_usage(disk).limit) { /* a full disk keeps nothing from being read */
        json_t *drafts = json_array();
        draft_each(disk, add_draft, drafts);
        struct disk_usage usage = disk_usage(disk);
        json_object_set_new(cache, "volume", json_name(usage.volume[0] ? usage.volume : uuid));
        json_object_set_new(cache, "limit_bytes", json_number(usage.limit));
        json_object_set_new(cache, "used_bytes", json_number(usage.pieces + usage.drafts));
        json_object_set_new(cache, "unpublished", drafts);
    } else {
        json_object_set_new(cache, "error", json_string(open_error(err_errno(err))));
    }
    insert(listing->caches, cache, by_volume);
    disk_free(disk);
}

json_t *caches_list(const char *home)
{
    char path[HOME_PATH_MAX + 8];
    struct listing listing = {home, json_array()};
    snprintf(path, sizeof path, "%s/cache", home);
    int dir = open_named(path, O_RDONLY | O_DIRECTORY, 0);
    if (dir >= 0) {
        disk_each_name(dir, add_cache, &listing);
        close(dir);
    }
    return listing.caches;
}

static size_t unpublished(const json_t *cache)
{
    return json_array_size(json_object_get(cache, "unpublished"));
}

void caches_print(const json_t *caches)
{
    for (size_t i = 0; i < json_array_size(caches); i++) {
        const json_t *cache = json_array_get(caches, i);
        char used[32], limit[32];
        if (json_object_get(cache, "error")) {
            printf("cache     %s cannot be read: %s\n", answer_text(cache, "path"),
                   answer_text(cache, "error"));
            continue;
        }
        printf("cache     %s: %s of %s\n", answer_text(cache, "volume"),
               print_bytes(answer_number(cache, "used_bytes"), used, sizeof used),
               print_bytes(answer_number(cache, "limit_bytes"), limit, sizeof limit));
        if (unpublished(cache))
            say_hint("          UNPUBLISHED changes to %zu %s; see: pactfs cache list\n",
                     unpublished(cache), unpublished(cache) == 1 ? "file" : "files");
    }
}

void caches_warn(const char *home, const char *volume)
{
    json_t *caches = caches_list(home);
    for (size_t i = 0; i < json_array_size(caches); i++) {
        const json_t *cache = json_array_get(caches, i);
        if (unpublished(cache) && strcmp(answer_text(cache, "volume"), volume) == 0)
            complain("an earlier mount of '%s' left unpublished changes to %zu %s; see: pactfs "
                     "cache list",
                     volume, unpublished(cache), unpublished(cache) == 1 ? "file" : "files");
    }
    json_decref(caches);
}

/* --- the size, as a mount option --- */

static bool parse_size(const char *word, uint64_t *bytes)
{
    *bytes = 0;
    if (strcmp(word, "0") == 0 ||
        (size_parse(word, bytes) && (*bytes == 0 || *bytes >= DISK_LIMIT_LEAST)))
        return true;
    complain("the cache size is a number with a unit, such as 500M or 50G, and at least 8M; "
             "or 0 for no cache. It cannot be '%s'",
             word);
    return false;
}

bool caches_add_option(char options[CACHES_OPTIONS_MAX], const char *size)
{
    char text[SIZE_TEXT_MAX];
    uint64_t bytes;
    size_t used = strlen(options);
    if (!size || !parse_size(size, &bytes))
        return !size;
    snprintf(options + used, CACHES_OPTIONS_MAX - used, "%s" OPTION "%s", used ? "," : "",
             size_print(bytes, text));
    return true;
}

bool caches_take_option(char options[CACHES_OPTIONS_MAX], uint64_t *bytes)
{
    char *comma = strrchr(options, ','), *last = comma ? comma + 1 : options;
    *bytes = UINT64_MAX;
    if (strncmp(last, OPTION, strlen(OPTION)) != 0)
        return true;
    bool valid = parse_size(last + strlen(OPTION), bytes);
    *(comma ? comma : options) = 0;
    return valid;
}
