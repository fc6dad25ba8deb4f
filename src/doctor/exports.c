/* SPDX-License-Identifier: MIT
 *
 * exports.c: finds the NFS and SMB exports of this machine that serve a mounted volume with
 * settings under which their clients miss other machines' changes. It touches no mounted volume,
 * because one may hang.
 */
#include <glob.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "core/base/saved.h"
#include "doctor/doctor.h"
#include "doctor/export_files.h"
#include "io/json.h"
#include "io/os/mountinfo.h"
#include "io/whole_file.h"

#define LINKS_MAX 40u

static const struct server {
    const char *name;
    export_parser *parse;
    const char *files;                          /* a pattern */
    const char *program, *option, *long_option; /* with which a process names another file */
} servers[] = {
    {"Linux's NFS server", exports_of_nfsd,
     "{/etc/exports,/etc/exports.d/*.exports,/var/lib/nfs/etab}", NULL, NULL, NULL},
    {"nfs-ganesha", exports_of_ganesha, "/etc/ganesha/ganesha.conf", "ganesha.nfsd", "-f", "-f"},
    {"Samba", exports_of_samba, "/etc/samba/smb.conf", "smbd", "-s", "--configfile"},
};

/* --- paths --- */

static bool is_within(const char *path, const char *dir)
{
    const size_t length = strlen(dir);
    return strncmp(path, dir, length) == 0 && (path[length] == '/' || !path[length]);
}

/* Is the path in a mounted volume; or with `below`, is a volume mounted below it? */
static bool meets_volume(const char *path, bool below)
{
    struct mount_table table;
    struct mount_entry entry;
    bool meets = false;
    if (!mount_table_open(&table, 0))
        return false;
    while (!meets && mount_table_next(&table, &entry))
        meets = mount_type_is_pactfs(entry.type) &&
                (below ? is_within(entry.dir, path) : is_within(path, entry.dir));
    mount_table_close(&table);
    return meets;
}

/* Resolves `path` from the directory `at`, where the root is "". True: it has entered a volume. */
static bool walk(char at[PATH_MAX], const char *path, unsigned *links)
{
    char target[PATH_MAX];
    if (path[0] == '/')
        at[0] = 0;
    for (size_t length; *(path += strspn(path, "/")); path += length) {
        const size_t end = strlen(at);
        length = strcspn(path, "/");
        if (length <= 2 && strspn(path, ".") == length) {
            char *slash = strrchr(at, '/');
            if (length == 2 && slash)
                *slash = 0;
            continue;
        }
        snprintf(at + end, PATH_MAX - end, "/%.*s", (int)length, path);
        if (meets_volume(at, false))
            return true;
        const ssize_t got = readlink(at, target, sizeof target - 1);
        if (got <= 0 || ++*links > LINKS_MAX)
            continue;
        target[got] = at[end] = 0;
        if (walk(at, target, links))
            return true;
    }
    return false;
}

static bool serves_volume(const json_t *export)
{
    char at[PATH_MAX] = "";
    unsigned links = 0;
    return answer_text(export, "path")[0] == '/' &&
           (walk(at, answer_text(export, "path"), &links) ||
            (json_get_true(export, "submounts") && meets_volume(at, true)));
}

/* --- files --- */

/* True: the line is an include directive of Ganesha or Samba, for the files of `pattern`. */
static bool includes(const char *file, const char *line, char pattern[PATH_MAX])
{
    line += strspn(line, " \t");
    const bool folder = strncasecmp(line, "%dir", 4) == 0;
    if (!folder && strncasecmp(line + (*line == '%'), "include", 7) != 0)
        return false;
    line += strcspn(line, " \t=");
    line += strspn(line, " \t=\"");
    int length = (int)strcspn(line, "\"#");
    while (length && strchr(" \t", line[length - 1]))
        length--;
    const char *slash = *line == '/' ? NULL : strrchr(file, '/');
    snprintf(pattern, PATH_MAX, "%.*s%.*s%s", slash ? (int)(slash + 1 - file) : 0, file, length,
             line, folder ? "/*" : "");
    return true;
}

/* Appends the file with all that it includes. `open` has the files that include it. */
static void read_config(const char *file, json_t *open, FILE *out)
{
    char pattern[PATH_MAX];
    struct text plain = {0};
    size_t length;
    char *raw = json_object_get(open, file) || json_object_size(open) > LINKS_MAX
                    ? NULL
                    : whole_file_read(file, &length);
    if (!raw)
        return;
    json_object_set_new_nocheck(open, file, json_true());
    (void)saved_text((struct bytes){(const uint8_t *)raw, length}, &plain);
    free(raw);
    for (char *rest = plain.data, *line; (line = strsep(&rest, "\n"));) {
        glob_t found = {0};
        if (!includes(file, line, pattern))
            fprintf(out, "%s\n", line);
        else if (glob(pattern, 0, NULL, &found) == 0)
            for (size_t i = 0; i < found.gl_pathc; i++)
                read_config(found.gl_pathv[i], open, out);
        globfree(&found);
    }
    json_object_del(open, file);
    text_free(&plain);
}

