/* SPDX-License-Identifier: MIT
 *
 * quota_state.c: see quota_state.h.
 */
#include "core/fs/quota_state.h"

#define VERSION 1u
#define SLOTS   (QUOTA_CHARGES - 2) /* into which the retention is divided: Q7 */

/* --- the annex --- */

struct quota_account quota_annex_of(const struct object_key *key, enum quota_annex *part)
{
    const uint64_t number = key->sub >> 1;
    *part = key->sub & 1 ? QUOTA_STANDING : QUOTA_TERMS;
    return (struct quota_account){(enum quota_type)(number / QUOTA_IDS), number % QUOTA_IDS};
}

static struct bytes encoded(const struct cursor *c, const uint8_t *out)
{
    INVARIANT(!c->bad);
    return (struct bytes){out, QUOTA_ANNEX_BYTES - cursor_left(c)};
}

struct bytes quota_terms_encode(const struct quota_terms *terms, uint8_t *out)
{
    struct cursor c = cursor_over(out, QUOTA_ANNEX_BYTES);
    put_u8(&c, VERSION);
    put_u64(&c, terms->soft_bytes);
    put_u64(&c, terms->soft_files);
    put_u64(&c, terms->grace_ms);
    put_u64(&c, terms->history_bytes);
    return encoded(&c, out);
}

bool quota_terms_decode(struct bytes value, struct quota_terms *out)
{
    struct cursor c = cursor_over(value.data, value.len);
    const uint8_t version = get_u8(&c);
    out->soft_bytes = get_u64(&c);
    out->soft_files = get_u64(&c);
    out->grace_ms = get_u64(&c);
    out->history_bytes = get_u64(&c);
    return !c.bad && version == VERSION && cursor_left(&c) == 0 && quota_terms_sound(out);
}

struct bytes quota_standing_encode(const struct quota_standing *standing, uint8_t *out)
{
    struct cursor c = cursor_over(out, QUOTA_ANNEX_BYTES);
    if (!standing->bytes_over_ns && !standing->files_over_ns && !standing->count &&
        !standing->metadata)
        return encoded(&c, out);
    put_u8(&c, VERSION);
    put_u64(&c, standing->bytes_over_ns);
    put_u64(&c, standing->files_over_ns);
    put_u64(&c, standing->overdraft);
    put_u64(&c, standing->metadata);
    for (uint32_t i = 0; i < standing->count; i++) {
        put_u64(&c, standing->charges[i].at_ns);
        put_u64(&c, standing->charges[i].bytes);
    }
    return encoded(&c, out);
}

bool quota_standing_decode(struct bytes value, struct quota_standing *out)
{
    struct cursor c = cursor_over(value.data, value.len);
    const uint8_t version = get_u8(&c);
    *out = (struct quota_standing){};
    out->bytes_over_ns = get_u64(&c);
    out->files_over_ns = get_u64(&c);
    out->overdraft = get_u64(&c);
    out->metadata = get_u64(&c);
    for (; !c.bad && cursor_left(&c) && out->count < QUOTA_CHARGES; out->count++) {
        out->charges[out->count].at_ns = get_u64(&c);
        out->charges[out->count].bytes = get_u64(&c);
    }
    return !c.bad && version == VERSION && cursor_left(&c) == 0;
}

/* --- loading --- */

static enum err load_limit(const struct quota_source *source, struct quota_account account,
                           enum quota_origin origin, struct quota_state *state)
{
    struct object_version found;
    const enum err err = source->get(source->ctx, quota_limit_key(account), &found);
    if (err != OK || !found.present)
        return err;
    state->origin = origin;
    return quota_limit_decode(found.value, &state->limit) ? OK : ERR_CORRUPT;
}

enum err quota_load_annex(const struct quota_source *source, struct quota_state *state)
{
    struct quota_account giver = state->account;
    struct object_version found = {};
    enum err err = OK;
    state->terms = QUOTA_NO_TERMS;
    if (!source->annexed)
        return OK;
    if (state->origin == QUOTA_UNLIMITED && giver.type != QUOTA_DIRECTORY && giver.id != 0) {
        giver.id = QUOTA_DEFAULT_ID; /* Q5 */
        err = load_limit(source, giver, QUOTA_INHERITED, state);
    }
    if (err == OK && state->origin != QUOTA_UNLIMITED && !state->limit.ending)
        err = source->get(source->ctx, quota_annex_key(giver, QUOTA_TERMS), &found);
    if (err == OK && found.present && !quota_terms_decode(found.value, &state->terms))
        err = ERR_CORRUPT;
    if (err == OK)
        err = source->get(source->ctx, quota_annex_key(state->account, QUOTA_STANDING), &found);
    if (err == OK && found.present && !quota_standing_decode(found.value, &state->standing))
        err = ERR_CORRUPT;
    return err;
}

