/* SPDX-License-Identifier: MIT
 *
 * certificate.c: the certificate of this machine's agents: which, whether it is good, and its
 * renewal.
 *
 * On a machine that is a node, the node renews it; elsewhere a mount does, when a third of its time
 * is left. Both write the file, which is read anew when it has changed.
 */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "node/cell/machines/renewal.h"
#include "node/cell/machines/setup.h"
#include "node/client/connection.h"

#define CHECK_NS (UINT64_C(30) * 1000000000u)   /* between two looks at the file */
#define RENEW_NS (UINT64_C(3600) * 1000000000u) /* between two tries */
#define RENEW_MS 10000u
#define AGAIN_MS 1000 /* between two tries to reach a cell that may be starting */
#define ANEW_NS  (UINT64_C(10) * 1000000000u) /* and of a mount's, to get another certificate */

static void print_path(const struct connection *connection, const char *name, char *buf,
                       size_t size)
{
    snprintf(buf, size, "%s/%s.crt", connection->tls, name);
}

/* When its file was changed; 0: it is not there. */
static int64_t changed_at(const struct connection *connection)
{
    char path[HOME_PATH_MAX + 32];
    struct stat st;
    print_path(connection, connection->certificate, path, sizeof path);
    return stat(path, &st) == 0 ? st.st_mtim.tv_sec * INT64_C(1000000000) + st.st_mtim.tv_nsec : 0;
}

/* The cell may be starting, or very many guests come at once. */
static bool passes(enum err err)
{
    return err == ERR_UNREACHABLE || err == ERR_TIMEOUT || err == ERR_BUSY || err == ERR_REGISTRY;
}

/* A guest whose certificate has expired gets another, as soon as the cell is there. */
static enum err refresh(struct connection *connection)
{
    struct env *env = connection->env;
    uint64_t begun = env->ops->mono_ns(env);
    enum err err = setup_refresh(connection->forward.home, &connection->error);
    while (passes(err) && env->ops->mono_ns(env) - begun < connection->patience_ns) {
        connection->waits(connection->events.ctx, connection->error.text);
        poll(NULL, 0, AGAIN_MS);
        err = setup_refresh(connection->forward.home, &connection->error);
    }
    if (err == OK)
        connection->error.text[0] = 0;
    return err;
}

enum err certificate_choose(struct connection *connection)
{
    static const char *const names[] = {"client", "admin"};
    char path[HOME_PATH_MAX + 32], day[32];
    struct identity identity;
    snprintf(connection->tls, sizeof connection->tls, "%s/tls", connection->forward.home);
    for (size_t i = 0; i < 2 && !connection->certificate; i++) {
        print_path(connection, names[i], path, sizeof path);
        if (access(path, F_OK) == 0)
            connection->certificate = names[i];
    }
    if (!connection->certificate)
        return err_say(&connection->error, ERR_CERTIFICATE,
                       "there is no client certificate in %.300s. Ask the cell's administrator for "
                       "an invitation, and join again",
                       connection->tls);
    enum err err = refresh(connection);
    if (err == OK)
        err = identity_load(path, &identity, &connection->error);
    if (err == OK && identity.not_after <= (int64_t)time(NULL))
        err = err_say(&connection->error, ERR_CERTIFICATE,
                      "the certificate %.300s has expired on %s. Join the cell again with a code "
                      "from: %s",
                      path, certificate_day(identity.not_after, day),
                      invite_command(identity_rights(&identity)).text);
    connection->guest = err == OK && identity.role == ROLE_GUEST;
    connection->restricted = err == OK && identity.machine != 0;
    connection->judged = connection->guest || (err == OK && identity.role == ROLE_CLIENT &&
                                               identity.uid != IDENTITY_UID_ANY);
    connection->uid = connection->judged && !connection->guest ? identity.uid : IDENTITY_UID_ANY;
    connection->certificate_read = changed_at(connection);
    return err;
}

/* --- renewal --- */

