/* SPDX-License-Identifier: MIT
 *
 * users.c: see users.h.
 */
#include "node/cell/machines/users.h"

#include <grp.h>
#include <jansson.h>
#include <pwd.h>

#include "core/base/assert.h"
#include "node/cell/cell_private.h"

#define ENTRY_MAX  65536u
#define GROUPS_MAX 65536 /* of Linux */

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

enum err user_look_up(uint32_t uid, struct gate_user *out, struct store_error *why)
{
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
    free(text);
    return err;
}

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
