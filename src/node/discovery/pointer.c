/* SPDX-License-Identifier: MIT
 *
 * pointer.c: see pointer.h.
 */
#include "node/discovery/pointer.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/registry/invitation.h"
#include "io/json.h"
#include "io/tls/identity.h"
#include "io/tls/signer.h"
#include "io/whole_file.h"
#include "node/discovery/homes.h"
#include "node/discovery/ring_peer.h"
#include "node/discovery/search.h"

#define PLACE_MAX (HOME_PATH_MAX + RECORD_NAME_MAX + 16)

json_t *pointer_json(const struct ring_location *pointer)
{
    json_t *addresses = json_array();
    for (uint32_t i = 0; i < pointer->address_count; i++)
        json_array_append_new(addresses, json_string(pointer->addresses[i]));
    return json_pack("{s:o, s:o, s:s, s:o, s:o, s:o}", "volume",
                     ring_hex((struct bytes){pointer->subject, sizeof pointer->subject}), "cell",
                     ring_hex((struct bytes){pointer->cell, sizeof pointer->cell}), "name",
                     pointer->name, "fingerprint",
                     ring_hex((struct bytes){pointer->fingerprint, sizeof pointer->fingerprint}),
                     "number", json_number(pointer->number), "addresses", addresses);
}

static bool read_hex(const json_t *json, const char *name, uint8_t *out, size_t size)
{
    return ring_unhex(json_object_get(json, name), out, size).len == size;
}

bool pointer_read(const json_t *json, struct ring_location *out)
{
    const json_t *addresses = json_object_get(json, "addresses");
    const char *name = json_get_string(json, "name");
    json_int_t number = json_get_integer(json, "number");
    memset(out, 0, sizeof *out);
    if (!name || !record_name_sound(name) || number < 0 ||
        !read_hex(json, "volume", out->subject, sizeof out->subject) ||
        !read_hex(json, "cell", out->cell, sizeof out->cell) ||
        !read_hex(json, "fingerprint", out->fingerprint, sizeof out->fingerprint))
        return false;
    snprintf(out->name, sizeof out->name, "%s", name);
    out->number = (uint64_t)number;
    for (size_t i = 0; i < json_array_size(addresses) && i < RING_ADDRESSES; i++) {
        const char *address = json_string_value(json_array_get(addresses, i));
        if (!address || !invitation_address_sound(address))
            return false;
        snprintf(out->addresses[out->address_count++], RECORD_ADDR_MAX, "%s", address);
    }
    return out->address_count > 0;
}

void pointer_volume(const struct ring_location *pointer, const char *asked,
                    char out[RECORD_NAME_MAX])
{
    static const uint8_t none[sizeof pointer->subject];
    if (memcmp(pointer->subject, none, sizeof none) != 0)
        record_uuid_print(pointer->subject, out);
    else if (out != asked)
        snprintf(out, RECORD_NAME_MAX, "%s", asked);
}

void pointer_subject(struct signer *signer, const char *volume, uint8_t out[16])
{
    const struct bytes pieces[] = {bytes_from("volume name "), bytes_from(volume)};
    uint8_t digest[32];
    if (record_uuid(volume, out))
        return;
    signer->ops->digest(signer, pieces, 2, digest);
    memcpy(out, digest, 16);
}

/* --- following --- */

static bool has_authority(const char *home, const struct ring_location *pointer)
{
    char path[PLACE_MAX];
    uint8_t fingerprint[sizeof pointer->fingerprint];
    struct store_error error;
    snprintf(path, sizeof path, "%s/tls/ca.crt", home);
    return authority_fingerprint(path, fingerprint, &error) == OK &&
           memcmp(fingerprint, pointer->fingerprint, sizeof fingerprint) == 0;
}

/* Those of a client without limits, if the home has no client's certificate. */
static struct machine_rights rights_in(const char *home)
{
    char path[HOME_PATH_MAX + 32];
    struct identity identity;
    struct store_error ignored;
    snprintf(path, sizeof path, "%s/tls/client.crt", home);
    if (identity_load(path, &identity, &ignored) != OK)
        return (struct machine_rights){.role = ROLE_CLIENT, .uid = IDENTITY_UID_ANY};
    return identity_rights(&identity);
}

