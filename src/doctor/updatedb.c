/* SPDX-License-Identifier: MIT
 *
 * updatedb.c: finds the mounts that updatedb(8) would walk. It skips only the network file systems
 * that its configuration lists, so every client would read the whole volume each night.
 */
#include <stdlib.h>
#include <string.h>

#include "doctor/doctor.h"
#include "io/os/mountinfo.h"
#include "io/whole_file.h"

#define CONFIGURATION "/etc/updatedb.conf"

typedef bool matcher(const char *word, size_t length, const char *subject);

static bool is_type(const char *word, size_t length, const char *type)
{
    return length == strlen(type) && strncasecmp(word, type, length) == 0;
}

static bool is_above(const char *word, size_t length, const char *dir)
{
    return strncmp(word, dir, length) == 0 && (dir[length] == '/' || !dir[length]);
}

/* Does the line KEY = "WORD ..." have a word that matches? */
static bool lists(const char *text, const char *key, matcher *matches, const char *subject)
{
    for (const char *at = text; *(at += strspn(at, " \t\n")); at += strcspn(at, "\n")) {
        if (strncmp(at, key, strlen(key)) != 0)
            continue;
        at += strlen(key);
        at += strspn(at, " \t=\"");
        for (size_t length = 0; (length = strcspn(at, " \t\"\n")); at += strspn(at, " \t")) {
            if (matches(at, length, subject))
                return true;
            at += length;
        }
    }
    return false;
}

void doctor_inspect_updatedb(struct doctor *doctor)
{
    char *text = doctor->facts.cell ? whole_file_read(CONFIGURATION, NULL) : NULL;
    struct mount_table table;
    if (!text)
        return;
    (void)mount_table_open(&table, 0);
    for (struct mount_entry entry; mount_table_next(&table, &entry);)
        if (mount_type_is_pactfs(entry.type) && !lists(text, "PRUNEFS", is_type, entry.type) &&
            !lists(text, "PRUNEPATHS", is_above, entry.dir))
            *ADD_ROW(&doctor->arena, doctor->facts.indexed_mounts) =
                (struct indexed_facts){true, report_text(&doctor->arena, "%s", entry.dir),
                                       report_text(&doctor->arena, "%s", entry.type)};
    mount_table_close(&table);
    free(text);
}
