/* SPDX-License-Identifier: MIT
 *
 * job.c: see job.h.
 */
#include "core/jobs/job.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/contract/duration.h"
#include "core/contract/size.h"
#include "core/labels/labels.h"

#define HEX_DIGITS     "0123456789abcdef"
#define PATH_BYTES_MAX 4000u

const char *const job_system_dirs[] = {"/usr",   "/bin",    "/sbin", "/lib", "/lib32",
                                       "/lib64", "/libx32", "/etc",  "/opt", NULL};

/* The sandbox's own. */
static const char *const reserved_dirs[] = {"/job", "/proc", "/dev", "/sys", "/run/criu", NULL};
/* A link may be inside of these, but not in their place. */
static const char *const private_dirs[] = {"/tmp", "/var/tmp", NULL};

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

bool job_path_of_system(const char *path)
{
    for (const char *const *dir = job_system_dirs; *dir; dir++)
        if (job_path_within(path, *dir))
            return true;
    return false;
}

const char *job_shadow_dir(const char *dir, size_t len, char name[JOB_ID_LEN + 1])
{
    snprintf(name, JOB_ID_LEN + 1, "%016llx", (unsigned long long)checksum64(dir, len, 0));
    return name;
}

uint32_t job_version(const struct fields *job)
{
    struct job_volume volume;
    if (fields_get(job, "memory")[0] || fields_get(job, "timeout")[0] ||
        fields_get(job, "grace")[0])
        return JOB_VERSION_LIMITS;
    for (uint32_t at = 0; job_next_volume(job, &at, &volume);)
        if (!volume.optional && volume.subdir[0])
            return JOB_VERSION_SUBDIR;
    return JOB_VERSION;
}

uint64_t job_grace_ms(const struct fields *job, const struct fields *cancellation)
{
    const struct fields *source =
        cancellation && fields_get(cancellation, "grace")[0] ? cancellation : job;
    const uint64_t ms =
        fields_get(source, "grace")[0] ? fields_number(source, "grace") : JOB_GRACE_MS;
    return ms < DURATION_MAX / DURATION_MS ? ms : DURATION_MAX / DURATION_MS;
}

static bool is_volume(const struct field *field)
{
    return strcmp(field->key, "volume") == 0 || strcmp(field->key, "optional") == 0;
}

/* The value of the field at *at if it has this key, which it then passes; else "". */
static const char *take_detail(const struct fields *job, uint32_t *at, const char *key)
{
    return *at < job->count && strcmp(job->list[*at].key, key) == 0 ? job->list[(*at)++].value : "";
}

bool job_next_volume(const struct fields *job, uint32_t *at, struct job_volume *out)
{
    while (*at < job->count && !is_volume(&job->list[*at]))
        (*at)++;
    if (*at >= job->count)
        return false;
    const struct field *field = &job->list[(*at)++];
    INVARIANT(is_hex(field->value, JOB_UUID_LEN, ' '));
    *out = (struct job_volume){.path = field->value + JOB_UUID_LEN + 1,
                               .optional = strcmp(field->key, "optional") == 0};
    memcpy(out->uuid, field->value, JOB_UUID_LEN);
    out->subdir = take_detail(job, at, "subdir");
    out->read_only = take_detail(job, at, "readonly")[0] != 0;
    return true;
}

