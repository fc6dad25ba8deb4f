/* SPDX-License-Identifier: MIT
 *
 * users.c: the requests that show, look up and change the groups of bound clients. See access.h.
 */
#include <stdlib.h>

#include "node/cell/access/private.h"
#include "node/cell/machines/users.h"

#define PAGE_USERS 512u /* of one answer */

static json_t *describe(const struct gate_user *user)
{
    json_t *groups = json_array();
    for (uint32_t i = 0; i < user->group_count; i++)
        if (user->groups[i] != user->gid)
            json_array_append_new(groups, json_integer(user->groups[i]));
    return json_pack("{s:o, s:o, s:o}", "uid", json_integer(user->uid), "gid",
                     json_integer(user->gid), "groups", groups);
}

static void answer_with(struct ask *ask, const struct gate_user *user)
{
    ask_finish(ask, json_pack("{s:b, s:o}", "ok", 1, "user", describe(user)));
}

static bool is_id(const json_t *value)
{
    return json_is_integer(value) && json_integer_value(value) >= 0 &&
           json_integer_value(value) < GATE_NOBODY;
}

/* False: the request has been failed. */
static bool check_ids(struct ask *ask)
{
    const json_t *gid = json_object_get(ask->json, "gid");
    const json_t *groups = json_object_get(ask->json, "groups");
    bool sound = is_id(json_object_get(ask->json, "uid")) && (!gid || is_id(gid));
    for (size_t i = 0; i < json_array_size(groups); i++)
        sound = sound && is_id(json_array_get(groups, i));
    if (!sound)
        ask_fail(ask, ERR_USAGE, "The ID of a user or a group is a number below %u.", GATE_NOBODY);
    return sound;
}

static uint32_t asked_uid(const struct ask *ask)
{
    return (uint32_t)json_get_integer(ask->json, "uid");
}

static enum err say_unknown(struct store_error *why, uint32_t uid)
{
    return err_say(why, ERR_NOENT,
                   "The cell has no groups for the user %u. Record them with: pactfs user refresh "
                   "%u",
                   uid, uid);
}

/* --- showing --- */

static bool can_show(struct ask *ask)
{
    const bool known = catalog_covers(ask->cell->catalog, USER_KEYS);
    if (!known)
        ask_fail(ask, ERR_REGISTRY,
                 "This node has not heard from the registry, and knows no users. See: pactfs "
                 "status");
    return known;
}

static int by_uid(const void *a, const void *b)
{
    const struct gate_user *x = a, *y = b;
    return (x->uid > y->uid) - (x->uid < y->uid);
}

void request_user_list(struct ask *ask)
{
    struct gate_user *all = ask->cell->machines.users.all;
    const uint32_t count = ask->cell->machines.users.count;
    if (!can_show(ask))
        return;
    if (count)
        qsort(all, count, sizeof *all, by_uid);
    json_t *users = json_array(), *answer = json_pack("{s:b, s:o}", "ok", 1, "users", users);
    uint32_t at = 0;
    while (at < count && all[at].uid < json_get_integer(ask->json, "from"))
        at++;
    for (; at < count && json_array_size(users) < PAGE_USERS; at++)
        json_array_append_new(users, describe(&all[at]));
    if (at < count)
        json_object_set_new(answer, "next", json_integer(all[at].uid));
    ask_finish(ask, answer);
}

void request_user_show(struct ask *ask)
{
    struct store_error why = {""};
    if (!check_ids(ask) || !can_show(ask))
        return;
    const struct gate_user *user = user_of(ask->cell, asked_uid(ask));
    if (user)
        answer_with(ask, user);
    else
        ask_fail(ask, say_unknown(&why, asked_uid(ask)), "%s", why.text);
}

/* --- asking the name service, which may take its time --- */

struct lookup {
    struct env_job job;
    struct ask *ask;
    void (*then)(const struct lookup *lookup);
    struct gate_user old; /* without groups if there is no record */
    struct gate_user user;
    enum err err;
    struct store_error why;
};