enum err pointer_home(const struct ring_location *pointer, const char *usual,
                      char out[HOME_PATH_MAX], struct store_error *error)
{
    char uuid[33];
    record_uuid_print(pointer->cell, uuid);
    if (has_authority(usual, pointer)) {
        snprintf(out, HOME_PATH_MAX, "%s", usual);
        return OK;
    }
    if (homes_find(uuid, NULL, out, error) != OK)
        return err_say(error, ERR_NOENT,
                       "this machine has not joined the cell '%s' (%.100s). Run %s there, and "
                       "here: pactfs join CODE NEW-HOME",
                       pointer->name, pointer->addresses[0], invite_command(rights_in(usual)).text);
    if (!has_authority(out, pointer))
        return err_say(error, ERR_CERTIFICATE,
                       "the home %.300s has another certificate authority than the cell '%s'", out,
                       pointer->name);
    return OK;
}

/* --- when the old cell does not answer --- */

static bool kept_path(const char *home, const char *volume, char out[PLACE_MAX])
{
    snprintf(out, PLACE_MAX, "%s/moved/%s", home, volume);
    return record_name_sound(volume);
}

void pointer_remember(const char *home, const char *volume, const struct ring_location *pointer)
{
    char path[PLACE_MAX], folder[PLACE_MAX];
    struct store_error error;
    if (!kept_path(home, volume, path))
        return;
    if (!pointer) {
        unlink(path);
        return;
    }
    json_t *json = pointer_json(pointer);
    char *text = allocated(json_dumps(json, JSON_COMPACT)), *old = whole_file_read(path, NULL);
    snprintf(folder, sizeof folder, "%s/moved", home);
    mkdir(folder, 0700); /* what fails here fails again in the write */
    if (!old || strcmp(old, text) != 0)
        (void)whole_file_write(path, bytes_from(text), 0600, &error);
    free(old);
    free(text);
    json_decref(json);
}

static bool read_kept(const char *home, const char *volume, struct ring_location *out)
{
    char path[PLACE_MAX];
    char *text = kept_path(home, volume, path) ? whole_file_read(path, NULL) : NULL;
    json_t *json = text ? json_loads(text, 0, NULL) : NULL;
    bool found = pointer_read(json, out);
    json_decref(json);
    free(text);
    return found;
}

static bool ask_ring(const char *home, const char *volume, int stop, struct ring_location *out)
{
    uint8_t subject[16];
    struct signer *signer = signer_new();
    if (!signer)
        return false;
    pointer_subject(signer, volume, subject);
    signer_free(signer);
    /* A pointer to the cell itself says that the name is in use there again. */
    if (!way_ring_find(&(struct way_question){.home = home, .stop = stop}, subject, out) ||
        has_authority(home, out))
        return false;
    if (!record_uuid(volume, subject)) { /* its number is a time, and its subject a hash */
        memset(out->subject, 0, sizeof out->subject);
        out->number = 1;
    }
    return true;
}

const char *pointer_recall(const char *home, const char *volume, int stop,
                           struct ring_location *out)
{
    if (read_kept(home, volume, out))
        return "kept";
    return ask_ring(home, volume, stop, out) ? "ring" : NULL;
}

struct pointer_search {
    pthread_t thread;
    int stop;
    char home[HOME_PATH_MAX], volume[RECORD_NAME_MAX];
    struct ring_location pointer;
    bool found;
    atomic_bool over;
};

static void *run(void *ctx)
{
    struct pointer_search *search = ctx;
    search->found =
        pointer_recall(search->home, search->volume, search->stop, &search->pointer) != NULL;
    atomic_store(&search->over, true);
    return NULL;
}

struct pointer_search *pointer_search_begin(const char *home, const char *volume)
{
    struct pointer_search *search = zalloc(sizeof *search);
    sigset_t all, before;
    snprintf(search->home, sizeof search->home, "%s", home);
    snprintf(search->volume, sizeof search->volume, "%s", volume);
    search->stop = eventfd(0, EFD_CLOEXEC);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before); /* signals are for the program's own threads */
    bool begun = search->stop >= 0 && pthread_create(&search->thread, NULL, run, search) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (begun)
        return search;
    if (search->stop >= 0)
        close(search->stop);
    free(search);
    return NULL;
}

bool pointer_search_over(const struct pointer_search *search)
{
    return atomic_load(&search->over);
}

bool pointer_search_end(struct pointer_search *search, struct ring_location *out)
{
    INVARIANT(eventfd_write(search->stop, 1) == 0);
    pthread_join(search->thread, NULL);
    bool found = search->found;
    *out = search->pointer;
    close(search->stop);
    free(search);
    return found;
}
