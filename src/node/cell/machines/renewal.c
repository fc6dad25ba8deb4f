/* SPDX-License-Identifier: MIT
 *
 * renewal.c: certificates are renewed by their owner when a third of their time is left.
 *
 * Who renews shows the old certificate and a request signed by the same key; so it does not matter
 * through which nodes the question went, and nobody gets a certificate for somebody else. Only a
 * node that has the authority's key can answer; the others pass the question on.
 *
 * One that has expired is not renewed: nobody remembers whether it was revoked. But whoever has the
 * authority's key signs its own when it starts, so that a cell that was off for long comes back.
 */
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "io/json.h"
#include "io/whole_file.h"
#include "node/cell/calls.h"
#include "node/cell/machines/certificates.h"
#include "node/cell/machines/clock.h"
#include "node/cell/machines/departed.h"
#include "node/cell/machines/guests.h"
#include "node/cell/machines/renewal.h"
#include "node/cell/maintenance.h"
#include "node/cell/requests.h"

#define FORWARD_MS 5000u
#define TEXT_MAX   16384u
#define OWN_COUNT  3u

/* --- the question --- */

static BIO *over(const char *text)
{
    BIO *bio = BIO_new_mem_buf(text, (int)strlen(text));
    INVARIANT(bio != NULL);
    return bio;
}

static X509 *certificate_in(const char *text)
{
    BIO *bio = over(text);
    X509 *certificate = PEM_read_bio_X509(bio, NULL, NULL, NULL);
    BIO_free(bio);
    return certificate;
}

static bool same_key(X509 *certificate, const char *request)
{
    BIO *bio = over(request);
    X509_REQ *parsed = PEM_read_bio_X509_REQ(bio, NULL, NULL, NULL);
    BIO_free(bio);
    bool same =
        parsed && EVP_PKEY_eq(X509_get0_pubkey(certificate), X509_REQ_get0_pubkey(parsed)) == 1;
    X509_REQ_free(parsed);
    return same;
}

static bool signed_by_us(const struct cell *cell, X509 *certificate)
{
    char path[HOME_PATH_MAX + 32];
    snprintf(path, sizeof path, "%s/ca.crt", cell->tls);
    FILE *file = fopen(path, "re");
    X509 *authority = file ? PEM_read_X509(file, NULL, NULL, NULL) : NULL;
    if (file)
        fclose(file);
    bool ours = authority && X509_verify(certificate, X509_get0_pubkey(authority)) == 1;
    X509_free(authority);
    return ours;
}

/* Whose certificate is to be renewed; false after the question was failed. */
static bool owner_of(struct ask *ask, const char *old, const char *request,
                     struct identity *identity)
{
    struct store_error error = {""};
    X509 *certificate = certificate_in(old);
    bool sound = certificate && signed_by_us(ask->cell, certificate) &&
                 identity_of(certificate, identity, &error) == OK && same_key(certificate, request);
    X509_free(certificate);
    if (!sound) {
        ask->cell->refused.rights++;
        ask_fail(ask, ERR_CERTIFICATE,
                 "That is not a certificate of this cell and a request by its owner.");
    } else if (identity->not_after < cell_wall(ask->cell) / 1000000000) {
        ask_fail(ask, ERR_CERTIFICATE,
                 "The certificate has expired. Join again, with a code from: %s",
                 invite_command(identity_rights(identity)).text);
        sound = false;
    } else if (serial_revoked(ask->cell, identity->serial) ||
               (identity->code && serial_revoked(ask->cell, identity->code))) {
        ask->cell->refused.rights++;
        ask_fail(ask, ERR_CERTIFICATE, "The certificate was revoked.");
        sound = false;
    }
    return sound;
}

struct renewing {
    struct edit edit;
    struct registry_read old;
    char old_key[REGISTRY_KEY_MAX + 1];
    uint64_t old_serial;
    uint32_t node; /* on whose machine it is: leave takes it along */
    struct ask *ask;
    struct identity identity;
    char *certificate;
};

static enum err renew_make(struct edit *edit)
{
    struct renewing *renewing = (struct renewing *)edit;
    char key[REGISTRY_KEY_MAX + 1];
    if (serial_revoked(edit->cell, renewing->old_serial))
        return ERR_CERTIFICATE;
    /* Otherwise a renewal under way would outlive the revocation of all its machine's serials. */
    edit_expect(edit, record_key_number(key, "revoked", renewing->old_serial), 0);
    certificate_issue(edit, &renewing->identity, renewing->node);
    return OK;
}

