/* SPDX-License-Identifier: MIT
 *
 * stream.c: a program's messages in, its events out, and flow control. The invariants are in
 * groups.h.
 *
 * One message of cast.h is a batch: the number of its first message, and the program's frames as
 * they came.
 */
#include "core/multicast/groups/private.h"

#define BATCH_HEAD   8u
#define BATCH_BYTES  (32u << 10) /* a batch ends with the message that reaches this size */
#define WINDOW_BYTES (512u << 10)
#define OUTPUT_BYTES (64u << 10)
#define DELAY_NS     (20 * GROUP_MS)
#define STALLED_NS   (1000 * GROUP_MS) /* a program that takes nothing so long slows nobody */
#define PACE_NS      (400 * GROUP_MS)  /* the others exclude a member that acknowledges nothing */

STATIC_ASSERT(BATCH_HEAD + BATCH_BYTES + GROUP_FRAME_HEAD + GROUP_MESSAGE_MAX <= CAST_BYTES_MAX,
              "a batch is one message of cast.h");

/* A delivery of cast.h that not all members have yet. */
struct delivered {
    uint64_t end;     /* of its events in the log */
    size_t own_bytes; /* its part of `in_flight` */
};

static uint64_t log_end(const struct event_log *log)
{
    return log->dropped + log->live.len;
}

static uint64_t backlog(const struct group_member *m)
{
    const struct event_log *log = &m->log;
    INVARIANT(log->dropped <= log->read && log->read <= log->readable); /* PG3 */
    return log->readable - log->read;
}

/* --- from the program --- */

static enum group_frame first_frame(const struct group_member *m)
{
    struct bytes stream = byte_queue_from(&m->input, 0), message;
    return group_frame_next(&stream, GROUP_MESSAGE_MAX, &message);
}

bool group_member_wants_input(const struct group_member *m)
{
    return !m->input_ended &&
           (m->input.len < WINDOW_BYTES || first_frame(m) == GROUP_FRAME_PARTIAL);
}

void group_member_input(struct group_member *m, struct bytes bytes)
{
    if (!m->input_ended)
        byte_queue_add(&m->input, bytes);
}

void group_member_input_end(struct group_member *m)
{
    if (!m->input_ended && m->state == MEMBER_ACTIVE)
        m->progress_ns = member_now(m);
    m->input_ended = true;
}

bool program_send(struct group_member *m)
{
    const struct bytes all = byte_queue_from(&m->input, 0);
    struct bytes rest = all, message;
    uint64_t count = 0;
    if (!m->announced || m->in_flight >= WINDOW_BYTES) /* PG2, PG6 */
        return false;
    while (all.len - rest.len < BATCH_BYTES &&
           group_frame_next(&rest, GROUP_MESSAGE_MAX, &message) == GROUP_FRAME_WHOLE)
        count++;
    if (count == 0) {
        if (first_frame(m) == GROUP_FRAME_TOO_LONG || (m->input_ended && all.len))
            program_end(m, GROUP_MALFORMED, "a message is too long, or truncated");
        return false;
    }
    const struct bytes frames = {all.data, all.len - rest.len};
    uint8_t *batch = byte_queue_reserve(&m->batch, BATCH_HEAD + frames.len);
    struct cursor cursor = cursor_over(batch, BATCH_HEAD + frames.len);
    put_u64(&cursor, m->sent + 1);
    put_bytes(&cursor, frames.data, frames.len);
    if (!cast_say(m->cast, member_now(m), (struct bytes){batch, BATCH_HEAD + frames.len}))
        return false;
    m->sent += count;
    m->in_flight += BATCH_HEAD + frames.len;
    INVARIANT(m->in_flight < WINDOW_BYTES + CAST_BYTES_MAX); /* PG6 */
    byte_queue_drop(&m->input, frames.len);
    return true;
}

bool program_is_flushed(const struct group_member *m)
{
    return m->input_ended && m->input.len == 0 && m->in_flight == 0 && !m->fetch.active;
}

