/* SPDX-License-Identifier: MIT
 *
 * store.c: see store.h. The parts are limited to characters that need no escaping in a URL or a
 * header, so they mean the same to libcurl's signature and to the server's.
 */
#include "io/s3/store.h"

#include <ctype.h>
#include <fcntl.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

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
               {"secret", offsetof(struct s3_store, secret), true},
               {"keys_file", offsetof(struct s3_store, keys_file), false}};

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

bool s3_endpoint_sound(const char *url)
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

bool s3_region_sound(const char *region)
{
    return is_made_of(region, ALNUM "-_") && strlen(region) < S3_REGION_MAX;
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

static enum err check_keys(const char *key_id, const char *secret, struct store_error *error)
{
    if (key_sound(key_id) && !strpbrk(key_id, "/,") && key_sound(secret))
        return OK;
    return err_say(error, ERR_USAGE,
                   "The access key ID and the secret key must be printable ASCII without "
                   "blanks, and the ID has no '/' or ','. Were they swapped?");
}

static enum err check(const struct s3_store *s, struct store_error *error)
{
    if (!s3_endpoint_sound(s->endpoint))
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
    if (!s3_region_sound(s->region))
        return err_say(error, ERR_USAGE, "The region must be a name such as eu-central-1.");
    if (s->keys_file[0] && s->keys_file[0] != '/')
        return err_say(error, ERR_USAGE, "The file of keys must have an absolute path.");
    return s->keys_file[0] ? OK : check_keys(s->key_id, s->secret, error);
}

enum err s3_store_take(const json_t *object, struct s3_store *store, struct store_error *error)
{
    if (json_get_string(object, "key_id"))
        store->keys_file[0] = '\0';
    for (const struct member *m = members; m < members + MEMBERS; m++) {
        const char *text = json_get_string(object, m->name);
        if (text && strlen(text) >= S3_TEXT_MAX)
            return err_say(error, ERR_USAGE, "The %s is longer than %u bytes.", m->name,
                           S3_TEXT_MAX - 1);
        if (text)
            snprintf((char *)store + m->offset, S3_TEXT_MAX, "%s", text);
    }
    if (store->keys_file[0])
        store->key_id[0] = store->secret[0] = '\0';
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

void s3_store_set_folder(struct s3_store *store, const uint8_t cell[16], const char *name)
{
    char uuid[33];
    hex_print(cell, 16, uuid);
    snprintf(store->folder, sizeof store->folder, "%s%s%s-%.*s%s/", store->prefix,
             store->prefix[0] ? "/" : "", uuid, (int)COLD_STORE_MAX, name,
             store->encrypted ? ".encrypted" : "");
    INVARIANT(store->folder[strlen(store->folder) - 1] == '/'); /* cut short, it may be another's */
}

/* --- in the registry --- */

char *s3_store_encode(const struct s3_store *store)
{
    char key[S3_KEY_TEXT];
    json_t *json = s3_store_json(store, true);
    if (store->encrypted)
        json_object_set_new(json, "encryption_key",
                            json_string(hex_print(store->encryption_key, S3_KEY_BYTES, key)));
    char *text = allocated(json_dumps(json, JSON_COMPACT));
    json_decref(json);
    return text;
}

/* Releases 0.4 to 0.6 have wrapped some definitions in another. */
bool s3_store_decode(struct bytes value, struct s3_store *out)
{
    json_t *json = json_loadb((const char *)value.data, value.len, 0, NULL);
    const json_t *inner = json_object_get(json, "definition"), *definition = inner ? inner : json;
    const char *key = json_get_string(definition, "encryption_key");
    *out = (struct s3_store){.encrypted = json_object_get(definition, "encryption_key") != NULL};
    bool sound = s3_store_take(definition, out, NULL) == OK &&
                 (!out->encrypted || (key && s3_key_parse(bytes_from(key), out->encryption_key)));
    json_decref(json);
    return sound;
}

/* --- the file of keys --- */

/* The line is never quoted: it may be the secret alone. */
static enum err take_line(char *line, unsigned number, struct s3_keys *keys,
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
    char *into = strcasecmp(name, "aws_access_key_id") == 0       ? keys->key_id
                 : strcasecmp(name, "aws_secret_access_key") == 0 ? keys->secret
                 : strcasecmp(name, "aws_session_token") == 0     ? keys->token
                                                                  : NULL;
    size_t size = into == keys->token ? S3_TOKEN_MAX : S3_TEXT_MAX;
    if (into && into[0])
        return err_say(error, ERR_USAGE, "Line %u has a second key. Keep only one profile.",
                       number);
    if (into && (strlen(value) >= size || !key_sound(value)))
        return err_say(error, ERR_USAGE,
                       "The key in line %u must be 1 to %zu printable ASCII characters without "
                       "blanks.",
                       number, size - 1);
    if (into)
        memcpy(into, value, strlen(value) + 1);
    return OK;
}

enum err s3_keys_parse(struct bytes text, struct s3_keys *keys, struct store_error *error)
{
    struct text plain = {0};
    enum err err = OK;
    keys->key_id[0] = keys->secret[0] = keys->token[0] = '\0';
    saved_text(text, &plain);
    char *rest = plain.data;
    for (unsigned number = 1; rest && err == OK; number++)
        err = take_line(strsep(&rest, "\n"), number, keys, error);
    text_free(&plain);
    if (err == OK && (!keys->key_id[0] || !keys->secret[0]))
        return err_say(error, ERR_USAGE, "It has no line '%s = ...'.",
                       keys->key_id[0] ? "aws_secret_access_key" : "aws_access_key_id");
    return err == OK ? check_keys(keys->key_id, keys->secret, error) : err;
}

static enum err read_keys(int fd, struct s3_keys *keys, struct store_error *error)
{
    uint8_t text[S3_KEYS_FILE_MAX];
    struct stat status;
    if (fstat(fd, &status) != 0 || !S_ISREG(status.st_mode))
        return err_say(error, ERR_USAGE, "It is not a regular file.");
    ssize_t len = read(fd, text, sizeof text);
    if (len < 0 || (size_t)len == sizeof text)
        return err_say(error, ERR_IO, "%s", strerror(len < 0 ? errno : EFBIG));
    return s3_keys_parse((struct bytes){text, (size_t)len}, keys, error);
}

enum err s3_keys_read(const char *path, struct s3_keys *keys, struct store_error *error)
{
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC); /* a FIFO would block */
    if (fd < 0)
        return err_say(error, ERR_IO, "%s", strerror(errno));
    enum err err = read_keys(fd, keys, error);
    close(fd);
    return err;
}
