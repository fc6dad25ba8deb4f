/* SPDX-License-Identifier: MIT
 *
 * quota_table.c: see quota_table.h.
 */
#include "cli/quota_table.h"

#include <stdlib.h>

#include "admin/admin.h"
#include "core/base/grow.h"
#include "core/contract/duration.h"
#include "core/metrics/shown.h"
#include "io/json.h"

struct quota_row {
    struct quota_report report;
    struct text who;
};

enum column {
    COLUMN_WHO,
    COLUMN_USES,
    COLUMN_BYTES,
    COLUMN_FILES,
    COLUMN_MOST_FILES,
    COLUMN_SOFT, /* the first optional one */
    COLUMN_SOFT_FILES,
    COLUMN_GRACE,
    COLUMN_HISTORY,
    COLUMN_CEILING,
    COLUMN_METADATA,
    COLUMNS
};
static_assert(COLUMNS <= TABLE_COLUMNS);

#define CELL_MAX 48u

static bool is_soft(const struct quota_report *r)
{
    return r->terms.soft_bytes || r->terms.soft_files;
}

/* QUOTA_UNSET: history is not counted, and nobody has asked for an allowance. */
static uint64_t allowance(const struct quota_report *r)
{
    const bool usual = r->terms.history_bytes == QUOTA_UNSET && r->used_history != QUOTA_UNSET;
    return usual ? r->limit_bytes : r->terms.history_bytes;
}

static const char *size_cell(bool known, uint64_t bytes, char out[CELL_MAX])
{
    return known ? print_bytes(bytes, out, CELL_MAX) : "";
}

static const char *count_cell(bool known, uint64_t count, char out[CELL_MAX])
{
    snprintf(out, CELL_MAX, "%llu", (unsigned long long)count);
    return known ? out : "";
}

/* What is left is rounded down, to a unit of which it has at least two. */
static const char *grace_cell(const struct quota_report *r, char out[CELL_MAX])
{
    static const uint64_t units[] = {DURATION_D, DURATION_H, DURATION_M, DURATION_S};
    char text[DURATION_TEXT_MAX];
    if (r->grace_left_ms == QUOTA_UNSET)
        return is_soft(r) ? duration_print_days(r->terms.grace_ms * DURATION_MS, out) : "";
    if (r->grace_left_ms == 0)
        return "expired";
    const uint64_t ns = r->grace_left_ms * DURATION_MS;
    size_t i = 0;
    while (units[i] != DURATION_S && ns < 2 * units[i])
        i++;
    snprintf(out, CELL_MAX, "%s left", duration_print_days(ns - ns % units[i], text));
    return out;
}

static const char *cell_of(const struct quota_row *row, enum column column, char out[CELL_MAX])
{
    const struct quota_report *r = &row->report;
    const bool has_files = !quota_is_default(r->account);
    switch (column) {
    case COLUMN_USES:
        return size_cell(has_files, r->used_bytes, out);
    case COLUMN_BYTES:
        return size_cell(r->limit_bytes, r->limit_bytes, out);
    case COLUMN_FILES:
        return count_cell(has_files, r->used_files, out);
    case COLUMN_MOST_FILES:
        return count_cell(r->limit_files, r->limit_files, out);
    case COLUMN_SOFT:
        return size_cell(r->terms.soft_bytes, r->terms.soft_bytes, out);
    case COLUMN_SOFT_FILES:
        return count_cell(r->terms.soft_files, r->terms.soft_files, out);
    case COLUMN_GRACE:
        return grace_cell(r, out);
    case COLUMN_HISTORY:
        return size_cell(has_files && r->used_history != QUOTA_UNSET, r->used_history, out);
    case COLUMN_CEILING:
        return size_cell(allowance(r) != QUOTA_UNSET, r->limit_bytes + allowance(r), out);
    case COLUMN_METADATA:
        return size_cell(r->used_metadata != QUOTA_UNSET, r->used_metadata, out);
    default:
        return text_string(&row->who);
    }
}

void quota_table_add(struct quota_table *table, const struct quota_report *report, const char *name)
{
    table->rows = grow(table->rows, table->count, &table->room, sizeof *table->rows);
    struct quota_row *row = &table->rows[table->count++];
    *row = (struct quota_row){.report = *report};
    if (report->account.type != QUOTA_DIRECTORY)
        text_add(&row->who, "%s ", quota_type_name(report->account.type));
    text_add_shown(&row->who, bytes_from(name)); /* users name directories */
}

void quota_table_print(const struct quota_table *table)
{
    static const char *const all_heads[COLUMNS] = {"WHO",     "USES",    "OF",         "FILES",
                                                   "OF",      "SOFT",    "SOFT FILES", "GRACE",
                                                   "HISTORY", "CEILING", "METADATA"};
    const char *heads[COLUMNS];
    enum column shown[COLUMNS];
    struct table out = {};
    char text[CELL_MAX];
    for (enum column column = 0; column < COLUMNS; column++) {
        bool needed = column < COLUMN_SOFT;
        for (uint32_t i = 0; i < table->count && !needed; i++)
            needed = cell_of(&table->rows[i], column, text)[0] != 0;
        heads[out.columns] = all_heads[column];
        shown[out.columns] = column;
        out.columns += needed;
    }
    for (uint32_t i = 0; i < table->count; i++)
        for (unsigned j = 0; j < out.columns; j++)
            table_cell(&out, "%s", cell_of(&table->rows[i], shown[j], text));
    table_print(&out, heads);
}

void quota_table_free(struct quota_table *table)
{
    for (uint32_t i = 0; i < table->count; i++)
        text_free(&table->rows[i].who);
    free(table->rows);
}

json_t *quota_json(const struct quota_report *r, const char *name)
{
    const struct {
        const char *key;
        uint64_t value, none;
    } numbers[] = {
        {"id", r->account.id, QUOTA_UNSET},
        {"used_bytes", r->used_bytes, QUOTA_UNSET},
        {"used_files", r->used_files, QUOTA_UNSET},
        {"counted_percent", r->counted, QUOTA_UNSET},
        {"limit_bytes", r->limit_bytes, 0},
        {"limit_files", r->limit_files, 0},
        {"soft_bytes", r->terms.soft_bytes, 0},
        {"soft_files", r->terms.soft_files, 0},
        {"grace_ms", is_soft(r) ? r->terms.grace_ms : QUOTA_UNSET, QUOTA_UNSET},
        {"grace_left_ms", r->grace_left_ms, QUOTA_UNSET},
        {"used_history_bytes", r->used_history, QUOTA_UNSET},
        {"used_metadata_bytes", r->used_metadata, QUOTA_UNSET},
        {"limit_history_bytes", allowance(r), QUOTA_UNSET},
    };
    json_t *text = json_string(name); /* none for bytes that are not UTF-8 */
    json_t *json = json_pack("{s:s, s:o?, s:b}", "type", quota_type_name(r->account.type), "name",
                             text, "inherited", r->inherited != 0);
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        json_object_set_new(json, numbers[i].key,
                            numbers[i].value == numbers[i].none ? json_null()
                                                                : json_number(numbers[i].value));
    return json;
}
