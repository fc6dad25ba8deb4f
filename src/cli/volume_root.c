/* SPDX-License-Identifier: MIT
 *
 * volume_root.c: see volume_root.h.
 */
#include "cli/volume_root.h"

#include <grp.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/wire/features.h"
#include "node/client/errand.h"
#include "node/report_json.h"

struct owner {
    uint32_t uid, gid;
};

static bool parse_id(const char *word, uint32_t *id)
{
    char *end;
    const unsigned long long number = strtoull(word, &end, 10);
    *id = (uint32_t)number;
    return word[0] >= '0' && word[0] <= '9' && !*end && number < UINT32_MAX;
}

/* The group is the user's login group; for a number without an account, the same number. */
static int parse_user(const char *word, struct owner *out)
{
    const struct passwd *account = getpwnam(word);
    if (account)
        out->uid = account->pw_uid;
    else if (parse_id(word, &out->uid))
        account = getpwuid(out->uid);
    else
        return complain("--owner: this machine has no user '%s'. Write USER or USER:GROUP, by name "
                        "or number",
                        word);
    out->gid = account ? account->pw_gid : out->uid;
    return EXIT_DONE;
}

static int parse_group(const char *word, uint32_t *gid)
{
    const struct group *group = getgrnam(word);
    if (group)
        *gid = group->gr_gid;
    else if (!parse_id(word, gid))
        return complain("--owner: this machine has no group '%s'. Give its name or number", word);
    return EXIT_DONE;
}

static int parse_owner(const char *text, struct owner *out)
{
    char *user = allocated(strdup(text)), *group = strchr(user, ':');
    if (group)
        *group++ = 0;
    int code = parse_user(user, out);
    if (code == EXIT_DONE && group && *group)
        code = parse_group(group, &out->gid);
    free(user);
    return code;
}

int volume_add_root_owner(const char *owner, json_t *request)
{
    struct owner ids = {geteuid(), getegid()};
    if (owner && parse_owner(owner, &ids) != EXIT_DONE)
        return EXIT_FAILED;
    if (ids.uid == 0 && ids.gid == 0)
        return EXIT_DONE;
    json_object_set_new(request, "root_uid", json_integer(ids.uid));
    json_object_set_new(request, "root_gid", json_integer(ids.gid));
    return EXIT_DONE;
}

int volume_check_root_owner(const char *home, const char *volume, const char *owner)
{
    struct owner ids = {0};
    struct store_error error = {""};
    if (parse_owner(owner, &ids) != EXIT_DONE)
        return EXIT_FAILED;
    struct errand *errand = errand_open(home, volume, &error);
    if (!errand)
        return complain("%s", error.text);
    struct fs_op *op = &errand_request(errand)->op;
    op->code = FS_GETATTR;
    op->ino = FS_ROOT_INO;
    const enum err err = errand_do(errand);
    const struct fs_attr root = errand_result(errand)->attr;
    (void)errand_close(errand);
    if (err != OK)
        return complain("There is a volume '%s' already, whose owner cannot be read: %s", volume,
                        err_text(err));
    return root.uid == ids.uid && root.gid == ids.gid
               ? EXIT_DONE
               : complain("There is a volume '%s' already, with the owner %u:%u. To change that, "
                          "use chown",
                          volume, root.uid, root.gid);
}