static void look_up(struct env_job *job)
{
    struct lookup *lookup = OWNER(job, struct lookup, job);
    lookup->err = user_look_up_again(&lookup->old, &lookup->user, &lookup->why);
}

static void looked_up(struct env_job *job)
{
    struct lookup *lookup = OWNER(job, struct lookup, job);
    lookup->then(lookup);
    free(lookup);
}

static void begin_lookup(struct ask *ask, void (*then)(const struct lookup *lookup))
{
    const struct gate_user *old = user_of(ask->cell, asked_uid(ask));
    struct lookup *lookup = zalloc(sizeof *lookup);
    *lookup = (struct lookup){.job = {.run = look_up, .done = looked_up},
                              .ask = ask,
                              .then = then,
                              .old = old ? *old : (struct gate_user){.uid = asked_uid(ask)}};
    ask->cell->env->ops->submit(ask->cell->env, &lookup->job);
}

static void answer_lookup(const struct lookup *lookup)
{
    const struct cell *cell = lookup->ask->cell;
    if (lookup->err == OK)
        answer_with(lookup->ask, &lookup->user);
    else
        ask_fail(lookup->ask, lookup->err,
                 "On the node '%s', %s. The user's groups stay as they are. Try again later or on "
                 "another node, or set them with: pactfs user set %u --groups GROUPS",
                 catalog_node_name(cell->catalog, cell->file.node), lookup->why.text,
                 lookup->user.uid);
}

void request_user_lookup(struct ask *ask)
{
    if (check_ids(ask) && can_show(ask)) /* it compares with the record */
        begin_lookup(ask, answer_lookup);
}

/* --- changing --- */

static enum err set(struct access_change *change)
{
    const json_t *request = change->ask->json;
    const json_t *gid = json_object_get(request, "gid");
    const json_t *groups = json_object_get(request, "groups");
    const struct gate_user *old = user_of(change->edit.cell, asked_uid(change->ask));
    struct gate_user user = {.uid = asked_uid(change->ask)};
    change->changes_groups = true;
    if (!old && !gid)
        return say_unknown(&change->error, user.uid);
    user.gid = gid ? (uint32_t)json_integer_value(gid) : old->gid;
    bool fits = user_add_group(&user, user.gid);
    for (size_t i = 0; i < json_array_size(groups); i++)
        fits &= user_add_group(&user, (uint32_t)json_integer_value(json_array_get(groups, i)));
    for (uint32_t i = 0; old && !groups && i < old->group_count; i++)
        fits &= old->groups[i] == old->gid || user_add_group(&user, old->groups[i]);
    if (!fits)
        return err_say(&change->error, ERR_LIMIT,
                       "A user can have %u groups, including the primary one. Leave some out.",
                       GATE_GROUPS_MAX);
    json_object_set_new(change->answer, "user", describe(&user));
    return user_put(&change->edit, &user, &change->error);
}

static void set_with_primary(const struct lookup *lookup)
{
    json_object_set_new(lookup->ask->json, "gid", json_integer(lookup->user.gid));
    access_change(lookup->ask, set);
}

void request_user_set(struct ask *ask)
{
    if (!check_ids(ask))
        return;
    if (json_object_get(ask->json, "gid") || user_of(ask->cell, asked_uid(ask)))
        access_change(ask, set);
    else
        begin_lookup(ask, set_with_primary);
}

static enum err forget(struct access_change *change)
{
    char key[REGISTRY_KEY_MAX + 1];
    const uint32_t uid = asked_uid(change->ask);
    if (!edit_read(&change->edit, record_key_number(key, "user", uid))->revision)
        return err_say(&change->error, ERR_NOENT,
                       "The cell has no groups for the user %u. See: pactfs user list", uid);
    edit_delete(&change->edit, key);
    change->changes_groups = true;
    return OK;
}

void request_user_delete(struct ask *ask)
{
    if (check_ids(ask))
        access_change(ask, forget);
}
