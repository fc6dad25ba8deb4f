/* SPDX-License-Identifier: MIT
 *
 * gate.h: who may send what to a node. Pure: a peer's certificate and its message in, a verdict
 * out.
 *
 * The gate stands in front of everything else; what it lets through is still checked by whoever
 * takes it.
 *
 * Law
 *   A1  A stranger (no certificate) may call `enrol` and, with a ring's token or ticket,
 *       `ring-call` and `ring-admit`; with a code or a standby's secret, `volume-admit` and
 *       `standby-contact`; and nothing else.
 *   A2  Who is no node may send what an agent sends, and calls; never what passes between replica
 *       managers. A client whose kernel is trusted with its users may ask for a copy of a volume,
 *       too; whether there is one to be had is the contract's to say.
 *   A3  What a client that is bound to a user asks for is done as that user, whatever the client
 *       says, with all groups that the cell has for the user, and with permissions checked here:
 *       its kernel is not trusted to have done so, nor with times and set-id bits
 *       (core/wire/binding.h). That includes the directories above an inode
 *       (core/replica/clients/paths.c). Only a node says to whom a client is bound.
 *   A4  Nobody but a node makes a root directory or reclaims an inode. A client chooses inode
 *       numbers only among those that were lent to its session, which the replica checks.
 *   A5  What changes the cell is called by administrators and nodes only.
 *   A6  Nobody but a node says of a message that it is another's.
 *   A7  A guest, whom nobody knows, only reads, and as nobody: what everybody may read, and finds
 *       by its name (core/fs/reach.c). Its messages are marked as a guest's
 *       (core/replica/clients/guests.c). Which volumes are open to guests, the node knows
 *       (inbox.c).
 *   A8  A restricted client sends only the kinds that gate.c lists for it, and only to a volume on
 *       which it has a grant. Unless that is unlimited, its messages carry their scopes, which
 *       the replica enforces (core/replica/clients/confinement.h). Only a node sends scopes.
 *       Whatever its grant, it confers no privilege (core/fs/perm.h).
 *
 * A message that is sent again, or played back by somebody, has no effect a second time: sessions,
 * slots and serial numbers make requests idempotent (core/client/session/remote.h), and TLS keeps
 * third parties from sending anything of one connection in another.
 */
#ifndef PACTFS_NODE_CELL_GATE_H
#define PACTFS_NODE_CELL_GATE_H

#include "core/wire/message.h"

#define GATE_GROUPS_MAX 64u        /* of a user, as the cell knows them */
#define GATE_NOBODY     UINT32_MAX /* the user and the group of guests: no file can be theirs */

enum gate_role {
    GATE_STRANGER,
    GATE_GUEST,
    GATE_RESTRICTED,
    GATE_CLIENT,
    GATE_ADMINISTRATOR,
    GATE_NODE
};

struct gate_user {
    uint32_t uid, gid;
    uint32_t group_count, groups[GATE_GROUPS_MAX]; /* supplementary */
};

struct gate_peer {
    enum gate_role role;
    int64_t uid;                  /* clients: the user that it is bound to, or -1: any */
    const struct gate_user *user; /* of that uid; NULL: not known, then its group is its uid */
    struct bytes scopes;          /* RESTRICTED: its grants on the message's volume */
    bool may_cache;               /* if it is bound: every node accepts what it writes back */
};

/* As core/wire/binding.h has a user. It points into `user`, which may be NULL as above. */
struct fs_cred gate_user_cred(uint32_t uid, const struct gate_user *user);

enum gate_verdict {
    GATE_PASS,
    GATE_KIND, /* not for this peer to send */
    GATE_USER, /* what only a trusted kernel may ask for */
    GATE_COUNT
};

/* A message, decoded. A bound client's own idea of the time, and of who it is, is taken out of it;
 * what comes instead may point into peer->user and peer->scopes. */
enum gate_verdict gate_message(const struct gate_peer *peer, struct message *message);

/* Who may call a request by its name: the least role for it, in the order of enum gate_role. */
bool gate_call(enum gate_role caller, enum gate_role least);

#endif
