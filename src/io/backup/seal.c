/* SPDX-License-Identifier: MIT
 *
 * seal.c: see seal.h. The head: a line of text (24 bytes), salt (16), a random number (16), a
 * check of the key (8).
 */
#include "io/backup/seal.h"

#include <ctype.h>
#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <openssl/params.h>
#include <openssl/rand.h>
#include <stdlib.h>

#include "core/base/assert.h"

#define LINE      "pactfs sealed backup 1\n\n" /* 24 bytes */
#define LINE_SAME 21u                          /* of them are the same in every format */
#define SALT      16u
#define CHECK     8u
#define MASTER    32u

/* scrypt (RFC 7914): 128 MiB of memory for each guess. */
#define COST       (UINT64_C(1) << 17)
#define COST_BLOCK 8u
#define COST_LANES 1u
#define COST_BYTES (UINT64_C(160) << 20) /* OpenSSL refuses more than it is told */

#define SPELLINGS 5u
#define UTF8_BOM  "\xef\xbb\xbf"

/* One way in which the secret may have been written. */
struct spelling {
    uint8_t *bytes;
    size_t len;
    bool derived; /* `master` is that of `salt` */
    uint8_t salt[SALT], master[MASTER];
};

struct seal_secret {
    struct spelling spellings[SPELLINGS]; /* the first is the one that was given */
    uint32_t count;
    struct spelling *in_use; /* has last opened or sealed a backup; or NULL */
};

static bool is_text(struct bytes secret)
{
    for (size_t i = 0; i < secret.len; i++)
        if (secret.data[i] < ' ' && !isspace(secret.data[i]))
            return false;
    return true;
}

/* Takes over `bytes`. */
static void add_spelling(struct seal_secret *secret, uint8_t *bytes, size_t len)
{
    bool known = len == 0;
    for (uint32_t i = 0; i < secret->count; i++)
        known |=
            secret->spellings[i].len == len && memcmp(secret->spellings[i].bytes, bytes, len) == 0;
    if (known) {
        OPENSSL_cleanse(bytes, len);
        free(bytes);
        return;
    }
    INVARIANT(secret->count < SPELLINGS);
    secret->spellings[secret->count++] = (struct spelling){.bytes = bytes, .len = len};
}

/* With `line_end` between its lines and, if `terminated`, after the last. */
static void add_text(struct seal_secret *secret, struct bytes text, const char *line_end,
                     bool terminated)
{
    if (text.len >= strlen(UTF8_BOM) && memcmp(text.data, UTF8_BOM, strlen(UTF8_BOM)) == 0)
        text = (struct bytes){text.data + strlen(UTF8_BOM), text.len - strlen(UTF8_BOM)};
    while (text.len && isspace(text.data[text.len - 1]))
        text.len--;
    uint8_t *bytes = zalloc(2 * text.len + 3), *end = bytes;
    for (size_t i = 0; i < text.len + terminated; i++) {
        if (i == text.len || text.data[i] == '\n')
            end = mempcpy(end, line_end, strlen(line_end));
        else if (text.data[i] != '\r')
            *end++ = text.data[i];
    }
    add_spelling(secret, bytes, (size_t)(end - bytes));
}

struct seal_secret *seal_secret_new(struct bytes secret)
{
    INVARIANT(secret.len > 0 && secret.len <= SEAL_SECRET_MAX);
    struct seal_secret *out = zalloc(sizeof *out);
    add_spelling(out, memcpy(zalloc(secret.len), secret.data, secret.len), secret.len);
    if (is_text(secret)) {
        add_text(out, secret, "\n", true);
        add_text(out, secret, "\n", false);
        add_text(out, secret, "\r\n", true);
        add_text(out, secret, "\r\n", false);
    }
    return out;
}

void seal_secret_free(struct seal_secret *secret)
{
    if (!secret)
        return;
    for (uint32_t i = 0; i < secret->count; i++) {
        OPENSSL_cleanse(secret->spellings[i].bytes, secret->spellings[i].len);
        free(secret->spellings[i].bytes);
    }
    OPENSSL_cleanse(secret, sizeof *secret);
    free(secret);
}

/* --- keys --- */

static OSSL_PARAM octets(const char *name, const void *data, size_t len)
{
    return OSSL_PARAM_construct_octet_string(name, (void *)(uintptr_t)data, len);
}

static enum err derive(const char *how, const OSSL_PARAM *params, uint8_t *out, size_t len)
{
    EVP_KDF *kdf = EVP_KDF_fetch(NULL, how, NULL);
    EVP_KDF_CTX *ctx = kdf ? EVP_KDF_CTX_new(kdf) : NULL;
    bool good = ctx && EVP_KDF_derive(ctx, out, len, params) == 1;
    EVP_KDF_CTX_free(ctx);
    EVP_KDF_free(kdf);
    return good ? OK : ERR_IO;
}

static enum err master_of(struct spelling *secret, const uint8_t salt[SALT])
{
    uint64_t cost = COST, most = COST_BYTES;
    uint32_t block = COST_BLOCK, lanes = COST_LANES;
    const OSSL_PARAM params[] = {
        octets(OSSL_KDF_PARAM_PASSWORD, secret->bytes, secret->len),
        octets(OSSL_KDF_PARAM_SALT, salt, SALT),
        OSSL_PARAM_construct_uint64(OSSL_KDF_PARAM_SCRYPT_N, &cost),
        OSSL_PARAM_construct_uint32(OSSL_KDF_PARAM_SCRYPT_R, &block),
        OSSL_PARAM_construct_uint32(OSSL_KDF_PARAM_SCRYPT_P, &lanes),
        OSSL_PARAM_construct_uint64(OSSL_KDF_PARAM_SCRYPT_MAXMEM, &most),
        OSSL_PARAM_construct_end(),
    };
    if (secret->derived && memcmp(secret->salt, salt, SALT) == 0)
        return OK;
    enum err err = derive("SCRYPT", params, secret->master, MASTER);
    secret->derived = err == OK;
    memcpy(secret->salt, salt, SALT);
    return err;
}