bool job_next_link(const struct fields *job, uint32_t *at, const char **path, const char **target)
{
    *path = fields_next(job, "link", at);
    *target = take_detail(job, at, "target");
    return *path != NULL;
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

/* The paths of a job's volumes and links. */
struct places {
    const char *paths[JOB_PATHS_MAX + 1];
    uint32_t count;
};

/* J4: root's programs run in the sandbox, too, and must load nothing from a volume. Nor may a
 * volume or a link redirect the making of another. */
static enum err add_place(struct places *places, const char *path, struct store_error *error)
{
    if (!is_clean(path))
        return err_say(error, ERR_DECODE, "its path '%.200s' is malformed", path);
    if (places->count == JOB_PATHS_MAX)
        return err_say(error, ERR_DECODE, "it has more than %u volumes and links", JOB_PATHS_MAX);
    const char *other = overlapped(path, job_system_dirs);
    if (other || (other = overlapped(path, reserved_dirs)) ||
        (other = overlapped(path, places->paths)))
        return err_say(error, ERR_DECODE,
                       "the volume at %.200s overlaps %.200s in the sandbox. Mount it elsewhere, "
                       "for example under /srv",
                       path, other);
    places->paths[places->count++] = path;
    return OK;
}

static enum err check_volumes(const struct fields *job, struct places *places,
                              struct store_error *error)
{
    struct job_volume volume;
    for (uint32_t i = 0; i < job->count; i++) {
        const struct field *field = &job->list[i];
        if ((is_volume(field) && !is_hex(field->value, JOB_UUID_LEN, ' ')) ||
            (strcmp(field->key, "subdir") == 0 && !is_clean(field->value)))
            return err_say(error, ERR_DECODE, "its volume '%.200s' is malformed", field->value);
    }
    for (uint32_t at = 0, needed = 0; job_next_volume(job, &at, &volume);) {
        if (!volume.optional && needed++ == JOB_VOLUMES_MAX)
            return err_say(error, ERR_DECODE, "it names more than %u volumes", JOB_VOLUMES_MAX);
        if (add_place(places, volume.path, error) != OK)
            return ERR_DECODE;
    }
    return OK;
}

static enum err check_links(const struct fields *job, struct places *places,
                            struct store_error *error)
{
    const char *path, *target;
    for (uint32_t at = 0; job_next_link(job, &at, &path, &target);) {
        bool malformed = !target[0] || strlen(target) > PATH_BYTES_MAX;
        for (const char *const *dir = private_dirs; *dir; dir++)
            malformed |= job_path_within(*dir, path);
        if (malformed)
            return err_say(error, ERR_DECODE, "its link '%.200s' is malformed", path);
        if (add_place(places, path, error) != OK)
            return ERR_DECODE;
    }
    return OK;
}

static enum err check_environment(const struct fields *job, struct store_error *error)
{
    uint32_t at = 0;
    const char *one;
    while ((one = fields_next(job, "env", &at)))
        if (one[0] == '=' || !strchr(one, '='))
            return err_say(error, ERR_DECODE, "its variable '%.200s' is not NAME=VALUE", one);
    for (at = 0; (one = fields_next(job, "shadow", &at));)
        if (!is_clean(one))
            return err_say(error, ERR_DECODE, "its program '%.200s' is malformed", one);
    return OK;
}

/* A limit that cannot be read must not pass for none. */
static bool is_limit(const char *text, uint64_t most)
{
    return !text[0] || (text[0] != '0' && !text[strspn(text, "0123456789")] &&
                        strtoull(text, NULL, 10) <= most);
}

enum err job_check(const struct fields *job, struct store_error *error)
{
    const char *near = fields_get(job, "near"), *checkpoint = fields_get(job, "checkpoint");
    const char *needs = fields_get(job, "needs");
    uint64_t version = fields_number(job, "version");
    struct places places = {0};
    if (version < JOB_VERSION || version > JOB_VERSION_NEWEST)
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
    if (!is_limit(fields_get(job, "memory"), SIZE_MOST) ||
        !is_limit(fields_get(job, "timeout"), DURATION_MAX / DURATION_MS))
        return err_say(error, ERR_DECODE, "its limit of memory or time is malformed");
    if (needs[0] && selector_check(needs, error) != OK)
        return ERR_DECODE;
    enum err err = check_environment(job, error);
    if (err == OK)
        err = check_volumes(job, &places, error);
    return err == OK ? check_links(job, &places, error) : err;
}
