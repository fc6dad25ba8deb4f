/* SPDX-License-Identifier: MIT
 *
 * peer_certificate.c: see peer_certificate.h.
 */
#include "io/tls/peer_certificate.h"

#include <openssl/x509v3.h>
#include <stdlib.h>

#include "io/tls/private.h"
#include "io/whole_file.h"

/* PEM text, malloc'd; or NULL. */
static char *extend(X509 *certificate, EVP_PKEY *authority, const char *const *hosts)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    bool good = names != NULL;
    for (; good && *hosts; hosts++)
        good = tls_add_host(names, *hosts);
    good =
        good &&
        X509_add1_ext_i2d(certificate, NID_subject_alt_name, names, 0, X509V3_ADD_REPLACE) == 1 &&
        X509_sign(certificate, authority, tls_digest(authority)) > 0;
    GENERAL_NAMES_free(names);
    return good ? tls_certificate_text(certificate) : NULL;
}

/* Ed25519 signatures are deterministic, so an unchanged certificate has the same text. */
static enum err write_if_changed(const char *path, const char *text, struct store_error *error)
{
    char *old = whole_file_read(path, NULL);
    bool same = old && strcmp(old, text) == 0;
    free(old);
    return same ? OK : whole_file_write(path, bytes_from(text), 0600, error);
}

enum err peer_certificate_write(const char *dir, const char *const *hosts,
                                struct store_error *error)
{
    char from[TLS_PATH_MAX], key[TLS_PATH_MAX], to[TLS_PATH_MAX];
    enum err err = OK;
    if (tls_path(from, dir, "node", ".crt") || tls_path(key, dir, "ca", ".key") ||
        tls_path(to, dir, PEER_CERTIFICATE, ""))
        return err_say(error, ERR_IO, "The path of node.crt is too long.");
    X509 *certificate = tls_read_certificate(from, &err, error);
    EVP_PKEY *authority = certificate ? tls_read_key(key, &err, error) : NULL;
    char *text = authority ? extend(certificate, authority, hosts) : NULL;
    if (text)
        err = write_if_changed(to, text, error);
    else if (authority)
        err = tls_refuse_ssl(error, ERR_CERTIFICATE, "Cannot sign", to);
    free(text);
    EVP_PKEY_free(authority);
    X509_free(certificate);
    return err;
}
