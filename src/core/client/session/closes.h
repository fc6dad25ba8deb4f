/* SPDX-License-Identifier: MIT
 *
 * closes.h: tells the primary when a program has finished writing a file, for the change feed. A
 * close changes nothing in the volume, so it is no request, and nothing waits for it.
 *
 * Invariants
 *   CN1  A notice is sent again until the primary has noted it. If notices are dropped, or an
 *        earlier process may have had some, a notice for inode 0 says so.
 *   CN2  It leaves before any later request, so the feed has it in its place. The exception is the
 *        QUIET_NS after the primary has said that nobody watches, whose notices share one message.
 *   CN3  A noted one is kept until the changes before it are made. If those go to the primary of a
 *        new view, so does the notice.
 */
#ifndef PACTFS_CLIENT_SESSION_CLOSES_H
#define PACTFS_CLIENT_SESSION_CLOSES_H

#include "core/client/session/remote.h"
#include "core/wire/events.h"

/* Zero is empty. */
struct closes {
    struct close_notice *notices; /* in order */
    uint32_t count, room;
    uint32_t sent, noted;  /* the first so many of them */
    uint64_t forgotten;    /* all notices before them */
    struct stamp answered; /* the latest that a reply of the primary had */
    uint64_t sent_ns, quiet_until_ns;
    struct env_timer timer;
    uint64_t timer_ns; /* when it fires; 0: it does not run */
};

/* A file that was open for writing has been closed, and all of its writes have been answered.
 * Inode 0: the mount's last process may not have reported its closes. */
void remote_closed(struct remote *remote, uint64_t ino);

/* --- for the other files of the client --- */

/* Was a file closed after the change with this number had been answered? */
bool closes_follow(const struct remote *remote, uint64_t sequence);
void closes_before_request(struct remote *remote); /* CN2 */
void closes_noted(struct remote *remote, const struct message *message);
void closes_new_view(struct remote *remote); /* CN3 */
/* Sends what is left, once, before the session ends. */
void closes_flush(struct remote *remote);
void closes_free(struct remote *remote);

#endif
