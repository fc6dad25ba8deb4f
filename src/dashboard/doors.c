/* SPDX-License-Identifier: MIT
 *
 * doors.c: see doors.h.
 */
#include "dashboard/doors.h"

#include <string.h>
#include <strings.h>

#include "core/base/hex.h"

void secret_print(const uint8_t bytes[SECRET_BYTES], char out[SECRET_TEXT])
{
    hex_print(bytes, SECRET_BYTES, out);
}

/* DR3 */
bool secret_is(const char *secret, const char *given)
{
    size_t len = strlen(secret);
    unsigned differs = 0;
    if (strlen(given) != len || len == 0)
        return false;
    for (size_t i = 0; i < len; i++)
        differs |= (unsigned)(secret[i] ^ given[i]);
    return differs == 0;
}

/* One that is free, else the one that ends or has ended first (DR2, DR4). */
static struct door *place(struct door doors[DOORS_MOST])
{
    struct door *best = &doors[0];
    for (unsigned i = 0; i < DOORS_MOST; i++)
        if (doors[i].until_s < best->until_s)
            best = &doors[i];
    return best;
}

/* It may have ended. */
static struct door *find_any(const struct door doors[DOORS_MOST], const char *secret)
{
    const struct door *found = NULL;
    for (unsigned i = 0; i < DOORS_MOST; i++)
        if (secret_is(doors[i].secret, secret))
            found = &doors[i];
    return (struct door *)(uintptr_t)found;
}

static struct door *find(const struct door doors[DOORS_MOST], uint64_t now_s, const char *secret)
{
    struct door *door = find_any(doors, secret);
    return door && !door->revoked && door->until_s > now_s ? door : NULL;
}

static void add(struct door *door, const char secret[SECRET_TEXT], uint64_t until_s)
{
    *door = (struct door){.until_s = until_s};
    memcpy(door->secret, secret, SECRET_TEXT);
}

void doors_add_link(struct doors *doors, uint64_t now_s, const char secret[SECRET_TEXT])
{
    add(place(doors->links), secret, now_s + DOORS_LINK_S);
}

bool doors_enter(struct doors *doors, uint64_t now_s, const char *link,
                 const char session[SECRET_TEXT])
{
    struct door *door = find(doors->links, now_s, link);
    if (!door)
        return false;
    memset(door, 0, sizeof *door); /* DR1 */
    add(place(doors->sessions), session, now_s + DOORS_SESSION_S);
    return true;
}

bool doors_know(const struct doors *doors, uint64_t now_s, const char *session)
{
    return find(doors->sessions, now_s, session) != NULL;
}

bool doors_awaited(const struct doors *doors, uint64_t now_s)
{
    for (unsigned i = 0; i < DOORS_MOST; i++)
        if (doors->links[i].until_s > now_s || doors->sessions[i].until_s > now_s)
            return true;
    return false;
}

void doors_close(struct doors *doors, uint64_t now_s)
{
    explicit_bzero(doors->links, sizeof doors->links);
    for (struct door *door = doors->sessions; door < doors->sessions + DOORS_MOST; door++)
        if (door->until_s > now_s) {
            door->until_s = now_s;
            door->revoked = true;
        }
}

enum session_state doors_watch(struct doors *doors, uint64_t now_s, const char *session)
{
    struct door *door = find_any(doors->sessions, session);
    if (!door) /* once all places are taken, a newer one may have replaced it */
        return place(doors->sessions)->until_s ? SESSION_EXPIRED : SESSION_FOREIGN;
    door->watched_s = door->revoked ? 0 : now_s;
    return door->revoked ? SESSION_REVOKED : door->until_s > now_s ? SESSION_OPEN : SESSION_EXPIRED;
}

bool doors_owe_news(const struct doors *doors, uint64_t now_s)
{
    for (const struct door *door = doors->sessions; door < doors->sessions + DOORS_MOST; door++)
        if (door->revoked && door->watched_s && now_s < door->watched_s + DOORS_WATCH_S)
            return true;
    return false;
}

const char *doors_bearer(const char *header)
{
    static const char scheme[] = "Bearer ";
    return header && strncasecmp(header, scheme, sizeof scheme - 1) == 0
               ? header + sizeof scheme - 1
               : "";
}
