/* SPDX-License-Identifier: MIT
 *
 * signer.c: see signer.h. Signatures are libsodium's, which checks one in less than half of the
 * time that OpenSSL 3.0 takes, and makes the same ones. Replicas that may lie do little else.
 */
#include "io/tls/signer.h"

#include <openssl/err.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/hex.h"
#include "io/tls/private.h"

#define KNOWN 32u /* times WAYS keys are remembered */
#define WAYS  4u

struct real_signer {
    struct signer signer; /* first */
    EVP_PKEY *own;
    uint8_t secret[crypto_sign_SECRETKEYBYTES]; /* the same, for signing */
    EVP_MD *sha256;
    EVP_MD_CTX *context; /* of one call after another */
    /* Keys that were used: a cell's replicas, and the clients that come by. */
    struct known_key {
        uint8_t key[SIGN_KEY];
        bool used, agreed;
        uint8_t secret[SIGN_DIGEST]; /* for MACs */
    } known[KNOWN * WAYS];
    uint32_t next;
};

static void digest(struct signer *signer, const struct bytes *pieces, uint32_t count,
                   uint8_t out[SIGN_DIGEST])
{
    const struct real_signer *s = (const struct real_signer *)(const void *)signer;
    unsigned len = 0;
    bool good =
        EVP_MD_CTX_reset(s->context) == 1 && EVP_DigestInit_ex2(s->context, s->sha256, NULL) == 1;
    for (uint32_t i = 0; i < count && good; i++)
        good =
            pieces[i].len == 0 || EVP_DigestUpdate(s->context, pieces[i].data, pieces[i].len) == 1;
    good = good && EVP_DigestFinal_ex(s->context, out, &len) == 1;
    INVARIANT(good && len == SIGN_DIGEST);
}

static void sign(struct signer *signer, struct bytes text, uint8_t signature[SIGN_SIGNATURE])
{
    const struct real_signer *s = (const struct real_signer *)(const void *)signer;
    int failed = crypto_sign_detached(signature, NULL, text.data, text.len, s->secret);
    INVARIANT(!failed);
}

static bool verify(struct signer *signer, const uint8_t key[SIGN_KEY], struct bytes text,
                   const uint8_t signature[SIGN_SIGNATURE])
{
    (void)signer;
    return crypto_sign_verify_detached(signature, text.data, text.len, key) == 0;
}

/* --- MACs --- */

static struct known_key *key_of(struct real_signer *s, const uint8_t key[SIGN_KEY])
{
    struct known_key *set = &s->known[key[0] % KNOWN * WAYS];
    for (struct known_key *known = set; known < set + WAYS; known++)
        if (known->used && memcmp(known->key, key, SIGN_KEY) == 0)
            return known;
    struct known_key *known = &set[s->next++ % WAYS];
    *known = (struct known_key){.used = true};
    memcpy(known->key, key, SIGN_KEY);
    return known;
}

/* Of the two keys, too, in one order for both. */
static bool agree(struct real_signer *s, struct known_key *known)
{
    static const char word[] = "pactfs mac";
    uint8_t common[SIGN_DIGEST];
    bool first = memcmp(s->signer.key, known->key, SIGN_KEY) < 0;
    const struct bytes all[] = {bytes_from(word),
                                {common, sizeof common},
                                {first ? s->signer.key : known->key, SIGN_KEY},
                                {first ? known->key : s->signer.key, SIGN_KEY}};
    if (!known->agreed && tls_agreed_secret(s->own, known->key, common)) {
        digest(&s->signer, all, 4, known->secret);
        known->agreed = true;
    }
    OPENSSL_cleanse(common, sizeof common);
    return known->agreed;
}

/* HMAC with SHA-256. */
static bool mac(struct signer *signer, const uint8_t key[SIGN_KEY], struct bytes text,
                uint8_t out[SIGN_DIGEST])
{
    struct real_signer *s = (struct real_signer *)(void *)signer;
    struct known_key *known = key_of(s, key);
    uint8_t inner[64], outer[64], hash[SIGN_DIGEST];
    bool good = agree(s, known);
    ERR_clear_error();
    if (!good)
        return false;
    for (uint32_t i = 0; i < sizeof inner; i++) {
        uint8_t byte = i < SIGN_DIGEST ? known->secret[i] : 0;
        inner[i] = byte ^ 0x36;
        outer[i] = byte ^ 0x5c;
    }
    digest(signer, (const struct bytes[]){{inner, sizeof inner}, text}, 2, hash);
    digest(signer, (const struct bytes[]){{outer, sizeof outer}, {hash, sizeof hash}}, 2, out);
    OPENSSL_cleanse(inner, sizeof inner);
    OPENSSL_cleanse(outer, sizeof outer);
    return true;
}

