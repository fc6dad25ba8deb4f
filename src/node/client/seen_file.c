/* SPDX-License-Identifier: MIT
 *
 * seen_file.c: see seen_file.h. Several processes may use the volume: what one writes has what the
 * others wrote. Who may not write in the home goes without.
 */
#include "node/client/seen_file.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/base/hex.h"
#include "core/client/routing/seen.h"
#include "io/nofollow.h"
#include "io/whole_file.h"
#include "node/client/connection.h"

#define PAUSE_NS UINT64_C(1000000000)

#define PATH_ROOM (HOME_PATH_MAX + 48)

static void path_of(const struct connection *connection, char out[PATH_ROOM])
{
    char uuid[2 * sizeof connection->uuid + 1];
    snprintf(out, PATH_ROOM, "%s/seen/%s", connection->home,
             hex_print(connection->uuid, sizeof connection->uuid, uuid));
}

struct bytes seen_file_read(struct connection *connection)
{
    char path[PATH_ROOM];
    size_t len = 0;
    path_of(connection, path);
    char *text = whole_file_read(path, &len);
    struct bytes bytes = {text ? arena_copy(&connection->arena, text, len) : NULL, text ? len : 0};
    free(text);
    return bytes;
}

/* Not synced: the mount would stand still for the disk, and what a power cut takes from the file
 * costs no more than what was seen in the last seconds before. */
static void put_in_place(const char *path, struct bytes bytes)
{
    char draft[PATH_ROOM + 16];
    snprintf(draft, sizeof draft, "%s.%ld", path, (long)getpid());
    FILE *file = create_named(draft);
    bool good = file && fwrite(bytes.data, 1, bytes.len, file) == bytes.len;
    if (!file || fclose(file) != 0 || !good || rename(draft, path) != 0)
        unlink(draft);
}

static void write_down(struct connection *connection, struct bytes mine)
{
    char folder[HOME_PATH_MAX + 8], path[PATH_ROOM];
    struct seen *all = zalloc(sizeof *all);
    size_t len = 0;
    snprintf(folder, sizeof folder, "%s/seen", connection->home);
    path_of(connection, path);
    seen_init(all);
    seen_add(all, mine);
    char *theirs = whole_file_read(path, &len);
    if (theirs)
        seen_add(all, (struct bytes){(const uint8_t *)theirs, len});
    mkdir(folder, 0700);
    put_in_place(path, seen_bytes(all));
    free(theirs);
    free(all);
}

void seen_file_write(struct connection *connection, uint64_t now)
{
    struct bytes seen =
        connection->stack.remote ? remote_seen(connection->stack.remote) : (struct bytes){0};
    uint64_t sum = checksum64(seen.data, seen.len, 0);
    if (!seen.len || sum == connection->seen_sum || now < connection->seen_ns)
        return;
    connection->seen_sum = sum;
    connection->seen_ns = now == UINT64_MAX ? 0 : now + PAUSE_NS;
    write_down(connection, seen);
}
