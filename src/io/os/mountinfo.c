/* SPDX-License-Identifier: MIT
 *
 * mountinfo.c: see mountinfo.h. A line is
 *
 *   ID PARENT MAJOR:MINOR ROOT DIR OPTIONS [TAG...] - TYPE SOURCE FS-OPTIONS
 */
#include "io/os/mountinfo.h"

#include <stdlib.h>
#include <string.h>

/* The kernel writes blanks, tabs, newlines and backslashes as \ooo. */
static const char *unescape(char *text)
{
    char *out = text;
    for (const char *in = text; *in; out++) {
        if (in[0] == '\\' && strspn(in + 1, "01234567") >= 3) {
            *out = (char)((in[1] - '0') * 64 + (in[2] - '0') * 8 + (in[3] - '0'));
            in += 4;
        } else {
            *out = *in++;
        }
    }
    *out = '\0';
    return text;
}

static bool split(char *text, char **fields, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!(fields[i] = strsep(&text, " \n")))
            return false;
    return true;
}

bool mount_entry_parse(char *line, struct mount_entry *entry)
{
    char *mount[6], *fs[3], *colon, *dash = strstr(line, " - ");
    if (!dash)
        return false;
    *dash = '\0';
    const bool shared = strstr(line, " shared:") != NULL;
    if (!split(line, mount, 6) || !split(dash + strlen(" - "), fs, 3))
        return false;
    uint32_t major = (uint32_t)strtoul(mount[2], &colon, 10);
    if (*colon != ':')
        return false;
    *entry = (struct mount_entry){.id = strtoul(mount[0], NULL, 10),
                                  .parent = strtoul(mount[1], NULL, 10),
                                  .major = major,
                                  .minor = (uint32_t)strtoul(colon + 1, NULL, 10),
                                  .root = unescape(mount[3]),
                                  .dir = unescape(mount[4]),
                                  .options = mount[5],
                                  .type = fs[0],
                                  .source = unescape(fs[1]),
                                  .fs_options = fs[2],
                                  .shared = shared};
    return true;
}

const char *mount_option(const char *options, const char *name)
{
    size_t len = strlen(name);
    for (const char *at = options; at; at = strchr(at, ',')) {
        at += *at == ',';
        if (strncmp(at, name, len) == 0 && (!at[len] || at[len] == ',' || at[len] == '='))
            return at + len + (at[len] == '=');
    }
    return NULL;
}

bool mount_table_open(struct mount_table *table, uint32_t pid)
{
    char path[40];
    snprintf(path, sizeof path, "/proc/%u/mountinfo", pid);
    *table = (struct mount_table){.file = fopen(pid ? path : "/proc/self/mountinfo", "re")};
    return table->file != NULL;
}

bool mount_table_next(struct mount_table *table, struct mount_entry *entry)
{
    while (table->file && getline(&table->line, &table->room, table->file) >= 0)
        if (mount_entry_parse(table->line, entry))
            return true;
    return false; /* NOLINT(clang-analyzer-unix.Malloc): mount_table_close frees the line */
}

void mount_table_close(struct mount_table *table)
{
    if (table->file)
        fclose(table->file);
    free(table->line);
    *table = (struct mount_table){0};
}

bool mount_type_is_pactfs(const char *type)
{
    return strcmp(type, "fuse.pactfs") == 0 || strcmp(type, "fuseblk.pactfs") == 0;
}
