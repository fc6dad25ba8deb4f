/* SPDX-License-Identifier: MIT
 *
 * cast_private.h: what the files of the multicast share.
 *
 *   cast.c         streams; what is sure; what the owner says, and is told
 *   cast_order.c   which message is delivered next
 *   cast_change.c  from one view to the next
 *   cast_wire.c    messages and views as bytes
 *
 * Definitions
 *   stream    what one member says in this view: entries, numbered from 1. Every member keeps them
 *             until they are sure, to pass them on
 *   content   an entry that is a message of some member, the origin
 *   verdict   an entry by which the sender of a content gives it its rank (AGREED)
 *   shut      of a member: CA3
 *   settled   of a member: it has done all that was delivered before this view began
 */
#ifndef PACTFS_GROUP_CAST_PRIVATE_H
#define PACTFS_GROUP_CAST_PRIVATE_H

#include <bsd/sys/tree.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/multicast/cast_speech.h"

#define WINDOW 1024u /* entries of a stream that are not sure, at most */
#define NOBODY GROUP_MAX

/* --- what is kept --- */

struct entry {
    struct shared shared; /* comes first */
    RB_ENTRY(entry) link; /* AGREED: contents that wait for their turn, by rank */
    uint32_t stream;
    uint64_t at;
    struct said said;
    bool taken;        /* a content: delivered; a verdict: heeded */
    bool done;         /* by the owner */
    bool ranked;       /* AGREED: said.rank is final */
    uint32_t proposed; /* AGREED, of an own one: a bit for each member that proposed a rank, */
    struct rank best;  /* and the greatest of them */
    size_t len;
    uint8_t bytes[];
};
RB_HEAD(ranking, entry);

struct stream {
    struct entry **ring;      /* by number; NULL: nobody has said anything */
    uint64_t have;            /* all up to there are here */
    uint64_t known;           /* it has so many, at least */
    uint64_t heeded;          /* the order has taken note of them: all that are here, unless shut */
    uint64_t next;            /* delivered, where that is in the order of the stream */
    uint64_t done, sure;      /* here; at every member */
    uint64_t asked, asked_at; /* the entry that was missing then */
};

/* What one member knows of another. */
struct peer {
    uint64_t heard;
    uint64_t done[GROUP_MAX];
    uint64_t behind;  /* since when it has not done what is done here; 0: it has */
    uint64_t delayed; /* when cast_delayed last named it; 0: never */
    uint64_t again, again_at;
    bool met; /* it is in this view, too */
    bool settled;
    bool gone;                   /* its process has ended, or is about to */
    bool lost;                   /* likewise, and the owner has said so */
    bool leaves, answered, full; /* in the change under way */
    uint64_t state[GROUP_MAX];
};

/* A message of the owner, until it is sure. */
struct own {
    struct own *next;
    uint64_t number, place; /* 0: not delivered yet */
    uint64_t given_at;      /* SEQUENCER */
    size_t len;
    uint8_t bytes[];
};

/* A delivery that is not sure yet. */
struct delivery {
    uint32_t stream;
    uint64_t at; /* 0: of an earlier view, or the view itself */
};

enum change_phase {
    CHANGE_REST,
    CHANGE_ASKS,     /* does the registry answer this member? */
    CHANGE_SHUTS,    /* the others say what they have */
    CHANGE_FILLS,    /* what this member lacks */
    CHANGE_CUTS,     /* what others lack */
    CHANGE_PROPOSED, /* the registry decides */
};

struct change {
    enum change_phase phase;
    uint64_t since, again_at; /* of the phase; its messages are repeated then */
    uint64_t wanted;          /* since when there is a reason; 0: there is none */
    uint64_t attempt;
    uint64_t cut[GROUP_MAX];
    struct cast_view next;
};

struct candidate {
    struct cast_member member;
    uint64_t heard;
};

struct todo {
    struct cast_action action;
    struct shared *holds; /* or NULL */
};

struct cast {
    struct cast_options options;
    const struct order_ops *order;
    uint64_t now;
    struct cast_view view; /* of a member: its own; else the newest known */
    bool member, out, shut;
    uint32_t self; /* as a member */
    struct stream streams[GROUP_MAX];
    struct peer peers[GROUP_MAX];
    uint64_t said[GROUP_MAX];  /* by each member: messages that were delivered here */
    uint64_t given[GROUP_MAX]; /* SEQUENCER: likewise, that this member has said */
    struct ranking ranking;    /* AGREED */
    uint64_t clock;            /* AGREED: no rank that was heard of has a greater count */
    uint64_t judged;           /* AGREED: up to there each content of this stream has its verdict */
    uint64_t again_at;

