/* SPDX-License-Identifier: MIT
 *
 * names.c: names of cells and volumes as people write them; see homes.h.
 */
#include <ctype.h>
#include <idn2.h>
#include <stdio.h>
#include <string.h>

#include "core/base/hex.h"
#include "node/discovery/homes.h"

#define TYPED_MAX 512u /* bytes of a name before it is plain */

static bool is_ascii(const char *text)
{
    for (; *text; text++)
        if ((unsigned char)*text >= 0x80)
            return false;
    return true;
}

/* 32 hexadecimal digits, with '-' wherever a writer puts them. */
static bool plain_uuid(const char *text, char out[RECORD_NAME_MAX])
{
    uint8_t uuid[16];
    if (!hex_read_uuid(text, uuid))
        return false;
    record_uuid_print(uuid, out);
    return true;
}

/* Without blanks around it; false: too long. */
static bool trimmed(const char *text, char out[TYPED_MAX])
{
    text += strspn(text, " \t\r\n");
    size_t len = strlen(text);
    while (len && strchr(" \t\r\n", text[len - 1]))
        len--;
    if (len >= TYPED_MAX)
        return false;
    memcpy(out, text, len);
    out[len] = '\0';
    return true;
}

bool cell_name_plain(const char *text, char out[RECORD_NAME_MAX])
{
    char typed[TYPED_MAX], *ascii = NULL;
    if (!trimmed(text, typed))
        return false;
    if (!is_ascii(typed)) {
        if (idn2_to_ascii_8z(typed, &ascii, IDN2_NFC_INPUT | IDN2_NONTRANSITIONAL) != IDN2_OK)
            return false;
        int len = snprintf(typed, sizeof typed, "%s", ascii);
        idn2_free(ascii);
        if (len < 0 || (size_t)len >= sizeof typed)
            return false;
    }
    size_t len = strlen(typed);
    while (len > 1 && typed[len - 1] == '.')
        typed[--len] = '\0';
    if (plain_uuid(typed, out))
        return true;
    for (char *at = typed; *at; at++)
        *at = (char)tolower((unsigned char)*at);
    if (!record_name_sound(typed))
        return false;
    memcpy(out, typed, len + 1); /* a sound name fits */
    return true;
}

enum err volume_place_read(const char *text, struct volume_place *out, struct store_error *error)
{
    char typed[TYPED_MAX];
    memset(out, 0, sizeof *out);
    if (!trimmed(text, typed))
        return err_say(error, ERR_USAGE, "'%.60s...' is too long for the name of a volume.", text);
    char *slash = strrchr(typed, '/'), *volume = slash ? slash + 1 : typed;
    if (slash)
        *slash = '\0';
    if (slash && strcmp(typed, "@") != 0 && !cell_name_plain(typed, out->cell))
        return err_say(
            error, ERR_USAGE,
            "'%.100s' is not a valid cell name; write CELL/VOLUME, as in lab.example.org/work",
            typed);
    out->by_uuid = plain_uuid(volume, out->volume);
    if (out->by_uuid)
        return OK;
    if (!record_name_sound(volume))
        return err_say(error, ERR_USAGE,
                       "'%.100s' is not a valid volume name; write VOLUME, CELL/VOLUME or a UUID",
                       volume);
    memcpy(out->volume, volume, strlen(volume) + 1); /* a sound name fits */
    return OK;
}