enum err quota_load(const struct quota_source *source, struct quota_account account,
                    struct quota_state *out)
{
    struct object_version found;
    *out = (struct quota_state){.account = account};
    enum err err = load_limit(source, account, QUOTA_OWN, out);
    if (err == OK)
        err = source->get(source->ctx, quota_use_key(account), &found);
    if (err == OK && found.present && !quota_use_decode(found.value, &out->use))
        err = ERR_CORRUPT;
    return err == OK ? quota_load_annex(source, out) : err;
}

/* --- history: Q7 --- */

static uint64_t superseded_bytes(const struct quota_state *state)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < state->standing.count; i++)
        bytes += state->standing.charges[i].bytes;
    return bytes;
}

uint64_t quota_history(const struct quota_state *state)
{
    const uint64_t bytes = superseded_bytes(state);
    return bytes > state->use.retained ? bytes : state->use.retained;
}

static uint64_t allowance(const struct quota_state *state)
{
    const uint64_t bytes = state->terms.history_bytes;
    return bytes == QUOTA_UNSET ? state->limit.bytes : bytes;
}

uint64_t quota_ceiling(const struct quota_state *state, const struct version_window *time)
{
    const bool has_history = time->keep_ns || state->use.retained;
    return has_history && state->limit.bytes ? state->limit.bytes + allowance(state) : 0;
}

static void charge(struct quota_standing *standing, uint64_t bytes,
                   const struct version_window *time)
{
    const uint64_t slot_ns = time->keep_ns / SLOTS + 1;
    const bool joins = standing->count == QUOTA_CHARGES ||
                       (standing->count && standing->charges[standing->count - 1].at_ns / slot_ns >=
                                               time->now_ns / slot_ns);
    if (!joins)
        standing->charges[standing->count++] = (struct quota_charge){};
    struct quota_charge *last = &standing->charges[standing->count - 1];
    last->bytes += bytes;
    if (last->at_ns < time->now_ns)
        last->at_ns = time->now_ns;
}

static void refund(struct quota_standing *standing, uint64_t bytes)
{
    while (standing->count && standing->charges[standing->count - 1].bytes <= bytes)
        bytes -= standing->charges[--standing->count].bytes;
    if (standing->count)
        standing->charges[standing->count - 1].bytes -= bytes;
}

/* --- soft limits: Q6 --- */

static uint64_t used_bytes(const struct quota_state *state)
{
    return state->use.pages * PAGE_BYTES;
}

/* With `begin_ns` 0 it begins no period. */
static void follow_use(struct quota_state *state, uint64_t begin_ns)
{
    const struct quota_terms *terms = &state->terms;
    struct quota_standing *standing = &state->standing;
    if (!terms->soft_bytes || used_bytes(state) <= terms->soft_bytes)
        standing->bytes_over_ns = 0;
    else if (!standing->bytes_over_ns)
        standing->bytes_over_ns = begin_ns;
    if (!terms->soft_files || state->use.files <= terms->soft_files)
        standing->files_over_ns = 0;
    else if (!standing->files_over_ns)
        standing->files_over_ns = begin_ns;
}