/* --- from the group --- */

static void note_delivery(struct group_member *m, uint64_t place, size_t own_bytes)
{
    const struct delivered delivered = {log_end(&m->log), own_bytes};
    INVARIANT(place == m->place + 1); /* PG3 */
    m->place = place;
    byte_queue_add(&m->unsure, (struct bytes){(const uint8_t *)&delivered, sizeof delivered});
    if (!m->request.safe && !m->ended)
        m->log.readable = delivered.end;
}

void program_view(struct group_member *m, const struct cast_action *action)
{
    struct group_view view = {.number = action->view->number, .count = action->view->count};
    INVARIANT(m->view.number == 0 || view.number == m->view.number + 1); /* PG3 */
    m->view = *action->view;
    m->view_place = action->place;
    m->awaited = m->request.safe;
    for (uint32_t i = 0; i < view.count; i++) {
        view.members[i].id = m->view.members[i].life;
        groups_name(m->groups, m->view.members[i].node, view.members[i].name);
    }
    group_event_put(&m->log.live, &(struct group_event){.kind = GROUP_VIEW}, &view);
    note_delivery(m, action->place, 0);
}

void program_deliver(struct group_member *m, const struct cast_action *action)
{
    struct cursor cursor = cursor_over(action->bytes.data, action->bytes.len);
    struct group_event event = {.kind = GROUP_MESSAGE,
                                .sender = group_position(&m->view, &action->member),
                                .number = get_u64(&cursor)};
    struct bytes frames = {cursor.at, cursor_left(&cursor)};
    INVARIANT(event.sender < m->view.count);
    while (group_frame_next(&frames, GROUP_MESSAGE_MAX, &event.bytes) == GROUP_FRAME_WHOLE) {
        group_event_put(&m->log.live, &event, NULL);
        event.number++;
    }
    note_delivery(m, action->place, action->member.life == m->self.life ? action->bytes.len : 0);
}

void program_sure(struct group_member *m, uint64_t place)
{
    struct delivered delivered;
    INVARIANT(place <= m->place);
    for (; m->sure < place; m->sure++) {
        memcpy(&delivered, byte_queue_from(&m->unsure, 0).data, sizeof delivered);
        byte_queue_drop(&m->unsure, sizeof delivered);
        INVARIANT(m->in_flight >= delivered.own_bytes);
        m->in_flight -= delivered.own_bytes;
        if (m->request.safe && !m->ended) /* PG5 */
            m->log.readable = delivered.end;
    }
    if (m->state == MEMBER_ACTIVE)
        m->progress_ns = member_now(m);
}

/* Unless a program waits for it, one acknowledgement covers a part of the senders' windows. */
static bool may_delay(const struct group_member *m, uint64_t now)
{
    return !m->awaited && m->done >= m->view_place && m->place - m->done < CAST_OWN_MAX / 4 &&
           log_end(&m->log) - m->done_end < WINDOW_BYTES / 4 && now - m->done_ns < DELAY_NS;
}

/* Senders stop when their window is unacknowledged. A view is never held up. */
bool program_acknowledge(struct group_member *m)
{
    uint64_t place = m->place;
    if (place == m->done)
        return false;
    uint64_t now = member_now(m);
    if (m->request.safe && !m->ended && backlog(m) > m->request.buffer_bytes / 2 &&
        now - m->taken_ns < STALLED_NS) {
        place = m->done + (now - m->done_ns >= PACE_NS);
        if (place < m->view_place)
            place = m->view_place;
    }
    if (place == m->done || may_delay(m, now))
        return false;
    m->done = place;
    m->done_end = log_end(&m->log);
    m->done_ns = now;
    cast_done(m->cast, now, place);
    return true;
}

/* --- to the program --- */

void program_announce(struct group_member *m)
{
    if (m->ended)
        return;
    INVARIANT(!m->announced && m->sent == 0 && (m->log.complete || !m->request.history)); /* PG2 */
    m->announced = true;
    group_event_put(&m->output, &(struct group_event){.kind = GROUP_JOINED, .joined = m->joined},
                    NULL);
}

