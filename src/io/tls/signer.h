/* SPDX-License-Identifier: MIT
 *
 * signer.h: core/env/sign.h with real keys: Ed25519 (RFC 8032) by libsodium, SHA-256 by OpenSSL.
 */
#ifndef PACTFS_IO_TLS_SIGNER_H
#define PACTFS_IO_TLS_SIGNER_H

#include "core/base/err.h"
#include "core/env/sign.h"

/* With the key in DIR/NAME.key, which is made (mode 0600) when it is not there and `make` says so.
 * NOENT; CERTIFICATE: it is no Ed25519 key; IO. */
enum err signer_open(const char *dir, const char *name, bool make, struct signer **out,
                     struct store_error *error);
/* With a key that nobody else has, and that is gone with it. NULL: there is no chance to be had. */
struct signer *signer_new(void);
/* With the same key, for another thread. NULL: out of memory. */
struct signer *signer_copy(const struct signer *signer);
void signer_free(struct signer *signer); /* NULL: nothing */
/* The public key in a certificate's file. NOENT; CERTIFICATE: it is no Ed25519 key; IO. */
enum err signer_certified_key(const char *path, uint8_t key[SIGN_KEY], struct store_error *error);

/* Keys as people see them: 64 hexadecimal digits. */
void signer_key_print(const uint8_t key[SIGN_KEY], char out[2 * SIGN_KEY + 1]);
bool signer_key_read(const char *text, uint8_t key[SIGN_KEY]);

#endif