static uint64_t less(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

/* QUOTA_UNSET: no period runs. */
static uint64_t grace_left_ms(const struct quota_state *state, uint64_t over_ns, uint64_t now_ns)
{
    return over_ns ? less(state->terms.grace_ms, less(now_ns, over_ns) / 1000000) : QUOTA_UNSET;
}

struct quota_limit quota_enforced(const struct quota_state *state, uint64_t now_ns)
{
    struct quota_limit limit = state->limit;
    if (grace_left_ms(state, state->standing.bytes_over_ns, now_ns) == 0)
        limit.bytes = state->terms.soft_bytes;
    if (grace_left_ms(state, state->standing.files_over_ns, now_ns) == 0)
        limit.files = state->terms.soft_files;
    return limit;
}

/* --- metadata: Q10 --- */

uint64_t quota_metadata_of(const struct inode *inode)
{
    const uint64_t names = inode_is_dir(inode) ? 0 : less(inode->nlink, 1);
    const uint64_t in_inode = inode->target.len + inode->acl_access.len + inode->acl_default.len;
    return names * QUOTA_NAME_BYTES + less(in_inode, QUOTA_NAME_BYTES / 2) + inode->xattr_bytes +
           inode->xattr_names;
}

static uint64_t metadata_bytes(const struct quota_state *state)
{
    return state->use.files * QUOTA_NAME_BYTES + state->standing.metadata;
}

static bool has_too_much_metadata(const struct quota_state *state)
{
    const uint64_t bytes = metadata_bytes(state);
    return state->limit.bytes && bytes > state->limit.bytes && bytes > QUOTA_METADATA_LEAST;
}

/* --- all together --- */

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

void quota_age(struct quota_state *state, const struct version_window *time)
{
    struct quota_standing *standing = &state->standing;
    const uint64_t ceiling = quota_ceiling(state, time);
    uint32_t kept = 0;
    for (uint32_t i = 0; ceiling && time->keep_ns && i < standing->count; i++)
        if (standing->charges[i].at_ns > time->from_ns)
            standing->charges[kept++] = standing->charges[i];
    standing->count = kept;
    if (!state->use.files && !state->use.retained)
        standing->metadata = 0;
    const uint64_t history = quota_history(state);
    standing->overdraft =
        smaller(standing->overdraft, smaller(history, less(used_bytes(state) + history, ceiling)));
    follow_use(state, 0);
}

struct quota_report quota_report_of(const struct quota_state *state,
                                    const struct version_window *time)
{
    const struct quota_limit limit = quota_enforced(state, time->now_ns);
    const struct quota_standing *standing = &state->standing;
    const uint64_t ceiling = quota_ceiling(state, time), used = used_bytes(state);
    struct quota_report r = {
        .account = state->account,
        .used_bytes = used,
        .used_files = state->use.files,
        .limit_bytes = state->limit.bytes,
        .limit_files = state->limit.files,
        .left_bytes = limit.bytes ? less(limit.bytes, used) : UINT64_MAX,
        .left_files = limit.files ? less(limit.files, state->use.files) : UINT64_MAX,
        .least_bytes = limit.bytes,
        .least_files = limit.files,
        .terms = state->terms,
        .used_metadata = state->limit.bytes && metadata_bytes(state) > QUOTA_METADATA_LEAST / 2
                             ? metadata_bytes(state)
                             : QUOTA_UNSET,
        .used_history = ceiling ? quota_history(state) : QUOTA_UNSET,
        .grace_left_ms = smaller(grace_left_ms(state, standing->bytes_over_ns, time->now_ns),
                                 grace_left_ms(state, standing->files_over_ns, time->now_ns)),
        .inherited = state->origin == QUOTA_INHERITED};
    if (ceiling)
        r.left_bytes = smaller(r.left_bytes, less(ceiling, used + r.used_history));
    return r;
}

/* Never below zero, whatever the disk says. */
static uint64_t sum(uint64_t was, int64_t change)
{
    return change < 0 ? less(was, (uint64_t)-change) : was + (uint64_t)change;
}

/* A creation cannot wait for a reclaim (quota_may_delay), so unlinked files that may be closed must
 * not prevent it at once. */
static bool may_create(const struct quota_state *state, uint64_t ceiling)
{
    return used_bytes(state) + superseded_bytes(state) <= ceiling &&
           used_bytes(state) + state->use.retained <= ceiling + state->limit.bytes;
}

/* Beyond the ceiling a user still has to tidy up, which may need chmod and mv. But those add
 * history too, so they have a bound of their own. */
static bool apply_history(struct quota_state *state, const struct quota_change *change,
                          const struct version_window *time)
{
    struct quota_standing *standing = &state->standing;
    const uint64_t ceiling = quota_ceiling(state, time);
    if (!ceiling)
        return true;
    if (change->history > 0)
        charge(standing, (uint64_t)change->history, time);
    else
        refund(standing, (uint64_t)-change->history);
    if (used_bytes(state) + quota_history(state) <= ceiling)
        return true;
    if (change->stores || change->pages > 0)
        return false;
    if (change->files > 0 || change->creates)
        return may_create(state, ceiling);
    if (change->pages < 0 || change->files < 0 || change->history <= 0)
        return true; /* Q8 */
    standing->overdraft += (uint64_t)change->history;
    return standing->overdraft <= state->limit.bytes;
}

bool quota_apply(struct quota_state *state, const struct quota_change *change,
                 const struct version_window *time)
{
    const struct quota_limit limit = quota_enforced(state, time->now_ns);
    struct quota_use *use = &state->use;
    *use = (struct quota_use){sum(use->pages, change->pages), sum(use->files, change->files),
                              sum(use->retained, change->retained)};
    state->standing.metadata = sum(state->standing.metadata, change->metadata);
    follow_use(state, time->now_ns);
    const bool grows = change->pages > 0 || change->nameless;
    const bool beyond =
        (grows && limit.bytes && use->pages + change->nameless > limit.bytes / PAGE_BYTES) ||
        (change->files > 0 && limit.files && use->files > limit.files) ||
        (change->files * QUOTA_NAME_BYTES + change->metadata > 0 && has_too_much_metadata(state));
    return apply_history(state, change, time) && !beyond;
}
