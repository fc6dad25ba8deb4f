/* SPDX-License-Identifier: MIT
 *
 * certificate.c: see certificate.h.
 */
#include "io/http/certificate.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "io/whole_file.h"

#define DAY        86400L
#define GOOD_DAYS  365L /* browsers take no longer ones */
#define RENEW_DAYS 30L

static X509 *first_in(const char *text)
{
    BIO *bio = text ? BIO_new_mem_buf(text, -1) : NULL;
    X509 *certificate = bio ? PEM_read_bio_X509(bio, NULL, NULL, NULL) : NULL;
    BIO_free(bio);
    ERR_clear_error();
    return certificate;
}

void certificate_fingerprint(const char *text, char out[FINGERPRINT_MAX])
{
    X509 *certificate = first_in(text);
    unsigned char hash[EVP_MAX_MD_SIZE];
    unsigned len = 0;
    out[0] = 0;
    if (certificate && X509_digest(certificate, EVP_sha256(), hash, &len) == 1)
        for (unsigned i = 0; i < len && 3 * i < FINGERPRINT_MAX; i++)
            snprintf(out + 3 * i, FINGERPRINT_MAX - 3 * i, i + 1 < len ? "%02X:" : "%02X", hash[i]);
    X509_free(certificate);
}

static bool is_good(const char *path, const char *host)
{
    char *text = whole_file_read(path, NULL);
    X509 *certificate = first_in(text);
    time_t end = time(NULL) + RENEW_DAYS * DAY;
    bool good = certificate && X509_cmp_time(X509_get0_notAfter(certificate), &end) > 0 &&
                X509_cmp_current_time(X509_get0_notBefore(certificate)) < 0 &&
                (X509_check_host(certificate, host, 0, 0, NULL) == 1 ||
                 X509_check_ip_asc(certificate, host, 0) == 1);
    X509_free(certificate);
    if (text)
        explicit_bzero(text, strlen(text));
    free(text);
    ERR_clear_error();
    return good;
}

/* Who may be asked by that name, and nothing else. */
static bool name_host(X509 *certificate, const char *host)
{
    char value[300];
    ASN1_OCTET_STRING *address = a2i_IPADDRESS(host);
    snprintf(value, sizeof value, "%s:%s", address ? "IP" : "DNS", host);
    ASN1_OCTET_STRING_free(address);
    X509_EXTENSION *extension =
        strpbrk(host, ",;@ ") ? NULL : X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name, value);
    bool good = extension && X509_add_ext(certificate, extension, -1) == 1;
    X509_EXTENSION_free(extension);
    return good;
}

static bool fill(X509 *certificate, EVP_PKEY *key, const char *host)
{
    uint64_t serial;
    X509_NAME *name = X509_get_subject_name(certificate);
    return RAND_bytes((unsigned char *)&serial, sizeof serial) == 1 &&
           X509_set_version(certificate, X509_VERSION_3) == 1 &&
           ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate), serial >> 1 | 1) == 1 &&
           X509_gmtime_adj(X509_getm_notBefore(certificate), -DAY) &&
           X509_gmtime_adj(X509_getm_notAfter(certificate), (GOOD_DAYS - 1) * DAY) &&
           X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_UTF8,
                                      (const unsigned char *)"PactFS dashboard", -1, -1, 0) == 1 &&
           X509_set_issuer_name(certificate, name) == 1 && X509_set_pubkey(certificate, key) == 1 &&
           name_host(certificate, host) && X509_sign(certificate, key, EVP_sha256()) > 0;
}

static enum err write_both(const char *path, X509 *certificate, EVP_PKEY *key,
                           struct store_error *error)
{
    char *data;
    BIO *bio = BIO_new(BIO_s_mem());
    enum err err = ERR_NOMEM;
    if (bio && PEM_write_bio_X509(bio, certificate) == 1 &&
        PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL) == 1) {
        long len = BIO_get_mem_data(bio, &data);
        struct bytes bytes = {(const uint8_t *)data, (size_t)len};
        err = whole_file_write(path, bytes, 0600, error);
        OPENSSL_cleanse(data, (size_t)len);
    }
    BIO_free(bio);
    return err;
}

enum err certificate_keep(const char *path, const char *host, struct store_error *error)
{
    if (is_good(path, host))
        return OK;
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *certificate = X509_new();
    enum err err =
        key && certificate && fill(certificate, key, host)
            ? write_both(path, certificate, key, error)
            : err_say(error, ERR_CERTIFICATE, "Cannot make a certificate for '%.200s'.", host);
    X509_free(certificate);
    EVP_PKEY_free(key);
    ERR_clear_error();
    return err;
}