static void renewed(struct edit *edit, enum err err)
{
    struct renewing *renewing = (struct renewing *)edit;
    if (err == OK)
        ask_finish(renewing->ask,
                   json_pack("{s:b, s:s}", "ok", 1, "certificate", renewing->certificate));
    else if (err == ERR_CERTIFICATE)
        ask_fail(renewing->ask, err, "The certificate was revoked.");
    else
        ask_fail_registry(renewing->ask, err);
    free(renewing->certificate);
    free(renewing);
}

/* The machine is that of the old certificate, as the cell has noted; whoever asks might name none,
 * and keep the new one after the machine has left. */
static void old_read(struct registry_read *read)
{
    struct renewing *renewing = read->ctx;
    if (read->err != OK) {
        renewed(&renewing->edit, read->err == ERR_TIMEOUT ? ERR_REGISTRY : read->err);
        return;
    }
    json_int_t said = json_get_integer(renewing->ask->json, "node");
    if (read->count)
        renewing->node = certificate_machine(read->items[0].value);
    else if (said > 0 && said <= IDENTITY_NODE_MAX)
        renewing->node = (uint32_t)said;
    if (renewing->identity.role == ROLE_NODE)
        renewing->node = renewing->identity.node;
    edit_begin(&renewing->edit);
}

void request_renew(struct ask *ask)
{
    struct cell *cell = ask->cell;
    struct store_error error = {""};
    struct identity identity;
    uint32_t to = authority_other_holder(cell->catalog);
    const char *request = ask_text(ask, "pem", TEXT_MAX);
    const char *old = request ? ask_text(ask, "certificate", TEXT_MAX) : NULL;
    if (!old)
        return;
    bool authority = certificate_authority(cell);
    if (!authority && to) {
        ask_forward(ask, to, FORWARD_MS);
        return;
    }
    if (!authority) {
        ask_fail(ask, ERR_UNREACHABLE, "No node that can sign certificates is reachable.");
        return;
    }
    if (!owner_of(ask, old, request, &identity))
        return;
    if (identity.role == ROLE_GUEST) {
        guest_renew(ask, &identity, request);
        return;
    }
    struct renewing *renewing = edit_new(sizeof *renewing, &cell->plane, renew_make, renewed);
    renewing->edit.awaited = true;
    renewing->old =
        (struct registry_read){.key = renewing->old_key, .done = old_read, .ctx = renewing};
    record_key_number(renewing->old_key, "issued", identity.serial);
    renewing->old_serial = identity.serial;
    identity.serial = certificate_serial();
    identity.not_after = cell_clock_latest(cell) / 1000000000 + IDENTITY_DAYS * INT64_C(86400);
    renewing->ask = ask;
    renewing->identity = identity;
    enum err err = authority_sign(cell->tls, request, &identity, &renewing->certificate, &error);
    if (err == OK) {
        cell->registry->ops->read(cell->registry, &renewing->old);
        return;
    }
    free(renewing);
    ask_fail(ask, err, "%s", error.text);
}

/* --- who renews --- */

json_t *renewal_question(const char *tls, const char *name, uint32_t node,
                         struct store_error *error)
{
    char path[HOME_PATH_MAX + 32], *request = NULL;
    struct store_error none;
    struct identity identity;
    snprintf(path, sizeof path, "%s/%s.crt", tls, name);
    if (identity_load(path, &identity, &none) != OK ||
        identity.not_after - (int64_t)time(NULL) >= identity_lasts(identity.role) / 3 ||
        identity_request(tls, name, &request, error) != OK)
        return NULL;
    char *old = whole_file_read(path, NULL);
    json_t *question = json_pack("{s:s, s:s, s:s, s:I}", "request", "renew", "pem", request,
                                 "certificate", old ? old : "", "node", (json_int_t)node);
    free(request);
    free(old);
    return question;
}

