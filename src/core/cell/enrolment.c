/* SPDX-License-Identifier: MIT
 *
 * enrolment.c: see enrolment.h.
 */
#include "core/cell/enrolment.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/registry/invitation.h"
#include "core/registry/rights.h"
#include "core/wire/message.h"

bool invite_is_current(const struct plane *plane, const struct record_invite *invite)
{
    const int64_t minute = INT64_C(60000000000), skew = 60 * minute, now = plane_wall(plane);
    bool lasting = invite->role == ROLE_GUEST || invite->reusable;
    int64_t most = (lasting ? INVITE_REUSABLE_MINUTES_MAX : INVITE_MINUTES_MAX) * minute;
    return invite->expires >= now && invite->expires - now <= most + skew;
}

/* --- EN3 --- */

static enum err choose_number(struct enrolment *e)
{
    const struct catalog *catalog = &e->edit.plane->catalog;
    uint64_t next = strtoull((const char *)edit_read(&e->edit, "next/node")->value.data, NULL, 10);
    if (next < e->least_number)
        next = e->least_number;
    for (uint32_t i = 0; i < catalog->node_count; i++) /* a rescue may have set the key back */
        if (catalog->nodes[i].record.number >= next)
            next = catalog->nodes[i].record.number + 1;
    if (catalog->node_count >= CELL_NODES_MAX)
        return err_say(&e->why, ERR_LIMIT, "The cell has %u nodes, which is the maximum.",
                       CELL_NODES_MAX);
    if (next == 0 || next > RECORD_NODE_LAST)
        return err_say(&e->why, ERR_LIMIT, "The cell has used all %u node numbers.",
                       RECORD_NODE_LAST);
    e->number = (uint32_t)next;
    return OK;
}

/* Many machines are called alike, and few people name them: vm, vm-2, vm-3. */
static enum err choose_name(struct enrolment *e)
{
    const struct catalog *catalog = &e->edit.plane->catalog;
    const struct cell_node *other = catalog_node_named(catalog, e->name);
    char key[REGISTRY_KEY_MAX + 1], numbered[RECORD_NAME_MAX + 16] = "";
    INVARIANT(e->number != 0);
    if (!other)
        return OK;
    edit_read(&e->edit, record_key_number(key, "node", other->record.number));
    (void)snprintf(numbered, sizeof numbered, "%s-%u", e->name, e->number);
    if (!e->any_name || !record_name_sound(numbered) || catalog_node_named(catalog, numbered))
        return err_say(&e->why, ERR_EXIST,
                       "There is a node '%s' already (%s); choose another with --name.", e->name,
                       other->record.address);
    memcpy(e->name, numbered, sizeof e->name);
    return OK;
}

static void put_node(struct enrolment *e)
{
    const struct plane *plane = e->edit.plane;
    char next[12];
    struct record_node node = {
        .number = e->number, .wire_version = WIRE_UNREPORTED, .joined = plane_wall(plane)};
    INVARIANT(e->prepared && !catalog_node(&plane->catalog, e->number));
    INVARIANT(!catalog_node_named(&plane->catalog, e->name));
    memcpy(node.name, e->name, sizeof node.name);
    (void)snprintf(node.address, sizeof node.address, "%s", e->address);
    (void)snprintf(next, sizeof next, "%u", e->number + 1);
    edit_put_node(&e->edit, &node, 0);
    edit_put_text(&e->edit, "next/node", next);
}

bool node_is_as_enrolled(const struct record_node *node)
{
    return !node->release[0] && node->wire_version == WIRE_UNREPORTED;
}

/* --- the verdict --- */

static enum err check_applicant(struct enrolment *e)
{
    uint32_t role = e->invite.role;
    if (e->role != role)
        return err_say(&e->why, ERR_PERM, "The invitation is for %s.",
                       role == ROLE_NODE     ? "a node"
                       : role == ROLE_CLIENT ? "a client"
                       : role == ROLE_GUEST  ? "a guest"
                                             : "an administrator");
    if (!e->wanted || !record_name_sound(e->wanted))
        return err_say(&e->why, ERR_USAGE,
                       "The machine needs a name: letters, digits, '-', '_' and '.'.");
    (void)snprintf(e->name, sizeof e->name, "%s", e->wanted);
    if (role != ROLE_NODE)
        return OK;
    if (!e->address || !invitation_address_sound(e->address))
        return err_say(&e->why, ERR_USAGE,
                       "A node needs an address to listen at: --listen HOST:PORT.");
    enum err err = choose_number(e);
    return err == OK ? choose_name(e) : err;
}

