/* SPDX-License-Identifier: MIT
 *
 * tree.c: a node's answer to "tree" or "names". Root mounts on the paths, so no accepted row may
 * lead out of the tree. Mutated JSON rarely parses, so each input is also read as lines of the form
 * PATH UUID NAME MOUNT.
 */
#include "admin/tree.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "fuzz.h"

#define UUID "0123456789abcdef0123456789abcdef"
#define LONG "a123456789b123456789c123456789d123456789e123456789f123456789abc"

/* Not by volume_path_sound, which the decoder uses. */
static void check_path(const char *path)
{
    INVARIANT(memchr(path, '\0', VOLUME_PATH_MAX) && !strpbrk(path, "+= \n\\"));
    for (const char *part = path; part; part = strchr(part, '/') ? strchr(part, '/') + 1 : NULL)
        INVARIANT(part[0] && !strchr("./-@", part[0]));
}

static void check_outer(const struct tree_rows *rows, size_t place)
{
    const struct tree_row *nearest = NULL;
    for (size_t i = 0; i < rows->count; i++)
        if (volume_path_below(rows->at[place].path, rows->at[i].path)) {
            INVARIANT(i < place);
            nearest = &rows->at[i];
        }
    INVARIANT(tree_outer(rows, rows->at[place].path) == nearest);
}

static void check(json_t *answer)
{
    const struct tree_rows rows = tree_decode(answer);
    for (size_t i = 0; i < rows.count; i++) {
        const struct tree_row *row = &rows.at[i];
        uint8_t uuid[16];
        check_path(row->path);
        INVARIANT(record_name_sound(row->volume.name));
        INVARIANT(row->volume.uuid[0] ? record_uuid(row->volume.uuid, uuid)
                                      : strcmp(row->volume.name, row->path) == 0);
        INVARIANT(i == 0 || strcmp(rows.at[i - 1].path, row->path) < 0);
        check_outer(&rows, i);
    }
    free(rows.at);
}

/* A line with one word after the path is a row of "names". */
static json_t *answer_of_lines(char *text)
{
    json_t *paths = json_object();
    for (char *line; (line = strsep(&text, "\n"));) {
        const char *path = strsep(&line, " ");
        json_auto_t *words = json_array();
        for (const char *word; (word = strsep(&line, " "));)
            json_array_append_new(words, json_string_nocheck(word));
        json_object_set_nocheck(paths, path,
                                json_array_size(words) == 1 ? json_array_get(words, 0) : words);
    }
    return json_pack("{s:o}", "paths", paths);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = allocated(strndup(size ? (const char *)data : "", size));
    json_auto_t *parsed = json_loads(text, JSON_DECODE_ANY, NULL);
    json_auto_t *built = answer_of_lines(text);
    check(parsed);
    check(built);
    free(text);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    static const char *const seeds[] = {
        "{\"ok\":true,\"current\":false,\"paths\":{\"home/ann\":[\"" UUID "\",\"ann\",\"auto\"],"
        "\"home\":[\"" UUID "\",\"home\",\"boot\"]}}",
        "{\"ok\":true,\"volumes\":{\"work\":\"auto\",\"data\":\"boot\"}}",
        "{\"paths\":{\"a\":[1,null,{}],\"b\":[],\"c\":7,\"d\":[\"" UUID "\"]},\"current\":0}",
        "a/b/c " UUID " c auto\na " UUID " a boot\na-b " UUID " d auto\na/b " UUID " b auto",
        "work auto\nhome/ann@example.org " UUID " home.ann auto",
        LONG "/" LONG " " UUID " " LONG " auto"};
    if (number >= sizeof seeds / sizeof *seeds)
        return 0;
    return (size_t)snprintf((char *)out, FUZZ_INPUT_MAX, "%s", seeds[number]);
}
