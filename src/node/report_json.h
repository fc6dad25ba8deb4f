/* SPDX-License-Identifier: MIT
 *
 * report_json.h: the writer and the reader of declared reports (core/cell/report/schema.h).
 */
#ifndef PACTFS_NODE_REPORT_JSON_H
#define PACTFS_NODE_REPORT_JSON_H

#include <jansson.h>

#include "core/cell/report/node.h"

/* NOLINTBEGIN(bugprone-macro-parentheses) */
/* A new object. The report's own `known` does not matter. */
#define REPORT_WRITE(name, report) report_to_json(name##_schema(), (const struct name *){report})
/* A new array. */
#define REPORT_WRITE_ROWS(name, rows) \
    report_rows_to_json(name##_schema(), (const struct name *){(rows).at}, (rows).count)
/* Takes any JSON, also NULL. The report points into the JSON and into the arena. */
#define REPORT_READ(name, json, arena, out) \
    report_from_json(name##_schema(), json, arena, (struct name *){out})
/* The same, with the report itself in the arena. */
#define REPORT_OF(name, json, arena) \
    ((struct name *)REPORT_READ(name, json, arena, ARENA_NEW(arena, struct name)))
/* NOLINTEND(bugprone-macro-parentheses) */

/* An arena that is freed at the end of its block. */
#define LOCAL_ARENA(name) __attribute__((cleanup(arena_free))) struct arena name = {NULL, NULL, 0}

json_t *report_to_json(const struct report_schema *schema, const void *report);
json_t *report_rows_to_json(const struct report_schema *schema, const void *rows, size_t count);
/* Returns `report`. */
void *report_from_json(const struct report_schema *schema, const json_t *json, struct arena *arena,
                       void *report);
/* {HOLDER: bytes}, without the empty ones. */
json_t *space_use_json(const struct space_use *use);

#endif