/* EN4: an edit has the reads of a refusal confirmed, so a verdict without writes ends as one. */
static enum err conclude(struct enrolment *e, enum enrolment_verdict verdict)
{
    INVARIANT(e->edit.condition_count > 0 && e->edit.write_count == 0);
    e->verdict = verdict;
    return ERR_AGAIN;
}

static struct machine_rights rights_of(const struct record_invite *invite)
{
    return (struct machine_rights){invite->role, invite->restricted, invite->uid};
}

static enum err decide(struct enrolment *e)
{
    struct edit *edit = &e->edit;
    char invite_key[REGISTRY_KEY_MAX + 1], key[REGISTRY_KEY_MAX + 1];
    const struct key_entry *invite =
        edit_read(edit, record_key_text(invite_key, "invite", e->hash));
    if (!invite->revision || record_decode_invite(invite->value, &e->invite) != OK ||
        !invite_is_current(edit->plane, &e->invite) ||
        (e->invite.role != ROLE_GUEST && e->ops->is_revoked(e)))
        return err_say(&e->why, ERR_PERM,
                       "The invitation is unknown, or has expired or was revoked. Ask the "
                       "cell's administrator for another.");
    const struct key_entry *receipt =
        edit_read(edit, record_key_text(key, "given", e->invite.reusable ? e->applicant : e->hash));
    if (receipt->revision && e->ops->owns(e, receipt->value))
        return conclude(e, ENROLMENT_REPEATED);
    if ((e->invite.used || receipt->revision) && !MUTANT(invitation_reused))
        return err_say(&e->why, ERR_PERM,
                       "The invitation was used already, and is valid for one machine. Ask for "
                       "another: %s",
                       invite_command(rights_of(&e->invite)).text);
    enum err err = check_applicant(e);
    if (err != OK)
        return err;
    if (e->role == ROLE_GUEST || (e->role == ROLE_NODE && !e->prepared))
        return conclude(e, e->role == ROLE_GUEST ? ENROLMENT_GUEST : ENROLMENT_UNPREPARED);
    if (e->role == ROLE_NODE)
        put_node(e);
    e->invite.used = !e->invite.reusable;
    if (e->invite.used) /* EN1 */
        edit_put(edit, invite_key, record_encode_invite(&e->invite, &edit->arena));
    return e->ops->issue(e, key);
}

static enum err make(struct edit *edit)
{
    struct enrolment *e = (struct enrolment *)edit;
    const struct catalog *catalog = &edit->plane->catalog;
    char key[REGISTRY_KEY_MAX + 1];
    INVARIANT(e->hash[0] && e->applicant[0]);
    e->verdict = ENROLMENT_ADMITTED;
    e->number = 0;
    e->why.text[0] = '\0';
    if (catalog_is_own(catalog))
        return decide(e);
    /* PL1. While the catalog is only being listed again, this conflicts, and the edit repeats. */
    edit_expect(edit, record_key_number(key, "node", catalog->self), 0);
    return ERR_REGISTRY;
}

static void done(struct edit *edit, enum err err)
{
    struct enrolment *e = (struct enrolment *)edit;
    bool confirmed = edit->condition_count > 0 && edit->change.err == OK;
    INVARIANT(confirmed || err != OK);
    if (!confirmed && edit->outcome != OK) { /* EN4 */
        e->why.text[0] = '\0';
        err = edit->in_doubt ? ERR_TIMEOUT : ERR_REGISTRY;
    } else if (e->verdict != ENROLMENT_ADMITTED) {
        err = OK;
    }
    e->ops->done(e, err);
}

void *enrolment_new(size_t size, struct plane *plane, const struct enrolment_ops *ops)
{
    INVARIANT(size >= sizeof(struct enrolment));
    struct enrolment *e = edit_new(size, plane, make, done);
    e->edit.repeatable = true; /* EN2 */
    e->ops = ops;
    return e;
}
