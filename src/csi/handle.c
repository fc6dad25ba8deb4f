/* SPDX-License-Identifier: MIT
 *
 * handle.c: see handle.h.
 */
#include "csi/handle.h"

#include <ctype.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/utf8.h"

#define HASH_BYTES 8u
#define STEM_MAX   (RECORD_NAME_MAX - 2 * HASH_BYTES - 2)

bool is_plain_text(const char *text)
{
    for (size_t length; (length = utf8_printable(text, UTF8_MAX)) > 0;)
        text += length;
    return *text == 0;
}

static bool take_uuid(const char *text, size_t length, char out[VOLUME_UUID_TEXT])
{
    uint8_t uuid[16];
    snprintf(out, VOLUME_UUID_TEXT, "%.32s", text);
    if (length != VOLUME_UUID_TEXT - 1 || !record_uuid(out, uuid))
        return false;
    record_uuid_print(uuid, out);
    return true;
}

static bool stays_inside(const char *path)
{
    for (const char *at = path; *at; at += *at == '/') {
        const size_t length = strcspn(at, "/");
        if (length <= 2 && strspn(at, ".") >= length) /* empty, "." or ".." */
            return false;
        at += length;
    }
    return true;
}

bool handle_parse(const char *text, struct handle *out)
{
    const size_t name = strcspn(text, ":/"), volume = strcspn(text, "/");
    *out = (struct handle){.text = ""};
    if (strlen(text) >= HANDLE_MAX || name >= RECORD_NAME_MAX || !is_plain_text(text))
        return false;
    snprintf(out->text, sizeof out->text, "%s", text);
    memcpy(out->name, text, name);
    if (text[volume])
        snprintf(out->directory, sizeof out->directory, "%s", text + volume + 1);
    return record_name_sound(out->name) && stays_inside(out->directory) &&
           (name == volume || take_uuid(text + name + 1, volume - name - 1, out->uuid));
}

bool snapshot_id_parse(const char *text, struct snapshot_id *out)
{
    const char *at = strchr(text, '@');
    *out = (struct snapshot_id){.uuid = ""};
    if (!at || !at[1] || strlen(at + 1) > FS_NAME_MAX || strchr(at, '/') || !is_plain_text(text))
        return false;
    snprintf(out->name, sizeof out->name, "%s", at + 1);
    return take_uuid(text, (size_t)(at - text), out->uuid);
}

const char *handle_volume(const struct handle *handle)
{
    return handle->uuid[0] ? handle->uuid : handle->name;
}

void handle_derive_name(struct bytes requested, char out[RECORD_NAME_MAX])
{
    uint8_t hash[crypto_hash_sha256_BYTES];
    const size_t stem = requested.len < STEM_MAX ? requested.len : STEM_MAX;
    INVARIANT(requested.len > 0);
    crypto_hash_sha256(hash, requested.data, requested.len);
    for (size_t i = 0; i < stem; i++) {
        const uint8_t c = requested.data[i];
        out[i] = (char)((c < 0x80 && isalnum(c)) || (c == '-' && i > 0) ? c : '_');
    }
    out[stem] = '-';
    sodium_bin2hex(out + stem + 1, 2 * HASH_BYTES + 1, hash, HASH_BYTES);
    INVARIANT(record_name_sound(out));
}
