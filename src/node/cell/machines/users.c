/* SPDX-License-Identifier: MIT
 *
 * users.c: see users.h.
 */
#include "node/cell/machines/users.h"

#include <errno.h>
#include <grp.h>
#include <jansson.h>
#include <pwd.h>

#include "core/base/assert.h"
#include "node/cell/cell_private.h"

#define ENTRY_MAX       65536u
#define GROUP_ENTRY_MAX (64u << 20) /* it lists all members */
#define GROUPS_MAX      65536       /* of Linux */

bool user_add_group(struct gate_user *user, uint32_t gid)
{
    uint32_t at = 0;
    while (at < user->group_count && user->groups[at] < gid)
        at++;
    if (at < user->group_count && user->groups[at] == gid)
        return true;
    if (user->group_count == GATE_GROUPS_MAX)
        return false;
    memmove(&user->groups[at + 1], &user->groups[at], (user->group_count++ - at) * sizeof gid);
    user->groups[at] = gid;
    return true;
}

static enum err look_up_groups(const char *name, struct gate_user *out, struct store_error *why)
{
    gid_t *groups = allocated(calloc(GROUPS_MAX, sizeof *groups));
    int count = GROUPS_MAX;
    bool fits = getgrouplist(name, out->gid, groups, &count) >= 0 && user_add_group(out, out->gid);
    for (int i = 0; i < count && fits; i++)
        fits = user_add_group(out, groups[i]);
    free(groups);
    return fits ? OK
                : err_say(why, ERR_LIMIT, "the user %u has more than the %u groups that fit",
                          out->uid, GATE_GROUPS_MAX);
}

/* --- confirming that a user has left a group --- */

static bool has_group(const struct gate_user *user, uint32_t gid)
{
    for (uint32_t i = 0; i < user->group_count; i++)
        if (user->groups[i] == gid)
            return true;
    return false;
}

/* 0, ENOENT, or another errno. The caller frees *text, into which the entry points. */
static int look_up_group(uint32_t gid, struct group *entry, char **text)
{
    struct group *found = nullptr;
    int error = ERANGE;
    for (size_t size = ENTRY_MAX; error == ERANGE && size <= GROUP_ENTRY_MAX; size *= 4) {
        *text = allocated(realloc(*text, size));
        error = getgrgid_r(gid, entry, *text, size, &found);
    }
    return found ? 0 : error ? error : ENOENT;
}

static bool lists_member(const struct group *entry, const char *name)
{
    for (char **member = entry->gr_mem; *member; member++)
        if (strcmp(*member, name) == 0)
            return true;
    return false;
}

static enum err confirm_left(const struct passwd *user, uint32_t gid, struct store_error *why)
{
    struct group entry;
    char *text = nullptr;
    const int error = look_up_group(gid, &entry, &text);
    const char *doubt = error == ENOENT ? "the group is unknown, or its source is unreachable"
                        : error         ? strerror(error)
                        : lists_member(&entry, user->pw_name) ? "the group still lists the user"
                                                              : nullptr;
    free(text);
    return doubt ? err_say(why, ERR_IO,
                           "the name service does not confirm that the user %u has left the group "
                           "%u (%s)",
                           user->pw_uid, gid, doubt)
                 : OK;
}

/* The user's own entry names the primary group, so that needs no confirmation. */
static enum err confirm_losses(const struct passwd *user, const struct gate_user *old,
                               const struct gate_user *found, struct store_error *why)
{
    struct gate_user again = {.uid = found->uid, .gid = found->gid};
    enum err err = OK;
    bool loses = false;
    for (uint32_t i = 0; i < old->group_count && err == OK; i++) {
        if (old->groups[i] == old->gid || has_group(found, old->groups[i]))
            continue;
        loses = true;
        err = confirm_left(user, old->groups[i], why);
    }
    if (err != OK || !loses)
        return err;
    /* An outage may have ended meanwhile, and a group does not list its indirect members. */
    err = look_up_groups(user->pw_name, &again, why);
    if (err == OK && (again.group_count != found->group_count ||
                      memcmp(again.groups, found->groups, sizeof again.groups) != 0))
        return err_say(why, ERR_IO, "the groups of the user %u changed during the lookup",
                       found->uid);
    return err;
}

/* --- looking a user up --- */

enum err user_look_up_again(const struct gate_user *old, struct gate_user *out,
                            struct store_error *why)
{
    const uint32_t uid = old->uid;
    struct passwd entry, *found = NULL;
    char *text = allocated(malloc(ENTRY_MAX));
    const int error = getpwuid_r(uid, &entry, text, ENTRY_MAX, &found);
    enum err err;
    *out = (struct gate_user){.uid = uid, .gid = found ? found->pw_gid : uid};
    if (found)
        err = look_up_groups(found->pw_name, out, why);
    else if (error)
        err = err_say(why, ERR_IO, "the lookup of the user %u failed (%s)", uid, strerror(error));
    else
        err = err_say(why, ERR_NOENT, "the name service does not know the user %u", uid);
    if (found && err == OK)
        err = confirm_losses(found, old, out, why);
    free(text);
    return err;
}

enum err user_look_up(uint32_t uid, struct gate_user *out, struct store_error *why)
{
    return user_look_up_again(&(struct gate_user){.uid = uid}, out, why);
}

/* --- the record --- */

static char *user_text(const struct gate_user *user)
{
    json_t *groups = json_array();
    for (uint32_t i = 0; i < user->group_count; i++)
        json_array_append_new(groups, json_integer((json_int_t)user->groups[i]));
    json_t *json = json_pack("{s:I, s:o}", "gid", (json_int_t)user->gid, "groups", groups);
    char *text = allocated(json_dumps(json, JSON_COMPACT));
    json_decref(json);
    return text;
}

enum err user_put(struct edit *edit, const struct gate_user *user, struct store_error *why)
{
    char key[REGISTRY_KEY_MAX + 1];
    if (!edit_read(edit, record_key_number(key, "user", user->uid))->revision &&
        catalog_keys(edit->cell->catalog, USER_KEYS).count >= CELL_USERS_MAX)
        return err_say(why, ERR_LIMIT,
                       "The cell has %u users, which is the limit. Make room with pactfs user "
                       "delete.",
                       CELL_USERS_MAX);
    char *text = user_text(user);
    edit_put_text(edit, key, text);
    free(text);
    return OK;
}

static bool is_id(const json_t *value)
{
    return json_is_integer(value) && json_integer_value(value) >= 0 &&
           json_integer_value(value) <= UINT32_MAX;
}

bool user_read(struct bytes value, struct gate_user *user)
{
    size_t i;
    json_t *group, *json = json_loadb((const char *)value.data, value.len, 0, NULL);
    json_t *gid = json_object_get(json, "gid"), *groups = json_object_get(json, "groups");
    bool sound = is_id(gid) && json_array_size(groups) <= GATE_GROUPS_MAX;
    user->gid = (uint32_t)json_integer_value(gid);
    user->group_count = 0;
    json_array_foreach(groups, i, group)
    {
        sound = sound && is_id(group);
        if (sound)
            user->groups[user->group_count++] = (uint32_t)json_integer_value(group);
    }
    json_decref(json);
    return sound;
}
