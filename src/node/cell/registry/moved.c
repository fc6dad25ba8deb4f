/* SPDX-License-Identifier: MIT
 *
 * moved.c: see moved.h.
 */
#include "node/cell/registry/moved.h"

#include <stdio.h>
#include <strings.h>
#include <unistd.h>

#include "core/base/text.h"
#include "io/etcd/proxy.h"
#include "io/tls/peer_certificate.h"
#include "node/cell/machines/certificates.h"
#include "node/cell/machines/hello.h"
#include "node/cell/registry/manager_private.h"

#define SETTLE_TICKS   10u /* until every running node has recorded its address */
#define CERTIFY_TICKS  10u
#define ENDPOINT_BYTES (RECORD_ADDR_MAX + 8)
#define SCHEME         "https://"

struct moved {
    struct cell *cell;
    struct former former;
    char hosts[FORMER_MAX][RECORD_ADDR_MAX]; /* former ones, other than the present one */
    const char *aliases[FORMER_MAX + 1];     /* the same, ended by NULL */
    struct etcd_proxy *proxy;
    struct text loopback_urls;
    bool certified;   /* etcd uses peer.crt, which has to follow renewals of node.crt */
    bool former_host; /* MV3: node.crt lacks the present host */
    uint32_t ticks, recorded_ticks;
};

static const char *endpoint(const char *address, uint16_t port, char out[ENDPOINT_BYTES])
{
    char host[RECORD_ADDR_MAX];
    cell_address_url_host(address, host);
    snprintf(out, ENDPOINT_BYTES, "%s:%u", host, port);
    return out;
}

static bool same_host(const char *address, const char *other)
{
    char a[RECORD_ADDR_MAX], b[RECORD_ADDR_MAX];
    cell_address_host(address, a);
    cell_address_host(other, b);
    return strcmp(a, b) == 0;
}

/* True: node.crt is readable and lacks the host. `wanted` is then its identity with that host. */
static bool lacks_host(const char *tls, const char *listen, struct identity *wanted)
{
    char path[HOME_PATH_MAX + 32], host[RECORD_ADDR_MAX];
    uint8_t a[16], b[16];
    struct store_error unreadable;
    snprintf(path, sizeof path, "%s/node.crt", tls);
    cell_address_host(listen, host);
    if (strcmp(host, "localhost") == 0 || strcmp(host, "127.0.0.1") == 0)
        return false; /* every node's certificate has these */
    if (identity_load(path, wanted, &unreadable) != OK || strcasecmp(wanted->host, host) == 0)
        return false;
    if (uv_inet_pton(AF_INET6, host, a) == 0 && uv_inet_pton(AF_INET6, wanted->host, b) == 0 &&
        memcmp(a, b, sizeof a) == 0)
        return false;
    memcpy(wanted->host, host, sizeof wanted->host);
    return true;
}

struct moved *moved_new(struct cell *cell)
{
    struct moved *moved = zalloc(sizeof *moved);
    moved->cell = cell;
    moved->former_host = lacks_host(cell->tls, cell->file.listen, &(struct identity){.node = 0});
    former_load(cell->home.path, &moved->former);
    for (uint32_t i = 0, count = 0; i < moved->former.count; i++) {
        cell_address_host(moved->former.addresses[i], moved->hosts[i]);
        if (!same_host(moved->former.addresses[i], cell->file.listen))
            moved->aliases[count++] = moved->hosts[i];
    }
    return moved;
}

const struct former *moved_from(const struct cell *cell)
{
    return &cell->registry_manager->moved->former;
}

/* --- MV1 --- */

/* etcd never uses a proxy for a loopback address, but this machine still has that address. */
static void keep_listening(struct moved *moved, const char *former)
{
    const struct cell_file *file = &moved->cell->file;
    char at[ENDPOINT_BYTES];
    struct store_error taken;
    if (same_host(former, "localhost:0"))
        former = "127.0.0.1:0";
    endpoint(former, file->peer_port, at);
    bool loopback = strncmp(at, "127.", 4) == 0 || strncmp(at, "[::1]", 5) == 0;
    if (loopback && !same_host(former, file->listen) &&
        !strstr(text_string(&moved->loopback_urls), at) && transport_can_listen(at, &taken) == OK)
        text_add(&moved->loopback_urls, "," SCHEME "%s", at);
}

