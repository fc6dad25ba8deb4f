/* SPDX-License-Identifier: MIT
 *
 * doors.h: who may look at the dashboard: whoever has a link that nobody has used yet, and who got
 * a session for one. Pure; secrets come from outside.
 *
 * Law
 *   DR1  A link opens once, within DOORS_LINK_S; a session lasts DOORS_SESSION_S.
 *   DR2  There are DOORS_MOST of each at most; a new one takes the oldest one's place.
 *   DR3  How long a comparison takes does not depend on what is kept.
 *   DR4  A session that has ended keeps its place as long as possible, so that its page learns why.
 */
#ifndef PACTFS_CLI_WEB_DOORS_H
#define PACTFS_CLI_WEB_DOORS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define DOORS_MOST      32u
#define DOORS_LINK_S    (10u * 60)
#define DOORS_SESSION_S (12u * 60 * 60)
#define DOORS_WATCH_S   4u
#define SECRET_BYTES    20u
#define SECRET_TEXT     (2 * SECRET_BYTES + 1) /* hexadecimal digits, and a NUL */

struct door {
    char secret[SECRET_TEXT];
    uint64_t until_s; /* 0: there is none */
    bool revoked;
    uint64_t watched_s; /* when a page last asked about the session; 0: none awaits news */
};

struct doors {
    struct door links[DOORS_MOST], sessions[DOORS_MOST];
};

void secret_print(const uint8_t bytes[SECRET_BYTES], char out[SECRET_TEXT]);
/* In a time that depends on the length of `given` only. */
bool secret_is(const char *secret, const char *given);

/* `secret` is a new one. */
void doors_add_link(struct doors *doors, uint64_t now_s, const char secret[SECRET_TEXT]);
/* Somebody comes with a link: true, and `session` is good from now on. */
bool doors_enter(struct doors *doors, uint64_t now_s, const char *link,
                 const char session[SECRET_TEXT]);
bool doors_know(const struct doors *doors, uint64_t now_s, const char *session);
/* Is there anybody who may still come? */
bool doors_awaited(const struct doors *doors, uint64_t now_s);
/* All links and sessions end. */
void doors_close(struct doors *doors, uint64_t now_s);

/* SESSION_FOREIGN: these doors have never had it. */
enum session_state { SESSION_OPEN, SESSION_EXPIRED, SESSION_REVOKED, SESSION_FOREIGN };
/* For a page, which asks every second. */
enum session_state doors_watch(struct doors *doors, uint64_t now_s, const char *session);
/* Has a page that asked within DOORS_WATCH_S yet to learn that its session was revoked? */
bool doors_owe_news(const struct doors *doors, uint64_t now_s);

/* The bearer token in an Authorization header, which may be NULL; "" if it has none. */
const char *doors_bearer(const char *header);

#endif
