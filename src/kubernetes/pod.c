/* SPDX-License-Identifier: MIT
 *
 * pod.c: see pod.h.
 */
#include "kubernetes/pod.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "core/base/hex.h"
#include "io/tls/identity.h"
#include "node/journal.h"

static volatile sig_atomic_t code_on_signal;

static bool invites_elsewhere(const struct secret *secret, const uint8_t *fingerprint)
{
    const char *code = secret_value(secret, KEY_CODE);
    struct invitation invitation;
    struct invitation_fault fault;
    return code && invitation_parse(bytes_from(code), &invitation, &fault) == OK &&
           memcmp(invitation.fingerprint, fingerprint, sizeof invitation.fingerprint) != 0;
}

enum err pod_authority(const char *home, const struct secret *secret, char out[AUTHORITY_TEXT],
                       struct store_error *error)
{
    char path[HOME_PATH_MAX + 16];
    uint8_t fingerprint[INVITATION_FINGERPRINT];
    const char *recorded = secret_value(secret, KEY_AUTHORITY);
    snprintf(path, sizeof path, "%s/tls/ca.crt", home);
    enum err err = authority_fingerprint(path, fingerprint, error);
    if (err != OK)
        return err;
    hex_print(fingerprint, sizeof fingerprint, out);
    if (recorded ? strcmp(recorded, out) == 0 : !invites_elsewhere(secret, fingerprint))
        return OK;
    return err_say(
        error, ERR_CERTIFICATE,
        "%.150s belongs to another cell than the Secret %.100s. If the home is left from "
        "an earlier installation, move it away; if the Secret is, delete it and apply "
        "the manifests again",
        home, secret->name);
}

void pod_report(enum err err, const struct store_error *error, struct store_error *last)
{
    if (err == OK)
        last->text[0] = '\0';
    if (err == OK || err == ERR_CONFLICT || strcmp(error->text, last->text) == 0)
        return;
    journal("waiting: %s", error->text);
    *last = *error;
}

static void on_signal(int number)
{
    (void)number;
    _exit(code_on_signal);
}

void pod_end_on_signal(int exit_code)
{
    code_on_signal = exit_code;
    signal(SIGTERM, on_signal);
    signal(SIGINT, on_signal);
    signal(SIGPIPE, SIG_IGN);
}
