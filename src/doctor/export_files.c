/* SPDX-License-Identifier: MIT
 *
 * export_files.c: see export_files.h. The formats are those of exports(5), ganesha-config(8)
 * and smb.conf(5).
 */
#include "doctor/export_files.h"

#include <ctype.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#define BLANKS " \t\n\v\f\r"

/* Returns its array `needs`. A path need not be UTF-8. */
static json_t *add_export(json_t *exports, const char *path, bool submounts)
{
    json_t *needs = json_array();
    json_array_append_new(exports, json_pack("{s:o, s:b, s:o}", "path", json_string_nocheck(path),
                                             "submounts", submounts, "needs", needs));
    return needs;
}

static void need(json_t *needs, const char *line)
{
    json_array_append_new(needs, json_string(line));
}

static char *trimmed(char *text, const char *around)
{
    text += strspn(text, around);
    for (size_t length = strlen(text); length && strchr(around, text[length - 1]);)
        text[--length] = 0;
    return text;
}

/* In lower case, and without blanks. */
static char *folded(char *name)
{
    char *to = name;
    for (const char *from = name; *from; from++)
        if (!strchr(BLANKS, *from))
            *to++ = (char)tolower((unsigned char)*from);
    *to = 0;
    return name;
}

/* The next line with its continuations, or NULL. A comment has none, and is an empty line. */
static char *next_line(char **rest)
{
    char *line = strsep(rest, "\n");
    if (!line)
        return NULL;
    line = trimmed(line, BLANKS);
    if (*line == '#' || *line == ';')
        *line = 0;
    for (char *end = strchr(line, 0); *rest && end > line && end[-1] == '\\';) {
        const char *more = trimmed(strsep(rest, "\n"), BLANKS);
        end = strchr(memmove(end - 1, more, strlen(more) + 1), 0);
    }
    return line;
}

/* --- Linux's NFS server --- */

/* Decodes the line's first word in place, and returns the rest. */
static char *cut_path(char *line)
{
    char *from = line, *to = line;
    for (bool quoted = false; *from && (quoted || !strchr(BLANKS, *from)); from++) {
        if (*from == '"') {
            quoted = !quoted;
        } else if (*from == '\\' && strspn(from + 1, "01234567") >= 3) {
            *to++ = (char)((from[1] - '0') << 6 | (from[2] - '0') << 3 | (from[3] - '0'));
            from += 3;
        } else {
            *to++ = *from;
        }
    }
    from += *from != 0;
    *to = 0;
    return from;
}

json_t *exports_of_nfsd(char *text)
{
    json_t *exports = json_array();
    for (char *line; (line = next_line(&text));) {
        char *options = cut_path(line);
        bool submounts = false;
        options[strcspn(options, "#")] = 0;
        while (options)
            submounts |= strcmp(strsep(&options, BLANKS "(,)-"), "crossmnt") == 0;
        if (line[0] == '/')
            add_export(exports, line, submounts);
    }
    return exports;
}

/* --- sections of the other two: objects from folded names to values --- */

static void assign(json_t *section, char *statement)
{
    char *name = strsep(&statement, "=");
    if (statement && section)
        json_object_set_new_nocheck(section, folded(name),
                                    json_string_nocheck(trimmed(statement, BLANKS "\"'")));
}

static const char *value_of(const json_t *section, const json_t *defaults, const char *name)
{
    const json_t *value = json_object_get(section, name);
    return json_string_value(value ? value : json_object_get(defaults, name));
}

static json_t *section_of(json_t *sections, const char *name)
{
    if (!json_object_get(sections, name))
        json_object_set_new_nocheck(sections, name, json_object());
    return json_object_get(sections, name);
}

/* --- nfs-ganesha --- */

/* Cuts at the next brace or semicolon, and returns it; 0: the end. Comments become blanks. */
static char cut_statement(char **rest)
{
    char quote = 0;
    for (char *at = *rest; *at; at++) {
        const char letter = *at;
        if (quote) {
            if (letter == quote)
                quote = 0;
        } else if (letter == '"' || letter == '\'') {
            quote = letter;
        } else if (letter == '#' || letter == '%') {
            memset(at, ' ', strcspn(at, "\n"));
        } else if (strchr("{};", letter)) {
            *at = 0;
            *rest = at + 1;
            return letter;
        }
    }
    return 0;
}

