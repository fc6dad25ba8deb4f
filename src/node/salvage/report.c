/* SPDX-License-Identifier: MIT
 *
 * report.c: see report.h.
 */
#include "node/salvage/report.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "core/base/hex.h"
#include "core/store/chunked.h"
#include "core/store/elsewhere.h"
#include "core/store/snapshots.h"
#include "io/json.h"
#include "io/json_name.h"

struct report {
    json_t *problems, *notes;
    const struct findings *found;
    const struct local_chunks *disks;
    unsigned long long chunks, missing;
    json_t *s3_stores; /* that chunks name, as keys */
};

__attribute__((format(printf, 2, 3))) static void add(json_t *list, const char *format, ...)
{
    char sentence[HOME_PATH_MAX + 512];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(sentence, sizeof sentence, format, arguments);
    va_end(arguments);
    json_array_append_new(list, json_name(sentence));
}

static void check_s3_store(struct report *r, const char *name)
{
    struct s3_store store;
    if (json_object_get(r->s3_stores, name))
        return;
    json_object_set_new_nocheck(r->s3_stores, name, json_true());
    if (findings_s3_store(r->found, name, &store) == OK)
        add(r->notes, "Cold files are read from the S3 store '%s' at %s.", name, store.endpoint);
    else
        add(r->problems,
            "Cold files are unreadable: no home here has the definition of the S3 store '%s'. Add "
            "the home of a node that ran release 0.4 or later.",
            name);
}

static bool check_chunk(void *ctx, const struct object_key *key,
                        const struct object_version *version)
{
    struct report *r = ctx;
    struct chunk_record record;
    if (chunk_record_decode(key->sub, version->value, &record) != OK || !record.live)
        return true;
    r->chunks++;
    if (record.encoding == CHUNK_IN_S3)
        check_s3_store(r, record.store);
    else
        r->missing += !local_chunks_have(r->disks, &record);
    return true;
}

static void check_chunks(struct report *r, struct store *store)
{
    r->s3_stores = json_object();
    enum err err = store_scan(store, OBJECT_SESSION, CHUNK_RECORD_INO, 0, UINT64_MAX, STAMP_MAX,
                              check_chunk, r);
    json_decref(r->s3_stores);
    if (err != OK)
        add(r->problems, "The list of chunks cannot be read: %s.", err_text(err));
    if (r->missing)
        add(r->problems,
            "%llu of %llu chunks are not on these disks, so some files are unreadable. Add the "
            "homes and data disks of other nodes.",
            r->missing, r->chunks);
}

static bool has_pages_elsewhere(struct store *store)
{
    struct block_range all = all_blocks();
    uint32_t pages;
    return store_search_elsewhere(store, &all, UINT32_MAX, &pages) == OK;
}

static void check_chosen(struct report *r, const struct salvaged_replica *best)
{
    const struct stopped_replica *about = &best->about;
    if (about->state == STOPPED_TORN)
        add(r->problems, "The replica stopped in the middle of a state transfer. Files may be "
                         "missing or have wrong contents. Add another replica.");
    if (about->losses.records)
        add(r->problems,
            "Unreadable places in the log: %u. The changes in them are missing, so some files may "
            "be absent or have older contents. Add another replica.",
            about->losses.records);
    if (about->losses.segments)
        add(r->problems,
            "Missing or short segment files: %u. Their data is readable only if another of these "
            "replicas has it.",
            about->losses.segments);
    if (store_identity(best->store)->format == FORMAT_PARTIAL)
        add(r->problems, "This is a partial hoard: only the hoarded files have their contents.");
    else if (store_is_hoard(best->store) && has_pages_elsewhere(best->store))
        add(r->problems, "This hoard had not yet fetched the latest contents of some files.");
    if (about->index_rebuilt)
        add(r->notes, "The index was rebuilt in a temporary file.%s",
            store_has_snapshots(best->store)
                ? " Only the old index knew whether this replica had each snapshot in full."
                : "");
    if (stamp_compare(store_snapshots_lack(best->store), STAMP_ZERO) != 0)
        add(r->problems, "Some snapshots are not known to be complete on this replica, and are "
                         "unreadable. --rebuild-index shows what the log has of them.");
}

static void check_other(struct report *r, const struct salvaged_replica *other,
                        const struct salvaged_replica *best)
{
    const struct stopped_replica *about = &other->about;
    if (about->state == STOPPED_UNREADABLE)
        add(other->running ? r->notes : r->problems, "A replica that may be newer was skipped: %s",
            about->error.text);
    else if (about->state == STOPPED_HOARD)
        add(r->notes, "%s may have offline changes. Salvage it alone to see them.", about->path);
    else if (about->state == STOPPED_COMPLETE && stopped_lacks(&best->about, about))
        add(r->problems, "%s has updates that the mounted replica lacks. Salvage it alone, too.",
            about->path);
}

static json_t *row_of(const struct salvaged_replica *replica, bool chosen)
{
    const struct stopped_replica *about = &replica->about;
    return json_pack("{s:o, s:s, s:b, s:o}", "path", json_name(about->path), "state",
                     replica->running ? "running" : stopped_state_name(about->state), "chosen",
                     chosen, "last_change", json_number(stamp_wall_ns(about->last) / 1000000000u));
}

json_t *salvage_report(const struct salvaged_volume *volume, const struct findings *found,
                       const struct local_chunks *chunks)
{
    const struct salvaged_replica *best = volume->best;
    struct report r = {
        .problems = json_array(), .notes = json_array(), .found = found, .disks = chunks};
    json_t *rows = json_array();
    char uuid[33];
    check_chosen(&r, best);
    check_chunks(&r, best->store);
    for (uint32_t i = 0; i < volume->count; i++) {
        const struct salvaged_replica *replica = &volume->replicas[i];
        json_array_append_new(rows, row_of(replica, replica == best));
        if (replica != best)
            check_other(&r, replica, best);
    }
    if (volume->unidentified.text[0])
        add(r.problems, "A replica of an unknown volume was skipped: %s",
            volume->unidentified.text);
    return json_pack("{s:b, s:o, s:s, s:b, s:o, s:o, s:o}", "ok", 1, "volume",
                     json_name(best->about.name), "uuid",
                     hex_print(best->about.identity.uuid, 16, uuid), "complete",
                     json_array_size(r.problems) == 0, "replicas", rows, "problems", r.problems,
                     "notes", r.notes);
}
