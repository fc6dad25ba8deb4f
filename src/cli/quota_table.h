/* SPDX-License-Identifier: MIT
 *
 * quota_table.h: how pactfs quota show prints accounts.
 */
#ifndef PACTFS_CLI_QUOTA_TABLE_H
#define PACTFS_CLI_QUOTA_TABLE_H

#include <jansson.h>

#include "core/fs/quota.h"

/* Zero it to begin. */
struct quota_table {
    struct quota_row *rows;
    uint32_t count, room;
};

/* `name` is that of the user or the group, or the directory's path; it is copied. */
void quota_table_add(struct quota_table *table, const struct quota_report *report,
                     const char *name);
/* It has columns for soft limits and history only if a row has such values. */
void quota_table_print(const struct quota_table *table);
void quota_table_free(struct quota_table *table);

json_t *quota_json(const struct quota_report *report, const char *name);

#endif
