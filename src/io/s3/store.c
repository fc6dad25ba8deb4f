/* SPDX-License-Identifier: MIT
 *
 * store.c: see store.h. The parts are limited to characters that need no escaping in a URL or a
 * header, so they mean the same to libcurl's signature and to the server's.
 */
#include "io/s3/store.h"

#include <ctype.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "core/base/assert.h"
#include "core/base/hex.h"
#include "core/base/saved.h"
#include "core/contract/cold.h"
#include "io/json.h"

#define ALNUM  "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define BLANKS " \t"

static const struct member {
    const char *name;
    size_t offset;
    bool secret;
} members[] = {{"endpoint", offsetof(struct s3_store, endpoint), false},
               {"bucket", offsetof(struct s3_store, bucket), false},
               {"prefix", offsetof(struct s3_store, prefix), false},
               {"region", offsetof(struct s3_store, region), false},
               {"key_id", offsetof(struct s3_store, key_id), true},
               {"secret", offsetof(struct s3_store, secret), true}};

#define MEMBERS (sizeof members / sizeof *members)

static bool is_made_of(const char *text, const char *letters)
{
    return text[0] && !text[strspn(text, letters)];
}

static void trim(char *text, const char *letters)
{
    size_t from = strspn(text, letters), len = strlen(text + from);
    while (len && strchr(letters, text[from + len - 1]))
        len--;
    memmove(text, text + from, len);
    text[len] = '\0';
}

static bool endpoint_sound(const char *url)
{
    const char *host = strncmp(url, "https://", 8) == 0  ? url + 8
                       : strncmp(url, "http://", 7) == 0 ? url + 7
                                                         : "";
    size_t len = host[0] == '[' ? 1 + strspn(host + 1, "0123456789abcdef:.") : 0;
    if (len && host[len] != ']')
        return false;
    const char *port = host + (len ? len + 1 : strspn(host, ALNUM ".-_"));
    if (port == host || !*port)
        return port != host;
    unsigned long number = is_made_of(port + 1, "0123456789") ? strtoul(port + 1, NULL, 10) : 0;
    return *port == ':' && number > 0 && number <= UINT16_MAX;
}

/* libcurl and servers would resolve the segments "." and "..", and join "//". */
static bool path_sound(const char *path)
{
    return is_made_of(path, ALNUM "-_./") && path[0] != '.' && !strstr(path, "/.") &&
           !strstr(path, "//");
}

static bool key_sound(const char *key)
{
    for (const char *at = key; *at; at++)
        if (*at <= ' ' || *at > '~')
            return false;
    return key[0] != '\0';
}

static enum err check(const struct s3_store *s, struct store_error *error)
{
    if (!endpoint_sound(s->endpoint))
        return err_say(error, ERR_USAGE,
                       "The endpoint must be https://HOST[:PORT] or http://HOST[:PORT], without a "
                       "bucket, a path or a password.");
    if (!path_sound(s->bucket) || strchr(s->bucket, '/'))
        return err_say(
            error, ERR_USAGE,
            "The bucket must be a name of letters, digits, '-', '_' and '.'. A folder in "
            "it is given with --prefix.");
    if (s->prefix[0] && !path_sound(s->prefix))
        return err_say(error, ERR_USAGE,
                       "The prefix must consist of letters, digits, '-', '_', '.' and single '/', "
                       "and none of its parts may begin with '.'.");
    if (!is_made_of(s->region, ALNUM "-_") || strlen(s->region) >= 64)
        return err_say(error, ERR_USAGE, "The region must be a name such as eu-central-1.");
    if (!key_sound(s->key_id) || strpbrk(s->key_id, "/,") || !key_sound(s->secret))
        return err_say(error, ERR_USAGE,
                       "The access key ID and the secret key must be printable ASCII without "
                       "blanks, and the ID has no '/' or ','. Were they swapped?");
    return OK;
}