static const struct signer_ops ops = {.digest = digest, .sign = sign, .verify = verify, .mac = mac};

static bool take_key(struct real_signer *s)
{
    uint8_t seed[crypto_sign_SEEDBYTES];
    size_t len = sizeof seed;
    bool good = s->own && EVP_PKEY_is_a(s->own, "ED25519") && sodium_init() >= 0 &&
                EVP_PKEY_get_raw_private_key(s->own, seed, &len) == 1 && len == sizeof seed &&
                crypto_sign_seed_keypair(s->signer.key, s->secret, seed) == 0;
    OPENSSL_cleanse(seed, sizeof seed);
    return good;
}

/* Takes over the key; NULL: it is not one of Ed25519. */
static struct signer *signer_of(EVP_PKEY *own)
{
    struct real_signer *s = zalloc(sizeof *s);
    s->signer.ops = &ops;
    s->own = own;
    s->sha256 = EVP_MD_fetch(NULL, "SHA256", NULL);
    s->context = EVP_MD_CTX_new();
    if (take_key(s) && s->sha256 && s->context)
        return &s->signer;
    signer_free(&s->signer);
    ERR_clear_error();
    return NULL;
}

static enum err make_key(const char *dir, const char *name, struct store_error *error)
{
    EVP_PKEY *key = tls_new_key();
    char *text = key ? tls_key_text(key) : NULL;
    enum err err = text ? tls_write(dir, name, ".key", text, error)
                        : err_say(error, ERR_NOMEM, "OpenSSL cannot generate a key.");
    if (text)
        OPENSSL_cleanse(text, strlen(text));
    free(text);
    EVP_PKEY_free(key);
    return err;
}

enum err signer_open(const char *dir, const char *name, bool make, struct signer **out,
                     struct store_error *error)
{
    char path[TLS_PATH_MAX];
    enum err err = tls_path(path, dir, name, ".key");
    if (err != OK)
        return err_say(error, err, "The path of %.100s.key is too long.", name);
    EVP_PKEY *key = tls_read_key(path, &err, error);
    if (!key && err == ERR_NOENT && make) {
        err = make_key(dir, name, error);
        key = err == OK ? tls_read_key(path, &err, error) : NULL;
    }
    if (!key)
        return err;
    *out = signer_of(key);
    return *out ? OK : err_say(error, ERR_CERTIFICATE, "%.300s is not an Ed25519 key.", path);
}

struct signer *signer_new(void)
{
    return signer_of(tls_new_key());
}

struct signer *signer_copy(const struct signer *signer)
{
    const struct real_signer *s = (const struct real_signer *)(const void *)signer;
    return signer_of(EVP_PKEY_dup(s->own));
}

void signer_free(struct signer *signer)
{
    struct real_signer *s = (struct real_signer *)(void *)signer;
    if (!s)
        return;
    OPENSSL_cleanse(s->known, sizeof s->known);
    OPENSSL_cleanse(s->secret, sizeof s->secret);
    EVP_PKEY_free(s->own);
    EVP_MD_free(s->sha256);
    EVP_MD_CTX_free(s->context);
    free(s);
}

enum err signer_certified_key(const char *path, uint8_t key[SIGN_KEY], struct store_error *error)
{
    enum err err = OK;
    size_t len = SIGN_KEY;
    X509 *certificate = tls_read_certificate(path, &err, error);
    const EVP_PKEY *owner = certificate ? X509_get0_pubkey(certificate) : NULL;
    if (certificate && (!owner || !EVP_PKEY_is_a(owner, "ED25519") ||
                        EVP_PKEY_get_raw_public_key(owner, key, &len) != 1))
        err = tls_refuse_ssl(error, ERR_CERTIFICATE, "There is no Ed25519 key in", path);
    X509_free(certificate);
    return err;
}

void signer_key_print(const uint8_t key[SIGN_KEY], char out[2 * SIGN_KEY + 1])
{
    hex_print(key, SIGN_KEY, out);
}

bool signer_key_read(const char *text, uint8_t key[SIGN_KEY])
{
    return hex_read(text, key, SIGN_KEY);
}
