/* SPDX-License-Identifier: MIT
 *
 * restore_preview.c: see restore_preview.h.
 */
#include "cli/restore_preview.h"

#include <unistd.h>

#include "admin/dry_run.h"
#include "io/json_name.h"

struct preview {
    json_t *existing, *obstacles;
    size_t added, arrived, taken, below, other_owners;
    struct text path;
};

static void add_obstacle(struct preview *p, const char *path, const char *why)
{
    json_array_append_new(p->obstacles,
                          json_pack("{s:o, s:s}", "path", json_name(path), "reason", why));
    printf("cannot restore: %s: %s\n", path, why);
}

static void add_step(struct preview *p, const struct plan_step *step)
{
    const struct fs_attr *attr = &step->node->item.attr;
    const bool is_file = !bt_is_dir(step->node);
    const bool is_taken = step->fate == FATE_KEEP || step->fate == FATE_REPLACE;
    p->added += is_file && (step->fate == FATE_ADD || step->fate == FATE_REWRITE);
    p->arrived += step->fate == FATE_ARRIVED;
    p->below += is_file && step->fate == FATE_BELOW;
    p->taken += is_taken;
    p->other_owners +=
        geteuid() != 0 && (plan_writes(step) || step->gets_metadata) &&
        (attr->uid != geteuid() || (attr->gid != getegid() && !group_member(attr->gid)));
    if (!is_taken && !step->obstacle)
        return;
    text_clear(&p->path);
    plan_add_path(&p->path, step->dir, step->name);
    if (is_taken) {
        json_array_append_new(p->existing, json_name(p->path.data));
        printf("exists: %s\n", p->path.data);
    }
    if (step->obstacle && step->fate != FATE_KEEP)
        add_obstacle(p, p->path.data, step->obstacle);
}

static void summarize(const struct preview *p, const struct restore *r, struct text *out)
{
    text_add(out, "add %zu files to %s, and %s %zu that exist", p->added, r->dir,
             r->replace ? "replace" : "keep", p->taken);
    if (p->taken && !r->replace)
        text_add(out, ", which are not restored without --overwrite");
    if (p->arrived)
        text_add(out, "; %zu have arrived in an earlier run", p->arrived);
    if (p->below)
        text_add(out, "; %zu are left out with their directories", p->below);
    if (p->other_owners)
        text_add(out, "; %zu would not get their owner or group, which needs root",
                 p->other_owners);
}

static int refuse(const struct arguments *arguments, json_t *details, const char *summary)
{
    const size_t count = json_array_size(json_object_get(details, "obstacles"));
    json_t *error = json_sprintf("%zu files or directories cannot be restored", count);
    complain("%s. The command would only %s", json_string_value(error), summary);
    json_object_update_new(details,
                           json_pack("{s:b, s:b, s:o}", "ok", 0, "dry_run", 1, "error", error));
    if (option_given(arguments, "--json"))
        print_json(details);
    else
        json_decref(details);
    return EXIT_FAILED;
}

int restore_print_plan(const struct arguments *arguments, const struct restore *r,
                       const struct restore_plan *plan, json_t *settings, bool applies)
{
    struct preview p = {.existing = json_array(), .obstacles = json_array()};
    struct text summary = {0};
    for (uint32_t i = 0; i < plan->dir_count; i++)
        add_step(&p, &plan->dirs[i]);
    for (uint32_t i = 0; i < plan->file_count; i++)
        add_step(&p, &plan->files[i]);
    if (plan->strays)
        add_obstacle(&p, ".", RESTORE_STRAYS);
    summarize(&p, r, &summary);
    if (applies)
        text_add(&summary, "; the volume would get the backup's contract, quotas and labels");
    json_t *details = json_pack("{s:o, s:o, s:I, s:I, s:O?}", "existing", p.existing, "obstacles",
                                p.obstacles, "added", (json_int_t)p.added, "arrived",
                                (json_int_t)p.arrived, "settings", settings);
    const int code = json_array_size(p.obstacles)
                         ? refuse(arguments, details, summary.data)
                         : dry_run_report(arguments, details, "%s", summary.data);
    text_free(&summary);
    text_free(&p.path);
    return code;
}
