/* SPDX-License-Identifier: MIT
 *
 * history.c: state transfer to a member that joins late (PG2 of groups.h).
 *
 * The joiner takes part in the group from its first view on, so nobody waits for the transfer. It
 * fetches the events before that view from one donor, a chunk at a time. By view synchrony every
 * donor has the same events, but with `fifo` and `causal` in another order. So a change of the
 * donor restarts the transfer, and the program reads nothing before its end.
 */
#include "core/multicast/groups/private.h"

#define CHUNK_BYTES (128u << 10)
#define ANSWER_NS   (1000 * GROUP_MS)
#define TRIES       3u /* of one request, before the next donor is asked */

/* --- the donor --- */

/* The length of the history before a view; 0: this member has not installed it. */
static uint64_t length_before(const struct event_log *log, uint64_t number)
{
    struct bytes rest = byte_queue_from(&log->live, 0), frame;
    struct group_view view = {0};
    struct group_event event;
    for (size_t left = rest.len;
         group_frame_next(&rest, GROUP_EVENT_MAX, &frame) == GROUP_FRAME_WHOLE; left = rest.len)
        if (frame.data[0] == GROUP_VIEW && group_event_decode(frame, &event, &view) &&
            view.number == number)
            return log->history.len + log->live.len - left;
    return 0;
}

static struct group_packet chunk_of(const struct event_log *log, const struct group_packet *fetch)
{
    INVARIANT(log->complete && log->dropped == 0); /* PG2 */
    uint64_t total = fetch->total ? fetch->total : length_before(log, fetch->view);
    if (fetch->offset >= total || total > log->history.len + log->live.len)
        return (struct group_packet){.kind = PACKET_NO_HISTORY};
    struct bytes bytes = fetch->offset < log->history.len
                             ? byte_queue_from(&log->history, fetch->offset)
                             : byte_queue_from(&log->live, fetch->offset - log->history.len);
    if (bytes.len > total - fetch->offset)
        bytes.len = total - fetch->offset;
    if (bytes.len > CHUNK_BYTES)
        bytes.len = CHUNK_BYTES;
    return (struct group_packet){
        .kind = PACKET_HISTORY, .offset = fetch->offset, .total = total, .bytes = bytes};
}

void catch_up_serve(struct groups *groups, struct group_member *donor,
                    const struct group_packet *packet)
{
    struct group_packet answer = {.kind = PACKET_NO_HISTORY};
    if (donor && donor->state != MEMBER_OUT &&
        (donor->view.number < packet->view || donor->fetch.active))
        answer.kind = PACKET_NOT_YET;
    else if (donor && donor->log.complete)
        answer = chunk_of(&donor->log, packet);
    if (donor && donor->state == MEMBER_OUT && answer.kind == PACKET_HISTORY)
        donor->progress_ns = member_now(donor);
    groups_answer(groups, packet, answer);
}

/* --- the joiner --- */

static void ask(struct group_member *m)
{
    struct history_fetch *fetch = &m->fetch;
    INVARIANT(fetch->active && !m->announced); /* PG2 */
    INVARIANT(fetch->donors.members[fetch->donor].life != m->self.life);
    fetch->tries++;
    fetch->due_ns = member_now(m) + ANSWER_NS;
    groups_send(m->groups, &(struct group_packet){.kind = PACKET_FETCH,
                                                  .from = m->self,
                                                  .to = fetch->donors.members[fetch->donor],
                                                  .view = fetch->donors.number,
                                                  .offset = m->log.history.len,
                                                  .total = fetch->total});
}

/* False: there is none, and the program is told so. */
static bool next_donor(struct group_member *m)
{
    struct history_fetch *fetch = &m->fetch;
    byte_queue_free(&m->log.history);
    fetch->total = fetch->due_ns = fetch->tries = 0;
    for (uint32_t i = 0; i < fetch->donors.count; i++) {
        fetch->donor = (fetch->donor + 1) % fetch->donors.count;
        if (!(fetch->exhausted >> fetch->donor & 1) &&
            fetch->donors.members[fetch->donor].life != m->self.life)
            return true;
    }
    program_end(m, GROUP_NO_HISTORY, "no member has the group's whole history any more");
    return false;
}

void catch_up_begin(struct group_member *m)
{
    INVARIANT(m->state == MEMBER_ACTIVE && m->log.history.len == 0);
    m->log.complete = m->view.number == 1;
    if (m->log.complete || !m->request.history || m->ended) {
        program_announce(m);
        return;
    }
    m->fetch = (struct history_fetch){.active = true,
                                      .donors = m->view,
                                      .donor = m->view.count - 1,
                                      .progress_ns = member_now(m)};
    if (next_donor(m))
        ask(m);
}

void catch_up_tick(struct group_member *m)
{
    struct history_fetch *fetch = &m->fetch;
    if (!fetch->active || member_now(m) < fetch->due_ns)
        return;
    if (links_is_busy_with(m, &fetch->donors.members[fetch->donor]))
        fetch->tries = 0; /* PG7 */
    if (links_timed_out(m, fetch->progress_ns))
        program_end(m, GROUP_NO_HISTORY, "no member has sent the group's history in time");
    else if (fetch->tries < TRIES || next_donor(m))
        ask(m);
}

/* Views from 1 to the one before `first_view`, with their messages. */
static bool is_whole(struct bytes history, uint64_t first_view)
{
    struct group_view view = {0};
    struct group_event event;
    struct bytes frame;
    uint64_t number = 0;
    while (group_frame_next(&history, GROUP_EVENT_MAX, &frame) == GROUP_FRAME_WHOLE)
        if (!group_event_decode(frame, &event, &view) ||
            (event.kind != GROUP_MESSAGE && (event.kind != GROUP_VIEW || event.number != ++number)))
            return false;
    return history.len == 0 && number + 1 == first_view;
}

/* False: this donor is of no use. */
static bool take_chunk(struct group_member *m, const struct group_packet *packet)
{
    struct history_fetch *fetch = &m->fetch;
    struct byte_queue *history = &m->log.history;
    if (packet->offset != history->len)
        return true; /* a duplicate */
    if (packet->bytes.len == 0 || packet->total > 2 * GROUP_BYTES_MAX)
        return false;
    byte_queue_add(history, packet->bytes);
    fetch->total = packet->total;
    fetch->tries = 0;
    fetch->progress_ns = m->progress_ns = member_now(m);
    if (history->len < fetch->total) {
        ask(m);
        return true;
    }
    if (!is_whole(byte_queue_from(history, 0), fetch->donors.number))
        return false;
    INVARIANT(m->log.dropped == 0); /* PG2: the live events follow without a gap */
    fetch->active = false;
    m->log.complete = true;
    program_announce(m);
    return true;
}

void catch_up_receive(struct group_member *m, const struct group_packet *packet)
{
    struct history_fetch *fetch = &m->fetch;
    if (!fetch->active || packet->from.life != fetch->donors.members[fetch->donor].life)
        return;
    if (packet->kind == PACKET_NOT_YET) {
        next_donor(m); /* the next tick asks it */
    } else if (packet->kind == PACKET_NO_HISTORY || !take_chunk(m, packet)) {
        fetch->exhausted |= UINT32_C(1) << fetch->donor;
        if (next_donor(m))
            ask(m);
    }
}
