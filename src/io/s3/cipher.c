/* SPDX-License-Identifier: MIT
 *
 * cipher.c: see cipher.h.
 */
#include "io/s3/cipher.h"

#include <ctype.h>
#include <sodium.h>

#include "core/base/assert.h"
#include "core/base/hex.h"

#define MAGIC       "PFE1"
#define MAGIC_BYTES 4u
#define NONCE       crypto_aead_xchacha20poly1305_ietf_NPUBBYTES
#define TAG         crypto_aead_xchacha20poly1305_ietf_ABYTES
#define HEAD        (S3_SEGMENT_LABEL + NONCE)

STATIC_ASSERT(HEAD + TAG == S3_SEGMENT_EXTRA, "the stored format");
STATIC_ASSERT(S3_KEY_BYTES == crypto_kdf_KEYBYTES, "the stored format");

enum subkey { SUBKEY_FINGERPRINT = 1, SUBKEY_CIPHER = 2 };

/* --- keys --- */

static void derive(const uint8_t key[S3_KEY_BYTES], enum subkey which, uint8_t out[S3_KEY_BYTES])
{
    INVARIANT(sodium_init() >= 0);
    INVARIANT(crypto_kdf_derive_from_key(out, S3_KEY_BYTES, which, "PactFSS3", key) == 0);
}

void s3_key_new(uint8_t key[S3_KEY_BYTES])
{
    INVARIANT(sodium_init() >= 0);
    randombytes_buf(key, S3_KEY_BYTES);
}

bool s3_key_parse(struct bytes text, uint8_t key[S3_KEY_BYTES])
{
    char digits[S3_KEY_TEXT] = "";
    while (text.len && isspace(text.data[0]))
        text = (struct bytes){text.data + 1, text.len - 1};
    while (text.len && isspace(text.data[text.len - 1]))
        text.len--;
    if (text.len != sizeof digits - 1)
        return false;
    memcpy(digits, text.data, text.len);
    return hex_read(digits, key, S3_KEY_BYTES);
}

char *s3_key_fingerprint(const uint8_t key[S3_KEY_BYTES], char out[S3_FINGERPRINT_TEXT])
{
    uint8_t derived[S3_KEY_BYTES];
    derive(key, SUBKEY_FINGERPRINT, derived);
    return hex_print(derived, S3_SEGMENT_LABEL - MAGIC_BYTES, out);
}

static bool has_magic(const uint8_t *label)
{
    return memcmp(label, MAGIC, MAGIC_BYTES) == 0;
}

bool s3_label_fingerprint(struct bytes label, char out[S3_FINGERPRINT_TEXT])
{
    if (label.len < S3_SEGMENT_LABEL || !has_magic(label.data))
        return false;
    hex_print(label.data + MAGIC_BYTES, S3_SEGMENT_LABEL - MAGIC_BYTES, out);
    return true;
}

void s3_cipher_init(struct s3_cipher *cipher, const uint8_t key[S3_KEY_BYTES], const char *name)
{
    uint8_t derived[S3_KEY_BYTES];
    INVARIANT(strlen(name) < sizeof cipher->name);
    memcpy(cipher->name, name, strlen(name) + 1);
    derive(key, SUBKEY_CIPHER, cipher->key);
    derive(key, SUBKEY_FINGERPRINT, derived);
    memcpy(cipher->label, MAGIC, MAGIC_BYTES);
    memcpy(cipher->label + MAGIC_BYTES, derived, S3_SEGMENT_LABEL - MAGIC_BYTES);
}

/* --- segments --- */

struct place {
    uint8_t bytes[4 + S3_NAME_MAX];
    size_t len;
};

/* EN2 */
static struct place place_of(const struct s3_cipher *cipher, uint32_t segment)
{
    struct place place = {.len = 4 + strlen(cipher->name)};
    struct cursor c = cursor_over(place.bytes, 4);
    put_u32(&c, segment);
    memcpy(place.bytes + 4, cipher->name, place.len - 4);
    return place;
}

size_t s3_encrypted_size(size_t plain)
{
    return plain + (plain + S3_SEGMENT - 1) / S3_SEGMENT * S3_SEGMENT_EXTRA;
}

void s3_encrypt(const struct s3_cipher *cipher, uint32_t first, struct bytes plain, uint8_t *out)
{
    uint8_t nonce[NONCE];
    randombytes_buf(nonce, sizeof nonce); /* EN3 */
    for (size_t at = 0; at < plain.len; at += S3_SEGMENT) {
        size_t len = plain.len - at < S3_SEGMENT ? plain.len - at : S3_SEGMENT;
        const struct place place = place_of(cipher, first++);
        memcpy(out, cipher->label, S3_SEGMENT_LABEL);
        memcpy(out + S3_SEGMENT_LABEL, nonce, sizeof nonce);
        INVARIANT(crypto_aead_xchacha20poly1305_ietf_encrypt(out + HEAD, NULL, plain.data + at, len,
                                                             place.bytes, place.len, NULL, nonce,
                                                             cipher->key) == 0);
        sodium_increment(nonce, sizeof nonce);
        out += len + S3_SEGMENT_EXTRA;
    }
}

static enum err decrypt_one(const struct s3_cipher *cipher, uint32_t number, struct bytes segment,
                            uint8_t *out)
{
    const struct place place = place_of(cipher, number);
    if (segment.len <= S3_SEGMENT_EXTRA)
        return ERR_CORRUPT;
    bool labelled = memcmp(segment.data, cipher->label, S3_SEGMENT_LABEL) == 0;
    bool authentic = crypto_aead_xchacha20poly1305_ietf_decrypt(
                         out, NULL, NULL, segment.data + HEAD, segment.len - HEAD, place.bytes,
                         place.len, segment.data + S3_SEGMENT_LABEL, cipher->key) == 0;
    if (!authentic && !labelled && has_magic(segment.data)) /* EN4 */
        return ERR_ACCES;
    return authentic && labelled ? OK : ERR_CORRUPT;
}

enum err s3_decrypt(const struct s3_cipher *cipher, uint32_t first, struct bytes stored,
                    uint8_t *out, size_t *len)
{
    *len = 0;
    for (size_t at = 0; at < stored.len; at += S3_SEGMENT_STORED) {
        size_t size = stored.len - at < S3_SEGMENT_STORED ? stored.len - at : S3_SEGMENT_STORED;
        enum err err =
            decrypt_one(cipher, first++, (struct bytes){stored.data + at, size}, out + *len);
        if (err != OK)
            return err;
        *len += size - S3_SEGMENT_EXTRA;
    }
    return OK;
}
