/* SPDX-License-Identifier: MIT
 *
 * reach.c: see reach.h.
 */
#include "jobs/reach.h"

#include <ctype.h>
#include <stdlib.h>
#include <unistd.h>

#define WORDS_MAX  1024u /* that are tried as paths */
#define SEPARATORS " \t\n\"'`;&|<>()=:,"

struct reach {
    struct fields *job;
    struct mounted_volumes mounts;
    struct fields links; /* outside of volumes, on the way to one: "link", "target" */
    uint32_t words;
    bool names_volume;
};

/* --- the description --- */

static void add_volume(struct fields *job, const char *key, const struct mounted_volume *volume)
{
    struct text value = {0};
    text_add(&value, "%s %s", volume->uuid, volume->dir);
    if (!fields_have(job, "volume", value.data)) {
        fields_add(job, key, value.data);
        if (volume->subdir[0])
            fields_add(job, "subdir", volume->subdir);
        if (volume->read_only)
            fields_add(job, "readonly", "yes");
    }
    text_free(&value);
}

void reach_require(struct fields *job, const struct mounted_volume *volume)
{
    add_volume(job, "volume", volume);
}

/* An addition that has no place in the sandbox is left out. */
static void keep_if_valid(struct fields *job, uint32_t count_before)
{
    if (job_check(job, NULL) != OK)
        fields_keep(job, count_before);
}

static void add_links(const struct reach *reach)
{
    const char *path, *target;
    for (uint32_t at = 0; job_next_link(&reach->links, &at, &path, &target);) {
        uint32_t count = reach->job->count;
        fields_add(reach->job, "link", path);
        fields_add(reach->job, "target", target);
        keep_if_valid(reach->job, count);
    }
}

static void add_optional_volumes(struct reach *reach)
{
    volumes_probe(&reach->mounts, PROBE_IDENTITY);
    for (uint32_t i = 0; i < reach->mounts.count; i++) {
        uint32_t count = reach->job->count;
        if (reach->mounts.list[i].uuid[0])
            add_volume(reach->job, "optional", &reach->mounts.list[i]);
        keep_if_valid(reach->job, count);
    }
}

/* --- the words of the command --- */

static void require_mount(struct reach *reach, struct mounted_volume *mount)
{
    if (!mount->uuid[0] && !volume_ask_uuid(mount))
        return;
    reach_require(reach->job, mount);
    reach->names_volume = true;
}

/* Also inside a word, which may be a shell's command line; /mnt/ab does not name /mnt/a. */
static bool mentions(const char *text, const char *dir)
{
    size_t len = strlen(dir);
    for (const char *at = text; (at = strstr(at, dir)); at++)
        if (!isalnum((unsigned char)at[len]) && (!at[len] || !strchr("-_.", at[len])))
            return true;
    return false;
}

bool reach_mentions_volume(const struct mounted_volumes *mounts, const char *text)
{
    for (uint32_t i = 0; i < mounts->count; i++)
        if (mentions(text, mounts->list[i].dir))
            return true;
    return false;
}

/* The innermost, or NULL. */
static struct mounted_volume *mount_of(const struct reach *reach, const char *path)
{
    struct mounted_volume *found = NULL;
    for (uint32_t i = 0; i < reach->mounts.count; i++) {
        struct mounted_volume *mount = &reach->mounts.list[i];
        if (job_path_within(path, mount->dir) &&
            (!found || job_path_within(mount->dir, found->dir)))
            found = mount;
    }
    return found;
}

static bool read_link(void *ctx, const char *path, char target[JOB_PATH_MAX])
{
    struct reach *reach = ctx;
    const struct mounted_volume *mount = mount_of(reach, path);
    /* The links of /proc lead elsewhere in a job. A mount point is no link, and may hang. */
    if (job_path_within(path, "/proc") || (mount && strcmp(mount->dir, path) == 0))
        return false;
    ssize_t len = readlink(path, target, JOB_PATH_MAX - 1);
    if (len <= 0)
        return false;
    target[len] = 0;
    if (!mount && !fields_have(&reach->links, "link", path)) {
        fields_add(&reach->links, "link", path);
        fields_add(&reach->links, "target", target);
    }
    return true;
}

static void try_path(struct reach *reach, const char *word, size_t len)
{
    char path[JOB_PATH_MAX], end[JOB_PATH_MAX];
    const char *dir = fields_get(reach->job, "dir");
    uint32_t links = reach->links.count;
    if (len >= sizeof path || (word[0] != '/' && strcmp(dir, JOB_IN) == 0) ||
        reach->words++ >= WORDS_MAX)
        return;
    snprintf(path, sizeof path, "%.*s", (int)len, word);
    struct mounted_volume *mount =
        job_path_follow(dir, path, &(struct link_reader){read_link, reach}, end)
            ? mount_of(reach, end)
            : NULL;
    if (mount)
        require_mount(reach, mount);
    else
        fields_keep(&reach->links, links);
}

static void search_text(struct reach *reach, const char *text)
{
    for (uint32_t i = 0; i < reach->mounts.count; i++)
        if (mentions(text, reach->mounts.list[i].dir))
            require_mount(reach, &reach->mounts.list[i]);
    if (strpbrk(text, SEPARATORS)) /* one name may contain these, too */
        try_path(reach, text, strlen(text));
    for (size_t len; *(text += strspn(text, SEPARATORS)); text += len)
        try_path(reach, text, len = strcspn(text, SEPARATORS));
}

void reach_add_volumes(struct fields *job, bool uses_files)
{
    struct reach reach = {.job = job};
    volumes_list(&reach.mounts);
    for (uint32_t i = 0, count = job->count; i < count; i++)
        if (strcmp(job->list[i].key, "arg") == 0 || strcmp(job->list[i].key, "env") == 0)
            search_text(&reach, job->list[i].value);
    add_links(&reach);
    if (uses_files || reach.names_volume)
        add_optional_volumes(&reach);
    fields_free(&reach.links);
    volumes_free(&reach.mounts);
}
