/* SPDX-License-Identifier: MIT
 *
 * revocations.c: see revocations.h.
 */
#include "io/tls/revocations.h"

#include <openssl/err.h>
#include <openssl/x509.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "io/tls/private.h"
#include "io/whole_file.h"

static bool add(X509_CRL *list, uint64_t serial, const ASN1_TIME *now)
{
    X509_REVOKED *one = X509_REVOKED_new();
    ASN1_INTEGER *number = ASN1_INTEGER_new();
    bool good = one && number && ASN1_INTEGER_set_uint64(number, serial) == 1 &&
                X509_REVOKED_set_serialNumber(one, number) == 1 &&
                X509_REVOKED_set_revocationDate(one, (ASN1_TIME *)(uintptr_t)now) == 1 &&
                X509_CRL_add0_revoked(list, one) == 1;
    ASN1_INTEGER_free(number);
    if (!good)
        X509_REVOKED_free(one);
    return good;
}

static X509_CRL *make(X509 *owner, EVP_PKEY *key, const uint64_t *serials, uint32_t count)
{
    X509_CRL *list = X509_CRL_new();
    ASN1_TIME *now = ASN1_TIME_set(NULL, time(NULL));
    bool good = list && now && X509_CRL_set_version(list, X509_CRL_VERSION_2) == 1 &&
                X509_CRL_set_issuer_name(list, X509_get_subject_name(owner)) == 1 &&
                X509_CRL_set1_lastUpdate(list, now) == 1;
    for (uint32_t i = 0; i < count && good; i++)
        good = add(list, serials[i], now);
    good = good && X509_CRL_sort(list) == 1 && X509_CRL_sign(list, key, tls_digest(key)) > 0;
    ASN1_TIME_free(now);
    if (good)
        return list;
    X509_CRL_free(list);
    return NULL;
}

enum err revocations_write(const char *dir, const uint64_t *serials, uint32_t count,
                           struct store_error *error)
{
    char certificate[TLS_PATH_MAX], key[TLS_PATH_MAX], path[TLS_PATH_MAX];
    unsigned char *data = NULL;
    enum err err = OK;
    if (tls_path(certificate, dir, "node", ".crt") || tls_path(key, dir, "node", ".key") ||
        tls_path(path, dir, "revoked", ".crl"))
        return err_say(error, ERR_IO, "The path of node.crt is too long.");
    X509 *owner = tls_read_certificate(certificate, &err, error);
    EVP_PKEY *own = owner ? tls_read_key(key, &err, error) : NULL;
    X509_CRL *list = own ? make(owner, own, serials, count) : NULL;
    int len = list ? i2d_X509_CRL(list, &data) : -1;
    if (err == OK && len <= 0)
        err = tls_refuse_ssl(error, ERR_CERTIFICATE, "Cannot list revoked certificates in", dir);
    if (err == OK)
        err = whole_file_write(path, (struct bytes){data, (size_t)len}, 0600, error);
    OPENSSL_free(data);
    X509_CRL_free(list);
    EVP_PKEY_free(own);
    X509_free(owner);
    return err;
}

bool revocations_there(const char *dir)
{
    char path[TLS_PATH_MAX];
    return tls_path(path, dir, "revoked", ".crl") == OK && access(path, R_OK) == 0;
}

static bool holds(X509_CRL *list, uint64_t serial)
{
    X509_REVOKED *found;
    ASN1_INTEGER *number = ASN1_INTEGER_new();
    bool there = number && ASN1_INTEGER_set_uint64(number, serial) == 1 &&
                 X509_CRL_get0_by_serial(list, &found, number) == 1;
    ASN1_INTEGER_free(number);
    return there;
}

/* NULL: it cannot be read. */
static X509_CRL *load(const char *dir)
{
    char path[TLS_PATH_MAX];
    FILE *file = tls_path(path, dir, "revoked", ".crl") == OK ? fopen(path, "re") : NULL;
    X509_CRL *list = file ? d2i_X509_CRL_fp(file, NULL) : NULL;
    if (file)
        fclose(file);
    return list;
}

void revocations_read(const char *dir, void (*each)(void *ctx, uint64_t serial), void *ctx)
{
    X509_CRL *list = load(dir);
    for (int i = 0; list && i < sk_X509_REVOKED_num(X509_CRL_get_REVOKED(list)); i++) {
        const X509_REVOKED *one = sk_X509_REVOKED_value(X509_CRL_get_REVOKED(list), i);
        uint64_t serial;
        if (ASN1_INTEGER_get_uint64(&serial, X509_REVOKED_get0_serialNumber(one)) == 1)
            each(ctx, serial);
    }
    X509_CRL_free(list);
    ERR_clear_error();
}

bool revocations_hold(const char *dir, const uint64_t *serials, uint32_t count)
{
    X509_CRL *list = load(dir);
    bool all = list != NULL;
    for (uint32_t i = 0; i < count && all; i++)
        all = holds(list, serials[i]);
    X509_CRL_free(list);
    ERR_clear_error();
    return all;
}
