/* SPDX-License-Identifier: MIT
 *
 * command_quarantine.c: pactfs quarantine. It works on the files, so the node need not run.
 */
#include <stdlib.h>
#include <string.h>

#include "admin/cell_client.h"
#include "admin/confirm.h"
#include "admin/dry_run.h"
#include "admin/hint.h"
#include "cli/cli.h"
#include "cli/command_salvage.h"
#include "cli/volume.h"
#include "core/cell/expiry.h"
#include "io/json.h"
#include "node/mount/time_text.h"
#include "node/quarantine.h"
#include "node/saved_registry.h"

struct quarantine {
    const struct arguments *arguments;
    json_t *roots, *entries;
};

/* NULL after saying so. */
static json_t *find_entry(const struct quarantine *q, const char *id)
{
    for (size_t i = 0; i < json_array_size(q->entries); i++)
        if (strcmp(answer_text(json_array_get(q->entries, i), "id"), id) == 0)
            return json_array_get(q->entries, i);
    complain("'%s' is not in this node's quarantine; see: pactfs quarantine list", id);
    output_code(err_name(ERR_NOENT));
    return NULL;
}

static void add_row(struct table *table, const json_t *entry)
{
    char bytes[32], since[TIME_TEXT_MAX];
    time_print_seconds(answer_number(entry, "since"), since);
    table_cell(table, "%s", answer_text(entry, "id"));
    table_cell(table, "%s", answer_text(entry, "kind"));
    table_cell(table, "%s",
               answer_text(entry, answer_text(entry, "volume")[0] ? "volume" : "uuid"));
    table_cell(table, "%s", print_bytes(answer_number(entry, "bytes"), bytes, sizeof bytes));
    table_cell(table, "%s", since);
    if (json_get_true(entry, "held") || json_get_true(entry, "held_with_replica"))
        table_cell(table, "held");
    else
        table_cell(table, "%llu h",
                   json_get_true(entry, "released") ? 0 : answer_number(entry, "left_s") / 3600);
    table_cell(table, "%s", answer_text(entry, "reason"));
}

static int list(const struct quarantine *q)
{
    static const char *const heads[] = {"ID", "KIND", "VOLUME", "SIZE", "SINCE", "LEFT", "REASON"};
    struct table table = {.columns = 7, .indent = ""};
    if (option_given(q->arguments, "--json"))
        return print_answer(json_pack("{s:b, s:O}", "ok", 1, "entries", q->entries));
    for (size_t i = 0; i < json_array_size(q->entries); i++)
        add_row(&table, json_array_get(q->entries, i));
    if (table.count)
        table_print(&table, heads);
    else
        printf("this node has nothing in quarantine\n");
    return EXIT_DONE;
}

static int mount_entry(const struct quarantine *q)
{
    const json_t *entry = find_entry(q, q->arguments->words[0]);
    if (!entry)
        return EXIT_FAILED;
    if (strcmp(answer_text(entry, "kind"), "witness") == 0)
        return complain(
            "a witness has no files; this entry only records that its volume has lost changes");
    if (strcmp(answer_text(entry, "kind"), "replica") != 0)
        return complain("only a replica can be mounted; the files of this entry are in %s",
                        answer_text(entry, "path"));
    struct arguments salvage = *q->arguments;
    salvage.typed = q->arguments;
    salvage.words[0] = answer_text(entry, "path");
    return command_salvage(&salvage);
}

static int purge_entries(const struct arguments *arguments, json_t *entries, const char *size)
{
    struct store_error error = {""};
    if (!confirmed(arguments, "this permanently deletes %s, which may be the only copy", size))
        return EXIT_FAILED;
    const char *id;
    json_t *entry;
    json_object_foreach(entries, id, entry)
    {
        enum err err = quarantine_purge(answer_text(entry, "root"), id, ERASE_REQUESTED, &error);
        if (err != OK)
            return complain_error(&error, err);
        if (!option_given(arguments, "--json"))
            printf("%s is %s\n", id,
                   strcmp(answer_text(entry, "kind"), "objects") == 0
                       ? "released; the node deletes its objects"
                       : "purged");
    }
    return option_given(arguments, "--json") ? print_answer(json_pack("{s:b}", "ok", 1))
                                             : EXIT_DONE;
}

static int purge(const struct quarantine *q)
{
    const struct arguments *arguments = q->arguments;
    json_t *entries = json_object();
    uint64_t bytes = 0;
    char size[32];
    int code = EXIT_DONE;
    for (unsigned i = 0; i < arguments->word_count && code == EXIT_DONE; i++) {
        json_t *entry = find_entry(q, arguments->words[i]);
        bytes += answer_number(entry, "bytes");
        code = json_object_set(entries, arguments->words[i], entry) == 0 ? EXIT_DONE : EXIT_FAILED;
    }
    print_bytes(bytes, size, sizeof size);
    if (code == EXIT_DONE)
        code = dry_run(arguments) ? dry_run_report(arguments, NULL, "delete %s permanently", size)
                                  : purge_entries(arguments, entries, size);
    json_decref(entries);
    return code;
}

