/* SPDX-License-Identifier: MIT
 *
 * db_files.c: see db_files.h.
 */
#include "core/fs/db_files.h"

#include <string.h>

#include "core/base/assert.h"

const char *db_suffix(enum db_file file)
{
    static const char *const suffixes[DB_FILES] = {"", "-journal", "-wal", "-shm"};
    INVARIANT(file < DB_FILES);
    return suffixes[file];
}

enum db_file db_file_of(struct bytes name)
{
    for (enum db_file file = DB_JOURNAL; file < DB_FILES; file++) {
        const size_t len = strlen(db_suffix(file));
        if (name.len > len && memcmp(name.data + name.len - len, db_suffix(file), len) == 0)
            return file;
    }
    return DB_MAIN;
}

struct bytes db_main_name(struct bytes name)
{
    return (struct bytes){name.data, name.len - strlen(db_suffix(db_file_of(name)))};
}

struct bytes db_name(struct arena *arena, struct bytes database, enum db_file file)
{
    const size_t len = strlen(db_suffix(file));
    uint8_t *name = arena_alloc(arena, database.len + len + 1);
    memcpy(name, database.data, database.len);
    memcpy(name + database.len, db_suffix(file), len + 1);
    return (struct bytes){name, database.len + len};
}
