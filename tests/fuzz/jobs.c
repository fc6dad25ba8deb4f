/* SPDX-License-Identifier: MIT
 *
 * jobs.c: the files of a job queue: a job's description, a worker's advertisement, and the names in
 * a job's directory.
 */
#include <stdio.h>

#include "core/base/assert.h"
#include "core/jobs/match.h"
#include "core/jobs/path.h"
#include "core/jobs/state.h"
#include "fuzz.h"

#define UUID "0123456789abcdef0123456789abcdef"

/* J4 */
static void check_volumes(const struct fields *job)
{
    struct job_volume volume;
    for (uint32_t at = 0; job_next_volume(job, &at, &volume);) {
        INVARIANT(volume.path[0] == '/' && volume.path[1] && !strstr(volume.path, "/../"));
        for (const char *const *dir = job_system_dirs; *dir; dir++)
            INVARIANT(!job_path_within(volume.path, *dir));
    }
}

static bool read_link(void *ctx, const char *path, char target[JOB_PATH_MAX])
{
    const char *link, *leads_to;
    for (uint32_t at = 0; job_next_link(ctx, &at, &link, &leads_to);)
        if (strcmp(link, path) == 0)
            return snprintf(target, JOB_PATH_MAX, "%s", leads_to) > 0;
    return false;
}

static void check_paths(struct fields *job)
{
    char end[JOB_PATH_MAX];
    if (job_path_follow(fields_get(job, "dir"), fields_get(job, "arg"),
                        &(struct link_reader){read_link, job}, end))
        INVARIANT(!strstr(end, "/../") && !strstr(end, "//") && (!end[0] || end[0] == '/'));
}

static void check_state(const struct fields *fields)
{
    struct job_state state = {0};
    for (uint32_t i = 0; i < fields->count; i++)
        job_state_add(&state, fields->list[i].value);
    enum job_step step = job_next_step(&state);
    if (step == STEP_FENCE)
        INVARIANT(job_fence_number(&state) > state.newest[ENTRY_LOST]);
    if (step == STEP_BEGIN)
        INVARIANT(job_begin_number(&state) > job_resume_number(&state, fields));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fields fields;
    struct text again = {0};
    struct store_error error = {""};
    if (!fields_decode((struct bytes){data, size}, &fields)) {
        INVARIANT(fields.count == 0);
        return 0;
    }
    fields_encode(&fields, &again);
    INVARIANT(again.len == size && (!size || memcmp(again.data, data, size) == 0)); /* JF1 */
    if (job_check(&fields, &error) == OK) {
        check_volumes(&fields);
        check_paths(&fields);
        INVARIANT(job_grace_ms(&fields, &fields) < UINT64_MAX / 2);
        job_gets_write_access(&fields, &fields);
        /* It is its own worker, since the keys of both can be in one file. */
        enum job_fit fit = job_fit(&fields, 7, &fields, &error);
        INVARIANT(fit == FIT_NOW ? fields_have(&fields, "user", "7") : error.text[0] != 0);
    } else {
        INVARIANT(error.text[0]);
    }
    job_wish_allows(&fields, &fields);
    job_deferral("0123456789abcdef", 7, &fields);
    check_state(&fields);
    text_free(&again);
    fields_free(&fields);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    static const char *const seeds[] = {
        ("version 1\narg sh\narg a\\nb\\\\\nenv A=b\ndir /job/in\nvolume " UUID " /srv/usr\n"
         "volume " UUID " /optx/a\nnear " UUID "\ncheckpoint USR1\nuser 7\n"),
        ("version 1\narg x\ndir /x\non a\nneeds gpu=yes,!b\ncheckpoint criu\nuser 7\nnode a\n"
         "labels gpu=yes\\n\nslots 2\nrunning 1\nid a.1\nfrom a.2\nto a\n"),
        ("version 2\narg ../l/f\ndir /x\nvolume " UUID
         " /a\nsubdir /b\nreadonly yes\noptional " UUID
         " /c\nlink /l\ntarget a/..\nuser 7\nmount " UUID " rw /b\ndeferred 7 full\n"),
        "version 3\narg x\ndir /x\nmemory 9\ntimeout 8\ngrace 0\nshadow /a/x\nuser 7\n",
        "name attempt.3\nname lost.1\nname saved.2\n",
        "name stopped.999999999\nname result\n"};
    if (number >= sizeof seeds / sizeof *seeds)
        return 0;
    memcpy(out, seeds[number], strlen(seeds[number]));
    return strlen(seeds[number]);
}