static int acknowledge(const struct quarantine *q)
{
    const struct arguments *arguments = q->arguments;
    struct store_error error = {""};
    for (unsigned i = 0; i < arguments->word_count; i++)
        if (!find_entry(q, arguments->words[i]))
            return EXIT_FAILED;
    if (dry_run(arguments))
        return dry_run_report(arguments, NULL, "let %u of this node's entries expire",
                              arguments->word_count);
    for (unsigned i = 0; i < arguments->word_count; i++) {
        const char *id = arguments->words[i];
        const json_t *entry = find_entry(q, id);
        enum err err = quarantine_acknowledge(answer_text(entry, "root"), id, &error);
        if (err != OK)
            return complain_error(&error, err);
        if (!option_given(arguments, "--json"))
            printf("%s expires when this node has run for another %llu h\n", id,
                   answer_number(entry, "left_s") / 3600);
    }
    return option_given(arguments, "--json") ? print_answer(json_pack("{s:b}", "ok", 1))
                                             : EXIT_DONE;
}

/* A chunk server knows a volume only by its UUID. */
static void add_names(json_t *entries, const struct saved_registry *saved, struct arena *arena)
{
    char key[REGISTRY_KEY_MAX + 1];
    struct record_volume record;
    uint8_t uuid[16];
    for (size_t i = 0; i < json_array_size(entries); i++) {
        json_t *entry = json_array_get(entries, i);
        if (answer_text(entry, "volume")[0] || !record_uuid(answer_text(entry, "uuid"), uuid))
            continue;
        const struct registry_item *item =
            saved_registry_get(saved, record_key_uuid(key, "volume", uuid));
        if (item && record_decode_volume(item->value, arena, &record) == OK)
            json_object_set_new(entry, "volume", json_string(record.name));
    }
}

/* EX2, by this node's entries and the summaries that it has last heard. */
static void mark_held_chunks(json_t *entries, const struct saved_registry *saved)
{
    static const char prefix[] = "quarantine/";
    struct expiry_summary holds = {.publishing = false};
    size_t i;
    json_t *entry;
    json_array_foreach(entries, i, entry)
    {
        expiry_summarise(&holds, answer_text(entry, "uuid"), json_get_true(entry, "held"));
    }
    for (i = 0; i < saved->count; i++) {
        const struct registry_item *item = &saved->items[i];
        if (strncmp(item->key, prefix, sizeof prefix - 1) == 0)
            text_add(&holds.text, " %.*s", (int)item->value.len, (const char *)item->value.data);
    }
    json_array_foreach(entries, i, entry)
    {
        const char *kind = answer_text(entry, "kind");
        const struct expiry last_second = {.left_s = 1,
                                           .has_chunks = strcmp(kind, "chunks") == 0 ||
                                                         strcmp(kind, "objects") == 0,
                                           .uuid = answer_text(entry, "uuid")};
        if (!json_get_true(entry, "released") &&
            expiry_after(last_second, 1, text_string(&holds.text)))
            json_object_set_new(entry, "held_with_replica", json_true());
    }
    text_free(&holds.text);
}

static void annotate(json_t *entries, const char *home)
{
    struct saved_registry saved;
    struct store_error absent;
    struct arena arena;
    arena_init(&arena);
    saved_registry_load(home, SAVED_REGISTRY, &arena, &saved, &absent);
    add_names(entries, &saved, &arena);
    mark_held_chunks(entries, &saved);
    arena_free(&arena);
}

static int run(const struct arguments *arguments, const struct cell_home *home,
               int (*verb)(const struct quarantine *q))
{
    struct quarantine q = {arguments, quarantine_roots(home->path), json_array()};
    for (size_t i = 0; i < json_array_size(q.roots); i++) {
        json_t *entries = quarantine_list(json_string_value(json_array_get(q.roots, i)));
        json_array_extend(q.entries, entries);
        json_decref(entries);
    }
    annotate(q.entries, home->path);
    int code = verb(&q);
    json_decref(q.entries);
    json_decref(q.roots);
    return code;
}

int command_quarantine_list(const struct arguments *arguments, const struct cell_home *home)
{
    return run(arguments, home, list);
}

int command_quarantine_mount(const struct arguments *arguments, const struct cell_home *home)
{
    return run(arguments, home, mount_entry);
}

int command_quarantine_acknowledge(const struct arguments *arguments, const struct cell_home *home)
{
    return run(arguments, home, acknowledge);
}

int command_quarantine_delete(const struct arguments *arguments, const struct cell_home *home)
{
    return run(arguments, home, purge);
}
