/* SPDX-License-Identifier: MIT
 *
 * heard.h: what nodes say of themselves on a LAN (DNS-SD, RFC 6763), as avahi-browse --parsable
 * prints it, a line for each service:
 *
 *     =;eth0;IPv4;alpha;_pactfs._tcp;local;alpha.local;10.0.0.1;4700;WORDS
 *     WORDS: "at=10.0.0.1:4700" "name=lab" "cell=0a1b..."
 *
 * `cell` is the cell's UUID; `at` the address by which the cell knows the node, whose machine may
 * have several.
 */
#ifndef PACTFS_WHERE_HEARD_H
#define PACTFS_WHERE_HEARD_H

#include <stdbool.h>

#include "core/registry/records.h"

struct where_service {
    uint8_t cell[16];
    char name[RECORD_NAME_MAX];    /* of the cell */
    char address[RECORD_ADDR_MAX]; /* sound: "host:port" */
};

/* False: the line tells no service, or one without these words. */
bool where_service_read(const char *line, struct where_service *out);

#endif