static json_t *open_block(json_t *shares, json_t *others, const char *name)
{
    if (strcmp(name, "export") != 0)
        return section_of(others, strcmp(name, "cacheinode") == 0 ? "mdcache" : name);
    json_t *share = json_object();
    json_array_append_new(shares, share);
    return share;
}

static bool is_zero(const char *value)
{
    char *end;
    return value && *value && strtol(value, &end, 0) == 0 && !*end;
}

json_t *exports_of_ganesha(char *text)
{
    json_t *exports = json_array(), *shares = json_array(), *others = json_object(), *block = NULL;
    size_t depth = 0;
    for (char *statement = text, end; (end = cut_statement(&text)); statement = text) {
        if (end == '{' && depth++ == 0)
            block = open_block(shares, others, folded(statement));
        else if (end == ';' && depth == 1)
            assign(block, statement);
        else if (end == '}' && depth > 0)
            depth--;
    }
    for (size_t i = 0; (block = json_array_get(shares, i)); i++) {
        const char *path = value_of(block, NULL, "path");
        if (!path)
            continue;
        json_t *needs = add_export(exports, path, true);
        if (!is_zero(
                value_of(block, section_of(others, "export_defaults"), "attr_expiration_time")))
            need(needs, "Attr_Expiration_Time = 0;");
        if (!is_zero(value_of(section_of(others, "mdcache"), NULL, "dir_chunk")))
            need(needs, "MDCACHE { Dir_Chunk = 0; }");
    }
    json_decref(shares);
    json_decref(others);
    return exports;
}

/* --- Samba --- */

static bool is_off(const char *value)
{
    return value && (strcasecmp(value, "no") == 0 || strcasecmp(value, "false") == 0 ||
                     strcasecmp(value, "off") == 0 || strcmp(value, "0") == 0);
}

/* A share's own settings have no say in this. */
static bool grants_directory_leases(const json_t *global)
{
    return !is_off(value_of(global, NULL, "smb3directoryleases")) &&
           !is_off(value_of(global, NULL, "smb2leases")) &&
           !is_off(value_of(global, NULL, "oplocks"));
}

static void add_share(json_t *exports, const json_t *share, const json_t *global)
{
    const char *path = value_of(share, NULL, "path"), *fake = value_of(share, NULL, "fakeoplocks");
    if (!path)
        path = value_of(share, NULL, "directory");
    if (!path || is_off(value_of(share, NULL, "available")))
        return;
    json_t *needs = add_export(exports, path, true);
    if (!is_off(value_of(share, NULL, "oplocks")))
        need(needs, "oplocks = no");
    if (grants_directory_leases(global))
        need(needs, SAMBA_NO_DIRECTORY_LEASES);
    if (fake && !is_off(fake))
        need(needs, "fake oplocks = no");
    if (is_off(value_of(share, NULL, "locking")))
        need(needs, "locking = yes");
    if (is_off(value_of(share, NULL, "posixlocking")))
        need(needs, "posix locking = yes");
}

json_t *exports_of_samba(char *text)
{
    json_t *exports = json_array(), *sections = json_object();
    json_t *global = section_of(sections, "global"), *section = global;
    const char *name;
    for (char *line; (line = next_line(&text));) {
        char *value = strchr(line, '=');
        if (line[0] == '[') {
            name = folded(strsep(&line, "]") + 1);
            section = strcmp(name, "globals") == 0 ? global : section_of(sections, name);
            continue;
        }
        assign(section, line);
        if (value && strcmp(line, "copy") == 0)
            json_object_update(section, json_object_get(sections, folded(value + 1)));
    }
    json_object_foreach(sections, name, section)
    {
        if (section == global)
            continue;
        json_object_update_missing(section, global);
        add_share(exports, section, global);
    }
    json_decref(sections);
    return exports;
}
