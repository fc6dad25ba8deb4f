/* SPDX-License-Identifier: MIT
 *
 * log_return.c: see log_return.h.
 */
#include "core/cell/log_return.h"

#include <inttypes.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/cell/controllers.h"
#include "core/cell/edit.h"
#include "core/contract/returning.h"

#define MIB         (UINT64_C(1) << 20)
#define SPARE_BYTES (64 * MIB) /* that a log needs beside the data, */
#define SPARE_SHARE 16u        /* and this part of it for its index and checksums */
#define LOOK_EVERY  30u        /* ticks, for RN3: each look takes a volume from its thread */

/* --- RN1 --- */

static uint64_t in_mib(uint64_t bytes)
{
    return (bytes + MIB - 1) / MIB;
}

bool log_return_begins(const struct cell_volume *volume, const char *text, struct contract *after)
{
    struct contract_fault fault;
    return cell_has_chunks(volume) && !cell_returns(volume) && text &&
           contract_parse(bytes_from(text), after, &fault) == OK && after->data == DATA_LOG &&
           contract_change_legal(&volume->contract, after, &fault) == OK;
}

enum err log_return_check_size(const struct return_data *data, uint64_t size_bytes,
                               struct store_error *why)
{
    uint64_t bytes =
        data->log_bytes + data->tally.live_bytes + (data->keeps_chunks ? data->tally.bytes : 0);
    if (!size_bytes || !data->tally.live_bytes || bytes <= size_bytes)
        return OK;
    return err_say(why, ERR_NOSPC,
                   "With its data in the log, the volume would take %" PRIu64 " MiB, which is "
                   "more than its size. Raise 'size', or delete files or snapshots.",
                   in_mib(bytes));
}

enum err log_return_check_replica(const struct return_data *data,
                                  const struct return_replica *replica, struct store_error *why)
{
    uint64_t live = data->tally.live_bytes, freed = data->keeps_chunks ? 0 : replica->chunk_bytes;
    uint64_t needed =
        live ? live - (freed < live ? freed : live) + live / SPARE_SHARE + SPARE_BYTES : 0;
    if (!replica->answers)
        return err_say(
            why, ERR_UNREACHABLE,
            "With data = log every replica holds all data, and the one on %s does not report "
            "its free space. Start that node, or move its replica.",
            replica->name);
    if (!replica->is_open)
        return err_say(
            why, ERR_BUSY,
            "The replica on %s cannot return to data = log: it is not open yet. Try again.",
            replica->name);
    if (replica->available < needed)
        return err_say(why, ERR_NOSPC,
                       "With data = log every replica holds all data. The one on %s needs %" PRIu64
                       " MiB of free space for that, and has %" PRIu64
                       " MiB. Free space there, delete "
                       "files, or move the replica.",
                       replica->name, in_mib(needed), replica->available / MIB);
    return OK;
}

/* --- RN2, RN3 --- */

static bool is_led_here(const struct plane *plane, const struct cell_volume *volume)
{
    return volume && volume_is_live(volume) && !volume->gone && volume->view_revision &&
           volume->view.primary == plane->catalog.self;
}

/* The text that the volume's contract has to get; NULL: it stays. */
static const char *due_text(struct plane *plane, const struct cell_volume *volume,
                            char out[CONTRACT_PRINT_MAX])
{
    struct contract during;
    struct contract_fault fault;
    INVARIANT(is_led_here(plane, volume)); /* RN2 */
    if (cell_has_chunks(volume) && !cell_returns(volume))
        return NULL;
    enum chunks_left left = plane->ops->chunks_left(plane, volume);
    if (MUTANT(return_ends_uncounted) && left == CHUNKS_LEFT_UNKNOWN)
        left = CHUNKS_LEFT_NONE;
    if (cell_returns(volume))
        return left == CHUNKS_LEFT_NONE ? contract_print_returned(&volume->contract, out) : NULL;
    if (left != CHUNKS_LEFT_SOME)
        return NULL;
    contract_print_returning(&volume->contract, out);
    return contract_parse(bytes_from(out), &during, &fault) == OK ? out : NULL;
}

struct rewording {
    struct edit edit; /* first */
    uint8_t uuid[16];
};

static enum err reword(struct edit *edit)
{
    const uint8_t *uuid = ((struct rewording *)edit)->uuid;
    const struct cell_volume *volume = edit_read_volume(edit, uuid);
    char key[REGISTRY_KEY_MAX + 1], text[CONTRACT_PRINT_MAX];
    if (!is_led_here(edit->plane, volume) || !due_text(edit->plane, volume, text))
        return OK;
    struct record_volume record = volume->record;
    record.contract = bytes_from(text);
    record.returns_to_log = !cell_has_chunks(volume); /* RN3; else RN2 */
    INVARIANT(record.returns_to_log != cell_returns(volume));
    edit_expect(edit, record_key_uuid(key, "view", uuid), volume->view_revision);
    edit_put_volume(edit, &record);
    return OK;
}

static void reworded(struct edit *edit, enum err err)
{
    (void)err; /* the next tick tries again */
    free(edit);
}

void log_return_tick(struct plane *plane)
{
    char text[CONTRACT_PRINT_MAX];
    bool looks = plane->return_ticks++ % LOOK_EVERY == 0;
    for (const struct cell_volume *v = plane->catalog.volumes; v; v = v->next) {
        if (!is_led_here(plane, v) || !(looks || cell_returns(v)) || !due_text(plane, v, text))
            continue;
        struct rewording *rewording = edit_new(sizeof *rewording, plane, reword, reworded);
        memcpy(rewording->uuid, v->record.identity.uuid, sizeof rewording->uuid);
        edit_begin(&rewording->edit);
    }
}