/* HKDF (RFC 5869) with SHA-256. */
static enum err expand(const struct spelling *secret, struct bytes salt, const char *purpose,
                       struct bytes out)
{
    char digest[] = "SHA256";
    const OSSL_PARAM params[] = {
        OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST, digest, 0),
        octets(OSSL_KDF_PARAM_KEY, secret->master, MASTER),
        octets(OSSL_KDF_PARAM_SALT, salt.data, salt.len),
        octets(OSSL_KDF_PARAM_INFO, purpose, strlen(purpose)),
        OSSL_PARAM_construct_end(),
    };
    return derive("HKDF", params, (uint8_t *)(uintptr_t)out.data, out.len);
}

static enum err keys_of(const struct spelling *secret, const uint8_t *number, uint8_t check[CHECK],
                        struct seal *out)
{
    struct bytes salt = {number, SALT};
    enum err err = expand(secret, salt, "check", (struct bytes){check, CHECK});
    return err ? err : expand(secret, salt, "boxes", (struct bytes){out->key, sizeof out->key});
}

/* --- heads --- */

bool seal_is_head(const uint8_t head[SEAL_HEAD])
{
    return memcmp(head, LINE, LINE_SAME) == 0;
}

enum err seal_make(struct seal_secret *secret, const uint8_t *like, uint8_t head[SEAL_HEAD],
                   struct seal *out)
{
    uint8_t *salt = head + sizeof LINE - 1, *number = salt + SALT, *check = number + SALT;
    STATIC_ASSERT(sizeof LINE - 1 + 2 * SALT + CHECK == SEAL_HEAD, "the head is full");
    memcpy(head, LINE, sizeof LINE - 1);
    if (RAND_bytes(salt, 2 * SALT) != 1)
        return ERR_IO;
    if (like && seal_open(secret, like, out) != OK)
        secret->in_use = NULL;
    if (secret->in_use)
        memcpy(salt, secret->in_use->salt, SALT);
    else
        secret->in_use = &secret->spellings[0];
    enum err err = master_of(secret->in_use, salt);
    return err ? err : keys_of(secret->in_use, number, check, out);
}

static enum err open_with(struct spelling *spelling, const uint8_t head[SEAL_HEAD],
                          struct seal *out)
{
    const uint8_t *salt = head + sizeof LINE - 1, *number = salt + SALT, *check = number + SALT;
    uint8_t expected[CHECK];
    enum err err = master_of(spelling, salt);
    if (err == OK)
        err = keys_of(spelling, number, expected, out);
    if (err == OK && memcmp(check, expected, CHECK) != 0)
        err = ERR_ACCES;
    return err;
}

enum err seal_open(struct seal_secret *secret, const uint8_t head[SEAL_HEAD], struct seal *out)
{
    if (memcmp(head, LINE, sizeof LINE - 1) != 0)
        return ERR_NEWER_FORMAT;
    enum err err = secret->in_use ? open_with(secret->in_use, head, out) : ERR_ACCES;
    for (uint32_t i = 0; i < secret->count && err == ERR_ACCES; i++) {
        err = open_with(&secret->spellings[i], head, out);
        if (err == OK)
            secret->in_use = &secret->spellings[i];
    }
    return err;
}

/* --- boxes --- */

static void nonce_of(uint64_t number, uint8_t nonce[12])
{
    struct cursor c = cursor_over(nonce, 12);
    put_u32(&c, 0);
    put_u64(&c, number);
}

enum err seal_close_box(const struct seal *seal, uint64_t number, struct bytes in, uint8_t *out)
{
    uint8_t nonce[12];
    int len = 0, rest = 0;
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    nonce_of(number, nonce);
    bool good = ctx && EVP_EncryptInit_ex(ctx, EVP_aes_256_gcm(), NULL, seal->key, nonce) == 1 &&
                EVP_EncryptUpdate(ctx, out, &len, in.data, (int)in.len) == 1 &&
                EVP_EncryptFinal_ex(ctx, out + len, &rest) == 1 &&
                EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_GCM_GET_TAG, SEAL_TAG, out + in.len) == 1;
    EVP_CIPHER_CTX_free(ctx);
    return good ? OK : ERR_IO;
}

enum err seal_open_box(const struct seal *seal, uint64_t number, struct bytes in, uint8_t *out)
{
    uint8_t nonce[12], *tag = (uint8_t *)(uintptr_t)in.data + in.len - SEAL_TAG;
    int len = 0, rest = 0;
    if (in.len < SEAL_TAG)
        return ERR_CORRUPT;
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    nonce_of(number, nonce);
    bool good = ctx && EVP_DecryptInit_ex(ctx, EVP_aes_256_gcm(), NULL, seal->key, nonce) == 1 &&
                EVP_DecryptUpdate(ctx, out, &len, in.data, (int)(in.len - SEAL_TAG)) == 1 &&
                EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_GCM_SET_TAG, SEAL_TAG, tag) == 1 &&
                EVP_DecryptFinal_ex(ctx, out + len, &rest) == 1;
    EVP_CIPHER_CTX_free(ctx);
    return good ? OK : ERR_CORRUPT;
}