static void renewed(struct connection *connection, const json_t *answer)
{
    struct store_error error;
    if (renewal_keep(connection->tls, connection->certificate, answer, &error) != OK)
        connection_say(connection, "the certificate could not be renewed: %s", error.text);
    connection->check_ns = 0; /* it is read at once */
}

static void renew(struct connection *connection)
{
    struct store_error error = {""};
    json_t *question =
        renewal_question(connection->tls, connection->certificate, connection->file->node, &error);
    if (question)
        location_ask(connection, question, RENEW_MS, renewed);
    else if (error.text[0])
        connection_say(connection, "the certificate cannot be renewed: %s", error.text);
}

/* Some node of the volume refuses the certificate, and none is in reach that might accept it. */
static const char *refusal(const struct connection *connection)
{
    const char *sentence = NULL;
    for (uint32_t i = 0; i < connection->replica_count; i++) {
        if (!cell_file_node(connection->file, connection->replicas[i]))
            continue; /* it has left the cell, and is never tried */
        const char *trouble = transport_trouble(connection->transport, connection->replicas[i]);
        if (!trouble[0])
            return NULL;
        if (transport_refused(connection->transport, connection->replicas[i]))
            sentence = trouble;
    }
    return sentence;
}

/* A guest's machine may have slept for days: then there is another certificate for it. False: the
 * cell cannot say so yet. */
static bool ask_anew(struct connection *connection, uint64_t now)
{
    struct store_error error;
    if (!connection->guest)
        return true;
    if (now < connection->anew_ns)
        return false;
    connection->anew_ns = now + ANEW_NS;
    return !passes(
        setup_refresh(connection->forward.home, &error)); /* nodes answer, so this is quick */
}

struct invite_command certificate_invite(const struct connection *connection)
{
    return invite_command((struct machine_rights){connection->guest ? ROLE_GUEST : ROLE_CLIENT,
                                                  connection->restricted, connection->uid});
}

struct remedy certificate_remedy(const struct connection *connection)
{
    struct remedy remedy = {"join again with a new guest code from the cell's administrator"};
    if (!connection->guest)
        (void)snprintf(remedy.text, sizeof remedy.text, "join again%s, with a code from: %s",
                       connection->restricted ? " under a new name or after pactfs machine delete"
                                              : "",
                       certificate_invite(connection).text);
    return remedy;
}

/* Waiting would change nothing: a certificate that was revoked, or has expired, stays so. Programs
 * get errors instead of standing still until their patience ends. */
static void look_for_refusal(struct connection *connection, uint64_t now)
{
    const char *sentence = connection->refused ? NULL : refusal(connection);
    if (!sentence || !ask_anew(connection, now))
        return;
    if (changed_at(connection) != connection->certificate_read) {
        connection->check_ns = 0; /* there is another by now */
        return;
    }
    connection->refused = true;
    connection_say(connection,
                   "%s Programs that need the cell get errors from now on. Unmount, and %s",
                   sentence, certificate_remedy(connection).text);
    remote_refuse(connection->stack.remote, ERR_CERTIFICATE);
}

void certificate_accepted(struct connection *connection)
{
    if (!connection->refused || refusal(connection))
        return;
    connection_say(connection, "the cell accepts this machine's certificate again");
    connection->refused = false;
    remote_hope(connection->stack.remote);
}

void certificate_tick(struct connection *connection, uint64_t now)
{
    struct store_error error = {""};
    bool idle = !connection->question.text;
    look_for_refusal(connection, now);
    if (idle && connection->file->node == 0 && now >= connection->renew_ns) {
        connection->renew_ns = now + RENEW_NS;
        renew(connection);
    }
    if (now < connection->check_ns)
        return;
    connection->check_ns = now + CHECK_NS;
    int64_t changed = changed_at(connection);
    if (changed == 0 || changed == connection->certificate_read)
        return;
    connection->certificate_read = changed;
    if (transport_renew(connection->transport, &error) != OK) {
        connection_say(connection, "%s", error.text);
        return;
    }
    connection_say(connection, "the certificate has changed; new connections use it");
    if (connection->refused)
        remote_hope(connection->stack.remote);
    connection->refused = false;
}