/* A signer whose clock is behind issues a certificate that ends before the present one. */
static bool shortens(const char *tls, const char *name, const char *text)
{
    char path[HOME_PATH_MAX + 32];
    struct store_error none;
    struct identity present, offered;
    X509 *certificate = certificate_in(text);
    snprintf(path, sizeof path, "%s/%s.crt", tls, name);
    bool shorter = certificate && identity_of(certificate, &offered, &none) == OK &&
                   identity_load(path, &present, &none) == OK &&
                   offered.not_after < present.not_after;
    X509_free(certificate);
    return shorter;
}

int64_t renewal_end(const struct identity *identity)
{
    int64_t end = (int64_t)time(NULL) + identity_lasts(identity->role);
    return end > identity->not_after ? end : identity->not_after;
}

enum err renewal_keep(const char *tls, const char *name, const json_t *answer,
                      struct store_error *error)
{
    const char *certificate = json_get_string(answer, "certificate");
    const char *why = json_get_string(answer, "error");
    if (certificate && shortens(tls, name, certificate))
        return err_say(error, ERR_CERTIFICATE,
                       "the new one would expire sooner; compare the machines' clocks.");
    if (certificate)
        return identity_keep(tls, name, certificate, error);
    return err_say(error, ERR_CERTIFICATE, "%s", why ? why : "no node answered.");
}

const char *certificate_day(int64_t seconds, char out[32])
{
    time_t day = (time_t)seconds;
    struct tm utc;
    if (!day || !gmtime_r(&day, &utc) || !strftime(out, 32, "%Y-%m-%d", &utc))
        out[0] = '\0';
    return out;
}

/* --- a machine without a node --- */

/* True once an hour, so that a renewal that cannot succeed does not burden every command. */
static bool may_try(const char *tls, const char *name)
{
    char path[HOME_PATH_MAX + 32], hour[24];
    struct store_error none;
    snprintf(path, sizeof path, "%s/%s.tried", tls, name);
    snprintf(hour, sizeof hour, "%lld\n", (long long)(time(NULL) / 3600));
    char *last = whole_file_read(path, NULL);
    bool tried = last && strcmp(last, hour) == 0;
    free(last);
    return !tried && whole_file_write(path, bytes_from(hour), 0600, &none) == OK;
}

static void renew_by_call(const char *tls, const char *name, const struct cell_file *file)
{
    const char *addresses[CELL_NODES_MAX + 1] = {NULL};
    struct store_error error = {""};
    json_t *question = renewal_question(tls, name, 0, &error);
    char *text = question && may_try(tls, name) ? json_dumps(question, JSON_COMPACT) : NULL;
    char *reply = NULL;
    for (uint32_t i = 0; i < file->node_count; i++)
        addresses[i] = file->nodes[i].address;
    const struct transport_call call = {.dir = tls,
                                        .name = name,
                                        .addresses = addresses,
                                        .text = text,
                                        .timeout_ms = 2 * FORWARD_MS};
    if (text && transport_call(&call, &reply, &error) == OK) {
        json_t *answer = json_loads(reply, 0, NULL);
        (void)renewal_keep(tls, name, answer, &error);
        json_decref(answer);
    }
    free(reply);
    free(text);
    json_decref(question);
}

void renewal_by_command(const char *home, const struct cell_file *file)
{
    char tls[HOME_PATH_MAX + 8];
    struct stat st;
    snprintf(tls, sizeof tls, "%s/tls", home);
    if (file->node || stat(tls, &st) != 0 || st.st_uid != geteuid()) /* files stay their owner's */
        return;
    renew_by_call(tls, "client", file);
    renew_by_call(tls, "admin", file);
}

/* --- this home's own --- */

static const char *const names[OWN_COUNT] = {"node", "client", "admin"};

/* False: there is none of that name. */
static bool own_identity(const struct cell *cell, unsigned which, struct identity *identity)
{
    char path[HOME_PATH_MAX + 32];
    struct store_error error = {""};
    snprintf(path, sizeof path, "%s/%s.crt", cell->tls, names[which]);
    return identity_load(path, identity, &error) == OK;
}

/* Up to release 0.3, a certificate began a day before it was signed, by the signer's clock. */
static bool is_postdated(const struct cell *cell, unsigned which)
{
    char file[16];
    snprintf(file, sizeof file, "%s.crt", names[which]);
    char *text = certificate_text(cell, file);
    X509 *certificate = certificate_in(text);
    bool postdated = certificate && X509_cmp_current_time(X509_get0_notBefore(certificate)) > 0;
    X509_free(certificate);
    free(text);
    return postdated;
}

