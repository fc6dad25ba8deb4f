/* SPDX-License-Identifier: MIT
 *
 * announce.c: see announce.h.
 */
#include "node/cell/machines/announce.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/base/text.h"
#include "core/discovery/srv.h"
#include "core/discovery/where.h"
#include "io/dns/dns.h"
#include "node/discovery/helper.h"

#define AGAIN_TICKS  60u   /* after a failure */
#define RENEW_TICKS  3600u /* the records, as somebody may have changed them */
#define SERVICE_MOST 63u   /* bytes of a service's name */

struct announce {
    struct cell *cell;
    uint32_t ways;
    uint64_t ticks, lan_due, dns_due;
    struct helper lan, dns;
    struct text written, writing; /* the records that DNS has; that it is given now */
    bool said;                    /* that DNS could not be changed */
};

/* --- on the network --- */

static void begin_lan(struct announce *announce)
{
    const struct cell_file *file = &announce->cell->file;
    char name[SERVICE_MOST + 1], at[RECORD_ADDR_MAX + 8], cell[RECORD_NAME_MAX + 8], uuid[48];
    memcpy(uuid, "cell=", 5);
    record_uuid_print(file->uuid, uuid + 5);
    snprintf(name, sizeof name, "%.28s of %.28s", file->self, file->name);
    snprintf(at, sizeof at, "at=%s", file->listen);
    snprintf(cell, sizeof cell, "name=%s", file->name);
    const char *const words[] = {"avahi-publish-service",
                                 "--",
                                 name,
                                 SRV_SERVICE,
                                 strrchr(file->listen, ':') + 1,
                                 at,
                                 cell,
                                 uuid,
                                 NULL};
    announce->lan_due = announce->ticks + AGAIN_TICKS;
    helper_start(&announce->lan, words, "");
}

static void tick_lan(struct announce *announce)
{
    char line[200];
    if (announce->lan.pid && helper_ended(&announce->lan, line, sizeof line) < 0)
        return;
    if (announce->ticks >= announce->lan_due && (announce->ways & WHERE_BIT(WHERE_LAN)) &&
        dns_address_sound(announce->cell->file.listen))
        begin_lan(announce);
}

/* --- in DNS --- */

static void print_records(const struct cell *cell, struct text *out)
{
    struct srv_node nodes[CELL_NODES_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < cell->catalog->node_count; i++)
        if (!cell->catalog->nodes[i].record.leaving)
            nodes[count++] = (struct srv_node){cell->catalog->nodes[i].record.number,
                                               cell->catalog->nodes[i].record.address};
    text_clear(out);
    srv_print(cell->file.name, nodes, count, SRV_UPDATE, out);
}

static void end_dns(struct announce *announce, int code, const char *line)
{
    if (code == 0) {
        text_clear(&announce->written);
        text_add(&announce->written, "%s", text_string(&announce->writing));
        announce->dns_due = announce->ticks + RENEW_TICKS;
        journal("the nodes of %s are registered in DNS", announce->cell->file.name);
    } else {
        if (!announce->said)
            journal_error("cannot register the nodes of %s in DNS: %s", announce->cell->file.name,
                          code == HELPER_MISSING
                              ? "nsupdate is not installed (package bind9-dnsutils)"
                              : line);
        announce->dns_due = announce->ticks + AGAIN_TICKS;
    }
    announce->said = code != 0;
}

static void tick_dns(struct announce *announce)
{
    struct cell *cell = announce->cell;
    char key[HOME_PATH_MAX + 16], line[200];
    if (announce->dns.pid) {
        int code = helper_ended(&announce->dns, line, sizeof line);
        if (code >= 0)
            end_dns(announce, code, line);
        return;
    }
    snprintf(key, sizeof key, "%s/dns.key", cell->home.path);
    if (!leads_cell(cell) || access(key, R_OK) != 0 || !srv_domain(cell->file.name))
        return;
    print_records(cell, &announce->writing);
    bool news = strcmp(text_string(&announce->writing), text_string(&announce->written)) != 0;
    if (announce->ticks < announce->dns_due && !(news && !announce->said))
        return;
    const char *const words[] = {"nsupdate", "-t", "10", "-k", key, NULL};
    helper_start(&announce->dns, words, text_string(&announce->writing));
}

/* --- --- */

struct announce *announce_new(struct cell *cell)
{
    struct announce *announce = zalloc(sizeof *announce);
    announce->cell = cell;
    announce->ways = where_ways(getenv("PACTFS_WAYS"));
    return announce;
}

void announce_tick(struct announce *announce)
{
    announce->ticks++;
    tick_lan(announce);
    tick_dns(announce);
}

void announce_end(struct announce *announce)
{
    if (!announce)
        return;
    helper_stop(&announce->lan);
    helper_stop(&announce->dns);
}
