/* SPDX-License-Identifier: MIT
 *
 * seal.h: backups that only their owner can read or change: AES-256-GCM with a key that scrypt
 * makes of a passphrase or a key file. docs/internals/formats.md has the exact form.
 *
 * Law
 *   SE1  No two boxes are sealed with the same key and number: each backup has a key of its own,
 *        by a random number in its head, and its boxes are counted.
 *   SE2  A box opens only at its place in its backup, and as it was sealed.
 */
#ifndef PACTFS_IO_BACKUP_SEAL_H
#define PACTFS_IO_BACKUP_SEAL_H

#include <stdbool.h>

#include "core/base/bytes.h"
#include "core/base/err.h"

#define SEAL_HEAD       64u /* bytes in front of a sealed backup */
#define SEAL_TAG        16u /* that a box is longer than what is in it */
#define SEAL_SECRET_MAX (1u << 20)

struct seal_secret; /* a passphrase, or what a key file holds */

/* Copies it; 1 to SEAL_SECRET_MAX bytes. A text also opens backups that were made with the same
 * text and other line ends, because password managers and editors change those. */
struct seal_secret *seal_secret_new(struct bytes secret);
void seal_secret_free(struct seal_secret *secret); /* NULL: nothing */

struct seal {
    uint8_t key[32];
};

/* Is this the head of a sealed backup? */
bool seal_is_head(const uint8_t head[SEAL_HEAD]);
/* For a new backup: its head, and the key. `like`: the head of another that the same secret opens,
 * whose salt is used again, because deriving a key takes half a second. NULL: the salt that
 * the secret was last used with, or a new one. */
enum err seal_make(struct seal_secret *secret, const uint8_t *like, uint8_t head[SEAL_HEAD],
                   struct seal *out);
/* ACCES: it is sealed with another secret; NEWER_FORMAT; IO: the library failed. */
enum err seal_open(struct seal_secret *secret, const uint8_t head[SEAL_HEAD], struct seal *out);

/* `out`: in.len + SEAL_TAG bytes. */
enum err seal_close_box(const struct seal *seal, uint64_t number, struct bytes in, uint8_t *out);
/* `out`: in.len - SEAL_TAG bytes. CORRUPT: it is not what was sealed with this number. */
enum err seal_open_box(const struct seal *seal, uint64_t number, struct bytes in, uint8_t *out);

#endif
