/* SPDX-License-Identifier: MIT
 *
 * position.c: see position.h.
 */
#include "core/client/session/position.h"

#include "core/base/assert.h"
#include "core/base/mutants_timeline.h"
#include "core/client/remote_private.h"
#include "core/membership/away.h"

#define NOTE_BYTES (16u + ANCESTRY_BYTES)

enum loss { LOSS_NONE, LOSS_LAPSE, LOSS_FORK };

static bool applies(const struct remote *remote)
{
    return !remote->options.lazy && !remote->options.only_session;
}

static struct timeline_position own_at(const struct position *p, uint64_t offset)
{
    return (struct timeline_position){&p->ancestry, offset};
}

static uint64_t own_timeline(const struct position *p)
{
    return p->ancestry.count ? p->ancestry.timelines[0].id : 0;
}

/* A later timeline may never be committed, so it is left out. */
static void move_to(struct position *p, struct timeline_position to)
{
    uint32_t later = 0;
    while (later < to.ancestry->count && to.ancestry->timelines[later].fork >= to.offset)
        later++;
    const uint32_t count = to.ancestry->count - later;
    memmove(p->ancestry.timelines, to.ancestry->timelines + later, count * sizeof(struct timeline));
    p->ancestry.count = count;
    p->offset = to.offset;
    p->stable = p->stable < to.offset ? p->stable : to.offset;
    p->unsaved = true;
}

static void note_stable(struct remote *remote, uint64_t stable)
{
    struct position *p = &remote->position;
    if (!remote->options.synced || stable <= p->stable || stable > p->offset)
        return;
    p->stable = stable;
    p->unsaved = true;
}

static bool is_lost(enum timeline_relation relation)
{
    return relation == TIMELINE_FORKED || relation == TIMELINE_DESCENDANT;
}

struct message_seen position_to_tell(const struct remote *remote)
{
    const struct position *p = &remote->position;
    if (!p->ancestry.count || MUTANT(fork_unheeded))
        return (struct message_seen){0};
    return (struct message_seen){.timeline = own_timeline(p), .offset = p->offset};
}

/* --- unknown positions ---
 *
 * Journals and volumes that release 0.5 or an earlier one has left name no timelines, and an
 * ancestry forgets its oldest ones. All that is left then is a view's `lapse`. It does not show
 * what was lost, nor does it show restored images, and a power failure sets it too.
 */

static void forget_timelines(struct position *p)
{
    p->unsaved |= p->ancestry.count > 0;
    p->ancestry.count = 0;
}

/* A timeline that such a view names would hide what was lost before it. */
static bool is_of_unconfirmed_view(const struct position *p, const struct message *reply)
{
    return p->offset && reply->number > p->confirmed_in;
}

static bool has_lapsed(const struct position *p, const struct view *view)
{
    return p->confirmed_in && view->lapse > p->confirmed_in;
}

static enum loss loss_if_unknown(const struct remote *remote)
{
    if (!has_lapsed(&remote->position, &remote->route.view))
        return LOSS_NONE;
    if (remote->options.synced)
        return LOSS_LAPSE;
    return remote->position.offset && !MUTANT(fork_unheeded) ? LOSS_FORK : LOSS_NONE;
}

/* --- replies: PO2 --- */

static bool advance(struct position *p, const struct message *reply, struct message_seen told)
{
    struct ancestry ancestry;
    const struct timeline_position theirs = {&ancestry, told.offset};
    if (told.timeline && told.timeline == own_timeline(p)) {
        move_to(p, own_at(p, told.offset));
        return true;
    }
    const bool is_named = told.timeline && ancestry_decode(told.ancestry, &ancestry);
    const enum timeline_relation relation =
        is_named ? timeline_compare(own_at(p, p->offset), theirs) : TIMELINE_UNKNOWN;
    if (is_lost(relation) || (told.timeline && !is_named && p->ancestry.count))
        return MUTANT(fork_unheeded);
    if (!is_named || (relation == TIMELINE_UNKNOWN && is_of_unconfirmed_view(p, reply)))
        ancestry.count = 0;
    move_to(p, theirs);
    return true;
}

