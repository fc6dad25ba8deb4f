/* SPDX-License-Identifier: MIT
 *
 * top.c: see top.h.
 */
#include "node/metrics/top.h"

#include <string.h>

#include "core/metrics/shown.h"
#include "io/fuse/handles.h"
#include "io/json.h"

static uint64_t us(uint64_t ns)
{
    return ns / 1000;
}

static json_t *row_json(const struct busiest_row *row)
{
    return json_pack("{s:o, s:o, s:o, s:o, s:o, s:o}", "operations", json_number(row->count),
                     "too_many", json_number(row->over), "took_us", json_number(us(row->took_ns)),
                     "longest_us", json_number(us(row->longest_ns)), "read_bytes",
                     json_number(row->bytes_read), "written_bytes",
                     json_number(row->bytes_written));
}

/* JSON has UTF-8 alone; names of directories and programs are any bytes. */
static json_t *shown(const char *name)
{
    struct text text = {0};
    text_add_shown(&text, bytes_from(name));
    json_t *json = json_string(text_string(&text));
    text_free(&text);
    return json;
}

/* The row of `users` with this name and user; NULL: there is none yet. */
static json_t *same_user(json_t *users, const char *who, uint32_t uid)
{
    size_t i;
    json_t *user;
    json_array_foreach(users, i, user)
    {
        if (json_get_integer(user, "uid") == uid && strcmp(json_get_string(user, "who"), who) == 0)
            return user;
    }
    return NULL;
}

static void join(json_t *to, const json_t *row)
{
    const char *name;
    json_t *value;
    json_object_foreach(to, name, value)
    {
        json_int_t here = json_integer_value(value), more = json_get_integer(row, name);
        if (strcmp(name, "longest_us") == 0)
            json_integer_set(value, here > more ? here : more);
        else if (json_is_integer(value) && strcmp(name, "uid") != 0)
            json_integer_set(value, here + more);
    }
}

/* A program that runs often, each time for a moment, is one user. */
static json_t *users_json(const struct busiest_window *window)
{
    json_t *users = json_array();
    for (uint32_t i = 0; i < window->user_count; i++) {
        const struct busiest_row *row = &window->users[i];
        uint32_t uid = (uint32_t)row->key;
        json_t *user = row_json(row), *who = shown(row->name);
        json_object_set_new(user, "count", json_number(1));
        json_t *same = same_user(users, json_string_value(who), uid);
        if (same) {
            join(same, user);
            json_decref(user);
            json_decref(who);
            continue;
        }
        json_object_set_new(user, "who", who);
        json_object_set_new(user, "uid", json_number(uid));
        json_array_append_new(users, user);
    }
    return users;
}

static json_t *files_json(const struct top_volume *top, const struct busiest_window *window)
{
    json_t *files = json_array();
    struct text path = {0};
    for (uint32_t i = 0; i < window->file_count; i++) {
        const struct busiest_row *row = &window->files[i];
        json_t *file = row_json(row);
        json_object_set_new(file, "inode", json_number(row->key));
        text_clear(&path);
        if (busiest_path(top->activity->busiest, row->key, &path))
            json_object_set_new(file, "path", json_string(text_string(&path)));
        if (top->mounted && row->last)
            json_object_set_new(file, "process", json_number(row->last));
        struct fs_attr attr = {.ino = row->key, .btime = row->btime};
        if (top->alone && row->btime)
            json_object_set_new(file, "generation", json_number(handle_generation(&attr)));
        json_array_append_new(files, file);
    }
    text_free(&path);
    return files;
}

static json_t *kinds_json(const struct busiest_window *window)
{
    json_t *kinds = json_object();
    for (enum act act = 0; act < ACT_COUNT; act++)
        if (window->acts[act])
            json_object_set_new(kinds, act_name(act), json_number(window->acts[act]));
    return kinds;
}

/* Whoever hangs is seen only here: the rest is about what has ended. */
static void add_running(json_t *json, const struct mount *mount)
{
    struct mount_status status;
    enum wait_cause most = WAIT_NONE;
    mount_status(mount, &status);
    for (enum wait_cause wait = WAIT_NONE + 1; wait < WAIT_COUNT; wait++)
        if (status.awaits[wait] > (most == WAIT_NONE ? 0 : status.awaits[most]))
            most = wait;
    json_object_set_new(json, "running", json_number(status.in_flight));
    json_object_set_new(json, "oldest_us", json_number(us(status.oldest_ns)));
    if (most != WAIT_NONE)
        json_object_set_new(json, "awaits", json_string(wait_text(most)));
}

json_t *top_volume_json(const struct top_volume *top)
{
    const struct busiest_window *window = busiest_look(&top->activity->busiest, top->now_ns);
    json_t *json = json_pack("{s:o, s:o, s:b}", "volume", shown(top->volume), "at", shown(top->at),
                             "mounted", top->mounted);
    if (top->mount)
        add_running(json, top->mount);
    if (!window) {
        json_object_set_new(json, "wait_ms", json_number(BUSIEST_NS / 1000000));
        return json;
    }
    double seconds = (double)(window->until_ns - window->since_ns) / 1e9;
    json_t *rest = json_pack("{s:f, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "seconds",
                             seconds, "operations", json_number(histogram_count(&window->took)),
                             "median_us", json_number(us(histogram_quantile(&window->took, 500))),
                             "slow_us", json_number(us(histogram_quantile(&window->took, 990))),
                             "longest_us", json_number(us(window->longest_ns)), "read_bytes",
                             json_number(window->bytes_read), "written_bytes",
                             json_number(window->bytes_written), "kinds", kinds_json(window),
                             "users", users_json(window), "files", files_json(top, window));
    json_object_update(json, rest);
    json_decref(rest);
    return json;
}

json_t *top_answer(const struct top_volume *top)
{
    return json_pack("{s:b, s:[o]}", "ok", 1, "volumes", top_volume_json(top));
}
