/* SPDX-License-Identifier: MIT
 *
 * settle.c: people have looked at a conflict: it is forgotten, or of two versions one stays.
 */
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "admin/hint.h"
#include "cli/conflicts/conflicts.h"
#include "core/replica/reconcile/replay.h"
#include "core/wire/listings.h"
#include "io/json_name.h"

/* --- which --- */

static bool fits(const char *pattern, const char *path)
{
    return fnmatch(pattern, strchr(pattern, '/') ? path : strrchr(path, '/') + 1, 0) == 0;
}

/* The path of the file beside which it lies. False: it lies beside none. */
static bool file_of(const struct conflict *one, struct text *out)
{
    if (one->first)
        text_add(out, "%.*s%s", (int)(strlen(one->path) - strlen(one->name)), one->path,
                 one->first);
    return one->first != NULL;
}

bool conflict_meant(const char *const *patterns, const struct conflict *one)
{
    struct text file = {0};
    bool beside = file_of(one, &file), meant = !*patterns;
    for (; *patterns && !meant; patterns++)
        meant = fits(*patterns, one->path) || (beside && fits(*patterns, text_string(&file)));
    text_free(&file);
    return meant;
}

/* --- forgetting --- */

enum err conflict_forget(struct conflicts *c, const struct conflict *one)
{
    struct fs_op *op = &errand_request(c->errand)->op;
    dismissal_encode((struct dismissal){.kind = DISMISS_CONFLICT, .conflict_key = one->key}, op);
    enum err err = errand_do(c->errand);
    return err == ERR_NOENT ? OK : err; /* somebody else was faster */
}

/* --- of two versions, one stays --- */

struct settling {
    const char *const *patterns;
    const char *who; /* whose version stays; NULL: both do */
    bool dry, json;
    uint32_t count;
    json_t *paths, *lost, *left_paths; /* of conflicts; of versions that go; [{path, why}] */
};

/* NULL: there is no such name. Valid until the next question. */
static const struct fs_attr *look_up(struct conflicts *c, uint64_t dir, struct bytes name)
{
    struct fs_op *op = &errand_request(c->errand)->op;
    op->code = FS_LOOKUP;
    op->ino = dir;
    op->name = name;
    return errand_do(c->errand) == OK ? &errand_result(c->errand)->attr : NULL;
}

/* The version that lies beside takes the file's place, or else it goes. */
static enum err keep_one(struct conflicts *c, const struct conflict *one, enum version stays)
{
    struct fs_op *op = &errand_request(c->errand)->op;
    op->code = stays == VERSION_BESIDE ? FS_RENAME : FS_UNLINK;
    op->ino = one->dir;
    op->name = bytes_from(one->name);
    if (stays == VERSION_BESIDE) {
        op->ino2 = one->dir;
        op->name2 = bytes_from(one->first);
    }
    return errand_do(c->errand);
}

static void leave(struct settling *s, const struct conflict *one, const char *why)
{
    json_array_append_new(s->left_paths,
                          json_pack("{s:o, s:s}", "path", json_name(one->path), "why", why));
    if (!s->json)
        printf("%s stays as it is: %s\n", shell_word(one->path), why);
}

/* `goes`: the path of the version that is lost; NULL: none is. */
static void note(struct settling *s, const struct conflict *one, const char *goes)
{
    s->count++;
    json_array_append_new(s->paths, json_name(one->path));
    if (goes)
        json_array_append_new(s->lost, json_name(goes));
    if (s->dry && !s->json && (goes || !s->who))
        printf("%s: %s\n", goes ? "would be lost" : "would be forgotten",
               shell_word(goes ? goes : one->path));
}

/* Why nothing is chosen, a part of a sentence; NULL: it is. `named`: what has the name, or NULL. */
static const char *no_choice(enum version stays, bool folder, const struct fs_attr *named)
{
    if (stays == VERSION_NEITHER)
        return "its versions cannot be told apart by that machine; the machines that stayed "
               "connected are called 'others'";
    if (stays == VERSION_NAMED && !named)
        return "it is the only version that is left";
    if (folder || (stays == VERSION_BESIDE && named && S_ISDIR(named->mode)))
        return "a directory would be lost; rename or remove that yourself";
    return NULL;
}

