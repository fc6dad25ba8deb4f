/* SPDX-License-Identifier: MIT
 *
 * group_link.h: a program's connection to a process group, through the node on its machine
 * (node/cell/groups.h). Frames are sent by writing to `fd`.
 */
#ifndef PACTFS_NODE_CLIENT_GROUP_LINK_H
#define PACTFS_NODE_CLIENT_GROUP_LINK_H

#include "core/multicast/groups/groups.h"

struct group_link {
    int fd; /* blocking */
    struct byte_queue input;
    size_t decoded; /* bytes at its front */
    struct group_joined joined;
    struct group_view view; /* as of the last event */
    bool ended;             /* END has been returned: */
    enum group_end end;
    struct store_error error;
};

/* Joins, and waits until the events can be read. Returns 0, or an errno with link->error.
 * ECONNREFUSED: no node runs in that home. group_link_close follows in either case. */
int group_link_open(struct group_link *link, const char *home, const struct group_request *request);
void group_link_close(struct group_link *link);

/* The next event that has been read, valid until the link reads again. False: there is none. */
bool group_link_next(struct group_link *link, struct group_event *event);
/* Reads once, without waiting. Call it only when there is no next event. A broken connection
 * becomes an END. */
void group_link_read(struct group_link *link);
/* Both, waiting at most `timeout_ms`; negative: without limit. */
bool group_link_wait(struct group_link *link, struct group_event *event, int timeout_ms);

/* Sends nothing more. The events continue until END. */
void group_link_leave(struct group_link *link);
int group_end_errno(enum group_end end); /* 0 for LEFT */

#endif
