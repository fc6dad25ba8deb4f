/* SPDX-License-Identifier: MIT
 *
 * identity.c: the file `format` of a store directory: which volume it is and which version of the
 * format it has.
 */
#include <pactfs.pb-c.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/store/store_private.h"

#define FORMAT_MAX 4096u

static uint64_t format_checksum(Pactfs__Format *message)
{
    uint8_t packed[FORMAT_MAX];
    uint64_t was = message->checksum;
    message->checksum = 0;
    INVARIANT(pactfs__format__get_packed_size(message) <= sizeof packed);
    size_t len = pactfs__format__pack(message, packed);
    message->checksum = was;
    return checksum64(packed, len, 0);
}

static enum err decode(const uint8_t *data, size_t len, struct store_identity *out,
                       uint32_t *segment_bytes)
{
    struct arena arena;
    arena_init(&arena);
    ProtobufCAllocator allocator = arena_allocator(&arena);
    Pactfs__Format *message = pactfs__format__unpack(&allocator, len, data);
    enum err err = ERR_NOT_A_STORE;
    if (message && message->version > FORMAT_FULL_HOARD) {
        err = ERR_NEWER_FORMAT;
    } else if (message && message->uuid.len == 16 &&
               message->checksum == format_checksum(message) && message->segment_bytes >= 65536 &&
               message->segment_bytes <= UINT32_C(1) << 30) {
        memcpy(out->uuid, message->uuid.data, 16);
        out->salt = message->salt;
        out->created = message->created;
        out->format = message->version;
        *segment_bytes = message->segment_bytes;
        err = OK;
    }
    arena_free(&arena);
    return err;
}

enum err store_identity_read(struct env *env, const char *path, struct store_identity *out,
                             uint32_t *segment_bytes, struct store_error *error)
{
    char name[STORE_PATH_MAX];
    uint8_t data[FORMAT_MAX];
    struct env_file *file;
    size_t got = 0;
    snprintf(name, sizeof name, "%s/format", path);
    enum err err = env->ops->file_open(env, name, ENV_READ, &file);
    if (err == ERR_NOENT || err == ERR_NOTDIR)
        return err_say(error, ERR_NOT_A_STORE, "%s is not a PactFS store: it has no file 'format'.",
                       path);
    if (err)
        return err_say(error, err, "%s cannot be opened: %s.", name, err_text(err));
    err = env->ops->file_read(file, 0, data, sizeof data, &got);
    env->ops->file_close(file);
    if (err)
        return err_say(error, err, "%s cannot be read: %s.", name, err_text(err));
    err = decode(data, got, out, segment_bytes);
    if (err == ERR_NEWER_FORMAT)
        return err_say(
            error, err,
            "%s was written by a newer version of PactFS. Use that version; nothing was changed.",
            path);
    if (err)
        return err_say(
            error, err,
            "%s is damaged or not a PactFS store: the file 'format' cannot be understood.", path);
    return OK;
}

enum err store_identity_write(struct env *env, const char *path,
                              const struct store_identity *identity, uint32_t segment_bytes)
{
    Pactfs__Format message = PACTFS__FORMAT__INIT;
    uint8_t uuid[16], packed[FORMAT_MAX];
    char name[STORE_PATH_MAX], draft[STORE_PATH_MAX];
    struct env_file *file;
    memcpy(uuid, identity->uuid, sizeof uuid);
    message.version = identity->format;
    message.uuid = (ProtobufCBinaryData){sizeof uuid, uuid};
    message.salt = identity->salt;
    message.created = identity->created;
    message.segment_bytes = segment_bytes;
    message.checksum = format_checksum(&message);
    struct env_iov iov = {packed, pactfs__format__pack(&message, packed)};
    snprintf(name, sizeof name, "%s/format", path);
    snprintf(draft, sizeof draft, "%s/format.new", path);
    enum err err = env->ops->file_open(env, draft, ENV_CREATE_OR_OPEN, &file);
    if (err)
        return err;
    err = env->ops->file_truncate(file, 0);
    err = err ? err : env->ops->file_write(file, 0, &iov, 1);
    err = err ? err : env->ops->file_sync(file);
    env->ops->file_close(file);
    err = err ? err : env->ops->file_rename(env, draft, name);
    return err ? err : env->ops->dir_sync(env, path);
}

/* --- the version grows with the first snapshot, chunk and shared page --- */

struct marking {
    struct env_job job;
    struct store *store;
    struct loose loose;
    struct store_identity identity;
    uint32_t segment_bytes;
    enum err err;
};

static void marking_drop(struct loose *loose)
{
    free(OWNER(loose, struct marking, loose));
}

static void marking_run(struct env_job *job)
{
    struct marking *marking = (struct marking *)job;
    marking->err = store_identity_write(marking->store->env, marking->store->path,
                                        &marking->identity, marking->segment_bytes);
}

static void marking_done(struct env_job *job)
{
    struct marking *marking = (struct marking *)job;
    struct store *store = marking->store;
    store->snapshots.marks = false;
    if (marking->err == OK)
        store->identity.format = marking->identity.format;
    else
        store->env->ops->log(store->env, "the file 'format' cannot be written; it is tried again "
                                         "with the next snapshot or start");
    loose_remove(&marking->loose);
    if (marking->err == OK) /* the first chunk may have come meanwhile */
        identity_mark(store);
    free(marking);
    store_settle(store);
}

void identity_mark(struct store *store)
{
    uint32_t format = store->chunked.shared       ? FORMAT_SHARED_CHUNKS
                      : dedup_wants_format(store) ? FORMAT_DEDUPLICATED
                      : store->chunked.used       ? FORMAT_CHUNKS
                                                  : FORMAT_SNAPSHOTS;
    if (store->opening || store->closing || store->read_only || store->snapshots.marks ||
        store->identity.format >= format)
        return;
    struct marking *marking = zalloc(sizeof *marking);
    marking->job.run = marking_run;
    marking->job.done = marking_done;
    marking->store = store;
    marking->identity = store->identity;
    marking->identity.format = format;
    marking->segment_bytes = store->limits.segment_bytes;
    loose_add(store, &marking->loose, marking_drop);
    store->snapshots.marks = true;
    store->env->ops->submit(store->env, &marking->job);
}
