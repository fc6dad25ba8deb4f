/* SPDX-License-Identifier: MIT
 *
 * job.c: see job.h.
 */
#include "core/jobs/job.h"

#include "core/base/assert.h"
#include "core/labels/labels.h"

#define HEX_DIGITS     "0123456789abcdef"
#define PATH_BYTES_MAX 4000u

const char *const job_system_dirs[] = {"/usr",   "/bin",    "/sbin", "/lib", "/lib32",
                                       "/lib64", "/libx32", "/etc",  "/opt", NULL};

/* The sandbox's own. */
static const char *const reserved_dirs[] = {"/job", "/proc", "/dev", "/sys", "/run/criu", NULL};

static bool is_hex(const char *text, size_t len, char end)
{
    return strspn(text, HEX_DIGITS) == len && text[len] == end;
}

bool job_id_valid(const char *id)
{
    return is_hex(id, JOB_ID_LEN, 0);
}

bool job_uses_criu(const struct fields *job)
{
    return strcmp(fields_get(job, "checkpoint"), JOB_CRIU) == 0;
}

int job_signal_index(const char *name)
{
    static const char *const names[JOB_SIGNALS] = {"HUP", "INT", "TERM", "USR1", "USR2"};
    for (int i = 0; i < JOB_SIGNALS; i++)
        if (strcmp(name, names[i]) == 0)
            return i;
    return -1;
}

bool job_path_within(const char *inner, const char *outer)
{
    size_t len = strlen(outer);
    return strncmp(inner, outer, len) == 0 && (!inner[len] || inner[len] == '/');
}

bool job_next_volume(const struct fields *job, uint32_t *at, struct job_volume *out)
{
    const char *value = fields_next(job, "volume", at);
    if (!value)
        return false;
    INVARIANT(is_hex(value, JOB_UUID_LEN, ' '));
    *out = (struct job_volume){.path = value + JOB_UUID_LEN + 1};
    memcpy(out->uuid, value, JOB_UUID_LEN);
    return true;
}

/* Absolute, not the root, and without ".", ".." or an empty component. */
static bool is_clean(const char *path)
{
    if (path[0] != '/' || strlen(path) > PATH_BYTES_MAX)
        return false;
    for (size_t len; *path++; path += len) {
        len = strcspn(path, "/");
        if (len <= 2 && strspn(path, ".") >= len)
            return false;
    }
    return true;
}

static const char *overlapped(const char *path, const char *const *dirs)
{
    for (; *dirs; dirs++)
        if (job_path_within(path, *dirs) || job_path_within(*dirs, path))
            return *dirs;
    return NULL;
}

/* J4: root's programs run in the sandbox, too, and must load nothing from a volume. */
static enum err check_volumes(const struct fields *job, struct store_error *error)
{
    const char *paths[JOB_VOLUMES_MAX + 1] = {NULL}, *value;
    for (uint32_t at = 0, count = 0; (value = fields_next(job, "volume", &at));) {
        if (!is_hex(value, JOB_UUID_LEN, ' ') || !is_clean(value + JOB_UUID_LEN + 1))
            return err_say(error, ERR_DECODE, "its volume '%.200s' is malformed", value);
        if (count == JOB_VOLUMES_MAX)
            return err_say(error, ERR_DECODE, "it names more than %u volumes", JOB_VOLUMES_MAX);
        const char *path = value + JOB_UUID_LEN + 1, *other = overlapped(path, job_system_dirs);
        if (other || (other = overlapped(path, reserved_dirs)) || (other = overlapped(path, paths)))
            return err_say(error, ERR_DECODE,
                           "the volume at %.200s overlaps %.200s in the sandbox. Mount it "
                           "elsewhere, for example under /srv",
                           path, other);
        paths[count++] = path;
    }
    return OK;
}

static enum err check_environment(const struct fields *job, struct store_error *error)
{
    uint32_t at = 0;
    for (const char *one; (one = fields_next(job, "env", &at));)
        if (one[0] == '=' || !strchr(one, '='))
            return err_say(error, ERR_DECODE, "its variable '%.200s' is not NAME=VALUE", one);
    return OK;
}

enum err job_check(const struct fields *job, struct store_error *error)
{
    const char *near = fields_get(job, "near"), *checkpoint = fields_get(job, "checkpoint");
    const char *needs = fields_get(job, "needs");
    if (fields_number(job, "version") != JOB_VERSION)
        return err_say(error, ERR_DECODE, "its description is damaged, or of another version");
    if (!fields_get(job, "arg")[0])
        return err_say(error, ERR_DECODE, "it has no command");
    if (!is_clean(fields_get(job, "dir")))
        return err_say(error, ERR_DECODE, "its working directory is malformed");
    if (near[0] && !is_hex(near, JOB_UUID_LEN, 0))
        return err_say(error, ERR_DECODE, "the volume of its --near is malformed");
    if (checkpoint[0] && !job_uses_criu(job) && job_signal_index(checkpoint) < 0)
        return err_say(error, ERR_DECODE,
                       "--checkpoint takes criu, USR1, USR2, TERM, INT or HUP, not '%.100s'",
                       checkpoint);
    if (needs[0] && selector_check(needs, error) != OK)
        return ERR_DECODE;
    enum err err = check_environment(job, error);
    return err == OK ? check_volumes(job, error) : err;
}
