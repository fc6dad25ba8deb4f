/* SPDX-License-Identifier: MIT
 *
 * readdress.c: the machine of a node has another address than when it joined. Done while the node
 * is off; when it runs again, it tells the others by its record (maintenance.c), and etcd
 * (members.c, moved.h).
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/tls/identity.h"
#include "node/cell/machines/address.h"
#include "node/cell/machines/former.h"
#include "node/cell/machines/renewal.h"
#include "node/cell/setup_private.h"

/* The addresses of this node's own member of the registry begin with it. */
static void change_urls(struct cell_file *file, const char *before, const char *after)
{
    size_t len = strlen(before);
    for (uint32_t i = 0; i < file->url_count; i++) {
        char *host = strstr(file->urls[i], "://"), rest[CELL_URL_MAX];
        if (!host || strncmp(host + 3, before, len) != 0 || host[3 + len] != ':')
            continue;
        snprintf(rest, sizeof rest, "%s", host + 3 + len);
        snprintf(file->urls[i], CELL_URL_MAX, "https://%.250s%.40s", after, rest);
    }
}

/* etcd looks for the address in the certificate of whom it connects to. Nodes that have a member of
 * the registry have the authority's key as well. */
static enum err sign_again(const char *tls, const struct cell_file *file, struct store_error *error)
{
    char path[HOME_PATH_MAX + 32];
    struct identity identity;
    snprintf(path, sizeof path, "%s/ca.key", tls);
    if (access(path, R_OK) != 0)
        return OK;
    snprintf(path, sizeof path, "%s/node.crt", tls);
    enum err err = identity_load(path, &identity, error);
    cell_address_host(file->listen, identity.host);
    identity.serial = 0; /* another one */
    identity.not_after = renewal_end(&identity);
    return err == OK ? authority_sign_own(tls, "node", &identity, error) : err;
}

static enum err change(const struct home *home, struct cell_file *file, const char *listen,
                       struct store_error *error)
{
    char tls[HOME_PATH_MAX + 8], before[RECORD_ADDR_MAX], after[RECORD_ADDR_MAX];
    int held = -1;
    if (file->role != ROLE_NODE)
        return err_say(error, ERR_USAGE,
                       "this machine is a client, and does not listen: leave --listen out.");
    enum err err = setup_address(listen, after, error);
    if (err != OK || strcmp(after, file->listen) == 0)
        return err;
    err = address_take(after, &held, error);
    if (held >= 0)
        close(held);
    if (err == OK)
        err = former_add(home->path, file->listen, error);
    if (err != OK)
        return err;
    snprintf(tls, sizeof tls, "%s/tls", home->path);
    struct cell_place self = {.number = file->node};
    memcpy(self.name, file->self, sizeof self.name);
    memcpy(self.address, after, sizeof self.address);
    cell_address_url_host(file->listen, before);
    memcpy(file->listen, after, sizeof file->listen);
    cell_address_url_host(file->listen, after);
    if (file->registry == CELL_REGISTRY_ETCD)
        change_urls(file, before, after);
    err = cell_file_place(file, &self);
    if (err == OK)
        err = sign_again(tls, file, error);
    return err == OK ? cell_file_save(home->path, file, error) : err;
}

enum err setup_readdress(const char *path, const char *listen, struct store_error *error)
{
    struct home_open_options options = {.path = path, .cell = true};
    struct home home;
    struct cell_file *file = zalloc(sizeof *file);
    enum err err = home_open(&options, &home, error);
    if (err == OK) {
        err = cell_file_load(home.path, file, error);
        if (err == OK)
            err = change(&home, file, listen, error);
        home_close(&home);
    }
    free(file);
    return err;
}