/* Copies some whole frames to the output, and returns their length. */
static size_t copy_events(struct group_member *m, struct bytes events)
{
    struct bytes rest = events, event;
    while (events.len - rest.len < OUTPUT_BYTES && rest.len)
        INVARIANT(group_frame_next(&rest, GROUP_EVENT_MAX, &event) == GROUP_FRAME_WHOLE);
    byte_queue_add(&m->output, (struct bytes){events.data, events.len - rest.len});
    return events.len - rest.len;
}

/* Nothing more is read but END. */
static bool is_cut_off(const struct group_member *m)
{
    return m->released || (m->ended && (!m->announced || m->end == GROUP_TOO_SLOW));
}

static void fill_output(struct group_member *m)
{
    struct event_log *log = &m->log;
    bool reads = m->announced && !is_cut_off(m);
    if (reads && log->history_read < log->history.len) {
        log->history_read += copy_events(m, byte_queue_from(&log->history, log->history_read));
    } else if (reads && backlog(m)) {
        struct bytes live = byte_queue_from(&log->live, log->read - log->dropped);
        log->read += copy_events(m, (struct bytes){live.data, backlog(m)});
    } else if (m->ended && !m->end_queued) {
        const struct group_event end = {
            .kind = GROUP_END, .end = m->end, .bytes = bytes_from(m->reason.text)};
        m->end_queued = true;
        group_event_put(&m->output, &end, NULL);
    }
}

struct bytes group_member_output(struct group_member *m)
{
    if (m->output.len == 0)
        fill_output(m);
    return byte_queue_from(&m->output, 0);
}

void group_member_output_taken(struct group_member *m, size_t len)
{
    byte_queue_drop(&m->output, len);
    if (!m->groups->stopped)
        m->taken_ns = member_now(m);
}

void program_enforce_bounds(struct group_member *m)
{
    struct event_log *log = &m->log;
    if (!m->ended && backlog(m) > m->request.buffer_bytes) {
        struct store_error error;
        err_say(&error, ERR_LIMIT,
                "this member was disconnected, because it fell more than %llu MiB behind",
                (unsigned long long)(m->request.buffer_bytes >> 20));
        program_end(m, GROUP_TOO_SLOW, error.text);
    }
    if (log->history.len + log_end(log) > m->request.keep_bytes)
        log->complete = false;
    if (log->complete || m->fetch.active)
        return;
    if (is_cut_off(m))
        log->read = log->readable = log_end(log);
    if (log->history.data && (is_cut_off(m) || log->history_read == log->history.len)) {
        byte_queue_free(&log->history);
        log->history_read = 0;
    }
    byte_queue_drop(&log->live, log->read - log->dropped);
    log->dropped = log->read;
}

/* --- the end --- */

void program_end(struct group_member *m, enum group_end end, const char *sentence)
{
    group_member_input_end(m);
    byte_queue_free(&m->input);
    m->fetch.active = false;
    if (m->ended)
        return;
    INVARIANT(end != GROUP_LEFT || m->in_flight == 0); /* PG4 */
    m->ended = true;
    m->end = end;
    err_say(&m->reason, OK, "%s", sentence);
}

const char *group_member_ended(const struct group_member *m, enum group_end *end)
{
    *end = m->end;
    return m->ended ? m->reason.text : NULL;
}

bool group_member_finished(const struct group_member *m)
{
    return m->end_queued && m->output.len == 0;
}

void group_member_release(struct group_member *m)
{
    program_end(m, GROUP_DISCONNECTED, "the program has disconnected");
    m->released = true;
}

void program_free(struct group_member *m)
{
    byte_queue_free(&m->input);
    byte_queue_free(&m->batch);
    byte_queue_free(&m->unsure);
    byte_queue_free(&m->log.history);
    byte_queue_free(&m->log.live);
    byte_queue_free(&m->output);
}
