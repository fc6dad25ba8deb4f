/* SPDX-License-Identifier: MIT
 *
 * cipher.h: the stored format of an encrypted object. Its contents are cut into segments of
 * S3_SEGMENT bytes, of which the last may be shorter. Each is stored as
 *
 *     "PFE1"   the key's fingerprint (8)   nonce (24)   ciphertext   tag (16)
 *
 * by XChaCha20-Poly1305. The cipher's key and the fingerprint are derived from the store's key.
 *
 * Invariants
 *   EN1  A segment is decrypted alone, so a ranged read stays ranged.
 *   EN2  A segment is authentic only in its object and at its place: the associated data are its
 *        number (4 bytes, little endian) and the object's name in the store's folder.
 *   EN3  Nonces are random, so a name may be written twice.
 *   EN4  A segment of another key is told apart from a damaged one.
 */
#ifndef PACTFS_IO_S3_CIPHER_H
#define PACTFS_IO_S3_CIPHER_H

#include "core/base/bytes.h"
#include "core/base/err.h"

#define S3_KEY_BYTES        32u
#define S3_KEY_TEXT         (2 * S3_KEY_BYTES + 1) /* hexadecimal, with its NUL */
#define S3_FINGERPRINT_TEXT 17u                    /* likewise */
#define S3_SEGMENT          4100u                  /* a chunk's page with its checksum */
#define S3_SEGMENT_LABEL    12u                    /* the magic and the fingerprint */
#define S3_SEGMENT_EXTRA    52u
#define S3_SEGMENT_STORED   (S3_SEGMENT + S3_SEGMENT_EXTRA)
#define S3_NAME_MAX         80u

void s3_key_new(uint8_t key[S3_KEY_BYTES]);
/* 64 hexadecimal digits, with any white space around them. False: `key` is unchanged. */
bool s3_key_parse(struct bytes text, uint8_t key[S3_KEY_BYTES]);
/* It reveals nothing of the key. Returns `out`. */
char *s3_key_fingerprint(const uint8_t key[S3_KEY_BYTES], char out[S3_FINGERPRINT_TEXT]);
/* From the first S3_SEGMENT_LABEL bytes of an object. False: they are not of this format. */
bool s3_label_fingerprint(struct bytes label, char out[S3_FINGERPRINT_TEXT]);

/* For one object. */
struct s3_cipher {
    uint8_t label[S3_SEGMENT_LABEL], key[S3_KEY_BYTES];
    char name[S3_NAME_MAX];
};
void s3_cipher_init(struct s3_cipher *cipher, const uint8_t key[S3_KEY_BYTES], const char *name);

size_t s3_encrypted_size(size_t plain);
/* `plain` begins with the segment `first`. Writes s3_encrypted_size(plain.len) bytes. */
void s3_encrypt(const struct s3_cipher *cipher, uint32_t first, struct bytes plain, uint8_t *out);
/* The reverse; `out` has space for stored.len bytes. ACCES: a segment has another key; CORRUPT. */
enum err s3_decrypt(const struct s3_cipher *cipher, uint32_t first, struct bytes stored,
                    uint8_t *out, size_t *len);

#endif