void moved_prepare(struct moved *moved, struct etcd_child_options *options)
{
    struct store_error error = {""};
    if (!moved->former.count || !moved->aliases[0])
        return;
    /* Without the authority's key, node.crt still names the first address. */
    moved->certified = certificate_authority(moved->cell) &&
                       peer_certificate_write(moved->cell->tls, moved->aliases, &error) == OK;
    if (!moved->proxy)
        moved->proxy = etcd_proxy_start();
    if (error.text[0] || !moved->proxy)
        journal_error("etcd may not reach members that have moved too: %s",
                      moved->proxy ? error.text : "cannot listen on 127.0.0.1");
    text_clear(&moved->loopback_urls);
    for (uint32_t i = 0; i < moved->former.count; i++)
        keep_listening(moved, moved->former.addresses[i]);
    options->peer_certificate = moved->certified ? PEER_CERTIFICATE : NULL;
    options->proxy = moved->proxy ? etcd_proxy_url(moved->proxy) : NULL;
    options->more_peer_urls = text_string(&moved->loopback_urls);
}

void moved_peer(struct cell *cell, const struct former *former, const char *address,
                uint16_t peer_port)
{
    char from[ENDPOINT_BYTES], to[ENDPOINT_BYTES];
    struct etcd_proxy *proxy = cell->registry_manager->moved->proxy;
    for (uint32_t i = 0; proxy && peer_port && i < former->count; i++)
        if (!same_host(former->addresses[i], address))
            etcd_proxy_route(proxy, endpoint(former->addresses[i], peer_port, from),
                             endpoint(address, peer_port, to));
}

/* --- MV2 --- */

static void forget_if_recorded(struct moved *moved)
{
    if (!moved->former.count || moved->recorded_ticks < SETTLE_TICKS)
        return;
    former_remove(moved->cell->home.path);
    moved->former.count = 0;
}

void moved_listed(struct moved *moved, const struct etcd_members *list)
{
    struct cell *cell = moved->cell;
    bool all = true;
    for (size_t i = 0; i < list->count; i++) {
        uint32_t owner = member_owner(cell->registry_manager, &list->members[i]);
        const struct cell_node *node = cell_node(cell, owner);
        if (!node || strncmp(list->members[i].peer_url, SCHEME, strlen(SCHEME)) != 0)
            continue;
        const char *at = list->members[i].peer_url + strlen(SCHEME);
        const char *said = hello_address(cell, owner);
        all = all && (same_host(at, node->record.address) || !node_alive(cell, owner));
        if (moved->proxy && said && same_host(at, said)) /* it may be another's former address */
            etcd_proxy_route(moved->proxy, at, at);
    }
    if (all)
        forget_if_recorded(moved);
}

/* --- MV3 --- */

bool moved_needs_key(const struct cell *cell)
{
    return !certificate_authority(cell) && cell->registry_manager &&
           cell->registry_manager->moved->former_host;
}

/* The serial stays, so one revocation covers both certificates. */
enum err moved_certify(const char *tls, const char *listen, bool dry_run, struct store_error *error)
{
    char key[HOME_PATH_MAX + 32];
    struct identity wanted;
    snprintf(key, sizeof key, "%s/ca.key", tls);
    if (!lacks_host(tls, listen, &wanted))
        return OK;
    if (access(key, R_OK) != 0)
        return err_say(error, ERR_CERTIFICATE,
                       "this node's certificate names an earlier address, and a new one needs the "
                       "authority's key. Copy tls/ca.key from another node or a backup to %.200s; "
                       "without one, use pactfs salvage.",
                       key);
    return dry_run ? OK : authority_sign_own(tls, "node", &wanted, error);
}

void moved_tick(struct moved *moved)
{
    struct cell *cell = moved->cell;
    struct store_error error = {""};
    const struct cell_node *self = cell_node(cell, cell->file.node);
    bool recorded = self && self->revision && strcmp(self->record.address, cell->file.listen) == 0;
    moved->recorded_ticks = recorded ? moved->recorded_ticks + 1 : 0;
    if (cell->file.registry != CELL_REGISTRY_ETCD)
        forget_if_recorded(moved);
    if (moved->former_host && certificate_authority(cell)) {
        moved->former_host = false; /* etcd reads the file at each handshake */
        if (moved_certify(cell->tls, cell->file.listen, false, &error) != OK)
            journal_error("node.crt lacks this node's address: %s Restart the node to try again.",
                          error.text);
    }
    if (moved->certified && ++moved->ticks % CERTIFY_TICKS == 0 &&
        peer_certificate_write(cell->tls, moved->aliases, &error) != OK)
        journal_error("cannot renew etcd's certificate: %s", error.text);
}
