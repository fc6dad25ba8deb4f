/* SPDX-License-Identifier: MIT
 *
 * group.c: process groups for programs; see pactfs/group.h.
 */
#include "pactfs/group.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "core/base/assert.h"
#include "node/client/group_link.h"

#define FLAGS (PACTFS_GROUP_NO_HISTORY | PACTFS_GROUP_SAFE | PACTFS_GROUP_FORCE)

STATIC_ASSERT(PACTFS_GROUP_MESSAGE_MAX == GROUP_MESSAGE_MAX, "the header states the limit");
STATIC_ASSERT(PACTFS_GROUP_MEMBERS_MAX == GROUP_MAX, "the header states the limit");

struct pactfs_group {
    struct group_link link;
    struct pactfs_group_member members[GROUP_MAX]; /* of link.view */
    pthread_mutex_t sending;
    struct byte_queue frame; /* under `sending` */
};

static bool is_size(uint64_t bytes)
{
    return bytes >= GROUP_BYTES_MIN && bytes <= GROUP_BYTES_MAX;
}

/* NULL, or what is wrong. */
static const char *make_request(const char *name, const struct pactfs_group_options *options,
                                struct group_request *out)
{
    static const enum cast_order orders[] = {[PACTFS_ORDER_ANY] = CAST_ORDERS,
                                             [PACTFS_ORDER_FIFO] = CAST_FIFO,
                                             [PACTFS_ORDER_CAUSAL] = CAST_CAUSAL,
                                             [PACTFS_ORDER_SEQUENCER] = CAST_SEQUENCER,
                                             [PACTFS_ORDER_AGREED] = CAST_AGREED};
    if (!name || !record_name_sound(name))
        return "a group's name has 1 to 63 letters, digits, '-', '_' and '.', and begins with "
               "neither '-' nor '.'";
    if ((unsigned)options->order > PACTFS_ORDER_AGREED || (options->flags & ~FLAGS))
        return "the order or a flag is unknown";
    *out = (struct group_request){
        .order = orders[options->order],
        .history = !(options->flags & PACTFS_GROUP_NO_HISTORY),
        .safe = (options->flags & PACTFS_GROUP_SAFE) != 0,
        .force = (options->flags & PACTFS_GROUP_FORCE) != 0,
        .keep_bytes = options->keep_bytes ? options->keep_bytes : GROUP_KEEP_DEFAULT,
        .buffer_bytes = options->buffer_bytes ? options->buffer_bytes : GROUP_BUFFER_DEFAULT};
    snprintf(out->name, sizeof out->name, "%s", name);
    if (!is_size(out->keep_bytes) || !is_size(out->buffer_bytes))
        return "keep_bytes and buffer_bytes are 1 MiB to 1 GiB, or 0";
    return NULL;
}

int pactfs_group_join(const char *home, const char *name,
                      const struct pactfs_group_options *options, struct pactfs_group **out,
                      char *why)
{
    static const struct pactfs_group_options defaults;
    struct group_request request;
    const char *wrong = make_request(name, options ? options : &defaults, &request);
    if (wrong) {
        if (why)
            snprintf(why, PACTFS_TEXT_MAX, "%s", wrong);
        return -EINVAL;
    }
    struct pactfs_group *group = zalloc(sizeof *group);
    pthread_mutex_init(&group->sending, NULL);
    int number = group_link_open(&group->link, home, &request);
    if (number == 0) {
        *out = group;
        return 0;
    }
    if (why)
        snprintf(why, PACTFS_TEXT_MAX, "%s", group->link.error.text);
    pactfs_group_close(group);
    return -number;
}

uint64_t pactfs_group_self(const struct pactfs_group *group)
{
    return group->link.joined.self;
}

int pactfs_group_send(struct pactfs_group *group, const void *data, size_t size)
{
    int result = 0;
    if (size > GROUP_MESSAGE_MAX)
        return -EMSGSIZE;
    pthread_mutex_lock(&group->sending);
    group_frame_put(&group->frame, (struct bytes){data, size});
    while (group->frame.len) {
        struct bytes rest = byte_queue_from(&group->frame, 0);
        ssize_t sent = send(group->link.fd, rest.data, rest.len, MSG_NOSIGNAL);
        if (sent < 0 && errno == EINTR)
            continue;
        result = sent < 0 ? -EPIPE : 0;
        byte_queue_drop(&group->frame, sent < 0 ? rest.len : (size_t)sent);
    }
    pthread_mutex_unlock(&group->sending);
    return result;
}

int pactfs_group_receive(struct pactfs_group *group, struct pactfs_group_event *event,
                         int timeout_ms)
{
    struct group_link *link = &group->link;
    struct group_event next;
    bool any = group_link_wait(link, &next, timeout_ms);
    if (link->ended && link->end != GROUP_LEFT)
        return -group_end_errno(link->end);
    if (!any)
        return link->ended ? -ENOTCONN : 0;
    *event = (struct pactfs_group_event){.kind = PACTFS_GROUP_LEFT,
                                         .history = link->view.number < link->joined.first_view,
                                         .restarted = link->joined.restarted,
                                         .view = link->view.number,
                                         .members = group->members,
                                         .member_count = link->view.count};
    if (next.kind == GROUP_VIEW) {
        event->kind = PACTFS_GROUP_VIEW;
        for (uint32_t i = 0; i < link->view.count; i++)
            group->members[i] =
                (struct pactfs_group_member){link->view.members[i].id, link->view.members[i].name};
    } else if (next.kind == GROUP_MESSAGE) {
        event->kind = PACTFS_GROUP_MESSAGE;
        event->sender = &group->members[next.sender];
        event->number = next.number;
        event->data = next.bytes.data;
        event->size = next.bytes.len;
    }
    return 1;
}

int pactfs_group_fd(const struct pactfs_group *group)
{
    return group->link.fd;
}

const char *pactfs_group_error(const struct pactfs_group *group)
{
    return group->link.error.text;
}

void pactfs_group_leave(struct pactfs_group *group)
{
    pthread_mutex_lock(&group->sending);
    group_link_leave(&group->link);
    pthread_mutex_unlock(&group->sending);
}

void pactfs_group_close(struct pactfs_group *group)
{
    if (!group)
        return;
    group_link_close(&group->link);
    byte_queue_free(&group->frame);
    pthread_mutex_destroy(&group->sending);
    free(group);
}