static enum err sign_own(struct cell *cell, const char *name, struct identity *identity,
                         struct store_error *error)
{
    identity->serial = certificate_serial();
    identity->not_after = cell_wall(cell) / 1000000000 + IDENTITY_DAYS * INT64_C(86400);
    enum err err = authority_sign_own(cell->tls, name, identity, error);
    if (err == OK)
        journal("the certificate %s.crt had expired; this node has the authority's key, and signed "
                "another",
                name);
    return err;
}

enum err renewal_begin(struct cell *cell, struct store_error *error)
{
    char day[32];
    enum err err = departed_begin(cell, error);
    for (unsigned i = 0; i < OWN_COUNT && err == OK; i++) {
        struct identity identity;
        if (!own_identity(cell, i, &identity))
            continue;
        if (certificate_authority(cell) && is_postdated(cell, i))
            err = authority_sign_own(cell->tls, names[i], &identity, error);
        if (identity.not_after > cell_wall(cell) / 1000000000)
            continue;
        if (certificate_authority(cell))
            err = sign_own(cell, names[i], &identity, error);
        else if (i == 0)
            err = err_say(
                error, ERR_CERTIFICATE,
                "the certificate of this node has expired on %s, so the other nodes refuse it. "
                "Remove it from the cell ('pactfs leave %u', on another node), and join again with "
                "a new home. (If that date is in the future, this machine's clock is wrong.)",
                certificate_day(identity.not_after, day), cell->file.node);
    }
    return err;
}

/* What this node signed for itself when nobody could be asked is on the cell's list as well. */
static enum err list_make(struct edit *edit)
{
    for (unsigned i = 0; i < OWN_COUNT; i++) {
        struct identity identity;
        if (own_identity(edit->cell, i, &identity))
            certificate_issue(edit, &identity, edit->cell->file.node);
    }
    return OK;
}

static void listed(struct edit *edit, enum err err)
{
    edit->cell->machines.renewal.listed = err == OK;
    free(edit);
}

void renewal_list(struct cell *cell)
{
    if (cell->machines.renewal.listed || !cell->catalog->known || !certificate_authority(cell))
        return;
    struct edit *edit = edit_new(sizeof *edit, &cell->plane, list_make, listed);
    cell->machines.renewal.listed = true;
    edit_begin(edit);
}

struct own {
    struct cell *cell;
    const char *name;
};

static void took(void *ctx, enum err err, json_t *answer)
{
    struct own *own = ctx;
    struct cell *cell = own->cell;
    struct store_error error = {""};
    err = err == OK ? renewal_keep(cell->tls, own->name, answer, &error)
                    : err_say(&error, err, "%s", err_text(err));
    if (err == OK && strcmp(own->name, "node") == 0)
        err = transport_renew(cell->transport, &error);
    if (err == OK)
        journal("the certificate %s.crt was renewed", own->name);
    else
        journal_error("the certificate %s.crt could not be renewed: %s", own->name, error.text);
    free(own);
}

static void renew_own(struct cell *cell, const char *name)
{
    struct store_error error = {""};
    uint32_t to =
        certificate_authority(cell) ? cell->file.node : authority_other_holder(cell->catalog);
    json_t *question = renewal_question(cell->tls, name, cell->file.node, &error);
    if (question && to) {
        struct own *own = zalloc(sizeof *own);
        *own = (struct own){cell, name};
        call_node(cell, to,
                  &(struct call_options){
                      .json = question, .timeout_ms = FORWARD_MS, .done = took, .ctx = own});
        return;
    }
    if (question)
        journal_error(
            "the certificate %s.crt is due for renewal, but no node that can sign is reachable",
            name);
    else if (error.text[0])
        journal_error("the certificate %s.crt cannot be renewed: %s", name, error.text);
    json_decref(question);
}

void renewal_tick(struct cell *cell)
{
    struct identity own;
    if (own_identity(cell, 0, &own))
        cell->machines.renewal.not_after = own.not_after;
    for (unsigned i = 0; i < OWN_COUNT; i++)
        renew_own(cell, names[i]);
}
