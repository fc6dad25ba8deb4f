/* SPDX-License-Identifier: MIT
 *
 * snapshot.c: see snapshot.h.
 */
#include "admin/snapshot.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admin/hint.h"
#include "admin/mounts.h"
#include "admin/wait.h"
#include "core/base/grow.h"
#include "core/contract/nearest.h"
#include "core/registry/records.h"
#include "io/json.h"
#include "node/mount/time_text.h"

#define EXPLAIN_MS 1000

static void name_silent_clients(const struct errand *errand)
{
    const char *name = errand_volume(errand);
    struct store_error ignored;
    struct cell_home *home;
    if (cell_home_load(errand_home(errand), &home, &ignored) != OK)
        return;
    json_t *volume = cell_ask(home, cell_request("volume-show", "volume", name), EXPLAIN_MS);
    const json_t *clients = json_object_get(volume, "silent_clients");
    for (size_t i = 0; i < json_array_size(clients); i++) {
        const json_t *client = json_array_get(clients, i);
        const char *machine = answer_text(client, "machine");
        char hint[512];
        hint_print(hint, sizeof hint, "pactfs volume evict %s %s", name, machine);
        (void)fprintf(stderr,
                      "waiting for the silent client %s, whose grace period ends in %llu s. If it "
                      "is switched off: %s\n",
                      machine, answer_number(client, "left_ms") / 1000 + 1, hint);
    }
    json_decref(volume);
    free(home);
}

struct errand *volume_errand(const struct volume_ref *volume)
{
    struct store_error error = {""};
    struct errand *errand =
        volume->kind == REF_RELAYED_VOLUME
            ? errand_relay(volume->origin.point, volume->relay, &error)
            : errand_reach(volume->cell->path, &volume->id, ERRAND_PATIENCE_MS, &error);
    if (errand)
        errand_explain_waits(errand, name_silent_clients);
    else
        complain("%s", error.text);
    return errand;
}

struct errand *snapshot_errand(const struct cell_home *home, const char *volume)
{
    struct store_error error = {""};
    struct errand *errand = NULL;
    if (!record_name_sound(volume))
        complain("'%s' is not a valid volume name; see: pactfs volume list", volume);
    else if (!(errand = errand_open(home->path, volume, &error)))
        complain("%s", error.text);
    return errand;
}

bool errand_refuses(const struct errand *errand, enum feature feature)
{
    struct store_error why;
    if (errand_offers(errand, feature, &why) == OK)
        return false;
    complain("%s", why.text);
    return true;
}

struct fs_op *snapshot_ask(struct errand *errand, enum fs_code code, const char *name)
{
    struct fs_op *op = &errand_request(errand)->op;
    op->code = code;
    op->ino = FS_SNAPSHOTS_INO;
    if (name)
        op->name = (struct bytes){(const uint8_t *)name, strlen(name)};
    return op;
}

enum err snapshot_find(struct errand *errand, const char *name, struct snapshot_found *out)
{
    snapshot_ask(errand, FS_LOOKUP, name);
    enum err err = errand_do(errand);
    const struct fs_attr *attr = &errand_result(errand)->attr;
    *out = (struct snapshot_found){.ns = (uint64_t)attr->btime,
                                   .state = attr->ino,
                                   .uid = attr->uid,
                                   .scheduled = (attr->flags & FS_ATTR_SCHEDULED) != 0};
    return err;
}

json_t *snapshot_json(const char *name, const struct snapshot_found *found)
{
    char text[TIME_TEXT_MAX];
    return json_pack("{s:s, s:s, s:I, s:b, s:I}", "name", name, "time", time_print(found->ns, text),
                     "ns", (json_int_t)found->ns, "scheduled", found->scheduled, "uid",
                     (json_int_t)found->uid);
}

static int by_time(const void *a, const void *b)
{
    json_int_t x = json_integer_value(json_object_get(*(json_t *const *)a, "ns"));
    json_int_t y = json_integer_value(json_object_get(*(json_t *const *)b, "ns"));
    return (x > y) - (x < y);
}

/* In the order of time. Sites that were partitioned may together exceed FS_SNAPSHOTS_MAX. */
static enum err read_list(struct errand *errand, json_t ***all, uint32_t *count)
{
    uint64_t behind = 0;
    uint32_t room = 0;
    bool end = false;
    enum err err = OK;
    for (*count = 0; !end && !err;) {
        struct fs_op *op = snapshot_ask(errand, FS_READDIR, NULL);
        op->offset = behind;
        op->length = FS_SNAPSHOTS_MAX;
        err = errand_do(errand);
        const struct fs_result *result = errand_result(errand);
        for (uint32_t i = 0; !err && i < result->entry_count; i++) {
            const struct fs_entry *entry = &result->entries[i];
            char name[FS_NAME_MAX + 1] = "";
            memcpy(name, entry->name.data, entry->name.len);
            struct snapshot_found found = {.ns = (uint64_t)entry->attr.btime,
                                           .uid = entry->attr.uid,
                                           .scheduled =
                                               (entry->attr.flags & FS_ATTR_SCHEDULED) != 0};
            *all = grow(*all, *count, &room, sizeof(json_t *));
            (*all)[(*count)++] = snapshot_json(name, &found);
            behind = entry->cookie;
        }
        end = result->end || !result->entry_count;
    }
    if (*count)
        qsort(*all, *count, sizeof(json_t *), by_time);
    return err;
}

