/* SPDX-License-Identifier: MIT
 *
 * merge.c: pactfs conflict merge: of two versions of a file one is made. This machine does it
 * once, and what comes of it is an ordinary change of the volume, which has seen both.
 */
#include <stdio.h>
#include <string.h>

#include "admin/hint.h"
#include "cli/conflicts/conflicts.h"
#include "core/replica/reconcile/replay.h"
#include "io/json_name.h"

#define NO_ANCESTOR                                                                               \
    "the volume has no common ancestor of them, so deleted lines would come back. Merge them by " \
    "hand, or add --from-empty if both sides created the file"

struct outcome {
    uint32_t merged;
    uint32_t left;
    json_t *merged_paths, *left_paths;
    bool json, dry, from_empty;
};

/* Of errors that are about this file alone; NULL: it is about more. */
static const char *reason(enum err err)
{
    switch (err) {
    case ERR_NOENT:
        return "one of the two versions is gone";
    case ERR_ISDIR:
        return "they are directories; rename the one that stays";
    case ERR_FBIG:
        return "it is larger than 16 MiB";
    case ERR_ABORTED:
        return "it was changed meanwhile; try again";
    case ERR_ACCES:
    case ERR_PERM:
        return "you may not read and write both versions";
    default:
        return NULL;
    }
}

static void note(struct outcome *o, const struct conflict *one, const char *why)
{
    o->merged += !why;
    o->left += why != NULL;
    if (o->json && why)
        json_array_append_new(o->left_paths,
                              json_pack("{s:o, s:s}", "path", json_name(one->path), "why", why));
    else if (o->json)
        json_array_append_new(o->merged_paths, json_name(one->path));
    else if (why)
        complain("%s (a conflict copy) and its file stay as they are: %s", shell_word(one->path),
                 why);
    else if (o->dry)
        printf("would be merged: %s\n", shell_word(one->path));
}

static enum err merge_one(struct conflicts *c, const struct conflict *one, const char *procedure,
                          struct outcome *o)
{
    struct pair pair;
    struct text merged = {0};
    const char *why = NULL;
    enum err err = pair_read(c, one, &pair);
    if (err == OK)
        why = pair.known || o->from_empty ? procedure_run(procedure, &pair, &merged) : NO_ANCESTOR;
    if (err == OK && !why && !o->dry) {
        struct bytes bytes = {(const uint8_t *)text_string(&merged), merged.len};
        err = pair_replace(c, one, &pair, bytes);
    }
    pair_free(&pair);
    text_free(&merged);
    if (err == OK && !why && !o->dry)
        err = conflict_forget(c, one);
    if (err != OK)
        why = reason(err);
    if (err != OK && !why)
        return err;
    note(o, one, why);
    return OK;
}

static void say(const struct outcome *o)
{
    if (o->json)
        print_json(json_pack("{s:b, s:b, s:o, s:o}", "ok", o->left == 0, "dry_run", o->dry,
                             "merged", o->merged_paths, "left", o->left_paths));
    else if (o->merged || !o->left)
        printf("%u file%s %s merged\n", o->merged, o->merged == 1 ? "" : "s",
               o->dry           ? "would be"
               : o->merged == 1 ? "is"
                                : "are");
}

enum err conflicts_merge(struct conflicts *c, const struct arguments *arguments, int *code)
{
    const char *procedure = arguments->words[1];
    struct outcome o = {.json = option_given(arguments, "--json"),
                        .dry = option_given(arguments, "--dry-run"),
                        .from_empty = option_given(arguments, "--from-empty")};
    enum err err = OK;
    if (o.json) {
        o.merged_paths = json_array();
        o.left_paths = json_array();
    }
    for (uint32_t i = 0; i < c->count && err == OK; i++)
        if (c->all[i].fate == APART_BESIDE && !c->all[i].settled &&
            conflict_meant(arguments->words + 2, &c->all[i]))
            err = merge_one(c, &c->all[i], procedure, &o);
    if (err == OK) {
        say(&o);
    } else {
        json_decref(o.merged_paths);
        json_decref(o.left_paths);
    }
    *code = o.left ? EXIT_FAILED : EXIT_DONE;
    return err;
}
