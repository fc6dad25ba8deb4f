/* SPDX-License-Identifier: MIT
 *
 * causal_token.h: a client's vector clock (seen.h) as one word of text, which programs pass to each
 * other. A checksum detects damage. A token grants nothing, so it is not authenticated.
 */
#ifndef PACTFS_CLIENT_CAUSAL_TOKEN_H
#define PACTFS_CLIENT_CAUSAL_TOKEN_H

#include "core/base/past.h"

/* Reading this attribute of any file gives the mount's token, and setting it awaits a token.
 * Reading CAUSAL_AWAIT_PREFIX + TOKEN awaits it too, and the kernel then locks no inode. */
#define CAUSAL_TOKEN_ATTRIBUTE "system.pactfs.token"
#define CAUSAL_AWAIT_PREFIX    CAUSAL_TOKEN_ATTRIBUTE "."
#define CAUSAL_AWAIT_AUTHORS   7u /* a token with no more fits in an attribute's name */

#define CAUSAL_TOKEN_LEN(authors) (4 + 2 * (12 + PAST_BYTES(authors)))

struct causal_token {
    uint64_t volume; /* causal_token_volume */
    struct past past;
};

uint64_t causal_token_volume(const uint8_t uuid[16]);
/* A string in the arena. */
const char *causal_token_print(const struct causal_token *token, struct arena *arena);
/* Ignores white space around the token. False: it is none. */
bool causal_token_parse(struct bytes text, struct arena *arena, struct causal_token *out);

#endif
