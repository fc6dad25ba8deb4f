/* SPDX-License-Identifier: MIT
 *
 * rights.h: what a certificate or an invitation lets a machine do. Advice to join again is built
 * from the machine's present rights, so that following it widens none of them by accident.
 */
#ifndef PACTFS_REGISTRY_RIGHTS_H
#define PACTFS_REGISTRY_RIGHTS_H

#include "core/registry/records.h"

struct machine_rights {
    enum node_role role;
    bool restricted; /* ROLE_CLIENT: it reaches only what it is granted */
    int64_t uid;     /* ROLE_CLIENT: it acts as this user only; negative: as any */
};

/* A value, so that it can be made in the arguments of a printf. */
struct invite_command {
    char text[72];
};

/* The `pactfs invite` whose code gives these rights. */
struct invite_command invite_command(struct machine_rights rights);

#endif
