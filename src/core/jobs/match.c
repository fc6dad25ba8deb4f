/* SPDX-License-Identifier: MIT
 *
 * match.c: see match.h.
 */
#include "core/jobs/match.h"

#include <stdio.h>

#include "core/base/assert.h"
#include "core/labels/labels.h"

static bool allows(const struct fields *worker, uint32_t owner)
{
    char digits[16];
    snprintf(digits, sizeof digits, "%u", owner);
    return fields_have(worker, "user", digits);
}

static bool has_mount(const struct fields *worker, const struct job_volume *volume, bool writable)
{
    const size_t head = JOB_UUID_LEN + strlen(" rw ");
    const char *mount;
    if (!fields_get(worker, "mount")[0]) /* of release 0.3 */
        return !volume->subdir[0] && fields_have(worker, "volume", volume->uuid);
    for (uint32_t at = 0; (mount = fields_next(worker, "mount", &at));)
        if (strlen(mount) >= head && memcmp(mount, volume->uuid, JOB_UUID_LEN) == 0 &&
            (!writable || memcmp(mount + JOB_UUID_LEN, " rw ", strlen(" rw ")) == 0) &&
            job_path_within(volume->subdir, mount + head))
            return true;
    return false;
}

bool job_gets_write_access(const struct fields *job, const struct fields *worker)
{
    struct job_volume volume;
    for (uint32_t at = 0; job_next_volume(job, &at, &volume);)
        if (!volume.optional && !volume.read_only && !has_mount(worker, &volume, true))
            return false;
    return true;
}

const char *job_deferral(const char *id, uint32_t owner, const struct fields *worker)
{
    char digits[16];
    const char *const keys[] = {id, digits}, *value;
    snprintf(digits, sizeof digits, "%u", owner);
    for (uint32_t at = 0; (value = fields_next(worker, "deferred", &at));)
        for (size_t i = 0, len; i < sizeof keys / sizeof *keys; i++)
            if (strncmp(value, keys[i], len = strlen(keys[i])) == 0 && value[len] == ' ')
                return value + len + 1;
    return NULL;
}

static enum err check_place(const struct fields *job, const struct fields *worker,
                            struct store_error *why)
{
    const char *on = fields_get(job, "on"), *near = fields_get(job, "near");
    struct job_volume volume;
    if (on[0] && strcmp(on, fields_get(worker, "node")) != 0)
        return err_say(why, ERR_NOENT, "is not on the machine '%.100s' (--on)", on);
    for (uint32_t at = 0; job_next_volume(job, &at, &volume);) {
        if (volume.optional)
            continue;
        if (!has_mount(worker, &volume, false))
            return err_say(why, ERR_NOENT, "has no mount of the volume at %.300s", volume.path);
        if (strcmp(near, volume.uuid) == 0 && !fields_have(worker, "near", near))
            return err_say(why, ERR_NOENT,
                           "is not on a machine that answers reads of %.300s (--near)",
                           volume.path);
    }
    return OK;
}

static enum err check_type(const struct fields *job, const struct fields *worker,
                           struct store_error *why)
{
    const char *needs = fields_get(job, "needs"), *labels = fields_get(worker, "labels");
    if (!labels_valid(bytes_from(labels)) || !selector_matches(needs, labels))
        return err_say(why, ERR_NOENT, "has no labels that match '%.400s' (--needs)", needs);
    if (job_uses_criu(job) && !job_uses_criu(worker))
        return err_say(why, ERR_NOENT, "was not started with --checkpoint criu");
    if (job_version(job) >= JOB_VERSION_LIMITS &&
        fields_number(worker, "version") < JOB_VERSION_LIMITS)
        return err_say(why, ERR_NOENT,
                       "is too old for --memory, --timeout and --grace; upgrade it");
    return OK;
}

enum job_fit job_fit(const struct fields *job, uint32_t owner, const struct fields *worker,
                     struct store_error *why)
{
    INVARIANT(fields_number(job, "version") >= JOB_VERSION);
    if (!allows(worker, owner)) { /* J4 */
        err_say(why, ERR_ACCES, "does not run jobs of the user %u (--allow)", owner);
        return FIT_NOT;
    }
    if (check_place(job, worker, why) != OK || check_type(job, worker, why) != OK)
        return FIT_NOT;
    if (fields_get(worker, "paused")[0]) {
        err_say(why, ERR_BUSY, "takes no jobs: %.400s", fields_get(worker, "paused"));
        return FIT_PAUSED;
    }
    if (fields_number(worker, "running") >= fields_number(worker, "slots")) {
        err_say(why, ERR_BUSY, "has no free slot");
        return FIT_LATER;
    }
    return FIT_NOW;
}

bool job_wish_allows(const struct fields *wish, const struct fields *worker)
{
    const char *to = fields_get(wish, "to");
    return !fields_have(wish, "from", fields_get(worker, "id")) &&
           (!to[0] || strcmp(to, fields_get(worker, "node")) == 0);
}
