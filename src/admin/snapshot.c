/* SPDX-License-Identifier: MIT
 *
 * snapshot.c: see snapshot.h.
 */
#include "admin/snapshot.h"

#include <string.h>

#include "admin/hint.h"
#include "admin/wait.h"
#include "core/registry/records.h"
#include "node/mount/time_text.h"

struct errand *volume_errand(const struct volume_ref *volume)
{
    struct store_error error = {""};
    struct errand *errand =
        errand_reach(volume->cell->path, &volume->id, ERRAND_PATIENCE_MS, &error);
    if (!errand)
        complain("%s", error.text);
    return errand;
}

struct errand *snapshot_errand(const struct cell_home *home, const char *volume)
{
    struct store_error error = {""};
    struct errand *errand = NULL;
    if (!record_name_sound(volume))
        complain("'%s' cannot be the name of a volume; pactfs volume list says which there are",
                 volume);
    else if (!(errand = errand_open(home->path, volume, &error)))
        complain("%s", error.text);
    return errand;
}

bool errand_refuses(const struct errand *errand, enum feature feature)
{
    struct store_error why;
    if (errand_offers(errand, feature, &why) == OK)
        return false;
    complain("%s", why.text);
    return true;
}

struct fs_op *snapshot_ask(struct errand *errand, enum fs_code code, const char *name)
{
    struct fs_op *op = &errand_request(errand)->op;
    op->code = code;
    op->ino = FS_SNAPSHOTS_INO;
    if (name)
        op->name = (struct bytes){(const uint8_t *)name, strlen(name)};
    return op;
}

enum err snapshot_find(struct errand *errand, const char *name, struct snapshot_found *out)
{
    snapshot_ask(errand, FS_LOOKUP, name);
    enum err err = errand_do(errand);
    const struct fs_attr *attr = &errand_result(errand)->attr;
    *out = (struct snapshot_found){.ns = (uint64_t)attr->btime,
                                   .state = attr->ino,
                                   .uid = attr->uid,
                                   .scheduled = (attr->flags & FS_ATTR_SCHEDULED) != 0};
    return err;
}

static int refuse_undated(const char *volume, const json_t *period)
{
    char from[TIME_TEXT_MAX], to[TIME_TEXT_MAX];
    return complain("a clock was wrong, so the timestamps of '%s' do not tell its state at that "
                    "time; this holds from %s until %s. Name a snapshot instead, or choose a "
                    "file's version with: pactfs versions FILE",
                    volume,
                    answer_number(period, "from") ? time_print(answer_number(period, "from"), from)
                                                  : "an unknown time",
                    time_print(answer_number(period, "to"), to));
}

/* Nodes up to release 0.3 cannot tell, nor can a cell that the volume has left. */
static int check_dated(const struct cell_home *home, const struct mount_start *start,
                       const char *name)
{
    json_t *answer = cell_ask_patiently(
        home, cell_request("volume-undated", "volume", start->volume), CELL_ASK_MS);
    const json_t *periods = json_object_get(answer, "periods");
    int code = refusal_is_transient(answer) ? complain_answer(answer) : EXIT_DONE;
    for (size_t i = 0; i < json_array_size(periods) && code == EXIT_DONE; i++) {
        const json_t *period = json_array_get(periods, i);
        if (start->at_ns > answer_number(period, "from") &&
            start->at_ns < answer_number(period, "to"))
            code = refuse_undated(name, period);
    }
    json_decref(answer);
    return code;
}

int snapshot_or_moment(const struct cell_home *home, const char *text, struct mount_start *start)
{
    struct snapshot_found found;
    uint64_t now = time_now();
    if (!text)
        return EXIT_DONE;
    struct errand *errand = snapshot_errand(home, start->volume);
    if (!errand)
        return EXIT_FAILED;
    char name[RECORD_NAME_MAX];
    snprintf(name, sizeof name, "%s", errand_volume(errand));
    uint64_t ns;
    bool refused = !time_parse(text, now, &ns) && errand_refuses(errand, FEATURE_SNAPSHOTS);
    enum err err = refused ? ERR_NOTSUP : snapshot_find(errand, text, &found);
    errand_close(errand);
    if (refused)
        return EXIT_USAGE;
    if (err == OK) { /* its primary's clock may be ahead of the one here */
        start->at_ns = found.ns;
        start->state = found.state;
        start->snapshot = text;
        return EXIT_DONE;
    }
    if (!time_parse(text, now, &start->at_ns)) {
        complain("the volume '%s' has no snapshot %s (pactfs snapshot list %s), and that is no "
                 "moment: write one like '2026-12-21 09:30' (this machine's time), "
                 "2026-12-21T09:30:00Z or '10m ago'",
                 name, shell_word(text), name);
        return EXIT_USAGE;
    }
    return start->at_ns > now ? complain("'%s' is in the future", text)
                              : check_dated(home, start, name);
}