    struct own *own, *own_last, *unsaid; /* unsaid: the first that is to be said in this view */
    uint32_t own_count;
    uint64_t own_number;

    struct delivery *deliveries; /* those behind sure_place */
    uint32_t delivery_first, delivery_end, delivery_room;
    uint64_t place, done_place, sure_place;
    uint64_t view_place; /* of this view */

    struct todo *todo;
    uint32_t todo_next, todo_count, todo_room;
    uint32_t owes;     /* a bit for each member that is to be told what is here */
    uint32_t watchers; /* likewise, of every delivery: cast_report_to */
    uint64_t beat_at, join_at;
    uint64_t read_at, answered_at; /* the registry was asked, and said something, last */
    bool none;                     /* it has no view */

    uint64_t shut_at;
    struct change change;
    struct {
        uint32_t asker; /* NOBODY: none */
        uint64_t attempt;
        uint64_t cut[GROUP_MAX];
    } filling; /* for another's change */
    struct candidate candidates[GROUP_MAX];
    uint32_t candidate_count;
};

#define BIT(member) (UINT32_C(1) << (member))

static inline uint32_t cast_others(const struct cast *c)
{
    return (BIT(c->view.count) - 1) & ~BIT(c->self);
}

/* Is this member settled? */
static inline bool cast_settled(const struct cast *c)
{
    return c->done_place >= c->view_place;
}

/* NULL: it is not here, or not any more. */
static inline struct entry *entry_find(const struct cast *c, uint32_t stream, uint64_t at)
{
    const struct stream *s = &c->streams[stream];
    struct entry *entry = s->ring ? s->ring[at % WINDOW] : NULL;
    return entry && entry->at == at ? entry : NULL;
}

/* --- cast.c --- */

struct speech cast_speech(const struct cast *c, enum speech_kind kind);
void cast_post(struct cast *c, uint32_t members, const struct speech *speech);
void cast_post_node(struct cast *c, uint32_t node, const struct speech *speech);
void cast_repeat_entry(struct cast *c, uint32_t members, const struct entry *entry);
void cast_act(struct cast *c, const struct cast_action *action);
void cast_read(struct cast *c); /* the registry is asked, not too often */
/* Says an entry in this member's stream, to all. False: there are too many that are not sure. */
bool cast_speak(struct cast *c, const struct said *said, struct bytes bytes);
void cast_heed(struct cast *c); /* whatever can be delivered is */
/* The view ends with this successor / begins. */
void cast_end_view(struct cast *c, const struct cast_view *next);
void cast_begin_view(struct cast *c, const struct cast_view *view);

/* --- cast_order.c --- */

struct order_ops {
    /* Sends the message on its way. False: later. */
    bool (*say)(struct cast *c, struct own *own);
    /* The next entry of a stream is here, or NULL. */
    void (*heed)(struct cast *c, struct entry *entry);
    /* This one came once more, or NULL. */
    void (*again)(struct cast *c, const struct entry *entry);
    struct entry *(*next)(struct cast *c); /* to be delivered; NULL: none yet */
    /* At the end of a view, when there is no next: what is left, in an order that follows from the
     * streams. NULL: nothing can be left */
    struct entry *(*rest)(struct cast *c);
    /* Takes out of a cut what could never be delivered. Or NULL */
    void (*close)(const struct cast *c, uint64_t cut[GROUP_MAX]);
    void (*tick)(struct cast *c); /* what may have been lost is said again; or NULL */
};
extern const struct order_ops cast_orders[CAST_ORDERS];

void order_given(struct cast *c, uint32_t from, const struct speech *speech);
void order_ranked(struct cast *c, uint32_t from, const struct speech *speech);
/* The members of this view can be talked to: to one of them, what may have been lost before. */
void order_met(struct cast *c, uint32_t member);

/* --- cast_change.c --- */

uint32_t member_find(const struct cast_view *view, uint32_t node);
void change_tick(struct cast *c);
void change_join(struct cast *c, uint32_t node, const struct speech *speech);
void change_shut(struct cast *c, uint32_t from, const struct speech *speech);
void change_state(struct cast *c, uint32_t from, const struct speech *speech);
void change_want(struct cast *c, uint32_t from, const struct speech *speech);
void change_cut(struct cast *c, uint32_t from, const struct speech *speech);
void change_full(struct cast *c, uint32_t from, const struct speech *speech);
void change_filled(struct cast *c); /* an entry came while shut */

#endif