static bool has_seen(const struct position *p, struct message_seen told)
{
    if (!told.timeline || told.timeline == own_timeline(p) || MUTANT(fork_unheeded))
        return true;
    const uint64_t timeline = timeline_of(own_at(p, told.offset));
    return !timeline || timeline == told.timeline;
}

bool position_takes_reply(struct remote *remote, const struct message *reply)
{
    struct position *p = &remote->position;
    const struct message_seen told = reply->reply.position;
    if (!applies(remote))
        return true;
    if (reply->number && reply->number < p->lost_in)
        return false;
    const bool advances = told.offset > p->offset ||
                          (told.offset == p->offset && told.timeline && !p->ancestry.count);
    if (advances ? !advance(p, reply, told) : !has_seen(p, told)) {
        session_probe(remote, remote_now(remote));
        return false;
    }
    if (advances)
        p->seen_in = reply->number;
    note_stable(remote, told.stable);
    return true;
}

/* --- losses --- */

/* PO3 */
static void take_lapse(struct remote *remote)
{
    struct position *p = &remote->position;
    move_to(p, own_at(p, p->stable));
    memo_forget(remote);
    if (remote->changes != remote->synced)
        unstable_lapse(remote);
    if (remote->options.lapsed)
        remote->options.lapsed(remote->options.ctx);
}

void position_fork(struct remote *remote)
{
    struct position *p = &remote->position;
    const struct remote_heir *heir = &remote->write_back.heir;
    const enum err given_up = remote->given_up;
    const uint64_t lost_offset = has_lapsed(p, &remote->route.view) ? 0 : p->offset;
    p->has_forked = true;
    if (remote_owes(remote) || remote->changes != remote->synced)
        write_back_note_fork(remote);
    remote->given_up = ERR_FORKED;
    if (!(heir->forks && heir->forks(heir->ctx)) && remote->options.forked)
        remote->options.forked(remote->options.ctx);
    leases_revoked(remote);
    remote_refuse(remote, ERR_FORKED);
    unstable_fork(remote);
    memo_forget(remote);
    remote->seen = remote->closes.answered = STAMP_ZERO;
    *p = (struct position){.confirmed_in = p->confirmed_in,
                           .lost_offset = lost_offset,
                           .has_forked = true,
                           .session_has_ended = true};
    session_close(remote);
    session_lost(remote);
    remote->given_up = given_up;
    p->unsaved = true;
}

/* The primary lacks the position that it was told. `told` is the end of its log. */
static enum loss loss_against(struct remote *remote, const struct message_seen *told)
{
    struct position *p = &remote->position;
    struct ancestry ancestry;
    const struct timeline_position theirs = {&ancestry, told->offset};
    (void)ancestry_decode(told->ancestry, &ancestry); /* else the relation is unknown */
    const enum timeline_relation relation = timeline_compare(own_at(p, p->offset), theirs);
    if (!is_lost(relation)) {
        forget_timelines(p); /* the primary has forgotten them */
        return relation == TIMELINE_UNKNOWN ? loss_if_unknown(remote) : LOSS_NONE;
    }
    return remote->options.synced && !is_lost(timeline_compare(own_at(p, p->stable), theirs))
               ? LOSS_LAPSE
               : LOSS_FORK;
}

/* Any stateless replica opens a session. A deposed primary lacks what its successor has told. */
static bool is_of_primary(const struct remote *remote, const struct message *answer)
{
    const uint64_t number = answer->terms.view.number;
    return number && number == remote->route.view.number && number >= remote->position.seen_in &&
           (answer->kind == MESSAGE_RENEWED || !remote->options.stateless);
}

/* Their requests name a position that the client has left. */
static void outdate_slots(struct remote *remote)
{
    for (uint32_t i = 0; i < remote->slot_count; i++)
        slot_outdate(&remote->slots[i]);
}

