/* SPDX-License-Identifier: MIT
 *
 * external.c: see external.h.
 */
#include "node/cell/registry/external.h"

#include <errno.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "io/json.h"
#include "io/whole_file.h"
#include "node/cell/setup_private.h"

#define FILES 3u

/* As etcdctl's user has them, and as io/etcd wants them. */
static const char *const given[FILES] = {"ca.crt", "client.crt", "client.key"};
static const char *const kept[FILES] = {"ca.crt", "node.crt", "node.key"};

static void forget(char *text)
{
    if (text)
        OPENSSL_cleanse(text, strlen(text));
    free(text);
}

static enum err keep(const char *home, unsigned which, const char *text, struct store_error *error)
{
    char path[HOME_PATH_MAX + 64];
    snprintf(path, sizeof path, "%s/registry", home);
    mkdir(path, 0700);
    snprintf(path, sizeof path, "%s/registry/tls", home);
    mkdir(path, 0700); /* what fails here is told by the write */
    snprintf(path, sizeof path, "%s/registry/tls/%s", home, kept[which]);
    return whole_file_write(path, bytes_from(text), 0600, error);
}

enum err external_copy(const char *home, const char *from, struct store_error *error)
{
    char path[HOME_PATH_MAX + 64];
    enum err err = OK;
    for (unsigned i = 0; i < FILES && err == OK; i++) {
        snprintf(path, sizeof path, "%s/%s", from, given[i]);
        char *text = whole_file_read(path, NULL);
        int number = errno;
        err = text ? keep(home, i, text, error)
                   : err_say(error, err_from_errno(number),
                             "%.300s/%s cannot be read: %s. --etcd-tls names a directory with "
                             "ca.crt, client.crt and client.key for etcd.",
                             from, given[i], strerror(number));
        forget(text);
    }
    return err;
}

bool external_is_copy(const char *home, const char *from)
{
    char path[HOME_PATH_MAX + 64];
    bool same = true;
    for (unsigned i = 0; i < FILES && same; i++) {
        snprintf(path, sizeof path, "%s/%s", from, given[i]);
        char *original = whole_file_read(path, NULL);
        snprintf(path, sizeof path, "%s/registry/tls/%s", home, kept[i]);
        char *copy = whole_file_read(path, NULL);
        same = original && copy && strcmp(original, copy) == 0;
        forget(original);
        forget(copy);
    }
    return same;
}

json_t *external_json(const char *home)
{
    char path[HOME_PATH_MAX + 64];
    json_t *json = json_object();
    for (unsigned i = 0; i < FILES; i++) {
        snprintf(path, sizeof path, "%s/registry/tls/%s", home, kept[i]);
        char *text = whole_file_read(path, NULL);
        if (text)
            json_object_set_new(json, kept[i], json_string(text));
        forget(text);
    }
    if (json_object_size(json) == FILES)
        return json;
    json_decref(json);
    return json_null();
}

enum err external_keep(const char *home, const json_t *json, struct store_error *error)
{
    enum err err = OK;
    if (!json || json_is_null(json))
        return OK;
    for (unsigned i = 0; i < FILES && err == OK; i++) {
        const char *text = json_get_string(json, kept[i]);
        err = text ? keep(home, i, text, error)
                   : err_say(error, ERR_DECODE, "the node's answer lacks etcd's %s.", kept[i]);
    }
    return err;
}