/* Is another copy of the same file by the same machine meant, too? Each would replace the last. */
static bool has_sibling(struct conflicts *c, const struct conflict *one, const struct settling *s)
{
    for (const struct conflict *other = c->all; other < c->all + c->count; other++) {
        if (other->dir != one->dir || other->ino == one->ino || !other->first ||
            strcmp(other->first, one->first) != 0 || !conflict_meant(s->patterns, other))
            continue;
        if (look_up(c, other->dir, bytes_from(other->name)) &&
            conflicts_version(c, other, s->who) == VERSION_BESIDE)
            return true;
    }
    return false;
}

static enum err choose(struct conflicts *c, const struct conflict *one, struct settling *s)
{
    struct text file = {0};
    const struct fs_attr *attr = look_up(c, one->dir, bytes_from(one->name));
    if (!attr || attr->ino != one->ino || !file_of(one, &file))
        return OK; /* there is no choice, or no more */
    enum version stays = conflicts_version(c, one, s->who);
    bool folder = S_ISDIR(attr->mode);
    bool several = stays == VERSION_BESIDE && has_sibling(c, one, s);
    const struct fs_attr *named = look_up(c, one->dir, bytes_from(one->first));
    const char *why = several
                          ? "that machine has several conflict copies of the file; name just one"
                          : no_choice(stays, folder && (named || stays == VERSION_NAMED), named);
    const char *goes = stays == VERSION_NAMED ? one->path : named ? text_string(&file) : NULL;
    enum err err = why || s->dry ? OK : keep_one(c, one, stays);
    if (why)
        leave(s, one, why);
    else if (err == OK)
        note(s, one, goes);
    text_free(&file);
    if (err == OK && !why && !s->dry)
        err = conflict_forget(c, one);
    return err == ERR_NOENT ? OK : err; /* somebody else was faster */
}

static enum err forget(struct conflicts *c, const struct conflict *one, struct settling *s)
{
    enum err err = s->dry ? OK : conflict_forget(c, one);
    if (err == OK)
        note(s, one, NULL);
    return err;
}

static void say(const struct settling *s)
{
    const char *is = s->count == 1 ? "is" : "are", *plural = s->count == 1 ? "" : "s";
    if (s->json)
        print_json(json_pack("{s:b, s:I, s:b, s:O, s:O, s:O}", "ok",
                             !json_array_size(s->left_paths), "forgotten", (json_int_t)s->count,
                             "dry_run", s->dry, "paths", s->paths, "lost", s->lost, "left",
                             s->left_paths));
    else if (s->who)
        printf("of %u file%s one version %s\n", s->count, plural, s->dry ? "would stay" : "stays");
    else
        printf("%u conflict%s %s forgotten; the files stay as they are\n", s->count, plural,
               s->dry ? "would be" : is);
}

enum err conflicts_settle(struct conflicts *c, const struct arguments *arguments, const char *who,
                          int *code)
{
    struct settling s = {.patterns = arguments->words + (who ? 2 : 1),
                         .who = who,
                         .dry = option_given(arguments, "--dry-run"),
                         .json = option_given(arguments, "--json"),
                         .paths = json_array(),
                         .lost = json_array(),
                         .left_paths = json_array()};
    enum err err = OK;
    for (uint32_t i = 0; i < c->count && !err; i++)
        if (conflict_meant(s.patterns, &c->all[i]))
            err = (s.who ? choose : forget)(c, &c->all[i], &s);
    if (err == OK)
        say(&s);
    *code = json_array_size(s.left_paths) ? EXIT_FAILED : EXIT_DONE;
    json_decref(s.paths);
    json_decref(s.lost);
    json_decref(s.left_paths);
    return err;
}