bool position_takes_terms(struct remote *remote, const struct message *answer)
{
    struct position *p = &remote->position;
    const struct message_seen *told = &answer->terms.position;
    const bool renews = answer->kind == MESSAGE_RENEWED, lacks = told->ancestry.len > 0;
    if (!applies(remote) || !is_of_primary(remote, answer) ||
        (lacks && renews && answer->terms.sent_ns <= p->settled_ns))
        return true;
    const enum loss loss = lacks            ? loss_against(remote, told)
                           : told->timeline ? LOSS_NONE
                                            : loss_if_unknown(remote);
    if (loss == LOSS_LAPSE)
        take_lapse(remote);
    else if (loss == LOSS_FORK)
        position_fork(remote);
    else
        note_stable(remote, told->stable);
    if (loss != LOSS_NONE)
        p->lost_in = answer->terms.view.number;
    if (loss != LOSS_NONE || lacks) {
        p->settled_ns = remote_now(remote);
        outdate_slots(remote);
    }
    p->confirmed_in = answer->terms.view.number;
    if (renews && answer->terms.sent_ns > p->confirmed_ns)
        p->confirmed_ns = answer->terms.sent_ns;
    recording_save(remote);
    return loss != LOSS_FORK;
}

bool position_new_view(struct remote *remote, const struct view *view)
{
    struct position *p = &remote->position;
    if (view_is_away(view)) /* a volume that leaves in order has everything on its disks */
        note_stable(remote, p->offset);
    if (view->number < remote->route.view.number) /* the numbers have gone back */
        p->seen_in = p->lost_in = 0;
    return applies(remote) && has_lapsed(p, view);
}

/* --- the journal --- */

void position_save(struct remote *remote)
{
    struct position *p = &remote->position;
    uint8_t note[NOTE_BYTES] = {0}, encoded[ANCESTRY_BYTES];
    struct cursor c = cursor_over(note, sizeof note);
    if (!remote->journal.file || !p->unsaved || !applies(remote))
        return;
    const struct bytes ancestry = ancestry_encode(&p->ancestry, encoded);
    put_u64(&c, p->offset);
    put_u64(&c, p->stable);
    put_bytes(&c, ancestry.data, ancestry.len);
    INVARIANT(!c.bad);
    unsent_set_note(remote->journal.file, NOTE_POSITION, note, sizeof note - cursor_left(&c));
    p->unsaved = false;
}

static void load_note(struct position *p, struct bytes note)
{
    struct cursor c = cursor_over(note.data, note.len);
    struct ancestry ancestry;
    const uint64_t offset = get_u64(&c), stable = get_u64(&c);
    if (c.bad || !ancestry_decode((struct bytes){c.at, cursor_left(&c)}, &ancestry))
        return;
    p->stable = stable;
    move_to(p, (struct timeline_position){&ancestry, offset});
}

void position_load(struct remote *remote, uint64_t seen, uint64_t view)
{
    struct position *p = &remote->position;
    struct unsent *file = remote->journal.file;
    if (!file || !applies(remote))
        return;
    p->unsaved = true;
    if (!remote->options.journal->restarts && !file->entry_count) /* nothing rests on it */
        return;
    p->offset = seen;
    p->confirmed_in = view;
    load_note(p, unsent_note(file, NOTE_POSITION));
}

/* --- for the owner --- */

struct timeline_position remote_position(const struct remote *remote)
{
    return own_at(&remote->position, remote->position.offset);
}

uint64_t remote_timeline_at(const struct remote *remote, uint64_t offset)
{
    return timeline_of(own_at(&remote->position, offset));
}

bool remote_include(struct remote *remote, struct timeline_position position)
{
    struct position *p = &remote->position;
    const enum timeline_relation relation = timeline_compare(position, own_at(p, p->offset));
    if (relation == TIMELINE_DESCENDANT || (!p->offset && timeline_of(position))) {
        move_to(p, position);
        p->seen_in = remote->route.view.number;
    }
    return relation != TIMELINE_FORKED;
}

bool remote_is_confirmed(struct remote *remote, uint64_t since_ns)
{
    if (remote->position.confirmed_ns > since_ns)
        return true;
    session_probe(remote, remote_now(remote));
    return false;
}