enum err snapshot_list(struct errand *errand, json_t **out)
{
    json_t **all = NULL;
    uint32_t count;
    enum err err = read_list(errand, &all, &count);
    *out = json_array();
    for (unsigned i = 0; i < count; i++)
        json_array_append_new(*out, all[i]);
    free(all);
    return err;
}

const char *snapshot_nearest(const json_t *list, const char *name)
{
    const char *names[FS_SNAPSHOTS_MAX + 1] = {NULL};
    for (size_t i = 0; i < json_array_size(list) && i < FS_SNAPSHOTS_MAX; i++)
        names[i] = answer_text(json_array_get(list, i), "name");
    return nearest_word(name, names);
}

int snapshot_refuse_name(void)
{
    return complain("that cannot be the name of a snapshot: it has 1 to 255 bytes, UTF-8, no '/' "
                    "and no control characters");
}

static int refuse_word(struct errand *errand, const char *text)
{
    const char *volume = errand_volume(errand);
    json_t *list;
    if (refuses_local_time(text))
        return EXIT_USAGE;
    const char *near = snapshot_list(errand, &list) == OK ? snapshot_nearest(list, text) : NULL;
    if (near)
        complain("the volume '%s' has no snapshot '%s'; did you mean '%s'?", volume, text, near);
    else
        complain(
            "'%s' is neither a snapshot of '%s' nor a time, such as '2026-12-21 09:30' (local), "
            "2026-12-21T09:30:00Z or '10m ago'. To list the snapshots: pactfs snapshot list %s",
            text, volume, volume);
    json_decref(list);
    return EXIT_USAGE;
}

static int refuse_undated(const char *volume, const json_t *period)
{
    char from[TIME_TEXT_MAX], to[TIME_TEXT_MAX];
    return complain("a clock was wrong, so the timestamps of '%s' do not tell its state at that "
                    "time; this holds from %s until %s. Name a snapshot instead, or choose a "
                    "file's version with: pactfs version list FILE",
                    volume,
                    answer_number(period, "from") ? time_print(answer_number(period, "from"), from)
                                                  : "an unknown time",
                    time_print(answer_number(period, "to"), to));
}

/* Nodes up to release 0.3 cannot tell, nor can a cell that the volume has left. */
static int check_dated(const struct cell_home *home, const struct mount_start *start,
                       const char *name)
{
    json_t *answer = cell_ask_patiently(
        home, cell_request("volume-undated", "volume", start->volume), CELL_ASK_MS);
    const json_t *periods = json_object_get(answer, "periods");
    int code = refusal_is_transient(answer) ? complain_answer(answer) : EXIT_DONE;
    for (size_t i = 0; i < json_array_size(periods) && code == EXIT_DONE; i++) {
        const json_t *period = json_array_get(periods, i);
        if (start->at_ns > answer_number(period, "from") &&
            start->at_ns < answer_number(period, "to"))
            code = refuse_undated(name, period);
    }
    json_decref(answer);
    return code;
}

int snapshot_or_time(struct errand *errand, const char *text, char out[FS_NAME_MAX + 1])
{
    struct snapshot_found found;
    uint64_t now = time_now(), ns;
    if (strlen(text) <= FS_NAME_MAX && snapshot_find(errand, text, &found) == OK)
        snprintf(out, FS_NAME_MAX + 1, "%s", text);
    else if (!time_parse(text, now, &ns))
        return errand_refuses(errand, FEATURE_SNAPSHOTS) ? EXIT_USAGE : refuse_word(errand, text);
    else if (ns > now)
        return complain("'%s' is in the future", text);
    else
        snprintf(out, FS_NAME_MAX + 1, "@%llu.%09llu", (unsigned long long)ns / 1000000000,
                 (unsigned long long)ns % 1000000000);
    return EXIT_DONE;
}

int snapshot_or_moment(const struct cell_home *home, const char *text, struct mount_start *start)
{
    struct snapshot_found found;
    uint64_t now = time_now();
    if (!text)
        return EXIT_DONE;
    struct errand *errand = snapshot_errand(home, start->volume);
    if (!errand)
        return EXIT_FAILED;
    char name[RECORD_NAME_MAX];
    snprintf(name, sizeof name, "%s", errand_volume(errand));
    const bool is_time = time_parse(text, now, &start->at_ns);
    int code = !is_time && errand_refuses(errand, FEATURE_SNAPSHOTS) ? EXIT_USAGE : EXIT_DONE;
    enum err err = code == EXIT_DONE ? snapshot_find(errand, text, &found) : ERR_NOTSUP;
    if (code == EXIT_DONE && err != OK && !is_time)
        code = refuse_word(errand, text);
    errand_close(errand);
    if (code != EXIT_DONE)
        return code;
    if (err == OK) { /* its primary's clock may be ahead of the one here */
        start->at_ns = found.ns;
        start->state = found.state;
        start->snapshot = text;
        return EXIT_DONE;
    }
    return start->at_ns > now ? complain("'%s' is in the future", text)
                              : check_dated(home, start, name);
}