enum err s3_store_take(const json_t *object, struct s3_store *store, struct store_error *error)
{
    for (const struct member *m = members; m < members + MEMBERS; m++) {
        const char *text = json_get_string(object, m->name);
        if (text && strlen(text) >= S3_TEXT_MAX)
            return err_say(error, ERR_USAGE, "The %s is longer than %u bytes.", m->name,
                           S3_TEXT_MAX - 1);
        if (text)
            snprintf((char *)store + m->offset, S3_TEXT_MAX, "%s", text);
    }
    trim(store->endpoint, "/");
    trim(store->prefix, "/");
    for (char *at = store->endpoint; *at; at++)
        *at = (char)tolower((unsigned char)*at);
    if (!store->region[0])
        snprintf(store->region, sizeof store->region, "us-east-1");
    return check(store, error);
}

json_t *s3_store_json(const struct s3_store *store, bool with_keys)
{
    json_t *object = json_object();
    for (const struct member *m = members; m < members + MEMBERS; m++)
        if (with_keys || !m->secret)
            json_object_set_new(object, m->name, json_string((const char *)store + m->offset));
    return object;
}

/* --- the file of keys --- */

/* The line is never quoted: it may be the secret alone. */
static enum err take_line(char *line, unsigned number, struct s3_store *store,
                          struct store_error *error)
{
    trim(line, BLANKS);
    if (!line[0] || strchr("#;[", line[0]))
        return OK;
    char *name = strncmp(line, "export ", 7) == 0 ? line + 7 : line, *value = strchr(name, '=');
    if (!value)
        return err_say(error, ERR_USAGE, "Line %u is not of the form NAME = VALUE.", number);
    *value++ = '\0';
    trim(name, BLANKS);
    trim(value, BLANKS "\"'");
    if (strcasecmp(name, "aws_session_token") == 0)
        return err_say(error, ERR_USAGE,
                       "Line %u has a session token, so these keys expire. Use long-term keys.",
                       number);
    char *into = strcasecmp(name, "aws_access_key_id") == 0       ? store->key_id
                 : strcasecmp(name, "aws_secret_access_key") == 0 ? store->secret
                                                                  : NULL;
    if (into && into[0])
        return err_say(error, ERR_USAGE, "Line %u has a second key. Keep only one profile.",
                       number);
    if (into && (strlen(value) >= S3_TEXT_MAX || !key_sound(value)))
        return err_say(error, ERR_USAGE,
                       "The key in line %u must be 1 to %u printable ASCII characters without "
                       "blanks.",
                       number, S3_TEXT_MAX - 1);
    if (into)
        snprintf(into, S3_TEXT_MAX, "%s", value);
    return OK;
}

enum err s3_keys_parse(struct bytes text, struct s3_store *store, struct store_error *error)
{
    struct text plain = {0};
    enum err err = OK;
    store->key_id[0] = store->secret[0] = '\0';
    saved_text(text, &plain);
    char *rest = plain.data;
    for (unsigned number = 1; rest && err == OK; number++)
        err = take_line(strsep(&rest, "\n"), number, store, error);
    text_free(&plain);
    if (err == OK && (!store->key_id[0] || !store->secret[0]))
        return err_say(error, ERR_USAGE, "It has no line '%s = ...'.",
                       store->key_id[0] ? "aws_secret_access_key" : "aws_access_key_id");
    INVARIANT(err != OK || (key_sound(store->key_id) && key_sound(store->secret)));
    return err;
}

void s3_store_set_folder(struct s3_store *store, const uint8_t cell[16], const char *name)
{
    char uuid[33];
    hex_print(cell, 16, uuid);
    snprintf(store->folder, sizeof store->folder, "%s%s%s-%.*s/", store->prefix,
             store->prefix[0] ? "/" : "", uuid, (int)COLD_STORE_MAX, name);
    INVARIANT(store->folder[strlen(store->folder) - 1] == '/'); /* cut short, it may be another's */
}