static json_t *exports_in(const struct server *server, const char *file)
{
    char *text = NULL;
    size_t length;
    FILE *out = allocated(open_memstream(&text, &length));
    json_t *open = json_object();
    read_config(file, open, out);
    json_decref(open);
    fclose(out);
    json_t *exports = server->parse(allocated(text));
    free(text);
    return exports;
}

static bool kernel_grants_leases(void)
{
    FILE *file = fopen("/proc/sys/fs/leases-enable", "re");
    const bool grants = !file || fgetc(file) != '0';
    if (file)
        fclose(file);
    return grants;
}

static void add_fact(struct doctor *doctor, const struct server *server, const json_t *export,
                     const char *setting, const char *file)
{
    const char *path = answer_text(export, "path");
    if (strcmp(setting, SAMBA_NO_DIRECTORY_LEASES) == 0)
        file = report_text(&doctor->arena, "the section [global] of %s", file);
    EACH_ROW (other, doctor->facts.unsafe_exports)
        if (other->server == server->name && strcmp(other->path, path) == 0 &&
            strcmp(other->setting, setting) == 0 && strcmp(other->file, file) == 0)
            return;
    *ADD_ROW(&doctor->arena, doctor->facts.unsafe_exports) = (struct export_facts){
        true, server->name, report_text(&doctor->arena, "%s", path),
        report_text(&doctor->arena, "%s", setting), report_text(&doctor->arena, "%s", file)};
}

static void inspect_file(struct doctor *doctor, const struct server *server, const char *file)
{
    json_t *exports = exports_in(server, file), *export;
    for (size_t i = 0; (export = json_array_get(exports, i)); i++) {
        if (!serves_volume(export))
            continue;
        if (server->parse == exports_of_nfsd && kernel_grants_leases())
            add_fact(doctor, server, export, "fs.leases-enable = 0", "/etc/sysctl.d/pactfs.conf");
        const json_t *needs = json_object_get(export, "needs");
        for (size_t k = 0; k < json_array_size(needs); k++)
            add_fact(doctor, server, export, json_string_value(json_array_get(needs, k)), file);
    }
    json_decref(exports);
}

/* --- processes --- */

/* The value of this option, if `word` is it. Another word follows, which may be empty. */
static const char *value_in(const char *word, const char *option)
{
    if (strncmp(word, option, strlen(option)) != 0)
        return NULL;
    word += strlen(option);
    return word + (*word == '=' || !*word);
}

/* Two NULs follow the contents, whose length it returns. */
static size_t read_proc(const char *process, const char *name, char out[PATH_MAX])
{
    snprintf(out, PATH_MAX, "%s/%s", process, name);
    FILE *file = fopen(out, "re");
    const size_t length = file ? fread(out, 1, PATH_MAX - 2, file) : 0;
    if (file)
        fclose(file);
    out[length] = out[length + 1] = 0;
    return length;
}

/* The name comes first: reading the arguments of a process that hangs can hang. */
static void inspect_process(struct doctor *doctor, const struct server *server, const char *process)
{
    char words[PATH_MAX];
    read_proc(process, "comm", words);
    if (strncmp(words, server->program, strlen(server->program)) != 0)
        return;
    const size_t length = read_proc(process, "cmdline", words);
    for (const char *word = words; word < words + length; word += strlen(word) + 1) {
        const char *value = value_in(word, word[1] == '-' ? server->long_option : server->option);
        if (value && value[0] == '/')
            inspect_file(doctor, server, value);
    }
}

static void inspect_each(struct doctor *doctor, const struct server *server, const char *pattern,
                         void (*inspect)(struct doctor *, const struct server *, const char *))
{
    glob_t found = {0};
    if (glob(pattern, GLOB_BRACE, NULL, &found) == 0)
        for (size_t i = 0; i < found.gl_pathc; i++)
            inspect(doctor, server, found.gl_pathv[i]);
    globfree(&found);
}

void doctor_inspect_exports(struct doctor *doctor)
{
    bool shared = false; /* no other machine changes a local volume */
    EACH_ROW (home, doctor->facts.homes)
        shared = shared || home->role.is != HOME_OF_LOCAL_VOLUME;
    for (size_t i = 0; shared && i < sizeof servers / sizeof *servers; i++) {
        inspect_each(doctor, &servers[i], servers[i].files, inspect_file);
        if (servers[i].program)
            inspect_each(doctor, &servers[i], "/proc/[0-9]*", inspect_process);
    }
}
